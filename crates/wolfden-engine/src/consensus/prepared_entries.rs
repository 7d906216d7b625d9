//! Applies log entries on another thread, so that a long apply does not delay heartbeats.
//!
//! The state machine is deterministic, so the result of an entry can be computed as soon as the
//! entry is in the log. The driver does that while the entry is being flushed, and reports the
//! flush only when both have finished. To the engine, a long apply is therefore a slow disk. A
//! result is used when its entry is committed, and dropped if the entry is overwritten.
//!
//! This is optional: the engine applies an entry itself if there is no result for it.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::replica::{LogEntry, Payload, Replica, Voters};
use crate::state::{Applied, ClusterState};

/// Log entries to apply to a copy of the state; see
/// [`Engine::next_apply_job`](crate::Engine::next_apply_job).
pub struct ApplyJob {
    state: Arc<ClusterState>,
    voters: Voters,
    entries: Vec<LogEntry>,
}

/// The results of consecutive log entries.
#[derive(Default)]
pub struct PreparedEntries(VecDeque<PreparedEntry>);

/// The result of one entry. In Raft, its index and term also determine all earlier entries, and so
/// the result.
pub(crate) struct PreparedEntry {
    index: u64,
    term: u64,
    voters: Voters,
    pub(crate) state: Arc<ClusterState>,
    pub(crate) applied: Applied,
}

impl ApplyJob {
    /// Applies the entries, up to the first one that this program cannot decode.
    #[must_use]
    pub fn run(self) -> PreparedEntries {
        let ApplyJob { mut state, mut voters, entries } = self;
        let mut results = VecDeque::with_capacity(entries.len());
        for LogEntry { index, term, body } in entries {
            let payload = Payload::of(body, &mut voters);
            let Some(applied) = Arc::make_mut(&mut state).apply_payload(index, &payload, true)
            else {
                break;
            };
            results.push_back(PreparedEntry {
                index,
                term,
                voters: voters.clone(),
                state: Arc::clone(&state),
                applied,
            });
        }
        PreparedEntries(results)
    }
}

impl PreparedEntries {
    /// The job for the entries that are neither applied to `state` nor prepared; `None` if there
    /// are none.
    pub(crate) fn next_job(
        &mut self,
        state: Arc<ClusterState>,
        replica: &Replica,
    ) -> Option<ApplyJob> {
        self.0.retain(|entry| {
            entry.index > replica.applied() && replica.term_at(entry.index) == Some(entry.term)
        });

        let (index, state, voters) = match self.0.back() {
            Some(last) => (last.index, Arc::clone(&last.state), &last.voters),
            None => (replica.applied(), state, replica.voters()),
        };

        let entries = replica.entries_after(index);
        if entries.is_empty() || state.applied != index {
            return None;
        }
        Some(ApplyJob { state, voters: voters.clone(), entries })
    }

    pub(crate) fn append(&mut self, mut results: PreparedEntries) {
        self.0.append(&mut results.0);
    }

    /// Takes the result of an entry that has been committed, if there is one.
    pub(crate) fn take(
        &mut self,
        index: u64,
        term: u64,
        payload: &Payload,
    ) -> Option<PreparedEntry> {
        while self.0.front()?.index <= index {
            let entry = self.0.pop_front()?;
            if entry.index == index && entry.term == term {
                if let Payload::Voters(voters) = payload {
                    assert_eq!(
                        *voters, entry.voters,
                        "a voter change has the same result here and in the replica"
                    );
                }
                return Some(entry);
            }
        }
        None
    }
}
