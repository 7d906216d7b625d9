//! How the simulator reaches the types of a library: the export `WolfdenSimulate`
//! ([`wolfden_api::simulation`]).
//!
//! An instance is the same [`Instance`] as in a monitor, but depends on no other resources. Its
//! registry key is not shared, or nodes that are cut off from each other could communicate through
//! it. Each instance has a *scheduler*, which runs its threads one at a time in virtual time. A
//! *defender* is a background thread that keeps ownership of a quorum device.
//! *Shrinking* reruns a failed simulation to find a smaller counterexample.

use core::ffi::c_void;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};

use wolfden_api::codes::control::CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT;
use wolfden_api::codes::win32::{
    ERROR_INVALID_PARAMETER, ERROR_OPERATION_ABORTED, ERROR_RESOURCE_FAILED, ERROR_SUCCESS,
};
use wolfden_api::fields::Fields;
use wolfden_api::simulation::{Command, Entry, Message, Report, VERSION};

use super::TypeEntry;
use super::host::HostClient;
use super::instance::Instance;
use super::monitor_callbacks::QuorumLost;
use super::type_descriptor::TypeDescriptor;
use crate::arbitration::scheduler::{self, Scheduler};
use crate::properties::Stored;
use crate::testing::memory_host::{self, MemoryHost};
use crate::{RegistryKey, Request, ResourceType, Result, Value};

/// Receives the reply: the caller's context, and UTF-8 text that is valid during the call.
pub type ReplyRoutine =
    unsafe extern "system" fn(context: *mut c_void, text: *const u8, length: usize);

/// The open instances, by number, each with the handle of its key in the [`MemoryHost`].
type Instances = BTreeMap<u64, (Arc<Scheduler>, Arc<Instance>, usize)>;

static INSTANCES: Mutex<Instances> = Mutex::new(BTreeMap::new());

/// The body of `WolfdenSimulate`.
///
/// # Safety
/// The simulator promises that `message` points to `length` bytes, and that `reply` may be called
/// with `context`.
pub unsafe fn simulate_export(
    entries: &[TypeEntry],
    message: *const u8,
    length: usize,
    reply: ReplyRoutine,
    context: *mut c_void,
) {
    // SAFETY: the simulator's promise.
    let message = String::from_utf8_lossy(unsafe { std::slice::from_raw_parts(message, length) });
    let text =
        super::catch_panic("the simulation", || simulate(entries, &message)).unwrap_or_default();
    // SAFETY: the simulator's promise; the text outlives the call.
    unsafe { reply(context, text.as_ptr(), text.len()) };
}

/// Like [`simulate_export`], for a type that is linked into the simulator's program.
pub fn simulate_for<T: ResourceType>(message: &str) -> String {
    simulate(&[TypeEntry::new::<T>()], message)
}

/// Executes an encoded command and returns the encoded reports. The reply is empty if the message
/// is malformed or has another protocol version.
fn simulate(entries: &[TypeEntry], message: &str) -> String {
    let message = Message::decode(message).filter(|message| message.version == VERSION);
    message.map(|message| execute(entries, message.command).encode()).unwrap_or_default()
}

/// Asks a type what a node asks it, and like a node only if it is quorum-capable.
fn arbitration_timeout_s(entry: &TypeEntry) -> Option<u32> {
    let descriptor = entry.is_quorum_capable.then(entry.descriptor)?;
    match (descriptor.type_control)(CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT, &[]) {
        Ok(crate::Control::Done(output)) => output.first_chunk().copied().map(u32::from_le_bytes),
        _ => None,
    }
}

/// Executes one command of the simulator, and returns the reports produced until all of the
/// instance's threads have finished or are waiting. A command for an unknown instance returns no
/// reports.
fn execute(entries: &[TypeEntry], command: Command) -> Vec<Report> {
    match command {
        Command::ListTypes => entries
            .iter()
            .map(|entry| Report::Type {
                name: entry.name.to_owned(),
                is_quorum_capable: entry.is_quorum_capable,
                is_storage: entry.is_storage,
                arbitration_timeout_s: arbitration_timeout_s(entry).unwrap_or(0),
            })
            .collect(),
        Command::Open { type_name, initiator, properties, now_ms, is_watched } => {
            match entries.iter().find(|entry| wolfden_api::names::same(entry.name, &type_name)) {
                Some(entry) => open(
                    (entry.descriptor)(),
                    &Scheduler::new(initiator, is_watched),
                    properties,
                    now_ms,
                ),
                None => vec![Report::Refused { text: format!("there is no type '{type_name}'") }],
            }
        }
        Command::Call { instance, entry, now_ms } => {
            let Some((scheduler, instance, _)) = instances().get(&instance).cloned() else {
                return Vec::new();
            };
            let thread_scheduler = Arc::clone(&scheduler);
            start(&scheduler, &format!("{entry:?}"), now_ms, move || {
                call(&thread_scheduler, &instance, entry)
            })
        }
        Command::Wake { instance, wait, outcome, now_ms } => {
            let Some((scheduler, ..)) = instances().get(&instance).cloned() else {
                return Vec::new();
            };
            scheduler.wake(wait, outcome);
            scheduler.run(now_ms)
        }
        Command::Destroy { instance } => {
            let Some((scheduler, instance, key)) = instances().remove(&instance) else {
                return Vec::new();
            };
            scheduler.end();
            // The calls in progress return first; one of them could start a defender. A time of 0
            // leaves the scheduler's clock unchanged.
            let mut reports = scheduler.run(0);
            reports.extend(start(&scheduler, "Close", 0, move || instance.terminate()));
            MemoryHost::delete_resource(key);
            reports
        }
    }
}

