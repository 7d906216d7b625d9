//! The cluster of a test.

use std::cell::RefCell;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use resapi::{ResourceType, Value};
use resapi_sys_mock::property_list;
use resmon::local_registry::{self, LocalRegistry};
use resmon::protocol::RequestId;
use wolfden_api::codes::control::CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES;
use wolfden_api::codes::win32::{ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS};
use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, NodeId, Operation, RequestError};
use wolfden_engine::NetworkLayout;
use wolfden_engine::state::{ClusterState, properties};
use wolfden_sim::World;
use wolfden_sim::scenario::log_entry::{Entry, EntryKind, NoticeEntry};
use wolfden_sim::scenario::script::{Moment, Setup, StepKind};
use wolfden_sim::scenario::{Runner, SimRunner, parse_steps, run_script, script::Script};

use crate::error::{StepError, format_win32_code};
use crate::library::Library;
use crate::project::ClientCheck;
use crate::resource_host::{RecordedCall, ResourceHost, SharedResourceHost};
use crate::scenario::LibraryRunner;
use crate::{EntryPoint, Fault, Setting};

/// The timeout for any operation, in virtual time. It exceeds all default time limits.
pub const WITHIN: Duration = Duration::from_secs(20 * 60);
/// Minimum virtual time between two checks of a condition. The interval grows with the time already
/// waited.
const MIN_POLL_INTERVAL: Millis = Millis(10);
/// The poll interval is the time already waited, divided by this.
const POLL_BACKOFF_DIVISOR: u64 = 100;
/// Heartbeats as in Windows Server 2016: one per second, and a node is down after ten are missed.
/// Fewer heartbeats make the simulation faster.
const HEARTBEAT_PROPERTIES: [(&str, u32); 2] =
    [("SameSubnetDelay", 1_000), ("SameSubnetThreshold", 10)];
/// A type's default health poll intervals.
const LOOKS_ALIVE_MS: u32 = 5_000;
const IS_ALIVE_MS: u32 = 60_000;

/// A failover cluster in virtual time, whose resources are real code.
///
/// Its nodes are `n1`, `n2` and so on. A failed operation or a wait that times out fails the test
/// and prints the log. See the [crate] for an example.
pub struct Cluster {
    pub(crate) runner: SimRunner,
    pub(crate) host: Rc<RefCell<ResourceHost>>,
    /// The client of a scenario's `setup` file.
    pub(crate) client: Option<ClientCheck>,
    is_shut_down: bool,
}

impl Cluster {
    /// A cluster of this many nodes (1 to 64), all joined.
    #[must_use]
    #[track_caller]
    pub fn new(nodes: u32) -> Cluster {
        assert!((1..=64).contains(&nodes), "a cluster has 1 to 64 nodes, not {nodes}");
        let mut cluster = Cluster::unformed();

        let runner = &mut cluster.runner;
        let form = Setup::Nodes {
            count: nodes,
            seed: 1,
            clock: None,
            networks: NetworkLayout::default(),
            profile: properties::Profile::default(),
        };

        let values = HEARTBEAT_PROPERTIES
            .map(|(name, value)| {
                (name.to_owned(), Some(wolfden_api::registry::Value::dword(value)))
            })
            .to_vec();
        let set_heartbeat = Operation::SetProperties { object: Object::Cluster, values };
        let formed = runner
            .setup(&form)
            .and_then(|()| runner.request(set_heartbeat).map(drop))
            .and_then(|()| runner.begin());
        formed.expect("a cluster without faults forms");

        cluster.attach_host();
        cluster
    }

    /// Registers a resource type that is linked into this program.
    #[must_use]
    #[track_caller]
    pub fn with<T: ResourceType>(self) -> Cluster {
        self.with_type(Library::from_type::<T>())
    }

    /// Registers a resource type from a prebuilt library in any language.
    #[must_use]
    #[track_caller]
    pub fn with_library(self, type_name: &str, file: impl AsRef<Path>) -> Cluster {
        match Library::load(type_name, file.as_ref()) {
            Ok(library) => self.with_type(library),
            Err(error) => panic!("{error}"),
        }
    }

    #[track_caller]
    fn with_type(mut self, library: Library) -> Cluster {
        self.host.borrow_mut().libraries.push(library.clone());
        self.create_type(library.type_name(), &library.spec.dll_name)
            .unwrap_or_else(|error| self.fail(error));
        self
    }

