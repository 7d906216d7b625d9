//! `cluster dll inspect` of a Generic Script for Windows: the features that the script uses, and
//! which of them a new node lacks.

use std::path::Path;

use anyhow::{Context, Result};
use clusres::{Availability, ScriptInspection, ScriptUse};
use serde_json::{Value, json};
use wolfden_node::wine::standalone_session::StandaloneSession;

/// Inspects a script in a separate Wine session. Returns the report, and whether the script is
/// usable.
///
/// # Errors
/// When Wine or the script host cannot be run.
pub(super) fn report(script: &Path, is_json: bool) -> Result<(String, bool)> {
    let [program, option] = ScriptInspection::COMMAND;
    let session = StandaloneSession::start_for(None)?;
    let output = session
        .program_command(program, option, script)
        .output()
        .context("Wine cannot be started")?;
    let inspection = ScriptInspection::parse(&String::from_utf8_lossy(&output.stdout))
        .with_context(|| {
            format!(
                "{program} gave no result ({}): {}",
                output.status,
                String::from_utf8_lossy(&output.stderr).trim()
            )
        })?;

    let lacking = inspection.uses.iter().filter(|used| is_lacking(used));
    let problems: Vec<String> =
        inspection.faults.iter().cloned().chain(lacking.map(describe)).collect();
    let text = if is_json {
        let uses: Vec<Value> = inspection.uses.iter().map(to_json).collect();
        format!(
            "{:#}\n",
            json!({ "File": script.display().to_string(), "Uses": uses, "Problems": problems })
        )
    } else {
        to_text(script, &inspection, &problems)
    };
    Ok((text, problems.is_empty()))
}

fn is_lacking(used: &ScriptUse) -> bool {
    matches!(used.availability, Availability::Missing | Availability::Stub)
}

fn describe(used: &ScriptUse) -> String {
    let state = match used.availability {
        Availability::Present => "available",
        Availability::Missing => "not available",
        Availability::Stub => "not available: Wine implements this feature only as a stub",
        Availability::OwnProgram => {
            "not a part of Windows: install it in the Wine prefix of each node"
        }
        Availability::NotInClusters => {
            "not available in any cluster: use Resource.LogInformation instead of WScript.Echo"
        }
        Availability::Unknown => "known only when the script runs",
    };
    format!("line {}: {} {}: {state}", used.line, used.kind, used.name)
}

fn to_json(used: &ScriptUse) -> Value {
    json!({
        "Line": used.line,
        "Kind": used.kind,
        "Name": used.name,
        "Availability": format!("{:?}", used.availability)
    })
}

fn to_text(script: &Path, inspection: &ScriptInspection, problems: &[String]) -> String {
    let mut lines = vec![format!(
        "{}: a Generic Script for Windows; it was compiled, not run",
        script.display()
    )];
    lines.extend(
        inspection
            .uses
            .iter()
            .filter(|used| !is_lacking(used))
            .map(|used| format!("  {}", describe(used))),
    );
    lines.extend(problems.iter().map(|problem| format!("problem: {problem}")));

    if problems.is_empty() {
        lines.push(
            "Wolfden supports everything that the script refers to. Dynamically built names are \
             checked at run time."
                .into(),
        );
    }
    lines.join("\n") + "\n"
}
