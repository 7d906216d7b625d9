//! A world of machines and links in virtual time.
//!
//! It has one time-ordered event queue and seeded random number generators. Nothing here is
//! concurrent, so the same seed gives the same world on every machine, to the byte.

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
pub mod monitor;
pub mod outages;
pub mod settle;
pub mod sites;
pub mod witness;
pub(crate) mod witness_reach;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use clusreg::VecMap;
use serde::{Deserialize, Serialize};
use wolfden_api::built_in_types::{SIMULATED, SIMULATED_DISK, SIMULATED_SHARE};
use wolfden_api::call::Status;
use wolfden_api::{Guid, Millis, NodeId, RequestError, Time, Witness};
use wolfden_engine::replica::StoredState;
use wolfden_engine::state::policy::characteristics;
use wolfden_engine::state::properties::Profile;
use wolfden_engine::state::{
    ClusterState, Command, CommandOutput, FormSpec, FormType, NodeCommand,
};
use wolfden_engine::{ApplyMode, Engine, Event, NetworkLayout, Notice, SharedApplyCache};
use wolfden_view::active_faults::ActiveFaults;

use self::behaviours::Behaviours;
use self::event_queue::EventQueue;
use self::external_host::ExternalResources;
use self::invariant_facts::Fact;
use self::outages::OutageMeter;
use self::sites::Sites;
use crate::machine::Machine;
use crate::quorum_device::{ArbitrationTiming, Device};
use crate::rng::Rng;
use crate::sabotage::Sabotage;

/// The world's time at the start. It is noon UTC, so that scenarios have a predictable time of day.
pub const START: Time = Time(1_700_000_000_000 - 1_700_000_000_000 % 86_400_000 + 43_200_000);

/// The time allowed for a transfer of the Raft leadership.
pub(crate) const TRANSFER_TIME: Millis = Millis(1_000);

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
    now: Time,
    queue: EventQueue,
    /// When each machine's engine is next due for a tick.
    wakeups: VecMap<NodeId, Time>,
    random: RandomSources,
    counters: Counters,

    machines: VecMap<NodeId, Machine>,
    /// The networks that machines report when they start.
    networks: NetworkLayout,
    sites: Sites,
    devices: VecMap<Guid, Device>,
    custom_witness: Option<Box<custom_witness::CustomWitness>>,
    behaviours: Behaviours,
    external: ExternalResources,
    /// See [`World::remember_resources`].
    resource_ids: BTreeMap<String, Guid>,

    faults: Faults,
    storm: StormConditions,
    sabotage: Sabotage,
    apply_mode: ApplyMode,
    /// This world continues a running cluster, and so do its copies.
    is_resumed: bool,

    output: Output,
    recorders: Recorders,
}

/// The connections that are cut in a world. Devices are identified by their resources.
pub type Faults = ActiveFaults<NodeId, Guid, Guid>;

/// What a storm does to the whole world, and what invariants may therefore assume.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StormConditions {
    pub(crate) fault_rates: FaultRates,
    /// Whenever a service starts, the clock of its machine may be years off.
    pub(crate) wrong_clocks: bool,
    /// The disks are slow, and no other fault is injected.
    pub(crate) is_slowness_the_only_fault: bool,
    /// The cluster is built; sabotage that would break setup now applies.
    pub(crate) is_setup_done: bool,
    /// The only fault is machines dying one by one.
    pub(crate) rolling_crashes: bool,
}

impl StormConditions {
    const NONE: StormConditions = StormConditions {
        fault_rates: FaultRates::NONE,
        wrong_clocks: false,
        is_slowness_the_only_fault: false,
        is_setup_done: false,
        rolling_crashes: false,
    };
}

/// What has happened in a world, for logs and invariants.
#[derive(Default)]
pub struct Output {
    /// Observations since the last [`World::take_observations`].
    pub observations: Vec<Observation>,
    /// How many observations were taken before.
    pub observations_taken: usize,
    /// Facts for the invariants that are no longer visible when a step is over; cleared when the
    /// observations are taken.
    pub facts: Vec<Fact>,
    /// How many facts were cleared before.
    pub facts_taken: usize,
    /// The number of engine steps so far.
    pub steps: u64,
    /// The node whose engine made the last step.
    pub last_stepped: Option<NodeId>,
    /// Incremented whenever something starts or stops on any machine.
    pub running_version: u64,
    /// How many times quorum was forced on any node.
    pub force_count: u64,
}

