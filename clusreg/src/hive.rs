//! The hive: the whole tree of keys and values, in memory.
//!
//! A hive is plain data: hives with the same content are equal, ordering is deterministic, and it
//! changes only through [`Hive::apply`]. Keys are reference counted and copy-on-write, so cloning
//! is free, rolling back a refused batch is exact, and [`Hive::diff`] skips shared subtrees.

use std::sync::Arc;

use wolfden_api::names;
use wolfden_api::registry::Value;

use crate::error::Error;
use crate::file_time::FileTime;
use crate::key::{Key, Values};
use crate::shared_map::SharedMap;
use crate::{limits, name};

/// The tree of keys and values that a cluster agrees on (reference 06.2).
///
/// Every node has one inside its replicated state. The root has no name; paths are relative to it
/// and separated by `\`. Reading is done through [`Hive::key`] and [`Hive::value`], writing through
/// [`Hive::apply`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hive {
    pub(crate) root: Arc<Node>,
    bytes: usize,
}

/// One key with its values and subkeys, both ordered by case-folded name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) name: Arc<str>,
    pub(crate) last_write: FileTime,
    pub(crate) values: SharedMap<Arc<str>, NamedValue>,
    pub(crate) keys: SharedMap<Arc<str>, Node>,
}

/// A value with the name it was created with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NamedValue {
    pub(crate) name: Arc<str>,
    pub(crate) value: Value,
}

impl Default for Hive {
    fn default() -> Hive {
        Hive { root: Arc::new(Node::new("".into(), FileTime::default())), bytes: 0 }
    }
}

impl Node {
    pub(crate) fn new(name: Arc<str>, last_write: FileTime) -> Node {
        Node { name, last_write, values: SharedMap::default(), keys: SharedMap::default() }
    }

    /// Adds a deserialized value to a key that is not part of a hive yet, and returns its size
    /// towards the hive limit.
    pub(crate) fn restore_value(&mut self, name: Arc<str>, value: Value) -> Result<usize, Error> {
        check_value(&name, &value)?;
        let cost = value_cost(&name, &value);
        self.values.insert(name::fold_shared(&name), NamedValue { name, value });
        Ok(cost)
    }

    pub(crate) fn value(&self, name: &str) -> Option<&Value> {
        self.named_value(name).map(|named| &named.value)
    }

    fn named_value(&self, name: &str) -> Option<&NamedValue> {
        let order = names::comparator(name);
        self.values.get_by(|key| order(key))
    }

    pub(crate) fn subkey(&self, name: &str) -> Option<&Node> {
        names::with_folded(name, |folded| self.keys.get(folded))
    }
}

/// Reading.
impl Hive {
    /// An empty hive: a root without values and subkeys, last written at time 0.
    pub fn new() -> Hive {
        Hive::default()
    }

    /// The key at `path` (`""` is the root), or `None` when there is none or the path is malformed.
    pub fn key(&self, path: &str) -> Option<Key<'_>> {
        Key::root(&self.root).key(path)
    }

    /// Is there a key at `path`?
    pub fn has_key(&self, path: &str) -> bool {
        self.node(path).is_some()
    }

    /// The values of the key at `path`, for multiple lookups. Empty if the key does not exist.
    pub fn values(&self, path: &str) -> Values<'_> {
        Values(self.node(path))
    }

    /// The value `name` of the key at `path`; the empty name is the default value.
    pub fn value(&self, path: &str, name: &str) -> Option<&Value> {
        self.values(path).value(name)
    }

    /// A DWORD value; `None` if it is missing or of another type.
    pub fn dword(&self, path: &str, name: &str) -> Option<u32> {
        self.values(path).dword(name)
    }

    /// A string value; `None` if it is missing or of another type.
    pub fn sz(&self, path: &str, name: &str) -> Option<String> {
        self.values(path).sz(name)
    }

    /// A list value; `None` if it is missing or of another type.
    pub fn multi_sz(&self, path: &str, name: &str) -> Option<Vec<String>> {
        self.values(path).multi_sz(name)
    }

    /// Builds a hive from a deserialized tree whose keys and values are already validated and add
    /// up to `bytes`.
    pub(crate) fn from_root(root: Option<Node>, bytes: usize) -> Result<Hive, Error> {
        if bytes > limits::MAX_HIVE_BYTES {
            return Err(Error::HiveFull { bytes });
        }
        Ok(root.map_or_else(Hive::new, |root| Hive { root: Arc::new(root), bytes }))
    }

    /// The size of the hive as the limit [`limits::MAX_HIVE_BYTES`] counts it: the names and data
    /// of everything below the root, and a fixed cost per key and value.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn node(&self, path: &str) -> Option<&Node> {
        if path.is_empty() {
            return Some(&self.root);
        }
        path.split(name::SEPARATOR).try_fold(&*self.root, |node, name| node.subkey(name))
    }

    /// The path in the letter case with which each key was created, or `None` if the key does not
    /// exist.
    pub(crate) fn canonical_path(&self, names: &[&str]) -> Option<String> {
        let mut node = &*self.root;
        let mut path = String::with_capacity(names.iter().map(|name| name.len() + 1).sum());
        for name in names {
            node = node.subkey(name)?;
            name::push(&mut path, &node.name);
        }
        Some(path)
    }
}

