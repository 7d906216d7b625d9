//! Applies a [`Fault`] to the world.

use wolfden_api::call::MonitorKey;
use wolfden_api::object::Object;
use wolfden_api::{Guid, NodeId, names};
use wolfden_engine::Engine;
use wolfden_engine::Event;
use wolfden_engine::state::ClusterState;
use wolfden_history::{Command, Process};

use super::behaviours::InjectedFault;
use super::monitor::can_simulate;
use super::{Faults, World};
use crate::fault::{Behaviour, Call, DeviceFault, Fault, ServiceFault, SiteFault, StoreFault};
use crate::machine;
use crate::scenario::SimError;

impl World {
    /// Injects a fault, or undoes one. A fault that is already in force changes nothing.
    ///
    /// # Errors
    /// If it names an object that does not exist, or cannot happen now, like the failure of a
    /// resource that is not running.
    pub fn inject(&mut self, fault: &Fault) -> Result<(), SimError> {
        match fault {
            Fault::Service { kind, nodes } => {
                self.remember_resources();
                for name in nodes {
                    self.inject_service_fault(*kind, name)?;
                }
            }
            Fault::Link { a, b, one_way: false, cut } => {
                self.cut(self.find_node(a)?, self.find_node(b)?, *cut)
            }
            Fault::Link { a, b, one_way: true, cut } => {
                let (from, to) = (self.find_node(a)?, self.find_node(b)?);
                self.faults.set_link(from, to, *cut);
            }
            Fault::Network { network, part, cut } => {
                let id = self.find_network(network)?;
                let nodes: Vec<String> =
                    self.machines.values().map(|machine| machine.name.clone()).collect();
                for (a, b) in part.links(&nodes, *cut) {
                    self.cut_network_link(self.find_node(a)?, self.find_node(b)?, id, *cut);
                }
                for node in nodes.iter().filter(|node| part.includes_cable(node, *cut)) {
                    self.cut_cables(self.find_node(node)?, Some(id), *cut);
                }
            }
            Fault::Cables { node, cut } => self.cut_cables(self.find_node(node)?, None, *cut),
            Fault::Site { site, fault } => {
                self.require_site(site)?;
                if let SiteFault::Cut { other: Some(other), .. }
                | SiteFault::Distance { other, .. } = fault
                {
                    self.require_site(other)?;
                }

                match fault {
                    SiteFault::Power { is_on: true } => self.start_site(site),
                    SiteFault::Power { is_on: false } => {
                        self.remember_resources();
                        self.kill_site(site);
                    }
                    SiteFault::Cut { other, cut } => self.cut_site(site, other.as_deref(), *cut),
                    SiteFault::Distance { other, quality } => {
                        self.sites.change_quality(site, other, *quality);
                        self.record_command(|_| Command::link(site, other, *quality));
                    }
                }
            }
            Fault::RepairLinks => self.repair_links(),
            Fault::Partition { sides } => {
                // The machines that no side names form a side of their own.
                let mut machines = vec![Vec::new(); sides.len() + 1];
                for machine in self.machines.values() {
                    let side = sides.iter().position(|side| side.contains(&machine.name));
                    machines[side.unwrap_or(sides.len())].push(machine.id);
                }

                self.sites.repair_links();
                self.faults.partition(&machines);
            }
            Fault::Storage { nodes, cut } => {
                for name in nodes {
                    self.cut_storage(self.find_node(name)?, *cut);
                }
            }
            Fault::Witness { cut } => {
                let witness = self.current_state()?.quorum_resource().map(|resource| resource.id);
                let device = witness.filter(|id| self.devices.contains_key(id));
                self.faults.set_device(device.ok_or(SimError::NoWitness)?, *cut);
            }
            Fault::Device { device: name, fault } => {
                let id = self.find_resource(name)?;
                let device =
                    self.devices.get_mut(&id).ok_or_else(|| not_found("quorum device", name))?;
                match *fault {
                    DeviceFault::Broken(is_broken) => self.faults.set_device(id, is_broken),
                    DeviceFault::Full(is_full) => device.is_full = is_full,
                    DeviceFault::LosesReservation => device.clear_reservation(),
                    DeviceFault::LosesData => device.wipe(),
                    DeviceFault::Slow(latency) => device.max_latency_ms = latency.0,
                }

                let predicate = match fault {
                    // The history records this as a cut.
                    DeviceFault::Broken(_) => return Ok(()),
                    DeviceFault::Full(true) => "ran out of space",
                    DeviceFault::Full(false) => "was given space",
                    DeviceFault::LosesReservation => "lost its reservation",
                    DeviceFault::LosesData => "lost its data",
                    DeviceFault::Slow(_) => "was given a new latency",
                };
                self.record_command(|state| {
                    Command::hardware_fault(state, &Object::Resource(id), predicate)
                });
            }
            Fault::Store { node, fault } => {
                let id = self.find_node(node)?;
                let predicate = match fault {
                    StoreFault::Broken(true) => "was given a failing disk",
                    StoreFault::Broken(false) => "was given a working disk",
                    StoreFault::Slow(_) => "was given a new disk latency",
                    StoreFault::BackUp => "was backed up",
                    StoreFault::RollBack => "was rolled back to its backup",
                };
                self.record_command(|state| {
                    Command::hardware_fault(state, &Object::Node(id), predicate)
                });

                let machine = self.machines.get_mut(&id).expect("it was just found");
                match *fault {
                    StoreFault::Broken(fails) => machine.disk_fails = fails,
                    StoreFault::Slow(latency) => machine.extra_disk_latency_ms = latency.0,
                    StoreFault::BackUp => self.back_up(id),
                    StoreFault::RollBack => self.restore_backup(id),
                }
            }
            Fault::Heal => self.heal(),
            Fault::TimeZone { utc_offset_minutes, nodes } => {
                for name in nodes {
                    self.set_utc_offset(self.find_node(name)?, *utc_offset_minutes);
                }
            }
            Fault::CustomWitness { .. } if !self.has_custom_witness() => {
                return Err(SimError::NoCustomWitness);
            }
            Fault::CustomWitness { action: crate::arbitration::Action::Reboot { .. }, .. } => {
                return Err(SimError::NotByHand);
            }
            Fault::CustomWitness { node, action } => {
                self.apply_to_custom_witness(self.find_node(node)?, *action)
            }
            Fault::Fail(name) => {
                if !self.fail_resource(self.find_resource(name)?) {
                    return Err(SimError::ResourceNotRunning { resource: name.clone() });
                }
            }
            Fault::FailPermanently(name) => {
                let resource = self.find_resource(name)?;
                if self.external.resources.contains(&resource) {
                    return Err(SimError::HasLibrary { resource: name.clone() });
                }
                self.change_behaviour(resource, &[], |behaviour| behaviour.fail_online = u32::MAX);
                self.fail_resource(resource);
            }
            &Fault::EntryPoint { ref resource, entry, fault, once, ref nodes } => {
                let id = self.find_resource(resource)?;
                if !can_simulate(entry, fault) || self.is_custom_witness(id) {
                    return Err(SimError::FaultNeedsLibrary { resource: resource.clone() });
                }
                let nodes: Vec<NodeId> =
                    nodes.iter().map(|name| self.find_node(name)).collect::<Result<_, _>>()?;
                for node in self.running_among(&nodes) {
                    self.record_command(|state| {
                        Command::entry_point_fault(state, id, node, entry, fault, once)
                    });
                }
                self.inject_entry_point_fault(id, InjectedFault { entry, fault, once, nodes });
            }
            Fault::Crash(name) => {
                if !self.crash_resource(self.find_resource(name)?) {
                    return Err(SimError::ResourceNotRunning { resource: name.clone() });
                }
            }
            Fault::KillMonitor(name) => {
                if !self.kill_monitor_of(self.find_resource(name)?) {
                    return Err(SimError::NoMonitor { resource: name.clone() });
                }
            }
            Fault::KillNodeMonitor { node, is_core } => {
                self.crash_monitor(
                    self.find_node(node)?,
                    if *is_core { MonitorKey::Core } else { MonitorKey::Shared },
                );
            }
            Fault::SetBehaviour { resource, behaviour, nodes } => {
                let resource = self.find_resource(resource)?;
                let nodes: Vec<NodeId> =
                    nodes.iter().map(|name| self.find_node(name)).collect::<Result<_, _>>()?;
                if *behaviour == Behaviour::Works {
                    if self.behaviours.injected.contains_key(&resource) {
                        self.record_command(|state| Command::faults_cleared(state, resource));
                    }
                    self.clear_entry_point_faults(resource, &nodes);
                }
                let default = machine::Behaviour::healthy();
                self.change_behaviour(resource, &nodes, |current| {
                    apply_behaviour(current, *behaviour, default)
                });
            }
        }
        Ok(())
    }

