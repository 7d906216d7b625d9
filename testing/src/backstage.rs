//! Hosts the real resources: executes the engines' calls and reports each result.
//!
//! The simulation gives it a turn after every event. A turn ends when no resource code needs real time: it has
//! returned, is sleeping in `Progress::wait`, is waiting for the cluster registry, or has timed out. Resources run one
//! at a time, so a test always produces the same log.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use cluster_engine::call::{EntryPoint, MonitorKey};
use cluster_engine::{Event, Guid, Level, NodeId, Refusal, Time};
use cluster_sim::World;
use cluster_sim::world::Seen;
use cluster_sim::world::hosted::{Host, HostedCall};
use resmon::protocol::Timing;
use resmon::rehearsal::{Ask, Fault, Hub, Instance, Library, Opening, Question, Told};

use crate::registry::{self, Work};

/// RPC_S_SERVER_UNAVAILABLE: the service of the node is gone.
const UNAVAILABLE: u32 = 1722;

/// A call of an entry point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Called {
    /// The name of the node whose monitor made the call.
    pub node: String,
    /// The entry point, e.g. `Online`.
    pub entry: &'static str,
}

/// A line for the log.
pub(crate) struct Line {
    pub(crate) at: Time,
    pub(crate) node: String,
    pub(crate) component: &'static str,
    pub(crate) text: String,
}

struct Hosted {
    instance: Arc<Instance>,
    monitor: MonitorKey,
    has_lost_lease: bool,
    /// The books of the world do not know it any more, and it will say when it is closed.
    is_closing: bool,
}

/// A change of the registry that a resource waits for.
struct Write {
    ticket: u64,
    node: NodeId,
    resource: Guid,
    question: Question,
    created: bool,
}

/// All real resources of a cluster.
pub(crate) struct Backstage {
    hub: Arc<Hub>,
    pub(crate) libraries: Vec<Library>,
    hosted: BTreeMap<(NodeId, Guid), Hosted>,
    writes: Vec<Write>,
    faults: BTreeMap<Guid, BTreeMap<&'static str, (Fault, bool)>>,
    requests: u64,
    now: u64,
    answers: BTreeMap<u64, (u32, Vec<u8>)>,
    pub(crate) lines: Vec<Line>,
    pub(crate) calls: Vec<(Guid, Called)>,
    pub(crate) patience: Duration,
    pub(crate) waits_virtually: bool,
}

impl Backstage {
    pub(crate) fn new() -> Backstage {
        Backstage {
            hub: Hub::new(),
            libraries: Vec::new(),
            hosted: BTreeMap::new(),
            writes: Vec::new(),
            faults: BTreeMap::new(),
            requests: 0,
            now: 0,
            answers: BTreeMap::new(),
            lines: Vec::new(),
            calls: Vec::new(),
            patience: Duration::from_secs(5),
            waits_virtually: true,
        }
    }

    /// The library of a type, if it is one of the test.
    pub(crate) fn library(&self, type_name: &str) -> Option<&Library> {
        self.libraries.iter().find(|library| cluster_api::names::same(library.type_name(), type_name))
    }

    /// From now on this goes wrong at an entry point of a resource, on every node; `None`: nothing does.
    pub(crate) fn set_fault(&mut self, resource: Guid, entry: &'static str, fault: Option<(Fault, bool)>) {
        let faults = self.faults.entry(resource).or_default();
        match fault {
            Some(fault) => faults.insert(entry, fault),
            None => faults.remove(entry),
        };
        for (_, hosted) in self.hosted.iter().filter(|((_, id), _)| *id == resource) {
            hosted.instance.set_fault(entry, fault);
        }
    }

    /// Nothing goes wrong any more at any entry point of a resource.
    pub(crate) fn clear_faults(&mut self, resource: Guid) {
        let entries: Vec<&'static str> = self.faults.remove(&resource).unwrap_or_default().into_keys().collect();
        for entry in entries {
            self.set_fault(resource, entry, None);
        }
    }

    /// Sends a control code to a resource on a node; the number is for [`Backstage::take_answer`]. `None`: it is not open there.
    pub(crate) fn control(&mut self, node: NodeId, resource: Guid, code: u32, input: &[u8]) -> Option<u64> {
        let hosted = self.hosted.get(&(node, resource))?;
        self.requests += 1;
        hosted.instance.ask(Ask::Control(self.requests, code, input.to_vec()));
        Some(self.requests)
    }

    pub(crate) fn take_answer(&mut self, request: u64) -> Option<(u32, Vec<u8>)> {
        self.answers.remove(&request)
    }

    fn turn(&mut self, world: &mut World) -> Option<Time> {
        self.now = world.now.0;
        self.hear_replies(world);
        let mut calls = world.take_hosted_calls();
        loop {
            for call in calls {
                self.carry_out(world, call);
            }
            self.leave_dead_monitors(world);
            let all: Vec<(NodeId, Guid)> = self.hosted.keys().copied().collect();
            for place in all {
                self.play(world, place);
            }
            calls = world.take_hosted_calls();
            if calls.is_empty() {
                break;
            }
        }
        let next = self.hosted.values().filter_map(|hosted| hosted.instance.next_deadline()).min();
        next.map(|at| Time(at.max(world.now.0 + 1)))
    }

