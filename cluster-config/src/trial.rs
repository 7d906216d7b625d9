//! A copy of a cluster for dry-running orders under the engine's rules. A refused order never reaches the cluster.

use cluster_engine::call::Status;
use cluster_engine::state::{Answer, ClusterState, Command, LogBatch, Proposal, ResourceState};
use cluster_engine::{Millis, NodeId, Refusal, RequestId};

/// Requests of a trial belong to a life that no node has.
const LIFE: u64 = u64::MAX;
/// Most calls that one resource is answered while a copy settles. One that is called more often than this never comes to rest.
const MOST_CALLS: usize = 8;

/// The copy, and what was accepted so far.
pub(crate) struct Trial {
    pub(crate) state: ClusterState,
    pub(crate) commands: Vec<Command>,
    speaker: NodeId,
    requests: u64,
}

impl Trial {
    pub(crate) fn new(state: ClusterState) -> Trial {
        let speaker = state.up_nodes().first().or_else(|| state.nodes.keys().next()).copied().unwrap_or(NodeId(1));
        Trial { state, commands: Vec::new(), speaker, requests: 0 }
    }

    /// Carries an order out on the copy, and keeps it when it was accepted.
    pub(crate) fn order(&mut self, command: Command) -> Result<Answer, Refusal> {
        let answer = self.apply(command.clone())?;
        self.commands.push(command);
        Ok(answer)
    }

    /// Carries an order out on the copy alone.
    pub(crate) fn apply(&mut self, command: Command) -> Result<Answer, Refusal> {
        self.requests += 1;
        let id = RequestId { node: self.speaker, incarnation: LIFE, sequence: self.requests };
        let proposals = vec![Proposal { id, done_below: self.requests, command }];
        let batch = LogBatch { at: self.state.at, proposals };
        let applied = self.state.apply_unwatched(self.state.applied + 1, &batch);
        applied.outcomes.into_iter().next().map_or(Ok(Answer::Done), |(_, outcome)| outcome)
    }

    /// Every call to a resource returns well, and time passes, until nothing is under way.
    pub(crate) fn settle(&mut self) {
        for _ in 0..MOST_CALLS * self.state.resources.len().max(1) {
            let waiting: Vec<_> = self.state.resources.values().filter(|r| r.state.has_call()).collect();
            let reports: Vec<Command> = waiting.iter().map(|r| report(r)).collect();
            if reports.is_empty() {
                // Groups wait for groups, and for delays.
                let Some(at) = self.state.next_deadline().filter(|_| self.is_waiting()) else { return };
                self.state.at = self.state.at.max(at) + Millis(1);
                let _ = self.apply(Command::Tick { at });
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

    /// The copy, without anything that only the trial needed.
    pub(crate) fn finish(mut self) -> ClusterState {
        self.state.outcomes.clear();
        self.state.done_below.clear();
        self.state
    }
}

fn report(resource: &cluster_engine::state::Resource) -> Command {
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
    Command::Report { resource: resource.id, generation: resource.generation, status }
}
