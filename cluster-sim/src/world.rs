//! A world of machines and wires in virtual time.
//!
//! It has one time-ordered event queue and one random number generator. Nothing here is concurrent, so the same seed
//! gives the same world on every machine, to the byte.

mod agenda;
mod copied;
pub mod effects;
pub mod facts;
mod happenings;
pub mod hosted;
mod lives;
pub mod quorum_calls;
pub mod witness;

use std::sync::Arc;

use clusreg::{VecMap, VecSet};
use cluster_engine::call::Status;
use cluster_engine::quorum::Witness;
use cluster_engine::replica::Stored;
use cluster_engine::state::{Answer, ClusterState, Command, FormSpec, FormType, characteristics};
use cluster_engine::{ApplyMode, Engine, Event, Guid, Millis, NodeId, NotDone, Notice, Siblings, Time};

use self::agenda::Agenda;
use self::facts::Fact;
use self::happenings::Happening;
use self::hosted::{Host, HostedCall};
use crate::device::{DISK_TYPE, Device, SHARE_TYPE, Terms};
use crate::dice::Dice;
use crate::machine::{Behaviour, Machine, Report};
use crate::sabotage::Sabotage;

/// The world's time at the start: noon of some day, so that hours mean something.
pub const START: Time = Time(1_700_000_000_000 - 1_700_000_000_000 % 86_400_000 + 43_200_000);

/// How the links and disks behave. All chances in per mille, all times in ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Weather {
    /// A message is lost.
    pub loss: u64,
    /// A message comes twice.
    pub duplication: u64,
    /// The least delay of a message.
    pub delay_min: u64,
    /// The greatest; messages overtake each other within it.
    pub delay_max: u64,
    /// The least time until a write is durable.
    pub disk_min: u64,
    /// The greatest.
    pub disk_max: u64,
}

impl Weather {
    /// A quiet local network and a good disk.
    pub const CALM: Weather = Weather { loss: 0, duplication: 0, delay_min: 1, delay_max: 1, disk_min: 1, disk_max: 1 };
}

/// Whether simulated nodes compute their states independently. The course of a simulation is the same either way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Replicas {
    /// Every node applies every entry itself and produces updates, as a real one does. After each entry the states are
    /// validated and compared.
    #[default]
    Independent,
    /// One node applies an entry and the others reuse the result. For experiments and large clusters: it is faster, but
    /// finds no nondeterminism, corrupt state or missing notification in the engine.
    Shared,
}

/// Something that the outside can see, in order: for traces, golden logs and checks.
#[derive(Clone, Debug, PartialEq)]
pub enum Seen {
    /// An engine's notice.
    Notice { node: NodeId, notice: Arc<Notice> },
    /// A client was answered.
    Reply { node: NodeId, ticket: u64, result: Result<Answer, NotDone> },
    /// A client may read.
    Read { node: NodeId, ticket: u64, is_current: bool },
    /// Something was done to the world.
    Act(String),
}

