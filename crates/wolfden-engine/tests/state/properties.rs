//! Common properties: computed values and immediate effects.

use wolfden_api::call::{Cause, Shortage, StatusDetails};
use wolfden_api::codes::{events, win32};
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_api::{DrainMode, Failback, Guid, Millis, NodeId, Operation, Witness};
use wolfden_engine::Lineage;
use wolfden_engine::quorum::{HYBRID_SIZE, rebalance};
use wolfden_engine::replica::Voters;
use wolfden_engine::state::{NodeCommand, properties};

use crate::state::test_cluster::TestCluster;

/// The value of a property as clients see it: computed, or else stored.
pub(crate) fn property_value(cluster: &TestCluster, object: &Object, name: &str) -> Value {
    let property =
        properties::find(object.kind(), name).unwrap_or_else(|| panic!("no property {name}"));
    let state = &cluster.state;
    let stored = || properties::read(&state.hive, property, &object.key());
    state
        .computed_property(object, property)
        .or_else(stored)
        .unwrap_or_else(|| panic!("{name} has no value"))
}

pub(crate) fn property_number(cluster: &TestCluster, object: &Object, name: &str) -> u64 {
    let value = property_value(cluster, object, name);
    value
        .as_dword()
        .map(u64::from)
        .or_else(|| value.as_qword())
        .unwrap_or_else(|| panic!("{name} is no number"))
}

#[test]
fn version_and_hardware_properties_have_values() {
    let cluster = TestCluster::new(1, &["n1", "n2"]);
    let (cluster_object, node) = (Object::Cluster, Object::Node(NodeId(1)));
    for (object, name, expected) in [
        (&cluster_object, "ClusterFunctionalLevel", 11),
        (&cluster_object, "MixedMode", 0),
        (&node, "MajorVersion", 10),
        (&node, "MinorVersion", 0),
        (&node, "BuildNumber", 20_348),
        (&node, "NodeHighestVersion", 0x000B_0004),
        (&node, "NodeLowestVersion", 0x000A_0003),
        (&node, "IsPrimary", 1),
        (&node, "NodeDrainTarget", u64::from(u32::MAX)),
    ] {
        assert_eq!(property_number(&cluster, object, name), expected, "{name}");
    }
    assert_eq!(
        property_value(&cluster, &cluster_object, "SharedVolumesRoot").as_sz().as_deref(),
        Some("C:\\ClusterStorage")
    );
    assert_eq!(property_value(&cluster, &node, "CSDVersion").as_sz().as_deref(), Some(""));
    for name in ["Manufacturer", "Model", "SerialNumber", "UniqueID"] {
        assert!(
            property_value(&cluster, &node, name).as_sz().is_some_and(|text| !text.is_empty()),
            "{name}"
        );
    }
    let other = Object::Node(NodeId(2));
    assert_ne!(
        property_value(&cluster, &node, "UniqueID"),
        property_value(&cluster, &other, "UniqueID")
    );
    assert_eq!(property_number(&cluster, &other, "IsPrimary"), 0);
}

#[test]
fn every_read_only_property_of_a_node_has_a_value() {
    let cluster = TestCluster::new(1, &["n1"]);
    let node = Object::Node(NodeId(1));
    properties::for_kind(Kind::Node)
        .filter(|p| p.read_only)
        .for_each(|p| drop(property_value(&cluster, &node, p.name)));
}

#[test]
fn drain_properties_follow_the_drain() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    let web = cluster.create_online_group(0x10, "Web");
    let node = Object::Node(NodeId(1));
    let status = |cluster: &TestCluster| {
        ["NodeDrainStatus", "StatusInformation", "NodeDrainTarget"]
            .map(|name| property_number(cluster, &node, name))
    };
    cluster.apply(Operation::PauseNode {
        node: NodeId(1).into(),
        drain: DrainMode::Normal,
        target: Some(NodeId(3).into()),
    });
    assert_eq!(status(&cluster), [1, 4, 3]);
    cluster.complete_all_calls();
    assert_eq!(
        (status(&cluster), cluster.group_summary(web)),
        ([2, 8, 3], "Online on n3".to_owned())
    );
    cluster.apply(Operation::ResumeNode { node: NodeId(1).into(), failback: Failback::None });
    assert_eq!(status(&cluster), [0, 0, u64::from(u32::MAX)]);
    // With no possible owner to move to, the drain fails.
    cluster.apply(Operation::RemovePossibleOwner {
        resource: Guid(0x11).into(),
        node: NodeId(1).into(),
    });
    cluster.apply(Operation::PauseNode {
        node: NodeId(2).into(),
        drain: DrainMode::None,
        target: None,
    });
    cluster.apply(Operation::PauseNode {
        node: NodeId(3).into(),
        drain: DrainMode::Normal,
        target: None,
    });
    let name = "NodeDrainStatus";
    assert_eq!(property_number(&cluster, &Object::Node(NodeId(3)), name), 3);
}

