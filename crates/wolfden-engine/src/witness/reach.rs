//! Whether all voters reach the same witness (docs/internals/witness.md, "The same witness for
//! all").
//!
//! A path that is called shared may lead to another folder on each machine. Such a witness is safe,
//! but of no use: a survivor cannot take it over. So each node's driver looks at the device, the
//! drivers exchange their results, and the leader gives the witness a vote only when every voting
//! node that is up has seen the host's heartbeats on it. A node *confirms* the witness by seeing
//! such a heartbeat change.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::{Millis, NodeId};

use crate::DeviceRecord;
use crate::membership::lease::WitnessHealth;
use crate::quorum::Model;
use crate::replica::VoterId;
use crate::state::{ClusterState, NodeState};

/// How many times per detection time an unconfirmed witness is probed. This is twice the rate of
/// host heartbeats.
const PROBES_PER_DETECTION: u64 = 16;
/// The longest time between two probes of an unconfirmed witness.
const MAX_EARLY_PROBE_DELAY: Millis = Millis(1_000);
/// A problem is reported if the host heartbeat has not changed after this many probes, which take
/// three detection times.
const MAX_QUICK_PROBES: u32 = 48;

const OTHER_DEVICE: &str = "it finds no trace of the witness's host there, so the storage is not \
    shared or was emptied; mount the same file system on every node, or use `cluster quorum set \
    --cloud-witness`";
const NO_HEARTBEAT: &str = "it cannot see writes from the node that hosts the witness; check that \
    the storage is shared and not a copy";

/// Whether a node reaches the device on which the witness votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reach {
    Unconfirmed,
    /// It has seen the host heartbeat change, which a copy of the device does not show. This holds
    /// until the host changes.
    Confirmed,
    /// It reaches a device without the witness's store, although the witness is hosted.
    OtherDevice,
}

/// What one node has seen of the witness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachReport {
    /// The witness's voter id. A report about another voter is ignored.
    pub voter: VoterId,
    /// The host to which `reach` refers. Each new one has to be confirmed anew, or two nodes would
    /// each confirm a folder of their own.
    pub host: Option<NodeId>,
    pub reach: Reach,
    /// Why the node cannot use the witness at present.
    pub problem: Option<String>,
    /// The problem is that a lab or the simulator has cut the path to the device.
    pub is_cut: bool,
}

impl ReachReport {
    /// Whether the node is expected to confirm the witness soon.
    pub(crate) fn is_confirming(&self) -> bool {
        self.reach == Reach::Unconfirmed && self.problem.is_none()
    }
}

/// The last report of each node.
pub type ReachReports = VecMap<NodeId, ReachReport>;

/// What a node sees of a voter on the device, without owning it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WitnessObservation {
    NoStore,
    Store { host_heartbeat: Option<DeviceRecord> },
}

/// Why a probe has not seen the device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeFailure {
    pub problem: String,
    /// See [`ReachReport::is_cut`].
    pub is_cut: bool,
}

/// Turns a node's probes of one witness into its report.
#[derive(Clone, Debug)]
pub struct ReachCheck {
    report: ReachReport,
    /// The last heartbeat that was read from the current host.
    heartbeat: Option<DeviceRecord>,
    /// Probes of the hosted witness that have not confirmed it.
    unconfirmed_probes: u32,
}

impl ReachCheck {
    /// The time between probes, unless the witness has a new host or has yet to be confirmed.
    pub const IDLE_INTERVAL: Millis = Millis(3_000);

    /// The check of a witness that has not been probed yet.
    #[must_use]
    pub fn new(voter: VoterId) -> ReachCheck {
        let report = ReachReport {
            voter,
            host: None,
            reach: Reach::Unconfirmed,
            problem: None,
            is_cut: false,
        };
        ReachCheck { report, heartbeat: None, unconfirmed_probes: 0 }
    }

    /// For a copy of a running cluster: the check of a node that has confirmed this host.
    #[must_use]
    pub fn confirmed(voter: VoterId, host: NodeId) -> ReachCheck {
        let mut check = ReachCheck::new(voter);
        check.report.host = Some(host);
        check.report.reach = Reach::Confirmed;
        check
    }

