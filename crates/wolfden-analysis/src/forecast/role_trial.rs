//! Tries a draft of a role on a copy of the cluster, to show how the role starts and which faults
//! are worth a [forecast](super::forecast()).
//!
//! A draft is a role's proposed configuration, given here as scenario commands. The copy is a
//! simulation, so the real cluster is not affected.

use std::collections::BTreeMap;

use serde::Serialize;
use wolfden_api::names::same;
use wolfden_api::{Guid, Millis, Time};
use wolfden_engine::Change;
use wolfden_engine::state::{ClusterState, NodeState, Resource, ResourceState};
use wolfden_sim::scenario::quote_name;
use wolfden_sim::scenario::script::{Action, Condition, StepKind};
use wolfden_sim::scenario::{self, Runner, SimRunner};
use wolfden_sim::world::live_copy::device_kind;
use wolfden_view::simulation::Conditions;

use super::text::list;
use super::{ClusterCopy, ForecastError, assumptions};

/// The start time of a resource when neither it nor another of its type has been measured, and the
/// user has given no estimate.
pub const GUESSED_ONLINE_MS: u64 = 500;
/// The longest start time that a user can give.
const MAX_ONLINE_MS: u64 = 3_600_000;
/// How long the copy may take to settle. After that, the trial continues with the unsettled copy.
const SETTLE_TIMEOUT: Millis = Millis(600_000);
/// The most resources whose failure is suggested.
const MAX_FAILED_RESOURCES: usize = 8;

/// How a role starts in a simulated copy of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleTrial {
    /// The node that owns the role.
    pub node: String,
    /// From the first call of Online until the last resource is online; `None` if one that is
    /// needed stays down.
    pub total_ms: Option<u64>,
    /// In the order in which they are called.
    pub resources: Vec<ResourceStart>,
    /// What to forecast next, with the same setup.
    pub faults: Vec<SuggestedFault>,
    /// The copy's conditions with the start times that were used here, for those forecasts.
    pub conditions: Conditions,
    /// Sentences: the faults that are in force.
    pub assumed: Vec<String>,
}

/// The start of one resource. Times are in ms after the first call of Online.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ResourceStart {
    pub name: String,
    pub resource_type: String,
    /// `waits for A or B`, or why it is not online.
    pub text: String,
    /// `None`: it is never called.
    pub called_ms: Option<u64>,
    /// `None`: it does not come online.
    pub online_ms: Option<u64>,
    /// The simulated duration of the resource's Online call.
    pub takes_ms: u64,
    pub source: TimeSource,
}

/// Where a start time comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum TimeSource {
    /// This resource's latest start.
    Measured,
    /// The median of the other resources of its type.
    SameType,
    /// The user's guess, or [`GUESSED_ONLINE_MS`].
    Guessed,
}

/// A question for a forecast.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SuggestedFault {
    /// `n2 dies`.
    pub title: String,
    pub lines: Vec<String>,
}

