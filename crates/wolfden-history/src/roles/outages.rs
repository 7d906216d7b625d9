//! Begins and ends the outages of roles, and reports when a role serves again.

use wolfden_api::Guid;

use super::{MAX_OUTAGES, OfflineRequest, Placement, RoleTrack};
use crate::events::Event;
use crate::fold::HistoryState;
use crate::incidents::Item;
use crate::nodes::NodeTrack;
use crate::output::{NodeStatus, Outage, RoleStatus};

impl HistoryState {
    /// Notes when a role that was taken offline stops serving, and reports when it serves again.
    pub(super) fn follow_offline_request(
        &mut self,
        id: Guid,
        track: &mut RoleTrack,
        placement: &Placement,
    ) {
        // A role without resources is empty rather than offline.
        if placement.status == RoleStatus::Empty {
            track.offline = None;
        }

        let is_wanted = self.agreed_role(id).is_some_and(|role| track.is_wanted(role));
        if !placement.status.is_serving() {
            if let Some(request) = &mut track.offline {
                request.stopped_at.get_or_insert(self.now);
            }
            return;
        }

        if !is_wanted {
            return;
        }
        let Some(OfflineRequest { incident, stopped_at: Some(at) }) = track.offline.take() else {
            return;
        };

        let node = placement.node.clone().unwrap_or_default();
        let offline_ms = self.now - at;
        let event = Event::BroughtOnline {
            role: track.name.clone(),
            node,
            offline_ms,
            missing: track.missing_resources(),
        };
        self.incidents.add(incident, self.now, event);
        self.counts.last_offline = Some((track.name.clone(), offline_ms));
    }

    /// Begins, continues or ends an outage.
    pub(super) fn follow_outage(
        &mut self,
        track: &mut RoleTrack,
        before: &Placement,
        after: &Placement,
        is_wanted: bool,
    ) {
        let is_in_outage = match after.status {
            RoleStatus::Starting
            | RoleStatus::Unavailable
            | RoleStatus::Failed
            | RoleStatus::Unknown => true,
            RoleStatus::Stopping | RoleStatus::Unreachable => {
                is_wanted || track.open_outage().is_some()
            }
            RoleStatus::Online
            | RoleStatus::Partial
            | RoleStatus::Offline
            | RoleStatus::Empty
            | RoleStatus::Deleted => false,
        };

        let from_node = before.node.clone().unwrap_or_default();
        // The cluster learns of a fault of the node only after the role has stopped serving.
        let node = self.nodes.get(&from_node);
        let node_incident = node.and_then(|node| node.fault_incident().or(node.stop_request));
        if after.status == RoleStatus::Stopping {
            track.incident = track.incident.or(node_incident);
        }

        if before.status.is_serving() && is_in_outage {
            // Incident numbers increase, so `max` picks the later one.
            let known_cause = node_incident
                .max(track.incident)
                .or(track.offline.take().map(|request| request.incident));
            let incident =
                known_cause.unwrap_or_else(|| self.find_cause(track, &from_node, after.status));
            self.incidents.begin_outage(incident, &track.name, self.now);

            if track.outages.len() == MAX_OUTAGES {
                track.outages.pop_front();
            }
            track.outages.push_back(Outage {
                from: self.now,
                to: None,
                is_exact: true,
                from_node,
                to_node: None,
                incident,
            });
            track.is_outage_certain = false;
            // The policy's reasons belong to the failure that they were given for.
            if track.resources.values().all(|resource| !resource.is_failure_reported) {
                track.failure_decision = None;
            }
        }

        let role = track.name.clone();
        let node = after.node.clone().unwrap_or_default();
        let Some(outage) = track.outages.back_mut().filter(|outage| outage.to.is_none()) else {
            if after.status == RoleStatus::Failed
                && let Some(number) = track.incident
            {
                let item = track.explain_decision(self.now, Event::LeftFailed { role, node });
                self.incidents.add_item(number, item);
            }
            return;
        };

        let number = track.later_incident.unwrap_or(outage.incident);
        let began_at = outage.from;
        if is_in_outage {
            if after.status == RoleStatus::Unknown {
                outage.is_exact = false;
            } else {
                track.is_outage_certain = true;
            }

            if after.status == RoleStatus::Failed {
                let item = track.explain_decision(self.now, Event::LeftFailed { role, node });
                self.incidents.add_item(number, item);
            } else if after.status == RoleStatus::Starting
                && !std::mem::take(&mut track.is_start_reported)
            {
                let resources = track.restarted_resources(began_at);
                let event = Event::StartedAgain { role, node, resources };
                let item = track.explain_decision(self.now, event);
                self.incidents.add_item(number, item);
            }
            return;
        }

        outage.to = Some(self.now);
        outage.to_node = if after.status.is_serving() { after.node.clone() } else { None };
        track.incident = None;
        track.later_incident = None;
        track.failure_decision = None;
        track.is_start_reported = false;

        let may_have_served =
            !track.is_outage_certain && outage.to_node.as_ref() == Some(&outage.from_node);
        if outage.from == self.now || may_have_served {
            self.incidents.cancel_outage(outage.incident, &track.name);
            track.outages.pop_back();
            return;
        }

        self.incidents.end_outage(&track.name, outage);
        let outage = outage.clone();
        let event = if after.status.is_serving() {
            let is_partial = track.has_partly_served(outage.from, self.now);
            Event::Back {
                role,
                node,
                outage: outage.clone(),
                is_partial,
                missing: track.missing_resources(),
            }
        } else {
            Event::TakenOffline { role, node }
        };
        let mut reasons = Vec::new();
        if number != outage.incident {
            reasons.push(format!("{} was moved in incident {number}", track.name));
        }
        if !track.waited_for.is_empty() {
            reasons.push(format!("{} had waited: {}", track.name, track.waited_for.join("; ")));
        }
        reasons.extend(track.describe_slowest_resource(&self.injected, outage.from, self.now));
        self.incidents.add_item(outage.incident, Item::new(self.now, event).because(reasons));

        self.counts.last_outage = Some((track.name.clone(), outage));
        self.counts.last_offline = None;
    }

    /// Finds or begins the incident for an outage when neither the role nor its node has one.
    /// `after` is the role's new status.
    fn find_cause(&mut self, track: &RoleTrack, node: &str, after: RoleStatus) -> u64 {
        let role = track.name.clone();
        let status = self.nodes.get(node).and_then(NodeTrack::status);
        if let Some(status @ (NodeStatus::InGrace | NodeStatus::NoQuorum)) = status {
            return self.incident_of_node(node, status);
        }

        let is_unhealthy = self.nodes.get(node).is_some_and(NodeTrack::is_unhealthy);
        if !is_unhealthy && (track.stop_reason.is_some() || track.moving.is_some()) {
            let reason = track.stop_reason.clone();
            let event = Event::StoppedByPolicy { role, node: node.to_owned(), reason };

            return self.incidents.add_cause_to(track.cause_incident(), self.now, event);
        }

        // A role that stops without a request or a failure has reached the end of its node's lease.
        let is_lease_over = after != RoleStatus::Stopping || is_unhealthy;
        let known_cause = if is_lease_over {
            self.fault_that_isolates(node).or(self.incidents.just_repaired(self.now))
        } else {
            None
        };
        let event = Event::Interrupted { role, node: node.to_owned(), delay: None };
        known_cause.unwrap_or_else(|| self.incidents.add_cause(self.now, event))
    }
}
