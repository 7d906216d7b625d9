//! Anonymizes host names so that a configuration can be shared: nodes, the cluster, network names and their domain.
//! Each is replaced wherever it occurs as a whole word, including in resource names, keys, values and the history.
//! Addresses are kept because they identify the networks. Binary values are dropped because they may hide a name.

use clusreg::ValueType;
use cluster_api::names::{fold, same};

use super::Imported;
use crate::document::Document;
use crate::findings::{Findings, Mark, listed};
use crate::setting::{Setting, Settings};

/// What the domain is called.
const DOMAIN: &str = "example.test";
/// Private properties that are the name of a host.
const HOSTS: [&str; 4] = ["Name", "DnsName", "VirtualServerName", "Aliases"];
/// Private properties that name a domain, or a host that is none of the cluster's.
const DOMAINS: [&str; 3] = ["DnsSuffix", "CreatingDC", "DomainName"];
/// Types whose private properties name hosts.
const NAMES: [&str; 5] =
    ["Network Name", "Distributed Network Name", "File Server", "SQL Server", "Scale Out File Server"];

pub(super) fn hosts(imported: &mut Imported) {
    let names = names(&imported.document);
    if names.is_empty() {
        return;
    }
    let count = names.len();
    let rename = |text: &str| renamed(text, &names);
    let document = serde_json::to_value(&imported.document).expect("a document is made of what JSON has");
    let document = serde_json::from_value::<Document>(each_text(document, &rename));
    imported.document = document.expect("other texts make no other shapes");
    for resource in imported.document.groups.iter_mut().flat_map(|group| &mut group.resources) {
        resource.parameters.retain(|name, _| !DOMAINS.iter().any(|known| same(known, name)));
    }
    private_names(&mut imported.document, &rename, &mut imported.findings);
    for event in &mut imported.history {
        event.node = event.node.as_deref().map(rename);
        event.text = rename(&event.text);
    }
    for remark in &mut imported.remarks {
        remark.node = remark.node.as_deref().map(rename);
        remark.text = rename(&remark.text);
    }
    for what in imported.history.iter_mut().map(|event| &mut event.what).chain(&mut imported.state) {
        what.name = rename(&what.name);
        what.from = what.from.as_deref().map(rename);
        what.to = rename(&what.to);
    }
    let mut findings = Findings { more: imported.findings.more, ..Findings::default() };
    for row in std::mem::take(&mut imported.findings.rows) {
        findings.add(row.mark, rename(&row.what), rename(&row.why));
    }
    findings.add(Mark::Renamed, format!("{count} names of hosts"), "they were replaced wherever they occurred");
    imported.findings = findings;
}

/// The names of private properties, and of the keys below them, are as free as their values.
fn private_names(document: &mut Document, rename: &impl Fn(&str) -> String, findings: &mut Findings) {
    let is_binary =
        |setting: &Setting| matches!(setting, Setting::Bytes { .. } | Setting::Typed { kind: ValueType::BINARY, .. });
    let mut clean = |what: String, settings: &mut Settings| {
        let renamed = std::mem::take(settings).into_iter().map(|(name, setting)| (rename(&name), setting));
        let (dropped, kept): (Settings, Settings) = renamed.partition(|(_, setting)| is_binary(setting));
        *settings = kept;
        if !dropped.is_empty() {
            let names = listed(&dropped.into_iter().map(|(name, _)| name).collect::<Vec<_>>());
            findings.add(Mark::LeftOut, what, format!("{names}: binary values may contain host names"));
        }
    };
    clean("the cluster".to_owned(), &mut document.cluster.parameters);
    for one in document.nodes.iter_mut().chain(&mut document.networks) {
        clean(format!("'{}'", one.name), &mut one.parameters);
    }
    for one in &mut document.resource_types {
        clean(format!("resource type '{}'", one.name), &mut one.parameters);
    }
    for group in &mut document.groups {
        clean(format!("group '{}'", group.name), &mut group.parameters);
        for one in &mut group.resources {
            let what = format!("resource '{}'", one.name);
            clean(what.clone(), &mut one.parameters);
            for (path, mut settings) in std::mem::take(&mut one.keys) {
                let path = rename(&path);
                clean(format!("{what}, key '{path}'"), &mut settings);
                one.keys.insert(path, settings);
            }
        }
    }
}

