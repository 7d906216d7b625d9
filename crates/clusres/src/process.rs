//! Programs that resources run: their command lines and unit files, and the guard that keeps them
//! from outliving their monitor.

pub(crate) mod command_line;
pub mod guarded_application;
pub(crate) mod last_output;
pub mod process_guard;
pub(crate) mod resource_program;
mod script_defects;
pub(crate) mod service_unit;
