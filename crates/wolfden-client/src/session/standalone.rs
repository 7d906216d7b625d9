//! The cluster registry without a cluster: below the key that Open was given, a monitor's own
//! functions read and write it.
//!
//! So a library that was linked with `clusapi` and `resutils` finds its properties even in a
//! standalone test monitor. Everything else needs a cluster.

use resapi_sys_mock::abi::{
    CLUSREG_CREATE_KEY, CLUSREG_DELETE_VALUE, CLUSREG_SET_VALUE, KEY_ALL_ACCESS,
};
use resapi_sys_mock::host::{self, HostClient};
use wolfden_api::Operation;
use wolfden_api::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_FILE_NOT_FOUND, ERROR_NO_MORE_ITEMS, RPC_S_SERVER_UNAVAILABLE,
};
use wolfden_api::rpc::{RegCommand, RegKey, RegValue, Request, Response};

/// Serves registry requests from the key that a monitor passed to Open.
pub(super) struct StandaloneRegistry {
    pub(super) monitor: HostClient,
    pub(super) key: usize,
    pub(super) path: String,
}

impl StandaloneRegistry {
    /// Handles a request as a cluster would.
    pub(super) fn handle_request(&self, request: &Request) -> Result<Response, u32> {
        match request {
            Request::ReadKey { path } => self.read_key(path).map(Response::Key),
            Request::ReadValue { path, name } => {
                let value = self.with_key(path, |key| self.monitor.query_value(key, name))?;
                Ok(Response::Value(RegValue { kind: value.kind, bytes: value.data }))
            }
            Request::RegistryBatch { base, commands } => {
                Ok(match self.apply_batch(base, commands) {
                    Ok(()) => Response::Done,
                    Err((failed, code)) => Response::BatchFailed { failed_index: failed, code },
                })
            }
            Request::Execute {
                operation: Operation::DeleteRegistryValue { key, name }, ..
            } => {
                self.with_key(key, |key| self.monitor.delete_value(key, name))?;
                Ok(Response::Done)
            }
            _ => Err(RPC_S_SERVER_UNAVAILABLE),
        }
    }

    fn read_key(&self, path: &str) -> Result<RegKey, u32> {
        self.with_key(path, |key| {
            let value = |(name, value): (String, host::Value)| {
                (name, RegValue { kind: value.kind, bytes: value.data })
            };
            Ok(RegKey {
                values: collect_indexed(|index| self.monitor.value_at(key, index).map(value))?,
                subkeys: collect_indexed(|index| {
                    self.monitor.key_at(key, index).map(|name| (name, 0))
                })?,
                last_write: 0,
            })
        })
    }

    /// Applies the commands in order, not atomically. An error carries the index of the failed
    /// command.
    fn apply_batch(&self, base: &str, commands: &[RegCommand]) -> Result<(), (i32, u32)> {
        let mut path = base.to_owned();
        for (index, command) in commands.iter().enumerate() {
            let with_index = |code| (index as i32, code);
            if command.command == CLUSREG_CREATE_KEY {
                path = [base, &command.name]
                    .iter()
                    .filter(|part| !part.is_empty())
                    .copied()
                    .collect::<Vec<_>>()
                    .join("\\");
                let relative = self.relative_path(&path).map_err(with_index)?;
                let key = self
                    .monitor
                    .create_key(self.key, &relative, KEY_ALL_ACCESS)
                    .map_err(with_index)?;
                self.monitor.close_key(key).map_err(with_index)?;
                continue;
            }

            if command.command == RegCommand::DELETE_ONE_KEY {
                let full_path = format!("{base}\\{}", command.name);
                let relative =
                    self.relative_path(full_path.trim_start_matches('\\')).map_err(with_index)?;
                self.monitor.delete_key(self.key, &relative).map_err(with_index)?;
                continue;
            }

            let result = self.with_key(&path, |key| match command.command {
                CLUSREG_SET_VALUE => {
                    let value =
                        host::Value { kind: command.value.kind, data: command.value.bytes.clone() };
                    self.monitor.set_value(key, &command.name, &value)
                }
                CLUSREG_DELETE_VALUE => match self.monitor.delete_value(key, &command.name) {
                    Err(ERROR_FILE_NOT_FOUND) => Ok(()),
                    result => result,
                },
                _ => Err(ERROR_CALL_NOT_IMPLEMENTED),
            });
            result.map_err(with_index)?;
        }
        Ok(())
    }

    fn with_key<T>(
        &self,
        path: &str,
        action: impl FnOnce(usize) -> Result<T, u32>,
    ) -> Result<T, u32> {
        let key = self.monitor.open_key(self.key, &self.relative_path(path)?, KEY_ALL_ACCESS)?;
        let result = action(key);
        // A key that cannot be closed was closed with its resource.
        let _ = self.monitor.close_key(key);
        result
    }

    /// The path relative to the monitor's key; `ERROR_FILE_NOT_FOUND` if it lies outside.
    fn relative_path(&self, path: &str) -> Result<String, u32> {
        let rest = path.strip_prefix(self.path.as_str()).ok_or(ERROR_FILE_NOT_FOUND)?;
        Ok(rest.trim_start_matches('\\').to_owned())
    }
}

/// Calls `item_at` with 0, 1, ... until it returns `ERROR_NO_MORE_ITEMS`.
fn collect_indexed<T>(item_at: impl Fn(u32) -> Result<T, u32>) -> Result<Vec<T>, u32> {
    let mut items = Vec::new();
    for index in 0.. {
        match item_at(index) {
            Ok(item) => items.push(item),
            Err(ERROR_NO_MORE_ITEMS) => break,
            Err(code) => return Err(code),
        }
    }
    Ok(items)
}
