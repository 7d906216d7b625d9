//! Simulator results, as text for people and for programs.
//!
//! Takes the results of [`scenario::run`](wolfden_sim::scenario::run) and
//! [`storm::run`](wolfden_sim::storm::run) and returns strings; files and terminals are left to the
//! callers. The same input gives the same bytes: no time of day, no speed, and no local path unless
//! the caller named a file by it.
//!
//! | module | what it makes |
//! |---|---|
//! | [`scenarios`] | lines for a terminal, and JSON, of scenarios |
//! | [`junit`] | JUnit XML, for services that show test results |
//! | [`html`] | a page with a chart of the history, for people |
//! | [`study`] | the summary of a study, as a table and as a page with plots |
//! | [`storms`] | settings, outcome and trace of a storm, as text and JSON |

pub mod html;
pub mod junit;
mod plot;
pub mod scenarios;
pub mod storms;
pub mod study;

use wolfden_sim::scenario::{Report, Verdict};

/// A scenario that was run, with its user-facing name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioRun {
    /// The file, as the user named it.
    pub file: String,
    /// The contents of the file.
    pub text: String,
    pub report: Report,
    /// The expected log in the file was replaced.
    pub updated: bool,
    /// Where it was run.
    pub runner: RunnerKind,
    /// The real time that it took, which only JUnit shows.
    pub duration: std::time::Duration,
}

/// Where a scenario can be run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RunnerKind {
    /// In the simulated world, in virtual time.
    #[default]
    Simulated,
    /// In the simulated world, with the real code of resource libraries.
    Libraries,
    /// In a lab of real processes, in real time.
    Real,
}

impl RunnerKind {
    /// Its JSON and JUnit name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            RunnerKind::Simulated => "simulated",
            RunnerKind::Libraries => "libraries",
            RunnerKind::Real => "real",
        }
    }

    /// A phrase for reports.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            RunnerKind::Simulated | RunnerKind::Libraries => "in virtual time",
            RunnerKind::Real => "with real processes",
        }
    }
}

/// A verdict's name in JSON and pages.
#[must_use]
pub fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Passed => "passed",
        Verdict::Unjudged => "unjudged",
        Verdict::Failed => "failed",
        Verdict::Unreadable => "unreadable",
    }
}

/// A page without scripts, in the style that studies and validation share. `body` is HTML.
fn results_page(title: &str, body: &str) -> String {
    let title = escape_html(title);
    let style = include_str!("report/results.css");
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>{title}</title>\n<style>\n\
         {style}</style>\n</head>\n<body>\n<main>\n<h1>{title}</h1>\n{body}</main>\n</body>\n\
         </html>\n"
    )
}

/// The text without characters that XML and HTML cannot hold, and with the others escaped. For
/// contents and for attributes in quotation marks.
fn escape_html(text: &str) -> String {
    let sanitized: String = text
        .chars()
        .map(|c| if is_xml_char(c) { c } else { char::REPLACEMENT_CHARACTER })
        .collect();
    quick_xml::escape::escape(sanitized.as_str()).into_owned()
}

/// Whether XML 1.0 allows the character.
fn is_xml_char(c: char) -> bool {
    matches!(
        c,
        '\t' | '\n' | '\r' | ' '..='\u{D7FF}' | '\u{E000}'..='\u{FFFD}' | '\u{10000}'..='\u{10FFFF}'
    )
}
