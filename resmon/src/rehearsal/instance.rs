//! One resource on one node: its requests, its reports and its next deadline.
#![forbid(unsafe_code)]

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use resapi::clock::Clock;

use super::Library;
use super::calls::Call;
use super::hub::{self, Hub};
use crate::clock::lock;
use crate::dll::ResourceSide;
use crate::dll::door::{LoadedType, Resid};
use crate::dll::host;
use crate::instance::said::Said;
use crate::instance_state::{Attempt, InstanceState, Phase, Step};
use crate::output;
use crate::poller::{Poll, PollClock};
use crate::protocol::{Guid, Level, Status, Timing};
use crate::report::{Exit, Report};

/// A request to a resource. The first number is the generation of the call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ask {
    Open(u64),
    Online(u64),
    Offline(u64),
    Terminate(u64),
    Close(u64),
    Cancel(u64),
    Arbitrate(u64),
    Release(u64),
    CheckDrain(u64),
    LooksAlive,
    IsAlive,
    /// A control code; the number comes back with the answer.
    Control(u64, u32, Vec<u8>),
}

/// A report from a resource or its monitor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Told {
    /// An entry point was called.
    Called(&'static str),
    /// The outcome of this generation's call.
    Status(u64, Status),
    /// A line for the cluster log.
    Line(Level, String),
    /// An entry point is past its DeadlockTimeout.
    Hung(&'static str),
    /// The library lost the quorum resource that it defended.
    QuorumLost,
    /// The answer to a control code.
    Controlled(u64, u32, Vec<u8>),
}

/// A fault injected into an entry point, overriding the type's code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Skips the call and returns this error. `LooksAlive` and `IsAlive` return false.
    Fail(u32),
    /// It does not return.
    Hang,
    /// Delays its return.
    Delay(Duration),
    /// Skips the call and reports success. `Open` is still called, since it creates the resource.
    Lie,
}

/// How a resource is opened.
#[derive(Clone, Debug)]
pub struct Opening {
    pub id: Guid,
    pub name: String,
    pub timing: Timing,
    /// How much real time the type's code may take before virtual time advances anyway.
    pub patience: Duration,
    /// `Progress::wait` takes no real time.
    pub waits_virtually: bool,
}

/// A resource on a node.
pub struct Instance {
    pub(super) number: u64,
    pub(super) opening: Opening,
    pub(super) library: Library,
    pub(super) hub: Arc<Hub>,
    pub(super) me: Weak<Instance>,
    pub(super) inner: Mutex<Inner>,
}

impl std::fmt::Debug for Instance {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.opening.name, self.number)
    }
}

pub(super) struct Inner {
    pub(super) now: u64,
    pub(super) state: InstanceState,
    pub(super) timing: Timing,
    /// Only while online.
    pub(super) polls: Option<PollClock>,
    /// The event handle of the present run, 0 for none.
    pub(super) event: usize,
    pub(super) opened: Option<Arc<Opened>>,
    pub(super) queue: VecDeque<Ask>,
    /// Under way.
    pub(super) calls: Vec<Call>,
    pub(super) told: Vec<Told>,
    pub(super) said: Said,
    pub(super) faults: BTreeMap<&'static str, (Fault, bool)>,
    /// Threads that wait for the cluster registry.
    pub(super) blocked: u32,
    /// Since when Online or Offline works without a sleep, in real time; `None`: nobody waits for it any more.
    pub(super) works_since: Option<Instant>,
    pub(super) is_gone: bool,
}

/// What exists between Open and Close.
pub(super) struct Opened {
    pub(super) door: Arc<LoadedType>,
    pub(super) resid: Resid,
    pub(super) handle: isize,
    pub(super) clock: Option<Arc<Clock>>,
}

