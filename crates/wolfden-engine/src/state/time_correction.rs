//! Correcting cluster time after a leader whose clock was far ahead (see `consensus::clock`).
//!
//! All timestamps and deadlines in the state are in cluster time. When an entry's stamp shows that
//! cluster time was wrong, they are all shifted by the difference, so a half-elapsed delay stays
//! half elapsed. A forward jump is indistinguishable from downtime, so time simply advances and the
//! deadlines it passes become due. Each object is destructured exhaustively, so that a new field
//! cannot be missed.
//!
//! *Cluster time* is the clock of the replicated state, which follows the timestamps that the
//! leader puts on log entries.

use wolfden_api::{Level, Millis, Time};

use super::effects::Effects;
use super::limits::MAX_CLOCK_SKEW;
use super::model::cluster_state::{ClusterState, Group, Node, Resource};
use super::nodes::cold_start::ColdStart;
use super::nodes::quarantine::UNTIL_CLEARED;
use super::nodes::quorum::WitnessHost;
use super::policy::memory_capacity::Capacity;
use crate::notice::Component;

impl ClusterState {
    /// Advances cluster time to an entry's timestamp. If that is a backward correction, shifts all
    /// stored times and returns its size.
    pub(super) fn advance_time(&mut self, stamp: Time) -> Option<Millis> {
        let ahead = self.at.since(stamp);
        if ahead <= MAX_CLOCK_SKEW {
            self.at = self.at.max(stamp);
            return None;
        }

        self.at = stamp;
        for node in self.nodes.values_mut() {
            correct_node(node, ahead);
        }
        for group in self.groups.values_mut() {
            correct_group(group, ahead, stamp);
        }
        for resource in self.resources.values_mut() {
            correct_resource(resource, ahead);
        }

        if let Some(WitnessHost { since, .. }) =
            self.quorum.witness.as_mut().and_then(|w| w.host.as_mut())
        {
            *since = *since - ahead;
        }
        let ColdStart { wait_until, last_start: _, kept_offline: _, waiting: _, started: _ } =
            &mut self.cold_start;
        let Capacity { balance_at, preempted: _, balances_since: _ } = &mut self.capacity;
        let times =
            [wait_until, balance_at, &mut self.shutdown.wait_until, &mut self.last_eviction_at];
        for at in times.into_iter().flatten() {
            *at = *at - ahead;
        }
        Some(ahead)
    }

    /// Logs a correction, to explain why later events have earlier times.
    pub(super) fn log_time_correction(ahead: Millis, effects: &mut Effects) {
        let text = format!(
            "Cluster time was {} s ahead of the clocks of the nodes and has been corrected.",
            ahead.0 / 1000
        );
        effects.log(Level::Warning, Component::Cs, None, text).reasons =
            vec!["a node whose clock was wrong has led the cluster".to_owned()];
    }
}

/// Moves the node's times back by `ahead`. `down_at` is a log index and `UNTIL_CLEARED` marks a
/// quarantine without an end, so neither is shifted.
fn correct_node(node: &mut Node, ahead: Millis) {
    let Node {
        departures,
        quarantined_until,
        leaving_until,
        isolated_since,
        id: _,
        config: _,
        voter: _,
        incarnation: _,
        state: _,
        paused: _,
        fenced: _,
        down_at: _,
        removal_cause: _,
        admitted_at: _,
        join_request: _,
        leaving: _,
        evicting: _,
        drained: _,
        drain: _,
        drain_target: _,
        is_drain_forced: _,
        has_disk_connectivity: _,
        program_version: _,
        utc_offset_minutes: _,
        origin: _,
    } = node;

    for at in departures.iter_mut().chain(leaving_until).chain(isolated_since) {
        *at = *at - ahead;
    }
    if let Some(until) = quarantined_until.as_mut().filter(|until| **until != UNTIL_CLEARED) {
        *until = *until - ahead;
    }
}

fn correct_group(group: &mut Group, ahead: Millis, now: Time) {
    let Group {
        failovers,
        start_at,
        starting_since,
        failback_at,
        id: _,
        config: _,
        resources: _,
        owner: _,
        moving: _,
        deleting: _,
        is_unsharing: _,
        held: _,
        awaits_host: _,
        failback_suspended: _,
        drain: _,
        source_node: _,
        state_sequence: _,
        counted_state: _,
        origin: _,
        requested_at: _,
    } = group;

    for at in failovers.iter_mut().chain(start_at).chain(starting_since) {
        *at = *at - ahead;
    }
    // The failback time came from a wrong clock, so evaluate the window again.
    *failback_at = failback_at.map(|_| now);
}

/// Moves the resource's timestamps and deadlines back by `ahead`.
fn correct_resource(resource: &mut Resource, ahead: Millis) {
    let Resource {
        since,
        failures,
        restart_at,
        declined_since,
        offline_retry_at,
        retry_at,
        id: _,
        group: _,
        config: _,
        spec: _,
        is_storage: _,
        state: _,
        generation: _,
        checkpoint: _,
        failing: _,
        is_restart_requested: _,
        last_cause: _,
        early_failure: _,
        has_embedded_failure: _,
        locked: _,
        cancelled: _,
        library_errors: _,
        options: _,
        details: _,
        state_sequence: _,
        counted_state: _,
        registered_name: _,
        origin: _,
    } = resource;

    let times = failures
        .iter_mut()
        .chain([since])
        .chain([restart_at, retry_at, declined_since, offline_retry_at].into_iter().flatten());
    for at in times {
        *at = *at - ahead;
    }
}
