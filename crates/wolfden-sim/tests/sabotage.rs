//! Each rule has a recorded fault schedule that passes with the rule, and violates an invariant
//! without it.
//!
//! A change to the engine's timing can make a schedule miss its fault. The test then fails, and
//! `UPDATE_EXPECT=1` records a new schedule.

use wolfden_api::{Guid, Millis, NodeId, Operation};
use wolfden_engine::{EngineSabotage, replica};
use wolfden_sim::fault::{Behaviour, Fault};
use wolfden_sim::invariants::{Invariants, Violation};
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_sim::storm::{self, Action, Kind, Settings, TimedAction, shrink};
use wolfden_sim::{Sabotage, World};

use crate::schedule::Schedule;

/// The most storms searched for a new schedule.
const MAX_SEEDS: u64 = 10_000;
/// The most seeds tried with the actions of a stale schedule.
const MAX_RETIMINGS: u64 = 200;

fn engine_sabotage(change: impl Fn(&mut EngineSabotage)) -> Sabotage {
    let mut engine = EngineSabotage::default();
    change(&mut engine);
    Sabotage::from(engine)
}

fn world_sabotage(change: impl Fn(&mut Sabotage)) -> Sabotage {
    let mut sabotage = Sabotage::default();
    change(&mut sabotage);
    sabotage
}

/// Asserts that the schedule of this name violates one of `invariants` with the sabotage, and none
/// without it.
fn assert_detected(name: &str, sabotage: Sabotage, kind: Kind, invariants: &[&str]) {
    let is_expected = |violation: Option<Violation>| {
        violation.is_some_and(|found| invariants.contains(&found.invariant))
    };
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        let schedule = find_schedule(name, sabotage, kind, is_expected)
            .expect("some storm detects the sabotage");
        schedule.save(name).expect("the schedule can be written");
    }

    let advice = "To record a new schedule, run this test with UPDATE_EXPECT=1.";
    let schedule = Schedule::load(name)
        .unwrap_or_else(|error| panic!("cannot load the schedule: {error}. {advice}"));
    assert_eq!(schedule.run(Sabotage::default()), None, "the schedule fails without any sabotage");
    let violation = schedule.run(sabotage);
    assert!(
        is_expected(violation.clone()),
        "expected a violation of {invariants:?}, found {violation:?}. {advice}"
    );
}

/// Returns the recorded schedule if it still detects the sabotage, if necessary with other message
/// delays. Otherwise searches the storms of a kind from `WOLFDEN_FIRST_SEED` on, and shrinks the
/// first one that does.
fn find_schedule(
    name: &str,
    sabotage: Sabotage,
    kind: Kind,
    is_expected: impl Fn(Option<Violation>) -> bool,
) -> Option<Schedule> {
    if let Ok(mut schedule) = Schedule::load(name) {
        for _ in 0..MAX_RETIMINGS {
            if is_expected(schedule.run(sabotage)) {
                return Some(schedule);
            }
            schedule.settings.seed += 1;
        }
    }

    let first = crate::storms::env_number("WOLFDEN_FIRST_SEED", 0);
    let mut storms = (first..first + MAX_SEEDS).map(|seed| Settings::new(seed, kind));
    let settings =
        storms.find(|settings| is_expected(storm::run(*settings, sabotage, false).0.violation))?;
    let shrunk = shrink::shrink(settings, sabotage, shrink::MAX_RUNS, &mut |_, _| {})?;
    Some(Schedule { settings: shrunk.settings, actions: shrunk.actions })
}

/// Defines one test per row, so that they run in parallel.
macro_rules! sabotage_tests {
    ($($test:ident: $sabotage:expr, $kind:ident, [$($invariant:literal),+];)+) => {
        $(#[test]
        fn $test() {
            assert_detected(stringify!($test), $sabotage, Kind::$kind, &[$($invariant),+]);
        })+
    };
}

