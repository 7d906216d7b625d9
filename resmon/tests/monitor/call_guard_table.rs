//! All 105 calls of the call guard's table, made by a real library through `libclusapi` and
//! `libresutils`: in every entry point that the monitor calls, on a worker, and on a thread of the
//! library's own. Exactly the calls that reference 01.9 forbids there are reported and refused.
//!
//! The library is generated from the tables of the reference. Its calls pass only NULL and zero, so
//! an allowed call does nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use resmon::protocol::{FromMonitor, GuardMode};
use wolfden_api::call::{EntryPoint, Status};
use wolfden_api::codes::control;
use wolfden_api::codes::win32::ERROR_SUCCESS;

use crate::fake_service::{FakeService, timing, type_spec};
use crate::fixture_libraries;

const AVOID_CALLS: &str = include_str!("../../../docs/reference/data/avoid-calls.csv");
const SIGNATURES: [&str; 2] = [
    include_str!("../../../docs/reference/data/clusapi-functions.csv"),
    include_str!("../../../docs/reference/data/resutil-functions.csv"),
];

/// The call sites at which the library makes all calls, in the order in which it reaches them. The
/// last two are threads.
const CALL_SITES: [&str; 14] = [
    "Startup",
    "Open",
    "ResourceControl",
    "ResourceTypeControl",
    "Arbitrate",
    "Release",
    "Online",
    "LooksAlive",
    "IsAlive",
    "Offline",
    "Terminate",
    "Close",
    "worker",
    "other thread",
];

/// Name and usage of each row.
fn rows() -> Vec<(&'static str, &'static str)> {
    const NAME: usize = 0;
    const USAGE: usize = 2;
    let rows = AVOID_CALLS.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
    rows.map(|fields| (fields[NAME], fields[USAGE])).collect()
}

/// The rules of reference 01.9, written independently of the code under test.
fn is_forbidden(usage: &str, site: &str) -> bool {
    match usage {
        "do-not-use" => true,
        "worker-thread-only" => !matches!(site, "worker" | "other thread"),
        "some-entry-points-ok" => {
            ["Close", "Offline", "Online", "Open", "Terminate"].contains(&site)
        }
        other => panic!("the table has a usage {other}"),
    }
}

/// The C expression for a row: its function with all arguments zero, or the control function that
/// carries its code.
fn c_call_expression(row: &str) -> String {
    let function = match row {
        code if code.starts_with("CLUSCTL_GROUP_") => "ClusterGroupControl",
        code if code.starts_with("CLUSCTL_RESOURCE_") => "ClusterResourceControl",
        function => function,
    };
    let prefix = format!("{function},");
    let line =
        SIGNATURES.iter().flat_map(|table| table.lines()).find(|line| line.starts_with(&prefix));
    let line = line.unwrap_or_else(|| panic!("{function} has a signature in the reference"));
    let parameters: Vec<&str> =
        line.splitn(3, ',').nth(2).expect("a list").trim_matches('"').split(", ").collect();
    let argument = |parameter: &&str| {
        if parameter.starts_with("dwcontrolcode") && function != row { row } else { "0" }
    };
    let arguments: Vec<&str> = parameters.iter().map(argument).collect();
    format!("{function}({})", arguments.join(", "))
}

/// The library's C source: the fixture with the generated calls inserted.
pub(crate) fn forbidden_calls_source() -> String {
    let mut calls =
        String::from("static unsigned make_all_calls(void) {\n    unsigned refused = 0;\n");
    for (row, _) in rows() {
        let _ = writeln!(calls, "    CALL({});", c_call_expression(row));
    }
    calls.push_str("    return refused;\n}\n");
    include_str!("../fixtures/forbidden_calls.c").replace("/* the calls */\n", &calls)
}

