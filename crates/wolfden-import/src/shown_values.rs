//! People look, change something and look again. Where cmdlets show two values for one thing, the
//! later one counts, and the change is reported.

use std::collections::BTreeMap;

use wolfden_api::names::fold;
use wolfden_config::{Findings, Treatment};

/// Whether a report may quote a value. Text may be a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quoting {
    Allowed,
    Forbidden,
}

/// The values that cmdlets have shown, by what they are about.
#[derive(Debug, Default)]
pub(super) struct ShownValues {
    /// The place of the current object among all cmdlet output. Objects are read in another order.
    pub(super) position: usize,
    by_subject: BTreeMap<String, Shown>,
}

#[derive(Debug)]
struct Shown {
    position: usize,
    value: String,
    /// If an earlier value differs: the subject as it is spelt, and the report's sentence.
    change: Option<(String, String)>,
}

impl ShownValues {
    pub(super) fn has(&self, subject: &str) -> bool {
        self.by_subject.contains_key(&fold(subject))
    }

    /// Notes a value of the current object, and returns whether no later object has shown one.
    pub(super) fn is_latest(&mut self, subject: &str, value: &str, quoting: Quoting) -> bool {
        let position = self.position;
        let first = || Shown { position, value: value.to_owned(), change: None };
        let shown = self.by_subject.entry(fold(subject)).or_insert_with(first);
        let is_latest = position >= shown.position;

        if !wolfden_api::names::same(&shown.value, value) {
            let [earlier, later] =
                if is_latest { [&shown.value, value] } else { [value, &shown.value] };
            let reason = match quoting {
                Quoting::Allowed => {
                    format!("it is shown as {earlier}, and later as {later}, which is used")
                }
                Quoting::Forbidden => {
                    "it is shown with two values; the later one is used".to_owned()
                }
            };
            shown.change = Some((subject.to_owned(), reason));
        }
        if is_latest {
            shown.position = position;
            value.clone_into(&mut shown.value);
        }
        is_latest
    }

    pub(super) fn report_changes(self, findings: &mut Findings) {
        for (subject, reason) in self.by_subject.into_values().filter_map(|shown| shown.change) {
            findings.add(Treatment::Guessed, subject, reason);
        }
    }
}
