//! Cluster objects of any kind: enumeration and lookup.
//!
//! Nodes, groups, resources and types have a run-time state of their own. Networks, network
//! interfaces, group sets and affinity rules exist only in the registry.

use wolfden_api::codes::win32;
use wolfden_api::object::{Object, folder};
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{
    GroupRef, Guid, NetworkRef, NodeId, NodeRef, Refusal, ResourceRef, TypeRef, names,
};

use super::cluster_state::ClusterState;

/// Maximum number of existing names listed in a not-found message.
const MAX_SUGGESTIONS: usize = 12;

/// The display name of a kind of object, and its not-found error code.
#[must_use]
pub fn kind_label_and_code(kind: Kind) -> (&'static str, u32) {
    match kind {
        Kind::Cluster => ("cluster", win32::ERROR_INVALID_PARAMETER),
        Kind::Node => ("node", win32::ERROR_CLUSTER_NODE_NOT_FOUND),
        Kind::Group => ("group", win32::ERROR_GROUP_NOT_FOUND),
        Kind::Resource => ("resource", win32::ERROR_RESOURCE_NOT_FOUND),
        Kind::ResourceType => ("resource type", win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND),
        Kind::Network => ("network", win32::ERROR_CLUSTER_NETWORK_NOT_FOUND),
        Kind::NetInterface => ("network interface", win32::ERROR_CLUSTER_NETINTERFACE_NOT_FOUND),
        Kind::GroupSet => ("group set", win32::ERROR_GROUPSET_NOT_FOUND),
        Kind::AffinityRule => ("affinity rule", win32::ERROR_FILE_NOT_FOUND),
    }
}

/// The refusal for an id that names no object, as when a client holds a handle to one that was
/// deleted. Windows has other codes for this than for an unknown name (MS-CMRP 3.1.4.2.11,
/// 3.1.4.2.44 and others).
#[must_use]
pub(crate) fn not_available(object: &Object) -> Refusal {
    let (label, not_found) = kind_label_and_code(object.kind());
    let code = match object.kind() {
        Kind::Node => win32::ERROR_NODE_NOT_AVAILABLE,
        Kind::Group => win32::ERROR_GROUP_NOT_AVAILABLE,
        Kind::Resource => win32::ERROR_RESOURCE_NOT_AVAILABLE,
        Kind::Network => win32::ERROR_NETWORK_NOT_AVAILABLE,
        Kind::GroupSet => win32::ERROR_GROUPSET_NOT_AVAILABLE,
        Kind::Cluster | Kind::ResourceType | Kind::NetInterface | Kind::AffinityRule => not_found,
    };
    Refusal::new(code, format!("There is no {label} with id {}.", object.id()))
        .with_fact("Id", object.id())
}

