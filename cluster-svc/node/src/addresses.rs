//! The known candidate addresses of another node.
//!
//! A service keeps its port across restarts unless another program has taken it. The replicated state, the identity
//! file and reports from peers can all be stale, and nothing can be committed without quorum. So every reported address
//! is kept for a while and tried in turn, newest first. A node reached by mistake says so. A node's own report takes
//! precedence.

/// How many addresses of one node are kept.
const MAX_ADDRESSES: usize = 8;

/// The addresses of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Addresses {
    /// In the order in which they are tried; never empty once one is known.
    known: Vec<String>,
    /// Said by the node itself, last.
    said: Option<String>,
}

impl Addresses {
    /// Somebody says where the node listens. True when that is news.
    pub(super) fn hear(&mut self, address: &str) -> bool {
        if address.is_empty() || self.known.iter().any(|known| known == address) {
            return false;
        }
        self.known.insert(0, address.to_owned());
        if self.known.len() > MAX_ADDRESSES {
            // The oldest goes, but not what the node has said itself.
            let oldest = self.known.iter().rposition(|known| Some(known) != self.said.as_ref());
            oldest.map(|at| self.known.remove(at));
        }
        true
    }

    /// The node itself says where it listens. True when it is called elsewhere so far.
    pub(super) fn say(&mut self, address: &str) -> bool {
        if address.is_empty() || self.said.as_deref() == Some(address) {
            return false;
        }
        self.said = Some(address.to_owned());
        self.known.retain(|known| known != address);
        self.hear(address)
    }

    /// The address of this attempt, counted from 0, and whether a round of all of them begins with it.
    pub(super) fn of_attempt(&self, attempt: usize) -> (&str, bool) {
        let at = attempt % self.known.len().max(1);
        (self.known.get(at).map_or("", String::as_str), at == 0)
    }

    /// Has the node moved away from here, by its own word?
    pub(super) fn has_left(&self, address: &str) -> bool {
        self.said.as_deref().is_some_and(|said| said != address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(addresses: &Addresses) -> String {
        (0..addresses.known.len()).map(|at| addresses.of_attempt(at).0).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn the_newest_is_tried_first_and_the_nodes_own_word_counts_most() {
        let mut addresses = Addresses::default();
        assert_eq!(addresses.of_attempt(3), ("", true));
        assert!(addresses.hear("a") && !addresses.hear("a") && !addresses.hear(""));
        assert!(addresses.hear("b"));
        assert_eq!(order(&addresses), "b a");
        assert_eq!(addresses.of_attempt(2), ("b", true), "round and round");
        assert_eq!(addresses.of_attempt(3), ("a", false));
        assert!(!addresses.has_left("b"), "nobody has said so himself");

        assert!(addresses.say("a") && !addresses.say("a"));
        assert_eq!(order(&addresses), "a b");
        assert!(addresses.has_left("b") && !addresses.has_left("a"));
        for other in 0..2 * MAX_ADDRESSES {
            addresses.hear(&other.to_string());
        }
        assert_eq!(addresses.known.len(), MAX_ADDRESSES);
        assert!(order(&addresses).ends_with(" a"), "{}", order(&addresses));
    }
}
