//! A world of machines and links in virtual time.
//!
//! It has one time-ordered event queue and one random number generator. Nothing here is concurrent,
//! so the same seed gives the same world on every machine, to the byte.

pub mod arbitration;
mod behaviours;
mod custom_witness;
mod device_events;
pub mod effects;
mod event_queue;
mod events;
pub mod external_host;
pub mod from_state;
pub mod health_checks;
mod history;
mod inject;
pub mod invariant_facts;
mod lifecycle;
mod links;
pub mod live_copy;
pub mod outages;
pub mod settle;
pub mod sites;
pub mod witness;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::call::Status;
use wolfden_api::{Guid, Millis, NodeId, RequestError, Time, Witness};
use wolfden_engine::replica::StoredState;
use wolfden_engine::state::policy::characteristics;
use wolfden_engine::state::properties::Profile;
use wolfden_engine::state::{
    ClusterState, Command, CommandOutput, FormSpec, FormType, NodeCommand,
};
use wolfden_engine::{ApplyMode, Engine, Event, NetworkLayout, Notice, SharedApplyCache};

use self::event_queue::EventQueue;
use self::events::SimEvent;
use self::external_host::{ExternalHost, HostedCall};
use self::invariant_facts::Fact;
use self::outages::OutageMeter;
use crate::machine::{Behaviour, Machine, StatusReport};
use crate::quorum_device::{ArbitrationTiming, DISK_TYPE, Device, SHARE_TYPE};
use crate::rng::Rng;
use crate::sabotage::Sabotage;

/// The world's time at the start: noon of some day, so that hours mean something.
pub const START: Time = Time(1_700_000_000_000 - 1_700_000_000_000 % 86_400_000 + 43_200_000);

/// How the links and disks behave. All chances in per mille, all times in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultRates {
    /// A message is lost.
    pub loss: u64,
    /// A message comes twice.
    pub duplication: u64,
    /// The minimum delay of a message.
    pub min_delay_ms: u64,
    /// The maximum delay; messages are reordered within it.
    pub max_delay_ms: u64,
    /// The minimum time until a write is durable.
    pub min_disk_ms: u64,
    /// The maximum time until a write is durable.
    pub max_disk_ms: u64,
}

impl FaultRates {
    /// No loss, and 1 ms of latency for messages and writes.
    pub const NONE: FaultRates = FaultRates {
        loss: 0,
        duplication: 0,
        min_delay_ms: 1,
        max_delay_ms: 1,
        min_disk_ms: 1,
        max_disk_ms: 1,
    };
}

/// Whether simulated nodes compute their states independently. The course of a simulation is the
/// same either way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Replicas {
    /// Every node applies every entry itself and produces updates, as a real one does. After each
    /// entry the states are validated and compared.
    #[default]
    Independent,
    /// One node applies an entry and the others reuse the result. For experiments and large
    /// clusters: it is faster, but finds no nondeterminism, corrupt state or missing notification
    /// in the engine.
    Shared,
}

/// An externally visible event: for traces, golden logs and checks.
#[derive(Clone, Debug, PartialEq)]
pub enum Observation {
    /// An engine's notice.
    Notice { node: NodeId, notice: Arc<Notice> },
    /// The reply to a client's command.
    Reply { node: NodeId, ticket: u64, result: Result<CommandOutput, RequestError> },
    /// The reply to a client's linearizable read.
    Read { node: NodeId, ticket: u64, is_current: bool },
    /// A description of an action applied to the world.
    Action(String),
}

