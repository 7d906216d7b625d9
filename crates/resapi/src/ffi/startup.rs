//! `Startup` and `StartupEx`: which types this library has, and their static function tables in
//! four versions.

use resapi_sys_mock::abi::{
    CLRES_CALLBACK_FUNCTION_TABLE, CLRES_FUNCTION_TABLE, CLRES_V1_FUNCTIONS, CLRES_V2_FUNCTIONS,
    CLRES_V3_FUNCTIONS, CLRES_V4_FUNCTIONS, CLRES_VERSION_V1_00, CLRES_VERSION_V2_00,
    CLRES_VERSION_V3_00, CLRES_VERSION_V4_00, LPCWSTR, PARBITRATE_ROUTINE, PLOG_EVENT_ROUTINE,
    PRELEASE_ROUTINE, PSET_RESOURCE_STATUS_ROUTINE,
};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_RESNAME_NOT_FOUND, ERROR_INTERNAL_ERROR, ERROR_INVALID_PARAMETER,
    ERROR_REVISION_MISMATCH, ERROR_SUCCESS,
};

use super::monitor_callbacks::Callbacks;
use super::type_descriptor::TypeDescriptor;
use super::{async_control, catch_panic, entry_points};
use crate::{ANY_TYPE, ResourceType};

/// One resource type of a library.
#[derive(Clone, Copy)]
pub struct TypeEntry {
    pub(super) name: &'static str,
    pub(super) is_quorum_capable: bool,
    pub(super) is_storage: bool,
    pub(super) descriptor: fn() -> &'static TypeDescriptor,
    /// Version and table, newest first.
    tables: [(u32, &'static CLRES_FUNCTION_TABLE); 4],
}

impl TypeEntry {
    /// The entry of a type; its function tables are constants of the program.
    pub const fn new<T: ResourceType>() -> Self {
        let tables = [
            (CLRES_VERSION_V4_00, FunctionTables::<T>::V4),
            (CLRES_VERSION_V3_00, FunctionTables::<T>::V3),
            (CLRES_VERSION_V2_00, FunctionTables::<T>::V2),
            (CLRES_VERSION_V1_00, FunctionTables::<T>::V1),
        ];
        Self {
            name: T::NAME,
            is_quorum_capable: T::QUORUM_CAPABLE,
            is_storage: matches!(T::CLASS, crate::ResourceClass::Storage),
            descriptor: TypeDescriptor::for_type::<T>,
            tables,
        }
    }

    /// The newest table in the monitor's version range.
    fn table(&self, min: u32, max: u32) -> Option<&'static CLRES_FUNCTION_TABLE> {
        self.tables
            .iter()
            .find(|(version, _)| (min..=max).contains(version))
            .map(|(_, table)| *table)
    }
}

/// The NUL-terminated type names, followed by one more NUL.
pub fn type_names(entries: &[TypeEntry]) -> Vec<u16> {
    let mut names: Vec<u16> = entries.iter().flat_map(|entry| wide::to_units(entry.name)).collect();
    names.push(0);
    names
}

/// Carries the constant tables of a type.
struct FunctionTables<T>(std::marker::PhantomData<T>);

impl<T: ResourceType> FunctionTables<T> {
    // Both or none: their presence is what makes the monitor call the type quorum-capable.
    const ARBITRATE: PARBITRATE_ROUTINE =
        if T::QUORUM_CAPABLE { Some(entry_points::arbitrate) } else { None };
    const RELEASE: PRELEASE_ROUTINE =
        if T::QUORUM_CAPABLE { Some(entry_points::release) } else { None };

    const V1: &'static CLRES_FUNCTION_TABLE = &CLRES_FUNCTION_TABLE::v1(CLRES_V1_FUNCTIONS {
        Open: Some(entry_points::open::<T>),
        Close: Some(entry_points::close),
        Online: Some(entry_points::online),
        Offline: Some(entry_points::offline),
        Terminate: Some(entry_points::terminate),
        LooksAlive: Some(entry_points::looks_alive),
        IsAlive: Some(entry_points::is_alive),
        Arbitrate: Self::ARBITRATE,
        Release: Self::RELEASE,
        ResourceControl: Some(entry_points::resource_control),
        ResourceTypeControl: Some(entry_points::type_control::<T>),
    });

    const V2: &'static CLRES_FUNCTION_TABLE = &CLRES_FUNCTION_TABLE::v2(CLRES_V2_FUNCTIONS {
        Open: Some(entry_points::open_v2::<T>),
        Close: Some(entry_points::close),
        Online: Some(entry_points::online_v2),
        Offline: Some(entry_points::offline_v2),
        Terminate: Some(entry_points::terminate),
        LooksAlive: Some(entry_points::looks_alive),
        IsAlive: Some(entry_points::is_alive),
        Arbitrate: Self::ARBITRATE,
        Release: Self::RELEASE,
        ResourceControl: Some(entry_points::resource_control),
        ResourceTypeControl: Some(entry_points::type_control::<T>),
        Cancel: Some(entry_points::cancel),
    });

    const V3: &'static CLRES_FUNCTION_TABLE = &CLRES_FUNCTION_TABLE::v3(CLRES_V3_FUNCTIONS {
        Open: Some(entry_points::open_v2::<T>),
        Close: Some(entry_points::close),
        Online: Some(entry_points::online_v2),
        Offline: Some(entry_points::offline_v2),
        Terminate: Some(entry_points::terminate),
        LooksAlive: Some(entry_points::looks_alive),
        IsAlive: Some(entry_points::is_alive),
        Arbitrate: Self::ARBITRATE,
        Release: Self::RELEASE,
        BeginResourceControl: Some(async_control::begin_resource_control),
        BeginResourceTypeControl: Some(async_control::begin_type_control::<T>),
        Cancel: Some(entry_points::cancel),
    });

    const V4: &'static CLRES_FUNCTION_TABLE = &CLRES_FUNCTION_TABLE::v4(CLRES_V4_FUNCTIONS {
        Open: Some(entry_points::open_v2::<T>),
        Close: Some(entry_points::close),
        Online: Some(entry_points::online_v2),
        Offline: Some(entry_points::offline_v2),
        Terminate: Some(entry_points::terminate),
        LooksAlive: Some(entry_points::looks_alive),
        IsAlive: Some(entry_points::is_alive),
        Arbitrate: Self::ARBITRATE,
        Release: Self::RELEASE,
        BeginResourceControl: Some(async_control::begin_resource_control),
        BeginResourceTypeControl: Some(async_control::begin_type_control::<T>),
        Cancel: Some(entry_points::cancel),
        BeginResourceControlAsUser: Some(async_control::begin_resource_control_as_user),
        BeginResourceTypeControlAsUser: Some(async_control::begin_type_control_as_user::<T>),
    });
}

