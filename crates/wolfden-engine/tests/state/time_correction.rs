//! Correcting cluster time preserves the length of running delays.

use wolfden_api::call::Status;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Millis, NodeId, Operation, Time};
use wolfden_engine::state::{LogBatch, NodeCommand, Removal, ResourceState};

use crate::state::test_cluster::{NOON, TestCluster};

const YEAR: Millis = Millis(365 * 86_400_000);

#[test]
fn delays_keep_their_length_when_cluster_time_is_corrected() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3", "n4"]);
    let group = cluster.create_group(0x10, "Web");
    let resource = cluster.create_resource(0x11, group, "Site", "Generic Application");
    let delay = vec![("RestartDelay".to_owned(), Some(Value::dword(600_000)))];
    cluster.apply(Operation::SetProperties { object: Object::Resource(resource), values: delay });
    // A leader whose clock is years ahead.
    cluster.now = NOON + YEAR;
    cluster.apply(Operation::OnlineGroup {
        group: group.into(),
        node: None,
        options: Default::default(),
    });
    let report = |cluster: &mut TestCluster, status| {
        let generation = cluster.state.resources[&resource].generation;
        cluster.apply(NodeCommand::Report { resource, generation, status });
    };
    report(&mut cluster, Status::Online);
    cluster.apply(Operation::FailResource { resource: resource.into() });
    report(&mut cluster, Status::Terminated);
    for incarnation in 8..11 {
        cluster.apply(NodeCommand::NodeDown {
            node: NodeId(4),
            incarnation: incarnation - 1,
            removal: Removal::default(),
        });
        let (address, version) = ("127.0.0.1:4".to_owned(), "1".to_owned());
        let _ = cluster.try_apply(NodeCommand::NodeStarted {
            node: NodeId(4),
            incarnation,
            address,
            version,
        });
    }
    let delays = |cluster: &TestCluster| {
        let resource = &cluster.state.resources[&Guid(0x11)];
        assert_eq!(resource.state, ResourceState::DelayRestartingResource);
        let until = cluster.state.nodes[&NodeId(4)].quarantined_until.expect("it is in quarantine");
        let at = cluster.state.at;
        let due = cluster.state.next_deadline().expect("a timer is running");
        (
            resource.restart_at.expect("a restart is scheduled").since(at),
            until.since(at),
            at.since(resource.since),
            due.since(at),
        )
    };
    cluster.now = cluster.now + Millis(1_000);
    cluster.apply(NodeCommand::Tick { at: cluster.now });
    let before = delays(&cluster);
    assert_eq!((before.0, before.2), (Millis(599_000), Millis(1_000)));

    // The next leader has a correct clock.
    cluster.now = NOON + Millis(5_000);
    cluster.notices.clear();
    cluster.apply(Operation::Registry { batch: Batch::at("").create_key("After") });
    assert_eq!((cluster.state.at, delays(&cluster)), (cluster.now, before));
    let texts: Vec<&str> = cluster.notices.iter().map(|notice| notice.message.as_str()).collect();
    assert_eq!(
        texts,
        ["Cluster time was 31535996 s ahead of the clocks of the nodes and has been corrected."]
    );
    let written = cluster.state.hive.key("After").expect("the key exists").last_write().unix_ms();
    assert_eq!(Time(written), cluster.now);

    // A small clock difference does not turn cluster time back.
    cluster.now = NOON;
    cluster.apply(NodeCommand::Tick { at: cluster.now });
    assert_eq!(cluster.state.at, NOON + Millis(5_000));
}

#[test]
fn wait_for_absent_owners_keeps_its_length() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.now = NOON + YEAR;
    cluster.apply(NodeCommand::Tick { at: cluster.now });
    cluster.state.shutdown.wait_until = Some(cluster.now + Millis(120_000));

    cluster.now = NOON;
    cluster.apply(NodeCommand::Tick { at: cluster.now });
    assert_eq!(cluster.state.shutdown.wait_until, Some(NOON + Millis(120_000)));
}

#[test]
fn times_of_groups_and_nodes_are_corrected_unless_they_mean_never() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let web = cluster.create_group(0x10, "Web");
    cluster.now = NOON + YEAR;
    cluster.apply(NodeCommand::Tick { at: cluster.now });
    let until_cleared = Some(Time(u64::MAX));
    let node = cluster.state.nodes.get_mut(&NodeId(2)).expect("the node exists");
    node.departures.push_back(cluster.now);
    node.quarantined_until = until_cleared;
    let group = cluster.state.groups.get_mut(&web).expect("the group exists");
    group.failovers.push_back(cluster.now);
    group.failback_at = Some(cluster.now + Millis(1_000));

    // An entry without commands only corrects the time.
    let state = &mut cluster.state;
    state.apply(state.applied + 1, &LogBatch { at: NOON, proposals: Vec::new() });
    let (node, group) = (&state.nodes[&NodeId(2)], &state.groups[&web]);
    assert_eq!((node.departures[0], node.quarantined_until), (NOON, until_cleared));
    assert_eq!((group.failovers[0], group.failback_at), (NOON, Some(NOON)));
}
