//! What one command changed, as data: for notification ports and for resource libraries.
//!
//! Each command yields an [`Update`], even if several share a log entry, so a change that the next
//! command reverts is still reported. The before and after states share everything unchanged, and
//! only the rest is compared. A node restored from a snapshot gets one update for everything it
//! missed.

use std::sync::Arc;

use clusreg::{Difference, VecMap};
use wolfden_api::object::{Object, folder};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, names};

use super::model::cluster_state::{ClusterState, DrainStatus, ResourceState};
use super::model::group_state::GroupState;
use crate::{Change, Notice};

/// The cluster before and after a command.
#[derive(Clone, Debug, PartialEq)]
pub struct Update {
    /// Where to look up what was deleted or replaced.
    pub before: Arc<ClusterState>,
    /// Includes what policy did because of the command.
    pub after: Arc<ClusterState>,
    /// The states that resources entered on the way, in order.
    transitions: Vec<(Guid, ResourceState)>,
}

/// How an object changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delta {
    /// It is new; its initial properties get no delta.
    Added,
    Deleted,
    /// The cluster or a resource was renamed. [`Delta::Properties`] follows.
    Renamed,
    /// Common properties, the name among them.
    Properties,
    /// Values of its key `Parameters`.
    PrivateProperties,
    /// A resource left the first internal state for the second.
    ResourceState(ResourceState, ResourceState),
    /// The same for [`ClusterState::displayed_state`].
    DisplayedState(ResourceState, ResourceState),
    /// A group entered this displayed state.
    GroupState(GroupState),
    /// A node joined, left, was paused or resumed.
    NodeState,
    /// The drain of a node is complete.
    Drained,
    /// A group is on another node.
    Owner,
    /// A resource is in another group.
    Group,
    /// Preferred owners of a group, possible owners of a resource.
    Owners,
    /// The providers of a resource.
    Dependencies,
    /// Cluster-wide: something that determines network and interface states.
    Links,
    /// The cluster's quorum resource, or its path or size, changed.
    Quorum,
    /// The cluster's functional level changed. The value is true if the level was raised.
    Level(bool),
    /// A resource type's library has raised [`ClusterState::type_notification`].
    TypeNotification,
}

type Deltas = Vec<(Object, Delta)>;

impl Update {
    /// `notices` are those logged between the two states.
    pub(crate) fn new(
        before: Arc<ClusterState>,
        after: Arc<ClusterState>,
        notices: &[Notice],
    ) -> Update {
        let transition = |notice: &Notice| {
            let Some(Change::Resource { resource, to, .. }) = notice.change else { return None };
            Some((resource, to))
        };
        Update { before, after, transitions: notices.iter().filter_map(transition).collect() }
    }

    /// Every change: new objects first, then states in the order in which they were entered,
    /// deleted objects last.
    #[must_use]
    pub fn deltas(&self) -> Vec<(Object, Delta)> {
        let mut added = Vec::new();
        let mut changed = Vec::new();
        let mut deleted = Vec::new();
        self.push_internal_states(&mut changed);
        self.push_displayed_states(&mut changed);
        self.push_object_deltas(&mut changed);

        for difference in self.before.hive.diff(&self.after.hive) {
            let (Difference::Put { path } | Difference::Removed { path }) = &difference;
            let Some((object, delta)) = classify_key(path) else { continue };
            let is_own_key = delta == Delta::Properties;
            let differs =
                || !self.before.hive.values(path).diff(self.after.hive.values(path)).is_empty();
            let existed = self.before.name_of(&object).is_ok();
            let exists = self.after.name_of(&object).is_ok();
            if existed && exists && differs() {
                changed.push((object, delta));
            } else if !existed && exists && is_own_key {
                added.push((object, Delta::Added));
            } else if existed && !exists && is_own_key {
                deleted.push((object, Delta::Deleted));
            }
        }

        added.append(&mut changed);
        added.append(&mut deleted);
        added
    }

    /// Replays the resources' transitions, and adds a delta for each.
    fn push_internal_states(&self, deltas: &mut Deltas) {
        // A snapshot has no transitions, only their results.
        let changed = self.before.resources.diff(&self.after.resources);
        let final_states = changed.into_iter().filter_map(|(_, new)| new.map(|r| (r.id, r.state)));

        let mut states: VecMap<Guid, ResourceState> = VecMap::new();
        for (id, to) in self.transitions.iter().copied().chain(final_states) {
            let initial = self.before.resources.get(&id).map(|resource| resource.state);
            let exists = initial.is_some() || self.after.resources.contains_key(&id);
            let from = states.insert(id, to).or(initial).unwrap_or(ResourceState::Offline);
            if exists && from != to {
                deltas.push((Object::Resource(id), Delta::ResourceState(from, to)));
            }
        }
    }

