//! Records the history of a world as a lab records that of its nodes: from what each engine knows,
//! and the injected faults.
//!
//! When a node's service is killed or frozen, this also records when its resources stop, which the
//! engine cannot.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::{Guid, NodeId, Time};
use wolfden_engine::state::ClusterState;
use wolfden_engine::{Activity, Effect, Lineage, Topology};
use wolfden_history::{
    AppliedFault, Command, Cuts, Fact, History, HistoryBuilder, NodeObserver, Process, Record,
    ResourceLane, StateObserver,
};

use super::{Faults, World};
use crate::machine::Machine;

/// A history that is being recorded.
#[derive(Default)]
pub(super) struct HistoryRecorder {
    builder: HistoryBuilder,
    /// The services that run, by the name of their node.
    services: BTreeMap<String, Service>,
    states: BTreeMap<Lineage, StateObserver>,
    /// The resources that run without a responsive service, by the name of their node.
    orphans: BTreeMap<String, Vec<Guid>>,
    cuts: RawCuts,
    /// As last seen, because no state is available while all nodes are down.
    network_names: BTreeMap<Guid, String>,
}

struct Service {
    observer: NodeObserver,
    /// The resources that it has last reported as not stopped.
    active: BTreeSet<Guid>,
    /// The service has reported a fatal error, so its exit counts as a crash.
    has_failed: bool,
}

/// What is cut, in the form that is cheap to compare.
#[derive(Default)]
struct RawCuts {
    faults: Faults,
    sites: Topology<NodeId, Guid>,
    /// The name that the resource of each broken device had when the device broke.
    device_names: BTreeMap<Guid, String>,
}

impl World {
    /// Starts the history with things as they are now. It changes nothing in the course of the
    /// simulation.
    pub fn record_history(&mut self) {
        let mut recorder = HistoryRecorder::default();
        for machine in self.machines.values() {
            recorder.add_process(self, machine, Process::Running);
            recorder.observe_node(self.now, machine, &[]);
            let process = match &machine.engine {
                Some(_) if machine.is_suspended => Process::Frozen,
                Some(_) if machine.frozen => Process::ServiceFrozen,
                Some(_) => continue,
                None if machine.stopped => Process::Stopped,
                None => Process::ServiceKilled,
            };
            recorder.add_process(self, machine, process);
        }
        recorder.observe_faults(self);

        // The history's lanes begin with the first replicated state, so the faults recorded above
        // do not count as incidents.
        let mut machines: Vec<&Machine> = self.machines.values().collect();
        machines.sort_by_key(|machine| {
            Reverse((machine.lineage, self.state_of(machine.id).map(|state| state.applied)))
        });
        for machine in machines {
            recorder.observe_state(self.now, machine, &[]);
        }

        // This completes the initial state: later records of the same millisecond are changes to
        // that state.
        recorder.add_cuts(self);
        self.recorders.history = Some(Box::new(RefCell::new(recorder)));
    }

    /// The history up to now, in world time; `None` before [`World::record_history`].
    #[must_use]
    pub fn history(&self) -> Option<History> {
        self.record_faults();
        Some(self.recorders.history.as_ref()?.borrow_mut().builder.history(self.now.0))
    }

    /// The lanes of a role's resources; empty if there is no such role, or no history.
    #[must_use]
    pub fn resource_lanes(&self, role: &str) -> Vec<ResourceLane> {
        self.record_faults();
        let lanes = self
            .recorders
            .history
            .as_ref()
            .map(|recorder| recorder.borrow_mut().builder.resource_lanes(role, self.now.0));
        lanes.unwrap_or_default()
    }

    /// The records from which the history is computed, oldest first. A very long history keeps only
    /// its latest records.
    #[must_use]
    pub fn history_records(&self) -> Vec<Record> {
        self.record_faults();
        self.recorders
            .history
            .as_ref()
            .map(|recorder| recorder.borrow().builder.records().cloned().collect())
            .unwrap_or_default()
    }

    /// Records what has been cut or restored, and the resources that have stopped without their
    /// service. Called before the clock moves.
    pub(super) fn record_faults(&self) {
        if let Some(recorder) = &self.recorders.history {
            recorder.borrow_mut().observe_faults(self);
        }
    }

    /// Records a command that does not go through the replicated log.
    pub(super) fn record_command(&self, describe: impl FnOnce(&ClusterState) -> Command) {
        if let Some(recorder) = &self.recorders.history
            && let Ok(state) = self.current_state()
        {
            recorder.borrow_mut().add(self.now, Fact::Command(describe(state)));
        }
    }

    /// Records that a node's monitor applies an injected fault to a call.
    pub(super) fn record_applied_fault(&self, id: NodeId, applied: AppliedFault) {
        if let Some(recorder) = &self.recorders.history
            && let Some(state) = self.state_of(id)
            && let Some(fact) = applied.to_fact(&self.machines[&id].name, state)
        {
            recorder.borrow_mut().add(self.now, fact);
        }
    }

    /// Records a step of an engine, before its effects are executed.
    pub(super) fn record_step(&self, id: NodeId, effects: &[Effect]) {
        let Some(recorder) = &self.recorders.history else { return };
        let Some(machine) = self.machines.get(&id) else { return };

        let mut recorder = recorder.borrow_mut();
        recorder.observe_faults(self);
        recorder.observe_state(self.now, machine, effects);
        recorder.observe_node(self.now, machine, effects);
    }

