//! Sends trace records to the Cluster service, which keeps them.
//!
//! A record is sent at once, so that the trace has what a library did just before it crashed. Only
//! a monitor that makes more than [`MAX_SINGLE_RECORDS`] in a second collects the rest into
//! batches, which cost the service far less.
#![forbid(unsafe_code)]

use std::sync::Arc;

use super::Monitor;
use super::scheduler::Timer;
use crate::clock::now_ms;
use crate::mutex::lock;
use crate::protocol::{FromMonitor, TraceRecord};
use crate::trace;

/// How many records per second are sent one by one.
const MAX_SINGLE_RECORDS: u32 = 256;

/// How long a record waits in a batch at most, in milliseconds.
const BATCH_DELAY_MS: u64 = 100;

const MAX_BATCH_RECORDS: usize = 256;

/// How many of the latest records of a batch are searched for the beginning of a call that has
/// ended.
const MERGE_DISTANCE: usize = 16;

#[derive(Default)]
pub(super) struct TraceBatch {
    records: Vec<TraceRecord>,
    /// The second of the monitor's clock in which the latest record was made.
    second: u64,
    records_this_second: u32,
}

impl Monitor {
    pub(super) fn start_trace(self: &Arc<Self>) {
        let monitor = Arc::clone(self);
        trace::start(Box::new(move |record| monitor.send_trace_record(record)));
    }

    fn send_trace_record(&self, record: TraceRecord) {
        let now = now_ms();
        let mut batch = lock(&self.trace_batch);
        let second = now / 1_000;
        if batch.second != second {
            batch.second = second;
            batch.records_this_second = 0;
        }
        batch.records_this_second = batch.records_this_second.saturating_add(1);

        let is_first = batch.records.is_empty();
        // The record for the end of a call replaces the one for its beginning, if that is still
        // unsent.
        let mut latest = batch.records.iter_mut().rev().take(MERGE_DISTANCE);
        match latest.find(|begun| begun.number == record.number) {
            Some(begun) => *begun = record,
            None => batch.records.push(record),
        }

        if batch.records_this_second <= MAX_SINGLE_RECORDS
            || batch.records.len() >= MAX_BATCH_RECORDS
        {
            // Under the lock, so that the end of a call never overtakes its beginning.
            self.outbox.push(FromMonitor::Trace(std::mem::take(&mut batch.records)));
        } else if is_first {
            self.scheduler.set(Timer::TraceBatch, Some(now + BATCH_DELAY_MS));
        }
    }

    /// Sends the records that wait.
    pub(super) fn flush_trace(&self) {
        let mut batch = lock(&self.trace_batch);
        if !batch.records.is_empty() {
            self.outbox.push(FromMonitor::Trace(std::mem::take(&mut batch.records)));
        }
    }
}
