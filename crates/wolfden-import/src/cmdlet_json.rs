//! Cmdlet JSON: `Get-ClusterGroup | ConvertTo-Json` and similar.
//!
//! An object's kind is inferred from its members. Enumerations are numbers or words, and a nested
//! object may be just its name, because ConvertTo-Json stops at two levels.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::value::RawValue;
use serde_json::{Map, Value as Json};
use wolfden_api::built_in_types::PHYSICAL_DISK;
use wolfden_api::checkpoint::KEY_VALUE;
use wolfden_api::lookalikes;
use wolfden_api::names::{fold, same};
use wolfden_api::object::{key_for_id, parameters_subkey};
use wolfden_api::registry::{Batch, Value, ValueType};
use wolfden_api::rpc::Kind;
use wolfden_config::{Treatment, subkeys};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::{RULE_TYPES, kind_label_and_code, properties};

use super::ImportErrorKind;
use super::core_objects::is_available_storage;
use super::line_tally::LineTally;
use super::merge::{MergedInput, UNKNOWN_TYPE, ids_and_names};
use super::sanitize_names::sanitize;
use super::shown_values::Quoting;

/// Maximum nesting of arrays and wrapper objects that is searched.
const MAX_DEPTH: usize = 8;

/// The kinds that are distinguished by their common properties.
const KINDS: [Kind; 7] = [
    Kind::Cluster,
    Kind::Node,
    Kind::Group,
    Kind::GroupSet,
    Kind::Resource,
    Kind::ResourceType,
    Kind::Network,
];
/// Members that cmdlets add to one kind of object, or that settle the kind. The first that an
/// object has counts.
const IDENTIFYING_MEMBERS: [(&str, Kind); 11] = [
    ("OwnerGroup", Kind::Resource),
    ("ResourceType", Kind::Resource),
    ("IsCoreResource", Kind::Resource),
    ("IsCoreGroup", Kind::Group),
    ("GroupType", Kind::Group),
    ("DllName", Kind::ResourceType),
    ("DisplayName", Kind::ResourceType),
    ("Adapter", Kind::NetInterface),
    ("Network", Kind::NetInterface),
    ("GroupNames", Kind::GroupSet),
    ("RuleType", Kind::AffinityRule),
];
/// Other members that are not common properties. They are read separately, or are not settings.
#[rustfmt::skip]
const OTHER_MEMBERS: [&str; 18] = [
    "Characteristics", "Cluster", "Domain", "DrainStatus", "DrainTarget", "Id", "IsNetworkClassResource",
    "IsStorageClassResource", "Name", "Node", "NodeInstanceID", "OwnerNode", "ProviderNames", "PSComputerName",
    "ResourceClass", "SharedVolumeInfo", "State", "Type",
];
/// Site, rack and chassis.
const FAULT_DOMAIN_LEVELS: usize = 3;
/// ClusGroupTypeSharedVolume.
const SHARED_VOLUME_GROUP: u32 = 4;
/// Members whose common property has another name.
const PROPERTY_NAMES: [(&str, &str); 1] = [("StartupDelayTrigger", "StartupSetting")];
/// The types that Get-ClusterParameter prints, other than strings.
const PARAMETER_TYPES: [(&str, ValueType); 7] = [
    ("ByteArray", ValueType::BINARY),
    ("Int32", ValueType::DWORD),
    ("Int64", ValueType::QWORD),
    ("StringCollection", ValueType::MULTI_SZ),
    ("UInt16", ValueType::DWORD),
    ("UInt32", ValueType::DWORD),
    ("UInt64", ValueType::QWORD),
];
/// The words that cmdlets print for the numbers of a property.
#[rustfmt::skip]
const ENUMERATIONS: [(&str, &[(&str, u32)]); 8] = [
    ("RuleType", &RULE_TYPES),
    ("ResiliencyLevel", &[("IsolateOnSpecialHeartbeat", 1), ("AlwaysIsolate", 2)]),
    ("StartupSetting", &[("Delay", 1), ("Online", 2)]),
    ("AutoFailbackType", &[("Prevent", 0), ("Allow", 1)]),
    ("EnableSharedVolumes", &[("Disabled", 0), ("Enabled", 1)]),
    ("Priority", &[("NoAutoStart", 0), ("Low", 1000), ("Medium", 2000), ("High", 3000)]),
    ("Role", &[("None", 0), ("Cluster", 1), ("ClusterAndClient", 3)]),
    ("GroupType", &[
        ("Cluster", 1), ("AvailableStorage", 2), ("Temporary", 3), ("ClusterSharedVolume", 4), ("ClusterStoragePool", 5),
        ("FileServer", 100), ("PrintServer", 101), ("DhcpServer", 102), ("Dtc", 103), ("Msmq", 104), ("Wins", 105),
        ("StandAloneDfs", 106), ("GenericApplication", 107), ("GenericService", 108), ("GenericScript", 109),
        ("IScsiNameService", 110), ("VirtualMachine", 111), ("TsSessionBroker", 112), ("IScsiTarget", 113),
        ("ScaleoutFileServer", 114), ("VMReplicaBroker", 115), ("Unknown", 9999),
    ]),
];

