//! Object names: equality and validity.

use clusreg::{Batch, Value};
use cluster_engine::state::{ClusterState, Command, Object};
use cluster_engine::{Guid, code};

use crate::state::clusters::Cluster;

fn create(id: u128, name: &str) -> Command {
    Command::CreateGroup { id: Guid(id), name: name.to_owned(), group_type: 9999 }
}

#[test]
fn names_that_differ_in_case_alone_are_taken_in_every_alphabet() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let group = cluster.group(0x10, "Änne");
    cluster.resource(0x11, group, "Ωmega", "IP Address");
    let mut refused = |command| cluster.ask(command).map_err(|refusal| refusal.code);
    assert_eq!(refused(create(0x20, "änne")), Err(code::ERROR_OBJECT_ALREADY_EXISTS));
    assert_eq!(refused(create(0x20, "ÄNNE")), Err(code::ERROR_OBJECT_ALREADY_EXISTS));
    let (name, type_name) = ("ωMEGA".to_owned(), "ip address".to_owned());
    let resource = Command::CreateResource { id: Guid(0x21), group, name, type_name, separate_monitor: false };
    assert_eq!(refused(resource), Err(code::ERROR_OBJECT_ALREADY_EXISTS));
    let dll_name = "a.so".to_owned();
    let type_of = |name: &str| {
        let (name, dll_name) = (name.to_owned(), dll_name.clone());
        Command::CreateType { name, display_name: String::new(), dll_name, looks_alive_ms: 5_000, is_alive_ms: 60_000 }
    };
    refused(type_of("Straße")).expect("a new type");
    assert_eq!(refused(type_of("STRAßE")), Err(code::ERROR_OBJECT_ALREADY_EXISTS));
    refused(type_of("STRASSE")).expect("ß has no capital of one letter, so this is another name");
    assert_eq!(cluster.state.find_group("äNNE").map(|group| group.id), Some(group));
}

/// Such clusters are there from before names were compared in every alphabet.
#[test]
fn two_groups_of_one_name_are_told_apart_by_their_spelling() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let first = cluster.group(0x10, "Änne");
    let second = cluster.group(0x20, "other");
    let old = Batch::at(format!("Groups\\{second}")).set_value("Name", Value::sz("änne"));
    cluster.state.hive.apply(&old, clusreg::FileTime(1)).expect("a good batch");
    // As it is read from a store.
    let image = postcard::to_stdvec(&cluster.state).expect("a state is serializable");
    let state: ClusterState = postcard::from_bytes(&image).expect("a state");
    cluster.state = state.clone();
    let found = |name: &str| state.find_group(name).map(|group| group.id);
    assert_eq!((found("Änne"), found("änne")), (Some(first), Some(second)));
    // Either of them can be given another name, and no third one comes.
    assert_eq!(cluster.ask(create(0x30, "ÄNNE")).map_err(|r| r.code), Err(code::ERROR_OBJECT_ALREADY_EXISTS));
    cluster.must(Command::RenameGroup { group: first, name: "Anne".to_owned() });
    cluster.must(Command::RenameGroup { group: second, name: "ÄNNE".to_owned() });
}

#[test]
fn types_are_found_whatever_folded_their_names_before() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let known = cluster.state.types.remove(&"IP ADDRESS".to_owned()).expect("there from the beginning");
    cluster.state.types.insert("another form".to_owned(), known);
    let image = postcard::to_stdvec(&cluster.state).expect("a state is serializable");
    let state: ClusterState = postcard::from_bytes(&image).expect("a state");
    assert!(state.find_type("ip address").is_ok());
}

#[test]
fn dots_are_no_names_through_any_door() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let group = cluster.group(0x10, "Web");
    let resource = cluster.resource(0x11, group, "Site", "IP Address");
    for name in [".", ".."] {
        let text = || name.to_owned();
        let type_name = "IP Address".to_owned();
        let wanted = [
            create(0x20, name),
            Command::RenameGroup { group, name: text() },
            Command::RenameResource { resource, name: text() },
            Command::CreateResource { id: Guid(0x21), group, name: text(), type_name, separate_monitor: false },
            Command::CreateType {
                name: text(),
                display_name: String::new(),
                dll_name: "a.so".to_owned(),
                looks_alive_ms: 5_000,
                is_alive_ms: 60_000,
            },
            Command::AddNode { name: text(), address: "127.0.0.1:1".to_owned() },
            Command::Registry { batch: Batch::at(format!("Groups\\{group}")).set_value("Name", Value::sz(name)) },
            Command::Registry { batch: Batch::at(format!("Resources\\{resource}")).set_value("Name", Value::sz(name)) },
        ];
        for command in wanted {
            let refusal = cluster.ask(command.clone()).expect_err("a refusal");
            assert_eq!(refusal.code, code::ERROR_INVALID_NAME, "{command:?}: {refusal}");
        }
    }
    // Keys of programs can be called so.
    cluster.must(Command::Registry { batch: Batch::at("").create_key("Keep\\..").set_value(".", Value::dword(1)) });
    assert_eq!(cluster.state.hive.dword("keep\\..", "."), Some(1));
    // A name that is another object's is not to be had by way of the registry either.
    cluster.group(0x30, "Mail");
    let taken = Batch::at(format!("Groups\\{group}")).set_value("Name", Value::sz("MAIL"));
    assert_eq!(
        cluster.ask(Command::Registry { batch: taken }).map_err(|r| r.code),
        Err(code::ERROR_OBJECT_ALREADY_EXISTS)
    );
    assert_eq!(cluster.state.groups[&group].config.name, "Web");
}

/// What a client sends may be larger than a value can be, or fill the registry. Every node applies it, so every node would end.
#[test]
fn what_does_not_fit_into_the_registry_is_refused() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let group = cluster.group(0x10, "Web");
    let long = "x".repeat(600_000);
    let too_long = [
        Command::SetProperties {
            object: Object::Group(group),
            values: vec![("Description".to_owned(), Some(Value::sz(&long)))],
        },
        Command::CreateType {
            name: "Long".to_owned(),
            display_name: String::new(),
            dll_name: long.clone(),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        },
        Command::CreateType {
            name: "n".repeat(256),
            display_name: String::new(),
            dll_name: "a.so".to_owned(),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        },
    ];
    for command in too_long {
        assert_eq!(cluster.ask(command).map_err(|refusal| refusal.code), Err(code::ERROR_INVALID_PARAMETER));
    }
    // Filled to the brim from outside, it still has room for what the engine writes.
    let megabyte = Value::binary(vec![0; 1 << 20]);
    let full = (0..20).find_map(|n| {
        let batch = Batch::at("").create_key("Full").set_value(n.to_string(), megabyte.clone());
        cluster.ask(Command::Registry { batch }).err()
    });
    assert_eq!(full.map(|refusal| refusal.code), Some(code::ERROR_NOT_ENOUGH_MEMORY));
    cluster.must(Command::OnlineGroup { group, node: None });
    cluster.must(Command::OfflineGroup { group });
    cluster.must(Command::AddNode { name: "n2".to_owned(), address: "127.0.0.1:2".to_owned() });
    cluster.must(Command::Registry { batch: Batch::at("").delete_tree("Full") });
    cluster.group(0x20, "Mail");
}
