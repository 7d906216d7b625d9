//! Detects that a lab's folder is a copy of another lab's, or was restored from a backup (see
//! [`wolfden_node::store::fork_cluster`]).
//!
//! This is checked before anything starts: a copy's PID files refer to the original's processes,
//! and its nodes would contact the original's.

use std::path::{Path, PathBuf};

use wolfden_api::shell;
use wolfden_node::store::fork_cluster;
use wolfden_node::store::fork_cluster::ProvenanceSummary;
use wolfden_node::store::identity::FILE_NAME;

use crate::error::LabError;
use crate::folder::node_list;

/// Checks whether this folder is a copy, and if needed turns it into a separate cluster. Returns a
/// message for the user in that case.
///
/// # Errors
/// [`LabError::Copy`]: the original still exists, and `as_copy` was not given.
/// [`LabError::Link`]: a node's folder is a link, or a copy shares a folder with its original.
pub(crate) fn fork_if_copied(directory: &Path, as_copy: bool) -> Result<Option<String>, LabError> {
    let mut nodes = node_list::node_folders(directory);
    refuse_links(nodes.iter().cloned())?;
    nodes.retain(|folder| folder.join(FILE_NAME).is_file());
    let unusable = |error| LabError::Unusable { path: directory.to_owned(), error };
    let ProvenanceSummary { has_original, has_restored, copy_of } =
        fork_cluster::summarize_provenance(&nodes).map_err(unusable)?;
    let original_lab = copy_of.map(|node| node.parent().unwrap_or(&node).to_owned());

    let reason = match original_lab {
        Some(original) if !as_copy => {
            return Err(LabError::Copy {
                path: directory.to_owned(),
                original,
                remedy: remedy_command(directory),
            });
        }
        Some(original) => format!("this is a copy of the lab in {}", original.display()),
        // The original is gone, so the copy can only become a cluster of its own.
        None if has_restored && !has_original => {
            "this lab was restored from a copy, and its original is gone".to_owned()
        }
        None if has_restored && as_copy => "part of this lab was restored from a copy".to_owned(),
        // A single restored node is rebuilt from the others.
        None => return Ok(None),
    };

    let parts = nodes.iter().flat_map(|node| ["store", "log", "run"].map(|part| node.join(part)));
    refuse_links(parts.chain([directory.join("shared")]))?;
    let source = fork_cluster::fork(&nodes).map_err(unusable)?;
    Ok(Some(format!(
        "{reason}. It is now a separate cluster, based on the store of {} (up to entry {})",
        source.node, source.index
    )))
}

fn refuse_links(mut folders: impl Iterator<Item = PathBuf>) -> Result<(), LabError> {
    folders.find(|folder| folder.is_symlink()).map_or(Ok(()), |link| Err(LabError::Link(link)))
}

/// The shell command that turns the copied folder into a separate cluster.
fn remedy_command(directory: &Path) -> String {
    let path = directory.display().to_string();
    format!("cluster up --dir {} --as-copy", shell::quote(&path))
}
