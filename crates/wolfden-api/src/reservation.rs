//! Shared disk ownership: persistent reservations as a pure state machine (reference 07.4). The
//! built-in disk and share types run these rules with files and threads, and the simulator runs
//! them in virtual time. The type parameter `N` identifies a node.
//!
//! Every node that wants the disk registers a key. One registrant may reserve it and becomes the
//! *holder*. The holder defends by incrementing a counter in the record once per interval. A
//! challenger cannot ask the holder, it can only watch: when the counter stalls for more than twice
//! the interval, the holder is dead or cut off, and the challenger preempts it. Three rules make
//! that safe:
//!
//! 1. Clocks are never compared. The challenger measures, on its own clock, how long the record did
//!    not change.
//! 2. A holder that could not defend for two intervals considers the disk lost
//!    ([`DefenceTimer::is_lost`]), before the earliest moment at which a challenger may preempt
//!    (`challenge_wait_ms`).
//! 3. Taking, defending and preempting name the record they are based on; the store refuses a
//!    change based on a stale one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// How many times per defence interval a waiting challenger reads the record, and a failed defence
/// is retried.
const POLLS_PER_INTERVAL: u64 = 5;
/// How many times the owner of a share defends within ArbitrationDelay, so that a challenger sees
/// it alive.
const DEFENCES_PER_DELAY: u64 = 3;
/// The defence interval of a share whose ArbitrationDelay is 0.
const INTERVAL_WITHOUT_DELAY_MS: u64 = 1000;

/// The prefixes of the lines that the built-in types log when they access their device. The
/// Resource API passes only text to the log, so the dashboard's sequence diagram recognizes the
/// accesses of a live cluster by these prefixes.
pub mod logged {
    /// A challenger has read the record, and found a holder.
    pub const FOUND_HOLDER: &str = "challenge begun: node";
    /// A challenger has taken a free reservation.
    pub const TOOK_FREE: &str = "challenge begun: nobody holds the reservation";
    /// A challenger has replaced the reservation from its node's previous run.
    pub const REPLACED_OWN: &str = "challenge begun: the reservation is this node's own";
    /// A challenger has replaced another node's reservation.
    pub const PREEMPTED: &str = "the reservation of node";
    /// The holder has defended; later defences are not logged.
    pub const DEFENDED: &str = "this node has renewed the reservation for the first time";
    /// The holder has cleared the record.
    pub const RELEASED: &str = "the reservation is released";
}

/// The timing of arbitration for a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ArbitrationTiming {
    /// The owner defends once per interval.
    pub interval_ms: u64,
    /// The minimum time for which a challenger watches a holder.
    pub min_wait_ms: u64,
}

impl ArbitrationTiming {
    /// The timing of a disk in a lab: a challenger waits 350 ms.
    pub const DISK: ArbitrationTiming = ArbitrationTiming::disk(150);
    /// The timing of a share in a lab: ArbitrationDelayMs 300.
    pub const SHARE: ArbitrationTiming = ArbitrationTiming::share(300);
    /// The timing of a disk on Windows: DiskArbInterval 3 s, so that a challenger waits 7 s.
    pub const REAL_DISK: ArbitrationTiming = ArbitrationTiming::disk(3_000);
    /// The timing of a share on Windows: ArbitrationDelay 6 s.
    pub const REAL_SHARE: ArbitrationTiming = ArbitrationTiming::share(6_000);

    /// The timing of a disk whose owner defends it at this interval.
    #[must_use]
    pub const fn disk(interval_ms: u64) -> ArbitrationTiming {
        ArbitrationTiming { interval_ms, min_wait_ms: 0 }
    }

    /// The timing of a share for which a challenger waits this long.
    #[must_use]
    pub const fn share(delay_ms: u64) -> ArbitrationTiming {
        let interval_ms = match delay_ms {
            0 => INTERVAL_WITHOUT_DELAY_MS,
            1..DEFENCES_PER_DELAY => 1,
            _ => delay_ms / DEFENCES_PER_DELAY,
        };
        ArbitrationTiming { interval_ms, min_wait_ms: delay_ms }
    }

    /// How long the record of a holder with this timing must be unchanged before it counts as dead,
    /// in milliseconds.
    #[must_use]
    pub fn challenge_wait_ms(self) -> u64 {
        challenge_wait_ms(self.interval_ms).max(self.min_wait_ms)
    }
}

/// One incarnation of one node's disk resource. Every incarnation has a different key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contender<N = String> {
    /// The name of the node.
    pub node: N,
    /// The registration key of this incarnation.
    pub key: u64,
}

/// The record on the disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation<N: Ord = String> {
    /// Incremented by every change of the registrations or of the holder, but not by a defence.
    pub generation: u64,
    /// The key that each node registered.
    pub registrations: BTreeMap<N, u64>,
    /// `None`: the disk is free.
    pub holder: Option<Holder<N>>,
}

