//! Timeouts that were recently shortened.
//!
//! How long the cluster waits for a silent node depends on settings, and that node uses the values it last saw. If a
//! timeout is shortened, a node unaware of the change still runs resources under the longer one. So the others keep
//! using it until every node that was in contact has seen the change. This applies to:
//!
//! 1. The detection time: SameSubnet..., CrossSubnet... and CrossSite... properties, and the fault domains that choose
//!    between them.
//! 2. How long a group may run on an isolated node (`isolation.rs`). An isolated node hears nothing until it is back.

use clusreg::VecMap;
use serde::{Deserialize, Serialize};

use super::config::ClusterConfig;
use super::objects::{ClusterState, Group, NodeState};
use crate::{Guid, Millis, Time};

/// After so many of the longer detection times every node that is in contact has applied a change.
const HEARD_AFTER: u64 = 2;

/// Timeouts that were recently shortened: their previous values, and until when those still apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Former {
    /// The detection time.
    pub detection: Option<(Millis, Time)>,
    /// How long groups could run while isolated.
    pub resilience: VecMap<Guid, (Millis, Time)>,
}

impl ClusterState {
    /// How long a node must be silent before its lease has certainly expired. Fencing uses this.
    #[must_use]
    pub fn longest_detection(&self) -> Millis {
        let former = self.later.former.detection.map_or(Millis(0), |(span, _)| span);
        self.config.detection().max(former)
    }

    /// For how long the owner of a group may run it without anybody's watch, as far as the owner knows.
    pub(super) fn longest_resilience(&self, group: &Group) -> Millis {
        let former = self.later.former.resilience.get(&group.id).map_or(Millis(0), |(span, _)| *span);
        self.resilience(group).max(former)
    }

    /// Reads the settings of the cluster again.
    pub(super) fn reload_cluster(&mut self) {
        let (detection, groups) = (self.config.detection(), self.resilient(self.groups.values()));
        self.config = ClusterConfig::read(&self.hive).into();
        let until = self.at + Millis(detection.0 * HEARD_AFTER);
        if self.config.detection() < detection {
            let longest = self.longest_detection().max(detection);
            self.later.former.detection = Some((longest, until));
        }
        self.remember(groups);
    }

    /// The groups among these that may go on without a lease, and for how long.
    pub(super) fn resilient<'a>(&self, groups: impl Iterator<Item = &'a Group>) -> Vec<(Guid, Millis)> {
        groups.map(|group| (group.id, self.resilience(group))).filter(|(_, span)| span.0 > 0).collect()
    }

    /// After a change: whoever had more goes on having it for a while.
    pub(super) fn remember(&mut self, before: Vec<(Guid, Millis)>) {
        let until = self.at + Millis(self.longest_detection().0 * HEARD_AFTER);
        for (id, span) in before {
            if self.groups.get(&id).is_some_and(|group| self.resilience(group) < span) {
                let kept = self.later.former.resilience.entry(id).or_insert((span, until));
                *kept = (kept.0.max(span), until);
            }
        }
    }

    /// When something of it is over. The owner of a group has to be there to have heard.
    pub(crate) fn former_deadlines(&self) -> impl Iterator<Item = Time> + '_ {
        let Former { detection, resilience } = &self.later.former;
        let heard = resilience.iter().filter(|(id, _)| self.has_heard(**id));
        detection.map(|(_, until)| until).into_iter().chain(heard.map(|(_, (_, until))| *until))
    }

    pub(super) fn forget_former(&mut self, now: Time) {
        let over = |until: Time| until <= now;
        self.later.former.detection.take_if(|(_, until)| over(*until));
        let known: Vec<Guid> = self.later.former.resilience.keys().copied().filter(|id| self.has_heard(*id)).collect();
        for id in known {
            if self.later.former.resilience.get(&id).is_some_and(|(_, until)| over(*until)) {
                self.later.former.resilience.remove(&id);
            }
        }
    }

    fn has_heard(&self, group: Guid) -> bool {
        let owner = self.groups.get(&group).and_then(|group| self.nodes.get(&group.owner));
        owner.is_none_or(|owner| owner.state == NodeState::Up)
    }
}
