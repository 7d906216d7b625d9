//! Internal control codes that notify resource libraries of cluster changes (reference 01.8, 05.4).
//!
//! Each change in an [`Update`] that concerns a library becomes a control code: dependencies,
//! owners, names, nodes, groups, the state of a provider, deletion. Resource codes go to the
//! resources that are open on this node, and type codes go once to each type that has an open
//! resource. Responses are ignored. Every node does this, so every open instance is notified.
//!
//! `STATE_CHANGE_REASON` goes out before each Offline and Terminate; the monitor passes it on to
//! libraries that want it.
//!
//! Some go only to libraries that request them in their characteristics: a new owner
//! (`NOTIFY_OWNER_CHANGE`), the end of a drain of this node (`NOTIFY_DRAIN_COMPLETE`), the
//! operation that an Offline belongs to (`GET_OPERATION_CONTEXT`), and deletion on non-owner nodes.
//! Where the reference specifies no buffer, none is sent.
//!
//! Not here: `STARTING_PHASE1` and `2`, which a monitor sends when it has started a type, and
//! `CHECK_DRAIN_VETO`, on whose answer the drain depends (`wolfden_engine::state`, drain). Codes
//! with no equivalent here are never sent; docs/reference/resource-api.md lists them.

use std::collections::BTreeSet;

use resapi_sys_mock::abi::{
    CLUS_CHAR_BROADCAST_DELETE, CLUS_CHAR_NOTIFY_NEW_OWNER, CLUS_CHAR_OPERATION_CONTEXT,
    CLUS_CHAR_VETO_DRAIN,
};
use resapi_sys_mock::wide;
use wolfden_api::codes::control::*;
use wolfden_api::object::Object;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::state::{ClusterState, Delta, MoveKind, Resource, ResourceState, Update};

/// The recipient of a notification.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recipient {
    /// One resource.
    Resource(Guid),
    /// A type, by its name, through the monitor of one of its resources.
    Type(String),
}

/// One control code for one recipient.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Notification {
    pub(crate) to: Recipient,
    pub(crate) code: u32,
    pub(crate) input: Vec<u8>,
}

/// The notifications that an update causes for the libraries on the node `me`.
pub(crate) fn for_update(update: &Update, me: NodeId) -> Vec<Notification> {
    let before = &*update.before;
    let after = &*update.after;
    let mut notifications = Vec::new();
    for (object, delta) in update.deltas() {
        let name = || {
            wide::to_bytes(
                &after.name_of(&object).or_else(|_| before.name_of(&object)).unwrap_or_default(),
            )
        };
        let all = after.resources.values();

        match (&object, delta) {
            (Object::Resource(id), _) => {
                for_resource_change(update, *id, delta, me, &mut notifications)
            }
            (Object::Cluster, Delta::Renamed) => notify_resources(
                all,
                CLUSCTL_RESOURCE_CLUSTER_NAME_CHANGED,
                &name(),
                &mut notifications,
            ),
            // Types are notified first, so that they can upgrade their keys.
            (Object::Cluster, Delta::Level(is_raised)) => {
                if is_raised {
                    notify_types(
                        all.clone(),
                        CLUSCTL_RESOURCE_TYPE_FIXUP_ON_UPGRADE,
                        &[],
                        &mut notifications,
                    );
                }
                notify_types(
                    all.clone(),
                    CLUSCTL_RESOURCE_TYPE_CLUSTER_VERSION_CHANGED,
                    &[],
                    &mut notifications,
                );
                notify_resources(
                    all,
                    CLUSCTL_RESOURCE_CLUSTER_VERSION_CHANGED,
                    &[],
                    &mut notifications,
                );
            }
            (Object::Node(_), Delta::Added) => {
                notify_types(
                    all.clone(),
                    CLUSCTL_RESOURCE_TYPE_INSTALL_NODE,
                    &name(),
                    &mut notifications,
                );
                notify_resources(all, CLUSCTL_RESOURCE_INSTALL_NODE, &name(), &mut notifications);
            }
            (Object::Node(_), Delta::Deleted) => {
                notify_types(
                    all.clone(),
                    CLUSCTL_RESOURCE_TYPE_EVICT_NODE,
                    &name(),
                    &mut notifications,
                );
                notify_resources(all, CLUSCTL_RESOURCE_EVICT_NODE, &name(), &mut notifications);
            }
            (Object::Node(id), Delta::Drained) if *id == me => {
                let veto_capable =
                    all.filter(|resource| resource.has_characteristic(CLUS_CHAR_VETO_DRAIN));
                notify_types(
                    veto_capable.clone(),
                    CLUSCTL_RESOURCE_TYPE_NOTIFY_DRAIN_COMPLETE,
                    &[],
                    &mut notifications,
                );
                notify_resources(
                    veto_capable,
                    CLUSCTL_RESOURCE_NOTIFY_DRAIN_COMPLETE,
                    &[],
                    &mut notifications,
                );
            }
            (Object::Group(id), Delta::Owner) => {
                let subscribed = after
                    .resources_of(*id)
                    .filter(|resource| resource.has_characteristic(CLUS_CHAR_NOTIFY_NEW_OWNER));
                notify_resources(
                    subscribed,
                    CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE,
                    &[],
                    &mut notifications,
                );
            }
            _ => {}
        }
    }
    notifications
}

