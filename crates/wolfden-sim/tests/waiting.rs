//! What `--wait` waits for, and when it fails (docs/reference/command-line.md).
//!
//! `at 5s` fails once five seconds have passed, so it shows that a wait was shorter than that.

use wolfden_sim::scenario;

/// Web is on n1, and takes three seconds to start. Failure detection takes one second.
const WEB: &str = "nodes 3
    group Web on n1 preferred n1 n2
    resource App in Web
    online Web
    App takes 3s online";
/// Slow is on n3, and takes 50 seconds to start.
const SLOW: &str = "group Slow on n3\nresource Job in Slow\nJob takes 50s online";

/// Runs the lines after `begin`. Only the line `failure.0` may fail, with the text `failure.1`.
#[track_caller]
fn check(setup: &str, lines: &str, failure: Option<(&str, &str)>) -> String {
    let report = scenario::run(&format!("{setup}\nbegin\n{}", lines.replace("; ", "\n")));
    let log = report.log.join("\n");
    let failures: Vec<&str> = report.failures.iter().map(|failure| failure.text.as_str()).collect();
    match (failure, &failures[..]) {
        (None, []) => {}
        (Some((line, part)), [text]) if text.starts_with(line) && text.contains(part) => {}
        _ => panic!("{lines}\nexpected {failure:?}, but got {failures:#?}\n{log}"),
    }
    log
}

#[test]
fn command_waits_for_its_consequences() {
    let failback = format!("{WEB}\nset AutoFailbackType 1 of Web");
    let delayed = format!("{WEB}\nset GroupStartDelay 15000 of Web");
    let resilient = format!("{WEB}\nset ResiliencyPeriod 20 of Web");
    for (setup, lines) in [
        (WEB, "cluster lab kill n1 --wait; expect n1 Down; expect Web Online on n2"),
        (WEB, "cluster lab freeze n1 --wait; expect Web Online on n2"),
        (WEB, "cluster lab unplug n1 --wait; expect Web Online on n2"),
        (WEB, "cluster node drain n1 --wait; expect Web Online on n2"),
        (WEB, "cluster node stop n1 --wait; expect Web Online on n2"),
        (WEB, "cluster resource fail App --wait; expect Web Online on n1"),
        // Of the two nodes that remain, the one with the lower id gives up its vote.
        (WEB, "cluster node properties n3 NodeWeight=0 --wait; expect votes n2"),
        (
            WEB,
            "cluster node drain n1 --wait; cluster node stop n1 --wait; cluster node start n1 --wait",
        ),
        (&failback, "kill n1; until settled; cluster lab start n1 --wait; expect Web Online on n1"),
        (
            &failback,
            "unplug n1; until settled; cluster lab plug n1 --wait; expect Web Online on n1",
        ),
        (&delayed, "cluster lab kill n1 --wait; expect Web Online on n2"),
        (&resilient, "cluster lab kill n1 --wait; expect Web Online on n2"),
    ] {
        check(setup, lines, None);
    }
}

#[test]
fn unrelated_role_that_was_already_starting_delays_nothing() {
    for command in
        ["group move Web n2", "node drain n1", "lab kill n1", "lab heal", "lab cut n1 n2"]
    {
        let lines = format!("online Slow; cluster {command} --wait; at 10s; expect Slow Pending");
        check(&format!("{WEB}\n{SLOW}"), &lines, None);
    }
}

#[test]
fn fault_of_an_entry_point_does_not_wait_for_an_earlier_command() {
    let slow_drain = "App takes 50s offline; cluster node drain n1";
    // The witness cannot leave while the cluster needs its vote.
    let stuck_votes = "cluster lab kill n2 --wait; cluster node properties n1 NodeWeight=0; \
        cluster quorum set --no-witness";
    let two_nodes =
        "nodes 2\ndisk Q\nquorum node and disk Q\ngroup Web on n1\nresource App in Web\nonline Web";

    for (setup, earlier) in [(WEB, slow_drain), (two_nodes, stuck_votes)] {
        for fault in ["Online fail 5", "--clear"] {
            check(setup, &format!("{earlier}; cluster resource fault App {fault} --wait 5"), None);
        }
    }
}

