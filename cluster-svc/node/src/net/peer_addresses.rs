//! The known candidate addresses of another node.
//!
//! A service keeps its port across restarts unless another program has taken it. The replicated
//! state, the identity file and reports from peers can all be stale, and nothing can be committed
//! without quorum. So every reported address is kept for a while and tried in turn, newest first. A
//! node reached by mistake says so. A node's own report takes precedence.

/// How many addresses of one node are kept.
const MAX_ADDRESSES: usize = 8;

/// The addresses of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PeerAddresses {
    /// In the order in which they are tried; never empty once one is known.
    candidates: Vec<String>,
    /// The address that the node itself reported last.
    self_reported: Option<String>,
}

impl PeerAddresses {
    /// Adds an address reported by any source. Returns true if it was not known yet.
    pub(super) fn add_candidate(&mut self, address: &str) -> bool {
        if address.is_empty() || self.candidates.iter().any(|candidate| candidate == address) {
            return false;
        }

        self.candidates.insert(0, address.to_owned());
        if self.candidates.len() > MAX_ADDRESSES {
            // Evict the oldest, but never the self-reported address.
            let oldest = self
                .candidates
                .iter()
                .rposition(|candidate| Some(candidate) != self.self_reported.as_ref());
            if let Some(index) = oldest {
                self.candidates.remove(index);
            }
        }
        true
    }

    /// Records the address that the node reports for itself and moves it to the front. Returns true
    /// if it changed.
    pub(super) fn set_self_reported(&mut self, address: &str) -> bool {
        if address.is_empty() || self.self_reported.as_deref() == Some(address) {
            return false;
        }
        self.self_reported = Some(address.to_owned());
        self.candidates.retain(|candidate| candidate != address);
        self.add_candidate(address)
    }

    /// The address for this connection attempt (counted from 0), and whether it starts a new round
    /// through all addresses.
    pub(super) fn for_attempt(&self, attempt: usize) -> (&str, bool) {
        let index = attempt % self.candidates.len().max(1);
        (self.candidates.get(index).map_or("", String::as_str), index == 0)
    }

    /// Whether the node itself has reported an address other than this one.
    pub(super) fn has_moved_from(&self, address: &str) -> bool {
        self.self_reported.as_deref().is_some_and(|reported| reported != address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attempt_order(addresses: &PeerAddresses) -> String {
        (0..addresses.candidates.len())
            .map(|index| addresses.for_attempt(index).0)
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn newest_address_is_tried_first_and_self_reported_one_is_never_evicted() {
        let mut addresses = PeerAddresses::default();
        assert_eq!(addresses.for_attempt(3), ("", true));
        assert!(
            addresses.add_candidate("a")
                && !addresses.add_candidate("a")
                && !addresses.add_candidate("")
        );
        assert!(addresses.add_candidate("b"));
        assert_eq!(attempt_order(&addresses), "b a");
        assert_eq!(addresses.for_attempt(2), ("b", true), "attempts wrap around");
        assert_eq!(addresses.for_attempt(3), ("a", false));
        assert!(!addresses.has_moved_from("b"), "no self-reported address yet");

        assert!(addresses.set_self_reported("a") && !addresses.set_self_reported("a"));
        assert_eq!(attempt_order(&addresses), "a b");
        assert!(addresses.has_moved_from("b") && !addresses.has_moved_from("a"));
        for other in 0..2 * MAX_ADDRESSES {
            addresses.add_candidate(&other.to_string());
        }
        assert_eq!(addresses.candidates.len(), MAX_ADDRESSES);
        assert!(attempt_order(&addresses).ends_with(" a"), "{}", attempt_order(&addresses));
    }
}
