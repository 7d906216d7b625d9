//! The rules by which every trial is judged:
//!
//! 1. Online and IsAlive agree with the client.
//! 2. Calls finish in reasonable time, and Offline and Terminate leave no process.
//! 3. The next Online works, with every acknowledged write.
//! 4. The neighbour and unrelated processes are unharmed.
//! 5. Offline lets a working server exit by itself.
//!
//! Without a client, the application's processes, sockets and files show whether it works. A
//! finding is an error if the test has proof. It is a warning if the verdict depends on something
//! that only the author knows, such as whether a helper process is essential.

use std::time::{Duration, Instant as RealInstant};

use anyhow::{Context, Result, bail};
use resmon::protocol::CALL_IS_ALIVE;
use wolfden_api::EntryPointKind;
use wolfden_api::call::{EntryPoint, Status};
use wolfden_instrumentation::protocol::{Finding, Kind, Stack};
use wolfden_instrumentation::rules::{Rule, Severity};
use wolfden_os::lab_clock::Instant;
use wolfden_project::client::Client;

use super::bench::{Bench, SHORT_DELAY};
use super::load::Load;
use super::survey::listens;
use super::trial::{Damage, Incident, Target};
use crate::fixture::patiently;
use crate::instrumentation::{NOTICE_TIMEOUT, POLL_PAUSE, sends_console_events, stack_of};
use crate::monitor_harness::Harness;

/// How long IsAlive may wait for a hung application, and how long a worker may go without a new
/// checkpoint. A slow start also keeps the application frozen for this long.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(6);
/// The value for the type's timeout properties while its application hangs.
pub(super) const SHORT_LIMIT: Duration = Duration::from_secs(2);
/// How far a call may exceed the limits in its properties.
const LIMIT_MARGIN: Duration = Duration::from_secs(13);
/// How long a call may take if no property limits it. This allows for a fixed limit of 30 s.
const DEFAULT_LIMIT: Duration = Duration::from_secs(35);
/// How long Terminate may wait for an application that does not react.
const TERMINATE_LIMIT: Duration = Duration::from_millis(1_500);
/// The longest limit in a type's properties that is waited for.
const MAX_AWAITED_LIMIT: Duration = Duration::from_secs(15);
/// How long Offline must wait for a server with data, if no property sets a limit.
const MIN_TIME_TO_EXIT: Duration = Duration::from_secs(1);
/// The time that a slow client gets for each request of a load before the trial continues.
const TIME_PER_REQUEST: Duration = Duration::from_millis(100);
const TOO_EARLY: &str = "Online is reported before the application is ready";

/// A sign that the service does not work.
struct Symptom {
    text: String,
    /// Whether the symptom is proof, or only grounds for a warning.
    severity: Severity,
}

