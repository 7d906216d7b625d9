//! The poll clock of one online resource: when LooksAlive and IsAlive are due (reference 01.3,
//! "polling").
//!
//! The clock starts when the resource comes online and is dropped when it leaves that state. It
//! counts from the *end* of the last poll, so that a slow resource is never polled twice at once.
//! With an event handle LooksAlive is not polled at all. Times are milliseconds; this module reads
//! no clock.

use crate::built_in_types;
use crate::call::{Timing, TypeSpec};
use crate::{EntryPointKind, names};

/// The shortest interval that is honoured. Zero would poll without a pause and is invalid
/// (reference 01.3).
pub const MIN_POLL_INTERVAL_MS: u32 = 10;

/// Whether an event handle from this type takes the place of LooksAlive. Of the built-in types,
/// only Generic Application has an event handle on Windows (reference 09.2). Wolfden's disks,
/// witnesses and services use one to report a failure at once, but are polled as they are on
/// Windows.
pub fn event_replaces_looks_alive(spec: &TypeSpec) -> bool {
    let is_built_in =
        ["clusres.dll", "clusres2.dll"].iter().any(|name| names::same(name, &spec.dll_name));
    !is_built_in || names::same(&spec.name, built_in_types::GENERIC_APPLICATION)
}

/// Which poll is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Poll {
    /// The quick health check.
    LooksAlive,
    /// The thorough health check, which also counts as LooksAlive.
    IsAlive,
}

impl Poll {
    /// The entry point that it calls.
    #[must_use]
    pub fn entry_point(self) -> EntryPointKind {
        match self {
            Poll::LooksAlive => EntryPointKind::LooksAlive,
            Poll::IsAlive => EntryPointKind::IsAlive,
        }
    }
}

/// Schedules the health checks of an online resource.
#[derive(Debug)]
pub struct PollClock {
    looks_alive_ms: u32,
    is_alive_ms: u32,
    /// The resource gave an event handle: LooksAlive is never polled.
    has_event: bool,
    last_looks_alive: u64,
    last_is_alive: u64,
    /// A poll has been started and has not completed.
    is_polling: bool,
}

impl PollClock {
    /// The resource came online at `now`.
    pub fn start(now: u64, timing: Timing, has_event: bool) -> Self {
        let mut clock = Self {
            looks_alive_ms: 0,
            is_alive_ms: 0,
            has_event,
            last_looks_alive: now,
            last_is_alive: now,
            is_polling: false,
        };
        clock.configure(timing);
        clock
    }

    /// Sets new intervals, counted from the last completed polls.
    pub fn configure(&mut self, timing: Timing) {
        self.looks_alive_ms = timing.looks_alive.to_u32().max(MIN_POLL_INTERVAL_MS);
        self.is_alive_ms = timing.is_alive.to_u32().max(MIN_POLL_INTERVAL_MS);
    }

    /// The resource supplied an event handle after it came online.
    pub fn on_event_supplied(&mut self) {
        self.has_event = true;
    }

    /// Takes the poll that is due at `now`, once; the next comes after [`PollClock::on_completed`].
    pub fn take_due(&mut self, now: u64) -> Option<Poll> {
        if self.is_polling {
            return None;
        }

        let poll = if now >= self.is_alive_due() {
            Poll::IsAlive
        } else if self.looks_alive_due().is_some_and(|due| now >= due) {
            Poll::LooksAlive
        } else {
            return None;
        };
        self.is_polling = true;
        Some(poll)
    }

    /// Records that a poll completed at `now`. IsAlive counts as both.
    pub fn on_completed(&mut self, now: u64, poll: Poll) {
        self.is_polling = false;
        self.last_looks_alive = now;
        match poll {
            Poll::LooksAlive => {}
            Poll::IsAlive => self.last_is_alive = now,
        }
    }

    /// When the next poll is due; `None` while one is under way.
    pub fn next_deadline(&self) -> Option<u64> {
        if self.is_polling {
            return None;
        }
        let is_alive = self.is_alive_due();
        Some(self.looks_alive_due().map_or(is_alive, |looks_alive| looks_alive.min(is_alive)))
    }

    fn is_alive_due(&self) -> u64 {
        self.last_is_alive.saturating_add(u64::from(self.is_alive_ms))
    }

    fn looks_alive_due(&self) -> Option<u64> {
        (!self.has_event)
            .then(|| self.last_looks_alive.saturating_add(u64::from(self.looks_alive_ms)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Millis;

    const LOOKS_ALIVE: Option<Poll> = Some(Poll::LooksAlive);
    const IS_ALIVE: Option<Poll> = Some(Poll::IsAlive);

    fn timing(looks_alive_ms: u32, is_alive_ms: u32) -> Timing {
        Timing {
            looks_alive: Millis(looks_alive_ms.into()),
            is_alive: Millis(is_alive_ms.into()),
            pending_timeout: Millis(1_000),
            deadlock_timeout: Millis(1_000),
        }
    }

    /// Checks which poll is due at each time; a poll takes `poll_ms`.
    fn check(has_event: bool, poll_ms: u64, expected_polls: &[(u64, Option<Poll>)]) {
        let mut clock = PollClock::start(0, timing(50, 200), has_event);
        for &(now, expected) in expected_polls {
            assert_eq!(clock.take_due(now), expected, "at {now}");
            if let Some(poll) = expected {
                assert_eq!(clock.next_deadline(), None, "one poll at a time");
                assert_eq!(clock.take_due(now + 10_000), None, "one poll at a time");
                clock.on_completed(now + poll_ms, poll);
            }
        }
    }

    #[test]
    fn polls_come_at_their_intervals() {
        check(
            false,
            0,
            &[
                (0, None),
                (49, None),
                (50, LOOKS_ALIVE),
                (99, None),
                (100, LOOKS_ALIVE),
                (150, LOOKS_ALIVE),
                (200, IS_ALIVE),
                (249, None),
                (250, LOOKS_ALIVE),
            ],
        );
        // The interval counts from the end of the poll.
        check(false, 30, &[(50, LOOKS_ALIVE), (100, None), (129, None), (130, LOOKS_ALIVE)]);
        // IsAlive also counts as LooksAlive.
        check(false, 0, &[(500, IS_ALIVE), (549, None), (550, LOOKS_ALIVE), (700, IS_ALIVE)]);
        // An event handle replaces LooksAlive.
        check(true, 0, &[(50, None), (199, None), (200, IS_ALIVE), (399, None), (400, IS_ALIVE)]);
    }

    #[test]
    fn intervals_can_change_while_online_and_have_a_minimum() {
        let mut clock = PollClock::start(0, timing(1_000, 1_000), false);
        assert_eq!(clock.next_deadline(), Some(1_000));
        clock.configure(timing(0, 0));
        assert_eq!(clock.next_deadline(), Some(u64::from(MIN_POLL_INTERVAL_MS)));
        clock.configure(timing(20, 300));
        assert_eq!(clock.next_deadline(), Some(20));
        clock.on_event_supplied();
        assert_eq!(clock.next_deadline(), Some(300));
    }
}
