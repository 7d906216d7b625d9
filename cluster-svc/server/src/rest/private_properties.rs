//! Private properties as JSON.
//!
//! The private properties of a resource or a type belong to its library, as on Windows. The library
//! declares them, and `CLUSCTL_..._SET_PRIVATE_PROPERTIES` asks it to check and store new values. A
//! read never fails because of the library: if the library does not answer, the result is what the
//! cluster registry holds.
//!
//! A *derived* property, such as a disk's identity, is computed on every read instead of being
//! stored.

use std::collections::BTreeMap;
use std::time::Duration;

use clusreg::FileTime;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use resapi_sys_mock::abi::CLUS_CHAR_QUORUM;
use resapi_sys_mock::property_list::{
    self, Choice, DESCRIBE_PROPERTY_TABLE, Description, Format, syntax,
};
use resapi_sys_mock::wide;
use resmon::protocol::{ControlReply, DESCRIBE_PRIVATE_PROPERTIES};
use serde_json::Value as Json;
use tokio::time::Instant;
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_TYPE_GET_CHARACTERISTICS,
    CLUSCTL_RESOURCE_TYPE_GET_PRIVATE_RESOURCE_PROPERTY_FMTS,
    CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES,
};
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value, ValueType};
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError};
use wolfden_engine::state::ClusterState;
use wolfden_view::request::JsonProperties;
use wolfden_view::role::{FieldView, PropertyTableView, value_text};
use wolfden_view::values::{
    check_stated_type, from_json_inferred, from_json_lenient, split_type, to_json, to_sentence,
    type_name,
};
use wolfden_view::{ChoiceView, PropertyView, code_name, lookup};

use super::forward::Hop;
use super::{Api, consistency};
use crate::http::error::ApiResult;
use crate::requests::control_codes::{control_code, operation};
use crate::requests::derived_properties;

/// How long a read waits for libraries. A read of all resources adds [`READ_TIMEOUT_PER_RESOURCE`]
/// for each resource.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
const READ_TIMEOUT_PER_RESOURCE: Duration = Duration::from_millis(10);
/// The longest time that a read of all resources waits, which is well below a client's timeout.
const MAX_READ_TIMEOUT: Duration = Duration::from_secs(30);
/// How many resources of one node are asked at a time.
const CONCURRENT_READS_PER_NODE: usize = 8;

/// How long a library may take to return its property table, including the time to load it.
const TABLE_TIMEOUT: Duration = Duration::from_secs(30);
/// String properties of simulated resource types that no library declares, as (type, property).
const SIMULATED_TYPE_PROPERTIES: [(&str, &str); 2] =
    [("Virtual Machine", "MigrationExcludeNetworks"), ("Virtual Machine", "MigrationNetworkOrder")];
const NO_TABLE_NOTE: &str = "Its library does not describe its properties. These are the ones that \
    other resources of the type have.";

/// Note returned when a library has stored properties that it will use only after a restart.
const STORED_NOTE: &str = "The properties are stored; the resource uses them the next time it \
    comes online (5024 ERROR_RESOURCE_PROPERTIES_STORED).";

/// The private properties of one object.
pub(super) struct PrivateProperties {
    pub(super) views: BTreeMap<String, PropertyView>,
    /// If the library did not respond, explains why only the stored values are shown.
    pub(super) note: Option<String>,
}

impl PrivateProperties {
    /// The values in the cluster registry, for an object whose library did not respond.
    pub(super) fn only_stored(
        state: &ClusterState,
        object: &Object,
        reason: &str,
    ) -> PrivateProperties {
        let note = format!(
            "Only stored private properties are shown, because the resource library did not \
             answer: {}.",
            reason.trim_end_matches('.')
        );
        PrivateProperties { views: to_views(Vec::new(), &stored(state, object)), note: Some(note) }
    }
}

/// Reads the private properties of an object.
pub(super) async fn read(api: &Api, object: &Object) -> ApiResult<PrivateProperties> {
    read_until(api, object.clone(), Instant::now() + READ_TIMEOUT).await
}

