//! The functions of resutils on resources of the built-in types, from one source natively and under
//! Wine.

use std::process::Command;

use serde_json::json;
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, groups, windows};

#[requires(wine, mingw)]
#[test]
fn resource_utilities_work_with_the_built_in_types() {
    let test_dir = TestDir::new();
    let source =
        artifacts::root().join("tests/fixtures/cluster_api/resutils_with_built_in_types.c");
    let api_dir = artifacts::build_dir();
    let native = artifacts::c_program(
        &source,
        test_dir.path(),
        &[&format!("-L{}", api_dir.display()), "-lresutils", "-lclusapi"],
    );
    let program = windows::linked_program(&source, test_dir.path());

    let lab = Lab::up(&test_dir, 1);
    groups::create(&lab, "Role");
    for (name, type_name, parameters, providers) in [
        ("Disk", "Physical Disk", json!({ "DiskPath": "d", "Drive": "Q:" }), None),
        ("Unlettered", "Physical Disk", json!({ "DiskPath": "e" }), None),
        ("Pool", "Storage Pool", json!({}), None),
        ("Address", "IP Address", json!({ "Address": "192.0.2.81" }), None),
        ("Name", "Network Name", json!({ "Name": "ROLE", "Aliases": "orders" }), Some("[Address]")),
        (
            "App",
            "Generic Application",
            json!({ "CommandLine": "true", "UseNetworkName": 1 }),
            Some("[Name] and [Disk]"),
        ),
        ("Share", "File Share", json!({ "Path": "e", "ShareName": "Files" }), Some("[Unlettered]")),
        ("Script", "Generic Script", json!({ "ScriptFilepath": "/bin/true" }), Some("[Pool]")),
    ] {
        groups::create_resource(&lab, "Role", name, type_name, parameters);
        if let Some(providers) = providers {
            groups::set_dependencies(&lab, name, providers);
        }
    }
    lab.post_and_wait("/resources/Unlettered/online", json!({}));
    // An address is mapped when it first comes online, and a name resolves only while it is online.
    lab.post_and_wait("/resources/Name/online", json!({}));
    let share = test_dir.path().join("witness");
    std::fs::create_dir(&share).expect("the folder can be created");
    groups::create_resource(
        &lab,
        "Cluster Group",
        "Witness",
        "File Share Witness",
        json!({ "SharePath": share }),
    );
    lab.post_and_wait("/resources/Witness/online", json!({}));
    let output = lab::run_cli(&test_dir, &["quorum", "set", "--file-share-witness", "Witness"]);
    assert!(output.status.success(), "{}", combined_output(&output));

    // A folder that cannot be used leaves the witness as it was.
    let output =
        lab::run_cli(&test_dir, &["quorum", "set", "--file-share-witness", "/dev/null/share"]);
    assert!(!output.status.success(), "{}", combined_output(&output));
    assert_eq!(lab.get("/resources/Witness/parameters")["SharePath"]["Value"], json!(share));
    assert_eq!(lab.get("/resources/Witness")["State"], "Online");
    assert_eq!(lab.get("/quorum")["QuorumResource"], "Witness");

    let mut natively = Command::new(native);
    natively.env("LD_LIBRARY_PATH", api_dir);
    let mut under_wine = Command::new(artifacts::cluster());
    under_wine.args(["wine", "run"]).arg(lab::run_dir(&test_dir, "n1")).arg(program);
    for mut command in [natively, under_wine] {
        let output = command
            .env("CLUSTER_ENDPOINT", lab.url())
            .output()
            .expect("the command can be started");
        assert_eq!(
            String::from_utf8_lossy(&output.stdout).trim_end(),
            "done",
            "{command:?}: {output:?}"
        );
    }
    lab.shutdown();
}

#[requires(wine, mingw)]
#[test]
fn cluster_api_is_never_unloaded() {
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let source = artifacts::root().join("tests/fixtures/cluster_api/unload.c");

    let native = artifacts::c_program(&source, test_dir.path(), &["-ldl"]);
    let status = Command::new(native).env("LD_LIBRARY_PATH", artifacts::build_dir()).status();
    assert!(status.expect("the program can be started").success());

    let lab = Lab::up(&test_dir, 1);
    super::run_in_wine(&test_dir, "n1", &windows::c_program(&source, test_dir.path()), &[]);
    lab.shutdown();
}
