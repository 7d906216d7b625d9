//! The lab: several nodes on one machine, for demonstrations, tests and study.
//!
//! The lab starts the Cluster service of each node as a separate process, serves the dashboard and
//! the API at one address in front of them, and breaks things on request: it kills nodes, freezes
//! them, cuts their links. Everything it does is an event that clients see. When the lab exits for
//! any reason, so do its nodes:
//!
//! - Each service sees EOF on standard input and takes it as a shutdown of the whole cluster: every
//!   group goes offline in place and returns at the next start.
//! - On Ctrl-C, SIGTERM, terminal hangup or `POST /lab/end`, the lab waits for that shutdown, kills
//!   whatever does not exit, and removes its directory if temporary.
//! - If its folder is deleted or moved, the lab kills the nodes at once, and no longer touches that
//!   path.
//! - On `kill -9` of the lab, the process groups of frozen services are orphaned, so the OS wakes
//!   them. The next lab in the same folder waits for leftover processes.
//!
//! The modules form layers: none uses a module that comes before it in this table.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `routes` | the lab's own HTTP server |
//! | `reset` | prepares the lab for the next class |
//! | `upgrade` | converts the files of an earlier release |
//! | `samples`, `client` | the demo's servers, and the client that the dashboard shows |
//! | `documents` | applies and exports configuration documents |
//! | `faults` | injects a fault into nodes, links, sites or storage |
//! | `processes` | starts and stops the processes of the nodes |
//! | `nodes` | polls the running nodes, and sends them their cut links |
//! | `discovery` | tells the `cluster` command where the lab is |
//! | `state` | the nodes, the active faults and the events of the lab |
//! | `machines` | gives each node its own network and host name |
//! | `description` | the user's file, and the document from which a new lab is created |
//! | `folder` | the lab's files, and the lock on them |
//! | `banner`, `emulation`, `detach` | what a starting lab prints, and a lab in the background |
//! | `error`, `options`, `installation` | why a lab does not run, how it is started, and Wolfden's own files |
#![forbid(unsafe_code)]

mod banner;
mod client;
mod description;
mod detach;
mod discovery;
mod documents;
mod emulation;
mod error;
pub mod faults;
mod folder;
mod installation;
pub mod machines;
mod nodes;
mod options;
mod processes;
mod reset;
mod routes;
mod samples;
mod state;
mod upgrade;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use wolfden_api::Refusal;
use wolfden_node::clock::Clock;
use wolfden_node::security::api_tls;
use wolfden_node::security::api_token::Token;
use wolfden_node::security::certificate_authority::{self, CertificateAuthority};
use wolfden_server::http;
use wolfden_server::http::PlainHttp;
use wolfden_server::rest::Authenticator;
use wolfden_server::rest::exposure::Exposure;
use wolfden_server::startup::init_tracing;
use wolfden_sim::fault::Fault;
use wolfden_view::wait::{Goal, Progress, Wait, timeout_error};

use self::client::ClientSlot;
pub use self::client::cuts::{cut_between_programs, runs_program};
pub use self::client::lookup::{
    MovedData, PropertiesError, check_disk_use, client_disks, client_properties, moved_data,
    offline_ms,
};
pub use self::client::{ClientFindings, disk_use};
pub use self::description::check_nodes_and_subnets;
pub use self::description::lab_file::LabFile;
pub use self::detach::{DetachedLab, start_detached};
pub use self::discovery::{LabRecord, known_folders, running_labs};
pub use self::documents::apply::{Application, ApplyError};
pub use self::documents::edit::Edit;
pub use self::documents::update::UpdateError;
use self::documents::{creation, surroundings, update};
pub use self::error::{LabError, NameError, NodeFailure};
pub use self::folder::applied_file::{accepted_findings, remember_secrets, stated_secrets};
use self::folder::lab_dir::LabDir;
pub use self::folder::lab_dir::{delete_stopped, has_cluster, is_running};
pub use self::folder::node_list::node_folders;
pub use self::folder::source_file::{Overrides, SourceFile};
pub use self::folder::starting_document::starting_name;
use self::folder::{copy_detection, starting_document};
pub use self::installation::find_built_library;
use self::nodes::arbitration_observer::RecordReader;
use self::nodes::{evictions, health, history, separation, settling, status_poll};
pub use self::options::{DEFAULT_PORT, LabOptions, MAX_DISKS, MAX_NODES, Rebuild};
pub use self::processes::actions::is_start_failure;
pub use self::processes::node_services::command_on;
use self::processes::{actions, membership, startup};
use self::routes::cloud_witness;
use self::state::LabState;

