//! This node's records for the cluster's history, shared between the task that owns the engine and
//! its readers.

use std::sync::{Mutex, MutexGuard, PoisonError};

use wolfden_api::{Millis, Time};
use wolfden_engine::{Effect, Engine};
use wolfden_history::{Command, Delay, NodeRecords, RecordCursor, Recorder};

use crate::clock::Clock;

/// The records of one incarnation.
pub(crate) struct HistoryRecords {
    recorder: Mutex<Recorder>,
    clock: Clock,
}

impl HistoryRecords {
    pub(crate) fn new(
        node: &str,
        incarnation: u64,
        is_forced: bool,
        clock: Clock,
    ) -> HistoryRecords {
        HistoryRecords { recorder: Mutex::new(Recorder::new(node, incarnation, is_forced)), clock }
    }

    /// Records what a step of the engine has changed.
    pub(crate) fn observe(&self, now: Time, engine: &Engine, effects: &[Effect]) {
        self.recorder().observe(self.clock.record_time(), now, engine, effects);
    }

    /// Records a delay that has just ended.
    pub(crate) fn record_delay(&self, delay: Delay, length: Millis) {
        self.recorder().record_delay(self.clock.record_time(), delay, length);
    }

    /// Records a command that only this node has received.
    pub(crate) fn record_command(&self, command: Command) {
        self.record(wolfden_history::Fact::Command(command));
    }

    /// Records something that only this node knows.
    pub(crate) fn record(&self, fact: wolfden_history::Fact) {
        self.recorder().record(self.clock.record_time(), fact);
    }

    pub(crate) fn compact(&self) {
        self.recorder().compact(self.clock.record_time());
    }

    pub(crate) fn read(&self, cursor: RecordCursor) -> NodeRecords {
        self.recorder().records(cursor, self.clock.record_time())
    }

    fn recorder(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
