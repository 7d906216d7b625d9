//! Findings from reading an input: what was guessed, dropped or converted.
//!
//! They show how far an imported cluster can be trusted. Every guess is recorded here.

use std::fmt;

use serde::Serialize;

/// Maximum number of findings that are kept; further ones are only counted. Those about what is
/// left out have as much room again, so that guesses never crowd them out.
const MAX_FINDINGS: usize = 1_000;
/// Maximum number of names listed in one finding.
const MAX_LISTED_NAMES: usize = 12;

/// How an import treated something that it could not take over unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Treatment {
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
#[serde(rename_all = "PascalCase")]
pub struct Finding {
    #[serde(rename = "Mark")]
    pub treatment: Treatment,
    /// The part concerned, e.g. `resource 'Web IP'`.
    #[serde(rename = "What")]
    pub subject: String,
    /// What was done, and why.
    #[serde(rename = "Why")]
    pub reason: String,
    /// For [`Treatment::Simulated`]: the name of the resource type.
    #[serde(skip)]
    pub simulated_type: Option<String>,
}

/// The findings of an import, in the order in which they were made.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Findings {
    /// The findings, up to a limit.
    pub rows: Vec<Finding>,
    /// How many findings were dropped beyond the limit.
    pub more: usize,
}

impl Treatment {
    /// The label that reports show.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Treatment::Guessed => "Guessed",
            Treatment::Simulated => "Simulated",
            Treatment::Renamed => "Renamed",
            Treatment::Secret => "Secret",
            Treatment::LeftOut => "LeftOut",
        }
    }
}

impl Findings {
    /// Records a finding.
    pub fn add(
        &mut self,
        treatment: Treatment,
        subject: impl Into<String>,
        reason: impl Into<String>,
    ) {
        self.push(Finding {
            treatment,
            subject: subject.into(),
            reason: reason.into(),
            simulated_type: None,
        });
    }

    /// Records one finding about several objects, unless there are none. Their names follow
    /// `subject`.
    pub fn add_for_all(
        &mut self,
        treatment: Treatment,
        subject: &str,
        names: &[String],
        reason: &str,
    ) {
        if !names.is_empty() {
            self.add(treatment, format!("{subject} {}", join_names(names)), reason);
        }
    }

    /// Records that a resource type is simulated.
    pub fn add_simulated(&mut self, type_name: &str, reason: String) {
        let subject = format!("resource type '{type_name}'");
        let simulated_type = Some(type_name.to_owned());
        self.push(Finding { treatment: Treatment::Simulated, subject, reason, simulated_type });
    }

    fn push(&mut self, finding: Finding) {
        let limit =
            if finding.treatment == Treatment::LeftOut { 2 * MAX_FINDINGS } else { MAX_FINDINGS };
        if self.rows.len() < limit {
            self.rows.push(finding);
        } else {
            self.more += 1;
        }
    }

    /// The findings with this treatment.
    pub fn with_treatment(&self, treatment: Treatment) -> impl Iterator<Item = &Finding> {
        self.rows.iter().filter(move |finding| finding.treatment == treatment)
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Finding { treatment, subject, reason, .. } in &self.rows {
            writeln!(f, "{:<9} {subject}: {reason}", treatment.label())?;
        }
        if self.more > 0 {
            writeln!(f, "... and {} more.", self.more)?;
        }
        Ok(())
    }
}

/// Joins names with commas; beyond `MAX_LISTED_NAMES` the rest are only counted.
pub fn join_names(names: &[String]) -> String {
    let joined = names[..names.len().min(MAX_LISTED_NAMES)].join(", ");
    match names.len().saturating_sub(MAX_LISTED_NAMES) {
        0 => joined,
        more => format!("{joined} and {more} more"),
    }
}
