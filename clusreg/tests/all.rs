//! The integration tests, in one binary so that they link only once.

mod batch;
mod codes;
mod common;
mod damage;
mod hive;
mod reg_text;
mod store;
mod value;
mod watch;
