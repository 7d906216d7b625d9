//! `majority_keeps`: when one node dies or stops, no role on the surviving side is interrupted.
//! None of its nodes loses quorum (event 1177), whether it has to elect a leader or to arbitrate
//! for the witness.
//!
//! This is not guaranteed under concurrent faults: cut, lossy or slow links, frozen services, disks
//! too slow for three writes within a lease, or a second crash. So it is checked only in storms
//! without these. Slow disks alone, without a crash, must not cost a node its quorum either, unless
//! quorum depends on a witness.
//!
//! A *storm* is a randomized test, and an *incarnation* is one run of a node's Cluster service.

use std::collections::VecDeque;

use clusreg::VecSet;
use wolfden_api::{Millis, NodeId, Time};
use wolfden_engine::state::{Node, NodeState};

use super::{CheckContext, Violation};
use crate::world::{Observation, World};

/// The maximum message delay of a healthy link.
const MAX_LINK_DELAY_MS: u64 = 20;
/// The maximum write latency of a healthy disk.
const MAX_DISK_LATENCY_MS: u64 = 50;
/// Faults older than this many failure detection times are ignored.
const RECENT_DETECTION_TIMES: u64 = 3;
/// "Quorum was lost".
const QUORUM_LOST: u32 = 1177;

/// Tracks recent faults.
#[derive(Debug, Default)]
pub struct MajorityKeepsQuorum {
    /// The services that were running and not frozen, with their incarnations.
    responsive: Vec<(NodeId, u64)>,
    /// The most recent service deaths.
    deaths: VecDeque<(Time, NodeId)>,
    /// The last time at which any other fault was present.
    last_other_fault: Option<Time>,
}

impl MajorityKeepsQuorum {
    /// Fails if a member has just lost quorum, unless its own death, several deaths or another
    /// recent fault excuses the loss. Nothing excuses the loss in a storm whose only fault is slow
    /// disks.
    pub(super) fn check(&mut self, cx: CheckContext<'_>) -> Result<(), Violation> {
        let world = cx.world;
        self.record_faults(world);

        let lost = cx.observations.iter().find_map(|observation| match observation {
            Observation::Notice { node, notice } if notice.event == Some(QUORUM_LOST) => {
                Some(*node)
            }
            Observation::Notice { .. }
            | Observation::Reply { .. }
            | Observation::Read { .. }
            | Observation::Action(_) => None,
        });
        let Some(node) = lost else { return Ok(()) };

        // A node that was still joining, or is itself stopping, is not on the surviving side.
        let is_member = |record: &Node| {
            record.state == NodeState::Up
                && !record.leaving
                && record.incarnation == world.machines()[&node].incarnation
        };
        if !world.state_of(node).and_then(|state| state.nodes.get(&node)).is_some_and(is_member) {
            return Ok(());
        }

        let detection =
            world.state_of(node).map_or(Millis(0), |state| state.config.detection_time());
        let is_recent = |at: &Time| world.now().since(*at).0 < detection.0 * RECENT_DETECTION_TIMES;
        let recent: Vec<&(Time, NodeId)> =
            self.deaths.iter().filter(|(at, _)| is_recent(at)).collect();

        if world.storm().is_slowness_the_only_fault {
            return Err(Violation::new(
                "majority_keeps",
                format!("node {node} lost its lease because of slow disks"),
            ));
        }

        let is_excused = self.last_other_fault.as_ref().is_some_and(is_recent)
            || recent.len() > 1
            || recent.iter().any(|(_, id)| *id == node);
        if is_excused {
            return Ok(());
        }

        let reason = match recent.first() {
            Some((at, dead)) => format!("{} ms after node {dead} died", world.now().since(*at).0),
            None => "although nobody had died".to_owned(),
        };
        Err(Violation::new(
            "majority_keeps",
            format!("node {node} lost its lease {reason}; a majority was healthy"),
        ))
    }

    /// Records the faults present at this moment.
    fn record_faults(&mut self, world: &World) {
        let rates = &world.storm().fault_rates;
        let is_slow = |m: &crate::machine::Machine| {
            m.disk_fails || rates.max_disk_ms + m.extra_disk_latency_ms > MAX_DISK_LATENCY_MS
        };
        let is_healthy = rates.loss == 0
            && rates.max_delay_ms <= MAX_LINK_DELAY_MS
            && world.is_fully_connected()
            && world.faults().storage.is_empty()
            && !world.machines().values().any(|m| m.frozen || m.rejoining.is_some() || is_slow(m));
        // What happened before the first check is not known.
        if !is_healthy || self.responsive.is_empty() {
            self.last_other_fault = Some(world.now());
        }

        let incarnations = || {
            world.machines().values().filter(|m| m.is_responsive()).map(|m| (m.id, m.incarnation))
        };
        if self.responsive.iter().copied().eq(incarnations()) {
            return;
        }

        let before = std::mem::replace(&mut self.responsive, incarnations().collect());
        for (id, _) in before.iter().filter(|incarnation| !self.responsive.contains(incarnation)) {
            self.deaths.push_back((world.now(), *id));
            if !self.is_majority(world) {
                self.last_other_fault = Some(world.now());
            }
        }

        // Two deaths are enough for `check` to distinguish one recent death from several.
        while self.deaths.len() > 2 {
            self.deaths.pop_front();
        }
    }

    /// Whether the responsive members and the witness have a majority of the votes, in each
    /// member's view.
    fn is_majority(&self, world: &World) -> bool {
        self.responsive.iter().filter_map(|(id, _)| world.state_of(*id)).all(|state| {
            // A node that is still joining does not count, as on Windows.
            let has_joined = |node: &&Node| {
                node.state == NodeState::Up
                    && self.responsive.contains(&(node.id, node.incarnation))
            };
            let voters: VecSet<_> =
                state.nodes.values().filter(has_joined).map(|node| node.voter).collect();
            let votes = &state.quorum.voters.voters;
            let witness_has_vote =
                state.quorum.witness.as_ref().is_some_and(|witness| votes.contains(&witness.voter));
            let present_votes = votes.intersection(&voters).count() + usize::from(witness_has_vote);
            2 * present_votes > votes.len()
        })
    }
}