/// How long a starting lab waits for the cluster to say what it emulates.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a starting lab waits for all nodes to become members.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(20);
/// A detached lab waits longer, because its caller is probably a script that needs all nodes.
const DETACHED_STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

/// Prints a line for the user. A closed standard output (`cluster demo | head`) is ignored.
macro_rules! print_line {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($text)*);
    }};
}
use print_line;

/// Runs a lab until Ctrl-C, SIGTERM or `POST /lab/end`, printing its address when ready. Returns
/// once it has fully stopped.
pub fn run(options: LabOptions) -> ExitCode {
    init_tracing();
    http::open_file_limit::raise_limit();

    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("lab: the event loop cannot be created: {error}");
            return ExitCode::FAILURE;
        }
    };

    let result =
        wolfden_os::extras::with_orphan_reaper(|| runtime.block_on(run_until_signal(options)));
    runtime.shutdown_background();
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("lab: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Starts a lab and runs it until a signal or `POST /lab/end` arrives, or its folder disappears.
/// The nodes are stopped gracefully only if startup has completed and the folder still exists;
/// otherwise they are killed.
async fn run_until_signal(options: LabOptions) -> Result<(), LabError> {
    if options.is_detached {
        detach::leave_session()?;
    }

    let listen_for = |kind| signal(kind).map_err(LabError::Signals);
    let mut interrupt = listen_for(SignalKind::interrupt())?;
    let mut terminate = listen_for(SignalKind::terminate())?;
    // The terminal was closed.
    let mut hang_up = listen_for(SignalKind::hangup())?;
    let stops_on_hang_up = !options.ignores_hang_up;

    let lab = tokio::select! {
        lab = RunningLab::new(options) => lab?,
        _ = interrupt.recv() => return Ok(()),
        _ = terminate.recv() => return Ok(()),
        _ = hang_up.recv(), if stops_on_hang_up => return Ok(()),
    };

    let mut end_request = lab.state.end_request.subscribe();
    // `Ok(false)` means that a signal interrupted the startup.
    let ready = tokio::select! {
        started = lab.start() => started,
        () = lab.state.folder.wait_until_gone() => {
            Err(LabError::FolderGone(lab.state.directory.clone()))
        }
        _ = interrupt.recv() => Ok(false),
        _ = terminate.recv() => Ok(false),
        _ = hang_up.recv(), if stops_on_hang_up => Ok(false),
    };
    if !matches!(ready, Ok(true)) {
        // A lab whose document was refused would be refused again at every start.
        if lab.state.is_first_run && matches!(ready, Err(LabError::Configuration(_))) {
            actions::kill_all(&lab.state).await;
            if let Err(error) = lab.state.folder.delete_new_entries() {
                tracing::warn!("{error}");
            }
        }
        lab.abandon().await;
        return ready.map(drop);
    }

    if lab.state.options.announce {
        discovery::announce(&lab.state);
    }
    let reported = print_banner(&lab).await;
    if reported.is_ok() {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hang_up.recv(), if stops_on_hang_up => {}
            _ = end_request.changed() => {}
            () = lab.state.folder.wait_until_gone() => {}
        }
    }

    if lab.state.folder.is_gone() {
        lab.abandon().await;
        return Err(LabError::FolderGone(lab.state.directory.clone()));
    }

    print_line!("stopping ...");
    tokio::select! {
        () = lab.stop() => {}
        // A second Ctrl-C kills everything at once.
        _ = interrupt.recv() => lab.abandon().await,
    }
    reported
}

