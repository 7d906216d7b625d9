//! Writes a configuration file without destroying one that the user has written or edited.
//!
//! Equal configurations must give equal text, so a file cannot say where it came from. The user's
//! state directory has an empty file for each output instead, named after its digest.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};
use wolfden_client::discovery::state_folder;
use wolfden_os::private_files;

use crate::error::{PathContext, usage_error};

/// What produces a file.
#[derive(Clone, Copy)]
pub(crate) enum Origin<'a> {
    Export { cluster_id: &'a str },
    Import,
}

/// Writes a private file. An existing one must be empty, or an unedited output of the same origin.
pub(crate) fn write(path: &Path, text: &str, origin: Origin<'_>) -> Result<()> {
    let old = if path.is_file() { fs::read(path).with_path(path)? } else { Vec::new() };
    let is_replaceable = old.is_empty()
        || old == text.as_bytes()
        || record_of(&old, origin).is_some_and(|record| record.exists());
    if !is_replaceable {
        let expected = match origin {
            Origin::Export { .. } => "export of this cluster",
            Origin::Import => "import",
        };
        return Err(usage_error(format!(
            "{} exists and is not an unedited {expected}, so it was not replaced. Write to another \
             file, or delete this one first.",
            path.display()
        )));
    }

    private_files::write_output(path, text).with_path(path)?;
    if path.is_file()
        && let Some(record) = record_of(text.as_bytes(), origin)
    {
        // Without the record, the next output is refused, which loses nothing.
        let _ = record.parent().map(private_files::create_dir);
        let _ = private_files::write(&record, "");
    }
    Ok(())
}

fn record_of(content: &[u8], origin: Origin<'_>) -> Option<PathBuf> {
    let source = match origin {
        Origin::Export { cluster_id } => cluster_id,
        Origin::Import => "import",
    };
    let digest = Sha256::new().chain_update(source).chain_update(content).finalize();
    Some(state_folder()?.join("exports").join(URL_SAFE_NO_PAD.encode(digest)))
}