pub(super) type Object = Map<String, Json>;

/// Adds every cluster object in the JSON text to `merged`. Fails if there is none.
pub(super) fn read(
    file: &str,
    text: &str,
    merged: &mut MergedInput,
) -> Result<(), ImportErrorKind> {
    let count = merged.cmdlet_objects.len();
    let mut unused = Vec::new();
    // A file may hold the output of several cmdlets, one after the other.
    for json in serde_json::Deserializer::from_str(text).into_iter::<&RawValue>() {
        let json = json.map_err(|error| {
            let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
            ImportErrorKind::InvalidJson(lookalikes::append(
                error,
                lookalikes::advice_for_syntax(line),
            ))
        })?;
        read_nested(json.get(), 0, merged, &mut unused);
    }
    if merged.cmdlet_objects.len() == count {
        return Err(ImportErrorKind::NoClusterObject);
    }

    let line_ends = Vec::from_iter(text.match_indices('\n').map(|(index, _)| index));
    let line_of = |offset: usize| 1 + line_ends.partition_point(|end| *end < offset);
    let ranges = unused.iter().filter_map(|json| text.substr_range(json));
    let lines: BTreeSet<usize> =
        ranges.flat_map(|range| line_of(range.start)..=line_of(range.end)).collect();
    let mut tally = LineTally::default();
    lines.into_iter().for_each(|line| tally.add(line));
    tally.report(file, "this is not an importable object", &mut merged.findings);
    Ok(())
}

/// Searches arrays and wrappers for cluster objects. What has none is added to `unused`.
fn read_nested<'a>(
    json: &'a str,
    depth: usize,
    merged: &mut MergedInput,
    unused: &mut Vec<&'a str>,
) {
    let count = merged.cmdlet_objects.len();
    let unused_count = unused.len();
    let mut inner: Vec<&RawValue> = serde_json::from_str(json).unwrap_or_default();
    if let Ok(object) = serde_json::from_str::<Object>(json)
        && !collect(object, None, merged)
    {
        // Windows PowerShell wraps an array in { "value": [], "Count": 0 }; users wrap several outputs
        // in one object.
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
        inner.extend(members.into_values().filter(|value| value.get().starts_with(['[', '{'])));
        inner.sort_by_key(|value| value.get().as_ptr());
    }

    for value in inner.iter().filter(|_| depth < MAX_DEPTH) {
        read_nested(value.get(), depth + 1, merged, unused);
    }
    let is_empty_list = json.starts_with('[') && inner.is_empty();
    if merged.cmdlet_objects.len() == count && !is_empty_list {
        unused.truncate(unused_count);
        unused.push(json);
    }
}

/// Keeps an object for [`read_collected`], and returns whether it is a cluster object.
pub(super) fn collect(object: Object, asked_for: Option<Kind>, merged: &mut MergedInput) -> bool {
    let is_cluster_object = read_object(&object, asked_for, &mut MergedInput::default());
    if is_cluster_object {
        merged.cmdlet_objects.push((object, asked_for, merged.file));
    }
    is_cluster_object
}

