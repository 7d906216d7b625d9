//! Property lists: finding one property by name, and parsing one entry after the other.
//!
//! The `ResUtilFind...` functions return copies allocated with LocalAlloc. They fail with
//! `ERROR_INVALID_DATA` for a malformed list, and `ERROR_FILE_NOT_FOUND` for a missing property.
//! The `ResUtilGet...` functions parse one entry, advance the list and check the value's range.

use core::ffi::c_void;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::memory;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_bytes, read_in, read_string, write_out,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::property_list::{self, Format};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;

/// Header of an entry: syntax and length.
const HEADER_BYTES: usize = 8;

/// The bytes of a property's first value, which must be of this format.
///
/// # Safety
/// The list is NULL or readable for `size` bytes, the name is NULL or NUL-terminated.
unsafe fn find(
    list: *const c_void,
    size: u32,
    name: LPCWSTR,
    formats: &[Format],
) -> Result<Vec<u8>, u32> {
    // SAFETY: the caller's promise.
    let name = unsafe { read_string(name) }?;
    // SAFETY: as above.
    let list = unsafe { read_bytes(list.cast(), size) }.map_err(|_| ERROR_INVALID_DATA)?;

    let parsed = property_list::parse(list).map_err(|error| error.win32())?;
    let property = property_list::find(&parsed, &name).ok_or(ERROR_FILE_NOT_FOUND)?;
    let entry = property.first();
    if !formats.iter().any(|format| format.list_value() == entry.syntax) {
        return Err(ERROR_INVALID_DATA);
    }
    Ok(entry.data.to_vec())
}

/// Converts a slice of exactly `N` bytes; any other length is `ERROR_INVALID_DATA`.
fn to_array<const N: usize>(bytes: &[u8]) -> Result<[u8; N], u32> {
    bytes.try_into().map_err(|_| ERROR_INVALID_DATA)
}

/// Finds a string property and writes an allocated copy to `target`.
///
/// # Safety
/// As [`find`]; `target` is NULL or writable.
unsafe fn find_text(
    list: *const c_void,
    size: u32,
    name: LPCWSTR,
    formats: &[Format],
    target: *mut LPWSTR,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let data = unsafe { find(list, size, name, formats) }?;
    if !target.is_null() {
        let copy = memory::alloc_string(&wide::decode(&data).ok_or(ERROR_INVALID_DATA)?)?;
        // SAFETY: the caller's promise.
        unsafe { write_out(target, copy) };
    }
    Ok(())
}

/// Finds a property and writes an allocated copy of its bytes to `target`.
///
/// # Safety
/// As [`find`]; both targets are NULL or writable.
unsafe fn find_bytes(
    list: *const c_void,
    size: u32,
    name: LPCWSTR,
    formats: &[Format],
    target: *mut *mut u8,
    length: *mut DWORD,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let data = unsafe { find(list, size, name, formats) }?;
    // SAFETY: the caller's promise.
    unsafe { write_out(length, data.len() as u32) };
    if !target.is_null() {
        let copy = memory::alloc_bytes(&data)?;
        // SAFETY: the caller's promise.
        unsafe { write_out(target, copy) };
    }
    Ok(())
}

exports! {
    FIND_EXPORTS;

    fn ResUtilFindSzProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut LPWSTR,
    ) -> Code {
        find_text(list, size, name, &[Format::Sz, Format::ExpandSz, Format::ExpandedSz], target)
    }

    fn ResUtilFindExpandSzProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut LPWSTR,
    ) -> Code {
        find_text(list, size, name, &[Format::ExpandSz], target)
    }

    fn ResUtilFindExpandedSzProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut LPWSTR,
    ) -> Code {
        find_text(list, size, name, &[Format::ExpandedSz], target)
    }

    fn ResUtilFindDwordProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut DWORD,
    ) -> Code {
        let value = find(list, size, name, &[Format::Dword])?;
        write_out(target, u32::from_le_bytes(to_array(&value)?));
        Ok(())
    }

    fn ResUtilFindLongProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut LONG,
    ) -> Code {
        let value = find(list, size, name, &[Format::Long])?;
        write_out(target, i32::from_le_bytes(to_array(&value)?));
        Ok(())
    }

    fn ResUtilFindULargeIntegerProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut u64,
    ) -> Code {
        let value = find(list, size, name, &[Format::ULargeInteger])?;
        write_out(target, u64::from_le_bytes(to_array(&value)?));
        Ok(())
    }

    fn ResUtilFindFileTimeProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut FILETIME,
    ) -> Code {
        let value = find(list, size, name, &[Format::FileTime])?;
        write_out(target, FILETIME::from(u64::from_le_bytes(to_array(&value)?)));
        Ok(())
    }

    fn ResUtilFindBinaryProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut *mut u8,
        length: *mut DWORD,
    ) -> Code {
        find_bytes(list, size, name, &[Format::Binary], target, length)
    }

    fn ResUtilFindMultiSzProperty(
        list: *const c_void,
        size: DWORD,
        name: LPCWSTR,
        target: *mut LPWSTR,
        length: *mut DWORD,
    ) -> Code {
        find_bytes(list, size, name, &[Format::MultiSz], target.cast(), length)
    }
}

