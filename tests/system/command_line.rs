//! The `cluster` command in processes of its own, against a lab that it finds by itself.

use std::process::{Command, Output};

use serde_json::Value;
use wolfden_api::codes::win32::ERROR_GROUP_NOT_FOUND;
use wolfden_tests::artifacts;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

/// Runs `cluster` commands with the test's state directory.
struct Shell {
    test_dir: TestDir,
}

/// The exit code and output of a command.
struct CommandOutput {
    args: String,
    code: i32,
    stdout: String,
    stderr: String,
}

impl Shell {
    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(artifacts::cluster());
        command
            .args(args)
            .env("XDG_STATE_HOME", self.test_dir.state_dir())
            .env_remove("CLUSTER_ENDPOINT");
        command
    }

    fn run(&self, args: &[&str]) -> CommandOutput {
        let Output { status, stdout, stderr } =
            self.command(args).output().expect("the command can be started");
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("UTF-8");
        CommandOutput {
            args: args.join(" "),
            code: status.code().expect("ended by itself"),
            stdout: text(stdout),
            stderr: text(stderr),
        }
    }

    fn run_ok(&self, args: &[&str]) -> CommandOutput {
        let outcome = self.run(args);
        assert_eq!(
            (outcome.code, outcome.stderr.as_str()),
            (0, ""),
            "cluster {}: {}",
            outcome.args,
            outcome.stdout
        );
        outcome
    }

    fn json(&self, args: &[&str]) -> Value {
        let outcome = self.run_ok(&[args, &["--json"]].concat());
        serde_json::from_str(&outcome.stdout)
            .unwrap_or_else(|error| panic!("{}: {error}: {}", outcome.args, outcome.stdout))
    }
}

impl CommandOutput {
    fn assert_contains(&self, parts: &[&str]) {
        for part in parts {
            let is_present = self.stdout.contains(part) || self.stderr.contains(part);
            assert!(
                is_present,
                "cluster {}: no {part:?} in {:?} {:?}",
                self.args, self.stdout, self.stderr
            );
        }
    }
}

#[test]
fn cli_discovers_and_controls_lab() {
    let shell = Shell { test_dir: TestDir::new() };

    // With no cluster at the address: a message and a non-zero exit code.
    let unused_address = wolfden_tests::web_poller::free_address(std::net::Ipv4Addr::LOCALHOST);
    let outcome = shell.run(&["--cluster", &format!("http://{unused_address}"), "node", "list"]);
    assert_eq!(outcome.code, 1);
    outcome.assert_contains(&["cannot connect to", "cluster demo"]);

    let lab = Lab::demo(&shell.test_dir);
    check_read_commands(&shell);
    check_write_commands(&shell, &lab);
    check_legacy_syntax(&shell, &lab);
    check_quorum_commands(&shell, &lab);
    check_exit_codes(&shell);
    lab.shutdown();
    let outcome = shell.run(&["node", "list", "--cluster", &format!("http://{unused_address}")]);
    assert_eq!(outcome.code, 1);
    assert!(
        !shell.test_dir.state_dir().join("wolfden/lab.json").exists(),
        "the lab removes its discovery file"
    );
}

#[test]
fn newest_of_two_labs_is_named_and_the_other_is_found_again() {
    let shell = Shell { test_dir: TestDir::new() };
    let older = Lab::up(&shell.test_dir, 1);
    let folder = shell.test_dir.path().join("newer");
    let up = shell.command(&[
        "up",
        "--nodes",
        "1",
        "--port",
        "0",
        "--dir",
        &folder.display().to_string(),
    ]);
    let newer = Lab::start_in(&shell.test_dir, &folder, up);
    let outcome = shell.run(&["lab", "show", "--json"]);
    assert!(outcome.stdout.contains(&format!("\"{}\"", newer.url())), "{}", outcome.stdout);
    outcome.assert_contains(&[
        &format!("using the newest, {}.", newer.url()),
        &format!("--cluster: {}", older.url()),
    ]);
    newer.shutdown();
    assert_eq!(shell.json(&["lab", "show"])["Url"], older.url());
    older.shutdown();
}

