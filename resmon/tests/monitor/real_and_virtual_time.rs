//! The C fixtures, taken through the same script in a monitor process and in virtual time: both
//! must report the same.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use resapi_sys_mock::abi::{REG_DWORD, REG_SZ};
use resapi_sys_mock::wide;
use resmon::protocol::{Finding, FromMonitor, GuardMode, RequestId, ToMonitor};
use resmon::virtual_monitor::{ActivitySignal, Library, MonitorEvent, Options, VirtualMonitor};
use wolfden_api::call::EntryPoint::{
    Arbitrate, CheckDrain, Close, Offline, Online, Release, Terminate,
};
use wolfden_api::call::{Arguments, EntryPoint, OpenSpec, Status, Timing};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CHARACTERISTICS, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_UNKNOWN,
};
use wolfden_api::codes::win32::{ERROR_FILE_NOT_FOUND, ERROR_SUCCESS};
use wolfden_api::{EntryPointKind, Guid, Millis};

use super::call_guard_table::forbidden_calls_source;
use crate::fake_service::{
    FakeService, Hive, TIMEOUT, handle_registry_call, resource_key_path, timing, type_spec,
};
use crate::fixture_libraries::{
    build_variant, compile_linked, misbehaving_library, quorum_library, v2_library,
    versions_library,
};

const ID: Guid = Guid(1);

/// Virtual time stops here, short of every interval and timeout that a script has not shortened, so
/// that the threads of a library have all the real time they need.
const HORIZON_MS: u64 = 10_000;

fn slow_timing() -> Timing {
    Timing { looks_alive: Millis(60_000), is_alive: Millis(60_000), ..timing() }
}

#[test]
fn misbehaving_library_behaves_alike() {
    let compare = |name, script: fn(&mut Session)| {
        compare(misbehaving_library(), "Misbehaving", name, script)
    };
    compare("fails-open", |session| session.expect(&["OpenFailed"]));
    for name in ["good", "slow", "bad-event", "scribble", "status-after-close"] {
        compare(name, lifecycle);
    }
    for name in ["refuses", "wrong-status"] {
        compare(name, online_fails);
    }
    compare("checkpoint-lie", |session| {
        session.configure(Timing { pending_timeout: Millis(200), ..slow_timing() });
        online_fails(session);
    });
    compare("looks-dead", |session| {
        session.configure(Timing { looks_alive: Millis(20), ..slow_timing() });
        fails_while_online(session);
    });
    compare("hang", |session| {
        session.expect(&["Opened"]);
        session.configure(Timing {
            pending_timeout: Millis(100),
            deadlock_timeout: Millis(1_000),
            ..slow_timing()
        });
        session.call(Online, &["Deadlocked"]);
    });
    compare("waits-for-terminate", |session| {
        session.expect(&["Opened"]);
        session.call(Online, &[]);
        session.wait_for_log("Online waits");
        session.call(Terminate, &["Terminated"]);
        session.call(Offline, &["Offline"]);
    });
}

#[test]
fn version_2_library_behaves_alike() {
    let compare = |name, script: fn(&mut Session)| compare(v2_library(), "Modern", name, script);
    compare("fails-open", |session| session.expect(&["OpenFailed"]));
    for name in ["reports-code", "not-here", "state-unknown"] {
        compare(name, online_fails);
    }
    compare("tells", |session| {
        session.expect(&["Opened"]);
        session.call(Online, &["Online", "StatusDetails", "TypeNotification"]);
        session.call(Close, &["Closed", "StatusDetails"]);
    });
    for name in ["registry", "keeps-properties"] {
        compare(name, lifecycle);
    }
    for name in ["signals", "event", "event-with-status"] {
        compare(name, fails_while_online);
    }
    compare("locks", |session| {
        session.expect(&["Opened"]);
        session.call(Online, &["Locked", "Online"]);
        session.call(Close, &["Locked", "Closed"]);
    });
    compare("embedded", |session| {
        session.expect(&["Opened"]);
        session.call(Online, &["Online"]);
        session.configure(Timing { looks_alive: Millis(20), ..slow_timing() });
        session.expect(&["EmbeddedFailure"]);
        session.call(Offline, &["Offline"]);
    });
    compare("cancelled", |session| {
        session.expect(&["Opened"]);
        session.call(Online, &[]);
        session.wait_for_log("waits to be cancelled");
        session.send_call(EntryPoint::Cancel);
        session.expect(&["Failed"]);
    });
}

