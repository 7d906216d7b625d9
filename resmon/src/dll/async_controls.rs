//! Control calls of interface version 3 and later, which a library may end on another thread
//! (reference 01.6).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Condvar, Mutex, PoisonError};

use resapi_sys_mock::abi::{BOOL, RESOURCE_HANDLE};
use wolfden_api::Level;
use wolfden_api::codes::win32::{ERROR_INVALID_PARAMETER, ERROR_SUCCESS};

use super::callbacks::{to_win32_code, with_resource};
use super::{last_error, log_diagnostic, monitor};
use crate::mutex::lock;

struct PendingControl {
    /// `None` for a call on behalf of a type.
    resource: Option<RESOURCE_HANDLE>,
    /// The status that the library passed to EndControlCall.
    status: Option<u32>,
}

/// The calls in progress, by context.
static PENDING: Mutex<BTreeMap<i64, PendingControl>> = Mutex::new(BTreeMap::new());
static ENDED: Condvar = Condvar::new();

/// No context is used twice, so that a late EndControlCall cannot end another call.
static NEXT_CONTEXT: AtomicI64 = AtomicI64::new(1);

/// Begins a control call and, if the library completes it asynchronously, waits for EndControlCall.
/// Bounded by DeadlockTimeout, or by the timeout that the library passes to ExtendControlCall.
pub(super) fn begin_and_wait(
    resource: Option<RESOURCE_HANDLE>,
    begin: impl FnOnce(i64, *mut BOOL) -> u32,
) -> u32 {
    let context = NEXT_CONTEXT.fetch_add(1, Ordering::Relaxed);
    lock(&PENDING).insert(context, PendingControl { resource, status: None });

    let mut is_async: BOOL = 0;
    let code = begin(context, &mut is_async);

    let is_running = |pending: &mut BTreeMap<i64, PendingControl>| {
        is_async != 0 && pending.get(&context).is_some_and(|call| call.status.is_none())
    };
    let mut pending =
        ENDED.wait_while(lock(&PENDING), is_running).unwrap_or_else(PoisonError::into_inner);
    let status = pending.remove(&context).and_then(|call| call.status);
    if is_async != 0 { status.unwrap_or(code) } else { code }
}

/// EndControlCall and EndTypeControlCall.
pub(super) unsafe extern "system" fn end_control_call(context: i64, status: u32) -> u32 {
    last_error::preserve(|| {
        let is_known =
            lock(&PENDING).get_mut(&context).map(|call| call.status = Some(status)).is_some();
        if !is_known {
            return refuse("EndControlCall", context);
        }
        ENDED.notify_all();
        ERROR_SUCCESS
    })
}

/// ExtendControlCall and ExtendTypeControlCall.
pub(super) unsafe extern "system" fn extend_control_call(context: i64, timeout_ms: u32) -> u32 {
    const CALL: &str = "ExtendControlCall";
    last_error::preserve(|| {
        let owner = lock(&PENDING).get(&context).map(|call| call.resource);
        match owner {
            None => refuse(CALL, context),
            Some(Some(handle)) => to_win32_code(with_resource(handle, CALL, |resource| {
                resource.on_control_extended(timeout_ms)
            })),
            Some(None) => {
                if let Some(monitor) = monitor() {
                    monitor.extend_type_control(timeout_ms);
                }
                ERROR_SUCCESS
            }
        }
    })
}

fn refuse(call: &str, context: i64) -> u32 {
    log_diagnostic(
        Level::Error,
        &format!("{call} with the context {context}, which no control call has; refused"),
    );
    ERROR_INVALID_PARAMETER
}
