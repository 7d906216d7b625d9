//! The result of applying a configuration document.

use serde::{Deserialize, Serialize};
use wolfden_engine::quorum::Model;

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
    pub problems: Vec<ProblemView>,
    /// The resources that keep running with their old settings until they are restarted.
    pub outdated: Vec<String>,
    /// The quorum configuration to set with `PUT /quorum` once these changes take effect.
    pub quorum: Option<WantedQuorum>,
    /// Send this to `POST /settled` to wait for the consequences of the changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_token: Option<String>,
}

impl ConfigurationView {
    /// Whether some steps must wait until an object has settled.
    #[must_use]
    pub fn has_deferred_steps(&self) -> bool {
        !self.later.is_empty() || self.quorum.is_some()
    }

    /// The differences, and what is deferred or left out. Each ends with a newline.
    #[must_use]
    pub fn to_lines(&self) -> String {
        let mut text = String::new();
        for DifferenceView { sign, object, details } in &self.differences {
            match details.as_slice() {
                [] => text.push_str(&format!("{sign} {object}\n")),
                [detail] => text.push_str(&format!("{sign} {object}: {detail}\n")),
                all => text.push_str(&format!("{sign} {object}\n    {}\n", all.join("\n    "))),
            }
        }

        for (label, rows) in [("Later", &self.later), ("Left out", &self.left_out)] {
            for row in rows {
                text.push_str(&format!("{label}: {row}\n"));
            }
        }
        text
    }
}

/// A part of a document that cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ProblemView {
    /// Such as `resource 'Web IP'`.
    pub object: String,
    /// What is wrong, and what would be right.
    pub reason: String,
}

/// An object that differs from the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DifferenceView {
    pub sign: Sign,
    /// E.g. `group 'Web'`.
    pub object: String,
    /// What differs.
    pub details: Vec<String>,
}

/// The sign that marks a difference: `+` created, `~` changed, `-` deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum Sign {
    #[serde(rename = "+")]
    Created,
    #[serde(rename = "~")]
    Changed,
    #[serde(rename = "-")]
    Deleted,
}

display_as_json!(Sign);

/// The desired quorum settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct WantedQuorum {
    /// How votes are counted.
    #[cfg_attr(feature = "schema", schema(value_type = crate::schemas::QuorumType))]
    pub quorum_type: Model,
    /// The witness.
    pub quorum_resource: Option<String>,
}
