//! Tests of an author's own arbitration algorithm, in virtual time (docs/authors/arbitration-test.md).
//!
//! The algorithm is a quorum-capable type made with `resapi`. Its code runs outside this crate, behind an [`Exchange`];
//! here are its clocks, its device and the faults. No engine takes part, unless the type is the witness of a scenario.
//!
//! | module | what it holds |
//! |---|---|
//! | `algorithm` | the type under test, and the messages to it |
//! | `story` | what happens to the nodes, and what comes of it |
//! | `testbed` | runs the nodes, and checks the invariants |
//! | `calibration` | the algorithm's own times, and whether it stays in virtual time |
//! | `seeds`, `exhaustive`, `shrink` | finding a story that breaks an invariant, and making it short |
//! | `draft`, `handovers`, `races` | the kinds of story that seeds draw |
//! | `limits` | the longest pause and the greatest drift |
//! | [`sequence`] | an arbitration as a sequence diagram, of a story or of a cluster |
//! | `consequence` | what a flaw would do to a cluster that trusts Arbitrate |

mod algorithm;
mod calibration;
mod consequence;
mod draft;
mod exhaustive;
mod handovers;
mod limits;
mod races;
mod seeds;
pub mod sequence;
mod shrink;
mod story;
pub(crate) mod testbed;

pub use self::algorithm::{Algorithm, Error, Exchange, Loader};
pub use self::calibration::Calibration;
pub use self::consequence::{CONSEQUENCE_RUNS, Consequence};
pub use self::exhaustive::{Bounds, Coverage};
pub use self::handovers::MAX_HANDOVERS;
pub use self::limits::{Limits, MAX_DRIFT_PPM};
pub use self::seeds::{Faults, Options, Percentiles, SeedResult, TestReport};
pub use self::shrink::Finding;
pub use self::story::{
    Action, Attempt, CallFault, DEFAULT_TIME_MAX_MS, DeviceCall, Invariant, LogLine, Outcome, Step, Story, Violation,
    parse_drift,
};
