//! What really happens in a world: the processes and resource instances of its machines. No record
//! of a history is read here.
//!
//! Only the configuration (which roles there are, and what is wanted of them) comes from the
//! replicated state.
//!
//! A world is a simulated cluster. A lineage distinguishes a cluster whose quorum was forced from
//! the original cluster. "News" is a resource monitor's loss of resources that the node's service
//! has yet to learn about.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use wolfden_api::{Guid, NodeId};
use wolfden_engine::state::{ClusterState, Group, NodeState};
use wolfden_engine::{Engine, Lineage, MembershipPhase};
use wolfden_sim::World;
use wolfden_sim::machine::{Instance, Machine};

use super::cuts::CutSet;

/// The world after each simulator step that changed it.
#[derive(Default)]
pub struct GroundTruth {
    pub(super) moments: Vec<Moment>,
    /// The newest state of each lineage.
    states: BTreeMap<Lineage, Arc<ClusterState>>,
    /// The newest lineage that has a lease, or had one last.
    lineage: Option<Lineage>,
    /// Resources that falsely report being online, on a node whose service has since been
    /// unresponsive.
    exposed: BTreeSet<(NodeId, Guid)>,
    /// Changes whenever a new moment might differ from the last one.
    fingerprint: Vec<u64>,
}

/// A snapshot of the world, which holds from `at` until the next moment.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Moment {
    pub(super) at: u64,
    pub(super) nodes: Vec<Node>,
    pub(super) roles: Vec<Role>,
    pub(super) cuts: CutSet,
    /// The resources into whose entry points faults are injected.
    pub(super) faulty_resources: Vec<String>,
    pub(super) vote_count: usize,
    pub(super) force_count: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Service {
    Running,
    Frozen,
    Down,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) service: Service,
    pub(super) incarnation: u64,
    /// Its service is stopping, or has stopped, by itself.
    pub(super) is_leaving: bool,
    pub(super) has_lease: bool,
    /// It may keep its resources running.
    pub(super) has_lease_or_grace: bool,
    /// The node knows that it is a member, and the other nodes have not removed it since.
    pub(super) has_joined: bool,
    /// A monitor has exited or stopped its resources, and the running service will learn of that in
    /// a later step.
    awaits_news: bool,
    pub(super) hosts_witness: bool,
    pub(super) is_of_newest_lineage: bool,
    /// What the cluster has agreed about the node; `None` if the node has been evicted.
    pub(super) member: Option<Member>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Member {
    pub(super) is_up: bool,
    pub(super) is_paused: bool,
    pub(super) is_quarantined: bool,
    pub(super) has_vote: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Role {
    pub(super) id: String,
    pub(super) name: String,
    /// It is a core group or a shared volume.
    pub(super) is_system: bool,
    pub(super) owner: String,
    pub(super) resources: Vec<Resource>,
    /// The nodes on which the role has come online and has not finished stopping.
    pub(super) up_on: Vec<String>,
    /// The nodes on which clients can use it.
    pub(super) serves_on: Vec<String>,
    /// The role has been serving and is still wanted, but is not serving now.
    pub(super) has_outage: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Resource {
    id: Guid,
    pub(super) name: String,
    pub(super) is_top_level: bool,
    pub(super) is_wanted: bool,
    /// Clients rely on it: it has been online as a top-level resource, and wanted ever since.
    is_relied_on: bool,
    /// A resource whose Online falsely reports success counts as online, because the cluster cannot
    /// know better.
    pub(super) online_on: Vec<String>,
    stopping_on: Vec<String>,
    pub(super) running_on: Vec<String>,
}

impl GroundTruth {
    /// Adds a moment if the world has changed.
    pub(super) fn observe(&mut self, world: &World) {
        let fingerprint = fingerprint(world);
        if std::mem::replace(&mut self.fingerprint, fingerprint) == self.fingerprint {
            return;
        }
        let Some(state) = self.newest_state(world) else { return };

        let is_falsely_online = |machine: &Machine, id: &Guid| {
            machine.instances.get(id).is_some_and(|i| i.is_online && !i.is_running)
        };
        self.exposed.retain(|(node, id)| {
            world.machines().get(node).is_some_and(|machine| is_falsely_online(machine, id))
        });
        for machine in world.machines().values().filter(|machine| !machine.is_responsive()) {
            self.exposed.extend(
                machine
                    .instances
                    .keys()
                    .filter(|id| is_falsely_online(machine, id))
                    .map(|id| (machine.id, *id)),
            );
        }

        let last = self.moments.last();
        let before = |group: &Group| last?.role_by_id(&group.id.to_string());
        let moment = Moment {
            // Keep the previous time for now, so that the comparison below ignores the time.
            at: last.map_or(world.now().0, |last| last.at),
            nodes: world
                .machines()
                .values()
                .map(|machine| node(world, machine, &state, self.lineage))
                .collect(),
            roles: state
                .groups
                .values()
                .map(|group| role(world, &state, &self.exposed, group, before(group)))
                .collect(),
            cuts: CutSet::of_world(world),
            faulty_resources: world.faulty_resources().collect(),
            vote_count: state.quorum.voters.voters.len(),
            force_count: world.output().force_count,
        };
        if last != Some(&moment) {
            self.moments.push(Moment { at: world.now().0, ..moment });
        }
    }

    fn newest_state(&mut self, world: &World) -> Option<Arc<ClusterState>> {
        for machine in world.machines().values() {
            let Some(engine) = machine.engine.as_ref().filter(|engine| engine.has_state()) else {
                continue;
            };
            if self
                .states
                .get(&machine.lineage)
                .is_none_or(|known| known.applied < engine.state().applied)
            {
                self.states.insert(machine.lineage, engine.snapshot());
            }
        }

        let quorate = world.machines().values().filter(|machine| has_lease(world, machine));
        let newest = quorate
            .map(|machine| machine.lineage)
            .filter(|lineage| self.states.contains_key(lineage))
            .max();
        self.lineage = newest.or(self.lineage).or(self.states.keys().copied().max());
        self.states.get(&self.lineage?).cloned()
    }

    /// The moments that held at some time from `from` to `to`.
    pub(super) fn during(&self, from: u64, to: u64) -> &[Moment] {
        let first = self.moments.partition_point(|moment| moment.at < from).saturating_sub(1);
        &self.moments[first..self.moments.partition_point(|moment| moment.at <= to).max(first + 1)]
    }

    /// Like [`Self::during`], but goes back to the last moment that all nodes knew about.
    pub(super) fn known_during(&self, from: u64, to: u64) -> &[Moment] {
        let before = self.moments.partition_point(|moment| moment.at < from);
        let first = self.moments[..before].iter().rposition(Moment::is_known).unwrap_or(0);
        &self.moments[first..self.moments.partition_point(|moment| moment.at <= to).max(first + 1)]
    }

    /// Checks what is said about a millisecond against its last step. While news is on its way to a
    /// node, the statement may instead describe any step since the last one that all nodes knew.
    pub(super) fn check_at(&self, at: u64, check: impl Fn(&Moment) -> Verdict) -> Verdict {
        // The empty range selects the last moment of `at`, without the earlier ones that were
        // known.
        let mut verdicts = self.known_during(at + 1, at).iter().rev().map(check);
        let newest = verdicts.next().expect("there is a moment");
        if newest.is_ok() || verdicts.any(|verdict| verdict.is_ok()) { Ok(()) } else { newest }
    }

    /// Whether a change from one moment to the next, at a time from `from` to `to`, satisfies
    /// `condition`.
    pub(super) fn has_change(
        &self,
        from: u64,
        to: u64,
        condition: impl Fn(&Moment, &Moment) -> bool,
    ) -> bool {
        self.known_during(from, to).windows(2).any(|pair| condition(&pair[0], &pair[1]))
    }
}

/// The result of a check. An error describes the false statement.
pub(super) type Verdict = Result<(), String>;

pub(super) fn require(is_true: bool, otherwise: impl FnOnce() -> String) -> Verdict {
    if is_true { Ok(()) } else { Err(otherwise()) }
}

impl Moment {
    /// Whether every running service has learned what its monitors have done.
    fn is_known(&self) -> bool {
        !self.nodes.iter().any(|node| node.awaits_news)
    }

    pub(super) fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.iter().find(|node| node.name == name)
    }

    pub(super) fn role_by_id(&self, id: &str) -> Option<&Role> {
        self.roles.iter().find(|role| role.id == id)
    }

    pub(super) fn role(&self, name: &str) -> Option<&Role> {
        self.roles.iter().find(|role| role.name == name)
    }

    /// The nodes that are not evicted.
    pub(super) fn members(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.member.is_some())
    }

    /// Whether a role runs on a node, or the node may have called Online without yet knowing that
    /// the monitor has exited.
    pub(super) fn is_starting(&self, role: &Role, node: &str) -> bool {
        role.runs_on(node) || self.node(node).is_some_and(|node| node.awaits_news)
    }

    pub(super) fn has_quorum(&self) -> bool {
        self.nodes.iter().any(|node| node.has_lease)
    }
}

