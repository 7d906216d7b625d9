//! Runs one trial: sets up its circumstances, inflicts its damage, and then lets the resource
//! recover.
//!
//! A limit is one of the resource type's own timeout properties, which a trial may change.

use std::collections::VecDeque;
use std::os::unix::process::CommandExt;
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use resmon::protocol::CALL_IS_ALIVE;
use wolfden_api::call::{EntryPoint, Status, Timing};
use wolfden_api::codes::control::CLUSCTL_RESOURCE_SET_PRIVATE_PROPERTIES as SET;
use wolfden_api::{EntryPointKind, Millis};
use wolfden_instrumentation::protocol::{Command, Fault, Finding, Process, Signal};
use wolfden_instrumentation::rules::Rule;
use wolfden_os::lab_clock::Instant;
use wolfden_project::client::{Client, Writes};
use wolfden_project::sandbox::Backup;

use super::judge::{SHORT_LIMIT, STALL_TIMEOUT};
use super::limits::Limit;
use super::load::Load;
use super::settings::{Origin, Setting};
use super::survey::{self, AppFile, Application, FileKind};
use super::trial::{Damage, Incident, Moment, Target, Trial};
use crate::evidence::is_lasting_error;
use crate::fixture::{CaseFixture, patiently, quiet_timing};
use crate::instrumentation::STOP_TIMEOUT;
use crate::ledger_cases::expect_no_leak;
use crate::monitor_harness::{Harness, RESPONSE_TIMEOUT};
use crate::property_cases::send;
use crate::runner::place_of;
use crate::{Skipped, error_text};

/// How long a slow application keeps IsAlive or Offline waiting.
pub(super) const SHORT_DELAY: Duration = Duration::from_millis(400);
/// The value for the type's timeout properties while its application is slow.
const LONG_LIMIT: Duration = Duration::from_secs(60);
/// How often a starting application is searched for a process or a new file.
const SEARCH_INTERVAL: Duration = Duration::from_micros(200);
/// How many requests a load makes before the damage, and in a trial without damage.
const WARM_UP_REQUESTS: u64 = 3;
const SUSTAINED_REQUESTS: u64 = 60;
/// How many requests must succeed during a pending Online to show that the server is ready.
const CONVINCING_REQUESTS: u64 = 10;

/// The test bench: a resource on the first node, which is stopped between trials.
pub(super) struct Bench<'a> {
    pub(super) fixture: &'a mut CaseFixture,
    pub(super) harness: Harness,
    pub(super) id: u128,
    pub(super) application: &'a Application,
    /// The limits that the current trial has changed.
    pub(super) limits: Vec<Limit>,
    /// A hung application has already cost this case a long wait.
    pub(super) has_waited_long: bool,
    /// All processes of the application are frozen.
    pub(super) is_frozen: bool,
    pub(super) client: Option<Client>,
    pub(super) load: Option<Load>,
    neighbour: Option<Neighbour>,
    bystander: Bystander,
    /// The current setting may be invalid, so a failure need not be the library's fault.
    rests_on_guess: bool,
    /// Added to the limits of a stop, if they have turned out to limit a slow start too.
    pub(super) start_allowance: Duration,
    /// The properties and files with which the first trial began.
    stored_properties: Vec<(String, u32, Vec<u8>)>,
    backup: Option<Backup>,
    /// The client of each resource, and the writes that the backup contains.
    backed_up_writes: Vec<(Client, Writes)>,
}

pub(super) enum Outcome {
    Passed,
    /// The damage could not be inflicted, such as on a process that became ready too quickly.
    Missed,
    /// The service does not start or cannot be reached with a guessed setting.
    WrongGuess,
    Failed(Failure),
}

/// The errors of a trial, which have not been reported yet.
pub(super) struct Failure {
    pub(super) finding: Finding,
    pub(super) later_findings: Vec<Finding>,
    pub(super) log_tail: VecDeque<String>,
    pub(super) rests_on_guess: bool,
}

/// A second resource. It has a monitor of its own, so that the damage does not reach it.
struct Neighbour {
    harness: Harness,
    id: u128,
    client: Option<Client>,
    /// Its processes before the trial started the first resource, whose Online may clean up too.
    processes: Vec<Process>,
}

/// The unrelated process that stale pid files name. It exits when its input closes.
struct Bystander(Child);

