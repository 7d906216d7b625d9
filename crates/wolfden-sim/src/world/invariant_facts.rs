//! Facts for the invariants, recorded at the moment of each action.
//!
//! An invariant sees the world only between steps, so the world records what it would otherwise
//! have to guess: what a node knew when it issued a call, and which entries became durable as
//! committed.

use std::sync::Arc;

use wolfden_api::call::EntryPoint;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::Lineage;
use wolfden_engine::replica::{EntryBody, VoterId, Write};
use wolfden_engine::state::{
    ClusterState, Command, Delta, LogBatch, NodeCommand, ResourceState, Update,
};

use super::World;
use crate::machine::Machine;
use crate::quorum_device::FolderId;
use crate::raft_log;

/// Something that happened during a step.
#[derive(Clone, Debug, PartialEq)]
pub enum Fact {
    /// A client submitted a request to a node.
    Requested {
        node: NodeId,
        incarnation: u64,
        /// The ticket that the reply will carry.
        ticket: u64,
    },
    /// An Online or Offline call was made.
    Called(ResourceCall),
    /// An entry is committed as far as a store knows.
    Committed {
        /// Whose store.
        node: NodeId,
        lineage: Lineage,
        /// The log index.
        index: u64,
        /// Term of the entry.
        term: u64,
        /// A hash of its payload; `None` for a store that keeps only positions.
        digest: Option<u64>,
    },
    /// A leader has proposed to fence an incarnation because its fence delay has passed. `down_at`
    /// is the log index of the node's removal.
    FenceDelayPassed { node: NodeId, incarnation: u64, down_at: u64, lineage: Lineage },
    /// Quorum was forced on a node with this clock and state.
    Forced { node: NodeId, lineage: Lineage, clock: Time, state: Arc<ClusterState> },
    /// A node has raised the ownership epoch of a witness, whose device was wiped this often before.
    TookWitness { node: NodeId, folder: FolderId, wipe_count: u64, lineage: Lineage },
    /// A node leads in a new term.
    BecameLeader { voter: VoterId, lineage: Lineage, term: u64 },
    /// A node has this state after an entry or a snapshot.
    Applied { node: NodeId, lineage: Lineage, state: Arc<ClusterState> },
    /// A command of this entry panicked on a node, and was refused.
    Panicked { node: NodeId, index: u64, message: String },
    /// A node would serve its notification ports with these deltas.
    Updated { node: NodeId, update: Arc<Update>, deltas: Vec<(Object, Delta)> },
}

/// A call of Online or Offline, and the circumstances at that time.
#[derive(Clone, Debug, PartialEq)]
pub struct ResourceCall {
    /// The machine whose monitor executes it.
    pub node: NodeId,
    pub resource: Guid,
    pub group: Guid,
    /// Online, or Offline.
    pub is_online: bool,
    /// The node that called held a lease.
    pub is_quorate: bool,
    /// The machine is a possible owner.
    pub is_possible_owner: bool,
    /// Online: a provider from a dependency set that has none online there. Offline: a dependent
    /// that still runs there.
    pub blocking_resource: Option<Guid>,
    /// It is the quorum resource, and Arbitrate has not won its device there.
    pub lacks_arbitration: bool,
    /// The entry of the log that the node had applied last.
    pub applied: u64,
    pub lineage: Lineage,
}

impl World {
    /// Records a call of Online or Offline.
    pub(super) fn record_call(
        &mut self,
        caller_id: NodeId,
        node: NodeId,
        resource: Guid,
        entry: &EntryPoint,
    ) {
        let is_online = match entry {
            EntryPoint::Online => true,
            EntryPoint::Offline => false,
            EntryPoint::Open(_)
            | EntryPoint::Terminate
            | EntryPoint::Close
            | EntryPoint::Configure(_)
            | EntryPoint::Arbitrate
            | EntryPoint::Release
            | EntryPoint::Cancel
            | EntryPoint::CheckDrain => return,
        };

        let Some(caller) = self.machines.get(&caller_id) else { return };
        let Some(host) = self.machines.get(&node) else { return };
        let Some(engine) = &caller.engine else { return };
        let state = engine.state();
        let Some(record) = state.resources.get(&resource) else { return };

        let call = ResourceCall {
            node,
            resource,
            group: record.group,
            is_online,
            is_quorate: engine.is_quorate(caller.clock(self.now)),
            is_possible_owner: record
                .config
                .possible_owners
                .as_ref()
                .is_none_or(|list| list.contains(&node)),
            blocking_resource: if is_online {
                missing_provider(state, resource, host)
            } else {
                running_dependent(state, resource, host)
            },
            lacks_arbitration: state.quorum_resource().is_some_and(|quorum| quorum.id == resource)
                && host.instances.get(&resource).is_some_and(|open| !open.has_won_arbitration),
            applied: state.applied,
            lineage: caller.lineage,
        };
        self.output.facts.push(Fact::Called(call));
    }

