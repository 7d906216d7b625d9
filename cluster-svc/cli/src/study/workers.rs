//! The threads that make the runs of a study.
//!
//! A shard is the part of the study's runs that this process performs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, Result};
use tokio::runtime::Runtime;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use wolfden_analysis::study::{Row, Study};

use crate::args::Shard;

/// How many results can be queued for the caller before the threads block.
const QUEUE_LENGTH: usize = 256;

/// A run's row and log.
type RunResult = (Row, Vec<String>);

/// Threads that work through a shard. They are not joined, so that a signal need not wait for a
/// long run; each exits when no work is left or the result channel is closed.
pub(super) struct Workers {
    runtime: Runtime,
    signals: [Signal; 2],
    /// Each result with its position in the shard.
    results: mpsc::Receiver<(u64, RunResult)>,
    /// Results that have overtaken the one at `next_position`.
    waiting: BTreeMap<u64, RunResult>,
    next_position: u64,
    is_interrupted: bool,
}

impl Workers {
    /// Installs the signal handlers and starts the threads. Each thread repeatedly takes the
    /// shard's next run, so results can arrive out of order.
    pub(super) fn start(study: Arc<Study>, shard: Shard, threads: u64) -> Result<Workers> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.context("cannot create an event loop")?;
        let signals = {
            let _guard = runtime.enter();
            let install = |kind| signal(kind).context("cannot install signal handlers");
            [install(SignalKind::interrupt())?, install(SignalKind::terminate())?]
        };

        let (sender, results) = mpsc::channel(QUEUE_LENGTH);
        let std::ops::Range { start, end } = shard.runs(study.total());
        let next = Arc::new(AtomicU64::new(0));
        for _ in 0..threads {
            let study = Arc::clone(&study);
            let next = Arc::clone(&next);
            let sender = sender.clone();
            let work = move || {
                loop {
                    let position = next.fetch_add(1, Ordering::Relaxed);
                    if position >= end - start
                        || sender.blocking_send((position, study.run(start + position))).is_err()
                    {
                        return;
                    }
                }
            };
            std::thread::Builder::new()
                .spawn(work)
                .context("cannot start a thread; use fewer --threads")?;
        }

        Ok(Workers {
            runtime,
            signals,
            results,
            waiting: BTreeMap::new(),
            next_position: 0,
            is_interrupted: false,
        })
    }

    /// Waits for the next result in the order of the runs. After SIGINT or SIGTERM, returns only
    /// the results of runs that have already finished.
    pub(super) fn next_result(&mut self) -> Option<RunResult> {
        while !self.waiting.contains_key(&self.next_position) {
            let Some((position, result)) = self.receive() else { break };
            self.waiting.insert(position, result);
        }
        let (position, result) = self.waiting.pop_first()?;
        self.next_position = position + 1;
        Some(result)
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    /// Waits for a result from any thread. After a signal, only drains the queue, without waiting.
    fn receive(&mut self) -> Option<(u64, RunResult)> {
        let Workers { runtime, signals: [interrupt, terminate], results, is_interrupted, .. } =
            self;
        if !*is_interrupted {
            let received = runtime.block_on(async {
                tokio::select! {
                    biased;
                    _ = interrupt.recv() => None,
                    _ = terminate.recv() => None,
                    result = results.recv() => Some(result),
                }
            });
            if let Some(result) = received {
                return result;
            }
            *is_interrupted = true;
            results.close();
        }
        results.try_recv().ok()
    }
}