    /// Records that a service is about to start, has been frozen or thawed, or has exited.
    pub(super) fn record_process(&self, id: NodeId, process: Process) {
        let Some(recorder) = &self.recorders.history else { return };
        let Some(machine) = self.machines.get(&id) else { return };

        let mut recorder = recorder.borrow_mut();
        recorder.observe_cuts(self);
        recorder.add_process(self, machine, process);
        recorder.observe_orphans(self);
    }
}

impl HistoryRecorder {
    fn add(&mut self, at: Time, fact: Fact) {
        self.builder.add(Record { at: at.0, fact });
    }

    fn add_process(&mut self, world: &World, machine: &Machine, process: Process) {
        let node = machine.name.clone();
        let has_failed = self.services.get(&node).is_some_and(|service| service.has_failed);
        let state =
            if process == Process::Stopped && has_failed { Process::Crashed } else { process };

        if state == Process::Running {
            self.orphans.remove(&node);
        } else if let Some(service) = self.services.get(&node) {
            self.orphans.insert(node.clone(), service.active.iter().copied().collect());
        }
        if machine.engine.is_none() {
            self.services.remove(&node);
        }
        self.add(world.now, Fact::Process { node, state });
    }

    fn observe_node(&mut self, at: Time, machine: &Machine, effects: &[Effect]) {
        let Some(engine) = &machine.engine else { return };
        let new_service = || Service {
            observer: NodeObserver::new(&machine.name, machine.is_forced_start),
            active: BTreeSet::new(),
            has_failed: false,
        };
        let service = self.services.entry(machine.name.clone()).or_insert_with(new_service);
        service.has_failed |= effects.iter().any(|effect| matches!(effect, Effect::Fatal(_)));

        let mut records = Vec::new();
        service.observer.observe(at, machine.clock(at), engine, effects, &mut records);
        for record in records {
            match record.fact {
                Fact::Resource { resource, activity: Activity::Stopped, .. } => {
                    service.active.remove(&resource);
                }
                Fact::Resource { resource, .. } => {
                    service.active.insert(resource);
                }
                _ => {}
            }
            self.builder.add(record);
        }
    }

    fn observe_state(&mut self, at: Time, machine: &Machine, effects: &[Effect]) {
        let Some(engine) = &machine.engine else { return };
        let mut records = Vec::new();
        self.states.entry(machine.lineage).or_default().observe(at, engine, effects, &mut records);
        for record in records {
            self.builder.add(record);
        }
    }

    fn observe_faults(&mut self, world: &World) {
        self.observe_cuts(world);
        self.observe_orphans(world);
    }

    /// Records the resources that have stopped while their service was dead or frozen.
    fn observe_orphans(&mut self, world: &World) {
        for (node, resources) in &mut self.orphans {
            let machine = world.machines.values().find(|machine| machine.name == *node);
            // The monitors of a dead service exit within moments, and nobody is served meanwhile.
            let is_kept = |machine: &Machine, id: &Guid| {
                machine.engine.is_some() || machine.isolated_until.contains_key(id)
            };
            let runs = |id: &Guid| {
                machine.is_some_and(|m| {
                    is_kept(m, id)
                        && m.instances.get(id).is_some_and(|instance| instance.is_running)
                })
            };

            for resource in resources.extract_if(.., |id| !runs(id)) {
                let fact = Fact::Resource {
                    node: node.clone(),
                    resource,
                    activity: Activity::Stopped,
                    failure: None,
                };
                self.builder.add(Record { at: world.now.0, fact });
            }
        }
        self.orphans.retain(|_, resources| !resources.is_empty());
    }

    fn observe_cuts(&mut self, world: &World) {
        let RawCuts { faults, sites, device_names } = &self.cuts;
        if *faults == world.faults && sites.has_faults_of(&world.sites) {
            return;
        }

        let with_name = |id: &Guid| {
            (*id, device_names.get(id).cloned().unwrap_or_else(|| world.resource_name(*id)))
        };
        self.cuts = RawCuts {
            faults: world.faults.clone(),
            sites: world.sites.clone(),
            device_names: world.faults.devices.iter().map(with_name).collect(),
        };
        self.add_cuts(world);
    }

    fn add_cuts(&mut self, world: &World) {
        let name = |id: &NodeId| world.machines.get(id).map(|machine| machine.name.clone());
        if let Some(state) = world.newest_state() {
            let networks = state.config.networks.iter();
            self.network_names =
                networks.map(|network| (network.id, network.name.clone())).collect();
        }
        let network_name =
            |id: &Guid| self.network_names.get(id).cloned().unwrap_or_else(|| id.to_string());
        let on_links = world.faults.network_links.iter().map(|(_, _, id)| id);
        let cut_networks = world.faults.cables.iter().map(|(_, id)| id).chain(on_links);
        let network_ids = cut_networks.map(|id| (network_name(id), *id)).collect();

        let device_name = |id: &Guid| self.cuts.device_names.get(id).cloned();
        let mut faults = world.faults.translate(name, |id| Some(network_name(id)), device_name);
        faults.links.retain(|(from, to)| from != to);
        faults.network_links.retain(|(from, to, _)| from != to);

        let mut device_paths: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for device in world.devices.keys() {
            let is_cut_off = |node: &&NodeId| world.sites.path_to_device(node, device).is_none();
            for node in world.machines.keys().filter(is_cut_off).filter_map(name) {
                device_paths.entry(world.resource_name(*device)).or_default().insert(node);
            }
        }

        let cuts = Cuts { device_paths, ..Cuts::new(faults, network_ids) };
        let cuts = cuts.with_sites(&world.site_views(), &world.site_link_views());
        self.add(world.now, Fact::Cuts(cuts));
    }
}
