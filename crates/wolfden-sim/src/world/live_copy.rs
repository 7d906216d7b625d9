//! A simulated copy of a live cluster, including the cluster's active faults and measured timings.
//!
//! The members continue in the incarnations that the state knows, and take over what is online. Had
//! they restarted, failure counts would be reset, groups would fail back and paused nodes would
//! lose their groups. Without quorum they continue too, but have terminated their resources.
//!
//! An *incarnation* is one run of a node's Cluster service. The *conditions* describe the live
//! cluster beyond its replicated state, such as running nodes, cut links and measured call times.

use std::collections::BTreeSet;

use wolfden_api::call::{EntryPoint, Fault, Status};
use wolfden_api::reservation::{Challenge, ChallengeStep, Contender};
use wolfden_api::{EntryPointKind, Millis, NodeId, Time, Witness, built_in_types};
use wolfden_engine::state::{ClusterState, NodeState, Resource, ResourceState};
use wolfden_engine::{DeviceRecord, Engine, Event};
use wolfden_view::lab::SiteView;
use wolfden_view::simulation::{
    ConditionSource, Conditions, NodeStore, decode_state, is_witness_reachable, measure_calls,
};
use wolfden_view::trace::EntryPointFault;

use super::behaviours::InjectedFault;
use super::monitor::{Call, can_simulate};
use super::{TRANSFER_TIME, World};
use crate::arbitration::Algorithm;
use crate::machine::{Behaviour, Machine};
use crate::quorum_device::Device;

/// The most time between the starts of two members, which would otherwise tick in step.
const MAX_START_GAP_MS: u64 = 100;
/// How long the members may take to get their leases.
const LEASE_TIMEOUT: Millis = Millis(90_000);
const POLL_INTERVAL_MS: u64 = 10;

impl World {
    /// A copy of a cluster that has settled. The seed also selects among the measured times.
    /// `witness` is the code of its quorum resource, if that is of a custom type.
    pub fn from_conditions(
        seed: u64,
        state: &ClusterState,
        conditions: &Conditions,
        witness: Option<&Algorithm>,
    ) -> World {
        let mut world = match conditions.source {
            ConditionSource::Configuration => {
                let members = state.nodes.values().filter(|node| node.state == NodeState::Up);
                let sites = conditions.sites.iter().map(|site| SiteView {
                    down: false,
                    cut_from: Vec::new(),
                    ..site.clone()
                });
                let healthy = Conditions {
                    running: members.map(|node| node.config.name.clone()).collect(),
                    sites: sites.collect(),
                    site_links: conditions.site_links.clone(),
                    resources: conditions.resources.clone(),
                    ..Conditions::default()
                };
                World::resume(seed, state, &healthy, witness)
            }
            ConditionSource::Nodes | ConditionSource::Lab => {
                World::resume(seed, state, conditions, witness)
            }
        };

        // A cluster that keeps changing is copied as it is at the time limit.
        let _ = world.settle();
        world.shift_phase();

        // A thawed service exits if it was frozen for longer than ClusSvcHangTimeout, so set its
        // clock to the real length of its freeze.
        for machine in world.machines.values_mut().filter(|machine| machine.frozen) {
            let real_ms = conditions.frozen.get(&machine.name).copied().unwrap_or(0);
            let copied_ms = machine.clock(world.now).since(machine.frozen_at).0;
            machine.skew += real_ms.cast_signed() - copied_ms.cast_signed();
        }
        world
    }

    /// What a lab would report about this cluster, for [`World::from_conditions`]. `None` if no
    /// service responds.
    #[must_use]
    pub fn conditions(&self) -> Option<(ClusterState, Conditions)> {
        let survey = self.survey_machines();
        let state = survey.state?;
        let names = |is_selected: &dyn Fn(&Machine) -> bool| -> Vec<String> {
            let machines = self.machines.values().filter(|machine| is_selected(machine));
            machines.map(|machine| machine.name.clone()).collect()
        };

        let notices: Vec<_> = state.recent_notices.notices().collect();
        let mut resources = measure_calls(state, &notices);
        for (id, faults) in &self.behaviours.injected {
            for InjectedFault { entry, fault, once, nodes } in faults.iter().rev() {
                let nodes = names(&|machine| nodes.is_empty() || nodes.contains(&machine.id));
                let conditions = resources.entry(state.resource_name(*id)).or_default();
                conditions.faults.push(EntryPointFault::new(*entry, *fault, *once, nodes));
            }
        }

        let confirming = self.nodes_confirming_witness();
        let mut conditions = Conditions {
            source: ConditionSource::Lab,
            time: self.now.0,
            lacks_quorum: !survey.has_quorum,
            is_at_rest: survey.is_at_rest(),
            running: names(&Machine::is_responsive),
            faults: self.named_faults(),
            is_witness_reachable: is_witness_reachable(state, survey.reach_reports),
            witness_confirmed_by: names(&|machine| confirming.contains(&machine.id)),
            sites: self.site_views(),
            resources,
            ..Conditions::default()
        };
        conditions.add_machines(&survey.machines.as_ref()?.machines);

        let stores = self.machines.values().map(|machine| NodeStore {
            node: machine.name.clone(),
            lineage: machine.lineage,
            stored: machine.stored.clone(),
        });
        let mut state = state.clone();
        conditions.add_stores(&mut state, &stores.collect::<Vec<_>>());
        Some((state, conditions))
    }

