//! The cluster registry (reference 06.3): keys, values and security descriptors.
//!
//! Most functions have two paths. A key that the Resource Monitor issued (`MonitorKey`) is accessed
//! through the monitor, and any other key through a session with the Cluster service. The `Ex`
//! variants ignore their `reason`.

use std::sync::Arc;

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_bytes, read_in, read_optional_string, read_string, write_out,
    write_string, write_value,
};
use resapi_sys_mock::exports;
use wolfden_api::Operation;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Kind, RegCommand, RegKey, RegValue, Request, Response};

use crate::handles::{self, OpenKey, insert_key};
use crate::monitor_key::MonitorKey;
use wolfden_client::session::Session;

// Access rights to a key.
pub(crate) const KEY_QUERY_VALUE: u32 = 1;
pub(crate) const KEY_SET_VALUE: u32 = 2;
pub(crate) const KEY_CREATE_SUB_KEY: u32 = 4;
pub(crate) const KEY_ENUMERATE_SUB_KEYS: u32 = 8;
const GENERIC_WRITE: u32 = 0x4000_0000;

/// Applies registry commands atomically.
pub(crate) fn apply_commands(
    session: &Session,
    base: String,
    commands: Vec<RegCommand>,
) -> Result<(), u32> {
    session.apply_registry_batch(base, commands).map_err(|(_, code)| code)
}

pub(crate) fn command(command: u32, name: String, value: RegValue) -> RegCommand {
    RegCommand { command, name, value }
}

pub(crate) fn empty_value() -> RegValue {
    RegValue { kind: REG_NONE, bytes: Vec::new() }
}

impl OpenKey {
    /// Returns `ERROR_ACCESS_DENIED` unless the key was opened with `right`.
    pub(crate) fn check_access(&self, right: u32) -> Result<(), u32> {
        if self.access & right == right { Ok(()) } else { Err(ERROR_ACCESS_DENIED) }
    }

    /// Path of a key below this one.
    pub(crate) fn subkey_path(&self, sub: &str) -> Result<String, u32> {
        if sub.starts_with('\\') {
            return Err(ERROR_INVALID_NAME);
        }
        let sub = sub.trim_end_matches('\\');
        Ok(match (self.path.as_str(), sub) {
            (path, "") => path.to_owned(),
            ("", sub) => sub.to_owned(),
            (path, sub) => format!("{path}\\{sub}"),
        })
    }

    fn read(&self) -> Result<RegKey, u32> {
        read_key(&self.session, self.path.clone())
    }

    fn open_subkey(&self, path: String, access: u32) -> HANDLE {
        insert_key(OpenKey {
            session: Arc::clone(&self.session),
            path,
            access: effective_access(access),
        })
    }
}

fn read_key(session: &Session, path: String) -> Result<RegKey, u32> {
    match session.request(&Request::ReadKey { path })? {
        Response::Key(key) => Ok(key),
        _ => Err(RPC_S_CALL_FAILED),
    }
}

/// Expands a desired access mask. 0, `GENERIC_ALL` and `MAXIMUM_ALLOWED` grant everything.
pub(crate) fn effective_access(desired: u32) -> u32 {
    match desired {
        0 => u32::MAX,
        bits if bits & (GENERIC_ALL | MAXIMUM_ALLOWED) != 0 => u32::MAX,
        bits => {
            let read = if bits & GENERIC_READ != 0 { KEY_READ } else { 0 };
            let write = if bits & GENERIC_WRITE != 0 { KEY_WRITE } else { 0 };
            bits | read | write
        }
    }
}

/// Opens an object's registry key.
fn open_object_key(handle: HANDLE, kind: Kind, access: u32) -> Result<HANDLE, u32> {
    let object = handles::object(handle, kind)?;
    let path = object.fetch()?.key;
    let session = Arc::clone(&object.session);
    Ok(insert_key(OpenKey { session, path, access: effective_access(access) }))
}

