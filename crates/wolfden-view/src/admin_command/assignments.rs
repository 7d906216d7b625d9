//! `NAME=VALUE` arguments, as JSON for the REST API or as operations.

use serde_json::Value as Json;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::ValueType;
use wolfden_api::rpc::Kind;
use wolfden_api::{Operation, Refusal};
use wolfden_engine::state::{ClusterState, properties};

use crate::request::JsonProperties;
use crate::role::FieldView;
use crate::values::{
    check_stated_type, from_json_lenient, parse_type_name, parse_value, split_type, to_json,
    with_type,
};

type Result<T> = std::result::Result<T, Refusal>;

/// One `NAME[:TYPE]=VALUE` argument.
#[derive(Clone, Copy)]
struct Assignment<'a> {
    name: &'a str,
    /// The type given after the name, if any.
    kind: Option<ValueType>,
    /// The value. Empty resets the property to its default.
    text: &'a str,
}

/// Whether the arguments only name properties to show, and assign none.
#[must_use]
pub fn is_query(args: &[String]) -> bool {
    args.iter().all(|arg| !arg.contains('='))
}

/// The arguments that assign these values to these names.
#[must_use]
pub fn from_pairs(pairs: &[(String, String)]) -> Vec<String> {
    pairs.iter().map(|(name, text)| format!("{name}={text}")).collect()
}

/// The name and the value of each well-formed argument.
#[must_use]
pub fn to_pairs(args: &[String]) -> Vec<(String, String)> {
    let assignments = args.iter().filter_map(|arg| parse(arg).ok());
    assignments.map(|assignment| (assignment.name.to_owned(), assignment.text.to_owned())).collect()
}

fn invalid(text: String) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
}

fn parse(arg: &str) -> Result<Assignment<'_>> {
    let (name, text) = arg.split_once('=').ok_or_else(|| {
        invalid(format!(
            "'{arg}' is not an assignment. Use NAME=VALUE to set a property or NAME= to reset it."
        ))
    })?;

    let typed = name
        .rsplit_once(':')
        .and_then(|(name, kind)| Some((name, clusreg::parse_value_type(kind).ok()?)));
    let (name, kind) = typed.map_or((name, None), |(name, kind)| (name, Some(kind)));

    if name.is_empty() {
        return Err(invalid(format!("'{arg}' has no name before the equals sign.")));
    }
    Ok(Assignment { name, kind, text })
}

/// Parses assignments to the common properties of a kind of object, converting each value to the
/// property's declared type.
///
/// # Errors
/// An argument is malformed or repeated.
pub fn parse_common(kind: Kind, args: &[String]) -> Result<JsonProperties> {
    parse_all(args, |a| {
        let declared = properties::find(kind, a.name).map(|p| p.kind);
        check_type(a, declared)?;
        // An unknown property is sent as text; the cluster's refusal lists the known ones.
        convert(a, a.kind.or(declared).unwrap_or(ValueType::SZ))
    })
}

/// Parses assignments to private properties. Only the resource library knows their types, so a
/// value without an explicit type is sent as text and converted by the cluster.
///
/// # Errors
/// An argument is malformed or repeated.
pub fn parse_private(args: &[String]) -> Result<JsonProperties> {
    parse_all(args, |a| match a.kind {
        Some(kind) => Ok(with_type(kind, convert(a, kind)?)),
        None => Ok(Json::from(a.text)),
    })
}

