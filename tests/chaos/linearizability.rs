//! A linearizability checker: can each operation be assigned an instant between its invocation and
//! its completion so that all outcomes are correct in that order? It uses the search of Wing and
//! Gong with Lowe's memoization, one register at a time, because a history is linearizable if that
//! of each register is.
//!
//! An operation with an unknown outcome may take effect at any later time, or never. Each value is
//! written once. So if a value was observed, its write took effect before the observer completed;
//! if not, the write matters only to explain a failed comparison. That leaves nothing to guess,
//! however many such operations there are.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use crate::history::{Action, Op, OpOutcome, Register};

/// What is in a register.
type Value = Option<u32>;

/// A minimal non-linearizable subhistory of some register, in order of time; `None` if the history
/// is linearizable.
#[must_use]
pub(crate) fn find_violation(history: &[Op]) -> Option<Vec<Op>> {
    let mut registers: BTreeMap<Register, Vec<Op>> = BTreeMap::new();
    for op in history {
        registers.entry(op.register).or_default().push(op.clone());
    }
    registers.into_values().find(|ops| !is_linearizable(ops)).map(minimize)
}

/// Removes the operations that the violation does not need. The rest must still prove that the full
/// history is not linearizable, so a write stays if its value was observed or it could explain a
/// later failed comparison.
fn minimize(mut ops: Vec<Op>) -> Vec<Op> {
    let (refused, remaining): (Vec<Op>, Vec<Op>) = std::mem::take(&mut ops)
        .into_iter()
        .partition(|op| matches!(op.outcome, OpOutcome::Refused(_)));
    ops = remaining;
    loop {
        let before = ops.len();
        for index in (0..ops.len()).rev() {
            let mut rest = ops.clone();
            let op = rest.remove(index);
            let changes = op.written_value().filter(|_| op.outcome != OpOutcome::Mismatch);
            let is_needed = changes.is_some_and(|number| {
                let may_explain = |other: &Op| {
                    other.outcome == OpOutcome::Mismatch && op.start_us <= other.end_us
                };
                rest.iter()
                    .any(|other| other.observed_value() == Some(number) || may_explain(other))
            });
            if !is_needed && !is_linearizable(&rest) {
                ops = rest;
            }
        }
        if ops.len() == before {
            break;
        }
    }
    // A refused write changes nothing; if its value was observed anyway, include it as the cause.
    let observed: BTreeSet<u32> = ops.iter().filter_map(Op::observed_value).collect();
    ops.extend(
        refused
            .into_iter()
            .filter(|op| op.written_value().is_some_and(|number| observed.contains(&number))),
    );
    ops.sort_by_key(|op| op.start_us);
    ops
}

/// What a completed operation implies about its register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Is(Value),
    IsNot(Value),
    Write(u32),
    Swap(Value, u32),
}

impl Effect {
    /// The value that the register must hold beforehand.
    fn required_value(self) -> Option<Value> {
        match self {
            Effect::Is(value) | Effect::Swap(value, _) => Some(value),
            Effect::IsNot(_) | Effect::Write(_) => None,
        }
    }

    fn written_value(self) -> Option<u32> {
        match self {
            Effect::Write(to) | Effect::Swap(_, to) => Some(to),
            Effect::Is(_) | Effect::IsNot(_) => None,
        }
    }
}

/// An effect and the interval in which it takes place.
#[derive(Clone, Copy, Debug)]
struct Step {
    effect: Effect,
    from: u64,
    until: u64,
}

/// A point of the search.
#[derive(Clone, PartialEq, Eq, Hash)]
struct SearchState {
    /// Which of the certain steps have been linearized.
    certain: Vec<bool>,
    /// Which of the uncertain ones.
    uncertain: Vec<bool>,
    value: Value,
}

struct Search {
    /// Steps known to have taken effect, by start time.
    certain: Vec<Step>,
    /// Writes with an unknown outcome whose value was never observed, by start time.
    uncertain: Vec<Step>,
    /// The expected values of failed comparisons.
    mismatched: BTreeSet<Value>,
}

/// Whether the history of one register is linearizable. At first the register is empty.
fn is_linearizable(ops: &[Op]) -> bool {
    let search = Search::new(ops);
    let mut stack = vec![SearchState {
        certain: vec![false; search.certain.len()],
        uncertain: vec![false; search.uncertain.len()],
        value: None,
    }];
    let mut visited = HashSet::new();
    while let Some(mut state) = stack.pop() {
        search.apply_matching_reads(&mut state);
        if state.certain.iter().all(|is_done| *is_done) {
            return true;
        }
        if visited.insert(state.clone()) {
            search.push_successors(&state, &mut stack);
        }
    }
    false
}

