//! Tracks which resources a node must re-examine: in a large cluster, most events affect very few.

use wolfden_api::Guid;

use crate::state::ClusterState;

/// The resources and groups that must be reconciled.
#[derive(Clone, Debug)]
pub(crate) struct DirtySet {
    all: bool,
    groups: Vec<Guid>,
    resources: Vec<Guid>,
    /// Dirty resources that do not make the rest of their group dirty.
    single_resources: Vec<Guid>,
}

impl Default for DirtySet {
    fn default() -> DirtySet {
        DirtySet { all: true, ..DirtySet::empty() }
    }
}

impl DirtySet {
    fn empty() -> DirtySet {
        DirtySet {
            all: false,
            groups: Vec::new(),
            resources: Vec::new(),
            single_resources: Vec::new(),
        }
    }

    /// Marks the groups that a log entry touched; `None` marks everything.
    pub(crate) fn mark_groups(&mut self, groups: Option<Vec<Guid>>) {
        match groups {
            Some(groups) => self.groups.extend(groups),
            None => self.all = true,
        }
    }

    pub(crate) fn mark_with_group(&mut self, resource: Guid) {
        self.resources.push(resource);
    }

    /// Marks a resource without the rest of its group.
    pub(crate) fn mark_single(&mut self, resource: Guid) {
        self.single_resources.push(resource);
    }

    pub(crate) fn mark_all(&mut self) {
        self.all = true;
    }

    pub(crate) fn is_empty(&self) -> bool {
        !self.all
            && self.groups.is_empty()
            && self.resources.is_empty()
            && self.single_resources.is_empty()
    }

    /// Drains the set into sorted resource ids; `None` means all resources. Groups are expanded
    /// into their resources, and a deleted resource or group makes everything dirty.
    pub(crate) fn take(&mut self, state: &ClusterState) -> Option<Vec<Guid>> {
        let DirtySet { all, mut groups, resources, single_resources: mut dirty } =
            std::mem::replace(self, DirtySet::empty());
        let mut is_all = all;
        for resource in &resources {
            match state.resources.get(resource) {
                Some(resource) => groups.push(resource.group),
                None => is_all = true,
            }
        }

        // With many dirty resources a full scan is faster than lookups by id.
        if is_all
            || dirty.len() > state.resources.len() / 2
            || dirty.iter().any(|id| !state.resources.contains_key(id))
        {
            return None;
        }

        for group in sorted_unique(groups) {
            dirty.extend(&state.groups.get(&group)?.resources);
        }
        Some(sorted_unique(dirty))
    }
}

fn sorted_unique(mut ids: Vec<Guid>) -> Vec<Guid> {
    ids.sort_unstable();
    ids.dedup();
    ids
}
