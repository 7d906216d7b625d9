//! Runs a question in one world, and reads from its history what clients would notice. Forecasts,
//! sweeps and validation all use this.
//!
//! A question is a list of faults and operations, written as scenario lines. A world is one
//! simulated copy of the cluster, and has settled when no operation is in progress.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::{Guid, Millis, Refusal, RequestError, Time};
use wolfden_engine::Engine;
use wolfden_engine::state::{ClusterState, DrainStatus, GroupState, ResourceState};
use wolfden_history::{Availability, Incident, RoleStatus};
use wolfden_sim::scenario::script::{Action, Condition, Moment, Step, StepKind};
use wolfden_sim::scenario::{self, Runner, SimRunner};
use wolfden_sim::world::World;
use wolfden_sim::world::outages::GroupOutage;
use wolfden_sim::world::settle::POLL_INTERVAL;
use wolfden_view::simulation::Conditions;
use wolfden_view::wait::{NodeStatus, Pending, timeout_error};

use super::verdict::{had_split_brain, is_consequence};
use super::{Cause, ForecastError, OutageSample, Question};
use crate::sweep::{self, ClusterStatus};

/// How long the copy is watched before the question.
const LEAD_MS: u64 = 200;
/// The longest `wait` in a question.
const MAX_WAIT: Millis = Millis(3_600_000);

/// What one run has shown.
pub(crate) struct RunResult {
    pub(super) had_quorum: bool,
    pub(super) has_quorum: bool,
    /// For some time no node could run anything.
    pub(super) was_interrupted: bool,
    pub(super) waits: Waits,
    /// Of the roles that have come back, the one with the longest downtime.
    pub(super) longest_outage: Option<GroupOutage>,
    /// What was still pending at the time limit.
    pub(crate) pending: Option<Pending>,
    /// The time from the question to the last change.
    pub(crate) duration_ms: u64,
    pub(crate) after: ClusterStatus,
    /// The outages of the groups that were online before the question, except the core groups.
    pub(crate) outages: Vec<GroupOutage>,
    /// In the end, links between nodes are cut.
    pub(super) has_cut_links: bool,
    /// The node that owned the witness before the question, if it still holds it in the end.
    pub(super) witness_defender: Option<String>,
    pub(super) cause: Option<Cause>,
    pub(super) refusal: Option<String>,
    /// A sentence for each line with `--wait` that has failed.
    pub(super) failures: Vec<String>,
    /// The nodes whose drain has failed meanwhile.
    pub(super) undrained: Vec<String>,
    /// The nodes that had quorum, and in the end run without it.
    pub(super) dropped_out: Vec<String>,
    /// The nodes that had no quorum or were down, and in the end run without quorum.
    pub(super) kept_out: Vec<String>,
    /// The nodes that in the end run in quarantine.
    pub(super) quarantined: Vec<String>,
    /// The nodes that in the end run without having heard of a forced quorum, and are allowed to
    /// form a cluster.
    pub(super) unaware_of_force: Vec<String>,
    /// At some time, two sides had quorum or a role ran on two nodes.
    pub(super) has_split_brain: bool,
    /// The state of the copy before the question.
    pub(super) state_before: Option<ClusterState>,
    /// The groups that have or had resources, by name.
    pub(super) groups: BTreeMap<String, GroupResult>,
}

pub(super) struct GroupResult {
    /// From the question to the end of the run.
    pub(super) availability: Availability,
    /// `None` unless it served before the question, and was interrupted.
    pub(super) outage: Option<OutageSample>,
    /// Its state in the end; `None` if it was deleted.
    pub(super) state: Option<GroupState>,
    /// The run reached its time limit while the cluster was still changing.
    pub(super) is_unsettled: bool,
    /// At the end of the run, at least one of the group's resources should be online.
    pub(super) is_wanted: bool,
    /// One of the group's resources had failed before the question.
    pub(super) had_failed: bool,
    /// The group had failed with some resources still online, and in the end none of them runs.
    pub(super) has_lost_the_rest: bool,
    /// The run ended before the scheduled retry of one of the group's failed resources.
    pub(super) is_retry_scheduled: bool,
    /// After a cluster start, the group waited for its preferred node until the delay expired.
    pub(super) has_waited: bool,
    /// Why the cluster does not start the group at the end of the run, as a clause.
    pub(super) obstacle: Option<String>,
    /// It is a core group or a shared volume.
    pub(super) is_system: bool,
    pub(super) resources: Vec<String>,
}

