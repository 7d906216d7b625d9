//! No split brain: in every state reachable by failures, splits, rejoins and single vote changes,
//! no two disjoint partitions may both keep quorum.
//!
//! Each node and the witness remember the votes they last agreed on, so a returning node brings an
//! old configuration. A partition acts on the newest one known to any member. A change need not
//! reach everyone: any majority of the previous votes is enough.

use clusreg::VecSet;
use wolfden_api::NodeId;
use wolfden_engine::quorum::{
    Model, QuorumStatus, Voter, Votes, WitnessAccess, leave, next_change, quorum_status, rebalance,
};

use self::vote_notation::configured_votes;
use crate::quorum::vote_notation;
use Model::{
    DiskOnly, NodeAndDiskMajority as Disk, NodeAndFileShareMajority as Share, NodeMajority as Nodes,
};

/// A member's view: the version of its votes, and the votes as a bit mask.
type View = (u8, u8);

/// Each node's view, followed by the witness's.
type Views = Vec<View>;

/// The members' views, and the mask of the members that may still take part.
type State = (Views, u8);

/// Which transitions the search explores.
#[derive(Clone, Copy, PartialEq)]
enum Coverage {
    /// Like `AllLearn`, but lost members never rejoin. Whether the lost ones could have quorum
    /// together is still checked in each state.
    NoRejoin,
    /// All members of the partition learn of a change; lost members can return at any time.
    AllLearn,
    /// Any majority of the partition learns of a change, and nodes also leave gracefully.
    AnyMajority,
}

/// The rules as tables over masks: bit 0 is node 1, the bit above the last node the witness.
struct Rules {
    nodes: u8,
    has_witness: bool,
    start: u8,
    /// `[votes][partition]`: whether the partition keeps quorum.
    keeps_quorum: Vec<Vec<bool>>,
    /// `[votes][partition]`: the possible votes after the next change.
    next: Vec<Vec<Vec<u8>>>,
}

impl Rules {
    fn new(config: &Votes, coverage: Coverage) -> Rules {
        let nodes = u8::try_from(config.nodes.len()).expect("at most 7 nodes");
        let size = 1_u16 << (nodes + 1);
        let partition = |mask: u16| {
            let up: VecSet<NodeId> = (0..u32::from(nodes))
                .filter(|index| mask & (1 << index) != 0)
                .map(|index| NodeId(index + 1))
                .collect();
            (up, config.witness.is_some() && mask & (1 << nodes) != 0)
        };
        let mut rules = Rules {
            nodes,
            has_witness: config.witness.is_some(),
            start: 0,
            keeps_quorum: Vec::new(),
            next: Vec::new(),
        };
        for votes in 0..size {
            let votes = from_mask(config, votes);
            let keeps = |mask| {
                let (up, witness) = partition(mask);
                let access =
                    if witness { WitnessAccess::Reachable } else { WitnessAccess::Unreachable };
                quorum_status(&votes, &up, access) != QuorumStatus::Lost
            };
            let next = |mask| {
                let (up, witness) = partition(mask);
                let mut targets = vec![rebalance(&votes, &up, witness)];
                if coverage == Coverage::AnyMajority {
                    targets.extend(up.iter().map(|leaver| leave(&votes, &up, *leaver, witness)));
                }
                let steps = targets.iter().filter_map(|to| next_change(&votes, to, &up, witness));
                let after: VecSet<u8> = steps.map(|change| to_mask(&votes.after(change))).collect();
                after.into_iter().collect()
            };
            rules.keeps_quorum.push((0..size).map(keeps).collect());
            rules.next.push((0..size).map(next).collect());
        }
        let (all, witness) = partition(size - 1);
        rules.start = to_mask(&rebalance(config, &all, witness));
        rules
    }

    /// Every partition that contains a node, as a mask.
    fn partitions(&self) -> impl Iterator<Item = u8> {
        let bits = self.nodes + u8::from(self.has_witness);
        let nodes = self.node_mask();
        (1..1_u8 << bits).filter(move |partition| partition & nodes != 0)
    }

    fn node_mask(&self) -> u8 {
        (1 << self.nodes) - 1
    }

    fn witness_bit(&self) -> u8 {
        1 << self.nodes
    }
}

fn to_mask(votes: &Votes) -> u8 {
    let bit = |voter| match voter {
        Voter::Node(NodeId(id)) => 1_u8 << (id - 1),
        Voter::Witness(_) => 1 << votes.nodes.len(),
    };
    votes.voters().into_iter().map(bit).sum()
}