impl Instance {
    /// A resource that is to be opened by the call of this generation.
    #[must_use]
    pub fn new(hub: &Arc<Hub>, library: &Library, opening: Opening, generation: u64, now: u64) -> Arc<Instance> {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let inner = Inner {
            now,
            state: InstanceState::new(generation, opening.timing.pending_timeout.to_u32()),
            timing: opening.timing,
            polls: None,
            event: 0,
            opened: None,
            queue: VecDeque::from([Ask::Open(generation)]),
            calls: Vec::new(),
            told: Vec::new(),
            said: Said::default(),
            faults: BTreeMap::new(),
            blocked: 0,
            works_since: None,
            is_gone: false,
        };
        let (library, hub) = (library.clone(), Arc::clone(hub));
        let new =
            |me: &Weak<Instance>| Instance { number, opening, library, hub, me: me.clone(), inner: Mutex::new(inner) };
        let instance = Arc::new_cyclic(new);
        hub::enter(number, Arc::downgrade(&instance));
        instance
    }

    /// The name of the resource.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.opening.name
    }

    /// Queues a request; [`Instance::go_on`] starts it. Terminate never waits, and a newer request replaces an older
    /// one that has not started.
    pub fn ask(&self, ask: Ask) {
        let mut inner = lock(&self.inner);
        match ask {
            Ask::Online(_) | Ask::Offline(_) | Ask::Close(_) => inner.drop_older_wishes(),
            Ask::Terminate(generation) => {
                inner.drop_older_wishes();
                let steps = inner.state.terminate_requested(generation);
                return self.carry_out(&mut inner, steps);
            }
            Ask::Cancel(generation) => return self.cancel(&mut inner, generation),
            Ask::Open(_)
            | Ask::Arbitrate(_)
            | Ask::Release(_)
            | Ask::CheckDrain(_)
            | Ask::LooksAlive
            | Ask::IsAlive
            | Ask::Control(..) => {}
        }
        inner.queue.push_back(ask);
    }

    /// New intervals and limits.
    pub fn configure(&self, timing: Timing) {
        let mut inner = lock(&self.inner);
        inner.timing = timing;
        inner.state.configure(timing.pending_timeout.to_u32());
        if let Some(polls) = &mut inner.polls {
            polls.configure(timing);
        }
    }

    /// Injects a fault into an entry point; with `once`, for the next call only. `None` clears it.
    pub fn set_fault(&self, entry: &'static str, fault: Option<(Fault, bool)>) {
        let mut inner = lock(&self.inner);
        match fault {
            Some(fault) => inner.faults.insert(entry, fault),
            None => inner.faults.remove(entry),
        };
    }

    /// The node's lease expired.
    pub fn lose_lease(&self) {
        let mut inner = lock(&self.inner);
        let steps = inner.state.lease_lost();
        self.carry_out(&mut inner, steps);
    }

    /// Advances to this virtual time, in milliseconds: does what is due, and starts the queued calls that can run.
    pub fn go_on(&self, now: u64) {
        let clock = {
            let mut inner = lock(&self.inner);
            inner.now = now;
            inner.opened.as_ref().and_then(|opened| opened.clock.clone())
        };
        if let Some(clock) = clock {
            if clock.wakes_at().is_some_and(|at| at <= now) {
                // It has slept, and works again: what it needed before does not count.
                lock(&self.inner).works_since = Some(Instant::now());
            }
            clock.set(now);
        }
        self.return_the_late(now);
        let mut inner = lock(&self.inner);
        let steps = inner.state.tick(now);
        self.carry_out(&mut inner, steps);
        match inner.polls.as_mut().and_then(|polls| polls.take_due(now)) {
            Some(Poll::LooksAlive) => inner.queue.push_back(Ask::LooksAlive),
            Some(Poll::IsAlive) => inner.queue.push_back(Ask::IsAlive),
            None => {}
        }
        inner.tell_hung();
        while let Some(ask) = inner.take_ask() {
            self.begin(&mut inner, ask);
        }
    }

    /// The real time left for the type's code; `None` if idle or waiting only for virtual time.
    pub fn is_busy(&self) -> Option<Duration> {
        let patience = self.opening.patience;
        let mut inner = lock(&self.inner);
        if inner.blocked > 0 {
            return None;
        }
        let mut left = None;
        let mut given_up = Vec::new();
        for call in inner.calls.iter_mut().filter(|call| call.is_waited_for()) {
            match patience.checked_sub(call.began.elapsed()).filter(|left| !left.is_zero()) {
                Some(more) => left = left.max(Some(more)),
                None => {
                    call.is_given_up = true;
                    given_up.push(call.entry.name());
                }
            }
        }
        if let Some(since) = inner.works_since.filter(|_| inner.is_working()) {
            match patience.checked_sub(since.elapsed()).filter(|left| !left.is_zero()) {
                Some(more) => left = left.max(Some(more)),
                None => {
                    inner.works_since = None;
                    given_up.push("the work behind Online or Offline");
                }
            }
        }
        for what in given_up {
            let text =
                format!("{what} has taken {} ms of real time: virtual time goes on without it", patience.as_millis());
            inner.told.push(Told::Line(Level::Warning, text));
        }
        left
    }

    /// When [`Instance::go_on`] is due.
    pub fn next_deadline(&self) -> Option<u64> {
        let inner = lock(&self.inner);
        let poll = inner.polls.as_ref().and_then(PollClock::next_deadline);
        let sleeper = inner.opened.as_ref().and_then(|opened| opened.clock.as_ref()?.wakes_at());
        let calls = inner.calls.iter().filter_map(|call| call.next_deadline(inner.timing.deadlock_timeout.0)).min();
        [inner.state.next_deadline(), poll, sleeper, calls].into_iter().flatten().min()
    }

    /// Takes the reports since the last call.
    pub fn take_told(&self) -> Vec<Told> {
        std::mem::take(&mut lock(&self.inner).told)
    }

    /// Whether its monitor considers any of it running.
    pub fn is_active(&self) -> bool {
        lock(&self.inner).state.is_active()
    }

    /// Closed, or never opened.
    pub fn is_gone(&self) -> bool {
        lock(&self.inner).is_gone
    }

    pub(super) fn hub(&self) -> &Arc<Hub> {
        &self.hub
    }

    /// A thread of the library waits for the registry: virtual time has to go on for it.
    pub(super) fn block(&self) {
        lock(&self.inner).blocked += 1;
    }

    pub(super) fn unblock(&self) {
        let mut inner = lock(&self.inner);
        inner.blocked = inner.blocked.saturating_sub(1);
    }

    /// Who is to blame, in the words of the log.
    pub(super) fn blamed(&self) -> String {
        format!("{} of {}", self.opening.name, self.library.dll_name())
    }

    /// Carries out what the state machine decided, in order.
    pub(super) fn carry_out(&self, inner: &mut Inner, steps: Vec<Step>) {
        for step in steps {
            match step {
                Step::Tell { generation, status } => {
                    let status = match status {
                        Status::Failed(cause) => Status::Failed(inner.said.explain(cause)),
                        status => status,
                    };
                    inner.told.push(Told::Status(generation, status));
                }
                Step::Terminate => self.terminate(inner),
                Step::AskIsAlive => {
                    if !inner.queue.contains(&Ask::IsAlive) {
                        inner.queue.push_front(Ask::IsAlive);
                    }
                }
                Step::Note { level, text } => inner.told.push(Told::Line(level, text)),
            }
        }
        if inner.state.phase() != Phase::Online {
            inner.polls = None;
            inner.queue.retain(|ask| !matches!(ask, Ask::LooksAlive | Ask::IsAlive));
        } else if inner.polls.is_none() {
            inner.polls = Some(PollClock::start(inner.now, inner.timing, inner.event != 0));
        }
    }

    pub(super) fn took_attempt(inner: &mut Inner, attempt: Result<Attempt, Vec<Step>>) -> Result<Attempt, Vec<Step>> {
        if attempt.is_ok() {
            inner.works_since = Some(Instant::now());
            let event = std::mem::take(&mut inner.event);
            if event != 0 {
                host::unwatch_event(event);
            }
        }
        attempt
    }
}

