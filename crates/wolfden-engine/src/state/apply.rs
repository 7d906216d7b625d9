//! Applying an entry of the log.

use std::sync::Arc;

use clusreg::VecSet;
use wolfden_api::call::{Cause, Status};
use wolfden_api::{Guid, Level, Operation, Refusal};

use super::command::{Command, CommandOutput, LogBatch, NodeCommand, Proposal};
use super::deltas::Update;
use super::effects::Effects;
use super::model::cluster_state::{ClusterState, Group, Resource, ResourceState};
use super::origin::Origin;
use super::panic_containment::{self, ApplyAttempt};
use super::policy::required_library::is_library_error;
use crate::replica::Payload;
use crate::{Notice, RequestId};

/// An entry's results.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Applied {
    /// Outcomes of the requests in it, first or repeated.
    pub outcomes: Vec<(RequestId, Result<CommandOutput, Refusal>)>,
    /// The operations of clients that it has carried out, in order.
    pub operations: Vec<Arc<Operation>>,
    /// What happened.
    pub notices: Vec<Arc<Notice>>,
    /// The groups that may have changed. `None`: all of them.
    pub touched: Option<VecSet<Guid>>,
    /// No group has moved and no resource was reconfigured, so only the owners have anything to do.
    pub(crate) affects_only_owners: bool,
    /// Nothing on which the votes depend has changed.
    pub(crate) leaves_votes_alone: bool,
    /// What each command changed, in order.
    pub updates: Vec<Arc<Update>>,
    /// The messages of panics: each is a bug, and its command was refused with
    /// `ERROR_INTERNAL_ERROR`.
    pub panics: Vec<String>,
}

/// Whether the command changes only the groups that it marks as touched. True of the most frequent
/// commands.
fn is_group_local(command: &Command) -> bool {
    matches!(
        command,
        Command::Node(
            NodeCommand::Report { .. }
                | NodeCommand::SetStatusDetails { .. }
                | NodeCommand::RaiseTypeNotification { .. }
        ) | Command::Service(Operation::Registry { .. } | Operation::DeleteRegistryValue { .. })
            | Command::Client(
                Operation::Registry { .. }
                    | Operation::DeleteRegistryValue { .. }
                    | Operation::OnlineGroup { .. }
                    | Operation::OfflineGroup { .. }
                    | Operation::MoveGroup { .. }
                    | Operation::OnlineResource { .. }
                    | Operation::OfflineResource { .. }
            )
    )
}

fn is_moved((old, new): &(Option<&Group>, Option<&Group>)) -> bool {
    old.map(|group| group.owner) != new.map(|group| group.owner)
}

fn is_reconfigured((old, new): &(Option<&Resource>, Option<&Resource>)) -> bool {
    let (Some(old), Some(new)) = (old, new) else { return true };
    !Arc::ptr_eq(&old.config, &new.config)
        || (old.group, &old.spec, &old.library_errors)
            != (new.group, &new.spec, &new.library_errors)
}

impl ClusterState {
    /// Applies one entry of any kind. `None` if it cannot be decoded, because a newer version wrote
    /// it.
    pub(crate) fn apply_payload(
        &mut self,
        index: u64,
        payload: &Payload,
        with_updates: bool,
    ) -> Option<Applied> {
        Some(match payload {
            Payload::Empty => {
                self.applied = self.applied.max(index);
                Applied { touched: Some(VecSet::new()), ..Applied::default() }
            }
            Payload::Voters(voters) => {
                let before = self.clone_without_outcomes();
                let (notices, panics) = self.apply_voters(index, voters);
                let touched = self.touched_since(&before);
                let update = with_updates.then(|| {
                    Arc::new(Update::new(before, self.clone_without_outcomes(), &notices))
                });

                let notices = notices.into_iter().map(Arc::new).collect();
                Applied {
                    outcomes: Vec::new(),
                    operations: Vec::new(),
                    notices,
                    touched,
                    affects_only_owners: false,
                    leaves_votes_alone: false,
                    updates: update.into_iter().collect(),
                    panics,
                }
            }
            Payload::Data(bytes) => {
                let batch = LogBatch::from_bytes(bytes).ok()?;
                let groups = self.groups.clone();
                let resources = self.resources.clone();
                let applied = self.apply_entry(index, &batch, with_updates);
                let affects_only_owners = !groups.diff(&self.groups).iter().any(is_moved)
                    && !resources.diff(&self.resources).iter().any(is_reconfigured);
                Applied { affects_only_owners, ..applied }
            }
        })
    }

    /// Applies the entry at `index`. The same state and entry give the same result on every node.
    ///
    /// # Panics
    /// When `index` does not follow the last one applied: the caller lost an entry.
    pub fn apply(&mut self, index: u64, batch: &LogBatch) -> Applied {
        self.apply_entry(index, batch, true)
    }

