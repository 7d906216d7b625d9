//! `majority_keeps`: when one node dies or stops, no role on the side that goes on is interrupted. None of its nodes loses
//! quorum (event 1177), whether it has to elect a leader or to arbitrate for the witness.
//!
//! This is not guaranteed under concurrent faults: cut, lossy or slow links, frozen services, disks too slow for three
//! writes within a lease, or a second crash. So it is checked only in storms without these.

use std::collections::VecDeque;

use clusreg::VecSet;
use cluster_engine::state::{Node, NodeState};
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
        // A node that was still joining, or is itself stopping, is not on the side that goes on.
        let is_member = |own: &Node| {
            own.state == NodeState::Up && !own.leaving && own.incarnation == world.machines[&node].incarnation
        };
        if !world.state_of(node).and_then(|state| state.nodes.get(&node)).is_some_and(is_member) {
            return Ok(());
        }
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
            && world.storage_cuts.is_empty()
            && !world.machines.values().any(|m| m.frozen || m.rejoining.is_some() || is_slow(m));
        // What happened before the first check is not known.
        if !is_well || self.awake.is_empty() {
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

    /// Do the members that are awake, and the witness, have a majority of the votes, as each of them knows these?
    fn is_majority(&self, world: &World) -> bool {
        self.awake.iter().filter_map(|(id, _)| world.state_of(*id)).all(|state| {
            // A node that is still joining does not count, as on Windows.
            let has_joined =
                |node: &&Node| node.state == NodeState::Up && self.awake.contains(&(node.id, node.incarnation));
            let voters: VecSet<_> = state.nodes.values().filter(has_joined).map(|node| node.voter).collect();
            let votes = &state.quorum.voters.voters;
            let witness = state.quorum.witness.as_ref().is_some_and(|witness| votes.contains(&witness.voter));
            2 * (votes.intersection(&voters).count() + usize::from(witness)) > votes.len()
        })
    }
}
