//! This node's outstanding requests, and the leader's queue of proposals from all nodes.
//!
//! A request is resent to the current leader until this node applies an entry that carries it. The replicated state
//! machine ensures that it takes effect once. So a lost message, leader change or leader crash delays the response but
//! never loses it.

use std::collections::BTreeMap;

use clusreg::VecSet;

use crate::replica::MAX_PROPOSAL_BYTES;
use crate::state::{Command, Proposal};
use crate::{Millis, Time};
use crate::{NodeId, Refusal, RequestId, code};

/// Requests of one node that may wait at the same time.
pub(crate) const MAX_OUTSTANDING: usize = 16_384;
/// Proposals that the leader puts into one entry at most: a group commit.
pub(crate) const MAX_PER_ENTRY: usize = 1024;
/// Bytes of one command. An entry has room for it and for what stands around it.
const MAX_COMMAND_BYTES: usize = MAX_PROPOSAL_BYTES - 1024;
/// Proposals that the leader keeps waiting at most; more are dropped and come again.
pub(crate) const MAX_QUEUED: usize = 65_536;
/// Proposals of one forwarded message.
pub(crate) const MAX_PER_MESSAGE: usize = 256;

/// A request that waits.
#[derive(Clone, Debug)]
struct Outstanding {
    command: Command,
    /// The client to answer; `None` for the engine's own requests.
    ticket: Option<u64>,
    /// When the client is told that the outcome is not known.
    give_up_at: Option<Time>,
    /// When it was last sent to the present leader.
    sent_at: Option<Time>,
    /// Some leader was sent it: it may be in the log, or on its way there.
    may_be_in_log: bool,
}

/// A client whose request is given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GivenUp {
    pub(crate) ticket: u64,
    pub(crate) may_be_in_log: bool,
}

/// What this node has asked for.
#[derive(Clone, Debug)]
pub(crate) struct Requests {
    node: NodeId,
    incarnation: u64,
    next: u64,
    waiting: BTreeMap<u64, Outstanding>,
}

impl Requests {
    pub(crate) fn new(node: NodeId, incarnation: u64) -> Requests {
        Requests { node, incarnation, next: 1, waiting: BTreeMap::new() }
    }

    /// Adds a request. `None` when too many wait.
    pub(crate) fn add(&mut self, command: Command, ticket: Option<u64>, give_up_at: Option<Time>) -> Option<u64> {
        if ticket.is_some() && self.waiting.len() >= MAX_OUTSTANDING {
            return None;
        }
        let sequence = self.next;
        self.next += 1;
        let outstanding = Outstanding { command, ticket, give_up_at, sent_at: None, may_be_in_log: false };
        self.waiting.insert(sequence, outstanding);
        Some(sequence)
    }

    /// The outcome of a request is known. Returns the client to answer, if it was still waiting.
    pub(crate) fn finish(&mut self, id: RequestId) -> Option<Option<u64>> {
        if id.node != self.node || id.incarnation != self.incarnation {
            return None;
        }
        self.waiting.remove(&id.sequence).map(|o| o.ticket)
    }

    /// Lets a request of the engine count as waiting until then, although its outcome is known. False if it is a client's, or
    /// not this incarnation's.
    pub(crate) fn linger(&mut self, id: RequestId, until: Time) -> bool {
        let is_own = id == self.id(id.sequence);
        let request = self.waiting.get_mut(&id.sequence).filter(|request| is_own && request.ticket.is_none());
        request.map(|request| request.give_up_at.get_or_insert(until)).is_some()
    }

    /// Takes an own request back. What was sent may still take effect.
    pub(crate) fn withdraw(&mut self, sequence: u64) {
        self.waiting.remove(&sequence);
    }

    /// Does any request wait?
    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn is_waiting(&self, sequence: u64) -> bool {
        self.waiting.contains_key(&sequence)
    }

    /// Gives up requests whose time is over; their clients.
    pub(crate) fn expired(&mut self, now: Time) -> Vec<GivenUp> {
        self.give_up(|o| o.give_up_at.is_some_and(|t| t <= now))
    }

    /// Gives up the requests of clients that no leader has heard of.
    pub(crate) fn unsent(&mut self) -> Vec<GivenUp> {
        self.give_up(|o| o.ticket.is_some() && !o.may_be_in_log)
    }

