//! What each release has stored opens whole. `tests/fixtures/releases/record.sh` describes the
//! archives, and each has in `expected/` what its own release reported.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use base64::prelude::*;
use serde_json::{Value, json};
use wolfden_api::registry::Command as RegistryCommand;
use wolfden_engine::state::ClusterState;
use wolfden_format::RELEASES;
use wolfden_node::store::identity::Identity;
use wolfden_node::store::node_dirs::NodeDirs;
use wolfden_node::store::{self, backup, upgrade};
use wolfden_test_requirements::requires;
use wolfden_test_support::wait::holds_within;
use wolfden_tests::artifacts;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::rest_client::RestClient;
use wolfden_tests::test_dir::TestDir;
use wolfden_view::simulation::{SimulationState, decode_state};

/// The releases that have the archives of `record.sh`.
fn recorded_releases() -> impl Iterator<Item = &'static str> {
    RELEASES.iter().skip(1).map(|release| release.version)
}

/// Unpacks an archive. Wolfden takes its nodes for restored copies.
fn unpack_copy(folder: &Path, name: &str, release: &str) {
    println!("{name} of {release}");
    let archive =
        artifacts::root().join(format!("tests/fixtures/releases/{name}-{release}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--extract", "--no-same-owner", "--file"]).arg(archive).current_dir(folder);
    assert!(tar.status().expect("tar exists").success());
}

