//! `cluster node`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::Named;
use crate::request::FailbackMode;

/// The changes of `cluster node`.
#[derive(Subcommand, Debug, Clone, PartialEq, Eq)]
pub enum NodeChange {
    /// Pause a node so that it accepts no new groups, and optionally drain it
    Pause {
        /// Name or ID
        name: String,
        /// Move the node's groups to other nodes
        #[arg(long)]
        drain: bool,
        /// Also move locked groups. If no other node can run a group, the group is moved and left
        /// offline
        #[arg(long, visible_alias = "force-drain", requires = "drain")]
        force: bool,
        /// The node to move the groups to
        #[arg(long, value_name = "NODE", requires = "drain")]
        target: Option<String>,
    },
    /// Pause a node and move its groups to other nodes, like `pause --drain`
    Drain {
        /// Name or ID
        name: String,
        /// Also move locked groups. If no other node can run a group, the group is moved and left
        /// offline
        #[arg(long)]
        force: bool,
        /// The node to move the groups to
        #[arg(long, value_name = "NODE")]
        target: Option<String>,
    },
    /// Resume a paused node
    Resume {
        /// Name or ID
        name: String,
        /// Whether to fail back the groups that were moved when the node was drained
        #[arg(long, value_enum, default_value_t = FailbackMode::NoFailback)]
        failback: FailbackMode,
    },
    /// Start the Cluster service on a node. Outside a lab, run this command on one of the cluster's
    /// machines
    Start(StartNode),
    /// Stop the Cluster service on a node gracefully
    Stop(Named),
    /// Evict a node from the cluster. If you add the node again, the cluster treats it as a new
    /// node
    Evict(Named),
}

/// `cluster node start`, with the switches of Start-ClusterNode.
#[derive(Args, Debug, Clone, Default, PartialEq, Eq)]
pub struct StartNode {
    /// Name or ID
    pub name: String,
    /// Start without quorum and make this node's configuration authoritative (-FQ)
    #[arg(long, visible_alias = "fix-quorum", conflicts_with = "prevent_quorum")]
    pub force_quorum: bool,
    /// Allow the node to join a running cluster, but prevent it from forming a cluster (-PQ)
    #[arg(long)]
    pub prevent_quorum: bool,
    /// Clear the node's quarantine first (-CQ)
    #[arg(long)]
    pub clear_quarantine: bool,
    /// The node folder
    #[command(flatten)]
    pub folder: Folder,
}

/// Where a node keeps everything.
#[derive(Args, Debug, Clone, Default, PartialEq, Eq)]
pub struct Folder {
    /// The node folder. For the root user, the default is /var/lib/wolfden/node. For other users,
    /// the default is in the user's state folder
    #[arg(long, value_name = "FOLDER")]
    pub dir: Option<PathBuf>,
}
