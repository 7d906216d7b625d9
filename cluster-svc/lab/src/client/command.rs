//! Runs the client that a configuration document has given to the lab.

use std::collections::{BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use wolfden_api::built_in_types::Class;
use wolfden_api::rpc::Kind;
use wolfden_client::rest;
use wolfden_config::ClientCommand;
use wolfden_history::RoleStatus;
use wolfden_node::clock::Clock;
use wolfden_project::client::{
    ADDRESS_VARIABLE, Client, ClientError, Properties, describe_write_while_offline,
};
use wolfden_project::disk_use::{DataNotOnDisk, DiskUse, Placement};
use wolfden_view::ResourceView;
use wolfden_view::lab_client::ClientKind;
use wolfden_view::states::ResourceState;

use super::{ClientSlot, LOOKUP_INTERVAL, LOOKUP_TIMEOUT, LabClient};
use crate::state::LabState;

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
    /// The resource was offline at the latest lookup.
    is_offline: bool,
    /// The lab has warned of a write that was acknowledged while the resource was offline.
    has_warned: bool,
    lost: BTreeSet<u64>,
    /// Why the latest read failed.
    read_error: Option<String>,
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
            if check_number > *slot.finished_checks.borrow() {
                session.properties_due_at = Instant::now();
                session.read_due_at = Instant::now();
            }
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
            is_offline: false,
            has_warned: false,
            lost: BTreeSet::new(),
            read_error: None,
        }
    }

    /// Makes one request, and reads the writes back if that is due. Returns whether it has read them.
    async fn request(&mut self, lab: &LabState) -> Result<bool, ClientError> {
        self.look_up(lab).await;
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
        if self.is_offline && !self.command.probe {
            self.warn_if_still_offline(lab).await;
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
    async fn warn_if_still_offline(&mut self, lab: &LabState) {
        self.look_up(lab).await;
        if self.is_offline && !std::mem::replace(&mut self.has_warned, true) {
            let text = describe_write_while_offline(&self.command.resource);
            lab.emit_warning(text, None);
        }
    }

    /// Keeps the previous owner and properties if no node responds in time.
    async fn look_up(&mut self, lab: &LabState) {
        let name = &self.command.resource;
        let resource = timeout(LOOKUP_TIMEOUT, lab.rest.resource(name).into_future()).await;
        let resource = resource.ok().and_then(Result::ok);
        self.is_offline =
            resource.as_ref().is_some_and(|view| view.state == ResourceState::Offline);
        if let Some(resource) = resource
            && resource.owner_node != self.owner
        {
            self.owner = resource.owner_node;
            self.read_due_at = Instant::now();
            // The role may have another address on its new owner.
            self.properties_due_at = Instant::now();
        }
        if Instant::now() < self.properties_due_at {
            return;
        }

        match timeout(LOOKUP_INTERVAL, client_properties(&lab.rest, name)).await {
            Ok(Ok(found)) => {
                self.properties = Ok(found);
                self.properties_due_at = Instant::now() + LOOKUP_INTERVAL;
            }
            Ok(Err(error)) if self.properties.is_err() => self.properties = Err(error.to_string()),
            _ => {}
        }
        if !self.disk_use.is_cleared()
            && let Ok(Ok(disks)) = timeout(LOOKUP_TIMEOUT, client_disks(&lab.rest, name)).await
        {
            self.disks = disks;
        }
    }

    fn record(&mut self, result: Result<bool, ClientError>) {
        let mut log = self.shown.log();
        log.record(self.clock.record_time(), result.is_ok().then(|| self.owner.clone()));
        log.error = result.as_ref().err().map(ToString::to_string).or(self.read_error.clone());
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

/// Why a client cannot be given its environment.
#[derive(Debug, thiserror::Error)]
pub enum PropertiesError {
    /// The cluster does not answer, or has no such resource.
    #[error(transparent)]
    Cluster(#[from] rest::Error),
    /// Without an address, many clients would connect to a server on this computer instead.
    #[error("the IP address that {0} depends on is not online")]
    NoAddress(String),
}

/// The resource's private properties, and the nearest online address that it depends on.
///
/// # Errors
/// The lookup fails, or the resource depends on addresses and none of them is online.
pub async fn client_properties(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Properties, PropertiesError> {
    let parameters = cluster.parameters(Kind::Resource, resource).await?;
    let mut properties: Properties =
        parameters.into_iter().map(|(name, property)| (name, property.value)).collect();

    let mut needs_address = false;
    for provider in providers_of(cluster, resource).await? {
        if Class::of(&provider.resource_type) != Class::Address {
            continue;
        }

        needs_address = true;
        if provider.state != ResourceState::Online {
            continue;
        }
        let parameters = cluster.parameters(Kind::Resource, &provider.name).await?;
        let address = ["MappedAddress", "Address"]
            .into_iter()
            .find_map(|name| parameters.get(name)?.value.as_str().filter(|text| !text.is_empty()));
        if let Some(address) = address {
            properties.insert(ADDRESS_VARIABLE.into(), address.into());
            return Ok(properties);
        }
    }
    if needs_address {
        return Err(PropertiesError::NoAddress(resource.to_owned()));
    }
    Ok(properties)
}

/// The folders of the disks that a resource depends on.
///
/// # Errors
/// The lookup fails.
pub async fn client_disks(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Vec<PathBuf>, rest::Error> {
    let providers = providers_of(cluster, resource).await?;
    let is_provider = |name: &String| providers.iter().any(|provider| provider.name == *name);
    let mut disks = cluster.disks().await?;
    disks.retain(|disk| disk.resource.as_ref().is_some_and(is_provider));
    Ok(disks.into_iter().map(|disk| disk.path.into()).collect())
}

/// Tells `disk_use` whether its resource may have been offline, and returns its verdict.
///
/// # Errors
/// The data has survived a failover outside the role's disks.
pub async fn check_disk_use(
    cluster: &rest::Client,
    disk_use: &mut DiskUse,
) -> Result<(), DataNotOnDisk> {
    let Err(finding) = disk_use.verdict() else { return Ok(()) };
    // Without an answer, it is safer to assume that it has.
    if has_role_stopped(cluster, &finding.resource).await.unwrap_or(true) {
        disk_use.note_offline();
    }
    disk_use.verdict()
}

/// Whether the history shows that a resource's role has been stopped, in whole or in part.
async fn has_role_stopped(cluster: &rest::Client, resource: &str) -> Result<bool, rest::Error> {
    let group = cluster.resource(resource).await?.owner_group;
    let history = cluster.history().await?;
    let roles = history.roles.iter().filter(|role| role.name == group);
    let mut spans = roles.flat_map(|role| &role.spans);
    Ok(spans.any(|span| matches!(span.state, RoleStatus::Stopping | RoleStatus::Partial)))
}

/// The resources that a resource depends on, directly or indirectly, the nearest first.
async fn providers_of(
    cluster: &rest::Client,
    resource: &str,
) -> Result<Vec<ResourceView>, rest::Error> {
    let mut providers = Vec::new();
    let mut names = VecDeque::from(cluster.resource(resource).await?.depends_on);
    while let Some(name) = names.pop_front() {
        let provider = cluster.resource(&name).await?;
        names.extend(provider.depends_on.iter().cloned());
        providers.push(provider);
    }
    Ok(providers)
}
