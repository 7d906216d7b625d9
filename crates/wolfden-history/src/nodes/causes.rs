//! Infers which fault has cost a node its contact with the cluster. No node can record that: it sees
//! only silence.

use super::NodeTrack;
use crate::cuts::Cuts;
use crate::events::Event;
use crate::fold::HistoryState;
use crate::incidents::ActiveCut;
use crate::output::NodeStatus;

impl HistoryState {
    /// Assigns a node that has lost contact to the incident that explains the loss, or to a new one
    /// if no fault is known. `before` is the node's previous status.
    pub(crate) fn incident_of_node(&mut self, name: &str, before: NodeStatus) -> u64 {
        let node = &self.nodes[name];
        let has_own_fault = node.is_ended()
            || node.is_frozen()
            || !matches!(before, NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace)
            || node.status() == Some(NodeStatus::Unknown);
        let own_incident = if has_own_fault { node.incident } else { None };
        let forcing_incident =
            if self.is_superseded(node) { self.incidents.forcing_incident } else { None };
        // The losing side of a split brain stands down when a repair lets it reach the other side.
        let repair = self
            .incidents
            .if_kept(node.repair)
            .filter(|repair| node.split_incident.is_some_and(|split| *repair > split));
        let number = own_incident
            .or(self.incidents.quorum_incident)
            .or(repair)
            .or_else(|| self.fault_that_isolates(name))
            .or(forcing_incident);

        // A node notices the end of its lease only after it is thawed.
        let number = number.or_else(|| self.incidents.just_repaired(self.now));
        let number = number.unwrap_or_else(|| {
            let event = Event::LostContact { node: Some(name.to_owned()), delay: None };
            self.incidents.add_cause(self.now, event)
        });

        if let Some(node) = self.nodes.get_mut(name) {
            node.incident = Some(number);
            if !has_own_fault && repair.is_none() {
                node.repair = None;
            }
        }
        number
    }

    /// Whether a forced quorum has superseded the store that a node last reported.
    pub(super) fn is_superseded(&self, node: &NodeTrack) -> bool {
        let newest = self
            .nodes
            .values()
            .filter_map(|other| other.report.as_ref())
            .map(|report| report.lineage)
            .max();
        node.report.as_ref().is_some_and(|report| Some(report.lineage) < newest)
    }

    /// The incident of the fault that has most likely cost a running node its contact with the
    /// cluster.
    pub(crate) fn fault_that_isolates(&self, name: &str) -> Option<u64> {
        let (detection_ms, grace_ms) = self
            .membership()
            .map_or((0, 0), |membership| (membership.detection_ms, membership.grace_ms));
        let report = self.nodes.get(name).and_then(NodeTrack::current_report);
        let is_unplugged = report.is_some_and(|report| report.is_cut_off_from_clients);

        let is_own_link = |(from, to): &(String, String)| {
            (from == name || to == name) && self.is_running(from) && self.is_running(to)
        };
        let affects_node = |cut: &&ActiveCut| {
            cut.cuts.faults.links.iter().any(is_own_link)
                || (is_unplugged && cut.cuts.unplugged_nodes().iter().any(|node| *node == name))
        };
        // A cut takes the detection time to be noticed, and as long again to be resolved. The node
        // has survived older ones.
        let is_taking_effect =
            |cut: &&ActiveCut| self.now <= cut.since + 2 * detection_ms + grace_ms;

        let latest_cut =
            self.incidents.active_cuts.iter().filter(affects_node).rfind(is_taking_effect);
        latest_cut.map(|cut| cut.incident).or_else(|| self.latest_fault_in_force())
    }

    /// The latest incident whose fault has not been repaired, and can affect membership or quorum.
    pub(crate) fn latest_fault_in_force(&self) -> Option<u64> {
        self.incidents.if_kept(self.faults_in_force().max())
    }

    /// Includes the start of a node that has not joined yet.
    pub(super) fn faults_in_force(&self) -> impl Iterator<Item = u64> {
        let is_faulty =
            |node: &&NodeTrack| node.is_unhealthy() && node.status() != Some(NodeStatus::Evicted);
        let node_incidents = self.nodes.values().filter(is_faulty).filter_map(|node| node.incident);
        let cuts =
            self.incidents.active_cuts.iter().filter(|cut| self.can_affect_quorum(&cut.cuts));
        let links = self.incidents.impaired_links.values().copied();
        node_incidents.chain(cuts.map(|cut| cut.incident)).chain(links)
    }

    fn can_affect_quorum(&self, cuts: &Cuts) -> bool {
        let partial_links = cuts.partial_links();
        let mut links = cuts.faults.links.iter().chain(&partial_links);
        let affects_network = links.any(|(from, to)| self.is_running(from) && self.is_running(to))
            || cuts.unplugged_nodes().iter().any(|node| self.is_running(node));
        let affects_storage = !cuts.faults.devices.is_empty()
            || cuts.faults.storage.iter().any(|node| self.is_running(node));
        let has_witness = self.membership().is_some_and(|membership| membership.witness.is_some());
        let affects_storage = affects_storage || !cuts.site_links.is_empty();
        affects_network || (affects_storage && has_witness) || !cuts.sites.is_empty()
    }

    fn is_running(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|node| !node.is_ended())
    }
}
