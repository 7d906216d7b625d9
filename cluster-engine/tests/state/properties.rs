//! Common properties: computed values and immediate effects.

use clusreg::{Batch, Value};
use cluster_engine::call::Cause;
use cluster_engine::quorum::{HYBRID_SIZE, Witness, rebalance};
use cluster_engine::replica::Voters;
use cluster_engine::state::property::{self, Kind};
use cluster_engine::state::{Command, Object};
use cluster_engine::{Guid, Lineage, Millis, NodeId, code};

use crate::state::clusters::Cluster;

/// What is shown of a property.
pub(crate) fn shown(cluster: &Cluster, object: &Object, name: &str) -> Value {
    let property = property::find(object.kind(), name).unwrap_or_else(|| panic!("no property {name}"));
    let state = &cluster.state;
    let stored = || property::read(&state.hive, property, &object.key());
    state.worked_out(object, property).or_else(stored).unwrap_or_else(|| panic!("{name} has no value"))
}

pub(crate) fn number(cluster: &Cluster, object: &Object, name: &str) -> u64 {
    let value = shown(cluster, object, name);
    value.as_dword().map(u64::from).or_else(|| value.as_qword()).unwrap_or_else(|| panic!("{name} is no number"))
}

#[test]
fn what_the_service_says_of_itself() {
    let cluster = Cluster::new(1, &["n1", "n2"]);
    let (whole, node) = (Object::Cluster, Object::Node(NodeId(1)));
    for (object, name, expected) in [
        (&whole, "ClusterFunctionalLevel", 10),
        (&whole, "MixedMode", 0),
        (&node, "MajorVersion", 10),
        (&node, "MinorVersion", 0),
        (&node, "BuildNumber", 17_763),
        (&node, "NodeHighestVersion", 0x000A_0003),
        (&node, "NodeLowestVersion", 0x0009_0003),
        (&node, "IsPrimary", 1),
        (&node, "NodeDrainTarget", u64::from(u32::MAX)),
    ] {
        assert_eq!(number(&cluster, object, name), expected, "{name}");
    }
    assert_eq!(shown(&cluster, &whole, "SharedVolumesRoot").as_sz().as_deref(), Some("C:\\ClusterStorage"));
    assert_eq!(shown(&cluster, &node, "CSDVersion").as_sz().as_deref(), Some(""));
    for name in ["Manufacturer", "Model", "SerialNumber", "UniqueID"] {
        assert!(shown(&cluster, &node, name).as_sz().is_some_and(|text| !text.is_empty()), "{name}");
    }
    let other = Object::Node(NodeId(2));
    assert_ne!(shown(&cluster, &node, "UniqueID"), shown(&cluster, &other, "UniqueID"));
    assert_eq!(number(&cluster, &other, "IsPrimary"), 0);
}

#[test]
fn every_read_only_property_of_a_node_has_a_value() {
    let cluster = Cluster::new(1, &["n1"]);
    let node = Object::Node(NodeId(1));
    property::of(Kind::Node).filter(|p| p.read_only).for_each(|p| drop(shown(&cluster, &node, p.name)));
}

#[test]
fn where_a_drain_stands() {
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3"]);
    let web = cluster.online(0x10, "Web");
    let node = Object::Node(NodeId(1));
    let status = |cluster: &Cluster| {
        ["NodeDrainStatus", "StatusInformation", "NodeDrainTarget"].map(|name| number(cluster, &node, name))
    };
    cluster.must(Command::PauseNode { node: NodeId(1), drain: true, target: Some(NodeId(3)) });
    assert_eq!(status(&cluster), [1, 4, 3]);
    cluster.work();
    assert_eq!((status(&cluster), cluster.shown(web)), ([2, 8, 3], "Online on n3".to_owned()));
    cluster.must(Command::ResumeNode { node: NodeId(1), failback: cluster_engine::state::Failback::None });
    assert_eq!(status(&cluster), [0, 0, u64::from(u32::MAX)]);
    // What nobody can take stays.
    cluster.must(Command::PauseNode { node: NodeId(1), drain: false, target: None });
    cluster.must(Command::PauseNode { node: NodeId(2), drain: false, target: None });
    cluster.must(Command::PauseNode { node: NodeId(3), drain: true, target: None });
    let name = "NodeDrainStatus";
    assert_eq!(number(&cluster, &Object::Node(NodeId(3)), name), 3);
}

