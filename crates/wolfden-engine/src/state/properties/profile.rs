//! The profile that a scenario or a lab requests for a new cluster: the version of Windows, and
//! whether to use its real timing.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, WindowsVersion, names};

use super::common::cluster;

/// SameSubnetDelay and CrossSubnetDelay with [`Timing::Lab`]: the least that Windows allows.
pub const LAB_HEARTBEAT_DELAY_MS: u32 = 250;
/// SameSubnetThreshold and CrossSubnetThreshold with [`Timing::Lab`].
pub const LAB_HEARTBEAT_THRESHOLD: u32 = 4;

/// ClusterGroupWaitDelay of a lab with [`Timing::Lab`], in seconds: how long groups wait for their
/// node after all were stopped.
pub const LAB_GROUP_WAIT_S: u32 = 15;

/// The heartbeat settings of [`Timing::Lab`].
const LAB_HEARTBEATS: [(&str, u32); 4] = [
    (cluster::SAME_SUBNET_DELAY, LAB_HEARTBEAT_DELAY_MS),
    (cluster::SAME_SUBNET_THRESHOLD, LAB_HEARTBEAT_THRESHOLD),
    (cluster::CROSS_SUBNET_DELAY, LAB_HEARTBEAT_DELAY_MS),
    (cluster::CROSS_SUBNET_THRESHOLD, LAB_HEARTBEAT_THRESHOLD),
];

/// How long heartbeats and arbitration take.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Timing {
    /// Shorter than on Windows, so that nobody has to wait: a node is declared down after one
    /// second, and arbitration for the witness takes less than that.
    #[default]
    Lab,
    /// The defaults of the version of Windows.
    Real,
}

impl Timing {
    /// The cluster properties that depend on the timing, with their values in this version of
    /// Windows.
    pub fn properties(self, windows: WindowsVersion) -> impl Iterator<Item = (&'static str, u64)> {
        let group_wait = (cluster::CLUSTER_GROUP_WAIT_DELAY, LAB_GROUP_WAIT_S);
        LAB_HEARTBEATS.into_iter().chain([group_wait]).map(move |(name, lab_value)| match self {
            Timing::Lab => (name, lab_value.into()),
            Timing::Real => {
                let property = super::find(Kind::Cluster, name);
                let default = property.and_then(|property| property.default_in(windows));
                (name, default.expect("these properties have defaults"))
            }
        })
    }
}

/// A word that names no [`Timing`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a timing; use real or lab")]
pub struct ParseTimingError(String);

impl FromStr for Timing {
    type Err = ParseTimingError;

    fn from_str(text: &str) -> Result<Timing, ParseTimingError> {
        let found = [("lab", Timing::Lab), ("real", Timing::Real)]
            .into_iter()
            .find(|(word, _)| names::same(word, text));
        found.map(|(_, timing)| timing).ok_or_else(|| ParseTimingError(text.to_owned()))
    }
}

/// The requested version and timing; `None` where nothing was requested.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    pub windows: Option<WindowsVersion>,
    pub timing: Option<Timing>,
}

impl Profile {
    /// The timing that applies. Naming a version of Windows implies its real timing, unless another
    /// timing is requested.
    #[must_use]
    pub fn effective_timing(self) -> Timing {
        let default = if self.windows.is_some() { Timing::Real } else { Timing::default() };
        self.timing.unwrap_or(default)
    }

    /// The [`properties`](crate::state::FormSpec::properties) with which such a cluster is formed.
    #[must_use]
    pub fn cluster_properties(self) -> Vec<(String, u32)> {
        let mut properties = match self.effective_timing() {
            Timing::Lab => LAB_HEARTBEATS.to_vec(),
            Timing::Real => Vec::new(),
        };
        if let Some(version) = self.windows {
            properties.push((cluster::CLUSTER_FUNCTIONAL_LEVEL, version.functional_level()));
        }
        properties.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// How long the service control manager waits before it restarts the Cluster service. The delay was
/// recorded on Server 2019 and 2025, and is assumed for the other versions
/// (docs/concepts/failover-times.md).
pub(super) fn windows_recovery_delay(version: WindowsVersion) -> Millis {
    Millis::seconds(if version >= WindowsVersion::Server2025 { 15 } else { 60 })
}
