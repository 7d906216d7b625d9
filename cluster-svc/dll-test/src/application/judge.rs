//! The rules by which every trial is judged. A trial damages one part of the resource's application
//! at one moment, such as killing its process during Online.
//!
//! A finding is an error if the test has proof. It is a warning if the verdict depends on something
//! that only the author knows, such as whether a helper process is essential.

use std::time::{Duration, Instant};

use anyhow::Result;
use resmon::protocol::CALL_IS_ALIVE;
use wolfden_api::call::{EntryPoint, Status};
use wolfden_verifier::protocol::{Finding, Stack};
use wolfden_verifier::rules::Rule;

use super::survey::listens;
use super::trial::{Bench, SHORT_DELAY};
use super::{Damage, Target, Trial};
use crate::instrumentation::{NOTICE_TIMEOUT, POLL_PAUSE, in_service, stack_of};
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

/// Every report is true when it is made.
impl Bench<'_> {
    /// Checks that the application is really ready when Online succeeds after a damaged start.
    pub(super) fn expect_true_online(&mut self, trial: Trial<'_>) -> Result<()> {
        const TOO_EARLY: &str = "Online is reported before the application is ready";
        if trial.damage == Damage::Slow {
            return Ok(());
        }

        // A server that was caught late may have been ready, and have lost its socket only through
        // the kill.
        let is_conclusive = trial.damage == Damage::Frozen || trial.target == Target::Whole;
        let lacks_listener = self.application.is_server && !listens(&self.harness.processes()?);
        if (trial.damage, trial.target) == (Damage::Frozen, Target::Whole)
            && self.is_alive()? == Some(false)
        {
            self.error(
                Rule::Status,
                "Online",
                &format!("{TOO_EARLY}: IsAlive fails right afterwards"),
            )?;
        } else if is_conclusive && lacks_listener {
            self.warning(Rule::Status, "Online", &format!("{TOO_EARLY}: it does not listen"))?;
        }

        if self.harness.processes()?.is_empty() {
            self.expect_true_health(Trial {
                damage: Damage::Killed,
                target: Target::Whole,
                ..trial
            })?;
        }
        Ok(())
    }

    /// IsAlive must notice damage that stops the service, unless the damage is repaired.
    pub(super) fn expect_true_health(&mut self, trial: Trial<'_>) -> Result<()> {
        let report = match (trial.damage, trial.target) {
            (Damage::Killed, Target::Process(_)) | (Damage::Stale, _) => Self::warning,
            (Damage::Frozen, Target::Whole) if self.application.is_server => Self::warning,
            (Damage::Killed, _) => Self::error,
            (Damage::Missing, _)
                if self.application.is_files_only() && self.application.files.len() == 1 =>
            {
                Self::error
            }
            (Damage::Missing, _) if self.application.is_files_only() => Self::warning,
            // The service may still work, so either result is acceptable.
            _ => return self.is_alive().map(drop),
        };

        if (trial.damage, trial.target) == (Damage::Killed, Target::Whole) {
            self.expect_signalled_event()?;
        }

        let deadline = Instant::now() + NOTICE_TIMEOUT;
        loop {
            let is_last = Instant::now() >= deadline;
            if trial.damage != Damage::Frozen {
                self.harness.looks_alive(self.id)?;
            }
            if self.is_alive()? != Some(true) {
                return Ok(());
            }

            self.harness.pause(POLL_PAUSE)?;
            if self.is_repaired(trial)? {
                return Ok(());
            }
            if is_last {
                return report(
                    self,
                    Rule::Health,
                    "IsAlive",
                    &format!("IsAlive still succeeds after {NOTICE_TIMEOUT:?}"),
                );
            }
        }
    }

    fn is_repaired(&mut self, trial: Trial<'_>) -> Result<bool> {
        Ok(match (trial.damage, trial.target) {
            (Damage::Frozen, _) => false,
            (Damage::Missing, Target::File(file)) => file.path.exists(),
            (_, Target::Sockets) => {
                in_service(&self.harness.activity()?).iter().any(|socket| !socket.is_broken)
            }
            (_, Target::Process(_)) => {
                let running = self.harness.processes()?;
                self.application.processes.iter().all(|process| process.find(&running).is_some())
            }
            _ => !self.harness.processes()?.is_empty(),
        })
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
                "Online",
                "the event handle returned by Online is not signalled",
            )?;
        }
        Ok(())
    }

    pub(super) fn expect_true_offline(&mut self, trial: Trial<'_>, request: u64) -> Result<()> {
        match self.outcome(request)? {
            Some(Status::Offline) => {
                return self.harness.expect_stopped("Offline is over").map(drop);
            }
            Some(Status::Failed(_)) => {}
            Some(_) | None => return Ok(()),
        }

        match trial.damage {
            Damage::Slow => {
                self.warning(Rule::TimeLimit, "Offline", "Offline fails instead of waiting")
            }
            // Offline may leave a hung application to Terminate, or count having to kill it as a
            // failure.
            Damage::Frozen => Ok(()),
            // With an event handle, the resource may have failed before Offline was called.
            _ if self.harness.activity()?.has_event => Ok(()),
            Damage::Killed if trial.target != Target::Whole => Ok(()),
            Damage::Killed | Damage::Stale => {
                self.warning(Rule::Status, "Offline", "Offline fails although nothing is running")
            }
            Damage::Missing | Damage::Empty => Ok(()),
        }
    }
}

