//! Identifiers that both the replicated state and the messages between nodes contain.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;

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
    /// Raised by one with each forced quorum. 0: never forced.
    pub number: u64,
    /// A random tie-breaker between lineages forced at the same time: the greater one wins.
    #[serde(rename = "draw")]
    pub tie_breaker: u64,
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