/// Runs the scenario lines of a draft on a copy, then stops the role and starts it while watching.
/// `guesses` has start times in ms by the names of resources.
///
/// # Errors
/// If the copy refuses a line, or has no such role afterwards.
pub fn try_role(
    copy: &ClusterCopy,
    setup: &[String],
    role: &str,
    guesses: &BTreeMap<String, u64>,
) -> Result<RoleTrial, ForecastError> {
    let missing = || ForecastError::Line {
        line: role.to_owned(),
        problem: "the copy has no such role".to_owned(),
    };
    let state = stopped_role(copy, setup, role)?.cluster_state().ok_or_else(missing)?;
    let group = state.find_group(role).ok_or_else(missing)?.id;

    let mut conditions = copy.conditions.clone();
    let mut times: BTreeMap<Guid, (u64, TimeSource)> = BTreeMap::new();
    for resource in state.resources_of(group) {
        let (samples, source) = start_times(copy, resource, guesses);
        times.insert(resource.id, (samples[0], source));
        let entry = conditions.resources.entry(resource.config.name.clone()).or_default();
        entry.online_ms = samples;
        entry.is_estimate = source != TimeSource::Measured;
    }

    // A simulated resource keeps the first times that it is given, so the new times need a new
    // copy.
    let mut runner =
        stopped_role(&ClusterCopy { conditions: conditions.clone(), ..copy.clone() }, setup, role)?;
    runner.capture_notices();
    execute(&mut runner, &format!("online {}", quote_name(role)))?;
    settle(&mut runner);

    let changes: Vec<(Guid, ResourceState, Time)> = (runner.take_notices().iter())
        .filter_map(|captured| {
            let Some(Change::Resource { resource, to, .. }) = captured.notice.change else {
                return None;
            };
            times.contains_key(&resource).then_some((resource, to, captured.notice.at))
        })
        .collect();
    let state = runner.cluster_state().ok_or_else(missing)?;

    let began = changes
        .iter()
        .filter(|(_, entered, _)| *entered == ResourceState::OnlineCallIssued)
        .map(|(_, _, at)| *at)
        .min();
    let ms_until = |id: Guid, to: ResourceState| {
        let at = changes
            .iter()
            .filter(|(resource, entered, _)| *resource == id && *entered == to)
            .map(|(_, _, at)| *at)
            .min()?;
        Some(at.since(began?).0)
    };

    let describe_start = |resource: &Resource| {
        let (takes_ms, source) =
            times.get(&resource.id).copied().unwrap_or((0, TimeSource::Guessed));
        ResourceStart {
            name: resource.config.name.clone(),
            resource_type: resource.config.type_name.clone(),
            text: describe_wait(&state, resource),
            called_ms: ms_until(resource.id, ResourceState::OnlineCallIssued),
            online_ms: ms_until(resource.id, ResourceState::Online)
                .filter(|_| resource.state == ResourceState::Online),
            takes_ms,
            source,
        }
    };
    let mut resources: Vec<ResourceStart> = state.resources_of(group).map(describe_start).collect();
    resources.sort_by_key(|each| (each.called_ms.unwrap_or(u64::MAX), each.online_ms));

    let unused = state.unused_alternatives(group);
    let is_online = state
        .resources_of(group)
        .all(|each| each.state == ResourceState::Online || unused.contains(&each.id));
    let node =
        state.groups.get(&group).map(|group| state.node_name(group.owner)).ok_or_else(missing)?;
    Ok(RoleTrial {
        total_ms: resources.iter().filter_map(|each| each.online_ms).max().filter(|_| is_online),
        faults: if is_online { suggest_faults(&state, &node, &resources) } else { Vec::new() },
        assumed: assumptions::assumed(copy, &[]),
        node,
        resources,
        conditions,
    })
}

/// A copy in which the draft has been applied, and the role is offline.
fn stopped_role(
    copy: &ClusterCopy,
    setup: &[String],
    role: &str,
) -> Result<SimRunner, ForecastError> {
    // Every trial uses the same seed, 1.
    let mut runner = SimRunner::from_copy(copy.world(1));
    for line in setup {
        execute(&mut runner, line)?;
        if let (Some(state), Some(world)) = (runner.cluster_state(), runner.world_mut()) {
            for resource in state.resources.values() {
                world.set_call_times(resource, &copy.conditions);
            }
        }
    }

    settle(&mut runner);
    execute(&mut runner, &format!("offline {}", quote_name(role)))?;
    settle(&mut runner);
    Ok(runner)
}

fn execute(runner: &mut SimRunner, line: &str) -> Result<(), ForecastError> {
    let error = |problem: String| ForecastError::Line { line: line.to_owned(), problem };
    let steps =
        scenario::parse_steps(line, runner.names()).map_err(|failure| error(failure.text))?;
    for step in steps {
        match step.kind {
            StepKind::Action(Action::Operation(operation)) => {
                let response = runner.execute(&operation, line);
                let response = response.map_err(|problem| error(problem.to_string()))?;
                response.map_err(|refusal| error(refusal.to_string()))?;
            }
            // As in the service, the next command of a draft runs whatever the verdict.
            StepKind::Until { condition: Condition::Finished, timeout } => {
                let _ = runner.wait(&Condition::Finished, timeout);
            }
            _ => return Err(error("a draft can contain only commands".to_owned())),
        }
    }
    Ok(())
}

fn settle(runner: &mut SimRunner) {
    let _ = runner.wait(&Condition::Settled, SETTLE_TIMEOUT);
}

