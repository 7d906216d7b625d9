//! Collects the records of all nodes into one [`History`](wolfden_history::History), for a
//! lab and for a node.
//!
//! Each node keeps its own records, and new ones are fetched only when a client requests the
//! history. Fetching uses the REST API, which works without quorum and across a partition of the
//! cluster network. The history is built on another thread and shared among clients, so that
//! building it uses a bounded share of CPU time regardless of the number of clients.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Bytes;
use futures_util::future::join_all;
use futures_util::{Stream, stream};
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};
use tokio::time::{Instant, sleep, timeout};
use wolfden_history::{Fact, HistoryBuilder, NodeRecords, Process, Record, RecordCursor};
use wolfden_node::clock::Clock;

use super::to_json_bytes;

/// How long a node has to return its records before it is marked as not answering.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request waits for the nodes. Records that arrive later appear in the next response.
const REQUEST_WAIT: Duration = Duration::from_secs(1);
/// How often the nodes are polled while a stream is open, and how long each poll waits for them.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// In a large cluster, the poll interval is this duration multiplied by the number of nodes.
const POLL_INTERVAL_PER_NODE: Duration = Duration::from_millis(15);
/// A built history is reused for this many times as long as it took to build.
const BUILD_PAUSE_FACTOR: u32 = 4;
/// Limits a stream's bandwidth: after each update, it pauses for 1 ms per this many bytes sent.
const STREAM_BYTES_PER_MS: u64 = 1000;
/// A stream repeats an unchanged history after this time, in addition to ten times its pause.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);

/// The nodes whose records are collected.
pub trait RecordSource: Send + Sync + 'static {
    /// The names of the nodes that should answer now.
    fn nodes(&self) -> impl Future<Output = Vec<String>> + Send;
    /// The records of a node after `cursor`; `None` if it does not answer.
    fn fetch(
        &self,
        node: &str,
        cursor: RecordCursor,
    ) -> impl Future<Output = Option<NodeRecords>> + Send;
    /// All records that the node's previous service has left, if they have not been taken yet.
    fn take_last_records(&self, _node: &str) -> Option<NodeRecords> {
        None
    }
}

/// The records that have been collected. Clones share them.
#[derive(Clone)]
pub struct HistoryCollector {
    clock: Clock,
    /// Locked for as long as a history is being built.
    store: Arc<AsyncMutex<Store>>,
    pending: Arc<Mutex<Pending>>,
}

#[derive(Default)]
struct Store {
    builder: HistoryBuilder,
    /// Grows with every change of the records.
    revision: u64,
    last_build: Option<Build>,
}

impl Store {
    fn add_last_records(&mut self, mut last: NodeRecords) {
        let cursor = self.builder.cursor(&last.node);
        if cursor.incarnation == last.next.incarnation {
            let new_count = last.next.count.saturating_sub(cursor.count);
            let new_count = usize::try_from(new_count).unwrap_or(usize::MAX);
            last.records.drain(..last.records.len().saturating_sub(new_count));
        }

        self.revision += 1;
        let now = last.now;
        self.builder.add_node_records(last, now);
    }
}

/// A history as JSON.
#[derive(Clone)]
struct Build {
    json: Bytes,
    revision: u64,
    reusable_until: Instant,
}

/// State that has its own lock, so that it stays accessible while a history is being built.
#[derive(Default)]
struct Pending {
    /// Records that are not in the store yet.
    records: Vec<Record>,
    /// Nodes from which records are being fetched.
    fetching: BTreeSet<String>,
    /// Nodes that did not answer last time; nobody waits for them.
    not_answering: BTreeSet<String>,
    /// When the streams may ask the nodes again.
    next_poll: Option<Instant>,
}

impl HistoryCollector {
    /// An empty collection. The times of its history are those of `clock`.
    #[must_use]
    pub fn new(clock: Clock) -> HistoryCollector {
        HistoryCollector { clock, store: Arc::default(), pending: Arc::default() }
    }

    /// Records a fact with the current time.
    pub fn record(&self, fact: Fact) {
        let mut pending = self.pending();
        // That the previous process did not answer says nothing about a new one.
        if let Fact::Process { node, state: Process::Running } = &fact {
            pending.not_answering.remove(node);
        }
        pending.records.push(Record { at: self.clock.record_time().0, fact });
    }

