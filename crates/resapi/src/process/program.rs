//! [`Program`]: describes a command, and can run it to completion.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use wolfden_api::codes::win32::ERROR_TIMEOUT;

use super::running::Running;
use super::{Exit, Signal};
use crate::{Context, Error, Result, Worker};

/// A program with its arguments. It inherits the monitor's environment, and reads nothing from
/// standard input.
#[derive(Clone, Debug, Default)]
pub struct Program {
    pub(crate) path: OsString,
    pub(crate) arguments: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
    pub(crate) directory: Option<PathBuf>,
    pub(crate) account: String,
    pub(crate) stop_signal: Signal,
    is_unchecked: bool,
}

/// What [`Program::output`] returns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// How the program ended.
    pub exit: Exit,
    /// The lines of its standard output and standard error, each with a `\n`; at most the last 64
    /// KiB.
    pub text: String,
}

impl Program {
    /// A path, or a name that is looked up in `PATH`.
    pub fn new(path: impl AsRef<OsStr>) -> Self {
        Self { path: path.as_ref().to_owned(), ..Self::default() }
    }

    /// Adds an argument.
    #[must_use]
    pub fn arg(self, argument: impl AsRef<OsStr>) -> Self {
        self.args([argument])
    }

    /// Adds arguments.
    #[must_use]
    pub fn args(mut self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.arguments.extend(arguments.into_iter().map(|argument| argument.as_ref().to_owned()));
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> Self {
        self.environment.push((name.as_ref().to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Sets the working directory; by default it is the monitor's.
    #[must_use]
    pub fn directory(self, directory: impl Into<PathBuf>) -> Self {
        Self { directory: Some(directory.into()), ..self }
    }

    /// Runs the program as this user, with the user's groups, HOME, USER and LOGNAME; `""` means
    /// the monitor's account. Switching users fails with error 5 unless the monitor runs as root,
    /// and with error 50 on Windows.
    #[must_use]
    pub fn account(self, account: impl AsRef<str>) -> Self {
        Self { account: account.as_ref().to_owned(), ..self }
    }

    /// Sets the signal that [`super::Process::stop`] sends to the main process.
    #[must_use]
    pub fn stop_signal(self, stop_signal: Signal) -> Self {
        Self { stop_signal, ..self }
    }

    /// Makes [`Program::run`] and [`Program::output`] succeed whatever the exit code is. Use this
    /// if you examine [`Output::exit`] yourself.
    #[must_use]
    pub fn unchecked(self) -> Self {
        Self { is_unchecked: true, ..self }
    }

    /// Runs the program to completion, in `online` or `offline`. Its output goes to the log, and
    /// checkpoints are reported.
    ///
    /// # Errors
    /// 1067 unless the exit code is 0. The program is killed after `limit` (1460), or when the call
    /// is cancelled (995).
    pub fn run(&self, limit: Duration, cx: &Worker) -> Result {
        cx.check_cancelled()?;
        let running = Running::start(self, cx, Some(cx.log()), None)?;
        let exit = running.wait_with_progress(limit, cx, || false)?;
        self.check_exit(&running, exit, limit).map(drop)
    }

    /// Runs the program to completion and returns its output, for example in a health check.
    ///
    /// # Errors
    /// 1067 unless the exit code is 0. The program is killed after `limit` (1460).
    pub fn output(&self, limit: Duration, cx: &Context) -> Result<Output> {
        let running = Running::start(self, cx, None, None)?;
        let exit = self.check_exit(&running, running.wait(limit), limit)?;
        Ok(Output { exit, text: running.text() })
    }

    /// `exit` is `None` if the program is still running after `limit`.
    fn check_exit(&self, running: &Running, exit: Option<Exit>, limit: Duration) -> Result<Exit> {
        match exit {
            Some(exit) if exit.is_success() || self.is_unchecked => Ok(exit),
            Some(_) => Err(running.failure()),
            None => Err(Error::new(
                ERROR_TIMEOUT,
                format!("{} did not end within {limit:?}", self.name()),
            )),
        }
    }

    /// The last part of its path, for messages.
    pub(super) fn name(&self) -> String {
        std::path::Path::new(&self.path)
            .file_name()
            .unwrap_or(&self.path)
            .to_string_lossy()
            .into_owned()
    }

    /// Gives `command` the environment and the directory.
    pub(crate) fn configure(&self, command: &mut Command) {
        // With the token, a program could pose as the monitor.
        command
            .env_remove("WOLFDEN_MONITOR_TOKEN")
            .envs(self.environment.iter().map(|(name, value)| (name, value)));
        if let Some(directory) = &self.directory {
            command.current_dir(directory);
        }
    }
}
