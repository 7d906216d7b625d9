//! The guard: it forwards output and exit status, and a program dies with its monitor.

use crate::common;

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use common::{GUARD, TestCluster, eventually, is_group_alive, kill, kill_group, read_pid};
use rustix::process::Pid;
use wolfden_test_requirements::requires;

/// The exit codes of a guard, which are those of a shell.
const EXIT_USAGE: i32 = 64;
const EXIT_NOT_STARTED: i32 = 126;
const EXIT_SIGKILL: i32 = 128 + 9;

fn spawn_guarded(pid_file: &Path, command: &[&str]) -> Child {
    Command::new(GUARD)
        .args(["run", "--pid-file"])
        .arg(pid_file)
        .arg("--")
        .args(command)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the guard exists")
}

#[test]
fn exit_code_and_output_are_forwarded() {
    let cluster = TestCluster::new();
    let check = |command: &[&str], code: i32, output: &str| {
        let pid_file = cluster.path("a.pgid");
        let result = spawn_guarded(&pid_file, command).wait_with_output().expect("exits");
        assert_eq!(result.status.code(), Some(code), "{command:?}");
        assert_eq!(String::from_utf8_lossy(&result.stdout), output, "{command:?}");
        assert!(!pid_file.exists(), "the process file goes with the program");
    };
    check(&["true"], 0, "");
    check(&["sh", "-c", "exit 7"], 7, "");
    check(&["sh", "-c", "kill -9 $$"], EXIT_SIGKILL, "");
    check(&["sh", "-c", "echo out; echo err >&2; exit 1"], 1, "out\nerr\n");
    check(&["sh", "-c", "echo \"$@\"", "x", "-- a", "--pid-file"], 0, "-- a --pid-file\n");
}

#[test]
fn start_failures_are_reported_with_their_cause() {
    let cluster = TestCluster::new();
    let result = spawn_guarded(&cluster.path("a.pgid"), &["/no/such/program"])
        .wait_with_output()
        .expect("exits");
    assert_eq!(result.status.code(), Some(EXIT_NOT_STARTED));
    let stderr = String::from_utf8_lossy(&result.stderr).into_owned();
    assert!(stderr.contains("No such file") && stderr.contains("error 2"), "{stderr}");
    let folder = cluster.path("folder");
    std::fs::create_dir(&folder).expect("created");
    let result = spawn_guarded(&folder, &["sleep", "600"])
        .wait_with_output()
        .expect("a process file that cannot be written");
    assert_eq!(result.status.code(), Some(EXIT_NOT_STARTED));
    let usage_error = Command::new(GUARD).args(["guard", "true"]).output().expect("exits");
    assert_eq!(usage_error.status.code(), Some(EXIT_USAGE));
    assert!(String::from_utf8_lossy(&usage_error.stderr).contains("usage"));
}

/// Killed when dropped, so that a test that fails leaves nothing behind.
struct Monitor(Child);