/// The client that the lab in `directory` runs, if its file can be read.
#[must_use]
pub fn stored_client(directory: &std::path::Path) -> Option<wolfden_config::ClientCommand> {
    folder::client_file::load(directory).ok()?
}

/// The folders with the contents of the disks of the lab in `directory`.
#[must_use]
pub fn disks_of(directory: &std::path::Path) -> Vec<std::path::PathBuf> {
    let entries = std::fs::read_dir(clusres::environment::disks_dir(&directory.join("shared")))
        .into_iter()
        .flatten();
    entries.flatten().map(|entry| entry.path()).collect()
}

/// Prints the state of the lab, and how to use and stop it.
async fn print_banner(lab: &RunningLab) -> Result<(), LabError> {
    let LabOptions {
        open_browser, profile, third_party_clients, cluster_name, is_detached, ..
    } = &lab.state.options;
    let is_updated = update::is_due(&lab.state)?;
    let update = update_lab(lab).await;
    let reports_roles = lab.is_new || (is_updated && !health::quorate_apis(&lab.state).is_empty());
    if is_updated && reports_roles && update.is_ok() && lab.state.options.wait.is_none() {
        creation::wait_for_groups(&lab.state).await;
    }
    // The clients start before the link is printed: whoever sees the link may kill a node at once.
    lab.start_client();
    let failure = match &update {
        Ok(_) => wait_for_start(&lab.state).await.err().map(|failure| failure.message),
        Err(error) => Some(error.to_string()),
    };

    let mut remarks = upgrade::take_report(&lab.state).await;
    remarks.extend(update.unwrap_or_default().lines().map(str::to_owned));
    let is_demo = samples::is_demo(&lab.state);
    if is_demo {
        remarks.extend(samples::start_client(&lab.state, &lab.client).await);
    }
    if reports_roles {
        remarks.extend(creation::describe_missing_roles(&lab.state).await.unwrap_or_default());
    }

    print_line!(
        "Wolfden is running a failover cluster on this computer: {}.",
        lab.state.member_names().join(", ")
    );
    if let Ok(Ok(cluster)) =
        tokio::time::timeout(DESCRIBE_TIMEOUT, lab.state.rest.cluster().into_future()).await
    {
        for line in emulation::describe(&cluster, *profile) {
            print_line!("{line}");
        }
    }

    remarks.extend(wolfden_server::rest::dashboard_notice().map(str::to_owned));
    remarks.extend(lab.state.failure_messages());
    remarks.extend(lab.state.state().remarks.iter().map(|text| format!("warning: {text}")));
    for name in startup::left_stopped(&lab.state) {
        remarks.push(format!(
            "{name} stays stopped because of --nodes; start it with `cluster node start {name}`"
        ));
    }
    let name = lab.state.cluster_name();
    if cluster_name.as_ref().is_some_and(|wanted| !wolfden_api::names::same(wanted, &name)) {
        remarks.push(format!(
            "--name applies only to a new cluster, but this folder already contains {name}; see \
             `cluster rename`"
        ));
    }

    match third_party_clients
        .serve(lab.url().trim_start_matches("http://"), &lab.token().clone().into_watch())
    {
        Ok(Some(served)) => remarks.push(format!(
            "MS-CMRP clients, such as Samba's rpcclient, connect to {}",
            served.address
        )),
        Ok(None) => {}
        Err(error) => remarks.push(error.to_string()),
    }

    if let Some(address) =
        lab.state.options.exposure.listen.filter(|address| !address.is_loopback())
    {
        remarks.push(format!(
            "The dashboard listens on {address} without encryption. Keep its port off untrusted \
             networks."
        ));
    }

    if *open_browser
        && let Err(error) = banner::open_in_browser(&lab.state.directory, &lab.authenticator)
    {
        remarks.push(format!("Could not start a browser ({error}). Open the link manually."));
    }

    let hints = banner::usage_hints(&lab.dashboard_url(), is_demo);
    for line in remarks.iter().chain(&hints) {
        print_line!("{line}");
    }

    if !is_detached {
        if let Some(failure) = failure {
            return Err(LabError::NotStarted(failure));
        }
        print_line!("Press Ctrl-C to stop the cluster.");
        return Ok(());
    }

    let program = banner::program_name();
    // Unlike the cluster's name, the address is unique and cannot change while the lab runs.
    let url = lab.url();
    print_line!("The lab is running in the background. To stop it: {program} --cluster {url} down");
    let detached = DetachedLab {
        name,
        url: lab.url().to_owned(),
        directory: lab.state.directory.display().to_string(),
        process_id: std::process::id(),
        dashboard: lab.dashboard_url(),
        failure,
    };
    detach::report_ready(&detached, &lab.state.directory)
}

