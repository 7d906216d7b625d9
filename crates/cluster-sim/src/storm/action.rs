//! A storm's actions as data, so that they can be generated, recorded, omitted and replayed.

use std::fmt;

use cluster_api::call::MonitorKey;
use cluster_api::{Guid, Millis, NodeId};
use cluster_engine::state::Command;

use crate::machine::Behaviour;
use crate::world::{Observation, World};

/// An action and its offset into the safety phase.
#[derive(Clone, Debug, PartialEq)]
pub struct TimedAction {
    /// When, ms after the beginning of the safety phase.
    pub at_ms: u64,
    pub action: Action,
}

/// A fault, a repair or a client request.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    Kill(NodeId),
    Start(NodeId),
    /// Start with prevent quorum.
    PreventQuorum(NodeId),
    /// The service is ended, links are repaired, and it starts with force quorum.
    ForceQuorum(NodeId),
    Freeze(NodeId),
    Thaw(NodeId),
    Stop(NodeId),
    /// A node's store is backed up.
    Backup(NodeId),
    /// The service stops, its last backup is restored, and it restarts.
    RestoreBackup(NodeId),
    /// Cuts a link; with `one_way`, only messages from `a` to `b`.
    Cut {
        a: NodeId,
        b: NodeId,
        one_way: bool,
    },
    Repair {
        a: NodeId,
        b: NodeId,
    },
    /// Cuts a link on one network, given by its index.
    CutNetworkLink {
        a: NodeId,
        b: NodeId,
        network: usize,
    },
    /// Every link between these two sets of nodes is cut.
    Partition(Vec<NodeId>, Vec<NodeId>),
    RepairLinks,
    SetBehaviour(Guid, Behaviour),
    Fail(Guid),
    CrashMonitor(NodeId, MonitorKey),
    SlowDisk(NodeId, u64),
    FailDisk(NodeId, bool),
    CutStorage(NodeId, bool),
    /// The reservation of the quorum device is cleared from outside.
    LoseReservation(Guid),
    SlowDevice(Guid, u64),
    FullDevice(Guid, bool),
    BreakDevice(Guid, bool),
    WipeDevice(Guid),
    /// A client submits a command to a node.
    Client(NodeId, Command),
    /// A number of client writes at a node.
    Write(NodeId, u64),
    /// A number of up-to-date client reads at a node.
    Read(NodeId, u64),
}

impl Action {
    /// Applies it to the world. The storm itself handles client requests.
    pub fn apply(&self, world: &mut World) {
        match self {
            Action::Kill(node) => world.kill_service(*node),
            Action::Start(node) => world.start(*node),
            Action::PreventQuorum(node) => world.start_with_prevent_quorum(*node),
            Action::ForceQuorum(node) => {
                world.kill_service(*node);
                world.repair_links();
                world.start_with_force_quorum(*node);
            }
            Action::Freeze(node) => world.freeze_service(*node),
            Action::Thaw(node) => world.thaw(*node),
            Action::Stop(node) => world.stop(*node),
            Action::Backup(node) => world.back_up(*node),
            Action::RestoreBackup(node) => world.restore_backup(*node),
            Action::Cut { a, b, one_way: true } => {
                world.cuts.insert((*a, *b));
            }
            Action::Cut { a, b, one_way: false } => world.cut(*a, *b, true),
            Action::Repair { a, b } => world.cut(*a, *b, false),
            Action::CutNetworkLink { a, b, network } => {
                world.network(*network).into_iter().for_each(|network| world.cut_network_link(*a, *b, network, true));
            }
            Action::Partition(left, right) => {
                left.iter().for_each(|a| right.iter().for_each(|b| world.cut(*a, *b, true)))
            }
            Action::RepairLinks => world.repair_links(),
            Action::SetBehaviour(resource, behaviour) => {
                world.behaviours.insert(*resource, *behaviour);
            }
            Action::Fail(resource) => {
                world.fail_resource(*resource);
            }
            Action::CrashMonitor(node, monitor) => world.crash_monitor(*node, *monitor),
            Action::SlowDisk(node, ms) => {
                if let Some(machine) = world.machines.get_mut(node) {
                    machine.extra_disk_latency_ms = *ms;
                }
            }
            Action::FailDisk(node, fails) => {
                if let Some(machine) = world.machines.get_mut(node) {
                    machine.disk_fails = *fails;
                }
            }
            Action::CutStorage(node, cut) => world.cut_storage(*node, *cut),
            Action::LoseReservation(id) => with_device(world, *id, crate::quorum_device::Device::clear_reservation),
            Action::SlowDevice(id, ms) => with_device(world, *id, |device| device.max_latency_ms = *ms),
            Action::FullDevice(id, full) => with_device(world, *id, |device| device.is_full = *full),
            Action::BreakDevice(id, broken) => with_device(world, *id, |device| device.is_broken = *broken),
            Action::WipeDevice(id) => with_device(world, *id, crate::quorum_device::Device::wipe),
            Action::Client(..) | Action::Write(..) | Action::Read(..) => {}
        }
        if !matches!(self, Action::Write(..) | Action::Read(..)) {
            world.observations.push(Observation::Action(self.to_string()));
        }
    }
}

