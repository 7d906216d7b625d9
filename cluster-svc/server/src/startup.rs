//! `cluster-svc run`: the Cluster service of one node as a process.
//!
//! It establishes its identity (forms a cluster, joins one, or resumes from its directory), ensures
//! that nothing from a previous incarnation runs, starts the node and its REST API, prints one line
//! of JSON when it is ready, and runs until it is told to stop: by SIGTERM, SIGINT, a client, or
//! the exit of its parent (`--parent-pipe`).
//!
//! An *incarnation* is one run of a node's Cluster service. A *sponsor* is the member through which
//! a new node joins. A *lab* runs all nodes of a cluster on one computer and can inject faults.
//! *Foreign* clients are third-party programs that use MS-CMRP.

mod bootstrap;
mod cluster_address;
mod cmrp_options;
mod error;
mod listen_addresses;
mod public_endpoint;
mod restart;
mod shutdown;
mod standby;

use std::ffi::OsString;
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use clusres::storage::device::StoragePath;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::watch;
use wolfden_api::NodeId;

use crate::cmrp::ForeignClients;
use crate::http::{HttpServer, open_file_limit};
use crate::rest::{Authenticator, read_only_token_check};
pub use error::{ERROR_PREFIX, EXIT_BAD_DATA};
use error::{Launcher, ServiceError};
use public_endpoint::PublicEndpoint;
pub use public_endpoint::{
    ClusterAddress, JOIN_TOKEN_LIFETIME, ParseClusterAddressError, join_token,
};
use restart::RestartArgs;
use shutdown::{ShutdownRequest, watch_shutdown};
use wolfden_history::RecordCursor;
use wolfden_node::clock::Clock;
use wolfden_node::event_loop::NodeExit;
use wolfden_node::fencing::ServiceLock;
use wolfden_node::lab_endpoints;
use wolfden_node::lifecycle::last_records;
use wolfden_node::lifecycle::start::{self, NodeOptions};
use wolfden_node::log::{LogThread, LogWriter};
use wolfden_node::net::join;
use wolfden_node::security::api_token::Token;
use wolfden_node::security::{api_tls, umask};
use wolfden_node::store::copy_detection::Origin;
use wolfden_node::store::identity::{self, Identity, next_incarnation};
use wolfden_node::store::node_dirs::{NodeDirs, claim_node_folder};
use wolfden_node::store::{force_quorum, replace_store, upgrade};
use wolfden_node::{LinkFaults, NodeHandle};