impl GroupResult {
    /// Whether the question makes a difference to its clients, or is meant to.
    pub(super) fn is_affected(&self) -> bool {
        let Availability { before, changes, .. } = &self.availability;
        let was_up = before.as_ref().is_some_and(|span| span.state.is_up());
        let has_new_failure = self.state == Some(GroupState::Failed) && !self.had_failed;
        self.availability.from_node() != self.availability.to_node()
            || (!changes.is_empty() && (was_up || self.is_wanted))
            || has_new_failure
            || self.has_lost_the_rest
            || self.availability.is_split()
    }

    fn to_outage(&self, name: &str, asked_at: Time) -> GroupOutage {
        let availability = &self.availability;
        let lengths = availability.interruptions.iter().map(|period| period.end - period.start);
        GroupOutage {
            name: name.to_owned(),
            was_online: availability.from_node().is_some(),
            total_ms: availability.downtime_ms(),
            longest_ms: lengths.max().unwrap_or(0),
            count: availability.interruptions.len() as u64,
            is_down: availability.to_node().is_none(),
            two_owners_ms: availability.two_owners_ms,
            has_two_owners: !availability.after.also_on.is_empty(),
            first_down_ms: availability.interruptions.first().map(|first| first.start - asked_at.0),
            node: availability.to_node().cloned(),
            ..GroupOutage::default()
        }
    }
}

/// The waits in a run that its reader may not expect.
#[derive(Clone, Copy, Default)]
pub(super) struct Waits {
    /// The longest time for which groups stayed with a node that was down but not fenced.
    pub(super) fence_ms: u64,
    fence_wait_since: Option<Time>,
    /// Some service has stopped after losing quorum.
    pub(super) has_service_stopped: bool,
}

impl Waits {
    fn observe(&mut self, world: &World) {
        let mut engines = world.machines().values().filter_map(|machine| machine.engine.as_ref());
        self.has_service_stopped |= engines.any(|engine| engine.restart_time().is_some());

        let is_waiting = world.quorate_state().is_some_and(|state| {
            let mut unfenced = state.nodes.values().filter(|node| !node.fenced);
            unfenced.any(|node| {
                state
                    .groups
                    .values()
                    .any(|group| group.owner == node.id && !group.resources.is_empty())
            })
        });
        if is_waiting {
            self.fence_wait_since.get_or_insert(world.now());
        } else if let Some(since) = self.fence_wait_since.take() {
            self.fence_ms = self.fence_ms.max(world.now().since(since).0);
        }
    }
}

struct ForecastRunner<'a> {
    runner: SimRunner,
    conditions: &'a Conditions,
    was_interrupted: bool,
    last_change: Time,
    waits: Waits,
    /// The groups that have waited until the end of ClusterGroupWaitDelay.
    waited: BTreeSet<Guid>,
    failures: Vec<String>,
}

