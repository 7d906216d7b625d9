//! A server on a disk behind an address: power failures, witnesses and storms.

use std::fs::{self, File};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use std::time::Duration;

use resapi::{Context, Guard, Properties, ResourceType, Result, Worker};
use wolfden_testing::{Cluster, EntryPoint, Fault, RecordedCall, seeds};

use crate::c_libraries::quorum_library;
use crate::{RESOURCE_FAILED, failure_of};

const PORT: u16 = 5432;

/// While online it listens, holds a lock on its folder, and has a marker file there, which names
/// the disk's path on its node. With `TrustsMarker` it takes a marker that it finds for a running
/// server, which is the mistake that a power failure reveals.
struct Server;

struct Running {
    marker: Guard<PathBuf>,
    _listener: TcpListener,
    _lock: File,
}

#[derive(Properties)]
struct Settings {
    folder: PathBuf,
    address: String,
    #[property(default = false)]
    trusts_marker: bool,
    #[property(default = false)]
    starts_daemon: bool,
}

impl ResourceType for Server {
    const NAME: &str = "Server";
    type Properties = Settings;
    type Running = Running;

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Running> {
        cx.sleep(Duration::from_secs(1))?;
        if settings.trusts_marker && settings.folder.join("marker").exists() {
            return Err(std::io::Error::other("the marker says that a server runs").into());
        }
        let lock = File::create(settings.folder.join("lock"))?;
        lock.try_lock().map_err(std::io::Error::from)?;
        let listener = TcpListener::bind((settings.address.as_str(), PORT))?;
        fs::write(settings.folder.join("marker"), cx.disk_path()?.as_os_str().as_encoded_bytes())?;
        fs::write(
            settings.folder.join("temp"),
            std::env::temp_dir().as_os_str().as_encoded_bytes(),
        )?;
        if settings.starts_daemon {
            let script = r#"setsid sh -c 'sleep 600 & echo $! >"$0"' "$0" >/dev/null 2>&1"#;
            Command::new("sh").args(["-c", script]).arg(settings.folder.join("daemon")).status()?;
        }
        let marker =
            cx.guard(settings.folder.join("marker"), |marker| Ok(fs::remove_file(marker)?))?;
        Ok(Running { marker, _listener: listener, _lock: lock })
    }

    fn is_alive(&self, running: &mut Running, _: &Context) -> Result {
        Ok(running.marker.metadata().map(drop)?)
    }

    fn offline(&self, running: Running, _: &Worker) -> Result {
        drop(running);
        Ok(())
    }
}

/// The role, online on n1. Returns the path of its disk and where it listens.
fn role(nodes: u32, switches: &[&str]) -> (Cluster, PathBuf, SocketAddr) {
    let mut cluster = Cluster::new(nodes).with::<Server>();
    let (disk, address) = (cluster.disk("Disk", "Role"), cluster.address("IP", "Role"));
    cluster.resource("S", "Server", "Role");
    cluster.depends("S", "[Disk] and [IP]");
    cluster.set("S", "Folder", &disk);
    cluster.set("S", "Address", address.to_string());
    switches.iter().for_each(|name| cluster.set("S", name, 1));
    assert!(
        !disk.exists() && fs::create_dir_all(disk.join("data")).is_err(),
        "the disk is offline"
    );
    cluster.online("S");
    assert_eq!(cluster.owner("S"), "n1");
    (cluster, disk, (address, PORT).into())
}

