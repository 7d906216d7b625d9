//! The registry of the Wine prefix, behind safe types. Paths are relative to HKEY_LOCAL_MACHINE
//! unless a [`Root`] is named.
//!
//! Values are carried as they are, of any type and with any bytes, which the wrappers on crates.io
//! do not allow.

use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::path::Path;
use std::ptr;
use std::time::Duration;

use resapi_sys_mock::wide;
use windows_sys::Win32::Foundation::{
    ERROR_FILE_NOT_FOUND, ERROR_KEY_DELETED, ERROR_MORE_DATA, ERROR_NO_MORE_ITEMS, ERROR_SUCCESS,
    WAIT_OBJECT_0,
};
use windows_sys::Win32::Security::{
    AdjustTokenPrivileges, LookupPrivilegeValueW, SE_BACKUP_NAME, SE_PRIVILEGE_ENABLED,
    TOKEN_ADJUST_PRIVILEGES, TOKEN_PRIVILEGES,
};
use windows_sys::Win32::System::Registry::{
    HKEY, HKEY_CURRENT_USER, HKEY_LOCAL_MACHINE, KEY_ALL_ACCESS, KEY_READ,
    REG_NOTIFY_CHANGE_LAST_SET, REG_NOTIFY_CHANGE_NAME, REG_NOTIFY_THREAD_AGNOSTIC,
    REG_OPTION_NON_VOLATILE, REG_OPTION_VOLATILE, RegCloseKey, RegCreateKeyExW, RegDeleteTreeW,
    RegDeleteValueW, RegEnumKeyExW, RegEnumValueW, RegNotifyChangeKeyValue, RegOpenKeyExW,
    RegSaveKeyW, RegSetValueExW,
};
use windows_sys::Win32::System::Threading::{
    CreateEventW, GetCurrentProcess, INFINITE, OpenProcessToken, WaitForSingleObject,
};
use wolfden_api::monitor::state_machine::format_win32_code;
use wolfden_api::registry::{Value, ValueType};

/// The longest names of a key and of a value, in UTF-16 units with the NUL.
const KEY_NAME_UNITS: usize = clusreg::limits::MAX_KEY_NAME_CHARS + 2;
const VALUE_NAME_UNITS: usize = clusreg::limits::MAX_VALUE_NAME_CHARS + 2;

/// The buffer with which reading a value begins.
const FIRST_DATA_BYTES: usize = 1_024;

/// A failed call on a key.
#[derive(Debug, thiserror::Error)]
#[error("the key '{path}': error {}", format_win32_code(*.code))]
pub(crate) struct RegistryError {
    path: String,
    code: u32,
}

fn check(path: &str, code: u32) -> Result<(), RegistryError> {
    if code == ERROR_SUCCESS { Ok(()) } else { Err(RegistryError { path: path.to_owned(), code }) }
}

/// The parts of the registry that Wine keeps in a file each.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Root {
    Machine,
    User,
}

impl Root {
    fn handle(self) -> HKEY {
        match self {
            Root::Machine => HKEY_LOCAL_MACHINE,
            Root::User => HKEY_CURRENT_USER,
        }
    }

    /// Writes all keys that are not volatile to a new file.
    pub(crate) fn save(self, file: &Path) -> Result<(), RegistryError> {
        enable_backup_privilege();
        let file = wide::to_units(&file.to_string_lossy());
        // SAFETY: a predefined key, a NUL-terminated name, and default security.
        check("\\", unsafe { RegSaveKeyW(self.handle(), file.as_ptr(), ptr::null()) })
    }
}

/// If this fails, RegSaveKey reports the missing privilege.
fn enable_backup_privilege() {
    let mut token = ptr::null_mut();
    let mut privileges = TOKEN_PRIVILEGES { PrivilegeCount: 1, ..Default::default() };
    privileges.Privileges[0].Attributes = SE_PRIVILEGE_ENABLED;

    // SAFETY: all pointers are to locals; the token is owned only if it was opened.
    unsafe {
        if OpenProcessToken(GetCurrentProcess(), TOKEN_ADJUST_PRIVILEGES, &mut token) != 0 {
            let token = OwnedHandle::from_raw_handle(token);
            LookupPrivilegeValueW(ptr::null(), SE_BACKUP_NAME, &mut privileges.Privileges[0].Luid);
            AdjustTokenPrivileges(
                token.as_raw_handle(),
                0,
                &privileges,
                0,
                ptr::null_mut(),
                ptr::null_mut(),
            );
        }
    }
}

