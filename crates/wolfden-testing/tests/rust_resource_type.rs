//! What the author of a resource type can see in a test: polling, waiting, time limits, properties,
//! faults, failover.

use std::path::PathBuf;

use std::time::Duration;

use resapi::testing::Outcome;
use resapi::{Context, Guard, Properties, ResourceType, Result, Worker};
use tempfile::TempDir;
use wolfden_api::codes::win32::{ERROR_ACCESS_DENIED, ERROR_INVALID_PARAMETER};
use wolfden_testing::{Cluster, EntryPoint, Fault};

/// Takes `Seconds` to come online, with a checkpoint every second if `ReportsProgress`. A file that
/// all nodes see exists while it runs.
struct Sleeper;

#[derive(Properties)]
struct Settings {
    path: PathBuf,
    #[property(default = 0, range = 0..=3_600)]
    seconds: u32,
    #[property(default = true)]
    reports_progress: bool,
    #[property(read_only)]
    _last_node: String,
}

impl ResourceType for Sleeper {
    const NAME: &str = "Sleeper";
    type Properties = Settings;
    type Running = Guard<PathBuf>;

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Guard<PathBuf>> {
        for _ in 0..settings.seconds {
            cx.sleep(Duration::from_secs(1))?;
            if settings.reports_progress {
                cx.checkpoint()?;
            }
        }
        cx.log().info("awake");
        cx.store(Settings::LAST_NODE, "here".into())?;
        std::fs::write(&settings.path, "up")?;
        cx.guard(settings.path, |path| Ok(std::fs::remove_file(path)?))
    }

    fn is_alive(&self, path: &mut Guard<PathBuf>, _: &Context) -> Result {
        Ok(path.metadata().map(drop)?)
    }

    fn offline(&self, path: Guard<PathBuf>, cx: &Worker) -> Result {
        cx.sleep(Duration::from_secs(2))?;
        path.close()
    }
}

fn cluster_with_sleeper(nodes: u32) -> (Cluster, TempDir, PathBuf) {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("sleeper");
    let mut cluster = Cluster::new(nodes).with::<Sleeper>();
    cluster.resource("S", "Sleeper", "Group");
    cluster.set("S", "Path", &path);
    (cluster, dir, path)
}

#[test]
fn progress_wait_uses_virtual_time() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(3);
    cluster.set("S", "Seconds", 300);
    cluster.start_online("S");
    cluster.pass(Duration::from_secs(200));
    assert_eq!(cluster.state("S"), "OnlinePending");
    assert!(!path.exists());
    cluster.until_online("S");
    assert!(path.exists() && cluster.has_logged("<S>: awake"));
    cluster.offline("S");
    assert!(!path.exists());
}

#[test]
fn online_without_checkpoints_fails_after_pending_timeout() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(1);
    cluster.set("S", "Seconds", 1_000);
    cluster.set("S", "ReportsProgress", 0);
    cluster.set("S", "RestartAction", 0);
    cluster.start_online("S");
    cluster.until_failed("S");
    assert_eq!(cluster.reason("S"), "Online made no progress for 180000 ms (PendingTimeout)");
    assert!(!path.exists());
}

#[test]
fn resource_fails_over_when_its_node_dies() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(3);
    cluster.online("S");
    for _ in 0..2 {
        let owner = cluster.owner("S");
        cluster.kill(&owner);
        std::fs::remove_file(&path).expect("a node without power removes nothing");
        cluster.until_online("S");
        assert_ne!(cluster.owner("S"), owner);
        assert!(path.exists());
        cluster.start(&owner);
        cluster.run("until settled");
    }
    let onlines: Vec<String> = cluster
        .calls("S")
        .into_iter()
        .filter(|call| call.entry == "Online")
        .map(|call| call.node)
        .collect();
    assert_eq!(onlines.len(), 3, "{onlines:?}");
    assert_eq!(onlines[0], "n1");
}

#[test]
fn property_table_rejects_invalid_values() {
    let (mut cluster, _dir, _path) = cluster_with_sleeper(1);
    assert_eq!(cluster.try_set("S", "Seconds", 4_000), Err(ERROR_INVALID_PARAMETER));
    assert_eq!(cluster.try_set("S", "LastNode", "x"), Err(ERROR_INVALID_PARAMETER));
    assert_eq!(cluster.try_set("S", "Seconds", 4), Ok(()));
    assert!(cluster.has_logged("choose 0 to 3600"), "{}", cluster.log());
}

