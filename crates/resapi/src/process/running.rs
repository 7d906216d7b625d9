//! One started program. Two threads run until the program exits: the *waiter* starts the program
//! and waits for its exit, and the other thread reads its output.

use std::collections::VecDeque;
use std::io::{BufRead, BufReader, PipeReader, Read};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use wolfden_api::codes::win32::{
    ERROR_FILENAME_EXCED_RANGE, ERROR_PATH_NOT_FOUND, ERROR_PROCESS_ABORTED,
};

use super::{Exit, Program, Signal};
use crate::ffi::child::{self, Control};
use crate::{Context, Error, FailureNotice, Guard, Log, Result, ResultExt, Worker};

/// The length limit of a program's path on Windows, in UTF-16 code units including the final NUL.
const MAX_PATH: usize = 260;
/// Longer lines are split in the log, where an entry holds 500 characters.
const MAX_LOGGED_CHARS: usize = 400;
/// How much output an error quotes. The last line alone often says no more than "Aborting".
const MAX_QUOTED_LINES: usize = 5;
const MAX_QUOTED_BYTES: usize = 360;
/// How much of the output is kept, and so the longest line.
const MAX_KEPT_BYTES: usize = 64 * 1024;
/// How long the rest of the output is waited for. A descendant that has escaped may keep the pipe
/// open for ever.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(1);
/// The bounds on how often a wait checks its condition.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(200);
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Running {
    shared: Arc<Shared>,
    control: Arc<Control>,
    stop_signal: Signal,
}

#[derive(Debug, Default)]
struct Shared {
    name: String,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// Set when the program and its descendants are gone.
    exit: Option<Exit>,
    /// Reports a failure of the resource if the program exits unexpectedly.
    notice: Option<FailureNotice>,
    output: OutputTail,
    is_output_closed: bool,
    waiter: Option<JoinHandle<()>>,
}

/// The last lines of a program's output, each followed by a newline.
#[derive(Debug)]
struct OutputTail(VecDeque<u8>);

impl Default for OutputTail {
    /// The buffer is allocated in full. If it grew with the output, the verifier would report a
    /// leak for any server that logs its health checks.
    fn default() -> OutputTail {
        OutputTail(VecDeque::with_capacity(MAX_KEPT_BYTES))
    }
}

impl OutputTail {
    fn push(&mut self, line: &str) {
        while self.0.len() + line.len() >= MAX_KEPT_BYTES
            && let Some(line_end) = self.0.iter().position(|byte| *byte == b'\n')
        {
            self.0.drain(..=line_end);
        }
        self.0.extend(line.as_bytes());
        self.0.push_back(b'\n');
    }

    fn text(&mut self) -> String {
        String::from_utf8_lossy(self.0.make_contiguous()).into_owned()
    }
}

impl Running {
    /// Starts a program for a resource, with its output going to `log`. If the program is still
    /// running at the guard's cleanup, it is killed and a warning is logged.
    pub(super) fn start(
        program: &Program,
        cx: &Context,
        log: Option<Log>,
        notice: Option<FailureNotice>,
    ) -> Result<Guard<Running>> {
        let path = program.path.to_string_lossy();
        let running = Running::spawn(program, log, notice)
            .context(format_args!("{path} cannot be started"))?;

        let log = cx.log();
        cx.guard(running, move |running| {
            if running.wait(Duration::ZERO).is_none() {
                // The kill comes first, because the log may block.
                running.kill();
                log.warning(format_args!(
                    "{} (process {}) was killed",
                    running.name(),
                    running.id()
                ));
            }
            Ok(())
        })
    }