    /// Lets the seed choose the Raft leader and a pause, so that a fault meets any leader, and
    /// meets heartbeats and arbitration at any point of their intervals.
    pub fn shift_phase(&mut self) {
        self.choose_leader();
        let detection_ms = self.newest_state().map_or(1, |state| state.config.detection_time().0);
        let pause_ms = self.random.main.between(1, detection_ms);
        self.run_for(TRANSFER_TIME.0 + pause_ms);
        self.take_observations();
    }

    /// A world whose services have not started, but can resume with the incarnations recorded in
    /// `state`.
    pub(super) fn for_resuming(seed: u64, state: &ClusterState) -> World {
        let resumed = without_requests(state.clone());
        let mut world = World { is_resumed: true, ..World::with_stores(seed, &resumed) };
        world.add_traces_of_witness_host(state);
        world
    }

    /// Writes what the last host has left on the device of a witness that is not online. No member
    /// of the copy writes there until it needs the witness.
    fn add_traces_of_witness_host(&mut self, state: &ClusterState) {
        let Some(witness) = state.quorum_resource() else { return };
        let Some(device) = self.devices.get_mut(&witness.id) else { return };
        let Some(owner) = state.quorum_owner().and_then(|id| state.nodes.get(&id)) else { return };
        if witness.state == ResourceState::Online || !state.votes().witness_has_vote() {
            return;
        }

        // A device without a host heartbeat grants no grace. The last host is not known, but any
        // old heartbeat will do.
        let heartbeat = DeviceRecord {
            node: owner.id,
            voter: owner.voter,
            incarnation: owner.incarnation,
            stamp: Time(0),
            lacks_majority: false,
        };
        for (_, folder) in &mut device.folders {
            folder.host_heartbeats.extend(folder.epoch.map(|epoch| (epoch.number, heartbeat)));
        }

        // A host that was cut off could not release its reservation, so a challenger has to wait.
        // The state does not show whether that happened, so every other seed assumes it.
        if witness.state == ResourceState::Failed && !self.random.seed.is_multiple_of(2) {
            let last_holder = Contender { node: NodeId(0), key: 0 };
            let step = Challenge::new(last_holder, device.timing).observe(0, &device.record);
            if let ChallengeStep::Take(reserved) = step {
                device.record = reserved;
            }
        }
    }

