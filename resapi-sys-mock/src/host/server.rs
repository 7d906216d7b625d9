//! The host side: from the C functions of [`HostTable`] to a safe trait.
//!
//! This is the only entry point for calls from resource libraries: pointers are checked, text and
//! buffers copied, and panics caught here. An implementation of [`Host`] sees only checked Rust
//! values.

use core::ffi::c_void;
use std::panic::{AssertUnwindSafe, catch_unwind};
use wolfden_api::codes::win32::{
    ERROR_INTERNAL_ERROR, ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER, ERROR_MORE_DATA,
    ERROR_SUCCESS,
};

use super::{HOST_TABLE_VERSION, HostTable};
use crate::abi::{
    BOOL, DWORD, FILETIME, HANDLE, HKEY, LONG, LPCWSTR, LPWSTR, REG_CREATED_NEW_KEY,
    REG_OPENED_EXISTING_KEY, REGSAM,
};
use crate::export::pointers::{read_bytes, read_string, write_out};
use crate::property_list::Description;
use crate::wide;

use super::client::Value;

/// A cluster registry and events, as resource libraries see them.
///
/// Keys and events are handles that the implementation issues and checks; 0 is never valid. Errors
/// are Win32 codes. Methods may be called concurrently from any library thread.
pub trait Host: Send + Sync + 'static {
    /// The one instance of this process: C functions carry no context of their own.
    fn instance() -> &'static Self;
    /// Opens `path` below `key`; an empty path is `key` itself. `ERROR_FILE_NOT_FOUND` if it is
    /// missing, `ERROR_INVALID_HANDLE` for a bad key.
    fn open_key(&self, key: usize, path: &str, access: u32) -> Result<usize, u32>;
    /// Opens `path` below `key`, creates it when missing; the flag says whether it was created.
    fn create_key(&self, key: usize, path: &str, access: u32) -> Result<(usize, bool), u32>;
    /// Closes a key.
    fn close_key(&self, key: usize) -> Result<(), u32>;
    /// Deletes `path` below `key`, unless it has subkeys.
    fn delete_key(&self, _key: usize, _path: &str) -> Result<(), u32> {
        Err(wolfden_api::codes::win32::ERROR_CALL_NOT_IMPLEMENTED)
    }
    /// `libclusapi` has opened a key of its own on the calling thread, or closed one.
    fn note_key(&self, _key: usize, _is_open: bool) {}
    /// Reads a value; the name `""` is the default value. `ERROR_FILE_NOT_FOUND` if it is missing.
    fn query_value(&self, key: usize, name: &str) -> Result<Value, u32>;
    /// Writes a value.
    fn set_value(&self, key: usize, name: &str, value: Value) -> Result<(), u32>;
    /// Deletes a value. `ERROR_FILE_NOT_FOUND` if it is missing.
    fn delete_value(&self, key: usize, name: &str) -> Result<(), u32>;
    /// Name and value at a position. `ERROR_NO_MORE_ITEMS` after the last one.
    fn value_at(&self, key: usize, index: u32) -> Result<(String, Value), u32>;
    /// Name and last write (100 ns since 1601) of the key at a position. `ERROR_NO_MORE_ITEMS`
    /// after the last one.
    fn key_at(&self, key: usize, index: u32) -> Result<(String, u64), u32>;
    /// Makes an event.
    fn create_event(&self, manual_reset: bool, signalled: bool) -> Result<usize, u32>;
    /// Signals an event. `ERROR_INVALID_HANDLE` for an invalid handle.
    fn set_event(&self, event: usize) -> Result<(), u32>;
    /// Closes an event.
    fn close_event(&self, event: usize) -> Result<(), u32>;
    /// Remembers the last error of the calling thread.
    fn set_last_error(&self, code: u32);
    /// The call guard: may a library make this call here? `control` is the code of a control call,
    /// otherwise 0. `Err` is what the call returns.
    fn guard_call(&self, _function: &str, _control: u32) -> Result<(), u32> {
        Ok(())
    }
    /// A token for the resource whose entry point runs on the calling thread; 0 for none.
    fn worker_token(&self) -> u64 {
        0
    }
    /// Marks the calling thread as a worker of the resource that the token identifies.
    fn worker_begins(&self, _token: u64) {}
    /// Clears the calling thread's worker mark.
    fn worker_ends(&self) {}
    /// Path of one of its keys from the root of the cluster registry. `ERROR_INVALID_HANDLE` for an
    /// invalid key.
    fn key_path(&self, _key: usize) -> Result<String, u32> {
        Err(ERROR_INVALID_HANDLE)
    }
    /// Receives the property table behind the control call that runs on the calling thread.
    fn declare_properties(&self, _table: Vec<Description>) {}
    /// The output of a read-only control code, or of [`super::DESCRIBE_RESOURCE`], for the resource
    /// with this id; `""` is the one that `key` belongs to.
    fn query_cluster(
        &self,
        _key: usize,
        _resource: &str,
        _code: u32,
        _input: &[u8],
    ) -> Result<Vec<u8>, u32> {
        Err(wolfden_api::codes::win32::ERROR_CALL_NOT_IMPLEMENTED)
    }
    /// The calling thread has entered this function of the cluster API.
    fn call_begins(&self, _function: &str) {}
    /// The thread's innermost cluster API call is returning `code`. `result` describes its value;
    /// both strings may be empty.
    fn call_ends(&self, _arguments: &str, _code: u32, _result: &str) {}
}

