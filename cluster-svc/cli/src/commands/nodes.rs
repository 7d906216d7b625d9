//! `cluster node`.

use std::time::{Duration, Instant};

use anyhow::Result;
use wolfden_api::codes::win32::{
    ERROR_CANT_EVICT_ACTIVE_NODE, ERROR_HOST_NODE_NOT_AVAILABLE, ERROR_IO_PENDING,
};
use wolfden_api::rpc::Kind;
use wolfden_client::{rest, tls};
use wolfden_engine::state::DrainStatus;
use wolfden_view::NodeView;
use wolfden_view::lab::{LabNodeView, StartSwitches};
use wolfden_view::request::{Pause, Resume};
use wolfden_view::states::{NodeState, NodeStatusInformation};

use super::objects;
use crate::args::{CommonVerb, Node, NodeChange, StartNode};
use crate::error::state_not_reached;
use crate::output;
use crate::session::{Outage, RETRY_INTERVAL, Session, result_unreadable};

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
            pause(session, &name, &Pause { drain, force_drain: force, target }).await
        }
        NodeChange::Drain { name, force, target } => {
            pause(session, &name, &Pause { drain: true, force_drain: force, target }).await
        }
        NodeChange::Resume { name, failback } => {
            session.change(session.client.resume_node(&name, &Resume { failback })).await
        }
        NodeChange::Start(start) => start_node(session, start).await,
        NodeChange::Stop(node) => {
            let response = session.client.stop_node(&node.name).await?;
            session.print(&response, || format!("{} is stopping.\n", node.name))?;
            wait_for_state(session, &node.name, DOWN).await?;
            if session.wait.is_some() && !session.json && !session.is_legacy {
                session.print_text(&format!("{} has stopped.\n", node.name))?;
            }
            Ok(())
        }
        NodeChange::Evict(node) => evict(session, &node.name).await,
    }
}

/// With `--wait`, a drain that leaves groups on the node is an error.
async fn pause(session: &Session, name: &str, request: &Pause) -> Result<()> {
    let settled = session.change_and_settle(session.client.pause_node(name, request)).await?;
    let Some(node) = settled
        .and_then(|settled| settled.node)
        .filter(|node| node.drain_status == DrainStatus::Failed)
    else {
        return Ok(());
    };

    let groups = session.client.groups().await.map_err(|error| result_unreadable(&error))?;
    let remaining: Vec<&str> =
        groups.iter().filter(|g| g.owner_node == node.name).map(|g| g.name.as_str()).collect();
    let remedy = if request.force_drain {
        "Start or resume another node"
    } else {
        "Use --force to move the groups anyway"
    };
    let message = format!(
        "'{}' is paused, but its drain failed. Remaining groups: {}. See `cluster events` for the \
         cause. {remedy}",
        node.name,
        remaining.join(", ")
    );
    Err(state_not_reached(ERROR_HOST_NODE_NOT_AVAILABLE, message))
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
    // If the request has finished and the node still exists, the node was not evicted.
    if !accepted.pending && accepted.node.is_some() {
        let message = format!(
            "cannot evict '{name}' because it is the only node that is up. Start another node first"
        );
        return Err(state_not_reached(ERROR_CANT_EVICT_ACTIVE_NODE, message));
    }

    session.print(&accepted, || match accepted.pending {
        true => format!(
            "{name} is being evicted. Its groups will move and its service will stop first.\n"
        ),
        false => format!("{name} was evicted.\n"),
    })?;
    session.check_settled(&accepted)?;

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
    let StartNode { name, force_quorum, prevent_quorum, clear_quarantine, folder: _ } = start;
    let mut messages = Vec::new();
    if clear_quarantine {
        let response = session.client.clear_quarantine(&name).await?;
        messages.push(format!("Cleared the quarantine state of {name}."));
        // A service that is still running retries the join by itself.
        let may_be_running = lab_node(session, &name).await.is_none_or(|node| !node.is_stopped());
        if may_be_running && !force_quorum && !prevent_quorum {
            return session.print(&response, || format!("{}\n", messages.join("\n")));
        }
    }

    let response = session
        .client
        .lab_start_node(&name, StartSwitches { force_quorum, prevent_quorum, rebuild: false })
        .await?;
    messages.push(if force_quorum {
        format!(
            "{name} was started with force quorum. Its configuration is now authoritative, and the \
             other nodes must join it."
        )
    } else {
        super::lab::started_text(&response, &name, format!("{name} was started."))
    });
    session.print(&response, || format!("{}\n", messages.join("\n")))?;
    wait_for_state(session, &name, UP).await
}

/// The node as the lab sees it; `None` outside a lab.
async fn lab_node(session: &Session, name: &str) -> Option<LabNodeView> {
    session.client.lab().await.ok()?.node(name).cloned()
}

const DOWN: &str = "Down";
const UP: &str = "Up";

/// With `--wait`, polls until the node is Up or Down. In a lab, Down also requires its processes to
/// have exited, because only then can the node be started again.
async fn wait_for_state(session: &Session, name: &str, wanted: &str) -> Result<()> {
    let Some(seconds) = session.wait else { return Ok(()) };
    let deadline = Instant::now() + Duration::from_secs(u64::from(seconds));
    let mut outage = Outage::default();
    // Stale answers are expected while a node starts or stops, and are not printed.
    let client = session.client.clone().on_stale_read(|| ());
    loop {
        let state = match client.node(name).await {
            Ok(node) => {
                outage = Outage::default();
                if wanted == UP && node.status_information == NodeStatusInformation::Quarantined {
                    "quarantined; use --clear-quarantine".to_owned()
                } else {
                    node.state.to_string()
                }
            }
            // The node that was responding is the one that stopped.
            Err(rest::Error::NoResponse(_)) if wanted == DOWN => DOWN.to_owned(),
            Err(error) if outage.should_retry(&error, Instant::now()) => error.to_string(),
            Err(error) => return Err(result_unreadable(&error)),
        };

        if state == wanted
            && (wanted == UP || lab_node(session, name).await.is_none_or(|node| node.is_stopped()))
        {
            return Ok(());
        }
        if Instant::now() >= deadline {
            let message = format!(
                "the request was accepted, but '{name}' is not {wanted} after {seconds} seconds \
                 ({state}); the operation continues"
            );
            return Err(state_not_reached(ERROR_IO_PENDING, message));
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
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
