//! The human-readable import report.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;

use crate::state::kind_label_and_code;

/// Maximum number of rows; further items are only counted. Those that are left out have as many rows
/// of their own, so that a report never hides that there are any.
const MAX_ROWS: usize = 1_000;
/// Maximum number of differences listed for one item.
const MAX_DIFFERENCES: usize = 12;
/// Values are truncated to this many characters.
const MAX_VALUE_CHARS: usize = 40;

/// What an import did, or would do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportReport {
    /// Objects and keys that were made.
    pub created: usize,
    /// Objects and keys that were changed.
    pub changed: usize,
    /// The number of items skipped.
    pub skipped: usize,
    /// Per-item results, up to a limit.
    pub rows: Vec<ImportRow>,
}

/// The result for one object or key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportRow {
    pub outcome: ImportOutcome,
    pub item: ImportItem,
    /// What differs, or why it was left out; may be empty.
    pub detail: String,
}

/// What a row is about. It is displayed as, for example, `group 'Web'`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportItem {
    Cluster,
    /// Any other object, by name.
    Object(Kind, String),
    /// The registry checkpoints of an object.
    Checkpoints(Box<ImportItem>),
    /// A key, by its path.
    Key(String),
}

impl ImportItem {
    /// The item for an object. The cluster's name is ignored.
    #[must_use]
    pub fn object(kind: Kind, name: &str) -> ImportItem {
        if kind == Kind::Cluster {
            ImportItem::Cluster
        } else {
            ImportItem::Object(kind, name.to_owned())
        }
    }
}

impl fmt::Display for ImportItem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ImportItem::Cluster => f.write_str("the cluster"),
            ImportItem::Object(kind, name) => {
                write!(f, "{} '{name}'", kind_label_and_code(*kind).0)
            }
            ImportItem::Checkpoints(object) => write!(f, "checkpoints of {object}"),
            ImportItem::Key(path) => write!(f, "key '{path}'"),
        }
    }
}

/// The result for an item in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ImportOutcome {
    /// It was created.
    Created,
    /// It existed and was modified.
    Changed,
    /// It was skipped.
    LeftOut,
}

impl ImportOutcome {
    /// Its name in JSON and in command output.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            ImportOutcome::Created => "Created",
            ImportOutcome::Changed => "Changed",
            ImportOutcome::LeftOut => "LeftOut",
        }
    }
}

impl ImportReport {
    pub(super) fn add(&mut self, outcome: ImportOutcome, item: ImportItem, detail: String) {
        match outcome {
            ImportOutcome::Created => self.created += 1,
            ImportOutcome::Changed => self.changed += 1,
            ImportOutcome::LeftOut => self.skipped += 1,
        }
        let count = if outcome == ImportOutcome::LeftOut {
            self.skipped
        } else {
            self.created + self.changed
        };
        if count <= MAX_ROWS {
            self.rows.push(ImportRow { outcome, item, detail });
        }
    }
}

/// How an existing object or key differs from the imported one.
#[derive(Debug, Default)]
pub(super) struct Differences {
    /// Its key is new.
    pub(super) is_new: bool,
    /// Values and keys below it that change.
    pub(super) changed: Vec<String>,
    /// Skipped values, grouped by reason.
    skipped: Vec<(&'static str, Vec<String>)>,
}

impl Differences {
    pub(super) fn skip(&mut self, reason: &'static str, name: String) {
        match self.skipped.iter_mut().find(|(existing, _)| *existing == reason) {
            Some((_, names)) => names.push(name),
            None => self.skipped.push((reason, vec![name])),
        }
    }

    /// Adds the differences to the report. `is_reported` means that the report already lists the
    /// item's creation.
    pub(super) fn add_to_report(
        self,
        item: &ImportItem,
        is_reported: bool,
        report: &mut ImportReport,
    ) {
        let outcome = if self.is_new { ImportOutcome::Created } else { ImportOutcome::Changed };
        if !is_reported && (self.is_new || !self.changed.is_empty()) {
            report.add(outcome, item.clone(), join_truncated(&self.changed, "; "));
        }
        for (reason, names) in self.skipped {
            report.add(
                ImportOutcome::LeftOut,
                item.clone(),
                format!("{}: {reason}", join_truncated(&names, ", ")),
            );
        }
    }
}

fn join_truncated(items: &[String], separator: &str) -> String {
    let joined = items[..items.len().min(MAX_DIFFERENCES)].join(separator);
    match items.len().saturating_sub(MAX_DIFFERENCES) {
        0 => joined,
        more => format!("{joined}{separator}{more} more"),
    }
}

/// `name: old -> new`.
pub(super) fn format_difference(name: &str, old: Option<&Value>, new: Option<&Value>) -> String {
    format!("{name}: {} -> {}", format_value(old), format_value(new))
}

fn format_value(value: Option<&Value>) -> String {
    let Some(value) = value else { return "not set".to_owned() };
    let text = value.to_string();
    match text.char_indices().nth(MAX_VALUE_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None if text.is_empty() => "empty".to_owned(),
        None => text,
    }
}
