//! Putting a node together: store, engine, peers, monitors, log, and the handle that clients get.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clusres::device::StoragePath;
use clusres::private;
use cluster_engine::replica::{EntryBody, LogEntry, ReplicaError, Stored};
use cluster_engine::state::{ClusterState, CoreSpec, FormSpec, FormType, FunctionalLevel, LogBatch, characteristics};
use cluster_engine::{Engine, EngineConfig, Guid, Lineage, NodeId, Time};
use resapi_sys_mock::access::tls::SCHEME;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};

use super::clock::Clock;
use super::earlier::Life;
use super::exchange;
use super::findings::Findings;
use super::handle::{HandleParts, Link, NodeFacts, NodeHandle};
use super::history::{HISTORY_NOTICES, History};
use super::identity::{self, Identity, IdentityError};
use super::listener;
use super::log::LogWriter;
use super::monitor_process::{MonitorSetting, own_executable};
use super::monitors::Monitors;
use super::node::{Ending, INBOX_INPUTS, Node, Parts};
use super::peers::{PeerSetting, PeerTable, Peers};
use super::pulse::Pulse;
use super::recorder::{RECORD_VERSION, RecordHead, Recorder};
use super::secret::Secret;
use super::store::{Store, StoreFailure, StoreFile};
use super::tls::Tls;
use super::vault::Vault;
use super::wire::Membership;
use super::witness::{Witness, WitnessSetting};

/// The version that nodes tell each other.
pub const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");
/// Overrides the functional level that the program claims to support. Upgrade tests need two versions.
pub const LEVEL_VARIABLE: &str = "WOLFDEN_FUNCTIONAL_LEVEL";
/// Types that come with a feature of Windows; a cluster has them when that is installed, or imported with its configuration.
const OF_FEATURES: [&str; 2] = ["MSMQ", "MSMQTriggers"];
/// A new cluster's own address, besides its nodes'.
pub const CLUSTER_ADDRESS: &str = "127.77.0.1";

/// The name of the store in a node's directory.
pub(super) const STORE: &str = "store";

/// The folders of a node, all below its directory.
#[derive(Clone, Debug)]
pub struct Folders {
    /// The directory itself, with the identity file.
    pub directory: PathBuf,
    pub store: PathBuf,
    /// Process files, locks, process groups of applications.
    pub run: PathBuf,
    /// The cluster log.
    pub log: PathBuf,
}

impl Folders {
    /// Creates missing folders, except the store, and makes them private.
    ///
    /// # Errors
    /// When one belongs to another user, or on an I/O error.
    pub fn make(directory: &Path) -> io::Result<Folders> {
        // Once it has the identity of a node it is the node's alone, whatever rights it had.
        if directory.join(identity::FILE_NAME).exists() {
            private::folder(directory)?;
        } else {
            private::named_folder(directory)?;
        }
        let directory = directory.canonicalize()?;
        let folders =
            Folders { store: directory.join(STORE), run: directory.join("run"), log: directory.join("log"), directory };
        private::folder(&folders.run)?;
        private::folder(&folders.log)?;
        Ok(folders)
    }

    /// The cluster log.
    #[must_use]
    pub fn log_file(&self) -> PathBuf {
        self.log.join("cluster.log")
    }

    /// The staging path for a store being created.
    #[must_use]
    pub fn new_store(&self) -> PathBuf {
        self.directory.join("store.new")
    }

    /// Sets aside a store that must no longer be used, without deleting it. Does nothing if there is none.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn put_store_aside(&self) -> io::Result<Option<PathBuf>> {
        if !self.store.exists() {
            return Ok(None);
        }
        for number in 1..u32::MAX {
            let aside = self.directory.join(format!("store.aside-{number}"));
            if !aside.exists() {
                fs::rename(&self.store, &aside)?;
                return Ok(Some(aside));
            }
        }
        Err(io::Error::other("there are too many stores put aside; remove some"))
    }
}

/// Why a node cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Store(#[from] StoreFailure),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The store is intact but the engine rejects it.
    #[error("the store in {folder} cannot be used: {error}")]
    Engine { folder: PathBuf, error: ReplicaError },
    #[error("the recording {path} cannot be started: {error}; name a file that does not exist yet")]
    Record { path: PathBuf, error: io::Error },
    /// Any other I/O error.
    #[error("the node cannot be started: {0}")]
    Io(#[from] io::Error),
}

