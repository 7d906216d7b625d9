//! What a new cluster contains, and the name and address in its core group (reference 06.2, 09.1).

use std::net::IpAddr;

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::{CoreSpec, FormType};

use super::test_cluster::TestCluster;

const ADDRESS: Guid = Guid(0x10);
const NAME: Guid = Guid(0x11);

/// A new cluster whose only node has not started yet.
fn cluster(name: &str) -> TestCluster {
    let mut spec = TestCluster::form_spec(1, "n1");
    name.clone_into(&mut spec.cluster_name);
    spec.core = Some(CoreSpec {
        ids: [ADDRESS, NAME],
        address: "127.0.0.50".to_owned(),
        subnet_mask: "255.0.0.0".to_owned(),
    });
    spec.types.push(FormType {
        name: "Network Name".to_owned(),
        description: Some("A name".to_owned()),
        characteristics: 0x80,
        ..spec.types[0].clone()
    });
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.state = spec.initial_state();
    cluster
}

#[test]
fn new_cluster_has_its_keys_types_and_name() {
    let state = cluster("LAB-1").state;
    assert!(state.hive.has_key("Checkpoints") && state.hive.has_key("Quorum"));
    let type_key = "ResourceTypes\\Network Name";
    assert_eq!(state.hive.sz(type_key, "Description").as_deref(), Some("A name"));
    assert_eq!(state.hive.dword(type_key, "Characteristics"), Some(0x80));

    let parameters = Object::Resource(NAME).parameters_key();
    assert_eq!(state.hive.sz(&parameters, "DnsName").as_deref(), Some("LAB-1"));
    assert!(state.resources[&NAME].config.dependencies.contains(ADDRESS));
    assert!(state.is_core_resource(NAME) && !state.is_core_resource(ADDRESS));
}

#[test]
fn cluster_address_is_on_the_owner_while_it_is_online() {
    let mut cluster = cluster("LAB");
    let set_address = Operation::SetPrivate {
        object: Object::Resource(NAME),
        values: vec![("Address".to_owned(), Some(Value::sz("127.0.0.51")))],
    };
    cluster.apply(set_address);
    assert!(cluster.state.cluster_addresses_on(NodeId(1)).is_empty());

    cluster.start_node(1, None);
    assert_eq!(cluster.state.cluster_addresses_on(NodeId(1)), [IpAddr::from([127, 0, 0, 50])]);
    assert!(cluster.state.cluster_addresses_on(NodeId(2)).is_empty());
}
