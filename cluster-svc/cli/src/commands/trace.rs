//! `cluster resource trace`.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use tokio::time::timeout;
use wolfden_api::Time;
use wolfden_api::codes::win32::ERROR_RESOURCE_NOT_FOUND;
use wolfden_client::rest;
use wolfden_view::rfc3339;
use wolfden_view::trace::{TraceRecordKind, TraceRecordView, TraceView};

use crate::args::Trace;
use crate::error::PathContext;
use crate::session::{RECONNECT_DELAY, Session};

/// A stream that is silent for this long comes from a frozen node. A healthy node sends an event
/// every few seconds.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(10);

/// How many calls are remembered so that their nested records can be indented. At this limit, the
/// older half is forgotten.
const MAX_REMEMBERED_CALLS: usize = 8_192;

const HEADER: &str = "Time (UTC)   Node   Thread       Took  Call";

pub(super) async fn run(session: &Session, options: &Trace) -> Result<()> {
    if options.follow {
        return follow(session, &options.name).await;
    }

    let view = session.client.trace(&options.name).await?;
    warn_of_silent_nodes(&view.silent);
    if let Some(path) = &options.save {
        wolfden_os::private_files::write_output(path, view.to_perfetto().to_string())
            .with_path(path)?;
        let count = view.records.len();
        let text = || {
            format!(
                "Saved {count} records to {}. Open the file at https://ui.perfetto.dev.",
                path.display()
            )
        };
        return session.print(&json!({ "File": path, "Records": count }), text);
    }

    session.print(&view, || format!("{HEADER}\n{}", Formatter::default().format(&view.records)))
}

/// Prints records as they arrive, and reconnects to another node if the connection is lost.
async fn follow(session: &Session, name: &str) -> Result<()> {
    // By id, so that the resource can be renamed meanwhile.
    let id = session.client.resource(name).await?.id;
    let mut formatter = Formatter::default();
    let mut cursor = None::<String>;
    let mut silent = Vec::new();
    if !session.json {
        session.print_text(HEADER)?;
    }

    loop {
        match timeout(SILENCE_TIMEOUT, session.client.open_trace_stream(&id, cursor.as_deref()))
            .await
        {
            Ok(Ok(mut stream)) => {
                while let Ok(Ok(Some(event))) = timeout(SILENCE_TIMEOUT, stream.next_event()).await
                {
                    let view: TraceView = stream.decode(&event)?;
                    if view.silent != silent {
                        warn_of_silent_nodes(&view.silent);
                    }

                    let as_json = |record| format!("{}\n", json!(record));
                    let text = match session.json {
                        true => view.records.iter().map(as_json).collect(),
                        false => formatter.format(&view.records),
                    };
                    session.print_text(&text)?;
                    cursor = Some(view.cursor);
                    silent = view.silent;
                }
            }
            Ok(Err(rest::Error::Refused(refusal))) if refusal.code == ERROR_RESOURCE_NOT_FOUND => {
                eprintln!("cluster: '{name}' has been deleted");
                return Ok(());
            }
            Ok(Err(error)) if !error.is_transient() => return Err(error.into()),
            Ok(Err(_)) | Err(_) => {}
        }
        tokio::time::sleep(RECONNECT_DELAY).await;
    }
}

fn warn_of_silent_nodes(nodes: &[String]) {
    if !nodes.is_empty() {
        eprintln!("cluster: no response from {}, so the trace may be incomplete", nodes.join(", "));
    }
}

/// Formats records as lines. Calls are remembered because their nested records may arrive later.
#[derive(Default)]
struct Formatter {
    /// The calls printed so far, by id.
    calls: BTreeMap<String, PrintedCall>,
}

struct PrintedCall {
    /// The nesting depth.
    depth: usize,
    start_us: u64,
}

impl Formatter {
    /// Formats the records, collapsing a series of identical health checks into "(N times)".
    fn format(&mut self, records: &[TraceRecordView]) -> String {
        let mut text = String::new();
        let mut rest = records;
        while let Some(record) = rest.first() {
            let series_length =
                rest.iter().take_while(|other| is_repetition(record, other)).count().max(1);
            // The last call of a series gets its own line, because it may have nested records.
            let count = if series_length > 2 { series_length - 1 } else { 1 };
            text.push_str(&self.line(record, count));
            rest = &rest[count..];
        }
        text
    }

    fn line(&mut self, record: &TraceRecordView, count: usize) -> String {
        let depth = match &record.parent {
            Some(parent) => self.calls.get(parent).map_or(1, |call| call.depth + 1),
            None => 0,
        };
        // A call that was printed while it was in progress is printed again, at the time of its
        // end.
        let is_end = self.remember(record, depth);
        let elapsed_us = if is_end { record.duration_us.unwrap_or(0) } else { 0 };
        let at_us = record.start_us + elapsed_us;

        let timestamp = rfc3339(Time(at_us / 1_000));
        let time = timestamp.split_once('T').map_or("", |(_, time)| time.trim_end_matches('Z'));
        let node = record.node.as_deref().unwrap_or_default();
        let thread = record.thread_id.map(|id| id.to_string()).unwrap_or_default();
        let took = record.duration_us.map(format_duration).unwrap_or_default();

        let result = match record.result.as_deref() {
            None if record.is_in_progress() => " ...".to_owned(),
            None | Some("") => String::new(),
            Some(result) => format!(" -> {result}"),
        };
        let resumed = if is_end { "... " } else { "" };
        let times = if count > 1 { format!(" ({count} times)") } else { String::new() };
        let indent = "  ".repeat(depth);
        let title = record.title();
        format!("{time} {node:<6} {thread:<7} {took:>9}  {indent}{resumed}{title}{result}{times}\n")
    }

    /// Remembers a call, and returns whether it has been printed before.
    fn remember(&mut self, record: &TraceRecordView, depth: usize) -> bool {
        if self.calls.len() >= MAX_REMEMBERED_CALLS {
            let mut starts: Vec<u64> = self.calls.values().map(|call| call.start_us).collect();
            let (_, median, _) = starts.select_nth_unstable(MAX_REMEMBERED_CALLS / 2);
            self.calls.retain(|_, call| call.start_us > *median);
        }
        let call = PrintedCall { depth, start_us: record.start_us };
        self.calls.insert(record.id.clone(), call).is_some()
    }
}

/// Whether `other` is the same health check with the same result.
fn is_repetition(first: &TraceRecordView, other: &TraceRecordView) -> bool {
    let is_passed =
        first.kind == TraceRecordKind::EntryPoint && first.result.as_deref() == Some("TRUE");
    is_passed
        && (&first.node, &first.name, &first.result) == (&other.node, &other.name, &other.result)
}

fn format_duration(us: u64) -> String {
    match us {
        0..10_000 => format!("{:.2} ms", us as f64 / 1e3),
        10_000..1_000_000 => format!("{} ms", us / 1_000),
        1_000_000.. => format!("{:.2} s", us as f64 / 1e6),
    }
}
