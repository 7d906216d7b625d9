//! The jobs and concurrent calls of a resource.
//!
//! Each has three steps: ask the instance whether the call may begin, call the library without
//! holding the lock, then pass the result to the instance.
//!
//! The instance is the resource's state machine, and the driver carries out its outputs. Jobs run
//! one at a time, whereas a concurrent call, such as Terminate, may overlap a job. A generation is
//! the number that the Cluster service attaches to a request; statuses echo it, so that the service
//! can recognize stale ones.

use std::sync::{Arc, Weak};

use resapi_sys_mock::abi::CLUS_CHAR_REQUIRES_STATE_CHANGE_REASON;
use resapi_sys_mock::property_list::{DESCRIBE_PROPERTY_TABLE, Description};
use wolfden_api::EntryPointKind::{
    Arbitrate, Cancel, Close, IsAlive, LooksAlive, Offline, Online, Open, Release, ResourceControl,
    ResourceTypeControl, Terminate,
};
use wolfden_api::call::{Arguments, Status};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_CHECK_DRAIN_VETO, CLUSCTL_RESOURCE_GET_CHARACTERISTICS,
    CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTY_FMTS,
    CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES, CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_STATE_CHANGE_REASON, CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES,
};
use wolfden_api::codes::win32::{
    ERROR_DEPENDENCY_NOT_FOUND, ERROR_INVALID_FUNCTION, ERROR_IO_PENDING, ERROR_NOT_ENOUGH_MEMORY,
    ERROR_OPERATION_ABORTED, ERROR_RESOURCE_NOT_ONLINE, ERROR_SUCCESS,
};
use wolfden_api::monitor::poller::Poll;
use wolfden_api::monitor::state_machine::{Phase, format_win32_code};
use wolfden_api::{EntryPointKind, Level};

use super::library_call::{Caller, enter_library, load_type};
use super::{OpenResource, Resource, required_dependencies, resource_key_path};
use crate::checkpoints;
use crate::dll::entry_points::ProbeResult;
use crate::dll::load_error::LoadError;
use crate::dll::{ResourceCallbacks, callbacks, handles, host_table, last_error};
use crate::instance::default_controls::{self, Target};
use crate::instance::{ConcurrentCall, Instance, Job};
use crate::local_registry::LocalRegistry;
use crate::mutex::lock;
use crate::platform;
use crate::protocol::{
    CALL_IS_ALIVE, CALL_LOOKS_ALIVE, DESCRIBE_PRIVATE_PROPERTIES, FromMonitor,
    NO_DEPENDENCY_CHECK_VARIABLE, RegistryCall, RegistryResponse, RequestId, SAVE_CHECKPOINTS,
};
use crate::trace::{self, EntryPointResult};

/// Why a resource cannot be opened in its library.
#[derive(Debug, thiserror::Error)]
enum OpenError {
    #[error(transparent)]
    Load(#[from] LoadError),
    #[error(
        "this monitor has too many resources already; give some resources a monitor of their own \
         (SeparateMonitor)"
    )]
    TooManyResources,
    #[error(
        "this monitor has too many open registry keys already; give some resources a monitor of \
         their own (SeparateMonitor)"
    )]
    TooManyKeys,
    /// Open returned NULL, with this last error.
    #[error(
        "Open of {resource} returned {}; see the library's messages in the cluster log",
        format_win32_code(*.code)
    )]
    Refused { resource: String, code: u32 },
}

impl OpenError {
    fn code(&self) -> u32 {
        match self {
            Self::Load(error) => error.code(),
            Self::TooManyResources | Self::TooManyKeys => ERROR_NOT_ENOUGH_MEMORY,
            Self::Refused { code, .. } => *code,
        }
    }
}

