//! The codes libraries receive for each change, in an in-memory three-node cluster.

use cluster_engine::state::{Command, Object};

use super::*;
use cluster_fixture::{Fixture, IP, SITE, WEB};

/// Whose service looks; the state is the same everywhere.
const ME: NodeId = NodeId(1);

/// Carries the commands out and says what is news afterwards, in short: audience, code without its prefix, input as text.
fn check(commands: impl IntoIterator<Item = Command>, expected: &[&str]) {
    let mut cluster = Fixture::default();
    assert_eq!(heard(&mut cluster, ME, commands), expected);
}

fn heard(cluster: &mut Fixture, node: NodeId, commands: impl IntoIterator<Item = Command>) -> Vec<String> {
    cluster.updates.clear();
    commands.into_iter().for_each(|command| cluster.must(command));
    cluster.updates.iter().flat_map(|update| of(update, node)).map(|news| short(&news)).collect()
}

fn short(news: &News) -> String {
    let to = match &news.to {
        Audience::Resource(id) if *id == IP => "IP".to_owned(),
        Audience::Resource(id) if *id == SITE => "SITE".to_owned(),
        Audience::Resource(id) => id.to_string(),
        Audience::Type(name) => name.clone(),
    };
    let code = name(news.code).expect("a code with a name");
    let code = code.trim_start_matches("CLUSCTL_RESOURCE_").trim_start_matches("TYPE_");
    let input = wide::text(&news.input).expect("text");
    if input.is_empty() { format!("{to}: {code}") } else { format!("{to}: {code} {input}") }
}

#[test]
fn names_dependencies_and_groups() {
    check([Command::RenameResource { resource: SITE, name: "Shop".into() }], &["SITE: SET_NAME Shop"]);
    check([Command::RemoveDependency { dependent: SITE, provider: IP }], &["SITE: REMOVE_DEPENDENCY Web IP"]);
    let other = Guid(0x99);
    let new = Command::CreateResource {
        id: other,
        group: WEB,
        name: "Disk".into(),
        type_name: "IP Address".into(),
        separate_monitor: false,
    };
    check([new, Command::AddDependency { dependent: SITE, provider: other }], &["SITE: ADD_DEPENDENCY Disk"]);
    let room = Guid(0x77);
    check(
        [
            Command::CreateGroup { id: room, name: "Room".into(), group_type: 9999 },
            Command::RemoveDependency { dependent: SITE, provider: IP },
            Command::ChangeResourceGroup { resource: SITE, group: room },
        ],
        &["SITE: REMOVE_DEPENDENCY Web IP", "SITE: LEAVING_GROUP", "SITE: JOINING_GROUP"],
    );
}

#[test]
fn owners() {
    let remove = Command::RemovePossibleOwner { resource: SITE, node: NodeId(3) };
    let add = Command::AddPossibleOwner { resource: SITE, node: NodeId(3) };
    check([remove, add], &["SITE: REMOVE_OWNER n3", "SITE: ADD_OWNER n3"]);
}

#[test]
fn nodes_are_told_to_each_type_once_and_to_every_resource() {
    check(
        [Command::AddNode { name: "n4".into(), address: "127.0.0.1:1004".into() }],
        &[
            "Generic Application: INSTALL_NODE n4",
            "IP Address: INSTALL_NODE n4",
            "IP: INSTALL_NODE n4",
            "SITE: INSTALL_NODE n4",
        ],
    );
    let mut cluster = Fixture::default();
    cluster.must(Command::NodeDown {
        node: NodeId(3),
        incarnation: 7,
        removal: cluster_engine::state::Removal::default(),
    });
    let down_at = cluster.state.nodes[&NodeId(3)].down_at;
    cluster.must(Command::NodeFenced { node: NodeId(3), incarnation: 7, down_at });
    assert_eq!(
        heard(&mut cluster, ME, [Command::EvictNode { node: NodeId(3) }]),
        ["Generic Application: EVICT_NODE n3", "IP Address: EVICT_NODE n3", "IP: EVICT_NODE n3", "SITE: EVICT_NODE n3",]
    );
}

#[test]
fn the_name_of_the_cluster() {
    let rename =
        Command::Registry { batch: clusreg::Batch::at("").set_value("ClusterName", clusreg::Value::sz("OTHER")) };
    check([rename], &["IP: CLUSTER_NAME_CHANGED OTHER", "SITE: CLUSTER_NAME_CHANGED OTHER"]);
}

#[test]
fn the_functional_level_of_the_cluster() {
    let level = |level| {
        let value = clusreg::Value::dword(level);
        Command::Registry { batch: clusreg::Batch::at("").set_value("ClusterFunctionalLevel", value) }
    };
    let changed = [
        "Generic Application: CLUSTER_VERSION_CHANGED",
        "IP Address: CLUSTER_VERSION_CHANGED",
        "IP: CLUSTER_VERSION_CHANGED",
        "SITE: CLUSTER_VERSION_CHANGED",
    ];
    let raised = ["Generic Application: FIXUP_ON_UPGRADE", "IP Address: FIXUP_ON_UPGRADE"];
    check([level(9)], &[&raised[..], &changed].concat());
    let mut cluster = Fixture::default();
    cluster.must(level(9));
    assert_eq!(heard(&mut cluster, ME, [level(8)]), changed, "nothing to put in order");
}

#[test]
fn who_runs_hears_of_its_providers() {
    let online = Command::OnlineGroup { group: WEB, node: None };
    let offline = Command::OfflineResource { resource: IP, force: false };
    // The dependent goes first, and is offline when its provider is: nobody is left to hear.
    check([online.clone(), offline.clone()], &[]);
    let (name, type_name) = ("Other".into(), "IP Address".into());
    let other = Command::CreateResource { id: Guid(0x99), group: WEB, name, type_name, separate_monitor: false };
    let either = Command::SetDependencies { dependent: SITE, expression: "([Web IP] or [Other])".into() };
    let mut cluster = Fixture::default();
    heard(&mut cluster, ME, [other, either, online]);
    let told = heard(&mut cluster, ME, [offline, Command::OnlineResource { resource: IP }]);
    assert_eq!(told, ["SITE: PROVIDER_STATE_CHANGE"; 2]);
}

#[test]
fn a_deletion_is_told_by_the_owner() {
    let delete = || [Command::DeleteResource { resource: SITE }];
    check(delete(), &["SITE: DELETE"]);
    assert_eq!(heard(&mut Fixture::default(), NodeId(2), delete()), [""; 0]);
}

#[test]
fn properties_that_no_library_hears_of_are_no_news() {
    let values = vec![("RestartDelay".to_owned(), Some(clusreg::Value::dword(600)))];
    check([Command::SetProperties { object: Object::Resource(SITE), values }], &[]);
}
