//! The numbered disks of a lab: empty folders `disk1`, `disk2`, ... that all nodes see and no
//! resource uses yet.

use std::path::Path;

use crate::error::LabError;
use crate::options::MAX_DISKS;

/// The default number of disks in a new lab.
const DEFAULT_DISKS: u32 = 3;

/// Creates any of the first `count` disks that the lab in this folder lacks.
pub(crate) fn create(
    directory: &Path,
    count: Option<u32>,
    is_new_lab: bool,
) -> Result<(), LabError> {
    let default_count = if is_new_lab { DEFAULT_DISKS } else { 0 };
    for number in 1..=count.unwrap_or(default_count).min(MAX_DISKS) {
        clusres::create_numbered_disk(&directory.join("shared"), number)
            .map_err(|failure| LabError::Disk(failure.message))?;
    }
    Ok(())
}