#[test]
fn role_that_was_already_starting_is_awaited_if_the_command_affects_it() {
    let setup = format!("{WEB}\n{SLOW}");
    for command in ["group online Slow", "lab kill n3", "node stop n3"] {
        check(
            &setup,
            &format!("online Slow; cluster {command} --wait 200; expect Slow Online"),
            None,
        );
    }

    let lines = "offline Web; cluster group depend Slow [Web]; online Slow; wait 5s; \
        cluster group online Web --wait; expect Slow Online";
    check(&setup, lines, None);
}

#[test]
fn only_a_fault_that_heartbeats_reveal_has_a_quiet_period() {
    // Failure detection takes 20 seconds.
    let setup = "timing real\nnodes 3 networks 2\ngroup Web on n1\nresource App in Web\nonline Web";
    for lines in [
        "cluster group move Web n2 --wait; at 1s",
        "cluster lab cut storage of n3 --wait; at 1s",
        "cluster node stop n3 --wait; cluster node start n3 --wait; at 10s",
        "cluster lab cut network 2 n2 n3 --wait; expect network 2 Partitioned; at 31s; \
         cluster lab restore n2 n3 --wait; expect network 2 Up; at 40s",
    ] {
        check(setup, lines, None);
    }
}

#[test]
fn kill_with_windows_timing_finishes_in_time_and_reports_a_loss_of_quorum() {
    let role = "group Web on n1\nresource App in Web\nonline Web";
    check(
        &format!("timing real\nnodes 3\n{role}"),
        "cluster lab kill n1 --wait; expect Web Online",
        None,
    );

    for witness in ["", "disk Q\nquorum node and disk Q", "share Q\nquorum node and share Q"] {
        let setup = format!("timing real\nnodes 3\n{role}\n{witness}");
        let log = check(&setup, "cluster lab kill n2 n3 --wait; expect n1 runs nothing", None);
        assert!(log.contains("The cluster has no quorum"), "{log}");
        assert!(
            log.contains("The Cluster service on n1 has lost quorum, and restarts after"),
            "{log}"
        );
    }
}

#[test]
fn long_timers_are_reported_instead_of_awaited() {
    let quarantine = "kill n3; until settled; start n3; until settled; cluster lab kill n3 --wait";
    for (setup, lines, sentence) in [
        ("set RestartAction 0 of App", "cluster resource fail App --wait", "App is still failed"),
        (
            "set QuarantineThreshold 2",
            &format!("{quarantine}; cluster lab heal --wait"),
            "n3 is still quarantined",
        ),
        (
            "set AutoFailbackType 1 FailbackWindowStart 3 FailbackWindowEnd 4 of Web",
            "kill n1; until settled; cluster lab start n1 --wait; expect Web Online on n2",
            "Web will fail back later",
        ),
    ] {
        let log = check(&format!("{WEB}\n{setup}"), &format!("{lines}; at 30s"), None);
        assert!(log.contains(sentence), "{log}");
    }
}

#[test]
fn node_that_forces_quorum_after_a_stop_is_the_only_voter() {
    let lines =
        "cluster stop --wait; cluster node start n1 --force-quorum --wait 200; expect votes n1";
    check(WEB, lines, None);
}

#[test]
fn wait_that_runs_out_fails_and_says_what_is_pending() {
    let line = "cluster group move Web n2 --wait 1";
    check(WEB, line, Some((line, "'App' is still OnlinePending")));
}

