//! Linearizable reads: they see every change completed before the request.
//!
//! A node's state may be stale, and a node that was just cut off cannot tell. So before serving a
//! read, it asks the leader for the commit index. The leader responds once a majority has
//! confirmed, after the request, that it still leads. When the node has applied that index, its
//! state includes every earlier change, made through any node.
//!
//! 1. One request is in flight at a time and covers all reads that arrived before it was sent. It
//!    is retried if lost.
//! 2. A node without a lease has no leader to ask, and reports at once that its state may be stale.
//! 3. If the leader leads through its hosted witness, the witness may be the only voter to confirm.
//!    Device ownership must then be verified after the request, or another node may already lead
//!    through it (docs/internals/witness.md R5).
//!
//! The commit index in the leader's response is called the read index. A hosted witness is the
//! witness's Raft replica, run by the node that owns the quorum device. An incarnation is one run
//! of a node's Cluster service.

use clusreg::VecMap;
use wolfden_api::{NodeId, Time};

use crate::consensus::Consensus;
use crate::consensus::proposals::CLIENT_TIMEOUT;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::{Effect, PeerBody};
use crate::membership::Membership;
use crate::outbox::Outbox;
use crate::witness::hosted_voter::HostedWitness;

/// A client waiting for a linearizable read.
#[derive(Clone, Copy, Debug)]
struct Reader {
    ticket: u64,
    since: Time,
}

/// This node's read index request in flight.
#[derive(Clone, Debug)]
struct ReadRequest {
    number: u64,
    /// When it was last sent to the current leader.
    sent_at: Option<Time>,
    readers: Vec<Reader>,
}

/// A read index request that this node serves as the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LeaderRead {
    from: NodeId,
    /// The requester's incarnation, so that a response never reaches a later one.
    incarnation: u64,
    number: u64,
    since: Time,
}

/// Pending reads of this node's clients, and the read index requests that it serves as the leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reads {
    /// Readers that arrived after the request in flight was sent.
    queued: Vec<Reader>,
    request: Option<ReadRequest>,
    last_number: u64,
    /// Readers by the log index that must be applied here first.
    awaiting_apply: VecMap<u64, Vec<Reader>>,
    /// Requests that the replica is confirming, by read context.
    confirming: VecMap<u64, LeaderRead>,
    next_context: u64,
    /// Requests that only the witness has confirmed, each with its read index. They wait for a
    /// check of device ownership.
    awaiting_device_check: Vec<(LeaderRead, u64)>,
}

impl Reads {
    pub(crate) fn is_idle(&self) -> bool {
        self.queued.is_empty()
            && self.request.is_none()
            && self.awaiting_apply.is_empty()
            && self.awaiting_device_check.is_empty()
    }

    /// Makes the request in flight due for resending, as after a change of leader.
    pub(crate) fn resend(&mut self) {
        if let Some(request) = &mut self.request {
            request.sent_at = None;
        }
    }

    /// Drops the requests served as the leader; their senders will retry.
    pub(crate) fn clear_leader_reads(&mut self) {
        self.confirming.clear();
        self.awaiting_device_check.clear();
    }

    /// A check of the witness's device has to begin after this time.
    pub(crate) fn needs_check_after(&self) -> Option<Time> {
        self.awaiting_device_check.iter().map(|(request, _)| request.since).max()
    }

    /// Removes and returns the readers that match `predicate`.
    fn remove_readers(&mut self, predicate: impl Fn(&Reader) -> bool) -> Vec<Reader> {
        let request = self.request.iter_mut().map(|request| &mut request.readers);
        let waiting = std::iter::once(&mut self.queued)
            .chain(request)
            .chain(self.awaiting_apply.values_mut());
        let mut removed = Vec::new();
        for readers in waiting {
            removed.extend(readers.iter().copied().filter(&predicate));
            readers.retain(|reader| !predicate(reader));
        }

        if self.request.as_ref().is_some_and(|request| request.readers.is_empty()) {
            self.request = None;
        }
        self.awaiting_apply.retain(|_, readers| !readers.is_empty());
        removed
    }

    /// Queues a client's linearizable read.
    pub(crate) fn on_read_request(&mut self, cx: &Context, ticket: u64, out: &mut Outbox) {
        // A sabotage switch disables a safety rule, to verify that the tests detect the violation.
        if cx.sabotage().skip_read_index {
            out.push(Effect::Read { ticket, is_current: true });
            return;
        }
        self.queued.push(Reader { ticket, since: cx.now() });
    }

    /// Expires overdue reads, requests the read index, and completes the reads whose index is
    /// applied.
    pub(crate) fn process(
        &mut self,
        cx: &Context,
        consensus: &mut Consensus,
        membership: &Membership,
        out: &mut Outbox,
    ) {
        if self.is_idle() {
            return;
        }

        let now = cx.now();
        let contact = membership.contact(cx, consensus);
        let has_lease = !membership.lineage().is_rejoining() && contact.is_quorate();
        let expired =
            self.remove_readers(|reader| !has_lease || now.since(reader.since) >= CLIENT_TIMEOUT);
        complete_reads(expired, false, out);

        if self.request.is_none() && !self.queued.is_empty() {
            self.last_number += 1;
            let readers = std::mem::take(&mut self.queued);
            self.request = Some(ReadRequest { number: self.last_number, sent_at: None, readers });
        }
        self.send_read_request(cx, consensus, membership, out);
        self.respond_after_device_check(cx, consensus.replicas(), membership, out);

        let later = self.awaiting_apply.split_off(&(cx.state().applied + 1));
        let ready = std::mem::replace(&mut self.awaiting_apply, later);
        complete_reads(ready.into_values().flatten().collect(), true, out);
    }