/// Rule 1: Online and IsAlive agree with the client.
impl Bench<'_> {
    /// The first request after Online must succeed, unless a load may be keeping the server busy.
    pub(super) fn expect_ready(&mut self) -> Result<()> {
        if self.load.is_none()
            && let Some(client) = &self.client
            && let Err(error) = client.request()
            && patiently(|| client.request()).is_ok()
        {
            self.error(Rule::Status, EntryPointKind::Online, &format!("{TOO_EARLY}: {error}"))?;
        }
        Ok(())
    }

    /// An undamaged service must work. Under load, it must also pass its health checks until the
    /// client has made this many `requests`.
    pub(super) fn expect_service(&mut self, requests: u64) -> Result<()> {
        let Some(client) = &self.client else { return Ok(()) };
        patiently(|| client.request()).context("the client fails after Online")?;

        let deadline = Instant::now() + TIME_PER_REQUEST * u32::try_from(requests)?;
        let is_done = |load: &Option<Load>| {
            load.as_ref().is_none_or(|load| load.successes() >= requests)
                || Instant::now() >= deadline
        };
        while !is_done(&self.load) && self.is_alive()? == Some(true) {
            self.harness.wait_until(POLL_PAUSE, |_| Ok(is_done(&self.load)))?;
        }

        if self.is_alive()? != Some(true) {
            self.error(
                Rule::Health,
                EntryPointKind::IsAlive,
                "IsAlive fails although the client works",
            )?;
            bail!("the resource does not stay online");
        }
        Ok(())
    }

    /// Online has succeeded, although the application was damaged before it was ready.
    pub(super) fn expect_true_online(&mut self) -> Result<()> {
        if let Some(client) = &self.client {
            if let Err(error) = patiently(|| client.request()) {
                self.error(Rule::Status, EntryPointKind::Online, &format!("{TOO_EARLY}: {error}"))?;
            }
            return Ok(());
        }

        // This comes first, because a failed IsAlive makes the monitor terminate the application.
        let lacks_listener = self.lacks_listener()?;
        if self.is_frozen && self.is_alive()? == Some(false) {
            self.error(
                Rule::Status,
                EntryPointKind::Online,
                &format!("{TOO_EARLY}: IsAlive fails right afterwards"),
            )?;
        } else if lacks_listener {
            self.warning(
                Rule::Status,
                EntryPointKind::Online,
                &format!("{TOO_EARLY}: it does not listen"),
            )?;
        }
        Ok(())
    }

    /// After damage, IsAlive must fail unless the service works again within a few seconds.
    pub(super) fn expect_true_health(&mut self, incident: Incident<'_>) -> Result<()> {
        if (incident.damage, incident.target) == (Damage::Killed, Target::Whole) {
            self.expect_signalled_event()?;
        }

        // Failing a resource with a damaged process is prudent, even if the client still works.
        let is_harmless = matches!(incident.damage, Damage::Missing | Damage::Empty)
            && self.client.as_ref().is_some_and(|client| client.request().is_ok());

        let deadline = Instant::now() + NOTICE_TIMEOUT;
        loop {
            let is_last = Instant::now() >= deadline;
            if incident.damage != Damage::Frozen {
                self.harness.looks_alive(self.id)?;
            }
            match self.is_alive()? {
                Some(true) => {}
                Some(false) if is_harmless => {
                    return self.warning(
                        Rule::Health,
                        EntryPointKind::IsAlive,
                        "IsAlive fails although the client works",
                    );
                }
                Some(false) | None => return Ok(()),
            }

            self.harness.pause(POLL_PAUSE)?;
            let Some(Symptom { text, severity }) = self.symptom()? else { return Ok(()) };
            if is_last {
                let text =
                    format!("IsAlive still succeeds after {NOTICE_TIMEOUT:?}, although {text}");
                return self.report(severity, Rule::Health, EntryPointKind::IsAlive, &text);
            }
        }
    }

    /// Asks the client, and compares the application with what it normally consists of.
    fn symptom(&mut self) -> Result<Option<Symptom>> {
        if let Some(client) = &self.client
            && let Err(error) = client.request()
        {
            return Ok(Some(Symptom { text: error.to_string(), severity: Severity::Error }));
        }

        let application = self.application;
        let running = self.harness.processes()?;
        let activity = self.harness.activity()?;
        let has_listener =
            activity.running.iter().any(|one| one.kind == Kind::Listener && !one.is_broken);

        let (text, is_proof) = if running.is_empty() && !application.processes.is_empty() {
            ("no process is left", true)
        } else if application.library_listens && !has_listener {
            ("nothing listens", true)
        } else if application.is_files_only()
            && application.files.iter().any(|file| !file.path.exists())
        {
            ("the file is not restored", application.files.len() == 1)
        } else if self.is_frozen && application.is_server {
            ("the server cannot answer", false)
        } else if !self.is_frozen
            && application.processes.iter().any(|process| process.find(&running).is_none())
        {
            ("a process is missing", false)
        } else {
            return Ok(None);
        };

        let severity =
            if is_proof && self.client.is_none() { Severity::Error } else { Severity::Warning };
        Ok(Some(Symptom { text: text.into(), severity }))
    }

    pub(super) fn lacks_listener(&mut self) -> Result<bool> {
        Ok(self.application.is_server && !listens(&self.harness.processes()?))
    }

    /// With an event handle LooksAlive is not polled, so the library itself must report that its
    /// process has died.
    fn expect_signalled_event(&mut self) -> Result<()> {
        let id = self.id;
        let has_failed_or_restarted =
            |harness: &mut Harness| Ok(harness.has_failed(id) || !harness.processes()?.is_empty());

        if self.harness.activity()?.has_event
            && !self.harness.wait_until(NOTICE_TIMEOUT, has_failed_or_restarted)?
            && !self.harness.is_alive(id)?
        {
            self.error(
                Rule::Health,
                EntryPointKind::Online,
                "the event handle returned by Online is not signalled",
            )?;
        }
        Ok(())
    }
}

