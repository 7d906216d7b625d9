//! Brings an existing lab up to date: after the lab or its project was moved, and after its file was
//! edited.
//!
//! A lab that is starting does this itself, and keeps its roles from starting meanwhile. For a lab
//! that runs already, the `cluster` command calls the same code.

use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use wolfden_api::property_text::replace_path;
use wolfden_client::rest::{self, ImportOptions};
use wolfden_config::{Document, Group, Resource, ResourceType};
use wolfden_node::lab_endpoints::HOLD_FILE;
use wolfden_os::private_files;
use wolfden_project::cluster_file::FileError;
use wolfden_view::simulation::decode_state;

use crate::description::lab_file::LabFile;
use crate::documents::apply::{Application, ApplyError, SETTLE_SECONDS, send};
use crate::documents::{edit, references};
use crate::error::LabError;
use crate::folder::source_file::SourceFile;
use crate::folder::{applied_file, starting_document};
use crate::nodes::health;
use crate::state::LabState;

const QUORUM_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Why a lab is not up to date.
#[derive(Debug, thiserror::Error)]
pub enum UpdateError {
    /// The cluster refuses the file, and is unchanged.
    #[error(transparent)]
    File(FileError),
    #[error(transparent)]
    Apply(#[from] ApplyError),
    #[error(transparent)]
    Folder(#[from] LabError),
}

/// Whether the lab, which is about to start, has stale settings.
pub(crate) fn is_due(lab: &LabState) -> Result<bool, LabError> {
    let recorded = SourceFile::load(&lab.directory)?;
    let has_new_file =
        lab.options.file.as_ref().is_some_and(|file| recorded.as_ref() != Some(&file.source));
    Ok(!references::moved_paths(lab)?.is_empty() || has_new_file)
}

/// Keeps the nodes that start from now on from starting any role, until [`run`] has made its changes.
pub(crate) fn hold_roles(directory: &Path) -> io::Result<()> {
    private_files::replace(&hold_file(directory), "")
}

pub(crate) fn remove_hold(directory: &Path) -> io::Result<()> {
    private_files::remove(&hold_file(directory))
}

/// Lets each node start its roles as soon as it has applied the changes so far.
async fn release_roles(cluster: &rest::Client, directory: &Path) -> Result<(), UpdateError> {
    let file = hold_file(directory);
    if !file.metadata().is_ok_and(|found| found.len() == 0) {
        return Ok(());
    }
    let cluster = cluster.clone().with_consistent_reads(true);
    let copy = send(|| cluster.simulation_state()).await.map_err(ApplyError::from)?;
    let index = decode_state(&copy.state).map_or(0, |state| state.applied);
    Ok(private_files::replace(&file, index.to_string()).map_err(folder_error(directory))?)
}

fn hold_file(directory: &Path) -> PathBuf {
    directory.join("shared").join(HOLD_FILE)
}

/// Updates a lab that is starting, once it has quorum. Returns a report for the user. A lab that
/// `is_new` has just been created from its file.
pub(crate) async fn run(lab: &LabState, is_new: bool) -> Result<String, UpdateError> {
    let report = update_with_quorum(lab, is_new).await;
    lab.is_setting_up.send_replace(false);
    report
}

async fn update_with_quorum(lab: &LabState, is_new: bool) -> Result<String, UpdateError> {
    while health::quorate_apis(lab).is_empty() {
        tokio::time::sleep(QUORUM_POLL_INTERVAL).await;
        health::poll_health(lab).await;
    }

    // If this fails, the roles stay held, because they would use the files of the old folder.
    let moved = references::moved_paths(lab)?;
    if !moved.is_empty() {
        change_paths(&lab.rest, |text| references::with_references(text, &moved)).await?;
    }
    references::remember_paths(lab)?;

    let report = match &lab.options.file {
        Some(file) if !is_new => file.update(&lab.rest, &lab.directory).await,
        _ => Ok(String::new()),
    };
    release_roles(&lab.rest, &lab.directory).await?;
    report
}

impl LabFile {
    /// Applies this file to the running lab in `directory`, if it has changed since the lab last read
    /// it. What only the previous version stated is undone. Returns a report for the user, each line of which ends with a newline.
    ///
    /// # Errors
    /// [`UpdateError`]. The next call tries again.
    pub async fn update(
        &self,
        cluster: &rest::Client,
        directory: &Path,
    ) -> Result<String, UpdateError> {
        // Applying the file to such a lab could undo what commands have changed since its creation.
        if SourceFile::is_unrecorded(directory) {
            self.mark_applied(directory)?;
        }

        let mut report = self.follow_move(cluster, directory).await?;
        let has_changed = SourceFile::load(directory)?.as_ref() != Some(&self.source);
        if has_changed {
            let edit = self.compare(cluster, directory, false).await?;
            let mut application =
                match Application::begin_patiently(cluster, &edit.document, false).await {
                    Err(ApplyError::Invalid(problems)) => {
                        return Err(UpdateError::File(self.file.error(&problems)));
                    }
                    result => result?,
                };
            // The deferred steps may wait for roles to start or to move.
            release_roles(cluster, directory).await?;
            application.finish(Instant::now() + Duration::from_secs(SETTLE_SECONDS.into())).await?;

            application.first.later.clear();
            application.first.left_out.extend(edit.remark.clone());
            let changes = application.first.to_lines() + &edit.complete(cluster).await?;
            if !changes.is_empty() {
                report +=
                    &format!("The file was applied:\n{changes}{}", application.restart_advice());
            }
        }

        // Even `--exact` keeps a script that was edited in the lab.
        let mut document = self.document.clone();
        document.lab.files.clear();
        let exact = ImportOptions { dry_run: true, exact: true };
        if let Ok(Application { mut first, .. }) =
            Application::begin(cluster, &document, exact).await
            && !first.differences.is_empty()
        {
            first.later.clear();
            first.left_out.clear();
            report += &format!(
                "The lab has settings that differ from the file, and keeps them. `cluster apply \
                 FILE --exact` would change them:\n{}",
                first.to_lines()
            );
        }
        Ok(report)
    }

    /// If the lab in `directory` knows this file by another path, redirects the paths that lead into
    /// the old folder. Returns a report as [`LabFile::update`] does.
    ///
    /// # Errors
    /// [`UpdateError`].
    pub async fn follow_move(
        &self,
        cluster: &rest::Client,
        directory: &Path,
    ) -> Result<String, UpdateError> {
        let path = &self.source.path;
        let Some(recorded) = SourceFile::load(directory)?.filter(|recorded| recorded.path != *path)
        else {
            return Ok(String::new());
        };
        let folder_of = |file: &Path| file.parent().unwrap_or(file).display().to_string();
        let (old, new) = (folder_of(&recorded.path), folder_of(path));
        let redirect = |text: &str| {
            // If only a part of the folder has moved, the rest is still used in its old place.
            let moved = replace_path(text, &old, &new);
            let exists = |text: &str, folder: &str| {
                text.find(folder).is_some_and(|start| Path::new(&text[start..]).exists())
            };
            if exists(text, &old) && !exists(&moved, &new) { text.to_owned() } else { moved }
        };

        let mut report = format!("The project has moved from {old}.\n");
        report += &change_paths(cluster, redirect).await?;
        let mut starting = starting_document::load(directory)?;
        replace_paths(&mut starting, redirect);
        if let Some(mut applied) = applied_file::load(directory)? {
            replace_paths(&mut applied, redirect);
            applied_file::save(directory, &applied)?;
        }
        starting_document::replace(directory, &starting)
            .and_then(|()| SourceFile { path: path.clone(), ..recorded }.save(directory))
            .map_err(folder_error(directory))?;
        Ok(report)
    }
}

/// Passes the cluster's paths through `change`, and applies those that differ. Returns the advice on
/// restarts.
async fn change_paths(
    cluster: &rest::Client,
    change: impl Fn(&str) -> String,
) -> Result<String, ApplyError> {
    let exported = edit::export(cluster).await?;

    // Only what can hold a path is applied, and the resources that references name.
    let mut document = Document { client: exported.client, ..Document::default() };
    document.cluster.parameters = exported.cluster.parameters;
    for ResourceType { name, library, parameters, .. } in exported.resource_types {
        let item = ResourceType { name, library, parameters, ..ResourceType::default() };
        document.resource_types.extend(Some(item).filter(|item| !item.library.is_empty()));
    }
    for Group { name, parameters, resources, .. } in exported.groups {
        let with_paths_only = |Resource { name, type_name, parameters, keys, .. }| Resource {
            name,
            type_name,
            parameters,
            keys,
            ..Resource::default()
        };
        let resources = resources.into_iter().map(with_paths_only).collect();
        document.groups.push(Group { name, parameters, resources, ..Group::default() });
    }

    replace_paths(&mut document, change);
    Ok(Application::begin_patiently(cluster, &document, false).await?.restart_advice())
}

fn replace_paths(document: &mut Document, change: impl Fn(&str) -> String) {
    document.replace_texts(&change);
    if let Some(directory) = document.client.as_mut().and_then(|client| client.directory.as_mut()) {
        *directory = change(directory);
    }
}

pub(super) fn folder_error(directory: &Path) -> impl Fn(io::Error) -> LabError {
    move |error| LabError::Directory { path: directory.to_owned(), error }
}
