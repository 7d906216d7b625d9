//! Which failures a cluster survives: the table of `explore_layout` against the published one
//! (reference 7.5), and against an independent model with bit masks, written straight from the
//! definitions.

use clusreg::{VecMap, VecSet};
use wolfden_api::NodeId;
use wolfden_engine::quorum::{
    Layout, Model, QuorumStatus, SequentialFailures, Side, SimultaneousFailures, SurvivalTable,
    Voter, WitnessAccess, explore_layout, quorum_status, rebalance,
};

use self::vote_notation::format_votes;
use crate::quorum::vote_notation;
use Model::{
    DiskOnly, NodeAndDiskMajority as Disk, NodeAndFileShareMajority as Share, NodeMajority as Nodes,
};

const REFERENCE: &str = include_str!("../../../../docs/reference/windows/07-quorum-membership.md");

fn survival_table(nodes: u32, model: Model, dynamic: bool) -> SurvivalTable {
    explore_layout(&Layout::uniform(nodes, model, dynamic)).expect("the size is supported")
}

fn sequential_row(
    table: &SurvivalTable,
    nodes_lost: u32,
    witness_lost: bool,
) -> &SequentialFailures {
    let actual = table
        .one_by_one
        .iter()
        .find(|r| (r.nodes_lost, r.witness_lost) == (nodes_lost, witness_lost));
    actual.expect("the table has this row")
}

fn simultaneous_row(
    table: &SurvivalTable,
    nodes_lost: u32,
    witness_lost: bool,
) -> &SimultaneousFailures {
    let actual =
        table.at_once.iter().find(|r| (r.nodes_lost, r.witness_lost) == (nodes_lost, witness_lost));
    actual.expect("the table has this row")
}

/// Each case is a quote from the reference and, for nodes that fail one after another, the
/// percentage of the cases so far in which the cluster survives the next failure.
#[test]
fn sequential_failures_match_the_reference() {
    let check = |published: &str, nodes, models: &[Model], percents: &[u32]| {
        assert!(REFERENCE.contains(published), "the reference does not say '{published}'");
        for model in models {
            let table = survival_table(nodes, *model, true);
            let actual: Vec<u32> = (1..nodes)
                .map(|lost| sequential_row(&table, lost, false))
                .map(|r| r.survived * 100 / r.reached)
                .collect();
            assert_eq!(actual, percents, "{nodes} {model}");
        }
    };
    check("Two nodes | One, in half", 2, &[Nodes], &[50]);
    check("Two nodes and a witness | One", 2, &[Disk, Share], &[100]);
    check("Three nodes | One, and a second in half", 3, &[Nodes], &[100, 50]);
    check("Three nodes and a witness | Two", 3, &[Disk, Share], &[100, 100]);
    check("Four nodes | Two, and a third in half", 4, &[Nodes], &[100, 100, 50]);
    check("Four nodes and a witness | Three", 4, &[Disk, Share], &[100, 100, 100]);
    check("Five nodes | More than two", 5, &[Nodes], &[100, 100, 100, 50]);
    check("any node that owns the disk", 5, &[DiskOnly], &[100, 100, 100, 100]);
}

#[test]
fn simultaneous_failures_match_the_reference() {
    let check = |published: &str, nodes, model, lost, witness_lost, expected: (u32, u32)| {
        assert!(REFERENCE.contains(published), "the reference does not say '{published}'");
        let table = survival_table(nodes, model, true);
        let row = simultaneous_row(&table, lost, witness_lost);
        assert_eq!(
            (row.survived, row.cases),
            expected,
            "{nodes} {model}: {lost} nodes, witness {witness_lost}"
        );
    };
    check("Two nodes | One, in half", 2, Nodes, 1, false, (1, 2));
    check("Two nodes and a witness | One", 2, Disk, 1, false, (2, 2));
    check("Two nodes and a witness | One", 2, Disk, 1, true, (0, 2));
    check("a second in half of the cases | One", 3, Nodes, 1, false, (3, 3));
    check("a second in half of the cases | One", 3, Nodes, 2, false, (0, 3));
    check("Three nodes and a witness | Two | One", 3, Share, 2, false, (0, 3));
    check("Two, if the survivors can reach the witness", 4, Share, 2, false, (6, 6));
    check("Two, if the survivors can reach the witness", 4, Share, 2, true, (0, 6));
    check("Two, if the survivors can reach the witness", 4, Share, 3, false, (0, 4));
    check("Five nodes | More than two | Two", 5, Nodes, 2, false, (10, 10));
    check("Five nodes | More than two | Two", 5, Nodes, 3, false, (0, 10));
    for nodes in 1..=5 {
        for model in [Disk, Share] {
            check(
                "A failure of the witness never takes the cluster down if nothing else has failed",
                nodes,
                model,
                0,
                true,
                (1, 1),
            );
        }
    }
    check("disk alone", 3, DiskOnly, 0, true, (0, 1));
}