exports! {
    EXPORTS;

    fn GetClusterKey(cluster: HCLUSTER, access: REGSAM) -> Handle {
        let object = handles::cluster(cluster)?;
        let session = Arc::clone(&object.session);
        read_key(&session, String::new())?;
        Ok(insert_key(OpenKey { session, path: String::new(), access: effective_access(access) }))
    }

    fn GetClusterNodeKey(node: HNODE, access: REGSAM) -> Handle {
        open_object_key(node, Kind::Node, access)
    }

    fn GetClusterGroupKey(group: HGROUP, access: REGSAM) -> Handle {
        open_object_key(group, Kind::Group, access)
    }

    fn GetClusterResourceKey(resource: HRESOURCE, access: REGSAM) -> Handle {
        open_object_key(resource, Kind::Resource, access)
    }

    fn GetClusterNetworkKey(network: HNETWORK, access: REGSAM) -> Handle {
        open_object_key(network, Kind::Network, access)
    }

    fn GetClusterNetInterfaceKey(interface: HNETINTERFACE, access: REGSAM) -> Handle {
        open_object_key(interface, Kind::NetInterface, access)
    }

    fn GetClusterResourceTypeKey(cluster: HCLUSTER, name: LPCWSTR, access: REGSAM) -> Handle {
        let object = handles::cluster(cluster)?;
        let path = object.find(Kind::ResourceType, read_string(name)?)?.key;
        let session = Arc::clone(&object.session);
        Ok(insert_key(OpenKey { session, path, access: effective_access(access) }))
    }

    fn ClusterRegOpenKey(key: HKEY, sub_key: LPCWSTR, access: REGSAM, result: *mut HKEY) -> Long {
        if let Some(key) = MonitorKey::find(key) {
            check_non_null(result)?;
            write_out(result, key.open(&read_string(sub_key)?, access)?);
            return Ok(());
        }

        let key = handles::key(key)?;
        let sub_key = read_string(sub_key)?;
        check_non_null(result)?;
        let path = key.subkey_path(&sub_key)?;
        read_key(&key.session, path.clone())?;
        write_out(result, key.open_subkey(path, access));
        Ok(())
    }

    fn ClusterRegCreateKey(
        key: HKEY,
        sub_key: LPCWSTR,
        options: DWORD,
        access: REGSAM,
        _security: *const core::ffi::c_void,
        result: *mut HKEY,
        disposition: *mut DWORD,
    ) -> Long {
        let (opened, is_new) = create_key(key, read_string(sub_key)?, options, access, result)?;
        write_out(result, opened);
        write_out(disposition, if is_new { REG_CREATED_NEW_KEY } else { REG_OPENED_EXISTING_KEY });
        Ok(())
    }

    fn ClusterRegCreateKeyEx(
        key: HKEY,
        sub_key: LPCWSTR,
        options: DWORD,
        access: REGSAM,
        _security: *const core::ffi::c_void,
        result: *mut HKEY,
        disposition: *mut DWORD,
        reason: LPCWSTR,
    ) -> Long {
        read_optional_string(reason);
        let (opened, is_new) = create_key(key, read_string(sub_key)?, options, access, result)?;
        write_out(result, opened);
        write_out(disposition, if is_new { REG_CREATED_NEW_KEY } else { REG_OPENED_EXISTING_KEY });
        Ok(())
    }

    fn ClusterRegCloseKey(key: HKEY) -> Long {
        handles::close_key(key)
    }

    fn ClusterRegDeleteKey(key: HKEY, sub_key: LPCWSTR) -> Long {
        delete_key(key, read_string(sub_key)?)
    }

    fn ClusterRegDeleteKeyEx(key: HKEY, sub_key: LPCWSTR, reason: LPCWSTR) -> Long {
        read_optional_string(reason);
        delete_key(key, read_string(sub_key)?)
    }

    fn ClusterRegEnumKey(
        key: HKEY,
        index: DWORD,
        name: LPWSTR,
        units: *mut DWORD,
        last_write: *mut FILETIME,
    ) -> Long {
        // The monitor does not know when a key was written.
        if let Some(key) = MonitorKey::find(key)
            && last_write.is_null()
        {
            check_non_null(units)?;
            return write_string(name, units, &key.subkey_at(index)?);
        }

        let key = handles::key(key)?;
        key.check_access(KEY_ENUMERATE_SUB_KEYS)?;
        check_non_null(units)?;

        let contents = key.read()?;
        let (sub, ticks) = contents.subkeys.get(index as usize).ok_or(ERROR_NO_MORE_ITEMS)?;
        write_out(last_write, FILETIME::from(*ticks));
        write_string(name, units, sub)
    }

    fn ClusterRegSetValue(
        key: HKEY,
        name: LPCWSTR,
        kind: DWORD,
        data: *const u8,
        size: DWORD,
    ) -> Code {
        set_value(key, read_optional_string(name), kind, read_bytes(data, size)?)
    }

    fn ClusterRegSetValueEx(
        key: HKEY,
        name: LPCWSTR,
        kind: DWORD,
        data: *const u8,
        size: DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        set_value(key, read_optional_string(name), kind, read_bytes(data, size)?)
    }

    fn ClusterRegDeleteValue(key: HKEY, name: LPCWSTR) -> Code {
        delete_value(key, read_optional_string(name))
    }

    fn ClusterRegDeleteValueEx(key: HKEY, name: LPCWSTR, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        delete_value(key, read_optional_string(name))
    }

    fn ClusterRegQueryValue(
        key: HKEY,
        name: LPCWSTR,
        kind: *mut DWORD,
        data: *mut u8,
        size: *mut DWORD,
    ) -> Long {
        let value = query_value(key, read_optional_string(name))?;
        write_out(kind, value.kind);
        write_value(data, size, &value.bytes)
    }

    fn ClusterRegEnumValue(
        key: HKEY,
        index: DWORD,
        name: LPWSTR,
        units: *mut DWORD,
        kind: *mut DWORD,
        data: *mut u8,
        size: *mut DWORD,
    ) -> Code {
        let (entry, value) = value_at(key, index, units)?;
        write_out(kind, value.kind);
        // Report both sizes, whichever buffer is too small.
        let name_result = write_string(name, units, &entry);
        write_value(data, size, &value.bytes)?;
        name_result
    }

    fn ClusterRegQueryInfoKey(
        key: HKEY,
        subkeys: *mut DWORD,
        max_subkey: *mut DWORD,
        values: *mut DWORD,
        max_name: *mut DWORD,
        max_value: *mut DWORD,
        security: *mut DWORD,
        last_write: *mut FILETIME,
    ) -> Long {
        let key = handles::key(key)?;
        key.check_access(KEY_QUERY_VALUE)?;
        let contents = key.read()?;

        let utf16_len = |text: &str| text.encode_utf16().count() as u32;
        write_out(subkeys, contents.subkeys.len() as u32);
        write_out(
            max_subkey,
            contents.subkeys.iter().map(|(name, _)| utf16_len(name)).max().unwrap_or(0),
        );
        write_out(values, contents.values.len() as u32);
        write_out(
            max_name,
            contents.values.iter().map(|(name, _)| utf16_len(name)).max().unwrap_or(0),
        );
        write_out(
            max_value,
            contents.values.iter().map(|(_, value)| value.bytes.len() as u32).max().unwrap_or(0),
        );
        if !security.is_null() {
            write_out(security, key.session.key_security(&key.path)?.len() as u32);
        }
        write_out(last_write, FILETIME::from(contents.last_write));
        Ok(())
    }

    notes "security descriptors are stored but not enforced"
    fn ClusterRegGetKeySecurity(
        key: HKEY,
        _wanted: DWORD,
        target: *mut core::ffi::c_void,
        size: *mut DWORD,
    ) -> Long {
        let key = handles::key(key)?;
        check_non_null(size)?;

        let descriptor = key.session.key_security(&key.path)?;
        let capacity = read_in(size)?;
        write_out(size, descriptor.len() as u32);
        if target.is_null() || (capacity as usize) < descriptor.len() {
            // RegGetKeySecurity does not return ERROR_MORE_DATA, and neither does the cluster
            // registry.
            return Err(ERROR_INSUFFICIENT_BUFFER);
        }

        std::ptr::copy_nonoverlapping(descriptor.as_ptr(), target.cast::<u8>(), descriptor.len());
        Ok(())
    }

    notes "security descriptors are stored but not enforced"
    fn ClusterRegSetKeySecurity(
        key: HKEY,
        _given: DWORD,
        descriptor: *const core::ffi::c_void,
    ) -> Long {
        set_security(key, descriptor)
    }

    notes "security descriptors are stored but not enforced"
    fn ClusterRegSetKeySecurityEx(
        key: HKEY,
        _given: DWORD,
        descriptor: *const core::ffi::c_void,
        reason: LPCWSTR,
    ) -> Long {
        read_optional_string(reason);
        set_security(key, descriptor)
    }
}

