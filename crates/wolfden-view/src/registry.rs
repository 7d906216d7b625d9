//! Keys and values of the cluster registry, and common properties.

use std::collections::BTreeMap;

use clusreg::Key;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use wolfden_api::Time;
use wolfden_api::object::Object;
use wolfden_api::registry::{Value, ValueType};
use wolfden_engine::state::properties::{self, Property, common};

use super::{ViewContext, rfc3339};
use crate::context::monitor_process_id;
use crate::values::{to_json, type_name};

/// A key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct KeyView {
    /// Its path below the root.
    pub path: String,
    /// When it was last changed.
    pub last_write: String,
    /// Its values.
    pub values: Vec<RegistryValue>,
    /// Names of its direct subkeys.
    pub keys: Vec<String>,
}

/// A value of a key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct RegistryValue {
    /// Its name; empty for the default value of the key.
    pub name: String,
    /// `REG_SZ`, `REG_EXPAND_SZ`, `REG_BINARY`, `REG_DWORD`, `REG_MULTI_SZ`, `REG_QWORD`; a number
    /// for others.
    #[serde(rename = "Type")]
    pub kind: String,
    /// Text, number, list of strings; base64 for all others.
    #[cfg_attr(feature = "schema", schema(value_type = serde_json::Value))]
    pub value: Json,
}

impl KeyView {
    /// A key as it is now.
    #[must_use]
    pub fn new(key: Key<'_>) -> KeyView {
        KeyView {
            path: key.path(),
            last_write: rfc3339(Time(key.last_write().unix_ms())),
            values: key.values().map(|(name, value)| RegistryValue::new(name, value)).collect(),
            keys: key.subkeys().map(|k| k.name().to_owned()).collect(),
        }
    }
}

impl RegistryValue {
    /// One value.
    #[must_use]
    pub fn new(name: &str, value: &Value) -> RegistryValue {
        RegistryValue { name: name.to_owned(), kind: type_name(value.kind), value: to_json(value) }
    }
}

/// A common or private property of an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct PropertyView {
    /// The current value; null if unset and without a default.
    #[cfg_attr(feature = "schema", schema(value_type = serde_json::Value))]
    pub value: Json,
    /// `REG_SZ`, `REG_DWORD` and so on.
    #[serde(rename = "Type")]
    pub kind: String,
    /// Its default; null if it has none, or its library does not report one.
    #[cfg_attr(feature = "schema", schema(value_type = serde_json::Value))]
    pub default: Json,
    /// Only the service or the resource library sets it.
    pub read_only: bool,
    /// The minimum value; null if unbounded.
    pub minimum: Option<u64>,
    /// The maximum value; null if unbounded.
    pub maximum: Option<u64>,
    /// What a number counts, such as `ms`; absent if that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<String>,
    /// What it is for; absent if that is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub help: Option<String>,
    /// The values that it may have; absent if any will do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub choices: Vec<ChoiceView>,
}

/// One of the values that a property may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct ChoiceView {
    /// The text itself, or what the number stands for. It is accepted in place of the number.
    pub name: String,
    #[cfg_attr(feature = "schema", schema(value_type = serde_json::Value))]
    pub value: Json,
}

/// The common properties of an object, by name: those that the cluster's version of Windows has,
/// and others that are set.
#[must_use]
pub fn properties(context: ViewContext<'_>, object: &Object) -> BTreeMap<String, PropertyView> {
    let windows = context.state.config.windows;
    let key = object.key();
    let is_shown = |p: &&Property| {
        p.is_listed_in(windows)
            || (!p.read_only && context.state.hive.value(&key, p.name).is_some())
    };

    let view = |p: &Property| {
        let default = p.default_in(windows).map_or(Json::Null, Json::from);
        let value = property_value(context, object, p).map_or(Json::Null, |v| to_json(&v));
        let (unit, help, choices) = crate::role::explain(p);
        let is_number = p.kind == ValueType::DWORD || p.kind == ValueType::QWORD;
        PropertyView {
            value,
            kind: type_name(p.kind),
            default,
            read_only: p.read_only,
            minimum: if is_number { p.min } else { None },
            maximum: if is_number { p.max } else { None },
            unit,
            help,
            choices,
        }
    };

    properties::for_kind(object.kind())
        .filter(is_shown)
        .map(|p| (p.name.to_owned(), view(p)))
        .collect()
}

/// The value of MonitorProcessId, from the owner node's last report of its processes.
fn monitor_process_id_value(
    context: ViewContext<'_>,
    object: &Object,
    property: &Property,
) -> Option<Value> {
    let Object::Resource(id) = object else { return None };
    if property.name != common::resource::MONITOR_PROCESS_ID {
        return None;
    }
    let resource = context.state.resources.get(id)?;
    monitor_process_id(context, resource).map(Value::dword)
}

/// The current value of a common property: computed, stored, or the default.
#[must_use]
pub fn property_value(
    context: ViewContext<'_>,
    object: &Object,
    property: &Property,
) -> Option<Value> {
    if (object, property.name) == (&Object::Cluster, common::cluster::PREVENT_QUORUM) {
        return Some(Value::dword(u32::from(context.local.prevent_quorum)));
    }
    monitor_process_id_value(context, object, property)
        .or_else(|| context.state.computed_property(object, property))
        .or_else(|| properties::read(&context.state.hive, property, &object.key()))
}
