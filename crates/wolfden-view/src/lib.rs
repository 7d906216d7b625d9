//! External views: what JSON clients and users see of the cluster.
//!
//! Fields are named after the real properties. Every view is built from a [`ViewContext`], so one
//! read of the state gives a consistent picture. The `cluster` command parses responses with the
//! same types. Pure: the Cluster service, the command line and a simulator show a cluster
//! identically.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

/// Implements `Display` for enums without fields, with the spelling that they have in JSON.
macro_rules! display_as_json {
    ($($name:ty),*) => {$(
        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                serde::Serialize::serialize(self, f)
            }
        }
    )*};
}

mod accepted_change;
pub mod active_faults;
pub mod admin_command;
mod cluster;
mod configuration;
mod context;
mod credentials;
mod disk;
mod group;
mod group_sets;
pub mod lab;
pub mod lab_client;
mod library;
pub mod lookup;
mod node;
mod notices;
pub mod operational_log;
mod quorum;
mod quorum_change;
mod refusal;
mod registry;
pub mod request;
mod resource;
pub mod role;
mod role_address;
#[cfg(feature = "schema")]
pub mod schemas;
pub mod simulation;
pub mod states;
pub mod trace;
pub mod url;
pub mod values;
pub mod wait;
pub mod witness_procedure;

pub use self::accepted_change::{Accepted, ChangeTarget, ImportRowView, ImportView};
pub use self::cluster::{ClusterView, InterfaceView, NameView, NetworkView, network_state};
pub use self::configuration::{
    ConfigurationView, DifferenceView, ProblemSubject, ProblemView, Sign, WantedQuorum,
};
pub use self::context::{LocalStatus, NodeInfo, NodeProcesses, ViewContext};
pub use self::credentials::{DashboardLink, RotationView};
pub use self::disk::{DiskView, FileSystem, SharedVolumeView, VolumeNodeView};
pub use self::group::{CandidateView, GroupView, MovingView, PlacementView};
pub use self::group_sets::{RuleTypeView, RuleView, SetView};
pub use self::library::{ControlResult, FindingKind, FindingView, LibraryView, VersionsView};
pub use self::node::NodeView;
pub use self::notices::{
    ChangeValue, ChangeView, Cursor, NoticeView, ParameterView, Snapshot, SubjectKind, SubjectView,
    level_name, parse_level,
};
pub use self::quorum::{
    QuorumView, VoterView, WitnessProblemView, WitnessView, why_node_has_no_vote,
    why_witness_has_no_vote,
};
pub use self::refusal::{Outcome, RefusalBody, RefusalView, code_name};
pub use self::registry::{
    ChoiceView, KeyView, PropertyView, RegistryValue, properties, property_value,
};
pub use self::resource::{ResourceView, TypeImplementation, TypeView};
pub use self::role_address::RoleAddress;
pub use self::values::rfc3339;
