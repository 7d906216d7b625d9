//! Whether all voters reach the same witness (docs/internals/witness.md, "The same witness for
//! all").
//!
//! A path that is called shared may lead to another folder on each machine. Such a witness is safe,
//! but of no use: a survivor cannot take it over. So each node's driver looks at the device, the
//! drivers exchange their results, and the leader gives the witness a vote only when every voting
//! node that is up has seen the host's heartbeats on it. The simulator has one device for all nodes
//! and reports nothing.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

use crate::membership::lease::WitnessHealth;
use crate::quorum::Model;
use crate::replica::VoterId;
use crate::state::ClusterState;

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
}

/// The last report of each node.
pub type ReachReports = VecMap<NodeId, ReachReport>;

impl ClusterState {
    /// The nodes that are up and may need the witness, each with its report about the present one.
    /// Empty without a witness.
    #[must_use]
    pub fn witness_reach(&self, reports: &ReachReports) -> Vec<(NodeId, ReachReport)> {
        let Some(witness) = &self.quorum.witness else { return Vec::new() };
        let voter = witness.voter;
        let host = witness.host.map(|host| host.node);
        let may_need_it = |id: &NodeId| {
            self.quorum.model == Model::DiskOnly
                || self.nodes.get(id).is_some_and(|node| node.config.weight == 1)
        };

        let with_report = |id: NodeId| {
            let report = reports.get(&id).filter(|report| report.voter == voter);
            let reach = report
                .filter(|report| report.host == host)
                .map_or(Reach::Unconfirmed, |report| report.reach);
            let problem = report.and_then(|report| report.problem.clone());
            (id, ReachReport { voter, host, reach, problem })
        };
        self.up_nodes().iter().copied().filter(may_need_it).map(with_report).collect()
    }
}

/// A witness gets no vote until every voter has confirmed it, and counts as lost if any voter
/// reaches a different device.
pub(crate) fn limit_health(
    health: WitnessHealth,
    state: &ClusterState,
    reports: &ReachReports,
) -> WitnessHealth {
    let reaches = state.witness_reach(reports);
    let has = |reach: Reach| reaches.iter().any(|(_, report)| report.reach == reach);
    match health {
        _ if has(Reach::OtherDevice) => WitnessHealth::Lost,
        WitnessHealth::Healthy if has(Reach::Unconfirmed) => WitnessHealth::Unknown,
        WitnessHealth::Healthy | WitnessHealth::Unknown | WitnessHealth::Lost => health,
    }
}
