//! The *defender*: a background thread with which a resource keeps ownership of its quorum device,
//! for example by renewing a reservation. A resource has at most one active defender.

use std::sync::{Arc, MutexGuard, PoisonError};

use wolfden_api::simulation::Report;

use super::clock::{current_worker, interruptible};
use super::scheduler;
use crate::ffi::catch_panic;
use crate::task::Task;
use crate::{Context, Error, QuorumLost, Result};

#[derive(Debug, Default)]
pub(super) struct Defence {
    /// The `arbitrate` that is running.
    arbitration: Option<Arc<Task>>,
    /// The loss callback of the last `arbitrate`, until the device is given up.
    lost: Option<QuorumLost>,
    /// The defenders that may still be running. All but the last have been asked to stop.
    defenders: Vec<Arc<Task>>,
}

impl Context {
    /// Runs `defend` in the background, in place of an earlier defender. Call it from `arbitrate`
    /// or `online`, once the device is won.
    ///
    /// `defend` loops, and waits with [`crate::Clock::sleep`]. When it returns an error or panics,
    /// the device is lost: the message is logged, [`QuorumLost`] is reported if the cluster has
    /// arbitrated, and the resource fails.
    ///
    /// The defender is stopped and joined before `release` and Close, and after `terminate` and a
    /// successful `offline`. Once the defender has been asked to stop, its result is ignored.
    ///
    /// # Errors
    /// [`Error::cancelled`] if the caller has been asked to stop, or a system error if no thread
    /// can be created.
    pub fn start_defender(&self, defend: impl FnOnce() -> Result + Send + 'static) -> Result {
        self.stop_defender();

        // Hold the lock until the defender is registered, so that a concurrent Release is either
        // seen here or finds the new defender.
        let mut defence = self.defence();
        if current_worker().is_some_and(|caller| caller.is_stop_requested()) {
            return Err(Error::cancelled());
        }

        let worker = Arc::new(Task::default());
        let context = self.clone();
        let own_worker = Arc::clone(&worker);
        worker.spawn("defender", move || context.run_defender(&own_worker, defend))?;
        for earlier in &defence.defenders {
            earlier.request_stop();
        }
        defence.defenders.push(worker);
        Ok(())
    }

    /// Stops the defender, if there is one, and waits for it to finish. No loss is reported.
    pub fn stop_defender(&self) {
        let defenders = self.defence().defenders.clone();
        for defender in &defenders {
            defender.request_stop();
        }

        for defender in &defenders {
            if defender.join(None) {
                self.defence().defenders.retain(|other| !Arc::ptr_eq(other, defender));
            }
        }
    }

    /// Whether a defender is running. The cluster may call `arbitrate` on the owner, and calls
    /// `online` after it.
    pub fn is_defending(&self) -> bool {
        self.defence().defenders.last().is_some_and(|defender| !defender.is_stop_requested())
    }

    /// Runs the type's `arbitrate` so that [`Context::abort_arbitration`] can end its waits.
    pub(crate) fn run_arbitration<R>(&self, lost: &QuorumLost, arbitrate: impl FnOnce() -> R) -> R {
        let worker = Arc::new(Task::default());
        {
            let mut defence = self.defence();
            defence.arbitration = Some(Arc::clone(&worker));
            defence.lost = Some(lost.clone());
        }
        let result = interruptible(&worker, arbitrate);
        self.defence().arbitration = None;
        result
    }

    /// Asks a running `arbitrate` to stop. A later loss is not reported to the cluster.
    pub(crate) fn abort_arbitration(&self) {
        let mut defence = self.defence();
        defence.lost = None;
        if let Some(arbitration) = &defence.arbitration {
            arbitration.request_stop();
        }
    }

    fn run_defender(&self, worker: &Arc<Task>, defend: impl FnOnce() -> Result) {
        let outcome = interruptible(worker, || catch_panic("the defender", defend))
            .and_then(|outcome| outcome);
        let was_stopped = worker.is_stop_requested();
        // This makes `is_defending` return false from now on.
        worker.request_stop();
        if was_stopped {
            return;
        }
        let Err(failure) = outcome else { return };

        self.log().severe(format_args!("the device is lost: {failure}"));
        let lost = self.defence().lost.take();
        if let Some(lost) = &lost {
            lost.report();
        }
        scheduler::report(|| Report::Failed);
        self.fail(format_args!("the device is lost: {}", failure.message));
    }

    fn defence(&self) -> MutexGuard<'_, Defence> {
        self.arbitration().defence.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