    /// Replays the resources' transitions as clients see them. Adds a delta for each, followed by
    /// one for the resource's group if the transition changed the group's state.
    fn push_displayed_states(&self, deltas: &mut Deltas) {
        let before = &*self.before;
        let after = &*self.after;
        let mut resource_states: VecMap<Guid, ResourceState> = VecMap::new();
        let mut group_states: VecMap<Guid, GroupState> = VecMap::new();
        let mut set_group_state = |id: Guid, state: GroupState, deltas: &mut Deltas| {
            let previous =
                group_states.insert(id, state).unwrap_or_else(|| before.displayed_group_state(id));
            if previous != state {
                deltas.push((Object::Group(id), Delta::GroupState(state)));
            }
        };
        let initial_state = |id: &Guid| {
            before.resources.get(id).map_or(ResourceState::Offline, |r| before.displayed_state(r))
        };

        // The loss or return of a node changes how its groups are displayed, without a transition.
        let changed_nodes = before.nodes.diff(&after.nodes);
        let of_changed_nodes: Vec<Guid> = changed_nodes
            .into_iter()
            .filter_map(|(old, new)| old.zip(new).filter(|(old, new)| old.state != new.state))
            .flat_map(|(_, node)| after.groups.values().filter(|group| group.owner == node.id))
            .map(|group| group.id)
            .collect();
        let changed =
            before.resources.diff(&after.resources).into_iter().filter_map(|(_, new)| new);
        let final_states = changed
            .chain(of_changed_nodes.iter().flat_map(|group| after.resources_of(*group)))
            .map(|resource| (resource.id, after.displayed_state(resource)));

        for (id, to) in self.transitions.iter().copied().chain(final_states) {
            let from = resource_states.insert(id, to).unwrap_or_else(|| initial_state(&id));
            // A deleted resource is found only in the earlier state.
            let group = [after, before].into_iter().find_map(|cluster| {
                Some((cluster, cluster.groups.get(&cluster.resources.get(&id)?.group)?))
            });
            let Some((cluster, group)) = group else { continue };
            if from == to {
                continue;
            }

            deltas.push((Object::Resource(id), Delta::DisplayedState(from, to)));
            if !self.transitions.is_empty() {
                let current = |id: &Guid| {
                    resource_states.get(id).copied().unwrap_or_else(|| initial_state(id))
                };
                let members = cluster
                    .with_top_level(group.id)
                    .map(|(r, is_top_level)| (current(&r.id), is_top_level));
                set_group_state(group.id, GroupState::from_resources(members), deltas);
            } else {
                set_group_state(group.id, after.displayed_group_state(group.id), deltas);
            }
        }

        let changed =
            before.groups.diff(&after.groups).into_iter().filter_map(|(_, new)| Some(new?.id));
        // Dependencies decide which resources are top-level.
        let with_new_dependencies =
            before.resources.diff(&after.resources).into_iter().filter_map(|(old, new)| {
                let (old, new) = old.zip(new)?;
                (old.config.dependencies != new.config.dependencies).then_some(new.group)
            });
        for group in changed.chain(with_new_dependencies).chain(of_changed_nodes) {
            set_group_state(group, after.displayed_group_state(group), deltas);
        }
    }

    /// Adds the deltas of existing objects that mean more than a changed property.
    fn push_object_deltas(&self, deltas: &mut Deltas) {
        let before = &*self.before;
        let after = &*self.after;
        let mut push = |object: Object, candidates: &[(Delta, bool)]| {
            for (delta, has_changed) in candidates {
                if *has_changed {
                    deltas.push((object.clone(), *delta));
                }
            }
        };

        let mut links_changed =
            before.lost_links != after.lost_links || before.disconnected != after.disconnected;
        for pair in before.nodes.diff(&after.nodes) {
            let (Some(old), Some(new)) = pair else { continue };
            links_changed |= old.state != new.state;
            let candidates = [
                (Delta::NodeState, (old.state, old.paused) != (new.state, new.paused)),
                (Delta::Drained, old.drain != new.drain && new.drain == DrainStatus::Completed),
            ];
            push(Object::Node(new.id), &candidates);
        }

        for pair in before.groups.diff(&after.groups) {
            let (Some(old), Some(new)) = pair else { continue };
            let candidates = [
                (Delta::Owner, old.owner != new.owner),
                (Delta::Owners, old.config.preferred_owners != new.config.preferred_owners),
            ];
            push(Object::Group(new.id), &candidates);
        }

        for pair in before.resources.diff(&after.resources) {
            let (Some(old), Some(new)) = pair else { continue };
            let candidates = [
                (Delta::Renamed, old.config.name != new.config.name),
                (Delta::Group, old.group != new.group),
                (Delta::Owners, old.config.possible_owners != new.config.possible_owners),
                (Delta::Dependencies, old.config.dependencies != new.config.dependencies),
                (Delta::Properties, old.details != new.details),
            ];
            push(Object::Resource(new.id), &candidates);
        }

        if let Some(raised) = &after.type_notification {
            let is_new =
                before.type_notification.as_ref().is_none_or(|old| old.number != raised.number);
            push(
                Object::ResourceType(raised.type_name.clone()),
                &[(Delta::TypeNotification, is_new)],
            );
        }

        let level = |state: &ClusterState| state.hive.dword("", "ClusterFunctionalLevel");
        let old = level(before);
        let new = level(after);
        let networks_changed = || {
            !Arc::ptr_eq(&before.config, &after.config)
                && before.config.networks != after.config.networks
        };
        let candidates = [
            (Delta::Renamed, before.config.name != after.config.name),
            (Delta::Links, links_changed || networks_changed()),
            (Delta::Level(new > old), old != new),
        ];
        push(Object::Cluster, &candidates);
    }
}

/// The object that a registry key belongs to, and the delta that a change of its values means.
pub(super) fn classify_key(path: &str) -> Option<(Object, Delta)> {
    let same = names::same;
    let mut names = path.splitn(3, '\\');
    let top = names.next()?;
    let id = names.next();
    let subpath = names.next();
    let Some(id) = id else {
        let cluster_keys = [
            ("", Delta::Properties),
            ("Parameters", Delta::PrivateProperties),
            ("Quorum", Delta::Quorum),
        ];
        return cluster_keys
            .into_iter()
            .find(|(name, _)| same(top, name))
            .map(|(_, delta)| (Object::Cluster, delta));
    };

    let kind = Kind::NAMED.into_iter().find(|kind| same(top, folder(*kind)))?;
    let delta = match subpath {
        None => Delta::Properties,
        Some(name) if same(name, "Parameters") => Delta::PrivateProperties,
        Some(_) => return None,
    };
    Some((Object::from_id(kind, id)?, delta))
}
