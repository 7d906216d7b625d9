//! Putting a node together: store, engine, peers, monitors, log, and the handle that clients get.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use clusres::storage::device::StoragePath;
use clusres::storage::mounts::NodeMounts;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use wolfden_api::{NodeId, Time};
use wolfden_client::tls::SCHEME;
use wolfden_engine::replica::StoredState;
use wolfden_engine::state::{CoreSpec, FormLayout, FormSpec, FormType};
use wolfden_engine::{Engine, EngineConfig, Lineage};
use wolfden_os::lab_clock;
use wolfden_os::node_folders::NodeFolders;

use crate::clock::Clock;
use crate::event_loop::node_handle::{HandleInner, NodeHandle, NodeMetadata};
use crate::event_loop::{
    ApplyThread, INBOX_CAPACITY, Input, Node, NodeError, NodeExit, NodeParts, REPORT_INBOX_CAPACITY,
};
use crate::fencing::ServiceLock;
use crate::inbox::Inbox;
use crate::log::LogWriter;
use crate::log::history_records::HistoryRecords;
use crate::log::load_stats::LoadStats;
use crate::log::local_events;
use crate::log::notice_history::{History, MAX_HISTORY_NOTICES};
use crate::monitors::Monitors;
use crate::monitors::library_findings::Findings;
use crate::monitors::process::MonitorConfig;
use crate::monitors::traces::Traces;
use crate::net::peers::{LinkFaults, PeerContext, PeerTable, Peers};
use crate::peer_server;
use crate::security::certificate_authority::VALIDITY;
use crate::security::cluster_secret::Secret;
use crate::security::resource_encryption::ResourceCipher;
use crate::security::tls::Tls;
use crate::shared_storage;
use crate::store::identity::{Identity, Membership, new_guid};
use crate::store::node_dirs::NodeDirs;
use crate::store::{StartError, Store, StoreFile, replace_store};
use crate::witness::{Witness, WitnessConfig};

/// The version that nodes report to each other.
pub const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");
/// A new cluster's own address, besides its nodes'.
pub const CLUSTER_ADDRESS: &str = "127.77.0.1";

/// Makes the store and the identity of the first node of a new cluster. Durable when it returns.
///
/// # Errors
/// [`StartError`].
pub fn form_cluster(
    dirs: &NodeDirs,
    node_name: &str,
    cluster_name: &str,
    address: &str,
    properties: Vec<(String, u32)>,
    at: Time,
) -> Result<Identity, StartError> {
    let core = core_spec(CLUSTER_ADDRESS.to_owned(), "255.0.0.0".to_owned());
    form_cluster_with_core(dirs, node_name, cluster_name, address, properties, Some(core), at)
}

/// [`form_cluster`] with explicit core resources (the cluster's name and address).
///
/// # Errors
/// [`StartError`].
pub fn form_cluster_with_core(
    dirs: &NodeDirs,
    node_name: &str,
    cluster_name: &str,
    address: &str,
    properties: Vec<(String, u32)>,
    core: Option<CoreSpec>,
    at: Time,
) -> Result<Identity, StartError> {
    let spec = FormSpec {
        cluster_name: cluster_name.to_owned(),
        cluster_id: new_guid(),
        node_name: node_name.to_owned(),
        address: address.to_owned(),
        group_ids: [new_guid(), new_guid()],
        core,
        types: FormType::registered_by_default().collect(),
        properties,
        layout: FormLayout::default(),
        at,
    };
    form_cluster_from(dirs, &spec)
}

/// [`form_cluster`] with everything specified.
///
/// # Errors
/// [`StartError`].
pub fn form_cluster_from(dirs: &NodeDirs, spec: &FormSpec) -> Result<Identity, StartError> {
    spec.checked_state().map_err(StartError::InvalidCluster)?;
    let stored = spec.initial_store();
    let node = spec.first_node();
    let membership = Membership {
        cluster: spec.cluster_id,
        node,
        voter: wolfden_engine::replica::VoterId(1),
        seed: wolfden_os::random::u64(),
        lineage: Lineage::default(),
        peers: [(node, spec.address.clone())].into(),
        former_secrets: Vec::new(),
    };
    let identity = Identity::for_member(
        spec.node_name.clone(),
        spec.address.clone(),
        &membership,
        Secret::generate(),
    );
    install_store(dirs, identity, &stored)
}

/// Core resources (cluster name and IP address) with this address.
#[must_use]
pub fn core_spec(address: String, subnet_mask: String) -> CoreSpec {
    CoreSpec { ids: [new_guid(), new_guid()], address, subnet_mask }
}

