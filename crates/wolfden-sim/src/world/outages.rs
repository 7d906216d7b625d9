//! Downtime: the time in which a client could not use a group. Scenarios and studies use this
//! measure, because recording a history of simulated months would take too long. Forecasts and
//! validation read the history instead, and storms check that the two agree.
//!
//! It is taken from what runs on the machines, not from the cluster's state, which keeps showing a
//! dead node's groups as online until that node is declared down. Clients *rely on* a resource that
//! has been online as a top-level resource, and wanted ever since. A group is available on a machine
//! that has a client network, and serves all of those resources, and at least one that is relied on
//! or top-level.

mod phases;
mod removals;

use serde::Serialize;
use wolfden_api::{Guid, Millis, NodeId, Time};
use wolfden_engine::Notice;
use wolfden_engine::state::ClusterState;

pub use self::phases::Phases;
use self::phases::{Phase, Progress};
use self::removals::Removals;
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
    /// What `total_ms` was spent on.
    #[serde(skip)]
    pub phases: Phases,
    /// It had no resources when the measurement began, and is measured since it first served.
    #[serde(skip)]
    pub is_new: bool,
}

/// A measurement in progress.
#[derive(Clone, Debug)]
pub(super) struct OutageMeter {
    started_at: Time,
    /// The sums cover the time up to here. Since then the groups have been as they were last found.
    counted_until: Time,
    /// [`super::Output::running_version`] when the groups were last observed.
    seen_version: u64,
    /// The position of the state from which the groups' resources were taken.
    seen_position: Option<(wolfden_engine::Lineage, u64)>,
    /// `None` unless a group was down.
    seen_progress: Option<Progress>,
    duration_ms: u64,
    removals: Removals,
    /// By id.
    groups: Vec<MeasuredGroup>,
}

#[derive(Clone, Debug)]
struct MeasuredGroup {
    id: Guid,
    resources: Vec<MeasuredResource>,
    /// It had resources when the measurement began, or has served since.
    is_measured: bool,
    /// The length of the outage in progress.
    current_ms: u64,
    /// The phase of the outage in progress.
    phase: Phase,
    outage: GroupOutage,
}

#[derive(Clone, Debug)]
struct MeasuredResource {
    id: Guid,
    is_top_level: bool,
    is_wanted: bool,
    is_relied_on: bool,
}

impl World {
    /// Starts to measure outages, from zero.
    pub fn measure_outages(&mut self) {
        let mut meter = OutageMeter {
            started_at: self.now,
            counted_until: self.now,
            seen_version: self.output.running_version,
            seen_position: None,
            seen_progress: None,
            duration_ms: 0,
            removals: Removals::default(),
            groups: Vec::new(),
        };
        meter.update(self);
        for group in meter.groups.iter_mut().filter(|group| !group.resources.is_empty()) {
            group.is_measured = true;
            group.outage.is_new = false;
            let is_online = |id| self.machines.values().any(|machine| machine.serves(id));
            let mut top_level = group.resources.iter().filter(|resource| resource.is_top_level);
            group.outage.was_online = top_level.any(|resource| is_online(resource.id));
        }
        meter.update(self);
        self.recorders.outage_meter = Some(meter);
    }

    /// The outages up to now, without the core groups; empty before [`World::measure_outages`].
    #[must_use]
    pub fn outages(&self) -> Outages {
        let Some(mut meter) = self.recorders.outage_meter.clone() else {
            return Outages::default();
        };
        meter.update(self);

        let measured = meter.groups.into_iter().filter(|group| group.is_measured);
        let mut groups: Vec<GroupOutage> = measured.map(|group| group.outage).collect();
        groups.sort_by(|a, b| a.name.cmp(&b.name));
        groups.retain(|outage| {
            match self.newest_state().and_then(|state| state.find_group(&outage.name)) {
                Some(group) => !group.is_core() && !group.is_available_storage(),
                None => !CORE_GROUPS.contains(&outage.name.as_str()),
            }
        });
        Outages {
            duration_ms: meter.duration_ms,
            false_removals: meter.removals.connected,
            partition_removals: meter.removals.partitioned,
            groups,
        }
    }