/// Runs the question until the cluster settles. `conditions` supplies the call times of resources
/// that the question creates.
pub(crate) fn run_question(
    world: World,
    conditions: &Conditions,
    question: &Question,
) -> Result<RunResult, ForecastError> {
    let mut runner = ForecastRunner {
        runner: SimRunner::from_copy(world),
        conditions,
        was_interrupted: false,
        last_change: Time(0),
        waits: Waits::default(),
        waited: BTreeSet::new(),
        failures: Vec::new(),
    };

    for line in &question.setup {
        if let Some(problem) = runner.run_line(line)? {
            return Err(ForecastError::Line { line: line.clone(), problem });
        }
    }
    if !question.setup.is_empty() {
        runner.settle();
    }
    runner.was_interrupted = false;
    runner.waits = Waits::default();
    runner.failures.clear();

    let world = runner.world();
    world.record_history();
    // Existing conditions must not look like consequences of the question.
    world.run_for(LEAD_MS);

    world.measure_outages();
    let asked_at = world.now();
    let had_quorum = sweep::has_quorum(world);
    let state_before = world.newest_state().cloned();
    let had_lease = responsive_nodes(world, true);

    let mut refusal = None;
    for line in question.lines.iter().filter(|line| !line.trim().is_empty()) {
        refusal = runner.run_line(line)?;
        if refusal.is_some() {
            break;
        }
    }
    let pending = runner.settle();

    let waited = std::mem::take(&mut runner.waited);
    let failures = std::mem::take(&mut runner.failures);
    let waits = runner.waits;
    let was_interrupted = had_quorum && runner.was_interrupted;
    let duration_ms = runner.last_change.since(asked_at).0;
    let world = runner.world();
    let has_quorum = sweep::has_quorum(world);
    let history = world.history().expect("it is being recorded");
    let mut groups = BTreeMap::new();
    let mut outages = Vec::new();
    for lane in &history.roles {
        let has_resources = lane
            .spans
            .iter()
            .any(|span| !matches!(span.state, RoleStatus::Empty | RoleStatus::Deleted));
        let Some(availability) =
            lane.availability(asked_at.0, history.to).filter(|_| has_resources)
        else {
            continue;
        };

        let name = lane.name.clone();
        let first_interruption =
            availability.interruptions.first().filter(|_| availability.from_node().is_some());
        let outage = first_interruption.map(|first| OutageSample {
            start_ms: first.start - asked_at.0,
            length_ms: availability.to_node().map(|_| availability.downtime_ms()),
            node: availability.to_node().cloned(),
        });

        let state = match world.newest_state() {
            Some(state) => {
                state.find_group(&name).map(|group| state.displayed_group_state(group.id))
            }
            None => Some(GroupState::Offline),
        };
        let resources =
            state_before.as_ref().map(|state| resource_names(state, &name)).unwrap_or_default();
        let had_failed = state_before.as_ref().is_some_and(|state| has_failed(state, &name));
        let group_before = state_before.as_ref().and_then(|state| state.find_group(&name));
        let has_lost_the_rest = had_failed
            && state_before.as_ref().zip(group_before).is_some_and(|(state, group)| {
                state.resources_of(group.id).any(|each| each.state == ResourceState::Online)
                    && !group.resources.iter().any(|id| is_running(world, id))
            });
        let is_core = group_before.is_some_and(|g| g.is_core() || g.is_available_storage());

        let group =
            world.newest_state().and_then(|state| Some((state, state.find_group(&name)?.id)));
        let is_wanted = group
            .is_some_and(|(state, id)| state.resources_of(id).any(|each| state.is_wanted(each)));
        let obstacle = match group {
            Some((state, id)) if has_quorum && is_wanted => {
                state.group_offline_reasons(id).into_iter().next()
            }
            _ => None,
        };
        let is_retry_scheduled = has_quorum
            && group.is_some_and(|(state, id)| {
                state.resources_of(id).any(|resource| resource.retry_at.is_some())
            });
        let has_waited = group.is_some_and(|(_, id)| waited.contains(&id));

        let result = GroupResult {
            availability,
            outage,
            state,
            is_unsettled: pending.is_some(),
            is_wanted,
            had_failed,
            has_lost_the_rest,
            is_retry_scheduled,
            has_waited,
            obstacle,
            is_system: lane.is_system,
            resources,
        };
        if result.availability.from_node().is_some() && !is_core {
            outages.push(result.to_outage(&name, asked_at));
        }
        groups.insert(name, result);
    }

    let failed_before = failed_drains(state_before.as_ref());
    let mut undrained = failed_drains(world.newest_state());
    undrained.retain(|node| !failed_before.contains(node));
    let quarantined = quarantined_nodes(world);
    let (dropped_out, kept_out) = responsive_nodes(world, false)
        .into_iter()
        .filter(|node| !quarantined.contains(node))
        .partition(|node| had_lease.contains(node));
    let cause = only_cause(&history.incidents, asked_at);
    let measured = world.outages().groups.into_iter();
    let returned = measured.filter(|group| group.was_online && !group.is_down);

    Ok(RunResult {
        had_quorum,
        has_quorum,
        was_interrupted,
        waits,
        longest_outage: returned.max_by_key(|group| group.total_ms),
        pending,
        duration_ms,
        after: sweep::cluster_status(world),
        outages,
        has_cut_links: !world.faults().links.is_empty(),
        witness_defender: state_before.as_ref().and_then(|state| witness_defender(world, state)),
        cause,
        refusal,
        failures,
        undrained,
        dropped_out,
        kept_out,
        quarantined,
        unaware_of_force: nodes_unaware_of_force(world),
        has_split_brain: had_split_brain(&history, asked_at.0, history.to),
        state_before,
        groups,
    })
}

