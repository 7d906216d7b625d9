//! The monitor's side: a thread with a [`VirtualMonitor`] for each resource, driven by the requests
//! of a test.
//!
//! In a *turn*, the test sends the virtual time and any inputs, and the monitor runs until it is
//! idle.

use std::collections::BTreeMap;
use std::io::BufReader;
use std::os::unix::net::UnixStream;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use resmon::local_registry::LocalRegistry;
use resmon::protocol::FRAMES;
use resmon::virtual_monitor::{self, ActivitySignal, MonitorEvent, Options, VirtualMonitor};

use super::protocol::{Input, Report, Request, Setup};
use crate::library::Source;

/// An idle monitor is woken by its signal; this only bounds the wait.
const IDLE_WAIT: Duration = Duration::from_secs(1);

/// Serves one resource.
struct Server {
    serial: u64,
    connection: Arc<Mutex<UnixStream>>,
    signal: Arc<ActivitySignal>,
    monitor: VirtualMonitor,
    /// The virtual time of the last turn.
    now: Option<u64>,
    /// The deadline that was last reported to the test.
    next_deadline: Option<u64>,
    /// The test will give another turn without being asked again.
    is_turn_due: bool,
}

/// Wakes the thread of a [`Server`] for a turn.
struct ServerHandle {
    turns: Sender<(u64, Vec<Input>)>,
    signal: Arc<ActivitySignal>,
}

/// Serves the test until it requests an exit, or exits itself. This thread runs no library code, so
/// it notices a test that was killed while a library hangs.
pub(super) fn serve(connection: UnixStream) -> ! {
    let mut reader =
        BufReader::new(connection.try_clone().expect("a new process has descriptors to spare"));
    let connection = Arc::new(Mutex::new(connection));
    let mut servers = BTreeMap::new();

    while let Ok(Some((serial, request))) = FRAMES.read::<(u64, Request)>(&mut reader) {
        let connection = Arc::clone(&connection);
        match request {
            Request::Check { type_name, file } => {
                std::thread::spawn(move || {
                    let result = virtual_monitor::Library::load(&type_name, &file);
                    let result = result.map(drop).map_err(|error| error.to_string());
                    send(&connection, serial, &Report::Checked(result));
                });
            }
            Request::Open(setup) => {
                let (turns, receiver) = channel();
                let signal = ActivitySignal::new();
                servers.insert(serial, ServerHandle { turns, signal: Arc::clone(&signal) });
                std::thread::spawn(move || {
                    let run = || Server::new(serial, connection, signal, &setup).run(&receiver);
                    // Otherwise the test would wait forever for the turn to end.
                    if catch_unwind(AssertUnwindSafe(run)).is_err() {
                        std::process::abort();
                    }
                });
            }
            Request::Run { now, inputs } => {
                let server = &servers[&serial];
                // Cannot fail: the thread runs until its handle is dropped.
                let _ = server.turns.send((now, inputs));
                server.signal.notify_activity();
            }
            Request::Forget => drop(servers.remove(&serial)),
            Request::Exit => std::process::exit(0),
        }
    }

    super::process_tree::kill_own();
    std::process::abort()
}

fn send(connection: &Mutex<UnixStream>, serial: u64, report: &Report) {
    let connection = connection.lock().unwrap_or_else(PoisonError::into_inner);
    // If the test is gone, `serve` ends this process.
    let _ = FRAMES.write(&*connection, &(serial, report));
}

impl Server {
    fn new(
        serial: u64,
        connection: Arc<Mutex<UnixStream>>,
        signal: Arc<ActivitySignal>,
        setup: &Setup,
    ) -> Server {
        let library = match &setup.library.source {
            Source::Linked(constructor) => constructor.call(),
            Source::File(file) => {
                virtual_monitor::Library::from_file(setup.library.type_name(), file)
            }
        };

        let options = Options {
            real_time_limit: setup.real_time_limit,
            uses_virtual_clock: setup.uses_virtual_clock,
            local_registry: Some(LocalRegistry::for_node(&setup.node_dir)),
        };
        let monitor = VirtualMonitor::open(
            &signal,
            &library,
            options,
            setup.resource,
            setup.generation,
            &setup.spec,
        );

        Server {
            serial,
            connection,
            signal,
            monitor,
            now: None,
            next_deadline: None,
            is_turn_due: true,
        }
    }

    fn run(&mut self, turns: &Receiver<(u64, Vec<Input>)>) {
        loop {
            match turns.try_recv() {
                Ok((now, inputs)) => self.run_turn(now, inputs),
                Err(TryRecvError::Empty) => self.wait(),
                Err(TryRecvError::Disconnected) => return,
            }
        }
    }

    /// Asks the test for a turn if the monitor has new work or a changed deadline, then waits for
    /// activity.
    fn wait(&mut self) {
        if !self.is_turn_due
            && (self.monitor.has_work() || self.monitor.next_deadline() != self.next_deadline)
        {
            self.is_turn_due = true;
            self.send(&Report::HasWork);
        }
        self.signal.wait(IDLE_WAIT);
    }

    /// Delivers the inputs and runs the monitor at virtual time `now`, waiting in real time while
    /// the library's code is busy. Ends the turn by reporting `Idle` with the next deadline.
    fn run_turn(&mut self, now: u64, inputs: Vec<Input>) {
        self.monitor.own_all_threads();

        // The inputs must see an up-to-date clock, but be handled before any timer that is due now.
        // So advance to just before `now`. No timer is due earlier.
        let previous = self.now.replace(now);
        let has_skipped_time = previous.is_some_and(|last| last + 1 < now);
        if has_skipped_time && !inputs.is_empty() {
            let _ = self.monitor.advance_to(now - 1);
        }

        for input in inputs {
            match input {
                Input::Message(message) => self.monitor.receive(*message),
                Input::SetFault { entry, fault } => self.monitor.set_fault(entry, fault),
                Input::LoseService => self.monitor.lose_service(),
                Input::LoseLease => self.monitor.lose_lease(),
                Input::ShutDown => self.monitor.shut_down(),
            }
        }

        while let Some(timeout) = self.monitor.advance_to(now) {
            self.send_events();
            self.signal.wait(timeout);
        }

        // Checked before the events are sent: once a resource is closed, its events are complete.
        let is_closed = self.monitor.is_closed();
        self.send_events();
        self.next_deadline = self.monitor.next_deadline();
        self.is_turn_due = false;
        self.send(&Report::Idle { next_deadline: self.next_deadline, is_closed });
    }

    fn send_events(&self) {
        for event in self.monitor.take_events() {
            self.send(&match event {
                MonitorEvent::Called(entry) => Report::Called(entry),
                MonitorEvent::Sent(message) => Report::Sent(Box::new(message)),
            });
        }
    }

    fn send(&self, report: &Report) {
        send(&self.connection, self.serial, report);
    }
}
