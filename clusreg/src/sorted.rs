//! An ordered map and set backed by sorted vectors. They behave and serialize like `BTreeMap` and
//! `BTreeSet`.
//!
//! They are for the hive, the engine and the simulator, where most maps hold a handful of entries
//! and are cloned often, and where they save about a fifth of the CPU time. Other code uses the
//! standard maps. Insertion and removal shift later entries, so a long queue belongs in a
//! `BTreeMap` even there.

mod set;

use std::borrow::Borrow;
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Bound, Index, RangeBounds};

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use set::VecSet;

/// A map sorted by key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VecMap<K, V>(Vec<(K, V)>);

/// A key's occupied or vacant slot.
pub struct Entry<'a, K, V> {
    map: &'a mut VecMap<K, V>,
    key: K,
    found: Result<usize, usize>,
}

impl<K, V> VecMap<K, V> {
    /// Creates an empty collection without allocating.
    #[must_use]
    pub const fn new() -> Self {
        VecMap(Vec::new())
    }

    /// The number of keys.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// True if empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes all elements, but keeps the allocated memory.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// The entries in key order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, value)| (key, value))
    }

    /// The entries in key order, with mutable values.
    pub fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// The keys in ascending order.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, _)| key)
    }

    /// The values, in the order of their keys.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    /// The values, in the order of their keys.
    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    /// The values, in the order of their keys.
    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.0.into_iter().map(|(_, value)| value)
    }

    /// Removes the entry with the smallest key.
    pub fn pop_first(&mut self) -> Option<(K, V)> {
        if self.is_empty() { None } else { Some(self.0.remove(0)) }
    }

    /// Keeps only the matching entries.
    pub fn retain(&mut self, mut is_wanted: impl FnMut(&K, &mut V) -> bool) {
        self.0.retain_mut(|(key, value)| is_wanted(key, value));
    }
}

impl<K: Ord, V> VecMap<K, V> {
    fn find<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        self.0.binary_search_by(|(entry_key, _)| entry_key.borrow().cmp(key))
    }

    /// Looks the argument up by binary search.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        Some(&self.0[self.find(key).ok()?].1)
    }

    /// Looks the argument up by binary search.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let index = self.find(key).ok()?;
        Some(&mut self.0[index].1)
    }

    /// Looks the argument up by binary search.
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.find(key).is_ok()
    }

    /// Inserts `value` and returns the key's previous value, if any.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        // Fast path: keys are often inserted in ascending order.
        let found = if self.0.last().is_none_or(|(last, _)| *last < key) {
            Err(self.len())
        } else {
            self.find(&key)
        };
        match found {
            Ok(index) => Some(std::mem::replace(&mut self.0[index].1, value)),
            Err(index) => {
                self.0.insert(index, (key, value));
                None
            }
        }
    }

    /// Removes `key` and returns its value, if any.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.0.remove(self.find(key).ok()?).1)
    }

    /// The entry for a key, to insert if missing.
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { found: self.find(&key), map: self, key }
    }

    /// The entries with these keys, in order.
    pub fn range<R: RangeBounds<K>>(
        &self,
        keys: R,
    ) -> impl DoubleEndedIterator<Item = (&K, &V)> + use<'_, K, V, R> {
        let start = self
            .0
            .partition_point(|(key, _)| !(keys.start_bound(), Bound::Unbounded).contains(key));
        let rest = &self.0[start..];
        rest[..rest.partition_point(|(key, _)| keys.contains(key))]
            .iter()
            .map(|(key, value)| (key, value))
    }

    /// Splits off this key and all later ones.
    #[must_use]
    pub fn split_off(&mut self, key: &K) -> Self {
        let (Ok(index) | Err(index)) = self.find(key);
        VecMap(self.0.split_off(index))
    }

    /// Removes all keys before this one.
    pub fn remove_before(&mut self, key: &K) {
        let (Ok(index) | Err(index)) = self.find(key);
        self.0.drain(..index);
    }
}

