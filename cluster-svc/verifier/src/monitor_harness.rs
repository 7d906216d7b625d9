//! An in-memory Cluster service for one monitor: starts and admits it, grants its lease, serves its
//! registry calls and records its messages. All waits are bounded, by the verifier's `clock`.
//!
//! The verifier watches the library's calls from inside the monitor, and `Instrumentation` is the
//! connection to the verifier. The evidence is the findings, warnings and log lines that a test
//! case has collected.

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpListener;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use resmon::call_record;
use resmon::harness::{MonitorConnection, Service};
use resmon::protocol::{
    CALL_IS_ALIVE, CALL_LOOKS_ALIVE, FromMonitor, LibraryInspection, LogComponent,
    NO_DEPENDENCY_CHECK_VARIABLE, RegistryCall, RegistryResponse, RequestId, TOKEN_VARIABLE,
    ToMonitor,
};
use wolfden_api::call::{Cause, EntryPoint, OpenSpec, Status, Timing, TypeSpec};
use wolfden_api::{Level, Millis, Refusal, names};
use wolfden_client::discovery::{ENDPOINT_VARIABLE, NO_CLUSTER};
use wolfden_instrumentation::protocol::{
    CONNECTION_VARIABLE, Command, Finding, Reply, Signal, Stack, TEST_DIR_VARIABLE,
};
use wolfden_instrumentation::rules::Rule;
use wolfden_os::lab_clock::Instant;

use super::case_client::CaseClient;
use super::evidence::SharedEvidence;
use super::folders::{Folders, node_name};
use super::instrumentation::Instrumentation;
use super::monitor_process::{Hosting, MonitorProcess, Output};
use super::registry::Registry;
use super::sanitizers;

/// Time limit for any response from the monitor.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for a graceful shutdown of the monitor.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(8);
/// Time limit for a call that keeps reporting progress.
const PENDING_LIMIT: Duration = Duration::from_secs(120);
/// A library that prints more than this in one case or trial floods the node's log.
const FLOOD_BYTES: usize = 16 << 20;
const MAX_QUOTED_CHARS: usize = 200;
/// The shortest and the longest pause between two checks of a condition.
const FIRST_PAUSE: Duration = Duration::from_micros(500);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The raw result of a control code: Win32 code, reported byte count, whether the buffer was
/// overrun, and the output.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ProbeResult {
    pub(super) code: u32,
    pub(super) returned: u32,
    pub(super) has_overrun: bool,
    pub(super) output: Vec<u8>,
}

/// A monitor process, and the stub Cluster service that drives it.
pub struct Harness {
    pub(super) process: MonitorProcess,
    /// `None` where libraries cannot be instrumented.
    pub(super) instrumentation: Option<Instrumentation>,
    /// The file of the library under test.
    pub(super) library: String,
    pub(super) case_client: CaseClient,
    pub(super) registry: Registry,
    pub(super) folders: Folders,
    node: u32,
    monitor: MonitorConnection,
    inbox: Receiver<FromMonitor>,
    run_dir: std::path::PathBuf,
    last_request: u64,
    pub(super) evidence: SharedEvidence,
    /// How often a quorum-capable library reported the loss of its device.
    pub(super) quorum_losses: u32,
    /// Statuses received but not yet consumed, with their resource and request number.
    statuses: Vec<(u128, u64, Status)>,
    /// The unanswered requests of [`Harness::start_control`].
    unawaited: BTreeSet<u64>,
    /// The output of each answered request of [`Harness::start_control`].
    pub(super) responses: BTreeMap<u64, Vec<u8>>,
    /// The library has failed to become idle in time, and is not waited for again.
    pub(super) is_never_idle: bool,
}

/// Timing for tests: short poll intervals, and timeouts that a correct library never reaches.
pub(super) fn test_timing() -> Timing {
    Timing {
        looks_alive: Millis(20),
        is_alive: Millis(40),
        pending_timeout: Millis(10_000),
        deadlock_timeout: Millis(5_000),
    }
}