#[test]
fn the_code_of_the_last_failure() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let group = cluster.online(0x10, "Web");
    let (app, name) = (Guid(0x11), "LastOperationStatusCode");
    let object = Object::Resource(app);
    cluster.set(&object, &[("RestartAction", 0)]);
    assert_eq!(number(&cluster, &object, name), 0);
    for (cause, expected) in [
        (Cause::IsAlive, code::ERROR_RESOURCE_FAILED),
        (Cause::Reported { code: 1_234 }, 1_234),
        (Cause::PendingTimeout { call: "Online".to_owned(), limit_ms: 1 }, code::ERROR_TIMEOUT),
    ] {
        cluster.fail(app, cause.clone());
        assert_eq!(number(&cluster, &object, name), u64::from(expected), "{cause}");
        cluster.must(Command::OnlineGroup { group, node: None });
        cluster.work();
        assert_eq!(number(&cluster, &object, name), 0);
    }
}

#[test]
fn a_resource_gets_another_type_only_when_that_can_be() {
    let mut cluster = Cluster::new(1, &["n1"]);
    let group = cluster.online(0x10, "Web");
    let typed = |name: &str| {
        let values = vec![("Type".to_owned(), Some(Value::sz(name)))];
        Command::SetProperties { object: Object::Resource(Guid(0x11)), values }
    };
    let mut ask = |name| cluster.ask(typed(name)).map_err(|refusal| refusal.code);
    assert_eq!(ask("Nonsense"), Err(code::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND));
    assert_eq!(ask("IP Address"), Err(code::ERROR_INVALID_STATE));
    ask("generic application").expect("it has that type");
    cluster.must(Command::OfflineGroup { group });
    cluster.work();
    cluster.must(typed("IP Address"));
}

#[test]
fn in_maintenance_nobody_asks_whether_a_resource_is_alive() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let group = cluster.online(0x10, "Web");
    let polls = |cluster: &Cluster| {
        let timing = cluster.state.resources[&Guid(0x11)].spec.as_ref().expect("its type is known").timing;
        (timing.looks_alive, timing.is_alive)
    };
    let ordinary = (Millis(5_000), Millis(60_000));
    assert_eq!(polls(&cluster), ordinary);
    cluster.set_private(&Object::Resource(Guid(0x11)), &[("MaintenanceMode", 1)]);
    let never = Millis(u64::from(u32::MAX));
    assert_eq!(polls(&cluster), (never, never));
    // It does not outlive a move.
    cluster.must(Command::MoveGroup { group, to: None });
    cluster.work();
    assert_eq!(polls(&cluster), ordinary);
}

#[test]
fn the_last_node_that_somebody_chose_is_remembered() {
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3"]);
    let group = cluster.online(0x10, "Web");
    let object = Object::Group(group);
    assert_eq!(number(&cluster, &object, "DefaultOwner"), u64::from(u32::MAX));
    cluster.must(Command::MoveGroup { group, to: Some(NodeId(3)) });
    cluster.work();
    cluster.lose(3);
    assert_eq!((cluster.shown(group), number(&cluster, &object, "DefaultOwner")), ("Online on n2".to_owned(), 3));
}

#[test]
fn newcomers_wait_after_an_eviction_when_that_is_set() {
    let join = |name: &str| Command::AddNode { name: name.to_owned(), address: "127.0.0.1:9".to_owned() };
    for (delay, expected) in [(None, None), (Some(30), Some(code::ERROR_CLUSTER_NODE_NOT_READY))] {
        let mut cluster = Cluster::new(1, &["n1", "n2"]);
        if let Some(delay) = delay {
            cluster.set(&Object::Cluster, &[("AddEvictDelay", delay)]);
        }
        cluster.lose(2);
        cluster.must(Command::EvictNode { node: NodeId(2) });
        cluster.pass(Millis(29_000));
        assert_eq!(cluster.ask(join("n3")).err().map(|refusal| refusal.code), expected, "AddEvictDelay {delay:?}");
        cluster.pass(Millis(1_000));
        cluster.must(join("n4"));
    }
}

#[test]
fn a_node_that_stops_does_not_wait_for_ever() {
    for (minutes, expected) in [(20, false), (1, true)] {
        let mut cluster = Cluster::new(1, &["n1", "n2"]);
        cluster.set(&Object::Cluster, &[("ShutdownTimeoutInMinutes", minutes)]);
        cluster.online(0x10, "Web");
        cluster.must(Command::NodeLeaving { node: NodeId(1), incarnation: 7, drain: true });
        cluster.now = cluster.now + Millis(60_000);
        cluster.must(Command::Tick { at: cluster.now });
        let is_terminated =
            cluster.state.resources[&Guid(0x11)].state == cluster_engine::state::ResourceState::Terminating;
        assert_eq!(is_terminated, expected, "ShutdownTimeoutInMinutes {minutes}");
    }
}

