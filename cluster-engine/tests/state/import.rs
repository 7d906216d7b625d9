//! Importing `.reg` text: a backup brings back what was deleted, another cluster's export comes as a copy, and nothing
//! that is imported changes which cluster this is, or its votes.

use clusreg::{Batch, Value, reg_text};
use cluster_engine::quorum::{HYBRID_SIZE, Witness};
use cluster_engine::state::{Answer, ClusterState, Command, Fate, Imported, Object, ResourceState};
use cluster_engine::{Guid, NodeId, Refusal, code};
use proptest::prelude::*;

use crate::state::clusters::{Cluster, NOON};
use cluster_engine::call::Status;

const TEXT: &str = "Windows Registry Editor Version 5.00\r\n\r\n";

fn export(cluster: &Cluster) -> String {
    reg_text::export(&cluster.state.hive, "")
}

fn import(cluster: &mut Cluster, text: &str, exact: bool) -> Result<Imported, Refusal> {
    let text = reg_text::import(text).expect("good text");
    let tried = cluster.state.try_import(&text, exact);
    let answer = cluster.ask(Command::Import { text, exact }).map(|answer| match answer {
        Answer::Imported(imported) => imported,
        other => panic!("{other:?}"),
    });
    assert_eq!(tried, answer, "a trial says what happens");
    answer
}

/// The report without what was left out.
fn done(imported: &Imported) -> Vec<(Fate, &str)> {
    imported.rows.iter().filter(|row| row.fate != Fate::LeftOut).map(|row| (row.fate, row.what.as_str())).collect()
}

/// Calls to resources that are out return well.
fn obey(cluster: &mut Cluster) {
    let called = |state: &ClusterState| {
        state.resources.values().find(|r| r.state.has_call()).map(|called| (called.id, called.generation))
    };
    while let Some((resource, generation)) = called(&cluster.state) {
        let status = match cluster.state.resources[&resource].state {
            ResourceState::OnlineCallIssued => Status::Online,
            ResourceState::OfflineCallIssued => Status::Offline,
            _ => Status::Terminated,
        };
        cluster.must(Command::Report { resource, generation, status });
    }
}

/// Three groups, one of them online: two resources, one that depends on the other, with private properties and owners.
fn shop(number: u128, nodes: &[&str]) -> Cluster {
    let mut cluster = Cluster::new(number, nodes);
    let web = cluster.group(0x10, "Web");
    let ip = cluster.resource(0x11, web, "Web IP", "IP Address");
    let site = cluster.resource(0x12, web, "Web Site", "Generic Application");
    cluster.must(Command::AddDependency { dependent: site, provider: ip });
    cluster.must(Command::SetPreferredOwners { group: web, nodes: vec![NodeId(2), NodeId(1)] });
    cluster.must(Command::RemovePossibleOwner { resource: site, node: NodeId(3) });
    let priority = vec![("Priority".to_owned(), Some(Value::dword(3_000)))];
    cluster.must(Command::SetProperties { object: Object::Group(web), values: priority });
    let parameters = Batch::at("")
        .create_key(format!("Resources\\{ip}\\Parameters"))
        .set_value("Address", Value::sz("127.0.0.9"))
        .create_key(format!("Checkpoints\\{site}\\00000001"))
        .set_value("Key", Value::sz("Software\\Site"))
        .create_key("Shop")
        .set_value("Site", Value::sz(&format!("it is {site}")));
    cluster.must(Command::Registry { batch: parameters });
    cluster.group(0x20, "Mail");
    cluster.group(0x30, "Files");
    cluster.must(Command::OnlineGroup { group: web, node: None });
    obey(&mut cluster);
    cluster
}