    /// Builds a world in which the members continue from `state`. Only after they have taken over
    /// their online resources are nodes started, frozen or killed to match `conditions`, and entry
    /// point faults injected.
    fn resume(
        seed: u64,
        state: &ClusterState,
        conditions: &Conditions,
        witness: Option<&Algorithm>,
    ) -> World {
        let mut world = World::for_resuming(seed, state);
        world.now = world.now.max(Time(conditions.time));

        // These nodes know only their own store, in which they may still be members.
        let mut members: BTreeSet<NodeId> = state.up_nodes().iter().copied().collect();
        for other in &conditions.other_states {
            let Ok(own) = decode_state(&other.state).map(without_requests) else { continue };
            let nodes = node_ids(state, &other.nodes);
            members.retain(|id| !nodes.contains(id));
            members.extend(nodes.iter().filter(|id| own.up_nodes().contains(id)));
            world.replace_stores(&nodes, &own);
        }

        world.copy_custom_witness(state, witness);
        world.add_devices(state, conditions);
        for resource in state.resources.values() {
            world.set_call_times(resource, conditions);
            for node in resource.library_errors.keys() {
                world.change_behaviour(resource.id, &[*node], |behaviour| {
                    behaviour.fail_open = true
                });
            }
        }

        if !conditions.lacks_quorum {
            world.break_paths(state, conditions);
            // The owner of an online device must reach it to take its reservation again. The second
            // call of `break_paths` below brings these faults back.
            for id in world.devices.keys() {
                let Some(held) =
                    state.resources.get(id).filter(|held| held.state == ResourceState::Online)
                else {
                    continue;
                };
                world.faults.set_device(*id, false);
                if let Some(group) = state.groups.get(&held.group) {
                    world.faults.set_storage(group.owner, false);
                }
            }
            world.resume_members(state, &node_ids(state, &conditions.witness_confirmed_by));
        }
        world.break_paths(state, conditions);

        // The members of the real cluster know which links are cut. A node that started before the
        // copied ones knew it too could join, and push a member out.
        if conditions.is_at_rest && !world.is_fully_connected() {
            world.run_for(2 * state.config.detection_time().0);
        }
        for node in state.nodes.values() {
            let name = &node.config.name;
            let id = node.id;
            let is_frozen = conditions.frozen.contains_key(name);
            let has_lost_quorum = conditions.lacks_quorum
                && members.contains(&id)
                && !conditions.starting.contains(name);

            if !is_frozen && !conditions.running.contains(name) {
                world.kill(id);
            } else if conditions.cannot_form.contains(name) {
                world.start_with_prevent_quorum(id);
            } else if has_lost_quorum || is_frozen {
                world.resume_service_without_quorum(id);
            } else {
                world.start(id);
            }
            if is_frozen {
                world.freeze(id);
            }
        }

        for (name, resource) in &conditions.resources {
            let Some(id) = state.find_resource(name).map(|resource| resource.id) else { continue };
            for fault in &resource.faults {
                let Some((entry, effect)) = simulated_fault(fault) else { continue };
                let nodes = node_ids(state, &fault.nodes);
                let fault = InjectedFault { entry, fault: effect, once: fault.once, nodes };
                world.inject_entry_point_fault(id, fault);
            }
        }

        // These resources were taken over as healthy, but their real monitors are calling Terminate.
        for resource in state.resources.values() {
            let Some(cause) = resource.early_failure.clone() else { continue };
            let Some(group) = state.groups.get(&resource.group) else { continue };
            let call =
                Call { node: group.owner, resource: resource.id, generation: resource.generation };
            world.report_after(call, 1, Status::Failed(cause));
        }
        world
    }

    /// Starts the members, and waits until each has taken over its resources. The nodes in
    /// `confirming` have already confirmed the witness.
    pub(super) fn resume_members(&mut self, state: &ClusterState, confirming: &[NodeId]) {
        let mut members: Vec<_> =
            state.nodes.values().filter(|node| node.state == NodeState::Up).collect();
        // The holder of the witness starts first, so that it is the first to arbitrate.
        members.sort_by_key(|node| Some(node.id) != state.quorum_owner());

        let max_gap_ms = MAX_START_GAP_MS / members.len().max(1) as u64;
        for node in &members {
            self.resume_service(node.id);
            if confirming.contains(&node.id) {
                self.confirm_witness(node.id);
            }
            let gap_ms = self.random.main.between(1, max_gap_ms);
            self.run_for(gap_ms);
        }

        let deadline = self.now + LEASE_TIMEOUT;
        while !members.is_empty() && self.now < deadline {
            self.run_for(POLL_INTERVAL_MS);
            members.retain(|node| !self.adopt_online_resources(node.id));
        }
    }

    /// Marks the resources that the state shows as online on this node as running there. Returns
    /// false if the node is not ready yet.
    fn adopt_online_resources(&mut self, node: NodeId) -> bool {
        let Some(machine) = self.machines.get_mut(&node) else { return true };
        let Some(resources) = machine.engine.as_mut().and_then(Engine::adopt_online_resources)
        else {
            return false;
        };

        for resource in resources {
            let record = self.state_of(node).and_then(|state| state.resources.get(&resource));
            let call = Call { node, resource, generation: record.map_or(0, |r| r.generation) };
            let Some(monitor) = self.instance_mut(node, resource).map(|i| i.monitor) else {
                continue;
            };
            self.adopt_instance(call);
            // Reserve the device again. No call awaits the result, so its generation is 0.
            self.call_quorum_device(
                Call { generation: 0, ..call },
                monitor,
                &EntryPoint::Online,
                1,
            );
        }
        self.output.running_version += 1;
        self.step(node, Event::Tick);
        true
    }

    /// Gives a resource's device its configured timing. In a copy of a running cluster, also creates
    /// the device that the resource's type would reserve.
    pub(crate) fn configure_device(
        &mut self,
        state: &ClusterState,
        resource: &Resource,
    ) -> Option<&mut Device> {
        if !self.is_resumed {
            let device = self.devices.get_mut(&resource.id)?;
            device.timing = Device::configured_timing(state, resource.id, device.kind)?;
            return Some(device);
        }

        let kind = device_kind(resource)?;
        // `false` selects the Windows defaults instead of the lab defaults.
        let timing = Device::configured_timing(state, resource.id, kind)
            .unwrap_or(Device::default_timing(kind, false));
        let device = self.devices.entry(resource.id).or_insert_with(|| Device::new(kind, timing));
        device.timing = timing;
        Some(device)
    }

