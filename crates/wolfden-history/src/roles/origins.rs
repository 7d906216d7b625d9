//! Finds the incident to which a role's work belongs, from what the engine says began it.
//!
//! An imported log does not say, and neither do the records of earlier releases. For those,
//! [`HistoryState::infer_trigger`] guesses, and nothing else does.

use std::collections::VecDeque;

use wolfden_engine::state::MoveKind;

use super::RoleTrack;
use crate::fold::HistoryState;
use crate::record::{Origin, Role, Trigger};

/// How many commands are remembered. A role shows the work of a command in the same log entry,
/// unless that work has to wait for another role.
const MAX_REQUESTS: usize = 256;

/// A command, and the incident to which it was added.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) at: u64,
    /// That of its log entry, if it has one.
    pub(crate) index: Option<u64>,
    /// The role that it names.
    pub(crate) role: Option<String>,
    pub(crate) incident: u64,
}

/// The latest commands, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requests(VecDeque<Request>);

/// What began a role's work, and the incident that reports it.
#[derive(Clone, Debug)]
pub(super) struct Cause {
    /// `None` if the cause was inferred.
    origin: Option<Origin>,
    incident: Option<u64>,
}

impl Requests {
    pub(crate) fn add(&mut self, request: Request) {
        if self.0.len() == MAX_REQUESTS {
            self.0.pop_front();
        }
        self.0.push_back(request);
    }

    /// The incident of the selected command that names this role, or else of the last one.
    fn incident(&self, role: &str, is_selected: impl Fn(&Request) -> bool) -> Option<u64> {
        let selected = || self.0.iter().rev().filter(|request| is_selected(request));
        let own = selected().find(|request| request.role.as_deref() == Some(role));
        own.or_else(|| selected().next()).map(|request| request.incident)
    }
}

impl RoleTrack {
    /// The incident of whatever began the role's latest work.
    pub(super) fn cause_incident(&self) -> Option<u64> {
        self.cause.as_ref()?.incident
    }
}

impl HistoryState {
    /// Notes what began the work that a new record of a role shows. Returns whether that is new.
    pub(super) fn follow_origin(
        &mut self,
        role: &Role,
        previous_owner: &str,
        is_new_move: bool,
    ) -> bool {
        let Some(track) = self.roles.get(&role.id) else { return false };
        let is_known = track.cause.as_ref().is_some_and(|cause| cause.origin == role.origin);
        let trigger = match &role.origin {
            Some(_) if is_known => None,
            Some(origin) => Some(origin.trigger.clone()),
            None => self.infer_trigger(role, track, previous_owner, is_new_move),
        };
        let Some(trigger) = trigger else { return false };

        let cause =
            Cause { origin: role.origin.clone(), incident: self.incident_of(role, &trigger) };
        if let Some(track) = self.roles.get_mut(&role.id) {
            track.cause = Some(cause);
        }
        true
    }

    fn incident_of(&self, role: &Role, trigger: &Trigger) -> Option<u64> {
        let incident = match trigger {
            Trigger::Request => self.requests.incident(&role.name, |request| match &role.origin {
                Some(origin) => request.index == Some(origin.index),
                None => request.at == self.now,
            }),
            Trigger::NodeLoss(name) => self.nodes.get(name)?.incident,
            Trigger::NodeStop(name) => {
                self.nodes.get(name).and_then(|node| node.stop_request.or(node.incident))
            }
            // The repair may be a step of an incident that has nothing to do with this node.
            Trigger::NodeReturn(name) => {
                self.nodes.get(name)?.repair.filter(|number| self.incidents.concerns(*number, name))
            }
            Trigger::Failure(failed) => self.roles.get(failed)?.current_incident(),
            Trigger::Other => None,
        };
        self.incidents.if_kept(incident)
    }

    /// What seems to have begun the work that a record without an origin shows; `None` if it
    /// continues earlier work.
    fn infer_trigger(
        &self,
        role: &Role,
        track: &RoleTrack,
        previous_owner: &str,
        is_new_move: bool,
    ) -> Option<Trigger> {
        if self.requests.incident(&role.name, |request| request.at == self.now).is_some() {
            return Some(Trigger::Request);
        }

        let new_owner = role.owner.as_ref().filter(|owner| *owner != previous_owner);
        let has_lost_owner = self.nodes.get(previous_owner).is_some_and(|node| node.is_unhealthy());
        Some(match role.moving.filter(|_| is_new_move) {
            Some(MoveKind::Failback) => {
                Trigger::NodeReturn(role.moving_to.as_ref().or(role.owner.as_ref())?.clone())
            }
            Some(MoveKind::Drain) => Trigger::NodeStop(previous_owner.to_owned()),
            Some(MoveKind::Failure) => Trigger::Failure(role.id),
            Some(MoveKind::Manual) => Trigger::Other,
            _ if has_lost_owner && new_owner.is_some() => {
                Trigger::NodeLoss(previous_owner.to_owned())
            }
            _ if track.has_no_host() => Trigger::NodeReturn(new_owner?.clone()),
            Some(MoveKind::NodeDown) | None => return None,
        })
    }
}
