//! One node of a lab: the process of its Cluster service, and everything that belongs to it.
//!
//! A service and its monitors share a process group; guards and applications have their own. So
//! "all processes of the node" means the service's group plus those in the PID files. One task per
//! service holds its standard input open (EOF tells the service that the lab is gone) and waits for
//! it to exit.
//!
//! A *guard* is the parent process that kills an application if its Resource Monitor exits. The
//! *ready line* is the line of JSON, with the node's id and addresses, that a service prints once
//! it has started.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::oneshot;
use wolfden_api::Level;
use wolfden_engine::ProcessState;
use wolfden_node::arbitration_record::ArbitrationEvent;
use wolfden_node::fencing;
use wolfden_node::lifecycle::panic_record;
use wolfden_node::process_files;
use wolfden_node::process_files::NodeProcess;
use wolfden_node::store::identity::FILE_NAME;
use wolfden_os::lab_clock::{self, ClockKeeper};
use wolfden_os::node_paths::NodePaths;
use wolfden_os::private_files;
use wolfden_os::process_set::ProcessSet;
use wolfden_server::startup::{ERROR_PREFIX, EXIT_BAD_DATA, ReadyLine};
use wolfden_view::history::Process;
use wolfden_view::lab::StartSwitches;

use super::error::{LabError, NodeFailure};
use super::lab_dir::has_node;
use super::lab_state::{LabState, MutableState};
use super::node_list::NodeRecord;
use super::options::{DEFAULT_CLUSTER_NAME, Rebuild};
use super::print_line;
use super::status_poll::{Health, LinkDelivery};
use super::storage_faults::Device;

/// How long a service may take until it is ready; joining may wait for a quorum.
pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(75);
/// How much of a service's error output is shown when it does not start, in bytes.
const MAX_ERROR_OUTPUT_BYTES: usize = 2000;

/// A node of a lab.
pub(super) struct LabNode {
    /// Its directory.
    pub(super) dir: PathBuf,
    /// As in [`NodeRecord`].
    pub(super) number: u32,
    /// The node is no longer a member of the cluster. It is started only on request.
    pub(super) is_evicted: bool,
    pub(super) process: ServiceProcess,
    /// The last ready line that its service printed.
    pub(super) ready: Option<ReadyLine>,
    /// How many times it was started again.
    pub(super) restarts: u32,
    /// It was killed or stopped on purpose and stays down.
    pub(super) is_down_on_purpose: bool,
    /// The lab has killed its present or last service.
    pub(super) is_killed: bool,
    /// The process id of the last service that a client has asked the cluster to stop.
    pub(super) stopping_service: Option<u32>,
    /// The networks on which its cable is pulled.
    pub(super) unplugged: BTreeSet<u8>,
    /// The witness, if that is reached through the network and all of the node's cables are pulled.
    pub(super) lost_share: Option<Device>,
    /// The state of the node's path to the witness, as last reported to the arbitration observer.
    pub(super) is_witness_cut: bool,
    pub(super) links: LinkDelivery,
    /// The peer addresses last sent to the node.
    pub(super) sent_addresses: BTreeMap<u32, String>,
    /// Why its service did not start, or exited by itself.
    pub(super) failure: Option<NodeFailure>,
    /// Switches for the next start only.
    pub(super) switches: StartSwitches,
    /// The result of the last status poll.
    pub(super) health: Health,
}

/// The state of a node's Cluster service process, with its process id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ServiceProcess {
    /// The service has not printed its ready line yet.
    Starting(u32),
    Running(u32),
    Frozen(u32),
    Stopped,
}

