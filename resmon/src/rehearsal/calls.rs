//! Calls an instance's entry points, each on its own thread, and handles the results.
#![forbid(unsafe_code)]

use std::sync::Arc;
use std::time::Instant;

use resapi::clock::Clock;
use resapi_sys_mock::codes::control::CLUSCTL_RESOURCE_CHECK_DRAIN_VETO;
use resapi_sys_mock::codes::win32::{ERROR_INVALID_FUNCTION, ERROR_IO_PENDING, ERROR_NOT_ENOUGH_MEMORY, ERROR_SUCCESS};

use super::hub::{self, marked};
use super::instance::{Ask, Fault, Inner, Instance, Opened, Told};
use crate::call_guard;
use crate::clock::lock;
use crate::controls::{self, Target};
use crate::dll::provider::LoadError;
use crate::dll::{MonitorSide, ResourceSide, callbacks, handles, host, monitor};
use crate::instance_state::{Attempt, Phase, named};
use crate::monitor::key_of;
use crate::poller::Poll;
use crate::protocol::{Level, Status};
use crate::watchdog::{SLOW_CALL_MS, Watched};

/// An entry point that was called, and what its answer belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entry {
    Open,
    Online(Attempt),
    Offline(Attempt),
    Terminate,
    Close(u64),
    Cancel,
    LooksAlive,
    IsAlive,
    Arbitrate(u64),
    Release(u64),
    CheckDrain(u64),
    Control(u64),
}

impl Entry {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Entry::Open => "Open",
            Entry::Online(_) => "Online",
            Entry::Offline(_) => "Offline",
            Entry::Terminate => "Terminate",
            Entry::Close(_) => "Close",
            Entry::Cancel => "Cancel",
            Entry::LooksAlive => "LooksAlive",
            Entry::IsAlive => "IsAlive",
            Entry::Arbitrate(_) => "Arbitrate",
            Entry::Release(_) => "Release",
            Entry::CheckDrain(_) | Entry::Control(_) => "ResourceControl",
        }
    }

    /// Overlaps the others.
    pub(super) const fn is_beside(self) -> bool {
        matches!(self, Entry::Terminate | Entry::Cancel)
    }
}

/// A call that has not returned.
pub(super) struct Call {
    pub(super) entry: Entry,
    /// Virtual time.
    since: u64,
    /// Real time.
    pub(super) began: Instant,
    /// Nobody waits for it any more, but its time limit.
    pub(super) is_given_up: bool,
    /// Its DeadlockTimeout was told.
    pub(super) is_told: bool,
    /// It has returned, and that becomes known then.
    late: Option<(u64, Answer)>,
    delay_ms: u64,
}

impl Call {
    pub(super) fn is_waited_for(&self) -> bool {
        !self.is_given_up && self.late.is_none()
    }

    pub(super) fn next_deadline(&self, limit: u64) -> Option<u64> {
        let limit = (!self.is_told).then(|| self.since.saturating_add(limit));
        [limit, self.late.as_ref().map(|(due, _)| *due)].into_iter().flatten().min()
    }
}

/// What an entry point answered.
pub(super) enum Answer {
    Opened(Result<Opened, LoadError>),
    /// A code, and of Online an event that is watched.
    Code(u32, usize),
    Alive(bool),
    Controlled(u32, Vec<u8>),
    Done,
}

