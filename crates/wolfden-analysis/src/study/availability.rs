//! Availability: the share of the time for which groups are online, while nodes, links, sites and
//! the witness fail and are repaired at given rates.
//!
//! A seed generates the same failures for every quorum model. Once the cluster has settled after a
//! failure or a repair, nothing happens until the next, so that time is counted without being
//! simulated. Quarantine is off: it would see the failures closer together than they are.

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, NodeId, Operation};
use wolfden_engine::quorum::NodeSet;
use wolfden_engine::state::properties::{self, common};
use wolfden_engine::state::{ClusterState, NodeState, ResourceState};
use wolfden_sim::fault::{DeviceFault, Fault, ServiceFault, SiteFault};
use wolfden_sim::rng::Rng;
use wolfden_sim::scenario::log_entry::format_seconds;
use wolfden_sim::scenario::{self, Failure};
use wolfden_sim::world::World;

use super::markov_chain::{Chain, State, Unit};
use super::parameters::Parameter;
use super::{Experiment, Point, Row, Seeds, Setting, Study, StudyError};
use crate::study::template::Template;
use crate::sweep::{Source, SweepError, layout_of};

/// A run begins with everything up, which is not typical. It is measured after this many times the
/// longest time to repair.
const WARM_UP_REPAIRS: u64 = 4;
/// A rare failure can cause nearly all the downtime. With fewer of them than this, the spread of
/// the runs says little about the error.
const MIN_FAILURES: u64 = 20;
/// How often per detection time a run checks whether the cluster has settled.
const POLLS_PER_DETECTION: u64 = 4;
/// A trial, which simulates only the beginning of a run, ends after about this many engine steps.
const TRIAL_STEPS: u64 = 100_000;
/// The exact availability is rounded to one part in this many, so that text represents it without
/// loss.
const EXACT_PRECISION: f64 = 1e12;

const LINKS_NOT_CALCULATED: &str = "A cluster has too many links for the Markov chain. Its \
    downtime includes only the link failures that occur in the runs.";

/// How long something works, and how long it takes to repair, on average. Both times are
/// exponentially distributed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rate {
    /// Mean time from a repair to the next failure, s. 0: it never fails.
    pub mtbf_s: u64,
    /// Mean time to repair, s.
    pub mttr_s: u64,
}

impl Rate {
    /// The long-run share of the time for which the component is down.
    pub(super) fn down_share(self) -> f64 {
        self.mttr_s as f64 / (self.mtbf_s as f64 + self.mttr_s as f64)
    }
}

/// What happens in each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The measured time.
    pub duration: Millis,
    /// The failure rate of each node.
    pub node: Rate,
    /// The failure rate of each link between two nodes.
    pub link: Rate,
    pub witness: Rate,
    /// The failure rate of each site, which takes its nodes and devices down with it.
    pub site: Rate,
    /// Time in which the cluster has settled is not simulated.
    pub skips_quiet_time: bool,
}

impl Plan {
    /// The rates of what can fail.
    fn rates(&self) -> impl Iterator<Item = Rate> {
        [self.node, self.link, self.witness, self.site].into_iter().filter(|rate| rate.mtbf_s > 0)
    }

    /// The number of runs in which each component is expected to fail [`MIN_FAILURES`] times.
    fn runs_needed(&self) -> Option<u64> {
        let longest_cycle_s = self.rates().map(|rate| rate.mtbf_s + rate.mttr_s).max()?;
        Some((MIN_FAILURES * longest_cycle_s * 1_000).div_ceil(self.duration.0.max(1)))
    }
}

impl Study {
    /// The availability of the groups that are online in these clusters.
    ///
    /// # Errors
    /// If the plan or a parameter is invalid, a cluster cannot be built, or no group is online.
    pub fn of_availability(
        clusters: &[Template],
        plan: Plan,
        parameters: &[Parameter],
        seeds: Seeds,
    ) -> Result<Study, StudyError> {
        Study::of_combinations(
            clusters,
            parameters,
            seeds,
            &[format!("{plan:?}")],
            |source, settings| point(plan, source, settings),
        )
    }
}