    /// Like `apply`, but without [`Applied::updates`], which cost a copy of whatever each command
    /// touches.
    ///
    /// # Panics
    /// As [`ClusterState::apply`].
    pub fn apply_without_updates(&mut self, index: u64, batch: &LogBatch) -> Applied {
        self.apply_entry(index, batch, false)
    }

    /// Applies the entry whose index is already in `applied`.
    pub(super) fn apply_proposals(
        &mut self,
        batch: &LogBatch,
        with_updates: bool,
        attempt: &mut ApplyAttempt,
    ) -> Applied {
        // Frequent commands mark the groups they touch; for the others, the states before and after
        // are compared. Any command may complete the removal of a shared volume, which deletes its
        // group.
        let is_local = self.volume_groups.is_empty()
            && batch.proposals.iter().all(|proposal| is_group_local(&proposal.command));
        let before = (!is_local).then(|| self.clone_without_outcomes());

        let is_upgraded = self.receive_upgrade_part(batch);
        let corrected = self.advance_time(batch.at);
        let mut effects = Effects::new(self.applied, self.at);
        if is_upgraded {
            self.log_completed_upgrade(&mut effects);
        }
        if let Some(ahead) = corrected {
            ClusterState::log_time_correction(ahead, &mut effects);
        }

        let mut outcomes = Vec::with_capacity(batch.proposals.len());
        let mut previous_state = with_updates.then(|| self.clone_without_outcomes());
        let mut updates = Vec::new();
        for (position, proposal) in batch.proposals.iter().enumerate() {
            let notice_count = effects.notices.len();
            attempt.current = Some(position);
            let has_panicked = attempt.refused.contains(&position);
            let outcome = self.apply_once(proposal, has_panicked, &mut effects);
            outcomes.push((proposal.id, outcome));
            attempt.current = None;

            if let Some(previous_state) = &mut previous_state {
                let after = self.clone_without_outcomes();
                let before = std::mem::replace(previous_state, Arc::clone(&after));
                updates.push(Arc::new(Update::new(
                    before,
                    after,
                    &effects.notices[notice_count..],
                )));
            }
        }

        self.recent_notices.record(&effects.notices);
        let witness_group = self.quorum_resource().map(|resource| resource.group);
        let leaves_votes_alone = !is_upgraded
            && witness_group.is_none_or(|group| !effects.settled.contains(&group))
            && before.as_ref().is_none_or(|before| self.has_vote_inputs_of(before));
        let touched = match before {
            None => Some(effects.settled),
            Some(_) if is_upgraded => None,
            Some(before) => self.touched_since(&before).map(|touched| &touched | &effects.settled),
        };
        Applied {
            outcomes,
            operations: effects.operations,
            notices: effects.notices.into_iter().map(Arc::new).collect(),
            touched,
            affects_only_owners: false,
            leaves_votes_alone,
            updates,
            panics: Vec::new(),
        }
    }

    /// Whether the membership and the settings that decide the votes are as in `before`.
    fn has_vote_inputs_of(&self, before: &ClusterState) -> bool {
        self.nodes.diff(&before.nodes).iter().all(|(new, old)| new == old)
            && self.quorum == before.quorum
            && self.config == before.config
            && self.shutdown.stopping == before.shutdown.stopping
    }

    /// A copy without the outcomes of requests, which are many and concern only their proposers.
    fn clone_without_outcomes(&mut self) -> Arc<ClusterState> {
        let outcomes = std::mem::take(&mut self.outcomes);
        let done_below = std::mem::take(&mut self.done_below);
        let copy = Arc::new(self.clone());
        self.outcomes = outcomes;
        self.done_below = done_below;
        copy
    }

    /// The groups that differ from `before`. `None` means all groups: a setting that affects all of
    /// them has changed, or a group or resource was deleted.
    fn touched_since(&self, before: &ClusterState) -> Option<VecSet<Guid>> {
        // The settings that determine a resource's monitor, apart from its group and type.
        let rules = |state: &ClusterState| {
            let quorum =
                (state.quorum.witness.as_ref().map(|w| w.resource), state.quorum.successor);
            (quorum, state.config.isolates_silent_nodes, state.config.resiliency_default)
        };
        if rules(self) != rules(before) || self.types != before.types {
            return None;
        }

        let mut touched = VecSet::new();
        for (_, resource) in before.resources.diff(&self.resources) {
            touched.insert(resource?.group);
        }
        for (_, group) in before.groups.diff(&self.groups) {
            touched.insert(group?.id);
        }
        Some(touched)
    }

