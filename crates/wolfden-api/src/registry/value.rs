//! Values: a type number and raw bytes, exactly as the Windows registry keeps them.
//!
//! Strings are NUL-terminated UTF-16LE; a string list has a NUL after each string and one more at
//! the end. Writers are not trusted: readers accept missing NULs, odd lengths and broken
//! surrogates. As on Windows, the type is only a label: any number is allowed, and the data need
//! not match it (a three-byte DWORD can be stored and read back, but has no numeric value).

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// Separates the strings of a list that is written on one line.
pub const LIST_SEPARATOR: char = ';';

/// The type of a value: one of the `REG_*` numbers of Windows, or any other number (reference
/// 06.3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ValueType(pub u32);

impl ValueType {
    /// No type.
    pub const NONE: ValueType = ValueType(0);
    /// A string.
    pub const SZ: ValueType = ValueType(1);
    /// A string with `%VARIABLES%` in it.
    pub const EXPAND_SZ: ValueType = ValueType(2);
    /// Bytes.
    pub const BINARY: ValueType = ValueType(3);
    /// A 32-bit number, little endian.
    pub const DWORD: ValueType = ValueType(4);
    /// A 32-bit number, big endian.
    pub const DWORD_BIG_ENDIAN: ValueType = ValueType(5);
    /// A link, a string.
    pub const LINK: ValueType = ValueType(6);
    /// A list of strings.
    pub const MULTI_SZ: ValueType = ValueType(7);
    /// A 64-bit number, little endian.
    pub const QWORD: ValueType = ValueType(11);

    /// The types that have a name.
    pub const NAMES: [(ValueType, &str); 9] = [
        (ValueType::NONE, "REG_NONE"),
        (ValueType::SZ, "REG_SZ"),
        (ValueType::EXPAND_SZ, "REG_EXPAND_SZ"),
        (ValueType::BINARY, "REG_BINARY"),
        (ValueType::DWORD, "REG_DWORD"),
        (ValueType::DWORD_BIG_ENDIAN, "REG_DWORD_BIG_ENDIAN"),
        (ValueType::LINK, "REG_LINK"),
        (ValueType::MULTI_SZ, "REG_MULTI_SZ"),
        (ValueType::QWORD, "REG_QWORD"),
    ];

    /// The name of the type, `REG_DWORD`; `None` for a number without one.
    pub fn name(self) -> Option<&'static str> {
        ValueType::NAMES.iter().find(|(kind, _)| *kind == self).map(|(_, name)| *name)
    }
}

impl fmt::Display for ValueType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "REG_TYPE_{}", self.0),
        }
    }
}

/// One value: its type and its raw bytes.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Value {
    pub kind: ValueType,
    /// The bytes as on Windows. At most `clusreg::limits::MAX_VALUE_BYTES` when stored.
    #[serde(serialize_with = "write_bytes", deserialize_with = "read_bytes")]
    pub data: Vec<u8>,
}

impl Value {
    /// A string (`REG_SZ`).
    pub fn sz(text: &str) -> Value {
        Value { kind: ValueType::SZ, data: utf16(text) }
    }

    /// A string with variables to expand (`REG_EXPAND_SZ`).
    pub fn expand_sz(text: &str) -> Value {
        Value { kind: ValueType::EXPAND_SZ, data: utf16(text) }
    }

    /// A 32-bit number (`REG_DWORD`).
    pub fn dword(number: u32) -> Value {
        Value { kind: ValueType::DWORD, data: number.to_le_bytes().to_vec() }
    }

    /// A 64-bit number (`REG_QWORD`).
    pub fn qword(number: u64) -> Value {
        Value { kind: ValueType::QWORD, data: number.to_le_bytes().to_vec() }
    }

    /// Bytes (`REG_BINARY`).
    pub fn binary(bytes: impl Into<Vec<u8>>) -> Value {
        Value { kind: ValueType::BINARY, data: bytes.into() }
    }

    /// A list of strings (`REG_MULTI_SZ`). An empty string would end the list, so empty ones are
    /// left out.
    pub fn multi_sz<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> Value {
        let mut data = Vec::new();
        for item in items {
            if !item.as_ref().is_empty() {
                push_utf16(&mut data, item.as_ref());
            }
        }
        data.extend([0, 0]);
        Value { kind: ValueType::MULTI_SZ, data }
    }

    /// No type and no bytes (`REG_NONE`).
    pub fn none() -> Value {
        Value { kind: ValueType::NONE, data: Vec::new() }
    }

