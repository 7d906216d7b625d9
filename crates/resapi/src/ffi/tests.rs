//! Tests of the startup functions and the raw function tables, including invalid arguments.

use core::ffi::c_void;
use std::sync::Mutex;

use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CLASS_INFO, CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO, CLUSCTL_RESOURCE_UNKNOWN,
};
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_RESNAME_NOT_FOUND, ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER,
    ERROR_IO_PENDING, ERROR_MORE_DATA, ERROR_REVISION_MISMATCH,
};

use crate::sys::abi::{
    CLRES_CALLBACK_FUNCTION_TABLE, CLRES_FUNCTION_TABLE, CLRES_V1_FUNCTION_SIZE,
    CLRES_VERSION_V1_00, CLRES_VERSION_V2_00, CLRES_VERSION_V3_00, CLRES_VERSION_V4_00, HANDLE,
    LPCWSTR, RESID, STARTUP_ROUTINE,
};
use crate::sys::wide;
use crate::testing::callback_recorder::CallbackRecorder;
use crate::testing::memory_host::{self, MemoryHost};
use crate::{Context, ResourceType, Result, Worker};

macro_rules! idle_type {
    ($type:ident, $name:literal, $is_quorum_capable:literal) => {
        struct $type;

        impl ResourceType for $type {
            const NAME: &str = $name;
            const QUORUM_CAPABLE: bool = $is_quorum_capable;
            type Properties = ();
            type Running = ();

            fn open(_: &Context) -> Result<Self> {
                Ok(Self)
            }

            fn online(&self, _: (), _: &Worker) -> Result {
                Ok(())
            }

            fn is_alive(&self, _: &mut (), _: &Context) -> Result {
                Ok(())
            }

            fn offline(&self, _: (), _: &Worker) -> Result {
                Ok(())
            }
        }
    };
}

idle_type!(Chair, "Chair", false);
idle_type!(Table, "Side Table", true);

crate::table!(
    /// Both types of this test.
    STARTUP = Chair,
    Table
);

idle_type!(Anything, "*", false);

crate::table!(
    /// One type by its name, and one for all other names.
    STARTUP_OF_ANY = Anything,
    Chair
);

#[test]
fn catch_all_type_serves_unknown_names() {
    let start_type =
        |name| call_startup(STARTUP_OF_ANY, Some(name), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00);
    let (code, sofa) = start_type("Sofa");
    assert_eq!((code, start_type("SQL Server")), (0, (0, sofa)));
    assert!(start_type("chair").1 != sofa, "a type with the exact name takes precedence");
}

/// The callbacks belong to the process: a startup must not come between another test's startup and
/// open.
static STARTUP_LOCK: Mutex<()> = Mutex::new(());

/// Calls a startup function; the callbacks are NULL, which is allowed.
fn call_startup(
    startup: STARTUP_ROUTINE,
    name: Option<&str>,
    min: u32,
    max: u32,
) -> (u32, *mut CLRES_FUNCTION_TABLE) {
    let name = name.map(wide::to_units);
    let pointer: LPCWSTR = name.as_ref().map_or(std::ptr::null(), |name| name.as_ptr());
    let mut table = std::ptr::null_mut();
    let _guard = STARTUP_LOCK.lock().unwrap();
    // SAFETY: the name is NULL or NUL-terminated, the callbacks are NULL, the result is ours.
    let code = unsafe { startup(pointer, min, max, None, None, &mut table) };
    (code, table)
}

#[test]
fn startup_negotiates_name_and_version() {
    fn check(name: Option<&str>, min: u32, max: u32, code: u32) {
        let (result, table) = call_startup(STARTUP, name, min, max);
        assert_eq!(result, code, "{name:?} {min:#x} {max:#x}");
        assert_eq!(!table.is_null(), code == 0);
    }
    check(Some("Chair"), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00, 0);
    check(Some("side table"), CLRES_VERSION_V1_00, CLRES_VERSION_V4_00, 0);
    check(Some("Sofa"), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00, ERROR_CLUSTER_RESNAME_NOT_FOUND);
    check(Some(""), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00, ERROR_CLUSTER_RESNAME_NOT_FOUND);
    check(None, CLRES_VERSION_V1_00, CLRES_VERSION_V1_00, ERROR_INVALID_PARAMETER);
    check(Some("Chair"), CLRES_VERSION_V2_00, CLRES_VERSION_V4_00, ERROR_REVISION_MISMATCH);
    check(Some("Chair"), 0x0, 0xFF, ERROR_REVISION_MISMATCH);
    let name = wide::to_units("Chair");
    // SAFETY: the name is NUL-terminated; NULL for the table is what is tested.
    let code = unsafe {
        STARTUP(
            name.as_ptr(),
            CLRES_VERSION_V1_00,
            CLRES_VERSION_V1_00,
            None,
            None,
            std::ptr::null_mut(),
        )
    };
    assert_eq!(code, ERROR_INVALID_PARAMETER);
}

