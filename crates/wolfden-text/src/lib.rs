//! Reads a user's text file, as an editor or PowerShell has saved it.
//!
//! A file is UTF-8, unless a byte order mark says that it is UTF-16. No other encoding is guessed.
//! Callers get text without the mark, and with LF at the end of each line. A file that Wolfden only
//! runs, such as a script, never comes here.
#![forbid(unsafe_code)]

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The size of the start of a file that [`read_bytes`] shows to its caller.
pub const HEAD_BYTES: usize = 256 << 10;
/// The size limit of a file with a key, a token, a list of users or a service's unit.
pub const MAX_SMALL_FILE_BYTES: usize = 1 << 20;

/// A line that is not text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {kind}")]
pub struct Damage {
    /// Counted from 1.
    pub line: usize,
    pub kind: DamageKind,
}

/// What is wrong with a line, and how to repair the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DamageKind {
    #[error(
        "this is not {0} text; save the file as UTF-8, in an editor or with `-Encoding utf8` in \
         PowerShell"
    )]
    Undecodable(&'static str),
    #[error(
        "this has a NUL character, as UTF-16 without a byte order mark does; save the file as \
         UTF-8, in an editor or with `-Encoding utf8` in PowerShell"
    )]
    Nul,
    #[error("the lines end with CR alone; save the file with LF or CRLF line endings")]
    CarriageReturns,
}

impl From<Damage> for io::Error {
    fn from(damage: Damage) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, damage)
    }
}

/// Reads a text file of at most `limit` bytes.
///
/// # Errors
/// The file cannot be read or is too large, or it has [`Damage`].
pub fn read(path: &Path, limit: usize) -> io::Result<String> {
    Ok(decode(&read_bytes(path, |_| limit)?)?)
}

/// Like [`read`], for standard input.
///
/// # Errors
/// Those of [`read`].
pub fn read_stream(stream: impl Read, limit: usize) -> io::Result<String> {
    let mut bytes = Vec::new();
    read_rest(stream, &mut bytes, limit)?;
    Ok(decode(&bytes)?)
}

/// Reads a file whose kind, and so its size limit, shows only in its first [`HEAD_BYTES`].
///
/// # Errors
/// The file cannot be read, or is too large.
pub fn read_bytes(path: &Path, limit_for: impl FnOnce(&[u8]) -> usize) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let mut bytes = Vec::new();
    (&file).take(HEAD_BYTES as u64).read_to_end(&mut bytes)?;

    let limit = limit_for(&bytes);
    let size = usize::try_from(file.metadata()?.len()).unwrap_or(usize::MAX);
    check_size(size, limit)?;
    bytes.reserve_exact(size.saturating_sub(bytes.len()));
    read_rest(file, &mut bytes, limit)?;
    Ok(bytes)
}

/// A pipe has no size, so one byte beyond the limit shows that it is too large.
fn read_rest(stream: impl Read, bytes: &mut Vec<u8>, limit: usize) -> io::Result<()> {
    stream.take((limit + 1).saturating_sub(bytes.len()) as u64).read_to_end(bytes)?;
    check_size(bytes.len(), limit)
}

fn check_size(size: usize, limit: usize) -> io::Result<()> {
    if size <= limit {
        return Ok(());
    }
    let shown = if limit.is_multiple_of(1 << 20) {
        format!("{} MiB", limit >> 20)
    } else {
        format!("{limit} bytes")
    };
    let text = format!("the file is too large; the limit is {shown}");
    Err(io::Error::new(io::ErrorKind::FileTooLarge, text))
}

/// The text of a file with these bytes.
///
/// # Errors
/// The first line that is not text.
pub fn decode(bytes: &[u8]) -> Result<String, Damage> {
    let mut first = None;
    let text = decode_around_damage(bytes, |damage| first = first.or(Some(damage)));
    first.map_or(Ok(text), Err)
}

/// Like [`decode`], but reports each damaged line and leaves it empty.
pub fn decode_around_damage(bytes: &[u8], mut report: impl FnMut(Damage)) -> String {
    let (decoded, encoding, has_errors) = encoding_rs::UTF_8.decode(bytes);
    if !decoded.contains('\n') && decoded.trim_end().contains('\r') {
        report(Damage { line: 1, kind: DamageKind::CarriageReturns });
        return String::new();
    }

    let mut text = String::with_capacity(decoded.len());
    for (index, line) in decoded.lines().enumerate() {
        if line.contains('\0') {
            report(Damage { line: index + 1, kind: DamageKind::Nul });
        } else if has_errors && line.contains(char::REPLACEMENT_CHARACTER) {
            report(Damage { line: index + 1, kind: DamageKind::Undecodable(encoding.name()) });
        } else {
            text.push_str(line);
        }
        text.push('\n');
    }
    if !decoded.ends_with('\n') {
        text.pop();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_named_with_its_line() {
        let check = |bytes: &[u8], line, kind, rest: &str| {
            assert_eq!(decode(bytes), Err(Damage { line, kind }), "{bytes:?}");
            assert_eq!(decode_around_damage(bytes, drop), rest, "{bytes:?}");
        };
        check(b"a\r\ncaf\xE9\r\nb", 2, DamageKind::Undecodable("UTF-8"), "a\n\nb");
        check(b"a\nb\xC3", 2, DamageKind::Undecodable("UTF-8"), "a\n");
        check(b"\xFF\xFEa\0\n\0\0\xD8", 2, DamageKind::Undecodable("UTF-16LE"), "a\n");
        check(b"a\0\n\0", 1, DamageKind::Nul, "\n");
        check(b"a\rb\r", 1, DamageKind::CarriageReturns, "");
        assert_eq!(decode("\u{FFFD}".as_bytes()).as_deref(), Ok("\u{FFFD}"));
    }

    #[test]
    fn endless_input_is_refused_at_the_limit() {
        let mut endless = io::repeat(b'x').take(u64::MAX);
        let error = read_stream(&mut endless, 100).expect_err("it is too large");
        assert_eq!(error.to_string(), "the file is too large; the limit is 100 bytes");
        assert_eq!(u64::MAX - endless.limit(), 101);
        assert_eq!(read_stream(&b"abc"[..], 3).expect("it fits"), "abc");

        let error = read(Path::new("/dev/zero"), 1 << 20).expect_err("it is too large");
        assert_eq!(error.kind(), io::ErrorKind::FileTooLarge);
    }
}