    fn carry_out(&mut self, world: &World, call: HostedCall) {
        let HostedCall { node, resource, monitor, generation, entry } = call;
        let place = (node, resource);
        if let EntryPoint::Open(spec) = entry {
            let Some(library) = self.library(&spec.resource_type.name).cloned() else { return };
            if let Some(old) = self.hosted.remove(&place) {
                self.end(world, place, &old);
            }
            let Timing { looks_alive, is_alive, pending_timeout, deadlock_timeout } = spec.timing;
            let opening = Opening {
                id: resource,
                name: spec.name.clone(),
                timing: Timing { looks_alive, is_alive, pending_timeout, deadlock_timeout },
                patience: self.patience,
                waits_virtually: self.waits_virtually,
            };
            let instance = Instance::new(&self.hub, &library, opening, generation, world.now.0);
            for (entry, fault) in self.faults.get(&resource).into_iter().flatten() {
                instance.set_fault(entry, Some(*fault));
            }
            self.hosted.insert(place, Hosted { instance, monitor, has_lost_lease: false, is_closing: false });
            return;
        }
        let Some(hosted) = self.hosted.get_mut(&place) else { return };
        let ask = match entry {
            EntryPoint::Online => {
                hosted.has_lost_lease = false;
                Ask::Online(generation)
            }
            EntryPoint::Offline => Ask::Offline(generation),
            EntryPoint::Terminate => Ask::Terminate(generation),
            EntryPoint::Close => {
                hosted.is_closing = true;
                Ask::Close(generation)
            }
            EntryPoint::Cancel => Ask::Cancel(generation),
            EntryPoint::Arbitrate => Ask::Arbitrate(generation),
            EntryPoint::Release => Ask::Release(generation),
            EntryPoint::CheckDrain => Ask::CheckDrain(generation),
            EntryPoint::Configure(timing) => return hosted.instance.configure(timing),
            EntryPoint::Open(_) => unreachable!("carried out above"),
        };
        hosted.instance.ask(ask);
    }

    /// One resource does what it can do at this moment of virtual time.
    fn play(&mut self, world: &mut World, place: (NodeId, Guid)) {
        loop {
            let Some(instance) = self.hosted.get(&place).map(|hosted| Arc::clone(&hosted.instance)) else { return };
            instance.go_on(world.now.0);
            let busy = instance.is_busy();
            let has_news = self.hear(world, place, &instance);
            let has_asked = self.answer(world);
            match busy {
                Some(left) if !has_news && !has_asked => self.hub.wait(left),
                Some(_) => {}
                None if has_news || has_asked => {}
                None => break,
            }
        }
        if self.hosted.get(&place).is_some_and(|hosted| hosted.instance.is_gone()) {
            self.hosted.remove(&place);
        }
    }

    /// What a resource tells goes to the service of its node. False: it had nothing to tell.
    fn hear(&mut self, world: &mut World, place: (NodeId, Guid), instance: &Instance) -> bool {
        let (node, resource) = place;
        let told = instance.take_told();
        let has_news = !told.is_empty();
        let name = instance.name().to_owned();
        for told in told {
            match told {
                Told::Called(entry) => {
                    self.called(world, place, &name, entry);
                }
                Told::Status(generation, status) => world.hosted_reports(node, resource, generation, status),
                Told::Line(level, text) => self.line(world, node, level, "RES", format!("<{name}>: {text}")),
                Told::Hung(call) => {
                    let text = format!("{call} of '{name}' did not return within DeadlockTimeout");
                    self.line(world, node, Level::Error, "RHS", text);
                    if let Some(monitor) = self.hosted.get(&place).map(|hosted| hosted.monitor) {
                        let culprit = Some((resource, call.to_owned()));
                        world.hosted_event(node, Event::MonitorHung { monitor, culprit });
                    }
                }
                Told::QuorumLost => world.hosted_event(node, Event::QuorumResourceLost { resource }),
                Told::Controlled(request, code, output) => {
                    self.answers.insert(request, (code, output));
                }
            }
        }
        for (level, text) in self.hub.take_lines() {
            self.line(world, node, level, "RHS", text);
        }
        has_news
    }

    fn called(&mut self, world: &World, (node, resource): (NodeId, Guid), name: &str, entry: &'static str) {
        // Polls would drown the rest.
        if !matches!(entry, "LooksAlive" | "IsAlive" | "ResourceControl") {
            self.line(world, node, Level::Information, "RHS", format!("calls {entry} of '{name}'"));
        }
        let node = node_name(world, node);
        self.calls.push((resource, Called { node, entry }));
    }

    fn line(&mut self, world: &World, node: NodeId, level: Level, component: &'static str, text: String) {
        if level >= Level::Information {
            self.lines.push(Line { at: world.now, node: node_name(world, node), component, text });
        }
    }

