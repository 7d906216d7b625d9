//! The test's side of the connection to the verifier in a monitor, and the questions that cases ask
//! through it.

use std::io::BufReader;
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Result, anyhow, bail};
use object::Object;
use resmon::protocol::{CALL_IS_ALIVE, GO_EXPORTS, HELLO_FRAMES};
use wolfden_api::EntryPointKind;
use wolfden_instrumentation::protocol::{
    Activity, Command, FRAMES, Fault, Finding, Holding, Kind, Message, Process, Progress,
    Recording, Reply, Running, Stack,
};
use wolfden_instrumentation::rules::Rule;
use wolfden_os::admission::blocking::{self, Connection};
use wolfden_os::lab_clock::Instant;

use super::evidence::SharedEvidence;
use super::monitor_harness::{Harness, RESPONSE_TIMEOUT};

/// How long a process may take to exit after it is killed, or a thread after it is asked to stop.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a library may take to notice a failure: it may answer polls from a thread that checks
/// periodically.
pub(super) const NOTICE_TIMEOUT: Duration = Duration::from_secs(5);
pub(super) const POLL_PAUSE: Duration = Duration::from_millis(50);
/// How long a library may take to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

pub(super) struct Instrumentation {
    socket: TcpStream,
    replies: Receiver<Reply>,
}

impl Instrumentation {
    /// Accepts the verifier's connection from a monitor that has already connected to its service.
    /// Returns `None` if the monitor has no instrumentation.
    pub(super) fn accept(
        listener: &TcpListener,
        token: &str,
        evidence: SharedEvidence,
    ) -> Option<Instrumentation> {
        let hello = Message::Hello { token: token.into() };
        let authenticate = move |connection: &Connection| {
            let first_message = HELLO_FRAMES.read::<Message>(connection).ok()??;
            (first_message == hello).then_some(())
        };
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        let keep_waiting = |is_pending: bool| is_pending && Instant::now() < deadline;
        let (socket, ()) = blocking::accept_one(listener, authenticate, keep_waiting).ok()??;

        let mut reader = BufReader::new(socket.try_clone().ok()?);
        let (sender, replies) = channel();
        std::thread::spawn(move || {
            while let Ok(Some(message)) = FRAMES.read(&mut reader) {
                match message {
                    Message::Finding(finding) => evidence.report(finding),
                    // The case may have ended.
                    Message::Reply(reply) => drop(sender.send(reply)),
                    Message::Abandoned => evidence.lock().is_abandoned = true,
                    Message::Inconclusive(text) => {
                        evidence.note_not_checked(format!("one call, because {text}"))
                    }
                    Message::Hello { .. } => {}
                }
            }
        });
        Some(Instrumentation { socket, replies })
    }

    /// Sends a command and waits for the reply; `None` if the monitor has exited. All earlier
    /// findings have been reported by the time this returns.
    pub(super) fn ask(&self, command: &Command) -> Option<Reply> {
        // The reader notices a failure too, after the last finding.
        let _ = FRAMES.write(&self.socket, command);
        self.replies.recv_timeout(RESPONSE_TIMEOUT).ok()
    }
}

/// Defines methods that each send a [`Command`] and unwrap the [`Reply`] of the same name.
macro_rules! questions {
    ($($method:ident: $name:ident -> $type:ty;)*) => {$(
        pub(super) fn $method(&mut self) -> Result<$type> {
            match self.instruct(Command::$name)? {
                Reply::$name(answer) => Ok(answer),
                other => Err(anyhow!("the verifier answered {other:?}")),
            }
        }
    )*};
}

impl Harness {
    questions! {
        holdings: Holdings -> Vec<Holding>;
        activity: Activity -> Activity;
        recording: Recording -> Recording;
        progress: Progress -> Progress;
        processes: Processes -> Vec<Process>;
    }

    pub(super) fn instruct(&mut self, command: Command) -> Result<Reply> {
        let Some(instrumentation) = &self.instrumentation else {
            bail!("this monitor has no verifier")
        };
        instrumentation.ask(&command).ok_or_else(|| self.crash_error())
    }

