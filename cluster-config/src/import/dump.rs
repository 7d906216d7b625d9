//! The tables of a cluster log: a dump of every object when the log was written.
//!
//! A table is `[=== Resources ===]`, a line of column names, one line per object and an empty line. Columns are named
//! after members of the real service and vary by version, so names are matched without their decoration and unknown
//! columns are ignored. Values are not quoted: a comma in a name shifts the rest of the line, which is detected by the
//! field count, and the line is skipped.

use clusreg::{Value, ValueType};
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::state::property;

use super::gathered::Gathered;
use super::history::What;
use crate::findings::{Mark, listed};

/// Tables that are read, and what each line of them is.
const TABLES: [(&str, Kind); 6] = [
    ("Resources", Kind::Resource),
    ("Groups", Kind::Group),
    ("Resource Types", Kind::ResourceType),
    ("Nodes", Kind::Node),
    ("Networks", Kind::Network),
    ("Group Sets", Kind::GroupSet),
];
/// Fewer columns than this are no table.
const LEAST_COLUMNS: usize = 3;

/// Puts the objects of the dump into what is gathered.
pub(super) fn read(text: &str, gathered: &mut Gathered) {
    let mut table: Option<(Kind, Vec<String>)> = None;
    let mut awaited = None;
    let mut wrong = Vec::new();
    for line in text.lines() {
        let line = line.trim_end();
        if let Some(name) = section(line) {
            awaited = TABLES.iter().find(|(known, _)| same(known, name)).map(|(_, kind)| *kind);
            table = None;
        } else if line.is_empty() {
            table = None;
        } else if let Some(kind) = awaited.take() {
            let columns: Vec<String> = fields(line).into_iter().map(|column| plain(&column)).collect();
            table = Some((kind, columns)).filter(|(_, columns)| columns.len() >= LEAST_COLUMNS);
        } else if let Some((kind, columns)) = &table {
            let fields = fields(line);
            if fields.len() == columns.len() {
                take(*kind, &Row { columns, fields: &fields }, gathered);
            } else {
                wrong.push(line.chars().take(40).collect());
            }
        }
    }
    if !wrong.is_empty() {
        let why = format!("their values do not match the columns of their table: {}", listed(&wrong));
        gathered.findings.add(Mark::LeftOut, "lines of the log's tables", why);
    }
}

/// The name between `[===` and `===]`.
fn section(line: &str) -> Option<&str> {
    Some(line.strip_prefix("[===")?.strip_suffix("===]")?.trim())
}

/// The fields of a line. Lists stand in brackets, and a last comma ends the line.
fn fields(line: &str) -> Vec<String> {
    let mut all = vec![String::new()];
    let mut depth = 0_usize;
    for sign in line.trim_end_matches(',').chars() {
        match sign {
            ',' if depth == 0 => all.push(String::new()),
            other => {
                depth = match other {
                    '[' => depth + 1,
                    ']' => depth.saturating_sub(1),
                    _ => depth,
                };
                all.last_mut().expect("there is always one").push(other);
            }
        }
    }
    all.into_iter().map(|field| field.trim().to_owned()).collect()
}

/// `_embeddedFailureAction` and `m_embeddedFailureAction` are `embeddedFailureAction`.
fn plain(column: &str) -> String {
    column.trim_start_matches("m_").trim_matches('_').replace([' ', '_'], "")
}

struct Row<'a> {
    columns: &'a [String],
    fields: &'a [String],
}

impl Row<'_> {
    /// The first column with one of these names that has something in it.
    fn get(&self, names: &[&str]) -> Option<&str> {
        let is_it = |column: &str| names.iter().any(|name| same(name, column));
        let found = self.columns.iter().zip(self.fields).filter(|(column, _)| is_it(column));
        found.map(|(_, field)| field.as_str()).find(|field| !field.is_empty())
    }
}

fn take(kind: Kind, row: &Row<'_>, gathered: &mut Gathered) {
    let Some(name) = row.get(&["name", "nodeName", "displayName"]) else { return };
    let id = row.get(&["id", "guid", "objectId", "resourceId", "groupId", "nodeId", "networkId"]);
    // A node has a number. A type is known by its name.
    let id = id.filter(|_| kind != Kind::ResourceType);
    let key = gathered.object(kind, id, name);
    let now = match kind {
        Kind::Node | Kind::Resource => row.get(&["state"]),
        Kind::Group => row.get(&["ownerNode", "owner", "ownerNodeId"]),
        Kind::Cluster
        | Kind::ResourceType
        | Kind::Network
        | Kind::NetInterface
        | Kind::GroupSet
        | Kind::AffinityRule => None,
    };
    gathered.state.extend(now.map(|to| What { kind, name: name.to_owned(), from: None, to: to.to_owned() }));
    if kind == Kind::Resource {
        if let Some(type_name) = row.get(&["type", "resourceType", "resType", "typeName"]) {
            gathered.set(&key, "Type", Value::sz(type_name));
        }
        if let Some(group) = row.get(&["group", "ownerGroup", "groupName", "owningGroup", "groupId"]) {
            let group = match group.trim_matches(['{', '}']).parse::<cluster_engine::Guid>() {
                Ok(id) => format!("Groups\\{id}"),
                Err(()) => gathered.object(Kind::Group, None, group),
            };
            gathered.put_into(&group, &key);
        }
    }
    if kind == Kind::ResourceType {
        let library = row.get(&["dllName", "dll"]).unwrap_or_default().to_owned();
        gathered.set(&key, "DllName", Value::sz(&library));
    }
    for known in property::of(kind).filter(|known| !matches!(known.name, "Name" | "Type" | "NodeName" | "DllName")) {
        let value = row.get(&[known.name]).and_then(|field| value(field, known.kind));
        if let Some(value) = value {
            gathered.set(&key, known.name, value);
        }
    }
}

fn value(field: &str, kind: ValueType) -> Option<Value> {
    match kind {
        ValueType::DWORD | ValueType::QWORD if same(field, "true") => Value::parse(kind, "1").ok(),
        ValueType::DWORD | ValueType::QWORD if same(field, "false") => Value::parse(kind, "0").ok(),
        ValueType::DWORD | ValueType::QWORD => Value::parse(kind, field).ok(),
        ValueType::SZ => Some(Value::sz(field)),
        ValueType::MULTI_SZ => {
            let inside = field.trim_start_matches('[').trim_end_matches(']');
            Some(Value::multi_sz(inside.split(',').map(str::trim).filter(|item| !item.is_empty())))
        }
        _ => None,
    }
}
