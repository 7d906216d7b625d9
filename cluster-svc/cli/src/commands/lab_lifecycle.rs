//! `cluster demo`, `cluster up`, `cluster down` and `cluster lab list`: labs as a whole.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_api::shell;
use wolfden_client::discovery::{ENDPOINT_VARIABLE, state_folder};
use wolfden_config::DEFAULT_CLUSTER_NAME;
use wolfden_lab::{DetachedLab, LabFile, LabOptions, LabRecord, Overrides, Rebuild, SourceFile};
use wolfden_os::{private_files, process_info};
use wolfden_project::cluster_file::ClusterFile;
use wolfden_server::rest::exposure::Exposure;
use wolfden_view::lab::EndRequest;
use wolfden_view::wait::{Goal, Wait};

use crate::args::{Common, Demo, LabSetup, Up, WAIT_FOREVER};
use crate::commands::configuration;
use crate::error::{PathContext, state_not_reached, usage_error};
use crate::session::Session;
use crate::{lab_choice, output};

/// Interval of polling whether the lab's process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const NO_HOME: &str = "there is no home directory; specify a folder with --dir";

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
    let file = file.map(|file| ClusterFile::read(&file, setup.emulation.windows)).transpose()?;
    let stated_name = file.as_ref().and_then(|file| file.document.cluster.name.as_deref());
    let name = setup.name.as_deref().or(stated_name).unwrap_or(DEFAULT_CLUSTER_NAME).to_owned();
    let options = LabOptions { rebuild, as_copy, ..LabOptions::default() };
    let Some(file) = file else {
        let dir = dir.map_or_else(|| prepare_folder_for_name(&name), Ok)?;
        return run(setup, LabOptions { dir: Some(dir), ..options }, common);
    };

    if !setup.is_background_process {
        for warning in file.warnings() {
            eprintln!("{warning}");
        }
    }
    let Some(dir) = dir.or_else(|| lab_choice::folder_for_file(&file, &name)) else {
        // The file's own mistake, such as an invalid name, is the more likely reason.
        LabFile::new(file, Overrides::default())?;
        bail!(NO_HOME);
    };
    let file = file_of_lab(file, &dir, &setup)?;
    if let Some(lab) = lab_in(&dir).filter(|_| options.rebuild == Rebuild::Never && !as_copy) {
        return update_running(&lab, &file, common).map(|()| ExitCode::SUCCESS);
    }

    if Some(&dir) == folder_for_name(&name).as_ref() {
        prepare_folder_for_name(&name)?;
    }
    run(setup, LabOptions { file: Some(file), dir: Some(dir), ..options }, common)
}

/// Checks a file for the lab in `dir`, which must be new or belong to that file.
fn file_of_lab(file: ClusterFile, dir: &Path, setup: &LabSetup) -> Result<LabFile> {
    let overrides = Overrides {
        name: setup.name.clone(),
        windows: setup.emulation.windows,
        timing: setup.emulation.timing,
        spare_disks: setup.disks,
    };
    let owner = match SourceFile::load(dir)? {
        Some(source) if source.is(&file) => {
            return Ok(LabFile::new(file, overrides.after(&source.overrides))?);
        }
        Some(source) => format!("belongs to {}", source.path.display()),
        None if wolfden_lab::has_cluster(dir) && !SourceFile::is_unrecorded(dir) => {
            "was made without a file".to_owned()
        }
        None => return Ok(LabFile::new(file, overrides)?),
    };

    let folder = shell::quote(dir.display());
    let (start, name) = match lab_in(dir) {
        Some(lab) => (String::new(), lab.name),
        None => (format!("start it with `cluster up --dir {folder}`, and "), "NAME".to_owned()),
    };
    Err(usage_error(format!(
        "the lab in {} {owner}, so it was not started or changed.\n\
         To run this file as a lab of its own, choose another name with --name, or another folder with --dir.\n\
         To change the existing lab with this file, {start}run `cluster apply --cluster {name} FILE`.",
        dir.display()
    )))
}

