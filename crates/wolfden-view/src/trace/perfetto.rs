//! A trace in the JSON Trace Event Format, which Perfetto and `chrome://tracing` open.
//!
//! Each monitor is a process with its threads; the cluster's events have a process of their own.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{TraceRecordView, TraceView};

impl TraceView {
    /// The content of the file. Times are in microseconds.
    #[must_use]
    pub fn to_perfetto(&self) -> Value {
        // Monitors on different computers may have the same process id, so they are numbered here.
        let monitors: BTreeSet<_> = self.records.iter().map(monitor_of).collect();
        let mut events = Vec::new();
        for (monitor, pid) in monitors.into_iter().zip(1_u32..) {
            let name = monitor.map_or("cluster".to_owned(), |(node, process)| {
                format!("{node}, monitor {process}")
            });
            events.push(
                json!({ "ph": "M", "name": "process_name", "pid": pid, "args": { "name": name } }),
            );

            let records = self.records.iter().filter(|record| monitor_of(record) == monitor);
            events.extend(records.map(|record| trace_event(record, pid)));
        }

        json!({ "traceEvents": events, "displayTimeUnit": "ms" })
    }
}

fn monitor_of(record: &TraceRecordView) -> Option<(&str, u32)> {
    record.node.as_deref().zip(record.process_id)
}

fn trace_event(record: &TraceRecordView, pid: u32) -> Value {
    let mut event = json!({
        "name": record.title(),
        "cat": record.kind,
        "ts": record.start_us,
        "pid": pid,
        "tid": record.thread_id.unwrap_or(pid),
        "args": {
            "id": record.id,
            "parent": record.parent,
            "level": record.level,
            "result": record.result,
        },
    });

    // `ph` is the event type: `X` is complete, `B` has only begun, and `i` is an instant.
    match record.duration_us {
        Some(duration_us) => {
            event["ph"] = json!("X");
            event["dur"] = json!(duration_us);
        }
        None if record.is_in_progress() => event["ph"] = json!("B"),
        None => {
            event["ph"] = json!("i");
            event["s"] = json!("t");
        }
    }
    event
}
