//! Resource characteristics and their effects (reference 01.8, CLUS_CHARACTERISTICS).
//!
//! The library answers `GET_CHARACTERISTICS`. Like the real service (reference 06.2), the owner
//! node stores the result as the `Characteristics` value of the resource's key, so every replica
//! applies the same rules. A type can have this value too. Only bits that affect cluster behaviour
//! are handled here; those that request notifications (an operation, a new owner) are left to the
//! code that sends them.

use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use crate::state::model::cluster_state::{ClusterState, NodeState, Resource};

/// The name of the value, in the key of a resource and of a type.
pub const VALUE: &str = "Characteristics";

/// CLUS_CHAR_QUORUM: the resource can be the quorum resource. If a type has this bit, its resources
/// run in the core group's monitor.
pub const QUORUM: u32 = 0x1;
/// CLUS_CHAR_DELETE_REQUIRES_ALL_NODES: it cannot be deleted unless all nodes are up.
pub const DELETE_REQUIRES_ALL_NODES: u32 = 0x2;
/// CLUS_CHAR_SINGLE_CLUSTER_INSTANCE: one resource of the type in the whole cluster.
pub const SINGLE_CLUSTER_INSTANCE: u32 = 0x40;
/// CLUS_CHAR_SINGLE_GROUP_INSTANCE: one resource of the type in each group.
pub const SINGLE_GROUP_INSTANCE: u32 = 0x80;
/// Either of the two.
pub(in crate::state) const SINGLE: u32 = SINGLE_CLUSTER_INSTANCE | SINGLE_GROUP_INSTANCE;
/// CLUS_CHAR_VETO_DRAIN: it is asked before a drain moves its group.
pub const VETO_DRAIN: u32 = 0x4_0000;

impl Resource {
    /// Whether the library has reported this characteristic.
    #[must_use]
    pub fn has_characteristic(&self, characteristic: u32) -> bool {
        self.config.characteristics & characteristic != 0
    }
}

impl ClusterState {
    /// Refuses to delete a resource with DELETE_REQUIRES_ALL_NODES while any node is not up.
    pub(in crate::state) fn check_all_nodes_up_for_deletion(
        &self,
        resource: &Resource,
    ) -> Result<(), Refusal> {
        if !resource.has_characteristic(DELETE_REQUIRES_ALL_NODES) {
            return Ok(());
        }
        let Some(absent) = self.nodes.values().find(|node| node.state != NodeState::Up) else {
            return Ok(());
        };

        let name = &resource.config.name;
        let node = &absent.config.name;
        let text = format!(
            "Resource '{name}' can be deleted only while all nodes are up, and '{node}' is not. \
             Start it, or evict it."
        );
        Err(Refusal::new(win32::ERROR_ALL_NODES_NOT_AVAILABLE, text).with_fact("Node", node))
    }
}
