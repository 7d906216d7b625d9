//! Hosts the real resources: stands between the simulated nodes' engines and their monitors'
//! processes.
//!
//! The simulation gives the host a turn after every event. A turn ends when no resource code needs
//! real time: the code has returned, is sleeping in `Worker::sleep`, is waiting for the cluster
//! registry, or has timed out. Resources run one at a time, so a test always produces the same log.

mod cluster_api;
mod reports;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use resapi::Value;
use resapi::testing::mock_cluster::MockProvider;
use resapi_sys_mock::property_list;
use resmon::SERVICE_LOST_GRACE;
use resmon::local_registry::FileWatch;
use resmon::protocol::{LogComponent, RequestId, SAVE_CHECKPOINTS, ToMonitor};
use wolfden_api::call::{EntryPoint, MonitorKey, OpenSpec, Status};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_TYPE_GET_CHARACTERISTICS,
    CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO,
};
use wolfden_api::codes::win32::ERROR_INVALID_FUNCTION;
use wolfden_api::object::Object;
use wolfden_api::{EntryPointKind, Guid, Millis, NodeId, Time, names};
use wolfden_engine::state::ClusterState;
use wolfden_os::node_paths::NodePaths;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_sim::World;
use wolfden_sim::world::external_host::{ExternalHost, HostedCall};

use crate::Fault;
use crate::error::StepError;
use crate::injected_faults::{InjectedFaults, InjectionPoint};
use crate::library::Library;
use crate::monitor_process::output::MonitorOutput;
use crate::monitor_process::protocol::{Input, Report, Setup};
use crate::monitor_process::{MonitorProcess, Session};
use crate::providers::{self, Disks};

/// How often to check whether a silent monitor has exited. Waiting for its connection to close is
/// not enough, because a forked child may keep the connection open.
const LIVENESS_INTERVAL: Duration = Duration::from_millis(500);
/// How often the nodes' registry files are checked, in virtual time. A real node does the same.
const LOCAL_REGISTRY_INTERVAL: Millis = Millis(1_000);
/// How many sessions are kept after Close. This exposes threads that the library has left running.
const MAX_CLOSED_MONITORS: usize = 16;
/// The control codes that are sent once to every type, as a tool that lists resource types would.
const TYPE_QUERIES: [u32; 2] =
    [CLUSCTL_RESOURCE_TYPE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO];

/// A call of an entry point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordedCall {
    /// The name of the node whose monitor made the call.
    pub node: String,
    /// The entry point, e.g. `Online`.
    pub entry: &'static str,
}

/// A line for the test's log.
pub(crate) struct LogLine {
    pub(crate) at: Time,
    pub(crate) node: String,
    pub(crate) component: LogComponent,
    pub(crate) text: String,
}

/// Identifies a [`HostedResource`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    node: NodeId,
    resource: Guid,
}

/// A resource on a node.
struct HostedResource {
    spec: Arc<OpenSpec>,
    session: Session,
    local_registry: FileWatch,
    /// The monitor that hosts the resource in the engine's view; `None` once the resource's reports
    /// no longer reach the engine.
    monitor_key: Option<MonitorKey>,
    /// Close has been requested. The simulation no longer lists the resource, which has yet to
    /// report that it is closed.
    is_closing: bool,
    /// Close has returned, or Open has failed. The resource gets no more calls.
    is_closed: bool,
    has_lost_lease: bool,
}

/// A registry write that a resource is waiting for.
struct PendingWrite {
    ticket: u64,
    key: Key,
    request: RequestId,
    created: bool,
}

/// A control code that one resource has sent to another.
struct PendingQuery {
    asker: Key,
    /// The id of the asker's request.
    id: RequestId,
    /// The target and the code, if they came through the Cluster API.
    api_control: Option<(Object, u32)>,
}

