//! Votes in a short form for tests: node ids and `W`, such as `2 3 W`.

use clusreg::{VecMap, VecSet};
use wolfden_api::NodeId;
use wolfden_engine::quorum::{Model, Voter, Votes};

/// Parses node ids such as `1 2`.
pub(crate) fn parse_ids(text: &str) -> VecSet<NodeId> {
    text.split_whitespace().map(|id| NodeId(id.parse().expect("a number"))).collect()
}

/// Formats the current voters, such as `2 3 W`.
pub(crate) fn format_votes(votes: &Votes) -> String {
    let label = |voter: Voter| match voter {
        Voter::Node(id) => id.to_string(),
        Voter::Witness(_) => "W".to_owned(),
    };
    votes.voters().into_iter().map(label).collect::<Vec<_>>().join(" ")
}

/// The configured votes of nodes `1..=nodes`, of which those in `zero_weight` have NodeWeight 0.
pub(crate) fn configured_votes(
    model: Model,
    nodes: u32,
    zero_weight: &str,
    dynamic_quorum: bool,
    lower_priority_node: Option<u32>,
) -> Votes {
    let zero_weight = parse_ids(zero_weight);
    let weights: VecMap<NodeId, bool> =
        (1..=nodes).map(NodeId).map(|id| (id, !zero_weight.contains(&id))).collect();
    Votes::new(model, &weights, dynamic_quorum, lower_priority_node.map(NodeId))
        .expect("a valid configuration")
}

/// Votes of nodes `1..=nodes` in which exactly the members named in `voters` vote; `W` is the
/// witness.
pub(crate) fn parse_votes(model: Model, nodes: u32, voters: &str) -> Votes {
    let mut votes = configured_votes(model, nodes, "", true, None);
    let tokens: VecSet<&str> = voters.split_whitespace().collect();
    for (id, node) in &mut votes.nodes {
        node.dynamic = tokens.contains(id.to_string().as_str());
    }
    if let Some(witness) = &mut votes.witness {
        witness.dynamic = tokens.contains("W");
    }
    assert_eq!(format_votes(&votes), voters, "the test names valid voters, in order");
    votes
}
