//! Cmdlet JSON: `Get-ClusterGroup | ConvertTo-Json` and similar.
//!
//! An object's kind is inferred from its members. Enumerations are numbers or words, and a nested object may be just
//! its name, because ConvertTo-Json stops at two levels.

use clusreg::{Value, ValueType};
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::quorum::Model;
use cluster_engine::state::property;
use serde_json::{Map, Value as Json};

use super::gathered::Gathered;
use crate::findings::Mark;

/// Levels of arrays and wrappers that are looked into.
const MOST_LEVELS: usize = 8;

type Object = Map<String, Json>;

/// Puts all objects into what is gathered.
pub(super) fn read(text: &str, gathered: &mut Gathered) -> Result<(), String> {
    // Several answers in one file stand one after the other.
    let mut count = 0;
    for json in serde_json::Deserializer::from_str(text.trim_start_matches('\u{FEFF}')).into_iter::<Json>() {
        let json = json.map_err(|error| format!("{error}; write it again with: | ConvertTo-Json -Depth 4"))?;
        count += look(&json, gathered, 0);
    }
    if count == 0 {
        return Err(
            "it contains no cluster object; run, for example: Get-ClusterGroup | ConvertTo-Json -Depth 4".to_owned()
        );
    }
    Ok(())
}

fn look(json: &Json, gathered: &mut Gathered, level: usize) -> usize {
    match json {
        Json::Array(items) if level < MOST_LEVELS => items.iter().map(|item| look(item, gathered, level + 1)).sum(),
        Json::Object(object) if level < MOST_LEVELS => {
            if take(object, gathered) {
                return 1;
            }
            // Windows PowerShell puts an array into { "value": [], "Count": 0 }; people put several answers into one object.
            object
                .values()
                .filter(|inner| inner.is_array() || inner.is_object())
                .map(|i| look(i, gathered, level + 1))
                .sum()
        }
        Json::Array(_) | Json::Object(_) | Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => 0,
    }
}

fn take(object: &Object, gathered: &mut Gathered) -> bool {
    let has = |name: &str| member(object, name).is_some();
    let name = named(member(object, "Name"));
    match () {
        () if has("ClusterObject") && has("OwnerNodes") => owners(object, gathered),
        () if has("ClusterObject") && has("Value") => parameter(object, gathered),
        () if has("DependencyExpression") && has("Resource") => {
            let resource = named(member(object, "Resource")).unwrap_or_default();
            let text = named(member(object, "DependencyExpression")).unwrap_or_default();
            gathered.expressions.push((resource, text));
        }
        () if has("QuorumResource") && has("Cluster") => quorum(object, gathered),
        () => {
            let Some(name) = name else { return false };
            match () {
                () if has("ResourceType") && has("OwnerGroup") => resource(object, &name, gathered),
                () if has("DllName") => common(object, Kind::ResourceType, &name, gathered),
                () if has("GroupType") || (has("OwnerNode") && has("FailoverThreshold")) => {
                    common(object, Kind::Group, &name, gathered);
                }
                () if has("NodeWeight") || has("NodeHighestVersion") => common(object, Kind::Node, &name, gathered),
                () if has("AddressMask") && has("Role") => common(object, Kind::Network, &name, gathered),
                () if has("SameSubnetDelay") || has("ClusSvcHangTimeout") => {
                    gathered.set("", "ClusterName", Value::sz(&name));
                    properties(object, Kind::Cluster, "", &name, gathered);
                }
                () => return false,
            }
        }
    }
    true
}

fn member<'a>(object: &'a Object, name: &str) -> Option<&'a Json> {
    object.iter().find(|(known, _)| same(known, name)).map(|(_, value)| value)
}

/// The text of a member, or the name of the object that it is.
fn named(json: Option<&Json>) -> Option<String> {
    let text = match json? {
        Json::String(text) => Some(text.clone()),
        Json::Object(inner) => member(inner, "Name").and_then(Json::as_str).map(str::to_owned),
        Json::Number(number) => Some(number.to_string()),
        Json::Null | Json::Bool(_) | Json::Array(_) => None,
    };
    text.filter(|text| !text.is_empty())
}

fn common(object: &Object, kind: Kind, name: &str, gathered: &mut Gathered) {
    let id = member(object, "Id").and_then(Json::as_str);
    let key = gathered.object(kind, id, name);
    if kind == Kind::ResourceType {
        let library = named(member(object, "DllName")).unwrap_or_default();
        gathered.set(&key, "DllName", Value::sz(&library));
    }
    properties(object, kind, &key, name, gathered);
}

fn resource(object: &Object, name: &str, gathered: &mut Gathered) {
    let key = gathered.object(Kind::Resource, member(object, "Id").and_then(Json::as_str), name);
    let type_name = named(member(object, "ResourceType")).unwrap_or_default();
    gathered.set(&key, "Type", Value::sz(&type_name));
    if let Some(group) = named(member(object, "OwnerGroup")) {
        let group = gathered.object(Kind::Group, None, &group);
        gathered.put_into(&group, &key);
    }
    properties(object, Kind::Resource, &key, name, gathered);
}

