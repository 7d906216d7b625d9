//! `cluster demo`, `cluster up`, `cluster down` and `cluster lab list`: labs as a whole.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use wolfden_api::codes::win32;
use wolfden_client::discovery::state_folder;
use wolfden_config::{DEFAULT_CLUSTER_NAME, Document};
use wolfden_lab::{LabOptions, LabRecord, Rebuild};
use wolfden_os::{private_files, process_info};
use wolfden_project::cluster_file::ClusterFile;
use wolfden_server::rest::exposure::Exposure;
use wolfden_view::lab::EndRequest;

use crate::args::{Common, Demo, LabSetup, Up, WAIT_FOREVER};
use crate::error::{PathContext, state_not_reached, usage_error};
use crate::output;
use crate::session::Session;

/// Interval of polling whether the lab's process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Runs a lab with sample groups.
pub(crate) fn demo(Demo { dir, setup }: Demo, common: &Common) -> Result<ExitCode> {
    let setup = LabSetup { foreign: setup.foreign.with_demo_defaults(), ..setup };
    run(setup, LabOptions { dir, samples: true, ..LabOptions::default() }, common)
}

/// Runs the lab that a file or the options describe.
pub(crate) fn up(
    Up { file, dir, setup, rebuild, as_copy }: Up,
    common: &Common,
) -> Result<ExitCode> {
    let rebuild = match rebuild {
        None => Rebuild::Never,
        Some(None) => Rebuild::Damaged,
        Some(Some(node)) => Rebuild::Node(node),
    };
    let document = file.map(|file| read_document(&file, &setup)).transpose()?;
    let name = document.as_ref().map_or(&setup.name, |document| &document.cluster.name);
    let dir = match dir {
        Some(dir) => dir,
        None => prepare_folder_for_name(name.as_deref().unwrap_or(DEFAULT_CLUSTER_NAME))?,
    };
    let options =
        LabOptions { document, dir: Some(dir), rebuild, as_copy, ..LabOptions::default() };
    run(setup, options, common)
}

/// Reads and checks the file of a lab. The options take precedence over it.
fn read_document(path: &Path, setup: &LabSetup) -> Result<Document> {
    let mut file = ClusterFile::read(path, setup.emulation.windows)?;
    let Document { cluster, lab, .. } = &mut file.document;
    cluster.name = setup.name.clone().or(cluster.name.take());
    cluster.timing = setup.emulation.timing.or(cluster.timing);
    lab.spare_disks = setup.disks.or(lab.spare_disks);
    crate::cluster_file::for_lab(&file)
}

/// Where `cluster up --name` keeps a lab; `None` without a home directory.
fn folder_for_name(name: &str) -> Option<PathBuf> {
    Some(state_folder()?.join("clusters").join(name.to_lowercase()))
}

/// Like [`folder_for_name`], but also creates the parent folder.
fn prepare_folder_for_name(name: &str) -> Result<PathBuf> {
    let folder =
        folder_for_name(name).context("there is no home directory; specify a folder with --dir")?;
    if let Some(parent) = folder.parent() {
        private_files::create_dir(parent).with_path(parent)?;
    }
    Ok(folder)
}

fn run(setup: LabSetup, options: LabOptions, common: &Common) -> Result<ExitCode> {
    // The reset, which is for the sake of the nodes, would also undo `nohup` for the lab.
    let ignores_hang_up = wolfden_os::process_info::ignores_hangup();
    resapi::ffi::reset_signals();
    if setup.detach && !setup.is_background_process {
        return detach(common.json);
    }

    Ok(wolfden_lab::run(LabOptions {
        ignores_hang_up,
        wait: common.wait,
        cluster_name: setup.name,
        nodes: setup.nodes,
        node_names: setup.node_names,
        node_prefix: setup.node_prefix,
        networks: setup.networks.networks,
        subnets: setup.networks.subnet.into_iter().map(|nodes| nodes.0).collect(),
        disks: setup.disks,
        port: setup.listen.and_then(|listen| listen.port).unwrap_or(setup.port),
        exposure: Exposure {
            listen: setup.listen.map(|listen| listen.ip),
            public_url: setup.public_url,
        },
        open_browser: setup.open,
        is_detached: setup.is_background_process,
        profile: setup.emulation.into(),
        third_party_clients: setup.foreign,
        ..options
    }))
}

