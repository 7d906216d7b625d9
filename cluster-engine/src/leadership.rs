//! Leadership: the voter through which this node leads, if any.
//!
//! Normally this is its own voter. It is the hosted witness under disk-only quorum, and briefly when only the witness
//! has the newest log: the witness then wins the election and transfers leadership to its host's voter.

use crate::engine::Engine;
use crate::replica::Replica;
use crate::{Component, Level};

impl Engine {
    /// The voter on this node that leads.
    pub(crate) fn leading(&self) -> Option<&Replica> {
        let own = Some(&self.replica).filter(|r| r.is_leader());
        let witness = self.arbiter.hosted().map(|h| &h.replica).filter(|r| r.is_leader());
        witness.filter(|witness| own.is_none_or(|own| own.term() <= witness.term())).or(own)
    }

    pub(crate) fn leading_mut(&mut self) -> Option<&mut Replica> {
        let own = Some(&mut self.replica).filter(|r| r.is_leader());
        let witness = self.arbiter.hosted_mut().map(|h| &mut h.replica).filter(|r| r.is_leader());
        own.into_iter().chain(witness).max_by_key(|r| r.term())
    }

    /// This node leads and has committed an entry of its term: only then does it know all that is committed, and what it says
    /// of leases and of the past counts.
    pub(crate) fn may_grant(&self) -> bool {
        let committed = self.leading().map(Replica::committed);
        self.led_from.is_some_and(|first| committed.is_some_and(|committed| committed >= first))
    }

    /// Notices that leadership came or went.
    pub(crate) fn keep_leadership(&mut self) {
        let present = self.leading().map(|r| (r.id(), r.term()));
        if present == self.led {
            if !self.has_granted && self.may_grant() {
                // Nobody's lease waits for the next heartbeat.
                (self.has_granted, self.is_acknowledged) = (true, true);
                self.beat_now();
            }
            return;
        }
        self.enter_term();
        if let Some((_, led_in)) = self.led {
            self.membership.stepped_down(led_in, self.now);
        }
        self.led = present;
        self.has_granted = false;
        self.past = None;
        let handed_over = self.duties.handed_over();
        self.drop_duties();
        self.duties.keep_handed_over(handed_over);
        self.requests.send_again();
        self.reads.stop_answering();
        self.reads.ask_again();
        if let Some((voter, term)) = present {
            self.begin_cluster_time();
            // The last entry of its log is the empty one that a new leader appends, or comes after it.
            self.led_from = self.leading().map(Replica::last_index);
            let how = if voter == self.config.voter { "" } else { " by the witness that it hosts" };
            self.note(Level::Information, Component::Gum, format!("This node leads{how}, term {term}."));
        } else {
            self.time_base = None;
            self.led_from = None;
            self.queue.clear();
        }
        self.beat_now();
    }
}
