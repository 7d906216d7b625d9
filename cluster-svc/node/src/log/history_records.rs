//! This node's records for the cluster's history, shared between the task that owns the engine and its readers.

use std::sync::{Mutex, MutexGuard, PoisonError};

use cluster_api::Time;
use cluster_engine::{Effect, Engine};
use cluster_view::history::{NodeRecords, RecordCursor, Recorder};

use crate::clock::Clock;

/// The records of one incarnation.
pub(crate) struct HistoryRecords {
    recorder: Mutex<Recorder>,
    clock: Clock,
}

impl HistoryRecords {
    pub(crate) fn new(node: &str, incarnation: u64, is_forced: bool, clock: Clock) -> HistoryRecords {
        HistoryRecords { recorder: Mutex::new(Recorder::new(node, incarnation, is_forced)), clock }
    }

    /// Records what a step of the engine has changed.
    pub(crate) fn observe(&self, now: Time, engine: &Engine, effects: &[Effect]) {
        self.recorder().observe(now, engine, effects);
    }

    pub(crate) fn read(&self, cursor: RecordCursor) -> NodeRecords {
        self.recorder().records(cursor, self.clock.now())
    }

    fn recorder(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