/// Unpacks a lab so that its nodes pass for the originals, as on the computer of a user who upgrades.
fn unpack(folder: &Path, name: &str, release: &str) {
    unpack_copy(folder, name, release);
    for node in wolfden_lab::node_folders(&folder.join("lab")) {
        let path = node.join("identity.json");
        let fingerprint = |path: &Path| json!({ "inode": fs::metadata(path).unwrap().ino() });
        let mut identity = read_json(&path);
        identity["origin"]["identity"] = fingerprint(&path);
        identity["origin"]["store"] = fingerprint(&node.join("store/journal.synced"));
        fs::write(path, identity.to_string()).unwrap();
    }
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// Every key and value of a registry export, apart from those that depend on where a node runs, and
/// what libraries report.
fn registry_entries(text: &str) -> BTreeSet<String> {
    let mut key = String::new();
    let mut entries = BTreeSet::new();
    for command in clusreg::reg_text::import(text).expect("an export").commands {
        if let RegistryCommand::CreateKey { path } = command {
            entries.insert(path.clone());
            key = path;
        } else if let RegistryCommand::SetValue { name, value } = command {
            let text = value.as_sz().unwrap_or_default();
            if !text.contains("/tmp/")
                && !text.starts_with("127.0.0.1:")
                && name != "Characteristics"
            {
                entries.insert(format!("{key}: {name} = {text} {value:?}"));
            }
        }
    }
    entries
}

fn read_export(path: &Path) -> String {
    let bytes = fs::read(path).unwrap();
    String::from_utf16le(&bytes[2..]).expect("UTF-16 after a byte order mark")
}

/// The recorded registry entries that `export` lacks.
fn lost_entries(folder: &Path, export: &str) -> Vec<String> {
    let recorded = registry_entries(&read_export(&folder.join("expected/registry.reg")));
    assert!(recorded.len() > 100);
    recorded.difference(&registry_entries(export)).cloned().collect()
}

fn export(test_dir: &TestDir) -> String {
    let file = test_dir.path().join("now.reg");
    let output = run_cli(test_dir, &["registry", "export", "--output", file.to_str().unwrap()]);
    assert!(output.status.success(), "{output:?}");
    read_export(&file)
}

/// Starts the lab's first `nodes`. They must form the same cluster as before, without forcing quorum.
fn start(test_dir: &TestDir, nodes: u32) -> Lab {
    let identity = || Identity::load(&test_dir.lab_dir().join("n1")).unwrap().unwrap();
    let before = identity();
    let lab = Lab::up(test_dir, nodes);
    lab.wait_for_quorum();

    let after = identity();
    assert!(after.is_same_member(&before) && after.secret == before.secret);
    assert_eq!(after.lineage, before.lineage);
    lab
}

/// Checks what every archive has: nodes, roles, the file on the disk and the read-only token.
fn check_whole(test_dir: &TestDir, lab: &Lab) {
    let expected = test_dir.path().join("expected");
    let status = read_json(&expected.join("status.json"));
    for node in status["nodes"].as_array().unwrap() {
        let state = node["State"].as_str().unwrap().replace("Down", "Up");
        lab.wait_for_nodes(&[node["Name"].as_str().unwrap()], &state);
    }
    for group in status["groups"].as_array().unwrap() {
        let path = format!("/groups/{}", group["Name"].as_str().unwrap());
        lab.wait_for_state(&path, group["State"].as_str().unwrap());
    }

    let orders = fs::read_to_string(test_dir.shared_dir().join("disks/shop/orders.txt"));
    assert_eq!(orders.unwrap(), "order 1: three apples\n");
    let token = fs::read_to_string(expected.join("read-only.token")).unwrap();
    assert_eq!(RestClient::with_token(lab.url(), token.trim()).get("/nodes/n1")["Name"], "n1");
}

fn check_last_changes(lab: &RestClient) {
    assert_eq!(lab.get("/groups/Last")["Name"], "Last");
    assert_eq!(lab.get("/registry?key=Last")["Values"][0]["Value"], "acknowledged");
}

fn has_line(lab: &Lab, part: &str) -> bool {
    lab.startup_output().iter().any(|line| line.contains(part))
}

#[test]
fn stopped_lab_opens_whole() {
    for release in recorded_releases() {
        let test_dir = TestDir::new();
        unpack(test_dir.path(), "stopped-lab", release);
        let node = test_dir.lab_dir().join("n1");
        let is_earlier = upgrade::earlier_release(&node).is_some();
        let events = store::peek(&node).map(|(_, stored)| stored.snapshot.index).unwrap();

        let lab = start(&test_dir, 3);

        check_whole(&test_dir, &lab);
        assert_eq!(lab.get("/groups/Shop")["OwnerNode"], "n2");
        assert_eq!(lost_entries(test_dir.path(), &export(&test_dir)), [""; 0]);
        assert_eq!(has_line(&lab, &format!("upgraded from Wolfden {release}")), is_earlier);
        assert!(!has_line(&lab, "is not in effect"), "{:?}", lab.startup_output());
        assert!(!node.join("work/tmp/wolfden-fixtures/home").is_symlink());
        lab.post_and_wait("/groups/Shop/move", json!({ "Node": "n1" }));
        lab.shutdown();

        let (_, stored) = store::peek(&node).unwrap();
        assert_eq!(stored.entries, [], "a clean stop leaves nothing to replay");
        let state = ClusterState::from_store(&stored, 0).unwrap();
        assert_eq!(state.check(), Ok(()));
        let mut notices = state.recent_notices.notices();
        assert!(notices.any(|notice| notice.position.is_some_and(|at| at.index <= events)));
    }
}

#[test]
fn killed_lab_keeps_its_last_changes_and_needs_only_one_node_and_the_disk() {
    for release in recorded_releases() {
        let test_dir = TestDir::new();
        unpack(test_dir.path(), "killed-lab", release);

        let lab = start(&test_dir, 1);
        check_last_changes(&lab);
        lab.node_action("n2", "start");

        check_whole(&test_dir, &lab);
        check_last_changes(&lab.node("n2"));
        lab.shutdown();
    }
}

#[test]
fn node_with_an_old_copy_gets_the_changes_through_a_cloud_witness() {
    for release in recorded_releases() {
        let test_dir = TestDir::new();
        unpack(test_dir.path(), "uneven-lab", release);

        // n1 has no vote, so n2 needs the witness's blobs and its encrypted key.
        let lab = start(&test_dir, 2);
        lab.wait_for_nodes(&["n1", "n2"], "Up");
        check_last_changes(&lab.node("n1"));
        lab.node_action("n3", "start");

        check_whole(&test_dir, &lab);
        assert_eq!(lost_entries(test_dir.path(), &export(&test_dir)), [""; 0]);
        lab.shutdown();
    }
}

/// The lab of 0.4.0 also has a value that today's rules refuse.
#[test]
fn lab_whose_quorum_was_forced_finds_its_witness() {
    for release in recorded_releases() {
        let test_dir = TestDir::new();
        unpack(test_dir.path(), "forced-lab", release);

        let lab = start(&test_dir, 1);

        assert_eq!(lost_entries(test_dir.path(), &export(&test_dir)), [""; 0]);
        assert!(!has_line(&lab, "is not in effect"), "{:?}", lab.startup_output());
        lab.shutdown();
    }
}

#[test]
fn refused_change_is_named_if_no_copy_of_the_registry_has_it() {
    let test_dir = TestDir::new();
    unpack(test_dir.path(), "forced-lab", "0.4.0");
    for node in wolfden_lab::node_folders(&test_dir.lab_dir()) {
        fs::remove_dir_all(node.join("store/registry")).unwrap();
    }

    let lab = start(&test_dir, 2);

    let lost = lost_entries(test_dir.path(), &export(&test_dir));
    assert!(matches!(&lost[..], [entry] if entry.contains(": Role = ")), "{lost:?}");
    let warning = "A request (SetProperties) that was made under Wolfden 0.4.0 is not in effect";
    assert!(has_line(&lab, warning), "{:?}", lab.startup_output());
    assert_eq!(lab.events_containing(warning).len(), 1);
    lab.shutdown();
}

#[test]
fn labs_of_the_first_format_open() {
    for release in ["0.1.0", "0.2.0"] {
        let test_dir = TestDir::new();
        unpack_copy(test_dir.path(), "lab", release);

        let lab = start(&test_dir, 1);
        lab.node_action("n2", "start");

        lab.wait_until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
        assert_eq!(lab.wait_for_state("/groups/Kept", "Online")["PreferredOwners"], json!(["n2"]));
        assert_eq!(lab.get("/groups/Stopped")["State"], "Offline");
        assert_eq!(lab.get("/resources/Second")["DependsOn"], json!(["First"]));
        assert_eq!(lab.get("/registry?key=Kept")["Values"][0]["Value"], "since the first release");
        lab.shutdown();
    }
}

#[test]
fn lab_from_before_files_were_recorded_belongs_to_its_first_file() {
    let test_dir = TestDir::new();
    unpack(test_dir.path(), "stopped-lab", "0.4.0");
    let up = |file: &str| {
        let mut command = Command::new(artifacts::cluster());
        command.args(["up", file, "--port", "0", "--dir", "lab"]).current_dir(test_dir.path());
        command.env("XDG_STATE_HOME", test_dir.state_dir());
        command
    };
    start(&test_dir, 3).shutdown();

    let lab = Lab::start(&test_dir, up("cluster.toml"));
    // The file says n1.
    assert_eq!(lab.wait_for_state("/groups/Shop", "Online")["OwnerNode"], "n2");
    lab.shutdown();

    fs::write(test_dir.path().join("other.toml"), "[cluster]\nname = \"STOPPED\"\n").unwrap();
    let refusal = up("other.toml").output().unwrap();
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("belongs to"), "{refusal:?}");
}