/// Reads the private properties of all resources. Each owner has its own queue, so that a frozen
/// node does not delay the others.
pub(super) async fn read_all_resources(api: &Api) -> ApiResult<BTreeMap<Guid, PrivateProperties>> {
    let mut by_owner: BTreeMap<Option<NodeId>, Vec<Guid>> = BTreeMap::new();
    let state = api.backend.snapshot().await?.state;
    for resource in state.resources.values() {
        by_owner
            .entry(state.groups.get(&resource.group).map(|group| group.owner))
            .or_default()
            .push(resource.id);
    }

    let count = u32::try_from(state.resources.len()).unwrap_or(u32::MAX);
    let deadline =
        Instant::now() + (READ_TIMEOUT + READ_TIMEOUT_PER_RESOURCE * count).min(MAX_READ_TIMEOUT);
    let read_one = |id: Guid| async move {
        read_until(api, Object::Resource(id), deadline).await.map(|read| (id, read))
    };
    let read_queue = |ids: Vec<Guid>| {
        stream::iter(ids)
            .map(read_one)
            .buffer_unordered(CONCURRENT_READS_PER_NODE)
            .collect::<Vec<_>>()
    };
    join_all(by_owner.into_values().map(read_queue)).await.into_iter().flatten().collect()
}

/// Reads an object's private properties. Falls back to the stored values if the library fails or
/// has not responded by `deadline`.
async fn read_until(api: &Api, object: Object, deadline: Instant) -> ApiResult<PrivateProperties> {
    let ask = async {
        match &object {
            Object::Resource(id) => {
                match api.query_library(*id, DESCRIBE_PRIVATE_PROPERTIES).await? {
                    ControlReply { code: win32::ERROR_SUCCESS, output, .. } => {
                        Ok(Description::decode(&output))
                    }
                    ControlReply { code, .. } => {
                        Err(Refusal::new(code, format!("its monitor said {}", code_name(code)))
                            .into())
                    }
                }
            }
            other => describe(api, other, Hop::first()).await,
        }
    };

    // A timeout alone would still send the request after the deadline.
    let mut answer = if Instant::now() < deadline {
        tokio::time::timeout_at(deadline, ask).await.ok()
    } else {
        None
    };
    if let Some(Ok(described)) = &mut answer {
        fill_in_derived_values(api, &object, described).await?;
    }

    api.read_state(|context| match answer {
        Some(Ok(described)) => {
            let views = to_views(described, &stored(context.state, &object));
            PrivateProperties { views, note: None }
        }
        Some(Err(error)) => {
            PrivateProperties::only_stored(context.state, &object, &error.refusal.message)
        }
        None => {
            let reason = load_error(context.state, &object).unwrap_or("it took too long");
            PrivateProperties::only_stored(context.state, &object, reason)
        }
    })
    .await
}

/// Why the owner of a resource cannot load its library.
fn load_error<'a>(state: &'a ClusterState, object: &Object) -> Option<&'a str> {
    let Object::Resource(id) = object else { return None };
    let resource = state.resources.get(id)?;
    let owner = state.groups.get(&resource.group)?.owner;
    resource.library_errors.get(&owner).map(String::as_str)
}

async fn fill_in_derived_values(
    api: &Api,
    object: &Object,
    described: &mut [Description],
) -> ApiResult<()> {
    // Most resources have no derived properties, and need no snapshot.
    if !described.iter().any(|property| derived_properties::NAMES.contains(&property.name.as_str()))
    {
        return Ok(());
    }

    let state = api.backend.snapshot().await?.state;
    let mut derived = derived_properties::of(&*api.backend, &state, object).await;
    for property in described {
        if let Some(value) = derived.remove(property.name.as_str()) {
            property.value = Some(value);
        }
    }
    Ok(())
}

/// Asks the object's library to describe its private properties. Returns an empty list for an
/// object that has no library.
async fn describe(api: &Api, object: &Object, hop: Hop) -> ApiResult<Vec<Description>> {
    let output_of = |code: u32| async move {
        let reply = api.control(object, code, Vec::new(), hop).await?;
        ApiResult::Ok(if reply.code == win32::ERROR_SUCCESS { reply.output } else { Vec::new() })
    };
    match object {
        Object::Resource(_) => {
            Ok(Description::decode(&output_of(DESCRIBE_PRIVATE_PROPERTIES).await?))
        }
        Object::ResourceType(type_name) => {
            let answers = [
                output_of(control_code(object.kind(), operation::GET_PRIVATE_FMTS)).await?,
                output_of(control_code(object.kind(), operation::GET_PRIVATE)).await?,
                output_of(control_code(object.kind(), operation::GET_RO_PRIVATE)).await?,
            ];

            let declared = SIMULATED_TYPE_PROPERTIES
                .iter()
                .filter(|(simulated_type, _)| same(simulated_type, type_name))
                .map(|(_, name)| {
                    let empty = property_list::Value::Sz(String::new());
                    Description {
                        value: None,
                        default: Some(empty.clone()),
                        ..Description::from_value(name, empty)
                    }
                });
            Ok(Description::combine(declared.collect(), &answers))
        }
        _ => Ok(Vec::new()),
    }
}

