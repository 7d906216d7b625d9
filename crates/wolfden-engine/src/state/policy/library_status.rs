//! What libraries report to the cluster without changing a state (reference 01.6): details of a
//! resource, which clients read as common properties, and notifications of a type, which go to
//! notification ports.

use std::sync::Arc;

use wolfden_api::call::StatusDetails;
use wolfden_api::{Guid, NodeId, Refusal};

use crate::state::command::CommandOutput;
use crate::state::model::cluster_state::{ClusterState, TypeNotification};

impl ClusterState {
    /// Records the details that the library on the owner node reports. The instances on other nodes
    /// repeat theirs when they are brought online.
    pub(in crate::state) fn set_status_details(
        &mut self,
        id: Guid,
        details: &StatusDetails,
        proposer: NodeId,
    ) -> Result<CommandOutput, Refusal> {
        if self.group(self.resource(id)?.group)?.owner == proposer
            && let Some(resource) = self.resources.get_mut(&id)
        {
            resource.details =
                (*details != StatusDetails::default()).then(|| Arc::new(details.clone()));
        }
        Ok(CommandOutput::Done)
    }

    /// Forgets the details of a group's resources, because the instances that reported them are no
    /// longer the owner's.
    pub(super) fn clear_status_details(&mut self, group: Guid) {
        let described: Vec<Guid> =
            self.resources_of(group).filter(|r| r.details.is_some()).map(|r| r.id).collect();
        for id in described {
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.details = None;
            }
        }
    }

    /// RaiseResTypeNotification.
    pub(in crate::state) fn raise_type_notification(
        &mut self,
        type_name: &str,
        payload: &[u8],
    ) -> Result<CommandOutput, Refusal> {
        let type_name = self.find_type(type_name)?.config.name.clone();
        let number = self.type_notification.as_ref().map_or(1, |last| last.number + 1);
        self.type_notification =
            Some(Arc::new(TypeNotification { number, type_name, payload: payload.to_vec() }));
        Ok(CommandOutput::Done)
    }
}
