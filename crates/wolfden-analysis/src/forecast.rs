//! Forecasts: what a fault or an operation would do to a cluster as it is now.
//!
//! A [`ClusterCopy`] has the cluster's state, the faults that are in force and the measured times
//! of its resources. A [`Question`] is run on the copy with several seeds. The [`Forecast`] reports
//! what happened to quorum and to each group, what it assumed and what it left out. After the event
//! has really happened, a [`Verdict`] says whether the forecast was right.

mod assumptions;
mod role_trial;
pub(crate) mod run;
mod text;
mod tolerance;
mod verdict;

use serde::{Deserialize, Serialize};
use wolfden_api::Refusal;
use wolfden_engine::state::{ClusterState, Node};
use wolfden_history::Availability;
use wolfden_sim::arbitration::Algorithm;
use wolfden_sim::world::World;
use wolfden_sim::world::from_state::has_missed_force;
use wolfden_view::simulation::{ConditionSource, Conditions, decode_state};

pub(crate) use self::assumptions::CutSentences;
pub use self::role_trial::{
    GUESSED_ONLINE_MS, ResourceStart, RoleTrial, SuggestedFault, TimeSource, try_role,
};
use self::run::{GroupResult, RunResult};
pub use self::tolerance::{Tolerance, tolerance};
pub use self::verdict::{Cause, Verdict, VerdictKind, verdict};
use crate::sweep::{Source, SweepError};

/// The runs of a forecast, unless the cluster is large.
pub const DEFAULT_RUNS: u32 = 20;
/// The most runs that can be asked for.
pub const MAX_RUNS: u32 = 1_000;
/// Limits the number of runs for a large cluster. One run counts as `nodes * (nodes + resources)`
/// units of work.
const WORK_LIMIT: usize = 40_000;

/// A cluster of which any number of simulated copies can be made.
#[derive(Clone, Debug)]
pub struct ClusterCopy {
    pub state: ClusterState,
    pub conditions: Conditions,
    /// The code of a custom witness. Without it, the witness arbitrates like a built-in one.
    pub witness: Option<Algorithm>,
}

/// What to forecast, in the [scenario language](wolfden_sim::scenario).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Question {
    /// Lines that change the copy first, such as a draft of a configuration. It settles after them.
    pub setup: Vec<String>,
    /// The faults and operations. They happen at the same time, unless `wait SPAN` or
    /// `until settled` separates them.
    pub lines: Vec<String>,
    /// The number of runs, clamped to between 1 and [`MAX_RUNS`]. The default is [`DEFAULT_RUNS`],
    /// or fewer for a large cluster.
    pub runs: Option<u32>,
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Forecast {
    pub lines: Vec<String>,
    /// When the cluster was copied, in ms since 1970; 0 if the cluster is not running.
    pub time: u64,
    pub runs: u32,
    /// Identifies the incident in a history; `None` if the question causes no incident, or several.
    pub cause: Option<Cause>,
    /// The longest time from the question to the last change of a run, in ms.
    pub duration_ms: u64,
    /// A clause without a full stop: `Web moves and quorum is kept`.
    pub summary: String,
    /// The summary must not be capitalized.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub summary_begins_with_name: bool,
    pub quorum: QuorumForecast,
    /// The cluster is at rest, but a copy changed before the question was run, so the forecast may
    /// be wrong. The summary and the first outcome say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_drifted: bool,
    /// The roles that run on two nodes at once in some run, as they can after a forced quorum.
    pub split_brain: Vec<String>,
    /// The number of runs in which two sides have quorum, or a role runs on two nodes at once.
    #[serde(default)]
    pub split_brain_runs: u32,
    /// Why the cluster would not carry out an operation.
    pub refusal: Option<String>,
    /// The groups that stop, start, move or fail to start in any run, or stay down although quorum
    /// comes back; by name.
    pub groups: Vec<GroupForecast>,
    /// The sentences of `groups`, merged where several groups have the same outcome.
    pub outcomes: Vec<OutcomeSentence>,
    /// The groups that stay online where they are.
    pub unaffected: Vec<String>,
    /// Sentences: the faults in force, and the times of resources.
    pub assumed: Vec<String>,
    /// Sentences: what is not known or not simulated.
    pub left_out: Vec<String>,
}

