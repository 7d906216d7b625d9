//! `cluster demo`, `cluster up` and `cluster lab`.

use std::process::ExitCode;
use std::time::Duration;

use cluster_engine::code;
use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::args::{Demo, Lab, Up};
use super::client::Ask;
use super::output;
use super::session::Session;
use super::trouble::Trouble;
use cluster_lab::{LabOptions, Rebuild, run as run_lab};

/// How often it is looked whether the cluster still answers.
const LOOK_INTERVAL: Duration = Duration::from_millis(100);

/// Three nodes with sample groups, until Ctrl-C.
pub(super) fn demo(demo: &Demo) -> ExitCode {
    let Demo { nodes, node_prefix, dir, port, foreign } = demo.clone();
    let foreign = foreign.of_demo();
    run_lab(LabOptions { nodes, node_prefix, dir, port, samples: true, foreign, ..LabOptions::default() })
}

/// Nodes without samples, until Ctrl-C.
pub(super) fn up(up: &Up) -> ExitCode {
    let Up { nodes, networks, node_prefix, dir, port, rebuild, as_copy, foreign } = up.clone();
    let rebuild = match rebuild {
        None => Rebuild::Nobody,
        Some(None) => Rebuild::Damaged,
        Some(Some(node)) => Rebuild::Node(node),
    };
    let dir = Some(dir);
    run_lab(LabOptions { nodes, networks, node_prefix, dir, port, rebuild, as_copy, foreign, ..LabOptions::default() })
}

