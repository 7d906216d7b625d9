//! Internal control codes that notify resource libraries of cluster changes (reference 01.8, 05.4).
//!
//! Each change in an [`Update`] that concerns a library becomes a control code: dependencies, owners, names, nodes,
//! groups, the state of a provider, deletion. They go to the instances that are open on this node, and type codes once
//! to each type that has one; responses are ignored. Every node does this, so every instance is notified.
//!
//! `STATE_CHANGE_REASON` goes out before each Offline and Terminate; the monitor passes it on to libraries that want it.
//!
//! Some go only to libraries that request them in their characteristics: a new owner (`NOTIFY_OWNER_CHANGE`), the end
//! of a drain of this node (`NOTIFY_DRAIN_COMPLETE`), the operation that an Offline belongs to
//! (`GET_OPERATION_CONTEXT`), and deletion on non-owner nodes. Where the reference specifies no buffer, none is sent.
//!
//! Not here: `STARTING_PHASE1` and `2`, which a monitor sends when it has started a type, and `CHECK_DRAIN_VETO`, on
//! whose answer the drain depends (`cluster_engine::state`, drain). Codes with no equivalent here are never sent;
//! docs/resource-types.md lists them.

use clusreg::VecSet;
use cluster_engine::state::{ClusterState, Delta, MoveKind, Object, Resource, ResourceState, Update};
use cluster_engine::{Guid, NodeId};
use resapi_sys_mock::abi::{
    CLUS_CHAR_BROADCAST_DELETE, CLUS_CHAR_NOTIFY_NEW_OWNER, CLUS_CHAR_OPERATION_CONTEXT, CLUS_CHAR_VETO_DRAIN,
};
use resapi_sys_mock::codes::control::*;
use resapi_sys_mock::wide;

/// To whom.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Audience {
    /// One resource.
    Resource(Guid),
    /// A type, by its name, through the monitor of one of its resources.
    Type(String),
}

/// One control code for one audience.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct News {
    pub(super) to: Audience,
    pub(super) code: u32,
    pub(super) input: Vec<u8>,
}

/// What the libraries on the node `me` hear of an update.
pub(super) fn of(update: &Update, me: NodeId) -> Vec<News> {
    let (before, after) = (&*update.before, &*update.after);
    let mut news = Vec::new();
    for (object, delta) in update.deltas() {
        let name = || wide::bytes(&after.name_of(&object).or_else(|_| before.name_of(&object)).unwrap_or_default());
        let all = after.resources.values();
        match (&object, delta) {
            (Object::Resource(id), _) => of_resource(update, *id, delta, me, &mut news),
            (Object::Cluster, Delta::Renamed) => {
                to_each(all, CLUSCTL_RESOURCE_CLUSTER_NAME_CHANGED, &name(), &mut news)
            }
            // Types hear of it first, so that they can put their keys in order.
            (Object::Cluster, Delta::Level(is_raised)) => {
                if is_raised {
                    to_types(all.clone(), CLUSCTL_RESOURCE_TYPE_FIXUP_ON_UPGRADE, &[], &mut news);
                }
                to_types(all.clone(), CLUSCTL_RESOURCE_TYPE_CLUSTER_VERSION_CHANGED, &[], &mut news);
                to_each(all, CLUSCTL_RESOURCE_CLUSTER_VERSION_CHANGED, &[], &mut news);
            }
            (Object::Node(_), Delta::Added) => {
                to_types(all.clone(), CLUSCTL_RESOURCE_TYPE_INSTALL_NODE, &name(), &mut news);
                to_each(all, CLUSCTL_RESOURCE_INSTALL_NODE, &name(), &mut news);
            }
            (Object::Node(_), Delta::Deleted) => {
                to_types(all.clone(), CLUSCTL_RESOURCE_TYPE_EVICT_NODE, &name(), &mut news);
                to_each(all, CLUSCTL_RESOURCE_EVICT_NODE, &name(), &mut news);
            }
            (Object::Node(id), Delta::Drained) if *id == me => {
                let had_say = all.filter(|resource| resource.is_said_to(CLUS_CHAR_VETO_DRAIN));
                to_types(had_say.clone(), CLUSCTL_RESOURCE_TYPE_NOTIFY_DRAIN_COMPLETE, &[], &mut news);
                to_each(had_say, CLUSCTL_RESOURCE_NOTIFY_DRAIN_COMPLETE, &[], &mut news);
            }
            (Object::Group(id), Delta::Owner) => {
                let asked = after.resources_of(*id).filter(|resource| resource.is_said_to(CLUS_CHAR_NOTIFY_NEW_OWNER));
                to_each(asked, CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE, &[], &mut news);
            }
            _ => {}
        }
    }
    news
}

