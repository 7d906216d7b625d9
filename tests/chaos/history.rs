//! The history of client operations and their outcomes, timed by one clock.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

/// One value of the cluster registry: `Chaos\<key>`, `r<number>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Register {
    /// The number of the key. Keys follow each other, so that each has a short history.
    pub(crate) key: u32,
    /// The number of the value.
    pub(crate) number: u32,
}

impl Register {
    /// The path of the key.
    #[must_use]
    pub(crate) fn path(&self) -> String {
        format!("Chaos\\{}", self.key)
    }

    /// The name of the value.
    #[must_use]
    pub(crate) fn name(&self) -> String {
        format!("r{}", self.number)
    }
}

/// An operation on a register. Each value is written once, so a read identifies its writer. `None`
/// is an absent value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Read,
    Write(u32),
    /// Compare-and-swap: a batch with a condition.
    Swap {
        /// The expected value.
        from: Option<u32>,
        /// The new value.
        to: u32,
    },
}

/// The outcome of an operation, as the client saw it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OpOutcome {
    /// A read returned this value.
    Value(Option<u32>),
    /// The write was applied.
    Done,
    /// The comparison failed; nothing changed.
    Mismatch,
    /// Refused for another reason: nothing changed.
    Refused(String),
    /// Indeterminate: it may have been applied, or may be applied later.
    Unknown(String),
}

/// One operation and its outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Op {
    /// The client's endpoint and interface.
    pub(crate) client: Arc<str>,
    pub(crate) register: Register,
    pub(crate) action: Action,
    pub(crate) outcome: OpOutcome,
    /// Invocation time, in microseconds.
    pub(crate) start_us: u64,
    /// Completion time, in microseconds.
    pub(crate) end_us: u64,
}

impl Op {
    /// The value that this operation tries to write.
    #[must_use]
    pub(crate) fn written_value(&self) -> Option<u32> {
        match self.action {
            Action::Read => None,
            Action::Write(to) | Action::Swap { to, .. } => Some(to),
        }
    }

    /// The value that the outcome proves the register held.
    #[must_use]
    pub(crate) fn observed_value(&self) -> Option<u32> {
        match (&self.action, &self.outcome) {
            (_, OpOutcome::Value(value)) => *value,
            (Action::Swap { from, .. }, OpOutcome::Done) => *from,
            _ => None,
        }
    }
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let format_value = |value: &Option<u32>| {
            value.map_or_else(|| "nothing".to_owned(), |number| number.to_string())
        };
        let seconds = |time: u64| time as f64 / 1e6;
        write!(
            f,
            "{:10.4} to {:9.4}  {:<16} ",
            seconds(self.start_us),
            seconds(self.end_us),
            self.client
        )?;
        write!(f, "{}:{} ", self.register.path(), self.register.name())?;
        match &self.action {
            Action::Read => write!(f, "read")?,
            Action::Write(to) => write!(f, "write {to}")?,
            Action::Swap { from, to } => write!(f, "write {to} if it is {}", format_value(from))?,
        }
        match &self.outcome {
            OpOutcome::Value(value) => write!(f, ": {}", format_value(value)),
            OpOutcome::Done => write!(f, ": done"),
            OpOutcome::Mismatch => write!(f, ": comparison failed"),
            OpOutcome::Refused(reason) => write!(f, ": refused, {reason}"),
            OpOutcome::Unknown(reason) => write!(f, ": outcome unknown, {reason}"),
        }
    }
}

/// The operations of all clients.
pub(crate) struct History {
    start: Instant,
    ops: Mutex<Vec<Op>>,
}

impl History {
    /// An empty history whose clock starts now.
    #[must_use]
    pub(crate) fn start() -> History {
        History { start: Instant::now(), ops: Mutex::default() }
    }

    /// Microseconds since the history began.
    #[must_use]
    pub(crate) fn now_us(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Records a completed operation.
    pub(crate) fn record(&self, op: Op) {
        self.ops.lock().unwrap_or_else(PoisonError::into_inner).push(op);
    }

    /// All operations so far, in order of completion.
    #[must_use]
    pub(crate) fn ops(&self) -> Vec<Op> {
        self.ops.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