/// Hosts all real resources of a test cluster.
pub(crate) struct ResourceHost {
    /// Declared before `dir`, so that the processes are killed before their files are removed.
    hosted: BTreeMap<Key, HostedResource>,
    dir: ScratchDir,
    report_sender: Sender<(u64, Option<Report>)>,
    reports: Receiver<(u64, Option<Report>)>,
    pub(crate) output: MonitorOutput,
    pub(crate) libraries: Vec<Library>,
    /// The types that were asked [`TYPE_QUERIES`].
    queried_types: BTreeSet<String>,
    pub(crate) disks: Disks,
    /// The loopback addresses that take the place of the addresses in a configuration file.
    pub(crate) mapped_addresses: BTreeMap<Guid, IpAddr>,
    /// The incarnation of each node for which its temporary folder was last emptied.
    boots: BTreeMap<NodeId, u64>,
    next_registry_check: Time,
    pending_writes: Vec<PendingWrite>,
    /// By the id under which each was forwarded.
    pending_queries: BTreeMap<RequestId, PendingQuery>,
    faults: InjectedFaults,
    /// The last serial number of a process or a request.
    last_number: u64,
    control_responses: BTreeMap<RequestId, (u32, Vec<u8>)>,
    /// Crashes and forbidden calls that the test has yet to fail for.
    errors: Vec<StepError>,
    pub(crate) log_lines: Vec<LogLine>,
    pub(crate) calls: Vec<(Guid, RecordedCall)>,
    /// Forbidden calls that are only logged.
    pub(crate) allowed_calls: Vec<String>,
    pub(crate) real_time_limit: Duration,
    pub(crate) uses_virtual_clock: bool,
}

impl ResourceHost {
    pub(crate) fn new() -> ResourceHost {
        let dir = ScratchDir::for_programs("wolfden-test-")
            .expect("a test needs a writable temporary directory");
        let (report_sender, reports) = channel();
        ResourceHost {
            hosted: BTreeMap::new(),
            disks: Disks::new(dir.path()),
            mapped_addresses: BTreeMap::new(),
            boots: BTreeMap::new(),
            dir,
            report_sender,
            reports,
            output: MonitorOutput::new(),
            libraries: Vec::new(),
            queried_types: BTreeSet::new(),
            next_registry_check: Time(0),
            pending_writes: Vec::new(),
            pending_queries: BTreeMap::new(),
            faults: InjectedFaults::default(),
            last_number: 0,
            control_responses: BTreeMap::new(),
            errors: Vec::new(),
            log_lines: Vec::new(),
            calls: Vec::new(),
            allowed_calls: Vec::new(),
            real_time_limit: resmon::virtual_monitor::DEFAULT_REAL_TIME_LIMIT,
            uses_virtual_clock: true,
        }
    }

    /// The library of a type, if the test has registered it.
    pub(crate) fn library(&self, type_name: &str) -> Option<&Library> {
        self.libraries.iter().find(|library| names::same(library.type_name(), type_name))
    }

    /// The subdirectory `name`, which is created on first use and removed with the cluster. Each
    /// node has a directory named after it.
    pub(crate) fn subdir(&self, name: &str) -> PathBuf {
        let dir = self.dir.path().join(name);
        std::fs::create_dir_all(&dir).expect("a test needs a writable temporary directory");
        dir
    }

    /// The address at which programs reach an IP Address resource.
    pub(crate) fn address_of(&self, state: &ClusterState, id: Guid) -> Option<IpAddr> {
        let configured = || state.hive.sz(&Object::Resource(id).parameters_key(), "Address");
        self.mapped_addresses.get(&id).copied().or_else(|| configured()?.parse().ok())
    }

