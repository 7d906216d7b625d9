//! The PowerShell modules of `cluster-svc/powershell`. The checks are the scripts of
//! `tests/fixtures/powershell`.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use wolfden_test_requirements::requires;
use wolfden_tests::artifacts;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::processes::{self, combined_output};
use wolfden_tests::test_dir::TestDir;

/// Runs its arguments where no computer can be restarted: without privileges outside, and without a
/// way to reach init.
const SANDBOX: [&str; 10] = [
    "unshare",
    "--map-root-user",
    "--mount",
    "--pid",
    "--fork",
    "--mount-proc",
    "sh",
    "-c",
    "mount -t tmpfs none /run && exec \"$@\"",
    "sh",
];

/// Keeps .NET from profiling and recompiling code. The scripts end too soon to gain from that.
pub(crate) const DOTNET_SETTINGS: [(&str, &str); 4] = [
    ("DOTNET_MultiCoreJitNoProfileGather", "1"),
    ("DOTNET_TieredPGO", "0"),
    ("DOTNET_TC_CallCountThreshold", "FFFF"),
    ("DOTNET_EnableWriteXorExecute", "0"),
];

/// A folder in which pwsh runs with the modules. Labs that a script has left in it end with it.
pub(crate) struct Shell(pub(crate) TestDir);

impl Shell {
    pub(crate) fn new() -> Shell {
        let shell = Shell(TestDir::new());
        create_cache(&shell.0);
        shell
    }

    /// Runs a script that must succeed, after the words of `wrapper`, and returns what it prints.
    pub(crate) fn run(&self, wrapper: &[&str], script: &Path, arguments: &[&Path]) -> String {
        let words = [wrapper, &["pwsh", "-NoProfile", "-NonInteractive", "-File"]].concat();
        let program = artifacts::cluster();
        let folders = [self.0.path().join("bin"), program.parent().expect("a folder").to_owned()];
        let path =
            std::env::join_paths(folders.into_iter().chain(std::env::split_paths(&search_path())));
        let output = Command::new(words[0])
            .args(&words[1..])
            .arg(script)
            .args(arguments)
            .current_dir(self.0.path())
            .env("PATH", path.expect("no folder has a colon"))
            .env("PSModulePath", artifacts::root().join("cluster-svc/powershell"))
            .env("HOME", self.0.path())
            .env("XDG_STATE_HOME", self.0.state_dir())
            .env("XDG_CACHE_HOME", self.0.path().join("cache"))
            .envs(DOTNET_SETTINGS)
            .envs([("TZ", "Asia/Tokyo"), ("NO_COLOR", "1"), ("POWERSHELL_TELEMETRY_OPTOUT", "1")])
            .env_remove("CLUSTER_ENDPOINT")
            .env_remove("COMPUTERNAME")
            .env_remove("USERDNSDOMAIN")
            .stdin(Stdio::null())
            .output()
            .expect("pwsh can be started");
        assert!(output.status.success(), "{}", combined_output(&output));
        combined_output(&output)
    }

    fn check(&self, wrapper: &[&str], fixture: &str, arguments: &[&Path]) {
        let output = self.run(
            wrapper,
            &artifacts::root().join("tests/fixtures/powershell").join(fixture),
            arguments,
        );
        assert!(output.lines().any(|line| line == "0 checks failed"), "{output}");
    }

    /// Starts `cluster up` or `cluster demo` with the times of Windows, with which a busy machine
    /// loses no node.
    fn start_lab(&self, verb: &str) -> Lab {
        let mut command = Command::new(artifacts::cluster());
        command.args([verb, "--port", "0", "--timing", "real", "--dir"]).arg(self.0.lab_dir());
        Lab::start(&self.0, command)
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> PathBuf {
        let file = self.0.path().join(name);
        fs::create_dir_all(file.parent().expect("a folder")).expect("the folder can be created");
        fs::write(&file, text).expect("the file can be written");
        file
    }

    fn remaining_processes(&self) -> Vec<processes::Process> {
        processes::referencing(&self.0.state_dir().display().to_string())
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        for process in self.remaining_processes() {
            lab::signal(process.id, Signal::KILL);
        }
    }
}

/// Creates a test's `XDG_CACHE_HOME`. The tests share the compiled module, but not the caches of
/// pwsh, which two processes must not write at once.
pub(crate) fn create_cache(test_dir: &TestDir) -> PathBuf {
    let (shared, cache) =
        (Path::new(env!("CARGO_TARGET_TMPDIR")).join("powershell"), test_dir.path().join("cache"));
    for folder in [&shared, &cache] {
        fs::create_dir_all(folder).expect("the folder can be created");
    }
    symlink(shared, cache.join("wolfden")).expect("the link can be created");
    cache
}

fn search_path() -> std::ffi::OsString {
    std::env::var_os("PATH").unwrap_or_default()
}

#[requires(pwsh)]
#[test]
fn no_parameter_is_ignored_and_the_page_of_cmdlets_is_current() {
    let shell = Shell::new();
    let (made, committed) = (
        shell.0.path().join("page.md"),
        artifacts::root().join("docs/reference/powershell-cmdlets.md"),
    );
    shell.check(&[], "Definitions.ps1", &[&made]);
    let text = fs::read_to_string(made).expect("the script writes the page");
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        fs::write(&committed, &text).expect("docs can be written");
    }
    let is_current = fs::read_to_string(committed).is_ok_and(|page| page == text);
    assert!(
        is_current,
        "docs/reference/powershell-cmdlets.md is stale: run this test with UPDATE_EXPECT=1, and \
         commit it"
    );
}

