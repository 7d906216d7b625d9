//! An edit of a lab's own file: the document that makes the lab follow it, and what is left to do once
//! the cluster has.

use std::fs;
use std::path::{Path, PathBuf};

use clusres::environment::disks_dir;
use wolfden_api::names::same;
use wolfden_client::rest;
use wolfden_config::Document;
use wolfden_os::private_files;

use crate::description::lab_file::LabFile;
use crate::documents::apply::{ApplyError, send};
use crate::documents::update::{UpdateError, folder_error};
use crate::folder::source_file::SourceFile;
use crate::folder::{applied_file, disk_contents};

/// A new version of a lab's file, compared with the previous one and with the cluster.
pub struct Edit<'a> {
    /// What to apply.
    pub document: Document,
    /// For the user, if the previous version could not be used.
    pub remark: Option<String>,
    file: &'a LabFile,
    directory: PathBuf,
    previous: Document,
    /// False for a file that the lab adopts.
    may_undo: bool,
    /// The cluster before the edit.
    before: Document,
}

impl LabFile {
    /// Compares this file with the version that the lab in `directory` has. Changes nothing. A file
    /// that the lab is about to adopt undoes nothing, and with `exact` there is nothing to find out.
    ///
    /// # Errors
    /// The cluster or the lab's folder cannot be read.
    pub async fn compare(
        &self,
        cluster: &rest::Client,
        directory: &Path,
        exact: bool,
    ) -> Result<Edit<'_>, UpdateError> {
        let previous = applied_file::load(directory)?.unwrap_or_default();
        let before = export(cluster).await?;
        let is_own = SourceFile::load(directory)?.is_some_and(|source| source.is(&self.file));

        let mut document = self.document.clone();
        let mut remark = None;
        if is_own && !exact && !previous.nodes.is_empty() && previous != document {
            let [mut old, mut new] = [previous.clone(), document.clone()];
            wolfden_import::use_stand_ins(&mut old);
            wolfden_import::use_stand_ins(&mut new);
            match new.following(&old, &before) {
                Ok(following) => document = following,
                Err(problems) => {
                    let reason = ApplyError::Invalid(problems);
                    remark =
                        Some(format!("what the file no longer states stays, because {reason}"));
                }
            }
        }

        // The lab then says if it needs a restart for this.
        if previous.lab.describes_machines() {
            document.lab.separate = Some(document.lab.wants_separation());
        }

        // A script may have been edited in the lab.
        let shared = directory.join("shared");
        document.lab.files.retain(|name, text| {
            previous.lab.files.get(name) != Some(text) || !shared.join(name).exists()
        });
        let directory = directory.to_owned();
        let may_undo = is_own || exact;
        Ok(Edit { document, remark, file: self, directory, previous, may_undo, before })
    }
}

impl Edit<'_> {
    /// Call this when the cluster has carried out the document. Returns lines for the user.
    ///
    /// # Errors
    /// The cluster cannot be read, or the lab's folder cannot be changed.
    pub async fn complete(self, cluster: &rest::Client) -> Result<String, UpdateError> {
        let after = export(cluster).await?;
        let report = self.remove_scripts(&after)? + &self.describe_lost_disks(&after);
        self.file.mark_applied(&self.directory)?;
        Ok(report)
    }

    /// Deletes the scripts that only the previous version has, unless they were edited or are in use.
    fn remove_scripts(&self, after: &Document) -> Result<String, UpdateError> {
        if !self.may_undo {
            return Ok(String::new());
        }
        let mut texts = Vec::new();
        after.clone().replace_texts(|text| {
            texts.push(text.to_lowercase());
            text.to_owned()
        });

        let mut report = String::new();
        for (name, text) in &self.previous.lab.files {
            let path = self.directory.join("shared").join(name);
            let stem = path.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
            let is_wanted = self.file.document.lab.files.contains_key(name)
                || texts.iter().any(|text| text.contains(&stem));
            if !is_wanted && fs::read(&path).is_ok_and(|found| found == text.as_bytes()) {
                private_files::remove(&path).map_err(folder_error(&self.directory))?;
                report += &format!("- file '{name}'\n");
            }
        }
        Ok(report)
    }

    fn describe_lost_disks(&self, after: &Document) -> String {
        let mut report = String::new();
        for (group, disk) in self.before.resources() {
            let Some(path) = disk.text("DiskPath") else { continue };
            let mut paths = after.resources().filter_map(|(_, other)| other.text("DiskPath"));
            let folder = disks_dir(&self.directory.join("shared")).join(path);
            if !paths.any(|other| same(other, path)) && disk_contents::has_user_files(&folder) {
                report += &format!(
                    "The role '{}' no longer has the disk '{}'. Its files are in {}. To use them again, \
                     give a Physical Disk the parameter DiskPath = {path:?}.\n",
                    group.name,
                    disk.name,
                    folder.display()
                );
            }
        }
        report
    }
}

/// The cluster's current configuration, with every value.
pub(crate) async fn export(cluster: &rest::Client) -> Result<Document, ApplyError> {
    let consistent = cluster.clone().with_consistent_reads(true);
    let text = send(|| consistent.export_configuration("json")).await?;
    Document::parse(&text).map_err(ApplyError::Unreadable)
}
