//! `cluster node`.

use std::time::{Duration, Instant};

use cluster_api::rpc::Kind;
use reqwest::Method;
use resapi_sys_mock::access::tls;
use serde_json::{Value, json};

use super::args::{Failback, Node, StartNode};
use super::client::Ask;
use super::session::{IO_PENDING, LOOK_AGAIN, Session, Silence, members, unseen};
use super::trouble::Trouble;
use super::{objects, output};
use cluster_view::NodeView;

pub(super) async fn run(session: &Session, verb: Node) -> Result<(), Trouble> {
    match verb {
        Node::List => {
            let answer = session.get(&["nodes"]).await?;
            let nodes: Vec<NodeView> = session.read(&answer)?;
            session.print(&answer, || Ok(table(&nodes)))
        }
        // Carried out before a cluster was looked for.
        Node::Run(_) | Node::Join(_) | Node::Token(_) => Ok(()),
        Node::Pause { name, drain, target } => {
            let body = members([("Drain", Some(json!(drain))), ("Target", target.map(Value::from))]);
            session.send(Method::POST, &["nodes", &name, "pause"], Some(body)).await
        }
        Node::Resume { name, failback } => {
            let word = match failback {
                Failback::NoFailback => "NoFailback",
                Failback::Immediate => "Immediate",
                Failback::Policy => "Policy",
            };
            session.send(Method::POST, &["nodes", &name, "resume"], Some(json!({ "Failback": word }))).await
        }
        Node::Start(start) => start_node(session, start).await,
        Node::Stop(node) => {
            let ask = Ask::new(Method::POST, ["nodes", &node.name, "stop"]);
            let answer = session.client.ask(ask).await?;
            session.print(&answer, || Ok(format!("{} is stopping.\n", node.name)))?;
            arrive(session, &node.name, DOWN).await
        }
        Node::Evict(node) => evict(session, &node.name).await,
        Node::Each(verb) => objects::each(session, Kind::Node, verb).await,
    }
}

async fn evict(session: &Session, name: &str) -> Result<(), Trouble> {
    session.send(Method::DELETE, &["nodes", name], None).await?;
    // In a lab the folder of the node stays with whoever had it.
    let is_on_network = tls::authority_of(&session.client.token).is_some();
    if session.json || session.is_old || !is_on_network {
        return Ok(());
    }
    session.say(&format!(
        "{name} still knows the secret of the cluster, and whoever has its disk can use it. `cluster rotate-secret` gives the others \
         another one.\n"
    ))
}

/// Start-ClusterNode: only a lab can start a service that is down.
async fn start_node(session: &Session, start: StartNode) -> Result<(), Trouble> {
    let StartNode { name, force_quorum, prevent_quorum, clear_quarantine } = start;
    let mut done = Vec::new();
    if clear_quarantine {
        let answer = session.client.ask(Ask::new(Method::POST, ["nodes", &name, "clear-quarantine"])).await?;
        done.push(format!("{name} is not in quarantine."));
        // A service that runs tries by itself again and again.
        let lab = session.get(&["lab"]).await;
        let is_same = |node: &&Value| node["Name"].as_str().is_some_and(|n| cluster_api::names::same(n, &name));
        let node = lab.as_ref().ok().and_then(|lab| lab["Nodes"].as_array()?.iter().find(is_same).cloned());
        if node.is_none_or(|node| node["Process"] != "stopped") && !force_quorum && !prevent_quorum {
            return session.print(&answer, || Ok(format!("{}\n", done.join("\n"))));
        }
    }
    let body = members([
        ("ForceQuorum", force_quorum.then_some(Value::Bool(true))),
        ("PreventQuorum", prevent_quorum.then_some(Value::Bool(true))),
    ]);
    let answer = session.client.ask(Ask::new(Method::POST, ["lab", "nodes", &name, "start"]).json(body)).await?;
    done.push(if force_quorum {
        format!("{name} is started with force quorum: its configuration is now authoritative, and the others have to join it.")
    } else {
        format!("{name} is started.")
    });
    session.print(&answer, || Ok(format!("{}\n", done.join("\n"))))?;
    arrive(session, &name, UP).await
}

const DOWN: &str = "Down";
const UP: &str = "Up";

/// Waits until a node is up or down, if waiting was asked for. A node says nothing of its own end, so others are asked, and the lab:
/// it can start the node again only when all processes have ended.
async fn arrive(session: &Session, name: &str, wanted: &str) -> Result<(), Trouble> {
    let Some(seconds) = session.wait else { return Ok(()) };
    let end = Instant::now() + Duration::from_secs(u64::from(seconds));
    let mut silence = Silence::default();
    loop {
        let state = match session.get(&["nodes", name]).await {
            Ok(node) => {
                silence = Silence::default();
                output::shown(&node["State"])
            }
            // The node that answered was the one that stopped.
            Err(Trouble::NoAnswer { .. }) if wanted == DOWN => DOWN.to_owned(),
            Err(trouble) if silence.may_end(&trouble, Instant::now()) => trouble.to_string(),
            Err(trouble) => return Err(unseen(&trouble)),
        };
        let lab = session.get(&["lab"]).await.unwrap_or_default();
        let is_same = |node: &&Value| node["Name"].as_str().is_some_and(|n| cluster_api::names::same(n, name));
        let process =
            lab["Nodes"].as_array().into_iter().flatten().find(is_same).map(|node| output::shown(&node["Process"]));
        if state == wanted && (wanted == UP || process.is_none_or(|process| process == "stopped")) {
            return Ok(());
        }
        if Instant::now() >= end {
            let message = format!(
                "it was accepted, but '{name}' is not {wanted} after {seconds} seconds ({state}); the operation continues"
            );
            return Err(Trouble::Unreached { code: IO_PENDING, message });
        }
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

/// The columns of Get-ClusterNode.
pub(super) fn table(nodes: &[NodeView]) -> String {
    let status =
        |n: &NodeView| if n.status_information == "Normal" { String::new() } else { n.status_information.clone() };
    let version = |n: &NodeView| n.version.clone().unwrap_or_default();
    let row = |n: &NodeView| [n.name.clone(), n.id.clone(), n.state.clone(), version(n), status(n)];
    output::table(&["Name", "ID", "State", "Version", ""], nodes.iter().map(row))
}
