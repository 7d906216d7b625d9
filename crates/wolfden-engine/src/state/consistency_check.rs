//! Consistency checks of a whole state. The simulator runs them after every log entry; the service
//! does not, because they read the whole configuration.

use std::collections::BTreeSet;
use std::fmt;

use clusreg::Difference;
use wolfden_api::object::folder;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Refusal, names};

use super::model::cluster_state::{ClusterState, Group, Resource};

/// A contradiction within a [`ClusterState`]. It is always a bug in the engine: no input may cause
/// one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Inconsistency {
    #[error("resource {resource} and group {group} disagree on whether it belongs there")]
    GroupMembership { resource: Guid, group: Guid },
    #[error("{field} of {object} is node {node}, which is not in the cluster")]
    UnknownNode { object: Guid, field: &'static str, node: NodeId },
    #[error("resource {dependent} depends on {provider}, which does not exist")]
    UnknownProvider { dependent: Guid, provider: Guid },
    #[error("the quorum resource {0} does not exist")]
    UnknownQuorumResource(Guid),
    #[error("registry key {folder}\\{id} has no object, or the object has no key")]
    RegistryKey { folder: &'static str, id: String },
    #[error("{0} differs from a rebuild from the registry")]
    StaleCache(CachedItem),
    #[error("the configuration breaks a rule: {0}")]
    BrokenRule(Refusal),
}

/// A part of the state that is derived from the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CachedItem {
    ClusterConfig,
    NodeConfig(NodeId),
    /// By the type's folded name.
    TypeConfig(String),
    GroupConfig(Guid),
    ResourceConfig(Guid),
    /// One of the indexes, such as that of names.
    Index,
}

impl fmt::Display for CachedItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CachedItem::ClusterConfig => f.write_str("the configuration of the cluster"),
            CachedItem::NodeConfig(id) => write!(f, "the configuration of node {id}"),
            CachedItem::TypeConfig(name) => write!(f, "the configuration of resource type {name}"),
            CachedItem::GroupConfig(id) => write!(f, "the configuration of group {id}"),
            CachedItem::ResourceConfig(id) => write!(f, "the configuration of resource {id}"),
            CachedItem::Index => f.write_str("an index"),
        }
    }
}

impl ClusterState {
    /// Verifies references between objects, the [`rules`](super::rules), and that everything cached
    /// from the registry equals a rebuild. Takes time linear in the size of the configuration.
    ///
    /// # Errors
    /// The first contradiction found.
    pub fn check(&self) -> Result<(), Inconsistency> {
        self.check_references()?;
        self.check_against_registry()
    }

    /// Same result as [`ClusterState::check`], provided that `earlier` has passed it. The caches
    /// are rebuilt only if they or the registry have changed since then. Changes in the top-level
    /// key `data_key`, from which the engine must read nothing, do not count.
    ///
    /// # Errors
    /// The first contradiction found.
    pub fn check_since(&self, earlier: &ClusterState, data_key: &str) -> Result<(), Inconsistency> {
        self.check_references()?;
        let is_in_data_key = |difference: &Difference| {
            let (Difference::Put { path } | Difference::Removed { path }) = difference;
            path.split('\\').next() == Some(data_key)
        };
        if self.has_derived_data_of(earlier)
            && earlier.hive.diff(&self.hive).iter().all(is_in_data_key)
        {
            return Ok(());
        }
        self.check_against_registry()
    }

    /// Same result as `self == other`, provided that the two `earlier` states are equal. It is much
    /// faster if they are recent versions of `self` and `other`, because the parts that neither has
    /// changed are skipped.
    #[must_use]
    pub fn eq_since(&self, other: &ClusterState, earlier: [&ClusterState; 2]) -> bool {
        // All fields are named, so that a new one cannot be forgotten.
        let ClusterState {
            hive,
            nodes,
            groups,
            resources,
            types,
            recent_notices,
            group_names,
            resource_names,
            config,
            at,
            applied,
            next_voter,
            quorum,
            outcomes,
            done_below,
            shutdown,
            cold_start,
            last_eviction_at,
            lost_links,
            disconnected,
            capacity,
            previous_timeouts,
            type_notification,
            upgrade,
            single_instance_resources,
            dependent_groups,
            volume_groups,
        } = self;
        hive.eq_since(&other.hive, earlier.map(|state| &state.hive))
            && nodes.eq_since(&other.nodes, earlier.map(|state| &state.nodes))
            && groups.eq_since(&other.groups, earlier.map(|state| &state.groups))
            && resources.eq_since(&other.resources, earlier.map(|state| &state.resources))
            && types.eq_since(&other.types, earlier.map(|state| &state.types))
            && recent_notices
                .eq_since(&other.recent_notices, earlier.map(|state| &state.recent_notices))
            && group_names.eq_since(&other.group_names, earlier.map(|state| &state.group_names))
            && resource_names
                .eq_since(&other.resource_names, earlier.map(|state| &state.resource_names))
            && *config == other.config
            && *at == other.at
            && *applied == other.applied
            && *next_voter == other.next_voter
            && *quorum == other.quorum
            && *outcomes == other.outcomes
            && *done_below == other.done_below
            && *shutdown == other.shutdown
            && *cold_start == other.cold_start
            && *last_eviction_at == other.last_eviction_at
            && *lost_links == other.lost_links
            && *disconnected == other.disconnected
            && *capacity == other.capacity
            && *previous_timeouts == other.previous_timeouts
            && *type_notification == other.type_notification
            && *upgrade == other.upgrade
            && *single_instance_resources == other.single_instance_resources
            && *dependent_groups == other.dependent_groups
            && *volume_groups == other.volume_groups
    }

