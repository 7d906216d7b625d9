//! `cluster status`: everything on one screen.

use anyhow::Result;
use serde_json::json;
use wolfden_api::shell;
use wolfden_engine::state::DrainStatus;
use wolfden_history::{HeadlineSeverity, History};
use wolfden_view::states::{GroupState, NodeState, NodeStatusInformation, ResourceState};
use wolfden_view::{ClusterView, GroupView, NodeView, ResourceView};

use super::incidents::{format_headline, format_undo};
use crate::output;
use crate::session::Session;

/// How many characters a node's list of groups may take.
const MAX_GROUP_LIST_CHARS: usize = 60;

pub(crate) async fn show(session: &Session) -> Result<()> {
    let client = &session.client;
    let cluster = client.cluster().await?;
    let nodes = client.nodes().await?;
    let groups = client.groups().await?;
    let resources = client.resources().await?;
    let status =
        json!({ "Cluster": cluster, "Nodes": nodes, "Groups": groups, "Resources": resources });

    // The tables show Windows's states. The history's headline adds whether the roles really serve.
    // The status is still printed if the history cannot be fetched.
    let history = if session.json { None } else { client.history().await.ok() };
    let is_healthy = |history: &History| {
        history.headlines.last().is_some_and(|last| last.severity == HeadlineSeverity::Healthy)
    };
    let history = history.filter(|history| !is_current(&cluster) || !is_healthy(history));
    let describe = |history| format_headline(history) + &format_undo(history);
    let headline = history.as_ref().map(describe).filter(|text| !text.is_empty());
    let headline = headline.map(|text| text + "\n").unwrap_or_default();
    session.print(&status, || {
        format!("{headline}{}", format_screen(&cluster, &nodes, &groups, &resources))
    })
}

/// Whether the node's view is up to date. Without quorum, a node receives no changes, and cannot
/// record that it has stopped its own resources.
pub(crate) fn is_current(cluster: &ClusterView) -> bool {
    cluster.quorate && cluster.expulsion.is_none()
}

/// Formats the whole status screen.
pub(super) fn format_screen(
    cluster: &ClusterView,
    nodes: &[NodeView],
    groups: &[GroupView],
    resources: &[ResourceView],
) -> String {
    let prefix = if is_current(cluster) { "" } else { "was " };
    let state = |state: &str| format!("{prefix}{state}");
    let header = format_header(cluster);
    let mut sections =
        vec![header, nodes_table(nodes, prefix), groups_table(groups, resources, state)];
    if is_current(cluster) {
        sections.extend(nodes.iter().filter_map(super::nodes::quarantine_advice));
        sections.extend(witness_advice(cluster, resources));
    }
    if nodes.iter().any(|node| node.name == cluster.answered_by && node.state == NodeState::Down) {
        sections.push(format!(
            "{} answers requests, but is listed as Down because it is not an active member.\n",
            cluster.answered_by
        ));
    }
    sections.join("\n")
}

/// How to restart the witness, if it has failed.
fn witness_advice(cluster: &ClusterView, resources: &[ResourceView]) -> Option<String> {
    let name = cluster.quorum_resource.as_deref()?;
    let witness = resources.iter().find(|resource| resource.name == name)?;
    (witness.state == ResourceState::Failed).then(|| {
        let name = shell::quote(name);
        format!("The witness has failed. To restart it, run: cluster resource online {name}\n")
    })
}

fn format_header(cluster: &ClusterView) -> String {
    let quorum = if let Some(reason) = &cluster.expulsion {
        format!("{} IS NOT A MEMBER: {}; showing its last known state", cluster.answered_by, reason)
    } else if cluster.quorate
        && let Some(node) = &cluster.forced_by
    {
        format!("QUORUM FORCED on {node}")
    } else if cluster.quorate {
        format!("quorum ({})", cluster.quorum_type)
    } else if cluster.in_grace {
        format!(
            "NO QUORUM YET; {} keeps its groups running but starts no others",
            cluster.answered_by
        )
    } else {
        format!("NO QUORUM; showing the last state known to {}", cluster.answered_by)
    };
    format!("Cluster {}: {quorum}. Answered by {}.\n", cluster.name, cluster.answered_by)
}

