//! Tables for the reservation state machine: who holds the disk after which sequence, and at which
//! moment.

use super::*;

const INTERVAL_MS: u64 = 3000;

fn contender_on(name: &str) -> Contender {
    Contender { node: name.into(), key: u64::from(name.as_bytes()[1]) }
}

/// Runs steps such as `register n1`, `reserve n1`, `defend n2`, `preempt n2` (of whoever holds it),
/// `release n1`; each ends in `ok` or in the refusal that is expected.
fn check(steps: &[(&str, &str)], holder: Option<&str>, registered: &[&str]) {
    let mut record = Reservation::default();
    for (step, expected) in steps {
        let before = record.clone();
        let (verb, name) = step.split_once(' ').expect("a verb and a node");
        let contender = contender_on(name);
        let result = match verb {
            "register" => {
                record.register(&contender);
                Ok(())
            }
            "release" => {
                record.release(&contender);
                Ok(())
            }
            "reserve" => record.reserve(&contender, INTERVAL_MS),
            "defend" => record.defend(&contender),
            "preempt" => {
                let victim = record.holder.clone().expect("the case has a holder");
                record.preempt(&contender, &victim, INTERVAL_MS)
            }
            other => panic!("{other} is no step"),
        };
        let outcome = match result {
            Ok(()) => "ok".to_owned(),
            Err(ReservationError::HeldBy(holder)) => format!("held by {}", holder.node),
            Err(ReservationError::NotRegistered) => "not registered".to_owned(),
            Err(ReservationError::HolderChanged) => "nobody".to_owned(),
        };
        assert_eq!(outcome, *expected, "{step} in {steps:?}");
        if outcome != "ok" {
            assert_eq!(record, before, "a refusal changes nothing: {step}");
        }
        assert!(record.generation >= before.generation, "the generation never falls");
    }
    assert_eq!(record.holder.as_ref().map(|holder| holder.node.as_str()), holder, "{steps:?}");
    assert_eq!(
        record.registrations.keys().map(String::as_str).collect::<Vec<_>>(),
        registered,
        "{steps:?}"
    );
}

#[test]
fn step_sequences_give_the_expected_holder_and_registrations() {
    check(&[("reserve n1", "not registered")], None, &[]);
    check(
        &[("register n1", "ok"), ("reserve n1", "ok"), ("reserve n1", "ok")],
        Some("n1"),
        &["n1"],
    );
    check(
        &[
            ("register n1", "ok"),
            ("reserve n1", "ok"),
            ("register n2", "ok"),
            ("reserve n2", "held by n1"),
            ("defend n2", "held by n1"),
        ],
        Some("n1"),
        &["n1", "n2"],
    );
    check(
        &[
            ("register n1", "ok"),
            ("reserve n1", "ok"),
            ("register n2", "ok"),
            ("preempt n2", "ok"),
            ("defend n1", "held by n2"),
            ("reserve n1", "not registered"),
        ],
        Some("n2"),
        &["n2"],
    );
    check(
        &[("register n1", "ok"), ("reserve n1", "ok"), ("preempt n2", "not registered")],
        Some("n1"),
        &["n1"],
    );
    check(
        &[
            ("register n1", "ok"),
            ("reserve n1", "ok"),
            ("release n1", "ok"),
            ("defend n1", "nobody"),
        ],
        None,
        &[],
    );
    check(
        &[("register n1", "ok"), ("register n2", "ok"), ("reserve n2", "ok"), ("release n1", "ok")],
        Some("n2"),
        &["n2"],
    );
}

#[test]
fn preempt_fails_if_the_holder_has_defended_since() {
    let mut record = Reservation::default();
    record.register(&contender_on("n1"));
    record.reserve(&contender_on("n1"), INTERVAL_MS).expect("free");
    record.register(&contender_on("n2"));
    let observed = record.holder.clone().expect("n1 holds it");
    record.defend(&contender_on("n1")).expect("the holder");
    assert_eq!(
        record.preempt(&contender_on("n2"), &observed, INTERVAL_MS),
        Err(ReservationError::HolderChanged),
        "it has defended since"
    );
    assert!(record.is_held_by(&contender_on("n1")));
}

#[test]
fn new_incarnation_of_the_same_node_fences_the_old_one() {
    let old = contender_on("n1");
    let new = Contender { key: 99, ..old.clone() };
    let mut record = Reservation::default();
    record.register(&old);
    record.reserve(&old, INTERVAL_MS).expect("free");
    let step =
        Challenge::new(new.clone(), ArbitrationTiming::disk(INTERVAL_MS)).observe(0, &record);
    let ChallengeStep::Take(record) = step else { panic!("the same node need not wait: {step:?}") };
    assert!(record.is_held_by(&new));
    assert!(record.clone().defend(&old).is_err(), "the old incarnation can no longer defend");
}