/// The registrant that has reserved the disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder<N = String> {
    /// The name of the node.
    pub node: N,
    /// Its registration key.
    pub key: u64,
    /// The generation in which it took the disk; different for every tenure.
    #[serde(rename = "reign")]
    pub tenure: u64,
    /// Incremented by each defence.
    pub defence: u64,
    /// The interval at which it defends.
    pub interval_ms: u64,
}

/// Why a change of the reservation is refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReservationError<N = String> {
    /// Another registrant holds the disk.
    HeldBy(Holder<N>),
    /// The caller is not registered (any more): it was preempted.
    NotRegistered,
    /// Nobody holds the disk, or not the one that the caller named.
    HolderChanged,
}

impl<N: Ord> Default for Reservation<N> {
    fn default() -> Self {
        Reservation { generation: 0, registrations: BTreeMap::new(), holder: None }
    }
}

impl<N: Clone + Ord> Reservation<N> {
    /// Registers the contender's key. An older key of the same node belongs to a previous
    /// incarnation: it is replaced, and its reservation is dropped.
    pub fn register(&mut self, contender: &Contender<N>) {
        if self.registrations.get(&contender.node) == Some(&contender.key) {
            return;
        }
        if self.holder.as_ref().is_some_and(|holder| holder.node == contender.node) {
            self.holder = None;
        }

        self.registrations.insert(contender.node.clone(), contender.key);
        self.generation += 1;
    }

    /// Makes the contender the holder, if nobody else is.
    ///
    /// # Errors
    /// It is not registered, or another holds the disk.
    pub fn reserve(
        &mut self,
        contender: &Contender<N>,
        interval_ms: u64,
    ) -> Result<(), ReservationError<N>> {
        if !self.is_registered(contender) {
            return Err(ReservationError::NotRegistered);
        }

        match &self.holder {
            Some(holder) if holder.matches_contender(contender) => Ok(()),
            Some(holder) => Err(ReservationError::HeldBy(holder.clone())),
            None => {
                self.generation += 1;
                self.holder = Some(Holder {
                    node: contender.node.clone(),
                    key: contender.key,
                    tenure: self.generation,
                    defence: 0,
                    interval_ms,
                });
                Ok(())
            }
        }
    }

    /// Increments the defence counter, if the contender is the holder.
    ///
    /// # Errors
    /// Another holds the disk, or nobody.
    pub fn defend(&mut self, contender: &Contender<N>) -> Result<(), ReservationError<N>> {
        match &mut self.holder {
            Some(holder) if holder.matches_contender(contender) => {
                holder.defence += 1;
                Ok(())
            }
            Some(holder) => Err(ReservationError::HeldBy(holder.clone())),
            None => Err(ReservationError::HolderChanged),
        }
    }

    /// Evicts `victim` and its registration and makes the contender the holder.
    ///
    /// # Errors
    /// The contender is not registered, or the holder is no longer exactly as observed.
    pub fn preempt(
        &mut self,
        contender: &Contender<N>,
        victim: &Holder<N>,
        interval_ms: u64,
    ) -> Result<(), ReservationError<N>> {
        if !self.is_registered(contender) {
            return Err(ReservationError::NotRegistered);
        }
        if self.holder.as_ref() != Some(victim) {
            return Err(ReservationError::HolderChanged);
        }

        self.registrations.remove(&victim.node);
        self.holder = None;
        self.reserve(contender, interval_ms)
    }

    /// Removes the contender's reservation and registration, if it has them.
    pub fn release(&mut self, contender: &Contender<N>) {
        if self.holder.as_ref().is_some_and(|holder| holder.matches_contender(contender)) {
            self.holder = None;
            self.generation += 1;
        }
        if self.is_registered(contender) {
            self.registrations.remove(&contender.node);
            self.generation += 1;
        }
    }

    /// Removes the reservation and all registrations, as a tool of the storage's administrator can.
    pub fn clear(&mut self) {
        *self = Reservation { generation: self.generation + 1, ..Reservation::default() };
    }

    /// Whether this incarnation is the holder.
    #[must_use]
    pub fn is_held_by(&self, contender: &Contender<N>) -> bool {
        self.holder.as_ref().is_some_and(|holder| holder.matches_contender(contender))
    }

    fn is_registered(&self, contender: &Contender<N>) -> bool {
        self.registrations.get(&contender.node) == Some(&contender.key)
    }
}

impl<N: Ord> Holder<N> {
    fn matches_contender(&self, contender: &Contender<N>) -> bool {
        self.node == contender.node && self.key == contender.key
    }
}

