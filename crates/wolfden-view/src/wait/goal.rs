//! The state that a command asks for, and the verdict on it.

use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{DrainMode, NodeId, NodeRef, Operation, Refusal};
use wolfden_engine::state::{
    ClusterState, DrainStatus, Group, GroupState, NodeState, Resource, ResourceState,
};

use super::deferred::start_line;
use super::{Deferred, NodeActivity, Pending, Service, Survey, Wait};
use crate::ChangeTarget;

/// What a command asks of the target or the nodes of its [`Wait`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Goal {
    /// Any state will do. For example, a fault succeeds whatever it breaks.
    #[default]
    Any,
    /// The group or resource is online, and on `node` if one is given.
    Online {
        node: Option<NodeId>,
    },
    /// The group or resource is offline.
    Offline,
    /// The group is on `to`, or on any node but `from`, and runs as it did before.
    Moved {
        from: NodeId,
        to: Option<NodeId>,
        was_online: bool,
        was_running: bool,
    },
    /// The node has handed over all of its groups, and none of them has failed.
    Drained {
        is_forced: bool,
    },
    Evicted,
    /// The nodes are members.
    Joined,
    /// The nodes run again. Any that are kept out of the cluster are reported, but are no failure.
    Revived,
    /// The nodes are members, apart from those that are quarantined or wait to be restarted.
    AllJoined,
    /// The nodes' services have exited.
    Stopped,
    /// None of the groups that the command has started or moved has failed.
    NoFailure,
    /// The same, for the resumption of a node.
    Resumed,
}

impl Goal {
    /// The goal of an operation that is about to be applied to `state`.
    pub(super) fn of(operation: &Operation, state: &ClusterState) -> Goal {
        let resolve = |node: &Option<NodeRef>| state.resolve_node(node.as_ref()?).ok();
        match operation {
            Operation::OnlineGroup { node, .. } => Goal::Online { node: resolve(node) },
            Operation::OnlineResource { .. } | Operation::RestartResource { .. } => {
                Goal::Online { node: None }
            }
            Operation::OfflineGroup { .. } | Operation::OfflineResource { .. } => Goal::Offline,
            Operation::MoveGroup { group, to, .. } => {
                let id = state.resolve_group(group).ok();
                let Some(group) = id.and_then(|id| state.groups.get(&id)) else { return Goal::Any };
                let before = state.group_state(group.id);
                Goal::Moved {
                    from: group.owner,
                    to: resolve(to),
                    was_online: before == GroupState::Online,
                    was_running: matches!(before, GroupState::Online | GroupState::PartialOnline),
                }
            }
            Operation::PauseNode { drain, .. } if *drain != DrainMode::None => {
                Goal::Drained { is_forced: *drain == DrainMode::Forced }
            }
            Operation::ResumeNode { .. } => Goal::Resumed,
            Operation::EvictNode { .. } => Goal::Evicted,
            Operation::ClearQuarantine { .. } => Goal::Joined,
            _ => Goal::Any,
        }
    }

    pub(super) fn starts_nodes(self) -> bool {
        matches!(self, Goal::Joined | Goal::Revived | Goal::AllJoined)
    }

