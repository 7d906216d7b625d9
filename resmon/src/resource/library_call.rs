//! What surrounds every call into a library, on behalf of a resource or of a type.

use std::sync::Arc;

use wolfden_api::EntryPointKind;
use wolfden_api::call::TypeSpec;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_TYPE_STARTING_PHASE1, CLUSCTL_RESOURCE_TYPE_STARTING_PHASE2,
};

use crate::call_record::CallRecord;
use crate::clock::Stopwatch;
use crate::dll::entry_points::LoadedType;
use crate::dll::load_error::LoadError;
use crate::dll::type_loader::TypeLoader;
use crate::dll::{self, call_guard};
use crate::watchdog::CallInfo;

/// On whose behalf, and so under whose watchdog, a library is called.
pub(crate) trait Caller {
    /// Runs one call of the entry point `call` under DeadlockTimeout.
    fn call<R>(&self, call: EntryPointKind, enter: impl FnOnce() -> R) -> R;

    /// Like [`Caller::call`], for work that is never reported as slow.
    fn call_untimed<R>(&self, call: EntryPointKind, enter: impl FnOnce() -> R) -> R {
        self.call(call, enter)
    }
}

/// Runs foreign code under the call guard, recorded in case it crashes. Also returns how many
/// milliseconds a [`Stopwatch`] has counted, without the heap check that follows.
pub(crate) fn enter_library<R>(
    record: &CallRecord,
    info: CallInfo,
    enter: impl FnOnce() -> R,
) -> (R, u64) {
    let info = Arc::new(info);
    let slot = record.begin(&info);
    let stopwatch = Stopwatch::start();
    let result = call_guard::with_entry_point(&info, enter);
    let took_ms = stopwatch.elapsed_ms();
    dll::check_heap_after(info.call);
    record.end(slot);
    (result, took_ms)
}

/// Returns the loaded type. A newly started type is notified of both startup phases (reference
/// 01.1, 01.8), one right after the other, because here the cluster has already formed when a
/// library is loaded.
pub(crate) fn load_type(
    type_loader: &TypeLoader,
    spec: &TypeSpec,
    caller: &impl Caller,
) -> Result<Arc<LoadedType>, LoadError> {
    // Copying and mapping the file can hang or crash like an entry point, but does not count
    // towards an entry point's limit of 300 ms.
    caller.call_untimed(EntryPointKind::Startup, || type_loader.load_library(&spec.dll_name))?;
    let loaded_type = caller.call(EntryPointKind::Startup, || type_loader.load_type(spec))?;
    loaded_type.notify_startup_once(|| {
        for code in [CLUSCTL_RESOURCE_TYPE_STARTING_PHASE1, CLUSCTL_RESOURCE_TYPE_STARTING_PHASE2] {
            // The result is ignored.
            let _ = caller
                .call(EntryPointKind::ResourceTypeControl, || loaded_type.type_control(code, &[]));
        }
    });
    Ok(loaded_type)
}