/// `cluster up FILE` for a lab that runs already.
fn update_running(lab: &LabRecord, file: &LabFile, common: &Common) -> Result<()> {
    let common = Common { endpoint: Some(lab.url.clone()), ..common.clone() };
    crate::query_cluster(&common, async |session| {
        let report = file.update(&session.client, Path::new(&lab.dir)).await;
        let report = report.map_err(configuration::update_error)?;
        let running = DetachedLab {
            name: lab.name.clone(),
            url: lab.url.clone(),
            directory: lab.dir.clone(),
            process_id: lab.pid,
            dashboard: session.client.create_dashboard_link().await?.url,
            failure: None,
        };
        let text = format!("The lab {} is running at {}.\n{report}", lab.name, lab.url);
        if session.json {
            eprint!("{text}");
        }
        session.print(&running, || text)?;

        let Some(seconds) = session.wait else { return Ok(()) };
        let wait = Wait { goal: Goal::NoFailure, ..Wait::default() };
        let deadline = Instant::now() + Duration::from_secs(seconds.into());
        session.report_verdict(&session.continue_wait(&wait.to_token(), deadline).await?)
    })
}

/// The lab that runs in this folder.
fn lab_in(folder: &Path) -> Option<LabRecord> {
    let folder = folder.canonicalize().ok()?;
    wolfden_lab::running_labs().into_iter().find(|lab| Path::new(&lab.dir) == folder)
}

/// Where `cluster up --name` keeps a lab; `None` without a home directory, or for an invalid name.
pub(crate) fn folder_for_name(name: &str) -> Option<PathBuf> {
    wolfden_node::net::join::check_node_name(name).ok()?;
    Some(state_folder()?.join("clusters").join(name.to_lowercase()))
}

