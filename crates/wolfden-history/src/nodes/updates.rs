//! Applies the records about nodes, and reassesses every node.

use std::collections::BTreeSet;

use wolfden_engine::MembershipPhase;

use super::{Coverage, Evidence, NodeChange, NodeTrack};
use crate::events::Event;
use crate::fold::HistoryState;
use crate::output::{NodeStatus, WitnessStatus};
use crate::record::{Member, MemberState, NodeReport, Process};

impl HistoryState {
    pub(crate) fn on_records_begin(&mut self, name: &str) {
        self.forget_injected_faults(name);
        self.forget_activities(name, |_| true);
        let report = self.node(name).report.take();
        self.node(name).previous_lineage = report.as_ref().map(|report| report.lineage);
        for missed in report.into_iter().flat_map(|report| report.unheard) {
            self.node(&missed).is_missed = false;
        }

        let node = self.node(name);
        node.coverage = Coverage::Complete;
        node.is_missed = false;
        node.is_forced = false;
        if node.process.is_some() {
            node.process = Some(Process::Running);
        }
    }

    pub(crate) fn on_node_deleted(&mut self, name: &str) {
        let node = self.node(name);
        node.process = None;
        node.coverage = Coverage::None;
        node.report = None;
        node.is_leaving = false;

        // The node was evicted before the history began.
        if !node.was_member {
            self.nodes.remove(name);
        }
    }

    pub(crate) fn on_report(&mut self, name: &str, report: &NodeReport) {
        let before = self.node(name).report.replace(report.clone());
        let was_cut_off = before.as_ref().is_some_and(|before| before.is_cut_off_from_clients);
        if was_cut_off != report.is_cut_off_from_clients {
            self.mark_roles_on(&BTreeSet::from([name.to_owned()]));
        }

        let had_lost = before.as_ref().is_none_or(|before| before.has_lost_arbitration);
        if report.has_lost_arbitration && !had_lost {
            self.add_lost_challenge(name);
        }

        for heard in before.iter().flat_map(|before| before.unheard.difference(&report.unheard)) {
            self.node(heard).is_missed = false;
        }

        // A service that has just started has not heard any node yet, which is not a timeout.
        let now = self.now;
        let silences = &mut self.node(name).noticed_silences;
        silences.retain(|silent, _| before.is_some() && report.unheard.contains(silent));
        for silent in before.iter().flat_map(|before| report.unheard.difference(&before.unheard)) {
            silences.insert(silent.clone(), now);
        }
    }

    /// Reports who has kept the witness from `challenger`, once in each incident.
    fn add_lost_challenge(&mut self, challenger: &str) {
        let is_reported = |event: &Event| matches!(event, Event::ChallengeLost { node, .. } if node == challenger);
        if let Some((WitnessStatus::Held, Some(host))) = self.witness.last()
            && host != challenger
            && let Some(number) =
                self.nodes[challenger].incident.or_else(|| self.fault_that_isolates(challenger))
            && let Some(draft) = self.incidents.get(number)
            && !draft.events().any(is_reported)
        {
            let event = Event::ChallengeLost { node: challenger.to_owned(), holder: host.clone() };
            self.incidents.add(number, self.now, event);
        }
    }

    /// Records the process state that a lab reports for a node. A start discards what the previous
    /// service reported, and a node that was frozen for longer than the grace period is assumed to
    /// have lost quorum.
    pub(crate) fn on_process(&mut self, name: &str, process: Process) {
        let now = self.now;
        let grace_ms = self.membership().map_or(0, |membership| membership.grace_ms);
        let is_cut_off = self
            .nodes
            .get(name)
            .is_some_and(|node| node.is_cut_off_from_clients(name, self.cuts.last()));
        let node = self.node(name);
        let was_stopped =
            node.is_ended() || node.process.is_none() && node.coverage == Coverage::None;

        // Only a start changes a node that is down. Ignore the exit that follows a kill, and a
        // freeze.
        if node.is_ended() && process != Process::Running {
            return;
        }

        // The last report predates a cable that was pulled or plugged in during a freeze.
        if let Some(report) = &mut node.report {
            report.is_cut_off_from_clients = is_cut_off;
        }

        let was_frozen = node.process == Some(Process::Frozen);
        node.process = Some(process);
        if process == Process::Running && was_stopped {
            node.coverage = Coverage::Awaited;
            node.report = None;
            self.forget_activities(name, |_| true);
        } else if process == Process::Running && was_frozen {
            // The node's last report predates the freeze, and the next report takes a moment. A
            // `grace_ms` of 0 means that the grace period is unknown.
            let is_lease_over =
                grace_ms > 0 && node.spans.changed_at().is_some_and(|at| now - at > grace_ms);
            if is_lease_over
                && let Some(report) = &mut node.report
                && report.phase != MembershipPhase::Starting
            {
                report.phase = MembershipPhase::NoQuorum;
                report.holds_witness = false;
            }
            self.forget_fenced_activities(name, is_lease_over);
        }
    }

