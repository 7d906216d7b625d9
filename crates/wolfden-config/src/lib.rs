//! A whole configuration as a document: exported from a cluster, compared with one or applied to
//! one. `wolfden-import` makes a document from the files of a real cluster.
//!
//! | module | purpose |
//! |---|---|
//! | `document` | the types: objects by name, with common and private properties |
//! | `serialization` | TOML and JSON |
//! | `json_schema` | the test that generates the JSON Schema for editors |
//! | `from_registry` | a cluster registry as a document: [`export`] |
//! | `references` | placeholders such as `[[disk NAME]]` |
//! | `shorten` | leaves out what a reader would assume anyway |
//! | `secrets` | the values that an export omits |
//! | `validation` | standalone validation |
//! | `unknown_names` | names that neither the document nor the cluster defines |
//! | `defaults` | what a new cluster and a new object are given |
//! | `problem_lines` | the line of a file that a problem concerns |
//! | `plan` | the commands that make a cluster match a document: [`plan()`], [`difference`] |
//! | `role` | the commands that make one group and its resources match a draft of the dashboard's editor |
//! | `new_cluster` | a new cluster from a document, for a lab or a simulator: [`NewCluster`] |
//! | `addresses` | the subnets of a new cluster, and the addresses of its nodes |
//!
//! Pure: no files, clock or randomness. The service, the command line and the web page all use it.
//!
//! Deliberately absent: registry keys that belong to no object (`cluster registry export` has
//! them), and run-time state other than the groups' owners and the paused nodes.

#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod addresses;
mod defaults;
mod document;
mod findings;
mod from_registry;
#[cfg(test)]
mod json_schema;
mod name_references;
mod new_cluster;
pub mod plan;
mod problem_lines;
mod references;
pub mod role;
mod scratch_cluster;
mod secrets;
mod serialization;
mod setting;
mod shorten;
mod unknown_names;
mod validation;

use wolfden_api::Guid;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::common;

pub use addresses::loopback_subnet;
pub use document::{
    AcceptedFinding, AffinityRule, Checkpoint, ClientCommand, Cluster, Document, Group, GroupSet,
    Lab, Network, Node, Quorum, Resource, ResourceType, SiteLink,
};
pub use findings::{Finding, Findings, Treatment, join_names};
pub use from_registry::{export, hive_to_document};
pub use name_references::subkeys;
pub use new_cluster::{CreationStep, DEFAULT_CLUSTER_NAME, NewCluster, build_cluster};
pub use plan::{DiffAction, Difference, Part, Plan, Subject, difference, plan};
pub use references::Reference;
pub use secrets::{OMITTED, SettingsAt, secrecy_of_value};
pub use serialization::{Format, MAX_DOCUMENT_BYTES, ParseError};
pub use setting::{Setting, SettingError, Settings};
pub use validation::{Problem, ProviderNames, parse_expression};
pub use wolfden_view::ProblemSubject;

/// A placeholder for the library of a resource type: the cluster's own library is used if it has
/// the type; otherwise resources of the type are simulated.
pub const SIMULATED: &str = "simulated.dll";

/// The CLUSGROUP_TYPE of the groups that every cluster has once: ClusGroupTypeCoreCluster and
/// ClusGroupTypeAvailableStorage.
pub const CORE_GROUP_TYPES: [u32; 2] = [1, 2];
/// The names that those groups have in a new cluster.
pub const CORE_GROUP_NAMES: [&str; 2] = ["Cluster Group", "Available Storage"];
/// The CLUSGROUP_TYPE of an ordinary group, which a document omits.
pub(crate) const ORDINARY_GROUP: u32 = 9999;

/// Common properties whose value is a node id. A document has the node's name instead.
pub const NODE_ID_PROPERTIES: [&str; 2] =
    [common::group::DEFAULT_OWNER, common::cluster::LOWER_QUORUM_PRIORITY_NODE_ID];

/// A deterministic id for a new object, hashed from its kind, its name and `salt`. With the log
/// index as salt, a later object of the same name gets another id.
pub fn derive_id(kind: Kind, name: &str, salt: u64) -> Guid {
    // FNV-1a, 128 bits.
    const OFFSET_BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
    let text = format!("{kind:?}\0{salt}\0{}", wolfden_api::names::fold(name));
    Guid(
        text.bytes().fold(OFFSET_BASIS, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(PRIME)),
    )
}
