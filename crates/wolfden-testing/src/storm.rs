//! Storms: faults and requests generated from a seed, for the cluster and the resources of a test.
//!
//! Each action is a scenario line, so a storm that fails is printed as a scenario. The simulator
//! checks its invariants after every step, and crashes and forbidden calls fail the test as usual.
//! Afterwards everything is restored, and what was online must come online again and pass its
//! health checks.

use std::ops::RangeInclusive;
use std::time::Duration;

use wolfden_api::{Millis, Operation};
use wolfden_sim::arbitration::{self, CallFault};
use wolfden_sim::rng::Rng;
use wolfden_sim::scenario::quote_name;
use wolfden_sim::scenario::script::{Action, Condition, Moment, StepKind};
use wolfden_sim::scenario::{Runner, SimError, parse_line};

use crate::error::StepError;
use crate::scenario::LibraryRunner;
use crate::{Cluster, WITHIN};

/// Names the one seed that [`seeds`] yields.
const SEED_VARIABLE: &str = "WOLFDEN_SEED";
/// Faults and requests in a storm.
const ACTIONS: u32 = 24;
/// Half of the pauses are at most this long, so that a fault overlaps the effects of the previous
/// fault.
const MAX_SHORT_PAUSE_MS: u64 = 1_500;
/// The limit of the other pauses, which is long enough for the cluster to declare a node down and
/// take over its disk.
const MAX_LONG_PAUSE_MS: u64 = 30_000;
/// How often a resource is asked to come online afterwards: the storm may have used up its
/// restarts.
const ONLINE_ATTEMPTS: u32 = 3;
/// How long a recovered resource must stay online: two rounds of IsAlive, at the default interval.
const OBSERVATION: Duration = Duration::from_secs(125);
/// The event "Cluster resource failed".
const RESOURCE_FAILED: u32 = 1069;

/// The seeds from 1 to `count`, or only the one in the environment variable `WOLFDEN_SEED`, to
/// repeat a storm.
///
/// # Panics
/// If that variable is not a number.
#[must_use]
pub fn seeds(count: u64) -> RangeInclusive<u64> {
    let Ok(text) = std::env::var(SEED_VARIABLE) else { return 1..=count };
    let seed = text
        .parse()
        .unwrap_or_else(|_| panic!("{SEED_VARIABLE} is {text:?}; set it to the number of a seed"));
    seed..=seed
}

impl Cluster {
    /// Injects random faults generated from `seed`. For several minutes, nodes lose power, freeze
    /// and stop, links and storage are cut, monitors are killed, entry points fail, and groups are
    /// moved and restarted. Then everything is restored, and injected faults are cleared. Fails
    /// unless every resource that was online before comes online again and stays online. If no
    /// resource of the types under test is online, their groups are brought online first.
    ///
    /// The same seed gives the same storm in the same cluster. See [`seeds`].
    #[track_caller]
    pub fn storm(&mut self, seed: u64) {
        self.storm_with(seed, |_| {});
    }

    /// Like [`Cluster::storm`], but calls `check` after every action and at the end. Panic in
    /// `check` to fail the test.
    #[track_caller]
    pub fn storm_with(&mut self, seed: u64, mut check: impl FnMut(&mut Cluster)) {
        if let Err(error) = run(self, seed, &mut check) {
            self.fail(error);
        }
    }
}

struct Storm<'a> {
    cluster: &'a mut Cluster,
    seed: u64,
    rng: Rng,
    /// The resources that run a library, each with its group.
    targets: Vec<(String, String)>,
    /// The lines so far.
    script: Vec<String>,
}

/// Runs one storm: injects faults, restores everything and checks that the resources recover,
/// calling `check` after every action and at the end. An error during the storm includes the seed
/// and the scenario lines so far.
pub(crate) fn run(
    cluster: &mut Cluster,
    seed: u64,
    check: &mut dyn FnMut(&mut Cluster),
) -> Result<(), StepError> {
    if cluster.world().newest_state().is_none() {
        return Err(SimError::NoNodeRuns.into());
    }

    let state = cluster.cluster_state();
    let hosted = state
        .resources
        .values()
        .filter(|resource| cluster.hosted_id(&resource.config.name).is_some());
    let targets = hosted
        .filter_map(|resource| {
            Some((
                resource.config.name.clone(),
                state.groups.get(&resource.group)?.config.name.clone(),
            ))
        })
        .collect();

    let mut storm = Storm { cluster, seed, rng: Rng::new(seed), targets, script: Vec::new() };
    let result = storm.begin().and_then(|online| {
        storm.inject_faults(check)?;
        storm.restore()?;
        storm.check_recovery(&online)?;
        Ok(storm.cluster.runner.end()?)
    });
    result.map_err(|error| StepError::Storm {
        seed,
        error: Box::new(error),
        script: storm.script.join("\n"),
    })?;

    check(storm.cluster);
    Ok(())
}