impl Resource {
    /// Runs a job that the instance has dequeued, on this thread.
    pub(crate) fn run_job(&self, job: Job) {
        match job {
            Job::Open(generation) => self.open(generation),
            Job::Online(generation, arguments) => self.online(generation, &arguments),
            Job::Offline(generation, arguments) => self.offline(generation, &arguments),
            Job::Close(generation) => self.close(generation),
            Job::Arbitrate(generation) => self.arbitrate(generation),
            Job::Release(generation) => {
                self.update(Instance::give_up_device);
                let code = self.call_release(&self.opened());
                self.send_status(generation, Status::Released { code });
            }
            Job::CheckDrain(generation) => {
                let (code, _) = self.control(CLUSCTL_RESOURCE_CHECK_DRAIN_VETO, &[]);
                self.send_status(generation, Status::DrainAnswered { code });
            }
            Job::Control { request, code, input } => {
                let (code, output) = match code {
                    DESCRIBE_PRIVATE_PROPERTIES => {
                        (ERROR_SUCCESS, self.describe_private_properties())
                    }
                    CALL_LOOKS_ALIVE => self.poll_on_request(Poll::LooksAlive),
                    CALL_IS_ALIVE => self.poll_on_request(Poll::IsAlive),
                    SAVE_CHECKPOINTS => {
                        self.save_checkpoints_if_running(true);
                        (ERROR_SUCCESS, Vec::new())
                    }
                    code => self.control(code, &input),
                };
                self.update(|instance| instance.on_control_returned(request, code, output));
            }
            Job::Probe { request, code, input, output_bytes } => {
                self.probe(request, code, &input, output_bytes)
            }
            Job::Reload => {
                self.reload_if_changed();
                self.report_version(&self.opened());
            }
            Job::Poll(poll) => {
                self.poll(poll);
            }
        }

        self.update(Instance::on_job_finished);
    }

    pub(super) fn run_concurrent_call(&self, call: ConcurrentCall, opened: &OpenResource) {
        match call {
            ConcurrentCall::Terminate { must_release_first } => {
                if must_release_first {
                    self.call_release(opened);
                }
                self.call_entry_point(
                    Terminate,
                    || opened.loaded_type.terminate(&opened.resid),
                    |_| (),
                );
                self.report_last_error(Terminate);
                self.update(Instance::on_terminate_returned);
            }
            ConcurrentCall::Cancel => {
                let cancel = || opened.loaded_type.cancel(&opened.resid);
                let code = self.call_entry_point(Cancel, cancel, |result| Some(win32_code(result)));
                self.update(|instance| instance.on_cancel_returned(code));
            }
            ConcurrentCall::Release(generation) => {
                let code = self.call_release(opened);
                self.update(|instance| instance.on_concurrent_release_returned(generation, code));
            }
            ConcurrentCall::AbandonDevice => {
                self.call_release(opened);
                self.update(Instance::on_device_abandoned);
            }
        }
    }

    fn open(&self, generation: u64) {
        if self.query(Instance::phase) != Phase::NotOpen {
            self.send_status(generation, Status::Opened);
            return;
        }

        self.sync_local_registry();
        match self.call_open() {
            Ok(opened) => {
                self.report_version(&opened);
                self.update_inner(|inner| {
                    inner.opened = Some(Arc::new(opened));
                    inner.instance.on_opened();
                });
            }
            Err(error) => {
                self.update(|instance| {
                    instance.on_open_failed(generation, error.code(), error.to_string())
                });
            }
        }
    }

    fn call_open(&self) -> Result<OpenResource, OpenError> {
        let loaded_type = load_type(self.driver.type_loader(), &self.spec.resource_type, self)?;
        let weak: Weak<dyn ResourceCallbacks> = self.weak_self.clone();
        let handle = handles::register_resource(weak).ok_or(OpenError::TooManyResources)?;
        let key_path = self.driver.attach(handle, resource_key_path(self.id));
        let Some(key) = host_table::open_root(handle, key_path) else {
            self.close_handles(handle);
            return Err(OpenError::TooManyKeys);
        };

        let open = || {
            platform::with_resource_id(&self.id.to_string(), || {
                loaded_type.open(&self.spec.name, key, handle, self.spec.flags)
            })
        };
        // Only the library can make a RESID, so Open always fails if the driver skips the call.
        match self.call_entry_point(Open, open, |result| Err(win32_code(result))) {
            Ok(resid) => Ok(OpenResource { loaded_type, resid, handle }),
            Err(code) => {
                self.close_handles(handle);
                Err(OpenError::Refused { resource: self.query(Instance::display_name), code })
            }
        }
    }

    fn report_version(&self, opened: &OpenResource) {
        if let Some(version) = opened.loaded_type.version {
            self.driver.send(FromMonitor::Library { resource: self.id, version });
        }
    }

