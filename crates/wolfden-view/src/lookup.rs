//! Object lookup by name or id, as in `OpenClusterResource` and similar (reference 08.1):
//! case-insensitive, with a not-found code for each kind of object.

use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_api::{NodeId, Refusal};
use wolfden_engine::state::{ClusterState, Group, Node, Resource, ResourceType};

/// The node with this name or id.
///
/// # Errors
/// `ERROR_CLUSTER_NODE_NOT_FOUND`.
pub fn node<'a>(state: &'a ClusterState, name: &str) -> Result<&'a Node, Refusal> {
    state.find_node(name).ok_or_else(|| state.not_found(Kind::Node, name))
}

/// The group with this name or id.
///
/// # Errors
/// `ERROR_GROUP_NOT_FOUND`.
pub fn group<'a>(state: &'a ClusterState, name: &str) -> Result<&'a Group, Refusal> {
    state.find_group(name).ok_or_else(|| state.not_found(Kind::Group, name))
}

/// The resource with this name or id.
///
/// # Errors
/// `ERROR_RESOURCE_NOT_FOUND`.
pub fn resource<'a>(state: &'a ClusterState, name: &str) -> Result<&'a Resource, Refusal> {
    state.find_resource(name).ok_or_else(|| state.not_found(Kind::Resource, name))
}

/// The resource type with this name, or this display name.
///
/// # Errors
/// `ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND`.
pub fn resource_type<'a>(state: &'a ClusterState, name: &str) -> Result<&'a ResourceType, Refusal> {
    match state.find_object(Kind::ResourceType, name)? {
        Object::ResourceType(found) => state.find_type(&found),
        _ => Err(state.not_found(Kind::ResourceType, name)),
    }
}

/// The name of a node; its id when it is not (or no longer) a member.
#[must_use]
pub fn node_name(state: &ClusterState, id: NodeId) -> String {
    state.nodes.get(&id).map_or_else(|| id.to_string(), |n| n.config.name.clone())
}

/// Finds a group by name, or failing that a group set.
///
/// # Errors
/// There is neither.
pub fn provider(state: &ClusterState, name: &str) -> Result<Object, Refusal> {
    state.find_object(Kind::Group, name).or_else(|_| state.find_object(Kind::GroupSet, name))
}
