//! Quarantine: a node that repeatedly drops out is barred from joining for a while (reference 7.7).
//!
//! `QuarantineThreshold` ungraceful departures within an hour trigger it. It lasts for
//! `QuarantineDuration` or until cleared. At most a quarter of the nodes are quarantined; of two or
//! three nodes, one.
//!
//! The leader never fences a node that it still hears, and a quarantined node cannot rejoin. So
//! such a node stops whatever it runs and reports that, and its groups move.

use wolfden_api::codes::events::EVENT_NODE_QUARANTINED;
use wolfden_api::shell;
use wolfden_api::{Level, Millis, NodeId, Refusal, Time};

use crate::Component;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, NodeState};

/// Departures are counted within this window.
const DEPARTURE_WINDOW: Millis = Millis::seconds(3600);
/// At most one node in this many is quarantined.
const NODES_PER_QUARANTINED: usize = 4;
/// The end time of a quarantine that must be cleared manually.
pub(in crate::state) const UNTIL_CLEARED: Time = Time(u64::MAX);

impl ClusterState {
    /// Records that a member fell silent, and quarantines it if that reaches QuarantineThreshold.
    pub(super) fn count_departure(&mut self, id: NodeId, effects: &mut Effects) {
        let at = effects.at;
        let threshold = usize::try_from(self.config.quarantine_threshold).unwrap_or(usize::MAX);
        let duration = self.config.quarantine_duration;
        let in_quarantine = self.nodes.values().filter(|n| n.quarantined_until.is_some()).count();
        let is_below_limit = in_quarantine < (self.nodes.len() / NODES_PER_QUARANTINED).max(1);

        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.departures.push_back(at);
        while node.departures.front().is_some_and(|first| at.since(*first) >= DEPARTURE_WINDOW) {
            node.departures.pop_front();
        }
        // Departures beyond the threshold are never needed.
        while node.departures.len() > threshold.max(1) {
            node.departures.pop_front();
        }

        if threshold == 0
            || node.departures.len() < threshold
            || !is_below_limit
            || node.quarantined_until.is_some()
        {
            return;
        }

        let until = duration.map_or(UNTIL_CLEARED, |d| at + d);
        node.quarantined_until = Some(until);
        let name = node.config.name.clone();
        let notice = effects.log_event::<EVENT_NODE_QUARANTINED>(&[
            &name,
            &threshold.to_string(),
            &describe_duration(duration),
        ]);
        notice.reasons = vec![
            format!("QuarantineThreshold is {threshold}"),
            format!(
                "cluster node start {} --clear-quarantine lets it rejoin immediately",
                shell::quote(&name)
            ),
        ];
    }

    /// Whether the node is in quarantine now.
    #[must_use]
    pub fn is_quarantined(&self, id: NodeId) -> bool {
        self.nodes.get(&id).is_some_and(|n| n.quarantined_until.is_some())
    }

    /// The log index at which a node went down, if its groups still wait for it to be fenced or for
    /// its isolation to end.
    pub(crate) fn unfenced_outage_index(&self, id: NodeId) -> Option<u64> {
        let node = self.nodes.get(&id).filter(|node| node.state == NodeState::Down)?;
        (!node.fenced || node.isolated_since.is_some()).then_some(node.down_at)
    }

    /// Fences a quarantined node that reports running nothing. It starts nothing before it rejoins,
    /// so the report is valid while `down_at` is unchanged.
    pub(in crate::state) fn on_node_self_fenced(
        &mut self,
        id: NodeId,
        down_at: u64,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if self.unfenced_outage_index(id) != Some(down_at) {
            return Ok(CommandOutput::Done);
        }

        self.leave_isolation(id, effects);
        let Some(node) = self.nodes.get_mut(&id) else { return Ok(CommandOutput::Done) };
        // Fencing the node again moves the groups that were isolated.
        node.fenced = false;
        let incarnation = node.incarnation;
        self.on_node_fenced(id, incarnation, down_at, Millis(0), effects)
    }

    /// The remaining quarantine of a node, as text for a notice.
    pub(crate) fn describe_quarantine_remaining(&self, id: NodeId) -> String {
        let until = self.nodes.get(&id).and_then(|node| node.quarantined_until);
        describe_duration(
            until.filter(|until| *until != UNTIL_CLEARED).map(|until| until.since(self.at)),
        )
    }

    /// Start-ClusterNode -ClearQuarantine.
    pub(in crate::state) fn clear_quarantine(
        &mut self,
        id: NodeId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let name = self.node(id)?.config.name.clone();
        let Some(node) = self.nodes.get_mut(&id) else { return Ok(CommandOutput::Done) };
        node.departures.clear();
        if node.quarantined_until.take().is_some() {
            effects.log_node(
                Level::Information,
                Component::Node,
                &name,
                format!("The quarantine of node '{name}' was cleared."),
            );
        }
        Ok(CommandOutput::Done)
    }

    /// Ends the quarantines that have expired.
    pub(in crate::state) fn expire_quarantines(&mut self, effects: &mut Effects) {
        let at = effects.at;
        for node in self.nodes.select_mut(|n| n.quarantined_until.is_some_and(|t| t <= at)) {
            node.quarantined_until = None;
            node.departures.clear();
            let name = node.config.name.clone();
            effects.log_node(
                Level::Information,
                Component::Node,
                &name,
                format!("The quarantine of node '{name}' is over."),
            );
        }
    }
}

fn describe_duration(duration: Option<Millis>) -> String {
    duration.map_or("until somebody clears it".to_owned(), |length| {
        format!("for {} s", length.0 / 1000)
    })
}