    /// Records the entries that a machine's store has newly committed.
    pub(super) fn record_commits(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let commit = machine.stored.hard_state.commit;
        let lineage = machine.lineage;
        for index in machine.recorded_commit + 1..=commit {
            if let Some(entry) = raft_log::entry(&machine.stored, index) {
                let term = entry.term;
                let digest = Some(raft_log::digest(entry));
                self.output.facts.push(Fact::Committed { node, lineage, index, term, digest });
            }
        }
        machine.recorded_commit = machine.recorded_commit.max(commit);
    }

    /// Records which nodes a leader fences by time in the entries that it is about to store.
    pub(super) fn record_fencing(&mut self, writer: NodeId, writes: &[Write]) {
        let Some(machine) = self.machines.get(&writer).filter(|m| m.is_leader()) else { return };
        // Decoding entries is expensive, and nodes seldom await fencing.
        if self.state_of(writer).is_none_or(|state| state.nodes.values().all(|node| node.fenced)) {
            return;
        }

        let lineage = machine.lineage;
        for proposal in writes.iter().flat_map(log_batches).flat_map(|batch| batch.proposals) {
            // Only fencing by a stop report delays the isolation period.
            if let Command::Node(command) = proposal.command
                && let NodeCommand::NodeFenced { node, incarnation, down_at, isolation_delay } =
                    command
                && isolation_delay == Millis(0)
            {
                self.output.facts.push(Fact::FenceDelayPassed {
                    node,
                    incarnation,
                    down_at,
                    lineage,
                });
            }
        }
    }

    /// Records that a node leads, once per term.
    pub(super) fn record_leader(&mut self, node: NodeId) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let Some(engine) = &machine.engine else { return };
        if engine.is_leader() && engine.term() != machine.recorded_leader_term {
            let voter = machine.voter;
            let lineage = machine.lineage;
            let term = engine.term();
            machine.recorded_leader_term = term;
            self.output.facts.push(Fact::BecameLeader { voter, lineage, term });
        }
    }
}

fn log_batches(write: &Write) -> Vec<LogBatch> {
    let Write::Entries(entries) = write else { return Vec::new() };
    let batches = entries.iter().filter_map(|entry| {
        let EntryBody::Data(bytes) = &entry.body else { return None };
        LogBatch::from_bytes(bytes).ok()
    });
    batches.collect()
}

/// A provider whose failure has not been reported yet still counts as online.
fn counts_as_online(state: &ClusterState, id: &Guid, host: &Machine) -> bool {
    let is_known_online = state.resources.get(id).is_some_and(|r| r.state == ResourceState::Online);
    host.unreported_losses.contains(id)
        || (host.unreported_failures.contains(id) && is_known_online)
        || host.instances.get(id).is_some_and(|i| i.is_online)
}

/// A provider from the first dependency set that has none online on the machine.
fn missing_provider(state: &ClusterState, resource: Guid, host: &Machine) -> Option<Guid> {
    let is_online = |id: &Guid| counts_as_online(state, id, host);
    let sets = state.resources.get(&resource)?.config.dependencies.sets();
    sets.iter().find(|set| !set.iter().any(is_online)).and_then(|set| set.first().copied())
}

/// A dependent that runs on the machine and has no other provider of that set there.
fn running_dependent(state: &ClusterState, resource: Guid, host: &Machine) -> Option<Guid> {
    let is_online = |id: &Guid| counts_as_online(state, id, host);
    let needs = |sets: &[Vec<Guid>]| {
        sets.iter().any(|set| {
            set.contains(&resource)
                && !set.iter().any(|other| *other != resource && is_online(other))
        })
    };
    let runs = |id: &Guid| host.instances.get(id).is_some_and(|i| i.is_running);
    let mut dependents = state
        .resources_of(state.resources.get(&resource)?.group)
        .filter(|r| needs(r.config.dependencies.sets()));
    dependents.find(|r| runs(&r.id)).map(|r| r.id)
}
