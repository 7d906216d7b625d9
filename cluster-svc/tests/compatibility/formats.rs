//! The layouts of what is stored and sent, compared with the files from which their digests are
//! computed. After changing a type, run these tests with UPDATE_EXPECT=1 to record them again.

use std::path::PathBuf;

use clusres::storage::cloud_reservation::ReservationVersion;
use serde::{Deserialize, Deserializer};
use serde_reflection::{ContainerFormat, Registry, Samples, Tracer, TracerConfig};
use wolfden_api::call::{Cause, Decline, MonitorKey, Shortage, Status};
use wolfden_api::object::Object;
use wolfden_api::{
    DrainMode, Failback, GroupRef, Level, NetworkRef, NodeRef, Operation, ProviderChange, Refusal,
    ResourceRef, TypeRef, WindowsVersion, Witness, rpc,
};
use wolfden_engine::quorum::Model;
use wolfden_engine::replica::{EntryBody, MessageKind, StoredState, VoterChange, VoterId, Write};
use wolfden_engine::state::{
    ClusterState, Command, CommandOutput, DrainStatus, Group, ImportOutcome, LogBatch, MoveKind,
    Node, NodeCommand, NodeState, Quorum, Resource, ResourceState, ResourceType, ShutdownState,
};
use wolfden_engine::{
    ArbitrationStep, Change, Component, DeviceRecord, Notice, PeerBody, PeerMessage, ProcessState,
    Reach, Subject,
};
use wolfden_format::{CURRENT, RELEASES};
use wolfden_node::CloudVote;
use wolfden_node::net::start_request::{StartMode, StartOutcome};
use wolfden_node::net::wire::{Frame, HandshakeRequest, HandshakeResponse};
use wolfden_node::store::StoreFile;

/// Traces the serde formats of these types. Nested enums must be listed too, so that every variant
/// is traced.
macro_rules! traced {
    ($($name:ty),* $(,)?) => {{
        let (mut tracer, samples) = (Tracer::new(TracerConfig::default()), Samples::new());
        $(tracer.trace_type::<$name>(&samples).unwrap_or_else(|error| panic!("{}: {error}", stringify!($name)));)*
        tracer.registry().expect("every type is known completely")
    }};
}

/// Reads a [`ClusterState`] without deriving its indexes, for which the tracer's made-up values
/// would not do.
struct StoredClusterState;

impl<'de> Deserialize<'de> for StoredClusterState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<StoredClusterState, D::Error> {
        ClusterState::deserialize(deserializer).map(|_| StoredClusterState)
    }
}

fn node_layout() -> Registry {
    traced![
        Decline,
        Shortage,
        wolfden_engine::state::HeartbeatSpan,
        wolfden_engine::state::RemovalCause,
        Cause,
        Status,
        ImportOutcome,
        wolfden_api::rpc::Kind,
        wolfden_engine::state::ImportItem,
        VoterChange,
        wolfden_engine::VoteObstacle,
        wolfden_engine::VoteDecision,
        wolfden_engine::state::Trigger,
        Model,
        Witness,
        EntryBody,
        MessageKind,
        DrainStatus,
        MoveKind,
        NodeState,
        wolfden_engine::state::GroupState,
        ResourceState,
        CommandOutput,
        DrainMode,
        Failback,
        Object,
        ProviderChange,
        NodeRef,
        GroupRef,
        ResourceRef,
        NetworkRef,
        TypeRef,
        wolfden_api::registry::Command,
        Operation,
        wolfden_engine::state::JoinClaim,
        NodeCommand,
        Command,
        PeerBody,
        LogBatch,
        PeerMessage,
        StoredState,
        Write,
        Node,
        Group,
        Resource,
        ResourceType,
        Quorum,
        ShutdownState,
        Result<CommandOutput, Refusal>,
        StoredClusterState,
        // The state holds its recent notices as bytes.
        Level,
        Component,
        Subject,
        ArbitrationStep,
        ProcessState,
        Change,
        Notice,
        // On a witness.
        DeviceRecord,
        CloudVote,
        ReservationVersion,
        // Between services, around the messages of their engines.
        StartMode,
        StartOutcome,
        HandshakeRequest,
        HandshakeResponse,
        MonitorKey,
        Reach,
        Frame,
    ]
}

