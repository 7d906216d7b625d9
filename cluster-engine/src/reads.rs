//! Linearizable reads: they see every change completed before the request.
//!
//! A node's state may be stale, and a node that was just cut off cannot tell. So before serving a read, it asks the
//! leader for the commit index. The leader responds once a majority has confirmed, after the request, that it still
//! leads. When the node has applied that index, its state includes every earlier change, made through any node.
//!
//! 1. One request is in flight at a time and covers all reads that arrived before it was sent. It is retried if lost.
//! 2. A node without a lease has no leader to ask, and reports at once that its state may be stale.
//! 3. If the leader leads through its hosted witness, the witness may be the only voter to confirm. Device ownership
//!    must then be verified after the request, or another node may already lead through it (docs/witness.md R5).

use clusreg::VecMap;

use crate::clients::CLIENT_TIMEOUT;
use crate::engine::Engine;
use crate::event::{Effect, PeerBody};
use crate::{NodeId, Time};

/// A client that waits to read.
#[derive(Clone, Copy, Debug)]
struct Reader {
    ticket: u64,
    since: Time,
}

/// The question under way.
#[derive(Clone, Debug)]
struct Question {
    number: u64,
    /// When the present leader was asked it last.
    asked_at: Option<Time>,
    readers: Vec<Reader>,
}

/// A question that this node answers as the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Asked {
    by: NodeId,
    /// Which life of that node, so that an answer never reaches the next one.
    incarnation: u64,
    number: u64,
    since: Time,
}

/// Clients of this node that wait to read, and questions of all nodes that it answers while it leads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reads {
    /// Those who came since the question under way was asked.
    gathered: Vec<Reader>,
    question: Option<Question>,
    newest: u64,
    /// Everything up to this index has to be applied here first.
    answered: VecMap<u64, Vec<Reader>>,
    /// What the replica is confirming, by the number that it knows the question by.
    confirming: VecMap<u64, Asked>,
    next_context: u64,
    /// Confirmed at an index by the witness alone; its device has to be looked at.
    unchecked: Vec<(Asked, u64)>,
}

impl Reads {
    pub(crate) fn is_idle(&self) -> bool {
        self.gathered.is_empty() && self.question.is_none() && self.answered.is_empty() && self.unchecked.is_empty()
    }

    /// The leader changed: the next one is asked at once.
    pub(crate) fn ask_again(&mut self) {
        if let Some(question) = &mut self.question {
            question.asked_at = None;
        }
    }

    /// Leadership came or went: whoever asked this node asks again.
    pub(crate) fn stop_answering(&mut self) {
        self.confirming.clear();
        self.unchecked.clear();
    }

    /// A check of the witness's device has to begin after this time.
    pub(crate) fn needs_check_after(&self) -> Option<Time> {
        self.unchecked.iter().map(|(asked, _)| asked.since).max()
    }

    /// Everybody for whom `is_over`.
    fn take(&mut self, is_over: impl Fn(&Reader) -> bool) -> Vec<Reader> {
        let question = self.question.iter_mut().map(|question| &mut question.readers);
        let waiting = std::iter::once(&mut self.gathered).chain(question).chain(self.answered.values_mut());
        let mut over = Vec::new();
        for readers in waiting {
            over.extend(readers.iter().copied().filter(&is_over));
            readers.retain(|reader| !is_over(reader));
        }
        if self.question.as_ref().is_some_and(|question| question.readers.is_empty()) {
            self.question = None;
        }
        self.answered.retain(|_, readers| !readers.is_empty());
        over
    }
}

impl Engine {
    /// A client wants to read what is true now.
    pub(crate) fn read(&mut self, ticket: u64) {
        if self.config.sabotage.read_without_asking {
            return self.push(Effect::Read { ticket, is_current: true });
        }
        self.reads.gathered.push(Reader { ticket, since: self.now });
    }

