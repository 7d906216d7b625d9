//! Typical user libraries (the Rust and C examples), and files that are not libraries.

use std::path::Path;

use resapi_sys_mock::abi::REG_SZ;
use resapi_sys_mock::property_list::{self, Value};
use resapi_sys_mock::wide;
use resmon::protocol::ToMonitor;
use wolfden_api::call::{Cause, EntryPoint, Status, Timing};
use wolfden_api::codes::control::*;
use wolfden_api::codes::win32::{
    ERROR_BAD_EXE_FORMAT, ERROR_MOD_NOT_FOUND, ERROR_PROC_NOT_FOUND,
    ERROR_RESOURCE_PROPERTIES_STORED, ERROR_SUCCESS,
};
use wolfden_api::{Guid, Millis};
use wolfden_client::discovery::{ENDPOINT_VARIABLE, NO_CLUSTER};

use crate::fake_service::{FakeService, resource_key_path, timing, type_spec};
use crate::fixture_libraries::{compile_linked, counter_library, hello_library};

#[test]
fn a_rust_library_is_loaded_and_uses_the_registry() {
    let mut service = FakeService::start(&[]);
    let greeting = service.dir.path().join("greeting");
    service.set_text(1, "Path", greeting.to_str().expect("a plain path"));
    assert_eq!(
        service.open(1, "hello", type_spec("Hello", hello_library()), timing()),
        Status::Opened
    );
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert_eq!(std::fs::read_to_string(&greeting).expect("the file exists"), "Hello, cluster!");
    service.wait_for_log("saying hello");
    // A property is stored through the library; it takes effect at the next online.
    let list = property_list::build([("Greeting", Value::Sz("Good evening".into()))]);
    assert_eq!(
        service.control(1, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list).0,
        ERROR_RESOURCE_PROPERTIES_STORED
    );
    let stored = service.hive.lock().expect("no panic")
        [&format!("{}\\Parameters", resource_key_path(1))]["Greeting"]
        .clone();
    assert_eq!(stored, (REG_SZ, wide::to_bytes("Good evening")));
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    assert!(!greeting.exists());
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.wait_for_outcome(1, generation), Status::Online);
    assert_eq!(std::fs::read_to_string(&greeting).expect("the file exists"), "Good evening");
    // Deleting the file fails a poll, and the resource can be started again.
    std::fs::remove_file(&greeting).expect("the file exists");
    assert_eq!(service.wait_for_outcome(1, generation), Status::Failed(Cause::IsAlive));
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert!(greeting.exists());
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    assert!(!greeting.exists(), "Close terminates first");
    service.shut_down();
}

#[test]
fn a_missing_property_fails_the_online_of_a_rust_library() {
    let mut service = FakeService::start(&[]);
    assert_eq!(
        service.open(1, "hello", type_spec("Hello", hello_library()), timing()),
        Status::Opened
    );
    let outcome = service.call_and_wait(1, EntryPoint::Online);
    assert!(
        matches!(outcome, Status::Failed(Cause::Reported { .. } | Cause::CallFailed { .. })),
        "{outcome:?}"
    );
    assert!(
        service.last_failure_message.starts_with("property Path is required and not set"),
        "{}",
        service.last_failure_message
    );
    service.wait_for_log("Path");
    service.shut_down();
}

#[test]
fn c_library_reports_checkpoints_while_coming_online() {
    let mut service = FakeService::start(&[
        ("COUNTER_STEPS", "3"),
        ("COUNTER_STEP_MS", "10"),
        ("COUNTER_LIFE", "3"),
    ]);
    assert_eq!(
        service.open(1, "count me", type_spec("Counter", counter_library()), timing()),
        Status::Opened
    );
    service.wait_for_log("opened count me");
    let generation = service.send_call(1, EntryPoint::Online);
    for checkpoint in 0..=3 {
        assert_eq!(service.next_status(1), (generation, Status::OnlinePending { checkpoint }));
    }
    assert_eq!(service.next_status(1), (generation, Status::Online));
    service.wait_for_log("step 3 of 3");
    // The counter fails after three health checks.
    assert!(matches!(service.next_status(1), (_, Status::Failing(Cause::Explained { .. }))));
    assert_eq!(service.next_status(1), (generation, Status::Failed(Cause::IsAlive)));
    service.wait_for_log("the life of this counter is over");
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    // No private properties of its own: the monitor's default processing answers.
    let list = property_list::build([("Anything", Value::Dword(5))]);
    assert_eq!(
        service.control(1, CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES, &list),
        (ERROR_SUCCESS, Vec::new())
    );
    assert_eq!(
        service.control(1, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES, &[]),
        (ERROR_SUCCESS, list)
    );
    assert_eq!(
        service.control(1, CLUSCTL_RESOURCE_ENUM_PRIVATE_PROPERTIES, &[]),
        (0, wide::encode_multi_sz(["Anything"]))
    );
    service.shut_down();
}

