//! Ticks: the replica's unit of time for elections and heartbeats. An idle engine sleeps through ticks that change
//! nothing.

use crate::Millis;
use crate::engine::Engine;

/// Ticks of the replica within one detection time.
const TICKS_PER_DETECTION: u64 = 40;
/// A tick is not shorter than this.
const MIN_TICK: Millis = Millis(10);
/// Detection time before the cluster's own is known.
const DETECTION_BEFORE_STATE: Millis = Millis(1_000);
/// Ticks after which an unanswered request is sent again.
const RESEND_TICKS: u64 = 8;
/// Ticks that a step makes up for at most.
const MAX_TICKS_AT_ONCE: u32 = 4;

impl Engine {
    /// Will nothing happen here by time alone, but for what has a deadline of its own?
    pub(crate) fn is_at_rest(&self) -> bool {
        self.requests.is_empty()
            && self.reads.is_idle()
            && self.executor.is_at_rest()
            && self.arbiter.is_at_rest()
            && self.participation.may_run()
            && !self.is_leaving()
            && self.rejoining.is_none()
    }

    /// Would another round of this step find nothing to do?
    pub(crate) fn is_settled(&self) -> bool {
        let is_drained = self.replica.is_drained() && self.arbiter.hosted().is_none_or(|h| h.replica.is_drained());
        is_drained && self.executor.is_at_rest() && self.participation.may_run() && !self.is_leaving()
    }

    /// Ticks that have passed unnoticed, as was foreseen. After a longer pause they do not count.
    pub(crate) fn make_up_idle_ticks(&mut self) {
        let (tick, idle) = (self.tick_length(), std::mem::take(&mut self.idle_ticks));
        if self.now >= self.next_tick + Millis(tick.0 * (idle + u64::from(MAX_TICKS_AT_ONCE))) {
            return;
        }
        for _ in 0..idle {
            if self.next_tick > self.now {
                break;
            }
            self.replica.tick();
            self.next_tick = self.next_tick + tick;
        }
    }

    pub(crate) fn let_time_pass(&mut self) {
        let tick = self.tick_length();
        // After a long pause a few ticks are enough: the others have moved on, and so does the lease.
        let mut ticks = 0;
        // The leader's heartbeats go out with those of the log.
        let mut is_beat_due = self.next_beat <= self.now;
        while self.next_tick <= self.now && ticks < MAX_TICKS_AT_ONCE {
            is_beat_due |= self.replica.tick();
            if let Some(hosted) = self.arbiter.hosted_mut() {
                is_beat_due |= hosted.replica.tick();
            }
            self.next_tick = self.next_tick + tick;
            ticks += 1;
        }
        if self.next_tick <= self.now {
            self.next_tick = self.now + tick;
        }
        if is_beat_due || ticks > 0 {
            self.update_connectivity();
        }
        if is_beat_due || ticks > 0 && self.is_grace_expiring() {
            self.beat_now();
        }
        self.check_witness();
        self.poll_witness();
        self.campaign_if_stranded();
        for report in self.executor.lasting(self.now) {
            self.requests.add(report, None, None);
        }
        self.give_up_clients();
    }

    pub(crate) fn detection(&self) -> Millis {
        self.state.as_ref().map_or(DETECTION_BEFORE_STATE, |s| s.config.detection())
    }

    pub(crate) fn tick_length(&self) -> Millis {
        Millis(self.detection().0 / TICKS_PER_DETECTION).max(MIN_TICK)
    }

    pub(crate) fn resend_after(&self) -> Millis {
        Millis(self.tick_length().0 * RESEND_TICKS)
    }
}
