//! Turns the steps of an engine into records.
//!
//! A record is a timestamped fact from which the cluster's history is built. An incarnation is one
//! run of a node's Cluster service, from start to exit. A lineage is one line of descent of the
//! replicated state; forcing quorum begins a new one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use wolfden_api::built_in_types::Class;
use wolfden_api::call::Cause;
use wolfden_api::codes::events::{
    RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE, RCM_GROUP_TERMINAL_FAILURE,
};
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::state::{
    ClusterState, DrainStatus, Group, InterfaceState, Network, NetworkState, Node, NodeState,
    RemovalCause, Resource, ResourceState,
};
use wolfden_engine::{
    Activity, Change, Effect, Engine, MembershipPhase, Notice, ReachReports, Subject,
};
use wolfden_view::lookup::node_name;
use wolfden_view::{why_node_has_no_vote, why_witness_has_no_vote};

use super::commands::Lookup;
use super::record::{
    Fact, FailureDecision, Heartbeats, Member, MemberState, Membership, NodeReport, Origin, Record,
    Replicated, Role, RoleResource, StopReason, Trigger, Version, Witness,
};

/// How often a node checks which nodes it can hear, unless its membership phase changes.
const HEARING_INTERVAL: Millis = Millis(50);
/// If more roles wait, their reasons are not checked again whenever another role changes, because each
/// check may scan all groups.
const MAX_FOLLOWED_WAITS: usize = 50;
/// The most reasons that are recorded for a decision; there is one for each node.
const MAX_REASONS: usize = 8;

/// Records what one incarnation of a node knows about itself.
#[derive(Clone, Debug)]
pub struct NodeObserver {
    node: String,
    is_forced: bool,
    /// As last recorded; `None` before the first step.
    status: Option<LocalStatus>,
    fatal_error: Option<String>,
    unheard: Vec<NodeId>,
    /// When `unheard` was determined.
    listened_at: Time,
}

/// The parts of a [`NodeReport`] that are compared after every step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LocalStatus {
    phase: MembershipPhase,
    is_leaving: bool,
    is_stopped: bool,
    is_stop_postponed: bool,
    holds_witness: bool,
    has_lost_arbitration: bool,
    lacks_latest_database: bool,
    is_cut_off_from_clients: bool,
}

impl NodeObserver {
    /// `is_forced` means that this start of the node's service has forced quorum. The engine cannot
    /// supply that, because it does not distinguish this start from earlier ones.
    #[must_use]
    pub fn new(node: &str, is_forced: bool) -> NodeObserver {
        NodeObserver {
            node: node.to_owned(),
            is_forced,
            status: None,
            fatal_error: None,
            unheard: Vec::new(),
            listened_at: Time(0),
        }
    }

    /// Appends the records of the engine's last step, which was at `at` by the history's clock and
    /// at `now` by the engine's. It must see every step, with its effects, from its first call on.
    pub fn observe(
        &mut self,
        at: Time,
        now: Time,
        engine: &Engine,
        effects: &[Effect],
        records: &mut Vec<Record>,
    ) {
        if let Some(Effect::Fatal(reason)) =
            effects.iter().find(|effect| matches!(effect, Effect::Fatal(_)))
        {
            self.fatal_error = Some(reason.clone());
        }

        let is_first = self.status.is_none();
        if is_first {
            records.push(Record { at: at.0, fact: Fact::RecordsBegin { node: self.node.clone() } });
        }
        self.observe_status(at, now, engine, records);

        let record = |resource, activity, failure| Record {
            at: at.0,
            fact: Fact::Resource { node: self.node.clone(), resource, activity, failure },
        };
        if is_first {
            records.extend(
                engine.activities().map(|(resource, activity)| record(resource, activity, None)),
            );
        } else {
            let changes = engine.activity_changes().iter();
            records.extend(changes.map(|change| {
                record(change.resource, change.activity, describe(change.failure.as_ref()))
            }));
        }
    }

