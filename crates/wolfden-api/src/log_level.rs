//! The severity of a message.

use serde::{Deserialize, Serialize};

/// The severity of a notice or a log line, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Level {
    /// Details of the protocols.
    Debug,
    /// A state changed.
    Information,
    /// Policy acted.
    Warning,
    /// Someone must act.
    Error,
    /// The node or the cluster is in danger.
    Critical,
}
