//! How the state and the entries of the log are serialized.
//!
//! The encoding is postcard, which identifies fields and variants by position. Any change to these
//! types is therefore a change of the format (CONTRIBUTING.md, "Stored formats").
//!
//! Typed configuration and indexes are rebuilt from the registry when a state is read, so a new
//! field of those needs no new format: it is marked `serde(skip)`.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wolfden_api::frame::DecodeError;

use super::command::LogBatch;
use super::model::cluster_state::ClusterState;

impl ClusterState {
    /// Serializes the state for a snapshot.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("cluster state is serializable")
    }

    /// Reads the data of a snapshot.
    ///
    /// # Errors
    /// When it is damaged, or another version wrote it.
    pub fn from_bytes(bytes: &[u8]) -> Result<ClusterState, DecodeError> {
        postcard::from_bytes(bytes)
    }
}

impl LogBatch {
    /// The data of an entry of the log.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("proposals are serializable")
    }

    /// Reads the data of an entry.
    ///
    /// # Errors
    /// When it is damaged, or another version wrote it.
    pub fn from_bytes(bytes: &[u8]) -> Result<LogBatch, DecodeError> {
        postcard::from_bytes(bytes)
    }
}

impl Serialize for ClusterState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // This is not recursion: `serde(remote = "Self")` derives inherent functions with these
        // names.
        ClusterState::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for ClusterState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ClusterState, D::Error> {
        let mut state = ClusterState::deserialize(deserializer)?;
        state.rebuild_derived_data();
        Ok(state)
    }
}