/// The values of an object's `Parameters` key.
fn stored(state: &ClusterState, object: &Object) -> Vec<(String, Value)> {
    let key = state.hive.key(&object.parameters_key());
    key.into_iter()
        .flat_map(|key| key.values())
        .map(|(name, value)| (name.to_owned(), value.clone()))
        .collect()
}

/// Merges the stored values into a library's descriptions. A value that the library reported takes
/// precedence, and a stored property that the library did not describe is appended.
fn merge_stored(mut described: Vec<Description>, stored: &[(String, Value)]) -> Vec<Description> {
    for description in described.iter_mut().filter(|description| !description.is_read_only) {
        // If a property has no stored value, the value that the library reports is its default.
        if description.default.is_none()
            && !stored.iter().any(|(name, _)| same(name, &description.name))
        {
            description.default = description.value.clone();
        }
    }

    for (name, value) in stored {
        let value = property_list::Value::from_registry(value.kind.0, &value.data)
            .unwrap_or_else(|| property_list::Value::Binary(value.data.clone()));
        match described.iter_mut().find(|description| same(&description.name, name)) {
            Some(description) => {
                description.value.get_or_insert(value);
            }
            None => described.push(Description::from_value(name, value)),
        }
    }
    described
}

/// Merges a library's descriptions with the values stored in the cluster registry, and returns the
/// views by property name. A property without a value shows its default.
fn to_views(
    described: Vec<Description>,
    stored: &[(String, Value)],
) -> BTreeMap<String, PropertyView> {
    let json = |value: Option<&property_list::Value>| {
        let value = value.map(property_list::Value::to_registry);
        value.map_or(Json::Null, |(kind, data)| to_json(&Value { kind: ValueType(kind), data }))
    };

    let view = |description: Description| {
        let Description {
            name,
            format,
            is_read_only,
            range,
            default,
            value,
            unit,
            help,
            choices,
            ..
        } = description;
        // Clients decode the value by this type, and the registry may hold the wrong type.
        let kind =
            value.as_ref().map_or(registry_type(format), |value| ValueType(value.to_registry().0));
        let view = PropertyView {
            value: json(value.as_ref().or(default.as_ref())),
            kind: type_name(kind),
            default: json(default.as_ref()),
            read_only: is_read_only,
            minimum: range.as_ref().map(|range| *range.start()),
            maximum: range.as_ref().map(|range| *range.end()),
            unit,
            help,
            choices: choices.into_iter().map(to_choice).collect(),
        };
        (name, view)
    };

    merge_stored(described, stored).into_iter().map(view).collect()
}

fn to_choice(Choice { name, number }: Choice) -> ChoiceView {
    ChoiceView { value: number.map_or_else(|| name.as_str().into(), Json::from), name }
}

