//! Stories drawn from seeds, and what many of them show.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::Serialize;

use super::draft::Draft;
use super::{Action, Algorithm, Calibration, DEFAULT_TIME_MAX_MS, Error, Finding, Invariant, Outcome, Story};
use crate::machine::MAX_DRIFT;

/// The seeds take these in turn.
const KINDS: [Kind; 4] = [Kind::Takeover, Kind::Crisis, Kind::Handovers, Kind::Race];

/// What the story of a seed is about.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// No fault but the owner's death. It measures the takeover.
    Takeover,
    Crisis,
    Handovers,
    Race,
}

impl Kind {
    fn of(seed: u64) -> Kind {
        KINDS[(seed % KINDS.len() as u64) as usize]
    }
}

/// What [`Algorithm::test`] runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    pub seeds: Range<u64>,
    /// The most nodes in a story; at least 2.
    pub nodes: u32,
    pub faults: Faults,
    /// The limit of [`super::Invariant::DeviceIsWon`].
    pub time_max_ms: u64,
    /// All seeds are run and counted, even after one has broken an invariant.
    pub keeps_going: bool,
}

/// The faults that are drawn, beside deaths and restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Faults {
    /// The longest pause, delay and timeout. `None`: three times [`Calibration::scale_ms`]. `Some(0)`: none of them.
    pub max_pause_ms: Option<u64>,
    pub delays: bool,
    pub lost_answers: bool,
    /// Paths to the device are cut.
    pub cuts: bool,
    /// Each clock is right, or this much fast or slow, in parts per million.
    pub drift_ppm: u32,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            seeds: 0..1_000,
            nodes: 3,
            faults: Faults::default(),
            time_max_ms: DEFAULT_TIME_MAX_MS,
            keeps_going: false,
        }
    }
}

impl Default for Faults {
    fn default() -> Faults {
        let drift_ppm = u32::try_from(MAX_DRIFT).unwrap_or(0);
        Faults { max_pause_ms: None, delays: true, lost_answers: true, cuts: true, drift_ppm }
    }
}

/// What one seed has shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedResult {
    pub seed: u64,
    /// In the order in which they were broken.
    pub broken: Vec<Invariant>,
    takeover_ms: Option<u64>,
    longest_stale_ms: u64,
}

/// What the seeds have shown, up to the first that breaks an invariant unless [`Options::keeps_going`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TestReport {
    pub runs: usize,
    /// In how many of them each invariant was broken, by its name; absent if in none.
    pub broken: BTreeMap<&'static str, usize>,
    pub finding: Option<Finding>,
    /// From the owner's death, at which the others begin, until one wins; in the runs that have no other fault.
    pub takeover: Option<Percentiles>,
    /// The greatest [`super::Outcome::longest_stale_ms`].
    pub longest_stale_ms: u64,
}

/// A sample of times. The percentiles are by nearest rank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Percentiles {
    pub count: usize,
    pub median_ms: u64,
    pub p99_ms: u64,
    pub max_ms: u64,
}

impl Algorithm {
    /// Runs the seeds in order, until one breaks an invariant.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn test(&self, options: &Options) -> Result<TestReport, Error> {
        let calibration = self.calibrate()?;
        let mut results: Vec<SeedResult> = Vec::new();
        for seed in options.seeds.clone() {
            results.push(self.run_seed(calibration, options, seed)?);
            if !options.keeps_going && results.last().is_some_and(|result| !result.broken.is_empty()) {
                break;
            }
        }
        self.summarize(calibration, options, results)
    }

    /// One run of [`Algorithm::test`], for a caller that spreads them over threads.
    ///
    /// # Errors
    /// As there.
    pub fn run_seed(&self, calibration: Calibration, options: &Options, seed: u64) -> Result<SeedResult, Error> {
        let (story, outcome) = self.play_seed(calibration, options, seed)?;
        let death = story.steps.iter().find(|step| step.action == Action::Kill && Kind::of(seed) == Kind::Takeover);
        let takeover_ms =
            death.and_then(|death| outcome.first_win(|node| node != death.node)?.checked_sub(death.at_ms));
        let broken = outcome.violations.iter().map(|violation| violation.invariant).collect();
        Ok(SeedResult { seed, broken, takeover_ms, longest_stale_ms: outcome.longest_stale_ms })
    }

    /// The report of such runs, in any order. Those after the first violation count only with [`Options::keeps_going`].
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
        let first = results.iter().position(|result| !result.broken.is_empty());
        results.truncate(first.filter(|_| !options.keeps_going).map_or(usize::MAX, |index| index + 1));
        let seed = first.map(|index| results[index].seed);
        let shrink = |seed| self.shrink(self.play_seed(calibration, options, seed)?.0, seed, calibration);
        let finding = seed.map(shrink).transpose()?;
        let mut times: Vec<u64> = results.iter().filter_map(|result| result.takeover_ms).collect();
        times.sort_unstable();
        let percentile = |percent: usize| times[(times.len() * percent).div_ceil(100) - 1];
        let takeover = times.last().map(|max_ms| Percentiles {
            count: times.len(),
            median_ms: percentile(50),
            p99_ms: percentile(99),
            max_ms: *max_ms,
        });
        let longest_stale_ms = results.iter().map(|result| result.longest_stale_ms).max().unwrap_or(0);
        let mut broken = BTreeMap::new();
        for invariant in results.iter().flat_map(|result| &result.broken) {
            *broken.entry(invariant.name()).or_insert(0) += 1;
        }
        Ok(TestReport { runs: results.len(), broken, finding, takeover, longest_stale_ms })
    }

    pub(super) fn play_seed(
        &self,
        calibration: Calibration,
        options: &Options,
        seed: u64,
    ) -> Result<(Story, Outcome), Error> {
        let draft = Draft::new(calibration, options, seed);
        let play = |story: Story| self.play(&story).map(|outcome| (story, outcome));
        match Kind::of(seed) {
            Kind::Takeover => play(draft.into_takeover()),
            Kind::Crisis => play(draft.into_crisis()),
            Kind::Handovers => self.play_handovers(draft),
            Kind::Race => self.play_race(draft, options.nodes),
        }
    }
}
