//! This node's outstanding requests, and the leader's queue of proposals from all nodes.
//!
//! A request is resent to the current leader until this node applies an entry that carries it. The
//! replicated state machine ensures that it takes effect once. So a lost message, leader change or
//! leader crash delays the response but never loses it.
//!
//! A change has one of three outcomes: done, refused with no effect, or unknown ([`RequestError`]).
//! The last applies only to a request that was in flight when it timed out or this service stopped.

use std::collections::BTreeMap;

use clusreg::VecSet;
use wolfden_api::codes::win32;
use wolfden_api::{Millis, NodeId, Operation, Refusal, RequestError, Time};

use crate::RequestId;
use crate::context::Context;
use crate::event::Effect;
use crate::membership::lease::Contact;
use crate::outbox::Outbox;
use crate::replica::MAX_PROPOSAL_BYTES;
use crate::state::{Command, CommandOutput, Proposal};

/// The longest a client waits before the outcome is reported unknown. RequestReplyTimeout can
/// shorten it for changes.
pub const CLIENT_TIMEOUT: Millis = Millis(20_000);
/// Maximum number of pending requests of one node.
const MAX_OUTSTANDING: usize = 16_384;
/// Proposals that the leader puts into one entry at most: a group commit.
const MAX_PER_ENTRY: usize = 1024;
/// Maximum size of one command, in bytes. The rest of an entry is reserved for its envelope.
const MAX_COMMAND_BYTES: usize = MAX_PROPOSAL_BYTES - 1024;
/// Maximum number of proposals in the leader's queue; more are dropped and resent by their
/// proposers.
const MAX_QUEUED: usize = 65_536;
/// Maximum number of proposals in one forwarded message.
const MAX_PER_MESSAGE: usize = 256;

#[derive(Clone, Debug)]
struct PendingRequest {
    command: Command,
    /// The client to answer; `None` for the engine's own requests.
    ticket: Option<u64>,
    /// When the client's request times out.
    deadline: Option<Time>,
    /// When it was last sent to the present leader.
    sent_at: Option<Time>,
    /// It was sent to a leader, so it may be in the log or in transit.
    may_be_in_log: bool,
}

/// A client request that is dropped before its outcome is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AbandonedRequest {
    ticket: u64,
    may_be_in_log: bool,
}

/// This node's requests that have not been applied yet, by sequence number.
#[derive(Clone, Debug)]
pub(crate) struct PendingRequests {
    node: NodeId,
    incarnation: u64,
    next_sequence: u64,
    waiting: BTreeMap<u64, PendingRequest>,
}

impl PendingRequests {
    pub(crate) fn new(node: NodeId, incarnation: u64) -> PendingRequests {
        PendingRequests { node, incarnation, next_sequence: 1, waiting: BTreeMap::new() }
    }

    /// Adds one of the engine's own requests, and returns its sequence number.
    pub(crate) fn add(&mut self, command: Command) -> u64 {
        self.insert(command, None, None)
    }

    pub(crate) fn add_all(&mut self, commands: impl IntoIterator<Item = Command>) {
        for command in commands {
            self.add(command);
        }
    }

