//! Registry values in JSON and back.
//!
//! Strings are strings, numbers are numbers, lists are arrays of strings. Binary, and whatever does
//! not fit its type, is base64 text. Nothing is guessed on the way in when the type is known.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value as Json;
use time::UtcDateTime;
use wolfden_api::Refusal;
use wolfden_api::Time;
use wolfden_api::codes::win32;
use wolfden_api::registry::{Value, ValueType};

/// A value as JSON.
#[must_use]
pub fn to_json(value: &Value) -> Json {
    let typed = match value.kind {
        ValueType::SZ | ValueType::EXPAND_SZ | ValueType::LINK => value.as_sz().map(Json::from),
        ValueType::DWORD | ValueType::DWORD_BIG_ENDIAN => value.as_dword().map(Json::from),
        ValueType::QWORD => value.as_qword().map(Json::from),
        ValueType::MULTI_SZ => value.as_multi_sz().map(Json::from),
        _ => None,
    };
    typed.unwrap_or_else(|| Json::from(BASE64.encode(value.as_bytes())))
}

/// The name of a type: `REG_DWORD`; `REG_TYPE_77` for a number without a name.
#[must_use]
pub fn type_name(kind: ValueType) -> String {
    kind.to_string()
}

/// Parses the name of a type.
///
/// # Errors
/// `ERROR_INVALID_DATA` for an unknown name.
pub fn parse_type_name(name: &str) -> Result<ValueType, Refusal> {
    let number = name.strip_prefix("REG_TYPE_").unwrap_or(name);
    clusreg::parse_value_type(number).map_err(|e| {
        Refusal::new(win32::ERROR_INVALID_DATA, to_sentence(&e.to_string())).with_fact("Type", name)
    })
}

/// A JSON value as a registry value of a known type.
///
/// # Errors
/// `ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH` if the JSON has another type, `ERROR_INVALID_DATA`
/// if its value is invalid (a number too large, bad base64).
pub fn from_json(name: &str, kind: ValueType, json: &Json) -> Result<Value, Refusal> {
    let type_mismatch = |expected: &str| {
        let text = format!(
            "'{name}' is {} and takes {expected}; {} was given.",
            type_name(kind),
            describe_json_type(json)
        );
        Refusal::new(win32::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, text)
            .with_fact("Property", name)
            .with_fact("Type", type_name(kind))
    };
    let invalid_data = |problem: &str| {
        Refusal::new(win32::ERROR_INVALID_DATA, format!("'{name}' {problem}."))
            .with_fact("Property", name)
    };

    match kind {
        ValueType::SZ => {
            let text = json.as_str().ok_or_else(|| type_mismatch("text"))?;
            Ok(Value::sz(check_no_nul(name, text)?))
        }
        ValueType::EXPAND_SZ => {
            let text = json.as_str().ok_or_else(|| type_mismatch("text"))?;
            Ok(Value::expand_sz(check_no_nul(name, text)?))
        }
        ValueType::DWORD | ValueType::DWORD_BIG_ENDIAN => {
            let number = json.as_number().ok_or_else(|| type_mismatch("a number"))?;
            let number = number.as_u64().and_then(|n| u32::try_from(n).ok());
            let number =
                number.ok_or_else(|| invalid_data("takes a whole number from 0 to 4294967295"))?;
            let bytes =
                if kind == ValueType::DWORD { number.to_le_bytes() } else { number.to_be_bytes() };
            Ok(Value { kind, data: bytes.to_vec() })
        }
        ValueType::QWORD => {
            let number = json.as_number().ok_or_else(|| type_mismatch("a number"))?;
            Ok(Value::qword(
                number
                    .as_u64()
                    .ok_or_else(|| invalid_data("takes a whole number from 0 to 2^64 - 1"))?,
            ))
        }
        ValueType::MULTI_SZ => {
            let items = json.as_array().ok_or_else(|| type_mismatch("a list of strings"))?;
            let texts: Option<Vec<&str>> = items.iter().map(Json::as_str).collect();
            let texts = texts.ok_or_else(|| type_mismatch("a list of strings"))?;
            if texts.iter().any(|t| t.is_empty()) {
                return Err(invalid_data(
                    "has an empty string in its list, which would terminate the list",
                ));
            }

            let texts: Result<Vec<&str>, Refusal> =
                texts.into_iter().map(|t| check_no_nul(name, t)).collect();
            Ok(Value::multi_sz(texts?))
        }
        other => {
            let text = json.as_str().ok_or_else(|| type_mismatch("base64 text"))?;
            let data =
                BASE64.decode(text).map_err(|e| invalid_data(&format!("is not base64 ({e})")))?;
            Ok(Value { kind: other, data })
        }
    }
}

