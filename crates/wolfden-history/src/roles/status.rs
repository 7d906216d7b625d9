//! Works out where each role runs and whether it serves, from the best evidence for each node.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::Guid;
use wolfden_engine::Activity;

use super::{Placement, RoleTrack, set_member};
use crate::events::Event;
use crate::fold::HistoryState;
use crate::nodes::{Evidence, NodeTrack};
use crate::output::RoleStatus;
use crate::record::{MemberState, Role, RoleResource};

/// What the records say about a role's resources.
#[derive(Default)]
struct RoleActivity {
    /// For each node on which any resource is not stopped, the activities of all resources in
    /// order. The owner comes first.
    nodes: Vec<(String, Vec<Activity>)>,
    /// A node on which the resources may be running without any record of it.
    unseen_on: Option<String>,
    /// The nodes that clients cannot reach.
    unreachable: Vec<String>,
    is_owner_paused: bool,
}

impl RoleActivity {
    /// Combines the status on each node, which `status_on` returns, into one placement. A node that
    /// serves takes precedence. `idle` is the status if nothing runs anywhere.
    fn place(
        &self,
        role: &Role,
        idle: RoleStatus,
        status_on: impl Fn(&str, &[Activity]) -> Option<RoleStatus>,
    ) -> Placement {
        let mut statuses: Vec<(RoleStatus, &String)> = self
            .nodes
            .iter()
            .filter_map(|(node, activities)| Some((status_on(node, activities)?, node)))
            .collect();
        statuses.sort_by_key(|(status, _)| !status.is_serving());

        let mut up = statuses.iter().filter(|(status, _)| status.is_up());
        let (status, node) = match (up.next().or(statuses.first()), &self.unseen_on) {
            (Some((status, node)), _) => (*status, Some(*node)),
            (None, Some(node)) => (RoleStatus::Unknown, Some(node)),
            (None, None) => (idle, role.owner.as_ref()),
        };
        Placement {
            status,
            node: node.cloned(),
            also_on: up.map(|(_, node)| (*node).clone()).collect(),
        }
    }
}

/// The status of resources that run nowhere.
fn idle_status<'a>(
    is_wanted: bool,
    mut resources: impl Iterator<Item = &'a RoleResource>,
) -> RoleStatus {
    if !is_wanted {
        RoleStatus::Offline
    } else if resources.any(|resource| resource.is_wanted && resource.is_left_failed) {
        RoleStatus::Failed
    } else {
        RoleStatus::Unavailable
    }
}

impl RoleTrack {
    /// The role's status on a node where its resources have these `activities`; `None` if the role
    /// neither serves nor starts there.
    fn status_on(
        &self,
        role: &Role,
        node: &str,
        activities: &[Activity],
        is_paused: bool,
    ) -> Option<RoleStatus> {
        let all = || role.resources.iter().zip(activities.iter().copied());
        let counted = || all().filter(|(resource, _)| self.affects_status(resource));
        let is_up = |activity| matches!(activity, Activity::Online | Activity::Stopping);

        let lacks_essential =
            all().any(|(resource, activity)| self.is_essential(resource) && !is_up(activity));
        if !lacks_essential && counted().any(|(_, activity)| is_up(activity)) {
            // The role keeps serving while a resource that is no longer wanted stops beside others.
            let is_stopping = counted().all(|(_, activity)| activity != Activity::Online)
                || all().any(|(resource, activity)| {
                    self.is_essential(resource) && activity == Activity::Stopping
                });
            return if is_stopping {
                Some(RoleStatus::Stopping)
            } else if counted().all(|(_, activity)| activity == Activity::Online) {
                Some(RoleStatus::Online)
            } else {
                Some(RoleStatus::Partial)
            };
        }

        // No resource is starting while the nodes agree on the next Online call, but the role still
        // is. A paused node makes no further calls, because it starts only the witness.
        let is_still_starting = self.status() == Some(RoleStatus::Starting)
            && !is_paused
            && self.node().is_some_and(|last| last == node)
            && activities.contains(&Activity::Online)
            && !activities.contains(&Activity::Stopping)
            && role.resources.iter().all(|resource| resource.failure.is_none())
            && counted().any(|(resource, _)| resource.is_wanted);
        (is_still_starting || activities.contains(&Activity::Starting))
            .then_some(RoleStatus::Starting)
    }
}

