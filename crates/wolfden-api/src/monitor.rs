//! The rules by which a Resource Monitor drives one resource. A real monitor and the simulator both
//! follow them.

pub mod poller;
pub mod state_machine;
pub mod status_report;
