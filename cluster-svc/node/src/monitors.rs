//! All Resource Monitors of this node: which resource is in which process, and which requests are
//! outstanding.
//!
//! A [`MonitorKey`] is the monitor that the engine asks for, and a [`MonitorHost`] is one of the
//! processes that serve that key. This code runs in the node's task, so nothing here waits for a
//! monitor.
//!
//! An *incarnation* number distinguishes a monitor process from the processes that it replaced. The
//! *watchdog* is a separate process that kills the monitors at the *fence deadline*, when the node
//! is no longer allowed to run resources.

mod call_spans;
pub(crate) mod change_notifications;
pub(crate) mod checkpoint_changes;
mod fence_deadlines;
mod generic_service_monitor_selection;
pub mod library_findings;
mod monitor_index;
pub(crate) mod own_files;
pub(crate) mod process;
pub mod traces;
mod watchdog_handle;

use std::collections::BTreeMap;
use std::io;

use clusreg::Hive;
use resmon::MAX_RESOURCES;
use resmon::local_registry::FileWatch;
use resmon::protocol::{
    ControlReply, FaultChange, InjectedFault, LibraryVersion, RequestId, ToMonitor,
};
use tokio::sync::{oneshot, watch};
use wolfden_api::call::{Arguments, EntryPoint, MonitorKey, TypeSpec};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT, is_read_only,
};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Refusal, RequestError, Time};
use wolfden_engine::state::ClusterState;

use self::generic_service_monitor_selection::ServiceMonitorSelector;
use self::monitor_index::MonitorIndex;
use self::process::{EventSink, MonitorConfig, MonitorProcess, MonitorProgram, MonitorReport};
use self::watchdog_handle::Watchdog;
use crate::fencing::ServiceLock;
use crate::inbox::Inbox;
use crate::wine::error::WineError;
use crate::wine::host_selection::{HostingError, MonitorHost, MonitorKind, WineHosting};
use crate::wine::session::{self, WineEvent, WineSession, WineSessionConfig};

/// In the cluster log, precedes each line that a Resource Monitor or its programs have printed.
pub const MONITOR_OUTPUT_PREFIX: &str = "output: ";
/// How many control calls wait for an answer before new ones are refused.
const MAX_CONTROLS: usize = 256;

/// The maximum number of remembered Open failures.
const MAX_OPEN_FAILURES: usize = 1_024;

/// The most faults that can be injected on a node at a time.
const MAX_FAULTS: usize = 1_024;

/// The answer to a control call.
pub(super) type ControlResult = Result<ControlReply, RequestError>;

/// The monitors of a node.
pub(super) struct Monitors {
    config: MonitorConfig,
    service_lock: ServiceLock,
    inbox: Inbox<MonitorReport>,
    report_inbox: Inbox<MonitorReport>,
    wine_inbox: Inbox<WineEvent>,
    /// Changes whenever the cluster state may have.
    state_changed: watch::Receiver<u64>,
    running: BTreeMap<MonitorHost, RunningMonitor>,
    index: MonitorIndex,
    /// The library version of each open resource, unless its type is built in.
    versions: BTreeMap<Guid, LibraryVersion>,
    /// Why a resource failed to open: Win32 code and message.
    open_failures: BTreeMap<Guid, (u32, String)>,
    wine: WineHosting,
    services: ServiceMonitorSelector,
    local_registry: FileWatch,
    /// Wine's own processes for this node.
    wine_session: Option<WineSession>,
    /// The resources that may be running in that session. A Windows service outlives a monitor that
    /// crashes.
    running_under_wine: BTreeMap<Guid, MonitorKey>,
    controls: BTreeMap<RequestId, PendingControl>,
    /// The injected faults. Every monitor is sent all of them, so a fault outlives a monitor that
    /// it crashes.
    faults: Vec<InjectedFault>,
    next_incarnation: u64,
    next_request: u64,
    changes: u64,
    pub(super) watchdog: Watchdog,
    /// The node's fence deadline when the watchdog was last updated; `None` if there are new
    /// processes to watch.
    published_deadline: Option<Time>,
}

struct RunningMonitor {
    process: MonitorProcess,
    /// The resource and the call for which the monitor is being killed.
    culprit: Option<(Guid, String)>,
    /// It has been sent an Online call.
    has_run_resources: bool,
}

