//! The integration tests, as one binary so that they are linked once.

mod answers_and_providers;
mod arbitration;
mod arbitration_checker;
mod arbitration_search;
mod arbitration_time_limit;
mod c_libraries;
mod cluster_api;
mod forbidden_calls;
mod locks_failures_and_checkpoints;
mod misbehaving_library;
mod real_time_limit;
mod rust_resource_type;
mod scenarios;
mod shared_monitor;
mod whole_role;

/// The id of the event "Cluster resource failed".
const RESOURCE_FAILED: u32 = 1069;

/// The message with which a test of an author would fail.
#[track_caller]
fn failure_of(test: impl FnOnce()) -> String {
    let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(test))
        .expect_err("the test should have failed");
    panic.downcast_ref::<String>().expect("a text").clone()
}