/// Reads the objects of all files, in whatever order the commands were run. Objects with an id come
/// first, so that no id is made up for them. Rows about another object come last, when the kind of
/// that object is known. So do volumes, whose groups must not take a role's name.
///
/// # Errors
/// That of `check_counts`, which is asked after each object.
pub(super) fn read_collected<E>(
    merged: &mut MergedInput,
    check_counts: impl Fn(&MergedInput) -> Result<(), E>,
) -> Result<(), E> {
    let mut objects =
        Vec::from_iter(std::mem::take(&mut merged.cmdlet_objects).into_iter().enumerate());
    objects.sort_by_cached_key(|(_, (object, ..))| {
        let has = |name: &str| member(object, name).is_some();
        let is_about_another = ["ClusterObject", "Node", "SharedVolumeInfo"].into_iter().any(has);
        (is_about_another, !has("Id"))
    });
    for (position, (object, asked_for, file)) in objects {
        merged.shown.position = position;
        merged.file = file;
        read_object(&object, asked_for, merged);
        check_counts(merged)?;
    }

    store_witness(merged);
    std::mem::take(&mut merged.shown).report_changes(&mut merged.findings);
    for (id, _) in ids_and_names(&merged.hive, Kind::Resource) {
        if merged.group_of(&id).is_some() {
            merged.set_if_absent(&key_for_id(Kind::Resource, id), "Type", Value::sz(UNKNOWN_TYPE));
        }
    }

    for (id, node) in ids_and_names(&merged.hive, Kind::Node) {
        let parent_of = |name: &String| merged.fault_domain_parents.get(&fold(name)).cloned();
        let mut domains: Vec<String> =
            std::iter::successors(parent_of(&node), parent_of).take(FAULT_DOMAIN_LEVELS).collect();
        domains.reverse();
        set_location(&key_for_id(Kind::Node, id), &domains, merged);
    }
    Ok(())
}

/// Adds an object to `merged`, and returns whether it is a cluster object. `asked_for` is its kind,
/// if the command is known.
pub(super) fn read_object(
    object: &Object,
    asked_for: Option<Kind>,
    merged: &mut MergedInput,
) -> bool {
    let has = |name: &str| member(object, name).is_some();
    let name = text_or_name(member(object, "Name"));

    // A shared volume has the members of a group, and a fault domain may have the type `Node`.
    let is_volume_table = asked_for.is_none() && object.len() == 3 && has("State") && has("Node");
    if has("SharedVolumeInfo") || is_volume_table {
        let Some(name) = name else { return false };
        read_shared_volume(object, &name, merged);
    } else if has("ChildrenNames") {
        let Some(name) = name else { return false };
        if text_or_name(member(object, "Type")).is_some_and(|kind| kind == "Node") {
            merged.ensure_object(Kind::Node, None, &name);
        }
        if let Some(parent) = text_or_name(member(object, "ParentName")) {
            merged.fault_domain_parents.insert(fold(&name), parent);
        }
    } else if object.len() == 2 && has("Resource") && has("Name") {
        read_checkpoint(object, merged);
    } else if has("ClusterObject") && has("OwnerNodes") {
        if text_or_name(member(object, "ClusterObject")).is_none() {
            return false;
        }
        read_owners(object, asked_for, merged);
    } else if has("ClusterObject") && has("Value") {
        if name.is_none() || text_or_name(member(object, "ClusterObject")).is_none() {
            return false;
        }
        read_parameter(object, asked_for, merged);
    } else if has("DependencyExpression") && has("Resource") {
        let Some(resource) = text_or_name(member(object, "Resource")) else { return false };
        let text = text_or_name(member(object, "DependencyExpression")).unwrap_or_default();
        let subject = format!("the dependencies of '{resource}'");
        if merged.shown.is_latest(&subject, &format!("'{text}'"), Quoting::Allowed) {
            merged.expressions.push((resource, text));
        }
    } else if has("QuorumResource") {
        read_quorum(object, merged);
    } else if has("Node") && has("Network") {
        let Some(name) = name else { return false };
        let Some(node) = text_or_name(member(object, "Node")) else { return false };
        let Some(network) = text_or_name(member(object, "Network")) else { return false };
        merged.add_interface(&name, &node, &network);
        let state = text_or_name(member(object, "State"));
        merged.show_state(Kind::NetInterface, &name, state.as_deref());
    } else {
        match (infer_kind(object, asked_for), name) {
            // `Get-Cluster | Format-List *Subnet*` has no name.
            (Some(Kind::Cluster), name) => {
                if let Some(name) = &name {
                    set_cluster_name(name, merged);
                }
                read_properties(
                    object,
                    Kind::Cluster,
                    "",
                    name.as_deref().unwrap_or("the cluster"),
                    merged,
                );
            }
            (Some(Kind::Resource), Some(name)) => read_resource(object, &name, merged),
            (
                Some(
                    kind @ (Kind::Node
                    | Kind::Group
                    | Kind::GroupSet
                    | Kind::ResourceType
                    | Kind::Network),
                ),
                Some(name),
            ) => {
                read_named_object(object, kind, &name, merged);
            }
            (Some(Kind::AffinityRule), Some(name)) => read_affinity_rule(object, &name, merged),
            (Some(Kind::NetInterface) | None, _) | (_, None) => return false,
        }
    }

    if let Some(cluster) = text_or_name(member(object, "Cluster")) {
        set_cluster_name(&cluster, merged);
    }
    if let Some(node) = text_or_name(member(object, "OwnerNode")) {
        merged.identity().note_node(&node, None);
        merged.owner_nodes.insert(node);
    }
    true
}

