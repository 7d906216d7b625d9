//! Hundreds of seeded storms: no two leaders in a term, one history, nothing acknowledged is lost,
//! no stale read, and everything settles when the faults end. Then the same with one rule disabled
//! at a time: the storms must detect it.

use wolfden_engine::replica::Sabotage;

use crate::replica::virtual_network::invariant_checker::{Violation, ViolationKind};
use crate::replica::virtual_network::storm;

/// `WOLFDEN_SEEDS=n` runs n seeds instead, if that is more.
const SEEDS: u64 = 600;

fn seed_count() -> u64 {
    std::env::var("WOLFDEN_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(0).max(SEEDS)
}

/// Runs the seeds on two threads.
fn run_storms(from: u64, to: u64, sabotage: Sabotage) -> Vec<Result<storm::Summary, Violation>> {
    let half = move |first: u64| {
        std::thread::spawn(move || {
            (from + first..to).step_by(2).map(|seed| storm::run(seed, sabotage)).collect::<Vec<_>>()
        })
    };
    let halves = [half(0), half(1)];
    halves.into_iter().flat_map(|half| half.join().expect("storm::run catches panics")).collect()
}

#[test]
fn invariants_hold_in_every_storm() {
    let first =
        std::env::var("WOLFDEN_FIRST_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(0);
    let results = run_storms(first, first + seed_count(), Sabotage::default());
    let violations: Vec<&Violation> =
        results.iter().filter_map(|result| result.as_ref().err()).collect();
    assert!(
        violations.is_empty(),
        "{} of {} seeds failed:\n{}",
        violations.len(),
        results.len(),
        violations[0].detail
    );
    let total = |field: fn(&storm::Summary) -> u64| {
        results.iter().filter_map(|result| result.as_ref().ok()).map(field).sum::<u64>()
    };
    let per_seed = |field: fn(&storm::Summary) -> u64| total(field) / seed_count();
    let worst = results.iter().filter_map(|r| r.as_ref().ok()).map(|s| s.settled_after).max();
    println!(
        "{} seeds, trace {:016x}: committed {}, reads {}, terms {}, installs {}, crashes {}, \
         changes {}, settled after at most {worst:?}",
        seed_count(),
        results.iter().flatten().fold(0u64, |all, s| all.rotate_left(1) ^ s.trace),
        total(|s| s.committed),
        total(|s| s.reads),
        total(|s| s.terms as u64),
        total(|s| s.installs),
        total(|s| s.crashes),
        total(|s| s.changes),
    );
    // A storm in which nothing happens would prove nothing.
    assert!(per_seed(|s| s.committed) >= 30, "too few writes");
    assert!(per_seed(|s| s.reads) >= 10, "too few reads");
    assert!(per_seed(|s| s.terms as u64) >= 2, "too few elections");
    assert!(total(|s| s.crashes) >= seed_count(), "too few crashes");
    assert!(total(|s| s.changes) >= seed_count(), "too few changes of the voters");
    assert!(per_seed(|s| s.installs) >= 5, "too few snapshots");
}

#[test]
fn same_seed_gives_the_same_run() {
    for seed in 0..24 {
        let first = storm::run(seed, Sabotage::default());
        assert_eq!(first, storm::run(seed, Sabotage::default()), "seed {seed}");
        let other = storm::run(seed + 1000, Sabotage::default());
        assert_ne!(first.map(|s| s.trace), other.map(|s| s.trace), "seed {seed}");
    }
}

/// The most storms searched for a violation when a rule is disabled.
const MAX_SEARCH_SEEDS: u64 = 12_000;

/// Asserts that some seed fails with one of the `expected` violations.
///
/// This tests the storms. The rules themselves have directed tests in `safety_rules` and in the
/// simulator.
fn assert_detected(rule: &str, sabotage: Sabotage, expected: &[ViolationKind]) {
    let is_expected = |violation: &Violation| expected.contains(&violation.kind);
    let mut seeds = 0..MAX_SEARCH_SEEDS;
    let found = seeds.find_map(|seed| {
        storm::run(seed, sabotage).err().filter(is_expected).map(|violation| (seed, violation))
    });
    println!("{rule} disabled: {found:?}");
    assert!(
        found.is_some(),
        "{rule} is disabled, and none of {MAX_SEARCH_SEEDS} storms detects that"
    );
}

#[test]
fn sending_before_the_term_is_durable_is_detected() {
    let sabotage = Sabotage { send_before_durable: true, ..Sabotage::default() };
    assert_detected(
        "sending only in a durable term",
        sabotage,
        &[ViolationKind::TwoLeaders, ViolationKind::Diverged],
    );
}

#[test]
fn leading_without_a_vote_is_detected() {
    let sabotage = Sabotage { serve_as_non_voter: true, ..Sabotage::default() };
    assert_detected(
        "resigning without a vote",
        sabotage,
        &[ViolationKind::StaleRead, ViolationKind::NotSettled],
    );
}

#[test]
fn unreported_lost_snapshot_is_detected() {
    let sabotage = Sabotage { no_snapshot_report: true, ..Sabotage::default() };
    assert_detected("reporting lost snapshots", sabotage, &[ViolationKind::NotSettled]);
}

#[test]
fn acknowledging_before_persistence_is_detected() {
    let sabotage = Sabotage { ack_before_persist: true, ..Sabotage::default() };
    assert_detected(
        "acknowledgement after persistence",
        sabotage,
        &[ViolationKind::Diverged, ViolationKind::TwoLeaders, ViolationKind::WrongSnapshot],
    );
}