#[test]
fn restored_lab_whose_last_node_is_paused_brings_the_cluster_group_online() {
    let test_dir = TestDir::new();
    unpack_copy(test_dir.path(), "stopped-lab", "0.4.0");

    let lab = Lab::up(&test_dir, 3);

    lab.wait_for_nodes(&["n3"], "Paused");
    lab.wait_for_state("/groups/Cluster Group", "Online");
    lab.wait_for_state("/groups/Shop", "Online");
    lab.shutdown();
}

#[test]
fn backup_is_restored() {
    for release in recorded_releases() {
        let folder = tempfile::tempdir().unwrap();
        unpack_copy(folder.path(), "backup", release);
        let folders = NodeDirs::create(&folder.path().join("node")).unwrap();

        backup::restore(&folder.path().join("backup"), &folders).unwrap();

        let (_, stored) = store::peek(&folders.directory).unwrap();
        let state = ClusterState::from_store(&stored, stored.last_index()).unwrap();
        assert_eq!(state.check(), Ok(()));
        let mut lost = lost_entries(folder.path(), &clusreg::reg_text::export(&state.hive, ""));
        lost.retain(|entry| !entry.starts_with("ReadOnlyTokens"));
        assert_eq!(lost, [""; 0]);
    }
}

#[test]
fn copy_in_a_shared_link_opens() {
    for release in recorded_releases().skip_while(|release| *release != "0.5.0") {
        let folder = tempfile::tempdir().unwrap();
        unpack_copy(folder.path(), "shared-copy", release);
        let copy: SimulationState =
            serde_json::from_value(read_json(&folder.path().join("copy.json"))).unwrap();

        let state = decode_state(&copy.state).unwrap();

        assert_eq!(state.check(), Ok(()));
        assert_eq!(state.node_name(state.find_group("Shop").unwrap().owner), "n2");
        let link = SimulationState::new(&state, copy.conditions).state;
        assert!(decode_state(&link) == Ok(state));
        let mark = [b"wolfden".as_slice(), &wolfden_format::CURRENT.to_bytes()].concat();
        assert!(BASE64_STANDARD.decode(link).unwrap().starts_with(&mark));
    }
}

