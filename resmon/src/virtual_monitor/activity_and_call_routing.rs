//! What the virtual monitors of a cluster share, and how library calls, which carry no context,
//! find their monitor.
//!
//! A library sees its resource's key as `@7\Resources\...`: the number identifies the driver that
//! must respond. Other calls belong to the driver that started the calling thread, or else to the
//! one that owns all threads.

use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, Once, PoisonError, Weak};
use std::time::Duration;

use wolfden_api::codes::win32::ERROR_FILE_NOT_FOUND;
use wolfden_api::{Guid, Level, Refusal};

use super::driver::{VirtualDriver, service_gone};
use crate::dll::{self, MonitorCallbacks, callbacks};
use crate::log_line;
use crate::mutex::lock;
use crate::protocol::{Finding, FromMonitor, LogComponent, RegistryCall, RegistryResponse};
use crate::resource::Driver;

static DRIVERS: Mutex<BTreeMap<u64, Weak<VirtualDriver>>> = Mutex::new(BTreeMap::new());

/// Signals that a virtual monitor of a cluster has something to do.
#[derive(Debug)]
pub struct ActivitySignal {
    /// Something has happened since the last [`ActivitySignal::wait`].
    has_activity: Mutex<bool>,
    changed: Condvar,
}

impl ActivitySignal {
    /// The signal of a new cluster.
    #[must_use]
    pub fn new() -> Arc<ActivitySignal> {
        Arc::new(ActivitySignal { has_activity: Mutex::new(false), changed: Condvar::new() })
    }

    /// Waits for any activity, with a timeout.
    pub fn wait(&self, timeout: Duration) {
        let mut has_activity = lock(&self.has_activity);
        if !*has_activity {
            has_activity = self
                .changed
                .wait_timeout(has_activity, timeout)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
        *has_activity = false;
    }

    /// Ends the current or the next [`ActivitySignal::wait`].
    pub fn notify_activity(&self) {
        *lock(&self.has_activity) = true;
        self.changed.notify_all();
    }
}

/// Binds the callbacks of this process, once.
pub(super) fn bind_callbacks() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        callbacks::install_log_sink_for_own_handles();
        // If a monitor in this process has already bound its callbacks, the router is not used.
        let _ = dll::bind(Arc::new(CallbackRouter));
    });
}

/// Routes registry calls on keys prefixed with `number` to the driver.
pub(super) fn register_driver(number: u64, driver: Weak<VirtualDriver>) {
    lock(&DRIVERS).insert(number, driver);
}

pub(super) fn unregister_driver(number: u64) {
    lock(&DRIVERS).remove(&number);
}

/// Prefixes a key path with the driver's number, which is how its library sees it.
pub(super) fn prefixed_path(number: u64, path: &str) -> String {
    format!("@{number}\\{path}")
}

struct CallbackRouter;

impl MonitorCallbacks for CallbackRouter {
    fn registry(&self, mut call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        let path = path_mut(&mut call);
        let driver = if let Some((number, rest)) =
            path.strip_prefix('@').and_then(|rest| rest.split_once('\\'))
        {
            let driver = number
                .parse()
                .ok()
                .and_then(|number| lock(&DRIVERS).get(&number).and_then(Weak::upgrade));
            *path = rest.to_owned();
            driver.ok_or_else(service_gone)?
        } else {
            let no_key = || Refusal::new(ERROR_FILE_NOT_FOUND, format!("there is no key {path:?}"));
            VirtualDriver::current().ok_or_else(no_key)?
        };

        driver.registry(call)
    }

    fn log_diagnostic(&self, level: Level, text: &str) {
        log(level, LogComponent::Rhs, None, text);
    }

    fn log_forbidden_call(&self, resource: Option<Guid>, text: &str) {
        log(Level::Warning, LogComponent::CallGuard, resource, text);
    }

    fn report_finding(&self, finding: Finding) {
        if let Some(driver) = VirtualDriver::current() {
            driver.send(FromMonitor::Finding(finding));
        }
    }

    fn raise_type_notification(&self, type_name: String, payload: Vec<u8>) {
        if let Some(driver) = VirtualDriver::current() {
            driver.send(FromMonitor::TypeNotification { type_name, payload });
        }
    }

    /// Calls on behalf of a type have no watchdog of their own here.
    fn extend_type_control(&self, _timeout_ms: u32) {}

    fn fatal(&self, text: &str) {
        self.log_diagnostic(Level::Error, text);
    }
}

/// Writes a line to the cluster log of the driver that this thread belongs to.
fn log(level: Level, component: LogComponent, resource: Option<Guid>, text: &str) {
    if let Some(driver) = VirtualDriver::current() {
        driver.send(log_line::message(level, component, resource, text));
    }
}

fn path_mut(call: &mut RegistryCall) -> &mut String {
    match call {
        RegistryCall::Open { path }
        | RegistryCall::Create { path }
        | RegistryCall::Query { path, .. }
        | RegistryCall::Set { path, .. }
        | RegistryCall::Delete { path, .. }
        | RegistryCall::DeleteKey { path }
        | RegistryCall::QueryCluster { path, .. }
        | RegistryCall::List { path } => path,
    }
}
