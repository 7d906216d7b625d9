//! The caller side: safe calls through a [`HostTable`].
//!
//! A [`HostClient`] is made once, when the table arrives. Its methods convert text and buffers and
//! turn a missing function into `ERROR_CALL_NOT_IMPLEMENTED`, so that a library works with a host
//! that offers less.

use wolfden_api::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_GEN_FAILURE, ERROR_INVALID_PARAMETER, ERROR_MORE_DATA,
    ERROR_NOT_ENOUGH_MEMORY, ERROR_REVISION_MISMATCH, ERROR_SUCCESS,
};

use super::{HOST_TABLE_V1_BYTES, HostTable};
use crate::abi::{HANDLE, HKEY};
use crate::property_list::Description;
use crate::wide;

/// Type and bytes of a registry value, as stored: text is UTF-16LE with its NUL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Value {
    /// `REG_*`.
    pub kind: u32,
    pub data: Vec<u8>,
}

/// Largest value read, in bytes; a longer one is refused with `ERROR_NOT_ENOUGH_MEMORY`.
const VALUE_MAX_BYTES: u32 = 16 * 1024 * 1024;
/// Longest name read, in UTF-16 units with the NUL: value names have 16383 at most.
const NAME_MAX_UNITS: usize = 16 * 1024;
/// The initial size of a query's output buffer, large enough that most queries need no retry.
const QUERY_BYTES: u32 = 4096;
/// Maximum attempts to read a value that keeps growing.
const MAX_READ_ATTEMPTS: usize = 8;

/// A host's functions, checked once and safe to call from any thread.
#[derive(Clone, Copy, Debug)]
pub struct HostClient {
    table: HostTable,
}

impl HostClient {
    /// Copies the functions from a table. Functions beyond the end of an older table are treated as
    /// missing. Fails with `ERROR_INVALID_PARAMETER` if the table is NULL or shorter than any
    /// version, and with `ERROR_REVISION_MISMATCH` for version 0.
    ///
    /// # Safety
    /// The host promises that `table` is NULL or points to a table of `size` bytes whose functions
    /// have the signatures of [`HostTable`], may be called from any thread, check the handles they
    /// are given, and stay callable as long as this library is loaded.
    pub unsafe fn new(table: *const HostTable) -> Result<Self, u32> {
        if table.is_null() {
            return Err(ERROR_INVALID_PARAMETER);
        }

        // SAFETY: not NULL; size and version are the first eight bytes of every table.
        let size = unsafe { (*table).size };
        // SAFETY: as above.
        let version = unsafe { (*table).version };
        if version == 0 {
            return Err(ERROR_REVISION_MISMATCH);
        }
        if (size as usize) < HOST_TABLE_V1_BYTES {
            return Err(ERROR_INVALID_PARAMETER);
        }

        let mut copy = HostTable::EMPTY;
        // Round down to a multiple of the pointer size.
        let bytes =
            (size as usize).min(size_of::<HostTable>()) / size_of::<usize>() * size_of::<usize>();
        // SAFETY: the host promised `size` bytes; versions only append, so the first bytes mean the
        // same in all of them, and a function pointer that is not there stays NULL.
        unsafe {
            std::ptr::copy_nonoverlapping(table.cast::<u8>(), (&raw mut copy).cast::<u8>(), bytes)
        };
        Ok(Self { table: copy })
    }

    /// The functions, for passing them on.
    pub fn table(&self) -> &HostTable {
        &self.table
    }

    /// Opens a subkey.
    pub fn open_key(&self, key: usize, path: &str, access: u32) -> Result<usize, u32> {
        let function = self.table.ClusterRegOpenKey.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let path = wide::to_units(path);
        let mut opened: HKEY = std::ptr::null_mut();
        // SAFETY: signature and thread safety by the promise of `new`; text is NUL-terminated,
        // `opened` is ours.
        check_status(unsafe { function(key as HKEY, path.as_ptr(), access, &mut opened) } as u32)?;
        Ok(opened as usize)
    }