    pub(crate) fn create_type(&mut self, name: &str, dll_name: &str) -> Result<(), StepError> {
        let create = Operation::CreateType {
            name: name.to_owned(),
            display_name: name.to_owned(),
            dll_name: dll_name.to_owned(),
            looks_alive_ms: LOOKS_ALIVE_MS,
            is_alive_ms: IS_ALIVE_MS,
        };
        self.runner.request(create)?.map(drop).map_err(StepError::Request)
    }

    /// How much real time resource code may take before virtual time advances anyway; 90 s by
    /// default. Lower it if a call is meant to hang.
    #[must_use]
    pub fn real_time_limit(self, duration: Duration) -> Cluster {
        self.host.borrow_mut().real_time_limit = duration;
        self
    }

    /// Makes `Worker::sleep` use real time. Use it for a type that waits for something external,
    /// such as a child process: in virtual time it would time out before the process had done
    /// anything.
    #[must_use]
    pub fn with_real_time_waits(self) -> Cluster {
        self.host.borrow_mut().uses_virtual_clock = false;
        self
    }

    /// Logs a forbidden call instead of failing the test. `call` is the function or control code
    /// named in the failure message.
    #[must_use]
    pub fn allow_call(self, call: &str) -> Cluster {
        self.host.borrow_mut().allowed_calls.push(call.to_owned());
        self
    }

    // ---- what an administrator does ----

    /// Creates an offline resource, and its group if that does not exist.
    #[track_caller]
    pub fn resource(&mut self, name: &str, type_name: &str, group: &str) {
        let existing = self.cluster_state().find_group(group).map(|group| group.id);
        let group = existing.unwrap_or_else(|| {
            let id = self.new_id();
            self.submit_or_fail(Operation::CreateGroup {
                id,
                name: group.to_owned(),
                group_type: None,
            });
            id
        });

        let id = self.new_id();
        let is_provider =
            self.ensure_provider_type(type_name).unwrap_or_else(|error| self.fail(error));
        if is_provider || self.host.borrow().library(type_name).is_some() {
            self.world().set_hosted(id, true);
        }
        self.submit_or_fail(Operation::CreateResource {
            id,
            group: group.into(),
            name: name.to_owned(),
            type_name: type_name.to_owned().into(),
            separate_monitor: false,
        });
        if is_provider {
            self.configure_provider(name, type_name).unwrap_or_else(|error| self.fail(error));
        }

        // Let a monitor open the resource on every node that can own it.
        self.pass(Duration::from_millis(100));
    }

    /// Sets a private property of a resource (`Path`), or a common one (`RestartAction`).
    #[track_caller]
    pub fn set(&mut self, resource: &str, property: &str, value: impl Setting) {
        if let Err(code) = self.try_set(resource, property, value) {
            self.fail(format_args!(
                "setting {property} of '{resource}' was refused with {}",
                format_win32_code(code)
            ));
        }
    }

    /// As [`Cluster::set`], but returns the Win32 code of a refusal instead of failing the test.
    ///
    /// # Errors
    /// The code from the type or the cluster.
    #[track_caller]
    pub fn try_set(&mut self, resource: &str, name: &str, value: impl Setting) -> Result<(), u32> {
        let id = self.resource_id(resource);
        let value = value.value();
        let object = Object::Resource(id);
        let is_common = properties::find(object.kind(), name).is_some();
        if is_common || self.hosted_id(resource).is_none() {
            let (kind, data) = value.to_registry();
            let value =
                wolfden_api::registry::Value { kind: wolfden_api::registry::ValueType(kind), data };
            let values = vec![(name.to_owned(), Some(value))];
            let set = if is_common {
                Operation::SetProperties { object, values }
            } else {
                Operation::SetPrivate { object, values }
            };
            return self.submit(set).map_err(|error| error.code());
        }

        self.set_private(resource, name, value).unwrap_or_else(|error| self.fail(error))
    }

    /// Sets a private property through the library. The inner error is the Win32 code of its
    /// refusal.
    pub(crate) fn set_private(
        &mut self,
        resource: &str,
        name: &str,
        value: Value,
    ) -> Result<Result<(), u32>, StepError> {
        let list = property_list::build([(name, value)]);
        let (status, _) =
            self.try_control(resource, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list)?;
        Ok(match status {
            ERROR_SUCCESS | ERROR_RESOURCE_PROPERTIES_STORED => Ok(()),
            code => Err(code),
        })
    }

