//! Reading property lists and value lists from untrusted bytes.

use std::fmt;

use wolfden_api::codes::win32::ERROR_INVALID_DATA;

use super::value::{Value, syntax};
use crate::wide;

/// Bytes of a header: syntax and length.
const HEADER_BYTES: usize = 8;
/// Bytes of an end mark or of the count.
const WORD_BYTES: usize = 4;

/// A malformed list: where, and what was expected there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListError {
    /// Offset in bytes from the start of the list.
    pub offset: usize,
    pub kind: ListErrorKind,
    /// What is wrong there, for people.
    pub problem: &'static str,
}

/// Why a list cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListErrorKind {
    /// The bytes end before the list does.
    Truncated,
    /// The bytes are there, but are not what the format requires.
    Malformed,
}

impl ListError {
    const fn malformed(offset: usize, problem: &'static str) -> ListError {
        ListError { offset, kind: ListErrorKind::Malformed, problem }
    }

    /// The Win32 code that a caller gets for a malformed list.
    pub const fn win32(&self) -> u32 {
        ERROR_INVALID_DATA
    }
}

impl fmt::Display for ListError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "malformed property list: {} at byte {}; rebuild the list",
            self.problem, self.offset
        )
    }
}

impl std::error::Error for ListError {}

/// One entry of a value list, not yet interpreted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    /// `CLUSPROP_SYNTAX_*`.
    pub syntax: u32,
    /// The bytes, without padding. Empty bytes in a SET mean "delete this value".
    pub data: &'a [u8],
    /// Where the entry starts in the list, for messages.
    pub offset: usize,
}

impl Entry<'_> {
    /// Interprets the bytes by the syntax.
    pub fn value(&self) -> Result<Value, ListError> {
        Value::from_bytes(self.syntax, self.data)
            .ok_or(ListError::malformed(self.offset, "the length does not fit the format"))
    }
}

/// One property: a name and its values, usually one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property<'a> {
    /// The name; compare case-insensitively.
    pub name: String,
    /// At least one entry.
    pub values: Vec<Entry<'a>>,
}

impl<'a> Property<'a> {
    /// The first entry, the one that counts where only one is expected.
    pub fn first(&self) -> Entry<'a> {
        *self.values.first().expect("the parser refuses a property without values")
    }

    /// The first value, interpreted.
    pub fn value(&self) -> Result<Value, ListError> {
        self.first().value()
    }
}

/// Reads a property list. Bytes after the last property are ignored, as the real functions do.
pub fn parse(bytes: &[u8]) -> Result<Vec<Property<'_>>, ListError> {
    parse_with_length(bytes).map(|(list, _)| list)
}

/// Like [`parse`], with the number of bytes up to the end of the last property.
pub(super) fn parse_with_length(bytes: &[u8]) -> Result<(Vec<Property<'_>>, usize), ListError> {
    let mut cursor = Cursor { bytes, offset: 0 };
    let count = cursor.read_u32("the count is missing")?;

    let mut list = Vec::new();
    for _ in 0..count {
        // Each iteration consumes bytes or fails, so a bogus count stops at the end of the input.
        let name = cursor.read_entry("a name is missing")?;
        let name = match name {
            Some(Entry { syntax: syntax::NAME, data, offset }) => wide::decode(data)
                .ok_or(ListError::malformed(offset, "a name has half a character"))?,
            Some(Entry { offset, .. }) => {
                return Err(ListError::malformed(offset, "a name was expected"));
            }
            None => return Err(ListError::malformed(cursor.offset, "a name was expected")),
        };
        if name.is_empty() {
            return Err(ListError::malformed(cursor.offset, "a name is empty"));
        }

        let values = cursor.read_values()?;
        if values.is_empty() {
            return Err(ListError::malformed(cursor.offset, "a property has no value"));
        }
        list.push(Property { name, values });
    }
    Ok((list, cursor.offset))
}

/// Reads a value list.
pub fn parse_values(bytes: &[u8]) -> Result<Vec<Entry<'_>>, ListError> {
    Cursor { bytes, offset: 0 }.read_values()
}

/// The property with a name, ignoring case.
pub fn find<'l, 'a>(list: &'l [Property<'a>], name: &str) -> Option<&'l Property<'a>> {
    list.iter().find(|property| wolfden_api::names::same(&property.name, name))
}

struct Cursor<'a> {
    bytes: &'a [u8],
    offset: usize,
}

impl<'a> Cursor<'a> {
    fn truncated(&self, problem: &'static str) -> ListError {
        ListError { offset: self.offset, kind: ListErrorKind::Truncated, problem }
    }

    fn take(&mut self, length: usize, problem: &'static str) -> Result<&'a [u8], ListError> {
        let end = self.offset.checked_add(length).ok_or(self.truncated(problem))?;
        let taken = self.bytes.get(self.offset..end).ok_or(self.truncated(problem))?;
        self.offset = end;
        Ok(taken)
    }

    fn read_u32(&mut self, problem: &'static str) -> Result<u32, ListError> {
        let taken = self.take(WORD_BYTES, problem)?;
        Ok(u32::from_le_bytes(taken.try_into().expect("four bytes were taken")))
    }

    /// The next entry; `None` for an end mark.
    fn read_entry(&mut self, problem: &'static str) -> Result<Option<Entry<'a>>, ListError> {
        let offset = self.offset;
        let syntax = self.read_u32(problem)?;
        if syntax == syntax::ENDMARK {
            return Ok(None);
        }

        let length = self.read_u32("a length is missing")? as usize;
        let data = self.take(length, "a value is longer than the list")?;
        // The padding of the very last entry may be missing: nothing in it is needed.
        let padding = length.next_multiple_of(WORD_BYTES) - length;
        self.offset = (self.offset + padding).min(self.bytes.len());
        debug_assert!(self.offset >= offset + HEADER_BYTES, "an entry has at least a header");
        Ok(Some(Entry { syntax, data, offset }))
    }

    fn read_values(&mut self) -> Result<Vec<Entry<'a>>, ListError> {
        let mut values = Vec::new();
        while let Some(entry) = self.read_entry("the end mark is missing")? {
            values.push(entry);
        }
        Ok(values)
    }
}
