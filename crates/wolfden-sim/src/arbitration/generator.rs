//! Turns a seed into a schedule: a free sequence of waits and operations, chosen while the
//! algorithm runs.
//!
//! Each seed enables a random subset of the operations, the call faults and the ways to wait. A run
//! without crashes, for example, reaches states that crashes would keep resetting. This is swarm
//! testing (Groce et al., ISSTA 2012).
//!
//! The generator targets no specific flaws. To find a flaw that it misses, add an operation
//! or widen a distribution.
//!
//! To *challenge* is to call Arbitrate repeatedly until the node wins or a healthy node owns the
//! device. The *calibration* holds measurements of the algorithm, such as its takeover time, to
//! which waits and faults are scaled.

use super::testbed::Testbed;
use super::{
    Action, Calibration, CallFault, Calls, Entry, Error, Options, Outcome, Schedule, Step,
};
use crate::rng::Rng;

/// By default, the longest fault lasts this many times [`Calibration::scale_ms`].
const PAUSE_SCALES: u64 = 3;
/// Run lengths, as (runs per 1000, number of operations). Long runs fill the device and overflow
/// small counters.
const LIFETIMES: [(u64, u64); 4] = [(400, 6), (570, 16), (28, 80), (2, 1_500)];
/// The number of operations in a run in real time.
const REAL_LIFETIME: u64 = 6;
/// How many runs per 1000 include a long idle period.
const IDLE_PERMILLE: u64 = 20;
/// The longest idle period, as a multiple of [`Calibration::scale_ms`].
const MAX_IDLE_SCALES: u64 = 400;
/// The most consecutive calls that one fault affects.
const MAX_FAULTY_CALLS: u32 = 100;
/// A few round trips to the device.
const MOMENT_MS: u64 = 6;
/// The uptimes at which signed and unsigned 32-bit counts of microseconds and milliseconds
/// overflow.
const CLOCK_OVERFLOWS_MS: [u64; 4] = [(1 << 31) / 1_000, (1 << 32) / 1_000, 1 << 31, 1 << 32];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Challenge,
    Call(Entry),
    Kill,
    Reboot,
    Pause,
    Resume,
    Cut,
    Restore,
    Drift,
    DisturbCalls,
}

/// The operations, each with its relative frequency in the runs that enable it.
const OPERATIONS: [(u64, Operation); 14] = [
    (4, Operation::Call(Entry::Arbitrate)),
    (3, Operation::Call(Entry::Release)),
    (3, Operation::Call(Entry::Online)),
    (1, Operation::Call(Entry::Offline)),
    (1, Operation::Call(Entry::Terminate)),
    (1, Operation::Call(Entry::IsAlive)),
    (2, Operation::Kill),
    (2, Operation::Reboot),
    (2, Operation::Pause),
    (6, Operation::Resume),
    (3, Operation::Cut),
    (4, Operation::Restore),
    (1, Operation::Drift),
    (8, Operation::DisturbCalls),
];

/// How the time between two operations is chosen. Blind waits almost never hit a window of 2 ms, so
/// most of these end next to something that the algorithm does.
#[derive(Clone, Copy)]
enum Wait {
    Moment,
    Random,
    /// Until one of the next few requests has reached the device.
    AfterRequest,
    /// Until just before a sleep ends or a lease expires.
    BeforeTimer,
    /// Until Arbitrate returns, a loss is reported or a pause begins.
    AfterChange,
}

const WAITS: [(u64, Wait); 5] = [
    (2, Wait::Moment),
    (2, Wait::Random),
    (2, Wait::AfterRequest),
    (2, Wait::BeforeTimer),
    (3, Wait::AfterChange),
];

pub(super) struct Generator {
    testbed: Testbed,
    schedule: Schedule,
    rng: Rng,
    calibration: Calibration,
    max_pause_ms: u64,
    drift_ppm: i32,
    operations: Vec<(u64, Operation)>,
    call_faults: Vec<(u64, CallFault)>,
    waits: Vec<(u64, Wait)>,
    /// How often a node arbitrates right after an operation, as the nodes of a cluster do after a
    /// fault.
    reaction_permille: u64,
    /// Whether a node that has lost the device stays out of those reactions until Release is
    /// called, so that its stale state lasts longer.
    spares_former_owners: bool,
}