    #[must_use]
    pub fn report(&self) -> &ReachReport {
        &self.report
    }

    /// Reports a problem until the next probe has finished.
    pub fn record_problem(&mut self, problem: String) {
        self.report.problem = Some(problem);
        self.report.is_cut = false;
    }

    /// When to probe again, if that is sooner than [`ReachCheck::IDLE_INTERVAL`].
    #[must_use]
    pub fn early_probe_delay(&self, state: &ClusterState) -> Option<Millis> {
        let delay = Millis(state.config.detection_time().0 / PROBES_PER_DETECTION);
        (self.report.host.is_some() && self.report.is_confirming())
            .then_some(delay.min(MAX_EARLY_PROBE_DELAY))
    }

    /// Updates the report with the result of a probe. The witness counts as hosted only while this
    /// node has quorum, because otherwise `host` may be long gone.
    pub fn record(
        &mut self,
        host: Option<NodeId>,
        is_quorate: bool,
        observation: Result<WitnessObservation, ProbeFailure>,
    ) {
        let report = &mut self.report;
        let was_hosted = host.is_some() && is_quorate;
        if report.host != host {
            report.host = host;
            report.reach = Reach::Unconfirmed;
            self.heartbeat = None;
            self.unconfirmed_probes = 0;
        }
        self.unconfirmed_probes =
            if was_hosted { self.unconfirmed_probes.saturating_add(1) } else { 0 };

        report.is_cut = observation.as_ref().is_err_and(|failure| failure.is_cut);
        report.problem = match observation {
            Err(failure) => Some(failure.problem),
            Ok(WitnessObservation::NoStore) if was_hosted => {
                if report.reach == Reach::Unconfirmed {
                    report.reach = Reach::OtherDevice;
                }
                Some(OTHER_DEVICE.to_owned())
            }
            Ok(WitnessObservation::NoStore) if report.reach == Reach::OtherDevice => {
                report.problem.take()
            }
            Ok(WitnessObservation::NoStore) => None,
            Ok(WitnessObservation::Store { host_heartbeat }) => {
                let host_heartbeat =
                    host_heartbeat.filter(|heartbeat| Some(heartbeat.node) == host);
                let has_changed = self.heartbeat.is_some()
                    && host_heartbeat.is_some()
                    && self.heartbeat != host_heartbeat;
                self.heartbeat = host_heartbeat.or(self.heartbeat);

                let is_confirmed = has_changed || report.reach == Reach::Confirmed;
                report.reach = if is_confirmed { Reach::Confirmed } else { Reach::Unconfirmed };
                (!is_confirmed && self.unconfirmed_probes >= MAX_QUICK_PROBES)
                    .then(|| NO_HEARTBEAT.to_owned())
            }
        };
    }
}

impl ClusterState {
    /// The nodes that are up and may need the witness, each with its report about the present one.
    /// Empty without a witness.
    #[must_use]
    pub fn witness_reach(&self, reports: &ReachReports) -> Vec<(NodeId, ReachReport)> {
        let Some(witness) = &self.quorum.witness else { return Vec::new() };
        let voter = witness.voter;
        let host = witness.host.map(|host| host.node);
        let with_report = |(id, reach, problem): (NodeId, Reach, Option<&String>)| {
            let is_cut = problem.is_some() && reports[&id].is_cut;
            (id, ReachReport { voter, host, reach, problem: problem.cloned(), is_cut })
        };
        self.reach_of_voters(reports).map(with_report).collect()
    }

