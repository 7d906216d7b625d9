//! `cluster-svc run`: the Cluster service of one node as a process.
//!
//! It establishes its identity (forms a cluster, joins one, or resumes from its directory), ensures that nothing from a
//! previous incarnation runs, starts the node and its REST API, prints one line of JSON when it is ready, and runs
//! until it is told to stop: by SIGTERM, SIGINT, a client, or the exit of its parent (`--parent-pipe`).

mod addresses;
mod again;
mod ends;
mod member;
mod network;
mod trouble;

use std::ffi::OsString;
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use clusres::device::StoragePath;
use cluster_engine::NodeId;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::api::{Guard, readers};
use crate::cmrp::ForeignClients;
use crate::server::{Server, open_files};
use again::Again;
use cluster_node::clock::Clock;
use cluster_node::earlier::Life;
use cluster_node::exchange;
use cluster_node::force;
use cluster_node::identity::{Identity, next_life};
use cluster_node::join;
use cluster_node::lab_door;
use cluster_node::log::{LogThread, LogWriter};
use cluster_node::node::Ending;
use cluster_node::place::Home;
use cluster_node::start::{self, Folders, NodeSetting};
use cluster_node::token::Token;
use cluster_node::umask;
use cluster_node::{Link, NodeHandle};
use ends::{End, watch_for_the_end};
use network::Public;
pub use network::{ClusterAddress, JOIN_SPAN, join_token};
pub use trouble::DATA_EXIT;
use trouble::Trouble;

/// The options of `run`.
#[derive(Clone, Debug, Parser)]
#[command(name = "run", about = "Runs the Cluster service of one node", disable_version_flag = true)]
pub struct RunOptions {
    /// The name of the node: letters, digits, hyphens and underscores, 15 at most.
    #[arg(long)]
    pub node: String,
    /// The node's own directory: identity, store, log, process files.
    #[arg(long)]
    pub dir: PathBuf,
    /// Form a new cluster with this node as its first.
    #[arg(long, conflicts_with = "join")]
    pub form: bool,
    /// The name of the new cluster.
    #[arg(long, default_value = "CLUSTER", requires = "form")]
    pub cluster_name: String,
    /// Join the cluster of the nodes at these addresses (where nodes listen for nodes); the first that answers counts.
    #[arg(long, num_args = 1..)]
    pub join: Vec<String>,
    /// The file with the secret of that cluster: a member's identity.json, or one with the secret alone. It may be in the
    /// variable CLUSTER_SECRET instead.
    #[arg(long, requires = "join", value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Set the store of this node aside and rebuild it from the other nodes. They are contacted at their last known
    /// addresses, unless --join names them.
    #[arg(long, conflicts_with = "form")]
    pub rebuild: bool,
    /// Force quorum (/FQ): this node forms a cluster alone, and its store is authoritative. The other nodes set theirs
    /// aside and join again.
    #[arg(long, visible_alias = "fq", conflicts_with_all = ["form", "join", "rebuild", "rejoin", "prevent_quorum"])]
    pub force_quorum: bool,
    /// Prevent quorum (/PQ): this node may join its cluster, and does nothing to form it.
    #[arg(long, visible_alias = "pq", conflicts_with_all = ["form", "join", "rebuild", "rejoin"])]
    pub prevent_quorum: bool,
    /// The folder is a copy, or was restored from a backup: turn it into a separate cluster, with this node alone.
    #[arg(long, conflicts_with_all = ["form", "join", "rejoin", "force_quorum", "prevent_quorum"])]
    pub as_copy: bool,
    /// Quorum was forced without this node: join its cluster again through one of these, with no time limit.
    #[arg(long, num_args = 1.., hide = true, conflicts_with_all = ["form", "join"])]
    pub rejoin: Vec<String>,
    /// Where to listen for other nodes. Port 0: the port of the previous run, or any. With an address that other
    /// machines reach, nodes talk over TLS, and the REST API is served there as well, at the port of --api.
    #[arg(long, default_value = "127.0.0.1:0")]
    pub listen: SocketAddr,
    /// The address at which a new cluster on a network is found, with the length of its subnet, as in 10.0.0.100/24.
    #[arg(long, value_name = "ADDRESS/LENGTH", requires = "form")]
    pub cluster_address: Option<ClusterAddress>,
    /// An address of the node on a network of its own, as in 127.1.0.1/16. Given several times, the node is on several networks,
    /// and listens on each for other nodes, from then on. The first is that of --listen, if that is given.
    #[arg(long, value_name = "ADDRESS/LENGTH", value_parser = addresses::check)]
    pub interface: Vec<String>,
    /// Where to serve the REST API for programs of this machine. Port 0: the port of the previous run, or any.
    #[arg(long, default_value = "127.0.0.1:0")]
    pub api: SocketAddr,
    /// The directory that all nodes of the cluster see [default: `shared` beside the node's directory].
    #[arg(long)]
    pub shared: Option<PathBuf>,
    /// Programs that speak the real protocol.
    #[command(flatten)]
    pub foreign: ForeignClients,
    /// End when standard input ends: the process that started this one is gone.
    #[arg(long)]
    pub parent_pipe: bool,
    /// The node belongs to a lab, which may cut its links.
    #[arg(long, hide = true)]
    pub lab: bool,
    /// Links that are cut from the start: `ID`, `ID:in` or `ID:out`.
    #[arg(long, hide = true, value_parser = parse_link)]
    pub lab_cut: Vec<(u32, CutWay)>,
    /// SameSubnetDelay of a new cluster: milliseconds between heartbeats.
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(250..=2000))]
    pub heartbeat: Option<u32>,
    /// SameSubnetThreshold of a new cluster: heartbeats missed until a node is down.
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(3..=120))]
    pub threshold: Option<u32>,
    /// ClusterGroupWaitDelay of a new cluster: seconds that groups wait for their node after a stop of all nodes.
    #[arg(long, requires = "form", value_parser = clap::value_parser!(u32).range(0..=3600))]
    pub group_wait: Option<u32>,
    /// Report that the node is ready in plain text instead of JSON.
    #[arg(long, hide = true)]
    pub in_words: bool,
    /// Form or join, and end: the node is started later.
    #[arg(long, hide = true)]
    pub setup: bool,
    /// Record every event of this node into a new file, for the simulator.
    #[arg(long)]
    pub record: Option<PathBuf>,
}