/// A JSON value without a known type: text is REG_SZ, a number REG_DWORD (REG_QWORD when it is
/// larger), a list REG_MULTI_SZ, true and false 1 and 0.
///
/// # Errors
/// `ERROR_INVALID_DATA` for anything else.
pub fn from_json_inferred(name: &str, json: &Json) -> Result<Value, Refusal> {
    match json {
        Json::String(_) => from_json(name, ValueType::SZ, json),
        Json::Number(n) if n.as_u64().is_some_and(|n| u32::try_from(n).is_err()) => {
            from_json(name, ValueType::QWORD, json)
        }
        Json::Number(_) => from_json(name, ValueType::DWORD, json),
        Json::Array(_) => from_json(name, ValueType::MULTI_SZ, json),
        Json::Bool(b) => Ok(Value::dword(u32::from(*b))),
        Json::Null | Json::Object(_) => {
            let text = format!(
                "'{name}' takes text, a number or a list of strings; {} was given.",
                describe_json_type(json)
            );
            Err(Refusal::new(win32::ERROR_INVALID_DATA, text).with_fact("Property", name))
        }
    }
}

/// As [`from_json`], but text for a number and a number for text are understood: for values typed
/// by people into a field whose type only the resource library knows.
///
/// # Errors
/// As [`from_json`].
pub fn from_json_lenient(name: &str, kind: ValueType, json: &Json) -> Result<Value, Refusal> {
    let converted = match (kind, json) {
        (ValueType::DWORD | ValueType::QWORD, Json::String(text)) => {
            clusreg::parse_value(kind, text).ok().map(|v| to_json(&v))
        }
        (ValueType::DWORD, Json::Bool(b)) => Some(Json::from(u32::from(*b))),
        (ValueType::SZ | ValueType::EXPAND_SZ, Json::Number(n)) => Some(Json::from(n.to_string())),
        (ValueType::MULTI_SZ, Json::String(text)) => {
            let items = text.split([',', ';']).map(str::trim).filter(|t| !t.is_empty());
            Some(Json::from(items.collect::<Vec<_>>()))
        }
        _ => None,
    };
    from_json(name, kind, converted.as_ref().unwrap_or(json))
}

/// The JSON of a private property that is to be stored with this type.
#[must_use]
pub fn with_type(kind: ValueType, json: Json) -> Json {
    serde_json::json!({ "Type": type_name(kind), "Value": json })
}

/// The reverse of [`with_type`]. Other JSON states no type.
///
/// # Errors
/// `ERROR_INVALID_DATA` for an unknown type.
pub fn split_type(json: &Json) -> Result<(Option<ValueType>, &Json), Refusal> {
    match (json["Type"].as_str(), json.get("Value")) {
        (Some(name), Some(value)) => Ok((Some(parse_type_name(name)?), value)),
        _ => Ok((None, json)),
    }
}

/// Numbers and text convert into each other, but bytes would arrive as other text or other bytes.
///
/// # Errors
/// `ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH` if a value of the stated type would not be kept.
pub fn check_stated_type(
    name: &str,
    stated: ValueType,
    declared: ValueType,
) -> Result<(), Refusal> {
    let readable = [
        ValueType::SZ,
        ValueType::EXPAND_SZ,
        ValueType::MULTI_SZ,
        ValueType::DWORD,
        ValueType::QWORD,
    ];
    if stated == declared || (readable.contains(&stated) && readable.contains(&declared)) {
        return Ok(());
    }
    let text = format!("'{name}' is {declared}, and cannot be set as {stated}.");
    Err(Refusal::new(win32::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, text)
        .with_fact("Property", name))
}

/// Parses `text` as a registry value of type `kind`. Lists are separated by commas or semicolons.
///
/// # Errors
/// If it is not a value of that type.
pub fn parse_value(kind: ValueType, text: &str) -> Result<Value, clusreg::Error> {
    if kind == ValueType::MULTI_SZ {
        return Ok(Value::multi_sz(
            text.split([',', ';']).map(str::trim).filter(|t| !t.is_empty()),
        ));
    }
    clusreg::parse_value(kind, text)
}

/// Refuses text with a NUL, which would silently truncate it.
fn check_no_nul<'a>(name: &str, text: &'a str) -> Result<&'a str, Refusal> {
    if text.contains('\0') {
        let message = format!("'{name}' must not contain a NUL character.");
        return Err(Refusal::new(win32::ERROR_INVALID_DATA, message).with_fact("Property", name));
    }
    Ok(text)
}