/// Makes the store and the identity of the first node of a new cluster. Durable when it returns.
///
/// # Errors
/// [`StartError`].
pub fn form(
    folders: &Folders,
    node_name: &str,
    cluster_name: &str,
    address: &str,
    properties: Vec<(String, u32)>,
    at: Time,
) -> Result<Identity, StartError> {
    form_found_at(folders, node_name, cluster_name, address, properties, core(), at)
}

/// [`form`], with the cluster's own address.
///
/// # Errors
/// [`StartError`].
pub fn form_found_at(
    folders: &Folders,
    node_name: &str,
    cluster_name: &str,
    address: &str,
    properties: Vec<(String, u32)>,
    core: Option<CoreSpec>,
    at: Time,
) -> Result<Identity, StartError> {
    let is_registered = |facts: &&clusres::TypeFacts| !OF_FEATURES.contains(&facts.name);
    let types = clusres::TYPES.iter().filter(is_registered).map(|facts| {
        let [name, display_name, dll_name] = [facts.name, facts.display_name, facts.dll_name].map(str::to_owned);
        let characteristics = if facts.quorum_capable { characteristics::QUORUM } else { 0 };
        let (looks_alive_ms, is_alive_ms) = (facts.looks_alive_ms, facts.is_alive_ms);
        FormType { name, display_name, dll_name, looks_alive_ms, is_alive_ms, characteristics }
    });
    let cluster = fresh_guid();
    let spec = FormSpec {
        cluster_name: cluster_name.to_owned(),
        cluster_id: cluster,
        node_name: node_name.to_owned(),
        address: address.to_owned(),
        group_ids: [fresh_guid(), fresh_guid()],
        core,
        types: types.collect(),
        properties,
        at,
    };
    let stored = spec.stored();
    let membership = Membership {
        cluster,
        node: NodeId(1),
        voter: cluster_engine::replica::VoterId(1),
        seed: uuid::Uuid::new_v4().as_u64_pair().0,
        lineage: Lineage::default(),
        peers: [(NodeId(1), address.to_owned())].into(),
        former_secrets: Vec::new(),
    };
    let identity = Identity::of_member(node_name.to_owned(), address.to_owned(), &membership, Secret::draw());
    settle(folders, identity, &stored)
}

/// The name of the cluster and its address. All of 127.0.0.0/8 is there for everybody on Linux; elsewhere there would be no address
/// left for others.
fn core() -> Option<CoreSpec> {
    let (address, subnet_mask) = (CLUSTER_ADDRESS.to_owned(), "255.0.0.0".to_owned());
    cfg!(target_os = "linux").then(|| core_at(address, subnet_mask))
}

/// The name of the cluster, at an address of a network.
#[must_use]
pub fn core_at(address: String, subnet_mask: String) -> CoreSpec {
    CoreSpec { ids: [fresh_guid(), fresh_guid()], address, subnet_mask }
}

/// Gives a node this identity, and with it a store. Durable when it returns. A former store is kept aside.
///
/// # Errors
/// [`StartError`].
pub fn settle(folders: &Folders, mut identity: Identity, stored: &Stored) -> Result<Identity, StartError> {
    exchange::prepare(folders, identity.voter, stored)?;
    exchange::commit(folders, &mut identity)?;
    exchange::finish(folders, &mut identity)?;
    Ok(identity)
}

/// What a node is started with.
pub struct NodeSetting {
    pub folders: Folders,
    /// Who it is, with the present addresses and a new incarnation.
    pub identity: Identity,
    /// The directory that all nodes see.
    pub shared_dir: PathBuf,
    /// The lock on its directory.
    pub life: Life,
    pub clock: Clock,
    /// The cluster log.
    pub log: LogWriter,
    /// Where other nodes connect: at each of its addresses.
    pub listeners: Vec<TcpListener>,
    /// Record every event into this file.
    pub record: Option<PathBuf>,
    /// Links that are cut from the start; only in a lab.
    pub links: Vec<(NodeId, Link)>,
    /// It is part of a lab.
    pub lab: bool,
    /// It neither votes nor leads until it has joined (reference 07.6).
    pub prevent_quorum: bool,
    /// The certificates of a node on a network, and the port of its REST API there.
    pub tls: Option<(Tls, u16)>,
}