fn set_cluster_name(name: &str, merged: &mut MergedInput) {
    // Some output has the name with its domain.
    let name = name.split('.').next().unwrap_or_default();
    merged.identity().cluster_name = Some(name.to_owned());
    merged.set_shown(
        "",
        "ClusterName",
        Value::sz(name),
        "the name of the cluster",
        Quoting::Allowed,
    );
}

/// As in `group 'Web'`.
fn describe(kind: Kind, name: &str) -> String {
    if kind == Kind::Cluster {
        "the cluster".to_owned()
    } else {
        format!("{} '{name}'", kind_label_and_code(kind).0)
    }
}

/// Infers the kind of an object from its members, trying the most reliable evidence first. Users
/// often select only some members, so any of them may be missing.
fn infer_kind(object: &Object, asked_for: Option<Kind>) -> Option<Kind> {
    let has = |name: &str| member(object, name).is_some();
    let is_unique_to = |kind: Kind, name: &str| {
        KINDS
            .into_iter()
            .all(|candidate| properties::find(candidate, name).is_some() == (candidate == kind))
    };
    let unique_property_count =
        |kind: &Kind| object.keys().filter(|name| is_unique_to(*kind, name)).count();
    let is_candidate = |kind: &Kind| {
        // The cmdlets give nodes a `Type` too.
        let ambiguous = if *kind == Kind::Resource && has("Type") { 1 } else { 0 };
        unique_property_count(kind) > ambiguous
    };
    let has_node_id =
        text_or_name(member(object, "Id")).is_some_and(|id| id.parse::<u32>().is_ok());
    let has_node_type = text_or_name(member(object, "Type")).is_some_and(|name| name == "Node");

    IDENTIFYING_MEMBERS
        .into_iter()
        .find(|(name, _)| has(name))
        .map(|(_, kind)| kind)
        .or_else(|| KINDS.into_iter().filter(is_candidate).max_by_key(unique_property_count))
        .or(asked_for)
        .or_else(|| has("OwnerNode").then_some(Kind::Group))
        .or_else(|| ((has_node_id || has_node_type) && has("State")).then_some(Kind::Node))
}

fn member<'a>(object: &'a Object, name: &str) -> Option<&'a Json> {
    object.iter().find(|(key, _)| same(key, name)).map(|(_, value)| value)
}

/// A member as text: a string, a number, or the `Name` of a nested object.
fn text_or_name(json: Option<&Json>) -> Option<String> {
    let text = match json? {
        Json::String(text) => Some(text.clone()),
        Json::Object(inner) => member(inner, "Name").and_then(Json::as_str).map(str::to_owned),
        Json::Number(number) => Some(number.to_string()),
        Json::Null | Json::Bool(_) | Json::Array(_) => None,
    };
    text.filter(|text| !text.is_empty())
}

/// The names in a member that is a list. PowerShell writes a list of one item as that item.
fn listed_names(object: &Object, name: &str) -> Vec<String> {
    match member(object, name) {
        Some(Json::Array(items)) => {
            items.iter().filter_map(|item| text_or_name(Some(item))).collect()
        }
        single => text_or_name(single).into_iter().collect(),
    }
}

