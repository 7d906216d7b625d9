//! The lab's `/stream` endpoint. It relays a node's event stream, adds the lab's state to each
//! snapshot, and adds the lab's events to the notices.
//!
//! When the node is unavailable, another one takes over and the client notices nothing; missed
//! notices are fetched by the id of the last notice. When no node answers, the last snapshot is
//! resent, marked stale, so that the lab's buttons stay useful.
//!
//! A *snapshot* is the cluster's state as JSON, and a *notice* is one entry of the event history.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use futures_util::{Stream, StreamExt as _, stream};
use serde_json::{Value, json};
use tokio::sync::watch;
use wolfden_client::rest;
use wolfden_client::rest::EventStream;
use wolfden_server::rest::QueryParams;
use wolfden_server::rest::handlers::event_stream::StreamQuery;

use crate::state::LabState;

/// The pause after no node could be reached.
const RETRY_DELAY: Duration = Duration::from_millis(300);

/// The idle time after which an SSE comment is sent.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// How long a node may take to begin its stream.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// A client of the stream.
struct StreamClient {
    lab: Arc<LabState>,
    changed: watch::Receiver<u64>,
    /// The node's API address and its stream.
    upstream: Option<(String, EventStream)>,
    /// The id of the last notice, for resuming at another node.
    last_id: Option<String>,
    /// The last snapshot, as the node sent it.
    last_snapshot: Option<String>,
    /// The number of the last lab event that was forwarded.
    last_lab_event: u64,
    /// The events that have yet to be sent to the client.
    queue: VecDeque<Event>,
}

/// Opens a client's stream. The `Last-Event-ID` header resumes the cluster's notices, but the lab's
/// own events are sent only from now on.
pub(crate) async fn subscribe(
    State(lab): State<Arc<LabState>>,
    QueryParams(query): QueryParams<StreamQuery>,
    headers: HeaderMap,
) -> Sse<impl Stream<Item = Result<Event, Infallible>>> {
    let last_id =
        headers.get("last-event-id").and_then(|value| value.to_str().ok()).map(str::to_owned);

    let histories =
        stream::iter(query.history.then(|| lab.history.clone().updates(Arc::clone(&lab))))
            .flatten();
    let histories = histories
        .map(|json| Ok(Event::default().event("history").data(String::from_utf8_lossy(&json))));

    let client = StreamClient {
        changed: lab.changed(),
        last_lab_event: lab.last_event(),
        lab,
        upstream: None,
        last_id,
        last_snapshot: None,
        queue: VecDeque::new(),
    };
    let events = stream::unfold(client, |mut client| async move {
        let event = client.next_event().await;
        Some((Ok(event), client))
    });

    Sse::new(stream::select(events, histories))
        .keep_alive(KeepAlive::new().interval(KEEP_ALIVE).text("still here"))
}

impl StreamClient {
    /// Waits for the next event to send, connecting to another node whenever necessary. Queued
    /// events are returned before any more are read from the node.
    async fn next_event(&mut self) -> Event {
        loop {
            if let Some(event) = self.queue.pop_front() {
                return event;
            }

            if self.upstream.is_none() {
                self.connect().await;
            }
            let Some((_, upstream)) = &mut self.upstream else {
                // No node responds: resend the last snapshot, marked stale, and again whenever the
                // lab changes.
                let wakeup = tokio::time::timeout(RETRY_DELAY, self.changed.changed()).await;
                if wakeup.is_ok() || self.mark_stale() {
                    self.on_lab_changed();
                }
                continue;
            };

            tokio::select! {
                event = upstream.next_event() => match event {
                    Ok(Some(event)) => {
                        if let Some(event) = self.convert_event(event) {
                            return event;
                        }
                    }
                    Ok(None) | Err(_) => self.upstream = None,
                },
                changed = self.changed.changed() => {
                    if changed.is_ok() {
                        self.on_lab_changed();
                        self.prefer_quorum();
                    }
                }
            }
        }
    }

    /// Opens the stream of the best node that answers.
    async fn connect(&mut self) {
        for api in self.lab.ranked_apis() {
            let Ok(node) = self.lab.rest.with_address(&api) else { continue };
            if let Ok(Ok(events)) =
                tokio::time::timeout(CONNECT_TIMEOUT, node.open_stream(self.last_id.as_deref()))
                    .await
            {
                self.upstream = Some((api, events));
                return;
            }
        }
    }