    /// Answers a control code for a simulated disk or address. The error is a Win32 code.
    fn control_provider(
        &self,
        state: &ClusterState,
        id: Guid,
        node: NodeId,
        code: u32,
    ) -> Result<Vec<u8>, u32> {
        if self.disks.contains(id) {
            return MockProvider::Disk(self.disks.path_on(id, node)).control(code);
        }
        let address = self.address_of(state, id).ok_or(ERROR_INVALID_FUNCTION)?;
        if code != CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES {
            return MockProvider::Address(address).control(code);
        }

        // ResUtilGetResourceDependentIPAddressProps needs all three.
        let key = Object::Resource(id).parameters_key();
        let stored = |name, default: &str| state.hive.sz(&key, name).unwrap_or(default.to_owned());
        let network = state.networks_by_number().first().map(|network| network.name.clone());
        Ok(property_list::build([
            ("Address", Value::Sz(address.to_string())),
            ("SubnetMask", Value::Sz(stored("SubnetMask", "255.0.0.0"))),
            ("Network", Value::Sz(stored("Network", &network.unwrap_or_default()))),
        ]))
    }

    /// The process in which a resource is open on a node.
    pub(crate) fn process_id(&self, node: NodeId, resource: Guid) -> Option<u32> {
        self.hosted
            .get(&Key { node, resource })
            .filter(|hosted| !hosted.is_closed)
            .map(|hosted| hosted.session.process.id())
    }

    /// The first crash or forbidden call since the last check, as an error.
    pub(crate) fn check(&mut self) -> Result<(), StepError> {
        std::mem::take(&mut self.errors).into_iter().next().map_or(Ok(()), Err)
    }

    /// Injects a fault into an entry point of a resource on these nodes. With `is_once`, only the
    /// next call on any of them is affected.
    pub(crate) fn set_fault(
        &mut self,
        resource: Guid,
        nodes: &[NodeId],
        entry: EntryPointKind,
        fault: Fault,
        is_once: bool,
    ) {
        let points: Vec<InjectionPoint> =
            nodes.iter().map(|node| (*node, resource, entry)).collect();
        self.faults.inject(&points, fault, is_once);
        self.send_faults(&points);
    }

    /// Clears the faults of all entry points of a resource on these nodes.
    pub(crate) fn clear_faults(&mut self, resource: Guid, nodes: &[NodeId]) {
        let points = self.faults.points(resource, nodes);
        self.faults.clear(&points);
        self.send_faults(&points);
    }

    /// Sends the current faults at these points to the monitors.
    fn send_faults(&mut self, points: &[InjectionPoint]) {
        for &(node, resource, entry) in points {
            if let Some(hosted) = self.hosted.get_mut(&Key { node, resource }) {
                let fault = self.faults.at((node, resource, entry));
                hosted.session.push(Input::SetFault { entry, fault });
            }
        }
    }

    /// Sends a control code to a resource on a node. Returns the id for
    /// [`ResourceHost::take_control_response`], or `None` if it is not open there.
    pub(crate) fn send_control(
        &mut self,
        node: NodeId,
        resource: Guid,
        code: u32,
        input: &[u8],
    ) -> Option<RequestId> {
        let request = RequestId(self.next_number());
        let message = ToMonitor::Control { request, resource, code, input: input.to_vec() };
        self.find_open(Key { node, resource })?.session.push_message(message);
        Some(request)
    }

    /// Sends a control code to a type, in any monitor that has it loaded.
    pub(crate) fn send_type_control(
        &mut self,
        type_name: &str,
        code: u32,
        input: &[u8],
    ) -> Option<RequestId> {
        let request = RequestId(self.next_number());
        let hosted = self
            .hosted
            .values_mut()
            .find(|hosted| names::same(&hosted.spec.resource_type.name, type_name))?;
        let resource_type = hosted.spec.resource_type.clone();
        hosted.session.push_message(ToMonitor::TypeControl {
            request,
            resource_type,
            code,
            input: input.to_vec(),
        });
        Some(request)
    }

    pub(crate) fn take_control_response(&mut self, request: RequestId) -> Option<(u32, Vec<u8>)> {
        self.control_responses.remove(&request)
    }

