//! The verifier of `cluster dll test`: it names the line of each mistake, and has nothing to say
//! about correct types.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::{Value, json};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually, groups, windows};

const PATH: &str = "Path={dir}/file-{}";
/// The cases that every correct type runs.
const CORE_CASES: &[&str] = &[
    "failover after a crash",
    "changed properties",
    "arbitrate and release",
    "nothing left running",
    "leaks",
];

/// A mistake of `spool.c`, the case that finds it, the rule, and whether the fixture marks a line
/// for it.
const FAULTS: &[(&str, &str, &str, bool)] = &[
    ("any-version", "startup", "startup", true),
    ("short-input", "all control codes", "crash", true),
    ("validate-stores", "changed properties", "property", false),
    ("accepts-anything", "wrong values", "property", false),
    ("needs-property", "no properties", "property", false),
    ("kept-name", "online and offline", "log", true),
    ("printf-format", "online and offline", "log", true),
    ("checkpoint", "pending", "status", true),
    ("slow", "online and offline", "slow", true),
    ("directory", "online and offline", "shared-process", true),
    ("double-close", "online and offline", "handle", true),
    ("kill-zero", "terminate when offline", "shared-process", true),
    ("use-after-close", "open and close", "memory", true),
    ("cluster", "online and offline", "forbidden-call", true),
    ("report-under-lock", "idle", "callback-under-lock", true),
    ("busy-loop", "idle", "busy-loop", true),
    ("terminate-leaves", "nothing left running", "still-running", true),
    ("online-leak", "leaks", "leak", true),
    ("indirect-leak", "leaks", "leak", true),
    ("poll-leak", "leaks", "leak", true),
    ("key-leak", "leaks", "leak", true),
    ("zombie", "leaks", "leak", true),
    ("cluster-leak", "leaks", "leak", true),
    ("passive-cleanup", "passive node", "passive-node", true),
    ("orphan", "monitor killed", "still-running", true),
    ("stale-property", "properties take effect", "property", false),
    ("no-5024", "properties take effect", "property", false),
    ("not-stored", "properties take effect", "property", false),
    ("long-value", "unusual values", "memory", true),
    ("zombie-is-alive", "damage while online", "health", true),
    ("lock-kept", "damage while online", "lock", true),
    ("offline-early", "damage while stopping", "still-running", true),
    ("graceful-terminate", "damage while online", "slow", true),
    ("early-online", "online and offline", "status", false),
    ("unchecked-allocation", "failing calls in Open", "crash", true),
    ("no-last-error", "failing calls in Open", "open", true),
    ("silent-failure", "failing calls in Online", "status", false),
    ("error-path-leak", "failing calls in Online", "leak", true),
    ("ignored-error", "failing calls in Online", "error-path", true),
    ("unchecked-poll", "failing calls elsewhere", "crash", true),
    ("late-report", "schedules of Online", "status", true),
    ("deadlock", "schedules of Online", "hang", true),
    ("freed-under-poll", "schedules while online", "memory", true),
    ("static-buffer", "schedules of two resources", "race", false),
];

/// A switch of `tally.c`, the case that finds it, and the rule and part of the text of the report's
/// first finding.
const REAL_BUGS: &[(&str, &str, &str, &str)] = &[
    ("F_NO_ESCALATION", "damage while stopping", "time-limit", "Offline still reports progress"),
    ("M_NO_START_LIMIT", "damage while starting", "time-limit", "although StartTimeout is 2s"),
    ("F_FIXED_START_LIMIT", "damage while starting", "time-limit", "Online gives up"),
    ("F_LOST_PID_FILE", "damage while stopping", "still-running", "tallyd.pid is missing"),
    ("F_WRITER_UNWATCHED", "damage while online", "health", "process number 2 is killed"),
    ("F_EMPTY_PID_FILE", "damage by power failure", "lifecycle", "tallyd.pid is empty"),
    ("F_RUN_DIR_MISSING", "damage by power failure", "lifecycle", "Online ended in a failure"),
    ("F_CRASH_ON_NEW_RESOURCE", "no properties", "crash", "NULL pointer"),
    ("M_TRUSTS_PID_FILE", "damage before failover", "bystander", "the verifier has blocked it"),
    ("M_LEAKS_FILES", "idle", "leak", "another file"),
    ("M_SILENT_STOP", "damage while stopping", "time-limit", "without a checkpoint"),
    ("M_NEVER_PROBES", "damage while online", "health", "IsAlive still succeeds"),
    ("M_OPEN_NEEDS_DISK", "passive node", "lifecycle", "cannot reach the disk"),
];