    fn inject_service_fault(&mut self, kind: ServiceFault, name: &str) -> Result<(), SimError> {
        let node = self.find_node(name)?;
        if matches!(
            kind,
            ServiceFault::Start | ServiceFault::ForceQuorum | ServiceFault::PreventQuorum
        ) {
            self.sites.power_site_of(&node);
        }

        match kind {
            ServiceFault::Kill => self.kill(node),
            ServiceFault::Freeze => self.freeze(node),
            ServiceFault::KillService => self.kill_service(node),
            ServiceFault::FreezeService => self.freeze_service(node),
            ServiceFault::Thaw => self.thaw(node),
            ServiceFault::Start if self.machines[&node].is_responsive() => {
                self.step(node, Event::Start)
            }
            ServiceFault::Start => self.start(node),
            ServiceFault::Stop => self.stop(node),
            ServiceFault::ForceQuorum => {
                self.end_service_without_quorum(node)?;
                self.start_with_force_quorum(node);
            }
            ServiceFault::PreventQuorum => {
                self.end_service_without_quorum(node)?;
                self.start_with_prevent_quorum(node);
            }
        }
        Ok(())
    }

    /// Makes way for a start with a switch. On Windows, a service without quorum has exited. Here
    /// it keeps running, so it is replaced, as in a lab.
    fn end_service_without_quorum(&mut self, node: NodeId) -> Result<(), SimError> {
        let machine = &self.machines[&node];
        if machine.is_responsive() && !machine.is_quorate(self.now) {
            self.end_abruptly(node, Process::Stopped);
        } else if machine.engine.is_some() {
            return Err(SimError::ServiceRunning { node: machine.name.clone() });
        }
        Ok(())
    }

