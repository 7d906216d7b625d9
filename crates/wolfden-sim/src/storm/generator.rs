//! Picks a storm's next random action.
//!
//! A *storm* is a randomized test that is generated from a seed. An *action* injects or repairs
//! faults, or sends client requests.

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{DrainMode, Failback, Guid, Millis, NodeId, Operation, Witness};
use wolfden_engine::quorum::{HYBRID_SIZE, LEGACY_SIZE, Model};
use wolfden_engine::state::properties::common;
use wolfden_engine::state::{Node, NodeState};

use super::SITES;
use super::action::Action;
use super::kind::Kind;
use super::settings::Settings;
use crate::fault::ServiceFault::{
    ForceQuorum, FreezeService, KillService, PreventQuorum, Start, Stop, Thaw,
};
use crate::fault::{
    Behaviour, Call, DeviceFault, Fault, NetworkPart, ServiceFault, SiteFault, StoreFault,
};
use crate::rng::Rng;
use crate::world::World;

/// The longest delay between a quorum change and the fault that hits the quorum owner.
const MAX_OWNER_FAULT_DELAY_MS: u64 = 400;
/// In storms of the kind `reconfiguring`, the longest delay between a configuration change and the
/// next fault.
const MAX_RECONFIGURE_FAULT_DELAY_MS: u64 = 20;
/// The tick interval of simulated engines. Nodes that start a whole number of ticks apart tick in
/// step.
const TICK_MS: u64 = 25;

/// The share of actions that back up or restore a store, in storms with backups.
const BACKUPS_PER_MILLE: u64 = 150;

/// The objects that actions can target.
#[derive(Clone, Debug, Default)]
pub(super) struct Targets {
    pub(super) groups: Vec<Guid>,
    /// Each resource's id and original name.
    pub(super) resources: Vec<(Guid, String)>,
    pub(super) device: Option<Guid>,
}

/// Generates actions from its own random number generator.
#[derive(Clone, Debug)]
pub(super) struct ActionGenerator {
    rng: Rng,
    /// Decides whether a fault hits a whole machine.
    machine_rng: Rng,
    /// The quorum has just been changed: the next action is a fault of its owner.
    owner_fault_next: bool,
    /// The configuration has just been changed: the next action is a fault.
    fault_next: bool,
    /// The witness's files have just been copied: the next action moves the witness.
    witness_move_next: bool,
    /// Faults remaining in the current episode of [`Kind::SplitBrain`].
    faults_left: u64,
    /// The next action of that episode follows at once.
    is_burst: bool,
}

impl ActionGenerator {
    pub(super) fn new(rng: Rng) -> ActionGenerator {
        ActionGenerator {
            machine_rng: rng.clone().fork(),
            rng,
            owner_fault_next: false,
            fault_next: false,
            witness_move_next: false,
            faults_left: 0,
            is_burst: false,
        }
    }

    /// The delay until the next action.
    pub(super) fn next_delay_ms(&mut self, settings: &Settings) -> u64 {
        if self.fault_next {
            return self.rng.between(1, MAX_RECONFIGURE_FAULT_DELAY_MS);
        }

        let interval = if self.is_burst {
            MAX_OWNER_FAULT_DELAY_MS / 4 * settings.time_scale()
        } else if self.owner_fault_next {
            MAX_OWNER_FAULT_DELAY_MS / 2
        } else {
            settings.action_interval_ms
        };
        let delay = self.rng.between(1, interval * 2);
        if settings.rolling_crashes { delay.next_multiple_of(TICK_MS) } else { delay }
    }

    /// The next action; `None` when the random choice does not apply to this storm.
    pub(super) fn next_action(
        &mut self,
        settings: &Settings,
        world: &World,
        targets: &Targets,
    ) -> Option<Action> {
        let mut action = self.choose_action(settings, world, targets)?;

        // Extend some service faults to the whole machine. A frozen service is the harder case,
        // because its resources keep running. A crash is reported only if the machine survives.
        if let Action::Faults(faults) = &mut action
            && let [Fault::Service { kind: kind @ (KillService | FreezeService), .. }] =
                faults.as_mut_slice()
            && self.machine_rng.chance_permille(if *kind == KillService { 500 } else { 250 })
        {
            *kind = if *kind == KillService { ServiceFault::Kill } else { ServiceFault::Freeze };
        }
        Some(action)
    }

