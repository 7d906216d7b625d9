//! How this library reaches the cluster registry and events.
//!
//! A library calls the functions that Windows has: those of `clusapi.dll` and `kernel32.dll`, or
//! elsewhere those of `libclusapi`, which its monitor has loaded. It exports nothing for that. Only
//! a program into which types are linked, a monitor or a test, binds a table of its own.

use std::cell::Cell;
use std::sync::{PoisonError, RwLock};

pub(crate) use resapi_sys_mock::host::HostClient;
use resapi_sys_mock::host::HostTable;

static HOST: RwLock<Option<HostClient>> = RwLock::new(None);

thread_local! {
    /// The host most recently bound on this thread, which takes precedence, as with the monitor's
    /// callbacks.
    static THREAD_HOST: Cell<Option<HostClient>> = const { Cell::new(None) };
}

/// Binds the host's functions for all resources opened from now on. Returns 0, 87 for NULL or a
/// short table, 1306 for a version that is too old.
///
/// # Safety
/// As [`HostClient::new`]: the host promises that `table` is NULL or a host table, and that its
/// functions stay callable as long as this library is loaded.
pub unsafe fn bind_host(table: *const HostTable) -> u32 {
    // SAFETY: the host's promise, passed on.
    match unsafe { HostClient::new(table) } {
        Ok(bound) => {
            *HOST.write().unwrap_or_else(PoisonError::into_inner) = Some(bound);
            THREAD_HOST.set(Some(bound));
            0
        }
        Err(code) => code,
    }
}

/// The host's functions, if there are any.
pub(crate) fn host() -> Option<HostClient> {
    let bound = THREAD_HOST.get().or(*HOST.read().unwrap_or_else(PoisonError::into_inner));
    bound.or_else(system_host)
}

#[cfg(not(windows))]
use unix::system_host;

/// The functions of `libclusapi`, looked up at run time so that a library builds without it.
#[cfg(not(windows))]
mod unix {
    use core::ffi::{c_char, c_void};
    use std::sync::OnceLock;

    use resapi_sys_mock::host::{HostClient, HostTable};

    /// The handle for all libraries that the process has loaded globally.
    const RTLD_DEFAULT: isize = if cfg!(target_os = "linux") { 0 } else { -2 };

    unsafe extern "C" {
        fn dlsym(library: *mut c_void, name: *const c_char) -> *mut c_void;
    }

    /// A call to a missing function returns ERROR_CALL_NOT_IMPLEMENTED, so Open fails without
    /// `libclusapi`.
    pub(super) fn system_host() -> Option<HostClient> {
        static HOST: OnceLock<Option<HostClient>> = OnceLock::new();
        // SAFETY: `libclusapi` exports these names with the signatures of the table, callable from
        // any thread, and is never unloaded. `WolfdenHostTable` returns NULL or the table of a
        // monitor.
        *HOST.get_or_init(|| unsafe {
            let monitor =
                find::<unsafe extern "system" fn() -> *const HostTable>(c"WolfdenHostTable");
            let monitor = monitor.and_then(|table| HostClient::new(table()).ok());

            HostClient::new(&HostTable {
                ClusterRegOpenKey: find(c"ClusterRegOpenKey"),
                ClusterRegCreateKey: find(c"ClusterRegCreateKey"),
                ClusterRegCloseKey: find(c"ClusterRegCloseKey"),
                ClusterRegQueryValue: find(c"ClusterRegQueryValue"),
                ClusterRegSetValue: find(c"ClusterRegSetValue"),
                ClusterRegDeleteValue: find(c"ClusterRegDeleteValue"),
                ClusterRegEnumValue: find(c"ClusterRegEnumValue"),
                ClusterRegEnumKey: find(c"ClusterRegEnumKey"),
                CreateEvent: find(c"CreateEventW"),
                SetEvent: find(c"SetEvent"),
                CloseEvent: find(c"CloseHandle"),
                SetLastError: find(c"SetLastError"),
                // Those functions consult the call guard themselves.
                GuardCall: None,
                ..monitor.map_or(HostTable::EMPTY, |monitor| *monitor.table())
            })
            .ok()
        })
    }