impl Harness {
    /// Starts a monitor for use outside a test case. `folder` holds its shared and run directories.
    ///
    /// # Errors
    /// The monitor cannot be started or does not complete the handshake.
    pub fn start(folder: &Path, hosting: &Hosting) -> Result<Harness> {
        Harness::start_on(
            1,
            &Folders::create(folder)?,
            hosting,
            &Registry::default(),
            SharedEvidence::default(),
        )
    }

    /// Whether this is another node's monitor in the first node's Wine prefix.
    pub(super) fn shares_prefix(&self, hosting: &Hosting) -> bool {
        self.node != 1 && hosting.wine.is_some()
    }

    /// Starts a monitor of the node with this number.
    pub(super) fn start_on(
        node_id: u32,
        folders: &Folders,
        hosting: &Hosting,
        registry: &Registry,
        evidence: SharedEvidence,
    ) -> Result<Harness> {
        let listen = || {
            TcpListener::bind("127.0.0.1:0")
                .and_then(|listener| Ok((listener.local_addr()?, listener)))
        };
        let (address, listener) = listen().context("no port is free")?;
        let (verifier_address, verifier_listener) = listen().context("no port is free")?;

        let token = wolfden_os::random::token();
        let node = node_name(node_id);
        let shared_dir = folders.shared();
        let run_dir = folders.root().join(&node).join("run");
        for folder in [&shared_dir, &run_dir] {
            std::fs::create_dir_all(folder).context("a folder cannot be made")?;
        }
        let paths = folders.node(node_id);
        if !paths.temp_dir().exists() {
            paths.reset_temp_dir().context("a folder cannot be made")?;
        }

        let mut environment = vec![
            (TEST_DIR_VARIABLE, folders.common().display().to_string()),
            (TOKEN_VARIABLE, token.clone()),
            (CONNECTION_VARIABLE, format!("{verifier_address} {token}")),
            // Keep the library from reaching a lab that happens to be running.
            (
                ENDPOINT_VARIABLE,
                registry.cluster.as_ref().map_or(NO_CLUSTER, |cluster| &cluster.url).to_owned(),
            ),
            (NO_DEPENDENCY_CHECK_VARIABLE, "1".into()),
            // A backtrace takes many seconds under the verifier, and the finding has the stack.
            ("RUST_BACKTRACE", "0".into()),
            (wolfden_client::token::TOKEN_VARIABLE, String::new()),
            (clusres::environment::SHARED_DIR_VARIABLE, shared_dir.display().to_string()),
            (clusres::environment::RUN_DIR_VARIABLE, run_dir.display().to_string()),
        ];
        environment.extend(names::node_variables(&node).map(|(name, value)| (name, value.into())));
        environment.extend(
            paths.temp_variables().map(|(name, folder)| (name, folder.display().to_string())),
        );

        let mut process = MonitorProcess::start(
            hosting,
            &address.to_string(),
            &folders.prepare_node(node_id)?,
            &environment,
        )?;
        let monitor = MonitorConnection::accept(&listener, token.clone())
            .with_context(|| process.end().text().trim().to_owned())?;
        process.id = monitor.process_id;
        let instrumentation = Instrumentation::accept(&verifier_listener, &token, evidence.clone());

        let mut registry = registry.clone();
        registry.node.clone_from(&node);
        monitor.welcome(node_id, shared_dir, run_dir.clone());
        let inbox = monitor
            .serve(CaseService { registry: registry.clone(), evidence: evidence.clone() })?;

        Ok(Harness {
            process,
            instrumentation,
            library: String::new(),
            case_client: CaseClient::default(),
            registry,
            folders: folders.clone(),
            node: node_id,
            monitor,
            inbox,
            run_dir,
            last_request: 0,
            evidence,
            quorum_losses: 0,
            statuses: Vec::new(),
            unawaited: BTreeSet::new(),
            responses: BTreeMap::new(),
            is_never_idle: false,
        })
    }

