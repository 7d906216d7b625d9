//! Tracks which resources a node must re-examine: in a large cluster, most events affect very few.

use crate::Guid;
use crate::state::ClusterState;

/// Where something may be missing.
#[derive(Clone, Debug)]
pub(crate) struct Attention {
    everywhere: bool,
    groups: Vec<Guid>,
    resources: Vec<Guid>,
    /// Resources of whom no others in their groups have to hear.
    alone: Vec<Guid>,
}

impl Default for Attention {
    fn default() -> Attention {
        Attention { everywhere: true, ..Attention::nowhere() }
    }
}

impl Attention {
    fn nowhere() -> Attention {
        Attention { everywhere: false, groups: Vec::new(), resources: Vec::new(), alone: Vec::new() }
    }

    /// An entry of the log touched these groups, or anything.
    pub(crate) fn turn_to_touched(&mut self, groups: Option<Vec<Guid>>) {
        match groups {
            Some(groups) => self.groups.extend(groups),
            None => self.everywhere = true,
        }
    }

    pub(crate) fn turn_to(&mut self, resource: Guid) {
        self.resources.push(resource);
    }

    /// The others in its group have nothing to do with it.
    pub(crate) fn turn_to_it_alone(&mut self, resource: Guid) {
        self.alone.push(resource);
    }

    pub(crate) fn turn_to_all(&mut self) {
        self.everywhere = true;
    }

    /// Is there nothing to look at?
    pub(crate) fn is_at_rest(&self) -> bool {
        !self.everywhere && self.groups.is_empty() && self.resources.is_empty() && self.alone.is_empty()
    }

    /// What is to be looked at now, in order; `None`: everything. A resource counts with its whole group, and what is there no
    /// more belonged to anybody.
    pub(crate) fn take(&mut self, state: &ClusterState) -> Option<Vec<Guid>> {
        let Attention { everywhere, mut groups, resources, mut alone } = std::mem::replace(self, Attention::nowhere());
        let mut is_all = everywhere;
        for resource in &resources {
            match state.resources.get(resource) {
                Some(resource) => groups.push(resource.group),
                None => is_all = true,
            }
        }
        // Many are found sooner one after the other than by their ids.
        if is_all || alone.len() > state.resources.len() / 2 || alone.iter().any(|id| !state.resources.contains_key(id))
        {
            return None;
        }
        for group in in_order(groups) {
            alone.extend(&state.groups.get(&group)?.resources);
        }
        Some(in_order(alone))
    }
}

fn in_order(mut ids: Vec<Guid>) -> Vec<Guid> {
    ids.sort_unstable();
    ids.dedup();
    ids
}
