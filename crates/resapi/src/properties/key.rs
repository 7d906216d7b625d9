//! The link between a field and its row in the property table.

use std::marker::PhantomData;

use super::table::Kind;
use super::{Format, Property, PropertyValue, Stored};
use crate::{Result, ResultExt, Value};

/// Identifies a property whose field has the type `T`. The derive macro defines one per field, such
/// as `Settings::PORT`.
#[derive(Debug)]
pub struct Key<T> {
    property: Property,
    field: PhantomData<fn() -> T>,
}

/// The contents of a field's `#[property(..)]`.
#[doc(hidden)]
pub struct Attributes {
    pub name: &'static str,
    pub help: &'static str,
    pub unit: &'static str,
    pub default_text: Option<&'static str>,
    pub default_number: Option<u32>,
    pub range: Option<(u32, u32)>,
    pub expand: bool,
    pub read_only: bool,
    pub immediate: bool,
}

impl<T> Key<T> {
    /// The name under which the property is stored.
    pub const fn name(&self) -> &'static str {
        self.property.name
    }

    /// The property's row in the table.
    pub const fn property(&self) -> Property {
        self.property
    }
}

impl<T> Clone for Key<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Key<T> {}

#[doc(hidden)]
impl<T: PropertyValue> Key<T> {
    /// Evaluated at compile time, so each panic is a compiler error.
    pub const fn declare(attributes: Attributes) -> Self {
        let name = attributes.name;
        let mut property = match T::FORMAT {
            Format::Text if attributes.expand => Property::expand(name),
            Format::Text => Property::text(name),
            Format::Choices(choices) => Property::text(name).choices(choices),
            Format::Number { max } => attributes.number(0, max),
            Format::NamedNumbers(values) => {
                attributes.number(values[0].0, u32::MAX).named_values(values)
            }
            Format::Duration => {
                assert!(
                    matches!(attributes.unit.as_bytes(), b"s" | b"ms"),
                    "a Duration needs the unit \"s\" or \"ms\""
                );
                attributes.number(0, u32::MAX)
            }
            Format::List => Property::list(name),
            Format::Bytes => Property::bytes(name),
            Format::FileTime => Property::file_time(name),
        };

        let is_number = matches!(property.kind, Kind::Number { .. });
        assert!(is_number || attributes.range.is_none(), "only a number has a range");
        assert!(
            is_number || attributes.default_number.is_none(),
            "the default does not suit the type of the field"
        );
        assert!(
            !attributes.expand || matches!(T::FORMAT, Format::Text),
            "only text can be expanded"
        );

        if let Some(text) = attributes.default_text {
            if let Format::Choices(choices) = T::FORMAT {
                assert!(
                    contains(choices, text),
                    "the default is not among the choices, which are in kebab-case"
                );
            }
            property = property.or(text);
        }
        if !attributes.unit.is_empty() {
            property = property.unit(attributes.unit);
        }
        if !attributes.help.is_empty() {
            property = property.help(attributes.help);
        }

        let has_default = attributes.default_text.is_some() || attributes.default_number.is_some();
        property.is_required = !has_default && !T::MAY_BE_EMPTY && !attributes.read_only;
        property.is_read_only = attributes.read_only;
        property.is_immediate = attributes.immediate;
        Self { property, field: PhantomData }
    }

    pub fn load(&self, stored: &Stored) -> Result<T> {
        stored.check_present(&self.property)?;
        self.parse(&stored.value_or_default(&self.property))
    }

    pub fn parse(&self, value: &Value) -> Result<T> {
        let unit = self.property.unit.unwrap_or_default();
        let parsed = match (self.property.kind, value) {
            (Kind::Expand { .. }, Value::Sz(text) | Value::ExpandSz(text)) => {
                T::parse(&Value::Sz(expand(text)), unit)
            }
            _ => T::parse(value, unit),
        };
        parsed.context(format_args!("property {}", self.name()))
    }
}

impl Attributes {
    pub const NONE: Self = Self {
        name: "",
        help: "",
        unit: "",
        default_text: None,
        default_number: None,
        range: None,
        expand: false,
        read_only: false,
        immediate: false,
    };

    /// Declares a numeric property. Without a declared default, it shows `fallback` or the range's
    /// minimum, whichever is greater. `limit` is the largest value of the field's type.
    const fn number(&self, fallback: u32, limit: u32) -> Property {
        let (min, max) = if let Some(range) = self.range { range } else { (0, limit) };
        assert!(max <= limit, "the range exceeds the type of the field");
        let default = match self.default_number {
            Some(number) => number,
            None if fallback > min => fallback,
            None => min,
        };
        Property::number(self.name, default).range(min, max)
    }
}

/// `choices.contains(&text)`, which is not available at compile time.
const fn contains(choices: &[&str], text: &str) -> bool {
    const fn are_equal(left: &[u8], right: &[u8]) -> bool {
        match (left, right) {
            ([first, left @ ..], [second, right @ ..]) => {
                *first == *second && are_equal(left, right)
            }
            _ => left.len() == right.len(),
        }
    }

    match choices {
        [first, rest @ ..] => are_equal(first.as_bytes(), text.as_bytes()) || contains(rest, text),
        [] => false,
    }
}

/// Replaces each `%NAME%` with that environment variable. As on Windows, an unknown name is left as
/// it is.
fn expand(mut text: &str) -> String {
    let mut expanded = String::new();
    while let Some((before, after)) = text.split_once('%') {
        expanded.push_str(before);
        text = after;
        if let Some((name, rest)) = after.split_once('%')
            && let Ok(value) = std::env::var(name)
        {
            expanded.push_str(&value);
            text = rest;
        } else {
            expanded.push('%');
        }
    }
    expanded + text
}
