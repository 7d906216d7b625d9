//! Minimizes a counterexample: the fewest nodes and steps, then the earliest times and the shortest
//! faults.

use super::testbed::{Detail, Testbed};
use super::{Action, Algorithm, Calibration, Entry, Error, Outcome, Schedule, Violation};

/// Shrinking stops after this many simulated device calls and steps, or this much real time.
const SIMULATED_BUDGET: u64 = 300_000;
const REAL_BUDGET_MS: u64 = 60_000;
/// Removing two steps at once is tried only up to this many steps.
const MAX_STEPS_FOR_PAIRS: usize = 12;

/// A schedule that ends with a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Counterexample {
    pub(super) schedule: Schedule,
    pub(super) outcome: Outcome,
}

impl Counterexample {
    pub(super) fn violation(&self) -> &Violation {
        &self.outcome.violations[0]
    }
}

impl Algorithm {
    /// Runs a schedule up to its first violation; `None` if it has none.
    pub(super) fn reproduce(
        &self,
        schedule: Schedule,
        calibration: Calibration,
    ) -> Result<Option<Counterexample>, Error> {
        let run = self.run_to_violation(schedule, calibration)?;
        Ok((!run.outcome.violations.is_empty()).then_some(run))
    }

    /// Runs a schedule, and drops the steps after its first violation. The result is a real
    /// counterexample only if its outcome has a violation.
    fn run_to_violation(
        &self,
        mut schedule: Schedule,
        calibration: Calibration,
    ) -> Result<Counterexample, Error> {
        let mut testbed = Testbed::new(self.clone(), schedule.time_max_ms, Detail::Verdict);
        testbed.open_all(schedule.nodes);

        let mut taken = 0;
        for step in &schedule.steps {
            testbed.run_while(step.at_ms.saturating_sub(testbed.now_ms()), |_| true);
            if testbed.has_failed() {
                break;
            }
            testbed.run_step(*step);
            taken += 1;
        }
        schedule.steps.truncate(taken);

        // Run a little longer, because removing a step may have delayed the violation.
        let end_ms = schedule.until_ms + 2 * calibration.scale_ms;
        testbed.run_while(end_ms.saturating_sub(testbed.now_ms()), |_| true);
        if self.is_real() && testbed.has_failed() {
            // This run cannot be repeated exactly, so its log has to show how the overlap ends.
            testbed.run_until(testbed.now_ms() + calibration.scale_ms / 2);
        }

        let outcome = testbed.finish()?;
        if let Some(violation) = outcome.violations.first() {
            schedule.until_ms = violation.at_ms + 1;
        }
        Ok(Counterexample { schedule, outcome })
    }

    pub(super) fn shrink(
        &self,
        best: Counterexample,
        calibration: Calibration,
    ) -> Result<Counterexample, Error> {
        let budget = if self.is_real() { REAL_BUDGET_MS } else { SIMULATED_BUDGET };
        let mut shrinker = Shrinker { algorithm: self, calibration, best, budget };
        shrinker.remove_nodes()?;
        shrinker.remove_steps()?;

        // In real time, a schedule with minimal times would fail only now and then.
        while !self.is_real() {
            for index in 0..shrinker.len() {
                shrinker.simplify_step(index)?;
            }

            let before = shrinker.len();
            shrinker.remove_nodes()?;
            shrinker.remove_steps()?;
            if shrinker.len() == before {
                break;
            }
        }

        shrinker.budget = budget;
        shrinker.renumber_nodes()?;
        Ok(shrinker.best)
    }
}

struct Shrinker<'a> {
    algorithm: &'a Algorithm,
    calibration: Calibration,
    best: Counterexample,
    budget: u64,
}

