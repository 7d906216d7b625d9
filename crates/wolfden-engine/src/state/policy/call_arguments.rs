//! The arguments of Online and Offline, which describe the change that the call is part of
//! (reference 01.3).
//!
//! The options of a client's request stay with the resources that carry it out: through a move, and
//! until the resource is online, has failed, or nothing of its group is pending any more. Calls
//! that policy makes later have none.

use std::sync::Arc;

use wolfden_api::call::Arguments;
use wolfden_api::codes::win32;
use wolfden_api::{ChangeOptions, Guid, Refusal};

use crate::state::command::CommandOutput;
use crate::state::model::cluster_state::{ClusterState, Resource, ResourceState};

/// CLUS_RESDLL_OPEN_RECOVER_MONITOR_STATE, and CLUS_RESDLL_ONLINE_RECOVER_MONITOR_STATE.
pub(crate) const RECOVER_MONITOR_STATE: u32 = 0x1;

// CLUS_RESDLL_ONLINE_*.
const ONLINE_IGNORE_RESOURCE_STATUS: u32 = 0x2;
const ONLINE_RETURN_TO_SOURCE_NODE_ON_ERROR: u32 = 0x4;

// CLUS_RESDLL_OFFLINE_*.
const OFFLINE_IGNORE_RESOURCE_STATUS: u32 = 0x1;
const OFFLINE_RETURN_TO_SOURCE_NODE_ON_ERROR: u32 = 0x2;
const OFFLINE_QUEUE_ENABLED: u32 = 0x4;
const OFFLINE_RETURNING_TO_SOURCE_NODE_BECAUSE_OF_ERROR: u32 = 0x8;
const OFFLINE_DUE_TO_EMBEDDED_FAILURE: u32 = 0x10;
const OFFLINE_DO_NOT_UPDATE_PERSISTENT_STATE: u32 = 0x40;

/// The resources that a request concerns.
#[derive(Clone, Copy, Debug)]
pub(in crate::state) enum Scope {
    Group(Guid),
    /// A resource, and all that it needs.
    WithProviders(Guid),
    /// A resource, and all that needs it.
    WithDependents(Guid),
}

impl ClusterState {
    /// The arguments of an Online of this resource.
    #[must_use]
    pub fn online_arguments(&self, resource: &Resource) -> Arguments {
        let options = resource.options.as_deref().cloned().unwrap_or_default();
        let flags = combine_flags([
            (ONLINE_IGNORE_RESOURCE_STATUS, options.ignore_locks),
            (ONLINE_RETURN_TO_SOURCE_NODE_ON_ERROR, options.return_on_error),
        ]);
        Arguments { flags, destination: None, input: options.input }
    }

    /// The arguments of an Offline of this resource.
    #[must_use]
    pub fn offline_arguments(&self, resource: &Resource) -> Arguments {
        let options = resource.options.as_deref().cloned().unwrap_or_default();
        let moving = self.groups.get(&resource.group).and_then(|group| group.moving.as_ref());
        let flags = combine_flags([
            (OFFLINE_IGNORE_RESOURCE_STATUS, options.ignore_locks),
            (OFFLINE_RETURN_TO_SOURCE_NODE_ON_ERROR, options.return_on_error),
            (OFFLINE_QUEUE_ENABLED, options.queue_if_busy),
            (
                OFFLINE_RETURNING_TO_SOURCE_NODE_BECAUSE_OF_ERROR,
                moving.is_some_and(|moving| moving.is_return),
            ),
            (OFFLINE_DUE_TO_EMBEDDED_FAILURE, resource.has_embedded_failure),
            (OFFLINE_DO_NOT_UPDATE_PERSISTENT_STATE, options.keep_persistent_state),
        ]);
        Arguments {
            flags,
            destination: moving.map(|moving| self.node_name(moving.to)),
            input: options.input,
        }
    }

    /// Carries out a client's request. If it continues in the background, the resources in `scope`
    /// get its options.
    pub(in crate::state) fn with_options(
        &mut self,
        scope: Scope,
        options: &ChangeOptions,
        change: impl FnOnce(&mut ClusterState) -> Result<CommandOutput, Refusal>,
    ) -> Result<CommandOutput, Refusal> {
        let size = options.input.len();
        let limit = ChangeOptions::MAX_INPUT_BYTES;
        if size > limit {
            let text = format!("The input buffer has {size} bytes; pass at most {limit}.");
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }

        let output = change(self)?;
        if output == CommandOutput::Pending {
            self.set_options(
                scope,
                (*options != ChangeOptions::default()).then(|| Arc::new(options.clone())),
            );
        }
        Ok(output)
    }

    pub(super) fn set_options(&mut self, scope: Scope, options: Option<Arc<ChangeOptions>>) {
        let resources = match scope {
            Scope::Group(group) => self.resources_of(group).collect(),
            Scope::WithProviders(id) => {
                // A provider that is already online is not called.
                let providers = self.with_providers(id).into_iter();
                providers.filter(|provider| provider.state != ResourceState::Online).collect()
            }
            Scope::WithDependents(id) => self.with_dependents(id),
        };

        let changed: Vec<Guid> =
            resources.into_iter().filter(|r| r.options != options).map(|r| r.id).collect();
        for id in changed {
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.options.clone_from(&options);
            }
        }
    }

    /// Forgets a group's request once the group is neither moving nor pending.
    pub(super) fn finish_request(&mut self, id: Guid) {
        let Some(group) = self.groups.get(&id).filter(|group| group.moving.is_none()) else {
            return;
        };
        let has_source_node = group.source_node.is_some();
        let has_request =
            has_source_node || self.resources_of(id).any(|resource| resource.options.is_some());
        if !has_request || self.resources_of(id).any(|resource| resource.state.is_pending()) {
            return;
        }

        self.set_options(Scope::Group(id), None);
        if has_source_node && let Some(group) = self.groups.get_mut(&id) {
            group.source_node = None;
        }
    }
}

fn combine_flags<const N: usize>(flags: [(u32, bool); N]) -> u32 {
    flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag).sum()
}