#[test]
fn quorum_library_behaves_alike() {
    let compare =
        |name, script: fn(&mut Session)| compare(quorum_library(), "Quorum", name, script);
    compare("good", |session| {
        session.expect(&["Opened"]);
        session.call(Arbitrate, &["Arbitrated"]);
        session.call(Close, &["Closed"]);
        session.wait_for_log("release 1");
    });
    compare("dies", |session| {
        session.expect(&["Opened"]);
        session.configure(timing());
        session.call(Arbitrate, &["Arbitrated"]);
        session.call(Online, &["Online", "QuorumResourceLost", "Failed"]);
        session.wait_for_log("terminate 1, released 1");
    });
    for name in ["obedient", "stubborn"] {
        compare(name, |session| {
            session.expect(&["Opened"]);
            session.call(Arbitrate, &[]);
            session.wait_for_log("arbitrate waits");
            session.call(Release, &["Arbitrated", "Released"]);
        });
    }
}

#[test]
fn every_interface_version_behaves_alike() {
    for version in 1..=4 {
        compare(versions_library(), &format!("V{version}"), "d", lifecycle);
    }
}

#[test]
fn arguments_reach_later_versions_alike() {
    /// The fixture's code for what Open, Online and Offline were given, each as one sum, and the
    /// count of Cancel.
    const GET_ARGUMENTS: u32 = 0x0180_000C;
    for version in 2..=4 {
        compare(versions_library(), &format!("V{version}"), "d", |session| {
            session.expect(&["Opened"]);
            for (entry, flags, destination, end) in
                [(Online, 2, None, "Online"), (Offline, 4, Some("n2"), "Offline")]
            {
                session.generation += 1;
                let arguments = Arguments {
                    flags,
                    destination: destination.map(Into::into),
                    input: vec![0; 30],
                };
                session.send(ToMonitor::Call {
                    resource: ID,
                    generation: session.generation,
                    entry,
                    arguments,
                });
                session.expect(&[end]);
            }
            session.control(GET_ARGUMENTS);
            // 100 + flags + size, + 1,000 with a buffer, + 10,000 with a destination.
            let expected = [100_u32, 1_132, 11_134, 0].map(u32::to_le_bytes).concat();
            let response = session.reports.last().expect("a response");
            assert!(response.contains(&format!("{expected:?}")), "{response}");
        });
    }
}

#[test]
fn rebuilt_library_is_reloaded_alike() {
    let reports = [Session::in_process, Session::in_virtual_time].map(|open| {
        let dir = tempfile::tempdir().expect("a folder");
        let library = dir.path().join("both-drivers.so");
        let build = |version| {
            build_variant(&library, "resmon/tests/fixtures/reloadable.c", "OWN_VERSION", version)
        };
        for entry in ["open", "terminate"] {
            std::fs::write(dir.path().join(entry), "").expect("writable");
        }
        build("1");
        let mut session = open(&library, "Renewed", dir.path().to_str().expect("a plain path"));
        session.expect(&["Opened"]);
        build("2");
        session.call(Online, &["Online"]);
        session.wait_for_log("closing 1");
        session.wait_for_log("online 2");
        session.call(Close, &["Closed"]);
        session.reports
    });
    assert_eq!(reports[0], reports[1]);
}

#[test]
fn library_linked_with_clusapi_reads_its_registry_key_alike() {
    let dir = tempfile::tempdir().expect("a folder");
    let library =
        compile_linked(include_str!("../fixtures/reads_registry_with_clusapi.c"), dir.path());
    compare(&library, "Linked", "linked", |session| {
        lifecycle(session);
        session.wait_for_log(&format!("Number: {ERROR_SUCCESS} {REG_DWORD} 7"));
        session.wait_for_log(&format!("Missing: {ERROR_FILE_NOT_FOUND} 0 0"));
    });
}

