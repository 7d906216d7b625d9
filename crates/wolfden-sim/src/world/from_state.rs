//! A world that begins with a copy of a cluster's state: every node that was a member starts with
//! the same store.

use bytes::Bytes;
use clusreg::VecMap;
use wolfden_api::{Guid, Millis, NodeId, Time, Witness};
use wolfden_engine::quorum::{Voter, rebalance};
use wolfden_engine::replica::{HardState, RaftSnapshot, StoredState, Voters};
use wolfden_engine::state::{ClusterState, Node, NodeState, Quorum};
use wolfden_engine::{ApplyMode, NetworkLayout, SharedApplyCache};

use super::Faults;
use super::behaviours::Behaviours;
use super::events::SimEvent;
use super::sites::{Sites, follow_configuration};
use super::{START, World};
use crate::quorum_device::{ArbitrationTiming, Device, Folder};
use crate::sabotage::Sabotage;

/// Members of the copy start within this time. Started at once, they would tick in step and split
/// the votes of elections.
const MAX_START_JITTER_MS: u64 = 100;

impl World {
    /// Creates a simulated copy of a cluster from its state.
    ///
    /// The members start one after the other, and nodes that were down stay down. All resources are
    /// simulated, whatever their types. The quorum device starts unreserved, with an up-to-date
    /// witness store. The nodes run as [`Replicas::Shared`](super::Replicas::Shared).
    #[must_use]
    pub fn from_state(seed: u64, state: &ClusterState) -> World {
        // The cluster continues to run; this is not a cold start. The first node that starts resets
        // the mark.
        let mut running_state = state.clone();
        running_state.cold_start.last_start = u64::MAX;
        let mut world = World::with_stores(seed, &running_state);
        for node in state.nodes.values().filter(|n| n.state == NodeState::Up) {
            let at = world.now + Millis(world.random.main.between(1, MAX_START_JITTER_MS));
            world.schedule(at, SimEvent::Start { node: node.id });
        }
        world
    }

    /// The machines and the witness with this state in their stores. No service runs yet.
    pub(super) fn with_stores(seed: u64, state: &ClusterState) -> World {
        let apply_cache = SharedApplyCache::default();
        let mut world =
            World::empty(seed, Sabotage::default(), ApplyMode::Shared(apply_cache.clone()));
        world.now = START.max(Time(state.at.0 + 1));
        follow_configuration(&mut world.sites, state);

        let data = apply_cache.encode(state.clone());
        if let Some(witness) = &state.quorum.witness {
            let mut device = Device::for_resource(state, witness.resource, witness.kind);
            let data = if witness.kind == Witness::Disk { data.clone() } else { Bytes::new() };
            let epoch = witness.host.map_or(1, |host| host.epoch);
            let mut folder = Folder::default();
            folder.stores.insert(
                (state.quorum.lineage, witness.voter),
                VecMap::from([(epoch, store_of(state, data))]),
            );
            for _ in 0..epoch {
                // Raise the device's epoch to the one that the cluster has agreed on; no
                // incarnation owns that epoch.
                folder.raise_epoch(NodeId(0), 0, state.quorum.lineage);
            }
            device.folders.push((witness.location.clone(), folder));
            world.devices.insert(witness.resource, device);
        }

        for node in state.nodes.values() {
            let store = store_of(state, data.clone());
            let mut machine = world.new_machine(node.id, &node.config.name, node.voter, store);
            machine.lineage = state.quorum.lineage;
            machine.stored_incarnation = node.incarnation;
            machine.utc_offset_minutes = node.utc_offset_minutes;
            world.machines.insert(node.id, machine);
        }

        let unaware = state.nodes.values().filter(|node| has_missed_force(state, node));
        let unaware: Vec<NodeId> = unaware.map(|node| node.id).collect();
        if !unaware.is_empty() {
            world.replace_stores(&unaware, &state_before_force(state));
        }
        world
    }

    /// Gives stores with `state` to these nodes, whose services must not run.
    pub(super) fn replace_stores(&mut self, nodes: &[NodeId], state: &ClusterState) {
        let store = store_of(state, state.to_bytes().into());
        for node in state.nodes.values().filter(|node| nodes.contains(&node.id)) {
            let Some(machine) = self.machines.get_mut(&node.id) else { continue };
            machine.stored = store.clone();
            machine.voter = node.voter;
            machine.lineage = state.quorum.lineage;
            machine.stored_incarnation = machine.stored_incarnation.max(node.incarnation);
            machine.reset_recorded_progress();
        }
    }

