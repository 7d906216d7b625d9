//! Each invariant can catch a violation: with a rule disabled, some storm violates the invariant that depends on it.

use cluster_engine::state::Command;
use cluster_engine::{EngineSabotage, Guid, NodeId, replica};
use cluster_sim::Sabotage;
use cluster_sim::machine::Behaviour;
use cluster_sim::scenario::{self, Simulated};
use cluster_sim::storm::{self, Act, Kind, Settings, Timed};

/// A rule that is taken out is noticed within so many seeds.
const SEEDS: u64 = 2_000;

fn engine(change: impl Fn(&mut EngineSabotage)) -> Sabotage {
    let mut engine = EngineSabotage::default();
    change(&mut engine);
    Sabotage::from(engine)
}

fn world(change: impl Fn(&mut Sabotage)) -> Sabotage {
    let mut sabotage = Sabotage::default();
    change(&mut sabotage);
    sabotage
}

/// The seed that found it last, or else the first one that breaks one of these promises; other promises that it breaks on the way
/// count as well, as long as the one that is looked for is broken by some seed.
fn check(name: &str, sabotage: Sabotage, kind: Kind, last: u64, invariants: &[&str]) {
    let mut others: Vec<String> = Vec::new();
    for seed in std::iter::once(last).chain(0..SEEDS) {
        let (outcome, _) = storm::run(Settings::of(seed, kind), sabotage, false);
        let Some(broken) = outcome.broken else { continue };
        if invariants.contains(&broken.invariant) {
            println!("{name}: found by seed {seed} ({kind}): {}: {}", broken.invariant, broken.what);
            if seed != last {
                println!(
                    "{name}: seed {last} did not find it; write {seed} into the table, and the test is quick again"
                );
            }
            return;
        }
        others.push(format!("{seed} {}", broken.invariant));
    }
    panic!("{name}: {invariants:?} was not broken in {SEEDS} seeds ({kind}); others: {}", others.join(", "));
}

/// One test per row, so that they run side by side.
macro_rules! table {
    ($($test:ident: $sabotage:expr, $kind:ident $last:literal, [$($invariant:literal),+];)+) => {
        $(#[test]
        fn $test() {
            check(stringify!($test), $sabotage, Kind::$kind, $last, &[$($invariant),+]);
        })+
    };
}

table! {
    // Rules of the engine.
    no_fence_delay: engine(|e| e.no_fence_delay = true), Freezing 42, ["one_host", "fenced_has_stopped"];
    ignore_lease: engine(|e| e.ignore_lease = true), Nodes 7, ["one_host", "fenced_has_stopped"];
    answer_before_commit: engine(|e| e.answer_before_commit = true), Dying 7, ["acknowledged_is_kept"];
    unknown_is_refused: engine(|e| e.unknown_is_refused = true), Dying 0, ["refusal_changes_nothing"];
    read_without_asking: engine(|e| e.read_without_asking = true), Reading 0, ["acknowledged_is_kept"];
    believe_everybody: engine(|e| e.believe_everybody = true), Backups 100,
        ["acknowledged_is_kept", "one_quorum", "same_state"];
    ack_before_persist: engine(|e| e.replica = replica::Sabotage { ack_before_persist: true, ..Default::default() }),
        Dying 271, ["acknowledged_is_kept", "same_state", "one_quorum"];
    trust_every_clock: engine(|e| e.trust_every_clock = true), Clocks 3, ["heals"];
    voters_without_turns: engine(|e| e.replica = replica::Sabotage { no_turns: true, ..Default::default() }),
        Losing 62, ["majority_keeps"];
    share_that_is_told_of_entries_before_they_are_durable: engine(|e| e.share_runs_ahead = true), Reconfiguring 1330, ["heals"];
    g1_grace_without_a_majority: engine(|e| e.grace_without_majority = true), Splitting 1, ["one_host", "fenced_has_stopped"];
    g2_grants_of_the_witness_ignored: engine(|e| e.ignore_device_grants = true), Splitting 3, ["one_host", "fenced_has_stopped"];
    g2_grants_of_nodes_ignored: engine(|e| e.ignore_node_grants = true), Splitting 92, ["one_host", "fenced_has_stopped"];
    g2_old_reports_trusted: engine(|e| e.trust_old_reports = true), Splitting 50, ["one_host", "fenced_has_stopped"];
    g3_votes_run_ahead: engine(|e| e.votes_run_ahead = true), Splitting 2, ["one_host", "fenced_has_stopped"];
    g5_takeover_forgotten: engine(|e| e.forget_takeover = true), Splitting 43, ["one_host", "fenced_has_stopped"];
    pruning_before_the_graph_has_settled: engine(|e| e.prune_at_once = true), Losing 5, ["majority_keeps"];
    apply_that_differs_on_one_node_for_one_entry: engine(|e| e.diverge_at = Some(40)), Nodes 0, ["same_state"];
    cache_that_differs_from_the_registry: engine(|e| e.stale_cache_at = Some(40)), Nodes 0, ["valid_state"];
    // The world below it.
    deltas_that_are_lost: world(|w| w.deltas_lost = true), Nodes 0, ["changes_notified"];
    a_disk_that_lies: world(|w| w.persisted_before_durable = true), Dying 14,
        ["acknowledged_is_kept", "same_state", "one_quorum", "only_forward"];
    a_store_that_goes_back: world(|w| w.store_goes_back = true), Dying 1, ["only_forward"];
    entries_that_are_altered: world(|w| w.entries_altered = true), Nodes 0, ["one_quorum"];
    a_snapshot_that_is_altered: world(|w| w.snapshot_altered = true), Nodes 0, ["same_state"];
    terminate_that_ends_nothing: world(|w| w.terminate_lies = true), Parting 1, ["one_host", "fenced_has_stopped"];
    terminate_that_reports_nothing: world(|w| w.terminate_report_lost = true), Failing 2, ["pending_bounded"];
    online_that_is_reported_too_soon: world(|w| w.online_too_soon = true), Failing 0, ["dependency_order"];
    calls_that_go_astray: world(|w| w.calls_go_astray = true), Nodes 6, ["possible_owner"];
    replies_that_are_lost: world(|w| w.replies_lost = true), Nodes 1, ["one_reply"];
    replies_that_come_twice: world(|w| w.replies_twice = true), Nodes 0, ["one_reply"];
    clocks_that_race: world(|w| w.clocks_race = true), Failing 113, ["threshold_kept"];
    a_service_that_nobody_wakes: world(|w| w.nobody_wakes = true), Nodes 1, ["heals"];
    // The rules of the witness (docs/witness.md). R2 alone shows nothing: R3 and R5 come after the flush and hold.
    r1_shared_store: world(|w| w.witness_shares_store = true), Disk 168,
        ["acknowledged_is_kept", "same_state", "one_quorum", "heals"];
    r1_copy_before_the_raise: world(|w| w.witness_copies_first = true), Disk 30,
        ["acknowledged_is_kept", "same_state", "one_quorum"];
    r2_and_r3_no_checks: world(|w| {
        w.witness_flushes_unchecked = true;
        w.witness_sends_unchecked = true;
        w.witness_check_passes = true;
    }), Disk 0, ["acknowledged_is_kept", "same_state", "one_quorum"];
    r6_goes_on: world(|w| w.witness_goes_on = true), Disk 0, ["acknowledged_is_kept", "same_state", "one_quorum"];
}