impl LabNode {
    pub(super) fn new(lab_dir: &Path, record: &NodeRecord) -> LabNode {
        LabNode {
            dir: lab_dir.join(&record.name),
            number: record.number,
            is_evicted: record.is_evicted,
            process: ServiceProcess::Stopped,
            ready: None,
            restarts: 0,
            is_down_on_purpose: false,
            is_killed: false,
            stopping_service: None,
            unplugged: BTreeSet::new(),
            lost_share: None,
            is_witness_cut: false,
            links: LinkDelivery::Current,
            sent_addresses: BTreeMap::new(),
            failure: None,
            switches: StartSwitches::default(),
            health: Health::default(),
        }
    }

    /// Whether the node has never been a member. The history omits such a node, because its join
    /// may be refused and the node deleted.
    pub(super) fn has_never_joined(&self) -> bool {
        self.is_evicted && !has_node(&self.dir)
    }

    /// The folder of its process files.
    pub(super) fn run_dir(&self) -> PathBuf {
        self.dir.join("run")
    }

    pub(super) fn process_id(&self) -> Option<u32> {
        match self.process {
            ServiceProcess::Starting(id)
            | ServiceProcess::Running(id)
            | ServiceProcess::Frozen(id) => Some(id),
            ServiceProcess::Stopped => None,
        }
    }

    /// The process state as the API shows it.
    pub(super) fn state_name(&self) -> &'static str {
        match self.process {
            ServiceProcess::Starting(_) | ServiceProcess::Running(_) => "running",
            ServiceProcess::Frozen(_) => "frozen",
            ServiceProcess::Stopped => "stopped",
        }
    }

    /// Its API address, if it is running and not frozen.
    pub(super) fn api(&self) -> Option<&str> {
        match self.process {
            ServiceProcess::Running(_) => self.ready.as_ref().map(|ready| ready.api.as_str()),
            ServiceProcess::Starting(_) | ServiceProcess::Frozen(_) | ServiceProcess::Stopped => {
                None
            }
        }
    }

    /// Every process of the node. A service that is starting has no PID file yet.
    pub(super) fn processes(&self) -> ProcessSet {
        let mut processes = process_files::node_processes(&self.run_dir());
        processes.process_groups.extend(self.process_id().map(u32::cast_signed));
        processes
    }

    /// Stops every process of the node except its watchdog, which has the role of hardware.
    pub(super) fn freeze(&self) {
        let recorded = process_files::service_and_watchdog(&self.run_dir());
        self.processes().stop_if(|pid| !recorded.contains(&NodeProcess::Watchdog(pid)));
    }

    /// Signals the service alone.
    pub(super) fn signal_service(&self, signal: Signal) {
        if let Some(pid) = self.process_id().and_then(to_pid) {
            // It may have exited already.
            let _ = kill_process(pid, signal);
        }
    }

    /// Signals the service, and the processes that are in its group.
    pub(super) fn signal_process_group(&self, signal: Signal) {
        if let Some(group) = self.process_id().and_then(to_pid) {
            // The process group exists until the service is reaped. If it is gone by now, the error
            // is ignored.
            let _ = kill_process_group(group, signal);
        }
    }
}

/// Starts the clock of the lab in this directory. The clock pauses while one of the lab's services
/// or watchdogs is waiting for a CPU.
pub(super) fn start_clock(lab_dir: &Path) -> std::io::Result<ClockKeeper> {
    let file = lab_dir.join("shared").join(".clock");
    let lab_dir = lab_dir.to_owned();
    ClockKeeper::start(&file, move || {
        let node_dirs = std::fs::read_dir(&lab_dir).into_iter().flatten().flatten();
        let processes =
            node_dirs.flat_map(|dir| process_files::service_and_watchdog(&dir.path().join("run")));
        processes.map(NodeProcess::pid).collect()
    })
}

/// Rejects 0 and 1: as process groups, they would signal the lab's own group or every process.
pub(super) fn to_pid(process_id: u32) -> Option<Pid> {
    i32::try_from(process_id).ok().filter(|number| *number > 1).and_then(Pid::from_raw)
}

