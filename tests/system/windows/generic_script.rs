//! Generic Script with scripts for Windows, unmodified: the script engines of Wine run them.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::windows::{self, WINE_START_TIMEOUT, windows_path};
use wolfden_tests::{artifacts, groups};

fn script_path(name: &str) -> PathBuf {
    artifacts::root().join("tests/fixtures/generic_scripts").join(name)
}

#[requires(wine, mingw)]
#[test]
fn vbscript_and_jscript_run_unmodified() {
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 2);
    lab.wait_for_nodes(&["n1", "n2"], "Up");
    let folder = test_dir.path().join("managed");
    groups::create(&lab, "G");
    let properties = json!({ "ScriptFilepath": script_path("manages_folder.vbs"), "Folder": windows_path(&folder) });
    groups::create_resource(&lab, "G", "Keeper", "Generic Script", properties);
    groups::set_properties(
        &lab,
        "/resources/Keeper",
        json!({ "LooksAlivePollInterval": 200, "IsAlivePollInterval": 500 }),
    );
    lab.request_ok("POST", "/groups/G/online", json!({}));
    lab.wait_until_timeout(WINE_START_TIMEOUT, "/groups/G", |group| group["State"] == "Online");
    assert!(folder.is_dir(), "Online creates the folder");
    // Its variables live as long as the resource is online.
    lab.wait_until("/resources/Keeper/parameters", |parameters| {
        parameters["Rounds"]["Value"].as_u64() >= Some(3)
    });
    let log = lab.logs(&["n1", "n2"]);
    for part in ["the script is loaded", "Keeper works in Z:\\", "since 2"] {
        assert!(log.contains(part), "{part}: {log}");
    }

    // Delete the folder that it monitors: it fails, and is restarted.
    std::fs::remove_dir_all(&folder).expect("the folder can be removed");
    lab.wait_until_timeout(WINE_START_TIMEOUT, "/resources/Keeper", |_| folder.is_dir());
    let owner = groups::owner(&lab, "G");
    let other = if owner == "n1" { "n2" } else { "n1" };
    lab.post_and_wait("/groups/G/move", json!({ "Node": other }));
    lab.wait_until_timeout(WINE_START_TIMEOUT, "/groups/G", |group| {
        group["State"] == "Online" && group["OwnerNode"] == other
    });
    lab.post_and_wait("/groups/G/offline", json!({}));
    assert!(!folder.exists(), "Offline removes the folder");

    // JScript: the script's own error message is reported.
    groups::create_resource(
        &lab,
        "G",
        "Failing",
        "Generic Script",
        json!({ "ScriptFilepath": script_path("fails_on_purpose.js"), "Code": 5 }),
    );
    groups::set_properties(
        &lab,
        "/resources/Failing",
        json!({ "LooksAlivePollInterval": 200, "RestartAction": 0 }),
    );
    lab.request_ok("POST", "/resources/Failing/online", json!({}));
    let failing = lab.wait_until_timeout(WINE_START_TIMEOUT, "/resources/Failing", |failing| {
        failing["State"] == "Failed"
    });
    assert!(failing["LastError"].to_string().contains("it returned 5"), "{failing}");
    lab.request_ok("PATCH", "/resources/Failing/parameters", json!({ "Code": 0 }));
    lab.request_ok("POST", "/resources/Failing/online", json!({}));
    lab.wait_until_timeout(WINE_START_TIMEOUT, "/resources/Failing", |failing| {
        failing["LastError"].to_string().contains("undefinedObject")
    });
    lab.shutdown();
}

/// Starts a script as a resource that is not restarted, in a group of its own. Returns the resource
/// once it is in `state`.
fn start_script(lab: &Lab, name: &str, mut parameters: Value, script: &Path, state: &str) -> Value {
    let (group, path) = (format!("{name}Group"), format!("/resources/{name}"));
    parameters["ScriptFilepath"] = json!(script);
    groups::create(lab, &group);
    groups::create_resource(lab, &group, name, "Generic Script", parameters);
    groups::set_properties(
        lab,
        &path,
        json!({ "LooksAlivePollInterval": 200, "RestartAction": 0 }),
    );
    lab.request_ok("POST", &format!("{path}/online"), json!({}));
    let resource = lab.wait_until_timeout(WINE_START_TIMEOUT, &path, |resource| {
        resource["State"] == state || resource["State"] == "Failed"
    });
    assert_eq!(resource["State"], state, "{resource}\n{}", lab.logs(&["n1"]));
    resource
}