#[test]
fn power_failure_calls_nothing_and_ends_sockets_locks_and_daemons() {
    let (mut cluster, disk, server) = role(3, &["StartsDaemon"]);
    let contents = cluster.disk_contents("Disk");
    let daemon = || {
        fs::read_to_string(contents.join("daemon"))
            .expect("written")
            .trim()
            .parse()
            .expect("a number")
    };
    let is_alive = |process: i32| wolfden_os::process_info::start_time(process).is_some();
    let (first, calls) = (daemon(), cluster.calls("S"));
    assert!(is_alive(first) && TcpStream::connect(server).is_ok());

    cluster.kill("n1");
    assert_eq!(cluster.calls("S"), calls);
    assert!(contents.join("marker").exists(), "neither terminate nor drop has run");
    assert!(!is_alive(first) && TcpStream::connect(server).is_err() && !disk.exists());

    cluster.until_online("S");
    assert_eq!(cluster.events(RESOURCE_FAILED), 0, "port and lock were free: {}", cluster.log());
    assert!(TcpStream::connect(server).is_ok() && disk.join("marker").exists());

    let (second, calls) = (daemon(), cluster.calls("S").len());
    cluster.run("kill monitor of S");
    assert!(!is_alive(second));
    assert!(
        cluster.calls("S")[calls..].first().is_none_or(|call| call.entry == "Open"),
        "{}",
        cluster.log()
    );
    cluster.until_online("S");
    let third = daemon();
    drop(cluster);
    assert!(!is_alive(third), "a test leaves no process");
}

#[test]
fn stale_marker_keeps_a_careless_type_from_failing_over() {
    let (mut cluster, ..) = role(3, &["TrustsMarker"]);
    cluster.move_group("Role", "n2");
    cluster.run("until S is Online on n2");
    cluster.kill("n2");
    cluster.until_failed("S");
    assert!(cluster.has_logged("the marker says that a server runs"), "{}", cluster.log());
}

#[test]
fn path_that_a_disk_names_exists_only_on_its_owner() {
    let (mut cluster, disk, _) = role(2, &[]);
    let named_path = || PathBuf::from(fs::read_to_string(disk.join("marker")).expect("written"));
    let on_n1 = named_path();
    assert!(on_n1.join("marker").exists());
    cluster.move_group("Role", "n2");
    cluster.run("until S is Online on n2");
    let on_n2 = named_path();
    assert!(on_n2.join("marker").exists() && fs::create_dir_all(on_n1.join("data")).is_err());
    cluster.offline("Disk");
    assert!(!on_n2.exists());
}

#[test]
fn role_leaves_a_node_that_has_lost_its_storage() {
    let (mut cluster, disk, _) = role(3, &[]);
    cluster.run("cut storage of n1");
    cluster.until("the path of the disk is still there", |_| !disk.exists());
    cluster.until("the role has not moved", |cluster| {
        cluster.owner("S") != "n1" && cluster.state("S") == "Online"
    });
    assert!(disk.join("marker").exists());
}

#[test]
fn one_of_two_nodes_goes_on_only_with_a_witness() {
    let witnesses: [fn(&mut Cluster); 3] =
        [Cluster::disk_witness, Cluster::file_share_witness, |cluster| {
            cluster.disk("Quorum Disk", "Cluster Group");
            cluster.online("Quorum Disk");
            cluster.witness("Quorum Disk");
        }];
    for add_witness in witnesses {
        let (mut cluster, ..) = role(2, &[]);
        cluster.run("dynamic quorum off");
        add_witness(&mut cluster);
        cluster.kill("n1");
        cluster.until_online("S");
        assert_eq!(cluster.owner("S"), "n2");
    }
    let (mut cluster, _, server) = role(2, &[]);
    cluster.run("dynamic quorum off");
    cluster.run("until settled");
    cluster.kill("n1");
    cluster.pass(Duration::from_secs(300));
    assert!(TcpStream::connect(server).is_err(), "{}", cluster.log());
}

#[test]
fn arbitrate_of_the_type_under_test_decides_who_has_the_witness() {
    let mut cluster = Cluster::new(2).with_library("Quorum", quorum_library());
    cluster.resource("Q", "Quorum", "Cluster Group");
    cluster.online("Q");
    cluster.witness("Q");
    cluster.fault("Q", EntryPoint::Arbitrate, Fault::Fail(170));
    cluster.kill("n1");
    let is_called = |cluster: &Cluster, entry| {
        cluster.calls("Q").contains(&RecordedCall { node: "n2".into(), entry })
    };
    cluster.until("n2 has not arbitrated", |cluster| is_called(cluster, "Arbitrate"));
    cluster.pass(Duration::from_secs(120));
    assert!(!is_called(&cluster, "Online"), "{}", cluster.log());
    cluster.repair("Q");
    cluster.run("until Q is Online on n2 within 1200s");
}

