//! The result of applying a configuration document.

use serde::{Deserialize, Serialize};

/// What applying a document did, or would do.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ConfigurationView {
    /// True unless `dry_run` was set.
    pub accepted: bool,
    /// How the cluster differed from the document, object by object.
    pub differences: Vec<DifferenceView>,
    /// Parts of the document this cluster cannot use.
    pub left_out: Vec<String>,
    /// Changes deferred until something else settles. Apply the document again to make them.
    pub later: Vec<String>,
    /// Errors, listed only in a dry run. Nothing is applied until they are fixed.
    pub problems: Vec<String>,
    /// The quorum configuration to set with `PUT /quorum` once these changes take effect.
    pub quorum: Option<WantedQuorum>,
}

/// An object that differs from the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DifferenceView {
    /// `+` created, `~` changed, `-` deleted.
    pub sign: String,
    /// E.g. `group 'Web'`.
    pub object: String,
    /// What differs.
    pub details: Vec<String>,
}

/// The desired quorum settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WantedQuorum {
    /// E.g. `NodeAndDiskMajority`.
    pub quorum_type: String,
    /// The witness.
    pub quorum_resource: Option<String>,
}
