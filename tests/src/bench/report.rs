//! What a run found: a table for people, and JSON for programs.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::plot::short;
use super::{Aim, Measured, Outcome};

/// The table.
#[must_use]
pub fn markdown(outcomes: &[Outcome], machine: &str) -> String {
    let mut text = format!("{machine}\n\n| what | Wolfden | others | ratio | to be reached |\n|---|---|---|---|---|\n");
    for outcome in outcomes {
        let others: Vec<String> =
            outcome.neighbours.iter().map(|(name, measured)| format!("{name}: {}", shown(measured, ""))).collect();
        let reached = match outcome.is_reached() {
            Some(true) => "yes",
            Some(false) => "**no**",
            None => "unknown",
        };
        // Writing to a string cannot fail.
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {}: {reached} |",
            outcome.row.name,
            shown(&outcome.ours, outcome.row.unit),
            others.join(", "),
            outcome.ratio().map(ratio).unwrap_or_default(),
            aim(outcome),
        );
    }
    text + "\nThe ratio is what Wolfden needs, compared with the first of the others; below 1 it is better.\n"
}

/// With two digits that say something.
fn ratio(ratio: f64) -> String {
    match ratio {
        ..0.01 => format!("{ratio:.4}"),
        ..0.1 => format!("{ratio:.3}"),
        _ => short(ratio),
    }
}

fn aim(outcome: &Outcome) -> String {
    match outcome.row.aim {
        Aim::Times(times) => format!("ratio at most {times}"),
        Aim::AtMost(most) => format!("at most {most}"),
        Aim::AtLeast(least) => format!("at least {least}"),
    }
}

fn shown(measured: &Measured, unit: &str) -> String {
    match measured {
        Ok(value) => format!("{} {unit}", short(*value)).trim_end().to_owned(),
        Err(why) => why.clone(),
    }
}

/// The same for programs.
#[must_use]
pub fn to_json(outcomes: &[Outcome], machine: &str) -> Value {
    let told = |measured: &Measured| match measured {
        Ok(value) => json!(value),
        Err(why) => json!({ "missing": why }),
    };
    let rows = outcomes.iter().map(|outcome| {
        let others: serde_json::Map<String, Value> =
            outcome.neighbours.iter().map(|(name, measured)| ((*name).to_owned(), told(measured))).collect();
        json!({ "name": outcome.row.name, "unit": outcome.row.unit, "ours": told(&outcome.ours), "others": others,
            "ratio": outcome.ratio(), "reached": outcome.is_reached() })
    });
    json!({ "machine": machine, "rows": rows.collect::<Vec<_>>() })
}

#[cfg(test)]
mod tests {
    use super::super::{Row, Scale};
    use super::*;

    fn outcome(ours: Measured, others: Vec<(&'static str, Measured)>, unit: &'static str) -> Outcome {
        let row = Row { name: "a write", unit, ours: |_| Ok(0.0), neighbours: &[], aim: Aim::Times(1.0) };
        Outcome { row, scale: Scale { is_quick: false }, ours, neighbours: others }
    }

    #[test]
    fn the_table_has_ratios_and_names_a_missing_neighbour() {
        let slow = outcome(Ok(2.8), vec![("etcd", Ok(2.0)), ("gone", Err("not installed".into()))], "ms");
        assert_eq!(slow.ratio(), Some(1.4));
        let table = markdown(&[slow], "a machine");
        assert!(table.contains("etcd: 2.00, gone: not installed | 1.40 | ratio at most 1: **no**"), "{table}");
        // More writes per second are better.
        let fast = outcome(Ok(2_800.0), vec![("etcd", Ok(2_000.0))], "writes/s");
        assert_eq!(fast.is_reached(), Some(true));
        assert_eq!(Outcome { scale: Scale { is_quick: true }, ..fast }.is_reached(), None);
        // The ratio is one to the first neighbour, so no other stands in for it.
        let alone = outcome(Ok(1.0), vec![("gone", Err("not installed".into())), ("a sync", Ok(0.1))], "ms");
        assert_eq!((alone.ratio(), alone.is_reached()), (None, None));
        assert_eq!(ratio(0.001_96), "0.0020");
    }
}
