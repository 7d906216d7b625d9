//! The findings, warnings and log lines from the monitors of one case.
//!
//! A case can provoke the library in two ways, and each is recorded with the findings. An
//! *injection* is a fault at one of the library's own calls, such as a failing `malloc`. *Damage*
//! is done from outside to the application that the library manages, such as killing its process or
//! deleting a file.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use wolfden_instrumentation::protocol::{Activity, Finding, SiteId, Stack};
use wolfden_instrumentation::rules::{Rule, Severity};

/// Number of the library's log lines shown with a failure.
const LOG_TAIL_LINES: usize = 5;
/// How many different warnings of a monitor are kept.
const MAX_WARNINGS: usize = 20;

/// A fault that the test injected at one of the library's calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Injection {
    /// As in "malloc was made to fail".
    pub(super) text: String,
    pub(super) stack: Stack,
    pub(super) site: SiteId,
}

#[derive(Debug, Default)]
pub(super) struct Evidence {
    /// Each finding, with the fault that was being injected at the time.
    pub(super) findings: Vec<(Finding, Option<Injection>)>,
    /// The errors of trials that the project accepts, and that have therefore not ended the case.
    pub(super) accepted: Vec<Finding>,
    /// The fault that is being injected now.
    pub(super) injection: Option<Injection>,
    /// Describes the damage in progress, as a prefix for findings: "when the application hangs".
    pub(super) circumstance: Option<String>,
    /// The trials that could not be made, although they apply to the type and can be run here.
    pub(super) gaps: BTreeSet<String>,
    /// A trial applies to the type, but can never be run on this platform.
    pub(super) is_limited_by_platform: bool,
    /// The problems that did not happen again.
    pub(super) unrepeated: BTreeSet<String>,
    /// What cannot be checked with the given options, however often the case runs.
    pub(super) not_checked: BTreeSet<String>,
    /// Log lines of a monitor itself at warning level or above.
    pub(super) warnings: BTreeSet<String>,
    /// The test is causing failures of any kind: an injection, damage or invalid input. A monitor's
    /// warnings are then expected and are discarded. Findings are still recorded.
    pub(super) is_injecting_faults: bool,
    /// The library's most recent log lines.
    pub(super) log_tail: VecDeque<String>,
    /// The activity of the first monitor that was dropped without a graceful shutdown.
    pub(super) last_activity: Option<Activity>,
    /// A pending call will never end.
    pub(super) is_abandoned: bool,
    /// A time limit has expired.
    pub(super) has_hung: bool,
}

/// Shared by a case, its monitors and their reader threads.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedEvidence(Arc<Mutex<Evidence>>);

impl SharedEvidence {
    pub(super) fn lock(&self) -> MutexGuard<'_, Evidence> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn has_lasting_error(&self) -> bool {
        self.lock().findings.iter().any(|(finding, _)| is_lasting_error(finding))
    }

    pub(super) fn report(&self, mut finding: Finding) {
        let mut evidence = self.lock();
        // Startup runs again in each new monitor, whatever the damage.
        if let Some(circumstance) = &evidence.circumstance
            && finding.rule != Rule::Startup
        {
            finding.text = format!("{circumstance}, {}", finding.text);
        }

        let injection = evidence.injection.clone();
        evidence.findings.push((finding, injection));
    }

    pub(super) fn note_gap(&self, text: impl Into<String>) {
        self.lock().gaps.insert(text.into());
    }

    pub(super) fn note_not_checked(&self, text: impl Into<String>) {
        self.lock().not_checked.insert(text.into());
    }

    pub(super) fn warn(&self, text: String) {
        let mut evidence = self.lock();
        if !evidence.is_injecting_faults && evidence.warnings.len() < MAX_WARNINGS {
            evidence.warnings.insert(text);
        }
    }

    pub(super) fn log(&self, line: String) {
        let log_tail = &mut self.lock().log_tail;
        log_tail.push_back(line);
        if log_tail.len() > LOG_TAIL_LINES {
            log_tail.pop_front();
        }
    }
}

/// Whether a finding is an error that may have left the resource in a broken state.
pub(super) fn is_lasting_error(Finding { rule, severity, .. }: &Finding) -> bool {
    let is_harmless =
        rule.depends_on_time() || matches!(rule, Rule::ForbiddenCall | Rule::Leak | Rule::Log);
    *severity == Severity::Error && !is_harmless
}
