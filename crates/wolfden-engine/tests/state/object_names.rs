//! Object names: equality and validity.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Operation};
use wolfden_engine::state::{ClusterState, Command, NodeCommand};

use crate::state::test_cluster::TestCluster;

fn create_group_command(id: u128, name: &str) -> Operation {
    Operation::CreateGroup { id: Guid(id), name: name.to_owned(), group_type: None }
}

/// KB 2590305 has a disk named `Disk G:\`, and Windows names a file server `File Server (\\NAME)`.
#[test]
fn resource_name_may_contain_a_backslash() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_group(0x10, "Files");
    let disk = cluster.create_resource(0x11, group, r"Disk G:\", "Physical Disk");
    let server = cluster.create_resource(0x12, group, "Server", "Generic Application");
    let name = r"File Server (\\FILES)";
    cluster.apply(Operation::Rename { object: Object::Resource(server), name: name.to_owned() });

    let find = |name| cluster.state.find_resource(name).map(|resource| resource.id);
    assert_eq!(find(r"disk g:\"), Some(disk));
    assert_eq!(find(name), Some(server));
}

#[test]
fn names_are_case_insensitive_in_every_alphabet() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_group(0x10, "Änne");
    cluster.create_resource(0x11, group, "Ωmega", "IP Address");
    let mut submit = |command| cluster.try_apply(command).map_err(|refusal| refusal.code);
    assert_eq!(submit(create_group_command(0x20, "änne")), Err(win32::ERROR_OBJECT_ALREADY_EXISTS));
    assert_eq!(submit(create_group_command(0x20, "ÄNNE")), Err(win32::ERROR_OBJECT_ALREADY_EXISTS));
    let (name, type_name) = ("ωMEGA".to_owned(), "ip address".to_owned());
    let resource = Operation::CreateResource {
        id: Guid(0x21),
        group: group.into(),
        name,
        type_name: type_name.into(),
        separate_monitor: false,
    };
    assert_eq!(submit(resource), Err(win32::ERROR_OBJECT_ALREADY_EXISTS));
    let dll_name = "a.so".to_owned();
    let create_type = |name: &str| {
        let (name, dll_name) = (name.to_owned(), dll_name.clone());
        Operation::CreateType {
            name,
            display_name: String::new(),
            dll_name,
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        }
    };
    submit(create_type("Straße")).expect("the name is free");
    assert_eq!(submit(create_type("STRAßE")), Err(win32::ERROR_OBJECT_ALREADY_EXISTS));
    submit(create_type("STRASSE"))
        .expect("ß has no capital of one letter, so this is another name");
    assert_eq!(cluster.state.find_group("äNNE").map(|group| group.id), Some(group));
}

/// Such clusters date from before names were compared case-insensitively in every alphabet.
#[test]
fn legacy_groups_that_differ_only_in_case_are_found_by_exact_name() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let first = cluster.create_group(0x10, "Änne");
    let second = cluster.create_group(0x20, "other");
    let old = Batch::at(format!("Groups\\{second}")).set_value("Name", Value::sz("änne"));
    cluster.state.hive.apply(&old, clusreg::FileTime(1)).expect("the batch is valid");
    // Round-trip the state through serialization, as when it is read from a store.
    let bytes = postcard::to_vec(&cluster.state).expect("a state is serializable");
    let state: ClusterState = postcard::from_bytes(&bytes).expect("the state round-trips");
    cluster.state = state.clone();
    let found = |name: &str| state.find_group(name).map(|group| group.id);
    assert_eq!((found("Änne"), found("änne")), (Some(first), Some(second)));
    // Either group can be renamed, and no third one can be created.
    assert_eq!(
        state.dry_run(create_group_command(0x30, "ÄNNE")).map_err(|r| r.code),
        Err(win32::ERROR_OBJECT_ALREADY_EXISTS)
    );
    cluster.apply(Operation::Rename { object: Object::Group(first), name: "Anne".to_owned() });
    cluster.apply(Operation::Rename { object: Object::Group(second), name: "ÄNNE".to_owned() });
}

