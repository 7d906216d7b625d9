//! Properties: common ones of every object, and private ones of those without a resource library (reference 04.1).
//!
//! Common properties are those of the engine's table, stored as values of the object's own key, or known to the service
//! alone. Private ones are the values of its `Parameters` key, without any table. Clients read and write both as
//! property lists.

use clusreg::{Value, ValueType};
use cluster_api::rpc::Kind;
use cluster_engine::state::property;
use cluster_engine::state::{Command, Object};
use cluster_engine::{NotDone, code};
use resapi_sys_mock::property_list::{self, Format};
use resapi_sys_mock::wide;

use super::backend::{Backend, Look};
use super::control::operation;
use cluster_view::property_value;

/// Read-only properties of nodes and of the cluster in the order in which a real cluster tells them; programs take them by their
/// places. What is not here follows. The last but three can also be set, and is told all the same.
const READ_ONLY_ORDER: [&str; 18] = [
    "NodeName",
    "NodeHighestVersion",
    "NodeLowestVersion",
    "MajorVersion",
    "MinorVersion",
    "BuildNumber",
    "CSDVersion",
    "NodeInstanceID",
    "NodeDrainStatus",
    "NodeDrainTarget",
    "DynamicWeight",
    "NeedsPreventQuorum",
    "FixQuorum",
    "PreventQuorum",
    "IgnorePersistentStateOnStartup",
    "SharedVolumesRoot",
    "WitnessDynamicWeight",
    "AdminAccessPoint",
];

/// A code that sets properties, or checks what would be set.
pub(super) fn changes(operation: u32) -> bool {
    matches!(
        operation,
        operation::SET_COMMON | operation::VALIDATE_COMMON | operation::SET_PRIVATE | operation::VALIDATE_PRIVATE
    )
}

/// Answers to codes that read properties. `None`: no such code.
pub(super) fn read(look: &Look, object: &Object, operation: u32) -> Option<Vec<u8>> {
    let kind = object.kind();
    let table = || property::of(kind);
    let of_registry = |value: &Value| {
        let bytes = value.data.clone();
        property_list::Value::from_registry(value.kind.0, &bytes).unwrap_or(property_list::Value::Binary(bytes))
    };
    let shown = |properties: &[&property::Property]| {
        let value = |p: &property::Property| property_value(&look.state, &look.vantage, object, p);
        property_list::build(properties.iter().filter_map(|p| Some((p.name, of_registry(&value(p)?)))))
    };
    let private = object.parameters();
    let private = || look.state.hive.key(&private).into_iter().flat_map(|key| key.values().collect::<Vec<_>>());
    let has_private = !matches!(kind, Kind::GroupSet | Kind::AffinityRule);
    Some(match operation {
        operation::ENUM_COMMON => wide::list_bytes(table().map(|property| property.name)),
        operation::GET_COMMON => shown(&table().filter(|property| !property.read_only).collect::<Vec<_>>()),
        operation::GET_RO_COMMON => {
            let place = |property: &&property::Property| {
                READ_ONLY_ORDER.iter().position(|name| cluster_api::names::same(name, property.name))
            };
            let mut told: Vec<_> = table().filter(|property| property.read_only || place(property).is_some()).collect();
            told.sort_by_key(|property| place(property).unwrap_or(READ_ONLY_ORDER.len()));
            // A real list has an end mark of its own, behind those of the properties.
            [shown(&told), vec![0; 4]].concat()
        }
        operation::GET_COMMON_FMTS => {
            property_list::build_formats(table().map(|property| (property.name, format_of(property.kind))))
        }
        operation::GET_COMMON_RESOURCE_FMTS if kind == Kind::ResourceType => {
            let of_resources = property::of(Kind::Resource);
            property_list::build_formats(of_resources.map(|property| (property.name, format_of(property.kind))))
        }
        operation::ENUM_PRIVATE if has_private => wide::list_bytes(private().map(|(name, _)| name)),
        operation::GET_PRIVATE if has_private => {
            property_list::build(private().map(|(name, value)| (name, of_registry(value))))
        }
        operation::GET_RO_PRIVATE if has_private => property_list::build(Vec::<(String, property_list::Value)>::new()),
        operation::GET_PRIVATE_FMTS if has_private => {
            property_list::build_formats(private().map(|(name, value)| (name, format_of(value.kind))))
        }
        _ => return None,
    })
}

/// Sets or checks properties; the Win32 code.
pub(super) async fn change(
    backend: &dyn Backend,
    object: &Object,
    operation: u32,
    input: &[u8],
) -> Result<u32, NotDone> {
    let values = match given(input) {
        Ok(values) => values,
        Err(code) => return Ok(code),
    };
    let is_common = matches!(operation, operation::SET_COMMON | operation::VALIDATE_COMMON);
    if is_common {
        for (name, value) in &values {
            property::check(object.kind(), name, value.as_ref())?;
        }
    }
    let only_checks = matches!(operation, operation::VALIDATE_COMMON | operation::VALIDATE_PRIVATE);
    if !only_checks && !values.is_empty() {
        let object = object.clone();
        backend
            .submit(match is_common {
                true => Command::SetProperties { object, values },
                false => Command::SetPrivate { object, values },
            })
            .await?;
    }
    Ok(code::ERROR_SUCCESS)
}

/// Name and value, or `None` to delete.
type Given = Vec<(String, Option<Value>)>;

/// What a property list says. The first value of each property counts; one of no length deletes (reference 04.1).
fn given(input: &[u8]) -> Result<Given, u32> {
    let list = property_list::parse(input).map_err(|error| error.win32())?;
    let mut values = Given::new();
    for property in &list {
        let value = if property.first().data.is_empty() {
            None
        } else {
            let (kind, data) = property.value().map_err(|error| error.win32())?.registry();
            Some(Value { kind: ValueType(kind), data })
        };
        values.push((property.name.clone(), value));
    }
    Ok(values)
}

fn format_of(kind: ValueType) -> Format {
    match kind {
        ValueType::SZ => Format::Sz,
        ValueType::EXPAND_SZ => Format::ExpandSz,
        ValueType::MULTI_SZ => Format::MultiSz,
        ValueType::DWORD => Format::Dword,
        ValueType::QWORD => Format::ULargeInteger,
        _ => Format::Binary,
    }
}
