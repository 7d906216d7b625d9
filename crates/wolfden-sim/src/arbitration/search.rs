//! Runs the schedules of many seeds, and sums up what they found and covered.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::Serialize;

use super::generator::Generator;
use super::shrink::Counterexample;
use super::testbed::{Detail, Testbed};
use super::{Algorithm, Calibration, Error, Finding, Invariant, Outcome, Schedule, Takeover};
use crate::machine::MAX_DRIFT;

/// Shrinking finds only a local minimum. So up to this many counterexamples are shrunk, from this
/// many consecutive seeds.
const SHRUNK_COUNTEREXAMPLES: usize = 4;
const SEEDS_FOR_SHRINKING: usize = 200;
/// How many times a real-time schedule is replayed to confirm its violation.
const REAL_REPLAYS: usize = 3;

/// What [`Algorithm::test`] runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Each seed is one run.
    pub seeds: Range<u64>,
    /// The most nodes in a run; at least 2.
    pub nodes: u32,
    /// The longest pause, delay and timeout. `None`: three times [`Calibration::scale_ms`].
    /// `Some(0)`: there are none.
    pub max_pause_ms: Option<u64>,
    /// How much a clock may be fast or slow, in parts per million.
    pub drift_ppm: u32,
    /// See [`Schedule::time_max_ms`].
    pub time_max_ms: Option<u64>,
    /// All seeds are run and counted, even after a violation.
    pub keeps_going: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            seeds: 0..1_000,
            nodes: 3,
            max_pause_ms: None,
            drift_ppm: u32::try_from(MAX_DRIFT).unwrap_or(0),
            time_max_ms: None,
            keeps_going: false,
        }
    }
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedResult {
    pub seed: u64,
    /// The invariant that was violated first.
    pub broken: Option<Invariant>,
    /// Kept only in real time, where a seed does not determine its run.
    counterexample: Option<Box<Counterexample>>,
    is_unconfirmed: bool,
    coverage: Coverage,
    longest_stale_ms: u64,
}

/// The results of all runs, up to the first violation unless [`Options::keeps_going`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct TestReport {
    pub runs: usize,
    /// How many runs ended with a violation of each invariant, by its name; absent if none did.
    pub broken: BTreeMap<&'static str, usize>,
    pub finding: Option<Finding>,
    /// In real time: the seeds whose violation did not happen again in a replay. A busy computer
    /// can cause that.
    pub unconfirmed: Vec<u64>,
    pub coverage: Coverage,
    /// `None` if the device of a dead owner is never won.
    pub takeover: Option<Takeover>,
    /// The greatest [`Outcome::longest_stale_ms`].
    pub longest_stale_ms: u64,
}

/// The calls and faults that a set of runs exercised.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Coverage {
    /// The sum of their [`Outcome::counts`].
    pub counts: BTreeMap<&'static str, u64>,
    /// The most steps in one run.
    pub most_steps: usize,
    pub longest_run_ms: u64,
}

