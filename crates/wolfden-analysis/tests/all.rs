//! The integration tests, in one binary so that they link only once.

mod advice;
mod availability;
mod downtime;
mod fault_sweep;
mod forecasts;
mod heartbeat_study;
mod history;
mod large_clusters;
mod reports;
mod studies;