    /// Appends a report if the node's status or the set of nodes that it cannot hear has changed,
    /// or if the node was frozen. A peer that has just fallen silent also gets a `LastHeard`
    /// record, backdated to when that peer was last heard.
    fn observe_status(&mut self, at: Time, now: Time, engine: &Engine, records: &mut Vec<Record>) {
        let state = engine.state();
        let config = engine.config();
        let holds_witness = engine.witness_host().is_some_and(|(host, _)| host == config.node);
        let status = LocalStatus {
            phase: engine.membership_phase(),
            is_leaving: engine.is_leaving(),
            is_stopped: engine.restart_time().is_some(),
            is_stop_postponed: engine.is_death_timer_running(),
            holds_witness,
            has_lost_arbitration: engine.has_lost_arbitration(),
            lacks_latest_database: engine.lacks_latest_database(),
            is_cut_off_from_clients: engine.is_cut_off_from_clients(),
        };

        let is_same = self.status.replace(status) == Some(status);
        if is_same && now.since(self.listened_at) < HEARING_INTERVAL {
            return;
        }

        let detection = state.config.detection_time();
        // A node that was frozen has heard nobody, which says nothing about the others.
        let has_listened = now.since(self.listened_at) < detection;
        self.listened_at = now;
        let is_unheard =
            |id: &NodeId| engine.last_heard(*id).is_none_or(|heard| now.since(heard) >= detection);
        // Nor does the silence around a stopped service.
        let unheard: Vec<NodeId> = if status.is_stopped {
            self.unheard.clone()
        } else {
            state.nodes.keys().copied().filter(is_unheard).collect()
        };
        // After a freeze, the node's last report is in doubt, so even an unchanged one is repeated.
        if is_same && has_listened && unheard == self.unheard {
            return;
        }

        // Joining nodes are skipped: a new node may reuse an evicted node's id, and the last
        // heartbeat under that id then came from the evicted node.
        let has_joined =
            |id: &NodeId| state.nodes.get(id).is_some_and(|node| node.state != NodeState::Joining);
        for id in
            unheard.iter().filter(|id| has_listened && has_joined(id) && !self.unheard.contains(id))
        {
            let Some(heard) = engine.last_heard(*id) else { continue };
            records.push(Record {
                at: (at - now.since(heard)).0,
                fact: Fact::LastHeard { node: node_name(state, *id) },
            });
        }

        let report = NodeReport {
            phase: status.phase,
            lineage: config.lineage,
            is_forced: self.is_forced,
            is_leaving: status.is_leaving,
            fatal_error: self.fatal_error.clone(),
            holds_witness,
            has_lost_arbitration: status.has_lost_arbitration,
            lacks_latest_database: status.lacks_latest_database,
            is_cut_off_from_clients: status.is_cut_off_from_clients,
            recovery_delay_ms: (status.is_stopped || status.is_stop_postponed)
                .then(|| state.config.recovery_delay().0),
            is_stop_postponed: status.is_stop_postponed,
            unheard: unheard.iter().map(|id| node_name(state, *id)).collect(),
        };
        self.unheard = unheard;
        records.push(Record { at: at.0, fact: Fact::Node { node: self.node.clone(), report } });
    }
}

/// Records the changes of the replicated state of one lineage.
#[derive(Clone, Debug, Default)]
pub struct StateObserver {
    state: Option<Arc<ClusterState>>,
    membership: Option<Membership>,
    /// Each node's `Node::down_at` when the node was last seen up.
    down_at: BTreeMap<NodeId, u64>,
    roles: BTreeMap<Guid, Role>,
    /// The roles with a reason to wait. It may end through a change of any other object.
    waiting: BTreeSet<Guid>,
}

