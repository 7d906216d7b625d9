//! States of clusters without engines: commands in, state out.

use std::sync::Arc;

use clusreg::Value;
use cluster_engine::call::{Cause, Status};
use cluster_engine::state::{
    Answer, ClusterState, Command, FormSpec, FormType, LogBatch, Object, Proposal, ResourceState,
};
use cluster_engine::{Guid, Millis, NodeId, Notice, Refusal, RequestId, Time};

/// When everything begins.
pub(crate) const NOON: Time = Time(1_769_860_800_000);

/// The state of a cluster, and everything that it told.
pub(crate) struct Cluster {
    pub(crate) state: ClusterState,
    pub(crate) told: Vec<Notice>,
    /// The leader's clock.
    pub(crate) now: Time,
    requests: u64,
}

impl Cluster {
    /// What a cluster with the id and two core groups of this number starts with.
    pub(crate) fn spec(number: u128, first: &str) -> FormSpec {
        let text = str::to_owned;
        FormSpec {
            cluster_name: format!("CLUSTER{number}"),
            cluster_id: Guid(number << 64),
            node_name: text(first),
            address: address(number, 1),
            group_ids: [Guid((number << 64) + 1), Guid((number << 64) + 2)],
            core: None,
            types: ["IP Address", "Generic Application", "Physical Disk"]
                .map(|name| FormType {
                    name: text(name),
                    display_name: text(name),
                    dll_name: text("clusres.dll"),
                    looks_alive_ms: 5_000,
                    is_alive_ms: 60_000,
                    characteristics: 0,
                })
                .to_vec(),
            properties: Vec::new(),
            at: NOON,
        }
    }

    /// A cluster of nodes that are up.
    pub(crate) fn new(number: u128, nodes: &[&str]) -> Cluster {
        let text = str::to_owned;
        let state = Cluster::spec(number, nodes[0]).state();
        let mut cluster = Cluster { state, told: Vec::new(), now: NOON, requests: 0 };
        for (id, name) in (1..).zip(nodes) {
            if id > 1 {
                cluster.must(Command::AddNode { name: text(name), address: address(number, id) });
            }
            let address = address(number, id);
            cluster.must(Command::NodeStarted { node: NodeId(id), incarnation: 7, address, version: text("1") });
        }
        cluster
    }

    /// What became of a command.
    pub(crate) fn ask(&mut self, command: Command) -> Result<Answer, Refusal> {
        self.requests += 1;
        let id = RequestId { node: NodeId(1), incarnation: 7, sequence: self.requests };
        let proposals = vec![Proposal { id, done_below: self.requests, command: command.clone() }];
        let applied = self.state.apply(self.state.applied + 1, &LogBatch { at: self.now, proposals });
        assert_eq!(applied.panics, [""; 0], "{command:?}");
        assert_eq!(self.state.check(), Ok(()), "after {command:?}");
        self.told.extend(applied.notices.into_iter().map(Arc::unwrap_or_clone));
        applied.outcomes.into_iter().next().expect("one proposal, one outcome").1
    }

    /// A command that the test needs to work.
    pub(crate) fn must(&mut self, command: Command) -> Answer {
        self.ask(command.clone()).unwrap_or_else(|refusal| panic!("{command:?}: {refusal}"))
    }

    /// Time passes, and what is due by itself happens.
    pub(crate) fn pass(&mut self, span: Millis) {
        let until = self.now + span;
        while let Some(at) = self.state.next_deadline().filter(|at| *at <= until) {
            self.now = self.now.max(at);
            self.must(Command::Tick { at: self.now });
            self.work();
        }
        self.now = until;
    }

    /// Every call to a resource succeeds, until none is out.
    pub(crate) fn work(&mut self) {
        let group = |state: &ClusterState| state.resources.values().find(|r| r.state.has_call()).map(|r| r.group);
        while let Some(group) = group(&self.state) {
            self.answer(group);
        }
    }

