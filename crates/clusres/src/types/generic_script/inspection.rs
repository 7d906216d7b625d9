//! Lists the external features that a VBScript or JScript uses, for `cluster dll inspect`. The
//! script host finds them under Wine without running the script
//! (resmon/windows/scripthost/inspect.c), and this module parses the host's output.

use std::collections::BTreeSet;

use super::error_codes::describe_error;
use super::script_engine::{SCRIPT_HOST, needs_engine, split_fields};

/// The entry points without which a script cannot stay online.
const REQUIRED_FUNCTIONS: [&str; 2] = ["LooksAlive", "IsAlive"];

/// The result of inspecting a script.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ScriptInspection {
    /// The features that the script uses, without duplicates, in order of first use.
    pub uses: Vec<ScriptUse>,
    /// Why the script cannot be loaded or cannot stay online, whatever the node has.
    pub faults: Vec<String>,
}

/// An external feature that a script refers to.
#[derive(Debug, PartialEq, Eq)]
pub struct ScriptUse {
    /// The first line that names it, from 1.
    pub line: u32,
    /// `object`, `program`, `function`, `method`, `WMI class` or `WMI namespace`.
    pub kind: String,
    /// As the script spells it. For a program that was found, this is its file name.
    pub name: String,
    /// Whether a new node has it.
    pub availability: Availability,
}

/// Whether a new node has something that a script uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// The node has it.
    Present,
    /// The node does not have it.
    Missing,
    /// Wine has a program of that name which does not do the work.
    Stub,
    /// A program outside the Windows folder, which the user has to install.
    OwnProgram,
    /// The object `WScript`, which no cluster offers.
    NotInClusters,
    /// This can be determined only by running the script.
    Unknown,
}

impl ScriptInspection {
    /// The Windows program that inspects, and the option that precedes the script's Windows
    /// path.
    pub const COMMAND: [&str; 2] = [SCRIPT_HOST, "--inspect"];

    /// Whether a Generic Script would give this file to a Windows script engine.
    #[must_use]
    pub fn applies_to(path: &str) -> bool {
        needs_engine(path)
    }

    /// Reads the output of [`Self::COMMAND`]. `None` if it is incomplete.
    #[must_use]
    pub fn parse(output: &str) -> Option<ScriptInspection> {
        let mut inspection = ScriptInspection::default();
        let mut seen = BTreeSet::new();
        let mut defined = BTreeSet::new();

        for fields in output.lines().map(split_fields) {
            match fields.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
                ["uses", line, kind, name, state]
                    if seen.insert(format!("{kind} {name} {state}").to_lowercase()) =>
                {
                    let kind = (*kind).to_owned();
                    let name = (*name).to_owned();
                    let availability = availability(state);
                    inspection.uses.push(ScriptUse {
                        line: line.parse().ok()?,
                        kind,
                        name,
                        availability,
                    });
                }
                ["defines", name] => _ = defined.insert(name.to_lowercase()),
                ["failed", text, code] => {
                    inspection
                        .faults
                        .push(format!("it cannot be loaded: {}", describe_error(text, code)));
                    return Some(inspection);
                }
                ["done"] => {
                    let absent = REQUIRED_FUNCTIONS
                        .iter()
                        .filter(|name| !defined.contains(&name.to_lowercase()));
                    inspection.faults.extend(absent.map(|name| {
                        format!("it has no function {name}, which every script needs")
                    }));
                    return Some(inspection);
                }
                _ => {}
            }
        }
        None
    }
}

fn availability(state: &str) -> Availability {
    match state {
        "present" => Availability::Present,
        "missing" => Availability::Missing,
        "stub" => Availability::Stub,
        "own" => Availability::OwnProgram,
        "not in clusters" => Availability::NotInClusters,
        _ => Availability::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_are_listed_once_and_incomplete_output_is_no_result() {
        let output = "uses\t2\tprogram\tC:\\\\a.exe\town\nuses\t5\tprogram\tc:\\\\A.exe\town\ndefines\tisalive\n";
        assert_eq!(ScriptInspection::parse(output), None);
        let inspection = ScriptInspection::parse(&format!("{output}done\n")).expect("complete");
        let availability = Availability::OwnProgram;
        assert_eq!(
            inspection.uses,
            [ScriptUse { line: 2, kind: "program".into(), name: "C:\\a.exe".into(), availability }]
        );
        assert_eq!(inspection.faults, ["it has no function LooksAlive, which every script needs"]);
    }
}