/// Which way of a link is cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CutWay {
    /// What comes from the other node.
    In,
    /// What goes to it.
    Out,
    Both,
}

impl From<CutWay> for Link {
    fn from(way: CutWay) -> Link {
        match way {
            CutWay::In => Link { incoming_cut: true, outgoing_cut: false },
            CutWay::Out => Link { incoming_cut: false, outgoing_cut: true },
            CutWay::Both => Link { incoming_cut: true, outgoing_cut: true },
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

/// Runs a service with these arguments (the first is the first option, not the program); returns when it has stopped.
#[must_use]
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let all: Vec<OsString> = std::env::args_os().collect();
    let before = &all[..all.len().saturating_sub(arguments.len())];
    let words = std::iter::once(OsString::from("cluster-svc run")).chain(arguments);
    let options = match RunOptions::try_parse_from(words) {
        Ok(options) => options,
        Err(error) => error.exit(),
    };
    diagnostics();
    let (of_lab, directory) = (options.lab, options.dir.clone());
    open_files::raise();
    umask::shut_others_out();
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return Trouble::from(format!("the event loop cannot be created: {error}")).tell(of_lab),
    };
    let result = runtime.block_on(run(options));
    // Connections and readers that are still there end with the process.
    runtime.shutdown_background();
    match result {
        Ok(Ended::Stopped) => ExitCode::SUCCESS,
        Ok(Ended::StartOver(again)) => Trouble::from(again.replace_process(before)).tell(of_lab),
        Err(trouble) => {
            trouble.log(&directory);
            trouble.tell(of_lab)
        }
    }
}

/// How a service has ended.
#[derive(Debug)]
enum Ended {
    Stopped,
    StartOver(Again),
}

/// `tracing` goes to the error output; `RUST_LOG` says what, warnings when it is not set.
pub fn diagnostics() {
    use tracing_subscriber::filter::Targets;
    use tracing_subscriber::prelude::*;
    let wanted = std::env::var("RUST_LOG").ok().and_then(|text| text.parse().ok());
    let filter = wanted.unwrap_or_else(|| Targets::new().with_default(tracing::Level::WARN));
    let output = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    // A terminal that was closed takes nothing more, and that is no reason to end. A second call in the same process
    // changes nothing.
    let _ = tracing_subscriber::registry().with(filter).with(output.log_internal_errors(false)).try_init();
}

/// Starts the service and works until it has stopped, or has to start over.
///
/// # Errors
/// What went wrong and what to do.
async fn run(options: RunOptions) -> Result<Ended, Trouble> {
    if let Some(fault) = join::fault_of(&options.node) {
        return Err(fault.into());
    }
    if options.listen.ip().is_unspecified() {
        let why = "the other nodes need a specific address to connect to; name the address that this machine has on the network";
        return Err(format!("--listen {}: {why}", options.listen).into());
    }
    if !options.api.ip().is_loopback() {
        let why = "this is the endpoint for programs of this machine; with --listen ADDRESS others reach the API at that address";
        return Err(format!("--api {}: {why}", options.api).into());
    }
    let mut ends = watch_for_the_end(options.parent_pipe).map_err(|error| format!("signals: {error}"))?;
    let prepared = tokio::select! {
        prepared = prepare(&options) => prepared?,
        // Told to stop before there was a node: waiting for an earlier life, or for a sponsor.
        _ = ends.wait_for(|end| *end != End::NotYet) => return Ok(Ended::Stopped),
    };
    if options.setup {
        say(&prepared.greeting);
        return Ok(Ended::Stopped);
    }
    serve(prepared, &options, ends).await
}

/// Nobody listening is no reason to stop.
fn say(text: &str) {
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// A service that is ready to be started.
struct Prepared {
    setting: NodeSetting,
    log_thread: LogThread,
    api_listener: TcpListener,
    public: Option<(TcpListener, SocketAddr)>,
    ready: ReadyLine,
    greeting: String,
    token: Token,
}

async fn prepare(options: &RunOptions) -> Result<Prepared, Trouble> {
    let words = |error: &dyn std::error::Error| error.to_string();
    let folders = Folders::make(&options.dir).map_err(|error| format!("{}: {error}", options.dir.display()))?;
    let shared_dir = make_shared(options, &folders).map_err(|error| format!("the shared directory: {error}"))?;
    let clock = Clock::start();
    let log_file = folders.log_file();
    let opened = LogWriter::open(&log_file, clock).map_err(|error| format!("{}: {error}", log_file.display()));
    let (log, log_thread) = opened?;
    let life = Life::begin(&folders.run, options.lab, &log).await.map_err(|error| words(&error))?;

    let known = Identity::load(&folders.directory);
    let known = if options.rebuild { known.unwrap_or(None) } else { known? };
    let last = |address: fn(&Identity) -> &String| known.as_ref().map(address).and_then(|text| text.parse().ok());
    let remembered = || known.as_ref().map(|known| addresses::remembered(&known.interfaces, options.listen));
    let interfaces =
        if options.interface.is_empty() { remembered().unwrap_or_default() } else { options.interface.clone() };
    let listeners = addresses::listen(options.listen, &interfaces, last(|identity| &identity.address)).await?;
    let api_listener = addresses::bind(options.api, last(|identity| &identity.api_address)).await?;
    let text = |address: std::io::Result<SocketAddr>| address.map(|a| a.to_string()).map_err(|error| error.to_string());
    let (address, api_address) = (text(listeners[0].local_addr())?, text(api_listener.local_addr())?);

    let mut identity = member::identify(options, known, &folders, &address, clock, &log).await?;
    exchange::finish(&folders, &mut identity)?;
    if options.force_quorum {
        log.warning("CS", "quorum is forced: this node forms its cluster alone (FixQuorum)".into());
        force::force_quorum(&folders, &mut identity).map_err(|error| Trouble::from(error).while_forcing())?;
    }
    identity.address.clone_from(&address);
    identity.interfaces = interfaces;
    identity.api_address.clone_from(&api_address);
    identity.incarnation = next_life(identity.incarnation);
    identity.home = Some(Home::of(&folders).map_err(|error| words(&error))?);
    identity.save(&folders.directory)?;
    let api_port = api_listener.local_addr().map_err(|error| error.to_string())?.port();
    let public = Public::open(options, &identity, &folders, api_port, clock).await?;
    let token = match &public {
        Some(_) => Token::of_network(&shared_dir, &identity.secret, |_| {}),
        None => Token::of_cluster(&shared_dir),
    };
    let token = token.map_err(|error| error.to_string())?;
    let ready = ReadyLine {
        node: identity.name.clone(),
        id: identity.node.0,
        api: format!("http://{api_address}"),
        peer: address,
        pid: std::process::id(),
    };
    let greeting = match &public {
        Some(public) if options.in_words => network::words(options, &identity, public, clock),
        Some(_) | None => serde_json::to_string(&ready).map_err(|error| error.to_string())?,
    };
    let setting = NodeSetting {
        folders,
        identity,
        shared_dir,
        life,
        clock,
        log,
        listeners,
        record: options.record.clone(),
        links: options.lab_cut.iter().map(|(node, way)| (NodeId(*node), (*way).into())).collect(),
        lab: options.lab,
        prevent_quorum: options.prevent_quorum,
        tls: public.as_ref().map(|public| (public.tls.clone(), public.at.port())),
    };
    let public = public.map(|public| (public.listener, public.at));
    Ok(Prepared { setting, log_thread, api_listener, public, ready, greeting, token })
}

async fn serve(prepared: Prepared, options: &RunOptions, mut ends: watch::Receiver<End>) -> Result<Ended, Trouble> {
    let Prepared { setting, log_thread, api_listener, public, ready, greeting, token } = prepared;
    let port = api_listener.local_addr().map_err(|error| error.to_string())?.port();
    setting.life.keep_until_the_process_ends().map_err(|error| error.to_string())?;
    let storage = StoragePath::of_node(&setting.folders.run);
    let is_told_to_end = ends.clone();
    let clients = setting.tls.as_ref().map(|(tls, _)| tls.clients());
    let (directory, log) = (setting.folders.directory.clone(), setting.log.clone());
    let (handle, node) = start::start(setting)?;
    let (sender, tokens) = watch::channel(token);
    if clients.is_some() {
        tokio::spawn(network::follow_secret(handle.clone(), directory, sender, log));
    }
    let foreign = options.foreign.serve(ready.api.trim_start_matches("http://"), &tokens);
    foreign.map_err(|error| error.to_string())?;
    let failed = |error: std::io::Error| format!("the API cannot be served: {error}");
    let readers = readers(Arc::new(handle.clone()));
    let mut servers = Vec::new();
    if let Some((listener, at)) = public {
        let guard = Guard::on_network(tokens.clone(), at, Arc::clone(&readers));
        servers.push(Server::start(listener, clients, routes(handle.clone(), &guard, None)).map_err(failed)?);
    }
    let guard = Guard::new(tokens, port, readers);
    let routes = routes(handle.clone(), &guard, options.lab.then_some(storage));
    servers.push(Server::start(api_listener, None, routes).map_err(failed)?);
    tokio::spawn(async move {
        // The watcher lives as long as the process.
        let is_orphan = ends.wait_for(|end| *end != End::NotYet).await.is_ok_and(|end| *end == End::Orphaned);
        // With its lab the whole cluster ends: nothing is given to nodes that are about to end as well.
        if is_orphan && handle.facts().lab {
            handle.stop_cluster()
        } else {
            handle.stop()
        }
        let _ = ends.wait_for(|end| *end == End::Now).await;
        handle.stop_now();
    });
    say(&greeting);
    // As a task: before it polls its main future, the runtime makes a system call, which every message would wait for.
    let result = tokio::spawn(node).await.unwrap_or_else(|error| Err(error.to_string()));
    // What clients have been answered reaches them.
    for server in servers {
        server.end(ANSWERS_LIMIT).await;
    }
    // Tasks of connections still hold writers of the log; what has been told is written within this time.
    let _ = tokio::time::timeout(LOG_LIMIT, tokio::task::spawn_blocking(move || log_thread.finish())).await;
    match result? {
        Ending::Rejoin(rejoin) if *is_told_to_end.borrow() == End::NotYet => {
            Ok(Ended::StartOver(Again::new(options, &rejoin)))
        }
        Ending::Rejoin(_) | Ending::Stopped => Ok(Ended::Stopped),
    }
}

/// How long clients may take to read the last answers.
const ANSWERS_LIMIT: Duration = Duration::from_millis(300);

/// How long the last lines of the log may take.
const LOG_LIMIT: Duration = Duration::from_millis(200);

/// Everything behind the guard. `lab` is the storage path that a lab may cut.
fn routes(handle: NodeHandle, guard: &Guard, lab: Option<StoragePath>) -> axum::Router {
    let routes = crate::rpc::router(handle.clone(), guard).merge(crate::api::router(handle.clone(), guard));
    match lab {
        Some(storage) => routes.merge(guard.around(lab_door::routes(handle, storage))),
        None => routes,
    }
}

fn make_shared(options: &RunOptions, folders: &Folders) -> std::io::Result<PathBuf> {
    let shared = match (&options.shared, folders.directory.parent()) {
        (Some(shared), _) => shared.clone(),
        (None, Some(parent)) => parent.join("shared"),
        (None, None) => folders.directory.join("shared"),
    };
    clusres::private::named_folder(&shared)?;
    shared.canonicalize()
}

fn parse_link(text: &str) -> Result<(u32, CutWay), String> {
    let (id, way) = match text.split_once(':') {
        None => (text, CutWay::Both),
        Some((id, "in")) => (id, CutWay::In),
        Some((id, "out")) => (id, CutWay::Out),
        Some(_) => return Err("write ID, ID:in or ID:out".into()),
    };
    id.parse().map(|id| (id, way)).map_err(|_| "write ID, ID:in or ID:out".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_that_contradict_each_other_are_refused() {
        let check = |words: &[&str], is_good: bool| {
            let all = ["run", "--node", "n1", "--dir", "d"].iter().chain(words);
            assert_eq!(RunOptions::try_parse_from(all).is_ok(), is_good, "{words:?}");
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
    async fn what_cannot_be_is_told_with_a_remedy() {
        let folder = tempfile::tempdir().expect("a folder");
        let options = |words: &[&str]| {
            let dir = folder.path().join("n1").display().to_string();
            let all = ["run", "--dir", &dir].into_iter().chain(words.iter().copied());
            RunOptions::try_parse_from(all.map(str::to_owned).collect::<Vec<_>>()).expect("good options")
        };
        let check = async |words: &[&str], part: &str| {
            let error = run(options(words)).await.expect_err(part).text;
            assert!(error.contains(part), "{error}");
        };
        check(&["--node", "n 1"], "not a valid node name").await;
        check(&["--node", "n1", "--listen", "0.0.0.0:0"], "--listen 0.0.0.0:0").await;
        check(&["--node", "n1"], "--form for a new cluster").await;
        check(&["--node", "n1", "--force-quorum"], "--form for a new cluster").await;
        check(&["--node", "n1", "--join", "127.0.0.1:1"], "--secret-file").await;
        check(&["--node", "n1", "--as-copy"], "there is no node").await;
        let folders = Folders::make(&folder.path().join("n1")).expect("made");
        start::form(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Clock::start().now()).expect("formed");
        check(&["--node", "n2"], "belongs to node 'n1'").await;
        check(&["--node", "n1", "--form"], "without --form").await;
    }

    /// Each trouble is an event in the cluster log of the node.
    #[tokio::test]
    async fn a_service_that_does_not_start_writes_its_event() {
        let folder = tempfile::tempdir().expect("a folder");
        let folders = Folders::make(&folder.path().join("n1")).expect("made");
        start::form(&folders, "n1", "CL", "127.0.0.1:1", Vec::new(), Clock::start().now()).expect("formed");
        let check = async |node: &str, words: &[&str], event: u32| {
            let directory = folder.path().join(node);
            let dir = directory.display().to_string();
            let all = ["run", "--node", node, "--dir", &dir].into_iter().chain(words.iter().copied());
            let options = RunOptions::try_parse_from(all.map(str::to_owned).collect::<Vec<_>>()).expect("good options");
            run(options).await.expect_err("it cannot start").log(&directory);
            let log = std::fs::read_to_string(directory.join("log/cluster.log")).expect("a log");
            // The thread that writes for the service may add what was told before.
            assert!(log.lines().any(|line| line.ends_with(&format!("(event {event})"))), "{log}");
        };
        let taken = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = taken.local_addr().expect("an address").to_string();
        check("n1", &["--listen", &address], 1105).await;
        folders.put_store_aside().expect("put aside");
        check("n1", &["--force-quorum"], 1575).await;

        let (identity, kept) = (folders.directory.join("identity.json"), folder.path().join("kept"));
        std::fs::copy(&identity, &kept).expect("copied");
        std::fs::write(&identity, "{").expect("written");
        check("n1", &[], 1090).await;
        std::fs::copy(&kept, &identity).expect("put back");

        // Nobody is there for a minute, which does not have to pass.
        tokio::time::pause();
        check("n2", &["--join", "127.0.0.1:1", "--secret-file", &kept.display().to_string()], 1653).await;
        tokio::time::resume();
        // This one comes so far that the folder is taken until the process ends.
        check("n1", &[], 1057).await;
    }
}