    /// Completes all pending reads as possibly stale, because the service is stopping.
    pub(crate) fn abort(&mut self, out: &mut Outbox) {
        let readers = self.remove_readers(|_| true);
        complete_reads(readers, false, out);
    }

    /// Sends the pending read index request to the leader, unless no leader is known or the request
    /// was sent within the resend interval. If this node leads, it handles the request directly.
    fn send_read_request(
        &mut self,
        cx: &Context,
        consensus: &mut Consensus,
        membership: &Membership,
        out: &mut Outbox,
    ) {
        let now = cx.now();
        let resend_interval = cx.resend_interval();
        let local = cx.node();
        let Some(leader) = membership.contact(cx, consensus).leader() else { return };
        let Some(request) = &mut self.request else { return };
        if request.sent_at.is_some_and(|at| now.since(at) < resend_interval) {
            return;
        }

        request.sent_at = Some(now);
        let incarnation = cx.incarnation();
        let number = request.number;
        if leader != local {
            membership.send(
                cx,
                consensus.replicas(),
                leader,
                PeerBody::ReadIndexRequest { incarnation, number },
                out,
            );
        } else if !self.on_read_index_request(
            cx,
            consensus.replicas_mut(),
            local,
            incarnation,
            number,
        ) {
            // This node was only just elected; retry in the next step.
            self.resend();
        }
    }

    /// Starts confirming the commit index for a node's read. Returns false if that is not possible
    /// now; the node will retry.
    pub(crate) fn on_read_index_request(
        &mut self,
        cx: &Context,
        replicas: &mut Replicas,
        from: NodeId,
        incarnation: u64,
        number: u64,
    ) -> bool {
        let request = LeaderRead { from, incarnation, number, since: cx.now() };
        let is_same = |other: &LeaderRead| {
            (other.from, other.incarnation, other.number) == (from, incarnation, number)
        };
        if self.confirming.values().any(is_same) {
            return true;
        }

        let context = self.next_context;
        if !replicas.submit(|leading| leading.read(context)) {
            return false;
        }

        self.next_context += 1;
        self.confirming.insert(context, request);
        true
    }

    /// This node's own replica has confirmed that it led when it was asked, and everything up to
    /// `index` was committed.
    pub(crate) fn on_read_confirmed(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        context: u64,
        index: u64,
        out: &mut Outbox,
    ) {
        if let Some(request) = self.confirming.remove(&context) {
            self.send_read_index(cx, replicas, membership, request, index, out);
        }
    }

    /// The hosted witness has confirmed that it led when the read was requested. This counts only
    /// after an ownership check of its device.
    pub(crate) fn on_read_confirmed_by_witness(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        context: u64,
        index: u64,
        out: &mut Outbox,
    ) {
        if cx.sabotage().witness_reads_unchecked {
            self.on_read_confirmed(cx, replicas, membership, context, index, out);
        } else if let Some(request) = self.confirming.remove(&context) {
            self.awaiting_device_check.push((request, index));
        }
    }

    /// Drops a request whose replica lost leadership while confirming it.
    pub(crate) fn on_read_lost(&mut self, context: u64) {
        self.confirming.remove(&context);
    }

    fn respond_after_device_check(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        out: &mut Outbox,
    ) {
        let checked = replicas.witness().and_then(HostedWitness::checked_at);
        let is_checked =
            |(request, _): &(LeaderRead, u64)| checked.is_some_and(|at| at > request.since);
        let (ready, waiting): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.awaiting_device_check).into_iter().partition(is_checked);
        self.awaiting_device_check = waiting;

        for (request, index) in ready {
            self.send_read_index(cx, replicas, membership, request, index, out);
        }
    }

    fn send_read_index(
        &mut self,
        cx: &Context,
        replicas: &Replicas,
        membership: &Membership,
        request: LeaderRead,
        index: u64,
        out: &mut Outbox,
    ) {
        let LeaderRead { from, incarnation, number, .. } = request;
        if from == cx.node() {
            self.on_read_index_response(cx, incarnation, number, index);
            return;
        }
        membership.send(
            cx,
            replicas,
            from,
            PeerBody::ReadIndexResponse { incarnation, number, index },
            out,
        );
    }

    /// Moves the readers of the matching request to wait for `index` to be applied.
    pub(crate) fn on_read_index_response(
        &mut self,
        cx: &Context,
        incarnation: u64,
        number: u64,
        index: u64,
    ) {
        let is_match =
            |request: &mut ReadRequest| incarnation == cx.incarnation() && request.number == number;
        if let Some(request) = self.request.take_if(is_match) {
            self.awaiting_apply.entry(index).or_default().extend(request.readers);
        }
    }
}

/// Answers the readers. If `is_current` is false, they are told that the state may be stale.
fn complete_reads(readers: Vec<Reader>, is_current: bool, out: &mut Outbox) {
    for Reader { ticket, .. } in readers {
        out.push(Effect::Read { ticket, is_current });
    }
}
