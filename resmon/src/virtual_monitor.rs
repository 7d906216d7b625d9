//! The virtual monitor: a Resource Monitor without a process, a connection or a clock of its own.
//!
//! Resource type tests host the type's real code and advance time themselves. Everything that is
//! decided and called is the code of the monitor process; only the driver differs.
//! `wolfden-testing` runs the virtual monitors of one Resource Monitor in one process.
//!
//! - [`Library`] is where a type comes from: this program, or a file.
//! - [`VirtualMonitor`] hosts one resource on one node.
//! - [`ActivitySignal`] belongs to one cluster, and signals whenever one of its monitors has
//!   something to do.
#![forbid(unsafe_code)]

mod activity_and_call_routing;
mod driver;

use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use resapi::ResourceType;
use resapi_sys_mock::abi::STARTUP_EX_ROUTINE;
use wolfden_api::call::{OpenSpec, TypeSpec};
use wolfden_api::codes::win32::ERROR_INVALID_FUNCTION;
use wolfden_api::object::Object;
use wolfden_api::{EntryPointKind, Guid};

pub use crate::protocol::Fault;
pub use activity_and_call_routing::ActivitySignal;

use self::driver::VirtualDriver;
use crate::dll::load_error::LoadError;
use crate::dll::type_loader::TypeLoader;
use crate::instance::Instance;
use crate::instance::default_controls::{self, Target};
use crate::local_registry::LocalRegistry;
use crate::protocol::{FromMonitor, ToMonitor};
use crate::resource::library_call::{Caller, load_type};
use crate::resource::{Driver, Resource};

/// A monitor for one resource, in virtual time. Its threads start, and its time passes, only in
/// [`VirtualMonitor::advance_to`].
pub struct VirtualMonitor {
    resource: Arc<Resource>,
    driver: Arc<VirtualDriver>,
}

/// The default of [`Options::real_time_limit`]. A database's first start fits into it.
pub const DEFAULT_REAL_TIME_LIMIT: Duration = Duration::from_secs(90);
/// What messages call that limit.
pub const REAL_TIME_LIMIT_NAME: &str = "the real-time limit";

/// How a virtual monitor runs.
#[derive(Clone, Debug)]
pub struct Options {
    /// How much real time the type's code may take before virtual time advances anyway.
    pub real_time_limit: Duration,
    /// `Worker::sleep` takes no real time.
    pub uses_virtual_clock: bool,
    /// The registry of the node, for checkpoints.
    pub local_registry: Option<LocalRegistry>,
}

/// What a virtual monitor has done.
#[derive(Clone, Debug, PartialEq)]
pub enum MonitorEvent {
    /// It called this entry point of the resource, or would have without an injected fault.
    Called(EntryPointKind),
    /// It sent what a monitor process sends to the Cluster service. A [`FromMonitor::Registry`]
    /// must be answered.
    Sent(FromMonitor),
}

impl VirtualMonitor {
    /// A monitor that has received the Open of this generation, for a resource of `library`.
    #[must_use]
    pub fn open(
        signal: &Arc<ActivitySignal>,
        library: &Library,
        options: Options,
        resource: Guid,
        generation: u64,
        spec: &Arc<OpenSpec>,
    ) -> VirtualMonitor {
        let driver = VirtualDriver::new(signal, library.type_loader(), options, resource);
        VirtualMonitor {
            resource: Resource::new(resource, generation, spec, driver.clone()),
            driver,
        }
    }

    /// Handles a message of the Cluster service: `Call`, `Control`, `TypeControl`, `Probe`,
    /// `Reload` or `RegistryResponse`. The others concern a process and are ignored; for the lease
    /// see [`VirtualMonitor::lose_lease`].
    pub fn receive(&self, message: ToMonitor) {
        if let ToMonitor::RegistryResponse { request, response } = message {
            self.driver.on_registry_response(request, response);
        } else if let ToMonitor::TypeControl { request, resource_type, code, input } = message {
            let resource = Arc::clone(&self.resource);
            let driver = Arc::clone(&self.driver);
            let task = move || {
                let (code, output) = type_control(&resource, &driver, &resource_type, code, &input);
                driver.send(FromMonitor::ControlResponse { request, code, output, reason: None });
            };
            self.driver.spawn("type control", Box::new(task));
        } else {
            self.resource.receive(message);
        }
    }

    /// Routes the calls from libraries' own threads that name no resource to this monitor, until
    /// another monitor of the process claims them.
    pub fn own_all_threads(&self) {
        self.driver.own_all_threads();
    }

    /// Whether a thread has done something that requires another call of
    /// [`VirtualMonitor::advance_to`].
    #[must_use]
    pub fn has_work(&self) -> bool {
        self.driver.has_work()
    }

