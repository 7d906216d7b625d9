//! The utilities for resource DLLs as a native library (`libresutils.so`): every function of
//! `resutils.dll`, with its name and C signature.
//!
//! As on Windows it is built on `libclusapi` and knows nothing of the Cluster service itself. The
//! logic is safe code in `resapi_sys_mock`: property lists, property tables, parameter blocks.
//!
//! | file | functions |
//! |---|---|
//! | `property_tables` | property tables and parameter blocks |
//! | `property_lists` | finding a property in a list, parsing one entry |
//! | `registry_values` | values of a key of the cluster registry |
//! | `objects`, `dependencies` | resources, groups and nodes, and what depends on what |
//! | `workers` | threads of a resource DLL |
//! | `paths` | paths and environment |
//! | `health_faults` | health faults |
//! | `services` | service control manager functions (Windows builds only) |
//! | `crypt` | encryption of a resource's secrets |
//! | `unsupported` | shared volumes; the backup functions only return a documented error |
//!
//! A `u32` error is a Win32 error code. A citation such as "reference 08.4" names a chapter and
//! section in `docs/reference/windows`.
#![allow(unsafe_code, reason = "this is the C ABI")]
#![warn(missing_docs)]

pub mod crypt;
pub mod dependencies;
mod handles;
pub mod health_faults;
mod imports;
pub mod objects;
pub mod paths;
pub mod property_lists;
pub mod property_tables;
mod provider_properties;
mod registry_key;
pub mod registry_values;
pub mod services;
pub mod unsupported;
pub mod workers;

use resapi_sys_mock::call_guard;
use resapi_sys_mock::export::{Export, ExportHooks};
use resapi_sys_mock::host::HostTable;

/// Hooks that run on entry to and exit from every exported function.
pub(crate) static HOOKS: ExportHooks =
    ExportHooks { is_nested: || false, enter, leave, set_last_error };

fn enter(function: &'static str) -> Result<(), u32> {
    call_guard::enter(function)?;
    adjust_nesting(1);
    Ok(())
}

fn leave() {
    adjust_nesting(-1);
}

/// Adjusts this thread's nesting depth. The call guard does not check nested calls again.
fn adjust_nesting(delta: i32) {
    // SAFETY: the function takes any number and only touches a counter of this thread.
    unsafe { imports::WolfdenInside(delta) }
}

/// Runs a callback of the caller one nesting level up, so that the call guard checks the calls it
/// makes.
pub(crate) fn run_callback<R>(callback: impl FnOnce() -> R) -> R {
    struct RestoreNesting;
    impl Drop for RestoreNesting {
        fn drop(&mut self) {
            adjust_nesting(1);
        }
    }
    adjust_nesting(-1);
    let _restore = RestoreNesting;
    callback()
}

fn set_last_error(code: u32) {
    // SAFETY: the function takes any number and only touches a cell of this thread.
    unsafe { imports::SetLastError(code) }
}

/// The last error set by libclusapi, or `ERROR_GEN_FAILURE` if it is 0.
pub(crate) fn last_error() -> u32 {
    // SAFETY: the function only reads a cell of this thread.
    let code = unsafe { imports::GetLastError() };
    if code == 0 { wolfden_api::codes::win32::ERROR_GEN_FAILURE } else { code }
}

/// All exported functions, with the reason for each that only returns a documented error.
pub fn exports() -> Vec<Export> {
    [
        property_tables::EXPORTS,
        provider_properties::EXPORTS,
        property_lists::FIND_EXPORTS,
        property_lists::PARSE_EXPORTS,
        registry_values::EXPORTS,
        objects::EXPORTS,
        dependencies::EXPORTS,
        workers::EXPORTS,
        paths::EXPORTS,
        health_faults::EXPORTS,
        services::EXPORTS,
        crypt::EXPORTS,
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
pub unsafe extern "system" fn WolfdenBindResutils(table: *const HostTable) -> u32 {
    // SAFETY: the monitor's promise, passed on.
    unsafe { call_guard::bind(table) }
}