#[test]
fn terminate_ends_a_pending_online() {
    let mut service = FakeService::start(&[("COUNTER_STEPS", "1000"), ("COUNTER_STEP_MS", "20")]);
    assert_eq!(
        service.open(1, "slow", type_spec("Counter", counter_library()), timing()),
        Status::Opened
    );
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.next_status(1), (generation, Status::OnlinePending { checkpoint: 0 }));
    assert_eq!(service.next_status(1), (generation, Status::OnlinePending { checkpoint: 1 }));
    let generation = service.send_call(1, EntryPoint::Terminate);
    assert_eq!(service.next_final_status(1), (generation, Status::Terminated));
    // It can be brought online again.
    let generation = service.send_call(1, EntryPoint::Online);
    assert_eq!(service.next_status(1), (generation, Status::OnlinePending { checkpoint: 0 }));
    service.shut_down();
}

#[test]
fn progress_reports_restart_the_pending_timeout() {
    // Ten steps of 50 ms are longer than the limit of 400 ms, but each report restarts it.
    let mut service = FakeService::start(&[("COUNTER_STEPS", "10"), ("COUNTER_STEP_MS", "50")]);
    let timing = Timing { pending_timeout: Millis(400), ..timing() };
    assert_eq!(
        service.open(1, "slow", type_spec("Counter", counter_library()), timing),
        Status::Opened
    );
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    // With a shorter limit it is terminated.
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    service.send(&ToMonitor::Call {
        resource: Guid(1),
        generation: 0,
        entry: EntryPoint::Configure(Timing { pending_timeout: Millis(20), ..timing }),
        arguments: Default::default(),
    });
    let failed = Status::Failed(Cause::PendingTimeout { call: "Online".into(), limit_ms: 20 });
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), failed);
    service.shut_down();
}

#[test]
fn one_library_serves_many_resources_at_once() {
    let mut service = FakeService::start(&[("COUNTER_STEPS", "2"), ("COUNTER_STEP_MS", "20")]);
    for id in 1..=20 {
        assert_eq!(
            service.open(id, &format!("c{id}"), type_spec("Counter", counter_library()), timing()),
            Status::Opened
        );
    }
    let requests: Vec<(u128, u64)> =
        (1..=20).map(|id| (id, service.send_call(id, EntryPoint::Online))).collect();
    for (id, generation) in requests {
        assert_eq!(service.wait_for_outcome(id, generation), Status::Online);
    }
    service.shut_down();
}

/// Checks the error of opening a resource whose library cannot be loaded.
fn check_load_error(path: &Path, expected: u32, fragments: &[&str]) {
    let mut service = FakeService::start(&[]);
    let Status::OpenFailed { code, message } = service.open(1, "x", type_spec("X", path), timing())
    else {
        panic!("opened")
    };
    assert_eq!(code, expected, "{message}");
    for fragment in fragments {
        assert!(message.contains(fragment), "{message} should say {fragment}");
    }
    service.shut_down();
}

