//! The states of objects as clients see them (reference 02). The engine distinguishes more.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_engine::state as engine;

/// CLUSTER_NODE_STATE. A paused node is one that is up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum NodeState {
    Up,
    Down,
    Paused,
    Joining,
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl From<&engine::Node> for NodeState {
    fn from(node: &engine::Node) -> NodeState {
        match node.state {
            engine::NodeState::Up if node.paused => NodeState::Paused,
            engine::NodeState::Up => NodeState::Up,
            engine::NodeState::Down => NodeState::Down,
            engine::NodeState::Joining => NodeState::Joining,
        }
    }
}

/// CLUSTER_GROUP_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum GroupState {
    Online,
    Offline,
    Failed,
    PartialOnline,
    Pending,
}

impl fmt::Display for GroupState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl From<engine::GroupState> for GroupState {
    fn from(state: engine::GroupState) -> GroupState {
        match state {
            engine::GroupState::Online => GroupState::Online,
            engine::GroupState::Offline => GroupState::Offline,
            engine::GroupState::Failed => GroupState::Failed,
            engine::GroupState::PartialOnline => GroupState::PartialOnline,
            engine::GroupState::Pending => GroupState::Pending,
        }
    }
}

/// CLUSTER_RESOURCE_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum ResourceState {
    Online,
    Offline,
    Failed,
    OnlinePending,
    OfflinePending,
}

impl fmt::Display for ResourceState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl From<engine::ResourceState> for ResourceState {
    fn from(state: engine::ResourceState) -> ResourceState {
        use engine::ResourceState::*;
        match state {
            Online => Self::Online,
            Offline => Self::Offline,
            Failed => Self::Failed,
            WaitingToComeOnline | OnlineCallIssued | OnlinePending | DelayRestartingResource => {
                Self::OnlinePending
            }
            WaitingToGoOffline | OfflineCallIssued | OfflinePending | Terminating => {
                Self::OfflinePending
            }
        }
    }
}
