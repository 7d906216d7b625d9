//! What is known about each role and resource over time.
//!
//! | Module | Job |
//! |---|---|
//! | `status` | where a role runs, and whether it serves |
//! | `outages` | when its outages begin and end |
//! | `steps` | adds its commands, failures and moves to incidents |
//! | `origins` | to which incident its work belongs |
//! | `injected` | the faults of its resources, and what they are to blame for |
//! | `queries` | which roles a node runs, and what they wait for |
//!
//! An incident groups a cause, such as a killed node, with the steps that followed from it. A track
//! is the working state of one role or resource, and a lane is its timeline as clients display it.
//! The headline is the short summary of the cluster's condition.
//!
//! A role serves while it is fully or partly online and clients can reach it. A resource is wanted
//! if it should be online, and top-level if no other resource depends on it. A lineage is one line
//! of descent of the replicated state; forcing quorum begins a new one.

mod injected;
mod origins;
mod outages;
mod queries;
mod status;
mod steps;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use wolfden_api::{EntryPointKind, Guid};
use wolfden_engine::state::MoveKind;

pub use self::injected::AppliedFault;
use self::injected::Blame;
pub(super) use self::injected::InjectedFault;
use self::origins::Cause;
pub(super) use self::origins::{Request, Requests};
use super::events::Event;
use super::fold::HistoryState;
use super::incidents::Item;
use super::output::{Outage, ResourceLane, RoleLane, RoleSpan, RoleStatus};
use super::record::{FailureDecision, Role, RoleResource, StopReason};
use super::spans::Spans;
use super::text::format_duration;

/// How many outages of one role are kept.
const MAX_OUTAGES: usize = 100;
/// A resource that starts or stops faster than this is not reported as the slowest one.
const MIN_SLOW_RESOURCE_MS: u64 = 500;

/// What is known about a role.
#[derive(Clone, Debug, Default)]
pub(super) struct RoleTrack {
    pub(super) name: String,
    pub(super) spans: Spans<Placement>,
    pub(super) changed_at: u64,
    is_system: bool,
    owner: Option<String>,
    moving: Option<MoveKind>,
    resources: BTreeMap<Guid, ResourceTrack>,
    outages: VecDeque<Outage>,
    /// During an outage: the role has been seen not to serve, rather than just being `Unknown`.
    is_outage_certain: bool,
    /// During an outage: a move or a command already accounts for the role's next start.
    is_start_reported: bool,
    /// The incident that is stopping the role, or has stopped it.
    incident: Option<u64>,
    /// During an outage: the later incident that has moved the role, and reports the further
    /// attempts to start it.
    later_incident: Option<u64>,
    /// What began its latest move, start or failure.
    cause: Option<Cause>,
    /// During an outage: what has last kept the role from starting on an owner that was up.
    waited_for: Vec<String>,
    /// Set from the request to take a serving role offline until the role serves again.
    offline: Option<OfflineRequest>,
    /// The reasons for a move that has begun.
    reasons: Vec<String>,
    /// The restart policy's latest decision, until a step reports its reasons.
    failure_decision: Option<FailureDecision>,
    /// The latest stop reason in the replicated state since the last update.
    stop_reason: Option<StopReason>,
}

#[derive(Clone, Debug)]
struct OfflineRequest {
    incident: u64,
    /// When the role stopped serving; `None` while it still does.
    stopped_at: Option<u64>,
}

#[derive(Clone, Debug, Default)]
struct ResourceTrack {
    name: String,
    is_wanted: bool,
    is_top_level: bool,
    spans: Spans<Placement>,
    /// The resource has been online while top-level and is still wanted, so the role does not serve
    /// without it.
    is_essential: bool,
    /// Its failure is already in an incident. Both its node and the replicated state report the
    /// failure.
    is_failure_reported: bool,
    /// The replicated state has a failure.
    has_failure: bool,
    uses_storage: bool,
    /// What is known to make it fail next.
    blame: Option<Blame>,
}

/// The state of a role or a resource, and where it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Placement {
    pub(super) status: RoleStatus,
    pub(super) node: Option<String>,
    pub(super) also_on: Vec<String>,
}