/// Starts all nodes: existing members concurrently, new ones in order. A member that cannot start
/// is reported, and the lab continues with the others.
pub(super) async fn start_all(lab: &Arc<LabState>) -> Result<(), LabError> {
    let (names, returning) = nodes_to_start(lab);
    super::thread_limit::check(names.len() + returning.len())?;

    let rebuild_target = match &lab.options.rebuild {
        Rebuild::Never | Rebuild::Damaged => None,
        Rebuild::Node(wanted) => {
            let Some(found) = wolfden_api::names::find(names.iter(), wanted, |name| name) else {
                return Err(LabError::UnknownNode { name: wanted.clone(), nodes: names.clone() });
            };
            // A node without a store has nothing to rebuild, and joins like any new node.
            has_node(&lab.directory.join(found)).then(|| found.clone())
        }
    };

    // Deal with the processes that a crashed lab has left behind.
    let run_dirs: Vec<PathBuf> = lab.state().members.values().map(LabNode::run_dir).collect();
    join_all(run_dirs.iter().map(|run_dir| fencing::terminate_orphan(run_dir))).await;

    let (existing, new): (Vec<String>, Vec<String>) =
        names.into_iter().partition(|name| has_node(&lab.directory.join(name)));
    let concurrent = existing.iter().filter(|name| rebuild_target.as_ref() != Some(*name));
    let starts = concurrent.map(|name| async move { (name.clone(), start(lab, name).await) });
    let mut failed: Vec<(String, NodeFailure)> = join_all(starts)
        .await
        .into_iter()
        .filter_map(|(name, started)| Some((name, started.err()?)))
        .collect();

    let not_started = failed.len() + usize::from(rebuild_target.is_some());
    if !existing.is_empty() && not_started == existing.len() {
        return Err(LabError::NoNodeStarted { failures: failed });
    }

    let mut rebuilt: Vec<String> = rebuild_target.into_iter().collect();
    if lab.options.rebuild == Rebuild::Damaged {
        rebuilt.extend(
            failed.extract_if(.., |(_, failure)| failure.is_data_error()).map(|(name, _)| name),
        );
    }
    rebuilt.extend(returning);
    for name in &rebuilt {
        if let Some(member) = lab.state().members.get_mut(name) {
            member.switches.rebuild = true;
        }
    }

    // Start these one at a time, so that they get their ids in order. In a new cluster, the first
    // node forms the cluster.
    let _guard = lab.membership_change.lock().await;
    for name in rebuilt.into_iter().chain(new) {
        match start(lab, &name).await {
            Ok(()) => lab.finish_join(&name).await,
            Err(failure) if existing.is_empty() => {
                return Err(LabError::Node { node: name, failure });
            }
            Err(failure) => failed.push((name, failure)),
        }
    }

    for (name, failure) in failed {
        lab.emit_warning(
            format!("{name} is not running: {}", failure.with_advice(&name)),
            Some(&name),
        );
    }
    Ok(())
}

/// Returns two lists: the members and new nodes to start, and the evicted nodes that are to rejoin
/// because the options name them.
fn nodes_to_start(lab: &LabState) -> (Vec<String>, Vec<String>) {
    let count = lab.options.nodes.map_or(usize::MAX, |count| count as usize);
    let is_named = |name: &String| {
        lab.options.node_names.iter().any(|named| wolfden_api::names::same(named, name))
    };

    let mut members = Vec::new();
    let mut returning = Vec::new();
    let records = lab.state().records();
    for (position, NodeRecord { name, is_evicted, .. }) in records.into_iter().enumerate() {
        if is_evicted {
            if is_named(&name) {
                returning.push(name);
            }
        } else if is_named(&name) || position < count {
            members.push(name);
        }
    }
    (members, returning)
}

/// The nodes that the options name, and that were members as far as the previous lab knew.
pub(super) fn named_members(lab: &LabState) -> Vec<String> {
    let members = lab.member_names();
    let named = lab.options.node_names.iter().map(|name| lab.resolve_name(name));
    named.filter(|name| members.contains(name) && has_node(&lab.directory.join(name))).collect()
}