/// Runs this command line again in the background. With `is_json`, human-readable output goes to
/// standard error.
fn detach(is_json: bool) -> Result<ExitCode> {
    let mut command =
        Command::new(std::env::current_exe().context("cannot locate the current executable")?);
    command.args(std::env::args_os().skip(1)).arg("--background-process");

    // A closed pipe is no reason to stop the lab.
    let print = |line: &str| {
        let _ = if is_json {
            writeln!(std::io::stderr(), "{line}")
        } else {
            writeln!(std::io::stdout(), "{line}")
        };
    };

    let Some(lab) = wolfden_lab::start_detached(command, print)? else {
        return Ok(ExitCode::FAILURE);
    };
    if is_json {
        output::write_text(
            &mut std::io::stdout(),
            &format!("{:#}\n", serde_json::to_value(&lab)?),
        )?;
    }
    // The lab keeps running, so that the user can find the cause.
    lab.failure.map_or(Ok(ExitCode::SUCCESS), |failure| Err(anyhow::anyhow!(failure)))
}

/// `cluster lab list`
pub(crate) fn list(is_json: bool, out: &mut dyn Write) -> Result<()> {
    let labs = wolfden_lab::running_labs();
    let to_json = |lab: &LabRecord| {
        json!({
            "Name": lab.name,
            "Nodes": lab.nodes,
            "Url": lab.url,
            "ProcessId": lab.pid,
            "Directory": lab.dir
        })
    };
    let row = |lab: &LabRecord| {
        [lab.name.clone(), lab.nodes.join(", "), lab.url.clone(), lab.dir.clone()]
    };

    let text = if is_json {
        format!("{:#}\n", labs.iter().map(to_json).collect::<Value>())
    } else if labs.is_empty() {
        "No labs are running. Start one with `cluster demo` or `cluster up`.\n".to_owned()
    } else {
        output::table(&["Name", "Nodes", "Url", "Directory"], labs.iter().map(row))
    };
    output::write_text(out, &text)
}

/// Refuses `cluster down` unless it is certain which lab is meant.
pub(crate) fn ensure_unambiguous_lab(common: &Common) -> Result<()> {
    let mut labs = wolfden_lab::running_labs();
    let name = match common.endpoint.as_deref() {
        Some(endpoint) if wolfden_client::resolver::is_address(endpoint) => return Ok(()),
        name => name,
    };
    if let Some(name) = name {
        labs.retain(|lab| lab.has_name(name));
    }

    let choices: Vec<String> =
        labs.iter().map(|lab| format!("{} at {}", lab.name, lab.url)).collect();
    match (choices.len(), name) {
        (1, _) => Ok(()),
        (0, None) => Err(usage_error("no labs are running.")),
        (0, Some(name)) => Err(usage_error(describe_missing_lab(name))),
        _ => Err(usage_error(format!(
            "several labs are running: {}. Choose one with --cluster.",
            choices.join(", ")
        ))),
    }
}

/// Explains why no running lab has this name.
fn describe_missing_lab(name: &str) -> String {
    let Some(folder) = folder_for_name(name).and_then(|folder| folder.canonicalize().ok()) else {
        return format!("no lab named '{name}' is running; see `cluster lab list`.");
    };

    let is_in_folder =
        |lab: &LabRecord| std::fs::canonicalize(&lab.dir).is_ok_and(|dir| dir == folder);
    match wolfden_lab::running_labs().into_iter().find(is_in_folder) {
        Some(lab) => format!("the cluster '{name}' was renamed; use `--cluster {}`.", lab.name),
        None => format!("the lab '{name}' is not running; its files are in {}.", folder.display()),
    }
}

/// `cluster down`
pub(crate) async fn down(session: &Session, delete: bool) -> Result<()> {
    let pid = i32::try_from(session.client.lab().await?.process_id)?;
    // The start time distinguishes the lab's process from a later process with the same ID.
    let start_time = process_info::start_time(pid);
    let lab = session.client.lab_end(EndRequest { delete }).await?;

    let seconds = session.wait.unwrap_or(WAIT_FOREVER);
    let exited = async {
        while start_time.is_some() && process_info::start_time(pid) == start_time {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    if tokio::time::timeout(Duration::from_secs(seconds.into()), exited).await.is_err() {
        let message = format!(
            "the request was accepted, but the lab has not stopped after {seconds} seconds; the \
             operation continues"
        );
        return Err(state_not_reached(win32::ERROR_TIMEOUT, message));
    }

    let directory = &lab.directory;
    let is_kept = std::fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some());
    let result = json!({ "Directory": directory, "Deleted": !is_kept });
    session.print(&result, || {
        if !is_kept {
            "The lab has stopped and its files were deleted.\n".to_owned()
        } else if delete {
            format!(
                "The lab has stopped. The remaining files in {directory} do not belong to the lab \
                 or could not be deleted.\n"
            )
        } else {
            let quoted = shlex::try_quote(directory).unwrap_or_default();
            format!("The lab has stopped. To start it again: cluster up --dir {quoted}\n")
        }
    })
}
