//! The initial configuration of an engine.

use wolfden_api::NodeId;

use crate::replica::{Sabotage, VoterId};
use crate::{Lineage, SharedApplyCache};

/// The identity and start-up options of an engine.
#[derive(Clone, Debug, PartialEq)]
pub struct EngineConfig {
    pub node: NodeId,
    /// Its store's voter id.
    pub voter: VoterId,
    /// Identifies this run of the service: different at each start, never 0.
    pub incarnation: u64,
    /// Where other nodes reach it.
    pub address: String,
    /// Its addresses, one per network, as in `127.1.0.1/16`. If empty, it has only the address
    /// above.
    pub interfaces: Vec<String>,
    /// The program version, for display.
    pub version: String,
    /// Seeds the election timeouts; the same on all nodes of a cluster.
    pub seed: u64,
    /// The lineage of its store.
    pub lineage: Lineage,
    /// This incarnation was started with force quorum: its store was made a cluster of its own, in
    /// a new lineage.
    pub forced: bool,
    /// This incarnation was started with prevent quorum: it neither votes nor leads until it has
    /// joined.
    pub prevent_quorum: bool,
    /// Rules deliberately disabled to test the simulator.
    #[doc(hidden)]
    pub sabotage: EngineSabotage,
}

/// How an engine applies committed entries.
#[derive(Clone, Debug)]
pub enum ApplyMode {
    /// Applies each entry itself, and emits an [`Effect::Updated`](crate::Effect::Updated) for each
    /// command. The service uses this mode.
    Normal,
    /// As `Normal`, and the state after each entry or snapshot is emitted as
    /// [`Effect::Applied`](crate::Effect::Applied).
    Traced,
    /// Reuses the result of another engine in this process that has applied the entry. Commands
    /// yield no updates.
    Shared(SharedApplyCache),
}

/// Each switch disables one rule, to prove that the simulator detects the violation. The grace
/// rules G1 to G8 are defined in docs/internals/membership.md.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EngineSabotage {
    /// Rules of the replica.
    pub replica: Sabotage,
    /// The leader does not wait for the fence delay before groups move.
    pub no_fence_delay: bool,
    /// A node ignores lease expiry.
    pub ignore_lease: bool,
    /// Clients are answered when their command is proposed.
    pub reply_before_commit: bool,
    /// Timed-out requests are reported as having changed nothing.
    pub unknown_is_refused: bool,
    /// Reads return local state and report it as current.
    pub skip_read_index: bool,
    /// The witness confirms reads without checking its device.
    pub witness_reads_unchecked: bool,
    /// A new host ignores that the previous one could rely on the witness until the takeover.
    pub forget_takeover: bool,
    /// Cluster time is never corrected.
    pub trust_every_clock: bool,
    /// Rolled-back stores are trusted.
    pub trust_rolled_back_stores: bool,
    /// A node without a vote never campaigns, even if no voter has its entries.
    pub no_learner_campaign: bool,
    /// Entries are sent to a file share witness before they are durable on the leader.
    pub share_runs_ahead: bool,
    /// A node's arbitration backoff continues when quorum returns, and when quorum comes to depend
    /// on the witness.
    pub keep_backoff: bool,
    /// G1: the grant of any one voter extends grace.
    pub grace_without_majority: bool,
    /// G2: the leader fences without regard to grace requests on the quorum device.
    pub ignore_device_grants: bool,
    /// G2: the leader fences without regard to the grace that nodes have granted.
    pub ignore_node_grants: bool,
    /// G2: the leader fences by reports that were made before grace would have ended.
    pub trust_old_reports: bool,
    /// G3: votes change although a node that may run something has missed the last change.
    pub votes_run_ahead: bool,
    /// G6: a member that has lost its grace begins another without an admission.
    pub grace_without_admission: bool,
    /// G7: a node that misses a neighbour keeps running for the longest timeout.
    pub ignore_missed_neighbour: bool,
    /// G7: the leader uses a neighbour's timeout without that neighbour's report.
    pub fence_without_neighbour: bool,
    /// G7: a node that has been removed ignores new neighbours and shorter timeouts.
    pub keep_deadline_after_removal: bool,
    /// G8: a stop report still counts after its node was admitted again.
    pub trust_old_stop_reports: bool,
    /// G8: the resiliency period of isolated groups counts from the stop report.
    pub isolation_from_stop_report: bool,
    /// A shortened timeout counts although a node that may run something has missed the change.
    pub forget_timeouts_early: bool,
    /// Nodes are pruned before the connectivity graph has settled.
    pub prune_at_once: bool,
    /// G8: a node reports that it runs nothing before its resources have terminated.
    pub self_fence_while_running: bool,
    /// After the entry at this index, node 2 has a different cluster time, until the next entry
    /// overwrites it.
    pub diverge_at: Option<u64>,
    /// After the entry at this index, the typed configuration of every node differs from the
    /// registry.
    pub stale_cache_at: Option<u64>,
    /// A node keeps its shared volumes when its lease and its grace have ended.
    pub volumes_ignore_lease: bool,
    /// A witness whose location has changed keeps its voter id.
    pub moved_witness_keeps_vote: bool,
}
