//! Cluster registry batches as bytes: CLUSTER_REG_BATCH_UPDATE, as the real clusapi.dll sends them
//! (MS-CMRP 2.2.3.17).
//!
//! After a version, each command is its number, the type of its value, its name with a terminating
//! zero, and its data; each begins at an even offset.

use super::{RegCommand, RegValue};

/// The only version.
const VERSION: u32 = 1;

/// Why bytes are not a registry batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// The version is missing or not 1.
    #[error("a batch of another version")]
    UnknownVersion,
    /// The bytes end inside a command.
    #[error("a batch ends too early")]
    Truncated,
    /// A name has an odd length or lacks its terminating zero.
    #[error("a name in a batch does not end with a zero")]
    UnterminatedName,
    /// A name has an unpaired surrogate.
    #[error("a name in a batch is not UTF-16")]
    NameNotUtf16,
}

/// Reads a batch.
///
/// # Errors
/// The first fault found.
pub fn parse(bytes: &[u8]) -> Result<Vec<RegCommand>, ParseError> {
    let mut offset = 0_usize;
    let mut take = |count: usize| {
        let end = offset.checked_add(count)?;
        let taken = bytes.get(offset..end)?;
        offset = end;
        Some(taken)
    };
    let read_u32 = |bytes: &[u8]| bytes.try_into().map(u32::from_le_bytes).unwrap_or_default();

    if take(4).map(read_u32) != Some(VERSION) {
        return Err(ParseError::UnknownVersion);
    }

    let mut commands = Vec::new();
    while let Some(command) = take(4) {
        let command = read_u32(command);
        let kind = take(4).map(read_u32).ok_or(ParseError::Truncated)?;

        let length = take(4)
            .map(read_u32)
            .and_then(|length| usize::try_from(length).ok())
            .ok_or(ParseError::Truncated)?;
        let name = take(length).ok_or(ParseError::Truncated)?;
        if !length.is_multiple_of(2) {
            return Err(ParseError::UnterminatedName);
        }
        let units: Vec<u16> = name.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
        let Some((0, text)) = units.split_last() else {
            return Err(ParseError::UnterminatedName);
        };
        let name = String::from_utf16(text).map_err(|_| ParseError::NameNotUtf16)?;

        let length = take(4)
            .map(read_u32)
            .and_then(|length| usize::try_from(length).ok())
            .ok_or(ParseError::Truncated)?;
        let data = take(length).ok_or(ParseError::Truncated)?.to_vec();
        // The last command may omit its padding.
        take(length % 2);

        commands.push(RegCommand { command, name, value: RegValue { kind, bytes: data } });
    }
    Ok(commands)
}

/// Writes a batch.
#[must_use]
pub fn build(commands: &[RegCommand]) -> Vec<u8> {
    let mut bytes = VERSION.to_le_bytes().to_vec();
    let length = |length: usize| u32::try_from(length).unwrap_or(u32::MAX).to_le_bytes();
    for RegCommand { command, name, value } in commands {
        let name: Vec<u8> = name.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect();
        bytes.extend(command.to_le_bytes());
        bytes.extend(value.kind.to_le_bytes());
        bytes.extend(length(name.len()));
        bytes.extend(name);
        bytes.extend(length(value.bytes.len()));
        bytes.extend(&value.bytes);
        bytes.resize(bytes.len().next_multiple_of(2), 0);
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::ValueType;

    /// `CLUSTER_REG_COMMAND` numbers.
    const SET_VALUE: u32 = 1;
    const CREATE_KEY: u32 = 2;

    #[test]
    fn batch_round_trips_and_malformed_input_is_rejected() {
        let command = |command, name: &str, ValueType(kind), bytes: &[u8]| RegCommand {
            command,
            name: name.into(),
            value: RegValue { kind, bytes: bytes.to_vec() },
        };
        let batch = [
            command(CREATE_KEY, "Änne\\x", ValueType::NONE, &[]),
            command(SET_VALUE, "odd", ValueType::BINARY, &[1, 2, 3]),
            command(SET_VALUE, "", ValueType::DWORD, &[7, 0, 0, 0]),
        ];
        let bytes = build(&batch);
        assert_eq!(parse(&bytes).as_deref(), Ok(&batch[..]));
        assert_eq!(parse(&build(&[])), Ok(Vec::new()));
        assert_eq!(parse(&bytes[..bytes.len() - 2]), Err(ParseError::Truncated));
        assert_eq!(parse(&[2, 0, 0, 0]), Err(ParseError::UnknownVersion));
        // Four 32-bit fields: version, command, value type, length of the name.
        let name_beyond_the_end = [1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 255, 255, 255, 255];
        assert_eq!(parse(&name_beyond_the_end), Err(ParseError::Truncated));
    }
}