/// Like [`listed_names`], but `None` if the member is missing or was cut short.
fn shown_names(object: &Object, name: &str) -> Option<Vec<String>> {
    member(object, name).filter(|json| !json.is_null()).map(|_| listed_names(object, name))
}

fn read_named_object(object: &Object, kind: Kind, name: &str, merged: &mut MergedInput) {
    let id = text_or_name(member(object, "Id"));
    let key = merged.ensure_object(kind, id.as_deref(), name);
    if kind == Kind::ResourceType
        && let Some(display_name) = text_or_name(member(object, "DisplayName"))
    {
        merged.apply(&Batch::at("").create_key(&key).set_value("Name", Value::sz(&display_name)));
    }
    if kind == Kind::Node {
        merged.identity().note_node(name, id.as_ref().and_then(|id| id.parse().ok()));
        merged.listed_node_ids.push(id);
        read_fault_domain(object, &key, merged);
    }
    if kind == Kind::Group {
        merged.show_owner(name, text_or_name(member(object, "OwnerNode")).as_deref());
    }
    if kind == Kind::GroupSet {
        for (column, value, listed) in [
            ("GroupNames", "Groups", Kind::Group),
            ("ProviderNames", "ProviderGroups", Kind::GroupSet),
        ] {
            if let Some(names) = shown_names(object, column) {
                merged.set_id_list(
                    &key,
                    value,
                    listed,
                    &names,
                    &format!("{column} of {}", describe(kind, name)),
                );
            }
        }
    }
    read_properties(object, kind, &key, name, merged);
}

/// Reads a node's `FaultDomain`, such as `{Site:East, Rack:, Chassis:}`.
fn read_fault_domain(object: &Object, key: &str, merged: &mut MergedInput) {
    let levels = listed_names(object, "FaultDomain");
    let domains: Vec<String> = levels
        .iter()
        .map_while(|level| level.split_once(':').filter(|(_, name)| !name.is_empty()))
        .map(|(_, name)| name.to_owned())
        .collect();
    set_location(key, &domains, merged);
}

/// Stores a node's fault domains as a path in `FaultDomainId`, where Windows has only a GUID.
fn set_location(key: &str, domains: &[String], merged: &mut MergedInput) {
    if domains.is_empty() {
        return;
    }
    let names: Vec<String> = domains.iter().map(|name| name.replace('/', "-")).collect();
    let path = Value::sz(&format!("/{}", names.join("/")));
    let batch = Batch::at("").create_key(key);
    merged.apply(&batch.set_value(properties::common::node::FAULT_DOMAIN_ID, path));
}

/// Reads a row of Get-ClusterSharedVolume. A volume is a disk in a group of its own, which is named
/// after the volume's folder.
fn read_shared_volume(object: &Object, name: &str, merged: &mut MergedInput) {
    let disk =
        merged.ensure_object(Kind::Resource, member(object, "Id").and_then(Json::as_str), name);
    merged.set_if_absent(&disk, "Type", Value::sz(PHYSICAL_DISK));
    read_properties(object, Kind::Resource, &disk, name, merged);

    // A disk that was listed in Available Storage has left it to become a volume.
    let is_storage = |group: &&str| {
        !merged.has_registry
            && merged.hive.sz(group, "Name").is_some_and(|name| is_available_storage(&name))
    };
    let known = merged.group_of(&disk).filter(|group| !is_storage(group)).map(str::to_owned);
    let group = known.unwrap_or_else(|| {
        let folder = volume_folder(object, name, merged);
        let group = merged.ensure_object(Kind::Group, None, &folder);
        merged.move_to_group(&group, &disk);
        group
    });
    merged.set_if_absent(
        &group,
        properties::common::group::GROUP_TYPE,
        Value::dword(SHARED_VOLUME_GROUP),
    );

    let group_name = merged.hive.sz(&group, "Name").unwrap_or_default();
    let owner = text_or_name(member(object, "OwnerNode").or(member(object, "Node")));
    merged.show_owner(&group_name, owner.as_deref());
    merged.owner_nodes.extend(owner);
}