/// A switch of `depot.c`, the case that finds it, its rule, and the least that it needs to show.
const BUGS_THAT_NEED_A_CLIENT: &[(&str, &str, &str, &str)] = &[
    ("F_PASSWORD_UNUSED", "load", "health", "with Password = 'wolfden1', IsAlive"),
    ("F_SPACE_IN_PATH", "load", "lifecycle", "with DataDir = "),
    ("F_STOP_KILLS_OTHERS", "damage while stopping", "bystander", "beside a second resource, when"),
    ("F_KILLS_TOO_SOON", "damage while stopping", "graceful-stop", "when the application is slow"),
];
const DAEMON_PROPERTIES: &[&str] =
    &["DataDir={disk}/data-{}", "RunDir={temp}/run-{}", "Port:DWORD={port}"];

/// A type that runs a daemon with a pid file and two processes, built with one switch. `name` is
/// `tally` or `depot`.
fn daemon_type(test_dir: &TestDir, name: &str, switch: &str) -> PathBuf {
    let folder = test_dir.path().join(switch);
    std::fs::create_dir(&folder).expect("the folder can be created");
    let daemon = folder.join(format!("{name}d"));
    let built = Command::new("cc")
        .arg(fixture(&format!("{name}/{name}d.c")))
        .arg("-o")
        .arg(&daemon)
        .status();
    assert!(built.expect("cc can be started").success());

    let flags =
        ["-g", "-O0", &format!("-D{switch}"), &format!("-D{}D={daemon:?}", name.to_uppercase())];
    artifacts::c_library_with(&fixture(&format!("{name}/{name}.c")), &folder, &flags)
}

fn findings_of(output: &Output) -> Vec<Value> {
    let report: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", combined_output(output)));
    report["Findings"].as_array().cloned().unwrap_or_default()
}

fn fixture(name: &str) -> PathBuf {
    artifacts::root().join("tests/fixtures").join(name)
}

fn spool(test_dir: &TestDir, flags: &[&str]) -> PathBuf {
    artifacts::c_library_with(
        &fixture("spool.c"),
        test_dir.path(),
        &[&["-g", "-O0"], flags].concat(),
    )
}

/// The line of a fixture that is marked for a mistake.
fn marked_line(source: &str, fault: &str) -> u64 {
    let text = std::fs::read_to_string(fixture(source)).expect("the fixture is readable");
    let is_marked = |line: &str| {
        line.split_once("/* finds:")
            .is_some_and(|(_, names)| names.split(' ').any(|name| name == fault))
    };
    text.lines().position(is_marked).unwrap_or_else(|| panic!("no line is marked for {fault}"))
        as u64
        + 1
}

fn dll_test(
    library: &Path,
    type_name: &str,
    properties: &[&str],
    fault: &str,
    more: &[&str],
) -> Output {
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["dll", "test"])
        .arg(library)
        .args(["--type", type_name])
        .args(more)
        .env("PLANTED_FAULT", fault);
    command.args(properties.iter().flat_map(|property| ["--property", property]));
    command.output().expect("the command can be started")
}

fn findings(library: &Path, fault: &str, case: &str) -> (Option<i32>, Vec<Value>) {
    findings_in_type(library, "Spool", fault, case)
}

fn findings_in_type(
    library: &Path,
    type_name: &str,
    fault: &str,
    case: &str,
) -> (Option<i32>, Vec<Value>) {
    let output = dll_test(library, type_name, &[PATH], fault, &["--only", case, "--json"]);
    (output.status.code(), findings_of(&output))
}

