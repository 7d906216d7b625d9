//! Library-to-monitor callbacks: SetResourceStatus, LogEvent, SignalFailure, QuorumResourceLost and
//! the rest of the callback table (reference 01.4 to 01.6).
//!
//! Each of these may be called on any thread of the library at any time, with any argument. The
//! handle is looked up first; a bad one is refused and logged, and a panic in our code is caught
//! here.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use resapi_sys_mock::abi::{
    BOOL, CLRES_CALLBACK_FUNCTION_TABLE, CLUSTER_RESOURCE_APPLICATION_STATE,
    ClusterResourceApplicationOSHeartBeat, ClusterResourceApplicationReady,
    ClusterResourceApplicationStateUnknown, FAILURE_TYPE, FAILURE_TYPE_EMBEDDED, LOG_LEVEL,
    LPCWSTR, RESOURCE_HANDLE, RESOURCE_STATUS, RESOURCE_STATUS_EX, ResourceExitStateContinue,
    ResourceExitStateTerminate,
};
use resapi_sys_mock::export::pointers::read_bytes;
use resapi_sys_mock::{log_event, wide};
use wolfden_api::Level;
use wolfden_api::codes::win32::{ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER, ERROR_SUCCESS};
use wolfden_api::monitor::status_report::{ExitState, ReportedState, StatusReport};

use super::handles::{FIRST_RESOURCE, HandleError, find_resource};
use super::{
    ResourceCallbacks, async_controls, dump_callbacks, host_table, last_error, log_diagnostic,
    monitor,
};
use crate::instance::status_report;
use crate::log_line;

/// The largest payload of RaiseResTypeNotification, and the largest list of in-memory properties.
const MAX_BUFFER_BYTES: u32 = 64 * 1024;

// CLUSRES_STATUS_*.
const OS_HEARTBEAT: u32 = 0x80;
const APPLICATION_READY: u32 = 0x100;

/// The callback table passed to StartupEx.
pub(crate) static CALLBACKS: CLRES_CALLBACK_FUNCTION_TABLE = CLRES_CALLBACK_FUNCTION_TABLE {
    LogEvent: Some(log_event::LOG_EVENT),
    SetResourceStatusEx: Some(set_resource_status_ex),
    SetResourceLockedMode: Some(set_resource_locked_mode),
    SignalFailure: Some(signal_failure),
    SetResourceInMemoryNodeLocalProperties: Some(set_in_memory_properties),
    EndControlCall: Some(async_controls::end_control_call),
    EndTypeControlCall: Some(async_controls::end_control_call),
    ExtendControlCall: Some(async_controls::extend_control_call),
    ExtendTypeControlCall: Some(async_controls::extend_control_call),
    RaiseResTypeNotification: Some(raise_type_notification),
    ChangeResourceProcessForDumps: Some(dump_callbacks::change_resource_process),
    ChangeResTypeProcessForDumps: Some(dump_callbacks::change_type_process),
    SetInternalState: Some(set_internal_state),
    SetResourceLockedModeEx: Some(set_resource_locked_mode_ex),
    RequestDump: Some(dump_callbacks::request_dump),
    SetResourceWprPolicy: Some(dump_callbacks::set_wpr_policy),
    ArmWprWatchdogForCurrentResourceCall: Some(dump_callbacks::arm_wpr_watchdog),
};

/// Routes the C-variadic LogEvent to [`log`]. Called once, before the first library is loaded.
pub(crate) fn install_log_sink() {
    log_event::set_sink(log);
}

/// Routes LogEvent to [`log`] only for this monitor's handles: a test program contains other hosts
/// too.
pub(crate) fn install_log_sink_for_own_handles() {
    log_event::set_sink_from(FIRST_RESOURCE as RESOURCE_HANDLE, log);
}

/// LogEvent, after its format string has been expanded.
fn log(handle: RESOURCE_HANDLE, level: LOG_LEVEL, text: &str) {
    with_resource(handle, "LogEvent", |resource| {
        resource.log(log_line::level_from_number(level), text)
    });
}

/// SetResourceStatus of V1.
pub(crate) unsafe extern "system" fn set_resource_status(
    handle: RESOURCE_HANDLE,
    status: *mut RESOURCE_STATUS,
) -> u32 {
    if status.is_null() {
        return refuse_null("SetResourceStatus", "status");
    }

    // SAFETY: not NULL; the library promised a readable RESOURCE_STATUS by calling. Unaligned,
    // because packed C code exists.
    let status = unsafe { status.read_unaligned() };
    let report = status_report::decode(status.ResourceState, status.CheckPoint, 0, 0);
    report_status(handle, report, status.EventHandle as usize)
}

