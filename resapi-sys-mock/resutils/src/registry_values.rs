//! Values of a key of the cluster registry: reading with a default, writing with a copy for the
//! caller (reference 08.4).

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::memory;
use resapi_sys_mock::export::pointers::{check_non_null, read_bytes, read_string, write_out};
use resapi_sys_mock::exports;
use resapi_sys_mock::{call_trace, wide};
use wolfden_api::codes::win32::*;

use crate::registry_key::Key;

/// Reads an integer value. Returns `default` if it is missing, `ERROR_INVALID_DATA` if it has
/// another type.
fn read_integer<const N: usize>(
    key: HKEY,
    name: &str,
    kind: u32,
    default: [u8; N],
) -> Result<[u8; N], u32> {
    match Key(key).read(name) {
        Err(ERROR_FILE_NOT_FOUND) => Ok(default),
        Err(code) => Err(code),
        Ok((actual_kind, bytes)) if actual_kind == kind => {
            bytes.as_slice().try_into().map_err(|_| ERROR_INVALID_DATA)
        }
        Ok(_) => Err(ERROR_INVALID_DATA),
    }
}

/// Writes a text and replaces the caller's copy, which is NULL or comes from LocalAlloc.
///
/// # Safety
/// The texts are NUL-terminated or NULL, the target is NULL or writable.
unsafe fn set_text(
    key: HKEY,
    name: LPCWSTR,
    kind: u32,
    value: LPCWSTR,
    copy: *mut LPWSTR,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let name = unsafe { read_string(name) }?;
    // SAFETY: as above.
    let value = unsafe { read_string(value) }?;

    Key(key).write(&name, kind, &wide::to_bytes(&value))?;
    if !copy.is_null() {
        // SAFETY: the caller's promise.
        unsafe { memory::replace(copy, memory::alloc_string(&value)?) };
    }
    Ok(())
}

/// Writes bytes and replaces the caller's copy, which is NULL or comes from LocalAlloc.
///
/// # Safety
/// The name is NUL-terminated or NULL, the bytes are readable, the targets are NULL or writable.
unsafe fn set_bytes(
    key: HKEY,
    name: LPCWSTR,
    kind: u32,
    (value, value_size): (*const u8, u32),
    copy: *mut *mut u8,
    size: *mut DWORD,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let name = unsafe { read_string(name) }?;
    // SAFETY: as above.
    let value = unsafe { read_bytes(value, value_size) }?;

    Key(key).write(&name, kind, value)?;
    if !copy.is_null() {
        // SAFETY: the caller's promise.
        unsafe { memory::replace(copy, memory::alloc_bytes(value)?) };
    }
    // SAFETY: the caller's promise.
    unsafe { write_out(size, value.len() as u32) };
    Ok(())
}

