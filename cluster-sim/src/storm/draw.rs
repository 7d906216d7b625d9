//! Picks a storm's next random action.

use cluster_engine::call::MonitorKey;
use cluster_engine::quorum::{HYBRID_SIZE, LEGACY_SIZE, Model, Witness};
use cluster_engine::state::{Command, Failback, Node, NodeState, Object};
use cluster_engine::{Guid, NodeId};

use super::act::Act;
use super::kind::Kind;
use super::settings::Settings;
use crate::dice::Dice;
use crate::machine::Behaviour;
use crate::world::World;

/// After a change of the quorum, its owner is struck within so many ms.
const STRIKE_WITHIN: u64 = 400;
/// In storms of the kind `reconfiguring`, a fault follows a change of the configuration within so many ms.
const FAULT_WITHIN: u64 = 20;
/// A tick of engines in simulated clusters, ms: nodes that start whole ticks apart tick in step.
const TICK: u64 = 25;

/// Where stores are backed up, so many acts of 1000 have to do with that.
const BACKUPS: u64 = 150;

/// What there is to act on.
#[derive(Clone, Debug, Default)]
pub(super) struct Cast {
    pub(super) groups: Vec<Guid>,
    pub(super) resources: Vec<Guid>,
    pub(super) device: Option<Guid>,
}

/// Draws acts from dice of its own.
#[derive(Clone, Debug)]
pub(super) struct Drawing {
    dice: Dice,
    /// The quorum has just been changed: the next act strikes its owner.
    strikes_next: bool,
    /// The configuration has just been changed: the next act is a fault.
    faults_next: bool,
    has_forced: bool,
    /// Of the present episode of [`Kind::Splitting`].
    faults_left: u64,
    /// The next act of that episode follows at once.
    is_burst: bool,
}

impl Drawing {
    pub(super) fn new(dice: Dice) -> Drawing {
        Drawing { dice, strikes_next: false, faults_next: false, has_forced: false, faults_left: 0, is_burst: false }
    }

    /// How long until the next act, ms.
    pub(super) fn wait(&mut self, settings: &Settings) -> u64 {
        if self.faults_next {
            return self.dice.between(1, FAULT_WITHIN);
        }
        let pace = match (self.is_burst, self.strikes_next) {
            (true, _) => STRIKE_WITHIN / 4 * settings.scale(),
            (false, true) => STRIKE_WITHIN / 2,
            (false, false) => settings.pace,
        };
        let wait = self.dice.between(1, pace * 2);
        if settings.one_by_one { wait.next_multiple_of(TICK) } else { wait }
    }