impl Instance {
    pub(super) fn begin(&self, inner: &mut Inner, ask: Ask) {
        let now = inner.now;
        if !matches!(ask, Ask::Control(..)) {
            inner.said.begin();
        }
        match ask {
            Ask::Open(_) => self.call(inner, Entry::Open, |me, _| Answer::Opened(me.open())),
            Ask::Online(generation) => {
                let attempt = inner.state.begin_online(now, generation);
                match Self::took_attempt(inner, attempt) {
                    Ok(attempt) => self.call(inner, Entry::Online(attempt), |me, opened| me.online(opened)),
                    Err(steps) => self.carry_out(inner, steps),
                }
            }
            Ask::Offline(generation) => {
                let attempt = inner.state.begin_offline(now, generation);
                match Self::took_attempt(inner, attempt) {
                    Ok(attempt) => self.call(inner, Entry::Offline(attempt), |_, opened| {
                        Answer::Code(opened.map_or(0, |opened| opened.door.offline(&opened.resid)), 0)
                    }),
                    Err(steps) => self.carry_out(inner, steps),
                }
            }
            Ask::Close(generation) => self.close(inner, generation),
            Ask::LooksAlive => self.call(inner, Entry::LooksAlive, |_, opened| {
                Answer::Alive(opened.is_some_and(|opened| opened.door.looks_alive(&opened.resid)))
            }),
            Ask::IsAlive => self.call(inner, Entry::IsAlive, |_, opened| {
                Answer::Alive(opened.is_some_and(|opened| opened.door.is_alive(&opened.resid)))
            }),
            Ask::Arbitrate(generation) => self.call(inner, Entry::Arbitrate(generation), |_, opened| {
                Answer::Code(opened.map_or(0, |opened| opened.door.arbitrate(&opened.resid)), 0)
            }),
            Ask::Release(generation) => self.call(inner, Entry::Release(generation), |_, opened| {
                Answer::Code(opened.map_or(0, |opened| opened.door.release(&opened.resid)), 0)
            }),
            Ask::CheckDrain(generation) => self.call(inner, Entry::CheckDrain(generation), |_, opened| {
                let ask = |opened: &Opened| opened.door.control(&opened.resid, CLUSCTL_RESOURCE_CHECK_DRAIN_VETO, &[]);
                Answer::Code(opened.map_or(ERROR_INVALID_FUNCTION, |opened| ask(opened).0), 0)
            }),
            Ask::Control(request, code, input) => {
                self.call(inner, Entry::Control(request), move |me, opened| me.control(opened, code, &input));
            }
            Ask::Terminate(_) | Ask::Cancel(_) => unreachable!("these never wait in the queue, see Instance::ask"),
        }
    }

    pub(super) fn terminate(&self, inner: &mut Inner) {
        inner.said.end();
        self.call(inner, Entry::Terminate, |_, opened| {
            if let Some(opened) = opened {
                opened.door.terminate(&opened.resid);
            }
            Answer::Done
        });
    }

    pub(super) fn cancel(&self, inner: &mut Inner, generation: u64) {
        let is_pending = matches!(
            inner.state.phase(),
            Phase::OnlineCalled | Phase::OnlinePending | Phase::OfflineCalled | Phase::OfflinePending
        );
        if is_pending && inner.state.generation() == generation {
            self.call(inner, Entry::Cancel, |_, opened| {
                let code = opened.and_then(|opened| opened.door.cancel(&opened.resid));
                Answer::Code(code.unwrap_or(ERROR_SUCCESS), 0)
            });
        }
    }

    /// What is active is terminated before it is closed.
    fn close(&self, inner: &mut Inner, generation: u64) {
        if inner.state.is_active() {
            inner.queue.push_front(Ask::Close(generation));
            let steps = inner.state.stop_for_close();
            return self.carry_out(inner, steps);
        }
        inner.state.begin_close(generation);
        self.call(inner, Entry::Close(generation), |_, opened| {
            if let Some(opened) = opened {
                opened.door.close(&opened.resid);
            }
            Answer::Done
        });
    }

    /// Calls an entry point on a thread of its own, unless a fault stands in its place.
    fn call(
        &self,
        inner: &mut Inner,
        entry: Entry,
        enter: impl FnOnce(&Instance, Option<&Opened>) -> Answer + Send + 'static,
    ) {
        let fault = inner.faults.get(entry.name()).copied();
        if matches!(fault, Some((_, true))) {
            inner.faults.remove(entry.name());
        }
        let fault = fault.map(|(fault, _)| fault);
        inner.told.push(Told::Called(entry.name()));
        let delay_ms = match fault {
            Some(Fault::Delay(time)) => u64::try_from(time.as_millis()).unwrap_or(u64::MAX),
            Some(Fault::Fail(_) | Fault::Hang | Fault::Lie) | None => 0,
        };
        let is_given_up = fault == Some(Fault::Hang);
        let (since, began) = (inner.now, Instant::now());
        inner.calls.push(Call { entry, since, began, is_given_up, is_told: false, late: None, delay_ms });
        if let Some(fault) = fault {
            inner.told.push(Told::Line(
                Level::Information,
                format!("{}: fault injected by the test, {fault:?}", entry.name()),
            ));
        }
        match fault {
            Some(Fault::Hang) => return,
            Some(Fault::Fail(code)) => return self.returned(inner, entry, failure(entry, code)),
            Some(Fault::Lie) if entry != Entry::Open => return self.returned(inner, entry, success(entry)),
            Some(Fault::Lie | Fault::Delay(_)) | None => {}
        }
        let Some(me) = self.me.upgrade() else { return };
        let opened = inner.opened.clone();
        let watched = Arc::new(Watched {
            resource: Some(self.opening.id),
            resource_type: self.library.type_name().to_owned(),
            dll_name: self.library.dll_name().to_owned(),
            call: entry.name(),
            limit_ms: inner.timing.deadlock_timeout.to_u32(),
        });
        let name = format!("{} {}", entry.name(), self.opening.name).replace('\0', " ");
        let body = move || {
            let begun = Instant::now();
            let answer = me.hub.here(|| call_guard::inside(&watched, || enter(&me, opened.as_deref())));
            let mut inner = lock(&me.inner);
            let took = begun.elapsed().as_millis();
            // A call that waited for the registry is slow by the cluster, and Open loads the library.
            if took > u128::from(SLOW_CALL_MS) && entry != Entry::Open {
                let text = format!("{} took {took} ms; entry points return within {SLOW_CALL_MS} ms", entry.name());
                inner.told.push(Told::Line(Level::Warning, text));
            }
            me.arrived(&mut inner, entry, answer);
            drop(inner);
            me.hub.sign();
        };
        if std::thread::Builder::new().name(name).spawn(body).is_err() {
            self.returned(inner, entry, failure(entry, ERROR_NOT_ENOUGH_MEMORY));
        }
    }