#[test]
fn injected_faults_are_detected_and_recovered_from() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(2);
    cluster.set("S", "RestartThreshold", 3);
    // Online fails once: the restart helps.
    cluster.fault_once("S", EntryPoint::Online, Fault::Fail(ERROR_ACCESS_DENIED));
    cluster.online("S");
    assert_eq!(cluster.events(crate::RESOURCE_FAILED), 1, "{}", cluster.log());
    // Online falsely reports success: IsAlive detects it, the type logs why, and the restart helps.
    cluster.offline("S");
    cluster.fault_once("S", EntryPoint::Online, Fault::Lie);
    cluster.start_online("S");
    cluster.until("the resource was not restarted", |_| path.exists());
    assert!(
        cluster.has_logged("clustered role 'Group' failed: the resource is not online"),
        "{}",
        cluster.log()
    );
    cluster.until_online("S");
    // IsAlive hangs: DeadlockTimeout ends the monitor, and the restart helps.
    let before = cluster.calls("S").len();
    cluster.fault_once("S", EntryPoint::IsAlive, Fault::Hang);
    cluster.until("the hung IsAlive was not detected", |cluster| {
        cluster.has_logged("IsAlive of 'S' (Sleeper (in this program)) did not return")
    });
    cluster.until("the resource was not restarted in a new monitor", |cluster| {
        cluster.calls("S")[before..].iter().any(|call| call.entry == "Online")
    });
    cluster.until_online("S");
    // Offline is delayed.
    cluster.fault("S", EntryPoint::Offline, Fault::Delay(Duration::from_secs(60)));
    cluster.start_offline("S");
    cluster.pass(Duration::from_secs(50));
    assert_eq!(cluster.state("S"), "OfflinePending");
    cluster.until_state("S", "Offline");
    cluster.repair("S");
}

#[test]
fn resource_fails_over_from_a_frozen_node() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(3);
    cluster.online("S");
    cluster.freeze("n1");
    cluster.until("the resource has not failed over", |cluster| {
        cluster.owner("S") != "n1" && cluster.state("S") == "Online"
    });
    assert!(path.exists());
    cluster.thaw("n1");
    cluster.run("until settled");
    assert!(path.exists() && cluster.state("S") == "Online", "{}", cluster.log());
}

/// Sleeper's Offline needs two seconds, and a monitor without its service allows one.
#[test]
fn monitor_stops_its_resource_when_the_service_dies() {
    let (mut cluster, _dir, path) = cluster_with_sleeper(3);
    cluster.online("S");
    let before = cluster.calls("S").len();
    cluster.run("kill service of n1");

    cluster.until("the resource has not failed over", |cluster| {
        cluster.owner("S") != "n1" && cluster.state("S") == "Online"
    });
    let calls = cluster.calls("S").split_off(before);
    let on_n1 = calls.iter().filter(|call| call.node == "n1").map(|call| call.entry);
    assert_eq!(on_n1.collect::<Vec<_>>(), ["Offline", "Terminate", "Close"], "{}", cluster.log());
    assert!(path.exists(), "the old owner has removed the file before the new one wrote it");
}

#[test]
fn timed_out_wait_panics_with_the_log() {
    let text = std::panic::catch_unwind(|| {
        let (mut cluster, _dir, _path) = cluster_with_sleeper(1);
        cluster.fault("S", EntryPoint::Online, Fault::Fail(ERROR_ACCESS_DENIED));
        cluster.online("S");
    });
    let text = text.expect_err("it cannot come online");
    let text = text.downcast_ref::<String>().expect("a text");
    for fragment in
        ["'S' is not Online", "What happened:", "> online S", "calls Online of 'S'", "1069"]
    {
        assert!(text.contains(fragment), "{fragment:?} is not in\n{text}");
    }
}

#[test]
fn resapi_testing_and_a_cluster_coexist_in_one_process() {
    let (mut cluster, dir, path) = cluster_with_sleeper(3);
    let other = dir.path().join("other").display().to_string();
    let standalone =
        resapi::testing::open::<Sleeper>("alone", &[("Path", resapi::Value::Sz(other))])
            .expect("it opens");
    cluster.online("S");
    assert_eq!(standalone.online(), Outcome::Online);
    assert!(standalone.has_logged("awake") && cluster.has_logged("<S>: awake"));
    cluster.kill("n1");
    cluster.until_online("S");
    assert!(path.exists());
    assert_eq!(standalone.offline(), Outcome::Offline);
}