    /// The string of a SZ, EXPAND_SZ or LINK, up to its first NUL; `None` for other types. Broken
    /// UTF-16 becomes U+FFFD.
    pub fn as_sz(&self) -> Option<String> {
        if !matches!(self.kind, ValueType::SZ | ValueType::EXPAND_SZ | ValueType::LINK) {
            return None;
        }

        let units = self.data.as_chunks().0.iter().copied().map(u16::from_le_bytes);
        let characters = char::decode_utf16(units.take_while(|unit| *unit != 0));
        let mut text = String::with_capacity(self.data.len() / 2);
        text.extend(characters.map(|decoded| decoded.unwrap_or(char::REPLACEMENT_CHARACTER)));
        Some(text)
    }

    /// The value of a four-byte DWORD, in either byte order.
    pub fn as_dword(&self) -> Option<u32> {
        let bytes: [u8; 4] = self.data.as_slice().try_into().ok()?;
        match self.kind {
            ValueType::DWORD => Some(u32::from_le_bytes(bytes)),
            ValueType::DWORD_BIG_ENDIAN => Some(u32::from_be_bytes(bytes)),
            _ => None,
        }
    }

    /// The value of an eight-byte QWORD.
    pub fn as_qword(&self) -> Option<u64> {
        let bytes: [u8; 8] = self.data.as_slice().try_into().ok()?;
        (self.kind == ValueType::QWORD).then(|| u64::from_le_bytes(bytes))
    }

    /// The strings of a MULTI_SZ up to the empty one that ends the list, or to the end of the data.
    pub fn as_multi_sz(&self) -> Option<Vec<String>> {
        if self.kind != ValueType::MULTI_SZ {
            return None;
        }
        let units = self.utf16_units();
        let items = units.split(|unit| *unit == 0).take_while(|item| !item.is_empty());
        Some(items.map(String::from_utf16_lossy).collect())
    }

    /// The raw bytes of any type.
    pub fn as_bytes(&self) -> &[u8] {
        &self.data
    }

    /// The data as UTF-16 units; an odd last byte is left out.
    pub fn utf16_units(&self) -> Vec<u16> {
        self.data.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect()
    }
}

impl fmt::Display for Value {
    /// Formats the value on one line. Lists are separated by `;`, and data that is neither text nor
    /// a number is shown in hexadecimal.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(text) = self.as_sz() {
            return f.write_str(&text);
        }
        if let Some(items) = self.as_multi_sz() {
            return f.write_str(&items.join(&LIST_SEPARATOR.to_string()));
        }
        if let Some(number) = self.as_dword() {
            return write!(f, "{number}");
        }
        if let Some(number) = self.as_qword() {
            return write!(f, "{number}");
        }

        for (index, byte) in self.data.iter().enumerate() {
            write!(f, "{}{byte:02x}", if index == 0 { "" } else { "," })?;
        }
        Ok(())
    }
}

/// UTF-16, little endian, with a NUL at the end.
fn utf16(text: &str) -> Vec<u8> {
    let mut data = Vec::new();
    push_utf16(&mut data, text);
    data
}

fn push_utf16(data: &mut Vec<u8>, text: &str) {
    data.reserve(2 * text.len() + 2);
    let begin = data.len();
    if text.is_ascii() {
        // Fast path for ASCII, the usual case.
        data.resize(begin + 2 * text.len(), 0);
        for (unit, byte) in data[begin..].as_chunks_mut().0.iter_mut().zip(text.bytes()) {
            *unit = [byte, 0];
        }
    } else {
        for unit in text.encode_utf16() {
            data.extend_from_slice(&unit.to_le_bytes());
        }
    }
    data.extend_from_slice(&[0, 0]);
}

/// Serializes the data as a byte string rather than a sequence, which is faster in a binary format.
fn write_bytes<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(bytes)
}

fn read_bytes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    struct Bytes;
    impl<'de> de::Visitor<'de> for Bytes {
        type Value = Vec<u8>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("the bytes of a value")
        }

        fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
            Ok(bytes.to_vec())
        }

        fn visit_byte_buf<E: de::Error>(self, bytes: Vec<u8>) -> Result<Vec<u8>, E> {
            Ok(bytes)
        }

        fn visit_seq<A: de::SeqAccess<'de>>(self, mut items: A) -> Result<Vec<u8>, A::Error> {
            let mut bytes = Vec::new();
            while let Some(byte) = items.next_element()? {
                bytes.push(byte);
            }
            Ok(bytes)
        }
    }

    deserializer.deserialize_byte_buf(Bytes)
}
