//! Findings from reading an input: what was guessed, dropped or converted.
//!
//! They show how far an imported cluster can be trusted. Every guess is recorded here.

use std::fmt;

use serde::Serialize;

/// Findings that are kept; what is beyond is counted only.
const MOST: usize = 1_000;
/// Names that one finding lists.
const MOST_NAMES: usize = 12;

/// How an import treated something that it could not take over unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Mark {
    /// The source omits it, or gives it in an undocumented form.
    Guessed,
    /// It cannot run here, and is simulated.
    Simulated,
    /// It has another name here.
    Renamed,
    /// A secret, which is not kept.
    Secret,
    /// It is not in the document.
    LeftOut,
}

/// One thing that an import guessed, simulated, renamed or left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    pub mark: Mark,
    /// Which thing: `resource 'Web IP'`.
    pub what: String,
    /// What was done, and why.
    pub why: String,
}

/// The findings of an import, in the order in which they were made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Findings {
    /// The findings, up to a limit.
    pub rows: Vec<Finding>,
    /// How many there were beyond these.
    pub more: usize,
}

impl Mark {
    /// The label that reports show.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Mark::Guessed => "Guessed",
            Mark::Simulated => "Simulated",
            Mark::Renamed => "Renamed",
            Mark::Secret => "Secret",
            Mark::LeftOut => "LeftOut",
        }
    }
}

impl Findings {
    /// Records a finding.
    pub fn add(&mut self, mark: Mark, what: impl Into<String>, why: impl Into<String>) {
        if self.rows.len() < MOST {
            self.rows.push(Finding { mark, what: what.into(), why: why.into() });
        } else {
            self.more += 1;
        }
    }

    /// The findings with this mark.
    pub fn of(&self, mark: Mark) -> impl Iterator<Item = &Finding> {
        self.rows.iter().filter(move |row| row.mark == mark)
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Finding { mark, what, why } in &self.rows {
            writeln!(f, "{:<9} {what}: {why}", mark.word())?;
        }
        if self.more > 0 {
            writeln!(f, "... and {} more.", self.more)?;
        }
        Ok(())
    }
}

/// Names side by side, the first of them when there are many.
pub(crate) fn listed(names: &[String]) -> String {
    let shown = names[..names.len().min(MOST_NAMES)].join(", ");
    match names.len().saturating_sub(MOST_NAMES) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
