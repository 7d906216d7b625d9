//! Log, store and wire formats, compared with every released functional level.
//!
//! The encoding is positional, so a level's formats are frozen: a variant keeps its index and fields, a struct its
//! fields. Additions are appended to an enum and belong to a new level. UPDATE_EXPECT=1 rewrites the newest level's
//! formats until it is released.

use std::path::PathBuf;

use cluster_engine::call::{Cause, Status};
use cluster_engine::quorum::{Model, Witness};
use cluster_engine::replica::{EntryBody, MessageKind, Stored, VoterChange, Write};
use cluster_engine::state::functional_level::LEVELS;
use cluster_engine::state::{
    Answer, Command, DrainStatus, Failback, Fate, FunctionalLevel, Group, LogBatch, MoveKind, Node, NodeState, Object,
    Providers, Quorum, Resource, ResourceState, ResourceType, Whole,
};
use cluster_engine::{PeerBody, PeerMessage};
use serde_reflection::{ContainerFormat, Registry, Samples, Tracer, TracerConfig};

/// All types that are written down or sent, each with what it consists of. Enums stand by themselves as well, so that every variant is
/// seen.
macro_rules! traced {
    ($($name:ty),* $(,)?) => {{
        let (mut tracer, samples) = (Tracer::new(TracerConfig::default()), Samples::new());
        $(tracer.trace_type::<$name>(&samples).unwrap_or_else(|error| panic!("{}: {error}", stringify!($name)));)*
        tracer.registry().expect("every type is known completely")
    }};
}

fn present() -> Vec<String> {
    let engine = traced![
        Cause,
        Status,
        Fate,
        VoterChange,
        Model,
        Witness,
        EntryBody,
        MessageKind,
        DrainStatus,
        MoveKind,
        NodeState,
        ResourceState,
        Answer,
        Failback,
        Object,
        Providers,
        Command,
        PeerBody,
        LogBatch,
        PeerMessage,
        Stored,
        Write,
        Node,
        Group,
        Resource,
        ResourceType,
        Quorum,
        Whole,
    ];
    // It has a Command of its own.
    let batch = traced![clusreg::Command, clusreg::Batch];
    let batch = lines(&batch).into_iter().map(|line| format!("clusreg {line}"));
    lines(&engine).into_iter().chain(batch).collect()
}

/// A line for each struct and each variant.
fn lines(registry: &Registry) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, format) in registry {
        match format {
            ContainerFormat::Enum(variants) => {
                lines.extend(variants.iter().map(|(place, v)| format!("{name} {place} {}: {:?}", v.name, v.value)));
            }
            other => lines.push(format!("{name}: {other:?}")),
        }
    }
    lines
}

/// Bytes and a list of bytes are written alike.
fn as_written(line: &str) -> String {
    line.replace("Seq(U8)", "Bytes")
}

fn file(level: FunctionalLevel) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/formats/level-{level}.txt"))
}

#[test]
fn what_a_level_has_stays_as_it_is() {
    let present = present();
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::write(file(FunctionalLevel::OWN), present.join("\n") + "\n").expect("written");
    }
    for release in LEVELS {
        let path = file(release.level);
        let kept = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let kept: Vec<&str> = kept.lines().collect();
        let has = |new: &String, line: &str| as_written(new) == as_written(line);
        let lost: Vec<&&str> = kept.iter().filter(|line| !present.iter().any(|new| has(new, line))).collect();
        assert!(lost.is_empty(), "level {} had these, and they must stay:\n{lost:#?}", release.level);
        let commands = kept.iter().filter(|line| line.starts_with("Command ")).count();
        assert_eq!(commands, release.commands as usize, "commands of level {} in LEVELS", release.level);
        if release.level == FunctionalLevel::OWN {
            let new: Vec<&String> = present.iter().filter(|new| !kept.iter().any(|line| has(new, line))).collect();
            assert!(new.is_empty(), "these are new, and need a new level in LEVELS:\n{new:#?}");
        }
    }
}
