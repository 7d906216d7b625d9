//! A cluster follows an edit of its file, and an export keeps its secrets to itself.

use std::collections::BTreeSet;

use wolfden_config::{Document, Format, Plan, Setting, build_cluster, export, plan};
use wolfden_engine::state::ClusterState;

use crate::common::{converge, settle};
use crate::random_documents::without_owners;

const SHOP: &str = r#"
cluster = { timing = "lab", parameters.Note = "x" }
quorum = { type = "NodeAndDiskMajority" }
nodes = [{ name = "a", site = "A" }, { name = "b" }]
networks = [{ name = "Clients", priority = 1 }]
resource_types = [{ name = "Mail", library = "x.dll", display_name = "Post" }]
group_sets = [{ name = "Set", groups = ["Web"] }]
[[groups]]
name = "Web"
preferred_owners = ["b"]
[[groups.resources]]
name = "Disk"
type = "Physical Disk"
parameters.DiskPath = "data"
[[groups.resources]]
name = "IP"
type = "IP Address"
parameters = { Address = "127.0.9.1", SubnetMask = "255.0.0.0" }
[[groups.resources]]
name = "Host"
type = "Network Name"
depends_on = "[IP]"
parameters.Name = "SHOP"
[[groups.resources]]
name = "App"
type = "Mail"
depends_on = "[Host] and [Disk]"
possible_owners = ["b"]
properties.RestartThreshold = 7
properties.PersistentState = 1
parameters.Mode = "fast"
keys.Sub.Kept = 1
keys.Sub.Level = 2
keys.'Other\Deep'.Level = 3
checkpoints = [{ key = 'Software\Mail' }]
"#;

fn parse(text: &str) -> Document {
    Document::parse(text).expect("a valid document")
}

fn running(document: &Document) -> ClusterState {
    let mut state = build_cluster(document).expect("a good document");
    settle(&mut state);
    state
}

fn follow(state: &mut ClusterState, previous: &Document, document: &Document) -> Plan {
    let following = document.following(previous, &export(state)).expect("good documents");
    // This is how it reaches a node.
    converge(state, &parse(&following.to_text(Format::Json)), false)
}

pub(crate) fn check_edit(previous: &Document, document: &Document) {
    let mut state = running(previous);
    follow(&mut state, previous, document);
    let [edited, new] = [state, running(document)].map(|state| {
        // A move records the group's new owner here too.
        let mut exported = export(&state);
        exported.groups.iter_mut().for_each(|group| drop(group.properties.remove("DefaultOwner")));
        without_owners(exported)
    });
    assert!(edited == new, "edited:\n{edited}\nnew:\n{new}");
}