/// Rules 2 and 5: calls finish in reasonable time, but wait for a slow application.
impl Bench<'_> {
    pub(super) fn expect_true_offline(
        &mut self,
        incident: Incident<'_>,
        request: u64,
    ) -> Result<()> {
        match self.outcome(request)? {
            Some(Status::Offline) => {
                return self.harness.expect_stopped("Offline is over").map(drop);
            }
            Some(Status::Failed(_)) => {}
            Some(_) | None => return Ok(()),
        }

        // Offline may leave a hung application to Terminate, or count having to kill it as a
        // failure. With an event handle, the resource may have failed before Offline was called.
        let may_have_failed = incident.damage != Damage::Slow && self.harness.activity()?.has_event;
        if incident.damage == Damage::Frozen || may_have_failed {
            return Ok(());
        }
        self.warning(
            Rule::Status,
            EntryPointKind::Offline,
            "Offline fails; it should stop whatever still runs, wait for that, and succeed",
        )
    }

    /// The server has been frozen since Offline `began`, so it can disappear only by being killed.
    /// That does harm only if the server has data to save. The type's timeouts count real time.
    pub(super) fn expect_time_to_exit(&mut self, began: RealInstant) -> Result<()> {
        if self.client.as_ref().is_none_or(Client::is_probe) {
            return Ok(());
        }

        // A console event is handled by a new thread, which runs even in a suspended process. The
        // server can then exit by itself.
        if sends_console_events(&self.fixture.library.dll_name) {
            return Ok(());
        }

        let shortest = self.limits.iter().map(|limit| limit.duration).min();
        let expected = shortest.map_or(MIN_TIME_TO_EXIT, |limit| STALL_TIMEOUT.min(limit / 2));
        let remaining = expected.saturating_sub(began.elapsed());
        let has_ended = self.harness.wait_until(remaining, |harness| {
            Ok(began.elapsed() >= expected || harness.processes()?.is_empty())
        })?;
        if has_ended && began.elapsed() < expected {
            let text = format!("Offline kills it in less than {expected:?}");
            self.error(Rule::GracefulStop, EntryPointKind::Offline, &text)?;
        }
        Ok(())
    }

    /// Calls IsAlive. If the call hangs, reports a finding and returns `None`.
    fn is_alive(&mut self) -> Result<Option<bool>> {
        let began = RealInstant::now();
        let request = self.harness.start_control(self.id, CALL_IS_ALIVE, &[]);
        let has_returned = |harness: &mut Harness| Ok(harness.responses.contains_key(&request));
        if !self.harness.wait_until(STALL_TIMEOUT, has_returned)? {
            self.harness.report_stuck(
                Rule::Hang,
                &format!("IsAlive does not return within {STALL_TIMEOUT:?}"),
            );
        }

        let Some(output) = self.harness.responses.remove(&request) else { return Ok(None) };
        Ok(Some(
            output.iter().any(|byte| *byte != 0)
                && self.harness.finish_health_check(self.id, began)?,
        ))
    }

    /// Online must outlast a slow start, and report progress meanwhile. Lets the frozen application
    /// continue.
    pub(super) fn expect_slow_start_tolerated(&mut self, request: u64) -> Result<()> {
        let began = RealInstant::now();
        self.wait_for_outcome(request, SHORT_DELAY)?;
        let place = self.waiting_place(EntryPointKind::Online)?;

        if self.stalls(request, STALL_TIMEOUT)? {
            self.harness.report_stuck(
                Rule::Status,
                "Online waits without new checkpoints, and would run into PendingTimeout; report \
                 progress, up to a time limit",
            );
        }

        let has_limit_expired = self.limits.iter().any(|limit| limit.duration <= began.elapsed());
        if self.harness.has_failed(self.id) && !has_limit_expired {
            let text = format!(
                "Online gives up after {:.1?}, and no property extends that limit",
                began.elapsed()
            );
            self.harness.evidence.report(Finding::warning(Rule::TimeLimit, text, place));
        }

        self.thaw()?;
        self.wait_for_outcome(request, STALL_TIMEOUT).map(drop)
    }

    /// Each checkpoint restarts PendingTimeout, so a call that reports them needs a limit of its
    /// own.
    pub(super) fn expect_limit(&mut self, request: u64, call: EntryPointKind) -> Result<()> {
        let configured: Duration = self.limits.iter().map(|limit| limit.duration).sum();
        // Under a long limit that the trial has set itself, the application is only slow.
        if configured > MAX_AWAITED_LIMIT && self.is_frozen {
            self.fixture.evidence.note_not_checked(format!(
                "whether {call} gives up on a hung application, because its timeout cannot be set \
                 below {configured:?}"
            ));
        }
        if self.has_waited_long || configured > MAX_AWAITED_LIMIT {
            return self.wait_for_outcome(request, SHORT_LIMIT).map(drop);
        }

        let allowed =
            if self.limits.is_empty() { DEFAULT_LIMIT } else { configured + LIMIT_MARGIN };
        let began = Instant::now();
        while began.elapsed() < allowed {
            let has_stalled = self.stalls(request, STALL_TIMEOUT)?;
            if self.harness.has_outcome(self.id, request) {
                return Ok(());
            }

            self.has_waited_long = true;
            if has_stalled && self.start_allowance.is_zero() {
                let text = format!(
                    "{call} waits here for {STALL_TIMEOUT:?} without a checkpoint, although \
                     PendingTimeout is {SHORT_LIMIT:?}"
                );
                let place = self.waiting_place(call)?;
                self.harness.evidence.report(Finding::warning(Rule::TimeLimit, text, place));
                return Ok(());
            }
        }

        let reason = match self.limits.first() {
            Some(limit) => format!("although {} is {:?}", limit.name, limit.duration),
            None => "and no property sets a limit".to_owned(),
        };
        let text = format!("{call} still reports progress after {allowed:?}, {reason}");
        let place = self.waiting_place(call)?;
        self.harness.evidence.report(Finding::warning(Rule::TimeLimit, text, place));
        Ok(())
    }

    /// Online should notice that the process which it has started is dead.
    pub(super) fn expect_prompt_failure(
        &mut self,
        incident: Incident<'_>,
        request: u64,
    ) -> Result<()> {
        // The death of a daemon or a helper may show only as a timeout.
        if incident.target != Target::Whole {
            return self.wait_for_outcome(request, SHORT_LIMIT).map(drop);
        }

        if !self.wait_for_outcome(request, NOTICE_TIMEOUT)? && self.harness.processes()?.is_empty()
        {
            let place = self.waiting_place(EntryPointKind::Online)?;
            self.harness.report(
                Rule::ErrorPath,
                format!("Online still waits here after {NOTICE_TIMEOUT:?}"),
                place,
            );
        }
        Ok(())
    }

    /// Returns whether the entry point itself is waiting, instead of a worker.
    pub(super) fn warn_of_blocking_offline(&mut self) -> Result<bool> {
        self.harness.wait_until_idle()?;
        let mut threads = self.harness.activity()?.threads.into_iter();
        let Some(thread) = threads
            .find(|thread| !thread.is_worker && thread.stack.is_from(EntryPointKind::Offline))
        else {
            return Ok(false);
        };

        let text = "Offline itself waits here; return ERROR_IO_PENDING, and let a worker wait for \
            a limited time and then kill the application";
        self.harness.evidence.report(Finding::warning(Rule::Slow, text, thread.stack));
        Ok(true)
    }

    /// Waits for the outcome of a request. Returns true if not even a checkpoint arrives.
    fn stalls(&mut self, request: u64, timeout: Duration) -> Result<bool> {
        let reports = self.harness.status_count(self.id, request);
        Ok(!self.wait_for_outcome(request, timeout)?
            && self.harness.status_count(self.id, request) == reports)
    }

    /// Where the worker of an entry point is now.
    fn waiting_place(&mut self, call: EntryPointKind) -> Result<Stack> {
        let activity = self.harness.activity()?;
        let worker = activity.threads.into_iter().find(|thread| thread.stack.is_from(call));
        Ok(worker.map_or_else(|| stack_of(&activity.results, call), |thread| thread.stack))
    }
}

