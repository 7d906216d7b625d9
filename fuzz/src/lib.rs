//! Bounded fuzzing of the parsers of untrusted input: property lists, `.reg` text, frames of the monitor protocol,
//! dependency expressions.
//!
//! A target takes any bytes and must not panic; whatever it accepts must round-trip. Inputs are seeded random mutations
//! of valid samples of each format, so runs are reproducible. There is no coverage guidance, so that no nightly
//! compiler and no instrumented build is needed: the formats are small, and their mutations know the sizes and markers
//! that matter. `cargo run --release -p wolfden-fuzz -- --seconds 60`.
#![forbid(unsafe_code)]

pub mod mutation;
pub mod targets;