    /// Answers what libraries ask of the registry, or asks the cluster for it. False: nobody has asked.
    fn answer(&mut self, world: &mut World) -> bool {
        let questions = self.hub.take_questions();
        let has_asked = !questions.is_empty();
        for question in questions {
            let place = self.hosted.iter().find(|(_, hosted)| Arc::ptr_eq(&hosted.instance, &question.instance));
            let Some((node, resource)) = place.map(|(place, _)| *place) else {
                question.answer(Err(gone()));
                continue;
            };
            let Some(state) = world.state_of(node) else {
                question.answer(Err(gone()));
                continue;
            };
            match registry::work(&state.hive, &question.call) {
                Work::Answer(answer) => question.answer(answer),
                Work::Write { command, created } => {
                    let ticket = world.submit(node, command);
                    self.writes.push(Write { ticket, node, resource, question, created });
                }
            }
        }
        has_asked
    }

    /// The cluster has made changes that resources wait for.
    fn hear_replies(&mut self, world: &World) {
        for seen in &world.seen {
            let Seen::Reply { ticket, result, .. } = seen else { continue };
            if let Some(at) = self.writes.iter().position(|write| write.ticket == *ticket) {
                let Write { question, created, .. } = self.writes.swap_remove(at);
                question.answer(registry::written(result, created));
            }
        }
    }

    /// A monitor that is gone takes its resources along. Their code cannot vanish from the program of the test, so it is
    /// terminated and closed at once, before another node begins.
    fn leave_dead_monitors(&mut self, world: &World) {
        let mut dead = Vec::new();
        for ((node, resource), hosted) in &mut self.hosted {
            match world.machines.get(node).and_then(|machine| machine.instances.get(resource)) {
                None if hosted.is_closing => {}
                None => dead.push((*node, *resource)),
                Some(known) if !known.runs && !hosted.has_lost_lease && hosted.instance.is_active() => {
                    hosted.has_lost_lease = world.machines.get(node).is_some_and(|machine| machine.frozen);
                    if hosted.has_lost_lease {
                        hosted.instance.lose_lease();
                    }
                }
                Some(_) => {}
            }
        }
        for place in dead {
            if let Some(hosted) = self.hosted.remove(&place) {
                self.end(world, place, &hosted);
            }
        }
    }

    /// Closes a resource that nobody asks for any more.
    fn end(&mut self, world: &World, place: (NodeId, Guid), hosted: &Hosted) {
        let writes = std::mem::take(&mut self.writes);
        for write in writes {
            if (write.node, write.resource) == place {
                write.question.answer(Err(gone()));
            } else {
                self.writes.push(write);
            }
        }
        hosted.instance.ask(Ask::Close(0));
        let name = hosted.instance.name().to_owned();
        for told in self.run_down(world.now.0, &hosted.instance) {
            match told {
                Told::Called(entry) => self.called(world, place, &name, entry),
                Told::Line(level, text) => self.line(world, place.0, level, "RES", format!("<{name}>: {text}")),
                Told::Status(..) | Told::Hung(_) | Told::QuorumLost | Told::Controlled(..) => {}
            }
        }
    }

    /// Lets a resource go on by itself until it is gone or nothing comes of it. The registry answers it no more; what others ask
    /// meanwhile waits.
    fn run_down(&self, now: u64, instance: &Instance) -> Vec<Told> {
        let mut told = Vec::new();
        loop {
            instance.go_on(now);
            let busy = instance.is_busy();
            let news = instance.take_told();
            let questions = self.hub.take_questions_of(instance);
            let is_quiet = news.is_empty() && questions.is_empty();
            questions.into_iter().for_each(|question| question.answer(Err(gone())));
            told.extend(news);
            match busy {
                Some(left) if is_quiet => self.hub.wait(left),
                None if is_quiet => return told,
                Some(_) | None => {}
            }
        }
    }
}

impl Drop for Backstage {
    fn drop(&mut self) {
        for write in std::mem::take(&mut self.writes) {
            write.question.answer(Err(gone()));
        }
        for hosted in std::mem::take(&mut self.hosted).into_values() {
            hosted.instance.ask(Ask::Close(0));
            self.run_down(self.now, &hosted.instance);
        }
        // Threads that were left behind.
        self.hub.take_questions().into_iter().for_each(|question| question.answer(Err(gone())));
    }
}

fn gone() -> Refusal {
    Refusal::new(UNAVAILABLE, "the Cluster service of this node is gone")
}

pub(crate) fn node_name(world: &World, node: NodeId) -> String {
    world.machines.get(&node).map_or_else(|| format!("node {node}"), |machine| machine.name.clone())
}

/// The backstage as the world knows it.
pub(crate) struct SharedBackstage(pub(crate) Rc<RefCell<Backstage>>);

impl Host for SharedBackstage {
    fn attend(&mut self, world: &mut World) -> Option<Time> {
        self.0.borrow_mut().turn(world)
    }
}