/// Runs `body` on a new simulated thread until all threads are waiting, and returns their reports.
fn start(
    scheduler: &Arc<Scheduler>,
    name: &str,
    now_ms: u64,
    body: impl FnOnce() + Send + 'static,
) -> Vec<Report> {
    match scheduler.spawn(name, body) {
        Ok(()) => scheduler.run(now_ms),
        Err(error) => {
            vec![Report::Refused { text: format!("the system has no thread for {name}: {error}") }]
        }
    }
}

fn open(
    descriptor: &'static TypeDescriptor,
    scheduler: &Arc<Scheduler>,
    values: BTreeMap<String, String>,
    now_ms: u64,
) -> Vec<Report> {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    log_simulated_panics();

    let thread_scheduler = Arc::clone(scheduler);
    start(scheduler, "Open", now_ms, move || {
        let instance = NEXT.fetch_add(1, Ordering::Relaxed);
        let key = MemoryHost::create_resource(format!("Simulated {instance}"));
        thread_scheduler.report(match open_instance(descriptor, key, &values) {
            Ok(opened) => {
                instances().insert(instance, (Arc::clone(&thread_scheduler), opened, key));
                Report::Opened { instance }
            }
            Err(failure) => {
                MemoryHost::delete_resource(key);
                Report::Refused { text: failure.message }
            }
        });
    })
}

fn open_instance(
    descriptor: &'static TypeDescriptor,
    key: usize,
    values: &BTreeMap<String, String>,
) -> Result<Arc<Instance>> {
    // SAFETY: the table is static, and its functions are part of this library.
    let host = unsafe { HostClient::new(&memory_host::TABLE) }.expect("the table is complete");
    let key = RegistryKey::duplicate(host, key)?;

    let properties =
        Stored::new(descriptor.properties, descriptor.accepts_unknown, Some(key.clone()));
    store_properties(&properties, values)?;
    Instance::open_simulated(descriptor, properties, key)
}

/// Sends the location of a panic to the log of its run. Shrinking repeats a panic hundreds of
/// times, which would flood the terminal.
fn log_simulated_panics() {
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        let previous = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let place = panic.location().map(ToString::to_string).unwrap_or_default();
            if !scheduler::report(|| Report::Logged { text: format!("panicked at {place}") }) {
                previous(panic);
            }
        }));
    });
}

/// Stores text as the types that the properties declare. List items are separated by commas.
fn store_properties(properties: &Stored, values: &BTreeMap<String, String>) -> Result {
    for (name, text) in values {
        let Some(property) = properties.property(name) else {
            properties.store(name, Value::Sz(text.clone()))?;
            continue;
        };

        let invalid = |problem: &str| property.failure(ERROR_INVALID_PARAMETER, problem);
        let not_a_number = |_| invalid(&format!("is a number, not '{text}'"));
        let value = match property.default_value() {
            Value::Sz(_) => Value::Sz(text.clone()),
            Value::ExpandSz(_) => Value::ExpandSz(text.clone()),
            Value::Dword(_) => Value::Dword(text.parse().map_err(not_a_number)?),
            Value::Long(_) => Value::Long(text.parse().map_err(not_a_number)?),
            Value::ULargeInteger(_) => Value::ULargeInteger(text.parse().map_err(not_a_number)?),
            Value::LargeInteger(_) => Value::LargeInteger(text.parse().map_err(not_a_number)?),
            Value::MultiSz(_) => Value::MultiSz(text.split(',').map(str::to_owned).collect()),
            _other => {
                return Err(invalid(
                    "cannot be set in the simulator: only strings, numbers and lists can",
                ));
            }
        };
        properties.store(property.name, value)?;
    }

    properties.check_required()
}

/// Calls an entry point, waits for it to complete, and reports its result to the simulator.
fn call(scheduler: &Scheduler, instance: &Arc<Instance>, entry: Entry) {
    let await_final_code = |_pending: u32| {
        instance.join_worker();
        scheduler.replace_final_code(None).unwrap_or(ERROR_OPERATION_ABORTED)
    };
    let code = match entry {
        // SAFETY: there is no callback.
        Entry::Arbitrate => instance.arbitrate(unsafe { QuorumLost::new(instance.handle(), None) }),
        Entry::Release => instance.release(),
        Entry::Online => await_final_code(Arc::clone(instance).online(Request::default())),
        Entry::Offline => await_final_code(Arc::clone(instance).offline(Request::default())),
        Entry::IsAlive => {
            instance.looks_alive();
            if instance.is_alive() { ERROR_SUCCESS } else { ERROR_RESOURCE_FAILED }
        }
        Entry::LooksAlive => {
            let is_healthy = instance.looks_alive() || instance.is_alive();
            if is_healthy { ERROR_SUCCESS } else { ERROR_RESOURCE_FAILED }
        }
        Entry::Terminate => {
            instance.terminate();
            ERROR_SUCCESS
        }
    };
    scheduler.report(Report::Returned { entry, code, is_defending: instance.is_defending() });
}

fn instances() -> MutexGuard<'static, Instances> {
    INSTANCES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// How often this thread has given up its processor to wait for something.
#[cfg(target_os = "linux")]
pub(crate) fn voluntary_switches() -> u64 {
    // SAFETY: the structure holds only numbers, and is ours to write.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_THREAD, &raw mut usage);
        usage
    };
    u64::try_from(usage.ru_nvcsw).unwrap_or(0)
}

/// Only Linux counts context switches per thread.
#[cfg(not(target_os = "linux"))]
pub(crate) fn voluntary_switches() -> u64 {
    0
}
