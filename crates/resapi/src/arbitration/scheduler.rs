//! Virtual time for one instance: its threads run one at a time, and only when the simulator says
//! so.
//!
//! A thread has the *turn* until it waits or ends. The simulator learns of each wait from a
//! [`Report`], and ends it with [`Scheduler::wake`]. Which thread runs next depends on nothing
//! else, so a run can be repeated exactly.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, Location, catch_unwind, resume_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use wolfden_api::codes::win32::{ERROR_NOT_READY, ERROR_TIMEOUT};
use wolfden_api::device::{DeviceAnswer, DeviceRequest, Initiator};
use wolfden_api::simulation::{Outcome, Report};

use crate::ffi::simulation::voluntary_switches;
use crate::{Error, Result};

/// How much real time a turn may take before its thread is given up.
const MAX_TURN: Duration = Duration::from_secs(30);
/// A turn in which the system has put the thread to sleep counts as blocked if it takes this long.
const MIN_BLOCKED_TURN: Duration = Duration::from_millis(1);
/// Any turn counts as blocked if it takes this long, because not every system reports whether a
/// thread has slept.
const MIN_SLOW_TURN: Duration = Duration::from_millis(250);
/// How often an instance may use its clock and device while virtual time stands still.
const MAX_CALLS_AT_ONE_TIME: u32 = 10_000;
/// How many turns a command may take.
const MAX_TURNS: u32 = 100_000;

thread_local! {
    /// The scheduler that has started this thread.
    static CURRENT: RefCell<Option<Arc<Scheduler>>> = const { RefCell::new(None) };
}

/// The threads of one simulated instance.
#[derive(Debug)]
pub(crate) struct Scheduler {
    pub(crate) initiator: Initiator,
    /// Whether turns are timed, to detect code that blocks in real time ([`Report::Blocked`]).
    is_watched: bool,
    state: Mutex<State>,
    turn_ended: Condvar,
}

#[derive(Debug, Default)]
struct State {
    now_ms: u64,
    reports: Vec<Report>,
    waiters: VecDeque<Waiter>,
    /// The id of the most recent wait.
    last_wait: u64,
    /// The outcomes of the waits that the simulator has ended, kept until their threads run.
    outcomes: BTreeMap<u64, Outcome>,
    /// The wait whose thread has the turn.
    turn: Option<u64>,
    /// When the current turn began, and the thread's [`voluntary_switches`] then. Set only if turns
    /// are timed.
    turn_began: Option<(Instant, u64)>,
    /// The number of clock and device calls in the current [`Scheduler::run`].
    calls: u32,
    /// The code with which the last `online` or `offline` has ended.
    final_code: Option<u32>,
    /// The node is dead: every wait fails at once.
    is_ended: bool,
    /// A thread has exceeded [`MAX_TURN`], so no thread gets another turn.
    is_stuck: bool,
}

/// A thread that is waiting for its next turn.
struct Waiter {
    wait: u64,
    thread: Thread,
    /// When this returns true, the thread can run without being woken by the simulator.
    condition: Box<dyn Fn() -> bool + Send>,
}

impl std::fmt::Debug for Waiter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "wait {}", self.wait)
    }
}

/// The scheduler of this thread, if it is simulated.
pub(crate) fn current() -> Option<Arc<Scheduler>> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
}

/// Reports to the simulator if this thread is simulated. Returns whether it is simulated.
pub(crate) fn report(report: impl FnOnce() -> Report) -> bool {
    let Some(scheduler) = current() else { return false };
    scheduler.report(report());
    true
}

/// The simulator's side.
impl Scheduler {
    pub(crate) fn new(initiator: Initiator, is_watched: bool) -> Arc<Scheduler> {
        Arc::new(Scheduler {
            initiator,
            is_watched,
            state: Mutex::default(),
            turn_ended: Condvar::new(),
        })
    }

    /// Adds a thread, which runs when it gets its turn.
    pub(crate) fn spawn(
        self: &Arc<Self>,
        name: &str,
        body: impl FnOnce() + Send + 'static,
    ) -> std::io::Result<()> {
        let scheduler = Arc::clone(self);
        let wait = self.lock().new_wait();
        let run = move || {
            CURRENT.set(Some(Arc::clone(&scheduler)));
            thread::park();
            scheduler.await_turn(wait);
            // Panics of the type were caught and reported where it was called.
            let _ = catch_unwind(AssertUnwindSafe(body));
            scheduler.end_turn(None);
        };

        let thread = thread::Builder::new().name(name.to_owned()).spawn(run)?.thread().clone();
        self.lock().waiters.push_back(Waiter { wait, thread, condition: Box::new(|| true) });
        Ok(())
    }

    /// Ends a wait, unless a stop request has ended it.
    pub(crate) fn wake(&self, wait: u64, outcome: Outcome) {
        let mut state = self.lock();
        if state.waiters.iter().any(|waiter| waiter.wait == wait) {
            state.outcomes.insert(wait, outcome);
        }
    }

    /// Makes every wait fail, now and later.
    pub(crate) fn end(&self) {
        self.lock().is_ended = true;
    }

    /// Runs the threads at time `now_ms` until all of them are waiting. Returns their reports.
    pub(crate) fn run(&self, now_ms: u64) -> Vec<Report> {
        let mut state = self.lock();
        state.now_ms = state.now_ms.max(now_ms);
        state.calls = 0;

        for _ in 0..MAX_TURNS {
            let Some(waiter) = state.take_runnable() else { break };
            state.turn = Some(waiter.wait);
            drop(state);
            waiter.thread.unpark();

            let waited = self
                .turn_ended
                .wait_timeout_while(self.lock(), MAX_TURN, |state| state.turn.is_some());
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
            if state.turn.is_some() {
                state.is_stuck = true;
                let text = format!(
                    "it has neither returned nor used its clock or device for {} s of real time. \
                     Does it hold a Mutex while it sleeps or calls the device, or wait in \
                     std::thread::sleep?",
                    MAX_TURN.as_secs()
                );
                state.reports.push(Report::Escaped { text });
            }
        }

        std::mem::take(&mut state.reports)
    }

