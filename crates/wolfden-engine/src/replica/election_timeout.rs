//! Election order and timing after the leader goes silent.
//!
//! Two simultaneous candidates split the vote, leaving no leader until they retry; meanwhile the
//! leases of a healthy majority expire. So each voter has its own *turn*, spaced so that one
//! election ends before the next begins:
//!
//! 1. The voters form a ring in id order. The first turn goes to the one after the lost leader, so
//!    all who knew that leader agree. After a leaderless term, the seed and term pick the starting
//!    point, so a voter that cannot win is not always first.
//! 2. Turns are [`ReplicaConfig::turn_ticks`] apart. If slow networks or disks make elections take
//!    longer, votes still split; each leaderless term doubles the spacing, up to [`MAX_DOUBLINGS`]
//!    times.
//! 3. The witness waits until every turn is over. Its extra delay alone could shift it into a
//!    node's turn.

use clusreg::VecSet;

use super::config::ReplicaConfig;
use super::voters::VoterId;

/// Maximum number of times that the spacing between turns is doubled.
pub(super) const MAX_DOUBLINGS: u32 = 4;

/// The last leader that a replica knows of.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct LastLeader {
    pub(super) term: u64,
    /// `None` if this replica has seen no leader since it started in that term.
    pub(super) leader: Option<VoterId>,
}

/// The election time-out of a replica in a term: a pure function, so that runs replay
/// (docs/internals/raft.md section 4).
pub(super) fn election_timeout(
    config: &ReplicaConfig,
    voters: &VecSet<VoterId>,
    last: LastLeader,
    term: u64,
) -> usize {
    if config.sabotage.no_turns {
        return config.min_election_timeout();
    }

    let leaderless_terms =
        u32::try_from(term.saturating_sub(last.term)).unwrap_or(u32::MAX).min(MAX_DOUBLINGS);
    let spacing = (config.turn_ticks as usize) << leaderless_terms;
    // Only the witness has an extra delay (rule 3). `min_election_timeout` already includes it.
    let earliest_turn = match config.extra_election_ticks as usize {
        0 => 0,
        extra => (voters.len() * spacing).saturating_sub(extra),
    };
    config.min_election_timeout()
        + earliest_turn.max(turn_index(config, voters, last, term) * spacing)
}

/// How many voters campaign before this one.
fn turn_index(
    config: &ReplicaConfig,
    voters: &VecSet<VoterId>,
    last: LastLeader,
    term: u64,
) -> usize {
    let count = voters.len().max(1);
    let first = match last.leader {
        Some(leader) if last.term == term => voters.partition_point(|id| *id <= leader),
        _ => (splitmix64(config.seed ^ splitmix64(term)) % count as u64) as usize,
    };
    let own_index = voters.partition_point(|id| *id < config.id);
    (own_index + count - first % count) % count
}

/// A fixed bijection of 64-bit numbers that spreads neighbours far apart (the finaliser known as
/// splitmix64).
fn splitmix64(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The election timeout of each voter, in id order.
    fn election_timeouts(voters: &[u64], last: LastLeader, term: u64) -> Vec<usize> {
        let set: VecSet<VoterId> = voters.iter().copied().map(VoterId).collect();
        set.iter()
            .map(|id| election_timeout(&ReplicaConfig::node(*id, 7), &set, last, term))
            .collect()
    }

    #[test]
    fn campaigns_are_staggered_starting_after_the_lost_leader() {
        let first = ReplicaConfig::node(VoterId(1), 7).min_election_timeout();
        let gap = ReplicaConfig::node(VoterId(1), 7).turn_ticks as usize;
        let after = |leader| LastLeader { term: 5, leader: Some(VoterId(leader)) };
        assert_eq!(
            election_timeouts(&[1, 2, 3], after(1), 5),
            [first + 2 * gap, first, first + gap]
        );
        assert_eq!(
            election_timeouts(&[1, 2, 3], after(3), 5),
            [first, first + gap, first + 2 * gap]
        );
        // A leader that has lost its vote meanwhile.
        assert_eq!(
            election_timeouts(&[1, 4, 9], after(5), 5),
            [first + gap, first + 2 * gap, first]
        );
    }

    #[test]
    fn witness_campaigns_a_full_turn_after_every_node() {
        for (count, term) in (2..10).flat_map(|count| (5..40).map(move |term| (count, term))) {
            let ids: Vec<u64> = (1..=count).collect();
            let voters = ids.iter().copied().map(VoterId).collect();
            let last = LastLeader { term: 5, leader: Some(VoterId(count)) };
            let witness = ReplicaConfig::witness(VoterId(1), 7, true);
            let timeout = election_timeout(&witness, &voters, last, term);
            let of_nodes = &election_timeouts(&ids, last, term)[1..];
            let gap = (witness.turn_ticks as usize) << (term - 5).min(4);
            assert!(
                of_nodes.iter().all(|node| node + gap <= timeout),
                "term {term}: {timeout} and {of_nodes:?}"
            );
            assert!(timeout < witness.max_election_timeout());
        }
    }

    #[test]
    fn leaderless_terms_vary_the_first_candidate_and_widen_the_spacing() {
        let last = LastLeader { term: 5, leader: Some(VoterId(1)) };
        let mut first_candidates = VecSet::new();
        for term in 6..60 {
            let timeouts = election_timeouts(&[1, 2, 3, 4, 5], last, term);
            let mut sorted = timeouts.clone();
            sorted.sort_unstable();
            let gap = (ReplicaConfig::node(VoterId(1), 7).turn_ticks as usize) << (term - 5).min(4);
            assert!(
                sorted.windows(2).all(|pair| pair[1] - pair[0] == gap),
                "term {term}: {timeouts:?}"
            );
            first_candidates.insert(timeouts.iter().position(|timeout| *timeout == sorted[0]));
        }
        assert_eq!(first_candidates.len(), 5, "every voter campaigns first in some term");
    }
}
