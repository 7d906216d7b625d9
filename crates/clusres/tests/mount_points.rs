//! A disk's path exists only on its owner and only while it is online, and nothing keeps using it
//! afterwards.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use clusres::{FileShare, GenericApplication, PhysicalDisk};
use resapi::Value;
use resapi::codes::control::{
    CLUSCTL_RESOURCE_DELETE, CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE,
    CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS,
};
use resapi::testing::{Outcome, Resource};

use crate::common::{
    TIMEOUT, TestCluster, assert_logged, list, log_text, number, text, wait_for_pid,
};

fn open_disk(cluster: &TestCluster, node: &str) -> Resource {
    cluster.open::<PhysicalDisk>(
        node,
        "disk",
        &[("DiskPath", text("d1")), ("ArbitrationIntervalMs", number(400))],
    )
}

fn online(resource: Resource) -> Resource {
    assert_eq!(resource.online(), Outcome::Online, "{}", log_text(&resource));
    resource
}

fn mount_point(cluster: &TestCluster, node: &str) -> PathBuf {
    cluster.shared_dir().join("mounts").join(node).join("d1")
}

fn device(cluster: &TestCluster) -> PathBuf {
    cluster.shared_dir().join("disks/d1")
}

/// Starts an application on n1, and waits until it has run `setup`.
fn start_application(cluster: &TestCluster, name: &str, setup: &str) -> Resource {
    let pid_file = cluster.path(name);
    let script = cluster.write_script(
        &format!("{name}.sh"),
        &format!("{setup} && echo $$ >'{}' && exec sleep 600", pid_file.display()),
    );
    // A monitor would have the variable itself.
    let environment = list(&["WOLFDEN_MOUNT_DIR=%WOLFDEN_MOUNT_DIR%"]);
    let properties = [("CommandLine", text(&script)), ("Environment", environment)];
    let application = online(cluster.open::<GenericApplication>("n1", name, &properties));
    wait_for_pid(&pid_file);
    application
}

#[test]
fn path_follows_the_owner() {
    let cluster = TestCluster::new();
    let (first, second) = (open_disk(&cluster, "n1"), open_disk(&cluster, "n2"));
    let mounted = || ["n1", "n2"].map(|node| mount_point(&cluster, node).exists());
    assert_eq!(mounted(), [false, false]);
    let first = online(first);
    assert_eq!(second.online(), Outcome::Failed);
    assert_eq!(mounted(), [true, false]);
    let paths = Value::MultiSz(vec![mount_point(&cluster, "n1").display().to_string()]);
    assert_eq!(first.control(CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS, &[]), (0, paths.bytes()));
    fs::write(mount_point(&cluster, "n1").join("letter"), "dear all").expect("written");
    assert_eq!(first.offline(), Outcome::Offline);
    assert_eq!(mounted(), [false, false]);
    fs::create_dir_all(mount_point(&cluster, "n2").join("early"))
        .expect("a program does not wait for the disk");
    let second = online(second);
    assert_logged(&second, &["while the disk was not online here", "d1.stray1"]);
    assert!(mount_point(&cluster, "n2").with_extension("stray1").join("early").is_dir());
    assert_eq!(mounted(), [false, true]);
    assert_eq!(
        fs::read(mount_point(&cluster, "n2").join("letter")).expect("moved with the disk"),
        b"dear all"
    );
    fs::remove_file(mount_point(&cluster, "n2")).expect("removed externally");
    assert!(!second.is_alive());
}

#[test]
fn two_disks_share_neither_a_drive_letter_nor_a_volume_name() {
    for (node, path, drive) in [("n1", "c", "q:"), ("n2", "c", "Q"), ("n2", "a-b", "R")] {
        let cluster = TestCluster::new();
        fs::create_dir_all(cluster.shared_dir().join("disks/a/b")).expect("created");
        let open = |node, name, path, drive| {
            let properties = [("DiskPath", text(path)), ("Drive", text(drive))];
            cluster.open::<PhysicalDisk>(node, name, &properties)
        };
        let first = online(open("n1", "first", "a/b", "Q"));
        let second = open(node, "second", path, drive);

        assert_eq!(second.online(), Outcome::Failed, "{path} as {drive} on {node}");
        assert_logged(&second, &["duplicate: resource first on node n1"]);
        second.terminate();
        assert!(fs::read_link(cluster.path("n1/drives/q:")).expect("a link").ends_with("a-b"));

        assert_eq!(first.offline(), Outcome::Offline);
        online(second);
    }
}