#[test]
fn a_backup_brings_back_what_was_deleted_and_stops_nothing() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let (backup, before) = (export(&cluster), cluster.state.clone());
    assert_eq!(import(&mut cluster, &backup, false), Ok(Imported::default()), "nothing differs");

    cluster.must(Command::DeleteGroup { group: Guid(0x10), force: true });
    obey(&mut cluster);
    cluster.must(Command::DeleteGroup { group: Guid(0x20), force: false });
    cluster.must(Command::DeleteType { name: "Physical Disk".to_owned() });
    assert!(cluster.state.resources.is_empty() && cluster.state.groups.len() == 3);

    let imported = import(&mut cluster, &backup, false).expect("one's own backup");
    let expected =
        ["resource type 'Physical Disk'", "group 'Web'", "group 'Mail'", "resource 'Web IP'", "resource 'Web Site'"];
    assert_eq!(done(&imported), expected.map(|what| (Fate::Created, what)), "{imported:?}");
    obey(&mut cluster);
    for (id, resource) in &before.resources {
        let now = &cluster.state.resources[id];
        assert_eq!((&now.config, now.state, now.group), (&resource.config, ResourceState::Online, resource.group));
    }
    for (id, group) in &before.groups {
        assert_eq!(cluster.state.groups[id].config, group.config);
    }
    assert_eq!(cluster.state.groups[&Guid(0x10)].owner, NodeId(2), "where it is to be first");
    assert_eq!(cluster.state.types, before.types);
    assert_eq!(export(&cluster), backup, "the registry is as it was");

    // Again, while everything runs: nothing to do, and nothing happens.
    let generations = |state: &ClusterState| state.resources.values().map(|r| r.generation).collect::<Vec<_>>();
    let before = generations(&cluster.state);
    assert_eq!(import(&mut cluster, &backup, false), Ok(Imported::default()));
    assert_eq!(generations(&cluster.state), before);
}

#[test]
fn an_older_state_of_the_registry_can_be_restored_exactly() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let backup = export(&cluster);
    let later = Batch::at("")
        .create_key(format!("Resources\\{}\\Parameters", Guid(0x11)))
        .set_value("Address", Value::sz("127.0.0.10"))
        .set_value("Later", Value::dword(1))
        .create_key("Shop\\Later")
        .create_key("Own")
        .set_value("Kept", Value::dword(1));
    cluster.must(Command::Registry { batch: later });
    let changed = vec![("Description".to_owned(), Some(Value::sz("later"))), ("Priority".to_owned(), None)];
    cluster.must(Command::SetProperties { object: Object::Group(Guid(0x10)), values: changed });
    cluster.must(Command::RenameGroup { group: Guid(0x30), name: "Archive".to_owned() });
    cluster.must(Command::RemoveDependency { dependent: Guid(0x12), provider: Guid(0x11) });
    cluster.group(0x40, "New");

    let imported = import(&mut cluster, &backup, true).expect("a backup");
    assert_eq!(imported.created, 0, "{imported:?}");
    cluster.must(Command::DeleteGroup { group: Guid(0x40), force: false });
    cluster.must(Command::Registry { batch: Batch::at("").delete_tree("Own") });
    assert_eq!(export(&cluster), backup, "but for the new group, which stays, and keys that the text does not know");
    assert_eq!(cluster.state.resources[&Guid(0x12)].config.dependencies.providers().collect::<Vec<_>>(), [Guid(0x11)]);
}

