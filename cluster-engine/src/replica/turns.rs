//! Election order and timing after the leader goes silent.
//!
//! Two simultaneous candidates split the vote, leaving no leader until they retry; meanwhile the leases of a healthy
//! majority expire. So each voter has its own *turn*, spaced so that one election ends before the next begins:
//!
//! 1. The voters form a ring in id order. The first turn goes to the one after the lost leader, so all who knew that
//!    leader agree. After a leaderless term, the seed and term pick the starting point, so a voter that cannot win is
//!    not always first.
//! 2. Turns are [`ReplicaConfig::turn_ticks`] apart. If slow networks or disks make elections take longer, votes still
//!    split; each leaderless term doubles the spacing, up to [`MOST_DOUBLED`] times.

use clusreg::VecSet;

use super::config::ReplicaConfig;
use super::voters::VoterId;

/// So often the distance between the turns is doubled at most.
pub(super) const MOST_DOUBLED: u32 = 4;

/// What a replica knows of the last leadership that it heard of.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct LastLed {
    /// The term.
    pub(super) term: u64,
    /// Who led; none when this replica has heard of no leader since it started, in that term.
    pub(super) leader: Option<VoterId>,
}

/// The election time-out of a replica in a term: a pure function, so that runs replay (docs/raft.md section 4).
pub(super) fn wait(config: &ReplicaConfig, voters: &VecSet<VoterId>, last: LastLed, term: u64) -> usize {
    if config.sabotage.no_turns {
        return config.shortest_wait();
    }
    let without = u32::try_from(term.saturating_sub(last.term)).unwrap_or(u32::MAX).min(MOST_DOUBLED);
    config.shortest_wait() + turn(config, voters, last, term) * ((config.turn_ticks as usize) << without)
}

/// How many stand before this one.
fn turn(config: &ReplicaConfig, voters: &VecSet<VoterId>, last: LastLed, term: u64) -> usize {
    let count = voters.len().max(1);
    let first = match last.leader.filter(|_| last.term == term) {
        Some(leader) => voters.partition_point(|id| *id <= leader),
        None => (scramble(config.seed ^ scramble(term)) % count as u64) as usize,
    };
    let own = voters.partition_point(|id| *id < config.id);
    (own + count - first % count) % count
}

/// A fixed bijection of 64-bit numbers that spreads neighbours far apart (the finaliser known as splitmix64).
fn scramble(number: u64) -> u64 {
    let mut mixed = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How long each of the voters waits, in order of their ids.
    fn waits(voters: &[u64], last: LastLed, term: u64) -> Vec<usize> {
        let set: VecSet<VoterId> = voters.iter().copied().map(VoterId).collect();
        set.iter().map(|id| wait(&ReplicaConfig::node(*id, 7), &set, last, term)).collect()
    }

    #[test]
    fn voters_stand_one_after_the_other_from_the_one_after_the_lost_leader_on() {
        let first = ReplicaConfig::node(VoterId(1), 7).shortest_wait();
        let gap = ReplicaConfig::node(VoterId(1), 7).turn_ticks as usize;
        let after = |leader| LastLed { term: 5, leader: Some(VoterId(leader)) };
        assert_eq!(waits(&[1, 2, 3], after(1), 5), [first + 2 * gap, first, first + gap]);
        assert_eq!(waits(&[1, 2, 3], after(3), 5), [first, first + gap, first + 2 * gap]);
        // A leader that has lost its vote meanwhile.
        assert_eq!(waits(&[1, 4, 9], after(5), 5), [first + gap, first + 2 * gap, first]);
    }

    #[test]
    fn terms_without_a_leader_begin_elsewhere_and_take_more_time() {
        let last = LastLed { term: 5, leader: Some(VoterId(1)) };
        let mut firsts = VecSet::new();
        for term in 6..60 {
            let waits = waits(&[1, 2, 3, 4, 5], last, term);
            let mut sorted = waits.clone();
            sorted.sort_unstable();
            let gap = (ReplicaConfig::node(VoterId(1), 7).turn_ticks as usize) << (term - 5).min(4);
            assert!(sorted.windows(2).all(|pair| pair[1] - pair[0] == gap), "term {term}: {waits:?}");
            firsts.insert(waits.iter().position(|wait| *wait == sorted[0]));
        }
        assert_eq!(firsts.len(), 5, "everybody is the first in some term");
    }
}