    fn check_references(&self) -> Result<(), Inconsistency> {
        for group in self.groups.values() {
            self.check_group(group)?;
        }
        for resource in self.resources.values() {
            self.check_resource(resource)?;
        }
        if let Some(witness) =
            self.quorum.witness.as_ref().filter(|w| !self.resources.contains_key(&w.resource))
        {
            return Err(Inconsistency::UnknownQuorumResource(witness.resource));
        }
        Ok(())
    }

    fn check_against_registry(&self) -> Result<(), Inconsistency> {
        self.check_keys(Kind::Node, self.nodes.keys())?;
        self.check_keys(Kind::Group, self.groups.keys())?;
        self.check_keys(Kind::Resource, self.resources.keys())?;
        self.check_keys(Kind::ResourceType, self.types.keys())?;
        self.check_caches()?;
        self.check_all_rules().map_err(Inconsistency::BrokenRule)
    }

    fn check_group(&self, group: &Group) -> Result<(), Inconsistency> {
        let is_foreign =
            |id: &&Guid| self.resources.get(*id).is_none_or(|resource| resource.group != group.id);
        if let Some(resource) = group.resources.iter().find(is_foreign) {
            return Err(Inconsistency::GroupMembership { resource: *resource, group: group.id });
        }

        self.check_nodes(group.id, "the owner", [&group.owner])?;
        self.check_nodes(
            group.id,
            "the destination",
            group.moving.iter().map(|moving| &moving.to),
        )?;
        self.check_nodes(group.id, "a preferred owner", &group.config.preferred_owners)
    }

    fn check_resource(&self, resource: &Resource) -> Result<(), Inconsistency> {
        if self
            .groups
            .get(&resource.group)
            .is_none_or(|group| !group.resources.contains(&resource.id))
        {
            return Err(Inconsistency::GroupMembership {
                resource: resource.id,
                group: resource.group,
            });
        }
        if let Some(provider) =
            resource.config.dependencies.providers().find(|id| !self.resources.contains_key(id))
        {
            return Err(Inconsistency::UnknownProvider { dependent: resource.id, provider });
        }

        self.check_nodes(
            resource.id,
            "a node without the library",
            resource.library_errors.keys(),
        )?;
        self.check_nodes(
            resource.id,
            "a possible owner",
            resource.config.possible_owners.iter().flatten(),
        )
    }

    fn check_nodes<'a>(
        &self,
        object: Guid,
        field: &'static str,
        nodes: impl IntoIterator<Item = &'a NodeId>,
    ) -> Result<(), Inconsistency> {
        match nodes.into_iter().find(|node| !self.nodes.contains_key(*node)) {
            Some(node) => Err(Inconsistency::UnknownNode { object, field, node: *node }),
            None => Ok(()),
        }
    }

    /// The subkeys of a kind's folder are exactly its objects.
    fn check_keys(
        &self,
        kind: Kind,
        ids: impl Iterator<Item = impl ToString>,
    ) -> Result<(), Inconsistency> {
        let folder = folder(kind);
        let subkeys = self.hive.key(folder).into_iter().flat_map(|key| key.subkeys());
        let keys: BTreeSet<String> = subkeys.map(|key| names::fold(key.name())).collect();
        let objects: BTreeSet<String> = ids.map(|id| names::fold(&id.to_string())).collect();
        match keys.symmetric_difference(&objects).next() {
            Some(id) => Err(Inconsistency::RegistryKey { folder, id: id.clone() }),
            None => Ok(()),
        }
    }

    /// A node that restarts from a snapshot rebuilds the caches, so a stale cache would make nodes
    /// decide differently.
    fn check_caches(&self) -> Result<(), Inconsistency> {
        let mut rebuilt = self.clone();
        rebuilt.rebuild_derived_data();

        let stale = if self.config != rebuilt.config {
            CachedItem::ClusterConfig
        } else if let Some(id) = first_difference(&self.nodes, &rebuilt.nodes) {
            CachedItem::NodeConfig(*id)
        } else if let Some(name) = first_difference(&self.types, &rebuilt.types) {
            CachedItem::TypeConfig(name.clone())
        } else if let Some(id) = first_difference(&self.groups, &rebuilt.groups) {
            CachedItem::GroupConfig(*id)
        } else if let Some(id) = first_difference(&self.resources, &rebuilt.resources) {
            CachedItem::ResourceConfig(*id)
        } else if *self != rebuilt {
            CachedItem::Index
        } else {
            return Ok(());
        };
        Err(Inconsistency::StaleCache(stale))
    }
}

/// The first key whose values differ. Both maps must have the same keys.
fn first_difference<'a, K: Ord, V: PartialEq>(
    left: &'a clusreg::SharedMap<K, V>,
    right: &clusreg::SharedMap<K, V>,
) -> Option<&'a K> {
    left.iter()
        .zip(right.values())
        .find(|((_, left), right)| left != right)
        .map(|((key, _), _)| key)
}