/// Says what is wrong, unless the mistake fails the case with this rule at this line.
fn check_fault(
    library: &Path,
    fault: &str,
    case: &str,
    rule: &str,
    line: Option<u64>,
) -> Option<String> {
    let (code, found) = findings(library, fault, case);
    let is_expected = |finding: &Value| {
        finding["Rule"] == rule
            && finding["Severity"] == "error"
            && line.is_none_or(|line| finding["Line"] == line)
    };
    let seen: Vec<String> = found
        .iter()
        .map(|finding| format!("{} {} {}", finding["Rule"], finding["Line"], finding["Text"]))
        .collect();
    (code != Some(1) || !found.iter().any(is_expected))
        .then(|| format!("{fault}: not {rule} at {line:?} but {code:?} {seen:#?}"))
}

/// Runs `check` on a few threads, since the checks mostly wait, and fails with all their
/// complaints.
fn check_all<T: Sync>(items: &[T], check: impl Fn(&T) -> Option<String> + Sync) {
    const THREADS: usize = 3;
    let complaints: Vec<String> = std::thread::scope(|scope| {
        let check = &check;
        let spawn = |first| {
            scope.spawn(move || {
                items.iter().skip(first).step_by(THREADS).filter_map(check).collect::<Vec<_>>()
            })
        };
        let threads: Vec<_> = (0..THREADS).map(spawn).collect();
        threads
            .into_iter()
            .flat_map(|thread| thread.join().expect("the thread did not panic"))
            .collect()
    });
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}

/// Says what is wrong, unless the type passes `cases` without a warning about damage. A long run
/// checks all cases instead, once for each of its seeds.
///
/// In every run, the templates go through the whole verifier in C, C++ and Rust.
fn check_correct(
    library: &Path,
    type_name: &str,
    properties: &[&str],
    cases: &[&str],
) -> Option<String> {
    let runs: Vec<String> = match wolfden_tests::verifier_runs() {
        1 => cases.iter().map(|case| format!("--only={case}")).collect(),
        count => (1..=count).map(|seed| format!("--seed={seed}")).collect(),
    };
    runs.iter().find_map(|option| {
        let output = dll_test(library, type_name, properties, "", &[option]);
        let text = combined_output(&output);
        // Only the cases that do not apply to a type may be left out.
        let reasons = [
            "IsAlive was not tested",
            "the type is not quorum-capable",
            "the type leaves its properties",
            "the type starts no process",
            "the type has nothing to damage",
        ];
        let inapplicable: usize = reasons.iter().map(|reason| text.matches(reason).count()).sum();
        let has_warning_of_trial = ["when", "with", "beside", "in normal"]
            .iter()
            .any(|word| text.contains(&format!("warning: {word} ")));
        let counts = format!("0 failed, {inapplicable} not run");
        (!output.status.success() || !text.contains(&counts) || has_warning_of_trial)
            .then(|| format!("{type_name}, {option}:\n{text}"))
    })
}

#[test]
fn each_mistake_is_found_with_its_line() {
    let test_dir = TestDir::new();
    let with_cluster = test_dir.path().join("libspool-with-cluster.so");
    std::fs::rename(spool(&test_dir, &["-DCALLS_CLUSTER_API"]), &with_cluster)
        .expect("the library can be renamed");
    let plain = spool(&test_dir, &[]);
    check_all(FAULTS, |(fault, case, rule, is_marked)| {
        let library = if fault.starts_with("cluster") { &with_cluster } else { &plain };
        check_fault(library, fault, case, rule, is_marked.then(|| marked_line("spool.c", fault)))
    });
}

#[test]
fn bugs_of_real_agents_are_reported_first_and_with_a_line() {
    let test_dir = TestDir::new();
    check_all(REAL_BUGS, |(switch, case, rule, text)| {
        let found = findings_of(&dll_test(
            &daemon_type(&test_dir, "tally", switch),
            "Tally",
            DAEMON_PROPERTIES,
            "",
            &["--only", case, "--json"],
        ));
        let is_expected = |finding: &Value| {
            finding["Rule"] == *rule
                && finding["Text"].to_string().contains(text)
                && finding["Line"].is_u64()
        };
        (!found.first().is_some_and(is_expected)).then(|| format!("{switch}: {found:#?}"))
    });
}

