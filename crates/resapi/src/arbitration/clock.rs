//! The node's monotonic clock, and sleeps that a stop request interrupts.

use std::cell::RefCell;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use crate::task::Task;
use crate::{Context, Error, Result};

thread_local! {
    /// Carries the stop request of the call or the defender that runs on this thread.
    static WORKER: RefCell<Option<Arc<Task>>> = const { RefCell::new(None) };
}

/// The monotonic clock of this node. Clones are the same clock.
///
/// It keeps running while the machine is paused. The clocks of two nodes have different origins and
/// may run at different rates, so a reading means nothing to another node. In a lab, it excludes
/// stalls of the whole computer.
#[derive(Clone, Debug)]
pub struct Clock {
    context: Context,
}

impl Context {
    /// The clock for `arbitrate` and the defender. Unlike `std::time` and `std::thread::sleep`, it
    /// follows virtual time.
    pub fn clock(&self) -> Clock {
        Clock { context: self.clone() }
    }
}

impl Clock {
    /// The time since an arbitrary origin. In the simulator it advances in milliseconds, and in a
    /// lab in steps of about 25 ms.
    pub fn now(&self) -> Duration {
        static ORIGIN: OnceLock<Instant> = OnceLock::new();
        match &self.context.arbitration().scheduler {
            Some(scheduler) => scheduler.now(),
            None => lab_time().unwrap_or_else(|| ORIGIN.get_or_init(Instant::now).elapsed()),
        }
    }

    /// Waits for at least `duration`. Do not hold a `Mutex` that the resource needs elsewhere while
    /// sleeping.
    ///
    /// # Errors
    /// [`Error::cancelled`] as soon as the calling method or defender is asked to stop. Propagate
    /// it with `?`.
    pub fn sleep(&self, duration: Duration) -> Result {
        if let Some(scheduler) = &self.context.arbitration().scheduler {
            scheduler.check_thread()?;
        }

        let worker = current_worker().unwrap_or_default();
        let started = self.now();
        let mut remaining = duration;
        while worker.sleep_for(remaining) {
            // A lab's clock may have stood still during the wait.
            remaining = duration.saturating_sub(self.now().saturating_sub(started));
            if remaining.is_zero() || self.context.arbitration().scheduler.is_some() {
                return Ok(());
            }
        }
        Err(Error::cancelled())
    }
}

/// The time on the clock that the processes of a lab share, which starts at the wall-clock time;
/// `None` outside a lab.
pub(super) fn lab_time() -> Option<Duration> {
    static LAST_READING: Mutex<Option<(Instant, Duration)>> = Mutex::new(None);
    let mut last = LAST_READING.lock().unwrap_or_else(PoisonError::into_inner);
    let now = Instant::now();
    let reading = match (read_lab_clock(), *last) {
        (Some(reading), Some((_, previous))) => reading.max(previous),
        (Some(reading), None) => reading,
        // The file is gone once the Cluster service has exited.
        (None, Some((read_at, previous))) => previous + (now - read_at),
        (None, None) => return None,
    };
    *last = Some((now, reading));
    Some(reading)
}

/// `wolfden_os::lab_clock` defines the file. It is read here so that resource libraries do not
/// depend on that crate.
fn read_lab_clock() -> Option<Duration> {
    const READ_ATTEMPTS: usize = 100;
    let path = std::env::var("WOLFDEN_LAB_CLOCK").ok()?;
    // Under Wine, drive Z: is the file system of the host.
    let path = if cfg!(windows) { format!("Z:{path}") } else { path };

    for _ in 0..READ_ATTEMPTS {
        let bytes = std::fs::read(&path).ok()?;
        // The two halves differ while the file is being written.
        let (state, copy) = bytes.split_at(bytes.len() / 2);
        if state == copy {
            return Some(Duration::from_millis(u64::from_le_bytes(*state.first_chunk()?)));
        }
    }
    None
}

/// Runs `body`, in which [`Clock::sleep`] ends when `worker` is asked to stop.
pub(crate) fn interruptible<R>(worker: &Arc<Task>, body: impl FnOnce() -> R) -> R {
    let outer = WORKER.replace(Some(Arc::clone(worker)));
    let result = body();
    WORKER.set(outer);
    result
}

pub(super) fn current_worker() -> Option<Arc<Task>> {
    WORKER.with_borrow(Clone::clone)
}