    /// Starts the waiter thread, and blocks until that thread has started the program or failed to
    /// do so. `notice` reports a resource failure if the program later exits unexpectedly.
    fn spawn(
        program: &Program,
        log: Option<Log>,
        notice: Option<FailureNotice>,
    ) -> Result<Running> {
        // Wine's CreateProcessW crashes its caller on a very long path, instead of failing.
        if cfg!(windows) && program.path.to_string_lossy().encode_utf16().count() >= MAX_PATH {
            return Err(Error::new(ERROR_FILENAME_EXCED_RANGE, "its path is too long"));
        }
        if let Some(directory) =
            program.directory.as_deref().filter(|directory| !directory.is_dir())
        {
            let message = format!("its directory {} does not exist", directory.display());
            return Err(Error::new(ERROR_PATH_NOT_FOUND, message));
        }

        let state = Mutex::new(State { notice, ..State::default() });
        let shared = Arc::new(Shared { name: program.name(), state, changed: Condvar::new() });

        let (sender, started) = mpsc::channel();
        let thread_shared = Arc::clone(&shared);
        let thread_program = program.clone();
        let waiter = Builder::new()
            .name("child".into())
            .spawn(move || thread_shared.supervise(&thread_program, log, &sender))?;

        match started
            .recv()
            .unwrap_or_else(|_| Err(Error::new(ERROR_PROCESS_ABORTED, "its thread has ended")))
        {
            Ok(control) => {
                shared.lock().waiter = Some(waiter);
                Ok(Running { shared, control, stop_signal: program.stop_signal })
            }
            Err(failure) => {
                let _ = waiter.join();
                Err(failure)
            }
        }
    }

    pub(super) fn id(&self) -> u32 {
        self.control.id()
    }

    pub(super) fn name(&self) -> &str {
        &self.shared.name
    }

    pub(super) fn exit(&self) -> Option<Exit> {
        self.shared.lock().exit
    }

    pub(super) fn text(&self) -> String {
        self.shared.lock().output.text()
    }

    /// The error that describes how the program exited.
    pub(super) fn failure(&self) -> Error {
        let exit = self.exit().unwrap_or(Exit::Code(0));
        Error::new(ERROR_PROCESS_ABORTED, self.shared.describe(exit))
    }

    /// A clause with the last lines of output, to append to an error. Empty if there are none.
    pub(super) fn quote_output(&self) -> String {
        self.shared.quote_output()
    }

    /// Whether the program has exited, but neither with success nor as the stop signal requires.
    pub(super) fn has_failed_to_stop_cleanly(&self) -> bool {
        self.exit().is_some_and(|exit| !exit.is_success() && !exit.is_caused_by(self.stop_signal))
    }

    /// From now on, an exit does not count as a failure.
    pub(super) fn expect_exit(&self) {
        self.shared.take_notice();
    }

    pub(super) fn send_stop_signal(&self) -> Result {
        self.control.signal(self.stop_signal)
    }

    /// Returns when the program and its descendants are gone.
    fn kill(&self) {
        self.expect_exit();
        self.control.kill();
        self.wait(Duration::MAX);
    }

    pub(super) fn wait(&self, timeout: Duration) -> Option<Exit> {
        let mut state = self.shared.wait_until(timeout, |state| state.exit.is_some());
        let exit = state.exit?;
        let waiter = state.waiter.take();
        drop(state);

        // Setting the exit was the waiter's last action.
        if let Some(waiter) = waiter {
            let _ = waiter.join();
        }
        Some(exit)
    }

    /// Reports checkpoints until the program exits, `is_done` returns true or `limit` passes.
    /// Returns the exit, if any. Fails only if the call is cancelled.
    pub(super) fn wait_with_progress(
        &self,
        limit: Duration,
        cx: &Worker,
        mut is_done: impl FnMut() -> bool,
    ) -> Result<Option<Exit>> {
        let started_at = Instant::now();
        let mut reported_at = started_at;
        loop {
            // A quick program is noticed quickly, and a slow one is not flooded with checks.
            // Terminate ends this wait by killing the program.
            let interval = (started_at.elapsed() / 4).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL);
            let exit = self.wait(interval.min(limit.saturating_sub(started_at.elapsed())));
            cx.check_cancelled()?;
            if exit.is_some() || is_done() || started_at.elapsed() >= limit {
                return Ok(self.exit());
            }

            if reported_at.elapsed() >= CHECKPOINT_INTERVAL {
                reported_at = Instant::now();
                cx.checkpoint()?;
            }
        }
    }
}