/// Covers the entry points of a resource. Startup, ResourceTypeControl and the threads of a library
/// need a virtual monitor that has its process to itself: the tests of `wolfden-testing` cover
/// them.
#[test]
fn forbidden_calls_in_entry_points_are_refused_and_reported_alike() {
    const TRANSITIONS: [&str; 5] = ["Open", "Online", "Offline", "Terminate", "Close"];
    const OTHERS: [&str; 5] = ["ResourceControl", "Arbitrate", "Release", "LooksAlive", "IsAlive"];
    // Reference 01.9: 22 calls are forbidden everywhere, 67 in every entry point, and 16 in the
    // transitions only.
    let forbidden = [(TRANSITIONS, 22 + 67 + 16), (OTHERS, 22 + 67)];

    let dir = tempfile::tempdir().expect("a folder");
    let library = compile_linked(&forbidden_calls_source(), dir.path());
    let [real, simulated] = [Session::in_process, Session::in_virtual_time].map(|open| {
        let mut session = open(&library, "Forbidden", "guarded");
        session.expect(&["Opened"]);
        session.control(CLUSCTL_RESOURCE_UNKNOWN);
        session.call(Arbitrate, &["Arbitrated"]);
        session.call(Release, &["Released"]);
        session.call(Online, &["Online"]);
        session.configure(timing());
        session.wait_for_log("polled both");
        session.call(Offline, &["Offline"]);
        session.call(Terminate, &["Terminated"]);
        session.call(Close, &["Closed"]);

        let mut findings = Vec::new();
        for (entry_points, count) in forbidden {
            for entry_point in entry_points {
                session.wait_for_log(&format!("{entry_point} refused {count} of 105"));
                let is_here = |finding: &&Finding| {
                    finding.entry_point.map(EntryPointKind::name) == Some(entry_point)
                };
                let reported: Vec<Finding> =
                    session.findings.iter().filter(is_here).cloned().collect();
                assert_eq!(reported.len(), count, "findings in {entry_point}");
                findings.extend(reported);
            }
        }
        (session.reports, findings)
    });
    assert_eq!(real, simulated);
}

fn lifecycle(session: &mut Session) {
    session.expect(&["Opened"]);
    session.call(Online, &["Online"]);
    session.control(CLUSCTL_RESOURCE_GET_CHARACTERISTICS);
    session.control(CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES);
    session.call(CheckDrain, &["DrainAnswered"]);
    session.call(Offline, &["Offline"]);
    session.call(Terminate, &["Terminated"]);
    session.call(Close, &["Closed"]);
}

fn online_fails(session: &mut Session) {
    session.expect(&["Opened"]);
    session.call(Online, &["Failed"]);
    session.call(Close, &["Closed"]);
}

fn fails_while_online(session: &mut Session) {
    session.expect(&["Opened"]);
    session.call(Online, &["Online", "Failed"]);
    session.call(Close, &["Closed"]);
}

/// Opens a resource of this name under each driver, runs the script, and compares the reports in
/// full.
fn compare(library: &Path, type_name: &str, name: &str, script: fn(&mut Session)) {
    let [real, simulated] = [Session::in_process, Session::in_virtual_time].map(|open| {
        let mut session = open(library, type_name, name);
        script(&mut session);
        session.reports
    });
    assert_eq!(real, simulated, "{name} of {type_name}");
}

/// One resource under one driver.
struct Session {
    driver: Driver,
    name: String,
    generation: u64,
    /// What the script has waited for, with generations, codes and causes.
    reports: Vec<String>,
    /// Reports that have arrived early.
    unread: VecDeque<String>,
    log: Vec<String>,
    /// Kept apart from the reports: the call guard counts per process, and the virtual monitors of
    /// all tests share one.
    findings: Vec<Finding>,
}

enum Driver {
    Process(Box<FakeService>),
    Virtual { monitor: VirtualMonitor, signal: Arc<ActivitySignal>, hive: Hive, now: u64 },
}

impl Session {
    fn in_process(library: &Path, type_name: &str, name: &str) -> Session {
        let service = FakeService::start(&[]);
        *service.hive.lock().expect("no panic") = initial_hive();
        let session = Session::new(Driver::Process(Box::new(service)), name);
        session.send_call(EntryPoint::Open(open_spec(library, type_name, name)));
        session
    }

    fn in_virtual_time(library: &Path, type_name: &str, name: &str) -> Session {
        let (signal, loaded) =
            (ActivitySignal::new(), Library::load(type_name, library).expect("a valid library"));
        let real_time_limit = Duration::from_millis(500);
        let options = Options { real_time_limit, uses_virtual_clock: true, local_registry: None };
        let monitor = VirtualMonitor::open(
            &signal,
            &loaded,
            options,
            ID,
            1,
            &open_spec(library, type_name, name),
        );
        Session::new(Driver::Virtual { monitor, signal, hive: initial_hive(), now: 0 }, name)
    }

    fn new(driver: Driver, name: &str) -> Session {
        let (reports, unread, log, findings) = Default::default();
        Session { driver, name: name.to_owned(), generation: 1, reports, unread, log, findings }
    }

    fn configure(&self, timing: Timing) {
        self.send_call(EntryPoint::Configure(timing));
    }

    fn call(&mut self, entry: EntryPoint, expected: &[&str]) {
        self.generation += 1;
        self.send_call(entry);
        self.expect(expected);
    }

    fn control(&mut self, code: u32) {
        self.send(ToMonitor::Control {
            request: RequestId(code.into()),
            resource: ID,
            code,
            input: Vec::new(),
        });
        self.expect(&["ControlResponse"]);
    }

