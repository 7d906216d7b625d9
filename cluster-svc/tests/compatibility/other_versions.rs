//! The folders of later releases and of unreleased builds are refused untouched.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_format::{CURRENT, Format};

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

fn write_node(folder: &Path, format: Format) {
    fs::create_dir_all(folder.join("log")).expect("the folder can be created");
    fs::write(folder.join("log/cluster.log"), "").expect("the file can be written");
    let identity = serde_json::json!({ "format": format.number, "layout": format.digest, "release": "7.1.0", "unknown_field": true });
    fs::write(folder.join("identity.json"), identity.to_string()).expect("the file can be written");
}

/// Each format that is not known, with the advice for it.
fn unknown_formats() -> [(Format, &'static str); 3] {
    [
        (Format { number: CURRENT.number + 1, ..CURRENT }, "Install that release"),
        (Format { digest: CURRENT.digest.map(|digest| !digest), ..CURRENT }, "`cluster export"),
        (Format { number: 18, digest: None }, "`cluster export"),
    ]
}

#[track_caller]
fn check_instructions(stderr: &str, advice: &str) {
    assert!(stderr.contains("Wolfden 7.1.0") && stderr.contains(advice), "{stderr}");
}

#[test]
fn node_of_an_unknown_format_is_refused() {
    for (format, advice) in unknown_formats() {
        let harness = Harness::new();
        let folder = harness.dir("n1");
        write_node(&folder, format);
        let before = contents(&folder);

        for args in [&[][..], &["--form"], &["--force-quorum"]] {
            check_instructions(&harness.start_failing(&folder, "n1", args), advice);
            assert_eq!(contents(&folder), before, "{args:?}");
        }
    }
}

#[test]
fn lab_of_a_later_release_is_refused() {
    let home = tempfile::tempdir().expect("temp dir");
    let lab = home.path().join("lab");
    let (format, advice) = unknown_formats()[0];
    write_node(&lab.join("n1"), format);
    let before = contents(&lab);

    for args in [&["up"][..], &["up", "--detach"]] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cluster"));
        command
            .args(args)
            .args(["--port", "0", "--dir"])
            .arg(&lab)
            .env("XDG_STATE_HOME", home.path());
        let output = command.output().expect("the command can be started");
        check_instructions(&String::from_utf8_lossy(&output.stderr), advice);
        assert_eq!(contents(&lab), before, "{args:?}");
    }
}