#[test]
fn partitions_match_the_reference() {
    let check = |nodes,
                 model,
                 sizes: [usize; 2],
                 witness_sides: &[Option<Side>],
                 survivor: &dyn Fn(Option<Side>) -> Option<Side>| {
        let table = survival_table(nodes, model, true);
        let matching = table.splits.iter().filter(|s| [s.left.len(), s.right.len()] == sizes);
        let matching: Vec<_> = matching.filter(|s| witness_sides.contains(&s.witness)).collect();
        assert!(!matching.is_empty());
        for split in matching {
            assert_eq!(split.survivor, survivor(split.witness), "{split:?}");
        }
    };
    assert!(REFERENCE.contains("partition, the side with the witness"));
    let both = [Some(Side::Left), Some(Side::Right)];
    check(2, Disk, [1, 1], &both, &|witness| witness);
    check(4, Share, [2, 2], &both, &|witness| witness);
    check(4, Share, [2, 2], &[None], &|_| None);
    check(5, Nodes, [2, 3], &[None], &|_| Some(Side::Right));
    check(3, Disk, [1, 2], &both, &|_| Some(Side::Right));
    check(3, DiskOnly, [1, 2], &both, &|witness| witness);
    check(3, DiskOnly, [2, 1], &[None], &|_| None);
    // Node 1 is the one without a vote.
    check(2, Nodes, [1, 1], &[None], &|_| Some(Side::Right));
}

/// "Four nodes and a witness | Three | Two, if the survivors can reach the witness".
#[test]
fn four_nodes_and_a_witness_survive_two_failures_and_then_a_third() {
    let start = survival_table(4, Share, true).start;
    assert_eq!(format_votes(&start), "1 2 3 4 W");
    let two = VecSet::from([NodeId(2), NodeId(3)]);
    assert_eq!(quorum_status(&start, &two, WitnessAccess::Reachable), QuorumStatus::NeedsWitness);
    let votes = rebalance(&start, &two, true);
    for last in two {
        let one = VecSet::from([last]);
        assert_eq!(
            quorum_status(&votes, &one, WitnessAccess::Reachable),
            QuorumStatus::NeedsWitness
        );
        assert_eq!(
            format_votes(&rebalance(&votes, &one, true)),
            "2 3 W",
            "one node is left, with three votes"
        );
    }
}

#[test]
fn static_quorum_survives_only_a_minority_of_failures() {
    let check = |nodes, model, survived: &[u32]| {
        let table = survival_table(nodes, model, false);
        let percent = |r: &SequentialFailures| r.survived * 100 / r.orders;
        let actual: Vec<u32> =
            (1..nodes).map(|lost| percent(sequential_row(&table, lost, false))).collect();
        assert_eq!(actual, survived, "{nodes} {model}");
    };
    check(2, Nodes, &[0]);
    check(2, Disk, &[100]);
    check(3, Nodes, &[100, 0]);
    check(3, Share, &[100, 0]);
    check(4, Nodes, &[100, 0, 0]);
    check(4, Share, &[100, 100, 0]);
    check(5, Nodes, &[100, 100, 0, 0]);
    check(5, DiskOnly, &[100, 100, 100, 100]);
}

