//! What every method of a resource receives: its name, properties, log, registry key and failure
//! notice.

use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use resapi_sys_mock::abi::{LOG_ERROR, LOG_INFORMATION, LOG_LEVEL, LOG_SEVERE, LOG_WARNING};

use crate::RegistryKey;
use crate::arbitration::Arbitration;
use crate::ffi::host::HostClient;
use crate::ffi::monitor_callbacks::Monitor;
use crate::guard::Scope;
use crate::properties::Stored;

/// A resource's environment. Clones share it; usable from any thread.
#[derive(Clone, Debug)]
pub struct Context {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    name: String,
    type_name: &'static str,
    monitor: Monitor,
    properties: Stored,
    key: Option<RegistryKey>,
    notice: Mutex<NoticeState>,
    host: Option<HostClient>,
    scope: Scope,
    /// How many [`crate::Lock`]s exist.
    lock_count: Mutex<usize>,
    arbitration: Arbitration,
}

impl Context {
    pub(crate) fn new(
        name: String,
        type_name: &'static str,
        monitor: Monitor,
        properties: Stored,
        key: Option<RegistryKey>,
        host: Option<HostClient>,
    ) -> Self {
        Self {
            shared: Arc::new(Shared {
                name,
                type_name,
                monitor,
                properties,
                key,
                notice: Mutex::default(),
                host,
                scope: Scope::default(),
                lock_count: Mutex::default(),
                arbitration: Arbitration::default(),
            }),
        }
    }

    /// Name of the resource, as it was when the resource was opened.
    pub fn name(&self) -> &str {
        &self.shared.name
    }