    /// A thread came back. With a delay its answer is kept until then.
    fn arrived(&self, inner: &mut Inner, entry: Entry, answer: Answer) {
        let Some(call) = inner.calls.iter_mut().find(|call| call.entry == entry) else { return };
        if call.delay_ms > 0 {
            call.late = Some((call.since.saturating_add(call.delay_ms), answer));
            return;
        }
        self.returned(inner, entry, answer);
    }

    /// Answers that were delayed until now.
    pub(super) fn return_the_late(&self, now: u64) {
        let mut inner = lock(&self.inner);
        while let Some(at) = inner.calls.iter().position(|call| call.late.as_ref().is_some_and(|(due, _)| *due <= now))
        {
            let entry = inner.calls[at].entry;
            if let Some((_, answer)) = inner.calls[at].late.take() {
                self.returned(&mut inner, entry, answer);
            }
        }
    }

    fn returned(&self, inner: &mut Inner, entry: Entry, answer: Answer) {
        inner.calls.retain(|call| call.entry != entry);
        let now = inner.now;
        let steps = match (entry, answer) {
            (Entry::Open, Answer::Opened(Ok(opened))) => {
                inner.opened = Some(Arc::new(opened));
                inner.state.opened()
            }
            (Entry::Open, Answer::Opened(Err(error))) => {
                inner.is_gone = true;
                hub::leave(self.number);
                inner.told.push(Told::Line(Level::Error, error.message.clone()));
                let status = Status::OpenFailed { code: error.code, message: error.message };
                inner.told.push(Told::Status(inner.state.generation(), status));
                return;
            }
            (Entry::Online(attempt), Answer::Code(code, event)) => {
                if event != 0 {
                    inner.event = event;
                }
                inner.state.returned(now, attempt, code)
            }
            (Entry::Offline(attempt), Answer::Code(code, _)) => inner.state.returned(now, attempt, code),
            (Entry::Terminate, _) => inner.state.terminate_returned(),
            (Entry::Close(generation), _) => {
                self.closed(inner, generation);
                return;
            }
            (Entry::LooksAlive, Answer::Alive(alive)) => {
                inner.answered(now, Poll::LooksAlive);
                inner.state.looks_alive_answered(alive)
            }
            (Entry::IsAlive, Answer::Alive(alive)) => {
                inner.answered(now, Poll::IsAlive);
                inner.state.is_alive_answered(alive)
            }
            (Entry::Arbitrate(generation), Answer::Code(code, _)) => {
                inner.told.push(Told::Status(generation, Status::Arbitrated { code }));
                return;
            }
            (Entry::Release(generation), Answer::Code(code, _)) => {
                inner.told.push(Told::Status(generation, Status::Released { code }));
                return;
            }
            (Entry::CheckDrain(generation), Answer::Code(code, _)) => {
                inner.told.push(Told::Status(generation, Status::DrainAnswered { code }));
                return;
            }
            (Entry::Control(request), Answer::Controlled(code, output)) => {
                inner.told.push(Told::Controlled(request, code, output));
                return;
            }
            (Entry::Cancel, _) => return,
            (
                Entry::Open
                | Entry::Online(_)
                | Entry::Offline(_)
                | Entry::LooksAlive
                | Entry::IsAlive
                | Entry::Arbitrate(_)
                | Entry::Release(_)
                | Entry::CheckDrain(_)
                | Entry::Control(_),
                _,
            ) => unreachable!("each entry point has one kind of answer"),
        };
        self.carry_out(inner, steps);
    }