/// Like [`folder_for_name`], but also creates the parent folder.
fn prepare_folder_for_name(name: &str) -> Result<PathBuf> {
    let folder = folder_for_name(name).context(NO_HOME)?;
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

/// `cluster down`. A stopped lab, or the lab of a file in another folder, is deleted only if
/// `--cluster` or `dir` names it.
pub(crate) async fn down(common: &Common, dir: Option<&Path>, request: EndRequest) -> Result<()> {
    let endpoint = common.endpoint.as_deref();
    let mut labs = wolfden_lab::running_labs();
    if let Some(dir) = dir {
        // The option takes precedence over the variable.
        if endpoint.is_some() && endpoint != std::env::var(ENDPOINT_VARIABLE).ok().as_deref() {
            return Err(usage_error("--cluster and --dir both name a lab; give only one of them."));
        }
        labs = Vec::from_iter(lab_in(dir));
    } else if endpoint.is_some_and(wolfden_client::resolver::is_address) {
        return crate::with_session(common, async |session| stop(session, request).await).await;
    } else if let Some(name) = endpoint {
        // A lab with this name, even a stopped one, takes precedence over a node of another lab.
        let is_lab = labs.iter().any(|lab| same(&lab.name, name))
            || folder_for_name(name).is_some_and(|folder| folder.exists());
        labs.retain(|lab| if is_lab { same(&lab.name, name) } else { lab.has_name(name) });
    }

    match labs.as_slice() {
        [] => down_stopped(common, dir, request).await,
        [lab] => {
            let is_unnamed = endpoint.is_none() && dir.is_none();
            if is_unnamed && lab_choice::project_lab()?.is_none() && request.delete {
                refuse_lab_of_another_folder(lab)?;
                lab_choice::refuse_project_without_lab()?;
            }
            let common = Common { endpoint: Some(lab.url.clone()), ..common.clone() };
            crate::with_session(&common, async |session| stop(session, request).await).await
        }
        _ => {
            let choices: Vec<String> =
                labs.iter().map(|lab| format!("{} at {}", lab.name, lab.url)).collect();
            Err(usage_error(format!(
                "several labs are running: {}. Choose one with --cluster.",
                choices.join(", ")
            )))
        }
    }
}

/// The only running lab may belong to another project than the one that the user is working on.
fn refuse_lab_of_another_folder(lab: &LabRecord) -> Result<()> {
    let Some(source) = SourceFile::load(Path::new(&lab.dir))? else { return Ok(()) };
    // New-Cluster makes its lab from a temporary file, which belongs to no project.
    if !source.path.exists() {
        return Ok(());
    }
    Err(usage_error(format!(
        "the lab {0} belongs to {1}, which is not in the current folder, so nothing was stopped or \
         deleted. To delete that lab, add `--cluster {0}`.",
        lab.name,
        source.path.display()
    )))
}

async fn down_stopped(common: &Common, dir: Option<&Path>, request: EndRequest) -> Result<()> {
    let folder = match (dir, common.endpoint.as_deref()) {
        (Some(dir), _) => dir.canonicalize().with_path(dir)?,
        (None, Some(name)) => folder_of_stopped_lab(name)?,
        (None, None) if request.delete => {
            return Err(usage_error(
                "no labs are running. To delete a stopped lab, name it with --cluster or --dir.",
            ));
        }
        (None, None) => return Err(usage_error("no labs are running.")),
    };
    let directory = folder.display().to_string();
    if !request.delete {
        return Err(usage_error(format!("the lab is not running; its files are in {directory}.")));
    }

    wolfden_lab::delete_stopped(&folder, request.keep_disks).await?;
    let (result, text) = describe_stopped(&directory, request);
    let text = if common.json { format!("{result:#}\n") } else { text };
    output::write_text(&mut std::io::stdout(), &text)
}

/// The folder of the lab with this name, which no running lab has.
fn folder_of_stopped_lab(name: &str) -> Result<PathBuf> {
    let Some(folder) = folder_for_name(name).filter(|folder| folder.exists()) else {
        return Err(usage_error(format!(
            "no lab named '{name}' is running; see `cluster lab list`."
        )));
    };
    match lab_in(&folder) {
        Some(lab) => Err(usage_error(format!(
            "the cluster '{name}' was renamed; use `--cluster {}`.",
            lab.name
        ))),
        None => Ok(folder),
    }
}

/// Stops a running lab, and waits for its process to exit.
pub(crate) async fn stop(session: &Session, request: EndRequest) -> Result<()> {
    let pid = i32::try_from(session.client.lab().await?.process_id)?;
    // The start time distinguishes the lab's process from a later process with the same ID.
    let start_time = process_info::start_time(pid);
    let lab = session.client.lab_end(request).await?;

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

    let (result, text) = describe_stopped(&lab.directory, request);
    session.print(&result, || text)
}

/// The result of `cluster down`, as JSON and as text.
fn describe_stopped(directory: &str, request: EndRequest) -> (Value, String) {
    let is_kept = std::fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some());
    let mut disks = wolfden_lab::disks_of(Path::new(directory));
    disks.retain(|_| request.keep_disks);
    disks.sort();
    let text = if !is_kept {
        format!("The lab has stopped and its files were deleted.\nThey were in {directory}.\n")
    } else if !disks.is_empty() {
        let lines: String = disks.iter().map(|disk| format!("    {}\n", disk.display())).collect();
        format!(
            "The lab has stopped and was deleted, except for the disks that hold files:\n{lines}"
        )
    } else if request.delete {
        format!(
            "The lab has stopped. The remaining files in {directory} do not belong to the lab or \
             could not be deleted.\n"
        )
    } else {
        let quoted = shell::quote(directory);
        format!("The lab has stopped. To start it again: cluster up --dir {quoted}\n")
    };
    let mut result = json!({ "Directory": directory, "Deleted": !is_kept });
    if request.keep_disks {
        result["KeptDisks"] = disks.iter().map(|disk| disk.display().to_string()).collect();
    }
    (result, text)
}