#[test]
fn command_fails_unless_its_object_reaches_the_state_that_it_asked_for() {
    let stay_failed = "set RestartAction 0 of App; App fails online";
    let quarantined = "set QuarantineThreshold 1; kill n3; until settled";
    for (before, command, message) in [
        ("App fails online on n2", "group move Web n2", "not on 'n2'"),
        (stay_failed, "group move Web n2", "'Web' ended in state Failed: 'App' failed"),
        (stay_failed, "resource restart App", "'App' ended in state Failed"),
        (stay_failed, "node drain n1", "'Web' ended in state Failed"),
        ("App fails offline", "group offline Web", "'App' ended in state Failed"),
        (quarantined, "node start n3", "'n3' has not joined, because it is quarantined"),
        (
            "kill n1 n2 n3",
            "node start n1",
            "'n1' has not joined, because the cluster has no quorum",
        ),
    ] {
        let line = format!("cluster {command} --wait");
        check(WEB, &format!("{before}; {line}; at 50s"), Some((&line, message)));
    }

    // Web has no host until n2 is resumed.
    let parked = "pause n2; pause n3; cluster lab kill n1 --wait";
    let resume = "cluster node resume n2 --failback NoFailback --wait";
    let failure = Some((resume, "'Web' ended in state Failed"));
    check(WEB, &format!("{parked}; {stay_failed}; {resume}"), failure);
    // A role that had failed before is not the command's concern.
    check(WEB, &format!("{stay_failed}; fail App; until settled; pause n2; {resume}"), None);

    // A group that was offline, or partly so, need not be online after a move.
    check(WEB, "offline Web; until settled; cluster group move Web n2 --wait", None);
    let partly_online = format!("{WEB}\nresource Extra in Web\noffline Extra");
    check(&partly_online, "cluster group move Web --wait; expect Web PartialOnline on n2", None);
}

/// The witness gets its vote only when n1 has probed it again, which can take three seconds.
#[test]
fn repair_of_a_storage_path_waits_for_the_vote_of_the_witness() {
    let lines = "cluster lab cut storage of n1 --wait; cluster lab kill n4 --wait; \
        cluster lab start n4 --wait; expect votes n2 n3 n4; \
        cluster lab restore storage of n1 --wait; expect votes n1 n2 n3 n4 witness";
    check("nodes 4\ndisk W\nquorum node and disk W", lines, None);
}

/// n4 needs the witness for quorum, and so hosts it although its resource has failed. n1 still
/// believes that it owns that resource when it returns.
#[test]
fn return_of_a_node_waits_for_its_vote_while_a_failed_witness_votes() {
    let lines = "partition n1 | n2 n3 n4; until settled; kill n3; until votes n2 n4 witness; \
        cut witness; until settled; kill n2; until quorum lost at n4; \
        restore witness; until quorum kept at n4; until settled; expect W Failed; \
        cluster lab restore n1 n4 --wait; expect votes n1 n4 witness; expect witness on n4";
    check("nodes 4 timing real\ndisk W\nquorum node and disk W", lines, None);
}

/// The witness lost its vote minutes ago and cannot get it back, so no vote will move.
#[test]
fn full_witness_delays_no_command() {
    for witness in ["disk Q\nquorum node and disk Q", "share Q\nquorum node and share Q"] {
        let setup = format!("{}\n{witness}", WEB.replace("nodes 3", "nodes 4"));
        let lines = "device Q is full; write at n1; at 5min; cluster node drain n1 --wait; \
            cluster node resume n1 --failback immediate --wait; at 315s; expect Web Online on n1";
        check(&setup, lines, None);
    }
}

/// Other is on n3, and fails for good or hangs while the command starts Web.
#[test]
fn unrelated_failure_neither_fails_nor_delays_a_command() {
    let setup = format!(
        "{WEB}\ngroup Other on n3\nresource Job in Other set IsAlivePollInterval 1000\nonline Other"
    );
    for (before, command) in [
        ("wait 1ms", "node drain n1"),
        ("wait 1ms", "group move Web n2"),
        ("cluster node drain n1 --wait", "node resume n1 --failback immediate"),
    ] {
        for (fault, state) in [("fails online", "Failed"), ("hangs online", "Pending")] {
            let lines = format!(
                "{before}; at 10s; Job {fault}; Job fails IsAlive; cluster {command} --wait; \
                 expect Web Online; expect Other {state}; at 15s"
            );
            check(&setup, &lines, None);
        }
    }
}

