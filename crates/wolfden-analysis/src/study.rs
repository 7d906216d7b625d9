//! Studies: one experiment, run with many seeds at every combination of some parameters
//! (docs/guides/studies.md).
//!
//! A [`Study`] numbers its runs, and [`Study::run`] is a function of that number alone. So the
//! caller may spread the runs over any threads and machines, and still gets the same [`Summary`] of
//! their [`Row`]s.
//!
//! | module | what it holds |
//! |---|---|
//! | [`parameters`] | what can be varied in a scenario |
//! | [`availability`] | the experiment in which nodes, links and the witness fail at given rates |
//! | [`heartbeats`] | the experiment that weighs outage against false failovers |
//! | [`advice`] | its results, ranked by the user's limits |
//! | `markov_chain` | the exact availability, if failovers took no time |
//! | `recovery` | whether a group that is down at the end of a run ever recovers |
//! | [`summary`], [`statistics`] | what the rows say together |

pub mod advice;
pub mod availability;
pub mod heartbeats;
mod markov_chain;
pub mod parameters;
mod recovery;
pub mod statistics;
pub mod summary;
pub mod template;

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_engine::quorum::VotesError;
use wolfden_sim::fault::{Fault, SiteFault};
use wolfden_sim::scenario::log_entry::Entry;
use wolfden_sim::scenario::script::{Action, Condition, Script, Step, StepKind};
use wolfden_sim::scenario::{self, Names, Runner, SimRunner};
use wolfden_sim::world::outages::{Outages, Phases};
use wolfden_sim::world::settle::SETTLE_TIMEOUT;
use wolfden_sim::{Replicas, World};

use self::availability::RandomFailures;
use self::heartbeats::LossAndDropout;
use self::parameters::Parameter;
pub use self::summary::Summary;
use crate::study::template::Template;
use crate::sweep::{self, Source, SweepError};

/// The most combinations of values in a study.
pub const MAX_POINTS: usize = 1_000;

/// Why a study cannot be made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StudyError {
    #[error(
        "'{0}' is not a parameter. You can vary a cluster property (SameSubnetThreshold), a \
         property of another object ('NodeWeight of n1'), 'latency SITE SITE', 'jitter SITE SITE', \
         'loss SITE SITE', 'delay SHARE', 'interval DISK', or any NAME for which the scenario or \
         a step has a placeholder ${{NAME}}"
    )]
    UnknownParameter(String),
    #[error(
        "'{parameter}' cannot be varied: that needs a scenario with the line '{line}' before \
         'begin'"
    )]
    NoSuchLine { parameter: String, line: String },
    #[error("'{0}' is varied twice; give all its values at once, as in NAME=1,2,3")]
    VariedTwice(String),
    #[error(
        "write NAME=VALUES, where VALUES is a list such as 10,20,40 or a range with a step such as \
         0..30%:5"
    )]
    InvalidValues,
    #[error(
        "a study is limited to {MAX_POINTS} combinations of values; use fewer values or larger \
         steps"
    )]
    TooManyPoints,
    #[error("there are not that many seeds after {0}; use a smaller first seed")]
    TooManySeeds(u64),
    /// The scenario cannot be parsed or set up with these values, which may be none.
    #[error("{}{message}", error_prefix(.settings))]
    Scenario { settings: Vec<Setting>, message: String },
    #[error("failures require a repair time; specify at least 1 s")]
    NeverRepaired,
    #[error("this cluster has no witness; leave out --witness-site")]
    NoWitness,
    #[error("this cluster has no sites; leave out --site-failures")]
    NoSites,
    #[error(
        "specify what happens in each run, for example \"kill n1\", or name a scenario that has \
         lines after 'begin'"
    )]
    NothingHappens,
    #[error(
        "the cluster has no group that is online, so there is no outage to measure; bring one \
         online first"
    )]
    NoGroupOnline,
    #[error("a single-node cluster has no heartbeats to miss; start or add a second node")]
    SingleNode,
    /// A value of a [`heartbeats::Plan`] or of its limits, by its name in JSON.
    #[error("{message}")]
    InvalidField { field: &'static str, message: String },
    #[error(transparent)]
    Cluster(#[from] SweepError),
    #[error(transparent)]
    Quorum(#[from] VotesError),
}

/// The seeds with which every combination of values is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds {
    pub first: u64,
    pub count: u64,
}

/// A study whose every combination of values is known to build a cluster.
#[derive(Clone, Debug)]
pub struct Study {
    id: String,
    seeds: Seeds,
    /// Never empty.
    points: Vec<Point>,
}

/// One combination of values.
#[derive(Clone, Debug)]
struct Point {
    settings: Vec<Setting>,
    /// The names of the groups that are measured.
    groups: Vec<String>,
    experiment: Experiment,
}

#[derive(Clone, Debug)]
enum Experiment {
    /// A whole scenario, whose invariants are checked.
    Scenario(Script),
    /// Steps that run on a copy of a cluster.
    Steps(Box<Source>, Script),
    Availability(Box<RandomFailures>),
    Heartbeats(Box<LossAndDropout>),
}

/// The value of a parameter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Setting {
    pub name: String,
    pub value: String,
}

