//! The driver of a resource in virtual time.
//!
//! Library code needs real threads and real time. So the driver keeps track of which threads are
//! running, because virtual time must stand still for them, and of which are waiting for it. It
//! also injects the test's faults.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Condvar, Mutex, PoisonError, Weak};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use resapi::clock::Clock;
use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::win32::ERROR_TIMEOUT;
use wolfden_api::codes::win32::{ERROR_OPERATION_ABORTED, RPC_S_SERVER_UNAVAILABLE};
use wolfden_api::monitor::state_machine::Phase;
use wolfden_api::{EntryPointKind, Guid, Level, Refusal};

use super::REAL_TIME_LIMIT_NAME;
use super::activity_and_call_routing::{self, ActivitySignal};
use super::{Fault, MonitorEvent, Options};
use crate::call_record::CallRecord;
use crate::dll::type_loader::TypeLoader;
use crate::instance::Instance;
use crate::local_registry::LocalRegistry;
use crate::log_line;
use crate::mutex::lock;
use crate::protocol::{FromMonitor, LogComponent, RegistryCall, RegistryResponse, RequestId};
use crate::resource::{Driver, Task};

/// The wake-up time of a call that hangs.
const NEVER: u64 = u64::MAX;

/// The driver that the libraries' own threads belong to.
static THREAD_OWNER: Mutex<Weak<VirtualDriver>> = Mutex::new(Weak::new());

thread_local! {
    /// The driver that started this thread.
    static CURRENT: RefCell<Option<Arc<VirtualDriver>>> = const { RefCell::new(None) };
}

pub(super) struct VirtualDriver {
    /// Identifies this driver in the key paths that its library sees.
    number: u64,
    resource: Guid,
    options: Options,
    signal: Arc<ActivitySignal>,
    type_loader: Arc<TypeLoader>,
    /// Never opened: a crash leaves nobody to read it.
    call_record: CallRecord,
    weak_self: Weak<Self>,
    /// The thread that advances virtual time.
    caller: ThreadId,
    state: Mutex<State>,
    /// Signalled when held threads may continue.
    released: Condvar,
}

#[derive(Default)]
struct State {
    now: u64,
    events: Vec<MonitorEvent>,
    /// The fault of each entry point, and whether it applies to the next call only.
    faults: BTreeMap<EntryPointKind, (Fault, bool)>,
    unstarted: Vec<(&'static str, Task)>,
    threads: Vec<DriverThread>,
    /// The clocks of `Worker::sleep`, by resource handle. There are two while the library is
    /// reloaded.
    clocks: BTreeMap<isize, Arc<Clock>>,
    last_request: u64,
    /// The threads that wait for the registry.
    registry_calls: BTreeMap<RequestId, Sender<Result<RegistryResponse, Refusal>>>,
    /// Online or Offline is pending, so a thread of the library is working on it.
    is_pending: bool,
    /// Since when, in real time, that thread has run without sleeping; `None` once virtual time no
    /// longer waits for it.
    working_since: Option<Instant>,
    /// Virtual time has stopped waiting for the latest Online or Offline.
    has_exceeded_limit: bool,
    /// The instance has changed since [`VirtualDriver::mark_seen`], so another job may be ready.
    has_unseen_change: bool,
    is_disconnected: bool,
}

/// A thread that runs a job or a concurrent call.
struct DriverThread {
    id: ThreadId,
    /// The entry point that it entered last.
    call: EntryPointKind,
    activity: Activity,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Activity {
    /// Virtual time waits for it. The real time limit counts from this instant.
    Running(Instant),
    /// An injected fault holds it until this virtual time.
    HeldUntil(u64),
    /// It has exceeded the real time limit; only DeadlockTimeout still applies.
    Abandoned,
}

impl VirtualDriver {
    pub(super) fn new(
        signal: &Arc<ActivitySignal>,
        type_loader: Arc<TypeLoader>,
        options: Options,
        resource: Guid,
    ) -> Arc<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let driver = Arc::new_cyclic(|this| Self {
            number: NEXT.fetch_add(1, Ordering::Relaxed),
            resource,
            options,
            signal: Arc::clone(signal),
            type_loader,
            call_record: CallRecord::default(),
            weak_self: this.clone(),
            caller: thread::current().id(),
            state: Mutex::default(),
            released: Condvar::new(),
        });
        activity_and_call_routing::register_driver(driver.number, Arc::downgrade(&driver));
        driver
    }

