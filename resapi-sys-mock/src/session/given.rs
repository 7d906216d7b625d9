//! The cluster registry without a cluster: below the key that Open was given, a monitor's own functions read and write it.
//!
//! So a library that was linked with `clusapi` and `resutils` finds its properties even in a standalone test monitor.
//! Everything else needs a cluster.

use crate::codes::win32::{
    ERROR_CALL_NOT_IMPLEMENTED, ERROR_FILE_NOT_FOUND, ERROR_NO_MORE_ITEMS, RPC_S_SERVER_UNAVAILABLE,
};
use crate::host::{self, Bound};
use crate::rpc::{Ask, RegCommand, RegKey, RegValue, Told};

/// KEY_ALL_ACCESS.
const ALL: u32 = 0x000F_003F;
/// CLUSREG_SET_VALUE, CLUSREG_CREATE_KEY, CLUSREG_DELETE_VALUE.
const SET_VALUE: u32 = 1;
const CREATE_KEY: u32 = 2;
const DELETE_VALUE: u32 = 4;

/// A key of the monitor.
pub(super) struct Given {
    pub(super) monitor: Bound,
    pub(super) key: usize,
    pub(super) path: String,
}

impl Given {
    /// As a cluster would answer.
    pub(super) fn answer(&self, ask: &Ask) -> Result<Told, u32> {
        match ask {
            Ask::ReadKey { path } => self.read(path).map(Told::Key),
            Ask::ReadValue { path, name } => {
                let value = self.within(path, |key| self.monitor.query_value(key, name))?;
                Ok(Told::Value(RegValue { kind: value.kind, bytes: value.data }))
            }
            Ask::Change { base, commands } => Ok(match self.change(base, commands) {
                Ok(()) => Told::Done,
                Err((failed, code)) => Told::Unchanged { failed, code },
            }),
            _ => Err(RPC_S_SERVER_UNAVAILABLE),
        }
    }

    fn read(&self, path: &str) -> Result<RegKey, u32> {
        self.within(path, |key| {
            let value = |(name, value): (String, host::Value)| (name, RegValue { kind: value.kind, bytes: value.data });
            Ok(RegKey {
                values: all(|at| self.monitor.value_at(key, at).map(value))?,
                subkeys: all(|at| self.monitor.key_at(key, at).map(|name| (name, 0)))?,
                last_write: 0,
            })
        })
    }

    /// One command after the other. An error says which one was refused.
    fn change(&self, base: &str, commands: &[RegCommand]) -> Result<(), (i32, u32)> {
        let mut path = base.to_owned();
        for (at, command) in commands.iter().enumerate() {
            let refused = |code| (at as i32, code);
            if command.command == CREATE_KEY {
                path = [base, &command.name]
                    .iter()
                    .filter(|part| !part.is_empty())
                    .copied()
                    .collect::<Vec<_>>()
                    .join("\\");
                let below = self.below(&path).map_err(refused)?;
                let key = self.monitor.create_key(self.key, &below, ALL).map_err(refused)?;
                self.monitor.close_key(key).map_err(refused)?;
                continue;
            }
            let done = self.within(&path, |key| match command.command {
                SET_VALUE => {
                    let value = host::Value { kind: command.value.kind, data: command.value.bytes.clone() };
                    self.monitor.set_value(key, &command.name, &value)
                }
                DELETE_VALUE => self.monitor.delete_value(key, &command.name),
                _ => Err(ERROR_CALL_NOT_IMPLEMENTED),
            });
            done.map_err(refused)?;
        }
        Ok(())
    }

    fn within<T>(&self, path: &str, work: impl FnOnce(usize) -> Result<T, u32>) -> Result<T, u32> {
        let key = self.monitor.open_key(self.key, &self.below(path)?, ALL)?;
        let done = work(key);
        // A key that cannot be closed was closed with its resource.
        let _ = self.monitor.close_key(key);
        done
    }

    /// The path from the key on; what is not below it is not there.
    fn below(&self, path: &str) -> Result<String, u32> {
        let rest = path.get(self.path.len()..).filter(|_| path.starts_with(&self.path)).ok_or(ERROR_FILE_NOT_FOUND)?;
        Ok(rest.trim_start_matches('\\').to_owned())
    }
}

/// Everything that is counted from 0 on.
fn all<T>(at: impl Fn(u32) -> Result<T, u32>) -> Result<Vec<T>, u32> {
    let mut found = Vec::new();
    for index in 0.. {
        match at(index) {
            Ok(one) => found.push(one),
            Err(ERROR_NO_MORE_ITEMS) => break,
            Err(code) => return Err(code),
        }
    }
    Ok(found)
}
