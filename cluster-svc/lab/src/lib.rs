//! The lab: several nodes on one machine, for demonstrations, tests and study.
//!
//! The lab starts the Cluster service of each node as a separate process, serves the dashboard and the API at one
//! address in front of them, and breaks things on request: it kills nodes, freezes them, cuts their links. Everything
//! it does is an event that clients see. When the lab exits for any reason, so do its nodes:
//!
//! - Each service sees EOF on standard input and takes it as a shutdown of the whole cluster: every group goes offline
//!   in place and returns at the next start.
//! - On Ctrl-C, SIGTERM or terminal hangup, the lab waits for that shutdown, kills whatever does not exit, and removes
//!   its directory if temporary.
//! - On `kill -9` of the lab, the process groups of frozen services are orphaned, so the OS wakes them. The next lab in
//!   the same folder waits for leftover processes.
//!
//! | file | what it does |
//! |---|---|
//! | `bench` | the state of the lab: nodes, links, events |
//! | `folder` | one lab at a time in a folder |
//! | `member` | one node's process: its start and its end |
//! | `orders` | what can be done to the nodes: stop, kill, freeze |
//! | `front`, `proxy`, `stream` | the lab's own address |
//! | `rounds` | polls node status and acts on it |
//! | `partition` | partitions the network |
//! | `storage` | cuts a node off from the quorum device; how a node is started |
//! | `copied` | a folder that is a copy of another lab's |
//! | `samples` | groups to play with |
//! | `discovery` | tells the `cluster` command where the lab is |
#![forbid(unsafe_code)]

mod bench;
mod copied;
mod discovery;
mod folder;
mod front;
mod frozen;
mod libraries;
mod member;
mod options;
mod orders;
mod partition;
mod proxy;
mod rounds;
mod samples;
mod storage;
mod stream;

use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use self::bench::Bench;
use self::folder::Folder;
pub use self::folder::is_running;
pub use self::options::{DEFAULT_PORT, LabError, LabOptions, MOST_NODES, Rebuild};
use cluster_doors::api::Guard;
use cluster_doors::cmrp;
use cluster_doors::{server, service};
use cluster_node::token::Token;

/// How long all nodes may take to become members after their start, before the lab goes on without.
const SETTLE_LIMIT: Duration = Duration::from_secs(20);

/// Tells the user something. Nobody listening any more (`cluster demo | head`) is no reason to stop.
macro_rules! say {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($text)*);
    }};
}
use say;

/// Runs a lab until Ctrl-C or SIGTERM, printing its address when ready. Returns once it has fully stopped.
#[must_use]
pub fn run(options: LabOptions) -> ExitCode {
    service::diagnostics();
    server::open_files::raise();
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("lab: the event loop cannot be created: {error}");
            return ExitCode::FAILURE;
        }
    };
    let result = runtime.block_on(until_told(options));
    runtime.shutdown_background();
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("lab: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn until_told(options: LabOptions) -> Result<(), LabError> {
    let told = |kind| signal(kind).map_err(LabError::Signals);
    let (mut interrupt, mut terminate) = (told(SignalKind::interrupt())?, told(SignalKind::terminate())?);
    // The terminal was closed.
    let mut hang_up = told(SignalKind::hangup())?;
    let lab = tokio::select! {
        lab = RunningLab::new(options) => lab?,
        _ = interrupt.recv() => return Ok(()),
        _ = terminate.recv() => return Ok(()),
        _ = hang_up.recv() => return Ok(()),
    };
    let ready = tokio::select! {
        started = lab.start() => started,
        _ = interrupt.recv() => Ok(false),
        _ = terminate.recv() => Ok(false),
        _ = hang_up.recv() => Ok(false),
    };
    if !matches!(ready, Ok(true)) {
        lab.abandon().await;
        return ready.map(drop);
    }
    let is_announced = lab.bench.options.announce;
    if is_announced {
        discovery::write(lab.url());
    }
    // Before the link: whoever sees it may kill a node at once.
    let samples = match lab.bench.options.samples {
        true => Some(samples::create(&lab.bench).await),
        false => None,
    };
    say!("Wolfden lab: {} at {}", lab.bench.names().join(", "), lab.url());
    say!("dashboard: {}", lab.dashboard());
    if let Some(warning) = cluster_doors::api::missing_page_warning() {
        say!("{warning}");
    }
    say!("directory: {}", lab.bench.directory.display());
    for line in lab.bench.troubles() {
        say!("{line}");
    }
    match samples {
        Some(Ok(text)) => say!("{text}"),
        Some(Err(error)) => say!("the sample groups were not created: {error}"),
        None => {}
    }
    let foreign = &lab.bench.options.foreign;
    match foreign.serve(lab.url().trim_start_matches("http://"), &lab.token().clone().forever()) {
        Ok(Some(served)) => say!("foreign clients at {}: {}", served.address, cmrp::hint(foreign, served)),
        Ok(None) => {}
        Err(error) => say!("{error}"),
    }
    say!("Ctrl-C ends the lab and all its nodes.");
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
        _ = hang_up.recv() => {}
    }
    say!("stopping ...");
    if is_announced {
        discovery::remove();
    }
    tokio::select! {
        () = lab.stop() => {}
        // A second Ctrl-C is impatient.
        _ = interrupt.recv() => lab.abandon().await,
    }
    Ok(())
}

