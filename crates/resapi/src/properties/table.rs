//! The table of private properties: names, formats, defaults, ranges, units, choices and help.
//!
//! The table decides what the control codes list, what a SET accepts (reference 04), and what forms
//! and `--help` show.

use resapi_sys_mock::abi::{REG_DWORD, REG_EXPAND_SZ};
use resapi_sys_mock::host;
use resapi_sys_mock::property_list::{Choice, Description, Entry, Format, Value};
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, ERROR_INVALID_DATA, ERROR_INVALID_PARAMETER,
};

use crate::{Error, Result};

/// One row of a property table. The derive macro makes these; only a handwritten table needs the
/// `const` functions.
#[derive(Clone, Copy, Debug)]
pub struct Property {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) is_required: bool,
    /// A number that has no value unless one is stored.
    pub(crate) is_optional: bool,
    pub(crate) is_read_only: bool,
    pub(crate) is_immediate: bool,
    pub(super) unit: Option<&'static str>,
    help: Option<&'static str>,
    /// The texts that it may have; empty for any.
    choices: &'static [&'static str],
    /// The numbers that it may have; empty for any.
    named_values: &'static [(u32, &'static str)],
}

/// Format with default and limits.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    Text { default: &'static str },
    Expand { default: &'static str },
    Number { format: Format, default: i128, minimum: i128, maximum: i128 },
    List,
    Bytes,
    FileTime,
}

impl Property {
    /// Text (`REG_SZ`), empty by default.
    pub const fn text(name: &'static str) -> Self {
        Self::new(name, Kind::Text { default: "" })
    }

    /// Text with `%NAME%` references (`REG_EXPAND_SZ`), empty by default.
    pub const fn expand(name: &'static str) -> Self {
        Self::new(name, Kind::Expand { default: "" })
    }

    /// A 32-bit number with its default.
    pub const fn number(name: &'static str, default: u32) -> Self {
        Self::integer(name, Format::Dword, default as i128, 0, u32::MAX as i128)
    }

    /// A number in any of the four integer formats, which must be able to hold the limits.
    pub(super) const fn integer(
        name: &'static str,
        format: Format,
        default: i128,
        minimum: i128,
        maximum: i128,
    ) -> Self {
        assert!(
            minimum <= default && default <= maximum,
            "the default is outside of its own range"
        );
        Self::new(name, Kind::Number { format, default, minimum, maximum })
    }

    /// A list of strings (`REG_MULTI_SZ`), empty by default.
    pub const fn list(name: &'static str) -> Self {
        Self::new(name, Kind::List)
    }

    /// Any bytes (`REG_BINARY`), none by default.
    pub const fn bytes(name: &'static str) -> Self {
        Self::new(name, Kind::Bytes)
    }

    /// A point in time (`FILETIME`), 0 by default.
    pub const fn file_time(name: &'static str) -> Self {
        Self::new(name, Kind::FileTime)
    }

    /// Inclusive limits of a number. Fails to compile for any other format, or if the default is
    /// out of range.
    pub const fn range(self, minimum: u32, maximum: u32) -> Self {
        match self.kind {
            Kind::Number { format, default, .. } => {
                let limited =
                    Self::integer(self.name, format, default, minimum as i128, maximum as i128);
                Self { kind: limited.kind, ..self }
            }
            Kind::Text { .. } | Kind::Expand { .. } | Kind::List | Kind::Bytes | Kind::FileTime => {
                panic!("only numbers have a range")
            }
        }
    }

    /// The default text.
    pub const fn or(self, default: &'static str) -> Self {
        match self.kind {
            Kind::Text { .. } => Self { kind: Kind::Text { default }, ..self },
            Kind::Expand { .. } => Self { kind: Kind::Expand { default }, ..self },
            Kind::Number { .. } | Kind::List | Kind::Bytes | Kind::FileTime => {
                panic!("only texts get their default here")
            }
        }
    }

    /// The resource cannot come online while this property is missing or empty, and it cannot be
    /// deleted.
    pub const fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Only the resource itself writes this property (with [`crate::Context::store`]); users see
    /// it.
    pub const fn read_only(self) -> Self {
        Self { is_read_only: true, ..self }
    }

    /// A new value takes effect at once, not at the next online:
    /// [`crate::ResourceType::properties_changed`] is called.
    pub const fn immediate(self) -> Self {
        Self { is_immediate: true, ..self }
    }

    /// Sets the unit of a number, such as `ms` or `MB`. Forms and `--help` show it.
    pub const fn unit(self, unit: &'static str) -> Self {
        Self { unit: Some(unit), ..self }
    }

    /// What the property is for, in a sentence or two. Forms and `--help` show it.
    pub const fn help(self, help: &'static str) -> Self {
        Self { help: Some(help), ..self }
    }