    /// Waits for reports of these kinds. Their order is not compared, because threads race for
    /// some.
    fn expect(&mut self, kinds: &[&str]) {
        self.receive_until(|session| session.unread.len() >= kinds.len());
        let mut reports: Vec<String> = self.unread.drain(..kinds.len()).collect();
        reports.sort();
        let mut kinds = kinds.to_vec();
        kinds.sort_unstable();
        let actual: Vec<&str> =
            reports.iter().filter_map(|report| report.split([' ', '(']).next()).collect();
        assert_eq!(actual, kinds, "{}: {reports:?}", self.name);
        self.reports.append(&mut reports);
    }

    fn wait_for_log(&mut self, line: &str) {
        self.receive_until(|session| session.log.iter().any(|logged| logged == line));
    }

    /// With the generation of the latest call.
    fn send_call(&self, entry: EntryPoint) {
        self.send(ToMonitor::Call {
            resource: ID,
            generation: self.generation,
            entry,
            arguments: Default::default(),
        });
    }

    fn send(&self, message: ToMonitor) {
        match &self.driver {
            Driver::Process(service) => service.send(&message),
            Driver::Virtual { monitor, .. } => monitor.receive(message),
        }
    }

    fn receive_until(&mut self, is_done: impl Fn(&Session) -> bool) {
        let deadline = Instant::now() + TIMEOUT;
        while !is_done(self) {
            assert!(
                Instant::now() < deadline,
                "{}: only {:?} and {:#?}",
                self.name,
                self.unread,
                self.log
            );
            for message in self.driver.receive() {
                match message {
                    FromMonitor::Log { text, .. } => self.log.push(text),
                    // These depend on the speed of the machine, or on when a file was written.
                    FromMonitor::Status {
                        status: Status::OnlinePending { .. } | Status::OfflinePending { .. },
                        ..
                    }
                    | FromMonitor::Slow { .. }
                    | FromMonitor::Library { .. } => {}
                    // The failure follows.
                    FromMonitor::Status { status: Status::Failing(_), .. } => {}
                    FromMonitor::Finding(finding) => self.findings.push(finding),
                    FromMonitor::Deadlocked { call, .. } => {
                        self.unread.push_back(format!("Deadlocked in {call}"))
                    }
                    FromMonitor::Status { generation, status, .. } => {
                        self.unread.push_back(format!("{status:?} in generation {generation}"));
                    }
                    other => self.unread.push_back(format!("{other:?}")),
                }
            }
        }
    }
}

impl Driver {
    /// The next messages, without registry calls, which are answered. May be empty.
    fn receive(&mut self) -> Vec<FromMonitor> {
        let (monitor, signal, hive, now) = match self {
            Driver::Process(service) => {
                return vec![service.wait_for("a message", |message| Some(message.clone()))];
            }
            Driver::Virtual { monitor, signal, hive, now } => (monitor, signal, hive, now),
        };
        let remaining = monitor.advance_to(*now);
        let events = monitor.take_events();
        if events.is_empty() {
            match (remaining, monitor.next_deadline()) {
                (Some(timeout), _) => signal.wait(timeout),
                (None, Some(deadline)) if deadline <= HORIZON_MS => *now = deadline,
                (None, _) => signal.wait(Duration::from_millis(10)),
            }
        }
        let mut messages = Vec::new();
        for event in events {
            match event {
                MonitorEvent::Called(_) => {}
                MonitorEvent::Sent(FromMonitor::Registry { request, call }) => {
                    monitor.receive(ToMonitor::RegistryResponse {
                        request,
                        response: handle_registry_call(hive, call),
                    });
                }
                MonitorEvent::Sent(message) => messages.push(message),
            }
        }
        messages
    }
}

fn open_spec(library: &Path, type_name: &str, name: &str) -> Arc<OpenSpec> {
    Arc::new(OpenSpec {
        name: name.into(),
        resource_type: type_spec(type_name, library),
        timing: slow_timing(),
        flags: 0,
    })
}

/// The resource's key with one private property, and `CallGuard` of the type that makes forbidden
/// calls.
fn initial_hive() -> Hive {
    let key = resource_key_path(ID.0);
    let parameters = [("Number".to_owned(), (REG_DWORD, vec![7, 0, 0, 0]))].into();
    let call_guard =
        [("CallGuard".to_owned(), (REG_SZ, wide::to_bytes(GuardMode::Fail.as_str())))].into();
    [
        (format!("{key}\\Parameters"), parameters),
        (key, [].into()),
        ("ResourceTypes\\Forbidden".to_owned(), call_guard),
    ]
    .into()
}
