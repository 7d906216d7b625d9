//! A node's Wine session: one keeper process (`wine world`) that creates the prefix and keeps it
//! running.
//!
//! Wine runs background programs for each prefix (wineserver, services.exe). They inherit the first
//! program's open files, so that must not be a monitor: anything holding a monitor's lock is killed
//! with it. Instead it is the keeper described in [`launch`], with its own lock. It exits on EOF on
//! standard input, which the service keeps open, so however the service exits, the session ends
//! once the last monitor is gone.
//!
//! If a session dies (say the wineserver is killed), so do its monitors. Leftover processes are
//! killed, and the next monitor, or any other Windows program of the node, starts a new session.
//!
//! The *prefix* is the folder in which Wine stores its Windows files and registry. The *ready file*
//! exists while the session can be used, and new monitors wait for that file.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use resmon::wine_session::{KeeperLine, START_SIGNAL, failure_file, ready_file};
use tokio::io::{AsyncBufReadExt, AsyncRead, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Notify, oneshot, watch};
use wolfden_engine::state::ClusterState;
use wolfden_os::atomic_files::replace_without_sync;

use super::installation::Installation;
use super::launch::{self, SESSION_START_TIMEOUT};
use super::{prefix, session_updates};
use crate::fencing::MonitorLock;
use crate::inbox::Inbox;
use crate::log::{LogWriter, for_each_line};
use crate::security::cluster_secret::SECRET_VARIABLE;
use crate::security::umask;
use crate::watchdog::ProcessTree;

/// How often the keeper's heartbeat is checked, and how many checks in a row may miss it.
const HEARTBEAT_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const MAX_MISSED_HEARTBEATS: u32 = 3;

/// How long a session's leftover processes may outlive it before they are killed.
const GRACE: Duration = Duration::from_millis(500);

/// How long Wine may take to save its registry and exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(4);

/// How Wine marks a string that a program has given to ReportEvent.
const REPORTED_EVENT: &str = ":eventlog:ReportEvent";

/// What a Wine session is started with.
#[derive(Clone)]
pub(crate) struct WineSessionConfig {
    pub(crate) executable: PathBuf,
    pub(crate) installation: Installation,
    pub(crate) prefix: PathBuf,
    /// Where bare names of DLLs are looked for.
    pub(crate) directories: Vec<PathBuf>,
    pub(crate) run_dir: PathBuf,
    /// The folder of this node's mount points.
    pub(crate) mount_dir: PathBuf,
    pub(crate) node: String,
    /// Where the programs of the session reach this node.
    pub(crate) api_address: String,
    /// Changes whenever the cluster state may have.
    pub(crate) changed: watch::Receiver<u64>,
    pub(crate) log: LogWriter,
}

/// A handle to a started Wine session.
#[derive(Clone)]
pub(crate) struct WineSession {
    pub(crate) tree: ProcessTree,
    shared: Arc<Shared>,
}

struct Shared {
    state: Mutex<State>,
    stop: Notify,
}

