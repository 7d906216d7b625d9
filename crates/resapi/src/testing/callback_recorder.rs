//! What a monitor gets from its resources: status reports, log lines, a lost quorum.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};

use resapi_sys_mock::abi::{
    CLUSTER_RESOURCE_STATE, ClusterResourcePending, LOG_LEVEL, RESOURCE_HANDLE, RESOURCE_STATUS_EX,
    ResourceExitStateContinue, ResourceExitStateTerminate,
};

static RECORDERS: RwLock<BTreeMap<RESOURCE_HANDLE, Arc<CallbackRecorder>>> =
    RwLock::new(BTreeMap::new());

/// Records the callbacks of one resource.
#[derive(Default)]
pub(crate) struct CallbackRecorder {
    recorded: Mutex<Recorded>,
    changed: Condvar,
}

#[derive(Default)]
pub(crate) struct Recorded {
    /// State and checkpoint of each report.
    pub(crate) reports: Vec<(CLUSTER_RESOURCE_STATE, u32)>,
    /// A final state that nobody has waited for yet.
    final_state: Option<CLUSTER_RESOURCE_STATE>,
    /// The event of the last final report, 0 for none.
    pub(crate) event: usize,
    pub(crate) log: Vec<(LOG_LEVEL, String)>,
    /// The error code and the flags of the last final report.
    pub(crate) code: u32,
    pub(crate) flags: u32,
    pub(crate) lock_reason: Option<u32>,
    pub(crate) embedded_failures: Vec<u32>,
    pub(crate) is_quorum_lost: bool,
    /// Answer the next reports with "terminated".
    pub(crate) answers_terminated: bool,
}

impl CallbackRecorder {
    /// Creates a recorder and registers it for the callbacks with this handle.
    pub(crate) fn new(handle: RESOURCE_HANDLE) -> Arc<Self> {
        let recorder = Arc::<Self>::default();
        RECORDERS
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(handle, Arc::clone(&recorder));
        recorder
    }

    pub(crate) fn unregister(handle: RESOURCE_HANDLE) {
        RECORDERS.write().unwrap_or_else(PoisonError::into_inner).remove(&handle);
    }

    pub(crate) fn recorded(&self) -> MutexGuard<'_, Recorded> {
        self.recorded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for a final state; `None` on timeout.
    pub(crate) fn wait_for_final(&self, timeout: Duration) -> Option<CLUSTER_RESOURCE_STATE> {
        self.wait(timeout, |recorded| recorded.final_state.take())
    }

    /// Waits until at least `count` reports have been received.
    pub(crate) fn wait_for_reports(&self, count: usize, timeout: Duration) -> bool {
        self.wait(timeout, |recorded| (recorded.reports.len() >= count).then_some(())).is_some()
    }

    fn wait<R>(
        &self,
        timeout: Duration,
        mut check: impl FnMut(&mut Recorded) -> Option<R>,
    ) -> Option<R> {
        let deadline = Instant::now() + timeout;
        let mut recorded = self.recorded();
        loop {
            if let Some(result) = check(&mut recorded) {
                return Some(result);
            }
            let remaining = deadline.saturating_duration_since(Instant::now());
            if remaining.is_zero() {
                return None;
            }
            recorded = self
                .changed
                .wait_timeout(recorded, remaining)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }
}

fn find(handle: RESOURCE_HANDLE) -> Option<Arc<CallbackRecorder>> {
    RECORDERS.read().unwrap_or_else(PoisonError::into_inner).get(&handle).cloned()
}

/// Callback of a status report.
pub(crate) fn report(handle: RESOURCE_HANDLE, status: &RESOURCE_STATUS_EX) -> u32 {
    let Some(recorder) = find(handle) else { return ResourceExitStateTerminate as u32 };
    let mut recorded = recorder.recorded();
    let state = status.ResourceState;
    recorded.reports.push((state, status.CheckPoint));
    if state < ClusterResourcePending {
        recorded.final_state = Some(state);
        recorded.code = status.ApplicationSpecificErrorCode;
        recorded.flags = status.Flags;
        // After a declined Offline the event of Online still counts.
        if status.Flags == 0 {
            recorded.event = status.EventHandle as usize;
        }
    }

    let exit_state = if recorded.answers_terminated {
        ResourceExitStateTerminate
    } else {
        ResourceExitStateContinue
    };
    drop(recorded);
    recorder.changed.notify_all();
    exit_state as u32
}

/// Callback of the log.
pub(crate) fn log(handle: RESOURCE_HANDLE, level: LOG_LEVEL, line: &str) {
    if let Some(recorder) = find(handle) {
        recorder.recorded().log.push((level, line.to_owned()));
    }
}

/// Any other callback.
pub(crate) fn record(handle: RESOURCE_HANDLE, change: impl FnOnce(&mut Recorded)) {
    if let Some(recorder) = find(handle) {
        change(&mut recorder.recorded());
    }
}