impl Search {
    fn new(ops: &[Op]) -> Search {
        let (mut certain, mut uncertain) = (Vec::new(), Vec::new());
        for op in ops {
            let effect = match (&op.action, &op.outcome) {
                (_, OpOutcome::Value(value)) => Effect::Is(*value),
                (Action::Swap { from, .. }, OpOutcome::Mismatch) => Effect::IsNot(*from),
                (Action::Read, _) | (_, OpOutcome::Refused(_) | OpOutcome::Mismatch) => continue,
                (Action::Write(to), OpOutcome::Done | OpOutcome::Unknown(_)) => Effect::Write(*to),
                (Action::Swap { from, to }, OpOutcome::Done | OpOutcome::Unknown(_)) => {
                    Effect::Swap(*from, *to)
                }
            };
            match op.outcome {
                OpOutcome::Unknown(_) => {
                    uncertain.push(Step { effect, from: op.start_us, until: u64::MAX })
                }
                _ => certain.push(Step { effect, from: op.start_us, until: op.end_us }),
            }
        }
        // An observed write took effect before its observer completed. Repeat, because it may
        // itself have observed another.
        loop {
            let observed_at = |number: u32| {
                let observers = certain
                    .iter()
                    .filter(|step| step.effect.required_value() == Some(Some(number)));
                observers.map(|step| step.until).min()
            };
            let value = uncertain.iter().enumerate().find_map(|(index, step)| {
                Some((index, observed_at(step.effect.written_value()?)?))
            });
            let Some((index, until)) = value else { break };
            certain.push(Step { until, ..uncertain.remove(index) });
        }
        certain.sort_by_key(|step| step.from);
        uncertain.sort_by_key(|step| step.from);
        let mismatched = certain.iter().filter_map(|step| match step.effect {
            Effect::IsNot(value) => Some(value),
            Effect::Is(_) | Effect::Write(_) | Effect::Swap(..) => None,
        });
        Search { mismatched: mismatched.collect(), certain, uncertain }
    }

    /// The certain steps that may come next, those that start before any remaining step ends, and
    /// that earliest end.
    fn candidates(&self, state: &SearchState) -> (Vec<usize>, u64) {
        let mut deadline = u64::MAX;
        let mut candidates = Vec::new();
        for (index, step) in
            self.certain.iter().enumerate().filter(|(index, _)| !state.certain[*index])
        {
            if step.from > deadline {
                break;
            }
            deadline = deadline.min(step.until);
            candidates.push(index);
        }
        candidates.retain(|index| self.certain[*index].from <= deadline);
        (candidates, deadline)
    }

    /// Linearizes every read-only step that matches the current value; delaying one never helps.
    fn apply_matching_reads(&self, state: &mut SearchState) {
        loop {
            let is_match = |index: &usize| match self.certain[*index].effect {
                Effect::Is(value) => value == state.value,
                Effect::IsNot(value) => value != state.value,
                Effect::Write(_) | Effect::Swap(..) => false,
            };
            let matching: Vec<usize> =
                self.candidates(state).0.into_iter().filter(is_match).collect();
            if matching.is_empty() {
                return;
            }
            matching.into_iter().for_each(|index| state.certain[index] = true);
        }
    }

    /// Pushes every successor state, the one with the earliest deadline last.
    fn push_successors(&self, state: &SearchState, stack: &mut Vec<SearchState>) {
        let (mut candidates, deadline) = self.candidates(state);
        let is_stuck = candidates
            .iter()
            .any(|index| self.certain[*index].effect == Effect::IsNot(state.value));
        if is_stuck {
            self.push_uncertain_successors(state, deadline, stack);
        }
        candidates.sort_by_key(|index| std::cmp::Reverse(self.certain[*index].until));
        for index in candidates {
            let effect = self.certain[index].effect;
            let Some(to) = effect.written_value() else { continue };
            if effect.required_value().is_none_or(|needed| needed == state.value) {
                let mut next = state.clone();
                next.certain[index] = true;
                next.value = Some(to);
                stack.push(next);
            }
        }
    }

    /// Pushes the states in which an unobserved write explains a failed comparison. Writes whose
    /// value no comparison mentions are interchangeable, so only the first is tried.
    fn push_uncertain_successors(
        &self,
        state: &SearchState,
        deadline: u64,
        stack: &mut Vec<SearchState>,
    ) {
        let mut has_tried = [false; 2];
        for (index, step) in self.uncertain.iter().enumerate() {
            let needed = step.effect.required_value();
            let (false, Some(to)) = (state.uncertain[index], step.effect.written_value()) else {
                continue;
            };
            if step.from > deadline || needed.is_some_and(|needed| needed != state.value) {
                continue;
            }
            if !self.mismatched.contains(&Some(to)) {
                let was_tried = &mut has_tried[usize::from(needed.is_some())];
                if std::mem::replace(was_tried, true) {
                    continue;
                }
            }
            let mut next = state.clone();
            next.uncertain[index] = true;
            next.value = Some(to);
            stack.push(next);
        }
    }
}

#[cfg(test)]
mod tests;