    /// Sets a resource's dependency expression: `[Disk] and ([Address 1] or [Address 2])`.
    #[track_caller]
    pub fn depends(&mut self, resource: &str, expression: &str) {
        let dependent = self.resource_id(resource);
        let expression = expression.to_owned();
        self.submit_or_fail(Operation::SetDependencies { dependent: dependent.into(), expression });
    }

    /// Adds a registry checkpoint to a resource: this key of its owner's
    /// [registry](Cluster::local_registry), such as `Software\App`, then travels with it.
    #[track_caller]
    pub fn add_checkpoint(&mut self, resource: &str, key: &str) {
        let local = LocalRegistry::for_node(&self.host.borrow().subdir(&self.owner(resource)));
        let content =
            local.export_key(key).unwrap_or_else(|error| self.fail(error)).unwrap_or_default();
        let resource = self.resource_id(resource);
        self.submit_or_fail(Operation::AddCheckpoint {
            resource: resource.into(),
            key: key.to_owned(),
            content,
        });
    }

    /// Brings a resource online and waits up to [`WITHIN`] for it.
    #[track_caller]
    pub fn online(&mut self, resource: &str) {
        self.start_online(resource);
        self.until_online(resource);
    }

    /// Starts bringing a resource online without waiting.
    #[track_caller]
    pub fn start_online(&mut self, resource: &str) {
        let id = self.resource_id(resource);
        self.log_action(format_args!("online {resource}"));
        self.submit_or_fail(Operation::OnlineResource {
            resource: id.into(),
            options: Default::default(),
        });
    }

    /// Takes a resource offline and waits up to [`WITHIN`] for it.
    #[track_caller]
    pub fn offline(&mut self, resource: &str) {
        self.start_offline(resource);
        self.until_state(resource, "Offline");
    }

    /// Starts taking a resource offline without waiting.
    #[track_caller]
    pub fn start_offline(&mut self, resource: &str) {
        let id = self.resource_id(resource);
        self.log_action(format_args!("offline {resource}"));
        self.submit_or_fail(Operation::OfflineResource {
            resource: id.into(),
            force: false,
            options: Default::default(),
        });
    }

    /// Deletes a resource.
    #[track_caller]
    pub fn delete(&mut self, resource: &str) {
        let id = self.resource_id(resource);
        self.log_action(format_args!("delete {resource}"));
        self.submit_or_fail(Operation::DeleteResource { resource: id.into() });
    }

    /// Moves a group to a node.
    #[track_caller]
    pub fn move_group(&mut self, group: &str, node: &str) {
        self.run(&format!("move {group:?} to {node}"));
    }

    /// Sends a control code to a resource on its owner node, and does not wait for the answer.
    /// Fails when the resource is not open there within [`WITHIN`].
    #[track_caller]
    pub fn start_control(&mut self, resource: &str, code: u32, input: &[u8]) {
        if let Err(error) = self.send_control(resource, code, input) {
            self.fail(error);
        }
    }

    #[track_caller]
    fn send_control(
        &mut self,
        resource: &str,
        code: u32,
        input: &[u8],
    ) -> Result<RequestId, StepError> {
        let id = self.resource_id(resource);
        // The resource is reopened when its monitor is replaced.
        self.poll(
            &format!("'{resource}' is not open on its owner, so it cannot handle control codes"),
            |cluster| {
                let owner = cluster.owner_id(resource);
                cluster.host.borrow_mut().send_control(owner, id, code, input)
            },
        )
    }

    /// Sends a control code to a resource on its owner node; returns status and output. Times out
    /// after [`WITHIN`].
    #[track_caller]
    pub fn control(&mut self, resource: &str, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        match self.try_control(resource, code, input) {
            Ok(response) => response,
            Err(error) => self.fail(error),
        }
    }

    #[track_caller]
    pub(crate) fn try_control(
        &mut self,
        resource: &str,
        code: u32,
        input: &[u8],
    ) -> Result<(u32, Vec<u8>), StepError> {
        let request = self.send_control(resource, code, input)?;
        self.poll(&format!("'{resource}' does not answer the control code {code:#x}"), |cluster| {
            cluster.host.borrow_mut().take_control_response(request)
        })
    }

    /// Sends a control code to a resource type that has a resource; returns status and output.
    #[track_caller]
    pub fn type_control(&mut self, type_name: &str, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        let request = self.poll(
            &format!("no resource of the type '{type_name}' is open; create one"),
            |cluster| cluster.host.borrow_mut().send_type_control(type_name, code, input),
        );

        let unanswered =
            format!("the type '{type_name}' does not answer the control code {code:#x}");
        let response = request.and_then(|request| {
            self.poll(&unanswered, |cluster| {
                cluster.host.borrow_mut().take_control_response(request)
            })
        });
        response.unwrap_or_else(|error| self.fail(error))
    }