/// Describes the properties that can be set on resources of a type, without creating a resource.
///
/// # Errors
/// There is no such type. A library that does not answer only causes a note.
pub(super) async fn read_table(api: &Api, resource_type: &str) -> ApiResult<PropertyTableView> {
    let exact_name = api.read_state(|context| {
        lookup::resource_type(context.state, resource_type).map(|found| found.config.name.clone())
    });
    let object = &Object::ResourceType(exact_name.await??);
    let output_of = |code: u32| async move {
        let reply = api.control(object, code, Vec::new(), Hop::first()).await.ok()?;
        (reply.code == win32::ERROR_SUCCESS).then_some(reply.output)
    };

    let ask = async {
        let described = match output_of(DESCRIBE_PROPERTY_TABLE).await {
            Some(table) => Description::decode(&table),
            // A library that was not made with `resapi` reports only names and formats.
            None => {
                let formats =
                    output_of(CLUSCTL_RESOURCE_TYPE_GET_PRIVATE_RESOURCE_PROPERTY_FMTS).await?;
                Description::combine(Vec::new(), &[formats, Vec::new(), Vec::new()])
            }
        };
        let dependency_list =
            output_of(CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES).await.unwrap_or_default();
        Some((described, dependency_list))
    };

    let deadline = Instant::now() + TABLE_TIMEOUT;
    let answer = tokio::time::timeout_at(deadline, ask).await.ok().flatten();

    let characteristics =
        tokio::time::timeout_at(deadline, output_of(CLUSCTL_RESOURCE_TYPE_GET_CHARACTERISTICS))
            .await;
    let bits = characteristics
        .ok()
        .flatten()
        .and_then(|output| output.first_chunk::<4>().copied())
        .map(u32::from_le_bytes);
    let is_quorum_capable = bits.map(|bits| bits & CLUS_CHAR_QUORUM != 0);

    let note = answer.is_none().then(|| NO_TABLE_NOTE.to_owned());
    let (described, dependency_list) = answer.unwrap_or_default();

    let describe_required = |entry: &property_list::Entry<'_>| match entry.syntax {
        syntax::NAME => wide::decode(entry.data).map(|name| format!("a resource of type '{name}'")),
        syntax::RESCLASS => Some("a resource of a certain class, such as a disk".to_owned()),
        _ => None,
    };
    let required = property_list::parse_values(&dependency_list).unwrap_or_default();
    let required_dependencies = required.iter().filter_map(describe_required).collect();
    let named = required.iter().filter(|entry| entry.syntax == syntax::NAME);
    let required_dependency_types = named.filter_map(|entry| wide::decode(entry.data)).collect();

    let fields = described
        .into_iter()
        .filter(|description| !description.is_read_only)
        .map(to_field)
        .collect();
    let table = api.read_state(|context| {
        lookup::resource_type(context.state, resource_type)
            .map(|found| PropertyTableView::new(context.state, found, fields))
    });
    Ok(PropertyTableView {
        required_dependencies,
        required_dependency_types,
        is_quorum_capable,
        note,
        ..table.await??
    })
}

fn to_field(description: Description) -> FieldView {
    let Description { name, format, is_required, range, default, unit, help, choices, .. } =
        description;
    let default = if is_required { None } else { default.map(|value| value.to_registry()) };
    let default = default.map(|(kind, data)| value_text(&Value { kind: ValueType(kind), data }));
    let default_means_unset = default == Some(u32::MAX.to_string());

    FieldView {
        name,
        kind: type_name(registry_type(format)),
        required: is_required,
        default: default.filter(|text| !text.is_empty() && !default_means_unset),
        default_note: default_means_unset.then(|| "not set".to_owned()),
        minimum: range.as_ref().map(|range| *range.start()),
        maximum: range.as_ref().map(|range| *range.end()),
        maximum_name: None,
        unit,
        help,
        choices: choices.into_iter().map(to_choice).collect(),
    }
}

/// The registry type of a format (reference 04.5).
fn registry_type(format: Format) -> ValueType {
    match format {
        Format::Dword | Format::Long | Format::Word => ValueType::DWORD,
        Format::Sz | Format::ExpandedSz => ValueType::SZ,
        Format::ExpandSz => ValueType::EXPAND_SZ,
        Format::MultiSz => ValueType::MULTI_SZ,
        Format::ULargeInteger | Format::LargeInteger | Format::FileTime => ValueType::QWORD,
        Format::Binary
        | Format::SecurityDescriptor
        | Format::Unknown
        | Format::ValueList
        | Format::PropertyList => ValueType::BINARY,
    }
}