    /// The type that a new file share witness needs in order to get a device.
    pub(crate) fn share_type(&self) -> &'static str {
        if self.is_resumed {
            built_in_types::FILE_SHARE_WITNESS
        } else {
            built_in_types::SIMULATED_SHARE
        }
    }

    /// Creates the disks and shares, and the sites with their distances.
    fn add_devices(&mut self, state: &ClusterState, conditions: &Conditions) {
        for resource in state.resources.values() {
            if self.configure_device(state, resource).is_some() {
                self.faults.set_device(resource.id, is_out_of_order(state, resource, conditions));
            }
        }

        for site in &conditions.sites {
            self.sites.add_site(&site.name);
            if let Some(witness) = state.quorum_resource().filter(|_| site.witness) {
                self.sites.place_device(&site.name, witness.id);
            }
        }
        for link in &conditions.site_links {
            self.sites.set_quality(&link.from, &link.to, link.designed.unwrap_or(link.quality));
            if link.designed.is_some() {
                self.sites.change_quality(&link.from, &link.to, link.quality);
            }
        }
    }

    /// Cuts links and storage paths, and pulls cables.
    fn break_paths(&mut self, state: &ClusterState, conditions: &Conditions) {
        let networks = &state.config.networks;
        let faults = conditions.faults.translate(
            |node| Some(state.find_node(node)?.id),
            |name| Some(networks.iter().find(|network| network.name == *name)?.id),
            |name| Some(state.find_resource(name)?.id).filter(|id| self.devices.contains_key(id)),
        );
        self.faults.extend(faults);

        for site in &conditions.sites {
            self.sites.set_down(&site.name, site.down);
            // The links between the nodes are among the faults above.
            for other in &site.cut_from {
                self.sites.set_cut(&site.name, Some(other), true, &[]);
            }
        }
    }

    /// Gives a resource one of its measured times, unless it has a behaviour already.
    pub fn set_call_times(&mut self, resource: &Resource, conditions: &Conditions) {
        let Some(measured) = conditions.resources.get(&resource.config.name) else { return };
        // Seed 1 uses the first sample, seed 2 the second, and so on, wrapping around.
        let index = usize::try_from(self.random.seed.wrapping_sub(1)).unwrap_or(0);
        let pick = |samples: &[u64]| samples.get(index.checked_rem(samples.len())?).copied();

        // The wait for a dead holder's reservation is simulated, and must not count twice.
        let wait_ms = match self.devices.get(&resource.id) {
            Some(device) if !measured.is_estimate => device.timing.challenge_wait_ms(),
            Some(_) | None => 0,
        };

        let default = Behaviour::healthy();
        let online_ms = pick(&measured.online_ms)
            .map_or(default.online_ms, |ms| ms.checked_sub(wait_ms).unwrap_or(ms));
        let offline_ms = pick(&measured.offline_ms).unwrap_or(default.offline_ms);
        self.behaviours.by_resource.entry(resource.id).or_insert(Behaviour {
            online_ms,
            offline_ms,
            ..default
        });
    }
}

/// A copy's engines number their requests from the beginning, so its states must not remember the
/// old request numbers.
fn without_requests(mut state: ClusterState) -> ClusterState {
    state.outcomes.clear();
    state.done_below.clear();
    state
}

/// The kind of device that a resource reserves before it is online.
pub fn device_kind(resource: &Resource) -> Option<Witness> {
    resource.config.class.witness()
}

/// The quorum resource, if its type is not built in.
#[must_use]
pub fn custom_witness(state: &ClusterState) -> Option<&Resource> {
    let resource = state.quorum_resource()?;
    let is_built_in = resource.config.class.witness().is_some();
    (state.quorum.witness.is_some() && !is_built_in).then_some(resource)
}

/// Whether this is the witness, has failed, and is not reached although no storage path is cut.
pub fn is_out_of_order(state: &ClusterState, resource: &Resource, conditions: &Conditions) -> bool {
    state.is_quorum_resource(resource.id)
        && resource.state == ResourceState::Failed
        && conditions.faults.storage.is_empty()
        && conditions.faults.devices.is_empty()
        && !conditions.is_witness_reachable
}

/// The entry point and the effect of a fault; `None` if simulated resources have no such fault.
#[must_use]
pub fn simulated_fault(fault: &EntryPointFault) -> Option<(EntryPointKind, Fault)> {
    let parts = (fault.entry_point_kind()?, fault.to_fault().ok()?);
    can_simulate(parts.0, parts.1).then_some(parts)
}

fn node_ids(state: &ClusterState, names: &[String]) -> Vec<NodeId> {
    names.iter().filter_map(|name| state.find_node(name)).map(|node| node.id).collect()
}