    /// Arms a fault in the verifier. The monitor's warnings are then ignored until
    /// [`Harness::stop_fault_injection`].
    pub(super) fn arm(&mut self, fault: Fault) -> Result<()> {
        self.evidence.lock().is_injecting_faults = true;
        self.instruct(Command::Arm(fault)).map(drop)
    }

    pub(super) fn disarm(&mut self) -> Result<()> {
        self.instruct(Command::Disarm).map(drop)
    }

    /// Disarms the fault, discards the statuses that it caused, and counts warnings again.
    pub(super) fn stop_fault_injection(&mut self) -> Result<()> {
        self.disarm()?;
        self.unsolicited_statuses(Duration::ZERO)?;
        self.evidence.lock().is_injecting_faults = false;
        Ok(())
    }

    /// Runs `work`, and returns the calls that the library has made meanwhile.
    pub(super) fn record(
        &mut self,
        work: impl FnOnce(&mut Harness) -> Result<()>,
    ) -> Result<Recording> {
        self.instruct(Command::Record)?;
        work(self)?;
        self.recording()
    }

    pub(super) fn report(&self, rule: Rule, text: impl Into<String>, stack: Stack) {
        self.evidence.report(Finding::error(rule, text, stack));
    }

    /// Where the last result of an entry point came from; nowhere without instrumentation.
    pub(super) fn result_of(&mut self, entry_point: EntryPointKind) -> Result<Stack> {
        if self.instrumentation.is_none() {
            return Ok(Stack::default());
        }
        Ok(stack_of(&self.activity()?.results, entry_point))
    }

    /// An IsAlive call that `began` at this time has succeeded. If the call has left a slow check
    /// to a thread, this waits for the thread. Returns whether the resource is still alive.
    pub(super) fn finish_health_check(
        &mut self,
        id: u128,
        began: std::time::Instant,
    ) -> Result<bool> {
        if began.elapsed() < resapi::ffi::HEALTH_CHECK_WAIT || self.instrumentation.is_none() {
            return Ok(true);
        }

        self.wait_until(NOTICE_TIMEOUT, |harness| {
            let threads = harness.activity()?.threads;
            Ok(!threads.iter().any(|thread| thread.stack.is_from(EntryPointKind::IsAlive)))
        })?;
        // A late failure fails both polls. LooksAlive alone only makes the monitor ask IsAlive.
        Ok(self.looks_alive(id)? || self.poll(id, CALL_IS_ALIVE)?)
    }

    /// Waits, for a limited time, until each of the library's threads has blocked or exited.
    pub(super) fn wait_until_idle(&mut self) -> Result<()> {
        self.wait_until_or_idle(Duration::ZERO, |_| Ok(false)).map(drop)
    }

    /// Like [`Harness::wait_until`], but then also waits until the library is idle. A case
    /// uses this to let the library's threads get as far as they can.
    pub(super) fn wait_until_or_idle(
        &mut self,
        timeout: Duration,
        mut condition: impl FnMut(&mut Harness) -> Result<bool>,
    ) -> Result<bool> {
        let mut is_met = self.wait_until(timeout, &mut condition)?;
        if is_met || self.is_never_idle || self.instrumentation.is_none() {
            return Ok(is_met);
        }

        // The library must be idle twice in a row, because threads are inspected one at a time and
        // may wake each other meanwhile.
        let mut idle_looks = 0;
        let has_ended = self.wait_until(IDLE_TIMEOUT, |harness| {
            idle_looks = if harness.activity()?.is_idle { idle_looks + 1 } else { 0 };
            if idle_looks == 2 {
                harness.flush()?;
            }
            is_met = condition(harness)?;
            Ok(is_met || idle_looks == 2)
        })?;
        self.is_never_idle = !has_ended;
        Ok(is_met)
    }

