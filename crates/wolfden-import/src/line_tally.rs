//! Counts the lines of a file that an import does not use, so that its report accounts for them.

use wolfden_config::{Findings, Treatment};

/// How many line numbers a finding gives.
const LISTED_LINES: usize = 5;

/// The lines that are left out for one reason.
#[derive(Debug, Default)]
pub(super) struct LineTally {
    count: usize,
    first: Vec<usize>,
}

impl LineTally {
    /// `number` counts from 1.
    pub(super) fn add(&mut self, number: usize) {
        self.count += 1;
        if self.first.len() < LISTED_LINES {
            self.first.push(number);
        }
    }

    /// Records a finding, unless there are no lines.
    pub(super) fn report(&self, file: &str, reason: &str, findings: &mut Findings) {
        if let Some(lines) = self.describe(file) {
            findings.add(Treatment::LeftOut, lines, reason);
        }
    }

    /// As in `lines 4, 9 of nodes.txt`; `None` if there are none.
    pub(super) fn describe(&self, file: &str) -> Option<String> {
        let numbers = Vec::from_iter(self.first.iter().map(usize::to_string)).join(", ");
        match self.count {
            0 => None,
            1 => Some(format!("line {numbers} of {file}")),
            2..=LISTED_LINES => Some(format!("lines {numbers} of {file}")),
            count => Some(format!("{count} lines of {file} ({numbers}, ...)")),
        }
    }
}