    /// Picks random targets, and then an action on them. The actions of special kinds of storm, and
    /// the follow-up to a configuration change, take precedence over the weighted choice at the
    /// end.
    fn choose_action(
        &mut self,
        settings: &Settings,
        world: &World,
        targets: &Targets,
    ) -> Option<Action> {
        let nodes: Vec<NodeId> = world.machines().keys().copied().collect();
        let node = self.rng.pick(&nodes).copied()?;
        let other = self.rng.pick(&nodes).copied()?;
        let group = self.rng.pick(&targets.groups).copied()?;
        let (resource, resource_name) = self.rng.pick(&targets.resources).cloned()?;

        if std::mem::take(&mut self.witness_move_next) {
            self.owner_fault_next = true;
            return Some(Action::Client(other, self.random_witness_move(world)?.into()));
        }
        if let Some(evicted) = world.next_evicted_machine()
            && self.rng.chance_permille(200)
        {
            return Some(Action::AddAgain(evicted));
        }
        if settings.networks > 1 && node != other && self.rng.chance_permille(700) {
            return self.next_network_action(settings, world, node, other);
        }
        if settings.kind == Kind::Stretched && self.rng.chance_permille(120) {
            return Some(self.random_site_action(node, other));
        }
        if settings.kind == Kind::SplitBrain {
            return self.next_split_action(settings, world, targets, node, other, group);
        }

        if settings.rolling_crashes {
            // Only one node may be down at a time, so wait for a node that is still stopping.
            let is_stopping = |node: &Node| node.state == NodeState::Up && node.leaving;
            if world.newest_state()?.nodes.values().any(is_stopping)
                && world.machines().values().all(|m| m.is_responsive())
            {
                return None;
            }
            return Some(self.restart_or_kill(settings, world, node));
        }

        if settings.kind == Kind::Administering && !self.fault_next && self.rng.chance_permille(600)
        {
            self.fault_next = self.rng.chance_permille(100);
            return Some(Action::Client(
                other,
                super::admin_commands::random_command(&mut self.rng, world.newest_state()?),
            ));
        }

        if std::mem::take(&mut self.owner_fault_next) {
            return self.random_owner_fault(settings, world, targets);
        }
        if std::mem::take(&mut self.fault_next) {
            return Some(match self.rng.between(0, 3) {
                0 if node != other => Fault::Link {
                    a: node_name(world, node),
                    b: node_name(world, other),
                    one_way: false,
                    cut: true,
                }
                .into(),
                1 => Action::Client(
                    other,
                    self.random_reconfiguration(settings, node, group, targets).into(),
                ),
                _ => node_fault(world, KillService, node),
            });
        }

        if settings.kind == Kind::Reconfiguring && self.rng.chance_permille(150) {
            self.fault_next = self.rng.chance_permille(600);
            return Some(Action::Client(
                other,
                self.random_reconfiguration(settings, node, group, targets).into(),
            ));
        }

        if settings.backups && self.rng.chance_permille(BACKUPS_PER_MILLE) {
            let fault = if self.rng.chance_permille(600) {
                StoreFault::BackUp
            } else {
                StoreFault::RollBack
            };
            return Some(Fault::Store { node: node_name(world, node), fault }.into());
        }

        let is_running = world.machines().get(&node).is_some_and(|m| m.engine.is_some());
        let may_cut = settings.cuts && node != other;

        // The width of each range is its weight. A choice that does not apply to this storm falls
        // through to client reads or writes.
        match self.rng.between(0, 119) {
            0..=9 if settings.kills && is_running => Some(node_fault(world, KillService, node)),
            10..=14 if !is_running && world.output().force_count > 0 => {
                Some(node_fault(world, PreventQuorum, node))
            }
            10..=24 if !is_running => Some(node_fault(world, Start, node)),
            25..=29 if settings.freezes => Some(node_fault(world, FreezeService, node)),
            30..=39 => Some(node_fault(world, Thaw, node)),
            40..=41 if may_cut && settings.cables => {
                Some(Fault::Cables { node: node_name(world, node), cut: true }.into())
            }
            42..=47 if world.is_unplugged(node) => {
                Some(Fault::Cables { node: node_name(world, node), cut: false }.into())
            }
            40..=47 if may_cut => Some(
                Fault::Link {
                    a: node_name(world, node),
                    b: node_name(world, other),
                    one_way: self.rng.chance_permille(300),
                    cut: true,
                }
                .into(),
            ),
            48..=56 if self.rng.chance_permille(300) => Some(Fault::RepairLinks.into()),
            48..=56 => restore_link(world, node, other),
            57..=61 if settings.failures => {
                let behaviours =
                    [Behaviour::Works].into_iter().chain(self.random_behaviours(settings));
                let set = |behaviour| Fault::SetBehaviour {
                    resource: resource_name.clone(),
                    behaviour,
                    nodes: Vec::new(),
                };
                Some(Action::Faults(behaviours.map(set).collect()))
            }
            62..=66 if settings.failures => Some(Fault::Fail(resource_name).into()),
            67..=69 if settings.kills => Some(node_fault(world, Stop, node)),
            70..=79 => {
                Some(Action::Client(other, self.random_command(group, resource, node).into()))
            }
            80..=84 if settings.storage_faults || settings.wipes => {
                targets.device.map(|_| self.random_storage_fault(settings, world, node))
            }
            85..=87 if settings.disk_faults => Some(self.random_disk_fault(world, node)),
            88..=90 if settings.quorum_changes => {
                self.owner_fault_next = true;
                Some(Action::Client(
                    other,
                    self.random_quorum_change(settings, node, targets).into(),
                ))
            }
            91..=93 if settings.false_reports => Some(
                Fault::KillNodeMonitor {
                    node: node_name(world, node),
                    is_core: self.rng.chance_permille(300),
                }
                .into(),
            ),
            // Forcing beside a side that has quorum is a mistake, which is made less often.
            choice @ 94..=97
                if settings.forced_quorum && (choice >= 96 || world.quorate_state().is_none()) =>
            {
                let node = node_name(world, node);
                Some(Action::Faults(vec![
                    Fault::of_node(KillService, &node),
                    Fault::of_node(ForceQuorum, &node),
                ]))
            }
            108..=110 if settings.quorum_changes => {
                self.witness_move_next = true;
                Some(Action::CopyWitness)
            }
            100..=104 if settings.kind == Kind::ClusterStops => {
                Some(Action::Client(other, Operation::StopCluster.into()))
            }
            105..=107 if settings.evictions && is_complete(world) => {
                Some(Action::Client(other, Operation::EvictNode { node: node.into() }.into()))
            }
            98..=99 if !targets.groups.is_empty() => {
                Some(Action::Client(other, Operation::ClearQuarantine { node: node.into() }.into()))
            }
            _ => Some(self.random_reads_or_writes(settings, node)),
        }
    }

