//! Nodes that run an algorithm against one device, with a queue of events of their own.
//!
//! A story drives it alone; a [`World`](crate::World) drives it for its witness. The type's code takes no virtual time.

mod device_calls;
mod invariants;
mod node;

use std::collections::BTreeMap;

use cluster_api::codes::win32::{ERROR_OPERATION_ABORTED, ERROR_SUCCESS};
use cluster_api::device::{DeviceState, Initiator};
use cluster_api::simulation::{self, Command, Entry, Report};

use self::device_calls::Call;
use self::invariants::Watch;
use self::node::{Instance, Node, Staleness};
use super::sequence::EventKind;
use super::{Action, Algorithm, Attempt, Error, Invariant, LogLine, Outcome};

/// How long a challenger waits after a failure, and how much longer each next node does, so that they fall out of step.
const RETRY_MS: u64 = 1_000;
const RETRY_STAGGER_MS: u64 = 37;
/// The ticket of a call that no Cluster service waits for.
const NO_TICKET: u64 = 0;

/// What a node's Cluster service is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notification {
    Returned { entry: Entry, ticket: u64, code: u32 },
    QuorumLost,
    ResourceFailed,
}

enum Event {
    /// Starts the entry points that may start.
    StartCalls,
    Retry,
    /// A sleep is over at this time of the node's clock.
    Timer {
        wait: u64,
        local_ms: u64,
    },
    /// A request leaves its node.
    Send(Call),
    /// It reaches the device.
    Arrive(Call),
    /// Its outcome reaches the node.
    Answer(Call, simulation::Outcome),
}

/// Dropping it ends the threads of its instances.
pub(crate) struct Testbed {
    algorithm: Algorithm,
    now_ms: u64,
    device: DeviceState,
    /// What it held at the last line of the log.
    logged_content: String,
    nodes: BTreeMap<u32, Node>,
    /// By time and sequence number, each with its node and the connection of the instance that it concerns.
    queue: BTreeMap<(u64, u64), (u32, u64, Event)>,
    last_sequence: u64,
    last_connection: u64,
    watch: Watch,
    /// Whether the library looks out for waits in real time.
    is_watched: bool,
    exchanges: usize,
    /// The numbers of the exchanges in which it has seen one.
    pub(super) blocked: Vec<usize>,
    pub(super) longest_sleep_ms: u64,
    pub(crate) outcome: Outcome,
    pub(crate) notifications: Vec<(u32, Notification)>,
    /// Nothing more happens after it.
    pub(crate) error: Option<Error>,
}

