//! How a test program becomes a monitor: it is started again with [`MONITOR_VARIABLE`] set, and an
//! initialiser that the system runs before `main` takes over. So no test runs twice, and any test
//! harness will do.
#![allow(
    unsafe_code,
    reason = "the loader calls us, and a function is named to another process by its address"
)]

use std::ffi::c_int;
use std::fs::File;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;

use resmon::virtual_monitor::Library;
use serde::{Deserialize, Serialize};

/// Set for a process that is to be a monitor. Its standard input is the connection to the test.
pub(super) const MONITOR_VARIABLE: &str = "WOLFDEN_TEST_MONITOR";

/// The same on Linux and macOS.
const SIGPIPE: c_int = 13;
const SIG_IGN: usize = 1;

unsafe extern "C" {
    fn signal(number: c_int, handler: usize) -> usize;
    fn dup2(from: c_int, to: c_int) -> c_int;
}

#[used]
#[cfg_attr(target_vendor = "apple", unsafe(link_section = "__DATA,__mod_init_func"))]
#[cfg_attr(not(target_vendor = "apple"), unsafe(link_section = ".init_array"))]
static INITIALISER: extern "C" fn() = become_monitor_if_asked;

extern "C" fn become_monitor_if_asked() {
    if std::env::var_os(MONITOR_VARIABLE).is_none() {
        return;
    }

    let connection =
        std::io::stdin().as_fd().try_clone_to_owned().expect("the test passes its connection");
    let nothing = File::open("/dev/null").expect("every system has it");
    // SAFETY: before `main` there is one thread, so nobody reads the environment or standard input
    // meanwhile. SIGPIPE is ignored as in every Rust program.
    unsafe {
        std::env::remove_var(MONITOR_VARIABLE);
        dup2(nothing.as_raw_fd(), 0);
        signal(SIGPIPE, SIG_IGN);
    }
    super::server::serve(UnixStream::from(connection));
}

/// A function that creates a [`Library`], in a form that can be sent to another instance of this
/// program. Addresses differ between processes, so this is the function's offset from a static.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Constructor(usize);

impl Constructor {
    pub(crate) fn new(function: fn() -> Library) -> Constructor {
        Constructor((function as usize).wrapping_sub(origin()))
    }

    pub(super) fn call(self) -> Library {
        // SAFETY: `new` took the distance from a function of this type in the same executable,
        // which is loaded as a whole.
        unsafe { std::mem::transmute::<usize, fn() -> Library>(origin().wrapping_add(self.0))() }
    }
}

fn origin() -> usize {
    (&raw const INITIALISER).addr()
}