/// The members that the options leave out.
pub(super) fn left_stopped(lab: &LabState) -> Vec<String> {
    let (started, _) = nodes_to_start(lab);
    lab.member_names().into_iter().filter(|name| !started.contains(name)).collect()
}

/// Starts the service of a node and waits until it is ready.
///
/// # Errors
/// Why it did not become ready; this is also stored in the node's state.
pub(super) async fn start(lab: &Arc<LabState>, name: &str) -> Result<(), NodeFailure> {
    let started = try_start(lab, name).await;
    if let Some(member) = lab.state().members.get_mut(name) {
        member.failure = started.as_ref().err().cloned();
    }
    lab.notify_watchers();
    started
}

/// Spawns the service and its supervising task, and waits for the ready line. If the line is late
/// or invalid, this returns an error but leaves the process running.
async fn try_start(lab: &Arc<LabState>, name: &str) -> Result<(), NodeFailure> {
    let mut child = spawn_service(lab, name)?;
    let process_id = child.id().ok_or(NodeFailure::ExitedAtOnce)?;
    let stdout = child.stdout.take().ok_or(NodeFailure::NoStdout)?;

    // From here on, the service's exit is observed even if this function returns early.
    let (exit_tx, exit_rx) = oneshot::channel();
    tokio::spawn(supervise(Arc::clone(lab), name.to_owned(), child, process_id, exit_tx));
    lab.notify_watchers();

    let mut lines = BufReader::new(stdout).lines();
    let line = match tokio::time::timeout(READY_TIMEOUT, lines.next_line()).await {
        Ok(Ok(Some(line))) => line,
        Ok(Ok(None) | Err(_)) => {
            let is_data_error = exit_rx.await == Ok(true);
            return Err(NodeFailure::Exited {
                output: read_exit_reason(&lab.directory.join(name)),
                is_data_error,
            });
        }
        Err(_) => return Err(NodeFailure::ReadyTimeout),
    };
    let ready: ReadyLine = serde_json::from_str(&line).map_err(|error| {
        NodeFailure::BadReadyLine { line: line.clone(), error: Arc::new(error) }
    })?;

    {
        let mut state = lab.state();
        let member = state.members.get_mut(name).ok_or(NodeFailure::UnknownNode)?;
        if member.process == ServiceProcess::Starting(process_id) {
            member.process = ServiceProcess::Running(process_id);
        }
        member.ready = Some(ready);
    }
    lab.notify_watchers();

    tokio::spawn(super::lost_watchdog::watch(Arc::clone(lab), name.to_owned(), process_id));
    tokio::spawn(read_ready_lines(Arc::clone(lab), name.to_owned(), process_id, lines));
    Ok(())
}

/// Reads further ready lines: a service that rejoins within the same process prints a new one.
/// Other output is discarded so that the pipe does not fill.
async fn read_ready_lines(
    lab: Arc<LabState>,
    name: String,
    process_id: u32,
    mut lines: Lines<BufReader<ChildStdout>>,
) {
    while let Ok(Some(line)) = lines.next_line().await {
        let Ok(ready) = serde_json::from_str::<ReadyLine>(&line) else { continue };
        if let Some(member) =
            lab.state().members.get_mut(&name).filter(|m| m.process_id() == Some(process_id))
        {
            member.ready = Some(ready);
            member.sent_addresses.clear();
            member.links = LinkDelivery::Outdated;
        }
        lab.notify_watchers();
    }
}

