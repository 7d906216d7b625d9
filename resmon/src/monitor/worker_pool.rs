//! The threads that run the jobs of all resources. An open resource has none of its own.
//!
//! A few threads serve any number of quick calls. A call that blocks must not delay other
//! resources, so while jobs wait, the pool is checked every [`STALL_MS`] and grows by two threads
//! for each call that has lasted that long, unless it only waits for a processor: more threads
//! would make that worse. A thread ends when it finds nothing to do. Terminate, Cancel and Release
//! do not wait here; each gets a thread at once.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use wolfden_api::Guid;

use super::Monitor;
use super::scheduler::Timer;
use crate::clock::now_ms;
use crate::mutex::lock;
use crate::platform;

/// How many threads start without delay, and how many may be idle.
const CORE_THREADS: usize = 4;

/// A job that has run for this many milliseconds counts as blocked.
const STALL_MS: u64 = 20;

/// Replaces [`STALL_MS`] for a job that computes, or waits for a processor or the cluster registry.
const BUSY_STALL_MS: u64 = 1_000;

/// How long an idle thread waits for a job before it ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct WorkerPool {
    state: Mutex<PoolState>,
    has_work: Condvar,
}

#[derive(Default)]
struct PoolState {
    /// The resources that have a job ready, in order.
    queue: VecDeque<Guid>,
    /// The contents of `queue`, for fast lookup.
    queued: BTreeSet<Guid>,
    threads: usize,
    /// When the job of each busy thread began, by the thread's id.
    running: BTreeMap<u32, u64>,
    is_check_scheduled: bool,
}

impl PoolState {
    fn free_threads(&self) -> usize {
        self.threads - self.running.len()
    }

    /// Returns how many threads to start so that each queued job has one, up to a total of `limit`.
    /// Adds them to `threads` in advance.
    fn grow_to(&mut self, limit: usize) -> usize {
        let needed = self.queue.len().saturating_sub(self.free_threads());
        let count = needed.min(limit.saturating_sub(self.threads));
        self.threads += count;
        count
    }

    fn threads_busy_for(&self, now: u64, age_ms: u64) -> impl Iterator<Item = u32> {
        self.running
            .iter()
            .filter(move |(_, began)| now.saturating_sub(**began) >= age_ms)
            .map(|(thread, _)| *thread)
    }
}

impl Monitor {
    /// Has a thread of the pool run the next job of this resource. Never blocks.
    pub(super) fn schedule_job(self: &Arc<Self>, resource: Guid) {
        let mut state = lock(&self.pool.state);
        if state.queued.insert(resource) {
            state.queue.push_back(resource);
            self.pool.has_work.notify_one();
            self.grow_pool(state, CORE_THREADS);
        }
    }

    /// [`Timer::WorkerPool`]: makes up for the threads that are blocked.
    pub(super) fn check_worker_pool(self: &Arc<Self>) {
        let now = now_ms();
        let waiting_for_registry = self.registry.pending_count();
        let stalled: Vec<u32> = lock(&self.pool.state).threads_busy_for(now, STALL_MS).collect();
        let asleep =
            stalled.into_iter().filter(|thread| !platform::is_thread_runnable(*thread)).count();

        let mut state = lock(&self.pool.state);
        state.is_check_scheduled = false;
        let blocked = asleep
            .saturating_sub(waiting_for_registry)
            .max(state.threads_busy_for(now, BUSY_STALL_MS).count());
        self.grow_pool(state, CORE_THREADS + 2 * blocked);
    }

    fn grow_pool(self: &Arc<Self>, mut state: MutexGuard<'_, PoolState>, limit: usize) {
        let count = state.grow_to(limit);
        if state.queue.len() > state.free_threads() && !state.is_check_scheduled {
            state.is_check_scheduled = true;
            self.scheduler.set(Timer::WorkerPool, Some(now_ms() + STALL_MS));
        }
        drop(state);

        for _ in 0..count {
            let monitor = Arc::clone(self);
            self.spawn("resource", move || monitor.run_jobs());
        }
    }

    /// The body of a thread of the pool.
    fn run_jobs(&self) {
        let thread = platform::thread_id();
        while let Some(id) = self.pool.next_job(thread) {
            if let Some(resource) = self.resource(id)
                && let Some(job) = resource.take_job()
            {
                resource.run_job(job);
            }
        }
    }
}

impl WorkerPool {
    /// Waits for a resource that has a job. `None`: this thread ends.
    fn next_job(&self, thread: u32) -> Option<Guid> {
        let mut state = lock(&self.state);
        state.running.remove(&thread);
        if state.free_threads() <= CORE_THREADS {
            let waited = self
                .has_work
                .wait_timeout_while(state, IDLE_TIMEOUT, |state| state.queue.is_empty());
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
        }

        let Some(resource) = state.queue.pop_front() else {
            state.threads -= 1;
            return None;
        };
        state.queued.remove(&resource);
        state.running.insert(thread, now_ms());
        Some(resource)
    }
}
