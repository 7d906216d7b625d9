//! What a user's project gives to Wolfden: a configuration file, and the client that it names. Labs,
//! resource tests and the verifier all read the file and run the client through this crate.
#![forbid(unsafe_code)]

pub mod client;
pub mod cluster_file;
pub mod data_location;
pub mod gaps;
pub mod sandbox;
pub mod services;
pub mod shared_computer;