impl<'a, K, V> Entry<'a, K, V> {
    /// The existing value, or else a new one.
    pub fn or_insert_with(self, make: impl FnOnce() -> V) -> &'a mut V {
        let (Ok(index) | Err(index)) = self.found;
        if self.found.is_err() {
            self.map.0.insert(index, (self.key, make()));
        }
        &mut self.map.0[index].1
    }

    /// The existing value, or else this one.
    pub fn or_insert(self, value: V) -> &'a mut V {
        self.or_insert_with(|| value)
    }

    /// The existing value, or else the default.
    pub fn or_default(self) -> &'a mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        VecMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for VecMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for VecMap<K, V> {
    type Output = V;

    fn index(&self, key: &Q) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K: Ord, V> Extend<(K, V)> for VecMap<K, V> {
    fn extend<T: IntoIterator<Item = (K, V)>>(&mut self, entries: T) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for VecMap<K, V> {
    fn from_iter<T: IntoIterator<Item = (K, V)>>(entries: T) -> Self {
        let mut map = VecMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for VecMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<K, V> IntoIterator for VecMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a VecMap<K, V> {
    type Item = &'a (K, V);
    type IntoIter = std::slice::Iter<'a, (K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut VecMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter =
        std::iter::Map<std::slice::IterMut<'a, (K, V)>, fn(&'a mut (K, V)) -> Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }
}

impl<K: Serialize, V: Serialize> Serialize for VecMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for VecMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MapVisitor(PhantomData))
    }
}

struct MapVisitor<K, V>(PhantomData<(K, V)>);

impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Visitor<'de> for MapVisitor<K, V> {
    type Value = VecMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<VecMap<K, V>, A::Error> {
        let mut map = VecMap::new();
        while let Some((key, value)) = entries.next_entry()? {
            map.insert(key, value);
        }
        Ok(map)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn vec_map_and_vec_set_match_btree_collections(operations in proptest::collection::vec((0..9u8, 0..40u8, 0..40u8), 0..200)) {
            let (mut map, mut tree) = (VecMap::new(), BTreeMap::new());
            let (mut set, mut tree_set) = (VecSet::new(), BTreeSet::new());
            for (operation, key, value) in operations {
                match operation {
                    0 => prop_assert_eq!((map.remove(&key), set.remove(&value)), (tree.remove(&key), tree_set.remove(&value))),
                    1 => prop_assert_eq!(map.entry(key).or_insert(value), tree.entry(key).or_insert(value)),
                    2 => prop_assert!(map.split_off(&key).into_iter().eq(tree.split_off(&key))),
                    3 => {
                        map.remove_before(&key);
                        tree = tree.split_off(&key);
                    }
                    _ => prop_assert_eq!((map.insert(key, value), set.insert(value)), (tree.insert(key, value), tree_set.insert(value))),
                }
                prop_assert_eq!((map.get(&value), set.contains(&key)), (tree.get(&value), tree_set.contains(&key)));
                prop_assert!(map.range(key..key + value).eq(tree.range(key..key + value)) && map.range(..=key).eq(tree.range(..=key)));
            }
            let (keys, tree_keys): (VecSet<u8>, BTreeSet<u8>) = (map.keys().rev().copied().collect(), tree.keys().copied().collect());
            prop_assert!(set.difference(&keys).eq(tree_set.difference(&tree_keys)) && set.intersection(&keys).eq(tree_set.intersection(&tree_keys)));
            prop_assert!((&set | &keys).into_iter().eq(&tree_set | &tree_keys));
            prop_assert_eq!(keys.is_subset(&set), tree_keys.is_subset(&tree_set));
            let bytes = postcard::to_vec(&(tree, tree_set)).expect("serializable");
            prop_assert_eq!(&postcard::to_vec(&(&map, &set)).expect("serializable"), &bytes);
            prop_assert_eq!(postcard::from_bytes(&bytes), Ok((map, set)));
        }
    }
}
