//! The driver of a resource in a monitor process: real time, real threads, and the connection to
//! the service.

use std::sync::Arc;

use wolfden_api::{EntryPointKind, Guid, Refusal};

use super::Monitor;
use super::scheduler::Timer;
use crate::call_record::CallRecord;
use crate::clock::now_ms;
use crate::dll::type_loader::TypeLoader;
use crate::instance::Instance;
use crate::local_registry::LocalRegistry;
use crate::mutex::lock;
use crate::protocol::{FromMonitor, RegistryCall, RegistryResponse};
use crate::resource::{Driver, Task};

pub(super) struct RealTimeDriver {
    pub(super) monitor: Arc<Monitor>,
    pub(super) id: Guid,
}

impl Driver for RealTimeDriver {
    fn now(&self) -> u64 {
        now_ms()
    }

    fn has_lease(&self) -> bool {
        self.monitor.has_lease()
    }

    fn send(&self, message: FromMonitor) {
        self.monitor.outbox.push(message);
    }

    fn spawn(&self, name: &'static str, task: Task) {
        self.monitor.spawn(name, task);
    }

    fn on_closed(&self) {
        // Cancel the timer first; otherwise the timer of the next instance with this id could be
        // cancelled.
        self.monitor.scheduler.set(Timer::Resource(self.id), None);
        lock(&self.monitor.resources).remove(&self.id);
    }

    fn on_changed(&self, instance: &Instance) {
        if !instance.is_closed() {
            self.monitor.scheduler.set(Timer::Resource(self.id), instance.next_deadline());
        }
        if instance.has_queued_jobs() && instance.has_ready_job(self.has_lease()) {
            self.monitor.schedule_job(self.id);
        }
        self.monitor.notify_instance_changed();
    }

    fn is_service_silent(&self) -> bool {
        self.monitor.is_service_silent()
    }

    fn registry(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        self.monitor.registry.call(call)
    }

    fn local_registry(&self) -> Option<&LocalRegistry> {
        self.monitor.local_registry.get()
    }

    fn type_loader(&self) -> &TypeLoader {
        &self.monitor.type_loader
    }

    fn call_record(&self) -> &CallRecord {
        &self.monitor.call_record
    }

    fn intercept(&self, call: EntryPointKind, enter: &mut dyn FnMut()) -> Result<(), u32> {
        self.monitor.intercept(self.id, call, enter)
    }
}