/// A simulated cluster: its machines, network, quorum devices and event queue.
pub struct World {
    /// World time.
    pub now: Time,
    /// Machines by node id.
    pub machines: VecMap<NodeId, Machine>,
    cuts: VecSet<(NodeId, NodeId)>,
    network_cuts: VecSet<(NodeId, NodeId, Guid)>,
    /// The cables that are pulled, by machine and network.
    unplugged: VecSet<(NodeId, Guid)>,
    /// The networks that machines report when they start.
    networks: NetworkLayout,
    /// Where machines and devices stand, and the distance between them.
    pub sites: sites::Sites,
    devices: VecMap<Guid, Device>,
    storage_cuts: VecSet<NodeId>,
    /// The faults of links and disks.
    pub fault_rates: FaultRates,
    /// What resources do when called.
    behaviours: VecMap<Guid, Behaviour>,
    /// What a resource does on one node, where that differs.
    node_behaviours: VecMap<(Guid, NodeId), Behaviour>,
    /// The behaviour of resources not listed above.
    pub default_behaviour: Behaviour,
    /// Externally hosted resources.
    pub hosted: VecSet<Guid>,
    /// Observations since the last [`World::take_observations`].
    pub observations: Vec<Observation>,
    /// How many observations were taken before.
    pub observations_taken: usize,
    /// The number of engine steps so far.
    pub steps: u64,
    /// The node whose engine made the last step.
    pub last_stepped: NodeId,
    /// Facts for the invariants that are no longer visible when a step is over; cleared when the
    /// observations are taken.
    pub facts: Vec<Fact>,
    /// How many of them were taken before.
    pub facts_taken: usize,
    /// Incremented whenever something starts or stops on any machine.
    pub running_version: u64,
    /// How many times quorum was forced on any node.
    pub force_count: u64,
    /// Whenever a service starts, the clock of its machine may be years off.
    pub wrong_clocks: bool,
    /// The disks are slow, and no other fault is injected.
    pub(crate) is_slowness_the_only_fault: bool,
    /// The cluster is built; sabotage that would break setup now applies.
    pub is_setup_done: bool,
    /// The only fault is machines dying one by one.
    pub rolling_crashes: bool,
    /// Rules disabled to test the simulator.
    pub sabotage: Sabotage,
    /// It continues a running cluster, and so do its copies.
    is_resumed: bool,
    /// See [`World::remember_resources`].
    resource_ids: BTreeMap<String, Guid>,
    last_activity: settle::LastActivity,
    outage_meter: Option<OutageMeter>,
    /// `None` until [`World::record_history`]. Reading the history folds its records.
    history: Option<Box<RefCell<history::HistoryRecorder>>>,
    observer: Option<Observer>,
    apply_mode: ApplyMode,
    seed: u64,
    rng: Rng,
    /// Separate, so that quorum devices do not change the random numbers of links and disks.
    device_rng: Rng,
    /// Likewise for the distance between sites.
    distance_rng: Rng,
    arbitration_count: u64,
    hosted_witness_count: u64,
    rejoin_count: u64,
    queue: EventQueue,
    next_ticket: u64,
    next_guid: u128,
    /// Scatters the ids of new objects, as random ones are in a real cluster.
    pub(crate) guid_source: Option<Rng>,
    next_incarnation: u64,
    wakeups: VecMap<NodeId, Time>,
    host: Option<Box<dyn ExternalHost>>,
    hosted_calls: Vec<HostedCall>,
    host_deadline: Option<Time>,
    custom_witness: Option<Box<custom_witness::CustomWitness>>,
    /// `None` until [`World::record_device_events`].
    device_events: Option<device_events::DeviceEvents>,
}

/// See [`World::set_observer`].
pub type Observer = Box<dyn FnMut(&World, ObservationPoint)>;

/// When an [`Observer`] looks at the world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObservationPoint {
    /// The clock is about to move.
    EndOfInstant,
    /// An engine has taken a step, or a service is about to be thawed or to end. More may happen at
    /// the same time.
    Step,
}

/// The id with this number.
#[must_use]
pub const fn numbered_guid(number: u128) -> Guid {
    Guid(0x6b1a_0c3e_0000_4000_8000_0000_0000_0000 | number)
}

/// Resource types of simulated clusters.
pub const TYPES: [&str; 3] = ["Simulated", DISK_TYPE, SHARE_TYPE];

fn resource_type(name: &str) -> FormType {
    let [name, display_name, dll_name] = [name, name, "simulated.dll"].map(str::to_owned);
    let characteristics = if name == TYPES[0] { 0 } else { characteristics::QUORUM };
    FormType {
        name,
        display_name,
        description: None,
        dll_name,
        looks_alive_ms: 5_000,
        is_alive_ms: 60_000,
        characteristics,
    }
}