    /// Drops the upstream when its node is frozen or gone, or has no quorum while another one has.
    fn prefer_quorum(&mut self) {
        let candidates = self.lab.ranked_apis();
        let Some((current, _)) = &self.upstream else { return };
        let has_better_node = {
            let state = self.lab.state();
            let is_quorate = |api: &String| {
                state.members.values().any(|m| m.health.is_quorate && m.api() == Some(api.as_str()))
            };
            candidates.first().is_some_and(is_quorate) && !is_quorate(current)
        };

        if has_better_node || !candidates.contains(current) {
            self.upstream = None;
        }
    }

    /// Converts one event of a node into the event to send to the client.
    fn convert_event(&mut self, event: rest::Event) -> Option<Event> {
        let rest::Event { kind, id, data } = event;
        if kind == "snapshot" {
            self.last_snapshot = Some(data);
            return self.snapshot();
        }

        let mut event = Event::default().event(kind).data(data);
        if let Some(id) = id {
            event = event.id(&id);
            self.last_id = Some(id);
        }
        Some(event)
    }

    /// The last snapshot, with the lab's current state added as the field `Lab`. The field is
    /// spliced into the JSON text, to avoid parsing a snapshot that may be long.
    fn snapshot(&self) -> Option<Event> {
        let unclosed_json = self.last_snapshot.as_ref()?.strip_suffix('}')?;
        let lab = serde_json::to_string(&self.lab.view()).ok()?;
        Some(Event::default().event("snapshot").data(format!("{unclosed_json},\"Lab\":{lab}}}")))
    }

    /// Queues the lab's new events, and the snapshot with the lab's current state.
    fn on_lab_changed(&mut self) {
        for (number, view) in self.lab.events(self.last_lab_event) {
            self.last_lab_event = number;
            self.queue.extend(Event::default().event("notice").json_data(&*view).ok());
        }
        self.queue.extend(self.snapshot());
    }

    /// Marks the last snapshot as old. False when it is marked already, or there is none.
    fn mark_stale(&mut self) -> bool {
        let parsed =
            self.last_snapshot.as_deref().and_then(|text| serde_json::from_str::<Value>(text).ok());
        let Some(mut snapshot) = parsed.filter(|snapshot| snapshot["Cluster"].is_object()) else {
            return false;
        };

        let cluster = &mut snapshot["Cluster"];
        if cluster["Stale"] == json!(true) && cluster["Quorate"] == json!(false) {
            return false;
        }

        cluster["Stale"] = json!(true);
        cluster["Quorate"] = json!(false);
        cluster["InGrace"] = json!(false);
        self.last_snapshot = Some(snapshot.to_string());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::folder::lab_dir::LabDir;

    #[tokio::test]
    async fn notice_ids_are_remembered_and_snapshots_include_the_lab() {
        let options = crate::LabOptions { nodes: Some(1), ..Default::default() };
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = LabDir::acquire(Some(temp.path())).await.expect("free");
        let lab = Arc::new(
            LabState::new(options, folder, "http://127.0.0.1:1".into()).expect("lab state created"),
        );
        let mut client = StreamClient {
            changed: lab.changed(),
            last_lab_event: 0,
            lab: Arc::clone(&lab),
            upstream: None,
            last_id: None,
            last_snapshot: None,
            queue: VecDeque::new(),
        };
        let event = |kind: &str, id: Option<&str>, data: &str| rest::Event {
            kind: kind.into(),
            id: id.map(str::to_owned),
            data: data.into(),
        };
        assert!(
            client
                .convert_event(event("snapshot", None, r#"{"Cluster":{"Quorate":true}}"#))
                .is_some()
        );
        assert!(client.convert_event(event("notice", Some("7.0"), "{}")).is_some());
        assert_eq!(client.last_id.as_deref(), Some("7.0"));
        let written = format!("{:?}", client.snapshot().expect("a snapshot was received"));
        assert!(written.contains("Lab") && written.contains("n1"), "{written}");
        assert!(client.mark_stale());
        assert!(!client.mark_stale(), "it is marked already");
    }
}
