//! Client requests to this node, and their responses.
//!
//! A change has one of three outcomes: done, refused with no effect, or unknown ([`NotDone`]). The last applies only to
//! a request that was in flight when it timed out or this service stopped.

use crate::engine::Engine;
use crate::event::Effect;
use crate::id::RequestId;
use crate::requests::{self, GivenUp};
use crate::state::{Answer, Command};
use crate::{Millis, NotDone, Refusal, code};

/// The longest a client waits before the outcome is reported unknown. RequestReplyTimeout can shorten it for changes.
pub const CLIENT_TIMEOUT: Millis = Millis(20_000);

fn no_quorum() -> Refusal {
    let text = "This node has no contact with a majority of the cluster, so nothing can be changed. \
                Start the other nodes, or repair the network.";
    Refusal::new(code::ERROR_CLUSTER_NO_QUORUM, text)
}

impl Engine {
    /// A client wants a change.
    pub(crate) fn client(&mut self, ticket: u64, command: Command) {
        if self.rejoining.is_some() || (!self.is_quorate(self.now) && self.leader().is_none()) {
            return self.reply(ticket, Err(no_quorum().into()));
        }
        if let Err(refusal) = requests::check_size(&command) {
            return self.reply(ticket, Err(refusal.into()));
        }
        if let Err(refusal) = self.state().check_known(&command) {
            return self.reply(ticket, Err(refusal.into()));
        }
        let give_up_at = Some(self.now + CLIENT_TIMEOUT.min(self.state().config.reply_timeout));
        if self.config.sabotage.answer_before_commit && matches!(command, Command::Registry { .. }) {
            self.requests.add(command, None, give_up_at);
            return self.reply(ticket, Ok(Answer::Done));
        }
        if self.requests.add(command, Some(ticket), give_up_at).is_none() {
            let text = "Too many requests are pending on this node. Try again in a moment.";
            self.reply(ticket, Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text).into()));
        }
    }

    /// The nodes have agreed on what becomes of a request.
    pub(crate) fn finished(&mut self, id: RequestId, outcome: &Result<Answer, Refusal>) {
        // The engine would propose its own command again at once, and it would panic again.
        let has_panicked = outcome.as_ref().is_err_and(|refusal| refusal.code == code::ERROR_INTERNAL_ERROR);
        if has_panicked && self.requests.linger(id, self.now + self.detection()) {
            return;
        }
        if let Some(Some(ticket)) = self.requests.finish(id) {
            self.reply(ticket, outcome.clone().map_err(NotDone::Refused));
        }
    }

    /// Answers clients that cannot be helped any more.
    pub(crate) fn give_up_clients(&mut self) {
        if self.requests.is_empty() {
            return;
        }
        let overdue = self.requests.expired(self.now);
        self.tell_given_up(overdue, "No answer came in time.");
        if !self.is_quorate(self.now) && self.leader().is_none() {
            let unsent = self.requests.unsent();
            self.tell_given_up(unsent, "");
        }
    }

    /// This life of the service ends: whoever still waits hears now what can be said.
    pub(crate) fn dismiss_clients(&mut self) {
        let all = self.requests.all_of_clients();
        self.tell_given_up(all, "The Cluster service of this node has ended before the answer came.");
        self.dismiss_readers();
    }

    fn tell_given_up(&mut self, all: Vec<GivenUp>, why: &str) {
        for GivenUp { ticket, may_be_in_log } in all {
            let is_unknown = may_be_in_log && !self.config.sabotage.unknown_is_refused;
            let told = if is_unknown { NotDone::unknown(why) } else { no_quorum().into() };
            self.reply(ticket, Err(told));
        }
    }

    fn reply(&mut self, ticket: u64, result: Result<Answer, NotDone>) {
        self.push(Effect::Reply { ticket, result });
    }
}
