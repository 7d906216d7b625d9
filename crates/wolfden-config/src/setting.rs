//! A property value as written in a document.
//!
//! People write `Priority = 3000`, `Address = "10.0.0.9"` and `Owners = ["n1", "n2"]`; that is
//! enough for nearly everything. A value that would not round-trip in this form states its type:
//! `{ type = "REG_QWORD", value = "5" }`, and if even that is lossy, its bytes.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, Serializer};
use wolfden_api::registry::{Value, ValueType};

/// Keys of the table form of a value, which states its type.
const TYPE: &str = "type";
const VALUE: &str = "value";
const BYTES: &str = "bytes";

/// Values, sorted by name.
pub type Settings = BTreeMap<String, Setting>;

/// The value of a property, as a document writes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Setting {
    /// A number: REG_DWORD, unless the property is a REG_QWORD.
    Number(u64),
    /// A text: REG_SZ.
    Text(String),
    /// A list of texts: REG_MULTI_SZ.
    List(Vec<String>),
    /// A value of another type, as one line of text.
    Typed {
        kind: ValueType,
        /// As [`clusreg::parse_value`] reads it.
        text: String,
    },
    /// A value of any type, byte by byte.
    Bytes {
        kind: ValueType,
        /// The bytes in hexadecimal.
        text: String,
    },
}

/// Why a setting cannot become a registry value. The text follows the name of the property.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingError {
    #[error("its type is {expected}, but {found} was given")]
    WrongType { expected: ValueType, found: ValueType },
    #[error("its type is {expected}, but a number was given")]
    UnexpectedNumber { expected: ValueType },
    #[error("it takes a number from 0 to {}", u32::MAX)]
    ExceedsDword,
    #[error("it must not contain a NUL character")]
    ContainsNul,
    #[error("list items must not be empty or contain a NUL character")]
    InvalidListItem,
    #[error(transparent)]
    InvalidText(#[from] clusreg::Error),
    /// The property takes a node, and the cluster has none of this name.
    #[error("node '{node}' is not in this cluster")]
    UnknownNode { node: String },
}

impl Setting {
    /// The shortest form that round-trips to exactly this value.
    #[must_use]
    pub fn from_value(value: &Value) -> Setting {
        let simple = match value.kind {
            ValueType::SZ => value.as_sz().map(Setting::Text),
            ValueType::DWORD => value.as_dword().map(|number| Setting::Number(number.into())),
            ValueType::MULTI_SZ => value.as_multi_sz().map(Setting::List),
            _ => None,
        };
        let is_exact =
            |setting: &Setting| setting.to_value(None).is_ok_and(|parsed| parsed == *value);
        if let Some(simple) = simple.filter(is_exact) {
            return simple;
        }

        let typed = Setting::Typed { kind: value.kind, text: value.to_string() };
        if is_exact(&typed) {
            return typed;
        }
        Setting::Bytes { kind: value.kind, text: Value::binary(value.data.clone()).to_string() }
    }

    /// Like [`Setting::from_value`], for a property of known type: a 64-bit number is written as a
    /// plain number.
    #[must_use]
    pub fn from_property(value: &Value, kind: ValueType) -> Setting {
        let number = value
            .as_qword()
            .filter(|number| kind == ValueType::QWORD && i64::try_from(*number).is_ok());
        number.map_or_else(|| Setting::from_value(value), Setting::Number)
    }

    /// Converts to a registry value. `expected` is the property's type, if known; a number converts
    /// to either numeric type.
    ///
    /// # Errors
    /// When the setting does not fit that type or cannot be stored.
    pub fn to_value(&self, expected: Option<ValueType>) -> Result<Value, SettingError> {
        let check_type = |value: Value| match expected {
            Some(kind) if kind != value.kind => {
                Err(SettingError::WrongType { expected: kind, found: value.kind })
            }
            Some(_) | None => Ok(value),
        };

        match self {
            Setting::Number(number) => match expected {
                Some(ValueType::QWORD) => Ok(Value::qword(*number)),
                Some(ValueType::DWORD) | None => {
                    let number = u32::try_from(*number);
                    number.map(Value::dword).map_err(|_| SettingError::ExceedsDword)
                }
                Some(kind) => Err(SettingError::UnexpectedNumber { expected: kind }),
            },
            Setting::Text(text) if text.contains('\0') => Err(SettingError::ContainsNul),
            Setting::Text(text) => check_type(Value::sz(text)),
            Setting::List(items)
                if items.iter().any(|item| item.is_empty() || item.contains('\0')) =>
            {
                Err(SettingError::InvalidListItem)
            }
            Setting::List(items) => check_type(Value::multi_sz(items)),
            Setting::Typed { kind, text } => check_type(clusreg::parse_value(*kind, text)?),
            Setting::Bytes { kind, text } => {
                let bytes = clusreg::parse_value(ValueType::BINARY, text)?;
                check_type(Value { kind: *kind, data: bytes.data })
            }
        }
    }