    /// Calls an entry point without waiting. Returns the request number.
    pub(super) fn start_call(&mut self, id: u128, entry: EntryPoint) -> u64 {
        // A cluster brings the disks online before the resource that depends on them.
        if entry == EntryPoint::Online
            && let Err(error) = self.folders.move_to(self.node)
        {
            self.evidence.warn(format!("the test's disks cannot be mounted: {error}"));
        }

        self.last_request += 1;
        self.monitor.send(&ToMonitor::Call {
            resource: self.registry.guid(id),
            generation: self.last_request,
            entry,
            arguments: Default::default(),
        });
        self.last_request
    }

    /// Opens a resource and waits for the resulting status.
    pub(super) fn open(
        &mut self,
        id: u128,
        name: &str,
        resource_type: TypeSpec,
        timing: Timing,
    ) -> Result<Status> {
        let spec = OpenSpec { name: name.into(), resource_type, timing, flags: 0 };
        let request = self.start_call(id, EntryPoint::Open(spec.into()));
        self.wait_for_status(id, request)
    }

    /// Calls an entry point and waits for its final status.
    pub(super) fn call_and_wait(&mut self, id: u128, entry: EntryPoint) -> Result<Status> {
        let request = self.start_call(id, entry);
        self.wait_for_status(id, request)
    }

    /// Waits for the final status of a request, skipping pending ones.
    pub(super) fn wait_for_status(&mut self, id: u128, request: u64) -> Result<Status> {
        self.wait_with_checkpoints(id, request).map(|(_, status)| status)
    }

    /// Waits for the final status of a request, and also returns the checkpoints of its pending
    /// statuses.
    pub(super) fn wait_with_checkpoints(
        &mut self,
        id: u128,
        request: u64,
    ) -> Result<(Vec<u32>, Status)> {
        let mut checkpoints = Vec::new();
        let began = Instant::now();
        loop {
            let is_match =
                |(resource, number, _): &(u128, u64, Status)| *resource == id && *number == request;
            while let Some(index) = self.statuses.iter().position(is_match) {
                let (_, _, status) = self.statuses.remove(index);
                match status {
                    Status::OnlinePending { checkpoint }
                    | Status::OfflinePending { checkpoint } => checkpoints.push(checkpoint),
                    Status::Failed(cause)
                        if matches!(cause.detected(), Cause::PendingTimeout { .. }) =>
                    {
                        self.evidence.lock().has_hung = true;
                        bail!("{cause}");
                    }
                    status => return Ok((checkpoints, status)),
                }
            }

            if began.elapsed() > PENDING_LIMIT {
                return Err(self.hang_error(format!(
                    "a call is still pending after {} s",
                    PENDING_LIMIT.as_secs()
                )));
            }
            if let Some(other) = self.receive_one()? {
                bail!("the monitor sent an unexpected response: {other:?}");
            }
        }
    }

    /// How many statuses of a request have come and are not consumed.
    pub(super) fn status_count(&self, id: u128, request: u64) -> usize {
        self.statuses
            .iter()
            .filter(|(resource, number, _)| *resource == id && *number == request)
            .count()
    }

    /// Whether the final status of a request has come and is not consumed.
    pub(super) fn has_outcome(&self, id: u128, request: u64) -> bool {
        self.statuses.iter().any(|(resource, number, status)| {
            *resource == id && *number == request && !status.is_interim()
        })
    }

    /// Whether a failure of the resource has come and is not consumed.
    pub(super) fn has_failed(&self, id: u128) -> bool {
        self.statuses
            .iter()
            .any(|(resource, _, status)| *resource == id && matches!(status, Status::Failed(_)))
    }

    /// Handles messages until `condition` holds or the time is up. Returns whether it holds.
    pub(super) fn wait_until(
        &mut self,
        timeout: Duration,
        mut condition: impl FnMut(&mut Harness) -> Result<bool>,
    ) -> Result<bool> {
        let deadline = Instant::now() + timeout;
        let mut pause = FIRST_PAUSE;
        loop {
            // Check once more after the deadline, however late this thread was scheduled.
            let is_last = Instant::now() >= deadline;
            while let Ok(message) = self.inbox.try_recv() {
                self.handle_message(message)?;
            }

            if condition(self)? {
                return Ok(true);
            }
            if is_last {
                return Ok(false);
            }

            self.receive_within(pause)?;
            pause = POLL_INTERVAL.min(pause * 2);
        }
    }