    /// Reopens the resource in the library's current file if that has changed since it was loaded.
    /// Runs before Online, and on the service's request. The resource stays in the old version if
    /// the new one fails to load or to open it, or if it holds a quorum device. Returns false if
    /// Terminate was requested meanwhile.
    fn reload_if_changed(&self) -> bool {
        let Some(attempt) =
            self.query(|instance| instance.can_reload().then(|| instance.attempt()))
        else {
            return true;
        };

        let old = self.opened();
        let type_loader = self.driver.type_loader();
        type_loader.evict_if_replaced(&self.spec.resource_type.dll_name);
        type_loader.evict_if_verifier_switched(&self.spec.resource_type);
        let loaded_type = load_type(type_loader, &self.spec.resource_type, self);

        let is_unchanged = loaded_type
            .as_ref()
            .is_ok_and(|loaded_type| Arc::ptr_eq(loaded_type, &old.loaded_type));
        if !is_unchanged {
            match loaded_type.map_err(OpenError::Load).and_then(|_| self.call_open()) {
                Ok(new) => self.switch_to(Arc::new(new)),
                Err(error) => {
                    let text = format!("stays in the old version of the library: {error}");
                    self.log_diagnostic(Level::Error, &text);
                }
            }
        }

        self.query(Instance::attempt) == attempt
    }

    /// Switches to the newly opened instance and closes the old one. If Terminate has meanwhile
    /// started on the old one, closes the new one instead.
    fn switch_to(&self, new: Arc<OpenResource>) {
        let mut unused = new;
        let is_switched = {
            let mut inner = lock(&self.inner);
            let can_reload = inner.instance.can_reload();
            if can_reload && let Some(opened) = inner.opened.as_mut() {
                std::mem::swap(opened, &mut unused);
            }
            can_reload
        };

        self.call_close(&unused);
        self.report_version(&self.opened());
        let text = if is_switched {
            "moved into the new version of the library"
        } else {
            "stays in the old version of the library until the next Online: it is being terminated"
        };
        self.log_diagnostic(Level::Information, text);
    }

    /// Reloads the library if it has changed, checks the required dependencies, restores the
    /// registry checkpoints, and then calls Online. The call is skipped if the resource is
    /// terminated during these preparations.
    fn online(&self, generation: u64, arguments: &Arguments) {
        if !self.reload_if_changed() {
            return;
        }
        let Some(attempt) = self.update(|instance| instance.begin_online(generation)) else {
            return;
        };

        let opened = self.opened();
        if let Some(message) = self.find_missing_dependencies(&opened) {
            self.update(|instance| {
                instance.refuse_online(attempt, ERROR_DEPENDENCY_NOT_FOUND, &message)
            });
            return;
        }

        self.sync_local_registry();
        self.restore_checkpoints();
        // These steps may have waited for the service or for Wine. A resource that was terminated
        // meanwhile must not start.
        let was_terminated = self.query(|instance| {
            instance.attempt() != attempt || instance.phase() != Phase::OnlineCalled
        });
        if was_terminated {
            self.update(|instance| {
                instance.on_attempt_returned(attempt, ERROR_OPERATION_ABORTED, None)
            });
            return;
        }

        let online = || opened.loaded_type.online(&opened.resid, arguments);
        let (code, event) = self.call_traced(
            Online,
            || trace::describe_arguments(arguments),
            online,
            |result| (win32_code(result), 0),
        );

        // Watch the failure event (0 if Online returned none) before handling the result, so that
        // LooksAlive is never polled and an earlier signal counts.
        let is_accepted = code == ERROR_SUCCESS || code == ERROR_IO_PENDING;
        let receiver: Option<Arc<dyn ResourceCallbacks>> =
            self.weak_self.upgrade().map(|this| this as Arc<dyn ResourceCallbacks>);
        let is_watched = event != 0
            && is_accepted
            && receiver.is_some_and(|receiver| {
                callbacks::watch_failure_event(&receiver, opened.handle, event)
            });

        self.save_checkpoints_if_running(false);
        self.update(|instance| {
            instance.on_attempt_returned(attempt, code, is_watched.then_some(event))
        });
    }

    /// Returns a message if a required dependency is missing. Asks the resource for its
    /// requirements, and asks the resource type if that control call fails.
    fn find_missing_dependencies(&self, opened: &OpenResource) -> Option<String> {
        if std::env::var_os(NO_DEPENDENCY_CHECK_VARIABLE).is_some() {
            return None;
        }

        let query = |resource: &str, code: u32| {
            let call = RegistryCall::QueryCluster {
                path: resource_key_path(self.id),
                resource: resource.to_owned(),
                code,
                input: Vec::new(),
            };
            match self.driver.registry(call).ok()? {
                RegistryResponse::Value { bytes, .. } => Some(bytes),
                RegistryResponse::Done { .. } | RegistryResponse::Listing { .. } => None,
            }
        };

        required_dependencies::find_missing(&query, || {
            match self.call_control(opened, CLUSCTL_RESOURCE_GET_REQUIRED_DEPENDENCIES, &[]) {
                (ERROR_SUCCESS, list) => list,
                _ => self.ask_type(opened, CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES),
            }
        })
    }

