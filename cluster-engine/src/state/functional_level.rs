//! The functional level: what all nodes of a cluster understand, while they are upgraded one at a time
//! (Update-ClusterFunctionalLevel, property ClusterUpgradeVersion).
//!
//! Every node must apply each log entry identically, so none may send what another cannot understand:
//!
//! 1. A release with a new command, a new message between nodes or a new field of the state adds a row to [`LEVELS`].
//!    Existing formats never change: commands, messages and fields of the state are only appended (`stored`, and
//!    `tests/formats.rs`, which compares them with those of every released level).
//! 2. At startup a node reports the highest level it supports. While the cluster's level is lower, it operates at that
//!    level and refuses newer commands.
//! 3. When all nodes run the newer program, an administrator raises the level of the cluster. This is irreversible.
//! 4. A program that does not support a cluster's level can neither join it nor start on one of its stores.

use std::fmt;

use clusreg::VecMap;
use serde::{Deserialize, Serialize};

use super::command::{Answer, Command};
use super::effects::Effects;
use super::objects::{ClusterState, NodeState};
use crate::{Component, Level, NodeId, Refusal, code};

/// The number that the real cluster calls ClusterUpgradeVersion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FunctionalLevel(pub u32);

/// What a level consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    pub level: FunctionalLevel,
    /// The first Wolfden version to support it.
    pub program: &'static str,
    /// The number of [`Command`] variants at this level.
    pub commands: u32,
}

/// Every level, in order. The first has the number of Windows Server 2019, which is emulated.
pub const LEVELS: &[Release] = &[Release { level: FunctionalLevel(3), program: "0.1.0", commands: 67 }];

impl FunctionalLevel {
    /// The level of a cluster that has never raised it.
    pub const FIRST: FunctionalLevel = LEVELS[0].level;
    /// The highest level that this program supports.
    pub const OWN: FunctionalLevel = LEVELS[LEVELS.len() - 1].level;

    /// The lowest level that allows a command.
    #[must_use]
    pub fn of_command(command: &Command) -> FunctionalLevel {
        match command {
            Command::Together { commands } => {
                commands.iter().map(FunctionalLevel::of_command).max().unwrap_or(FunctionalLevel::FIRST)
            }
            Command::Regardless { command } => FunctionalLevel::of_command(command),
            other => {
                let place = place(other);
                LEVELS.iter().find(|release| place < release.commands).map_or(FunctionalLevel::OWN, |r| r.level)
            }
        }
    }
}

/// The place of a command in the enum, which is what its bytes begin with.
fn place(command: &Command) -> u32 {
    let mut head = [0; 2];
    // What follows has no room, and is not needed.
    let _ = postcard::to_slice(command, &mut head);
    postcard::from_bytes(&head).unwrap_or(u32::MAX)
}

impl Default for FunctionalLevel {
    fn default() -> FunctionalLevel {
        FunctionalLevel::FIRST
    }
}

impl fmt::Display for FunctionalLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The level of the cluster, and the programs that its nodes run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Programs {
    /// The level of the cluster.
    pub level: FunctionalLevel,
    /// The highest level that each node supports. A node not listed has only ever reported the first level.
    pub reach: VecMap<NodeId, FunctionalLevel>,
    /// The version of the program that each node started last.
    pub versions: VecMap<NodeId, String>,
}

impl Programs {
    /// A new cluster has the highest level that its first node knows.
    pub(super) fn of_new_cluster() -> Programs {
        Programs { level: FunctionalLevel::OWN, ..Programs::default() }
    }

    /// The highest level that a node's program supports.
    #[must_use]
    pub fn reach(&self, node: NodeId) -> FunctionalLevel {
        self.reach.get(&node).copied().unwrap_or_default()
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.reach.remove(&node);
        self.versions.remove(&node);
    }
}

impl ClusterState {
    /// A node says how far its program reaches.
    pub(super) fn program_reaches(&mut self, node: NodeId, level: FunctionalLevel) -> Result<Answer, Refusal> {
        let name = self.node(node)?.config.name.clone();
        self.check_reach(&name, level)?;
        self.later.programs.reach.insert(node, level);
        Ok(Answer::Done)
    }

    /// Checks that a node supporting this level may run here.
    ///
    /// # Errors
    /// 5075, with what to do.
    pub fn check_reach(&self, node: &str, level: FunctionalLevel) -> Result<(), Refusal> {
        let needed = self.later.programs.level;
        if level >= needed {
            return Ok(());
        }
        let text = format!(
            "The functional level of the cluster is {needed}, and the program of '{node}' only knows levels up to {level}. \
             Install the version there that the other nodes run, and start it again."
        );
        Err(Refusal::new(code::ERROR_CLUSTER_INCOMPATIBLE_VERSIONS, text).fact("Node", node).fact("Level", needed))
    }

    /// May this be proposed? Programs of the cluster's level have to understand it.
    pub(crate) fn check_known(&self, command: &Command) -> Result<(), Refusal> {
        let (present, needed) = (self.later.programs.level, FunctionalLevel::of_command(command));
        if needed <= present {
            return Ok(());
        }
        let text = format!(
            "This needs the functional level {needed}, and that of the cluster is {present}. When all nodes run the newer program, \
             raise it: cluster update-functional-level."
        );
        Err(Refusal::new(code::ERROR_CLUSTER_INCOMPATIBLE_VERSIONS, text).fact("Level", needed))
    }

    /// Whether any node's program supports a higher level than the cluster's (MixedMode).
    #[must_use]
    pub fn has_newer_programs(&self) -> bool {
        self.later.programs.reach.values().any(|reach| *reach > self.later.programs.level)
    }

    /// Update-ClusterFunctionalLevel: the highest level that the programs of all nodes reach. `perform`: otherwise it is only
    /// looked whether that could be done.
    pub(super) fn update_level(&mut self, perform: bool, effects: &mut Effects) -> Result<Answer, Refusal> {
        let present = self.later.programs.level;
        if let Some(down) = self.nodes.values().find(|node| node.state != NodeState::Up) {
            let name = &down.config.name;
            let text = format!(
                "Node '{name}' is not up, so it is not known whether it supports the new level. Start it, or evict it; then update the level."
            );
            return Err(Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text).fact("Node", name));
        }
        let reached = self.nodes.keys().map(|node| self.later.programs.reach(*node)).min().unwrap_or(present);
        let highest = self.nodes.keys().map(|node| self.later.programs.reach(*node)).max().unwrap_or(present);
        if reached <= present && highest > present {
            let behind = self.nodes.values().filter(|node| self.later.programs.reach(node.id) <= present);
            let names: Vec<&str> = behind.map(|node| node.config.name.as_str()).collect();
            let text = format!(
                "The functional level stays {present}, because {} still run an older program. Install the newer one there; then \
                 update the level.",
                names.join(", ")
            );
            return Err(Refusal::new(code::ERROR_CLUSTER_UPGRADE_INCOMPLETE, text).fact("Level", present));
        }
        if perform && reached > present {
            self.later.programs.level = reached;
            let text = format!("The functional level of the cluster was raised from {present} to {reached}.");
            effects.tell(Level::Information, Component::Cs, None, text);
        }
        Ok(Answer::Done)
    }
}