    /// Cuts or restores the link between the sites, or changes which nodes are neighbours.
    fn random_site_action(&mut self, node: NodeId, client: NodeId) -> Action {
        let site = SITES[usize::from(self.rng.chance_permille(500))];
        let (object, name, value) = match self.rng.between(0, 9) {
            0..=3 => {
                return Fault::Site {
                    site: site.to_owned(),
                    fault: SiteFault::Cut { other: None, cut: true },
                }
                .into();
            }
            4..=7 => return Fault::RepairLinks.into(),
            8 => (Object::Node(node), common::node::FAULT_DOMAIN_ID, Value::sz(site)),
            _ => {
                let threshold = if self.rng.chance_permille(600) { 4 } else { 12 };
                (Object::Cluster, common::cluster::SAME_SUBNET_THRESHOLD, Value::dword(threshold))
            }
        };
        let values = vec![(name.to_owned(), Some(value))];
        Action::Client(client, Operation::SetProperties { object, values }.into())
    }

    /// Runs episodes: everything is repaired and settles; then the network splits and the host of
    /// the witness stalls.
    fn next_split_action(
        &mut self,
        settings: &Settings,
        world: &World,
        targets: &Targets,
        node: NodeId,
        other: NodeId,
        group: Guid,
    ) -> Option<Action> {
        let host = world.machines().values().find(|m| m.hosted_witness.is_some()).map(|m| m.id);
        if self.faults_left == 0 {
            // Between episodes, repair one fault per action. Start the next episode when all nodes
            // are up and the witness has a host.
            let up = world.newest_state()?.up_nodes();
            self.is_burst = false;

            let unresponsive = world.machines().values().find(|m| !m.is_responsive());
            let action = if !world.faults().links.is_empty() {
                Fault::RepairLinks.into()
            } else if let Some(machine) = unresponsive {
                node_fault(world, if machine.frozen { Thaw } else { Start }, machine.id)
            } else if let Some(cut) = world.faults().storage.first() {
                cut_storage(world, *cut, false)
            } else if host.is_none() || up.len() < world.machines().len() {
                Action::Write(node, 1)
            } else {
                self.faults_left = self.rng.between(4, 16);
                self.is_burst = true;
                let move_group = Operation::MoveGroup {
                    group: group.into(),
                    to: Some(node.into()),
                    options: Default::default(),
                };
                Action::Client(other, move_group.into())
            };
            return Some(action);
        }

        self.faults_left -= 1;
        let host = host.unwrap_or(node);
        let was_burst = self.is_burst;
        self.is_burst = world.faults().links.is_empty() || self.rng.chance_permille(400);

        if world.faults().links.is_empty() && was_burst {
            // One bit for each node. All zeros and all ones are excluded, so neither side is empty.
            let mask = self.rng.between(1, (1 << world.machines().len()) - 2);
            let members =
                |bit| world.machines().values().filter(move |m| (mask >> (m.id.0 - 1)) & 1 == bit);
            let sides = [1, 0]
                .map(|bit| members(bit).map(|machine| machine.name.clone()).collect())
                .to_vec();
            return Some(Fault::Partition { sides }.into());
        }

        Some(match self.rng.between(0, 15) {
            0 | 1 => node_fault(world, FreezeService, host),
            2..=4 => node_fault(
                world,
                Thaw,
                world.machines().values().find(|m| m.frozen).map_or(node, |m| m.id),
            ),
            5 | 6 => cut_storage(world, host, true),
            7 | 8 => {
                cut_storage(world, world.faults().storage.first().copied().unwrap_or(node), false)
            }
            9 => node_fault(
                world,
                KillService,
                if self.rng.chance_permille(600) { host } else { node },
            ),
            10 => node_fault(
                world,
                Start,
                world.machines().values().find(|m| m.engine.is_none()).map_or(node, |m| m.id),
            ),
            11 | 12 => restore_link(world, node, other)?,
            13 if targets.device.is_none() => return None,
            13 => device_fault(DeviceFault::Slow(Millis(
                *self.rng.pick(&[0, 0, 80, 400, 900])? * settings.time_scale(),
            ))),
            14 => Action::Client(host, self.random_quorum_change(settings, node, targets).into()),
            _ if settings.disk_faults => Action::Client(
                host,
                self.random_reconfiguration(settings, node, group, targets).into(),
            ),
            _ => Action::Write(node, 2),
        })
    }