/// SetResourceStatusEx of V2 and later.
unsafe extern "system" fn set_resource_status_ex(
    handle: RESOURCE_HANDLE,
    status: *mut RESOURCE_STATUS_EX,
) -> u32 {
    if status.is_null() {
        return refuse_null("SetResourceStatusEx", "status");
    }

    // SAFETY: not NULL; the library promised a readable RESOURCE_STATUS_EX by calling.
    let status = unsafe { status.read_unaligned() };
    let report = status_report::decode(
        status.ResourceState,
        status.CheckPoint,
        status.ApplicationSpecificErrorCode,
        status.Flags,
    );
    report_status(handle, report, status.EventHandle as usize)
}

/// The callback passed to Arbitrate.
pub(crate) unsafe extern "system" fn quorum_resource_lost(handle: RESOURCE_HANDLE) {
    with_resource(handle, "QuorumResourceLost", |resource| resource.on_quorum_lost());
}

unsafe extern "system" fn signal_failure(
    handle: RESOURCE_HANDLE,
    kind: FAILURE_TYPE,
    code: u32,
) -> u32 {
    to_win32_code(with_resource(handle, "SignalFailure", |resource| match kind {
        FAILURE_TYPE_EMBEDDED => resource.on_embedded_failure(code),
        _ => resource.on_failure_signalled(code),
    }))
}

unsafe extern "system" fn set_resource_locked_mode(
    handle: RESOURCE_HANDLE,
    enabled: BOOL,
    reason: u32,
) -> u32 {
    set_locked_mode(handle, "SetResourceLockedMode", enabled, reason)
}

unsafe extern "system" fn set_resource_locked_mode_ex(
    handle: RESOURCE_HANDLE,
    enabled: BOOL,
    reason: u32,
    // The only flag keeps a queued move in its queue. Here a lock never ends a move that has begun.
    _flags: u32,
) -> u32 {
    set_locked_mode(handle, "SetResourceLockedModeEx", enabled, reason)
}

/// Notifies the Cluster service of the locked mode, without waiting for an acknowledgement.
fn set_locked_mode(handle: RESOURCE_HANDLE, call: &str, enabled: BOOL, reason: u32) -> u32 {
    to_win32_code(with_resource(handle, call, |resource| {
        resource.on_locked_mode((enabled != 0).then_some(reason))
    }))
}

unsafe extern "system" fn set_in_memory_properties(
    handle: RESOURCE_HANDLE,
    list: *mut u8,
    size: u32,
) -> u32 {
    const CALL: &str = "SetResourceInMemoryNodeLocalProperties";
    // SAFETY: the library promised a buffer of this size by calling.
    let Some(list) = (unsafe { read_buffer(CALL, list, size) }) else {
        return ERROR_INVALID_PARAMETER;
    };

    let set = |resource: &Arc<dyn ResourceCallbacks>| match resource.on_in_memory_properties(list) {
        Ok(()) => ERROR_SUCCESS,
        Err(error) => {
            resource.log_diagnostic(Level::Error, &format!("{CALL} is refused: {error}"));
            ERROR_INVALID_PARAMETER
        }
    };
    with_resource(handle, CALL, set).unwrap_or(ERROR_INVALID_HANDLE)
}

unsafe extern "system" fn set_internal_state(
    handle: RESOURCE_HANDLE,
    state: CLUSTER_RESOURCE_APPLICATION_STATE,
    active: BOOL,
) -> u32 {
    let (bits, is_set) = if state == ClusterResourceApplicationOSHeartBeat {
        (OS_HEARTBEAT, active != 0)
    } else if state == ClusterResourceApplicationReady {
        (APPLICATION_READY, active != 0)
    } else if state == ClusterResourceApplicationStateUnknown {
        (OS_HEARTBEAT | APPLICATION_READY, false)
    } else {
        return refuse(&format!("SetInternalState with the state {state}, which does not exist"));
    };

    to_win32_code(with_resource(handle, "SetInternalState", |resource| {
        resource.on_internal_state(bits, is_set)
    }))
}