    /// Gives up the requests of all clients.
    pub(crate) fn all_of_clients(&mut self) -> Vec<GivenUp> {
        self.give_up(|o| o.ticket.is_some())
    }

    fn give_up(&mut self, is_over: impl Fn(&Outstanding) -> bool) -> Vec<GivenUp> {
        let over: Vec<u64> = self.waiting.iter().filter(|(_, o)| is_over(o)).map(|(s, _)| *s).collect();
        let gone = over.into_iter().filter_map(|sequence| self.waiting.remove(&sequence));
        gone.filter_map(|o| Some(GivenUp { ticket: o.ticket?, may_be_in_log: o.may_be_in_log })).collect()
    }

    /// Proposals that should be sent now: never sent, or sent longer than `again` ago.
    pub(crate) fn due(&mut self, now: Time, again: Millis) -> Vec<Proposal> {
        let done_below = self.waiting.keys().next().copied().unwrap_or(self.next);
        let (node, incarnation) = (self.node, self.incarnation);
        self.waiting
            .iter_mut()
            .filter(|(_, o)| o.sent_at.is_none_or(|t| now.since(t) >= again))
            .take(MAX_PER_MESSAGE)
            .map(|(sequence, o)| {
                o.sent_at = Some(now);
                o.may_be_in_log = true;
                let id = RequestId { node, incarnation, sequence: *sequence };
                Proposal { id, done_below, command: o.command.clone() }
            })
            .collect()
    }

    /// The leader changed: everything is sent again.
    pub(crate) fn send_again(&mut self) {
        for outstanding in self.waiting.values_mut() {
            outstanding.sent_at = None;
        }
    }

    /// Every request that waits, to look for outcomes after a snapshot.
    pub(crate) fn sequences(&self) -> Vec<u64> {
        self.waiting.keys().copied().collect()
    }

    pub(crate) fn id(&self, sequence: u64) -> RequestId {
        RequestId { node: self.node, incarnation: self.incarnation, sequence }
    }
}

/// Refuses a command that no entry of the log can hold.
pub(crate) fn check_size(command: &Command) -> Result<(), Refusal> {
    let bytes = postcard::experimental::serialized_size(command).unwrap_or(usize::MAX);
    if bytes <= MAX_COMMAND_BYTES {
        return Ok(());
    }
    let text = format!(
        "One change can have {MAX_COMMAND_BYTES} bytes, and this one has {bytes}. Split it into smaller changes."
    );
    Err(Refusal::new(code::ERROR_INVALID_PARAMETER, text).fact("Maximum", MAX_COMMAND_BYTES))
}

/// The leader's queue.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    waiting: BTreeMap<RequestId, Proposal>,
    in_log: VecSet<RequestId>,
}

impl Queue {
    /// Takes proposals in, unless they are on their way already.
    pub(crate) fn take_in(&mut self, proposals: Vec<Proposal>) {
        for proposal in proposals {
            if self.waiting.len() < MAX_QUEUED && !self.in_log.contains(&proposal.id) {
                self.waiting.insert(proposal.id, proposal);
            }
        }
    }

    /// The next entry's proposals, in order of their ids.
    pub(crate) fn next_entry(&mut self) -> Vec<Proposal> {
        let ids: Vec<RequestId> = self.waiting.keys().take(MAX_PER_ENTRY).copied().collect();
        let proposals: Vec<Proposal> = ids.iter().filter_map(|id| self.waiting.remove(id)).collect();
        self.in_log.extend(ids);
        proposals
    }

    /// The second half of an entry that was too large: it goes into a later one.
    pub(crate) fn put_back(&mut self, proposals: Vec<Proposal>) {
        for proposal in proposals {
            self.in_log.remove(&proposal.id);
            self.waiting.insert(proposal.id, proposal);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn applied(&mut self, ids: impl Iterator<Item = RequestId>) {
        if self.in_log.is_empty() && self.waiting.is_empty() {
            return;
        }
        let ids: VecSet<RequestId> = ids.collect();
        self.in_log.retain(|id| !ids.contains(id));
        ids.iter().for_each(|id| drop(self.waiting.remove(id)));
    }

    /// Leadership is lost: the proposers send again to the next leader.
    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
        self.in_log.clear();
    }
}
