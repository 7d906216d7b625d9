//! Shrinking a storm that violates an invariant, and exporting it as a scenario.

use wolfden_engine::EngineSabotage;
use wolfden_sim::storm::{self, Kind, Settings, scenario_export, shrink};
use wolfden_sim::{Sabotage, scenario};

fn no_fence_delay() -> Sabotage {
    Sabotage::from(EngineSabotage { no_fence_delay: true, ..EngineSabotage::default() })
}

#[test]
fn shrunk_storm_violates_the_same_invariant() {
    let seed = (0..200).find(|seed| {
        let run = storm::run_with_actions(
            Settings::new(*seed, Kind::Freezing),
            no_fence_delay(),
            None,
            false,
        );
        // A storm that fails within its first few actions has nothing to remove.
        run.actions.len() >= 40
            && run.outcome.violation.is_some_and(|b| b.invariant == "fenced_has_stopped")
    });
    let settings = Settings::new(seed.expect("the sabotage is found"), Kind::Freezing);
    let mut reported_runs = 0;
    let shrunk =
        shrink::shrink(settings, no_fence_delay(), 150, &mut |runs, _| reported_runs = runs)
            .expect("the storm violates an invariant");
    assert_eq!(shrunk.outcome.violation.as_ref().map(|b| b.invariant), Some("fenced_has_stopped"));
    assert!(
        shrunk.actions.len() * 4 < shrunk.original_action_count,
        "{} of {} actions are left",
        shrunk.actions.len(),
        shrunk.original_action_count
    );
    assert!(shrunk.runs <= 150 && reported_runs == shrunk.runs);
    let replayed =
        storm::run_with_actions(shrunk.settings, no_fence_delay(), Some(&shrunk.actions), false);
    assert_eq!(replayed.outcome, shrunk.outcome, "the violation is reproducible");
    let text = scenario_export::to_scenario(&shrunk);
    scenario::parse_file(&text).unwrap_or_else(|failures| panic!("{failures:?}\n{text}"));
    assert!(text.contains("--kind freezing"), "{text}");
}

#[test]
fn passing_storm_is_not_shrunk() {
    let settings = Settings { duration_ms: 1_000, ..Settings::new(0, Kind::ResourceFailures) };
    assert!(shrink::shrink(settings, Sabotage::default(), 10, &mut |_, _| {}).is_none());
}

#[test]
fn every_storm_kind_exports_to_a_valid_scenario() {
    for kind in Kind::ALL {
        for seed in 0..4 {
            let settings = Settings { duration_ms: 20_000, ..Settings::new(seed, kind) };
            let run = storm::run_with_actions(settings, Sabotage::default(), None, false);
            let (original_action_count, runs) = (run.actions.len(), 0);
            let shrunk = shrink::ShrunkStorm {
                settings,
                actions: run.actions,
                outcome: run.outcome,
                original_action_count,
                runs,
            };
            let text = scenario_export::to_scenario(&shrunk);
            scenario::parse_file(&text).unwrap_or_else(|failures| panic!("{failures:?}\n{text}"));
        }
    }
}