/// What becomes of quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum QuorumForecast {
    /// At every moment of every run some node may run resources.
    Kept,
    /// Every run ends with quorum, and in some there is none for a while.
    Interrupted,
    /// Every run ends without quorum.
    Lost,
    /// Some runs end with quorum and some without.
    Uncertain,
}

/// What becomes of one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct GroupForecast {
    pub name: String,
    /// Where clients can use it now.
    pub from: Option<String>,
    /// Where clients can use it in the end, the most frequent first.
    pub to: Vec<Destination>,
    /// The group's downtime in the runs in which it comes back; `None` if there is no such run.
    pub outage: Option<OutageRange>,
    /// One for each run in which it is interrupted.
    pub samples: Vec<OutageSample>,
    /// A sentence: `Web moves to n2 and is unavailable for 1.5 to 1.7 s.`
    pub text: String,
    /// Its resources, each with its longest measured Online in ms, if any was measured.
    pub start_times: Vec<(String, Option<u64>)>,
}

/// What becomes of one or more groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct OutcomeSentence {
    /// `Files and Web move to n2 and are unavailable for 1.5 to 1.7 s.`
    pub text: String,
    /// The part of the text that states the downtime.
    pub downtime: Option<String>,
}

/// Where a group ends up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Destination {
    /// The node on which clients can use it, if any.
    pub node: Option<String>,
    /// The node on which it keeps running, although clients cannot reach it there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreachable_on: Option<String>,
    /// The number of runs with this result.
    pub runs: u32,
}

/// The shortest and the longest outage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct OutageRange {
    pub min_ms: u64,
    pub max_ms: u64,
    /// `1.5 to 1.7 s`.
    pub text: String,
}

/// The outage of a group in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct OutageSample {
    /// From the first line of the question until the group stops serving.
    pub start_ms: u64,
    /// The sum of its interruptions; `None` if it does not come back.
    pub length_ms: Option<u64>,
    /// Where it comes back.
    pub node: Option<String>,
}

/// Why there is no forecast.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ForecastError {
    #[error("specify what to simulate, for example: kill n1")]
    NoQuestion,
    /// A line cannot be parsed or run.
    #[error("{line}: {problem}")]
    Line { line: String, problem: String },
}

impl ClusterCopy {
    /// From the parts of a [`SimulationState`](wolfden_view::simulation::SimulationState).
    ///
    /// # Errors
    /// If a state cannot be read.
    pub fn decode(state: &str, conditions: Conditions) -> Result<ClusterCopy, Refusal> {
        for other in &conditions.other_states {
            decode_state(&other.state)?;
        }
        Ok(ClusterCopy { state: decode_state(state)?, conditions, witness: None })
    }

    /// A simulated copy that has settled. It has no quorum if the cluster has none.
    #[must_use]
    pub fn world(&self, seed: u64) -> World {
        World::from_conditions(seed, &self.state, &self.conditions, self.witness.as_ref())
    }

    /// While quorum is forced: the running nodes that are not members. They may have a separate
    /// quorum.
    fn other_side(&self) -> Vec<String> {
        let ClusterCopy { state, conditions, .. } = self;
        let left_out = state.nodes.values().filter(|node| state.needs_prevent_quorum(node));
        left_out
            .map(|node| node.config.name.clone())
            .filter(|name| conditions.running.contains(name))
            .collect()
    }

    /// The nodes whose stores are from before a forced quorum.
    fn missed_force(&self) -> Vec<String> {
        if self.conditions.source == ConditionSource::Configuration {
            return Vec::new();
        }
        let nodes = self.state.nodes.values().filter(|node| has_missed_force(&self.state, node));
        nodes.map(|node| node.config.name.clone()).collect()
    }

    /// How many runs take about as long as `WORK_LIMIT` allows.
    fn affordable_runs(&self) -> u32 {
        let nodes = self.state.nodes.len();
        u32::try_from(WORK_LIMIT / (nodes * (nodes + self.state.resources.len())).max(1))
            .unwrap_or(u32::MAX)
    }
}

/// Runs a question on copies of a cluster, with seeds starting from 1.
///
/// # Errors
/// If the question is empty, or one of its lines is wrong. An operation that the cluster refuses is
/// not an error: see [`Forecast::refusal`].
pub fn forecast(copy: &ClusterCopy, question: &Question) -> Result<Forecast, ForecastError> {
    let results = run_all(&|seed| Ok::<_, ForecastError>(copy.world(seed)), copy, question)?;
    Ok(summarize(copy, question, &results))
}

