//! What is stored or refused when groups, resources and types are created, changed and deleted.

use wolfden_api::codes::win32::*;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::{Command, LogBatch, NodeCommand, Proposal};
use wolfden_engine::{Change, RequestId, Subject};

use super::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);
const APP: Guid = Guid(0x11);
const SPARE: Guid = Guid(0x20);
const NEW: Guid = Guid(0x30);

/// Web is offline and contains App. Spare is empty.
fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_group(WEB.0, "Web");
    cluster.create_group(SPARE.0, "Spare");
    cluster.create_resource(APP.0, WEB, "App", "Generic Application");
    cluster
}

fn create_resource(id: Guid, name: &str) -> Operation {
    Operation::CreateResource {
        id,
        group: WEB.into(),
        name: name.to_owned(),
        type_name: "Generic Application".into(),
        separate_monitor: true,
    }
}

fn create_type(name: &str, dll_name: &str, [looks_alive_ms, is_alive_ms]: [u32; 2]) -> Operation {
    Operation::CreateType {
        name: name.to_owned(),
        display_name: String::new(),
        dll_name: dll_name.to_owned(),
        looks_alive_ms,
        is_alive_ms,
    }
}

fn stored_list(cluster: &TestCluster, object: &Object, name: &str) -> Vec<String> {
    cluster.state.hive.multi_sz(&object.key(), name).unwrap_or_default()
}

#[test]
fn invalid_or_missing_object_is_refused() {
    let prefer = |group: Guid, node| Operation::SetPreferredOwners {
        group: group.into(),
        nodes: vec![NodeId(node).into()],
    };
    let create_group =
        |id, name: &str| Operation::CreateGroup { id, name: name.to_owned(), group_type: None };
    let mut cluster = cluster();
    for (operation, code) in [
        (create_group(WEB, "New"), ERROR_OBJECT_ALREADY_EXISTS),
        (create_resource(APP, "New"), ERROR_OBJECT_ALREADY_EXISTS),
        (prefer(NEW, 1), ERROR_GROUP_NOT_AVAILABLE),
        (prefer(WEB, 9), ERROR_CLUSTER_NODE_NOT_FOUND),
        // The registry would cut these names off at the null character.
        (create_group(NEW, "a\0b"), ERROR_INVALID_NAME),
        (create_resource(NEW, "a\0b"), ERROR_INVALID_NAME),
        (Operation::create_affinity_rule("a\\b".to_owned(), 2), ERROR_INVALID_NAME),
        (create_type("a\\b", "own.dll", [5_000, 60_000]), ERROR_INVALID_NAME),
        (create_type("Own", " ", [5_000, 60_000]), ERROR_INVALID_PARAMETER),
        (create_type("Own", "own.dll", [0, 60_000]), ERROR_INVALID_PARAMETER),
        (create_type("Own", "own.dll", [5_000, 0]), ERROR_INVALID_PARAMETER),
    ] {
        let result = cluster.try_apply(operation.clone()).map_err(|refusal| refusal.code);
        assert_eq!(result, Err(code), "{operation:?}");
    }
}

#[test]
fn unused_type_can_be_replaced_by_a_custom_one() {
    let mut cluster = cluster();
    assert!(cluster.state.built_in_property_table("IP Address").is_some());
    cluster.apply(Operation::DeleteType { name: "IP Address".into() });
    cluster.apply(create_type("IP Address", "own.dll", [5_000, 60_000]));
    assert!(cluster.state.built_in_property_table("IP Address").is_none());
    let display_name = cluster.state.hive.sz("ResourceTypes\\IP Address", "Name");
    assert_eq!(display_name.as_deref(), Some("IP Address"));
}

#[test]
fn registry_lists_the_resources_of_each_group() {
    let contents = |cluster: &TestCluster| {
        [WEB, SPARE].map(|group| stored_list(cluster, &Object::Group(group), "Contains"))
    };
    let mut cluster = cluster();
    cluster.apply(create_resource(NEW, "New"));
    assert!(cluster.state.resources[&NEW].config.separate_monitor);

    // A provider takes its dependent along.
    cluster.apply(Operation::AddDependency { dependent: NEW.into(), provider: APP.into() });
    cluster.apply(Operation::ChangeResourceGroup { resource: APP.into(), group: SPARE.into() });
    assert_eq!(contents(&cluster), [vec![], vec![APP.to_string(), NEW.to_string()]]);

    cluster.notices.clear();
    cluster.apply(Operation::DeleteResource { resource: NEW.into() });
    assert_eq!(contents(&cluster), [vec![], vec![APP.to_string()]]);
    assert_eq!(cluster.notices[0].subject, Some(Subject::Resource("New".to_owned())));
    assert_eq!(cluster.notices[0].change, Some(Change::Deleted));
}

#[test]
fn owner_lists_are_stored_without_duplicates_and_defaults() {
    let [n1, n2, n3] = [1, 2, 3].map(NodeId);
    let mut cluster = cluster();
    let nodes = vec![n2.into(), n1.into(), n2.into()];
    cluster.apply(Operation::SetPreferredOwners { group: WEB.into(), nodes });
    assert_eq!(stored_list(&cluster, &Object::Group(WEB), "PreferredOwners"), ["2", "1"]);

    for node in [n2, n3] {
        cluster.apply(Operation::RemovePossibleOwner { resource: APP.into(), node: node.into() });
    }
    for (node, expected) in [(n2, Some(vec![n1, n2])), (n3, None)] {
        cluster.apply(Operation::AddPossibleOwner { resource: APP.into(), node: node.into() });
        assert_eq!(cluster.state.resources[&APP].config.possible_owners, expected);
    }
}

#[test]
fn deletion_can_require_all_nodes() {
    let mut cluster = cluster();
    let batch =
        Batch::at(Object::Resource(APP).key()).set_value("Characteristics", Value::dword(2));
    cluster.apply(Operation::Registry { batch });
    cluster.fence_node(3);
    for operation in [
        Operation::DeleteResource { resource: APP.into() },
        Operation::DeleteGroup { group: WEB.into(), force: true },
    ] {
        let result = cluster.try_apply(operation).map_err(|refusal| refusal.code);
        assert_eq!(result, Err(ERROR_ALL_NODES_NOT_AVAILABLE));
    }
}

#[test]
fn refusal_keeps_the_notices_of_earlier_requests_in_its_entry() {
    let mut cluster = cluster();
    let create = |sequence| Proposal {
        id: RequestId { node: NodeId(2), incarnation: 7, sequence },
        done_below: 1,
        command: create_resource(NEW, "New").into(),
    };
    let batch = LogBatch { at: cluster.now, proposals: vec![create(1), create(2)] };
    let applied = cluster.state.apply(cluster.state.applied + 1, &batch);
    assert!(applied.outcomes[1].1.is_err());
    assert_eq!(applied.notices.len(), 1);
}

#[test]
fn lock_applies_within_a_batch() {
    let mut cluster = cluster();
    cluster.apply(NodeCommand::LockResource { resource: APP, reason: Some(1) });
    let online = Operation::OnlineResource { resource: APP.into(), options: Default::default() };
    let result = cluster.try_apply(Command::batch([online])).map_err(|refusal| refusal.code);
    assert_eq!(result, Err(ERROR_CLUSTER_RESOURCE_LOCKED_STATUS));
}