/// Common properties among the members. The others are what the cmdlets add for people.
fn properties(object: &Object, kind: Kind, key: &str, owner: &str, gathered: &mut Gathered) {
    for (name, json) in object {
        let Some(known) = property::find(kind, name) else { continue };
        if matches!(known.name, "Name" | "Type" | "NodeName") || json.is_null() {
            continue;
        }
        match value(json, known.kind) {
            Some(value) => gathered.set(key, known.name, value),
            None if known.read_only => {}
            None => gathered.findings.add(
                Mark::LeftOut,
                format!("{name} of '{owner}'"),
                format!("{json} is not a valid {}", known.kind),
            ),
        }
    }
}

fn value(json: &Json, kind: ValueType) -> Option<Value> {
    match (kind, json) {
        (ValueType::DWORD, Json::Bool(is_set)) => Some(Value::dword((*is_set).into())),
        (ValueType::DWORD, Json::Number(number)) => {
            // The cmdlets have signed numbers for some: -1 is the greatest.
            let number =
                number.as_u64().or_else(|| number.as_i64().filter(|n| *n == -1).map(|_| u64::from(u32::MAX)))?;
            u32::try_from(number).ok().map(Value::dword)
        }
        (ValueType::QWORD, Json::Number(number)) => number.as_u64().map(Value::qword),
        (ValueType::DWORD | ValueType::QWORD, Json::String(text)) => Value::parse(kind, text).ok(),
        (ValueType::SZ, Json::String(text)) => Some(Value::sz(text)),
        (ValueType::MULTI_SZ, Json::Array(items)) => {
            Some(Value::multi_sz(items.iter().filter_map(Json::as_str).collect::<Vec<_>>()))
        }
        (ValueType::MULTI_SZ, Json::String(text)) => Some(Value::multi_sz([text])),
        (ValueType::MULTI_SZ, Json::Object(inner)) if inner.is_empty() => Some(Value::multi_sz(Vec::<String>::new())),
        (ValueType::BINARY, Json::Array(items)) => {
            let bytes: Option<Vec<u8>> =
                items.iter().map(|item| item.as_u64().and_then(|n| u8::try_from(n).ok())).collect();
            bytes.map(Value::binary)
        }
        _ => None,
    }
}

/// A row of Get-ClusterParameter. Only resources are looked for: the rows do not say whose they are.
fn parameter(object: &Object, gathered: &mut Gathered) {
    let (Some(owner), Some(name)) = (named(member(object, "ClusterObject")), named(member(object, "Name"))) else {
        return;
    };
    let Some(json) = member(object, "Value").filter(|json| !json.is_null()) else { return };
    let value = match json {
        Json::Bool(is_set) => Some(Value::dword((*is_set).into())),
        Json::Number(number) => {
            number.as_u64().map(|n| u32::try_from(n).map_or_else(|_| Value::qword(n), Value::dword))
        }
        Json::String(text) => Some(Value::sz(text)),
        Json::Array(items) if items.iter().all(Json::is_number) => value(json, ValueType::BINARY),
        Json::Array(_) => value(json, ValueType::MULTI_SZ),
        Json::Null | Json::Object(_) => None,
    };
    let key = gathered.object(Kind::Resource, None, &owner);
    match value {
        Some(value) => gathered.set(&format!("{key}\\Parameters"), &name, value),
        None => gathered.findings.add(Mark::LeftOut, format!("{name} of '{owner}'"), "its value has no simple form"),
    }
}

/// A row of Get-ClusterOwnerNode: of a resource the nodes that may have it, of a group those that it prefers.
fn owners(object: &Object, gathered: &mut Gathered) {
    let Some(owner) = named(member(object, "ClusterObject")) else { return };
    let nodes = member(object, "OwnerNodes").and_then(Json::as_array).cloned().unwrap_or_default();
    let mut ids = Vec::new();
    for node in nodes.iter().filter_map(|node| named(Some(node))) {
        let key = gathered.object(Kind::Node, None, &node);
        ids.push(key.rsplit('\\').next().unwrap_or_default().to_owned());
    }
    let is_group = crate::references::subkeys(&gathered.hive, "Groups")
        .any(|key| key.value("Name").and_then(Value::as_sz).is_some_and(|known| same(&known, &owner)));
    let (kind, name) = if is_group { (Kind::Group, "PreferredOwners") } else { (Kind::Resource, "PossibleOwners") };
    if !ids.is_empty() {
        let key = gathered.object(kind, None, &owner);
        gathered.set(&key, name, Value::multi_sz(ids));
    }
}

fn quorum(object: &Object, gathered: &mut Gathered) {
    let Some(witness) = named(member(object, "QuorumResource")) else { return };
    let key = gathered.object(Kind::Resource, None, &witness);
    gathered.set("Quorum", "Resource", Value::sz(key.rsplit('\\').next().unwrap_or_default()));
    let is_alone = named(member(object, "QuorumType")).is_some_and(|word| same(&word, Model::DiskOnly.name()));
    if is_alone {
        gathered.set("Quorum", "MaxQuorumLogSize", Value::dword(Model::DiskOnly.size()));
    }
}