fn of_resource(update: &Update, id: Guid, delta: Delta, me: NodeId, news: &mut Vec<News>) {
    let (before, after) = (&*update.before, &*update.after);
    let Some(was) = before.resources.get(&id) else { return };
    let mut tell = |code, input| news.push(News { to: Audience::Resource(id), code, input });
    let owner = |state: &ClusterState, of: &Resource| state.groups.get(&of.group).map(|group| group.owner);
    match (delta, after.resources.get(&id)) {
        (Delta::Deleted, _) if owner(before, was) == Some(me) || was.is_said_to(CLUS_CHAR_BROADCAST_DELETE) => {
            tell(CLUSCTL_RESOURCE_DELETE, Vec::new());
        }
        (Delta::Renamed, Some(is)) => tell(CLUSCTL_RESOURCE_SET_NAME, wide::bytes(&is.config.name)),
        (Delta::Group, Some(is)) => {
            if owner(before, was) != owner(after, is) && is.is_said_to(CLUS_CHAR_NOTIFY_NEW_OWNER) {
                tell(CLUSCTL_RESOURCE_NOTIFY_OWNER_CHANGE, Vec::new());
            }
            tell(CLUSCTL_RESOURCE_LEAVING_GROUP, Vec::new());
            tell(CLUSCTL_RESOURCE_JOINING_GROUP, Vec::new());
        }
        (Delta::Dependencies, Some(is)) => {
            let (old, new) = (&was.config.dependencies, &is.config.dependencies);
            for provider in new.providers().filter(|id| !old.names(*id)).filter_map(|id| after.resources.get(&id)) {
                tell(CLUSCTL_RESOURCE_ADD_DEPENDENCY, wide::bytes(&provider.config.name));
            }
            for provider in old.providers().filter(|id| !new.names(*id)).filter_map(|id| before.resources.get(&id)) {
                tell(CLUSCTL_RESOURCE_REMOVE_DEPENDENCY, wide::bytes(&provider.config.name));
            }
        }
        (Delta::Owners, Some(is)) => {
            let may = |of: &Resource, node| of.config.possible.as_ref().is_none_or(|list| list.contains(&node));
            for (code, with, without) in
                [(CLUSCTL_RESOURCE_ADD_OWNER, is, was), (CLUSCTL_RESOURCE_REMOVE_OWNER, was, is)]
            {
                for node in after.nodes.values().filter(|node| may(with, node.id) && !may(without, node.id)) {
                    tell(code, wide::bytes(&node.config.name));
                }
            }
        }
        // Only a dependent that runs has something to do about it.
        (Delta::ResourceState(ResourceState::Online, _) | Delta::ResourceState(_, ResourceState::Online), Some(is)) => {
            let hears = |other: &&Resource| other.state == ResourceState::Online && other.config.dependencies.names(id);
            to_each(after.resources_of(is.group).filter(hears), CLUSCTL_RESOURCE_PROVIDER_STATE_CHANGE, &[], news);
        }
        _ => {}
    }
}

/// Input of `STATE_CHANGE_REASON`: why this node ends the resource now (CLUSTER_RESOURCE_STATE_CHANGE_REASON). A failed move
/// that returns, and a service that ends without waiting, are not told apart from Unknown.
pub(super) fn state_change_reason(state: &ClusterState, resource: Guid, me: NodeId) -> Vec<u8> {
    const UNKNOWN: u32 = 0;
    const MOVE: u32 = 1;
    const FAILOVER: u32 = 2;
    const SHUTDOWN: u32 = 4;
    /// dwSize and dwVersion of CLUSCTL_RESOURCE_STATE_CHANGE_REASON_STRUCT.
    const HEAD: [u32; 2] = [12, 1];
    let group = state.resources.get(&resource).and_then(|resource| state.groups.get(&resource.group));
    let moving = group.and_then(|group| group.moving.as_ref());
    let reason = match moving.map(|moving| moving.kind) {
        _ if state.nodes.get(&me).is_some_and(|node| node.leaving) => SHUTDOWN,
        Some(MoveKind::Manual | MoveKind::Drain | MoveKind::Failback) => MOVE,
        Some(MoveKind::Failure | MoveKind::NodeDown) => FAILOVER,
        None => UNKNOWN,
    };
    HEAD.into_iter().chain([reason]).flat_map(u32::to_le_bytes).collect()
}

/// Input of `GET_OPERATION_CONTEXT`: which operation an Offline belongs to, for a resource that wants to hear it
/// (GET_OPERATION_CONTEXT_PARAMS). `None`: it does not, or the operation is none of those that have a number. Preemption, embedded
/// failures and lost networks of virtual machines do not happen here.
pub(super) fn operation_context(state: &ClusterState, resource: Guid) -> Option<Vec<u8>> {
    const FAILBACK: u32 = 0;
    const DRAIN: u32 = 1;
    /// Size and Version.
    const HEAD: [u32; 2] = [16, 1];
    let resource = state.resources.get(&resource).filter(|found| found.is_said_to(CLUS_CHAR_OPERATION_CONTEXT))?;
    let group = state.groups.get(&resource.group)?;
    let operation = match group.moving.as_ref()?.kind {
        MoveKind::Failback => FAILBACK,
        MoveKind::Drain => DRAIN,
        MoveKind::Manual | MoveKind::Failure | MoveKind::NodeDown => return None,
    };
    Some(HEAD.into_iter().chain([operation, group.config.priority]).flat_map(u32::to_le_bytes).collect())
}

fn to_each<'a>(resources: impl Iterator<Item = &'a Resource>, code: u32, input: &[u8], news: &mut Vec<News>) {
    news.extend(resources.map(|resource| News { to: Audience::Resource(resource.id), code, input: input.to_vec() }));
}

fn to_types<'a>(resources: impl Iterator<Item = &'a Resource>, code: u32, input: &[u8], news: &mut Vec<News>) {
    let types: VecSet<&String> = resources.map(|resource| &resource.config.type_name).collect();
    news.extend(types.into_iter().map(|name| News { to: Audience::Type(name.clone()), code, input: input.to_vec() }));
}

#[cfg(test)]
mod tests;
