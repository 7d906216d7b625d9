//! Rule violations by resource libraries on this node: forbidden calls, slow calls, deadlocks.
//!
//! Monitors report a violation each time its count doubles. Reports from all monitors are merged
//! here into one entry per violation, with a count. Kept in memory, like the history; the cluster
//! log has the first of each kind.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use wolfden_api::{EntryPointKind, Guid, Time};
use wolfden_view::FindingKind;

/// The most distinct findings kept. Later ones are dropped, but the first of each kind is still
/// logged.
pub const MAX_FINDINGS: usize = 1_000;

/// Identifies a finding; equal ones are counted together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Violation {
    pub kind: FindingKind,
    pub dll_name: String,
    /// The resource type; empty if unknown.
    pub resource_type: String,
    /// The resource, if known.
    pub resource: Option<Guid>,
    /// Its name at that time.
    pub resource_name: Option<String>,
    /// The entry point on whose thread it happened.
    pub entry_point: Option<EntryPointKind>,
    /// The kind of thread.
    pub thread: String,
    /// The function or control code that was called; empty for the other kinds.
    pub call: String,
}

/// A violation, and how often it occurred.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FindingRecord {
    pub violation: Violation,
    /// What is wrong, and what to do.
    pub text: String,
    /// The action taken, as named by `CallGuard`; empty for the other kinds.
    pub mode: String,
    pub count: u64,
    /// First seen, by this node's clock.
    pub first_seen: Time,
    /// Last seen.
    pub last_seen: Time,
}

#[derive(Debug, Default)]
struct FindingTable {
    /// In the order in which they were first seen.
    entries: Vec<Entry>,
    index: BTreeMap<Violation, usize>,
}

#[derive(Debug)]
struct Entry {
    record: FindingRecord,
    /// What each monitor process has counted.
    counts: BTreeMap<u32, u64>,
}

/// The findings of a node.
#[derive(Debug, Default)]
pub struct Findings {
    table: Mutex<FindingTable>,
}

impl Findings {
    /// Records a monitor's report. `total` is that process's running count for this violation;
    /// `None` adds one.
    pub fn record(
        &self,
        at: Time,
        process_id: u32,
        violation: Violation,
        text: String,
        mode: String,
        total: Option<u64>,
    ) {
        let mut table = self.lock();
        let index = match table.index.get(&violation) {
            Some(index) => *index,
            None if table.entries.len() >= MAX_FINDINGS => return,
            None => {
                let index = table.entries.len();
                table.index.insert(violation.clone(), index);
                let record = FindingRecord {
                    violation,
                    text: String::new(),
                    mode: String::new(),
                    count: 0,
                    first_seen: at,
                    last_seen: at,
                };
                table.entries.push(Entry { record, counts: BTreeMap::new() });
                index
            }
        };
        let Some(entry) = table.entries.get_mut(index) else { return };

        let count = entry.counts.entry(process_id).or_insert(0);
        *count = total.unwrap_or(*count + 1);
        let record = &mut entry.record;
        record.text = text;
        record.mode = mode;
        record.last_seen = at;
        record.count = entry.counts.values().sum();
    }

    /// All findings, in the order in which they were first seen.
    pub fn all(&self) -> Vec<FindingRecord> {
        self.lock().entries.iter().map(|entry| entry.record.clone()).collect()
    }

    fn lock(&self) -> MutexGuard<'_, FindingTable> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn violation(call: &str) -> Violation {
        Violation {
            kind: FindingKind::ForbiddenCall,
            dll_name: "a.so".into(),
            resource_type: "A".into(),
            resource: Some(Guid(1)),
            resource_name: Some("a".into()),
            entry_point: Some(EntryPointKind::Online),
            thread: "entry point".into(),
            call: call.into(),
        }
    }

    #[test]
    fn equal_violations_are_merged_and_counted_across_monitors() {
        let findings = Findings::default();
        let report = |at, process, call: &str, total| {
            findings.record(
                Time(at),
                process,
                violation(call),
                "text".into(),
                "warn".into(),
                total,
            );
        };
        report(1, 10, "X", Some(1));
        report(2, 10, "X", Some(2));
        report(3, 11, "X", Some(1));
        report(4, 11, "Y", None);
        report(5, 11, "Y", None);
        let all = findings.all();
        let summary: Vec<_> = all
            .iter()
            .map(|f| (f.violation.call.as_str(), f.count, f.first_seen, f.last_seen))
            .collect();
        assert_eq!(summary, [("X", 3, Time(1), Time(3)), ("Y", 2, Time(4), Time(5))]);
    }

    #[test]
    fn the_number_of_findings_is_bounded() {
        let findings = Findings::default();
        for number in 0..=MAX_FINDINGS {
            findings.record(
                Time(0),
                1,
                violation(&number.to_string()),
                String::new(),
                String::new(),
                None,
            );
        }
        assert_eq!(findings.all().len(), MAX_FINDINGS);
        findings.record(Time(9), 1, violation("0"), String::new(), String::new(), None);
        assert_eq!(findings.all()[0].count, 2, "known ones are still counted");
    }
}