    pub(crate) fn report(&self, report: Report) {
        self.lock().reports.push(report);
    }

    /// Stores the code of an `online` or `offline` that has ended, and returns the one before.
    pub(crate) fn replace_final_code(&self, code: Option<u32>) -> Option<u32> {
        std::mem::replace(&mut self.lock().final_code, code)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The side of the instance's threads.
impl Scheduler {
    pub(crate) fn now(&self) -> Duration {
        self.count_call();
        Duration::from_millis(self.lock().now_ms)
    }

    /// Sleeps for at least a millisecond. Returns false if `is_interrupted` becomes true first, or
    /// the node dies.
    pub(crate) fn sleep(
        &self,
        duration: Duration,
        is_interrupted: impl Fn() -> bool + Send + 'static,
    ) -> bool {
        self.count_call();
        let ms = u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX).max(1);
        if is_interrupted() {
            return false;
        }
        self.wait(|wait| Some(Report::Sleeps { wait, ms }), is_interrupted).is_some()
    }

    /// Lets the other threads run until `condition` holds, or the node dies.
    pub(crate) fn wait_for(&self, condition: impl Fn() -> bool + Send + 'static) {
        self.wait(|_| None, condition);
    }

    #[track_caller]
    pub(crate) fn request(&self, request: DeviceRequest) -> Result<DeviceAnswer> {
        self.check_thread()?;
        self.count_call();

        let caller = Location::caller();
        let location = format!("{}:{}", caller.file(), caller.line());
        match self.wait(|wait| Some(Report::Requests { wait, request, location }), || false) {
            Some(Outcome::Answered { answer }) => Ok(answer),
            Some(Outcome::TimedOut) => Err(Error::new(ERROR_TIMEOUT, "the device did not answer")),
            Some(Outcome::Unreachable | Outcome::Elapsed) | None => {
                Err(Error::new(ERROR_NOT_READY, "the device cannot be reached"))
            }
        }
    }

    /// Fails, and reports to the simulator, if this scheduler did not start the current thread.
    pub(crate) fn check_thread(&self) -> Result {
        if current().is_some_and(|current| std::ptr::eq(Arc::as_ptr(&current), self)) {
            return Ok(());
        }

        let text = "it uses its clock or device on a thread that it created. Start the thread with \
            Context::start_defender.";
        self.report(Report::Escaped { text: text.to_owned() });
        Err(Error::cancelled())
    }

    /// Counts a clock or device call, and unwinds a thread that loops without ever letting time
    /// pass.
    fn count_call(&self) {
        let mut state = self.lock();
        state.calls = state.calls.saturating_add(1);
        if state.calls > MAX_CALLS_AT_ONE_TIME && !thread::panicking() {
            let text = "it loops without letting time advance. Wait with Clock::sleep, and \
                propagate its error with `?`.";
            state.reports.push(Report::Escaped { text: text.to_owned() });
            state.calls = 0;
            drop(state);
            resume_unwind(Box::new(text));
        }
    }

    /// Gives up the turn until the simulator wakes this thread, `condition` holds or the node dies.
    /// Only the first case returns an outcome. `report` receives the id of the wait.
    fn wait(
        &self,
        report: impl FnOnce(u64) -> Option<Report>,
        condition: impl Fn() -> bool + Send + 'static,
    ) -> Option<Outcome> {
        let wait = {
            let mut state = self.lock();
            let wait = state.new_wait();
            state.reports.extend(report(wait));
            wait
        };

        self.end_turn(Some(Waiter {
            wait,
            thread: thread::current(),
            condition: Box::new(condition),
        }));
        self.await_turn(wait);
        self.lock().outcomes.remove(&wait)
    }

    fn await_turn(&self, wait: u64) {
        while self.lock().turn != Some(wait) {
            thread::park();
        }
        if self.is_watched {
            let mut state = self.lock();
            state.turn_began = Some((Instant::now(), voluntary_switches()));
        }
    }

    /// Returns control to the simulator. `waiter` is `None` if the thread is exiting.
    fn end_turn(&self, waiter: Option<Waiter>) {
        let ended = self.is_watched.then(|| (Instant::now(), voluntary_switches()));
        let mut state = self.lock();
        if let Some((began_at, switches_before)) = state.turn_began.take()
            && let Some((ended_at, switches_after)) = ended
        {
            let has_slept = switches_after > switches_before;
            let threshold = if has_slept { MIN_BLOCKED_TURN } else { MIN_SLOW_TURN };
            if ended_at - began_at >= threshold {
                state.reports.push(Report::Blocked);
            }
        }

        state.waiters.extend(waiter);
        state.turn = None;
        drop(state);
        self.turn_ended.notify_one();
    }
}

impl State {
    fn new_wait(&mut self) -> u64 {
        self.last_wait += 1;
        self.last_wait
    }

    /// Removes the runnable thread that has waited longest.
    fn take_runnable(&mut self) -> Option<Waiter> {
        let can_run = |waiter: &Waiter| {
            self.is_ended || self.outcomes.contains_key(&waiter.wait) || (waiter.condition)()
        };
        let index = self.waiters.iter().position(can_run)?;
        if self.is_stuck {
            return None;
        }
        self.waiters.remove(index)
    }
}
