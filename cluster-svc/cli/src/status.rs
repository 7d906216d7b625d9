//! `cluster status`: everything on one screen.

use serde_json::{Value, json};

use super::output;
use super::session::Session;
use super::stream::{self, RECONNECT};
use super::trouble::Trouble;
use cluster_view::{ClusterView, GroupView, NodeView, ResourceView, Snapshot};

/// What a resource or group says of itself beside its state.
const WIDTH: usize = 100;

pub(super) async fn show(session: &Session) -> Result<(), Trouble> {
    let (cluster, nodes) = (session.get(&["cluster"]).await?, session.get(&["nodes"]).await?);
    let (groups, resources) = (session.get(&["groups"]).await?, session.get(&["resources"]).await?);
    let all = json!({ "Cluster": cluster, "Nodes": nodes, "Groups": groups, "Resources": resources });
    session.print(&all, || {
        let (cluster, nodes) = (session.read(&cluster)?, session.read::<Vec<NodeView>>(&nodes)?);
        let (groups, resources) =
            (session.read::<Vec<GroupView>>(&groups)?, session.read::<Vec<ResourceView>>(&resources)?);
        Ok(screen(&cluster, &nodes, &groups, &resources))
    })
}

/// `cluster status --watch`: the same again whenever something in it changes, until Ctrl-C. On a terminal in the same place.
pub(super) async fn watch(session: &Session) -> Result<(), Trouble> {
    tokio::select! {
        ended = follow(session) => ended,
        _ = tokio::signal::ctrl_c() => Ok(()),
    }
}

async fn follow(session: &Session) -> Result<(), Trouble> {
    let mut shown = String::new();
    loop {
        let ended = stream::listen(session, None, |kind, data| {
            if kind != "snapshot" {
                return Ok(());
            }
            let value: Value = serde_json::from_str(data).unwrap_or_default();
            let now: Snapshot = session.read(&value)?;
            let text = screen(&now.cluster, &now.nodes, &now.groups, &now.resources);
            if text == shown {
                return Ok(());
            }
            if session.json {
                session.say(data)?;
            } else {
                session.redraw(&text, shown.is_empty())?;
            }
            shown = text;
            Ok(())
        })
        .await;
        match ended {
            Err(Trouble::NoAnswer { .. }) if !shown.is_empty() => {}
            Ok(()) => {}
            Err(trouble) => return Err(trouble),
        }
        if !session.json && !shown.starts_with(NOBODY) {
            shown = format!("{NOBODY}\n\n{shown}");
            session.redraw(&shown, false)?;
        }
        tokio::time::sleep(RECONNECT).await;
    }
}

/// Above what was seen last.
const NOBODY: &str = "No node answers; this is the last known state. Trying again.";

/// Everything that is shown.
fn screen(cluster: &ClusterView, nodes: &[NodeView], groups: &[GroupView], resources: &[ResourceView]) -> String {
    [head(cluster) + &upgrade(cluster, nodes), nodes_table(nodes), groups_table(groups, resources)].join("\n")
}

fn head(cluster: &ClusterView) -> String {
    let quorum = if cluster.quorate {
        format!("quorum ({})", cluster.quorum_type)
    } else if cluster.in_grace {
        format!("NO QUORUM YET; {} keeps its groups running and starts none", cluster.answered_by)
    } else {
        format!("NO QUORUM; what follows is what {} knew last", cluster.answered_by)
    };
    format!("Cluster {}: {quorum}. Answered by {}.\n", cluster.name, cluster.answered_by)
}

/// What is to be done when nodes run newer programs than the cluster makes use of.
fn upgrade(cluster: &ClusterView, nodes: &[NodeView]) -> String {
    let level = cluster.functional_level;
    let (newer, older): (Vec<&NodeView>, Vec<&NodeView>) = nodes.iter().partition(|n| n.functional_level > level);
    if newer.is_empty() {
        return String::new();
    }
    let next = if older.is_empty() {
        "when you do not want to go back to the older version: cluster update-functional-level".to_owned()
    } else {
        let names: Vec<&str> = older.iter().map(|n| n.name.as_str()).collect();
        format!("still to be upgraded: {}", names.join(", "))
    };
    format!("Functional level {level}, while nodes run a newer version; {next}.\n")
}

fn nodes_table(nodes: &[NodeView]) -> String {
    let row = |n: &NodeView| {
        let mut notes = Vec::new();
        if n.quorum_owner {
            notes.push("witness".to_owned());
        }
        if n.node_weight == 0 || n.dynamic_weight == 0 {
            notes.push("no vote".to_owned());
        }
        if n.status_information != "Normal" {
            notes.push(n.status_information.clone());
        }
        if n.drain_status != "NotInitiated" {
            notes.push(format!("drain {}", n.drain_status));
        }
        [n.name.clone(), n.id.clone(), n.state.clone(), n.groups.join(", "), notes.join(", ")]
    };
    output::table(&["Node", "ID", "State", "Groups", ""], nodes.iter().map(row))
}

fn groups_table(groups: &[GroupView], resources: &[ResourceView]) -> String {
    let mut rows = Vec::new();
    for group in groups {
        let moving = group.moving.as_ref().map(|m| format!("moves to {} ({})", m.to, m.kind));
        let note = moving.or_else(|| group.waiting.first().cloned()).unwrap_or_default();
        rows.push([group.name.clone(), group.state.clone(), group.owner_node.clone(), String::new(), cut(&note)]);
        for resource in resources.iter().filter(|r| r.owner_group == group.name) {
            let note = resource.waiting.first().cloned().unwrap_or_default();
            let name = format!("  {}", resource.name);
            rows.push([name, resource.state.clone(), String::new(), resource.resource_type.clone(), cut(&note)]);
        }
    }
    output::table(&["Group, Resource", "State", "OwnerNode", "Type", ""], rows)
}

fn cut(text: &str) -> String {
    if text.chars().count() <= WIDTH {
        return text.to_owned();
    }
    text.chars().take(WIDTH - 3).chain("...".chars()).collect()
}
