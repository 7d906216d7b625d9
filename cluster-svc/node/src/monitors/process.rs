//! One Resource Monitor process: starting it, talking with it, and being certain that it is gone.
//!
//! Each process's task ends with exactly one [`MonitorEvent::Ended`], sent only once the process
//! and all its descendants are gone. Its output goes to the cluster log line by line.

use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use clusres::storage::mounts::{MOUNT_DIR_VARIABLE, NodeMounts};
use resmon::call_record::{self, InterruptedCall};
use resmon::protocol::{self, FRAMES, FromMonitor, HELLO_FRAMES, ToMonitor};
use rustix::process::Signal;
use tokio::io::{AsyncRead, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use wolfden_api::Level;
use wolfden_client::token;
use wolfden_os::admission::{Admission, Limits};

use super::call_spans::CallSpans;
use super::own_files;
use super::traces::Traces;
use wolfden_os::node_folders::NodeFolders;

use crate::clock::{Clock, lab_clock_env};
use crate::fencing::{MonitorLock, ServiceLock};
use crate::inbox::Inbox;
use crate::log::{LogLine, LogWriter, for_each_line};
use crate::net::{admission, frames};
use crate::process_files;
use crate::security::cluster_secret::SECRET_VARIABLE;
use crate::security::umask;
use crate::watchdog::ProcessTree;
use crate::wine::host_selection::MonitorHost;
use crate::wine::launch;
use crate::wine::session::{WineSession, WineSessionConfig};

/// How many messages may wait for a monitor. If more pile up, the monitor is hung and is killed.
const MAX_QUEUED_MESSAGES: usize = 8 * resmon::MAX_RESOURCES;
/// How many queued messages are coalesced into one write.
const MESSAGES_PER_WRITE: usize = 64;
/// How long a new monitor may take to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a monitor may take to exit after its connection has closed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(4);
/// How long the last messages of a monitor that has ended may take to be read.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);
/// How long a monitor's descendants may outlive the monitor before they are killed.
const DESCENDANT_GRACE: Duration = Duration::from_secs(2);
/// The exit of a monitor that crashes sooner than this is reported with a delay, to limit the
/// restart rate.
const MIN_RESTART_INTERVAL: Duration = Duration::from_secs(1);

/// The node's settings that a monitor needs.
#[derive(Clone)]
pub(crate) struct MonitorConfig {
    /// The executable that is a monitor when its first argument is `monitor`, and a guard when it
    /// is `guard`.
    pub(crate) executable: PathBuf,
    pub(crate) node: String,
    pub(crate) node_id: u32,
    pub(crate) shared_dir: PathBuf,
    pub(crate) run_dir: PathBuf,
    /// The folders of native monitors in a lab. Elsewhere, they have those of the service.
    pub(crate) folders: Option<NodeFolders>,
    /// Where this node's REST API is, for libraries that call clusapi.
    pub(crate) api_address: String,
    /// This node's Wine prefix, created on first use.
    pub(crate) wine_prefix: PathBuf,
    pub(crate) log: LogWriter,
    pub(crate) clock: Clock,
    pub(crate) traces: Arc<Traces>,
}

/// A monitor event.
#[derive(Debug)]
pub enum MonitorEvent {
    /// The monitor sent a message.
    Message(FromMonitor),
    /// The monitor and all of its descendants have exited.
    Ended {
        /// A description of how it exited.
        text: String,
        /// The library calls in progress, if it ended unexpectedly.
        interrupted: Vec<InterruptedCall>,
    },
}

/// What kind of program a monitor is.
pub(super) enum MonitorProgram {
    /// The service's own executable.
    Native,
    /// The Windows build of the monitor, in the node's Wine session.
    Wine(Box<(WineSessionConfig, WineSession)>),
}

/// An event, with the monitor process that it comes from.
pub struct MonitorReport {
    pub monitor: MonitorHost,
    /// Distinguishes this process from earlier ones of the same host.
    pub incarnation: u64,
    pub event: MonitorEvent,
}

/// Identifies a monitor process, and receives its events.
pub(super) struct EventSink {
    pub(super) host: MonitorHost,
    /// Distinguishes this process from earlier ones of the same host.
    pub(super) incarnation: u64,
    /// For requests for the lease.
    pub(super) inbox: Inbox<MonitorReport>,
    /// For all other events, in order.
    pub(super) report_inbox: Inbox<MonitorReport>,
}

impl EventSink {
    /// False if the node has stopped.
    async fn send(&self, event: MonitorEvent) -> bool {
        let is_urgent = matches!(event, MonitorEvent::Message(FromMonitor::LeasePing { .. }));
        let inbox = if is_urgent { &self.inbox } else { &self.report_inbox };
        inbox.send(MonitorReport { monitor: self.host, incarnation: self.incarnation, event }).await
    }
}

/// A started monitor, as the node's task sees it.
pub(super) struct MonitorProcess {
    /// Distinguishes this process from earlier ones for the same key.
    pub(super) incarnation: u64,
    pub(super) process_id: u32,
    pub(super) tree: ProcessTree,
    queue: mpsc::Sender<ToMonitor>,
    kill: Arc<Notify>,
}

impl MonitorProcess {
    /// Starts a process and its task.
    pub(super) fn start(
        config: &MonitorConfig,
        service_lock: &mut ServiceLock,
        program: &MonitorProgram,
        sink: EventSink,
    ) -> std::io::Result<MonitorProcess> {
        let listener = std::net::TcpListener::bind(("127.0.0.1", 0))?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let listener = TcpListener::from_std(listener)?;
        let token = wolfden_os::random::token();
        let (lock, file) = service_lock.create_monitor_lock()?;

        let mut command = Command::from(wolfden_os::machine_entry::command(&config.executable));
        let mut input = Stdio::null();
        match program {
            MonitorProgram::Native => {
                if wolfden_os::machine_entry::is_separate() {
                    input = OwnedFd::from(std::net::TcpStream::connect(address)?).into();
                }
                if let Some(folders) = &config.folders {
                    folders.apply(command.as_std_mut())?;
                }
            }
            MonitorProgram::Wine(wine) => {
                let (wine_config, _) = wine.as_ref();
                command.arg(launch::SUBCOMMAND);
                wine_config.apply_env(&mut command);
            }
        }
        let mut child = command
            .args(["monitor", "--connect", &address.to_string()])
            .envs([lock.env_marker()])
            .envs(lab_clock_env())
            .env(
                MOUNT_DIR_VARIABLE,
                NodeMounts::for_node(&config.shared_dir, &config.node).folder(),
            )
            .env(protocol::TOKEN_VARIABLE, &token)
            .envs(wolfden_api::names::node_variables(&config.node))
            .env("WOLFDEN_SHARED_DIR", &config.shared_dir)
            .env("WOLFDEN_RUN_DIR", &config.run_dir)
            .env("WOLFDEN_GUARD", &config.executable)
            .env("CLUSTER_ENDPOINT", &config.api_address)
            .env_remove(SECRET_VARIABLE)
            // The monitor's libraries find their own node's token; an inherited token may be
            // read-only.
            .env_remove(token::TOKEN_VARIABLE)
            .envs(umask::user_umask_env())
            .stdin(input)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        // From here on only the monitor and what it starts hold the lock.
        drop(file);

        let process_id = child.id().unwrap_or(0);
        let tree = lock.process_tree(process_id);
        // Must precede the Welcome message: until then the monitor runs no library code.
        lock.add_to_cgroup(process_id, &config.log);
        if let Err(error) = process_files::record(&config.run_dir, "monitor", process_id) {
            config.log.warning(
                "RHS",
                format!("the process file of monitor {process_id} was not written: {error}"),
            );
        }
        capture_output(config, process_id, child.stdout.take());
        capture_output(config, process_id, child.stderr.take());

        let (queue, messages) = mpsc::channel(MAX_QUEUED_MESSAGES);
        let kill = Arc::new(Notify::new());
        let incarnation = sink.incarnation;
        let task = MonitorTask {
            config: config.clone(),
            sink,
            wine_session: program.wine_session(),
            lock,
            process_id,
            kill: Arc::clone(&kill),
        };
        tokio::spawn(task.run(child, listener, token, messages));
        Ok(MonitorProcess { incarnation, process_id, tree, queue, kill })
    }

    /// Sends a message. A monitor that has let too many pile up is killed instead.
    pub(super) fn send(&self, message: ToMonitor) {
        if let Err(mpsc::error::TrySendError::Full(_)) = self.queue.try_send(message) {
            self.kill();
        }
    }

    /// Sends SIGKILL. The monitor's task reports when it is gone.
    pub(super) fn kill(&self) {
        self.kill.notify_one();
    }
}

impl MonitorProgram {
    fn wine_session(&self) -> Option<WineSession> {
        match self {
            MonitorProgram::Native => None,
            MonitorProgram::Wine(wine) => {
                let (_, session) = wine.as_ref();
                Some(session.clone())
            }
        }
    }
}

struct MonitorTask {
    config: MonitorConfig,
    sink: EventSink,
    wine_session: Option<WineSession>,
    lock: MonitorLock,
    process_id: u32,
    kill: Arc<Notify>,
}

impl MonitorTask {
    /// Serves the monitor's connection until the process exits or is killed, waits for its
    /// descendants to be gone, and then reports the exit. The monitor must present `token` when it
    /// connects.
    async fn run(
        self,
        mut child: Child,
        listener: TcpListener,
        token: String,
        messages: mpsc::Receiver<ToMonitor>,
    ) {
        let started_at = self.config.clock.now();
        let exit = {
            let connection = self.run_connection(listener, &token, messages);
            tokio::pin!(connection);
            tokio::select! {
                status = child.wait() => {
                    // The last messages show what a library did just before it crashed.
                    let _ = tokio::time::timeout(DRAIN_TIMEOUT, &mut connection).await;
                    Exit::new(status)
                }
                () = self.kill.notified() => kill_and_wait(&mut child, "").await,
                reason = &mut connection => self.wait_for_exit(&mut child, &reason).await,
            }
        };

        let problem = self.wine_session.as_ref().and_then(WineSession::last_error);
        let exit_text =
            problem.map_or(exit.text.clone(), |problem| format!("{}; Wine: {problem}", exit.text));
        self.config.traces.on_monitor_exited(
            self.process_id,
            self.config.clock.wall_time_us(),
            &exit_text,
        );

        process_files::remove(&self.config.run_dir, self.process_id);
        self.lock.wait_until_gone(DESCENDANT_GRACE, &self.config.log).await;
        process_files::remove_stale(&self.config.run_dir);
        let interrupted = call_record::take(&self.config.run_dir, self.process_id);

        // Without this delay, a library that crashes at once would be restarted in a tight loop.
        let uptime = Duration::from_millis(self.config.clock.now().since(started_at).0);
        if !exit.is_deliberate && uptime < MIN_RESTART_INTERVAL {
            tokio::time::sleep(MIN_RESTART_INTERVAL - uptime).await;
        }

        let interrupted = if exit.is_deliberate { Vec::new() } else { interrupted };
        self.sink.send(MonitorEvent::Ended { text: exit_text, interrupted }).await;
    }

    /// Waits for the process to exit after its connection has ended, and kills it on timeout.
    async fn wait_for_exit(&self, child: &mut Child, reason: &str) -> Exit {
        tokio::select! {
            status = child.wait() => Exit::new(status),
            () = self.kill.notified() => kill_and_wait(child, "").await,
            () = tokio::time::sleep(EXIT_TIMEOUT) => kill_and_wait(child, reason).await,
        }
    }

    /// Accepts the monitor's connection and exchanges messages until it ends. Returns the reason.
    async fn run_connection(
        &self,
        listener: TcpListener,
        token: &str,
        messages: mpsc::Receiver<ToMonitor>,
    ) -> String {
        let connected =
            self.config.clock.timeout(self.connect_timeout(), self.accept(&listener, token)).await;
        drop(listener);
        let Some(stream) = connected else {
            self.kill.notify_one();
            return format!("it did not connect within {} s", self.connect_timeout().as_secs());
        };

        let (reader, writer) = stream.into_split();
        tokio::select! {
            reason = self.receive_messages(reader) => reason,
            reason = self.send_messages(writer, messages) => reason,
        }
    }

    /// Longer under Wine: the first monitor there waits for the Wine session to start.
    fn connect_timeout(&self) -> Duration {
        if self.wine_session.is_some() {
            launch::SESSION_START_TIMEOUT + CONNECT_TIMEOUT
        } else {
            CONNECT_TIMEOUT
        }
    }

    /// Waits for the one connection that knows the token.
    async fn accept(&self, listener: &TcpListener, token: &str) -> TcpStream {
        let admission = Admission::new(Limits::DEFAULT);
        let mut handshakes = JoinSet::new();
        loop {
            let (stream, first_message): (TcpStream, Option<FromMonitor>) = tokio::select! {
                biased;
                Some(Ok(finished)) = handshakes.join_next() => finished,
                accepted = admission::accept(listener, &admission) => {
                    let Ok((mut stream, admitted)) = accepted else { continue };
                    handshakes.spawn(async move {
                        let reading = frames::read(&mut stream, HELLO_FRAMES);
                        let first_message = admitted.handshake(reading).await;
                        (stream, first_message.and_then(Result::ok).flatten())
                    });
                    continue;
                }
            };

            match first_message {
                Some(FromMonitor::Hello {
                    version: protocol::VERSION, token: presented, ..
                }) if presented == token => {
                    return stream;
                }
                // Only some rejections are logged, so that they cannot flood the log.
                _ if admission.count_rejection().is_none() => {}
                Some(FromMonitor::Hello { version, .. }) if version != protocol::VERSION => {
                    let text = format!(
                        "a monitor uses protocol version {version}, but this service uses {}",
                        protocol::VERSION
                    );
                    self.config.log.error(
                        "RHS",
                        format!(
                            "{text}; install the same version of both, and build resmon.exe again \
                             with `cargo xtask windows`"
                        ),
                    );
                }
                _ => self.config.log.warning(
                    "RHS",
                    "an unknown process connected to the endpoint for a monitor".into(),
                ),
            }
        }
    }

    async fn receive_messages(&self, reader: impl AsyncRead + Unpin) -> String {
        let mut reader = tokio::io::BufReader::new(reader);
        let mut calls = CallSpans::default();
        loop {
            let message = match frames::read(&mut reader, FRAMES).await {
                Ok(Some(FromMonitor::Trace(records))) => {
                    for record in &records {
                        calls.add(record);
                    }
                    self.config.traces.add(self.process_id, records);
                    // Yield now and then: the node's task shares this thread, and traces bypass its
                    // bounded inbox.
                    tokio::task::consume_budget().await;
                    continue;
                }
                Ok(Some(message)) => message,
                Ok(None) => return "it closed its connection".into(),
                Err(error) => return error.to_string(),
            };
            if !self.sink.send(MonitorEvent::Message(message)).await {
                return "the service is gone".into();
            }
        }
    }

    /// Sends `Welcome` and then the queued messages, until the queue closes or a message cannot be
    /// sent. Returns the reason for stopping.
    async fn send_messages(
        &self,
        mut writer: impl tokio::io::AsyncWrite + Unpin,
        mut messages: mpsc::Receiver<ToMonitor>,
    ) -> String {
        let config = &self.config;
        let mut next = Some(ToMonitor::Welcome {
            node: config.node.clone(),
            node_id: config.node_id,
            shared_dir: config.shared_dir.clone(),
            run_dir: config.run_dir.clone(),
        });

        while let Some(message) = next {
            // Coalesce the messages already queued into one write.
            let mut frames = Vec::new();
            let queued = std::iter::from_fn(|| messages.try_recv().ok()).take(MESSAGES_PER_WRITE);
            let batch: Vec<ToMonitor> = std::iter::once(message).chain(queued).collect();
            own_files::prepare(config, &batch).await;
            for message in &batch {
                match FRAMES.encode(message) {
                    Ok(frame) => frames.extend(frame),
                    Err(error) => return error.to_string(),
                }
            }

            // There is no timeout, because the monitor may be at a breakpoint.
            // `MAX_QUEUED_MESSAGES` bounds what piles up.
            if let Err(error) = writer.write_all(&frames).await {
                return error.to_string();
            }
            next = messages.recv().await;
        }
        // The node's task dropped its handle; the monitor exits when the connection closes.
        "it is no longer needed".into()
    }
}

/// Kills the monitor. Unless `reason` is empty, it is added to the description of the exit.
async fn kill_and_wait(child: &mut Child, reason: &str) -> Exit {
    // This fails only if the process has already exited.
    let _ = child.start_kill();
    let exit = Exit::new(child.wait().await);
    if reason.is_empty() {
        exit
    } else {
        Exit { text: format!("{} by the service, because {reason}", exit.text), ..exit }
    }
}

/// How a monitor process ended.
struct Exit {
    text: String,
    /// It was ended by SIGKILL or SIGTERM, in which case its running calls are not to blame.
    is_deliberate: bool,
}

impl Exit {
    fn new(result: std::io::Result<ExitStatus>) -> Exit {
        use std::os::unix::process::ExitStatusExt;
        let signal =
            result.as_ref().ok().and_then(ExitStatus::signal).and_then(Signal::from_named_raw);
        Exit {
            is_deliberate: matches!(signal, Some(Signal::KILL | Signal::TERM)),
            text: describe_exit(result),
        }
    }
}

/// Describes how a process exited.
fn describe_exit(result: std::io::Result<ExitStatus>) -> String {
    use std::os::unix::process::ExitStatusExt;
    match result {
        Ok(status) => match (status.code(), status.signal()) {
            (Some(code), _) => format!("it ended with exit code {code}"),
            (None, Some(signal)) => {
                format!("it was ended by signal {signal}{}", signal_name(signal))
            }
            (None, None) => "it ended".into(),
        },
        Err(error) => format!("it can no longer be watched: {error}"),
    }
}

fn signal_name(signal: i32) -> &'static str {
    match Signal::from_named_raw(signal) {
        Some(Signal::ILL) => " (illegal instruction)",
        Some(Signal::ABORT) => " (abort)",
        Some(Signal::FPE) => " (arithmetic error)",
        Some(Signal::KILL) => " (killed)",
        Some(Signal::SEGV) => " (segmentation fault)",
        Some(Signal::TERM) => " (terminated)",
        _ => "",
    }
}

