//! The name index. It is derived from the configuration, updated with it, and not persisted.

use std::sync::Arc;

use clusreg::SharedMap;
use wolfden_api::{Guid, names};

/// Object ids by folded name. Names that differ only in case may remain from before names were
/// case-insensitive.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::state) struct NameIndex(SharedMap<Arc<str>, Vec<Guid>>);

impl NameIndex {
    /// Moves an object from one name to another; `None` means that it is being added or removed.
    pub(super) fn rename(&mut self, id: Guid, from: Option<&str>, to: Option<&str>) {
        if from == to {
            return;
        }

        for (name, is_new) in [(from, false), (to, true)] {
            let Some(folded) = name.map(wolfden_api::names::fold) else { continue };
            let mut ids = self.0.remove(folded.as_str()).unwrap_or_default();
            ids.retain(|other| *other != id);
            if is_new {
                ids.insert(ids.partition_point(|other| *other < id), id);
            }
            if !ids.is_empty() {
                self.0.insert(folded.into(), ids);
            }
        }
    }

    /// Same result as `self == other`, provided that the two `earlier` indexes are equal.
    pub(in crate::state) fn eq_since(&self, other: &NameIndex, earlier: [&NameIndex; 2]) -> bool {
        self.0.eq_since(&other.0, earlier.map(|index| &index.0))
    }

    /// The ids of all objects, in the order of their names.
    pub(in crate::state) fn ids(&self) -> impl Iterator<Item = Guid> + '_ {
        self.0.values().flatten().copied()
    }

    /// The ids of all objects with this name, sorted.
    pub(in crate::state) fn lookup(&self, name: &str) -> impl Iterator<Item = Guid> + '_ {
        self.0.get(names::fold(name).as_str()).into_iter().flatten().copied()
    }
}