    /// Delivers the engines' calls and runs the monitors until all are idle. Returns when the next
    /// turn is due.
    fn run_turn(&mut self, world: &mut World) -> Option<Time> {
        self.disks.mount_online_disks(world);
        while let Ok((serial, report)) = self.reports.try_recv() {
            self.handle_report(world, serial, report);
        }
        self.complete_writes(world);
        self.save_changed_checkpoints(world.now());

        let mut calls = world.take_hosted_calls();
        loop {
            for call in calls {
                self.dispatch_call(world, call);
            }
            self.reap_dead_monitors(world);

            let due =
                self.hosted.iter().filter(|(_, hosted)| hosted.session.needs_turn(world.now().0));
            for key in due.map(|(key, _)| *key).collect::<Vec<_>>() {
                self.run_until_idle(world, key);
            }

            calls = world.take_hosted_calls();
            if calls.is_empty() {
                break;
            }
        }

        self.disks.unmount_offline_disks(world);
        self.limit_closed_monitors();

        let soon = world.now().0 + 1;
        let deadline = |session: &Session| {
            if session.needs_turn(soon) { Some(soon) } else { session.next_deadline }
        };
        self.hosted
            .values()
            .filter_map(|hosted| deadline(&hosted.session))
            .min()
            .map(|at| Time(at.max(soon)))
    }

    /// Saves the registry checkpoints on each node whose registry file has changed.
    fn save_changed_checkpoints(&mut self, now: Time) {
        if now < self.next_registry_check {
            return;
        }
        self.next_registry_check = now + LOCAL_REGISTRY_INTERVAL;

        let mut changed = Vec::new();
        for (key, hosted) in &mut self.hosted {
            if hosted.local_registry.take_change() {
                changed.push(*key);
            }
        }
        for Key { node, resource } in changed {
            self.send_control(node, resource, SAVE_CHECKPOINTS, &[]);
        }
    }

    /// Queues an engine's call for the resource's monitor process. Open instead starts a new
    /// session, replacing any earlier one, or hands the resource back to the simulator if its type
    /// has no registered library.
    fn dispatch_call(&mut self, world: &mut World, call: HostedCall) {
        let HostedCall { node, resource, monitor, generation, entry, arguments } = call;
        let EntryPoint::Open(spec) = entry else {
            let Some(hosted) = self.find_open(Key { node, resource }) else { return };
            hosted.is_closing |= entry == EntryPoint::Close;
            hosted.session.push_message(ToMonitor::Call { resource, generation, entry, arguments });
            return;
        };

        let Some(library) = self.library(&spec.resource_type.name).cloned() else {
            // A disk or an address: the simulator runs it from here on.
            world.set_hosted(resource, false);
            if names::same(&spec.resource_type.name, providers::DISK_TYPE) {
                self.disks.add(world, node, resource);
            }
            world.report_hosted_status(node, resource, generation, Status::Opened);
            return;
        };

        self.shut_down(world, Key { node, resource });
        let incarnation = world.machines().get(&node).map_or(0, |machine| machine.incarnation);
        if self.boots.insert(node, incarnation) != Some(incarnation) {
            let paths = NodePaths::new(&self.subdir("shared"), &node_name(world, node));
            paths.reset_temp_dir().expect("a test needs a writable temporary directory");
        }

        let setup = Setup {
            library,
            resource,
            generation,
            spec: Arc::clone(&spec),
            node: node_name(world, node),
            node_dir: self.subdir(&node_name(world, node)),
            shared_dir: self.subdir("shared"),
            real_time_limit: self.real_time_limit,
            uses_virtual_clock: self.uses_virtual_clock,
        };
        let serial = self.next_number();
        let process = self.find_process(node, monitor).unwrap_or_else(|| {
            Rc::new(MonitorProcess::for_node(
                &setup,
                serial,
                self.report_sender.clone(),
                &self.output,
            ))
        });
        let hosted = HostedResource {
            spec,
            local_registry: FileWatch::for_node(&setup.node_dir),
            session: Session::open(process, serial, setup),
            monitor_key: Some(monitor),
            is_closing: false,
            is_closed: false,
            has_lost_lease: false,
        };
        self.hosted.insert(Key { node, resource }, hosted);
        self.send_faults(&self.faults.points(resource, &[node]));
    }

