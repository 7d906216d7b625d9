//! A node that is no longer a member: it was evicted, its lineage was superseded, or its store was
//! rolled back.

use wolfden_api::NodeId;
use wolfden_engine::state::NodeState;
use wolfden_engine::{Event, Lineage, Notice};

use super::{Node, Phase, Rejoin};
use crate::net::wire::Expulsion;

/// The id of the event that Windows logs on a node that is not a member of its cluster.
const NM_EVENT_NODE_NOT_MEMBER: u32 = 1093;

impl Node {
    /// Shuts down in order to rejoin with an empty store: this one belongs to a superseded lineage,
    /// or was rolled back. The engine has already terminated everything that ran here.
    pub(super) fn begin_rejoin(&mut self, lineage: Lineage, via: NodeId) {
        let nodes = &self.parts.engine.state().nodes;
        let address_of = |node: &NodeId| {
            let committed = if *node == via {
                None
            } else {
                nodes.get(node).map(|member| member.config.address.clone())
            };
            self.parts.peers.address(*node).or(committed).filter(|address| !address.is_empty())
        };
        let is_up =
            |node: &NodeId| nodes.get(node).is_some_and(|member| member.state == NodeState::Up);

        // Sponsors: the reporting node first, then those that were up, then the others.
        let mut others: Vec<NodeId> = nodes
            .keys()
            .copied()
            .filter(|node| *node != via && *node != self.parts.metadata.node)
            .collect();
        others.sort_by_key(|node| !is_up(node));
        let sponsors: Vec<String> =
            std::iter::once(via).chain(others).filter_map(|node| address_of(&node)).collect();

        let reason = if lineage == self.parts.identity.lineage {
            // Persist this, so that a later start does not use the store either.
            self.parts.identity.is_rolled_back = true;
            self.parts
                .store
                .save_identity(self.parts.identity.clone(), self.parts.directory.clone());
            "the store of this node was rolled back to an earlier state".to_owned()
        } else {
            format!("quorum was forced elsewhere (lineage {lineage})")
        };
        let text = format!(
            "{reason}; this node puts its store aside and joins again through {}",
            sponsors.join(", ")
        );
        self.parts.log.warning("CS", text);

        let links = self.parts.peer_table.cuts();
        self.rejoin = Some(Rejoin { lineage, sponsors, links });

        match self.phase {
            Phase::Running | Phase::Stopping => self.phase = Phase::MonitorsEnding,
            Phase::MonitorsEnding | Phase::MonitorsKilled => {}
        }
    }

    /// Emits a notice, once, if this node has been expelled. A node that has missed a forced quorum
    /// also stops its resources; any other has no lease.
    pub(super) fn report_expulsion(&mut self) {
        if self.has_reported_expulsion {
            return;
        }
        let Some(Expulsion { reason, is_superseded }) = self.parts.peer_table.expelled() else {
            return;
        };
        self.has_reported_expulsion = true;
        if is_superseded {
            self.step(Event::Expelled);
        }

        let name = self.parts.metadata.name.clone();
        let cluster = self.parts.engine.state().config.name.clone();
        if !self.parts.metadata.lab {
            // For whoever has just started the service in a terminal.
            tracing::warn!("this node is no longer a member: {reason}");
        }
        let now = self.parts.clock.wall_time();
        self.emit_notice(
            Notice::from_event::<NM_EVENT_NODE_NOT_MEMBER>(now, &[&name, &cluster, &reason]).into(),
        );
        self.notify_watchers();
    }
}
