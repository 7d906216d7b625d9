//! Storms on a terminal, and as JSON.

use std::fmt::Write as _;

use heck::ToPascalCase;
use serde_json::{Value, json};
use wolfden_sim::storm::{Outcome, Settings};

use crate::history_check;

/// Width of the names of settings.
const NAME_COLUMNS: usize = 22;

/// The seed and all settings generated from it, one per line; printed before the storm starts.
#[must_use]
pub fn settings_text(settings: &Settings) -> String {
    settings.to_pairs().into_iter().fold(String::new(), |mut text, (name, value)| {
        let _ = writeln!(text, "{name:<NAME_COLUMNS$} {value}");
        text
    })
}

/// A storm's result line and, for a violation, the invariant, the details and the replay command.
#[must_use]
pub fn outcome_text(outcome: &Outcome) -> String {
    let Outcome { settings, violation, acknowledged, steps, digest, settled_after_ms } = outcome;
    let seed = settings.seed;
    let counts = format!("{steps} steps, {acknowledged} writes acknowledged, digest {digest:016x}");
    match violation {
        None => format!("passed     seed {seed}: {counts}, settled after {settled_after_ms} ms\n"),
        Some(violation) => format!(
            "FAILED     seed {seed}: the invariant {} was violated\n    {}\n    {counts}\n    \
             replay: {} --trace\n",
            violation.invariant,
            violation.message,
            replay_command(outcome)
        ),
    }
}

/// One object on one line: settings, verdict, the violation and how to replay it, counts, and the
/// trace if there is one.
#[must_use]
pub fn json(outcome: &Outcome, trace: Option<&str>) -> String {
    let Outcome { settings, violation, acknowledged, steps, digest, settled_after_ms } = outcome;
    let settings: serde_json::Map<String, Value> = settings
        .to_pairs()
        .into_iter()
        .map(|(name, value)| (name.to_pascal_case(), value))
        .collect();

    let mut object = json!({
        "Settings": settings,
        "Verdict": if violation.is_none() { "passed" } else { "failed" },
        "Broken": violation
            .as_ref()
            .map(|b| json!({ "Invariant": b.invariant, "What": b.message })),
        "Replay": replay_command(outcome),
        "Acknowledged": acknowledged,
        "Steps": steps,
        "Digest": format!("{digest:016x}"),
        "SettledAfterMs": settled_after_ms,
    });
    if let (Some(trace), Some(members)) = (trace, object.as_object_mut()) {
        members.insert("Trace".to_owned(), trace.lines().collect());
    }
    format!("{object}\n")
}

/// A lower bound on a storm's virtual duration in ms, summed over its nodes: the safety and
/// liveness phases. Cluster setup and aborted storms are not counted.
#[must_use]
pub fn node_ms(outcome: &Outcome) -> u64 {
    match outcome.violation {
        None => outcome
            .settings
            .duration_ms
            .saturating_add(outcome.settled_after_ms)
            .saturating_mul(outcome.settings.nodes),
        Some(_) => 0,
    }
}

fn replay_command(outcome: &Outcome) -> String {
    let command = outcome.replay_command();
    match &outcome.violation {
        Some(violation) if violation.invariant == history_check::INVARIANT => {
            format!("{command} --check-history")
        }
        Some(_) | None => command,
    }
}
