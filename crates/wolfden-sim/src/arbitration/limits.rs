//! How long a takeover lasts, and the longest pause and the greatest drift that an algorithm
//! survives.
//!
//! The limits depend on when the fault meets the owner's defence, and on when the challenger
//! begins. The worst case is reported, rounded down.

use serde::Serialize;

use super::testbed::{Detail, Testbed};
use super::{
    Action, Algorithm, Calibration, CallFault, Calls, DeviceCall, Error, Outcome, Schedule,
};

/// The greatest drift that is tried, and that a schedule should have: 50 %.
pub const MAX_DRIFT_PPM: u32 = 500_000;
const DRIFT_STEP_PPM: u64 = 100;
/// Device calls delay a challenger by about this much, which would hide some drift that a faster
/// device exposes.
const CALL_TIME_MS: u64 = 20;
/// The longest pause that is tried, as a multiple of the algorithm's scale.
const MAX_PAUSE_SCALES: u64 = 8;
/// How many consecutive calls of the owner are tried.
const PHASES: usize = 6;
/// Only this many of a challenger's first calls, and as many of its last, are assumed to decide.
const OUTER_CALLS: usize = 3;
const TAKEOVER_SAMPLES: u64 = 31;

/// What an algorithm survives. A limit is `None` if the algorithm survived the largest value tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Limits {
    /// After a pause of this length the owner still has the device, whenever another node
    /// challenges it.
    pub longest_pause_ms: Option<u64>,
    /// With the owner's clock this much slow and the challenger's this much fast, no invariant is
    /// violated, whether or not the owner is cut off from the device. In parts per million.
    pub greatest_drift_ppm: Option<u32>,
}

/// The time from an owner's death, at which another node begins to arbitrate, until that node wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Takeover {
    pub median_ms: u64,
    pub max_ms: u64,
}

/// A call with which an owner defends its device.
#[derive(Clone, Copy)]
struct Defence {
    /// When the owner's previous call reached the device.
    previous_ms: u64,
    call: DeviceCall,
}

impl Algorithm {
    /// Measures the limits in virtual time.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn limits(&self) -> Result<Limits, Error> {
        let calibration = self.calibrate()?;
        let steps = bisect(u64::from(MAX_DRIFT_PPM) / DRIFT_STEP_PPM, |steps| {
            self.survives_drift(
                calibration,
                i32::try_from(steps * DRIFT_STEP_PPM).unwrap_or(i32::MAX),
            )
        })?;