/// The folder that `SharedVolumeInfo` names, or else the first free `VolumeN`.
fn volume_folder(object: &Object, disk: &str, merged: &mut MergedInput) -> String {
    let info = member(object, "SharedVolumeInfo").map(|json| json.get(0).unwrap_or(json));
    let path = info.and_then(|json| json.get("FriendlyVolumeName").unwrap_or(json).as_str());
    let is_free = |name: &str| !merged.has_object(Kind::Group, name);
    if let Some((_, folder)) = path.and_then(|path| path.rsplit_once(['\\', '/']))
        && is_free(folder)
    {
        return folder.to_owned();
    }

    let mut names = (1..=u32::MAX).map(|number| format!("Volume{number}"));
    let folder = names.find(|name| is_free(name)).unwrap_or_default();
    let reason = format!("{folder}, because its name is not shown or is also a role's name");
    merged.findings.add(Treatment::Guessed, format!("the folder of '{disk}'"), reason);
    folder
}

/// Reads a row of Get-ClusterCheckpoint.
fn read_checkpoint(object: &Object, merged: &mut MergedInput) {
    let Some(resource) = text_or_name(member(object, "Resource")) else { return };
    let Some(key) = text_or_name(member(object, "Name")) else { return };
    let folder = merged.ensure_object(Kind::Resource, None, &resource).replacen(
        "Resources",
        "Checkpoints",
        1,
    );

    let keys: Vec<String> = subkeys(&merged.hive, &folder)
        .filter_map(|checkpoint| checkpoint.value(KEY_VALUE).and_then(Value::as_sz))
        .collect();
    if !keys.iter().any(|known| same(known, &key)) {
        let path = format!("{folder}\\Imported {}", keys.len());
        merged.set_if_absent(&path, KEY_VALUE, Value::sz(&key));
    }
}

fn read_affinity_rule(object: &Object, name: &str, merged: &mut MergedInput) {
    let key = merged.ensure_object(Kind::AffinityRule, None, &sanitize(name, Kind::AffinityRule));
    let rule = describe(Kind::AffinityRule, name);
    for setting in ["RuleType", "Enabled"] {
        let Some(word) = text_or_name(member(object, setting)) else { continue };
        if let Some(number) = word_to_number(setting, &word).or_else(|| word.parse().ok()) {
            merged.set_shown(
                &key,
                setting,
                Value::dword(number),
                &format!("{setting} of {rule}"),
                Quoting::Allowed,
            );
        }
    }
    if let Some(groups) = shown_names(object, "Groups") {
        merged.set_id_list(&key, "Groups", Kind::Group, &groups, &format!("Groups of {rule}"));
    }
}

fn read_resource(object: &Object, name: &str, merged: &mut MergedInput) {
    let key =
        merged.ensure_object(Kind::Resource, member(object, "Id").and_then(Json::as_str), name);
    if let Some(type_name) = text_or_name(member(object, "ResourceType")) {
        let subject = format!("the type of '{name}'");
        merged.set_shown(&key, "Type", Value::sz(&type_name), &subject, Quoting::Allowed);
    }
    if let Some(group) = text_or_name(member(object, "OwnerGroup")) {
        merged.show_owner(&group, text_or_name(member(object, "OwnerNode")).as_deref());
        let group_key = merged.ensure_object(Kind::Group, None, &group);
        let subject = format!("the group of '{name}'");
        let is_placed = merged.group_of(&key).is_some() && !merged.shown.has(&subject);
        if !is_placed && merged.shown.is_latest(&subject, &group, Quoting::Allowed) {
            merged.move_to_group(&group_key, &key);
        }
    }
    read_properties(object, Kind::Resource, &key, name, merged);
}

