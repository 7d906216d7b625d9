//! What `online` and `offline` receive: progress reports, and waits that end when the call is
//! cancelled.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use resapi_sys_mock::abi::CLUSTER_RESOURCE_STATE;

use crate::clock::Clock;
use crate::task::Task;
use crate::{Context, Error, Result};

/// The [`Context`] of `online` and `offline`, which run on a worker thread and may block.
///
/// It adds the operations that Windows allows only on a worker thread, so asking for a disk's path
/// in a health check does not compile:
///
/// ```compile_fail,E0599
/// fn is_alive(cx: &resapi::Context) {
///     cx.disk_path();
/// }
/// ```
#[derive(Debug)]
pub struct Worker {
    context: Context,
    task: Arc<Task>,
    /// OnlinePending or OfflinePending.
    pending_state: CLUSTER_RESOURCE_STATE,
    request: Request,
}

/// The arguments of an `Online` or `Offline` call; empty with a version 1 monitor (reference 01.3).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// `CLUS_RESDLL_ONLINE_*` or `CLUS_RESDLL_OFFLINE_*`.
    pub flags: u32,
    /// A property list passed through from the requester of the move.
    pub parameters: Vec<u8>,
    /// Offline only: the group's destination node.
    pub destination: Option<String>,
}

impl Worker {
    pub(crate) fn new(
        context: Context,
        task: Arc<Task>,
        pending_state: CLUSTER_RESOURCE_STATE,
        request: Request,
    ) -> Self {
        Self { context, task, pending_state, request }
    }

    /// The call's arguments.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Reports progress, which restarts PendingTimeout (3 minutes by default). A loop that reports
    /// progress therefore needs a limit of its own.
    ///
    /// # Errors
    /// [`Error::cancelled`] if the call has been cancelled. Propagate it with `?`.
    pub fn checkpoint(&self) -> Result {
        self.check_cancelled()?;
        let may_continue =
            self.monitor().report(self.pending_state, self.task.next_checkpoint(), 0);
        if !may_continue {
            self.task.request_stop();
        }
        self.check_cancelled()
    }

    /// Sleeps. In a `wolfden_testing::Cluster` this takes virtual time.
    ///
    /// # Errors
    /// [`Error::cancelled`] as soon as the call is cancelled. Propagate it with `?`.
    pub fn sleep(&self, duration: Duration) -> Result {
        let is_complete = match Clock::for_resource(self.monitor().handle()) {
            Some(clock) => clock.sleep(&self.task, duration),
            None => self.task.sleep_for(duration),
        };
        if is_complete { Ok(()) } else { Err(Error::cancelled()) }
    }

    /// Whether Terminate, Cancel or a newer request has cancelled the call. This is for callbacks
    /// that cannot use `?`.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.task.is_stop_requested()
    }

    pub(crate) fn check_cancelled(&self) -> Result {
        if self.is_cancelled() { Err(Error::cancelled()) } else { Ok(()) }
    }
}

impl Deref for Worker {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}