#[test]
fn client_proves_bugs_and_their_trials_are_shrunk() {
    let test_dir = TestDir::new();
    let client = format!("bash {:?}", fixture("depot/client"));
    check_all(BUGS_THAT_NEED_A_CLIENT, |(switch, case, rule, beginning)| {
        let library = daemon_type(&test_dir, "depot", switch);
        let more = ["--client", &client, "--only", case, "--json"];
        let found = findings_of(&dll_test(&library, "Depot", DAEMON_PROPERTIES, "", &more));

        let is_expected = |finding: &Value| {
            finding["Rule"] == *rule
                && finding["Severity"] == "error"
                && finding["Text"].as_str().is_some_and(|text| text.starts_with(beginning))
        };
        (!found.iter().any(is_expected)).then(|| format!("{switch}: {found:#?}"))
    });
}

#[test]
fn verdict_says_what_a_missing_client_or_a_probe_leaves_unchecked() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &[]);
    for (client, code, expected) in [
        (&[][..], 0, "Not checked: whether the service works"),
        (&["--client", "test -e \"$Path\"", "--probe"], 0, "Not checked: whether data is lost"),
        (&["--client", "true"], 1, "`read` does not print"),
        (&["--client", "no-such-client"], 1, "the service or its client does not work"),
    ] {
        let more = [client, &["--only", "online and offline"]].concat();
        let output = dll_test(&library, "Spool", &[PATH], "", &more);
        let text = combined_output(&output);
        assert!(output.status.code() == Some(code) && text.contains(expected), "{text}");
    }
}

#[test]
fn correct_daemon_survives_all_damage_and_a_passive_node_cannot_see_its_pid_file() {
    let test_dir = TestDir::new();
    let library = daemon_type(&test_dir, "tally", "OK_TERMINATE_BY_PID_FILE");
    check_all(
        &[
            "damage while starting",
            "damage while online",
            "damage while stopping",
            "passive node",
            "damage by power failure",
            "damage before failover",
        ],
        |case| {
            let text = combined_output(&dll_test(
                &library,
                "Tally",
                DAEMON_PROPERTIES,
                "",
                &["--only", case],
            ));
            (!text.contains("no problems found")).then_some(text)
        },
    );
}

#[test]
fn case_that_cannot_run_is_not_counted_as_passed() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &[]);
    for case in ["several at once", "schedules of two resources", "arbitrat"] {
        let output = dll_test(&library, "Spool", &["Path={dir}/spool"], "", &["--only", case]);
        let text = combined_output(&output);
        assert!(output.status.success() && text.contains("0 failed, 1 not run"), "{text}");
    }
}

#[test]
fn disk_is_prepared_once_and_each_case_gets_its_own() {
    let test_dir = TestDir::new();
    let log = test_dir.path().join("log");
    let script = test_dir.path().join("agent.sh");
    let text = format!(
        "#!/bin/sh -e\ntest $1 = Online || exit 0\ncd \"$RESOURCE_FOLDER\"\n\
         test -f tables || {{ echo initialized >>{log:?}; truncate -s 2M tables; }}\n"
    );
    std::fs::write(&script, text).expect("the script can be written");
    std::fs::set_permissions(&script, Permissions::from_mode(0o755)).expect("the script is ours");

    let before = format!("mkdir $WOLFDEN_TEST_DISK/data; echo installed >>{log:?}");
    let properties = [&format!("ScriptFilepath={}", script.display()), "Folder={disk}/data"];
    let more = ["--before", &before, "--only", "offline"];
    let output = dll_test(Path::new("clusres.dll"), "Generic Script", &properties, "", &more);

    assert!(output.status.success(), "{}", combined_output(&output));
    // Three cases have "offline" in their names, and each one brings the resource online.
    let expected = format!("installed\n{}", "initialized\n".repeat(3));
    assert_eq!(std::fs::read_to_string(log).expect("a log"), expected);
}

#[test]
fn early_online_is_the_only_finding_of_a_whole_run() {
    let test_dir = TestDir::new();
    let found = findings_of(&dll_test(
        &spool(&test_dir, &[]),
        "Spool",
        &[PATH],
        "early-online",
        &["--json"],
    ));
    let [finding] = &found[..] else { panic!("{found:#?}") };
    assert!(finding["Text"].to_string().contains("before the application is ready"), "{finding}");
}