/// A lab: made, then started, then stopped or abandoned.
pub struct RunningLab {
    bench: Arc<Bench>,
    guard: Guard,
    listener: Mutex<Option<TcpListener>>,
    url: String,
}

impl RunningLab {
    /// Takes the address and the directory. No process is started yet.
    ///
    /// # Errors
    /// [`LabError`].
    pub async fn new(options: LabOptions) -> Result<RunningLab, LabError> {
        let folder = Folder::take(options.dir.as_deref()).await?;
        if let Some(told) = copied::look(&folder.path, options.as_copy)? {
            say!("{told}");
        }
        let listener = listen(options.port).await?;
        let address = listener.local_addr().map_err(LabError::Listen)?;
        let url = format!("http://{address}");
        folder.tell(&url, false)?;
        let bench = Arc::new(Bench::new(options, folder, url.clone())?);
        let guard = front::guard(&bench, address.port());
        Ok(RunningLab { bench, guard, listener: Mutex::new(Some(listener)), url })
    }

    /// Starts the nodes and the front; returns when the nodes are members, or after a time-out. False when it was
    /// called before. After an error, or when it is aborted, [`RunningLab::abandon`] ends what was started.
    ///
    /// # Errors
    /// [`LabError`].
    pub async fn start(&self) -> Result<bool, LabError> {
        let Some(listener) = self.listener.lock().unwrap_or_else(PoisonError::into_inner).take() else {
            return Ok(false);
        };
        let bench = &self.bench;
        tokio::spawn(rounds::run(Arc::clone(bench)));
        member::start_all(bench).await?;
        let routes = front::routes(Arc::clone(bench), &self.guard);
        tokio::spawn(async move {
            // It serves until the process ends: nobody tells it to.
            if let Err(error) = server::serve(listener, routes, watch::channel(false).1).await {
                tracing::error!("the API of the lab has stopped: {error}");
            }
        });
        if tokio::time::timeout(SETTLE_LIMIT, rounds::until_up(bench)).await.is_err() {
            bench.tell_warning("not every node has become a member yet; see their logs".into(), None);
        }
        Ok(true)
    }

    /// Where the dashboard and the API are.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// A link that opens the dashboard in a browser, once.
    #[must_use]
    pub fn dashboard(&self) -> String {
        self.guard.link(&self.url)
    }

    /// The token for the front and nodes.
    #[must_use]
    pub fn token(&self) -> &Token {
        &self.bench.token
    }

    /// Stops the cluster gracefully, kills whatever does not exit, and removes a temporary directory.
    pub async fn stop(&self) {
        // Who starts a lab here meanwhile waits instead of being refused.
        if let Err(error) = self.bench.folder.tell(&self.url, true) {
            tracing::warn!("{error}");
        }
        self.bench.stop_all().await;
        self.abandon().await;
    }

    /// Kills everything that is left, and removes a temporary directory.
    pub async fn abandon(&self) {
        self.bench.kill_all().await;
        self.bench.folder.release();
    }
}

/// The wanted port, or another one when it is taken.
async fn listen(port: u16) -> Result<TcpListener, LabError> {
    match TcpListener::bind(("127.0.0.1", port)).await {
        Ok(listener) => Ok(listener),
        Err(error) if port != 0 && error.kind() == std::io::ErrorKind::AddrInUse => {
            say!("port {port} is taken, so the lab takes another one");
            TcpListener::bind(("127.0.0.1", 0)).await.map_err(LabError::Listen)
        }
        Err(error) => Err(LabError::Listen(error)),
    }
}