/// Returns the data of the entry at `value`, which must have this format, and advances the list
/// past it.
///
/// # Safety
/// `value` is NULL or readable for `*remaining` bytes; the list's pointer and size are NULL or
/// readable and writable.
unsafe fn take_entry<'a>(
    value: *const u8,
    format: Format,
    list: *mut *mut u8,
    remaining: *mut DWORD,
) -> Result<&'a [u8], u32> {
    check_non_null(value)?;
    // SAFETY: the caller's promise.
    let available = unsafe { read_in(remaining) }?;
    if (available as usize) < HEADER_BYTES {
        return Err(ERROR_INVALID_DATA);
    }

    // SAFETY: the caller promised `available` bytes, of which the header is the first part.
    let syntax = unsafe { read_in(value.cast::<u32>()) }?;
    // SAFETY: as above.
    let length = unsafe { read_in(value.add(4).cast::<u32>()) }?;
    let padded = (length as usize).checked_next_multiple_of(4).ok_or(ERROR_INVALID_DATA)?;
    let entry_size = HEADER_BYTES.checked_add(padded).ok_or(ERROR_INVALID_DATA)?;
    if syntax != format.list_value() || HEADER_BYTES + length as usize > available as usize {
        return Err(ERROR_INVALID_DATA);
    }

    // SAFETY: the data ends within the `available` bytes.
    let data = unsafe { read_bytes(value.add(HEADER_BYTES), length) }?;
    let entry_size = entry_size.min(available as usize);
    // SAFETY: the caller's promise; the new place is within the list or at its end.
    unsafe {
        if !list.is_null() {
            write_out(list, read_in(list)?.add(entry_size));
        }
        write_out(remaining, available - entry_size as u32);
    }
    Ok(data)
}

exports! {
    PARSE_EXPORTS;

    fn ResUtilGetSzProperty(
        target: *mut LPWSTR,
        value: *const CLUSPROP_SZ,
        _old: LPCWSTR,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::Sz, list, remaining)?;
        write_out(target, memory::alloc_string(&wide::decode(data).ok_or(ERROR_INVALID_DATA)?)?);
        Ok(())
    }

    fn ResUtilGetMultiSzProperty(
        target: *mut LPWSTR,
        length: *mut DWORD,
        value: *const CLUSPROP_SZ,
        _old: LPCWSTR,
        _old_size: DWORD,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::MultiSz, list, remaining)?;
        write_out(target.cast::<*mut u8>(), memory::alloc_bytes(data)?);
        write_out(length, data.len() as u32);
        Ok(())
    }

    fn ResUtilGetBinaryProperty(
        target: *mut *mut u8,
        length: *mut DWORD,
        value: *const CLUSPROP_BINARY,
        _old: *const u8,
        _old_size: DWORD,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::Binary, list, remaining)?;
        write_out(target, memory::alloc_bytes(data)?);
        write_out(length, data.len() as u32);
        Ok(())
    }

    fn ResUtilGetDwordProperty(
        target: *mut DWORD,
        value: *const CLUSPROP_DWORD,
        _old: DWORD,
        min: DWORD,
        max: DWORD,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::Dword, list, remaining)?;
        let parsed_value = u32::from_le_bytes(to_array(data)?);
        // Equal limits stand for "no range".
        if min != max && !(min..=max).contains(&parsed_value) {
            return Err(ERROR_INVALID_PARAMETER);
        }
        write_out(target, parsed_value);
        Ok(())
    }

    fn ResUtilGetLongProperty(
        target: *mut LONG,
        value: *const CLUSPROP_LONG,
        _old: LONG,
        min: LONG,
        max: LONG,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::Long, list, remaining)?;
        let parsed_value = i32::from_le_bytes(to_array(data)?);
        if min != max && !(min..=max).contains(&parsed_value) {
            return Err(ERROR_INVALID_PARAMETER);
        }
        write_out(target, parsed_value);
        Ok(())
    }

    fn ResUtilGetFileTimeProperty(
        target: *mut FILETIME,
        value: *const CLUSPROP_FILETIME,
        _old: FILETIME,
        min: FILETIME,
        max: FILETIME,
        list: *mut *mut u8,
        remaining: *mut DWORD,
    ) -> Code {
        check_non_null(target)?;
        let data = take_entry(value.cast(), Format::FileTime, list, remaining)?;
        let parsed_value = u64::from_le_bytes(to_array(data)?);
        if u64::from(min) != u64::from(max)
            && !(u64::from(min)..=u64::from(max)).contains(&parsed_value)
        {
            return Err(ERROR_INVALID_PARAMETER);
        }
        write_out(target, FILETIME::from(parsed_value));
        Ok(())
    }
}
