//! A node that is no longer a member: it was evicted, its lineage was superseded, or its store was
//! rolled back.

use std::net::SocketAddr;
use std::time::Duration;

use wolfden_engine::state::{JoinClaim, NodeState};
use wolfden_engine::{Event, Lineage, Notice};

use super::{Input, Node, NodeExit, NodeParts, Phase, Rejoin};
use crate::net::join::{self, JoinError, JoinRequest};
use crate::net::peers::{Absence, ForcedPeer};
use crate::store::identity::Membership;

/// The id of the event that Windows logs on a node that is not a member of its cluster.
const NM_EVENT_NODE_NOT_MEMBER: u32 = 1093;

/// Pause after all sponsors have refused; an administrator may have fixed the cause by then.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const CABLE_POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Node {
    /// Tells the engine of a newer lineage, and remembers where one of its nodes listens.
    pub(super) fn on_forced_peer(&mut self, peer: ForcedPeer) {
        let ForcedPeer { lineage, name, address } = peer;
        let identity = &mut self.parts.identity;
        if lineage <= identity.lineage {
            return;
        }
        if !identity.extra_peers.contains(&address) {
            identity.extra_peers.insert(0, address);
            if self.rejoin_request.is_some() {
                self.request_rejoin(Duration::ZERO);
            }
        }
        self.step(Event::Superseded { lineage, reporter: Some(name) });
    }

    /// Records the newer lineage that has owned the witness, so that a force on this node exceeds it.
    pub(super) fn remember_witness_lineage(&mut self, lineage: Lineage) {
        let NodeParts { identity, store, directory, .. } = &mut self.parts;
        if lineage > identity.witness_lineage {
            identity.witness_lineage = lineage;
            store.save_identity(identity.clone(), directory.clone());
        }
    }

    /// Asks to rejoin with an empty store, because this one was superseded or rolled back. The engine
    /// has already terminated everything that ran here. The node answers requests meanwhile.
    pub(super) fn begin_rejoin(&mut self, lineage: Lineage) {
        // Persist this, so that a later start does not use the store either.
        let NodeParts { identity, store, directory, .. } = &mut self.parts;
        identity.is_rolled_back |= lineage == identity.lineage;
        identity.reported_lineage = lineage;
        store.save_identity(identity.clone(), directory.clone());

        // A later force may include a node that an earlier one has expelled.
        self.has_reported_expulsion = false;
        self.parts.peer_table.set_superseded_by(lineage);
        self.report_rejoining("it runs nothing, and is asking to join again");
        self.request_rejoin(Duration::ZERO);
    }

    /// Says in the log and in the node's status why it is not a member, unless that has not changed.
    fn report_rejoining(&mut self, progress: &str) {
        let identity = &self.parts.identity;
        let text = if identity.is_rolled_back {
            format!("the store of this node was rolled back to an earlier state; {progress}")
        } else {
            let lineage = identity.reported_lineage;
            format!("quorum was forced without this node (lineage {lineage}); {progress}")
        };

        let absence = Absence::Rejoining(text.clone());
        if self.parts.peer_table.absence().as_ref() != Some(&absence) {
            self.parts.log.warning("CS", text);
            self.parts.peer_table.set_absence(absence);
            self.notify_watchers();
        }
    }

    /// Starts a task that asks the other nodes after `delay`, and reports their answer. It replaces any
    /// earlier one.
    fn request_rejoin(&mut self, delay: Duration) {
        let sponsors = self.sponsors();
        let identity = self.parts.identity.clone();
        let inbox = self.parts.inbox.clone();
        let table = self.parts.peer_table.clone();
        let task = tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            // A cable that a lab has pulled still opens connections, and the sponsors do not know
            // about it.
            let address = identity.address.parse::<SocketAddr>();
            while address.as_ref().is_ok_and(|address| table.is_unplugged(address.ip())) {
                tokio::time::sleep(CABLE_POLL_INTERVAL).await;
            }

            // A rolled-back store may be an old image of a machine that is still running, so it must
            // not claim that machine's voter id.
            let voter = if identity.is_rolled_back { None } else { Some(identity.voter) };
            let request = JoinRequest {
                name: &identity.name,
                address: &identity.address,
                secrets: &identity.secrets(),
                claim: JoinClaim::Rejoining {
                    voter,
                    lineage: identity.newest_lineage(),
                    request: identity.incarnation,
                },
                former_cluster: Some(identity.cluster_id()),
            };
            // Ignored if the node has stopped.
            let _ = inbox.send(Input::RejoinAnswered(join::join(&sponsors, request).await)).await;
        });
        if let Some(earlier) = self.rejoin_request.replace(task.abort_handle()) {
            earlier.abort();
        }
    }

    /// Where to ask: the nodes that were met in a newer lineage, then those that were up, then the
    /// others.
    fn sponsors(&self) -> Vec<String> {
        let nodes = self.parts.engine.state().nodes.values();
        let mut others: Vec<_> = nodes.filter(|node| node.id != self.parts.metadata.node).collect();
        others.sort_by_key(|node| node.state != NodeState::Up);

        let mut sponsors = self.parts.identity.extra_peers.clone();
        let address_of = |node: &wolfden_engine::state::Node| {
            self.parts.peers.address(node.id).unwrap_or(node.config.address.clone())
        };
        // A node that has only just joined has no state, but knows its peers.
        for address in
            others.into_iter().map(address_of).chain(self.parts.identity.peer_addresses())
        {
            if !address.is_empty() && !sponsors.contains(&address) {
                sponsors.push(address);
            }
        }
        sponsors
    }

    pub(super) fn on_rejoin_answered(&mut self, result: Result<Membership, JoinError>) {
        match result {
            // A node that is stopping asks again at its next start.
            _ if self.phase != Phase::Running => {}
            // This node has learned of a later force in the meantime.
            Ok(membership) if membership.lineage < self.parts.identity.newest_lineage() => {}
            Ok(membership) => {
                let links = self.parts.peer_table.cuts();
                self.exit = NodeExit::Rejoin(Box::new(Rejoin { membership, links }));
                self.phase = Phase::MonitorsEnding;
            }
            Err(JoinError::Expelled(reason)) => {
                self.parts.peer_table.set_absence(Absence::Expelled(reason));
                self.report_expulsion();
            }
            Err(error) => {
                self.report_rejoining(&format!("it could not join again yet: {error}"));
                self.request_rejoin(RETRY_INTERVAL);
            }
        }
    }

    /// Emits a notice, once, if this node has been expelled.
    pub(super) fn report_expulsion(&mut self) {
        if self.has_reported_expulsion {
            return;
        }
        let Some(Absence::Expelled(reason)) = self.parts.peer_table.absence() else { return };
        self.has_reported_expulsion = true;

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