/// The table whose functions call `H::instance()`. Put it into a static before handing it out.
pub const fn table<H: Host>() -> HostTable {
    HostTable {
        size: size_of::<HostTable>() as u32,
        version: HOST_TABLE_VERSION,
        ClusterRegOpenKey: Some(open_key::<H>),
        ClusterRegCreateKey: Some(create_key::<H>),
        ClusterRegCloseKey: Some(close_key::<H>),
        ClusterRegDeleteKey: Some(delete_key::<H>),
        NoteKey: Some(note_key::<H>),
        ClusterRegQueryValue: Some(query_value::<H>),
        ClusterRegSetValue: Some(set_value::<H>),
        ClusterRegDeleteValue: Some(delete_value::<H>),
        ClusterRegEnumValue: Some(value_at::<H>),
        ClusterRegEnumKey: Some(key_at::<H>),
        CreateEvent: Some(create_event::<H>),
        SetEvent: Some(set_event::<H>),
        CloseEvent: Some(close_event::<H>),
        SetLastError: Some(set_last_error::<H>),
        GuardCall: Some(guard_call::<H>),
        WorkerPass: Some(worker_token::<H>),
        WorkerBegins: Some(worker_begins::<H>),
        WorkerEnds: Some(worker_ends::<H>),
        KeyPath: Some(key_path::<H>),
        DeclareProperties: Some(declare_properties::<H>),
        QueryCluster: Some(query_cluster::<H>),
        CallBegins: Some(call_begins::<H>),
        CallEnds: Some(call_ends::<H>),
    }
}

/// Runs the body of one C function: an error becomes its code, a panic becomes
/// `ERROR_INTERNAL_ERROR`.
fn catch_status(body: impl FnOnce() -> Result<(), u32>) -> u32 {
    match catch_unwind(AssertUnwindSafe(body)) {
        Ok(Ok(())) => ERROR_SUCCESS,
        Ok(Err(code)) => code,
        Err(_panic) => ERROR_INTERNAL_ERROR,
    }
}

unsafe extern "system" fn open_key<H: Host>(
    key: HKEY,
    sub_key: LPCWSTR,
    access: REGSAM,
    result: *mut HKEY,
) -> LONG {
    catch_status(|| {
        if result.is_null() {
            return Err(ERROR_INVALID_PARAMETER);
        }
        // SAFETY: the library promised NUL-terminated text or NULL.
        let path = unsafe { read_string(sub_key) }?;
        let opened = H::instance().open_key(key as usize, &path, access)?;
        // SAFETY: checked for NULL above, writable by the library's promise.
        unsafe { write_out(result, opened as HKEY) };
        Ok(())
    }) as LONG
}

unsafe extern "system" fn create_key<H: Host>(
    key: HKEY,
    sub_key: LPCWSTR,
    options: DWORD,
    access: REGSAM,
    _security: *mut c_void,
    result: *mut HKEY,
    disposition: *mut DWORD,
) -> LONG {
    catch_status(|| {
        if result.is_null() || options != 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // SAFETY: the library promised NUL-terminated text or NULL.
        let path = unsafe { read_string(sub_key) }?;
        let (opened, is_new) = H::instance().create_key(key as usize, &path, access)?;

        // SAFETY: `result` was checked, `disposition` may be NULL; both writable by the library's
        // promise.
        unsafe {
            write_out(result, opened as HKEY);
            write_out(
                disposition,
                if is_new { REG_CREATED_NEW_KEY } else { REG_OPENED_EXISTING_KEY },
            );
        }
        Ok(())
    }) as LONG
}

unsafe extern "system" fn close_key<H: Host>(key: HKEY) -> LONG {
    catch_status(|| H::instance().close_key(key as usize)) as LONG
}

unsafe extern "system" fn delete_key<H: Host>(key: HKEY, sub_key: LPCWSTR) -> LONG {
    // SAFETY: the library promised NUL-terminated text or NULL.
    catch_status(|| H::instance().delete_key(key as usize, &unsafe { read_string(sub_key) }?))
        as LONG
}

