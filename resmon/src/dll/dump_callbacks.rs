//! The callbacks with which a library controls the memory dumps and performance recordings of
//! Windows (reference 01.6).
//!
//! Wolfden creates neither. Each request succeeds and leaves a line in the cluster log, where the
//! library's author can check it.

use resapi_sys_mock::abi::{BOOL, LPCWSTR, RESOURCE_HANDLE};
use resapi_sys_mock::wide;
use wolfden_api::Level;
use wolfden_api::codes::win32::ERROR_SUCCESS;

use super::callbacks::{refuse_null, to_win32_code, with_resource};
use super::{last_error, log_diagnostic};

pub(super) unsafe extern "system" fn change_resource_process(
    handle: RESOURCE_HANDLE,
    name: LPCWSTR,
    process_id: u32,
    is_add: BOOL,
) -> u32 {
    // SAFETY: NULL or NUL-terminated, as the library promised by calling.
    let name = unsafe { wide::read(name) };
    log_request(handle, "ChangeResourceProcessForDumps", &describe_change(name, process_id, is_add))
}

pub(super) unsafe extern "system" fn change_type_process(
    type_name: LPCWSTR,
    name: LPCWSTR,
    process_id: u32,
    is_add: BOOL,
) -> u32 {
    const CALL: &str = "ChangeResTypeProcessForDumps";
    // SAFETY: NULL or NUL-terminated, as the library promised by calling.
    let type_name = unsafe { wide::read(type_name) };
    // SAFETY: as above.
    let name = unsafe { wide::read(name) };
    let Some(type_name) = type_name else { return refuse_null(CALL, "type name") };
    let text = format!("{CALL} of '{type_name}': {}", describe_change(name, process_id, is_add));
    last_error::preserve(|| log_diagnostic(Level::Information, &text));
    ERROR_SUCCESS
}

pub(super) unsafe extern "system" fn request_dump(
    handle: RESOURCE_HANDLE,
    is_for_call: BOOL,
    delay_ms: u32,
) -> u32 {
    let reason = if is_for_call == 0 { "" } else { ", because of the call in progress" };
    log_request(
        handle,
        "RequestDump",
        &format!("Windows would write a dump in {delay_ms} ms{reason}; none is written here"),
    )
}

pub(super) unsafe extern "system" fn set_wpr_policy(handle: RESOURCE_HANDLE, flags: u32) -> u32 {
    log_request(handle, "SetResourceWprPolicy", &format!("flags {flags:#x}"))
}

pub(super) unsafe extern "system" fn arm_wpr_watchdog(
    handle: RESOURCE_HANDLE,
    timeout_ms: u64,
) -> u32 {
    let text = format!("Windows would record this call if it lasts more than {timeout_ms} ms");
    log_request(handle, "ArmWprWatchdogForCurrentResourceCall", &text)
}

fn describe_change(name: Option<String>, process_id: u32, is_add: BOOL) -> String {
    let verb = if is_add == 0 { "no longer belongs" } else { "belongs" };
    format!("process {process_id} ({}) {verb} in dumps", name.as_deref().unwrap_or("no name"))
}

fn log_request(handle: RESOURCE_HANDLE, call: &str, text: &str) -> u32 {
    let line = format!("{call}: {text}");
    to_win32_code(with_resource(handle, call, |resource| {
        resource.log_diagnostic(Level::Information, &line)
    }))
}