/// Single mutations. [`Hive::apply`] calls these, and restores the hive when a later step fails.
/// Paths must have gone through [`name::split`].
impl Hive {
    /// Creates the missing keys of a path, adds their paths to `created`, and returns the path as
    /// it is written in the tree.
    pub(crate) fn create_key(
        &mut self,
        names: &[&str],
        at: FileTime,
        created: &mut Vec<String>,
    ) -> Result<String, Error> {
        let deepest_existing_key = (0..=names.len())
            .rev()
            .find_map(|depth| Some((depth, self.canonical_path(&names[..depth])?)));
        let (depth, mut path) = deepest_existing_key.unwrap_or_default();
        let missing = &names[depth..];
        if missing.is_empty() {
            return Ok(path);
        }

        let added = missing.iter().map(|name| limits::KEY_COST + name.len()).sum();
        self.bytes = checked_size(self.bytes, added, 0)?;

        let mut node = self.node_mut(&path)?;
        for name in missing {
            node.last_write = at;
            let name: Arc<str> = Arc::from(*name);
            name::push(&mut path, &name);
            created.push(path.clone());
            node = node.keys.get_or_insert(name::fold_shared(&name), || Node::new(name, at));
        }
        Ok(path)
    }

    /// Sets a value of an existing key and returns its name as it is written in the tree.
    pub(crate) fn set_value(
        &mut self,
        path: &str,
        name: &str,
        value: &Value,
        at: FileTime,
    ) -> Result<Arc<str>, Error> {
        check_value(name, value)?;

        let bytes = self.bytes;
        let node = self.node_mut(path)?;
        let old = node.named_value(name);
        let name: Arc<str> = old.map_or_else(|| Arc::from(name), |named| Arc::clone(&named.name));
        let freed = old.map_or(0, |named| value_cost(&named.name, &named.value));
        let bytes = checked_size(bytes, value_cost(&name, value), freed)?;

        node.last_write = at;
        let named = NamedValue { name: Arc::clone(&name), value: value.clone() };
        node.values.insert(name::fold_shared(&name), named);
        self.bytes = bytes;
        Ok(name)
    }

    /// Deletes a value when it is there and returns the name it had.
    pub(crate) fn remove_value(
        &mut self,
        path: &str,
        name: &str,
        at: FileTime,
    ) -> Option<Arc<str>> {
        // Check first, because `node_mut` copies the shared keys on the path.
        self.node(path)?.value(name)?;
        let node = self.node_mut(path).ok()?;
        let named = node.values.remove(names::fold(name).as_str())?;
        node.last_write = at;
        self.bytes -= value_cost(&named.name, &named.value);
        Some(named.name)
    }

    /// Deletes a key with all that is below it, and adds the paths of the deleted keys to
    /// `deleted`, children first. The root stays.
    pub(crate) fn delete_tree(&mut self, path: &str, at: FileTime, deleted: &mut Vec<String>) {
        let (parent, name) = path.rsplit_once(name::SEPARATOR).unwrap_or(("", path));
        if self.node(path).is_none() {
            return;
        }

        let Ok(node) = self.node_mut(parent) else {
            return;
        };
        let Some(removed) = node.keys.remove(names::fold(name).as_str()) else {
            return;
        };

        node.last_write = at;
        self.bytes -= list_tree(&removed, path.to_owned(), deleted);
    }

    /// Adds a stored key below an existing parent. Its size is counted and all limits are checked.
    #[cfg(feature = "store")]
    pub(crate) fn restore_key(&mut self, path: &str, last_write: FileTime) -> Result<(), Error> {
        let names = name::split(path)?;
        let mut created = Vec::new();
        self.create_key(&names, last_write, &mut created)?;
        self.node_mut(path)?.last_write = last_write;
        Ok(())
    }

    /// The node at a path, copying each shared node on the path.
    fn node_mut(&mut self, path: &str) -> Result<&mut Node, Error> {
        let mut node = Arc::make_mut(&mut self.root);
        if !path.is_empty() {
            for name in path.split(name::SEPARATOR) {
                let child = names::with_folded(name, |folded| node.keys.get_mut(folded));
                node = child.ok_or_else(|| Error::KeyMissing { path: path.to_owned() })?;
            }
        }
        Ok(node)
    }
}

/// The hive's size after adding and freeing bytes. Fails if it grows beyond the limit.
fn checked_size(bytes: usize, added: usize, freed: usize) -> Result<usize, Error> {
    let bytes = bytes + added - freed;
    if bytes > limits::MAX_HIVE_BYTES && added > freed {
        Err(Error::HiveFull { bytes })
    } else {
        Ok(bytes)
    }
}

fn check_value(name: &str, value: &Value) -> Result<(), Error> {
    name::check_value_name(name)?;
    match value.data.len() {
        bytes if bytes > limits::MAX_VALUE_BYTES => {
            Err(Error::ValueTooLarge { name: name::shorten(name), bytes })
        }
        _ => Ok(()),
    }
}

fn value_cost(name: &str, value: &Value) -> usize {
    limits::VALUE_COST + name.len() + value.data.len()
}

/// Lists the keys of a tree, children first, and returns the tree's size as counted towards the
/// hive limit.
fn list_tree(node: &Node, path: String, paths: &mut Vec<String>) -> usize {
    let mut cost = limits::KEY_COST + node.name.len();
    cost += node.values.values().map(|named| value_cost(&named.name, &named.value)).sum::<usize>();
    for child in node.keys.values() {
        let mut child_path = path.clone();
        name::push(&mut child_path, &child.name);
        cost += list_tree(child, child_path, paths);
    }
    paths.push(path);
    cost
}
