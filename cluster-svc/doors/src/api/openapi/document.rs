//! Builds the description from the rows (`routes`) and the types they name.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::Schema;

use crate::api::refused::RefusalBody;
use crate::api::routes::{all, full_path};
use crate::api::row::{Row, Shape};
use crate::api::views::{Accepted, Snapshot};

/// Schemas by name.
type Schemas = Vec<(String, RefOr<Schema>)>;

/// A type with a schema.
#[derive(Clone, Copy)]
pub(crate) struct Type {
    name: fn() -> Cow<'static, str>,
    /// Adds the schema of the type, and those that it refers to.
    collect: fn(&mut Schemas),
}

impl Type {
    pub(crate) fn of<T: ToSchema>() -> Type {
        fn collect<T: ToSchema>(schemas: &mut Schemas) {
            schemas.push((T::name().into_owned(), T::schema()));
            T::schemas(schemas);
        }
        Type { name: T::name, collect: collect::<T> }
    }
}

/// The whole description.
fn document() -> Value {
    let mut paths: BTreeMap<String, Value> = BTreeMap::new();
    // What every change answers, every refusal is, and the stream sends.
    let mut types = vec![Type::of::<Accepted>(), Type::of::<RefusalBody>(), Type::of::<Snapshot>()];
    for row in all() {
        let path = full_path(&row.path).replace("{*", "{");
        paths.entry(path).or_insert_with(|| json!({}))[row.method.word()] = describe(&row);
        types.extend([row.body, row.answer].into_iter().filter_map(of_shape));
    }
    let mut schemas = Schemas::new();
    types.iter().for_each(|known| (known.collect)(&mut schemas));
    let schemas: BTreeMap<String, Value> =
        schemas.into_iter().map(|(name, schema)| (name, serde_json::to_value(schema).unwrap_or_default())).collect();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Wolfden",
            "description": "REST API of a node of the cluster.",
            "version": env!("CARGO_PKG_VERSION"),
        },
        "paths": paths,
        "components": { "schemas": schemas },
    })
}

fn of_shape(shape: Shape) -> Option<Type> {
    match shape {
        Shape::One(known) | Shape::List(known) | Shape::Map(known) => Some(known),
        Shape::Empty | Shape::Names | Shape::Free | Shape::Text | Shape::Bytes | Shape::Stream | Shape::Accepted => {
            None
        }
    }
}

fn describe(row: &Row) -> Value {
    let in_path = row.path.split('/').filter_map(|s| s.strip_prefix('{')?.strip_suffix('}'));
    let is_change = matches!(row.answer, Shape::Accepted);
    let in_query = row.query.iter().copied().chain(is_change.then_some("wait"));
    let parameter = |name: &str, place: &str| json!({ "name": name.trim_start_matches('*'), "in": place, "required": place == "path", "schema": { "type": "string" } });
    let parameters: Vec<Value> =
        in_path.map(|n| parameter(n, "path")).chain(in_query.map(|n| parameter(n, "query"))).collect();
    let (status, what) = if is_change { ("202", "Accepted") } else { ("200", "Answered") };
    let refusal = json!({ "description": "Refused", "content": content("application/json", reference("RefusalBody")) });
    let mut described = json!({
        "summary": row.summary,
        "operationId": operation_id(row),
        "parameters": parameters,
        "responses": { status: { "description": what, "content": content_of(row.answer) }, "default": refusal },
    });
    if !matches!(row.body, Shape::Empty) {
        described["requestBody"] = json!({ "required": false, "content": content_of(row.body) });
    }
    described
}

fn operation_id(row: &Row) -> String {
    let words = row.path.split(|c: char| !c.is_ascii_alphanumeric()).filter(|w| !w.is_empty());
    [row.method.word()].into_iter().chain(words).collect::<Vec<_>>().join("_")
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn content(kind: &str, schema: Value) -> Value {
    json!({ kind: { "schema": schema } })
}

fn content_of(shape: Shape) -> Value {
    let json_of = |schema| content("application/json", schema);
    match shape {
        Shape::Empty => json!({}),
        Shape::One(known) => json_of(reference(&(known.name)())),
        Shape::List(known) => json_of(json!({ "type": "array", "items": reference(&(known.name)()) })),
        Shape::Map(known) => json_of(json!({ "type": "object", "additionalProperties": reference(&(known.name)()) })),
        Shape::Names => json_of(json!({ "type": "array", "items": { "type": "string" } })),
        Shape::Free => json_of(json!({ "type": "object", "additionalProperties": true })),
        Shape::Accepted => json_of(reference("Accepted")),
        Shape::Bytes => content("application/octet-stream", json!({ "type": "string", "format": "binary" })),
        Shape::Text => content("text/plain", json!({ "type": "string" })),
        Shape::Stream => content("text/event-stream", json!({ "type": "string" })),
    }
}

#[test]
fn the_description_that_is_served_is_that_of_the_rows() {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web-ui/openapi.json");
    let text = format!("{}\n", serde_json::to_string_pretty(&document()).expect("it is JSON"));
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::write(&path, &text).expect("the page's folder");
    }
    let present = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(present == text, "web-ui/openapi.json is stale: run this test with UPDATE_EXPECT=1, and commit it");
}

#[test]
fn every_reference_leads_to_a_shape() {
    let document = document();
    let mut open = vec![&document];
    let mut seen = 0;
    while let Some(value) = open.pop() {
        if let Some(target) = value.get("$ref").and_then(Value::as_str) {
            let pointer = target.strip_prefix('#').expect("references stay inside the document");
            assert!(document.pointer(pointer).is_some(), "{target} leads nowhere");
            seen += 1;
        }
        match value {
            Value::Array(items) => open.extend(items),
            Value::Object(members) => open.extend(members.values()),
            _ => {}
        }
    }
    assert!(seen > all().len(), "{seen} references");
}