impl Shrinker<'_> {
    fn len(&self) -> usize {
        self.best.schedule.steps.len()
    }

    /// Drops all steps of a node, or gives them to another node.
    fn remove_nodes(&mut self) -> Result<(), Error> {
        let used = self.used_nodes();
        if used.len() <= 2 {
            return Ok(());
        }

        for &node in &used {
            self.try_change(|schedule| schedule.steps.retain(|step| step.node != node))?;
            for other in self.used_nodes().into_iter().filter(|other| *other < node) {
                self.try_change(|schedule| {
                    for step in schedule.steps.iter_mut().filter(|step| step.node == node) {
                        step.node = other;
                    }
                })?;
            }
        }
        Ok(())
    }

    /// Delta debugging: removes ever smaller ranges of steps.
    fn remove_steps(&mut self) -> Result<(), Error> {
        let mut size = self.len();
        loop {
            size = size.div_ceil(2).max(1);
            let before = self.len();
            let mut start = 0;
            while start < self.len() {
                let end = self.len().min(start + size);
                if !self.try_change(|schedule| drop(schedule.steps.drain(start..end)))? {
                    start = end;
                }
            }

            if size == 1 && self.len() == before && !self.remove_pair()? {
                return Ok(());
            }
        }
    }

    /// Removes two steps that undo each other, such as a cut and its repair. Returns whether there
    /// were any.
    fn remove_pair(&mut self) -> Result<bool, Error> {
        if self.len() > MAX_STEPS_FOR_PAIRS || self.algorithm.is_real() {
            return Ok(false);
        }

        for second in 1..self.len() {
            for first in 0..second {
                let remove_both = |schedule: &mut Schedule| {
                    schedule.steps.remove(second);
                    schedule.steps.remove(first);
                };
                if self.try_change(remove_both)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Tries an earlier time for a step and those after it, and then a plainer action.
    fn simplify_step(&mut self, index: usize) -> Result<(), Error> {
        let steps = &self.best.schedule.steps;
        // An earlier violation may have cut the step off.
        let Some(&step) = steps.get(index) else { return Ok(()) };
        let earliest_ms = index.checked_sub(1).map_or(0, |before| steps[before].at_ms);
        self.minimize(earliest_ms, step.at_ms, |schedule, at_ms| {
            let shift_ms = schedule.steps.get(index).map_or(0, |step| step.at_ms - at_ms);
            for later in schedule.steps.iter_mut().skip(index) {
                later.at_ms -= shift_ms;
            }
        })?;

        let set = |schedule: &mut Schedule, action: Action| {
            if let Some(step) = schedule.steps.get_mut(index) {
                step.action = action;
            }
        };
        match step.action {
            Action::Challenge => {
                self.try_change(|schedule| set(schedule, Action::Call(Entry::Arbitrate)))?;
            }
            Action::Reboot { .. } => {
                if !self.try_change(|schedule| set(schedule, Action::Kill))? {
                    self.try_change(|schedule| set(schedule, Action::Reboot { uptime_ms: 0 }))?;
                }
            }
            Action::Pause { ms } => {
                self.minimize(1, ms, |schedule, ms| set(schedule, Action::Pause { ms }))?;
            }
            Action::AtCall { calls, fault, ms } => {
                let resized = |count: u64, ms: u64| {
                    let count = u32::try_from(count).unwrap_or(calls.count);
                    Action::AtCall { calls: super::Calls { count, ..calls }, fault, ms }
                };
                let count = self.minimize(1, calls.count.into(), |schedule, count| {
                    set(schedule, resized(count, ms))
                })?;
                self.minimize(1, ms, |schedule, ms| set(schedule, resized(count, ms)))?;
            }
            Action::Call(_)
            | Action::Kill
            | Action::Start
            | Action::Cut
            | Action::Restore
            | Action::Resume
            | Action::Drift { .. } => {}
        }
        Ok(())
    }

    /// The nodes that have steps, in the order of their first steps.
    fn used_nodes(&self) -> Vec<u32> {
        let mut used = Vec::new();
        for step in &self.best.schedule.steps {
            if !used.contains(&step.node) {
                used.push(step.node);
            }
        }
        used
    }

    /// Numbers the remaining nodes from 1, preferably in order of appearance.
    fn renumber_nodes(&mut self) -> Result<(), Error> {
        let by_appearance = self.used_nodes();
        // The fallback keeps their order, because a flaw may depend on which node's clock is ahead.
        let mut by_number = by_appearance.clone();
        by_number.sort_unstable();

        for used in [by_appearance, by_number] {
            let renumber = |schedule: &mut Schedule| {
                for step in &mut schedule.steps {
                    step.node = (1..)
                        .zip(&used)
                        .find(|(_, old)| **old == step.node)
                        .map_or(1, |(new, _)| new);
                }
                schedule.nodes = schedule.steps.iter().map(|step| step.node).max().unwrap_or(1);
            };
            if self.try_change(renumber)? {
                break;
            }
        }
        Ok(())
    }

    /// Bisects between `low` and the current value, `high`. Returns the smallest value found that
    /// still causes the violation.
    fn minimize(
        &mut self,
        mut low: u64,
        mut high: u64,
        set: impl Fn(&mut Schedule, u64),
    ) -> Result<u64, Error> {
        let mut value = low;
        while low < high {
            if self.try_change(|schedule| set(schedule, value))? {
                high = value;
            } else {
                low = value + 1;
            }
            value = low.midpoint(high);
        }
        Ok(high)
    }

    /// Keeps a change if the same invariant is still violated first, and returns whether it is.
    fn try_change(&mut self, change: impl FnOnce(&mut Schedule)) -> Result<bool, Error> {
        if self.budget == 0 {
            return Ok(false);
        }

        let mut schedule = self.best.schedule.clone();
        change(&mut schedule);
        if schedule == self.best.schedule {
            return Ok(true);
        }

        if self.algorithm.is_real() {
            // Waiting for the first step would only use up the budget.
            let idle_ms = schedule.steps.first().map_or(schedule.until_ms, |step| step.at_ms);
            for step in &mut schedule.steps {
                step.at_ms -= idle_ms;
            }
            schedule.until_ms = schedule.until_ms.saturating_sub(idle_ms);
        }

        let run = self.algorithm.run_to_violation(schedule, self.calibration)?;
        let simulated_work = (run.outcome.calls.len() + run.schedule.steps.len()) as u64;
        let cost = if self.algorithm.is_real() { run.outcome.ended_ms } else { simulated_work };
        self.budget = self.budget.saturating_sub(cost);

        let is_kept = run
            .outcome
            .violations
            .first()
            .is_some_and(|first| first.invariant == self.best.violation().invariant);
        if is_kept {
            self.best = run;
        }
        Ok(is_kept)
    }
}
