//! The watchdog: tracks in-progress library calls, their start times and their time limits.
//!
//! A thread inside a library cannot be killed. So the monitor only reports, once per call, that
//! DeadlockTimeout has passed; the Cluster service then kills the monitor (reference 01.7). A call
//! that returns after more than [`SLOW_CALL_MS`] is reported as slow. Times are milliseconds; this
//! module reads no clock.
#![forbid(unsafe_code)]

use std::collections::BTreeMap;

use wolfden_api::{EntryPointKind, Guid};

use crate::protocol::FromMonitor;

/// An entry point should return within this many milliseconds (reference 01.3).
pub(crate) const SLOW_CALL_MS: u64 = 300;

/// The DeadlockTimeout of calls that belong to no resource, in milliseconds: the default of a type
/// (reference 01.7).
pub(crate) const TYPE_DEADLOCK_TIMEOUT_MS: u32 = 300_000;

/// Describes a call into a library.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CallInfo {
    /// The resource, or `None` for a call on behalf of a type.
    pub(crate) resource: Option<Guid>,
    pub(crate) resource_type: String,
    /// The registered name of the library.
    pub(crate) dll_name: String,
    /// The entry point, e.g. `Online`.
    pub(crate) call: EntryPointKind,
    /// DeadlockTimeout.
    pub(crate) deadlock_timeout_ms: u32,
}

/// A call that has exceeded its DeadlockTimeout.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct OverdueCall {
    pub(crate) info: CallInfo,
    pub(crate) waited_ms: u64,
}

impl From<OverdueCall> for FromMonitor {
    fn from(OverdueCall { info, waited_ms }: OverdueCall) -> Self {
        let CallInfo { resource, resource_type, dll_name, call, deadlock_timeout_ms: _ } = info;
        FromMonitor::Deadlocked { resource, resource_type, dll_name, call, waited_ms }
    }
}

/// Identifies a call in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CallId(u64);

/// The calls in progress.
#[derive(Debug, Default)]
pub(crate) struct CallTable {
    next_id: u64,
    calls: BTreeMap<CallId, RunningCall>,
}

#[derive(Debug)]
struct RunningCall {
    info: CallInfo,
    started_ms: u64,
    deadline_ms: u64,
    is_reported: bool,
}

impl CallTable {
    /// A thread is about to enter a library.
    pub(crate) fn begin(&mut self, now: u64, info: CallInfo) -> CallId {
        let id = CallId(self.next_id);
        self.next_id += 1;
        let deadline_ms = now.saturating_add(u64::from(info.deadlock_timeout_ms));
        self.calls
            .insert(id, RunningCall { info, started_ms: now, deadline_ms, is_reported: false });
        id
    }

    /// Gives the calls of this entry point `timeout_ms` from now on, in the place of their
    /// DeadlockTimeout.
    pub(crate) fn extend(&mut self, call: EntryPointKind, now: u64, timeout_ms: u32) {
        for running in self.calls.values_mut().filter(|running| running.info.call == call) {
            running.deadline_ms = now.saturating_add(u64::from(timeout_ms));
        }
    }

    /// Removes a call that has returned.
    pub(crate) fn end(&mut self, id: CallId) -> Option<CallInfo> {
        let running = self.calls.remove(&id)?;
        if self.calls.is_empty() {
            // An emptied map keeps more than a kilobyte, and every resource has a table.
            self.calls = BTreeMap::new();
        }
        Some(running.info)
    }

    /// Returns the calls that have exceeded their timeout and were not returned before.
    pub(crate) fn take_overdue(&mut self, now: u64) -> Vec<OverdueCall> {
        let mut overdue = Vec::new();
        for running in self.calls.values_mut() {
            if !running.is_reported && now >= running.deadline_ms {
                running.is_reported = true;
                let waited_ms = now - running.started_ms;
                overdue.push(OverdueCall { info: running.info.clone(), waited_ms });
            }
        }
        overdue
    }

    /// When [`CallTable::take_overdue`] is due.
    pub(crate) fn next_deadline(&self) -> Option<u64> {
        self.calls
            .values()
            .filter(|running| !running.is_reported)
            .map(|running| running.deadline_ms)
            .min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(number: u128, limit_ms: u32) -> CallInfo {
        CallInfo {
            resource: Some(Guid(number)),
            resource_type: "T".into(),
            dll_name: "t.so".into(),
            call: EntryPointKind::Online,
            deadlock_timeout_ms: limit_ms,
        }
    }

    #[test]
    fn overdue_call_is_reported_once_and_can_still_end() {
        let mut table = CallTable::default();
        let first = table.begin(0, call(1, 100));
        let second = table.begin(50, call(2, 20));
        assert_eq!(table.next_deadline(), Some(70));
        assert_eq!(table.take_overdue(69), []);
        assert_eq!(table.take_overdue(75), [OverdueCall { info: call(2, 20), waited_ms: 25 }]);
        assert_eq!(table.take_overdue(76), []);
        assert_eq!(table.next_deadline(), Some(100));
        assert_eq!(table.end(second), Some(call(2, 20)));
        assert_eq!(table.end(first), Some(call(1, 100)));
        assert_eq!(table.next_deadline(), None);
        assert_eq!(table.take_overdue(10_000), []);
    }

    #[test]
    fn extended_call_has_its_new_timeout_from_then_on() {
        let mut table = CallTable::default();
        table.begin(0, call(1, 100));
        table.extend(EntryPointKind::ResourceControl, 90, 500);
        assert_eq!(table.next_deadline(), Some(100), "another entry point");
        table.extend(EntryPointKind::Online, 90, 500);
        assert_eq!(table.take_overdue(589), []);
        assert_eq!(table.take_overdue(590), [OverdueCall { info: call(1, 100), waited_ms: 590 }]);
    }

    #[test]
    fn a_call_ends_only_once() {
        let mut table = CallTable::default();
        let id = table.begin(5, call(1, 1));
        assert_eq!(table.end(id), Some(call(1, 1)));
        assert_eq!(table.end(id), None);
    }
}