impl Node {
    pub(super) fn is_up(&self) -> bool {
        self.has_lease && self.has_joined
    }

    pub(super) fn is_paused(&self) -> bool {
        self.member.is_some_and(|member| member.is_paused)
    }
}

impl Role {
    pub(super) fn serves(&self) -> bool {
        !self.serves_on.is_empty()
    }

    pub(super) fn is_up(&self) -> bool {
        !self.up_on.is_empty()
    }

    /// Whether it should serve.
    pub(super) fn is_wanted(&self) -> bool {
        self.resources
            .iter()
            .any(|resource| resource.is_wanted && (resource.is_top_level || resource.is_relied_on))
    }

    pub(super) fn is_fully_online_on(&self, node: &str) -> bool {
        let mut top_level = self.resources.iter().filter(|resource| resource.is_top_level);
        top_level.all(|resource| resource.online_on.iter().any(|on| on == node))
    }

    pub(super) fn runs_on(&self, node: &str) -> bool {
        self.resources.iter().any(|resource| resource.running_on.iter().any(|on| on == node))
    }
}

fn fingerprint(world: &World) -> Vec<u64> {
    let machine_fingerprint = |machine: &Machine| {
        let engine = machine.engine.as_ref();
        let flags = [
            engine.is_some(),
            machine.frozen,
            has_lease(world, machine),
            has_lease_or_grace(world, machine),
            hosts_witness(machine),
            awaits_news(machine),
            engine.is_some_and(|engine| engine.is_leaving()),
        ];
        let flags = flags.into_iter().fold(0, |bits, flag| 2 * bits + u64::from(flag));
        [flags, machine.incarnation, engine.map_or(0, |engine| engine.state().applied)]
    };

    let mut cuts = DefaultHasher::new();
    world.faults().hash(&mut cuts);
    for site in world.sites().sites() {
        (world.sites().is_down(site), world.sites().cut_from(site)).hash(&mut cuts);
    }
    world.faulty_resources().for_each(|name| name.hash(&mut cuts));
    let world_fingerprint = [cuts.finish(), world.output().running_version].into_iter();
    world_fingerprint.chain(world.machines().values().flat_map(machine_fingerprint)).collect()
}

