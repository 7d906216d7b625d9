//! Estimates with 95 % confidence intervals.
//!
//! Runs are independent of each other, but the moments within a run are not. So intervals come from
//! the spread between runs. That spread says nothing about events too rare to have occurred, so
//! runs that all agree give no interval, and that of a rate is never narrower than the number of
//! events allows.

use serde::Serialize;

/// The 97.5th percentile of the normal distribution.
const Z: f64 = 1.959_964;
/// The same percentile of Student's t distribution with 1 to 4 degrees of freedom, where the series
/// in `student_t` is too inaccurate.
const SMALL_T: [f64; 4] = [12.706_2, 4.302_7, 3.182_4, 2.776_4];

/// An estimate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Estimate {
    pub value: f64,
    /// The ends of its 95 % confidence interval; `None` if the runs give none.
    pub interval: Option<(f64, f64)>,
}

impl Estimate {
    /// Applies a monotonic function to the value and to both ends of the interval.
    #[must_use]
    pub fn map(self, function: impl Fn(f64) -> f64) -> Estimate {
        let ends = self.interval.map(|(low, high)| (function(low), function(high)));
        Estimate { value: function(self.value), interval: ends.map(|(a, b)| (a.min(b), a.max(b))) }
    }
}

/// The mean of values that cannot be negative.
#[must_use]
pub fn mean(values: &[f64]) -> Estimate {
    let runs: Vec<(f64, f64)> = values.iter().map(|value| (*value, 1.0)).collect();
    ratio(&runs).map(|value| value.max(0.0))
}

/// A share of the time, of which the part `known` has been calculated. Each run gives (time beyond
/// that part, duration).
///
/// Estimating only the rest (the method of control variates) leaves the spread of the known part
/// out of the interval.
#[must_use]
pub fn share(known: f64, runs: &[(f64, f64)]) -> Estimate {
    ratio(runs).map(|rest| (known + rest).clamp(0.0, 1.0))
}

/// Events per unit of time. Each run gives (events, duration). The interval includes the score
/// interval of a Poisson count.
#[must_use]
pub fn rate(runs: &[(f64, f64)]) -> Estimate {
    let estimate = ratio(runs).map(|rate| rate.max(0.0));
    let (count, time) = sums(runs);
    let centre = count + Z * Z / 2.0;
    let radius = Z * (count + Z * Z / 4.0).sqrt();
    let interval = (time > 0.0)
        .then(|| widen(estimate, (centre - radius).max(0.0) / time, (centre + radius) / time));
    Estimate { interval, ..estimate }
}

/// The least of the ascending values that at least `share` of them do not exceed; 0 if there are
/// none.
#[must_use]
pub fn percentile(sorted: &[f64], share: f64) -> f64 {
    let rank = (share * sorted.len() as f64).ceil() as usize;
    sorted.get(rank.saturating_sub(1)).copied().unwrap_or(0.0)
}

/// The ratio of the sums of (numerator, denominator), with Student's interval from the residuals.
fn ratio(runs: &[(f64, f64)]) -> Estimate {
    let (numerator, denominator) = sums(runs);
    if denominator <= 0.0 {
        return Estimate::default();
    }

    let value = numerator / denominator;
    let n = runs.len() as f64;
    let has_spread = runs.iter().any(|run| *run != runs[0]);
    let interval = has_spread.then(|| {
        let squares: f64 = runs.iter().map(|(x, y)| (x - value * y).powi(2)).sum();
        let radius = student_t(runs.len() - 1) * (squares * n / (n - 1.0)).sqrt() / denominator;
        (value - radius, value + radius)
    });
    Estimate { value, interval }
}

fn sums(runs: &[(f64, f64)]) -> (f64, f64) {
    runs.iter().fold((0.0, 0.0), |sum, run| (sum.0 + run.0, sum.1 + run.1))
}

/// The smallest interval that contains both the estimate's interval and `low..=high`.
fn widen(estimate: Estimate, low: f64, high: f64) -> (f64, f64) {
    estimate.interval.map_or((low, high), |(from, to)| (from.min(low), to.max(high)))
}

/// The 97.5th percentile of Student's t distribution (Abramowitz and Stegun, 26.7.5).
fn student_t(degrees: usize) -> f64 {
    SMALL_T.get(degrees - 1).copied().unwrap_or_else(|| {
        let n = degrees as f64;
        let g1 = (Z.powi(3) + Z) / 4.0;
        let g2 = (5.0 * Z.powi(5) + 16.0 * Z.powi(3) + 3.0 * Z) / 96.0;
        let g3 = (3.0 * Z.powi(7) + 19.0 * Z.powi(5) + 17.0 * Z.powi(3) - 15.0 * Z) / 384.0;
        Z + g1 / n + g2 / (n * n) + g3 / (n * n * n)
    })
}