/// Rules 2 and 3: nothing is left running, and the next Online works.
impl Bench<'_> {
    pub(super) fn expect_terminated(&mut self) -> Result<()> {
        let id = self.id;
        let request = self.harness.start_call(id, EntryPoint::Terminate);
        let has_returned = |harness: &mut Harness| Ok(harness.has_outcome(id, request));
        if !self.harness.wait_until_or_idle(TERMINATE_LIMIT, has_returned)? {
            self.harness.report_stuck(
                Rule::Slow,
                &format!("Terminate waits for more than {TERMINATE_LIMIT:?}"),
            );
            self.thaw()?;
        }

        self.harness.wait_for_status(id, request)?;
        self.harness.expect_stopped("Terminate has returned").map(drop)
    }

    pub(super) fn expect_working_start(&mut self) -> Result<()> {
        self.harness.online(self.id)?;
        if !self.application.processes.is_empty() && self.harness.processes()?.is_empty() {
            return self.error(
                Rule::Status,
                EntryPointKind::Online,
                "Online is reported although the application is not running",
            );
        }
        self.harness.expect_alive(self.id, "right after Online")?;
        self.harness.expect_data(self.client.as_ref(), "after the next Online")
    }

    pub(super) fn error(&mut self, rule: Rule, call: EntryPointKind, text: &str) -> Result<()> {
        self.report(Severity::Error, rule, call, text)
    }

    pub(super) fn warning(&mut self, rule: Rule, call: EntryPointKind, text: &str) -> Result<()> {
        self.report(Severity::Warning, rule, call, text)
    }

    /// Reports a finding at the place where the last result of `call` came from.
    fn report(
        &mut self,
        severity: Severity,
        rule: Rule,
        call: EntryPointKind,
        text: &str,
    ) -> Result<()> {
        let place = self.harness.result_of(call)?;
        self.harness.evidence.report(Finding { severity, ..Finding::error(rule, text, place) });
        Ok(())
    }
}
