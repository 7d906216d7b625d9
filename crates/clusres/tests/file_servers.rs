//! File Server and File Share through the function table that a monitor uses, and through an SMB
//! client.

use crate::common;

use std::fs;
use std::io::Write;
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::Duration;

use clusres::{FileServer, FileShare, IpAddress, NetworkName};
use common::{TestCluster, assert_logged, eventually, id_of, kill_group, log_text, number, text};
use resapi::testing::{Outcome, Resource};
use wolfden_test_requirements::requires;

/// A group: an address, a name, a file server, and a share that lies on a disk.
struct FileServerRole {
    address: &'static str,
    port: u32,
    resources: Vec<Resource>,
}

impl FileServerRole {
    fn new(cluster: &TestCluster, node: &str, address: &'static str, port: u32) -> FileServerRole {
        let with_dependency = |resource: Resource, provider: &str| {
            let provider = text(&format!("[{}]", id_of(provider)));
            resource
                .registry()
                .expect("a registry")
                .set_value("DependencyExpression", &provider)
                .expect("stored");
            resource
        };

        let share = [
            ("Path", text("disk1/docs")),
            ("ShareName", text("docs")),
            ("Remark", text("for all")),
        ];
        let resources = vec![
            cluster.open::<IpAddress>(node, "ip", &[("Address", text(address))]),
            with_dependency(
                cluster.open::<NetworkName>(node, "name", &[("Name", text("FILES"))]),
                "ip",
            ),
            with_dependency(
                cluster.open::<FileServer>(node, "server", &[("Port", number(port))]),
                "name",
            ),
            with_dependency(cluster.open::<FileShare>(node, "share", &share), "server"),
        ];
        FileServerRole { address, port, resources }
    }

    fn online(&self) {
        for resource in &self.resources {
            assert_eq!(resource.online(), Outcome::Online, "{}", log_text(resource));
        }
    }

    fn offline(&self) {
        for resource in self.resources.iter().rev() {
            assert_eq!(resource.offline(), Outcome::Offline, "{}", log_text(resource));
        }
    }

    fn server(&self) -> &Resource {
        &self.resources[2]
    }

    fn share(&self) -> &Resource {
        &self.resources[3]
    }

    /// Runs `smbclient` with the cluster's credentials, or anonymously, and returns its output: as
    /// `Err` if it failed.
    fn run_smbclient(&self, login: Option<&TestCluster>, commands: &str) -> Result<String, String> {
        let mut command = Command::new("smbclient");
        match login {
            Some(cluster) => command.arg("-A").arg(cluster.path("file-server.login")),
            None => command.arg("-N"),
        };
        command.args([
            "-p",
            &self.port.to_string(),
            &format!("//{}/docs", self.address),
            "-c",
            commands,
        ]);
        let output = command.output().expect("smbclient starts");
        let combined = [output.stdout, output.stderr]
            .map(|text| String::from_utf8_lossy(&text).into_owned())
            .concat();
        if output.status.success() { Ok(combined) } else { Err(combined) }
    }
}

fn free_port(address: &str) -> u32 {
    TcpListener::bind((address, 0)).expect("a port").local_addr().expect("bound").port().into()
}

#[requires(linux, samba)]
#[test]
fn share_is_served_by_the_node_that_owns_the_group() {
    let (cluster, address) = (TestCluster::new(), "127.0.78.3");
    let port = free_port(address);
    let (first, second) = (
        FileServerRole::new(&cluster, "n1", address, port),
        FileServerRole::new(&cluster, "n2", address, port),
    );
    first.online();
    assert_logged(first.share(), &["is served as //FILES/docs"]);

    let properties = [("Path", text("disk1/other")), ("ShareName", text("DOCS"))];
    let duplicate = cluster.open::<FileShare>("n1", "duplicate", &properties);
    let provider = text(&format!("[{}]", id_of("server")));
    let key = duplicate.registry().expect("a registry");
    key.set_value("DependencyExpression", &provider).expect("stored");
    assert_eq!(duplicate.online(), Outcome::Failed);
    assert_logged(&duplicate, &["duplicate: resource share on node n1"]);
    duplicate.terminate();

    let upload = cluster.path("letter");
    fs::write(&upload, "dear all").expect("written");
    let put = format!("put {} letter", upload.display());
    first.run_smbclient(Some(&cluster), &put).expect("written by a client");
    assert_eq!(
        fs::read_to_string(cluster.shared_dir().join("disks/disk1/docs/letter")).expect("exists"),
        "dear all"
    );
    let refused = first.run_smbclient(None, "ls").expect_err("anonymous access is refused");
    assert!(refused.contains("ACCESS_DENIED") || refused.contains("LOGON_FAILURE"), "{refused}");
    first.offline();
    first.run_smbclient(Some(&cluster), "ls").expect_err("the server is offline");
    second.online();
    let download = cluster.path("got");
    second
        .run_smbclient(Some(&cluster), &format!("get letter {}", download.display()))
        .expect("read at the other node");
    assert_eq!(fs::read_to_string(download).expect("exists"), "dear all");
    second.offline();
}

