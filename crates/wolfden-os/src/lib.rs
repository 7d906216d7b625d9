//! What Wolfden's programs need from a Unix system beyond the standard library: owner-only files, atomic replacement,
//! file locks, process identity, random numbers, the lab clock, and admission control for listeners. Only the last
//! two build for Windows too.
//!
//! It also lays out the disks and temporary folders of nodes that share a file system. It depends on none of our other crates.
#![forbid(unsafe_code)]

pub mod admission;
#[cfg(unix)]
pub mod atomic_files;
pub mod lab_clock;
#[cfg(unix)]
pub mod node_paths;
#[cfg(unix)]
pub mod private_files;
#[cfg(unix)]
pub mod process_identity;
#[cfg(unix)]
pub mod process_info;
#[cfg(unix)]
pub mod random;
#[cfg(unix)]
pub mod searchable_dirs;
#[cfg(unix)]
pub mod timed_calls;