    /// The driver that started this thread; on a thread that a library created, the one that owns
    /// them all, if any.
    pub(super) fn current() -> Option<Arc<Self>> {
        CURRENT.with_borrow(Clone::clone).or_else(|| lock(&THREAD_OWNER).upgrade())
    }

    pub(super) fn own_all_threads(&self) {
        *lock(&THREAD_OWNER) = self.weak_self.clone();
    }

    pub(super) fn has_work(&self) -> bool {
        let state = lock(&self.state);
        state.has_unseen_change || !state.events.is_empty() || !state.unstarted.is_empty()
    }

    /// Wakes the threads that wait for this virtual time.
    pub(super) fn set_time(&self, now: u64) {
        let is_waking = self.next_sleep_end().is_some_and(|at| at <= now);
        let mut state = lock(&self.state);
        state.now = now;
        if is_waking {
            // The real time used before the sleep does not count.
            state.working_since = Some(Instant::now());
        }
        self.release_threads(&mut state, now);
        drop(state);

        for clock in &self.clocks() {
            clock.set(now);
        }
    }

    /// The earliest virtual time that a thread waits for.
    pub(super) fn next_wake_time(&self) -> Option<u64> {
        let sleep_end = self.next_sleep_end();
        let state = lock(&self.state);
        let held = state.threads.iter().filter_map(|thread| match thread.activity {
            Activity::HeldUntil(NEVER) | Activity::Running(_) | Activity::Abandoned => None,
            Activity::HeldUntil(at) => Some(at),
        });
        held.chain(sleep_end).min()
    }

    /// Called before the queue of jobs is checked.
    pub(super) fn mark_seen(&self) {
        lock(&self.state).has_unseen_change = false;
    }

    pub(super) fn start_threads(&self) {
        // Locked throughout, so that a thread finds itself in the list.
        let mut state = lock(&self.state);
        for (name, task) in std::mem::take(&mut state.unstarted) {
            let this = self.weak_self.upgrade().expect("a driver is reached only through its Arc");
            let body = move || {
                CURRENT.set(Some(Arc::clone(&this)));
                task();
                let mut state = lock(&this.state);
                state.threads.retain(|thread| thread.id != thread::current().id());
                this.signal.notify_activity();
            };

            let started = thread::Builder::new().name(name.into()).spawn(body);
            let id = started.expect("a test cannot go on without threads").thread().id();
            state.threads.push(DriverThread {
                id,
                call: EntryPointKind::Startup,
                activity: Activity::Running(Instant::now()),
            });
        }
    }

    /// How much more real time the type's code may take before virtual time continues. Returns
    /// `None` if there is nothing to wait for. Abandons the threads that have exceeded the limit.
    pub(super) fn remaining_real_time(&self) -> Option<Duration> {
        let limit = self.options.real_time_limit;
        let left =
            |since: Instant| limit.checked_sub(since.elapsed()).filter(|left| !left.is_zero());
        let is_sleeping = self.next_sleep_end().is_some();

        let mut state = lock(&self.state);
        if state.has_unseen_change || !state.unstarted.is_empty() {
            return Some(Duration::ZERO);
        }
        if !state.registry_calls.is_empty() {
            return None;
        }

        let mut remaining = None;
        let mut abandoned = Vec::new();
        for thread in &mut state.threads {
            let Activity::Running(since) = thread.activity else { continue };
            match left(since) {
                Some(left) => remaining = remaining.max(Some(left)),
                None => {
                    thread.activity = Activity::Abandoned;
                    abandoned.push(thread.call.name());
                }
            }
        }

        if state.is_pending
            && !is_sleeping
            && let Some(since) = state.working_since
        {
            match left(since) {
                Some(left) => remaining = remaining.max(Some(left)),
                None => {
                    state.working_since = None;
                    abandoned.push("the work behind Online or Offline");
                }
            }
        }

        for name in abandoned {
            let text = format!(
                "{name} has exceeded {REAL_TIME_LIMIT_NAME} of {} ms: virtual time continues without it",
                limit.as_millis()
            );
            state.has_exceeded_limit = true;
            state.events.push(self.log_event(Level::Warning, &text));
        }
        remaining
    }

