//! Adds a role's commands, failures and moves to incidents.

use wolfden_api::Guid;
use wolfden_engine::MembershipPhase;
use wolfden_engine::state::MoveKind;

use super::{OfflineRequest, ResourceTrack, RoleTrack, set_member};
use crate::commands::{Command, CommandKind};
use crate::events::{Assignment, Event};
use crate::fold::HistoryState;
use crate::incidents::{ActiveCut, Item};
use crate::nodes::NodeTrack;
use crate::output::{NamedKind, RoleStatus};
use crate::record::{Member, MemberState, Role, StopReason};

impl HistoryState {
    /// Adds a command that concerns a role, a resource or the configuration, and returns the number
    /// of its incident.
    pub(crate) fn add_role_command(&mut self, command: &Command) -> u64 {
        let is_named = |(_, track): &(&Guid, &RoleTrack)| {
            command.role.as_ref() == Some(&track.name)
                && track.status() != Some(RoleStatus::Deleted)
        };
        let role = self.roles.iter().find(is_named);
        let id = role.map(|(id, _)| *id);
        let outage = role.and_then(|(_, track)| track.open_outage().and(track.current_incident()));

        // The first start of a role is a part of setting it up.
        let kind = &command.kind;
        let mut reported = command.clone();
        if *kind == CommandKind::Online
            && outage.is_none()
            && role.is_none_or(|(_, track)| !track.has_served(self.now))
        {
            reported.kind = CommandKind::Configure;
        }

        // Clearing a fault releases a call that hangs. Other preparations do not end an outage.
        let is_in_call = role
            .and_then(|(_, track)| track.status())
            .is_some_and(|status| matches!(status, RoleStatus::Starting | RoleStatus::Stopping));
        let incident = match kind {
            CommandKind::ClearFaults if is_in_call && outage.is_some() => outage,
            _ if reported.is_preparation() => Some(self.incidents.for_preparation()),
            CommandKind::Move => None,
            _others => outage,
        };
        let event = Event::Command(Box::new(reported));
        let number = self.incidents.add_cause_to(incident, self.now, event);

        let Some((id, track)) = id.and_then(|id| Some((id, self.roles.get_mut(&id)?))) else {
            return number;
        };
        self.dirty_roles.insert(id);
        let is_subject = |(_, resource): &(&Guid, &ResourceTrack)| matches!(&command.subject, Some((NamedKind::Resource, name)) if *name == resource.name);
        let resource = track.resources.iter().find(is_subject).map(|(id, _)| *id);
        match kind {
            // It has its own incident, which `on_owner_changed` uses if the role does move.
            CommandKind::Move if outage.is_some() => {}
            CommandKind::Move | CommandKind::Fail => track.incident = Some(number),
            CommandKind::Online => {
                track.incident = Some(number);
                track.is_start_reported |= track.status() == Some(RoleStatus::Failed);
                if let Some(request) = &mut track.offline {
                    request.incident = number;
                }
            }
            &CommandKind::InjectFault { entry_point, is_once } => {
                if let Some(resource) = resource {
                    let node = command.node.clone();
                    self.add_injected_fault(resource, node, entry_point, is_once, number);
                }
            }
            CommandKind::ClearFaults => {
                resource.and_then(|resource| self.injected.remove(&resource));
            }
            _others => {}
        }
        number
    }

