//! Queries of the raft log in a store.

use wolfden_engine::replica::{EntryBody, LogEntry, StoredState};

/// The entry at a log index, if the store has it.
#[must_use]
pub fn entry(stored: &StoredState, index: u64) -> Option<&LogEntry> {
    let offset = usize::try_from(index.checked_sub(stored.snapshot.index + 1)?).ok()?;
    stored.entries.get(offset)
}

/// A hash of an entry's payload.
#[must_use]
pub fn digest(entry: &LogEntry) -> u64 {
    match &entry.body {
        EntryBody::Empty => 1,
        EntryBody::Data(bytes) => {
            let start = 0xcbf2_9ce4_8422_2325 ^ bytes.len() as u64;
            let mix = |hash: u64, word: u64| {
                (hash ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(29)
            };
            let words = bytes
                .chunks(8)
                .map(|chunk| chunk.iter().fold(0, |word, byte| word << 8 | u64::from(*byte)));
            words.fold(start, mix)
        }
        EntryBody::Change(change) => format!("{change:?}")
            .bytes()
            .fold(2, |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)),
    }
}

/// The term and index of the last entry: the greater one is the newer log.
#[must_use]
pub fn last_position(stored: &StoredState) -> (u64, u64) {
    let snapshot = (stored.snapshot.term, stored.snapshot.index);
    stored.entries.last().map_or(snapshot, |entry| (entry.term, entry.index))
}
