//! `/stream`: server-sent events for live pages.
//!
//! A client receives a `snapshot` on connecting and after every change, and each notice as a `notice`. Replicated
//! notices use their log position as id, so a client that reconnects to any node with `Last-Event-ID` gets what it
//! missed. A slow client skips only intermediate snapshots: notices are read from the history, not a queue. Each
//! snapshot is built once for all clients.

use std::convert::Infallible;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use serde::Serialize;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::backend::{Gone, Numbered};
use super::current::Freshness;
use super::extract::{Asked, Nothing};
use super::history::since;
use super::refused::Answered;
use super::views::{Cursor, NoticeView, Sight, Snapshot};
use super::{Api, OBJECT_BYTES, json};

/// Least time between two snapshots.
const SNAPSHOT_EVERY: Duration = Duration::from_millis(100);

/// How long a snapshot waits for the proof that it is current. Without a leader nothing changes meanwhile.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(1);

/// After so much silence a comment is sent, so that both sides notice a connection that died.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// Notices read from the history at a time.
const NOTICES_AT_A_TIME: usize = 256;

/// Where a client stands.
struct Listener {
    api: Api,
    node: Arc<str>,
    news: watch::Receiver<u64>,
    /// The local number of the last notice sent.
    heard: Option<u64>,
    /// Notices to send, newest first.
    backlog: Vec<Numbered>,
    next_snapshot: Instant,
    is_snapshot_due: bool,
    /// Kept until the next one, so that others who listen can have the same.
    last_snapshot: Bytes,
}

pub(super) async fn listen(
    State(api): State<Api>,
    Asked(Nothing {}): Asked<Nothing>,
    headers: HeaderMap,
) -> Answered<Response> {
    let resume: Option<Cursor> =
        headers.get("last-event-id").and_then(|v| v.to_str().ok()).and_then(|v| v.parse().ok());
    let news = api.backend.changed();
    let mut backlog = if resume.is_some() { since(&*api.backend, resume) } else { Vec::new() };
    let heard = api.backend.history(None, 1).last().map(|(number, _)| *number).or(Some(0));
    backlog.reverse();
    // A snapshot first: if there is nobody to ask, the client hears so as a refusal and not as an empty stream.
    let (first, is_settled) = snapshot(&api).await?;
    let node = api.backend.facts().name.into();
    let listener = Listener {
        api,
        node,
        news,
        heard,
        backlog,
        next_snapshot: Instant::now() + SNAPSHOT_EVERY,
        is_snapshot_due: !is_settled,
        last_snapshot: first.clone(),
    };
    let events = stream::unfold((Some(first), listener), |(first, mut listener)| async move {
        let event = match first {
            Some(first) => first,
            None => listener.next().await?,
        };
        Some((Ok::<Bytes, Infallible>(event), (None, listener)))
    });
    let headers = [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-cache")];
    Ok((headers, Body::from_stream(events)).into_response())
}

impl Listener {
    /// The next event; `None` ends the stream.
    async fn next(&mut self) -> Option<Bytes> {
        loop {
            if let Some((number, notice)) = self.backlog.pop() {
                self.heard = self.heard.max(Some(number));
                let view = NoticeView::of(&notice, &self.node);
                return Some(event("notice", view.id.as_deref(), &view).into());
            }
            let mut news = self.api.backend.history(self.heard, NOTICES_AT_A_TIME);
            if !news.is_empty() {
                news.reverse();
                self.backlog = news;
                continue;
            }
            if self.is_snapshot_due && Instant::now() >= self.next_snapshot {
                self.next_snapshot = Instant::now() + SNAPSHOT_EVERY;
                match snapshot(&self.api).await {
                    Ok((snapshot, is_settled)) => {
                        self.is_snapshot_due = !is_settled;
                        self.last_snapshot = snapshot.clone();
                        return Some(snapshot);
                    }
                    Err(refused) if refused == Gone.into() => return None,
                    // Too much is asked for at this moment: the next one will do.
                    Err(_) => continue,
                }
            }
            let snapshot_time = sleep_until(self.next_snapshot);
            tokio::select! {
                changed = self.news.changed() => {
                    changed.ok()?;
                    self.is_snapshot_due = true;
                }
                () = snapshot_time, if self.is_snapshot_due => {}
                () = sleep(KEEP_ALIVE) => return Some(Bytes::from_static(b": still here\n\n")),
            }
        }
    }
}

/// The event with the newest snapshot. False when another one is due although nothing changes: this one is marked as stale for
/// want of a proof that may come any moment.
async fn snapshot(api: &Api) -> Answered<(Bytes, bool)> {
    let is_stale = api.catch_up(SNAPSHOT_PATIENCE).await != Freshness::Current;
    let version = *api.backend.changed().borrow();
    let look = api.backend.look().await?;
    let (facts, peers) = (api.backend.facts(), api.backend.peers());
    let is_settled = !is_stale || !look.vantage.quorate;
    let about = (look.state.resources.len() + look.state.groups.len()) * OBJECT_BYTES;
    let subject = if is_stale { "stale snapshot" } else { "snapshot" };
    let make = move || {
        let sight = Sight { state: &look.state, vantage: &look.vantage, facts: &facts, peers: &peers };
        let mut snapshot = Snapshot::of(sight);
        snapshot.cluster.stale = is_stale;
        event("snapshot", None, &snapshot)
    };
    Ok((api.shelf.share(subject, version, about, make).await?, is_settled))
}

/// An event as the protocol has it. JSON has no line ends.
fn event(kind: &str, id: Option<&str>, data: &impl Serialize) -> Vec<u8> {
    let mut head = format!("event: {kind}\n");
    if let Some(id) = id {
        // Writing to a string cannot fail.
        let _ = writeln!(head, "id: {id}");
    }
    head.push_str("data: ");
    [head.into_bytes(), json(data), b"\n\n".to_vec()].concat()
}