    /// Name of the resource type.
    pub fn type_name(&self) -> &'static str {
        self.shared.type_name
    }

    /// The private properties by name, for those that have no field. [`Context::property`] reads
    /// the others.
    pub fn stored(&self) -> &Stored {
        &self.shared.properties
    }

    /// The cluster log, tagged with this resource.
    pub fn log(&self) -> Log {
        Log { monitor: self.shared.monitor }
    }

    /// The resource's cluster registry key, for its own state; properties are in the `Parameters`
    /// subkey. `None` if the host has no registry.
    pub fn resource_key(&self) -> Option<&RegistryKey> {
        self.shared.key.as_ref()
    }

    /// Returns a handle for reporting a later failure instead of being polled: `looks_alive` is no
    /// longer called. Call it in `open` or `online`. A notice from `open` is valid whenever the
    /// resource is online; one from `online` only for that online period, so a late watcher cannot
    /// fail the next.
    pub fn failure_notice(&self) -> FailureNotice {
        let mut notice = self.notice();
        notice.is_requested = true;
        let generation = notice.is_armed.then_some(notice.generation);
        FailureNotice { context: self.clone(), generation }
    }

    /// Fails the resource if it is in service, without ending the polling as
    /// [`Context::failure_notice`] does.
    pub(crate) fn fail(&self, reason: impl Display) {
        FailureNotice { context: self.clone(), generation: None }.fire(reason);
    }

    /// Like [`Context::fail`], for a failure that must not affect a later online period.
    pub(crate) fn notice_for_this_period(&self) -> FailureNotice {
        FailureNotice { context: self.clone(), generation: Some(self.notice().generation) }
    }

    pub(crate) fn arbitration(&self) -> &Arbitration {
        &self.shared.arbitration
    }

    pub(crate) fn monitor(&self) -> Monitor {
        self.shared.monitor
    }

    pub(crate) fn scope(&self) -> &Scope {
        &self.shared.scope
    }

    pub(crate) fn lock_count(&self) -> MutexGuard<'_, usize> {
        self.shared.lock_count.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Arms the failure notice for a new online period, and forgets any earlier failure.
    pub(crate) fn arm_failure_notice(&self) {
        let old_event = {
            let mut notice = self.notice();
            notice.generation += 1;
            notice.is_armed = true;
            notice.failure_reason = None;
            notice.event.take()
        };
        self.shared.close_event(old_event);
    }

    /// Disarms the failure notice when the resource leaves service.
    pub(crate) fn disarm_failure_notice(&self) {
        self.notice().is_armed = false;
    }

    /// Continues the online period after a declined offline, and reports a failure that was
    /// recorded in the meantime.
    pub(crate) fn rearm_failure_notice(&self) {
        let mut notice = self.notice();
        notice.is_armed = true;
        self.report_failure(notice);
    }

    /// Logs the recorded failure and wakes the monitor, if the resource is in service.
    fn report_failure(&self, notice: MutexGuard<'_, NoticeState>) {
        if !notice.is_armed {
            return;
        }
        let Some(reason) = notice.failure_reason.clone() else { return };
        let event = notice.event;
        drop(notice);

        self.log().error(format_args!("failed: {reason}"));
        if let (Some(event), Some(host)) = (event, self.shared.host)
            && let Err(code) = host.set_event(event)
        {
            self.log().warning(format_args!(
                "the failure could not be signalled to the host (error {code}): the next poll will \
                 report it"
            ));
        }
    }

    /// Creates the event to report with Online; 0 if no failure notice was requested or the host
    /// has no events.
    pub(crate) fn create_failure_event(&self) -> usize {
        if !self.notice().is_requested {
            return 0;
        }
        let Some(host) = self.shared.host else { return 0 };

        match host.create_event() {
            Ok(event) => {
                self.notice().event = Some(event);
                event
            }
            Err(code) => {
                self.log().warning(format_args!(
                    "the host gave no event (error {code}): a failure will be seen at the next poll"
                ));
                0
            }
        }
    }

    /// The reason, if a failure notice was fired since the last online began.
    pub(crate) fn failure_reason(&self) -> Option<String> {
        self.notice().failure_reason.clone()
    }

    fn notice(&self) -> MutexGuard<'_, NoticeState> {
        self.shared.notice.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Shared {
    fn close_event(&self, event: Option<usize>) {
        if let (Some(event), Some(host)) = (event, self.host) {
            // An event that the host no longer knows needs no closing.
            let _ = host.close_event(event);
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        let event = self.notice.get_mut().unwrap_or_else(PoisonError::into_inner).event.take();
        self.close_event(event);
    }
}

/// State of the failure notice.
#[derive(Debug, Default)]
struct NoticeState {
    is_requested: bool,
    /// Between the start of an online and the start of offline or terminate.
    is_armed: bool,
    /// Incremented by each online.
    generation: u64,
    failure_reason: Option<String>,
    event: Option<usize>,
}

/// Reports an asynchronous failure, such as a dead process or a broken connection. Clone it into
/// any thread.
#[derive(Clone, Debug)]
pub struct FailureNotice {
    context: Context,
    generation: Option<u64>,
}

impl FailureNotice {
    /// Fails the resource: the monitor wakes and finds it not alive, and the reason is logged. Only
    /// the first call counts. A call during an offline takes effect if that offline is declined.
    /// Has no effect while the resource is not in service.
    pub fn fire(&self, reason: impl Display) {
        let mut notice = self.context.notice();
        let is_current = self.generation.is_none_or(|generation| generation == notice.generation);
        if is_current && notice.failure_reason.is_none() {
            notice.failure_reason = Some(reason.to_string());
            self.context.report_failure(notice);
        }
    }
}

/// The cluster log. Each line is one event, truncated to 500 characters.
#[derive(Clone, Copy, Debug)]
pub struct Log {
    monitor: Monitor,
}

impl Log {
    /// Logs information, such as a change of state.
    pub fn info(&self, line: impl Display) {
        self.write(LOG_INFORMATION, line);
    }

    /// Logs a warning: something unexpected that was handled.
    pub fn warning(&self, line: impl Display) {
        self.write(LOG_WARNING, line);
    }

    /// Logs an error: something failed.
    pub fn error(&self, line: impl Display) {
        self.write(LOG_ERROR, line);
    }

    /// Logs a severe error: an administrator must act.
    pub fn severe(&self, line: impl Display) {
        self.write(LOG_SEVERE, line);
    }

    fn write(&self, level: LOG_LEVEL, line: impl Display) {
        self.monitor.log(level, &line.to_string());
    }
}
