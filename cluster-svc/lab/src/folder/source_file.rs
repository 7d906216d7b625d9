//! The user's file that a lab belongs to, as the lab last read it.

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wolfden_api::WindowsVersion;
use wolfden_config::Document;
use wolfden_engine::state::properties::Timing;
use wolfden_os::private_files;
use wolfden_project::cluster_file::ClusterFile;

use super::SOURCE_FILE;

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
    #[must_use]
    pub fn load(directory: &Path) -> Option<SourceFile> {
        serde_json::from_slice(&std::fs::read(directory.join(SOURCE_FILE)).ok()?).ok()
    }

    pub(crate) fn save(&self, directory: &Path) -> io::Result<()> {
        private_files::replace(&directory.join(SOURCE_FILE), serde_json::to_vec(self)?)
    }

    /// Makes the next `cluster up FILE` apply the lab's file, if it has one.
    pub(crate) fn mark_unapplied(directory: &Path) -> io::Result<()> {
        let Some(source) = SourceFile::load(directory) else { return Ok(()) };
        SourceFile { is_applied: false, ..source }.save(directory)
    }

    /// Whether `file` is this one, in its place or moved. A file counts as moved only if its old
    /// path is gone and its content is the same.
    #[must_use]
    pub fn is(&self, file: &ClusterFile) -> bool {
        self.path == file.absolute_path() || (!self.path.exists() && self.content == file.content())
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