#[test]
fn the_export_of_another_cluster_comes_as_a_copy() {
    let there = shop(1, &["n1", "n2", "n3"]);
    let mut here = Cluster::new(2, &["n2", "n1"]);
    let own = here.group(0x99, "mail");
    let before = here.state.clone();
    let imported = import(&mut here, &export(&there), false).expect("another cluster's export");
    let created: Vec<&str> = done(&imported).into_iter().map(|(_, what)| what).collect();
    assert_eq!(created, ["group 'Web'", "group 'Files'", "resource 'Web IP'", "resource 'Web Site'", "key 'Shop'"]);
    let left = |what: &str| imported.rows.iter().any(|row| row.fate == Fate::LeftOut && row.what == what);
    assert!(left("group 'Cluster Group'") && left("node 'n3'") && left("the cluster"), "{imported:?}");

    assert_same_cluster(&before, &here.state);
    assert!(here.state.find_group("Mail").is_some_and(|group| group.id == own), "a group of the same name is that one");
    let web = &here.state.groups[&Guid(0x10)];
    assert_eq!(web.config.preferred, [NodeId(1), NodeId(2)], "n2 is node 1 here");
    assert_eq!((web.owner, web.config.priority), (NodeId(1), 3_000));
    let site = &here.state.resources[&Guid(0x12)];
    assert_eq!(site.config.possible, Some(vec![NodeId(2), NodeId(1)]));
    assert_eq!(
        here.state.hive.sz(&format!("Resources\\{}\\Parameters", Guid(0x11)), "Address").as_deref(),
        Some("127.0.0.9")
    );
    obey(&mut here);
    assert!(here.state.resources.values().all(|r| r.state == ResourceState::Online), "what ran there runs here");
    // A second time nothing is left to do.
    let again = import(&mut here, &export(&there), false).expect("the same text");
    assert_eq!((again.created, again.changed), (0, 0), "{again:?}");
}

#[test]
fn ids_are_translated_wherever_they_stand() {
    let there = shop(1, &["n1", "n2", "n3"]);
    let mut here = Cluster::new(2, &["n1", "n2", "n3"]);
    // The same names with other ids.
    let web = here.group(0x70, "web");
    let site = here.resource(0x71, web, "web site", "Generic Application");
    import(&mut here, &export(&there), false).expect("another cluster's export");
    assert_eq!(here.state.hive.sz("Shop", "Site"), Some(format!("it is {site}")));
    assert!(here.state.hive.key(&format!("Checkpoints\\{site}\\00000001")).is_some());
    assert!(
        here.state.resources[&site].config.dependencies.names(Guid(0x11)),
        "the address came into the group that is here"
    );
    assert_eq!(here.state.resources[&Guid(0x11)].group, web);
}

#[test]
fn an_exact_import_of_one_key_says_nothing_of_those_above_it() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let own = Batch::at(format!("Groups\\{}", Guid(0x10))).create_key("Own").set_value("x", Value::dword(1));
    cluster.must(Command::Registry { batch: own });
    let before = cluster.state.groups.clone();
    let text = format!("{TEXT}[HKEY_LOCAL_MACHINE\\Cluster\\Groups\\{}\\Own]\r\n\"y\"=dword:2\r\n", Guid(0x10));
    let imported = import(&mut cluster, &text, true).expect("a write");
    assert_eq!((imported.created, imported.changed, imported.left), (0, 1, 0), "{imported:?}");
    assert_eq!(cluster.state.groups, before);
    let own = cluster.state.hive.key(&format!("Groups\\{}\\Own", Guid(0x10))).expect("there");
    assert_eq!(own.values().map(|(name, _)| name).collect::<Vec<_>>(), ["y"]);
}

/// Says of a cluster what no import may change.
fn assert_same_cluster(before: &ClusterState, after: &ClusterState) {
    let nodes = |state: &ClusterState| {
        let own = |n: &cluster_engine::state::Node| {
            let values = ["NodeName", "Address", "NodeWeight"]
                .map(|v| state.hive.value(&format!("Nodes\\{}", n.id), v).cloned());
            (n.id, n.config.clone(), n.voter, n.incarnation, n.state, n.paused, values)
        };
        state.nodes.values().map(own).collect::<Vec<_>>()
    };
    assert_eq!(nodes(before), nodes(after));
    assert_eq!(before.quorum, after.quorum);
    assert_eq!(before.votes(), after.votes());
    assert_eq!(before.next_voter, after.next_voter);
    let own = |state: &ClusterState| (state.config.name.clone(), state.config.id, state.config.detection());
    assert_eq!(own(before), own(after));
    let witness = |state: &ClusterState| {
        let resource = state.quorum_resource();
        let parameters = resource.map(|r| reg_text::export(&state.hive, &format!("Resources\\{}", r.id)));
        (resource.map(|r| (r.config.clone(), r.state)), parameters, reg_text::export(&state.hive, "Quorum"))
    };
    assert_eq!(witness(before), witness(after));
}