#[test]
fn last_operation_status_code_follows_failures() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_online_group(0x10, "Web");
    let (app, name) = (Guid(0x11), "LastOperationStatusCode");
    let object = Object::Resource(app);
    cluster.set_properties(&object, &[("RestartAction", 0)]);
    assert_eq!(property_number(&cluster, &object, name), 0);
    for (cause, expected) in [
        (Cause::IsAlive, win32::ERROR_RESOURCE_FAILED),
        (Cause::Reported { code: 1_234 }, 1_234),
        (Cause::PendingTimeout { call: "Online".to_owned(), limit_ms: 1 }, win32::ERROR_TIMEOUT),
    ] {
        cluster.fail_resource(app, cause.clone());
        assert_eq!(property_number(&cluster, &object, name), u64::from(expected), "{cause}");
        cluster.apply(Operation::OnlineGroup {
            group: group.into(),
            node: None,
            options: Default::default(),
        });
        cluster.complete_all_calls();
        assert_eq!(property_number(&cluster, &object, name), 0);
    }
}

#[test]
fn resource_type_changes_only_while_offline_and_to_a_known_type() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_online_group(0x10, "Web");
    let set_type = |name: &str| {
        let values = vec![("Type".to_owned(), Some(Value::sz(name)))];
        Operation::SetProperties { object: Object::Resource(Guid(0x11)), values }
    };
    let mut try_set_type = |name| cluster.try_apply(set_type(name)).map_err(|refusal| refusal.code);
    assert_eq!(try_set_type("Nonsense"), Err(win32::ERROR_CLUSTER_RESOURCE_TYPE_NOT_FOUND));
    assert_eq!(try_set_type("IP Address"), Err(win32::ERROR_INVALID_STATE));
    try_set_type("generic application").expect("setting the current type is allowed");
    cluster.apply(Operation::OfflineGroup { group: group.into(), options: Default::default() });
    cluster.complete_all_calls();
    cluster.apply(set_type("IP Address"));
}