impl Generator {
    /// Chooses from the seed how many nodes the run has, and which operations, call faults and
    /// waits it uses. Each of these is paired with a weight, which is its relative frequency.
    pub(super) fn new(
        testbed: Testbed,
        calibration: Calibration,
        options: &Options,
        seed: u64,
    ) -> Generator {
        let mut rng = Rng::new(seed).fork();
        let is_real = testbed.is_real();
        let max_pause_ms = options.max_pause_ms.unwrap_or(PAUSE_SCALES * calibration.scale_ms);

        let mut operations = OPERATIONS.to_vec();
        let mut call_faults = CallFault::ALL.map(|fault| (1, fault)).to_vec();
        if max_pause_ms == 0 {
            operations.retain(|(_, operation)| {
                !matches!(operation, Operation::Pause | Operation::DisturbCalls)
            });
        }
        if is_real {
            let simulated_only =
                [Operation::Cut, Operation::Drift, Operation::Call(Entry::IsAlive)];
            operations.retain(|(_, operation)| !simulated_only.contains(operation));
            call_faults.retain(|(_, fault)| fault.is_pause());
        }
        let mut operations = random_subset(&mut rng, &operations);
        // Without challengers no invariant can be violated.
        operations.push((6, Operation::Challenge));
        // Real time allows few runs, so favour pauses at calls. No other fault can hit the
        // microseconds between two calls.
        if is_real && max_pause_ms > 0 {
            operations.push((16, Operation::DisturbCalls));
        }

        let nodes = random_u32(&mut rng, 2, options.nodes.max(2));
        Generator {
            testbed,
            schedule: Schedule { time_max_ms: options.time_max_ms, ..Schedule::new(nodes) },
            calibration,
            max_pause_ms,
            drift_ppm: if is_real {
                0
            } else {
                i32::try_from(options.drift_ppm).unwrap_or(i32::MAX)
            },
            operations,
            call_faults: random_subset(&mut rng, &call_faults),
            waits: random_subset(&mut rng, &WAITS),
            reaction_permille: rng.between(100, 1_000),
            spares_former_owners: rng.chance_permille(500),
            rng,
        }
    }

    /// Runs until the lifetime is over or an invariant is violated. In virtual time, running the
    /// schedule again has the same outcome.
    pub(super) fn run(mut self) -> Result<(Schedule, Outcome), Error> {
        let scale_ms = self.calibration.scale_ms;
        let is_real = self.testbed.is_real();
        self.testbed.open_all(self.schedule.nodes);
        if self.drift_ppm > 0 && self.rng.chance_permille(500) {
            for node in self.nodes() {
                self.perform(Operation::Drift, node);
            }
        }

        let lifetime =
            if is_real { REAL_LIFETIME } else { pick_weighted(&mut self.rng, &LIFETIMES) };
        let has_idle_period = !is_real && self.rng.chance_permille(IDLE_PERMILLE);
        let idle_index = self.rng.between(1, lifetime - 1);
        for index in 0..lifetime {
            if self.testbed.has_failed() {
                break;
            }

            if has_idle_period && index == idle_index {
                let idle_ms = self.rng.between(1, MAX_IDLE_SCALES) * scale_ms;
                self.testbed.run_while(idle_ms, |_| true);
            }

            let (operation, node) = self.choose();
            self.perform(operation, node);
            if operation == Operation::DisturbCalls && (is_real || self.rng.chance_permille(400)) {
                self.await_fault(node);
            }

            if self.rng.chance_permille(self.reaction_permille) {
                if self.rng.chance_permille(400) {
                    self.wait();
                }
                let others: Vec<u32> = self.nodes().filter(|node| self.may_react(*node)).collect();
                if let Some(&challenger) = self.rng.pick(&others) {
                    self.perform(Operation::Challenge, challenger);
                }
            }
            self.wait();
        }

        self.settle();
        self.schedule.until_ms = self.testbed.now_ms();
        let outcome = self.testbed.finish()?;
        Ok((self.schedule, outcome))
    }

    /// Whether the node may challenge in reaction to an operation.
    fn may_react(&self, node: u32) -> bool {
        let is_spared = self.spares_former_owners && self.testbed.awaits_release(node);
        !self.testbed.claims_device(node) && !self.testbed.is_paused(node) && !is_spared
    }

