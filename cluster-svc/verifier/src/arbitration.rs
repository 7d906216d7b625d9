//! The real Resource Monitors of `cluster arbitration test --real`. The schedules and the checker
//! are the simulator's.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use wolfden_api::Millis;
use wolfden_api::call::{EntryPoint, Status, Timing, TypeSpec};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT;
use wolfden_api::codes::win32::{ERROR_OPERATION_ABORTED, ERROR_RESOURCE_FAILED, ERROR_SUCCESS};
use wolfden_instrumentation::protocol::Fault;
use wolfden_instrumentation::symbols::Symbols;
use wolfden_node::wine::host_selection::is_windows_dll;
use wolfden_node::wine::standalone_session::StandaloneSession;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_sim::arbitration::{Algorithm, Entry, Error, MonitorEvent, Monitors};

use crate::author_inputs::Property;
use crate::evidence::SharedEvidence;
use crate::fixture::CaseFixture;
use crate::folders::Folders;
use crate::quorum_cases::is_quorum_capable;
use crate::registry::Registry;
use crate::{Harness, Hosting, error_text, sanitizers};

const POLL_INTERVAL: Duration = Duration::from_millis(3);
/// A poll counts as at most this long. If the whole computer stalls, the library cannot run either.
const MAX_POLL_TIME: Duration = Duration::from_millis(20);
/// The default poll intervals. A pause must not count as a hang, so nothing times out.
const TIMING: Timing = Timing {
    looks_alive: Millis(5_000),
    is_alive: Millis(60_000),
    pending_timeout: Millis(3_600_000),
    deadlock_timeout: Millis(3_600_000),
};

/// The arbitration algorithm of a type in any library, native or for Windows, to be run in real
/// time.
///
/// # Errors
/// If Wine cannot be started, or the runtime of the library's sanitizer is missing.
pub fn real_time_algorithm(file: &str, type_name: &str) -> Result<Algorithm, Error> {
    let hosting = host(file).map_err(to_error)?;
    let library = TypeSpec { name: type_name.to_owned(), dll_name: file.to_owned() };
    let symbols = Arc::new(Mutex::new(Symbols::for_type(type_name)));
    let start = move |properties: &BTreeMap<String, String>| -> Result<Box<dyn Monitors>, Error> {
        Ok(Box::new(RealMonitors::new(&library, &hosting, properties, &symbols).map_err(to_error)?))
    };
    Ok(Algorithm::in_real_time(Arc::new(start), type_name, file.to_owned()))
}

/// A property as `NAME=VALUE` or `NAME:TYPE=VALUE`. A library in C may not say which types its
/// properties have, so a number without a type is a DWORD.
#[must_use]
pub fn typed_assignment(name: &str, value: &str) -> String {
    let is_untyped_number = !name.contains(':') && value.parse::<u32>().is_ok();
    format!("{name}{}={value}", if is_untyped_number { ":DWORD" } else { "" })
}

fn host(file: &str) -> Result<Hosting> {
    let wine =
        if is_windows_dll(file) { Some(Arc::new(StandaloneSession::start(file)?)) } else { None };
    Ok(Hosting { wine, preload: sanitizers::runtime(Path::new(file))?, ..Hosting::default() })
}

fn to_error(error: anyhow::Error) -> Error {
    Error::Library(error_text(&error))
}

/// The monitors of one run, with folders and a registry of their own.
struct RealMonitors {
    nodes: BTreeMap<u32, Node>,
    fixture: CaseFixture,
    resource: u128,
    symbols: Arc<Mutex<Symbols>>,
    elapsed: Duration,
    events: VecDeque<(u32, MonitorEvent)>,
    /// This field is declared last, so that the folder is removed after the monitors have exited.
    _folder: ScratchDir,
}

struct Node {
    harness: Harness,
    /// The calls that have not returned, by their request numbers.
    calls: BTreeMap<u64, Entry>,
    is_paused: bool,
    hold: Hold,
}

/// The state of a hold, in which the verifier blocks a thread of the library at an I/O call. A
/// paused monitor cannot receive commands, so a change waits for the next poll.
enum Hold {
    None,
    Requested(Fault),
    Armed,
    Reached,
}

impl RealMonitors {
    /// Creates the folders and the registry of one run, with one resource that has `properties`. No
    /// monitor runs until `start` is called for a node.
    fn new(
        library: &TypeSpec,
        hosting: &Hosting,
        properties: &BTreeMap<String, String>,
        symbols: &Arc<Mutex<Symbols>>,
    ) -> Result<RealMonitors> {
        let folder = ScratchDir::for_programs("wolfden-arbitration-")?;
        let properties =
            properties.iter().map(|(name, value)| Property::parse(&typed_assignment(name, value)));
        let mut fixture = CaseFixture {
            folders: Folders::create(folder.path())?,
            registry: Registry::default(),
            hosting: hosting.clone(),
            library: library.clone(),
            properties: properties.collect::<Result<_>>()?,
            evidence: SharedEvidence::default(),
            client: None,
            case_client: Default::default(),
            helper_commands: Default::default(),
            accepted: Vec::new(),
            seed: 0,
            site: None,
            wrong_guesses: Default::default(),
            next_id: 1,
            question: None,
        };

        Ok(RealMonitors {
            nodes: BTreeMap::new(),
            resource: fixture.create_resource()?,
            fixture,
            symbols: Arc::clone(symbols),
            elapsed: Duration::ZERO,
            events: VecDeque::new(),
            _folder: folder,
        })
    }

    fn poll(&mut self) {
        for (id, node) in &mut self.nodes {
            let events = node
                .poll(&self.symbols)
                .unwrap_or_else(|error| vec![MonitorEvent::Crashed(error_text(&error))]);
            self.events.extend(events.into_iter().map(|event| (*id, event)));
        }
    }
}