#[test]
fn script_that_trusts_its_pid_file_kills_a_bystander() {
    let test_dir = TestDir::new();
    let script = test_dir.path().join("agent.sh");
    let text = "#!/bin/sh\ntest $1 = Online || exit 0\nkill $(cat $RESOURCE_PIDFILE)\n\
        sleep 600 & echo $! >$RESOURCE_PIDFILE\n";
    std::fs::write(&script, text).expect("the script can be written");
    std::fs::set_permissions(&script, Permissions::from_mode(0o755)).expect("the script is ours");
    let properties = [&format!("ScriptFilepath={}", script.display()), "PidFile={disk}/pid"];
    let output = dll_test(
        Path::new("clusres.dll"),
        "Generic Script",
        &properties,
        "",
        &["--only", "damage before failover", "--json"],
    );
    assert!(
        findings_of(&output).iter().any(|finding| finding["Rule"] == "bystander"),
        "{}",
        combined_output(&output)
    );
}

#[test]
fn dll_main_can_refuse_the_load_and_a_null_control_function_is_a_warning() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &[]);
    let report = |fault| {
        combined_output(&dll_test(
            &library,
            "Spool",
            &[PATH],
            fault,
            &["--only", "online and offline"],
        ))
    };
    let text = report("attach-fails");
    assert!(text.contains("its DllMain returned FALSE"), "{text}");
    let text = report("no-controls");
    assert!(
        text.contains("warning: the function table has NULL for ResourceControl,")
            && text.contains("0 failed"),
        "{text}"
    );
}

