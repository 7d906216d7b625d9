//! The user's file that a lab belongs to, as the lab last read it.

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wolfden_api::WindowsVersion;
use wolfden_config::Document;
use wolfden_engine::state::properties::Timing;
use wolfden_node::store::upgrade::earlier_release;
use wolfden_os::private_files;
use wolfden_project::cluster_file::ClusterFile;

use super::{SOURCE_FILE, UNRECORDED_SOURCE_FILE, json_file, node_list};
use crate::error::LabError;

/// What a lab remembers of its file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFile {
    /// See [`ClusterFile::absolute_path`].
    pub path: PathBuf,
    /// See [`ClusterFile::content`].
    pub(crate) content: String,
    pub overrides: Overrides,
    /// False after a reset, which has returned the cluster to an earlier version of the file.
    pub(crate) is_applied: bool,
    /// It is an export of a Windows cluster.
    #[serde(default)]
    pub(crate) is_foreign: bool,
}

/// The options of `cluster up` that take precedence over a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overrides {
    pub name: Option<String>,
    pub windows: Option<WindowsVersion>,
    pub timing: Option<Timing>,
    pub spare_disks: Option<u32>,
}

impl SourceFile {
    /// `None` if the lab in this folder was made without a file, or there is no lab.
    ///
    /// # Errors
    /// The record exists, but cannot be read.
    pub fn load(directory: &Path) -> Result<Option<SourceFile>, LabError> {
        let source: Option<SourceFile> = json_file::load(&directory.join(SOURCE_FILE))?;
        // 0.5.0 has stored the content with its byte order mark and line endings.
        Ok(source.map(|source| SourceFile {
            content: wolfden_text::decode(source.content.as_bytes()).unwrap_or(source.content),
            ..source
        }))
    }

    pub(crate) fn save(&self, directory: &Path) -> io::Result<()> {
        private_files::replace(&directory.join(SOURCE_FILE), serde_json::to_vec(self)?)?;
        private_files::remove(&directory.join(UNRECORDED_SOURCE_FILE))
    }

    /// Makes the next `cluster up FILE` apply the lab's file, if it has one.
    pub(crate) fn mark_unapplied(directory: &Path) -> io::Result<()> {
        let source = SourceFile::load(directory).map_err(io::Error::other)?;
        source.map_or(Ok(()), |source| SourceFile { is_applied: false, ..source }.save(directory))
    }

    /// Whether the lab was made by a release that did not record its file. Such a lab belongs to the
    /// first file with which it is started.
    #[must_use]
    pub fn is_unrecorded(directory: &Path) -> bool {
        let is_before_records =
            |node: &PathBuf| earlier_release(node).is_some_and(|found| found.format.number < 19);
        !directory.join(SOURCE_FILE).exists()
            && (directory.join(UNRECORDED_SOURCE_FILE).exists()
                || node_list::node_folders(directory).iter().any(is_before_records))
    }

    /// Keeps [`SourceFile::is_unrecorded`] true after the nodes have been converted.
    pub(crate) fn mark_unrecorded(directory: &Path) -> io::Result<()> {
        if !SourceFile::is_unrecorded(directory) {
            return Ok(());
        }
        private_files::replace(&directory.join(UNRECORDED_SOURCE_FILE), "")
    }

    /// Whether `file` is this one, in its place or moved. A file counts as moved only if its old
    /// path is gone and its content is the same.
    #[must_use]
    pub fn is(&self, file: &ClusterFile) -> bool {
        self.path == file.absolute_path() || (!self.path.exists() && self.content == file.content())
    }

    /// Whether the file is or was in this folder, or has been moved to it.
    #[must_use]
    pub fn is_in(&self, folder: &Path) -> bool {
        let moved = folder.join(self.path.file_name().unwrap_or_default());
        self.path.parent() == Some(folder)
            || (!self.path.exists()
                && wolfden_text::read(&moved, wolfden_config::MAX_DOCUMENT_BYTES)
                    .is_ok_and(|content| content == self.content))
    }
}

impl Overrides {
    /// These options, followed by those that `earlier` has and these lack. A lab keeps its name.
    #[must_use]
    pub fn after(self, earlier: &Overrides) -> Overrides {
        Overrides {
            name: earlier.name.clone(),
            windows: self.windows.or(earlier.windows),
            timing: self.timing.or(earlier.timing),
            spare_disks: self.spare_disks.or(earlier.spare_disks),
        }
    }

    pub(crate) fn apply_to(&self, Document { cluster, lab, .. }: &mut Document) {
        cluster.name = self.name.clone().or(cluster.name.take());
        cluster.windows = self.windows.or(cluster.windows);
        cluster.timing = self.timing.or(cluster.timing);
        lab.spare_disks = self.spare_disks.or(lab.spare_disks);
    }
}
