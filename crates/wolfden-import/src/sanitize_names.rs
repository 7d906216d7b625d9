//! Names that Wolfden cannot accept: those with brackets (dependency syntax), a node's that is no
//! host name, and duplicates that differ only in case. They are changed in the registry, where all references to the object use
//! its id.

use std::collections::BTreeSet;

use clusreg::{FileTime, Hive};
use wolfden_api::names::fold;
use wolfden_api::object::folder;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_config::{Findings, Treatment, subkeys};
use wolfden_engine::state::{check_name, kind_label_and_code, limits};

/// Characters reserved for a numeric suffix such as ` (2)`.
const SUFFIX_CHARS: usize = 8;
/// The longest name of a node.
const HOST_NAME_CHARS: usize = 15;
/// Replacement for a name that is empty after sanitizing.
const FALLBACK_NAME: &str = "unnamed";

/// Gives every object a valid and unique name, recording each change.
pub(super) fn sanitize_all(hive: &mut Hive, findings: &mut Findings) {
    let kinds = [
        (Kind::Node, "NodeName"),
        (Kind::Group, "Name"),
        (Kind::Resource, "Name"),
        (Kind::Network, "Name"),
        (Kind::GroupSet, "Name"),
    ];

    for (kind, value) in kinds {
        let mut taken = BTreeSet::new();
        let path_and_name = |key: clusreg::Key<'_>| Some((key.path(), key.value(value)?.as_sz()?));
        for (path, name) in
            subkeys(hive, folder(kind)).filter_map(path_and_name).collect::<Vec<_>>()
        {
            let new_name = unique_name(&name, kind, &mut taken);
            if new_name != name {
                findings.add(
                    Treatment::Renamed,
                    format!("{} '{name}'", kind_label_and_code(kind).0),
                    format!("now named '{new_name}'"),
                );
                let batch = Batch::at(path).set_value(value, Value::sz(&new_name));
                hive.apply(&batch, FileTime::default()).expect("replacing a name value succeeds");
            }
        }
    }
}

/// A sanitized name that is not in `taken`, numbered if necessary. Adds it to `taken`.
pub(super) fn unique_name(name: &str, kind: Kind, taken: &mut BTreeSet<String>) -> String {
    let sanitized = sanitize(name, kind);
    let numbered = (2..).map(|number| match kind {
        Kind::Node => shorten_host_name(format!("{sanitized}-{number}")),
        _other => format!("{sanitized} ({number})"),
    });
    let is_free = |name: &String| !taken.contains(&fold(name));
    let found = std::iter::once(sanitized.clone())
        .chain(numbered)
        .find(is_free)
        .expect("there are more numbers than names");
    taken.insert(fold(&found));
    found
}

/// The name itself if it is valid, or else one like it that is.
pub(super) fn sanitize(name: &str, kind: Kind) -> String {
    if kind == Kind::Node {
        return host_name(name);
    }
    if name.chars().count() + SUFFIX_CHARS <= limits::NAME_CHARS && check_name(kind, name).is_ok() {
        return name.to_owned();
    }

    let replace = |ch: char| match ch {
        '[' => '(',
        ']' => ')',
        '\\' if kind != Kind::Resource => '/',
        ch if ch.is_control() => ' ',
        ch => ch,
    };
    let sanitized: String =
        name.chars().map(replace).take(limits::NAME_CHARS - SUFFIX_CHARS).collect();
    match sanitized.trim() {
        "" | "." | ".." => FALLBACK_NAME.to_owned(),
        sanitized => sanitized.to_owned(),
    }
}

/// A name that a Cluster service can have. Its domain is left out.
fn host_name(name: &str) -> String {
    let label = name.trim().split('.').next().unwrap_or_default();
    let letters = label.chars().map(|ch| match ch {
        '-' | '_' => ch.to_string(),
        _ if ch.is_ascii_alphanumeric() => ch.to_string(),
        _ if ch.is_ascii() => "-".to_owned(),
        _ => format!("u{:x}", u32::from(ch.to_lowercase().next().unwrap_or(ch))),
    });
    let host = String::from_iter(letters);
    let is_ambiguous = host.starts_with('-') || host.bytes().all(|byte| byte.is_ascii_digit());
    let prefix = if is_ambiguous { "node-" } else { "" };
    shorten_host_name(format!("{prefix}{host}"))
}

/// Leaves out the middle of an ASCII name, because names mostly differ at the end.
fn shorten_host_name(mut name: String) -> String {
    if name.len() > HOST_NAME_CHARS {
        name.replace_range(HOST_NAME_CHARS / 2..name.len() - HOST_NAME_CHARS / 2, "-");
    }
    name
}
