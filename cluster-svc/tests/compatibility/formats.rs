//! Log, store and wire formats, compared with every released functional level.
//!
//! The encoding is positional, so a level's formats are frozen: a variant keeps its index and fields, a struct its
//! fields. Additions are appended to an enum and belong to a new level. UPDATE_EXPECT=1 records the formats of a new
//! level, and never replaces a record.

use std::path::PathBuf;

use cluster_api::call::{Cause, Decline, MonitorKey, Shortage, Status};
use cluster_api::object::Object;
use cluster_api::{
    DrainMode, Failback, GroupRef, Level, NetworkRef, NodeRef, Operation, ProviderChange, Refusal, ResourceRef,
    TypeRef, Witness,
};
use cluster_engine::quorum::Model;
use cluster_engine::replica::{EntryBody, MessageKind, StoredState, VoterChange, Write};
use cluster_engine::state::{
    ClusterState, Command, CommandOutput, DrainStatus, FunctionalLevel, Group, ImportOutcome, LEVELS, LogBatch,
    MoveKind, Node, NodeCommand, NodeState, Quorum, Resource, ResourceState, ResourceType, ShutdownState,
};
use cluster_engine::{
    ArbitrationStep, Change, Component, DeviceRecord, Notice, PeerBody, PeerMessage, ProcessState, Reach, Subject,
};
use cluster_node::net::start_request::{StartMode, StartOutcome};
use cluster_node::net::wire::{Frame, HandshakeRequest, HandshakeResponse};
use serde::{Deserialize, Deserializer};
use serde_reflection::{ContainerFormat, Registry, Samples, Tracer, TracerConfig};

/// Traces the serde formats of these types. Nested enums must be listed too, so that every variant is traced.
macro_rules! traced {
    ($($name:ty),* $(,)?) => {{
        let (mut tracer, samples) = (Tracer::new(TracerConfig::default()), Samples::new());
        $(tracer.trace_type::<$name>(&samples).unwrap_or_else(|error| panic!("{}: {error}", stringify!($name)));)*
        tracer.registry().expect("every type is known completely")
    }};
}

/// Reads a [`ClusterState`] without deriving its indexes, for which the tracer's made-up values would not do.
struct StoredClusterState;

impl<'de> Deserialize<'de> for StoredClusterState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<StoredClusterState, D::Error> {
        ClusterState::deserialize(deserializer).map(|_| StoredClusterState)
    }
}

fn current_formats() -> Vec<String> {
    let formats = traced![
        Decline,
        Shortage,
        Cause,
        Status,
        ImportOutcome,
        cluster_api::rpc::Kind,
        cluster_engine::state::ImportItem,
        VoterChange,
        Model,
        Witness,
        EntryBody,
        MessageKind,
        DrainStatus,
        MoveKind,
        NodeState,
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
        cluster_api::registry::Command,
        Operation,
        cluster_engine::state::JoinClaim,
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
        // Between services, around the messages of their engines.
        StartMode,
        StartOutcome,
        HandshakeRequest,
        HandshakeResponse,
        MonitorKey,
        Reach,
        Frame,
    ];
    format_lines(&formats)
}

/// A line for each struct and each variant.
fn format_lines(registry: &Registry) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, format) in registry {
        match format {
            ContainerFormat::Enum(variants) => {
                lines.extend(variants.iter().map(|(index, v)| format!("{name} {index} {}: {:?}", v.name, v.value)));
            }
            other => lines.push(format!("{name}: {other:?}")),
        }
    }
    lines
}

/// Bytes and a sequence of `u8` have the same encoding.
fn normalize(line: &str) -> String {
    line.replace("Seq(U8)", "Bytes")
}

fn level_file(level: FunctionalLevel) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/fixtures/formats-level-{level}.txt"))
}

#[test]
fn formats_of_released_levels_are_unchanged() {
    let current = current_formats();
    if std::env::var_os("UPDATE_EXPECT").is_some() && !level_file(FunctionalLevel::SUPPORTED).exists() {
        std::fs::write(level_file(FunctionalLevel::SUPPORTED), current.join("\n") + "\n").expect("written");
    }
    for release in LEVELS {
        let path = level_file(release.level);
        let recorded = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let recorded: Vec<&str> = recorded.lines().collect();
        let is_same = |new: &String, line: &str| normalize(new) == normalize(line);
        let missing: Vec<&&str> =
            recorded.iter().filter(|line| !current.iter().any(|new| is_same(new, line))).collect();
        assert!(missing.is_empty(), "level {} had these, and they must stay:\n{missing:#?}", release.level);
        let count = |prefix: &str| recorded.iter().filter(|line| line.starts_with(prefix)).count();
        let in_levels = (release.operations as usize, release.node_commands as usize);
        assert_eq!((count("Operation "), count("NodeCommand ")), in_levels, "level {} in LEVELS", release.level);
        if release.level == FunctionalLevel::SUPPORTED {
            let new: Vec<&String> =
                current.iter().filter(|new| !recorded.iter().any(|line| is_same(new, line))).collect();
            assert!(new.is_empty(), "these are new, and need a new level in LEVELS:\n{new:#?}");
        }
    }
}