/// Copies a process's output into the cluster log, line by line, until EOF.
fn capture_output(
    config: &MonitorConfig,
    process_id: u32,
    output: Option<impl AsyncRead + Unpin + Send + 'static>,
) {
    let Some(output) = output else { return };
    let log = config.log.clone();
    let clock = config.clock;
    tokio::spawn(async move {
        for_each_line(output, |text| {
            let level = Level::Information;
            log.write(LogLine {
                at: clock.wall_time(),
                process_id,
                level,
                component: "RHS",
                text: format!("{}{text}", super::MONITOR_OUTPUT_PREFIX),
            });
        })
        .await;
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_status_is_described_and_classified() {
        use std::os::unix::process::ExitStatusExt;
        // A wait status has the exit code in its second byte, and the signal in its first.
        let exited = |code: i32| ExitStatus::from_raw(code << 8);
        let signalled = |signal: Signal| ExitStatus::from_raw(signal.as_raw());
        assert_eq!(describe_exit(Ok(exited(3))), "it ended with exit code 3");
        let is_deliberate = |status| Exit::new(Ok(status)).is_deliberate;
        let signals = [Signal::KILL, Signal::TERM, Signal::SEGV, Signal::ABORT];
        assert_eq!(signals.map(signalled).map(is_deliberate), [true, true, false, false]);
        assert_eq!([3, 0].map(exited).map(is_deliberate), [false, false]);
        assert_eq!(
            describe_exit(Ok(signalled(Signal::SEGV))),
            "it was ended by signal 11 (segmentation fault)"
        );
    }
}
