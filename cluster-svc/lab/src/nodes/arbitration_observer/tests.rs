//! Histories in which n1 has owned the device since time 0, and what the observer says about them.

use super::*;

/// Each step is `MILLISECONDS NODE EVENT`. `expected`: the broken invariants and the ends of
/// overlaps, in order.
#[track_caller]
fn check(steps: &str, expected: &[&str]) {
    let mut observer = Observer::default();
    for step in ["0 n1 calls", "0 n1 wins"].into_iter().chain(steps.split(", ")) {
        let words: Vec<&str> = step.split(' ').collect();
        let resource = "id".to_owned();
        let event = match words[2] {
            "calls" => ArbitrationEvent::Called { resource, name: "Q".into(), limit_ms: 20_000 },
            "wins" => ArbitrationEvent::Returned { resource, code: ERROR_SUCCESS },
            "fails" => ArbitrationEvent::Returned { resource, code: 170 },
            "loses" => ArbitrationEvent::Lost { resource },
            "releases" => ArbitrationEvent::Released { resource },
            "crashes" => ArbitrationEvent::MonitorExited { resource },
            "dies" => ArbitrationEvent::ServiceExited,
            word @ ("freezes" | "thaws") => ArbitrationEvent::Frozen(word == "freezes"),
            word @ ("cut" | "restored") => ArbitrationEvent::StorageCut(word == "cut"),
            other => panic!("{other} is no event"),
        };
        observer.observe(ArbitrationRecord {
            at_ms: words[0].parse().unwrap(),
            node: words[1].into(),
            event,
        });
    }
    observer.check_owners(1_000_000);
    let said: Vec<&str> = observer
        .findings
        .iter()
        .map(|finding| finding.invariant.unwrap_or(&finding.text))
        .collect();
    assert_eq!(said, expected);
}

#[test]
fn sound_handovers_raise_no_alarm() {
    check("10 n1 releases, 20 n2 calls, 30 n2 wins", &[]);
    check("10 n2 calls, 20 n2 fails, 30 n1 calls, 40 n1 wins", &[]);
    check("10 n1 dies, 20 n2 calls, 7020 n2 wins", &[]);
    check("10 n1 cut, 20 n2 calls, 6000 n1 loses, 7020 n2 wins", &[]);
    check("10 n1 freezes, 20 n2 calls, 7020 n2 wins, 60000 n1 thaws, 60100 n1 loses", &[]);
    check("10 n2 calls, 20 n2 releases, 30 n2 wins", &[]);
}

#[test]
fn two_owners_are_reported_with_the_length_of_the_overlap() {
    let overlap = "had two owners for 15000 ms";
    check("10 n2 calls, 20 n2 wins, 15020 n1 releases", &["owner_keeps", "one_owner", overlap]);
    check("10 n1 cut, 15 n2 calls, 20 n2 wins, 15020 n1 loses", &["one_owner", overlap]);
    check("10 n1 freezes, 20 n2 calls, 7020 n2 wins, 60000 n1 thaws", &["one_owner"]);
}

#[test]
fn healthy_owner_that_is_robbed_is_reported_also_without_an_overlap() {
    check("10 n2 calls, 500 n1 loses, 2010 n2 wins", &["owner_keeps"]);
    check("1 n1 cut, 2 n1 restored, 9000 n2 calls, 9500 n1 loses, 9900 n2 wins", &["owner_keeps"]);
    check("1 n1 cut, 8000 n1 restored, 9000 n2 calls, 9500 n1 loses, 9900 n2 wins", &[]);
}

#[test]
fn dead_owners_device_must_be_won_within_the_limit() {
    check("10 n1 dies, 20 n2 calls, 30 n2 fails, 15000 n2 calls, 15010 n2 wins", &[]);
    check(
        "10 n1 dies, 20010 n2 calls, 20020 n2 fails, 30000 n2 calls, 30010 n2 fails",
        &["device_is_won"],
    );
    check("10 n1 crashes, 1000 n2 calls, 20990 n2 releases", &["device_is_won"]);
    check("10 n1 dies, 30000 n2 calls, 30500 n2 releases", &[]);
    check("10 n1 dies, 20 n2 cut, 30000 n2 calls, 30010 n2 fails", &[]);
    check("10 n1 dies, 30000 n2 calls, 30000 n3 calls, 30010 n2 fails, 30020 n3 wins", &[]);
}