/// The type of a JSON value, for error messages.
#[must_use]
pub fn describe_json_type(json: &Json) -> &'static str {
    match json {
        Json::Null => "null",
        Json::Bool(_) => "true or false",
        Json::Number(_) => "a number",
        Json::String(_) => "text",
        Json::Array(_) => "a list",
        Json::Object(_) => "an object",
    }
}

/// Capitalizes a message and ends it with a full stop.
#[must_use]
pub fn to_sentence(text: &str) -> String {
    let mut chars = text.trim_end_matches('.').chars();
    chars
        .next()
        .map_or_else(String::new, |first| first.to_uppercase().chain(chars).chain(['.']).collect())
}

/// A time as clients see it, with milliseconds: `2026-01-31T12:00:00.123Z`.
#[must_use]
pub fn rfc3339(time: Time) -> String {
    let at = UtcDateTime::from_unix_timestamp_nanos(i128::from(time.0) * 1_000_000)
        .unwrap_or(UtcDateTime::MAX);
    let (hour, minute, second, ms) = at.as_hms_milli();
    format!("{}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z", at.date())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wolfden_api::codes::win32::{
        ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, ERROR_INVALID_DATA,
    };

    use super::*;

    #[test]
    fn values_round_trip_through_json() {
        let values = [
            Value::sz("Grüße"),
            Value::expand_sz("%X%"),
            Value::dword(u32::MAX),
            Value::qword(u64::MAX),
            Value::multi_sz(["a", "b"]),
            Value::binary([1, 2, 255]),
            Value { kind: ValueType::DWORD_BIG_ENDIAN, data: vec![0, 0, 1, 0] },
            Value { kind: ValueType(77), data: vec![9] },
            Value::none(),
        ];
        for value in values {
            assert_eq!(
                from_json("x", value.kind, &to_json(&value)),
                Ok(value.clone()),
                "{value:?}"
            );
            assert_eq!(parse_type_name(&type_name(value.kind)), Ok(value.kind));
        }
    }

    #[test]
    fn invalid_json_values_are_refused_with_the_documented_code() {
        let check = |kind, json: Json, code| {
            let result = from_json("x", kind, &json).map_err(|r| r.code);
            assert_eq!(result, Err(code), "{kind} {json}");
        };
        check(ValueType::SZ, json!(1), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH);
        check(ValueType::SZ, json!("a\u{0}b"), ERROR_INVALID_DATA);
        check(ValueType::DWORD, json!("1"), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH);
        check(ValueType::DWORD, json!(-1), ERROR_INVALID_DATA);
        check(ValueType::DWORD, json!(1.5), ERROR_INVALID_DATA);
        check(ValueType::DWORD, json!(4_294_967_296_u64), ERROR_INVALID_DATA);
        check(ValueType::QWORD, json!(-1), ERROR_INVALID_DATA);
        check(ValueType::MULTI_SZ, json!("a"), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH);
        check(ValueType::MULTI_SZ, json!(["a", 1]), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH);
        check(ValueType::MULTI_SZ, json!(["a", ""]), ERROR_INVALID_DATA);
        check(ValueType::BINARY, json!("*"), ERROR_INVALID_DATA);
        check(ValueType::BINARY, json!([1]), ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH);
    }

    #[test]
    fn untyped_values_are_inferred_and_lenient_conversion_coerces() {
        let check = |json: Json, value| assert_eq!(from_json_inferred("x", &json), Ok(value));
        check(json!("a"), Value::sz("a"));
        check(json!(7), Value::dword(7));
        check(json!(4_294_967_296_u64), Value::qword(1 << 32));
        check(json!(true), Value::dword(1));
        check(json!(["a"]), Value::multi_sz(["a"]));
        assert_eq!(
            from_json_inferred("x", &json!(null)).map_err(|r| r.code),
            Err(ERROR_INVALID_DATA)
        );
        let lenient = |kind, json: Json| from_json_lenient("x", kind, &json);
        assert_eq!(lenient(ValueType::DWORD, json!("8080")), Ok(Value::dword(8080)));
        assert_eq!(lenient(ValueType::SZ, json!(8080)), Ok(Value::sz("8080")));
        assert_eq!(lenient(ValueType::MULTI_SZ, json!("a, b")), Ok(Value::multi_sz(["a", "b"])));
        assert_eq!(
            lenient(ValueType::DWORD, json!("many")).map_err(|r| r.code),
            Err(ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH)
        );
    }
}
