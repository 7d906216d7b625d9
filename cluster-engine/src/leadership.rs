//! Leadership: the voter through which this node leads, if any.
//!
//! Normally this is its own voter. It is the hosted witness under disk-only quorum, and briefly when only the witness
//! has the newest log: the witness then wins the election and transfers leadership to its host's voter.

use crate::engine::Engine;
use crate::quorum::Witness;
use crate::replica::{Replica, VoterId};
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

    /// This node leads and has applied an entry of its term. Only then is its state current, with the heartbeat settings by
    /// which leases are measured. When it leads through the witness, its own replica may be far behind what is committed.
    pub(crate) fn may_grant(&self) -> bool {
        let Some((first, leading)) = self.led_from.zip(self.leading()) else { return false };
        leading.committed() >= first && (self.state().applied >= first || self.config.sabotage.lease_before_apply)
    }

    /// A file share refuses its vote to a log that is shorter than the one it was told of, and has no entries to pass on. If
    /// those are only on a node that has lost its vote, no voter can be elected. So after a detection time without a leader
    /// such a node campaigns, to replicate its log and resign.
    pub(crate) fn campaign_if_stranded(&mut self) {
        let is_leaderless = self.leader().is_none() && !self.is_quorate(self.now);
        if !is_leaderless || self.share_voter().is_none() || self.config.sabotage.no_learner_campaign {
            self.learner_campaign_at = None;
            return;
        }
        let next = self.now + self.detection();
        if *self.learner_campaign_at.get_or_insert(next) <= self.now {
            self.learner_campaign_at = Some(next);
            self.replica.campaign_as_learner();
        }
    }

    /// The witness's voter, if that is a file share.
    pub(crate) fn share_voter(&self) -> Option<VoterId> {
        self.state().quorum.witness.as_ref().filter(|witness| witness.kind == Witness::FileShare).map(|w| w.voter)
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
            self.membership.stepped_down(led_in, self.granted_contact);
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
            self.note(Level::Debug, Component::Gum, format!("This node leads{how}, term {term}."));
        } else {
            self.time_base = None;
            self.led_from = None;
            self.queue.clear();
        }
        self.beat_now();
    }
}