impl Monitor {
    fn wait(mut self) -> Option<i32> {
        self.0.wait().expect("a child of this process").code()
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts a program with a child, both of which ignore SIGTERM. Returns its monitor and its process
/// group.
fn spawn_process_tree(cluster: &TestCluster) -> (Monitor, Pid) {
    let pid_file = cluster.path("family.pgid");
    let mut monitor = Monitor(spawn_guarded(
        &pid_file,
        &["sh", "-c", "trap '' TERM; sleep 600 & echo ready; sleep 600; sleep 600"],
    ));
    let mut line = String::new();
    BufReader::new(monitor.0.stdout.take().expect("piped")).read_line(&mut line).expect("reads");
    assert_eq!(line, "ready\n");
    // The program may print before the guard has written the pid file.
    eventually("there is a process file", || read_pid(&pid_file).is_some());
    let group = read_pid(&pid_file).expect("exists");
    assert!(is_group_alive(group));
    (monitor, group)
}

#[test]
fn a_program_dies_when_its_monitor_is_killed() {
    let cluster = TestCluster::new();
    let (monitor, group) = spawn_process_tree(&cluster);
    kill(Pid::from_child(&monitor.0));
    eventually("all of the program's group is dead", || !is_group_alive(group));
    eventually("the process file is gone", || !cluster.path("family.pgid").exists());
    assert_eq!(monitor.wait(), None, "it was killed");
    assert!(!cluster.path("family.pgid.birth").exists());
}

#[requires(procps)]
#[test]
fn a_program_dies_when_its_guard_is_killed() {
    let cluster = TestCluster::new();
    let (monitor, group) = spawn_process_tree(&cluster);
    kill(parent_of(group));
    eventually("all of the program's group is dead", || !is_group_alive(group));
    assert_eq!(monitor.wait(), Some(EXIT_NOT_STARTED));
}

#[test]
fn children_die_with_the_program() {
    let cluster = TestCluster::new();
    let (monitor, group) = spawn_process_tree(&cluster);
    // Only the first process of the group, not the group.
    kill(group);
    assert_eq!(monitor.wait(), Some(EXIT_SIGKILL));
    eventually("the program's child is dead", || !is_group_alive(group));
}

#[requires(linux, procps)]
#[test]
fn a_daemon_dies_with_the_program_its_monitor_or_its_guard() {
    let daemon = common::build_daemon().display().to_string();
    // Which process is killed, and whether the daemon clears its environment.
    for (victim, is_cleared) in [("program", true), ("monitor", true), ("guard", false)] {
        let cluster = TestCluster::new();
        let (pid_file, daemon_pid_file) = (cluster.path("family.pgid"), cluster.path("daemon"));
        let clear = if is_cleared { "env -i " } else { "" };
        let script = format!("{clear}'{daemon}' '{}'; sleep 600; true", daemon_pid_file.display());
        let monitor = Monitor(spawn_guarded(&pid_file, &["sh", "-c", &script]));
        let daemon = common::wait_for_pid(&daemon_pid_file);
        eventually("there is a process file", || read_pid(&pid_file).is_some());
        let program = read_pid(&pid_file).expect("exists");
        assert!(common::is_process_alive(daemon) && is_group_alive(program));
        kill(match victim {
            "program" => program,
            "monitor" => Pid::from_child(&monitor.0),
            _ => parent_of(program),
        });
        eventually(&format!("without its {victim} the daemon is dead"), || {
            !common::is_process_alive(daemon) && !is_group_alive(program)
        });
        monitor.wait();
    }
}

/// Only the process group is tracked, as for Windows programs.
#[test]
fn spare_daemons_kills_only_the_process_group() {
    let cluster = TestCluster::new();
    let [background, daemon] = ["background", "daemon"].map(|name| cluster.path(name));
    let program = common::build_daemon();
    let script = format!(
        "'{}' '{}'; sleep 600 >/dev/null & echo $! > '{}'",
        program.display(),
        daemon.display(),
        background.display()
    );
    let mut guard = Command::new(GUARD)
        .args(["guard", "--keep", "--spare-daemons", "--pid-file"])
        .arg(cluster.path("a.pgid"))
        .args(["--", "sh", "-c", &script])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the guard exists");
    let mut reports =
        BufReader::new(guard.stdout.take().expect("piped")).lines().map_while(Result::ok);
    assert!(reports.next().is_some_and(|line| line.starts_with("started ")));
    assert_eq!([reports.next(), reports.next()], [Some("exited 0".into()), Some("left".into())]);
    let [background, daemon] = [background, daemon].map(|path| common::wait_for_pid(&path));
    assert!(common::is_process_alive(background) && common::is_process_alive(daemon));
    drop(guard.stdin.take());
    guard.wait().expect("a child of this process");
    assert!(!common::is_process_alive(background));
    assert!(common::is_process_alive(daemon));
    kill(daemon);
}

#[test]
fn killing_the_process_group_is_reported_as_sigkill() {
    let cluster = TestCluster::new();
    let (monitor, group) = spawn_process_tree(&cluster);
    kill_group(group);
    assert_eq!(monitor.wait(), Some(EXIT_SIGKILL));
}

fn parent_of(process: Pid) -> Pid {
    let pid = process.as_raw_nonzero().to_string();
    let output = Command::new("ps").args(["-o", "ppid=", "-p", &pid]).output().expect("ps exists");
    let parent = String::from_utf8_lossy(&output.stdout).trim().parse().expect("a number");
    Pid::from_raw(parent).expect("not 0")
}