    /// Makes sure that a node calls the device, and waits until a fault affects it.
    fn await_fault(&mut self, node: u32) {
        if !self.testbed.claims_device(node) {
            self.perform(Operation::Challenge, node);
        }
        self.testbed
            .run_while(self.calibration.scale_ms + MOMENT_MS, |testbed| !testbed.is_any_stalled());
    }

    /// Lets the last faults take effect, and then checks that the device can still be won.
    fn settle(&mut self) {
        let scale_ms = self.calibration.scale_ms;
        self.testbed.run_while(scale_ms + scale_ms / 4, |_| true);
        self.testbed.run_while(self.max_pause_ms, Testbed::is_any_stalled);
        self.testbed.run_while(scale_ms / 4 + 2 * self.testbed.reaction_ms(), |_| true);
        if self.testbed.has_failed() {
            return;
        }

        for node in self.nodes() {
            if self.testbed.awaits_release(node) {
                if self.testbed.is_cut(node) {
                    self.add(node, Action::Restore);
                }
                self.add(node, Action::Call(Entry::Release));
                self.testbed.run_while(scale_ms / 2, |_| true);
            }
        }

        if self.nodes().all(|node| !self.testbed.claims_device(node)) {
            let node = random_u32(&mut self.rng, 1, self.schedule.nodes);
            if self.testbed.is_cut(node) {
                self.add(node, Action::Restore);
            }
            self.perform(Operation::Challenge, node);
        }
    }

    /// An enabled operation, and a node on which it has an effect.
    fn choose(&mut self) -> (Operation, u32) {
        // The loop terminates, because `Challenge` is always enabled and applies to any node.
        loop {
            let operation = pick_weighted(&mut self.rng, &self.operations);
            let weighted = self.nodes().map(|node| (self.weight(operation, node), node));
            let nodes: Vec<(u64, u32)> = weighted.filter(|(weight, _)| *weight > 0).collect();
            if !nodes.is_empty() {
                return (operation, pick_weighted(&mut self.rng, &nodes));
            }
        }
    }

    /// How likely a node is to be chosen for an operation. Most of what matters happens to the
    /// owner.
    fn weight(&self, operation: Operation, node: u32) -> u64 {
        let testbed = &self.testbed;
        let has_effect = match operation {
            Operation::Challenge => return if self.may_react(node) { 4 } else { 1 },
            Operation::Call(Entry::Arbitrate) => return u64::from(testbed.is_open(node)),
            Operation::Call(entry) => testbed.may_call(node, entry),
            Operation::Reboot => true,
            Operation::Drift => self.drift_ppm > 0,
            Operation::Kill | Operation::Pause | Operation::DisturbCalls => testbed.is_open(node),
            Operation::Resume => testbed.is_paused(node),
            Operation::Cut => !testbed.is_cut(node),
            Operation::Restore => testbed.is_cut(node),
        };
        match has_effect {
            true if testbed.claims_device(node) => 3,
            true => 1,
            false => 0,
        }
    }

    fn perform(&mut self, operation: Operation, node: u32) {
        let action = match operation {
            Operation::Challenge if self.testbed.is_challenging(node) => return,
            Operation::Challenge => {
                if !self.testbed.is_open(node) {
                    self.add(node, Action::Start);
                }
                Action::Challenge
            }
            Operation::Call(entry) => Action::Call(entry),
            Operation::Kill => Action::Kill,
            // The clock of a real process cannot be set.
            Operation::Reboot if self.testbed.is_real() => {
                self.add(node, Action::Kill);
                Action::Start
            }
            Operation::Reboot => Action::Reboot { uptime_ms: self.random_uptime_ms() },
            Operation::Pause => {
                Action::Pause { ms: random_length(&mut self.rng, self.max_pause_ms) }
            }
            Operation::Resume => Action::Resume,
            Operation::Cut => Action::Cut,
            Operation::Restore => Action::Restore,
            Operation::Drift => Action::Drift {
                ppm: if self.rng.chance_permille(500) { self.drift_ppm } else { -self.drift_ppm },
            },
            Operation::DisturbCalls => self.random_call_fault(),
        };
        self.add(node, action);
    }

    /// The uptime after a reboot: usually just short of a clock overflow, and otherwise zero.
    fn random_uptime_ms(&mut self) -> u64 {
        let soon_ms = self.rng.between(0, 4 * self.calibration.scale_ms);
        match self.rng.pick(&CLOCK_OVERFLOWS_MS) {
            Some(overflow_ms) if self.rng.chance_permille(700) => {
                overflow_ms.saturating_sub(soon_ms)
            }
            _ => 0,
        }
    }

