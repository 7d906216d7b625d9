//! A story: what happens to the nodes that contend for a device, and what comes of it.
//!
//! Nodes count from 1. Times are milliseconds since the story began, by the device's clock.

use std::fmt;

use serde::Serialize;

use super::sequence::EventKind;
use super::testbed::Testbed;
use super::{Algorithm, Error};

/// The default of [`Story::time_max_ms`], which stands for QuorumArbitrationTimeMax.
pub const DEFAULT_TIME_MAX_MS: u64 = 90_000;
/// The longest step with which a story goes on past its end.
const OVERTIME_STEP_MS: u64 = 1_000;

/// Nodes that have opened the resource, a new device, and what happens to them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Story {
    pub nodes: u32,
    /// In the order of their times.
    pub steps: Vec<Step>,
    /// It ends then, or once the device is won if a node is still trying.
    pub until_ms: u64,
    /// The limit of [`Invariant::DeviceIsWon`].
    pub time_max_ms: u64,
}

/// An action, and when and to whom it happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Step {
    pub at_ms: u64,
    pub node: u32,
    pub action: Action,
}

/// What can happen to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Action {
    /// Arbitrate is called, unless it is running.
    Arbitrate,
    /// The same, and again about a second after each failure, until it wins or a healthy node owns the device.
    Challenge,
    Release,
    /// It loses its power. Its requests on their way are lost, and its lock ends.
    Kill,
    /// It opens the resource again after a `Kill`.
    Start,
    /// Its requests no longer reach the device, and its lock ends.
    Cut,
    /// They reach the device again.
    Mend,
    /// From now on its clock is this much faster than the device's, in parts per million.
    Drift {
        ppm: i32,
    },
    /// The whole machine stands still. Its clock goes on.
    Pause {
        ms: u64,
    },
    /// A fault of `ms` meets one of its device calls; 1 is the next.
    AtCall {
        call: u32,
        fault: CallFault,
        ms: u64,
    },
}

/// What can happen to a device call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum CallFault {
    /// The machine is paused before the request leaves.
    PauseBefore,
    /// The machine is paused when the answer arrives.
    PauseAfter,
    DelayRequest,
    DelayAnswer,
    /// The request is carried out, and the call fails with a timeout.
    LoseAnswer,
}

/// What must hold for every algorithm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Invariant {
    /// No two nodes believe that they own the device: from Arbitrate's success until Release or the report of a loss.
    /// No algorithm can keep a node that stands still from believing too long. So one that was paused, or whose call
    /// was held up, counts only once it has had an answer from the device since (or two errors), and has gone on.
    OneOwner,
    /// An owner that has had no fault since its Arbitrate began does not lose the device.
    OwnerKeeps,
    /// A device without an owner is won within QuorumArbitrationTimeMax, if a node without faults keeps trying.
    DeviceIsWon,
    /// The type's code does not panic.
    NoPanic,
}

/// An invariant that was broken.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    pub invariant: Invariant,
    pub at_ms: u64,
    /// What was observed.
    pub text: String,
    /// For how long there were two owners, at most until the story ended; 0 for other invariants.
    pub overlap_ms: u64,
}

/// A call of Arbitrate that has returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Attempt {
    pub node: u32,
    pub began_ms: u64,
    pub ended_ms: u64,
    /// A Win32 code; 0 is a win.
    pub code: u32,
}

/// A call to the device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct DeviceCall {
    pub node: u32,
    /// Counts the node's calls, from 1.
    pub number: u32,
    /// When the code made it.
    pub made_ms: u64,
    /// When the request was due at the device.
    pub arrives_ms: u64,
}

/// Something that a node did, or that happened to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LogLine {
    pub at_ms: u64,
    pub node: u32,
    /// Continues the name of the node.
    pub text: String,
    pub kind: EventKind,
    /// What the device holds from now on, if that has changed.
    pub content: Option<String>,
    /// `FILE:LINE` of the device call that this is, or that it follows.
    pub location: Option<String>,
}

/// What came of a story.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Outcome {
    /// The first of each invariant, in the order in which they happened.
    pub violations: Vec<Violation>,
    /// In the order in which they returned.
    pub arbitrations: Vec<Attempt>,
    /// Each report of a loss by an owner: its node and its time.
    pub losses: Vec<(u32, u64)>,
    /// The longest time for which a node that had stood still believed that it owned the device beside another.
    pub longest_stale_ms: u64,
    pub calls: Vec<DeviceCall>,
    pub log: Vec<LogLine>,
}

impl Story {
    /// A story in which nothing happens yet.
    #[must_use]
    pub fn new(nodes: u32) -> Story {
        Story { nodes, steps: Vec::new(), until_ms: 0, time_max_ms: DEFAULT_TIME_MAX_MS }
    }