/// The roles indexed by what the headline says about them, to avoid scanning all roles.
#[derive(Clone, Debug, Default)]
pub(super) struct RoleCounts {
    pub(super) by_status: BTreeMap<RoleStatus, BTreeSet<Guid>>,
    /// The core groups and shared volumes.
    pub(super) system: BTreeSet<Guid>,
    pub(super) with_outage: BTreeSet<Guid>,
    pub(super) running_twice: BTreeSet<Guid>,
    /// The roles that serve although a resource has failed.
    pub(super) with_failed_resource: BTreeSet<Guid>,
    /// The outage that has ended last, with the name of its role.
    pub(super) last_outage: Option<(String, Outage)>,
    /// A role that was brought back online after that outage, and how many ms it was offline.
    pub(super) last_offline: Option<(String, u64)>,
}

impl RoleCounts {
    fn rename_role(&mut self, old: &str, new: &str) {
        if let Some((name, _)) = &mut self.last_outage
            && *name == old
        {
            new.clone_into(name);
        }
        if let Some((name, _)) = &mut self.last_offline
            && *name == old
        {
            new.clone_into(name);
        }
    }
}

impl RoleTrack {
    pub(super) fn status(&self) -> Option<RoleStatus> {
        self.spans.last().map(|placement| placement.status)
    }

    pub(super) fn node(&self) -> Option<&String> {
        self.spans.last()?.node.as_ref()
    }

    pub(super) fn open_outage(&self) -> Option<&Outage> {
        self.outages.back().filter(|outage| outage.to.is_none())
    }

    /// The incident to which the role's next steps belong.
    fn current_incident(&self) -> Option<u64> {
        self.later_incident.or(self.open_outage().map(|outage| outage.incident)).or(self.incident)
    }

    pub(super) fn has_no_host(&self) -> bool {
        self.stop_reason == Some(StopReason::NoHost)
    }

    /// The names of the essential resources that are online.
    pub(super) fn serving_resources(&self) -> impl Iterator<Item = &String> {
        let is_serving = |resource: &&ResourceTrack| {
            resource.is_essential
                && resource.spans.last().is_some_and(|last| last.status == RoleStatus::Online)
        };
        self.resources.values().filter(is_serving).map(|resource| &resource.name)
    }

    /// The names of the top-level resources that are wanted, and that the role serves without.
    fn missing_resources(&self) -> Vec<String> {
        let is_missing = |resource: &&ResourceTrack| {
            resource.is_wanted && resource.is_top_level && !resource.is_essential
        };
        self.resources.values().filter(is_missing).map(|resource| resource.name.clone()).collect()
    }

    /// Whether clients could use an essential resource during the whole time from `since` to `now`.
    fn has_partly_served(&self, since: u64, now: u64) -> bool {
        let was_unreachable = self.spans.iter(now).any(|(from, _, placement)| {
            from >= since && placement.status == RoleStatus::Unreachable
        });
        let has_stayed_online = |resource: &ResourceTrack| {
            resource.spans.iter(now).any(|(from, to, placement)| {
                from <= since && to == now && placement.status == RoleStatus::Online
            })
        };
        !was_unreachable
            && self
                .resources
                .values()
                .filter(|resource| resource.is_essential)
                .any(has_stayed_online)
    }

    /// Whether it has served at any time that is still remembered.
    fn has_served(&self, now: u64) -> bool {
        self.spans.iter(now).any(|(_, _, placement)| placement.status.is_serving())
    }

    /// The resources that a restart concerns; empty if none of the role has stayed online.
    fn restarted_resources(&self, since: u64) -> Vec<String> {
        let is_unchanged =
            |resource: &&ResourceTrack| resource.spans.changed_at().is_some_and(|at| at < since);
        let is_online = |resource: &&ResourceTrack| {
            resource.spans.last().is_some_and(|last| last.status == RoleStatus::Online)
        };
        let wanted = self.resources.values().filter(|resource| resource.is_wanted);
        let (unchanged, restarted): (Vec<_>, Vec<_>) = wanted.partition(is_unchanged);
        if !unchanged.iter().any(is_online) {
            return Vec::new();
        }
        restarted.into_iter().map(|resource| resource.name.clone()).collect()
    }

    /// Whether the role should serve.
    fn is_wanted(&self, role: &Role) -> bool {
        role.resources.iter().any(|resource| resource.is_wanted && self.affects_status(resource))
    }

