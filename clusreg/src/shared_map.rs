//! An ordered map with structural sharing. The cluster state is cloned whenever it is read while
//! changing, which is all the time, and there may be thousands of resources, or of values in one
//! key.
//!
//! Entries are stored in ordered chunks; a change copies one chunk, the chunk list and the value.
//! This two-level tree is enough for any cluster and generates little code per type, which matters
//! in a web page.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::Index;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A chunk is split when it exceeds this number of entries.
const MAX_CHUNK_LEN: usize = 32;

/// An ordered map that is cheap to copy.
pub struct SharedMap<K, V> {
    /// No chunk is empty.
    chunks: Arc<Vec<Chunk<K, V>>>,
    len: u32,
    /// The position of the last lookup, as `chunk * MAX_CHUNK_LEN + offset`. Most lookups are for
    /// the same key again. A stale hint is harmless.
    hint: AtomicU32,
}

type Chunk<K, V> = Arc<Vec<(K, Arc<V>)>>;

/// All entries, in order.
pub struct Iter<'a, K, V> {
    entries: &'a [(K, Arc<V>)],
    remaining_chunks: &'a [Chunk<K, V>],
}

/// The position of an entry: chunk index and offset in it.
type Position = (usize, usize);

impl<K, V> SharedMap<K, V> {
    /// Where the entry of a key is, or where it would be.
    fn locate<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let hint = self.hint.load(Relaxed) as usize;
        let chunk = hint / MAX_CHUNK_LEN;
        let offset = hint % MAX_CHUNK_LEN;
        let from_hint =
            self.chunks.get(chunk).and_then(|chunk| chunk.get(offset..)).unwrap_or_default();

        // Fast path: the same key again, or the next one in order.
        if let Some(ahead) =
            from_hint.iter().take(2).position(|(entry_key, _)| entry_key.borrow() == key)
        {
            self.hint.store((hint + ahead) as u32, Relaxed);
            return Ok((chunk, offset + ahead));
        }