    /// Records something that has happened at an earlier time of the history's clock.
    pub fn record_at(&self, at: u64, fact: Fact) {
        self.pending().records.push(Record { at, fact });
    }

    /// The time by the history's clock, in ms since 1970.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.clock.record_time().0
    }

    /// Forgets all records, and begins again with these facts at the time `at`. The nodes must have
    /// dropped their own records first.
    pub async fn restart(&self, at: u64, facts: Vec<Fact>) {
        let mut store = self.lock_store().await;
        *store = Store { revision: store.revision + 1, ..Store::default() };
        self.pending().records = facts.into_iter().map(|fact| Record { at, fact }).collect();
    }

    /// Asks all nodes for their new records. Returns when they have answered, or after a second.
    pub async fn collect(&self, source: &Arc<impl RecordSource>) {
        self.collect_within(source, source.nodes().await, REQUEST_WAIT).await;
    }

    /// Asks one node for its new records, and returns when it has answered or has timed out.
    /// Cancel-safe.
    pub async fn collect_from(&self, source: &impl RecordSource, node: &str) {
        let cursor = self.lock_store().await.builder.cursor(node);
        let sent_at = self.clock.record_time().0;
        let answer = timeout(FETCH_TIMEOUT, source.fetch(node, cursor)).await.ok().flatten();
        let received_at = self.clock.record_time().0;
        // The source may no longer expect this node to answer.
        let is_missing = answer.is_none() && source.nodes().await.iter().any(|name| name == node);

        let mut store = self.lock_store().await;
        // If the cursor has moved, a concurrent fetch has already added records from that position.
        if let Some(records) = answer
            && store.builder.cursor(node) == cursor
        {
            // A restart in place shows only as a new incarnation.
            if records.next.incarnation != cursor.incarnation
                && let Some(last) = source.take_last_records(node)
            {
                store.add_last_records(last);
            }

            let has_recovered = self.pending().not_answering.remove(node);
            if has_recovered || !records.records.is_empty() {
                store.revision += 1;
            }
            // The node read its clock between `sent_at` and `received_at`. Only a reading outside
            // that range shows that its clock is off.
            let now = records.now.clamp(sent_at, received_at);
            store.builder.add_node_records(records, now);
        } else if is_missing && self.pending().not_answering.insert(node.to_owned()) {
            store.revision += 1;
            store.builder.add_no_answer(node);
        }
    }

    /// Adds all records of a service that has exited, apart from those that were fetched before.
    pub async fn add_last_records(&self, last: NodeRecords) {
        self.lock_store().await.add_last_records(last);
    }

    /// The `History` of what has been collected, as JSON.
    pub async fn history_json(&self) -> Bytes {
        self.build().await.json
    }

    /// The `ResourceLane`s of the role with this name, as a JSON list; empty if no such role is
    /// known.
    pub async fn resource_lanes_json(&self, role: String) -> Bytes {
        self.on_other_thread(move |store, now| {
            to_json_bytes(&store.builder.resource_lanes(&role, now)).into()
        })
        .await
    }

    /// An endless stream of the `History` as JSON. It yields immediately, after each change, and
    /// periodically while nothing changes.
    pub fn updates<S: RecordSource>(
        self,
        source: Arc<S>,
    ) -> impl Stream<Item = Bytes> + Send + 'static {
        stream::unfold((self, source, None), |(collector, source, last)| async move {
            let build = collector.next_update(&source, last).await;
            Some((build.json.clone(), (collector, source, Some(build))))
        })
    }

    /// Waits for the history that a stream should send after `last`.
    async fn next_update(&self, source: &Arc<impl RecordSource>, last: Option<Build>) -> Build {
        let Some(last) = last else {
            self.collect(source).await;
            return self.build().await;
        };

        let pause = Duration::from_millis(last.json.len() as u64 / STREAM_BYTES_PER_MS);
        let repeat_at = Instant::now() + REPEAT_INTERVAL + 10 * pause;
        sleep(pause.max(POLL_INTERVAL)).await;

        loop {
            self.poll(source).await;
            let is_repeat_due = Instant::now() >= repeat_at;
            if is_repeat_due || self.lock_store().await.revision != last.revision {
                // `build` may return a cached history that does not include the change yet.
                let build = self.build().await;
                if is_repeat_due || build.revision != last.revision {
                    return build;
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Fetches new records for a stream, unless another stream has just done so.
    async fn poll(&self, source: &Arc<impl RecordSource>) {
        let nodes = source.nodes().await;
        let now = Instant::now();
        if self.pending().next_poll.is_some_and(|next| now < next) {
            return;
        }
        let interval = POLL_INTERVAL_PER_NODE * u32::try_from(nodes.len()).unwrap_or(u32::MAX);
        self.pending().next_poll = Some(now + interval.max(POLL_INTERVAL));
        self.collect_within(source, nodes, POLL_INTERVAL).await;
    }

    /// Starts a fetch from each node that has none in progress, and waits up to `wait` for them.
    async fn collect_within(
        &self,
        source: &Arc<impl RecordSource>,
        nodes: Vec<String>,
        wait: Duration,
    ) {
        let mut tasks = Vec::new();
        for node in nodes {
            if !self.pending().fetching.insert(node.clone()) {
                continue;
            }

            let is_awaited = !self.pending().not_answering.contains(&node);
            let collector = self.clone();
            let source = Arc::clone(source);
            let task = tokio::spawn(async move {
                collector.collect_from(&*source, &node).await;
                collector.pending().fetching.remove(&node);
            });
            if is_awaited {
                tasks.push(task);
            }
        }

        // The tasks keep running after the timeout.
        drop(timeout(wait, join_all(tasks)).await);
    }

    /// Builds the history, or returns the last build if it is still reusable.
    async fn build(&self) -> Build {
        self.on_other_thread(|store, now| {
            let started = Instant::now();
            if let Some(build) =
                store.last_build.as_ref().filter(|build| started < build.reusable_until)
            {
                return build.clone();
            }

            let json = to_json_bytes(&store.builder.history(now)).into();
            let reusable_until = Instant::now() + BUILD_PAUSE_FACTOR * started.elapsed();
            store
                .last_build
                .insert(Build { json, revision: store.revision, reusable_until })
                .clone()
        })
        .await
    }

    /// Runs `read` with the store and the present time.
    async fn on_other_thread<T: Send + 'static>(
        &self,
        read: impl FnOnce(&mut Store, u64) -> T + Send + 'static,
    ) -> T {
        let mut store = self.lock_store().await;
        let now = self.clock.record_time().0;
        match tokio::task::spawn_blocking(move || read(&mut store, now)).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down, and drops this task too.
            Err(_) => std::future::pending().await,
        }
    }

    /// The store, with the pending records added.
    async fn lock_store(&self) -> OwnedMutexGuard<Store> {
        let mut store = Arc::clone(&self.store).lock_owned().await;
        let records = std::mem::take(&mut self.pending().records);
        for record in records {
            store.revision += 1;
            store.builder.add(record);
        }
        store
    }

    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// n1 has restarted in place at `now`, before anybody has fetched its records.
    struct Restarted {
        now: u64,
    }

    impl Restarted {
        fn records(&self, incarnation: u64, at: u64) -> NodeRecords {
            let node = "n1".to_owned();
            let records = vec![Record { at, fact: Fact::RecordsBegin { node: node.clone() } }];
            let next = RecordCursor { incarnation, count: 1 };
            NodeRecords { node, now: self.now, next, records }
        }
    }

    impl RecordSource for Restarted {
        async fn nodes(&self) -> Vec<String> {
            vec!["n1".to_owned()]
        }

        async fn fetch(&self, _node: &str, _cursor: RecordCursor) -> Option<NodeRecords> {
            Some(self.records(2, self.now))
        }

        fn take_last_records(&self, _node: &str) -> Option<NodeRecords> {
            Some(self.records(1, self.now - 1_000))
        }
    }

    #[tokio::test]
    async fn records_survive_a_restart_in_place() {
        let collector = HistoryCollector::new(Clock::start());
        let now = collector.now();
        collector.collect_from(&Restarted { now }, "n1").await;

        let store = collector.lock_store().await;
        let is_beginning = |record: &&Record| matches!(record.fact, Fact::RecordsBegin { .. });
        let beginnings = store.builder.records().filter(is_beginning).map(|record| record.at);
        assert_eq!(beginnings.collect::<Vec<_>>(), [now - 1_000, now]);
        assert_eq!(store.builder.cursor("n1").incarnation, 2);
    }
}