/// With `--wait`, waits until the cluster has settled and the file's client has succeeded. Fails if a
/// resource has failed.
async fn wait_for_start(lab: &LabState) -> Result<(), Refusal> {
    let Some(seconds) = lab.options.wait else { return Ok(()) };
    let wait = settling::wait_for_nodes(lab, Vec::new(), Goal::NoFailure);
    let progress = settling::finish(lab, &wait, Duration::from_secs(seconds.into())).await;
    if !progress.waiting_for.is_empty() {
        return Err(timeout_error(seconds.into(), &progress.waiting_for));
    }
    progress.failure.map_or(Ok(()), Err)
}

/// Brings the lab up to date, and returns a report. Without quorum, that continues in the background.
async fn update_lab(lab: &RunningLab) -> Result<String, UpdateError> {
    let (state, is_new) = (Arc::clone(&lab.state), lab.is_new);
    health::poll_health(&state).await;
    if !health::quorate_apis(&state).is_empty() {
        return update::run(&state, is_new).await;
    }

    let report = if update::is_due(&state)? {
        "The lab updates its settings and starts its roles once it has quorum."
    } else {
        ""
    };
    tokio::spawn(async move {
        if let Err(error) = update::run(&state, is_new).await {
            state.emit_warning(format!("the lab was not updated: {error}"), None);
        }
    });
    Ok(report.to_owned())
}

/// A handle to a lab. Create it, start it, and finally either stop or abandon it.
pub struct RunningLab {
    state: Arc<LabState>,
    /// The cluster is created by this run.
    is_new: bool,
    client: ClientSlot,
    authenticator: Authenticator,
    listeners: Mutex<Option<Vec<TcpListener>>>,
    url: String,
}

impl RunningLab {
    /// Binds the lab's address and locks its directory. No process is started yet.
    ///
    /// # Errors
    /// [`LabError`].
    pub async fn new(options: LabOptions) -> Result<RunningLab, LabError> {
        let folder = LabDir::acquire(options.dir.as_deref()).await?;
        upgrade::convert_files(&folder.path)?;
        if let Some(message) = copy_detection::fork_if_copied(&folder.path, options.as_copy)? {
            print_line!("{message}");
        }
        folder.wait_for_orphans().await;

        let listeners = listen(options.port, &options.exposure).await?;
        let port = listeners[0].local_addr().map_err(LabError::Listen)?.port();
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let url = format!("http://{address}");
        // `false` records that the lab is not stopping.
        folder.write_holder(&url, false)?;

        let state = Arc::new(LabState::new(options, folder, url.clone())?);
        let authority = CertificateAuthority::from_secret(&state.token.secret)
            .pem(&[address.ip()], Clock::start().wall_time());
        let path = state.directory.join(certificate_authority::FILE_NAME);
        wolfden_os::private_files::replace(&path, authority)
            .map_err(|error| LabError::Directory { path, error })?;

        let authenticator = routes::authenticator(&state, address.port());
        Ok(RunningLab {
            is_new: starting_document::is_incomplete(&state.directory),
            state,
            client: ClientSlot::default(),
            authenticator,
            listeners: Mutex::new(Some(listeners)),
            url,
        })
    }

