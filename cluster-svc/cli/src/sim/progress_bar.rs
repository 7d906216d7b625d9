//! The simulator's progress bar, shown only on a terminal and only for long runs.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// The bar appears only after this delay, so that it does not flicker in short runs.
const SHOW_DELAY: Duration = Duration::from_secs(1);

/// A progress bar on standard error.
pub(crate) struct Progress {
    bar: ProgressBar,
    started: Instant,
    is_shown: bool,
}

impl Progress {
    /// A bar for `count` items; `unit` is their name in the plural.
    pub(crate) fn new(count: u64, unit: &str) -> Progress {
        let bar = ProgressBar::with_draw_target(Some(count), ProgressDrawTarget::hidden());
        let style = ProgressStyle::with_template(&format!(
            "{{bar:40}} {{pos}}/{{len}} {unit}, {{eta}} left"
        ));
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        Progress { bar, started: Instant::now(), is_shown: false }
    }

    /// Prints something without disturbing the bar.
    pub(crate) fn suspend<T>(&self, print: impl FnOnce() -> T) -> T {
        if self.is_shown { self.bar.suspend(print) } else { print() }
    }

    pub(crate) fn increment(&mut self) {
        self.show_if_due();
        self.bar.inc(1);
    }

    pub(crate) fn set_position(&mut self, done: u64, total: u64) {
        self.show_if_due();
        self.bar.set_length(total);
        self.bar.set_position(done);
    }

    fn show_if_due(&mut self) {
        if !self.is_shown && self.started.elapsed() > SHOW_DELAY && std::io::stderr().is_terminal()
        {
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
            self.is_shown = true;
        }
    }

    pub(crate) fn finish(&self) {
        self.bar.finish_and_clear();
    }
}
