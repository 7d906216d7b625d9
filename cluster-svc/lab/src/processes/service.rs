//! The process of a node's Cluster service: its start and its exit.
//!
//! One task per service holds its standard input open (EOF tells the service that the lab is gone)
//! and waits for it to exit. The *ready line* is the line of JSON, with the node's id and addresses,
//! that a service prints once it has started.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::pin::Pin;
use std::process::Stdio;
use std::sync::Arc;

use rustix::process::Signal;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::oneshot;
use wolfden_api::Level;
use wolfden_engine::ProcessState;
use wolfden_history::Process;
use wolfden_node::arbitration_record::ArbitrationEvent;
use wolfden_node::lifecycle::{last_records, panic_record};
use wolfden_node::process_files;
use wolfden_node::store::identity::FILE_NAME;
use wolfden_os::node_paths::NodePaths;
use wolfden_os::{lab_clock, private_files};
use wolfden_server::startup::{ERROR_PREFIX, EXIT_BAD_DATA, ReadyLine};
use wolfden_view::lab::StartSwitches;

use crate::error::NodeFailure;
use crate::folder::STARTING_FILE;
use crate::folder::lab_dir::has_node;
use crate::nodes::{paths, separation};
use crate::options::READY_TIMEOUT;
use crate::print_line;
use crate::processes::{lost_watchdog, node_services};
use crate::state::node::{Health, LabNode, LinkDelivery, ServiceProcess};
use crate::state::{LabState, MutableState};

/// How much of a service's error output is shown when it does not start, in bytes.
const MAX_ERROR_OUTPUT_BYTES: usize = 2000;

/// Starts the service of a node and waits until it is ready.
///
/// # Errors
/// Why it did not become ready; this is also stored in the node's state.
pub(crate) async fn start(lab: &Arc<LabState>, name: &str) -> Result<(), NodeFailure> {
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
    separation::push(lab).await;
    // The watchdog has fenced a frozen node, so this start is a reboot.
    if lab.state().members.get(name).is_some_and(LabNode::is_fenced_while_frozen) {
        node_services::power_off(lab, name).await;
    }
    node_services::power_on(lab, name);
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

    tokio::spawn(lost_watchdog::watch(Arc::clone(lab), name.to_owned(), process_id));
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
    let has_network_cuts = !state.faults.network_links.is_empty();
    let has_pulled_cable = state.faults.cables.iter().any(|(node, _)| node == name);
    let has_site_links = state.sites.links().next().is_some();
    paths::write_storage_link(&mut state, name).map_err(|error| NodeFailure::Io {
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
    // A service that outlived the previous lab may have left its records.
    drop(last_records::take(&member.dir));
    let error_file = private_files::create(&folder.join("service.err")).map_err(io_error)?;

    let (program, base_args) = lab.service_command.split_first().ok_or(NodeFailure::NoProgram)?;
    let paths = NodePaths::new(&lab.folder.temp_root, name);
    if let Err(error) = paths.reset_temp_dir() {
        tracing::warn!("{} was not emptied: {error}", paths.temp_dir().display());
    }

    let machine = lab.switch.get().map(|switch| switch.variables(name)).transpose();
    let child = Command::new(program)
        .envs(machine.map_err(io_error)?.unwrap_or_default())
        .envs(paths.temp_variables())
        .args(base_args)
        .args(options)
        .env(clusres::environment::LAB_VARIABLE, &lab.run_id)
        .env(clusres::environment::PROGRAM_PATH_VARIABLE, &lab.program_path)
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
    let knows_links = !has_network_cuts && !has_pulled_cable && !has_site_links;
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
    let number = state.members.get(name).map_or(0, |member| member.number);
    for interface in lab.configured_interfaces(&lab.layout(), name, number) {
        args.extend(["--interface".into(), interface]);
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
            let document = lab.directory.join(STARTING_FILE).display().to_string();
            args.extend(["--form".into(), "--lab-document".into(), document]);
        }
    }

    for (other, id) in
        state.members.iter().filter_map(|(other, member)| Some((other, state.id_of(member)?)))
    {
        let is_cut = |from: &str, to: &str| paths::is_link_cut(lab, state, from, to);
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
    // Read while the node still counts as running, so that no new service removes the file.
    let last_records = last_records::take(&lab.directory.join(&name));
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

    if let Some(records) = last_records {
        lab.history.add_last_records(records).await;
    }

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