    /// The process of a node's monitor. Resources that are stuck in Close do not count, because the
    /// simulation does not show whether it has killed their monitor.
    fn find_process(&self, node: NodeId, monitor: MonitorKey) -> Option<Rc<MonitorProcess>> {
        let (_, neighbour) = self.hosted.iter().find(|(key, hosted)| {
            let is_in_close = hosted.is_closing && !hosted.is_closed;
            key.node == node && hosted.monitor_key == Some(monitor) && !is_in_close
        })?;
        Some(Rc::clone(&neighbour.session.process))
    }

    /// Sends [`TYPE_QUERIES`] to a type, the first time that one of its resources is opened.
    fn query_type(&mut self, type_name: &str) {
        if self.queried_types.insert(type_name.to_owned()) {
            for code in TYPE_QUERIES {
                self.send_type_control(type_name, code, &[]);
            }
        }
    }

    /// Runs one resource until it can do nothing more at the current virtual time.
    fn run_until_idle(&mut self, world: &mut World, key: Key) {
        self.run_at(world, key, world.now().0);
    }

    fn run_at(&mut self, world: &mut World, key: Key, now: u64) {
        while let Some(hosted) =
            self.hosted.get_mut(&key).filter(|hosted| hosted.session.needs_turn(now))
        {
            hosted.session.begin_turn(now);
            while self.hosted.values().any(|hosted| hosted.session.is_running) {
                self.receive(world);

                // This resource's code may be waiting for a thread of another resource, which in
                // turn waits for the registry.
                if self.hosted.get(&key).is_some_and(|hosted| hosted.session.is_running) {
                    for other in self.hosted.values_mut() {
                        if other.session.has_work && !other.session.is_running {
                            other.session.begin_turn(now);
                        }
                    }
                }
            }
        }
    }

    /// Waits for the next report of any monitor, and handles it.
    fn receive(&mut self, world: &mut World) {
        if let Ok((serial, report)) = self.reports.recv_timeout(LIVENESS_INTERVAL) {
            self.handle_report(world, serial, report);
            return;
        }

        let exited = self.hosted.values().find(|hosted| hosted.session.process.has_ended());
        if let Some(serial) = exited.map(|hosted| hosted.session.process.serial) {
            self.handle_report(world, serial, None);
        }
    }

    /// Brings the processes in line with the simulation. If a node has lost power or a monitor was
    /// killed, the processes are killed without any call. If the service has stopped, its resources
    /// are closed, and if it has died, they are taken offline first. On a frozen node, the lease
    /// expires.
    pub(crate) fn reap_dead_monitors(&mut self, world: &mut World) {
        let mut killed = Vec::new();
        let mut stopped = Vec::new();
        let mut orphaned = Vec::new();
        for (key, hosted) in &mut self.hosted {
            let machine = world.machines().get(&key.node);
            let Some(machine) = machine.filter(|machine| machine.engine.is_some()) else {
                match machine {
                    Some(machine) if machine.has_lost_power => killed.push(*key),
                    // Its group keeps running for its ResiliencyPeriod.
                    Some(machine) if machine.isolated_until.contains_key(&key.resource) => {}
                    Some(machine) if !machine.stopped => orphaned.push(*key),
                    Some(_) | None => stopped.push(*key),
                }
                continue;
            };

            let simulated = machine.instances.get(&key.resource);
            let has_lost_lease =
                machine.frozen && simulated.is_some_and(|instance| !instance.is_running);
            if has_lost_lease && !hosted.has_lost_lease {
                hosted.session.push(Input::LoseLease);
            }
            hosted.has_lost_lease = has_lost_lease;

            if simulated.is_none() && !hosted.is_closing && !hosted.is_closed {
                killed.push(*key);
            }
        }

        for key in killed {
            self.kill_process_of(key);
        }
        for key in stopped {
            self.shut_down(world, key);
        }
        for key in orphaned {
            self.stop_without_service(world, key);
        }
    }

