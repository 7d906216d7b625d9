//! The task that owns the engine: events in through one bounded inbox, effects carried out in order after each step.
//!
//! Nothing in here waits for a disk, a socket or a process. The store, each peer and each monitor have tasks or threads
//! of their own with bounded queues, and each result comes back as an [`Input`]. When the disk falls behind, the task
//! stops taking inputs until it has caught up; the inbox fills, and with it the peers' sockets.

mod clients;
mod input;
mod monitor_news;
mod next_secret;
mod quorum_device;
mod timers;

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clusreg::{VecMap, VecSet};
use cluster_engine::Engine;
use cluster_engine::call::{EntryPoint, Status};
use cluster_engine::{DeviceRecord, Effect, Event};
use cluster_engine::{Guid, Lineage, Millis, NodeId, Notice};
use tokio::sync::{mpsc, watch};

use super::clock::Clock;
use super::findings::Findings;
use super::handle::{Link, NodeFacts};
use super::history::History;
use super::identity::Identity;
use super::log::LogWriter;
use super::monitor_process::MonitorEvent;
use super::monitors::{Monitors, Unserved};
use super::peers::{PeerTable, Peers};
use super::pulse::Pulse;
use super::recorder::{RecordStep, Recorder};
use super::secrets::Secrets;
use super::store::Store;
use super::tls::Tls;
use super::wire::Gossip;
use super::witness::{DeviceSpec, Poll, Take, Witness, WitnessNews};
use clients::{Clients, Ticket};
pub use input::{Input, TypeName};

/// How many inputs can queue for the node's task before senders block.
pub const INBOX_INPUTS: usize = 1024;
/// How many inputs are taken in a row before timers are looked at.
const INPUTS_PER_TURN: usize = 64;
/// How often the drivers tell each other about their processes.
const GOSSIP_INTERVAL: Duration = Duration::from_secs(1);
/// By how much the clock of the computer has to be off from what the engine knows before that is told.
const CLOCK_STEP: Millis = Millis(1_000);
/// A timer never rings sooner than this, so that an engine that is always due cannot keep the processor busy.
const SHORTEST_TIMER: Duration = Duration::from_millis(1);

/// How a node's task has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The node stopped on request.
    Stopped,
    /// Its store's lineage was superseded (event 5396). Everything that ran was terminated; the node must rejoin with
    /// an empty store.
    Rejoin(Rejoin),
}

/// What a node needs to rejoin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejoin {
    /// The lineage that has quorum now.
    pub lineage: Lineage,
    /// Where its nodes may listen, the most promising one first.
    pub sponsors: Vec<String>,
    /// Links that are cut at the moment; only in a lab.
    pub links: Vec<(NodeId, Link)>,
}

/// How far the end of the service is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Running,
    /// The engine gives everything up.
    Stopping,
    /// The engine has stopped; monitors end.
    MonitorsEnding,
    /// They did not, and were killed.
    MonitorsKilled,
}

/// What of the engine clients can see; when it differs, they are told to look.
#[derive(PartialEq, Eq)]
struct Visible {
    applied: u64,
    leader: Option<NodeId>,
    is_quorate: bool,
    is_in_grace: bool,
}

/// What a node's task is made of.
pub(super) struct Parts {
    pub(super) engine: Engine,
    pub(super) clock: Clock,
    pub(super) store: Store,
    pub(super) witness: Witness,
    pub(super) peers: Peers,
    pub(super) table: Arc<PeerTable>,
    pub(super) monitors: Monitors,
    pub(super) history: Arc<History>,
    pub(super) findings: Arc<Findings>,
    pub(super) log: LogWriter,
    pub(super) recorder: Option<Recorder>,
    pub(super) changed: watch::Sender<u64>,
    pub(super) pulse: Arc<Pulse>,
    /// Where news of the node's own helpers go.
    pub(super) inbox: mpsc::Sender<Input>,
    pub(super) facts: NodeFacts,
    pub(super) identity: Identity,
    /// Where everybody hears of another secret.
    pub(super) secrets: watch::Sender<Secrets>,
    pub(super) tls: Option<Tls>,
    pub(super) directory: PathBuf,
}

