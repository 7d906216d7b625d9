//! Which roles a node runs, and what the roles that do not serve are waiting for.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::Guid;

use super::RoleTrack;
use crate::events::Event;
use crate::fold::HistoryState;
use crate::output::RoleStatus;
use crate::record::MemberState;

impl HistoryState {
    /// The names of the roles that were up on a node at the last update, or when it was last heard
    /// of.
    pub(crate) fn roles_up_on(&self, node: &str) -> Vec<String> {
        let serves = |track: &&RoleTrack| {
            let is_unseen = track.status() == Some(RoleStatus::Unknown)
                && !track.is_outage_certain
                && track.open_outage().is_some_and(|outage| outage.from_node == node);
            (is_unseen || track.status().is_some_and(RoleStatus::is_up))
                && track.node().is_some_and(|on| on == node)
        };

        let mut names: Vec<String> =
            self.roles.values().filter(serves).map(|track| track.name.clone()).collect();
        names.sort();
        names
    }

    /// The names of the roles that were left failed on a node at the last update.
    pub(crate) fn roles_failed_on(&self, node: &str) -> Vec<String> {
        let has_failed = |track: &&RoleTrack| {
            track.status() == Some(RoleStatus::Failed) && track.owner.as_deref() == Some(node)
        };
        self.roles.values().filter(has_failed).map(|track| track.name.clone()).collect()
    }

    /// The names of the roles that a node stops because it has lost quorum in incident `number`.
    /// Some may have stopped a moment ago, when the node's lease ended.
    pub(crate) fn roles_stopped_without_quorum(&self, node: &str, number: u64) -> Vec<String> {
        let mut names = Vec::new();
        for (id, track) in &self.roles {
            let is_up = track.spans.last().is_some_and(|last| {
                last.status.is_up() && last.node.iter().chain(&last.also_on).any(|on| on == node)
            });
            let has_stopped = track
                .open_outage()
                .is_some_and(|outage| outage.incident == number && outage.from_node == node);
            let must_stop = self.agreed_role(*id).is_some_and(|role| !role.may_run_isolated);
            if must_stop && (is_up || has_stopped) {
                names.push(track.name.clone());
            }
        }
        names
    }

    /// The names of the roles that are up on a node and are not about to leave it.
    pub(crate) fn roles_staying_on(&self, node: &str) -> Vec<String> {
        let is_moving = |name: &String| {
            self.roles.values().any(|track| track.name == *name && track.moving.is_some())
        };
        self.roles_up_on(node).into_iter().filter(|name| !is_moving(name)).collect()
    }

    /// The incident of a role that cannot start until this node, its owner, is available.
    pub(crate) fn incident_waiting_for(&self, node: &String) -> Option<u64> {
        let tracks = self.counts.with_outage.iter().filter_map(|id| self.roles.get(id));
        let waiting = tracks.filter(|track| {
            track.status() == Some(RoleStatus::Unavailable)
                && !track.has_no_host()
                && track.owner.as_ref() == Some(node)
        });
        waiting.filter_map(RoleTrack::current_incident).max()
    }

    /// By incident, the roles that should serve and do not, with what they are waiting for.
    pub(crate) fn waiting_roles(&self) -> BTreeMap<u64, Vec<Event>> {
        let mut waits: BTreeMap<u64, Vec<Event>> = BTreeMap::new();
        for (id, track) in &self.roles {
            let outage = track.open_outage().map(|outage| outage.incident);
            let incidents: BTreeSet<u64> =
                outage.into_iter().chain(track.current_incident()).collect();
            if incidents.is_empty() {
                continue;
            }
            let Some(reason) = self.waiting_reason(*id, track) else { continue };
            for number in incidents {
                let event = Event::Waiting { role: track.name.clone(), reason: reason.clone() };
                waits.entry(number).or_default().push(event);
            }
        }

        for events in waits.values_mut() {
            events.sort_by(|a, b| a.name().cmp(&b.name()));
        }
        waits
    }

    /// `None` if the role serves, or is not meant to.
    fn waiting_reason(&self, id: Guid, track: &RoleTrack) -> Option<String> {
        let recorded = &self.agreed_role(id)?.waiting;
        let node = track.node()?;
        let has_outage = track.open_outage().is_some();
        let is_undetected = self.nodes.get(node).is_some_and(|node| {
            !node.is_up() && node.member.as_ref().is_some_and(|m| m.state == MemberState::Up)
        });

        Some(match track.status()? {
            RoleStatus::Starting if has_outage => format!("it is starting on {node}"),
            RoleStatus::Stopping if has_outage => format!("it is stopping on {node}"),
            RoleStatus::Unreachable if has_outage => format!("clients cannot reach {node}"),
            RoleStatus::Unavailable | RoleStatus::Unknown if has_outage && is_undetected => {
                format!("the other nodes have not removed {node} yet")
            }
            RoleStatus::Unavailable | RoleStatus::Failed | RoleStatus::Unknown
                if !recorded.is_empty() =>
            {
                recorded.join("; ")
            }
            _ => return None,
        })
    }
}