impl Shared {
    /// Starts the program and waits for it to exit. One thread must do both, because on Linux a
    /// child without a guard process is killed when the thread that started it exits.
    fn supervise(
        self: Arc<Self>,
        program: &Program,
        log: Option<Log>,
        started: &Sender<Result<Arc<Control>>>,
    ) {
        let spawned = std::io::pipe().map_err(Error::from).and_then(|(output, input)| {
            let shared = Arc::clone(&self);
            let reader = Builder::new()
                .name("child output".into())
                .spawn(move || shared.read_output(output, log))?;
            Ok((child::spawn(program, input)?, reader))
        });
        let (child, reader) = match spawned {
            Ok(spawned) => spawned,
            Err(failure) => {
                // The notice holds the resource's registry key, which must not outlive this call.
                self.take_notice();
                let _ = started.send(Err(failure));
                return;
            }
        };
        let _ = started.send(Ok(child.control()));

        let exit = child.wait();
        let is_output_closed =
            self.wait_until(OUTPUT_TIMEOUT, |state| state.is_output_closed).is_output_closed;
        if is_output_closed {
            let _ = reader.join();
        }

        if let Some(notice) = self.take_notice() {
            notice.fire(self.describe(exit));
        }
        self.lock().exit = Some(exit);
        self.changed.notify_all();
    }

    fn read_output(&self, output: PipeReader, log: Option<Log>) {
        let mut output = BufReader::new(output);
        let mut bytes = Vec::new();
        while output
            .by_ref()
            .take(MAX_KEPT_BYTES as u64)
            .read_until(b'\n', &mut bytes)
            .is_ok_and(|count| count > 0)
        {
            let line = String::from_utf8_lossy(&bytes).trim_end_matches(['\n', '\r']).to_owned();
            bytes.clear();

            // After the exit the resource may be closed, and its log with it.
            if self.lock().exit.is_some() {
                break;
            }
            if let Some(log) = log {
                for part in line.chars().collect::<Vec<char>>().chunks(MAX_LOGGED_CHARS) {
                    log.info(format_args!("{}: {}", self.name, String::from_iter(part)));
                }
            }
            self.lock().output.push(&line);
        }

        self.lock().is_output_closed = true;
        self.changed.notify_all();
    }

    fn describe(&self, exit: Exit) -> String {
        format!("{} {exit}{}", self.name, self.quote_output())
    }

    fn quote_output(&self) -> String {
        let output = self.lock().output.text();
        let newest_first = output.lines().rev().map(str::trim).filter(|line| !line.is_empty());

        let mut lines = Vec::new();
        let mut bytes = 0;
        for line in newest_first.take(MAX_QUOTED_LINES) {
            bytes += line.len();
            if bytes > MAX_QUOTED_BYTES && !lines.is_empty() {
                break;
            }
            lines.insert(0, line);
        }

        match lines[..] {
            [] => String::new(),
            [line] => format!("; its last line was: {line}"),
            _ => format!("; its last lines were: {}", lines.join(" | ")),
        }
    }

    fn take_notice(&self) -> Option<FailureNotice> {
        self.lock().notice.take()
    }

    fn wait_until(
        &self,
        timeout: Duration,
        is_done: impl Fn(&State) -> bool,
    ) -> MutexGuard<'_, State> {
        let waited = self.changed.wait_timeout_while(self.lock(), timeout, |state| !is_done(state));
        waited.unwrap_or_else(PoisonError::into_inner).0
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_keeps_whole_lines_and_never_grows() {
        let mut tail = OutputTail::default();
        let capacity = tail.0.capacity();
        // Each line takes 1,000 bytes, so 65 of them fit in 64 KiB.
        let line = |number: u32| format!("{number}{}", ".".repeat(996));
        for number in 100..200 {
            tail.push(&line(number));
        }
        assert!(tail.text().lines().eq((135..200).map(line)));
        assert_eq!(tail.0.capacity(), capacity);
    }
}