    pub(super) fn take_events(&self) -> Vec<MonitorEvent> {
        std::mem::take(&mut lock(&self.state).events)
    }

    pub(super) fn set_fault(&self, entry: EntryPointKind, fault: Option<(Fault, bool)>) {
        let mut state = lock(&self.state);
        match fault {
            Some(fault) => state.faults.insert(entry, fault),
            None => state.faults.remove(&entry),
        };
    }

    pub(super) fn on_registry_response(
        &self,
        request: RequestId,
        response: Result<RegistryResponse, Refusal>,
    ) {
        if let Some(waiter) = lock(&self.state).registry_calls.remove(&request) {
            // Cannot fail: the thread waits until it gets this.
            let _ = waiter.send(response);
        }
    }

    /// Ends all injected faults, and fails all registry calls, present and future.
    pub(super) fn disconnect(&self) {
        activity_and_call_routing::unregister_driver(self.number);
        let mut state = lock(&self.state);
        state.is_disconnected = true;
        state.registry_calls.clear();
        state.faults.clear();
        self.release_threads(&mut state, NEVER);
    }

    /// Records a call by this thread, and returns the fault that applies to it with the current
    /// virtual time.
    fn begin_call(&self, call: EntryPointKind) -> (Option<Fault>, u64) {
        let mut state = lock(&self.state);
        if let Some(thread) = state.this_thread() {
            thread.call = call;
            thread.activity = Activity::Running(Instant::now());
        }
        state.events.push(MonitorEvent::Called(call));

        let fault = state.faults.get(&call).copied();
        if let Some((fault, is_once)) = fault {
            let text = format!("{call}: fault injected by the test, {fault:?}");
            state.events.push(self.log_event(Level::Information, &text));
            if is_once {
                state.faults.remove(&call);
            }
        }
        (fault.map(|(fault, _)| fault), state.now)
    }

