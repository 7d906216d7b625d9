//! The heart of Wolfden: one node of a failover cluster as a pure state machine.
//!
//! [`Engine::step`] takes one [`Event`] and the time, and returns a list of [`Effect`]s. There is no clock, socket,
//! thread, file, log or randomness inside; the same events at the same times give the same effects. Three things drive
//! it: the Cluster service (real processes, real time), the simulator (virtual time, seeds, faults), and the
//! dashboard's what-if.
//!
//! | module | what it holds |
//! |---|---|
//! | [`state`] | what the nodes agree on, and every policy decision: the replicated state machine |
//! | [`quorum`] | the arithmetic of votes: how many are needed, who keeps quorum, how votes follow the membership |
//! | [`replica`] | raft: how they agree |
//! | [`membership`] | heartbeats, leases, and when a silent node is certain to have stopped everything |
//! | `executor`, `attention` | reconciling this node with the state, only where it changed |
//! | `participation` | this node's own status: lease, start, leaving |
//! | `leader` | what only the leader does |
//! | `monitors` | the loss of a Resource Monitor |
//! | `voters` | how the leader adjusts votes to the quorum rules |
//! | `leadership` | through which voter this node leads |
//! | `cluster_time` | entry timestamps |
//! | `lease` | majority contact and leases |
//! | `grace` | how resources keep running while there is no leader |
//! | `connectivity` | who hears whom, and who is pruned |
//! | `links` | routes to other nodes over several networks |
//! | `arbitration` | where the witness should be |
//! | `arbiter` | arbitrating for the quorum device |
//! | `witness` | the witness voter while this node hosts it |
//! | `hearing` | peer messages, and detection of rolled-back stores |
//! | `lineage` | force quorum, prevent quorum, and what they mean for others |
//! | `clients`, `requests` | client requests to this node, until their outcome is known |
//! | `reads` | linearizable reads |
//! | `images` | snapshots, for the store and for new nodes |

#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod arbiter;
mod arbitration;
mod attention;
pub mod call;
mod clients;
mod cluster_time;
mod config;
mod connectivity;
mod engine;
mod event;
mod executor;
mod grace;
mod hang;
mod hearing;
mod id;
mod images;
mod leader;
mod leadership;
mod lease;
mod lineage;
mod links;
pub mod membership;
mod messages;
mod monitors;
mod notice;
mod participation;
pub mod quorum;
mod reads;
pub mod replica;
mod requests;
mod siblings;
pub mod state;
mod ticks;
mod voters;
mod witness;

pub use clients::CLIENT_TIMEOUT;
pub use cluster_api::codes::win32 as code;
pub use cluster_api::{Guid, Level, Millis, NodeId, NotDone, Refusal, Time};
pub use config::{ApplyMode, EngineConfig, EngineSabotage};
pub use connectivity::LinkStates;
pub use engine::Engine;
pub use event::{Effect, Event, PeerBody, PeerMessage, Speaker};
pub use grace::{DeviceRecord, DeviceRecords, GraceBeat, GrantAges};
pub use id::{Lineage, RequestId};
pub use links::Missed;
pub use notice::{ArbitrationStep, Change, Component, LogPlace, Notice, Processes, Subject};
pub use siblings::Siblings;