/// Appends the notifications for one change to the resource `id`, as seen on the node `me`. They go
/// to the resource itself, except that a change to or from Online goes to its online dependents.
fn for_resource_change(
    update: &Update,
    id: Guid,
    delta: Delta,
    me: NodeId,
    notifications: &mut Vec<Notification>,
) {
    let before = &*update.before;
    let after = &*update.after;
    let Some(previous) = before.resources.get(&id) else { return };
    let mut notify =
        |code, input| notifications.push(Notification { to: Recipient::Resource(id), code, input });
    let owner = |state: &ClusterState, resource: &Resource| {
        state.groups.get(&resource.group).map(|group| group.owner)
    };

    match (delta, after.resources.get(&id)) {
        (Delta::Deleted, _)
            if owner(before, previous) == Some(me)
                || previous.has_characteristic(CLUS_CHAR_BROADCAST_DELETE) =>
        {
            notify(CLUSCTL_RESOURCE_DELETE, Vec::new());
        }
        (Delta::Renamed, Some(current)) => {
            notify(CLUSCTL_RESOURCE_SET_NAME, wide::to_bytes(&current.config.name))
        }
        (Delta::Group, Some(current)) => {
            if owner(before, previous) != owner(after, current)
                && current.has_characteristic(CLUS_CHAR_NOTIFY_NEW_OWNER)
            {
                notify(CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE, Vec::new());
            }
            notify(CLUSCTL_RESOURCE_LEAVING_GROUP, Vec::new());
            notify(CLUSCTL_RESOURCE_JOINING_GROUP, Vec::new());
        }
        (Delta::Dependencies, Some(current)) => {
            let old = &previous.config.dependencies;
            let new = &current.config.dependencies;

            let added = new.providers().filter(|id| !old.contains(*id));
            for provider in added.filter_map(|id| after.resources.get(&id)) {
                notify(CLUSCTL_RESOURCE_ADD_DEPENDENCY, wide::to_bytes(&provider.config.name));
            }

            let removed = old.providers().filter(|id| !new.contains(*id));
            for provider in removed.filter_map(|id| before.resources.get(&id)) {
                notify(CLUSCTL_RESOURCE_REMOVE_DEPENDENCY, wide::to_bytes(&provider.config.name));
            }
        }
        (Delta::Owners, Some(current)) => {
            let is_possible_owner = |resource: &Resource, node| {
                resource.config.possible_owners.as_ref().is_none_or(|list| list.contains(&node))
            };
            for node in after.nodes.values() {
                if is_possible_owner(current, node.id) && !is_possible_owner(previous, node.id) {
                    notify(CLUSCTL_RESOURCE_ADD_OWNER, wide::to_bytes(&node.config.name));
                }
            }
            for node in after.nodes.values() {
                if is_possible_owner(previous, node.id) && !is_possible_owner(current, node.id) {
                    notify(CLUSCTL_RESOURCE_REMOVE_OWNER, wide::to_bytes(&node.config.name));
                }
            }
        }
        // Only a running dependent needs to react to its provider's change.
        (
            Delta::ResourceState(ResourceState::Online, _)
            | Delta::ResourceState(_, ResourceState::Online),
            Some(current),
        ) => {
            let is_online_dependent = |other: &&Resource| {
                other.state == ResourceState::Online && other.config.dependencies.contains(id)
            };
            notify_resources(
                after.resources_of(current.group).filter(is_online_dependent),
                CLUSCTL_RESOURCE_PROVIDER_STATE_CHANGE,
                &[],
                notifications,
            );
        }
        _ => {}
    }
}