unsafe extern "system" fn raise_type_notification(
    type_name: LPCWSTR,
    payload: *const u8,
    size: u32,
) -> u32 {
    const CALL: &str = "RaiseResTypeNotification";
    // SAFETY: the library promised a NUL-terminated name by calling.
    let type_name = unsafe { wide::read(type_name) };
    // SAFETY: the library promised a buffer of this size by calling.
    let payload = unsafe { read_buffer(CALL, payload, size) };
    let Some(type_name) = type_name else { return refuse_null(CALL, "type name") };
    let Some(payload) = payload else { return ERROR_INVALID_PARAMETER };

    if let Some(monitor) = monitor() {
        last_error::preserve(|| monitor.raise_type_notification(type_name, payload.to_vec()));
    }
    ERROR_SUCCESS
}

/// The bytes that a library passes. `None`, which is logged, if there are too many or the pointer
/// is NULL.
///
/// # Safety
/// `buffer` is NULL, or readable for `size` bytes while the result is used.
unsafe fn read_buffer<'a>(call: &str, buffer: *const u8, size: u32) -> Option<&'a [u8]> {
    if size > MAX_BUFFER_BYTES {
        refuse(&format!("{call} with {size} bytes; the limit is {MAX_BUFFER_BYTES}"));
        return None;
    }
    // SAFETY: the caller's promise.
    unsafe { read_bytes(buffer, size) }.map_err(|_| refuse_null(call, "buffer")).ok()
}

fn report_status(handle: RESOURCE_HANDLE, mut report: StatusReport, event: usize) -> u32 {
    // With this state, a library passes its error code through SetLastError (reference 01.4).
    if report.state == ReportedState::Unknown && report.code == ERROR_SUCCESS {
        report.code = last_error::preserve(last_error::current);
    }

    let exit = with_resource(handle, "SetResourceStatus", |resource| {
        let is_watched = event != 0 && watch_failure_event(resource, handle, event);
        resource.on_status(report, is_watched.then_some(event))
    });
    match exit {
        Some(ExitState::Continue) => ResourceExitStateContinue as u32,
        // A worker of a closed resource is told to stop.
        Some(ExitState::Terminate) | None => ResourceExitStateTerminate as u32,
    }
}

/// Watches the event that a library supplied to signal later failures. Returns false, with a
/// warning, if the handle is not one of this monitor's events: the resource is then polled.
pub(crate) fn watch_failure_event(
    resource: &Arc<dyn ResourceCallbacks>,
    handle: RESOURCE_HANDLE,
    event: usize,
) -> bool {
    match host_table::watch_event(event, handle) {
        Ok(()) => true,
        Err(_) => {
            let text = format!(
                "supplied the event handle {event:#x}, which is not an open event of this monitor; \
                 LooksAlive is polled instead. Make events with CreateEvent and keep them open \
                 while online"
            );
            resource.log_diagnostic(Level::Warning, &text);
            false
        }
    }
}

/// Looks up the handle and calls `f` with the resource. A panic is caught and stops the monitor.
pub(super) fn with_resource<R>(
    handle: RESOURCE_HANDLE,
    call: &str,
    f: impl FnOnce(&Arc<dyn ResourceCallbacks>) -> R,
) -> Option<R> {
    last_error::preserve(|| {
        let resource = match find_resource(handle) {
            Ok(resource) => resource,
            Err(error) => {
                refuse_handle(handle, call, error);
                return None;
            }
        };

        match catch_unwind(AssertUnwindSafe(|| f(&resource))) {
            Ok(result) => Some(result),
            Err(_) => {
                if let Some(monitor) = monitor() {
                    monitor.fatal(&format!(
                        "{call} of {} hit an internal error of the monitor",
                        resource.dll_name()
                    ));
                }
                None
            }
        }
    })
}

fn refuse_handle(handle: RESOURCE_HANDLE, call: &str, error: HandleError) {
    let reason = match error {
        HandleError::Stale(name) => format!("belonged to {name}, which is closed"),
        HandleError::Unknown => "was never given to anyone".into(),
    };
    log_diagnostic(
        Level::Error,
        &format!("{call} with the resource handle {handle:#x}, which {reason}; refused"),
    );
}

pub(super) fn refuse_null(call: &str, argument: &str) -> u32 {
    refuse(&format!("{call} with a NULL {argument}"))
}

fn refuse(call: &str) -> u32 {
    last_error::preserve(|| log_diagnostic(Level::Error, &format!("{call}; refused")));
    ERROR_INVALID_PARAMETER
}

pub(super) fn to_win32_code(result: Option<()>) -> u32 {
    if result.is_some() { ERROR_SUCCESS } else { ERROR_INVALID_HANDLE }
}