fn parse_all(
    args: &[String],
    convert_value: impl Fn(&Assignment<'_>) -> Result<Json>,
) -> Result<JsonProperties> {
    let mut members = JsonProperties::new();
    for arg in args {
        let assignment = parse(arg)?;
        let value =
            if assignment.text.is_empty() { Json::Null } else { convert_value(&assignment)? };
        if members.keys().any(|name| wolfden_api::names::same(name, assignment.name)) {
            return Err(invalid(format!("'{}' is set twice.", assignment.name)));
        }
        members.insert(assignment.name.to_owned(), value);
    }
    Ok(members)
}

fn check_type(assignment: &Assignment<'_>, declared: Option<ValueType>) -> Result<()> {
    let types = assignment.kind.zip(declared);
    types.map_or(Ok(()), |(stated, declared)| check_stated_type(assignment.name, stated, declared))
}

fn convert(assignment: &Assignment<'_>, kind: ValueType) -> Result<Json> {
    parse_value(kind, assignment.text)
        .map_err(|e| {
            invalid(format!("'{}': {e}.", assignment.name)).with_fact("Property", assignment.name)
        })
        .map(|value| to_json(&value))
}

/// The operation that sets common properties.
///
/// # Errors
/// There is no such property, or a value does not fit it.
pub fn set_common(object: Object, args: &[String]) -> Result<Operation> {
    let json = parse_common(object.kind(), args)?;
    let mut values = Vec::new();
    for (name, text) in to_pairs(args) {
        let property = properties::check(object.kind(), &name, None)?;
        let value = (!text.is_empty())
            .then(|| from_json_lenient(property.name, property.kind, &json[&name]));
        values.push((property.name.to_owned(), value.transpose()?));
    }
    Ok(Operation::SetProperties { object, values })
}

/// The operation that sets private properties without asking a library. `table` gives their types.
/// A property that is not in the table keeps its stored type, or becomes a number or text.
pub(super) fn set_private(
    state: &ClusterState,
    object: Object,
    args: &[String],
    table: &[FieldView],
) -> Result<Operation> {
    let json = parse_private(args)?;
    let mut values = Vec::new();
    for arg in args {
        let assignment @ Assignment { name, kind: given, text } = parse(arg)?;
        let field = table.iter().find(|field| wolfden_api::names::same(&field.name, name));
        let declared = field.and_then(|field| parse_type_name(&field.kind).ok());
        let stored = state.hive.value(&object.parameters_key(), name).map(|value| value.kind);
        // Digits that a number would not keep, as in 007, are text.
        let is_number = text.parse::<u32>().is_ok_and(|number| number.to_string() == *text);
        let guessed = if is_number { ValueType::DWORD } else { ValueType::SZ };

        check_type(&assignment, declared)?;
        let kind = declared.or(given).or(stored).unwrap_or(guessed);
        let choice = field
            .iter()
            .flat_map(|field| &field.choices)
            .find(|choice| wolfden_api::names::same(&choice.name, text));
        let json = choice.map_or(split_type(&json[name])?.1, |choice| &choice.value);
        let value = (!text.is_empty()).then(|| from_json_lenient(name, kind, json));
        values.push((name.to_owned(), value.transpose()?));
    }
    Ok(Operation::SetPrivate { object, values })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn to_strings(args: &[&str]) -> Vec<String> {
        args.iter().map(|w| (*w).to_owned()).collect()
    }

    #[test]
    fn value_type_is_the_declared_one_unless_given_explicitly() {
        let check = |arg: &str, expected: Json| {
            assert_eq!(
                parse_common(Kind::Group, &to_strings(&[arg])).ok().map(|values| json!(values)),
                Some(expected),
                "{arg}"
            );
        };
        check("Priority=3000", json!({ "Priority": 3000 }));
        check("priority=0x10", json!({ "priority": 16 }));
        check("Description=a=b", json!({ "Description": "a=b" }));
        check("Description=", json!({ "Description": null }));
        check("AntiAffinityClassNames=a, b", json!({ "AntiAffinityClassNames": ["a", "b"] }));
        check("Priority:REG_SZ=3", json!({ "Priority": "3" }));
        check("Unknown=7", json!({ "Unknown": "7" }));
        let private =
            |arg: &str| parse_private(&to_strings(&[arg])).ok().map(|values| json!(values));
        assert_eq!(private("Port=80"), Some(json!({ "Port": "80" })));
        assert_eq!(
            private("Port:DWORD=80"),
            Some(json!({ "Port": { "Type": "REG_DWORD", "Value": 80 } }))
        );
        assert_eq!(private("Path=c:\\x:y"), Some(json!({ "Path": "c:\\x:y" })));
        assert_eq!(private("odd:name=1"), Some(json!({ "odd:name": "1" })));
    }

    #[test]
    fn malformed_assignment_is_refused() {
        for bad in [
            &["Priority"][..],
            &["=1"],
            &["Priority=high"],
            &["Priority=1", "priority=2"],
            &["Description:BINARY=00ff"],
        ] {
            assert!(parse_common(Kind::Group, &to_strings(bad)).is_err(), "{bad:?}");
        }
    }
}
