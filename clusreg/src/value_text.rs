//! Parses values as people write them: on the command line, in the dashboard, in a configuration
//! file.
//!
//! This is not the `.reg` form (see [`crate::reg_text`]); it is made for one value on one line.
//! What `Display` shows can be typed in again for strings, numbers and bytes.

use wolfden_api::registry::{LIST_SEPARATOR, Value, ValueType};

use crate::error::Error;
use crate::limits;
use crate::name::shorten;

/// Reads a type: `REG_DWORD`, `dword` in any case, or a number.
pub fn parse_value_type(text: &str) -> Result<ValueType, Error> {
    let wanted = wolfden_api::names::fold(text.trim());
    let is_named = |name: &str| name == wanted || name.strip_prefix("REG_") == Some(&wanted);
    if let Some((kind, _)) = ValueType::NAMES.iter().find(|(_, name)| is_named(name)) {
        return Ok(*kind);
    }

    let number = parse_unsigned(text).and_then(|number| u32::try_from(number).ok());
    number.map(ValueType).ok_or_else(|| Error::BadText {
        text: shorten(text),
        kind: "value type".to_owned(),
        remedy: "write a name such as REG_SZ, REG_DWORD or REG_MULTI_SZ, or the number of the type",
    })
}

/// Reads a value of the type `kind` from one line of text.
///
/// Strings are taken as they are; numbers are decimal or `0x` and hexadecimal; a list has one
/// string per line or, on a single line, strings separated by `;`; everything else is bytes in
/// hexadecimal, optionally separated by spaces, commas or newlines. If the text is invalid, the
/// error gives the expected form.
pub fn parse_value(kind: ValueType, text: &str) -> Result<Value, Error> {
    let refuse = |remedy| Error::BadText { text: shorten(text), kind: kind.to_string(), remedy };
    let value = match kind {
        ValueType::SZ | ValueType::EXPAND_SZ | ValueType::LINK => {
            if text.contains('\0') {
                return Err(refuse("leave the NUL character out"));
            }
            Value { kind, ..Value::sz(text) }
        }
        ValueType::DWORD | ValueType::DWORD_BIG_ENDIAN => {
            let number = parse_unsigned(text).and_then(|number| u32::try_from(number).ok());
            let number = number.ok_or_else(|| {
                refuse("write a number from 0 to 4294967295, or 0x and eight digits")
            })?;
            let data =
                if kind == ValueType::DWORD { number.to_le_bytes() } else { number.to_be_bytes() };
            Value { kind, data: data.to_vec() }
        }
        ValueType::QWORD => {
            let number = parse_unsigned(text);
            Value::qword(
                number.ok_or_else(|| refuse("write a number from 0 to 18446744073709551615"))?,
            )
        }
        ValueType::MULTI_SZ => {
            if text.contains('\0') {
                return Err(refuse("leave the NUL character out"));
            }
            let separator = if text.contains('\n') { '\n' } else { LIST_SEPARATOR };
            Value::multi_sz(
                text.split(separator).map(|item| item.strip_suffix('\r').unwrap_or(item)),
            )
        }
        _ => {
            let data = parse_hex_bytes(text)
                .ok_or_else(|| refuse("write bytes of two hexadecimal digits, as in 0a,ff"))?;
            Value { kind, data }
        }
    };

    if value.data.len() > limits::MAX_VALUE_BYTES {
        return Err(Error::ValueTooLarge { name: String::new(), bytes: value.data.len() });
    }
    Ok(value)
}

fn parse_unsigned(text: &str) -> Option<u64> {
    let text = text.trim();
    let (digits, radix) = match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
        Some(digits) => (digits, 16),
        None => (text, 10),
    };
    if digits.starts_with('+') {
        return None;
    }
    u64::from_str_radix(digits, radix).ok()
}

fn parse_hex_bytes(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for word in text.split(|c: char| c == ',' || c.is_whitespace()).filter(|word| !word.is_empty())
    {
        let digits: Vec<u32> = word.chars().map(|c| c.to_digit(16)).collect::<Option<_>>()?;
        if !digits.len().is_multiple_of(2) {
            return None;
        }
        bytes.extend(
            digits
                .as_chunks()
                .0
                .iter()
                .filter_map(|[high, low]| u8::try_from(high * 16 + low).ok()),
        );
    }
    Some(bytes)
}
