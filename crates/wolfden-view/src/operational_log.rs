//! The event log Microsoft-Windows-FailoverClustering/Operational (docs/reference/events.md).
//!
//! Its events repeat state changes that notices already report, so they are derived when somebody
//! reads them. Nothing is stored, and a node, a lab and the simulator give the same events.

use std::collections::BTreeMap;

use wolfden_api::codes::events::{TM_EVENT_CLUSTER_NETINTERFACE_UP, TM_EVENT_CLUSTER_NETWORK_UP};
use wolfden_engine::state::{ClusterState, MoveKind, ResourceState};
use wolfden_engine::{Change, Subject};

/// The events of this log that the engine raises itself.
pub const ENGINE_EVENTS: [u32; 2] = [TM_EVENT_CLUSTER_NETINTERFACE_UP, TM_EVENT_CLUSTER_NETWORK_UP];

const NODE_JOINED: u32 = 1062;
const SERVICE_STOPPED: u32 = 1063;
const ROLE_FAILING_OVER: u32 = 1153;
const ROLE_FAILING_BACK: u32 = 1154;
const ROLE_COMING_ONLINE: u32 = 1200;
const ROLE_ONLINE: u32 = 1201;
const ROLE_GOING_OFFLINE: u32 = 1203;
const ROLE_OFFLINE: u32 = 1204;
const RESOURCE_TRANSITIONED: u32 = 1637;
const ROLE_MOVING: u32 = 1641;

/// The messages of the derived events, with the parameters in order. Monitors match on these words.
#[rustfmt::skip]
const MESSAGES: [(u32, &str); 10] = [
    (NODE_JOINED, "This node has successfully joined the failover cluster."),
    (SERVICE_STOPPED, "The Cluster service was successfully stopped."),
    (ROLE_FAILING_OVER, "The Cluster service is attempting to fail over the clustered role \
        '{role}' from node '{from}' to node '{to}'."),
    (ROLE_FAILING_BACK, "The Cluster service is attempting to fail back the clustered role \
        '{role}' from node '{from}' to node '{to}'."),
    (ROLE_COMING_ONLINE, "The Cluster service is attempting to bring the clustered role '{role}' online."),
    (ROLE_ONLINE, "The Cluster service successfully brought the clustered role '{role}' online."),
    (ROLE_GOING_OFFLINE, "The Cluster service is attempting to bring the clustered role '{role}' offline."),
    (ROLE_OFFLINE, "The Cluster service successfully brought the clustered role '{role}' offline."),
    (RESOURCE_TRANSITIONED, "Cluster resource '{resource}' in clustered role '{role}' has \
        transitioned from state {from} to state {to}."),
    (ROLE_MOVING, "Clustered role '{role}' is moving from cluster node '{from}' to cluster node '{to}'."),
];

/// Whether [`derive()`] is the source of this event.
#[must_use]
pub fn is_derived(id: u32) -> bool {
    MESSAGES.iter().any(|(known, _)| *known == id)
}

/// A resource as it is now, by names.
#[derive(Clone, Debug)]
pub struct CurrentResource {
    pub name: String,
    pub role: String,
    pub is_online: bool,
}

impl CurrentResource {
    /// All resources of a cluster.
    #[must_use]
    pub fn all(state: &ClusterState) -> Vec<CurrentResource> {
        let members = state.groups.values().flat_map(|group| {
            state.resources_of(group.id).map(|resource| CurrentResource {
                name: resource.config.name.clone(),
                role: group.config.name.clone(),
                is_online: resource.state == ResourceState::Online,
            })
        });
        members.collect()
    }
}

/// A derived event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event<'a> {
    /// The index of the notice that it is derived from.
    pub index: usize,
    pub id: u32,
    /// The node that logs it.
    pub node: &'a str,
    values: Vec<&'a str>,
}

impl Event<'_> {
    /// The parts of the message, which alternate between literal text and parameter names.
    fn template(&self) -> impl Iterator<Item = &'static str> {
        MESSAGES
            .iter()
            .filter(|(id, _)| *id == self.id)
            .flat_map(|(_, message)| message.split(['{', '}']))
    }

    /// The name and the value of each insertion parameter.
    pub fn parameters(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.template().skip(1).step_by(2).zip(self.values.iter().copied())
    }

    /// The message.
    #[must_use]
    pub fn text(&self) -> String {
        let values = self.values.iter().copied().chain([""]);
        self.template().step_by(2).zip(values).flat_map(|(words, value)| [words, value]).collect()
    }
}

