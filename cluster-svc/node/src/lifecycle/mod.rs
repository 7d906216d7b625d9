//! Starting a service, and recording a panic that stops it.

pub mod panic_record;
pub mod start;