struct PendingControl {
    monitor: MonitorHost,
    /// The control code changes nothing, so it can be retried.
    is_read_only: bool,
    requester: Requester,
}

/// Who waits for the answer to a control call.
enum Requester {
    /// A program, or the command line.
    Client(oneshot::Sender<ControlResult>),
    /// A client, with the resource that it addresses.
    ResourceClient(Guid, oneshot::Sender<ControlResult>),
    /// The service itself asks.
    Service(LibraryQuery),
}

/// A number that the service asks a library for, and stores with this resource.
#[derive(Clone, Copy)]
pub(super) enum LibraryQuery {
    Characteristics(Guid),
    ArbitrationTimeout(Guid),
}

impl Requester {
    fn respond(self, result: ControlResult) {
        match self {
            Requester::Client(client) | Requester::ResourceClient(_, client) => {
                // The requester may have gone away.
                let _ = client.send(result);
            }
            Requester::Service(_) => {}
        }
    }
}

/// What a monitor leaves behind when it is gone.
pub(super) struct LostMonitor {
    /// The resource and the call that it was killed for.
    pub(super) culprit: Option<(Guid, String)>,
    /// The watchdog has killed it.
    pub(super) is_fenced: bool,
    /// Its process.
    pub(super) process_id: u32,
    /// What was open there.
    pub(super) resources: Vec<Guid>,
}

/// Why a call was not carried out.
pub(super) enum CallError {
    /// The monitor process cannot be started.
    NoMonitor(MonitorStartError),
    /// The type cannot be hosted.
    Refused(HostingError),
}

/// Why there is no monitor process to send a call to.
#[derive(Debug, thiserror::Error)]
pub(super) enum MonitorStartError {
    #[error(transparent)]
    Wine(#[from] WineError),
    #[error("Wine cannot be started: {0}")]
    WineSession(io::Error),
    #[error("the Resource Monitor cannot be started: {0}")]
    Spawn(io::Error),
    #[error("the Resource Monitor has just ended")]
    Exited,
}

impl Monitors {
    /// Starts the watchdog, but no monitor until one is needed. Monitors send their lease requests
    /// to `inbox` and their other events to `report_inbox`.
    pub(super) fn new(
        config: MonitorConfig,
        service_lock: ServiceLock,
        inbox: Inbox<MonitorReport>,
        report_inbox: Inbox<MonitorReport>,
        wine_inbox: Inbox<WineEvent>,
        state_changed: watch::Receiver<u64>,
    ) -> io::Result<Monitors> {
        let watchdog = Watchdog::start(&config)?;
        resmon::call_record::remove_orphans(&config.run_dir);
        session::listen_for_start_requests(&config.run_dir, wine_inbox.clone(), &config.log);
        let wine = WineHosting::new(config.executable.clone(), config.wine_prefix.clone());
        let services = ServiceMonitorSelector::new(config.shared_dir.clone());
        let local_registry = FileWatch::for_node(&config.run_dir.with_file_name(""));
        Ok(Monitors {
            config,
            local_registry,
            service_lock,
            inbox,
            report_inbox,
            wine_inbox,
            state_changed,
            running: BTreeMap::new(),
            index: MonitorIndex::default(),
            versions: BTreeMap::new(),
            open_failures: BTreeMap::new(),
            wine,
            services,
            wine_session: None,
            running_under_wine: BTreeMap::new(),
            controls: BTreeMap::new(),
            faults: Vec::new(),
            next_incarnation: 1,
            next_request: 1,
            changes: 0,
            watchdog,
            published_deadline: None,
        })
    }

