//! The timeline of a scenario: the state of each node and group over time.
//!
//! The stage records the state at `begin`; later changes come from the log. A node's lane shows its observable state
//! (running, frozen, quorate), a group's lane its owner and state. Where quorum matters, further lanes show the votes,
//! the witness host, and cut links and storage paths. Nothing here depends on which stage ran the scenario.

use clusreg::VecMap;

use super::fold::Fold;
use crate::scenario::entry::{Entry, Said};
use crate::scenario::opening::Opening;
use crate::scenario::script::{Act, Fault, Script, StepKind};
use crate::scenario::{Report, golden, parse};

/// A scenario over time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The scenario's description.
    pub story: Vec<String>,
    /// The nodes in order.
    pub nodes: Vec<Lane>,
    /// Whose votes were in force since when, ms since the story began; the witness has the name [`WITNESS`]. Empty when
    /// that never changed and there is no witness.
    pub votes: Vec<(u64, Vec<String>)>,
    /// Where the witness votes, if there ever was one.
    pub witness: Option<Lane>,
    /// What is cut: links, storage paths. Empty when nothing ever was.
    pub cuts: Vec<Lane>,
    /// The groups in order, those of the core last.
    pub groups: Vec<Lane>,
    /// The log.
    pub entries: Vec<Entry>,
    /// The script line, from 1, of each entry that is an act.
    pub act_lines: VecMap<usize, usize>,
    /// The last thing that was reported, ms since the story began.
    pub end_ms: u64,
}

/// The name of the witness among the voters, and of its lane.
pub const WITNESS: &str = "witness";

/// One node, group or other thing over time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lane {
    pub name: String,
    /// What it was, without gaps from the beginning; the last one has no end.
    pub spans: Vec<Span>,
}

/// An interval with no state change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// Since when, ms since the story began.
    pub from_ms: u64,
    /// What it was.
    pub look: Look,
}

/// What something looks like from outside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Look {
    /// For the colour.
    pub shade: Shade,
    /// Its label; empty when the detail is enough.
    pub word: &'static str,
    /// A group: its owner. The witness: its host.
    pub owner: Option<String>,
    /// Further detail, such as the voters or the sides.
    pub detail: String,
}

impl Look {
    /// Without owner and detail.
    #[must_use]
    pub fn plain(shade: Shade, word: &'static str) -> Look {
        Look { shade, word, owner: None, detail: String::new() }
    }
}

/// Kinds of states that have one colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shade {
    /// Healthy.
    Well,
    /// Partly or temporarily degraded.
    Partly,
    /// Under way.
    Busy,
    /// Failed.
    Bad,
    /// Out of contact.
    Apart,
    /// Stopped from outside.
    Frozen,
    /// At rest or not running.
    Quiet,
    /// Deleted, evicted.
    Gone,
    /// Neither good nor bad.
    Plain,
}

/// The timeline of a scenario file and its report. A story that never began has none.
#[must_use]
pub fn read(text: &str, report: &Report) -> Option<Timeline> {
    let script = parse(golden::split(text).0).ok()?;
    let mut fold = begun(&script, report.opening.as_ref()?);
    let after = script.steps.iter().filter(|step| !is_before_begin(&script, step.line));
    let acts: Vec<(usize, Option<&Fault>)> = after.filter_map(told_act).collect();
    let mut act_lines = VecMap::new();
    for (at, entry) in report.entries.iter().enumerate() {
        match &entry.said {
            Said::Act(_) => {
                if let Some((line, fault)) = acts.get(act_lines.len()) {
                    act_lines.insert(at, *line);
                    fault.iter().for_each(|fault| fold.strike(fault));
                }
            }
            Said::Notice(told) => fold.hear(told),
            Said::Answer { .. } => {}
        }
        fold.look(entry.at_ms);
    }
    let end_ms = report.entries.iter().map(|e| e.at_ms).max().unwrap_or(0);
    let mut timeline = fold.into_lanes();
    timeline.story = script.story;
    timeline.entries = report.entries.clone();
    (timeline.act_lines, timeline.end_ms) = (act_lines, end_ms);
    Some(timeline)
}

/// The state at `begin`, before any act, as lanes of one span each. In the full timeline, acts at that same instant
/// hide it.
#[must_use]
pub fn at_begin(text: &str, opening: &Opening) -> Option<Timeline> {
    let script = parse(golden::split(text).0).ok()?;
    Some(begun(&script, opening).into_lanes())
}

fn begun(script: &Script, opening: &Opening) -> Fold {
    let mut fold = Fold::new(opening);
    for step in script.steps.iter().filter(|step| is_before_begin(script, step.line)) {
        if let StepKind::Act(Act::Fault(fault)) = &step.kind {
            fold.strike(fault);
        }
    }
    fold.look(0);
    fold
}

fn is_before_begin(script: &Script, line: usize) -> bool {
    script.steps.iter().find(|s| s.kind == StepKind::Begin).is_none_or(|begin| line < begin.line)
}

/// A step that writes an act into the log: its line, and the fault that it is.
fn told_act(step: &crate::scenario::script::Step) -> Option<(usize, Option<&Fault>)> {
    match &step.kind {
        StepKind::Act(Act::Fault(fault)) => Some((step.line, Some(fault))),
        StepKind::Act(Act::Order(_) | Act::Write(_)) | StepKind::Refused { .. } => Some((step.line, None)),
        StepKind::Prepare(_)
        | StepKind::Begin
        | StepKind::Pass(_)
        | StepKind::Until { .. }
        | StepKind::Expect(_)
        | StepKind::ExpectNot(_) => None,
    }
}
