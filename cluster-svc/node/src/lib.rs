//! The driver: runs an engine in the real world.
//!
//! The engine only decides; its effects are executed here, with real time, sockets, files and
//! processes. One task owns the engine ([`event_loop`]) and talks to the other parts through
//! bounded queues. The modules form layers: none uses a module that comes before it in this table.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `lifecycle` | puts a node together and starts it |
//! | `peer_server`, `lab_endpoints` | answer other nodes, and the lab |
//! | `event_loop` | the task that owns the engine, and the handle through which clients reach it |
//! | `monitors` | Resource Monitor processes, their registry calls, notifications and findings |
//! | `library_file` | checks that the file of a new resource type can be a library |
//! | `wine` | monitors that are Windows programs, for Windows resource DLLs |
//! | `witness` | the witness's store on the quorum device, while this node hosts the witness |
//! | `net` | connections between nodes, their handshake and wire format, and joining |
//! | `store` | the node's folder, journal and identity; replaces, forces, repairs and upgrades a store |
//! | `fencing`, `watchdog`, `process_files` | find and kill the node's processes |
//! | `security` | the cluster secret, certificates, TLS, tokens and encryption for libraries |
//! | `arbitration_record` | reports Arbitrate and Release to a lab's observer |
//! | `blob` | the client of the Azure Blob protocol, for the Cloud Witness |
//! | `shared_storage`, `durable_file` | access to files |
//! | `log` | cluster.log, recent notices and load statistics |
//! | `clock`, `inbox` | the clock, and queues to the node's task |
//!
//! Clients (the API) see a [`NodeHandle`] and nothing else.
#![forbid(unsafe_code)]
// One clock: see clippy.toml.
#![deny(clippy::disallowed_methods)]

pub mod arbitration_record;
pub mod blob;
pub mod clock;
pub mod durable_file;
pub mod event_loop;
pub mod fencing;
mod inbox;
pub mod lab_endpoints;
pub mod library_file;
pub mod lifecycle;
pub mod log;
pub mod monitors;
pub mod net;
mod peer_server;
pub mod process_files;
pub mod security;
pub mod shared_storage;
pub mod store;
pub mod watchdog;
pub mod wine;
mod witness;

pub use event_loop::node_handle::{NodeHandle, NodeMetadata, NodeStoppedError};
pub use net::peers::{LinkFaults, PeerStatus};
pub use witness::{CloudVote, cloud_settings};