impl StateObserver {
    /// Appends the records of what has changed, if the engine's state is newer than the last one
    /// seen. `effects` are those of its last step, which was at `at`.
    pub fn observe(
        &mut self,
        at: Time,
        engine: &Engine,
        effects: &[Effect],
        records: &mut Vec<Record>,
    ) {
        let state = engine.state();
        if !engine.has_state()
            || self.state.as_ref().is_some_and(|seen| seen.applied >= state.applied)
        {
            return;
        }

        let before = self.state.replace(engine.snapshot());
        let before = before.as_deref();
        let lineage = engine.config().lineage;
        let mut push = |index, object| {
            records.push(Record {
                at: at.0,
                fact: Fact::Replicated { version: Version { lineage, index }, object },
            });
        };

        if let Some(before) = before {
            let lookup = Lookup { before, after: state };
            for entry in engine.applied_operations().chunk_by(|(a, _), (b, _)| a == b) {
                let (index, _) = entry[0];
                if index > before.applied {
                    let operations = entry.iter().map(|(_, operation)| operation.as_ref());
                    push(index, Replicated::Commands(lookup.describe_all(operations)));
                }
            }
        } else {
            push(state.applied, Replicated::Roles(state.groups.keys().copied().collect()));
        }

        // If log entries were skipped, another node may have recorded an intermediate state. A new
        // record must supersede that state, even if nothing seems to have changed on this node.
        let has_skipped = before.is_none_or(|before| before.applied + 1 < state.applied);
        let mut changed = changed_groups(before, state);
        let is_new_membership = before.is_none_or(|before| has_membership_changed(before, state));
        if is_new_membership {
            let is_owner_lost = |group: &&Group| !is_up(state, group.owner);
            changed.extend(state.groups.values().filter(is_owner_lost).map(|group| group.id));

            let up = state.nodes.values().filter(|node| node.state == NodeState::Up);
            self.down_at.extend(up.map(|node| (node.id, node.down_at)));
            let membership = membership(state, &self.down_at, engine.reach_reports());
            if has_skipped || self.membership.as_ref() != Some(&membership) {
                self.membership = Some(membership.clone());
                push(state.applied, Replicated::Membership(membership));
            }
        }

        let move_notices = move_notices(effects);
        let policy_notices = policy_notices(effects);
        let has_new_reasons = |id: &&Guid| {
            let known = self.roles.get(*id).map(|role| role.waiting.clone());
            known != state.groups.get(*id).map(|group| waiting_reasons(state, group))
        };
        if is_new_membership || !changed.is_empty() && self.waiting.len() <= MAX_FOLLOWED_WAITS {
            changed.extend(self.waiting.iter().filter(has_new_reasons));
        }

        for id in changed {
            self.waiting.remove(&id);
            let Some(group) = state.groups.get(&id) else {
                self.roles.remove(&id);
                push(state.applied, Replicated::RoleDeleted(id));
                continue;
            };

            let mut role = role(state, group);
            if !role.waiting.is_empty() {
                self.waiting.insert(id);
            }
            let is_unchanged = self.roles.insert(id, role.clone()).as_ref() == Some(&role);
            // A role looks the same before and after a terminated resource's restart is scheduled.
            role.failure_decision = failure_decision(&role, &policy_notices);
            if is_unchanged && role.failure_decision.is_none() && !has_skipped {
                continue;
            }

            let mut last_move = None;
            for notice in move_notices.get(role.name.as_str()).into_iter().flatten() {
                role.reasons.extend(notice.reasons.iter().take(MAX_REASONS).cloned());
                if let Some(Change::MoveStarted(kind)) = notice.change {
                    last_move = Some((
                        kind,
                        notice.position.map_or(state.applied, |position| position.index),
                    ));
                }
            }

            // A node that catches up applies moves that are long over. Recording such a move under
            // its own log index lets the history recognize it as old.
            match last_move.filter(|(kind, _)| role.moving != Some(*kind)) {
                Some((kind, index)) if index < state.applied => {
                    push(index, Replicated::Role(Role { moving: Some(kind), ..role.clone() }));
                }
                Some((kind, _)) => role.moving = Some(kind),
                None => {}
            }
            push(state.applied, Replicated::Role(role));
        }
    }
}

/// The notices of moves, by the name of their group.
fn move_notices(effects: &[Effect]) -> BTreeMap<&str, Vec<&Notice>> {
    let mut move_notices: BTreeMap<&str, Vec<&Notice>> = BTreeMap::new();
    for effect in effects {
        if let Effect::Notice(notice) = effect
            && let Some(Subject::Group(name)) = &notice.subject
            && matches!(notice.change, Some(Change::Owner { .. } | Change::MoveStarted(_)))
        {
            move_notices.entry(name).or_default().push(notice);
        }
    }
    move_notices
}