    /// The same as a reach and a problem, without copying. The leader asks this at every step.
    fn reach_of_voters<'a>(
        &'a self,
        reports: &'a ReachReports,
    ) -> impl Iterator<Item = (NodeId, Reach, Option<&'a String>)> {
        let is_disk_only = self.quorum.model == Model::DiskOnly;
        self.nodes.values().filter_map(move |node| {
            let witness = self.quorum.witness.as_ref()?;
            let is_staying = node.state == NodeState::Up && !node.leaving;
            if !is_staying || !(is_disk_only || node.config.weight == 1) {
                return None;
            }

            let report = reports.get(&node.id).filter(|report| report.voter == witness.voter);
            let reach = report
                .filter(|report| report.host == witness.host.map(|host| host.node))
                .map_or(Reach::Unconfirmed, |report| report.reach);
            Some((node.id, reach, report.and_then(|report| report.problem.as_ref())))
        })
    }

    /// Whether a node that may need the witness is expected to confirm it soon.
    pub(crate) fn is_witness_being_confirmed(&self, reports: &ReachReports) -> bool {
        self.reach_of_voters(reports)
            .any(|(_, reach, problem)| reach == Reach::Unconfirmed && problem.is_none())
    }

    /// The nodes that have confirmed the witness on its current host, with or without a vote.
    pub fn nodes_confirming_witness(&self, reports: &ReachReports) -> impl Iterator<Item = NodeId> {
        let witness = self.quorum.witness.as_ref();
        let current = witness.map(|witness| (witness.voter, witness.host.map(|host| host.node)));
        let confirmed = reports.iter().filter(move |(_, report)| {
            report.reach == Reach::Confirmed && Some((report.voter, report.host)) == current
        });
        confirmed.map(|(id, _)| *id)
    }
}

/// A witness gets no vote until every voter has confirmed it, and counts as lost if any voter
/// reaches a different device.
pub(crate) fn limit_health(
    health: WitnessHealth,
    state: &ClusterState,
    reports: &ReachReports,
) -> WitnessHealth {
    if state.quorum.witness.is_none() {
        return health;
    }

    let has = |reach: Reach| state.reach_of_voters(reports).any(|(_, own, _)| own == reach);
    match health {
        _ if has(Reach::OtherDevice) => WitnessHealth::Lost,
        WitnessHealth::Healthy if has(Reach::Unconfirmed) => WitnessHealth::Unknown,
        WitnessHealth::Healthy | WitnessHealth::Unknown | WitnessHealth::Lost => health,
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::Time;

    use super::*;

    fn heartbeat(stamp: u64) -> Result<WitnessObservation, ProbeFailure> {
        let record = DeviceRecord {
            node: NodeId(1),
            voter: VoterId(1),
            incarnation: 1,
            stamp: Time(stamp),
            lacks_majority: false,
        };
        Ok(WitnessObservation::Store { host_heartbeat: Some(record) })
    }

    fn after(
        observations: impl IntoIterator<Item = (Option<u32>, Result<WitnessObservation, ProbeFailure>)>,
    ) -> (Reach, Option<String>) {
        let mut check = ReachCheck::new(VoterId(9));
        observations
            .into_iter()
            .for_each(|(host, observation)| check.record(host.map(NodeId), true, observation));
        (check.report.reach, check.report.problem)
    }

    #[test]
    fn only_a_heartbeat_that_changes_confirms_the_witness() {
        let nothing = |host| (host, Ok(WitnessObservation::NoStore));
        assert_eq!(
            after([nothing(None)]),
            (Reach::Unconfirmed, None),
            "the store is not created yet"
        );
        assert_eq!(after([nothing(Some(1))]), (Reach::OtherDevice, Some(OTHER_DEVICE.to_owned())));
        let copy = (0..MAX_QUICK_PROBES).map(|_| (Some(1), heartbeat(5)));
        assert_eq!(after(copy), (Reach::Unconfirmed, Some(NO_HEARTBEAT.to_owned())));
        assert_eq!(
            after([nothing(Some(1)), (Some(1), heartbeat(5)), (Some(1), heartbeat(6))]),
            (Reach::Confirmed, None)
        );
        let failure = ProbeFailure { problem: "cut".to_owned(), is_cut: true };
        let cut = [(Some(1), heartbeat(5)), (Some(1), heartbeat(6)), (Some(1), Err(failure))];
        assert_eq!(after(cut), (Reach::Confirmed, Some("cut".to_owned())));
        let moved = [
            (Some(1), heartbeat(5)),
            (Some(1), heartbeat(6)),
            (Some(2), heartbeat(7)),
            (Some(2), heartbeat(8)),
        ];
        assert_eq!(
            after(moved),
            (Reach::Unconfirmed, None),
            "node 2 hosts it, but writes elsewhere"
        );
    }
}