impl HistoryState {
    /// Applies a node's own report of what a resource is doing, and marks the resource's role as
    /// needing an update. `failure` counts only if the resource was active on that node.
    pub(crate) fn on_activity(
        &mut self,
        node: &str,
        resource: Guid,
        activity: Activity,
        failure: Option<&str>,
    ) {
        if self.nodes.get(node).is_none_or(|node| node.is_ended() && activity != Activity::Stopped)
        {
            return;
        }

        let nodes = self.activities.entry(resource).or_default();
        let was_active = nodes.remove(node).is_some();
        // A thawed node stops resources that have counted as stopped since its lease expired.
        let is_late_stop = activity == Activity::Stopping && !was_active && self.from.is_some();
        if activity != Activity::Stopped && !is_late_stop {
            nodes.insert(node.to_owned(), activity);
        } else if nodes.is_empty() {
            self.activities.remove(&resource);
        }

        let Some(role) = self.role_of.get(&resource).copied() else { return };
        self.dirty_roles.insert(role);
        if activity == Activity::Starting
            && let Some(resource_track) =
                self.roles.get_mut(&role).and_then(|track| track.resources.get_mut(&resource))
        {
            // Reset the flag now, because the start may be over before `update_role` sees it.
            resource_track.is_failure_reported = false;
        }

        if was_active && let Some(failure) = failure {
            self.add_failure(role, resource, node, failure);
        }
        if let Some(track) = self.roles.get_mut(&role).and_then(|t| t.resources.get_mut(&resource))
        {
            track.blame.take_if(|blame| blame.is_disproved_by(node, activity));
        }
    }

    /// Marks the resources that `is_selected` accepts as stopped on a node.
    pub(crate) fn forget_activities(&mut self, node: &str, is_selected: impl Fn(Guid) -> bool) {
        self.activities.retain(|resource, nodes| {
            if is_selected(*resource) && nodes.remove(node).is_some() {
                self.dirty_roles.extend(self.role_of.get(resource));
            }
            !nodes.is_empty()
        });
    }

    /// Marks the resources that cannot have survived a node's freeze as stopped. The thawed node
    /// reports that only a moment later.
    pub(crate) fn forget_fenced_activities(&mut self, node: &str, is_lease_over: bool) {
        let role_of = |resource| self.agreed_role(*self.role_of.get(resource)?);
        let has_ended = |resource| {
            role_of(resource).is_some_and(|role| {
                is_lease_over && !role.may_run_isolated || !self.may_run_unseen(role, node)
            })
        };

        let ended: BTreeSet<Guid> =
            self.activities.keys().filter(|resource| has_ended(*resource)).copied().collect();
        self.forget_activities(node, |resource| ended.contains(&resource));
    }

    /// Whether the cluster's rules let a role still run on a node that does not report.
    fn may_run_unseen(&self, role: &Role, name: &str) -> bool {
        let Some(node) = self.nodes.get(name) else { return false };
        let is_fenced = node
            .member
            .as_ref()
            .is_none_or(|member| matches!(member.state, MemberState::Fenced | MemberState::Left));
        let is_agreed_active =
            || role.resources.iter().any(|resource| resource.activity != Some(Activity::Stopped));

        // A cluster with forced quorum may count a node as fenced while that node still runs roles
        // in another lineage.
        let is_other_side = node.process.is_some()
            && node.report.as_ref().is_some_and(|report| report.lineage != self.lineage);
        let is_owner = role.owner.as_deref() == Some(name);
        let is_allowed = !is_fenced || (role.may_run_isolated && is_agreed_active());
        is_other_side || (is_owner && is_allowed)
    }