/// A cluster with a disk that votes.
fn with_witness() -> Cluster {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let disk = cluster.resource(0x31, Guid(0x30), "Disk", "Physical Disk");
    let parameters =
        Batch::at(format!("Resources\\{disk}")).create_key("Parameters").set_value("DiskPath", Value::sz("/x"));
    cluster.must(Command::Registry { batch: parameters });
    cluster.must(Command::OnlineResource { resource: disk });
    obey(&mut cluster);
    let path = String::new();
    cluster.must(Command::SetQuorum { resource: Some(disk), kind: Witness::Disk, size: HYBRID_SIZE, path });
    cluster
}

#[test]
fn a_group_cannot_be_deleted_with_the_quorum_resource_in_it() {
    let mut cluster = with_witness();
    let refusal = cluster.ask(Command::DeleteGroup { group: Guid(0x30), force: true }).expect_err("a refusal");
    assert_eq!(refusal.code, code::ERROR_QUORUM_RESOURCE, "as for deleting the resource itself");
    assert!(!cluster.state.groups[&Guid(0x30)].deleting);
}

#[test]
fn a_group_that_is_being_deleted_takes_no_resource_and_gives_no_witness() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let (group, disk, application) = (Guid(0x30), Guid(0x31), Guid(0x32));
    cluster.resource(disk.0, group, "Disk", "Physical Disk");
    cluster.resource(application.0, Guid(0x10), "Spare", "Generic Application");
    cluster.must(Command::OnlineResource { resource: disk });
    obey(&mut cluster);
    assert_eq!(cluster.must(Command::DeleteGroup { group, force: true }), Answer::Pending);
    let refusal = cluster.ask(Command::ChangeResourceGroup { resource: application, group }).expect_err("a refusal");
    assert_eq!(refusal.code, code::ERROR_RESOURCE_NOT_AVAILABLE);
    let witness =
        Command::SetQuorum { resource: Some(disk), kind: Witness::Disk, size: HYBRID_SIZE, path: String::new() };
    assert!(cluster.ask(witness).is_err());
    obey(&mut cluster);
    assert!(!cluster.state.groups.contains_key(&group) && cluster.state.resources.contains_key(&application));
}

#[test]
fn an_object_key_cannot_be_created_without_its_object() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let before = cluster.state.hive.clone();
    let unknown = format!("Resources\\{}\\Parameters", Guid(0x99));
    for path in ["Groups\\1", "nodes\\9", "ResourceTypes\\None", &unknown] {
        let refusal = cluster.ask(Command::Registry { batch: Batch::at("").create_key(path) }).expect_err(path);
        assert_eq!(refusal.code, code::ERROR_ACCESS_DENIED, "{refusal}");
    }
    let text = format!("{TEXT}[HKEY_LOCAL_MACHINE\\Cluster\\Groups\\1]\r\n");
    let imported = import(&mut cluster, &text, false).expect("the rest of a text is imported");
    assert_eq!((imported.created, imported.changed, imported.left), (0, 0, 1), "{imported:?}");
    assert_eq!(cluster.state.hive, before);
}

