//! The whole system from outside: processes, libraries, faults, the browser. One program, so that
//! it is linked once.
// No sleeps: see clippy.toml.
#![deny(clippy::disallowed_methods)]

mod access_control;
mod browser;
mod built_in_types;
mod cloud_witness;
mod cluster_api;
mod cluster_files;
mod cmrp_clients;
mod command_line;
mod command_parity;
mod credentials;
mod demo;
mod disasters;
mod disks;
mod documentation;
mod edited_files;
mod export_apply_import;
mod fault_parity;
mod file_clients;
mod forced_quorum;
mod forecasts;
mod group_dependencies;
mod growing_lab;
mod history;
mod interface_parity;
mod invalid_requests;
mod json_output;
mod lab_independence;
mod listeners;
mod metrics;
mod platforms;
mod postgresql;
mod powershell;
mod private_properties;
mod projects;
mod real_process_scenarios;
mod recovery;
mod registry_import;
mod replaced_machines;
mod resource_libraries;
mod secret_rotation;
mod separate_machines;
mod several_machines;
mod shared_volumes;
mod shared_witness;
mod sites;
mod subnets;
mod time_zone;
mod unshared_disks;
mod user_files;
mod verdicts;
mod waiting_for_faults;
mod windows;
mod witness_parity;