/// The parts of a notice from which events are derived.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    pub subject: Option<&'a Subject>,
    pub change: Option<&'a Change>,
    /// The node that logged the notice.
    pub node: Option<&'a str>,
}

#[derive(Default)]
struct Role<'a> {
    resources: BTreeMap<&'a str, ResourceState>,
    move_kind: Option<MoveKind>,
    /// The index of the notice since which a resource has been pending.
    pending_since: usize,
}

impl Role<'_> {
    fn all(&self, holds: impl Fn(ResourceState) -> bool) -> bool {
        self.resources.values().all(|state| holds(*state))
    }
}

/// Derives the events from notices, oldest first. Resources that have since been deleted or renamed
/// are left out.
#[must_use]
pub fn derive<'a>(resources: &'a [CurrentResource], notices: &[Source<'a>]) -> Vec<Event<'a>> {
    use ResourceState::{Offline, Online};

    let mut roles: BTreeMap<&str, Role<'_>> = BTreeMap::new();
    let mut role_names = BTreeMap::new();
    for resource in resources {
        let role = roles.entry(&resource.role).or_default();
        role.resources.insert(&resource.name, if resource.is_online { Online } else { Offline });
        role_names.insert(resource.name.as_str(), resource.role.as_str());
    }

    let role_name = |subject: Option<&'a Subject>| match subject? {
        Subject::Group(name) => Some(name.as_str()),
        Subject::Resource(name) => role_names.get(name.as_str()).copied(),
        Subject::Node(_) | Subject::ResourceType(_) => None,
    };

    // Undo the changes, to find the states before the first notice.
    for &Source { subject, change, .. } in notices.iter().rev() {
        if let (Some(Subject::Resource(resource)), Some(Change::Resource { from, .. })) =
            (subject, change)
            && let Some(name) = role_name(subject)
        {
            roles.entry(name).or_default().resources.insert(resource, *from);
        }
    }

    let mut events = Vec::new();
    for (index, &Source { subject, change, node }) in notices.iter().enumerate() {
        let mut log = |index, id, node, values: &[&'a str]| {
            events.push(Event { index, id, node, values: values.to_vec() })
        };
        match (subject, change) {
            (Some(Subject::Node(node)), Some(Change::Member(true))) => {
                log(index, NODE_JOINED, node, &[])
            }
            (Some(Subject::Node(node)), Some(Change::Left)) => {
                log(index, SERVICE_STOPPED, node, &[])
            }
            _ => {}
        }

        let Some(name) = role_name(subject) else { continue };
        let role = roles.entry(name).or_default();
        match (subject, change) {
            (_, Some(Change::MoveStarted(kind))) => role.move_kind = Some(*kind),
            (_, Some(Change::Owner { from, to })) => {
                match role.move_kind.take() {
                    Some(MoveKind::Failure) => {
                        log(index, ROLE_FAILING_OVER, from, &[name, from, to])
                    }
                    Some(MoveKind::Failback) => {
                        log(index, ROLE_FAILING_BACK, from, &[name, from, to])
                    }
                    _ => {}
                }
                log(index, ROLE_MOVING, to, &[name, from, to]);
            }
            (Some(Subject::Resource(resource)), Some(&Change::Resource { from, to, .. })) => {
                let Some(owner) = node else { continue };
                if role.all(|state| !state.is_pending()) {
                    role.pending_since = index;
                }
                if to.is_online_pending() && role.all(|state| state == Offline) {
                    log(index, ROLE_COMING_ONLINE, owner, &[name]);
                }
                role.resources.insert(resource, to);

                // Only the loss of its node takes a resource straight offline, and that node logs
                // nothing.
                if (from, to) == (Online, Offline) {
                    continue;
                }
                log(index, RESOURCE_TRANSITIONED, owner, &[resource, name, from.name(), to.name()]);

                if to == Online && role.all(|state| matches!(state, Online | Offline)) {
                    log(index, ROLE_ONLINE, owner, &[name]);
                } else if to == Offline
                    && !from.is_online_pending()
                    && from.is_active()
                    && role.all(ResourceState::is_stopped)
                {
                    // Only now is it clear that the whole role was going offline, so backdate that
                    // event.
                    log(role.pending_since, ROLE_GOING_OFFLINE, owner, &[name]);
                    log(index, ROLE_OFFLINE, owner, &[name]);
                }
            }
            _ => {}
        }
    }

    events.sort_by_key(|event| event.index);
    events
}