impl World {
    fn empty(seed: u64, sabotage: Sabotage, apply_mode: ApplyMode) -> World {
        World {
            now: START,
            machines: VecMap::new(),
            cuts: VecSet::new(),
            network_cuts: VecSet::new(),
            unplugged: VecSet::new(),
            networks: NetworkLayout::default(),
            sites: sites::Sites::default(),
            devices: VecMap::new(),
            storage_cuts: VecSet::new(),
            fault_rates: FaultRates::NONE,
            behaviours: VecMap::new(),
            node_behaviours: VecMap::new(),
            default_behaviour: Behaviour { online_ms: 5, offline_ms: 5, ..Behaviour::default() },
            hosted: VecSet::new(),
            observations: Vec::new(),
            observations_taken: 0,
            steps: 0,
            last_stepped: NodeId(0),
            facts: Vec::new(),
            facts_taken: 0,
            running_version: 0,
            force_count: 0,
            wrong_clocks: false,
            is_slowness_the_only_fault: false,
            is_setup_done: false,
            rolling_crashes: false,
            sabotage,
            is_resumed: false,
            resource_ids: BTreeMap::new(),
            last_activity: settle::LastActivity::default(),
            outage_meter: None,
            history: None,
            observer: None,
            apply_mode,
            seed,
            rng: Rng::new(seed),
            device_rng: Rng::new(seed ^ 0xD15C),
            distance_rng: Rng::new(seed ^ 0x517E),
            arbitration_count: 0,
            hosted_witness_count: 0,
            rejoin_count: 0,
            queue: EventQueue::default(),
            next_ticket: 1,
            next_guid: 1,
            guid_source: None,
            next_incarnation: 1,
            wakeups: VecMap::new(),
            host: None,
            hosted_calls: Vec::new(),
            host_deadline: None,
            custom_witness: None,
            device_events: None,
        }
    }

    /// A cluster of one node, `n1`, that has just formed.
    #[must_use]
    pub fn form(seed: u64, sabotage: impl Into<Sabotage>) -> World {
        World::form_with_networks(
            seed,
            sabotage,
            NetworkLayout::default(),
            Replicas::Independent,
            Profile::default(),
        )
    }

    /// Like [`World::form`], with these networks between the machines, and this version and timing.
    #[must_use]
    pub fn form_with_networks(
        seed: u64,
        sabotage: impl Into<Sabotage>,
        networks: NetworkLayout,
        replicas: Replicas,
        profile: Profile,
    ) -> World {
        let apply_mode = match replicas {
            Replicas::Independent => ApplyMode::Traced,
            Replicas::Shared => ApplyMode::Shared(SharedApplyCache::default()),
        };
        let mut world = World::empty(seed, sabotage.into(), apply_mode);
        world.networks = networks;
        let spec = FormSpec {
            cluster_name: "WOLFDEN".to_owned(),
            cluster_id: world.next_guid(),
            node_name: "n1".to_owned(),
            address: "n1".to_owned(),
            group_ids: [world.next_guid(), world.next_guid()],
            core: None,
            types: TYPES.iter().map(|name| resource_type(name)).collect(),
            properties: profile.cluster_properties(),
            at: START,
        };
        let state = spec.initial_state();
        let node = state.nodes.values().next().expect("a new cluster has one node");
        let machine = world.new_machine(node.id, "n1", node.voter, spec.initial_store());
        let id = machine.id;
        world.machines.insert(id, machine);
        world.start(id);
        world
    }

    /// Whether this world's nodes run as [`Replicas::Shared`].
    #[must_use]
    pub fn shares_state(&self) -> bool {
        matches!(self.apply_mode, ApplyMode::Shared(_))
    }

    /// A new id for a group or resource; counts up, so that logs are readable.
    pub fn next_guid(&mut self) -> Guid {
        if let Some(source) = &mut self.guid_source {
            return Guid(u128::from(source.next_u64()) << 64);
        }
        loop {
            let id = numbered_guid(self.next_guid);
            self.next_guid += 1;
            // A world that began as a copy of a simulated one has such ids already.
            if self.newest_state().is_none_or(|state| {
                !state.groups.contains_key(&id) && !state.resources.contains_key(&id)
            }) {
                return id;
            }
        }
    }

    // ---- faults and administration ----

