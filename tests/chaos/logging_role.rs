//! A role whose resources append the name of their node to a log for as long as they run. The logs
//! show where each resource ran and in what order, whatever the cluster believes.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::{Value, json};
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::windows::{self, WINE_START_TIMEOUT, windows_path};
use wolfden_tests::{artifacts, eventually, groups, processes};

pub(crate) const NODES: [&str; 3] = ["n1", "n2", "n3"];
pub(crate) const GROUP: &str = "Role";

/// Online starts a daemon that leaves its session and clears its environment. Terminate hangs, and
/// writes to the log too.
const SCRIPT: &str = r#"#!/bin/sh
loop="while echo $WOLFDEN_NODE >>'$WOLFDEN_SHARED_DIR/${2:-Script}.log'; do sleep 0.05; done"
case "$1" in
Online) env -i PATH="$PATH" setsid sh -c "$loop" >/dev/null 2>&1 & ;;
Terminate | Run) exec sh -c "$loop" ;;
esac
"#;

/// A lab of three nodes with the role.
pub(crate) struct LoggingRole {
    pub(crate) lab: Lab,
    pub(crate) test_dir: TestDir,
    pub(crate) resources: Vec<&'static str>,
}

impl LoggingRole {
    /// Starts a lab with an empty role on n1.
    pub(crate) fn new() -> LoggingRole {
        let test_dir = TestDir::new();
        let lab = Lab::up(&test_dir, 3);
        LoggingRole::in_lab(lab, test_dir)
    }

    pub(crate) fn in_lab(lab: Lab, test_dir: TestDir) -> LoggingRole {
        lab.wait_for_nodes(&NODES, "Up");
        groups::set_properties(&lab, "/cluster", json!({ "QuarantineThreshold": 0 }));
        let source = artifacts::root().join("tests/fixtures/chaos/logging_library.c");
        groups::register_type(&lab, "Probe", &artifacts::c_library(&source, test_dir.path()));
        groups::create(&lab, GROUP);
        groups::move_empty(&lab, GROUP, "n1");
        LoggingRole { lab, test_dir, resources: Vec::new() }
    }

    fn add(&mut self, name: &'static str, kind: &str, parameters: Value) {
        groups::create_resource(&self.lab, GROUP, name, kind, parameters);
        self.resources.push(name);
    }

    /// Adds a thread of `logging_library.c`, whose behaviour depends on `name`.
    pub(crate) fn add_thread(&mut self, name: &'static str) {
        self.add(name, "Probe", json!({}));
    }

    /// Adds a script with a daemon, and an application.
    pub(crate) fn add_programs(&mut self) {
        let script = self.test_dir.shared_dir().join("probe.sh");
        fs::write(&script, SCRIPT).expect("written");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("executable");
        self.add("Script", "Generic Script", json!({ "ScriptFilepath": script }));
        self.add(
            "Program",
            "Generic Application",
            json!({ "CommandLine": format!("{} Run Program", script.display()) }),
        );
    }

    /// Adds `logging_service.c`. It is installed only on n1 and n2.
    pub(crate) fn add_windows_service(&mut self) {
        let _ = windows::build_dir();
        let source = artifacts::root().join("tests/fixtures/chaos/logging_service.c");
        let program = windows::c_program(&source, self.test_dir.path());
        let log = self.test_dir.shared_dir().join("Service.log");
        for node in ["n1", "n2"] {
            let run_dir = lab::run_dir(&self.test_dir, node).display().to_string();
            let command_line = format!("{} {} {node}", windows_path(&program), windows_path(&log));
            self.cli(&["wine", "run", &run_dir, &program.display().to_string(), &command_line]);
        }
        self.add("Service", "Generic Service", json!({ "ServiceName": "Logger" }));
        self.cli(&["resource", "Service", "/removeowner:n3"]);
    }

    pub(crate) fn bring_online(&self) {
        self.lab.request_ok("POST", &format!("/groups/{GROUP}/online"), json!({}));
        self.lab.wait_until_timeout(WINE_START_TIMEOUT, &format!("/groups/{GROUP}"), |group| {
            group["State"] == "Online"
        });
        self.wait_for_lines_of("n1");
    }

    /// Runs the `cluster` command, and returns its output.
    #[track_caller]
    pub(crate) fn cli(&self, args: &[&str]) -> String {
        let output = lab::run_cli(&self.test_dir, args);
        let text = processes::combined_output(&output);
        assert!(output.status.success(), "{args:?}: {text}");
        text
    }

    fn log(&self, resource: &str) -> String {
        fs::read_to_string(self.test_dir.shared_dir().join(format!("{resource}.log")))
            .unwrap_or_default()
    }

    /// Waits until each resource has written ten more lines on this node.
    pub(crate) fn wait_for_lines_of(&self, node: &str) {
        let count =
            |resource: &&str| self.log(resource).lines().filter(|line| *line == node).count();
        let before: Vec<usize> = self.resources.iter().map(count).collect();
        for (resource, before) in self.resources.iter().zip(before) {
            let describe = || format!("{resource} runs on {node}\n{}", self.lab.logs(&NODES));
            eventually(describe, || count(resource) >= before + 10);
        }
    }

    /// The nodes that have written to a resource's log, in order, without repetitions.
    pub(crate) fn writers(&self, resource: &str) -> Vec<String> {
        let mut nodes: Vec<String> = self.log(resource).lines().map(str::to_owned).collect();
        nodes.dedup();
        nodes
    }

    /// Asserts that no node has logged one of these events.
    #[track_caller]
    pub(crate) fn assert_no_events(&self, ids: &[u32]) {
        let logs = self.full_logs();
        for id in ids {
            assert!(!logs.contains(&format!("event {id}")), "event {id} was logged:\n{logs}");
        }
    }

    /// The cluster logs of all nodes.
    pub(crate) fn full_logs(&self) -> String {
        let read = |node| {
            fs::read_to_string(self.test_dir.lab_dir().join(node).join("log/cluster.log"))
                .expect("a log")
        };
        NODES.map(read).concat()
    }
}
