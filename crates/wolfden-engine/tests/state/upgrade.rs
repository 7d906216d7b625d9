//! The replay of an earlier release's log is checked, and all nodes adopt one result.

use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{DrainMode, GroupRef, Guid, NodeId, Operation, Witness};
use wolfden_engine::quorum::HYBRID_SIZE;
use wolfden_engine::replica::{HardState, RaftSnapshot, StoredState};
use wolfden_engine::state::ClusterState;

use super::node_commands::{pause, run};
use super::test_cluster::TestCluster;

const DISK: Guid = Guid(0x31);

fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_online_group(0x10, "Web");
    cluster.create_group(0x20, "Empty");
    let storage = cluster.state.find_group("Available Storage").unwrap().id;
    cluster.create_resource(DISK.0, storage, "Disk", "Physical Disk");
    let online = Operation::OnlineResource { resource: DISK.into(), options: Default::default() };
    run(&mut cluster, online);
    cluster
}

/// What a replay that ended with `replayed` becomes, if the earlier release had the state `stored`.
fn adopt(replayed: &ClusterState, stored: &ClusterState) -> ClusterState {
    let mut replayed = replayed.clone();
    replayed.begin_upgrade("0.4.0");
    let index = replayed.applied;
    let (voters, data) = (replayed.quorum.voters.clone(), replayed.to_bytes().into());
    let mut store = StoredState {
        hard_state: HardState { term: 1, vote: 0, commit: index },
        snapshot: RaftSnapshot { index, term: 1, voters, data },
        ..StoredState::default()
    };
    store.adopt_registry_copy(index, stored.hive.clone()).unwrap();
    ClusterState::from_store(&store, index).unwrap()
}

/// Either release may be the one that refuses.
#[test]
fn objects_follow_the_copy_of_the_registry() {
    let changes: [fn(&mut TestCluster); 7] = [
        |cluster| _ = cluster.create_online_group(0x40, "New"),
        |cluster| run(cluster, Operation::DeleteGroup { group: Guid(0x10).into(), force: true }),
        |cluster| run(cluster, pause(NodeId(2), DrainMode::None)),
        |cluster| {
            let (resource, group) = (Guid(0x11).into(), Guid(0x20).into());
            run(cluster, Operation::ChangeResourceGroup { resource, group });
        },
        |cluster| {
            cluster.fence_node(3);
            run(cluster, Operation::EvictNode { node: NodeId(3).into() });
        },
        |cluster| {
            let (resource, kind) = (Some(DISK.into()), Some(Witness::Disk));
            run(
                cluster,
                Operation::SetQuorum { resource, kind, size: HYBRID_SIZE, path: "".into() },
            );
        },
        |cluster| cluster.set_properties(&Object::Group(Guid(0x10)), &[("Priority", 3000)]),
    ];
    let summary = |state: &ClusterState| {
        let nodes: Vec<_> = state.nodes.values().map(|node| (node.id, node.paused)).collect();
        let groups = state.groups.values().map(|group| (&group.config, &group.resources));
        let witness = state.chosen_quorum_resource().map(|resource| resource.id);
        format!("{nodes:?} {:?} {witness:?} {}", groups.collect::<Vec<_>>(), state.quorum.model)
    };

    for (number, change) in changes.into_iter().enumerate() {
        let without = cluster().state;
        let mut with = cluster();
        change(&mut with);
        assert_ne!(summary(&without), summary(&with.state), "change {number}");

        for (replayed, stored) in [(&without, &with.state), (&with.state, &without)] {
            let adopted = adopt(replayed, stored);
            assert_eq!(adopted.check(), Ok(()), "change {number}");
            assert_eq!(summary(&adopted), summary(stored), "change {number}");
            assert!(adopted.hive == stored.hive, "change {number}");
        }
    }
}

#[test]
fn refusals_are_named_only_while_upgrading_and_only_after_the_copy() {
    let mut cluster = cluster();
    let refuse = |cluster: &mut TestCluster, name: &str| {
        let command =
            Operation::DeleteGroup { group: GroupRef::Name(name.to_owned()), force: false };
        cluster.try_apply(command).unwrap_err();
    };
    cluster.state.begin_upgrade("0.4.0");
    refuse(&mut cluster, "Covered");
    cluster.state = adopt(&cluster.state, &cluster.state);
    refuse(&mut cluster, "Named");

    for command in cluster.state.upgrade_commands() {
        cluster.apply(command);
    }
    refuse(&mut cluster, "Later");

    let warnings = cluster.state.upgrade.as_ref().unwrap().warnings();
    assert!(matches!(&warnings[..], [text] if text.contains("'Named'")), "{warnings:?}");
    assert!(cluster.notices.iter().any(|notice| notice.message == warnings[0]));
}

#[test]
fn large_state_of_the_last_leader_is_adopted() {
    let replay = |fill: u8| {
        let mut cluster = cluster();
        for name in ["a", "b", "c", "d", "e"] {
            let batch = Batch::at("").create_key("Data");
            let batch = batch.set_value(name, Value::binary(vec![fill; 1_000_000]));
            cluster.apply(Operation::Registry { batch });
        }
        cluster.state.begin_upgrade("0.4.0");
        cluster
    };
    let (deposed, leader, mut follower) = (replay(1), replay(2), replay(3));
    let parts = leader.state.upgrade_commands();
    assert_eq!(parts.len(), 2);

    follower.apply(deposed.state.upgrade_commands().remove(0));
    for part in parts {
        assert!(follower.state.is_upgrading());
        follower.apply(part);
    }

    assert!(!follower.state.is_upgrading() && follower.state.hive == leader.state.hive);
}
