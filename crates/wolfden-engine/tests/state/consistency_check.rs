//! `ClusterState::check` finds each kind of corruption. That it accepts good states is shown by
//! every other test.

use std::sync::Arc;

use clusreg::FileTime;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation, ProviderChange, names};
use wolfden_engine::state::{CachedItem, ClusterState, Inconsistency};

use super::test_cluster::TestCluster;

const GROUP: Guid = Guid(100);
const ADDRESS: Guid = Guid(101);
const APPLICATION: Guid = Guid(102);

fn inconsistency_after(corrupt: impl FnOnce(&mut ClusterState)) -> Inconsistency {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.apply(Operation::CreateGroup { id: GROUP, name: "Web".into(), group_type: None });
    for (id, name) in [(ADDRESS, "Address"), (APPLICATION, "Application")] {
        let (name, type_name) = (name.to_owned(), "Generic Application".to_owned());
        cluster.apply(Operation::CreateResource {
            id,
            group: GROUP.into(),
            name,
            type_name: type_name.into(),
            separate_monitor: false,
        });
    }
    cluster.apply(Operation::AddDependency {
        dependent: APPLICATION.into(),
        provider: ADDRESS.into(),
    });
    let earlier = cluster.state.clone();
    corrupt(&mut cluster.state);
    // The shortcuts that the simulator takes must notice it too.
    assert_eq!(cluster.state.check_since(&earlier, "Data"), cluster.state.check());
    assert!(!cluster.state.eq_since(&earlier, [&earlier, &earlier]));
    cluster.state.check().expect_err("the state is corrupt")
}

fn write_hive(state: &mut ClusterState, batch: &Batch) {
    state.hive.apply(batch, FileTime(1)).expect("a valid batch");
}

#[test]
fn a_resource_and_its_group_must_agree() {
    let expected = Inconsistency::GroupMembership { resource: ADDRESS, group: GROUP };
    assert_eq!(
        inconsistency_after(|state| assert!(
            state.groups.get_mut(&GROUP).unwrap().resources.remove(&ADDRESS)
        )),
        expected
    );
    assert_eq!(inconsistency_after(|state| drop(state.resources.remove(&ADDRESS))), expected);
}

#[test]
fn an_owner_must_be_a_node() {
    let actual =
        inconsistency_after(|state| state.groups.get_mut(&GROUP).unwrap().owner = NodeId(9));
    assert_eq!(
        actual,
        Inconsistency::UnknownNode { object: GROUP, field: "the owner", node: NodeId(9) }
    );
}

#[test]
fn a_provider_must_exist() {
    let actual = inconsistency_after(|state| {
        state.resources.remove(&ADDRESS);
        state.groups.get_mut(&GROUP).unwrap().resources.remove(&ADDRESS);
    });
    assert_eq!(
        actual,
        Inconsistency::UnknownProvider { dependent: APPLICATION, provider: ADDRESS }
    );
}

#[test]
fn objects_and_registry_keys_must_match() {
    let expected = |id: &str| Inconsistency::RegistryKey { folder: "Nodes", id: id.to_owned() };
    assert_eq!(
        inconsistency_after(|state| write_hive(state, &Batch::at("").delete_tree("Nodes\\2"))),
        expected("2")
    );
    assert_eq!(
        inconsistency_after(|state| write_hive(state, &Batch::at("").create_key("Nodes\\3"))),
        expected("3")
    );
}

#[test]
fn typed_configuration_must_equal_the_registry() {
    for (key, name, stale) in [
        (String::new(), "DynamicQuorumEnabled", CachedItem::ClusterConfig),
        ("Nodes\\2".to_owned(), "NodeWeight", CachedItem::NodeConfig(NodeId(2))),
        (format!("Groups\\{GROUP}"), "Priority", CachedItem::GroupConfig(GROUP)),
        (format!("Resources\\{ADDRESS}"), "RestartAction", CachedItem::ResourceConfig(ADDRESS)),
    ] {
        let actual = inconsistency_after(|state| {
            write_hive(state, &Batch::at(key.as_str()).set_value(name, Value::dword(0)))
        });
        assert_eq!(actual, Inconsistency::StaleCache(stale));
    }
}

