//! The integration tests, in one binary so that they link only once.

mod expressions;
mod formats;
mod quorum_invariants;
mod quorum_rules;
mod quorum_survival;
mod quorum_votes;
mod reference_tables;
mod replica_life;
mod replica_net;
mod replica_rules;
mod replica_seeds;
mod replica_wire;
mod state;