    /// # Safety
    /// `F` is the type of a pointer to the function of this name.
    unsafe fn find<F: Copy>(name: &core::ffi::CStr) -> Option<F> {
        // SAFETY: the name is NUL-terminated.
        let address = unsafe { dlsym(RTLD_DEFAULT as *mut c_void, name.as_ptr()) };
        if address.is_null() {
            return None;
        }
        // SAFETY: the caller's promise; such a pointer has the size of an address.
        Some(unsafe { std::mem::transmute_copy(&address) })
    }
}

#[cfg(windows)]
use windows::system_host;

/// The system's own functions.
#[cfg(windows)]
mod windows {
    use core::ffi::c_void;

    use resapi_sys_mock::abi::{
        BOOL, DWORD, FILETIME, HANDLE, HKEY, LONG, LPCWSTR, LPWSTR, REGSAM,
    };
    use resapi_sys_mock::host::{HostClient, HostTable};

    #[link(name = "clusapi", kind = "raw-dylib")]
    unsafe extern "system" {
        fn ClusterRegOpenKey(
            key: HKEY,
            sub_key: LPCWSTR,
            access: REGSAM,
            result: *mut HKEY,
        ) -> LONG;
        fn ClusterRegCreateKey(
            key: HKEY,
            sub_key: LPCWSTR,
            options: DWORD,
            access: REGSAM,
            security: *mut c_void,
            result: *mut HKEY,
            disposition: *mut DWORD,
        ) -> LONG;
        fn ClusterRegCloseKey(key: HKEY) -> LONG;
        fn ClusterRegQueryValue(
            key: HKEY,
            name: LPCWSTR,
            kind: *mut DWORD,
            data: *mut u8,
            size: *mut DWORD,
        ) -> LONG;
        fn ClusterRegSetValue(
            key: HKEY,
            name: LPCWSTR,
            kind: DWORD,
            data: *const u8,
            size: DWORD,
        ) -> DWORD;
        fn ClusterRegDeleteValue(key: HKEY, name: LPCWSTR) -> DWORD;
        fn ClusterRegEnumValue(
            key: HKEY,
            index: DWORD,
            name: LPWSTR,
            name_units: *mut DWORD,
            kind: *mut DWORD,
            data: *mut u8,
            size: *mut DWORD,
        ) -> DWORD;
        fn ClusterRegEnumKey(
            key: HKEY,
            index: DWORD,
            name: LPWSTR,
            name_units: *mut DWORD,
            last_write: *mut FILETIME,
        ) -> LONG;
    }

    #[link(name = "kernel32", kind = "raw-dylib")]
    unsafe extern "system" {
        fn CreateEventW(
            security: *mut c_void,
            manual_reset: BOOL,
            initial_state: BOOL,
            name: LPCWSTR,
        ) -> HANDLE;
        fn SetEvent(event: HANDLE) -> BOOL;
        fn CloseHandle(handle: HANDLE) -> BOOL;
        fn SetLastError(code: DWORD);
    }

    static TABLE: HostTable = HostTable {
        ClusterRegOpenKey: Some(ClusterRegOpenKey),
        ClusterRegCreateKey: Some(ClusterRegCreateKey),
        ClusterRegCloseKey: Some(ClusterRegCloseKey),
        ClusterRegQueryValue: Some(ClusterRegQueryValue),
        ClusterRegSetValue: Some(ClusterRegSetValue),
        ClusterRegDeleteValue: Some(ClusterRegDeleteValue),
        ClusterRegEnumValue: Some(ClusterRegEnumValue),
        ClusterRegEnumKey: Some(ClusterRegEnumKey),
        CreateEvent: Some(CreateEventW),
        SetEvent: Some(SetEvent),
        CloseEvent: Some(CloseHandle),
        SetLastError: Some(SetLastError),
        // Only our own monitor has the call guard.
        ..HostTable::EMPTY
    };

    pub(super) fn system_host() -> Option<HostClient> {
        // SAFETY: a static table of functions that Windows promises with these signatures, callable
        // from any thread. Only handles that the monitor or these functions gave us are passed to
        // them.
        unsafe { HostClient::new(&TABLE) }.ok()
    }
}