    /// The next act; none when what was drawn is not part of this storm.
    pub(super) fn act(&mut self, settings: &Settings, world: &World, cast: &Cast) -> Option<Act> {
        let nodes: Vec<NodeId> = world.machines.keys().copied().collect();
        let node = self.dice.pick(&nodes).copied()?;
        let other = self.dice.pick(&nodes).copied()?;
        let group = self.dice.pick(&cast.groups).copied()?;
        let resource = self.dice.pick(&cast.resources).copied()?;
        if settings.networks > 1 && node != other && self.dice.chance(700) {
            return Some(self.link(settings, world, node, other));
        }
        if settings.kind == Kind::Splitting {
            return self.split(settings, world, cast, (node, other), group);
        }
        if settings.one_by_one {
            let is_stopping = |node: &Node| node.state == NodeState::Up && node.leaving;
            if world.newest_state()?.nodes.values().any(is_stopping) && world.machines.values().all(|m| m.is_awake()) {
                return None;
            }
            return Some(match one_by_one(world, node, self.dice.chance(700)) {
                Act::Kill(node) if settings.kind == Kind::Surviving && self.dice.chance(300) => Act::Stop(node),
                act => act,
            });
        }
        if settings.kind == Kind::Administering && !self.faults_next && self.dice.chance(600) {
            self.faults_next = self.dice.chance(100);
            return Some(Act::Client(other, super::administrator::command(&mut self.dice, world.newest_state()?)));
        }
        if std::mem::take(&mut self.strikes_next) {
            return self.strike_owner(settings, world, cast);
        }
        if std::mem::take(&mut self.faults_next) {
            return Some(match self.dice.between(0, 3) {
                0 if node != other => Act::Cut { a: node, b: other, one_way: false },
                1 => Act::Client(other, self.reconfigure(settings, node, group, cast)),
                _ => Act::Kill(node),
            });
        }
        if settings.kind == Kind::Reconfiguring && self.dice.chance(150) {
            self.faults_next = self.dice.chance(600);
            return Some(Act::Client(other, self.reconfigure(settings, node, group, cast)));
        }
        if settings.backups && self.dice.chance(BACKUPS) {
            return Some(if self.dice.chance(600) { Act::Backup(node) } else { Act::PutBack(node) });
        }
        let is_running = world.machines.get(&node).is_some_and(|m| m.engine.is_some());
        // Whoever forced quorum starts the others so that they can only join, and keeps the network whole.
        let may_cut = settings.cuts && !self.has_forced && node != other;
        match self.dice.between(0, 119) {
            0..=9 if settings.kills && is_running => Some(Act::Kill(node)),
            10..=24 if !is_running && self.has_forced => Some(Act::Prevent(node)),
            10..=24 if !is_running => Some(Act::Start(node)),
            25..=29 if settings.freezes => Some(Act::Freeze(node)),
            30..=39 => Some(Act::Thaw(node)),
            40..=47 if may_cut => Some(Act::Cut { a: node, b: other, one_way: self.dice.chance(300) }),
            48..=56 => Some(if self.dice.chance(300) { Act::MendAll } else { Act::Mend { a: node, b: other } }),
            57..=61 if settings.failures => Some(Act::Behave(resource, self.behaviour(settings, world.ordinary))),
            62..=66 if settings.failures => Some(Act::Fail(resource)),
            67..=69 if settings.kills => Some(Act::Stop(node)),
            70..=79 => Some(Act::Client(other, self.command(group, resource, node))),
            80..=84 if settings.storage || settings.wipes => self.storage(settings, node, cast),
            85..=87 if settings.disks => Some(self.disk(world, node)),
            88..=90 if settings.switches => {
                self.strikes_next = true;
                Some(Act::Client(other, self.switch(settings, node, cast)))
            }
            91..=93 if settings.lies => {
                let monitor = if self.dice.chance(300) { MonitorKey::Core } else { MonitorKey::Shared };
                Some(Act::CrashMonitor(node, monitor))
            }
            94..=97 if settings.forces && may_force(world) => {
                self.has_forced = true;
                Some(Act::Force(node))
            }
            100..=104 if settings.kind == Kind::Stopping => Some(Act::Client(other, Command::StopCluster)),
            98..=99 if !cast.groups.is_empty() => Some(Act::Client(other, Command::ClearQuarantine { node })),
            _ => Some(self.requests(settings, node)),
        }
    }

    /// Episodes: everything is mended and settles; then the network splits and the host of the witness stalls.
    fn split(
        &mut self,
        settings: &Settings,
        world: &World,
        cast: &Cast,
        pair: (NodeId, NodeId),
        group: Guid,
    ) -> Option<Act> {
        let (node, other) = pair;
        let host = world.machines.values().find(|m| m.hosting.is_some()).map(|m| m.id);
        if self.faults_left == 0 {
            let up = world.newest_state()?.up_nodes();
            self.is_burst = false;
            return Some(match (world.machines.values().find(|m| !m.is_awake()), world.storage_cuts.first()) {
                _ if !world.cuts.is_empty() => Act::MendAll,
                (Some(machine), _) if machine.frozen => Act::Thaw(machine.id),
                (Some(machine), _) => Act::Start(machine.id),
                (None, Some(cut)) => Act::CutStorage(*cut, false),
                (None, None) if host.is_none() || up.len() < world.machines.len() => Act::Write(node, 1),
                (None, None) => {
                    (self.faults_left, self.is_burst) = (self.dice.between(4, 16), true);
                    Act::Client(other, Command::MoveGroup { group, to: Some(node) })
                }
            });
        }
        self.faults_left -= 1;
        let host = host.unwrap_or(node);
        let was_burst = std::mem::replace(&mut self.is_burst, world.cuts.is_empty() || self.dice.chance(400));
        if world.cuts.is_empty() && was_burst {
            let side = self.dice.between(1, (1 << world.machines.len()) - 2);
            let (left, right) = world.machines.keys().partition(|id| (side >> (id.0 - 1)) & 1 == 1);
            return Some(Act::Partition(left, right));
        }
        Some(match self.dice.between(0, 15) {
            0 | 1 => Act::Freeze(host),
            2..=4 => Act::Thaw(world.machines.values().find(|m| m.frozen).map_or(node, |m| m.id)),
            5 | 6 => Act::CutStorage(host, true),
            7 | 8 => Act::CutStorage(world.storage_cuts.first().copied().unwrap_or(node), false),
            9 => Act::Kill(if self.dice.chance(600) { host } else { node }),
            10 => Act::Start(world.machines.values().find(|m| m.engine.is_none()).map_or(node, |m| m.id)),
            11 | 12 => Act::Mend { a: node, b: other },
            13 => Act::SlowDevice(cast.device?, *self.dice.pick(&[0, 0, 80, 400, 900])? * settings.scale()),
            14 => Act::Client(host, self.switch(settings, node, cast)),
            _ if settings.disks => Act::Client(host, self.reconfigure(settings, node, group, cast)),
            _ => Act::Write(node, 2),
        })
    }