    /// Opens a subkey, creating any missing levels.
    pub fn create_key(&self, key: usize, path: &str, access: u32) -> Result<usize, u32> {
        let function = self.table.ClusterRegCreateKey.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let path = wide::to_units(path);
        let mut opened: HKEY = std::ptr::null_mut();
        let no_security = std::ptr::null_mut();
        let no_disposition = std::ptr::null_mut();

        // SAFETY: as in `open_key`; the two NULLs are allowed.
        let code = unsafe {
            function(
                key as HKEY,
                path.as_ptr(),
                0,
                access,
                no_security,
                &mut opened,
                no_disposition,
            )
        };
        check_status(code as u32)?;
        Ok(opened as usize)
    }

    /// Closes a key.
    pub fn close_key(&self, key: usize) -> Result<(), u32> {
        let function = self.table.ClusterRegCloseKey.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        // SAFETY: by the promise of `new` the host checks the handle.
        check_status(unsafe { function(key as HKEY) } as u32)
    }

    /// Deletes a subkey, which must not have subkeys.
    pub fn delete_key(&self, key: usize, path: &str) -> Result<(), u32> {
        let function = self.table.ClusterRegDeleteKey.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let path = wide::to_units(path);
        // SAFETY: by the promise of `new`; text is NUL-terminated.
        check_status(unsafe { function(key as HKEY, path.as_ptr()) } as u32)
    }

    /// Tells the host that a key which is not its own was opened or closed. The host may ignore
    /// this.
    pub fn note_key(&self, key: usize, is_open: bool) {
        if let Some(function) = self.table.NoteKey {
            // SAFETY: by the promise of `new`; the host only remembers the number.
            unsafe { function(key as HKEY, is_open.into()) }
        }
    }

    /// Reads a value. `ERROR_FILE_NOT_FOUND` if it is missing.
    pub fn query_value(&self, key: usize, name: &str) -> Result<Value, u32> {
        let function = self.table.ClusterRegQueryValue.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let name = wide::to_units(name);
        read_with_retry(|kind, data, size| {
            // SAFETY: by the promise of `new`; `data` has room for `*size` bytes.
            (unsafe { function(key as HKEY, name.as_ptr(), kind, data, size) }) as u32
        })
    }

    /// Writes a value.
    pub fn set_value(&self, key: usize, name: &str, value: &Value) -> Result<(), u32> {
        let function = self.table.ClusterRegSetValue.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let name = wide::to_units(name);
        let size = u32::try_from(value.data.len()).map_err(|_| ERROR_NOT_ENOUGH_MEMORY)?;
        // SAFETY: by the promise of `new`; `data` is `size` bytes long.
        check_status(unsafe {
            function(key as HKEY, name.as_ptr(), value.kind, value.data.as_ptr(), size)
        })
    }

    /// Deletes a value. `ERROR_FILE_NOT_FOUND` if it is missing.
    pub fn delete_value(&self, key: usize, name: &str) -> Result<(), u32> {
        let function = self.table.ClusterRegDeleteValue.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let name = wide::to_units(name);
        // SAFETY: by the promise of `new`; text is NUL-terminated.
        check_status(unsafe { function(key as HKEY, name.as_ptr()) })
    }

    /// Name and value at a position. `ERROR_NO_MORE_ITEMS` after the last one.
    pub fn value_at(&self, key: usize, index: u32) -> Result<(String, Value), u32> {
        let function = self.table.ClusterRegEnumValue.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let read = |capacity: usize| {
            let mut name = vec![0u16; capacity];
            let mut units = 0;
            let value = read_with_retry(|kind, data, size| {
                units = capacity as u32;
                // SAFETY: by the promise of `new`; both buffers have the room stated.
                unsafe {
                    function(key as HKEY, index, name.as_mut_ptr(), &mut units, kind, data, size)
                }
            })?;
            Ok((String::from_utf16_lossy(&name[..(units as usize).min(capacity)]), value))
        };

        // Try a small buffer first to save memory: nearly all names are short, and many resources
        // read their properties at once.
        match read(256) {
            Err(ERROR_MORE_DATA) => read(NAME_MAX_UNITS),
            outcome => outcome,
        }
    }