#[test]
fn programs_that_use_a_disk_end_however_it_goes() {
    type Disruption = fn(&TestCluster, &Resource);
    let disruptions: [(&str, Disruption); 6] = [
        ("offline", |_, disk| assert_eq!(disk.offline(), Outcome::Offline)),
        ("terminate", |_, disk| disk.terminate()),
        ("maintenance of type 2", |_, disk| {
            let input = [1, 2, 0, 0xABBA_F00F].map(u32::to_le_bytes).concat();
            assert_eq!(disk.control(CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE, &input).0, 0);
        }),
        ("reservation lost", |cluster, disk| {
            cluster.node_environment("n1").storage_path().set_cut(true).expect("cut");
            assert!(disk.wait_for_failure(TIMEOUT));
        }),
        ("storage cut", |cluster, _| {
            cluster.node_environment("n1").mounts().set_cut(true).expect("cut");
        }),
        ("next monitor", |cluster, _| drop(open_disk(cluster, "n1"))),
    ];
    for (name, disrupt) in disruptions {
        let cluster = TestCluster::new();
        let disk = online(open_disk(&cluster, "n1"));
        let users = [
            start_application(&cluster, "file", r#"exec 3>>"$WOLFDEN_MOUNT_DIR/d1/log""#),
            start_application(&cluster, "folder", r#"cd "$WOLFDEN_MOUNT_DIR/d1""#),
        ];
        let bystander = start_application(&cluster, "bystander", "true");
        disrupt(&cluster, &disk);
        assert!(!mount_point(&cluster, "n1").is_symlink(), "{name}");
        assert!(users.iter().all(|user| user.wait_for_failure(TIMEOUT)), "{name}");
        assert!(bystander.is_alive(), "{name}");
    }
}

#[test]
fn owners_and_modes_on_a_disk_are_kept() {
    let mode = |path: &Path| fs::metadata(path).expect("exists").permissions().mode() & 0o777;
    let cluster = TestCluster::new();
    let open_share = |node| {
        cluster.open::<FileShare>(
            node,
            "share",
            &[("Path", text("d1/docs")), ("ShareName", text("docs"))],
        )
    };
    let (root, docs) = (device(&cluster), device(&cluster).join("docs"));
    let resources = [online(open_disk(&cluster, "n1")), online(open_share("n1"))];
    assert_eq!([mode(&root), mode(&docs)], [0o755, 0o700]);
    for folder in [&root, &docs] {
        fs::set_permissions(folder, fs::Permissions::from_mode(0o770)).expect("changed");
        // Only root may give a folder away.
        let _ = std::os::unix::fs::chown(folder, Some(12345), None);
    }
    resources.iter().for_each(Resource::terminate);
    let _resources = [online(open_disk(&cluster, "n2")), online(open_share("n2"))];
    assert_eq!([mode(&root), mode(&docs)], [0o770, 0o770]);

    let elsewhere = open_share("n1");
    assert_eq!(elsewhere.online(), Outcome::Failed);
    assert_logged(&elsewhere, &["not online on this node", "add a dependency"]);
}

#[test]
fn application_that_names_the_device_runs_only_where_the_disk_is_online() {
    let cluster = TestCluster::new();
    let disk = online(open_disk(&cluster, "n1"));
    let device = device(&cluster).display().to_string();
    let in_directory = [("CommandLine", text("sleep 600")), ("CurrentDirectory", text(&device))];
    let in_command = [("CommandLine", text(&format!("sh -c 'exec sleep 600 >>{device}/log'")))];
    let open = |node, properties: &[(&str, Value)]| {
        cluster.open::<GenericApplication>(node, "app", properties)
    };
    let assert_refused = |application: Resource| {
        assert_eq!(application.online(), Outcome::Failed);
        assert_logged(&application, &["not online on this node", "add a dependency"]);
    };
    for properties in [&in_directory[..], &in_command] {
        assert_logged(&online(open("n1", properties)), &["write %WOLFDEN_MOUNT_DIR%/d1 for"]);
        assert_refused(open("n2", properties));
    }
    assert_eq!(disk.offline(), Outcome::Offline);
    assert_refused(open("n1", &in_command));
    let _ = disk.control(CLUSCTL_RESOURCE_DELETE, &[]);
    online(open("n2", &in_command));
}