/// The votes for a mask. Bits of members that may not vote are ignored; `explore_states` asserts
/// that no change sets them.
fn from_mask(config: &Votes, mask: u16) -> Votes {
    let mut votes = config.clone();
    for (index, node) in votes.nodes.values_mut().enumerate() {
        node.dynamic = node.weight && mask & (1 << index) != 0;
    }
    if let Some(witness) = &mut votes.witness {
        witness.dynamic = mask & (1 << config.nodes.len()) != 0;
    }
    votes
}

/// The newest view among the members of a partition.
fn newest_view(views: &Views, partition: u8) -> View {
    let view = views
        .iter()
        .enumerate()
        .filter(|(index, _)| partition & (1 << index) != 0)
        .map(|(_, view)| *view);
    view.max().expect("a partition is not empty")
}

/// Renumbers the versions from 0, so that states that differ only in their history are equal.
fn normalize(mut views: Views) -> Views {
    let ages = views.iter().fold(0_u64, |ages, view| ages | 1 << view.0);
    for view in &mut views {
        view.0 = u8::try_from((ages & ((1 << view.0) - 1)).count_ones()).expect("at most 64");
    }
    views
}

/// Two disjoint partitions that both keep quorum.
fn find_split_brain(rules: &Rules, views: &Views) -> Option<(u8, u8)> {
    let keeping: Vec<u8> = rules
        .partitions()
        .filter(|partition| {
            rules.keeps_quorum[usize::from(newest_view(views, *partition).1)]
                [usize::from(*partition)]
        })
        .collect();
    keeping.iter().enumerate().find_map(|(index, one)| {
        keeping[index + 1..].iter().find(|other| one & *other == 0).map(|other| (*one, *other))
    })
}

/// A safety violation that the search has found. Partitions and votes are masks.
#[derive(Debug, PartialEq, Eq)]
enum Violation {
    /// Two disjoint partitions both keep quorum.
    SplitBrain { partitions: (u8, u8), views: Views },
    /// A partition changes the votes so that it no longer has quorum.
    QuorumLostByChange { partition: u8, before: u8, after: u8 },
}

/// Visits every reachable state and returns their number, or the first violation.
fn explore_states(
    rules: &Rules,
    may_vote: u8,
    coverage: Coverage,
    dynamic: bool,
) -> Result<usize, Violation> {
    let members = usize::from(rules.nodes) + usize::from(rules.has_witness);
    let first: State = (vec![(0, rules.start); members], u8::MAX);
    let mut visited = VecSet::from([first.clone()]);
    let mut frontier = vec![first];
    while let Some((views, allowed)) = frontier.pop() {
        if let Some(partitions) = find_split_brain(rules, &views) {
            return Err(Violation::SplitBrain { partitions, views });
        }
        for partition in rules.partitions().filter(|partition| partition & !allowed == 0) {
            let (age, votes) = newest_view(&views, partition);
            if !rules.keeps_quorum[usize::from(votes)][usize::from(partition)] {
                continue;
            }
            assert_eq!(votes & !may_vote, 0, "a node with NodeWeight 0 has a vote: {votes:b}");
            let steps = &rules.next[usize::from(votes)][usize::from(partition)];
            if steps.is_empty() && dynamic {
                assert_eq!(
                    votes.count_ones() % 2,
                    1,
                    "partition {partition:b} settles on an even number of votes: {votes:b}"
                );
            }
            for after in steps {
                if !rules.keeps_quorum[usize::from(*after)][usize::from(partition)] {
                    return Err(Violation::QuorumLostByChange {
                        partition,
                        before: votes,
                        after: *after,
                    });
                }
            }
            let settled = steps.is_empty().then_some((age, votes));
            for view in steps.iter().map(|after| (age + 1, *after)).chain(settled) {
                for informed_members in informed_members(rules, partition, votes, coverage) {
                    let mut next = views.clone();
                    for (index, member) in next.iter_mut().enumerate() {
                        // The witness keeps a copy only while it has a vote, before the step or
                        // after it.
                        let bit = 1 << index;
                        let stores = bit != rules.witness_bit() || (votes | view.1) & bit != 0;
                        if informed_members & bit != 0 && stores {
                            *member = view;
                        }
                    }
                    let next = (
                        normalize(next),
                        if coverage == Coverage::NoRejoin { partition } else { allowed },
                    );
                    if visited.insert(next.clone()) {
                        frontier.push(next);
                    }
                }
            }
        }
    }
    Ok(visited.len())
}