/// Input of `STATE_CHANGE_REASON`: why this node stops the resource now
/// (CLUSTER_RESOURCE_STATE_CHANGE_REASON). A service that exits without waiting is reported as
/// Unknown.
pub(crate) fn state_change_reason(state: &ClusterState, resource: Guid, me: NodeId) -> Vec<u8> {
    const UNKNOWN: u32 = 0;
    const MOVE: u32 = 1;
    const FAILOVER: u32 = 2;
    const FAILED_MOVE: u32 = 3;
    const SHUTDOWN: u32 = 4;
    /// dwSize and dwVersion of CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT.
    const HEADER: [u32; 2] = [12, 1];

    let group =
        state.resources.get(&resource).and_then(|resource| state.groups.get(&resource.group));
    let moving = group.and_then(|group| group.moving.as_ref());
    let reason = match moving.map(|moving| moving.kind) {
        _ if state.nodes.get(&me).is_some_and(|node| node.leaving) => SHUTDOWN,
        _ if moving.is_some_and(|moving| moving.is_return) => FAILED_MOVE,
        Some(MoveKind::Manual | MoveKind::Drain | MoveKind::Failback) => MOVE,
        Some(MoveKind::Failure | MoveKind::NodeDown) => FAILOVER,
        None => UNKNOWN,
    };
    HEADER.into_iter().chain([reason]).flat_map(u32::to_le_bytes).collect()
}

/// Input of `GET_OPERATION_CONTEXT`: which operation an Offline belongs to, for a resource that
/// requests it (GET_OPERATION_CONTEXT_PARAMS). `None` if the resource does not request it, or the
/// operation is neither a failback nor a drain. Preemption, embedded failures and lost networks of
/// virtual machines do not happen here.
pub(crate) fn operation_context(state: &ClusterState, resource: Guid) -> Option<Vec<u8>> {
    const FAILBACK: u32 = 0;
    const DRAIN: u32 = 1;
    /// Size and Version.
    const HEADER: [u32; 2] = [16, 1];

    let resource = state
        .resources
        .get(&resource)
        .filter(|found| found.has_characteristic(CLUS_CHAR_OPERATION_CONTEXT))?;
    let group = state.groups.get(&resource.group)?;
    let operation = match group.moving.as_ref()?.kind {
        MoveKind::Failback => FAILBACK,
        MoveKind::Drain => DRAIN,
        MoveKind::Manual | MoveKind::Failure | MoveKind::NodeDown => return None,
    };
    Some(
        HEADER
            .into_iter()
            .chain([operation, group.config.priority])
            .flat_map(u32::to_le_bytes)
            .collect(),
    )
}

fn notify_resources<'a>(
    resources: impl Iterator<Item = &'a Resource>,
    code: u32,
    input: &[u8],
    notifications: &mut Vec<Notification>,
) {
    notifications.extend(resources.map(|resource| Notification {
        to: Recipient::Resource(resource.id),
        code,
        input: input.to_vec(),
    }));
}

fn notify_types<'a>(
    resources: impl Iterator<Item = &'a Resource>,
    code: u32,
    input: &[u8],
    notifications: &mut Vec<Notification>,
) {
    let types: BTreeSet<&String> = resources.map(|resource| &resource.config.type_name).collect();
    notifications.extend(types.into_iter().map(|name| Notification {
        to: Recipient::Type(name.clone()),
        code,
        input: input.to_vec(),
    }));
}

#[cfg(test)]
mod tests;
