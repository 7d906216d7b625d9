//! The thread that applies log entries while the store flushes them; see
//! [`Engine::next_apply_job`].

use std::io;
use std::sync::mpsc::{Sender, channel};

use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use wolfden_engine::{ApplyJob, Engine, PreparedEntries};

/// The same size as the main thread's stack, which applies the same entries after a restart.
const STACK_BYTES: usize = 8 << 20;

/// The node's handle to the thread. At most one job is in progress.
pub(crate) struct ApplyThread {
    jobs: Sender<ApplyJob>,
    results: UnboundedReceiver<PreparedEntries>,
    /// The last write batch whose entries have been given to the thread.
    submitted: u64,
    /// The last write batch whose entries have been applied.
    completed: u64,
}

impl ApplyThread {
    pub(crate) fn start() -> io::Result<ApplyThread> {
        let (jobs, queue) = channel::<ApplyJob>();
        let (sender, results) = unbounded_channel();
        std::thread::Builder::new().name("apply".into()).stack_size(STACK_BYTES).spawn(
            move || {
                for job in queue {
                    // The node's task may have ended.
                    let _ = sender.send(job.run());
                }
            },
        )?;
        Ok(ApplyThread { jobs, results, submitted: 0, completed: 0 })
    }

    /// Starts applying the entries of the write batches up to `last_batch`, unless a job is in
    /// progress.
    pub(super) fn submit(&mut self, engine: &mut Engine, last_batch: u64) {
        if self.completed < self.submitted || self.submitted == last_batch {
            return;
        }

        self.submitted = last_batch;
        match engine.next_apply_job() {
            // If the thread has panicked, `next_result` reports it.
            Some(job) => drop(self.jobs.send(job)),
            None => self.completed = last_batch,
        }
    }

    /// Waits for the result of the job in progress; `None` if the thread has panicked. Cancel-safe.
    pub(super) async fn next_result(&mut self) -> Option<PreparedEntries> {
        let result = self.results.recv().await?;
        self.completed = self.submitted;
        Some(result)
    }

    /// The last write batch whose entries have been applied.
    pub(super) fn completed(&self) -> u64 {
        self.completed
    }
}
