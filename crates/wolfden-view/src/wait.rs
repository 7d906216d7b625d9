//! Decides when a change has finished, and whether it has succeeded.
//!
//! Nodes, labs and the simulator all use this module; they differ only in what they put into the
//! [`Survey`]. The rule is documented in docs/reference/command-line.md, "Waiting for an operation".
//!
//! | Module | Question |
//! |---|---|
//! | `pending` | What will still change by itself? |
//! | `deferred` | What will change only after a long timer, and is therefore reported instead? |
//! | `machines` | What do only a lab and the simulator know? |
//! | `goal` | Has the command's own object reached the state that it asked for? |
//!
//! A [`Wait`] combines these answers for one command.

mod deferred;
mod goal;
mod machines;
mod pending;

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, NodeId, Operation, Refusal, Time, names};
use wolfden_engine::state::{ClusterState, Group, NodeState, ResourceState};

pub use self::deferred::Deferred;
pub use self::goal::Goal;
pub use self::machines::{Machine, Machines, NodeStatus, Service};
pub use self::pending::{GroupActivity, NodeActivity, Pending, QuietPeriod, Survey};
use crate::ChangeTarget;

/// How long a change of the quorum settings waits for the votes without `--wait`. They move one at
/// a time, and a script that sets a tie-breaker and then splits the cluster expects the new votes
/// to decide.
pub const VOTES_TIMEOUT: Millis = Millis(15_000);

/// How many pending items a message lists.
const MAX_LISTED: usize = 10;

/// What one command waits for. Create it before the command is carried out.
///
/// The default waits for the whole cluster. A wait holds no reference to the node that created it,
/// so it can be continued at any other: see [`Wait::to_token`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    /// The command's own object.
    pub target: ChangeTarget,
    /// The names of the nodes that the command acts on.
    pub nodes: Vec<String>,
    pub goal: Goal,
    pub scope: Scope,
    /// Set if the command acts on machines, so that the survey should include [`Machines`].
    pub fault: Option<FaultWait>,
    pub baseline: Baseline,
}

/// Which pending items a [`Wait`] waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    /// Everything but its [`Baseline`]. This is what `--wait` means.
    #[default]
    Consequences,
    /// Only those that concern its target or its nodes. This is what cmdlets wait for on Windows.
    Target,
    /// Only groups that are starting, stopping or moving. A lab waits for these between the steps
    /// that set it up.
    Groups,
}

/// The part of a [`Wait`] that applies to a fault, a repair, a start or a stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultWait {
    /// When it happened, on the clock of the lab or the simulation.
    pub at: Time,
    pub quiet_period: QuietPeriod,
}

/// What was already pending or deferred before a command, and so is not one of its consequences.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    nodes: BTreeSet<String>,
    groups: BTreeMap<Guid, Course>,
    /// The groups of the busy `nodes`, each with its node. They may be about to move anywhere.
    departing: BTreeMap<Guid, String>,
    networks: BTreeSet<String>,
    has_votes: bool,
    has_previous_timeouts: bool,
    deferred: BTreeSet<Deferred>,
}

/// Where a pending group is heading. A command that changes this has affected the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Course {
    destination: NodeId,
    is_owner_up: bool,
    awaits_providers: bool,
}

/// The answer to "has this command finished?".
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// What is still pending, as clauses. The command has finished if there are none.
    pub waiting_for: Vec<String>,
    /// Once it has finished: what it leaves to a long timer or to the administrator, as sentences.
    pub not_awaited: Vec<String>,
    /// Once it has finished: why its own object is not in the state that it asked for.
    pub failure: Option<Refusal>,
}

impl Wait {
    /// The wait for operations that are about to be applied to `state`.
    #[must_use]
    pub fn for_operations(operations: &[Operation], state: &ClusterState) -> Wait {
        let target =
            operations.first().map(|operation| ChangeTarget::of_operation(operation, state));
        let goal = operations.last().map(|operation| Goal::of(operation, state));
        Wait {
            goal: goal.unwrap_or_default(),
            ..Wait::for_target(target.unwrap_or_default(), state)
        }
    }

    /// The wait for a fault, a repair, a start or a stop of these nodes, which happened `at`.
    #[must_use]
    pub fn for_nodes(nodes: Vec<String>, goal: Goal, at: Time, quiet_period: QuietPeriod) -> Wait {
        Wait { nodes, goal, fault: Some(FaultWait { at, quiet_period }), ..Wait::default() }
    }

    /// The wait for a change of `target` that asks for no particular state.
    #[must_use]
    pub fn for_target(target: ChangeTarget, state: &ClusterState) -> Wait {
        let mut nodes = Vec::new();
        if let ChangeTarget::Node(id) = target
            && let Some(node) = state.nodes.get(&id)
        {
            nodes.push(node.config.name.clone());
        }
        Wait { target, nodes, ..Wait::default() }
    }

