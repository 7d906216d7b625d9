//! Values: the bytes of each type, readers that take what programs really write, and the text form.

use clusreg::Error;
use proptest::prelude::*;
use wolfden_api::codes::win32::ERROR_INVALID_DATA;
use wolfden_api::registry::{Value, ValueType};

#[test]
fn encodings_match_windows() {
    for (value, kind, bytes) in [
        (Value::none(), 0, &[][..]),
        (Value::sz("aé"), 1, &[b'a', 0, 0xE9, 0, 0, 0]),
        (Value::sz(""), 1, &[0, 0]),
        (Value::expand_sz("%x"), 2, &[b'%', 0, b'x', 0, 0, 0]),
        (Value::binary([1, 2]), 3, &[1, 2]),
        (Value::dword(0x0102_0304), 4, &[4, 3, 2, 1]),
        (Value::multi_sz(["a", "", "b"]), 7, &[b'a', 0, 0, 0, b'b', 0, 0, 0, 0, 0]),
        (Value::multi_sz([""; 0]), 7, &[0, 0]),
        (Value::qword(1), 11, &[1, 0, 0, 0, 0, 0, 0, 0]),
    ] {
        assert_eq!(value, Value { kind: ValueType(kind), data: bytes.to_vec() });
        assert_eq!(value.as_bytes(), bytes);
    }
}

fn raw_value(kind: ValueType, data: &[u8]) -> Value {
    Value { kind, data: data.to_vec() }
}

#[test]
fn accessors_tolerate_malformed_data() {
    for (value, text) in [
        (raw_value(ValueType::SZ, &[b'a', 0]), Some("a")),
        (raw_value(ValueType::SZ, &[b'a', 0, 0, 0, b'b', 0]), Some("a")),
        (raw_value(ValueType::SZ, &[]), Some("")),
        (raw_value(ValueType::EXPAND_SZ, &[b'a', 0, b'b']), Some("a")),
        (raw_value(ValueType::LINK, &[b'l', 0, 0, 0]), Some("l")),
        (raw_value(ValueType::SZ, &[0x00, 0xD8]), Some("\u{FFFD}")),
        (raw_value(ValueType::BINARY, &[b'a', 0]), None),
        (raw_value(ValueType::MULTI_SZ, &[b'a', 0, 0, 0, 0, 0]), None),
    ] {
        assert_eq!(value.as_sz().as_deref(), text, "{value:?}");
    }
    for (value, items) in [
        (raw_value(ValueType::MULTI_SZ, &[b'a', 0, 0, 0, b'b', 0]), Some(vec!["a", "b"])),
        (raw_value(ValueType::MULTI_SZ, &[b'a', 0, 0, 0, 0, 0, b'c', 0, 0, 0]), Some(vec!["a"])),
        (raw_value(ValueType::MULTI_SZ, &[]), Some(vec![])),
        (raw_value(ValueType::MULTI_SZ, &[0]), Some(vec![])),
        (raw_value(ValueType::SZ, &[b'a', 0, 0, 0]), None),
    ] {
        let items = items.map(|items| items.into_iter().map(str::to_owned).collect());
        assert_eq!(value.as_multi_sz(), items, "{value:?}");
    }
    assert_eq!(raw_value(ValueType::DWORD, &[1, 0, 0, 0]).as_dword(), Some(1));
    assert_eq!(raw_value(ValueType::DWORD_BIG_ENDIAN, &[0, 0, 0, 1]).as_dword(), Some(1));
    assert_eq!(raw_value(ValueType::DWORD, &[1, 0, 0]).as_dword(), None);
    assert_eq!(raw_value(ValueType::BINARY, &[1, 0, 0, 0]).as_dword(), None);
    assert_eq!(raw_value(ValueType::QWORD, &[1, 0, 0, 0, 0, 0, 0, 0]).as_qword(), Some(1));
    assert_eq!(raw_value(ValueType::QWORD, &[1, 0, 0, 0]).as_qword(), None);
}

