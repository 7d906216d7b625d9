//! The integration tests, in one binary so that they link only once.

mod dependency_expressions;
mod executor;
mod property_ranges;
mod quorum;
mod replica;
mod state;
