//! Checks that `cargo demo` and the test commands share one build.
//!
//! Cargo chooses features and some profile settings for each command anew. A small change to a
//! manifest can therefore make one command compile much of the workspace a second time.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::workspace::{cargo, stdout};

/// One run of the compiler.
struct Unit {
    /// The target with its features and profile.
    description: String,
    is_fresh: bool,
}

/// Runs cargo with the arguments `everything`, and fails if any of `others` needs something that
/// this did not build.
pub(super) fn check(everything: &str, others: &[&str]) -> Result<()> {
    let built: BTreeSet<String> =
        build(everything)?.into_iter().map(|unit| unit.description).collect();
    for arguments in others {
        // A second variant is fresh too if an earlier command has compiled it.
        let extra = build(arguments)?
            .into_iter()
            .filter(|unit| !unit.is_fresh || !built.contains(&unit.description));
        let extra: Vec<String> = extra.map(|unit| unit.description).collect();
        ensure!(
            extra.is_empty(),
            "`cargo {arguments}` does not reuse `cargo {everything}` for:\n{}",
            extra.join("\n")
        );
    }
    Ok(())
}

fn build(arguments: &str) -> Result<Vec<Unit>> {
    let output = stdout(cargo(arguments).arg("--message-format=json-render-diagnostics"))?;

    let mut units = Vec::new();
    for line in output.lines() {
        let message: Value = serde_json::from_str(line)?;
        let features = message["features"].to_string();
        // The demo's executable differs on purpose.
        if message["reason"] != "compiler-artifact" || features.contains("external-dashboard") {
            continue;
        }

        let description = format!(
            "{} {} {features} {}",
            message["package_id"], message["target"]["name"], message["profile"]
        );
        units.push(Unit { description, is_fresh: message["fresh"] == true });
    }

    ensure!(!units.is_empty(), "`cargo {arguments}` reported no artifacts");
    Ok(units)
}