    /// Validates a client's command and queues it for proposal. `is_cut_off` means that this node
    /// has no leader to send the command to.
    pub(crate) fn add_for_client(
        &mut self,
        cx: &Context,
        ticket: u64,
        command: Command,
        is_cut_off: bool,
        out: &mut Outbox,
    ) {
        if is_cut_off {
            reply(ticket, Err(no_quorum().into()), out);
            return;
        }
        if let Err(refusal) = check_size(&command) {
            reply(ticket, Err(refusal.into()), out);
            return;
        }

        let deadline = Some(cx.now() + CLIENT_TIMEOUT.min(cx.state().config.reply_timeout));
        if cx.sabotage().reply_before_commit
            && matches!(
                command,
                Command::Client(Operation::Registry { .. })
                    | Command::Service(Operation::Registry { .. })
            )
        {
            self.insert(command, None, deadline);
            reply(ticket, Ok(CommandOutput::Done), out);
            return;
        }

        if self.waiting.len() >= MAX_OUTSTANDING {
            let text = "Too many requests are pending on this node. Try again in a moment.";
            let refusal = Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text);
            reply(ticket, Err(refusal.into()), out);
            return;
        }
        self.insert(command, Some(ticket), deadline);
    }

    fn insert(&mut self, command: Command, ticket: Option<u64>, deadline: Option<Time>) -> u64 {
        let sequence = self.next_sequence;
        self.next_sequence += 1;
        let outstanding =
            PendingRequest { command, ticket, deadline, sent_at: None, may_be_in_log: false };
        self.waiting.insert(sequence, outstanding);
        sequence
    }

    /// Replies to the client once its request has been committed and applied.
    pub(crate) fn on_applied(
        &mut self,
        cx: &Context,
        id: RequestId,
        outcome: &Result<CommandOutput, Refusal>,
        out: &mut Outbox,
    ) {
        // Delay the retry: the engine would propose its own command again at once, and it would
        // panic again.
        let has_panicked =
            outcome.as_ref().is_err_and(|refusal| refusal.code == win32::ERROR_INTERNAL_ERROR);
        if has_panicked && self.keep_pending_until(id, cx.now() + cx.detection_time()) {
            return;
        }

        if let Some(Some(ticket)) = self.finish(id) {
            reply(ticket, outcome.clone().map_err(RequestError::Refused), out);
        }
    }

    /// Answers the requests that took effect within a snapshot that has just become the state.
    pub(crate) fn on_snapshot_restored(&mut self, cx: &Context, out: &mut Outbox) {
        let Some(outcomes) = cx.state().outcomes.get(&(self.node, self.incarnation)) else {
            return;
        };

        let finished: Vec<_> = self
            .waiting
            .keys()
            .filter_map(|sequence| Some((self.id(*sequence), outcomes.get(sequence)?)))
            .collect();
        for (id, outcome) in finished {
            self.on_applied(cx, id, outcome, out);
        }
    }

    /// Removes an applied request. Returns its client's ticket, if any; `None` if the request was
    /// not pending here.
    fn finish(&mut self, id: RequestId) -> Option<Option<u64>> {
        if id.node != self.node || id.incarnation != self.incarnation {
            return None;
        }
        self.waiting.remove(&id.sequence).map(|request| request.ticket)
    }

    /// Keeps one of the engine's own requests pending until `until` although it has been applied,
    /// to delay a retry. Returns false if it is a client's or from another incarnation.
    fn keep_pending_until(&mut self, id: RequestId, until: Time) -> bool {
        let is_own = id == self.id(id.sequence);
        let Some(request) = self.waiting.get_mut(&id.sequence) else { return false };
        if !is_own || request.ticket.is_some() {
            return false;
        }
        request.deadline.get_or_insert(until);
        true
    }

    /// Withdraws one of the engine's own requests. If it was already sent, it may still take
    /// effect.
    pub(crate) fn withdraw(&mut self, sequence: u64) {
        self.waiting.remove(&sequence);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn is_pending(&self, sequence: u64) -> bool {
        self.waiting.contains_key(&sequence)
    }

    /// Fails client requests that have timed out, and unsent ones if there is neither quorum nor a
    /// leader.
    pub(crate) fn expire(&mut self, contact: Contact<'_>, out: &mut Outbox) {
        let cx = contact.cx;
        if self.is_empty() {
            return;
        }

        let overdue = self.take_where(|request| request.deadline.is_some_and(|at| at <= cx.now()));
        fail_requests(cx, overdue, "The request timed out.", out);

        if contact.is_leaderless() {
            let unsent =
                self.take_where(|request| request.ticket.is_some() && !request.may_be_in_log);
            fail_requests(cx, unsent, "", out);
        }
    }

    /// Fails all pending client requests, because the service is stopping.
    pub(crate) fn abort(&mut self, cx: &Context, out: &mut Outbox) {
        let pending = self.take_where(|request| request.ticket.is_some());
        fail_requests(
            cx,
            pending,
            "The Cluster service on this node stopped before the request completed.",
            out,
        );
    }

    /// Removes the requests that match, and returns those of clients.
    fn take_where(&mut self, predicate: impl Fn(&PendingRequest) -> bool) -> Vec<AbandonedRequest> {
        let sequences: Vec<u64> = self
            .waiting
            .iter()
            .filter(|(_, request)| predicate(request))
            .map(|(sequence, _)| *sequence)
            .collect();
        let removed = sequences.into_iter().filter_map(|sequence| self.waiting.remove(&sequence));
        removed
            .filter_map(|request| {
                Some(AbandonedRequest {
                    ticket: request.ticket?,
                    may_be_in_log: request.may_be_in_log,
                })
            })
            .collect()
    }

    /// The proposals to send now: never sent, or last sent at least `resend_interval` ago. Marks
    /// them as sent. With `holds_clients`, only the engine's own requests are due.
    pub(crate) fn take_due_proposals(
        &mut self,
        now: Time,
        resend_interval: Millis,
        holds_clients: bool,
    ) -> Vec<Proposal> {
        let done_below = self.waiting.keys().next().copied().unwrap_or(self.next_sequence);
        let node = self.node;
        let incarnation = self.incarnation;
        self.waiting
            .iter_mut()
            .filter(|(_, request)| !holds_clients || request.ticket.is_none())
            .filter(|(_, request)| {
                request.sent_at.is_none_or(|at| now.since(at) >= resend_interval)
            })
            .take(MAX_PER_MESSAGE)
            .map(|(sequence, request)| {
                request.sent_at = Some(now);
                request.may_be_in_log = true;
                let id = RequestId { node, incarnation, sequence: *sequence };
                Proposal { id, done_below, command: request.command.clone() }
            })
            .collect()
    }

    /// Makes every request due for resending, as after a change of leader.
    pub(crate) fn resend_all(&mut self) {
        for outstanding in self.waiting.values_mut() {
            outstanding.sent_at = None;
        }
    }

    fn id(&self, sequence: u64) -> RequestId {
        RequestId { node: self.node, incarnation: self.incarnation, sequence }
    }
}