/// The options of `run`.
#[derive(Clone, Debug, Parser)]
#[command(
    name = "run",
    about = "Runs the Cluster service of one node",
    disable_version_flag = true
)]
pub struct RunOptions {
    /// The node name: up to 15 letters, digits, hyphens and underscores.
    #[arg(long)]
    pub node: String,
    /// The folder for the node's identity, store, log and process files.
    #[arg(long)]
    pub dir: PathBuf,
    /// Form a new cluster with this node as its first member.
    #[arg(long, conflicts_with = "join")]
    pub form: bool,
    /// The name of the new cluster.
    #[arg(long, default_value = "CLUSTER", requires = "form")]
    pub cluster_name: String,
    /// Join a cluster through the first of these node addresses that responds.
    #[arg(long, num_args = 1..)]
    pub join: Vec<String>,
    /// Read the cluster secret from a member's identity.json or a file containing only the secret.
    /// Alternatively, set CLUSTER_SECRET.
    #[arg(long, requires = "join", value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Set this node's store aside and rebuild it from the other nodes. Their last known addresses
    /// are used unless you specify --join.
    #[arg(long, conflicts_with = "form")]
    pub rebuild: bool,
    /// Replace the member of the same name, after waiting until it can no longer be running
    /// resources. Any existing store is set aside.
    #[arg(long, requires = "join")]
    pub replace: bool,
    /// Start without quorum and make this node's store authoritative (/FQ). The other nodes set
    /// their stores aside and rejoin.
    #[arg(
        long,
        visible_alias = "fq",
        conflicts_with_all = ["form", "join", "rebuild", "prevent_quorum"]
    )]
    pub force_quorum: bool,
    /// Join a running cluster, but never form one (/PQ).
    #[arg(long, visible_alias = "pq", conflicts_with_all = ["form", "join", "rebuild"])]
    pub prevent_quorum: bool,
    /// Turn a copied or restored folder into a separate single-node cluster.
    #[arg(long, conflicts_with_all = ["form", "join", "force_quorum", "prevent_quorum"])]
    pub as_copy: bool,
    /// Restore this backup (from `cluster node backup`) as a single-node cluster with a new secret.
    /// Any existing store is set aside.
    #[arg(
        long,
        value_name = "FOLDER",
        conflicts_with_all = [
            "form", "join", "rebuild", "as_copy", "force_quorum", "prevent_quorum"
        ]
    )]
    pub restore: Option<PathBuf>,
    /// Another member's new address, if it changed while this node was stopped.
    #[arg(long, value_name = "ADDRESS")]
    pub peer: Vec<SocketAddr>,
    /// Wait for a start request, because the cluster has been stopped.
    #[arg(long, hide = true)]
    pub standby: bool,
    /// The incarnations that stopped with the cluster.
    #[arg(long, hide = true, requires = "standby")]
    pub stopped_incarnation: Vec<u64>,
    /// The address to listen on for other nodes. Port 0 selects the previous port or any free port.
    /// If other machines can reach this address, nodes use TLS and the REST API is also served
    /// there, on the --api port.
    #[arg(long, default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,
    /// The new cluster's IP address and prefix length, such as 10.0.0.100/24.
    #[arg(long, value_name = "ADDRESS/LENGTH", requires = "form")]
    pub cluster_address: Option<ClusterAddress>,
    /// The node's address on a network, such as 127.1.0.1/16. Repeat for each network. The
    /// addresses are saved for later runs. If you specify --listen, its address comes first.
    #[arg(long, value_name = "ADDRESS/LENGTH", value_parser = listen_addresses::parse_interface)]
    pub interface: Vec<String>,
    /// The local address for the REST API. Port 0 selects the previous port or any free port.
    #[arg(long, default_value = "127.0.0.1:0")]
    pub api: SocketAddr,
    /// The folder shared by all nodes [default: `shared` next to the node folder].
    #[arg(long)]
    pub shared: Option<PathBuf>,
    /// MS-CMRP client options
    #[command(flatten)]
    pub foreign: ForeignClients,
    /// Stop serving MS-CMRP clients and clear the saved --cmrp options
    #[arg(long, hide = true, conflicts_with = "cmrp")]
    pub no_cmrp: bool,
    /// Exit when standard input closes, which means that the parent process has exited.
    #[arg(long)]
    pub parent_pipe: bool,
    /// Run as part of a lab, which can cut the node's links.
    #[arg(long, hide = true)]
    pub lab: bool,
    /// Form the cluster from this completed document, which takes the place of the other options.
    #[arg(long, hide = true, requires_all = ["form", "lab"], value_name = "FILE")]
    pub lab_document: Option<PathBuf>,
    /// Links that are cut from the start: `ID`, `ID:in` or `ID:out`.
    #[arg(long, hide = true, value_parser = parse_link)]
    pub lab_cut: Vec<(u32, CutDirection)>,
    /// The Windows Server version that a new cluster emulates: 2012R2, 2016, 2019, 2022 or 2025
    /// [default: 2022]
    #[arg(long, requires = "form", value_name = "VERSION")]
    pub windows: Option<wolfden_api::WindowsVersion>,
    /// The heartbeat interval of a new cluster, in milliseconds (SameSubnetDelay and
    /// CrossSubnetDelay).
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(250..=2000))]
    pub heartbeat: Option<u32>,
    /// The number of missed heartbeats before a new cluster declares a node down
    /// (SameSubnetThreshold and CrossSubnetThreshold).
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(3..=120))]
    pub threshold: Option<u32>,
    /// The number of seconds that groups wait for their node after a full restart
    /// (ClusterGroupWaitDelay of a new cluster).
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(0..=3600))]
    pub group_wait: Option<u32>,
    /// Print plain text instead of JSON, and refer to `cluster node run` options in messages.
    #[arg(long, hide = true)]
    pub in_words: bool,
    /// Form or join the cluster and then exit, so that the node can be started later.
    #[arg(long, hide = true)]
    pub setup: bool,
}