/// Requests and responses are traced apart, because each has a type called `Object`.
fn clusapi_layouts() -> [Registry; 2] {
    let requests = traced![
        rpc::Kind,
        rpc::Relation,
        rpc::CryptAction,
        Witness,
        DrainMode,
        Failback,
        Object,
        ProviderChange,
        NodeRef,
        GroupRef,
        ResourceRef,
        NetworkRef,
        TypeRef,
        wolfden_api::registry::Command,
        Operation,
        rpc::Request,
    ];
    [
        requests,
        traced![rpc::Kind, WindowsVersion, Result<Option<rpc::RegValue>, u32>, rpc::Response],
    ]
}

/// JSON with a line for each struct and each variant.
fn to_json(layout: &Registry) -> String {
    let mut types = Vec::new();
    for (name, format) in layout {
        if let ContainerFormat::Enum(variants) = format {
            let line = |(index, variant)| {
                format!("  \"{index}\":{}", serde_json::to_string(variant).expect("JSON"))
            };
            let lines: Vec<String> = variants.iter().map(line).collect();
            types.push(format!("\"{name}\":{{\"ENUM\":{{\n{}}}}}", lines.join(",\n")));
        } else {
            types.push(format!("\"{name}\":{}", serde_json::to_string(format).expect("JSON")));
        }
    }
    format!("{{\n{}\n}}\n", types.join(",\n"))
}

fn check_recorded(current: &str, file: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../crates").join(file);
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return std::fs::write(path, current).expect("the file can be written");
    }
    let recorded = std::fs::read_to_string(&path).expect("the file is readable");
    let difference = recorded.lines().zip(current.lines()).find(|(old, new)| old != new);
    assert!(recorded == current, "record {file} with UPDATE_EXPECT=1: {difference:#?}");
}

#[test]
fn recorded_layout_is_that_of_the_types() {
    check_recorded(&to_json(&node_layout()), "wolfden-format/layouts/current.json");
}

#[test]
fn mark_of_clusapi_comes_from_its_types() {
    let [requests, responses] = clusapi_layouts().map(|layout| to_json(&layout));
    check_recorded(&format!("[{requests},{responses}]\n"), "wolfden-api/src/rpc/layout.json");
}

#[test]
fn each_release_has_a_recorded_format_of_its_own() {
    let last = RELEASES.last().expect("a release");
    assert_eq!(last.version, env!("CARGO_PKG_VERSION"), "add this release to RELEASES");
    assert!(RELEASES.is_sorted_by(|earlier, later| earlier.format.number < later.format.number));
    assert!(
        CURRENT == last.format || CURRENT.number == last.format.number + 1,
        "the first change of the layout after a release raises the number of CURRENT by one"
    );
}

/// No layout describes the header and the frames, and the journals of all releases have these.
#[test]
fn journal_keeps_its_framing() {
    let folder = tempfile::tempdir().expect("temp dir");
    StoreFile::create(folder.path(), VoterId(1), &StoredState::default())
        .expect("the store can be created");
    let bytes = std::fs::read(folder.path().join("journal")).expect("the file is readable");

    let header = bytes[..64].strip_prefix(format!("wolfden journal {CURRENT}\n").as_bytes());
    assert_eq!(
        hex::encode(header.expect("its first line")).trim_end_matches("00"),
        "0201012813c52f"
    );
    assert_eq!(
        hex::encode(&bytes[64..]).trim_end_matches("00"),
        "0f000000db080fc404020000000000010004"
    );
}
