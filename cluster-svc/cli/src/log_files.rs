//! `cluster log --destination`: the cluster logs of all nodes as files, as Get-ClusterLog makes them.

use std::io::ErrorKind;
use std::path::Path;

use cluster_engine::Millis;
use cluster_node::clock::Clock;
use reqwest::Method;
use resapi_sys_mock::access;
use serde_json::{Value, json};

use super::args::Log;
use super::client::{Ask, Client};
use super::output;
use super::session::Session;
use super::trouble::Trouble;
use cluster_view::{ClusterView, NodeView};

pub(super) async fn write(session: &Session, given: &Log, folder: &Path) -> Result<(), Trouble> {
    let answered_by = session.read::<ClusterView>(&session.get(&["cluster"]).await?)?.answered_by;
    let mut nodes: Vec<NodeView> = session.read(&session.get(&["nodes"]).await?)?;
    if let Some(wanted) = &given.node {
        nodes.retain(|node| cluster_api::names::same(&node.name, wanted));
        if nodes.is_empty() {
            return Err(Trouble::Argument(format!("There is no node '{wanted}'; see `cluster node list`.")));
        }
    }
    let failed = |path: &Path, error: std::io::Error| Trouble::File { path: path.to_owned(), why: error.to_string() };
    std::fs::create_dir_all(folder).map_err(|error| failed(folder, error))?;
    let since = given.span.map(beginning);
    let mut files: Vec<[String; 3]> = Vec::new();
    let mut last_trouble = None;
    for node in nodes {
        match of_node(session, &node, &answered_by).await {
            Ok(text) => {
                let path = folder.join(format!("{}_cluster.log", node.name));
                let text = since.as_deref().map_or(text.as_str(), |since| from(&text, since));
                clusres::private::write(&path, text).map_err(|error| failed(&path, error))?;
                files.push([node.name, path.display().to_string(), String::new()]);
            }
            // The logs of the others are worth having all the same.
            Err(trouble) => {
                files.push([node.name, String::new(), trouble.to_string()]);
                last_trouble = Some(trouble);
            }
        }
    }
    if let Some(trouble) = last_trouble.filter(|_| files.iter().all(|[_, path, _]| path.is_empty())) {
        return Err(trouble);
    }
    let told: Vec<Value> =
        files.iter().map(|[node, path, trouble]| json!({ "Node": node, "File": path, "Trouble": trouble })).collect();
    session.print(&Value::from(told), || Ok(output::table(&["Node", "File", ""], files)))
}

/// Each node has its own log, so it is asked itself. It may be gone, and a stranger listen at its address: whoever is there has to
/// prove that it is the cluster before it sees a token.
async fn of_node(session: &Session, node: &NodeView, answered_by: &str) -> Result<String, Trouble> {
    let ask = Ask::new(Method::GET, ["log"]);
    if node.name == answered_by {
        return session.client.ask_text(ask).await;
    }
    let Some(address) = node.api_address.clone() else {
        return Err(Trouble::Argument(format!("{} is {}, and its log cannot be fetched", node.name, node.state)));
    };
    let asked = address.clone();
    let token = tokio::task::spawn_blocking(move || access::token(&asked)).await.unwrap_or_else(|e| Err(e.into()));
    let token = token.map_err(|error| match error.kind() {
        ErrorKind::PermissionDenied => Trouble::Denied(error.to_string()),
        _ => Trouble::NoAnswer { url: address.clone(), why: error.to_string() },
    })?;
    Client::new(&address, token, false)?.ask_text(ask).await
}

/// So many minutes ago, as the log writes its times (reference 10.3).
fn beginning(minutes: u32) -> String {
    cluster_node::log::stamp(Clock::start().shown() - Millis::seconds(u64::from(minutes) * 60))
}

/// The log from the first line on that is not older.
fn from<'a>(log: &'a str, since: &str) -> &'a str {
    let time = |line: &'a str| line.split_once("::").and_then(|(_, rest)| rest.split_once(' ')).map(|(time, _)| time);
    let mut at = 0;
    for line in log.split_inclusive('\n') {
        if time(line).is_some_and(|time| time >= since) {
            return &log[at..];
        }
        at += line.len();
    }
    ""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_minutes_begin_at_a_line() {
        let line = |time: &str| format!("00000001.00000001::2026/01/31-{time} INFO  [RCM] x\n");
        let log =
            [line("12:00:00.000"), "a line without a time\n".to_owned(), line("12:05:00.000"), line("12:06:00.000")]
                .concat();
        assert_eq!(from(&log, "2026/01/31-12:05:00.000"), [line("12:05:00.000"), line("12:06:00.000")].concat());
        assert_eq!(from(&log, "2026/01/31-12:07:00.000"), "");
        assert_eq!(from(&log, "2025/01/01-00:00:00.000"), log);
        let begun = beginning(5);
        assert!(
            begun.as_str() > "2025/01/01-00:00:00.000" && begun.len() == "2026/01/31-12:05:00.000".len(),
            "{begun}"
        );
    }
}