/// The world.
pub struct World {
    /// World time.
    pub now: Time,
    /// Machines by node id.
    pub machines: VecMap<NodeId, Machine>,
    /// Links that are cut, one way each.
    pub cuts: VecSet<(NodeId, NodeId)>,
    /// Links of one network that are cut, one way each.
    pub link_cuts: VecSet<(NodeId, NodeId, Guid)>,
    /// Networks by which new machines are wired.
    networks: u32,
    /// Quorum devices, by their resources.
    pub devices: VecMap<Guid, Device>,
    /// Machines that cannot reach any quorum device.
    pub storage_cuts: VecSet<NodeId>,
    /// Links and disks.
    pub weather: Weather,
    /// What resources do when called.
    pub behaviours: VecMap<Guid, Behaviour>,
    /// The behaviour of resources not listed above.
    pub ordinary: Behaviour,
    /// Externally hosted resources.
    pub hosted: VecSet<Guid>,
    /// What was seen since somebody last took it.
    pub seen: Vec<Seen>,
    /// How much was taken before.
    pub taken: usize,
    /// Steps of engines so far.
    pub steps: u64,
    /// Whose engine made the last one.
    pub stepped: NodeId,
    /// Facts for the invariants that cannot be seen in the world any more when a step is over; taken with `seen`.
    pub facts: Vec<Fact>,
    /// How many of them were taken before.
    pub facts_taken: usize,
    /// Incremented whenever something starts or stops on any machine.
    pub runs_changed: u64,
    /// How many times quorum was forced on any node.
    pub forced: u64,
    /// Whenever a service starts, the clock of its machine may be years off.
    pub wrong_clocks: bool,
    /// The cluster is built; sabotage that would break setup now applies.
    pub has_begun: bool,
    /// The only fault is machines dying one by one.
    pub one_by_one: bool,
    /// Rules disabled to test the simulator.
    pub sabotage: Sabotage,
    apply_mode: ApplyMode,
    seed: u64,
    dice: Dice,
    /// Of their own, so that quorum devices do not change the throws of wires and disks.
    device_dice: Dice,
    contests_begun: u64,
    hostings_begun: u64,
    rejoins_begun: u64,
    queue: Agenda,
    next_ticket: u64,
    next_guid: u128,
    next_incarnation: u64,
    wakes: VecMap<NodeId, Time>,
    host: Option<Box<dyn Host>>,
    hosted_calls: Vec<HostedCall>,
    attends_at: Option<Time>,
}

/// The id with this number.
#[must_use]
pub const fn guid_number(number: u128) -> Guid {
    Guid(0x6b1a_0c3e_0000_4000_8000_0000_0000_0000 | number)
}

/// Resource types of simulated clusters.
pub const TYPES: [&str; 3] = ["Simulated", DISK_TYPE, SHARE_TYPE];

fn type_row(name: &str) -> FormType {
    let [name, display_name, dll_name] = [name, name, "simulated.dll"].map(str::to_owned);
    let characteristics = if name == TYPES[0] { 0 } else { characteristics::QUORUM };
    FormType { name, display_name, dll_name, looks_alive_ms: 5_000, is_alive_ms: 60_000, characteristics }
}

/// Heartbeats of simulated clusters: 250 ms x 4.
pub const HEARTBEAT: [(&str, u32); 2] = [("SameSubnetDelay", 250), ("SameSubnetThreshold", 4)];

impl World {
    fn empty(seed: u64, sabotage: Sabotage, apply_mode: ApplyMode) -> World {
        World {
            now: START,
            machines: VecMap::new(),
            cuts: VecSet::new(),
            link_cuts: VecSet::new(),
            networks: 1,
            devices: VecMap::new(),
            storage_cuts: VecSet::new(),
            weather: Weather::CALM,
            behaviours: VecMap::new(),
            ordinary: Behaviour { online_ms: 5, offline_ms: 5, ..Behaviour::default() },
            hosted: VecSet::new(),
            seen: Vec::new(),
            taken: 0,
            steps: 0,
            stepped: NodeId(0),
            facts: Vec::new(),
            facts_taken: 0,
            runs_changed: 0,
            forced: 0,
            wrong_clocks: false,
            has_begun: false,
            one_by_one: false,
            sabotage,
            apply_mode,
            seed,
            dice: Dice::new(seed),
            device_dice: Dice::new(seed ^ 0xD15C),
            contests_begun: 0,
            hostings_begun: 0,
            rejoins_begun: 0,
            queue: Agenda::default(),
            next_ticket: 1,
            next_guid: 1,
            next_incarnation: 1,
            wakes: VecMap::new(),
            host: None,
            hosted_calls: Vec::new(),
            attends_at: None,
        }
    }

    /// A cluster of one node, `n1`, that has just formed.
    #[must_use]
    pub fn form(seed: u64, sabotage: impl Into<Sabotage>) -> World {
        World::form_wired(seed, sabotage, 1, Replicas::Independent)
    }