/// Reads the members that are common properties, and notes those that are not understood.
fn read_properties(object: &Object, kind: Kind, key: &str, owner: &str, merged: &mut MergedInput) {
    merged.show_state(kind, owner, text_or_name(member(object, "State")).as_deref());
    for (name, json) in object {
        let renamed = PROPERTY_NAMES.iter().find(|(member_name, _)| same(member_name, name));
        let property = renamed.map_or(name.as_str(), |(_, property)| *property);
        let Some(definition) = properties::find(kind, property) else {
            let is_known = OTHER_MEMBERS.iter().any(|known| same(known, name))
                || IDENTIFYING_MEMBERS.iter().any(|(known, _)| same(known, name));
            let is_unset =
                matches!(json, Json::Null | Json::Bool(false)) || json.as_str() == Some("False");
            if !is_known && !is_unset {
                merged.unread_columns.insert(name.clone());
            }
            continue;
        };
        if matches!(definition.name, "Name" | "Type" | "NodeName") || json.is_null() {
            continue;
        }

        let is_numeric = matches!(definition.kind, ValueType::DWORD | ValueType::QWORD);
        let number = match json.as_str() {
            Some(word) if is_numeric => word_to_number(definition.name, word).map(Json::from),
            _ => None,
        };
        match to_registry_value(number.as_ref().unwrap_or(json), definition.kind) {
            Some(value) => {
                let subject = format!("{} of {}", definition.name, describe(kind, owner));
                let quoting = if is_numeric { Quoting::Allowed } else { Quoting::Forbidden };
                merged.set_shown(key, definition.name, value, &subject, quoting);
            }
            None if definition.read_only && definition.name != "GroupType" => {}
            None => merged.findings.add(
                Treatment::LeftOut,
                format!("{name} of '{owner}'"),
                format!("{json} is not a valid {}", definition.kind),
            ),
        }
    }
}

/// The number that a word stands for as the value of this property.
fn word_to_number(property: &str, word: &str) -> Option<u32> {
    let enumerated = ENUMERATIONS
        .iter()
        .filter(|(name, _)| *name == property)
        .flat_map(|(_, words)| words.iter().copied());
    let mut words = enumerated.chain([("False", 0), ("True", 1), ("-1", u32::MAX)]);
    words.find(|(known, _)| same(known, word)).map(|(_, number)| number)
}

fn to_registry_value(json: &Json, kind: ValueType) -> Option<Value> {
    match (kind, json) {
        (ValueType::DWORD, Json::Bool(is_set)) => Some(Value::dword((*is_set).into())),
        (ValueType::DWORD, Json::Number(number)) => {
            // The cmdlets print some DWORDs as signed: -1 is `u32::MAX`.
            let number = number
                .as_u64()
                .or_else(|| number.as_i64().filter(|n| *n == -1).map(|_| u64::from(u32::MAX)))?;
            u32::try_from(number).ok().map(Value::dword)
        }
        (ValueType::QWORD, Json::Number(number)) => number.as_u64().map(Value::qword),
        (ValueType::DWORD | ValueType::QWORD, Json::String(text)) => {
            clusreg::parse_value(kind, text).ok()
        }
        (ValueType::SZ, Json::String(text)) => Some(Value::sz(text)),
        (ValueType::MULTI_SZ, Json::Array(items)) => {
            Some(Value::multi_sz(items.iter().filter_map(Json::as_str).collect::<Vec<_>>()))
        }
        (ValueType::MULTI_SZ, Json::String(text)) => Some(Value::multi_sz([text])),
        (ValueType::MULTI_SZ, Json::Object(inner)) if inner.is_empty() => {
            Some(Value::multi_sz(Vec::<String>::new()))
        }
        (ValueType::BINARY, Json::Array(items)) => {
            let bytes: Option<Vec<u8>> =
                items.iter().map(|item| text_or_name(Some(item))?.parse().ok()).collect();
            bytes.map(Value::binary)
        }
        _ => None,
    }
}