/// Rules whose violation takes a sequence of events that a storm seldom draws. The scenario passes with the rule, as all do.
#[test]
fn a_scenario_fails_without_the_rule_that_it_shows() {
    for (name, sabotage, failure) in [
        ("lease-returns-before-the-log", engine(|e| e.trust_stale_state = true), "one_host"),
        ("threshold-lowered-while-a-node-is-down", engine(|e| e.grant_without_length = true), "was broken"),
        ("threshold-lowered-before-a-stale-node-leads", engine(|e| e.lease_before_apply = true), "was broken"),
        ("threshold-lowered-while-a-node-is-in-grace", engine(|e| e.forget_timeouts_early = true), "was broken"),
        ("forced-quorum-waits-for-a-node-in-grace", engine(|e| e.ignore_device_grants = true), "one_host"),
        ("witness-host-stalls-during-a-cut", engine(|e| e.ignore_device_grants = true), "was broken"),
        ("witness-share-learner-has-the-newest-log", engine(|e| e.no_learner_campaign = true), "until quorum kept"),
    ] {
        let path = format!("{}/../examples/scenarios/{name}.scenario", env!("CARGO_MANIFEST_DIR"));
        let script = scenario::read(&std::fs::read_to_string(path).expect("the file")).expect("it parses");
        let failures = scenario::play(&script, &mut Simulated::sabotaged(sabotage.engine));
        assert!(failures.iter().any(|one| one.text.contains(failure)), "{name}: {failures:?}");
    }
}

/// Terminate usually returns before the report of a pruned node has travelled, so only one that hangs shows this rule.
#[test]
fn a_pruned_node_is_not_fenced_while_terminate_hangs() {
    let settings = Settings {
        nodes: 3,
        groups: 1,
        resources: 1,
        heartbeat_delay: 250,
        heartbeat_threshold: 4,
        ..Settings::of(2, Kind::Losing)
    };
    let settings = Settings { one_by_one: false, length: 10_000, ..settings };
    let (group, resource) = (Guid(storm::FIRST_ID.0 + 1), Guid(storm::FIRST_ID.0 + 2));
    let acts = [
        Timed { at: 0, act: Act::Client(NodeId(1), Command::MoveGroup { group, to: Some(NodeId(3)) }) },
        Timed { at: 500, act: Act::Behave(resource, Behaviour { hang_terminate: true, ..Behaviour::default() }) },
        Timed { at: 1_000, act: Act::Cut { a: NodeId(2), b: NodeId(3), one_way: false } },
    ];
    let violated = |sabotage| storm::play(settings, sabotage, Some(&acts), false).outcome.broken.map(|b| b.invariant);
    assert_eq!(violated(Sabotage::default()), None);
    let without_the_rule = violated(engine(|e| e.self_fence_while_running = true));
    assert!(matches!(without_the_rule, Some("one_host" | "fenced_has_stopped")), "{without_the_rule:?}");
}