impl ForecastRunner<'_> {
    fn world(&mut self) -> &mut World {
        self.runner.world_mut().expect("the runner was made from a world")
    }

    /// Returns the cluster's refusal, if there is one.
    fn run_line(&mut self, line: &str) -> Result<Option<String>, ForecastError> {
        let steps = scenario::parse_steps(line, self.runner.names()).map_err(|failure| {
            ForecastError::Line { line: line.to_owned(), problem: failure.text }
        })?;
        for step in steps {
            if let Some(refusal) = self.run_step(line, step.kind)? {
                return Ok(Some(refusal));
            }
        }
        Ok(None)
    }

    /// Runs one step that was parsed from `line`. Returns a message if the cluster refuses the
    /// step's operation or its outcome is unknown, and an error if the step cannot be run.
    fn run_step(&mut self, line: &str, kind: StepKind) -> Result<Option<String>, ForecastError> {
        let error = |problem: String| ForecastError::Line { line: line.to_owned(), problem };
        if let StepKind::Action(Action::Operation(operation)) = &kind {
            match self
                .runner
                .execute(operation, line)
                .map_err(|problem| error(problem.to_string()))?
            {
                Ok(()) => {}
                Err(RequestError::Refused(refusal)) => return Ok(Some(refusal.message)),
                Err(RequestError::Unknown(reason)) => return Ok(Some(reason)),
            }
        } else if let StepKind::Advance(moment) = kind {
            match moment {
                Moment::After(span) if span <= MAX_WAIT => self.wait(span),
                _ => {
                    return Err(error(
                        "use 'wait SPAN' to advance time by up to one hour".to_owned(),
                    ));
                }
            }
        } else if matches!(kind, StepKind::Until { condition: Condition::Settled, .. }) {
            self.settle();
        } else if let StepKind::Until { condition: Condition::Finished, timeout } = kind {
            if let Some(failure) = self.finish_command(timeout) {
                self.failures.push(format!("`{line}` fails: {failure}."));
            }
        } else {
            let step = Step { line: 1, text: line.to_owned(), kind };
            scenario::run_step(&step, &mut self.runner)
                .map_err(|problem| error(problem.to_string()))?;
            self.runner.end().map_err(|problem| error(format!("{problem:#}")))?;
        }

        // The step may have created resources, which need their call times.
        let conditions = self.conditions;
        let world = self.world();
        if let Some(state) = world.newest_state().cloned() {
            for resource in state.resources.values() {
                world.set_call_times(resource, conditions);
            }
        }
        Ok(None)
    }

    fn wait(&mut self, span: Millis) {
        let world = self.runner.world_mut().expect("the runner was made from a world");
        world.run_until(world.now() + span, |world| {
            self.was_interrupted |= !may_run_resources(world);
            self.waits.observe(world);
        });
        world.take_observations();
    }

    /// Runs until the last command or fault has finished, as `--wait` does. Returns its failure.
    fn finish_command(&mut self, timeout: Millis) -> Option<Refusal> {
        let wait = self.runner.last_wait()?.clone();
        let deadline = self.world().now() + timeout;
        while self.world().is_pending(&wait) && self.world().now() < deadline {
            self.wait(POLL_INTERVAL);
        }

        let progress = self.world().progress(&wait);
        if progress.waiting_for.is_empty() {
            return progress.failure;
        }
        Some(timeout_error(timeout.0 / 1000, &progress.waiting_for))
    }

    /// Runs until the cluster settles. If the time limit comes first, returns what is pending.
    fn settle(&mut self) -> Option<Pending> {
        let world = self.runner.world_mut().expect("the runner was made from a world");
        let mut waiting: Vec<Guid> = Vec::new();
        let mut wait_until = None;
        let result = world.settle_observed(&mut |world| {
            self.was_interrupted |= !may_run_resources(world);
            self.waits.observe(world);
            let Some(state) = world.quorate_state() else { return };
            if wait_until.is_some_and(|until| state.at >= until) {
                self.waited.extend(&waiting);
            }
            wait_until = state.cold_start.wait_until;
            waiting = state.cold_start.waiting.iter().copied().collect();
        });

        self.last_change = *result.as_ref().unwrap_or(&world.now());
        result.err()
    }
}