impl Setting {
    #[must_use]
    pub fn new(name: &str, value: impl ToString) -> Setting {
        Setting { name: name.to_owned(), value: value.to_string() }
    }
}

/// The result of one run. Times are virtual.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Row {
    /// A hash of everything that defines the study, by which its shards are recognized.
    pub study: String,
    /// The number of this run, from 0.
    pub run: u64,
    /// The number of runs in the whole study.
    pub total: u64,
    /// The number of its combination of values, from 0.
    pub point: u64,
    pub parameters: Vec<Setting>,
    pub seed: u64,
    pub duration_ms: u64,
    /// By name.
    pub groups: Vec<GroupResult>,
    /// The longest time for which any group ran on two machines.
    pub two_owners_ms: u64,
    /// Nodes that were removed from the membership while their service ran and no link was cut.
    pub false_removals: u64,
    /// The network loses packets or drops out, so the rate of false removals is of interest.
    pub has_packet_loss: bool,
    /// With random failures: how many failures and repairs there were.
    pub transitions: Option<u64>,
    /// With random failures: the outage that the same failures would cause if failovers took no
    /// time.
    pub instant_outage_ms: Option<u64>,
    /// With random failures: the long-run availability if failovers took no time, from 0 to 1.
    pub exact_availability: Option<f64>,
    /// How many runs it takes for the rarest failure to be represented. Set if links or sites fail
    /// at random, or if there is no exact availability.
    pub runs_needed: Option<u64>,
    /// With random failures: sentences that describe the failure rates and the cluster.
    pub description: Option<String>,
    /// The first line of the scenario that failed. The other figures cover the run as far as it
    /// went.
    pub failure: Option<String>,
    /// The version of Wolfden. Results of 0.5.0 and earlier lack it.
    #[serde(default)]
    pub version: String,
    /// The SHA-256 hash of the custom witness's library, if there is one.
    #[serde(default)]
    pub library_hash: Option<String>,
    /// The command that repeats this run alone. The caller of [`Study::run`] fills it in.
    pub replay: String,
}

/// The outage of a group in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct GroupResult {
    pub name: String,
    /// `None` if the group never recovers.
    pub outage_ms: Option<u64>,
    /// If the group never recovers, these cover the time that was simulated. Results of 0.5.0 and
    /// earlier lack them.
    #[serde(default)]
    pub phases: Option<Phases>,
}

impl Study {
    /// A study in which each run executes these lines, and continues until the cluster has settled.
    /// Without lines, the scenario's own steps are run.
    ///
    /// # Errors
    /// If a parameter is unknown, a line cannot be parsed, or a cluster cannot be set up with some
    /// combination of values.
    pub fn of_lines(
        clusters: &[Template],
        lines: &[String],
        parameters: &[Parameter],
        seeds: Seeds,
    ) -> Result<Study, StudyError> {
        Study::of_combinations(clusters, parameters, seeds, lines, |source, settings| {
            // A scenario may begin without quorum.
            let world = match &source {
                Source::Script(script) => {
                    let mut setup = script.clone();
                    setup.truncate_at_begin();
                    sweep::run_setup(&setup).map_err(SweepError::Setup)?
                }
                _ => source.world(seeds.first)?,
            };
            let runner = SimRunner::from_copy(world);
            let outages = runner.world_ref().map(World::outages).unwrap_or_default();

            let experiment = match source {
                _ if !lines.is_empty() => Experiment::Steps(
                    Box::new(source),
                    parse_lines(lines, &settings, runner.names())?,
                ),
                Source::Script(script)
                    if script.steps.last().is_some_and(|step| step.kind != StepKind::Begin) =>
                {
                    Experiment::Scenario(*script)
                }
                _ => return Err(StudyError::NothingHappens),
            };

            Ok(Point {
                settings,
                groups: outages.groups.into_iter().map(|group| group.name).collect(),
                experiment,
            })
        })
    }