    /// The links that are cut, one way each.
    #[must_use]
    pub fn cuts(&self) -> &VecSet<(NodeId, NodeId)> {
        &self.cuts
    }

    /// The links that are cut on one network, one way each.
    #[must_use]
    pub fn network_cuts(&self) -> &VecSet<(NodeId, NodeId, Guid)> {
        &self.network_cuts
    }

    /// The machines that cannot reach any quorum device.
    #[must_use]
    pub fn storage_cuts(&self) -> &VecSet<NodeId> {
        &self.storage_cuts
    }

    /// The quorum devices, by their resources.
    #[must_use]
    pub fn devices(&self) -> &VecMap<Guid, Device> {
        &self.devices
    }

    /// Changes the arbitration times of a quorum device.
    pub(crate) fn set_device_timing(&mut self, resource: Guid, timing: ArbitrationTiming) {
        if let Some(device) = self.devices.get_mut(&resource) {
            device.timing = timing;
        }
    }

    /// Adds a machine and joins it through the leader. Returns its id.
    ///
    /// # Errors
    /// The cluster's refusal.
    pub fn join(&mut self, name: &str) -> Result<NodeId, RequestError> {
        let command = NodeCommand::AddNode { name: name.to_owned(), address: name.to_owned() };
        let CommandOutput::Node { node, voter } = self.execute(command)? else {
            unreachable!("AddNode answers with a node")
        };
        let mut machine = self.new_machine(node, name, voter, StoredState::empty());
        machine.lineage = self.newest_lineage();
        self.machines.insert(node, machine);
        self.start(node);
        Ok(node)
    }

    /// Cuts or repairs a machine's storage path. While cut, all its quorum device accesses fail.
    pub fn cut_storage(&mut self, node: NodeId, cut: bool) {
        if cut {
            self.storage_cuts.insert(node);
        } else {
            self.storage_cuts.remove(&node);
        }
    }

    /// Adds a quorum device with custom timing, for a resource yet to be created.
    pub fn add_device(
        &mut self,
        resource: Guid,
        kind: Witness,
        timing: ArbitrationTiming,
    ) -> &mut Device {
        self.devices.insert(resource, Device::new(kind, timing));
        self.devices.get_mut(&resource).expect("it was just inserted")
    }

    /// Makes a running resource fail its IsAlive check. False if it is not running.
    pub fn fail_resource(&mut self, resource: Guid) -> bool {
        let Some(id) = self
            .machines
            .iter()
            .find(|(_, m)| m.instances.get(&resource).is_some_and(|i| i.is_running))
            .map(|(id, _)| *id)
        else {
            return false;
        };
        self.report_failed_is_alive(id, resource)
    }

    /// Reports that IsAlive has failed on a node. False if no service runs there that knows the
    /// resource.
    fn report_failed_is_alive(&mut self, id: NodeId, resource: Guid) -> bool {
        let machine = &self.machines[&id];
        let Some(generation) = machine
            .engine
            .as_ref()
            .and_then(|e| e.state().resources.get(&resource))
            .map(|r| r.generation)
        else {
            return false;
        };
        let status = Status::Failed(wolfden_api::call::Cause::IsAlive);
        let report = StatusReport { at: self.now, resource, generation, status, is_stray: false };
        let incarnation = machine.incarnation;
        self.schedule(self.now, SimEvent::Report { node: id, incarnation, report });
        true
    }

    /// Submits a client's command to a node. Returns the ticket that the reply will carry.
    pub fn submit(&mut self, id: NodeId, command: impl Into<Command>) -> u64 {
        self.client_request(id, |ticket| Event::Client { ticket, command: command.into() })
    }

    /// Submits a client's linearizable read to a node. Returns the ticket that the reply will
    /// carry.
    pub fn read(&mut self, id: NodeId) -> u64 {
        self.client_request(id, |ticket| Event::Read { ticket })
    }

    fn client_request(&mut self, id: NodeId, event: impl FnOnce(u64) -> Event) -> u64 {
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        if let Some(incarnation) =
            self.machines.get(&id).filter(|m| m.is_responsive()).map(|m| m.incarnation)
        {
            self.facts.push(Fact::Requested { node: id, incarnation, ticket });
            self.step(id, event(ticket));
        }
        ticket
    }