#[test]
fn a_cache_must_not_change_without_the_registry() {
    let assert_stale = |stale, corrupt: fn(&mut ClusterState)| {
        assert_eq!(inconsistency_after(corrupt), Inconsistency::StaleCache(stale));
    };
    assert_stale(CachedItem::ClusterConfig, |state| Arc::make_mut(&mut state.config).name.clear());
    assert_stale(CachedItem::NodeConfig(NodeId(2)), |state| {
        state.nodes.get_mut(&NodeId(2)).unwrap().config.name.clear()
    });
    assert_stale(CachedItem::TypeConfig(names::fold("IP Address")), |state| {
        let resource_type = state.types.get_mut(&names::fold("IP Address"));
        resource_type.expect("the type exists").config.dll_name.clear()
    });
    assert_stale(CachedItem::ResourceConfig(ADDRESS), |state| {
        state.resources.get_mut(&ADDRESS).expect("the resource exists").spec = None
    });
    assert_stale(CachedItem::GroupConfig(GROUP), |state| {
        Arc::make_mut(&mut state.groups.get_mut(&GROUP).unwrap().config).name.clear()
    });
    assert_stale(CachedItem::ResourceConfig(ADDRESS), |state| {
        Arc::make_mut(&mut state.resources.get_mut(&ADDRESS).unwrap().config).name.clear()
    });
}

#[test]
fn the_name_index_must_equal_a_rebuild() {
    let actual = inconsistency_after(|state| {
        write_hive(
            state,
            &Batch::at(format!("Groups\\{GROUP}")).set_value("Name", Value::sz("Mail")),
        );
        Arc::make_mut(&mut state.groups.get_mut(&GROUP).unwrap().config).name = "Mail".into();
    });
    assert_eq!(actual, Inconsistency::StaleCache(CachedItem::Index));
}

/// Storm 201698 of the kind `administering`: the group was created with an owner that is no node.
#[test]
fn evicted_node_cannot_create_a_group() {
    // The requests of a test cluster come from node 1.
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.fence_node(1);
    cluster.complete_all_calls();
    cluster.apply(Operation::EvictNode { node: NodeId(1).into() });
    let refused = cluster.try_apply(Operation::CreateGroup {
        id: Guid(0x10),
        name: "Web".to_owned(),
        group_type: None,
    });
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(win32::ERROR_CLUSTER_NODE_NOT_MEMBER));
}

#[test]
fn indexes_follow_their_objects_and_survive_a_snapshot() {
    let mut cluster = TestCluster::new(1, &["n1"]);
    let web = cluster.create_online_group(0x10, "Web");
    let provider = Object::Group(cluster.create_group(0x20, "Sql"));
    let depend = |change| Operation::SetProviders { dependent: Object::Group(web), change };
    let single_instance = |bits| {
        let key = Object::Resource(Guid(0x11)).key();
        Operation::Registry {
            batch: Batch::at(key).set_value("Characteristics", Value::dword(bits)),
        }
    };
    let storage = cluster.state.find_group("Available Storage").expect("a core group").id;
    let disk = cluster.create_resource(0x21, storage, "Disk", "Physical Disk");
    cluster.apply(Operation::OnlineResource { resource: disk.into(), options: Default::default() });
    cluster.complete_all_calls();

    for operation in [
        depend(ProviderChange::Add(provider.clone())),
        depend(ProviderChange::Remove(provider.clone())),
        depend(ProviderChange::Add(provider)),
        single_instance(0x40),
        single_instance(0),
        single_instance(0x40),
        Operation::DeleteGroup { group: web.into(), force: true },
        Operation::ShareDisk { resource: disk.into(), volume: None },
        Operation::UnshareDisk { resource: disk.into() },
    ] {
        cluster.apply(operation.clone());
        cluster.complete_all_calls();
        let restored = ClusterState::from_bytes(&cluster.state.to_bytes());
        assert!(restored.as_ref() == Ok(&cluster.state), "{operation:?}");
    }
}
