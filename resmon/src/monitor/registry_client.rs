//! Cluster registry access: requests from this process to the Cluster service.
//!
//! A library calling ClusterReg*, or the monitor's default control code processing, blocks its own
//! thread here until the response arrives. After [`RESPONSE_TIMEOUT`] the call fails with
//! ERROR_TIMEOUT, and if the connection closes all waiting calls fail at once.
#![forbid(unsafe_code)]

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::thread::{self, Thread};
use std::time::Duration;

use wolfden_api::Refusal;
use wolfden_api::codes::win32::{ERROR_BUSY, ERROR_TIMEOUT, RPC_S_SERVER_UNAVAILABLE};

use crate::clock::{now_ms, wait_for_service};
use crate::monitor::outbox::Outbox;
use crate::mutex::lock;
use crate::protocol::{FromMonitor, RegistryCall, RegistryResponse, RequestId};

pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of pending requests; each blocks a thread of a library. In a full monitor every
/// resource may have one in an entry point and one in a worker.
pub(crate) const MAX_PENDING_REQUESTS: usize = 2 * crate::MAX_RESOURCES;

/// Sends registry calls to the service and matches the responses to them.
#[derive(Debug)]
pub(crate) struct RegistryClient {
    outbox: Arc<Outbox>,
    requests: Mutex<PendingRequests>,
}

#[derive(Debug, Default)]
struct PendingRequests {
    last_id: u64,
    /// The waiting thread, so that a response wakes only that one; and the response, once it has
    /// arrived.
    waiting: HashMap<RequestId, (Thread, Option<Result<RegistryResponse, Refusal>>)>,
    is_closed: bool,
}

impl RegistryClient {
    pub(crate) fn new(outbox: Arc<Outbox>) -> Self {
        Self { outbox, requests: Mutex::default() }
    }

    /// Sends a registry call and waits for the response.
    ///
    /// # Errors
    /// The service's refusal; 1460 on timeout, 1722 if the connection has closed, 170 if too many
    /// requests are pending.
    pub(crate) fn call(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        wait_for_service(|| self.wait_for_response(self.send_request(call)?))
    }

    fn wait_for_response(&self, request: RequestId) -> Result<RegistryResponse, Refusal> {
        let sent_at = now_ms();
        loop {
            let mut requests = lock(&self.requests);
            if let Some(response) =
                requests.waiting.get_mut(&request).and_then(|(_, response)| response.take())
            {
                requests.waiting.remove(&request);
                return response;
            }

            let remaining = RESPONSE_TIMEOUT.checked_sub(Duration::from_millis(now_ms() - sent_at));
            if requests.is_closed {
                requests.waiting.remove(&request);
                return Err(disconnected_error());
            }
            let Some(remaining) = remaining else {
                requests.waiting.remove(&request);
                return Err(timeout_error());
            };

            drop(requests);
            thread::park_timeout(remaining);
        }
    }

    /// How many threads wait for a response.
    pub(crate) fn pending_count(&self) -> usize {
        lock(&self.requests).waiting.len()
    }

    /// Delivers a response of the service. Returns false if no thread is waiting for it.
    pub(crate) fn on_response(
        &self,
        request: RequestId,
        response: Result<RegistryResponse, Refusal>,
    ) -> bool {
        let mut requests = lock(&self.requests);
        let Some((waiter, slot)) = requests.waiting.get_mut(&request) else { return false };
        *slot = Some(response);
        let waiter = waiter.clone();
        drop(requests);
        waiter.unpark();
        true
    }

    /// Fails all pending and future calls, because the connection has closed.
    pub(crate) fn close(&self) {
        let mut requests = lock(&self.requests);
        requests.is_closed = true;
        for (waiter, _) in requests.waiting.values() {
            waiter.unpark();
        }
    }

    fn send_request(&self, call: RegistryCall) -> Result<RequestId, Refusal> {
        let mut requests = lock(&self.requests);
        if requests.is_closed {
            return Err(disconnected_error());
        }
        if requests.waiting.len() >= MAX_PENDING_REQUESTS {
            let message = format!(
                "{MAX_PENDING_REQUESTS} registry calls from this monitor are already waiting; try \
                 again later"
            );
            return Err(Refusal::new(ERROR_BUSY, message));
        }

        requests.last_id += 1;
        let request = RequestId(requests.last_id);
        requests.waiting.insert(request, (thread::current(), None));
        drop(requests);
        self.outbox.push(FromMonitor::Registry { request, call });
        Ok(request)
    }
}

fn disconnected_error() -> Refusal {
    let message = "the Cluster service has gone away; its registry cannot be reached from this \
        monitor any more";
    Refusal::new(RPC_S_SERVER_UNAVAILABLE, message)
}

fn timeout_error() -> Refusal {
    let message = format!(
        "the Cluster service did not answer a registry call within {} s; try again",
        RESPONSE_TIMEOUT.as_secs()
    );
    Refusal::new(ERROR_TIMEOUT, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open_call() -> RegistryCall {
        RegistryCall::Open { path: "Resources".into() }
    }

    #[test]
    fn responses_match_their_requests_in_any_order() {
        let client = RegistryClient::new(Arc::default());
        let first = client.send_request(open_call()).expect("open");
        let second = client.send_request(open_call()).expect("open");
        assert!(client.on_response(second, Ok(RegistryResponse::Done { created: false })));
        assert!(client.on_response(first, Err(timeout_error())));
        assert!(
            !client.on_response(RequestId(99), Ok(RegistryResponse::Done { created: true })),
            "no such request"
        );
    }

    #[test]
    fn blocked_call_returns_on_response_or_disconnect() {
        let client = RegistryClient::new(Arc::default());
        std::thread::scope(|scope| {
            let caller = scope.spawn(|| client.call(open_call()));
            while !client.on_response(RequestId(1), Ok(RegistryResponse::Done { created: false })) {
                std::thread::yield_now();
            }
            assert_eq!(
                caller.join().expect("no panic"),
                Ok(RegistryResponse::Done { created: false })
            );
            let caller = scope.spawn(|| client.call(open_call()).map_err(|refusal| refusal.code));
            while lock(&client.requests).waiting.is_empty() {
                std::thread::yield_now();
            }
            client.close();
            assert_eq!(caller.join().expect("no panic"), Err(RPC_S_SERVER_UNAVAILABLE));
        });
        assert_eq!(
            client.call(open_call()).map_err(|refusal| refusal.code),
            Err(RPC_S_SERVER_UNAVAILABLE)
        );
    }

    #[test]
    fn pending_requests_are_bounded() {
        let client = RegistryClient::new(Arc::default());
        (0..MAX_PENDING_REQUESTS).for_each(|_| {
            client.send_request(open_call()).expect("within the limit");
        });
        assert_eq!(
            client.send_request(open_call()).map_err(|refusal| refusal.code),
            Err(ERROR_BUSY)
        );
    }
}
