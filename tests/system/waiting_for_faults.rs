//! `--wait` in a lab. The rule itself is tested in virtual time, and `fault_parity::sequences`
//! compares the two.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::test_dir::TestDir;

/// A lab of three nodes with the group App, whose script takes two seconds to come online on n1.
fn lab_with_slow_role(test_dir: &TestDir) -> Lab {
    let script = test_dir.path().join("slow.sh");
    let text = r#"#!/bin/sh
        [ "$1" = Online ] || exit 0
        sleep 2
        for _ in $(seq 600); do [ -e "$0.hold" ] || break; sleep 0.1; done
    "#;
    fs::write(&script, text).expect("the script can be written");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("it is ours");

    let lab = Lab::up(test_dir, 3);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    let path = format!("ScriptFilepath={}", script.display());
    run(&lab, &["group", "create", "App"]);
    run(
        &lab,
        &[
            "resource",
            "create",
            "Slow",
            "--group",
            "App",
            "--type",
            "Generic Script",
            "--param",
            &path,
        ],
    );
    run(&lab, &["group", "online", "App", "--node", "n1", "--wait"]);
    lab
}

#[track_caller]
fn run(lab: &Lab, words: &[&str]) -> Value {
    lab.request_ok("POST", "/lab/commands", json!({ "Words": words }))
}

#[test]
fn role_has_failed_over_when_the_wait_ends() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    run(&lab, &["lab", "freeze", "n1", "--wait"]);

    let group = lab.get("/groups/App?consistent=true");
    assert_eq!(group["State"], "Online", "{group}");
    assert_ne!(group["OwnerNode"], "n1", "{group}");
    lab.shutdown();
}

#[test]
fn wait_ends_after_a_harmless_fault_and_after_a_loss_of_quorum() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    let harmless = run(&lab, &["lab", "cut", "storage", "of", "n3", "--wait"]);
    assert_ne!(harmless["TimedOut"], true);
    assert_eq!(lab.get("/groups/App")["OwnerNode"], "n1");

    let fatal = lab.request_ok("POST", "/lab/kill?wait=60", json!({ "Nodes": ["n2", "n3"] }));
    assert_ne!(fatal["TimedOut"], true);
    assert_eq!(lab.get("/cluster")["Quorate"], false);
    lab.shutdown();
}

/// Every node keeps quorum until the cluster removes one end of the link.
#[test]
fn one_end_of_a_cut_link_is_down_when_the_wait_ends() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);
    run(&lab, &["group", "move", "App", "n3", "--wait"]);

    run(&lab, &["lab", "cut", "n2", "n3", "--wait"]);

    let survivor = lab.node("n1");
    assert_eq!(survivor.get("/nodes/n3?consistent=true")["State"], "Down");
    let group = survivor.get("/groups/App?consistent=true");
    assert!(group["State"] == "Online" && group["OwnerNode"] != "n3", "{group}");
    lab.shutdown();
}

#[test]
fn wait_keeps_its_time_limit() {
    let test_dir = TestDir::new();
    let lab = lab_with_slow_role(&test_dir);

    // The role cannot come online until this file is removed, however slowly the lab responds.
    let hold = test_dir.path().join("slow.sh.hold");
    fs::write(&hold, "").expect("the file can be written");

    let response = run(&lab, &["lab", "kill", "n1", "--wait", "1"]);

    assert_eq!(response["TimedOut"], true, "{response}");
    assert_ne!(response["WaitingFor"], json!(null), "{response}");

    fs::remove_file(&hold).expect("the file exists");
    let token = json!({ "WaitToken": response["WaitToken"] });
    assert_eq!(lab.request_ok("POST", "/settled?wait=60", token)["Pending"], false);
    assert_eq!(lab.get("/groups/App?consistent=true")["State"], "Online");
    lab.shutdown();
}

#[requires(namespaces, ip)]
#[test]
fn up_and_apply_wait_for_the_roles_that_they_start_and_fail_with_them() {
    crate::platforms::run(&[r#"
        printf '#!/bin/sh\n[ "$1" = Online ] && sleep "$RESOURCE_SECONDS"\nexit 0\n' >slow.sh
        printf '#!/bin/sh\n[ "$1" != Online ]\n' >broken.sh
        chmod +x slow.sh broken.sh
        role() {
            printf '[[groups]]\nname = "%s"\nproperties = { PersistentState = 1 }\n' "$1"
            printf '[[groups.resources]]\nname = "%s App"\ntype = "Generic Script"\n' "$1"
            printf 'parameters = { ScriptFilepath = "./%s.sh", Seconds = "%s" }\n' "$2" "${3-0}"
            printf 'properties = { RestartAction = 0 }\n'
        }
        fails_with() { local pattern=$1; shift; ! "$@" 2>error && grep -E "$pattern" error; }

        printf 'nodes = [{ name = "n1" }, { name = "n2" }]\n[cluster]\ntiming = "lab"\n' >cluster.toml
        role Old broken >>cluster.toml
        fails_with "'Old' ended in state Failed" cluster up cluster.toml --dir lab --detach --wait
        # The lab belongs to cluster.toml, so other files need its name.
        export CLUSTER_ENDPOINT=WOLFDEN

        # Neither the failed role nor the one that is still starting concerns the next file.
        role Slow slow 150 >slow.toml
        fails_with "after 2 seconds: 'Slow App' is still OnlinePending" cluster apply slow.toml --wait 2
        role Db slow 2 >db.toml
        cluster apply db.toml --wait
        shows 'Db .* Online' cluster group list
        shows 'Slow .* Pending' cluster group list

        role New broken >new.toml
        fails_with "'New' ended in state Failed" cluster apply new.toml --wait
        cluster lab kill n1 n2
        cluster down"#]);
}

#[test]
fn scenario_with_real_processes_waits_as_a_simulation_does() {
    let scenario = "nodes 3
        group Web on n1 preferred n1 n2 set GroupStartDelay 8000
        resource App in Web set RestartAction 0
        online Web
        begin
        cluster lab kill n1 --wait
        expect Web Online on n2
        cluster lab start n1 --wait
        kill n2
        until settled within 40s
        expect Web Online
        App fails online
        cluster resource restart App --wait
        expect Web Failed";
    let test_dir = TestDir::new();
    let file = test_dir.path().join("waits.scenario").display().to_string();
    fs::write(&file, scenario).expect("the file can be written");

    for mode in [&[][..], &["--real"]] {
        let output = run_cli(&test_dir, &[&["scenario", "run", "--json", &file], mode].concat());
        let stdout = String::from_utf8_lossy(&output.stdout);
        let report: Value =
            serde_json::from_str(stdout.lines().next().expect("a report")).expect("JSON");
        let [failure] = &report["Failures"].as_array().expect("a list")[..] else {
            panic!("{report}")
        };
        assert_eq!(failure["Line"], 13, "{report}");
        assert!(failure["Text"].to_string().contains("'App' ended in state Failed"), "{report}");
    }
}
