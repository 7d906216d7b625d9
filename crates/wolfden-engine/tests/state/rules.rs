//! A rule of the configuration holds on every route. The codes are those of the matching commands
//! in MS-CMRP and docs/reference/windows.

use wolfden_api::codes::win32::*;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{DrainMode, Guid, NodeId, Operation, ProviderChange, Witness};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::{ClusterState, Command, NodeCommand};

use crate::state::test_cluster::TestCluster;

const WEB: Guid = Guid(0x10);
const WEB_APP: Guid = Guid(0x11);
const NAME: Guid = Guid(0x12);
const ADDRESS: Guid = Guid(0x13);
const SQL: Guid = Guid(0x20);
const SQL_APP: Guid = Guid(0x21);
const WITNESS: Guid = Guid(0x22);
const FRONT: Object = Object::GroupSet(Guid(0x30));
const BACK: Object = Object::GroupSet(Guid(0x31));

/// One node with a disk witness. Web holds the cluster's name, depends on Sql, and is in the set
/// Front. The second network is closed to clients.
fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster.create_online_group(SQL.0, "Sql");
    let change = ProviderChange::Add(Object::Group(SQL));
    cluster.apply(Operation::SetProviders { dependent: Object::Group(WEB), change });
    for (set, name) in [(FRONT, "Front"), (BACK, "Back")] {
        cluster.apply(Operation::CreateSet { set, name: name.into(), settings: Vec::new() });
    }
    cluster.apply(Operation::AddToSet { set: FRONT, group: WEB.into(), domains: None });
    cluster.apply(Operation::create_affinity_rule("Apart".to_owned(), 4));

    cluster.apply(import(
        &Object::ResourceType("Network Name".into()),
        "DllName",
        Value::sz("clusres.dll"),
    ));
    cluster.create_resource(NAME.0, WEB, "Cluster Name", "Network Name");
    cluster.apply(write(&Object::Cluster, "ClusterNameResource", Value::sz(&NAME.to_string())));

    cluster.create_resource(WITNESS.0, SQL, "Witness", "Physical Disk");
    cluster
        .apply(Operation::OnlineResource { resource: WITNESS.into(), options: Default::default() });
    cluster.complete_all_calls();
    cluster.apply(Operation::SetQuorum {
        resource: Some(WITNESS.into()),
        kind: Some(Witness::Disk),
        size: Model::NodeAndDiskMajority.size(),
        path: String::new(),
    });

    let addresses = vec!["10.1.0.1/16".to_owned(), "10.2.0.1/16".to_owned()];
    cluster.apply(NodeCommand::SetInterfaces { node: NodeId(1), addresses });
    cluster.set_properties(&Object::Network(cluster.state.config.networks[1].id), &[("Role", 1)]);
    cluster.create_resource(ADDRESS.0, WEB, "Address", "IP Address");
    cluster
}

fn batch(key: String, name: &str, value: Value) -> Batch {
    let batch = if key.is_empty() { Batch::at("") } else { Batch::at("").create_key(key) };
    batch.set_value(name, value)
}

fn write(object: &Object, name: &str, value: Value) -> Operation {
    Operation::Registry { batch: batch(object.key(), name, value) }
}

fn import(object: &Object, name: &str, value: Value) -> Operation {
    Operation::Import { text: batch(object.key(), name, value), exact: false }
}

fn set(object: &Object, name: &str, value: Value) -> Operation {
    Operation::SetProperties { object: object.clone(), values: vec![(name.into(), Some(value))] }
}

fn rename(object: &Object, name: &str) -> Operation {
    Operation::Rename { object: object.clone(), name: name.to_owned() }
}

/// The command and the registry write that set a private property.
fn private_routes(id: Guid, name: &str, value: &Value) -> [Operation; 2] {
    let object = Object::Resource(id);
    [
        Operation::Registry { batch: batch(object.parameters_key(), name, value.clone()) },
        Operation::SetPrivate { object, values: vec![(name.into(), Some(value.clone()))] },
    ]
}

#[track_caller]
fn check(code: u32, routes: impl IntoIterator<Item = Operation>) {
    let mut cluster = cluster();
    let before = cluster.state.hive.clone();
    for operation in routes {
        let result = cluster.try_apply(operation.clone()).map_err(|refusal| refusal.code);
        assert_eq!(result, Err(code), "{operation:?}");
        assert!(cluster.state.hive == before, "{operation:?}");
    }
}