    // ---- what happens to a cluster ----

    /// Cuts a node's power. No entry point is called and nothing is dropped: the resources'
    /// processes and their children are killed immediately, and their files remain. The other nodes
    /// notice after ten seconds, as in a real cluster.
    #[track_caller]
    pub fn kill(&mut self, node: &str) {
        self.run(&format!("kill {node}"));
    }

    /// Restarts a node's Cluster service.
    #[track_caller]
    pub fn start(&mut self, node: &str) {
        self.run(&format!("start {node}"));
    }

    /// Freezes the Cluster service of a node; its resources are terminated when its lease expires.
    #[track_caller]
    pub fn freeze(&mut self, node: &str) {
        self.run(&format!("freeze service of {node}"));
    }

    /// Resumes a node that was frozen.
    #[track_caller]
    pub fn thaw(&mut self, node: &str) {
        self.run(&format!("thaw {node}"));
    }

    /// Cuts the link between two nodes.
    #[track_caller]
    pub fn cut(&mut self, first: &str, second: &str) {
        self.run(&format!("cut {first} {second}"));
    }

    /// Restores all links that were cut.
    #[track_caller]
    pub fn restore(&mut self) {
        self.run("restore all");
    }

    /// Injects a fault into every later call of an entry point of a resource, on all nodes.
    #[track_caller]
    pub fn fault(&mut self, resource: &str, entry: EntryPoint, fault: Fault) {
        self.inject_fault(resource, entry, fault, false);
    }

    /// Injects a fault into the next call of an entry point, on whichever node that is.
    #[track_caller]
    pub fn fault_once(&mut self, resource: &str, entry: EntryPoint, fault: Fault) {
        self.inject_fault(resource, entry, fault, true);
    }

    /// Removes all faults injected into a resource.
    #[track_caller]
    pub fn repair(&mut self, resource: &str) {
        let id = self.resource_id(resource);
        self.log_action(format_args!("repair {resource}"));
        self.host.borrow_mut().clear_faults(id, &self.all_nodes());
    }

    #[track_caller]
    fn inject_fault(&mut self, resource: &str, entry: EntryPoint, fault: Fault, once: bool) {
        let id = self.resource_id(resource);
        self.log_action(format_args!(
            "{} of {resource}: {fault:?}{}",
            entry.name(),
            if once { ", once" } else { "" }
        ));
        self.host.borrow_mut().set_fault(id, &self.all_nodes(), entry.kind(), fault, once);
    }

    /// Runs any scenario line that is valid after `begin`, such as `pause n1 drain`,
    /// `until event 1135 at n1`, `fault Lamp Online fail 5 on n2` or `Lamp crashes`.
    #[track_caller]
    pub fn run(&mut self, line: &str) {
        self.prepare_quorum_line(line);
        let steps = match parse_steps(line, self.runner.names()) {
            Ok(steps) => steps,
            Err(failure) => self.fail(failure),
        };
        let is_read_only = !steps.iter().any(|step| matches!(step.kind, StepKind::Action(_)));

        let failures =
            run_script(&Script { steps, ..Script::default() }, &mut LibraryRunner::new(self));
        if let Some(failure) = failures.first() {
            self.fail(&failure.text);
        }

        if !is_read_only {
            // Let the action take effect.
            self.pass(Duration::from_millis(100));
        }
    }

    // ---- time ----

