//! A world that begins with a copy of a cluster's state: every node that was a member starts with the same store.

use bytes::Bytes;
use clusreg::VecMap;
use cluster_engine::quorum::Witness;
use cluster_engine::replica::{HardState, SnapshotImage, Stored, Voters};
use cluster_engine::state::{ClusterState, NodeState};
use cluster_engine::{ApplyMode, Millis, NodeId, Siblings, Time};

use super::happenings::Happening;
use super::{START, World};
use crate::device::{Device, Terms};
use crate::sabotage::Sabotage;

/// Members of the copy start within so many ms. At one moment, their clocks would tick in step and split the votes of elections.
const APART: u64 = 100;

impl World {
    /// The members of the copy start one after the other; nodes that were down stay down. Resources are simulated, whatever their
    /// types, and so is the quorum resource, with an empty reservation and a store of the witness that knows the state.
    /// The nodes run as [`Replicas::Shared`](super::Replicas::Shared).
    #[must_use]
    pub fn of_state(seed: u64, state: &ClusterState) -> World {
        let siblings = Siblings::default();
        let mut world = World::empty(seed, Sabotage::default(), ApplyMode::Shared(siblings.clone()));
        world.now = START.max(Time(state.at.0 + 1));
        let index = state.applied.max(1);
        // The cluster goes on; it does not start.
        let mut going_on = state.clone();
        going_on.later.cold.last_start = u64::MAX;
        let data = siblings.write(going_on);
        let stored = |data: Bytes, voters: &Voters| Stored {
            hard: HardState { term: 1, vote: 0, commit: index },
            snapshot: SnapshotImage { index, term: 1, voters: voters.clone(), data },
            ..Stored::default()
        };
        let voters = &state.quorum.voters;
        if let Some(witness) = &state.quorum.witness {
            let terms = if witness.kind == Witness::Disk { Terms::DISK } else { Terms::SHARE };
            let mut device = Device::new(witness.kind, terms);
            let data = if witness.kind == Witness::Disk { data.clone() } else { Bytes::new() };
            let epoch = witness.host.map_or(1, |host| host.epoch);
            device.stores.insert((state.quorum.lineage, witness.voter), VecMap::from([(epoch, stored(data, voters))]));
            for _ in 0..epoch {
                // As far as the cluster has agreed on it; nobody of that life is left.
                device.raise(NodeId(0), 0);
            }
            world.devices.insert(witness.resource, device);
        }
        world.next_incarnation = 1 + state.nodes.values().map(|n| n.incarnation).max().unwrap_or(0);
        // Ids of requests must not meet those that the copy remembers.
        for node in state.nodes.values() {
            let mut machine = world.new_machine(node.id, &node.config.name, node.voter, stored(data.clone(), voters));
            machine.lineage = state.quorum.lineage;
            world.machines.insert(node.id, machine);
        }
        let members = state.nodes.values().filter(|n| n.state == NodeState::Up);
        for id in members.map(|n| n.id).collect::<Vec<_>>() {
            let at = world.now + Millis(world.dice.between(1, APART));
            world.later(at, Happening::Start { node: id });
        }
        world
    }
}
