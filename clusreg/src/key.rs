//! Reading one key: its values, subkeys and statistics.

use wolfden_api::registry::Value;

use crate::file_time::FileTime;
use crate::hive::Node;
use crate::name;

/// A read-only view of a key in a [`crate::Hive`]. It borrows the hive, so the key cannot change.
#[derive(Debug, Clone)]
pub struct Key<'a> {
    node: &'a Node,
    path: String,
}

/// The values of a key that may not exist.
#[derive(Debug, Clone, Copy)]
pub struct Values<'a>(pub(crate) Option<&'a Node>);

impl<'a> Values<'a> {
    /// The value called `name`, ignoring case; the empty name is the default value.
    pub fn value(self, name: &str) -> Option<&'a Value> {
        self.0?.value(name)
    }

    /// A DWORD value; `None` if it is missing or of another type.
    pub fn dword(self, name: &str) -> Option<u32> {
        self.value(name)?.as_dword()
    }

    /// A string value; `None` if it is missing or of another type.
    pub fn sz(self, name: &str) -> Option<String> {
        self.value(name)?.as_sz()
    }

    /// A list value; `None` if it is missing or of another type.
    pub fn multi_sz(self, name: &str) -> Option<Vec<String>> {
        self.value(name)?.as_multi_sz()
    }

    /// The values that differ in a later version of the key: each name with its new value, or
    /// `None` if deleted.
    pub fn diff(self, newer: Values<'a>) -> Vec<(&'a str, Option<&'a Value>)> {
        let pairs = match (self.0, newer.0) {
            (Some(old), Some(new)) => old.values.diff(&new.values),
            (Some(old), None) => old.values.values().map(|named| (Some(named), None)).collect(),
            (None, Some(new)) => new.values.values().map(|named| (None, Some(named))).collect(),
            (None, None) => Vec::new(),
        };

        let changed = pairs.into_iter().filter(|(old_value, new_value)| old_value != new_value);
        changed
            .filter_map(|(old_value, new_value)| {
                Some((&*new_value.or(old_value)?.name, new_value.map(|named| &named.value)))
            })
            .collect()
    }

    /// The values of a subkey.
    pub fn subkey_values(self, name: &str) -> Values<'a> {
        Values(self.0.and_then(|node| node.subkey(name)))
    }
}

/// The key statistics that `ClusterRegQueryInfoKey` returns (reference 06.3). Lengths are in
/// characters (UTF-16 units) without the NUL, sizes in bytes. There is no security descriptor, so
/// its size is not here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct KeyInfo {
    /// Number of direct subkeys.
    pub subkeys: usize,
    /// Length of the longest subkey name.
    pub max_subkey_chars: usize,
    /// Number of values.
    pub values: usize,
    /// Length of the longest value name.
    pub max_value_name_chars: usize,
    /// Size of the largest value's data.
    pub max_value_bytes: usize,
    /// When a value of the key, or the list of its subkeys, was last changed.
    pub last_write: FileTime,
}

impl<'a> Key<'a> {
    pub(crate) fn root(node: &'a Node) -> Key<'a> {
        Key { node, path: String::new() }
    }

    /// The name of the key as it was created; empty for the root.
    pub fn name(&self) -> &'a str {
        &self.node.name
    }

    /// The path from the root, each name as it was created.
    pub fn path(&self) -> String {
        self.path.clone()
    }

    /// When a value of the key, or the list of its subkeys, was last changed.
    pub fn last_write(&self) -> FileTime {
        self.node.last_write
    }

    /// The value called `name`, ignoring case; the empty name is the default value.
    pub fn value(&self, name: &str) -> Option<&'a Value> {
        self.node.value(name)
    }

    /// Its values, for lookup by name and type.
    pub fn values_by_name(&self) -> Values<'a> {
        Values(Some(self.node))
    }

    /// All values in the order of their folded names. The order is that of the indexes of
    /// `ClusterRegEnumValue`.
    pub fn values(&self) -> impl Iterator<Item = (&'a str, &'a Value)> + use<'a> {
        self.node.values.values().map(|named| (&*named.name, &named.value))
    }

    /// All direct subkeys in the order of their folded names. The order is that of the indexes of
    /// `ClusterRegEnumKey`.
    pub fn subkeys(&self) -> impl Iterator<Item = Key<'a>> + use<'a> {
        let parent = self.path.clone();
        self.node.keys.values().map(move |node| Key::child(&parent, node))
    }

    /// The key at `sub_path`, relative to this one; `""` is this key. `None` when there is none or
    /// the path is malformed.
    pub fn key(&self, sub_path: &str) -> Option<Key<'a>> {
        name::split(sub_path).ok()?.iter().try_fold(self.clone(), |key, name| {
            let node = key.node.subkey(name)?;
            Some(Key::child(&key.path, node))
        })
    }

    /// This key's statistics.
    pub fn info(&self) -> KeyInfo {
        let node = self.node;
        let subkey_chars = node.keys.values().map(|key| name::utf16_len(&key.name));
        let value_name_chars = node.values.values().map(|named| name::utf16_len(&named.name));
        let value_bytes = node.values.values().map(|named| named.value.data.len());

        KeyInfo {
            subkeys: node.keys.len(),
            max_subkey_chars: subkey_chars.max().unwrap_or(0),
            values: node.values.len(),
            max_value_name_chars: value_name_chars.max().unwrap_or(0),
            max_value_bytes: value_bytes.max().unwrap_or(0),
            last_write: node.last_write,
        }
    }

    fn child(parent: &str, node: &'a Node) -> Key<'a> {
        let mut path = parent.to_owned();
        name::push(&mut path, &node.name);
        Key { node, path }
    }
}