#[test]
fn maintenance_mode_disables_health_polls() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let group = cluster.create_online_group(0x10, "Web");
    let polls = |cluster: &TestCluster| {
        let timing =
            cluster.state.resources[&Guid(0x11)].spec.as_ref().expect("its type is known").timing;
        (timing.looks_alive, timing.is_alive)
    };
    let default = (Millis(5_000), Millis(60_000));
    assert_eq!(polls(&cluster), default);
    cluster.set_private(&Object::Resource(Guid(0x11)), &[("MaintenanceMode", 1)]);
    let never = Millis(u64::from(u32::MAX));
    assert_eq!(polls(&cluster), (never, never));
    // MS-CMRP 3.1.4.3.1.43: a move ends the mode in protocol version 2 only; in version 3 an
    // administrator does.
    cluster.apply(Operation::MoveGroup {
        group: group.into(),
        to: None,
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(polls(&cluster), (never, never));
    cluster.set_private(&Object::Resource(Guid(0x11)), &[("MaintenanceMode", 0)]);
    assert_eq!(polls(&cluster), default);
}

#[test]
fn default_owner_is_the_last_explicit_move_target() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    let group = cluster.create_online_group(0x10, "Web");
    let object = Object::Group(group);
    assert_eq!(property_number(&cluster, &object, "DefaultOwner"), u64::from(u32::MAX));
    cluster.apply(Operation::MoveGroup {
        group: group.into(),
        to: Some(NodeId(3).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    cluster.fence_node(3);
    assert_eq!(
        (cluster.group_summary(group), property_number(&cluster, &object, "DefaultOwner")),
        ("Online on n2".to_owned(), 3)
    );
}

#[test]
fn add_evict_delay_blocks_joins_after_an_eviction() {
    let join = |name: &str| NodeCommand::AddNode {
        name: name.to_owned(),
        address: "127.0.0.1:9".to_owned(),
    };
    let lab_timing = vec![("SameSubnetDelay", 250), ("CrossSubnetDelay", 250)];
    let set_in_a_lab = [lab_timing.clone(), vec![("AddEvictDelay", 30)]].concat();
    for (properties, delay_s) in [(Vec::new(), 60), (lab_timing, 0), (set_in_a_lab, 30)] {
        let mut cluster = TestCluster::new(1, &["n1", "n2"]);
        cluster.set_properties(&Object::Cluster, &properties);
        cluster.fence_node(2);
        cluster.apply(Operation::EvictNode { node: NodeId(2).into() });
        if delay_s > 0 {
            cluster.advance(Millis::seconds(delay_s - 1));
            let refusal = cluster.try_apply(join("n3")).expect_err("the delay is not over");
            assert_eq!(refusal.code, win32::ERROR_CLUSTER_NODE_NOT_READY, "{properties:?}");
            cluster.advance(Millis::seconds(1));
        }
        cluster.apply(join("n4"));
    }
}

#[test]
fn shutdown_timeout_terminates_resources() {
    for (minutes, expected) in [(20, false), (1, true)] {
        let mut cluster = TestCluster::new(1, &["n1", "n2"]);
        cluster.set_properties(&Object::Cluster, &[("ShutdownTimeoutInMinutes", minutes)]);
        cluster.create_online_group(0x10, "Web");
        cluster.apply(NodeCommand::NodeLeaving { node: NodeId(1), incarnation: 7, drain: true });
        cluster.now = cluster.now + Millis(60_000);
        cluster.apply(NodeCommand::Tick { at: cluster.now });
        let is_terminated = cluster.state.resources[&Guid(0x11)].state
            == wolfden_engine::state::ResourceState::Terminating;
        assert_eq!(is_terminated, expected, "ShutdownTimeoutInMinutes {minutes}");
    }
}

#[test]
fn detection_time_grows_across_subnets_and_sites() {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let heartbeats = [
        ("SameSubnetDelay", 500),
        ("SameSubnetThreshold", 4),
        ("CrossSubnetDelay", 1_000),
        ("CrossSubnetThreshold", 5),
        ("CrossSiteDelay", 2_000),
        ("CrossSiteThreshold", 10),
    ];
    cluster.set_properties(&Object::Cluster, &heartbeats);
    assert_eq!(cluster.state.config.detection_time(), Millis(2_000));
    // n2 is on another network.
    let interfaces = cluster.state.objects(Kind::NetInterface);
    let of_n2 = interfaces
        .iter()
        .find(|(object, _)| cluster.state.hive.sz(&object.key(), "Node").as_deref() == Some("2"));
    let key = of_n2.expect("n2 has an interface").0.key();
    let other = Value::sz(&Guid(0x77).to_string());
    cluster.apply(Operation::Registry { batch: Batch::at(key).set_value("Network", other) });
    assert_eq!(cluster.state.config.detection_time(), Millis(5_000));
    for (node, site, expected) in
        [(1, "Oslo", 5_000), (2, "oslo/Rack 1", 5_000), (2, "Bergen", 20_000)]
    {
        let values = vec![("FaultDomainId".to_owned(), Some(Value::sz(site)))];
        cluster.apply(Operation::SetProperties { object: Object::Node(NodeId(node)), values });
        assert_eq!(cluster.state.config.detection_time(), Millis(expected), "n{node} at {site}");
    }
    let domain = property_value(&cluster, &Object::Node(NodeId(2)), "FaultDomain").as_multi_sz();
    assert_eq!(domain, Some(["Site:Bergen", "Rack:", "Chassis:"].map(str::to_owned).to_vec()));
}

#[test]
fn quorum_properties_follow_the_votes() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3", "n4"]);
    let node = |id| Object::Node(NodeId(id));
    let weights = |cluster: &TestCluster| {
        [1, 2].map(|id| property_number(cluster, &node(id), "DynamicWeight"))
    };
    // Initially only the first node votes.
    assert_eq!(weights(&cluster), [1, 0]);
    let disk = cluster.create_resource(0x31, Guid((1 << 64) + 1), "Disk", "Physical Disk");
    cluster.apply(Operation::OnlineResource { resource: disk.into(), options: Default::default() });
    cluster.complete_all_calls();
    let quorum = Operation::SetQuorum {
        resource: Some(disk.into()),
        kind: Some(Witness::Disk),
        size: HYBRID_SIZE,
        path: String::new(),
    };
    cluster.apply(quorum);
    assert_eq!(property_number(&cluster, &Object::Cluster, "WitnessDynamicWeight"), 0);
    let witness = cluster.state.quorum.witness.as_ref().expect("a witness is configured").voter;
    let voters = Voters::new(&[1, 2, witness.0], &[]);
    let _ = cluster.state.on_voters_changed(cluster.state.applied + 1, &voters);
    assert_eq!(
        (weights(&cluster), property_number(&cluster, &Object::Cluster, "WitnessDynamicWeight")),
        ([1, 1], 1)
    );
    // Of four nodes without a witness all but one should vote, and which one can be configured.
    let up = cluster.state.up_nodes();
    let votes = |cluster: &TestCluster| rebalance(&cluster.state.votes(), &up, false).nodes;
    let node_without_vote = |cluster: &TestCluster| {
        votes(cluster).iter().find(|(_, vote)| !vote.dynamic).map(|(id, _)| id.0)
    };
    assert_eq!(node_without_vote(&cluster), Some(1));
    cluster.set_properties(&Object::Cluster, &[("LowerQuorumPriorityNodeID", 3)]);
    assert_eq!(node_without_vote(&cluster), Some(3));
    cluster.set_properties(&Object::Cluster, &[("DynamicQuorum", 0)]);
    assert_eq!(node_without_vote(&cluster), None);
    // Quorum is forced on n1: the other nodes have to join its cluster, and must not form their
    // own.
    let lineage = Lineage { number: 1, tie_breaker: 7 };
    cluster.fence_node(2);
    cluster.apply(NodeCommand::QuorumForced { node: NodeId(1), incarnation: 7, lineage });
    let forced = [
        (Object::Cluster, "FixQuorum"),
        (node(1), "NeedsPreventQuorum"),
        (node(2), "NeedsPreventQuorum"),
    ];
    assert_eq!(forced.map(|(object, name)| property_number(&cluster, &object, name)), [1, 0, 1]);
    cluster.start_node(2, None);
    assert_eq!(property_number(&cluster, &node(2), "NeedsPreventQuorum"), 0, "it has joined");
}

#[test]
fn flapping_node_is_quarantined_for_quarantine_duration() {
    const QUARANTINED: u64 = 2;
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3", "n4"]);
    cluster.set_properties(
        &Object::Cluster,
        &[("QuarantineThreshold", 2), ("QuarantineDuration", 60)],
    );
    let status = |cluster: &TestCluster| {
        property_number(cluster, &Object::Node(NodeId(4)), "StatusInformation")
    };
    cluster.fence_node(4);
    assert_eq!(status(&cluster), 0);
    cluster.start_node(4, None);
    cluster.fence_node(4);
    assert_eq!(status(&cluster), QUARANTINED);
    cluster.advance(Millis(59_000));
    assert_eq!(status(&cluster), QUARANTINED);
    cluster.advance(Millis(1_000));
    assert_eq!(status(&cluster), 0);
    cluster.start_node(4, None);
}

#[test]
fn resource_timing_overrides_that_of_its_type() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.create_online_group(0x10, "Web");
    let objects =
        [Object::ResourceType("Generic Application".to_owned()), Object::Resource(Guid(0x11))];
    for (object, ms) in objects.iter().zip([200_000, 400_000]) {
        let names =
            ["LooksAlivePollInterval", "IsAlivePollInterval", "PendingTimeout", "DeadlockTimeout"];
        let values = [ms + 1, ms + 2, ms + 3, ms + 4];
        cluster.set_properties(object, &names.into_iter().zip(values).collect::<Vec<_>>());
        let timing =
            cluster.state.resources[&Guid(0x11)].spec.as_ref().expect("its type is known").timing;
        let found =
            [timing.looks_alive, timing.is_alive, timing.pending_timeout, timing.deadlock_timeout];
        assert_eq!(found, values.map(|value| Millis(value.into())), "{object:?}");
    }
}

#[test]
fn default_network_describes_the_loopback_interface() {
    let cluster = TestCluster::new(1, &["n1"]);
    let (interface, _) = cluster.state.objects(Kind::NetInterface).remove(0);
    let (network, _) = cluster.state.objects(Kind::Network).remove(0);
    for (object, name, expected) in [
        (&network, "Address", "127.0.0.0"),
        (&network, "AddressMask", "255.0.0.0"),
        (&interface, "Address", "127.0.0.1"),
        (&interface, "Adapter", "Loopback"),
    ] {
        assert_eq!(
            property_value(&cluster, object, name).as_sz().as_deref(),
            Some(expected),
            "{name}"
        );
    }
    assert_eq!(property_value(&cluster, &interface, "AdapterId").as_sz(), Some(interface.id()));
    for (object, name, expected) in [
        (&network, "IPv4Addresses", &["127.0.0.0"][..]),
        (&network, "IPv4PrefixLengths", &["8"]),
        (&network, "IPv6Addresses", &[]),
        (&network, "IPv6PrefixLengths", &[]),
        (&interface, "IPv4Addresses", &["127.0.0.1"]),
        (&interface, "IPv6Addresses", &[]),
    ] {
        assert_eq!(
            property_value(&cluster, object, name).as_multi_sz().unwrap_or_default(),
            expected,
            "{name}"
        );
    }
    for (object, name) in
        [(&network, "RdmaCapable"), (&network, "RssCapable"), (&interface, "DhcpEnabled")]
    {
        assert_eq!(property_number(&cluster, object, name), 0, "{name}");
    }
}

#[test]
fn new_network_gets_the_default_network_role() {
    let role = |properties: &[(&str, u32)]| {
        let properties =
            properties.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
        let state =
            wolfden_engine::state::FormSpec { properties, ..TestCluster::form_spec(1, "n1") }
                .initial_state();
        let (network, _) = state.objects(Kind::Network).remove(0);
        state.hive.dword(&network.key(), "Role")
    };
    assert_eq!((role(&[]), role(&[("DefaultNetworkRole", 1)])), (Some(3), Some(1)));
    assert_eq!(role(&[("DefaultNetworkRole", 2)]), Some(3), "no network is for clients only");
}

#[test]
fn an_interface_names_its_node_and_its_network() {
    let cluster = TestCluster::new(1, &["n1"]);
    let (interface, _) = cluster.state.objects(Kind::NetInterface).remove(0);
    let names = ["Node", "Network"]
        .map(|name| property_value(&cluster, &interface, name).as_sz().unwrap_or_default());
    assert_eq!(names, ["n1", "Cluster Network 1"]);
}

#[test]
fn embedded_failure_follows_embedded_failure_action() {
    // EmbeddedFailureAction, whether event 1250 is logged, the status of resource and group, and
    // whether the resource is restarted.
    for (action, is_logged, status, restarts) in
        [(0, false, [0, 0], false), (1, true, [2, 0x20], false), (2, true, [0, 0], true)]
    {
        let mut cluster = TestCluster::new(1, &["n1"]);
        let group = cluster.create_online_group(0x10, "Machine");
        let guest = Guid(0x11);
        cluster.set_properties(&Object::Resource(guest), &[("EmbeddedFailureAction", action)]);
        cluster.apply(NodeCommand::EmbeddedFailure { resource: guest, code: 7 });
        assert_eq!(
            cluster
                .notices
                .iter()
                .any(|notice| notice.event == Some(events::RCM_RESOURCE_EMBEDDED_FAILURE)),
            is_logged,
            "action {action}"
        );
        assert_eq!(
            [cluster.state.resource_status(guest), cluster.state.group_status(group)],
            status
        );
        if !restarts {
            let flags = cluster.state.offline_arguments(&cluster.state.resources[&guest]).flags;
            assert_eq!(flags == 0x10, is_logged, "OFFLINE_DUE_TO_EMBEDDED_FAILURE");
        }
        cluster.complete_all_calls();
        cluster.advance(Millis(1_000));
        assert_eq!(cluster.state.resources[&guest].failures.len(), usize::from(restarts));
        assert_eq!(cluster.group_summary(group), "Online on n1");
    }
}

#[test]
fn status_information_names_what_a_failed_resource_lacks() {
    // The shortage, and the status of the resource and of its group.
    for (shortage, expected) in [
        (Shortage::Processor, [4, 0]),
        (Shortage::Memory, [8, 0]),
        (Shortage::Other, [0x10, 0]),
        (Shortage::Network, [0x20, 0x80]),
    ] {
        let mut cluster = TestCluster::new(1, &["n1"]);
        let group = cluster.create_online_group(0x10, "Web");
        let app = Guid(0x11);
        cluster.set_properties(&Object::Resource(app), &[("RestartAction", 0)]);
        cluster.fail_resource(app, Cause::NotOnThisNode { code: 8, shortage });
        let status = [cluster.state.resource_status(app), cluster.state.group_status(group)];
        assert_eq!(status, expected, "{shortage}");
        cluster.apply(Operation::OfflineGroup { group: group.into(), options: Default::default() });
        cluster.complete_all_calls();
        assert_eq!(cluster.state.resource_status(app), 0, "it is no longer failed");
    }
}

#[test]
fn properties_show_the_details_that_a_library_reports() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let group = cluster.create_online_group(0x10, "Web");
    let resource = Guid(0x11);
    // OS_HEARTBEAT and APPLICATION_READY, as bits of the resource and of its group.
    for (information, group_status) in [(0x80, 0x200), (0x100, 0x400)] {
        let details = StatusDetails { text: None, data1: u64::MAX, data2: 2, information };
        cluster.apply(NodeCommand::SetStatusDetails { resource, details });
        let found = ["ResourceSpecificData1", "ResourceSpecificData2", "StatusInformation"]
            .map(|name| property_number(&cluster, &Object::Resource(resource), name));
        assert_eq!(found, [u64::MAX, 2, u64::from(information)]);
        assert_eq!(cluster.state.group_status(group), group_status);
    }
}