    /// Of one network after the other wires are cut, and mended together.
    fn link(&mut self, settings: &Settings, world: &World, a: NodeId, b: NodeId) -> Act {
        let Some((_, _, cut)) = world.link_cuts.first() else {
            let last = u64::from(settings.networks.saturating_sub(1));
            return Act::CutLink { a, b, network: usize::try_from(self.dice.between(0, last)).unwrap_or(0) };
        };
        match (0..).map_while(|place| world.network(place)).position(|network| network == *cut) {
            Some(network) if self.dice.chance(750) => Act::CutLink { a, b, network },
            _ => Act::MendAll,
        }
    }

    fn requests(&mut self, settings: &Settings, node: NodeId) -> Act {
        let count = self.dice.between(1, 8);
        if self.dice.chance(settings.reads) { Act::Read(node, count) } else { Act::Write(node, count) }
    }

    /// The node that owns the quorum resource, or the one that leads.
    fn strike_owner(&mut self, settings: &Settings, world: &World, cast: &Cast) -> Option<Act> {
        let owner = world.newest_state().and_then(|s| s.quorum_owner());
        let leads = |m: &&crate::machine::Machine| m.engine.as_ref().is_some_and(cluster_engine::Engine::is_leader);
        let leader = world.machines.values().find(leads).map(|m| m.id);
        let victim = if self.dice.chance(700) { owner.or(leader) } else { leader.or(owner) }?;
        Some(match self.dice.between(0, 4) {
            0 | 1 if settings.kills => Act::Kill(victim),
            2 if settings.freezes => Act::Freeze(victim),
            3 => Act::LoseReservation(cast.device?),
            _ => Act::CutStorage(victim, true),
        })
    }

    fn storage(&mut self, settings: &Settings, node: NodeId, cast: &Cast) -> Option<Act> {
        let device = cast.device?;
        Some(match self.dice.between(0, 11) {
            0 | 1 if settings.storage => Act::CutStorage(node, true),
            2 | 3 => Act::CutStorage(node, false),
            4 | 9 | 10 if settings.storage => Act::LoseReservation(device),
            5 if settings.storage => Act::SlowDevice(device, self.dice.between(0, 80)),
            6 if settings.storage => Act::FullDevice(device, self.dice.chance(500)),
            7 if settings.storage => Act::BreakDevice(device, self.dice.chance(400)),
            8 if settings.wipes => Act::WipeDevice(device),
            _ => Act::BreakDevice(device, false),
        })
    }

    fn disk(&mut self, world: &World, node: NodeId) -> Act {
        let fails = world.machines.get(&node).is_some_and(|m| m.disk_fails);
        match self.dice.between(0, 3) {
            _ if fails => Act::FailDisk(node, false),
            0 => Act::FailDisk(node, true),
            1 => Act::SlowDisk(node, 0),
            _ => Act::SlowDisk(node, self.dice.between(10, 200)),
        }
    }