/// A node that is pruned, or whose store is superseded, gives up its lease before that expires.
/// Only its engine knows that.
fn has_lease(world: &World, machine: &Machine) -> bool {
    let phase = machine.engine.as_ref().map(Engine::membership_phase);
    machine.is_quorate(world.now())
        && !matches!(phase, Some(MembershipPhase::NoQuorum | MembershipPhase::Starting))
}

fn has_lease_or_grace(world: &World, machine: &Machine) -> bool {
    let is_in_grace = machine
        .engine
        .as_ref()
        .is_some_and(|engine| engine.is_in_grace(machine.clock(world.now())));
    has_lease(world, machine) || machine.is_responsive() && is_in_grace
}

fn awaits_news(machine: &Machine) -> bool {
    let has_lost_monitor =
        machine.unreported_exits.iter().any(|(incarnation, _)| *incarnation == machine.incarnation);
    machine.is_responsive() && (has_lost_monitor || !machine.unreported_losses.is_empty())
}

/// Whether the machine has taken the witness device, and has opened the store on it.
fn hosts_witness(machine: &Machine) -> bool {
    let is_open = machine
        .engine
        .as_ref()
        .and_then(Engine::witness_host)
        .is_some_and(|(host, _)| host == machine.id);
    let has_device = machine.hosted_witness.as_ref().is_some_and(|hosted| hosted.epoch.is_some());
    // A thawed host can lose the device in its very first step, before it learns what happened
    // during the freeze.
    machine.is_responsive() && is_open && (has_device || awaits_news(machine))
}

