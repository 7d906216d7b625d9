//! What an import does with each value and each object in the text, and what it reports.

use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, DEVICE_SIGNATURE, Value};
use wolfden_api::{Guid, NodeId, Operation, Witness};
use wolfden_engine::Component;
use wolfden_engine::quorum::HYBRID_SIZE;
use wolfden_engine::state::{CommandOutput, ImportReport, NodeCommand};

use crate::state::test_cluster::TestCluster;

const WEB: Object = Object::Group(Guid(0x10));
const APP: Object = Object::Resource(Guid(0x11));
const ADDRESS: Object = Object::Resource(Guid(0x12));
const SQL: Object = Object::Group(Guid(0x20));
const SQL_APP: Object = Object::Resource(Guid(0x21));
const WITNESS: Object = Object::Resource(Guid(0x22));
const FRONT: Object = Object::GroupSet(Guid(0x30));

// The cluster has none of these. Their ids come first, so an import reads them first.
const GROUP: Object = Object::Group(Guid(1));
const RESOURCE: Object = Object::Resource(Guid(2));
const SET: Object = Object::GroupSet(Guid(3));

/// Two nodes, the groups Web and Sql, a disk witness in Sql, the set Front and the rule Apart.
fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    let web = cluster.create_online_group(0x10, "Web");
    cluster.create_resource(0x12, web, "Address", "IP Address");
    let sql = cluster.create_online_group(0x20, "Sql");
    let disk = cluster.create_resource(0x22, sql, "Witness", "Physical Disk");
    cluster.apply(Operation::OnlineResource { resource: disk.into(), options: Default::default() });
    cluster.complete_all_calls();
    let (resource, kind) = (Some(disk.into()), Some(Witness::Disk));
    cluster.apply(Operation::SetQuorum { resource, kind, size: HYBRID_SIZE, path: String::new() });
    cluster.apply(Operation::CreateSet { set: FRONT, name: "Front".into(), settings: Vec::new() });
    cluster.apply(Operation::create_affinity_rule("Apart".into(), 4));
    cluster
}

/// The part of a text that sets one value.
fn value(key: &str, name: &str, value: Value) -> Batch {
    Batch::at("").create_key(key).set_value(name, value)
}

fn named(object: &Object, name: &str) -> Batch {
    value(&object.key(), "Name", Value::sz(name))
}

fn ids(objects: &[Object]) -> Value {
    Value::multi_sz(objects.iter().map(Object::id))
}

/// The part that marks a text as another cluster's. It is always reported as skipped.
fn foreign() -> Batch {
    value("", "ClusterInstanceID", Value::sz(&Guid(9).to_string()))
}

fn import(cluster: &mut TestCluster, parts: &[Batch], exact: bool) -> ImportReport {
    let mut text = Batch::at("");
    text.commands.extend(parts.iter().flat_map(|part| part.commands.clone()));
    match cluster.apply(Operation::Import { text, exact }) {
        CommandOutput::Imported(report) => report,
        other => panic!("{other:?}"),
    }
}

/// Asserts the outcome and the item of each row, and then undoes the import.
#[track_caller]
fn check_rows(cluster: &mut TestCluster, parts: &[Batch], expected: &str) {
    let before = cluster.state.clone();
    let rows = import(cluster, parts, false).rows;
    let items: Vec<_> = rows.iter().map(|r| format!("{} {}", r.outcome.as_str(), r.item)).collect();
    assert_eq!(items.join(", "), expected, "{rows:?}");
    cluster.state = before;
}

enum Fate {
    Written,
    /// Written without its last list item, and with this many rows about skipped items.
    Shortened(usize),
    /// Neither written nor reported.
    Ignored,
    Skipped,
}