    /// Restricts the property to these strings and the default. Case does not matter, and the value
    /// is stored as it is given here. Fails to compile for any format other than
    /// [`Property::text`].
    pub const fn choices(self, choices: &'static [&'static str]) -> Self {
        assert!(
            matches!(self.kind, Kind::Text { .. }),
            "only strings have choices; numbers have named values"
        );
        Self { choices, ..self }
    }

    /// Restricts the property to these numbers. Each has a name that users can enter instead. Fails
    /// to compile for any other format, or if the default is not among them.
    pub const fn named_values(self, named_values: &'static [(u32, &'static str)]) -> Self {
        let Kind::Number { default, .. } = self.kind else {
            panic!("only numbers have named values; texts have choices")
        };

        let mut index = 0;
        while index < named_values.len() && named_values[index].0 as i128 != default {
            index += 1;
        }
        assert!(index < named_values.len(), "the default is not among the named values");
        Self { named_values, ..self }
    }

    const fn new(name: &'static str, kind: Kind) -> Self {
        Self {
            name,
            kind,
            is_required: false,
            is_optional: false,
            is_read_only: false,
            is_immediate: false,
            unit: None,
            help: None,
            choices: &[],
            named_values: &[],
        }
    }

    /// The name under which the property is stored.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        wolfden_api::names::same(self.name, name)
    }

    pub(crate) fn format(&self) -> Format {
        match self.kind {
            Kind::Text { .. } => Format::Sz,
            Kind::Expand { .. } => Format::ExpandSz,
            Kind::Number { format, .. } => format,
            Kind::List => Format::MultiSz,
            Kind::Bytes => Format::Binary,
            Kind::FileTime => Format::FileTime,
        }
    }

    /// What forms and `--help` show about the property.
    pub fn description(&self) -> Description {
        let range = match self.kind {
            // A description has room only for the limits of an unsigned number.
            Kind::Number { minimum, maximum, .. } => {
                u64::try_from(minimum).ok().map(|minimum| minimum..=maximum as u64)
            }
            Kind::Text { .. } | Kind::Expand { .. } | Kind::List | Kind::Bytes | Kind::FileTime => {
                None
            }
        };

        let texts = self.choices.iter().map(|name| (*name, None));
        let numbers = self.named_values.iter().map(|(number, name)| (*name, Some(*number)));
        Description {
            unit: self.unit.map(str::to_owned),
            help: self.help.map(str::to_owned),
            choices: texts
                .chain(numbers)
                .map(|(name, number)| Choice { name: name.to_owned(), number })
                .collect(),
            is_read_only: self.is_read_only,
            is_required: self.is_required,
            range,
            default: (!self.is_optional).then(|| self.default_value()),
            ..Description::new(self.name, self.format())
        }
    }

    /// The value while nothing is stored.
    pub(crate) fn default_value(&self) -> Value {
        match self.kind {
            Kind::Text { default } => Value::Sz(default.to_owned()),
            Kind::Expand { default } => Value::ExpandSz(default.to_owned()),
            Kind::Number { format: Format::Long, default, .. } => Value::Long(default as i32),
            Kind::Number { format: Format::LargeInteger, default, .. } => {
                Value::LargeInteger(default as i64)
            }
            Kind::Number { format: Format::ULargeInteger, default, .. } => {
                Value::ULargeInteger(default as u64)
            }
            Kind::Number { default, .. } => Value::Dword(default as u32),
            Kind::List => Value::MultiSz(Vec::new()),
            Kind::Bytes => Value::Binary(Vec::new()),
            Kind::FileTime => Value::FileTime(0),
        }
    }

    /// Checks an entry of a SET or VALIDATE list. `None` deletes the value (reference 04.1).
    pub(crate) fn validate_entry(&self, entry: &Entry<'_>) -> Result<Option<Value>> {
        if self.is_read_only {
            return Err(self.failure(ERROR_INVALID_PARAMETER, "is read-only: leave it out"));
        }
        if !self.accepts_syntax(entry.syntax) {
            let problem = format!("has the wrong type: send it as {:?}", self.format());
            return Err(self.failure(ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, &problem));
        }

        if entry.data.is_empty() {
            if self.is_required {
                return Err(
                    self.failure(ERROR_INVALID_PARAMETER, "is required and cannot be deleted")
                );
            }
            return Ok(None);
        }

        let value =
            entry.value().map_err(|error| self.failure(ERROR_INVALID_DATA, error.problem))?;
        let value = self.check(value)?;
        if self.is_required && is_empty(&value) {
            return Err(self.failure(ERROR_INVALID_PARAMETER, "is required and cannot be empty"));
        }
        Ok(Some(value))
    }

    /// Decodes a value from the registry. Anybody may have written it, so [`Property::check`] it
    /// before use.
    pub(crate) fn decode_stored(&self, stored: &host::Value) -> Result<Value> {
        let is_expand_for_text =
            matches!(self.kind, Kind::Text { .. }) && stored.kind == REG_EXPAND_SZ;
        // An export of Windows may have a time as eight bytes.
        let is_bytes_for_time =
            matches!(self.kind, Kind::FileTime) && stored.kind == resapi_sys_mock::abi::REG_BINARY;
        let (expected_kind, _) = self.default_value().to_registry();
        let is_compatible = stored.kind == expected_kind
            || is_expand_for_text
            || is_bytes_for_time
            || self.is_plain_for_expand(stored.kind);
        if !is_compatible {
            let problem = format!(
                "is stored as registry type {}, not {expected_kind}: set it again",
                stored.kind
            );
            return Err(self.failure(ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, &problem));
        }

        Value::from_bytes(self.format().list_value(), &stored.data).ok_or_else(|| {
            let problem = if stored.kind == REG_DWORD {
                "is stored with a wrong size: set it again"
            } else {
                "is stored with half a character: set it again"
            };
            self.failure(ERROR_INVALID_DATA, problem)
        })
    }

    /// True when an expandable text is stored as plain text.
    fn is_plain_for_expand(&self, kind: u32) -> bool {
        matches!(self.kind, Kind::Expand { .. }) && kind == resapi_sys_mock::abi::REG_SZ
    }

    /// Whether `syntax` is this property's format; an expandable text also accepts plain text.
    fn accepts_syntax(&self, syntax: u32) -> bool {
        let is_plain_for_expand =
            matches!(self.kind, Kind::Expand { .. }) && syntax == Format::Sz.list_value();
        syntax == self.format().list_value() || is_plain_for_expand
    }

    /// Checks format, range and choices of a value. Returns it as it is to be stored.
    pub(crate) fn check(&self, value: Value) -> Result<Value> {
        let refuse = |given: &dyn std::fmt::Debug, allowed: String| {
            self.failure(ERROR_INVALID_PARAMETER, &format!("is {given:?}: choose {allowed}"))
        };

        match (self.kind, &value) {
            (Kind::Number { format, minimum, maximum, .. }, _)
                if value.syntax() == format.list_value() =>
            {
                let number = integer_of(&value).expect("the format is that of an integer");
                if !self.named_values.is_empty()
                    && self.named_values.iter().all(|(named, _)| i128::from(*named) != number)
                {
                    let allowed: Vec<_> = self
                        .named_values
                        .iter()
                        .map(|(named, name)| format!("{named} ({name})"))
                        .collect();
                    return Err(refuse(&number, format!("one of {}", allowed.join(", "))));
                }
                if !(minimum..=maximum).contains(&number) {
                    let unit = self.unit.map(|unit| format!(" {unit}")).unwrap_or_default();
                    return Err(refuse(&number, format!("{minimum} to {maximum}{unit}")));
                }
                Ok(value)
            }
            (Kind::Text { default }, Value::Sz(text)) if !self.choices.is_empty() => {
                let choice = self
                    .choices
                    .iter()
                    .copied()
                    .chain([default])
                    .find(|choice| wolfden_api::names::same(choice, text));
                let choice = choice
                    .ok_or_else(|| refuse(text, format!("one of {}", self.choices.join(", "))))?;
                Ok(Value::Sz(choice.to_owned()))
            }
            (Kind::Text { .. }, Value::Sz(_))
            | (Kind::Expand { .. }, Value::ExpandSz(_) | Value::Sz(_))
            | (Kind::List, Value::MultiSz(_))
            | (Kind::Bytes, Value::Binary(_))
            | (Kind::FileTime, Value::FileTime(_)) => Ok(value),
            (
                Kind::Text { .. }
                | Kind::Expand { .. }
                | Kind::Number { .. }
                | Kind::List
                | Kind::Bytes
                | Kind::FileTime,
                _,
            ) => Err(self.failure(ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH, "has the wrong type")),
        }
    }

    /// A failure whose message names the property.
    pub(crate) fn failure(&self, code: u32, problem: &str) -> Error {
        Error::new(code, format!("property {} {problem}", self.name))
    }
}

/// The number in a value that has one of the four integer formats.
pub(super) fn integer_of(value: &Value) -> Option<i128> {
    match *value {
        Value::Dword(number) => Some(number.into()),
        Value::Long(number) => Some(number.into()),
        Value::ULargeInteger(number) => Some(number.into()),
        Value::LargeInteger(number) => Some(number.into()),
        _ => None,
    }
}

/// True for a value that a required property must not have.
pub(crate) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Sz(text) | Value::ExpandSz(text) | Value::ExpandedSz(text) => text.is_empty(),
        Value::MultiSz(list) => list.is_empty(),
        Value::Binary(data) | Value::SecurityDescriptor(data) | Value::Other { data, .. } => {
            data.is_empty()
        }
        Value::Dword(_)
        | Value::ULargeInteger(_)
        | Value::Long(_)
        | Value::LargeInteger(_)
        | Value::Word(_)
        | Value::FileTime(_) => false,
    }
}
