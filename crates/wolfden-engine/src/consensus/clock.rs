//! Cluster time, which the leader stamps on log entries, and the ticks by which the replicas
//! measure time.
//!
//! Cluster time dates events and measures every delay, so it must be continuous across leaders and
//! correct even when node clocks are not.
//!
//! A node measures time with a monotonic clock. Its wall clock can be set and keeps running while
//! the computer sleeps; the driver reports such jumps (`Event::Clock`).
//!
//! 1. A leader continues from the last stamp or from its clock, whichever is later, so small skew
//!    never reorders events.
//! 2. Every heartbeat carries its sender's clock. If the leader's clock or a previous leader's last
//!    stamp is more than a minute from the median of all clocks, the leader uses the median.
//! 3. A stamp can therefore be more than a minute before the previous one. This is a correction:
//!    applying the entry subtracts the difference from every time in the state, so running delays
//!    keep their length (`state::time_correction`).
//! 4. Cluster time jumps forward if it was behind, and the deadlines it passes become due. It never
//!    does so, not even by a second, while the cluster waits out a period that another node times
//!    itself: the groups of an isolated node must not start elsewhere early. A new leader then adds
//!    to the last stamp what has elapsed since it applied it.
//! 5. A new leader stamps nothing until it has applied the entries that it inherited: one of them
//!    may begin such a wait.

use wolfden_api::{Millis, Time};

use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::membership::peers::Peers;
use crate::replica::Replica;
use crate::state::limits::MAX_CLOCK_SKEW;

/// Maximum number of overdue ticks that one step processes.
const MAX_TICKS_AT_ONCE: u32 = 4;

/// The leader's source of cluster time.
#[derive(Debug)]
pub(super) struct LeaderClock {
    /// The cluster time at `set_at`.
    base: Time,
    /// The monotonic time of the election or of the last correction.
    set_at: Time,
    /// A new leader proposes nothing before it has applied this index.
    stamps_after: Option<u64>,
}

impl LeaderClock {
    /// Starts cluster time when this node becomes the leader.
    pub(super) fn start(cx: &Context, peers: &Peers, leading: &Replica) -> LeaderClock {
        // The last entry is the empty one of this leadership, which has no stamp.
        let inherited = leading.last_index().saturating_sub(1);
        let stamps_after = Some(inherited).filter(|index| *index > cx.state().applied);
        LeaderClock { stamps_after, ..LeaderClock::from_last_stamp(cx, peers) }
    }

    fn from_last_stamp(cx: &Context, peers: &Peers) -> LeaderClock {
        let stamp = cx.state().at;
        let base = if may_jump_forward(cx) {
            stamp.max(cx.clock())
        } else {
            stamp + cx.now().since(cx.stamp_applied_at())
        };

        let mut clock = LeaderClock { base, set_at: cx.now(), stamps_after: None };
        clock.correct(cx, peers);
        clock
    }

    /// Whether this leader has applied the entries that it inherited, and so may stamp new ones.
    pub(super) fn may_stamp_entries(&mut self, cx: &Context, peers: &Peers) -> bool {
        if self.stamps_after.is_some_and(|index| index <= cx.state().applied) {
            *self = LeaderClock::from_last_stamp(cx, peers);
        }
        self.stamps_after.is_none()
    }

    /// Resets cluster time to the median clock if it is too far from it.
    pub(super) fn correct(&mut self, cx: &Context, peers: &Peers) {
        if cx.sabotage().trust_every_clock {
            return;
        }

        let current = self.reading(cx);
        let local_clock = cx.clock();

        // The median is needed only if some clock is far off.
        let is_near = |clock: Time| {
            current.abs_diff(clock).max(local_clock.abs_diff(clock)) <= MAX_CLOCK_SKEW
        };
        let all_agree =
            is_near(local_clock) && peers.clocks(cx.now(), cx.detection_time()).all(is_near);
        let median = if all_agree { local_clock } else { median_clock(cx, peers) };

        let corrected = if current.abs_diff(median) > MAX_CLOCK_SKEW {
            median
        } else if local_clock.abs_diff(median) > MAX_CLOCK_SKEW {
            current
        } else {
            current.max(local_clock)
        };
        if corrected < current || (corrected > current && may_jump_forward(cx)) {
            self.base = corrected;
            self.set_at = cx.now();
        }
    }