unsafe extern "system" fn note_key<H: Host>(key: HKEY, is_open: BOOL) {
    let _ = catch_unwind(AssertUnwindSafe(|| H::instance().note_key(key as usize, is_open != 0)));
}

unsafe extern "system" fn query_value<H: Host>(
    key: HKEY,
    name: LPCWSTR,
    kind: *mut DWORD,
    data: *mut u8,
    size: *mut DWORD,
) -> LONG {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated text or NULL, which names the default value.
        let name = unsafe { wide::read(name) }.unwrap_or_default();
        let value = H::instance().query_value(key as usize, &name)?;
        // SAFETY: the pointers are NULL or writable, `data` for `*size` bytes, by the library's
        // promise.
        unsafe { write_value(&value, kind, data, size) }
    }) as LONG
}

unsafe extern "system" fn set_value<H: Host>(
    key: HKEY,
    name: LPCWSTR,
    kind: DWORD,
    data: *const u8,
    size: DWORD,
) -> DWORD {
    catch_status(|| {
        if data.is_null() && size > 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // SAFETY: the library promised NUL-terminated text or NULL, which names the default value.
        let name = unsafe { wide::read(name) }.unwrap_or_default();
        let data = if size == 0 {
            Vec::new()
        } else {
            // SAFETY: not NULL, and `size` bytes long by the library's promise.
            unsafe { std::slice::from_raw_parts(data, size as usize) }.to_vec()
        };
        H::instance().set_value(key as usize, &name, Value { kind, data })
    })
}

unsafe extern "system" fn delete_value<H: Host>(key: HKEY, name: LPCWSTR) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated text or NULL, which names the default value.
        let name = unsafe { wide::read(name) }.unwrap_or_default();
        H::instance().delete_value(key as usize, &name)
    })
}

unsafe extern "system" fn value_at<H: Host>(
    key: HKEY,
    index: DWORD,
    name: LPWSTR,
    name_units: *mut DWORD,
    kind: *mut DWORD,
    data: *mut u8,
    size: *mut DWORD,
) -> DWORD {
    catch_status(|| {
        let (value_name, value) = H::instance().value_at(key as usize, index)?;
        // SAFETY: the pointers are NULL or writable for the sizes beside them, by the library's
        // promise.
        unsafe {
            write_name(&value_name, name, name_units)?;
            write_value(&value, kind, data, size)
        }
    })
}

unsafe extern "system" fn key_at<H: Host>(
    key: HKEY,
    index: DWORD,
    name: LPWSTR,
    name_units: *mut DWORD,
    last_write: *mut FILETIME,
) -> LONG {
    catch_status(|| {
        let (key_name, write_time) = H::instance().key_at(key as usize, index)?;
        // SAFETY: the pointers are NULL or writable for the sizes beside them, by the library's
        // promise.
        unsafe {
            write_name(&key_name, name, name_units)?;
            write_out(last_write, write_time.into());
        }
        Ok(())
    }) as LONG
}

unsafe extern "system" fn create_event<H: Host>(
    _security: *mut c_void,
    manual_reset: BOOL,
    initial_state: BOOL,
    _name: LPCWSTR,
) -> HANDLE {
    let mut event = 0;
    let code = catch_status(|| {
        event = H::instance().create_event(manual_reset != 0, initial_state != 0)?;
        Ok(())
    });
    set_error_on_failure::<H>(code);
    event as HANDLE
}

unsafe extern "system" fn set_event<H: Host>(event: HANDLE) -> BOOL {
    let code = catch_status(|| H::instance().set_event(event as usize));
    set_error_on_failure::<H>(code);
    BOOL::from(code == ERROR_SUCCESS)
}

unsafe extern "system" fn close_event<H: Host>(event: HANDLE) -> BOOL {
    let code = catch_status(|| H::instance().close_event(event as usize));
    set_error_on_failure::<H>(code);
    BOOL::from(code == ERROR_SUCCESS)
}

unsafe extern "system" fn set_last_error<H: Host>(code: DWORD) {
    catch_status(|| {
        H::instance().set_last_error(code);
        Ok(())
    });
}

/// Sets the last error if `code` is a failure, for functions that return only NULL or FALSE.
fn set_error_on_failure<H: Host>(code: u32) {
    if code != ERROR_SUCCESS {
        catch_status(|| {
            H::instance().set_last_error(code);
            Ok(())
        });
    }
}