/// Opens a subkey, creating it if it is missing. Returns its handle and whether it was created.
/// `result` is only checked for NULL.
fn create_key(
    key: HANDLE,
    sub_key: String,
    options: u32,
    access: u32,
    result: *mut HKEY,
) -> Result<(HANDLE, bool), u32> {
    let check_arguments = || {
        check_non_null(result)?;
        // Keys of the cluster are never volatile.
        if options == 0 { Ok(()) } else { Err(ERROR_INVALID_PARAMETER) }
    };

    if let Some(key) = MonitorKey::find(key) {
        check_arguments()?;
        return key.create(&sub_key, access);
    }

    let key = handles::key(key)?;
    check_arguments()?;
    let path = key.subkey_path(&sub_key)?;
    match read_key(&key.session, path.clone()) {
        Ok(_) => return Ok((key.open_subkey(path, access), false)),
        Err(ERROR_FILE_NOT_FOUND) => {}
        Err(code) => return Err(code),
    }

    key.check_access(KEY_CREATE_SUB_KEY)?;
    apply_commands(
        &key.session,
        String::new(),
        vec![command(CLUSREG_CREATE_KEY, path.clone(), empty_value())],
    )?;
    Ok((key.open_subkey(path, access), true))
}

fn delete_key(key: HANDLE, sub_key: String) -> Result<(), u32> {
    let key = handles::key(key)?;
    let path = key.subkey_path(&sub_key)?;
    if path.is_empty() {
        return Err(ERROR_ACCESS_DENIED);
    }
    apply_commands(
        &key.session,
        String::new(),
        vec![command(RegCommand::DELETE_ONE_KEY, path, empty_value())],
    )
}

