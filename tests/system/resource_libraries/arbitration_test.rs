//! `cluster arbitration test` on built libraries, and the scenarios that it writes; a custom
//! witness in the other commands.

use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_test_requirements::requires;
use wolfden_tests::{artifacts, windows};

fn algorithms_library() -> PathBuf {
    artifacts::built("libarbitration_algorithms.so")
}

/// Runs `cluster` in a folder, checks its exit code and what it prints, and returns the latter.
#[track_caller]
fn check(folder: &Path, arguments: &[&str], code: i32, fragments: &[&str]) -> String {
    let output = Command::new(artifacts::cluster())
        .args(arguments)
        .current_dir(folder)
        .output()
        .expect("it starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    assert!(
        fragments.iter().all(|fragment| text.contains(fragment)),
        "{arguments:?} should say {fragments:?}: {text}"
    );
    text
}

#[track_caller]
fn check_test(
    folder: &Path,
    library: &Path,
    options: &[&str],
    code: i32,
    fragments: &[&str],
) -> String {
    let command = ["arbitration", "test", library.to_str().expect("a plain path")];
    check(folder, &[&command, options].concat(), code, fragments)
}

#[test]
fn counterexample_is_a_regression_test_that_can_be_moved() {
    let dir = tempfile::tempdir().expect("a folder");
    let project = dir.path().join("project");
    std::fs::create_dir_all(project.join("tests")).expect("a folder");
    let library = project.join("libwitness.so");
    std::fs::copy(algorithms_library(), &library).expect("a copy");
    let test = |options: &[&str], fragments: &[&str]| {
        check_test(
            &project,
            &library,
            &[&["--type", "Timed Lease Without Swap"], options].concat(),
            1,
            fragments,
        )
    };

    let first = test(
        &["--html", "report.html"],
        &["Violation of one_owner", "each own the device, for", "timed_lease.rs:"],
    );
    assert_eq!(test(&["--threads", "3"], &[]), first, "whichever thread finds it first");
    assert!(
        std::fs::read_to_string(project.join("report.html"))
            .expect("a page")
            .contains("each own the device")
    );
    // Another counterexample does not replace the first.
    test(
        &["--set", "WaitMs=0", "--runs", "20", "--keep-going", "--progress"],
        &["one_owner-2.scenario", " of 20 runs.", "10 of 20 runs\n"],
    );
    test(
        &["--scenario", "missing/x.scenario"],
        &["each own the device", "another file with --scenario"],
    );

    test(&["--scenario", "tests/race.scenario"], &[]);
    std::fs::rename(&project, dir.path().join("clone")).expect("it moves");
    let run = ["scenario", "run", "--log", "clone/tests/race.scenario"];
    check(dir.path(), &run, 1, &["writes owner", "the invariant one_owner"]);
    let file = dir.path().join(run[3]);
    let fixed =
        std::fs::read_to_string(&file).expect("it was written").replace(" Without Swap", "");
    std::fs::write(file, fixed).expect("it is writable");
    check(dir.path(), &run, 0, &[]);
}

#[test]
fn sound_type_gets_its_times_and_limits() {
    let dir = tempfile::tempdir().expect("a folder");
    let test = |options: &[&str], fragments: &[&str]| {
        check_test(
            dir.path(),
            &algorithms_library(),
            &[&["--type", "Timed Lease"], options].concat(),
            0,
            fragments,
        )
    };
    // It waits 7 s, makes two device calls, and holds for 6 s: up to 7.69 % of drift, less a margin
    // of 0.14 %.
    test(
        &["--runs", "40"],
        &[
            "No violation found in 40 runs, which is too few",
            "Arbitrate on the owner",
            "Not covered",
            "7.004 s",
            "7.5 %",
        ],
    );
    test(
        &["--seed", "4", "--trust-arbitrate"],
        &["No violation found with seed 4", "returns 0 from Arbitrate"],
    );
    let tenures = |shard: &str| {
        let report: serde_json::Value =
            serde_json::from_str(&test(&["--runs", "9", "--shard", shard, "--json"], &[]))
                .expect("JSON");
        report["Coverage"]["Counts"]["tenures"].as_u64().expect("a count")
    };
    assert_eq!(tenures("1/2") + tenures("2/2"), tenures("1/1"));
    assert_eq!(
        std::fs::read_dir(dir.path()).expect("readable").count(),
        0,
        "no scenario is written"
    );
}