/// A node at work.
pub(super) struct Node {
    parts: Parts,
    clients: Clients,
    /// Events that came of carrying out effects; stepped before anything else.
    follow_ups: VecDeque<Event>,
    /// Requests and reports of this turn, which come by the hundred: one step takes them all.
    gathered: Vec<Event>,
    persisted: u64,
    visible: Option<Visible>,
    monitor_changes: u64,
    /// The addresses that the cluster has agreed upon, as far as they were acted on.
    agreed: VecMap<NodeId, String>,
    phase: Phase,
    /// Resources whose Arbitrate is under way, or that defend their quorum device.
    arbitrating: VecSet<Guid>,
    /// Resources whose library was asked for its characteristics.
    asked: VecSet<Guid>,
    /// Where to join again once everything has ended.
    rejoin: Option<Rejoin>,
    /// It was told that this node is no member any more.
    told_expelled: bool,
    /// The engine cannot go on; in words.
    broken: Option<String>,
    /// Why it stops although nobody asked for it.
    unwell: Option<String>,
}

impl Node {
    pub(super) fn new(mut parts: Parts) -> Node {
        for (node, address) in &parts.identity.peers {
            parts.peers.hear_address(*node, address);
        }
        Node {
            parts,
            clients: Clients::default(),
            follow_ups: VecDeque::new(),
            gathered: Vec::new(),
            persisted: 0,
            visible: None,
            monitor_changes: 0,
            agreed: VecMap::new(),
            phase: Phase::Running,
            arbitrating: VecSet::new(),
            asked: VecSet::new(),
            rejoin: None,
            told_expelled: false,
            broken: None,
            unwell: None,
        }
    }

    /// Works until the node has stopped, or has to start over.
    ///
    /// # Errors
    /// In words, when the node had to end without giving anything up: its store failed, or the engine found a fault of
    /// its own. Its monitors end because their lease does. Also when it stopped in good order because it had hung.
    pub(super) async fn run(
        mut self,
        mut inbox: mpsc::Receiver<Input>,
        witness_news: mpsc::UnboundedReceiver<WitnessNews>,
    ) -> Result<Ending, String> {
        let worked = self.work(&mut inbox, witness_news).await;
        clients::turn_away(inbox);
        worked?;
        self.parts.witness.end();
        self.parts.log.line("CS", "the Cluster service has stopped".into());
        self.parts.store.close();
        match self.unwell {
            Some(why) => Err(why),
            None => Ok(self.rejoin.map_or(Ending::Stopped, Ending::Rejoin)),
        }
    }

    async fn work(
        &mut self,
        inbox: &mut mpsc::Receiver<Input>,
        mut witness_news: mpsc::UnboundedReceiver<WitnessNews>,
    ) -> Result<(), String> {
        let mut progress = self.parts.store.progress.clone();
        let mut gossip = tokio::time::interval(GOSSIP_INTERVAL);
        gossip.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let limit = tokio::time::sleep(Duration::MAX);
        let timer = tokio::time::sleep(Duration::MAX);
        tokio::pin!(limit, timer);
        let mut phase = self.phase;
        self.settle();
        let mut busy = self.parts.clock.busy();
        loop {
            self.parts.pulse.beat(busy.lap());
            // After a pause of the process time comes first: a lease that ran out is out before old messages are read.
            let is_due = self.parts.engine.next_deadline().is_some_and(|at| at <= self.parts.clock.now());
            if is_due || !self.gathered.is_empty() {
                self.step(Event::Tick);
            }
            if let Some(fault) = self.broken.take() {
                return Err(fault);
            }
            if phase != self.phase {
                phase = self.phase;
                let Some(span) = self.entered(phase) else { break };
                limit.as_mut().reset(self.parts.clock.in_so_long(span));
            }
            if self.has_ended() {
                break;
            }
            let ring = self.parts.engine.next_deadline().map(|at| self.parts.clock.instant(at));
            let shortest = self.parts.clock.in_so_long(SHORTEST_TIMER);
            let ring = ring.map_or(shortest + GOSSIP_INTERVAL, |ring| ring.max(shortest));
            // To move a timer to a later time costs nothing; a new one wakes the event loop.
            timer.as_mut().reset(ring);
            tokio::select! {
                changed = progress.changed() => {
                    let now = progress.borrow_and_update().clone();
                    if let Some(failure) = now.failure {
                        return Err(format!("the store failed: {failure}"));
                    }
                    if changed.is_err() {
                        return Err("the thread of the store has ended; see its message above".into());
                    }
                    self.persisted_up_to(now.persisted);
                }
                input = inbox.recv(), if self.parts.store.has_room() => {
                    let Some(input) = input else { return Err("the inbox is closed".into()) };
                    self.take(input);
                    for _ in 1..INPUTS_PER_TURN {
                        if !self.parts.store.has_room() {
                            break;
                        }
                        let Ok(input) = inbox.try_recv() else { break };
                        self.take(input);
                    }
                }
                Some(news) = witness_news.recv() => self.witness_says(news),
                () = &mut timer => {}
                _ = gossip.tick() => self.gossip(),
                () = &mut limit, if self.phase != Phase::Running => self.limit_reached(),
            }
        }
        Ok(())
    }