/// What the restart policy decided about a role's resources in these notices.
fn failure_decision(role: &Role, notices: &[&Notice]) -> Option<FailureDecision> {
    let mut decision = FailureDecision::default();
    for notice in notices {
        let is_restart = notice.change == Some(Change::RestartScheduled);
        let is_relevant = match &notice.subject {
            Some(Subject::Resource(name)) => role
                .resources
                .iter()
                .any(|resource| resource.name == *name && (is_restart || resource.is_left_failed)),
            Some(Subject::Group(name)) => {
                matches!(
                    notice.event,
                    Some(RCM_EVENT_GROUP_FAILED_ONLINE_OFFLINE | RCM_GROUP_TERMINAL_FAILURE)
                ) && *name == role.name
            }
            Some(Subject::Node(_) | Subject::ResourceType(_)) | None => false,
        };
        if !is_relevant {
            continue;
        }

        decision.is_restart |= is_restart;
        for reason in notice.reasons.iter().take(MAX_REASONS) {
            if !decision.reasons.contains(reason) {
                decision.reasons.push(reason.clone());
            }
        }
    }

    (!decision.reasons.is_empty()).then_some(decision)
}

/// The notices that give reasons for something other than a move.
fn policy_notices(effects: &[Effect]) -> Vec<&Notice> {
    let notices = effects.iter().filter_map(|effect| {
        if let Effect::Notice(notice) = effect { Some(notice.as_ref()) } else { None }
    });
    notices
        .filter(|notice| {
            !notice.reasons.is_empty()
                && matches!(notice.change, None | Some(Change::RestartScheduled))
        })
        .collect()
}

fn has_membership_changed(before: &ClusterState, after: &ClusterState) -> bool {
    before.nodes.diff(&after.nodes).iter().any(|(old, new)| old != new)
        || before.quorum != after.quorum
        || witness_state(before) != witness_state(after)
        || (&before.lost_links, &before.disconnected) != (&after.lost_links, &after.disconnected)
        || has_config_changed(before, after)
}

fn witness_state(state: &ClusterState) -> Option<ResourceState> {
    state.quorum_resource().map(|resource| resource.state)
}

fn is_up(state: &ClusterState, node: NodeId) -> bool {
    state.nodes.get(&node).is_some_and(|node| node.state == NodeState::Up)
}

fn has_config_changed(before: &ClusterState, after: &ClusterState) -> bool {
    !Arc::ptr_eq(&before.config, &after.config) && before.config != after.config
}

/// The groups that may have changed, deleted ones included.
fn changed_groups(before: Option<&ClusterState>, after: &ClusterState) -> BTreeSet<Guid> {
    let Some(before) = before else { return after.groups.keys().copied().collect() };

    let mut changed = BTreeSet::new();
    for (old, new) in before.groups.diff(&after.groups).into_iter().filter(|(old, new)| old != new)
    {
        changed.extend(old.or(new).map(|group| group.id));
    }
    for (old, new) in
        before.resources.diff(&after.resources).into_iter().filter(|(old, new)| old != new)
    {
        changed.extend(old.into_iter().chain(new).map(|resource| resource.group));
    }

    if has_config_changed(before, after) {
        changed.extend(after.groups.keys());
    }
    changed
}

