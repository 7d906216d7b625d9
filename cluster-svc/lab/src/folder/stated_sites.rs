//! The witness's site and the links between sites, which the cluster's configuration does not hold.

use std::path::Path;

use serde::{Deserialize, Serialize};
use wolfden_config::SiteLink;

use super::{SITES_FILE, json_file};
use crate::error::LabError;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct StatedSites {
    /// What the documents that were applied to the lab state. A reset returns to this.
    pub(crate) links: Vec<SiteLink>,
    /// What commands have set since, which takes precedence.
    #[serde(default)]
    pub(crate) changed_links: Vec<SiteLink>,
    pub(crate) witness_site: Option<String>,
}

impl StatedSites {
    /// `None` if no document has been applied yet.
    pub(crate) fn load(directory: &Path) -> Result<Option<StatedSites>, LabError> {
        json_file::load(&directory.join(SITES_FILE))
    }

    /// Changes the record, and returns its new content.
    pub(crate) fn edit(
        directory: &Path,
        change: impl FnOnce(&mut StatedSites),
    ) -> Result<StatedSites, LabError> {
        let mut sites = StatedSites::load(directory)?.unwrap_or_default();
        change(&mut sites);
        json_file::save(&directory.join(SITES_FILE), &sites)?;
        Ok(sites)
    }
}