fn point(plan: Plan, source: Source, settings: Vec<Setting>) -> Result<Point, StudyError> {
    if plan.rates().any(|rate| rate.mttr_s == 0) {
        return Err(StudyError::NeverRepaired);
    }

    let mut failures = RandomFailures { plan, source, chain: None, exact: None, caveat: None };
    let run = failures.start(scenario::script::DEFAULT_SEED)?;
    let online = run.world.outages().groups.into_iter().filter(|group| group.was_online);
    let groups: Vec<String> = online.map(|group| group.name).collect();
    if groups.is_empty() {
        return Err(StudyError::NoGroupOnline);
    }
    if plan.site.mtbf_s > 0 && run.world.sites().sites().is_empty() {
        return Err(StudyError::NoSites);
    }

    let mut chain = run.chain;
    let mut exact = chain.availability();
    if exact.is_none()
        && let Some(smaller) = chain.without_links()
    {
        chain = smaller;
        exact = chain.availability();
        failures.caveat = Some(LINKS_NOT_CALCULATED);
    }
    failures.chain = Some(chain);
    failures.exact = exact.map(|share| (share * EXACT_PRECISION).round() / EXACT_PRECISION);
    Ok(Point { settings, groups, experiment: Experiment::Availability(Box::new(failures)) })
}

/// The experiment for one cluster.
#[derive(Clone, Debug)]
pub(super) struct RandomFailures {
    plan: Plan,
    pub(super) source: Source,
    /// The Markov chain that all runs follow, once it has been chosen.
    chain: Option<Chain>,
    /// The availability that the chain gives, if it can be solved.
    exact: Option<f64>,
    caveat: Option<&'static str>,
}

impl RandomFailures {
    pub(super) fn caveats(&self) -> Vec<&'static str> {
        self.source.caveats().into_iter().chain(self.caveat).collect()
    }

    pub(super) fn run(&self, seed: u64) -> (Row, Vec<String>) {
        let mut run = match self.start(seed) {
            Ok(run) => run,
            Err(error) => {
                return (Row { failure: Some(error.to_string()), ..Row::default() }, Vec::new());
            }
        };

        let warm_up_ms = self.warm_up_ms();
        run.run_until(warm_up_ms);
        run.world.reset_outages();
        run.transitions = 0;
        run.instant_outage_ms = 0;

        run.log.push(format!("{} the measurement begins", format_seconds(warm_up_ms)));
        run.run_until(warm_up_ms.saturating_add(self.plan.duration.0));

        let mut outages = run.world.outages();
        outages.groups.retain(|group| group.was_online);

        // A link or site failure can stop a role for hours without costing quorum, for example if
        // the role's disk is at that site. Only the runs reveal such outages.
        let relies_on_runs =
            self.exact.is_none() || self.plan.link.mtbf_s > 0 || self.plan.site.mtbf_s > 0;
        let row = Row {
            description: Some(run.description),
            transitions: Some(run.transitions),
            instant_outage_ms: Some(run.instant_outage_ms),
            exact_availability: self.exact,
            runs_needed: if relies_on_runs { self.plan.runs_needed() } else { None },
            ..Row::from(outages)
        };
        (row, run.log)
    }

    /// Simulates only the beginning of a run, which may be years long. Returns how many times
    /// longer the whole run is.
    pub(super) fn trial(&self, seed: u64) -> f64 {
        let Ok(mut run) = self.start(seed) else { return 1.0 };
        let end_ms = self.warm_up_ms().saturating_add(self.plan.duration.0);
        while run.elapsed_ms < end_ms && run.world.output().steps < TRIAL_STEPS {
            // Each call simulates some quiet time anew, so the spans grow.
            run.run_until(end_ms.min(run.elapsed_ms.saturating_mul(2).max(1_000)));
        }
        end_ms as f64 / run.elapsed_ms.max(1) as f64
    }

    fn warm_up_ms(&self) -> u64 {
        let longest_repair_s = self.plan.rates().map(|rate| rate.mttr_s).max();
        longest_repair_s.unwrap_or(0).saturating_mul(WARM_UP_REPAIRS * 1_000)
    }

    /// Builds a settled cluster with quarantine turned off, and schedules each component's first
    /// failure. The run begins with the witness counted as up.
    fn start(&self, seed: u64) -> Result<Run, SweepError> {
        let mut world = self.source.world(seed)?;

        let version =
            properties::windows_version(&world.newest_state().ok_or(SweepError::NoNodeUp)?.hive);
        if properties::check_in(version, Kind::Cluster, common::cluster::QUARANTINE_THRESHOLD, None)
            .is_ok()
        {
            let values =
                vec![(common::cluster::QUARANTINE_THRESHOLD.to_owned(), Some(Value::dword(0)))];
            let result =
                world.execute(Operation::SetProperties { object: Object::Cluster, values });
            result.map_err(|error| SweepError::Setup(vec![Failure::at(1, error.to_string())]))?;
        }

        let _ = world.settle();
        world.measure_outages();
        world.remember_resources();

        let state = world.newest_state().ok_or(SweepError::NoNodeUp)?;
        let nodes: Vec<NodeId> =
            state.nodes.values().filter(|n| n.state == NodeState::Up).map(|n| n.id).collect();
        let components = components(&self.plan, &world, state, &nodes, seed);
        let units = components.iter().map(|component| (component.unit, component.rate)).enumerate();
        let chain = self.chain.clone().unwrap_or_else(|| Chain::new(state, units.collect()));
        Ok(Run {
            description: format!(
                "{} {}",
                describe_rates(&self.plan),
                describe_design(&world, state)
            ),
            components,
            detection_time: state.config.detection_time(),
            skips_quiet_time: self.plan.skips_quiet_time,
            instant: chain.start(),
            chain,
            world,
            elapsed_ms: 0,
            transitions: 0,
            instant_outage_ms: 0,
            log: Vec::new(),
        })
    }
}

