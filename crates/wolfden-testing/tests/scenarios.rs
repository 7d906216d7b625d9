//! The lines of a scenario that concern a library.

use std::time::Duration;

use wolfden_testing::scenario::{self, Library, Report};

use crate::c_libraries::{mailbox_library, v2_library};

const SETUP: &str = "nodes 1\ngroup G on n1\n\
    resource keeps-properties of Modern in G set RestartAction 0\nresource Plain in G\n";

fn run(lines: &[&str]) -> Report {
    run_text(&format!("{SETUP}{}", lines.join("\n")))
}

fn run_text(script: &str) -> Report {
    let library = Library::load("Modern", v2_library()).expect("a valid library");
    scenario::run(script, &[library], Duration::from_secs(5))
}

#[test]
fn fault_lasts_until_the_resource_works() {
    let report = run(&[
        "begin",
        "fault keeps-properties Online fail 5",
        "online keeps-properties",
        "until keeps-properties is Failed",
        "keeps-properties works",
        "online keeps-properties",
        "until keeps-properties is Online",
    ]);
    assert_eq!(report.failures, [], "{:#?}", report.log);
}

#[test]
fn fault_on_one_node_spares_the_others() {
    let script = "nodes 2\ngroup G on n1 set FailoverThreshold 1\n\
        resource keeps-properties of Modern in G set RestartThreshold 0\nbegin\n\
        fault keeps-properties Online fail 5 on n2\nonline G\nuntil G is Online on n1\n\
        expect no event 1069\n\
        move G to n2\nuntil event 1069\nuntil G is Online on n1\n\
        keeps-properties works on n2\nmove G to n2\nuntil G is Online on n2\n\
        expect event 1069 1 time";
    let report = run_text(script);
    assert_eq!(report.failures, [], "{:#?}", report.log);
}

#[test]
fn monitor_of_a_library_hangs_crashes_and_is_killed() {
    for (fault, culprit_events) in [
        ("keeps-properties hangs LooksAlive", 1),
        ("keeps-properties crashes", 1),
        ("kill monitor of Plain", 0),
    ] {
        let report = run(&[
            "set DeadlockTimeout 10000 of keeps-properties",
            "online G",
            "begin",
            fault,
            "until event 1146 within 20s",
            "until keeps-properties is Failed",
            &format!("expect event 1230 {culprit_events} times"),
            "keeps-properties works",
            "until settled",
            "online keeps-properties",
            "until G is Online",
        ]);
        assert_eq!(report.failures, [], "{fault}: {:#?}", report.log);
    }
}

#[test]
fn private_properties_are_set_through_the_library() {
    let report = run(&[
        "begin",
        "set private Port 7 of keeps-properties",
        "fault keeps-properties ResourceControl fail 87",
        "expect refused 87: set private Port 8 of keeps-properties",
    ]);
    assert_eq!(report.failures, [], "{:#?}", report.log);
}

#[test]
fn line_that_does_not_fit_its_resource_is_an_error() {
    for (line, fragment) in [
        ("resource X of Other in G", "no library was given for the type 'Other'"),
        ("keeps-properties hangs online", "use 'fault' to override"),
        ("set private Path {disk:Data}/x of keeps-properties", "'{disk:Data}' names no disk"),
        ("fault Plain Close hang", "needs a real library"),
        ("fault keeps-properties Start hang", "'Start' is not an entry point"),
    ] {
        let failures = run(&[line, "begin"]).failures;
        assert!(
            matches!(&failures[..], [only] if only.line == 5 && only.text.contains(fragment)),
            "{failures:?}"
        );
    }
}

#[test]
fn simulator_alone_refuses_a_resource_with_a_library() {
    let failures = wolfden_sim::scenario::run(&format!("{SETUP}begin")).failures;
    assert!(
        matches!(&failures[..], [only] if only.line == 3 && only.text.contains("--library")),
        "{failures:?}"
    );
}

#[test]
fn c_type_runs_on_a_disk_behind_an_address() {
    let setup = "nodes 2\ndisk Witness\nquorum node and disk Witness\ngroup Mail on n1\n\
        resource Data of \"Physical Disk\" in Mail\nresource IP of \"IP Address\" in Mail\n\
        resource Box of Mailbox in Mail\nset private Path {disk:Data}/{address:IP} of Box\n";
    let library = [Library::load("Mailbox", mailbox_library()).expect("a valid library")];
    let run = |script: &str| scenario::run(script, &library, Duration::from_secs(60));

    let failover =
        "online Mail\nbegin\nkill n1\nuntil Box is Online on n2 within 300s\nexpect no event 1069";
    let report = run(&format!(
        "{}{failover}",
        setup.replace("Mailbox in Mail", "Mailbox in Mail depends [Data] and [IP]")
    ));
    assert_eq!(report.failures, [], "{:#?}", report.log);
    // The dependency was forgotten, so the disk is not there.
    let report = run(&format!("{setup}begin\nonline Box\nuntil event 1069"));
    assert_eq!(report.failures, [], "{:#?}", report.log);
}

#[test]
fn files_are_expected_to_exist_or_not() {
    assert_eq!(run(&["begin", "expect file {dir}", "expect no file {dir}/lock"]).failures, []);
    for (line, reason) in [
        ("expect no file {dir}", "files exists"),
        ("expect file {dir}/lock", "there is no /"),
        ("expect no file {dri}/lock", "must begin with {dir}"),
    ] {
        let failures = format!("{:?}", run(&["begin", line]).failures);
        assert!(failures.contains(reason), "{line}: {failures}");
    }
}
