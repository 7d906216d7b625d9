//! A shortened timeout keeps its old value until every node has seen the change.

use cluster_engine::state::Object;
use cluster_engine::{Millis, NodeId};

use crate::state::clusters::Cluster;

#[test]
fn a_shorter_detection_time_counts_when_everybody_has_heard_of_it() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let mut set = |threshold| {
        cluster.set(&Object::Cluster, &[("SameSubnetDelay", 1_000), ("SameSubnetThreshold", threshold)]);
        cluster.pass(Millis(1_000));
        (cluster.state.config.detection(), cluster.state.longest_detection())
    };
    let seconds = |now, longest| (Millis::seconds(now), Millis::seconds(longest));
    assert_eq!(set(30), seconds(30, 30), "a longer one counts at once");
    assert_eq!(set(8), seconds(8, 30));
    assert_eq!(set(4), seconds(4, 30), "the longest of several counts");
    assert_eq!(set(40), seconds(40, 40));
    assert_eq!(set(5), seconds(5, 40));
    // Two of the longer ones, of which a second has passed.
    cluster.pass(Millis::seconds(78));
    assert_eq!(cluster.state.longest_detection(), Millis::seconds(40));
    cluster.pass(Millis::seconds(1));
    assert_eq!(cluster.state.longest_detection(), Millis::seconds(5));
}

/// ResiliencyPeriod of a group on n2 is shortened from 60 s to 5 s. After `heard` n2 falls silent, and the group leaves it `after` that.
fn check(heard: Millis, after: Millis) {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let group = cluster.online(0x10, "Web");
    cluster.must(cluster_engine::state::Command::MoveGroup { group, to: Some(NodeId(2)) });
    cluster.work();
    for period in [60, 5] {
        cluster.set(&Object::Group(group), &[("ResiliencyPeriod", period)]);
    }
    cluster.pass(heard);
    cluster.lose(2);
    cluster.pass(Millis(after.0 - 1));
    assert_eq!(cluster.shown(group), "Online on n2", "after {heard:?}");
    cluster.pass(Millis(1));
    assert_eq!(cluster.shown(group), "Online on n1", "after {heard:?}");
}

#[test]
fn an_isolated_node_goes_by_what_it_has_heard() {
    check(Millis(0), Millis::seconds(60));
    check(Millis::seconds(120), Millis::seconds(5));
}