/// `compile` makes a library of a source in C, in a folder, with these flags.
fn check_locks_in_real_time(compile: impl Fn(&Path, &Path, &[&str]) -> PathBuf) {
    let dir = tempfile::tempdir().expect("a folder");
    let build = |name: &str, flags: &[&str]| {
        compile(&artifacts::root().join("examples/c").join(name), dir.path(), flags)
    };
    let options = |name, runs| {
        ["--real", "--set", "Path={dir}/lock", "--threads", "4", "--type", name, "--runs", runs]
    };
    let [sound, flawed] =
        ["file_lock.c", "lease_lock.c"].map(|name| build(name, &["-g", "-DLEASE_MS=900"]));
    check_test(
        dir.path(),
        &sound,
        &options("C File Lock", "12"),
        0,
        &["No violation found in 12 runs", "clock drift"],
    );
    check_test(
        dir.path(),
        &flawed,
        &options("C Lease Lock", "200"),
        1,
        &["Violation of", "scenario run --real"],
    );

    // n1 finds the file free with its first call, and overwrites n2's claim at 6 s. That write
    // would fail or be lost if n2 were renewing at the same moment. With these settings, n2 wins at
    // 3 s and does not renew until 9 s.
    let flawed = build("lease_lock.c", &["-g", "-DLEASE_MS=18000", "-DSETTLE_MS=1000"]);
    let scenario = format!(
        "nodes 2\nwitness Q type \"C Lease Lock\" library {flawed:?} by hand set Path \
         {{dir}}/lock\nbegin\n\
         stall n1 for 6s before call 2\narbitrate n1\nat 2s\narbitrate n2\nat 15s\n"
    );
    std::fs::write(dir.path().join("pause.scenario"), scenario).expect("it is writable");
    check(
        dir.path(),
        &["scenario", "run", "--real", "--slack", "15", "--log", "pause.scenario"],
        1,
        &["n1 is paused", "owner_keeps"],
    );
}

#[test]
fn write_wait_read_lock_in_c_is_broken_and_a_file_lock_is_not() {
    check_locks_in_real_time(artifacts::c_library_with);
}

#[requires(wine, mingw)]
#[test]
fn write_wait_read_lock_in_a_windows_dll_is_broken_and_a_file_lock_is_not() {
    check_locks_in_real_time(|source, folder, flags| {
        windows::c_dll_with(
            source,
            folder.join(source.with_extension("dll").file_name().expect("a file")),
            flags,
        )
    });
}

fn write_cluster(folder: &Path, witness: &str, steps: &str) {
    let text = format!(
        "nodes 2\ngroup Web on n1\nresource App in Web\nwitness Q type {witness}\nonline Web\n\
         begin\n{steps}"
    );
    std::fs::write(folder.join("pair.scenario"), text).expect("it is writable");
}

#[test]
fn custom_witness_can_be_studied_validated_and_forecast() {
    let dir = tempfile::tempdir().expect("a folder");
    write_cluster(dir.path(), &format!("\"Timed Lease\" library {:?}", algorithms_library()), "");
    let study = [
        "study",
        "pair.scenario",
        "kill n1",
        "--runs",
        "2",
        "--jsonl",
        "rows",
        "--svg",
        "plot.svg",
        "--vary",
    ];
    check(dir.path(), &[&study[..], &["WaitMs of Q=7000,15000"]].concat(), 0, &[]);
    let rows = std::fs::read_to_string(dir.path().join("rows")).expect("rows");
    assert_eq!(rows.lines().count(), 4);
    for (row, wait_ms) in rows.lines().zip([7_000, 15_000].into_iter().cycle()) {
        let row: serde_json::Value = serde_json::from_str(row).expect("JSON");
        let web = row["Groups"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|group| group["Name"] == "Web")
            .expect("Web");
        // The survivor misses n1, waits for the witness, and waits until n1 is fenced.
        assert!(
            (wait_ms..wait_ms + 5_000).contains(&web["OutageMs"].as_u64().expect("a time")),
            "{row}"
        );
    }
    assert!(
        std::fs::read_to_string(dir.path().join("plot.svg"))
            .expect("a plot")
            .contains("WaitMs of Q")
    );
    check(
        dir.path(),
        &[&study[..], &["Wait of Q=1"]].concat(),
        2,
        &["this type has LeaseMs, WaitMs"],
    );
    check(dir.path(), &["what-if", "pair.scenario", "kill n1"], 0, &["Web", "to n2"]);
    check(dir.path(), &["validate", "pair.scenario"], 0, &["quorum survives every single fault"]);
}

