//! Identifiers that both the replicated state and the messages between nodes contain.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_api::{NodeId, Time};

/// One request of one node's engine. Every proposal carries one, so that it takes effect once
/// however often it is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId {
    /// Where the request was made.
    pub node: NodeId,
    /// Which incarnation of that node's service.
    pub incarnation: u64,
    /// Counts the requests of that incarnation, from 1.
    pub sequence: u64,
}

/// A store's lineage. Force quorum begins a new one. Messages from an older one are rejected, so
/// superseded state cannot return (docs/internals/witness.md, force quorum).
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Lineage {
    /// When quorum was forced, in ms since 1970; see [`Lineage::next`]. 0: never forced.
    pub number: u64,
    /// A random tie-breaker between lineages forced at the same time: the greater one wins.
    #[serde(rename = "draw")]
    pub tie_breaker: u64,
}

impl Lineage {
    /// The lineage that a force, a restore, a repair or a copy begins. `self` is the highest that the
    /// node knows, and `now` is its wall-clock time.
    ///
    /// The time makes the latest force win even over one that this node has never heard of, as the
    /// Paxos tag does on Windows (Microsoft KB 947713). A slow clock cannot make the number go back.
    #[must_use]
    pub fn next(self, now: Time, tie_breaker: u64) -> Lineage {
        Lineage { number: self.number.saturating_add(1).max(now.0), tie_breaker }
    }

    /// Whether the number is a time. Up to format 12, it counted the forces instead.
    #[must_use]
    pub fn is_timed(self) -> bool {
        self.number > u64::from(u32::MAX)
    }
}

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.number == 0 {
            f.write_str("0")
        } else {
            write!(f, "{}-{:016x}", self.number, self.tie_breaker)
        }
    }
}

/// The incarnation number that follows `last`, which is 0 for a new store.
///
/// The high bits count the starts of one store, so the numbers of different stores have no order.
/// The low bits come from `random`, so that a store and its copy get different numbers. The result
/// stays below 2^53, which every JSON parser reads exactly.
#[must_use]
pub fn next_incarnation(last: u64, random: u64) -> u64 {
    const RANDOM_BITS: u32 = 33;
    let starts = (last >> RANDOM_BITS) + 1;
    (starts << RANDOM_BITS) | (random & ((1 << RANDOM_BITS) - 1))
}