/// Which direction of a link is cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutDirection {
    /// Traffic from the other node.
    In,
    /// Traffic to the other node.
    Out,
    Both,
}

impl From<CutDirection> for LinkFaults {
    fn from(direction: CutDirection) -> LinkFaults {
        match direction {
            CutDirection::In => LinkFaults { incoming_cut: true, outgoing_cut: false },
            CutDirection::Out => LinkFaults { incoming_cut: false, outgoing_cut: true },
            CutDirection::Both => LinkFaults { incoming_cut: true, outgoing_cut: true },
        }
    }
}

/// The line that a service prints when it is ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadyLine {
    pub node: String,
    pub id: u32,
    /// Where its REST API is, `http://127.0.0.1:PORT`.
    pub api: String,
    /// Where it listens for other nodes.
    pub peer: String,
    pub pid: u32,
}

/// Runs a service with these arguments (without the program name); returns when it has stopped.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let process_args: Vec<OsString> = std::env::args_os().collect();
    // The program and its subcommand, such as `cluster-svc run`. A restart must repeat them.
    let leading_args = &process_args[..process_args.len().saturating_sub(arguments.len())];
    let args = std::iter::once(OsString::from("cluster-svc run")).chain(arguments);
    let options = match RunOptions::try_parse_from(args) {
        Ok(options) => options,
        Err(error) => error.exit(),
    };

    init_tracing();
    let launcher = Launcher::from_options(&options);
    let directory = options.dir.clone();
    open_file_limit::raise_limit();
    umask::restrict_to_owner();
    if options.lab {
        wolfden_node::lifecycle::panic_record::install_hook(&directory);
    }

    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return ServiceError::Runtime(error).report(launcher),
    };
    let result = runtime.block_on(run(options));
    // Do not wait for remaining connections and readers.
    runtime.shutdown_background();

    match result {
        Ok(RunOutcome::Stopped) => ExitCode::SUCCESS,
        Ok(RunOutcome::Restart(restart)) => {
            ServiceError::Restart(restart.replace_process(leading_args)).report(launcher)
        }
        Err(error) => {
            error.log(&directory, launcher);
            error.report(launcher)
        }
    }
}

/// What to do after the service has stopped.
#[derive(Debug)]
enum RunOutcome {
    Stopped,
    Restart(RestartArgs),
}

/// Sends `tracing` output to stderr, filtered by `RUST_LOG` (default: warnings).
pub fn init_tracing() {
    use tracing_subscriber::filter::Targets;
    use tracing_subscriber::prelude::*;
    let from_env = std::env::var("RUST_LOG").ok().and_then(|text| text.parse().ok());
    let filter = from_env.unwrap_or_else(|| Targets::new().with_default(tracing::Level::WARN));

    // Messages quote what clients have sent, which must not begin a line of its own or control the
    // terminal.
    let fields =
        tracing_subscriber::fmt::format::debug_fn(|writer, field, value| match field.name() {
            "message" => {
                write!(writer, "{}", wolfden_node::log::single_line(&format!("{value:?}")))
            }
            name => {
                write!(writer, " {name}={}", wolfden_node::log::single_line(&format!("{value:?}")))
            }
        });
    let output = tracing_subscriber::fmt::layer().fmt_fields(fields).with_writer(std::io::stderr);

    // Write errors, e.g. from a closed terminal, are ignored. A second call in the same process
    // changes nothing.
    let _ = tracing_subscriber::registry()
        .with(filter)
        .with(output.log_internal_errors(false))
        .try_init();
}