#[test]
fn names_are_well_formed_and_unique() {
    let network = Object::Network(cluster().state.config.networks[0].id);
    for (object, taken) in [
        (Object::Group(WEB), "SQL"),
        (Object::Group(WEB), &SQL.to_string()),
        (Object::Resource(WEB_APP), "sql app"),
        (network, "Cluster Network 1"),
        (FRONT, "Back"),
        (FRONT, &BACK.id()),
    ] {
        for (name, code) in [(taken, ERROR_ALREADY_EXISTS), ("[x]", ERROR_INVALID_NAME)] {
            check(code, [rename(&object, name), write(&object, "Name", Value::sz(name))]);
        }
        check(ERROR_INVALID_NAME, [rename(&object, "a\0b")]);
    }
    let malformed = ["", " Web", &"x".repeat(261)];
    check(ERROR_INVALID_NAME, malformed.map(|name| rename(&Object::Group(WEB), name)));
    check(RPC_S_STRING_TOO_LONG, [rename(&Object::Cluster, &"x".repeat(64))]);
    check(ERROR_ALREADY_EXISTS, [import(&FRONT, "Name", Value::sz("Back"))]);

    for name in ["N1", "two words", ""] {
        let cluster = &Object::Cluster;
        check(
            ERROR_INVALID_NAME,
            [rename(cluster, name), write(cluster, "ClusterName", Value::sz(name))],
        );
    }

    let twins = batch(Object::Group(WEB).key(), "Name", Value::sz("Twin"))
        .create_key(Object::Group(SQL).key())
        .set_value("Name", Value::sz("Twin"));
    check(ERROR_ALREADY_EXISTS, [Operation::Registry { batch: twins }]);
}

#[test]
fn groups_do_not_wait_for_themselves() {
    let sql = Object::Group(SQL);
    for provider in [Object::Group(WEB), FRONT] {
        let imported = import(&sql, "ProviderGroups", Value::multi_sz([provider.id()]));
        let added = Operation::SetProviders {
            dependent: sql.clone(),
            change: ProviderChange::Add(provider),
        };
        check(ERROR_INVALID_PARAMETER, [imported, added]);
    }

    // The groups of other sets wait for a global set.
    let mut cluster = cluster();
    cluster.apply(Operation::AddToSet { set: BACK, group: SQL.into(), domains: None });
    assert!(cluster.try_apply(set(&FRONT, "IsGlobal", Value::dword(1))).is_err());
    cluster.apply(set(&BACK, "IsGlobal", Value::dword(1)));
}

#[test]
fn sets_and_rules_are_well_formed() {
    let added = Operation::AddToSet { set: BACK, group: WEB.into(), domains: None };
    check(
        ERROR_OBJECT_IN_LIST,
        [added, import(&BACK, "Groups", Value::multi_sz([WEB.to_string()]))],
    );

    let rule = Object::AffinityRule("Apart".to_owned());
    check(
        ERROR_INVALID_PARAMETER,
        [write, import].map(|route| route(&rule, "RuleType", Value::dword(5))),
    );
    check(ERROR_OBJECT_ALREADY_EXISTS, [Operation::create_affinity_rule("APART".to_owned(), 2)]);

    let text = Batch::at("").delete_tree("Networks");
    check(
        ERROR_ACCESS_DENIED,
        [Operation::Registry { batch: text.clone() }, Operation::Import { text, exact: false }],
    );
}

#[test]
fn last_vote_and_witness_are_protected() {
    let node = Object::Node(NodeId(1));
    check(
        ERROR_CLUSTER_INVALID_NODE_WEIGHT,
        [set, write].map(|route| route(&node, "NodeWeight", Value::dword(0))),
    );
    check(
        ERROR_CLUSTER_INVALID_REQUEST,
        private_routes(WITNESS, "MaintenanceMode", &Value::dword(1)),
    );
    for (dependent, provider) in [(WITNESS, SQL_APP), (SQL_APP, WITNESS), (WEB_APP, WITNESS)] {
        check(
            ERROR_DEPENDENCY_NOT_ALLOWED,
            [
                Operation::AddDependency { dependent: dependent.into(), provider: provider.into() },
                Operation::SetDependencies {
                    dependent: dependent.into(),
                    expression: format!("[{provider}]"),
                },
            ],
        );
    }
}