/// Gives a node this identity, and with it a store. Durable when it returns. A former store is kept
/// aside.
///
/// # Errors
/// [`StartError`].
pub fn install_store(
    dirs: &NodeDirs,
    mut identity: Identity,
    stored: &StoredState,
) -> Result<Identity, StartError> {
    replace_store::prepare(dirs, identity.voter, stored)?;
    replace_store::commit(dirs, &mut identity)?;
    replace_store::finish(dirs, &mut identity)?;
    Ok(identity)
}

/// What a node is started with.
pub struct NodeOptions {
    pub dirs: NodeDirs,
    /// The node's identity, already updated with the current addresses and a new incarnation.
    pub identity: Identity,
    /// The directory that all nodes see.
    pub shared_dir: PathBuf,
    /// The lock on its directory.
    pub service_lock: ServiceLock,
    pub clock: Clock,
    /// The cluster log.
    pub log: LogWriter,
    /// Where other nodes connect: at each of its addresses.
    pub listeners: Vec<TcpListener>,
    /// Links that are cut from the start; only in a lab.
    pub links: Vec<(NodeId, LinkFaults)>,
    /// It is part of a lab.
    pub lab: bool,
    /// It neither votes nor leads until it has joined (reference 07.6).
    pub prevent_quorum: bool,
    /// Quorum was forced for this start. [`Identity::forced`] may date from an earlier start.
    pub force_quorum: bool,
    /// The port of its REST API on the network; `None` for a node on loopback.
    pub public_port: Option<u16>,
}