struct State {
    has_exited: bool,
    last_error: Option<String>,
    /// Heartbeats received from the keeper since it was ready.
    heartbeats: u64,
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the Wine session reports to the node's task.
pub enum WineEvent {
    /// A process of this node is waiting for the session to start.
    Wanted,
    /// The session needs the current cluster state.
    StateWanted(oneshot::Sender<Arc<ClusterState>>),
    /// This key of a registry checkpoint has changed in Wine's registry.
    KeyChanged(String),
    /// Everything that Wine ran for this node has exited.
    Exited,
}

/// Passes the requests of the node's other processes to start the session on to `inbox`, as long as
/// the node runs. Called once for each start of the Cluster service.
pub(crate) fn listen_for_start_requests(run_dir: &Path, inbox: Inbox<WineEvent>, log: &LogWriter) {
    // A node that was killed leaves its ready file behind.
    clear_ready(run_dir);
    let mut requests = match signal(SignalKind::from_raw(START_SIGNAL.as_raw())) {
        Ok(requests) => requests,
        Err(error) => {
            log.error("RHS", format!("cannot start Wine for Windows programs: {error}"));
            return;
        }
    };

    tokio::spawn(async move {
        while requests.recv().await.is_some() && inbox.send(WineEvent::Wanted).await {}
    });
}

/// Reports to the processes that wait for the session why it failed to start.
pub(crate) fn report_failure(run_dir: &Path, reason: &str) {
    // If the write fails, the processes wait until their timeout.
    let _ = replace_without_sync(&failure_file(run_dir), reason.as_bytes());
}

impl WineSessionConfig {
    /// Sets the environment variables for the `wine` subcommands.
    pub(crate) fn apply_env(&self, command: &mut Command) {
        let ready = ready_file(&self.run_dir);
        command.envs(launch::environment(
            &self.node,
            &self.installation,
            &self.prefix,
            &self.directories,
            &ready,
        ));
        command.env(clusres::storage::mounts::MOUNT_DIR_VARIABLE, &self.mount_dir);
    }
}

impl WineSession {
    /// Starts a session. `file` is the locked file of `lock`, which the process inherits; `inbox`
    /// is notified when all its processes are gone.
    pub(crate) fn start(
        config: WineSessionConfig,
        lock: MonitorLock,
        file: std::fs::File,
        inbox: Inbox<WineEvent>,
    ) -> std::io::Result<WineSession> {
        clear_ready(&config.run_dir);
        crate::monitors::own_files::share_wine_cache();
        let mut command = Command::from(wolfden_os::machine_entry::command(&config.executable));
        config.apply_env(&mut command);
        let mut child = command
            .args([launch::SUBCOMMAND, "world"])
            .envs([lock.env_marker()])
            .env_remove(SECRET_VARIABLE)
            .env_remove(wolfden_client::token::TOKEN_VARIABLE)
            .envs(umask::user_umask_env())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        drop(file);

        lock.add_to_cgroup(child.id().unwrap_or(0), &config.log);
        let tree = lock.process_tree(child.id().unwrap_or(0));

        let state = State { has_exited: false, last_error: None, heartbeats: 0 };
        let shared = Arc::new(Shared { state: Mutex::new(state), stop: Notify::new() });
        let stdin = child.stdin.take();
        tokio::spawn(supervise(config, lock, child, stdin, Arc::clone(&shared), inbox));
        Ok(WineSession { tree, shared })
    }

    /// Whether all its processes are gone.
    pub(crate) fn has_exited(&self) -> bool {
        self.shared.state().has_exited
    }

    /// The keeper's last error output, if it has not become ready since.
    pub(crate) fn last_error(&self) -> Option<String> {
        self.shared.state().last_error.clone()
    }

    /// Asks the session to end.
    pub(crate) fn stop(&self) {
        self.shared.stop.notify_one();
    }
}

/// Waits until a stop is requested, or until the keeper (`child`) exits, takes too long to start or
/// stops sending heartbeats. Then stops all processes of the session, and sends `WineEvent::Exited`
/// once they are gone.
async fn supervise(
    config: WineSessionConfig,
    lock: MonitorLock,
    mut child: Child,
    stdin: Option<ChildStdin>,
    shared: Arc<Shared>,
    inbox: Inbox<WineEvent>,
) {
    let output = child.stdout.take();
    let output_reader = tokio::spawn(serve_keeper(
        config.clone(),
        stdin,
        output,
        Arc::clone(&shared),
        inbox.clone(),
    ));
    let event_reader = tokio::spawn(log_reported_events(child.stderr.take(), config.log.clone()));

    let start_timeout = async {
        tokio::time::sleep(SESSION_START_TIMEOUT).await;
        if !ready_file(&config.run_dir).exists() {
            return;
        }
        std::future::pending::<()>().await;
    };
    let reason = tokio::select! {
        exit = child.wait() => match exit {
            Ok(status) => format!("ended ({status})"),
            Err(_) => "ended".to_owned(),
        },
        () = shared.stop.notified() => "is no longer needed".to_owned(),
        () = start_timeout => "did not get ready".to_owned(),
        () = wait_for_heartbeat_loss(&shared) => {
            "does not answer: its wineserver is gone".to_owned()
        }
    };

    let was_ready = ready_file(&config.run_dir).exists();
    clear_ready(&config.run_dir);
    config.log.info("RHS", format!("the Wine session of this node {reason}"));
    stop_wineserver(&config).await;

    // The keeper may have exited already.
    let _ = child.start_kill();
    let _ = child.wait().await;
    lock.wait_until_gone(GRACE, &config.log).await;
    output_reader.abort();
    event_reader.abort();

    // The session may have become ready while it was being stopped.
    clear_ready(&config.run_dir);
    if !was_ready {
        let last_error = shared.state().last_error.clone();
        report_failure(&config.run_dir, &last_error.unwrap_or_else(|| format!("it {reason}")));
    }
    shared.state().has_exited = true;
    // Ignored if the node has stopped.
    inbox.send(WineEvent::Exited).await;
}

/// Handles the keeper's output until it ends, and keeps the session current from the time that its
/// prefix exists.
async fn serve_keeper(
    config: WineSessionConfig,
    stdin: Option<ChildStdin>,
    output: Option<ChildStdout>,
    shared: Arc<Shared>,
    inbox: Inbox<WineEvent>,
) {
    let (Some(stdin), Some(output)) = (stdin, output) else { return };
    let token = wolfden_os::random::token();
    let has_started = Notify::new();
    let (syncs, requested_syncs) = watch::channel(0);

    let updates = async {
        has_started.notified().await;
        // When `keep_current` returns, it closes standard input, and the keeper exits.
        match session_updates::keep_current(&config, stdin, token.clone(), requested_syncs, &inbox)
            .await
        {
            Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
                log_error(
                    &config,
                    &shared,
                    format!("{} cannot be kept current: {error}", config.prefix.display()),
                );
            }
            Ok(()) | Err(_) => {}
        }
    };