impl Monitors for RealMonitors {
    fn start(&mut self, node: u32) -> Result<u32, Error> {
        // Each node has its own log.
        self.fixture.evidence = SharedEvidence::default();
        let mut harness = self.fixture.start_monitor_on(node).map_err(to_error)?;
        self.fixture.open_with(&mut harness, self.resource, TIMING).map_err(to_error)?;

        if !is_quorum_capable(&mut harness, self.resource).map_err(to_error)? {
            let name = &self.fixture.library.name;
            return Err(Error::Library(format!(
                "'{name}' cannot be the witness: it has no Arbitrate and Release"
            )));
        }

        let (code, output) = harness
            .type_control(self.fixture.library.clone(), CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT, &[])
            .map_err(to_error)?;
        let timeout_s = output.first_chunk().filter(|_| code == 0).copied().map(u32::from_le_bytes);

        self.nodes.insert(
            node,
            Node { harness, calls: BTreeMap::new(), is_paused: false, hold: Hold::None },
        );
        Ok(timeout_s.unwrap_or(0))
    }

    fn call(&mut self, node: u32, entry: Entry) {
        let entry_point = match entry {
            Entry::Arbitrate => EntryPoint::Arbitrate,
            Entry::Release => EntryPoint::Release,
            Entry::Online => EntryPoint::Online,
            Entry::Offline => EntryPoint::Offline,
            Entry::Terminate => EntryPoint::Terminate,
            Entry::IsAlive | Entry::LooksAlive => unreachable!("a real monitor polls by itself"),
        };

        // A hold that was requested for this call must be armed before it begins.
        self.poll();
        if let Some(node) = self.nodes.get_mut(&node) {
            node.calls.insert(node.harness.start_call(self.resource, entry_point), entry);
        }
    }

    fn hold_at_call(&mut self, node: u32, call: u32, is_after: bool) {
        if let Some(node) =
            self.nodes.get_mut(&node).filter(|node| node.harness.instrumentation.is_some())
        {
            node.hold = Hold::Requested(Fault::HoldAtIo { call, is_after });
        }
    }

    fn set_paused(&mut self, node: u32, is_paused: bool) {
        if let Some(node) = self.nodes.get_mut(&node) {
            node.is_paused = is_paused;
            node.harness.process.set_stopped(is_paused);
        }
    }

    fn kill(&mut self, node: u32) {
        self.events.retain(|(other, _)| *other != node);
        if let Some(mut node) = self.nodes.remove(&node) {
            node.harness.process.kill_all();
        }
    }

    fn next_event(&mut self, until_ms: u64) -> Option<(u64, u32, MonitorEvent)> {
        let until = Duration::from_millis(until_ms);
        while self.events.is_empty() && self.elapsed < until {
            let started = Instant::now();
            std::thread::sleep(POLL_INTERVAL.min(until.saturating_sub(self.elapsed)));
            self.poll();
            self.elapsed += started.elapsed().min(MAX_POLL_TIME);
        }

        let (node, event) = self.events.pop_front()?;
        let at_ms = u64::try_from(self.elapsed.min(until).as_millis()).unwrap_or(until_ms);
        Some((at_ms, node, event))
    }
}

impl Node {
    /// What the monitor has reported since the last poll. Fails if it has exited.
    fn poll(&mut self, symbols: &Mutex<Symbols>) -> Result<Vec<MonitorEvent>> {
        let statuses = self.harness.take_statuses()?;
        let mut events: Vec<_> =
            self.harness.evidence.lock().log_tail.drain(..).map(MonitorEvent::Logged).collect();

        for (request, status) in statuses {
            let code = match status {
                status if status.is_interim() => continue,
                Status::Arbitrated { code, .. } | Status::Released { code } => code,
                Status::Online | Status::Offline | Status::Terminated => ERROR_SUCCESS,
                _ => ERROR_RESOURCE_FAILED,
            };
            match self.calls.remove(&request) {
                Some(entry) => events.push(MonitorEvent::Returned { entry, code }),
                None if matches!(status, Status::Failed(_)) => events.push(MonitorEvent::Failed),
                None => {}
            }

            // A monitor reports nothing more about an Online that was terminated.
            if status == Status::Terminated
                && self.calls.values().any(|entry| *entry == Entry::Online)
            {
                self.calls.retain(|_, entry| *entry != Entry::Online);
                events.push(MonitorEvent::Returned {
                    entry: Entry::Online,
                    code: ERROR_OPERATION_ABORTED,
                });
            }
        }

        if std::mem::take(&mut self.harness.quorum_losses) > 0 {
            events.push(MonitorEvent::Lost);
        }
        if !self.is_paused {
            events.extend(self.update_hold(symbols)?);
        }
        Ok(events)
    }

    /// Advances the hold by one step: arms it, reports that a thread has reached it, or releases
    /// the thread. Called only while the node is not paused.
    fn update_hold(&mut self, symbols: &Mutex<Symbols>) -> Result<Option<MonitorEvent>> {
        match self.hold {
            Hold::None => {}
            Hold::Requested(fault) => {
                self.harness.arm(fault)?;
                self.hold = Hold::Armed;
            }
            Hold::Armed => {
                if let Some(stack) = self.harness.progress()?.held_at {
                    self.hold = Hold::Reached;
                    self.is_paused = true;
                    let places =
                        symbols.lock().unwrap_or_else(PoisonError::into_inner).resolve(&stack);
                    return Ok(Some(MonitorEvent::Held {
                        location: places.first().map(ToString::to_string),
                    }));
                }
            }
            Hold::Reached => {
                self.harness.disarm()?;
                self.hold = Hold::None;
            }
        }
        Ok(None)
    }
}