#[test]
fn status_information_says_why_a_group_does_not_start() {
    const WAITING_TO_START: u32 = 0x10;
    const ANTI_AFFINITY_CONFLICT: u32 = 0x40;
    for (name, value, expected) in [
        ("GroupStartDelay", Value::dword(5_000), WAITING_TO_START),
        ("AntiAffinityClassNames", Value::multi_sz(["Apart"]), ANTI_AFFINITY_CONFLICT),
    ] {
        let mut cluster = TestCluster::new(1, &["n1", "n2"]);
        cluster.set_properties(&Object::Cluster, &[("ClusterEnforcedAntiAffinity", 1)]);
        let web = cluster.create_online_group(0x10, "Web");
        let mail = cluster.create_online_group(0x20, "Mail");
        cluster.apply(Operation::MoveGroup {
            group: mail.into(),
            to: Some(NodeId(2).into()),
            options: Default::default(),
        });
        cluster.complete_all_calls();
        for group in [web, mail] {
            let values = vec![(name.to_owned(), Some(value.clone()))];
            cluster.apply(Operation::SetProperties { object: Object::Group(group), values });
        }

        cluster.fence_node(2);
        assert_eq!(cluster.state.group_status(mail), expected, "{name}");
        cluster.apply(Operation::OfflineGroup { group: mail.into(), options: Default::default() });
        assert_eq!(cluster.state.group_status(mail), 0, "{name}: it is no longer wanted online");
    }
}

#[test]
fn online_deletes_the_persistent_state_of_a_resource() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.create_online_group(0x10, "Web");
    let app = Guid(0x11);
    let object = Object::Resource(app);
    cluster.set_properties(&object, &[("PersistentState", 0)]);
    cluster.complete_all_calls();

    cluster.apply(Operation::OnlineResource { resource: app.into(), options: Default::default() });
    assert_eq!(cluster.state.hive.dword(&object.key(), "PersistentState"), None);
}