fn nodes_table(nodes: &[NodeView], state_prefix: &str) -> String {
    let row = |n: &NodeView| {
        let mut notes = Vec::new();
        if n.quorum_owner {
            notes.push("node owns the witness resource".to_owned());
        }
        if n.dynamic_weight == 0 {
            notes.push("node has no vote".to_owned());
        }
        if n.status_information != NodeStatusInformation::Normal {
            notes.push(n.status_information.to_string());
        }
        if n.drain_status != DrainStatus::NotInitiated {
            notes.push(format!("drain {:?}", n.drain_status));
        }

        let notes =
            if notes.is_empty() { String::new() } else { format!("({})", notes.join(", ")) };
        vec![
            n.name.clone(),
            n.id.clone(),
            super::nodes::state_text(n, state_prefix),
            format_groups(&n.groups),
            notes,
        ]
    };
    super::nodes::table_with_sites(vec!["Node", "ID", "State", "Groups", ""], nodes, row)
}

/// Lists as many of the sorted names as fit into their column, as in "A, B and 3 more".
fn format_groups(groups: &[String]) -> String {
    let mut names: Vec<&str> = groups.iter().map(String::as_str).collect();
    names.sort_by_cached_key(|name| sort_key(name));

    let mut width = 0;
    let fits = |name: &&&str| {
        width += name.chars().count() + ", ".len();
        width <= MAX_GROUP_LIST_CHARS
    };
    let shown = names.iter().take_while(fits).count().max(1);
    match names.len().saturating_sub(shown) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names[..shown].join(", ")),
    }
}

/// A key that sorts names case-insensitively, and `Load 9` before `Load 10`.
fn sort_key(name: &str) -> (String, usize, String) {
    let stem = name.trim_end_matches(|character: char| character.is_ascii_digit());
    let digit_count = name.len() - stem.len();
    (wolfden_api::names::fold(stem), digit_count, name.to_owned())
}

/// Where clients reach a group, as in `at http://127.77.3.9:8080/`. Empty for
/// a group that is not online.
fn format_addresses(group: &GroupView) -> String {
    let is_online = matches!(group.state, GroupState::Online | GroupState::PartialOnline);
    if !is_online || group.addresses.is_empty() {
        return String::new();
    }

    let addresses: Vec<&str> = group
        .addresses
        .iter()
        .map(|address| address.url.as_deref().unwrap_or(&address.reachable))
        .collect();
    format!("at {}", addresses.join(", "))
}

/// The groups sorted by name, each followed by its resources. `state` formats a state's name, so
/// that the caller can mark states that may be out of date.
fn groups_table(
    groups: &[GroupView],
    resources: &[ResourceView],
    state: impl Fn(&str) -> String,
) -> String {
    let mut rows: Vec<[String; 5]> = Vec::new();
    let mut groups: Vec<&GroupView> = groups.iter().collect();
    groups.sort_by_cached_key(|group| sort_key(&group.name));
    for group in groups {
        let moving = group.moving.as_ref().map(|m| format!("moving to {} ({:?})", m.to, m.kind));
        let note = moving
            .or_else(|| group.waiting.first().cloned())
            .unwrap_or_else(|| format_addresses(group));
        rows.push([
            group.name.clone(),
            state(&group.state.to_string()),
            group.owner_node.clone(),
            String::new(),
            note,
        ]);

        for resource in resources.iter().filter(|r| r.owner_group == group.name) {
            let note = resource.waiting.first().cloned().unwrap_or_default();
            let name = format!("  {}", resource.name);
            rows.push([
                name,
                state(&resource.state.to_string()),
                String::new(),
                resource.resource_type.clone(),
                note,
            ]);
        }
    }

    output::table(&["Group, Resource", "State", "OwnerNode", "Type", ""], rows)
}
