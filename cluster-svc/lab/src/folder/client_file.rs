//! The `[client]` table of the latest document that had one.

use std::io;
use std::path::Path;

use wolfden_config::ClientCommand;
use wolfden_os::private_files;

use super::{CLIENT_FILE, json_file};
use crate::error::LabError;

/// `None` if the lab has no such client.
pub(crate) fn load(directory: &Path) -> Result<Option<ClientCommand>, LabError> {
    Ok(json_file::load(&directory.join(CLIENT_FILE))?.flatten())
}

pub(crate) fn save(directory: &Path, client: Option<&ClientCommand>) -> io::Result<()> {
    private_files::replace(&directory.join(CLIENT_FILE), serde_json::to_vec(&client)?)
}