#[requires(wine, mingw)]
#[test]
fn service_that_a_dll_drives_is_installed_and_damaged() {
    let test_dir = TestDir::new();
    let dll = windows::c_dll_with(
        &fixture("windows/service_dll.c"),
        test_dir.path().join("driver.dll"),
        &["-g"],
    );
    let service = test_dir.path().join("service.exe");
    let built = Command::new("x86_64-w64-mingw32-gcc")
        .arg(fixture("windows/test_service.c"))
        .arg("-o")
        .arg(&service)
        .status();
    assert!(built.expect("mingw can be started").success());
    // This installer fails if the service exists already.
    let install = format!(r#""$WINE" {service:?} install Driven 'C:\running'"#);
    let errors = |fault| {
        let more = ["--before", &install, "--only", "damage while online", "--json"];
        let mut found =
            findings_of(&dll_test(&dll, "Service Driver", &["Service=Driven"], fault, &more));
        // Its Offline waits for the process itself, which can take 300 ms on a busy machine.
        found.retain(|finding| finding["Severity"] == "error" && finding["Rule"] != "slow");
        found.iter().map(|finding| finding["Text"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(errors(""), [""; 0]);
    assert_eq!(
        errors("never-asks"),
        [
            "when the application is killed, IsAlive still succeeds after 5s, although no process is \
            left"
        ]
    );
}

/// The two types of `planted_faults`, by the name of their source. They were written without
/// knowledge of the verifier.
fn planted_types(test_dir: &TestDir) -> [(&'static str, PathBuf, &'static str); 2] {
    let job_queue =
        artifacts::c_library_with(&fixture("planted_faults/job_queue.c"), test_dir.path(), &["-g"]);
    [
        ("job_queue.c", job_queue, "Job Queue"),
        (
            "sequence_server.rs",
            artifacts::built("examples/libsequence_server.so"),
            "Sequence Server",
        ),
    ]
}

/// A fault without a case in `faults.csv` is one that the verifier does not find;
/// docs/guides/resource-types/verifier.md says why.
#[test]
fn nine_in_ten_independently_planted_faults_are_found_with_a_line() {
    let test_dir = TestDir::new();
    let types = planted_types(&test_dir);
    let table = std::fs::read_to_string(fixture("planted_faults/faults.csv"))
        .expect("the table is readable");
    let rows: Vec<Vec<&str>> = table.lines().skip(1).map(|row| row.split(',').collect()).collect();
    let expected: Vec<_> = rows.iter().filter(|row| !row[2].is_empty()).collect();
    assert!(
        expected.len() * 10 >= rows.len() * 9 && rows.len() >= 40,
        "{} of {}",
        expected.len(),
        rows.len()
    );
    check_all(&expected, |row| {
        let (fault, source, case, rule) = (row[0], row[1], row[2], row[3]);
        let (_, library, type_name) =
            types.iter().find(|(file, ..)| *file == source).expect("a known source");
        let (code, found) = findings_in_type(library, type_name, fault, case);
        let is_expected = |finding: &Value| {
            let is_in_source = finding["File"].as_str().is_some_and(|file| file.ends_with(source));
            finding["Rule"] == rule
                && finding["Severity"] == "error"
                && is_in_source
                && finding["Line"].is_u64()
        };
        (code != Some(1) || !found.iter().any(is_expected))
            .then(|| format!("{fault}: not {rule} but {found:#?}"))
    });
}

/// The loop stands in for a busy computer, on which a worker can get far before Online returns.
#[test]
fn worker_that_outlives_terminate_is_found_even_if_online_returns_late() {
    let test_dir = TestDir::new();
    let original = std::fs::read_to_string(fixture("planted_faults/job_queue.c"))
        .expect("the fixture is readable");
    let delayed = original.replace(
        "return start_worker(id, online_thread);",
        "DWORD result = start_worker(id, online_thread); for (int64_t end = now_ms() + 30; \
         now_ms() < end;) {} return result;",
    );
    assert_ne!(delayed, original);
    let source = test_dir.path().join("job_queue.c");
    std::fs::write(&source, delayed).expect("the file can be written");

    let library = artifacts::c_library_with(&source, test_dir.path(), &["-g"]);
    let (_, found) =
        findings_in_type(&library, "Job Queue", "terminate_skips_worker", "schedules of Online");
    assert!(found.iter().any(|finding| finding["Rule"] == "still-running"), "{found:#?}");
}

#[test]
fn types_without_their_planted_faults_raise_no_false_alarm() {
    let test_dir = TestDir::new();
    check_all(&planted_types(&test_dir), |(_, library, name)| {
        check_correct(library, name, &[PATH], &[CORE_CASES, &["damage while online"]].concat())
    });
}

#[requires(cpp)]
#[test]
fn examples_raise_no_false_alarm() {
    let test_dir = TestDir::new();
    let c = |name: &str| {
        artifacts::c_library(&artifacts::root().join("examples/c").join(name), test_dir.path())
    };
    let beacon =
        artifacts::cpp_library(&artifacts::root().join("examples/cpp/beacon.cpp"), test_dir.path());
    let arbitrate = artifacts::built("libarbitrate_resource.so");
    let types: [(PathBuf, &str, &[&str]); 7] = [
        (spool(&test_dir, &[]), "Spool", &[PATH]),
        (artifacts::hello_library(), "Hello", &[PATH]),
        (arbitrate, "File Lock", &[PATH]),
        (c("counter.c"), "Counter", &[]),
        (c("mailbox.c"), "Mailbox", &[PATH, "Slots:DWORD=4"]),
        (c("file_lock.c"), "C File Lock", &[PATH]),
        (beacon, "Beacon", &["Text=hello {}"]),
    ];
    check_all(&types, |(library, name, properties)| {
        check_correct(library, name, properties, CORE_CASES)
    });
}

/// Left out: Local Quorum cannot fail over, Network Name and File Server need real providers, and
/// Generic Service and Generic Script start their programs as Generic Application does.
#[test]
fn built_in_types_raise_no_false_alarm() {
    let types: [(&str, &[&str]); 7] = [
        ("Generic Application", &["CommandLine=sleep 60{}"]),
        ("IP Address", &["Address=127.78.31.{}"]),
        ("File Share Witness", &["SharePath=witness-{}", "ArbitrationDelayMs:DWORD=600"]),
        ("Physical Disk", &["DiskPath=disk-{}", "DiskArbInterval:DWORD=1"]),
        ("Storage Pool", &["PoolPath=pool-{}"]),
        ("Distributed Network Name", &["Name=NAME{}"]),
        ("File Share", &["Path={dir}", "ShareName=share{}"]),
    ];
    check_all(&types, |(name, properties)| {
        check_correct(Path::new("clusres.dll"), name, properties, CORE_CASES)
    });
}

/// The C library loads a plug-in for each source in nsswitch.conf, after the verifier has
/// redirected the others.
#[test]
fn memory_of_a_name_service_plugin_is_no_leak() {
    let test_dir = TestDir::new();
    assert_eq!(findings(&spool(&test_dir, &[]), "looks-up-groups", "leaks"), (Some(0), Vec::new()));
}

#[test]
fn type_that_needs_real_providers_is_sent_to_a_lab() {
    let test_dir = TestDir::new();
    for (library, name, property) in [
        (spool(&test_dir, &[]), "Spool", PATH),
        ("clusres.dll".into(), "Network Name", "Name=NAME{}"),
        ("clusres.dll".into(), "File Server", "Port:DWORD={port}"),
    ] {
        let only = ["--only", "online and offline"];
        let output = dll_test(&library, name, &[property], "needs-provider", &only);
        let text = combined_output(&output);
        let word = if name.contains(' ') { format!("\"{name}\"") } else { name.to_owned() };
        let advice = format!("cluster dll verifier {word} on");
        assert_eq!(output.status.code(), Some(2), "{text}");
        assert!(text.contains(&advice) && !text.contains("FAILED"), "{text}");
    }
}

#[test]
fn finding_has_rule_consequence_and_a_command_that_repeats_it() {
    let test_dir = TestDir::new();
    let (library, junit) = (spool(&test_dir, &[]), test_dir.path().join("report.xml"));
    let line = marked_line("spool.c", "unchecked-allocation");
    let more =
        ["--only", "failing calls in Open", "--junit", junit.to_str().expect("it is valid UTF-8")];
    let text =
        combined_output(&dll_test(&library, "Spool", &[PATH], "unchecked-allocation", &more));
    let headline = format!(
        "spool.c:{line}: error: the library crashes here with a segmentation fault, through a NULL \
         pointer [crash]"
    );
    for part in [
        headline.as_str(),
        "in SpoolOpen at ",
        "calloc was made to fail: ",
        "rule: ",
        "on a real cluster: ",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let xml = std::fs::read_to_string(junit).expect("the report was written");
    assert!(
        xml.contains(&format!("spool.c\" line=\"{line}\"")) && xml.contains(&headline),
        "{xml}"
    );

    let repeat = text
        .lines()
        .find_map(|line| line.trim().strip_prefix("repeat: cluster "))
        .expect("a command");
    assert!(repeat.contains(" --site "), "{repeat}");
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &format!("\"$0\" {repeat}")])
        .arg(artifacts::cluster())
        .env("PLANTED_FAULT", "unchecked-allocation");
    let again = combined_output(&shell.output().expect("the command can be started"));
    assert!(again.contains(&headline), "{again}");
}

#[test]
fn what_microsofts_wizard_does_is_a_warning_and_a_missing_property_a_question() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &[]);
    let (code, found) = findings(&library, "customary", "open and close");
    let summary: Vec<_> = found
        .iter()
        .map(|finding| json!([finding["Rule"], finding["Severity"], finding["Line"]]))
        .collect();
    assert_eq!(
        (code, summary),
        (Some(0), vec![json!(["forbidden-call", "warning", marked_line("spool.c", "customary")])])
    );

    let output = dll_test(&library, "Spool", &[], "", &[]);
    let text = combined_output(&output);
    assert_eq!(output.status.code(), Some(2), "{text}");
    assert!(text.contains("Add --property Path=VALUE") && !text.contains("FAILED"), "{text}");
}

#[requires(procps)]
#[test]
fn library_that_crashes_or_floods_is_reported_and_leaves_no_process() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &[]);
    let faults = [("daemon-and-crash", "crash"), ("flood", "log"), ("flood", "hang")];
    check_all(&faults, |(fault, rule)| {
        check_fault(
            &library,
            fault,
            "online and offline",
            rule,
            Some(marked_line("spool.c", fault)),
        )
    });
    let processes = combined_output(
        &Command::new("ps").args(["-eo", "args"]).output().expect("ps can be started"),
    );
    assert!(!processes.lines().any(|line| line == "sleep 86431"), "{processes}");
}