    /// Asks the leader, and lets those read whose answer has come.
    pub(crate) fn keep_reads(&mut self) {
        if self.reads.is_idle() {
            return;
        }
        let (now, has_lease) = (self.now, self.rejoining.is_none() && self.is_quorate(self.now));
        let over = self.reads.take(|reader| !has_lease || now.since(reader.since) >= CLIENT_TIMEOUT);
        self.let_read(over, false);
        if self.reads.question.is_none() && !self.reads.gathered.is_empty() {
            self.reads.newest += 1;
            let readers = std::mem::take(&mut self.reads.gathered);
            self.reads.question = Some(Question { number: self.reads.newest, asked_at: None, readers });
        }
        self.ask_leader();
        self.answer_checked();
        let later = self.reads.answered.split_off(&(self.state().applied + 1));
        let ready = std::mem::replace(&mut self.reads.answered, later);
        self.let_read(ready.into_values().flatten().collect(), true);
    }

    /// The service ends.
    pub(crate) fn dismiss_readers(&mut self) {
        let all = self.reads.take(|_| true);
        self.let_read(all, false);
    }

    fn let_read(&mut self, readers: Vec<Reader>, is_current: bool) {
        for Reader { ticket, .. } in readers {
            self.push(Effect::Read { ticket, is_current });
        }
    }

    fn ask_leader(&mut self) {
        let (now, again, me) = (self.now, self.resend_after(), self.config.node);
        let Some(leader) = self.leader() else { return };
        let Some(question) = &mut self.reads.question else { return };
        if question.asked_at.is_some_and(|at| now.since(at) < again) {
            return;
        }
        question.asked_at = Some(now);
        let (incarnation, number) = (self.config.incarnation, question.number);
        if leader != me {
            self.say(leader, PeerBody::ReadAsked { incarnation, number });
        } else if !self.asked_to_read(me, incarnation, number) {
            // It has just begun to lead; a moment later it can say.
            self.reads.ask_again();
        }
    }

    /// A node wants to know how far the log is committed. False when this one cannot say now; then it is asked again.
    pub(crate) fn asked_to_read(&mut self, by: NodeId, incarnation: u64, number: u64) -> bool {
        let asked = Asked { by, incarnation, number, since: self.now };
        let is_same = |other: &Asked| (other.by, other.incarnation, other.number) == (by, incarnation, number);
        if self.reads.confirming.values().any(is_same) {
            return true;
        }
        let context = self.reads.next_context;
        if self.leading_mut().is_none_or(|leading| leading.read(context).is_err()) {
            return false;
        }
        self.reads.next_context += 1;
        self.reads.confirming.insert(context, asked);
        self.has_proposed = true;
        true
    }

    /// A replica on this node has confirmed that it led when it was asked, and everything up to `index` was committed.
    pub(crate) fn read_confirmed(&mut self, context: u64, index: u64, by_witness: bool) {
        let Some(asked) = self.reads.confirming.remove(&context) else { return };
        if by_witness && !self.config.sabotage.witness_reads_unchecked {
            self.reads.unchecked.push((asked, index));
        } else {
            self.answer_question(asked, index);
        }
    }

    /// A replica has lost its leadership over the question.
    pub(crate) fn read_lost(&mut self, context: u64) {
        self.reads.confirming.remove(&context);
    }

    fn answer_checked(&mut self) {
        let checked = self.arbiter.hosted().and_then(|hosted| hosted.checked);
        let is_checked = |(asked, _): &(Asked, u64)| checked.is_some_and(|at| at > asked.since);
        let (ready, waiting) = std::mem::take(&mut self.reads.unchecked).into_iter().partition(is_checked);
        self.reads.unchecked = waiting;
        let ready: Vec<(Asked, u64)> = ready;
        ready.into_iter().for_each(|(asked, index)| self.answer_question(asked, index));
    }

    fn answer_question(&mut self, asked: Asked, index: u64) {
        let Asked { by, incarnation, number, .. } = asked;
        if by == self.config.node {
            return self.read_answered(incarnation, number, index);
        }
        self.say(by, PeerBody::ReadAnswered { incarnation, number, index });
    }

    /// The leader has answered.
    pub(crate) fn read_answered(&mut self, incarnation: u64, number: u64, index: u64) {
        let is_it = |question: &mut Question| incarnation == self.config.incarnation && question.number == number;
        if let Some(question) = self.reads.question.take_if(is_it) {
            self.reads.answered.entry(index).or_default().extend(question.readers);
        }
    }
}
