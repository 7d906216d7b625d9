//! A program that runs while its resource is online.

use std::time::Duration;

use wolfden_api::codes::win32::ERROR_TIMEOUT;

use super::Program;
use super::running::Running;
use crate::{Error, Guard, Result, Worker};

/// A running server. Keep it in [`ResourceType::Running`](crate::ResourceType::Running).
///
/// It is a [`Guard`]: dropping it or terminating the resource kills the server and its descendants,
/// and logs a warning.
#[derive(Debug)]
#[must_use = "dropping a process kills it"]
pub struct Process {
    running: Guard<Running>,
}

impl Process {
    /// Starts the program, which must stay in the foreground. Its output goes to the cluster log.
    /// If it exits on its own, the resource fails at once.
    ///
    /// # Errors
    /// If the program cannot be started, or the call has been cancelled.
    pub fn spawn(program: &Program, cx: &Worker) -> Result<Self> {
        cx.check_cancelled()?;
        let running = Running::start(program, cx, Some(cx.log()), Some(cx.failure_notice()))?;
        cx.log().info(format_args!("started {} as process {}", running.name(), running.id()));
        Ok(Self { running })
    }

    /// Calls `check` until it succeeds, and reports checkpoints meanwhile. `check` needs a short
    /// timeout of its own.
    ///
    /// # Errors
    /// 1460 with the last error of `check` once `limit` has passed, so that a hung start fails
    /// over. 1067 if the server exits. Both quote the server's last lines of output. 995 if the call
    /// is cancelled.
    pub fn wait_until_ready(
        &self,
        limit: Duration,
        cx: &Worker,
        mut check: impl FnMut() -> Result,
    ) -> Result {
        let mut last_check = Ok(());
        let exit = self.running.wait_with_progress(limit, cx, || {
            last_check = check();
            last_check.is_ok()
        })?;

        if exit.is_some() {
            return Err(self.running.failure());
        }
        last_check.map_err(|error| {
            let name = self.running.name();
            let output = self.running.quote_output();
            Error::new(
                ERROR_TIMEOUT,
                format!("{name} was not ready within {limit:?}: {}{output}", error.message),
            )
        })
    }

    /// Fails if the server has exited, with its exit code and its last lines of output.
    pub fn check(&self) -> Result {
        match self.running.exit() {
            Some(_) => Err(self.running.failure()),
            None => Ok(()),
        }
    }

    /// Sends the [`Program::stop_signal`] and waits for the server to exit, reporting checkpoints.
    /// After `limit` the server is killed, with a warning. An exit code that reports a failure is
    /// also logged as a warning.
    ///
    /// # Errors
    /// Only if the call is cancelled. The server is gone in every case.
    pub fn stop(self, limit: Duration, cx: &Worker) -> Result {
        self.request_and_await_exit(limit, cx, || self.running.send_stop_signal())
    }

    /// Like [`Process::stop`], but `request` asks the server to exit, for example by running its
    /// shutdown command. If `request` fails, the error is logged and the stop signal is sent
    /// instead.
    pub fn stop_with(
        self,
        limit: Duration,
        cx: &Worker,
        request: impl FnOnce() -> Result,
    ) -> Result {
        self.request_and_await_exit(limit, cx, || {
            request().or_else(|error| {
                cx.log().warning(format_args!(
                    "the stop request failed, so a signal is sent instead: {error}"
                ));
                self.running.send_stop_signal()
            })
        })
    }

    /// The process id.
    pub fn id(&self) -> u32 {
        self.running.id()
    }

    /// The caller drops `self` afterwards, which kills a server that is still running.
    fn request_and_await_exit(
        &self,
        limit: Duration,
        cx: &Worker,
        request: impl FnOnce() -> Result,
    ) -> Result {
        self.running.expect_exit();
        let name = self.running.name();
        if self.running.exit().is_none() {
            if let Err(error) = request() {
                cx.log().warning(format_args!("{name} cannot be asked to stop: {error}"));
            } else if self.running.wait_with_progress(limit, cx, || false)?.is_none() {
                cx.log().warning(format_args!("{name} did not stop within {limit:?}"));
            }
        }

        // The server is gone, as Offline requires, but it may not have saved its data.
        if self.running.has_failed_to_stop_cleanly() {
            cx.log().warning(format_args!("the shutdown failed: {}", self.running.failure()));
        }
        Ok(())
    }
}