        let found = self.locate_by(|entry_key| entry_key.borrow().cmp(key));
        let (Ok((chunk, offset)) | Err((chunk, offset))) = found;
        self.hint.store((chunk * MAX_CHUNK_LEN + offset) as u32, Relaxed);
        found
    }

    /// Like `locate`, with a function that compares a stored key to the wanted one.
    fn locate_by(&self, order: impl Fn(&K) -> Ordering) -> Result<Position, Position> {
        let ends_before =
            |chunk: &Chunk<K, V>| chunk.last().is_some_and(|(last, _)| order(last).is_lt());
        // A key greater than all stored keys belongs to the last chunk.
        let Some((_, all_but_last)) = self.chunks.split_last() else { return Err((0, 0)) };
        let chunk_index = all_but_last.partition_point(ends_before);
        let chunk = &self.chunks[chunk_index];
        let found = chunk.binary_search_by(|(entry_key, _)| order(entry_key));
        found.map(|offset| (chunk_index, offset)).map_err(|offset| (chunk_index, offset))
    }

    /// The value of a key.
    #[must_use]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let (chunk, offset) = self.locate(key).ok()?;
        Some(&self.chunks[chunk][offset].1)
    }

    /// Looks a value up with a comparison function instead of a key.
    #[must_use]
    pub fn get_by(&self, order: impl Fn(&K) -> Ordering) -> Option<&V> {
        let (chunk, offset) = self.locate_by(order).ok()?;
        Some(&self.chunks[chunk][offset].1)
    }

    /// Whether the map has this key.
    #[must_use]
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.locate(key).is_ok()
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Whether the map has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// All entries, in key order.
    #[must_use]
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter { entries: &[], remaining_chunks: &self.chunks }
    }

    /// The entry with the greatest key.
    #[must_use]
    pub fn last(&self) -> Option<(&K, &V)> {
        self.chunks.last()?.last().map(|(key, value)| (key, &**value))
    }

    /// All keys, in order.
    pub fn keys(&self) -> impl Iterator<Item = &K> + Clone {
        self.iter().map(|(key, _)| key)
    }

    /// All values, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }

    /// Whether this map is an unmodified copy of `other`.
    #[must_use]
    pub fn is_copy_of(&self, other: &SharedMap<K, V>) -> bool {
        Arc::ptr_eq(&self.chunks, &other.chunks)
    }

    /// Same result as `self == other`, provided that the two `earlier` maps are equal. Entries that
    /// `self` still shares with the first of them, and `other` with the second, are not compared
    /// again.
    #[must_use]
    pub fn eq_since(&self, other: &Self, earlier: [&Self; 2]) -> bool
    where
        K: PartialEq,
        V: PartialEq,
    {
        self.eq_since_by(other, earlier, |left, right, _| left == right)
    }

    /// Like [`SharedMap::eq_since`]. `eq` compares two entries, given any earlier values at their
    /// position.
    pub fn eq_since_by(
        &self,
        other: &Self,
        earlier: [&Self; 2],
        eq: impl Fn((&K, &V), (&K, &V), Option<[&V; 2]>) -> bool,
    ) -> bool {
        if self.is_copy_of(earlier[0]) && other.is_copy_of(earlier[1]) {
            return true;
        }
        if self.len != other.len {
            return false;
        }

        // Pairing by position is enough. After an insertion the earlier values belong to another
        // key, but they are still equal to each other.
        let mut earlier_values = earlier[0].values().zip(earlier[1].values());
        self.iter().zip(other).all(|(left, right)| match earlier_values.next() {
            // A value never moves to another key, so the keys are unchanged too.
            Some((old_left, old_right))
                if std::ptr::eq(left.1, old_left) && std::ptr::eq(right.1, old_right) =>
            {
                true
            }
            old_values => eq(left, right, old_values.map(Into::into)),
        })
    }

    /// The values that a later copy does not share with this one, in order, as (old, new) pairs;
    /// either may be missing. Shared chunks are skipped.
    #[must_use]
    pub fn diff<'a>(&'a self, newer: &'a SharedMap<K, V>) -> Vec<(Option<&'a V>, Option<&'a V>)>
    where
        K: Ord,
    {
        if self.is_copy_of(newer) {
            return Vec::new();
        }

        let mut pairs = Vec::new();
        let mut old = self.iter();
        let mut new = newer.iter();
        loop {
            let old_entries = old.current_chunk();
            let new_entries = new.current_chunk();
            let order = match (old_entries.first(), new_entries.first()) {
                (None, None) => break,
                // Skip a run of shared chunks.
                _ if std::ptr::eq(old_entries, new_entries) => {
                    let same = old
                        .remaining_chunks
                        .iter()
                        .zip(new.remaining_chunks)
                        .take_while(|(old_item, new_item)| Arc::ptr_eq(old_item, new_item))
                        .count();
                    old = Iter { entries: &[], remaining_chunks: &old.remaining_chunks[same..] };
                    new = Iter { entries: &[], remaining_chunks: &new.remaining_chunks[same..] };
                    continue;
                }
                // A chunk that was copied still shares its unchanged values. Skip those too.
                (Some((_, old_item)), Some((_, new_item))) if Arc::ptr_eq(old_item, new_item) => {
                    let same = old_entries
                        .iter()
                        .zip(new_entries)
                        .take_while(|(old_item, new_item)| Arc::ptr_eq(&old_item.1, &new_item.1))
                        .count();
                    old.entries = &old_entries[same..];
                    new.entries = &new_entries[same..];
                    continue;
                }
                (Some((old, _)), Some((new, _))) => old.cmp(new),
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
            };

            // As in a merge, advance the side with the smaller key, or both if the keys are equal.
            let old_item = if order.is_le() { old.next().map(|(_, value)| value) } else { None };
            let new_item = if order.is_ge() { new.next().map(|(_, value)| value) } else { None };
            pairs.push((old_item, new_item));
        }

        pairs
    }
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    /// Mutable access to the value of a key. A shared value is copied first.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (chunk, offset) = self.locate(key).ok()?;
        Some(Arc::make_mut(&mut self.chunk_mut(chunk)[offset].1))
    }

    /// Inserts a value, replacing the previous one.
    pub fn insert(&mut self, key: K, value: V) {
        let value = Arc::new(value);
        let (chunk, offset) = match self.locate(&key) {
            Ok((chunk, offset)) => {
                self.chunk_mut(chunk)[offset].1 = value;
                return;
            }
            Err(position) => position,
        };

        self.len += 1;
        let chunks = Arc::make_mut(&mut self.chunks);
        let is_last = chunk + 1 == chunks.len();
        let Some(entries) = chunks.get_mut(chunk).map(Arc::make_mut) else {
            chunks.push(Arc::new(vec![(key, value)]));
            return;
        };

        entries.insert(offset, (key, value));
        if entries.len() > MAX_CHUNK_LEN {
            // Split so that inserting keys in ascending order leaves full chunks.
            let is_appended = is_last && offset == MAX_CHUNK_LEN;
            let split_at = if is_appended { MAX_CHUNK_LEN } else { MAX_CHUNK_LEN / 2 };
            let rest = entries.split_off(split_at);
            chunks.insert(chunk + 1, Arc::new(rest));
        }
    }

    /// Mutable access to the value of a key, which is created if it is missing.
    pub fn get_or_insert(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        if !self.contains_key(&key) {
            self.insert(key.clone(), make());
        }
        self.get_mut(&key).expect("just inserted")
    }

    /// Removes a value.
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let (chunk, offset) = self.locate(key).ok()?;
        self.len -= 1;
        let (_, value) = self.chunk_mut(chunk).remove(offset);
        if self.chunks[chunk].is_empty() {
            Arc::make_mut(&mut self.chunks).remove(chunk);
        }
        Some(Arc::unwrap_or_clone(value))
    }

    /// All values, mutably.
    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.select_mut(|_| true)
    }

    /// Mutable access to the selected values. No others are copied.
    pub fn select_mut(&mut self, is_wanted: impl Fn(&V) -> bool) -> impl Iterator<Item = &mut V> {
        let mut wanted = Vec::new();
        for chunk in Arc::make_mut(&mut self.chunks) {
            if chunk.iter().any(|(_, value)| is_wanted(value)) {
                let values = Arc::make_mut(chunk).iter_mut().map(|(_, value)| value);
                wanted.extend(values.filter(|value| is_wanted(value)).map(Arc::make_mut));
            }
        }
        wanted.into_iter()
    }

    fn chunk_mut(&mut self, chunk_index: usize) -> &mut Vec<(K, Arc<V>)> {
        Arc::make_mut(&mut Arc::make_mut(&mut self.chunks)[chunk_index])
    }
}