    fn open(&self) -> Result<Opened, LoadError> {
        let door = self.library.door()?;
        let side: std::sync::Weak<dyn ResourceSide> = self.me.clone();
        let full = |what: &str| {
            let message = format!("too many {what} in one test program: drop clusters that are no longer needed");
            LoadError { code: ERROR_NOT_ENOUGH_MEMORY, message }
        };
        let handle = handles::give_resource(side).ok_or_else(|| full("resources"))?;
        let hub = Arc::clone(&self.hub);
        let now = lock(&self.inner).now;
        let clock = self.opening.waits_virtually.then(|| Clock::enter(handle, now, move || hub.sign()));
        let key = host::open_root(handle, marked(self.number, &key_of(self.opening.id)));
        let opened = match key {
            Some(key) => door.open(&self.opening.name, key, handle).map_err(|code| {
                let message = format!("Open of {} answered {}", self.blamed(), named(code));
                LoadError { code, message }
            }),
            None => Err(full("open registry keys")),
        };
        if opened.is_err() {
            host::close_keys_of(handle);
            Clock::leave(handle);
            handles::close_resource(handle, &self.blamed());
        }
        opened.map(|resid| Opened { door, resid, handle, clock })
    }

    fn online(&self, opened: Option<&Opened>) -> Answer {
        let Some(opened) = opened else { return Answer::Code(ERROR_SUCCESS, 0) };
        let (code, event) = opened.door.online(&opened.resid);
        let is_accepted = code == ERROR_SUCCESS || code == ERROR_IO_PENDING;
        let side: Option<Arc<dyn ResourceSide>> = self.me.upgrade().map(|me| me as Arc<dyn ResourceSide>);
        let is_watched =
            event != 0 && is_accepted && side.is_some_and(|side| callbacks::watch(&side, opened.handle, event));
        Answer::Code(code, if is_watched { event } else { 0 })
    }

    fn control(&self, opened: Option<&Opened>, code: u32, input: &[u8]) -> Answer {
        let Some(opened) = opened else { return Answer::Controlled(ERROR_INVALID_FUNCTION, Vec::new()) };
        let (result, output) = opened.door.control(&opened.resid, code, input);
        let Some(monitor) = monitor().filter(|_| result == ERROR_INVALID_FUNCTION) else {
            return Answer::Controlled(result, output);
        };
        let key = marked(self.number, &key_of(self.opening.id));
        let target = Target { key, is_quorum_capable: opened.door.is_quorum_capable() };
        let (result, output) =
            controls::default_processing(&target, code, input, &|call| MonitorSide::registry(&**monitor, call));
        Answer::Controlled(result, output)
    }

    fn closed(&self, inner: &mut Inner, generation: u64) {
        if let Some(opened) = inner.opened.take() {
            let left_open = host::close_keys_of(opened.handle);
            if left_open > 0 {
                let text = format!("left {left_open} registry keys open at Close; the monitor closed them");
                inner.told.push(Told::Line(Level::Warning, text));
            }
            Clock::leave(opened.handle);
            handles::close_resource(opened.handle, &self.blamed());
        }
        inner.is_gone = true;
        hub::leave(self.number);
        inner.told.push(Told::Status(generation, Status::Closed));
    }
}

impl Inner {
    fn answered(&mut self, now: u64, poll: Poll) {
        if let Some(polls) = &mut self.polls {
            polls.answered(now, poll);
        }
    }
}

/// The answer of an entry point that fails.
fn failure(entry: Entry, code: u32) -> Answer {
    match entry {
        Entry::Open => Answer::Opened(Err(LoadError { code, message: format!("Open answered {}", named(code)) })),
        Entry::LooksAlive | Entry::IsAlive => Answer::Alive(false),
        Entry::Control(_) => Answer::Controlled(code, Vec::new()),
        Entry::Online(_)
        | Entry::Offline(_)
        | Entry::Arbitrate(_)
        | Entry::Release(_)
        | Entry::CheckDrain(_)
        | Entry::Cancel => Answer::Code(code, 0),
        Entry::Terminate | Entry::Close(_) => Answer::Done,
    }
}

/// The answer of one that says that all is well.
fn success(entry: Entry) -> Answer {
    match entry {
        Entry::LooksAlive | Entry::IsAlive => Answer::Alive(true),
        Entry::Control(_) => Answer::Controlled(ERROR_SUCCESS, Vec::new()),
        Entry::Open
        | Entry::Online(_)
        | Entry::Offline(_)
        | Entry::Arbitrate(_)
        | Entry::Release(_)
        | Entry::CheckDrain(_)
        | Entry::Cancel => Answer::Code(ERROR_SUCCESS, 0),
        Entry::Terminate | Entry::Close(_) => Answer::Done,
    }
}