/// The sets of members that may learn of a change.
fn informed_members(rules: &Rules, partition: u8, votes: u8, coverage: Coverage) -> Vec<u8> {
    match coverage {
        Coverage::NoRejoin | Coverage::AllLearn => vec![partition],
        Coverage::AnyMajority => rules
            .partitions()
            .filter(|subset| {
                subset & !partition == 0
                    && rules.keeps_quorum[usize::from(votes)][usize::from(*subset)]
            })
            .collect(),
    }
}

/// Asserts that at least `min_states` states are visited, and that none of them has a split brain.
fn assert_no_split_brain(config: &Votes, coverage: Coverage, min_states: usize) {
    let rules = Rules::new(config, coverage);
    let may_vote: u8 =
        config.nodes.iter().filter(|(_, n)| n.weight).map(|(id, _)| 1 << (id.0 - 1)).sum();
    let may_vote = may_vote | if rules.has_witness { rules.witness_bit() } else { 0 };
    match explore_states(&rules, may_vote, coverage, config.dynamic_quorum) {
        Ok(states) => assert!(states >= min_states, "only {states} states of {config:?}"),
        Err(violation) => panic!("{violation:?} in {config:?}"),
    }
}

#[test]
fn no_split_brain_without_rejoins() {
    for nodes in 1..=5 {
        for model in Model::ALL {
            for dynamic in [true, false] {
                // Even without vote changes there is one state for each partition that keeps
                // quorum, at least one.
                assert_no_split_brain(
                    &configured_votes(model, nodes, "", dynamic, None),
                    Coverage::NoRejoin,
                    nodes as usize,
                );
            }
        }
    }
}

#[test]
fn no_split_brain_with_rejoins() {
    let check = |nodes, model, min_states| {
        assert_no_split_brain(
            &configured_votes(model, nodes, "", true, None),
            Coverage::AllLearn,
            min_states,
        )
    };
    // Two nodes have nothing to agree on: node 2 votes, or both and the witness, whatever happens.
    check(2, Nodes, 1);
    check(2, Disk, 1);
    check(3, Nodes, 10);
    check(3, Disk, 50);
    check(3, Share, 50);
    check(4, Nodes, 400);
    check(4, Disk, 10_000);
    check(5, Nodes, 50_000);
}

#[test]
fn no_split_brain_when_only_a_majority_learns_of_a_change() {
    for nodes in 1..=3 {
        for model in [Nodes, Disk, Share, DiskOnly] {
            assert_no_split_brain(
                &configured_votes(model, nodes, "", true, None),
                Coverage::AnyMajority,
                1,
            );
            assert_no_split_brain(
                &configured_votes(model, nodes, "", true, Some(nodes)),
                Coverage::AnyMajority,
                1,
            );
        }
    }
}

#[test]
fn no_split_brain_with_zero_weight_nodes() {
    for model in Model::ALL {
        assert_no_split_brain(
            &configured_votes(model, 3, "2", true, None),
            Coverage::AnyMajority,
            1,
        );
        assert_no_split_brain(
            &configured_votes(model, 4, "1 3", true, Some(2)),
            Coverage::AllLearn,
            1,
        );
    }
}

/// Tests the search itself: with wrong rules it finds a split brain.
#[test]
fn search_detects_broken_rules() {
    let violation_with = |corrupt: &dyn Fn(&mut Rules)| {
        let mut rules = Rules::new(&configured_votes(Disk, 4, "", true, None), Coverage::AllLearn);
        corrupt(&mut rules);
        explore_states(&rules, 0b1_1111, Coverage::AllLearn, true).err()
    };
    assert_eq!(violation_with(&|_| ()), None);
    let half_is_enough = violation_with(&|rules| {
        for (votes, parts) in rules.keeps_quorum.iter_mut().enumerate() {
            for (partition, keeps) in parts.iter_mut().enumerate() {
                *keeps |= votes != 0
                    && (votes & partition).count_ones() * 2 >= votes.count_ones()
                    && partition & 0b1111 != 0;
            }
        }
    });
    assert!(matches!(half_is_enough, Some(Violation::SplitBrain { .. })));
    let two_votes_in_one_step = violation_with(&|rules| {
        // From four nodes and the witness to two nodes in one step, when only three agree.
        rules.next[0b1_1111][0b1_0011] = vec![0b0_1100];
        rules.keeps_quorum[0b0_1100][0b1_0011] = true;
    });
    assert!(matches!(two_votes_in_one_step, Some(Violation::SplitBrain { .. })));
    let quorum_lost = violation_with(&|rules| rules.next[0b1_1111][0b1_0011] = vec![0b0_1111]);
    assert!(matches!(quorum_lost, Some(Violation::QuorumLostByChange { .. })));
}