    /// Marks the roles that these nodes own or run as needing an update.
    pub(crate) fn mark_roles_on(&mut self, nodes: &BTreeSet<String>) {
        if nodes.is_empty() {
            return;
        }

        let is_owned =
            |track: &RoleTrack| track.owner.as_ref().is_some_and(|owner| nodes.contains(owner));
        self.dirty_roles
            .extend(self.roles.iter().filter(|(_, track)| is_owned(track)).map(|(id, _)| *id));

        let active =
            self.activities.iter().filter(|(_, on)| on.keys().any(|node| nodes.contains(node)));
        self.dirty_roles.extend(active.filter_map(|(resource, _)| self.role_of.get(resource)));
    }

    /// Collects what a role's resources do on each node, from the best evidence for that node.
    fn observe(&self, role: &Role) -> RoleActivity {
        let reported = |resource: &RoleResource, node: &str| {
            self.activities.get(&resource.id)?.get(node).copied()
        };
        let reporters = role
            .resources
            .iter()
            .filter_map(|resource| self.activities.get(&resource.id))
            .flat_map(BTreeMap::keys);
        let others: BTreeSet<&String> =
            reporters.filter(|node| role.owner.as_ref() != Some(node)).collect();

        let is_agreed_active =
            role.resources.iter().any(|resource| resource.activity != Some(Activity::Stopped));
        let is_owner_paused = role
            .owner
            .as_ref()
            .and_then(|owner| self.nodes.get(owner))
            .is_some_and(NodeTrack::is_paused);

        let mut observed = RoleActivity { is_owner_paused, ..RoleActivity::default() };
        for name in role.owner.iter().chain(others) {
            let Some(node) = self.nodes.get(name) else { continue };
            if node.is_cut_off_from_clients(name, self.cuts.last()) {
                observed.unreachable.push(name.clone());
            }

            let was_reported =
                role.resources.iter().any(|resource| reported(resource, name).is_some());
            let is_owner = role.owner.as_ref() == Some(name);
            let activities = |activity_of: &dyn Fn(&RoleResource) -> Option<Activity>| {
                (
                    name.clone(),
                    role.resources
                        .iter()
                        .map(|resource| activity_of(resource).unwrap_or(Activity::Stopped))
                        .collect(),
                )
            };

            let is_unseen = match node.evidence {
                Evidence::OwnRecords => {
                    observed.nodes.push(activities(&|resource| reported(resource, name)));
                    false
                }
                Evidence::ReplicatedState if is_owner => {
                    observed.nodes.push(activities(&|resource| resource.activity));
                    role.resources.iter().any(|resource| resource.activity.is_none())
                }
                Evidence::Missing => is_agreed_active && self.may_run_unseen(role, name),
                Evidence::ServiceGone => {
                    was_reported && role.may_run_isolated && self.may_run_unseen(role, name)
                }
                Evidence::ReplicatedState | Evidence::NothingRuns => false,
            };
            if is_unseen {
                observed.unseen_on.get_or_insert_with(|| name.clone());
            }
        }

        observed
    }