/// Calls `StartupEx` of both types with callbacks that are all NULL, which is allowed.
fn call_startup_ex(name: &str, min: u32, max: u32) -> (u32, *mut CLRES_FUNCTION_TABLE) {
    const ENTRIES: &[crate::ffi::TypeEntry] =
        &[crate::ffi::TypeEntry::new::<Chair>(), crate::ffi::TypeEntry::new::<Table>()];
    let name = wide::to_units(name);
    let mut callbacks = CLRES_CALLBACK_FUNCTION_TABLE::default();
    let mut table = std::ptr::null_mut();
    let _guard = STARTUP_LOCK.lock().unwrap();
    // SAFETY: the name is NUL-terminated, the callbacks are a whole table, the result is ours.
    let code = unsafe {
        crate::ffi::startup_ex(ENTRIES, name.as_ptr(), min, max, &mut callbacks, &mut table)
    };
    (code, table)
}

#[test]
fn startup_ex_selects_the_newest_common_version() {
    fn check(min: u32, max: u32, version: Result<u32, u32>) {
        let (code, table) = call_startup_ex("Chair", min, max);
        // SAFETY: success promises a static table.
        let actual = if code == 0 { Ok(unsafe { (*table).Version }) } else { Err(code) };
        assert_eq!(actual, version, "{min:#x} to {max:#x}");
    }
    check(CLRES_VERSION_V1_00, CLRES_VERSION_V4_00, Ok(CLRES_VERSION_V4_00));
    check(CLRES_VERSION_V1_00, 0x500, Ok(CLRES_VERSION_V4_00));
    check(CLRES_VERSION_V1_00, 0x3FF, Ok(CLRES_VERSION_V3_00));
    check(CLRES_VERSION_V2_00, CLRES_VERSION_V2_00, Ok(CLRES_VERSION_V2_00));
    check(CLRES_VERSION_V1_00, CLRES_VERSION_V1_00, Ok(CLRES_VERSION_V1_00));
    check(0x401, 0x500, Err(ERROR_REVISION_MISMATCH));
    check(CLRES_VERSION_V2_00, CLRES_VERSION_V1_00, Err(ERROR_REVISION_MISMATCH));
    assert_eq!(
        call_startup_ex("Sofa", CLRES_VERSION_V1_00, CLRES_VERSION_V4_00).0,
        ERROR_CLUSTER_RESNAME_NOT_FOUND
    );
    let (_, v4) = call_startup_ex("side table", CLRES_VERSION_V1_00, CLRES_VERSION_V4_00);
    // SAFETY: success promises a static table of version 4.
    let (size, functions) = unsafe { ((*v4).TableSize, (*v4).Anonymous.V4Functions) };
    assert_eq!(size, 112);
    assert!(
        functions.Arbitrate.is_some() && functions.Release.is_some() && functions.Cancel.is_some()
    );
    // SAFETY: NULL instead of callbacks is what is tested.
    let code = unsafe {
        crate::ffi::startup_ex(
            &[],
            std::ptr::null(),
            CLRES_VERSION_V1_00,
            CLRES_VERSION_V4_00,
            std::ptr::null_mut(),
            std::ptr::null_mut(),
        )
    };
    assert_eq!(code, ERROR_INVALID_PARAMETER);
}