#[requires(linux, samba)]
#[test]
fn running_server_takes_over_a_new_password() {
    let (cluster, former, address) = (TestCluster::new(), TestCluster::new(), "127.0.78.9");
    let role = FileServerRole::new(&cluster, "n1", address, free_port(address));
    role.online();
    fs::copy(cluster.path("file-server.login"), former.path("file-server.login")).expect("copied");
    role.run_smbclient(Some(&former), "ls").expect("the password is still valid");
    let mut session = Command::new("smbclient");
    session.arg("-A").arg(former.path("file-server.login")).args(["-p", &role.port.to_string()]);
    let mut session = session
        .arg(format!("//{address}/docs"))
        .stdin(Stdio::piped())
        .spawn()
        .expect("smbclient starts");
    let mut commands = session.stdin.take().expect("piped");
    commands.write_all(b"mkdir before\n").expect("written");
    let listing = |login| role.run_smbclient(Some(login), "ls").expect("the password is valid");
    eventually("the session is open", || listing(&former).contains("before"));
    clusres::write_file_server_login(&cluster.path(""), "after-the-rotation").expect("written");
    assert!(role.server().is_alive());
    // The client may have noticed the end of its session already.
    let _ = commands.write_all(b"tcon docs\nmkdir afterwards\n");
    drop(commands);
    session.wait().expect("smbclient ends");
    assert!(!listing(&cluster).contains("afterwards"), "the old session has ended");
    let refused = role.run_smbclient(Some(&former), "ls").expect_err("the old password is refused");
    assert!(refused.contains("LOGON_FAILURE"), "{refused}");
    role.run_smbclient(Some(&cluster), "ls").expect("the new password is valid");
    role.offline();
}

#[requires(linux, samba)]
#[test]
fn lost_folder_and_killed_server_are_detected() {
    let (cluster, address) = (TestCluster::new(), "127.0.78.4");
    let role = FileServerRole::new(&cluster, "n1", address, free_port(address));
    role.online();
    assert!(role.server().is_alive() && role.share().is_alive());
    fs::remove_dir_all(cluster.shared_dir().join("disks/disk1")).expect("the disk is gone");
    assert!(!role.share().is_alive());
    assert_logged(role.share(), &["event 1054: docs"]);
    role.share().terminate();
    role.run_smbclient(Some(&cluster), "ls").expect_err("the share has ended");
    assert!(role.server().is_alive(), "the server outlives its share");
    assert!(!role.server().wait_for_failure(Duration::ZERO));
    kill_group(cluster.process_group("n1", "server").expect("it runs"));
    assert!(
        role.server().wait_for_failure(common::TIMEOUT),
        "the failure is reported without a poll"
    );
    role.server().terminate();
    let taken = TcpListener::bind((address, u16::try_from(role.port).expect("a port")))
        .expect("free again");
    assert_eq!(role.server().online(), Outcome::Failed);
    assert_logged(role.server(), &["cannot listen on", "Port"]);
    drop(taken);
    eventually("it serves again", || role.server().online() == Outcome::Online);
    role.server().terminate();
}

#[test]
fn share_without_a_file_server_only_checks_its_folder() {
    let cluster = TestCluster::new();
    let open = |path: &str, name: &str| {
        cluster.open::<FileShare>("n1", "share", &[("Path", text(path)), ("ShareName", text(name))])
    };
    let share = open("disk1/docs", "docs");
    assert_eq!(share.online(), Outcome::Online, "{}", log_text(&share));
    assert_logged(&share, &["checked and not served: it depends on no File Server"]);
    fs::remove_dir_all(cluster.shared_dir().join("disks/disk1")).expect("the disk is gone");
    assert!(!share.is_alive());
    for (path, name, expected) in [
        ("/no/such/folder", "docs", "event 1053"),
        ("../x", "docs", "event 1053"),
        ("disk1", "a/b", "ShareName"),
    ] {
        let share = open(path, name);
        assert_eq!(share.online(), Outcome::Failed, "{path} {name}");
        assert_logged(&share, &[expected]);
    }
}

#[test]
fn a_file_server_needs_a_name() {
    let cluster = TestCluster::new();
    let server = cluster.open::<FileServer>("n1", "server", &[]);
    assert_eq!(server.online(), Outcome::Failed);
    assert_logged(&server, &["Network Name", "error 5002"]);
}
