//! A copy of a cluster for dry-running commands under the engine's rules. A refused command never
//! reaches the cluster.

use wolfden_api::call::Status;
use wolfden_api::{Millis, NodeId, Operation, Refusal};
use wolfden_engine::RequestId;
use wolfden_engine::state::{
    ClusterState, Command, CommandOutput, LogBatch, NodeCommand, Proposal, ResourceState,
};

/// The incarnation in the ids of dry-run requests; no real node has it.
const INCARNATION: u64 = u64::MAX;
/// Bound on the calls completed per resource while settling; a resource that needs more never
/// settles.
const MAX_CALLS_PER_RESOURCE: usize = 8;

/// A copy of the cluster state, and the operations that it has accepted.
pub(crate) struct ScratchCluster {
    pub(crate) state: ClusterState,
    pub(crate) operations: Vec<Operation>,
    proposer: NodeId,
    request_count: u64,
}

impl ScratchCluster {
    pub(crate) fn new(state: ClusterState) -> ScratchCluster {
        let proposer = state
            .up_nodes()
            .first()
            .or_else(|| state.nodes.keys().next())
            .copied()
            .unwrap_or(NodeId(1));
        ScratchCluster { state, operations: Vec::new(), proposer, request_count: 0 }
    }

    /// Applies an operation to the copy, and records it if it is accepted.
    pub(crate) fn apply_and_record(
        &mut self,
        operation: Operation,
    ) -> Result<CommandOutput, Refusal> {
        let result = self.apply(operation.clone())?;
        self.operations.push(operation);
        Ok(result)
    }

    /// Applies a command to the copy without recording it.
    pub(crate) fn apply(&mut self, command: impl Into<Command>) -> Result<CommandOutput, Refusal> {
        self.request_count += 1;
        let id = RequestId {
            node: self.proposer,
            incarnation: INCARNATION,
            sequence: self.request_count,
        };

        let proposals =
            vec![Proposal { id, done_below: self.request_count, command: command.into() }];
        let batch = LogBatch { at: self.state.at, proposals };
        let applied = self.state.apply_without_updates(self.state.applied + 1, &batch);
        applied.outcomes.into_iter().next().map_or(Ok(CommandOutput::Done), |(_, outcome)| outcome)
    }

    /// Completes every resource call successfully and advances time, until nothing is pending.
    pub(crate) fn settle(&mut self) {
        for _ in 0..MAX_CALLS_PER_RESOURCE * self.state.resources.len().max(1) {
            let waiting: Vec<_> =
                self.state.resources.values().filter(|r| r.state.has_call()).collect();
            let reports: Vec<NodeCommand> = waiting.iter().map(|r| success_report(r)).collect();
            if reports.is_empty() {
                if !self.is_waiting() {
                    return;
                }

                // Advance time, because a group may be waiting for another group or for a delay to
                // expire.
                let Some(at) = self.state.next_deadline() else { return };
                self.state.at = self.state.at.max(at) + Millis(1);
                let _ = self.apply(NodeCommand::Tick { at });
                continue;
            }

            for report in reports {
                let _ = self.apply(report);
            }
        }
    }

    fn is_waiting(&self) -> bool {
        self.state.resources.values().any(|r| r.state == ResourceState::WaitingToComeOnline)
    }

    /// The resulting state, without the bookkeeping of the dry-run requests.
    pub(crate) fn finish(mut self) -> ClusterState {
        self.state.outcomes.clear();
        self.state.done_below.clear();
        self.state
    }
}

fn success_report(resource: &wolfden_engine::state::Resource) -> NodeCommand {
    let status = match resource.state {
        ResourceState::OnlineCallIssued | ResourceState::OnlinePending => Status::Online,
        ResourceState::OfflineCallIssued | ResourceState::OfflinePending => Status::Offline,
        ResourceState::Terminating
        | ResourceState::Offline
        | ResourceState::WaitingToComeOnline
        | ResourceState::Online
        | ResourceState::WaitingToGoOffline
        | ResourceState::DelayRestartingResource
        | ResourceState::Failed => Status::Terminated,
    };
    NodeCommand::Report { resource: resource.id, generation: resource.generation, status }
}