    fn heal(&mut self) {
        self.repair_hardware();
        for site in self.sites.sites().to_vec() {
            self.sites.set_down(&site, false);
        }

        let is_evicted =
            |id: &NodeId| self.quorate_state().is_some_and(|state| !state.nodes.contains_key(id));
        let members: Vec<NodeId> =
            self.machines.keys().copied().filter(|id| !is_evicted(id)).collect();
        for id in members {
            self.thaw(id);
            self.start(id);
            if let Some(machine) = self.machines.get_mut(&id) {
                machine.restarts_after_stop =
                    machine.engine.as_ref().is_some_and(Engine::is_leaving);
            }
        }
    }

    /// Repairs all links, storage paths, quorum devices and stores.
    pub(crate) fn repair_hardware(&mut self) {
        self.repair_links();
        self.faults = Faults::default();
        for device in self.devices.values_mut() {
            device.max_latency_ms = 0;
            device.is_full = false;
        }
        for machine in self.machines.values_mut() {
            machine.disk_fails = false;
            machine.extra_disk_latency_ms = 0;
        }
    }

    /// The names of the running nodes among `nodes`, or of all running nodes if `nodes` is empty.
    fn running_among(&self, nodes: &[NodeId]) -> Vec<&str> {
        let running = self.machines.values().filter(|machine| machine.engine.is_some());
        let selected = running.filter(|machine| nodes.is_empty() || nodes.contains(&machine.id));
        selected.map(|machine| machine.name.as_str()).collect()
    }

    /// The state of the nodes that have quorum, or else the newest one.
    pub(crate) fn current_state(&self) -> Result<&ClusterState, SimError> {
        self.quorate_state().or_else(|| self.newest_state()).ok_or(SimError::NoNodeRuns)
    }

    pub(crate) fn find_node(&self, name: &str) -> Result<NodeId, SimError> {
        let found = self.machines.values().find(|machine| names::same(&machine.name, name));
        found.map(|machine| machine.id).ok_or_else(|| not_found("machine", name))
    }

    fn find_network(&self, name: &str) -> Result<Guid, SimError> {
        let found = self
            .current_state()?
            .config
            .networks
            .iter()
            .find(|network| names::same(&network.name, name));
        found.map(|network| network.id).ok_or_else(|| not_found("network", name))
    }

    pub(crate) fn find_resource(&self, name: &str) -> Result<Guid, SimError> {
        let current =
            self.current_state().ok().and_then(|state| Some(state.find_resource(name)?.id));
        current
            .or_else(|| self.resource_ids.get(name).copied())
            .ok_or_else(|| not_found("resource", name))
    }

    /// The inverse of [`World::find_resource`].
    pub(super) fn resource_name(&self, id: Guid) -> String {
        let current = self
            .current_state()
            .ok()
            .and_then(|state| Some(&state.resources.get(&id)?.config.name));
        let remembered =
            || self.resource_ids.iter().find(|(_, known)| **known == id).map(|(name, _)| name);
        current.or_else(remembered).cloned().unwrap_or_else(|| id.to_string())
    }

    /// Keeps the names of the resources, so that faults can still name them when no node is
    /// running.
    pub fn remember_resources(&mut self) {
        let mut ids = std::mem::take(&mut self.resource_ids);
        let resources = self.newest_state().into_iter().flat_map(|state| state.resources.values());
        ids.extend(resources.map(|resource| (resource.config.name.clone(), resource.id)));
        self.resource_ids = ids;
    }
}

fn not_found(noun: &'static str, name: &str) -> SimError {
    SimError::NotFound { noun, name: name.to_owned() }
}

fn apply_behaviour(
    current: &mut machine::Behaviour,
    behaviour: Behaviour,
    default: machine::Behaviour,
) {
    match behaviour {
        Behaviour::Fails(Call::Online, times) => current.fail_online = times,
        Behaviour::Fails(Call::Offline, times) => current.fail_offline = times,
        Behaviour::Hangs(Call::Online) => current.hang_online = true,
        Behaviour::Hangs(Call::Offline) => current.hang_offline = true,
        Behaviour::FailsCheck(check, times) => current.check_mut(check).failures = times,
        Behaviour::HangsInCheck(check) => current.check_mut(check).hangs = true,
        Behaviour::Takes(Call::Online, duration) => current.online_ms = duration.0,
        Behaviour::Takes(Call::Offline, duration) => current.offline_ms = duration.0,
        Behaviour::CannotOpen => current.fail_open = true,
        Behaviour::HangsInTerminate => current.hang_terminate = true,
        Behaviour::LiesOnline => current.false_online = true,
        Behaviour::ReportsLate(delay) => current.report_delay_ms = delay.0,
        Behaviour::ReportsTwice => current.duplicate_reports = true,
        Behaviour::Works => *current = default,
    }
}
