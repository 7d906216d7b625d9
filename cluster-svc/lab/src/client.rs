//! The lab's client, which the dashboard shows. It writes without pause and reads its writes back.
//! It knows nothing of the cluster, so its outages are a measurement from outside.
//!
//! The requests come from the user's `command`, or from the client of the demo's `ledger`.

pub(crate) mod command;
pub(crate) mod cuts;
pub mod disk_use;
pub(crate) mod ledger;
pub(crate) mod lookup;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use wolfden_api::Time;
use wolfden_project::client::Client;
use wolfden_view::lab_client::{ClientKind, ClientOutage, ClientRequest, ClientView};
use wolfden_view::rfc3339;

use crate::state::LabState;

/// Ten minutes of the ledger's requests.
const MAX_REQUESTS: usize = 12_000;

const MAX_OUTAGES: usize = 100;

/// How often the name of the server's group is looked up while somebody asks, and how long that may
/// delay the answer.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

const LOOKUP_TIMEOUT: Duration = Duration::from_millis(500);

/// Holds the client while there is one.
#[derive(Clone, Default)]
pub(crate) struct ClientSlot {
    shown: Arc<Mutex<Option<Arc<LabClient>>>>,
    /// How often [`command::check`] was called, and how many of those calls have been answered.
    requested_checks: watch::Sender<u64>,
    finished_checks: watch::Sender<u64>,
}

impl ClientSlot {
    pub(crate) fn get(&self) -> Option<Arc<LabClient>> {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set(&self, client: Option<Arc<LabClient>>) {
        *self.shown.lock().unwrap_or_else(PoisonError::into_inner) = client;
    }
}

/// A running client.
pub(crate) struct LabClient {
    kind: ClientKind,
    /// The resource that answers.
    server: String,
    group: Mutex<CachedGroup>,
    /// The URL or the command.
    target: String,
    interval_ms: u32,
    log: Mutex<RequestLog>,
}

/// The group that contains the server. It is looked up periodically, because it may be renamed.
struct CachedGroup {
    name: String,
    looked_up_at: Option<Instant>,
}

#[derive(Default)]
struct RequestLog {
    /// The number of acknowledged entries, which is also the sequence number of the next entry.
    acknowledged: u64,
    failed: u64,
    /// How many of the failed requests came before the last reset.
    forgotten: u64,
    last_acknowledgement: Option<Time>,
    /// When each request finished, and the node that acknowledged it.
    requests: VecDeque<(Time, Option<String>)>,
    outages: VecDeque<ClientOutage>,
    /// The entries before this sequence number were read back.
    verified: u64,
    lost: u64,
    duplicated: u64,
    /// Why a command has failed, if its latest run did.
    error: Option<String>,
    data_not_on_disk: Option<String>,
    is_misconfigured: bool,
    writer_while_offline: Option<Client>,
}

/// What a lab's client has found so far.
pub struct ClientFindings {
    pub view: ClientView,
    /// The latest request has failed in a way that no fault explains, and that will not go away.
    pub is_misconfigured: bool,
    /// The client, if a write was acknowledged while its resource was offline.
    pub writer_while_offline: Option<Client>,
}

impl RequestLog {
    /// Records a finished request. `node` is the node that acknowledged it, or `None` if it failed.
    fn record(&mut self, time: Time, node: Option<String>) {
        if self.last_acknowledgement.is_none() && node.is_none() {
            // The server has yet to start for the first time.
            return;
        }
        let last_success = self.last_acknowledgement.unwrap_or(time);

        let is_interrupted = self.outages.back().is_some_and(|outage| outage.to.is_none());
        if node.is_none() && !is_interrupted {
            self.outages.push_back(ClientOutage {
                from: rfc3339(last_success),
                to: None,
                duration_ms: 0,
                failed: 0,
            });
        }
        if let Some(outage) = self.outages.back_mut().filter(|outage| outage.to.is_none()) {
            outage.duration_ms = time.0.saturating_sub(last_success.0);
            if node.is_some() {
                outage.to = Some(rfc3339(time));
            } else {
                outage.failed += 1;
            }
        }

        if node.is_some() {
            self.acknowledged += 1;
            self.last_acknowledgement = Some(time);
        } else {
            self.failed += 1;
        }

        self.requests.push_back((time, node));
        self.requests.drain(..self.requests.len().saturating_sub(MAX_REQUESTS));
        self.outages.drain(..self.outages.len().saturating_sub(MAX_OUTAGES));
    }
}

impl LabClient {
    /// The group is named like its `server` until it has been looked up.
    fn new(kind: ClientKind, server: &str, target: String, interval_ms: u32) -> Arc<LabClient> {
        let group = Mutex::new(CachedGroup { name: server.to_owned(), looked_up_at: None });
        let server = server.to_owned();
        Arc::new(LabClient { kind, server, group, target, interval_ms, log: Mutex::default() })
    }

    fn log(&self) -> MutexGuard<'_, RequestLog> {
        self.log.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn group(&self) -> MutexGuard<'_, CachedGroup> {
        self.group.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the previous name if no node responds in time.
    pub(crate) async fn look_up_group(&self, lab: &LabState) {
        if self.group().looked_up_at.is_some_and(|at| at.elapsed() < LOOKUP_INTERVAL) {
            return;
        }
        self.group().looked_up_at = Some(Instant::now());
        let lookup = async { lab.rest.resource(&self.server).await.ok() };
        if let Ok(Some(resource)) = tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await {
            self.group().name = resource.owner_group;
        }
    }

    /// Forgets the failed requests and the outages. Lost entries still count.
    pub(crate) fn forget_outages(&self) {
        let mut log = self.log();
        log.forgotten = log.failed;
        log.requests.clear();
        log.outages.clear();
        // The server may not be listening yet.
        log.last_acknowledgement = None;
    }

    pub(crate) fn findings(&self) -> ClientFindings {
        let view = self.view(u64::MAX);
        let log = self.log();
        let writer_while_offline = log.writer_while_offline.clone();
        ClientFindings { view, is_misconfigured: log.is_misconfigured, writer_while_offline }
    }

    pub(crate) fn view(&self, after: u64) -> ClientView {
        let log = self.log();
        let first_number = log.acknowledged + log.failed + 1 - log.requests.len() as u64;
        let requests =
            (first_number..).zip(&log.requests).skip_while(|(number, _)| *number <= after);
        ClientView {
            group: self.group().name.clone(),
            kind: self.kind,
            target: self.target.clone(),
            interval_ms: self.interval_ms,
            error: log.error.clone(),
            data_not_on_disk: log.data_not_on_disk.clone(),
            acknowledged: log.acknowledged,
            lost: log.lost,
            duplicated: log.duplicated,
            unverified: log.acknowledged - log.verified,
            failed: log.failed - log.forgotten,
            requests: requests
                .map(|(number, (time, node))| ClientRequest {
                    number,
                    time: rfc3339(*time),
                    node: node.clone(),
                })
                .collect(),
            outages: log.outages.iter().cloned().collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outage_lasts_from_one_acknowledgement_to_the_next() {
        let mut log = RequestLog::default();
        for (ms, node) in
            [(0, None), (50, Some("n1")), (100, None), (150, None), (200, Some("n2")), (250, None)]
        {
            log.record(Time(ms), node.map(str::to_owned));
        }
        let outages: Vec<_> =
            log.outages.iter().map(|o| (o.duration_ms, o.failed, o.to.is_some())).collect();
        assert_eq!(outages, [(150, 2, true), (50, 1, false)]);
        assert_eq!((log.acknowledged, log.failed), (2, 3));
    }
}