pub(super) fn open(fixture: &CaseFixture, node: u32, id: u128) -> Result<Harness> {
    let mut harness = fixture.start_monitor_on(node)?;
    fixture.open_with(&mut harness, id, timing())?;
    Ok(harness)
}

/// Its PendingTimeout outlasts every trial.
fn timing() -> Timing {
    Timing { pending_timeout: Millis(60_000), ..quiet_timing() }
}

impl<'a> Bench<'a> {
    /// Starts the resource once, to try whether a neighbour can run beside it.
    pub(super) fn new(
        fixture: &'a mut CaseFixture,
        mut harness: Harness,
        id: u128,
        application: &'a Application,
        wants_neighbour: bool,
    ) -> Result<Self> {
        harness.arm(Fault::Outside)?;
        harness.online(id)?;
        let client = fixture.case_client.get();

        // If two resources cannot run side by side, the case "several at once" reports that.
        let mut neighbour = None;
        if wants_neighbour && fixture.can_run_several() {
            neighbour = Neighbour::create(fixture).ok();
        }
        if wants_neighbour && neighbour.is_none() {
            let reason = if fixture.can_run_several() {
                "could not be started"
            } else {
                "needs {} or {port} in each --property that must differ"
            };
            fixture
                .evidence
                .note_not_checked(format!("damage beside a second resource, which {reason}"));
        }
        harness.call_and_wait(id, EntryPoint::Offline)?;
        harness.terminate(id)?;
        harness.unsolicited_statuses(Duration::ZERO)?;

        // A `--service` keeps running while its files are restored, so it may then lack any write.
        let has_service = fixture.helper_commands.has_service();
        let neighbours_client = neighbour.as_ref().and_then(|neighbour| neighbour.client.clone());
        let backed_up_writes = client.clone().into_iter().chain(neighbours_client).map(|client| {
            let writes = if has_service { Writes::new() } else { client.record() };
            (client, writes)
        });

        Ok(Bench {
            backed_up_writes: backed_up_writes.collect(),
            stored_properties: fixture.registry.parameters(id),
            backup: application.sandbox.back_up(),
            fixture,
            harness,
            id,
            application,
            limits: Vec::new(),
            has_waited_long: false,
            is_frozen: false,
            client,
            load: None,
            neighbour,
            bystander: Bystander::start()?,
            rests_on_guess: false,
            start_allowance: Duration::ZERO,
        })
    }