/// Reads a row of Get-ClusterParameter.
fn read_parameter(object: &Object, asked_for: Option<Kind>, merged: &mut MergedInput) {
    let Some(owner) = text_or_name(member(object, "ClusterObject")) else { return };
    let Some(name) = text_or_name(member(object, "Name")) else { return };
    let Some(json) = member(object, "Value").filter(|json| !json.is_null()) else { return };

    // A console prints every value as text, so the declared type comes first.
    let declared = text_or_name(member(object, "ParameterType").or(member(object, "Type")));
    let value_type = PARAMETER_TYPES.iter().find(|(word, _)| declared.as_deref() == Some(*word));
    let typed = value_type.and_then(|(_, kind)| to_registry_value(json, *kind));
    let value = typed.or_else(|| match json {
        Json::Bool(is_set) => Some(Value::dword((*is_set).into())),
        Json::Number(number) => {
            number.as_u64().map(|n| u32::try_from(n).map_or_else(|_| Value::qword(n), Value::dword))
        }
        Json::String(text) => Some(Value::sz(text)),
        Json::Array(items) if items.iter().all(Json::is_number) => {
            to_registry_value(json, ValueType::BINARY)
        }
        Json::Array(_) => to_registry_value(json, ValueType::MULTI_SZ),
        Json::Null | Json::Object(_) => None,
    });

    // Resources come first, because other objects rarely have private properties.
    let kinds = [Kind::Resource, Kind::Group, Kind::Node, Kind::Network, Kind::ResourceType];
    let kind =
        asked_for.or_else(|| kinds.into_iter().find(|kind| merged.has_object(*kind, &owner)));
    let key = if kind == Some(Kind::Cluster) {
        wolfden_api::object::Object::Cluster.parameters_key()
    } else {
        parameters_subkey(&merged.ensure_object(kind.unwrap_or(Kind::Resource), None, &owner))
    };
    match value {
        Some(value) => {
            let object = describe(kind.unwrap_or(Kind::Resource), &owner);
            merged.set_shown(
                &key,
                &name,
                value,
                &format!("the parameter {name} of {object}"),
                Quoting::Forbidden,
            );
        }
        None => merged.findings.add(
            Treatment::LeftOut,
            format!("{name} of '{owner}'"),
            "its value has no simple form",
        ),
    }
}

/// Reads a row of Get-ClusterOwnerNode: the possible owners of a resource, or the preferred owners
/// of a group.
fn read_owners(object: &Object, asked_for: Option<Kind>, merged: &mut MergedInput) {
    let Some(owner) = text_or_name(member(object, "ClusterObject")) else { return };
    let Some(nodes) = shown_names(object, "OwnerNodes") else { return };
    let is_known =
        [Kind::Group, Kind::Resource].iter().any(|kind| merged.has_object(*kind, &owner));
    if nodes.is_empty() && !is_known {
        return;
    }

    let subject = format!("the owners of '{owner}'");
    let is_group = merged.has_object(Kind::Group, &owner);
    if asked_for.is_none()
        && !nodes.is_empty()
        && is_group
        && merged.has_object(Kind::Resource, &owner)
    {
        let reason = "a group and a resource have this name, and the group is assumed; include the \
            command with its output";
        merged.findings.add(Treatment::Guessed, &subject, reason);
    }

    let kind = asked_for.unwrap_or(if is_group { Kind::Group } else { Kind::Resource });
    if !matches!(kind, Kind::Group | Kind::Resource) {
        merged.findings.add(Treatment::LeftOut, subject, "it is not a group or a resource");
        return;
    }
    let key = merged.ensure_object(kind, None, &owner);
    let value = if kind == Kind::Group { "PreferredOwners" } else { "PossibleOwners" };
    merged.set_id_list(
        &key,
        value,
        Kind::Node,
        &nodes,
        &format!("the owners of {}", describe(kind, &owner)),
    );
}

fn read_quorum(object: &Object, merged: &mut MergedInput) {
    let witness = text_or_name(member(object, "QuorumResource"));
    if merged.shown.is_latest("the witness", witness.as_deref().unwrap_or("none"), Quoting::Allowed)
    {
        let model = text_or_name(member(object, "QuorumType"));
        let is_same_witness = merged.shown_witness == witness;
        merged.quorum_type = Some(
            model.or(merged.quorum_type.take().filter(|_| is_same_witness)).unwrap_or_default(),
        );
        merged.shown_witness = witness;
    }
}

fn store_witness(merged: &mut MergedInput) {
    let Some(witness) = merged.shown_witness.take() else { return };
    let key = merged.ensure_object(Kind::Resource, None, &witness);
    merged.set_if_absent(
        "Quorum",
        "Resource",
        Value::sz(key.rsplit('\\').next().unwrap_or_default()),
    );

    if merged.quorum_type.as_ref().is_some_and(|model| same(model, Model::DiskOnly.name())) {
        merged.set_if_absent("Quorum", "MaxQuorumLogSize", Value::dword(Model::DiskOnly.size()));
    }
}