#[test]
fn v4_entry_points_validate_their_arguments() {
    let (_, table) = call_startup_ex("Chair", CLRES_VERSION_V4_00, CLRES_VERSION_V4_00);
    // SAFETY: success promises a static table of version 4.
    let functions = unsafe { (*table).Anonymous.V4Functions };
    let name = wide::to_units("a modern chair");
    let null: *mut c_void = std::ptr::null_mut();
    // SAFETY: text is NUL-terminated, buffers have the lengths beside them, every other pointer is
    // NULL or ours.
    unsafe {
        let id = functions.Open.unwrap()(name.as_ptr(), null, 4, 1);
        assert!(!id.is_null());
        let (online, offline) = (functions.Online.unwrap(), functions.Offline.unwrap());
        assert_eq!(
            online(id, std::ptr::null_mut(), 0, std::ptr::null_mut(), 3, 0),
            ERROR_INVALID_PARAMETER,
            "a length without a buffer"
        );
        let mut list = [0u8; 4];
        assert_eq!(online(id, std::ptr::null_mut(), 2, list.as_mut_ptr(), 4, 0), ERROR_IO_PENDING);
        assert_eq!(functions.Cancel.unwrap()(id, 0), 0);
        assert_eq!(functions.Cancel.unwrap()(std::ptr::null_mut(), 0), ERROR_INVALID_HANDLE);
        assert_eq!(offline(id, name.as_ptr(), 0, std::ptr::null_mut(), 0, 0), ERROR_IO_PENDING);
        assert_eq!(
            offline(id, std::ptr::null(), 0, std::ptr::null_mut(), 1, 0),
            ERROR_INVALID_PARAMETER
        );
        let (mut returned, mut is_async) = (0, 7);
        let control = functions.BeginResourceControl.unwrap();
        let mut output = [0u8; 8];
        let class = CLUSCTL_RESOURCE_GET_CLASS_INFO;
        let output_ptr = output.as_mut_ptr().cast();
        assert_eq!(control(id, class, null, 0, output_ptr, 8, &mut returned, 5, &mut is_async), 0);
        assert_eq!((returned, is_async), (8, 0));
        assert_eq!(
            control(id, class, null, 0, null, 0, &mut returned, 5, std::ptr::null_mut()),
            ERROR_MORE_DATA
        );
        let as_user = functions.BeginResourceControlAsUser.unwrap();
        assert_eq!(
            as_user(id, null, class, null, 0, output_ptr, 8, &mut returned, 5, &mut is_async),
            0
        );
        let type_control = functions.BeginResourceTypeControl.unwrap();
        assert_eq!(
            type_control(
                name.as_ptr(),
                CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO,
                null,
                0,
                output_ptr,
                8,
                &mut returned,
                5,
                &mut is_async
            ),
            0
        );
        let type_as_user = functions.BeginResourceTypeControlAsUser.unwrap();
        assert_eq!(
            type_as_user(
                name.as_ptr(),
                null,
                CLUSCTL_RESOURCE_TYPE_GET_CLASS_INFO,
                null,
                0,
                output_ptr,
                8,
                &mut returned,
                5,
                &mut is_async
            ),
            0
        );
        functions.Terminate.unwrap()(id);
        functions.Close.unwrap()(id);
    }
}

#[test]
fn v1_table_has_the_right_size_version_and_quorum_slots() {
    for (name, is_quorum_capable) in [("Chair", false), ("Side Table", true)] {
        let (_, table) =
            call_startup(STARTUP, Some(name), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00);
        // SAFETY: success promises a static table of version 1.
        let (size, version, functions) =
            unsafe { ((*table).TableSize, (*table).Version, (*table).Anonymous.V1Functions) };
        assert_eq!((size, version), (88, 0x100));
        assert_eq!((size, version), (CLRES_V1_FUNCTION_SIZE, CLRES_VERSION_V1_00));
        assert_eq!(functions.Arbitrate.is_some(), is_quorum_capable, "{name}");
        assert_eq!(functions.Release.is_some(), is_quorum_capable, "{name}");
        assert_eq!(
            call_startup(STARTUP, Some(name), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00).1,
            table,
            "one static table per type"
        );
    }
}

#[test]
fn invalid_resource_ids_are_refused() {
    let (_, table) =
        call_startup(STARTUP, Some("Side Table"), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00);
    // SAFETY: success promises a static table of version 1.
    let functions = unsafe { (*table).Anonymous.V1Functions };
    for id in [0usize, 1 << 40, usize::MAX] {
        let id = id as RESID;
        let mut event: HANDLE = 1 as HANDLE;
        let mut returned = 7;
        // SAFETY: the entry points validate every id; pointers are NULL or ours.
        unsafe {
            assert_eq!(functions.Online.unwrap()(id, &mut event), ERROR_INVALID_HANDLE);
            assert!(event.is_null(), "the event handle is cleared");
            assert_eq!(functions.Online.unwrap()(id, std::ptr::null_mut()), ERROR_INVALID_HANDLE);
            assert_eq!(functions.Offline.unwrap()(id), ERROR_INVALID_HANDLE);
            functions.Terminate.unwrap()(id);
            functions.Close.unwrap()(id);
            assert_eq!(functions.LooksAlive.unwrap()(id), 0);
            assert_eq!(functions.IsAlive.unwrap()(id), 0);
            assert_eq!(functions.Arbitrate.unwrap()(id, None), ERROR_INVALID_HANDLE);
            assert_eq!(functions.Release.unwrap()(id), ERROR_INVALID_HANDLE);
            let null: *mut c_void = std::ptr::null_mut();
            assert_eq!(
                functions.ResourceControl.unwrap()(
                    id,
                    CLUSCTL_RESOURCE_UNKNOWN,
                    null,
                    0,
                    null,
                    0,
                    &mut returned
                ),
                ERROR_INVALID_HANDLE
            );
        }
    }
}