#[test]
fn role_that_fails_after_a_drain_has_moved_it_fails_the_drain() {
    let setup = format!(
        "{WEB}\ngroup Quick on n1 set FailoverThreshold 0\n\
         resource Job in Quick set IsAlivePollInterval 1000 RestartAction 0\nonline Quick"
    );
    let drain = "cluster node drain n1 --wait";
    let failure = Some((drain, "'Quick' ended in state Failed"));
    check(&setup, &format!("Job fails IsAlive on n2 n3; {drain}"), failure);
}

#[test]
fn node_that_has_forced_quorum_is_evicted_only_when_others_have_votes() {
    let forced = "kill n1 n2 n3 n4 n5; force n1; until settled; start n2; until settled";
    let setup = WEB.replace("nodes 3", "nodes 5");
    let evict = "cluster node evict n1 --wait";
    let survives = "after 2min; expect quorum kept at n2; expect Web Online";
    check(&setup, &format!("{forced}; {evict}; {survives}"), Some((evict, "has forced quorum")));
    check(&setup, &format!("{forced}; start n3; until settled; {evict}; {survives}"), None);
}

#[test]
fn eviction_that_would_cost_quorum_is_refused() {
    for (before, node) in [
        ("set NodeWeight 0 of n3; cluster node stop n2 --wait", "n1"),
        ("dynamic quorum off; cluster lab kill n3 --wait", "n2"),
    ] {
        let evict = format!("cluster node evict {node} --wait");
        let lines = format!("{before}; {evict}; after 1min; expect quorum kept at n1");
        check(WEB, &lines, Some((&evict, "would lose quorum")));
    }
    check(WEB, "dynamic quorum off; cluster node evict n2 --wait; expect votes n1 n3", None);

    // Neither a node that is being evicted nor a failed witness without a vote will be missed.
    let both = "dynamic quorum off; App takes 9s offline; evict n1; cluster node evict n2 --wait";
    let alone = "until settled; expect votes n3; expect Web Online on n3";
    check(WEB, &format!("{both}; {alone}"), None);
    let in_turn = "cut witness; until settled; dynamic quorum off; cluster node evict n1 --wait; \
        cluster node evict n2 --wait";
    check(
        &format!("{WEB}\nshare Q\nquorum node and share Q"),
        &format!("{in_turn}; {alone}"),
        None,
    );
}

#[test]
fn drain_awaits_and_judges_a_role_that_was_already_stopping() {
    let restart = "App takes 3s offline; restart App";
    let drain = "cluster node drain n1 --wait";
    check(WEB, &format!("{restart}; {drain}; expect Web Online on n2"), None);
    let lines = format!("{restart}; App fails online on n2 n3; {drain}");
    check(WEB, &lines, Some((drain, "Failed")));
}

#[test]
fn start_of_a_node_awaits_a_moving_role_only_if_that_will_fail_back() {
    let setup = format!("{WEB}\nset AutoFailbackType 1 of Web");
    let unrelated = "cluster node stop n3 --wait; App takes 90s offline; move Web to n2; \
        cluster node start n3 --wait; at 20s";
    check(&setup, unrelated, None);
    let failback = "cluster node stop n1 --wait; App takes 20s offline; cluster node drain n2; \
        cluster node start n1 --wait; expect Web Online on n1";
    check(&setup, failback, None);
}

/// The witness leads at the end, and applies the last change before any node does.
#[test]
fn switch_to_disk_only_waits_for_the_last_vote_to_go() {
    for node in ["n1", "n2", "n3"] {
        let lines = format!(
            "store of {node} takes 40ms; cluster quorum set --disk-only W --wait; \
             expect votes witness; at 5s"
        );
        check("nodes 3\ndisk W", &lines, None);
    }
}
