//! Log entries: timestamped actions, responses and notices.
//!
//! A runner collects entries in a [`Transcript`](super::Transcript); they are printed as lines and
//! listed in reports. The lines have one fixed layout: a time in seconds since `begin`, then
//! `> action`, `< response`, or component, event and message; reasons are indented below.

use wolfden_engine::{ArbitrationStep, Change, Notice, Subject};

/// Indentation of the lines that give reasons.
const INDENT: &str = "                        ";

/// An entry of a scenario's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// When, ms since `begin`.
    pub at_ms: u64,
    pub kind: EntryKind,
    pub reasons: Vec<String>,
}

/// The content of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// An action, as written in the script.
    Action(String),
    /// The response to the action above it.
    Response {
        /// It was a refusal.
        is_refusal: bool,
        text: String,
    },
    /// A notice from a node or the cluster.
    Notice(NoticeEntry),
}

/// A notice, rendered as text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeEntry {
    /// The part of the Cluster service: RCM, RGP, QUORUM...
    pub component: String,
    /// The id of the event, if it is one.
    pub event: Option<u32>,
    /// The reporting node; `None` for a replicated notice.
    pub source: Option<String>,
    pub subject: Option<Subject>,
    /// Its arbitration step, if any.
    pub step: Option<ArbitrationStep>,
    pub change: Option<Change>,
    pub text: String,
}

impl NoticeEntry {
    /// Renders a notice emitted by the named node.
    #[must_use]
    pub fn from_notice(notice: &Notice, node: &str) -> NoticeEntry {
        NoticeEntry {
            component: notice.component.tag().to_owned(),
            event: notice.event,
            source: notice.position.is_none().then(|| node.to_owned()),
            subject: notice.subject.clone(),
            step: notice.step,
            change: notice.change.clone(),
            text: notice.text().into_owned(),
        }
    }

    /// The node that the notice is about.
    #[must_use]
    pub fn subject_node(&self) -> Option<&str> {
        if let Some(Subject::Node(name)) = &self.subject { Some(name) } else { None }
    }

    /// Is the notice from or about this node?
    #[must_use]
    pub fn is_at(&self, node: &str) -> bool {
        self.node() == Some(node)
    }

    /// The node where the logged event happened, if there is one.
    #[must_use]
    pub fn node(&self) -> Option<&str> {
        self.source.as_deref().or(self.subject_node())
    }

    /// The text, prefixed by the reporting node, if any.
    #[must_use]
    pub fn message(&self) -> String {
        match &self.source {
            Some(node) => format!("{node}: {}", self.text),
            None => self.text.clone(),
        }
    }
}

impl EntryKind {
    /// The text of the entry.
    #[must_use]
    pub fn text(&self) -> String {
        match self {
            EntryKind::Action(text) | EntryKind::Response { text, .. } => text.clone(),
            EntryKind::Notice(notice) => notice.message(),
        }
    }
}

impl Entry {
    /// Formats the entry as log lines.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let text = match &self.kind {
            EntryKind::Action(text) => format!("> {text}"),
            EntryKind::Response { text, .. } => format!("< {text}"),
            EntryKind::Notice(notice) => {
                let event = notice.event.map_or("-".to_owned(), |e| e.to_string());
                format!("{:<6} {event:>4}  {}", notice.component, notice.message())
            }
        };

        let time = format_seconds(self.at_ms);
        let reasons = self.reasons.iter().map(|reason| format!("{INDENT}{reason}"));
        std::iter::once(format!("{time:<9} {text}")).chain(reasons).collect()
    }
}

/// Formats a time as `+1.234`.
#[must_use]
pub fn format_seconds(at_ms: u64) -> String {
    format!("+{}.{:03}", at_ms / 1_000, at_ms % 1_000)
}