/// Starts a node. The future is its task: it works until the node has stopped, and must be polled all the time.
///
/// # Errors
/// [`StartError`]; nothing was started.
#[expect(clippy::too_many_lines, reason = "it only wires the parts together, without a branch to follow")]
pub fn start(setting: NodeSetting) -> Result<(NodeHandle, impl Future<Output = Result<Ending, String>>), StartError> {
    let NodeSetting {
        folders,
        identity,
        shared_dir,
        life,
        clock,
        log,
        listeners,
        record,
        links,
        lab,
        prevent_quorum,
        tls,
    } = setting;
    let (file, stored) = StoreFile::open(&folders.store, identity.voter)?;
    check_version(&folders.store, &stored)?;
    let at = clock.now();
    let recorder = match record {
        Some(path) => {
            let head = head(&identity, at, prevent_quorum, &stored);
            Some(Recorder::create(&path, &head).map_err(|error| StartError::Record { path, error })?)
        }
        None => None,
    };
    let config = EngineConfig {
        node: identity.node,
        voter: identity.voter,
        incarnation: identity.incarnation,
        address: identity.address.clone(),
        interfaces: identity.interfaces.clone(),
        version: PROGRAM_VERSION.to_owned(),
        level: functional_level(),
        seed: identity.seed,
        lineage: identity.lineage,
        forced: identity.forced,
        prevent_quorum,
        sabotage: cluster_engine::EngineSabotage::default(),
    };
    let engine =
        Engine::new(config, stored, at).map_err(|error| StartError::Engine { folder: folders.store.clone(), error })?;
    let host = identity.address.rsplit_once(':').map_or("", |(host, _)| host);
    let public_api = match &tls {
        Some((_, port)) => format!("{SCHEME}{host}:{port}"),
        None => identity.api_address.clone(),
    };
    let facts = NodeFacts {
        node: identity.node,
        name: identity.name.clone(),
        shared_dir: shared_dir.clone(),
        log_path: folders.log_file(),
        api_address: public_api,
        process_id: std::process::id(),
        lab,
    };
    let (witness, witness_news) = Witness::new(WitnessSetting {
        node: identity.node,
        shared_dir: shared_dir.clone(),
        storage: StoragePath::of_node(&folders.run),
        log: log.clone(),
    });
    let monitor_setting = MonitorSetting {
        executable: own_executable()?,
        node: identity.name.clone(),
        node_id: identity.node.0,
        api_address: identity.api_address.clone(),
        shared_dir,
        wine_prefix: folders.run.with_file_name(super::wine::prefix::FOLDER),
        run_dir: folders.run,
        log: log.clone(),
        clock,
    };
    let (inbox, inputs) = mpsc::channel(INBOX_INPUTS);
    let (changed, watched) = watch::channel(0);
    let table: Arc<PeerTable> = Arc::default();
    for (node, link) in links {
        table.set_link(node, None, link);
    }
    let history = Arc::new(History::new(HISTORY_NOTICES));
    let pulse: Arc<Pulse> = Arc::default();
    let findings: Arc<Findings> = Arc::default();
    let tls = tls.map(|(tls, _)| tls);
    if let Some(tls) = &tls {
        tokio::spawn(tls.clone().renew());
    }
    let (secrets, known_secrets) = watch::channel(identity.secrets());
    let peer_setting = PeerSetting {
        identity: Arc::new(identity.clone()),
        table: Arc::clone(&table),
        log: log.clone(),
        secrets: known_secrets.clone(),
        tls: tls.clone(),
    };
    let handle = NodeHandle {
        parts: Arc::new(HandleParts {
            inbox: inbox.clone(),
            facts: facts.clone(),
            history: Arc::clone(&history),
            findings: Arc::clone(&findings),
            changed: watched,
            peers: Arc::clone(&table),
            pulse: Arc::clone(&pulse),
            vault: Vault::following(known_secrets.clone()),
            secrets: known_secrets,
        }),
    };
    for listener in listeners {
        tokio::spawn(listener::listen(listener, peer_setting.clone(), inbox.clone(), handle.clone()));
    }
    let text = format!(
        "Starting the Cluster service: node {} '{}', incarnation {}",
        facts.node, facts.name, identity.incarnation
    );
    log.line("CS", text);
    let node = Node::new(Parts {
        engine,
        clock,
        store: Store::start(file, log.clone())?,
        witness,
        peers: Peers::new(peer_setting),
        table,
        monitors: Monitors::new(monitor_setting, life, inbox.clone()),
        inbox,
        pulse,
        history,
        findings,
        log,
        recorder,
        changed,
        facts,
        identity,
        secrets,
        tls,
        directory: folders.directory,
    });
    Ok((handle, node.run(inputs, witness_news)))
}

