//! Why a `.reg` text cannot be read.

use wolfden_api::codes::win32;

use super::{HEADER, ROOTS};
use crate::{Error, limits};

/// What is wrong with a `.reg` text, and where.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {kind}")]
pub struct RegTextError {
    /// The line, counted from 1.
    pub line: usize,
    pub kind: RegTextErrorKind,
}

/// The faults of a `.reg` text. Each message says how to correct it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RegTextErrorKind {
    /// The advice of [`wolfden_api::lookalikes`].
    #[error("{0}")]
    Lookalike(String),
    #[error("the text has {bytes} bytes; split it; the limit is {}", limits::MAX_REG_TEXT_BYTES)]
    TextTooLarge { bytes: usize },
    #[error("more than {} keys and values; split the file", limits::MAX_BATCH_COMMANDS)]
    TooManyCommands,
    #[error(
        "the value is larger than {} bytes; keep large data in a file and store its path",
        limits::MAX_VALUE_BYTES
    )]
    ValueTooLarge,
    #[error("the first line must be: {HEADER}")]
    MissingHeader,
    #[error("REGEDIT4 is the format of Windows 98; export again in the format of \"{HEADER}\"")]
    ObsoleteFormat,
    #[error(
        "only keys in {root} can be imported; write {root} or {root}\\Groups, without a backslash \
         at the end",
        root = ROOTS[0]
    )]
    KeyOutsideCluster,
    /// The registry does not accept this key path or value name.
    #[error(transparent)]
    BadName(Error),
    #[error("the quotes are not closed; end the text with \"")]
    UnclosedQuotes,
    #[error("there is a NUL in the text; write it as hex(1):")]
    NulInText,
    #[error(
        "this value belongs to no key; put a line such as [HKEY_LOCAL_MACHINE\\Cluster\\Groups] \
         above it"
    )]
    ValueWithoutKey,
    #[error("expected [a key], \"a value\"=..., @=... or a comment that starts with ;")]
    UnexpectedLine,
    #[error("the key is not closed; end the line with ]")]
    UnclosedKey,
    #[error("the root of the cluster registry cannot be deleted; delete the keys in it one by one")]
    DeletesRoot,
    #[error("expected = after the name of the value")]
    MissingEquals,
    #[error("expected \"text\", dword:, hex:, hex(n): or - after the =")]
    UnknownDataForm,
    #[error("write one to eight hexadecimal digits after dword:")]
    BadDword,
    #[error("write the type in hexadecimal, as in hex(7):")]
    BadTypeNumber,
    #[error("write each byte as two hexadecimal digits, with commas between, as in 0a,ff")]
    BadByte,
    #[error("a backslash in quotes is written \\\\, and a quote \\\"")]
    BadEscape,
    #[error("nothing may follow a backslash that continues a line")]
    TextAfterContinuation,
    #[error("unexpected text at the end of the line; put it on a separate line")]
    TrailingText,
}

impl RegTextError {
    /// The Win32 code, which is always `ERROR_INVALID_DATA`.
    #[must_use]
    pub fn win32(&self) -> u32 {
        win32::ERROR_INVALID_DATA
    }

    /// The name of [`RegTextError::win32`].
    #[must_use]
    pub fn name(&self) -> &'static str {
        "ERROR_INVALID_DATA"
    }
}
