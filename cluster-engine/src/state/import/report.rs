//! The human-readable import report.

use clusreg::Value;
use serde::{Deserialize, Serialize};

/// Rows that are kept; what is beyond is counted only.
const MOST_ROWS: usize = 1_000;
/// Differences of one thing that are told one by one.
const MOST_DIFFERENCES: usize = 12;
/// Characters of a value that are shown.
const SHOWN_CHARS: usize = 40;

/// What an import did, or would do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    /// Objects and keys that were made.
    pub created: usize,
    /// Objects and keys that were changed.
    pub changed: usize,
    /// The number of items skipped.
    pub left: usize,
    /// Per-item results, up to a limit.
    pub rows: Vec<ImportRow>,
}

/// The result for one object or key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportRow {
    pub fate: Fate,
    /// Which one: `group 'Web'`.
    pub what: String,
    /// What differs, or why it was left out; may be empty.
    pub detail: String,
}

/// The result for an item in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fate {
    /// It was created.
    Created,
    /// It existed and was modified.
    Changed,
    /// It was skipped.
    LeftOut,
}

impl Fate {
    /// The word for it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Fate::Created => "Created",
            Fate::Changed => "Changed",
            Fate::LeftOut => "LeftOut",
        }
    }
}

impl Imported {
    pub(super) fn add(&mut self, fate: Fate, what: String, detail: String) {
        match fate {
            Fate::Created => self.created += 1,
            Fate::Changed => self.changed += 1,
            Fate::LeftOut => self.left += 1,
        }
        if self.rows.len() < MOST_ROWS {
            self.rows.push(ImportRow { fate, what, detail });
        }
    }
}

/// How one thing differs from what the text says of it.
#[derive(Debug, Default)]
pub(super) struct Differences {
    /// Its key is new.
    pub(super) is_new: bool,
    /// Values and keys below it that change.
    pub(super) changed: Vec<String>,
    /// Values that are not taken, by the reason.
    left: Vec<(&'static str, Vec<String>)>,
}

impl Differences {
    pub(super) fn leave(&mut self, why: &'static str, name: String) {
        match self.left.iter_mut().find(|(known, _)| *known == why) {
            Some((_, names)) => names.push(name),
            None => self.left.push((why, vec![name])),
        }
    }

    /// Adds them to the report. `is_told`: it was told already that the thing is new.
    pub(super) fn tell(self, what: &str, is_told: bool, imported: &mut Imported) {
        let fate = if self.is_new { Fate::Created } else { Fate::Changed };
        if !is_told && (self.is_new || !self.changed.is_empty()) {
            imported.add(fate, what.to_owned(), listed(&self.changed, "; "));
        }
        for (why, names) in self.left {
            imported.add(Fate::LeftOut, what.to_owned(), format!("{}: {why}", listed(&names, ", ")));
        }
    }
}

fn listed(all: &[String], separator: &str) -> String {
    let shown = all[..all.len().min(MOST_DIFFERENCES)].join(separator);
    match all.len().saturating_sub(MOST_DIFFERENCES) {
        0 => shown,
        more => format!("{shown}{separator}{more} more"),
    }
}

/// `name: old -> new`.
pub(super) fn difference(name: &str, old: Option<&Value>, new: Option<&Value>) -> String {
    format!("{name}: {} -> {}", shown(old), shown(new))
}

fn shown(value: Option<&Value>) -> String {
    let Some(value) = value else { return "not set".to_owned() };
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None if text.is_empty() => "empty".to_owned(),
        None => text,
    }
}
