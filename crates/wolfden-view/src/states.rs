//! The states of objects as clients see them (reference 02). The engine distinguishes more.

use serde::{Deserialize, Serialize};
use wolfden_engine::state as engine;

display_as_json!(NodeState, NodeStatusInformation, ProcessState, GroupState, ResourceState);

/// CLUSTER_NODE_STATE. A paused node is one that is up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum NodeState {
    Up,
    Down,
    Paused,
    Joining,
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

/// The StatusInformation of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum NodeStatusInformation {
    Normal,
    /// It may not join for a while.
    Quarantined,
    /// It is silent, and may still run something.
    Isolated,
}

/// The state of a lab node's service process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum ProcessState {
    Running,
    Frozen,
    Stopped,
}

impl From<wolfden_engine::ProcessState> for ProcessState {
    fn from(state: wolfden_engine::ProcessState) -> ProcessState {
        match state {
            wolfden_engine::ProcessState::Running => ProcessState::Running,
            wolfden_engine::ProcessState::Frozen => ProcessState::Frozen,
            wolfden_engine::ProcessState::Ended => ProcessState::Stopped,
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