#[test]
fn every_table_row_is_reported_exactly_where_it_is_forbidden() {
    assert_eq!(rows().len(), 105);
    assert!(rows().iter().all(|(row, _)| !row.starts_with("CLUSCTL")
        || control::ALL.iter().any(|t| t.iter().any(|(name, _)| name == row))));
    let dir = tempfile::tempdir().expect("a folder");
    let library = fixture_libraries::compile_linked(&forbidden_calls_source(), dir.path());
    check(&library, GuardMode::Fail);
    check(&library, GuardMode::Warn);
}

/// Checks the findings in this mode, and the results of the calls.
fn check(library: &Path, mode: GuardMode) {
    let mut service = run_lifecycle(library, mode);
    let mut expected = BTreeSet::new();
    let mut expected_counts: BTreeMap<&str, usize> = BTreeMap::new();
    for site in CALL_SITES {
        for (row, usage) in rows().into_iter().filter(|(_, usage)| is_forbidden(usage, site)) {
            expected.insert((site.to_owned(), row.to_owned(), usage.to_owned()));
            *expected_counts.entry(site).or_default() += 1;
        }
    }
    // The library logs how many calls returned 1131, which only refused calls do.
    for (site, count) in &expected_counts {
        let count = if mode == GuardMode::Fail { *count } else { 0 };
        service.wait_for_log(&format!("{site} refused {count} of 105"));
    }
    let mut reported = BTreeSet::new();
    for message in service.received_messages() {
        let FromMonitor::Finding(finding) = message else { continue };
        assert_eq!(
            (finding.mode, finding.count, finding.resource_type.as_str()),
            (mode, 1, "Forbidden")
        );
        let site = finding.entry_point.map_or(finding.thread.clone(), |entry| entry.to_string());
        // Startup is called for the resource that is opened first. A thread that the library
        // created has no resource.
        let has_resource = !matches!(site.as_str(), "ResourceTypeControl" | "other thread");
        assert_eq!(finding.resource.is_some(), has_resource, "{} at {site}", finding.call);
        assert!(
            reported.insert((site, finding.call.clone(), finding.usage.clone())),
            "reported twice: {finding:?}"
        );
    }
    let missing: Vec<_> = expected.difference(&reported).collect();
    let unexpected: Vec<_> = reported.difference(&expected).collect();
    assert!(
        missing.is_empty() && unexpected.is_empty(),
        "not reported: {missing:#?}\nreported, but allowed: {unexpected:#?}"
    );
    // 22 calls are forbidden everywhere, 67 in twelve entry points, and 16 in five of them.
    assert_eq!(reported.len(), 22 * 14 + 67 * 12 + 16 * 5);
    service.shut_down();
}

/// Runs a resource through a lifecycle that calls every entry point.
fn run_lifecycle(library: &Path, mode: GuardMode) -> FakeService {
    let mut service = FakeService::start(&[]);
    service.set_call_guard("Forbidden", mode.as_str());
    let spec = type_spec("Forbidden", library);
    assert_eq!(service.open(1, "guarded", spec.clone(), timing()), Status::Opened);
    assert_eq!(service.control(1, control::CLUSCTL_RESOURCE_UNKNOWN, &[]).0, ERROR_SUCCESS);
    assert_eq!(
        service.type_control(spec, control::CLUSCTL_RESOURCE_TYPE_UNKNOWN, &[]).0,
        ERROR_SUCCESS
    );
    assert_eq!(service.call_and_wait(1, EntryPoint::Arbitrate), Status::arbitrated(ERROR_SUCCESS));
    assert_eq!(
        service.call_and_wait(1, EntryPoint::Release),
        Status::Released { code: ERROR_SUCCESS }
    );
    assert_eq!(service.call_and_wait(1, EntryPoint::Online), Status::Online);
    service.wait_for_log("polled both");
    assert_eq!(service.call_and_wait(1, EntryPoint::Offline), Status::Offline);
    assert_eq!(service.call_and_wait(1, EntryPoint::Terminate), Status::Terminated);
    assert_eq!(service.call_and_wait(1, EntryPoint::Close), Status::Closed);
    service
}
