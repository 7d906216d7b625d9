//! Pending states are reported only if they last.
//!
//! Most resources start and stop within milliseconds. A log entry for "Online Pending" would cost every node a write
//! and be stale before anyone read it. The report is therefore held briefly, and a later one supersedes it.

use super::Executor;
use crate::state::Command;
use crate::{Guid, Millis, Time};

/// What is over within this time was never pending.
const BRIEF: Millis = Millis(50);

impl Executor {
    /// A resource has reported that it is pending.
    pub(super) fn hold(&mut self, id: Guid, report: Command, now: Time) {
        let Some(instance) = self.instances.get_mut(&id) else { return };
        if instance.pending.replace(Box::new(report)).is_none() {
            self.pending.push_back((now + BRIEF, id));
        }
    }

    /// The reports of what is still pending.
    pub(crate) fn lasting(&mut self, now: Time) -> Vec<Command> {
        let mut reports = Vec::new();
        while let Some((_, id)) = self.pending.front().copied().filter(|(due, _)| *due <= now) {
            self.pending.pop_front();
            let instance = self.instances.get_mut(&id);
            let report = instance.and_then(|i| i.pending.take().filter(|_| i.is_active && !i.is_ending));
            reports.extend(report.map(|report| *report));
        }
        reports
    }

    /// When [`Executor::lasting`] is to be asked.
    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.pending.front().map(|(due, _)| *due)
    }
}
