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
//! | `consequences` | Which of these follow from the command? |
//! | `goal` | Has the command's own object reached the state that it asked for? |
//!
//! A [`Wait`] combines these answers for one command.

mod consequences;
mod deferred;
mod goal;
mod machines;
mod pending;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::{Guid, Millis, Operation, Refusal, Time, names};
use wolfden_engine::StateVersion;
use wolfden_engine::state::{ClusterState, Group, ResourceState};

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
    /// Where the log stood before the command. `None`: everything counts as its consequence.
    pub before: Option<StateVersion>,
    /// The log index after the command's last request. Later requests are those of others.
    pub last_request: Option<u64>,
}

/// Which pending items a [`Wait`] waits for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scope {
    /// Those that follow from the command, or concern its own objects. This is what `--wait` means.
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
    /// It cuts or repairs links or cables.
    pub affects_networks: bool,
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
        let fault = FaultWait { at, quiet_period, affects_networks: false };
        Wait { nodes, goal, fault: Some(fault), ..Wait::default() }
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

    /// Excludes what began before the command, unless it concerns the command's own objects.
    /// `before` is the [`Survey::version`] from that time.
    #[must_use]
    pub fn after(self, before: Option<StateVersion>) -> Wait {
        Wait { before, ..self }
    }

    /// Excludes later requests. `state` includes all of the command's own.
    #[must_use]
    pub fn committed(self, state: &ClusterState) -> Wait {
        Wait { last_request: Some(state.applied), ..self }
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
        deferred.retain(|item| survey.state.is_some_and(|state| self.has_deferred(item, state)));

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
        let is_awaited = move |item: &Pending| {
            awaits_anything
                || self.concerns_target(item, survey.state)
                || match self.scope {
                    Scope::Consequences => self.has_caused(item, survey),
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
            Pending::Votes(_) | Pending::QuorumLoss => self.target == ChangeTarget::Quorum,
            // The state of any object is unknown until there is quorum.
            Pending::Quorum | Pending::NoQuorumHere => true,
            Pending::Network(_) | Pending::PreviousTimeouts | Pending::Detection(_) => false,
        }
    }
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
