//! A test harness for one engine, in which the test acts as the Resource Monitors.
//!
//! Each action takes the calls that it must cause, as in `"Open A, Open B"`.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use wolfden_api::call::{EntryPoint, MonitorKey, Status};
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{ChangeOptions, Guid, Millis, NodeId, Operation, Time};
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{Command, NodeCommand, Resource};
use wolfden_engine::{ActivityChange, Effect, Engine, EngineConfig, Event, Notice};

use crate::state::test_cluster::{NOON, TestCluster};

pub(super) const GROUP: Guid = Guid(1);
pub(super) const A: Guid = Guid(0xA);
pub(super) const B: Guid = Guid(0xB);
pub(super) const N1: NodeId = NodeId(1);
pub(super) const N2: NodeId = NodeId(2);
pub(super) const TYPE: &str = "Generic Application";

/// The only voter of a cluster.
pub(super) struct TestNode {
    pub(super) engine: Engine,
    pub(super) notices: Vec<Arc<Notice>>,
    pub(super) changes: Vec<ActivityChange>,
    /// The generation of the last call to each resource.
    pub(super) generations: BTreeMap<Guid, u64>,
    /// While this is set, only [`TestNode::finish_write`] commits entries.
    pub(super) is_disk_slow: bool,
    writes: VecDeque<u64>,
    calls: Vec<String>,
    now: Time,
}

impl TestNode {
    /// A node that has called Open for A, the only resource of its group.
    pub(super) fn opening() -> TestNode {
        let spec = TestCluster::form_spec(1, "n1");
        let config = EngineConfig {
            node: N1,
            voter: VoterId(1),
            incarnation: 1,
            address: spec.address.clone(),
            interfaces: Vec::new(),
            version: String::new(),
            seed: 1,
            lineage: Default::default(),
            forced: false,
            prevent_quorum: false,
            sabotage: Default::default(),
        };
        let mut node = TestNode {
            engine: Engine::new(config, spec.initial_store(), NOON).expect("the store is valid"),
            notices: Vec::new(),
            changes: Vec::new(),
            generations: BTreeMap::new(),
            is_disk_slow: false,
            writes: VecDeque::new(),
            calls: Vec::new(),
            now: NOON,
        };

        node.wait(5_000, "");
        node.apply(Operation::CreateGroup { id: GROUP, name: "G".into(), group_type: None }, "");
        node.apply(create(A), "Open A");
        node
    }

    /// A node on which A is online.
    pub(super) fn running() -> TestNode {
        let mut node = TestNode::opening();
        node.report(A, Status::Opened, "");
        node.apply(online(A), "Online A");
        node.report(A, Status::Online, "");
        node
    }

    /// Adds a member without an engine. It counts as up until its heartbeats are missed.
    pub(super) fn add_second_node(&mut self) {
        let address = "127.0.0.1:1002".to_owned();
        self.apply(NodeCommand::AddNode { name: "n2".into(), address: address.clone() }, "");
        let version = String::new();
        self.apply(NodeCommand::NodeStarted { node: N2, incarnation: 1, address, version }, "");
    }

    pub(super) fn resource(&self, id: Guid) -> &Resource {
        &self.engine.state().resources[&id]
    }

    #[track_caller]
    pub(super) fn apply(&mut self, command: impl Into<Command>, calls: &str) {
        self.send(Event::Client { ticket: 0, command: command.into() }, calls);
    }

    /// Reports a status for the resource's last call.
    #[track_caller]
    pub(super) fn report(&mut self, resource: Guid, status: Status, calls: &str) {
        let generation = self.generations[&resource];
        self.send(Event::Resource { resource, generation, status }, calls);
    }

    #[track_caller]
    pub(super) fn lose_monitor(&mut self, calls: &str) {
        let monitor = MonitorKey::Shared;
        self.send(Event::MonitorLost { monitor, culprit: None, text: String::new() }, calls);
    }

    /// Completes the oldest write to the log.
    #[track_caller]
    pub(super) fn finish_write(&mut self, calls: &str) {
        let n = self.writes.pop_front().expect("a write is in progress");
        self.send(Event::Persisted { n }, calls);
    }

    #[track_caller]
    pub(super) fn wait(&mut self, duration_ms: u64, calls: &str) {
        let until = self.now + Millis(duration_ms);
        while let Some(at) = self.engine.next_deadline().filter(|at| *at < until) {
            self.now = at;
            self.step(Event::Tick);
        }
        self.now = until;
        self.send(Event::Tick, calls);
    }

    #[track_caller]
    pub(super) fn send(&mut self, event: Event, calls: &str) {
        self.step(event);
        assert_eq!(std::mem::take(&mut self.calls).join(", "), calls);
    }

    fn step(&mut self, event: Event) {
        for effect in self.engine.step(self.now, event) {
            if let Effect::Call { resource, monitor, generation, entry, arguments } = effect {
                self.calls.push(describe_call(resource, monitor, &entry, arguments.flags));
                self.generations.insert(resource, generation);
            } else if let Effect::Persist { n, .. } = effect {
                self.writes.push_back(n);
            } else if let Effect::Notice(notice) = effect {
                self.notices.push(notice);
            } else if let Effect::Reply { result, .. } = effect {
                result.expect("the command is accepted");
            }
        }
        self.changes.extend_from_slice(self.engine.activity_changes());

        if !self.is_disk_slow
            && let Some(n) = self.writes.pop_front()
        {
            self.step(Event::Persisted { n });
        }
    }
}

pub(super) fn create(id: Guid) -> Operation {
    let name = format!("{:X}", id.0);
    Operation::CreateResource {
        id,
        group: GROUP.into(),
        name,
        type_name: TYPE.to_owned().into(),
        separate_monitor: false,
    }
}

pub(super) fn online(id: Guid) -> Operation {
    Operation::OnlineResource { resource: id.into(), options: ChangeOptions::default() }
}

pub(super) fn offline(id: Guid) -> Operation {
    Operation::OfflineResource {
        resource: id.into(),
        force: false,
        options: ChangeOptions::default(),
    }
}

pub(super) fn move_to(node: NodeId) -> Operation {
    Operation::MoveGroup {
        group: GROUP.into(),
        to: Some(node.into()),
        options: ChangeOptions::default(),
    }
}

/// Sets a common property of A.
pub(super) fn set(name: &str, value: u32) -> Operation {
    let values = vec![(name.to_owned(), Some(Value::dword(value)))];
    Operation::SetProperties { object: Object::Resource(A), values }
}

pub(super) fn open_failed(code: u32) -> Status {
    Status::OpenFailed { code, message: format!("error {code}") }
}

fn describe_call(resource: Guid, monitor: MonitorKey, entry: &EntryPoint, flags: u32) -> String {
    const RECOVER_MONITOR_STATE: u32 = 1;

    let name: String = format!("{entry:?}").chars().take_while(char::is_ascii_alphabetic).collect();
    let mut text = format!("{name} {:X}", resource.0);
    if monitor == MonitorKey::Separate(resource) {
        text += " (separate)";
    }
    let flags = if let EntryPoint::Open(spec) = entry { spec.flags } else { flags };
    if flags == RECOVER_MONITOR_STATE {
        text += " (recover)";
    }
    text
}
