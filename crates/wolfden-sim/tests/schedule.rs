//! Recorded fault schedules: storms that are replayed from a file, so that they do not depend on
//! the generator.
//!
//! A file in `schedules` has one JSON value per line: first the settings, then each action with its
//! time in milliseconds. Faults are written as in a scenario.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wolfden_api::NodeId;
use wolfden_engine::state::Command;
use wolfden_sim::fault::Fault;
use wolfden_sim::invariants::Violation;
use wolfden_sim::scenario::script::{self, StepKind};
use wolfden_sim::storm::{self, Action, MAX_RESOURCES_PER_GROUP, Settings, TimedAction};
use wolfden_sim::{Sabotage, scenario};

pub(crate) struct Schedule {
    pub(crate) settings: Settings,
    pub(crate) actions: Vec<TimedAction>,
}

/// An [`Action`] in a file.
#[derive(Serialize, Deserialize)]
enum RecordedAction {
    Faults(Vec<String>),
    Client(NodeId, Command),
    AddAgain(NodeId),
    CopyWitness,
    Write(NodeId, u64),
    Read(NodeId, u64),
}

impl Schedule {
    pub(crate) fn run(&self, sabotage: Sabotage) -> Option<Violation> {
        storm::run_with_actions(self.settings, sabotage, Some(&self.actions), false)
            .outcome
            .violation
    }

    pub(crate) fn load(name: &str) -> Result<Schedule, Box<dyn std::error::Error>> {
        let text = std::fs::read_to_string(path(name))?;
        let mut lines = text.lines();
        let settings = serde_json::from_str(lines.next().unwrap_or_default())?;

        let mut actions = Vec::new();
        for line in lines {
            let (at_ms, recorded) = serde_json::from_str(line)?;
            let action = match recorded {
                RecordedAction::Faults(lines) => Action::Faults(
                    lines.iter().map(|line| parse_fault(line)).collect::<Result<_, _>>()?,
                ),
                RecordedAction::Client(node, command) => Action::Client(node, command),
                RecordedAction::AddAgain(node) => Action::AddAgain(node),
                RecordedAction::CopyWitness => Action::CopyWitness,
                RecordedAction::Write(node, count) => Action::Write(node, count),
                RecordedAction::Read(node, count) => Action::Read(node, count),
            };
            actions.push(TimedAction { at_ms, action });
        }
        Ok(Schedule { settings, actions })
    }

    pub(crate) fn save(self, name: &str) -> std::io::Result<()> {
        let mut lines = vec![serde_json::to_string(&self.settings)?];
        for TimedAction { at_ms, action } in self.actions {
            let recorded = match action {
                Action::Faults(faults) => {
                    RecordedAction::Faults(faults.iter().map(Fault::to_string).collect())
                }
                Action::Client(node, command) => RecordedAction::Client(node, command),
                Action::AddAgain(node) => RecordedAction::AddAgain(node),
                Action::CopyWitness => RecordedAction::CopyWitness,
                Action::Write(node, count) => RecordedAction::Write(node, count),
                Action::Read(node, count) => RecordedAction::Read(node, count),
            };
            lines.push(serde_json::to_string(&(at_ms, recorded))?);
        }
        std::fs::write(path(name), lines.join("\n") + "\n")
    }
}

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/schedules/{name}.jsonl"))
}

fn parse_fault(line: &str) -> Result<Fault, String> {
    // A scenario would have to name every node, and shrinking may have removed some.
    if let Some(sides) = line.strip_prefix("partition ") {
        let sides =
            sides.split('|').map(|side| side.split_whitespace().map(str::to_owned).collect());
        return Ok(Fault::Partition { sides: sides.collect() });
    }

    // The parser checks names, so this declares every object that a storm can have.
    let mut setup =
        String::from("nodes 7 networks 3\nsite A n1\nsite B n2\ndisk Witness\ngroup G on n1\n");
    for group in 1..=4 {
        for resource in 1..=MAX_RESOURCES_PER_GROUP {
            writeln!(setup, "resource G{group}R{resource} in G").expect("writing to a String");
        }
    }

    let parsed = scenario::parse(&format!("{setup}begin\n{line}\n"));
    let mut script =
        parsed.map_err(|failures| format!("{line}: {}", scenario::join_failures(&failures)))?;
    match script.steps.pop().map(|step| step.kind) {
        Some(StepKind::Action(script::Action::Fault(fault))) => Ok(fault),
        _ => Err(format!("'{line}' is not a fault")),
    }
}