impl Storm<'_> {
    /// Brings the groups under test online if no resource under test is online. Returns the
    /// resources that must be online again after the storm.
    fn begin(&mut self) -> Result<Vec<String>, StepError> {
        self.settle()?;
        if !self.is_any_target_online() {
            for (_, group) in self.targets.clone() {
                self.run_line(&format!("online {group:?}"))?;
            }
            self.settle()?;
        }
        if !self.is_any_target_online() && !self.cluster.world().has_custom_witness() {
            return Err(StepError::NothingOnline);
        }

        let names = self
            .cluster
            .cluster_state()
            .resources
            .values()
            .map(|resource| resource.config.name.clone());
        Ok(names.filter(|name| self.cluster.state(name) == "Online").collect())
    }

    fn is_any_target_online(&self) -> bool {
        self.targets.iter().any(|(resource, _)| self.cluster.state(resource) == "Online")
    }

    fn inject_faults(&mut self, check: &mut dyn FnMut(&mut Cluster)) -> Result<(), StepError> {
        // A node in quarantine would be unavailable for hours.
        self.run_line("set QuarantineThreshold 0")?;
        for _ in 0..ACTIONS {
            for line in self.next_lines() {
                self.run_line(&line)?;
            }

            let longest =
                if self.rng.chance_permille(500) { MAX_SHORT_PAUSE_MS } else { MAX_LONG_PAUSE_MS };
            let pause = self.rng.between(1, longest);
            self.run_line(&format!("after {pause}ms"))?;
            check(self.cluster);
        }
        Ok(())
    }

    /// Chooses the next action at random. Node faults prefer the owner of a resource under test.
    fn next_lines(&mut self) -> Vec<String> {
        let nodes = self.nodes(|_| true);
        let down = self.nodes(|node| node.engine.is_none());
        let frozen = self.nodes(|node| node.frozen);
        let other = self.pick(&nodes);
        let target = self.rng.pick(&self.targets).cloned();

        let owner = match &target {
            Some((resource, _)) if self.rng.chance_permille(700) => {
                Some(self.cluster.owner(resource))
            }
            _ => None,
        };
        let node = owner.filter(|owner| nodes.contains(owner)).unwrap_or_else(|| self.pick(&nodes));

        let has_custom_witness = self.cluster.world().has_custom_witness();
        let has_disks = has_custom_witness || !self.cluster.host.borrow().disks.is_empty();
        // One node always runs, so that the test can ask for states.
        let is_any_stopping = self.cluster.cluster_state().nodes.values().any(|node| node.leaving);
        let has_spare = nodes.len() > 2 && !is_any_stopping;

        // The width of each range is its weight. A choice that does not apply falls through to a
        // later arm.
        let line = match (self.rng.between(0, 19), target) {
            (0..=9, _) if !down.is_empty() => format!("start {}", self.pick(&down)),
            (0..=9, _) if !frozen.is_empty() => format!("thaw {}", self.pick(&frozen)),
            (0..=1, _) if down.len() + 1 < nodes.len() => format!("kill {node}"),
            (0..=3, _) => return vec![format!("kill {node}"), format!("start {node}")],
            (4, _) => format!("freeze service of {node}"),
            (5, _) if has_spare => format!("stop {node}"),
            (6, _) if node != other => format!("cut {node} {other}"),
            (7, _) if nodes.len() > 1 => {
                let rest: Vec<&str> =
                    nodes.iter().map(String::as_str).filter(|name| *name != node).collect();
                format!("partition {node} | {}", rest.join(" "))
            }
            (8, _) if has_disks => format!("cut storage of {node}"),
            (10..=11, Some((_, group))) => format!("move {group:?} to {other}"),
            (12, Some((resource, _))) => format!("kill monitor of {}", quote_name(&resource)),
            (13, Some((resource, _))) => {
                let entry = self.pick(&["Online", "Offline", "IsAlive"].map(str::to_owned));
                // Win32 error 31 is ERROR_GEN_FAILURE.
                format!("fault {} {entry} fail 31 once", quote_name(&resource))
            }
            (14, Some((resource, _))) => format!("fail {} on request", quote_name(&resource)),
            (15, Some((resource, group))) => {
                let resource = quote_name(&resource);
                return vec![format!("offline {resource} force"), format!("online {group:?}")];
            }
            (16, Some((_, group))) => format!("offline {group:?}"),
            (17..=18, Some((_, group))) => format!("online {group:?}"),
            _ if has_custom_witness && self.rng.chance_permille(600) => {
                self.next_call_fault(&other)
            }
            _ => "heal".to_owned(),
        };
        vec![line]
    }

    /// A fault for one of the next device calls of the witness on a node.
    fn next_call_fault(&mut self, node: &str) -> String {
        let fault = *self.rng.pick(&CallFault::ALL).expect("it is not empty");
        let call = *self.rng.pick(&[1, 2, 3]).expect("it is not empty");
        arbitration::Action::AtCall {
            calls: arbitration::Calls::nth(call),
            fault,
            ms: self.rng.between(1, MAX_LONG_PAUSE_MS),
        }
        .scenario_line(node)
    }

    fn restore(&mut self) -> Result<(), StepError> {
        self.run_line("heal")?;
        if self.cluster.world().has_custom_witness() {
            // Wait until the faults queued for the owner's next device calls are over.
            self.run_line(&format!("after {}ms", 4 * MAX_LONG_PAUSE_MS))?;
        }
        for (resource, _) in self.targets.clone() {
            self.run_line(&format!("{} works", quote_name(&resource)))?;
        }

        // Twice: a node that was draining stops only when the others are back.
        for _ in 0..2 {
            let thaws =
                self.nodes(|node| node.frozen).into_iter().map(|node| format!("thaw {node}"));
            let starts = self
                .nodes(|node| node.engine.is_none())
                .into_iter()
                .map(|node| format!("start {node}"));
            for line in thaws.chain(starts) {
                self.run_line(&line)?;
            }
            self.settle()?;
        }
        Ok(())
    }

    /// Brings `resources` back online in up to `ONLINE_ATTEMPTS` attempts, and then requires that
    /// no resource fails for the duration of `OBSERVATION`.
    fn check_recovery(&mut self, resources: &[String]) -> Result<(), StepError> {
        for _ in 0..ONLINE_ATTEMPTS {
            if self.first_not_online(resources).is_none() {
                break;
            }
            for resource in resources {
                let resource = self.cluster.resource_id(resource).into();
                // A refusal can be ignored, because the resource's state is checked below.
                let _ = self
                    .cluster
                    .runner
                    .request(Operation::OnlineResource { resource, options: Default::default() })?;
            }
            self.settle()?;
        }

        if let Some(resource) = self.first_not_online(resources) {
            let state = self.cluster.state(resource);
            let reason = self.cluster.reason(resource);
            return Err(StepError::NotRecovered {
                unmet: format!("'{resource}' stayed {state}: {reason}"),
            });
        }

        let failures = self.cluster.events(RESOURCE_FAILED);
        self.run_line(&format!("after {}s", OBSERVATION.as_secs()))?;
        if self.cluster.events(RESOURCE_FAILED) > failures {
            return Err(StepError::NotRecovered {
                unmet: "a resource came online, but then failed by itself".to_owned(),
            });
        }
        Ok(())
    }

    fn first_not_online<'r>(&self, resources: &'r [String]) -> Option<&'r String> {
        resources.iter().find(|resource| self.cluster.state(resource) != "Online")
    }

    fn settle(&mut self) -> Result<(), StepError> {
        self.script.push(format!("until settled within {}s", WITHIN.as_secs()));
        LibraryRunner::new(self.cluster).wait(&Condition::Settled, Millis(WITHIN.as_secs() * 1_000))
    }

    /// Runs a line. One that the cluster refuses, or that does not apply at this moment, becomes a
    /// comment.
    fn run_line(&mut self, line: &str) -> Result<(), StepError> {
        let step = parse_line(line, self.cluster.runner.names());
        self.script.push(line.to_owned());

        let mut runner = LibraryRunner::new(self.cluster);
        let took_effect = match step {
            Ok(StepKind::Advance(pause @ Moment::After(_))) => {
                runner.advance(pause).map(|()| true)?
            }
            Ok(StepKind::Action(Action::Operation(request))) => {
                runner.execute(&request, line)?.is_ok()
            }
            Ok(StepKind::Action(Action::Fault(fault))) => match runner.inject_fault(&fault, line) {
                Err(StepError::Simulator(SimError::NoMonitor { .. })) => false,
                result => result.map(|()| true)?,
            },
            other => unreachable!("a storm makes no line like {line:?}: {other:?}"),
        };

        if !took_effect && let Some(last) = self.script.last_mut() {
            last.insert_str(0, "# without effect: ");
        }
        Ok(())
    }

    fn nodes(&self, is_wanted: impl Fn(&wolfden_sim::machine::Machine) -> bool) -> Vec<String> {
        let machines =
            self.cluster.runner.world_ref().into_iter().flat_map(|world| world.machines().values());
        machines.filter(|machine| is_wanted(machine)).map(|machine| machine.name.clone()).collect()
    }

    fn pick(&mut self, names: &[String]) -> String {
        self.rng.pick(names).cloned().unwrap_or_default()
    }
}

impl Drop for Storm<'_> {
    /// Prints the storm if the test's own check panics, because that panic does not mention it.
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!(
                "in the storm with the seed {}, after:\n{}",
                self.seed,
                self.script.join("\n")
            );
        }
    }
}
