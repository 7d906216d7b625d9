//! The monitor's side: one [`VirtualMonitor`], driven by the requests of a test.
//!
//! In a *turn*, the test sends the virtual time and any inputs, and the monitor runs until it is
//! idle.

use std::io::BufReader;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use resmon::local_registry::LocalRegistry;
use resmon::protocol::FRAMES;
use resmon::virtual_monitor::{self, ActivitySignal, MonitorEvent, Options, VirtualMonitor};

use super::protocol::{Input, Report, Request, Setup, entry_name};
use crate::library::Source;

/// An idle monitor is woken by its signal; this only bounds the wait.
const IDLE_WAIT: Duration = Duration::from_secs(1);

struct Server {
    connection: UnixStream,
    signal: Arc<ActivitySignal>,
    monitor: VirtualMonitor,
    /// The virtual time of the last turn.
    now: Option<u64>,
    /// The deadline that was last reported to the test.
    next_deadline: Option<u64>,
    /// The test will give another turn without being asked again.
    is_turn_due: bool,
}

/// Serves the test until it requests an exit, or exits itself.
pub(super) fn serve(connection: UnixStream) -> ! {
    let signal = ActivitySignal::new();
    let requests = read_requests(&connection, &signal);
    match requests.recv() {
        Ok(Request::Open(setup)) => Server::new(connection, signal, &setup).run(&requests),
        Ok(Request::Check { type_name, file }) => {
            let result = virtual_monitor::Library::load(&type_name, &file);
            let _ = FRAMES.write(
                &connection,
                &Report::Checked(result.map(drop).map_err(|error| error.to_string())),
            );
        }
        Ok(Request::Run { .. } | Request::Exit) | Err(_) => {}
    }
    std::process::exit(0)
}

/// Reads on a thread of its own, which also notices a test that was killed while the library hangs.
fn read_requests(connection: &UnixStream, signal: &Arc<ActivitySignal>) -> Receiver<Request> {
    let (sender, requests) = channel();
    let mut reader =
        BufReader::new(connection.try_clone().expect("a new process has descriptors to spare"));
    let signal = Arc::clone(signal);

    std::thread::spawn(move || {
        while let Ok(Some(request)) = FRAMES.read(&mut reader) {
            let _ = sender.send(request);
            signal.notify_activity();
        }
        super::process_tree::kill_own();
    });
    requests
}

impl Server {
    fn new(connection: UnixStream, signal: Arc<ActivitySignal>, setup: &Setup) -> Server {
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

        monitor.own_all_threads();
        Server { connection, signal, monitor, now: None, next_deadline: None, is_turn_due: true }
    }

    fn run(&mut self, requests: &Receiver<Request>) {
        loop {
            match requests.try_recv() {
                Ok(Request::Run { now, inputs }) => self.run_turn(now, inputs),
                Ok(Request::Exit | Request::Open(_) | Request::Check { .. }) => return,
                Err(_) => self.wait(),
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
                Input::SetFault { entry, fault } => {
                    self.monitor.set_fault(entry_name(&entry), fault)
                }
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
                MonitorEvent::Called(entry) => Report::Called(entry.to_owned()),
                MonitorEvent::Sent(message) => Report::Sent(Box::new(message)),
            });
        }
    }

    fn send(&self, report: &Report) {
        // If the test is gone, the reader ends this process.
        let _ = FRAMES.write(&self.connection, report);
    }
}