#[test]
fn sanitizers_report_with_lines() {
    let builds = [
        ("-fsanitize=address", "use-after-close", "open and close", "memory"),
        ("-fsanitize=thread", "race", "schedules while online", "race"),
    ];
    check_all(&builds, |(flag, fault, case, rule)| {
        let test_dir = TestDir::new();
        let library = spool(&test_dir, &[flag]);
        let (code, found) = findings(&library, "", "idle");
        let is_of_sanitizer = |finding: &Value| {
            finding["Rule"] == *rule
                && finding["Text"].as_str().is_some_and(|text| text.contains("Sanitizer"))
        };
        let line = json!(marked_line("spool.c", fault));
        let has_line = |finding: &Value| {
            finding["Line"] == line || finding["Related"][0]["Place"]["Line"] == line
        };
        let (_, with_fault) = findings(&library, fault, case);
        let is_found =
            with_fault.iter().any(|finding| is_of_sanitizer(finding) && has_line(finding));
        (code != Some(0) || !is_found)
            .then(|| format!("{flag}: correct: {code:?} {found:#?}, {fault}: {with_fault:#?}"))
    });
}

#[requires(wine, mingw)]
#[test]
fn mistakes_of_a_dll_are_found_under_wine() {
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let dll = windows::c_dll_with(
        &fixture("careless_dll.c"),
        test_dir.path().join("careless.dll"),
        &["-g", "-O0"],
    );
    let mut found = Vec::new();
    for case in ["leaks", "failing calls in Open"] {
        let output = dll_test(&dll, "Careless", &[], "", &["--only", case, "--json"]);
        let report: Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{}", combined_output(&output)));
        // Its Online starts a process itself, which on a busy machine does take more than 300 ms.
        let findings = report["Findings"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|finding| finding["Rule"] != "slow" && finding["Severity"] == "error");
        found.extend(findings.map(|finding| {
            (finding["Line"].as_u64(), finding["Rule"].as_str().unwrap_or_default().to_owned())
        }));
    }
    found.sort();
    found.dedup();
    let expected = [
        ("unchecked", "crash"),
        ("process", "still-running"),
        ("handle", "leak"),
        ("memory", "leak"),
    ];
    let mut expected =
        expected.map(|(fault, rule)| (Some(marked_line("careless_dll.c", fault)), rule.to_owned()));
    expected.sort();
    assert_eq!(found, expected);
}