/// Everything that watches the world without affecting it.
#[derive(Default)]
struct Recorders {
    last_activity: settle::LastActivity,
    outage_meter: Option<OutageMeter>,
    /// `None` until [`World::record_history`]. The `RefCell` lets a reader process pending records.
    history: Option<Box<RefCell<history::HistoryRecorder>>>,
    /// `None` until [`World::record_device_events`].
    device_events: Option<device_events::DeviceEvents>,
    observer: Option<Observer>,
}

/// Separate generators, so that adding a quorum device or a site does not change the random numbers
/// of links and disks.
struct RandomSources {
    seed: u64,
    main: Rng,
    devices: Rng,
    distances: Rng,
    /// See [`World::randomize_guids`].
    guids: Option<Rng>,
}

impl RandomSources {
    fn new(seed: u64) -> RandomSources {
        RandomSources {
            seed,
            main: Rng::new(seed),
            devices: Rng::new(seed ^ 0xD15C),
            distances: Rng::new(seed ^ 0x517E),
            guids: None,
        }
    }
}

/// The sources of unique numbers.
#[derive(Default)]
struct Counters {
    arbitrations: u64,
    hosted_witnesses: u64,
    rejoins: u64,
    next_ticket: u64,
    next_guid: u128,
    service_starts: u64,
}

/// See [`World::set_observer`].
pub type Observer = Box<dyn FnMut(&World, ObservationPoint)>;

/// When an [`Observer`] looks at the world.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObservationPoint {
    /// The clock is about to move.
    EndOfInstant,
    /// An engine has taken a step, or a service is about to be thawed or to exit. More may happen
    /// at the same time.
    Step,
}

/// The id with this number.
#[must_use]
pub const fn numbered_guid(number: u128) -> Guid {
    Guid(0x6b1a_0c3e_0000_4000_8000_0000_0000_0000 | number)
}

