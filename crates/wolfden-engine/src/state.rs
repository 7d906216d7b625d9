//! The replicated state machine: what the nodes agree on.
//!
//! `ClusterState::apply` takes one entry of the replicated log and produces the next state, the
//! same on every node. All policy lives here: restart, failover, placement, failback, drain.
//!
//! | module | what it holds |
//! |---|---|
//! | `command`, `apply`, `execute`, `effects` | commands, how an entry is applied, and which rule carries out each command |
//! | `model` | nodes, groups, resources, dependency expressions, derived indexes |
//! | `properties` | common properties: the table, typed configuration, computed values, setting them |
//! | `admin` | administrative commands: forming, configuring, operating, copying, importing |
//! | `rules` | what a valid configuration is; every change is checked against it |
//! | `shared_volumes` | Cluster Shared Volumes: conversion, coordinators, and the state on each node |
//! | `policy` | start order, restart, failover, failback, placement, affinity, capacity, drain, locks |
//! | `nodes` | membership, eviction, quarantine, isolation, cluster start and stop, networks, quorum |
//! | `timers` | the deadlines in the state |
//! | `deltas` | what a command changed, for notifications |
//! | `recent_notices` | the latest notices, replicated with the state |
//! | `time_correction` | correcting cluster time |
//! | `origin` | what began each move, start and failure |
//! | `codec` | how the state and log entries are serialized |
//! | `replay` | rebuilding the state from a store |
//! | `upgrade` | agreeing on one state after the stores of an earlier release were converted |
//! | `panic_containment` | a command that panics is refused |
//! | `consistency_check` | consistency checks of a whole state |
//!
//! A call to a resource is part of the state: `ResourceState::OnlineCallIssued` with generation 7
//! means that the owner's engine must make call 7 and report its outcome. If a message is lost, the
//! instruction is still in the state.

mod admin;
pub(crate) mod apply;
mod codec;
mod command;
mod consistency_check;
mod deltas;
mod effects;
mod execute;
pub mod model;
pub(crate) mod nodes;
mod origin;
mod panic_containment;
pub mod policy;
pub mod properties;
mod recent_notices;
mod replay;
pub mod rules;
mod shared_volumes;
mod time_correction;
mod timers;
mod upgrade;

pub use admin::copy_cluster::{ClusterCopy, READ_ONLY_TOKENS_KEY};
pub use admin::core_group::{CoreSpec, NAME_RESOURCE};
pub use admin::form_cluster::{FormLayout, FormSpec, FormType};
pub use admin::import::{ImportItem, ImportOutcome, ImportReport, ImportRow, OWNER_VALUE};
pub use apply::Applied;
pub use command::{Command, CommandOutput, LogBatch, NodeCommand, Proposal, Removal, RemovalCause};
pub use consistency_check::{CachedItem, Inconsistency};
pub use deltas::{Delta, Update};
pub use model::cluster_state::{
    ClusterState, DrainCheck, DrainStatus, Group, Move, MoveKind, Node, NodeState, RegisteredName,
    Resource, ResourceState, ResourceType, TypeNotification,
};
pub use model::group_state::GroupState;
pub use model::object_lookup::kind_label_and_code;
pub use nodes::cluster_shutdown::ShutdownState;
pub use nodes::heartbeat_settings::{HeartbeatSettings, HeartbeatSpan};
pub use nodes::network::{
    FIRST_NETWORK, Interface, NETWORK_PRIORITY, Network, NetworkSpec, ParseSubnetError, Route,
    Subnet,
};
pub use nodes::network_health::{InterfaceState, LostLink, NetworkState};
pub use nodes::quorum::{Quorum, WitnessHost, WitnessState};
pub use nodes::replacement::{JoinClaim, WAIT_SECONDS_FACT};
pub use nodes::witness_location::WitnessLocation;
pub use origin::{Origin, Trigger};
pub use policy::affinity::RULE_TYPES;
pub use policy::fault_domains::{parse_fault_domain, preferred_site_warning};
pub use policy::group_start_order::ProviderWait;
pub use policy::required_network::STRICT_SUBNETS;
pub use properties::typed_config::{
    ClusterConfig, GroupConfig, NodeConfig, ResourceConfig, TypeConfig,
};
pub use recent_notices::RecentNotices;
pub use replay::Replay;
pub use rules::check_name;
pub use shared_volumes::{REDIRECTED_ACCESS, SharedVolume, VolumeState};
pub(crate) use timers::Timers;
pub use upgrade::{Upgrade, UpgradePart};

/// Size limits of a cluster.
pub mod limits {
    /// Nodes of a cluster (reference 08.2: ids "1".."64").
    pub const NODES: usize = 64;
    /// Networks that are created for the nodes' addresses.
    pub const NETWORKS: u32 = 8;
    /// Networks in the description of a new cluster.
    pub const DESCRIBED_NETWORKS: u32 = 256;
    /// Resources of a cluster.
    pub const RESOURCES: usize = 16_384;
    /// Groups of a cluster.
    pub const GROUPS: usize = 8192;
    /// Characters of a display name.
    pub const NAME_CHARS: usize = 260;
    /// Levels of a dependency tree (reference 03.1).
    pub const DEPENDENCY_LEVELS: usize = 100;
    /// The most failures recorded per resource. A RestartThreshold this high is never exceeded.
    pub const FAILURE_HISTORY: usize = 1024;
    /// The tolerated skew between nodes; a clock further off is wrong.
    pub const MAX_CLOCK_SKEW: wolfden_api::Millis = wolfden_api::Millis(60_000);
}