    /// Advances virtual time, at almost no cost.
    #[track_caller]
    pub fn pass(&mut self, duration: Duration) {
        let span = Millis(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
        if let Err(error) = LibraryRunner::new(self).advance(Moment::After(span)) {
            self.fail(error);
        }
    }

    /// Waits until a resource is actually online, not just reported as such: a dead node takes time
    /// to detect. Like all waits here, it fails after [`WITHIN`].
    #[track_caller]
    pub fn until_online(&mut self, resource: &str) {
        self.until(&format!("'{resource}' is not Online"), |cluster| {
            cluster.state(resource) == "Online" && cluster.is_running(resource)
        });
    }

    /// Whether the resource is really online on its owner node.
    #[track_caller]
    fn is_running(&self, resource: &str) -> bool {
        let id = self.resource_id(resource);
        let owner = self.owner_id(resource);
        let machine = self.runner.world_ref().and_then(|world| world.machines().get(&owner));
        machine
            .and_then(|machine| machine.instances.get(&id))
            .is_some_and(|instance| instance.is_online)
    }

    /// Waits up to [`WITHIN`] for a resource to fail permanently: no restarts remain and no other
    /// node can take it.
    #[track_caller]
    pub fn until_failed(&mut self, resource: &str) {
        self.until_state(resource, "Failed");
    }

    /// Waits up to [`WITHIN`] for a resource to reach a state, named as clients see it: `Online`,
    /// `Offline`, `Failed`, `OnlinePending`...
    #[track_caller]
    pub fn until_state(&mut self, resource: &str, state: &str) {
        self.resource_id(resource);
        self.until(&format!("'{resource}' is not {state}"), |cluster| {
            cluster.state(resource) == state
        });
    }

    /// Waits up to [`WITHIN`] for a condition. `message` is the failure message on timeout.
    #[track_caller]
    pub fn until(&mut self, message: &str, mut condition: impl FnMut(&mut Cluster) -> bool) {
        if let Err(error) = self.poll(message, |cluster| condition(cluster).then_some(())) {
            self.fail(error);
        }
    }

    /// Lets time pass until `check` gives a value. Fails after [`WITHIN`], or when an invariant is
    /// violated.
    fn poll<T>(
        &mut self,
        message: &str,
        mut check: impl FnMut(&mut Cluster) -> Option<T>,
    ) -> Result<T, StepError> {
        let started_at = self.world().now();
        loop {
            if let Some(value) = check(self) {
                return Ok(value);
            }

            let elapsed = self.world().now().since(started_at);
            if Duration::from_millis(elapsed.0) >= WITHIN {
                return Err(StepError::Timeout { unmet: message.to_owned() });
            }

            let interval = Millis(MIN_POLL_INTERVAL.0.max(elapsed.0 / POLL_BACKOFF_DIVISOR));
            LibraryRunner::new(self).advance(Moment::After(interval))?;
        }
    }

    // ---- queries ----

    /// A resource's state, named as clients see it.
    #[must_use]
    #[track_caller]
    pub fn state(&self, resource: &str) -> &'static str {
        let id = self.resource_id(resource);
        let state = self.cluster_state();
        state
            .resources
            .get(&id)
            .map_or("Unknown", |found| state.displayed_state(found).client_name())
    }

    /// The node that owns a resource.
    #[must_use]
    #[track_caller]
    pub fn owner(&self, resource: &str) -> String {
        self.cluster_state().node_name(self.owner_id(resource))
    }

    /// Why a resource failed, quoting its type's logged error, if any. Empty if it has not failed
    /// or was restarted.
    #[must_use]
    #[track_caller]
    pub fn reason(&self, resource: &str) -> String {
        let id = self.resource_id(resource);
        let cause =
            self.cluster_state().resources.get(&id).and_then(|record| record.last_cause.clone());
        cause.map(|cause| cause.to_string()).unwrap_or_default()
    }

    /// The process in which a resource is open on its owner, for a debugger; `None` while there is
    /// none.
    #[must_use]
    #[track_caller]
    pub fn process_id(&self, resource: &str) -> Option<u32> {
        self.host.borrow().process_id(self.owner_id(resource), self.resource_id(resource))
    }

    /// The `.reg` file that represents a node's local registry. It does not exist until the test
    /// writes it or a checkpoint is restored, and is removed with the cluster.
    #[must_use]
    pub fn local_registry(&self, node: &str) -> PathBuf {
        self.host.borrow().subdir(node).join(local_registry::FILE_NAME)
    }

    /// How often an event was logged since the cluster was formed, e.g. 1069: a resource has
    /// failed.
    #[must_use]
    pub fn events(&self, id: u32) -> usize {
        let is_match = |entry: &&Entry| match &entry.kind {
            EntryKind::Notice(notice) => notice.event == Some(id),
            _ => false,
        };
        self.runner.entries().iter().filter(is_match).count()
    }

    /// A resource's entry point calls and their nodes, in order, including polls and control codes.
    #[must_use]
    #[track_caller]
    pub fn calls(&self, resource: &str) -> Vec<RecordedCall> {
        let id = self.resource_id(resource);
        self.host
            .borrow()
            .calls
            .iter()
            .filter(|(resource_id, _)| *resource_id == id)
            .map(|(_, called)| called.clone())
            .collect()
    }

    /// The log so far: the test's actions, the cluster's notices with their reasons, and the
    /// library's output.
    #[must_use]
    pub fn log(&self) -> String {
        let lines = self.runner.entries().iter().flat_map(Entry::lines);
        lines.map(|line| line + "\n").collect()
    }

