//! A cluster that executes a plan the way the service does.

use cluster_config::{Document, Plan, plan};
use cluster_engine::call::Status;
use cluster_engine::quorum::{Model, Witness};
use cluster_engine::replica::Voters;
use cluster_engine::state::{ClusterState, Command, LogBatch, Proposal, ResourceState};
use cluster_engine::{NodeId, RequestId, Time};

/// More rounds than any plan needs.
const ROUNDS: usize = 8;

/// Gives one order to a cluster.
pub(crate) fn order(state: &mut ClusterState, command: Command) {
    order_at(state, state.at, command);
}

fn order_at(state: &mut ClusterState, at: Time, command: Command) {
    let sequence = state.applied + 1;
    let id = RequestId { node: NodeId(1), incarnation: 99, sequence };
    let proposals = vec![Proposal { id, done_below: sequence, command: command.clone() }];
    let applied = state.apply(sequence, &LogBatch { at, proposals });
    state.check().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    for (_, outcome) in applied.outcomes {
        outcome.unwrap_or_else(|refusal| panic!("{command:?}: {refusal}"));
    }
}

/// Calls to resources that are out return well, votes follow the quorum, and time passes while somebody waits for it.
pub(crate) fn obey(state: &mut ClusterState) {
    answer_calls(state);
    let nodes = state.nodes.values().map(|node| node.voter.0);
    let witness = state.quorum.witness.iter().filter(|witness| !witness.is_leaving).map(|witness| witness.voter.0);
    let voters: Vec<u64> = nodes.chain(witness).collect();
    let _ = state.voters_changed(state.applied + 1, &Voters::new(&voters, &[]));
    while state.resources.values().any(|r| r.state == ResourceState::WaitingToComeOnline) {
        let Some(at) = state.next_deadline() else { return };
        order_at(state, at, Command::Tick { at });
        answer_calls(state);
    }
}

fn answer_calls(state: &mut ClusterState) {
    let called = |state: &ClusterState| state.resources.values().find(|r| r.state.has_call()).cloned();
    while let Some(resource) = called(state) {
        let status = match resource.state {
            ResourceState::OnlineCallIssued => Status::Online,
            ResourceState::OfflineCallIssued => Status::Offline,
            _ => Status::Terminated,
        };
        let report = Command::Report { resource: resource.id, generation: resource.generation, status };
        order(state, report);
    }
}

/// Makes a cluster as a document says, plan by plan. Returns the first one.
pub(crate) fn carry_out(state: &mut ClusterState, document: &Document, exact: bool) -> Plan {
    let first = plan(state, document, exact);
    let mut next = first.clone();
    for _ in 0..ROUNDS {
        assert_eq!(next.problems, [], "{next}");
        if next.differences.is_empty() && next.later.is_empty() {
            return first;
        }
        if !next.commands.is_empty() {
            order(state, Command::Together { commands: next.commands.clone() });
        }
        obey(state);
        if let Some(quorum) = &next.quorum
            && let Some(witness) = quorum.witness.as_ref().and_then(|name| state.find_resource(name)).map(|r| r.id)
        {
            let model: Model = quorum.model.parse().expect("checked before");
            let (kind, size) = (model.witness().unwrap_or(Witness::Disk), model.size());
            order(state, Command::SetQuorum { resource: Some(witness), kind, size, path: String::new() });
        }
        next = plan(state, document, exact);
    }
    panic!("it never ends: {next}");
}