impl Inner {
    fn drop_older_wishes(&mut self) {
        self.queue.retain(|ask| !matches!(ask, Ask::Online(_) | Ask::Offline(_)));
    }

    /// The first thing that may begin now, as in a monitor: one entry point at a time, nothing overtakes Open and Close, and
    /// nothing begins while Terminate runs.
    fn take_ask(&mut self) -> Option<Ask> {
        if self.state.phase() == Phase::Terminating || self.calls.iter().any(|call| !call.entry.is_beside()) {
            return None;
        }
        let may_begin = |place: usize, ask: &Ask| match ask {
            Ask::Open(_) | Ask::Close(_) => place == 0,
            Ask::Online(_) => self.state.can_begin_online(),
            Ask::Offline(_) => self.state.can_begin_offline(),
            Ask::Terminate(_)
            | Ask::Cancel(_)
            | Ask::Arbitrate(_)
            | Ask::Release(_)
            | Ask::CheckDrain(_)
            | Ask::LooksAlive
            | Ask::IsAlive
            | Ask::Control(..) => true,
        };
        let place = self.queue.iter().enumerate().position(|(place, ask)| may_begin(place, ask))?;
        self.queue.remove(place)
    }

    /// Online or Offline has returned, and a thread of the library goes on with it and does not sleep.
    fn is_working(&self) -> bool {
        let is_pending = matches!(self.state.phase(), Phase::OnlinePending | Phase::OfflinePending);
        let sleeps = self
            .opened
            .as_ref()
            .is_some_and(|opened| opened.clock.as_ref().is_some_and(|clock| clock.wakes_at().is_some()));
        is_pending && !sleeps
    }