/// Sets private properties through the object's library; null deletes one. Returns a note if they
/// take effect only after a restart.
///
/// # Errors
/// The library's error code, with its reason; `ERROR_CLUSTER_NODE_DOWN` if the node that must call
/// the library is down.
pub(super) async fn set(
    api: &Api,
    object: &Object,
    properties: &JsonProperties,
    hop: Hop,
) -> ApiResult<Option<String>> {
    let read_stored = || api.read_state(|context| stored(context.state, object));
    let described = describe(api, object, hop).await?;
    let before = read_stored().await?;
    let mut descriptions = merge_stored(described, &before);
    // A stated type replaces one that a value has only because it was stored so.
    let is_typed =
        |name: &str| properties.iter().any(|(given, json)| json.is_object() && same(given, name));
    let is_only_stored = |description: &Description| {
        let stored = description.value.clone();
        stored
            .is_some_and(|value| *description == Description::from_value(&description.name, value))
    };
    descriptions
        .retain(|description| !(is_typed(&description.name) && is_only_stored(description)));

    let entries = to_entries(properties, &descriptions)?;
    let state = api.backend.snapshot().await?.state;
    check_storable(&state, object, &entries)?;

    let code = control_code(object.kind(), operation::SET_PRIVATE);
    let reply = api.control(object, code, property_list::build(entries.clone()), hop).await?;
    // The library may have stored the values through another node.
    api.catch_up(consistency::CATCH_UP_TIMEOUT).await;
    let after = read_stored().await?;

    let note = match reply.code {
        win32::ERROR_SUCCESS => None,
        win32::ERROR_RESOURCE_PROPERTIES_STORED => Some(STORED_NOTE.to_owned()),
        // Libraries store the properties themselves, so a failure may leave a partial write.
        code if code == win32::ERROR_TIMEOUT || after != before => {
            let reason = reply.reason.map(|reason| format!(": {reason}")).unwrap_or_default();
            let text = format!(
                "The resource library failed with {} while it stored the properties{reason}.",
                code_name(code)
            );
            return Err(RequestError::unknown(text).into());
        }
        _ => return Err(refused_by_library(reply, &entries, &descriptions).into()),
    };

    // A property to be deleted may only have been reset (see `deletion_value`). Remove it now.
    let is_deleted =
        |name: &str| properties.iter().any(|(given, json)| json.is_null() && same(given, name));
    let values: Vec<_> = after
        .into_iter()
        .filter(|(name, _)| is_deleted(name))
        .map(|(name, _)| (name, None))
        .collect();
    if !values.is_empty() {
        api.submit([Operation::SetPrivate { object: object.clone(), values }]).await.map_err(
            |error| {
                RequestError::unknown(format!(
                    "The defaults were stored, but not deleted afterwards: {error}"
                ))
            },
        )?;
    }
    Ok(note)
}

/// Checks on a copy of the cluster registry that all entries can be stored. A library stores the
/// properties one by one, so a failure there would leave a partial change.
fn check_storable(
    state: &ClusterState,
    object: &Object,
    entries: &[(String, property_list::Value)],
) -> Result<(), Refusal> {
    let mut batch = Batch::at("").create_key(object.parameters_key());
    for (name, value) in entries {
        let (kind, data) = value.to_registry();
        batch = batch.set_value(name, Value { kind: ValueType(kind), data });
    }

    let trial = state.hive.clone().apply(&batch, FileTime::from_unix_ms(0));
    trial.map(drop).map_err(|failed| {
        Refusal::new(failed.error.win32(), to_sentence(&failed.error.to_string()))
    })
}

/// Converts JSON properties to the entries of a SET_PRIVATE_PROPERTIES list. A described property
/// is converted to its declared format. For other properties, the format is the stated one, or
/// else is inferred from the JSON.
///
/// # Errors
/// A value cannot be converted (see [`wolfden_view::values`]), or a required number is deleted.
fn to_entries(
    properties: &JsonProperties,
    descriptions: &[Description],
) -> Result<Vec<(String, property_list::Value)>, Refusal> {
    let entry = |(name, json): (&String, &Json)| {
        let description = descriptions.iter().find(|description| same(&description.name, name));
        let name = description.map_or(name, |description| &description.name);
        let (stated, json) = split_type(json)?;
        let value = match description {
            _ if json.is_null() => Some(deletion_value(description)?),
            Some(description) => {
                if let Some(stated) = stated {
                    check_stated_type(name, stated, registry_type(description.format))?;
                }
                let json =
                    named_number(description, json)?.map_or_else(|| json.clone(), Json::from);
                let value = from_json_lenient(name, registry_type(description.format), &json)?;
                in_format(description.format, &value)
            }
            None => {
                let value = match stated {
                    Some(kind) => from_json_lenient(name, kind, json)?,
                    None => from_json_inferred(name, json)?,
                };
                // A property list has no format for some types of the registry.
                let entry = property_list::Value::from_registry(value.kind.0, &value.data);
                entry.filter(|entry| entry.to_registry().0 == value.kind.0)
            }
        };

        let does_not_fit = || {
            Refusal::new(
                win32::ERROR_INVALID_DATA,
                format!("{json} does not fit the format of '{name}'."),
            )
            .with_fact("Property", name)
        };
        Ok((name.clone(), value.ok_or_else(does_not_fit)?))
    };
    properties.iter().map(entry).collect()
}