fn query_value(key: HANDLE, name: String) -> Result<RegValue, u32> {
    if let Some(key) = MonitorKey::find(key) {
        return key.value(&name);
    }
    let key = handles::key(key)?;
    key.check_access(KEY_QUERY_VALUE)?;
    match key.session.request(&Request::ReadValue { path: key.path.clone(), name })? {
        Response::Value(value) => Ok(value),
        _ => Err(RPC_S_CALL_FAILED),
    }
}

/// The name and value at `index`. `units`, the caller's name length, is only checked for NULL.
fn value_at(key: HANDLE, index: u32, units: *mut DWORD) -> Result<(String, RegValue), u32> {
    if let Some(key) = MonitorKey::find(key) {
        check_non_null(units)?;
        return key.value_at(index);
    }
    let key = handles::key(key)?;
    key.check_access(KEY_QUERY_VALUE)?;
    check_non_null(units)?;
    key.read()?.values.into_iter().nth(index as usize).ok_or(ERROR_NO_MORE_ITEMS)
}

fn set_value(key: HANDLE, name: String, kind: u32, data: &[u8]) -> Result<(), u32> {
    if let Some(key) = MonitorKey::find(key) {
        return key.set_value(&name, kind, data);
    }
    let key = handles::key(key)?;
    key.check_access(KEY_SET_VALUE)?;
    let value = RegValue { kind, bytes: data.to_vec() };
    apply_commands(&key.session, key.path.clone(), vec![command(CLUSREG_SET_VALUE, name, value)])
}

