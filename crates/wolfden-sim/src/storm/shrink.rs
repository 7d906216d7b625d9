//! Finds a shorter storm that violates the same invariant.
//!
//! The storm is replayed with some safety-phase actions removed (delta debugging: halves, quarters,
//! ... single actions), and those not needed for the violation stay out. The same goes for nodes,
//! groups, resources and the fault rates. Each attempt is a separate run with the same seed, so the
//! result always reproduces the violation.
//!
//! A *storm* is a randomized test, and its *safety phase* is the part that injects faults.

use super::{Outcome, Run, Settings, TimedAction, run_with_actions};
use crate::sabotage::Sabotage;
use crate::world::FaultRates;

/// The most runs that the search makes.
pub const MAX_RUNS: u32 = 400;

/// A storm that is minimal, or as small as the search got it.
#[derive(Clone, Debug)]
pub struct ShrunkStorm {
    pub settings: Settings,
    pub actions: Vec<TimedAction>,
    pub outcome: Outcome,
    /// The number of actions before shrinking.
    pub original_action_count: usize,
    /// The number of runs that the search made.
    pub runs: u32,
}

struct Search<'a> {
    sabotage: Sabotage,
    invariant: &'static str,
    settings: Settings,
    actions: Vec<TimedAction>,
    outcome: Outcome,
    runs: u32,
    max_runs: u32,
    progress: &'a mut dyn FnMut(u32, usize),
}

/// Shrinks the storm with these settings, or returns `None` if the storm violates no invariant.
/// After each run, `progress` receives the run count and the number of actions remaining.
pub fn shrink(
    settings: Settings,
    sabotage: Sabotage,
    max_runs: u32,
    progress: &mut dyn FnMut(u32, usize),
) -> Option<ShrunkStorm> {
    let Run { outcome, actions, violated_at_ms, .. } =
        run_with_actions(settings, sabotage, None, false);
    let invariant = outcome.violation.as_ref()?.invariant;
    let original_action_count = actions.len();

    let mut search =
        Search { sabotage, invariant, settings, actions, outcome, runs: 1, max_runs, progress };
    if violated_at_ms > 0 && search.outcome.settled_after_ms == 0 {
        // Cut the storm off after the violation.
        search.try_settings(Settings { duration_ms: violated_at_ms + 1, ..settings });
    }

    loop {
        let before = (search.actions.len(), search.settings);
        search.shrink_actions();
        search.shrink_settings();
        if (search.actions.len(), search.settings) == before || search.is_exhausted() {
            break;
        }
    }

    let Search { settings, actions, outcome, runs, .. } = search;
    Some(ShrunkStorm { settings, actions, outcome, original_action_count, runs })
}

impl Search<'_> {
    fn is_exhausted(&self) -> bool {
        self.runs >= self.max_runs
    }

    /// Runs a candidate. If it violates the same invariant, adopts it and returns true.
    fn attempt(&mut self, settings: Settings, actions: Vec<TimedAction>) -> bool {
        if self.is_exhausted() {
            return false;
        }

        self.runs += 1;
        let run = run_with_actions(settings, self.sabotage, Some(&actions), false);
        let reproduces =
            run.outcome.violation.as_ref().is_some_and(|b| b.invariant == self.invariant);
        if reproduces {
            // Actions after the violation are not needed. If the violation was outside the safety
            // phase, `violated_at_ms` is 0 and all actions are kept.
            let happened =
                |timed: &TimedAction| run.violated_at_ms == 0 || timed.at_ms <= run.violated_at_ms;
            self.actions = run.actions.into_iter().filter(happened).collect();
            self.settings = settings;
            self.outcome = run.outcome;
        }

        (self.progress)(self.runs, self.actions.len());
        reproduces
    }

    fn try_settings(&mut self, settings: Settings) {
        if settings != self.settings {
            self.attempt(settings, self.actions.clone());
        }
    }

    /// Tries to remove ever smaller chunks of the actions.
    fn shrink_actions(&mut self) {
        let mut chunk_len = self.actions.len().div_ceil(2);
        while chunk_len >= 1 && !self.actions.is_empty() && !self.is_exhausted() {
            let mut from = 0;
            let mut has_shrunk = false;
            while from < self.actions.len() && !self.is_exhausted() {
                let until = (from + chunk_len).min(self.actions.len());
                let rest = [&self.actions[..from], &self.actions[until..]].concat();
                if self.attempt(self.settings, rest) {
                    has_shrunk = true;
                } else {
                    from = until;
                }
            }

            if chunk_len == 1 && !has_shrunk {
                break;
            }
            chunk_len = if chunk_len == 1 { 1 } else { chunk_len.div_ceil(2) };
        }
    }

    /// Tries a smaller cluster, fewer background faults and a shorter duration, one change at a
    /// time. Keeps each change after which the same invariant is still violated.
    fn shrink_settings(&mut self) {
        // Each count is tried from the smallest up. A success lowers the setting, which skips the
        // rest.
        for nodes in 2..self.settings.nodes {
            if self.settings.nodes > nodes {
                self.try_settings(Settings { nodes, ..self.settings });
            }
        }
        for groups in 1..self.settings.groups {
            if self.settings.groups > groups {
                self.try_settings(Settings { groups, ..self.settings });
            }
        }
        for resources in 1..self.settings.resources {
            if self.settings.resources > resources {
                self.try_settings(Settings { resources, ..self.settings });
            }
        }

        self.try_settings(Settings { fault_rates: FaultRates::NONE, ..self.settings });
        let rates = self.settings.fault_rates;
        self.try_settings(Settings {
            fault_rates: FaultRates { loss: 0, duplication: 0, ..rates },
            ..self.settings
        });
        self.try_settings(Settings { witness_latency_ms: 0, ..self.settings });
        self.try_settings(Settings { skew: false, ..self.settings });

        // The storm may end soon after its last action.
        let last = self.actions.last().map_or(0, |timed| timed.at_ms);
        for duration_ms in [last + 1, last + 2_000, last + 10_000] {
            if duration_ms < self.settings.duration_ms {
                self.try_settings(Settings { duration_ms, ..self.settings });
            }
        }
    }
}
