//! `cluster node`.

use anyhow::Result;
use wolfden_api::rpc::Kind;
use wolfden_client::tls;
use wolfden_view::NodeView;
use wolfden_view::admin_command::AdminCommand;
use wolfden_view::request::{Pause, Resume};
use wolfden_view::states::{NodeState, NodeStatusInformation};

use super::objects;
use crate::args::{CommonVerb, Node, NodeChange, StartNode};
use crate::output;
use crate::session::Session;

pub(crate) async fn run(session: &Session, verb: Node) -> Result<()> {
    match verb {
        Node::List => {
            let nodes = session.client.nodes().await?;
            let state_prefix = session.state_prefix().await?;
            session.print(&nodes, || table(&nodes, state_prefix))
        }
        // Handled before cluster discovery.
        Node::Run(_) | Node::Join(_) | Node::Token(_) | Node::Backup(_) | Node::Restore(_) => {
            Ok(())
        }
        Node::Change(verb) => change(session, verb).await,
        Node::Each(CommonVerb::Show(named)) if !session.json && !session.is_legacy => {
            session.show(Kind::Node, &named.name).await?;
            match quarantine_advice(&session.client.node(&named.name).await?) {
                Some(advice) => session.print_text(&format!("\n{advice}")),
                None => Ok(()),
            }
        }
        Node::Each(verb) => objects::run_common_verb(session, Kind::Node, verb).await,
    }
}

async fn change(session: &Session, verb: NodeChange) -> Result<()> {
    match verb {
        NodeChange::Pause { name, drain, force, target } => {
            let request = Pause { drain, force_drain: force, target };
            session.change(session.client.pause_node(&name, &request)).await
        }
        NodeChange::Drain { name, force, target } => {
            let request = Pause { drain: true, force_drain: force, target };
            session.change(session.client.pause_node(&name, &request)).await
        }
        NodeChange::Resume { name, failback } => {
            session.change(session.client.resume_node(&name, &Resume { failback })).await
        }
        NodeChange::Start(start) => start_node(session, start).await,
        NodeChange::Stop(node) => stop(session, &node.name).await,
        NodeChange::Evict(node) => evict(session, &node.name).await,
    }
}

async fn stop(session: &Session, name: &str) -> Result<()> {
    let accepted = session.send_and_wait(session.client.stop_node(name), session.wait).await?;
    session.print(&accepted, || {
        if session.wait.is_some() && !accepted.pending && !session.is_legacy {
            format!("{name} has stopped.\n")
        } else {
            format!("{name} is stopping.\n")
        }
    })?;
    session.report_verdict(&accepted)
}

/// Evicts the node. On a multi-machine cluster, also reminds the user that the evicted machine
/// still has the cluster secret.
async fn evict(session: &Session, name: &str) -> Result<()> {
    // Only a multi-machine cluster needs the warning about the secret below. In a lab, the evicted
    // node's folder stays with the lab's owner.
    let nodes = session.client.nodes().await?;
    let is_multi_machine = nodes
        .iter()
        .filter_map(|node| node.api_address.as_ref())
        .any(|url| url.starts_with(tls::SCHEME));

    let accepted =
        session.send_and_wait(session.client.delete(Kind::Node, name), session.wait).await?;
    if accepted.failure.is_some() {
        return session.report_verdict(&accepted);
    }

    session.print(&accepted, || match accepted.node.is_some() {
        true => format!(
            "{name} is being evicted. Its groups will move and its service will stop first.\n"
        ),
        false => format!("{name} was evicted.\n"),
    })?;
    session.report_verdict(&accepted)?;

    if session.json || session.is_legacy || !is_multi_machine {
        return Ok(());
    }
    session.print_text(&format!(
        "{name} still has the cluster secret, and anyone with access to its disk can use it. Run \
         `cluster rotate-secret` to replace the secret.\n"
    ))
}

