//! The integration tests, in one binary so that they link only once.

mod any;
mod apply;
mod common;
mod import;
mod logs;
