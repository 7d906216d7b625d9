//! Which keys and values clients may write, and the commands that only write to the registry.

use wolfden_api::codes::win32::*;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::NodeCommand;

use crate::state::test_cluster::TestCluster;

#[track_caller]
fn check(cluster: &mut TestCluster, operation: Operation, expected: u32) {
    let code =
        cluster.try_apply(operation.clone()).map_or_else(|refusal| refusal.code, |_| ERROR_SUCCESS);
    assert_eq!(code, expected, "{operation:?}");
}

#[test]
fn clients_cannot_change_identities_or_delete_the_keys_of_objects() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let set = |key: &str, name: &str, text: &str| Batch::at(key).set_value(name, Value::sz(text));
    let create = |key: &str| Batch::at("").create_key(key);
    let id = Guid(0x10).to_string();
    for (batch, expected) in [
        (set("", "ClusterInstanceID", &id), ERROR_ACCESS_DENIED),
        (set("Nodes\\1", "ClusterInstanceID", &id), ERROR_SUCCESS),
        (set("Nodes\\1", "Address", "127.0.0.9:1"), ERROR_ACCESS_DENIED),
        (set("Nodes\\1", "NodeName", "n9"), ERROR_ACCESS_DENIED),
        (set("Nodes\\1", "NodeName", "n9").set_value("NodeName", Value::sz("n1")), ERROR_SUCCESS),
        (create("Other\\1").set_value("Address", Value::sz("x")), ERROR_SUCCESS),
        (create("Nodes\\1\\Custom").set_value("Address", Value::sz("x")), ERROR_SUCCESS),
        (Batch::at("").delete_tree("Nodes\\1\\Custom"), ERROR_SUCCESS),
        (create("Quorum\\Custom").set_value("Note", Value::sz("x")), ERROR_SUCCESS),
        (Batch::at("").delete_tree("Quorum"), ERROR_ACCESS_DENIED),
        (create(&format!("Networks\\{{{id}}}")), ERROR_ACCESS_DENIED),
        (create(&format!("Networks\\{id}")).set_value("Name", Value::sz("Lan")), ERROR_SUCCESS),
        (
            create(&format!("NetworkInterfaces\\{id}")).set_value("Name", Value::sz("Card")),
            ERROR_SUCCESS,
        ),
        (create(&format!("Networks\\{id}\\Parameters")), ERROR_SUCCESS),
    ] {
        check(&mut cluster, Operation::Registry { batch }, expected);
    }
}

#[test]
fn a_resource_has_one_checkpoint_for_each_key() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.create_online_group(0x10, "Web");
    for (key, expected) in [("A", ERROR_SUCCESS), ("a", ERROR_ALREADY_EXISTS), ("B", ERROR_SUCCESS)]
    {
        let (resource, key) = (Guid(0x11).into(), key.to_owned());
        check(
            &mut cluster,
            Operation::AddCheckpoint { resource, key, content: String::new() },
            expected,
        );
    }
    let keys: Vec<_> =
        cluster.state.checkpoints(Guid(0x11)).into_iter().map(|(_, key)| key).collect();
    assert_eq!(keys, ["A", "B"]);
}

#[test]
fn networks_take_the_order_of_a_list_without_duplicates() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let addresses = vec!["10.1.0.1/16".to_owned(), "10.2.0.1/16".to_owned()];
    cluster.apply(NodeCommand::SetInterfaces { node: NodeId(1), addresses });
    let order = |cluster: &TestCluster| {
        cluster.state.config.networks.iter().map(|n| n.id).collect::<Vec<_>>()
    };
    let set = |ids: &[Guid]| Operation::SetNetworkPriorities {
        networks: ids.iter().map(|id| (*id).into()).collect(),
    };

    let mut reversed = order(&cluster);
    reversed.reverse();
    check(&mut cluster, set(&[reversed[0]; 2]), ERROR_INVALID_PARAMETER);
    check(&mut cluster, set(&reversed), ERROR_SUCCESS);
    assert_eq!(order(&cluster), reversed);
}