#[test]
fn values_are_parsed_and_displayed() {
    for (kind, text, value, displayed) in [
        (ValueType::SZ, " as is;x ", Value::sz(" as is;x "), " as is;x "),
        (ValueType::EXPAND_SZ, "%TEMP%", Value::expand_sz("%TEMP%"), "%TEMP%"),
        (ValueType::DWORD, "42", Value::dword(42), "42"),
        (ValueType::DWORD, " 0xFFFFFFFF ", Value::dword(u32::MAX), "4294967295"),
        (
            ValueType::DWORD_BIG_ENDIAN,
            "1",
            raw_value(ValueType::DWORD_BIG_ENDIAN, &[0, 0, 0, 1]),
            "1",
        ),
        (ValueType::QWORD, "18446744073709551615", Value::qword(u64::MAX), "18446744073709551615"),
        (ValueType::MULTI_SZ, "a;b", Value::multi_sz(["a", "b"]), "a;b"),
        (ValueType::MULTI_SZ, "a;b\r\nc\n", Value::multi_sz(["a;b", "c"]), "a;b;c"),
        (ValueType::MULTI_SZ, "", Value::multi_sz([""; 0]), ""),
        (ValueType::BINARY, "0a, FF 01", Value::binary([10, 255, 1]), "0a,ff,01"),
        (ValueType::BINARY, "0aff", Value::binary([10, 255]), "0a,ff"),
        (ValueType::NONE, "", Value::none(), ""),
        (ValueType(77), "00", raw_value(ValueType(77), &[0]), "00"),
    ] {
        assert_eq!(clusreg::parse_value(kind, text), Ok(value.clone()), "{kind} {text:?}");
        assert_eq!(value.to_string(), displayed);
    }
}

#[test]
fn parse_errors_give_the_expected_form() {
    for (kind, text, part) in [
        (ValueType::DWORD, "4294967296", "\"4294967296\" is no REG_DWORD; write a number"),
        (ValueType::DWORD, "-1", "write a number"),
        (ValueType::DWORD, "+1", "write a number"),
        (ValueType::DWORD, "", "write a number"),
        (ValueType::QWORD, "0x1g", "write a number"),
        (ValueType::BINARY, "0a f", "two hexadecimal digits"),
        (ValueType::BINARY, "0é", "two hexadecimal digits"),
        (ValueType::SZ, "a\0b", "NUL"),
        (ValueType::MULTI_SZ, "a\0b", "NUL"),
        (ValueType(99), "zz", "is no REG_TYPE_99; write bytes"),
    ] {
        let error = clusreg::parse_value(kind, text).expect_err("does not fit");
        assert!(error.to_string().contains(part), "{error}");
        assert_eq!(error.win32(), ERROR_INVALID_DATA);
    }
    let huge = "a".repeat(clusreg::limits::MAX_VALUE_BYTES);
    assert!(matches!(clusreg::parse_value(ValueType::SZ, &huge), Err(Error::ValueTooLarge { .. })));
}

#[test]
fn types_have_names() {
    for (text, kind) in [
        ("REG_SZ", ValueType::SZ),
        ("reg_multi_sz", ValueType::MULTI_SZ),
        ("Dword", ValueType::DWORD),
        (" qword ", ValueType::QWORD),
        ("0x63", ValueType(99)),
        ("3", ValueType::BINARY),
    ] {
        assert_eq!(clusreg::parse_value_type(text), Ok(kind));
    }
    assert_eq!(ValueType::DWORD.to_string(), "REG_DWORD");
    assert_eq!(ValueType(99).name(), None);
    assert!(clusreg::parse_value_type("REG_").is_err());
    assert!(clusreg::parse_value_type("").is_err());
}

proptest! {
    #[test]
    fn strings_round_trip(text in "[^\0]*", items in prop::collection::vec("[^\0]+", 0..5)) {
        prop_assert_eq!(Value::sz(&text).as_sz(), Some(text));
        prop_assert_eq!(Value::multi_sz(&items).as_multi_sz(), Some(items));
    }

    #[test]
    fn accessors_and_parsers_never_panic(kind in 0u32..13, data: Vec<u8>, text: String) {
        let value = raw_value(ValueType(kind), &data);
        let _ = (value.as_sz(), value.as_dword(), value.as_qword(), value.as_multi_sz(), value.to_string());
        let _ = clusreg::parse_value(ValueType(kind), &text);
        let _ = clusreg::parse_value_type(&text);
    }
}
