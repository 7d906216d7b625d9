//! `/stream`: server-sent events for live pages.
//!
//! A client receives a `snapshot` on connecting and after every change, and each notice as a
//! `notice`. Replicated notices use their log position as id, so a client that reconnects to any
//! node with `Last-Event-ID` gets what it missed. A slow client skips only intermediate snapshots:
//! notices are read from the history, not a queue. Each snapshot is built once for all clients.
//! With `?history=true` there are `history` events too.

use std::convert::Infallible;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use wolfden_node::NodeStoppedError;
use wolfden_view::{Cursor, NoticeView, Snapshot, ViewContext};

use super::events_and_log::notices_after;
use crate::http::error::ApiResult;
use crate::requests::backend::NumberedNotice;
use crate::rest::consistency::Freshness;
use crate::rest::extract::QueryParams;
use crate::rest::{Api, OBJECT_BYTES, to_json_bytes};

/// Minimum interval between two snapshots.
const MIN_SNAPSHOT_INTERVAL: Duration = Duration::from_millis(100);

/// How long a snapshot waits for the node to catch up. Without a leader nothing changes meanwhile.
const SNAPSHOT_CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// Idle time after which a comment is sent, so that both sides detect a dead connection.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// Notices read from the history at a time.
const NOTICE_BATCH_SIZE: usize = 256;

/// The query of `/stream`.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StreamQuery {
    /// Send the history too.
    pub history: bool,
}

/// The state of one client's stream.
struct Subscriber {
    api: Api,
    node: Arc<str>,
    changes: watch::Receiver<u64>,
    /// The local number of the last notice sent.
    last_sent: Option<u64>,
    /// Notices to send, newest first.
    backlog: Vec<NumberedNotice>,
    next_snapshot: Instant,
    is_snapshot_due: bool,
    /// Holding the latest snapshot keeps it in the cache for other subscribers.
    last_snapshot: Bytes,
}

pub(in crate::rest) async fn subscribe(
    State(api): State<Api>,
    QueryParams(query): QueryParams<StreamQuery>,
    headers: HeaderMap,
) -> ApiResult<Response> {
    let resume: Option<Cursor> =
        headers.get("last-event-id").and_then(|v| v.to_str().ok()).and_then(|v| v.parse().ok());
    let changes = api.backend.changed();
    // Read this before the backlog, or a notice that arrives in between would count as sent.
    let last_sent = Some(api.backend.history(None, 1).last().map_or(0, |(number, _)| *number));
    let mut backlog =
        if resume.is_some() { notices_after(&*api.backend, resume) } else { Vec::new() };
    backlog.reverse();

    // Build the first snapshot now, so that a stopped node yields an error response and not an
    // empty stream.
    let first = snapshot_event(&api).await?;
    let node = api.backend.node_info().name.into();

    let histories = query.history.then(|| api.history.clone().updates(Arc::new(api.clone())));
    let histories = stream::iter(histories).flatten();
    let histories = histories.map(|json| {
        Bytes::from([&b"event: history\ndata: "[..], &json[..], &b"\n\n"[..]].concat())
    });

    let subscriber = Subscriber {
        api,
        node,
        changes,
        last_sent,
        backlog,
        next_snapshot: Instant::now() + MIN_SNAPSHOT_INTERVAL,
        is_snapshot_due: first.needs_refresh,
        last_snapshot: first.bytes.clone(),
    };
    let later_events = stream::unfold(subscriber, |mut subscriber| async move {
        let event = subscriber.next_event().await?;
        Some((event, subscriber))
    });
    let events = stream::iter([first.bytes]).chain(later_events);

    // The response must end when `events` does, but `histories` never ends. So mark the end of
    // `events` with `None`, at which `scan` stops the merged stream.
    let merged = stream::select(events.map(Some).chain(stream::iter([None])), histories.map(Some));
    let body = merged.scan((), |(), event| std::future::ready(event.map(Ok::<Bytes, Infallible>)));
    let headers =
        [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-cache")];
    Ok((headers, Body::from_stream(body)).into_response())
}

impl Subscriber {
    /// The next event; `None` ends the stream.
    async fn next_event(&mut self) -> Option<Bytes> {
        loop {
            if let Some((number, notice)) = self.backlog.pop() {
                self.last_sent = self.last_sent.max(Some(number));
                let view = NoticeView::new(&notice, &self.node);
                return Some(encode_event("notice", view.id.as_deref(), &view).into());
            }

            let mut notices = self.api.backend.history(self.last_sent, NOTICE_BATCH_SIZE);
            if !notices.is_empty() {
                notices.reverse();
                self.backlog = notices;
                continue;
            }

            if self.is_snapshot_due && Instant::now() >= self.next_snapshot {
                self.next_snapshot = Instant::now() + MIN_SNAPSHOT_INTERVAL;
                match snapshot_event(&self.api).await {
                    Ok(snapshot) => {
                        self.is_snapshot_due = snapshot.needs_refresh;
                        self.last_snapshot = snapshot.bytes.clone();
                        return Some(snapshot.bytes);
                    }
                    Err(error) if error == NodeStoppedError.into() => return None,
                    // The server is busy: try again with the next snapshot.
                    Err(_) => continue,
                }
            }

            let snapshot_time = sleep_until(self.next_snapshot);
            tokio::select! {
                changed = self.changes.changed() => {
                    changed.ok()?;
                    self.is_snapshot_due = true;
                }
                () = snapshot_time, if self.is_snapshot_due => {}
                () = sleep(KEEP_ALIVE_INTERVAL) => {
                    return Some(Bytes::from_static(b": still here\n\n"));
                }
            }
        }
    }
}

/// An encoded `snapshot` event.
struct SnapshotEvent {
    bytes: Bytes,
    /// The snapshot is marked as stale although the node has quorum, so another one is due even if
    /// nothing changes.
    needs_refresh: bool,
}

/// The `snapshot` event for the current state.
async fn snapshot_event(api: &Api) -> ApiResult<SnapshotEvent> {
    let is_stale = api.catch_up(SNAPSHOT_CATCH_UP_TIMEOUT).await != Freshness::Current;
    let version = *api.backend.changed().borrow();
    let node_snapshot = api.backend.snapshot().await?;
    let node_info = api.backend.node_info();
    let peers = api.backend.peers();
    let needs_refresh = is_stale && node_snapshot.status.quorate;

    let estimated_bytes =
        (node_snapshot.state.resources.len() + node_snapshot.state.groups.len()) * OBJECT_BYTES;
    let cache_key = if is_stale { "stale snapshot" } else { "snapshot" };
    let render = move || {
        let context = ViewContext {
            state: &node_snapshot.state,
            local: &node_snapshot.status,
            node_info: &node_info,
            peers: &peers,
        };
        let mut snapshot = Snapshot::new(context);
        snapshot.cluster.stale = is_stale;
        encode_event("snapshot", None, &snapshot)
    };
    let bytes = api.cache.get_or_build(cache_key, version, estimated_bytes, render).await?;
    Ok(SnapshotEvent { bytes, needs_refresh })
}

/// Encodes a server-sent event. Compact JSON has no newlines, so one `data:` line is enough.
pub(super) fn encode_event(kind: &str, id: Option<&str>, data: &impl Serialize) -> Vec<u8> {
    let mut head = format!("event: {kind}\n");
    if let Some(id) = id {
        // Writing to a string cannot fail.
        let _ = writeln!(head, "id: {id}");
    }
    head.push_str("data: ");
    [head.into_bytes(), to_json_bytes(data), b"\n\n".to_vec()].concat()
}
