//! PostgreSQL (`examples/postgresql-resource`) under kills, freezes and partitions: no acknowledged
//! row is lost, and there are never two servers. The type removes PostgreSQL's own lock file, so it
//! is the cluster that keeps a second one out.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use serde_json::json;
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::other_user::make_world_readable;
use wolfden_tests::processes::{self, Process, combined_output};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually, groups, report_metric};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const ADDRESS: &str = "127.78.9.5";
const PASSWORD: &str = "not the default";
/// How many rows must be acknowledged after each fault.
const ROWS_PER_FAULT: usize = 20;
const CLIENTS: usize = 2;
const INSERT_INTERVAL: Duration = Duration::from_millis(10);
const RECONNECT_INTERVAL: Duration = Duration::from_millis(200);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

/// What happens to the owner of the role.
#[derive(Clone, Copy, Debug)]
enum Fault {
    Kill,
    Freeze,
    /// The server itself keeps running.
    FreezeServiceAndMonitors,
    Partition,
    CutStorage,
    Move,
}

const FAULTS: [Fault; 5] = [
    Fault::Kill,
    Fault::Freeze,
    Fault::FreezeServiceAndMonitors,
    Fault::Partition,
    Fault::CutStorage,
];

#[requires(postgresql)]
#[test]
fn no_acknowledged_row_is_lost_and_no_second_server_runs() {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let bin = versions
        .map(|version| version.path().join("bin"))
        .find(|bin| bin.join("postgres").exists());
    let bin = bin.expect("PostgreSQL is installed");
    let test_dir = TestDir::new();
    make_world_readable(test_dir.path());
    let lab = Lab::up(&test_dir, 3);
    let psql = Psql { program: bin.join("psql"), port: create_role(&lab) };
    let account = psql.query(
        "create table inserted (id bigint primary key); copy inserted from program 'id -u'; table \
         inserted",
    );
    assert_ne!(account.trim(), "0", "the server runs as root");
    psql.query("truncate inserted");

    let data = test_dir
        .shared_dir()
        .join("disks/database/pgdata")
        .canonicalize()
        .expect("the data is on the disk");
    let workload = Workload::start(&psql, data.clone());
    let rounds = std::env::var("WOLFDEN_POSTGRESQL_ROUNDS")
        .map_or(1, |text| text.parse().expect("a number"));
    workload.wait_for_more_rows(|| "the first rows".into());
    for fault in FAULTS.repeat(rounds) {
        inject(fault, &lab, &test_dir, &workload);
    }
    // Shows that an overlap is noticed: this process looks like one of the old server's that
    // outlives the move.
    let mut decoy =
        Command::new("cat").current_dir(&data).stdin(Stdio::piped()).spawn().expect("cat starts");
    inject(Fault::Move, &lab, &test_dir, &workload);
    let Observed { acknowledged, servers, overlaps } = workload.finish();
    decoy.wait().expect("it ends with its input");

    let survivors: BTreeSet<u32> =
        overlaps.iter().map(|(_, earlier)| earlier.id.unsigned_abs()).collect();
    assert_eq!(
        survivors,
        BTreeSet::from([decoy.id()]),
        "processes of two servers at once: {overlaps:?}"
    );
    // On one computer PostgreSQL also notices an earlier server, and exits too quickly to be seen.
    let logs =
        NODES.map(|node| fs::read_to_string(test_dir.lab_dir().join(node).join("log/cluster.log")));
    let logs = logs.map(|log| log.expect("each node has a log")).concat();
    assert!(
        logs.contains("database system is ready to accept connections"),
        "the server's output is in the log"
    );
    assert!(
        !logs.contains("pre-existing shared memory block"),
        "a server was started beside another"
    );
    assert!(
        !logs.contains("of the former owner still used the disk"),
        "a server outlived its node's lease"
    );
    assert!(
        servers.len() >= FAULTS.len() * rounds + 2,
        "each fault starts a server, but only {servers:?} were seen"
    );
    let stored: BTreeSet<u64> =
        psql.query("table inserted").lines().map(|id| id.parse().expect("a number")).collect();
    assert_eq!(&acknowledged - &stored, BTreeSet::new(), "acknowledged rows are lost");
    report_metric(&format!(
        "PostgreSQL: {} rows acknowledged by {} servers",
        acknowledged.len(),
        servers.len()
    ));
    lab.shutdown();
}

#[requires(postgresql, namespaces)]
#[test]
fn verifier_and_client_find_no_lost_row() {
    let client = artifacts::root().join("examples/postgresql-resource/client.sh");
    let output = Command::new(artifacts::cluster())
        .args(["dll", "test"])
        .arg(artifacts::built("libpostgresql_resource.so"))
        .args(["--type", "PostgreSQL", "--only", "damage before failover"])
        .args(["--property", "InitialPassword=secret", "--property", "Port:DWORD={port}"])
        .args(["--client", &format!("sh {client:?}")])
        .output()
        .expect("the command can be started");

    let text = combined_output(&output);
    assert!(
        output.status.success() && !text.contains("Not checked: whether the service works"),
        "{text}"
    );
}

