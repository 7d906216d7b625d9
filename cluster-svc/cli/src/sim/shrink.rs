//! `cluster sim --shrink`.

use std::io::Write;

use anyhow::Result;
use wolfden_sim::Sabotage;
use wolfden_sim::storm::{Settings, scenario_export, shrink};

use super::EXIT_FAILED;
use super::progress_bar::Progress;
use crate::args::Sim;
use crate::error::usage_error;
use crate::output::write_text;

/// Finds the shortest storm that violates the same invariant.
pub(super) fn run(options: &Sim, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let Some(seed) = options.seed else {
        return Err(usage_error("specify the storm to shrink: cluster sim --seed SEED --shrink"));
    };

    let settings = Settings::new(seed, options.kind);
    let mut bar = Progress::new(shrink::MAX_RUNS.into(), "storms at most");
    let shrunk = shrink::shrink(settings, Sabotage::default(), shrink::MAX_RUNS, &mut |_, _| {
        bar.increment()
    });
    bar.finish();

    let Some(shrunk) = shrunk else {
        let output = if is_json {
            format!("{}\n", serde_json::json!({ "Broken": null }))
        } else {
            format!("seed {seed} violates no invariant, so there is nothing to shrink\n")
        };
        write_text(out, &output)?;
        return Ok(0);
    };

    let text = scenario_export::to_scenario(&shrunk);
    let output = match is_json {
        true => {
            let violation = shrunk.outcome.violation.as_ref();
            let object = serde_json::json!({
                "Broken": violation
                    .map(|b| serde_json::json!({ "Invariant": b.invariant, "What": b.message })),
                "ActsBefore": shrunk.original_action_count,
                "Acts": shrunk.actions.len(),
                "Storms": shrunk.runs,
                "Replay": format!("{} --shrink", shrunk.outcome.replay_command()),
                "Scenario": text,
            });
            format!("{object}\n")
        }
        false => text,
    };
    write_text(out, &output)?;
    Ok(EXIT_FAILED)
}