    /// Updates a role's track from the replicated state, and adds the changes to incidents.
    /// `is_state_old` means that the state is being replayed or is of another lineage, so the
    /// differences are not new events.
    pub(crate) fn on_role_record(&mut self, id: Guid, is_state_old: bool) {
        self.dirty_roles.insert(id);
        let role = self.agreed_role(id).cloned();

        if let Some(track) = self.roles.get_mut(&id) {
            let is_kept = |resource: &Guid| {
                role.iter().flat_map(|role| &role.resources).any(|kept| kept.id == *resource)
            };
            for resource in track.resources.keys().filter(|resource| !is_kept(resource)) {
                if self.role_of.get(resource) == Some(&id) {
                    self.role_of.remove(resource);
                }
            }
            track.resources.retain(|resource, _| is_kept(resource));
        }

        set_member(&mut self.counts.system, id, role.as_ref().is_some_and(|role| role.is_system));
        let Some(role) = role else { return };
        if role.is_system {
            self.system_names.insert(role.name.clone());
        } else {
            self.system_names.remove(&role.name);
        }

        let track = self.roles.entry(id).or_default();
        track.is_system = role.is_system;
        if track.name != role.name {
            let old = std::mem::replace(&mut track.name, role.name.clone());
            self.incidents.rename_role(&old, &role.name);
            self.counts.rename_role(&old, &role.name);
        }

        let mut failures = Vec::new();
        let mut has_offline_request = false;
        for resource in &role.resources {
            self.role_of.insert(resource.id, id);
            let tracked = track.resources.entry(resource.id).or_default();
            tracked.name.clone_from(&resource.name);
            tracked.uses_storage = resource.uses_storage;
            tracked.is_top_level = resource.is_top_level;
            tracked.is_essential &= resource.is_wanted;

            has_offline_request |= tracked.is_wanted && !resource.is_wanted;
            tracked.is_wanted = resource.is_wanted;

            if !tracked.has_failure
                && let Some(failure) = &resource.failure
            {
                failures.push((resource.id, failure));
            }
            tracked.has_failure = resource.failure.is_some();
        }

        track.failure_decision = role.failure_decision.clone().or(track.failure_decision.take());
        track.stop_reason = role.stop_reason.clone().or(track.stop_reason.take());
        let has_owner = role
            .owner
            .as_ref()
            .and_then(|owner| self.nodes.get(owner))
            .is_some_and(|node| !node.is_unhealthy());
        let has_failure = role.resources.iter().any(|resource| resource.failure.is_some());
        if has_owner && !has_failure && role.moving.is_none() && !role.waiting.is_empty() {
            track.waited_for.clone_from(&role.waiting);
        }

        let previous_owner = std::mem::replace(&mut track.owner, role.owner.clone());
        let is_new_move = std::mem::replace(&mut track.moving, role.moving) != role.moving;
        let Some(previous_owner) = previous_owner else { return };
        let is_new_work = self.follow_origin(&role, &previous_owner, is_new_move);
        let Some(track) = self.roles.get_mut(&id) else { return };
        if track.status().is_none() {
            return;
        }

        if is_state_old {
            let last = track.spans.last().filter(|last| last.status.is_up());
            let runs_on_owner = last.is_some_and(|last| {
                last.node.iter().chain(&last.also_on).any(|on| role.owner.as_ref() == Some(on))
            });
            // The role has run on its new owner, on the other side of a split brain, all along.
            // Failures on the previous owner's side do not affect the role there.
            if runs_on_owner && role.owner.as_ref() != Some(&previous_owner) {
                track.incident = None;
                for resource in track.resources.values_mut() {
                    resource.is_failure_reported = false;
                }
                return;
            }

            let new_owner = role
                .owner
                .as_ref()
                .filter(|new| **new != previous_owner)
                .and_then(|new| self.nodes.get(new));
            if new_owner.and_then(NodeTrack::quorate_lineage) == Some(self.lineage) {
                self.on_owner_changed(&role, &previous_owner);
            }
            return;
        }

        for (resource, failure) in failures {
            self.add_failure(id, resource, &previous_owner, failure);
        }
        if has_offline_request {
            self.on_offline_request(&role, is_new_work);
        }
        if is_new_move && let Some(kind) = role.moving {
            self.on_move_started(&role, kind, &previous_owner);
        }
        if role.owner.as_ref().is_some_and(|new| *new != previous_owner) {
            self.on_owner_changed(&role, &previous_owner);
        }
    }

    /// Adds a resource's failure to an incident, unless the failure has already been reported. Uses
    /// the incident of the role, of its unhealthy node or of a fault of the resource, in that order,
    /// and otherwise records the failure as a new cause.
    pub(super) fn add_failure(&mut self, role: Guid, resource: Guid, node: &str, failure: &str) {
        let Some(track) = self.roles.get_mut(&role) else { return };
        let Some(failed) = track.resources.get_mut(&resource) else { return };
        if std::mem::replace(&mut failed.is_failure_reported, true) {
            return;
        }

        // A node without a lease stops its resources. A failure during that stop is not a new
        // fault.
        let phase = self.nodes.get(node).and_then(NodeTrack::phase);
        let is_stopping =
            failed.spans.last().is_some_and(|placement| placement.status == RoleStatus::Stopping);
        if phase == Some(MembershipPhase::NoQuorum)
            || phase == Some(MembershipPhase::InGrace) && is_stopping
        {
            return;
        }

        let node_incident = self.nodes.get(node).and_then(NodeTrack::fault_incident);
        let paths = self.cuts.last().and_then(|cuts| cuts.device_paths.get(&failed.name));
        let is_at_lost_site = paths.is_some_and(|nodes| nodes.contains(node));
        let storage_cut = self.incidents.active_cuts.iter().rfind(|ActiveCut { cuts, .. }| {
            cuts.faults.devices.contains(&failed.name)
                || failed.uses_storage && cuts.faults.storage.contains(node)
                || is_at_lost_site && !(cuts.sites.is_empty() && cuts.site_links.is_empty())
        });
        let event = Event::Failed {
            resource: failed.name.clone(),
            role: track.name.clone(),
            node: node.to_owned(),
            reason: failure.to_owned(),
            is_requested: false,
        };
        let blame = failed.blame.take_if(|blame| blame.concerns(node));
        let fault = match self.incidents.of_command(self.now, &event) {
            Some(_) => None,
            None => blame.map(|blame| blame.incident).or(storage_cut.map(|cut| cut.incident)),
        };
        let fault = self.incidents.if_kept(fault);

        let Some(number) = track.current_incident().or(node_incident).or(fault) else {
            track.incident = Some(self.incidents.add_cause(self.now, event));
            return;
        };
        track.incident = Some(number);
        let other_incident = fault.filter(|fault| *fault != number);
        let reason =
            other_incident.map(|fault| format!("the fault from incident {fault} was in force"));
        self.incidents.add_item(number, Item::new(self.now, event).because(reason));
    }

