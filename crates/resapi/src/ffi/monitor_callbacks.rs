//! The callbacks that the monitor passes at startup: status, logging, locked mode and quorum loss.
//!
//! A monitor of *version 1* calls `Startup`, which passes only the status and logging callbacks.
//! Later versions call `StartupEx`.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use resapi_sys_mock::abi::{
    CLRES_CALLBACK_FUNCTION_TABLE, CLUSTER_RESOURCE_STATE, ClusterResourceOfflinePending,
    ClusterResourceOnlinePending, FAILURE_TYPE_EMBEDDED, HANDLE, LOG_LEVEL, LOG_LINE_MAX_CHARS,
    PEND_CONTROL_CALL, PEND_TYPE_CONTROL_CALL, PLOG_EVENT_ROUTINE, PQUORUM_RESOURCE_LOST,
    PSET_RESOURCE_LOCKED_MODE_ROUTINE, PSET_RESOURCE_STATUS_ROUTINE,
    PSET_RESOURCE_STATUS_ROUTINE_EX, PSIGNAL_FAILURE_ROUTINE, RESOURCE_HANDLE, RESOURCE_STATUS,
    RESOURCE_STATUS_EX, ResourceExitStateTerminate,
};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::ERROR_NOT_SUPPORTED;
use wolfden_api::failure_event::FailureEvent;
use wolfden_api::simulation::Report;

use crate::Error;
use crate::arbitration::scheduler;

/// The callbacks of the last `Startup` of this library; every monitor gives the same to each type.
static CALLBACKS: RwLock<Callbacks> = RwLock::new(Callbacks::NONE);

thread_local! {
    /// The callbacks of the last `Startup` on this thread. Two hosts can share a process, as in
    /// tests: each starts a type and opens a resource of it on one thread.
    static THREAD_CALLBACKS: Cell<Option<Callbacks>> = const { Cell::new(None) };
}

/// The monitor's callbacks. `set_status` is set after `Startup`, `set_status_ex` after `StartupEx`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Callbacks {
    set_status: PSET_RESOURCE_STATUS_ROUTINE,
    set_status_ex: PSET_RESOURCE_STATUS_ROUTINE_EX,
    log_event: PLOG_EVENT_ROUTINE,
    set_locked_mode: PSET_RESOURCE_LOCKED_MODE_ROUTINE,
    signal_failure: PSIGNAL_FAILURE_ROUTINE,
    end_control: PEND_CONTROL_CALL,
    end_type_control: PEND_TYPE_CONTROL_CALL,
}

impl Callbacks {
    const NONE: Self = Self {
        set_status: None,
        set_status_ex: None,
        log_event: None,
        set_locked_mode: None,
        signal_failure: None,
        end_control: None,
        end_type_control: None,
    };

    /// The callbacks passed to `Startup`.
    pub(super) const fn v1(
        set_status: PSET_RESOURCE_STATUS_ROUTINE,
        log_event: PLOG_EVENT_ROUTINE,
    ) -> Self {
        Self { set_status, log_event, ..Self::NONE }
    }

    /// The callbacks passed to `StartupEx`.
    pub(super) const fn from_table(table: &CLRES_CALLBACK_FUNCTION_TABLE) -> Self {
        Self {
            set_status: None,
            set_status_ex: table.SetResourceStatusEx,
            log_event: table.LogEvent,
            set_locked_mode: table.SetResourceLockedMode,
            signal_failure: table.SignalFailure,
            end_control: table.EndControlCall,
            end_type_control: table.EndTypeControlCall,
        }
    }