    /// The `nodes` that were asked to start or stop, as far as the survey cannot know that.
    pub(super) fn pending<'a>(
        self,
        nodes: &'a [String],
        survey: &'a Survey<'a>,
    ) -> impl Iterator<Item = Pending> + 'a {
        nodes.iter().filter_map(move |name| {
            let machine = survey.machines.as_ref().and_then(|machines| machines.find(name));
            let node = survey.state.and_then(|state| state.find_node(name));
            let activity = match (self, machine, node) {
                (Goal::Stopped, Some(machine), _) => {
                    let is_running = machine.service != Service::Stopped;
                    (is_running && !machine.is_stopping).then_some(NodeActivity::Stopping)
                }
                (Goal::Stopped, None, Some(node)) => (node.state != NodeState::Down
                    && !node.leaving)
                    .then_some(NodeActivity::Stopping),
                (Goal::Joined | Goal::AllJoined, None, Some(node)) => {
                    let may_join = node.state != NodeState::Up && node.quarantined_until.is_none();
                    may_join.then_some(NodeActivity::Joining)
                }
                (_, _, _) => None,
            };
            Some(Pending::Node { name: name.clone(), activity: activity? })
        })
    }

    /// The verdict on a command that has nothing pending. `deferred` is what it has caused.
    pub(super) fn check(
        self,
        wait: &Wait,
        survey: &Survey<'_>,
        deferred: &[Deferred],
    ) -> Result<(), Refusal> {
        let Some(state) = survey.state else {
            let has_started = matches!(self, Goal::Joined | Goal::AllJoined);
            let text =
                "the Cluster service has stopped again; see `cluster lab show` for the cause";
            return if has_started { Err(not_joined(text.to_owned())) } else { Ok(()) };
        };
        let (group, resource) = match wait.target {
            ChangeTarget::Group(id) => (state.groups.get(&id), None),
            ChangeTarget::Resource(id) => (None, state.resources.get(&id)),
            ChangeTarget::Setting | ChangeTarget::Node(_) | ChangeTarget::Quorum => (None, None),
        };

        match (self, group, resource) {
            (Goal::Online { node }, Some(group), _) => {
                node.map_or(Ok(()), |node| check_owner(state, group, node))?;
                check_group_online(state, group)
            }
            (Goal::Online { .. }, _, Some(resource)) => {
                check_resource(state, resource, ResourceState::Online)
            }
            (Goal::Offline, Some(group), _) => {
                // The witness stays online when its group is taken offline.
                let mut members =
                    state.resources_of(group.id).filter(|r| !state.is_quorum_resource(r.id));
                members.try_for_each(|member| check_resource(state, member, ResourceState::Offline))
            }
            (Goal::Offline, _, Some(resource)) => {
                check_resource(state, resource, ResourceState::Offline)
            }
            (Goal::Moved { from, to, was_online, was_running }, Some(group), _) => {
                match to {
                    Some(node) => check_owner(state, group, node)?,
                    None if group.owner == from => {
                        return Err(not_arrived(state, group, "another node"));
                    }
                    None => {}
                }
                let is_as_before = match state.group_state(group.id) {
                    GroupState::Online => true,
                    GroupState::PartialOnline | GroupState::Pending => !was_online,
                    GroupState::Offline => !was_running,
                    GroupState::Failed => false,
                };
                if is_as_before { Ok(()) } else { check_group_online(state, group) }
            }
            (Goal::Drained { is_forced }, _, _) => {
                wait.nodes.iter().try_for_each(|node| check_drained(state, node, is_forced))?;
                check_no_failure(wait, state, deferred)
            }
            (Goal::Evicted, _, _) => match wait.nodes.iter().find(|n| state.find_node(n).is_some())
            {
                Some(name) => Err(Refusal::new(
                    win32::ERROR_CANT_EVICT_ACTIVE_NODE,
                    format!(
                        "cannot evict '{name}' because it is the only node that is up. Start \
                         another node first"
                    ),
                )),
                None => Ok(()),
            },
            (Goal::Joined, _, _) => {
                wait.nodes.iter().try_for_each(|node| check_joined(state, survey.has_quorum, node))
            }
            (Goal::AllJoined, _, _) => {
                let is_excused = |name: &&String| {
                    deferred.iter().any(|item| match item {
                        Deferred::Quarantine { node } => node == *name,
                        // Without quorum, the others depend on that restart too.
                        Deferred::ServiceRestart { node, .. } => {
                            node == *name || !survey.has_quorum
                        }
                        _ => false,
                    })
                };
                let mut expected = wait.nodes.iter().filter(|name| !is_excused(name));
                expected.try_for_each(|node| check_joined(state, survey.has_quorum, node))
            }
            (Goal::NoFailure | Goal::Resumed, _, _) => check_no_failure(wait, state, deferred),
            (Goal::Any | Goal::Revived | Goal::Stopped, _, _) => Ok(()),
            // Someone else has deleted the object.
            (Goal::Online { .. } | Goal::Offline | Goal::Moved { .. }, _, _) => Ok(()),
        }
    }
}

fn check_owner(state: &ClusterState, group: &Group, node: NodeId) -> Result<(), Refusal> {
    if group.owner == node {
        return Ok(());
    }
    Err(not_arrived(state, group, &format!("'{}'", state.node_name(node))))
}