    /// The same, with this many networks connecting all machines.
    #[must_use]
    pub fn form_wired(seed: u64, sabotage: impl Into<Sabotage>, networks: u32, replicas: Replicas) -> World {
        let apply_mode = match replicas {
            Replicas::Independent => ApplyMode::Traced,
            Replicas::Shared => ApplyMode::Shared(Siblings::default()),
        };
        let mut world = World::empty(seed, sabotage.into(), apply_mode);
        world.networks = networks;
        let spec = FormSpec {
            cluster_name: "WOLFDEN".to_owned(),
            cluster_id: world.guid(),
            node_name: "n1".to_owned(),
            address: "n1".to_owned(),
            group_ids: [world.guid(), world.guid()],
            core: None,
            types: TYPES.iter().map(|name| type_row(name)).collect(),
            properties: HEARTBEAT.iter().map(|(n, v)| ((*n).to_owned(), *v)).collect(),
            at: START,
        };
        let state = spec.state();
        let node = state.nodes.values().next().expect("a new cluster has one node");
        let machine = world.new_machine(node.id, "n1", node.voter, spec.stored());
        let id = machine.id;
        world.machines.insert(id, machine);
        world.start(id);
        world
    }

    /// Whether its nodes run as [`Replicas::Shared`].
    #[must_use]
    pub fn shares_state(&self) -> bool {
        matches!(self.apply_mode, ApplyMode::Shared(_))
    }

    /// A new id for a group or resource; counts up, so that logs are readable.
    pub fn guid(&mut self) -> Guid {
        let number = self.next_guid;
        self.next_guid += 1;
        guid_number(number)
    }

    // ---- things people do ----

    /// Adds a machine and joins it through the leader. Returns its id.
    ///
    /// # Errors
    /// The cluster's refusal.
    pub fn join(&mut self, name: &str) -> Result<NodeId, NotDone> {
        let command = Command::AddNode { name: name.to_owned(), address: name.to_owned() };
        let Answer::Node { node, voter } = self.ask(command)? else { unreachable!("AddNode answers with a node") };
        let mut machine = self.new_machine(node, name, voter, Stored::empty());
        machine.lineage = self.newest_lineage();
        self.machines.insert(node, machine);
        self.start(node);
        Ok(node)
    }

    /// Cuts or repairs a link, both ways.
    pub fn cut(&mut self, a: NodeId, b: NodeId, cut: bool) {
        for wire in [(a, b), (b, a)] {
            if cut {
                self.cuts.insert(wire);
            } else {
                self.cuts.remove(&wire);
            }
        }
    }

    /// Cuts or repairs a link of one network, both ways.
    pub fn cut_link(&mut self, a: NodeId, b: NodeId, network: Guid, cut: bool) {
        for link in [(a, b, network), (b, a, network)] {
            if cut {
                self.link_cuts.insert(link);
            } else {
                self.link_cuts.remove(&link);
            }
        }
    }

    /// Repairs all links.
    pub fn mend_wires(&mut self) {
        self.cuts.clear();
        self.link_cuts.clear();
    }

    /// Does a message get through that takes this network? Without one it takes the first.
    fn is_wired(&self, from: NodeId, to: NodeId, way: Option<Guid>) -> bool {
        let is_cut = |way: Guid| self.link_cuts.contains(&(from, to, way));
        !self.cuts.contains(&(from, to))
            && (self.link_cuts.is_empty() || !way.or_else(|| self.network(0)).is_some_and(is_cut))
    }

    /// The id of the cluster's network at this index.
    #[must_use]
    pub fn network(&self, place: usize) -> Option<Guid> {
        self.newest_state()?.config.networks.get(place).map(|network| network.id)
    }

    /// Do two machines hear each other, on some network?
    #[must_use]
    pub fn is_connected(&self, a: NodeId, b: NodeId) -> bool {
        let hear = |way| self.is_wired(a, b, way) && self.is_wired(b, a, way);
        let count = || self.newest_state().map_or(0, |state| state.config.networks.len());
        hear(None) || (0..count()).any(|place| hear(self.network(place)))
    }