#[test]
fn what_cannot_be_is_refused_as_a_whole_and_changes_nothing() {
    let mut cluster = shop(1, &["n1", "n2", "n3"]);
    let (web, ip, site) = (Guid(0x10), Guid(0x11), Guid(0x12));
    let root = "HKEY_LOCAL_MACHINE\\Cluster";
    let check = |cluster: &mut Cluster, text: String, expected: u32| {
        let before = cluster.state.hive.clone();
        let refusal = import(cluster, &format!("{TEXT}[{root}\\Before]\r\n{text}"), false).expect_err("a refusal");
        assert_eq!(refusal.code, expected, "{refusal}");
        assert_eq!(cluster.state.hive, before);
    };
    check(&mut cluster, format!("[-{root}\\Groups\\{web}]"), code::ERROR_ACCESS_DENIED);
    check(&mut cluster, format!("[-{root}\\Nodes]"), code::ERROR_ACCESS_DENIED);
    let circle = format!("[{root}\\Resources\\{ip}]\r\n\"DependencyExpression\"=\"([{site}])\"");
    check(&mut cluster, circle, code::ERROR_CIRCULAR_DEPENDENCY);
    cluster.must(Command::OnlineGroup { group: web, node: None });
    obey(&mut cluster);
    cluster.must(Command::DeleteGroup { group: web, force: true });
    check(&mut cluster, format!("[{root}\\Groups\\{web}]\r\n\"Name\"=\"Web\""), code::ERROR_RESOURCE_NOT_AVAILABLE);
}

#[test]
fn a_text_about_one_key_is_an_ordinary_write() {
    let mut cluster = with_witness();
    let before = cluster.state.clone();
    let root = "HKEY_LOCAL_MACHINE\\Cluster";
    let text = format!(
        "{TEXT}[{root}\\Own\\Key]\r\n@=\"x\"\r\n\"n\"=dword:5\r\n[{root}\\Groups\\{}]\r\n\"Priority\"=dword:{:x}\r\n\"Description\"=\"the shop\"\r\n",
        Guid(0x10),
        1_000
    );
    let imported = import(&mut cluster, &text, false).expect("a write");
    let rows: Vec<String> =
        imported.rows.iter().map(|row| format!("{} {}: {}", row.fate.word(), row.what, row.detail)).collect();
    assert_eq!(
        rows,
        [
            "Changed group 'Web': Description: not set -> the shop; Priority: 3000 -> 1000",
            "Created key 'Own': Key\\: not set -> x; Key\\n: not set -> 5",
        ]
    );
    assert_eq!(cluster.state.groups[&Guid(0x10)].config.priority, 1_000);
    let text = format!(
        "{TEXT}[{root}\\Own\\Key]\r\n\"n\"=-\r\n[-{root}\\Shop]\r\n[-{root}\\Quorum]\r\n[-{root}\\Nothing]\r\n"
    );
    let imported = import(&mut cluster, &text, false).expect("a write");
    assert_eq!((imported.created, imported.changed, imported.left), (0, 2, 1), "{imported:?}");
    assert!(cluster.state.hive.key("Shop").is_none() && cluster.state.hive.key("Quorum").is_some());
    assert_same_cluster(&before, &cluster.state);
}

#[test]
fn one_id_for_two_objects_is_refused() {
    let mut cluster = with_witness();
    let before = cluster.state.hive.clone();
    let group = Guid(0x10);
    let text = format!("{}[HKEY_LOCAL_MACHINE\\Cluster\\Networks\\{group}]\r\n", export(&shop(2, &["n3", "n1", "x"])));
    let refusal = import(&mut cluster, &text, false).expect_err("the id is that of a group too");
    assert!(refusal.message.contains("below both Groups and Networks"), "{refusal:?}");
    assert_eq!(cluster.state.hive, before);
}

