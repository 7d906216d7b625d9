//! A store after batches that overwrite and compact its log.

use wolfden_engine::replica::{EntryBody, HardState, LogEntry, RaftSnapshot, StoredState, Write};
use wolfden_sim::raft_log::entry;

fn entries(from: u64, to: u64, term: u64) -> Write {
    let entry = |index| LogEntry {
        index,
        term,
        body: EntryBody::Data(vec![u8::try_from(index % 256).unwrap_or(0)].into()),
    };
    Write::Entries((from..=to).map(entry).collect())
}

#[test]
fn new_entries_replace_the_tail_above_the_snapshot() {
    let snapshot = |index| RaftSnapshot { index, term: 1, ..RaftSnapshot::default() };
    // Each batch, and the runs of entries that the store has after it: indexes and term.
    let steps = [
        (vec![Write::Snapshot(snapshot(3)), entries(4, 9, 1)], vec![(4..=9, 1)]),
        (
            vec![entries(8, 12, 2), Write::HardState(HardState { term: 2, vote: 1, commit: 9 })],
            vec![(4..=7, 1), (8..=12, 2)],
        ),
        (vec![Write::Compact(snapshot(10)), entries(13, 14, 2)], vec![(11..=14, 2)]),
        (vec![entries(9, 16, 3)], vec![(11..=16, 3)]),
        (vec![entries(11, 11, 4)], vec![(11..=11, 4)]),
    ];
    let mut stored = StoredState::empty();
    for (batch, runs) in steps {
        stored.write(&batch);
        let found: Vec<_> = stored.entries.iter().map(|entry| (entry.index, entry.term)).collect();
        let expected =
            runs.into_iter().flat_map(|(indexes, term)| indexes.map(move |index| (index, term)));
        assert_eq!(found, expected.collect::<Vec<_>>(), "after {batch:?}");
    }
    assert_eq!(entry(&stored, 11).map(|e| e.term), Some(4));
    assert_eq!(entry(&stored, 10), None);
}