    /// Handles messages for `duration` of real time, in which the library's own timers run.
    pub(super) fn pause(&mut self, duration: Duration) -> Result<()> {
        let began = std::time::Instant::now();
        self.wait_until(duration, |_| Ok(began.elapsed() >= duration)).map(drop)
    }

    /// Waits for `duration` and returns the statuses that no caller has consumed, such as
    /// spontaneous failures.
    pub(super) fn unsolicited_statuses(&mut self, duration: Duration) -> Result<Vec<Status>> {
        self.pause(duration)?;
        Ok(self.statuses.drain(..).map(|(_, _, status)| status).collect())
    }

    /// The statuses that have come by now, each with its request number. Fails if the monitor has
    /// exited.
    pub(super) fn take_statuses(&mut self) -> Result<Vec<(u64, Status)>> {
        while self.receive_within(Duration::ZERO)?.is_some() {}
        Ok(self.statuses.drain(..).map(|(_, request, status)| (request, status)).collect())
    }

    /// Handles all that the monitor has sent until now.
    pub(super) fn flush(&mut self) -> Result<()> {
        // No resource has this number, so the monitor answers by itself.
        self.control(0, CALL_LOOKS_ALIVE, &[]).map(drop)
    }

    /// Has the monitor call IsAlive, and act on the answer. False also if the resource is not
    /// online.
    pub(super) fn is_alive(&mut self, id: u128) -> Result<bool> {
        let began = std::time::Instant::now();
        Ok(self.poll(id, CALL_IS_ALIVE)? && self.finish_health_check(id, began)?)
    }

    /// Like [`Harness::is_alive`].
    pub(super) fn looks_alive(&mut self, id: u128) -> Result<bool> {
        self.poll(id, CALL_LOOKS_ALIVE)
    }

    /// What the health check with this control code returns.
    pub(super) fn poll(&mut self, id: u128, code: u32) -> Result<bool> {
        let (_, output) = self.control(id, code, &[])?;
        Ok(output.iter().any(|byte| *byte != 0))
    }

