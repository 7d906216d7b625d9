//! A cluster registry key accessed through libclusapi: the store behind property tables, and value
//! helpers.

use resapi_sys_mock::abi::{HKEY, KEY_ALL_ACCESS, KEY_READ, KEY_WRITE, REGSAM};
use resapi_sys_mock::property_table::{Store, StoredValue};
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;

use crate::imports::*;

/// Maximum attempts to read a value that keeps growing.
const MAX_READ_ATTEMPTS: usize = 8;
/// The longest name, in characters with the NUL.
const MAX_NAME_UNITS: usize = 16 * 1024;

/// A borrowed key handle.
#[derive(Clone, Copy)]
pub(crate) struct Key(pub(crate) HKEY);

/// A key handle that is closed on drop.
pub(crate) struct OwnedKey(pub(crate) Key);

impl Drop for OwnedKey {
    fn drop(&mut self) {
        // SAFETY: libclusapi checks handles; nothing can be done about an error here.
        unsafe { ClusterRegCloseKey(self.0.0) };
    }
}

pub(crate) fn check_status(code: u32) -> Result<(), u32> {
    if code == ERROR_SUCCESS { Ok(()) } else { Err(code) }
}

impl Key {
    /// Opens a subkey for reading.
    pub(crate) fn open(self, path: &str) -> Result<OwnedKey, u32> {
        self.open_with(path, KEY_READ)
    }

    fn open_with(self, path: &str, access: REGSAM) -> Result<OwnedKey, u32> {
        let path = wide::to_units(path);
        let mut result = std::ptr::null_mut();
        // SAFETY: the text is NUL-terminated, `result` is ours; libclusapi checks the handle.
        let status = unsafe { ClusterRegOpenKey(self.0, path.as_ptr(), access, &mut result) };
        check_status(status as u32)?;
        Ok(OwnedKey(Key(result)))
    }

    /// Opens a subkey, creating it if missing.
    pub(crate) fn create(self, path: &str) -> Result<OwnedKey, u32> {
        let path = wide::to_units(path);
        let mut result = std::ptr::null_mut();
        let no_security = std::ptr::null();
        let no_disposition = std::ptr::null_mut();
        // SAFETY: as above; both NULLs are allowed.
        let code = unsafe {
            ClusterRegCreateKey(
                self.0,
                path.as_ptr(),
                0,
                KEY_ALL_ACCESS,
                no_security,
                &mut result,
                no_disposition,
            )
        };
        check_status(code as u32)?;
        Ok(OwnedKey(Key(result)))
    }

    /// Type and bytes of a value. `ERROR_FILE_NOT_FOUND` if it is missing.
    pub(crate) fn read(self, name: &str) -> Result<(u32, Vec<u8>), u32> {
        let name = wide::to_units(name);
        let mut kind = 0;
        let mut size = 0;
        // SAFETY: the text is NUL-terminated, the numbers are ours; without a buffer only the size
        // is returned.
        let status = unsafe {
            ClusterRegQueryValue(self.0, name.as_ptr(), &mut kind, std::ptr::null_mut(), &mut size)
        };
        check_status(status as u32)?;

        for _ in 0..MAX_READ_ATTEMPTS {
            // One byte more, so that an empty value does not look like a missing buffer.
            let mut bytes = vec![0; size as usize + 1];
            let mut capacity = bytes.len() as u32;
            // SAFETY: as above; the buffer has the room stated.
            let code = unsafe {
                ClusterRegQueryValue(
                    self.0,
                    name.as_ptr(),
                    &mut kind,
                    bytes.as_mut_ptr(),
                    &mut capacity,
                )
            };

            match code as u32 {
                ERROR_SUCCESS => {
                    bytes.truncate(capacity as usize);
                    return Ok((kind, bytes));
                }
                ERROR_MORE_DATA => size = capacity,
                code => return Err(code),
            }
        }
        Err(ERROR_MORE_DATA)
    }