    /// The strings in the setting.
    pub(crate) fn strings(&self) -> &[String] {
        match self {
            Setting::Text(text)
            | Setting::Typed { kind: ValueType::EXPAND_SZ | ValueType::LINK, text } => {
                std::slice::from_ref(text)
            }
            Setting::List(items) => items,
            Setting::Number(_) | Setting::Typed { .. } | Setting::Bytes { .. } => &[],
        }
    }

    /// Mutable references to the strings in the setting.
    pub fn strings_mut(&mut self) -> Vec<&mut String> {
        match self {
            Setting::Text(text) => vec![text],
            Setting::List(items) => items.iter_mut().collect(),
            Setting::Typed { kind: ValueType::EXPAND_SZ | ValueType::LINK, text } => vec![text],
            Setting::Number(_) | Setting::Typed { .. } | Setting::Bytes { .. } => Vec::new(),
        }
    }
}

impl Serialize for Setting {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (kind, name, text) = match self {
            // TOML integers are signed 64-bit.
            Setting::Number(number) => match i64::try_from(*number) {
                Ok(number) => return serializer.serialize_i64(number),
                Err(_) => (ValueType::QWORD, VALUE, number.to_string()),
            },
            Setting::Text(text) => return serializer.serialize_str(text),
            Setting::List(items) => return items.serialize(serializer),
            Setting::Typed { kind, text } => (*kind, VALUE, text.clone()),
            Setting::Bytes { kind, text } => (*kind, BYTES, text.clone()),
        };

        let mut map = serializer.serialize_map(Some(2))?;
        map.serialize_entry(TYPE, &kind.to_string())?;
        map.serialize_entry(name, &text)?;
        map.end()
    }
}

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Setting, D::Error> {
        struct SettingVisitor;
        impl<'de> Visitor<'de> for SettingVisitor {
            type Value = Setting;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a number, a string, a list of strings, or { type = \"REG_...\", value = \
                     \"...\" }",
                )
            }

            fn visit_bool<E: de::Error>(self, is_set: bool) -> Result<Setting, E> {
                Ok(Setting::Number(is_set.into()))
            }

            fn visit_u64<E: de::Error>(self, number: u64) -> Result<Setting, E> {
                Ok(Setting::Number(number))
            }

            fn visit_i64<E: de::Error>(self, number: i64) -> Result<Setting, E> {
                let number = u64::try_from(number)
                    .map_err(|_| E::custom("a property cannot be a negative number"))?;
                Ok(Setting::Number(number))
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Setting, E> {
                Ok(Setting::Text(text.to_owned()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Setting, A::Error> {
                let mut list = Vec::new();
                while let Some(item) = items.next_element()? {
                    list.push(item);
                }
                Ok(Setting::List(list))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Setting, A::Error> {
                let mut kind = None;
                let mut value = None;
                let mut bytes = None;
                while let Some((name, text)) = map.next_entry::<String, String>()? {
                    match name.as_str() {
                        TYPE => {
                            let number = text.strip_prefix("REG_TYPE_").unwrap_or(&text);
                            kind =
                                Some(clusreg::parse_value_type(number).map_err(de::Error::custom)?);
                        }
                        VALUE => value = Some(text),
                        BYTES => bytes = Some(text),
                        other => {
                            return Err(de::Error::unknown_field(other, &[TYPE, VALUE, BYTES]));
                        }
                    }
                }

                let kind = kind.ok_or_else(|| de::Error::missing_field(TYPE))?;
                match (value, bytes) {
                    (Some(text), None) => Ok(Setting::Typed { kind, text }),
                    (None, Some(text)) => Ok(Setting::Bytes { kind, text }),
                    (Some(_), Some(_)) | (None, None) => {
                        Err(de::Error::custom("it takes either value or bytes"))
                    }
                }
            }
        }

        deserializer.deserialize_any(SettingVisitor)
    }
}
