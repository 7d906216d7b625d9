//! Version 3 and 4 control calls, which may complete later on a library thread.
//!
//! A code that the type marks as slow ([`ResourceType::SLOW_CONTROLS`]) gets a thread; its buffers
//! belong to this library until the thread has called `EndControlCall`. Every other code is
//! answered at once, as in version 1. Portable types ignore the caller's token (version 4).

use core::ffi::c_void;

use resapi_sys_mock::abi::{BOOL, HANDLE, LPCWSTR, RESID};
use wolfden_api::codes::win32::ERROR_NOT_ENOUGH_MEMORY;

use super::entry_points::{resource_control, type_control};
use super::instance_table;
use super::monitor_callbacks::ControlCompletion;
use crate::ResourceType;

/// The buffers of a control call that completes asynchronously.
struct ControlBuffers {
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
}

// SAFETY: the monitor promises that the buffers stay valid, and are touched by nobody else, until
// the call has been ended.
unsafe impl Send for ControlBuffers {}

/// Runs `handler` on a new thread, and completes the call with its result. Returns the entry
/// point's immediate result.
fn complete_async(
    is_async: *mut BOOL,
    buffers: ControlBuffers,
    completion: ControlCompletion,
    handler: impl FnOnce(&ControlBuffers) -> u32 + Send + 'static,
) -> u32 {
    // SAFETY: not NULL as the caller has checked, and writable by the monitor's promise. Written
    // before the thread exists, because the thread may complete the call first.
    unsafe { is_async.write(1) };

    let body = move || {
        let buffers = buffers;
        let code = handler(&buffers);
        completion.complete(code);
    };
    match std::thread::Builder::new()
        .name("control".into())
        .spawn(Box::new(body) as Box<dyn FnOnce() + Send>)
    {
        Ok(_detached) => 0,
        Err(_) => {
            // SAFETY: as above.
            unsafe { is_async.write(0) };
            ERROR_NOT_ENOUGH_MEMORY
        }
    }
}

pub(super) unsafe extern "system" fn begin_resource_control(
    resource: RESID,
    code: u32,
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
    context: i64,
    is_async: *mut BOOL,
) -> u32 {
    let is_slow = !is_async.is_null()
        && instance_table::find(resource as usize).is_some_and(|instance| instance.is_slow(code));
    if is_slow && let Some(completion) = ControlCompletion::for_resource(context) {
        let buffers = ControlBuffers { input, input_size, output, output_size, returned };
        let id = resource as usize;
        return complete_async(is_async, buffers, completion, move |buffers| {
            // SAFETY: the monitor's promises about the buffers hold until the call is ended; the
            // number is looked up anew.
            unsafe {
                resource_control(
                    id as RESID,
                    code,
                    buffers.input,
                    buffers.input_size,
                    buffers.output,
                    buffers.output_size,
                    buffers.returned,
                )
            }
        });
    }

    // SAFETY: the monitor's promises, passed on.
    unsafe {
        mark_synchronous(is_async);
        resource_control(resource, code, input, input_size, output, output_size, returned)
    }
}

pub(super) unsafe extern "system" fn begin_type_control<T: ResourceType>(
    resource_type: LPCWSTR,
    code: u32,
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
    context: i64,
    is_async: *mut BOOL,
) -> u32 {
    let is_slow = !is_async.is_null() && T::SLOW_CONTROLS.contains(&code);
    if is_slow && let Some(completion) = ControlCompletion::for_type(context) {
        let buffers = ControlBuffers { input, input_size, output, output_size, returned };
        return complete_async(is_async, buffers, completion, move |buffers| {
            let no_name = std::ptr::null();
            // SAFETY: as for a resource; the name of the type is not looked at.
            unsafe {
                type_control::<T>(
                    no_name,
                    code,
                    buffers.input,
                    buffers.input_size,
                    buffers.output,
                    buffers.output_size,
                    buffers.returned,
                )
            }
        });
    }

    // SAFETY: the monitor's promises, passed on.
    unsafe {
        mark_synchronous(is_async);
        type_control::<T>(resource_type, code, input, input_size, output, output_size, returned)
    }
}

pub(super) unsafe extern "system" fn begin_resource_control_as_user(
    resource: RESID,
    _token: HANDLE,
    code: u32,
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
    context: i64,
    is_async: *mut BOOL,
) -> u32 {
    // SAFETY: the monitor's promises, passed on.
    unsafe {
        begin_resource_control(
            resource,
            code,
            input,
            input_size,
            output,
            output_size,
            returned,
            context,
            is_async,
        )
    }
}

pub(super) unsafe extern "system" fn begin_type_control_as_user<T: ResourceType>(
    resource_type: LPCWSTR,
    _token: HANDLE,
    code: u32,
    input: *mut c_void,
    input_size: u32,
    output: *mut c_void,
    output_size: u32,
    returned: *mut u32,
    context: i64,
    is_async: *mut BOOL,
) -> u32 {
    // SAFETY: the monitor's promises, passed on.
    unsafe {
        begin_type_control::<T>(
            resource_type,
            code,
            input,
            input_size,
            output,
            output_size,
            returned,
            context,
            is_async,
        )
    }
}

/// # Safety
/// `is_async` is NULL or writable.
unsafe fn mark_synchronous(is_async: *mut BOOL) {
    if !is_async.is_null() {
        // SAFETY: not NULL, and writable by the caller's promise.
        unsafe { is_async.write(0) };
    }
}