    /// The callbacks of the last startup, preferring one on this thread.
    fn current() -> Self {
        THREAD_CALLBACKS
            .get()
            .unwrap_or_else(|| *CALLBACKS.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Installs the callbacks for all resources opened from now on.
    ///
    /// # Safety
    /// The monitor promises that all are NULL or have their signatures, may be called from any
    /// thread, and stay callable as long as this library is loaded.
    pub(super) unsafe fn install(self) {
        *CALLBACKS.write().unwrap_or_else(PoisonError::into_inner) = self;
        THREAD_CALLBACKS.set(Some(self));
    }
}

/// The monitor as one resource sees it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Monitor {
    handle: RESOURCE_HANDLE,
    callbacks: Callbacks,
}

impl Monitor {
    /// The monitor of a simulated instance, whose reports and log go to its scheduler.
    pub(super) const SIMULATED: Self = Self { handle: -1, callbacks: Callbacks::NONE };

    pub(super) fn new(handle: RESOURCE_HANDLE) -> Self {
        Self { handle, callbacks: Callbacks::current() }
    }

    /// The monitor's handle for the resource.
    pub(crate) fn handle(&self) -> RESOURCE_HANDLE {
        self.handle
    }

    /// Reports a state; `event` is 0 or the failure event. Returns false if the resource was
    /// terminated and the worker should stop.
    pub(crate) fn report(
        &self,
        state: CLUSTER_RESOURCE_STATE,
        checkpoint: u32,
        event: usize,
    ) -> bool {
        self.report_with(state, checkpoint, event, 0, 0)
    }

    /// Reports a state with the code and the flags of a failure, which a monitor of version 1 does
    /// not get.
    pub(crate) fn report_failure(
        &self,
        state: CLUSTER_RESOURCE_STATE,
        checkpoint: u32,
        failure: &Error,
    ) -> bool {
        self.report_with(state, checkpoint, 0, failure.code.get(), failure.flags)
    }

    /// Whether the monitor takes the flags of version 2.
    pub(crate) fn has_flags(&self) -> bool {
        self.callbacks.set_status_ex.is_some()
    }

    /// Enters locked mode for this reason, or leaves locked mode if `reason` is `None`. Returns a
    /// Win32 code, which is ERROR_NOT_SUPPORTED with a monitor of version 1.
    pub(crate) fn set_locked_mode(&self, reason: Option<u32>) -> u32 {
        let Some(callback) = self.callbacks.set_locked_mode else { return ERROR_NOT_SUPPORTED };
        // SAFETY: the monitor promised signature, threads and lifetime in `install`, and the handle
        // in `Open`.
        unsafe { callback(self.handle, reason.is_some().into(), reason.unwrap_or(0)) }
    }

    /// Returns a Win32 code, which is ERROR_NOT_SUPPORTED with a monitor of version 1.
    pub(crate) fn signal_embedded_failure(&self, code: u32) -> u32 {
        let Some(callback) = self.callbacks.signal_failure else { return ERROR_NOT_SUPPORTED };
        // SAFETY: as above.
        unsafe { callback(self.handle, FAILURE_TYPE_EMBEDDED, code) }
    }

    /// Sends a status report to the monitor, or to the scheduler in a simulation; `event`, `code`
    /// and `flags` are 0 when they do not apply. Returns false if the monitor responds that the
    /// resource was terminated.
    fn report_with(
        &self,
        state: CLUSTER_RESOURCE_STATE,
        checkpoint: u32,
        event: usize,
        code: u32,
        flags: u32,
    ) -> bool {
        if let Some(scheduler) = scheduler::current() {
            let is_final =
                state != ClusterResourceOnlinePending && state != ClusterResourceOfflinePending;
            scheduler.replace_final_code(is_final.then_some(code));
            return true;
        }

        if let Some(set_status_ex) = self.callbacks.set_status_ex {
            let mut status = RESOURCE_STATUS_EX {
                ResourceState: state,
                CheckPoint: checkpoint,
                EventHandle: event as HANDLE,
                ApplicationSpecificErrorCode: code,
                Flags: flags,
                WaitHint: 0,
            };
            // SAFETY: as below.
            let exit_state = unsafe { set_status_ex(self.handle, &mut status) };
            return exit_state != ResourceExitStateTerminate as u32;
        }

        let Some(set_status) = self.callbacks.set_status else { return true };
        let mut status = RESOURCE_STATUS {
            ResourceState: state,
            CheckPoint: checkpoint,
            WaitHint: 0,
            EventHandle: event as HANDLE,
        };
        // SAFETY: the monitor promised signature, threads and lifetime in `install`, and the handle
        // in `Open`; the status is ours.
        let exit_state = unsafe { set_status(self.handle, &mut status) };
        exit_state != ResourceExitStateTerminate as u32
    }

