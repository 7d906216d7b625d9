//! Adds what was done to a node, such as a kill, a pause or a start, to incidents.

use wolfden_engine::MembershipPhase;

use super::{Coverage, NodeChange, NodeTrack};
use crate::events::Event;
use crate::fold::HistoryState;
use crate::incidents::REACTION_MS;
use crate::output::{IncidentKind, NamedKind, NodeStatus, QuorumStatus};
use crate::record::{NodeReport, Process};
use crate::text::names_or_count;

impl HistoryState {
    /// Adds a command that pauses or stops a node, or stops all nodes for `None`. Returns the number
    /// of its incident.
    pub(crate) fn add_node_command(&mut self, name: Option<&String>, event: Event) -> u64 {
        let is_stop = event.incident_kind() == IncidentKind::Stopped;
        let number = self.incidents.add_cause(self.now, event);
        for (other, node) in &mut self.nodes {
            if !node.is_up() || name.is_some_and(|name| name != other) {
                continue;
            }
            if is_stop {
                node.stop_request = Some(number);
            } else {
                node.incident = Some(number);
            }
        }
        number
    }

    /// Adds the start, thaw or resumption of a node, and returns the number of its incident.
    pub(crate) fn add_repair_of(&mut self, name: &String, event: Event) -> u64 {
        let Some(node) = self.nodes.get(name) else {
            return self.incidents.add_repair(self.now, event, None);
        };

        let is_start = matches!(event, Event::Started { .. });
        let lacks_quorum =
            self.votes.last().is_some_and(|votes| votes.status == QuorumStatus::Lost);
        let is_same_action = |number: &u64| {
            let was_killed = self.incidents.ends_with(*number, IncidentKind::Killed);
            let was_stopped = self.incidents.ends_with(*number, IncidentKind::Stopped);
            // To force quorum, a node is stopped and started again.
            let is_restart = lacks_quorum && (was_killed || was_stopped);
            // A new service ends the roles that the killed one has left running. The kill is the
            // cause of that outage.
            let ends_roles = was_killed && !self.roles_up_on(name).is_empty();
            is_start && (is_restart || ends_roles)
        };
        // A node that is down has a repair if its site has regained power, or it has discarded its
        // store. It discards its store because a repair has let it reach the forced cluster.
        let is_discard = matches!(event, Event::Discarded { .. });
        let earlier_repair = if is_start || is_discard { node.repair } else { None };
        let awaited_by = earlier_repair
            .or(node.incident.filter(is_same_action))
            .or(self.incidents.if_open(node.incident))
            .or_else(|| self.incident_waiting_for(name));

        let number = self.incidents.add_repair(self.now, event, awaited_by);
        self.credit_repair(number, |other, _| other == name);
        number
    }

    /// Attributes the return of the selected nodes to an incident.
    pub(crate) fn credit_repair(
        &mut self,
        number: u64,
        is_selected: impl Fn(&String, &NodeTrack) -> bool,
    ) {
        for (name, node) in &mut self.nodes {
            if is_selected(name, node) {
                node.repair = Some(number);
                node.stop_request = None;
            }
        }
    }

    /// The incident for a node's return to the cluster.
    pub(super) fn incident_of_return(&mut self, name: &str) -> u64 {
        let node = &self.nodes[name];
        // Without a repair, the return may follow from a later fault, as when its rival has died.
        let later_fault = self.latest_fault_in_force().filter(|fault| Some(*fault) > node.incident);
        // A node that has stayed out after its repair was let in by whatever happened since.
        let has_stayed_out = node
            .repair
            .and_then(|number| self.incidents.last_repair_at(number))
            .is_some_and(|at| self.now > at + REACTION_MS);
        let since_repair = later_fault
            .filter(|fault| has_stayed_out && node.repair.is_some_and(|repair| *fault > repair));
        let number = self
            .incidents
            .quorum_incident
            .or(since_repair)
            .or(self.incidents.if_kept(node.repair))
            .or(self.incidents.if_open(node.incident))
            .or(self.incidents.if_open(later_fault))
            .unwrap_or_else(|| self.incidents.begin());
        self.credit_repair(number, |other, _| other == name);
        number
    }

    /// Adds the causes and repairs that concern a node itself, such as a kill, a pause or a start.
    pub(super) fn add_own_steps(&mut self, change: &NodeChange) {
        let name = &change.name;
        let node = &self.nodes[name];
        let report = node.current_report();
        let is_leaving = report.is_some_and(|report| report.is_leaving);

        let forced_lineage = report.filter(|report| report.is_forced).map(|report| report.lineage);
        let shares_lineage = |(other, track): (&String, &NodeTrack)| {
            other != name && track.report.as_ref().map(|report| report.lineage) == forced_lineage
        };
        let is_newly_forced = forced_lineage.is_some()
            && forced_lineage != node.forced_lineage
            && !self.nodes.iter().any(shares_lineage);

        let cause = self.own_cause(change);
        let mut incident = node.incident;
        if let Some(repair) = self.own_repair(change) {
            incident = Some(self.add_repair_of(name, repair));
        }

        if let Some(cause) = cause {
            let node = self.nodes.entry(name.clone()).or_default();
            let repair = node.repair.take();
            let known_cause = match &cause {
                // A service notices that it has hung when it is thawed.
                Event::ShutDown { .. } => {
                    repair.filter(|number| self.incidents.ends_with_thaw(*number, name))
                }
                Event::Stopped { .. } => node.stop_request,
                _others => None,
            };
            let number = self.incidents.add_cause_to(known_cause, self.now, cause);
            incident = Some(number);

            // The cause lists only the roles that were up, but failed roles are moved too.
            let failed = self.roles_failed_on(name);
            if !failed.is_empty() {
                let failed = names_or_count(NamedKind::Role, "groups", failed);
                let reason = format!("{name} owned {failed}, which had failed");
                self.incidents.add_reason(number, name, reason);
            }
        }

        if is_newly_forced {
            let number = self.incidents.add_forced(self.now, name, incident);
            incident = Some(number);
            self.incidents.forcing_incident = Some(number);
            self.credit_repair(number, |_, node| !node.is_ended() && !node.is_frozen());
        }

        if let Some(node) = self.nodes.get_mut(name) {
            node.incident = incident;
            if node.current_report().is_some() || node.coverage == Coverage::Awaited {
                node.is_leaving = is_leaving;
                node.previous_lineage = None;
                node.is_forced = forced_lineage.is_some() && (node.is_forced || is_newly_forced);
                node.forced_lineage = forced_lineage.or(node.forced_lineage);
            }
        }
    }

