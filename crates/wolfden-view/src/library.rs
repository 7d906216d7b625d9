//! Resource libraries: their loaded versions, their rule violations, and their answers to control
//! codes.

use serde::{Deserialize, Serialize};
use wolfden_api::EntryPointKind;

/// The library version that a resource uses on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct LibraryView {
    /// The node.
    pub node: String,
    /// The resource.
    pub resource: String,
    /// Its type.
    pub resource_type: String,
    /// The resource runs on that node; else the library is loaded but idle.
    pub in_use: bool,
    /// When this version's file was written.
    pub written: String,
    /// Hash that identifies the version.
    pub digest: String,
    /// Whether this version matches the file on disk; null if unknown.
    pub newest: Option<bool>,
}

/// Versions of resource libraries.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct VersionsView {
    /// One per resource and node, except for built-in types.
    pub libraries: Vec<LibraryView>,
    /// Nodes that did not answer.
    pub silent: Vec<String>,
}

/// A rule violation by a resource library, with its count.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct FindingView {
    /// The node on which it happened.
    pub node: String,
    pub kind: FindingKind,
    /// The library.
    pub dll_name: String,
    /// The resource type; empty if unknown.
    pub resource_type: String,
    /// The resource name, if known.
    pub resource: Option<String>,
    /// The entry point in which it happened.
    #[cfg_attr(feature = "schema", schema(value_type = Option<crate::schemas::EntryPoint>))]
    pub entry_point: Option<EntryPointKind>,
    /// `entry point`, `worker` or `other thread`.
    pub thread: String,
    /// The function or control code that was called; empty for the other kinds.
    pub call: String,
    /// What is wrong, and what to do.
    pub text: String,
    /// The type's CallGuard setting; empty for the other kinds.
    pub call_guard: String,
    /// How often.
    pub count: u64,
    /// First seen.
    pub first: String,
    /// Last seen.
    pub last: String,
}

/// The kind of violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum FindingKind {
    /// A call that the reference forbids where it was made (01.9).
    ForbiddenCall,
    /// An entry point took longer than 300 ms (01.3).
    SlowCall,
    /// An entry point did not return within DeadlockTimeout (01.7).
    Deadlock,
    /// The monitor process ended while it was in this entry point.
    Crash,
}

display_as_json!(FindingKind);

/// Result of a control call.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ControlResult {
    /// The Win32 code; 0 is success.
    pub code: u32,
    /// The symbolic name of the code.
    pub name: String,
    /// Base64.
    pub output: String,
    /// Why the resource's library refused, if it said so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}