#[test]
fn lowest_node_outside_the_preferred_site_gives_up_its_vote() {
    let mut layout = Layout::uniform(4, Nodes, true);
    for (node, site) in layout.nodes.iter_mut().zip(["A", "A", "B", "B"]) {
        node.site = Some(site.to_owned());
    }
    layout.preferred_site = Some("A".to_owned());
    assert_eq!(
        explore_layout(&layout).expect("valid votes").start.lower_priority,
        Some(layout.nodes[2].id)
    );
}

#[test]
fn single_node_has_an_empty_table() {
    let alone = survival_table(1, Nodes, true);
    assert_eq!((alone.one_by_one.len(), alone.at_once.len(), alone.splits.len()), (0, 0, 0));
}

// The independent model. Bit 0 is node 1, the bit above the last node is the witness. It uses no
// engine code.

#[derive(Clone, Copy)]
struct MaskModel {
    nodes: u32,
    /// 0 when there is none.
    witness: u32,
    disk_only: bool,
    dynamic: bool,
}

impl MaskModel {
    fn new(count: u32, model: Model, dynamic: bool) -> MaskModel {
        let witness = if model == Nodes { 0 } else { 1 << count };
        MaskModel { nodes: (1 << count) - 1, witness, disk_only: model == DiskOnly, dynamic }
    }

    /// The votes when the members in `alive` are left.
    fn votes(self, alive: u32) -> u32 {
        if self.disk_only {
            return self.witness;
        }
        if !self.dynamic {
            return self.nodes | self.witness;
        }
        let nodes = alive & self.nodes;
        let odd = nodes.count_ones() % 2 == 1;
        let usable = alive & self.witness;
        match (odd, usable) {
            (true, _) => nodes,
            // Without the lowest bit; 0 has none.
            (false, 0) => nodes & nodes.wrapping_sub(1),
            (false, witness) => nodes | witness,
        }
    }

    /// The votes after a failure. With a witness and two nodes, the third vote is the witness's if
    /// it is alive; else nothing changes.
    fn next_votes(self, before: u32, alive: u32) -> u32 {
        let nodes = alive & self.nodes;
        if self.witness == 0
            || self.disk_only
            || !self.dynamic
            || nodes.count_ones() > 2
            || before.count_ones() < 3
        {
            return self.votes(alive);
        }
        if nodes.count_ones() == 2 && alive & self.witness != 0 {
            nodes | self.witness
        } else {
            before
        }
    }

    fn has_quorum(self, votes: u32, alive: u32) -> bool {
        alive & self.nodes != 0 && 2 * (alive & votes).count_ones() > votes.count_ones()
    }

    fn all_members(self) -> u32 {
        self.nodes | self.witness
    }

    fn row_key(self, lost: u32) -> (u32, bool) {
        ((lost & self.nodes).count_ones(), lost & self.witness != 0)
    }

    /// The index of the failure that stops the cluster when bits fail in this order.
    fn fatal_index(self, order: &[u32]) -> Option<usize> {
        let mut alive = self.all_members();
        let mut votes = self.votes(alive);
        for (index, bit) in order.iter().enumerate() {
            alive &= !bit;
            if !self.has_quorum(votes, alive) {
                return Some(index);
            }
            votes = self.next_votes(votes, alive);
        }
        None
    }

    fn to_bits(self, lost: &[Voter]) -> Vec<u32> {
        let bit = |voter: &Voter| match voter {
            Voter::Node(id) => 1 << (id.0 - 1),
            Voter::Witness(_) => self.witness,
        };
        lost.iter().map(bit).collect()
    }
}

/// Every order of the bits of `set`.
fn permutations(set: u32) -> Vec<Vec<u32>> {
    if set == 0 {
        return vec![Vec::new()];
    }
    let bits = (0..32).map(|index| 1 << index).filter(|bit| set & bit != 0);
    bits.flat_map(|last| {
        permutations(set & !last).into_iter().map(move |mut order| {
            order.push(last);
            order
        })
    })
    .collect()
}