    /// Writes one line of the cluster log.
    pub(crate) fn log(&self, level: LOG_LEVEL, line: &str) {
        if scheduler::report(|| Report::Logged { text: line.to_owned() }) {
            return;
        }
        if cfg!(miri) {
            // The variadic callback ends in C code, which Miri cannot run: hand the line to the
            // test directly.
            crate::testing::callback_recorder::log(self.handle, level, line);
            return;
        }

        let Some(log_event) = self.callbacks.log_event else { return };
        // The line may end with an event for the event log. Truncate the message, so that the event
        // still fits.
        let (text, event) = FailureEvent::split_line(line);
        let event = event.map(|event| format!(" {event}")).unwrap_or_default();
        let room = LOG_LINE_MAX_CHARS.saturating_sub(event.chars().count());
        let line: String =
            text.chars().take(room).chain(event.chars()).take(LOG_LINE_MAX_CHARS).collect();

        // The line is an insert, never the format: a % in it stays a %.
        let format = wide::to_units("%1");
        let line = wide::to_units(&line);
        // SAFETY: the monitor promised signature, threads and lifetime in `install`; the format
        // asks for one string, and one NUL-terminated string follows.
        unsafe { log_event(self.handle, level, format.as_ptr(), line.as_ptr()) };
    }
}

/// Completes one asynchronous control call.
pub(super) struct ControlCompletion {
    context: i64,
    callback: PEND_CONTROL_CALL,
}

impl ControlCompletion {
    /// For a resource control call; `None` if the monitor has no EndControlCall.
    pub(super) fn for_resource(context: i64) -> Option<Self> {
        let callback = Callbacks::current().end_control;
        callback.is_some().then_some(Self { context, callback })
    }

    /// For a type control call; `None` if the monitor has no EndTypeControlCall.
    pub(super) fn for_type(context: i64) -> Option<Self> {
        let callback = Callbacks::current().end_type_control;
        callback.is_some().then_some(Self { context, callback })
    }

    /// Completes the call with `code`. Its buffers return to the monitor.
    pub(super) fn complete(self, code: u32) {
        if let Some(callback) = self.callback {
            // SAFETY: the monitor promised signature, threads and lifetime in `install`, and the
            // context with the call.
            unsafe { callback(self.context, code) };
        }
    }
}

/// Reports the loss of a defended quorum to the cluster. Keep it while defending.
#[derive(Clone, Debug)]
pub struct QuorumLost {
    handle: RESOURCE_HANDLE,
    callback: PQUORUM_RESOURCE_LOST,
    is_reported: Arc<AtomicBool>,
}

impl QuorumLost {
    /// # Safety
    /// The monitor promises that `callback` is NULL or may be called from any thread as long as
    /// this library is loaded.
    pub(super) unsafe fn new(handle: RESOURCE_HANDLE, callback: PQUORUM_RESOURCE_LOST) -> Self {
        Self { handle, callback, is_reported: Arc::default() }
    }

    /// Another node won the quorum resource, or it broke: the Cluster service on this node stops,
    /// because it has lost quorum (reference 01.3). The first call counts.
    pub fn report(&self) {
        if self.is_reported.swap(true, Ordering::SeqCst) {
            return;
        }

        let is_simulated = scheduler::report(|| Report::Lost);
        if is_simulated {
            return;
        }
        if let Some(callback) = self.callback {
            // SAFETY: the monitor promised signature, threads and lifetime with the call of
            // `Arbitrate`.
            unsafe { callback(self.handle) };
        }
    }
}