/// Copies a name with its NUL. `units` is the capacity on entry, the length without the NUL on
/// return.
///
/// # Safety
/// `units` is NULL or readable and writable; `name` has room for `*units` units.
unsafe fn write_name(value: &str, name: LPWSTR, units: *mut DWORD) -> Result<(), u32> {
    if name.is_null() || units.is_null() {
        return Err(ERROR_INVALID_PARAMETER);
    }

    let text = wide::to_units(value);
    // SAFETY: not NULL; readable and writable by the caller's promise.
    let capacity = unsafe { units.read_unaligned() };
    // SAFETY: as above.
    unsafe { units.write_unaligned(text.len() as u32 - 1) };
    if (capacity as usize) < text.len() {
        return Err(ERROR_MORE_DATA);
    }

    // SAFETY: `name` holds `capacity` units, and `text` is not longer.
    unsafe { std::ptr::copy_nonoverlapping(text.as_ptr(), name, text.len()) };
    Ok(())
}

/// Copies a value. Without a buffer only type and size are reported; a short buffer gives
/// `ERROR_MORE_DATA` with the size needed.
///
/// # Safety
/// Each pointer is NULL or writable; `data` has room for `*size` bytes.
unsafe fn write_value(
    value: &Value,
    kind: *mut DWORD,
    data: *mut u8,
    size: *mut DWORD,
) -> Result<(), u32> {
    let length = u32::try_from(value.data.len()).map_err(|_| ERROR_INTERNAL_ERROR)?;
    // SAFETY: NULL or writable by the caller's promise.
    unsafe { write_out(kind, value.kind) };
    if size.is_null() {
        return if data.is_null() { Ok(()) } else { Err(ERROR_INVALID_PARAMETER) };
    }

    // SAFETY: not NULL; readable and writable by the caller's promise.
    let capacity = unsafe { size.read_unaligned() };
    // SAFETY: as above.
    unsafe { write_out(size, length) };

    if data.is_null() {
        return Ok(());
    }
    if capacity < length {
        return Err(ERROR_MORE_DATA);
    }
    // SAFETY: `data` holds `capacity` bytes by the caller's promise, and the value is not longer.
    unsafe { std::ptr::copy_nonoverlapping(value.data.as_ptr(), data, value.data.len()) };
    Ok(())
}

unsafe extern "system" fn guard_call<H: Host>(function: LPCWSTR, control: DWORD) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated text or NULL.
        let function = unsafe { read_string(function) }?;
        H::instance().guard_call(&function, control)
    })
}

unsafe extern "system" fn worker_token<H: Host>() -> u64 {
    catch_unwind(AssertUnwindSafe(|| H::instance().worker_token())).unwrap_or(0)
}

unsafe extern "system" fn worker_begins<H: Host>(token: u64) {
    // On a panic the worker is treated as any other thread, which only changes a label in messages.
    let _ = catch_unwind(AssertUnwindSafe(|| H::instance().worker_begins(token)));
}

unsafe extern "system" fn worker_ends<H: Host>() {
    let _ = catch_unwind(AssertUnwindSafe(|| H::instance().worker_ends()));
}

unsafe extern "system" fn key_path<H: Host>(key: HKEY, path: LPWSTR, units: *mut DWORD) -> LONG {
    catch_status(|| {
        let key_path = H::instance().key_path(key as usize)?;
        // SAFETY: the library promised a buffer of `*units` characters, or NULL.
        unsafe { write_name(&key_path, path, units) }
    }) as LONG
}

unsafe extern "system" fn declare_properties<H: Host>(list: *const u8, size: DWORD) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised `size` bytes, or NULL.
        let list = unsafe { read_bytes(list, size) }?;
        H::instance().declare_properties(Description::decode(list));
        Ok(())
    })
}

unsafe extern "system" fn query_cluster<H: Host>(
    key: HKEY,
    resource: LPCWSTR,
    code: DWORD,
    input: *const u8,
    input_size: DWORD,
    output: *mut u8,
    size: *mut DWORD,
) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated text and `input_size` bytes, or NULL.
        let resource = unsafe { read_string(resource) }?;
        // SAFETY: as above.
        let input = unsafe { read_bytes(input, input_size) }?;

        let data = H::instance().query_cluster(key as usize, &resource, code, input)?;
        // SAFETY: the pointers are NULL or writable, `output` for `*size` bytes, by the library's
        // promise.
        unsafe { write_value(&Value { kind: 0, data }, std::ptr::null_mut(), output, size) }
    })
}

unsafe extern "system" fn call_begins<H: Host>(function: LPCWSTR) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated text or NULL.
        H::instance().call_begins(&unsafe { wide::read(function) }.unwrap_or_default());
        Ok(())
    })
}

unsafe extern "system" fn call_ends<H: Host>(
    arguments: LPCWSTR,
    code: DWORD,
    result: LPCWSTR,
) -> DWORD {
    catch_status(|| {
        // SAFETY: the library promised NUL-terminated texts or NULL.
        let arguments = unsafe { wide::read(arguments) }.unwrap_or_default();
        // SAFETY: as above.
        let result = unsafe { wide::read(result) }.unwrap_or_default();
        H::instance().call_ends(&arguments, code, &result);
        Ok(())
    })
}
