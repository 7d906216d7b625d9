//! Reading and replacing whole keys of Wine's registry. Paths are relative to HKEY_LOCAL_MACHINE.

use std::collections::{BTreeMap, BTreeSet};

use clusreg::limits::{KEY_COST, MAX_VALUE_BYTES};
use wolfden_api::names;
use wolfden_api::registry::Value;

use super::KeyValues;
use crate::dll::windows_registry::{Key, RegistryError};

/// Why a key with its subtree was not read.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error(transparent)]
    Registry(#[from] RegistryError),
    #[error(
        "it holds more than the {MAX_VALUE_BYTES} bytes of a checkpoint; choose keys further down"
    )]
    TooLarge,
}

/// A key and its subtree, parents first; nothing if it does not exist.
pub(super) fn read(path: &str) -> Result<Vec<KeyValues>, ReadError> {
    let mut tree = Vec::new();
    let mut unread = vec![path.to_owned()];
    let mut bytes = 0;
    while let Some(path) = unread.pop() {
        let Some(key) = Key::open(&path)? else { continue };
        let values = key.values()?;
        bytes += KEY_COST
            + values.iter().map(|(name, value)| name.len() + value.data.len()).sum::<usize>();
        if bytes > MAX_VALUE_BYTES {
            return Err(ReadError::TooLarge);
        }

        unread.extend(key.subkeys()?.into_iter().map(|name| format!("{path}\\{name}")));
        tree.push(KeyValues { path, values });
    }
    Ok(tree)
}

/// Makes a subtree equal to `tree`. The keys that stay are changed in place, because a library may
/// have them open.
pub(super) fn replace(tree: &[KeyValues]) -> Result<(), RegistryError> {
    let wanted: BTreeSet<_> = tree.iter().map(|key| names::fold(&key.path)).collect();
    for KeyValues { path, values } in tree {
        let key = Key::create(path)?;
        replace_values(&key, values)?;
        for subkey in key.subkeys()?.into_iter().map(|name| format!("{path}\\{name}")) {
            if !wanted.contains(&names::fold(&subkey)) {
                Key::delete_tree(&subkey)?;
            }
        }
    }
    Ok(())
}

/// Makes the values of a key equal to `values`. Writes only what differs, so that watchers of the
/// key are not woken.
pub(super) fn replace_values(key: &Key, values: &[(String, Value)]) -> Result<(), RegistryError> {
    let mut old: BTreeMap<_, _> = key
        .values()?
        .into_iter()
        .map(|(name, value)| (names::fold(&name), (name, value)))
        .collect();

    for (name, value) in values {
        if old.remove(&names::fold(name)).is_none_or(|(_, old)| old != *value) {
            key.set(name, value)?;
        }
    }
    old.values().try_for_each(|(name, _)| key.delete_value(name))
}