#[test]
fn in_a_lab_findings_go_into_the_trace() {
    let test_dir = TestDir::new();
    let library = spool(&test_dir, &["-DFAULT=\"poll-leak\""]);
    let lab = Lab::up(&test_dir, 1);
    lab.wait_for_nodes(&["n1"], "Up");
    lab.request_ok(
        "POST",
        "/resource-types/Spool",
        json!({ "DllName": library, "LooksAlivePollInterval": 20, "IsAlivePollInterval": 20 }),
    );
    groups::create(&lab, "Print");
    groups::create_resource(
        &lab,
        "Print",
        "Queue",
        "Spool",
        json!({ "Path": test_dir.path().join("ready") }),
    );
    let cluster = |arguments: &[&str]| {
        let output = wolfden_tests::lab::run_cli(&test_dir, arguments);
        assert!(output.status.success(), "{arguments:?}: {}", combined_output(&output));
        combined_output(&output)
    };
    assert!(cluster(&["dll", "verifier", "Spool"]).contains("is off"));
    // After the type has been loaded.
    cluster(&["dll", "verifier", "Spool", "on"]);
    assert!(cluster(&["dll", "verifier", "Spool"]).contains("is on"));
    lab.post_and_wait("/groups/Print/online", json!({}));
    let (trace, place) = (
        || cluster(&["resource", "trace", "Queue", "--json"]),
        format!("spool.c:{}", marked_line("spool.c", "poll-leak")),
    );
    eventually(trace, || {
        let trace = trace();
        trace.contains(&place)
            && trace.contains("with every poll, a file descriptor from open here is not closed")
    });
    lab.shutdown();
}
