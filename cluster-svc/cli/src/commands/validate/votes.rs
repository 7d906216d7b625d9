//! The tables of failures that a cluster's votes survive, in `cluster validate --details`.
//!
//! [`wolfden_engine::quorum::explore_layout`] evaluates the cases. This module only formats the
//! results.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wolfden_engine::quorum::{
    Layout, SequentialFailures, Side, SimultaneousFailures, SiteFailure, SiteFailureKind, Split,
    SurvivalTable, Voter, explain, votes_needed,
};
use wolfden_engine::wording::pluralize;

use crate::output;

pub(super) fn to_text(layout: &Layout, table: &SurvivalTable) -> String {
    let votes = &table.start;
    let nodes = pluralize(votes.nodes.len(), "node", "nodes");
    let dynamic = if votes.dynamic_quorum { "on" } else { "off" };
    let mut text = format!("{nodes}, {}, dynamic quorum {dynamic}\n\n", table.model);
    for sentence in explain_votes(layout, table) {
        text.push_str(&format!("  {sentence}\n"));
    }

    if !table.one_by_one.is_empty() {
        text.push_str(&format!(
            "\nSequential failures\n{}",
            sequential_failures_table(layout, &table.one_by_one)
        ));
        text.push_str(&format!(
            "\nSimultaneous failures\n{}",
            simultaneous_failures_table(layout, &table.at_once)
        ));
    }
    if !table.splits.is_empty() {
        text.push_str(&format!("\nNetwork partitions\n{}", partitions_table(table)));
    }
    if !table.sites.is_empty() {
        text.push_str(&format!("\nSite failures\n{}", sites_table(layout, &table.sites)));
    }

    text.push_str(&format!("\n{}", legend(table)));
    text
}

fn explain_votes(layout: &Layout, table: &SurvivalTable) -> Vec<String> {
    let votes = &table.start;
    let up = votes.nodes.keys().copied().collect();
    explain(votes, &up, votes.witness.is_some(), &|id| layout.voter_name(Voter::Node(id)))
}

fn sites_table(layout: &Layout, failures: &[SiteFailure]) -> String {
    let rows = failures.iter().map(|failure| {
        let witness = if layout.has_witness_at(&failure.site) { ", with the witness" } else { "" };
        let kind = match failure.kind {
            SiteFailureKind::Lost => "loses power",
            SiteFailureKind::CutOff => "is cut off",
        };
        let survivors: Vec<Voter> = failure.survivors.iter().copied().map(Voter::Node).collect();
        let survivors = if survivors.is_empty() {
            "none".to_owned()
        } else {
            join_voters(layout, &survivors, ", ")
        };
        [format!("{}{witness}", failure.site), kind.to_owned(), survivors]
    });
    output::table(&["Site", "Failure", "Survivors"], rows)
}

fn sequential_failures_table(layout: &Layout, rows: &[SequentialFailures]) -> String {
    let rows = rows.iter().map(|row| {
        [
            describe_losses(row.nodes_lost, row.witness_lost),
            row.orders.to_string(),
            row.reached.to_string(),
            row.survived.to_string(),
            percentage(row.survived, row.reached),
            row.fatal
                .first()
                .map(|order| join_voters(layout, order, ", then "))
                .unwrap_or_default(),
        ]
    });
    output::table(
        &["Lost", "Orders", "Reached", "Survived", "Share", "Example of quorum loss"],
        rows,
    )
}

fn simultaneous_failures_table(layout: &Layout, rows: &[SimultaneousFailures]) -> String {
    let rows = rows.iter().map(|row| {
        [
            describe_losses(row.nodes_lost, row.witness_lost),
            row.cases.to_string(),
            row.survived.to_string(),
            percentage(row.survived, row.cases),
            row.fatal.first().map(|set| join_voters(layout, set, ", ")).unwrap_or_default(),
        ]
    });
    output::table(&["Lost", "Cases", "Survived", "Share", "Example of quorum loss"], rows)
}

/// The table of network partitions, grouped by side sizes and witness location. The smaller side is
/// shown as the left one.
fn partitions_table(table: &SurvivalTable) -> String {
    /// How many partitions each side survives.
    #[derive(Default)]
    struct Survivals {
        left: u32,
        right: u32,
        neither: u32,
    }

    let mut rows: BTreeMap<(usize, WitnessSide), Survivals> = BTreeMap::new();
    for split in &table.splits {
        let is_swapped = split.left.len() > split.right.len();
        let normalize = |side| if is_swapped { opposite(side) } else { side };
        let witness_side = match split.witness.map(normalize) {
            Some(Side::Left) => WitnessSide::Left,
            Some(Side::Right) => WitnessSide::Right,
            None => WitnessSide::Neither,
        };

        let smaller_size = split.left.len().min(split.right.len());
        let survivals = rows.entry((smaller_size, witness_side)).or_default();
        match split.survivor.map(normalize) {
            Some(Side::Left) => survivals.left += 1,
            Some(Side::Right) => survivals.right += 1,
            None => survivals.neither += 1,
        }
    }

    let has_witness = table.start.witness.is_some();
    let nodes = table.start.nodes.len();
    let rows = rows.into_iter().map(|((smaller_size, witness_side), survivals)| {
        let Survivals { left, right, neither } = survivals;
        let witness = match witness_side {
            _ if !has_witness => "",
            WitnessSide::Left => "left",
            WitnessSide::Right => "right",
            WitnessSide::Neither => "none",
        };
        let sides = format!("{smaller_size} | {}", nodes - smaller_size);
        [sides, witness.to_owned(), left.to_string(), right.to_string(), neither.to_string()]
    });
    output::table(&["Nodes", "Witness side", "Left survives", "Right survives", "Neither"], rows)
}