    /// Name of the key at a position. `ERROR_NO_MORE_ITEMS` after the last one.
    pub fn key_at(&self, key: usize, index: u32) -> Result<String, u32> {
        let function = self.table.ClusterRegEnumKey.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let mut name = vec![0u16; NAME_MAX_UNITS];
        let mut units = NAME_MAX_UNITS as u32;
        // SAFETY: by the promise of `new`; the buffer has the room stated, NULL for the time is
        // allowed.
        let status = unsafe {
            function(key as HKEY, index, name.as_mut_ptr(), &mut units, std::ptr::null_mut())
        };
        check_status(status as u32)?;
        Ok(String::from_utf16_lossy(&name[..(units as usize).min(NAME_MAX_UNITS)]))
    }

    /// Makes a manual-reset event, not signalled.
    pub fn create_event(&self) -> Result<usize, u32> {
        self.create_event_with(true, false)
    }

    /// Creates a manual-reset or auto-reset event.
    pub fn create_event_with(
        &self,
        is_manual_reset: bool,
        is_signalled: bool,
    ) -> Result<usize, u32> {
        let function = self.table.CreateEvent.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        // SAFETY: by the promise of `new`; NULL for security and name is allowed.
        let event = unsafe {
            function(
                std::ptr::null_mut(),
                is_manual_reset.into(),
                is_signalled.into(),
                std::ptr::null(),
            )
        };
        if event.is_null() { Err(ERROR_NOT_ENOUGH_MEMORY) } else { Ok(event as usize) }
    }

    /// Signals an event.
    pub fn set_event(&self, event: usize) -> Result<(), u32> {
        let function = self.table.SetEvent.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        // SAFETY: by the promise of `new` the host checks the handle.
        let is_set = unsafe { function(event as HANDLE) };
        if is_set == 0 { Err(ERROR_GEN_FAILURE) } else { Ok(()) }
    }

    /// Closes an event.
    pub fn close_event(&self, event: usize) -> Result<(), u32> {
        let function = self.table.CloseEvent.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        // SAFETY: by the promise of `new` the host checks the handle.
        let is_closed = unsafe { function(event as HANDLE) };
        if is_closed == 0 { Err(ERROR_GEN_FAILURE) } else { Ok(()) }
    }

    /// A host key's path from the root. `ERROR_INVALID_HANDLE` for an invalid key.
    pub fn key_path(&self, key: usize) -> Result<String, u32> {
        let function = self.table.KeyPath.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let mut path = vec![0u16; NAME_MAX_UNITS];
        let mut units = NAME_MAX_UNITS as u32;
        // SAFETY: by the promise of `new`; the buffer has the room stated.
        check_status(unsafe { function(key as HKEY, path.as_mut_ptr(), &mut units) } as u32)?;
        Ok(String::from_utf16_lossy(&path[..(units as usize).min(NAME_MAX_UNITS)]))
    }

    /// Tells the host the property table behind the control call on this thread. The host may
    /// ignore this.
    pub fn declare_properties(&self, table: impl IntoIterator<Item = Description>) {
        let Some(function) = self.table.DeclareProperties else { return };
        let list = Description::encode(table);
        if let Ok(size) = u32::try_from(list.len()) {
            // SAFETY: by the promise of `new`; `list` is `size` bytes long.
            unsafe { function(list.as_ptr(), size) };
        }
    }