    /// The fault or request that a node's change shows.
    fn own_cause(&self, change: &NodeChange) -> Option<Event> {
        let NodeChange { name, before, after, .. } = change;
        let track = &self.nodes[name];
        let report = track.current_report();

        let begins_to_leave = report.is_some_and(|report| report.is_leaving) && !track.is_leaving;
        let was_up = matches!(before, NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace);
        let is_starting = report.is_some_and(|report| report.phase == MembershipPhase::Starting);
        let is_newly_paused = change.changed_flag(track, |member| member.is_paused) == Some(true);
        let fatal_error = report.and_then(|report| report.fatal_error.clone());
        let has_shut_down =
            track.report.as_ref().is_some_and(|report| report.fatal_error.is_some());
        let is_unexplained =
            || self.latest_fault_in_force().or(self.incidents.just_repaired(self.now)).is_none();

        let node = name.clone();
        // This scans all roles, and most updates have no cause.
        let roles = || self.roles_up_on(name);
        Some(match (after, track.process) {
            (NodeStatus::Evicted, _) => return None,
            _ if begins_to_leave => match fatal_error {
                Some(error) => Event::ShutDown { node, error },
                None => Event::Stopped { node, roles: roles(), adjusted_votes: None },
            },
            _ if is_newly_paused => Event::Paused { node, roles: roles(), is_drain: false },
            _ if before == after || *before == NodeStatus::Evicted => return None,
            (
                NodeStatus::Down,
                Some(
                    process @ (Process::Killed
                    | Process::ServiceKilled
                    | Process::ServiceKilledAndFenced),
                ),
            ) => {
                let is_service_only = process != Process::Killed;
                Event::Killed { node, site: track.site().cloned(), roles: roles(), is_service_only }
            }
            (NodeStatus::Down, Some(Process::Crashed)) if !(has_shut_down && track.is_leaving) => {
                Event::Crashed { node, roles: roles() }
            }
            (NodeStatus::Down, _) if track.is_leaving || self.has_discarded_store(track) => {
                return None;
            }
            (NodeStatus::Down, _) => Event::Stopped { node, roles: roles(), adjusted_votes: None },
            (NodeStatus::Frozen, process) => {
                let is_service_only = process == Some(Process::ServiceFrozen);
                Event::Frozen { node, roles: roles(), is_service_only }
            }
            // An imported log may end a node's part in the story without ever missing it.
            (NodeStatus::Unknown, None)
                if matches!(track.coverage, Coverage::None) && !track.is_missed =>
            {
                return None;
            }
            (NodeStatus::Unknown, process)
                if was_up && !track.is_leaving && (process.is_none() || is_unexplained()) =>
            {
                Event::Silent { node, roles: roles(), delay: None }
            }
            (NodeStatus::Joining, _) if was_up && is_starting && !track.has_adopted_store() => {
                Event::Restarted { node, roles: roles() }
            }
            _ => return None,
        })
    }

    /// The repair that a node's change shows.
    fn own_repair(&self, change: &NodeChange) -> Option<Event> {
        let NodeChange { name, before, after, .. } = change;
        let track = &self.nodes[name];
        let is_resumed = change.changed_flag(track, |member| member.is_paused) == Some(false);

        let node = name.clone();
        Some(match (before, after) {
            _ if is_resumed => Event::Resumed { node },
            _ if track.has_adopted_store() => Event::Discarded { node },
            // A node that is added again has no service yet, so none has exited.
            (NodeStatus::Evicted, NodeStatus::Down) => return None,
            (_, NodeStatus::Down) if before != after && self.has_discarded_store(track) => {
                Event::Discarded { node }
            }
            (_, NodeStatus::Down | NodeStatus::Frozen | NodeStatus::Evicted) => return None,
            // The restart is a part of discarding the store.
            (NodeStatus::Down, _) if self.incidents.has_just_discarded(self.now, name) => {
                return None;
            }
            (NodeStatus::Down, _) => Event::Started { node, site: track.site().cloned() },
            (NodeStatus::Frozen, _) => {
                Event::Thawed { node, is_in_time: self.is_heard_by_all(name) }
            }
            _ => return None,
        })
    }

    /// Whether a node's service has exited in order to adopt the store of a forced cluster.
    fn has_discarded_store(&self, node: &NodeTrack) -> bool {
        node.process == Some(Process::Stopped) && !node.is_leaving && self.is_superseded(node)
    }

    /// Whether a node is up and connected, and its heartbeats have not timed out on any other node.
    fn is_heard_by_all(&self, name: &str) -> bool {
        let others = self.nodes.iter().filter(|(other, _)| other.as_str() != name);
        let reports: Vec<&NodeReport> =
            others.filter_map(|(_, node)| node.current_report()).collect();
        self.nodes[name].is_up()
            && self.incidents.active_cuts.is_empty()
            && !reports.is_empty()
            && reports.iter().all(|report| !report.unheard.contains(name))
    }
}
