//! Every difference between a released layout and today's that names alone do not settle.
//!
//! A field is named `Type.field` or `Type::Variant.field`. A reader refuses what is not listed
//! here, and the tests of this crate try every field and variant of every released layout.

use serde::Serialize;
use wolfden_api::{Guid, Millis, Witness};
use wolfden_engine::Lineage;
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::{
    ClusterState, GroupState, Origin, RemovalCause, ResourceState, WitnessLocation,
};

use crate::Format;
use crate::transcode::Fields;

/// Fields that today's types do not need.
pub(crate) const DROPPED_FIELDS: &[&str] = &[
    // The levels of rolling upgrades. No release has had more than one level.
    "ClusterState.level",
    "Node.supported_level",
    "Operation::UpdateLevel.perform",
    // It has become `Removal.cause`.
    "Removal.is_pruned",
];

/// Variants that are left out, together with the item of the nearest list that contains them.
pub(crate) const DROPPED_VARIANTS: &[&str] = &[
    "NodeCommand::SetSupportedLevel",
    // It carries a state in the earlier format. The new upgrade agrees on a state anyway.
    "NodeCommand::Upgrade",
];

/// A list of bytes, each item of which is an encoded value of this type.
pub(crate) fn type_of_encoded_items(field: &str) -> Option<&'static str> {
    (field == "RecentNotices.notices").then_some("Notice")
}

/// The encoded value of a field that an earlier release lacks. `old` has the fields that it stored.
pub(crate) fn added_field(field: &str, old: &Fields<'_>) -> Option<Vec<u8>> {
    Some(match field {
        "Cause::Explained.event"
        | "ClusterState.upgrade"
        | "Node.join_request"
        | "Node.removal_cause"
        | "Notice.node"
        | "Resource.early_failure"
        | "Resource.registered_name"
        | "Status::Arbitrated.explanation" => encode(None::<()>),
        "Group.is_unsharing"
        | "Notice.is_defence"
        | "Resource.is_restart_requested"
        | "WitnessLocation.lacks_resource_folder" => encode(false),
        "Node.has_disk_connectivity" => encode(true),
        "Capacity.balances_since" | "Group.requested_at" | "Node.admitted_at" => encode(0_u64),
        "Group.origin" | "Node.origin" | "Resource.origin" => encode(Origin::default()),
        "NodeCommand::NodeFenced.isolation_delay" => encode(Millis(0)),
        "Group.state_sequence" | "Resource.state_sequence" => encode(0_u32),
        "Group.counted_state" => encode(GroupState::Offline),
        "Resource.counted_state" => encode(ResourceState::Offline),
        // No voter has this id.
        "DeviceRecord.voter" | "Quorum.first_voter" | "Quorum.forcing_voter" => encode(VoterId(0)),
        "Vote.owner" => encode((Guid(0), Lineage::default())),
        "Removal.cause" if old.get("is_pruned")? == encode(true) => encode(RemovalCause::Pruned),
        "Removal.cause" => encode(RemovalCause::default()),
        // `complete_state` reads it from the registry.
        "WitnessState.location" => encode(WitnessLocation::default()),
        _ => return None,
    })
}

/// Fills in what only the whole state can tell.
pub(crate) fn complete_state(state: &mut ClusterState, format: Format) {
    let class = state.quorum_resource().map(|resource| resource.config.class);
    let Some(witness) = &mut state.quorum.witness else { return };

    if format.number < 9 && class.and_then(|class| class.witness()) == Some(Witness::Cloud) {
        witness.kind = Witness::Cloud;
    }
    if format.number < 19 {
        witness.location = WitnessLocation::read(&state.hive, witness.resource);
        witness.location.lacks_resource_folder = format.number < 12;
    }
}

fn encode(value: impl Serialize) -> Vec<u8> {
    postcard::to_vec(&value).expect("a vector takes any data")
}