#[test]
fn witness_in_c_takes_part_in_a_real_scenario() {
    let dir = tempfile::tempdir().expect("a folder");
    let run = ["scenario", "run", "--real", "--slack", "15", "pair.scenario"];
    let _library =
        artifacts::c_library(&artifacts::root().join("examples/c/file_lock.c"), dir.path());
    let steps =
        "expect votes n1 n2 witness\nkill n1\nuntil witness on n2\nuntil Web is Online on n2\n";
    write_cluster(dir.path(), "\"C File Lock\" library libfile_lock.so set Path {dir}/lock", steps);
    check(dir.path(), &run, 0, &[]);

    let _library =
        artifacts::c_library(&artifacts::root().join("resmon/tests/fixtures/quorum.c"), dir.path());
    write_cluster(
        dir.path(),
        "Quorum library libquorum.so",
        "cut n1 n2\nuntil step Won at n2\nafter 2s\n",
    );
    check(dir.path(), &run, 1, &["the witness violated the invariant"]);
}

#[test]
fn trusting_a_flawed_type_runs_a_group_twice() {
    let dir = tempfile::tempdir().expect("a folder");
    // A challenger that does not wait is noticed only at the owner's next renewal, 200 s later.
    let options = [
        "--type",
        "Timed Lease",
        "--set",
        "WaitMs=0",
        "--set",
        "LeaseMs=600000",
        "--trust-arbitrate",
    ];
    check_test(
        dir.path(),
        &algorithms_library(),
        &options,
        1,
        &["the group runs twice", "the same cluster stays safe"],
    );
    check(dir.path(), &["scenario", "run", "one_owner.trusted.scenario"], 0, &[]);
}

#[test]
fn bad_input_is_refused_before_anything_runs() {
    let dir = tempfile::tempdir().expect("a folder");
    let refuses = |library: &Path, options: &[&str], text: &str| {
        check_test(dir.path(), library, options, 2, &[text])
    };
    refuses(&algorithms_library(), &[], "choose one with --type");
    refuses(
        &algorithms_library(),
        &["--type", "Paxos"],
        "no type 'Paxos'; it has 'Challenge Defence'",
    );
    refuses(
        &algorithms_library(),
        &["--type", "Timed Lease", "--set", "Wait=1"],
        "this type has LeaseMs, WaitMs",
    );
    refuses(&algorithms_library(), &["--runs", "1000000000"], "1000000");
    refuses(&algorithms_library(), &["--drift", "80%"], "from 0% to 50%");
    refuses(&artifacts::hello_library(), &[], "'Hello' cannot be the witness");
    refuses(&algorithms_library(), &["--max-pause", "soon"], "such as 500ms");
    refuses(&algorithms_library(), &["--real"], "specify the type with --type");
    refuses(&algorithms_library(), &["--runs", "2", "--shard", "3/3"], "this shard has none");
    refuses(Path::new("libmissing.so"), &[], "libmissing.so). Build it");
    refuses(Path::new("witness.dll"), &[], "--real");
    let in_c = artifacts::c_library(&artifacts::root().join("examples/c/lease_lock.c"), dir.path());
    refuses(&in_c, &[], "--real");
    refuses(&in_c, &["--real", "--type", "C Lease Lock"], "fails on an unowned device");
    refuses(&artifacts::hello_library(), &["--real", "--type", "Hello"], "cannot be the witness");
}