/// The durations to simulate for a resource's Online, in ms, and their source. The list is never
/// empty.
fn start_times(
    copy: &ClusterCopy,
    resource: &Resource,
    guesses: &BTreeMap<String, u64>,
) -> (Vec<u64>, TimeSource) {
    let measured = |existing: &Resource| {
        let known = copy.conditions.resources.get(&existing.config.name)?;
        Some(known.online_ms.clone()).filter(|samples| !samples.is_empty())
    };
    if let Some(samples) = copy.state.resources.get(&resource.id).and_then(measured) {
        return (samples, TimeSource::Measured);
    }

    // The witness is not comparable, because its start time is the duration of an arbitration.
    let is_alike = |other: &&Resource| {
        same(&other.config.type_name, &resource.config.type_name)
            && !copy.state.is_quorum_resource(other.id)
    };
    // A start of a disk may include the wait for a reservation, which the copy adds by itself.
    let typical = |samples: Vec<u64>| match device_kind(resource) {
        Some(_) => samples.iter().copied().min().unwrap_or(0),
        None => samples[0],
    };
    let mut same_type_times: Vec<u64> =
        copy.state.resources.values().filter(is_alike).filter_map(measured).map(typical).collect();
    same_type_times.sort_unstable();

    match (guesses.get(&resource.config.name), same_type_times.get(same_type_times.len() / 2)) {
        (Some(guess), _) => (vec![MAX_ONLINE_MS.min(*guess)], TimeSource::Guessed),
        (None, Some(median)) => (vec![*median], TimeSource::SameType),
        (None, None) => (vec![GUESSED_ONLINE_MS], TimeSource::Guessed),
    }
}

fn describe_wait(state: &ClusterState, resource: &Resource) -> String {
    if resource.state != ResourceState::Online {
        let cause = resource.last_cause.as_ref().map(|cause| format!("fails: {cause}"));
        return cause
            .or_else(|| state.waiting_reasons(resource).into_iter().next())
            .unwrap_or_else(|| "stays offline".to_owned());
    }

    let describe_set = |set: &Vec<Guid>| {
        let names: Vec<String> = set.iter().map(|id| state.resource_name(*id)).collect();
        let is_bracketed = names.len() > 1 && resource.config.dependencies.sets().len() > 1;
        if is_bracketed { format!("({})", list(&names, "or")) } else { list(&names, "or") }
    };
    let sets: Vec<String> = resource.config.dependencies.sets().iter().map(describe_set).collect();
    if sets.is_empty() {
        "has no dependencies".to_owned()
    } else {
        format!("waits for {}", list(&sets, "and"))
    }
}

/// Suggests faults of `owner`, the node that runs the role, and then failures of the role's online
/// resources. The loss of a second node is suggested only if exactly two other nodes are up.
fn suggest_faults(
    state: &ClusterState,
    owner: &str,
    resources: &[ResourceStart],
) -> Vec<SuggestedFault> {
    let fault = |title: String, lines: Vec<String>| SuggestedFault { title, lines };
    let kill = format!("kill {}", quote_name(owner));
    let mut faults = vec![fault(format!("{owner} dies"), vec![kill.clone()])];

    let others = state
        .nodes
        .values()
        .filter(|node| node.state == NodeState::Up && node.config.name != owner);
    let others: Vec<&String> = others.map(|node| &node.config.name).collect();
    if !others.is_empty() {
        let cuts =
            others.iter().map(|other| format!("cut {} {}", quote_name(owner), quote_name(other)));
        faults.push(fault(format!("{owner} is cut off"), cuts.collect()));
    }

    if let [one, other] = others.as_slice() {
        for next in [one, other] {
            let lines = vec![
                kill.clone(),
                "until settled".to_owned(),
                format!("kill {}", quote_name(next)),
            ];
            faults.push(fault(format!("{owner} dies, then {next}"), lines));
        }
    }

    let running: Vec<&String> =
        resources.iter().filter(|each| each.online_ms.is_some()).map(|each| &each.name).collect();
    for name in running.iter().take(MAX_FAILED_RESOURCES) {
        faults.push(fault(format!("{name} fails"), vec![format!("fail {}", quote_name(name))]));
    }

    // The scenario language cannot make a device's Online fail, so devices are skipped.
    if let Some(last) =
        running.iter().rfind(|name| state.find_resource(name).and_then(device_kind).is_none())
    {
        let lines = vec![
            format!("{} fails online", quote_name(last)),
            format!("fail {}", quote_name(last)),
        ];
        faults.push(fault(format!("{last} keeps failing"), lines));
    }
    faults
}