#[test]
fn quorum_line_can_name_the_type_under_test() {
    let mut cluster = Cluster::new(2).with_library("Quorum", quorum_library());
    cluster.resource("Q", "Quorum", "Cluster Group");
    cluster.online("Q");
    cluster.run("quorum node and disk Q");
    cluster.run("until votes n1 n2 witness");
    cluster.run("until settled within 600s");
    cluster.kill("n1");
    cluster.run("until witness on n2 within 1200s");
}

#[test]
fn fault_for_one_call_is_used_up_on_all_nodes() {
    let (mut cluster, ..) = role(3, &[]);
    cluster.fault_once("S", EntryPoint::IsAlive, Fault::Fail(1));
    cluster.until("IsAlive has not failed", |cluster| cluster.events(RESOURCE_FAILED) == 1);
    cluster.until_online("S");
    cluster.kill("n1");
    cluster.until_online("S");
    cluster.pass(Duration::from_secs(130));
    assert_eq!(cluster.events(RESOURCE_FAILED), 1, "{}", cluster.log());
}

/// `WOLFDEN_ROLE_STORMS` asks for more.
fn storm_count() -> u64 {
    std::env::var("WOLFDEN_ROLE_STORMS").map_or(6, |count| count.parse().expect("a number"))
}

#[test]
fn correct_type_survives_storms() {
    for seed in seeds(storm_count()) {
        let (mut cluster, disk, server) = role(1 + (seed % 3) as u32, &[]);
        if seed % 3 == 1 {
            cluster.disk_witness();
        }
        let mut checks = 0;
        cluster.storm_with(seed, |_| checks += 1);
        assert!(
            checks > 20 && disk.join("marker").exists() && TcpStream::connect(server).is_ok(),
            "seed {seed}"
        );
    }
}

#[test]
fn storm_that_would_test_nothing_fails() {
    let (mut cluster, disk, _) = role(1, &[]);
    cluster.offline("S");
    cluster.storm(1);
    assert!(disk.join("marker").exists(), "what is offline is brought online first");

    cluster.offline("S");
    cluster.set("S", "Address", "192.0.2.1");
    assert!(failure_of(|| cluster.storm(1)).contains("a storm would test nothing"));
    cluster.kill("n1");
    assert!(failure_of(|| cluster.storm(1)).contains("no node"));
}

#[test]
fn storm_finds_the_stale_marker_and_its_seed_repeats_it() {
    let run = |seed| {
        let storm = std::panic::AssertUnwindSafe(|| role(3, &["TrustsMarker"]).0.storm(seed));
        std::panic::catch_unwind(storm).is_err()
    };
    let seed = (1..=10).find(|seed| run(*seed)).expect("most storms cut the power of the owner");
    let [first, second] = [(); 2].map(|()| {
        let failure = failure_of(|| role(3, &["TrustsMarker"]).0.storm(seed));
        failure.split("What happened:").next().expect("a first part").to_owned()
    });
    assert_eq!(first, second);
    for fragment in [
        &format!("with the seed {seed}: after all faults were cleared, 'S' stayed"),
        "\nkill ",
        "\nheal\n",
    ] {
        assert!(first.contains(fragment), "{fragment:?} is not in\n{first}");
    }
}

#[test]
fn temporary_folder_belongs_to_a_node_and_lasts_until_it_boots() {
    let (mut cluster, disk, _) = role(3, &[]);
    let temp_dir =
        || PathBuf::from(fs::read_to_string(disk.join("temp")).expect("online has written it"));
    let file = temp_dir().join("scratch");
    fs::write(&file, "").expect("the folder exists");
    cluster.run("kill monitor of S");
    cluster.pass(Duration::from_secs(30));
    cluster.until_online("S");
    assert!(file.exists());

    cluster.kill("n1");
    cluster.until_online("S");
    assert!(!file.starts_with(temp_dir()));
    cluster.start("n1");
    cluster.until("the boot has not emptied the folder", |_| !file.exists());
}
