//! Keeps the roles from starting while a lab brings their settings up to date.
//!
//! After a lab or its project was moved, the stored properties lead to the old folder, which may
//! belong to another lab by now. They can be changed only once the nodes have quorum. Until then the
//! lab keeps an empty [`HOLD_FILE`] in its shared folder, and a node delays the Open calls of all
//! resources outside the cluster's own group. The lab then writes the log index of its last change
//! into the file, and each node continues when it has applied that entry.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use wolfden_api::Guid;
use wolfden_api::call::EntryPoint;
use wolfden_engine::Effect;
use wolfden_engine::state::ClusterState;

use crate::lab_endpoints::HOLD_FILE;

pub(super) struct StartHold {
    /// `None` unless the hold is in force.
    file: Option<PathBuf>,
    calls: BTreeMap<Guid, Effect>,
}

impl StartHold {
    pub(super) fn new(shared_dir: &Path, is_lab: bool) -> StartHold {
        let file = Some(shared_dir.join(HOLD_FILE)).filter(|file| is_lab && file.exists());
        StartHold { file, calls: BTreeMap::new() }
    }

    /// Whether this call has to wait. The witness never does, because quorum may depend on it.
    pub(super) fn applies_to(&self, state: &ClusterState, id: Guid, entry: &EntryPoint) -> bool {
        let is_in_role = || {
            let group =
                state.resources.get(&id).and_then(|resource| state.groups.get(&resource.group));
            group.is_some_and(|group| !group.is_core()) && !state.is_quorum_resource(id)
        };
        self.file.is_some() && matches!(entry, EntryPoint::Open(_)) && is_in_role()
    }

    pub(super) fn push(&mut self, resource: Guid, call: Effect) {
        self.calls.insert(resource, call);
    }

    /// Takes the call of a resource out of turn, if it has one that waits.
    pub(super) fn remove(&mut self, resource: Guid) -> Option<Effect> {
        self.calls.remove(&resource)
    }

    /// Returns the delayed calls once the lab has ended the hold and `state` has the lab's changes.
    /// Each call names the library that its type has now.
    pub(super) fn release(&mut self, state: &ClusterState) -> Vec<Effect> {
        let Some(file) = &self.file else { return Vec::new() };
        let is_over = match std::fs::read_to_string(file) {
            Ok(text) => text.parse().is_ok_and(|index: u64| state.applied >= index),
            Err(_) => true,
        };
        if !is_over {
            return Vec::new();
        }

        self.file = None;
        let mut calls = std::mem::take(&mut self.calls);
        for (id, call) in &mut calls {
            if let Effect::Call { entry: EntryPoint::Open(spec), .. } = call
                && let Some(current) = state.resources.get(id).and_then(|found| found.spec.as_ref())
            {
                std::sync::Arc::make_mut(spec).resource_type.clone_from(&current.resource_type);
            }
        }
        calls.into_values().collect()
    }
}