    fn tell_hung(&mut self) {
        let (now, limit) = (self.now, self.timing.deadlock_timeout.0);
        for call in &mut self.calls {
            if !call.is_told && call.next_deadline(limit).is_some_and(|deadline| now >= deadline) {
                call.is_told = true;
                self.told.push(Told::Hung(call.entry.name()));
            }
        }
    }
}

impl ResourceSide for Instance {
    fn status_reported(&self, report: Report, event: Option<usize>) -> Exit {
        let mut inner = lock(&self.inner);
        if let Some(event) = event {
            inner.event = event;
            if let Some(polls) = &mut inner.polls {
                polls.event_supplied();
            }
        }
        let now = inner.now;
        let (exit, steps) = inner.state.status_reported(now, report);
        self.carry_out(&mut inner, steps);
        drop(inner);
        self.hub.sign();
        exit
    }

    fn log(&self, level: Level, text: &str) {
        if matches!(level, Level::Error | Level::Critical) {
            lock(&self.inner).said.hear(text);
        }
        self.complain(level, &output::line(text));
    }

    fn complain(&self, level: Level, text: &str) {
        lock(&self.inner).told.push(Told::Line(level, text.to_owned()));
    }

    fn embedded_failure(&self, code: u32) {
        self.complain(Level::Warning, &format!("the application inside the resource has failed, code {code}"));
    }

    fn failure_signalled(&self, code: u32) {
        let mut inner = lock(&self.inner);
        let steps = inner.state.failure_signalled(code);
        self.carry_out(&mut inner, steps);
        drop(inner);
        self.hub.sign();
    }

    fn event_signalled(&self) {
        let mut inner = lock(&self.inner);
        let steps = inner.state.event_signalled();
        self.carry_out(&mut inner, steps);
        drop(inner);
        self.hub.sign();
    }

    fn locked(&self, reason: Option<u32>) {
        let text = match reason {
            Some(reason) => format!("the resource is locked, reason {reason}"),
            None => "the resource is unlocked".to_owned(),
        };
        self.complain(Level::Information, &text);
    }

    fn quorum_lost(&self) {
        lock(&self.inner).told.push(Told::QuorumLost);
        self.hub.sign();
    }

    fn dll_name(&self) -> &str {
        self.library.dll_name()
    }
}