#[test]
fn an_instance_without_host_and_callbacks_works() {
    let (_, table) = call_startup(STARTUP, Some("Chair"), CLRES_VERSION_V1_00, CLRES_VERSION_V1_00);
    // SAFETY: success promises a static table of version 1.
    let functions = unsafe { (*table).Anonymous.V1Functions };
    let name = wide::to_units("a chair");
    let null: *mut c_void = std::ptr::null_mut();
    // SAFETY: the name is NUL-terminated, there is no key, and the other pointers are NULL or ours.
    unsafe {
        assert!(
            functions.Open.unwrap()(std::ptr::null(), null, 1).is_null(),
            "a resource needs a name"
        );
        let id = functions.Open.unwrap()(name.as_ptr(), null, 1);
        assert!(!id.is_null());
        let other = functions.Open.unwrap()(name.as_ptr(), null, 2);
        assert_ne!(id, other, "every instance has a number of its own");
        functions.Close.unwrap()(other);
        assert_eq!(functions.IsAlive.unwrap()(other), 0);
        assert_eq!(functions.Offline.unwrap()(other), ERROR_INVALID_HANDLE);
        let control = functions.ResourceControl.unwrap();
        let mut output = [0u8; 8];
        let mut returned = 0;
        // A short or missing buffer gets the required size; a size without a buffer is refused.
        let class = CLUSCTL_RESOURCE_GET_CLASS_INFO;
        assert_eq!(
            control(id, class, null, 0, output.as_mut_ptr().cast(), 4, &mut returned),
            ERROR_MORE_DATA
        );
        assert_eq!(returned, 8);
        assert_eq!(control(id, class, null, 0, null, 0, &mut returned), ERROR_MORE_DATA);
        assert_eq!(control(id, class, null, 0, null, 8, &mut returned), ERROR_INVALID_PARAMETER);
        assert_eq!(control(id, class, null, 1, null, 0, &mut returned), ERROR_INVALID_PARAMETER);
        assert_eq!(
            control(id, class, null, 0, output.as_mut_ptr().cast(), 8, std::ptr::null_mut()),
            0
        );
        assert_eq!(functions.Online.unwrap()(id, std::ptr::null_mut()), ERROR_IO_PENDING);
        assert_eq!(functions.Offline.unwrap()(id), ERROR_IO_PENDING);
        functions.Terminate.unwrap()(id);
        functions.Close.unwrap()(id);
    }
}

#[test]
fn a_bad_host_table_is_refused() {
    use crate::sys::host::HostTable;
    // SAFETY: NULL is allowed and refused.
    assert_eq!(unsafe { crate::ffi::bind_host(std::ptr::null()) }, ERROR_INVALID_PARAMETER);
    for (size, version, code) in
        [(8, 1, ERROR_INVALID_PARAMETER), (HostTable::EMPTY.size, 0, ERROR_REVISION_MISMATCH)]
    {
        let table = HostTable { size, version, ..HostTable::EMPTY };
        // SAFETY: a table without functions.
        assert_eq!(unsafe { crate::ffi::bind_host(&table) }, code);
    }
}

#[test]
fn open_with_an_unknown_key_fails_and_is_logged() {
    let _guard = STARTUP_LOCK.lock().unwrap();
    let driver =
        crate::ffi::test_driver::TestDriver::startup::<Chair>(&memory_host::TABLE).unwrap();
    let handle = 1_000_000;
    let recorder = CallbackRecorder::new(handle);
    assert_eq!(driver.open("a chair", 0xBAD_0BAD, handle), None);
    assert_eq!(MemoryHost::last_error(), ERROR_INVALID_HANDLE);
    let log = recorder.recorded().log.clone();
    assert!(
        log.iter()
            .any(|(_, line)| line.contains("Open failed: cannot open the key of the resource")),
        "{log:?}"
    );
    CallbackRecorder::unregister(handle);
}