impl Algorithm {
    /// Runs the seeds in order on this thread, until one violates an invariant.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn test(&self, options: &Options) -> Result<TestReport, Error> {
        let calibration = self.calibrate()?;
        let mut results = Vec::new();
        for seed in options.seeds.clone() {
            let result = self.run_seed(calibration, options, seed)?;
            let is_last = result.broken.is_some() && !options.keeps_going;
            results.push(result);
            if is_last {
                break;
            }
        }
        self.summarize(calibration, options, results)
    }

    /// One run of [`Algorithm::test`], for a caller that spreads the runs over threads.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn run_seed(
        &self,
        calibration: Calibration,
        options: &Options,
        seed: u64,
    ) -> Result<SeedResult, Error> {
        let (schedule, outcome) = self.generate(calibration, options, seed, Detail::Verdict)?;
        let mut broken = outcome.violations.first().map(|violation| violation.invariant);

        let mut counterexample = None;
        if self.is_real() && broken.is_some() {
            for _ in 0..REAL_REPLAYS {
                if let Some(confirmed) = self.reproduce(schedule.clone(), calibration)? {
                    counterexample = Some(Box::new(confirmed));
                    break;
                }
            }
            broken =
                counterexample.as_ref().map(|counterexample| counterexample.violation().invariant);
        }

        Ok(SeedResult {
            seed,
            broken,
            counterexample,
            is_unconfirmed: broken.is_none() && !outcome.violations.is_empty(),
            coverage: Coverage {
                counts: outcome.counts,
                most_steps: schedule.steps.len(),
                longest_run_ms: outcome.ended_ms,
            },
            longest_stale_ms: outcome.longest_stale_ms,
        })
    }

    /// Combines the results of [`Algorithm::run_seed`], which may be in any order. Seeds after the
    /// first violation count only with [`Options::keeps_going`].
    ///
    /// # Errors
    /// If the violation cannot be repeated, because the type escapes virtual time.
    pub fn summarize(
        &self,
        calibration: Calibration,
        options: &Options,
        mut results: Vec<SeedResult>,
    ) -> Result<TestReport, Error> {
        results.sort_by_key(|result| result.seed);
        let mut report =
            TestReport { takeover: self.measure_takeover(calibration)?, ..TestReport::default() };

        for result in results {
            report.runs += 1;
            report.coverage.add(&result.coverage);
            report.longest_stale_ms = report.longest_stale_ms.max(result.longest_stale_ms);
            if result.is_unconfirmed {
                report.unconfirmed.push(result.seed);
            }

            let Some(invariant) = result.broken else { continue };
            *report.broken.entry(invariant.name()).or_default() += 1;
            if report.finding.is_none() {
                let (seed, smallest) = match result.counterexample {
                    Some(counterexample) => {
                        (result.seed, self.shrink(*counterexample, calibration)?)
                    }
                    None => {
                        self.smallest_counterexample(calibration, options, result.seed, invariant)?
                    }
                };
                report.finding = Some(self.finding(smallest, seed, calibration)?);
            }
            if !options.keeps_going {
                break;
            }
        }
        Ok(report)
    }

    /// Shrinks the first few violations of an invariant from `first_seed` on. Returns the smallest,
    /// and its seed.
    fn smallest_counterexample(
        &self,
        calibration: Calibration,
        options: &Options,
        first_seed: u64,
        invariant: Invariant,
    ) -> Result<(u64, Counterexample), Error> {
        let mut shrunk = Vec::new();
        for seed in (first_seed..options.seeds.end).take(SEEDS_FOR_SHRINKING) {
            let (schedule, outcome) = self.generate(calibration, options, seed, Detail::Verdict)?;
            if outcome.violations.first().is_some_and(|violation| violation.invariant == invariant)
            {
                let counterexample =
                    self.reproduce(schedule, calibration)?.ok_or(Error::NotRepeatable)?;
                shrunk.push((seed, self.shrink(counterexample, calibration)?));
            }
            if shrunk.len() == SHRUNK_COUNTEREXAMPLES {
                break;
            }
        }

        let smallest = shrunk
            .into_iter()
            .min_by_key(|(_, found)| (found.schedule.nodes, found.schedule.steps.len()));
        smallest.ok_or(Error::NotRepeatable)
    }

    pub(super) fn generate(
        &self,
        calibration: Calibration,
        options: &Options,
        seed: u64,
        detail: Detail,
    ) -> Result<(Schedule, Outcome), Error> {
        let testbed = Testbed::new(self.clone(), options.time_max_ms, detail);
        Generator::new(testbed, calibration, options, seed).run()
    }
}

impl Coverage {
    fn add(&mut self, other: &Coverage) {
        for (name, count) in &other.counts {
            *self.counts.entry(name).or_default() += count;
        }
        self.most_steps = self.most_steps.max(other.most_steps);
        self.longest_run_ms = self.longest_run_ms.max(other.longest_run_ms);
    }
}