    /// Carries out a call of the engine. The monitor is started when it is not there. `hive` has
    /// the properties of the resource.
    ///
    /// # Errors
    /// When the monitor cannot be started, or can never host this type.
    pub(super) fn call(
        &mut self,
        resource: Guid,
        key: MonitorKey,
        generation: u64,
        entry: EntryPoint,
        arguments: Arguments,
        hive: &Hive,
    ) -> Result<(), CallError> {
        let mut host = self
            .index
            .get(&resource)
            .copied()
            .filter(|host| host.key == key)
            .unwrap_or(MonitorHost::native(key));
        match &entry {
            EntryPoint::Open(spec) => {
                self.open_failures.remove(&resource);
                let kind = match self.services.on_open(resource, spec, hive, &self.wine) {
                    Some(kind) => Ok(kind),
                    None => self.wine.monitor_kind(&spec.resource_type.dll_name),
                };
                let kind = match kind {
                    Ok(kind) => kind,
                    Err(error) => {
                        self.index.remove(&resource);
                        self.record_open_failure(resource, error.code(), error.to_string());
                        return Err(CallError::Refused(error));
                    }
                };

                host = self.index.assign(resource, key, kind, MAX_RESOURCES);
                // Beyond this many resources the status is published with the next gossip, not
                // after each Open.
                if self.index.len() <= MAX_RESOURCES {
                    self.changes += 1;
                }
            }
            EntryPoint::Online => {
                // A Generic Service may first have to move between the native and the Wine monitor.
                if let Some(spec) = self.services.reopen_spec(resource, host, hive, &self.wine) {
                    if let Some(running) = self.running.get(&host) {
                        self.services.begin_move(resource, host);
                        running.process.send(ToMonitor::Call {
                            resource,
                            generation,
                            entry: EntryPoint::Close,
                            arguments: Arguments::default(),
                        });
                    }
                    self.call(
                        resource,
                        key,
                        generation,
                        EntryPoint::Open(spec),
                        Arguments::default(),
                        hive,
                    )?;
                    host = self.index.get(&resource).copied().unwrap_or(host);
                }
            }
            // The resource leaves the index once it has been closed.
            EntryPoint::Close
            | EntryPoint::Offline
            | EntryPoint::Terminate
            | EntryPoint::Configure(_)
            | EntryPoint::Arbitrate
            | EntryPoint::Release
            | EntryPoint::Cancel
            | EntryPoint::CheckDrain => {}
        }

        let is_online = entry == EntryPoint::Online;
        self.get_or_start(host).map_err(CallError::NoMonitor)?.send(ToMonitor::Call {
            resource,
            generation,
            entry,
            arguments,
        });
        if is_online {
            self.start_watching(host, resource);
        }
        Ok(())
    }

    /// Records that a resource was closed in a monitor. Returns false if it is still open in
    /// another one.
    pub(super) fn on_closed(&mut self, resource: Guid, monitor: MonitorHost) -> bool {
        if self.services.finish_move(resource, monitor) {
            return false;
        }

        self.services.on_closed(resource);
        self.index.remove(&resource);
        self.versions.remove(&resource);
        self.open_failures.remove(&resource);
        true
    }

    /// Records the library version that a monitor reports for an open resource.
    pub(super) fn set_library_version(&mut self, resource: Guid, version: LibraryVersion) {
        if self.index.contains_key(&resource) {
            self.versions.insert(resource, version);
        }
    }

    /// Replies with the library version of each open resource.
    pub(super) fn send_versions(&self, requester: oneshot::Sender<BTreeMap<Guid, LibraryVersion>>) {
        // The requester may have gone away.
        let _ = requester.send(self.versions.clone());
    }

    /// Asks all monitors to reload a library that may have been rebuilt, for the resources that do
    /// not run.
    pub(super) fn reload_library(&self, dll_name: &str) {
        for running in self.running.values() {
            running.process.send(ToMonitor::Reload { dll_name: dll_name.to_owned() });
        }
    }

    /// Applies a change to the injected faults, if there is one, and returns them.
    pub(super) fn change_faults(
        &mut self,
        change: Option<FaultChange>,
    ) -> Result<Vec<InjectedFault>, Refusal> {
        if matches!(change, Some(FaultChange::Inject(_))) && self.faults.len() >= MAX_FAULTS {
            let text =
                format!("This node has {MAX_FAULTS} injected faults already. Clear some first.");
            return Err(Refusal::new(win32::ERROR_NOT_ENOUGH_MEMORY, text));
        }

        if let Some(change) = change {
            change.apply_to(&mut self.faults);
            for running in self.running.values() {
                running.process.send(ToMonitor::Faults(change.clone()));
            }
        }
        Ok(self.faults.clone())
    }

    /// Forgets the traces and the faults of resources that were deleted.
    pub(super) fn forget_deleted(&mut self, exists: impl Fn(&Guid) -> bool) {
        self.faults.retain(|fault| exists(&fault.resource));
        self.config.traces.retain(exists);
    }