fn check_read_commands(shell: &Shell) {
    shell.run_ok(&["status"]).assert_contains(&["n1", "n2", "n3", "Web", "WOLFDEN"]);
    shell.run_ok(&["node", "list"]).assert_contains(&["n1", "Up"]);
    shell.run_ok(&["group", "list"]).assert_contains(&["Web", "Online", "Backup"]);
    shell.run_ok(&["resource", "list"]).assert_contains(&["Web IP", "IP Address"]);
    shell.run_ok(&["quorum", "show"]).assert_contains(&[
        "NodeAndDiskMajority",
        "Cluster Disk 1",
        "votes on n",
    ]);
    shell.run_ok(&["quorum", "explain"]).assert_contains(&["votes are counted"]);
    shell.run_ok(&["log", "--tail", "20"]).assert_contains(&["INFO"]);
    let line = shell.json(&["log", "--node", "n3", "--tail", "1"]);
    assert!(line["Node"] == "n3" && line["Line"].is_string(), "{line}");
    shell.run_ok(&["help", "group"]).assert_contains(&["Usage: cluster group"]);
    for args in [&["events", "--subject", "Nope"][..], &["events", "--why", "--subject", "Nope"]] {
        let outcome = shell.run(args);
        assert_eq!(outcome.code, 2, "{args:?}");
        outcome.assert_contains(&["There is no node, group or resource 'Nope'"]);
    }
    shell.run(&["lab", "pause", "n1"]).assert_contains(&["cluster lab freeze"]);
    shell.run_ok(&["names"]).assert_contains(&["WEB", "127.77.0.10"]);
    let nodes = shell.json(&["node", "list"]);
    assert_eq!(nodes.as_array().map(Vec::len), Some(3), "{nodes}");
    assert_eq!(shell.json(&["group", "show", "web"])["Name"], "Web", "names are case-insensitive");
    assert_eq!(shell.json(&["lab", "show"])["Nodes"][0]["Process"], "running");
    let events = shell.json(&["events", "--limit", "5"]);
    assert_eq!(events.as_array().map(Vec::len), Some(5), "{events}");
    for name in ["bash", "zsh", "fish"] {
        let text = shell.run_ok(&["completions", name]).stdout;
        assert!(text.len() > 1000 && text.contains("cluster"), "{name}: {text}");
    }
}

fn check_write_commands(shell: &Shell, lab: &Lab) {
    // With --wait the command returns when the group has arrived, and shows it there.
    for target in ["n2", "n3", "n1"] {
        shell
            .run_ok(&["group", "move", "Web", "--node", target, "--wait"])
            .assert_contains(&["Web", target, "Online"]);
        assert_eq!(lab.get("/groups/Web")["OwnerNode"], target);
    }
    let response = shell.json(&["resource", "offline", "Web Server", "--wait", "30"]);
    assert_eq!(
        (&response["Accepted"], &response["Resource"]["State"]),
        (&true.into(), &"Offline".into()),
        "{response}"
    );
    shell.run_ok(&["resource", "online", "Web Server", "--wait"]).assert_contains(&["Online"]);
    shell
        .run_ok(&["resource", "fail", "Web Server", "--wait"])
        .assert_contains(&["Its group 'Web' is on n"]);
    shell.run_ok(&["registry", "set", "Test\\Command", "Colour", "blue"]);
    shell.run_ok(&["registry", "get", "Test\\Command", "Colour"]).assert_contains(&["blue"]);
    let file = shell.test_dir.path().join("test.reg");
    shell.run_ok(&["registry", "export", "Test", "--output", &file.display().to_string()]);
    shell.run_ok(&["registry", "delete", "Test", "--tree"]);
    assert_eq!(
        shell.run(&["registry", "get", "Test\\Command"]).code,
        2,
        "ERROR_FILE_NOT_FOUND fits into an exit code"
    );
    shell.run_ok(&["registry", "import", &file.display().to_string()]);
    shell.run_ok(&["registry", "get", "Test\\Command", "Colour"]).assert_contains(&["blue"]);
    shell.run_ok(&["group", "set", "Web", "Priority=1000"]);
    assert_eq!(lab.get("/groups/Web/properties")["Priority"]["Value"], 1000);
    shell.run_ok(&["group", "set", "Web", "Priority="]);
    assert_eq!(lab.get("/groups/Web/properties")["Priority"]["Value"], 2000);
    shell.run_ok(&["lab", "cut", "n1", "n2"]);
    // The nodes may notice the cut only after it has ended.
    shell.run_ok(&["lab", "heal", "--wait"]);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    lab.wait_for_state("/groups/Web", "Online");
}

