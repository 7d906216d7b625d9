//! Starts the programs of a node that a lab has made a separate machine.

use std::env;
use std::path::Path;
use std::process::Command;

/// The environment variable with the words, one on each line, that run the command after them on
/// this node. It is empty for the programs that are on the node.
pub const VARIABLE: &str = "WOLFDEN_MACHINE_ENTRY";

/// Like [`Command::new`], for a program that must have its node's network and host name. The
/// process keeps its ID.
#[must_use]
pub fn command(program: &Path) -> Command {
    let entry = env::var(VARIABLE).unwrap_or_default();
    let mut words = entry.lines();
    let Some(first) = words.next() else { return Command::new(program) };
    let mut command = Command::new(first);
    command.args(words).arg(program);
    command
}

/// Whether this process runs on a node that has a network of its own.
#[must_use]
pub fn is_inside() -> bool {
    env::var_os(VARIABLE).is_some_and(|entry| entry.is_empty())
}
