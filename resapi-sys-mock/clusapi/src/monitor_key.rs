//! The key that a Resource Monitor passes to Open, and the keys opened below it.
//!
//! These are the monitor's own handles. Opening, reading, writing and listing go through the
//! monitor, so they work wherever it runs, with or without a cluster, and it knows which keys a
//! resource leaves open. Batches, notifications and security descriptors need a session: see
//! [`crate::handles::key`].

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use resapi_sys_mock::abi::HANDLE;
use resapi_sys_mock::call_guard;
use resapi_sys_mock::host::{HostClient, Value};
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_FILE_NOT_FOUND};
use wolfden_api::rpc::RegValue;

use crate::registry::{
    KEY_CREATE_SUB_KEY, KEY_ENUMERATE_SUB_KEYS, KEY_QUERY_VALUE, KEY_SET_VALUE, effective_access,
};
use crate::{handles, notify_port};

/// The access rights of the keys that were opened here, by handle. The monitor does not enforce
/// rights itself. The key that was passed to Open is not listed, and has all rights.
static ACCESS: Mutex<BTreeMap<usize, u32>> = Mutex::new(BTreeMap::new());

/// A key handle that is assumed to belong to the monitor. If it is invalid, the monitor rejects it.
pub(crate) struct MonitorKey {
    pub(crate) monitor: &'static HostClient,
    handle: usize,
    /// `KEY_*`.
    pub(crate) access: u32,
}

impl MonitorKey {
    /// `None` outside a monitor, and for a key of this library.
    pub(crate) fn find(handle: HANDLE) -> Option<MonitorKey> {
        let monitor = call_guard::monitor()?;
        if handles::local_key(handle).is_ok() {
            return None;
        }

        let access = lock_access().get(&(handle as usize)).copied().unwrap_or(u32::MAX);
        Some(MonitorKey { monitor, handle: handle as usize, access })
    }

    pub(crate) fn open(&self, sub_key: &str, access: u32) -> Result<HANDLE, u32> {
        let opened = self.monitor.open_key(self.handle, sub_key.trim_end_matches('\\'), access)?;
        lock_access().insert(opened, effective_access(access));
        Ok(opened as HANDLE)
    }

    /// Opens a subkey, creating it if it is missing. The flag is true if the subkey was created.
    pub(crate) fn create(&self, sub_key: &str, access: u32) -> Result<(HANDLE, bool), u32> {
        match self.open(sub_key, access) {
            Err(ERROR_FILE_NOT_FOUND) => self.check_access(KEY_CREATE_SUB_KEY)?,
            result => return result.map(|opened| (opened, false)),
        }
        let created =
            self.monitor.create_key(self.handle, sub_key.trim_end_matches('\\'), access)?;
        lock_access().insert(created, effective_access(access));
        Ok((created as HANDLE, true))
    }

    pub(crate) fn close(self) -> Result<(), u32> {
        lock_access().remove(&self.handle);
        self.monitor.close_key(self.handle)?;
        notify_port::on_handle_closed(self.handle);
        Ok(())
    }

    pub(crate) fn value(&self, name: &str) -> Result<RegValue, u32> {
        self.check_access(KEY_QUERY_VALUE)?;
        self.monitor.query_value(self.handle, name).map(to_reg_value)
    }

    pub(crate) fn set_value(&self, name: &str, kind: u32, data: &[u8]) -> Result<(), u32> {
        self.check_access(KEY_SET_VALUE)?;
        self.monitor.set_value(self.handle, name, &Value { kind, data: data.to_vec() })
    }

    pub(crate) fn delete_value(&self, name: &str) -> Result<(), u32> {
        self.check_access(KEY_SET_VALUE)?;
        self.monitor.delete_value(self.handle, name)
    }

    pub(crate) fn value_at(&self, index: u32) -> Result<(String, RegValue), u32> {
        self.check_access(KEY_QUERY_VALUE)?;
        self.monitor.value_at(self.handle, index).map(|(name, value)| (name, to_reg_value(value)))
    }

    pub(crate) fn subkey_at(&self, index: u32) -> Result<String, u32> {
        self.check_access(KEY_ENUMERATE_SUB_KEYS)?;
        self.monitor.key_at(self.handle, index)
    }

    fn check_access(&self, right: u32) -> Result<(), u32> {
        if self.access & right == right { Ok(()) } else { Err(ERROR_ACCESS_DENIED) }
    }
}

fn to_reg_value(value: Value) -> RegValue {
    RegValue { kind: value.kind, bytes: value.data }
}

fn lock_access() -> MutexGuard<'static, BTreeMap<usize, u32>> {
    ACCESS.lock().unwrap_or_else(PoisonError::into_inner)
}
