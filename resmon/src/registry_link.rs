//! Cluster registry access: requests from this process to the Cluster service.
//!
//! A library calling ClusterReg*, or the monitor's default control code processing, blocks its own thread here until
//! the response arrives. After [`ANSWER_LIMIT`] the call fails with ERROR_TIMEOUT, and if the connection closes all
//! waiting calls fail at once.
#![forbid(unsafe_code)]

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::thread::{self, Thread};
use std::time::Duration;

use resapi_sys_mock::codes::win32::{ERROR_BUSY, ERROR_TIMEOUT, RPC_S_SERVER_UNAVAILABLE};

use crate::clock::{lock, now_ms};
use crate::outbox::Outbox;
use crate::protocol::{FromMonitor, Refusal, RegistryAnswer, RegistryCall, RequestId};

/// How long an answer may take.
pub(crate) const ANSWER_LIMIT: Duration = Duration::from_secs(60);

/// How many questions may wait at the same time; each holds a thread of a library. In a full monitor every resource may ask
/// in an entry point and in a worker of its own.
pub(crate) const MAX_WAITING: usize = 2 * crate::MAX_RESOURCES;

/// Questions on their way, answers on their way back.
#[derive(Debug)]
pub(crate) struct RegistryLink {
    outbox: Arc<Outbox>,
    questions: Mutex<Questions>,
}

#[derive(Debug, Default)]
struct Questions {
    next: u64,
    /// Who asked, so that an answer wakes that thread and not hundreds; and the answer, once it is there.
    waiting: HashMap<RequestId, (Thread, Option<Result<RegistryAnswer, Refusal>>)>,
    is_closed: bool,
}

impl RegistryLink {
    pub(crate) fn new(outbox: Arc<Outbox>) -> Self {
        Self { outbox, questions: Mutex::default() }
    }

    /// Asks and waits for the answer.
    ///
    /// # Errors
    /// The refusal of the service; 1460 when no answer came in time, 1722 when the connection is over, 170 when too many
    /// questions wait.
    pub(crate) fn call(&self, call: RegistryCall) -> Result<RegistryAnswer, Refusal> {
        let request = self.ask(call)?;
        let asked = now_ms();
        loop {
            let mut questions = lock(&self.questions);
            if let Some(answer) = questions.waiting.get_mut(&request).and_then(|(_, answer)| answer.take()) {
                questions.waiting.remove(&request);
                return answer;
            }
            let left = ANSWER_LIMIT.checked_sub(Duration::from_millis(now_ms() - asked));
            let (Some(left), false) = (left, questions.is_closed) else {
                questions.waiting.remove(&request);
                return Err(if questions.is_closed { over() } else { late() });
            };
            drop(questions);
            thread::park_timeout(left);
        }
    }

    /// The service answered. `false`: nobody waits for this.
    pub(crate) fn answer(&self, request: RequestId, answer: Result<RegistryAnswer, Refusal>) -> bool {
        let mut questions = lock(&self.questions);
        let Some((asker, place)) = questions.waiting.get_mut(&request) else { return false };
        *place = Some(answer);
        let asker = asker.clone();
        drop(questions);
        asker.unpark();
        true
    }

    /// The connection is over: whoever waits is told so, and whoever comes later.
    pub(crate) fn close(&self) {
        let mut questions = lock(&self.questions);
        questions.is_closed = true;
        questions.waiting.values().for_each(|(asker, _)| asker.unpark());
    }

    fn ask(&self, call: RegistryCall) -> Result<RequestId, Refusal> {
        let mut questions = lock(&self.questions);
        if questions.is_closed {
            return Err(over());
        }
        if questions.waiting.len() >= MAX_WAITING {
            let message = format!("{MAX_WAITING} registry calls of this monitor wait already; try again later");
            return Err(Refusal::new(ERROR_BUSY, message));
        }
        questions.next += 1;
        let request = RequestId(questions.next);
        questions.waiting.insert(request, (thread::current(), None));
        drop(questions);
        self.outbox.push(FromMonitor::Registry { request, call });
        Ok(request)
    }
}

fn over() -> Refusal {
    let message = "the Cluster service has gone away; its registry cannot be reached from this monitor any more";
    Refusal::new(RPC_S_SERVER_UNAVAILABLE, message)
}

fn late() -> Refusal {
    let message =
        format!("the Cluster service did not answer a registry call within {} s; try again", ANSWER_LIMIT.as_secs());
    Refusal::new(ERROR_TIMEOUT, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open() -> RegistryCall {
        RegistryCall::Open { path: "Resources".into() }
    }

    #[test]
    fn answers_find_their_questions_in_any_order() {
        let link = RegistryLink::new(Arc::default());
        let first = link.ask(open()).expect("open");
        let second = link.ask(open()).expect("open");
        assert!(link.answer(second, Ok(RegistryAnswer::Done { created: false })));
        assert!(link.answer(first, Err(late())));
        assert!(!link.answer(RequestId(99), Ok(RegistryAnswer::Done { created: true })), "never asked");
    }

    #[test]
    fn a_waiting_thread_gets_its_answer_and_the_end_of_the_connection() {
        let link = RegistryLink::new(Arc::default());
        std::thread::scope(|scope| {
            let asked = scope.spawn(|| link.call(open()));
            while !link.answer(RequestId(1), Ok(RegistryAnswer::Done { created: false })) {
                std::thread::yield_now();
            }
            assert_eq!(asked.join().expect("no panic"), Ok(RegistryAnswer::Done { created: false }));
            let asked = scope.spawn(|| link.call(open()).map_err(|refusal| refusal.code));
            while lock(&link.questions).waiting.is_empty() {
                std::thread::yield_now();
            }
            link.close();
            assert_eq!(asked.join().expect("no panic"), Err(RPC_S_SERVER_UNAVAILABLE));
        });
        assert_eq!(link.call(open()).map_err(|refusal| refusal.code), Err(RPC_S_SERVER_UNAVAILABLE));
    }

    #[test]
    fn the_number_of_waiting_questions_is_bounded() {
        let link = RegistryLink::new(Arc::default());
        (0..MAX_WAITING).for_each(|_| {
            link.ask(open()).expect("within the limit");
        });
        assert_eq!(link.ask(open()).map_err(|refusal| refusal.code), Err(ERROR_BUSY));
    }
}
