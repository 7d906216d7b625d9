//! Device reservation in virtual time: the rules of reference 07.4 as the built-in resource types implement them.
//!
//! The holder increments a counter in the record once per interval. A challenger only watches: if the counter is
//! unchanged for more than two and a third intervals, the holder is dead or cut off, and the challenger takes the
//! device. A holder that fails to defend for two intervals considers the device lost, before anyone can have taken it.
//! Every change is a compare-and-swap on the record's serial number.

use cluster_engine::NodeId;

/// How often per interval a challenger polls, and a failed defence is retried.
pub const LOOKS_PER_INTERVAL: u64 = 5;

/// The timing of arbitration for a device, in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The owner defends once per interval.
    pub interval: u64,
    /// The minimum time a challenger watches a holder.
    pub least_wait: u64,
}

impl Terms {
    /// Of a disk in a lab: a challenger waits 350 ms.
    pub const DISK: Terms = Terms { interval: 150, least_wait: 0 };
    /// Of a share in a lab: ArbitrationDelayMs 300.
    pub const SHARE: Terms = Terms { interval: 100, least_wait: 300 };

    /// How long the record must be unchanged before the holder counts as dead.
    #[must_use]
    pub fn wait(self) -> u64 {
        self.interval.saturating_mul(7).div_ceil(3).max(self.least_wait)
    }
}

/// The record on the device.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// Raised with every write.
    pub serial: u64,
    /// Who has it.
    pub holder: Option<Holder>,
}

/// Who has the device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The machine.
    pub node: NodeId,
    /// The service incarnation whose monitor won it.
    pub life: u64,
    /// The serial number with which it won: differs for every ownership.
    pub reign: u64,
    /// Raised with each defence.
    pub defence: u64,
}

impl Record {
    /// Makes this incarnation the holder if no write followed `decided_on`. Returns the ownership id.
    pub fn take(&mut self, node: NodeId, life: u64, decided_on: u64) -> Option<u64> {
        if self.serial != decided_on {
            return None;
        }
        self.serial += 1;
        self.holder = Some(Holder { node, life, reign: self.serial, defence: 0 });
        Some(self.serial)
    }

    /// Raises the defence counter of an ownership. False: the ownership is over.
    pub fn defend(&mut self, reign: u64) -> bool {
        match &mut self.holder {
            Some(holder) if holder.reign == reign => {
                holder.defence += 1;
                self.serial += 1;
                true
            }
            Some(_) | None => false,
        }
    }

    /// Ends an ownership, if it is the present one.
    pub fn release(&mut self, reign: u64) {
        if self.holder.is_some_and(|h| h.reign == reign) {
            self.holder = None;
            self.serial += 1;
        }
    }

    /// Breaks the reservation, leaving the device with no holder.
    pub fn clear(&mut self) {
        self.holder = None;
        self.serial += 1;
    }
}

/// What a challenger does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Take the device now.
    Take,
    /// Poll after this many ms.
    Wait(u64),
    /// The holder is alive: it defended while it was being watched, or somebody else was faster.
    Refused(NodeId),
}

/// One attempt to get a device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Challenge {
    node: NodeId,
    life: u64,
    watched: Option<(Holder, u64)>,
}

impl Challenge {
    /// By this incarnation of a machine.
    #[must_use]
    pub fn new(node: NodeId, life: u64) -> Challenge {
        Challenge { node, life, watched: None }
    }

    /// Is a holder being watched?
    #[must_use]
    pub fn is_watching(&self) -> bool {
        self.watched.is_some()
    }

    /// Judges the record as it was read at `now`, a time of the challenger's own steady clock, ms.
    pub fn look(&mut self, now: u64, record: &Record, terms: Terms) -> Step {
        // What an earlier life of this machine held is given up with it.
        let Some(holder) = record.holder.filter(|h| h.node != self.node || h.life == self.life) else {
            return Step::Take;
        };
        if holder.node == self.node {
            return Step::Take;
        }
        let (seen, since) = *self.watched.get_or_insert((holder, now));
        if seen != holder {
            return Step::Refused(holder.node);
        }
        let waited = now.saturating_sub(since);
        if waited <= terms.wait() {
            let look = (terms.interval / LOOKS_PER_INTERVAL).max(1);
            return Step::Wait(look.min(terms.wait() - waited + 1));
        }
        Step::Take
    }
}

/// The holder's own record of its defences.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Defence {
    /// The ownership that it belongs to.
    pub reign: u64,
    /// The holder's steady clock when the last defence that reached the device was begun, ms.
    pub last: u64,
}

impl Defence {
    /// Is the last defence so long ago that somebody else may have taken the device?
    #[must_use]
    pub fn is_lost(&self, now: u64, terms: Terms) -> bool {
        now.saturating_sub(self.last) > terms.interval.saturating_mul(2)
    }
}