/// The names of the responsive nodes that hold a lease or, if `has_lease` is false, hold none.
fn responsive_nodes(world: &World, has_lease: bool) -> Vec<String> {
    let machines = world
        .machines()
        .values()
        .filter(|m| m.is_responsive() && m.holds_lease(world.now()) == has_lease);
    machines.map(|machine| machine.name.clone()).collect()
}

/// The names of the responsive nodes that are in quarantine.
fn quarantined_nodes(world: &World) -> Vec<String> {
    let Some(state) = world.quorate_state() else { return Vec::new() };
    let machines =
        world.machines().values().filter(|m| m.is_responsive() && state.is_quarantined(m.id));
    machines.map(|machine| machine.name.clone()).collect()
}

/// The names of the responsive nodes that may form a cluster from an older lineage.
fn nodes_unaware_of_force(world: &World) -> Vec<String> {
    let newest = world.machines().values().map(|machine| machine.lineage).max();
    let mut names = Vec::new();
    for machine in world.machines().values().filter(|m| Some(m.lineage) < newest) {
        if let Some(engine) = &machine.engine
            && machine.is_responsive()
            && !NodeStatus::of(engine, machine.clock(world.now())).cannot_form
        {
            names.push(machine.name.clone());
        }
    }
    names
}

/// The node that owned the witness in `before`, if it has quorum and still holds the witness.
fn witness_defender(world: &World, before: &ClusterState) -> Option<String> {
    let owner = before.quorum_owner()?;
    let state = world.quorate_state()?;
    let is_held = state.quorum_owner() == Some(owner)
        && state.quorum_resource()?.state == ResourceState::Online;
    is_held.then(|| state.node_name(owner))
}

fn is_running(world: &World, resource: &Guid) -> bool {
    let mut instances = world.machines().values().filter_map(|m| m.instances.get(resource));
    instances.any(|instance| instance.is_running)
}

fn has_failed(state: &ClusterState, group: &str) -> bool {
    state.find_group(group).is_some_and(|group| state.group_state(group.id) == GroupState::Failed)
}

/// The nodes whose drain has failed.
fn failed_drains(state: Option<&ClusterState>) -> Vec<String> {
    let nodes = state.into_iter().flat_map(|state| state.nodes.values());
    nodes
        .filter(|node| node.paused && node.drain == DrainStatus::Failed)
        .map(|node| node.config.name.clone())
        .collect()
}

/// The cause of the first incident from `since` on; `None` if an independent incident follows.
fn only_cause(incidents: &[Incident], since: Time) -> Option<Cause> {
    let mut incidents = incidents.iter().filter(|incident| incident.from >= since.0);
    let first = incidents.next()?;
    incidents.all(is_consequence).then(|| Cause::of(first))
}

/// Whether some node holds a lease or is in its grace period.
fn may_run_resources(world: &World) -> bool {
    world.machines().values().filter(|machine| machine.is_responsive()).any(|machine| {
        let is_in_grace = |engine: &Engine| {
            engine.runs_until().is_some_and(|until| until > machine.clock(world.now()))
        };
        machine.holds_lease(world.now()) || machine.engine.as_ref().is_some_and(is_in_grace)
    })
}

fn resource_names(state: &ClusterState, group: &str) -> Vec<String> {
    let resources = state.find_group(group).into_iter().flat_map(|group| &group.resources);
    resources.map(|id| state.resource_name(*id)).collect()
}
