//! Reads and writes the JSON files in a lab's folder.

use std::io::ErrorKind;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;
use wolfden_os::private_files;

use crate::error::LabError;

/// `None` only if there is no such file. One that cannot be read is an error, because a default in
/// its place would be saved over it.
pub(crate) fn load<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, LabError> {
    let error = match std::fs::read(path) {
        Ok(bytes) => match serde_json::from_slice(&bytes) {
            Ok(content) => return Ok(Some(content)),
            Err(error) => return Err(LabError::DamagedFile { path: path.to_owned(), error }),
        },
        Err(error) => error,
    };
    if error.kind() == ErrorKind::NotFound {
        return Ok(None);
    }
    Err(LabError::Directory { path: path.to_owned(), error })
}

pub(crate) fn save(path: &Path, content: &impl Serialize) -> Result<(), LabError> {
    let text = serde_json::to_vec(content).expect("its maps have text keys");
    private_files::replace(path, text)
        .map_err(|error| LabError::Directory { path: path.to_owned(), error })
}
