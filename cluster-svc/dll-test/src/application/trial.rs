//! Runs one trial. A trial inflicts one kind of damage, such as a killed process or a missing file,
//! at one moment of the resource's life, such as during Online, and then lets the resource recover.
//!
//! A limit is one of the resource type's own timeout properties, which a trial may change.

use std::os::unix::process::CommandExt;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use resmon::protocol::CALL_IS_ALIVE;
use wolfden_api::Millis;
use wolfden_api::call::{EntryPoint, Status, Timing};
use wolfden_verifier::protocol::{Command, Fault, Signal};
use wolfden_verifier::rules::Rule;

use super::judge::{SHORT_LIMIT, STALL_TIMEOUT};
use super::limits::Limit;
use super::survey::{self, AppFile, Application, FileKind};
use super::{Damage, Moment, Target, Trial};
use crate::fixture::{CaseFixture, quiet_timing};
use crate::instrumentation::STOP_TIMEOUT;
use crate::ledger_cases::expect_no_leak;
use crate::monitor_harness::{Harness, RESPONSE_TIMEOUT};

/// How long a slow application keeps IsAlive or Offline waiting.
pub(super) const SHORT_DELAY: Duration = Duration::from_millis(400);
/// The value for the type's timeout properties while its application is slow.
const LONG_LIMIT: Duration = Duration::from_secs(60);
/// How often a starting application is searched for a process.
const SEARCH_INTERVAL: Duration = Duration::from_micros(200);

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
    bystander: Bystander,
}

/// The unrelated process that stale pid files name. It exits when its input closes.
struct Bystander(Child);

/// Opens the resource with a PendingTimeout that outlasts every trial.
pub(super) fn open(fixture: &CaseFixture, node: u32, id: u128) -> Result<Harness> {
    let mut harness = fixture.start_monitor_on(node)?;
    fixture.open_with(
        &mut harness,
        id,
        Timing { pending_timeout: Millis(60_000), ..quiet_timing() },
    )?;
    Ok(harness)
}

impl<'a> Bench<'a> {
    pub(super) fn new(
        fixture: &'a mut CaseFixture,
        harness: Harness,
        id: u128,
        application: &'a Application,
    ) -> Result<Self> {
        Ok(Bench {
            fixture,
            harness,
            id,
            application,
            limits: Vec::new(),
            has_waited_long: false,
            bystander: Bystander::start()?,
        })
    }

    /// Returns false if the damage could not be inflicted, such as on a process that became ready
    /// too quickly.
    pub(super) fn run(&mut self, trial: Trial<'_>) -> Result<bool> {
        // The bystander has no Windows process id.
        if trial.damage == Damage::Stale && self.fixture.hosting.wine.is_some() {
            return Ok(false);
        }

        self.fixture.evidence.lock().circumstance = Some(trial.to_string());
        self.harness.arm(Fault::Outside)?;
        let is_tried = match trial.moment {
            Moment::Starting => self.while_starting(trial)?,
            Moment::Online if trial.target == Target::OneOfTwo => {
                self.beside_second_resource(trial)?
            }
            Moment::Online => self.while_online(trial)?,
            Moment::Stopping => self.while_stopping(trial)?,
            Moment::PowerFailure => self.after_power_failure(trial, 1)?,
            Moment::Failover => self.after_power_failure(trial, 2)?,
        };

        self.expect_terminated()?;
        if self.bystander.0.try_wait()?.is_some() {
            self.error(Rule::Bystander, "Terminate", "the unrelated process is killed")?;
        }
        if !self.fixture.evidence.has_lasting_error() {
            self.recover(trial)?;
        }

        self.fixture.evidence.lock().circumstance = None;
        Ok(is_tried)
    }

