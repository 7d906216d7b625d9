//! The black-box tests, in one binary so that they link only once.

mod compatibility;
mod dll_commands;
mod lab_lifecycle;
mod misbehaving_library;
mod quorum;
mod service_without_lab;
mod support;