    /// Gives Offline the time that a real monitor gives it, and then terminates and closes the
    /// resource. Only the resource's own clock advances, because the other nodes must not start it
    /// before it has stopped.
    fn stop_without_service(&mut self, world: &mut World, key: Key) {
        let Some(hosted) = self.hosted.get_mut(&key) else { return };
        hosted.monitor_key = None;
        hosted.session.push(Input::LoseService);

        let mut now = world.now().0;
        let deadline = now + SERVICE_LOST_GRACE.as_millis() as u64;
        loop {
            self.run_at(world, key, now);
            let Some(hosted) = self.hosted.get_mut(&key) else { return };
            match hosted.session.next_deadline.map(|due| due.max(now + 1)) {
                Some(due) if due <= deadline => now = due,
                Some(_) | None => break hosted.session.push(Input::ShutDown),
            }
        }
        self.run_at(world, key, now);
        self.end_session(key);
    }

    /// Terminates and closes all resources, at the end of a test.
    pub(crate) fn shut_down_all(&mut self, world: &mut World) {
        for key in self.hosted.keys().copied().collect::<Vec<_>>() {
            self.shut_down(world, key);
        }
    }

    /// Terminates and closes a resource without the engine, and ends its session whether or not
    /// that succeeds.
    fn shut_down(&mut self, world: &mut World, key: Key) {
        let Some(hosted) = self.hosted.get_mut(&key) else { return };
        hosted.monitor_key = None;
        hosted.session.push(Input::ShutDown);
        self.run_until_idle(world, key);
        self.end_session(key);
    }

    /// Ends the oldest sessions of closed resources, beyond [`MAX_CLOSED_MONITORS`].
    fn limit_closed_monitors(&mut self) {
        let closed = self.hosted.iter().filter(|(_, hosted)| hosted.is_closed);
        let by_age: BTreeMap<u64, Key> =
            closed.map(|(key, hosted)| (hosted.session.serial, *key)).collect();
        for key in by_age.into_values().rev().skip(MAX_CLOSED_MONITORS) {
            self.end_session(key);
        }
    }

    /// Forgets a resource on a node. If it was the last in its process, the process exits, or is
    /// killed if the resource is not closed.
    fn end_session(&mut self, key: Key) {
        let Some(hosted) = self.remove(key) else { return };
        if let Some(process) = hosted.session.end()
            && hosted.is_closed
        {
            process.exit(self.real_time_limit);
        }
    }

    /// Kills the process of a resource, and forgets all resources in it.
    fn kill_process_of(&mut self, key: Key) {
        let Some(hosted) = self.hosted.get(&key) else { return };
        for key in self.resources_in(hosted.session.process.serial) {
            self.remove(key);
        }
    }

    /// The resources in the process with this serial number.
    fn resources_in(&self, process: u64) -> Vec<Key> {
        let hosted =
            self.hosted.iter().filter(|(_, hosted)| hosted.session.process.serial == process);
        hosted.map(|(key, _)| *key).collect()
    }

    fn find_open(&mut self, key: Key) -> Option<&mut HostedResource> {
        self.hosted.get_mut(&key).filter(|hosted| !hosted.is_closed)
    }

    /// Forgets a resource on a node. A process is killed when its last resource is dropped.
    fn remove(&mut self, key: Key) -> Option<HostedResource> {
        self.pending_writes.retain(|write| write.key != key);
        self.pending_queries.retain(|_, query| query.asker != key);
        self.hosted.remove(&key)
    }

    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }
}

fn node_name(world: &World, node: NodeId) -> String {
    world
        .machines()
        .get(&node)
        .map_or_else(|| format!("node {node}"), |machine| machine.name.clone())
}

/// Adapts the shared host to the simulation's [`ExternalHost`].
pub(crate) struct SharedResourceHost(pub(crate) Rc<RefCell<ResourceHost>>);

impl ExternalHost for SharedResourceHost {
    fn poll(&mut self, world: &mut World) -> Option<Time> {
        self.0.borrow_mut().run_turn(world)
    }
}