/// A run in progress.
struct Run {
    /// See [`Row::description`].
    description: String,
    world: World,
    components: Vec<Component>,
    detection_time: Millis,
    skips_quiet_time: bool,
    /// The time since the start, including the time that was skipped.
    elapsed_ms: u64,
    /// The number of failures and repairs so far.
    transitions: u64,
    /// Its units are numbered like `components`.
    chain: Chain,
    /// The same cluster if failovers took no time.
    instant: State,
    instant_outage_ms: u64,
    log: Vec<String>,
}

impl Run {
    fn run_until(&mut self, end_ms: u64) {
        loop {
            let due = self
                .components
                .iter()
                .enumerate()
                .map(|(index, component)| (component.next_ms, index));
            let next = due.min().filter(|(at_ms, _)| *at_ms < end_ms);
            self.pass_time(next.map_or(end_ms, |(at_ms, _)| at_ms) - self.elapsed_ms);
            let Some((_, index)) = next else { return };
            self.toggle(index);
        }
    }

    fn pass_time(&mut self, span_ms: u64) {
        self.elapsed_ms += span_ms;
        if !self.instant.has_quorum {
            self.instant_outage_ms += span_ms;
        }

        let poll_interval = Millis((self.detection_time.0 / POLLS_PER_DETECTION).max(1));
        let end = self.world.now() + Millis(span_ms);
        while self.world.now() < end {
            self.world.run_until(end.min(self.world.now() + poll_interval), |_| {});
            self.world.take_observations();
            if self.can_skip() {
                self.world.extrapolate_outages(end.since(self.world.now()));
                return;
            }
        }
    }

    /// Whether no timer can change anything. A failed resource is retried, and so is arbitration
    /// while a link or the witness is down.
    fn can_skip(&self) -> bool {
        let is_retried = |component: &Component| {
            component.is_down
                && matches!(
                    component.unit,
                    Unit::Link(..) | Unit::Equipment { has_witness: true, .. }
                )
        };
        let has_failed_resource = (self.world.newest_state()).is_some_and(|state| {
            state.resources.values().any(|resource| resource.state == ResourceState::Failed)
        });

        self.skips_quiet_time
            && !has_failed_resource
            && !self.components.iter().any(is_retried)
            && self.world.is_settled()
    }

    /// Fails a component that is up, or repairs one that is down.
    fn toggle(&mut self, index: usize) {
        let component = &mut self.components[index];
        component.is_down = !component.is_down;
        component.schedule_next();
        let change = if component.is_down {
            component.fault.clone()
        } else {
            component.fault.repair().expect("it can be repaired")
        };

        let outage_ms =
            self.world.outages().groups.iter().map(|group| group.total_ms).max().unwrap_or(0);
        self.log.push(format!(
            "{} {change}; outage so far {outage_ms} ms",
            format_seconds(self.elapsed_ms)
        ));

        self.world.inject(&change).expect("it names a part of this cluster");
        // A node stays down until both it and its site have been repaired.
        if self.components.iter().any(|component| matches!(component.fault, Fault::Site { .. })) {
            for component in self.components.iter().filter(|component| component.is_down) {
                self.world.inject(&component.fault).expect("it names a part of this cluster");
            }
        }
        self.world.record_activity();

        self.instant = self.chain.after(&self.instant, index);
        self.transitions += 1;
    }
}

