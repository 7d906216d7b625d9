//! Per-thread state: the last error, and whether a call is nested in another.
//!
//! `libresutils` is built on this library. It marks its nested calls with [`WolfdenInside`] so that
//! the call guard does not check them again.

#[cfg(not(windows))]
use core::ffi::c_void;
use std::cell::Cell;

#[cfg(not(windows))]
use resapi_sys_mock::export::memory;
use resapi_sys_mock::{call_guard, call_trace};

thread_local! {
    #[cfg(not(windows))]
    static LAST_ERROR: Cell<u32> = const { Cell::new(0) };
    static NESTING_DEPTH: Cell<i32> = const { Cell::new(0) };
}

#[cfg(windows)]
#[link(name = "kernel32", kind = "raw-dylib")]
unsafe extern "system" {
    fn SetLastError(code: u32);
}

/// Stores an error for GetLastError and, in a monitor, for the monitor, which reads it when Open
/// returns NULL.
pub(crate) fn set_last_error(code: u32) {
    if let Some(monitor) = call_guard::monitor() {
        monitor.set_last_error(code);
    }
    // This comes last: on Windows, reading a thread-local resets the last error (TlsGetValue).
    #[cfg(not(windows))]
    {
        LAST_ERROR.set(code);
        // Outside Windows, .NET's Marshal.GetLastWin32Error returns errno after a P/Invoke call.
        errno::set_errno(errno::Errno(code.cast_signed()));
    }
    // SAFETY: takes any number.
    #[cfg(windows)]
    unsafe {
        SetLastError(code);
    }
}

pub(crate) fn is_nested() -> bool {
    NESTING_DEPTH.get() > 0
}

/// Asks the call guard whether `function` may run, unless the call is nested.
pub(crate) fn enter(function: &'static str) -> Result<(), u32> {
    if is_nested() { Ok(()) } else { call_guard::enter(function) }
}

/// As [`enter`], for a control function.
pub(crate) fn enter_control(function: &'static str, code: u32) -> Result<(), u32> {
    if is_nested() {
        return Ok(());
    }
    match wolfden_api::codes::control::name(code) {
        Some(name) => call_trace::note_argument(name),
        None => call_trace::note_argument(&format!("{code:#010x}")),
    }
    call_guard::enter_control(function, code)
}

pub(crate) fn leave() {}

/// Adjusts this thread's nesting depth: `libresutils` passes 1 on entry and -1 on exit.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn WolfdenInside(delta: i32) {
    NESTING_DEPTH.set(NESTING_DEPTH.get().saturating_add(delta));
}

/// The last error of this thread.
#[cfg(not(windows))]
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn GetLastError() -> u32 {
    LAST_ERROR.get()
}

/// Sets the last error of this thread.
#[cfg(not(windows))]
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn SetLastError(code: u32) {
    set_last_error(code);
}

/// `LMEM_ZEROINIT`.
#[cfg(not(windows))]
const LMEM_ZEROINIT: u32 = 0x40;

/// Allocates `bytes` bytes; NULL if out of memory. Of the flags, only `LMEM_ZEROINIT` (0x40) has an
/// effect.
#[cfg(not(windows))]
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn LocalAlloc(flags: u32, bytes: usize) -> *mut c_void {
    memory::allocate(bytes, flags & LMEM_ZEROINIT != 0)
}

/// Frees memory returned by LocalAlloc or a cluster API function. Returns NULL on success.
///
/// # Safety
/// The block must come from one of those functions, and must be freed only once.
#[cfg(not(windows))]
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub unsafe extern "system" fn LocalFree(block: *mut c_void) -> *mut c_void {
    // SAFETY: the caller's promise.
    unsafe { memory::release(block) };
    core::ptr::null_mut()
}