    /// The output of a type control code without input; empty if the library refuses it.
    fn ask_type(&self, opened: &OpenResource, code: u32) -> Vec<u8> {
        match self.call(ResourceTypeControl, || opened.loaded_type.type_control(code, &[])) {
            (ERROR_SUCCESS, output) => output,
            _ => Vec::new(),
        }
    }

    fn offline(&self, generation: u64, arguments: &Arguments) {
        let Some(attempt) = self.update(|instance| instance.begin_offline(generation)) else {
            return;
        };

        let opened = self.opened();
        let offline = || opened.loaded_type.offline(&opened.resid, arguments);
        let code =
            self.call_traced(Offline, || trace::describe_arguments(arguments), offline, win32_code);

        self.save_checkpoints(true);
        self.update(|instance| instance.on_attempt_returned(attempt, code, None));
    }

    fn close(&self, generation: u64) {
        let closing = self.update_inner(|inner| {
            if !inner.instance.begin_close(generation) {
                return None;
            }
            let opened = inner.opened.take()?;
            Some((opened, inner.instance.give_up_device()))
        });
        let Some((opened, holds_device)) = closing else { return };

        if holds_device {
            self.call_release(&opened);
        }
        self.call_close(&opened);

        let left_open = host_table::take_session_keys(self.id);
        if left_open > 0 {
            let text = format!(
                "still has {left_open} registry keys from GetClusterKey or the like at Close; \
                 close each with ClusterRegCloseKey"
            );
            self.log_diagnostic(Level::Warning, &text);
        }

        self.update(|instance| instance.on_closed(generation));
    }

    fn call_close(&self, opened: &OpenResource) {
        self.call_entry_point(Close, || opened.loaded_type.close(&opened.resid), |_| ());
        self.report_last_error(Close);
        let left_open = self.close_handles(opened.handle);
        if left_open > 0 {
            let text =
                format!("left {left_open} registry keys open at Close; the monitor closed them");
            self.log_diagnostic(Level::Warning, &text);
        }
    }

    /// Closes a resource handle and its registry keys. Returns how many keys the library had left
    /// open.
    fn close_handles(&self, handle: isize) -> usize {
        host_table::unwatch_event(handle);
        let left_open = host_table::close_resource_keys(handle);
        handles::close_resource(handle, &self.query(Instance::display_name));
        self.driver.detach(handle);
        left_open
    }

    fn arbitrate(&self, generation: u64) {
        let opened = self.opened();
        let mut code = self.call_entry_point(
            Arbitrate,
            || opened.loaded_type.arbitrate(&opened.resid),
            win32_code,
        );
        // True means that Arbitrate has won although it was aborted, so the device is given back.
        if self.update(|instance| instance.on_arbitrate_returned(code)) {
            self.call_release(&opened);
            code = ERROR_OPERATION_ABORTED;
        }

        self.update(|instance| instance.report_arbitration(generation, code));
        if self.driver.is_service_silent() {
            self.update(|instance| {
                instance.abandon_device("the Cluster service stopped responding during Arbitrate")
            });
        }
    }

    /// Whatever the result, this node no longer owns the device.
    fn call_release(&self, opened: &OpenResource) -> u32 {
        self.call_entry_point(Release, || opened.loaded_type.release(&opened.resid), win32_code)
    }

    fn control(&self, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        let opened = self.opened();
        if code == CLUSCTL_RESOURCE_STATE_CHANGE_REASON && !self.wants_state_change_reason(&opened)
        {
            return (ERROR_INVALID_FUNCTION, Vec::new());
        }

        let (result, output) = self.call_control(&opened, code, input);
        if result != ERROR_INVALID_FUNCTION {
            return (result, output);
        }

        let target = Target {
            key: resource_key_path(self.id),
            is_quorum_capable: opened.loaded_type.is_quorum_capable(),
        };
        default_controls::default_processing(&target, code, input, &|call| {
            self.driver.registry(call)
        })
    }