    /// Do all machines hear each other?
    #[must_use]
    pub fn is_whole(&self) -> bool {
        let pairs = self.link_cuts.iter().map(|(a, b, _)| (*a, *b));
        self.cuts.is_empty() && pairs.into_iter().all(|(a, b)| self.is_connected(a, b))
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
    pub fn add_device(&mut self, resource: Guid, kind: Witness, terms: Terms) {
        self.devices.insert(resource, Device::new(kind, terms));
    }

    /// A resource fails by itself (IsAlive). True when it was running.
    pub fn fail_resource(&mut self, resource: Guid) -> bool {
        let Some(id) =
            self.machines.iter().find(|(_, m)| m.instances.get(&resource).is_some_and(|i| i.runs)).map(|(id, _)| *id)
        else {
            return false;
        };
        let machine = &self.machines[&id];
        let Some(generation) =
            machine.engine.as_ref().and_then(|e| e.state().resources.get(&resource)).map(|r| r.generation)
        else {
            return false;
        };
        let status = Status::Failed(cluster_engine::call::Cause::IsAlive);
        let report = Report { at: self.now, resource, generation, status, is_stray: false };
        let incarnation = machine.incarnation;
        self.later(self.now, Happening::Reported { node: id, incarnation, report });
        true
    }

    /// A client of a node asks for a change. Returns the ticket that the reply will carry.
    pub fn submit(&mut self, id: NodeId, command: Command) -> u64 {
        self.client_asks(id, |ticket| Event::Client { ticket, command })
    }

    /// A node's client requests an up-to-date read. Returns the ticket that the answer will carry.
    pub fn read(&mut self, id: NodeId) -> u64 {
        self.client_asks(id, |ticket| Event::Read { ticket })
    }

    fn client_asks(&mut self, id: NodeId, event: impl FnOnce(u64) -> Event) -> u64 {
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        if let Some(incarnation) = self.machines.get(&id).filter(|m| m.is_awake()).map(|m| m.incarnation) {
            self.facts.push(Fact::Asked { node: id, incarnation, ticket });
            self.step(id, event(ticket));
        }
        ticket
    }

    /// Asks for a change at a node that answers and waits for the reply.
    ///
    /// # Errors
    /// What it was refused with, or that no node answers.
    pub fn ask(&mut self, command: Command) -> Result<Answer, NotDone> {
        let nobody = || NotDone::unknown("No node answers.");
        let node = self.spokesman().ok_or_else(nobody)?;
        let ticket = self.submit(node, command);
        let limit = self.now + Millis(30_000);
        let mut looked = 0;
        loop {
            while let Some(seen) = self.seen.get(looked) {
                looked += 1;
                if let Seen::Reply { ticket: t, result, .. } = seen
                    && *t == ticket
                {
                    return result.clone();
                }
            }
            if self.now > limit || !self.advance() {
                return Err(nobody());
            }
        }
    }

    /// A node that is awake and has not been evicted, in quorum if there is one.
    #[must_use]
    pub fn spokesman(&self) -> Option<NodeId> {
        let is_evicted = |m: &Machine| self.state_of(m.id).is_some_and(|state| !state.nodes.contains_key(&m.id));
        let awake = || self.machines.values().filter(|m| m.is_awake() && !is_evicted(m));
        let is_quorate = |m: &&Machine| m.engine.as_ref().is_some_and(|e| e.is_quorate(m.clock(self.now)));
        awake().find(|m| is_quorate(m)).or_else(|| awake().next()).map(|m| m.id)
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

    /// Takes what was seen since the last time.
    pub fn take_seen(&mut self) -> Vec<Seen> {
        self.taken += self.seen.len();
        self.facts_taken += self.facts.len();
        self.facts.clear();
        std::mem::take(&mut self.seen)
    }

    // ---- time ----

    /// Processes the next event. False when none is left.
    pub fn advance(&mut self) -> bool {
        let Some((at, happening)) = self.queue.pop() else { return false };
        self.now = self.now.max(at);
        self.happen(happening);
        self.attend();
        true
    }

    /// When the next thing will happen.
    #[must_use]
    pub fn next_at(&self) -> Option<Time> {
        self.queue.next_at()
    }

    /// Lets everything happen up to a time.
    pub fn run_until(&mut self, until: Time, mut each: impl FnMut(&World)) {
        while self.next_at().is_some_and(|at| at <= until) {
            self.advance();
            each(self);
        }
        self.now = self.now.max(until);
    }
}