/// The highest functional level that this program supports.
#[must_use]
pub fn functional_level() -> FunctionalLevel {
    let given = std::env::var(LEVEL_VARIABLE).ok().and_then(|level| level.parse().ok());
    given.map_or(FunctionalLevel::OWN, FunctionalLevel)
}

/// A newer program may have written what this one does not know.
fn check_version(folder: &Path, stored: &Stored) -> Result<(), StoreFailure> {
    let (image, known) = (&stored.snapshot.data, functional_level());
    let state = ClusterState::from_bytes(image).ok();
    let level = state.as_ref().map(|state| state.later.programs.level);
    let is_state = image.is_empty() || level.is_some_and(|level| level <= known);
    let is_batch = |entry: &LogEntry| match &entry.body {
        EntryBody::Data(bytes) => LogBatch::from_bytes(bytes).is_ok(),
        EntryBody::Empty | EntryBody::Change(_) => true,
    };
    if is_state && stored.entries.iter().all(is_batch) {
        return Ok(());
    }
    let found = level.filter(|level| *level > known);
    Err(StoreFailure::Newer {
        folder: folder.to_owned(),
        found: found.map_or("a newer one".into(), |l| l.to_string()),
        known,
    })
}

fn head(identity: &Identity, at: Time, prevent_quorum: bool, stored: &Stored) -> RecordHead {
    RecordHead {
        version: RECORD_VERSION,
        node: identity.node,
        voter: identity.voter,
        incarnation: identity.incarnation,
        address: identity.address.clone(),
        interfaces: identity.interfaces.clone(),
        program: PROGRAM_VERSION.to_owned(),
        seed: identity.seed,
        at,
        lineage: identity.lineage,
        forced: identity.forced,
        prevent_quorum,
        stored: stored.clone(),
    }
}

pub(super) fn fresh_guid() -> Guid {
    Guid(uuid::Uuid::new_v4().as_u128())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formed_node_opens_and_is_the_one_voter() {
        let folder = tempfile::tempdir().expect("a folder");
        let folders = Folders::make(folder.path()).expect("made");
        let properties = vec![("SameSubnetDelay".to_owned(), 250)];
        let identity = form(&folders, "n1", "CL", "127.0.0.1:1", properties, Time(1_700_000_000_000)).expect("formed");
        assert_eq!(Identity::load(&folders.directory).expect("loaded"), Some(identity.clone()));
        let (_, stored) = StoreFile::open(&folders.store, identity.voter).expect("opened");
        let state = ClusterState::from_bytes(&stored.snapshot.data).expect("a state");
        assert_eq!(state.config.name, "CL");
        assert_eq!(state.config.heartbeat_delay.0, 250);
        assert_eq!(state.config.id, identity.cluster_id());
        assert_eq!(state.types.len(), clusres::TYPES.len() - OF_FEATURES.len());
    }

    #[test]
    fn a_store_that_is_put_aside_is_kept() {
        let folder = tempfile::tempdir().expect("a folder");
        let folders = Folders::make(folder.path()).expect("made");
        assert_eq!(folders.put_store_aside().expect("nothing to do"), None);
        for number in 1..=2 {
            fs::create_dir(&folders.store).expect("made");
            let aside = folders.put_store_aside().expect("put aside").expect("there was one");
            assert!(aside.ends_with(format!("store.aside-{number}")) && aside.exists());
        }
    }
}