    /// Reports each process and listening socket that is still active a while after `when`, which
    /// begins with the name of an entry point. Returns true if everything has stopped.
    pub(super) fn expect_stopped(&mut self, when: &str) -> Result<bool> {
        let is_stopped = |harness: &mut Harness| Ok(in_service(&harness.activity()?).is_empty());
        if self.wait_until(STOP_TIMEOUT, is_stopped)? {
            return Ok(true);
        }

        let activity = self.activity()?;
        let entry_point = when.split(' ').next().unwrap_or_default();
        let kind = EntryPointKind::from_name(entry_point);
        let place = kind.map(|kind| stack_of(&activity.entry_points, kind)).unwrap_or_default();
        for running in in_service(&activity) {
            let text = format!("{} started here is still active after {when}", running.kind.noun());
            let finding = Finding::error(Rule::StillRunning, text, running.stack.clone());
            self.evidence.report(finding.with(entry_point, place.clone()));
        }
        Ok(false)
    }

    /// Reports that a call has not returned, with the place of each thread of the library.
    pub(super) fn report_stuck(&mut self, rule: Rule, text: &str) {
        let Ok(Activity { mut threads, .. }) = self.activity() else { return };
        // The finding is located at the first thread: entry points sort before workers, newest
        // first.
        threads.sort_by_key(|thread| (thread.is_worker, std::cmp::Reverse(thread.id)));
        let mut threads = threads.into_iter();
        let Some(first) = threads.next() else { return };

        let place = first.call.map_or("after this call".into(), |call| format!("in {call} here"));
        let mut finding = Finding::error(rule, format!("{text}; it is {place}"), first.stack);
        for thread in threads.take(3) {
            let who = if thread.is_worker {
                format!("a thread of {}", thread.stack.entry_point)
            } else {
                thread.stack.entry_point.clone()
            };
            finding = finding.with(format!("meanwhile {who}"), thread.stack);
        }
        self.evidence.report(finding);
    }
}

/// Whether a library contains Go's runtime, so that the monitor does not instrument it.
pub(super) fn is_go(library: &str) -> bool {
    let bytes = std::fs::read(library).unwrap_or_default();
    let Ok(file) = object::File::parse(&*bytes) else { return false };
    let mut exports = file.exports().into_iter().flatten().map_while(Result::ok);
    exports.any(|export| GO_EXPORTS.iter().any(|go| export.name().name() == Some(go.as_bytes())))
}

/// Whether a library imports OpenCluster, and so needs a cluster to connect to.
pub(super) fn imports_open_cluster(library: &str) -> bool {
    imports_any(library, &["OpenCluster", "OpenClusterEx"])
}

/// Whether a library imports NetShareAdd, and so needs the file server of Windows.
pub(super) fn creates_shares(library: &str) -> bool {
    imports_any(library, &["NetShareAdd"])
}

/// Whether a DLL can send a console event, such as Ctrl+Break, to a process that it has started.
pub(super) fn sends_console_events(library: &str) -> bool {
    imports_any(library, &["GenerateConsoleCtrlEvent", "CreateRemoteThread"])
}

fn imports_any(library: &str, functions: &[&str]) -> bool {
    let bytes = std::fs::read(library).unwrap_or_default();
    let Ok(file) = object::File::parse(&*bytes) else { return false };
    let imports = file.imports().into_iter().flatten().map_while(Result::ok);
    // The symbols of Mach-O begin with an underscore.
    let mut names = imports
        .filter_map(|import| import.name().into_name())
        .map(|name| name.strip_prefix(b"_").unwrap_or(name));
    names.any(|name| functions.iter().any(|function| function.as_bytes() == name))
}

/// The processes and listening sockets.
pub(super) fn in_service(activity: &Activity) -> Vec<&Running> {
    activity.running.iter().filter(|running| running.kind != Kind::Thread).collect()
}

pub(super) fn count(activity: &Activity, kind: Kind) -> usize {
    activity.running.iter().filter(|running| running.kind == kind).count()
}

/// Finds the stack of an entry point. Returns a stack without frames if there is none.
pub(super) fn stack_of(stacks: &[Stack], entry_point: EntryPointKind) -> Stack {
    let found = stacks.iter().find(|stack| stack.is_from(entry_point)).cloned();
    found.unwrap_or_else(|| Stack { entry_point: entry_point.to_string(), ..Stack::default() })
}
