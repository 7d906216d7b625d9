//! The description of a private property, and its encoding as a property list.
//!
//! The control codes of Windows report the format, the value and whether a property is read-only.
//! The rest is defined only in the library's property table. The ResUtil functions pass their table
//! to the monitor ([`HostTable::DeclareProperties`](crate::host::HostTable::DeclareProperties));
//! `resapi` answers [`DESCRIBE_PROPERTY_TABLE`].

use std::ops::RangeInclusive;

use wolfden_api::names::same;

use super::{Entry, Format, Property, Value, build_lists, parse};

/// The syntax that marks a field without a value.
const ABSENT: u32 = Format::Unknown.list_value();

/// A type control code of Wolfden's own, with read access. The output is the table of the private
/// properties of the type's resources, as encoded by [`Description::encode`]. Libraries do not have
/// to handle it.
pub const DESCRIBE_PROPERTY_TABLE: u32 = 0x020F_FFFD;

/// One of the values that a property may have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// For a string property, the value itself. For a numeric property, the name of `number`.
    pub name: String,
    /// `None` for a string property.
    pub number: Option<u32>,
}

/// One private property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    pub name: String,
    pub format: Format,
    pub is_read_only: bool,
    /// The property cannot be deleted.
    pub is_required: bool,
    /// The limits of an unsigned number.
    pub range: Option<RangeInclusive<u64>>,
    /// `None` if the library has no property table.
    pub default: Option<Value>,
    /// What the library reports now.
    pub value: Option<Value>,
    /// The unit of a number, such as `ms`.
    pub unit: Option<String>,
    /// The property's purpose, in a sentence or two.
    pub help: Option<String>,
    /// The allowed values, or empty if any value is allowed.
    pub choices: Vec<Choice>,
}

impl Description {
    /// A writable property of which nothing else is known.
    pub fn new(name: &str, format: Format) -> Description {
        let name = name.to_owned();
        Description {
            name,
            format,
            is_read_only: false,
            is_required: false,
            range: None,
            default: None,
            value: None,
            unit: None,
            help: None,
            choices: Vec::new(),
        }
    }

    /// A writable property of which only the value is known.
    pub fn from_value(name: &str, value: Value) -> Description {
        let format = Format::from_number(value.syntax() as u16).unwrap_or(Format::Binary);
        Description { value: Some(value), ..Description::new(name, format) }
    }

    /// Combines a library's property tables with its answers to GET_PRIVATE_PROPERTY_FMTS,
    /// GET_PRIVATE_PROPERTIES and GET_RO_PRIVATE_PROPERTIES. An answer that is malformed adds
    /// nothing.
    pub fn combine(
        declared: Vec<Description>,
        [formats, writable, read_only]: &[Vec<u8>; 3],
    ) -> Vec<Description> {
        let mut all = Vec::new();
        let formats = parse(formats).unwrap_or_default();
        for description in declared.into_iter().chain(formats.iter().filter_map(from_format_entry))
        {
            find_or_add(&mut all, description);
        }

        for (list, is_read_only) in [(writable, false), (read_only, true)] {
            for property in parse(list).unwrap_or_default() {
                let Ok(value) = property.value() else { continue };
                let description =
                    find_or_add(&mut all, Description::from_value(&property.name, value.clone()));
                description.value = Some(value);
                description.is_read_only |= is_read_only;
            }
        }
        all
    }

    /// A property list in which each property has one value for each field, and then two for each
    /// choice.
    pub fn encode(descriptions: impl IntoIterator<Item = Description>) -> Vec<u8> {
        build_lists(descriptions.into_iter().map(|description| {
            let Description {
                name,
                format,
                is_read_only,
                is_required,
                range,
                default,
                value,
                unit,
                help,
                choices,
            } = description;

            let (minimum, maximum) = range.map(RangeInclusive::into_inner).unzip();
            let fields = [
                Some(Value::Word(format as u16)),
                Some(Value::Dword(is_read_only.into())),
                Some(Value::Dword(is_required.into())),
                minimum.map(Value::ULargeInteger),
                maximum.map(Value::ULargeInteger),
                default,
                value,
                unit.map(Value::Sz),
                help.map(Value::Sz),
            ];
            let choices = choices
                .into_iter()
                .flat_map(|choice| [Some(Value::Sz(choice.name)), choice.number.map(Value::Dword)]);

            let or_absent = |field: Option<Value>| {
                field.unwrap_or(Value::Other { syntax: ABSENT, data: Vec::new() })
            };
            (name, fields.into_iter().chain(choices).map(or_absent).collect())
        }))
    }

