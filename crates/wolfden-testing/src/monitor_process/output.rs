//! What the monitors and their programs print. It is passed on to the test's standard error, and its
//! end is kept for the report of a server that cannot start.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, PipeWriter, Read, Write};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const KEPT_LINES: usize = 20;
/// A longer line is split.
const MAX_LINE_BYTES: u64 = 400;
/// How long the rest of the output is waited for. A program that has escaped may keep the pipe open.
const END_TIMEOUT: Duration = Duration::from_secs(1);

/// One pipe for all monitors of a test.
pub(crate) struct MonitorOutput {
    /// `None` after [`MonitorOutput::finish`].
    pipe: Option<PipeWriter>,
    /// Gets the last lines when the pipe is closed.
    last_lines: Receiver<VecDeque<String>>,
}

impl MonitorOutput {
    pub(crate) fn new() -> MonitorOutput {
        let (reader, pipe) = io::pipe().expect("a test needs free descriptors");
        let (sender, last_lines) = channel();
        std::thread::spawn(move || {
            let mut reader = BufReader::new(reader);
            let mut lines = VecDeque::new();
            let mut line = Vec::new();
            while let Ok(1..) = reader.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line) {
                // The test's own output may be closed, which is no reason to block a library.
                let _ = io::stderr().write_all(&line);
                if lines.len() == KEPT_LINES {
                    lines.pop_front();
                }
                lines.push_back(String::from_utf8_lossy(&line).trim_end().to_owned());
                line.clear();
            }
            // Most tests never ask for the lines.
            let _ = sender.send(lines);
        });
        MonitorOutput { pipe: Some(pipe), last_lines }
    }

    /// Makes a monitor print to the pipe.
    pub(super) fn attach(&self, monitor: &mut Command) {
        let Some(pipe) = &self.pipe else { return };
        let clone = || Stdio::from(pipe.try_clone().expect("a test needs free descriptors"));
        monitor.stdout(clone()).stderr(clone());
    }

    /// Returns the last lines that are not blank. All monitors must have ended.
    pub(crate) fn finish(&mut self) -> Vec<String> {
        self.pipe = None;
        let lines = self.last_lines.recv_timeout(END_TIMEOUT).unwrap_or_default();
        lines.into_iter().filter(|line| !line.is_empty()).collect()
    }
}
