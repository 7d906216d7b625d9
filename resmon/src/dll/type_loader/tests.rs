//! Tests of Startup: its errors, and two threads racing to start one type.

use std::sync::atomic::{AtomicUsize, Ordering};

use resapi_sys_mock::abi::{LPCWSTR, PLOG_EVENT_ROUTINE, PSET_RESOURCE_STATUS_ROUTINE};
use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_BAD_EXE_FORMAT, ERROR_CLUSTER_RESNAME_NOT_FOUND,
    ERROR_MOD_NOT_FOUND, ERROR_REVISION_MISMATCH,
};

use super::*;

static STARTED: AtomicUsize = AtomicUsize::new(0);
static IN_PROGRESS: AtomicUsize = AtomicUsize::new(0);
static OVERLAPS: AtomicUsize = AtomicUsize::new(0);

/// A Startup that never returns a table. Its result depends on the type name; calls for `counted`
/// are counted.
unsafe extern "system" fn startup(
    name: LPCWSTR,
    min: u32,
    max: u32,
    _status: PSET_RESOURCE_STATUS_ROUTINE,
    _log: PLOG_EVENT_ROUTINE,
    _table: *mut *mut CLRES_FUNCTION_TABLE,
) -> u32 {
    assert_eq!((min, max), (CLRES_VERSION_V1_00, CLRES_VERSION_V1_00));
    // SAFETY: the loader passes a NUL-terminated name.
    let name = unsafe { wide::read(name) }.unwrap_or_default();
    match name.as_str() {
        "unknown" => ERROR_CLUSTER_RESNAME_NOT_FOUND,
        "newer" => ERROR_REVISION_MISMATCH,
        "counted" => {
            OVERLAPS.fetch_add(IN_PROGRESS.fetch_add(1, Ordering::SeqCst), Ordering::SeqCst);
            STARTED.fetch_add(1, Ordering::SeqCst);
            (0..1_000).for_each(|_| std::thread::yield_now());
            IN_PROGRESS.fetch_sub(1, Ordering::SeqCst);
            ERROR_ACCESS_DENIED
        }
        _ => ERROR_SUCCESS,
    }
}

unsafe fn bind(table: *const HostTable) -> u32 {
    u32::from(table.is_null())
}

fn type_loader() -> TypeLoader {
    TypeLoader::new(vec![BuiltIn { dll_names: &["test.dll", "Test2.dll"], startup, bind }])
}

fn check_load_error(name: &str, dll_name: &str, code: u32, fragment: &str) {
    let spec = TypeSpec { name: name.into(), dll_name: dll_name.into() };
    let error = type_loader().load_type(&spec).expect_err("no test type can be loaded");
    let message = error.to_string();
    assert_eq!(error.code(), code, "{message}");
    assert!(
        message.contains(fragment) && message.contains(dll_name),
        "{message} should say {fragment}"
    );
}

#[test]
fn load_errors_name_the_library() {
    check_load_error(
        "unknown",
        "test.dll",
        ERROR_CLUSTER_RESNAME_NOT_FOUND,
        "does not know a type of this name",
    );
    check_load_error("newer", "TEST2.DLL", ERROR_REVISION_MISMATCH, "get a newer one");
    check_load_error("without a table", "test.dll", ERROR_BAD_EXE_FORMAT, "misbehaved");
    check_load_error("any", "missing.so", ERROR_MOD_NOT_FOUND, "Copy it");
}

#[test]
fn failed_startup_is_retried_and_never_runs_concurrently() {
    let type_loader = type_loader();
    let spec = TypeSpec { name: "counted".into(), dll_name: "test.dll".into() };
    std::thread::scope(|scope| {
        (0..2).for_each(|_| {
            scope.spawn(|| type_loader.load_type(&spec).expect_err("refused"));
        });
    });
    assert_eq!(OVERLAPS.load(Ordering::SeqCst), 0, "one Startup of a type at a time");
    assert_eq!(
        STARTED.load(Ordering::SeqCst),
        2,
        "the second thread retries after the first has failed"
    );
}
