//! A key of the cluster registry, for resource types that keep more than properties there.

use std::sync::Arc;

use resapi_sys_mock::abi::KEY_ALL_ACCESS;
use resapi_sys_mock::host;
use resapi_sys_mock::property_list::Value;
use wolfden_api::codes::win32::{ERROR_FILE_NOT_FOUND, ERROR_INVALID_DATA, ERROR_NO_MORE_ITEMS};

use crate::ffi::host::HostClient;
use crate::{Error, Result};

/// Maximum number of values or keys that one listing returns.
const MAX_LISTED_ITEMS: u32 = 10_000;

/// An open key of the cluster registry, replicated to all nodes. Closed when the last clone is
/// dropped.
///
/// A write blocks until the cluster commits it, so avoid needless writes on the monitor's thread.
#[derive(Clone, Debug)]
pub struct RegistryKey {
    handle: Arc<KeyHandle>,
}

/// The one handle behind all clones.
#[derive(Debug)]
struct KeyHandle {
    host: HostClient,
    key: usize,
}

impl Drop for KeyHandle {
    fn drop(&mut self) {
        // A handle that the host no longer knows needs no closing.
        let _ = self.host.close_key(self.key);
    }
}

impl RegistryKey {
    /// Reopens the key that a monitor passed to `Open`, because that handle is not ours to keep or
    /// close.
    pub(crate) fn duplicate(host: HostClient, borrowed_key: usize) -> Result<Self> {
        let key = host
            .open_key(borrowed_key, "", KEY_ALL_ACCESS)
            .map_err(|code| Error::from_code(code, "cannot open the key of the resource"))?;
        Ok(Self { handle: Arc::new(KeyHandle { host, key }) })
    }

    /// Opens a subkey; `path` is separated by `\`, with no leading separator. `None` if missing.
    pub fn key(&self, path: &str) -> Result<Option<Self>> {
        match self.handle.host.open_key(self.handle.key, path, KEY_ALL_ACCESS) {
            Ok(key) => Ok(Some(self.child(key))),
            Err(ERROR_FILE_NOT_FOUND) => Ok(None),
            Err(code) => Err(Error::from_code(code, &format!("cannot open the key {path}"))),
        }
    }

    /// Opens a subkey, creating any missing levels.
    pub fn create_key(&self, path: &str) -> Result<Self> {
        self.check_call("ClusterRegCreateKey")?;
        let created = self.handle.host.create_key(self.handle.key, path, KEY_ALL_ACCESS);
        created
            .map(|key| self.child(key))
            .map_err(|code| Error::from_code(code, &format!("cannot create the key {path}")))
    }

    /// Names of the subkeys.
    pub fn keys(&self) -> Result<Vec<String>> {
        self.enumerate(|index| self.handle.host.key_at(self.handle.key, index))
    }

    /// Reads a value; `""` is the default value. `None` when missing.
    pub fn value(&self, name: &str) -> Result<Option<Value>> {
        let stored = self.raw_value(name)?;
        stored.map(|stored| self.decode(name, &stored)).transpose()
    }

    /// Names and values of this key.
    pub fn values(&self) -> Result<Vec<(String, Value)>> {
        let stored = self.raw_values()?;
        stored
            .into_iter()
            .map(|(name, value)| self.decode(&name, &value).map(|value| (name, value)))
            .collect()
    }

    /// Writes a value.
    pub fn set_value(&self, name: &str, value: &Value) -> Result {
        self.check_call("ClusterRegSetValue")?;
        let (kind, data) = value.to_registry();
        self.handle
            .host
            .set_value(self.handle.key, name, &host::Value { kind, data })
            .map_err(|code| Error::from_code(code, &format!("cannot write the value {name}")))
    }

    /// Deletes a value if it exists.
    pub fn delete_value(&self, name: &str) -> Result {
        self.check_call("ClusterRegDeleteValue")?;
        match self.handle.host.delete_value(self.handle.key, name) {
            Ok(()) | Err(ERROR_FILE_NOT_FOUND) => Ok(()),
            Err(code) => Err(Error::from_code(code, &format!("cannot delete the value {name}"))),
        }
    }

    /// Asks the cluster about the resource with this id; `""` is the one that this key belongs to.
    pub(crate) fn query_cluster(
        &self,
        resource: &str,
        code: u32,
        input: &[u8],
    ) -> Result<Vec<u8>, u32> {
        #[cfg(windows)]
        if self.handle.host.table().QueryCluster.is_none() {
            // Read the name from the registry, because the resource may have been renamed since
            // Open.
            let name = match (resource, self.value("Name").map_err(|failure| failure.code.get())?) {
                ("", Some(Value::Sz(name))) => name,
                _ => resource.to_owned(),
            };
            return crate::ffi::clusapi::query_cluster(&name, code, input);
        }
        self.handle.host.query_cluster(self.handle.key, resource, code, input)
    }

    /// The raw type and bytes of a value.
    fn raw_value(&self, name: &str) -> Result<Option<host::Value>> {
        match self.handle.host.query_value(self.handle.key, name) {
            Ok(value) => Ok(Some(value)),
            Err(ERROR_FILE_NOT_FOUND) => Ok(None),
            Err(code) => Err(Error::from_code(code, &format!("cannot read the value {name}"))),
        }
    }

    pub(crate) fn raw_values(&self) -> Result<Vec<(String, host::Value)>> {
        self.enumerate(|index| self.handle.host.value_at(self.handle.key, index))
    }

    /// Consults the call guard for a type that is linked into its monitor, as `libclusapi` does for
    /// a library.
    fn check_call(&self, function: &str) -> Result {
        let verdict = self.handle.host.guard_call(function, 0);
        verdict.map_err(|code| {
            Error::from_code(code, &format!("the call guard has refused {function}"))
        })
    }

    fn child(&self, key: usize) -> Self {
        Self { handle: Arc::new(KeyHandle { host: self.handle.host, key }) }
    }

    fn decode(&self, name: &str, stored: &host::Value) -> Result<Value> {
        Value::from_registry(stored.kind, &stored.data).ok_or_else(|| {
            Error::new(
                ERROR_INVALID_DATA,
                format!("the value {name} has a size that its type cannot have: set it again"),
            )
        })
    }

    fn enumerate<E>(&self, item_at: impl Fn(u32) -> Result<E, u32>) -> Result<Vec<E>> {
        let mut items = Vec::new();
        for index in 0..MAX_LISTED_ITEMS {
            match item_at(index) {
                Ok(item) => items.push(item),
                Err(ERROR_NO_MORE_ITEMS) => break,
                Err(code) => return Err(Error::from_code(code, "cannot list the key")),
            }
        }
        Ok(items)
    }
}
