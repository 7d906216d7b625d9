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
/// 87 for an unknown name or a number out of range, 5089 for a property that only the service sets,
/// 5895 for a value of another type, 13 for one that does not fit its type.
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
