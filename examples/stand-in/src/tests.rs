//! Lifecycle tests, without a cluster.

use std::time::Duration;

use resapi::Value;
use resapi::testing::{self, Outcome, Resource};

use super::StandIn;
use super::behaviour::{self, Behaviour, Behaviours};

/// The node name is empty, because tests run outside a monitor.
const NODE: &str = "";

fn open(folder: &std::path::Path) -> Resource {
    let folder = Value::Sz(folder.to_str().expect("a plain path").to_owned());
    testing::open::<StandIn>("App", &[("Folder", folder)]).expect("it opens")
}

fn change(folder: &std::path::Path, nodes: &[String], change: impl Fn(&mut Behaviour)) {
    behaviour::update(folder, |behaviours| behaviours.change(nodes, change)).expect("written");
}

#[test]
fn running_lock_is_held_only_while_online() {
    let folder = tempfile::tempdir().expect("a folder");
    let is_running = || behaviour::is_running_on(folder.path(), NODE).expect("a readable folder");
    let app = open(folder.path());
    assert!(!is_running());
    assert_eq!(app.online(), Outcome::Online);
    assert!(is_running() && app.is_alive());
    assert_eq!(app.offline(), Outcome::Offline);
    assert!(!is_running());
    assert_eq!(app.online(), Outcome::Online);
    app.terminate();
    assert!(!is_running());
}

#[test]
fn fails_the_configured_number_of_times() {
    let folder = tempfile::tempdir().expect("a folder");
    change(folder.path(), &[], |settings| {
        (settings.fail_online, settings.fail_offline) = (1, u32::MAX)
    });
    let app = open(folder.path());
    assert_eq!(app.online(), Outcome::Failed);
    app.terminate();
    assert_eq!(app.online(), Outcome::Online);
    for _ in 0..2 {
        assert_eq!(app.offline(), Outcome::Failed);
        app.terminate();
        assert_eq!(app.online(), Outcome::Online);
    }
    assert_eq!(behaviour::read(folder.path()).expect("readable").on(NODE).fail_offline, u32::MAX);

    std::fs::write(folder.path().join(behaviour::FAIL_FILE), "").expect("written");
    assert!(!app.is_alive());
    assert!(app.is_alive(), "the fail file causes only one failure");
}

#[test]
fn delays_and_hangs_as_configured() {
    let folder = tempfile::tempdir().expect("a folder");
    let app = open(folder.path());
    change(folder.path(), &[], |settings| settings.hangs_online = true);
    app.start_online();
    assert_eq!(app.wait_at_most(Duration::from_millis(50)), Outcome::Silent);
    app.terminate();
    assert!(!behaviour::is_running_on(folder.path(), NODE).expect("readable"));
    change(folder.path(), &[], |settings| {
        *settings = Behaviour { online_ms: 20, ..Behaviour::default() }
    });
    let started_at = std::time::Instant::now();
    assert_eq!(app.online(), Outcome::Online);
    assert!(started_at.elapsed() >= Duration::from_millis(20));
}

#[test]
fn malformed_behaviour_file_is_rejected() {
    let folder = tempfile::tempdir().expect("a folder");
    assert_eq!(behaviour::read(folder.path()).expect("none"), Behaviours::default());
    for invalid in ["jump", "jump 1", "online-ms many", "online-ms"] {
        std::fs::write(folder.path().join("behaviour"), invalid).expect("written");
        let error = behaviour::read(folder.path()).expect_err(invalid);
        assert!(error.to_string().contains(invalid), "{error}");
    }
    std::fs::remove_file(folder.path().join("behaviour")).expect("it was there");
    change(folder.path(), &[], |settings| settings.cannot_open = true);
    let value = Value::Sz(folder.path().to_str().expect("plain").to_owned());
    assert!(testing::open::<StandIn>("App", &[("Folder", value)]).is_err());
}

#[test]
fn behaviour_of_one_node_leaves_the_others_alone() {
    let folder = tempfile::tempdir().expect("a folder");
    let on = |node: &str| *behaviour::read(folder.path()).expect("readable").on(node);
    change(folder.path(), &["n2".to_owned()], |settings| settings.fail_online = 2);
    change(folder.path(), &[], |settings| settings.hangs_is_alive = true);
    let common = Behaviour { hangs_is_alive: true, ..Behaviour::default() };
    assert_eq!((on("n1"), on("n2")), (common, Behaviour { fail_online: 2, ..common }));
    change(folder.path(), &[], |settings| *settings = Behaviour::default());
    assert_eq!(behaviour::read(folder.path()).expect("readable"), Behaviours::default());
}

#[test]
fn health_check_fails_the_configured_number_of_times() {
    let folder = tempfile::tempdir().expect("a folder");
    let app = open(folder.path());
    assert_eq!(app.online(), Outcome::Online);
    change(folder.path(), &[], |settings| settings.fail_is_alive = 1);
    assert_eq!((app.is_alive(), app.is_alive()), (false, true));
}
