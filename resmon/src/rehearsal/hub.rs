//! State shared by a cluster's resources, and how library calls, which carry no context, find it.
//!
//! A library sees its resource's key as `@7\Resources\...`: the number identifies the instance, and so the cluster that
//! must respond.
#![forbid(unsafe_code)]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Condvar, Mutex, Once, PoisonError, Weak};
use std::time::Duration;

use resapi_sys_mock::codes::win32::{ERROR_FILE_NOT_FOUND, ERROR_TIMEOUT};

use super::instance::Instance;
use crate::clock::lock;
use crate::dll::{self, MonitorSide, callbacks};
use crate::protocol::{Finding, Guid, Level, Refusal, RegistryAnswer, RegistryCall};

/// How long a library waits for the registry, in real time: the test may be over.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

static INSTANCES: Mutex<BTreeMap<u64, Weak<Instance>>> = Mutex::new(BTreeMap::new());
static HUBS: Mutex<Vec<Weak<Hub>>> = Mutex::new(Vec::new());

thread_local! {
    static HERE: RefCell<Weak<Hub>> = const { RefCell::new(Weak::new()) };
}

/// What the resources of a cluster share.
#[derive(Debug)]
pub struct Hub {
    inner: Mutex<Inner>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Inner {
    /// Something has happened since somebody last looked.
    has_sign: bool,
    questions: Vec<Question>,
    lines: Vec<(Level, String)>,
}

/// A library's cluster registry request. Its thread blocks until [`Question::answer`].
#[derive(Debug)]
pub struct Question {
    /// The caller.
    pub instance: Arc<Instance>,
    pub call: RegistryCall,
    answer: Sender<Result<RegistryAnswer, Refusal>>,
}

impl Question {
    /// Replies and unblocks the thread.
    pub fn answer(self, answer: Result<RegistryAnswer, Refusal>) {
        self.instance.unblock();
        // Whoever has given up waiting needs none.
        let _ = self.answer.send(answer);
    }
}

impl Hub {
    /// The hub of a new cluster.
    #[must_use]
    pub fn new() -> Arc<Hub> {
        let hub = Arc::new(Hub { inner: Mutex::default(), changed: Condvar::new() });
        let mut hubs = lock(&HUBS);
        hubs.retain(|hub| hub.strong_count() > 0);
        hubs.push(Arc::downgrade(&hub));
        hub
    }

    /// Takes the pending registry calls of all resources.
    #[must_use]
    pub fn take_questions(&self) -> Vec<Question> {
        std::mem::take(&mut lock(&self.inner).questions)
    }

    /// Takes the pending registry calls of one resource.
    #[must_use]
    pub fn take_questions_of(&self, instance: &Instance) -> Vec<Question> {
        let is_its = |question: &mut Question| std::ptr::eq(Arc::as_ptr(&question.instance), instance);
        lock(&self.inner).questions.extract_if(.., is_its).collect()
    }

    /// Takes the log lines that belong to no resource.
    #[must_use]
    pub fn take_lines(&self) -> Vec<(Level, String)> {
        std::mem::take(&mut lock(&self.inner).lines)
    }

    /// Waits for any activity, with a timeout.
    pub fn wait(&self, time: Duration) {
        let mut inner = lock(&self.inner);
        if !inner.has_sign {
            inner = self.changed.wait_timeout(inner, time).unwrap_or_else(PoisonError::into_inner).0;
        }
        inner.has_sign = false;
    }

    pub(super) fn sign(&self) {
        lock(&self.inner).has_sign = true;
        self.changed.notify_all();
    }

    /// Runs a call into a library on this thread; what is complained about meanwhile belongs to this cluster.
    pub(super) fn here<R>(self: &Arc<Self>, call: impl FnOnce() -> R) -> R {
        let outer = HERE.replace(Arc::downgrade(self));
        let result = call();
        HERE.set(outer);
        result
    }
}

/// Binds the callbacks of this process, once.
pub(super) fn prepare() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        callbacks::prepare_beside_others();
        // A monitor in the same process has bound it already; the switchboard is then not asked.
        let _ = dll::bind(Arc::new(Switchboard));
    });
}

/// From now on the registry calls on keys of this number belong to the instance.
pub(super) fn enter(number: u64, instance: Weak<Instance>) {
    lock(&INSTANCES).insert(number, instance);
}

pub(super) fn leave(number: u64) {
    lock(&INSTANCES).remove(&number);
}

/// The name by which a library knows a key of this instance.
pub(super) fn marked(number: u64, path: &str) -> String {
    format!("@{number}\\{path}")
}

struct Switchboard;

impl MonitorSide for Switchboard {
    fn registry(&self, mut call: RegistryCall) -> Result<RegistryAnswer, Refusal> {
        let path = path_of(&mut call);
        let (number, rest) = path.strip_prefix('@').and_then(|rest| rest.split_once('\\')).unwrap_or_default();
        let rest = rest.to_owned();
        let found = number.parse().ok().and_then(|number| lock(&INSTANCES).get(&number).and_then(Weak::upgrade));
        let Some(instance) = found else {
            return Err(Refusal::new(ERROR_FILE_NOT_FOUND, format!("there is no key {path:?}")));
        };
        *path = rest;
        let answered = ask(instance, call);
        answered.recv_timeout(ANSWER_LIMIT).unwrap_or_else(|_| {
            Err(Refusal::new(ERROR_TIMEOUT, "the cluster of the test did not answer a registry call"))
        })
    }

    fn complain(&self, level: Level, text: &str) {
        let here = HERE.with_borrow(Weak::upgrade);
        let all = || lock(&HUBS).iter().filter_map(Weak::upgrade).collect();
        // On a thread that a library made nobody knows whose it is.
        let hubs: Vec<Arc<Hub>> = here.map_or_else(all, |hub| vec![hub]);
        for hub in hubs {
            lock(&hub.inner).lines.push((level, text.to_owned()));
            hub.sign();
        }
    }

    fn complain_of(&self, _resource: Option<Guid>, level: Level, text: &str) {
        self.complain(level, text);
    }

    fn found(&self, _finding: Finding) {
        // The line that was complained with says the same.
    }

    fn fatal(&self, text: &str) {
        self.complain(Level::Error, text);
    }
}

fn ask(instance: Arc<Instance>, call: RegistryCall) -> Receiver<Result<RegistryAnswer, Refusal>> {
    let (answer, answered) = channel();
    let hub = Arc::clone(instance.hub());
    instance.block();
    lock(&hub.inner).questions.push(Question { instance, call, answer });
    hub.sign();
    answered
}

fn path_of(call: &mut RegistryCall) -> &mut String {
    match call {
        RegistryCall::Open { path }
        | RegistryCall::Create { path }
        | RegistryCall::Query { path, .. }
        | RegistryCall::Set { path, .. }
        | RegistryCall::Delete { path, .. }
        | RegistryCall::DeleteKey { path }
        | RegistryCall::List { path } => path,
    }
}