    /// Recomputes a role's placement, and updates its outages and the headline's counts.
    pub(crate) fn update_role(&mut self, id: Guid) {
        let Some(mut track) = self.roles.remove(&id) else { return };
        let role = self.agreed_role(id);
        let has_failed_resource = role
            .is_some_and(|role| role.resources.iter().any(|r| r.is_wanted && r.failure.is_some()));
        let stop_reason = role.and_then(|role| role.stop_reason.clone());
        let is_wanted = role.is_some_and(|role| track.is_wanted(role));

        let placement = match role {
            Some(role) => place(&mut track, role, &self.observe(role), self.now),
            None => Placement { status: RoleStatus::Deleted, node: None, also_on: Vec::new() },
        };
        set_member(
            &mut self.counts.with_failed_resource,
            id,
            has_failed_resource && placement.status.is_serving(),
        );

        if let Some(before) = track.spans.last().filter(|before| **before != placement).cloned() {
            self.follow_outage(&mut track, &before, &placement, is_wanted);
            self.counts.by_status.entry(before.status).or_default().remove(&id);
            if let (Some(node), Some(other), Some(number)) =
                (&placement.node, placement.also_on.first(), self.incidents.forcing_incident)
                && before.also_on.is_empty()
            {
                // The role may begin to run twice only when one of the two nodes is thawed or
                // started, so use the latest of the incidents.
                let hosts = [node, other].into_iter().filter_map(|name| self.nodes.get(name));
                let node_incidents =
                    hosts.filter_map(|host| host.incident.max(host.split_incident));
                let number = node_incidents.fold(number, u64::max);
                let nodes = [node.clone(), other.clone()];
                let event = Event::RanTwice { role: track.name.clone(), nodes };
                self.incidents.add(number, self.now, event);
            }
            track.changed_at = self.now;
        }

        self.follow_offline_request(id, &mut track, &placement);
        track.stop_reason = stop_reason;
        let is_settled = matches!(placement.status, RoleStatus::Online | RoleStatus::Partial)
            && track.moving.is_none()
            && track.resources.values().all(|resource| !resource.is_failure_reported);
        if is_settled || placement.status == RoleStatus::Offline {
            track.incident = None;
            track.failure_decision = None;
            track.waited_for.clear();
        }

        if placement.status != RoleStatus::Deleted {
            self.counts.by_status.entry(placement.status).or_default().insert(id);
        }
        set_member(&mut self.counts.with_outage, id, track.open_outage().is_some());
        set_member(&mut self.counts.running_twice, id, !placement.also_on.is_empty());

        track.spans.set(self.now, placement);
        self.roles.insert(id, track);
    }
}

/// Updates the lanes of a role's resources, and returns the role's placement.
fn place(track: &mut RoleTrack, role: &Role, observed: &RoleActivity, now: u64) -> Placement {
    if role.resources.is_empty() {
        return Placement {
            status: RoleStatus::Empty,
            node: role.owner.clone(),
            also_on: Vec::new(),
        };
    }

    for (index, resource) in role.resources.iter().enumerate() {
        let idle = idle_status(resource.is_wanted, [resource].into_iter());
        let placement = observed.place(role, idle, |_, activities| match activities[index] {
            Activity::Stopped => None,
            Activity::Starting => Some(RoleStatus::Starting),
            Activity::Online => Some(RoleStatus::Online),
            Activity::Stopping => Some(RoleStatus::Stopping),
        });

        let Some(tracked) = track.resources.get_mut(&resource.id) else { continue };
        // Where a history begins with a failure, as in the copy of a cluster, the resource is taken
        // to have served before.
        let has_served = placement.status == RoleStatus::Online
            || placement.status == RoleStatus::Failed && track.spans.last().is_none();
        tracked.is_essential |= resource.is_top_level && resource.is_wanted && has_served;

        let is_starting_anew =
            placement.status == RoleStatus::Starting && tracked.spans.last() != Some(&placement);
        if is_starting_anew || !resource.is_wanted {
            tracked.is_failure_reported = false;
        }
        tracked.spans.set(now, placement);
    }

    let is_wanted = track.is_wanted(role);
    let is_owner_unknown = role.owner.is_none() && is_wanted;
    let idle = if is_owner_unknown {
        RoleStatus::Unknown
    } else {
        idle_status(is_wanted, role.resources.iter())
    };

    observed.place(role, idle, |node, activities| {
        let status = track.status_on(role, node, activities, observed.is_owner_paused)?;
        let is_unreachable = observed.unreachable.iter().any(|name| name == node);
        Some(if status.is_serving() && is_unreachable { RoleStatus::Unreachable } else { status })
    })
}
