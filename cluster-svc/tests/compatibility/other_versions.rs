//! The folders of other versions are refused untouched.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_node::format;

use crate::quorum::harness::Harness;

/// Every file and folder below `folder`, with the content of each file.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).into_iter().flatten() {
        let path = entry.expect("an entry").path();
        found.extend(contents(&path));
        found.insert(path.clone(), fs::read(path).ok());
    }
    found
}

fn write_node(folder: &Path, version: u32) {
    fs::create_dir_all(folder.join("log")).expect("the folder can be created");
    fs::write(folder.join("log/cluster.log"), "").expect("the file can be written");
    let identity = serde_json::json!({ "format": version, "unknown_field": true });
    fs::write(folder.join("identity.json"), identity.to_string()).expect("the file can be written");
}

#[track_caller]
fn check_instructions(stderr: &str) {
    assert!(
        stderr.contains("`cluster export FILE`") && stderr.contains("`cluster apply FILE`"),
        "{stderr}"
    );
}

#[test]
fn node_of_an_older_or_newer_version_is_refused() {
    for version in [format::VERSION - 1, format::VERSION + 1] {
        let harness = Harness::new();
        let folder = harness.dir("n1");
        write_node(&folder, version);
        let before = contents(&folder);

        for args in [&[][..], &["--form"], &["--force-quorum"]] {
            check_instructions(&harness.start_failing(&folder, "n1", args));
            assert_eq!(contents(&folder), before, "{args:?}");
        }
    }
}

#[test]
fn lab_of_another_version_is_refused() {
    let home = tempfile::tempdir().expect("temp dir");
    let lab = home.path().join("lab");
    write_node(&lab.join("n1"), format::VERSION - 1);
    let before = contents(&lab);

    for args in [&["up"][..], &["up", "--detach"]] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cluster"));
        command
            .args(args)
            .args(["--port", "0", "--dir"])
            .arg(&lab)
            .env("XDG_STATE_HOME", home.path());
        let output = command.output().expect("the command can be started");
        check_instructions(&String::from_utf8_lossy(&output.stderr));
        assert_eq!(contents(&lab), before, "{args:?}");
    }
}