    /// Adds a step, after the others of that time.
    #[must_use]
    pub fn at(mut self, at_ms: u64, node: u32, action: Action) -> Story {
        self.steps.insert(self.steps.partition_point(|step| step.at_ms <= at_ms), Step { at_ms, node, action });
        self
    }

    /// Sets its end.
    #[must_use]
    pub fn until(self, until_ms: u64) -> Story {
        Story { until_ms, ..self }
    }
}

impl Algorithm {
    /// Runs a story. The same story has the same outcome.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time in a way that one run shows.
    pub fn play(&self, story: &Story) -> Result<Outcome, Error> {
        Testbed::new(self.clone(), story.time_max_ms, false).play(story)
    }
}

impl Testbed {
    pub(super) fn play(&mut self, story: &Story) -> Result<Outcome, Error> {
        self.open_all(story.nodes);
        story.steps.iter().for_each(|step| self.play_step(*step));
        self.play_to_end(story)
    }

    pub(super) fn open_all(&mut self, nodes: u32) {
        (1..=nodes).for_each(|node| self.open(node, &format!("n{node}")));
    }

    pub(super) fn play_step(&mut self, step: Step) {
        self.run_until(step.at_ms);
        self.apply(step.node, step.action);
    }

    /// What follows the last step of a story.
    pub(super) fn play_to_end(&mut self, story: &Story) -> Result<Outcome, Error> {
        self.run_until(story.until_ms);
        while self.is_contested() && self.outcome.violations.is_empty() && self.error.is_none() {
            self.run_until(self.next_at().unwrap_or(u64::MAX).min(self.now_ms() + OVERTIME_STEP_MS));
        }
        self.error.take().map_or_else(|| Ok(std::mem::take(&mut self.outcome)), Err)
    }
}

impl Outcome {
    /// When Arbitrate first succeeded on a node for which `is_wanted` holds.
    pub(super) fn first_win(&self, is_wanted: impl Fn(u32) -> bool) -> Option<u64> {
        self.arbitrations.iter().find(|attempt| attempt.code == 0 && is_wanted(attempt.node)).map(|won| won.ended_ms)
    }
}

impl Action {
    /// The line of a scenario that does this to a node.
    #[must_use]
    pub fn scenario_line(self, node: &str) -> String {
        match self {
            Action::Arbitrate => format!("arbitrate {node}"),
            Action::Challenge => format!("arbitrate {node} until won"),
            Action::Release => format!("release {node}"),
            Action::Kill => format!("kill {node}"),
            Action::Start => format!("start {node}"),
            Action::Cut => format!("cut storage of {node}"),
            Action::Mend => format!("restore storage of {node}"),
            Action::Drift { ppm } => format!("drift {node} {ppm:+}ppm"),
            Action::Pause { ms } => format!("stall {node} for {ms}ms"),
            Action::AtCall { call, fault, ms } => match fault {
                CallFault::PauseBefore => format!("stall {node} for {ms}ms before call {call}"),
                CallFault::PauseAfter => format!("stall {node} for {ms}ms after call {call}"),
                CallFault::DelayRequest => format!("delay request {call} of {node} by {ms}ms"),
                CallFault::DelayAnswer => format!("delay answer {call} of {node} by {ms}ms"),
                CallFault::LoseAnswer => format!("lose answer {call} of {node} after {ms}ms"),
            },
        }
    }
}

impl Invariant {
    /// Its name in scenarios.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Invariant::OneOwner => "one_owner",
            Invariant::OwnerKeeps => "owner_keeps",
            Invariant::DeviceIsWon => "device_is_won",
            Invariant::NoPanic => "no_panic",
        }
    }

    /// A few words for its violation.
    #[must_use]
    pub const fn symptom(self) -> &'static str {
        match self {
            Invariant::OneOwner => "two owners",
            Invariant::OwnerKeeps => "a healthy owner loses the device",
            Invariant::DeviceIsWon => "nobody wins the device",
            Invariant::NoPanic => "a panic",
        }
    }
}

impl fmt::Display for LogLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>9}  n{} {}", format_time(self.at_ms), self.node, self.text)
    }
}

/// As `+2.041`, in seconds.
pub(super) fn format_time(ms: u64) -> String {
    format!("+{}.{:03}", ms / 1_000, ms % 1_000)
}

/// Reads a drift such as `+500ppm` or `-7.5%`, in parts per million.
#[must_use]
pub fn parse_drift(text: &str) -> Option<i32> {
    let Some(percent) = text.strip_suffix('%') else { return text.strip_suffix("ppm")?.parse().ok() };
    let ppm = (percent.parse::<f64>().ok()? * 10_000.0).round();
    (ppm.abs() <= f64::from(i32::MAX)).then_some(ppm as i32)
}
