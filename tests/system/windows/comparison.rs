//! The Wolfden half of the workflow `windows.yml`: the scripts in `tests/windows-comparison`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use wolfden_test_requirements::requires;
use wolfden_tests::lab::Lab;
use wolfden_tests::{artifacts, windows};

use crate::powershell::Shell;

/// The name, calls, states and notes of each experiment. The rules are defined in chapters 1 and 2
/// of docs/reference/windows, and Wolfden's answers to the open questions on the conformance page.
/// `ProviderFails` has no fixed order, and is checked by a comparison.
const EXPECTED: [[&str; 4]; 16] = [
    // The control code is CLUSCTL_RESOURCE_DELETE.
    ["Lifetime", "A.Open A.Online A.Offline A.Control(0x1500006) A.Close", "", ""],
    ["Dependency", "A.Online B.Online B.Offline A.Offline", "A=Offline B=Offline", ""],
    ["Exports", "", "", "Type.StartupEx"],
    ["NoControls", "A.Online", "A=Online", ""],
    [
        "Serialised",
        "A.Online B.Online",
        "A=Online B=Online",
        "B came online while A was OnlinePending",
    ],
    [
        "Terminating",
        "A.Online A.Terminate A.Online",
        "A=Online",
        "A was OfflinePending during Terminate",
    ],
    ["Signal", "A.IsAlive", "A=Online Sender=Online", ""],
    [
        "SharedEvent",
        "A.Online B.Online Sender.Online",
        "A=Online B=Online Sender=Online",
        "IsAlive",
    ],
    ["CheckPoint", "A.Online", "A=Online", ""],
    ["PendingTimeout", "A.Online A.Terminate", "A=Failed", ""],
    ["OfflineFails", "A.Online A.Offline A.Terminate", "A=Failed", ""],
    // The sample DLL cannot come online without a Path.
    ["Rust", "", "A=Failed", "Greeting=Hello, cluster!; Path="],
    ["Threshold", "A.Online A.Terminate A.Online A.Terminate A.Online A.Terminate", "A=Failed", ""],
    ["Retry", "A.Online A.Terminate A.Online A.Terminate A.Online", "A=Online", ""],
    ["Persistent", "A.Online A.Offline", "A=Offline", ""],
    ["Crash", "A.Online B.Online A.Online", "A=Online B=Failed", "event 1230 logged: True"],
];

#[requires(pwsh, wine, mingw)]
#[test]
fn experiments_are_recorded_and_differences_are_reported() {
    let shell = Shell::new();
    let folder = shell.0.path();
    let source = comparison_file("probe.c");
    let _ = windows::c_dll(&source, folder);
    let _ = windows::c_dll_with(&source, folder.join("probe-ex.dll"), &["-DSTARTUP_EX"]);
    // The sample DLL uses the same crate as the Rust template, which takes too long to build.
    fs::copy(windows::build_dir().join("hello_resource.dll"), folder.join("rust.dll"))
        .expect("the sample DLL can be copied");

    // The outcome of `Period` depends on real time, so a busy computer could change it.
    let arguments = "-Dlls . -RustType Hello -Destination out -SettleSeconds 0 -Exclude Period";
    let arguments: Vec<&Path> = arguments.split(' ').map(Path::new).collect();
    shell.run(&[], &comparison_file("Record.ps1"), &arguments);

    let read = |name: &str| fs::read_to_string(folder.join("out").join(name)).expect(name);
    let results: Vec<Value> = serde_json::from_str(&read("results.json")).expect("a JSON array");
    let recorded: Vec<[&str; 4]> = results
        .iter()
        .filter(|result| result["Name"] != "ProviderFails")
        .map(|result| {
            ["Name", "Calls", "States", "Notes"].map(|key| result[key].as_str().expect(key))
        })
        .collect();
    assert_eq!(recorded, EXPECTED);
    assert!(read("n1_cluster.log").contains("Resource Lifetime-A has come online"));
    let registry = fs::read(folder.join("out/cluster.reg")).expect("the registry is exported");
    // The export is in UTF-16.
    assert!(String::from_utf8_lossy(&registry).replace('\0', "").contains("Dependency-B"));

    let cases = [
        ("ProviderFails", "A.Online B.Online A.Terminate B.Offline A.Online B.Online", "Same"),
        ("ProviderFails", "A.Online B.Online B.Offline A.Terminate A.Online B.Online", "Same"),
        (
            "ProviderFails",
            "A.Online B.Online B.Terminate A.Terminate A.Online B.Online",
            "**Differs**",
        ),
        ("Dependency", "A.Online B.Online A.Offline B.Offline", "**Differs**"),
    ];
    for (name, calls, verdict) in cases {
        let mut on_windows = results.clone();
        let result = on_windows.iter_mut().find(|result| result["Name"] == name).expect(name);
        result["Calls"] = calls.into();
        let file = shell.write("windows.json", &Value::from(on_windows).to_string());

        let files = [file.as_path(), Path::new("out/results.json")];
        let report = shell.run(&[], &comparison_file("Compare.ps1"), &files);
        let count = usize::from(verdict != "Same");
        assert!(report.contains(&format!("differ in {count} of 17")), "{calls}: {report}");
        assert!(report.contains(&format!("| {name} | {verdict} |")), "{calls}: {report}");
    }
}

#[requires(pwsh)]
#[test]
fn recording_is_refused_on_a_node_of_a_cluster() {
    let shell = Shell::new();
    let lab = Lab::up(&shell.0, 1);
    let script = shell.write(
        "refusal.ps1",
        r#"try { & $args[0] . Hello out } catch { "running: $_" }
        Stop-Cluster -Force
        try { & $args[0] . Hello out } catch { "stopped: $_" }"#,
    );

    let output = shell.run(&[], &script, &[&comparison_file("Record.ps1")]);
    for state in ["running", "stopped"] {
        let refusal = format!("{state}: This computer already belongs to a cluster");
        assert!(output.contains(&refusal), "{output}");
    }
    assert!(!shell.0.path().join("out").exists());
    lab.shutdown();
}

fn comparison_file(name: &str) -> PathBuf {
    artifacts::root().join("tests/windows-comparison").join(name)
}