    fn persisted_up_to(&mut self, n: u64) {
        if n > self.persisted {
            self.persisted = n;
            self.step(Event::Persisted { n });
        }
    }

    fn take(&mut self, input: Input) {
        match input {
            Input::Read(question) => {
                let (engine, now) = (&self.parts.engine, self.parts.clock.now());
                // A question that panics is the asker's fault; its answer is dropped and the node goes on.
                if catch_unwind(AssertUnwindSafe(|| question(engine, now))).is_err() {
                    self.parts
                        .log
                        .error("API", "a query of the cluster state panicked; this is a bug in Wolfden".into());
                }
            }
            Input::Submit { command, answer } => self.submit(command, Ticket::Client(answer)),
            Input::CatchUp(reader) => self.catch_up(reader),
            Input::Imaged { index, data } => self.step(Event::Imaged { index, data: data.into() }),
            Input::Control { resource, code, input, answer } => {
                let known = self.parts.engine.state().resources.get(&resource);
                self.parts.log.control(code, known.map_or("", |known| known.config.name.as_str()));
                self.parts.monitors.control(resource, code, input, answer);
            }
            Input::TypeControl { of, code, input, answer } => {
                self.parts.log.control(code, &of.name);
                self.parts.monitors.type_control(of, code, input, answer);
            }
            Input::Libraries(asker) => self.parts.monitors.tell_versions(asker),
            Input::Renew(dll_name) => self.parts.monitors.renew(&dll_name),
            Input::NextSecret { next, answer } => self.take_next_secret(next, answer),
            Input::Greeted { from, address } => self.parts.peers.greeted(from, &address),
            Input::Address { node, address } => self.parts.peers.hear_address(node, &address),
            Input::Peer { from, message } => self.step(Event::Peer { from, message }),
            Input::Gossip { from, gossip } => {
                // Who was evicted is not called again because somebody has not heard of that yet.
                for (node, address) in &gossip.reached {
                    if self.parts.peers.knows(*node) {
                        self.parts.peers.hear_address(*node, address);
                    }
                }
                if self.parts.table.heard(from, gossip) {
                    self.bump();
                }
            }
            Input::Monitor { monitor, life, event } => match event {
                MonitorEvent::Says(message) => self.monitor_says(monitor, life, message),
                MonitorEvent::Ended { text, interrupted } => self.monitor_ended(monitor, life, text, interrupted),
            },
            // Whether that was the last thing to wait for is asked after each input.
            Input::WineEnded => self.parts.monitors.world_ended(),
            Input::Stop => {
                if self.phase == Phase::Running {
                    self.parts.log.line("CS", "Service Stopping...".into());
                    self.phase = Phase::Stopping;
                    self.step(Event::Stop);
                }
            }
            // However long that takes: each resource has its own time limit.
            Input::StopCluster => {
                self.parts.log.line("CS", "The cluster is to stop...".into());
                self.step(Event::StopCluster);
            }
            Input::StopNow => match self.phase {
                Phase::Running | Phase::Stopping => self.phase = Phase::MonitorsEnding,
                Phase::MonitorsEnding | Phase::MonitorsKilled => {}
            },
        }
    }