    let lines = async {
        let mut lines = BufReader::new(output).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            match KeeperLine::parse(&line) {
                KeeperLine::Ready => has_started.notify_one(),
                KeeperLine::Listening(port) => {
                    shared.state().last_error = None;
                    mark_ready(&config, &format!("{port} {token}"));
                }
                KeeperLine::Alive => shared.state().heartbeats += 1,
                KeeperLine::Sync(number) => syncs.send_modify(|last| *last = number),
                KeeperLine::Changed(key) => {
                    // Heartbeats must not wait for a full inbox. A key is reported once until it
                    // has been read.
                    let inbox = inbox.clone();
                    tokio::spawn(async move { inbox.send(WineEvent::KeyChanged(key)).await });
                }
                KeeperLine::Text(text) => log_error(&config, &shared, text),
            }
        }
    };

    tokio::join!(updates, lines);
}

fn log_error(config: &WineSessionConfig, shared: &Shared, text: String) {
    config.log.info("RHS", format!("Wine: {text}"));
    shared.state().last_error = Some(text);
}

/// Logs the strings that the services of the session give to ReportEvent. They inherit the keeper's
/// standard error.
async fn log_reported_events(output: Option<impl AsyncRead + Unpin>, log: LogWriter) {
    let Some(output) = output else { return };
    for_each_line(output, |line| {
        // The marker is followed by A or W, and then by the string as a C literal.
        if let Some((_, text)) =
            line.split_once(REPORTED_EVENT).and_then(|(_, rest)| rest.split_once(' '))
        {
            log.info("RHS", format!("ReportEvent of a service: {}", text.trim_start_matches('L')));
        }
    })
    .await;
}

/// Completes when the keeper's heartbeats stop. Needed because programs outlive a dead wineserver
/// until they call it. Several misses are required, because this service may have been frozen
/// itself.
async fn wait_for_heartbeat_loss(shared: &Shared) {
    let mut last = 0;
    let mut misses = 0;
    while misses < MAX_MISSED_HEARTBEATS {
        tokio::time::sleep(HEARTBEAT_CHECK_INTERVAL).await;
        let heartbeats = shared.state().heartbeats;
        misses = if heartbeats == last && heartbeats > 0 { misses + 1 } else { 0 };
        last = heartbeats;
    }
}

fn mark_ready(config: &WineSessionConfig, content: &str) {
    let result = replace_without_sync(&ready_file(&config.run_dir), content.as_bytes());
    match result {
        Ok(()) => config.log.info("RHS", "the Wine session of this node is ready".into()),
        Err(error) => {
            config.log.error("RHS", format!("{}: {error}", ready_file(&config.run_dir).display()))
        }
    }
}

/// Removes the ready file, so that new monitors wait.
fn clear_ready(run_dir: &Path) {
    // The file may not exist.
    let _ = std::fs::remove_file(ready_file(run_dir));
}

/// Asks Wine to save its registry, stop all of its programs and exit.
async fn stop_wineserver(config: &WineSessionConfig) {
    let mut command =
        std::process::Command::new(prefix::wineserver_path(&config.installation.loader));
    prefix::set_wine_env(&mut command, &config.prefix)
        .arg("-k")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let spawned = Command::from(command).kill_on_drop(true).spawn();
    if let Ok(mut child) = spawned {
        // Processes that do not exit are found through the session's lock file and killed
        // afterwards.
        let _ = tokio::time::timeout(EXIT_TIMEOUT, child.wait()).await;
    }
}