    /// Advances to this virtual time, in milliseconds, and starts whatever can run.
    ///
    /// `None`: the type's code is idle, or waits for virtual time or for the registry. Otherwise it
    /// is running: wait for the [`ActivitySignal`] at most this long, in real time, and call again
    /// with the same `now`.
    #[must_use]
    pub fn advance_to(&self, now: u64) -> Option<Duration> {
        self.driver.set_time(now);
        self.resource.update(Instance::tick);
        self.driver.mark_seen();
        if let Some(job) = self.resource.take_job() {
            let resource = Arc::clone(&self.resource);
            self.driver.spawn("resource", Box::new(move || resource.run_job(job)));
        }
        self.driver.start_threads();
        self.driver.remaining_real_time()
    }

    /// The virtual time at which [`VirtualMonitor::advance_to`] is due.
    #[must_use]
    pub fn next_deadline(&self) -> Option<u64> {
        [self.resource.query(Instance::next_deadline), self.driver.next_wake_time()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Takes the events since the last call, in order.
    #[must_use]
    pub fn take_events(&self) -> Vec<MonitorEvent> {
        self.driver.take_events()
    }

    /// Injects a fault into an entry point, given by its name; with `true`, for the next call only.
    /// `None` clears it.
    pub fn set_fault(&self, entry: EntryPointKind, fault: Option<(Fault, bool)>) {
        self.driver.set_fault(entry, fault);
    }

    /// Fails the resource, if it is active, because the lease has expired. The next Online finds a
    /// new lease.
    pub fn lose_lease(&self) {
        self.resource.update(Instance::on_lease_lost);
    }

    /// Begins to take the resource offline, as a monitor does whose service has died. Call
    /// [`VirtualMonitor::shut_down`] after [`SERVICE_LOST_GRACE`](crate::SERVICE_LOST_GRACE).
    pub fn lose_service(&self) {
        self.resource.update(Instance::stop_gracefully);
    }

    /// Terminates and closes the resource, as a monitor does whose service has exited. Injected
    /// faults end, and registry calls fail from now on.
    pub fn shut_down(&self) {
        self.driver.disconnect();
        self.resource.update(Instance::close);
    }

    /// Whether the resource is closed, or Open failed.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.resource.query(Instance::is_closed)
    }
}

impl Drop for VirtualMonitor {
    fn drop(&mut self) {
        self.driver.disconnect();
    }
}

/// Calls ResourceTypeControl under the resource's watchdog, with the monitor's default processing.
fn type_control(
    resource: &Resource,
    driver: &VirtualDriver,
    spec: &TypeSpec,
    code: u32,
    input: &[u8],
) -> (u32, Vec<u8>) {
    let loaded_type = match load_type(driver.type_loader(), spec, resource) {
        Ok(loaded_type) => loaded_type,
        Err(error) => return (error.code(), Vec::new()),
    };

    let (result, output) = resource
        .call(EntryPointKind::ResourceTypeControl, || loaded_type.type_control(code, input));
    if result != ERROR_INVALID_FUNCTION {
        return (result, output);
    }

    let key = Object::ResourceType(spec.name.clone()).key();
    let target = Target { key, is_quorum_capable: loaded_type.is_quorum_capable() };
    default_controls::default_processing(&target, code, input, &|call| driver.registry(call))
}

/// Where a resource type comes from.
#[derive(Clone, Debug)]
pub struct Library {
    spec: TypeSpec,
    /// Linked into this program; otherwise a file.
    startup: Option<STARTUP_EX_ROUTINE>,
}

impl Library {
    /// A type of this program.
    #[must_use]
    pub fn from_type<T: ResourceType>() -> Library {
        let spec = TypeSpec {
            name: T::NAME.to_owned(),
            dll_name: format!("{} (in this program)", T::NAME),
        };
        Library { spec, startup: Some(resapi::ffi::startup_ex_for::<T>) }
    }

    /// A type from a prebuilt library. The file is loaded for the first resource, and stays loaded.
    #[must_use]
    pub fn from_file(type_name: &str, file: &Path) -> Library {
        let spec = TypeSpec { name: type_name.to_owned(), dll_name: file.display().to_string() };
        Library { spec, startup: None }
    }

    /// Like [`Library::from_file`], but loads the file and starts the type now, outside any
    /// monitor.
    ///
    /// # Errors
    /// Why it cannot be used, with the remedy.
    pub fn load(type_name: &str, file: &Path) -> Result<Library, LoadError> {
        let library = Library::from_file(type_name, file);
        library.type_loader().load_type(&library.spec)?;
        Ok(library)
    }

    /// The name of the type.
    #[must_use]
    pub fn type_name(&self) -> &str {
        &self.spec.name
    }

    /// The name of the library, as it is registered.
    #[must_use]
    pub fn dll_name(&self) -> &str {
        &self.spec.dll_name
    }

    /// Files are loaded once per process. A linked type is started anew for each resource, on the
    /// thread that opens it.
    fn type_loader(&self) -> Arc<TypeLoader> {
        static FILES: OnceLock<Arc<TypeLoader>> = OnceLock::new();
        activity_and_call_routing::bind_callbacks();
        match self.startup {
            Some(startup) => Arc::new(TypeLoader::linked(startup)),
            None => Arc::clone(FILES.get_or_init(Arc::default)),
        }
    }
}