fn check_legacy_syntax(shell: &Shell, lab: &Lab) {
    shell.run_ok(&["group", "Web", "/moveto:n2", "/wait"]).assert_contains(&["n2"]);
    assert_eq!(lab.get("/groups/Web")["OwnerNode"], "n2");
    shell.run_ok(&["res", "Web IP", "/priv"]).assert_contains(&["127.77.0.10"]);
    shell.run_ok(&["node", "n3", "/pause"]);
    lab.wait_for_state("/nodes/n3", "Paused");
    shell.run_ok(&["node", "n3", "/resume"]);
    lab.wait_for_state("/nodes/n3", "Up");
    shell.run_ok(&["group", "Made", "/create"]);
    shell.run_ok(&["group", "Made", "/ren:Renamed"]);
    shell.run_ok(&["group", "Renamed", "/prop", "Description=by hand"]);
    assert_eq!(lab.get("/groups/Renamed/properties")["Description"]["Value"], "by hand");
    shell.run_ok(&["group", "Renamed", "/delete"]);
    assert_eq!(
        lab.request("GET", "/groups/Renamed", Value::Null).code(),
        Some(ERROR_GROUP_NOT_FOUND)
    );
}

fn check_quorum_commands(shell: &Shell, lab: &Lab) {
    shell.run_ok(&["quorum", "set", "--node-majority"]).assert_contains(&["NodeMajority"]);
    assert_eq!(lab.get("/quorum")["Witness"], Value::Null);
    shell
        .run_ok(&["/quorum:Cluster Disk 1", "/path:MSCS"])
        .assert_contains(&["NodeAndDiskMajority", "votes on n"]);
    assert_eq!(lab.get("/quorum")["QuorumResource"], "Cluster Disk 1");
    shell
        .run_ok(&["quorum", "set", "-NodeAndDiskMajority", "Cluster Disk 1"])
        .assert_contains(&["NodeAndDiskMajority"]);
    // Cutting a node that does not host the witness off from it changes nothing.
    let host = lab.get("/quorum")["Witness"]["HostNode"]
        .as_str()
        .expect("the witness has a host")
        .to_owned();
    let other = ["n1", "n2", "n3"]
        .into_iter()
        .find(|name| *name != host)
        .expect("one of three nodes is not the host");
    shell.run_ok(&["lab", "cut", "storage", "of", other]);
    shell
        .run_ok(&["lab", "show"])
        .assert_contains(&[&format!(
            "{other} is cut off from the storage. To undo that, run: cluster lab restore storage of {other}"
        )]);
    shell.run_ok(&["lab", "restore", "storage", "of", other]);
    assert_eq!(lab.get("/quorum")["Witness"]["HostNode"], host);
    // `node start` accepts the options of the PowerShell cmdlet.
    shell.run_ok(&["lab", "kill", other]);
    lab.wait_for_state(&format!("/nodes/{other}"), "Down");
    shell.run_ok(&["node", "start", other, "-PQ"]).assert_contains(&["was started"]);
    lab.wait_for_nodes(&["n1", "n2", "n3"], "Up");
    shell
        .run_ok(&["node", "start", other, "--clear-quarantine"])
        .assert_contains(&["Cleared the quarantine state"]);
}

