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

use wolfden_api::codes::events::{CS_EVENT_INCONSISTENCY_HALT, TWO_PARTITIONS_HAVE_QUORUM};
use wolfden_api::{NodeId, Time};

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
    /// The newest lineage that this node knows.
    lineage: Lineage,
    /// The lineage of the last `Effect::Rejoin`, if one has been emitted.
    announced: Option<Lineage>,
    /// When this node learned that it has to rejoin.
    since: Time,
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

    pub(crate) fn rejoining_since(&self) -> Option<Time> {
        self.rejoining.map(|rejoining| rejoining.since)
    }

    pub(crate) fn is_quorum_prevented(&self) -> bool {
        self.is_quorum_prevented
    }

    /// The newest lineage that this node knows: its own, unless it was superseded.
    pub(super) fn newest(&self, cx: &Context) -> Lineage {
        self.rejoining.map_or(cx.config().lineage, |rejoining| rejoining.lineage)
    }

    /// Starts rejoining if `lineage` is newer than any that this node knows.
    pub(super) fn on_superseded(
        &mut self,
        cx: &Context,
        reporter: Option<&str>,
        lineage: Lineage,
        out: &mut Outbox,
    ) {
        if lineage <= self.newest(cx) {
            return;
        }
        self.rejoining
            .get_or_insert(Rejoining { lineage, announced: None, since: cx.now() })
            .lineage = lineage;

        let reporter = reporter.map_or("another node".to_owned(), |name| format!("'{name}'"));
        let own_lineage = cx.config().lineage;
        let detail =
            format!("{reporter} reports lineage {lineage}, and this node has {own_lineage}");
        out.notice(cx.event_notice::<TWO_PARTITIONS_HAVE_QUORUM>(&[&detail]));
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
            Some(Rejoining { lineage: cx.config().lineage, announced: None, since: cx.now() });
        let name = cx.state().node_name(via);
        let error = format!("'{name}' has seen it at a later log position");
        out.notice(cx.event_notice::<CS_EVENT_INCONSISTENCY_HALT>(&[&error]));
        true
    }

    /// Whether this node has to rejoin, and the driver has not been notified yet.
    pub(crate) fn is_rejoin_due(&self) -> bool {
        self.rejoining.is_some_and(|rejoining| rejoining.announced != Some(rejoining.lineage))
    }

    /// Whether this node has terminated everything, and only waits for the driver to rejoin.
    pub(crate) fn has_stood_down(&self) -> bool {
        self.rejoining.is_some_and(|rejoining| rejoining.announced.is_some())
    }

    /// Emits `Effect::Rejoin`. Nothing may be running any more.
    pub(super) fn rejoin(&mut self, out: &mut Outbox) {
        if let Some(Rejoining { lineage, announced, .. }) = &mut self.rejoining {
            *announced = Some(*lineage);
            out.push(Effect::Rejoin { lineage: *lineage });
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
