//! The name index. It is derived from the configuration, updated with it, and not persisted.

use std::sync::Arc;

use clusreg::SharedMap;

use crate::Guid;

/// Objects by folded name. Two of the same name but for its case can be there from before names were compared without it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Names(SharedMap<Arc<str>, Vec<Guid>>);

impl Names {
    /// An object has another name; `None`: it is not there.
    pub(super) fn change(&mut self, id: Guid, from: Option<&str>, to: Option<&str>) {
        if from == to {
            return;
        }
        for (name, is_new) in [(from, false), (to, true)] {
            let Some(folded) = name.map(cluster_api::names::fold) else { continue };
            let mut all = self.0.remove(folded.as_str()).unwrap_or_default();
            all.retain(|known| *known != id);
            if is_new {
                all.insert(all.partition_point(|known| *known < id), id);
            }
            if !all.is_empty() {
                self.0.insert(folded.into(), all);
            }
        }
    }

    /// All with this name, in the order of their ids.
    pub(super) fn of(&self, name: &str) -> impl Iterator<Item = Guid> + '_ {
        self.0.get(cluster_api::names::fold(name).as_str()).into_iter().flatten().copied()
    }
}
