//! The replicated state alone: commands in, state out.

mod affinity;
mod call_arguments;
mod consistency_check;
mod group_start_order;
mod import;
mod isolation;
mod memory_capacity;
mod networks;
mod object_names;
mod object_properties;
mod operations;
mod panicking_commands;
mod placement;
mod previous_timeouts;
mod properties;
mod replacement;
mod rules;
mod stored_format;
mod test_cluster;
mod time_correction;
mod windows_versions;