#[requires(pwsh, user_namespaces)]
#[test]
fn script_does_not_restart_this_computer() {
    let shell = Shell::new();
    let marker = shell.0.path().join("restarted");
    for program in ["bin/shutdown", "bin/shutdown.exe", "bin/reboot"] {
        let stand_in = shell.write(program, &format!("#!/bin/sh\ntouch '{}'\n", marker.display()));
        fs::set_permissions(stand_in, fs::Permissions::from_mode(0o755)).expect("the file is ours");
    }
    shell.check(&SANDBOX, "Restart.ps1", &[]);
}

#[requires(pwsh)]
#[test]
fn cmdlets_and_wmi_administer_a_lab() {
    let shell = Shell::new();
    let lab = shell.start_lab("up");
    shell.check(&[], "Administration.ps1", &[&artifacts::hello_library(), &shell.0.lab_dir()]);
    lab.shutdown();
}

#[requires(pwsh)]
#[test]
fn cluster_is_created_grown_restarted_and_removed() {
    let shell = Shell::new();
    shell.check(&[], "Lifecycle.ps1", &[]);
    assert_eq!(shell.remaining_processes(), []);
}

#[requires(pwsh)]
#[test]
fn session_on_a_node_has_what_scripts_expect() {
    let shell = Shell::new();
    let lab = shell.start_lab("up");
    shell.check(&[], "OnANode.ps1", &[]);
    lab.shutdown();
}

#[requires(pwsh)]
#[test]
fn shared_volumes_are_managed_with_cmdlets() {
    let shell = Shell::new();
    let lab = shell.start_lab("up");
    shell.check(&[], "SharedVolumes.ps1", &[]);
    lab.shutdown();
}

#[requires(pwsh)]
#[test]
fn importing_the_output_of_cmdlets_reproduces_the_cluster() {
    let shell = Shell::new();
    let lab = shell.start_lab("demo");
    shell.check(&[], "RoundTrip.ps1", &[]);
    lab.shutdown();
}

#[requires(pwsh)]
#[test]
fn cmdlets_print_what_the_examples_of_the_reference_show() {
    let shell = Shell::new();
    shell.check(&[], "Examples.ps1", &[]);
    assert_eq!(shell.remaining_processes(), []);
}

#[requires(pwsh)]
#[test]
fn procedures_of_the_book_give_their_results() {
    let shell = Shell::new();
    shell.check(&[], "Procedures.ps1", &[&artifacts::root().join("docs/guides/procedures.md")]);
    assert_eq!(shell.remaining_processes(), []);
}

#[requires(pwsh, user_namespaces, ip)]
#[test]
fn cmdlets_administer_nodes_outside_a_lab() {
    let shell = Shell::new();
    // The nodes have fixed ports, so they get a network of their own. They end with the sandbox.
    let network = ["unshare", "--net", "sh", "-c", "ip link set lo up && exec \"$@\"", "sh"];
    shell.check(&[&SANDBOX[..], &network[..]].concat(), "Machines.ps1", &[]);
}

#[requires(pwsh)]
#[test]
fn commands_of_the_guide_work() {
    let shell = Shell::new();
    let lab = shell.start_lab("demo");
    let page =
        fs::read_to_string(artifacts::root().join("docs/guides/powershell.md")).expect("the guide");
    let lines = page
        .split("```")
        .filter_map(|block| block.strip_prefix("powershell\n"))
        .flat_map(str::lines);
    // Each line is formatted by itself, as at a prompt.
    let commands: Vec<String> = lines.map(|line| format!(". {{ {line} }} | Out-Host")).collect();
    let script = shell
        .write("guide.ps1", &format!("$ErrorActionPreference = 'Stop'\n{}\n", commands.join("\n")));
    let output = shell.run(&[], &script, &[]);
    let is_row = |line: &str| line.split_whitespace().eq(["Web", "n2", "Online"]);
    assert!(output.lines().any(is_row), "{output}");
    lab.shutdown();
}
