//! Common properties: the same for every kind of object.

use serde_json::Value as Json;
use wolfden_api::Refusal;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties;
use wolfden_view::request::JsonProperties;
use wolfden_view::values::from_json;

/// Checks properties against the table and turns them into values for the engine.
///
/// # Errors
/// A name is unknown or a number is out of range (Win32 error 87), a property is read-only (5089),
/// a value has the wrong type (5895), or a value does not fit its type (13).
pub(super) fn parse(
    kind: Kind,
    properties: &JsonProperties,
) -> Result<Vec<(String, Option<Value>)>, Refusal> {
    let convert = |(name, json): (&String, &Json)| {
        let definition = properties::check(kind, name, None)?;
        let value = if json.is_null() {
            None
        } else {
            Some(from_json(definition.name, definition.kind, json)?)
        };
        properties::check(kind, name, value.as_ref())?;
        Ok((definition.name.to_owned(), value))
    };
    properties.iter().map(convert).collect()
}