/// How long the record must stay unchanged before the holder counts as dead, in milliseconds: two
/// intervals and a third, 7 s for the usual 3 s (reference 07.4: more than twice the renew time;
/// later systems 6 to 7 s).
fn challenge_wait_ms(interval_ms: u64) -> u64 {
    interval_ms.saturating_mul(7).div_ceil(3)
}

/// One attempt to acquire the disk. Call `observe` with each read of the record until it returns
/// something other than [`ChallengeStep::Wait`].
#[derive(Clone, Debug)]
pub struct Challenge<N = String> {
    contender: Contender<N>,
    timing: ArbitrationTiming,
    /// The holder as first observed, and the time of that observation.
    watched: Option<(Holder<N>, u64)>,
}

/// What a challenger does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChallengeStep<N: Ord = String> {
    /// Write this record; if the store accepts it, the disk is acquired.
    Take(Reservation<N>),
    /// Read the record again after this many milliseconds.
    Wait(u64),
    /// The holder is alive: it defended while it was being watched, or somebody else was faster.
    Refused(Holder<N>),
}

impl<N: Clone + Ord> Challenge<N> {
    /// A challenge by `contender`, which will defend with `timing` after winning. A holder is
    /// watched for as long as that timing or its own interval requires.
    #[must_use]
    pub fn new(contender: Contender<N>, timing: ArbitrationTiming) -> Challenge<N> {
        Challenge { contender, timing, watched: None }
    }

    /// For how long this holder is watched before it counts as dead, in milliseconds.
    #[must_use]
    pub fn wait_ms(&self, holder: &Holder<N>) -> u64 {
        challenge_wait_ms(holder.interval_ms).max(self.timing.challenge_wait_ms())
    }

    /// Whether an earlier call of `observe` has found another node's reservation.
    #[must_use]
    pub fn is_watching(&self) -> bool {
        self.watched.is_some()
    }

    /// Decides the next step from the record as read at `now_ms`, on the challenger's own monotonic
    /// clock.
    pub fn observe(&mut self, now_ms: u64, record: &Reservation<N>) -> ChallengeStep<N> {
        let victim = record.holder.as_ref().filter(|holder| holder.node != self.contender.node);
        if let Some(holder) = victim {
            let (first_observed, since_ms) =
                self.watched.get_or_insert_with(|| (holder.clone(), now_ms));
            if *first_observed != *holder {
                return ChallengeStep::Refused(holder.clone());
            }

            let waited_ms = now_ms.saturating_sub(*since_ms);
            let wait_ms = self.wait_ms(holder);
            if waited_ms <= wait_ms {
                return ChallengeStep::Wait(
                    poll_ms(self.timing.interval_ms).min(wait_ms - waited_ms + 1),
                );
            }
        }

        let mut proposed = record.clone();
        proposed.register(&self.contender);
        let taken = match victim {
            Some(holder) => proposed.preempt(&self.contender, holder, self.timing.interval_ms),
            None => {
                // Even if this contender is already the holder, start a new tenure, so that other
                // challengers see a change.
                proposed.holder = None;
                proposed.reserve(&self.contender, self.timing.interval_ms)
            }
        };

        assert!(
            taken.is_ok(),
            "a registered challenger was refused the record that it has just read"
        );
        ChallengeStep::Take(proposed)
    }
}

fn poll_ms(interval_ms: u64) -> u64 {
    (interval_ms / POLLS_PER_INTERVAL).max(1)
}

/// Tracks on the holder's side whether it has defended in time.
#[derive(Clone, Debug)]
pub struct DefenceTimer {
    interval_ms: u64,
    last_ms: u64,
}

impl DefenceTimer {
    /// Starts the timer at the moment at which the winning record was *about to be* written.
    #[must_use]
    pub fn new(interval_ms: u64, now_ms: u64) -> DefenceTimer {
        DefenceTimer { interval_ms, last_ms: now_ms }
    }

    /// When the next defence is due.
    #[must_use]
    pub fn due_ms(&self) -> u64 {
        self.last_ms.saturating_add(self.interval_ms)
    }

    /// How long to wait before a defence that failed is tried again.
    #[must_use]
    pub fn retry_ms(&self) -> u64 {
        poll_ms(self.interval_ms)
    }

    /// The time from one defence to the next.
    #[must_use]
    pub fn interval_ms(&self) -> u64 {
        self.interval_ms
    }

    /// Records that a defence which started at `started_ms` reached the disk.
    pub fn record_defence(&mut self, started_ms: u64) {
        self.last_ms = self.last_ms.max(started_ms);
    }

    /// Whether the last defence is so long ago that somebody else may have preempted.
    #[must_use]
    pub fn is_lost(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.last_ms) > self.interval_ms.saturating_mul(2)
    }
}

#[cfg(test)]
mod tests;
