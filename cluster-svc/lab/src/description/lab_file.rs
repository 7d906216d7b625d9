//! A user's file, checked for a lab.

use std::path::Path;

use wolfden_config::Document;
use wolfden_project::cluster_file::{ClusterFile, FileError};

use crate::description::prepare_document;
use crate::error::LabError;
use crate::folder::applied_file;
use crate::folder::source_file::{Overrides, SourceFile};

/// A file from which a lab can be created.
#[derive(Clone, Debug)]
pub struct LabFile {
    /// The document with the overrides and with absolute paths, but without defaults.
    pub document: Document,
    pub(crate) file: ClusterFile,
    /// What the lab remembers once it has applied the file.
    pub(crate) source: SourceFile,
}

impl LabFile {
    /// # Errors
    /// Everything that would keep a lab from being created, by line.
    pub fn new(mut file: ClusterFile, overrides: Overrides) -> Result<LabFile, FileError> {
        let content = file.content();
        overrides.apply_to(&mut file.document);
        let (document, mut problems) = file.with_absolute_paths();
        problems.extend(prepare_document(&document).err().unwrap_or_default());
        if !problems.is_empty() {
            return Err(file.error(&problems));
        }

        let source = SourceFile {
            path: file.absolute_path(),
            content,
            overrides,
            is_applied: true,
            is_foreign: file.is_foreign,
        };
        Ok(LabFile { document, file, source })
    }

    /// Records that the lab in `directory` has this version of the file.
    pub(crate) fn mark_applied(&self, directory: &Path) -> Result<(), LabError> {
        applied_file::save(directory, &self.document)?;
        let saved = self.source.save(directory);
        saved.map_err(|error| LabError::Directory { path: directory.to_owned(), error })
    }
}
