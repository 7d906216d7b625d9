//! Is a history linearizable: can every question be given one moment between its beginning and its answer, so that all
//! answers are right in that order? The search is that of Wing and Gong with Lowe's memory of places where it has been,
//! one register at a time, because a history is linearizable when that of each register is.
//!
//! What nobody knows the outcome of may have happened at any later time, or never. Each number is written once. So when
//! somebody saw it, it did happen, and before the answer of whoever saw it; when nobody did, it matters only where a
//! condition did not hold for which there is no other reason. That leaves nothing to guess, however many there are.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::history::{Act, Answer, Op, Register};

/// What is in a register.
type Value = Option<u32>;

/// The smallest part of the history of some register that contradicts itself, in order of time; `None` when all is well.
#[must_use]
pub fn contradiction(history: &[Op]) -> Option<Vec<Op>> {
    let mut registers: BTreeMap<Register, Vec<Op>> = BTreeMap::new();
    for op in history {
        registers.entry(op.register).or_default().push(op.clone());
    }
    registers.into_values().find(|ops| !is_linearizable(ops)).map(smallest)
}

/// Leaves out what the contradiction does not need. A part that contradicts itself must prove that the whole does: so a
/// write stays while somebody saw its number, and while a condition did not hold later, for which it may be the reason.
fn smallest(mut ops: Vec<Op>) -> Vec<Op> {
    let (refused, heard): (Vec<Op>, Vec<Op>) =
        std::mem::take(&mut ops).into_iter().partition(|op| matches!(op.answer, Answer::Refused(_)));
    ops = heard;
    loop {
        let before = ops.len();
        for at in (0..ops.len()).rev() {
            let mut rest = ops.clone();
            let op = rest.remove(at);
            let changes = op.writes().filter(|_| op.answer != Answer::Different);
            let is_needed = changes.is_some_and(|number| {
                let may_explain = |other: &Op| other.answer == Answer::Different && op.begun <= other.ended;
                rest.iter().any(|other| other.saw() == Some(number) || may_explain(other))
            });
            if !is_needed && !is_linearizable(&rest) {
                ops = rest;
            }
        }
        if ops.len() == before {
            break;
        }
    }
    // What was refused changed nothing; if its number was seen all the same, it is the culprit.
    let seen: BTreeSet<u32> = ops.iter().filter_map(Op::saw).collect();
    ops.extend(refused.into_iter().filter(|op| op.writes().is_some_and(|number| seen.contains(&number))));
    ops.sort_by_key(|op| op.begun);
    ops
}

/// What an answered question says about its register.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Effect {
    Is(Value),
    IsNot(Value),
    Write(u32),
    Swap(Value, u32),
}

impl Effect {
    /// The value that must be there before.
    fn needs(self) -> Option<Value> {
        match self {
            Effect::Is(value) | Effect::Swap(value, _) => Some(value),
            Effect::IsNot(_) | Effect::Write(_) => None,
        }
    }

    fn writes(self) -> Option<u32> {
        match self {
            Effect::Write(to) | Effect::Swap(_, to) => Some(to),
            Effect::Is(_) | Effect::IsNot(_) => None,
        }
    }
}

/// An effect and the time in which it has its moment.
#[derive(Clone, Copy, Debug)]
struct Step {
    effect: Effect,
    from: u64,
    until: u64,
}

/// A point of the search.
#[derive(Clone, PartialEq, Eq, Hash)]
struct SearchState {
    /// Which of the certain steps are behind it.
    certain: Vec<bool>,
    /// Which of the uncertain ones.
    uncertain: Vec<bool>,
    value: Value,
}

struct Search {
    /// What has happened, by its beginning.
    certain: Vec<Step>,
    /// What may have happened and was seen by nobody, by its beginning.
    uncertain: Vec<Step>,
    /// Values that somebody was told are not there.
    denied: BTreeSet<Value>,
}

/// Whether the history of one register is linearizable. At first the register is empty.
fn is_linearizable(ops: &[Op]) -> bool {
    let search = Search::of(ops);
    let mut places = vec![SearchState {
        certain: vec![false; search.certain.len()],
        uncertain: vec![false; search.uncertain.len()],
        value: None,
    }];
    let mut known = HashSet::new();
    while let Some(mut place) = places.pop() {
        search.take_what_fits(&mut place);
        if place.certain.iter().all(|is_done| *is_done) {
            return true;
        }
        if known.insert(place.clone()) {
            search.go_on(&place, &mut places);
        }
    }
    false
}

