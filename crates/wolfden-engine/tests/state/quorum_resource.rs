//! Choosing, replacing and hosting the witness, also under forced quorum.

use wolfden_api::codes::win32::*;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Operation, Witness};
use wolfden_engine::quorum::{LEGACY_SIZE, Model};
use wolfden_engine::replica::VoterId;
use wolfden_engine::state::NodeCommand::{self, *};
use wolfden_engine::state::{WitnessLocation, WitnessState};
use wolfden_engine::{ArbitrationStep, Change, Lineage};

use super::node_commands::*;
use super::test_cluster::TestCluster;

const A: Guid = Guid(0x31);
const B: Guid = Guid(0x32);
const HYBRID_SIZE: u32 = 1024;

/// The disks A and B are online in Available Storage.
fn cluster() -> TestCluster {
    let mut cluster = web_on_n2(&[]);
    let storage = cluster.state.find_group("Available Storage").expect("it always exists").id;
    for (disk, name) in [(A, "A"), (B, "B")] {
        cluster.create_resource(disk.0, storage, name, "Physical Disk");
        run(
            &mut cluster,
            Operation::OnlineResource { resource: disk.into(), options: Default::default() },
        );
    }
    cluster
}

fn set_quorum(resource: Guid, kind: Witness, size: u32, path: &str) -> Operation {
    Operation::SetQuorum {
        resource: Some(resource.into()),
        kind: Some(kind),
        size,
        path: path.into(),
    }
}

fn use_disk(disk: Guid) -> Operation {
    set_quorum(disk, Witness::Disk, HYBRID_SIZE, "")
}

fn witness(cluster: &TestCluster) -> WitnessState {
    cluster.state.quorum.witness.clone().expect("the cluster has a witness")
}

/// Returns the changes that the cluster reports.
fn set_vote(cluster: &mut TestCluster, voter: VoterId, has_vote: bool) -> Vec<Change> {
    let mut voters = cluster.state.quorum.voters.clone();
    if has_vote {
        voters.voters.insert(voter);
    } else {
        voters.voters.remove(&voter);
    }
    let notices = cluster.state.on_voters_changed(cluster.state.applied + 1, &voters);
    assert_eq!(cluster.state.recent_notices.last(), notices.last().and_then(|n| n.position));
    notices.into_iter().filter_map(|notice| notice.change).collect()
}

fn hosted(incarnation: u64, voter: VoterId, epoch: u64) -> NodeCommand {
    WitnessHosted { node: N1, incarnation, voter, epoch }
}

fn force(number: u64) -> NodeCommand {
    QuorumForced { node: N1, incarnation: 7, lineage: Lineage { number, tie_breaker: 0 } }
}

#[test]
fn log_size_and_path_select_the_model_and_are_stored() {
    let mut cluster = cluster();
    for (kind, size, path, model, stored_path) in [
        (Witness::Disk, 65_536, "", Model::NodeAndDiskMajority, "MSCS"),
        (Witness::Disk, LEGACY_SIZE, "Logs", Model::DiskOnly, "Logs"),
        (Witness::Disk, 65_536, "Logs", Model::DiskOnly, "Logs"),
        (Witness::FileShare, 65_536, "", Model::NodeAndFileShareMajority, "MSCS"),
        (Witness::Disk, 0, "", Model::NodeMajority, ""),
    ] {
        cluster.apply(set_quorum(A, kind, size, path));
        let state = &cluster.state;
        assert_eq!(state.quorum.model, model);
        assert_eq!(state.votes().nodes[&N1].weight, model != Model::DiskOnly);
        assert_eq!(state.hive.dword("Quorum", "MaxQuorumLogSize"), Some(size));
        assert_eq!(state.hive.sz("Quorum", "Path").as_deref(), Some(stored_path));
        assert_eq!(state.quorum.witness.as_ref().map(|w| w.kind), (size != 0).then_some(kind));
        assert!(cluster.notices.drain(..).any(|n| n.change == Some(Change::Model(model))));
    }
}