    /// Remembers why a resource failed to open, to explain it to later control calls.
    pub(super) fn record_open_failure(&mut self, resource: Guid, code: u32, text: String) {
        if self.open_failures.len() >= MAX_OPEN_FAILURES {
            // Most recorded failures belong to resources that were deleted long ago.
            self.open_failures.clear();
        }
        self.open_failures.insert(resource, (code, text));
    }

    /// Kills the monitor that hosts the culprit, or all monitors of the key if there is none.
    pub(super) fn kill(&mut self, key: MonitorKey, culprit: Option<(Guid, String)>) {
        let current_host =
            culprit.as_ref().and_then(|(resource, _)| self.index.get(resource)).copied();
        for (host, running) in &mut self.running {
            if host.key == key && current_host.is_none_or(|current_host| current_host == *host) {
                if running.culprit.is_none() {
                    running.culprit.clone_from(&culprit);
                }
                running.process.kill();
            }
        }
    }

    /// Sends a message to a monitor, unless this incarnation of it has exited.
    pub(super) fn send(&self, host: MonitorHost, incarnation: u64, message: ToMonitor) {
        if let Some(running) =
            self.running.get(&host).filter(|running| running.process.incarnation == incarnation)
        {
            running.process.send(message);
        }
    }

    /// ResourceControl on a resource that is open here.
    pub(super) fn control(
        &mut self,
        resource: Guid,
        code: u32,
        input: Vec<u8>,
        reply: oneshot::Sender<ControlResult>,
    ) {
        let Some(host) = self.host_of(resource) else {
            let refusal = match self.open_failures.get(&resource) {
                Some((code, text)) => {
                    Refusal::new(*code, format!("the resource cannot be opened: {text}"))
                }
                None => {
                    let text = "the resource is not open on this node; send the request to the \
                        node that owns its group";
                    Refusal::new(win32::ERROR_RESMON_INVALID_STATE, text)
                }
            };
            Requester::Client(reply).respond(Err(refusal.into()));
            return;
        };

        let requester = Requester::ResourceClient(resource, reply);
        self.send_request(host, code, requester, |request| ToMonitor::Control {
            request,
            resource,
            code,
            input,
        });
    }

    /// Asks a resource's library for its characteristics. Returns false if the resource is not open
    /// on this node.
    pub(super) fn request_characteristics(&mut self, resource: Guid) -> bool {
        let Some(host) = self.host_of(resource) else { return false };
        let code = CLUSCTL_RESOURCE_GET_CHARACTERISTICS;
        let input = Vec::new();
        let requester = Requester::Service(LibraryQuery::Characteristics(resource));
        self.send_request(host, code, requester, |request| ToMonitor::Control {
            request,
            resource,
            code,
            input,
        });
        true
    }

    /// Asks the type of a resource that is open here how long its arbitration may take.
    pub(super) fn request_arbitration_timeout(&mut self, resource: Guid, resource_type: TypeSpec) {
        let Some(host) = self.host_of(resource) else { return };
        let code = CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT;
        let requester = Requester::Service(LibraryQuery::ArbitrationTimeout(resource));
        self.send_request(host, code, requester, |request| ToMonitor::TypeControl {
            request,
            resource_type,
            code,
            input: Vec::new(),
        });
    }

    /// The monitor in which a resource is open.
    pub(super) fn host_of(&self, resource: Guid) -> Option<MonitorHost> {
        self.index.get(&resource).copied().filter(|host| self.running.contains_key(host))
    }

    /// Sends an internal control code to a resource that is open here, and ignores the response.
    pub(super) fn notify(&mut self, resource: Guid, code: u32, input: Vec<u8>) {
        let Some(host) = self.host_of(resource) else { return };
        self.send_one_way(host, |request| ToMonitor::Control { request, resource, code, input });
    }

    /// Sends an internal control code to a resource type, and ignores the response.
    pub(super) fn notify_type(
        &mut self,
        host: MonitorHost,
        type_ref: ResourceTypeRef,
        code: u32,
        input: Vec<u8>,
    ) {
        let resource_type = TypeSpec { name: type_ref.name, dll_name: type_ref.dll_name };
        self.send_one_way(host, |request| ToMonitor::TypeControl {
            request,
            resource_type,
            code,
            input,
        });
    }