impl<'a, K, V> Iter<'a, K, V> {
    /// What is left of the present chunk; empty at the end.
    fn current_chunk(&mut self) -> &'a [(K, Arc<V>)] {
        if let ([], [next, later @ ..]) = (self.entries, self.remaining_chunks) {
            self.entries = next;
            self.remaining_chunks = later;
        }
        self.entries
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<(&'a K, &'a V)> {
        let ((key, value), rest) = self.current_chunk().split_first()?;
        self.entries = rest;
        Some((key, value))
    }
}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter { ..*self }
    }
}

impl<'a, K, V> IntoIterator for &'a SharedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<K, V> Clone for SharedMap<K, V> {
    fn clone(&self) -> SharedMap<K, V> {
        SharedMap {
            chunks: Arc::clone(&self.chunks),
            len: self.len,
            hint: self.hint.load(Relaxed).into(),
        }
    }
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> SharedMap<K, V> {
        SharedMap { chunks: Arc::default(), len: 0, hint: 0.into() }
    }
}

impl<K: Ord, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &SharedMap<K, V>) -> bool {
        self.len == other.len && self.diff(other).into_iter().all(|(one, other)| one == other)
    }
}

impl<K: Ord, V: Eq> Eq for SharedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Ord + Clone, V: Clone> FromIterator<(K, V)> for SharedMap<K, V> {
    fn from_iter<T: IntoIterator<Item = (K, V)>>(entries: T) -> SharedMap<K, V> {
        let mut map = SharedMap::default();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Ord, V> Index<&K> for SharedMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("no entry found for key")
    }
}