/// If `json` is the name of one of a numeric property's choices, returns that choice's number.
/// Returns `None` if the property has no such choices, or if `json` is not a name.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` for a name that is not among the choices.
fn named_number(description: &Description, json: &Json) -> Result<Option<u32>, Refusal> {
    let Description { name, choices, .. } = description;
    let Some(text) = json.as_str() else { return Ok(None) };
    if choices.iter().all(|choice| choice.number.is_none()) {
        return Ok(None);
    }

    match choices.iter().find(|choice| same(&choice.name, text)) {
        Some(choice) => Ok(choice.number),
        None if text.starts_with(|first: char| first.is_ascii_digit()) => Ok(None),
        None => {
            let names: Vec<&str> = choices.iter().map(|choice| choice.name.as_str()).collect();
            let text = format!("'{name}' cannot be {json}. Choose one of: {}.", names.join(", "));
            Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Property", name))
        }
    }
}

/// Converts a registry value to a property list value of this format; `None` if it does not fit.
fn in_format(format: Format, value: &Value) -> Option<property_list::Value> {
    match format {
        Format::Word => value
            .as_dword()
            .and_then(|number| u16::try_from(number).ok())
            .map(property_list::Value::Word),
        _ => property_list::Value::from_bytes(format.list_value(), &value.data),
    }
}

/// The value that asks a library to delete a property, which is normally empty (reference 04.1).
/// Property tables reject an empty number, so a number is set to its default, if known, and [`set`]
/// deletes the stored value afterwards.
fn deletion_value(description: Option<&Description>) -> Result<property_list::Value, Refusal> {
    let empty = |format: Format| property_list::Value::Other {
        syntax: format.list_value(),
        data: Vec::new(),
    };
    let Some(Description { name, format, is_required, default, .. }) = description else {
        return Ok(empty(Format::Sz));
    };

    if !matches!(registry_type(*format), ValueType::DWORD | ValueType::QWORD) {
        return Ok(empty(*format));
    }
    if *is_required {
        let text =
            format!("'{name}' is required and cannot be deleted. Give it another value instead.");
        return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Property", name));
    }
    Ok(default.clone().unwrap_or_else(|| empty(*format)))
}

/// The error for entries that a library rejected. It gives the library's reason, or else a declared
/// rule that an entry breaks, or else a list of the writable properties.
fn refused_by_library(
    reply: ControlReply,
    entries: &[(String, property_list::Value)],
    descriptions: &[Description],
) -> Refusal {
    let names = entries.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", ");
    let refusal = |text: String| Refusal::new(reply.code, text).with_fact("Properties", &names);
    let first_broken_rule = || {
        entries.iter().find_map(|(name, value)| {
            let description = descriptions.iter().find(|description| description.name == *name)?;
            broken_rule(description, value)
        })
    };
    if let Some(reason) = reply.reason.clone().or_else(first_broken_rule) {
        let text =
            format!("The resource library refused to set {names}: {reason}. Nothing was changed.");
        return refusal(text).with_fact("Reason", reason);
    }

    let writable: Vec<&str> =
        descriptions.iter().filter(|d| !d.is_read_only).map(|d| d.name.as_str()).collect();
    let hint = if writable.is_empty() {
        String::new()
    } else {
        format!(" Its private properties: {}.", writable.join(", "))
    };
    refusal(format!(
        "The resource library refused to set {names} and logged no reason. Nothing was changed; \
         check names, types and ranges.{hint}"
    ))
}

/// The rule of the property's declaration that a value breaks, for libraries that refuse without
/// giving a reason.
fn broken_rule(description: &Description, value: &property_list::Value) -> Option<String> {
    let name = &description.name;
    if description.is_read_only {
        return Some(format!("property {name} is read-only: leave it out"));
    }

    let number = match *value {
        property_list::Value::Word(number) => u64::from(number),
        property_list::Value::Dword(number) => u64::from(number),
        property_list::Value::ULargeInteger(number) => number,
        _ => return None,
    };
    let range = description.range.as_ref().filter(|range| !range.contains(&number))?;
    Some(format!("property {name} is {number}: choose {} to {}", range.start(), range.end()))
}

