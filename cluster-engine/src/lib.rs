//! The heart of Wolfden: one node of a failover cluster as a pure state machine.
//!
//! [`Engine::step`] takes one [`Event`] and the time, and returns a list of [`Effect`]s. There is no clock, socket,
//! thread, file, log or dice inside; the same events at the same times give the same effects. Three things drive it: the
//! Cluster service (real processes, real time), the simulator (virtual time, seeds, faults), and the dashboard's what-if.
//!
//! | module | what it holds |
//! |---|---|
//! | [`state`] | what the nodes agree on, and every policy decision: the replicated state machine |
//! | [`quorum`] | the arithmetic of votes: how many are needed, who keeps quorum, how votes follow the membership |
//! | [`replica`] | raft: how they agree |
//! | [`membership`] | heartbeats, leases, and when a silent node is certain to have stopped everything |
//! | `executor`, `attention` | makes true on this node what the state asks of it, and looks only where something changed |
//! | `participation` | this node's own standing: lease, start, leaving |
//! | `leader` | what only the leader does |
//! | `monitors` | the loss of a Resource Monitor |
//! | `voters` | how the leader moves votes towards what the quorum rules want |
//! | `leadership` | by which voter this node leads |
//! | `cluster_time` | what entries are stamped with |
//! | `lease` | who was heard when, and what that proves |
//! | `wires` | members that do not hear each other |
//! | `links` | the ways to other nodes where there are several networks |
//! | `arbitration` | where the witness should be |
//! | `arbiter` | how this node fights for the quorum device, and what follows |
//! | `witness` | the witness voter while this node hosts it |
//! | `hearing` | what other engines say, and whether their stores can be believed |
//! | `lineage` | force quorum, prevent quorum, and what they mean for others |
//! | `clients`, `requests` | changes that clients of this node ask for, until their outcome is known |
//! | `reads` | reads that see everything that was done before them |
//! | `images` | the whole state as bytes, for the store and for newcomers |

#![forbid(unsafe_code)]

mod arbiter;
mod arbitration;
mod attention;
pub mod call;
mod clients;
mod cluster_time;
mod config;
mod engine;
mod event;
mod executor;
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
mod wires;
mod witness;

pub use clients::CLIENT_TIMEOUT;
pub use cluster_api::codes::win32 as code;
pub use cluster_api::{Guid, Level, Millis, NodeId, NotDone, Refusal, Time};
pub use config::{EngineConfig, EngineSabotage};
pub use engine::Engine;
pub use event::{Effect, Event, PeerBody, PeerMessage, Speaker};
pub use id::{Lineage, RequestId};
pub use links::Missed;
pub use notice::{ArbitrationStep, Change, Component, LogPlace, Notice, Processes, Subject};
pub use siblings::Siblings;
