//! Which lab a command is for, if the user names none: the project's, or else the newest.
//!
//! A project is the current folder. Its labs are those that were made from a file in it.

use std::path::{Path, PathBuf};

use anyhow::Result;
use wolfden_api::names::same;
use wolfden_api::shell;
use wolfden_lab::{LabRecord, SourceFile};
use wolfden_project::cluster_file::{ClusterFile, PROJECT_FILE};

use crate::error::usage_error;

/// A lab that was made from a file.
pub(crate) struct LabOfFile {
    pub(crate) folder: PathBuf,
    /// `None` if the lab is stopped.
    pub(crate) running: Option<LabRecord>,
}

/// The address of the project's lab, or else of the newest one. Prints a note if other labs could
/// have been meant.
///
/// # Errors
/// As [`project_lab`].
pub(crate) fn default_lab() -> Result<Option<String>> {
    if let Some(lab) = project_lab()? {
        return Ok(Some(lab.url));
    }

    let labs = wolfden_lab::running_labs();
    let Some((newest, others)) = labs.split_first() else { return Ok(None) };
    if !others.is_empty() {
        eprintln!(
            "cluster: several labs are running; using the newest, {}. Choose another with \
             --cluster: {}",
            newest.url,
            describe(others)
        );
    }
    Ok(Some(newest.url.clone()))
}

/// The project's only running lab; `None` if the project has no lab at all.
///
/// # Errors
/// All of its labs are stopped, or several are running.
pub(crate) fn project_lab() -> Result<Option<LabRecord>> {
    let labs = labs_of_project();
    let mut running: Vec<LabRecord> = labs.iter().filter_map(|lab| lab.running.clone()).collect();
    if running.len() > 1 {
        return Err(usage_error(format!(
            "several labs of this folder are running. Choose one with --cluster: {}",
            describe(&running)
        )));
    }
    if running.is_empty() && !labs.is_empty() {
        let folders = labs.iter().map(|lab| {
            let folder = lab.folder.to_string_lossy();
            format!("`cluster up --dir {}`", shell::quote(&folder))
        });
        return Err(usage_error(format!(
            "the lab of this folder is not running. Start it with {}, or choose another cluster with \
             --cluster.",
            folders.collect::<Vec<_>>().join(" or ")
        )));
    }
    Ok(running.pop())
}

/// For a command that would destroy or judge the wrong lab.
///
/// # Errors
/// The folder has a `cluster.toml`, but no lab.
pub(crate) fn refuse_project_without_lab() -> Result<()> {
    let others = wolfden_lab::running_labs();
    if others.is_empty() || !Path::new(PROJECT_FILE).exists() || !labs_of_project().is_empty() {
        return Ok(());
    }
    Err(usage_error(format!(
        "no lab was made from the {PROJECT_FILE} in this folder, so nothing was done. To use another \
         lab, name it, as in `--cluster {}`.",
        others[0].name
    )))
}

pub(crate) fn labs_of_project() -> Vec<LabOfFile> {
    let Ok(folder) = std::env::current_dir() else { return Vec::new() };
    labs_whose_file(|source| source.is_in(&folder))
}

/// Where `cluster up FILE` runs the lab with this name. A lab of the file that was made with `--dir`
/// comes before a new one, which would have empty disks.
pub(crate) fn folder_for_file(file: &ClusterFile, name: &str) -> Option<PathBuf> {
    let default = crate::commands::lab_lifecycle::folder_for_name(name);
    let mut labs = labs_whose_file(|source| source.is(file));
    labs.retain(|lab| match &lab.running {
        Some(running) => same(&running.name, name),
        None => {
            !default.as_deref().is_some_and(wolfden_lab::has_cluster)
                && wolfden_lab::starting_name(&lab.folder).is_some_and(|own| same(&own, name))
        }
    });
    labs.into_iter().next().map(|lab| lab.folder).or(default)
}

/// The running labs come first, starting with the newest.
pub(crate) fn labs_whose_file(matches: impl Fn(&SourceFile) -> bool) -> Vec<LabOfFile> {
    let running = wolfden_lab::running_labs().into_iter();
    let mut labs: Vec<LabOfFile> = running
        .map(|lab| LabOfFile { folder: lab.dir.clone().into(), running: Some(lab) })
        .collect();
    for folder in wolfden_lab::known_folders() {
        if labs.iter().all(|lab| lab.folder != folder) {
            labs.push(LabOfFile { folder, running: None });
        }
    }

    // A lab whose record is damaged says so itself, and must not stop the commands of other projects.
    labs.retain(|lab| {
        SourceFile::load(&lab.folder).ok().flatten().is_some_and(|own| matches(&own))
    });
    labs
}

fn describe(labs: &[LabRecord]) -> String {
    labs.iter().map(|lab| format!("{} ({})", lab.url, lab.name)).collect::<Vec<_>>().join(", ")
}
