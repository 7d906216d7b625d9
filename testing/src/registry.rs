//! Cluster registry calls from resource libraries: reads from the state of their node, writes through the cluster.

use clusreg::{Batch, Hive, Value, ValueType};
use cluster_engine::state::{Answer, Command};
use cluster_engine::{NotDone, Refusal};
use resmon::protocol::{RegistryAnswer, RegistryCall};

/// ERROR_FILE_NOT_FOUND: no such key or value.
const NOT_FOUND: u32 = 2;

/// What becomes of a call.
pub(crate) enum Work {
    /// It is answered at once.
    Answer(Result<RegistryAnswer, Refusal>),
    /// It changes the registry. `created`: the key that it makes did not exist.
    Write { command: Command, created: bool },
}

pub(crate) fn work(hive: &Hive, call: &RegistryCall) -> Work {
    let write = |batch, created| Work::Write { command: Command::Registry { batch }, created };
    let missing =
        |what: &str| Work::Answer(Err(Refusal::new(NOT_FOUND, format!("the cluster registry has no {what}"))));
    let key = match call {
        RegistryCall::Set { path, name, kind, bytes } => {
            let value = Value { kind: ValueType(*kind), data: bytes.clone() };
            return write(Batch::at(path.as_str()).set_value(name.as_str(), value), false);
        }
        RegistryCall::DeleteKey { path } => return write(Batch::at("").delete_key(path.as_str()), false),
        RegistryCall::Open { path }
        | RegistryCall::Create { path }
        | RegistryCall::Query { path, .. }
        | RegistryCall::Delete { path, .. }
        | RegistryCall::List { path } => path,
    };
    let Some(found) = hive.key(key) else {
        let is_made = matches!(call, RegistryCall::Create { .. });
        return if is_made {
            write(Batch::at("").create_key(key.as_str()), true)
        } else {
            missing(&format!("key {key:?}"))
        };
    };
    let done = Work::Answer(Ok(RegistryAnswer::Done { created: false }));
    match call {
        RegistryCall::Query { name, .. } => match hive.value(key, name) {
            Some(value) => Work::Answer(Ok(RegistryAnswer::Value { kind: value.kind.0, bytes: value.data.clone() })),
            None => missing(&format!("value {name:?} in {key:?}")),
        },
        RegistryCall::Delete { name, .. } => match hive.value(key, name) {
            Some(_) => write(Batch::at(key.as_str()).delete_value(name.as_str()), false),
            None => missing(&format!("value {name:?} in {key:?}")),
        },
        RegistryCall::List { .. } => Work::Answer(Ok(RegistryAnswer::Listing {
            values: found.values().map(|(name, value)| (name.to_owned(), value.kind.0, value.data.clone())).collect(),
            subkeys: found.subkeys().map(|sub| sub.name().to_owned()).collect(),
        })),
        RegistryCall::Open { .. }
        | RegistryCall::Create { .. }
        | RegistryCall::Set { .. }
        | RegistryCall::DeleteKey { .. } => done,
    }
}

/// The answer to a call that was submitted.
pub(crate) fn written(result: &Result<Answer, NotDone>, created: bool) -> Result<RegistryAnswer, Refusal> {
    match result {
        Ok(_) => Ok(RegistryAnswer::Done { created }),
        Err(told) => Err(Refusal::new(told.code(), told.to_string())),
    }
}