    /// Steps the engine and carries out what comes of it.
    fn step(&mut self, mut event: Event) {
        if !self.gathered.is_empty() {
            self.gathered.push(event);
            event = Event::Several(std::mem::take(&mut self.gathered));
        }
        match self.phase {
            Phase::Running | Phase::Stopping => self.follow_ups.push_back(event),
            Phase::MonitorsEnding | Phase::MonitorsKilled => return,
        }
        while let Some(event) = self.follow_ups.pop_front() {
            if self.broken.is_some() {
                return;
            }
            let now = self.parts.clock.now();
            let recorded = self.parts.recorder.is_some().then(|| event.clone());
            let engine = &mut self.parts.engine;
            let stepped = catch_unwind(AssertUnwindSafe(|| engine.step(now, event)));
            let Ok(effects) = stepped else {
                // A fault of our own. The state in memory cannot be trusted any more; the store can.
                self.broken = Some("the engine found an internal error; see the message above".into());
                return;
            };
            if let Some(event) = recorded {
                self.record(RecordStep { at: now, event, effects: effects.len() as u32 });
            }
            self.parts.pulse.has_applied(self.parts.engine.state().applied);
            for effect in effects {
                self.carry_out(effect);
            }
        }
        self.settle();
    }

    fn record(&mut self, step: RecordStep) {
        let written = self.parts.recorder.as_mut().map_or(Ok(()), |recorder| recorder.step(&step));
        if let Err(error) = written {
            self.parts.log.error("CS", format!("the recording was aborted: {error}"));
            self.parts.recorder = None;
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Persist { n, writes } => self.parts.store.persist(n, writes),
            Effect::Send { to, message } => self.parts.peers.send_message(to, message),
            Effect::Call { resource, monitor, generation, entry } => {
                self.follow_arbitration(resource, &entry);
                if entry == EntryPoint::Online {
                    self.ask_characteristics(resource);
                }
                if matches!(entry, EntryPoint::Offline | EntryPoint::Terminate) {
                    self.tell_reason(resource);
                }
                let hive = &self.parts.engine.state().hive;
                match self.parts.monitors.call(resource, monitor, generation, entry, hive) {
                    Ok(()) => {}
                    Err(Unserved::NoMonitor(text)) => {
                        let (resources, culprit) = (vec![resource], None);
                        let lost = Event::MonitorPartLost { monitor, resources, culprit, has_crashed: false, text };
                        self.follow_ups.push_back(lost);
                    }
                    Err(Unserved::Refused(code, message)) => {
                        self.parts.log.error("RHS", format!("<{}>: {message}", self.name_of(resource)));
                        let status = Status::OpenFailed { code, message };
                        self.follow_ups.push_back(Event::Resource { resource, generation, status });
                    }
                }
            }
            Effect::KillMonitor { monitor, culprit } => self.parts.monitors.kill(monitor, culprit),
            Effect::Reply { ticket, result } => self.reply(ticket, result),
            Effect::Read { ticket, is_current } => self.let_read(ticket, is_current),
            Effect::Image { index, state } => self.write_down(index, state),
            Effect::WitnessTake { round, resource, voter, may_create } => {
                let place = DeviceSpec::read(&self.parts.engine.state().hive, resource);
                self.parts.witness.take(Take { round, place, voter, may_create });
            }
            Effect::WitnessPersist { epoch, n, writes } => self.parts.witness.persist(epoch, n, writes),
            Effect::WitnessSend { epoch, to, message } => self.parts.witness.send(epoch, to, message),
            Effect::WitnessCheck { epoch, heartbeat } => self.parts.witness.check(epoch, heartbeat),
            Effect::WitnessPoll { resource, voter, stamp, requests_grace } => {
                let (engine, node) = (&self.parts.engine, self.parts.facts.node);
                let request =
                    DeviceRecord { node, incarnation: engine.config().incarnation, stamp, lacks_majority: false };
                let place = DeviceSpec::read(&engine.state().hive, resource);
                self.parts.witness.poll(Poll {
                    resource,
                    place,
                    voter,
                    stamp,
                    request: requests_grace.then_some(request),
                });
            }
            Effect::WitnessEnd => self.parts.witness.end(),
            Effect::Rejoin { lineage, via } => self.start_over(lineage, via),
            Effect::Notice(notice) => self.tell(notice),
            Effect::Updated(update) => self.tell_update(&update),
            // Only simulated engines trace their states.
            Effect::Applied(_) => {}
            Effect::Panicked { index, message } => {
                self.parts.log.error("DM", format!("a bug: applying entry {index} panicked: {message}"));
            }
            Effect::Unwell(why) => self.unwell = Some(why),
            Effect::Stopped => self.phase = Phase::MonitorsEnding,
        }
    }

