//! Downtime: the time in which a client could not use a group. Scenarios and studies use this
//! measure, because recording a history of simulated months would take too long. Forecasts and
//! validation read the history instead.
//!
//! It is taken from what runs on the machines, not from the cluster's state, which keeps showing a
//! dead node's groups as online until that node is declared down. A group is available while its
//! top-level resources are online and not stopping, on a machine that is not frozen and has a
//! client network. Top-level resources that were offline beside an online one when the measurement
//! began do not count.

use clusreg::VecSet;
use serde::Serialize;
use wolfden_api::{Guid, Millis, Time};
use wolfden_engine::state::{ClusterState, Group};
use wolfden_engine::{Change, Notice, NoticePosition, Subject};

use super::World;
use crate::machine::Machine;
use crate::scenario::CORE_GROUPS;

/// What has been measured since [`World::measure_outages`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Outages {
    /// The length of the measurement.
    pub duration_ms: u64,
    /// How often the cluster removed a node from its membership although the node's service was
    /// running, and no link was cut.
    pub false_removals: u64,
    /// How often it removed a running node while a link was cut.
    pub partition_removals: u64,
    /// The groups that have resources, by name.
    pub groups: Vec<GroupOutage>,
}

/// The outages of one group, in virtual time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct GroupOutage {
    pub name: String,
    /// It was online when the measurement began.
    pub was_online: bool,
    /// The sum of its outages.
    pub total_ms: u64,
    pub longest_ms: u64,
    /// The number of its outages.
    pub count: u64,
    /// It is unavailable now, so its last outage has not ended.
    pub is_down: bool,
    /// For how long it ran on two machines at once, as it can after a forced quorum.
    pub two_owners_ms: u64,
    /// It runs on two machines now.
    #[serde(skip)]
    pub has_two_owners: bool,
    /// The time from the start of the measurement to its first outage.
    pub first_down_ms: Option<u64>,
    /// The node on which it is available now.
    pub node: Option<String>,
}

/// A measurement in progress.
#[derive(Clone, Debug)]
pub(super) struct OutageMeter {
    started_at: Time,
    /// The sums cover the time up to here. Since then the groups have been as they were last found.
    counted_until: Time,
    /// [`super::Output::running_version`] when the groups were last observed.
    seen_version: u64,
    duration_ms: u64,
    /// The removals counted so far. Every node reports a removal, and reports it again when it
    /// replays its log.
    removals: VecSet<NoticePosition>,
    false_removals: u64,
    partition_removals: u64,
    groups: Vec<MeasuredGroup>,
}

#[derive(Clone, Debug)]
struct MeasuredGroup {
    id: Guid,
    /// The resources that must be online. Never empty.
    resources: Vec<Guid>,
    /// The length of the outage in progress.
    current_ms: u64,
    outage: GroupOutage,
}

impl World {
    /// Starts to measure outages, from zero, for the groups that the cluster has now.
    pub fn measure_outages(&mut self) {
        let mut groups: Vec<MeasuredGroup> = self.newest_state().map_or_else(Vec::new, |state| {
            state
                .groups
                .values()
                .filter_map(|group| MeasuredGroup::new(self, state, group))
                .collect()
        });
        groups.sort_by(|a, b| a.outage.name.cmp(&b.outage.name));
        self.recorders.outage_meter = Some(OutageMeter {
            started_at: self.now,
            counted_until: self.now,
            seen_version: self.output.running_version,
            duration_ms: 0,
            removals: VecSet::new(),
            false_removals: 0,
            partition_removals: 0,
            groups,
        });
    }

    /// The outages up to now, without the core groups; empty before [`World::measure_outages`].
    #[must_use]
    pub fn outages(&self) -> Outages {
        let Some(mut meter) = self.recorders.outage_meter.clone() else {
            return Outages::default();
        };
        meter.update(self);
        for measured in &mut meter.groups {
            if let Some(group) =
                self.newest_state().and_then(|state| state.groups.get(&measured.id))
            {
                measured.outage.name.clone_from(&group.config.name);
            }
        }

        let mut groups: Vec<GroupOutage> =
            meter.groups.into_iter().map(|group| group.outage).collect();
        groups.retain(|outage| {
            match self.newest_state().and_then(|state| state.find_group(&outage.name)) {
                Some(group) => !group.is_core() && !group.is_available_storage(),
                None => !CORE_GROUPS.contains(&outage.name.as_str()),
            }
        });
        Outages {
            duration_ms: meter.duration_ms,
            false_removals: meter.false_removals,
            partition_removals: meter.partition_removals,
            groups,
        }
    }

