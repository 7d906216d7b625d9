//! The tables of a cluster log: a dump of every object when the log was written.
//!
//! A table is `[=== Resources ===]`, a line of column names, one line per object and an empty line.
//! Columns are named after members of the real service and vary by version, so names are matched
//! without their decoration and unknown columns are listed. Values are not quoted: a comma in a
//! name shifts the rest of the line, which is detected by the field count, and the line is skipped.

use std::collections::BTreeSet;

use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::{Value, ValueType};
use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties;

use super::cluster_log_events::LogFile;
use super::history::KnownState;
use super::line_tally::LineTally;
use super::log_line::TimedLine;
use super::merge::MergedInput;
use super::sanitize_names::sanitize;

/// The tables that are read, and the kind of object in each.
const TABLES: [(&str, Kind); 7] = [
    ("Resources", Kind::Resource),
    ("Groups", Kind::Group),
    ("Resource Types", Kind::ResourceType),
    ("Nodes", Kind::Node),
    ("Networks", Kind::Network),
    ("Network Interfaces", Kind::NetInterface),
    ("Group Sets", Kind::GroupSet),
];
/// A header with fewer columns is not a table.
const MIN_COLUMNS: usize = 3;

/// Adds the objects of the log's tables to `merged`.
pub(super) fn read(log: &LogFile<'_>, merged: &mut MergedInput) {
    merged.file = log.index;
    let mut kind = None;
    let mut columns: Option<Vec<String>> = None;
    let mut malformed = LineTally::default();
    for (number, line) in (1..).zip(log.text.lines().map(str::trim_end)) {
        if section_name(line).is_some() {
            kind = table_kind(line);
            columns = None;
            continue;
        }
        let Some(kind) = kind.filter(|_| !line.is_empty() && TimedLine::parse(line).is_none())
        else {
            continue;
        };

        let fields = split_fields(line);
        match &columns {
            None if fields.len() >= MIN_COLUMNS => {
                columns = Some(fields.iter().map(|column| normalize_column(column)).collect());
            }
            Some(columns) if fields.len() == columns.len() => {
                let mut row = Row { columns, fields: &fields, unread: columns.iter().collect() };
                if row.name().is_none() {
                    malformed.add(number);
                    continue;
                }
                read_row(kind, &mut row, merged);
                merged.unread_columns.extend(row.unread.into_iter().cloned());
            }
            Some(_) | None => malformed.add(number),
        }
    }
    malformed.report(
        log.name,
        "the values do not match the columns of their table",
        &mut merged.findings,
    );
}

/// The kind of object in the table that begins with this line, if it is one that is read.
pub(super) fn table_kind(line: &str) -> Option<Kind> {
    let name = section_name(line.trim_end())?;
    TABLES.iter().find(|(table_name, _)| same(table_name, name)).map(|(_, kind)| *kind)
}

/// The name between `[===` and `===]`.
fn section_name(line: &str) -> Option<&str> {
    Some(line.strip_prefix("[===")?.strip_suffix("===]")?.trim())
}

/// Splits a line at commas outside brackets. Trailing commas are ignored.
fn split_fields(line: &str) -> Vec<String> {
    let mut fields = vec![String::new()];
    let mut depth = 0_usize;
    for ch in line.trim_end_matches(',').chars() {
        match ch {
            ',' if depth == 0 => fields.push(String::new()),
            other => {
                depth = match other {
                    '[' => depth + 1,
                    ']' => depth.saturating_sub(1),
                    _ => depth,
                };
                fields.last_mut().expect("there is always one").push(other);
            }
        }
    }
    fields.into_iter().map(|field| field.trim().to_owned()).collect()
}

/// `_embeddedFailureAction` and `m_embeddedFailureAction` are `embeddedFailureAction`.
fn normalize_column(column: &str) -> String {
    column.trim_start_matches("m_").trim_matches('_').replace([' ', '_'], "")
}

struct Row<'a> {
    columns: &'a [String],
    fields: &'a [String],
    /// The columns that have not been requested yet.
    unread: BTreeSet<&'a String>,
}

