//! Cluster time as the leader stamps it on the entries of the log.
//!
//! Events are shown with it, and every delay is counted by it: it has to go on without a jump, whoever leads, and it has to be
//! right. Clocks of nodes need not be.
//!
//! A node measures with a clock that never jumps. What the clock of its computer shows is another matter: that is set, and goes on
//! while the computer sleeps, and the driver tells when it did (`Event::Clock`).
//!
//! 1. A leader goes on from the last stamp, or from its clock when that is later. So clocks that differ a little never turn
//!    the order of events around.
//! 2. Every heartbeat tells its sender's clock. What is more than a minute off the middle one of all clocks is wrong, be it the
//!    leader's own clock or the last stamp of a leader before it. The leader goes by the middle one then.
//! 3. So a stamp can lie more than a minute before the last one. That is a correction: whoever applies the entry takes the
//!    difference off every time of the state, and a delay that is under way lasts as long as it should (`state::correction`).
//! 4. Cluster time leaps forward when it was far behind, and what was due by then is due. An isolated node counts the time that its
//!    groups have by itself, though, and nobody may start them sooner: as long as there is one, time does not leap.

use crate::Time;
use crate::engine::Engine;
use crate::state::limits::CLOCKS_DIFFER;

impl Engine {
    /// What the clock of this node's computer shows now.
    #[must_use]
    pub fn clock(&self) -> Time {
        let (shown, since) = self.shown;
        shown + self.now.since(since)
    }

    /// This node leads from now on.
    pub(crate) fn begin_cluster_time(&mut self) {
        let (stamp, clock) = (self.state().at, self.clock());
        let first = if self.may_go_on_at(clock, stamp) { stamp.max(clock) } else { stamp };
        self.time_base = Some((first, self.now));
        self.keep_cluster_time();
    }

    /// May cluster time go on at `next`, after `last`?
    fn may_go_on_at(&self, next: Time, last: Time) -> bool {
        next.since(last) <= CLOCKS_DIFFER || self.state().later.isolated.is_empty()
    }

    /// Goes by the middle clock when it has turned out that cluster time is far off.
    pub(crate) fn keep_cluster_time(&mut self) {
        let Some((base, since)) = self.time_base.filter(|_| !self.config.sabotage.trust_every_clock) else { return };
        let (runs, own) = (base + self.now.since(since), self.clock());
        // While no clock is far off, it does not matter which is the middle one.
        let is_near = |clock: Time| runs.apart(clock).max(own.apart(clock)) <= CLOCKS_DIFFER;
        let all_agree = is_near(own) && self.membership.clocks(self.now, self.detection()).all(is_near);
        let middle = if all_agree { own } else { self.middle_clock() };
        let right = match () {
            () if runs.apart(middle) > CLOCKS_DIFFER => middle,
            () if own.apart(middle) > CLOCKS_DIFFER => runs,
            () => runs.max(own),
        };
        if right != runs && self.may_go_on_at(right, runs) {
            self.time_base = Some((right, self.now));
        }
    }

    /// Cluster time now, as this node knows it. A leader stamps entries with it.
    #[must_use]
    pub fn cluster_time(&self) -> Time {
        let stamp = self.state().at;
        let runs = self.time_base.map_or_else(|| self.middle_clock(), |(base, since)| base + self.now.since(since));
        let is_wrong = stamp.since(runs) > CLOCKS_DIFFER && !self.config.sabotage.trust_every_clock;
        if is_wrong { runs } else { runs.max(stamp) }
    }

    /// The state is stamped with a time that has to be corrected, which takes an entry.
    pub(crate) fn is_cluster_time_wrong(&self) -> bool {
        self.state().at.since(self.cluster_time()) > CLOCKS_DIFFER
    }

    /// The middle one of the clocks of this node and of those that it hears. Of two in the middle the one that is nearer to this
    /// node's own.
    fn middle_clock(&self) -> Time {
        let mut clocks: Vec<Time> = self.membership.clocks(self.now, self.detection()).collect();
        let own = self.clock();
        clocks.push(own);
        clocks.sort_unstable();
        own.clamp(clocks[(clocks.len() - 1) / 2], clocks[clocks.len() / 2])
    }
}
