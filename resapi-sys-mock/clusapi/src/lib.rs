//! The cluster API as a native library (`libclusapi.so`): every function of `clusapi.dll`, with its
//! name and C signature.
//!
//! A program opens a cluster, gets handles to its objects and makes requests through them. These
//! are served by the Cluster service of a node, over the protocol of [`wolfden_api::rpc`]. The
//! library works in any program. A Resource Monitor additionally calls [`WolfdenBindClusapi`]. From
//! then on, the *call guard* checks that each call is allowed in the current entry point, and the
//! registry key that the monitor passes to a resource's Open can be used.
//!
//! | file | what it holds |
//! |---|---|
//! | `connect` | which cluster a name refers to |
//! | `handles`, `thread_state` | handles; the last error, and whether a call is nested |
//! | `monitor_key` | the key that the monitor passes to Open, and its subkeys |
//! | `cluster` .. `unsupported` | the functions, by object |
//! | `notify_port` | notification ports |
//! | `crypt` | encryption for `libresutils` |
//!
//! On Linux there is no kernel32: GetLastError, SetLastError, LocalAlloc, LocalFree and `events`
//! are exported here as well.
//!
//! A `u32` error is a Win32 error code. A citation such as "reference 08.1" names a chapter and
//! section in `docs/reference/windows`.
#![allow(unsafe_code, reason = "this is the C ABI")]
#![warn(missing_docs)]

pub mod cluster;
mod connect;
pub mod control;
pub mod crypt;
pub mod enumeration;
pub mod enumeration_ex;
#[cfg(not(windows))]
pub mod events;
pub mod group;
pub mod group_set;
mod handles;
mod monitor_key;
pub mod network;
pub mod node;
pub mod notify;
mod notify_port;
pub mod registry;
pub mod registry_batch;
pub mod resource;
pub mod resource_type;
pub mod thread_state;
pub mod unsupported;
mod wait_handle;

use resapi_sys_mock::call_guard;
use resapi_sys_mock::export::{Export, ExportHooks};
use resapi_sys_mock::host::HostTable;

/// Hooks that run on entry to and exit from every exported function.
pub(crate) static HOOKS: ExportHooks = ExportHooks {
    is_nested: thread_state::is_nested,
    enter: thread_state::enter,
    leave: thread_state::leave,
    set_last_error: thread_state::set_last_error,
};

/// All exported functions, with the reason for each that only returns a documented error.
pub fn exports() -> Vec<Export> {
    [
        cluster::EXPORTS,
        node::EXPORTS,
        group::EXPORTS,
        group_set::EXPORTS,
        group_set::AFFINITY_RULE_EXPORTS,
        resource::EXPORTS,
        resource::DEPENDENCY_EXPORTS,
        resource_type::EXPORTS,
        network::EXPORTS,
        enumeration::EXPORTS,
        enumeration_ex::EXPORTS,
        control::EXPORTS,
        registry::EXPORTS,
        registry_batch::EXPORTS,
        notify::EXPORTS,
        unsupported::EXPORTS,
    ]
    .concat()
}

/// Binds the host table of the Resource Monitor that loaded this library. Returns `ERROR_SUCCESS`,
/// `ERROR_INVALID_PARAMETER` or `ERROR_REVISION_MISMATCH`.
///
/// # Safety
/// The monitor promises what [`call_guard::bind`] asks for.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub unsafe extern "system" fn WolfdenBindClusapi(table: *const HostTable) -> u32 {
    // SAFETY: the monitor's promise, passed on.
    unsafe { call_guard::bind(table) }
}

/// The table of the monitor that has bound this library; NULL in any other program. `resapi` uses
/// the table to report information for which Windows has no function.
#[unsafe(no_mangle)]
#[allow(non_snake_case)]
pub extern "system" fn WolfdenHostTable() -> *const HostTable {
    call_guard::monitor().map_or(core::ptr::null(), |monitor| core::ptr::from_ref(monitor.table()))
}