#[test]
fn nodes_that_stand_far_apart_are_waited_for_longer() {
    let mut cluster = Cluster::new(1, &["n1", "n2"]);
    let spans = [
        ("SameSubnetDelay", 500),
        ("SameSubnetThreshold", 4),
        ("CrossSubnetDelay", 1_000),
        ("CrossSubnetThreshold", 5),
        ("CrossSiteDelay", 2_000),
        ("CrossSiteThreshold", 10),
    ];
    cluster.set(&Object::Cluster, &spans);
    assert_eq!(cluster.state.config.detection(), Millis(2_000));
    // n2 is on another network.
    let interfaces = cluster.state.objects(Kind::NetInterface);
    let of_n2 =
        interfaces.iter().find(|(object, _)| cluster.state.hive.sz(&object.key(), "Node").as_deref() == Some("2"));
    let key = of_n2.expect("n2 has an interface").0.key();
    let other = Value::sz(&Guid(0x77).to_string());
    cluster.must(Command::Registry { batch: Batch::at(key).set_value("Network", other) });
    assert_eq!(cluster.state.config.detection(), Millis(5_000));
    for (node, site, expected) in [(1, "Oslo", 5_000), (2, "oslo/Rack 1", 5_000), (2, "Bergen", 20_000)] {
        let values = vec![("FaultDomainId".to_owned(), Some(Value::sz(site)))];
        cluster.must(Command::SetProperties { object: Object::Node(NodeId(node)), values });
        assert_eq!(cluster.state.config.detection(), Millis(expected), "n{node} at {site}");
    }
    let domain = shown(&cluster, &Object::Node(NodeId(2)), "FaultDomain").as_multi_sz();
    assert_eq!(domain, Some(["Site:Bergen", "Rack:", "Chassis:"].map(str::to_owned).to_vec()));
}

#[test]
fn what_quorum_says_of_itself() {
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3", "n4"]);
    let node = |id| Object::Node(NodeId(id));
    let weights = |cluster: &Cluster| [1, 2].map(|id| number(cluster, &node(id), "DynamicWeight"));
    // The first node votes, and nobody has changed that.
    assert_eq!(weights(&cluster), [1, 0]);
    let disk = cluster.resource(0x31, Guid((1 << 64) + 1), "Disk", "Physical Disk");
    cluster.must(Command::OnlineResource { resource: disk });
    cluster.work();
    let quorum =
        Command::SetQuorum { resource: Some(disk), kind: Witness::Disk, size: HYBRID_SIZE, path: String::new() };
    cluster.must(quorum);
    assert_eq!(number(&cluster, &Object::Cluster, "WitnessDynamicWeight"), 0);
    let witness = cluster.state.quorum.witness.as_ref().expect("there is one").voter;
    let voters = Voters::new(&[1, 2, witness.0], &[]);
    let _ = cluster.state.voters_changed(cluster.state.applied + 1, &voters);
    assert_eq!((weights(&cluster), number(&cluster, &Object::Cluster, "WitnessDynamicWeight")), ([1, 1], 1));
    // Which votes should be in force: of four nodes without a witness all but one, and which one can be said.
    let up = cluster.state.up_nodes();
    let votes = |cluster: &Cluster| rebalance(&cluster.state.votes(), &up, false).nodes;
    let lacks = |cluster: &Cluster| votes(cluster).iter().find(|(_, vote)| !vote.dynamic).map(|(id, _)| id.0);
    assert_eq!(lacks(&cluster), Some(4));
    cluster.set(&Object::Cluster, &[("LowerQuorumPriorityNodeID", 3)]);
    assert_eq!(lacks(&cluster), Some(3));
    cluster.set(&Object::Cluster, &[("DynamicQuorum", 0)]);
    assert_eq!(lacks(&cluster), None);
    // Quorum is forced on n1: the others have to join, and not to form.
    let lineage = Lineage { number: 1, draw: 7 };
    cluster.lose(2);
    cluster.must(Command::QuorumForced { node: NodeId(1), incarnation: 7, lineage });
    let forced = [(Object::Cluster, "FixQuorum"), (node(1), "NeedsPreventQuorum"), (node(2), "NeedsPreventQuorum")];
    assert_eq!(forced.map(|(object, name)| number(&cluster, &object, name)), [1, 0, 1]);
}

#[test]
fn who_falls_out_again_and_again_stays_out_for_a_while() {
    const QUARANTINED: u64 = 2;
    let mut cluster = Cluster::new(1, &["n1", "n2", "n3", "n4"]);
    cluster.set(&Object::Cluster, &[("QuarantineThreshold", 2), ("QuarantineDuration", 60)]);
    let status = |cluster: &Cluster| number(cluster, &Object::Node(NodeId(4)), "StatusInformation");
    cluster.lose(4);
    assert_eq!(status(&cluster), 0);
    cluster.start(4, None);
    cluster.lose(4);
    assert_eq!(status(&cluster), QUARANTINED);
    cluster.pass(Millis(59_000));
    assert_eq!(status(&cluster), QUARANTINED);
    cluster.pass(Millis(1_000));
    assert_eq!(status(&cluster), 0);
    cluster.start(4, None);
}