    /// Submits a command to a responsive node and runs until the reply arrives.
    ///
    /// # Errors
    /// The refusal, or an unknown outcome if no node responds.
    pub fn execute(&mut self, command: impl Into<Command>) -> Result<CommandOutput, RequestError> {
        let no_response = || RequestError::unknown("No node answers.");
        let node = self.responsive_node().ok_or_else(no_response)?;
        let ticket = self.submit(node, command);
        let limit = self.now + Millis(30_000);
        let mut index = 0;
        loop {
            while let Some(observation) = self.observations.get(index) {
                index += 1;
                if let Observation::Reply { ticket: t, result, .. } = observation
                    && *t == ticket
                {
                    return result.clone();
                }
            }
            if self.now > limit || !self.advance() {
                return Err(no_response());
            }
        }
    }

    /// A node that is responsive and has not been evicted, preferably one in quorum.
    #[must_use]
    pub fn responsive_node(&self) -> Option<NodeId> {
        let is_evicted =
            |m: &Machine| self.state_of(m.id).is_some_and(|state| !state.nodes.contains_key(&m.id));
        let responsive = || self.machines.values().filter(|m| m.is_responsive() && !is_evicted(m));
        let is_quorate = |m: &&Machine| m.holds_lease(self.now);
        responsive().find(|m| is_quorate(m)).or_else(|| responsive().next()).map(|m| m.id)
    }

    /// The state as a node knows it.
    #[must_use]
    pub fn state_of(&self, id: NodeId) -> Option<&ClusterState> {
        self.machines.get(&id)?.engine.as_ref().filter(|e| e.has_state()).map(Engine::state)
    }

    /// The newest state that any running node knows.
    #[must_use]
    pub fn newest_state(&self) -> Option<&ClusterState> {
        self.machines.keys().filter_map(|id| self.state_of(*id)).max_by_key(|s| s.applied)
    }

    fn emit_notice(&mut self, node: NodeId, notice: Arc<Notice>) {
        let lineage = self.machines.get(&node).map(|machine| machine.lineage).unwrap_or_default();
        self.last_activity.record_notice(self.now, lineage, &notice);
        self.observations.push(Observation::Notice { node, notice });
    }

    /// Takes the observations since the last call, and clears the facts.
    pub fn take_observations(&mut self) -> Vec<Observation> {
        self.observations_taken += self.observations.len();
        self.facts_taken += self.facts.len();
        self.facts.clear();
        std::mem::take(&mut self.observations)
    }

    // ---- time ----

    /// Has `observer` look at the world at every [`ObservationPoint`].
    pub fn set_observer(&mut self, observer: Observer) {
        self.observer = Some(observer);
    }

    fn finish_instant(&mut self) {
        self.update_outages();
        self.record_faults();
        self.notify_observer(ObservationPoint::EndOfInstant);
    }

    fn notify_observer(&mut self, point: ObservationPoint) {
        if let Some(mut observer) = self.observer.take() {
            observer(self, point);
            self.observer = Some(observer);
        }
    }

    /// Processes the next event. False when none is left.
    pub fn advance(&mut self) -> bool {
        if self.next_at().is_none_or(|at| at > self.now) {
            self.finish_instant();
        }
        let Some((at, event)) = self.queue.pop() else { return false };
        self.now = self.now.max(at);
        self.handle_event(event);
        self.poll_host();
        self.poll_custom_witness();
        true
    }

    /// The time of the next event.
    #[must_use]
    pub fn next_at(&self) -> Option<Time> {
        self.queue.next_at()
    }

    /// Processes all events of the next `duration_ms`.
    pub fn run_for(&mut self, duration_ms: u64) {
        self.run_until(self.now + Millis(duration_ms), |_| {});
    }

    /// Processes all events up to a time, calling `on_step` after each.
    pub fn run_until(&mut self, until: Time, mut on_step: impl FnMut(&World)) {
        while self.next_at().is_some_and(|at| at <= until) {
            self.advance();
            on_step(self);
        }
        self.finish_instant();
        self.now = self.now.max(until);
        self.poll_custom_witness();
    }
}