/// Like [`forecast`], for a cluster from any source.
///
/// # Errors
/// Those of [`forecast`] and of [`Source::world`].
pub fn forecast_source(source: &Source, question: &Question) -> Result<Forecast, SweepError> {
    if let Source::Copy(copy) = source {
        return Ok(forecast(copy, question)?);
    }
    if let Source::Adjusted(original, _) = source
        && let Source::Copy(copy) = &**original
    {
        // The adjustments are meant to change the copy.
        let mut copy = ClusterCopy::clone(copy);
        copy.conditions.is_at_rest = false;
        let results = run_all(&|seed| source.world(seed), &copy, question)?;
        return Ok(summarize(&copy, question, &results));
    }

    let state = source.world(1)?.newest_state().ok_or(SweepError::NoNodeUp)?.clone();
    let witness = match source {
        Source::Script(script) => {
            script.clone().custom_witness_mut().and_then(|witness| witness.algorithm.take())
        }
        _ => None,
    };
    let copy = ClusterCopy {
        state,
        witness,
        conditions: Conditions { source: ConditionSource::Configuration, ..Conditions::default() },
    };

    let results = run_all(&|seed| source.world(seed), &copy, question)?;
    let mut answer = summarize(&copy, question, &results);
    if let Source::Script(_) = source {
        answer.assumed = vec![
            "Only the faults, link delays and resource timings that the cluster's description \
             specifies."
                .to_owned(),
        ];
        answer.assumed.extend(assumptions::partition_assumptions(&results[0]));
        answer.assumed.extend(assumptions::waits(&results));
        answer.assumed.extend(source.caveats().into_iter().map(str::to_owned));
        answer.left_out = assumptions::left_out(&copy, &[], &results);
    }

    let has_vote = |node: &Node| copy.state.quorum.voters.voters.contains(&node.voter);
    if answer.quorum != QuorumForecast::Kept || !copy.state.nodes.values().all(has_vote) {
        let voters: Vec<String> =
            copy.state.quorum.voters.voters.iter().map(|id| copy.state.voter_name(*id)).collect();
        let needed = voters.len() / 2 + 1;
        answer
            .assumed
            .push(format!("Voters at the start: {}. Votes needed: {needed}.", voters.join(", ")));
    }
    Ok(answer)
}

fn run_all<E: From<ForecastError>>(
    new_world: &dyn Fn(u64) -> Result<World, E>,
    copy: &ClusterCopy,
    question: &Question,
) -> Result<Vec<RunResult>, E> {
    if question.lines.iter().all(|line| line.trim().is_empty()) {
        return Err(ForecastError::NoQuestion.into());
    }

    let runs = question
        .runs
        .unwrap_or_else(|| copy.affordable_runs().min(DEFAULT_RUNS))
        .clamp(1, MAX_RUNS);
    let mut results: Vec<RunResult> = Vec::new();
    for seed in 1..=runs {
        results.push(run::run_question(new_world(seed.into())?, &copy.conditions, question)?);
    }
    Ok(results)
}