    /// Cuts links of one network at a time, then repairs them all together.
    fn next_network_action(
        &mut self,
        settings: &Settings,
        world: &World,
        a: NodeId,
        b: NodeId,
    ) -> Option<Action> {
        let networks =
            world.newest_state().map(|state| state.config.networks.as_slice()).unwrap_or_default();
        let network = match world.faults().network_links.first() {
            None => {
                let index = self.rng.between(0, u64::from(settings.networks.saturating_sub(1)));
                networks.get(usize::try_from(index).ok()?)?
            }
            Some((_, _, cut)) => match networks.iter().find(|network| network.id == *cut) {
                Some(network) if self.rng.chance_permille(750) => network,
                _ => return Some(Fault::RepairLinks.into()),
            },
        };

        let part = NetworkPart::Link(node_name(world, a), node_name(world, b));
        Some(Fault::Network { network: network.name.clone(), part, cut: true }.into())
    }

    /// Starts a stopped node if there is one; otherwise kills or stops one, usually the leader.
    fn restart_or_kill(&mut self, settings: &Settings, world: &World, fallback: NodeId) -> Action {
        let prefers_leader = self.rng.chance_permille(700);
        if let Some(machine) = world.machines().values().find(|m| m.engine.is_none()) {
            return node_fault(world, Start, machine.id);
        }

        let victim = world
            .machines()
            .values()
            .find(|m| prefers_leader && m.is_leader())
            .map_or(fallback, |m| m.id);
        let is_graceful = settings.kind == Kind::WitnessSurvival && self.rng.chance_permille(300);
        node_fault(world, if is_graceful { Stop } else { KillService }, victim)
    }