#[test]
fn each_value_is_written_ignored_or_skipped() {
    use Fate::{Ignored, Shortened, Skipped, Written};
    let mut cluster = cluster();
    let before = cluster.state.clone();
    let network = Object::Network(before.config.networks[0].id).key();
    let (web, app, front) = (WEB.key(), APP.key(), FRONT.key());
    let (text, number) = (Value::sz, Value::dword);

    for (key, name, imported, fate) in [
        ("", "Description", text("x"), Written),
        ("", "Custom", text("x"), Written),
        ("", "ClusterName", text("OTHER"), Skipped),
        ("", "DynamicQuorumEnabled", number(0), Skipped),
        ("", "SameSubnetThreshold", number(30), Skipped),
        ("", "CrossSubnetThreshold", number(30), Skipped),
        ("ReadOnlyTokens", "viewer", text("x"), Skipped),
        ("Secret", "Next", text("x"), Skipped),
        ("Nodes\\2", "Description", text("x"), Written),
        ("Nodes\\2", "NodeWeight", number(0), Skipped),
        ("Nodes\\2", "BuildNumber", number(1), Skipped),
        ("Nodes\\9", "Description", text("x"), Skipped),
        ("Groups", "Custom", text("x"), Written),
        (&web, "Contains", ids(&[APP]), Ignored),
        (&web, "StatusInformation", Value::qword(1), Ignored),
        (&web, "PersistentState", number(0), Skipped),
        (&WEB.parameters_key(), "PersistentState", number(0), Written),
        (&web, "Priority", text("x"), Skipped),
        (&web, "DefaultOwner", number(2), Written),
        (&web, "DefaultOwner", number(u32::MAX), Written),
        (&web, "DefaultOwner", number(9), Skipped),
        (&web, "PreferredOwners", Value::multi_sz(["2", "1"]), Written),
        (&web, "PreferredOwners", Value::multi_sz(["2", "9"]), Shortened(1)),
        (&web, "PreferredOwners", Value::multi_sz(["2", "2"]), Shortened(0)),
        (&web, "ProviderGroups", ids(&[SQL, FRONT, GROUP]), Shortened(0)),
        (&app, "Description", text("x"), Written),
        (&app, "Type", text("generic application"), Ignored),
        (&app, "DependencyExpression", text(" "), Ignored),
        (&app, "DependsOn", ids(&[]), Ignored),
        (&app, DEVICE_SIGNATURE, text("x"), Ignored),
        (&app, "Characteristics", number(2), Ignored),
        (&app, "PersistentState", number(0), Skipped),
        (&ADDRESS.parameters_key(), "Address", number(1), Skipped),
        (&WITNESS.key(), "Description", text("x"), Skipped),
        (&WITNESS.parameters_key(), "DiskPath", text("x"), Skipped),
        ("ResourceTypes\\IP Address", "Description", text("x"), Written),
        ("ResourceTypes\\IP Address", "DllName", text("x"), Skipped),
        (&network, "Name", text("Lan"), Written),
        (&network, "Address", text("10.0.0.0"), Ignored),
        (&network, "Role", number(9), Skipped),
        (&network, "AdminExtensions", ids(&[GROUP]), Skipped),
        (&front, "Groups", ids(&[WEB, GROUP]), Shortened(0)),
        (&front, "ProviderGroups", ids(&[SQL, GROUP]), Shortened(0)),
        (&front, "Custom", ids(&[GROUP]), Written),
        ("AffinityRules\\Apart", "Groups", ids(&[WEB, GROUP]), Shortened(0)),
        ("Custom\\Key", "Groups", ids(&[GROUP]), Written),
    ] {
        cluster.state = before.clone();
        let report = import(&mut cluster, &[value(key, name, imported.clone())], false);
        let expected = match fate {
            Written => (Some(imported), 1, 0),
            Shortened(skipped) => {
                let mut list = imported.as_multi_sz().expect("only lists are shortened");
                list.pop();
                (Some(Value::multi_sz(list)), 1, skipped)
            }
            Ignored => (before.hive.value(key, name).cloned(), 0, 0),
            Skipped => (before.hive.value(key, name).cloned(), 0, 1),
        };
        let stored = cluster.state.hive.value(key, name).cloned();
        let actual = (stored, report.created + report.changed, report.skipped);
        assert_eq!(actual, expected, "{key} {name}: {report:?}");
    }
}

