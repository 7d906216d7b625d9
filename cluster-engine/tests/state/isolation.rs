//! How long a group may go on without a lease.

use cluster_engine::Millis;
use cluster_engine::state::{Command, Object};
use cluster_engine::{Guid, NodeId};

use crate::state::clusters::Cluster;

/// CLUSGROUP_TYPE of a virtual machine.
const VIRTUAL_MACHINE: u32 = 111;

#[test]
fn virtual_machines_have_the_period_of_the_cluster() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let mut create = |id: u128, name: &str, group_type| {
        cluster.must(Command::CreateGroup { id: Guid(id), name: name.to_owned(), group_type });
        Guid(id)
    };
    let (machine, web) = (create(0x10, "Machine", VIRTUAL_MACHINE), create(0x20, "Web", 9_999));
    let period = |cluster: &Cluster, group: Guid| cluster.state.resilience(&cluster.state.groups[&group]).0 / 1_000;
    assert_eq!((period(&cluster, machine), period(&cluster, web)), (240, 0));
    cluster.set(&Object::Cluster, &[("ResiliencyDefaultPeriod", 60)]);
    cluster.set(&Object::Group(web), &[("ResiliencyPeriod", 5)]);
    assert_eq!((period(&cluster, machine), period(&cluster, web)), (60, 5));
    cluster.set(&Object::Cluster, &[("ResiliencyLevel", 1)]);
    assert_eq!((period(&cluster, machine), period(&cluster, web)), (0, 0));
}

#[test]
fn the_status_of_an_isolated_node_and_its_groups() {
    const UNMONITORED: u32 = 0x100;
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let group = cluster.online(0x10, "Web");
    cluster.must(Command::MoveGroup { group, to: Some(NodeId(2)) });
    cluster.work();
    cluster.set(&Object::Group(group), &[("ResiliencyPeriod", 5)]);
    cluster.lose(2);
    assert_eq!((cluster.state.group_status(group), cluster.shown(group)), (UNMONITORED, "Online on n2".to_owned()));
    cluster.pass(Millis(5_000));
    assert_eq!((cluster.state.group_status(group), cluster.shown(group)), (0, "Online on n1".to_owned()));
}

#[test]
fn what_has_ended_meanwhile_is_not_believed_to_run() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let groups = [cluster.online(0x10, "Web"), cluster.online(0x20, "Mail")];
    for group in groups {
        cluster.must(Command::MoveGroup { group, to: Some(NodeId(2)) });
        cluster.work();
        cluster.set(&Object::Group(group), &[("ResiliencyPeriod", 60)]);
    }
    cluster.lose(2);
    let generation = |cluster: &Cluster, id: u128| cluster.state.resources[&Guid(id)].generation;
    let before = [0x11, 0x21].map(|id| generation(&cluster, id));
    cluster.must(Command::NodeReturned { node: NodeId(2), incarnation: 7, running: vec![Guid(0x11)] });
    cluster.work();
    let after = [0x11, 0x21].map(|id| generation(&cluster, id));
    // Web was left alone, Mail was brought online anew; both are where they were.
    assert_eq!(after[0], before[0]);
    assert!(after[1] > before[1]);
    assert_eq!(groups.map(|group| cluster.shown(group)), ["Online on n2"; 2].map(str::to_owned));
}

#[test]
fn a_drain_that_began_during_the_isolation_goes_on_when_the_node_is_back() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let group = cluster.online(0x10, "Web");
    cluster.must(Command::MoveGroup { group, to: Some(NodeId(2)) });
    cluster.work();
    cluster.set(&Object::Group(group), &[("ResiliencyPeriod", 60)]);
    cluster.lose(2);
    cluster.must(Command::PauseNode { node: NodeId(2), drain: true, target: None });
    cluster.work();
    assert!(cluster.state.groups[&group].moving.is_some());
    cluster.must(Command::NodeReturned { node: NodeId(2), incarnation: 7, running: vec![Guid(0x11)] });
    cluster.work();
    assert_eq!(cluster.shown(group), "Online on n1");
}
