//! `--json` and the REST API spell every field in PascalCase.

use std::collections::BTreeSet;

use serde_json::Value;
use wolfden_tests::artifacts;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

/// Collects the keys of all objects. `of_object` chooses the object whose keys count.
fn collect_keys(value: &Value, of_object: fn(&Value) -> &Value, keys: &mut BTreeSet<String>) {
    keys.extend(of_object(value).as_object().into_iter().flat_map(|object| object.keys().cloned()));
    let members = value.as_object().into_iter().flat_map(|object| object.values());
    for inner in members.chain(value.as_array().into_iter().flatten()) {
        collect_keys(inner, of_object, keys);
    }
}

fn is_pascal_case(key: &str) -> bool {
    key.starts_with(char::is_uppercase) && !key.contains('_')
}

#[test]
fn rest_schemas_use_pascal_case() {
    let text = std::fs::read_to_string(artifacts::root().join("web-ui/openapi.json"))
        .expect("the file is readable");
    let mut fields = BTreeSet::new();
    collect_keys(
        &serde_json::from_str(&text).expect("JSON"),
        |schema| &schema["properties"],
        &mut fields,
    );

    assert!(fields.contains("OwnerNode"));
    fields.retain(|field| !is_pascal_case(field));
    assert_eq!(fields, BTreeSet::new());
}

#[test]
fn commands_print_pascal_case() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    let examples = artifacts::root().join("examples").display().to_string();
    let scenario = format!("{examples}/scenarios/quorum/two-nodes-with-disk.scenario");
    let export = format!("{examples}/exports/retail.reg");
    let document = test_dir.path().join("retail.toml").display().to_string();
    let commands: &[&[&str]] = &[
        &["status"],
        &["events", "--why"],
        &["quorum", "explain"],
        &["lab", "show"],
        &["lab", "list"],
        &["group", "show", "Missing"],
        &["import", &export, "--output", &document],
        &["apply", &document, "--dry-run"],
        &["validate", "--nodes", "2", "--model", "node-majority"],
        &["what-if", "--nodes", "3", "--model", "node-majority", "--runs", "1", "kill n1"],
        &["study", "--nodes", "2", "--runs", "2", "kill n1"],
        &["scenario", "check", &scenario],
        &["scenario", "run", &scenario],
        &["sim", "--seed", "1"],
    ];

    let mut wrong = Vec::new();
    for command in commands {
        let output = run_cli(&test_dir, &[command, &["--json"][..]].concat());
        let json = if output.stdout.is_empty() { &output.stderr } else { &output.stdout };
        let mut keys = BTreeSet::new();
        for value in serde_json::Deserializer::from_slice(json).into_iter() {
            let value =
                value.unwrap_or_else(|_| panic!("{command:?}: {}", combined_output(&output)));
            collect_keys(&value, |object| object, &mut keys);
        }
        // Some maps are keyed by the names of nodes.
        keys.retain(|key| !is_pascal_case(key) && !["n1", "n2", "n3"].contains(&key.as_str()));
        wrong.extend(keys.iter().map(|key| format!("{}: {key}", command[0])));
    }
    assert_eq!(wrong, Vec::<String>::new());
    lab.shutdown();
}