/// The hosts of a document, folded, and what they are called here. The longest come first.
fn names(document: &Document) -> Vec<(String, String)> {
    // No new name may be one that stands there already.
    let text = fold(&serde_json::to_string(document).expect("a document is made of what JSON has"));
    let is_new =
        |mark: &String| ["NODE", "HOST", "CLUSTER"].iter().all(|word| !text.contains(&format!("{mark}{word}1")));
    let mark = (0..).map(|count| "X".repeat(count)).find(is_new).unwrap_or_default();
    let mut all: Vec<(String, String)> = Vec::new();
    let mut add = |old: &str, new: String| {
        let old = fold(old.trim());
        if !old.is_empty() && !all.iter().any(|(known, _)| *known == old) {
            all.push((old, new));
        }
    };
    for (number, node) in (1..).zip(&document.nodes) {
        add(&node.name, format!("{mark}NODE{number}"));
    }
    add(document.cluster.name.as_deref().unwrap_or_default(), format!("{mark}CLUSTER1"));
    let mut number = 0;
    for (_, resource) in document.resources().filter(|(_, one)| NAMES.iter().any(|known| same(known, &one.type_name))) {
        for (name, setting) in &resource.parameters {
            let texts: Vec<String> = match setting {
                Setting::Text(text) => text.split([',', ';']).map(str::to_owned).collect(),
                Setting::List(items) => items.clone(),
                Setting::Number(_) | Setting::Typed { .. } | Setting::Bytes { .. } => Vec::new(),
            };
            if HOSTS.iter().any(|known| same(known, name)) {
                for text in texts {
                    number += 1;
                    add(&text, format!("{mark}HOST{number}"));
                }
            } else if DOMAINS.iter().any(|known| same(known, name)) {
                for text in texts {
                    // `\\dc1.corp.example` is a host of the domain.
                    let domain = text.trim_start_matches('\\').to_owned();
                    let domain = if same(name, "CreatingDC") {
                        domain.split_once('.').map_or("", |(_, rest)| rest)
                    } else {
                        &domain
                    };
                    add(domain, DOMAIN.to_owned());
                }
            }
        }
    }
    all.sort_by_key(|(old, _)| std::cmp::Reverse(old.len()));
    all
}

/// The text with every name replaced that stands there as a whole word.
fn renamed(text: &str, names: &[(String, String)]) -> String {
    let is_part = |sign: char| sign.is_alphanumeric() || matches!(sign, '-' | '_');
    // Folding keeps the number of letters, so that places in both are the same.
    let letters: Vec<char> = text.chars().collect();
    let folded: Vec<char> = fold(text).chars().collect();
    let mut whole = String::with_capacity(text.len());
    let mut at = 0;
    while at < letters.len() {
        let begins = at == 0 || !is_part(letters[at - 1]);
        let found = names.iter().filter(|_| begins).find_map(|(old, new)| {
            let old: Vec<char> = old.chars().collect();
            let end = at + old.len();
            let is_here = folded.get(at..end) == Some(&old[..]) && letters.get(end).is_none_or(|sign| !is_part(*sign));
            is_here.then_some((end, new))
        });
        match found {
            Some((end, new)) => {
                whole.push_str(new);
                at = end;
            }
            None => {
                whole.push(letters[at]);
                at += 1;
            }
        }
    }
    whole
}

/// All texts of a JSON value. The names of its members are those of the document's own fields, or see [`private_names`].
fn each_text(json: serde_json::Value, change: &impl Fn(&str) -> String) -> serde_json::Value {
    use serde_json::Value as Json;
    match json {
        Json::String(text) => Json::String(change(&text)),
        Json::Array(items) => items.into_iter().map(|item| each_text(item, change)).collect(),
        Json::Object(members) => members.into_iter().map(|(name, value)| (name, each_text(value, change))).collect(),
        other @ (Json::Null | Json::Bool(_) | Json::Number(_)) => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_are_renamed() {
        let names = [("SQL-A".to_owned(), "NODE1".to_owned()), ("CORP.LOCAL".to_owned(), DOMAIN.to_owned())];
        let check = |text: &str, expected: &str| assert_eq!(renamed(text, &names), expected);
        check("sql-a", "NODE1");
        check("\\\\sql-A.corp.local\\share (SQL-A)", "\\\\NODE1.example.test\\share (NODE1)");
        check("sql-a-2 sql-ab Xsql-a", "sql-a-2 sql-ab Xsql-a");
        check("Größe sql-a", "Größe NODE1");
        check("", "");
    }
}