fn delete_value(key: HANDLE, name: String) -> Result<(), u32> {
    if let Some(key) = MonitorKey::find(key) {
        return key.delete_value(&name);
    }
    let key = handles::key(key)?;
    key.check_access(KEY_SET_VALUE)?;
    let operation = Operation::DeleteRegistryValue { key: key.path.clone(), name };
    key.session.execute(operation, String::new()).map(drop)
}

/// # Safety
/// The descriptor is NULL, or a whole self-relative security descriptor.
unsafe fn set_security(key: HANDLE, descriptor: *const core::ffi::c_void) -> Result<(), u32> {
    let key = handles::key(key)?;
    check_non_null(descriptor)?;
    // SAFETY: the caller's promise.
    let bytes = unsafe { read_security_descriptor(descriptor.cast()) }?;
    key.session.set_key_security(&key.path, bytes)
}

/// Copies a self-relative security descriptor. Its length is the end of its last component.
///
/// # Safety
/// Points to a whole security descriptor.
unsafe fn read_security_descriptor(descriptor: *const u8) -> Result<Vec<u8>, u32> {
    const HEADER_BYTES: u32 = 20;
    const SELF_RELATIVE: u16 = 0x8000;
    const MAX_BYTES: u32 = 0x1_0000;

    // SAFETY: every descriptor has this header.
    let header = unsafe { read_bytes(descriptor, HEADER_BYTES) }?;
    let read_u32 = |offset: usize| {
        u32::from_le_bytes([
            header[offset],
            header[offset + 1],
            header[offset + 2],
            header[offset + 3],
        ])
    };

    let revision = header[0];
    let control = u16::from_le_bytes([header[2], header[3]]);
    if revision != 1 || control & SELF_RELATIVE == 0 {
        return Err(ERROR_INVALID_SECURITY_DESCR);
    }

    let mut end = HEADER_BYTES;
    // The header holds the offsets of the owner SID, the group SID, the SACL and the DACL.
    for (offset, is_acl) in [(4, false), (8, false), (12, true), (16, true)] {
        let start = read_u32(offset);
        if start == 0 {
            continue;
        }
        if !(HEADER_BYTES..=MAX_BYTES).contains(&start) {
            return Err(ERROR_INVALID_SECURITY_DESCR);
        }

        // SAFETY: an offset of a whole descriptor; both parts begin with at least four bytes.
        let part = unsafe { read_bytes(descriptor.add(start as usize), 4) }?;
        let length = if is_acl {
            u32::from(u16::from_le_bytes([part[2], part[3]]))
        } else {
            // A SID has 8 fixed bytes, and 4 for each subauthority.
            8 + 4 * u32::from(part[1])
        };
        end = end.max(start + length);
    }

    if end > MAX_BYTES {
        return Err(ERROR_INVALID_SECURITY_DESCR);
    }
    // SAFETY: the descriptor is whole, so it reaches to the end of its last part.
    unsafe { read_bytes(descriptor, end) }.map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_length_of_self_relative_descriptor() {
        let bytes = wolfden_client::queries::default_security();
        // SAFETY: a whole descriptor, as this test is about to prove.
        assert_eq!(unsafe { read_security_descriptor(bytes.as_ptr()) }, Ok(bytes.clone()));
        let mut absolute = bytes;
        absolute[3] = 0;
        // SAFETY: as above; only its header is read.
        let result = unsafe { read_security_descriptor(absolute.as_ptr()) };
        assert_eq!(result, Err(ERROR_INVALID_SECURITY_DESCR));
    }

    #[test]
    fn expands_generic_access_rights() {
        assert_eq!(effective_access(0), u32::MAX);
        assert_eq!(effective_access(MAXIMUM_ALLOWED), u32::MAX);
        assert_eq!(
            effective_access(GENERIC_READ) & (KEY_SET_VALUE | KEY_QUERY_VALUE),
            KEY_QUERY_VALUE
        );
        assert_eq!(effective_access(KEY_WRITE) & (KEY_SET_VALUE | KEY_QUERY_VALUE), KEY_SET_VALUE);
    }
}