    /// Reassesses every node and the quorum, and adds the changes to incidents.
    pub(crate) fn update_nodes(&mut self) {
        let Some(membership) = self.membership().cloned() else { return };
        self.from.get_or_insert(self.now);
        self.incidents.detection_ms = membership.detection_ms;
        let is_state_old = self.lineage_of_nodes != self.lineage || !self.has_had_quorum;
        self.lineage_of_nodes = self.lineage;

        for member in &membership.nodes {
            let node = self.nodes.entry(member.name.clone()).or_default();
            node.was_member = true;
            node.id = member.id;
        }

        let reports: Vec<&NodeReport> =
            self.nodes.values().filter_map(NodeTrack::current_report).collect();
        let vouches = |(name, node): (&String, &NodeTrack)| {
            let is_in_contact = |report: &NodeReport| {
                !matches!(report.phase, MembershipPhase::Starting | MembershipPhase::NoQuorum)
            };
            // A doubt outlasts the nodes that have raised it.
            let is_doubted = node.coverage == Coverage::Ended && node.evidence == Evidence::Missing;
            reports.is_empty() && !is_doubted
                || reports
                    .iter()
                    .any(|report| is_in_contact(report) && !report.unheard.contains(name))
        };
        let vouched: Vec<bool> = self.nodes.iter().map(vouches).collect();

        let mut changes = Vec::new();
        let mut affected = BTreeSet::new();
        for ((name, node), is_vouched_for) in self.nodes.iter_mut().zip(vouched) {
            let member = membership.nodes.iter().find(|member| member.name == *name).cloned();
            let member_before = std::mem::replace(&mut node.member, member);
            let state = |member: &Option<Member>| member.as_ref().map(|member| member.state);
            let has_new_state = state(&member_before) != state(&node.member);

            if has_new_state {
                let was_removed = state(&member_before) == Some(MemberState::Removed);
                node.fence_wait_ms =
                    if was_removed { self.now.saturating_sub(node.member_since) } else { 0 };
                node.member_since = self.now;
            }
            let has_come_up = has_new_state
                && state(&node.member) == Some(MemberState::Up)
                && member_before.is_some();
            if has_come_up {
                node.is_missed = false;
            }
            // Without a lab, an evicted node is no longer asked for records, and its exit is not
            // seen.
            if member_before.is_some() && node.member.is_none() && node.process.is_none() {
                node.on_records_end();
            }

            let (after, evidence) = node.assess(is_vouched_for, self.lineage);
            let has_new_pause =
                member_before.as_ref().is_some_and(|member| member.is_paused) != node.is_paused();
            let has_new_evidence = std::mem::replace(&mut node.evidence, evidence) != evidence;
            if has_new_evidence || has_new_state || has_new_pause {
                affected.insert(name.clone());
            }

            if let Some(before) = node.status() {
                changes.push(NodeChange {
                    name: name.clone(),
                    before,
                    after,
                    member_before,
                    is_state_old,
                });
            }
            node.spans.set(self.now, after);
        }

        self.mark_roles_on(&affected);
        for change in &changes {
            self.add_own_steps(change);
        }
        self.update_quorum(&membership);
        self.update_connections(&membership);
        self.add_split_brain();
        for change in &changes {
            self.add_membership_steps(change, &membership);
            self.add_quarantine(change, &membership);
            self.add_drain_failure(change);
            self.add_eviction(change);
        }
        for node in self.nodes.values_mut() {
            if node.quorate_lineage().is_none() && node.status() != Some(NodeStatus::InGrace) {
                node.split_incident = None;
            }
        }
    }
}