#[test]
fn witness_is_restarted_unless_it_is_the_only_voter() {
    let restart = Operation::RestartResource { resource: WITNESS.into() };
    let mut cluster = cluster();
    assert!(cluster.state.is_core_resource(WITNESS));
    let drain = DrainMode::None;
    cluster.apply(Operation::PauseNode { node: NodeId(1).into(), drain, target: None });
    assert!(cluster.state.dry_run(restart.clone()).is_ok());

    cluster.apply(Operation::SetQuorum {
        resource: Some(WITNESS.into()),
        kind: Some(Witness::Disk),
        size: Model::DiskOnly.size(),
        path: String::new(),
    });
    let result = cluster.try_apply(restart).map_err(|refusal| refusal.code);
    assert_eq!(result, Err(ERROR_INVALID_OPERATION_ON_QUORUM));
}

#[test]
fn cluster_keeps_its_name() {
    check(
        ERROR_CORE_RESOURCE,
        [
            Operation::DeleteResource { resource: NAME.into() },
            Operation::DeleteGroup { group: WEB.into(), force: true },
            set(&Object::Resource(NAME), "Type", Value::sz("Physical Disk")),
            write(&Object::Cluster, "ClusterNameResource", Value::sz(&WEB_APP.to_string())),
        ],
    );

    let mut cluster = cluster();
    let key = Object::Resource(NAME).parameters_key();
    cluster.apply(Operation::Registry { batch: batch(key.clone(), "Name", Value::sz("OWN")) });
    assert_eq!(cluster.state.hive.sz(&key, "Name").as_deref(), Some("OWN"));
    cluster.apply(write(&Object::Cluster, "ClusterName", Value::sz("OSLO")));
    assert_eq!(cluster.state.hive.sz(&key, "Name").as_deref(), Some("OSLO"));
}

#[test]
fn core_group_types_cannot_be_used_again() {
    let create = |group_type| Operation::CreateGroup {
        id: Guid(0x40),
        name: "Second".to_owned(),
        group_type: Some(group_type),
    };
    check(ERROR_INVALID_PARAMETER, [1, 2].map(create));
}

#[test]
fn version_cannot_be_lowered_below_the_features_in_use() {
    check(
        ERROR_NOT_SUPPORTED,
        [write(&Object::Cluster, "ClusterFunctionalLevel", Value::dword(9))],
    );
}

#[test]
fn only_an_address_needs_a_client_network() {
    let closed = Value::sz("10.2.0.9");
    check(ERROR_CLUSTER_INVALID_NETWORK, private_routes(ADDRESS, "Address", &closed));
    for operation in private_routes(WEB_APP, "Address", &closed) {
        cluster().apply(operation);
    }
}

#[test]
fn change_of_type_cannot_add_an_instance_of_a_singleton() {
    let mut cluster = cluster();
    cluster.apply(write(&Object::Resource(WITNESS), "Characteristics", Value::dword(0x40)));
    let refusal =
        cluster.try_apply(set(&Object::Resource(ADDRESS), "Type", Value::sz("Physical Disk")));
    assert_eq!(refusal.unwrap_err().code, ERROR_CLUSTER_SINGLETON_RESOURCE);
}

#[test]
fn type_limits_its_instances_in_a_group_or_in_the_cluster() {
    let create = |group: Guid| Operation::CreateResource {
        id: Guid(0x40),
        group: group.into(),
        name: "Second".to_owned(),
        type_name: "IP Address".into(),
        separate_monitor: false,
    };
    let transfer = |group: Guid| Operation::ChangeResourceGroup {
        resource: Guid(0x40).into(),
        group: group.into(),
    };
    let limit = |flags| write(&Object::Resource(ADDRESS), "Characteristics", Value::dword(flags));
    let mut cluster = cluster();
    let spare = cluster.create_group(0x50, "Spare");
    for (operation, code) in [
        (limit(0x80), None),
        (create(WEB), Some(ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE)),
        (create(SQL), None),
        (transfer(WEB), Some(ERROR_CLUSTER_GROUP_SINGLETON_RESOURCE)),
        // A library can report the limit when the second instance exists already.
        (limit(0x40), None),
        (transfer(spare), None),
        (limit(0), None),
        (transfer(WEB), None),
        (limit(0x80), None),
    ] {
        let refusal = cluster.try_apply(operation.clone()).err();
        assert_eq!(refusal.map(|refusal| refusal.code), code, "{operation:?}");
    }
}