/// Spawns a stopped node's service in a new process group, marks the node as starting, and clears
/// its one-time start switches. The state stays locked throughout, so two callers cannot both start
/// the node.
fn spawn_service(lab: &LabState, name: &str) -> Result<Child, NodeFailure> {
    let mut state = lab.state();
    if state.is_stopping {
        return Err(NodeFailure::LabStopping);
    }

    let options = service_args(lab, &state, name);
    let has_network_cuts = !state.network_cuts.is_empty();
    let has_site_links = state.sites.links().next().is_some();
    state.write_storage_link(name).map_err(|error| NodeFailure::Io {
        path: lab.directory.join(name),
        error: Arc::new(error),
    })?;

    let member = state.members.get_mut(name).ok_or(NodeFailure::UnknownNode)?;
    if member.process != ServiceProcess::Stopped {
        return Err(NodeFailure::AlreadyRunning);
    }

    let folder = member.dir.join("log");
    let io_error = |error| NodeFailure::Io { path: folder.clone(), error: Arc::new(error) };
    private_files::create_dir(&member.dir)
        .and_then(|()| private_files::create_dir(&folder))
        .map_err(io_error)?;
    panic_record::clear(&member.dir).map_err(io_error)?;
    let error_file = private_files::open_options()
        .write(true)
        .create(true)
        .truncate(true)
        .open(folder.join("service.err"))
        .map_err(io_error)?;

    let (program, base_args) = lab.service_command.split_first().ok_or(NodeFailure::NoProgram)?;
    let paths = NodePaths::new(&lab.folder.temp_root, name);
    if let Err(error) = paths.reset_temp_dir() {
        tracing::warn!("{} was not emptied: {error}", paths.temp_dir().display());
    }

    let child = Command::new(program)
        .envs(paths.temp_variables())
        .args(base_args)
        .args(options)
        .env(clusres::environment::LAB_VARIABLE, &lab.run_id)
        .env(lab_clock::VARIABLE, lab.clock_keeper.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(error_file)
        .process_group(0)
        .spawn()
        .map_err(|error| NodeFailure::Io { path: program.into(), error: Arc::new(error) })?;

    member.process = ServiceProcess::Starting(child.id().unwrap_or(0));
    member.is_down_on_purpose = false;
    member.is_killed = false;
    if !member.has_never_joined() {
        lab.record_process(name, Process::Running);
    }
    // The command line lists only the links that are cut on all networks. Other network faults
    // still have to be sent to the node.
    let knows_links = !has_network_cuts && member.unplugged.is_empty() && !has_site_links;
    member.links = if knows_links { LinkDelivery::Current } else { LinkDelivery::Outdated };
    member.sent_addresses.clear();
    member.switches = StartSwitches::default();
    Ok(child)
}

/// The options of a node's service.
fn service_args(lab: &LabState, state: &MutableState, name: &str) -> Vec<String> {
    let dir = lab.directory.join(name);
    let mut args: Vec<String> =
        vec!["--node".into(), name.into(), "--dir".into(), dir.display().to_string()];
    args.extend(["--shared".into(), lab.directory.join("shared").display().to_string()]);
    args.extend(["--parent-pipe".into(), "--lab".into()]);
    for (_, address) in
        state.members.get(name).map(|member| lab.interfaces_of(member)).unwrap_or_default()
    {
        args.extend(["--interface".into(), format!("{address}/16")]);
    }

    let switches = state.members.get(name).map(|member| member.switches).unwrap_or_default();
    if !has_node(&dir) || switches.rebuild {
        let mut others: Vec<&LabNode> = state
            .members
            .values()
            .filter(|member| member.dir != dir && !member.is_evicted)
            .collect();
        // The sponsors are the members that the node asks to admit it. Running ones come first,
        // because a frozen sponsor would use up the time of a whole attempt.
        others.sort_by_key(|member| member.api().is_none());
        let sponsors: Vec<String> =
            others.iter().filter_map(|member| Some(member.ready.as_ref()?.peer.clone())).collect();
        if !sponsors.is_empty() {
            // Any member has the secret of the cluster.
            let mut identities = others.iter().map(|member| member.dir.join(FILE_NAME));
            if let Some(file) = identities.find(|file| file.exists()) {
                args.extend(["--secret-file".into(), file.display().to_string()]);
            }
            if !switches.rebuild {
                // This node may be a member whose folder was removed.
                args.push("--rebuild".into());
            }
            args.push("--join".into());
            args.extend(sponsors);
        } else if !switches.rebuild {
            let options = &lab.options;
            let cluster_name = options.cluster_name.as_deref().unwrap_or(DEFAULT_CLUSTER_NAME);
            args.extend(["--form".into(), format!("--cluster-name={cluster_name}")]);
            args.extend(crate::options::profile_args(options.profile, state.members.len()));
        }
    }

    for (other, id) in
        state.members.iter().filter_map(|(other, member)| Some((other, state.id_of(member)?)))
    {
        let is_cut = |from: &str, to: &str| state.cuts.contains(&(from.to_owned(), to.to_owned()));
        match (is_cut(other, name), is_cut(name, other)) {
            (true, true) => args.extend(["--lab-cut".into(), id.to_string()]),
            (true, false) => args.extend(["--lab-cut".into(), format!("{id}:in")]),
            (false, true) => args.extend(["--lab-cut".into(), format!("{id}:out")]),
            (false, false) => {}
        }
    }

    args.extend(switches.to_args());
    args
}

/// Waits for a service to exit, and restarts it if it crashed. It is not restarted after a clean
/// exit, nor when its data is unusable; `exit_tx` receives whether the latter is the case.
async fn supervise(
    lab: Arc<LabState>,
    name: String,
    mut child: Child,
    process_id: u32,
    exit_tx: oneshot::Sender<bool>,
) {
    // `wait` would close the input, which the service takes to mean that the lab is stopping.
    let input = child.stdin.take();
    let mut shutdown = lab.shutdown.subscribe();
    let early_exit = tokio::select! {
        exit = child.wait() => Some(exit),
        () = async { drop(shutdown.wait_for(|shutdown| *shutdown).await) } => None,
    };
    drop(input);
    let exit = match early_exit {
        Some(exit) => exit,
        None => child.wait().await,
    };

    lab.record_for_observer(&name, ArbitrationEvent::ServiceExited);
    let is_clean_exit = exit.as_ref().is_ok_and(std::process::ExitStatus::success);
    let is_data_error =
        exit.as_ref().is_ok_and(|status| status.code() == Some(i32::from(EXIT_BAD_DATA)));
    // A service that exits by itself has printed why. After SIGKILL the error file may hold
    // anything.
    let has_printed_reason = exit
        .as_ref()
        .is_ok_and(|status| !status.success() && status.signal() != Some(Signal::KILL.as_raw()));
    let reason = has_printed_reason.then(|| read_exit_reason(&lab.directory.join(&name)));

    let (is_on_purpose, was_ready, run_dir) = {
        let mut state = lab.state();
        let is_stopping = state.is_stopping;
        let Some(member) = state.members.get_mut(&name) else { return };
        let was_ready = member.process != ServiceProcess::Starting(process_id);
        if member.process_id() == Some(process_id) {
            member.process = ServiceProcess::Stopped;
            member.health = Health::default();
        }

        let is_on_purpose = member.is_down_on_purpose || member.is_evicted || is_stopping;
        if !member.is_killed && !member.has_never_joined() {
            lab.record_process(
                &name,
                if is_on_purpose || is_clean_exit { Process::Stopped } else { Process::Crashed },
            );
        }
        member.is_down_on_purpose |= is_clean_exit || is_data_error;
        if !is_on_purpose && let Some(output) = reason.clone() {
            member.failure = Some(NodeFailure::Exited { output, is_data_error });
        }
        (is_on_purpose, was_ready, member.run_dir())
    };

    // There is no receiver if the service had become ready.
    let _ = exit_tx.send(is_data_error);
    lab.notify_watchers();

    if is_on_purpose {
        return;
    }
    if is_clean_exit {
        let text = format!(
            "the Cluster service on {name} was stopped; start it with `cluster node start {name}`"
        );
        lab.emit_info(text, Some(&name));
        return;
    }
    // A data error during startup is reported by the caller that started the service.
    if is_data_error && !was_ready {
        return;
    }

    let status = exit.map_or_else(|error| error.to_string(), |status| status.to_string());
    let restart_delay = if is_data_error { None } else { lab.options.recover_after };
    let mut text = format!("the Cluster service on {name} exited ({status})");
    if let Some(reason) = &reason {
        text += &format!(": {reason}");
    }
    if let Some(restart_delay) = restart_delay {
        text += &format!("; restarting in {} s", restart_delay.as_secs());
    }
    if reason.is_some() && was_ready {
        print_line!("{text}");
    }
    lab.emit_process_change(Level::Warning, text, &name, ProcessState::Ended);

    let Some(restart_delay) = restart_delay else { return };
    tokio::time::sleep(restart_delay).await;
    {
        let mut state = lab.state();
        let is_stopping = state.is_stopping;
        let Some(member) = state.members.get_mut(&name) else { return };
        if is_stopping
            || member.is_down_on_purpose
            || member.is_evicted
            || member.process != ServiceProcess::Stopped
        {
            return;
        }
        member.restarts += 1;
    }

    // A frozen leftover process would block the restarted service.
    process_files::node_processes(&run_dir).resume();
    match start_boxed(&lab, &name).await {
        Ok(()) => {
            let text = format!("the Cluster service on {name} was restarted");
            lab.emit_process_change(Level::Information, text, &name, ProcessState::Running);
        }
        Err(failure) => {
            lab.emit_warning(
                format!("{name} could not be restarted: {}", failure.with_advice(&name)),
                Some(&name),
            );
        }
    }
}

/// [`start`] as a boxed future, which breaks the recursion between it and the supervisor that it
/// spawns.
fn start_boxed<'a>(
    lab: &'a Arc<LabState>,
    name: &'a str,
) -> Pin<Box<dyn Future<Output = Result<(), NodeFailure>> + Send + 'a>> {
    Box::pin(start(lab, name))
}

