//! The parity table is accurate: each common property has one row, and each proof exists and names the property.

use std::path::Path;

use cluster_engine::state::parity::{Parity, Support, TABLE};
use cluster_engine::state::property::{self, Kind};

#[test]
fn every_property_has_one_row() {
    let rows: Vec<_> = TABLE.iter().map(|row| (row.object, row.name)).collect();
    let properties: Vec<_> = property::TABLE.iter().map(|property| (property.object, property.name)).collect();
    assert_eq!(rows, properties);
}

#[test]
fn every_proof_names_its_property() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let wrong = TABLE.iter().filter_map(|row| {
        let Support::Works(proof) = row.support else { return None };
        let text = std::fs::read_to_string(root.join(proof)).unwrap_or_default();
        let names_it = if proof.ends_with(".scenario") { story_names(&text, row.name) } else { test_names(&text, row) };
        (!names_it).then(|| format!("{:?}.{}: {proof}", row.object, row.name))
    });
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "{} proofs say nothing of their property:\n{}", wrong.len(), wrong.join("\n"));
}

/// A story names a property in a line that sets it, or in its comment where it rests on the default. What could be any word there does
/// not count.
fn story_names(text: &str, name: &str) -> bool {
    let story = text.split("\n---\n").next().unwrap_or_default();
    let is_any_word = !name.chars().skip(1).any(char::is_uppercase);
    let lines = story.lines().filter(|line| !(is_any_word && line.starts_with('#')));
    lines.flat_map(|line| line.split(|sign: char| !sign.is_alphanumeric())).any(|word| word == name)
}

/// A test names it as a text of its own, and an object of its kind.
fn test_names(text: &str, row: &Parity) -> bool {
    let kind = format!("{:?}", row.object);
    let path = match row.object {
        Kind::Cluster => "/cluster",
        Kind::Node => "/nodes",
        Kind::Group => "/groups",
        Kind::Resource => "/resources",
        Kind::ResourceType => "/resource-types",
        Kind::Network => "/networks",
        Kind::NetInterface => "/network-interfaces",
        Kind::GroupSet => "/group-sets",
        Kind::AffinityRule => "/affinity-rules",
    };
    let objects = [format!("Object::{kind}"), format!("Kind::{kind}"), path.to_owned()];
    text.contains(&format!("\"{}\"", row.name)) && objects.iter().any(|object| text.contains(object))
}

#[test]
fn most_of_what_can_mean_something_works() {
    let works = TABLE.iter().filter(|row| matches!(row.support, Support::Works(_))).count();
    assert!(works >= 130, "only {works} of {} have an effect", TABLE.len());
}