    /// Starts the nodes and the lab's server, and waits until the nodes are members or a timeout
    /// expires. A new cluster is then configured. Returns false if the lab was already started. If
    /// this call fails or is cancelled, call [`RunningLab::abandon`] to kill what was started.
    ///
    /// # Errors
    /// [`LabError`].
    pub async fn start(&self) -> Result<bool, LabError> {
        let Some(listeners) = self.listeners.lock().unwrap_or_else(PoisonError::into_inner).take()
        else {
            return Ok(false);
        };

        let state = &self.state;
        let records = RecordReader::create(state)
            .map_err(|error| LabError::Directory { path: state.directory.clone(), error })?;
        tokio::spawn(status_poll::run(Arc::clone(state), records));
        let lab = Arc::clone(state);
        tokio::spawn(async move { lab.addresses.serve().await });
        cloud_witness::resume(state)
            .map_err(|error| LabError::Directory { path: state.directory.clone(), error })?;

        // A new cluster is configured before its roles exist.
        let must_hold = update::is_due(state)? && !self.is_new;
        let hold = if must_hold { update::hold_roles } else { update::remove_hold };
        hold(&state.directory)
            .map_err(|error| LabError::Directory { path: state.directory.clone(), error })?;
        state.is_setting_up.send_replace(self.is_new || must_hold);

        let named_members = startup::named_members(state);
        separation::start(state).await;
        startup::start_all(state).await?;

        let routes = routes::routes(Arc::clone(state), self.client.clone(), &self.authenticator);
        let tls = api_tls::acceptor(state.token.clone().into_watch(), Ipv4Addr::LOCALHOST.into());
        let plain_http = if state.options.exposure.listen.is_some() {
            PlainHttp::Anywhere
        } else {
            PlainHttp::LoopbackOnly
        };
        for listener in listeners {
            // The server runs until the process exits, because shutdown is never signalled.
            let serving = http::serve_with_tls(
                listener,
                Some(tls.clone()),
                plain_http,
                routes.clone(),
                watch::channel(false).1,
            );
            tokio::spawn(async move {
                if let Err(error) = serving.await {
                    tracing::error!("the lab API has stopped: {error}");
                }
            });
        }

        let timeout =
            if state.options.is_detached { DETACHED_STARTUP_TIMEOUT } else { STARTUP_TIMEOUT };
        let mut are_all_up = startup::wait_for_members(state, timeout).await;
        if are_all_up && !named_members.is_empty() {
            membership::readmit(state, named_members).await;
            are_all_up = startup::wait_for_members(state, timeout).await;
        }
        if !are_all_up {
            let text = "some nodes have not joined yet; see their logs";
            state.emit_warning(text.into(), None);
            if state.options.is_detached {
                eprintln!("lab: {text}");
            }
        }

        if self.is_new
            && let Err(error) = creation::configure(state, &state.document).await
        {
            if state.is_first_run {
                return Err(error);
            }
            // This folder may hold data, so the lab must remain usable.
            eprintln!("lab: {error}");
            let _ = starting_document::mark_complete(&state.directory);
        }
        state.is_setting_up.send_replace(must_hold);
        // With `--wait`, the caller waits for longer or shorter, and reports the result.
        if self.is_new && state.options.wait.is_none() {
            creation::wait_for_groups(state).await;
        }
        // A link that loses messages would have disturbed the start.
        nodes::configuration::refresh_sites(state).await;
        surroundings::load_sites(state)
            .await
            .map_err(|refusal| LabError::Configuration(refusal.message))?;

        tokio::spawn(history::collect_in_background(Arc::clone(state)));
        tokio::spawn(history::record_stalls(Arc::clone(state)));
        Ok(true)
    }

    /// Runs the client of the lab's file, if it has one, until the lab stops.
    pub fn start_client(&self) {
        tokio::spawn(client::command::run(Arc::downgrade(&self.state), self.client.clone()));
    }

    /// Whether each node has its own network and host name.
    #[must_use]
    pub fn is_separate(&self) -> bool {
        self.state.switch.get().is_some()
    }

    /// Waits until the client has made a new request, and has tried to read all its writes back.
    pub async fn check_client(&self) {
        client::command::check(&self.client).await;
    }

    /// `None` in a lab without a client.
    #[must_use]
    pub fn client_findings(&self) -> Option<ClientFindings> {
        self.client.get().map(|client| client.findings())
    }

