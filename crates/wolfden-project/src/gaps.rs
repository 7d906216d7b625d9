//! Checks that a run has called for and could not make. Such a *gap* keeps a test from passing, unless
//! the project's file accepts it by its rule.

use wolfden_config::AcceptedFinding;

/// The rule of a cut between running programs, which can still reach each other.
pub const CUT_NOT_IMPOSED: &str = "cut-not-imposed";
/// The rule of a trial of the verifier that could not be made.
pub const CUT_SHORT: &str = "cut-short";
/// The rule of a lab whose separate nodes were not connected as they should have been.
const NETWORK_INCOMPLETE: &str = "network-incomplete";
/// The rule of data in a role without a disk, on nodes that share their files.
pub(crate) const FILES_SHARED: &str = "files-shared";
/// The rule of data that should be on the role's disk.
pub(crate) const DATA_OUTSIDE_DISK: &str = "data-outside-disk";
/// The rules that `[[accepted_findings]]` can name besides the verifier's.
pub const RULES: [&str; 5] =
    [CUT_NOT_IMPOSED, CUT_SHORT, NETWORK_INCOMPLETE, FILES_SHARED, DATA_OUTSIDE_DISK];

/// What a report says about something that was not checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unchecked {
    /// It completes "Not checked:" under a pass.
    Note(String),
    /// It says why the run could not be judged, and what would help.
    Gap(String),
}

/// Two roles whose programs ran on nodes between which a link was cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CutPrograms {
    pub roles: [String; 2],
    pub nodes: [String; 2],
    /// The data under test is on a disk, so it does not depend on traffic between the programs.
    pub is_on_disk: bool,
}

impl CutPrograms {
    #[must_use]
    pub fn judge(&self, accepted: &[AcceptedFinding]) -> Unchecked {
        let CutPrograms { roles: [first, second], nodes: [a, b], is_on_disk } = self;
        let text = format!(
            "a cut between the programs of '{first}' on {a} and '{second}' on {b}, which could still \
             reach each other because the nodes share this computer's network"
        );
        if *is_on_disk {
            return Unchecked::Note(text);
        }
        let advice = "Run it in a lab on Linux whose nodes are separate";
        judge(CUT_NOT_IMPOSED, &text, advice, accepted)
    }
}

/// Judges one of a lab's `NetworkProblems`. The client may have talked to another server.
#[must_use]
pub fn judge_network(problem: &str, accepted: &[AcceptedFinding]) -> Unchecked {
    let text = format!("a run in which {problem}");
    judge(NETWORK_INCOMPLETE, &text, "Remove the cause and start the lab again", accepted)
}

/// Judges the gap that `text` describes. `advice` is a sentence without its full stop.
#[must_use]
pub fn judge(rule: &str, text: &str, advice: &str, accepted: &[AcceptedFinding]) -> Unchecked {
    let entry = accepted.iter().find(|entry| {
        entry.rule == rule && entry.text.as_ref().is_none_or(|part| text.contains(part))
    });
    match entry {
        Some(entry) => Unchecked::Note(format!("{text} (accepted: {})", entry.reason)),
        None => Unchecked::Gap(format!(
            "could not judge {text} [{rule}]. {advice}, or accept this rule with \
             [[accepted_findings]] in the cluster file."
        )),
    }
}
