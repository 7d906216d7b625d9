//! What a step puts out: its effects in order, at most one message per node, and the heartbeats
//! that are due at its end.

use clusreg::VecSet;
use wolfden_api::{Level, Millis, NodeId, Time};

use crate::context::Context;
use crate::event::{Effect, PeerBody, PeerMessage};
use crate::{Component, Notice};

pub(crate) struct Outbox {
    effects: Vec<Effect>,
    /// The position in `effects` of this step's message to each node.
    messages: Vec<(NodeId, usize)>,
    heartbeats: PendingHeartbeats,
    /// When the next heartbeat to all nodes is due.
    next_heartbeat: Time,
}

/// The recipients of this step's heartbeats.
#[derive(Debug, Default)]
pub(crate) struct PendingHeartbeats {
    pub(crate) to_all: bool,
    /// The nodes that requested a reply.
    pub(crate) reply_to: VecSet<NodeId>,
}

impl Outbox {
    pub(crate) fn new(now: Time) -> Outbox {
        Outbox {
            effects: Vec::new(),
            messages: Vec::new(),
            heartbeats: PendingHeartbeats::default(),
            next_heartbeat: now,
        }
    }

    /// The effects of this step so far.
    pub(crate) fn effects(&self) -> &[Effect] {
        &self.effects
    }

    /// Ends the step.
    pub(crate) fn take_effects(&mut self) -> Vec<Effect> {
        self.messages.clear();
        std::mem::take(&mut self.effects)
    }

    pub(crate) fn push(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    pub(crate) fn extend(&mut self, effects: impl IntoIterator<Item = Effect>) {
        self.effects.extend(effects);
    }

    pub(crate) fn notice(&mut self, notice: Notice) {
        self.push(Effect::Notice(notice.into()));
    }

    pub(crate) fn log(
        &mut self,
        cx: &Context,
        level: Level,
        component: Component,
        text: impl Into<String>,
    ) {
        self.notice(cx.notice(level, component, text));
    }

    /// Appends `body` to this step's message to that node. If there is none yet, `new_message`
    /// makes it.
    pub(crate) fn send(
        &mut self,
        to: NodeId,
        body: PeerBody,
        new_message: impl FnOnce(Vec<PeerBody>) -> PeerMessage,
    ) {
        let existing = self.messages.iter().find(|(node, _)| *node == to);
        if let Some(Effect::Send { message, .. }) =
            existing.and_then(|(_, index)| self.effects.get_mut(*index))
        {
            message.bodies.push(body);
            return;
        }

        self.messages.push((to, self.effects.len()));
        // Leave capacity for a heartbeat.
        let mut bodies = Vec::with_capacity(2);
        bodies.push(body);
        self.push(Effect::Send { to, message: new_message(bodies) });
    }

    /// Sends heartbeats to all peers in this step, and schedules the next ones.
    pub(crate) fn heartbeat_now(&mut self, cx: &Context) {
        // Heartbeats are aligned to the wall clock, so that a receiver wakes up once for many.
        let until_next = |delay: Millis| delay.0 - cx.clock().0.checked_rem(delay.0).unwrap_or(0);
        let neighbours = cx.neighbours().of(cx.node()).iter();
        let delays = neighbours
            .map(|neighbour| neighbour.heartbeats.delay)
            .chain([cx.state().heartbeat_delay()]);
        let wait =
            delays.map(until_next).fold(until_next(cx.state().config.heartbeat_delay), u64::min);

        self.next_heartbeat = cx.now() + Millis(wait);
        self.heartbeats.to_all = true;
    }

    /// Sends a heartbeat to `to` in this step.
    pub(crate) fn reply_with_heartbeat(&mut self, to: NodeId) {
        self.heartbeats.reply_to.insert(to);
    }

    pub(crate) fn has_message_to(&self, to: NodeId) -> bool {
        self.messages.iter().any(|(node, _)| *node == to)
    }

    /// Whether this step ends with heartbeats to all peers.
    pub(crate) fn is_broadcast_due(&self) -> bool {
        self.heartbeats.to_all
    }

    pub(crate) fn take_heartbeats(&mut self) -> PendingHeartbeats {
        std::mem::take(&mut self.heartbeats)
    }

    pub(crate) fn next_heartbeat(&self) -> Time {
        self.next_heartbeat
    }
}