    /// A study with a point for each cluster at each combination of values. `plan` describes what
    /// happens in a run, and may have placeholders.
    fn of_combinations(
        clusters: &[Template],
        parameters: &[Parameter],
        seeds: Seeds,
        plan: &[String],
        new_point: impl Fn(Source, Vec<Setting>) -> Result<Point, StudyError>,
    ) -> Result<Study, StudyError> {
        let combinations = parameters::combinations(parameters)?;
        if clusters.len() * combinations.len() > MAX_POINTS {
            return Err(StudyError::TooManyPoints);
        }

        let mut definition = format!("{plan:?}{combinations:?}").into_bytes();
        let mut points = Vec::new();
        for cluster in clusters {
            for values in &combinations {
                let source = cluster.source_for_steps(values, plan)?;
                definition.extend(source.definition());
                let settings = [cluster.labels.clone(), values.clone()].concat();
                points.push(new_point(source, settings.clone()).map_err(|error| match error {
                    StudyError::Cluster(SweepError::Setup(mut failures)) => {
                        StudyError::Scenario { settings, message: failures.remove(0).text }
                    }
                    other => other,
                })?);
            }
        }

        Study::new(&definition, points, seeds)
    }

    /// `definition` is everything besides the seeds that distinguishes this study from others.
    fn new(definition: &[u8], points: Vec<Point>, seeds: Seeds) -> Result<Study, StudyError> {
        if points.is_empty() {
            return Err(StudyError::InvalidValues);
        }
        let last = seeds.first.checked_add(seeds.count.saturating_sub(1));
        if last.is_none() || seeds.count.checked_mul(points.len() as u64).is_none() {
            return Err(StudyError::TooManySeeds(seeds.first));
        }

        // FNV-1a. The version is included because another version may simulate differently.
        let rest = format!("{seeds:?}{}", env!("CARGO_PKG_VERSION"));
        let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        let hash = definition.iter().chain(rest.as_bytes()).fold(0xcbf2_9ce4_8422_2325, mix);
        Ok(Study { id: format!("{hash:016x}"), seeds, points })
    }

    /// The number of combinations of values.
    #[must_use]
    pub fn point_count(&self) -> u64 {
        self.points.len() as u64
    }

    /// The number of runs.
    #[must_use]
    pub fn total(&self) -> u64 {
        self.point_count() * self.seeds.count
    }

    /// The groups that any row can have.
    #[must_use]
    pub fn groups(&self) -> VecSet<String> {
        self.points.iter().flat_map(|point| point.groups.iter().cloned()).collect()
    }

    /// See [`Source::caveats`].
    #[must_use]
    pub fn caveats(&self) -> VecSet<&'static str> {
        let point_caveats = |point: &Point| match &point.experiment {
            Experiment::Scenario(script) => sweep::script_caveats(script),
            Experiment::Steps(source, script) => {
                [source.caveats(), sweep::script_caveats(script)].concat()
            }
            Experiment::Availability(failures) => failures.caveats(),
            Experiment::Heartbeats(experiment) => experiment.shared.0.caveats(),
        };
        self.points.iter().flat_map(point_caveats).collect()
    }

    /// Makes two short runs, at the first and the last values, for the caller to time. Returns the
    /// factor by which an average run takes longer than that.
    #[must_use]
    pub fn trial(&self) -> f64 {
        let factors = [&self.points[0], &self.points[self.points.len() - 1]].map(|point| {
            match &point.experiment {
                Experiment::Availability(failures) => failures.trial(self.seeds.first),
                experiment => {
                    experiment.run(self.seeds.first);
                    1.0
                }
            }
        });
        f64::midpoint(factors[0], factors[1]) / 2.0
    }

    /// Performs the run with this number, which is below [`Study::total`]. Returns its row and its
    /// log. Each seed is run at all combinations before the next, so a study that is cut short has
    /// about as many runs of each.
    #[must_use]
    pub fn run(&self, run: u64) -> (Row, Vec<String>) {
        let point = run % self.point_count();
        let seed = self.seeds.first + run / self.point_count();
        let Point { settings, experiment, .. } = &self.points[point as usize];
        let (row, log) = experiment.run(seed);
        let study = self.id.clone();
        let total = self.total();
        let parameters = settings.clone();
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let library_hash = experiment.library_hash();
        (Row { study, run, total, point, parameters, seed, version, library_hash, ..row }, log)
    }
}

