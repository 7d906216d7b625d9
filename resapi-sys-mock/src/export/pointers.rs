//! Reading and writing through the caller's pointers (reference 08.3).
//!
//! NULL is always checked; the function used determines whether it is allowed. Everything is read
//! and written unaligned, because callers point into packed buffers.

use wolfden_api::codes::win32::{ERROR_INVALID_PARAMETER, ERROR_MORE_DATA};

use crate::abi::{DWORD, LPCWSTR, LPWSTR};
use crate::{call_trace, wide};

/// A required string; NULL gives `ERROR_INVALID_PARAMETER`.
///
/// # Safety
/// NULL, or NUL-terminated UTF-16.
pub unsafe fn read_string(pointer: LPCWSTR) -> Result<String, u32> {
    // SAFETY: the caller's promise.
    unsafe { wide::read(pointer) }
        .inspect(|text| call_trace::note_argument(text))
        .ok_or(ERROR_INVALID_PARAMETER)
}

/// An optional string; NULL is empty.
///
/// # Safety
/// As [`read_string`].
pub unsafe fn read_optional_string(pointer: LPCWSTR) -> String {
    // SAFETY: the caller's promise.
    unsafe { wide::read(pointer) }.unwrap_or_default()
}

/// A required number or structure; NULL gives `ERROR_INVALID_PARAMETER`.
///
/// # Safety
/// NULL, or readable.
pub unsafe fn read_in<T: Copy>(pointer: *const T) -> Result<T, u32> {
    if pointer.is_null() {
        return Err(ERROR_INVALID_PARAMETER);
    }
    // SAFETY: not NULL, and readable as the caller promised.
    Ok(unsafe { pointer.read_unaligned() })
}

/// Writes, unless the pointer is NULL.
///
/// # Safety
/// NULL, or writable.
pub unsafe fn write_out<T>(pointer: *mut T, value: T) {
    if !pointer.is_null() {
        // SAFETY: not NULL, and writable as the caller promised.
        unsafe { pointer.write_unaligned(value) };
    }
}

/// Returns `ERROR_INVALID_PARAMETER` for NULL.
pub fn check_non_null<T>(pointer: *const T) -> Result<(), u32> {
    if pointer.is_null() { Err(ERROR_INVALID_PARAMETER) } else { Ok(()) }
}

/// A byte slice; NULL gives `ERROR_INVALID_PARAMETER` unless `count` is 0.
///
/// # Safety
/// NULL, or readable for `count` bytes.
pub unsafe fn read_bytes<'a>(pointer: *const u8, count: u32) -> Result<&'a [u8], u32> {
    if count == 0 {
        return Ok(&[]);
    }
    check_non_null(pointer)?;
    // SAFETY: not NULL, and readable for `count` bytes as the caller promised; bytes have no
    // alignment.
    Ok(unsafe { std::slice::from_raw_parts(pointer, count as usize) })
}

/// Copies an array; NULL gives `ERROR_INVALID_PARAMETER` unless `count` is 0.
///
/// # Safety
/// NULL, or readable for `count` values.
pub unsafe fn read_array<T: Copy>(pointer: *const T, count: u32) -> Result<Vec<T>, u32> {
    if count == 0 {
        return Ok(Vec::new());
    }
    check_non_null(pointer)?;
    // SAFETY: each index is below `count`, for which the caller promised readability.
    Ok((0..count as usize).map(|index| unsafe { pointer.add(index).read_unaligned() }).collect())
}

/// Writes a string to a buffer. `*units` gives the capacity in characters, including the NUL, and
/// receives the length without it. Returns `ERROR_MORE_DATA` if the buffer is too small. With no
/// buffer, only the length is reported, if `units` is given. A buffer without `units` gives
/// `ERROR_INVALID_PARAMETER`.
///
/// # Safety
/// `buffer` is NULL or writable for `*units` characters, `units` is NULL or readable and writable.
pub unsafe fn write_string(buffer: LPWSTR, units: *mut DWORD, text: &str) -> Result<(), u32> {
    if units.is_null() {
        return if buffer.is_null() { Ok(()) } else { Err(ERROR_INVALID_PARAMETER) };
    }

    let text = wide::to_units(text);
    // SAFETY: not NULL, and readable as the caller promised.
    let capacity = unsafe { units.read_unaligned() } as usize;
    // SAFETY: not NULL, and writable as the caller promised.
    unsafe { units.write_unaligned((text.len() - 1) as DWORD) };

    if buffer.is_null() {
        return Ok(());
    }
    if capacity < text.len() {
        return Err(ERROR_MORE_DATA);
    }
    // SAFETY: the buffer holds `capacity` characters, and the text is not longer.
    unsafe { copy(text.as_ptr().cast(), buffer.cast(), text.len() * 2) };
    Ok(())
}

