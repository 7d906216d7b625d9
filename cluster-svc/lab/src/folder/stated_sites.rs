//! What the documents that were applied to a lab state about its sites. Unlike a slow link that was
//! injected as a fault, this outlasts a reset and a restart.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use wolfden_config::SiteLink;
use wolfden_os::private_files;

use super::{SITES_FILE, json_file};
use crate::error::LabError;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StatedSites {
    pub(crate) links: Vec<SiteLink>,
    pub(crate) witness_site: Option<String>,
}

impl StatedSites {
    /// `None` if no document has been applied yet.
    pub(crate) fn load(directory: &Path) -> Result<Option<StatedSites>, LabError> {
        json_file::load(&directory.join(SITES_FILE))
    }

    pub(crate) fn save(&self, directory: &Path) -> io::Result<()> {
        private_files::replace(&directory.join(SITES_FILE), serde_json::to_vec(self)?)
    }
}
