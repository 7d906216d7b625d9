//! Failback: a group returns to its preferred node when that node is back (reference 2.6).
//!
//! It needs AutoFailbackType 1 and a list of preferred owners. Without a window it moves at once;
//! with one, only between FailbackWindowStart and FailbackWindowEnd, in whole hours of local time,
//! wrapping past midnight when the start is greater than the end. A manual move suspends it until
//! the next node comes up.
//!
//! Local time is that of the node that has the group. Each node reports its offset from UTC, and
//! again when daylight saving time begins or ends, so that all nodes decide alike.

use wolfden_api::{Guid, Level, Millis, NodeId, Time};

use super::locked_mode::Urgency;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Group, MoveKind};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// How long a library's lock postpones a failback before it is considered again.
const LOCK_RETRY_DELAY: Millis = Millis::seconds(60);

impl Group {
    /// When failback is next considered. Nothing is due while the group moves.
    pub(in crate::state) fn failback_deadline(&self) -> Option<Time> {
        self.failback_at.filter(|_| self.moving.is_none())
    }
}

impl ClusterState {
    /// After a node has come up, ends all failback suspensions and considers every group for
    /// failback.
    pub(in crate::state) fn fail_back_groups(&mut self, effects: &mut Effects) {
        for group in self.groups.select_mut(|group| group.failback_suspended) {
            group.failback_suspended = false;
        }
        let groups = self.in_placement_order(self.groups.keys().copied());
        for id in groups {
            self.consider_failback(id, effects);
        }
    }

    /// Records a node's offset from UTC. Groups that wait there for their window wait by the new
    /// local time.
    pub(in crate::state) fn set_utc_offset(
        &mut self,
        id: NodeId,
        minutes: i16,
        effects: &mut Effects,
    ) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.utc_offset_minutes = minutes;

        let mut waiting = Vec::new();
        for group in
            self.groups.select_mut(|group| group.owner == id && group.failback_at.is_some())
        {
            group.failback_at = None;
            waiting.push(group.id);
        }
        for group in waiting {
            self.consider_failback(group, effects);
        }
    }

    /// Fails the group back now if its policy allows, or schedules that for the start of its
    /// failback window. A group that is moving is considered when its move ends.
    pub(in crate::state) fn consider_failback(&mut self, id: Guid, effects: &mut Effects) {
        let Some(group) = self.groups.get(&id) else { return };
        if !group.config.auto_failback || group.failback_suspended {
            return;
        }
        if let Some(moving) = &group.moving {
            // Unless it will then fail back, the command has not affected it. A manual move
            // suspends failback when it ends.
            if moving.kind != MoveKind::Manual
                && self.more_preferred_owner(group, moving.to).is_some()
            {
                self.attribute_group(id, effects);
            }
            if let Some(group) = self.groups.get_mut(&id) {
                group.failback_at = Some(effects.at);
            }
            return;
        }

        let Some(target) = self.more_preferred_owner(group, group.owner) else { return };
        if self.lock_against_move(group, Urgency::Optional).is_some() {
            // A library releases its lock by itself, as when a backup ends.
            if self.locked_resource_in(id).is_some() {
                self.postpone_failback(id, effects.at + LOCK_RETRY_DELAY, effects);
            }
            return;
        }

        let name = group.config.name.clone();
        let target_name = self.node_name(target);
        let mut reasons = vec![
            "AutoFailbackType is 1".to_owned(),
            format!(
                "'{target_name}' comes before '{}' in the preferred owners",
                self.node_name(group.owner)
            ),
        ];

        let time_of_day = effects
            .at
            .time_of_day(self.nodes.get(&group.owner).map_or(0, |node| node.utc_offset_minutes));
        if let Some((start, end)) = group.config.failback_window {
            if !is_in_window((start, end), time_of_day) {
                self.postpone_failback(id, effects.at + until_hour(start, time_of_day), effects);
                reasons.push(format!("the window is {start}:00 to {end}:00"));
                let text = format!(
                    "Group '{name}' will go back to '{target_name}' when its failback window opens."
                );
                effects.log_group(Level::Information, &name, text).reasons = reasons;
                return;
            }
            reasons.push(format!("it is between {start}:00 and {end}:00"));
        }

        self.begin_move(id, target, MoveKind::Failback, Urgency::Optional, reasons, effects);
    }

    fn postpone_failback(&mut self, id: Guid, until: Time, effects: &Effects) {
        self.attribute_group(id, effects);
        if let Some(group) = self.groups.get_mut(&id) {
            group.failback_at = Some(until);
        }
    }

    /// FailbackGroupsPerPolicy (MS-CMRP 3.1.4.2.127): moves to a resumed node the groups whose
    /// policy fails them back there, whatever their windows say, and those of paused nodes.
    pub(super) fn fail_back_to_resumed_node(&mut self, node: NodeId, effects: &mut Effects) {
        let groups =
            self.in_placement_order(self.groups.values().filter(|g| g.owner != node).map(|g| g.id));
        for id in groups {
            let Some(group) = self.groups.get(&id).filter(|g| g.moving.is_none() && !g.deleting)
            else {
                continue;
            };
            if !self.owner_is_up(id) || self.cannot_take_reason(group, node).is_some() {
                continue;
            }

            let fails_back = group.config.auto_failback && !group.failback_suspended;
            let reason = if fails_back
                && self.more_preferred_owner(group, group.owner) == Some(node)
            {
                "AutoFailbackType is 1, and the resumed node comes first in the preferred owners"
            } else if self.nodes.get(&group.owner).is_some_and(|owner| owner.paused) {
                "its owner is paused"
            } else {
                continue;
            };
            let reasons = vec![format!("{reason}; FailbackGroupsPerPolicy")];
            self.begin_move(id, node, MoveKind::Failback, Urgency::Optional, reasons, effects);
        }
    }

    /// The first preferred owner before the present one that can host the group.
    fn more_preferred_owner(&self, group: &Group, owner: NodeId) -> Option<NodeId> {
        let preferred = &group.config.preferred_owners;
        let current_rank = preferred.iter().position(|n| *n == owner).unwrap_or(preferred.len());
        preferred[..current_rank]
            .iter()
            .copied()
            .find(|n| self.cannot_take_reason(group, *n).is_none())
    }
}

fn is_in_window((start, end): (u32, u32), time_of_day: Millis) -> bool {
    let hour = Millis(time_of_day.0 / HOUR_MS).to_u32();
    if start <= end {
        // A window with equal start and end lasts one hour.
        (start..end.max(start + 1)).contains(&hour)
    } else {
        hour >= start || hour < end
    }
}

/// How long it is from `time_of_day` until the hour `hour` next begins.
fn until_hour(hour: u32, time_of_day: Millis) -> Millis {
    Millis(DAY_MS - (DAY_MS + time_of_day.0 - u64::from(hour) * HOUR_MS) % DAY_MS)
}