/// An open key. The handle is stored as an integer so that it can be sent between threads.
#[derive(Debug)]
pub(crate) struct Key {
    handle: usize,
    path: String,
}

impl Key {
    /// Opens a key for reading; `None` if it does not exist.
    pub(crate) fn open(path: &str) -> Result<Option<Key>, RegistryError> {
        Key::open_below(Root::Machine, path)
    }

    fn open_below(root: Root, path: &str) -> Result<Option<Key>, RegistryError> {
        let units = wide::to_units(path);
        let mut handle = ptr::null_mut();
        // SAFETY: a predefined key, a NUL-terminated path, and a local for the result.
        match unsafe { RegOpenKeyExW(root.handle(), units.as_ptr(), 0, KEY_READ, &mut handle) } {
            ERROR_FILE_NOT_FOUND => Ok(None),
            // `Perflib\009` holds nothing itself: it opens as a predefined key, all of which have
            // the top bit set.
            ERROR_SUCCESS if (handle as usize) & 0x8000_0000 != 0 => Ok(None),
            code => check(path, code)
                .map(|()| Some(Key { handle: handle as usize, path: path.to_owned() })),
        }
    }

    /// Opens a key for writing, and creates it if needed.
    pub(crate) fn create(path: &str) -> Result<Key, RegistryError> {
        Key::create_with(path, REG_OPTION_NON_VOLATILE)
    }

    /// Like [`Key::create`], but a new key is never saved to disk.
    pub(crate) fn create_volatile(path: &str) -> Result<Key, RegistryError> {
        Key::create_with(path, REG_OPTION_VOLATILE)
    }

    fn create_with(path: &str, options: u32) -> Result<Key, RegistryError> {
        let units = wide::to_units(path);
        let mut handle = ptr::null_mut();
        let root = HKEY_LOCAL_MACHINE;
        let class = ptr::null();
        let security = ptr::null();
        let disposition = ptr::null_mut();

        // SAFETY: as in `open_below`; the other pointers are optional.
        let code = unsafe {
            RegCreateKeyExW(
                root,
                units.as_ptr(),
                0,
                class,
                options,
                KEY_ALL_ACCESS,
                security,
                &mut handle,
                disposition,
            )
        };
        check(path, code).map(|()| Key { handle: handle as usize, path: path.to_owned() })
    }

    /// Deletes a key with its subtree, if it exists.
    pub(crate) fn delete_tree(path: &str) -> Result<(), RegistryError> {
        let units = wide::to_units(path);
        // SAFETY: a predefined key and a NUL-terminated path.
        match unsafe { RegDeleteTreeW(HKEY_LOCAL_MACHINE, units.as_ptr()) } {
            ERROR_FILE_NOT_FOUND => Ok(()),
            code => check(path, code),
        }
    }

    pub(crate) fn set(&self, name: &str, value: &Value) -> Result<(), RegistryError> {
        let name = wide::to_units(name);
        let size = value.data.len() as u32;
        // If a string has no NUL, RegSetValueEx looks for one past its end and adds it to the
        // value.
        let data = [value.data.as_slice(), &[0xFF; 2]].concat();
        // SAFETY: a live key, a NUL-terminated name, and more bytes than are stated.
        check(&self.path, unsafe {
            RegSetValueExW(self.raw(), name.as_ptr(), 0, value.kind.0, data.as_ptr(), size)
        })
    }

    pub(crate) fn delete_value(&self, name: &str) -> Result<(), RegistryError> {
        let name = wide::to_units(name);
        // SAFETY: a live key and a NUL-terminated name.
        check(&self.path, unsafe { RegDeleteValueW(self.raw(), name.as_ptr()) })
    }

    /// All values. If the key is deleted meanwhile, those read so far.
    pub(crate) fn values(&self) -> Result<Vec<(String, Value)>, RegistryError> {
        let mut values = Vec::new();
        let mut name = vec![0; VALUE_NAME_UNITS];
        let mut data = vec![0; FIRST_DATA_BYTES];
        loop {
            let index = values.len() as u32;
            let mut units = name.len() as u32;
            let mut size = data.len() as u32;
            let mut kind = 0;
            let name_buffer = name.as_mut_ptr();
            let data_buffer = data.as_mut_ptr();
            // SAFETY: a live key; both buffers have the lengths that are stated.
            let code = unsafe {
                RegEnumValueW(
                    self.raw(),
                    index,
                    name_buffer,
                    &mut units,
                    ptr::null(),
                    &mut kind,
                    data_buffer,
                    &mut size,
                )
            };

            match code {
                ERROR_NO_MORE_ITEMS | ERROR_KEY_DELETED => return Ok(values),
                ERROR_MORE_DATA if size as usize > data.len() => data.resize(size as usize, 0),
                code => {
                    check(&self.path, code)?;
                    let value =
                        Value { kind: ValueType(kind), data: data[..size as usize].to_vec() };
                    values.push((String::from_utf16_lossy(&name[..units as usize]), value));
                }
            }
        }
    }

