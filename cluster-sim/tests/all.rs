//! The integration tests, in one binary so that they link only once.

mod backups;
mod clocks;
mod experiments;
mod leases;
mod quorum_change;
mod reads;
mod reports;
mod reservation;
mod sabotage;
mod scenarios;
mod sizes;
mod store;
mod storms;
mod witness_pauses;
