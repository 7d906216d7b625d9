//! The driver: runs an engine in the real world.
//!
//! The engine only decides; its effects are executed here, with real time, sockets, files and processes. One task owns
//! the engine ([`node`]) and talks to the other parts through bounded queues:
//!
//! | part | what it does |
//! |---|---|
//! | `clock` | the only reader of a clock |
//! | `identity`, `place` | the node's identity file, and whether that is a copy |
//! | `copy` | makes a cluster of its own out of a copied one |
//! | `witness` | the store of the quorum witness on the shared device, while this node hosts it |
//! | `store`, `journal` | makes writes durable, in order, on a thread of its own |
//! | `exchange`, `force` | replaces a node's store on join or forced quorum |
//! | `repair` | reads a damaged journal, and rebuilds a cluster from it |
//! | `peers`, `caller`, `addresses` | frames to the other nodes, and where those listen |
//! | `listener` | incoming connections |
//! | `secret` | how services prove that they belong to one cluster |
//! | `secrets` | online secret rotation |
//! | `authority`, `tls` | certificates of the nodes, and connections between machines |
//! | `admission` | join tokens: how a node on another machine gets the secret |
//! | `vault` | encrypts what resource libraries keep secret |
//! | `monitors` | Resource Monitor processes and their connections |
//! | `wine` | monitors that are Windows programs, for Windows resource DLLs |
//! | `earlier` | ensures that nothing from a previous incarnation still runs |
//! | `process_files`, `control_group` | which processes belong to this node |
//! | `log`, `history` | cluster.log, and recent notices |
//! | `resource_news` | tells resource libraries what changes around them |
//! | `findings` | rule violations by resource libraries |
//! | `pulse` | how long the node's thread was busy at a time |
//! | `token`, `umask` | the cluster token; owner-only files |
//! | `recorder` | every event with its time, so that a simulator can replay it |
//!
//! Clients (the API) see a [`NodeHandle`] and nothing else.
#![forbid(unsafe_code)]
// One clock: see clippy.toml.
#![deny(clippy::disallowed_methods)]

mod addresses;
pub mod admission;
pub mod authority;
mod caller;
pub mod clock;
mod control_group;
pub mod copy;
pub mod earlier;
mod earlier_store;
pub mod exchange;
pub mod findings;
pub mod force;
pub mod frames;
mod handle;
pub mod history;
pub mod identity;
pub mod join;
mod journal;
pub mod lab_door;
mod listener;
pub mod log;
mod monitor_process;
mod monitors;
pub mod node;
pub mod peers;
pub mod place;
pub mod process_files;
pub mod pulse;
mod readable;
pub mod recorder;
pub mod registry;
pub mod repair;
mod resource_news;
pub mod secret;
pub mod secrets;
mod services;
pub mod start;
pub mod store;
pub mod tls;
pub mod token;
pub mod umask;
pub mod vault;
pub mod wine;
pub mod wire;
mod witness;

pub use monitor_process::own_executable;

pub use handle::{Gone, Link, NodeFacts, NodeHandle, PeerFacts};
