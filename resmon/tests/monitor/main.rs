//! Tests of the Resource Monitor process, driven by a fake Cluster service over the real protocol.
//!
//! Waits are for messages, never for a time to pass, except where an interval itself is what is
//! tested; those are short.

mod fake_service;
mod fixture_libraries;

/// `./test.sh` skips modules of this name, and `./test.sh --full` runs them.
#[path = "."]
mod with_processes {
    mod built_in_types;
    mod call_guard;
    mod call_guard_table;
    mod checkpoints;
    mod interface_versions;
    mod lease_and_shutdown;
    mod library_reload;
    mod misbehaving_libraries;
    mod quorum_devices;
    mod real_and_virtual_time;
    mod threads;
    mod v2_libraries;
    mod well_behaved_libraries;
}
