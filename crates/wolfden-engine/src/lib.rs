//! One node of a failover cluster as a pure state machine.
//!
//! [`Engine::step`] takes one [`Event`] and the time, and returns a list of [`Effect`]s. There is
//! no clock, socket, thread, file, log or randomness inside; the same events at the same times give
//! the same effects. Three things drive it: the Cluster service (real processes, real time), the
//! simulator (virtual time, seeds, faults), and the dashboard's what-if.
//!
//! | module | what it holds |
//! |---|---|
//! | [`state`] | what the nodes agree on, and every policy decision: the replicated state machine |
//! | [`quorum`] | the arithmetic of votes: how many are needed, who keeps quorum, how votes follow the membership |
//! | [`replica`] | raft: how they agree |
//! | [`membership`] | heartbeats, leases, grace, connectivity, lineage, and when a silent node is certain to have stopped everything |
//! | `consensus` | leader duties, client proposals, linearizable reads, snapshots, cluster time, voter changes |
//! | `witness` | arbitration for the quorum device, and the witness voter while this node hosts it |
//! | `executor` | reconciling this node's resources with the state, and the loss of a Resource Monitor |
//! | `local_status` | what only this node knows: its membership phase, and what its resources do |
//! | `context`, `outbox` | what all of these read (identity, time, state), and where they put their effects |
//! | `network_layout` | which nodes of a simulation or a lab are on which network |
//! | `notice` | entries for the cluster log and the event history |
//! | [`wording`] | plurals and lists in sentences |

#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod config;
mod consensus;
mod context;
mod engine;
mod event;
mod executor;
mod ids;
mod local_status;
pub mod membership;
mod network_layout;
mod notice;
mod outbox;
pub mod quorum;
pub mod replica;
pub mod state;
mod storage_path;
mod topology;
mod witness;
pub mod wording;

pub use config::{ApplyMode, EngineConfig, EngineSabotage};
pub use consensus::prepared_entries::{ApplyJob, PreparedEntries};
pub use consensus::proposals::CLIENT_TIMEOUT;
pub use consensus::shared_apply_cache::SharedApplyCache;
pub use consensus::vote_decision::{PublishedDecision, VoteDecision, VoteObstacle, VoteStatus};
pub use engine::Engine;
pub use event::{Effect, Event, PeerBody, PeerMessage, Sender, WitnessRefusal};
pub use ids::{Lineage, RequestId, next_incarnation};
pub use local_status::{Activity, ActivityChange, MembershipPhase};
pub use membership::connectivity::LinkStates;
pub use membership::grace_period::{DeviceRecord, DeviceRecords, GrantAges};
pub use membership::network_links::SilentLink;
pub use network_layout::{LayoutError, NetworkLayout};
pub use notice::{
    ArbitrationStep, Change, Component, Notice, NoticePosition, ProcessState, Subject,
};
pub use topology::{StateVersion, Topology};
pub use witness::reach::{
    ProbeFailure, Reach, ReachCheck, ReachReport, ReachReports, WitnessObservation,
};
