//! Chaos testing: clients use a cluster of real processes while faults are injected. At the end the
//! run is checked for lost writes, stale reads and resources that ran twice.
//!
//! | module | what it is |
//! |---|---|
//! | `under_faults` | the tests with random faults |
//! | `fencing`, `stalls`, `logging_role` | the tests with hung processes and a stalling computer, and their resources |
//! | `clients`, `connection` | the clients that read and write the cluster registry, and their interfaces |
//! | `history`, `linearizability` | the recorded operations, and their checker |
//! | `exclusivity` | resources that detect running twice |
//! | `nemesis` | fault injection |
//! | `harness`, `tmpfs_disks` | the lab, and the disks of its nodes |
//! | `preload_shim`, `unsynced_writes` | clock skew, and disks that lose unsynced writes |
//!
//! Not covered: directory entries count as durable at once, so a missing directory sync after a
//! rename is not detected.
// No sleeps: see clippy.toml.
#![deny(clippy::disallowed_methods)]

mod clients;
mod connection;
mod exclusivity;
mod fencing;
mod harness;
mod history;
mod linearizability;
mod logging_role;
mod nemesis;
mod preload_shim;
mod stalls;
mod tmpfs_disks;
mod under_faults;
mod unsynced_writes;
