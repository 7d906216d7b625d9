//! The programs that run on a node outside the cluster's control: the services of the lab's file, and
//! the commands of `cluster lab exec`.
//!
//! They belong to the machine. So they outlive its Cluster service, and die only with the node.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use clusres::environment::LAB_VARIABLE;
use rustix::process::{Signal, kill_process_group};
use tokio::process::{Child, ChildStdin};
use wolfden_api::shell;
use wolfden_os::node_folders::NodeFolders;
use wolfden_os::process_set::ProcessSet;
use wolfden_os::searchable_dirs::{self, SEARCHABLE_MODE};
use wolfden_os::{private_files, process_info, programs};
use wolfden_project::services::with_absolute_paths;
use wolfden_view::lab::LabView;

use crate::machines;
use crate::state::LabState;
use crate::state::node::{LabNode, Power, to_pid};

/// The environment variable that marks these programs. Its value is the node's folder.
const MACHINE_VARIABLE: &str = "WOLFDEN_MACHINE";
const TEMP_FOLDER: &str = "tmp";
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const MAX_EXIT_POLLS: usize = 100;
/// How long the services may take to exit when the lab stops.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// The command that runs a program on a node of a lab on this computer.
///
/// # Errors
/// The node's folders cannot be created.
pub fn command_on(lab: &LabView, node: &str, words: &[OsString]) -> io::Result<Command> {
    let entry = lab.switch.as_ref().map(|socket| machines::entry(Path::new(socket), node));
    let entry = entry.transpose()?.unwrap_or_default().into_iter().map(OsString::from);
    let mut words = entry.chain(words.iter().cloned());
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words);
    place(&mut command, Path::new(&lab.directory), node, &lab.url)?;
    Ok(command)
}

/// Starts the services of a node that has no power.
pub(crate) fn power_on(lab: &Arc<LabState>, name: &str) {
    let mut failures = Vec::new();
    {
        let mut state = lab.state();
        let is_stopping = state.is_stopping;
        let Some(member) = state.members.get_mut(name) else { return };
        if is_stopping || member.power != Power::Off {
            return;
        }
        // A lab that was killed may have left some behind.
        processes(member).kill();
        member.power = Power::On;
        for (service, line) in &lab.settings.services {
            match spawn(lab, name, service, line) {
                Ok(mut child) => {
                    let group = child.id().unwrap_or_default().cast_signed();
                    let tether = Arc::new(child.stdin.take().expect("it is piped"));
                    let (lab, node) = (Arc::clone(lab), name.to_owned());
                    tokio::spawn(watch(lab, node, service.clone(), child, Arc::downgrade(&tether)));
                    member.services.push((group, tether));
                }
                Err(error) => failures.push(format!("{service} did not start on {name}: {error}")),
            }
        }
    }
    for text in failures {
        lab.emit_remark(text, Some(name));
    }
}

/// Kills the programs of a node, and waits until they have exited.
pub(crate) async fn power_off(lab: &LabState, name: &str) {
    let mut dying = {
        let mut state = lab.state();
        let Some(member) = state.members.get_mut(name) else { return };
        let killed = processes(member).kill();
        member.power = Power::Off;
        member.services.clear();
        killed
    };
    for _ in 0..MAX_EXIT_POLLS {
        dying.retain(|pid| process_info::start_time(*pid).is_some());
        if dying.is_empty() {
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Asks the services to exit, as a machine that shuts down does, and gives them time to save their data.
pub(crate) async fn shut_down(lab: &LabState) {
    let mut groups: Vec<i32> = Vec::new();
    let mut tethers = Vec::new();
    for member in lab.state().members.values_mut() {
        for (group, tether) in member.services.drain(..) {
            groups.push(group);
            // The wrapper goes, so that the exit is not reported, and the pipe stays open.
            tethers.push(Arc::into_inner(tether));
        }
    }
    for group in groups.iter().filter_map(|group| to_pid(group.cast_unsigned())) {
        // It may have exited already.
        let _ = kill_process_group(group, Signal::TERM);
    }

    let services = ProcessSet { process_groups: groups, ..ProcessSet::default() };
    let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
    while !services.find().is_empty() && Instant::now() < deadline {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    services.kill();
}

/// Suspends or resumes the programs of a node.
pub(crate) fn set_frozen(member: &mut LabNode, is_frozen: bool) {
    if is_frozen {
        processes(member).stop_if(|_| true);
    } else {
        processes(member).resume();
    }
    member.power = if is_frozen { Power::Frozen } else { Power::On };
}

fn processes(member: &LabNode) -> ProcessSet {
    // The search takes time, and most nodes have never run such a program.
    if !member.dir.join(TEMP_FOLDER).exists() {
        return ProcessSet::default();
    }
    ProcessSet {
        // The watcher of the tether keeps a group's ID from being reused.
        process_groups: member.services.iter().map(|(group, _)| *group).collect(),
        variable: Some((MACHINE_VARIABLE, vec![member.dir.clone().into()])),
        ..ProcessSet::default()
    }
}

fn spawn(lab: &LabState, node: &str, service: &str, line: &str) -> io::Result<Child> {
    let mut line = with_absolute_paths(line, &lab.project);
    if let Some(switch) = lab.switch.get() {
        let entry = machines::entry(&switch.socket, node)?;
        let words = entry.iter().map(String::as_str).chain(["/bin/sh", "-c", &line]);
        line = format!("exec {}", shell::join(words));
    }

    let path = output_path(lab, node, service);
    private_files::create_dir(&lab.directory.join(node))?;
    private_files::create_dir(&lab.directory.join(node).join("log"))?;
    let output = File::options().create(true).append(true).open(path)?;

    let mut shell = programs::tethered_shell(&line);
    place(&mut shell, &lab.directory, node, &lab.url)?;
    shell.env(LAB_VARIABLE, &lab.run_id).stderr(output.try_clone()?).stdout(output);
    tokio::process::Command::from(shell).spawn()
}

/// Gives a command the folders and variables of a node.
fn place(command: &mut Command, lab_dir: &Path, node: &str, lab_url: &str) -> io::Result<()> {
    let node_dir = lab_dir.join(node);
    NodeFolders::new(&node_dir).apply(command)?;
    // The temporary folder of the node's resources is emptied whenever its Cluster service starts.
    let temp_dir = node_dir.join(TEMP_FOLDER);
    searchable_dirs::create(&temp_dir, SEARCHABLE_MODE)?;
    command
        .envs(wolfden_api::names::node_variables(node))
        .env("TMPDIR", temp_dir)
        .env("CLUSTER_ENDPOINT", lab_url)
        .env(MACHINE_VARIABLE, node_dir);
    Ok(())
}

/// Reports a service that exits while its node has power, which is as long as `tether` exists.
async fn watch(
    lab: Arc<LabState>,
    node: String,
    service: String,
    mut child: Child,
    tether: Weak<ChildStdin>,
) {
    let Ok(status) = child.wait().await else { return };
    if tether.strong_count() > 0 {
        let path = output_path(&lab, &node, &service);
        let text = format!("{service} has exited on {node} ({status}); see {}", path.display());
        lab.emit_remark(text, Some(&node));
    }
}

fn output_path(lab: &LabState, node: &str, service: &str) -> PathBuf {
    lab.directory.join(node).join("log").join(format!("{service}.out"))
}