    /// The output of a read-only control code, or of [`super::DESCRIBE_RESOURCE`], for the resource
    /// with this id; `""` is the one that `key` belongs to.
    pub fn query_cluster(
        &self,
        key: usize,
        resource: &str,
        code: u32,
        input: &[u8],
    ) -> Result<Vec<u8>, u32> {
        let function = self.table.QueryCluster.ok_or(ERROR_CALL_NOT_IMPLEMENTED)?;
        let resource = wide::to_units(resource);
        let input_size = u32::try_from(input.len()).map_err(|_| ERROR_NOT_ENOUGH_MEMORY)?;

        let mut size = QUERY_BYTES;
        for _ in 0..MAX_READ_ATTEMPTS {
            let mut output = vec![0; size as usize];
            // SAFETY: by the promise of `new`; text is NUL-terminated, and both buffers have the
            // sizes stated.
            let status = unsafe {
                function(
                    key as HKEY,
                    resource.as_ptr(),
                    code,
                    input.as_ptr(),
                    input_size,
                    output.as_mut_ptr(),
                    &mut size,
                )
            };
            if status != ERROR_MORE_DATA || size > VALUE_MAX_BYTES {
                output.truncate(size as usize);
                return check_status(status).map(|()| output);
            }
        }
        Err(ERROR_MORE_DATA)
    }

    /// Asks the call guard. A host without one allows everything.
    pub fn guard_call(&self, function: &str, control: u32) -> Result<(), u32> {
        let Some(guard) = self.table.GuardCall else { return Ok(()) };
        let function = wide::to_units(function);
        // SAFETY: by the promise of `new`; text is NUL-terminated.
        check_status(unsafe { guard(function.as_ptr(), control) })
    }

    /// Tells the host that this thread has entered a function of the cluster API. The host may
    /// ignore this.
    pub fn call_begins(&self, function: &str) {
        if let Some(begins) = self.table.CallBegins {
            // SAFETY: by the promise of `new`; text is NUL-terminated.
            unsafe { begins(wide::to_units(function).as_ptr()) };
        }
    }

    /// Tells the host that this thread's innermost cluster API call is returning.
    pub fn call_ends(&self, arguments: &str, code: u32, result: &str) {
        if let Some(ends) = self.table.CallEnds {
            // SAFETY: by the promise of `new`; both texts are NUL-terminated.
            unsafe {
                ends(wide::to_units(arguments).as_ptr(), code, wide::to_units(result).as_ptr())
            };
        }
    }

    /// A token for the resource whose entry point runs on this thread; 0 for none.
    pub fn worker_token(&self) -> u64 {
        // SAFETY: by the promise of `new`.
        self.table.WorkerPass.map_or(0, |function| unsafe { function() })
    }

    /// Marks this thread as a worker.
    pub fn worker_begins(&self, token: u64) {
        if let Some(function) = self.table.WorkerBegins {
            // SAFETY: by the promise of `new`; the host checks the pass.
            unsafe { function(token) }
        }
    }

    /// Clears this thread's worker mark.
    pub fn worker_ends(&self) {
        if let Some(function) = self.table.WorkerEnds {
            // SAFETY: by the promise of `new`.
            unsafe { function() }
        }
    }

    /// Sets the error for the caller of an entry point that can only return NULL.
    pub fn set_last_error(&self, code: u32) {
        if let Some(function) = self.table.SetLastError {
            // SAFETY: by the promise of `new`.
            unsafe { function(code) }
        }
    }
}

fn check_status(code: u32) -> Result<(), u32> {
    if code == ERROR_SUCCESS { Ok(()) } else { Err(code) }
}

/// Queries the size and then the data, retrying if the value grew in between.
fn read_with_retry(mut read: impl FnMut(*mut u32, *mut u8, *mut u32) -> u32) -> Result<Value, u32> {
    let mut kind = 0;
    let mut size = 0;
    match read(&mut kind, std::ptr::null_mut(), &mut size) {
        ERROR_SUCCESS | ERROR_MORE_DATA => {}
        code => return Err(code),
    }

    for _ in 0..MAX_READ_ATTEMPTS {
        if size > VALUE_MAX_BYTES {
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }

        // One byte more, so that an empty value does not look like a missing buffer.
        let mut data = vec![0; size as usize + 1];
        let mut capacity = data.len() as u32;
        match read(&mut kind, data.as_mut_ptr(), &mut capacity) {
            ERROR_SUCCESS => {
                data.truncate(capacity as usize);
                return Ok(Value { kind, data });
            }
            ERROR_MORE_DATA => size = capacity,
            code => return Err(code),
        }
    }
    Err(ERROR_MORE_DATA)
}
