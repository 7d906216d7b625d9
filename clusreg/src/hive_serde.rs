//! The hive as serde sees it: a flat list of keys, each before its subkeys.
//!
//! A flat list is compact (a key carries its own name and depth, not its path), identical for equal
//! hives, and reading it needs no recursion, so that no input can exhaust the stack. Input is
//! validated like any change: names, limits, duplicates.
//!
//! A hive is the registry's whole tree of keys and values.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wolfden_api::registry::Value;

use crate::file_time::FileTime;
use crate::hive::{Hive, Node};
use crate::{limits, name};

/// One key in the list: its depth (the root has 0), its name, its last write time, its values.
#[derive(Serialize)]
struct KeyOut<'a>(u32, &'a str, FileTime, Vec<(&'a str, &'a Value)>);

#[derive(Deserialize)]
struct KeyIn(u32, String, FileTime, Vec<(String, Value)>);

impl Serialize for Hive {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut keys = Vec::new();
        flatten(&self.root, 0, &mut keys);
        keys.serialize(serializer)
    }
}

fn flatten<'a>(node: &'a Node, depth: u32, keys: &mut Vec<KeyOut<'a>>) {
    let values = node.values.values().map(|named| (&*named.name, &named.value)).collect();
    keys.push(KeyOut(depth, &node.name, node.last_write, values));
    for child in node.keys.values() {
        flatten(child, depth + 1, keys);
    }
}

impl<'de> Deserialize<'de> for Hive {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Hive, D::Error> {
        hive_from_keys(Vec::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Why a list of keys is not a hive. `index` is a key's position in the list.
#[derive(Debug, thiserror::Error)]
enum KeyListError {
    #[error(
        "key {index} of the hive is at depth {depth}, which does not follow from the one before"
    )]
    BadDepth { index: usize, depth: usize },
    #[error("the root of the hive has a name")]
    NamedRoot,
    #[error("the name of key {index} of the hive is empty or has a backslash in it")]
    BadKeyName { index: usize },
    #[error("the key \"{path}\" is in the hive twice")]
    DuplicateKey { path: String },
    #[error("a value of the key \"{path}\" is in the hive twice")]
    DuplicateValue { path: String },
    #[error(transparent)]
    Refused(#[from] crate::Error),
}

/// Rebuilds the tree from the flat list, validating each key and adding up the hive's size.
fn hive_from_keys(keys: Vec<KeyIn>) -> Result<Hive, KeyListError> {
    // The stack of keys from the root to the last one read. A key is complete when one of the same
    // or a lower depth follows.
    let mut stack: Vec<Node> = Vec::new();
    let mut path = String::new();
    let mut bytes = 0;

    for (index, KeyIn(depth, name, last_write, values)) in keys.into_iter().enumerate() {
        let depth = depth as usize;
        // Only the first key is the root, and no key may skip a level.
        if (index == 0) != (depth == 0) || depth > stack.len() {
            return Err(KeyListError::BadDepth { index, depth });
        }
        if depth == 0 && !name.is_empty() {
            return Err(KeyListError::NamedRoot);
        }
        if depth > 0 && (name.is_empty() || name.contains(name::SEPARATOR)) {
            return Err(KeyListError::BadKeyName { index });
        }

        attach_keys_down_to_depth(&mut stack, depth, &mut path);
        if let Some(parent) = stack.last() {
            name::push(&mut path, &name);
            name::split(&path)?;
            if parent.subkey(&name).is_some() {
                return Err(KeyListError::DuplicateKey { path: name::shorten(&path) });
            }
            bytes += limits::KEY_COST + name.len();
        }

        let mut node = Node::new(name.into(), last_write);
        let count = values.len();
        for (name, value) in values {
            bytes += node.restore_value(name.into(), value)?;
        }
        if node.values.len() != count {
            return Err(KeyListError::DuplicateValue { path: name::shorten(&path) });
        }
        stack.push(node);
    }

    // Attach all remaining keys, which leaves only the root on the stack.
    attach_keys_down_to_depth(&mut stack, 1, &mut path);
    Ok(Hive::from_root(stack.pop(), bytes)?)
}

/// Pops the keys at `depth` and deeper off the stack, attaching each to its parent.
fn attach_keys_down_to_depth(stack: &mut Vec<Node>, depth: usize, path: &mut String) {
    while stack.len() > depth.max(1) {
        let Some(child) = stack.pop() else { return };
        path.truncate(path.rfind(name::SEPARATOR).unwrap_or(0));
        if let Some(parent) = stack.last_mut() {
            parent.keys.insert(name::fold_shared(&child.name), child);
        }
    }
}