    /// Resets the totals, but keeps the same groups. Unlike [`World::measure_outages`], this also
    /// works while no node is running.
    pub fn reset_outages(&mut self) {
        let Some(mut meter) = self.recorders.outage_meter.take() else { return };
        meter.update(self);

        meter.duration_ms = 0;
        meter.removals.connected = 0;
        meter.removals.partitioned = 0;
        for MeasuredGroup { current_ms, outage, .. } in &mut meter.groups {
            *current_ms = 0;
            outage.total_ms = 0;
            outage.longest_ms = 0;
            outage.count = 0;
            outage.two_owners_ms = 0;
            outage.phases = Phases::default();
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

    /// Looks at the groups again if anything has changed for them. Called before the clock moves.
    pub(super) fn update_outages(&mut self) {
        let is_outdated =
            self.recorders.outage_meter.as_ref().is_some_and(|meter| meter.is_outdated(self));
        if let Some(mut meter) = self.recorders.outage_meter.take_if(|_| is_outdated) {
            meter.update(self);
            self.recorders.outage_meter = Some(meter);
        }
    }

    /// Counts a notice of `reporter` if it is about the removal of a node that is running.
    pub(super) fn count_removal(&mut self, reporter: NodeId, notice: &Notice) {
        if let Some(mut meter) = self.recorders.outage_meter.take() {
            // A node reports old entries again when it replays its log.
            if notice.position.is_none() || notice.at >= meter.started_at {
                meter.removals.observe(self, reporter, notice);
            }
            self.recorders.outage_meter = Some(meter);
        }
    }

    /// The newest state with its position.
    fn measured_state(&self) -> Option<((wolfden_engine::Lineage, u64), &ClusterState)> {
        let states = self.machines.values().filter_map(|machine| {
            let state = self.state_of(machine.id)?;
            Some(((machine.lineage, state.applied), state))
        });
        states.max_by_key(|(position, _)| *position)
    }
}

impl OutageMeter {
    fn is_outdated(&self, world: &World) -> bool {
        let is_noticed = |group: &MeasuredGroup| {
            group.is_down()
                && group.phase == Phase::Detection
                && !phases::is_unnoticed(world, group.id)
        };
        self.seen_version != world.output.running_version
            || world.measured_state().map(|(position, _)| position) > self.seen_position
            || self.seen_progress.is_some_and(|seen| {
                seen != Progress::of(world) || self.groups.iter().any(is_noticed)
            })
    }

    fn update(&mut self, world: &World) {
        self.count(world.now.since(self.counted_until));
        self.counted_until = world.now;
        self.seen_version = world.output.running_version;
        if let Some((position, state)) = world.measured_state()
            && Some(position) > self.seen_position
        {
            self.seen_position = Some(position);
            self.follow_configuration(state);
        }

        self.seen_progress = None;
        for group in &mut self.groups {
            group.observe(world);
            if group.is_down() {
                let progress = *self.seen_progress.get_or_insert_with(|| Progress::of(world));
                group.phase = Phase::of(world, progress, group.id);
            }
        }
    }

    fn follow_configuration(&mut self, state: &ClusterState) {
        for id in state.groups.keys() {
            if let Err(index) = self.groups.binary_search_by_key(id, |group| group.id) {
                self.groups.insert(index, MeasuredGroup::new(*id));
            }
        }
        for group in &mut self.groups {
            group.follow_configuration(state);
        }
    }

    /// Adds a period to the totals, assuming that each group stayed as it was last observed.
    fn count(&mut self, Millis(span_ms): Millis) {
        if span_ms == 0 {
            return;
        }

        let elapsed_ms = self.duration_ms;
        self.duration_ms += span_ms;
        let measured = self.groups.iter_mut().filter(|group| group.is_measured);
        for MeasuredGroup { current_ms, phase, outage, .. } in measured {
            if outage.has_two_owners {
                outage.two_owners_ms += span_ms;
            }
            if outage.is_down {
                outage.first_down_ms.get_or_insert(elapsed_ms);
                if *current_ms == 0 {
                    outage.count += 1;
                }
                outage.total_ms += span_ms;
                outage.phases.add(*phase, span_ms);
                *current_ms += span_ms;
                outage.longest_ms = outage.longest_ms.max(*current_ms);
            } else {
                *current_ms = 0;
            }
        }
    }
}

impl MeasuredGroup {
    fn new(id: Guid) -> MeasuredGroup {
        MeasuredGroup {
            id,
            resources: Vec::new(),
            is_measured: false,
            current_ms: 0,
            phase: Phase::Starting,
            outage: GroupOutage { is_new: true, ..GroupOutage::default() },
        }
    }

    fn is_down(&self) -> bool {
        self.is_measured && self.outage.is_down
    }

    fn follow_configuration(&mut self, state: &ClusterState) {
        let before = std::mem::take(&mut self.resources);
        let Some(group) = state.groups.get(&self.id) else { return };
        self.outage.name.clone_from(&group.config.name);
        for (resource, is_top_level) in state.with_top_level(self.id) {
            let id = resource.id;
            let is_wanted = state.is_wanted_now(resource) && !group.deleting;
            let is_relied_on =
                is_wanted && before.iter().any(|known| known.id == id && known.is_relied_on);
            self.resources.push(MeasuredResource { id, is_top_level, is_wanted, is_relied_on });
        }
    }

    fn observe(&mut self, world: &World) {
        for resource in self.resources.iter_mut().filter(|resource| !resource.is_relied_on) {
            resource.is_relied_on = resource.is_top_level
                && resource.is_wanted
                && world.machines.values().any(|machine| machine.serves(resource.id));
        }

        let mut owners = 0;
        self.outage.node = None;
        for machine in world.machines.values() {
            let is_running = |resource: &MeasuredResource| {
                machine.instances.get(&resource.id).is_some_and(|instance| instance.is_running)
            };
            if self.counted().any(is_running) {
                owners += 1;
                if self.is_served_by(machine) && !world.is_cut_off_from_clients(machine.id) {
                    self.outage.node = Some(machine.name.clone());
                }
            }
        }

        self.outage.has_two_owners = owners > 1;
        self.outage.is_down = self.outage.node.is_none();
        self.is_measured |= !self.outage.is_down;
    }

    fn counted(&self) -> impl Iterator<Item = &MeasuredResource> {
        self.resources.iter().filter(|resource| resource.is_top_level || resource.is_relied_on)
    }

    fn is_served_by(&self, machine: &Machine) -> bool {
        let serves = |resource: &MeasuredResource| {
            machine.serves(resource.id) && machine.instances[&resource.id].is_running
        };
        self.counted().any(serves) && self.counted().filter(|item| item.is_relied_on).all(serves)
    }
}
