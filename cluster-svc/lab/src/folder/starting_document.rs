//! The document from which the lab was created. The first node forms the cluster from it, and a
//! reset can return to it.

use std::io::{self, ErrorKind};
use std::path::Path;

use wolfden_config::{Document, Format};
use wolfden_os::private_files;

use super::node_list::{self, NodeRecord};
use super::source_file::SourceFile;
use super::{DISCARDED_FOLDER, INCOMPLETE_FILE, RESET_FILE, STARTING_FILE, layout};
use crate::error::LabError;

/// Saves the document of a cluster that is about to be created, with its layout and its nodes.
pub(crate) fn save(directory: &Path, document: &Document, nodes: &[NodeRecord]) -> io::Result<()> {
    replace(directory, document)?;
    private_files::replace(&directory.join(INCOMPLETE_FILE), "")?;
    layout::save_layout(directory, &layout::layout_of_document(document))?;
    node_list::save(directory, nodes)
}

/// Saves the document alone.
pub(crate) fn replace(directory: &Path, document: &Document) -> io::Result<()> {
    private_files::replace(&directory.join(STARTING_FILE), document.to_text(Format::Toml))
}

/// Deletes the folders of the lab's nodes, which must not run. From now until [`mark_complete`], a
/// lab that starts in this folder repeats the reset.
pub(crate) fn discard_nodes(directory: &Path) -> io::Result<()> {
    SourceFile::mark_unapplied(directory)?;
    private_files::replace(&directory.join(RESET_FILE), "")?;

    // A folder can be renamed even if a program has left something in it that cannot be deleted.
    let discarded = directory.join(DISCARDED_FOLDER);
    private_files::create_dir(&discarded)?;
    for folder in node_list::node_folders(directory) {
        if folder.symlink_metadata().is_ok() {
            std::fs::rename(folder, discarded.join(wolfden_os::random::token()))?;
        }
    }
    if let Err(error) = private_files::remove(&discarded) {
        tracing::warn!("{} was not deleted: {error}", discarded.display());
    }
    Ok(())
}

/// The name with which the lab in this folder was created.
#[must_use]
pub fn starting_name(directory: &Path) -> Option<String> {
    load(directory).ok()?.cluster.name
}

/// Returns an empty document if the file was deleted.
pub(crate) fn load(directory: &Path) -> Result<Document, LabError> {
    let path = directory.join(STARTING_FILE);
    let loaded = match std::fs::read_to_string(&path) {
        Ok(text) => Document::parse(&text).map_err(io::Error::other),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Document::default()),
        Err(error) => Err(error),
    };
    loaded.map_err(|error| LabError::Directory { path, error })
}

/// Whether the document has yet to be applied. A lab that was killed while it did that continues at
/// its next start.
pub(crate) fn is_incomplete(directory: &Path) -> bool {
    directory.join(INCOMPLETE_FILE).exists()
}

/// Whether a reset has discarded the nodes, and has not created the cluster again yet.
pub(crate) fn is_being_reset(directory: &Path) -> bool {
    directory.join(RESET_FILE).exists()
}

pub(crate) fn mark_complete(directory: &Path) -> io::Result<()> {
    private_files::remove(&directory.join(RESET_FILE))?;
    private_files::remove(&directory.join(INCOMPLETE_FILE))
}