fn not_arrived(state: &ClusterState, group: &Group, destination: &str) -> Refusal {
    let text = format!(
        "'{}' is {} on '{}', not on {destination}; see `cluster events` for the cause",
        group.config.name,
        state.displayed_group_state(group.id).as_str(),
        state.node_name(group.owner)
    );
    Refusal::new(win32::ERROR_HOST_NODE_NOT_GROUP_OWNER, text)
}

fn check_group_online(state: &ClusterState, group: &Group) -> Result<(), Refusal> {
    let actual = state.group_state(group.id);
    if actual == GroupState::Online {
        return Ok(());
    }

    let mut reasons = state.group_offline_reasons(group.id);
    if group.resources.is_empty() {
        reasons.insert(0, "it has no resources".to_owned());
    }
    for resource in state.resources_of(group.id).filter(|r| r.state == ResourceState::Failed) {
        let name = &resource.config.name;
        reasons
            .extend(resource.last_cause.as_ref().map(|cause| format!("'{name}' failed: {cause}")));
    }
    let text = describe_state(&group.config.name, actual.as_str(), &reasons);
    Err(Refusal::new(win32::ERROR_RESMON_ONLINE_FAILED, text))
}

fn check_resource(
    state: &ClusterState,
    resource: &Resource,
    wanted: ResourceState,
) -> Result<(), Refusal> {
    if resource.state == wanted {
        return Ok(());
    }

    let code = if wanted == ResourceState::Online {
        win32::ERROR_RESMON_ONLINE_FAILED
    } else {
        win32::ERROR_RESOURCE_FAILED
    };
    let reasons = state.waiting_reasons(resource);
    Err(Refusal::new(
        code,
        describe_state(&resource.config.name, resource.state.client_name(), &reasons),
    ))
}

fn describe_state(name: &str, state: &str, reasons: &[String]) -> String {
    let separator = if reasons.is_empty() { "" } else { ": " };
    format!("'{name}' ended in state {state}{separator}{}", reasons.join("; "))
}

fn check_drained(state: &ClusterState, name: &str, is_forced: bool) -> Result<(), Refusal> {
    let Some(node) = state.find_node(name).filter(|node| node.drain == DrainStatus::Failed) else {
        return Ok(());
    };

    let owned = state.groups.values().filter(|group| group.owner == node.id);
    let mut remaining: Vec<&str> = owned.map(|group| group.config.name.as_str()).collect();
    remaining.sort_unstable();
    let remedy = if is_forced {
        "Start or resume another node"
    } else {
        "Use --force to move the groups anyway"
    };
    let text = format!(
        "'{name}' is paused, but its drain failed. Remaining groups: {}. See `cluster events` for \
         the cause. {remedy}",
        remaining.join(", ")
    );
    Err(Refusal::new(win32::ERROR_HOST_NODE_NOT_AVAILABLE, text))
}

/// Judges only the groups that the command has moved or started.
fn check_no_failure(
    wait: &Wait,
    state: &ClusterState,
    deferred: &[Deferred],
) -> Result<(), Refusal> {
    let failed_groups = deferred.iter().filter_map(|item| match item {
        Deferred::FailedResource { group, .. } => state.groups.get(group),
        _ => None,
    });
    failed_groups
        .filter(|group| wait.has_requested(state, group))
        .try_for_each(|group| check_group_online(state, group))
}

fn check_joined(state: &ClusterState, has_quorum: bool, name: &str) -> Result<(), Refusal> {
    let reason = match state.find_node(name) {
        _ if !has_quorum => {
            "the cluster has no quorum. Start more nodes, or run `cluster quorum explain`"
                .to_owned()
        }
        Some(node) if node.state == NodeState::Up => return Ok(()),
        Some(node) if node.quarantined_until.is_some() => {
            format!("it is quarantined. To let it join, run: {}", start_line(name, true))
        }
        Some(_) => "it is not running, or cannot reach all other nodes".to_owned(),
        // A start of the whole cluster may include a node that turns out to have been evicted.
        None => return Ok(()),
    };
    Err(not_joined(format!("'{name}' has not joined, because {reason}")))
}

fn not_joined(text: String) -> Refusal {
    Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text)
}
