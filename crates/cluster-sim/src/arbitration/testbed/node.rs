//! A node of the testbed: its clock, its faults, and the calls and beliefs of its instance.

use std::collections::VecDeque;

use cluster_api::device::Initiator;
use cluster_api::simulation::Entry;

use crate::arbitration::CallFault;

/// The clocks of two neighbouring nodes are this far apart, so that code which compares them goes wrong.
const CLOCK_OFFSET_MS: u64 = 3_600_000;
const MILLION: u128 = 1_000_000;

pub(super) struct Node {
    pub(super) initiator: Initiator,
    pub(super) instance: Option<Instance>,
    pub(super) is_cut: bool,
    /// What distance adds to a round trip.
    pub(super) distance_ms: u64,
    pub(super) paused_until: u64,
    /// The end of its last pause, or of the last call that was held up.
    pub(super) held_until: u64,
    /// How many device calls it has made.
    pub(super) calls: u32,
    /// Where in the source the latest of them was made, since Arbitrate was last called.
    pub(super) location: Option<String>,
    /// Each with the number of the call that it meets, and its length.
    pub(super) call_faults: Vec<(u32, CallFault, u64)>,
    /// The device's time and its own when its drift was last set.
    clock_base: (u64, u64),
    /// Its milliseconds in a million of the device's.
    clock_rate: u128,
}

/// The resource, opened on a node.
pub(super) struct Instance {
    /// As the library knows it.
    pub(super) number: u64,
    /// The entry points that wait for others, each with its ticket.
    pub(super) queued: VecDeque<(Entry, u64)>,
    running: Vec<RunningCall>,
    /// Arbitrate is repeated when it fails.
    pub(super) is_challenging: bool,
    /// Arbitrate has succeeded, and nothing has ended that.
    pub(super) believes: bool,
    pub(super) is_online: bool,
    /// The node has had no fault since its last Arbitrate began.
    pub(super) is_undisturbed: bool,
    pub(super) staleness: Staleness,
}

pub(super) struct RunningCall {
    entry: Entry,
    pub(super) ticket: u64,
    pub(super) began_ms: u64,
    pub(super) is_aborted: bool,
}

/// Whether a node has had the chance to find out what happened while it was held up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Staleness {
    Stale,
    /// One call has failed since.
    Warned,
    /// The device has answered since, or a second call has failed. The code may still be acting on that.
    Informed,
    Current,
}

impl Node {
    pub(super) fn new(id: u32) -> Node {
        Node {
            initiator: Initiator { node: format!("n{id}"), connection: 0 },
            instance: None,
            is_cut: false,
            distance_ms: 0,
            paused_until: 0,
            held_until: 0,
            calls: 0,
            location: None,
            call_faults: Vec::new(),
            clock_base: (0, u64::from(id) * CLOCK_OFFSET_MS),
            clock_rate: MILLION,
        }
    }

    pub(super) fn is_healthy(&self, now_ms: u64) -> bool {
        !self.is_cut && self.held_until <= now_ms
    }

    pub(super) fn local_ms(&self, now_ms: u64) -> u64 {
        let (since_ms, local_ms) = self.clock_base;
        local_ms.saturating_add(saturate(u128::from(now_ms - since_ms) * self.clock_rate / MILLION))
    }

    /// The first time at which its clock shows this.
    pub(super) fn time_of(&self, local_ms: u64) -> u64 {
        let (since_ms, base_ms) = self.clock_base;
        since_ms.saturating_add(saturate(
            (u128::from(local_ms.saturating_sub(base_ms)) * MILLION).div_ceil(self.clock_rate),
        ))
    }

    pub(super) fn set_drift(&mut self, now_ms: u64, ppm: i32) {
        self.clock_base = (now_ms, self.local_ms(now_ms));
        self.clock_rate = MILLION.saturating_add_signed(ppm.into()).max(1);
    }
}

fn saturate(ms: u128) -> u64 {
    u64::try_from(ms).unwrap_or(u64::MAX)
}

/// Whether an entry point acquires the device; the others give it up.
fn acquires(entry: Entry) -> bool {
    matches!(entry, Entry::Arbitrate | Entry::Online)
}

fn aborts(entry: Entry, other: Entry) -> bool {
    (entry == Entry::Terminate && acquires(other)) || (entry == Entry::Release && other == Entry::Arbitrate)
}

impl Instance {
    pub(super) fn new(number: u64) -> Instance {
        Instance {
            number,
            queued: VecDeque::new(),
            running: Vec::new(),
            is_challenging: false,
            believes: false,
            is_online: false,
            is_undisturbed: false,
            staleness: Staleness::Current,
        }
    }

    pub(super) fn is_arbitrating(&self) -> bool {
        self.running.iter().any(|call| call.entry == Entry::Arbitrate && !call.is_aborted)
            || self.queued.iter().any(|(entry, _)| *entry == Entry::Arbitrate)
    }

    /// Returns the calls that will no longer be made.
    pub(super) fn enqueue(&mut self, entry: Entry, ticket: u64) -> Vec<(Entry, u64)> {
        self.is_challenging &= acquires(entry);
        self.running.iter_mut().for_each(|call| call.is_aborted |= aborts(entry, call.entry));
        let dropped = self.queued.iter().copied().filter(|(other, _)| aborts(entry, *other)).collect();
        self.queued.retain(|(other, _)| !aborts(entry, *other));
        self.queued.push_back((entry, ticket));
        dropped
    }

    /// The next entry point, if it may begin now.
    pub(super) fn start_next(&mut self, now_ms: u64, is_undisturbed: bool) -> Option<Entry> {
        let &(entry, ticket) = self.queued.front()?;
        let may_overlap = matches!(entry, Entry::Release | Entry::Terminate);
        if !self.running.iter().all(|call| may_overlap && acquires(call.entry)) {
            return None;
        }
        self.queued.pop_front();
        self.running.push(RunningCall { entry, ticket, began_ms: now_ms, is_aborted: false });
        if entry == Entry::Arbitrate && !self.believes {
            self.is_undisturbed = is_undisturbed;
        } else if !acquires(entry) {
            (self.believes, self.is_online) = (false, false);
        }
        Some(entry)
    }

    pub(super) fn finish(&mut self, entry: Entry) -> Option<RunningCall> {
        let index = self.running.iter().position(|call| call.entry == entry)?;
        Some(self.running.remove(index))
    }

    /// A call that was sent after the node was last held up has ended.
    pub(super) fn learn(&mut self, is_answered: bool) {
        self.staleness = match self.staleness {
            Staleness::Stale if !is_answered => Staleness::Warned,
            Staleness::Stale | Staleness::Warned | Staleness::Informed => Staleness::Informed,
            Staleness::Current => Staleness::Current,
        };
    }

    /// The code has acted on what it knows: it sleeps, or returns from Arbitrate.
    pub(super) fn go_on(&mut self) {
        if self.staleness == Staleness::Informed {
            self.staleness = Staleness::Current;
        }
    }
}
