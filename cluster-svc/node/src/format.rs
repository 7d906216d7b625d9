//! The version of everything that nodes store and send to each other.
//!
//! Until Wolfden 1.0, a program reads only its own format. Even if the layout is unchanged, another
//! release may apply the same log entry differently, so every release has a new version
//! (CONTRIBUTING.md, "Format versions").

/// Written to the identity file, the journal and a cloud witness's blobs, and sent at the start of
/// each connection.
pub const VERSION: u32 = 19;

/// A store or a peer has another format. The message continues a sentence that begins with its
/// name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "belongs to another version of Wolfden (format {found}; this program uses format {VERSION}). \
     To keep the cluster's configuration, run `cluster export FILE` with that version. Then create \
     a cluster in new folders with this version, and run `cluster apply FILE`"
)]
pub struct OtherFormat {
    pub found: u32,
}

/// Accepts only [`VERSION`].
pub(crate) fn check(found: u32) -> Result<(), OtherFormat> {
    if found == VERSION { Ok(()) } else { Err(OtherFormat { found }) }
}
