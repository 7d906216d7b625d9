//! Every limit of the cluster registry, by name.
//!
//! The hive lives in memory on every node and travels in the replicated log, so nothing in it may
//! be unbounded. Limits marked *Windows* are those of the Windows registry; the others are ours,
//! chosen well above what a real cluster holds (a large cluster's hive is a few megabytes). Lengths
//! "in characters" count UTF-16 code units, as Windows does. A change that would break a limit is
//! refused as a whole and leaves the hive as it was.

/// Longest name of one key, in characters (*Windows*: 255).
pub const MAX_KEY_NAME_CHARS: usize = 255;

/// Deepest key, counted in levels below the root. Windows allows 512; the real cluster tree needs
/// about six.
pub const MAX_KEY_DEPTH: usize = 64;

/// Longest path of a key relative to the root, in characters, separators included.
pub const MAX_PATH_CHARS: usize = 900;

/// Longest name of a value, in characters (*Windows*: 16,383).
pub const MAX_VALUE_NAME_CHARS: usize = 16_383;

/// Maximum value data size, in bytes (*Windows* advises 1 MiB at most).
pub const MAX_VALUE_BYTES: usize = 1 << 20;

/// Largest hive, in bytes as [`crate::Hive::bytes`] counts them (names, data and the costs below).
pub const MAX_HIVE_BYTES: usize = 16 << 20;

/// Overhead per key, in bytes, counted towards the hive size in addition to its name.
pub const KEY_COST: usize = 128;

/// Overhead per value, in bytes, counted towards the hive size in addition to its name and data.
pub const VALUE_COST: usize = 64;

/// Maximum commands per batch: enough to write a full hive of the smallest possible values in one
/// batch, as importing an export file does.
pub const MAX_BATCH_COMMANDS: usize = MAX_HIVE_BYTES / VALUE_COST;

/// Largest batch, in bytes of names and data: a full hive and as much again for the names of keys
/// in every command.
pub const MAX_BATCH_BYTES: usize = 2 * MAX_HIVE_BYTES;

/// Longest `.reg` text that is imported, in bytes. Binary data takes about three characters a byte
/// in that form.
pub const MAX_REG_TEXT_BYTES: usize = 8 * MAX_HIVE_BYTES;