#[test]
fn another_cluster_cannot_supply_unknown_settings_or_its_own_core_objects() {
    let mut cluster = cluster();
    let mut check = |parts: &[Batch], expected| check_rows(&mut cluster, parts, expected);
    let described = |key| value(key, "Description", Value::sz("x"));
    check(&[foreign(), described("")], "Changed the cluster, LeftOut the cluster");
    check(
        &[foreign().set_value("Custom", Value::sz("x"))],
        "LeftOut the cluster, LeftOut the cluster",
    );
    check(&[foreign(), described("Nodes\\2")], "LeftOut the cluster, LeftOut node '2'");

    let disk = named(&RESOURCE, "Disk").set_value("Type", Value::sz("Physical Disk"));
    let core = named(&GROUP, "Core").set_value("GroupType", Value::dword(1));
    let core = core.set_value("Contains", ids(&[RESOURCE]));
    check(&[foreign(), core, disk.clone()], "LeftOut group 'Core', LeftOut the cluster");

    let group = value(&WEB.key(), "Contains", ids(&[RESOURCE]));
    let parts = [group, disk, value("Quorum", "Resource", Value::sz(&RESOURCE.id())), foreign()];
    check(&parts[..3], "Created resource 'Disk', LeftOut key 'Quorum'");
    check(&parts, "LeftOut resource 'Disk', LeftOut the cluster, LeftOut key 'Quorum'");
}

#[test]
fn a_group_or_resource_is_matched_once_and_renamed_only_by_id() {
    let mut cluster = cluster();
    let mut check = |parts: &[Batch], expected: &str| check_rows(&mut cluster, parts, expected);
    check(&[named(&GROUP, "WEB"), named(&RESOURCE, "WEB APP")], "");
    check(&[named(&GROUP, "Spare").set_value("GroupType", Value::dword(2))], "");
    check(&[named(&APP, "Site")], "Changed resource 'Web app'");
    let checkpoints = value(&format!("Checkpoints\\{}", APP.id()), "Note", Value::sz("x"));
    check(&[checkpoints], "Created checkpoints of resource 'Web app'");
    check(&[named(&WITNESS, "Disk")], "LeftOut resource 'Witness'");

    check(&[named(&GROUP, "WEB"), named(&WEB, "Web")], "LeftOut group 'WEB'");
    check(&[named(&GROUP, "WEB"), named(&Object::Group(Guid(4)), "web")], "LeftOut group 'web'");
    check(&[named(&RESOURCE, "WEB APP"), named(&APP, "Web app")], "LeftOut resource 'WEB APP'");

    check(&[Batch::at("").create_key(GROUP.key())], &format!("LeftOut key '{}'", GROUP.key()));
    check(&[named(&RESOURCE, "Without a group")], "LeftOut resource 'Without a group'");
    check(&[value(&APP.key(), "Type", Value::sz("IP Address"))], "LeftOut resource 'Web app'");
    let moved = [value(&SQL.key(), "Contains", ids(&[APP])), named(&APP, "Web app")];
    check(&moved, "LeftOut resource 'Web app'");
}

#[test]
fn sets_rules_and_networks_are_matched_within_their_kind() {
    let mut cluster = cluster();
    let lan = named(&Object::Network(Guid(4)), "Lan");
    let wan = named(&Object::Network(Guid(5)), "Wan");
    let rule = |name| {
        named(&Object::AffinityRule(Guid(6).to_string()), name)
            .set_value("RuleType", Value::dword(2))
    };

    let mut check = |parts: &[Batch], expected| check_rows(&mut cluster, parts, expected);
    check(&[named(&SET, "Apart")], "Created group set 'Apart'");
    check(&[rule("Apart")], "Changed affinity rule 'Apart'");
    check(&[rule("Together")], "Created affinity rule 'Together'");
    let replaced = [named(&SET, "Front"), named(&FRONT, "Old")];
    check(&replaced, "Created group set 'Front', Changed group set 'Old'");

    // Networks with different names match only if each side has exactly one.
    check(std::slice::from_ref(&lan), "Changed network 'Lan'");
    check(&[lan.clone(), wan], "Created network 'Lan', Created network 'Wan'");
    let addresses = vec!["10.1.0.1/16".to_owned(), "10.2.0.1/16".to_owned()];
    cluster.apply(NodeCommand::SetInterfaces { node: NodeId(1), addresses });
    check_rows(&mut cluster, &[lan], "Created network 'Lan'");
}

#[test]
fn impossible_dependencies_are_skipped() {
    let mut cluster = cluster();
    for (dependent, provider, expected) in [
        (APP, ADDRESS.id(), "Changed resource 'Web app'"),
        (APP, "not an id".to_owned(), "LeftOut resource 'Web app'"),
        (APP, APP.id(), "LeftOut resource 'Web app'"),
        (APP, SQL_APP.id(), "LeftOut resource 'Web app'"),
        (SQL_APP, WITNESS.id(), "LeftOut resource 'Sql app'"),
        (WITNESS, SQL_APP.id(), "LeftOut resource 'Witness'"),
    ] {
        let text = value(&dependent.key(), "DependsOn", Value::multi_sz([provider]));
        check_rows(&mut cluster, &[text], expected);
    }
}