#[requires(wine, mingw)]
#[test]
fn scripts_get_what_they_commonly_use_and_fail_for_what_is_missing() {
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    lab.wait_for_nodes(&["n1"], "Up");
    let check_failure = |name: &str, script: &Path, parts: &[&str]| {
        let error = start_script(&lab, name, json!({}), script, "Failed")["LastError"].to_string();
        parts.iter().for_each(|part| assert!(error.contains(part), "{part}: {error}"));
    };
    let check_passed = |prefix: &str, count: usize| {
        lab.wait_until("/nodes/n1", |_| lab.logs(&["n1"]).matches(prefix).count() >= count);
        let log = lab.logs(&["n1"]);
        let is_passed = |line: &&str| line.contains(prefix) && line.trim_end().ends_with(": ok");
        assert_eq!(log.lines().filter(is_passed).count(), count, "{log}");
    };

    start_script(&lab, "Supplied", json!({}), &script_path("supplied_members.vbs"), "Online");
    check_passed("CHECK ", 34);
    // It runs netsh and schtasks in order to see them fail.
    start_script(
        &lab,
        "Common",
        json!({ "TolerateMissing": 1 }),
        &script_path("common_needs.vbs"),
        "Online",
    );
    check_passed("CASE ", 10);
    assert!(
        lab.logs(&["n1"]).contains("schtasks.exe is not available"),
        "what is tolerated is still logged"
    );

    check_failure(
        "Shell",
        &script_path("runs_powershell.vbs"),
        &["powershell.exe is not available", "it returned 1"],
    );
    lab.wait_until("/events?limit=10000", |events| {
        events.to_string().contains("powershell.exe is not available")
    });
    let hidden = [
        "object Microsoft.ApplicationHost.AdminManager is not registered",
        "WinNT://./Spooler",
        "WebAdministration is not available",
        "class Win32_Share",
        "service ftpsvc is not installed",
        "service w3svc is not installed",
        "program iisreset",
        "program dnscmd",
        "wevtutil.exe is not",
        "net.exe is not",
        "ping.exe is not",
        "certutil.exe is not",
        "Popup",
        "Eval",
    ];
    check_failure(
        "Hiding",
        &script_path("hides_errors.vbs"),
        &[hidden[0], "the cluster log has", "TolerateMissing"],
    );
    for part in hidden {
        lab.wait_until("/nodes/n1", |_| lab.logs(&["n1"]).contains(part));
    }
    check_failure(
        "Catching",
        &script_path("hides_errors.js"),
        &["IsAlive", "object Vendor.Monitor is not registered"],
    );

    let script = test_dir.path().join("reads.vbs");
    std::fs::write(
        &script,
        "\nvalue = CreateObject(\"WScript.Shell\").RegRead(\"HKLM\\Software\\No\\Such\")\n",
    )
    .expect("written");
    check_failure("Reading", &script, &["line 2", "0x80070002, ERROR_FILE_NOT_FOUND"]);

    // A stub fails whoever runs it.
    groups::create(&lab, "Programs");
    groups::create_resource(
        &lab,
        "Programs",
        "Program",
        "Generic Application",
        json!({ "CommandLine": "netsh.exe show" }),
    );
    groups::set_properties(&lab, "/resources/Program", json!({ "RestartAction": 0 }));
    lab.request_ok("POST", "/resources/Program/online", json!({}));
    let program = lab.wait_until_timeout(WINE_START_TIMEOUT, "/resources/Program", |program| {
        program["State"] == "Failed"
    });
    assert!(program["LastError"].to_string().contains("netsh.exe is not available"), "{program}");
    lab.shutdown();
}

#[requires(wine, mingw)]
#[test]
fn inspect_lists_what_a_script_uses_and_wolfden_lacks() {
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let inspect = |script: &Path, code: i32| {
        let output = run_cli(&test_dir, &["dll", "inspect", &script.display().to_string()]);
        assert_eq!(output.status.code(), Some(code), "{}", combined_output(&output));
        combined_output(&output)
    };
    let report = inspect(&script_path("hides_errors.vbs"), 1);
    let expected = [
        "  line 4: object WScript.Shell: available",
        "problem: line 6: object Microsoft.ApplicationHost.AdminManager: not available",
        "problem: line 8: WMI namespace root\\WebAdministration: not available",
        "problem: line 10: WMI class Win32_Share: not available",
        "  line 11: WMI class Win32_Service: available",
        "problem: line 13: program dnscmd: not available",
        "problem: line 14: program wevtutil.exe: not available: Wine implements this feature only \
         as a stub",
        "problem: line 18: function Eval: not available",
    ];
    expected.iter().for_each(|line| assert!(report.contains(line), "{line}: {report}"));

    // Nothing of a script runs.
    let (script, trace) = (test_dir.path().join("sound.vbs"), test_dir.path().join("has run"));
    let sound = std::fs::read_to_string(script_path("supplied_members.vbs")).expect("read");
    let creates = format!(
        "CreateObject(\"Scripting.FileSystemObject\").CreateFolder \"{}\"\n",
        windows_path(&trace)
    );
    std::fs::write(&script, sound + &creates).expect("written");
    inspect(&script, 0);
    assert!(!trace.exists());
}
