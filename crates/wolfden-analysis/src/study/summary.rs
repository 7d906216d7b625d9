//! Aggregates the rows of a study. A summary depends only on the rows, and not on their order.

use clusreg::{VecMap, VecSet};
use serde::Serialize;
use wolfden_sim::world::outages::Phases;

use super::statistics::{self, Estimate};
use super::{GroupResult, Row, Setting};

const DAY_MS: f64 = 86_400_000.0;
pub(crate) const MINUTES_PER_YEAR: f64 = 365.0 * 24.0 * 60.0;

/// The results of a study, or of the part of it that was run.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Summary {
    /// The number of rows.
    pub runs: u64,
    /// The number of runs in the whole study.
    pub total: u64,
    /// The version of Wolfden that made the runs.
    pub version: String,
    /// The SHA-256 hash of the custom witness's library, if there is one.
    pub library_hash: Option<String>,
    /// Failures came at random, so availability is the result that matters.
    pub has_random_failures: bool,
    /// The combinations of values that have a row.
    pub points: Vec<PointSummary>,
}

/// The results at one combination of values.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct PointSummary {
    pub parameters: Vec<Setting>,
    pub runs: u64,
    pub groups: Vec<GroupSummary>,
    /// `None` unless packets are lost.
    pub false_removals_per_day: Option<Estimate>,
    /// The number of runs in which a group ran on two machines.
    pub two_owners_runs: u64,
    /// The number of runs in which a line of the scenario failed.
    pub failed_runs: u64,
    /// The first failed run, or else the run with the longest outage.
    pub notable_run: Row,
    /// The availability under the same failures if failovers took no time, from 0 to 1.
    pub instant_availability: Option<f64>,
    /// The long-run availability if failovers took no time, as the Markov chain gives it.
    pub exact_availability: Option<f64>,
}

/// The outage of one group, over the runs. Times are in seconds. An outage from which the group
/// never recovers is infinite, which is `null` in JSON.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct GroupSummary {
    pub name: String,
    /// `None` if the group never recovers in some run.
    pub mean_s: Option<Estimate>,
    /// The mean of each phase, rounded to milliseconds; `None` whenever the mean is.
    pub mean_phases: Option<Phases>,
    pub median_s: f64,
    pub max_s: f64,
    /// 95 % of the runs lie between these.
    pub range_s: (f64, f64),
    /// The number of runs in which the group never recovers.
    pub never_recovered_runs: u64,
    /// With random failures: the share of the time for which it is available in the long run, from
    /// 0 to 1.
    pub availability: Option<Estimate>,
    /// The availability, expressed as downtime.
    pub downtime_minutes_per_year: Option<Estimate>,
}

impl Summary {
    /// Summarizes rows of one study, no two of the same run.
    #[must_use]
    pub fn new(rows: &[Row]) -> Summary {
        let mut sorted: Vec<&Row> = rows.iter().collect();
        sorted.sort_by_key(|row| (row.point, row.run));
        Summary {
            runs: rows.len() as u64,
            total: rows.first().map_or(0, |row| row.total),
            version: rows.first().map(|row| row.version.clone()).unwrap_or_default(),
            library_hash: rows.iter().find_map(|row| row.library_hash.clone()),
            has_random_failures: rows.iter().any(|row| row.transitions.is_some()),
            points: sorted.chunk_by(|a, b| a.point == b.point).map(summarize_point).collect(),
        }
    }

    /// Whether packets are lost at any point.
    #[must_use]
    pub fn has_packet_loss(&self) -> bool {
        self.points.iter().any(|point| point.false_removals_per_day.is_some())
    }

    /// The names of the groups at any point.
    #[must_use]
    pub fn groups(&self) -> VecSet<&str> {
        self.points
            .iter()
            .flat_map(|point| &point.groups)
            .map(|group| group.name.as_str())
            .collect()
    }
}