fn compare_with_mask_model(count: u32, model: Model, dynamic: bool) {
    let masks = MaskModel::new(count, model, dynamic);
    let table = survival_table(count, model, dynamic);
    let mut sequences: VecMap<(u32, bool), (u32, u32, u32)> = VecMap::new();
    let mut fatal_orders: VecMap<(u32, bool), VecSet<Vec<u32>>> = VecMap::new();
    let mut sets: VecMap<(u32, bool), (u32, u32)> = VecMap::new();
    for lost in (1..=masks.all_members()).filter(|lost| lost & masks.nodes != masks.nodes) {
        let key = masks.row_key(lost);
        let set = sets.entry(key).or_default();
        set.0 += 1;
        set.1 += u32::from(
            masks.has_quorum(masks.votes(masks.all_members()), masks.all_members() & !lost),
        );
        for order in permutations(lost) {
            let stops_at = masks.fatal_index(&order);
            let counts = sequences.entry(key).or_default();
            counts.0 += 1;
            counts.1 += u32::from(stops_at.is_none_or(|index| index + 1 == order.len()));
            counts.2 += u32::from(stops_at.is_none());
            if stops_at == Some(order.len() - 1) {
                fatal_orders.entry(key).or_default().insert(order);
            }
        }
    }
    let label = format!("{count} {model} dynamic {dynamic}");
    let actual = table
        .one_by_one
        .iter()
        .map(|r| ((r.nodes_lost, r.witness_lost), (r.orders, r.reached, r.survived)));
    assert_eq!(actual.collect::<VecMap<_, _>>(), sequences, "{label}");
    let actual =
        table.at_once.iter().map(|r| ((r.nodes_lost, r.witness_lost), (r.cases, r.survived)));
    assert_eq!(actual.collect::<VecMap<_, _>>(), sets, "{label}");
    for row in &table.one_by_one {
        let expected = fatal_orders.remove(&(row.nodes_lost, row.witness_lost)).unwrap_or_default();
        let actual: VecSet<Vec<u32>> = row.fatal.iter().map(|order| masks.to_bits(order)).collect();
        assert_eq!((actual.len(), actual), (row.fatal.len(), expected), "{label}");
    }
    for row in &table.at_once {
        assert_eq!(row.fatal.len() as u32, row.cases - row.survived);
        for lost in &row.fatal {
            let lost: u32 = masks.to_bits(lost).into_iter().sum();
            assert_eq!(masks.row_key(lost), (row.nodes_lost, row.witness_lost));
            assert!(
                !masks.has_quorum(masks.votes(masks.all_members()), masks.all_members() & !lost),
                "{label}: {lost:b}"
            );
        }
    }
    compare_splits(masks, &table, &label);
}

fn compare_splits(masks: MaskModel, table: &SurvivalTable, label: &str) {
    let votes = masks.votes(masks.all_members());
    let mut expected = VecMap::new();
    // Every proper subset that contains node 1.
    for left in (1..masks.nodes).step_by(2) {
        let right = masks.nodes & !left;
        let witness = masks.witness;
        let witness_sides =
            [(None, 0, 0), (Some(Side::Left), witness, 0), (Some(Side::Right), 0, witness)];
        for (witness_side, with_left, with_right) in
            witness_sides.into_iter().filter(|p| p.0.is_none() || witness != 0)
        {
            let keeps = (
                masks.has_quorum(votes, left | with_left),
                masks.has_quorum(votes, right | with_right),
            );
            let survivor = match keeps {
                (false, false) => None,
                (true, false) => Some(Side::Left),
                (false, true) => Some(Side::Right),
                (true, true) => panic!("{label}: both {left:b} and {right:b} keep quorum"),
            };
            expected.insert((left, witness_side), survivor);
        }
    }
    let mask = |nodes: &VecSet<NodeId>| nodes.iter().map(|id| 1_u32 << (id.0 - 1)).sum::<u32>();
    let mut actual = VecMap::new();
    for split in &table.splits {
        assert_eq!(mask(&split.left) ^ mask(&split.right), masks.nodes, "{label}");
        assert_eq!(
            actual.insert((mask(&split.left), split.witness), split.survivor),
            None,
            "{label}: twice"
        );
    }
    assert_eq!(actual, expected, "{label}");
}

#[test]
fn explore_matches_the_independent_model() {
    for count in 1..=5 {
        for model in Model::ALL {
            for dynamic in [true, false] {
                compare_with_mask_model(count, model, dynamic);
            }
        }
    }
}
