//! What `quorum explore` and `quorum explain` predict is what the engine does, whoever leads.

use clusreg::VecSet;
use cluster_engine::NodeId;
use cluster_engine::quorum::{Model, Table, Voter, explore, rebalance};

use crate::leaders::play_with_leader;

/// Long enough to fence a node, to give a witness up, and to adjust the votes.
const SETTLE: &str = "after 8s\n";

fn setup(nodes: u32, model: Model) -> String {
    let quorum = match model {
        Model::NodeMajority => "",
        Model::NodeAndDiskMajority => "disk W\nquorum node and disk W\n",
        Model::NodeAndFileShareMajority => "share W\nquorum node and share W\n",
        Model::DiskOnly => unreachable!("the disk leads there"),
    };
    format!("nodes {nodes}\n{quorum}begin\n")
}

fn fail(voter: Voter, nodes: u32) -> String {
    match voter {
        Voter::Node(id) => format!("kill n{id}\n"),
        Voter::Witness(_) => (1..=nodes).map(|n| format!("cut storage of n{n}\n")).collect(),
    }
}

/// The voters fail in these batches. After each, the votes are those that `explain` computes; after the last the cluster
/// `survives` or not.
fn story(table: &Table, nodes: u32, batches: &[Vec<Voter>], survives: bool) -> String {
    let mut text = setup(nodes, table.model);
    let (mut votes, mut has_witness) = (table.start.clone(), table.model.witness().is_some());
    let mut up: VecSet<NodeId> = (1..=nodes).map(NodeId).collect();
    for (number, batch) in batches.iter().enumerate() {
        text.extend(batch.iter().map(|voter| fail(*voter, nodes)));
        text += SETTLE;
        up.retain(|node| !batch.contains(&Voter::Node(*node)));
        has_witness &= !batch.iter().any(|voter| matches!(voter, Voter::Witness(_)));
        let goes_on = survives || number + 1 < batches.len();
        text.extend(up.iter().map(|n| format!("expect quorum {} at n{n}\n", if goes_on { "kept" } else { "lost" })));
        if goes_on {
            votes = rebalance(&votes, &up, has_witness);
            let name =
                |voter: &Voter| if let Voter::Node(id) = voter { format!(" n{id}") } else { " witness".to_owned() };
            text += &format!("expect votes{}\n", votes.voters().iter().map(name).collect::<String>());
        }
    }
    text
}

/// Every order of failures that ends with a fatal one or with the last node.
fn sequences(table: &Table, all: &[Voter], order: &mut Vec<Voter>, found: &mut Vec<(Vec<Vec<Voter>>, bool)>) {
    let is_fatal = table.one_by_one.iter().any(|row| row.fatal.contains(order));
    let nodes_left = all.iter().filter(|voter| matches!(voter, Voter::Node(_)) && !order.contains(voter)).count();
    let may_fail = |voter: &&Voter| !order.contains(voter) && (nodes_left > 1 || matches!(voter, Voter::Witness(_)));
    let next: Vec<Voter> = all.iter().filter(may_fail).copied().collect();
    if is_fatal || next.is_empty() {
        return found.push((order.iter().map(|voter| vec![*voter]).collect(), !is_fatal));
    }
    for voter in next {
        order.push(voter);
        sequences(table, all, order, found);
        order.pop();
    }
}

fn check(model: Model) {
    let mut wrong = Vec::new();
    for nodes in 2..=4 {
        let table = explore(nodes, model, true).expect("a small cluster");
        let all: Vec<Voter> =
            (1..=nodes).map(|n| Voter::Node(NodeId(n))).chain(model.witness().map(Voter::Witness)).collect();
        let mut cases = Vec::new();
        sequences(&table, &all, &mut Vec::new(), &mut cases);
        let every_node = (1_u32 << nodes) - 1;
        for bits in (1..1_u32 << all.len()).filter(|bits| bits.count_ones() > 1 && bits & every_node != every_node) {
            let lost: Vec<Voter> =
                all.iter().enumerate().filter(|(at, _)| (bits >> at) & 1 == 1).map(|(_, v)| *v).collect();
            let is_fatal = table.at_once.iter().any(|row| row.fatal.contains(&lost));
            cases.push((vec![lost], !is_fatal));
        }
        for (batches, survives) in cases {
            let text = story(&table, nodes, &batches, survives);
            for leader in (1..=nodes).filter(|n| table.start.has_vote(NodeId(*n))) {
                let failures = play_with_leader(&text, leader);
                wrong.extend(
                    failures.first().map(|failure| format!("{nodes} nodes, {batches:?}, n{leader} leads: {failure}")),
                );
            }
        }
    }
    assert!(wrong.is_empty(), "{} are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn node_majority() {
    check(Model::NodeMajority);
}

#[test]
fn node_and_disk_majority() {
    check(Model::NodeAndDiskMajority);
}

#[test]
fn node_and_file_share_majority() {
    check(Model::NodeAndFileShareMajority);
}
