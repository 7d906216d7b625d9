//! The last line of a program's output, which usually says why the program has failed.

use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// How long the end of the output is waited for. Another process may keep the output open.
const END_TIMEOUT: Duration = Duration::from_millis(200);

pub(crate) struct LastOutput {
    line: Arc<Mutex<String>>,
    /// Nothing is sent: the sender is dropped when the output ends.
    ended: Mutex<Receiver<()>>,
}

impl LastOutput {
    /// Also returns the function that must get each line. It passes the lines on to `forward`.
    pub(crate) fn watch(forward: impl Fn(&str) + Send) -> (LastOutput, impl Fn(&str) + Send) {
        let line = Arc::<Mutex<String>>::default();
        let (open, ended) = mpsc::channel();

        let shared_line = Arc::clone(&line);
        let on_line = move |text: &str| {
            let _ = &open;
            if !text.trim().is_empty() {
                text.clone_into(&mut shared_line.lock().unwrap_or_else(PoisonError::into_inner));
            }
            forward(text);
        };
        (LastOutput { line, ended: Mutex::new(ended) }, on_line)
    }

    /// A clause to append to the error of a program that has exited. Empty if it printed nothing.
    pub(crate) fn quote(&self) -> String {
        let _ = self.ended.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(END_TIMEOUT);
        let line = self.line.lock().unwrap_or_else(PoisonError::into_inner);
        if line.is_empty() { String::new() } else { format!("; its last output: {line}") }
    }
}
