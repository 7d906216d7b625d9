//! Moves that are undone if the group fails before it is online on the destination (reference 2.7,
//! RETURN_TO_SOURCE_NODE_ON_ERROR). The move back does not count as a failover, and is tried once.

use wolfden_api::{ChangeOptions, Guid, NodeId, Refusal};

use super::call_arguments::Scope;
use super::locked_mode::Urgency;
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, MoveKind};

impl ClusterState {
    /// MoveClusterGroupEx.
    pub(in crate::state) fn request_move(
        &mut self,
        id: Guid,
        to: Option<NodeId>,
        options: &ChangeOptions,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let output = self
            .with_options(Scope::Group(id), options, |state| state.move_group(id, to, effects))?;
        if options.return_on_error
            && let Some(group) = self.groups.get_mut(&id).filter(|group| group.moving.is_some())
        {
            group.source_node = Some(group.owner);
        }
        Ok(output)
    }

    /// After the failure of a resource, moves its group back if the move had asked for that.
    /// Returns false if the ordinary failure policy applies instead.
    pub(super) fn return_to_source_node(
        &mut self,
        id: Guid,
        failed: &str,
        effects: &mut Effects,
    ) -> bool {
        let Some(group) = self.groups.get(&id) else { return false };
        let can_return = |source: &NodeId| {
            *source != group.owner && self.cannot_take_reason(group, *source).is_none()
        };
        let Some(source) = group.source_node.filter(can_return) else { return false };

        let reasons = vec![format!(
            "'{failed}' has failed on the destination; RETURN_TO_SOURCE_NODE_ON_ERROR"
        )];
        self.begin_move(id, source, MoveKind::Manual, Urgency::Forced, reasons, effects);
        if let Some(moving) = self.groups.get_mut(&id).and_then(|group| group.moving.as_mut()) {
            moving.is_return = true;
        }
        true
    }
}