    fn send_one_way(&mut self, host: MonitorHost, message: impl FnOnce(RequestId) -> ToMonitor) {
        if let Some(running) = self.running.get(&host) {
            // The request id is not registered, so the answer is dropped.
            running.process.send(message(RequestId(self.next_request)));
            self.next_request += 1;
        }
    }

    /// ResourceTypeControl in the shared monitor.
    pub(super) fn type_control(
        &mut self,
        type_ref: ResourceTypeRef,
        code: u32,
        input: Vec<u8>,
        reply: oneshot::Sender<ControlResult>,
    ) {
        let host = match self.wine.monitor_kind(&type_ref.dll_name) {
            Ok(kind) => MonitorHost { key: MonitorKey::Shared, kind, shard: 0 },
            Err(error) => {
                let refusal = Refusal::new(error.code(), error.to_string());
                Requester::Client(reply).respond(Err(refusal.into()));
                return;
            }
        };

        let resource_type = TypeSpec { name: type_ref.name, dll_name: type_ref.dll_name };
        let requester = Requester::Client(reply);
        self.send_request(host, code, requester, |request| ToMonitor::TypeControl {
            request,
            resource_type,
            code,
            input,
        });
    }

    /// Sends a control call, starting the monitor if necessary, and keeps `requester` until the
    /// response arrives. The call is refused at once if the monitor cannot start, or if a client
    /// calls while too many calls are waiting.
    fn send_request(
        &mut self,
        host: MonitorHost,
        code: u32,
        requester: Requester,
        make_message: impl FnOnce(RequestId) -> ToMonitor,
    ) {
        let request = RequestId(self.next_request);
        // The service's own requests are exempt from the limit: it asks once per resource and never
        // retries.
        if self.controls.len() >= MAX_CONTROLS && !matches!(requester, Requester::Service(_)) {
            let text =
                format!("{MAX_CONTROLS} control calls are already waiting; try again in a moment");
            requester.respond(Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text).into()));
            return;
        }