    /// The names of all subkeys. If the key is deleted meanwhile, those read so far.
    pub(crate) fn subkeys(&self) -> Result<Vec<String>, RegistryError> {
        let mut names = Vec::new();
        let mut name = [0; KEY_NAME_UNITS];
        loop {
            let index = names.len() as u32;
            let mut units = name.len() as u32;
            let buffer = name.as_mut_ptr();
            let class = ptr::null_mut();
            let class_units = ptr::null_mut();
            let last_write = ptr::null_mut();

            // SAFETY: a live key; the buffer has the length that is stated; the other pointers are
            // optional.
            let code = unsafe {
                RegEnumKeyExW(
                    self.raw(),
                    index,
                    buffer,
                    &mut units,
                    ptr::null(),
                    class,
                    class_units,
                    last_write,
                )
            };
            match code {
                ERROR_NO_MORE_ITEMS | ERROR_KEY_DELETED => return Ok(names),
                code => check(&self.path, code)?,
            }
            names.push(String::from_utf16_lossy(&name[..units as usize]));
        }
    }

    fn raw(&self) -> HKEY {
        self.handle as HKEY
    }
}

impl Drop for Key {
    fn drop(&mut self) {
        // SAFETY: opened above, closed here and nowhere else.
        unsafe { RegCloseKey(self.raw()) };
    }
}

/// Notices the first change of some keys.
#[derive(Debug)]
pub(crate) struct Watch {
    /// A notification lasts as long as its key is open.
    keys: Vec<Key>,
    event: OwnedHandle,
}

impl Watch {
    /// Watches those of the keys that exist, with their subtrees.
    pub(crate) fn subtrees(root: Root, paths: &[&str]) -> Result<Watch, RegistryError> {
        // SAFETY: no security, manual reset, not signalled, no name.
        let event = unsafe { CreateEventW(ptr::null(), 1, 0, ptr::null()) };
        if event.is_null() {
            return Err(RegistryError {
                path: paths.join(", "),
                code: super::windows::last_error(),
            });
        }

        // SAFETY: a new handle that nobody else owns.
        let mut watch =
            Watch { keys: Vec::new(), event: unsafe { OwnedHandle::from_raw_handle(event) } };
        for path in paths {
            if let Some(key) = Key::open_below(root, path)? {
                watch.add(key, true, REG_NOTIFY_CHANGE_NAME | REG_NOTIFY_CHANGE_LAST_SET)?;
            }
        }
        Ok(watch)
    }

    /// Watches a key with its subtree, and also for its creation and deletion.
    pub(crate) fn machine_key(path: &str) -> Result<Watch, RegistryError> {
        let mut watch = Watch::subtrees(Root::Machine, &[path])?;
        // Creation and deletion show as changes of the nearest ancestor that exists.
        for (end, _) in path.rmatch_indices('\\') {
            if let Some(ancestor) = Key::open(&path[..end])? {
                watch.add(ancestor, false, REG_NOTIFY_CHANGE_NAME)?;
                break;
            }
        }
        Ok(watch)
    }

    fn add(&mut self, key: Key, has_subtree: bool, filter: u32) -> Result<(), RegistryError> {
        let filter = filter | REG_NOTIFY_THREAD_AGNOSTIC;
        let event = self.event.as_raw_handle();
        // SAFETY: a live key and a live event; the call returns at once.
        check(&key.path, unsafe {
            RegNotifyChangeKeyValue(key.raw(), has_subtree.into(), filter, event, 1)
        })?;
        self.keys.push(key);
        Ok(())
    }

    /// Whether something has changed. Waits for that up to `timeout`, or for ever.
    pub(crate) fn wait(&self, timeout: Option<Duration>) -> bool {
        let timeout_ms = timeout.map_or(INFINITE, |timeout| timeout.as_millis() as u32);
        // SAFETY: a live event.
        unsafe { WaitForSingleObject(self.event.as_raw_handle(), timeout_ms) == WAIT_OBJECT_0 }
    }
}
