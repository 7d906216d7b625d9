//! Adds the changes of the membership to incidents: removals, joins, quarantines and evictions.

use wolfden_api::shell;

use super::{NodeChange, NodeTrack, Votes};
use crate::WITNESS;
use crate::events::{Event, Silence};
use crate::fold::HistoryState;
use crate::incidents::{Item, Step};
use crate::output::{NodeStatus, QuorumStatus};
use crate::record::{Member, MemberState, Membership};
use crate::text::{format_duration, nodes};

impl HistoryState {
    /// Reports each node that has quorum while a newer lineage has quorum too.
    pub(super) fn add_split_brain(&mut self) {
        let newest = self.nodes.values().filter_map(NodeTrack::quorate_lineage).max();
        // It may begin with the force, or with the later start or thaw of a node on either side.
        let quorate = self.nodes.values().filter(|node| node.quorate_lineage().is_some());
        let latest = quorate.filter_map(|node| node.incident).max();
        let mut incident = self.incidents.if_kept(latest.max(self.incidents.forcing_incident));

        for (name, node) in &mut self.nodes {
            let is_superseded = node.quorate_lineage().is_some_and(|own| Some(own) < newest);
            if is_superseded && node.split_incident.is_none() {
                let number = *incident.get_or_insert_with(|| self.incidents.begin());
                node.split_incident = Some(number);
                self.incidents.add(number, self.now, Event::SplitOff { node: name.clone() });
            }
        }
    }

    /// Adds the steps for a node that has lost quorum, was removed or has rejoined.
    pub(super) fn add_membership_steps(&mut self, change: &NodeChange, membership: &Membership) {
        let NodeChange { name, before, after, member_before, .. } = change;
        let state = |member: &Option<Member>| member.as_ref().map(|member| member.state);
        let node = &self.nodes[name];

        let is_leaving =
            node.is_leaving || node.member.as_ref().is_some_and(|member| member.is_leaving);
        let has_left = is_leaving && !node.is_frozen();
        let is_removed = !has_left
            && state(member_before) == Some(MemberState::Up)
            && matches!(
                state(&self.nodes[name].member),
                Some(MemberState::Removed | MemberState::Fenced)
            );
        let has_lost_quorum = *after == NodeStatus::NoQuorum && before != after;
        if has_lost_quorum || is_removed {
            let number = self.incident_of_node(name, *before);
            // A node that is thawed only finds out what has been reported already.
            if has_lost_quorum
                && self.incidents.quorum_incident.is_none()
                && !self.incidents.ends_with_thaw(number, name)
            {
                let roles = match before {
                    NodeStatus::Up | NodeStatus::Paused | NodeStatus::InGrace => {
                        self.roles_stopped_without_quorum(name, number)
                    }
                    _ran_nothing => Vec::new(),
                };
                let item = Item::new(self.now, Event::Isolated { node: name.clone(), roles })
                    .because(self.nodes[name].describe_recovery_delay());
                self.incidents.add_item(number, item);
            }
            if is_removed {
                self.add_removal(number, change, membership);
            }
        }

        let is_up = |status: &NodeStatus| matches!(status, NodeStatus::Up | NodeStatus::Paused);
        let node = &self.nodes[name];
        if is_up(after)
            && !is_up(before)
            && !matches!(before, NodeStatus::InGrace | NodeStatus::Frozen)
            && node.incident.is_some()
            && node.split_incident.is_none()
            // A node whose quorum is forced joins nobody.
            && !(node.is_forced && *before == NodeStatus::Joining)
        {
            let admitted_at = node.member_since;
            let number = self.incident_of_return(name);
            self.incidents.add_join(number, self.now, name, admitted_at);
        }

        if *after == NodeStatus::Up
            && let Some(node) = self.nodes.get_mut(name)
            && !node.is_leaving
        {
            node.incident = None;
        }
    }

    /// Adds the step for a node that has entered or left quarantine.
    pub(super) fn add_quarantine(&mut self, change: &NodeChange, membership: &Membership) {
        let name = &change.name;
        let node = &self.nodes[name];
        match change.changed_flag(node, |member| member.is_quarantined) {
            Some(true) => {
                let Some(number) = node.incident else { return };
                let item = Item::new(self.now, Event::Quarantined { node: name.clone() })
                    .because(explain_quarantine(name, membership));
                self.incidents.add_item(number, item);
            }
            // If the node is up already, its join has been reported instead.
            Some(false) if !node.is_up() => {
                let number = self.incident_of_return(name);
                self.incidents.add(number, self.now, Event::LeftQuarantine { node: name.clone() });
            }
            Some(false) | None => {}
        }
    }