impl Experiment {
    fn library_hash(&self) -> Option<String> {
        match self {
            Experiment::Scenario(script) => sweep::script_library_hash(script),
            Experiment::Steps(source, _) => source.library_hash(),
            Experiment::Availability(failures) => failures.source.library_hash(),
            Experiment::Heartbeats(experiment) => experiment.shared.0.library_hash(),
        }
    }

    fn run(&self, seed: u64) -> (Row, Vec<String>) {
        match self {
            Experiment::Scenario(script) => {
                let mut script = script.clone();
                script.set_seed(seed);
                measure(&script, SimRunner::new(Replicas::Shared))
            }
            Experiment::Steps(source, script) => match source.world(seed) {
                Ok(world) => measure(script, SimRunner::from_copy(world)),
                Err(error) => {
                    (Row { failure: Some(error.to_string()), ..Row::default() }, Vec::new())
                }
            },
            Experiment::Availability(failures) => failures.run(seed),
            Experiment::Heartbeats(experiment) => (experiment.run(seed), Vec::new()),
        }
    }
}

/// The steps of these lines, and a last one that waits for the cluster to settle.
fn parse_lines(
    lines: &[String],
    settings: &[Setting],
    mut names: Names,
) -> Result<Script, StudyError> {
    let mut script = Script::default();
    for text in lines.iter().map(String::as_str).chain(["until settled"]) {
        let text = template::fill_placeholders(text, settings);
        let steps = scenario::parse_steps(&text, names.clone()).map_err(|failure| {
            StudyError::Scenario {
                settings: Vec::new(),
                message: format!("{text}: {}", failure.text),
            }
        })?;
        for mut step in steps {
            if let StepKind::Until { condition: Condition::Settled, timeout } = &mut step.kind {
                *timeout = SETTLE_TIMEOUT.max(*timeout);
            }
            names.learn(&step.kind);
            script.steps.push(step);
        }
    }
    Ok(script)
}

fn has_lossy_link(world: &World) -> bool {
    world.sites().links().any(|(_, _, quality)| quality.loss_ppm > 0)
}

fn measure(script: &Script, mut runner: SimRunner) -> (Row, Vec<String>) {
    let has_packet_loss =
        runner.world_ref().is_some_and(has_lossy_link) || script.steps.iter().any(is_packet_loss);

    let failure =
        scenario::run_script(script, &mut runner).into_iter().next().map(|failure| failure.text);
    let log = runner.entries().iter().flat_map(Entry::lines).collect();
    let Some(world) = runner.world_mut() else { return (Row { failure, ..Row::default() }, log) };

    let mut outages = world.outages();
    outages.groups.retain(|group| !group.is_new);
    let groups = recovery::finish_outages(world, outages.groups.clone());
    (Row { failure, groups, has_packet_loss, ..Row::from(outages) }, log)
}

fn is_packet_loss(step: &Step) -> bool {
    let StepKind::Action(Action::Fault(Fault::Site { fault, .. })) = &step.kind else {
        return false;
    };
    matches!(fault, SiteFault::Distance { quality, .. } if quality.loss_ppm > 0)
}

impl From<Outages> for Row {
    fn from(Outages { duration_ms, false_removals, groups, .. }: Outages) -> Row {
        let two_owners_ms = groups.iter().map(|group| group.two_owners_ms).max().unwrap_or(0);
        let groups = groups
            .into_iter()
            .map(|group| GroupResult {
                name: group.name,
                outage_ms: Some(group.total_ms),
                phases: Some(group.phases),
            })
            .collect();
        Row { duration_ms, groups, two_owners_ms, false_removals, ..Row::default() }
    }
}

fn error_prefix(settings: &[Setting]) -> String {
    if settings.is_empty() { String::new() } else { format!("with {}: ", describe(settings)) }
}

/// Settings as `NAME=VALUE, NAME=VALUE`.
#[must_use]
pub fn describe(settings: &[Setting]) -> String {
    settings
        .iter()
        .map(|Setting { name, value }| format!("{name}={value}"))
        .collect::<Vec<_>>()
        .join(", ")
}