sabotage_tests! {
    // Rules of the engine. G1 to G8 are the rules of grace (`membership/grace_period.rs`).
    detects_no_fence_delay: engine_sabotage(|e| e.no_fence_delay = true), Freezing, ["one_host", "fenced_has_stopped"];
    detects_ignored_lease: engine_sabotage(|e| e.ignore_lease = true), NodeMajority, ["one_host", "fenced_has_stopped"];
    detects_reply_before_commit: engine_sabotage(|e| e.reply_before_commit = true), Crashes, ["acknowledged_is_kept"];
    detects_unknown_outcome_reported_as_refusal: engine_sabotage(|e| e.unknown_is_refused = true), Crashes, ["refusal_changes_nothing"];
    detects_read_without_quorum_check: engine_sabotage(|e| e.skip_read_index = true), ReadHeavy, ["acknowledged_is_kept"];
    detects_rolled_back_stores_trusted: engine_sabotage(|e| e.trust_rolled_back_stores = true), Backups,
        ["acknowledged_is_kept", "one_quorum", "same_state"];
    detects_ack_before_persist: engine_sabotage(|e| e.replica = replica::Sabotage { ack_before_persist: true, ..Default::default() }),
        Crashes, ["acknowledged_is_kept", "same_state", "one_quorum"];
    detects_wrong_clock_trusted: engine_sabotage(|e| e.trust_every_clock = true), WrongClocks, ["heals"];
    detects_unstaggered_election_timeouts: engine_sabotage(|e| e.replica = replica::Sabotage { no_turns: true, ..Default::default() }),
        RollingCrashes, ["majority_keeps"];
    detects_heartbeats_waiting_for_flushes: engine_sabotage(|e| e.replica.heartbeats_wait_for_log = true), SlowDisks, ["heals", "majority_keeps"];
    detects_elections_timing_out_during_flushes: engine_sabotage(|e| e.replica.impatient_elections = true), SlowDisks, ["heals"];
    detects_share_ahead_of_durable_entries: engine_sabotage(|e| e.share_runs_ahead = true), Reconfiguring, ["heals"];
    detects_backoff_kept_after_quorum_returns: engine_sabotage(|e| e.keep_backoff = true), WitnessSurvival, ["majority_keeps"];
    detects_g1_grace_without_a_majority: engine_sabotage(|e| e.grace_without_majority = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g2_grants_of_the_witness_ignored: engine_sabotage(|e| e.ignore_device_grants = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g2_grants_of_nodes_ignored: engine_sabotage(|e| e.ignore_node_grants = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g2_old_reports_trusted: engine_sabotage(|e| e.trust_old_reports = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g3_votes_run_ahead: engine_sabotage(|e| e.votes_run_ahead = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g5_takeover_forgotten: engine_sabotage(|e| e.forget_takeover = true), SplitBrain, ["one_host", "fenced_has_stopped"];
    detects_g6_grace_without_an_admission:
        engine_sabotage(|e| e.grace_without_admission = true),
        Freezing, ["one_host", "fenced_has_stopped", "heals"];
    detects_g7_missed_neighbour_ignored:
        engine_sabotage(|e| e.ignore_missed_neighbour = true),
        Stretched, ["one_host", "fenced_has_stopped"];
    detects_g7_fencing_without_the_neighbour:
        engine_sabotage(|e| e.fence_without_neighbour = true),
        Stretched, ["one_host", "fenced_has_stopped"];
    detects_g8_isolation_counted_from_the_stop_report:
        engine_sabotage(|e| e.isolation_from_stop_report = true),
        Crashes, ["one_host", "fenced_has_stopped"];
    detects_g8_crash_reported_before_resources_stop:
        world_sabotage(|w| w.crash_reported_early = true),
        RollingCrashes, ["one_host", "fenced_has_stopped"];
    detects_pruning_before_the_graph_has_settled: engine_sabotage(|e| e.prune_at_once = true), RollingCrashes, ["majority_keeps"];
    detects_nondeterministic_apply: engine_sabotage(|e| e.diverge_at = Some(40)), NodeMajority, ["same_state"];
    detects_stale_config_cache: engine_sabotage(|e| e.stale_cache_at = Some(40)), NodeMajority, ["valid_state"];
    detects_volumes_used_without_a_lease: engine_sabotage(|e| e.volumes_ignore_lease = true), SharedVolumes, ["no_fenced_access"];
    detects_moved_witness_keeping_its_vote: engine_sabotage(|e| e.moved_witness_keeps_vote = true), Reconfiguring,
        ["acknowledged_is_kept", "one_quorum", "one_host"];
    detects_a_second_coordinator: world_sabotage(|w| w.terminate_ignored = true), SharedVolumes, ["one_coordinator"];
    // Rules of the simulated world.
    detects_deltas_lost: world_sabotage(|w| w.deltas_lost = true), NodeMajority, ["changes_notified"];
    detects_persisted_before_durable: world_sabotage(|w| w.persisted_before_durable = true), Crashes,
        ["acknowledged_is_kept", "same_state", "one_quorum", "only_forward"];
    detects_store_rolls_back: world_sabotage(|w| w.store_rolls_back = true), Crashes, ["only_forward"];
    detects_entries_altered: world_sabotage(|w| w.entries_altered = true), NodeMajority, ["one_quorum"];
    detects_snapshot_altered: world_sabotage(|w| w.snapshot_altered = true), NodeMajority, ["same_state"];
    detects_terminate_ignored: world_sabotage(|w| w.terminate_ignored = true), Partitions, ["one_host", "fenced_has_stopped"];
    detects_missing_watchdog: world_sabotage(|w| w.no_watchdog = true), Any, ["one_host", "fenced_has_stopped"];
    detects_terminate_report_lost: world_sabotage(|w| w.terminate_report_lost = true), ResourceFailures, ["pending_bounded"];
    detects_online_reported_too_soon: world_sabotage(|w| w.online_too_soon = true), ResourceFailures, ["dependency_order"];
    detects_calls_misrouted: world_sabotage(|w| w.calls_misrouted = true), NodeMajority, ["possible_owner"];
    detects_replies_lost: world_sabotage(|w| w.replies_lost = true), NodeMajority, ["one_reply"];
    detects_replies_duplicated: world_sabotage(|w| w.replies_twice = true), NodeMajority, ["one_reply"];
    detects_clocks_run_fast: world_sabotage(|w| w.clocks_run_fast = true), ResourceFailures, ["threshold_kept"];
    detects_timers_lost: world_sabotage(|w| w.timers_lost = true), NodeMajority, ["heals"];
    detects_rejoining_twice: world_sabotage(|w| w.rejoins_twice = true), Backups, ["heals"];
    detects_earlier_force_winning: world_sabotage(|w| w.lineages_ignore_time = true), ForcedQuorum, ["latest_force_wins"];
    detects_witness_serving_an_older_lineage: world_sabotage(|w| w.witness_ignores_lineage = true), ForcedQuorum, ["latest_force_wins"];
    detects_failures_dated_by_commit: world_sabotage(|w| w.failures_dated_by_commit = true), DiskOnly, ["threshold_kept"];
    // The rules of the witness (docs/internals/witness.md). Disabling R2 alone shows nothing: R3
    // and R5 come after the flush and hold.
    detects_r1_shared_store: world_sabotage(|w| w.witness_shares_store = true), DiskOnly,
        ["acknowledged_is_kept", "same_state", "one_quorum", "heals"];
    detects_r1_copy_before_raising_the_epoch: world_sabotage(|w| w.witness_copies_first = true), DiskOnly,
        ["acknowledged_is_kept", "same_state", "one_quorum"];
    detects_r2_and_r3_no_checks: world_sabotage(|w| {
        w.witness_flushes_unchecked = true;
        w.witness_sends_unchecked = true;
        w.witness_check_passes = true;
    }), DiskOnly, ["acknowledged_is_kept", "same_state", "one_quorum"];
    detects_r6_failed_check_ignored: world_sabotage(|w| w.witness_ignores_failed_check = true), DiskOnly, ["acknowledged_is_kept", "same_state", "one_quorum"];
}

/// Rules whose violation takes a sequence of events that a storm seldom generates. Each scenario
/// passes with the rule enabled.
#[test]
fn scenario_fails_when_its_rule_is_disabled() {
    for (name, sabotage, failure) in [
        (
            "stop-report-expires-when-the-node-rejoins",
            engine_sabotage(|e| e.trust_old_stop_reports = true),
            "fenced_has_stopped",
        ),
        (
            "removed-node-stops-before-it-is-fenced",
            engine_sabotage(|e| e.keep_deadline_after_removal = true),
            "before its watchdog acts",
        ),
        (
            "threshold-lowered-while-a-node-is-in-grace",
            engine_sabotage(|e| e.forget_timeouts_early = true),
            "was violated",
        ),
        (
            "forced-quorum-waits-for-a-node-in-grace",
            engine_sabotage(|e| e.ignore_device_grants = true),
            "n2 runs R",
        ),
        (
            "witness-host-stalls-during-a-cut",
            engine_sabotage(|e| e.ignore_device_grants = true),
            "was violated",
        ),
        (
            "witness-share-learner-has-the-newest-log",
            engine_sabotage(|e| e.no_learner_campaign = true),
            "until quorum kept",
        ),
    ] {
        let path =
            format!("{}/../../examples/scenarios/{name}.scenario", env!("CARGO_MANIFEST_DIR"));
        let script = scenario::parse_file(&std::fs::read_to_string(path).expect("the file"))
            .expect("it parses");
        let failures = scenario::run_script(&script, &mut SimRunner::sabotaged(sabotage.engine));
        assert!(
            failures.iter().any(|actual| actual.text.contains(failure)),
            "{name}: {failures:?}"
        );
    }
}

/// Terminate usually returns before the report of a pruned node has arrived, so only one that hangs
/// tests this rule.
#[test]
fn pruned_node_is_not_fenced_while_terminate_hangs() {
    let settings = Settings {
        nodes: 3,
        groups: 1,
        resources: 1,
        heartbeat_delay: 250,
        heartbeat_threshold: 4,
        ..Settings::new(2, Kind::RollingCrashes)
    };
    let settings = Settings { rolling_crashes: false, duration_ms: 10_000, ..settings };
    let group = Guid(storm::FIRST_ID.0 + 1);
    let actions = [
        TimedAction {
            at_ms: 0,
            action: Action::Client(
                NodeId(1),
                Operation::MoveGroup {
                    group: group.into(),
                    to: Some(NodeId(3).into()),
                    options: Default::default(),
                }
                .into(),
            ),
        },
        TimedAction {
            at_ms: 500,
            action: Fault::SetBehaviour {
                resource: "G1R1".to_owned(),
                behaviour: Behaviour::HangsInTerminate,
                nodes: Vec::new(),
            }
            .into(),
        },
        TimedAction { at_ms: 1_000, action: Fault::of_link("n2", "n3", true).into() },
    ];
    // Whether the leader acts before the hung monitor is killed depends on the phases of the
    // heartbeats.
    let violated = |sabotage| -> Vec<_> {
        let run = |heartbeat_delay| {
            storm::run_with_actions(
                Settings { heartbeat_delay, ..settings },
                sabotage,
                Some(&actions),
                false,
            )
        };
        (250..500)
            .step_by(10)
            .filter_map(|delay| run(delay).outcome.violation)
            .map(|violation| violation.invariant)
            .collect()
    };
    assert_eq!(violated(Sabotage::default()), [""; 0]);
    let without_the_rule = violated(engine_sabotage(|e| e.self_fence_while_running = true));
    assert!(
        without_the_rule.iter().any(|name| matches!(*name, "one_host" | "fenced_has_stopped")),
        "{without_the_rule:?}"
    );
}

/// One check sees both the commands that lost a notification and their duplicate replies.
#[test]
fn tolerated_violation_does_not_hide_another() {
    let sabotage = world_sabotage(|w| {
        w.deltas_lost = true;
        w.replies_twice = true;
    });
    let mut world = World::form(1, sabotage);
    world.run_until(world.now() + Millis(2_000), |_| {});
    let create =
        Operation::CreateGroup { id: world.next_guid(), name: "G".to_owned(), group_type: None };
    world.submit(NodeId(1), create);
    world.run_until(world.now() + Millis(1_000), |_| {});

    let mut invariants = Invariants::default();
    invariants.tolerated = Some(Vec::new());
    assert_eq!(invariants.check(&world), Ok(()));
    let found: Vec<_> = invariants.tolerated.iter().flatten().map(|each| each.invariant).collect();
    assert_eq!(found, ["changes_notified", "one_reply"]);
}