/// Creates the role and brings it online. Returns its port.
fn create_role(lab: &Lab) -> u16 {
    let listener = std::net::TcpListener::bind((ADDRESS, 0)).expect("the address is free");
    let port = listener.local_addr().expect("the socket is bound").port();
    drop(listener);
    lab.wait_for_nodes(&NODES, "Up");
    groups::set_properties(lab, "/cluster", json!({ "QuarantineThreshold": 0 }));
    let library = artifacts::built("libpostgresql_resource.so");
    let registration = json!({ "DllName": library, "IsAlivePollInterval": 2000 });
    lab.request_ok("POST", "/resource-types/PostgreSQL", registration);
    groups::create(lab, "Database");
    groups::set_properties(lab, "/groups/Database", json!({ "FailoverThreshold": 10_000 }));
    let mut server = json!({ "Port": port, "InitialPassword": PASSWORD, "ProbeTimeout": 20, "Settings": ["shared_buffers=8MB"] });
    if !rustix::process::geteuid().is_root() {
        server["Account"] =
            combined_output(&Command::new("id").arg("-un").output().expect("id starts"))
                .trim()
                .into();
    }
    let create =
        |name, kind, parameters| groups::create_resource(lab, "Database", name, kind, parameters);
    create(
        "Disk",
        "Physical Disk",
        json!({ "DiskPath": "database", "ArbitrationIntervalMs": 700 }),
    );
    create("IP", "IP Address", json!({ "Address": ADDRESS }));
    create("Server", "PostgreSQL", server);
    groups::set_dependencies(lab, "Server", "[Disk] and [IP]");
    lab.request_ok("POST", "/groups/Database/online", json!({}));
    lab.wait_until_timeout(Duration::from_secs(180), "/groups/Database", |group| {
        group["State"] == "Online"
    });
    port
}

/// Injects a fault, waits until another node takes rows, repairs it, and waits until the role still
/// does.
fn inject(fault: Fault, lab: &Lab, test_dir: &TestDir, workload: &Workload) {
    lab.wait_for_state("/groups/Database", "Online");
    let owner = groups::owner(lab, "Database");
    let others: Vec<&str> = NODES.into_iter().filter(|node| *node != owner).collect();
    let observer = lab.node(others[0]);
    let mut frozen = Vec::new();
    match fault {
        Fault::Kill => lab.node_action(&owner, "kill"),
        Fault::Freeze => lab.node_action(&owner, "freeze"),
        Fault::FreezeServiceAndMonitors => {
            frozen = lab::freeze_service_and_monitors(test_dir, &owner)
        }
        Fault::Partition => {
            _ = lab.request_ok("PUT", "/lab/partition", json!({ "Sides": [[&owner], others] }))
        }
        Fault::CutStorage => {
            _ = lab.request_ok("PUT", "/lab/storage", json!({ "Node": owner, "Cut": true }))
        }
        Fault::Move => {
            _ = lab.request_ok("POST", "/groups/Database/move", json!({ "Node": others[0] }))
        }
    }
    observer.wait_until("/groups/Database", |group| {
        group["State"] == "Online" && group["OwnerNode"] != owner.as_str()
    });
    workload.wait_for_more_rows(|| {
        format!("rows after {fault:?} of {owner}{}", observer.diagnostics())
    });
    match fault {
        Fault::Kill => lab.restart_node(&owner),
        Fault::Freeze => lab.node_action(&owner, "thaw"),
        Fault::FreezeServiceAndMonitors => lab::thaw(&frozen),
        Fault::Partition | Fault::CutStorage => _ = lab.request_ok("POST", "/lab/heal", json!({})),
        Fault::Move => {}
    }
    observer.wait_for_nodes(&NODES, "Up");
    workload.wait_for_more_rows(|| {
        format!("rows after the end of {fault:?} of {owner}{}", observer.diagnostics())
    });
}

/// PostgreSQL's client, which knows nothing of the cluster.
#[derive(Clone)]
struct Psql {
    program: PathBuf,
    port: u16,
}

impl Psql {
    fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args([
            "-XqAt",
            "-v",
            "ON_ERROR_STOP=1",
            "-U",
            "postgres",
            "-h",
            ADDRESS,
            "-p",
            &self.port.to_string(),
        ]);
        command.env("PGPASSWORD", PASSWORD).env("PGCONNECT_TIMEOUT", "30");
        command
    }

    fn query(&self, sql: &str) -> String {
        let output = self.command().args(["-c", sql]).output().expect("psql starts");
        assert!(output.status.success(), "{sql}: {}", combined_output(&output));
        String::from_utf8(output.stdout).expect("text")
    }
}

#[derive(Default)]
struct Observed {
    acknowledged: BTreeSet<u64>,
    /// The main process of each server.
    servers: BTreeSet<Process>,
    /// A server's main process, and a process of an earlier server that was alive with it.
    overlaps: BTreeSet<(Process, Process)>,
}