/// The side of a partition that has the witness. The order is that of the table's rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum WitnessSide {
    Left,
    Right,
    Neither,
}

fn opposite(side: Side) -> Side {
    match side {
        Side::Left => Side::Right,
        Side::Right => Side::Left,
    }
}

/// The legend for the tables that are shown.
fn legend(table: &SurvivalTable) -> String {
    let votes = &table.start;
    let mut text = String::from("How to read this\n");
    if table.one_by_one.is_empty() {
        text.push_str("  A single-node cluster has no other node to fail over to.\n");
        return text;
    }

    text.push_str(if votes.dynamic_quorum {
        "  Sequential failures are tested in every order, without recovery. Votes are adjusted \
         after each failure.\n"
    } else {
        "  Sequential failures are tested in every order, without recovery. Votes are not \
         adjusted.\n"
    });
    text.push_str(
        "  Reached counts the sequences in which the cluster was still running before the last \
         failure.\n  Survived counts those in which it kept running afterwards. Share is Survived \
         divided by Reached.\n  Simultaneous failures are tested in every combination, starting \
         from a healthy cluster.\n",
    );
    if votes.witness.is_some() {
        text.push_str(
            "  In both cases, the surviving nodes acquire the witness unless it has also failed.\n",
        );
    }

    let most_lost = table.at_once.iter().map(|row| row.nodes_lost).max().unwrap_or(0);
    if most_lost as usize + 1 < votes.nodes.len() {
        text.push_str(&format!(
            "  In a cluster of this size, failures of more than {most_lost} voters are not \
             tested.\n"
        ));
    }

    if table.splits.is_empty() {
        return text;
    }
    text.push_str(
        "  Network partitions cover every two-way split. Left is the smaller side, or node 1's \
         side in an even split.\n  The numbers show how many splits each side survives. At most \
         one side survives a split.\n",
    );
    text
}

/// The results as JSON. Unlike the text, the JSON lists each network partition separately, and
/// includes every recorded example of quorum loss (`Fatal`).
pub(super) fn to_json(layout: &Layout, table: &SurvivalTable) -> Value {
    let votes = &table.start;
    let mut json = json!({
        "Nodes": votes.nodes.len(),
        "QuorumType": table.model.name(),
        "DynamicQuorum": u32::from(votes.dynamic_quorum),
        "Voters": voter_names(layout, &votes.voters().into_iter().collect::<Vec<_>>()),
        "Votes": votes.total(),
        "Needed": votes_needed(votes),
        "Explanation": explain_votes(layout, table),
        "OneByOne": table.one_by_one.iter().map(|row| json!({
            "NodesLost": row.nodes_lost,
            "WitnessLost": row.witness_lost,
            "Orders": row.orders,
            "Reached": row.reached,
            "Survived": row.survived,
            "Fatal": row.fatal.iter().map(|order| voter_names(layout, order)).collect::<Vec<_>>(),
        })).collect::<Vec<_>>(),
        "AtOnce": table.at_once.iter().map(|row| json!({
            "NodesLost": row.nodes_lost,
            "WitnessLost": row.witness_lost,
            "Cases": row.cases,
            "Survived": row.survived,
            "Fatal": row.fatal.iter().map(|set| voter_names(layout, set)).collect::<Vec<_>>(),
        })).collect::<Vec<_>>(),
        "Splits": table.splits.iter().map(split_json).collect::<Vec<_>>(),
    });

    if !table.sites.is_empty() {
        let site = |site: &SiteFailure| {
            json!({
                "Site": site.site,
                "Failure": site.kind,
                "Survivors": site.survivors
            })
        };
        json["Sites"] = table.sites.iter().map(site).collect();
    }
    json
}

fn split_json(split: &Split) -> Value {
    let side_name = |side: Option<Side>| {
        side.map(|side| match side {
            Side::Left => "Left",
            Side::Right => "Right",
        })
    };
    json!({
        "Left": split.left,
        "Right": split.right,
        "Witness": side_name(split.witness),
        "Survivor": side_name(split.survivor),
    })
}

fn voter_names(layout: &Layout, voters: &[Voter]) -> Vec<String> {
    voters.iter().map(|voter| layout.voter_name(*voter)).collect()
}

fn join_voters(layout: &Layout, voters: &[Voter], separator: &str) -> String {
    voter_names(layout, voters).join(separator)
}

fn describe_losses(nodes: u32, witness: bool) -> String {
    match (nodes, witness) {
        (0, _) => "the witness".to_owned(),
        (_, false) => pluralize(nodes as usize, "node", "nodes"),
        (_, true) => format!("{}, the witness", pluralize(nodes as usize, "node", "nodes")),
    }
}

/// `part` as a rounded percentage of `total`; empty when `total` is 0.
fn percentage(part: u32, total: u32) -> String {
    match total {
        0 => String::new(),
        total => format!("{} %", (part * 100 + total / 2) / total),
    }
}

#[cfg(test)]
mod tests;
