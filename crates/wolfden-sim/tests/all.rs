//! The integration tests, in one binary so that they link only once.

mod address_networks;
mod cables_and_subnets;
mod clock_skew;
mod configuration_rules;
mod conformance;
mod failover_times;
mod faults;
mod health_checks;
mod locked_groups;
mod log_overwrite_and_compaction;
mod online_and_offline;
mod quorum;
mod refusals;
mod rejoin;
mod sabotage;
mod scenario_completion;
mod scenarios;
mod schedule;
mod sites;
mod stale_references;
mod state_machine_panics;
mod store_backups;
mod storm_shrinking;
mod storms;
mod upgrade;
mod waiting;
mod waiting_groups;

/// Runs a scenario and returns its log. Shows the log if an expectation or an invariant fails.
#[track_caller]
fn assert_passes(text: &str) -> Vec<String> {
    let report = wolfden_sim::scenario::run(text);
    assert!(report.failures.is_empty(), "{:?}\n{}", report.failures, report.log.join("\n"));
    report.log
}
