//! `cluster log`: prints the nodes' logs merged by time, or saves each node's log to a file.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use serde_json::{Value, json};
use wolfden_api::Millis;
use wolfden_node::clock::Clock;

use crate::args::Log;
use crate::error::{PathContext, error_text, usage_error};
use crate::output;
use crate::session::Session;

/// Poll interval of `cluster log --follow`.
const LOG_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Number of lines fetched in each poll.
const LOG_POLL_LINES: u32 = 2_000;

/// How long the log of one node may take. A node that is frozen must not hold up the others for
/// long.
const NODE_TIMEOUT: Duration = Duration::from_secs(15);

/// Fetches the logs of all nodes, or of the node given with `--node`, and prints or saves them. A
/// log that cannot be fetched fails the command only if no other log can be fetched either.
pub(crate) async fn run(session: &Session, options: &Log) -> Result<()> {
    // A lab serves logs even when no node is running, and also has the logs of evicted nodes.
    let lab = session.client.lab().await.ok();
    let mut nodes: Vec<String> = match (session.client.nodes().await, &lab) {
        (Ok(nodes), _) => nodes.into_iter().map(|node| node.name).collect(),
        (Err(_), Some(lab)) => lab.nodes.iter().map(|node| node.name.clone()).collect(),
        (Err(error), None) => return Err(error.into()),
    };

    if let Some(wanted) = &options.node {
        if let Some(lab) = lab {
            nodes.extend(lab.nodes.into_iter().map(|node| node.name).chain(lab.evicted_nodes));
        }
        let Some(node) = nodes.into_iter().find(|node| wolfden_api::names::same(node, wanted))
        else {
            return Err(usage_error(format!(
                "There is no node '{wanted}'; see `cluster node list`."
            )));
        };
        nodes = vec![node];
    }

    // To follow, the last line of each log must be known even if none is to be printed.
    let mut logs = fetch_logs(session, &nodes, options.tail.map(|lines| lines.max(1))).await;
    if logs.iter().all(Result::is_err) {
        return match logs.pop() {
            Some(Err(error)) => Err(error),
            _ => Ok(()),
        };
    }

    // Timestamps are compared as text, so the empty default selects every line.
    let since = options.span.map(timestamp_minutes_ago).unwrap_or_default();
    match &options.destination {
        Some(folder) => write_files(session, &nodes, logs, &since, folder),
        None => print_logs(session, options, &nodes, logs, &since).await,
    }
}

/// The log of each node, or its last lines.
async fn fetch_logs(session: &Session, nodes: &[String], tail: Option<u32>) -> Vec<Result<String>> {
    let client = session.client.clone().with_timeout(NODE_TIMEOUT);
    join_all(nodes.iter().map(|node| client.log(node, tail).into_future()))
        .await
        .into_iter()
        .map(|log| log.map_err(anyhow::Error::from))
        .collect()
}

/// Prints `logs`, which has one entry for each of `nodes`, and with `--follow` polls for new lines.
/// A node whose log cannot be fetched is reported only once, until it responds again.
async fn print_logs(
    session: &Session,
    options: &Log,
    nodes: &[String],
    mut logs: Vec<Result<String>>,
    since: &str,
) -> Result<()> {
    let name_width = if options.node.is_some() {
        None
    } else {
        nodes.iter().map(|node| node.chars().count()).max()
    };
    let mut last_lines = vec![String::new(); nodes.len()];
    let mut tail = options.tail;
    let mut missing = BTreeSet::new();

    loop {
        let mut lines: Vec<(&str, String)> = Vec::new();
        for ((node, log), last) in nodes.iter().zip(&logs).zip(&mut last_lines) {
            match log {
                Ok(log) => {
                    missing.remove(node);
                    let prefix =
                        name_width.map(|width| format!("{node:<width$} ")).unwrap_or_default();
                    for line in lines_after(lines_since(log, since), last) {
                        let time = time_of(line);
                        let text = if session.json {
                            format!("{}\n", json!({ "Node": node, "Time": time, "Line": line }))
                        } else {
                            format!("{prefix}{line}\n")
                        };
                        lines.push((time.unwrap_or_default(), text));
                    }
                    *last = log.lines().last().unwrap_or_default().to_owned();
                }
                Err(error) if missing.insert(node) => {
                    eprintln!("cluster: {node}: {}", fetch_error(error))
                }
                Err(_) => {}
            }
        }

        // The sort is stable, so lines with the same timestamp stay in order. A single log is not
        // reordered at all.
        if nodes.len() > 1 {
            lines.sort_by_key(|(time, _)| *time);
        }
        // `--tail` limits only the first batch of lines.
        let skipped = tail.take().map_or(0, |count| lines.len().saturating_sub(count as usize));
        session.print_text(
            &lines.into_iter().skip(skipped).map(|(_, line)| line).collect::<String>(),
        )?;

        if !options.follow {
            return Ok(());
        }
        tokio::time::sleep(LOG_POLL_INTERVAL).await;
        logs = fetch_logs(session, nodes, Some(LOG_POLL_LINES)).await;
    }
}