#[test]
fn a_type_says_how_its_resources_are_watched_and_a_resource_may_say_otherwise() {
    let mut cluster = Cluster::new(1, &["n1"]);
    cluster.online(0x10, "Web");
    let objects = [Object::ResourceType("Generic Application".to_owned()), Object::Resource(Guid(0x11))];
    for (object, ms) in objects.iter().zip([200_000, 400_000]) {
        let names = ["LooksAlivePollInterval", "IsAlivePollInterval", "PendingTimeout", "DeadlockTimeout"];
        let values = [ms + 1, ms + 2, ms + 3, ms + 4];
        cluster.set(object, &names.into_iter().zip(values).collect::<Vec<_>>());
        let timing = cluster.state.resources[&Guid(0x11)].spec.as_ref().expect("its type is known").timing;
        let found = [timing.looks_alive, timing.is_alive, timing.pending_timeout, timing.deadlock_timeout];
        assert_eq!(found, values.map(|value| Millis(value.into())), "{object:?}");
    }
}

#[test]
fn the_network_is_that_of_the_loopback_interface() {
    let cluster = Cluster::new(1, &["n1"]);
    let (interface, _) = cluster.state.objects(Kind::NetInterface).remove(0);
    let (network, _) = cluster.state.objects(Kind::Network).remove(0);
    for (object, name, expected) in [
        (&network, "Address", "127.0.0.0"),
        (&network, "AddressMask", "255.0.0.0"),
        (&interface, "Address", "127.0.0.1"),
        (&interface, "Adapter", "Loopback"),
    ] {
        assert_eq!(shown(&cluster, object, name).as_sz().as_deref(), Some(expected), "{name}");
    }
    assert_eq!(shown(&cluster, &interface, "AdapterId").as_sz(), Some(interface.id()));
    for (object, name, expected) in [
        (&network, "IPv4Addresses", &["127.0.0.0"][..]),
        (&network, "IPv4PrefixLengths", &["8"]),
        (&network, "IPv6Addresses", &[]),
        (&network, "IPv6PrefixLengths", &[]),
        (&interface, "IPv4Addresses", &["127.0.0.1"]),
        (&interface, "IPv6Addresses", &[]),
    ] {
        assert_eq!(shown(&cluster, object, name).as_multi_sz().unwrap_or_default(), expected, "{name}");
    }
    for (object, name) in [(&network, "RdmaCapable"), (&network, "RssCapable"), (&interface, "DhcpEnabled")] {
        assert_eq!(number(&cluster, object, name), 0, "{name}");
    }
}

#[test]
fn a_new_network_has_the_role_that_is_asked_for() {
    let role = |properties: &[(&str, u32)]| {
        let properties = properties.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
        let state = cluster_engine::state::FormSpec { properties, ..Cluster::spec(1, "n1") }.state();
        let (network, _) = state.objects(Kind::Network).remove(0);
        state.hive.dword(&network.key(), "Role")
    };
    assert_eq!((role(&[]), role(&[("DefaultNetworkRole", 1)])), (Some(3), Some(1)));
}

#[test]
fn an_interface_names_its_node_and_its_network() {
    let cluster = Cluster::new(1, &["n1"]);
    let (interface, _) = cluster.state.objects(Kind::NetInterface).remove(0);
    let names = ["Node", "Network"].map(|name| shown(&cluster, &interface, name).as_sz().unwrap_or_default());
    assert_eq!(names, ["n1", "Cluster Network 1"]);
}

#[test]
fn what_follows_when_the_application_inside_fails() {
    // EmbeddedFailureAction, whether event 1250 is told, the status of resource and group, and whether the resource is restarted.
    for (action, is_told, status, restarts) in
        [(0, false, [0, 0], false), (1, true, [2, 0x20], false), (2, true, [0, 0], true)]
    {
        let mut cluster = Cluster::new(1, &["n1"]);
        let group = cluster.online(0x10, "Machine");
        let guest = Guid(0x11);
        cluster.set(&Object::Resource(guest), &[("EmbeddedFailureAction", action)]);
        cluster.must(Command::EmbeddedFailure { resource: guest, code: 7 });
        assert_eq!(cluster.told.iter().any(|notice| notice.event == Some(1250)), is_told, "action {action}");
        assert_eq!([cluster.state.resource_status(guest), cluster.state.group_status(group)], status);
        cluster.work();
        cluster.pass(Millis(1_000));
        assert_eq!(cluster.state.resources[&guest].failures.len(), usize::from(restarts));
        assert_eq!(cluster.shown(group), "Online on n1");
    }
}