/// Runs the service until it has stopped or must restart.
///
/// # Errors
/// Why the service could not start or run, with advice.
async fn run(options: RunOptions) -> Result<RunOutcome, ServiceError> {
    join::check_node_name(&options.node)?;
    if options.listen.ip().is_unspecified() {
        return Err(ServiceError::UnspecifiedListenAddress(options.listen));
    }
    if !options.api.ip().is_loopback() {
        return Err(ServiceError::ApiNotOnLoopback(options.api));
    }

    let mut shutdown = watch_shutdown(options.parent_pipe).map_err(ServiceError::Signals)?;
    if options.standby {
        return tokio::select! {
            mode = standby::wait_for_start(&options, &options.stopped_incarnation) => {
                Ok(RunOutcome::Restart(RestartArgs::start(&options, mode?)))
            }
            _ = shutdown.wait_for(|end| *end != ShutdownRequest::NotRequested) => {
                Ok(RunOutcome::Stopped)
            }
        };
    }

    let prepared = tokio::select! {
        prepared = prepare(&options) => prepared?,
        // Stopped before the node started, while waiting for the previous incarnation or for a
        // sponsor.
        _ = shutdown.wait_for(|end| *end != ShutdownRequest::NotRequested) => {
            return Ok(RunOutcome::Stopped);
        }
    };
    if options.setup {
        print_line(&prepared.ready_message);
        return Ok(RunOutcome::Stopped);
    }

    serve(prepared, &options, shutdown).await
}

