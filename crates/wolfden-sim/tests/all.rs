//! The integration tests, in one binary so that they link only once.

mod cables_and_subnets;
mod clock_skew;
mod conformance;
mod failover_times;
mod faults;
mod health_checks;
mod log_overwrite_and_compaction;
mod quorum;
mod rejoin;
mod sabotage;
mod scenario_completion;
mod scenarios;
mod schedule;
mod sites;
mod state_machine_panics;
mod store_backups;
mod storm_shrinking;
mod storms;