    pub(super) fn add_drain_failure(&mut self, change: &NodeChange) {
        let name = &change.name;
        let node = &self.nodes[&change.name];
        if change.changed_flag(node, |member| member.has_drain_failed) != Some(true) {
            return;
        }

        let Some(number) = node.incident else { return };
        let event = Event::DrainFailed { node: name.clone(), roles: self.roles_staying_on(name) };
        self.incidents.add(number, self.now, event);
    }

    pub(super) fn add_eviction(
        &mut self,
        NodeChange { name, before, after, is_state_old, .. }: &NodeChange,
    ) {
        if *after != NodeStatus::Evicted || before == after || *is_state_old {
            return;
        }
        let Some(node) = self.nodes.get_mut(name) else { return };
        let event = Event::Evicted { node: name.clone() };
        // A running node stops before it is evicted, and both belong to one incident.
        let stop = node.stop_request.or(node.incident.filter(|_| node.is_leaving));
        node.incident = Some(self.incidents.add_cause_to(stop, self.now, event));
    }

    /// Adds the step for a node's removal, if some side is known to have had the quorum to decide
    /// it.
    fn add_removal(&mut self, number: u64, change: &NodeChange, membership: &Membership) {
        let name = change.name.as_str();
        let node = &self.nodes[name];

        let is_decided = match self.votes.last().map(|votes| votes.status) {
            Some(QuorumStatus::Unknown) => false,
            // A node applies a removal a moment before it reports its new lease.
            Some(QuorumStatus::Lost) => {
                self.nodes.values().any(|node| node.current_report().is_some())
            }
            Some(QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::InGrace) | None => true,
        };
        if !is_decided {
            return;
        }

        if node.member.as_ref().is_some_and(|member| member.is_superseded)
            && node.report.as_ref().is_none_or(|report| report.lineage != self.lineage)
        {
            let number = self.incidents.forcing_incident.unwrap_or(number);
            self.incidents.add(number, self.now, Event::LeftOut { node: name.to_owned() });
            return;
        }

        // The other side of a split brain removed this node long ago.
        if change.is_state_old {
            return;
        }

        // If another node still hears this one, the removal was not a plain heartbeat timeout.
        let still_hears = |(other, node): (&String, &NodeTrack)| {
            other != name
                && node.current_report().is_some_and(|report| !report.unheard.contains(name))
        };

        // Two thirds of the detection time suffice: the node's last heartbeat came before the
        // fault, and its neighbours may miss it sooner than the detection time says.
        let lost_ms = self.now - node.spans.changed_at().unwrap_or(self.now);
        let is_long_lost = matches!(node.status(), Some(NodeStatus::Down | NodeStatus::Frozen))
            && 3 * lost_ms >= 2 * membership.detection_ms;
        let recorded_reason = node.member.as_ref().and_then(|member| member.removal_reason.clone());
        let is_timeout = recorded_reason.is_none()
            && (is_long_lost || !self.nodes.iter().any(still_hears))
            && membership.detection_ms > 0
            && self.incidents.forcing_incident != Some(number);

        let votes = self.deciding_votes(number, name);

        // The missed heartbeats led to the arbitration, so they are not reported after it.
        if is_timeout
            && let Some(draft) = self.incidents.get(number)
            && draft.events().any(|event| matches!(event, Event::WitnessWon { .. }))
        {
            let is_reported = draft
                .events()
                .any(|event| matches!(event, Event::Missed { node, .. } if node == name));
            let reason = (!is_reported).then(|| "the heartbeat timeout had expired".to_owned());
            let event = Event::Removed { node: name.to_owned(), silence: None, votes };
            self.incidents.add_item(number, Item::new(self.now, event).because(reason));
            return;
        }

        let silence = is_timeout.then_some(Silence {
            length_ms: membership.detection_ms,
            is_lower_bound: is_long_lost && lost_ms > 2 * membership.detection_ms,
        });
        let mut reasons = if is_timeout {
            self.detection_rule(name, membership).into_iter().collect()
        } else {
            self.explain_pruning(name, membership)
        };
        if reasons.is_empty() {
            reasons.extend(recorded_reason);
        }

        let event = Event::Removed { node: name.to_owned(), silence, votes };
        self.incidents.add_item(number, Item::new(self.now, event).because(reasons));
    }

