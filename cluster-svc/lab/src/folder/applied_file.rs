//! What the files that were applied to a lab have stated.

use std::collections::BTreeSet;
use std::path::Path;

use wolfden_config::{AcceptedFinding, Document};
use wolfden_project::cluster_file::ClusterFile;

use super::source_file::SourceFile;
use super::{APPLIED_FILE, SECRETS_FILE, json_file, starting_document};
use crate::error::LabError;

/// The version of the lab's own file that the cluster has, with absolute paths. After a reset, this is
/// the starting document. `None` if the lab has no file.
pub(crate) fn load(directory: &Path) -> Result<Option<Document>, LabError> {
    let Some(source) = SourceFile::load(directory)? else { return Ok(None) };
    if !source.is_applied {
        return starting_document::load(directory).map(Some);
    }
    if let Some(document) = json_file::load(&directory.join(APPLIED_FILE))? {
        return Ok(Some(document));
    }

    // A lab of 0.5.0 has only the text. Its paths lead to the same places unless files have gone.
    let Ok(mut file) = ClusterFile::parse(&source.path, source.content) else { return Ok(None) };
    source.overrides.apply_to(&mut file.document);
    Ok(Some(file.with_absolute_paths().0))
}

pub(crate) fn save(directory: &Path, document: &Document) -> Result<(), LabError> {
    json_file::save(&directory.join(APPLIED_FILE), document)
}

/// What the file of the lab in this folder accepts.
///
/// # Errors
/// One of the lab's files cannot be read.
pub fn accepted_findings(directory: &Path) -> Result<Vec<AcceptedFinding>, LabError> {
    Ok(load(directory)?.map(|document| document.accepted_findings).unwrap_or_default())
}

/// The secrets that files have stated to the lab in this folder. An export need not omit those.
///
/// # Errors
/// One of the lab's files cannot be read.
pub fn stated_secrets(directory: &Path) -> Result<BTreeSet<String>, LabError> {
    let mut secrets: BTreeSet<String> =
        json_file::load(&directory.join(SECRETS_FILE))?.unwrap_or_default();
    // An export of a Windows cluster holds production secrets, and is no file that people share.
    if SourceFile::load(directory)?.is_some_and(|source| source.is_foreign) {
        return Ok(secrets);
    }
    secrets.extend(starting_document::load(directory)?.secrets());
    secrets.extend(load(directory)?.iter().flat_map(Document::secrets));
    Ok(secrets)
}

/// Adds the secrets of a file other than the lab's own to [`stated_secrets`].
///
/// # Errors
/// The record cannot be read or written.
pub fn remember_secrets(directory: &Path, document: &Document) -> Result<(), LabError> {
    let path = directory.join(SECRETS_FILE);
    let mut secrets = document.secrets();
    if secrets.is_empty() {
        return Ok(());
    }
    secrets.extend(json_file::load::<BTreeSet<String>>(&path)?.unwrap_or_default());
    json_file::save(&path, &secrets)
}
