//! Refuses features that were introduced after the emulated version of Windows. The sources are in
//! docs/reference/windows-versions.md. Common properties have their own table of versions.

use wolfden_api::built_in_types;
use wolfden_api::codes::win32::{ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND, ERROR_NOT_SUPPORTED};
use wolfden_api::{Refusal, WindowsVersion};

use crate::state::model::cluster_state::ClusterState;

impl ClusterState {
    /// Refuses a resource type that this version of Windows lacks.
    pub(super) fn check_version_has_type(&self, type_name: &str) -> Result<(), Refusal> {
        let Some(built_in) = built_in_types::find(type_name) else { return Ok(()) };
        self.require_version(built_in.since, &format!("{type_name} resources"))
            .map_err(|refusal| refusal.with_code(ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND))
    }

    /// Refuses `feature` in versions before `first`.
    pub(super) fn require_version(
        &self,
        first: WindowsVersion,
        feature: &str,
    ) -> Result<(), Refusal> {
        let version = self.config.windows;
        if version >= first {
            return Ok(());
        }

        let text = format!(
            "{version} has no {feature}. To use this feature, form a cluster of {first} or later."
        );
        Err(Refusal::new(ERROR_NOT_SUPPORTED, text))
    }
}