    /// The votes of the side that has just removed a node. `None` after the plain failure of one
    /// voter, which needs no count.
    fn deciding_votes(&self, number: u64, removed: &str) -> Option<Votes> {
        let draft = self.incidents.get(number)?;
        let votes = self.votes.last().filter(|votes| votes.status != QuorumStatus::Forced)?;
        let (_, witness_host) = self.witness.last()?;

        // The votes of the losing side count as present until its grace period ends.
        let is_remaining = |voter: &String| match witness_host {
            Some(host) if voter == WITNESS => host != removed,
            _ => voter != removed,
        };
        let remaining = self.sides.last()?.iter().map(|side| {
            let present = side.present.iter().filter(|voter| votes.present.contains(voter));
            present.filter(|voter| is_remaining(voter)).cloned().collect::<Vec<_>>()
        });
        let present = remaining.max_by_key(Vec::len)?;

        let is_contested = draft
            .steps
            .iter()
            .any(|step| matches!(step.first(), Event::Cut(_) | Event::WitnessWon { .. }));
        let is_notable = is_contested || present.len() + 1 < votes.total;
        if !is_notable || present.len() < votes.needed() {
            return None;
        }
        Some(Votes { present, ..votes.clone() })
    }

    /// Names the heartbeat properties of the nearest node that has missed this one.
    fn detection_rule(&self, name: &str, membership: &Membership) -> Option<String> {
        let member = self.nodes.get(name)?.member.as_ref()?;
        let is_missed_at_site = self.nodes.values().any(|other| {
            other.site() == member.site.as_ref()
                && other.current_report().is_some_and(|report| report.unheard.contains(name))
        });
        match &member.site_detection_rule {
            Some(rule) if is_missed_at_site => Some(rule.clone()),
            _ => membership.detection_rule.clone(),
        }
    }

    /// Reports which members `winner` had stopped hearing before it won the witness. They can be
    /// removed only after the arbitration, which may take many seconds.
    pub(super) fn add_missed_heartbeats(
        &mut self,
        number: u64,
        winner: &str,
        membership: &Membership,
    ) {
        let Some(node) = self.nodes.get_mut(winner) else { return };
        let mut silences = std::mem::take(&mut node.noticed_silences);
        silences.retain(|name, _| {
            let member = membership.nodes.iter().find(|member| member.name == *name);
            member.is_some_and(|member| member.state == MemberState::Up && !member.is_leaving)
        });
        let Some(at) = silences.values().max().copied() else { return };

        let mut items = Vec::new();
        for name in silences.into_keys() {
            let rule = self.detection_rule(&name, membership);
            let event = Event::Missed {
                node: name,
                listener: winner.to_owned(),
                silent_ms: membership.detection_ms,
            };
            items.push(Item::new(at, event).because(rule));
        }
        self.incidents.insert(number, Step { at, items });
    }

    /// Why a node was removed although it still reaches some members. Empty if it reaches all or
    /// none of them.
    fn explain_pruning(&self, name: &str, membership: &Membership) -> Vec<String> {
        let report = |node: &str| self.nodes.get(node).and_then(NodeTrack::current_report);
        let misses =
            |from: &str, to: &str| report(from).is_some_and(|report| report.unheard.contains(to));
        let are_connected = |a: &str, b: &str| !misses(a, b) && !misses(b, a);

        let members = membership
            .nodes
            .iter()
            .filter(|member| member.state == MemberState::Up && report(&member.name).is_some());
        let (mut reached, lost): (Vec<&Member>, Vec<&Member>) =
            members.partition(|member| are_connected(name, &member.name));
        // Leave out nodes on the same side of a complete partition, which are about to be removed
        // too.
        reached.retain(|member| lost.iter().all(|other| are_connected(&member.name, &other.name)));
        if report(name).is_none() || reached.is_empty() || lost.is_empty() {
            return Vec::new();
        }

        let names = |members: &[&Member]| nodes(members.iter().map(|member| &member.name));
        let problem = format!(
            "{name} could reach {} but not {}, and all members must be connected to each other",
            names(&reached),
            names(&lost)
        );

        // These are the tie-breakers of `wolfden_engine::quorum::surviving_set`.
        let witness_host = membership.witness.as_ref().and_then(|witness| witness.host.as_deref());
        let rule = match lost[..] {
            [rival] if witness_host == Some(&rival.name) => {
                format!("{} stayed because it owns the witness", rival.name)
            }
            [rival] if witness_host != Some(name) && rival.id < self.nodes[name].id => {
                format!("{} stayed because it has the lower node ID", rival.name)
            }
            _ => "the largest fully connected set of nodes with quorum stayed".to_owned(),
        };
        vec![problem, rule]
    }
}

/// Why a node was quarantined, for how long, and how to end that. Empty for an imported log.
fn explain_quarantine(name: &str, membership: &Membership) -> Vec<String> {
    let Some(threshold) = membership.quarantine_threshold else { return Vec::new() };
    let length =
        membership.quarantine_ms.map_or_else(|| "until it is cleared".to_owned(), format_duration);
    vec![
        format!("its failures within one hour reached QuarantineThreshold ({threshold})"),
        format!("the quarantine lasts {length} (QuarantineDuration)"),
        format!(
            "to end it now, run `cluster node start {} --clear-quarantine`",
            shell::quote(name)
        ),
    ]
}