/// `rows` is not empty.
fn summarize_point(rows: &[&Row]) -> PointSummary {
    let count =
        |is_counted: fn(&Row) -> bool| rows.iter().filter(|row| is_counted(row)).count() as u64;
    let removals: Vec<(f64, f64)> = rows
        .iter()
        .map(|row| (row.false_removals as f64, row.duration_ms as f64 / DAY_MS))
        .collect();

    let mut groups: VecMap<&str, Vec<(&Row, &GroupResult)>> = VecMap::new();
    for row in rows.iter().copied() {
        for group in &row.groups {
            groups.entry(group.name.as_str()).or_default().push((row, group));
        }
    }

    let longest = rows
        .iter()
        .max_by_key(|row| row.groups.iter().map(|group| group.outage_ms.unwrap_or(u64::MAX)).max());
    let notable =
        rows.iter().find(|row| row.failure.is_some()).or(longest).copied().unwrap_or(rows[0]);
    let instant_outage_ms: Option<f64> =
        rows.iter().map(|row| row.instant_outage_ms.map(|ms| ms as f64)).sum();
    let duration_ms: f64 = rows.iter().map(|row| row.duration_ms as f64).sum();

    PointSummary {
        parameters: rows[0].parameters.clone(),
        runs: rows.len() as u64,
        groups: groups.iter().map(|(name, results)| summarize_group(name, results)).collect(),
        false_removals_per_day: rows
            .iter()
            .any(|row| row.has_packet_loss)
            .then(|| statistics::rate(&removals)),
        two_owners_runs: count(|row| row.two_owners_ms > 0),
        failed_runs: count(|row| row.failure.is_some()),
        notable_run: notable.clone(),
        instant_availability: instant_outage_ms
            .map(|outage_ms| 1.0 - outage_ms / duration_ms.max(1.0)),
        exact_availability: rows.iter().find_map(|row| row.exact_availability),
    }
}

fn summarize_group(name: &str, results: &[(&Row, &GroupResult)]) -> GroupSummary {
    let mut outages_s: Vec<f64> = results
        .iter()
        .map(|(_, group)| group.outage_ms.map_or(f64::INFINITY, |ms| ms as f64 / 1_000.0))
        .collect();
    outages_s.sort_by(f64::total_cmp);
    let percentile = |share: f64| statistics::percentile(&outages_s, share);
    let never_recovered_runs =
        results.iter().filter(|(_, group)| group.outage_ms.is_none()).count() as u64;
    let unavailability = unavailability(results);

    GroupSummary {
        name: name.to_owned(),
        mean_s: (never_recovered_runs == 0).then(|| statistics::mean(&outages_s)),
        mean_phases: mean_phases(results),
        median_s: percentile(0.5),
        max_s: percentile(1.0),
        range_s: (percentile(0.025), percentile(0.975)),
        never_recovered_runs,
        availability: unavailability.map(|estimate| estimate.map(|share| 1.0 - share)),
        downtime_minutes_per_year: unavailability
            .map(|estimate| estimate.map(|share| share * MINUTES_PER_YEAR)),
    }
}

fn mean_phases(results: &[(&Row, &GroupResult)]) -> Option<Phases> {
    let mut sums = [0; 4];
    for (_, group) in results {
        let phases = group.outage_ms.and(group.phases)?.to_array();
        sums = std::array::from_fn(|index| sums[index] + phases[index]);
    }
    let count = results.len() as u64;
    Some(Phases::from_array(sums.map(|sum| (sum + count / 2) / count)))
}

/// The long-run share of the time in which a group is unavailable; `None` unless failures came at
/// random, and there are enough runs.
///
/// Where the Markov chain gives the time without quorum, the runs only estimate what failovers add
/// to it. The result then includes double failures that are too rare to have occurred in any run.
fn unavailability(results: &[(&Row, &GroupResult)]) -> Option<Estimate> {
    let (first_row, _) = results.first()?;
    let exact = first_row.exact_availability;
    if first_row.runs_needed.is_some_and(|needed| needed > results.len() as u64) {
        return None;
    }

    let mut runs = Vec::new();
    for (row, group) in results {
        // Only runs with random failures count their transitions.
        row.transitions?;
        let calculated_ms = if exact.is_some() { row.instant_outage_ms? } else { 0 };
        runs.push((group.outage_ms? as f64 - calculated_ms as f64, row.duration_ms as f64));
    }
    Some(statistics::share(exact.map_or(0.0, |availability| 1.0 - availability), &runs))
}