    /// Injects a fault, or undoes one.
    ///
    /// # Errors
    /// A lab has no such fault, or it cannot happen now, like the thaw of a node that is not
    /// frozen.
    pub async fn inject(&self, fault: &Fault) -> Result<(), Refusal> {
        faults::inject(&self.state, fault).await
    }

    /// Where the log stands. Pass it to [`Wait::after`] once a fault has been injected.
    pub async fn version(&self) -> Option<wolfden_engine::StateVersion> {
        settling::version(&self.state).await
    }

    /// What is still pending for `wait`, or its verdict. The times in `wait` are those of the lab's
    /// clock.
    pub async fn progress(&self, wait: &Wait) -> Progress {
        settling::finish(&self.state, wait, Duration::ZERO).await
    }

    /// The names of the nodes that are members, in order.
    #[must_use]
    pub fn node_names(&self) -> Vec<String> {
        self.state.member_names()
    }

    /// Where the dashboard and the API are.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// A single-use link that opens the dashboard in a browser.
    #[must_use]
    pub fn dashboard_url(&self) -> String {
        self.authenticator.create_link(&self.authenticator.dashboard_origin())
    }

    /// The file of the lab's clock, for [`wolfden_os::lab_clock::LabClock::open`].
    #[must_use]
    pub fn clock_path(&self) -> &std::path::Path {
        self.state.clock_keeper.path()
    }

    /// The token for the lab's server and the nodes.
    #[must_use]
    pub fn token(&self) -> &Token {
        &self.state.token
    }

    /// Stops the cluster gracefully, kills whatever does not exit, and removes a temporary
    /// directory.
    pub async fn stop(&self) {
        // Mark this lab as stopping, so that another lab that starts in this folder waits instead
        // of being refused.
        if let Err(error) = self.state.folder.write_holder(&self.url, true) {
            tracing::warn!("{error}");
        }
        evictions::refresh_evictions(&self.state).await;
        self.state.state().is_stopping = true;
        actions::stop_all(&self.state).await;
        self.abandon().await;
    }

    /// Kills everything that is left, and removes a temporary directory.
    pub async fn abandon(&self) {
        actions::kill_all(&self.state).await;
        if let Some(switch) = self.state.switch.get() {
            switch.kill().await;
        }
        let request = self.state.end_request.borrow().unwrap_or_default();
        if request.delete
            && !self.state.folder.is_gone()
            && let Err(error) = self.state.folder.delete(request.keep_disks)
        {
            tracing::warn!("{error}");
        }
        discovery::withdraw(&self.state);
        self.state.folder.release();
    }
}

/// Listens at the exposed address, if any, and always on 127.0.0.1, where the `cluster` command
/// looks for the lab.
async fn listen(port: u16, exposure: &Exposure) -> Result<Vec<TcpListener>, LabError> {
    if *exposure == Exposure::default() {
        return Ok(vec![listen_on_loopback(port).await?]);
    }

    // A proxy or a published port expects this port, so no other one will do.
    let bind = async |address| {
        TcpListener::bind(address).await.map_err(|error| LabError::ListenAt { address, error })
    };
    let localhost = IpAddr::V4(Ipv4Addr::LOCALHOST);
    let host = exposure.listen.unwrap_or(localhost);
    let exposed = bind(SocketAddr::new(host, port)).await?;
    if host.is_unspecified() || host == localhost {
        return Ok(vec![exposed]);
    }

    let port = exposed.local_addr().map_err(LabError::Listen)?.port();
    Ok(vec![exposed, bind(SocketAddr::new(localhost, port)).await?])
}

/// Listens on this port of 127.0.0.1, or on a free one if it is taken.
async fn listen_on_loopback(port: u16) -> Result<TcpListener, LabError> {
    match TcpListener::bind(("127.0.0.1", port)).await {
        Ok(listener) => Ok(listener),
        Err(error) if port != 0 && error.kind() == std::io::ErrorKind::AddrInUse => {
            print_line!("port {port} is in use, so the lab will use another port");
            TcpListener::bind(("127.0.0.1", 0)).await.map_err(LabError::Listen)
        }
        Err(error) => Err(LabError::Listen(error)),
    }
}