#[test]
fn invalid_library_files_are_refused_with_a_remedy() {
    let dir = tempfile::tempdir().expect("a folder for the test");
    let text = dir.path().join("notes.dll");
    std::fs::write(&text, "this is no library").expect("writable");
    check_load_error(&text, ERROR_BAD_EXE_FORMAT, &["notes.dll", "not a library"]);
    let truncated = dir.path().join("truncated.so");
    let bytes = std::fs::read(counter_library()).expect("it was built");
    std::fs::write(&truncated, &bytes[..200]).expect("writable");
    // The header is valid. The loader of the system would crash where a segment is missing, so it
    // is not asked.
    check_load_error(&truncated, ERROR_BAD_EXE_FORMAT, &["truncated.so", "incomplete"]);
    check_load_error(&dir.path().join("gone.so"), ERROR_MOD_NOT_FOUND, &["gone.so", "Copy it"]);
    check_load_error(Path::new("gone.so"), ERROR_MOD_NOT_FOUND, &["gone.so", "resources"]);
    let windows = dir.path().join("windows.dll");
    std::fs::write(&windows, b"MZ\x90\0\x03\0\0\0").expect("writable");
    check_load_error(&windows, ERROR_BAD_EXE_FORMAT, &["windows.dll", "Wine"]);
}

#[wolfden_test_requirements::requires(linux)]
#[test]
fn a_library_without_startup_is_refused() {
    let dir = tempfile::tempdir().expect("a folder for the test");
    let source = dir.path().join("other.c");
    std::fs::write(&source, "int something(void) { return 1; }\n").expect("writable");
    let library = dir.path().join("libother.so");
    let status = std::process::Command::new("cc")
        .args(["-shared", "-fPIC", "-o"])
        .args([&library, &source])
        .status();
    assert!(status.expect("a C compiler").success());
    check_load_error(
        &library,
        ERROR_PROC_NOT_FOUND,
        &["libother.so", "neither Startup nor StartupEx", "resapi::export!"],
    );
}

/// Even without a cluster, as under `cluster dll test`, the functions of libclusapi accept the key
/// passed to Open.
#[test]
fn a_library_that_is_linked_with_the_cluster_api_reads_its_properties() {
    let dir = tempfile::tempdir().expect("a folder");
    let library =
        compile_linked(include_str!("../fixtures/reads_registry_with_clusapi.c"), dir.path());
    let mut service = FakeService::start(&[(ENDPOINT_VARIABLE, NO_CLUSTER)]);
    service.set_number(1, "Number", 7);
    assert_eq!(service.open(1, "linked", type_spec("Linked", &library), timing()), Status::Opened);
    // A DWORD (4); ERROR_FILE_NOT_FOUND.
    assert_eq!(service.wait_for_log("Number"), "Number: 0 4 7");
    assert_eq!(service.wait_for_log("Missing"), "Missing: 2 0 0");
    service.shut_down();
}

/// Windows calls Startup and StartupEx, and no other export.
#[test]
fn rust_library_works_without_any_name_that_only_wolfden_knows() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut bytes = std::fs::read(hello_library()).expect("it was built");
    let renamed: Vec<usize> = (0..bytes.len())
        .filter(|at| bytes[*at] == b'W' && bytes[*at..].starts_with(b"Wolfden"))
        .collect();
    assert!(!renamed.is_empty(), "it exports the list of its types for tools");
    renamed.into_iter().for_each(|at| bytes[at] = b'X');
    let (library, greeting) = (dir.path().join("librenamed.so"), dir.path().join("greeting"));
    std::fs::write(&library, bytes).expect("writable");

    let mut service = FakeService::start(&[]);
    service.set_text(1, "Path", greeting.to_str().expect("a plain path"));
    assert_eq!(service.open(1, "renamed", type_spec("Hello", &library), timing()), Status::Opened);
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    assert!(greeting.exists());
    service.shut_down();
}

#[test]
fn bare_name_is_found_in_wolfden_dll_dir() {
    let library = counter_library();
    let dir = library.parent().and_then(Path::to_str).expect("a plain path");
    let mut service = FakeService::start(&[("WOLFDEN_DLL_DIR", dir)]);
    let with_suffix = Path::new(library.file_name().expect("a file"));
    assert_eq!(service.open(1, "a", type_spec("Counter", with_suffix), timing()), Status::Opened);
    assert_eq!(
        service.open(2, "b", type_spec("Counter", Path::new("counter")), timing()),
        Status::Opened
    );
    service.shut_down();
}
