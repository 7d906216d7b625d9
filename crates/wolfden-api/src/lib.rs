//! The vocabulary shared by all of Wolfden: cluster queries, operations and responses.
//!
//! The engine, the Cluster service and the Resource Monitor use these types, and every client
//! interface translates to and from them. Pure: no clock, socket or file, and no dependency on our
//! other crates.
//!
//! | module | what it holds |
//! |---|---|
//! | [`names`] | name comparison |
//! | [`shell`] | quoting for the commands that Wolfden prints |
//! | [`lookalikes`] | the characters that word processors and web pages put in place of ASCII |
//! | [`secrets`] | which values may be given to other people |
//! | [`codes`] | control codes and Win32 errors with their names, and control code routing |
//! | [`checkpoint`] | where registry checkpoints are stored |
//! | [`device`] | the device that a quorum-capable type arbitrates on |
//! | [`fields`] | values as text, without serde |
//! | [`link`] | latency, jitter and loss between sites |
//! | [`simulation`] | how the simulator runs a quorum-capable type |
//! | [`built_in_types`] | the class and private properties of each built-in resource type |
//! | [`call`] | resource entry points, call outcomes, failure causes |
//! | [`Operation`] | every change that a client can ask for |
//! | [`object`] | objects by id, and their keys in the cluster registry |
//! | [`registry`] | values and batches of the cluster registry |
//! | [`reservation`] | the rules by which the built-in disk and share are won and defended |
//! | [`rpc`] | client requests and responses |
//! | [`frame`] | how a message becomes bytes on a connection |
//!
//! A resource DLL needs only the modules that are not behind the feature `messages`.
#![forbid(unsafe_code)]
// A pure crate: see clippy.toml.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod checkpoint;
pub mod codes;
pub mod device;
mod entry_point_kind;
pub mod failure_event;
pub mod fields;
pub mod flags;
pub mod lookalikes;
pub mod names;
pub mod secrets;
pub mod shell;
pub mod simulation;

#[cfg(feature = "messages")]
pub mod built_in_types;
#[cfg(feature = "messages")]
pub mod built_in_values;
#[cfg(feature = "messages")]
pub mod call;
#[cfg(feature = "messages")]
pub mod frame;
#[cfg(feature = "messages")]
mod id;
#[cfg(feature = "messages")]
pub mod link;
#[cfg(feature = "messages")]
mod log_level;
#[cfg(feature = "messages")]
pub mod monitor;
#[cfg(feature = "messages")]
pub mod object;
#[cfg(feature = "messages")]
mod operation;
#[cfg(feature = "messages")]
pub mod property_text;
#[cfg(feature = "messages")]
mod refusal;
#[cfg(feature = "messages")]
pub mod registry;
#[cfg(feature = "messages")]
pub mod reservation;
#[cfg(feature = "messages")]
pub mod rpc;
#[cfg(feature = "messages")]
mod time;
#[cfg(feature = "messages")]
mod windows_version;

pub use self::entry_point_kind::EntryPointKind;
#[cfg(feature = "messages")]
pub use self::{
    id::{Guid, NodeId, ParseGuidError},
    log_level::Level,
    operation::{
        ChangeOptions, DrainMode, Failback, GroupRef, NetworkRef, NodeRef, Operation,
        ProviderChange, ResourceRef, TypeRef, Witness,
    },
    refusal::{Refusal, RequestError},
    time::{Millis, Time},
    windows_version::{ParseWindowsVersionError, WindowsVersion},
};

/// Feeds text into a digest (FNV-1a). A protocol's version is the digest of the source that defines
/// it, so programs built from different sources detect the mismatch.
#[must_use]
pub const fn digest(mut digest: u32, text: &[u8]) -> u32 {
    let mut index = 0;
    while index < text.len() {
        digest = (digest ^ text[index] as u32).wrapping_mul(0x0100_0193);
        index += 1;
    }
    digest
}

/// The initial digest.
pub const DIGEST_BASIS: u32 = 0x811c_9dc5;