impl<K: Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.len()))?;
        for (key, value) in self {
            map.serialize_entry(key, value)?;
        }
        map.end()
    }
}

impl<'de, K: Ord + Clone + Deserialize<'de>, V: Clone + Deserialize<'de>> Deserialize<'de>
    for SharedMap<K, V>
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SharedMap<K, V>, D::Error> {
        Ok(crate::VecMap::deserialize(deserializer)?.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn eq_since_notices_a_change_on_either_side() {
        let new_map = || (0..70).map(|key| (2 * key, 0)).collect::<SharedMap<u8, u8>>();
        let earlier = [new_map(), new_map()];
        // Nothing, new values, new keys in the middle, and new keys at the end.
        let changes = [
            None,
            Some((80, 1)),
            Some((80, 2)),
            Some((81, 0)),
            Some((83, 0)),
            Some((200, 0)),
            Some((200, 1)),
            Some((201, 0)),
        ];
        let changed = |side: usize, change: Option<(u8, u8)>| {
            let mut map = earlier[side].clone();
            if let Some((key, value)) = change {
                map.insert(key, value);
            }
            map
        };
        for left in changes {
            for right in changes {
                let is_equal = changed(0, left).eq_since(&changed(1, right), earlier.each_ref());
                assert_eq!(is_equal, left == right, "{left:?} and {right:?}");
            }
        }
    }

    proptest! {
        /// `SharedMap` behaves like a `BTreeMap`, and changing it does not affect its clones.
        #[test]
        fn behaves_like_btree_map_and_clones_are_isolated(operations in proptest::collection::vec((0..4u8, 0..300u16, any::<u8>()), 0..600)) {
            let (mut map, mut model) = (SharedMap::default(), BTreeMap::new());
            let (mut copy, mut model_copy) = (map.clone(), model.clone());
            for (operation, key, value) in operations {
                match operation {
                    0 => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                    1 => prop_assert_eq!(map.get_mut(&key).map(|entry_key| *entry_key = value), model.get_mut(&key).map(|entry_key| *entry_key = value)),
                    _ => {
                        map.insert(key, value);
                        model.insert(key, value);
                    }
                }
                if value == 0 {
                    (copy, model_copy) = (map.clone(), model.clone());
                }
                prop_assert_eq!(map.len(), model.len());
                prop_assert_eq!(map.get(&key), model.get(&key));
            }
            prop_assert!(map.iter().eq(&model) && copy.iter().eq(&model_copy));
            let pairs = (0..300).map(|key| (model_copy.get(&key), model.get(&key)));
            let differs = |(old_item, new_item): &(Option<&u8>, Option<&u8>)| old_item != new_item;
            prop_assert!(copy.diff(&map).into_iter().filter(differs).eq(pairs.filter(differs)));
            prop_assert_eq!(copy == map, model_copy == model);
            for value in map.select_mut(|value| value % 2 == 1) {
                *value -= 1;
            }
            prop_assert!(map.values().all(|value| value % 2 == 0));
            prop_assert!(copy.iter().eq(&model_copy));
            prop_assert_eq!(map.clone(), map.iter().map(|(key, value)| (*key, *value)).collect());
        }
    }
}