    /// Every call to a resource of a group that is out now succeeds.
    pub(crate) fn answer(&mut self, group: Guid) {
        use ResourceState::{OfflineCallIssued, OfflinePending, OnlineCallIssued, OnlinePending, Terminating};
        let called = self.state.resources_of(group).filter(|r| r.state.has_call());
        let called: Vec<_> = called.map(|r| (r.id, r.generation, r.state)).collect();
        for (resource, generation, state) in called {
            let answers = [
                ([OnlineCallIssued, OnlinePending], Status::Online),
                ([OfflineCallIssued, OfflinePending], Status::Offline),
                ([Terminating, Terminating], Status::Terminated),
            ];
            let answer = answers.into_iter().find(|(states, _)| states.contains(&state));
            let (_, status) = answer.expect("these are all states with a call");
            self.must(Command::Report { resource, generation, status });
        }
    }

    /// A resource reports that it has failed.
    pub(crate) fn fail(&mut self, resource: Guid, cause: Cause) {
        let generation = self.state.resources[&resource].generation;
        self.must(Command::Report { resource, generation, status: Status::Failed(cause) });
    }

    /// A group with one resource of its name, online.
    pub(crate) fn online(&mut self, id: u128, name: &str) -> Guid {
        let group = self.group(id, name);
        self.resource(id + 1, group, &format!("{name} app"), "Generic Application");
        self.must(Command::OnlineGroup { group, node: None });
        self.work();
        group
    }

    /// Common properties that are numbers.
    pub(crate) fn set(&mut self, object: &Object, values: &[(&str, u32)]) {
        let values = values.iter().map(|(name, value)| ((*name).to_owned(), Some(Value::dword(*value)))).collect();
        self.must(Command::SetProperties { object: object.clone(), values });
        self.work();
    }

    /// Private properties that are numbers.
    pub(crate) fn set_private(&mut self, object: &Object, values: &[(&str, u32)]) {
        let values = values.iter().map(|(name, value)| ((*name).to_owned(), Some(Value::dword(*value)))).collect();
        self.must(Command::SetPrivate { object: object.clone(), values });
        self.work();
    }

    /// A node falls silent, and nothing of it can be running.
    pub(crate) fn lose(&mut self, node: u32) {
        let (node, incarnation) = (NodeId(node), self.state.nodes[&NodeId(node)].incarnation);
        self.must(Command::NodeDown { node, incarnation, removal: cluster_engine::state::Removal::default() });
        let down_at = self.state.nodes[&node].down_at;
        self.must(Command::NodeFenced { node, incarnation, down_at });
        self.work();
    }

    /// The service of a node starts; nobody was a member when `seen` was applied, if that is given.
    pub(crate) fn start(&mut self, node: u32, seen: Option<u64>) {
        let node = NodeId(node);
        let (incarnation, address) =
            (self.state.nodes[&node].incarnation + 1, self.state.nodes[&node].config.address.clone());
        let mut commands: Vec<Command> = seen.map(|seen| Command::ClusterStarts { node, seen }).into_iter().collect();
        commands.push(Command::NodeStarted { node, incarnation, address, version: "1".to_owned() });
        self.must(Command::Together { commands });
        self.work();
    }

    /// The state and the owner of a group: `Online on n1`.
    pub(crate) fn shown(&self, group: Guid) -> String {
        format!("{} on {}", self.state.group_state(group).word(), self.state.node_name(self.state.groups[&group].owner))
    }

    pub(crate) fn group(&mut self, id: u128, name: &str) -> Guid {
        self.must(Command::CreateGroup { id: Guid(id), name: name.to_owned(), group_type: 9999 });
        Guid(id)
    }

    pub(crate) fn resource(&mut self, id: u128, group: Guid, name: &str, type_name: &str) -> Guid {
        let (name, type_name) = (name.to_owned(), type_name.to_owned());
        self.must(Command::CreateResource { id: Guid(id), group, name, type_name, separate_monitor: false });
        Guid(id)
    }
}

fn address(number: u128, node: u32) -> String {
    format!("127.0.0.{number}:{}", 1000 + node)
}