    /// Sends a resource control code, with the monitor's default processing. Returns the Win32 code
    /// and the output.
    pub(super) fn control(&mut self, id: u128, code: u32, input: &[u8]) -> Result<(u32, Vec<u8>)> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.monitor.send(&ToMonitor::Control {
            request,
            resource: self.registry.guid(id),
            code,
            input: input.to_vec(),
        });
        match self.receive_response()? {
            FromMonitor::ControlResponse { code, output, .. } => Ok((code, output)),
            other => Err(anyhow!("the monitor answered {other:?}")),
        }
    }

    /// Sends a control code without waiting. Returns the number under which its output appears in
    /// `responses`.
    pub(super) fn start_control(&mut self, id: u128, code: u32, input: &[u8]) -> u64 {
        self.last_request += 1;
        self.unawaited.insert(self.last_request);
        let request = RequestId(self.last_request);
        self.monitor.send(&ToMonitor::Control {
            request,
            resource: self.registry.guid(id),
            code,
            input: input.to_vec(),
        });
        self.last_request
    }

    /// Sends a resource type control code, with the monitor's default processing.
    pub(super) fn type_control(
        &mut self,
        resource_type: TypeSpec,
        code: u32,
        input: &[u8],
    ) -> Result<(u32, Vec<u8>)> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.monitor.send(&ToMonitor::TypeControl {
            request,
            resource_type,
            code,
            input: input.to_vec(),
        });
        match self.receive_response()? {
            FromMonitor::ControlResponse { code, output, .. } => Ok((code, output)),
            other => Err(anyhow!("the monitor answered {other:?}")),
        }
    }

    /// Sends a control code to the library without default processing, with an output buffer of
    /// `output_bytes`.
    pub(super) fn probe(
        &mut self,
        id: u128,
        code: u32,
        input: &[u8],
        output_bytes: u32,
    ) -> Result<ProbeResult> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        let resource = self.registry.guid(id);
        self.monitor.send(&ToMonitor::Probe {
            request,
            resource,
            code,
            input: input.to_vec(),
            output_bytes,
        });
        self.receive_probe_result()
    }

    /// Like `probe`, for a resource type.
    pub(super) fn probe_type(
        &mut self,
        resource_type: TypeSpec,
        code: u32,
        output_bytes: u32,
    ) -> Result<ProbeResult> {
        self.probe_type_with(resource_type, code, &[], output_bytes)
    }

    pub(super) fn probe_type_with(
        &mut self,
        resource_type: TypeSpec,
        code: u32,
        input: &[u8],
        output_bytes: u32,
    ) -> Result<ProbeResult> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        let input = input.to_vec();
        self.monitor.send(&ToMonitor::ProbeType {
            request,
            resource_type,
            code,
            input,
            output_bytes,
        });
        self.receive_probe_result()
    }

    fn receive_probe_result(&mut self) -> Result<ProbeResult> {
        match self.receive_response()? {
            FromMonitor::ProbeResponse { code, returned, has_overrun, output, .. } => {
                Ok(ProbeResult { code, returned, has_overrun, output })
            }
            other => Err(anyhow!("the monitor answered {other:?}")),
        }
    }

    /// Has the monitor load a library and try `candidates` as resource type names.
    pub fn inspect(
        &mut self,
        dll_name: &str,
        candidates: &[String],
    ) -> Result<Result<LibraryInspection, Refusal>> {
        self.last_request += 1;
        let request = RequestId(self.last_request);
        self.monitor.send(&ToMonitor::Inspect {
            request,
            dll_name: dll_name.into(),
            candidates: candidates.to_vec(),
        });
        match self.receive_response()? {
            FromMonitor::InspectResponse { result: found, .. } => Ok(found),
            other => Err(anyhow!("the monitor answered {other:?}")),
        }
    }

    /// Shuts the monitor down gracefully.
    pub(super) fn shut_down(mut self) -> Result<()> {
        self.monitor.send(&ToMonitor::Shutdown { grace_ms: 3_000 });
        if !self.wait_for_exit(SHUTDOWN_TIMEOUT) {
            return Err(self.hang_error(
                "the monitor did not exit cleanly; one of the library's threads may still be \
                 running"
                    .into(),
            ));
        }

        while let Ok(message) = self.inbox.recv_timeout(POLL_INTERVAL) {
            self.handle_message(message)?;
        }
        if self.process.status().is_some_and(|status| status.success()) {
            Ok(())
        } else {
            Err(self.crash_error())
        }
    }

    /// Kills the monitor and all that it has started, as a power failure would.
    pub fn kill(mut self) {
        self.end_wine_processes();
        self.kill_monitor_alone(Duration::ZERO);
    }

    /// Like [`Harness::kill`], but nothing gets a chance to clean up, and the node's temporary
    /// folder is emptied.
    pub(super) fn cut_power(&mut self) -> Result<()> {
        // Otherwise the application could notice the monitor's death before its own.
        self.instruct(Command::Signal(Signal::Freeze))?;
        self.end_wine_processes();
        self.process.kill_all();
        self.folders
            .node(self.node)
            .reset_temp_dir()
            .context("the temporary folder cannot be emptied")
    }

    /// Kills only the monitor, as its crash would. Returns the library's processes that still run
    /// after `grace`; they end with this harness.
    pub(super) fn kill_monitor_alone(&mut self, grace: Duration) -> Vec<u32> {
        self.process.kill_monitor();
        self.wait_for_exit(SHUTDOWN_TIMEOUT);
        let deadline = Instant::now() + grace;
        while !self.process.library_processes().is_empty() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        self.process.library_processes()
    }

    /// Runs `action` while no thread of the monitor runs, as on a machine that is paused.
    pub(super) fn while_stopped<T>(&mut self, action: impl FnOnce() -> T) -> T {
        self.process.signal_monitor(rustix::process::Signal::STOP);
        let result = action();
        self.process.signal_monitor(rustix::process::Signal::CONT);
        result
    }

    /// Under Wine there is no supervisor; what a library has started would live until the end of
    /// the session.
    fn end_wine_processes(&self) {
        if let Some(instrumentation) = &self.instrumentation
            && self.library.to_lowercase().ends_with(".dll")
        {
            instrumentation.ask(&Command::Signal(Signal::Kill));
        }
    }

    fn wait_for_exit(&mut self, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        while self.process.status().is_none() && Instant::now() < deadline {
            std::thread::sleep(FIRST_PAUSE * 4);
        }
        self.process.status().is_some()
    }

    fn receive_response(&mut self) -> Result<FromMonitor> {
        loop {
            if let Some(response) = self.receive_one()? {
                return Ok(response);
            }
        }
    }

    /// Waits for one message and handles it. Returns the message if it responds to a request.
    fn receive_one(&mut self) -> Result<Option<FromMonitor>> {
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        while Instant::now() < deadline {
            if let Some(message) = self.receive_within(POLL_INTERVAL * 10)? {
                return Ok(message);
            }
        }
        Err(self.hang_error(format!("no result within {} s", RESPONSE_TIMEOUT.as_secs())))
    }

    /// Handles at most one message. Returns `None` on a timeout, and `Some(None)` if the message
    /// was not the response to a request.
    fn receive_within(&mut self, timeout: Duration) -> Result<Option<Option<FromMonitor>>> {
        match self.inbox.recv_timeout(timeout) {
            Ok(message) => self.handle_message(message).map(Some),
            Err(RecvTimeoutError::Timeout) if self.evidence.lock().is_abandoned => {
                bail!("a pending call never ends")
            }
            // A process that the library has forked may keep the connection open.
            Err(RecvTimeoutError::Timeout) if self.process.status().is_none() => Ok(None),
            Err(_) => Err(self.crash_error()),
        }
    }

    /// Reports if too much has been printed since the last call, so that the finding names the trial
    /// that has caused it.
    pub(super) fn check_for_flood(&mut self) {
        let output = self.process.take_byte_count();
        self.report_flood(&output);
    }

    fn report_flood(&self, output: &Output) {
        if output.total_bytes <= FLOOD_BYTES {
            return;
        }
        // The very last line may be incomplete.
        let text = output.text();
        let line = text.lines().nth_back(1).unwrap_or(&text).trim();
        let text = format!(
            "the library or its programs print more than {} MB, such as: {line:.MAX_QUOTED_CHARS$}",
            FLOOD_BYTES >> 20
        );
        self.report(Rule::Log, text, Stack::default());
    }

    fn hang_error(&mut self, text: String) -> anyhow::Error {
        self.evidence.lock().has_hung = true;
        self.report_stuck(Rule::Hang, &text);
        anyhow!(text)
    }

    /// Records what a message reports, or returns the message if it is a response that a caller
    /// waits for. Fails if the monitor reports a deadlock.
    fn handle_message(&mut self, message: FromMonitor) -> Result<Option<FromMonitor>> {
        // The verifier reports slow and forbidden calls itself, with their places, and excludes its
        // own overhead.
        let is_verified = self.instrumentation.is_some();
        let place = |call: &str| Stack { entry_point: call.into(), ..Stack::default() };

        match message {
            FromMonitor::Status { status: Status::Failing(_), .. } => {}
            FromMonitor::Status { resource, generation, status } => {
                self.statuses.push((self.registry.number(resource), generation, status))
            }
            FromMonitor::Slow { .. } | FromMonitor::Finding(_) if is_verified => {}
            FromMonitor::Slow { call, took_ms, .. } => {
                self.report(Rule::Slow, format!("{call} took {took_ms} ms"), place(call.name()))
            }
            FromMonitor::Finding(finding) => {
                let make = if finding.is_customary() { Finding::warning } else { Finding::error };
                let location = finding
                    .entry_point
                    .map_or_else(|| format!("a {}", finding.thread), |entry| entry.to_string());
                let text = format!(
                    "{} in {location} ({}: {})",
                    finding.call, finding.usage, finding.remedy
                );
                self.evidence.report(make(Rule::ForbiddenCall, text, place(&location)));
            }
            FromMonitor::Log { level, component, text, .. } if level != Level::Information => {
                let is_warning = match component {
                    LogComponent::Rhs | LogComponent::Verifier => true,
                    // The instrumentation has its own rules for status reports.
                    LogComponent::StatusReport => !is_verified,
                    LogComponent::Res | LogComponent::CallGuard => false,
                };
                if is_warning {
                    self.evidence.warn(text);
                }
            }
            FromMonitor::Deadlocked { call, waited_ms, .. } => {
                return Err(self.hang_error(format!(
                    "{call} did not return within {waited_ms} ms (DeadlockTimeout)"
                )));
            }
            FromMonitor::ControlResponse { request: RequestId(number), output, .. }
                if self.unawaited.contains(&number) =>
            {
                self.unawaited.remove(&number);
                self.responses.insert(number, output);
            }
            FromMonitor::ControlResponse { .. }
            | FromMonitor::ProbeResponse { .. }
            | FromMonitor::InspectResponse { .. } => {
                return Ok(Some(message));
            }
            FromMonitor::QuorumResourceLost { .. } => self.quorum_losses += 1,
            FromMonitor::Hello { .. }
            | FromMonitor::LeasePing { .. }
            | FromMonitor::Locked { .. }
            | FromMonitor::EmbeddedFailure { .. }
            | FromMonitor::StatusDetails { .. }
            | FromMonitor::TypeNotification { .. }
            | FromMonitor::Library { .. }
            | FromMonitor::Trace(_)
            | FromMonitor::FaultApplied(_)
            | FromMonitor::Log { .. }
            | FromMonitor::Registry { .. } => {}
        }
        Ok(None)
    }

    /// Describes an unexpected exit of the monitor: its exit status and the entry points that were
    /// running.
    pub(super) fn crash_error(&mut self) -> anyhow::Error {
        self.wait_for_exit(SHUTDOWN_TIMEOUT);
        let exit_status = self
            .process
            .status()
            .map_or_else(|| "it does not answer".into(), |status| status.to_string());

        let calls = call_record::take(&self.run_dir, self.process.id);
        let calls: Vec<&str> = calls.iter().map(|call| call.call.name()).collect();
        let location = if calls.is_empty() {
            "outside of any entry point".to_owned()
        } else {
            format!("in {}", calls.join(" or "))
        };
        let exception =
            self.process.exception_report().map(|line| format!(": {line}")).unwrap_or_default();
        anyhow!("the library took the monitor down {location} ({exit_status}){exception}")
    }
}

