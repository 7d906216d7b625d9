//! The event stream: a snapshot first, then notices; nothing is missed across a reconnection.

use std::time::Duration;

use futures_util::StreamExt as _;
use serde_json::{Value as Json, json};
use wolfden_api::Operation;
use wolfden_cluster_fixture::WEB;

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

/// One server-sent event.
#[derive(Debug)]
struct SseEvent {
    kind: String,
    id: Option<String>,
    data: Json,
}

struct SseClient {
    chunks: std::pin::Pin<Box<dyn futures_util::Stream<Item = Vec<u8>>>>,
    pending: String,
}

impl SseClient {
    async fn open(server: &TestServer, last_id: Option<&str>) -> SseClient {
        let mut request = server.client.get(format!("{}/api/v1/stream", server.url));
        if let Some(id) = last_id {
            request = request.header("last-event-id", id);
        }
        let response = request.send().await.expect("a stream");
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        let chunks = response.bytes_stream().map(|c| c.expect("the stream goes on").to_vec());
        SseClient { chunks: Box::pin(chunks), pending: String::new() }
    }

    async fn next_event(&mut self) -> SseEvent {
        loop {
            if let Some((event, rest)) = self.pending.split_once("\n\n") {
                let field = |name: &str| {
                    event.lines().find_map(|l| l.strip_prefix(name)).map(|v| v.trim().to_owned())
                };
                let parsed = field("event:").map(|kind| SseEvent {
                    kind,
                    id: field("id:"),
                    data: serde_json::from_str(&field("data:").unwrap_or_default()).expect("JSON"),
                });
                let rest = rest.to_owned();
                self.pending = rest;
                match parsed {
                    Some(parsed) => return parsed,
                    None => continue,
                }
            }
            let chunk = self.chunks.next().await.expect("the stream goes on");
            self.pending.push_str(std::str::from_utf8(&chunk).expect("UTF-8"));
        }
    }

    /// All notices until the next snapshot, and the snapshot.
    async fn until_snapshot(&mut self) -> (Vec<SseEvent>, Json) {
        let mut notices = Vec::new();
        loop {
            let event = self.next_event().await;
            match event.kind.as_str() {
                "snapshot" => return (notices, event.data),
                "notice" => notices.push(event),
                other => panic!("an event of kind {other}"),
            }
        }
    }
}

#[test]
fn stream_sends_a_snapshot_then_notices_and_a_new_snapshot() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let mut client = SseClient::open(&server, None).await;
        let (notices, snapshot) = client.until_snapshot().await;
        assert!(notices.is_empty(), "past notices are not sent: {notices:?}");
        assert_eq!(snapshot["Groups"].as_array().map(Vec::len), Some(3));
        assert_eq!(snapshot["Cluster"], server.get("/cluster").await);
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let (notices, snapshot) = client.until_snapshot().await;
        assert!(!notices.is_empty());
        let group = &snapshot["Groups"]
            .as_array()
            .expect("groups")
            .iter()
            .find(|g| g["Name"] == "Web")
            .cloned();
        assert_eq!(group.as_ref().map(|g| g["State"].clone()), Some(json!("Online")));
        for event in &notices {
            assert_eq!(event.data["Id"].as_str(), event.id.as_deref());
        }
    });
}

#[test]
fn reconnect_with_last_event_id_replays_missed_notices() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let mut client = SseClient::open(&server, None).await;
        client.until_snapshot().await;
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let (first, _) = client.until_snapshot().await;
        let last = first.last().and_then(|h| h.id.clone()).expect("an event id");
        drop(client);
        fake.must_apply(Operation::OfflineGroup { group: WEB.into(), options: Default::default() });
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let path = format!("/events?after={last}&limit=1000");
        let missed = server.get(&path).await;
        let missed: Vec<&Json> =
            missed.as_array().expect("events").iter().map(|n| &n["Id"]).collect();
        assert!(!missed.is_empty());
        let mut client = SseClient::open(&server, Some(&last)).await;
        client.until_snapshot().await;
        for expected in missed {
            let event = client.next_event().await;
            assert_eq!((event.kind.as_str(), &event.data["Id"]), ("notice", expected));
        }
    });
}

#[test]
fn notices_that_arrive_while_a_stream_resumes_are_sent_once() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let newest = server.get("/events?limit=1").await;
        let last = newest[0]["Id"].as_str().expect("an event id");

        fake.apply_after_history_read(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let mut client = SseClient::open(&server, Some(last)).await;
        client.until_snapshot().await;
        fake.must_apply(Operation::OfflineGroup { group: WEB.into(), options: Default::default() });

        let (notices, _) = client.until_snapshot().await;
        let sent: Json = notices.into_iter().map(|event| event.data).collect();
        assert_eq!(sent, server.get(&format!("/events?after={last}&limit=1000")).await);
    });
}

#[test]
fn snapshots_are_throttled_and_the_last_one_is_never_lost() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let mut client = SseClient::open(&server, None).await;
        client.until_snapshot().await;
        let start = std::time::Instant::now();
        for _ in 0..50 {
            fake.set_quorate(false);
            fake.set_quorate(true);
            tokio::task::yield_now().await;
        }
        fake.set_quorate(false);
        let mut snapshots = 0;
        loop {
            let (_, snapshot) = client.until_snapshot().await;
            snapshots += 1;
            if snapshot["Cluster"]["Stale"] == json!(true) {
                break;
            }
        }
        let max_snapshots =
            start.elapsed().as_millis() / Duration::from_millis(100).as_millis() + 1;
        assert!(snapshots <= max_snapshots, "{snapshots} snapshots in {:?}", start.elapsed());
    });
}

#[test]
fn events_are_filtered_by_level_and_subject() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let server = TestServer::start(&fake).await;
        let all = server.get("/events?limit=1000").await;
        let all = all.as_array().expect("events");
        let last_two = server.get("/events?limit=2").await;
        assert_eq!(last_two.as_array().expect("events")[..], all[all.len() - 2..]);
        let for_subject = server.get("/events?limit=1000&subject=web%20ip").await;
        let for_subject = for_subject.as_array().expect("events");
        assert!(!for_subject.is_empty() && for_subject.len() < all.len());
        assert!(for_subject.iter().all(|n| n["Subject"]["Name"] == "Web IP"));
        let warnings = server.get("/events?limit=1000&level=warning").await;
        assert!(
            warnings
                .as_array()
                .expect("events")
                .iter()
                .all(|n| n["Level"] != "Information" && n["Level"] != "Debug")
        );
    });
}
