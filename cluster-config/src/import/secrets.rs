//! Removes secrets from a real cluster's export: passwords, keys, tokens and permissions.
//!
//! A value is secret if its name suggests so or it contains a password. It is dropped, not masked, so no trace remains
//! in the document.

use cluster_api::names::fold;

use crate::document::Document;
use crate::findings::{Findings, Mark};
use crate::setting::{Setting, Settings};

/// Words in the names of values, folded. `ResourceData` is the encrypted password of a network name's computer object, and
/// security descriptors name the accounts of a domain.
const WORDS: [&str; 14] = [
    "PASSWORD",
    "PASSWD",
    "PWD",
    "SECRET",
    "TOKEN",
    "CREDENTIAL",
    "PRIVATEKEY",
    "PRIMARYKEY",
    "ACCESSKEY",
    "RESOURCEDATA",
    "SECURITY",
    "CERTIFICATE",
    "ENCRYPT",
    "CRYPTO",
];
/// What stands before a password in a connection string or a command line, folded.
const SIGNS: [&str; 6] = ["PASSWORD=", "PWD=", "ACCOUNTKEY=", "SHAREDACCESS", "/PASSWORD:", "-PASSWORD "];
/// Properties with such a word in their names that are none.
const HARMLESS: [&str; 3] = ["SecurityLevel", "SecurityLevelForStorage", "NetftIPSecEnabled"];

/// Takes all secrets out, and says of which things there were some.
pub(super) fn drop_from(document: &mut Document, findings: &mut Findings) {
    let mut clean = |what: String, settings: &mut Settings| {
        let mut dropped = Vec::new();
        settings.retain(|name, setting| {
            let is_secret = is_secret(name, setting);
            if is_secret {
                dropped.push(name.clone());
            }
            !is_secret
        });
        if !dropped.is_empty() {
            findings.add(Mark::Secret, what, format!("{}: not kept", dropped.join(", ")));
        }
    };
    clean("the cluster".to_owned(), &mut document.cluster.properties);
    clean("the cluster".to_owned(), &mut document.cluster.parameters);
    for one in document.nodes.iter_mut().chain(&mut document.networks) {
        clean(format!("'{}'", one.name), &mut one.properties);
        clean(format!("'{}'", one.name), &mut one.parameters);
    }
    for one in &mut document.resource_types {
        clean(format!("resource type '{}'", one.name), &mut one.properties);
        clean(format!("resource type '{}'", one.name), &mut one.parameters);
    }
    for group in &mut document.groups {
        clean(format!("group '{}'", group.name), &mut group.properties);
        clean(format!("group '{}'", group.name), &mut group.parameters);
        for one in &mut group.resources {
            let what = format!("resource '{}'", one.name);
            clean(what.clone(), &mut one.properties);
            clean(what.clone(), &mut one.parameters);
            one.keys.retain(|path, settings| {
                clean(format!("{what}, key '{path}'"), settings);
                !has_word(path)
            });
            // Keys of the nodes' registries can have anything in them.
            for checkpoint in &mut one.checkpoints {
                checkpoint.content.clear();
            }
        }
    }
}

fn is_secret(name: &str, setting: &Setting) -> bool {
    let mut setting = setting.clone();
    let has_sign = |text: &String| SIGNS.iter().any(|sign| fold(text).contains(sign));
    let is_harmless = HARMLESS.iter().any(|known| cluster_api::names::same(known, name));
    (has_word(name) && !is_harmless) || setting.texts().into_iter().any(|text| has_sign(text))
}

fn has_word(name: &str) -> bool {
    let name: String = fold(name).chars().filter(|sign| sign.is_alphanumeric()).collect();
    WORDS.iter().any(|word| name.contains(word))
}