#[test]
fn new_objects_keep_their_values_with_translated_ids() {
    let mut cluster = cluster();
    let key = RESOURCE.key();
    let parts = [
        named(&GROUP, "Web").set_value("Contains", ids(&[RESOURCE])),
        named(&RESOURCE, "New").set_value("Type", Value::sz("Generic Application")),
        value(&key, "PersistentState", Value::dword(1)),
        value(&key, "Characteristics", Value::dword(2)),
        value(&key, "Custom", ids(&[GROUP, SQL])),
        named(&SET, "Back"),
        value(&FRONT.key(), "ProviderGroups", ids(&[SET])),
    ];
    let report = import(&mut cluster, &parts, false);
    assert_eq!(report.skipped, 0, "{report:?}");

    let hive = &cluster.state.hive;
    assert_eq!(hive.dword(&key, "PersistentState"), Some(1));
    assert_eq!(hive.dword(&key, "Characteristics"), Some(2));
    assert_eq!(hive.value(&key, "Custom"), Some(&ids(&[WEB, SQL])));
    assert_eq!(hive.value(&FRONT.key(), "ProviderGroups"), Some(&ids(&[SET])));
}

#[test]
fn a_value_is_deleted_unless_the_text_sets_it_again() {
    let mut cluster = cluster();
    for (key, row) in [("", "Changed the cluster"), ("Custom", "Changed key 'Custom'")] {
        let set = value(key, "Note", Value::sz("x"));
        let delete = [Batch::at("").create_key(key).delete_value("Note")];
        import(&mut cluster, std::slice::from_ref(&set), false);
        check_rows(&mut cluster, &[delete[0].clone(), set], "");
        check_rows(&mut cluster, &delete, row);
        import(&mut cluster, &delete, false);
        assert_eq!(cluster.state.hive.value(key, "Note"), None);
    }
}

#[test]
fn only_an_exact_import_deletes_what_a_key_lacks() {
    let mut cluster = cluster();
    let surplus = [
        value("", "Note", Value::sz("x")),
        value(&APP.key(), "DependsOn", ids(&[ADDRESS])),
        Batch::at("").create_key("Custom\\Empty"),
    ];
    let report = import(&mut cluster, &surplus, false);
    assert_eq!((report.created, report.changed), (1, 2), "{report:?}");

    assert!(cluster.state.hive.has_key("Custom\\Empty"));

    // The import is logged only if it changes something.
    let keys =
        ["", &APP.key(), &APP.parameters_key(), "Custom"].map(|key| Batch::at("").create_key(key));
    for (exact, changed) in [(false, 0), (true, 3)] {
        cluster.notices.clear();
        let report = import(&mut cluster, &keys, exact);
        assert_eq!(report.changed, changed, "{report:?}");
        assert_eq!(cluster.notices.iter().any(|notice| notice.component == Component::Dm), exact);

        let state = &cluster.state;
        let remaining = [
            state.hive.value("", "Note").is_some(),
            state.hive.has_key("Custom\\Empty"),
            state.resources[&Guid(0x11)].config.dependencies.contains(Guid(0x12)),
        ];
        assert_eq!(remaining, [!exact; 3]);
    }
}

#[test]
fn exact_import_of_a_subkey_keeps_the_dependencies_of_its_resource() {
    let mut cluster = cluster();
    import(&mut cluster, &[value(&APP.key(), "DependsOn", ids(&[ADDRESS]))], false);
    import(&mut cluster, &[value(&APP.parameters_key(), "Note", Value::sz("x"))], true);
    assert!(cluster.state.resources[&Guid(0x11)].config.dependencies.contains(Guid(0x12)));
}

#[test]
fn skipped_resource_keeps_a_value_that_the_text_deletes() {
    let mut cluster = cluster();
    import(&mut cluster, &[value(&APP.parameters_key(), "Note", Value::sz("x"))], false);
    let other_type = value(&APP.key(), "Type", Value::sz("IP Address"));
    let delete = Batch::at("").create_key(APP.parameters_key()).delete_value("Note");
    check_rows(&mut cluster, &[other_type, delete], "LeftOut resource 'Web app'");
}