#[test]
fn unsuitable_quorum_settings_are_refused() {
    let mut cluster = cluster();
    run(&mut cluster, Operation::OfflineGroup { group: WEB.into(), options: Default::default() });
    for (operation, code) in [
        (set_quorum(A, Witness::Disk, HYBRID_SIZE, &"x".repeat(261)), ERROR_INVALID_PARAMETER),
        (set_quorum(A, Witness::FileShare, LEGACY_SIZE, ""), ERROR_NOT_QUORUM_CLASS),
        (use_disk(WEB_APP), ERROR_RESOURCE_NOT_ONLINE),
    ] {
        assert_eq!(cluster.try_apply(operation).map_err(|refusal| refusal.code), Err(code));
    }
}

#[test]
fn replaced_witness_stays_until_it_has_lost_its_vote() {
    let mut cluster = cluster();
    let check = |cluster: &TestCluster, chosen: Guid, in_use: [bool; 2]| {
        assert_eq!(cluster.state.chosen_quorum_resource().map(|r| r.id), Some(chosen));
        assert_eq!([A, B].map(|disk| cluster.state.is_quorum_resource(disk)), in_use);
    };
    cluster.apply(use_disk(A));
    let voter = witness(&cluster).voter;
    assert_eq!(set_vote(&mut cluster, voter, true), [Change::Vote { node: None, has_vote: true }]);
    assert_eq!(set_vote(&mut cluster, VoterId(99), true), []);
    let (n2, node) = (cluster.state.nodes[&N2].voter, Some("n2".to_owned()));
    assert_eq!(set_vote(&mut cluster, n2, true), [Change::Vote { node, has_vote: true }]);

    cluster.apply(use_disk(B));
    check(&cluster, B, [true, true]);
    cluster.apply(use_disk(A));
    check(&cluster, A, [true, false]);
    cluster.apply(use_disk(B));
    set_vote(&mut cluster, voter, false);
    check(&cluster, B, [false, true]);
    assert!(cluster.state.groups[&cluster.state.resources[&A].group].is_available_storage());
}

#[test]
fn only_current_reports_change_the_witness_host() {
    let mut cluster = cluster();
    cluster.apply(use_disk(A));
    let (voter, other) = (witness(&cluster).voter, VoterId(99));
    cluster.apply(hosted(7, voter, 5));
    assert!(cluster.notices.iter().any(|notice| notice.step == Some(ArbitrationStep::Hosted)));
    assert_ignored(&mut cluster, &[hosted(6, voter, 6), hosted(7, other, 6), hosted(7, voter, 5)]);
    assert_ignored(
        &mut cluster,
        &[WitnessLeft { node: N1, epoch: 4 }, RenewWitness { voter: other }],
    );
    cluster.apply(down(N1));
    assert_eq!(witness(&cluster).host, None);
}

#[test]
fn lost_store_and_forced_quorum_give_the_witness_a_new_identity() {
    let commands: [fn(VoterId) -> NodeCommand; 2] = [|voter| RenewWitness { voter }, |_| force(1)];
    for command in commands {
        for next in [A, B] {
            let mut cluster = cluster();
            cluster.apply(use_disk(A));
            let old = witness(&cluster).voter;
            set_vote(&mut cluster, old, true);
            cluster.apply(hosted(7, old, 1));
            cluster.apply(use_disk(next));
            cluster.apply(command(old));
            let new = witness(&cluster);
            assert_eq!((new.resource, new.host), (next, None));
            assert!(old < new.voter && new.voter.0 < cluster.state.next_voter);
        }
    }
}

#[test]
fn forced_quorum_counts_the_witness_only_while_it_is_hosted() {
    let mut cluster = cluster();
    cluster.apply(use_disk(A));
    cluster.fence_node(3);
    cluster.apply(force(1));
    assert_eq!(cluster.state.nodes[&N2].down_at, cluster.state.applied);
    assert!(cluster.state.nodes[&N3].fenced);
    assert_ignored(&mut cluster, &[force(1)]);

    cluster.start_node(2, None);
    assert_eq!(cluster.state.quorum.forced_by, Some(N1), "two of four votes");
    cluster.apply(hosted(7, witness(&cluster).voter, 1));
    assert_eq!(cluster.state.quorum.forced_by, None);
}

