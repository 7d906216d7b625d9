//! Rules disabled on purpose to test the simulator: each invariant must be able to catch a
//! violation.
//!
//! The switches of [`EngineSabotage`] break the engine; those here break the world below it: a disk
//! that acknowledges too early, a monitor that drops reports, a witness that is not fenced. Only
//! tests set them, and a scenario whose witness is `trusted`.
//! R1 to R6 are the rules of docs/internals/witness.md.

use wolfden_engine::EngineSabotage;

/// The sabotage switches; all off by default.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sabotage {
    /// Rules of the engine.
    pub engine: EngineSabotage,
    /// A disk reports a write as durable before it is.
    pub persisted_before_durable: bool,
    /// A store is rolled back by one batch when its service dies.
    pub store_rolls_back: bool,
    /// A machine keeps an altered copy of the entries that it is sent.
    pub entries_altered: bool,
    /// A machine keeps an altered copy of the snapshot that it is sent.
    pub snapshot_altered: bool,
    /// Terminate reports success but stops nothing.
    pub terminate_ignored: bool,
    /// What Terminate reports is lost.
    pub terminate_report_lost: bool,
    /// A monitor reports Online at once, before the resource is.
    pub online_too_soon: bool,
    /// No watchdog kills a monitor whose resources outlive the node's lease.
    pub no_watchdog: bool,
    /// The watchdog reports a crash of the service before the resources have stopped.
    pub crash_reported_early: bool,
    /// An Online call runs on another machine that is not a possible owner, if there is one.
    pub calls_misrouted: bool,
    /// Replies to clients are lost.
    pub replies_lost: bool,
    /// Clients are answered twice.
    pub replies_twice: bool,
    /// The last delta of each update is lost.
    pub deltas_lost: bool,
    /// Clocks run three times as fast as the world.
    pub clocks_run_fast: bool,
    /// A service that sleeps until its next deadline is not woken.
    pub timers_lost: bool,
    /// A machine repeats its request to rejoin without waiting for the reply, and is given a second
    /// voter id.
    pub rejoins_twice: bool,
    /// The checker of restart thresholds dates a failure by its commit, which raises false alarms.
    pub failures_dated_by_commit: bool,
    /// A forced quorum numbers its lineage without the time, so an earlier force can win.
    pub lineages_ignore_time: bool,
    /// An older lineage may take a witness that a newer one has owned.
    pub witness_ignores_lineage: bool,
    /// R1: the new owner opens the previous owner's witness store instead of a copy.
    pub witness_shares_store: bool,
    /// R1: the new owner copies the store of the witness before it raises the epoch.
    pub witness_copies_first: bool,
    /// R2: no ownership check after a flush.
    pub witness_flushes_unchecked: bool,
    /// R3: no ownership check before a message.
    pub witness_sends_unchecked: bool,
    /// R5: a check requested by a leader always passes.
    pub witness_check_passes: bool,
    /// R6: continues after a failed check.
    pub witness_ignores_failed_check: bool,
}

impl From<EngineSabotage> for Sabotage {
    fn from(engine: EngineSabotage) -> Sabotage {
        Sabotage { engine, ..Sabotage::default() }
    }
}