#[test]
fn released_libclusapi_is_refused_and_the_log_says_what_to_do() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    let token = format!("Bearer {}", lab.token());
    let headers = [("authorization", token.as_str()), ("upgrade", "wolfden-clusapi-5")];

    let response = lab.node("n1").send("GET", wolfden_api::rpc::PATH, None, &headers);

    assert_eq!(response.status, 426);
    let is_logged = || lab.logs(&["n1"]).contains("copy the library of this version");
    assert!(holds_within(Duration::from_secs(10), is_logged));
    lab.shutdown();
}

#[requires(linux)]
#[test]
fn upgrade_that_is_killed_at_any_step_resumes() {
    let test_dir = TestDir::new();
    let source = artifacts::root().join("tests/fixtures/kill_at_step.c");
    let killer = artifacts::c_library(&source, test_dir.path());
    let new_node = |name: &str| -> PathBuf {
        let folder = test_dir.path().join(name);
        fs::create_dir(&folder).unwrap();
        unpack(&folder, "forced-lab", "0.4.0");
        folder.join("lab/n1")
    };
    let upgrade = |node: &Path, last_step: u32| {
        let mut service = Command::new(artifacts::cluster());
        service.args(["service", "run", "--node", "n1", "--setup", "--dir"]).arg(node);
        service.env("LD_PRELOAD", &killer).env("KILL_AT_STEP", last_step.to_string());
        service.env("TMPDIR", test_dir.path()).output().unwrap()
    };
    let old_files = |store: &Path, identity: &Path| {
        [store.join("journal"), identity.join("identity.json")].map(|file| fs::read(file).unwrap())
    };
    let uninterrupted = new_node("uninterrupted");
    assert!(upgrade(&uninterrupted, 0).status.success());

    let mut stages = BTreeSet::new();
    for step in 1..200 {
        let node = new_node(&step.to_string());
        let before = old_files(&node.join("store"), &node);
        let output = upgrade(&node, step);
        if output.status.success() {
            break;
        }
        assert_eq!(output.status.signal(), Some(9), "{output:?}");
        let is_committed = Identity::load(&node).unwrap().unwrap().is_replacing_store;
        let has = |name| node.join(name).exists();
        stages.insert((has("store.new"), is_committed, has("store")));

        let output = upgrade(&node, 0);
        assert!(output.status.success(), "step {step}: {output:?}");
        assert!(upgrade::earlier_release(&node).is_none(), "step {step}");
        assert!(store::peek(&node) == store::peek(&uninterrupted), "step {step}");
        // The first is from the forced quorum.
        let aside = node.join("store.aside-2");
        assert!(old_files(&aside, &aside) == before, "step {step}");
    }
    // Untouched or done, prepared, committed, set aside, and moved into place.
    assert_eq!(stages.len(), 5, "{stages:?}");
}
