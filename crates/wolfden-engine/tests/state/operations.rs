//! What is decided when an operation is applied: names, defaults, missing targets and locks.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{ChangeOptions, GroupRef, Guid, NodeId, NodeRef, Operation, TypeRef};
use wolfden_engine::state::NodeCommand;

use super::test_cluster::TestCluster;

#[test]
fn names_are_resolved_against_the_state_that_the_operation_changes() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let web = cluster.create_online_group(0x10, "Web");
    let move_shop = |node: &str| Operation::MoveGroup {
        group: GroupRef::Name("SHOP".to_owned()),
        to: Some(NodeRef::Name(node.to_owned())),
        options: Default::default(),
    };
    assert_eq!(
        cluster.try_apply(move_shop("n2")).map_err(|r| r.code),
        Err(win32::ERROR_GROUP_NOT_FOUND)
    );
    cluster.apply(Operation::Rename { object: Object::Group(web), name: "Shop".to_owned() });
    let refusal = cluster.try_apply(move_shop("n9")).expect_err("there is no such node");
    assert_eq!(refusal.code, win32::ERROR_CLUSTER_NODE_NOT_FOUND);
    assert_eq!(refusal.message, "There is no node 'n9'. There are: n1, n2.");
    cluster.apply(move_shop("N2"));
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(web), "Online on n2");
}

#[test]
fn only_a_type_given_by_name_matches_a_display_name() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let [name, display_name, dll_name] = ["Own", "Our Type", "own.dll"].map(str::to_owned);
    cluster.apply(Operation::CreateType {
        name,
        display_name,
        dll_name,
        looks_alive_ms: 5_000,
        is_alive_ms: 60_000,
    });
    let by_id =
        cluster.try_apply(Operation::DeleteType { name: TypeRef::Id("Our Type".to_owned()) });
    assert_eq!(by_id.map_err(|r| r.code), Err(win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND));
    cluster.apply(Operation::DeleteType { name: TypeRef::Name("our type".to_owned()) });
    assert!(cluster.state.find_type("Own").is_err());
}

#[test]
fn group_without_a_type_is_an_ordinary_one() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.apply(Operation::CreateGroup {
        id: Guid(0x10),
        name: "Web".to_owned(),
        group_type: None,
    });
    const CLUS_GROUP_TYPE_UNKNOWN: u32 = 9999;
    assert_eq!(
        cluster.state.hive.dword(&Object::Group(Guid(0x10)).key(), "GroupType"),
        Some(CLUS_GROUP_TYPE_UNKNOWN)
    );
}

#[test]
fn only_group_sets_and_affinity_rules_are_created_as_sets() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let create = Operation::CreateSet {
        set: Object::Group(Guid(0x10)),
        name: "Web".to_owned(),
        settings: Vec::new(),
    };
    assert_eq!(cluster.try_apply(create).map_err(|r| r.code), Err(win32::ERROR_INVALID_PARAMETER));
}

#[test]
fn deleting_a_missing_value_is_refused_except_in_a_batch() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.apply(Operation::Registry {
        batch: Batch::at("").create_key("Notes").set_value("a", Value::dword(1)),
    });
    let delete = Operation::DeleteRegistryValue { key: "Notes".to_owned(), name: "a".to_owned() };
    cluster.apply(delete.clone());
    assert_eq!(cluster.state.hive.value("Notes", "a"), None);
    assert_eq!(cluster.try_apply(delete).map_err(|r| r.code), Err(win32::ERROR_FILE_NOT_FOUND));
    cluster.apply(Operation::Registry { batch: Batch::at("Notes").delete_value("a") });
}

#[test]
fn locked_resource_blocks_each_change_of_state_unless_locks_are_ignored() {
    let (group, resource) = (Guid(0x10), Guid(0x11));
    let changes: [&dyn Fn(bool) -> Operation; 5] = [
        &|ignore_locks| Operation::OnlineGroup {
            group: group.into(),
            node: None,
            options: ChangeOptions::ignoring_locks(ignore_locks),
        },
        &|ignore_locks| Operation::OfflineGroup {
            group: group.into(),
            options: ChangeOptions::ignoring_locks(ignore_locks),
        },
        &|ignore_locks| Operation::MoveGroup {
            group: group.into(),
            to: Some(NodeId(2).into()),
            options: ChangeOptions::ignoring_locks(ignore_locks),
        },
        &|ignore_locks| Operation::OnlineResource {
            resource: resource.into(),
            options: ChangeOptions::ignoring_locks(ignore_locks),
        },
        &|ignore_locks| Operation::OfflineResource {
            resource: resource.into(),
            force: false,
            options: ChangeOptions::ignoring_locks(ignore_locks),
        },
    ];
    for change in changes {
        let mut cluster = TestCluster::new(1, &["n1", "n2"]);
        cluster.create_online_group(group.0, "Web");
        cluster.apply(NodeCommand::LockResource { resource, reason: Some(1) });
        let refused = cluster.try_apply(change(false)).map_err(|r| r.code);
        assert_eq!(
            refused,
            Err(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS),
            "{:?}",
            change(false)
        );
        cluster.apply(change(true));
    }
}