    /// Applies a proposal at most once. A duplicate returns the outcome of the first.
    pub(super) fn apply_once(
        &mut self,
        proposal: &Proposal,
        has_panicked: bool,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let RequestId { node, incarnation, sequence } = proposal.id;
        let proposer = (node, incarnation);
        let done_below = self.done_below.entry(proposer).or_insert(1);
        *done_below = (*done_below).max(proposal.done_below);
        if sequence < *done_below {
            return Ok(CommandOutput::Done);
        }

        // The proposer already has the older outcomes, so they need not be kept.
        let oldest_needed = *done_below;
        let outcomes = Arc::make_mut(self.outcomes.entry(proposer).or_default());
        outcomes.remove_before(&oldest_needed);
        if let Some(outcome) = outcomes.get(&sequence) {
            return outcome.clone();
        }

        let outcome = if has_panicked {
            panic_containment::refuse_panicked(&proposal.command, effects)
        } else {
            let volumes = self.volumes_before();
            let nodes = self.nodes.clone();
            effects.origin = Origin::default();
            let outcome = self.execute(node, &proposal.command, effects);
            if outcome.is_ok() {
                let operations = proposal.command.client_operations();
                effects.operations.extend(operations.into_iter().cloned().map(Arc::new));
                if !is_group_local(&proposal.command) {
                    self.touch_groups_awaiting_host(effects);
                }
            }
            self.attribute_nodes(&nodes, effects);
            self.end_forced_quorum(effects);
            self.finish_evictions(effects);
            self.reconcile_groups(effects);
            self.reconcile_volumes(&volumes, effects);
            self.count_state_changes_of_nodes(&nodes);
            outcome
        };
        if let Err(refusal) = &outcome {
            self.note_refusal_during_upgrade(&proposal.command, refusal);
        }

        Arc::make_mut(self.outcomes.entry(proposer).or_default()).insert(sequence, outcome.clone());
        outcome
    }

    /// Handles the outcome of a resource call, or a spontaneous state change.
    pub(super) fn on_resource_report(
        &mut self,
        id: Guid,
        generation: u64,
        status: Status,
        effects: &mut Effects,
    ) {
        let Some(resource) = self.resources.get_mut(&id) else { return };
        if resource.generation != generation {
            let name = resource.config.name.clone();
            let text = format!(
                "A report of '{name}' for call {generation} came late and is ignored; call {} is \
                 the present one.",
                resource.generation
            );
            effects.log_resource(Level::Debug, &name, text);
            return;
        }

        let name = resource.config.name.clone();
        let state = resource.state;
        let is_starting =
            matches!(state, ResourceState::OnlineCallIssued | ResourceState::OnlinePending);
        let is_stopping =
            matches!(state, ResourceState::OfflineCallIssued | ResourceState::OfflinePending);

        match status {
            Status::OnlinePending { checkpoint } if is_starting => {
                resource.checkpoint = checkpoint;
                self.transition(id, ResourceState::OnlinePending, effects);
            }
            Status::OfflinePending { checkpoint } if is_stopping => {
                resource.checkpoint = checkpoint;
                self.transition(id, ResourceState::OfflinePending, effects);
            }
            Status::Online if is_starting => {
                resource.last_cause = None;
                resource.retry_at = None;
                resource.options = None;
                self.transition(id, ResourceState::Online, effects);
            }
            Status::Failing(cause) if state.is_active() => {
                resource.early_failure = Some(cause);
                effects.touch(resource.group);
                self.attribute_resource(id, effects);
            }
            Status::Offline if is_stopping => self.transition(id, ResourceState::Offline, effects),
            Status::OfflineDeclined { reason, message } if is_stopping => {
                self.on_offline_declined(id, reason, &message, effects);
            }
            Status::Terminated if state == ResourceState::Terminating => {
                match resource.failing.take() {
                    Some(cause) => self.on_resource_failed(id, cause, effects),
                    None => self.transition(id, ResourceState::Offline, effects),
                }
            }
            // An isolated node reported the resource as running, but its isolation period ended
            // before that was applied.
            Status::Failed(Cause::LeaseLost) | Status::Terminated if state.is_active() => {
                self.mark_resource_lost(id, effects);
                self.move_stranded_groups_off_paused_nodes(effects);
            }
            Status::Failed(Cause::NotOpen { code, message })
                if state.is_active() && is_library_error(code) =>
            {
                self.on_library_missing_for_call(id, code, message, effects);
            }
            Status::Failed(cause) if state.is_active() => {
                self.on_resource_failed(id, cause, effects)
            }
            Status::OpenFailed { code, message } if state.is_active() => {
                self.on_resource_failed(id, Cause::NotOpen { code, message }, effects);
            }
            other => {
                let text = format!(
                    "'{name}' is {} and reported {other:?}; the report does not fit that state and \
                     is ignored.",
                    state.name()
                );
                effects.log_resource(Level::Debug, &name, text);
            }
        }
    }
}
