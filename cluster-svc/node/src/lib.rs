//! The driver: runs an engine in the real world.
//!
//! The engine only decides; its effects are executed here, with real time, sockets, files and
//! processes. One task owns the engine ([`event_loop`]) and talks to the other parts through
//! bounded queues:
//!
//! | module | what it does |
//! |---|---|
//! | `event_loop` | the task that owns the engine |
//! | `node_handle` | how clients query the node and submit commands |
//! | `clock` | the only reader of a clock |
//! | `format` | the version of stores and messages |
//! | `store` | the journal and the identity file; detects copies; replaces, forces and repairs a store |
//! | `net` | connections between nodes, their wire format, and joining |
//! | `security` | the cluster secret and its rotation, certificates, TLS, tokens, encryption for resource libraries |
//! | `monitors` | Resource Monitor processes, their registry calls, notifications and findings |
//! | `wine` | monitors that are Windows programs, for Windows resource DLLs |
//! | `witness` | the store of the quorum witness on the shared device, while this node hosts it |
//! | `arbitration_record` | in a lab, what its observer is told of Arbitrate and Release |
//! | `blob` | the client of the Azure Blob protocol, for the Cloud Witness |
//! | `shared_storage` | access to storage that may hang |
//! | `lifecycle` | startup, and fencing of the previous incarnation's processes |
//! | `log` | cluster.log, recent notices, load statistics |
//!
//! Clients (the API) see a [`NodeHandle`] and nothing else.
#![forbid(unsafe_code)]
// One clock: see clippy.toml.
#![deny(clippy::disallowed_methods)]

pub mod arbitration_record;
pub mod blob;
pub mod clock;
pub mod event_loop;
pub mod format;
pub mod library_file;
pub mod lifecycle;
pub mod log;
pub mod monitors;
pub mod net;
mod node_handle;
pub mod security;
pub mod shared_storage;
pub mod store;
pub mod watchdog;
pub mod wine;
mod witness;

pub use witness::cloud_settings;

pub use node_handle::{LinkFaults, NodeHandle, NodeMetadata, NodeStoppedError, PeerStatus};
