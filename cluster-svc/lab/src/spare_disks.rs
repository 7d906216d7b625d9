//! The numbered disks of a lab: empty folders `disk1`, `disk2`, ... that all nodes see and no
//! resource uses yet.

use std::path::Path;

use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use super::error::LabError;
use super::lab_state::LabState;
use super::options::MAX_DISKS;

/// The default number of disks in a new lab.
const DEFAULT_DISKS: u32 = 3;

/// Creates any of the first `count` disks that the lab in this folder lacks.
pub(super) fn create(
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

impl LabState {
    /// `POST /lab/disks`
    pub(super) fn add_disk(&self) -> Result<(), Refusal> {
        let shared_dir = self.directory.join("shared");
        let number = clusres::next_disk_number(&shared_dir);
        if number > MAX_DISKS {
            let text = format!(
                "the lab already has {MAX_DISKS} numbered disks; to add another, give a Physical \
                 Disk a new DiskPath"
            );
            return Err(
                Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Maximum", MAX_DISKS)
            );
        }

        let name = clusres::create_numbered_disk(&shared_dir, number)
            .map_err(|failure| Refusal::new(failure.code.get(), failure.message))?;
        self.emit_info(format!("the spare disk {name} was attached to all nodes"), None);
        Ok(())
    }
}
