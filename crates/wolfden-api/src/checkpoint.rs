//! Where registry checkpoints live in the cluster registry (reference 06.7):
//! `Checkpoints\<resource>` has one key each, holding the name and content of a key in the node's
//! local registry. The engine adds and deletes them; the monitor that hosts the resource saves and
//! restores the content.

/// The value holding the key's name.
pub const KEY_VALUE: &str = "Key";
/// The value with its content, as `.reg` text.
pub const CONTENT_VALUE: &str = "Content";

/// The path of a resource's checkpoints, given its id as text.
#[must_use]
pub fn path(resource: &str) -> String {
    format!("Checkpoints\\{resource}")
}
