//! Answers questions about a cluster by simulating copies of it: [`forecast`] for one fault,
//! [`validation`] for every fault, and [`study`] for many runs while settings vary. [`report`]
//! formats their results, and those of scenarios and storms. [`history_check`] compares a
//! simulation's history with what really happened.

#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod forecast;
pub mod history_check;
pub mod report;
pub mod study;
pub mod sweep;
mod text;
pub mod validation;