    /// Resets the totals, but keeps the same groups. Unlike [`World::measure_outages`], this also
    /// works while no node is running.
    pub fn reset_outages(&mut self) {
        let Some(mut meter) = self.recorders.outage_meter.take() else { return };
        meter.update(self);

        meter.duration_ms = 0;
        meter.false_removals = 0;
        meter.partition_removals = 0;
        for MeasuredGroup { current_ms, outage, .. } in &mut meter.groups {
            *current_ms = 0;
            outage.total_ms = 0;
            outage.longest_ms = 0;
            outage.count = 0;
            outage.two_owners_ms = 0;
        }
        self.recorders.outage_meter = Some(meter);
    }

    /// Counts `span` as if it had passed without any change. The world's clock does not move.
    pub fn extrapolate_outages(&mut self, span: Millis) {
        let Some(mut meter) = self.recorders.outage_meter.take() else { return };
        meter.update(self);
        meter.count(span);
        self.recorders.outage_meter = Some(meter);
    }

    /// Looks at the groups again if anything has started or stopped. Called before the clock moves.
    pub(super) fn update_outages(&mut self) {
        let version = self.output.running_version;
        if let Some(mut meter) =
            self.recorders.outage_meter.take_if(|meter| meter.seen_version != version)
        {
            meter.update(self);
            self.recorders.outage_meter = Some(meter);
        }
    }

    /// Counts a notice if it reports the removal of a node whose service has been running all
    /// along.
    pub(super) fn count_false_removal(&mut self, notice: &Notice) {
        let Some(Change::Member(false)) = &notice.change else { return };
        let Some(Subject::Node(name)) = &notice.subject else { return };
        let Some(position) = notice.position else { return };

        let removed = self.newest_state().and_then(|state| state.find_node(name));
        let is_running = removed.is_some_and(|node| {
            self.machines
                .get(&node.id)
                .is_some_and(|m| m.is_responsive() && m.incarnation == node.incarnation)
        });

        let is_connected = self.is_fully_connected();
        if let Some(meter) = &mut self.recorders.outage_meter
            && notice.at >= meter.started_at
            && meter.removals.insert(position)
            && is_running
        {
            if is_connected {
                meter.false_removals += 1;
            } else {
                meter.partition_removals += 1;
            }
        }
    }
}

impl OutageMeter {
    fn update(&mut self, world: &World) {
        self.count(world.now.since(self.counted_until));
        self.counted_until = world.now;
        self.seen_version = world.output.running_version;
        for group in &mut self.groups {
            group.observe(world);
        }
    }

    /// Adds a period to the totals, assuming that each group stayed as it was last observed.
    fn count(&mut self, Millis(span_ms): Millis) {
        if span_ms == 0 {
            return;
        }

        let elapsed_ms = self.duration_ms;
        self.duration_ms += span_ms;
        for MeasuredGroup { current_ms, outage, .. } in &mut self.groups {
            if outage.has_two_owners {
                outage.two_owners_ms += span_ms;
            }
            if outage.is_down {
                outage.first_down_ms.get_or_insert(elapsed_ms);
                if *current_ms == 0 {
                    outage.count += 1;
                }
                outage.total_ms += span_ms;
                *current_ms += span_ms;
                outage.longest_ms = outage.longest_ms.max(*current_ms);
            } else {
                *current_ms = 0;
            }
        }
    }
}

impl MeasuredGroup {
    /// `None`: the group has no resources.
    fn new(world: &World, state: &ClusterState, group: &Group) -> Option<MeasuredGroup> {
        let mut resources: Vec<Guid> =
            state.top_level_resources(group.id).map(|resource| resource.id).collect();
        if resources.is_empty() {
            return None;
        }

        let is_online_somewhere =
            |id: &Guid| world.machines.values().any(|machine| is_online(machine, id));
        let was_online = resources.iter().any(is_online_somewhere);
        if was_online {
            resources.retain(is_online_somewhere);
        }

        let outage =
            GroupOutage { name: group.config.name.clone(), was_online, ..GroupOutage::default() };
        let mut measured = MeasuredGroup { id: group.id, resources, current_ms: 0, outage };
        measured.observe(world);
        Some(measured)
    }

    fn observe(&mut self, world: &World) {
        let mut owners = 0;
        self.outage.node = None;
        for machine in world.machines.values() {
            let runs_here = self
                .resources
                .iter()
                .any(|id| machine.instances.get(id).is_some_and(|instance| instance.is_running));
            if runs_here {
                owners += 1;
                let is_reachable =
                    !machine.is_suspended && !world.is_cut_off_from_clients(machine.id);
                if is_reachable && self.resources.iter().all(|id| is_online(machine, id)) {
                    self.outage.node = Some(machine.name.clone());
                }
            }
        }

        self.outage.has_two_owners = owners > 1;
        self.outage.is_down = self.outage.node.is_none();
    }
}

fn is_online(machine: &Machine, resource: &Guid) -> bool {
    machine
        .instances
        .get(resource)
        .is_some_and(|instance| instance.is_running && instance.is_online && !instance.is_stopping)
}
