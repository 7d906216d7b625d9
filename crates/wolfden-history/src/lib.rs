//! The history of a cluster: what ran where and when, its outages and their causes, and the
//! headline.
//!
//! Only this crate computes the history; the dashboard, the command line and reports display it.
//!
//! 1. Each node has a [`Recorder`], which notes what that node knows: its membership phase, what
//!    its resources do, the replicated state, and the [`Command`]s that have changed it. A lab or
//!    the simulator notes the faults that it injects. These are [`Record`]s.
//! 2. A [`HistoryBuilder`] takes the records of all, in any order, and folds them forwards in time
//!    into a [`History`]. Incidents are built from [`Event`]s and headlines from [`Claim`]s, which
//!    are put into words last.
//!
//! A node's own records determine what runs on it. Where they are missing, the replicated state is
//! used, for as long as the node is a member that others hear. Beyond that, the state is *unknown*:
//! without a lab, a dead node cannot be distinguished from one that is cut off.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod availability;
mod builder;
mod claims;
mod commands;
mod connections;
mod cuts;
mod events;
mod faults;
mod fold;
mod headline;
mod incidents;
mod nodes;
mod observer;
mod output;
mod record;
mod recorder;
mod roles;
mod sentences;
mod spans;
#[cfg(test)]
mod tests;
mod text;

pub use nodes::NOTABLE_FENCE_WAIT_MS;
pub use wolfden_engine::{Activity, MembershipPhase};

pub use self::availability::Availability;
pub use self::builder::HistoryBuilder;
pub use self::claims::{Claim, PlacedRoles, Roles};
pub use self::commands::{Command, CommandKind};
pub use self::cuts::Cuts;
pub use self::events::{Assignment, Event, NodeDelay, Silence, TimedEvent};
pub use self::faults::{FaultCategory, FaultInForce, FaultSpan};
pub use self::nodes::Votes;
pub use self::observer::{NodeObserver, StateObserver};
pub use self::output::{
    BallotSpan, Countdown, CutSpan, Headline, HeadlineSeverity, History, Incident, IncidentCause,
    IncidentKind, IncidentPhase, IncidentStep, NamedKind, NodeLane, NodeSpan, NodeStatus, Outage,
    QuorumSpan, QuorumStatus, ResourceLane, RoleLane, RoleSpan, RoleStatus, Side, SidesSpan, Text,
    TextPart, WitnessSpan, WitnessStatus,
};
pub use self::record::{
    Delay, Fact, FailureDecision, Heartbeats, Member, MemberState, Membership, NodeRecords,
    NodeReport, Origin, Process, Record, RecordCursor, Replicated, Role, RoleResource, StopReason,
    Trigger, Version, Witness,
};
pub use self::recorder::Recorder;
pub use self::roles::AppliedFault;
pub use self::text::format_duration;

/// The name of the witness among the voters.
pub const WITNESS: &str = "witness";
