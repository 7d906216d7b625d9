//! Runs the client that a configuration document has given to the lab.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout};
use wolfden_client::rest;
use wolfden_config::ClientCommand;
use wolfden_node::clock::Clock;
use wolfden_project::client::{Client, ClientError, Properties, describe_write_while_offline};
use wolfden_view::lab_client::ClientKind;

use super::disk_use::{DiskUse, Placement};
use super::lookup::{check_disk_use, client_disks, client_properties, offline_ms};
use super::{ClientSlot, LOOKUP_INTERVAL, LabClient};
use crate::state::LabState;

/// How long a request waits for a lookup. A cluster in trouble answers slowly, and the client must go
/// on writing just then.
const LOOKUP_PATIENCE: Duration = Duration::from_millis(100);
/// How long a lookup may take if a verdict depends on it.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two requests. Each one starts a shell.
const INTERVAL_MS: u32 = 200;
/// How often a lab without a client checks whether it has been given one.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest time between two reads. A read prints all numbers, so it takes longer and longer.
/// The time between reads grows with it.
const READ_INTERVAL: Duration = Duration::from_secs(1);
const READ_INTERVAL_PER_READ_TIME: u32 = 20;

/// One definition of the client, and what it has seen.
struct Session {
    command: ClientCommand,
    clock: Clock,
    shown: Arc<LabClient>,
    /// `None` until the first request has succeeded.
    client: Option<Client>,
    /// The result of the latest lookup that succeeded, or else why the latest one failed.
    properties: Result<Properties, String>,
    properties_due_at: Instant,
    read_due_at: Instant,
    /// The node that owned the resource at the latest lookup.
    owner: String,
    /// The folders of the resource's disks at the latest lookup.
    disks: Vec<PathBuf>,
    disk_use: DiskUse,
    /// For how long the resource had been offline at the latest lookup.
    offline_ms: Option<u64>,
    /// The lookup that an earlier request has stopped waiting for.
    lookup: Option<JoinHandle<Lookup>>,
    lost: BTreeSet<u64>,
    /// Why the latest read failed.
    read_error: Option<String>,
}

/// The answers of the cluster. Each is `None` if it was not needed, or did not come in time.
#[derive(Default)]
struct Lookup {
    owner: Option<String>,
    offline_ms: Option<u64>,
    properties: Option<Result<Properties, String>>,
    disks: Option<Vec<PathBuf>>,
}

impl Lookup {
    /// `known_owner` is the node for which the properties are still fresh.
    async fn make(
        cluster: rest::Client,
        name: String,
        known_owner: Option<String>,
        needs_disks: bool,
        limit: Duration,
    ) -> Lookup {
        let mut lookup = Lookup::default();
        let answers = async {
            let resource = match cluster.resource(&name).await {
                Ok(resource) => resource,
                Err(error) => return lookup.properties = Some(Err(error.to_string())),
            };
            lookup.owner = Some(resource.owner_node.clone());
            lookup.offline_ms = offline_ms(&cluster, &resource).await;
            // The role may have another address on a new owner.
            if lookup.owner != known_owner {
                let properties = client_properties(&cluster, &name).await;
                lookup.properties = Some(properties.map_err(|error| error.to_string()));
                if needs_disks {
                    lookup.disks = client_disks(&cluster, &name).await.ok();
                }
            }
        };
        let _ = timeout(limit, answers).await;
        lookup
    }
}

/// Runs the lab's client whenever it has one, until the lab stops.
pub(crate) async fn run(lab: Weak<LabState>, slot: ClientSlot) {
    let mut session: Option<Session> = None;
    let mut requested = slot.requested_checks.subscribe();
    while let Some(lab) = lab.upgrade().filter(|lab| !lab.state().is_stopping) {
        let check_number = *requested.borrow_and_update();
        let wanted = lab.state().client_command.clone();
        if wanted.as_ref() != session.as_ref().map(|session| &session.command) {
            session = wanted.map(Session::new);
            slot.set(session.as_ref().map(|session| Arc::clone(&session.shown)));
        }

        let mut pause = IDLE_INTERVAL;
        if let Some(session) = &mut session {
            let is_check = check_number > *slot.finished_checks.borrow();
            if is_check {
                // A lookup in progress may describe the past.
                session.lookup = None;
                session.properties_due_at = Instant::now();
                session.read_due_at = Instant::now();
            }
            session.look_up(&lab, is_check).await;
            let result = session.request(&lab).await;
            let first = match &result {
                Err(error) if session.client.is_none() => Err(error.to_string()),
                Ok(_) | Err(_) => Ok(()),
            };
            lab.state().first_request = Some((session.command.clone(), first));
            session.record(result);
            pause = Duration::from_millis(INTERVAL_MS.into());
        }
        slot.finished_checks.send_replace(check_number);

        drop(lab);
        let _ = timeout(pause, requested.changed()).await;
    }
}

/// Makes the next request read all writes back, and waits for it, so that the results describe the
/// service as it is now. The latest request may predate a failover that has just finished.
pub(crate) async fn check(slot: &ClientSlot) {
    slot.requested_checks.send_modify(|count| *count += 1);
    let number = *slot.requested_checks.borrow();
    // This cannot fail, because `slot` holds the sender.
    let _ = slot.finished_checks.subscribe().wait_for(|finished| *finished >= number).await;
}

impl Session {
    fn new(command: ClientCommand) -> Session {
        let kind = if command.probe { ClientKind::Probe } else { ClientKind::Command };
        Session {
            shown: LabClient::new(kind, &command.resource, command.command.clone(), INTERVAL_MS),
            disk_use: DiskUse::new(&command),
            command,
            clock: Clock::start(),
            client: None,
            properties: Err("the cluster does not answer".to_owned()),
            properties_due_at: Instant::now(),
            read_due_at: Instant::now(),
            owner: String::new(),
            disks: Vec::new(),
            offline_ms: None,
            lookup: None,
            lost: BTreeSet::new(),
            read_error: None,
        }
    }