#[test]
fn deleting_a_line_or_renaming_an_object_gives_the_cluster_of_the_new_file() {
    let edits = [
        (r#"timing = "lab", "#, ""),
        (r#", parameters.Note = "x""#, ""),
        (r#"quorum = { type = "NodeAndDiskMajority" }"#, ""),
        ("NodeAndDiskMajority", "NodeAndFileShareMajority"),
        (r#", site = "A""#, ""),
        (r#"{ name = "a", "#, r#"{ name = "a", paused = true, "#),
        (", priority = 1", ""),
        (r#"networks = [{ name = "Clients", priority = 1 }]"#, ""),
        (r#", display_name = "Post""#, ""),
        (r#"group_sets = [{ name = "Set", groups = ["Web"] }]"#, ""),
        (r#", groups = ["Web"]"#, ""),
        (r#"preferred_owners = ["b"]"#, ""),
        (r#"preferred_owners = ["b"]"#, "properties.PersistentState = 0"),
        (r#"parameters.DiskPath = "data""#, ""),
        (r#"depends_on = "[Host] and [Disk]""#, ""),
        (r#"possible_owners = ["b"]"#, ""),
        ("properties.RestartThreshold = 7", ""),
        ("PersistentState = 1", "PersistentState = 0"),
        (r#"parameters.Mode = "fast""#, ""),
        ("keys.Sub.Level = 2", ""),
        (r"keys.'Other\Deep'.Level = 3", ""),
        (r"checkpoints = [{ key = 'Software\Mail' }]", ""),
        (r#""App""#, r#""Server""#),
        (r#""Web""#, r#""Shop""#),
        (r#""Mail""#, r#""News""#),
        ("Host", "Alias"),
        (r#""IP""#, r#""Front""#),
    ];
    for (old, new) in edits {
        println!("{old} -> {new}");
        let edited = SHOP.replace(old, new);
        let edited = if new == r#""Front""# { edited.replace("[IP]", "[Front]") } else { edited };
        assert_ne!(edited, SHOP);
        check_edit(&parse(SHOP), &parse(&edited));
        check_edit(&parse(&edited), &parse(SHOP));
    }

    let stopped = parse(&SHOP.replace("PersistentState = 1", "PersistentState = 0"));
    check_edit(&stopped, &parse(&SHOP.replace("properties.PersistentState = 1", "")));
}

#[test]
fn renamed_resource_is_created_only_when_the_old_one_has_stopped() {
    let state = running(&parse(SHOP));
    let renamed = parse(&SHOP.replace(r#""App""#, r#""Server""#));
    let following = renamed.following(&parse(SHOP), &export(&state)).expect("good documents");
    let first = plan(&state, &following, false);
    assert!(first.to_string().contains("- resource 'App'"), "{first}");

    let mut state = state;
    let batch = wolfden_engine::state::Command::batch(first.operations);
    crate::common::apply_command(&mut state, batch);
    assert!(state.find_resource("Server").is_none());
}

#[test]
fn what_commands_have_changed_or_added_is_kept() {
    let mut state = running(&parse(SHOP));
    let commands = r#"
        cluster.parameters.Note = "mine"
        [[groups]]
        name = "Web"
        resources = [{ name = "Extra", type = "Mail", depends_on = "[Host]" }]
        [[groups]]
        name = "Mine"
    "#;
    converge(&mut state, &parse(commands), false);

    let first = follow(&mut state, &parse(SHOP), &parse(r#"nodes = [{ name = "a" }]"#));
    let exported = export(&state);
    let web = exported.groups.iter().find(|group| group.name == "Web").expect("it is kept");
    let names: Vec<&str> = web.resources.iter().map(|item| item.name.as_str()).collect();
    assert_eq!(names, ["Extra", "Host", "IP"]);
    assert_eq!(exported.cluster.parameters["Note"], Setting::Text("mine".into()));
    assert!(state.find_group("Mine").is_some() && state.find_type("Mail").is_ok());
    for named in ["node 'b'", "group 'Web'", "resource 'IP'", "resource type 'Mail'"] {
        assert!(first.to_string().contains(&format!("left out: {named}")), "{named}: {first}");
    }
}

#[test]
fn export_omits_the_secrets_that_no_file_has_stated_and_applying_it_keeps_them() {
    let file = parse(&SHOP.replace(r#"Mode = "fast""#, r#"Token = "stated""#));
    let mut state = running(&file);
    let command = SHOP
        .replace(r#"Mode = "fast""#, r#"Password = "hunter2""#)
        .replace("Sub.Level = 2", r#"Sub.Url = "db://app:hunter2@db""#);
    converge(&mut state, &parse(&command), false);

    let mut exported = export(&state);
    let omitted = exported.omit_secrets(&file.secrets());
    assert_eq!(omitted, ["resource 'App', key 'Sub': Url", "resource 'App': Password"]);
    let text = exported.to_text(Format::Toml);
    assert!(!text.contains("hunter2") && text.contains("stated"), "{text}");
    assert_eq!(plan(&state, &parse(&text), true), Plan::default());

    let mut rebuilt = export(&running(&parse(&text)));
    assert_eq!(rebuilt.omit_secrets(&BTreeSet::new()), ["resource 'App': Token"]);
}
