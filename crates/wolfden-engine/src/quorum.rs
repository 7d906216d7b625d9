//! The arithmetic of quorum: who votes, how many votes are needed, and what a failure leaves behind
//! (reference 07).
//!
//! A failover cluster may run in only one place. A partition therefore continues only while it
//! holds a strict majority of the votes in the last agreed configuration, which two partitions
//! cannot both do. Everything here follows from that rule. It is pure arithmetic, with no time,
//! messages or state, and gives the same results on every replica.
//!
//! | module | what it holds |
//! |---|---|
//! | `model` | the quorum models and [`Votes`]: the last agreed configuration |
//! | `rules` | how many votes are needed, who keeps quorum, and how votes move with the membership |
//! | `pruning` | which nodes continue when they cannot all reach each other |
//! | `explain` | a description of the votes in prose |
//! | `layout` | a whole configuration, with weights and sites |
//! | `survival_table` | the failures of a layout: a table of survivors |
//! | `advice` | which layout would survive most |
//!
//! A membership change goes through these in order. The survivors call [`quorum_status`]; a
//! partition that is [`QuorumStatus::Quorate`] computes its target with [`rebalance`] and goes
//! there one vote at a time with [`next_change`]. Each change is an entry of the replicated log.
//!
//! Deliberately absent: forced quorum, which sets these rules aside on purpose (reference 7.6);
//! and arbitration itself, which takes time and belongs to code with a clock.

mod advice;
mod explain;
mod layout;
mod model;
mod pruning;
mod rules;
mod survival_table;

pub use advice::{Advice, Candidate, Score, advise};
pub use explain::{NoVote, explain, explain_last_known, explain_present};
pub use layout::{Layout, LayoutNode};
pub use model::{
    HYBRID_SIZE, LEGACY_SIZE, Model, NODE_MAJORITY_SIZE, NodeVote, UnknownModelError, Voter, Votes,
    VotesError, WitnessVote,
};
pub use pruning::{ConnectivityGraph, MembershipView, NodeSet, surviving_set};
pub use rules::{
    Change, QuorumStatus, WitnessAccess, leave, next_change, quorum_status, rebalance, votes_needed,
};
pub use survival_table::{
    MAX_NODES, SequentialFailures, Side, SimultaneousFailures, SiteFailure, SiteFailureKind, Split,
    SurvivalTable, explore_layout,
};