    /// Blocks this thread until a virtual time, or until the driver is disconnected.
    fn hold_until(&self, at: u64) {
        let mut state = lock(&self.state);
        let must_wait = state.now < at && !state.is_disconnected;
        if must_wait && let Some(thread) = state.this_thread() {
            thread.activity = Activity::HeldUntil(at);
            self.signal.notify_activity();
        }

        while state.this_thread().is_some_and(|thread| thread.activity == Activity::HeldUntil(at)) {
            state = self.released.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Lets the threads continue that are held until `now` or earlier.
    fn release_threads(&self, state: &mut State, now: u64) {
        for thread in &mut state.threads {
            if matches!(thread.activity, Activity::HeldUntil(at) if at <= now) {
                thread.activity = Activity::Running(Instant::now());
                self.released.notify_all();
            }
        }
    }

    /// When the first thread that sleeps in `Worker::sleep` wakes.
    fn next_sleep_end(&self) -> Option<u64> {
        self.clocks().iter().filter_map(|clock| clock.wakes_at()).min()
    }

    /// A copy of the list of clocks: a clock takes the locks of the library's workers, and must not
    /// be used under the driver's lock.
    fn clocks(&self) -> Vec<Arc<Clock>> {
        lock(&self.state).clocks.values().cloned().collect()
    }

    fn log_event(&self, level: Level, text: &str) -> MonitorEvent {
        MonitorEvent::Sent(log_line::message(level, LogComponent::Rhs, Some(self.resource), text))
    }
}

impl State {
    fn this_thread(&mut self) -> Option<&mut DriverThread> {
        let id = thread::current().id();
        self.threads.iter_mut().find(|thread| thread.id == id)
    }
}

impl Driver for VirtualDriver {
    fn now(&self) -> u64 {
        lock(&self.state).now
    }

    fn has_lease(&self) -> bool {
        true
    }

    fn send(&self, mut message: FromMonitor) {
        let mut state = lock(&self.state);
        // A longer PendingTimeout has then passed in an instant, which is not the library's fault.
        if state.has_exceeded_limit
            && let FromMonitor::Status { status, .. } = &mut message
            && let Status::Failing(cause) | Status::Failed(cause) = status
            && let Cause::PendingTimeout { call, limit_ms } = cause
            && u128::from(*limit_ms) > self.options.real_time_limit.as_millis()
        {
            let message = format!(
                "it did not finish within {REAL_TIME_LIMIT_NAME} of {} ms; if it needs longer, raise \
                 --real-time-limit",
                self.options.real_time_limit.as_millis()
            );
            *cause = Cause::CallFailed { call: call.clone(), code: ERROR_TIMEOUT, message };
        }
        state.events.push(MonitorEvent::Sent(message));
        drop(state);
        self.signal.notify_activity();
    }

    fn spawn(&self, name: &'static str, task: Task) {
        lock(&self.state).unstarted.push((name, task));
        self.signal.notify_activity();
    }

    fn on_changed(&self, instance: &Instance) {
        let mut state = lock(&self.state);
        let is_pending = matches!(instance.phase(), Phase::OnlinePending | Phase::OfflinePending);
        if is_pending && !state.is_pending {
            state.has_exceeded_limit = false;
            state.working_since = Some(Instant::now());
        }
        state.is_pending = is_pending;
        state.has_unseen_change = true;
        if thread::current().id() != self.caller {
            self.signal.notify_activity();
        }
    }

    fn is_service_silent(&self) -> bool {
        false
    }

    fn registry(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        let (waiter, response) = channel();
        let mut state = lock(&self.state);
        if state.is_disconnected {
            return Err(service_gone());
        }

        state.last_request += 1;
        let request = RequestId(state.last_request);
        state.registry_calls.insert(request, waiter);
        state.events.push(MonitorEvent::Sent(FromMonitor::Registry { request, call }));
        drop(state);
        self.signal.notify_activity();
        response.recv().unwrap_or_else(|_| Err(service_gone()))
    }

    fn local_registry(&self) -> Option<&LocalRegistry> {
        self.options.local_registry.as_ref()
    }

    fn type_loader(&self) -> &TypeLoader {
        &self.type_loader
    }

    fn call_record(&self) -> &CallRecord {
        &self.call_record
    }

    fn attach(&self, handle: isize, key_path: String) -> String {
        if self.options.uses_virtual_clock {
            let signal = Arc::clone(&self.signal);
            let clock = Clock::register(handle, self.now(), move || signal.notify_activity());
            lock(&self.state).clocks.insert(handle, clock);
        }
        activity_and_call_routing::prefixed_path(self.number, &key_path)
    }

    fn detach(&self, handle: isize) {
        Clock::unregister(handle);
        lock(&self.state).clocks.remove(&handle);
    }

    fn intercept(&self, call: EntryPointKind, enter: &mut dyn FnMut()) -> Result<(), u32> {
        let (fault, now) = self.begin_call(call);
        match fault {
            Some(Fault::Fail(code)) => return Err(code),
            // Open cannot be faked, because only the library can create a RESID.
            Some(Fault::Lie) if call != EntryPointKind::Open => {}
            Some(Fault::Lie) | None => enter(),
            Some(Fault::Hang) => {
                self.hold_until(NEVER);
                return Err(ERROR_OPERATION_ABORTED);
            }
            Some(Fault::Delay(delay)) => {
                enter();
                self.hold_until(
                    now.saturating_add(u64::try_from(delay.as_millis()).unwrap_or(NEVER)),
                );
            }
        }
        Ok(())
    }
}

pub(super) fn service_gone() -> Refusal {
    Refusal::new(RPC_S_SERVER_UNAVAILABLE, "the Cluster service of this node is gone")
}