#[derive(Default)]
struct Shared {
    observed: Mutex<Observed>,
    next_id: AtomicU64,
    is_done: AtomicBool,
}

/// Clients that insert rows, and a thread that watches the servers' processes.
struct Workload {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

impl Workload {
    fn start(psql: &Psql, data: PathBuf) -> Workload {
        let shared = Arc::new(Shared::default());
        let repeat = |interval: Duration, work: Box<dyn Fn(&Shared) + Send>| {
            let shared = Arc::clone(&shared);
            thread::spawn(move || {
                while !shared.is_done.load(Ordering::SeqCst) {
                    work(&shared);
                    #[expect(clippy::disallowed_methods, reason = "sets the pace of a client")]
                    thread::sleep(interval);
                }
            })
        };
        let mut threads = vec![repeat(
            SAMPLE_INTERVAL,
            Box::new(move |shared: &Shared| shared.sample_servers(&data)),
        )];
        for psql in vec![psql.clone(); CLIENTS] {
            threads.push(repeat(
                RECONNECT_INTERVAL,
                Box::new(move |shared: &Shared| shared.insert_rows(&psql)),
            ));
        }
        Workload { shared, threads }
    }

    fn wait_for_more_rows(&self, describe: impl FnOnce() -> String) {
        let count = || self.shared.observed().acknowledged.len();
        let wanted = count() + ROWS_PER_FAULT;
        eventually(describe, || count() >= wanted);
    }

    fn finish(mut self) -> Observed {
        self.shared.is_done.store(true, Ordering::SeqCst);
        self.threads.drain(..).for_each(|thread| thread.join().expect("no panic"));
        std::mem::take(&mut *self.shared.observed())
    }
}

impl Drop for Workload {
    fn drop(&mut self) {
        self.shared.is_done.store(true, Ordering::SeqCst);
    }
}

impl Shared {
    fn observed(&self) -> std::sync::MutexGuard<'_, Observed> {
        self.observed.lock().expect("no panic")
    }

    /// Inserts rows until the connection ends. psql prints a result only when its transaction has
    /// been committed.
    fn insert_rows(&self, psql: &Psql) {
        let client = psql
            .command()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn();
        let mut client = client.expect("psql starts");
        let mut input = client.stdin.take().expect("the stream is piped");
        let mut results =
            BufReader::new(client.stdout.take().expect("the stream is piped")).lines();
        while !self.is_done.load(Ordering::SeqCst) {
            let id = self.next_id.fetch_add(1, Ordering::SeqCst);
            let sent = writeln!(input, "insert into inserted values ({id}) returning id;");
            let Ok(Some(Ok(result))) = sent.map(|()| results.next()) else { break };
            assert_eq!(result, id.to_string());
            self.observed().acknowledged.insert(id);
            #[expect(clippy::disallowed_methods, reason = "sets the pace of a client")]
            thread::sleep(INSERT_INTERVAL);
        }
        drop(input);
        client.wait().expect("psql ends");
    }

    /// A server's processes work in its data directory, and all are younger than its main process.
    /// So an older process there belongs to another server.
    fn sample_servers(&self, data: &Path) {
        let start = |process: &Process| process.start_time.parse::<u64>().expect("a number");
        let found = processes_in(data);
        let is_main = |process: &&Process| {
            let parent = status_field(process, "PPid")
                .and_then(|parent| Process::find(parent.parse().ok()?));
            // A child has the same command line until it has set its title.
            let is_server =
                |process: &Process| process.args.get(1).is_some_and(|first| first == "-D");
            is_server(process) && parent.is_some_and(|parent| !is_server(&parent))
        };
        for server in found.iter().filter(is_main) {
            let earlier =
                found.iter().filter(|other| start(other) < start(server) && can_run_again(other));
            self.observed().overlaps.extend(earlier.map(|other| (server.clone(), other.clone())));
            self.observed().servers.insert(server.clone());
        }
    }
}

/// The processes whose working directory is this one.
fn processes_in(folder: &Path) -> Vec<Process> {
    let is_in_folder =
        |id: &i32| fs::read_link(format!("/proc/{id}/cwd")).is_ok_and(|path| path == folder);
    processes::ids().filter(is_in_folder).filter_map(Process::find).collect()
}

/// A process that is frozen can; one that has been sent SIGKILL cannot, even if it has not exited
/// yet.
fn can_run_again(process: &Process) -> bool {
    const SIGKILL_BIT: u64 = 1 << 8;
    let pending =
        status_field(process, "ShdPnd").and_then(|mask| u64::from_str_radix(&mask, 16).ok());
    pending.is_some_and(|mask| mask & SIGKILL_BIT == 0) && process.is_alive()
}

fn status_field(process: &Process, name: &str) -> Option<String> {
    let status = fs::read_to_string(format!("/proc/{}/status", process.id)).ok()?;
    status
        .lines()
        .find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim().to_owned()))
}