/// `down_at` has each node's `Node::down_at` from when the node was last seen up.
fn membership(
    state: &ClusterState,
    down_at: &BTreeMap<NodeId, u64>,
    reach_reports: &ReachReports,
) -> Membership {
    let votes = state.votes_in_force();
    let voters = &state.quorum.voters.voters;
    // Only a removal changes `Node::down_at`, so an unchanged value means a voluntary departure.
    let has_left = |node: &Node| node.down_at == down_at.get(&node.id).copied().unwrap_or(0);
    let member = |node: &Node| Member {
        id: Some(node.id.0),
        name: node.config.name.clone(),
        state: match node.state {
            NodeState::Up => MemberState::Up,
            NodeState::Joining => MemberState::Joining,
            NodeState::Down if !node.fenced => MemberState::Removed,
            NodeState::Down if has_left(node) => MemberState::Left,
            NodeState::Down => MemberState::Fenced,
        },
        site: state.site(node.id).map(str::to_owned),
        client_networks: state
            .client_networks(node.id)
            .map(|network| network.name.clone())
            .collect(),
        site_detection_rule: site_detection_rule(state, node.id),
        nearest_heartbeats: nearest_heartbeats(state, node.id),
        removal_reason: node
            .removal_cause
            .filter(|cause| *cause != RemovalCause::Silence(state.config.heartbeat_span))
            .map(|cause| state.removal_reason(cause)),
        is_paused: node.paused,
        is_quarantined: node.quarantined_until.is_some(),
        is_leaving: node.leaving,
        has_drain_failed: node.paused && node.drain == DrainStatus::Failed,
        is_superseded: state.needs_prevent_quorum(node),
        has_vote: voters.contains(&node.voter),
        why_no_vote: why_node_has_no_vote(state, &votes, node, node.state == NodeState::Up),
    };

    let is_impaired = |network: &&Network| {
        let has_failed =
            |node: &NodeId| state.interface_state(network, *node) == InterfaceState::Failed;
        matches!(state.network_state(network), NetworkState::Partitioned | NetworkState::Down)
            || network.interfaces.keys().any(has_failed)
    };
    let is_owned = |voter| {
        state.nodes.values().any(|node| node.voter == voter)
            || state.quorum.witness.iter().any(|witness| witness.voter == voter)
    };
    let networks = &state.config.networks;
    let impaired_networks = if networks.len() > 1 {
        networks.iter().filter(is_impaired).map(|network| network.name.clone()).collect()
    } else {
        Vec::new()
    };

    Membership {
        nodes: state.nodes.values().map(member).collect(),
        witness: state.quorum.witness.as_ref().map(|witness| Witness {
            name: Some(state.resource_name(witness.resource)),
            kind: Some(witness.kind),
            host: witness.host.map(|host| node_name(state, host.node)),
            has_vote: voters.contains(&witness.voter),
            why_no_vote: why_witness_has_no_vote(state, &votes, reach_reports),
        }),
        orphaned_votes: voters.iter().filter(|voter| !is_owned(**voter)).count(),
        detection_ms: state.config.detection_time().0,
        heartbeats: Some(state.config.heartbeats().into()),
        detection_rule: Some(state.config.heartbeats().describe()),
        grace_ms: state.config.heartbeats().grace_timeout().0,
        quarantine_threshold: Some(state.config.quarantine_threshold),
        quarantine_ms: state.config.quarantine_duration.map(|duration| duration.0),
        impaired_networks,
    }
}

/// See [`Member::nearest_heartbeats`].
fn nearest_heartbeats(state: &ClusterState, node: NodeId) -> Option<Heartbeats> {
    let others = state.nodes.keys().filter(|other| **other != node);
    let settings = others.map(|other| state.heartbeats_between(node, *other));
    let nearest = settings.min_by_key(|settings| settings.detection_time())?;
    (nearest.detection_time() < state.config.detection_time()).then(|| nearest.into())
}

/// See [`Member::site_detection_rule`].
fn site_detection_rule(state: &ClusterState, node: NodeId) -> Option<String> {
    let site = state.site(node)?;
    let config = &state.config;
    let spans_site = |network: &Network| {
        let mut at_site = state.nodes.keys().filter(|id| state.site(**id) == Some(site));
        at_site.all(|id| network.interfaces.contains_key(id))
    };
    let settings = if config.networks.iter().any(spans_site) {
        config.same_subnet
    } else {
        config.cross_subnet
    };
    (settings.detection_time() == config.detection_time()).then(|| settings.describe())
}

/// Describes a group as the history records it. `reasons` and `failure_decision` are left empty for
/// the caller to fill in from the step's notices.
fn role(state: &ClusterState, group: &Group) -> Role {
    let resource = |(resource, is_top_level): (&Resource, bool)| {
        let has_failed = matches!(
            resource.state,
            ResourceState::Failed | ResourceState::DelayRestartingResource
        );
        let last_failure = if has_failed { resource.last_cause.as_ref() } else { None };
        let class = Class::of(&resource.config.type_name);
        RoleResource {
            id: resource.id,
            name: resource.config.name.clone(),
            is_top_level,
            uses_storage: class.witness().is_some() || class == Class::Pool,
            is_wanted: state.is_wanted_now(resource) && !group.deleting,
            activity: Some(activity(resource.state)),
            failure: describe(resource.failing.as_ref().or(last_failure)),
            is_left_failed: resource.state == ResourceState::Failed && group.moving.is_none(),
        }
    };

    Role {
        id: group.id,
        name: group.config.name.clone(),
        is_system: !group.is_role(),
        is_available_storage: group.is_available_storage(),
        owner: Some(node_name(state, group.owner)),
        is_owner_preferred: group.config.preferred_owners.contains(&group.owner),
        moving: group.moving.as_ref().map(|moving| moving.kind),
        moving_to: group.moving.as_ref().map(|moving| node_name(state, moving.to)),
        reasons: Vec::new(),
        failure_decision: None,
        may_run_isolated: state.resilience_period(group).0 > 0,
        stop_reason: stop_reason(state, group),
        waiting: waiting_reasons(state, group),
        resources: state.with_top_level(group.id).map(resource).collect(),
        origin: origin(state, group),
    }
}

