//! The cluster registry for API clients: reads from this node's state, changes through Raft.

use wolfden_api::codes::win32;
use wolfden_api::registry::{Batch, Command, Value, ValueType};
use wolfden_api::rpc::{RegCommand, RegKey, RegValue, Response};
use wolfden_api::{Operation, Refusal, RequestError};
use wolfden_engine::state::ClusterState;

use super::backend::Backend;

/// A key with its values and the names of its subkeys.
pub(super) fn read_key(state: &ClusterState, path: &str) -> Result<Response, Refusal> {
    let key = state.hive.key(path).ok_or_else(|| key_not_found(path))?;
    let values = key.values().map(|(name, value)| (name.to_owned(), to_reg_value(value))).collect();
    let subkeys = key.subkeys().map(|sub| (sub.name().to_owned(), sub.last_write().0)).collect();
    Ok(Response::Key(RegKey { values, subkeys, last_write: key.last_write().0 }))
}

/// One value.
pub(super) fn read_value(
    state: &ClusterState,
    path: &str,
    name: &str,
) -> Result<Response, Refusal> {
    let key = state.hive.key(path).ok_or_else(|| key_not_found(path))?;
    let value = key.value(name).ok_or_else(|| value_not_found(path, name))?;
    Ok(Response::Value(to_reg_value(value)))
}

/// Reads several keys or values from one state. A `None` name only checks that the key exists.
pub(super) fn read_many(state: &ClusterState, reads: &[(String, Option<String>)]) -> Response {
    let read_one = |(path, name): &(String, Option<String>)| {
        let key = state.hive.key(path).ok_or(win32::ERROR_FILE_NOT_FOUND)?;
        match name {
            Some(name) => key
                .value(name)
                .map(|value| Some(to_reg_value(value)))
                .ok_or(win32::ERROR_FILE_NOT_FOUND),
            None => Ok(None),
        }
    };
    Response::Values(reads.iter().map(read_one).collect())
}

pub(super) fn to_reg_value(value: &Value) -> RegValue {
    RegValue { kind: value.kind.0, bytes: value.data.clone() }
}

/// Applies an atomic batch. On failure the response has the index of the failed command (reference
/// 06.4).
pub(super) async fn apply_batch(
    backend: &dyn Backend,
    base: String,
    commands: Vec<RegCommand>,
) -> Result<Response, RequestError> {
    let mut batch = Batch::at(base);
    for (index, command) in commands.into_iter().enumerate() {
        match to_registry_command(command) {
            Some(command) => batch = batch.command(command),
            None => {
                let failed = i32::try_from(index).unwrap_or(-1);
                return Ok(Response::BatchFailed {
                    failed_index: failed,
                    code: win32::ERROR_INVALID_PARAMETER,
                });
            }
        }
    }

    match super::execute(backend, [Operation::Registry { batch }]).await {
        Ok(_) => Ok(Response::Done),
        Err(RequestError::Refused(refusal)) => {
            match refusal.failed_command.and_then(|index| i32::try_from(index).ok()) {
                Some(failed) => {
                    Ok(Response::BatchFailed { failed_index: failed, code: refusal.code })
                }
                None => Err(refusal.into()),
            }
        }
        Err(unknown) => Err(unknown),
    }
}

/// Converts a wire command into a registry command; `None` if it is not allowed in a batch.
fn to_registry_command(command: RegCommand) -> Option<Command> {
    let RegCommand { command, name, value } = command;
    let value = Value { kind: ValueType(value.kind), data: value.bytes };
    Some(match command {
        RegCommand::SET_VALUE => Command::SetValue { name, value },
        RegCommand::CREATE_KEY => Command::CreateKey { path: name },
        RegCommand::DELETE_KEY => Command::DeleteTree { path: name },
        RegCommand::DELETE_ONE_KEY => Command::DeleteKey { path: name },
        RegCommand::DELETE_VALUE => Command::DeleteValue { name },
        RegCommand::CONDITION_EXISTS => Command::ValueExists { name },
        RegCommand::CONDITION_NOT_EXISTS => Command::ValueNotExists { name },
        RegCommand::CONDITION_IS_EQUAL => Command::ValueEqual { name, value },
        RegCommand::CONDITION_IS_NOT_EQUAL => Command::ValueNotEqual { name, value },
        RegCommand::CONDITION_IS_GREATER_THAN => Command::ValueGreater { name, value },
        RegCommand::CONDITION_IS_LESS_THAN => Command::ValueLess { name, value },
        RegCommand::CONDITION_KEY_EXISTS => Command::KeyExists { path: name },
        RegCommand::CONDITION_KEY_NOT_EXISTS => Command::KeyNotExists { path: name },
        _ => return None,
    })
}

fn key_not_found(path: &str) -> Refusal {
    Refusal::new(win32::ERROR_FILE_NOT_FOUND, format!("The cluster registry has no key '{path}'."))
        .with_fact("Path", path)
}

fn value_not_found(path: &str, name: &str) -> Refusal {
    Refusal::new(win32::ERROR_FILE_NOT_FOUND, format!("The key '{path}' has no value '{name}'."))
        .with_fact("Value", name)
}