    fn random_reads_or_writes(&mut self, settings: &Settings, node: NodeId) -> Action {
        let count = self.rng.between(1, 8);
        if self.rng.chance_permille(settings.reads_per_mille) {
            Action::Read(node, count)
        } else {
            Action::Write(node, count)
        }
    }

    /// A fault of the node that owns the quorum resource, or of the leader.
    fn random_owner_fault(
        &mut self,
        settings: &Settings,
        world: &World,
        targets: &Targets,
    ) -> Option<Action> {
        let owner = world.newest_state().and_then(|s| s.quorum_owner());
        let leader = world.machines().values().find(|m| m.is_leader()).map(|m| m.id);
        let victim =
            if self.rng.chance_permille(700) { owner.or(leader) } else { leader.or(owner) }?;
        Some(match self.rng.between(0, 4) {
            0 | 1 if settings.kills => node_fault(world, KillService, victim),
            2 if settings.freezes => node_fault(world, FreezeService, victim),
            3 if targets.device.is_none() => return None,
            3 => device_fault(DeviceFault::LosesReservation),
            _ => cut_storage(world, victim, true),
        })
    }

    fn random_storage_fault(&mut self, settings: &Settings, world: &World, node: NodeId) -> Action {
        device_fault(match self.rng.between(0, 11) {
            0 | 1 if settings.storage_faults => return cut_storage(world, node, true),
            2 | 3 => return cut_storage(world, node, false),
            4 | 9 | 10 if settings.storage_faults => DeviceFault::LosesReservation,
            5 if settings.storage_faults => DeviceFault::Slow(Millis(self.rng.between(0, 80))),
            6 if settings.storage_faults => DeviceFault::Full(self.rng.chance_permille(500)),
            7 if settings.storage_faults => DeviceFault::Broken(self.rng.chance_permille(400)),
            8 if settings.wipes => DeviceFault::LosesData,
            _ => DeviceFault::Broken(false),
        })
    }

    fn random_disk_fault(&mut self, world: &World, node: NodeId) -> Action {
        let fails = world.machines().get(&node).is_some_and(|m| m.disk_fails);
        let fault = match self.rng.between(0, 3) {
            _ if fails => StoreFault::Broken(false),
            0 => StoreFault::Broken(true),
            1 => StoreFault::Slow(Millis(0)),
            _ => StoreFault::Slow(Millis(self.rng.between(10, 200))),
        };
        Fault::Store { node: node_name(world, node), fault }.into()
    }

    /// A change of the votes, or of a timeout on which leases and fencing depend.
    fn random_reconfiguration(
        &mut self,
        settings: &Settings,
        node: NodeId,
        group: Guid,
        targets: &Targets,
    ) -> Operation {
        let (object, name, values): (_, _, &[u32]) = match self.rng.between(0, 5) {
            0..=2 => (Object::Cluster, common::cluster::SAME_SUBNET_THRESHOLD, &[4, 4, 6, 20]),
            3 => (Object::Group(group), common::group::RESILIENCY_PERIOD, &[0, 1, 6]),
            _ => return self.random_quorum_change(settings, node, targets),
        };
        let value = self.rng.pick(values).copied().map(Value::dword);
        Operation::SetProperties { object, values: vec![(name.to_owned(), value)] }
    }

    /// A change of the quorum: the same device under another model, no device, or a node's weight.
    fn random_quorum_change(
        &mut self,
        settings: &Settings,
        node: NodeId,
        targets: &Targets,
    ) -> Operation {
        let kind = settings.model.witness().unwrap_or(Witness::Disk);
        // The size selects the quorum model: 0 is node majority, `LEGACY_SIZE` is the disk alone,
        // and `HYBRID_SIZE` is nodes and a witness.
        let (resource, size) = match self.rng.between(0, 3) {
            0 => (None, 0),
            1 if kind == Witness::Disk => (targets.device, LEGACY_SIZE),
            2 if settings.model != Model::DiskOnly => {
                let weight = u32::from(self.rng.chance_permille(500));
                let value = Value::dword(weight);
                let values = vec![(common::node::NODE_WEIGHT.to_owned(), Some(value))];
                return Operation::SetProperties { object: Object::Node(node), values };
            }
            _ => (targets.device, HYBRID_SIZE),
        };

        Operation::SetQuorum {
            resource: resource.map(Into::into),
            kind: Some(kind),
            size,
            path: String::new(),
        }
    }