/// Resource types of simulated clusters.
pub const TYPES: [&str; 3] = [SIMULATED, SIMULATED_DISK, SIMULATED_SHARE];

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
            queue: EventQueue::default(),
            wakeups: VecMap::new(),
            random: RandomSources::new(seed),
            counters: Counters { next_ticket: 1, next_guid: 1, ..Counters::default() },
            machines: VecMap::new(),
            networks: NetworkLayout::default(),
            sites: Sites::default(),
            devices: VecMap::new(),
            custom_witness: None,
            behaviours: Behaviours::default(),
            external: ExternalResources::default(),
            resource_ids: BTreeMap::new(),
            faults: Faults::default(),
            storm: StormConditions::NONE,
            sabotage,
            apply_mode,
            is_resumed: false,
            output: Output::default(),
            recorders: Recorders::default(),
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
            layout: Default::default(),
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
        if let Some(source) = &mut self.random.guids {
            return Guid(u128::from(source.next_u64()) << 64);
        }

        loop {
            let id = numbered_guid(self.counters.next_guid);
            self.counters.next_guid += 1;
            // A world that began as a copy of a simulated one has such ids already.
            let is_unused = self.newest_state().is_none_or(|state| {
                !state.groups.contains_key(&id) && !state.resources.contains_key(&id)
            });
            if is_unused {
                return id;
            }
        }
    }

    /// Gives new objects random ids, as in a real cluster.
    pub(crate) fn randomize_guids(&mut self, seed: u64) {
        self.random.guids = Some(Rng::new(seed));
    }

    /// The machines, by node id.
    #[must_use]
    pub fn machines(&self) -> &VecMap<NodeId, Machine> {
        &self.machines
    }

    /// Changes a machine directly, for example its clock. Invariants check the result.
    ///
    /// # Panics
    /// If the machine does not exist.
    pub fn change_machine(&mut self, id: NodeId, change: impl FnOnce(&mut Machine)) {
        change(self.machines.get_mut(&id).expect("the machine exists"));
        self.output.running_version += 1;
    }

    /// Removes the machines of nodes that are no longer in the newest state.
    pub(crate) fn remove_evicted_machines(&mut self) {
        let members = self.newest_state().map(|state| state.nodes.clone()).unwrap_or_default();
        self.machines.retain(|id, _| members.contains_key(id));
    }

    /// Where machines and devices are, and the distances between them.
    #[must_use]
    pub fn sites(&self) -> &Sites {
        &self.sites
    }

    pub fn sites_mut(&mut self) -> &mut Sites {
        &mut self.sites
    }

    #[must_use]
    pub fn output(&self) -> &Output {
        &self.output
    }

    /// Adds the description of a fault or request to the observations.
    pub(crate) fn record_action(&mut self, text: String) {
        self.output.observations.push(Observation::Action(text));
    }

    // ---- faults and administration ----

    pub(crate) fn storm(&self) -> StormConditions {
        self.storm
    }

    pub(crate) fn set_storm(&mut self, conditions: StormConditions) {
        self.storm = conditions;
    }

    /// The rules that are disabled to test the simulator.
    #[must_use]
    pub fn sabotage(&self) -> &Sabotage {
        &self.sabotage
    }

    /// An engine's rules change only when its service next starts.
    pub fn sabotage_mut(&mut self) -> &mut Sabotage {
        &mut self.sabotage
    }

    /// The links, cables and storage paths that are cut.
    #[must_use]
    pub fn faults(&self) -> &Faults {
        &self.faults
    }

    /// The active faults by name, as a lab would report them.
    #[must_use]
    pub fn named_faults(&self) -> ActiveFaults {
        let networks = self.newest_state().map_or(&[][..], |state| &state.config.networks);
        self.faults.translate(
            |node| Some(self.machines.get(node)?.name.clone()),
            |id| {
                let network = networks.iter().find(|network| network.id == *id);
                Some(network.map_or("a network".to_owned(), |network| network.name.clone()))
            },
            |device| Some(self.resource_name(*device)),
        )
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
        self.faults.set_storage(node, cut);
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
        let generation = self.machines[&id].instances[&resource].lifecycle.generation();
        let status = Status::Failed(wolfden_api::call::Cause::IsAlive);
        self.report_hosted_status(id, resource, generation, status);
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
        let ticket = self.counters.next_ticket;
        self.counters.next_ticket += 1;
        if let Some(incarnation) =
            self.machines.get(&id).filter(|m| m.is_responsive()).map(|m| m.incarnation)
        {
            self.output.facts.push(Fact::Requested { node: id, incarnation, ticket });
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
            while let Some(observation) = self.output.observations.get(index) {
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

    /// The names of all machines, by id.
    #[must_use]
    pub fn machine_names(&self) -> Vec<String> {
        self.machines.values().map(|machine| machine.name.clone()).collect()
    }

    /// The state as a node knows it.
    #[must_use]
    pub fn state_of(&self, id: NodeId) -> Option<&ClusterState> {
        self.machines.get(&id)?.engine.as_ref().filter(|e| e.has_state()).map(Engine::state)
    }

    /// The newest state that any running node knows, on the forced side if there are two.
    #[must_use]
    pub fn newest_state(&self) -> Option<&ClusterState> {
        let states = self.machines.values().filter_map(|m| Some((m.lineage, self.state_of(m.id)?)));
        states.max_by_key(|(lineage, state)| (*lineage, state.applied)).map(|(_, state)| state)
    }

    fn emit_notice(&mut self, node: NodeId, notice: Arc<Notice>) {
        let lineage = self.machines.get(&node).map(|machine| machine.lineage).unwrap_or_default();
        self.recorders.last_activity.record_notice(self.now, lineage, &notice);
        self.output.observations.push(Observation::Notice { node, notice });
    }

    /// Takes the observations since the last call, and clears the facts.
    pub fn take_observations(&mut self) -> Vec<Observation> {
        self.output.observations_taken += self.output.observations.len();
        self.output.facts_taken += self.output.facts.len();
        self.output.facts.clear();
        std::mem::take(&mut self.output.observations)
    }

    // ---- time ----

    /// The world's time. The clock of each machine may differ from it.
    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// Sets the clock without processing events. Those that were due earlier are processed late.
    pub fn jump_to(&mut self, time: Time) {
        self.now = time;
    }

    /// Has `observer` look at the world at every [`ObservationPoint`].
    pub fn set_observer(&mut self, observer: Observer) {
        self.recorders.observer = Some(observer);
    }

    /// Updates the recorders with the final state of the current instant, before the clock moves.
    fn finish_instant(&mut self) {
        self.update_outages();
        self.record_faults();
        self.notify_observer(ObservationPoint::EndOfInstant);
    }

    fn notify_observer(&mut self, point: ObservationPoint) {
        if let Some(mut observer) = self.recorders.observer.take() {
            observer(self, point);
            self.recorders.observer = Some(observer);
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
