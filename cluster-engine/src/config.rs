//! The initial configuration of an engine.

use crate::replica::{Sabotage, VoterId};
use crate::state::FunctionalLevel;
use crate::{Lineage, NodeId};

/// Who this engine is.
#[derive(Clone, Debug, PartialEq)]
pub struct EngineConfig {
    pub node: NodeId,
    /// The id of its store as a voter.
    pub voter: VoterId,
    /// Identifies this run of the service: different at each start, never 0.
    pub incarnation: u64,
    /// Where other nodes reach it.
    pub address: String,
    /// Its addresses, each on a network of its own, as in `127.1.0.1/16`. None: it has the one above alone.
    pub interfaces: Vec<String>,
    /// The version of the program, for people.
    pub version: String,
    /// The highest level that the program supports: [`FunctionalLevel::OWN`], except in upgrade tests.
    pub level: FunctionalLevel,
    /// What election time-outs are drawn from; the same on all nodes of a cluster.
    pub seed: u64,
    /// The lineage of its store.
    pub lineage: Lineage,
    /// This incarnation was started with force quorum: its store was made a cluster of its own, in a new lineage.
    pub forced: bool,
    /// This incarnation was started with prevent quorum: it may join, and neither votes nor leads before it has.
    pub prevent_quorum: bool,
    /// Rules taken out on purpose, for tests of the simulator.
    #[doc(hidden)]
    pub sabotage: EngineSabotage,
}

/// Each switch takes out one rule, so that the simulator can prove that it would notice.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EngineSabotage {
    /// Rules of the replica.
    pub replica: Sabotage,
    /// The leader does not wait for T2 before groups move.
    pub no_fence_delay: bool,
    /// A node whose lease ran out goes on.
    pub ignore_lease: bool,
    /// A node that got its lease back does not wait until its state is fresh.
    pub trust_stale_state: bool,
    /// Clients are answered when their command is proposed.
    pub answer_before_commit: bool,
    /// Clients whose time is over are told that nothing was changed.
    pub unknown_is_refused: bool,
    /// Clients read what this node knows, and are told that it is current.
    pub read_without_asking: bool,
    /// The witness confirms reads without a look at its device.
    pub witness_reads_unchecked: bool,
    /// R5: the host of the witness counts on it without having checked the ownership.
    pub witness_lease_unchecked: bool,
    /// A new host forgets that the former one could count on the witness until it was taken over.
    pub forget_takeover: bool,
    /// Messages of an older lineage are listened to.
    pub ignore_lineage: bool,
    /// Cluster time is never corrected.
    pub trust_every_clock: bool,
    /// Stores that hold less than they held before are believed.
    pub believe_everybody: bool,
}
