//! Cluster time, which the leader stamps on log entries.
//!
//! It dates events and measures every delay, so it must be continuous across leaders and correct even when node clocks
//! are not.
//!
//! A node measures time with a monotonic clock. Its wall clock can be set and keeps running while the computer sleeps;
//! the driver reports such jumps (`Event::Clock`).
//!
//! 1. A leader continues from the last stamp or from its clock, whichever is later, so small skew never reorders
//!    events.
//! 2. Every heartbeat carries its sender's clock. If the leader's clock or a previous leader's last stamp is more than
//!    a minute from the median of all clocks, the leader uses the median.
//! 3. A stamp can therefore be more than a minute before the previous one. This is a correction: applying the entry
//!    subtracts the difference from every time in the state, so running delays keep their length (`state::correction`).
//! 4. Cluster time jumps forward if it was behind, and the deadlines it passes become due. It never does so, not even by
//!    a second, while the cluster waits out a period that another node times itself: the groups of an isolated node
//!    must not start elsewhere early. A new leader then adds to the last stamp what has elapsed since it applied it.
//! 5. A new leader stamps nothing until it has applied the entries that it inherited: one of them may begin such a wait.

use crate::Time;
use crate::engine::Engine;
use crate::state::limits::CLOCKS_DIFFER;

impl Engine {
    /// This node's current wall-clock time.
    #[must_use]
    pub fn clock(&self) -> Time {
        let (shown, since) = self.shown;
        shown + self.now.since(since)
    }

    /// This node leads from now on.
    pub(crate) fn begin_cluster_time(&mut self) {
        // The last entry is the empty one of this leadership, which has no stamp.
        let inherited = self.leading().map(|leading| leading.last_index().saturating_sub(1));
        self.stamps_after = inherited.filter(|index| *index > self.state().applied);
        self.continue_cluster_time();
    }

    fn continue_cluster_time(&mut self) {
        let stamp = self.state().at;
        let first = if self.may_jump() { stamp.max(self.clock()) } else { stamp + self.now.since(self.stamp_seen) };
        self.time_base = Some((first, self.now));
        self.keep_cluster_time();
    }

    /// May this leader stamp entries (rule 5)?
    pub(crate) fn knows_cluster_time(&mut self) -> bool {
        let applied = self.state().applied;
        if self.stamps_after.take_if(|index| *index <= applied).is_some() {
            self.continue_cluster_time();
        }
        self.stamps_after.is_none()
    }

    fn may_jump(&self) -> bool {
        self.state().later.isolated.is_empty()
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
        if right < runs || right > runs && self.may_jump() {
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
