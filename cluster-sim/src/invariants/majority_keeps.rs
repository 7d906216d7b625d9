//! `majority_keeps`: a connected majority keeps its resources when one node dies. None of its nodes loses its lease
//! (event 1177) before the next leader is elected.
//!
//! This is not guaranteed under concurrent faults: cut, lossy or slow links, frozen services, disks too slow for three
//! writes within a lease, or a second crash. Nor is it when a quorum device votes, since arbitration outlasts a lease.
//! So it is checked only in storms without these.

use std::collections::VecDeque;

use clusreg::VecSet;
use cluster_engine::{Millis, NodeId, Time};

use super::{Broken, Look};
use crate::world::{Seen, World};

/// A wire is well that delays no message for longer than this, ms.
const WIRE_MS: u64 = 20;
/// A disk is well that has a write after this time, ms.
const DISK_MS: u64 = 50;
/// What went wrong so many detection times ago has no part in what happens now.
const DETECTIONS: u64 = 3;
/// "Quorum was lost".
const QUORUM_LOST: u32 = 1177;

/// Remembers what went wrong lately.
#[derive(Debug, Default)]
pub struct MajorityKeeps {
    /// The services that were awake, with their lives.
    awake: Vec<(NodeId, u64)>,
    /// Who died, and when.
    deaths: VecDeque<(Time, NodeId)>,
    /// When something else was wrong last.
    unwell: Option<Time>,
}

impl MajorityKeeps {
    pub(super) fn check(&mut self, look: Look<'_>) -> Result<(), Broken> {
        let world = look.world;
        self.watch(world);
        let lost = look.seen.iter().find_map(|seen| match seen {
            Seen::Notice { node, notice } if notice.event == Some(QUORUM_LOST) => Some(*node),
            Seen::Notice { .. } | Seen::Reply { .. } | Seen::Read { .. } | Seen::Act(_) => None,
        });
        let Some(node) = lost else { return Ok(()) };
        let detection = world.state_of(node).map_or(Millis(0), |state| state.config.detection());
        let is_recent = |at: &Time| world.now.since(*at).0 < detection.0 * DETECTIONS;
        let recent: Vec<&(Time, NodeId)> = self.deaths.iter().filter(|(at, _)| is_recent(at)).collect();
        if self.unwell.as_ref().is_some_and(is_recent) || recent.len() > 1 || recent.iter().any(|(_, id)| *id == node) {
            return Ok(());
        }
        let why = match recent.first() {
            Some((at, dead)) => format!("{} ms after node {dead} died", world.now.since(*at).0),
            None => "although nobody had died".to_owned(),
        };
        Err(Broken::new("majority_keeps", format!("node {node} lost its lease {why}; a majority was healthy")))
    }

    /// Notes what goes wrong at this moment.
    fn watch(&mut self, world: &World) {
        let weather = &world.weather;
        let is_slow = |m: &crate::machine::Machine| m.disk_fails || weather.disk_max + m.disk_slow > DISK_MS;
        let is_well = weather.loss == 0
            && weather.delay_max <= WIRE_MS
            && world.is_whole()
            && world.devices.is_empty()
            && !world.machines.values().any(|m| m.frozen || m.rejoining.is_some() || is_slow(m));
        if !is_well {
            self.unwell = Some(world.now);
        }
        let lives = || world.machines.values().filter(|m| m.is_awake()).map(|m| (m.id, m.incarnation));
        if self.awake.iter().copied().eq(lives()) {
            return;
        }
        let before = std::mem::replace(&mut self.awake, lives().collect());
        for (id, _) in before.iter().filter(|life| !self.awake.contains(life)) {
            self.deaths.push_back((world.now, *id));
            if !self.is_majority(world) {
                self.unwell = Some(world.now);
            }
        }
        while self.deaths.len() > 2 {
            self.deaths.pop_front();
        }
    }

    /// Do the nodes that are awake have a majority of the votes, as each of them knows these?
    fn is_majority(&self, world: &World) -> bool {
        let voters: VecSet<_> =
            self.awake.iter().filter_map(|(id, _)| world.machines.get(id)).map(|m| m.voter).collect();
        self.awake.iter().filter_map(|(id, _)| world.state_of(*id)).all(|state| {
            let votes = &state.quorum.voters.voters;
            2 * votes.intersection(&voters).count() > votes.len()
        })
    }
}