/// Simulates `n2` challenging the holder `n1`, starting at time 0. `defended_at` are the times of
/// n1's defences. Returns the outcome and its time.
fn simulate_challenge(defended_at: &[u64], min_wait_ms: u64) -> (String, u64) {
    let mut record = Reservation::default();
    record.register(&contender_on("n1"));
    record.reserve(&contender_on("n1"), INTERVAL_MS).expect("free");
    let mut challenge = Challenge::new(
        contender_on("n2"),
        ArbitrationTiming { interval_ms: INTERVAL_MS, min_wait_ms },
    );
    let mut defences = defended_at.iter().peekable();
    let mut now = 0;
    loop {
        while defences.next_if(|at| **at <= now).is_some() {
            record.defend(&contender_on("n1")).expect("n1 holds it");
        }
        match challenge.observe(now, &record) {
            ChallengeStep::Take(taken) => {
                assert!(taken.is_held_by(&contender_on("n2")));
                assert!(taken.generation > record.generation);
                return ("taken".into(), now);
            }
            ChallengeStep::Wait(ms) => {
                assert!(ms > 0, "a challenge never spins");
                now += ms;
            }
            ChallengeStep::Refused(holder) => return (format!("refused by {}", holder.node), now),
        }
        assert!(now < 100_000, "a challenge ends");
    }
}

#[test]
fn challenge_succeeds_only_against_a_holder_that_does_not_defend() {
    // A dead holder: taken right after two intervals and a third.
    assert_eq!(simulate_challenge(&[], 0), ("taken".into(), 7001));
    // The challenger's minimum wait applies when it is longer.
    assert_eq!(simulate_challenge(&[], 10_000), ("taken".into(), 10_001));
    // A live holder is detected at the first read after its defence.
    assert_eq!(simulate_challenge(&[2900], 0), ("refused by n1".into(), 3000));
    assert_eq!(
        simulate_challenge(&[6900], 0),
        ("refused by n1".into(), 7001),
        "even in the last moment"
    );
    // A defence before the first read is not seen as a change.
    assert_eq!(simulate_challenge(&[0], 0), ("taken".into(), 7001));
}

#[test]
fn a_free_disk_is_taken_at_once() {
    let step = Challenge::new(
        contender_on("n2"),
        ArbitrationTiming { interval_ms: INTERVAL_MS, min_wait_ms: 60_000 },
    )
    .observe(5, &Reservation::default());
    let ChallengeStep::Take(record) = step else { panic!("{step:?}") };
    assert!(record.is_held_by(&contender_on("n2")));
}

#[test]
fn a_faster_challenger_wins() {
    let mut record = Reservation::default();
    record.register(&contender_on("n1"));
    record.reserve(&contender_on("n1"), INTERVAL_MS).expect("free");
    let mut slow = Challenge::new(contender_on("n2"), ArbitrationTiming::disk(INTERVAL_MS));
    assert!(matches!(slow.observe(0, &record), ChallengeStep::Wait(_)));
    let victim = record.holder.clone().expect("n1");
    record.register(&contender_on("n3"));
    record.preempt(&contender_on("n3"), &victim, INTERVAL_MS).expect("n1 was dead");
    assert!(
        matches!(slow.observe(7001, &record), ChallengeStep::Refused(holder) if holder.node == "n3")
    );
}

#[test]
fn the_holder_gives_up_before_anybody_may_preempt() {
    for interval_ms in [1, 2, 3, 50, 100, 1000, 3000, 60_000] {
        let defence = DefenceTimer::new(interval_ms, 0);
        assert!(defence.is_lost(2 * interval_ms + 1));
        assert!(!defence.is_lost(2 * interval_ms));
        // A challenger preempts only after its wait, which began no earlier than the last defence.
        assert!(challenge_wait_ms(interval_ms) > 2 * interval_ms, "{interval_ms}");
    }
}

#[test]
fn defence_deadline_counts_from_the_start_of_the_write() {
    let mut defence = DefenceTimer::new(1000, 0);
    assert_eq!(defence.due_ms(), 1000);
    defence.record_defence(1100);
    assert_eq!(defence.due_ms(), 2100);
    defence.record_defence(500);
    assert_eq!(defence.due_ms(), 2100, "an older one changes nothing");
    assert!(!defence.is_lost(3100));
    assert!(defence.is_lost(3101));
}

#[test]
fn the_longest_interval_does_not_overflow() {
    assert!(challenge_wait_ms(u64::MAX) > 0);
    assert!(!DefenceTimer::new(u64::MAX, 0).is_lost(u64::MAX));
}

#[test]
fn challenger_waits_two_and_a_third_intervals_or_the_delay_of_a_share() {
    assert_eq!(ArbitrationTiming::REAL_DISK.challenge_wait_ms(), 7_000);
    assert_eq!(ArbitrationTiming::DISK.challenge_wait_ms(), 350);
    assert_eq!(ArbitrationTiming::SHARE.challenge_wait_ms(), 300);
}

#[test]
fn holder_that_takes_its_own_reservation_again_is_seen_alive() {
    let mut record = Reservation::default();
    record.register(&contender_on("n1"));
    record.reserve(&contender_on("n1"), INTERVAL_MS).expect("free");
    let mut other = Challenge::new(contender_on("n2"), ArbitrationTiming::REAL_DISK);
    assert!(matches!(other.observe(0, &record), ChallengeStep::Wait(_)));
    // n1 has not defended for two intervals, and arbitrates again just before n2's wait ends.
    let step =
        Challenge::new(contender_on("n1"), ArbitrationTiming::REAL_DISK).observe(6900, &record);
    let ChallengeStep::Take(record) = step else { panic!("{step:?}") };
    assert!(
        matches!(other.observe(7001, &record), ChallengeStep::Refused(holder) if holder.node == "n1")
    );
}