    /// Whether a log line contains this text.
    #[must_use]
    pub fn has_logged(&self, text: &str) -> bool {
        self.log().lines().any(|line| line.contains(text))
    }

    // ---- internals ----

    /// A cluster without nodes. Call [`Cluster::attach_host`] after setting them up.
    pub(crate) fn unformed() -> Cluster {
        Cluster {
            runner: SimRunner::default(),
            host: Rc::new(RefCell::new(ResourceHost::new())),
            client: None,
            is_shut_down: false,
        }
    }

    pub(crate) fn attach_host(&mut self) {
        let host = SharedResourceHost(Rc::clone(&self.host));
        self.world().set_host(Box::new(host));
    }

    /// The id of the resource with this name, if a library runs it.
    pub(crate) fn hosted_id(&self, resource: &str) -> Option<Guid> {
        let world = self.runner.world_ref()?;
        let id = world.newest_state()?.find_resource(resource)?.id;
        world.hosted().contains(&id).then_some(id)
    }

    pub(crate) fn all_nodes(&self) -> Vec<NodeId> {
        self.runner.world_ref().iter().flat_map(|world| world.machines().keys().copied()).collect()
    }

    /// Terminates and closes all resources. Fails if a library crashes or makes a forbidden call
    /// while doing so, or if an arbitration invariant was violated unexpectedly.
    pub(crate) fn shut_down(&mut self) -> Result<(), StepError> {
        if std::mem::replace(&mut self.is_shut_down, true) {
            return Ok(());
        }
        let Some(world) = self.runner.world_mut() else { return Ok(()) };
        let mut host = self.host.borrow_mut();
        host.shut_down_all(world);
        host.check()?;
        Ok(self.runner.end()?)
    }

    /// Fails the test, printing the log.
    #[track_caller]
    pub(crate) fn fail(&self, error: impl Display) -> ! {
        panic!("{error}\n\nWhat happened:\n{}", self.log());
    }

    #[track_caller]
    pub(crate) fn submit_or_fail(&mut self, command: Operation) {
        if let Err(error) = self.submit(command) {
            self.fail(StepError::Request(error));
        }
    }

    #[track_caller]
    fn submit(&mut self, command: Operation) -> Result<(), RequestError> {
        let result = self.runner.request(command);
        self.flush_log_lines();
        let library_check = self.host.borrow_mut().check();
        match library_check.and(result.map_err(StepError::from)) {
            Ok(response) => response.map(drop),
            Err(error) => self.fail(error),
        }
    }

    pub(crate) fn log_action(&mut self, text: impl Display) {
        let at = self.world().now();
        self.runner.record_action(at, &text.to_string());
    }

    /// Moves the resources' log lines into the test's log.
    pub(crate) fn flush_log_lines(&mut self) {
        let lines = std::mem::take(&mut self.host.borrow_mut().log_lines);
        for line in lines {
            let entry = NoticeEntry::plain(line.component.as_str(), Some(line.node), line.text);
            self.runner.record_notice(line.at, entry);
        }
    }

    fn new_id(&mut self) -> Guid {
        self.world().next_guid()
    }

    pub(crate) fn world(&mut self) -> &mut World {
        self.runner.world_mut().expect("`Cluster::new` forms the cluster")
    }

    pub(crate) fn cluster_state(&self) -> &ClusterState {
        let world = self.runner.world_ref().expect("`Cluster::new` forms the cluster");
        let quorate = world.responsive_node().and_then(|node| world.state_of(node));
        match quorate.or_else(|| world.newest_state()) {
            Some(state) => state,
            None => self.fail("no node runs"),
        }
    }

    #[track_caller]
    pub(crate) fn resource_id(&self, resource: &str) -> Guid {
        match self.cluster_state().find_resource(resource) {
            Some(record) => record.id,
            None => self.fail(format_args!(
                "there is no resource '{resource}'; make it with Cluster::resource"
            )),
        }
    }

    #[track_caller]
    fn owner_id(&self, resource: &str) -> NodeId {
        let state = self.cluster_state();
        let id = self.resource_id(resource);
        let group = state.resources.get(&id).and_then(|record| state.groups.get(&record.group));
        group.map_or(NodeId(0), |group| group.owner)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let result = self.shut_down();
        if let Err(error) = result
            && !std::thread::panicking()
        {
            self.flush_log_lines();
            self.fail(error);
        }
    }
}
