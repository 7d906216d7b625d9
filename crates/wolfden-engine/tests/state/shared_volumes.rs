//! The states and coordinators of shared volumes (docs/guides/shared-volumes.md).

use wolfden_api::call::{Cause, Status};
use wolfden_api::codes::events::*;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_engine::state::{Command, NodeCommand, VolumeState};

use super::role::*;
use super::test_cluster::TestCluster;

const AVAILABLE_STORAGE: Guid = Guid((1 << 64) + 2);

fn cluster_with_volumes(disks: &[&str]) -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    for (id, &disk) in (0x20..).zip(disks) {
        cluster.create_resource(id, AVAILABLE_STORAGE, disk, "Physical Disk");
        complete(&mut cluster, online(disk));
        complete(&mut cluster, Operation::ShareDisk { resource: named(disk), volume: None });
    }
    cluster
}

fn path(node: u32, is_connected: bool) -> Command {
    NodeCommand::SetDiskConnectivity { node: NodeId(node), is_connected }.into()
}

fn owners(cluster: &TestCluster) -> Vec<u32> {
    let mut owners: Vec<u32> = cluster.state.shared_volumes().map(|v| v.group.owner.0).collect();
    owners.sort_unstable();
    owners
}

#[test]
fn volume_pauses_while_it_is_wanted_and_only_failures_log_events() {
    use VolumeState::{BlockRedirected, Paused, Unavailable};
    let fail = Operation::FailResource { resource: named("D") };
    // Each of the two nodes logs its own event 5120.
    for (commands, expected, pause_events, redirect_events) in [
        (vec![path(2, false), path(2, false)], BlockRedirected, 0, 1),
        (vec![path(2, false), path(1, false)], Paused, 2, 1),
        (vec![fail.into()], Paused, 2, 0),
        (vec![stop_n1().into()], Paused, 0, 0),
        (vec![offline("D").into()], Unavailable, 0, 0),
    ] {
        let mut cluster = cluster_with_volumes(&["D"]);
        for command in &commands {
            cluster.apply(command.clone());
        }
        for _ in 0..2 {
            let volume = cluster.state.shared_volumes().next().expect("the disk is shared");
            assert_eq!(cluster.state.volume_state(volume, NodeId(2)), expected, "{commands:?}");
            cluster.complete_all_calls();
        }
        let events = [DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE, DCM_VOLUME_NO_DIRECT_IO_DUE_TO_FAILURE];
        assert_eq!(events.map(|id| event_count(&cluster, id)), [pause_events, redirect_events]);
    }

    let mut cluster = cluster_with_volumes(&["D"]);
    report(&mut cluster, "D", Status::Failed(Cause::IsAlive));
    complete(&mut cluster, offline("D"));
    complete(&mut cluster, online("D"));
    assert_eq!(event_count(&cluster, DCM_VOLUME_AUTO_PAUSE_AFTER_FAILURE), 2);
}

#[test]
fn volumes_are_balanced_when_one_is_added_or_a_node_becomes_available() {
    for (balancer, expected) in [(1, [1, 2]), (0, [1, 1])] {
        let mut cluster = cluster_with_volumes(&["D", "E"]);
        assert_eq!(owners(&cluster), [1, 2]);
        cluster.set_properties(&Object::Cluster, &[("CsvBalancer", balancer)]);
        for group in ["D", "E"].map(|disk| resource(&cluster, disk).group) {
            complete(&mut cluster, move_group(group, 1));
        }
        assert_eq!(owners(&cluster), [1, 1], "an administrator's move is not undone");

        cluster.fence_node(2);
        cluster.start_node(2, None);
        assert_eq!(owners(&cluster), expected);
        for (is_connected, expected) in [(false, [1, 1]), (true, expected)] {
            cluster.apply(path(2, is_connected));
            cluster.complete_all_calls();
            assert_eq!(owners(&cluster), expected);
        }
    }
}

#[test]
fn volume_that_is_out_of_service_stays_with_a_coordinator_that_loses_its_path() {
    let values = vec![("MaintenanceMode".into(), Some(Value::dword(1)))];
    let maintenance = Operation::SetPrivate { object: Object::Resource(Guid(0x20)), values };
    for (operation, expected) in [(online("D"), 2), (offline("D"), 1), (maintenance, 1)] {
        let mut cluster = cluster_with_volumes(&["D"]);
        complete(&mut cluster, operation);
        cluster.apply(path(1, false));
        cluster.complete_all_calls();
        assert_eq!(owners(&cluster), [expected]);
    }
}

#[test]
fn empty_available_storage_moves_to_a_disk_that_is_no_longer_shared() {
    let mut cluster = cluster_with_volumes(&["D"]);
    let volume = resource(&cluster, "D").group;
    complete(&mut cluster, move_group(volume, 2));
    cluster.apply(Operation::UnshareDisk { resource: named("D") });
    assert_eq!(cluster.group_summary(AVAILABLE_STORAGE), "Online on n2");
}

#[test]
fn volume_that_is_locked_from_moving_stays_shared() {
    let mut cluster = cluster_with_volumes(&["D"]);
    let volume = resource(&cluster, "D").group;
    cluster.set_properties(&Object::Group(volume), &[("LockedFromMoving", 1)]);

    let result = cluster.try_apply(Operation::UnshareDisk { resource: named("D") });

    assert_eq!(
        result.map_err(|refusal| refusal.code),
        Err(win32::ERROR_CLUSTER_RESOURCE_LOCKED_STATUS)
    );
}

#[test]
fn only_a_disk_can_join_the_group_of_a_volume() {
    let mut cluster = cluster_with_volumes(&[]);
    // Group type 4 is ClusGroupTypeSharedVolume.
    let volume = Guid(0x30);
    cluster.apply(Operation::CreateGroup {
        id: volume,
        name: "Volume1".into(),
        group_type: Some(4),
    });
    let web = cluster.create_group(0x31, "Web");
    cluster.create_resource(0x32, web, "Address", "IP Address");

    let change =
        Operation::ChangeResourceGroup { resource: named("Address"), group: volume.into() };

    assert_eq!(
        cluster.try_apply(change).map_err(|refusal| refusal.code),
        Err(win32::ERROR_CLUSTER_RESTYPE_NOT_SUPPORTED)
    );
}

#[test]
fn coordinated_volumes_do_not_repel_other_groups() {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    cluster.create_resource(0x20, AVAILABLE_STORAGE, "D", "Physical Disk");
    complete(&mut cluster, online("D"));
    complete(&mut cluster, Operation::ShareDisk { resource: named("D"), volume: None });
    let volume = resource(&cluster, "D").group;
    complete(&mut cluster, move_group(volume, 2));
    // n3 has more roles than n2, but no volume.
    for (id, name) in [(0x30, "A"), (0x40, "B")] {
        let group = cluster.create_online_group(id, name);
        complete(&mut cluster, move_group(group, 3));
    }
    let web = cluster.create_online_group(0x50, "Web");

    cluster.fence_node(1);
    cluster.complete_all_calls();

    assert_eq!(cluster.group_summary(web), "Online on n2");
}