fn fail_requests(cx: &Context, requests: Vec<AbandonedRequest>, reason: &str, out: &mut Outbox) {
    for AbandonedRequest { ticket, may_be_in_log } in requests {
        let is_unknown = may_be_in_log && !cx.sabotage().unknown_is_refused;
        let error = if is_unknown { RequestError::unknown(reason) } else { no_quorum().into() };
        reply(ticket, Err(error), out);
    }
}

fn reply(ticket: u64, result: Result<CommandOutput, RequestError>, out: &mut Outbox) {
    out.push(Effect::Reply { ticket, result });
}

fn no_quorum() -> Refusal {
    let text = "This node has no contact with a majority of the cluster, so nothing can be \
        changed. Start the other nodes, or repair the network.";
    Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, text)
}

/// Refuses a command that no entry of the log can hold.
fn check_size(command: &Command) -> Result<(), Refusal> {
    let bytes = postcard::serialized_size(command).unwrap_or(usize::MAX);
    if bytes <= MAX_COMMAND_BYTES {
        return Ok(());
    }

    let text = format!(
        "A change is limited to {MAX_COMMAND_BYTES} bytes, but this one has {bytes}. Split it into \
         smaller changes."
    );
    Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_COMMAND_BYTES))
}

/// The leader's queue of proposals from all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProposalQueue {
    waiting: BTreeMap<RequestId, Proposal>,
    in_log: VecSet<RequestId>,
}

impl ProposalQueue {
    /// Queues the proposals that are not already in the log.
    pub(crate) fn enqueue(&mut self, proposals: Vec<Proposal>) {
        for proposal in proposals {
            if self.waiting.len() < MAX_QUEUED && !self.in_log.contains(&proposal.id) {
                self.waiting.insert(proposal.id, proposal);
            }
        }
    }

    /// The next entry's proposals, in order of their ids.
    pub(crate) fn next_entry(&mut self) -> Vec<Proposal> {
        let ids: Vec<RequestId> = self.waiting.keys().take(MAX_PER_ENTRY).copied().collect();
        let proposals: Vec<Proposal> =
            ids.iter().filter_map(|id| self.waiting.remove(id)).collect();
        self.in_log.extend(ids);
        proposals
    }

    /// Returns proposals that did not fit into an entry to the queue.
    pub(crate) fn requeue(&mut self, proposals: Vec<Proposal>) {
        for proposal in proposals {
            self.in_log.remove(&proposal.id);
            self.waiting.insert(proposal.id, proposal);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn remove_applied(&mut self, ids: impl Iterator<Item = RequestId>) {
        if self.in_log.is_empty() && self.waiting.is_empty() {
            return;
        }

        let ids: VecSet<RequestId> = ids.collect();
        self.in_log.retain(|id| !ids.contains(id));
        for id in ids.iter() {
            self.waiting.remove(id);
        }
    }

    /// Leadership is lost: the proposers send again to the next leader.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
        self.in_log.clear();
    }
}