fn origin(state: &ClusterState, group: &Group) -> Option<Origin> {
    use wolfden_engine::state::Trigger as Recorded;
    let trigger = match group.origin.trigger {
        Recorded::Unknown => return None,
        Recorded::Request => Trigger::Request,
        Recorded::NodeLoss(node) => Trigger::NodeLoss(node_name(state, node)),
        Recorded::NodeStop(node) => Trigger::NodeStop(node_name(state, node)),
        Recorded::NodeReturn(node) => Trigger::NodeReturn(node_name(state, node)),
        Recorded::Failure(role) => Trigger::Failure(role),
        Recorded::Surroundings | Recorded::Timer => Trigger::Other,
    };
    Some(Origin { index: group.origin.index, trigger })
}

/// See [`Role::waiting`].
fn waiting_reasons(state: &ClusterState, group: &Group) -> Vec<String> {
    let wanted = || state.resources_of(group.id).filter(|resource| state.is_wanted(resource));
    let is_stalled = |resource: &Resource| {
        activity(resource.state) == Activity::Stopped || !is_up(state, group.owner)
    };
    if !wanted().any(is_stalled) {
        return Vec::new();
    }

    let reasons = state.group_offline_reasons(group.id);
    let is_held_up = |resource: &&Resource| {
        matches!(resource.state, ResourceState::Failed | ResourceState::Terminating)
    };
    match wanted().find(is_held_up) {
        Some(resource) if reasons.is_empty() => {
            let name = &resource.config.name;
            vec![format!("{name}: {}", state.waiting_reasons(resource).join("; "))]
        }
        _ => reasons,
    }
}

fn stop_reason(state: &ClusterState, group: &Group) -> Option<StopReason> {
    if let Some(preemptor) =
        state.capacity.preempted.get(&group.id).and_then(|id| state.groups.get(id))
    {
        return Some(StopReason::Preempted { by: preemptor.config.name.clone() });
    }
    if group.awaits_host {
        return Some(StopReason::NoHost);
    }

    let is_wanted =
        |id: &Guid| state.resources.get(id).is_some_and(|provider| state.is_wanted_now(provider));
    let is_running = |resource: &&Resource| {
        activity(resource.state) != Activity::Stopped && state.is_wanted_now(resource)
    };
    state.resources_of(group.id).filter(is_running).find_map(|resource| {
        let set =
            resource.config.dependencies.sets().iter().find(|set| !set.iter().any(is_wanted))?;
        let mut providers: Vec<String> = set.iter().map(|id| state.resource_name(*id)).collect();
        providers.sort();
        Some(StopReason::NoProvider { dependent: resource.config.name.clone(), providers })
    })
}

fn activity(state: ResourceState) -> Activity {
    match state {
        ResourceState::Offline
        | ResourceState::WaitingToComeOnline
        | ResourceState::DelayRestartingResource
        | ResourceState::Terminating
        | ResourceState::Failed => Activity::Stopped,
        ResourceState::OnlineCallIssued | ResourceState::OnlinePending => Activity::Starting,
        ResourceState::Online | ResourceState::WaitingToGoOffline => Activity::Online,
        ResourceState::OfflineCallIssued | ResourceState::OfflinePending => Activity::Stopping,
    }
}

/// Describes a resource's failure. An expired lease yields `None`, because it is a problem of the
/// node.
fn describe(failure: Option<&Cause>) -> Option<String> {
    failure.filter(|cause| **cause != Cause::LeaseLost).map(ToString::to_string)
}