/// Prints a line to stdout, ignoring a closed pipe.
fn print_line(text: &str) {
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// A service that is ready to be started.
struct PreparedService {
    setup: NodeOptions,
    log_thread: LogThread,
    api_listener: TcpListener,
    /// The listener for clients on other machines; `None` for a node on loopback.
    public: Option<PublicEndpoint>,
    ready: ReadyLine,
    ready_message: String,
    token: Token,
    foreign: ForeignClients,
}

/// Locks the node's folder, binds its ports and establishes its identity.
async fn prepare(options: &RunOptions) -> Result<PreparedService, ServiceError> {
    identity::check_format(&options.dir)?;
    // A lab creates the folders of its nodes itself.
    if !options.lab {
        claim_node_folder(&options.dir).map_err(ServiceError::at_path(&options.dir))?;
    }
    let folders = NodeDirs::create(&options.dir).map_err(ServiceError::at_path(&options.dir))?;
    let shared_dir = create_shared_dir(options, &folders).map_err(ServiceError::SharedDir)?;

    let clock = Clock::start();
    let log_file = folders.log_file();
    let (log, log_thread) =
        LogWriter::open(&log_file, clock).map_err(ServiceError::at_path(&log_file))?;
    let service_lock = ServiceLock::acquire(&folders.run, options.lab, &log).await?;

    // An unreadable identity is not an error if it is about to be replaced.
    let stored_identity = Identity::load(&folders.directory);
    let is_replaced = options.rebuild || options.replace || options.restore.is_some();
    let mut stored_identity =
        if is_replaced { stored_identity.unwrap_or(None) } else { stored_identity? };
    if let Some(identity) = stored_identity.as_mut()
        && !options.peer.is_empty()
    {
        identity.extra_peers = options
            .peer
            .iter()
            .filter(|peer| **peer != options.listen)
            .map(ToString::to_string)
            .collect();
    }

    let last_peer_address = stored_identity.as_ref().and_then(|stored| stored.address.parse().ok());
    let last_api_address =
        stored_identity.as_ref().and_then(|stored| stored.api_address.parse().ok());
    let interfaces = match &stored_identity {
        Some(stored) if options.interface.is_empty() => {
            listen_addresses::reusable_interfaces(&stored.interfaces, options.listen)
        }
        _ => options.interface.clone(),
    };

    let listeners =
        listen_addresses::listen(options.listen, &interfaces, last_peer_address).await?;
    let api_listener = listen_addresses::bind(options.api, last_api_address).await?;
    let address =
        listen_addresses::primary_address(&interfaces, listeners[0].local_addr()?).to_string();
    let api_address = api_listener.local_addr()?.to_string();

    let mut identity =
        bootstrap::establish_identity(options, stored_identity, &folders, &address, clock, &log)
            .await?;
    replace_store::finish(&folders, &mut identity)?;
    // This comes after the identity was established, because a converted copy would pass for an
    // original.
    if let Some(release) = upgrade::upgrade(&folders, &mut identity)? {
        let text = format!(
            "the store of Wolfden {} was converted; the old one is kept in a store.aside folder",
            release.version
        );
        log.info("CS", text);
    }
    if options.force_quorum {
        log.warning("CS", "quorum is forced: this node forms its cluster alone (FixQuorum)".into());
        force_quorum::force_quorum(&folders, &mut identity).map_err(ServiceError::ForceQuorum)?;
    }

    let prevent_quorum =
        options.prevent_quorum || (identity.prevents_quorum_at_next_start && !options.force_quorum);
    // `--setup` exits without running the node, so save the option for the first real start.
    identity.prevents_quorum_at_next_start = prevent_quorum && options.setup;
    let foreign = cmrp_options::resolve(options, &folders.directory)?;

    identity.address.clone_from(&address);
    identity.interfaces = interfaces;
    identity.api_address.clone_from(&api_address);
    identity.incarnation = next_incarnation(identity.incarnation);
    identity.origin = Some(Origin::from_folders(&folders)?);
    identity.save(&folders.directory)?;

    let api_port = api_listener.local_addr()?.port();
    let public = PublicEndpoint::bind(options, &identity, &folders, api_port).await?;
    let token = prepare_credentials(options, &folders, &identity)?;

    let ready = ReadyLine {
        node: identity.name.clone(),
        id: identity.node.0,
        api: format!("http://{api_address}"),
        peer: address,
        pid: std::process::id(),
    };
    let ready_message = match &public {
        Some(public) if options.in_words => {
            public_endpoint::ready_text(options, &identity, public, clock)
        }
        Some(_) | None => serde_json::to_string(&ready).expect("strings and numbers are JSON"),
    };

    let setup = NodeOptions {
        dirs: folders,
        identity,
        shared_dir,
        service_lock,
        clock,
        log,
        listeners,
        links: options
            .lab_cut
            .iter()
            .map(|(node, direction)| (NodeId(*node), (*direction).into()))
            .collect(),
        lab: options.lab,
        prevent_quorum,
        force_quorum: options.force_quorum,
        public_port: public.as_ref().map(|public| public.address.port()),
    };

    Ok(PreparedService {
        setup,
        log_thread,
        api_listener,
        public,
        ready,
        ready_message,
        token,
        foreign,
    })
}

/// Writes the credential files that local programs use, and returns the cluster token. The nodes of
/// a lab share the lab's token.
fn prepare_credentials(
    options: &RunOptions,
    folders: &NodeDirs,
    identity: &Identity,
) -> Result<Token, ServiceError> {
    let token = match folders.directory.parent() {
        Some(lab_dir) if options.lab => Token::load_or_create(lab_dir)?,
        _ => {
            let token = Token::derive(&folders.directory, &identity.secret);
            token.write(|| {})?;
            token
        }
    };
    public_endpoint::write_file_server_login(&folders.directory, &token)?;
    Ok(token)
}

/// Starts the node and its endpoints, prints the ready line, and waits until the node has stopped.
async fn serve(
    prepared: PreparedService,
    options: &RunOptions,
    mut shutdown: watch::Receiver<ShutdownRequest>,
) -> Result<RunOutcome, ServiceError> {
    let PreparedService {
        mut setup,
        log_thread,
        api_listener,
        public,
        ready,
        ready_message,
        token,
        foreign,
    } = prepared;

    let api_address = api_listener.local_addr()?;
    setup.service_lock.hold_until_exit()?;
    let storage = StoragePath::for_node(&setup.dirs.run);
    let shutdown_state = shutdown.clone();
    let directory = setup.dirs.directory.clone();
    let log = setup.log.clone();

    let (handle, node) = start::start(setup)?;

    let (sender, tokens) = watch::channel(token);
    if public.is_some() {
        tokio::spawn(public_endpoint::keep_credentials_current(
            handle.clone(),
            directory,
            sender,
            log.clone(),
        ));
    }
    foreign.serve(ready.api.trim_start_matches("http://"), &tokens)?;

    let read_only_check = read_only_token_check(Arc::new(handle.clone()));
    let mut servers = Vec::new();
    let is_on_network = public.is_some();
    if let Some(PublicEndpoint { listener, address }) = public {
        let node = handle.clone();
        let tokens = tokens.clone();
        let read_only_check = Arc::clone(&read_only_check);
        let start_server = move |listener: TcpListener, address: SocketAddr| {
            let auth =
                Authenticator::on_network(tokens.clone(), address, Arc::clone(&read_only_check));
            HttpServer::start(
                listener,
                Some(api_tls::acceptor(tokens.clone(), address.ip())),
                routes(node.clone(), &auth, None),
            )
        };
        servers.push(start_server(listener, address).map_err(ServiceError::HttpServer)?);
        tokio::spawn(cluster_address::serve(handle.clone(), address.port(), start_server, log));
    }

    let tls = api_tls::acceptor(tokens.clone(), api_address.ip());
    let auth = Authenticator::new(tokens, api_address.port(), read_only_check);
    let routes = routes(handle.clone(), &auth, options.lab.then_some(storage));
    servers.push(
        HttpServer::start(api_listener, Some(tls), routes).map_err(ServiceError::HttpServer)?,
    );

    let stopped_node = handle.clone();
    tokio::spawn(async move {
        // The watcher lives as long as the process.
        let is_orphan = shutdown
            .wait_for(|state| *state != ShutdownRequest::NotRequested)
            .await
            .is_ok_and(|state| *state == ShutdownRequest::Orphaned);
        // The lab has exited, so the whole cluster stops: do not drain to nodes that are about to
        // stop too.
        if is_orphan && handle.metadata().lab {
            handle.stop_cluster()
        } else {
            handle.stop()
        }
        let _ = shutdown.wait_for(|state| *state == ShutdownRequest::Immediate).await;
        handle.stop_now();
    });

    print_line(&ready_message);
    // Spawned as a task: the runtime makes a system call before each poll of its main future, which
    // would delay every message.
    let result = tokio::spawn(node).await;

    if options.lab {
        // Without the file, the history still has what the other nodes know about this node.
        let _ = last_records::write(&options.dir, &stopped_node.records(RecordCursor::default()));
    }

    // Let responses in flight reach their clients.
    for server in servers {
        server.shut_down(RESPONSE_DRAIN_TIMEOUT).await;
    }
    // Connection tasks may still hold log writers, so the flush is bounded by a timeout.
    let _ = tokio::time::timeout(
        LOG_FLUSH_TIMEOUT,
        tokio::task::spawn_blocking(move || log_thread.finish()),
    )
    .await;

    let restart = match result?? {
        NodeExit::Rejoin(rejoin) => {
            bootstrap::replace_store(&options.dir, &rejoin.membership)?;
            Some(RestartArgs::rejoin(options, &rejoin.links))
        }
        NodeExit::Restart(mode) => Some(RestartArgs::start(options, mode)),
        // A networked node waits in standby for `cluster start`. In a cluster on one machine, the
        // process exits, because whoever started the services can start them again.
        NodeExit::ClusterStopped(stopped) => {
            is_on_network.then(|| RestartArgs::standby(options, &stopped))
        }
        NodeExit::Stopped => None,
    };
    let may_restart = *shutdown_state.borrow() == ShutdownRequest::NotRequested;
    Ok(match restart {
        Some(restart) if may_restart => RunOutcome::Restart(restart),
        _ => RunOutcome::Stopped,
    })
}

/// How long clients may take to read the last responses at shutdown.
const RESPONSE_DRAIN_TIMEOUT: Duration = Duration::from_millis(300);

/// How long flushing the cluster log may take at shutdown.
const LOG_FLUSH_TIMEOUT: Duration = Duration::from_millis(200);

/// All routes of the node, behind authentication. With `lab_storage`, the node's path to the shared
/// storage, they include the routes through which a lab injects faults.
fn routes(
    handle: NodeHandle,
    auth: &Authenticator,
    lab_storage: Option<StoragePath>,
) -> axum::Router {
    let routes = crate::clusapi::router(handle.clone(), auth)
        .merge(crate::rest::router(handle.clone(), auth));
    match lab_storage {
        Some(storage) => routes.merge(auth.protect(lab_endpoints::routes(handle, storage))),
        None => routes,
    }
}

/// Creates the folder that all nodes share, and returns its absolute path. If the storage does not
/// respond in time, the path is returned although the folder may not exist.
fn create_shared_dir(options: &RunOptions, folders: &NodeDirs) -> std::io::Result<PathBuf> {
    let shared = match (&options.shared, folders.directory.parent()) {
        (Some(shared), _) => shared.clone(),
        (None, Some(parent)) => parent.join("shared"),
        (None, None) => folders.directory.join("shared"),
    };

    let path = shared.clone();
    let is_default = options.shared.is_none();
    let prepare = move || {
        use wolfden_os::private_files::{check_no_other_writer, prepare_user_dir};
        prepare_user_dir(&path)?;
        // A folder that an administrator has specified or mounted is trusted. But if other users
        // can write to the default folder's parent, as in /tmp, check that they cannot write to the
        // folder itself.
        if is_default
            && path
                .parent()
                .is_some_and(|parent| check_no_other_writer(parent, &["shared"]).is_err())
        {
            check_no_other_writer(&path, &[]).map_err(|error| {
                std::io::Error::new(error.kind(), format!("{}: {error}", path.display()))
            })?;
        }
        path.canonicalize()
    };

    // If the storage hangs, the node starts without it and reports the problem once it is running.
    wolfden_node::shared_storage::call(wolfden_node::shared_storage::TIMEOUT, prepare)
        .unwrap_or_else(|| std::path::absolute(shared))
}

/// A value of `--lab-cut` is malformed.
#[derive(Debug, thiserror::Error)]
#[error("write ID, ID:in or ID:out")]
struct ParseLinkError;

/// Parses a value of `--lab-cut`: the id of the other node, and the direction that is cut.
fn parse_link(text: &str) -> Result<(u32, CutDirection), ParseLinkError> {
    let (id, direction) = match text.split_once(':') {
        None => (text, CutDirection::Both),
        Some((id, "in")) => (id, CutDirection::In),
        Some((id, "out")) => (id, CutDirection::Out),
        Some(_) => return Err(ParseLinkError),
    };
    id.parse().map(|id| (id, direction)).map_err(|_| ParseLinkError)
}

#[cfg(test)]
mod tests {
    use wolfden_api::codes::events;

    use super::*;

    #[test]
    fn conflicting_options_are_rejected() {
        let check = |args: &[&str], is_valid: bool| {
            let argv = ["run", "--node", "n1", "--dir", "d"].iter().chain(args);
            assert_eq!(RunOptions::try_parse_from(argv).is_ok(), is_valid, "{args:?}");
        };
        check(&[], true);
        check(&["--form"], true);
        check(&["--form", "--heartbeat", "250", "--threshold", "4"], true);
        check(&["--join", "127.0.0.1:1", "127.0.0.1:2"], true);
        check(&["--join", "127.0.0.1:1", "--rebuild"], true);
        check(&["--join", "127.0.0.1:1", "--secret-file", "f"], true);
        check(&["--as-copy"], true);
        check(&["--as-copy", "--join", "127.0.0.1:1"], false);
        check(&["--secret-file", "f"], false);
        check(&["--lab-cut", "2", "--lab-cut", "3:in", "--lab-cut", "3:out"], true);
        check(&["--form", "--join", "127.0.0.1:1"], false);
        check(&["--rebuild"], true);
        check(&["--rebuild", "--form"], false);
        check(&["--force-quorum"], true);
        check(&["--fq"], true);
        check(&["--pq", "--lab"], true);
        check(&["--fq", "--prevent-quorum"], false);
        check(&["--form", "--force-quorum"], false);
        check(&["--join", "127.0.0.1:1", "--pq"], false);
        check(&["--heartbeat", "250"], false);
        check(&["--form", "--heartbeat", "10"], false);
        check(&["--lab-cut", "2:both"], false);
        check(&["--listen", "localhost"], false);
    }

    #[tokio::test]
    async fn startup_errors_name_a_remedy() {
        let folder = tempfile::tempdir().expect("a folder");
        let options = |args: &[&str]| {
            let dir = folder.path().join("n1").display().to_string();
            let argv = ["run", "--dir", &dir].into_iter().chain(args.iter().copied());
            RunOptions::try_parse_from(argv.map(str::to_owned).collect::<Vec<_>>())
                .expect("valid options")
        };
        let check = async |args: &[&str], expected: &str| {
            let error = run(options(args)).await.expect_err(expected).to_string();
            assert!(error.contains(expected), "{error}");
        };
        check(&["--node", "n 1"], "not a valid node name").await;
        check(&["--node", "n1", "--listen", "0.0.0.0:0"], "--listen 0.0.0.0:0").await;
        check(&["--node", "n1"], "--form for a new cluster").await;
        check(&["--node", "n1", "--force-quorum"], "--form for a new cluster").await;
        check(&["--node", "n1", "--join", "127.0.0.1:1"], "--secret-file").await;
        check(&["--node", "n1", "--as-copy"], "there is no node").await;
        let folders = NodeDirs::create(&folder.path().join("n1")).expect("the folders are created");
        start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Clock::start().now())
            .expect("formed");
        check(&["--node", "n2"], "belongs to node 'n1'").await;
        check(&["--node", "n1", "--form"], "without --form").await;
    }

    /// Each startup error is logged with its Windows event id.
    #[tokio::test]
    async fn startup_failure_logs_its_event_id() {
        let folder = tempfile::tempdir().expect("a folder");
        let folders = NodeDirs::create(&folder.path().join("n1")).expect("the folders are created");
        start::form_cluster(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Clock::start().now())
            .expect("formed");
        let check = async |node: &str, args: &[&str], event: u32| {
            let directory = folder.path().join(node);
            let dir = directory.display().to_string();
            let argv =
                ["run", "--node", node, "--dir", &dir].into_iter().chain(args.iter().copied());
            let options = RunOptions::try_parse_from(argv.map(str::to_owned).collect::<Vec<_>>())
                .expect("valid options");
            run(options).await.expect_err("the start fails").log(&directory, Launcher::Service);
            let log = std::fs::read_to_string(directory.join("log/cluster.log")).expect("a log");
            // The service's log thread may append earlier lines afterwards.
            assert!(log.lines().any(|line| line.ends_with(&format!("(event {event})"))), "{log}");
        };
        let occupied = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = occupied.local_addr().expect("an address").to_string();
        check("n1", &["--listen", &address], events::CS_EVENT_RPC_INIT_FAILED).await;
        folders.set_store_aside().expect("the store is moved away");
        check("n1", &["--force-quorum"], events::DM_DATABASE_CORRUPT_OR_MISSING_FIXQUORUM).await;

        let (identity, backup) =
            (folders.directory.join("identity.json"), folder.path().join("kept"));
        std::fs::copy(&identity, &backup).expect("copied");
        std::fs::write(&identity, "{").expect("written");
        check("n1", &[], events::CS_EVENT_REG_OPERATION_FAILED).await;
        std::fs::copy(&backup, &identity).expect("restored");

        // The join retries for a minute: skip it with paused time.
        tokio::time::pause();
        check(
            "n2",
            &["--join", "127.0.0.1:1", "--secret-file", &backup.display().to_string()],
            events::SERVICE_NO_CONNECTIVITY,
        )
        .await;
        tokio::time::resume();
        // This run gets far enough to lock the folder until the process exits, so it comes last.
        check("n1", &[], events::DM_DATABASE_CORRUPT_OR_MISSING).await;
    }
}
