//! When the health checks of a simulated resource come, and which node a fault applies to. What
//! Windows does about such faults is in `tests/conformance/faults`.

use wolfden_sim::scenario;

/// LooksAlive is due every 10 s and IsAlive every 25 s, from the end of the `until`, a few
/// milliseconds after `begin`.
const SETUP: &str = "nodes 3\ngroup Web on n1 set FailoverThreshold 0\n\
    resource App in Web set RestartAction 0 DeadlockTimeout 30000 PendingTimeout 2000\n\
    set LooksAlivePollInterval 10000 IsAlivePollInterval 25000 of App\nbegin\n";
const ONLINE: &str = "online Web\nuntil App is Online\n";

fn check(steps: &str) {
    let report = scenario::run(&format!("{SETUP}{ONLINE}{steps}"));
    assert_eq!(report.failures, [], "{steps}\n{}", report.log.join("\n"));
}

#[test]
fn fault_shows_at_the_next_check() {
    for (faults, event, second) in [
        ("App fails IsAlive", 1069, 25),
        ("at 26s\nApp fails IsAlive", 1069, 50),
        ("App fails LooksAlive\nApp fails IsAlive", 1069, 10),
        // IsAlive at 25 s counts as a LooksAlive too.
        ("at 26s\nApp fails LooksAlive\nApp fails IsAlive", 1069, 35),
        ("App fails IsAlive\nset IsAlivePollInterval 3000 of App", 1069, 3),
        ("App hangs LooksAlive", 1230, 40),
        ("App hangs IsAlive", 1230, 55),
        // A call that has begun to hang stays so.
        ("App hangs LooksAlive\nat 11s\nApp works", 1230, 40),
    ] {
        check(&format!(
            "{faults}\nat {}s\nexpect no event {event}\nuntil event {event} within 1100ms",
            second - 1
        ));
    }
}

#[test]
fn fault_that_is_never_met_does_nothing() {
    for faults in [
        "App hangs LooksAlive on n2 n3",
        "App hangs LooksAlive\nApp works on n1",
        "App hangs LooksAlive on n1\nat 9s\nApp works",
        "App hangs LooksAlive\noffline Web",
    ] {
        check(&format!("{faults}\nat 2min\nexpect no event 1230\nexpect no event 1069"));
    }
}

#[test]
fn offline_waits_behind_a_hung_check() {
    check(
        "App hangs LooksAlive\nat 11s\noffline Web\nat 39s\nexpect n1 runs App\n\
         until event 1230 within 2s\nuntil settled\nexpect n1 runs nothing",
    );
}

#[test]
fn each_named_node_counts_its_own_failures() {
    let attempt = |node: &str| {
        format!(
            "move Web to {node}\nuntil App is Failed on {node}\nonline Web\n\
             until App is Online on {node}\n"
        )
    };
    check(&format!(
        "App fails online 1 time on n2 n3\n{}{}expect event 1069 2 times",
        attempt("n2"),
        attempt("n3")
    ));
}