/// Calls return in reasonable time.
impl Bench<'_> {
    /// Calls IsAlive. If the call hangs, reports a finding and returns `None`.
    fn is_alive(&mut self) -> Result<Option<bool>> {
        let request = self.harness.start_control(self.id, CALL_IS_ALIVE, &[]);
        let has_returned = |harness: &mut Harness| Ok(harness.responses.contains_key(&request));
        if !self.harness.wait_until(STALL_TIMEOUT, has_returned)? {
            self.harness.report_stuck(
                Rule::Hang,
                &format!("IsAlive does not return within {STALL_TIMEOUT:?}"),
            );
        }

        Ok(self
            .harness
            .responses
            .remove(&request)
            .map(|output| output.iter().any(|byte| *byte != 0)))
    }

    /// Online must outlast a slow start, and report progress meanwhile. Lets the frozen application
    /// continue.
    pub(super) fn expect_slow_start_tolerated(&mut self, request: u64) -> Result<()> {
        let began = Instant::now();
        self.wait_for_outcome(request, SHORT_DELAY)?;
        let place = self.waiting_place("Online")?;

        if self.stalls(request, STALL_TIMEOUT)? {
            self.harness.report_stuck(
                Rule::Status,
                "Online waits without new checkpoints, and would run into PendingTimeout",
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
    pub(super) fn expect_limit(&mut self, request: u64, call: &str) -> Result<()> {
        let configured: Duration = self.limits.iter().map(|limit| limit.duration).sum();
        // Properties that cannot be lowered would make the wait too long.
        if self.has_waited_long || configured > STALL_TIMEOUT {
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
            if has_stalled {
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
    pub(super) fn expect_prompt_failure(&mut self, trial: Trial<'_>, request: u64) -> Result<()> {
        // The death of a daemon or a helper may show only as a timeout.
        if trial.target != Target::Whole {
            return self.wait_for_outcome(request, SHORT_LIMIT).map(drop);
        }

        if !self.wait_for_outcome(request, NOTICE_TIMEOUT)? && self.harness.processes()?.is_empty()
        {
            let place = self.waiting_place("Online")?;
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
        let Some(thread) =
            threads.find(|thread| !thread.is_worker && thread.stack.entry_point == "Offline")
        else {
            return Ok(false);
        };

        let text = "Offline itself waits here; leave that to a worker and return ERROR_IO_PENDING";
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
    fn waiting_place(&mut self, call: &str) -> Result<Stack> {
        let activity = self.harness.activity()?;
        let worker = activity.threads.into_iter().find(|thread| thread.stack.entry_point == call);
        Ok(worker.map_or_else(|| stack_of(&activity.results, call), |thread| thread.stack))
    }
}

/// Nothing is left running, and the next Online works.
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
                "Online",
                "Online is reported although the application is not running",
            );
        }
        self.harness.expect_alive(self.id, "right after Online")
    }

    /// Reports an error at the place where the last result of `call` came from.
    pub(super) fn error(&mut self, rule: Rule, call: &str, text: &str) -> Result<()> {
        let place = self.harness.result_of(call)?;
        self.harness.report(rule, text, place);
        Ok(())
    }

    /// Like [`Bench::error`], but reports a warning.
    pub(super) fn warning(&mut self, rule: Rule, call: &str, text: &str) -> Result<()> {
        let place = self.harness.result_of(call)?;
        self.harness.evidence.report(Finding::warning(rule, text, place));
        Ok(())
    }
}
