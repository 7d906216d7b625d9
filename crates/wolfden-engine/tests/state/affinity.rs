//! Affinity rules and availability sets: which node a group goes to because of others.

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};

use crate::state::steps::Step::*;
use crate::state::steps::{A, B, check};
use crate::state::test_cluster::TestCluster;

// CLUS_AFFINITY_RULE_TYPE.
const NO_RULE: u32 = 0;
const SAME_FAULT_DOMAIN: u32 = 1;
const SAME_NODE: u32 = 2;
const DIFFERENT_FAULT_DOMAIN: u32 = 3;
const DIFFERENT_NODE: u32 = 4;

/// Four nodes at two sites; group A on n1, B on node `b_on`, both in a rule of this type.
fn cluster_with_rule(rule_type: u32, b_on: u32) -> (TestCluster, Guid, Guid) {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3", "n4"]);
    for (node, site) in [(1, "Oslo"), (2, "Bergen"), (3, "Oslo"), (4, "Bergen")] {
        let values = vec![("FaultDomainId".to_owned(), Some(Value::sz(site)))];
        cluster.apply(Operation::SetProperties { object: Object::Node(NodeId(node)), values });
    }
    let (a, b) = (cluster.create_online_group(0x10, "A"), cluster.create_online_group(0x20, "B"));
    cluster.apply(Operation::MoveGroup {
        group: b.into(),
        to: Some(NodeId(b_on).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    let set = Object::AffinityRule("Rule".to_owned());
    cluster.apply(Operation::CreateSet {
        set: set.clone(),
        name: "Rule".to_owned(),
        settings: vec![("RuleType".to_owned(), rule_type)],
    });
    for group in [a, b] {
        cluster.apply(Operation::AddToSet { set: set.clone(), group: group.into(), domains: None });
    }
    (cluster, a, b)
}

#[test]
fn affinity_rules_decide_placement() {
    // The type of the rule, where B is, and where A goes from n1. Without a rule it stays at its
    // site, which is n3.
    for (rule_type, b_on, expected) in [
        (NO_RULE, 2, "Online on n3"),
        // In one fault domain with B, and on one node with it.
        (SAME_FAULT_DOMAIN, 2, "Online on n4"),
        (SAME_NODE, 2, "Online on n2"),
        // In another fault domain than B, and on another node.
        (NO_RULE, 3, "Online on n3"),
        (DIFFERENT_FAULT_DOMAIN, 3, "Online on n2"),
        (DIFFERENT_NODE, 3, "Online on n2"),
    ] {
        let (mut cluster, a, _) = cluster_with_rule(rule_type, b_on);
        cluster.apply(Operation::MoveGroup {
            group: a.into(),
            to: None,
            options: Default::default(),
        });
        cluster.complete_all_calls();
        assert_eq!(cluster.group_summary(a), expected, "rule type {rule_type}, B on n{b_on}");
    }
}

#[test]
fn same_node_groups_move_together() {
    let (mut cluster, a, b) = cluster_with_rule(SAME_NODE, 2);
    cluster.apply(Operation::MoveGroup {
        group: a.into(),
        to: Some(NodeId(3).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(
        (cluster.group_summary(a), cluster.group_summary(b)),
        ("Online on n3".to_owned(), "Online on n3".to_owned())
    );
}

#[test]
fn enforced_anti_affinity_refuses_a_conflicting_move() {
    let (mut cluster, a, b) = cluster_with_rule(DIFFERENT_NODE, 2);
    cluster.set_properties(&Object::Cluster, &[("ClusterEnforcedAntiAffinity", 1)]);
    let conflicting_move = Operation::MoveGroup {
        group: a.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    };
    assert_eq!(
        cluster.try_apply(conflicting_move).map_err(|r| r.code),
        Err(win32::ERROR_NODE_CANT_HOST_RESOURCE)
    );
    // A disabled rule has no effect.
    let batch = Batch::at("AffinityRules\\Rule").set_value("Enabled", Value::dword(0));
    cluster.apply(Operation::Registry { batch });
    cluster.apply(Operation::MoveGroup {
        group: a.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    assert_eq!(
        (cluster.group_summary(a), cluster.group_summary(b)),
        ("Online on n2".to_owned(), "Online on n2".to_owned())
    );
}

#[test]
fn availability_set_spreads_its_groups() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    let (a, b) = (cluster.create_online_group(0x10, "A"), cluster.create_online_group(0x20, "B"));
    cluster.apply(Operation::MoveGroup {
        group: b.into(),
        to: Some(NodeId(2).into()),
        options: Default::default(),
    });
    cluster.complete_all_calls();
    let set = Object::GroupSet(Guid(0x99));
    cluster.apply(Operation::CreateSet {
        set: set.clone(),
        name: "Set".to_owned(),
        settings: Vec::new(),
    });
    cluster.apply(Operation::AddToSet { set: set.clone(), group: a.into(), domains: Some((0, 0)) });
    cluster.apply(Operation::AddToSet { set, group: b.into(), domains: None });
    cluster.set_properties(&Object::Group(b), &[("FaultDomain", 0), ("UpdateDomain", 1)]);
    // n3 is fuller than n2, but B has another update domain and is on n2.
    for id in [0x30, 0x40] {
        let other = cluster.create_online_group(id, &format!("other {id}"));
        cluster.apply(Operation::MoveGroup {
            group: other.into(),
            to: Some(NodeId(3).into()),
            options: Default::default(),
        });
        cluster.complete_all_calls();
    }
    cluster.apply(Operation::MoveGroup { group: a.into(), to: None, options: Default::default() });
    cluster.complete_all_calls();
    assert_eq!(cluster.group_summary(a), "Online on n3");
}

#[test]
fn availability_set_separates_only_groups_whose_domain_numbers_differ() {
    const GUID: &str = "{6f9619ff-8b86-d011-b42d-00c04fc964ff}";
    // A prefers n2, and avoids it only if it is in the fault domain of B's node.
    for (domains, b_on, b_fault_domain, expected) in [
        (["Oslo", "Oslo"], 1, 1, "A Online on n3"),
        (["Oslo", "Oslo"], 2, 0, "A Online on n2"),
        (["Oslo", "Oslo/Rack 1"], 1, 1, "A Online on n2"),
        // A node without a location is its own fault domain.
        (["", ""], 1, 1, "A Online on n2"),
        (["", ""], 2, 1, "A Online on n3"),
        ([GUID, GUID], 1, 1, "A Online on n2"),
    ] {
        let nodes = [FaultDomain(1, domains[0]), FaultDomain(2, domains[1]), Move(B, b_on)];
        let steps =
            [AddToSet(A, 0, 0), AddToSet(B, b_fault_domain, 0), Prefer(A, &[2, 3]), MoveToBest(A)];
        check(&nodes, &[(&steps, expected)]);
    }
}

#[test]
fn group_does_not_follow_its_partner_if_it_is_moving_or_cannot_run_there() {
    check(
        &[Rule(SAME_NODE)],
        &[
            (&[Begin(&Move(A, 2)), Move(B, 3)], "A Online on n3, B Online on n3"),
            (&[Exclude(B, 2), Move(A, 2)], "A Online on n2, B Online on n1"),
        ],
    );
}

#[test]
fn anti_affinity_only_prevents_a_start_and_only_if_it_is_enforced() {
    check(
        &[Move(B, 2), Rule(DIFFERENT_NODE), Prefer(A, &[2]), Set(A, "AutoFailbackType", 1)],
        &[(&[Kill(3), Start(3)], "A Online on n2")],
    );
    check(
        &[Pause(2), Rule(DIFFERENT_NODE), SetCluster("ClusterEnforcedAntiAffinity", 1)],
        &[
            (&[Online(A)], "A Online on n1, B Online on n1"),
            (&[Kill(1)], "A Online on n3, B Offline on n3"),
            (&[Kill(1), Offline(A)], "B Online on n3"),
        ],
    );
}