impl Drop for Harness {
    fn drop(&mut self) {
        let is_running = self.process.status().is_none();
        if is_running && let Some(instrumentation) = &self.instrumentation {
            if let Some(Reply::Activity(activity)) = instrumentation.ask(&Command::Activity) {
                self.evidence.lock().last_activity.get_or_insert(activity);
            }
            self.end_wine_processes();
        }

        let output = self.process.end();
        let text = output.text();
        // The reply is not needed, but it arrives only after the last finding has been read.
        if let Some(instrumentation) = &self.instrumentation {
            instrumentation.ask(&Command::Progress);
        }

        for finding in sanitizers::findings(&text, &self.library) {
            self.evidence.report(finding);
        }
        self.report_flood(&output);
        if self.process.status().is_some_and(|status| !status.success()) {
            let last_lines: Vec<_> = text.lines().rev().take(2).collect();
            for line in last_lines.into_iter().rev() {
                self.evidence.log(line.into());
            }
        }
    }
}

/// Serves a monitor on the thread that reads its messages.
struct CaseService {
    registry: Registry,
    evidence: SharedEvidence,
}

impl Service for CaseService {
    fn call_registry(&self, call: RegistryCall) -> Result<RegistryResponse, Refusal> {
        self.registry.call(call)
    }

    fn intercept(&self, message: FromMonitor) -> Option<FromMonitor> {
        // The library's log lines are not queued, because a library may flood the log.
        let FromMonitor::Log { component: LogComponent::Res, text, .. } = message else {
            return Some(message);
        };
        self.evidence.log(text);
        None
    }
}