#[test]
fn address_can_stay_on_a_network_that_is_closed_later() {
    let mut cluster = cluster();
    let [_, set_address] = private_routes(ADDRESS, "Address", &Value::sz("10.1.0.9"));
    let networks = cluster.state.config.networks.iter();
    let close_all = networks.map(|n| set(&Object::Network(n.id), "Role", Value::dword(1)));
    cluster.apply(Command::batch(close_all.chain([set_address]).collect::<Vec<_>>()));
    cluster.apply(rename(&Object::Resource(ADDRESS), "Old address"));

    let [_, to_other_network] = private_routes(ADDRESS, "Address", &Value::sz("10.2.0.9"));
    let result = cluster.try_apply(to_other_network).map_err(|refusal| refusal.code);
    assert_eq!(result, Err(ERROR_CLUSTER_INVALID_NETWORK));
}

#[test]
fn batch_is_judged_by_its_result() {
    let mut cluster = cluster();
    cluster.apply(Command::batch([
        rename(&Object::Group(WEB), "Sql"),
        rename(&Object::Group(SQL), "Web"),
    ]));
    assert_eq!(cluster.state.find_group("Web").unwrap().id, SQL);
}

#[test]
fn invalid_configuration_can_be_changed_and_repaired() {
    let web = Object::Group(WEB);
    let mut state = cluster().state;
    state.hive.apply(&batch(web.key(), "Name", Value::sz("Sql")), Default::default()).unwrap();
    let state: ClusterState = postcard::from_bytes(&state.to_bytes()).unwrap();
    assert!(state.check().is_err());

    assert!(state.dry_run(set(&web, "Priority", Value::dword(3000))).is_ok());
    assert!(state.dry_run(rename(&web, "Web")).is_ok());
    assert!(state.dry_run(rename(&web, "[x]")).is_err());
}

#[test]
fn timeout_out_of_range_counts_as_absent() {
    let mut cluster = cluster();
    cluster.apply(write(&Object::Resource(WEB_APP), "PendingTimeout", Value::dword(0)));
    assert_eq!(cluster.state.resources[&WEB_APP].config.pending_timeout, None);
}

#[test]
fn some_network_carries_cluster_traffic() {
    let mut cluster = cluster();
    let [first, last] = [0, 1].map(|n| Object::Network(cluster.state.config.networks[n].id));
    cluster.set_properties(&first, &[("Role", 0)]);
    for route in [set, write] {
        let result = cluster.try_apply(route(&last, "Role", Value::dword(0)));
        assert_eq!(result.map_err(|r| r.code), Err(ERROR_CLUSTER_LAST_INTERNAL_NETWORK));
    }
}

#[test]
fn global_set_depends_on_global_sets_only() {
    let mut cluster = cluster();
    let change = ProviderChange::Remove(Object::Group(SQL));
    cluster.apply(Operation::SetProviders { dependent: Object::Group(WEB), change });
    cluster.set_properties(&FRONT, &[("IsGlobal", 1)]);

    let change = ProviderChange::All("[Back]".to_owned());
    let result = cluster.try_apply(Operation::SetProviders { dependent: FRONT, change });
    let message = result.expect_err("Back is not global").message;
    assert!(message.contains("global group sets only"), "{message}");
}

#[test]
fn affinity_rule_can_take_the_former_name_of_another() {
    let mut cluster = cluster();
    cluster.apply(Operation::create_affinity_rule("Draft".to_owned(), 2));
    cluster.apply(rename(&Object::AffinityRule("Apart".to_owned()), "Retired"));
    cluster.apply(rename(&Object::AffinityRule("Draft".to_owned()), "Apart"));

    let type_of = |name| {
        let rule = cluster.state.find_object(wolfden_api::rpc::Kind::AffinityRule, name);
        cluster.state.hive.dword(&rule.expect("it exists").key(), "RuleType")
    };
    assert_eq!([type_of("Apart"), type_of("Retired")], [Some(2), Some(4)]);
}
