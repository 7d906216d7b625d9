//! The last error that a library sets on a thread (reference 01.3, 01.4).
//!
//! On Windows it is the system's last error, which every access to a thread-local variable clears
//! (TlsGetValue). So it is read immediately after a library hands over control, and written
//! immediately before the library gets control. On other systems, and from the linked-in types, it
//! arrives through the host table.

use std::cell::Cell;

#[cfg(windows)]
use super::windows::{last_error as system_error, set_last_error as set_system_error};

thread_local! {
    static LAST_ERROR: Cell<u32> = const { Cell::new(0) };
}

/// Runs an entry point, which begins without a last error. [`take`] returns the one that it has
/// left.
pub(super) fn capture<R>(call: impl FnOnce() -> R) -> R {
    set(0);
    set_system_error(0);
    let result = call();
    set(current());
    result
}

/// Runs a callback, after which the library finds its last error unchanged.
pub(super) fn preserve<R>(callback: impl FnOnce() -> R) -> R {
    let code = system_error();
    let result = callback();
    set_system_error(code);
    result
}

/// Returns the last error of this thread without clearing it.
pub(super) fn current() -> u32 {
    match system_error() {
        0 => LAST_ERROR.get(),
        code => code,
    }
}

pub(super) fn set(code: u32) {
    LAST_ERROR.set(code);
}

/// Returns and clears what the latest entry point has left on this thread; 0 for none.
pub(crate) fn take() -> u32 {
    LAST_ERROR.replace(0)
}

#[cfg(not(windows))]
fn system_error() -> u32 {
    0
}

#[cfg(not(windows))]
fn set_system_error(_code: u32) {}