/// Implements `Startup`. Returns 0 and the table, 87 for NULL, 5080 for a type not among the
/// entries, or 1306 if the monitor does not support version 1 (reference 01.2).
///
/// # Safety
/// The monitor promises: `resource_type` is NULL or NUL-terminated UTF-16; the callbacks may be
/// called from any thread as long as this library is loaded; `table` is NULL or writable.
pub unsafe fn startup(
    entries: &[TypeEntry],
    resource_type: LPCWSTR,
    min_version: u32,
    max_version: u32,
    set_status: PSET_RESOURCE_STATUS_ROUTINE,
    log_event: PLOG_EVENT_ROUTINE,
    table: *mut *mut CLRES_FUNCTION_TABLE,
) -> u32 {
    // The callbacks of `Startup` fit only version 1, whatever other versions the monitor supports.
    let callbacks = Callbacks::v1(set_status, log_event);
    let max = max_version.min(CLRES_VERSION_V1_00);
    // SAFETY: the monitor's promises, passed on.
    unsafe { select_table(entries, resource_type, min_version, max, callbacks, table) }
}

/// `StartupEx` of one type, for a host that the type is linked with.
///
/// # Safety
/// As [`startup_ex`].
pub unsafe extern "system" fn startup_ex_for<T: ResourceType>(
    resource_type: LPCWSTR,
    min_version: u32,
    max_version: u32,
    callbacks: *mut CLRES_CALLBACK_FUNCTION_TABLE,
    table: *mut *mut CLRES_FUNCTION_TABLE,
) -> u32 {
    let entries = &[TypeEntry::new::<T>()];
    // SAFETY: the monitor's promises, passed on.
    unsafe { startup_ex(entries, resource_type, min_version, max_version, callbacks, table) }
}

/// Implements `StartupEx`. Returns 0 and the newest table the monitor supports, 87 for NULL, 5080
/// for a type not among the entries, or 1306 if there is no common version (reference 01.2).
///
/// # Safety
/// As [`startup`]; `callbacks` is NULL or a full table.
pub unsafe fn startup_ex(
    entries: &[TypeEntry],
    resource_type: LPCWSTR,
    min_version: u32,
    max_version: u32,
    callbacks: *mut CLRES_CALLBACK_FUNCTION_TABLE,
    table: *mut *mut CLRES_FUNCTION_TABLE,
) -> u32 {
    if callbacks.is_null() {
        return ERROR_INVALID_PARAMETER;
    }
    // SAFETY: not NULL, and a whole table by the monitor's promise.
    let callbacks = Callbacks::from_table(unsafe { &*callbacks });
    // SAFETY: the monitor's promises, passed on.
    unsafe { select_table(entries, resource_type, min_version, max_version, callbacks, table) }
}

/// # Safety
/// As [`startup`].
unsafe fn select_table(
    entries: &[TypeEntry],
    resource_type: LPCWSTR,
    min_version: u32,
    max_version: u32,
    callbacks: Callbacks,
    table: *mut *mut CLRES_FUNCTION_TABLE,
) -> u32 {
    catch_panic("Startup", || {
        // SAFETY: NULL or NUL-terminated by the monitor's promise.
        let Some(type_name) = (unsafe { wide::read(resource_type) }) else {
            return ERROR_INVALID_PARAMETER;
        };
        if table.is_null() {
            return ERROR_INVALID_PARAMETER;
        }

        let exact_match =
            entries.iter().find(|entry| wolfden_api::names::same(entry.name, &type_name));
        let Some(entry) =
            exact_match.or_else(|| entries.iter().find(|entry| entry.name == ANY_TYPE))
        else {
            return ERROR_CLUSTER_RESNAME_NOT_FOUND;
        };
        let Some(selected) = entry.table(min_version, max_version) else {
            return ERROR_REVISION_MISMATCH;
        };

        // SAFETY: the monitor's promise about the callbacks, passed on.
        unsafe { callbacks.install() };
        // SAFETY: not NULL, and writable by the monitor's promise. The table itself is constant:
        // the monitor reads it only, although the C type does not say so.
        unsafe { table.write(std::ptr::from_ref(selected).cast_mut()) };
        ERROR_SUCCESS
    })
    .unwrap_or(ERROR_INTERNAL_ERROR)
}
