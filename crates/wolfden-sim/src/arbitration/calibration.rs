//! Calibration: a few simple runs that precede the search for flaws. They measure the algorithm's
//! timing, so that faults can be scaled to match, and check that its code stays in virtual time.

use serde::Serialize;

use super::testbed::{Detail, Testbed};
use super::{Action, Algorithm, Entry, Error, LogLine, Outcome, Schedule};

/// A busy machine can make a step appear to wait in real time, so the wait is reported only if it
/// occurs in this many runs in a row.
const BLOCKED_RUNS: usize = 6;
const MIN_SCALE_MS: u64 = 100;
/// A longer sleep is taken to mean "for ever".
const MAX_SLEEP_MS: u64 = 30_000;

/// In real time the calls are not counted, and an algorithm is assumed to decide within this many
/// file or socket calls.
const REAL_TAKEOVER_CALLS: u32 = 6;
const MIN_REAL_SCALE_MS: u64 = 500;

/// How an algorithm behaves without faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Calibration {
    /// How long it takes to win a new device.
    pub first_win_ms: u64,
    /// How long it takes to win the device of a dead owner; `None` if it never does.
    pub takeover_ms: Option<u64>,
    /// The algorithm's time scale: its takeover time or its longest sleep, whichever is longer.
    pub scale_ms: u64,
    /// How many device calls that takeover takes.
    pub takeover_calls: u32,
}

impl Algorithm {
    /// Measures the algorithm's timing.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn calibrate(&self) -> Result<Calibration, Error> {
        if self.is_real() {
            return self.calibrate_in_real_time();
        }
        let alone = Schedule::new(2).at(0, 1, Action::Challenge);
        let (outcome, _) = self.run_watched(&alone)?;
        let first_win_ms = outcome.first_win(1).unwrap_or(0);

        let death_ms = first_win_ms + MIN_SCALE_MS;
        let takeover =
            alone.clone().at(death_ms, 1, Action::Kill).at(death_ms, 2, Action::Challenge);
        let (outcome, longest_sleep_ms) = self.run_watched(&takeover)?;
        let takeover_ms = outcome.first_win(2).map(|won_ms| won_ms - death_ms);
        let scale_ms =
            takeover_ms.unwrap_or(0).max(longest_sleep_ms.min(MAX_SLEEP_MS)).max(MIN_SCALE_MS);
        let takeover_calls =
            outcome.calls.iter().rfind(|call| call.node == 2).map_or(1, |call| call.number);

        // This run measures nothing. It checks that defence and Release also stay in virtual time.
        let release_ms = death_ms + 2 * scale_ms;
        let defence = alone.at(death_ms, 2, Action::Call(Entry::Arbitrate)).at(
            release_ms,
            1,
            Action::Call(Entry::Release),
        );
        self.run_watched(&defence.until(release_ms + MIN_SCALE_MS))?;

        Ok(Calibration { first_win_ms, takeover_ms, scale_ms, takeover_calls })
    }

    fn calibrate_in_real_time(&self) -> Result<Calibration, Error> {
        let mut testbed = Testbed::new(self.clone(), None, Detail::Log);
        testbed.open_all(2);
        testbed.apply(1, Action::Call(Entry::Arbitrate));
        let alone = testbed.finish()?;

        let Some(first_win_ms) = alone.first_win(1) else {
            let lines = alone
                .log
                .iter()
                .map(LogLine::to_string)
                .chain(alone.violations.into_iter().map(|found| found.text));
            return Err(Error::Library(format!(
                "Arbitrate fails on an unowned device. Give the type the properties that it needs, \
                 as in --set 'Path={{dir}}/lock'\n{}",
                lines.collect::<Vec<_>>().join("\n")
            )));
        };

        let death_ms = testbed.now_ms();
        testbed.apply(1, Action::Kill);
        testbed.apply(2, Action::Challenge);
        let takeover_ms = testbed.finish()?.first_win(2).map(|won_ms| won_ms - death_ms);

        let scale_ms = takeover_ms.unwrap_or(0).max(MIN_REAL_SCALE_MS);
        Ok(Calibration { first_win_ms, takeover_ms, scale_ms, takeover_calls: REAL_TAKEOVER_CALLS })
    }

    /// Runs a schedule at least twice, and fails if the runs differ or wait in real time. Also
    /// returns the longest sleep.
    pub(super) fn run_watched(&self, schedule: &Schedule) -> Result<(Outcome, u64), Error> {
        let run = || {
            let mut testbed = Testbed::new(self.clone(), schedule.time_max_ms, Detail::Watched);
            let outcome = testbed.run(schedule)?;
            Ok::<_, Error>((
                outcome,
                testbed.longest_sleep_ms,
                std::mem::take(&mut testbed.blocked),
            ))
        };

        let (outcome, longest_sleep_ms, mut blocked) = run()?;
        for _ in 1..BLOCKED_RUNS {
            let (again, _, blocked_again) = run()?;
            check_same(&outcome.log, &again.log)?;
            blocked.retain(|exchange| blocked_again.contains(exchange));
            if blocked.is_empty() {
                return Ok((outcome, longest_sleep_ms));
            }
        }

        Err(Error::Escaped(
            "it waits in real time, as in std::thread::sleep or for a file or a socket. Wait with \
             Context::clock, and keep what the nodes share on Context::device. To test it as it \
             is, pass --real."
                .to_owned(),
        ))
    }
}

/// Fails if two runs of one schedule have different logs.
fn check_same(first: &[LogLine], second: &[LogLine]) -> Result<(), Error> {
    let Some(index) =
        (0..first.len().max(second.len())).find(|index| first.get(*index) != second.get(*index))
    else {
        return Ok(());
    };

    let [first, second] = [first, second]
        .map(|log| log.get(index).map_or("  nothing".to_owned(), LogLine::to_string));
    Err(Error::Escaped(format!(
        "two runs of one schedule differ. Does it read std::time, use random numbers, or keep \
         something in a static or a file? Use Context::clock, Device::initiator and the device.\n\
         The first run:\n{first}\nThe second:\n{second}"
    )))
}