impl Testbed {
    pub(crate) fn new(algorithm: Algorithm, time_max_ms: u64, is_watched: bool) -> Testbed {
        Testbed {
            algorithm,
            now_ms: 0,
            device: DeviceState::default(),
            logged_content: String::new(),
            nodes: BTreeMap::new(),
            queue: BTreeMap::new(),
            last_sequence: 0,
            last_connection: 0,
            watch: Watch::new(time_max_ms),
            is_watched,
            exchanges: 0,
            blocked: Vec::new(),
            longest_sleep_ms: 0,
            outcome: Outcome::default(),
            notifications: Vec::new(),
            error: None,
        }
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    pub(crate) fn next_at(&self) -> Option<u64> {
        self.queue.keys().next().map(|(at, _)| *at).filter(|_| self.error.is_none())
    }

    /// The nodes that have an instance.
    pub(crate) fn open_nodes(&self) -> Vec<u32> {
        self.nodes.iter().filter(|(_, node)| node.instance.is_some()).map(|(id, _)| *id).collect()
    }

    pub(crate) fn is_paused(&self, id: u32) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.paused_until > self.now_ms)
    }

    pub(super) fn is_cut(&self, id: u32) -> bool {
        self.nodes.get(&id).is_some_and(|node| node.is_cut)
    }

    /// Whether a node believes that it owns the device.
    pub(super) fn believes(&self, id: u32) -> bool {
        self.nodes.get(&id).and_then(|node| node.instance.as_ref()).is_some_and(|instance| instance.believes)
    }

    /// Sets whether a node reaches the device, and what distance adds to the round trip of its next call.
    pub(crate) fn set_path(&mut self, id: u32, is_cut: bool, distance_ms: u64) {
        let node = self.node(id);
        node.distance_ms = distance_ms;
        if node.is_cut != is_cut {
            self.apply(id, if is_cut { Action::Cut } else { Action::Mend });
        }
    }

    /// Opens the resource on a node, in place of an earlier instance.
    pub(crate) fn open(&mut self, id: u32, name: &str) {
        self.destroy(id);
        self.last_connection += 1;
        let initiator = Initiator { node: name.to_owned(), connection: self.last_connection };
        let (type_name, properties) = (self.algorithm.type_name.clone(), self.algorithm.properties.clone());
        let (now_ms, is_watched) = (self.local_ms(id), self.is_watched);
        self.node(id).initiator = initiator.clone();
        self.exchange(id, Command::Open { type_name, initiator, properties, now_ms, is_watched });
        if self.node(id).instance.is_none() {
            self.error.get_or_insert(Error::Refused("open must not sleep or call the device".to_owned()));
        }
    }

    pub(crate) fn apply(&mut self, id: u32, action: Action) {
        let now_ms = self.now_ms;
        let node = self.node(id);
        match action {
            Action::Arbitrate | Action::Challenge => {
                let Some(instance) = &mut node.instance else { return };
                instance.is_challenging |= action == Action::Challenge;
                if !instance.is_arbitrating() {
                    self.call(id, Entry::Arbitrate, NO_TICKET);
                }
            }
            Action::Release => self.call(id, Entry::Release, NO_TICKET),
            Action::Kill if node.instance.is_some() => {
                self.destroy(id);
                self.log(id, EventKind::Stopped, "ends");
            }
            Action::Start if node.instance.is_none() => {
                let name = node.initiator.node.clone();
                self.log(id, EventKind::Started, "starts");
                self.open(id, &name);
            }
            Action::Kill | Action::Start => {}
            Action::Cut => {
                node.is_cut = true;
                let initiator = node.initiator.clone();
                self.device.disconnect(&initiator);
                self.disturb(id);
                self.log(id, EventKind::Cut, "is cut off from the device");
            }
            Action::Mend => {
                node.is_cut = false;
                self.watch.restart_wait();
                self.log(id, EventKind::Mended, "reaches the device again");
            }
            Action::Drift { ppm } => {
                node.set_drift(now_ms, ppm);
                self.log(id, EventKind::Note, format!("has a clock that drifts by {:+} %", f64::from(ppm) / 10_000.0));
            }
            Action::Pause { ms } => self.pause(id, ms),
            Action::AtCall { call, fault, ms } => node.call_faults.push((node.calls.saturating_add(call), fault, ms)),
        }
    }

    /// Calls an entry point when those before it have returned. As in a monitor, Release and Terminate do not wait for
    /// Arbitrate and Online, and abort them.
    pub(crate) fn call(&mut self, id: u32, entry: Entry, ticket: u64) {
        let Some(instance) = &mut self.node(id).instance else { return };
        let dropped = instance.enqueue(entry, ticket);
        for (entry, ticket) in dropped {
            self.notifications.push((id, Notification::Returned { entry, ticket, code: ERROR_OPERATION_ABORTED }));
        }
        self.schedule(self.now_ms, id, Event::StartCalls);
    }

    /// Handles all events up to this time.
    pub(crate) fn run_until(&mut self, until_ms: u64) {
        while let Some(at) = self.next_at().filter(|at| *at <= until_ms) {
            self.pass_time(at);
            let Some((_, (id, connection, event))) = self.queue.pop_first() else { break };
            let node = self.node(id);
            let paused_until = node.paused_until;
            if node.instance.is_none() || node.initiator.connection != connection {
                continue;
            }
            if paused_until > at && !matches!(event, Event::Arrive(_)) {
                self.schedule(paused_until, id, event);
            } else {
                self.handle(id, event);
            }
        }
        self.pass_time(until_ms);
    }

    fn handle(&mut self, id: u32, event: Event) {
        match event {
            Event::StartCalls => self.start_calls(id),
            Event::Retry if self.instance(id).is_some_and(|instance| instance.is_challenging) => {
                self.apply(id, Action::Challenge);
            }
            Event::Retry => {}
            // Its clock has been slowed down meanwhile.
            Event::Timer { wait, local_ms } if self.local_ms(id) < local_ms => self.set_timer(id, wait, local_ms),
            Event::Timer { wait, .. } => self.wake(id, wait, simulation::Outcome::Elapsed),
            Event::Send(call) => self.send_request(id, call),
            Event::Arrive(call) => self.answer_request(id, call),
            Event::Answer(call, outcome) => self.deliver_answer(id, call, outcome),
        }
    }

    fn start_calls(&mut self, id: u32) {
        let (at_ms, now_ms) = (self.now_ms, self.local_ms(id));
        let is_undisturbed = self.node(id).is_healthy(at_ms);
        while let Some(state) = self.instance(id)
            && let Some(entry) = state.start_next(at_ms, is_undisturbed)
        {
            let instance = state.number;
            let kind = match entry {
                Entry::Arbitrate => EventKind::Arbitrate,
                Entry::Release | Entry::Offline | Entry::Terminate => EventKind::Released,
                Entry::Online => EventKind::Log,
            };
            self.log(id, kind, format!("calls {entry:?}"));
            self.exchange(id, Command::Call { instance, entry, now_ms });
        }
    }

    fn wake(&mut self, id: u32, wait: u64, outcome: simulation::Outcome) {
        let now_ms = self.local_ms(id);
        let Some(instance) = self.instance(id).map(|instance| instance.number) else { return };
        self.exchange(id, Command::Wake { instance, wait, outcome, now_ms });
    }

    fn exchange(&mut self, id: u32, command: Command) {
        self.exchanges += 1;
        match self.algorithm.send(command) {
            Ok(reports) => reports.into_iter().for_each(|report| self.on_report(id, report)),
            Err(error) => self.error = Some(error),
        }
    }

    fn on_report(&mut self, id: u32, report: Report) {
        match report {
            Report::Type { .. } => {}
            Report::Opened { instance } => self.node(id).instance = Some(Instance::new(instance)),
            Report::Refused { text } => self.error = Some(Error::Refused(text)),
            Report::Escaped { text } => self.error = Some(Error::Escaped(text)),
            Report::Blocked => self.blocked.push(self.exchanges),
            Report::Logged { text } => self.log(id, EventKind::Log, format!("logs: {text}")),
            Report::Panicked { text } => self.violate(Invariant::NoPanic, self.now_ms, text),
            Report::Sleeps { wait, ms } => {
                self.longest_sleep_ms = self.longest_sleep_ms.max(ms);
                self.instance(id).into_iter().for_each(Instance::go_on);
                let local_ms = self.local_ms(id).saturating_add(ms);
                self.set_timer(id, wait, local_ms);
            }
            Report::Requests { wait, request, location } => self.make_call(id, wait, request, location),
            Report::Returned { entry, code, is_defending } => self.on_returned(id, entry, code, is_defending),
            Report::Lost => {
                self.log(id, EventKind::Lost, "reports that the device is lost");
                self.check_loss(id);
                self.notifications.push((id, Notification::QuorumLost));
            }
            Report::Failed => {
                self.instance(id).into_iter().for_each(|instance| instance.is_online = false);
                self.notifications.push((id, Notification::ResourceFailed));
            }
        }
    }

    fn on_returned(&mut self, id: u32, entry: Entry, mut code: u32, is_defending: bool) {
        let (now_ms, has_healthy_owner) = (self.now_ms, self.has_healthy_owner());
        let Some(instance) = self.instance(id) else { return };
        let Some(call) = instance.finish(entry) else { return };
        let mut note = "";
        if entry == Entry::Arbitrate {
            if code == ERROR_SUCCESS && call.is_aborted {
                instance.queued.push_front((Entry::Release, NO_TICKET));
                code = ERROR_OPERATION_ABORTED;
            }
            instance.go_on();
            instance.believes |= code == ERROR_SUCCESS;
            instance.is_challenging &= code != ERROR_SUCCESS && !has_healthy_owner;
            if instance.is_challenging {
                self.schedule(now_ms + RETRY_MS + RETRY_STAGGER_MS * u64::from(id), id, Event::Retry);
            }
            if code == ERROR_SUCCESS && !is_defending {
                note = ", without a defender (a thread of its own does not run in virtual time)";
            }
            self.outcome.arbitrations.push(Attempt { node: id, began_ms: call.began_ms, ended_ms: now_ms, code });
        } else if entry == Entry::Online {
            instance.is_online = code == ERROR_SUCCESS && !call.is_aborted;
        }
        let kind = match (entry == Entry::Arbitrate, code == ERROR_SUCCESS) {
            (true, true) => EventKind::Won,
            (true, false) => EventKind::Failed,
            (false, _) => EventKind::Log,
        };
        self.log(id, kind, format!("returns {code} from {entry:?}{note}"));
        self.notifications.push((id, Notification::Returned { entry, ticket: call.ticket, code }));
        self.schedule(now_ms, id, Event::StartCalls);
    }

    fn pause(&mut self, id: u32, ms: u64) {
        let until = self.now_ms.saturating_add(ms);
        let node = self.node(id);
        node.paused_until = node.paused_until.max(until);
        self.hold_up(id, until);
        self.log(id, EventKind::Paused(Some(ms)), format!("is paused for {ms} ms"));
        // So that whoever drives the testbed comes by at its end.
        self.schedule(until, id, Event::StartCalls);
    }

    /// Notes that a node cannot learn anything before this time.
    fn hold_up(&mut self, id: u32, until_ms: u64) {
        let node = self.node(id);
        node.held_until = node.held_until.max(until_ms);
        node.instance.iter_mut().for_each(|instance| instance.staleness = Staleness::Stale);
        self.disturb(id);
    }

    fn disturb(&mut self, id: u32) {
        self.instance(id).into_iter().for_each(|instance| instance.is_undisturbed = false);
        self.watch.restart_wait();
    }

    fn destroy(&mut self, id: u32) {
        let node = self.node(id);
        let Some(instance) = node.instance.take() else { return };
        (node.paused_until, node.held_until) = (0, 0);
        let initiator = node.initiator.clone();
        self.device.disconnect(&initiator);
        self.watch.restart_wait();
        // What its code does now, a machine without power would not have done.
        let _ = self.algorithm.send(Command::Destroy { instance: instance.number });
    }

    fn set_timer(&mut self, id: u32, wait: u64, local_ms: u64) {
        let at = self.node(id).time_of(local_ms);
        self.schedule(at, id, Event::Timer { wait, local_ms });
    }

    fn schedule(&mut self, at_ms: u64, id: u32, event: Event) {
        self.last_sequence += 1;
        let connection = self.node(id).initiator.connection;
        self.queue.insert((at_ms.max(self.now_ms), self.last_sequence), (id, connection, event));
    }

    fn log(&mut self, node: u32, kind: EventKind, text: impl Into<String>) {
        let content = Some(describe_device(&self.device)).filter(|content| *content != self.logged_content);
        if let Some(content) = &content {
            self.logged_content.clone_from(content);
        }
        if kind == EventKind::Arbitrate {
            self.node(node).location = None;
        }
        let follows_call = matches!(kind, EventKind::Won | EventKind::Failed | EventKind::Lost | EventKind::Paused(_));
        let location = (follows_call || kind.is_device_call()).then(|| self.node(node).location.clone()).flatten();
        self.outcome.log.push(LogLine { at_ms: self.now_ms, node, text: text.into(), kind, content, location });
    }

    fn local_ms(&mut self, id: u32) -> u64 {
        let now_ms = self.now_ms;
        self.node(id).local_ms(now_ms)
    }

    fn node(&mut self, id: u32) -> &mut Node {
        self.nodes.entry(id).or_insert_with(|| Node::new(id))
    }

    fn instance(&mut self, id: u32) -> Option<&mut Instance> {
        self.node(id).instance.as_mut()
    }
}

/// What a device holds, in a few words; empty for a new one.
fn describe_device(device: &DeviceState) -> String {
    let holders = [
        device.reservation.as_ref().map(|node| format!("reserved by {node}")),
        device.lock.as_ref().map(|holder| format!("locked by {}", holder.node)),
        device.lease.as_ref().map(|lease| format!("last leased to {}", lease.holder.node)),
    ];
    holders.into_iter().flatten().chain(device.records.values().cloned()).collect::<Vec<_>>().join(", ")
}

impl Drop for Testbed {
    fn drop(&mut self) {
        self.open_nodes().into_iter().for_each(|id| self.destroy(id));
    }
}