#[cfg(test)]
mod tests {
    use property_list::Value as ListValue;
    use serde_json::json;

    use super::*;

    fn known() -> Vec<Description> {
        let number = |name| Description {
            default: Some(ListValue::Dword(80)),
            ..Description::new(name, Format::Dword)
        };
        vec![
            Description { range: Some(1..=100), ..number("Port") },
            Description { is_required: true, ..number("Slots") },
            Description { is_read_only: true, ..number("Hits") },
            Description::new("Plain", Format::Dword),
            Description::new("Small", Format::Word),
            Description::new("Signed", Format::Long),
            Description::new("CommandLine", Format::Sz),
        ]
    }

    fn entry(json: Json) -> Result<(String, ListValue), u32> {
        let properties = serde_json::from_value(json).expect("the test writes an object");
        to_entries(&properties, &known())
            .map(|mut entries| entries.remove(0))
            .map_err(|refusal| refusal.code)
    }

    #[test]
    fn declared_format_wins_over_json_type() {
        let check = |json: Json, name: &str, value: ListValue| {
            assert_eq!(entry(json), Ok((name.to_owned(), value)))
        };
        check(json!({"port": 8080}), "Port", ListValue::Dword(8080));
        check(json!({"PORT": "8080"}), "Port", ListValue::Dword(8080));
        check(json!({"Small": 7}), "Small", ListValue::Word(7));
        check(json!({"Signed": 7}), "Signed", ListValue::Long(7));
        check(json!({"CommandLine": 7}), "CommandLine", ListValue::Sz("7".into()));
        check(json!({"Other": 7}), "Other", ListValue::Dword(7));
        check(
            json!({"Other": ["a", "b"]}),
            "Other",
            ListValue::MultiSz(vec!["a".into(), "b".into()]),
        );
        assert_eq!(
            entry(json!({"Port": "many"})),
            Err(win32::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH)
        );
        assert_eq!(entry(json!({"Small": 65_536})), Err(win32::ERROR_INVALID_DATA));
        assert_eq!(entry(json!({"Other": {}})), Err(win32::ERROR_INVALID_DATA));
    }

    #[test]
    fn deletion_is_an_empty_value_or_the_default_of_a_number() {
        let deletion = |name: &str| entry(json!({ name: null })).map(|(_, value)| value);
        let empty =
            |format: Format| Ok(ListValue::Other { syntax: format.list_value(), data: Vec::new() });
        assert_eq!(deletion("Port"), Ok(ListValue::Dword(80)));
        assert_eq!(deletion("Plain"), empty(Format::Dword));
        assert_eq!(deletion("CommandLine"), empty(Format::Sz));
        assert_eq!(deletion("Slots"), Err(win32::ERROR_INVALID_PARAMETER));
    }

    #[test]
    fn library_without_a_table_shows_its_default_while_nothing_is_stored() {
        let described =
            ["Set", "Unset"].map(|name| Description::from_value(name, ListValue::Dword(4)));
        let stored = [("SET".to_owned(), Value::dword(4)), ("Extra".to_owned(), Value::sz("x"))];
        let views = to_views(described.to_vec(), &stored);
        let rows: Vec<_> = views
            .iter()
            .map(|(name, view)| json!([name, view.kind, view.value, view.default]))
            .collect();
        let expected = json!([
            ["Extra", "REG_SZ", "x", null],
            ["Set", "REG_DWORD", 4, null],
            ["Unset", "REG_DWORD", 4, 4]
        ]);
        assert_eq!(json!(rows), expected);
    }

    #[test]
    fn silent_refusal_is_explained_from_the_declaration() {
        let message = |name: &str, number: u32| {
            let reply = ControlReply::from((win32::ERROR_INVALID_PARAMETER, Vec::new()));
            refused_by_library(reply, &[(name.to_owned(), ListValue::Dword(number))], &known())
                .message
        };
        assert!(message("Port", 101).contains("Port is 101: choose 1 to 100"));
        assert!(message("Hits", 1).contains("Hits is read-only"));
        assert!(message("Port", 100).contains("Its private properties: Port, Slots, Plain,"));
    }
}