    /// `role` is `None` if the role has been deleted.
    pub(super) fn lane(&self, id: Guid, role: Option<&Role>, now: u64) -> Option<RoleLane> {
        let resources = role.into_iter().flat_map(|role| &role.resources);
        let disks = resources.filter(|resource| resource.uses_storage);
        let spans = to_spans(&self.spans, now);
        let outages = self.outages.iter().cloned().collect();
        self.status().map(|_| RoleLane {
            name: self.name.clone(),
            id: id.to_string(),
            is_system: self.is_system,
            disks: disks.map(|disk| disk.name.clone()).collect(),
            spans,
            outages,
        })
    }

    pub(super) fn resource_lanes(&self, now: u64) -> Vec<ResourceLane> {
        let lane = |track: &ResourceTrack| ResourceLane {
            name: track.name.clone(),
            spans: to_spans(&track.spans, now),
        };
        let mut lanes: Vec<ResourceLane> = self.resources.values().map(lane).collect();
        lanes.sort_by(|a, b| a.name.cmp(&b.name));
        lanes
    }

    /// The item that reports a decision of the restart policy, with the policy's reasons if its
    /// latest decision was the same.
    fn explain_decision(&mut self, now: u64, event: Event) -> Item {
        let is_restart = matches!(event, Event::StartedAgain { .. });
        let decision = self.failure_decision.take_if(|decision| decision.is_restart == is_restart);
        Item::new(now, event).because(decision.into_iter().flat_map(|decision| decision.reasons))
    }

    /// Names the resource that took longest to start or stop between two times.
    fn describe_slowest_resource(
        &self,
        injected: &BTreeMap<Guid, Vec<InjectedFault>>,
        since: u64,
        now: u64,
    ) -> Option<String> {
        let mut transitions = Vec::new();
        for (id, resource) in &self.resources {
            for (from, to, placement) in
                resource.spans.iter(now).filter(|(from, ..)| *from >= since)
            {
                if matches!(placement.status, RoleStatus::Starting | RoleStatus::Stopping) {
                    transitions.push((to - from, resource, placement, id, from));
                }
            }
        }

        let slowest =
            transitions.into_iter().max_by_key(|(ms, resource, ..)| (*ms, &resource.name));
        let (ms, resource, placement, id, began) =
            slowest.filter(|(ms, ..)| *ms >= MIN_SLOW_RESOURCE_MS)?;
        let name = &resource.name;
        let (activity, call) = match placement.status {
            RoleStatus::Starting => ("starting", EntryPointKind::Online),
            _stopping => ("stopping", EntryPointKind::Offline),
        };
        let mut faults = injected.get(id).into_iter().flatten();
        let fault = faults.rfind(|fault| fault.was_applied(call, placement.node.as_ref(), began));
        let fault = fault.map(|fault| format!(" with the fault from incident {}", fault.incident));
        let fault = fault.unwrap_or_default();
        Some(format!(
            "the slowest resource in {} was {name}, which spent {} {activity}{fault}",
            self.name,
            format_duration(ms)
        ))
    }

    /// Whether the role's status depends on this resource.
    fn affects_status(&self, resource: &RoleResource) -> bool {
        resource.is_top_level || self.is_essential(resource)
    }

    fn is_essential(&self, resource: &RoleResource) -> bool {
        resource.is_wanted
            && self.resources.get(&resource.id).is_some_and(|track| track.is_essential)
    }
}

fn to_spans(spans: &Spans<Placement>, now: u64) -> Vec<RoleSpan> {
    let span = |(from, to, placement): (u64, u64, &Placement)| RoleSpan {
        from,
        to,
        state: placement.status,
        node: placement.node.clone(),
        also_on: placement.also_on.clone(),
    };
    spans.iter(now).map(span).collect()
}

impl HistoryState {
    /// The role in the replicated state of the lineage that is shown.
    fn agreed_role(&self, id: Guid) -> Option<&Role> {
        self.states.get(&self.lineage)?.role(id)
    }
}

fn set_member(set: &mut BTreeSet<Guid>, id: Guid, is_member: bool) {
    if is_member {
        set.insert(id);
    } else {
        set.remove(&id);
    }
}