    /// The wait for the votes alone.
    #[must_use]
    pub fn for_votes() -> Wait {
        Wait { target: ChangeTarget::Quorum, scope: Scope::Target, ..Wait::default() }
    }

    /// Excludes what was pending before the command, unless it concerns the command's own objects.
    #[must_use]
    pub fn after(mut self, mut baseline: Baseline) -> Wait {
        baseline.nodes.retain(|node| !self.acts_on(node));
        baseline.departing.retain(|_, node| !self.acts_on(node));
        baseline.has_votes &= self.nodes.is_empty();
        // Whoever brings nodes back wants to know everything that is still wrong.
        if self.goal.starts_nodes() {
            baseline.networks.clear();
            baseline.deferred.clear();
        }
        self.baseline = baseline;
        self
    }

    /// Whether anything that the command waits for is pending. This is cheaper than
    /// [`Wait::progress`].
    #[must_use]
    pub fn is_pending(&self, survey: &Survey<'_>) -> bool {
        self.pending(survey).next().is_some()
    }

    /// What is pending or, once nothing is, the verdict.
    #[must_use]
    pub fn progress(&self, survey: &Survey<'_>) -> Progress {
        let mut pending = self.pending(survey);
        let mut waiting_for: Vec<String> =
            pending.by_ref().take(MAX_LISTED).map(|item| item.to_string()).collect();
        if pending.next().is_some() {
            waiting_for.push("more is pending".to_owned());
        }
        if !waiting_for.is_empty() {
            return Progress { waiting_for, ..Progress::default() };
        }

        let mut deferred = survey.deferred();
        deferred.retain(|item| !self.baseline.deferred.contains(item));
        if let Some(state) = survey.state {
            // An unrelated role that was starting may have failed in the meantime.
            let providers = awaiting_providers(state);
            deferred.retain(|item| {
                item.group().is_none_or(|id| !self.was_already_pending(state, &providers, id))
            });
        }

        let failure = self.goal.check(self, survey, &deferred).err();
        let not_awaited = deferred.iter().map(Deferred::to_string).collect();
        Progress { waiting_for, not_awaited, failure }
    }

    /// The text that a client sends to `POST /settled` to continue waiting.
    #[must_use]
    pub fn to_token(&self) -> String {
        BASE64.encode(postcard::to_vec(self).expect("a wait has no unusual types"))
    }