/// Writes bytes to a buffer of `capacity` bytes; `returned` receives their count. Returns
/// `ERROR_MORE_DATA` if the buffer is too small, or missing when there is data.
///
/// # Safety
/// `buffer` is NULL or writable for `capacity` bytes, `returned` is NULL or writable.
pub unsafe fn write_bytes(
    buffer: *mut u8,
    capacity: u32,
    returned: *mut DWORD,
    bytes: &[u8],
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    unsafe { write_out(returned, bytes.len() as DWORD) };
    if bytes.is_empty() {
        return Ok(());
    }
    if buffer.is_null() || (capacity as usize) < bytes.len() {
        return Err(ERROR_MORE_DATA);
    }
    // SAFETY: the buffer holds `capacity` bytes, and the data is not longer.
    unsafe { copy(bytes.as_ptr(), buffer, bytes.len()) };
    Ok(())
}

/// Writes a registry value. `*size` gives the capacity in bytes and receives the value's size. With
/// no buffer, only the size is reported. A buffer without `size` gives `ERROR_INVALID_PARAMETER`,
/// and one that is too small gives `ERROR_MORE_DATA`.
///
/// # Safety
/// `buffer` is NULL or writable for `*size` bytes, `size` is NULL or readable and writable.
pub unsafe fn write_value(buffer: *mut u8, size: *mut DWORD, bytes: &[u8]) -> Result<(), u32> {
    if size.is_null() {
        return if buffer.is_null() { Ok(()) } else { Err(ERROR_INVALID_PARAMETER) };
    }

    // SAFETY: not NULL, and readable as the caller promised.
    let capacity = unsafe { size.read_unaligned() };
    // SAFETY: not NULL, and writable as the caller promised.
    unsafe { size.write_unaligned(bytes.len() as DWORD) };

    if buffer.is_null() {
        return Ok(());
    }
    if (capacity as usize) < bytes.len() {
        return Err(ERROR_MORE_DATA);
    }
    // SAFETY: the buffer holds `capacity` bytes, and the data is not longer.
    unsafe { copy(bytes.as_ptr(), buffer, bytes.len()) };
    Ok(())
}

/// Copies bytes.
///
/// # Safety
/// `from` is readable and `to` writable for `count` bytes, and they do not overlap.
unsafe fn copy(from: *const u8, to: *mut u8, count: usize) {
    // SAFETY: the caller's promise.
    unsafe { std::ptr::copy_nonoverlapping(from, to, count) };
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_text(
        buffer: Option<usize>,
        capacity: Option<u32>,
        expected: Result<(), u32>,
        expected_units: u32,
        expected_text: &str,
    ) {
        let mut storage = [0xFFFF_u16; 16];
        let mut units = capacity.unwrap_or(99);
        let buffer = buffer.map_or(std::ptr::null_mut(), |_| storage.as_mut_ptr());
        let counter = if capacity.is_some() { &raw mut units } else { std::ptr::null_mut() };
        // SAFETY: both are NULL or our own, and large enough.
        let result = unsafe { write_string(buffer, counter, "abc") };
        assert_eq!((result, units), (expected, expected_units));
        let actual_text = storage
            .iter()
            .position(|unit| *unit == 0)
            .map(|end| String::from_utf16_lossy(&storage[..end]));
        assert_eq!(actual_text.unwrap_or_default(), expected_text);
    }

    #[test]
    fn write_string_reports_length_and_short_buffers() {
        check_text(Some(0), Some(4), Ok(()), 3, "abc");
        check_text(Some(0), Some(16), Ok(()), 3, "abc");
        check_text(Some(0), Some(3), Err(ERROR_MORE_DATA), 3, "");
        check_text(Some(0), Some(0), Err(ERROR_MORE_DATA), 3, "");
        check_text(None, Some(0), Ok(()), 3, "");
        check_text(None, Some(9), Ok(()), 3, "");
        check_text(None, None, Ok(()), 99, "");
        check_text(Some(0), None, Err(ERROR_INVALID_PARAMETER), 99, "");
    }

    #[test]
    fn write_bytes_reports_size_and_short_buffers() {
        let check = |capacity: Option<u32>, bytes: &[u8], expected: Result<(), u32>| {
            let mut storage = [0_u8; 8];
            let mut returned = 99;
            let buffer = capacity.map_or(std::ptr::null_mut(), |_| storage.as_mut_ptr());
            // SAFETY: NULL or our own, and large enough.
            let result =
                unsafe { write_bytes(buffer, capacity.unwrap_or(0), &mut returned, bytes) };
            assert_eq!((result, returned), (expected, bytes.len() as u32));
            if result.is_ok() {
                assert_eq!(&storage[..bytes.len()], bytes);
            }
        };
        check(Some(3), &[1, 2, 3], Ok(()));
        check(Some(2), &[1, 2, 3], Err(ERROR_MORE_DATA));
        check(None, &[1], Err(ERROR_MORE_DATA));
        check(None, &[], Ok(()));
    }
}