#[test]
fn dot_names_are_refused_by_every_command() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_group(0x10, "Web");
    let resource = cluster.create_resource(0x11, group, "Site", "IP Address");
    for name in [".", ".."] {
        let text = || name.to_owned();
        let type_name = "IP Address".to_owned();
        let operations = [
            create_group_command(0x20, name),
            Operation::Rename { object: Object::Group(group), name: text() },
            Operation::Rename { object: Object::Resource(resource), name: text() },
            Operation::CreateResource {
                id: Guid(0x21),
                group: group.into(),
                name: text(),
                type_name: type_name.into(),
                separate_monitor: false,
            },
            Operation::CreateType {
                name: text(),
                display_name: String::new(),
                dll_name: "a.so".to_owned(),
                looks_alive_ms: 5_000,
                is_alive_ms: 60_000,
            },
            Operation::Registry {
                batch: Batch::at(format!("Groups\\{group}")).set_value("Name", Value::sz(name)),
            },
            Operation::Registry {
                batch: Batch::at(format!("Resources\\{resource}"))
                    .set_value("Name", Value::sz(name)),
            },
        ];
        let add_node = NodeCommand::AddNode { name: text(), address: "127.0.0.1:1".to_owned() };
        for command in operations.map(Command::Client).into_iter().chain([add_node.into()]) {
            let refusal = cluster.try_apply(command.clone()).expect_err("the command is refused");
            assert_eq!(refusal.code, win32::ERROR_INVALID_NAME, "{command:?}: {refusal}");
        }
    }
    // Application keys may have such names.
    cluster.apply(Operation::Registry {
        batch: Batch::at("").create_key("Keep\\..").set_value(".", Value::dword(1)),
    });
    assert_eq!(cluster.state.hive.dword("keep\\..", "."), Some(1));
    // Another object's name cannot be taken through the registry either.
    cluster.create_group(0x30, "Mail");
    let taken = Batch::at(format!("Groups\\{group}")).set_value("Name", Value::sz("MAIL"));
    assert_eq!(
        cluster.try_apply(Operation::Registry { batch: taken }).map_err(|r| r.code),
        Err(win32::ERROR_ALREADY_EXISTS)
    );
    assert_eq!(cluster.state.groups[&group].config.name, "Web");
}

/// What a client sends may be larger than a value can be, or fill the registry. Every node applies
/// it, so a panic would stop them all.
#[test]
fn values_that_do_not_fit_into_the_registry_are_refused() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_group(0x10, "Web");
    let long = "x".repeat(600_000);
    let too_long = [
        Operation::SetProperties {
            object: Object::Group(group),
            values: vec![("Description".to_owned(), Some(Value::sz(&long)))],
        },
        Operation::CreateType {
            name: "Long".to_owned(),
            display_name: String::new(),
            dll_name: long.clone(),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        },
        Operation::CreateType {
            name: "n".repeat(256),
            display_name: String::new(),
            dll_name: "a.so".to_owned(),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
        },
    ];
    for command in too_long {
        assert_eq!(
            cluster.try_apply(command).map_err(|refusal| refusal.code),
            Err(win32::ERROR_INVALID_PARAMETER)
        );
    }
    // After clients have filled it, the registry still has capacity for what the engine writes.
    let megabyte = Value::binary(vec![0; 1 << 20]);
    let full = (0..20).find_map(|n| {
        let batch = Batch::at("").create_key("Full").set_value(n.to_string(), megabyte.clone());
        cluster.try_apply(Operation::Registry { batch }).err()
    });
    assert_eq!(full.map(|refusal| refusal.code), Some(win32::ERROR_NOT_ENOUGH_MEMORY));
    cluster.apply(Operation::OnlineGroup {
        group: group.into(),
        node: None,
        options: Default::default(),
    });
    cluster.apply(Operation::OfflineGroup { group: group.into(), options: Default::default() });
    cluster
        .apply(NodeCommand::AddNode { name: "n2".to_owned(), address: "127.0.0.1:2".to_owned() });
    cluster.apply(Operation::Registry { batch: Batch::at("").delete_tree("Full") });
    cluster.create_group(0x20, "Mail");
}