fn check_exit_codes(shell: &Shell) {
    let check = |args: &[&str], code: i32, parts: &[&str]| {
        let outcome = shell.run(args);
        assert_eq!(
            outcome.code, code,
            "cluster {}: {} {}",
            outcome.args, outcome.stdout, outcome.stderr
        );
        assert!(!outcome.stderr.is_empty(), "cluster {} fails without a message", outcome.args);
        outcome.assert_contains(parts);
    };
    check(&["group", "show", "nobody"], 1, &["5013", "ERROR_GROUP_NOT_FOUND", "nobody"]);
    check(&["resource", "fail", "nobody"], 1, &["5007"]);
    check(&["node", "pause", "nobody"], 1, &["5042"]);
    check(&["group", "set", "Web", "Priority=9999"], 87, &["Priority"]);
    check(&["group", "delete", "Web"], 145, &["145"]);
    check(&["group", "explode", "Web"], 2, &["not expected"]);
    check(&["group", "move"], 2, &["<NAME>"]);
    check(&["quorum", "set", "--resource", "Web IP"], 1, &["5021", "Arbitrate"]);
    check(&["quorum", "set", "--resource", "nobody"], 1, &["5007"]);
    check(&["quorum", "set", "--path", "x", "--node-majority"], 2, &["--path"]);
    check(&["node", "start", "n1"], 1, &["5023", "must be stopped"]);
    check(&["lab", "cut", "storage", "of", "n9"], 2, &["'n9'", "n1, n2"]);
    check(&["lab", "kill", "n9"], 2, &["'n9'", "n1, n2"]);
    check(&["lab", "kill", "n1", "n9"], 2, &["'n9'", "n1, n2"]);
    assert_eq!(
        shell.json(&["lab", "show"])["Nodes"][0]["Process"],
        "running",
        "none is killed if one is refused"
    );
    let outcome = shell.run(&["group", "show", "nobody", "--json"]);
    let refusal: Value = serde_json::from_str(&outcome.stderr).expect("a refusal is JSON as well");
    assert_eq!(refusal["Error"]["Code"], ERROR_GROUP_NOT_FOUND, "{refusal}");
}

#[test]
fn mistakes_in_a_lab_with_real_timing_are_explained() {
    let shell = Shell { test_dir: TestDir::new() };
    let mut up = shell.command(&[
        "up", "--port", "0", "--nodes", "3", "--name", "DEN", "--timing", "real", "--dir",
    ]);
    up.arg(shell.test_dir.lab_dir());
    let lab = Lab::start(&shell.test_dir, up);
    let logs = lab.logs(&["n2", "n3"]);
    assert!(
        !logs.contains("event 1177"),
        "a joining node does not use a lab's short lease:\n{logs}"
    );
    let run = |args: &[&str]| combined_output(&shell.command(args).output().expect("it starts"));

    let refusal = run(&["lab", "add", "den"]);
    assert!(refusal.contains("cannot be the name of the cluster"), "{refusal}");
    let set_delay =
        |value| run(&["registry", "set", "", "SameSubnetDelay", value, "--type", "REG_DWORD"]);
    assert!(set_delay("0").contains("not valid for this property"));
    assert!(!set_delay("1000").contains("warning"));
    lab.shutdown();
}

#[test]
fn output_file_does_not_overwrite_the_input() {
    let shell = Shell { test_dir: TestDir::new() };
    let input = shell.test_dir.path().join("s.scenario");
    std::fs::write(&input, "nodes 3\n").expect("written");
    for line in [
        "study s.scenario --csv ./s.scenario",
        "study availability s.scenario --svg s.scenario",
        "study merge s.scenario --html s.scenario",
        "scenario run s.scenario --junit s.scenario",
    ] {
        let mut command = shell.command(&line.split(' ').collect::<Vec<_>>());
        let output = combined_output(
            &command.current_dir(shell.test_dir.path()).output().expect("it starts"),
        );
        assert!(output.contains("Choose another file for the output"), "{line}: {output}");
        assert_eq!(std::fs::read_to_string(&input).expect("read"), "nodes 3\n", "{line}");
    }
}