    /// Captures what is needed to copy this world. Returns `None` if no node is running, or if the
    /// world uses code outside the simulator.
    #[must_use]
    pub fn snapshot(&self) -> Option<Snapshot> {
        if self.has_host() || self.custom_witness.is_some() {
            return None;
        }
        let state = self.newest_state()?;

        let devices = self.devices.iter().map(|(id, device)| DeviceSnapshot {
            resource: *id,
            kind: device.kind,
            timing: device.timing,
        });
        let running = self.machines.values().filter(|machine| machine.engine.is_some());
        Some(Snapshot {
            state: state.clone(),
            networks: self.networks.clone(),
            sites: self.sites.clone(),
            faults: self.faults.clone(),
            behaviours: self.behaviours.clone(),
            devices: devices.collect(),
            confirming: self.nodes_confirming_witness(),
            resumed: self
                .is_resumed
                .then(|| running.map(|machine| (machine.id, machine.frozen)).collect()),
        })
    }
}

/// A store with only a snapshot of `state`, whose content is `data`. All stores of a copy have the
/// same term, so the one with the newer state wins an election.
fn store_of(state: &ClusterState, data: Bytes) -> StoredState {
    let index = state.applied.max(1);
    StoredState {
        hard_state: HardState { term: 1, vote: 0, commit: index },
        snapshot: RaftSnapshot { index, term: 1, voters: state.quorum.voters.clone(), data },
        ..StoredState::default()
    }
}

/// Whether the node's store is from before quorum was forced. Such a node rejoins with a new store
/// once it hears of the force, and may form a second cluster until then.
#[must_use]
pub fn has_missed_force(state: &ClusterState, node: &Node) -> bool {
    node.voter < state.quorum.first_voter
        && node.voter != state.quorum.forcing_voter
        && node.state != NodeState::Up
        && !state.quorum.voters.voters.contains(&node.voter)
}

/// Estimates the state of a node that has missed a forced quorum. Only a lab knows which votes that
/// node has stored, so this takes the votes of a cluster with all nodes up.
fn state_before_force(state: &ClusterState) -> ClusterState {
    let witness = state.quorum.witness.as_ref();
    let mut votes = state.votes();
    // Forcing has taken the witness's vote, which is the only one with Disk Only.
    if let Some(vote) = &mut votes.witness {
        vote.dynamic = true;
    }
    let votes = rebalance(&votes, &state.nodes.keys().copied().collect(), true).voters();

    let nodes = state.nodes.values().map(|node| (Voter::Node(node.id), node.voter));
    let of_witness = witness.map(|witness| (Voter::Witness(witness.kind), witness.voter));
    let mut voters = Voters::default();
    for (voter, id) in nodes.chain(of_witness) {
        if votes.contains(&voter) {
            voters.voters.insert(id);
        } else {
            voters.learners.insert(id);
        }
    }

    let quorum =
        Quorum { model: state.quorum.model, witness: witness.cloned(), ..Quorum::new(voters) };
    let mut earlier = state.clone();
    earlier.quorum = quorum;
    earlier
}

/// A template for copies of a world: its newest state, its sites, its cut connections, and the
/// timing of its devices and resources.
#[derive(Clone, Debug)]
pub struct Snapshot {
    pub state: ClusterState,
    networks: NetworkLayout,
    sites: Sites,
    faults: Faults,
    behaviours: Behaviours,
    devices: Vec<DeviceSnapshot>,
    /// The nodes that have confirmed the witness.
    confirming: Vec<NodeId>,
    /// If the world continues a running cluster: the nodes whose services run, each with whether it
    /// is frozen.
    resumed: Option<Vec<(NodeId, bool)>>,
}

#[derive(Clone, Copy, Debug)]
struct DeviceSnapshot {
    resource: Guid,
    kind: Witness,
    timing: ArbitrationTiming,
}

impl Snapshot {
    /// A copy, as [`World::from_state`] makes it. If the original world continues a running
    /// cluster, so does the copy.
    #[must_use]
    pub fn world(&self, seed: u64) -> World {
        let state = &self.state;
        let is_resumed = self.resumed.is_some();
        let mut copy = if is_resumed {
            World::for_resuming(seed, state)
        } else {
            World::from_state(seed, state)
        };

        copy.networks = self.networks.clone();
        copy.sites = self.sites.clone();
        copy.faults = self.faults.clone();
        if !is_resumed {
            copy.faults.devices.clear();
        }
        copy.behaviours = self.behaviours.clone();
        let injected = std::mem::take(&mut copy.behaviours.injected);
        for &DeviceSnapshot { resource, kind, timing } in &self.devices {
            let device = copy.devices.entry(resource).or_insert_with(|| Device::new(kind, timing));
            device.timing = timing;
        }

        if let Some(running) = &self.resumed {
            copy.resume_members(state, &self.confirming);
            for (node, is_frozen) in running.iter().copied() {
                copy.start(node);
                if is_frozen {
                    copy.freeze(node);
                }
            }

            // A state without quorum lists dead nodes as members.
            for node in state.up_nodes().iter().copied() {
                if running.iter().all(|(other, _)| *other != node) {
                    copy.kill(node);
                }
            }
        }

        // A service that starts forgets its entry point faults, and the calls that set up the copy
        // must not meet them.
        if !injected.is_empty() {
            let _ = copy.settle();
            copy.behaviours.injected = injected;
        }
        copy
    }
}