exports! {
    EXPORTS;

    fn ResUtilGetSzValue(key: HKEY, name: LPCWSTR) -> Text {
        let name = read_string(name)?;
        let (kind, data) = Key(key).read(&name)?;
        match kind {
            REG_SZ | REG_EXPAND_SZ => {
                let text = wide::decode(&data).ok_or(ERROR_INVALID_DATA)?;
                call_trace::note_value(&name, &text);
                memory::alloc_string(&text)
            }
            // A list is handed out whole, with the NULs in it.
            REG_MULTI_SZ => Ok(memory::alloc_bytes(&data)?.cast()),
            _ => Err(ERROR_INVALID_PARAMETER),
        }
    }

    fn ResUtilGetDwordValue(key: HKEY, name: LPCWSTR, target: *mut DWORD, default: DWORD) -> Code {
        let name = read_string(name)?;
        check_non_null(target)?;
        let bytes = read_integer(key, &name, REG_DWORD, default.to_le_bytes())?;
        write_out(target, u32::from_le_bytes(bytes));
        Ok(())
    }

    fn ResUtilGetQwordValue(key: HKEY, name: LPCWSTR, target: *mut u64, default: u64) -> Code {
        let name = read_string(name)?;
        check_non_null(target)?;
        let bytes = read_integer(key, &name, REG_QWORD, default.to_le_bytes())?;
        write_out(target, u64::from_le_bytes(bytes));
        Ok(())
    }

    fn ResUtilGetBinaryValue(
        key: HKEY,
        name: LPCWSTR,
        target: *mut *mut u8,
        size: *mut DWORD,
    ) -> Code {
        let name = read_string(name)?;
        check_non_null(target)?;
        let (kind, data) = Key(key).read(&name)?;
        // The header defines ResUtilGetMultiSzValue as this function, so accept REG_MULTI_SZ too.
        if !matches!(kind, REG_BINARY | REG_MULTI_SZ) {
            return Err(ERROR_INVALID_PARAMETER);
        }

        write_out(target, memory::alloc_bytes(&data)?);
        write_out(size, data.len() as u32);
        Ok(())
    }

    fn ResUtilSetSzValue(key: HKEY, name: LPCWSTR, value: LPCWSTR, copy: *mut LPWSTR) -> Code {
        set_text(key, name, REG_SZ, value, copy)
    }

    fn ResUtilSetExpandSzValue(
        key: HKEY,
        name: LPCWSTR,
        value: LPCWSTR,
        copy: *mut LPWSTR,
    ) -> Code {
        set_text(key, name, REG_EXPAND_SZ, value, copy)
    }

    fn ResUtilSetDwordValue(key: HKEY, name: LPCWSTR, value: DWORD, copy: *mut DWORD) -> Code {
        Key(key).write(&read_string(name)?, REG_DWORD, &value.to_le_bytes())?;
        write_out(copy, value);
        Ok(())
    }

    fn ResUtilSetQwordValue(key: HKEY, name: LPCWSTR, value: u64, copy: *mut u64) -> Code {
        Key(key).write(&read_string(name)?, REG_QWORD, &value.to_le_bytes())?;
        write_out(copy, value);
        Ok(())
    }

    fn ResUtilSetBinaryValue(
        key: HKEY,
        name: LPCWSTR,
        value: *const u8,
        size: DWORD,
        copy: *mut *mut u8,
        copy_size: *mut DWORD,
    ) -> Code {
        set_bytes(key, name, REG_BINARY, (value, size), copy, copy_size)
    }

    fn ResUtilSetMultiSzValue(
        key: HKEY,
        name: LPCWSTR,
        value: LPCWSTR,
        size: DWORD,
        copy: *mut LPWSTR,
        copy_size: *mut DWORD,
    ) -> Code {
        set_bytes(key, name, REG_MULTI_SZ, (value.cast(), size), copy.cast(), copy_size)
    }

    fn ResUtilSetValueEx(
        key: HKEY,
        name: LPCWSTR,
        kind: DWORD,
        value: *const u8,
        size: DWORD,
        flags: DWORD,
    ) -> Code {
        if flags != 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }
        Key(key).write(&read_string(name)?, kind, read_bytes(value, size)?)
    }

    fn ResUtilsDeleteKeyTree(key: HKEY, name: LPCWSTR, missing_is_an_error: BOOL) -> Code {
        match delete_tree(Key(key), &read_string(name)?) {
            Err(ERROR_FILE_NOT_FOUND) if missing_is_an_error == 0 => Ok(()),
            deleted => deleted,
        }
    }

    fn ResUtilDupString(source: LPCWSTR) -> Text {
        memory::alloc_string(&read_string(source)?)
    }
}

/// Deletes a key and all of its subkeys, children first.
fn delete_tree(key: Key, path: &str) -> Result<(), u32> {
    let subkey = key.open(path)?;
    for sub in subkey.0.subkeys()? {
        delete_tree(subkey.0, &sub)?;
    }
    let path = wide::to_units(path);
    // SAFETY: the text is NUL-terminated; libclusapi checks the handle.
    let status = unsafe { crate::imports::ClusterRegDeleteKey(key.0, path.as_ptr()) };
    crate::registry_key::check_status(status as u32)
}