fn with_device(world: &mut World, id: Guid, change: impl FnOnce(&mut crate::quorum_device::Device)) {
    if let Some(device) = world.devices.get_mut(&id) {
        change(device);
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Kill(node) => write!(f, "kill node {node}"),
            Action::Start(node) => write!(f, "start node {node}"),
            Action::PreventQuorum(node) => write!(f, "start node {node} with prevent quorum"),
            Action::ForceQuorum(node) => write!(f, "start node {node} with force quorum"),
            Action::Freeze(node) => write!(f, "freeze node {node}"),
            Action::Thaw(node) => write!(f, "thaw node {node}"),
            Action::Stop(node) => write!(f, "stop node {node}"),
            Action::Backup(node) => write!(f, "the store of node {node} is backed up"),
            Action::RestoreBackup(node) => write!(f, "node {node} gets its backup back"),
            Action::Cut { a, b, one_way: true } => write!(f, "cut {a} -> {b}"),
            Action::Cut { a, b, one_way: false } => write!(f, "cut {a} - {b}"),
            Action::Repair { a, b } => write!(f, "restore {a} - {b}"),
            Action::CutNetworkLink { a, b, network } => write!(f, "cut {a} - {b} on network {}", network + 1),
            Action::Partition(left, right) => {
                let names = |side: &[NodeId]| side.iter().map(|node| format!("n{node}")).collect::<Vec<_>>().join(" ");
                write!(f, "partition {} | {}", names(left), names(right))
            }
            Action::RepairLinks => f.write_str("restore everything"),
            Action::SetBehaviour(resource, behaviour) => write!(f, "{resource} will {behaviour:?}"),
            Action::Fail(resource) => write!(f, "{resource} fails"),
            Action::CrashMonitor(node, monitor) => write!(f, "monitor {monitor:?} of node {node} crashes"),
            Action::SlowDisk(node, ms) => write!(f, "disk of node {node} is up to {} slower", Millis(*ms).0),
            Action::FailDisk(node, true) => write!(f, "disk of node {node} fails"),
            Action::FailDisk(node, false) => write!(f, "disk of node {node} works"),
            Action::CutStorage(node, true) => write!(f, "cut the storage path of node {node}"),
            Action::CutStorage(node, false) => write!(f, "restore the storage path of node {node}"),
            Action::LoseReservation(_) => f.write_str("the reservation of the quorum device is broken"),
            Action::SlowDevice(_, ms) => write!(f, "the quorum device takes up to {ms} ms"),
            Action::FullDevice(_, full) => {
                write!(f, "the quorum device is {}", if *full { "full" } else { "not full" })
            }
            Action::BreakDevice(_, broken) => {
                write!(f, "the quorum device {}", if *broken { "fails" } else { "works" })
            }
            Action::WipeDevice(_) => f.write_str("the quorum device is wiped"),
            Action::Client(node, command) => write!(f, "client of node {node}: {command:?}"),
            Action::Write(node, count) => write!(f, "clients of node {node} write {count} values"),
            Action::Read(node, count) => write!(f, "clients of node {node} read {count} times"),
        }
    }
}