impl<'a> Row<'a> {
    fn name(&mut self) -> Option<&'a str> {
        self.get(&["name", "nodeName", "displayName"])
    }

    /// The first non-empty field in a column with one of these names.
    fn get(&mut self, names: &[&str]) -> Option<&'a str> {
        let is_match = |column: &str| names.iter().any(|name| same(name, column));
        self.unread.retain(|column| !is_match(column));
        let matching = self.columns.iter().zip(self.fields).filter(|(column, _)| is_match(column));
        matching.map(|(_, field)| field.as_str()).find(|field| !field.is_empty())
    }
}

/// Adds a row's object to `merged`, with its properties and its current state or, for a group, its
/// owner. Properties that `merged` already has are kept, and a row without a name is ignored.
fn read_row(kind: Kind, row: &mut Row<'_>, merged: &mut MergedInput) {
    let Some(name) = row.name() else { return };
    if kind == Kind::NetInterface {
        let node = row.get(&["node", "nodeId", "nodeName"]);
        if let Some((node, network)) = node.zip(row.get(&["network", "networkId", "networkName"])) {
            merged.add_interface(name, node, network);
        }
        return;
    }

    let id = row.get(&["id", "guid", "objectId", "resourceId", "groupId", "nodeId", "networkId"]);
    // A resource type is identified by its name, not by an id.
    let id = if kind == Kind::ResourceType { None } else { id };
    let key = merged.ensure_object(kind, id, name);

    let current_state = match kind {
        Kind::Node | Kind::Resource => row.get(&["state"]),
        Kind::Group => row.get(&["ownerNode", "owner", "ownerNodeId"]),
        Kind::Cluster
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => None,
    };
    merged.snapshot.note_state(kind, name, row.get(&["state"]));
    if kind == Kind::Group {
        merged.snapshot.note_owner(name, current_state);
    }
    if kind == Kind::Node {
        merged.identity().has_all_nodes = true;
        merged.identity().note_node(name, id.and_then(|id| id.parse().ok()));
    }
    merged.listed_kinds.insert(kind);
    merged.known_states.extend(current_state.map(|value| KnownState {
        kind,
        name: sanitize(name, kind),
        value: value.to_owned(),
    }));

    if kind == Kind::Resource {
        if let Some(type_name) = row.get(&["type", "resourceType", "resType", "typeName"]) {
            merged.set_if_absent(&key, "Type", Value::sz(type_name));
        }
        if let Some(group) =
            row.get(&["group", "ownerGroup", "groupName", "owningGroup", "groupId"])
        {
            let group = match group.trim_matches(['{', '}']).parse::<wolfden_api::Guid>() {
                Ok(id) => Object::Group(id).key(),
                Err(_) => merged.ensure_object(Kind::Group, None, group),
            };
            merged.add_to_group(&group, &key);
        }
    }
    if kind == Kind::ResourceType {
        let library = row.get(&["dllName", "dll"]).unwrap_or_default().to_owned();
        merged.set_if_absent(&key, "DllName", Value::sz(&library));
    }

    for definition in properties::for_kind(kind)
        .filter(|definition| !matches!(definition.name, "Name" | "Type" | "NodeName" | "DllName"))
    {
        let value =
            row.get(&[definition.name]).and_then(|field| parse_value(field, definition.kind));
        if let Some(value) = value {
            merged.set_if_absent(&key, definition.name, value);
        }
    }
}

fn parse_value(field: &str, kind: ValueType) -> Option<Value> {
    match kind {
        ValueType::DWORD | ValueType::QWORD if same(field, "true") => {
            clusreg::parse_value(kind, "1").ok()
        }
        ValueType::DWORD | ValueType::QWORD if same(field, "false") => {
            clusreg::parse_value(kind, "0").ok()
        }
        ValueType::DWORD | ValueType::QWORD => clusreg::parse_value(kind, field).ok(),
        ValueType::SZ => Some(Value::sz(field)),
        ValueType::MULTI_SZ => {
            let inside = field.trim_start_matches('[').trim_end_matches(']');
            Some(Value::multi_sz(inside.split(',').map(str::trim).filter(|item| !item.is_empty())))
        }
        _ => None,
    }
}