    /// Makes one request, and reads the writes back if that is due. Returns whether it has read them.
    async fn request(&mut self, lab: &LabState) -> Result<bool, ClientError> {
        let placement = Placement { owner: self.owner.clone(), disks: self.disks.clone() };
        self.disk_use.before_write(&placement);

        // Loopback has no cable to pull, so the lab leaves out what an unplugged node cannot answer.
        if lab.is_unplugged(&self.owner) {
            return Err(ClientError::Failed(format!("{} is unplugged", self.owner)));
        }

        let properties = self.properties.clone().map_err(ClientError::Failed)?;
        let Some(client) = &self.client else {
            let command = self.command.clone();
            self.client = Some(blocking(move || Client::connect(&command, &properties)).await?);
            self.disk_use.after_acknowledgement();
            return Ok(true);
        };
        let writer = client.with_properties(&properties);
        let reader = writer.clone();
        blocking(move || writer.request()).await?;
        self.disk_use.after_acknowledgement();
        if let Some(before_ms) = self.offline_ms.filter(|_| !self.command.probe) {
            self.warn_if_still_offline(lab, before_ms, &reader).await;
        }

        let began = Instant::now();
        if began < self.read_due_at {
            return Ok(false);
        }
        // The write has been acknowledged even if this fails. It then counts as not verified.
        let read = blocking(move || reader.lost_writes()).await;
        self.read_error = read.as_ref().err().map(ToString::to_string);
        let Ok(lost) = read else { return Ok(false) };
        self.lost.extend(lost);
        self.read_due_at = began + READ_INTERVAL.max(began.elapsed() * READ_INTERVAL_PER_READ_TIME);
        if self.lost.is_empty() {
            self.check_disks(lab).await;
        }
        Ok(true)
    }

    /// Warns once of data that is not on the disks. The finding lasts until the server uses them.
    async fn check_disks(&mut self, lab: &LabState) {
        if self.disk_use.is_cleared() {
            self.shown.log().data_not_on_disk = None;
        }
        if self.shown.log().data_not_on_disk.is_some() {
            return;
        }
        if let Err(finding) = check_disk_use(&lab.rest, &mut self.disk_use).await {
            lab.emit_warning(finding.to_string(), None);
            self.shown.log().data_not_on_disk = Some(finding.to_string());
        }
    }

    /// A write has succeeded although the resource was offline just before. A lab cannot tell who has
    /// started the server, so that is only a warning.
    async fn warn_if_still_offline(&self, lab: &LabState, before_ms: u64, writer: &Client) {
        if self.shown.log().writer_while_offline.is_some() {
            return;
        }
        let name = &self.command.resource;
        let is_still_offline = async {
            let after_ms = offline_ms(&lab.rest, &lab.rest.resource(name).await.ok()?).await?;
            // The other side of a forced quorum may be running it.
            Some(after_ms >= before_ms && !lab.rest.history().await.ok()?.has_split_brain())
        };
        if timeout(VERDICT_TIMEOUT, is_still_offline).await == Ok(Some(true)) {
            self.shown.log().writer_while_offline = Some(writer.clone());
            lab.emit_warning(describe_write_while_offline(name), None);
        }
    }

    /// Keeps the previous owner and properties if no node responds in time.
    async fn look_up(&mut self, lab: &LabState, is_check: bool) {
        let mut task = self.lookup.take().unwrap_or_else(|| {
            let known_owner = (Instant::now() < self.properties_due_at).then(|| self.owner.clone());
            let name = self.command.resource.clone();
            tokio::spawn(Lookup::make(
                lab.rest.clone(),
                name,
                known_owner,
                !self.disk_use.is_cleared(),
                if is_check { VERDICT_TIMEOUT } else { LOOKUP_INTERVAL },
            ))
        });
        let patience =
            if is_check || self.client.is_none() { Duration::MAX } else { LOOKUP_PATIENCE };
        let Ok(lookup) = timeout(patience, &mut task).await else {
            self.lookup = Some(task);
            return;
        };
        let lookup = lookup.unwrap_or_default();

        self.offline_ms = lookup.offline_ms;
        if let Some(owner) = lookup.owner.filter(|owner| *owner != self.owner) {
            self.owner = owner;
            self.read_due_at = Instant::now();
            self.properties_due_at = Instant::now();
        }
        match lookup.properties {
            Some(Ok(found)) => {
                self.properties = Ok(found);
                self.properties_due_at = Instant::now() + LOOKUP_INTERVAL;
            }
            Some(Err(error)) if self.properties.is_err() => self.properties = Err(error),
            Some(Err(_)) | None => {}
        }
        if let Some(disks) = lookup.disks {
            self.disks = disks;
        }
    }

    fn record(&mut self, result: Result<bool, ClientError>) {
        let mut log = self.shown.log();
        log.record(self.clock.record_time(), result.is_ok().then(|| self.owner.clone()));
        log.error = result.as_ref().err().map(ToString::to_string).or(self.read_error.clone());
        log.is_misconfigured =
            matches!(result, Err(ClientError::NotStored(_) | ClientError::Io(_)));
        match result {
            Ok(has_read) if has_read || self.command.probe => {
                log.verified = log.acknowledged;
                log.lost = self.lost.len() as u64;
            }
            Ok(_) => {}
            Err(_) => self.read_due_at = Instant::now(),
        }
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    spawn_blocking(work).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}