        // Both clocks drift, so each accounts for half of the time.
        let margin_ppm = 1_000_000 * CALL_TIME_MS / 2 / calibration.scale_ms;
        let drift_ppm =
            steps.map(|steps| round_down((steps * DRIFT_STEP_PPM).saturating_sub(margin_ppm)));
        Ok(Limits {
            longest_pause_ms: self
                .longest_pause(calibration)?
                .map(|ms| round_down(ms.saturating_sub(CALL_TIME_MS))),
            greatest_drift_ppm: drift_ppm.map(|ppm| u32::try_from(ppm).unwrap_or(MAX_DRIFT_PPM)),
        })
    }

    pub(super) fn measure_takeover(
        &self,
        calibration: Calibration,
    ) -> Result<Option<Takeover>, Error> {
        let Some(first_ms) = calibration.takeover_ms else { return Ok(None) };

        let mut times = vec![first_ms];
        let samples = if self.is_real() { 0 } else { TAKEOVER_SAMPLES };
        for sample in 0..samples {
            let death_ms =
                calibration.first_win_ms + calibration.scale_ms * sample / TAKEOVER_SAMPLES;
            let outcome = self.probe(&owned().at(death_ms, 1, Action::Kill).at(
                death_ms,
                2,
                Action::Challenge,
            ))?;
            times.extend(outcome.first_win(2).map(|won_ms| won_ms - death_ms));
        }

        times.sort_unstable();
        Ok(Some(Takeover { median_ms: times[times.len() / 2], max_ms: times[times.len() - 1] }))
    }

    /// The longest pause after which the owner keeps the device, at the worst point of its defence.
    /// `None` if it survives every pause that is tried.
    fn longest_pause(&self, calibration: Calibration) -> Result<Option<u64>, Error> {
        let leads = self.challenger_leads(&owned(), calibration)?;
        let mut longest_ms = None;
        for Defence { previous_ms, call } in self.defences(&owned(), calibration)? {
            for fault in [None, Some(CallFault::PauseBefore), Some(CallFault::PauseAfter)] {
                let survives = |ms: u64| {
                    let paused = match fault {
                        Some(fault) => owned().at(
                            0,
                            1,
                            Action::AtCall { calls: Calls::nth(call.number), fault, ms },
                        ),
                        None => owned().at(call.made_ms.saturating_sub(1), 1, Action::Pause { ms }),
                    };
                    let resumes_ms = call.made_ms + ms;
                    let paused = paused.until(resumes_ms + calibration.scale_ms);

                    for begin_ms in challenge_times(previous_ms, resumes_ms, &leads) {
                        let outcome =
                            self.probe(&paused.clone().at(begin_ms, 2, Action::Challenge))?;
                        if !outcome.losses.is_empty() || outcome.first_win(2).is_some() {
                            return Ok(false);
                        }
                    }
                    Ok(true)
                };

                // Searching only below the limit found so far yields the minimum over all cases.
                let limit_ms = longest_ms.unwrap_or(MAX_PAUSE_SCALES * calibration.scale_ms);
                if let Some(survived_ms) = bisect(limit_ms, survives)? {
                    longest_ms = Some(survived_ms);
                }
            }
        }
        Ok(longest_ms)
    }

    /// Whether the invariants hold with the owner's clock `ppm` slow and the challenger's `ppm`
    /// fast.
    fn survives_drift(&self, calibration: Calibration, ppm: i32) -> Result<bool, Error> {
        let drifting =
            Schedule::new(2).at(0, 1, Action::Drift { ppm: -ppm }).at(0, 2, Action::Drift { ppm });
        let owned = drifting.at(0, 1, Action::Challenge);
        let leads = self.challenger_leads(&owned, calibration)?;
        for Defence { previous_ms, call } in self.defences(&owned, calibration)? {
            let connected = owned.clone().until(previous_ms + 3 * calibration.scale_ms);
            let cut = connected.clone().at(previous_ms, 1, Action::Cut);
            let gives_up_ms =
                self.probe(&cut)?.losses.first().map_or(cut.until_ms, |(_, at_ms)| *at_ms);

            for (schedule, deadline_ms) in [(cut, gives_up_ms), (connected, call.made_ms)] {
                for begin_ms in challenge_times(previous_ms, deadline_ms, &leads) {
                    let challenged = schedule.clone().at(begin_ms, 2, Action::Challenge);
                    if !self.probe(&challenged)?.violations.is_empty() {
                        return Ok(false);
                    }
                }
            }
        }
        Ok(true)
    }

    /// The owner's first calls after its win. If the owner never defends, returns one placeholder
    /// call at the time of the win.
    fn defences(&self, owned: &Schedule, calibration: Calibration) -> Result<Vec<Defence>, Error> {
        let until_ms = 2 * calibration.first_win_ms + 5 * calibration.scale_ms;
        let outcome = self.probe(&owned.clone().until(until_ms))?;
        let won_ms = outcome.first_win(1).unwrap_or(until_ms);

        let pairs = outcome.calls.windows(2).filter(|pair| pair[1].made_ms >= won_ms).take(PHASES);
        let mut defences: Vec<_> =
            pairs.map(|pair| Defence { previous_ms: pair[0].arrives_ms, call: pair[1] }).collect();

        if defences.is_empty() {
            let call = DeviceCall {
                node: 1,
                number: u32::MAX,
                made_ms: won_ms + 1,
                arrives_ms: won_ms + 1,
            };
            defences.push(Defence { previous_ms: won_ms, call });
        }
        Ok(defences)
    }

    /// How long after its start a challenger makes the calls that may decide, for an owner that has
    /// just died and for one that died long ago.
    fn challenger_leads(
        &self,
        owned: &Schedule,
        calibration: Calibration,
    ) -> Result<Vec<u64>, Error> {
        let death_ms = 2 * calibration.first_win_ms + CALL_TIME_MS;
        let mut leads = Vec::new();
        for begin_ms in [death_ms, death_ms + 2 * calibration.scale_ms] {
            let outcome = self.probe(&owned.clone().at(death_ms, 1, Action::Kill).at(
                begin_ms,
                2,
                Action::Challenge,
            ))?;
            let offsets_ms = outcome
                .calls
                .iter()
                .filter(|call| call.node == 2)
                .map(|call| call.arrives_ms - begin_ms);
            leads.extend(offsets_ms.clone().take(OUTER_CALLS));
            leads.extend(offsets_ms.rev().take(OUTER_CALLS));
        }
        Ok(leads)
    }

    /// Runs a schedule without keeping a log.
    fn probe(&self, schedule: &Schedule) -> Result<Outcome, Error> {
        Testbed::new(self.clone(), schedule.time_max_ms, Detail::Verdict).run(schedule)
    }
}

/// A schedule in which node 1 wins the device. Callers add node 2 as the challenger.
fn owned() -> Schedule {
    Schedule::new(2).at(0, 1, Action::Challenge)
}

/// The most dangerous times for a challenger to begin: right after the owner's last call, and so
/// that one of its own calls is answered just before the deadline.
fn challenge_times(previous_ms: u64, deadline_ms: u64, leads: &[u64]) -> Vec<u64> {
    let mut times: Vec<u64> = leads
        .iter()
        .map(|lead_ms| deadline_ms.saturating_sub(lead_ms + 2).max(previous_ms))
        .collect();
    times.push(previous_ms);
    times.sort_unstable();
    times.dedup();
    times
}

/// Keeps two significant digits.
fn round_down(value: u64) -> u64 {
    let unit = 10_u64.pow(value.checked_ilog10().unwrap_or(0).saturating_sub(1));
    value - value % unit
}

/// The greatest value for which `survives` is true, or 0 if there is none. Returns `None` if even
/// `limit` is survived.
fn bisect(limit: u64, survives: impl Fn(u64) -> Result<bool, Error>) -> Result<Option<u64>, Error> {
    if survives(limit)? {
        return Ok(None);
    }

    let mut low = 0_u64;
    let mut high = limit;
    while low + 1 < high {
        let middle = low.midpoint(high);
        if survives(middle)? {
            low = middle;
        } else {
            high = middle;
        }
    }
    Ok(Some(low))
}