/// Describes a machine's node at this moment. `lineage` is the newest lineage that has a lease or
/// had one last, and `state` is that lineage's newest state.
fn node(world: &World, machine: &Machine, state: &ClusterState, lineage: Option<Lineage>) -> Node {
    let is_removed = lineage == Some(machine.lineage)
        && state.find_node(&machine.name).is_some_and(|node| node.state != NodeState::Up);
    let own_view = world.state_of(machine.id).and_then(|own| own.nodes.get(&machine.id));
    Node {
        name: machine.name.clone(),
        service: match &machine.engine {
            None => Service::Down,
            Some(_) if machine.frozen => Service::Frozen,
            Some(_) => Service::Running,
        },
        incarnation: machine.incarnation,
        is_leaving: machine.engine.as_ref().map_or(machine.stopped, |e| e.is_leaving()),
        has_lease: has_lease(world, machine),
        has_lease_or_grace: has_lease_or_grace(world, machine),
        has_joined: own_view.is_some_and(|node| {
            node.state == NodeState::Up && node.incarnation == machine.incarnation
        }) && !is_removed,
        awaits_news: awaits_news(machine),
        hosts_witness: hosts_witness(machine),
        is_of_newest_lineage: lineage == Some(machine.lineage),
        member: state.find_node(&machine.name).map(|node| Member {
            is_up: node.state == NodeState::Up,
            is_paused: node.paused,
            is_quarantined: node.quarantined_until.is_some(),
            has_vote: state.quorum.voters.voters.contains(&node.voter),
        }),
    }
}

/// Describes where a group really runs, ignoring the falsely online instances in `exposed`.
/// `before` is the role at the previous moment, which determines what clients rely on and whether a
/// role that does not serve has an outage.
fn role(
    world: &World,
    state: &ClusterState,
    exposed: &BTreeSet<(NodeId, Guid)>,
    group: &Group,
    before: Option<&Role>,
) -> Role {
    let nodes_with = |id: Guid, condition: fn(&Instance) -> bool| -> Vec<String> {
        // The monitors of a dead service exit within 50 ms. Only what may run in isolation goes on
        // serving.
        let is_alive = |machine: &&Machine| {
            machine.engine.is_some() && !machine.is_suspended
                || machine.isolated_until.contains_key(&id)
        };
        let machines = world
            .machines()
            .values()
            .filter(is_alive)
            .filter(|machine| !exposed.contains(&(machine.id, id)));
        machines
            .filter(|machine| machine.instances.get(&id).map(Box::as_ref).is_some_and(condition))
            .map(|m| m.name.clone())
            .collect()
    };

    let mut resources = Vec::new();
    for (resource, is_top_level) in state.with_top_level(group.id) {
        let id = resource.id;
        let is_wanted = state.is_wanted_now(resource) && !group.deleting;
        let online_on = nodes_with(id, |instance| instance.is_online && !instance.is_stopping);
        let was_relied_on = before
            .iter()
            .flat_map(|role| &role.resources)
            .any(|known| known.id == id && known.is_relied_on);
        resources.push(Resource {
            id,
            name: resource.config.name.clone(),
            is_top_level,
            is_wanted,
            is_relied_on: is_wanted && (was_relied_on || is_top_level && !online_on.is_empty()),
            online_on,
            stopping_on: nodes_with(id, |instance| instance.is_online && instance.is_stopping),
            running_on: nodes_with(id, |instance| {
                instance.is_running || instance.is_falsely_online
            }),
        });
    }

    let is_complete = |is_there: &dyn Fn(&Resource) -> bool| {
        resources.iter().filter(|r| r.is_relied_on).all(is_there)
            && resources.iter().filter(|r| r.is_top_level || r.is_relied_on).any(is_there)
    };
    let mut up_on = Vec::new();
    let mut serves_on = Vec::new();
    for Machine { id, name, .. } in world.machines().values() {
        if is_complete(&|r| r.online_on.contains(name) || r.stopping_on.contains(name)) {
            up_on.push(name.clone());
        }
        // The world knows the networks only while some service runs, and a role may outlive all.
        let is_pulled = |network| world.faults().cables.contains(&(*id, network));
        if is_complete(&|r| r.online_on.contains(name))
            && !state.is_cut_off_from_clients(*id, is_pulled)
        {
            serves_on.push(name.clone());
        }
    }

    let owner =
        state.nodes.get(&group.owner).map(|node| node.config.name.clone()).unwrap_or_default();
    let role = Role {
        id: group.id.to_string(),
        name: group.config.name.clone(),
        is_system: !group.is_role(),
        owner,
        resources,
        up_on,
        serves_on,
        has_outage: false,
    };
    Role {
        has_outage: !role.serves()
            && role.is_wanted()
            && before.is_some_and(|b| b.serves() || b.has_outage),
        ..role
    }
}