    /// The reverse of [`Description::encode`]. Malformed entries are skipped.
    pub fn decode(bytes: &[u8]) -> Vec<Description> {
        let field =
            |entry: &Entry<'_>| if entry.syntax == ABSENT { None } else { entry.value().ok() };
        let is_set = |entry: &Entry<'_>| field(entry) == Some(Value::Dword(1));
        let limit = |entry: &Entry<'_>| entry.data.try_into().ok().map(u64::from_le_bytes);
        let text =
            |entry: &Entry<'_>| if let Value::Sz(text) = field(entry)? { Some(text) } else { None };
        let choice = |[name, number]: &[Entry<'_>; 2]| {
            let number =
                if let Some(Value::Dword(number)) = field(number) { Some(number) } else { None };
            Some(Choice { name: text(name)?, number })
        };

        let decode_one = |property: &Property<'_>| {
            let [
                _format,
                is_read_only,
                is_required,
                minimum,
                maximum,
                default,
                value,
                unit,
                help,
                choices @ ..,
            ] = &property.values[..]
            else {
                return None;
            };
            Some(Description {
                is_read_only: is_set(is_read_only),
                is_required: is_set(is_required),
                range: limit(minimum)
                    .zip(limit(maximum))
                    .map(|(minimum, maximum)| minimum..=maximum),
                default: field(default),
                value: field(value),
                unit: text(unit),
                help: text(help),
                choices: choices.as_chunks().0.iter().filter_map(choice).collect(),
                ..from_format_entry(property)?
            })
        };

        parse(bytes).unwrap_or_default().iter().filter_map(decode_one).collect()
    }
}

/// Reads an entry of a format list (reference 04.3). Some libraries send the number as a DWORD.
fn from_format_entry(property: &Property<'_>) -> Option<Description> {
    let number = match property.value().ok()? {
        Value::Word(number) => number,
        Value::Dword(number) => u16::try_from(number).ok()?,
        _ => return None,
    };
    Some(Description::new(&property.name, Format::from_number(number)?))
}

fn find_or_add(all: &mut Vec<Description>, new: Description) -> &mut Description {
    let index = all.iter().position(|known| same(&known.name, &new.name)).unwrap_or(all.len());
    if index == all.len() {
        all.push(new);
    }
    &mut all[index]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::property_list::{build, build_formats};

    fn port() -> Description {
        let (range, default) = (Some(1..=65_535), Some(Value::Dword(80)));
        Description { is_required: true, range, default, ..Description::new("Port", Format::Dword) }
    }

    #[test]
    fn descriptions_survive_encoding() {
        let empty_text = Description {
            is_read_only: true,
            ..Description::from_value("Path", Value::Sz(String::new()))
        };
        let choices = vec![
            Choice { name: String::new(), number: None },
            Choice { name: "on".into(), number: Some(1) },
        ];
        let explained = Description {
            unit: Some("ms".into()),
            help: Some("How long.".into()),
            choices,
            ..port()
        };
        let all = vec![port(), empty_text, Description::new("Blob", Format::Binary), explained];
        assert_eq!(Description::decode(&Description::encode(all.clone())), all);
    }

    #[test]
    fn tables_and_lists_are_combined_by_name() {
        let answers = [
            build_formats([("PORT", Format::Dword), ("Unset", Format::Long)]),
            build([("port", Value::Dword(8080)), ("Extra", Value::Sz("x".into()))]),
            build([("Hits", Value::ULargeInteger(3))]),
        ];
        let expected = [
            Description { value: Some(Value::Dword(8080)), ..port() },
            Description::new("Unset", Format::Long),
            Description {
                value: Some(Value::Sz("x".into())),
                ..Description::new("Extra", Format::Sz)
            },
            Description {
                is_read_only: true,
                value: Some(Value::ULargeInteger(3)),
                ..Description::new("Hits", Format::ULargeInteger)
            },
        ];
        assert_eq!(Description::combine(vec![port(), port()], &answers), expected);
    }

    #[test]
    fn malformed_lists_describe_nothing() {
        for bytes in [&b""[..], &[1, 0, 0, 0], &[0xFF; 64]] {
            assert_eq!(Description::decode(bytes), []);
            assert_eq!(Description::combine(Vec::new(), &[bytes; 3].map(<[u8]>::to_vec)), []);
        }
    }
}