/// Start-ClusterNode for a lab. The `start_machines` module handles multi-machine clusters.
async fn start_node(session: &Session, start: StartNode) -> Result<()> {
    let StartNode { name, force_quorum, prevent_quorum, clear_quarantine, .. } = start.clone();
    let before = session.client.lab().await.ok();
    // A service that is still running retries the join by itself.
    let is_stopped =
        before.as_ref().and_then(|lab| lab.node(&name)).is_some_and(|node| node.is_stopped());
    let starts_service = !clear_quarantine || is_stopped || force_quorum || prevent_quorum;

    let start = StartNode { folder: Default::default(), ..start };
    let body = session.command_body(AdminCommand::Node(NodeChange::Start(start)));
    let cleared = format!("Cleared the quarantine state of {name}.");
    if before.is_none() && !starts_service {
        let accepted =
            session.send_and_wait(session.client.run_command(&body), session.wait).await?;
        session.print(&accepted, || format!("{cleared}\n"))?;
        return session.report_verdict(&accepted);
    }
    let accepted =
        session.send_and_wait(session.client.lab_run_command(&body), session.wait).await?;

    super::lab::print_verdict(session, &accepted, |lab| {
        let mut messages = Vec::new();
        if clear_quarantine {
            messages.push(cleared);
        }
        if force_quorum {
            messages.push(format!(
                "{name} was started with force quorum. Its configuration is now authoritative, and \
                 the other nodes must join it."
            ));
        } else if starts_service {
            messages.push(super::lab::started_text(lab, &name, format!("{name} was started.")));
        }
        messages.join("\n")
    })
    .await
}

/// The cause, remaining time and cure of the node's quarantine, if it is quarantined.
pub(super) fn quarantine_advice(node: &NodeView) -> Option<String> {
    if node.status_information != NodeStatusInformation::Quarantined {
        return None;
    }

    let name = &node.name;
    let duration = match node.quarantine_ends_ms {
        Some(ms) => format!("for another {} min", ms.div_ceil(60_000)),
        None => "indefinitely".to_owned(),
    };
    Some(format!(
        "{name} is quarantined {duration} because it failed too often (QuarantineThreshold).\n\
         To let it join now, run: cluster node start {name} --clear-quarantine\n"
    ))
}

/// A node's state for a table. `Down` and `Joining` are known to be current even without quorum.
pub(super) fn state_text(node: &NodeView, state_prefix: &str) -> String {
    match node.state {
        NodeState::Up | NodeState::Paused => format!("{state_prefix}{}", node.state),
        NodeState::Down | NodeState::Joining => node.state.to_string(),
    }
}

/// The columns of Get-ClusterNode.
pub(crate) fn table(nodes: &[NodeView], state_prefix: &str) -> String {
    let status = |n: &NodeView| {
        if n.status_information == NodeStatusInformation::Normal {
            String::new()
        } else {
            n.status_information.to_string()
        }
    };
    let version = |n: &NodeView| n.version.clone().unwrap_or_default();
    let row = |n: &NodeView| {
        vec![n.name.clone(), n.id.clone(), state_text(n, state_prefix), version(n), status(n)]
    };
    table_with_sites(vec!["Name", "ID", "State", "Version", ""], nodes, row)
}

/// A table of nodes. If any node has a site, a Site column follows the name, ID and state.
pub(super) fn table_with_sites(
    mut titles: Vec<&str>,
    nodes: &[NodeView],
    row: impl Fn(&NodeView) -> Vec<String>,
) -> String {
    const SITE_COLUMN: usize = 3;

    let mut rows: Vec<Vec<String>> = nodes.iter().map(row).collect();
    if nodes.iter().any(|node| node.site.is_some()) {
        titles.insert(SITE_COLUMN, "Site");
        for (cells, node) in rows.iter_mut().zip(nodes) {
            cells.insert(SITE_COLUMN, node.site.clone().unwrap_or_default());
        }
    }
    output::table(&titles, rows)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn quarantined_node() -> NodeView {
        let node = json!({
            "Name": "n2", "Id": "2", "State": "Down", "Leader": false, "QuorumOwner": false,
            "NodeWeight": 1, "DynamicWeight": 0, "StatusInformation": "Quarantined",
            "QuarantineEndsMs": 61_000, "NeedsPreventQuorum": 0, "DrainStatus": "NotInitiated",
            "Address": "", "Groups": [],
        });
        serde_json::from_value(node).expect("a node")
    }

    #[test]
    fn site_column_appears_only_with_sites() {
        assert!(!table(&[quarantined_node()], "").contains("Site"));

        let text = table(&[NodeView { site: Some("DR".to_owned()), ..quarantined_node() }], "");
        assert!(text.contains("State Site") && text.contains("Down  DR"), "{text}");
    }

    #[test]
    fn quarantine_advice_gives_the_time_and_the_cure() {
        let advice = quarantine_advice(&quarantined_node()).expect("advice");
        assert!(advice.contains("for another 2 min"), "{advice}");
        assert!(advice.contains("cluster node start n2 --clear-quarantine"), "{advice}");
    }
}