    /// Writes a value.
    pub(crate) fn write(self, name: &str, kind: u32, bytes: &[u8]) -> Result<(), u32> {
        let name = wide::to_units(name);
        let size = u32::try_from(bytes.len()).map_err(|_| ERROR_INVALID_PARAMETER)?;
        // SAFETY: the text is NUL-terminated, the bytes are `size` long.
        check_status(unsafe {
            ClusterRegSetValue(self.0, name.as_ptr(), kind, bytes.as_ptr(), size)
        })
    }

    /// Deletes a value. `ERROR_FILE_NOT_FOUND` if it is missing.
    pub(crate) fn remove(self, name: &str) -> Result<(), u32> {
        let name = wide::to_units(name);
        // SAFETY: the text is NUL-terminated.
        check_status(unsafe { ClusterRegDeleteValue(self.0, name.as_ptr()) })
    }

    /// Names of the subkeys.
    pub(crate) fn subkeys(self) -> Result<Vec<String>, u32> {
        let mut names = Vec::new();
        loop {
            let mut name = vec![0; MAX_NAME_UNITS];
            let mut units = MAX_NAME_UNITS as u32;
            // SAFETY: the buffer has the room stated; NULL for the time is allowed.
            let code = unsafe {
                ClusterRegEnumKey(
                    self.0,
                    names.len() as u32,
                    name.as_mut_ptr(),
                    &mut units,
                    std::ptr::null_mut(),
                )
            };

            match code as u32 {
                ERROR_SUCCESS => names.push(String::from_utf16_lossy(&name[..units as usize])),
                ERROR_NO_MORE_ITEMS => return Ok(names),
                code => return Err(code),
            }
        }
    }
}

impl Store for Key {
    fn query(&self, key_name: &str, name: &str) -> Result<Option<(u32, Vec<u8>)>, u32> {
        let result = match key_name {
            "" => self.read(name),
            sub => self.open(sub).and_then(|key| key.0.read(name)),
        };
        match result {
            Err(ERROR_FILE_NOT_FOUND) => Ok(None),
            result => result.map(Some),
        }
    }

    fn set(&self, key_name: &str, name: &str, kind: u32, bytes: &[u8]) -> Result<(), u32> {
        match key_name {
            "" => self.write(name, kind, bytes),
            sub => self.create(sub)?.0.write(name, kind, bytes),
        }
    }

    fn delete(&self, key_name: &str, name: &str) -> Result<(), u32> {
        let deleted = match key_name {
            "" => self.remove(name),
            sub => self.open_with(sub, KEY_WRITE).and_then(|key| key.0.remove(name)),
        };
        match deleted {
            Err(ERROR_FILE_NOT_FOUND) => Ok(()),
            deleted => deleted,
        }
    }

    fn list_values(&self) -> Result<Vec<StoredValue>, u32> {
        let mut values: Vec<StoredValue> = Vec::new();
        loop {
            let mut name = vec![0; MAX_NAME_UNITS];
            let mut units = MAX_NAME_UNITS as u32;
            // SAFETY: the buffer has the room stated; NULL for type and value is allowed.
            let code = unsafe {
                let no_type = std::ptr::null_mut();
                ClusterRegEnumValue(
                    self.0,
                    values.len() as u32,
                    name.as_mut_ptr(),
                    &mut units,
                    no_type,
                    std::ptr::null_mut(),
                    std::ptr::null_mut(),
                )
            };

            match code {
                ERROR_SUCCESS => {
                    let name = String::from_utf16_lossy(&name[..units as usize]);
                    match self.read(&name) {
                        Ok((kind, bytes)) => values.push((name, kind, bytes)),
                        // Deleted between the two calls: the list has shifted, so it is read again.
                        Err(ERROR_FILE_NOT_FOUND) => values.clear(),
                        Err(code) => return Err(code),
                    }
                }
                ERROR_NO_MORE_ITEMS => return Ok(values),
                code => return Err(code),
            }
        }
    }
}
