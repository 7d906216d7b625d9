//! Force quorum and prevent quorum (reference 7.6, docs/internals/witness.md).
//!
//! A node started with force quorum begins a new *lineage*: its store is authoritative, and it
//! raises a number that every message carries. A node that receives a lower number rejects the
//! message and replies with its own. One that receives a higher number has been superseded (event
//! 5396): it terminates everything, sets its store aside, and rejoins with an empty one. Without
//! the number, restarted old stores could form a second majority.
//!
//! A node started with prevent quorum can join a cluster but not form one: it neither votes nor
//! leads until it is a member.

use wolfden_api::NodeId;
use wolfden_api::codes::events::{CS_EVENT_INCONSISTENCY_HALT, TWO_PARTITIONS_HAVE_QUORUM};

use crate::Lineage;
use crate::config::EngineConfig;
use crate::consensus::proposals::PendingRequests;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::Effect;
use crate::outbox::Outbox;
use crate::replica::{MessageKind, RaftMessage};
use crate::state::{Command, NodeCommand};

/// This node's status regarding force quorum, prevent quorum and rejoining.
#[derive(Debug)]
pub(crate) struct LineageStatus {
    /// Set when this node must discard its store and rejoin.
    rejoining: Option<Rejoining>,
    /// Prevent quorum is in force: this incarnation has not been a member yet.
    is_quorum_prevented: bool,
    /// The request that makes force quorum part of the state.
    force_quorum_request: Option<u64>,
}

/// State of a node that must rejoin: its lineage was superseded, or its store was rolled back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Rejoining {
    /// The lineage that has quorum now, and the node that reported it. `None` if that lineage has
    /// evicted this node, which then stays out.
    target: Option<(Lineage, NodeId)>,
    /// `Effect::Rejoin` has been emitted.
    is_driver_notified: bool,
}

impl LineageStatus {
    pub(super) fn new(config: &EngineConfig) -> LineageStatus {
        LineageStatus {
            rejoining: None,
            is_quorum_prevented: config.prevent_quorum,
            force_quorum_request: None,
        }
    }

    pub(crate) fn is_rejoining(&self) -> bool {
        self.rejoining.is_some()
    }

    pub(crate) fn is_quorum_prevented(&self) -> bool {
        self.is_quorum_prevented
    }

    /// Starts rejoining because `via` belongs to a newer lineage.
    pub(super) fn on_superseded(
        &mut self,
        cx: &Context,
        via: NodeId,
        lineage: Lineage,
        out: &mut Outbox,
    ) {
        if self.rejoining.is_none() {
            self.rejoining =
                Some(Rejoining { target: Some((lineage, via)), is_driver_notified: false });
            let name = cx.state().node_name(via);
            let own_lineage = cx.config().lineage;
            let detail =
                format!("'{name}' belongs to lineage {lineage}, this node to {own_lineage}");
            out.notice(cx.event_notice::<TWO_PARTITIONS_HAVE_QUORUM>(&[&detail]));
        }
    }

    /// Gives up everything as for a rejoin, but stays out.
    pub(super) fn on_expelled(&mut self) {
        self.rejoining.get_or_insert(Rejoining { target: None, is_driver_notified: false });
    }

    /// Starts rejoining because `via` has seen this store at a later position. Returns false if
    /// this node is already rejoining.
    pub(super) fn on_rollback_detected(
        &mut self,
        cx: &Context,
        via: NodeId,
        out: &mut Outbox,
    ) -> bool {
        if self.rejoining.is_some() {
            return false;
        }

        self.rejoining =
            Some(Rejoining { target: Some((cx.config().lineage, via)), is_driver_notified: false });
        let name = cx.state().node_name(via);
        let error = format!("'{name}' has seen it at a later log position");
        out.notice(cx.event_notice::<CS_EVENT_INCONSISTENCY_HALT>(&[&error]));
        true
    }

    /// Whether this node has to rejoin, and the driver has not been notified yet.
    pub(crate) fn is_rejoin_due(&self) -> bool {
        self.rejoining.is_some_and(|rejoining| !rejoining.is_driver_notified)
    }

    /// Emits `Effect::Rejoin`. Nothing may be running any more.
    pub(super) fn rejoin(&mut self, out: &mut Outbox) {
        if let Some(Rejoining { target, is_driver_notified }) = &mut self.rejoining {
            *is_driver_notified = true;
            out.extend(target.map(|(lineage, via)| Effect::Rejoin { lineage, via }));
        }
    }

    /// Ends prevent quorum once this node has joined, and makes force quorum part of the state.
    pub(super) fn update(
        &mut self,
        cx: &Context,
        may_run: bool,
        replicas: &mut Replicas,
        requests: &mut PendingRequests,
    ) {
        if self.is_quorum_prevented && may_run && cx.is_member() {
            self.is_quorum_prevented = false;
            replicas.own_mut().set_may_lead(true);
        }

        let is_in_flight =
            self.force_quorum_request.is_some_and(|sequence| requests.is_pending(sequence));
        if cx.config().forced
            && !is_in_flight
            && replicas.is_leader()
            && cx.state().quorum.lineage < cx.config().lineage
        {
            let node = cx.node();
            let incarnation = cx.incarnation();
            let lineage = cx.config().lineage;
            self.force_quorum_request =
                Some(requests.add(Command::Node(NodeCommand::QuorumForced {
                    node,
                    incarnation,
                    lineage,
                })));
        }
    }

    /// Whether prevent quorum blocks this message: the node neither votes nor accepts leadership.
    pub(crate) fn is_blocked_by_prevent_quorum(&self, message: &RaftMessage) -> bool {
        let is_vote = matches!(
            message.kind,
            MessageKind::RequestVote | MessageKind::RequestPreVote | MessageKind::TimeoutNow
        );
        self.is_quorum_prevented && is_vote
    }
}