impl ClusterState {
    /// All objects of a kind with their names.
    #[must_use]
    pub fn objects(&self, kind: Kind) -> Vec<(Object, String)> {
        match kind {
            Kind::Cluster => vec![(Object::Cluster, self.config.name.clone())],
            Kind::Node => {
                self.nodes.values().map(|n| (Object::Node(n.id), n.config.name.clone())).collect()
            }
            Kind::Group => {
                self.groups.values().map(|g| (Object::Group(g.id), g.config.name.clone())).collect()
            }
            Kind::Resource => self
                .resources
                .values()
                .map(|r| (Object::Resource(r.id), r.config.name.clone()))
                .collect(),
            Kind::ResourceType => {
                let named = |name: &String| (Object::ResourceType(name.clone()), name.clone());
                self.types.values().map(|t| named(&t.config.name)).collect()
            }
            Kind::Network | Kind::NetInterface | Kind::GroupSet | Kind::AffinityRule => {
                let keys = self
                    .hive
                    .key(folder(kind))
                    .into_iter()
                    .flat_map(|key| key.subkeys().collect::<Vec<_>>());
                let object = |key: clusreg::Key<'_>| {
                    let object = Object::from_id(kind, key.name())?;
                    let name = key.value("Name").and_then(Value::as_sz);
                    Some((object, name.unwrap_or_else(|| key.name().to_owned())))
                };
                keys.filter_map(object).collect()
            }
        }
    }

    /// Finds an object by name or id like `OpenClusterResource` and related functions (reference
    /// 08.1): ignoring case, and by name first. A resource type also has a display name.
    ///
    /// # Errors
    /// [`ClusterState::not_found`].
    pub fn find_object(&self, kind: Kind, name: &str) -> Result<Object, Refusal> {
        let found = match kind {
            Kind::Cluster => Some(Object::Cluster),
            Kind::Node => self.find_node(name).map(|node| Object::Node(node.id)),
            Kind::Group => self.find_group(name).map(|group| Object::Group(group.id)),
            Kind::Resource => {
                self.find_resource(name).map(|resource| Object::Resource(resource.id))
            }
            Kind::ResourceType => {
                let by_name = self.types.get(&names::fold(name));
                let by_display_name =
                    || names::find(self.types.values(), name, |t| &t.config.display_name);
                by_name
                    .or_else(by_display_name)
                    .map(|found| Object::ResourceType(found.config.name.clone()))
            }
            Kind::Network | Kind::NetInterface | Kind::GroupSet | Kind::AffinityRule => {
                let objects = self.objects(kind);
                let by_name = names::find(objects.iter(), name, |(_, object_name)| object_name);
                let by_id = || objects.iter().find(|(object, _)| names::same(&object.id(), name));
                by_name.or_else(by_id).map(|(object, _)| object.clone())
            }
        };
        found.ok_or_else(|| self.not_found(kind, name))
    }

    // A reference by id is not checked here: the rule that uses it refuses a missing object.

    /// The id of a node.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_NODE_NOT_FOUND` for an unknown name.
    pub fn resolve_node(&self, node: &NodeRef) -> Result<NodeId, Refusal> {
        match node {
            NodeRef::Id(id) => Ok(*id),
            NodeRef::Name(name) => self
                .find_node(name)
                .map(|node| node.id)
                .ok_or_else(|| self.not_found(Kind::Node, name)),
        }
    }

    /// The id of a group.
    ///
    /// # Errors
    /// `ERROR_GROUP_NOT_FOUND` for an unknown name.
    pub fn resolve_group(&self, group: &GroupRef) -> Result<Guid, Refusal> {
        match group {
            GroupRef::Id(id) => Ok(*id),
            GroupRef::Name(name) => self
                .find_group(name)
                .map(|group| group.id)
                .ok_or_else(|| self.not_found(Kind::Group, name)),
        }
    }

    /// The id of a resource, which need not exist if it was given by id.
    ///
    /// # Errors
    /// `ERROR_RESOURCE_NOT_FOUND` for an unknown name.
    pub fn resolve_resource(&self, resource: &ResourceRef) -> Result<Guid, Refusal> {
        match resource {
            ResourceRef::Id(id) => Ok(*id),
            ResourceRef::Name(name) => self
                .find_resource(name)
                .map(|resource| resource.id)
                .ok_or_else(|| self.not_found(Kind::Resource, name)),
        }
    }

    pub(in crate::state) fn resolve_network(&self, network: &NetworkRef) -> Result<Guid, Refusal> {
        match network {
            NetworkRef::Id(id) => Ok(*id),
            NetworkRef::Name(name) => match self.find_object(Kind::Network, name)? {
                Object::Network(id) => Ok(id),
                _ => Err(self.not_found(Kind::Network, name)),
            },
        }
    }

    pub(in crate::state) fn resolve_type(
        &self,
        resource_type: &TypeRef,
    ) -> Result<String, Refusal> {
        match resource_type {
            TypeRef::Id(id) => Ok(id.clone()),
            TypeRef::Name(name) => Ok(self.find_object(Kind::ResourceType, name)?.id()),
        }
    }

    /// The refusal for a missing object: its kind's error code, and the existing names.
    #[must_use]
    pub fn not_found(&self, kind: Kind, name: &str) -> Refusal {
        let (label, code) = kind_label_and_code(kind);
        let mut names: Vec<String> = self.objects(kind).into_iter().map(|(_, name)| name).collect();
        names.sort_unstable();
        let more = names.len().saturating_sub(MAX_SUGGESTIONS);
        names.truncate(MAX_SUGGESTIONS);

        let listed = if names.is_empty() {
            format!("There is no {label} yet.")
        } else if more == 0 {
            format!("There are: {}.", names.join(", "))
        } else {
            format!("There are: {} and {more} more.", names.join(", "))
        };
        Refusal::new(code, format!("There is no {label} '{name}'. {listed}"))
            .with_fact("Name", name)
    }

    /// The name of an existing object.
    ///
    /// # Errors
    /// `not_available`.
    pub fn name_of(&self, object: &Object) -> Result<String, Refusal> {
        self.find_name(object).ok_or_else(|| not_available(object))
    }

    pub(in crate::state) fn has_object(&self, object: &Object) -> bool {
        self.find_name(object).is_some()
    }

    fn find_name(&self, object: &Object) -> Option<String> {
        match object {
            Object::Cluster => Some(self.config.name.clone()),
            Object::Node(id) => self.nodes.get(id).map(|node| node.config.name.clone()),
            Object::Group(id) => self.groups.get(id).map(|group| group.config.name.clone()),
            Object::Resource(id) => {
                self.resources.get(id).map(|resource| resource.config.name.clone())
            }
            Object::ResourceType(name) => self
                .types
                .get(&names::fold(name))
                .map(|resource_type| resource_type.config.name.clone()),
            Object::Network(_)
            | Object::NetInterface(_)
            | Object::GroupSet(_)
            | Object::AffinityRule(_) => {
                let key = self.hive.key(&object.key());
                let name = |key: clusreg::Key<'_>| key.value("Name").and_then(Value::as_sz);
                key.map(|key| name(key).unwrap_or_else(|| object.id()))
            }
        }
    }
}