impl Search {
    fn of(ops: &[Op]) -> Search {
        let (mut certain, mut uncertain) = (Vec::new(), Vec::new());
        for op in ops {
            let effect = match (&op.act, &op.answer) {
                (_, Answer::Found(found)) => Effect::Is(*found),
                (Act::Swap { from, .. }, Answer::Different) => Effect::IsNot(*from),
                (Act::Read, _) | (_, Answer::Refused(_) | Answer::Different) => continue,
                (Act::Write(to), Answer::Done | Answer::Unknown(_)) => Effect::Write(*to),
                (Act::Swap { from, to }, Answer::Done | Answer::Unknown(_)) => Effect::Swap(*from, *to),
            };
            match op.answer {
                Answer::Unknown(_) => uncertain.push(Step { effect, from: op.begun, until: u64::MAX }),
                _ => certain.push(Step { effect, from: op.begun, until: op.ended }),
            }
        }
        // What was seen has happened before that was told. It may have seen another one itself.
        loop {
            let seen_at = |number: u32| {
                let seers = certain.iter().filter(|step| step.effect.needs() == Some(Some(number)));
                seers.map(|step| step.until).min()
            };
            let found = uncertain.iter().enumerate().find_map(|(at, step)| Some((at, seen_at(step.effect.writes()?)?)));
            let Some((at, until)) = found else { break };
            certain.push(Step { until, ..uncertain.remove(at) });
        }
        certain.sort_by_key(|step| step.from);
        uncertain.sort_by_key(|step| step.from);
        let denied = certain.iter().filter_map(|step| match step.effect {
            Effect::IsNot(value) => Some(value),
            Effect::Is(_) | Effect::Write(_) | Effect::Swap(..) => None,
        });
        Search { denied: denied.collect(), certain, uncertain }
    }

    /// The certain steps that may come next: those that began before any that is left had to be over.
    fn open(&self, place: &SearchState) -> (Vec<usize>, u64) {
        let mut latest = u64::MAX;
        let mut open = Vec::new();
        for (at, step) in self.certain.iter().enumerate().filter(|(at, _)| !place.certain[*at]) {
            if step.from > latest {
                break;
            }
            latest = latest.min(step.until);
            open.push(at);
        }
        open.retain(|at| self.certain[*at].from <= latest);
        (open, latest)
    }

    /// Takes each step that changes nothing and is right here: waiting with it cannot help.
    fn take_what_fits(&self, place: &mut SearchState) {
        loop {
            let fits = |at: &usize| match self.certain[*at].effect {
                Effect::Is(value) => value == place.value,
                Effect::IsNot(value) => value != place.value,
                Effect::Write(_) | Effect::Swap(..) => false,
            };
            let fitting: Vec<usize> = self.open(place).0.into_iter().filter(fits).collect();
            if fitting.is_empty() {
                return;
            }
            fitting.into_iter().for_each(|at| place.certain[at] = true);
        }
    }

    /// Adds every place that can follow, the most urgent one last.
    fn go_on(&self, place: &SearchState, places: &mut Vec<SearchState>) {
        let (mut open, latest) = self.open(place);
        let is_stuck = open.iter().any(|at| self.certain[*at].effect == Effect::IsNot(place.value));
        if is_stuck {
            self.use_uncertain(place, latest, places);
        }
        open.sort_by_key(|at| std::cmp::Reverse(self.certain[*at].until));
        for at in open {
            let effect = self.certain[at].effect;
            let Some(to) = effect.writes() else { continue };
            if effect.needs().is_none_or(|needed| needed == place.value) {
                let mut next = place.clone();
                next.certain[at] = true;
                next.value = Some(to);
                places.push(next);
            }
        }
    }

    /// Somebody was told that what is here is not here, so something came between that nobody else saw. Of those whose
    /// number nobody speaks of, one is as good as the other: the first is taken.
    fn use_uncertain(&self, place: &SearchState, latest: u64, places: &mut Vec<SearchState>) {
        let mut has_plain = [false; 2];
        for (at, step) in self.uncertain.iter().enumerate() {
            let needed = step.effect.needs();
            let (false, Some(to)) = (place.uncertain[at], step.effect.writes()) else { continue };
            if step.from > latest || needed.is_some_and(|needed| needed != place.value) {
                continue;
            }
            if !self.denied.contains(&Some(to)) {
                let has_one = &mut has_plain[usize::from(needed.is_some())];
                if std::mem::replace(has_one, true) {
                    continue;
                }
            }
            let mut next = place.clone();
            next.uncertain[at] = true;
            next.value = Some(to);
            places.push(next);
        }
    }
}

#[cfg(test)]
mod tests;
