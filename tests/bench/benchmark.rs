//! What a benchmark is, and how its rounds become one result.

use std::path::Path;

use anyhow::{Context, Result, anyhow};

/// Selects full or reduced problem sizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Scale {
    /// Smaller sizes, to try it out.
    pub(crate) is_quick: bool,
}

impl Scale {
    /// `full`, or `quick` in a quick run.
    pub(crate) fn pick(self, full: u32, quick: u32) -> u32 {
        if self.is_quick { quick } else { full }
    }
}

/// Rounds per benchmark.
const ROUNDS: usize = 3;

/// A measurement; the error says why there is none.
pub(crate) type Measurement = Result<f64>;

/// A performance target.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Target {
    /// At most this multiple of the first baseline's cost.
    MaxRatio(f64),
    /// At most this.
    AtMost(f64),
    /// At least this: more is better.
    AtLeast(f64),
}

/// What a figure is compared with.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Baseline {
    pub(crate) name: &'static str,
    /// The required programs, each with its Debian package.
    pub(crate) required_tools: &'static [(&'static str, &'static str)],
    pub(crate) measure: fn(Scale) -> Measurement,
}

/// One row of the report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Benchmark {
    pub(crate) name: &'static str,
    pub(crate) unit: &'static str,
    /// Measures Wolfden.
    pub(crate) measure: fn(Scale) -> Measurement,
    /// An aim that is a ratio refers to the first.
    pub(crate) baselines: &'static [Baseline],
    pub(crate) target: Target,
}

/// The results of one benchmark.
#[derive(Debug)]
pub(crate) struct BenchResult {
    pub(crate) benchmark: Benchmark,
    pub(crate) scale: Scale,
    pub(crate) wolfden: Measurement,
    pub(crate) baselines: Vec<(Baseline, Measurement)>,
}

impl BenchResult {
    /// Runs a benchmark and its baselines alternately for several rounds.
    #[must_use]
    pub(crate) fn measure(benchmark: Benchmark, scale: Scale) -> BenchResult {
        let mut samples = Vec::new();
        let mut baseline_samples =
            benchmark.baselines.iter().map(|_| Vec::new()).collect::<Vec<_>>();
        for _ in 0..ROUNDS {
            samples.push((benchmark.measure)(scale));
            for (baseline, measurement) in benchmark.baselines.iter().zip(&mut baseline_samples) {
                measurement.push(baseline.measure(scale));
            }
        }
        BenchResult {
            benchmark,
            scale,
            wolfden: median(samples),
            baselines: benchmark
                .baselines
                .iter()
                .copied()
                .zip(baseline_samples.into_iter().map(median))
                .collect(),
        }
    }

    /// Wolfden's cost relative to the first baseline; below 1 is better.
    #[must_use]
    pub(crate) fn ratio(&self) -> Option<f64> {
        self.ratio_to(&self.baselines.first()?.1)
    }

    /// Wolfden's cost relative to the result of a baseline.
    #[must_use]
    pub(crate) fn ratio_to(&self, baseline: &Measurement) -> Option<f64> {
        let baseline = baseline.as_ref().ok()?;
        let value = self.wolfden.as_ref().ok()?;
        let ratio =
            if self.benchmark.is_higher_better() { baseline / value } else { value / baseline };
        ratio.is_finite().then_some(ratio)
    }

    /// Whether the target is met. `None` if a measurement is missing, or in a quick run, to which
    /// targets do not apply.
    #[must_use]
    pub(crate) fn is_target_met(&self) -> Option<bool> {
        let value = *self.wolfden.as_ref().ok().filter(|_| !self.scale.is_quick)?;
        match self.benchmark.target {
            Target::MaxRatio(times) => self.ratio().map(|ratio| ratio <= times),
            Target::AtMost(max) => Some(value <= max),
            Target::AtLeast(min) => Some(value >= min),
        }
    }
}

impl Benchmark {
    #[must_use]
    pub(crate) fn is_higher_better(&self) -> bool {
        matches!(self.target, Target::AtLeast(_)) || self.unit.ends_with("/s")
    }
}

impl Baseline {
    fn measure(&self, scale: Scale) -> Measurement {
        match self.required_tools.iter().find(|(program, _)| !is_installed(program)) {
            Some((_, package)) => Err(anyhow!("not installed (Debian package {package})")),
            None => (self.measure)(scale),
        }
    }
}

/// The median, or the first error: leaving out a failed round would flatter the result.
fn median(samples: Vec<Measurement>) -> Measurement {
    let mut samples = samples.into_iter().collect::<Result<Vec<f64>>>()?;
    samples.sort_by(f64::total_cmp);
    samples.get(samples.len() / 2).copied().context("not measured")
}

fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    // Daemons are in /usr/sbin, which is usually only on root's PATH.
    let folders = std::env::split_paths(&path).chain([Path::new("/usr/sbin").to_owned()]);
    folders.into_iter().any(|folder| folder.join(program).is_file())
}
