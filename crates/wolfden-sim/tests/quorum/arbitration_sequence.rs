//! When each side arbitrates and stops, with the timing of Windows. The times come from the sources
//! in docs/reference/windows/07-quorum-membership.md, 7.4 and 7.5.
//!
//! A fault is noticed after 20 to 21 s. A challenger waits 7 s for a disk and 6 s for a share. The
//! death timer runs for 90 s, and a stopped service restarts after 60 s.

use std::ops::Range;

use super::assert_passes;

const DISK: &str = "disk W\nquorum node and disk W";
const SHARE: &str = "share W\nquorum node and share W";

/// The log of `steps` in a cluster whose witness and role G are on n1.
#[track_caller]
fn run(nodes: u32, witness: &str, steps: &str) -> Vec<String> {
    assert_passes(&format!(
        "nodes {nodes} timing real
         {witness}
         group G on n1
         resource R in G
         online G
         begin
         {steps}"
    ))
}

/// Asserts that the log has exactly one line with all of `parts`, within this span of seconds.
#[track_caller]
fn assert_logged_once(log: &[String], parts: &[&str], span: Range<u32>) {
    let lines = log.iter().filter(|line| parts.iter().all(|part| line.contains(part)));
    let seconds: Vec<u32> = lines.filter_map(|line| line.split('.').next()?.parse().ok()).collect();
    let is_expected = matches!(seconds[..], [at] if span.contains(&at));
    assert!(is_expected, "{parts:?} at {seconds:?} instead of {span:?}:\n{}", log.join("\n"));
}

#[test]
fn losing_side_challenges_once_and_then_stops() {
    for witness in [DISK, SHARE] {
        let log =
            run(2, witness, "cut n1 n2\nat 5min\nexpect no step Ended\nexpect outage of G 0s");
        assert_logged_once(&log, &["n2: Quorum was lost"], 20..22);
        assert_logged_once(&log, &["n2: Arbitration", "begins"], 20..22);
        assert_logged_once(&log, &["n1: Arbitration", "was won"], 20..26);
        assert_logged_once(&log, &["'n2' has stopped"], 20..29);
    }
}

#[test]
fn whole_side_stops_when_its_challenger_loses() {
    let log = run(4, SHARE, "partition n1 n2 | n3 n4\nat 5min\nexpect no step Challenge at n4");
    assert_logged_once(&log, &["n3: Arbitration", "begins"], 20..22);
    assert_logged_once(&log, &["'n3' has stopped"], 20..29);
    assert_logged_once(&log, &["'n4' has stopped"], 20..29);
}

#[test]
fn side_that_the_witness_cannot_help_stops_at_once() {
    let log = run(4, SHARE, "partition n1 n2 n3 | n4\nat 60s\nexpect no step Challenge");
    assert_logged_once(&log, &["'n4' has stopped"], 20..22);
}

#[test]
fn challenger_wins_if_the_owner_dies_before_the_cut_is_noticed() {
    for death in [5, 13, 15, 18] {
        let log = run(
            2,
            DISK,
            &format!("cut n1 n2\nat {death}s\nkill n1\nat 50s\nexpect G Online on n2"),
        );
        assert_logged_once(&log, &["n2: Arbitration", "was won"], 27..29);
    }
}

/// The winner then outwaits the dead owner's grace of 20 s, with the fence's margin of 2.1 s.
#[test]
fn loser_challenges_again_when_the_owner_dies() {
    let log = run(2, DISK, "cut n1 n2\nat 3min\nkill n1\nuntil witness on n2 within 23s");
    assert_logged_once(&log, &["n2: Arbitration", "was won"], 187..200);
}

#[test]
fn unreachable_witness_is_tried_until_the_death_timer_expires() {
    let log = run(2, SHARE, "cut witness\nkill n1\nat 2min");
    assert_logged_once(&log, &["n2: Quorum was lost"], 20..22);
    assert_logged_once(&log, &["'n2' has stopped"], 110..112);

    let log =
        run(2, SHARE, "cut witness\nkill n1\nat 60s\nrestore witness\nuntil G is Online on n2");
    assert_logged_once(&log, &["n2: Arbitration", "was won"], 66..70);
}

#[test]
fn share_is_won_after_any_valid_arbitration_delay() {
    for delay in [6, 30, 60] {
        let by_option = format!("share W delay {delay}s\nquorum node and share W");
        let by_property = format!("{SHARE}\ncluster resource params W ArbitrationDelay={delay}");
        for witness in [by_option, by_property] {
            let log =
                run(2, &witness, "kill n1\nat 90s\nexpect G Online on n2\nexpect no event 1177");
            assert_logged_once(&log, &["n2: Arbitration", "was won"], 20 + delay..23 + delay);
        }
    }
}

#[test]
fn node_that_reaches_the_witness_challenges_for_its_side() {
    let log = run(4, DISK, "cut storage of n3\nkill n1 n2\nat 60s\nexpect G Online");
    assert_logged_once(&log, &["n4: Arbitration", "was won"], 27..29);
}

#[test]
fn death_timer_lets_the_last_attempt_finish() {
    run(2, SHARE, "cut witness\nkill n1\nat 106s\nrestore witness\nuntil witness on n2 within 15s");
}

/// The nodes notice at different moments that the device is back, so both of them challenge.
#[test]
fn losing_to_a_node_of_the_same_side_stops_neither() {
    for witness in [DISK, SHARE] {
        run(
            4,
            witness,
            "device W takes 50ms
             cut witness
             kill n1 n2
             at 30s
             restore witness
             until quorum kept at n3 within 30s
             until quorum kept at n4 within 5s",
        );
    }
}

/// Nobody defends the disk, so only an election delays the new host, and no failure detection.
#[test]
fn disk_only_witness_follows_its_group_at_once() {
    let to = |node| format!("move \"Cluster Group\" to {node}");
    for steps in [
        "stop n1\nuntil witness on n2 within 10s".to_owned(),
        format!("{}\nuntil witness on n2\n{}\nuntil witness on n1 within 10s", to("n2"), to("n1")),
    ] {
        assert_passes(&format!("nodes 2 timing real\ndisk W\nquorum disk only W\nbegin\n{steps}"));
    }
}

/// n2 has missed changes, and wins the witness while n1 restarts.
#[test]
fn stale_winner_gives_a_cloud_witness_back() {
    let steps = "cut n1 n2\nafter 2min\nkill n1\nafter 60s\nstart n1
         until G is Online on n1 within 35s\nexpect event 1561 at n2";
    run(2, "cloud W\nquorum node and cloud W", steps);
}