    fn random_call_fault(&mut self) -> Action {
        let rng = &mut self.rng;
        let fault = pick_weighted(rng, &self.call_faults);
        let ms = random_length(rng, self.max_pause_ms);
        let last = self.calibration.takeover_calls;
        if self.testbed.is_real() {
            return Action::AtCall { calls: Calls::nth(random_u32(rng, 1, last)), fault, ms };
        }

        let is_writes_only = rng.chance_permille(300);
        // The first and the last calls of an Arbitrate decide; those between mostly poll.
        let first = match rng.between(0, 9) {
            0..=3 => 1,
            4..=6 => random_u32(rng, 2, 3),
            7 => random_u32(rng, 1, last + 4),
            _ => random_u32(rng, last.saturating_sub(2).max(1), last + 1),
        };
        let count = match rng.between(0, 9) {
            _ if fault.is_pause() => 1,
            0..=4 => 1,
            5..=6 => random_u32(rng, 2, 5),
            _ => random_u32(rng, 6, MAX_FAULTY_CALLS),
        };
        Action::AtCall { calls: Calls { first, count, is_writes_only }, fault, ms }
    }

    fn wait(&mut self) {
        let limit_ms = 2 * self.calibration.scale_ms;
        let moment_ms = self.rng.between(0, MOMENT_MS);
        let testbed = &mut self.testbed;
        match pick_weighted(&mut self.rng, &self.waits) {
            Wait::Moment => testbed.run_while(moment_ms, |_| true),
            Wait::AfterChange => {
                let changes = testbed.changes;
                testbed.run_while(limit_ms, |testbed| testbed.changes == changes);
            }
            Wait::AfterRequest if !testbed.is_real() => {
                let target = testbed.arrivals + self.rng.between(1, 4);
                testbed.run_while(limit_ms, |testbed| testbed.arrivals < target);
            }
            Wait::BeforeTimer if !testbed.is_real() => {
                let until_timer_ms =
                    self.rng.pick(&testbed.timers()).map_or(0, |at_ms| at_ms - testbed.now_ms());
                let wait_ms = until_timer_ms.saturating_sub(moment_ms).clamp(1, limit_ms);
                testbed.run_while(wait_ms, |_| true);
            }
            Wait::Random | Wait::AfterRequest | Wait::BeforeTimer => {
                testbed.run_while(random_length(&mut self.rng, limit_ms), |_| true);
            }
        }
    }

    fn add(&mut self, node: u32, action: Action) {
        let step = Step { at_ms: self.testbed.now_ms(), node, action };
        self.schedule.steps.push(step);
        self.testbed.run_step(step);
    }

    fn nodes(&self) -> std::ops::RangeInclusive<u32> {
        1..=self.schedule.nodes
    }
}

/// About half of the choices, and at least one, each with its weight multiplied by a random factor.
fn random_subset<T: Copy>(rng: &mut Rng, choices: &[(u64, T)]) -> Vec<(u64, T)> {
    let mut subset = vec![(1, pick_weighted(rng, choices))];
    for &(weight, choice) in choices {
        if rng.chance_permille(500) {
            subset.push((weight * rng.between(1, 4), choice));
        }
    }
    subset
}

fn pick_weighted<T: Copy>(rng: &mut Rng, choices: &[(u64, T)]) -> T {
    let mut remaining = rng.between(1, choices.iter().map(|(weight, _)| weight).sum());
    for &(weight, choice) in choices {
        if remaining <= weight {
            return choice;
        }
        remaining -= weight;
    }
    unreachable!("there is a choice with a weight")
}

pub(super) fn random_u32(rng: &mut Rng, low: u32, high: u32) -> u32 {
    u32::try_from(rng.between(low.into(), high.into())).unwrap_or(high)
}

/// A random duration from 1 to `max_ms`. 60% of the results are uniformly distributed. For the
/// rest, each order of magnitude is equally likely.
pub(super) fn random_length(rng: &mut Rng, max_ms: u64) -> u64 {
    let limit = if rng.chance_permille(600) {
        max_ms
    } else {
        max_ms >> rng.between(0, max_ms.ilog2().into())
    };
    rng.between(1, limit)
}
