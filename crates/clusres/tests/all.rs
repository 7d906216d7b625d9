//! The integration tests, as one executable so that it is linked only once.

mod addresses_and_names;
mod common;
mod disks_and_witnesses;
mod maintenance_mode;
mod mount_points;
mod property_syntax;
mod reference_conformance;

/// `./test.sh` skips modules of this name, and `./test.sh --full` runs them.
#[path = "."]
mod with_processes {
    mod file_servers;
    mod generic_application;
    mod generic_script;
    mod generic_service;
    mod process_guard;
}