/// `results` is not empty.
fn summarize(copy: &ClusterCopy, question: &Question, results: &[RunResult]) -> Forecast {
    let mut groups = Vec::new();
    let mut unaffected = Vec::new();
    // When quorum returns, all roles are expected back, so those that stay down are reported too.
    let is_quorum_back = results.iter().any(|result| !result.had_quorum && result.has_quorum);
    for (name, first) in &results[0].groups {
        let group_results = results_of(name, results);
        let is_affected = group_results.iter().any(|group| group.is_affected());
        if is_affected || (is_quorum_back && first.is_wanted) {
            groups.push(GroupForecast::new(name, &group_results, &copy.conditions));
        } else if first.availability.from_node().is_some() {
            unaffected.push(name.clone());
        }
    }

    let quorum = match results.iter().filter(|result| result.has_quorum).count() {
        0 => QuorumForecast::Lost,
        kept if kept < results.len() => QuorumForecast::Uncertain,
        _ if results.iter().any(|result| result.was_interrupted) => QuorumForecast::Interrupted,
        _ => QuorumForecast::Kept,
    };

    let is_split = |name: &&String| {
        results_of(name, results)
            .iter()
            .any(|group| group.availability.is_split() && !group.is_system)
    };
    let split_brain: Vec<String> = results[0].groups.keys().filter(is_split).cloned().collect();

    let mut summary = text::split_brain_summary(&split_brain, results)
        .map_or_else(|| text::summary(quorum, &groups, results), text::Summary::plain);
    let split_brain_runs = results.iter().filter(|result| result.has_split_brain).count() as u32;
    // The copy cannot rule out a second cluster if it has estimated a node's votes, or if the real
    // witness may not have heard of the force either.
    let mut unaware = copy.missed_force();
    if copy.state.quorum.witness.is_none() {
        unaware.retain(|node| !copy.conditions.has_other_state(node));
    }
    unaware.retain(|node| results.iter().any(|result| result.unaware_of_force.contains(node)));
    if split_brain_runs == 0 && !unaware.is_empty() {
        let names = text::list(&unaware, "and");
        let text = format!(
            "{names} missed the forced quorum and may form a second cluster; otherwise {}",
            summary.text
        );
        summary = text::Summary { text, begins_with_name: true };
    }

    let mut outcomes = text::outcomes(&groups, results);
    // A setup is meant to change the copy.
    let drift = assumptions::drift(copy, results).filter(|_| question.setup.is_empty());
    if let Some(text) = drift.clone() {
        summary = text::Summary::plain(format!(
            "the copy differs from the cluster, so it is not certain that {}",
            summary.text
        ));
        outcomes.insert(0, OutcomeSentence { text, downtime: None });
    }

    Forecast {
        lines: question.lines.clone(),
        time: copy.conditions.time,
        runs: results.len() as u32,
        cause: results[0].cause.clone(),
        duration_ms: results.iter().map(|result| result.duration_ms).max().unwrap_or(0),
        summary: summary.text,
        summary_begins_with_name: summary.begins_with_name,
        quorum,
        has_drifted: drift.is_some(),
        split_brain,
        split_brain_runs,
        refusal: results.iter().find_map(|result| result.refusal.clone()),
        assumed: [
            assumptions::assumed(copy, &groups),
            assumptions::partition_assumptions(&results[0]),
            assumptions::waits(results),
        ]
        .concat(),
        left_out: assumptions::left_out(copy, &groups, results),
        outcomes,
        groups,
        unaffected,
    }
}

fn results_of<'a>(group: &str, results: &'a [RunResult]) -> Vec<&'a GroupResult> {
    results.iter().filter_map(|result| result.groups.get(group)).collect()
}

impl Destination {
    /// Whether a group has ended up here.
    #[must_use]
    pub fn matches(&self, availability: &Availability) -> bool {
        self.node.as_ref() == availability.to_node()
            && self.unreachable_on.as_ref() == availability.unreachable_on()
    }
}

impl GroupForecast {
    /// `results` is not empty.
    fn new(name: &str, results: &[&GroupResult], conditions: &Conditions) -> GroupForecast {
        let mut to: Vec<Destination> = Vec::new();
        for result in results {
            let availability = &result.availability;
            match to.iter_mut().find(|known| known.matches(availability)) {
                Some(known) => known.runs += 1,
                None => to.push(Destination {
                    node: availability.to_node().cloned(),
                    unreachable_on: availability.unreachable_on().cloned(),
                    runs: 1,
                }),
            }
        }
        to.sort_by_key(|destination| std::cmp::Reverse(destination.runs));

        let lengths: Vec<u64> = results
            .iter()
            .map(|result| &result.availability)
            .filter(|run| run.from_node().is_some() && run.to_node().is_some())
            .map(Availability::downtime_ms)
            .collect();
        let outage = lengths.iter().min().zip(lengths.iter().max()).map(|(&min_ms, &max_ms)| {
            OutageRange { min_ms, max_ms, text: text::range(min_ms, max_ms) }
        });

        let longest =
            |name: &String| conditions.resources.get(name)?.online_ms.iter().max().copied();
        let mut group = GroupForecast {
            name: name.to_owned(),
            from: results[0].availability.from_node().cloned(),
            to,
            outage,
            samples: results.iter().filter_map(|result| result.outage.clone()).collect(),
            text: String::new(),
            start_times: results[0]
                .resources
                .iter()
                .map(|name| (name.clone(), longest(name)))
                .collect(),
        };
        group.text = format!("{name} {}", text::predicate(&group, results, 1));
        group
    }

    /// Whether some run ends with the group available on `node` or, for `None`, unavailable.
    #[must_use]
    pub fn may_end_on(&self, node: Option<&str>) -> bool {
        self.to.iter().any(|destination| destination.node.as_deref() == node)
    }
}