    /// Damages a file before Online, or a process as soon as Online has started it, and checks what
    /// Online reports. Returns false if the process could not be caught.
    fn while_starting(&mut self, trial: Trial<'_>) -> Result<bool> {
        if let Target::File(file) = trial.target {
            self.damage_file(file, trial.damage)?;
            return self.start_with_damaged_file(file).map(|()| true);
        }

        match trial.damage {
            Damage::Frozen => self.set_limits(trial.moment, SHORT_LIMIT)?,
            Damage::Slow => self.set_limits(trial.moment, LONG_LIMIT)?,
            _ => {}
        }

        self.harness.arm(Fault::NewProcess(Signal::Freeze))?;
        let request = self.harness.start_call(self.id, EntryPoint::Online);
        if !self.freeze_on_appearance(trial.target, request)? {
            return Ok(false);
        }

        match trial.damage {
            Damage::Slow => self.expect_slow_start_tolerated(request)?,
            Damage::Frozen => self.expect_limit(request, "Online")?,
            _ => {
                self.inflict(trial)?;
                self.expect_prompt_failure(trial, request)?;
            }
        }

        if self.outcome(request)? == Some(Status::Online) {
            self.expect_true_online(trial)?;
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

    fn start_with_damaged_file(&mut self, file: &AppFile) -> Result<()> {
        if file.kind == FileKind::Pid || self.application.is_files_only() {
            return self.expect_working_start();
        }

        let limit = if file.kind == FileKind::Data { SHORT_LIMIT } else { LONG_LIMIT };
        self.set_limits(Moment::Starting, limit)?;
        let request = self.harness.start_call(self.id, EntryPoint::Online);
        self.wait_for_outcome(request, STALL_TIMEOUT)?;

        match self.outcome(request)? {
            Some(Status::Online) if self.harness.processes()?.is_empty() => self
                .expect_true_online(Trial {
                    moment: Moment::Starting,
                    damage: Damage::Killed,
                    target: Target::Whole,
                }),
            // The application may have flushed this file, in which case a real power failure would
            // spare it.
            Some(Status::Failed(_)) if file.kind == FileKind::Runtime => {
                self.warning(Rule::Lifecycle, "Online", "Online fails")
            }
            Some(_) | None => Ok(()),
        }
    }

    fn while_online(&mut self, trial: Trial<'_>) -> Result<bool> {
        self.harness.online(self.id)?;
        if !self.inflict(trial)? {
            return Ok(false);
        }

        if trial.damage == Damage::Slow {
            // Either result is acceptable. What matters is that a late response does no harm.
            self.harness.start_control(self.id, CALL_IS_ALIVE, &[]);
            self.harness.pause(SHORT_DELAY)?;
            self.thaw()?;
        }

        self.expect_true_health(trial)?;
        if (trial.damage, trial.target) == (Damage::Killed, Target::Whole)
            || (self.application.processes.is_empty() && trial.damage != Damage::Empty)
        {
            self.expect_no_leak_on_failure(trial)?;
        }
        Ok(true)
    }

    fn expect_no_leak_on_failure(&mut self, trial: Trial<'_>) -> Result<()> {
        self.expect_terminated()?;
        if self.fixture.evidence.has_lasting_error() {
            return Ok(());
        }

        let id = self.id;
        let sandbox = &self.application.sandbox;
        expect_no_leak(&mut self.harness, "failure and restart", |harness| {
            harness.online(id)?;
            match trial.target {
                Target::File(file) => sandbox.remove(&file.path)?,
                Target::Sockets => drop(harness.instruct(Command::BreakListeners)?),
                _ => drop(harness.instruct(Command::Signal(Signal::Kill))?),
            }
            harness.looks_alive(id)?;
            harness.is_alive(id)?;
            harness.terminate(id)
        })
    }

    /// The second resource has a monitor of its own, so that the damage does not reach it.
    fn beside_second_resource(&mut self, trial: Trial<'_>) -> Result<bool> {
        if !self.fixture.can_run_several() {
            return Ok(false);
        }

        let (mut second, second_id) = self.fixture.open_quiet_resource()?;
        second.online(second_id)?;

        self.while_online(trial)?;
        self.expect_terminated()?;
        if !second.is_alive(second_id)? {
            self.error(Rule::Bystander, "Terminate", "the other resource fails too")?;
        }

        self.fixture.close(second, second_id)?;
        Ok(true)
    }

    fn while_stopping(&mut self, trial: Trial<'_>) -> Result<bool> {
        let limit = if trial.damage == Damage::Slow { LONG_LIMIT } else { SHORT_LIMIT };
        self.set_limits(trial.moment, limit)?;
        // A limit that also applies to the start may now be too short.
        if self.harness.call_and_wait(self.id, EntryPoint::Online)? != Status::Online
            || !self.inflict(trial)?
        {
            return Ok(false);
        }

        let request = self.harness.start_call(self.id, EntryPoint::Offline);
        if matches!(trial.damage, Damage::Slow | Damage::Frozen)
            && !self.wait_for_outcome(request, SHORT_DELAY)?
        {
            let is_blocking = self.warn_of_blocking_offline()?;
            if is_blocking || trial.damage == Damage::Slow {
                self.thaw()?;
            }
        }

        self.expect_limit(request, "Offline")?;
        self.expect_true_offline(trial, request)?;
        Ok(true)
    }

    /// Cuts the power of node 1 while the resource is online, and starts the resource on the node
    /// numbered `next_owner`. Afterwards, the resource is open on node 1 again.
    fn after_power_failure(&mut self, trial: Trial<'_>, next_owner: u32) -> Result<bool> {
        self.harness.online(self.id)?;
        self.harness.wait_until_idle()?;
        self.harness.cut_power()?;

        if let Target::File(file) = trial.target
            && file.path.exists()
        {
            self.damage_file(file, trial.damage)?;
        }

        self.harness = open(self.fixture, next_owner, self.id)?;
        self.harness.arm(Fault::Outside)?;
        match trial.target {
            Target::File(file) => self.start_with_damaged_file(file)?,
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

    /// Returns false if the target does not exist in this run.
    fn inflict(&mut self, trial: Trial<'_>) -> Result<bool> {
        let signal = if trial.damage == Damage::Killed { Signal::Kill } else { Signal::Freeze };
        if trial.moment != Moment::Starting {
            // The application may still be starting workers and writing files.
            self.harness.wait_until_idle()?;
        }

        let before = self.harness.processes()?;
        let command = match trial.target {
            Target::Whole | Target::OneOfTwo => Command::Signal(signal),
            Target::Sockets => Command::BreakListeners,
            Target::Process(process) => match process.find(&before) {
                Some(pid) => Command::SignalProcess(pid, signal),
                None => return Ok(false),
            },
            Target::File(file) => {
                self.damage_file(file, trial.damage)?;
                if trial.damage != Damage::Stale {
                    return Ok(true);
                }
                Command::Signal(Signal::Kill)
            }
        };

        self.harness.instruct(command.clone())?;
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

    /// Undoes what the resource cannot be expected to repair, and checks that it works again.
    fn recover(&mut self, trial: Trial<'_>) -> Result<()> {
        self.restore_limits()?;
        if let (Target::File(file), Some(backup)) = (trial.target, &self.application.backup)
            && file.kind != FileKind::Pid
        {
            self.application
                .sandbox
                .restore(backup)
                .context("the test cannot restore the application's files")?;
        }

        self.harness.stop_fault_injection()?;
        self.expect_working_start().context("at the next start")?;
        self.harness.offline(self.id)
    }

    pub(super) fn thaw(&mut self) -> Result<()> {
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
