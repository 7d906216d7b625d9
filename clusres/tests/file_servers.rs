//! File Server and File Share through the function table that a monitor uses, and through the eyes of a client.

use crate::common;

use std::fs;
use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;

use clusres::{FileServer, FileShare, IpAddress, NetworkName};
use common::{Cluster, assert_logged, eventually, id_of, kill_group, log, number, text};
use resapi::testing::{Outcome, Resource};
use resapi::{ResourceType, Value};

/// Samba, and a client of it. A test without them says so; where nothing may be missing it fails.
fn has_samba() -> bool {
    let is_there = ["/usr/sbin/smbd", "/usr/bin/smbclient"].iter().all(|program| fs::exists(program).unwrap_or(false));
    if !is_there {
        println!("\nMISSING: smbd and smbclient (Debian: samba and smbclient), which serve files");
        assert!(std::env::var_os("CI").is_none_or(|value| value.is_empty()), "Samba is missing, which CI must have");
    }
    is_there
}

/// A group: an address, a name, a file server, and a share that lies on a disk.
struct Role {
    address: &'static str,
    port: u32,
    resources: Vec<Resource>,
}

impl Role {
    fn new(cluster: &Cluster, node: &str, address: &'static str, port: u32) -> Role {
        let open = |resource: Resource, needs: &str| {
            let needs = text(&format!("[{}]", id_of(needs)));
            resource.registry().expect("a registry").set_value("DependencyExpression", &needs).expect("stored");
            resource
        };
        fn one<T: ResourceType>(cluster: &Cluster, node: &str, name: &str, of: &[(&str, Value)]) -> Resource {
            cluster.open::<T>(node, name, of)
        }
        let share = [("Path", text("disk1/docs")), ("ShareName", text("docs")), ("Remark", text("for all"))];
        let resources = vec![
            one::<IpAddress>(cluster, node, "ip", &[("Address", text(address))]),
            open(one::<NetworkName>(cluster, node, "name", &[("Name", text("FILES"))]), "ip"),
            open(one::<FileServer>(cluster, node, "server", &[("Port", number(port))]), "name"),
            open(one::<FileShare>(cluster, node, "share", &share), "server"),
        ];
        Role { address, port, resources }
    }

    fn online(&self) {
        for resource in &self.resources {
            assert_eq!(resource.online(), Outcome::Online, "{}", log(resource));
        }
    }

    fn offline(&self) {
        for resource in self.resources.iter().rev() {
            assert_eq!(resource.offline(), Outcome::Offline, "{}", log(resource));
        }
    }

    fn server(&self) -> &Resource {
        &self.resources[2]
    }

    fn share(&self) -> &Resource {
        &self.resources[3]
    }

    /// What `smbclient` says; `login` as the cluster has written it, or nobody.
    fn client(&self, login: Option<&Cluster>, orders: &str) -> Result<String, String> {
        let mut command = Command::new("smbclient");
        match login {
            Some(cluster) => command.arg("-A").arg(cluster.shared().join("file-server.login")),
            None => command.arg("-N"),
        };
        command.args(["-p", &self.port.to_string(), &format!("//{}/docs", self.address), "-c", orders]);
        let output = command.output().expect("smbclient starts");
        let said = [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
        if output.status.success() { Ok(said) } else { Err(said) }
    }
}

fn free_port(address: &str) -> u32 {
    TcpListener::bind((address, 0)).expect("a port").local_addr().expect("bound").port().into()
}

#[test]
#[cfg(target_os = "linux")]
fn a_share_goes_with_its_group() {
    if !has_samba() {
        return;
    }
    let (cluster, address) = (Cluster::new(), "127.0.78.3");
    let port = free_port(address);
    let (first, second) = (Role::new(&cluster, "n1", address, port), Role::new(&cluster, "n2", address, port));
    first.online();
    assert_logged(first.share(), &["is served as //FILES/docs"]);
    let letter = cluster.path("letter");
    fs::write(&letter, "dear all").expect("written");
    let put = format!("put {} letter", letter.display());
    first.client(Some(&cluster), &put).expect("written by a client");
    assert_eq!(fs::read_to_string(cluster.shared().join("disks/disk1/docs/letter")).expect("there"), "dear all");
    let refused = first.client(None, "ls").expect_err("nobody is let in without a password");
    assert!(refused.contains("ACCESS_DENIED") || refused.contains("LOGON_FAILURE"), "{refused}");
    first.offline();
    first.client(Some(&cluster), "ls").expect_err("nobody serves");
    second.online();
    let got = cluster.path("got");
    second.client(Some(&cluster), &format!("get letter {}", got.display())).expect("read at the other node");
    assert_eq!(fs::read_to_string(got).expect("there"), "dear all");
    second.offline();
}

#[test]
#[cfg(target_os = "linux")]
fn what_is_taken_away_is_noticed() {
    if !has_samba() {
        return;
    }
    let (cluster, address) = (Cluster::new(), "127.0.78.4");
    let role = Role::new(&cluster, "n1", address, free_port(address));
    role.online();
    assert!(role.server().is_alive() && role.share().is_alive());
    fs::remove_dir_all(cluster.shared().join("disks/disk1")).expect("the disk is gone");
    assert!(!role.share().is_alive());
    assert_logged(role.share(), &["event 1054: docs"]);
    role.share().terminate();
    role.client(Some(&cluster), "ls").expect_err("the share has ended");
    assert!(role.server().is_alive(), "the server has not");
    assert!(!role.server().wait_for_failure(Duration::ZERO));
    kill_group(cluster.process_group("n1", "server").expect("it runs"));
    assert!(role.server().wait_for_failure(common::LIMIT), "at once, without a poll");
    role.server().terminate();
    let taken = TcpListener::bind((address, u16::try_from(role.port).expect("a port"))).expect("free again");
    assert_eq!(role.server().online(), Outcome::Failed);
    assert_logged(role.server(), &["cannot listen on", "Port"]);
    drop(taken);
    eventually("it serves again", || role.server().online() == Outcome::Online);
    role.server().terminate();
}

#[test]
fn a_share_without_a_server_is_a_folder_that_is_checked() {
    let cluster = Cluster::new();
    let open = |path: &str, name: &str| {
        cluster.open::<FileShare>("n1", "share", &[("Path", text(path)), ("ShareName", text(name))])
    };
    let share = open("disk1/docs", "docs");
    assert_eq!(share.online(), Outcome::Online, "{}", log(&share));
    assert_logged(&share, &["checked and not served: it depends on no File Server"]);
    fs::remove_dir_all(cluster.shared().join("disks/disk1")).expect("the disk is gone");
    assert!(!share.is_alive());
    for (path, name, words) in
        [("/no/such/folder", "docs", "event 1053"), ("../x", "docs", "event 1053"), ("disk1", "a/b", "ShareName")]
    {
        let share = open(path, name);
        assert_eq!(share.online(), Outcome::Failed, "{path} {name}");
        assert_logged(&share, &[words]);
    }
}

#[test]
fn a_file_server_needs_a_name() {
    let cluster = Cluster::new();
    let server = cluster.open::<FileServer>("n1", "server", &[]);
    assert_eq!(server.online(), Outcome::Failed);
    assert_logged(&server, &["Network Name", "error 5002"]);
}