    /// A change of the votes, or of a time on which leases and fencing rest.
    fn reconfigure(&mut self, settings: &Settings, node: NodeId, group: Guid, cast: &Cast) -> Command {
        let (object, name, values): (_, _, &[u32]) = match self.dice.between(0, 5) {
            0..=2 => (Object::Cluster, "SameSubnetThreshold", &[4, 4, 6, 20]),
            3 => (Object::Group(group), "ResiliencyPeriod", &[0, 1, 6]),
            _ => return self.switch(settings, node, cast),
        };
        let value = self.dice.pick(values).copied().map(clusreg::Value::dword);
        Command::SetProperties { object, values: vec![(name.to_owned(), value)] }
    }

    /// Another quorum: the same device under another model, or none.
    fn switch(&mut self, settings: &Settings, node: NodeId, cast: &Cast) -> Command {
        let kind = settings.model.witness().unwrap_or(Witness::Disk);
        let (resource, size) = match self.dice.between(0, 3) {
            0 => (None, 0),
            1 if kind == Witness::Disk => (cast.device, LEGACY_SIZE),
            2 if settings.model != Model::DiskOnly => {
                let values =
                    vec![("NodeWeight".to_owned(), Some(clusreg::Value::dword(u32::from(self.dice.chance(500)))))];
                return Command::SetProperties { object: Object::Node(node), values };
            }
            _ => (cast.device, HYBRID_SIZE),
        };
        Command::SetQuorum { resource, kind, size, path: String::new() }
    }

    fn behaviour(&mut self, settings: &Settings, ordinary: Behaviour) -> Behaviour {
        match self.dice.between(0, if settings.lies { 11 } else { 7 }) {
            0 => Behaviour { fail_online: 2, ..ordinary },
            1 => Behaviour { fail_offline: 1, ..ordinary },
            2 => Behaviour { hang_online: true, ..ordinary },
            3 => Behaviour { hang_offline: true, ..ordinary },
            4 => Behaviour { online_ms: self.dice.between(5, 900), offline_ms: self.dice.between(5, 900), ..ordinary },
            5 => Behaviour { hang_terminate: true, ..ordinary },
            6 => Behaviour { fail_online: 9, ..ordinary },
            8 => Behaviour { lies: true, ..ordinary },
            9 => Behaviour { late_ms: self.dice.between(100, 2_000), ..ordinary },
            10 => Behaviour { twice: true, ..ordinary },
            11 => Behaviour { fail_open: true, ..ordinary },
            _ => ordinary,
        }
    }

    fn command(&mut self, group: Guid, resource: Guid, node: NodeId) -> Command {
        match self.dice.between(0, 8) {
            0 => Command::MoveGroup { group, to: Some(node) },
            1 | 2 => Command::MoveGroup { group, to: None },
            3 => Command::OfflineGroup { group },
            4 => Command::OnlineGroup { group, node: None },
            5 => Command::OfflineResource { resource, force: self.dice.chance(300) },
            6 => Command::OnlineResource { resource },
            7 => Command::PauseNode { node, drain: self.dice.chance(500), target: None },
            _ => Command::ResumeNode { node, failback: Failback::Immediate },
        }
    }
}

/// Quorum is forced where there is none, and where nobody sleeps who would wake up with it. Nor may anything run
/// that has outlived its service: a forced node with an old log cannot know of that.
fn may_force(world: &World) -> bool {
    let goes_on = |m: &crate::machine::Machine| {
        m.engine.as_ref().is_some_and(|e| e.is_quorate(m.clock(world.now)) || e.is_in_grace(m.clock(world.now)))
    };
    !world.machines.values().any(|m| goes_on(m) || m.frozen || !m.isolated_until.is_empty())
}

/// Whoever is away comes back; when all are there one dies.
fn one_by_one(world: &World, any: NodeId, prefers_leader: bool) -> Act {
    let leads = |m: &&crate::machine::Machine| m.engine.as_ref().is_some_and(cluster_engine::Engine::is_leader);
    let leader = world.machines.values().find(leads).map(|m| m.id);
    match world.machines.values().find(|m| m.engine.is_none()) {
        Some(machine) => Act::Start(machine.id),
        None => Act::Kill(leader.filter(|_| prefers_leader).unwrap_or(any)),
    }
}