    /// Called when a resource is no longer wanted online. If that takes the whole role offline,
    /// adds the request to an incident. `is_new_work` means that the role's cause has just changed.
    fn on_offline_request(&mut self, role: &Role, is_new_work: bool) {
        // No client uses an available disk, and assigning the disk to a role may take it offline.
        if role.is_available_storage {
            return;
        }

        let Some(track) = self.roles.get_mut(&role.id) else { return };
        if track.offline.is_some()
            || track.is_wanted(role)
            || !track.status().is_some_and(RoleStatus::is_serving)
        {
            return;
        }

        let node = track.node().cloned().unwrap_or_default();
        let request = track.cause_incident().filter(|_| is_new_work);
        let event =
            Event::OfflineAsked { role: role.name.clone(), node, is_indirect: request.is_some() };
        let incident = self.incidents.add_cause_to(request, self.now, event);
        track.offline = Some(OfflineRequest { incident, stopped_at: None });
        self.counts.last_offline = None;
    }

    fn on_move_started(&mut self, role: &Role, kind: MoveKind, from: &str) {
        let Some(track) = self.roles.get_mut(&role.id) else { return };
        track.reasons.clone_from(&role.reasons);
        if track.open_outage().is_some() || !track.status().is_some_and(RoleStatus::is_serving) {
            return;
        }

        let (role, from) = (role.name.clone(), from.to_owned());
        let cause = track.cause_incident();
        track.incident = match kind {
            MoveKind::Manual => {
                Some(self.incidents.add_cause_to(cause, self.now, Event::MoveAsked { role, from }))
            }
            MoveKind::Failback => Some(self.incidents.add_cause_to(
                cause,
                self.now,
                Event::FailingBack { role, from },
            )),
            // These moves are not causes themselves: they follow from a resource failure, or from
            // what happened to the node.
            MoveKind::Failure | MoveKind::Drain | MoveKind::NodeDown => cause.or(track.incident),
        };
    }

    /// Adds an `Assigned` step, with the reasons for the move, if the role is part of an incident.
    /// `from` is the previous owner.
    fn on_owner_changed(&mut self, role: &Role, from: &str) {
        let Some(track) = self.roles.get_mut(&role.id) else { return };
        let mut why = std::mem::take(&mut track.reasons);
        why.extend(
            role.reasons.iter().filter(|reason| !why.contains(reason)).cloned().collect::<Vec<_>>(),
        );

        let Some(number) = track.current_incident() else { return };
        track.is_start_reported = true;
        let lacks_host =
            role.stop_reason == Some(StopReason::NoHost) && track.open_outage().is_some();

        // A role that was already unavailable may be moved by a later fault, command or repair.
        let later =
            track.cause_incident().filter(|later| *later > number && track.open_outage().is_some());
        track.later_incident = later.or(track.later_incident);

        // Do not mention the fence while the role is still stopping on the old owner: a Terminate
        // call may outlast the fence.
        let is_still_there = track.status() == Some(RoleStatus::Stopping)
            && track.node().is_some_and(|on| on == from);
        let is_fenced_old_owner = |member: &Member| {
            member.name == from && member.state == MemberState::Fenced && !member.is_superseded
        };
        let is_fenced = self
            .membership()
            .is_some_and(|membership| membership.nodes.iter().any(is_fenced_old_owner));
        let fenced = (is_fenced && !is_still_there).then(|| from.to_owned());
        let fence_wait =
            fenced.as_ref().and_then(|name| self.nodes.get(name)?.describe_fence_wait());

        let event = Event::Assigned(Assignment {
            role: role.name.clone(),
            node: role.owner.clone().unwrap_or_default(),
            is_preferred: role.is_owner_preferred,
            fenced,
            lacks_host,
        });
        let item = Item { why, ..Item::new(self.now, event).because(fence_wait) };
        self.incidents.add_item(later.unwrap_or(number), item);
    }
}