/// Lines of a text that somebody has edited, or that was made to do harm.
fn lines() -> impl Strategy<Value = Vec<String>> {
    let ids = [0x10, 0x11, 0x12, 0x20, 0x30, 0x31, 0x99, (1 << 64) + 1, (1 << 64) + 2, (2 << 64) + 1];
    let ids = prop::sample::select(ids.map(|id| Guid(id).to_string()).to_vec());
    let tops =
        ["Groups", "Resources", "Nodes", "Quorum", "Networks", "NetworkInterfaces", "GroupSets", "ResourceTypes", "x"];
    let key = (prop::sample::select(tops.to_vec()), prop_oneof![ids.clone(), "[1-4]", Just("Parameters".to_owned())]);
    let key = prop_oneof![
        Just(String::new()),
        prop::sample::select(tops.to_vec()).prop_map(|top| format!("\\{top}")),
        key.clone().prop_map(|(top, id)| format!("\\{top}\\{id}")),
        key.prop_map(|(top, id)| format!("\\{top}\\{id}\\Parameters")),
    ];
    let names = [
        "Name",
        "NodeName",
        "Address",
        "NodeWeight",
        "ClusterInstanceID",
        "ClusterName",
        "DynamicQuorum",
        "Type",
        "GroupType",
        "Contains",
        "PossibleOwners",
        "PreferredOwners",
        "DependencyExpression",
        "PersistentState",
        "Resource",
        "DiskPath",
        "SameSubnetDelay",
        "LowerQuorumPriorityNodeID",
        "DllName",
        "Paused",
        "Characteristics",
        "SeparateMonitor",
    ];
    let data = prop_oneof![
        (0u32..6).prop_map(|n| format!("dword:{n}")),
        ids.clone().prop_map(|id| format!("\"{id}\"")),
        ids.prop_map(|id| format!("\"([{id}])\"")),
        "[a-zÄ.]{0,3}".prop_map(|text| format!("\"{text}\"")),
        (1u8..0x40).prop_map(|n| format!("hex(7):3{:x},00,00,00,00,00", n % 10)),
        Just("-".to_owned()),
    ];
    let line = prop_oneof![
        3 => key.clone().prop_map(|key| format!("[HKEY_LOCAL_MACHINE\\Cluster{key}]")),
        1 => key.prop_map(|key| format!("[-HKEY_LOCAL_MACHINE\\Cluster{key}]")),
        6 => (prop::sample::select(names.to_vec()), data).prop_map(|(name, data)| format!("\"{name}\"={data}")),
    ];
    prop::collection::vec(line, 0..24)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]
    #[test]
    fn no_text_changes_which_cluster_this_is(lines in lines(), from_export in any::<bool>(), exact in any::<bool>()) {
        let mut cluster = with_witness();
        let before = cluster.state.clone();
        let start = if from_export { export(&shop(2, &["n3", "n1", "x"])) } else { TEXT.to_owned() };
        let text = format!("{start}[HKEY_LOCAL_MACHINE\\Cluster]\r\n{}\r\n", lines.join("\r\n"));
        let Ok(text) = reg_text::import(&text) else { return Ok(()) };
        let is_done = cluster.ask(Command::Import { text, exact }).is_ok();
        assert_same_cluster(&before, &cluster.state);
        if !is_done {
            prop_assert_eq!(&cluster.state.hive, &before.hive);
        }
        // Whatever is in the registry now, the cluster goes on: groups come and go, nodes start, the quorum is chosen anew.
        obey(&mut cluster);
        for group in cluster.state.groups.keys().copied().collect::<Vec<_>>() {
            let _ = cluster.ask(Command::OnlineGroup { group, node: None });
            obey(&mut cluster);
            let _ = cluster.ask(Command::DeleteGroup { group, force: true });
            obey(&mut cluster);
        }
        cluster.must(Command::NodeLeft { node: NodeId(3), incarnation: 7 });
        cluster.must(Command::SetQuorum { resource: None, kind: Witness::Disk, size: 0, path: String::new() });
        cluster.must(Command::EvictNode { node: NodeId(3) });
        cluster.must(Command::AddNode { name: "n4".to_owned(), address: "127.0.0.1:4".to_owned() });
        prop_assert!(cluster.now >= NOON);
    }
}