    fn describe_private_properties(&self) -> Vec<u8> {
        let codes = [
            CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTY_FMTS,
            CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES,
            CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES,
        ];
        let output_of = |code| match self.control(code, &[]) {
            (ERROR_SUCCESS, output) => output,
            _ => Vec::new(),
        };

        let (answers, declared_in_calls) =
            host_table::collect_declared_properties(|| codes.map(output_of));
        let mut declared =
            Description::decode(&self.ask_type(&self.opened(), DESCRIBE_PROPERTY_TABLE));
        declared.extend(declared_in_calls);
        Description::encode(Description::combine(declared, &answers))
    }

    fn call_control(&self, opened: &OpenResource, code: u32, input: &[u8]) -> (u32, Vec<u8>) {
        let control = || opened.loaded_type.control(&opened.resid, code, input);
        self.call_traced(
            ResourceControl,
            || trace::control_name(code),
            control,
            |result| (win32_code(result), Vec::new()),
        )
    }

    /// Whether to deliver the state change reason: only to a library that asks for it
    /// (CLUS_CHAR_REQUIRES_STATE_CHANGE_REASON, reference 01.8), and only before the resource has
    /// stopped.
    fn wants_state_change_reason(&self, opened: &OpenResource) -> bool {
        if self.query(Instance::is_stopped) {
            return false;
        }
        let (result, output) = self.call_control(opened, CLUSCTL_RESOURCE_GET_CHARACTERISTICS, &[]);
        let bits = output.first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes));
        result == ERROR_SUCCESS && bits & CLUS_CHAR_REQUIRES_STATE_CHANGE_REASON != 0
    }

    fn probe(&self, request: RequestId, code: u32, input: &[u8], output_bytes: u32) {
        let opened = self.opened();
        let probe = || opened.loaded_type.probe(&opened.resid, code, input, output_bytes as usize);
        let ProbeResult { code, bytes_returned: returned, has_overrun, output } =
            self.call(ResourceControl, probe);
        self.driver.send(FromMonitor::ProbeResponse {
            request,
            code,
            returned,
            has_overrun,
            output,
        });
    }

    /// The answer to [`CALL_LOOKS_ALIVE`] and [`CALL_IS_ALIVE`].
    fn poll_on_request(&self, poll: Poll) -> (u32, Vec<u8>) {
        match self.poll(poll) {
            Some(is_alive) => (ERROR_SUCCESS, u32::from(is_alive).to_le_bytes().to_vec()),
            None => (ERROR_RESOURCE_NOT_ONLINE, Vec::new()),
        }
    }

    /// What the health check returned; `None` if the resource is not online.
    fn poll(&self, poll: Poll) -> Option<bool> {
        if self.query(Instance::phase) != Phase::Online {
            return None;
        }

        let OpenResource { loaded_type, resid, .. } = &*self.opened();
        let substitute = |result: Result<(), u32>| result.is_ok();
        let is_alive = match poll {
            Poll::LooksAlive => {
                self.call_entry_point(LooksAlive, || loaded_type.looks_alive(resid), substitute)
            }
            Poll::IsAlive => {
                self.call_entry_point(IsAlive, || loaded_type.is_alive(resid), substitute)
            }
        };

        if !is_alive {
            self.report_last_error(if poll == Poll::IsAlive { IsAlive } else { LooksAlive });
        }
        if poll == Poll::IsAlive {
            self.save_checkpoints(false);
        }
        self.update(|instance| instance.on_poll_returned(poll, is_alive));
        Some(is_alive)
    }

    /// Brings `HKLM\Cluster` up to date, so that a Windows DLL sees every change that preceded the
    /// call.
    fn sync_local_registry(&self) {
        if let Some(Err(error)) = self.driver.local_registry().map(LocalRegistry::sync) {
            self.log_diagnostic(
                Level::Warning,
                &format!("HKLM\\Cluster may be out of date: {error}"),
            );
        }
    }

    /// Restores the previous owner's registry checkpoints into this node's registry. Runs before
    /// Online.
    fn restore_checkpoints(&self) {
        let Some(local) = self.driver.local_registry() else { return };
        let stored =
            match checkpoints::list(&self.id.to_string(), &|call| self.driver.registry(call)) {
                Ok(stored) => stored,
                Err(error) => {
                    self.log_diagnostic(Level::Warning, &format!("registry checkpoints: {error}"));
                    return;
                }
            };

        for error in checkpoints::restore(&stored, local) {
            self.log_diagnostic(Level::Error, &error.to_string());
        }
        *lock(&self.checkpoints) = stored;
    }

    /// Changes to the keys of a resource that does not run are not saved: the next Online
    /// overwrites them.
    pub(super) fn save_checkpoints_if_running(&self, refresh_list: bool) {
        match self.query(Instance::phase) {
            Phase::OnlineCalled
            | Phase::OnlinePending
            | Phase::Online
            | Phase::OfflineCalled
            | Phase::OfflinePending => {
                self.save_checkpoints(refresh_list);
            }
            Phase::NotOpen
            | Phase::Offline
            | Phase::Terminating
            | Phase::Failed
            | Phase::Closed => {}
        }
    }

    /// Saves the checkpoints that have changed. With `refresh_list`, includes those added since
    /// Online.
    fn save_checkpoints(&self, refresh_list: bool) {
        let Some(local) = self.driver.local_registry() else { return };
        let call_registry = |call| self.driver.registry(call);
        let mut stored = lock(&self.checkpoints);
        if refresh_list && let Ok(listed) = checkpoints::list(&self.id.to_string(), &call_registry)
        {
            *stored = listed;
        }
        for error in checkpoints::save(&mut stored, local, &call_registry) {
            self.log_diagnostic(Level::Warning, &error.to_string());
        }
    }

    /// The open resource, for jobs other than Open. Only jobs replace it, and they run one at a
    /// time.
    fn opened(&self) -> Arc<OpenResource> {
        lock(&self.inner)
            .opened
            .clone()
            .expect("nothing overtakes Open, and a closed instance runs no jobs")
    }

    /// Passes on the last error that an entry point has just left on this thread, if any.
    fn report_last_error(&self, call: EntryPointKind) {
        let code = last_error::take();
        if code != ERROR_SUCCESS {
            self.update(|instance| instance.on_last_error(call, code));
        }
    }

    fn send_status(&self, generation: u64, status: Status) {
        self.update(|instance| instance.send_status(generation, status));
    }

    /// Calls an entry point of the resource. If the driver skips the call, `substitute` makes the
    /// driver's result into that of the entry point.
    fn call_entry_point<R: EntryPointResult>(
        &self,
        call: EntryPointKind,
        enter: impl FnOnce() -> R,
        substitute: impl FnOnce(Result<(), u32>) -> R,
    ) -> R {
        self.call_traced(call, String::new, enter, substitute)
    }

    /// Like [`Resource::call_entry_point`], with the arguments that the trace shows.
    fn call_traced<R: EntryPointResult>(
        &self,
        call: EntryPointKind,
        arguments: impl FnOnce() -> String,
        enter: impl FnOnce() -> R,
        substitute: impl FnOnce(Result<(), u32>) -> R,
    ) -> R {
        let (id, info) = self.update(|instance| instance.on_library_entered(call));
        // `intercept` takes an `FnMut`, so the `FnOnce` and its result are passed through options.
        let mut enter = Some(|| enter_library(self.driver.call_record(), info, enter));
        let mut returned = None;

        // Clear any stale error: the thread may have served another resource, and the driver may
        // skip this call.
        last_error::take();
        trace::begin_entry_point(self.id, call.name(), arguments);
        let intercepted =
            self.driver.intercept(call, &mut || returned = enter.take().map(|enter| enter()));
        let (result, took_ms) = returned.unwrap_or_else(|| (substitute(intercepted), 0));
        trace::end_entry_point(&result);

        self.update(|instance| instance.on_library_left(id, Some(took_ms)));
        result
    }

    fn call_watched<R>(
        &self,
        call: EntryPointKind,
        is_timed: bool,
        enter: impl FnOnce() -> R,
    ) -> R {
        let (id, info) = self.update(|instance| instance.on_library_entered(call));
        let (result, took_ms) = enter_library(self.driver.call_record(), info, enter);
        self.update(|instance| instance.on_library_left(id, is_timed.then_some(took_ms)));
        result
    }
}

impl Caller for Resource {
    fn call<R>(&self, call: EntryPointKind, enter: impl FnOnce() -> R) -> R {
        self.call_watched(call, true, enter)
    }

    fn call_untimed<R>(&self, call: EntryPointKind, enter: impl FnOnce() -> R) -> R {
        self.call_watched(call, false, enter)
    }
}

fn win32_code(result: Result<(), u32>) -> u32 {
    result.err().unwrap_or(ERROR_SUCCESS)
}