/// Why the service in this directory has exited, for display: its last panic, or else the end of
/// its error output.
fn read_exit_reason(node_dir: &Path) -> String {
    let path = node_dir.join("log").join("service.err");
    let reason = panic_record::read(node_dir).unwrap_or_else(|| {
        let output = std::fs::read(&path).unwrap_or_default();
        String::from_utf8_lossy(&output).trim().trim_start_matches(ERROR_PREFIX).to_owned()
    });

    let mut tail = reason.len().saturating_sub(MAX_ERROR_OUTPUT_BYTES)..reason.len();
    match tail.find(|index| reason.is_char_boundary(*index)) {
        Some(start) => reason[start..].to_owned(),
        None => format!("it exited without output; see {}", path.display()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_reason_is_the_recorded_panic_or_else_the_error_output() {
        let node_dir = tempfile::tempdir().expect("temp dir");
        let log_dir = node_dir.path().join("log");
        std::fs::create_dir(&log_dir).expect("created");
        let reason_with = |error_output: &str| {
            std::fs::write(log_dir.join("service.err"), error_output).expect("written");
            read_exit_reason(node_dir.path())
        };
        assert_eq!(reason_with("cluster-svc: the disk is full\n"), "the disk is full");
        assert!(reason_with(" \n").starts_with("it exited without output"));

        panic_record::install_hook(node_dir.path());
        std::panic::catch_unwind(|| panic!("index out of range")).expect_err("it panics");
        drop(std::panic::take_hook());
        let reason = reason_with("stack backtrace:\n   0: main\n");
        assert!(
            reason.starts_with("panicked at ") && reason.ends_with(": index out of range"),
            "{reason}"
        );
    }
}