    /// Gives the witness another folder, or another share or disk. It may have been there before.
    fn random_witness_move(&mut self, world: &World) -> Option<Operation> {
        let quorum = &world.newest_state()?.quorum;
        let witness = quorum.witness.as_ref()?;
        let path = format!("Place{}", self.rng.between(1, 4));
        if self.rng.chance_permille(500) {
            let size = if quorum.model == Model::DiskOnly { LEGACY_SIZE } else { HYBRID_SIZE };
            let resource = Some(witness.resource.into());
            return Some(Operation::SetQuorum { resource, kind: Some(witness.kind), size, path });
        }

        let name = if witness.kind == Witness::Disk { "DiskPath" } else { "SharePath" };
        let values = vec![(name.to_owned(), Some(Value::sz(&path)))];
        Some(Operation::SetPrivate { object: Object::Resource(witness.resource), values })
    }

    fn random_behaviours(&mut self, settings: &Settings) -> Vec<Behaviour> {
        vec![match self.rng.between(0, if settings.false_reports { 11 } else { 7 }) {
            0 => Behaviour::Fails(Call::Online, 2),
            1 => Behaviour::Fails(Call::Offline, 1),
            2 => Behaviour::Hangs(Call::Online),
            3 => Behaviour::Hangs(Call::Offline),
            4 => {
                let slow = |call| Behaviour::Takes(call, Millis(self.rng.between(5, 900)));
                return [Call::Online, Call::Offline].map(slow).to_vec();
            }
            5 => Behaviour::HangsInTerminate,
            6 => Behaviour::Fails(Call::Online, 9),
            8 => Behaviour::LiesOnline,
            9 => Behaviour::ReportsLate(Millis(self.rng.between(100, 2_000))),
            10 => Behaviour::ReportsTwice,
            11 => Behaviour::CannotOpen,
            _ => return Vec::new(),
        }]
    }

    /// Generates a routine operation: moves `group`, takes `group` or `resource` offline or online,
    /// or pauses or resumes `node`.
    fn random_command(&mut self, group: Guid, resource: Guid, node: NodeId) -> Operation {
        match self.rng.between(0, 8) {
            0 => Operation::MoveGroup {
                group: group.into(),
                to: Some(node.into()),
                options: Default::default(),
            },
            1 | 2 => {
                Operation::MoveGroup { group: group.into(), to: None, options: Default::default() }
            }
            3 => Operation::OfflineGroup { group: group.into(), options: Default::default() },
            4 => Operation::OnlineGroup {
                group: group.into(),
                node: None,
                options: Default::default(),
            },
            5 => Operation::OfflineResource {
                resource: resource.into(),
                force: self.rng.chance_permille(300),
                options: Default::default(),
            },
            6 => {
                Operation::OnlineResource { resource: resource.into(), options: Default::default() }
            }
            7 => Operation::PauseNode {
                node: node.into(),
                drain: DrainMode::from_switches(self.rng.chance_permille(500), false),
                target: None,
            },
            _ => Operation::ResumeNode { node: node.into(), failback: Failback::Immediate },
        }
    }
}

/// Whether no machine has been evicted without being added again.
fn is_complete(world: &World) -> bool {
    world.quorate_state().is_some_and(|state| state.nodes.len() == world.machines().len())
}

/// The node's name, or an empty string if the node no longer has a machine.
fn node_name(world: &World, node: NodeId) -> String {
    world.machines().get(&node).map(|machine| machine.name.clone()).unwrap_or_default()
}

fn node_fault(world: &World, kind: ServiceFault, node: NodeId) -> Action {
    Fault::of_node(kind, &node_name(world, node)).into()
}

fn restore_link(world: &World, a: NodeId, b: NodeId) -> Option<Action> {
    (a != b).then(|| Fault::of_link(&node_name(world, a), &node_name(world, b), false).into())
}

/// The action that cuts the node's storage path or, if `cut` is false, restores the path.
fn cut_storage(world: &World, node: NodeId, cut: bool) -> Action {
    Fault::Storage { nodes: vec![node_name(world, node)], cut }.into()
}

fn device_fault(fault: DeviceFault) -> Action {
    Fault::Device { device: super::WITNESS.to_owned(), fault }.into()
}