    /// Reads the result of [`Wait::to_token`].
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER` for any other text.
    pub fn from_token(token: &str) -> Result<Wait, Refusal> {
        let bytes = BASE64.decode(token).unwrap_or_default();
        postcard::from_bytes(&bytes).map_err(|_| {
            let text = "WaitToken is invalid. Send the value from the response to a change.";
            Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
        })
    }

    fn pending<'a>(&'a self, survey: &'a Survey<'a>) -> impl Iterator<Item = Pending> + 'a {
        let (period, elapsed) = match (self.fault, &survey.machines) {
            (Some(fault), Some(machines)) => (fault.quiet_period, machines.now.since(fault.at)),
            (_, _) => (QuietPeriod::None, Millis(0)),
        };

        // A resource that has not begun to start may be waiting for anything, such as for another
        // group to free some memory.
        let awaits_anything = survey.state.is_some_and(|state| self.has_waiting_resource(state));
        let providers = survey.state.map(awaiting_providers).unwrap_or_default();
        let is_awaited = move |item: &Pending| {
            awaits_anything
                || self.concerns_target(item, survey.state)
                || match self.scope {
                    Scope::Consequences => !self.is_old(item, survey.state, &providers),
                    Scope::Target => false,
                    Scope::Groups => item.is_group_activity(),
                }
        };
        self.goal
            .pending(&self.nodes, survey)
            .chain(survey.pending(period, elapsed).filter(is_awaited))
    }

    fn acts_on(&self, node: &str) -> bool {
        self.nodes.iter().any(|own| names::same(own, node))
    }

    fn has_waiting_resource(&self, state: &ClusterState) -> bool {
        let is_waiting = |id: &Guid| {
            state.resources.get(id).is_some_and(|r| r.state == ResourceState::WaitingToComeOnline)
        };
        let is_stuck = |group: &Group| {
            group.resources.iter().any(is_waiting)
                && !state.resources_of(group.id).any(|r| pending::is_changing(r.state))
        };
        match self.target {
            ChangeTarget::Group(id) => state.groups.get(&id).is_some_and(is_stuck),
            ChangeTarget::Resource(id) => is_waiting(&id),
            ChangeTarget::Setting | ChangeTarget::Node(_) | ChangeTarget::Quorum => false,
        }
    }

    fn concerns_target(&self, item: &Pending, state: Option<&ClusterState>) -> bool {
        let is_own_group = |id: Guid| match (self.target, state) {
            (ChangeTarget::Group(own), _) => own == id,
            // A drain has finished when its groups have arrived.
            (ChangeTarget::Node(node), Some(state)) => {
                self.scope == Scope::Target
                    && state.nodes.get(&node).is_some_and(|node| node.drained.contains(&id))
            }
            (_, _) => false,
        };
        let own_resource = match (self.target, state) {
            (ChangeTarget::Resource(id), Some(state)) => state.resources.get(&id),
            (_, _) => None,
        };

        match item {
            Pending::Node { name, .. } => self.acts_on(name),
            Pending::Group { id, .. } => {
                is_own_group(*id) || own_resource.is_some_and(|own| own.group == *id)
            }
            Pending::Resource { id, group, .. } => {
                is_own_group(*group) || own_resource.is_some_and(|own| own.id == *id)
            }
            Pending::Votes | Pending::QuorumLoss => self.target == ChangeTarget::Quorum,
            // The state of any object is unknown until there is quorum.
            Pending::Quorum | Pending::NoQuorumHere => true,
            Pending::Network(_) | Pending::PreviousTimeouts | Pending::Detection(_) => false,
        }
    }

    /// Whether the item was pending before the command, and the command has not affected it.
    fn is_old(
        &self,
        item: &Pending,
        state: Option<&ClusterState>,
        providers: &BTreeSet<Guid>,
    ) -> bool {
        match item {
            Pending::Node { name, .. } => self.baseline.nodes.contains(name),
            Pending::Group { id: group, .. } | Pending::Resource { group, .. } => {
                state.is_some_and(|state| self.was_already_pending(state, providers, *group))
            }
            Pending::Network(name) => self.baseline.networks.contains(name),
            Pending::Votes => self.baseline.has_votes,
            Pending::PreviousTimeouts => self.baseline.has_previous_timeouts,
            Pending::Quorum
            | Pending::QuorumLoss
            | Pending::NoQuorumHere
            | Pending::Detection(_) => false,
        }
    }

    fn was_already_pending(
        &self,
        state: &ClusterState,
        providers: &BTreeSet<Guid>,
        group: Guid,
    ) -> bool {
        let course = state.groups.get(&group).map(|group| Course::of(state, providers, group));
        self.baseline.departing.contains_key(&group)
            || self.baseline.groups.get(&group).is_some_and(|before| Some(*before) == course)
    }
}

impl Survey<'_> {
    /// What is pending or deferred now, for [`Wait::after`].
    #[must_use]
    pub fn baseline(&self) -> Baseline {
        let mut baseline = Baseline::default();
        baseline.deferred.extend(self.deferred());
        let Some(state) = self.state else { return baseline };

        let providers = awaiting_providers(state);
        for item in self.pending(QuietPeriod::None, Millis(0)) {
            match item {
                Pending::Node { name, activity } => {
                    if let Some(node) = state.find_node(&name).filter(|_| activity.moves_groups()) {
                        let owned = state.groups.values().filter(|group| group.owner == node.id);
                        baseline.departing.extend(owned.map(|group| (group.id, name.clone())));
                    }
                    baseline.nodes.insert(name);
                }
                Pending::Group { id, .. } | Pending::Resource { group: id, .. } => {
                    let course = Course::of(state, &providers, &state.groups[&id]);
                    baseline.groups.insert(id, course);
                }
                Pending::Network(name) => {
                    baseline.networks.insert(name);
                }
                Pending::Votes => baseline.has_votes = true,
                Pending::PreviousTimeouts => baseline.has_previous_timeouts = true,
                Pending::Quorum
                | Pending::QuorumLoss
                | Pending::NoQuorumHere
                | Pending::Detection(_) => {}
            }
        }
        baseline
    }
}

impl Course {
    fn of(state: &ClusterState, providers: &BTreeSet<Guid>, group: &Group) -> Course {
        let owner = state.nodes.get(&group.owner);
        Course {
            destination: group.moving.as_ref().map_or(group.owner, |moving| moving.to),
            is_owner_up: owner.is_some_and(|node| node.state == NodeState::Up),
            awaits_providers: providers.contains(&group.id),
        }
    }
}

fn awaiting_providers(state: &ClusterState) -> BTreeSet<Guid> {
    state.groups_awaiting_providers().map(|wait| wait.group.id).collect()
}

/// Whether operations change quorum settings, so that they wait up to [`VOTES_TIMEOUT`] for the
/// votes.
#[must_use]
pub fn can_move_votes(operations: &[Operation]) -> bool {
    operations.iter().any(|operation| {
        matches!(
            operation,
            Operation::SetProperties { object: Object::Cluster | Object::Node(_), .. }
        )
    })
}

/// The error of a wait that has run out after `seconds`. See [`Progress::waiting_for`].
#[must_use]
pub fn timeout_error(seconds: u64, waiting_for: &[String]) -> Refusal {
    let unit = if seconds == 1 { "second" } else { "seconds" };
    let text = format!(
        "the request was accepted, but has not finished after {seconds} {unit}: {}",
        waiting_for.join("; ")
    );
    Refusal::new(win32::ERROR_IO_PENDING, text)
}