/// The lines after `last`, or all lines if `last` is not found. Millisecond timestamps make a line
/// distinct enough to be found by its text.
fn lines_after<'a>(log: &'a str, last: &str) -> Vec<&'a str> {
    let mut lines: Vec<&str> = log.lines().collect();
    let first_new = lines.iter().rposition(|line| *line == last).map_or(0, |index| index + 1);
    lines.split_off(first_new)
}

/// `--destination`: writes the log of each node to a file, as Get-ClusterLog does.
fn write_files(
    session: &Session,
    nodes: &[String],
    logs: Vec<Result<String>>,
    since: &str,
    folder: &Path,
) -> Result<()> {
    std::fs::create_dir_all(folder).with_path(folder)?;
    let mut files: Vec<[String; 3]> = Vec::new();
    for (node, log) in nodes.iter().zip(logs) {
        match log {
            Ok(text) => {
                let path = folder.join(file_name(node));
                wolfden_os::private_files::replace(&path, lines_since(&text, since))
                    .with_path(&path)?;
                files.push([node.clone(), path.display().to_string(), String::new()]);
            }
            Err(error) => files.push([node.clone(), String::new(), fetch_error(&error)]),
        }
    }

    let rows: Vec<Value> = files
        .iter()
        .map(|[node, path, error]| json!({ "Node": node, "File": path, "Trouble": error }))
        .collect();
    session.print(&rows, || output::table(&["Node", "File", ""], files))
}

/// The name of a node's log file. The node name comes from the server, so path separators are
/// replaced to keep the file inside the destination folder.
fn file_name(node: &str) -> String {
    format!("{}_cluster.log", node.replace(std::path::is_separator, "_"))
}

fn fetch_error(error: &anyhow::Error) -> String {
    format!("cannot fetch the node's log: {}", error_text(error))
}

/// The timestamp of a line.
fn time_of(line: &str) -> Option<&str> {
    line.split_once("::").and_then(|(_, rest)| rest.split_once(' ')).map(|(time, _)| time)
}

/// The time `minutes` ago, in the log's timestamp format (reference 10.3).
fn timestamp_minutes_ago(minutes: u32) -> String {
    wolfden_node::log::format_timestamp(
        Clock::start().wall_time() - Millis::seconds(u64::from(minutes) * 60),
    )
}

/// The log from the first line whose timestamp is not before `since`.
fn lines_since<'a>(log: &'a str, since: &str) -> &'a str {
    let mut offset = 0;
    for line in log.split_inclusive('\n') {
        if time_of(line).unwrap_or_default() >= since {
            return &log[offset..];
        }
        offset += line.len();
    }
    ""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_a_node_stays_in_the_folder() {
        assert_eq!(file_name("n1"), "n1_cluster.log");
        for name in ["/etc/x", "../x"] {
            assert_eq!(Path::new("logs").join(file_name(name)).parent(), Some(Path::new("logs")));
        }
    }

    #[test]
    fn log_is_cut_at_the_first_line_within_the_span() {
        let line = |time: &str| format!("00000001.00000001::2026/01/31-{time} INFO  [RCM] x\n");
        let log = [
            line("12:00:00.000"),
            "a line without a time\n".to_owned(),
            line("12:05:00.000"),
            line("12:06:00.000"),
        ]
        .concat();
        assert_eq!(
            lines_since(&log, "2026/01/31-12:05:00.000"),
            [line("12:05:00.000"), line("12:06:00.000")].concat()
        );
        assert_eq!(lines_since(&log, "2026/01/31-12:07:00.000"), "");
        assert_eq!(lines_since(&log, "2025/01/01-00:00:00.000"), log);
        let since = timestamp_minutes_ago(5);
        assert!(
            since.as_str() > "2025/01/01-00:00:00.000"
                && since.len() == "2026/01/31-12:05:00.000".len(),
            "{since}"
        );
    }
}