/// A node, link, site or witness that fails and is repaired.
struct Component {
    fault: Fault,
    /// The component's counterpart in the Markov chain.
    unit: Unit,
    rate: Rate,
    /// A separate generator, so that its failures do not depend on the other components.
    rng: Rng,
    is_down: bool,
    /// When it fails or is repaired next, since the start.
    next_ms: u64,
}

/// The components that can fail.
fn components(
    plan: &Plan,
    world: &World,
    state: &ClusterState,
    nodes: &[NodeId],
    seed: u64,
) -> Vec<Component> {
    // Each component gets a generator even if it never fails, so that the other components fail
    // alike in every quorum model. The constant gives a different random sequence from that of
    // `seed`.
    let mut rng = Rng::new(seed ^ 0xA7A1_1AB1).fork();
    let mut components = Vec::new();
    let mut add = |fault, unit, rate| {
        components.push(Component {
            fault,
            unit,
            rate,
            rng: rng.fork(),
            is_down: false,
            next_ms: 0,
        })
    };

    let witness = state.quorum_resource().map(|resource| resource.config.name.clone());
    let rate = if witness.is_some() { plan.witness } else { Rate::default() };
    add(
        Fault::Device { device: witness.unwrap_or_default(), fault: DeviceFault::Broken(true) },
        Unit::Equipment { nodes: NodeSet::EMPTY, has_witness: true },
        rate,
    );

    for (index, node) in nodes.iter().enumerate() {
        let name = state.node_name(*node);
        let unit = Unit::Equipment { nodes: NodeSet::single(*node), has_witness: false };
        add(Fault::of_node(ServiceFault::Kill, &name), unit, plan.node);
        for other in &nodes[..index] {
            add(
                Fault::of_link(&state.node_name(*other), &name, true),
                Unit::Link(*other, *node),
                plan.link,
            );
        }
    }

    let topology = world.sites();
    let witness_site =
        state.quorum_resource().and_then(|witness| topology.site_of_device(&witness.id));
    for site in topology.sites() {
        add(
            Fault::Site { site: site.clone(), fault: SiteFault::Power { is_on: false } },
            Unit::Equipment {
                nodes: topology.nodes_at(site).into_iter().collect(),
                has_witness: witness_site == Some(site.as_str()),
            },
            plan.site,
        );
    }

    components.retain(|component| component.rate.mtbf_s > 0);
    for component in &mut components {
        component.schedule_next();
    }
    components
}

impl Component {
    fn schedule_next(&mut self) {
        let mean_s = if self.is_down { self.rate.mttr_s } else { self.rate.mtbf_s };
        self.next_ms = self.next_ms.saturating_add(self.rng.exponential(mean_s as f64 * 1_000.0));
    }
}

fn describe_rates(plan: &Plan) -> String {
    let rates =
        [("node", plan.node), ("link", plan.link), ("site", plan.site), ("witness", plan.witness)];
    let sentences = rates.map(|(noun, rate)| match rate.mtbf_s {
        0 => format!("No {noun} failures are injected."),
        _ => format!(
            "On average, a {noun} fails after {} and is repaired in {}.",
            format_span(rate.mtbf_s),
            format_span(rate.mttr_s)
        ),
    });
    sentences.join(" ")
}

fn describe_design(world: &World, state: &ClusterState) -> String {
    let layout = layout_of(world, state);
    let mut parts = vec![format!("{} node(s)", layout.nodes.len())];
    for site in layout.sites() {
        let count = layout.nodes.iter().filter(|node| node.is_at(site)).count();
        parts.push(format!("{count} at site {site}"));
    }
    parts.push(layout.model.to_string());
    parts.extend(layout.witness_site.map(|site| format!("witness at site {site}")));
    parts.push(format!("dynamic quorum {}", if layout.dynamic_quorum { "on" } else { "off" }));
    format!("Design: {}.", parts.join(", "))
}

/// Formats a time in the largest unit that divides it.
fn format_span(seconds: u64) -> String {
    let units = [(86_400, "d"), (3_600, "h"), (60, "min")];
    let (size, unit) =
        units.into_iter().find(|(size, _)| seconds.is_multiple_of(*size)).unwrap_or((1, "s"));
    format!("{} {unit}", seconds / size)
}