    /// A trial with load and a neighbour, as far as they are available.
    pub(super) fn busy(&self) -> Trial<'static> {
        Trial {
            has_load: self.client.is_some(),
            has_neighbour: self.neighbour.is_some(),
            ..Trial::default()
        }
    }

    pub(super) fn close(self) -> Result<()> {
        if let Some(neighbour) = self.neighbour {
            self.fixture.close(neighbour.harness, neighbour.id)?;
        }
        self.fixture.close(self.harness, self.id)
    }

    /// Runs a trial, and leaves the bench ready for the next one. Warnings are reported at once,
    /// but errors are returned.
    pub(super) fn run(&mut self, trial: Trial<'_>) -> Result<Outcome> {
        let evidence = self.fixture.evidence.clone();
        evidence.lock().circumstance = Some(trial.to_string());
        evidence.lock().log_tail.clear();
        let result = self.perform(trial);
        self.load = None;

        // This also waits for the monitor's last findings.
        let activity = self.harness.activity().ok();
        self.harness.check_for_flood();
        let outcome = match result {
            Ok(outcome) => outcome,
            Err(error) if error.is::<Skipped>() => return Err(error),
            Err(error) => {
                if !evidence.has_lasting_error() {
                    let problem = error_text(&error);
                    self.harness.report(
                        Rule::Lifecycle,
                        &problem,
                        place_of(&problem, activity.as_ref()),
                    );
                }
                Outcome::Missed
            }
        };

        let log_tail = evidence.lock().log_tail.clone();
        let rests_on_guess = std::mem::take(&mut self.rests_on_guess);
        if evidence.has_lasting_error() || trial.setting.is_some() {
            self.reset()?;
        }

        let mut evidence = evidence.lock();
        evidence.circumstance = None;
        let errors = evidence.findings.extract_if(.., |(finding, _)| is_lasting_error(finding));
        let mut errors = errors.map(|(finding, _)| finding);
        let Some(finding) = errors.next() else { return Ok(outcome) };
        let later_findings = errors.collect();

        // Without a client, nothing has shown that the application works with the guessed value.
        let is_not_working = matches!(finding.rule, Rule::Status | Rule::Health | Rule::Lifecycle);
        if rests_on_guess && self.client.is_none() && is_not_working {
            return Ok(Outcome::WrongGuess);
        }
        Ok(Outcome::Failed(Failure { finding, later_findings, log_tail, rests_on_guess }))
    }

    /// Kills everything, and restores the original properties and files.
    fn reset(&mut self) -> Result<()> {
        let evidence = self.fixture.evidence.clone();
        if !evidence.has_lasting_error() {
            self.harness.close(self.id)?;
        } else {
            self.harness = self.fixture.start_monitor()?;
            evidence.lock().is_abandoned = false;
            evidence.lock().has_hung = false;
            self.bystander = Bystander::start()?;
            if let Some(neighbour) = &mut self.neighbour {
                neighbour.harness = open(self.fixture, 1, neighbour.id)?;
            }
        }

        self.limits.clear();
        self.restore_limits()?;
        self.fixture.registry.replace_parameters(self.id, &self.stored_properties)?;
        self.fixture.folders.move_to(1)?;
        self.restore_files()?;
        self.fixture.open_with(&mut self.harness, self.id, timing())?;
        self.harness.unsolicited_statuses(Duration::ZERO)?;
        self.client = self.fixture.case_client.get();
        Ok(())
    }

    fn perform(&mut self, trial: Trial<'_>) -> Result<Outcome> {
        self.is_frozen = false;
        self.harness.arm(Fault::Outside)?;
        if let Some(setting) = trial.setting
            && !self.apply(setting)?
        {
            return Ok(Outcome::WrongGuess);
        }
        if trial.has_neighbour
            && let Some(neighbour) = &mut self.neighbour
        {
            neighbour.start().context("for the second resource")?;
            neighbour.processes = neighbour.harness.processes()?;
        }
        if let Some(client) = &self.client {
            self.load = trial.has_load.then(|| Load::start(client));
        }

        let is_tried = match trial.incident {
            None => self.undamaged().map(|()| true)?,
            Some(incident) => match incident.moment {
                Moment::Starting => self.while_starting(incident)?,
                Moment::Online => self.while_online(incident)?,
                Moment::Stopping => self.while_stopping(incident)?,
                Moment::PowerFailure => self.after_power_failure(incident, 1)?,
                Moment::Failover => self.after_power_failure(incident, 2)?,
            },
        };
        self.expect_terminated()?;
        self.load = None;

        self.expect_others_unharmed(trial)?;
        if !self.fixture.evidence.has_lasting_error() {
            self.recover(trial)?;
        }
        Ok(if is_tried { Outcome::Passed } else { Outcome::Missed })
    }

    /// Sets a property. Returns false if the value is a guess with which the service does not work.
    fn apply(&mut self, setting: &Setting) -> Result<bool> {
        let former_client = self.client.as_ref().map(Client::with_new_record);
        send(&mut self.harness, self.id, SET, &setting.name, &setting.value)?;
        if let Some(client) = &mut self.client {
            *client = client.with_properties(&self.harness.client_properties(self.id)?);
            // Any other value may lead to other data.
            if setting.origin != Origin::Spelling {
                *client = client.with_new_record();
            }
        }
        if setting.origin != Origin::Guess {
            return Ok(true);
        }

        self.rests_on_guess = true;
        let load = self.client.as_ref().map(Load::start);
        let request = self.harness.start_call(self.id, EntryPoint::Online);
        self.wait_for_outcome(request, STALL_TIMEOUT)?;
        let has_served = load.is_some_and(|load| load.successes() >= CONVINCING_REQUESTS);
        let is_online = self.outcome(request)? == Some(Status::Online);
        if has_served && !is_online {
            self.error(
                Rule::Status,
                EntryPointKind::Online,
                "Online does not succeed although the client works",
            )?;
        }

        // The value is certainly in effect, and valid, if the client now needs it.
        let works = is_online
            && self.client.as_ref().is_none_or(|client| patiently(|| client.request()).is_ok());
        if works
            && let Some(former) = former_client
            && let Some(client) = &self.client
        {
            self.rests_on_guess = former.request().is_ok() || client.request().is_err();
        }

        self.expect_terminated()?;
        self.harness.unsolicited_statuses(Duration::ZERO)?;
        Ok(works)
    }

    fn start(&mut self) -> Result<()> {
        self.harness.online(self.id)?;
        self.expect_service(WARM_UP_REQUESTS)
    }

    fn undamaged(&mut self) -> Result<()> {
        self.harness.online(self.id)?;
        self.expect_ready()?;
        self.expect_service(SUSTAINED_REQUESTS)?;
        self.harness.expect_alive(self.id, "although nothing was done to it")?;

        self.harness.offline(self.id)?;
        self.harness.expect_stopped("Offline is over").map(drop)
    }

    /// Damages a file before Online, or a process as soon as Online has started it, and checks what
    /// Online reports. Returns false if the process could not be caught.
    fn while_starting(&mut self, incident: Incident<'_>) -> Result<bool> {
        if let Target::File(file) = incident.target {
            self.damage_file(file, incident.damage)?;
            return self.start_with_damaged_file(incident, file).map(|()| true);
        }

        match incident.damage {
            Damage::Frozen => self.set_limits(incident.moment, SHORT_LIMIT)?,
            Damage::Slow => self.set_limits(incident.moment, LONG_LIMIT)?,
            _ => {}
        }

        self.harness.arm(Fault::NewProcess(Signal::Freeze))?;
        let request = self.harness.start_call(self.id, EntryPoint::Online);
        if !self.freeze_on_appearance(incident.target, request)? {
            return Ok(false);
        }

        // A later process may have been caught when the application was ready already.
        self.is_frozen = incident.target == Target::Whole;
        let is_caught_early = self.is_frozen || self.lacks_listener()?;

        match incident.damage {
            Damage::Slow => return self.expect_slow_start_tolerated(request).map(|()| true),
            Damage::Frozen => self.expect_limit(request, EntryPointKind::Online)?,
            _ => {
                self.inflict(incident)?;
                self.expect_prompt_failure(incident, request)?;
            }
        }

        if self.outcome(request)? == Some(Status::Online) {
            if is_caught_early {
                self.expect_true_online()?;
            }
            self.expect_true_health(incident)?;
        }
        Ok(true)
    }

    /// Freezes the target as soon as Online has started it. Returns whether the target was caught.
    ///
    /// The monitor freezes only the first new process. To catch a later process, this thaws the
    /// first one and polls the process list.
    fn freeze_on_appearance(&mut self, target: Target<'_>, request: u64) -> Result<bool> {
        let id = self.id;
        let Target::Process(process) = target else {
            self.harness.wait_until(STALL_TIMEOUT, |harness| {
                Ok(harness.progress()?.has_fired || harness.has_outcome(id, request))
            })?;
            return Ok(self.harness.progress()?.has_fired);
        };

        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        let mut is_first_handled = false;
        while Instant::now() < deadline {
            let is_over = self.wait_for_outcome(request, Duration::ZERO)?;
            let is_first_frozen = !is_first_handled && self.harness.progress()?.has_fired;
            if let Some(pid) = process.find(&self.harness.processes()?) {
                self.harness.instruct(Command::SignalProcess(pid, Signal::Freeze))?;
                return Ok(true);
            }

            if is_first_frozen {
                is_first_handled = true;
                self.thaw()?;
            }
            if is_over {
                break;
            }
            std::thread::sleep(SEARCH_INTERVAL);
        }
        Ok(false)
    }

    fn start_with_damaged_file(&mut self, incident: Incident<'_>, file: &AppFile) -> Result<()> {
        if file.kind == FileKind::Pid || self.application.is_files_only() {
            return self.expect_working_start();
        }

        let limit = if file.kind == FileKind::Data { SHORT_LIMIT } else { LONG_LIMIT };
        self.set_limits(Moment::Starting, limit)?;
        let request = self.harness.start_call(self.id, EntryPoint::Online);
        self.wait_for_outcome(request, STALL_TIMEOUT)?;

        match self.outcome(request)? {
            Some(Status::Online) => self.expect_true_health(incident),
            // The application may have flushed this file, in which case a real power failure would
            // spare it.
            Some(Status::Failed(_)) if file.kind == FileKind::Runtime => {
                self.warning(Rule::Lifecycle, EntryPointKind::Online, "Online fails")
            }
            Some(_) | None => Ok(()),
        }
    }

    fn while_online(&mut self, incident: Incident<'_>) -> Result<bool> {
        self.start()?;
        if !self.inflict(incident)? {
            return Ok(false);
        }

        if incident.damage == Damage::Slow {
            // Either result is acceptable. What matters is that a late response does no harm.
            self.harness.start_control(self.id, CALL_IS_ALIVE, &[]);
            self.harness.pause(SHORT_DELAY)?;
            self.thaw()?;
        }

        self.expect_true_health(incident)?;
        if (incident.damage, incident.target) == (Damage::Killed, Target::Whole)
            || (self.application.processes.is_empty() && incident.damage != Damage::Empty)
        {
            self.expect_no_leak_on_failure(incident)?;
        }
        Ok(true)
    }

    /// Kills the `--service`, which IsAlive must notice if the client does. The service is not
    /// started again, so this is the last trial of its case.
    pub(super) fn expect_dead_service_noticed(&mut self) -> Result<()> {
        let incident =
            Incident { moment: Moment::Online, damage: Damage::Killed, target: Target::Service };
        self.harness.arm(Fault::Outside)?;
        self.start()?;

        self.fixture.evidence.lock().circumstance = Some(incident.to_string());
        self.inflict(incident)?;
        self.expect_true_health(incident)?;
        self.expect_terminated()?;
        self.fixture.evidence.lock().circumstance = None;
        Ok(())
    }

    fn expect_no_leak_on_failure(&mut self, incident: Incident<'_>) -> Result<()> {
        self.expect_terminated()?;
        if self.fixture.evidence.has_lasting_error() {
            return Ok(());
        }

        self.load = None;
        let id = self.id;
        let sandbox = &self.application.sandbox;
        expect_no_leak(&mut self.harness, "failure and restart", |harness| {
            harness.online(id)?;
            match incident.target {
                Target::File(file) => sandbox.remove(&file.path)?,
                Target::Sockets => drop(harness.instruct(Command::BreakListeners)?),
                _ => drop(harness.instruct(Command::Signal(Signal::Kill))?),
            }
            harness.looks_alive(id)?;
            harness.is_alive(id)?;
            harness.terminate(id)
        })
    }

    fn while_stopping(&mut self, incident: Incident<'_>) -> Result<bool> {
        let limit = if incident.damage == Damage::Slow { LONG_LIMIT } else { SHORT_LIMIT };
        self.set_limits(incident.moment, limit + self.start_allowance)?;
        // A limit that also applies to the start may now be too short. The next attempt allows for it.
        if self.harness.call_and_wait(self.id, EntryPoint::Online)? != Status::Online {
            self.expect_terminated()?;
            self.restore_limits()?;
            let began = Instant::now();
            self.harness.online(self.id)?;
            self.start_allowance += began.elapsed();
            return Ok(false);
        }
        self.expect_service(WARM_UP_REQUESTS)?;
        if !self.inflict(incident)? {
            return Ok(false);
        }

        let began = std::time::Instant::now();
        let request = self.harness.start_call(self.id, EntryPoint::Offline);
        let is_blocking = matches!(incident.damage, Damage::Slow | Damage::Frozen)
            && !self.wait_for_outcome(request, SHORT_DELAY)?
            && self.warn_of_blocking_offline()?;
        if incident.damage == Damage::Slow && self.is_frozen && !is_blocking {
            self.expect_time_to_exit(began)?;
        }
        if is_blocking || incident.damage == Damage::Slow {
            self.thaw()?;
        }

        self.expect_limit(request, EntryPointKind::Offline)?;
        self.expect_true_offline(incident, request)?;
        Ok(true)
    }

    /// Cuts the power of node 1 after the resource has been online, and starts the resource on the
    /// node numbered `next_owner`. Afterwards, the resource is open on node 1 again.
    fn after_power_failure(&mut self, incident: Incident<'_>, next_owner: u32) -> Result<bool> {
        self.start()?;
        self.harness.wait_until_idle()?;
        if incident.damage == Damage::KilledWhileStopping {
            self.call_until_files_change(EntryPoint::Offline)?;
        } else if incident.damage == Damage::KilledWhileStarting {
            self.harness.offline(self.id)?;
            self.call_until_files_change(EntryPoint::Online)?;
        }
        self.harness.cut_power()?;

        if let Target::File(file) = incident.target
            && file.path.exists()
        {
            self.damage_file(file, incident.damage)?;
        }

        self.harness = open(self.fixture, next_owner, self.id)?;
        self.harness.arm(Fault::Outside)?;
        match incident.target {
            Target::File(file) => self.start_with_damaged_file(incident, file)?,
            _ => self.expect_working_start()?,
        }

        if next_owner != 1 {
            self.expect_terminated()?;
            self.harness.close(self.id)?;
            let first_node = open(self.fixture, 1, self.id)?;
            let other_node = std::mem::replace(&mut self.harness, first_node);
            other_node.shut_down()?;
        }
        Ok(true)
    }

    /// Starts a call, and returns when a file appears, disappears or is emptied, or the call ends.
    fn call_until_files_change(&mut self, entry_point: EntryPoint) -> Result<()> {
        let sandbox = &self.application.sandbox;
        let files = || {
            Vec::from_iter(
                sandbox.list().into_iter().map(|(path, metadata)| (path, metadata.len() == 0)),
            )
        };
        let before = files();

        let request = self.harness.start_call(self.id, entry_point);
        let deadline = Instant::now() + STALL_TIMEOUT;
        while files() == before
            && Instant::now() < deadline
            && !self.wait_for_outcome(request, Duration::ZERO)?
        {
            std::thread::sleep(SEARCH_INTERVAL);
        }
        Ok(())
    }

    /// Returns false if the target does not exist in this run.
    fn inflict(&mut self, incident: Incident<'_>) -> Result<bool> {
        let signal = if incident.damage == Damage::Killed { Signal::Kill } else { Signal::Freeze };
        if incident.moment != Moment::Starting {
            // The application may still be starting workers and writing files.
            self.harness.wait_until_idle()?;
        }

        let before = self.harness.processes()?;
        let command = match incident.target {
            Target::Whole => Command::Signal(signal),
            Target::Sockets => Command::BreakListeners,
            Target::Service => {
                self.fixture.helper_commands.kill();
                self.fixture.case_client.abandon();
                return Ok(true);
            }
            Target::Process(process) => match process.find(&before) {
                Some(pid) => Command::SignalProcess(pid, signal),
                None => return Ok(false),
            },
            Target::File(file) => {
                self.damage_file(file, incident.damage)?;
                if incident.damage != Damage::Stale {
                    return Ok(true);
                }
                Command::Signal(Signal::Kill)
            }
        };

        self.harness.instruct(command.clone())?;
        self.is_frozen = command == Command::Signal(Signal::Freeze);
        if command == Command::Signal(Signal::Kill) {
            // On Windows, a process outlasts the call that kills it.
            self.harness.wait_until(STOP_TIMEOUT, |harness| {
                Ok(!harness.processes()?.iter().any(|process| before.contains(process)))
            })?;
        }
        Ok(true)
    }

    fn damage_file(&self, file: &AppFile, damage: Damage) -> Result<()> {
        let sandbox = &self.application.sandbox;
        let result = match (&file.original, damage) {
            (Some(original), Damage::Empty) => sandbox.replace(&file.path, original, b""),
            (Some(original), Damage::Stale) => {
                let pid = survey::pid_in(&original.content).expect("only pid files become stale");
                let content = String::from_utf8_lossy(&original.content).replacen(
                    &pid.to_string(),
                    &self.bystander.0.id().to_string(),
                    1,
                );
                sandbox.replace(&file.path, original, content.as_bytes())
            }
            _ => sandbox.remove(&file.path),
        };
        result.with_context(|| format!("the test cannot change {}", file.path.display()))
    }

    /// Rule 4 of `judge`. Stops the neighbour.
    fn expect_others_unharmed(&mut self, trial: Trial<'_>) -> Result<()> {
        let has_called_offline =
            trial.incident.is_none_or(|incident| incident.moment == Moment::Stopping);
        let call =
            if has_called_offline { EntryPointKind::Offline } else { EntryPointKind::Terminate };

        if self.bystander.0.try_wait()?.is_some() {
            self.error(Rule::Bystander, call, "the unrelated process is killed")?;
        }
        let Some(neighbour) = self.neighbour.as_mut().filter(|_| trial.has_neighbour) else {
            return Ok(());
        };

        let lost_process = neighbour.lost_process(self.application)?;
        if let Err(error) = neighbour.check_and_stop() {
            self.error(Rule::Bystander, call, &format!("the second resource is harmed: {error}"))?;
        } else if let Some(name) = lost_process {
            // Only the author knows whether that process is essential.
            let text =
                format!("Online or {call} also stops a {name} process of the second resource");
            self.warning(Rule::Bystander, call, &text)?;
        }
        Ok(())
    }

    /// Undoes what the resource cannot be expected to repair, and checks that it works again.
    fn recover(&mut self, trial: Trial<'_>) -> Result<()> {
        self.restore_limits()?;
        if let Some(Incident { target: Target::File(file), .. }) = trial.incident
            && file.kind != FileKind::Pid
        {
            self.restore_files()?;
        }

        self.harness.stop_fault_injection()?;
        self.expect_working_start().context("at the next start")?;
        self.harness.offline(self.id)
    }

    fn restore_files(&self) -> Result<()> {
        let Some(backup) = &self.backup else { return Ok(()) };
        for (client, writes) in &self.backed_up_writes {
            client.restore_record(writes);
        }
        self.application
            .sandbox
            .restore(backup)
            .context("the test cannot restore the application's files")
    }

    pub(super) fn thaw(&mut self) -> Result<()> {
        self.is_frozen = false;
        self.harness.instruct(Command::Signal(Signal::Thaw)).map(drop)
    }

    pub(super) fn wait_for_outcome(&mut self, request: u64, timeout: Duration) -> Result<bool> {
        let id = self.id;
        self.harness.wait_until(timeout, |harness| Ok(harness.has_outcome(id, request)))
    }

    /// Takes the final status of a request, if it has arrived.
    pub(super) fn outcome(&mut self, request: u64) -> Result<Option<Status>> {
        if !self.harness.has_outcome(self.id, request) {
            return Ok(None);
        }
        self.harness.wait_for_status(self.id, request).map(Some)
    }
}

