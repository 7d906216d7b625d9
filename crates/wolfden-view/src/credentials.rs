//! Responses that grant access to a cluster.

use serde::{Deserialize, Serialize};

/// Response to `POST /dashboard`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct DashboardLink {
    /// Opens the dashboard in one browser, once.
    pub url: String,
}

/// The result of rotating the cluster secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RotationView {
    /// The new cluster token.
    pub token: String,
    /// Members that were down and must rejoin.
    pub left_out: Vec<String>,
    /// Members that have the secret and do not use it yet, because they have not heard from the
    /// others since.
    pub behind: Vec<String>,
}
