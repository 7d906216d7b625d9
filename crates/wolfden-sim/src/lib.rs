//! A cluster of engines in virtual time, driven from one seed, with faults.
//!
//! The same engine as in the service, raft included, on simulated machines, disks and links
//! ([`World`]). A [`storm`] turns faults on and checks every invariant after every step, then turns
//! them off and requires that everything settles.

#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod arbitration;
pub mod fault;
pub mod invariants;
pub mod machine;
pub mod quorum_device;
pub mod raft_log;
pub mod rng;
pub mod sabotage;
pub mod scenario;
pub mod storm;
pub mod world;

pub use sabotage::Sabotage;
pub use storm::{Outcome, Settings};
pub use world::{Replicas, World};