/// Starts a node. The future is its task: it works until the node has stopped, and must be polled
/// all the time.
///
/// # Errors
/// [`StartError`]; nothing was started.
pub fn start(
    options: NodeOptions,
) -> Result<(NodeHandle, impl Future<Output = Result<NodeExit, NodeError>>), StartError> {
    let NodeOptions {
        dirs,
        identity,
        shared_dir,
        service_lock,
        clock,
        log,
        listeners,
        links,
        lab,
        prevent_quorum,
        force_quorum,
        public_port,
    } = options;
    if let Err(error) = lab_clock::inherited() {
        return Err(io::Error::other(format!(
            "the clock that {} names cannot be read: {error}",
            lab_clock::VARIABLE
        ))
        .into());
    }

    let (file, stored) = StoreFile::open(&dirs.store, identity.voter)?;
    let at = clock.now();
    let config = EngineConfig {
        node: identity.node,
        voter: identity.voter,
        incarnation: identity.incarnation,
        address: identity.address.clone(),
        interfaces: identity.interfaces.clone(),
        version: PROGRAM_VERSION.to_owned(),
        seed: identity.seed,
        lineage: identity.lineage,
        forced: identity.forced,
        prevent_quorum,
        sabotage: wolfden_engine::EngineSabotage::default(),
    };
    let engine = Engine::new(config, stored, at)
        .map_err(|error| StartError::Engine { folder: dirs.store.clone(), error })?;

    let host = identity.address.rsplit_once(':').map_or("", |(host, _)| host);
    let public_api = match public_port {
        Some(port) => format!("{SCHEME}{host}:{port}"),
        None => identity.api_address.clone(),
    };
    let metadata = NodeMetadata {
        node: identity.node,
        name: identity.name.clone(),
        shared_dir: shared_dir.clone(),
        log_path: dirs.log_file(),
        api_address: public_api,
        process_id: std::process::id(),
        lab,
    };

    let (secrets, secrets_rx) = watch::channel(identity.secrets());
    let (witness, witness_events) = Witness::new(WitnessConfig {
        node: identity.node,
        owner: crate::witness::Owner { cluster: identity.cluster_id(), lineage: identity.lineage },
        shared_dir: shared_dir.clone(),
        storage: StoragePath::for_node(&dirs.run),
        log: log.clone(),
        cipher: Arc::new(ResourceCipher::with_rotation(secrets_rx.clone())),
    });

    let traces = Arc::new(Traces::new(clock.wall_time_us()));
    // Remove the mount points of an earlier run, whose processes are gone since we hold the service
    // lock. They are listed in a separate step, so that a removal that hangs and continues later
    // cannot remove mount points of this run.
    let mounts = NodeMounts::for_node(&shared_dir, &identity.name);
    if let Some(stale) = shared_storage::call(shared_storage::TIMEOUT, move || mounts.links()) {
        shared_storage::call(shared_storage::TIMEOUT, move || NodeMounts::remove_links(stale));
    }
    let monitor_config = MonitorConfig {
        traces: Arc::clone(&traces),
        executable: wolfden_os::current_exe()?,
        node: identity.name.clone(),
        node_id: identity.node.0,
        api_address: identity.api_address.clone(),
        shared_dir,
        wine_prefix: dirs.run.with_file_name(crate::wine::prefix::PREFIX_DIR),
        run_dir: dirs.run,
        folders: lab.then(|| NodeFolders::new(&dirs.directory)),
        log: log.clone(),
        clock,
    };

    let (inbox, inputs) = mpsc::channel(INBOX_CAPACITY);
    let (report_inbox, reports) = mpsc::channel(REPORT_INBOX_CAPACITY);
    let (changed, changed_rx) = watch::channel(0);
    let table: Arc<PeerTable> = Arc::default();
    for (node, link) in links {
        table.set_link(node, None, link);
    }

    let history = Arc::new(History::new(MAX_HISTORY_NOTICES));
    let local_events = local_events::read(&metadata.log_path, |text| log.warning("CS", text));
    history.restore(engine.state().recent_notices.notices(), local_events);
    let records =
        Arc::new(HistoryRecords::new(&identity.name, identity.incarnation, force_quorum, clock));
    let load_stats: Arc<LoadStats> = Arc::default();
    let findings: Arc<Findings> = Arc::default();

    let tls =
        Tls::for_node(&identity.secrets(), &identity.name, &identity.address, clock, VALIDITY);
    tokio::spawn(tls.clone().renew_periodically());
    let peer_context = PeerContext {
        identity: Arc::new(identity.clone()),
        table: Arc::clone(&table),
        log: log.clone(),
        secrets: secrets_rx.clone(),
        tls: tls.clone(),
    };

    let handle = NodeHandle {
        inner: Arc::new(HandleInner {
            inbox: inbox.clone(),
            metadata: metadata.clone(),
            history: Arc::clone(&history),
            records: Arc::clone(&records),
            findings: Arc::clone(&findings),
            traces,
            changed: changed_rx,
            peers: Arc::clone(&table),
            load_stats: Arc::clone(&load_stats),
            cipher: ResourceCipher::with_rotation(secrets_rx.clone()),
            secrets: secrets_rx,
        }),
    };
    for listener in listeners {
        tokio::spawn(peer_server::listen(
            listener,
            peer_context.clone(),
            inbox.clone(),
            handle.clone(),
        ));
    }

    let text = format!(
        "Starting the Cluster service: node {} '{}', incarnation {}",
        metadata.node, metadata.name, identity.incarnation
    );
    log.info("CS", text);
    let node = Node::new(NodeParts {
        engine,
        clock,
        store: Store::start(file, log.clone())?,
        witness,
        peers: Peers::new(peer_context),
        peer_table: table,
        monitors: Monitors::new(
            monitor_config,
            service_lock,
            Inbox::new(inbox.clone(), Input::Monitor),
            Inbox::new(report_inbox, Input::Monitor),
            Inbox::new(inbox.clone(), Input::Wine),
            changed.subscribe(),
        )?,
        apply_thread: ApplyThread::start()?,
        inbox,
        load_stats,
        history,
        records,
        findings,
        log,
        changed,
        metadata,
        identity,
        secrets,
        tls,
        directory: dirs.directory,
    });
    Ok((handle, node.run(inputs, reports, witness_events)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use wolfden_engine::state::ClusterState;

    use super::*;

    #[test]
    fn formed_cluster_has_its_name_properties_and_types() {
        let folder = tempfile::tempdir().expect("temp dir");
        let dirs = NodeDirs::create(folder.path()).expect("created");
        let properties = vec![("SameSubnetDelay".to_owned(), 250)];
        let identity =
            form_cluster(&dirs, "n1", "CL", "127.0.0.1:1", properties, Time(1_700_000_000_000))
                .expect("formed");
        assert_eq!(Identity::load(&dirs.directory).expect("loaded"), Some(identity.clone()));
        let (_, stored) = StoreFile::open(&dirs.store, identity.voter).expect("opened");
        let state = ClusterState::from_bytes(&stored.snapshot.data).expect("state decodes");
        assert_eq!(state.config.name, "CL");
        assert_eq!(state.config.heartbeat_delay.0, 250);
        assert_eq!(state.config.id, identity.cluster_id());
        // MSMQ and MSMQTriggers come with a feature of Windows.
        assert_eq!(state.types.len(), clusres::TYPES.len() - 2);
    }

    #[test]
    fn stores_set_aside_get_increasing_numbers() {
        let folder = tempfile::tempdir().expect("temp dir");
        let dirs = NodeDirs::create(folder.path()).expect("created");
        assert_eq!(dirs.set_store_aside().expect("nothing to do"), None);
        for number in 1..=2 {
            fs::create_dir(&dirs.store).expect("created");
            let aside = dirs.set_store_aside().expect("put aside").expect("a store existed");
            assert!(aside.ends_with(format!("store.aside-{number}")) && aside.exists());
        }
    }
}