        match self.get_or_start(host) {
            Ok(process) => {
                process.send(make_message(request));
                self.next_request += 1;
                self.controls.insert(
                    request,
                    PendingControl { monitor: host, is_read_only: is_read_only(code), requester },
                );
            }
            Err(error) => {
                let refusal = Refusal::new(win32::ERROR_RESMON_INVALID_STATE, error.to_string());
                requester.respond(Err(refusal.into()));
            }
        }
    }

    /// Handles the response to a control call. If the service itself had asked, returns its query
    /// and the answer, which is 0 if the library does not handle the code.
    pub(super) fn on_control_response(
        &mut self,
        request: RequestId,
        reply: ControlReply,
    ) -> Option<(LibraryQuery, u32)> {
        let code = reply.code;
        let control = self.controls.remove(&request)?;
        if let Requester::Service(query) = control.requester {
            let answer = match code {
                win32::ERROR_SUCCESS => u32::from_le_bytes(*reply.output.first_chunk()?),
                win32::ERROR_INVALID_FUNCTION => 0,
                _ => return None,
            };
            return Some((query, answer));
        }

        // ERROR_RESMON_INVALID_STATE means that the library was not called, because the resource
        // was closed, perhaps to be reopened.
        if code != win32::ERROR_RESMON_INVALID_STATE {
            control.requester.respond(Ok(reply));
            return None;
        }

        let open_failure = match &control.requester {
            Requester::ResourceClient(resource, _) => self.open_failures.get(resource),
            Requester::Client(_) | Requester::Service(_) => None,
        };
        let text = match open_failure {
            Some((_, text)) => format!("the resource could not be opened: {text}"),
            None => "the resource is not currently open in its monitor; try again".to_owned(),
        };

        // Retrying does not help with a DLL that Wine has refused, so the client gets the code of
        // the load error.
        let load_errors = [
            win32::ERROR_MOD_NOT_FOUND,
            win32::ERROR_PROC_NOT_FOUND,
            win32::ERROR_BAD_EXE_FORMAT,
            win32::ERROR_DLL_INIT_FAILED,
        ];
        let is_wine = control.monitor.kind == MonitorKind::Wine;
        let code = match open_failure {
            Some((open_code, _)) if is_wine && load_errors.contains(open_code) => *open_code,
            _ => code,
        };

        control.requester.respond(Err(Refusal::new(code, text).into()));
        None
    }

    /// True when `incarnation` is the current process for `host`.
    pub(super) fn is_current(&self, host: MonitorHost, incarnation: u64) -> bool {
        self.running.get(&host).is_some_and(|running| running.process.incarnation == incarnation)
    }

    /// The PID of the process for `host`.
    pub(super) fn process_id(&self, host: MonitorHost) -> Option<u32> {
        self.running.get(&host).map(|running| running.process.process_id)
    }

    /// Handles the exit of a monitor: its pending control calls fail, and its resources count as
    /// closed.
    pub(super) fn on_monitor_exited(
        &mut self,
        host: MonitorHost,
        incarnation: u64,
    ) -> Option<LostMonitor> {
        if !self.is_current(host, incarnation) {
            return None;
        }
        let running = self.running.remove(&host)?;
        self.changes += 1;

        let resources: Vec<Guid> = self
            .index
            .iter()
            .filter(|(_, current_host)| **current_host == host)
            .map(|(id, _)| *id)
            .collect();
        for resource in &resources {
            self.index.remove(resource);
        }
        self.versions.retain(|resource, _| self.index.contains_key(resource));
        self.services.on_monitor_exited(host);

        let (lost, remaining) = std::mem::take(&mut self.controls)
            .into_iter()
            .partition(|(_, control)| control.monitor == host);
        self.controls = remaining;
        let lost: BTreeMap<RequestId, PendingControl> = lost;
        for control in lost.into_values() {
            let error = if control.is_read_only {
                let text = "the Resource Monitor exited before it responded; see the cluster log, \
                    then try again";
                Refusal::new(win32::ERROR_RESMON_INVALID_STATE, text).into()
            } else {
                RequestError::unknown(
                    "The Resource Monitor exited before it responded; see the cluster log.",
                )
            };
            control.requester.respond(Err(error));
        }

        let is_fenced = self.watchdog.is_fenced(&running.process.tree);
        Some(LostMonitor {
            culprit: running.culprit,
            is_fenced,
            process_id: running.process.process_id,
            resources,
        })
    }

    /// A counter that is incremented whenever the result of [`Monitors::list`] may have changed.
    pub(super) fn changes(&self) -> u64 {
        self.changes
    }

    /// The running monitors with their PIDs. Wine monitors, and those beyond the first of a key,
    /// are listed once per resource, as if each resource had a separate monitor.
    pub(super) fn list(&self) -> Vec<(MonitorKey, u32)> {
        let is_first = |host: &MonitorHost| *host == MonitorHost::native(host.key);
        let mut monitors = Vec::new();
        for (host, running) in &self.running {
            if is_first(host) {
                monitors.push((host.key, running.process.process_id));
            }
        }
        for (resource, host) in self.index.iter() {
            if !is_first(host)
                && let Some(process_id) = self.process_id(*host)
            {
                monitors.push((MonitorKey::Separate(*resource), process_id));
            }
        }
        monitors
    }

    /// Starts the Wine session for a program other than a monitor, unless the session is running.
    pub(super) fn start_wine_session(&mut self) {
        if let Err(error) = self.ensure_wine_session() {
            session::report_failure(&self.config.run_dir, &error.to_string());
        }
    }

    /// Asks each of these resources that runs here to save its registry checkpoints.
    pub(super) fn save_checkpoints(&mut self, resources: Vec<Guid>) {
        for resource in resources {
            self.notify(resource, resmon::protocol::SAVE_CHECKPOINTS, Vec::new());
        }
    }

    /// Saves the registry checkpoints if a native program has changed the node's registry file.
    pub(super) fn check_local_registry(&mut self, state: &ClusterState) {
        let resources: Vec<Guid> = checkpoint_changes::resources(state).collect();
        if !resources.is_empty() && self.local_registry.take_change() {
            self.save_checkpoints(resources);
        }
    }

    /// Kills the Wine monitors if the Wine session has ended: they cannot work without it.
    pub(super) fn on_wine_exited(&self) {
        if self.wine_session.as_ref().is_some_and(WineSession::has_exited) {
            let monitors = self.running.iter().filter(|(host, _)| host.kind == MonitorKind::Wine);
            for (_, running) in monitors {
                running.process.kill();
            }
        }
    }

    /// Returns true when no monitor or Wine process is left. Stops the Wine session once the last
    /// monitor has exited.
    pub(super) fn poll_all_exited(&mut self) -> bool {
        if !self.running.is_empty() {
            return false;
        }
        if let Some(session) = &self.wine_session {
            session.stop();
        }
        self.wine_session.as_ref().is_none_or(WineSession::has_exited)
    }

    /// Asks all monitors to exit in an orderly way.
    pub(super) fn shut_down(&self, grace_ms: u64) {
        for running in self.running.values() {
            running.process.send(ToMonitor::Shutdown { grace_ms });
        }
    }

    /// Kills all monitors.
    pub(super) fn kill_all(&self) {
        for running in self.running.values() {
            running.process.kill();
        }
    }

    /// Returns the process for `host`, starting one if necessary. A new process is asked to start
    /// tracing and is sent all injected faults before any call.
    fn get_or_start(&mut self, host: MonitorHost) -> Result<&MonitorProcess, MonitorStartError> {
        if !self.running.contains_key(&host) {
            let incarnation = self.next_incarnation;
            let program = match host.kind {
                MonitorKind::Native => MonitorProgram::Native,
                MonitorKind::Wine => MonitorProgram::Wine(Box::new(self.ensure_wine_session()?)),
            };
            let sink = EventSink {
                host,
                incarnation,
                inbox: self.inbox.clone(),
                report_inbox: self.report_inbox.clone(),
            };
            let started =
                MonitorProcess::start(&self.config, &mut self.service_lock, &program, sink);
            let process = started.map_err(MonitorStartError::Spawn)?;
            self.next_incarnation += 1;

            process.send(ToMonitor::StartTrace);
            for fault in &self.faults {
                process.send(ToMonitor::Faults(FaultChange::Inject(fault.clone())));
            }

            let wine_suffix = match host.kind {
                MonitorKind::Native => "",
                MonitorKind::Wine => " under Wine",
            };
            let shard_suffix = if host.shard == 0 {
                String::new()
            } else {
                format!(", number {}", host.shard + 1)
            };
            let text = format!(
                "started the monitor {:?}{shard_suffix}{wine_suffix}, process {}",
                host.key, process.process_id
            );
            self.config.log.info("RHS", text);

            self.running
                .insert(host, RunningMonitor { process, culprit: None, has_run_resources: false });
            self.published_deadline = None;
            self.changes += 1;
        }

        match self.running.get(&host) {
            Some(running) => Ok(&running.process),
            None => Err(MonitorStartError::Exited),
        }
    }

    /// The configuration and session for a monitor under Wine. Starts the session if it is not
    /// running.
    fn ensure_wine_session(
        &mut self,
    ) -> Result<(WineSessionConfig, WineSession), MonitorStartError> {
        let config = &self.config;
        let wine_config = WineSessionConfig {
            executable: config.executable.clone(),
            installation: self.wine.installation()?,
            prefix: self.wine.prefix().to_owned(),
            directories: self.wine.search_dirs(),
            run_dir: config.run_dir.clone(),
            mount_dir: clusres::storage::mounts::NodeMounts::for_node(
                &config.shared_dir,
                &config.node,
            )
            .folder(),
            node: config.node.clone(),
            api_address: config.api_address.clone(),
            changed: self.state_changed.clone(),
            log: config.log.clone(),
        };

        if let Some(session) = self.wine_session.as_ref().filter(|session| !session.has_exited()) {
            return Ok((wine_config, session.clone()));
        }

        let started = self.service_lock.create_monitor_lock().and_then(|(lock, file)| {
            WineSession::start(wine_config.clone(), lock, file, self.wine_inbox.clone())
        });
        let session = started.map_err(MonitorStartError::WineSession)?;

        self.wine_session = Some(session.clone());
        self.running_under_wine.clear();
        self.published_deadline = None;
        Ok((wine_config, session))
    }
}

/// A resource type and its library, for a type control.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResourceTypeRef {
    /// The exact name.
    pub name: String,
    /// Its registered `DllName`.
    pub dll_name: String,
}