/// Stop-Cluster: all nodes together.
pub(super) async fn stop_cluster(session: &Session) -> Result<(), Trouble> {
    let answer = session.client.ask(Ask::new(Method::POST, ["cluster", "stop"])).await?;
    session.print(&answer, || {
        Ok("The cluster is stopping: every group goes offline where it is, and is there again after the next start.\n".into())
    })?;
    let Some(seconds) = session.wait else { return Ok(()) };
    // It has stopped when no node answers any more.
    let limit = tokio::time::timeout(Duration::from_secs(u64::from(seconds)), async {
        while session.get(&["cluster"]).await.is_ok() {
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    });
    limit.await.map_err(|_| {
        let message = format!("it was accepted, but has not stopped in {seconds} seconds; the operation continues");
        Trouble::Unreached { code: code::ERROR_TIMEOUT, message }
    })
}

/// Start-Cluster: the nodes that are stopped. Only a lab can start services.
pub(super) async fn start_cluster(session: &Session) -> Result<(), Trouble> {
    act(session, Ask::new(Method::POST, ["lab", "start"]), "All nodes are started.").await
}

pub(super) async fn run(session: &Session, verb: Lab) -> Result<(), Trouble> {
    match verb {
        Lab::Show => {
            let answer = session.get(&["lab"]).await?;
            session.print(&answer, || Ok(show(&answer)))
        }
        Lab::Kill { nodes } => kill(session, &nodes).await,
        Lab::Pause(node) => on_node(session, &node.name, "pause", "Froze").await,
        Lab::Continue(node) => on_node(session, &node.name, "continue", "Resumed").await,
        Lab::Start { nodes, rebuild } => {
            for name in &nodes {
                let ask = Ask::new(Method::POST, ["lab", "nodes", name, "start"]);
                let ask = if rebuild { ask.json(json!({ "Rebuild": true })) } else { ask };
                act(session, ask, &format!("{} {name}.", if rebuild { "Rebuilt" } else { "Started" })).await?;
            }
            Ok(())
        }
        Lab::Stop(node) => on_node(session, &node.name, "stop", "Stopping").await,
        Lab::Cut { from, to, one_way, network } => link(session, &from, &to, true, !one_way, network).await,
        Lab::CutStorage(node) => storage(session, &node.name, true).await,
        Lab::MendStorage(node) => storage(session, &node.name, false).await,
        Lab::Heal { from: Some(from), to: Some(to) } => link(session, &from, &to, false, true, None).await,
        Lab::Heal { .. } => act(session, Ask::new(Method::POST, ["lab", "heal"]), "Healed.").await,
    }
}

/// All at once: after the loss of one, the others would give up its vote and survive the next.
async fn kill(session: &Session, nodes: &[String]) -> Result<(), Trouble> {
    let all = nodes.iter().map(|node| session.client.ask(Ask::new(Method::POST, ["lab", "nodes", node, "kill"])));
    let answers = join_all(all).await.into_iter().collect::<Result<Vec<Value>, Trouble>>()?;
    let answer = if let [one] = answers.as_slice() { one.clone() } else { Value::Array(answers) };
    session
        .print(&answer, || Ok(format!("Killed {}. To undo: cluster lab start {}\n", nodes.join(", "), nodes.join(" "))))
}

async fn on_node(session: &Session, node: &str, what: &str, done: &str) -> Result<(), Trouble> {
    act(session, Ask::new(Method::POST, ["lab", "nodes", node, what]), &format!("{done} {node}.")).await
}

async fn link(
    session: &Session,
    from: &str,
    to: &str,
    cut: bool,
    both_ways: bool,
    network: Option<u8>,
) -> Result<(), Trouble> {
    let body = json!({ "From": from, "To": to, "Cut": cut, "BothWays": both_ways, "Network": network });
    let on = network.map(|on| format!(" on network {on}")).unwrap_or_default();
    let what = format!("{}{on}", if cut { "cut" } else { "restored" });
    let arrow = if both_ways { "<->" } else { "->" };
    act(session, Ask::new(Method::PUT, ["lab", "links"]).json(body), &format!("{from} {arrow} {to}: {what}.")).await
}

async fn storage(session: &Session, node: &str, cut: bool) -> Result<(), Trouble> {
    let body = json!({ "Node": node, "Cut": cut });
    let what = if cut { "cut" } else { "restored" };
    act(session, Ask::new(Method::PUT, ["lab", "storage"]).json(body), &format!("Storage path of {node}: {what}."))
        .await
}

async fn act(session: &Session, ask: Ask, done: &str) -> Result<(), Trouble> {
    let answer = session.client.ask(ask).await?;
    session.print(&answer, || Ok(format!("{done}\n")))
}

/// Processes, and the links that are cut.
fn show(lab: &Value) -> String {
    let items = |name: &str| lab[name].as_array().cloned().unwrap_or_default();
    let row = |node: Value| ["Name", "Process", "ProcessId", "ApiAddress", "Restarts"].map(|c| output::shown(&node[c]));
    let nodes =
        output::table(&["Name", "Process", "ProcessId", "ApiAddress", "Restarts"], items("Nodes").into_iter().map(row));
    let cut_at = |link: &Value| {
        let way = format!("{} -> {}", output::shown(&link["From"]), output::shown(&link["To"]));
        let networks = link["CutOn"].as_array().into_iter().flatten();
        let on = networks.map(|number| format!("{way} on network {number}")).collect::<Vec<_>>();
        if link["Cut"] == true { vec![way] } else { on }
    };
    let cut: Vec<String> = items("Links").iter().flat_map(cut_at).collect();
    let links = if cut.is_empty() { "No link is cut.".to_owned() } else { format!("Cut: {}.", cut.join(", ")) };
    let is_off = |node: &Value| node["StorageCut"].as_bool() == Some(true);
    let off: Vec<String> = items("Nodes").iter().filter(|n| is_off(n)).map(|n| output::shown(&n["Name"])).collect();
    let storage =
        if off.is_empty() { String::new() } else { format!("Cut off from the quorum device: {}.\n", off.join(", ")) };
    let troubled = |node: &Value| Some((output::shown(&node["Name"]), node["Trouble"].as_str()?.to_owned()));
    let advice = |node: &Value, name: &str| match node["NeedsRebuild"].as_bool() {
        Some(true) => format!(" Rebuild it from the other nodes: cluster lab start {name} --rebuild"),
        Some(false) | None => String::new(),
    };
    let troubles: String = (items("Nodes").iter())
        .filter_map(|node| troubled(node).map(|(name, text)| format!("{name}: {text}.{}\n", advice(node, &name))))
        .collect();
    format!("{nodes}\n{links}\n{storage}{troubles}")
}