#[test]
fn forced_disk_only_quorum_ends_with_a_majority_of_all_nodes() {
    let mut cluster = cluster();
    cluster.set_properties(&Object::Node(N2), &[("NodeWeight", 0)]);
    cluster.apply(set_quorum(A, Witness::Disk, LEGACY_SIZE, ""));
    cluster.apply(force(1));
    assert_eq!(cluster.state.quorum.forced_by, Some(N1));
    cluster.start_node(2, None);
    assert_eq!(cluster.state.quorum.forced_by, None);
}

#[test]
fn group_of_the_quorum_resource_is_never_kept_offline_or_isolated() {
    let mut cluster = web_on_n2(&[("ColdStartSetting", 1)]);
    cluster.apply(use_disk(WEB_APP));
    cluster.start_node(2, Some(cluster.state.applied));
    assert_eq!(cluster.group_summary(WEB), "Online on n2");

    cluster.set_properties(&Object::Group(WEB), &[("ResiliencyPeriod", 60)]);
    assert_eq!(cluster.state.resilience_period(&cluster.state.groups[&WEB]).0, 0);
}

fn set_parameter(resource: Guid, name: &str, value: &str) -> Operation {
    let batch = Batch::at("").create_key(Object::Resource(resource).parameters_key());
    Operation::Registry { batch: batch.set_value(name, Value::sz(value)) }
}

#[test]
fn change_of_location_replaces_the_witness() {
    let other_folder = set_quorum(A, Witness::Disk, HYBRID_SIZE, "Other");
    for change in [set_parameter(A, "DiskPath", "elsewhere"), other_folder] {
        let mut cluster = cluster();
        run(&mut cluster, use_disk(A));
        let old = witness(&cluster);
        set_vote(&mut cluster, old.voter, true);
        run(&mut cluster, set_parameter(A, "Comment", "no location"));
        assert_eq!(witness(&cluster), old);

        // The old voter stays where it is for as long as it has a vote.
        run(&mut cluster, change);
        assert_eq!(witness(&cluster), WitnessState { is_leaving: true, ..old.clone() });

        set_vote(&mut cluster, old.voter, false);
        let new = witness(&cluster);
        assert!(new.voter != old.voter && new.location != old.location, "{new:?}");
        assert_eq!((new.resource, new.is_leaving), (A, false));
        assert!(cluster.state.groups[&cluster.state.resources[&A].group].is_core());
    }
}

#[test]
fn only_the_properties_that_select_the_device_are_its_location() {
    let cases = [
        ("Cloud Witness", "AccountName", true),
        ("Cloud Witness", "EndPointInfo", true),
        ("Cloud Witness", "PrimaryKey", false),
        ("Cloud Witness", "SASToken", false),
        ("File Share Witness", "SharePath", true),
        ("File Share Witness", "Password", false),
        ("Custom", "SharePath", false),
    ];
    for (type_name, property, is_location) in cases {
        let location = |name: &str, value: &str| {
            let mut hive = clusreg::Hive::default();
            let batch = Batch::at("")
                .create_key(Object::Resource(A).key())
                .set_value("Name", Value::sz(name))
                .set_value("Type", Value::sz(type_name))
                .create_key(Object::Resource(A).parameters_key())
                .set_value(property, Value::sz(value));
            hive.apply(&batch, Default::default()).expect("the batch is valid");
            WitnessLocation::read(&hive, A)
        };
        assert_eq!(location("W", "old") != location("W", "new"), is_location, "{property}");
        let is_named = location("W", "old") != location("Renamed", "old");
        assert_eq!(is_named, type_name == "Custom", "{type_name}");
    }
}

#[test]
fn only_voter_cannot_change_its_location() {
    let mut cluster = cluster();
    run(&mut cluster, set_quorum(A, Witness::Disk, LEGACY_SIZE, ""));
    let before = witness(&cluster);
    let other_folder = set_quorum(A, Witness::Disk, LEGACY_SIZE, "Other");
    for change in [set_parameter(A, "DiskPath", "elsewhere"), other_folder] {
        let refusal = cluster.try_apply(change).expect_err("it has the only vote");
        assert_eq!(refusal.code, ERROR_INVALID_OPERATION_ON_QUORUM);
        assert_eq!(witness(&cluster), before);
    }
}