impl Neighbour {
    /// Starts a new resource once, so that its files exist before they are backed up.
    fn create(fixture: &mut CaseFixture) -> Result<Neighbour> {
        let id = fixture.create_resource()?;
        let mut harness = open(fixture, 1, id)?;
        harness.online(id)?;
        harness.expect_alive(id, "right after Online")?;

        let command = fixture.client.as_ref();
        let client = command.map(|command| harness.connect_client(command, id)).transpose()?;
        harness.call_and_wait(id, EntryPoint::Offline)?;
        harness.terminate(id)?;
        Ok(Neighbour { harness, id, client, processes: Vec::new() })
    }

    fn start(&mut self) -> Result<()> {
        self.harness.online(self.id)?;
        Ok(())
    }

    /// The name of one of the application's lasting processes, if it has gone and not come back.
    fn lost_process<'a>(&mut self, application: &'a Application) -> Result<Option<&'a str>> {
        let before = std::mem::take(&mut self.processes);
        let mut lost = None;
        self.harness.wait_until(STOP_TIMEOUT, |harness| {
            let now = harness.processes()?;
            let mut processes = application.processes.iter();
            lost = processes.find(|one| one.find(&before).is_some() && one.find(&now).is_none());
            Ok(lost.is_none())
        })?;
        Ok(lost.map(|process| process.name.as_str()))
    }

    fn check_and_stop(&mut self) -> Result<()> {
        ensure!(self.harness.is_alive(self.id)?, "its IsAlive fails");
        if let Some(client) = &self.client {
            patiently(|| client.request())?;
            ensure!(patiently(|| client.lost_writes())?.is_empty(), "it has lost data");
        }

        self.harness.call_and_wait(self.id, EntryPoint::Offline)?;
        self.harness.terminate(self.id)
    }
}

impl Bystander {
    fn start() -> Result<Bystander> {
        // The bystander has its own process group, so a signal to that group reaches nothing else.
        let child = std::process::Command::new("wc")
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .process_group(0)
            .spawn();
        child.map(Bystander).context("the test cannot start wc")
    }
}

impl Drop for Bystander {
    fn drop(&mut self) {
        // It may have been killed already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
