//! The three functions of kernel32 with which a resource library signals a failure, for systems
//! without kernel32.
//!
//! Events belong to the Resource Monitor, and only the monitor waits for them. Outside a monitor,
//! these functions fail with `ERROR_CALL_NOT_IMPLEMENTED`.

use core::ffi::c_void;

use resapi_sys_mock::abi::{BOOL, HANDLE, LPCWSTR};
use resapi_sys_mock::call_guard;
use resapi_sys_mock::host::HostClient;
use wolfden_api::codes::win32::{ERROR_CALL_NOT_IMPLEMENTED, ERROR_INVALID_HANDLE};

use crate::thread_state::set_last_error;

/// Makes an event; NULL on failure. Security and name are ignored.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn CreateEventW(
    _security: *mut c_void,
    manual_reset: BOOL,
    state: BOOL,
    _name: LPCWSTR,
) -> HANDLE {
    let event = with_monitor(|monitor| monitor.create_event_with(manual_reset != 0, state != 0));
    event.map_or(core::ptr::null_mut(), |event| event as HANDLE)
}

/// Signals an event.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn SetEvent(event: HANDLE) -> BOOL {
    with_monitor(|monitor| monitor.set_event(event as usize).map_err(|_| ERROR_INVALID_HANDLE))
        .is_some()
        .into()
}

/// Closes an event.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn CloseHandle(event: HANDLE) -> BOOL {
    with_monitor(|monitor| monitor.close_event(event as usize).map_err(|_| ERROR_INVALID_HANDLE))
        .is_some()
        .into()
}

/// Calls the Resource Monitor. On failure, sets the thread's last error and returns `None`.
fn with_monitor<T>(call: impl FnOnce(&HostClient) -> Result<T, u32>) -> Option<T> {
    call_guard::monitor()
        .ok_or(ERROR_CALL_NOT_IMPLEMENTED)
        .and_then(call)
        .map_err(set_last_error)
        .ok()
}
