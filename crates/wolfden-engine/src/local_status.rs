//! What only a node itself knows: its membership phase in the cluster, and what its resources do.
//! The replicated state learns of both later, and without quorum not at all.

use serde::{Deserialize, Serialize};
use wolfden_api::Guid;
use wolfden_api::call::Cause;

/// How far a running node takes part in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MembershipPhase {
    /// It has not had a lease since its service started.
    Starting,
    /// It has a lease, and is not a member yet.
    Joining,
    /// It has a lease, and is a member.
    Member,
    /// Its lease has ended, and its resources keep running for now.
    InGrace,
    /// Its lease and its grace have ended.
    NoQuorum,
}

/// What a resource does on one node, by the calls made there and their results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Activity {
    Stopped,
    /// Online was called, and it has not come online.
    Starting,
    Online,
    /// It was online, and Offline or Terminate was called.
    Stopping,
}

/// A resource's activity on this node has changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActivityChange {
    pub resource: Guid,
    pub activity: Activity,
    /// Why it has stopped, if it failed.
    pub failure: Option<Cause>,
}
