//! Storms: seeds that violate no invariant.
//!
//! `WOLFDEN_SEEDS` sets the number of seeds per kind, and `WOLFDEN_FIRST_SEED` the first seed.

use wolfden_api::{NodeId, Operation};
use wolfden_sim::Sabotage;
use wolfden_sim::storm::{self, Action, Kind, Settings, TimedAction};

pub(crate) fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|n| n.parse().ok()).unwrap_or(default)
}

/// Seeds of each kind. `./test.sh --full` runs more.
const SEEDS: u64 = 3;

fn assert_invariants_hold(kind: Kind) {
    let (first, count) = (env_number("WOLFDEN_FIRST_SEED", 0), env_number("WOLFDEN_SEEDS", SEEDS));
    let mut failures = Vec::new();
    let mut acknowledged = 0;
    for seed in first..first + count {
        let run = std::panic::catch_unwind(|| {
            storm::run(Settings::new(seed, kind), Sabotage::default(), false)
        });
        let Ok((outcome, _)) = run else {
            panic!("the storm panicked; replay it with: cluster sim --seed {seed} --kind {kind}")
        };
        acknowledged += outcome.acknowledged;
        if let Some(violation) = &outcome.violation {
            failures.push(format!(
                "{}: {}: {}",
                outcome.replay_command(),
                violation.invariant,
                violation.message
            ));
        }
    }
    assert!(failures.is_empty(), "{} of {count} seeds:\n{}", failures.len(), failures.join("\n"));
    // These kinds only kill and restart nodes; they submit no writes.
    assert!(
        acknowledged > 0
            || matches!(
                kind,
                Kind::RollingCrashes | Kind::RedundantNetworks | Kind::WitnessSurvival
            ),
        "the storms wrote nothing"
    );
}

/// Defines one test per kind, so that they run in parallel.
macro_rules! storms {
    ($($name:ident: $kind:ident,)*) => {
        $(
            #[test]
            fn $name() {
                assert_invariants_hold(Kind::$kind);
            }
        )*
    };
}

storms! {
    invariants_hold_in_random_storms: Any,
    invariants_hold_with_node_majority: NodeMajority,
    invariants_hold_with_frozen_nodes: Freezing,
    invariants_hold_with_partitions: Partitions,
    invariants_hold_with_crashes: Crashes,
    invariants_hold_with_resource_failures: ResourceFailures,
    invariants_hold_with_false_resource_reports: FalseReports,
    invariants_hold_with_disk_only_quorum: DiskOnly,
    invariants_hold_with_witness_takeovers: Takeover,
    invariants_hold_with_read_heavy_load: ReadHeavy,
    invariants_hold_with_wrong_clocks: WrongClocks,
    invariants_hold_with_rolling_crashes: RollingCrashes,
    invariants_hold_with_forced_quorum: ForcedQuorum,
    invariants_hold_with_cluster_stops: ClusterStops,
    invariants_hold_with_restored_backups: Backups,
    invariants_hold_with_redundant_networks: RedundantNetworks,
    invariants_hold_with_reconfiguration_during_faults: Reconfiguring,
    invariants_hold_when_survivors_need_the_witness: WitnessSurvival,
    invariants_hold_with_splits_and_a_stalled_witness_host: SplitBrain,
    invariants_hold_with_random_admin_commands: Administering,
    invariants_hold_with_slow_disks: SlowDisks,
    invariants_hold_with_shared_volumes: SharedVolumes,
    invariants_hold_in_stretch_clusters: Stretched,
}

/// In this storm, two nodes without a vote have the newest log and begin to campaign together.
#[test]
fn learners_do_not_split_the_vote_for_ever() {
    let (outcome, _) =
        storm::run(Settings::new(8_800_054, Kind::Takeover), Sabotage::default(), false);
    assert_eq!(outcome.violation, None);
}

/// n1 is evicted while n3 waits to be added again, so n3 gets the id of n1.
#[test]
fn added_machine_takes_the_id_of_another_evicted_node() {
    let settings =
        Settings { nodes: 3, duration_ms: 120_000, ..Settings::new(99_041, Kind::Administering) };
    let evict =
        |id| Action::Client(NodeId(1), Operation::EvictNode { node: NodeId(id).into() }.into());
    let actions = [(1_000, evict(3)), (15_000, Action::AddAgain(NodeId(3))), (25_000, evict(1))]
        .map(|(at_ms, action)| TimedAction { at_ms, action });

    let run = storm::run_with_actions(settings, Sabotage::default(), Some(&actions), true);
    assert_eq!(run.outcome.violation, None);
    assert!(run.trace.expect("it was requested").contains("Node 'n3' joins as node 1."));
}

#[test]
fn same_seed_gives_the_same_trace() {
    for (seed, kind) in [(3, Kind::Any), (11, Kind::Takeover), (5, Kind::ForcedQuorum)] {
        let first_run = storm::run(Settings::new(seed, kind), Sabotage::default(), true);
        let second_run = storm::run(Settings::new(seed, kind), Sabotage::default(), true);
        assert_eq!(first_run, second_run, "seed {seed}");
    }
}

#[test]
fn replaying_recorded_actions_gives_the_same_outcome() {
    for (seed, kind) in [(2, Kind::NodeMajority), (4, Kind::DiskOnly), (6, Kind::ForcedQuorum)] {
        let settings = Settings::new(seed, kind);
        let original = storm::run_with_actions(settings, Sabotage::default(), None, false);
        let replayed =
            storm::run_with_actions(settings, Sabotage::default(), Some(&original.actions), false);
        assert_eq!(original.outcome, replayed.outcome, "seed {seed}, {kind}");
    }
}

#[test]
fn benchmark_load_violates_no_invariant() {
    let outcome = storm::benchmark::run_benchmark(1, 10);
    assert_eq!(outcome.violation, None);
    assert!(
        outcome.acknowledged > 1_500,
        "{} writes of about 2000 were acknowledged",
        outcome.acknowledged
    );
}