    /// The stamp for an entry that is proposed now.
    pub(super) fn cluster_time(&self, cx: &Context) -> Time {
        not_before_last_stamp(cx, self.reading(cx))
    }

    /// The monotonic time of the election or of the last correction.
    pub(super) fn set_at(&self) -> Time {
        self.set_at
    }

    fn reading(&self, cx: &Context) -> Time {
        self.base + cx.now().since(self.set_at)
    }
}

/// Cluster time as a node that does not lead estimates it.
pub(super) fn follower_cluster_time(cx: &Context, peers: &Peers) -> Time {
    not_before_last_stamp(cx, median_clock(cx, peers))
}

/// The later of `current` and the state's timestamp, unless that is so far ahead that it must be
/// corrected.
fn not_before_last_stamp(cx: &Context, current: Time) -> Time {
    let stamp = cx.state().at;
    let is_wrong = stamp.since(current) > MAX_CLOCK_SKEW && !cx.sabotage().trust_every_clock;
    if is_wrong { current } else { current.max(stamp) }
}

/// Whether cluster time may skip ahead. A jump would start an isolated node's groups early (rule
/// 4).
fn may_jump_forward(cx: &Context) -> bool {
    !cx.state().has_isolated_nodes()
}

/// The median of the clocks of this node and its reachable peers. With an even count, this node's
/// clock clamped between the middle two.
fn median_clock(cx: &Context, peers: &Peers) -> Time {
    let mut clocks: Vec<Time> = peers.clocks(cx.now(), cx.detection_time()).collect();
    let local_clock = cx.clock();
    clocks.push(local_clock);
    clocks.sort_unstable();
    local_clock.clamp(clocks[(clocks.len() - 1) / 2], clocks[clocks.len() / 2])
}

/// Ticks the replicas. An idle engine sleeps through ticks that change nothing.
#[derive(Debug)]
pub(crate) struct Ticker {
    next_tick: Time,
    /// Number of upcoming ticks that need no wake-up.
    idle_ticks: u64,
}

/// What [`Ticker::run`] did.
pub(crate) struct TickOutcome {
    pub(crate) has_ticked: bool,
    /// A replica that leads sends its heartbeats in this step.
    pub(crate) has_raft_heartbeat: bool,
}

impl Ticker {
    pub(crate) fn new(now: Time) -> Ticker {
        Ticker { next_tick: now, idle_ticks: 0 }
    }

    pub(crate) fn sleep(&mut self, ticks: u64) {
        self.idle_ticks = ticks;
    }

    pub(crate) fn next_deadline(&self, cx: &Context) -> Time {
        self.next_tick + Millis(cx.tick_length().0 * self.idle_ticks)
    }

    /// Delivers the ticks that the engine deliberately slept through. They are skipped after a
    /// longer pause than planned.
    pub(crate) fn replay_idle_ticks(&mut self, cx: &Context, replica: &mut Replica) {
        let tick = cx.tick_length();
        let idle = std::mem::take(&mut self.idle_ticks);
        if cx.now() >= self.next_tick + Millis(tick.0 * (idle + u64::from(MAX_TICKS_AT_ONCE))) {
            return;
        }

        for _ in 0..idle {
            if self.next_tick > cx.now() {
                break;
            }
            replica.tick();
            self.next_tick = self.next_tick + tick;
        }
    }

    /// Delivers the ticks that are due.
    pub(crate) fn run(&mut self, cx: &Context, replicas: &mut Replicas) -> TickOutcome {
        let tick = cx.tick_length();
        let mut ticks = 0;
        let mut has_raft_heartbeat = false;
        // After a long pause a few ticks are enough: the others have moved on, and so does the
        // lease.
        while self.next_tick <= cx.now() && ticks < MAX_TICKS_AT_ONCE {
            has_raft_heartbeat |= replicas.tick(cx);
            self.next_tick = self.next_tick + tick;
            ticks += 1;
        }

        if self.next_tick <= cx.now() {
            self.next_tick = cx.now() + tick;
        }
        TickOutcome { has_ticked: ticks > 0, has_raft_heartbeat }
    }
}