    /// Into the cluster log and the history.
    fn tell(&self, notice: Arc<Notice>) {
        self.parts.log.notice(&notice);
        self.parts.history.tell(notice);
    }

    /// After a step: acts on what has changed in the agreed state, and tells clients to look.
    fn settle(&mut self) {
        let engine = &self.parts.engine;
        let visible = Visible {
            applied: engine.state().applied,
            leader: engine.leader(),
            is_quorate: engine.is_quorate(self.parts.clock.now()),
            is_in_grace: engine.is_in_grace(self.parts.clock.now()),
        };
        if self.parts.monitors.changes() != self.monitor_changes {
            self.monitor_changes = self.parts.monitors.changes();
            self.tell_own();
        }
        if self.visible.as_ref() == Some(&visible) {
            return;
        }
        let is_news = self.visible.as_ref().is_none_or(|old| old.applied != visible.applied);
        self.visible = Some(visible);
        if is_news {
            self.parts.log.limit(&self.parts.engine.state().config);
            self.parts.history.catch_up(&self.parts.engine.state().later.recent);
            self.follow_addresses();
            self.follow_secret();
        }
        self.bump();
    }

    /// Connects to where the cluster says that its nodes listen, and remembers it for the next start.
    fn follow_addresses(&mut self) {
        let me = self.parts.facts.node;
        let nodes = &self.parts.engine.state().nodes;
        // A newcomer knows nobody before its first snapshot, and an evicted node nobody any more.
        if !nodes.contains_key(&me) {
            return;
        }
        self.parts.peers.follow_networks(self.parts.engine.state());
        let news: Vec<(NodeId, String)> = nodes
            .iter()
            .filter(|(node, facts)| **node != me && self.agreed.get(node) != Some(&facts.config.address))
            .map(|(node, facts)| (*node, facts.config.address.clone()))
            .collect();
        // Somebody who called and is not known yet may have joined a moment ago, or be of another line of descent.
        let is_gone = |node: NodeId| self.agreed.contains_key(&node) && !nodes.contains_key(&node);
        let has_gone = self.agreed.keys().any(|node| is_gone(*node));
        if news.is_empty() && !has_gone {
            return;
        }
        self.parts.peers.forget(is_gone);
        self.agreed.retain(|node, _| nodes.contains_key(node));
        for (node, address) in news {
            self.parts.peers.hear_address(node, &address);
            self.agreed.insert(node, address);
        }
        self.parts.identity.peers = self.agreed.clone();
        self.parts.store.save_identity(self.parts.identity.clone(), self.parts.directory.clone());
    }

    fn bump(&self) {
        self.parts.changed.send_modify(|count| *count += 1);
    }

    /// The engine hears when the clock of the computer was set, or has gone on while the computer slept.
    fn follow_clock(&mut self) {
        let shown = self.parts.clock.shown();
        if shown.apart(self.parts.engine.clock()) >= CLOCK_STEP {
            self.step(Event::Clock { shown });
        }
    }

    fn own_gossip(&self) -> Gossip {
        Gossip {
            process_id: self.parts.facts.process_id,
            api_address: self.parts.facts.api_address.clone(),
            monitors: self.parts.monitors.list(),
            reached: self.parts.table.reached(),
        }
    }

    fn tell_own(&self) {
        if self.parts.table.own(self.parts.facts.node, self.own_gossip()) {
            self.bump();
        }
    }

    fn gossip(&mut self) {
        self.follow_clock();
        self.tell_own();
        self.look_whether_expelled();
        self.parts.peers.tell(self.own_gossip());
    }
}
