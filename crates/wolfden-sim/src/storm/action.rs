//! A storm's actions as data, so that they can be generated, recorded, omitted and replayed.

use std::fmt;

use wolfden_api::NodeId;
use wolfden_engine::state::Command;

use crate::fault::Fault;

/// An action and its offset into the safety phase.
#[derive(Clone, Debug, PartialEq)]
pub struct TimedAction {
    /// When, ms after the beginning of the safety phase.
    pub at_ms: u64,
    pub action: Action,
}

/// Faults, repairs or client requests.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Injected in order, at the same moment. Shrinking never separates them.
    Faults(Vec<Fault>),
    /// A client submits a command to a node.
    Client(NodeId, Command),
    /// The machine of an evicted node joins again, with an empty store.
    AddAgain(NodeId),
    /// An administrator copies the witness's files, which the witness finds at its next new location.
    CopyWitness,
    /// A number of client writes at a node.
    Write(NodeId, u64),
    /// A number of up-to-date client reads at a node.
    Read(NodeId, u64),
}

impl From<Fault> for Action {
    fn from(fault: Fault) -> Action {
        Action::Faults(vec![fault])
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Faults(faults) => {
                f.write_str(&faults.iter().map(Fault::to_string).collect::<Vec<_>>().join("\n"))
            }
            Action::Client(node, command) => write!(f, "client of node {node}: {command:?}"),
            Action::AddAgain(node) => write!(f, "join n{node}"),
            Action::CopyWitness => f.write_str("the witness's files are copied"),
            Action::Write(node, count) => write!(f, "clients of node {node} write {count} values"),
            Action::Read(node, count) => write!(f, "clients of node {node} read {count} times"),
        }
    }
}
