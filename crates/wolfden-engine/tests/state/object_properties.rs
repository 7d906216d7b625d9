//! Properties common to all object kinds, and the effects of the purely descriptive ones.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::quorum::rebalance;
use wolfden_engine::state::properties;

use crate::state::properties::{property_number, property_value};
use crate::state::test_cluster::TestCluster;

const SET: Object = Object::GroupSet(Guid(0x99));

/// A cluster with an object of every kind; without affinity rules, which have no such properties.
fn cluster_with_all_kinds() -> (TestCluster, Vec<Object>) {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_online_group(0x10, "Web");
    cluster.apply(Operation::CreateSet { set: SET, name: "Set".to_owned(), settings: Vec::new() });
    let first_of = |kind| cluster.state.objects(kind).swap_remove(0).0;
    let objects = vec![
        Object::Cluster,
        Object::Node(NodeId(3)),
        Object::Group(Guid(0x10)),
        Object::Resource(Guid(0x11)),
        Object::ResourceType("Generic Application".to_owned()),
        first_of(Kind::Network),
        first_of(Kind::NetInterface),
        SET,
    ];
    (cluster, objects)
}

#[test]
fn every_object_keeps_its_description() {
    let (mut cluster, objects) = cluster_with_all_kinds();
    let described = |object: &&Object| properties::find(object.kind(), "Description").is_some();
    let described: Vec<&Object> = objects.iter().filter(described).collect();
    let kinds: Vec<Kind> = described.iter().map(|object| object.kind()).collect();
    let expected = [
        Kind::Cluster,
        Kind::Node,
        Kind::Group,
        Kind::Resource,
        Kind::ResourceType,
        Kind::Network,
        Kind::NetInterface,
    ];
    assert_eq!(kinds, expected);
    for object in &described {
        let text = Value::sz(&format!("{object:?}"));
        let values = vec![("Description".to_owned(), Some(text))];
        cluster.apply(Operation::SetProperties { object: (*object).clone(), values });
    }
    for object in described {
        assert_eq!(
            property_value(&cluster, object, "Description").as_sz(),
            Some(format!("{object:?}"))
        );
    }
}

/// `Name`, and `NodeName` of a node.
#[test]
fn every_object_is_found_by_name_after_a_rename() {
    let (mut cluster, objects) = cluster_with_all_kinds();
    for object in objects.iter().filter(|object| **object != Object::Cluster) {
        let kind = object.kind();
        let old = cluster.state.name_of(object).expect("it has a name");
        let name = format!("New {kind:?}");
        let renamed =
            cluster.try_apply(Operation::Rename { object: object.clone(), name: name.clone() });
        let current_name = match kind {
            Kind::Node | Kind::ResourceType => {
                assert_eq!(
                    renamed.map_err(|refusal| refusal.code),
                    Err(win32::ERROR_CALL_NOT_IMPLEMENTED)
                );
                old
            }
            _ => {
                renamed.expect("the name is free");
                cluster.state.find_object(kind, &old).expect_err("nothing has this name any more");
                name
            }
        };
        assert_eq!(cluster.state.find_object(kind, &current_name).as_ref(), Ok(object));
        if kind != Kind::ResourceType {
            let property = if kind == Kind::Node { "NodeName" } else { "Name" };
            assert_eq!(property_value(&cluster, object, property).as_sz(), Some(current_name));
        }
    }
}

#[test]
fn node_with_zero_weight_never_votes() {
    let (mut cluster, _) = cluster_with_all_kinds();
    let up = cluster.state.up_nodes();
    let votes = |cluster: &TestCluster| {
        let votes = rebalance(&cluster.state.votes(), &up, false);
        votes
            .nodes
            .iter()
            .filter(|(_, vote)| vote.weight && vote.dynamic)
            .map(|(id, _)| id.0)
            .collect::<Vec<_>>()
    };
    assert_eq!(votes(&cluster), [1, 2, 3]);
    for (node, expected) in [(3, vec![2]), (2, vec![1])] {
        cluster.set_properties(&Object::Node(NodeId(node)), &[("NodeWeight", 0)]);
        assert_eq!(votes(&cluster), expected, "without n{node}; of two votes one is given up");
    }
}

#[test]
fn group_type_is_the_one_given_at_creation() {
    let (mut cluster, _) = cluster_with_all_kinds();
    for (id, group_type) in [(0x20, 9_999), (0x30, 105)] {
        cluster.apply(Operation::CreateGroup {
            id: Guid(id),
            name: format!("Group {id}"),
            group_type: Some(group_type),
        });
        assert_eq!(
            property_number(&cluster, &Object::Group(Guid(id)), "GroupType"),
            u64::from(group_type)
        );
    }
}

#[test]
fn resources_use_the_dll_of_their_type() {
    let (mut cluster, _) = cluster_with_all_kinds();
    let (name, dll_name) = ("Own".to_owned(), "own.so".to_owned());
    let (looks_alive_ms, is_alive_ms) = (5_000, 60_000);
    cluster.apply(Operation::CreateType {
        name,
        display_name: String::new(),
        dll_name,
        looks_alive_ms,
        is_alive_ms,
    });
    let resource = cluster.create_resource(0x12, Guid(0x10), "App of its own", "Own");
    let spec = cluster.state.resources[&resource].spec.as_ref().expect("its type is known");
    assert_eq!(spec.resource_type.dll_name, "own.so");
    assert_eq!(
        property_value(&cluster, &Object::ResourceType("Own".to_owned()), "DllName").as_sz(),
        Some("own.so".to_owned())
    );
}
