//! The `.reg` text format of Windows' registry editor: hive export and import.
//!
//! An export starts with `Windows Registry Editor Version 5.00` and writes each key as
//! `[HKEY_LOCAL_MACHINE\Cluster\...]` with its values below: text in quotes, `dword:` and eight
//! digits, and `hex(n):` with the type number and bytes for everything else. Text that quotes
//! cannot carry (control characters, missing NULs, broken UTF-16) is written as `hex(1):`, so that
//! an import restores the same bytes. The format has no last-write times.
//!
//! An import also accepts hand-written syntax: comments, `-` to delete, long lines continued with
//! `\`. It turns a text into a [`wolfden_api::registry::Batch`]; nothing changes until that is
//! applied.

mod error;
mod export;
mod import;

pub use error::{RegTextError, RegTextErrorKind};
pub use export::export;
pub use import::import;

/// First line of the format.
const HEADER: &str = "Windows Registry Editor Version 5.00";

/// The names of the root of the cluster registry; the first is the one written.
const ROOTS: [&str; 2] = ["HKEY_LOCAL_MACHINE\\Cluster", "HKLM\\Cluster"];

/// Encodes `.reg` text for the Windows registry editor: UTF-16, little endian, with a byte order
/// mark.
pub fn encode(text: &str) -> Vec<u8> {
    std::iter::once(0xFEFF).chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()
}
