//! Storms: seeds that violate no invariant.
//!
//! `WOLFDEN_SEEDS` says how many of each kind (the long form: thousands), `WOLFDEN_FIRST_SEED` where they begin.

use cluster_sim::Sabotage;
use cluster_sim::storm::{self, Kind, Settings};

fn number(name: &str, ordinary: u64) -> u64 {
    std::env::var(name).ok().and_then(|n| n.parse().ok()).unwrap_or(ordinary)
}

/// Seeds of each kind.
const SEEDS: u64 = 600;

fn check(kind: Kind) {
    let (first, count) = (number("WOLFDEN_FIRST_SEED", 0), number("WOLFDEN_SEEDS", SEEDS));
    let mut bad = Vec::new();
    let mut acknowledged = 0;
    for seed in first..first + count {
        let run = std::panic::catch_unwind(|| storm::run(Settings::of(seed, kind), Sabotage::default(), false));
        let Ok((outcome, _)) = run else { panic!("the panic above: cluster sim --seed {seed} --kind {kind}") };
        acknowledged += outcome.acknowledged;
        if let Some(broken) = &outcome.broken {
            bad.push(format!("{}: {}: {}", outcome.replay(), broken.invariant, broken.what));
        }
    }
    assert!(bad.is_empty(), "{} of {count} seeds:\n{}", bad.len(), bad.join("\n"));
    // Where nothing happens but deaths, nothing is written either.
    assert!(
        acknowledged > 0 || matches!(kind, Kind::Losing | Kind::Links | Kind::Surviving),
        "the storms wrote nothing"
    );
}

/// A test for each kind, so that they share the processors.
macro_rules! storms {
    ($($name:ident: $kind:ident,)*) => {
        $(
            #[test]
            fn $name() {
                check(Kind::$kind);
            }
        )*
    };
}

storms! {
    no_promise_is_broken: Any,
    no_promise_is_broken_where_nodes_alone_vote: Nodes,
    no_promise_is_broken_where_nodes_freeze: Freezing,
    no_promise_is_broken_where_the_network_parts: Parting,
    no_promise_is_broken_where_nodes_die: Dying,
    no_promise_is_broken_where_resources_fail: Failing,
    no_promise_is_broken_where_disks_lie: Lying,
    no_promise_is_broken_where_a_disk_decides: Disk,
    no_promise_is_broken_where_a_disk_is_taken_over: Takeover,
    no_promise_is_broken_where_clients_read_all_the_time: Reading,
    no_promise_is_broken_where_clocks_are_years_off: Clocks,
    no_promise_is_broken_where_one_node_after_the_other_dies: Losing,
    no_promise_is_broken_where_quorum_is_forced: Forcing,
    no_promise_is_broken_where_the_whole_cluster_stops: Stopping,
    no_promise_is_broken_where_stores_are_put_back: Backups,
    no_promise_is_broken_where_one_of_two_networks_holds: Links,
    no_promise_is_broken_where_the_configuration_changes_at_faults: Reconfiguring,
    no_promise_is_broken_where_the_survivors_need_the_witness: Surviving,
    no_promise_is_broken_where_the_network_splits_and_the_witness_host_stalls: Splitting,
    no_promise_is_broken_where_an_administrator_does_everything: Administering,
}

/// Seeds that failed once, each with what was wrong.
#[test]
fn seeds_that_failed_once_pass() {
    for (kind, seed, story) in [
        (
            Kind::Clocks,
            3,
            "cluster time leapt forward by ten years, and a group was started while it still ran on an isolated node",
        ),
        (
            Kind::Any,
            1,
            "the witness was given up in the step in which it led, for a quorum resource that was to go offline",
        ),
        (Kind::Any, 3, "the witness was given up for an owner of the quorum resource that was not there"),
        (Kind::Any, 23, "a store that was put aside counted as one that went back"),
        (Kind::Forcing, 3, "two that were forced from the same past shared the store of the witness"),
        (Kind::Forcing, 57, "a node that joined anew was given two ids, and the cluster waited for the other one"),
        (Kind::Reading, 29, "a node that may only join was alone"),
        (Kind::Dying, 84, "a new leader's clock was a second ahead, which shortened the wait for an isolated node"),
        (Kind::Parting, 627, "a group that was drained from an isolated node kept moving when the node was back"),
        (Kind::Reading, 1285, "a leader forgot its first lease in the step in which it had earned and used it"),
        (Kind::Dying, 17, "a resource came online whose provider had ended with its monitor a moment ago"),
        (
            Kind::Parting,
            203,
            "a call was made a second time after its monitor had ended, while its failure was on its way",
        ),
        (
            Kind::Lying,
            221,
            "the simulated monitor told of a failure that it had found before the resource came online anew",
        ),
        (Kind::Disk, 48, "a node that came back had ended its resources before anybody knew that it was there"),
        (Kind::Stopping, 177, "a group that ran on an isolated node was moved while the cluster waited for that node"),
        (Kind::Any, 52, "the disk that alone voted was given up, and everybody died before the nodes had votes"),
        (Kind::Forcing, 103, "restarts of two lines of descent were counted together"),
        (Kind::Reading, 2721, "a service that lost its lease and was stopped then waited for ever for what had ended"),
        (Kind::Administering, 2057, "a quarantined node that was heard again was never fenced"),
        (
            Kind::Splitting,
            100_625,
            "a node that had missed a change of votes defended the device without hosting the witness",
        ),
        (Kind::Surviving, 102_569, "a node that had quorum again still paused its arbitrations because of an old log"),
        (Kind::Takeover, 104_084, "a node that stopped after a lapse waited for a witness that could not move"),
        (Kind::Reading, 340, "a leader that stepped down within its term forgot that it had acknowledged itself"),
    ] {
        let (outcome, _) = storm::run(Settings::of(seed, kind), Sabotage::default(), false);
        assert_eq!(outcome.broken, None, "{}: {story}", outcome.replay());
    }
}

#[test]
fn the_same_seed_gives_the_same_trace() {
    for (seed, kind) in [(3, Kind::Any), (11, Kind::Takeover), (5, Kind::Forcing)] {
        let one = storm::run(Settings::of(seed, kind), Sabotage::default(), true);
        let two = storm::run(Settings::of(seed, kind), Sabotage::default(), true);
        assert_eq!(one, two, "seed {seed}");
    }
}

#[test]
fn a_storm_that_was_written_down_plays_the_same_again() {
    for (seed, kind) in [(2, Kind::Nodes), (4, Kind::Disk), (6, Kind::Forcing)] {
        let settings = Settings::of(seed, kind);
        let drawn = storm::play(settings, Sabotage::default(), None, false);
        let again = storm::play(settings, Sabotage::default(), Some(&drawn.acts), false);
        assert_eq!(drawn.outcome, again.outcome, "seed {seed}, {kind}");
    }
}
