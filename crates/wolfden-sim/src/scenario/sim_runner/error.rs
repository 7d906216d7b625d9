//! Why a step of a scenario fails in the simulator.

use wolfden_api::{Millis, Refusal, RequestError};
use wolfden_engine::ArbitrationStep;
use wolfden_view::wait::Pending;

use super::MAX_STEPS;
use crate::invariants::Violation;
use crate::scenario::SetupFailure;
use crate::scenario::runner::describe_error;
use crate::scenario::script::WriteOutcome;

/// The error of a [`SimRunner`](super::SimRunner). Its text continues the line of the step that
/// failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SimError {
    #[error("there are no nodes yet")]
    NotFormed,
    #[error("no node is running")]
    NoNodeRuns,
    #[error("there is no {noun} '{name}'")]
    NotFound { noun: &'static str, name: String },
    /// A request that builds the cluster did not succeed.
    #[error("{}", describe_error(.0))]
    Setup(RequestError),
    #[error("{} ms of the scenario have already passed", .elapsed.0)]
    MomentHasPassed { elapsed: Millis },
    #[error("timed out after {} ms; {actual}", .timeout.0)]
    Timeout { timeout: Millis, actual: Mismatch },
    #[error(transparent)]
    FailedInSetup(SetupFailure),
    /// A command with `--wait` has not reached the state that it asked for.
    #[error("{0}")]
    CommandFailed(Refusal),
    /// A condition that should hold does not.
    #[error(transparent)]
    Unmet(#[from] Mismatch),
    /// A condition holds that should not.
    #[error("{0}")]
    UnexpectedlyMet(String),
    #[error("the invariant {} was violated: {}", .0.invariant, .0.message)]
    Violated(Violation),
    #[error(
        "the scenario is too long ({MAX_STEPS} steps); use slower heartbeats to simulate long \
         periods, e.g. 'set SameSubnetDelay 2000 SameSubnetThreshold 120'"
    )]
    TooManySteps,
    /// A resource names a type, but the world has no host for libraries.
    #[error(
        "no library is loaded here; run this scenario with `cluster scenario run --library FILE`"
    )]
    NoLibraryHost,
    #[error(
        "this fault of '{resource}' needs a real library; run the scenario with --real, or with the \
         library's test program"
    )]
    FaultNeedsLibrary { resource: String },
    #[error(
        "'{resource}' has a library; write 'fault RESOURCE Online fail CODE' and then 'fail \
         RESOURCE'"
    )]
    HasLibrary { resource: String },
    #[error("the cluster has no witness")]
    NoWitness,
    #[error("'{resource}' is not running anywhere, so it cannot fail")]
    ResourceNotRunning { resource: String },
    #[error(
        "'{resource}' is not open on its owner, so it has no monitor there; wait until it is Online"
    )]
    NoMonitor { resource: String },
    #[error("the service on {node} is running; kill or stop it first")]
    ServiceRunning { node: String },
    #[error(transparent)]
    Arbitration(#[from] crate::arbitration::Error),
    #[error(
        "no library can be loaded here; run this scenario with `cluster scenario run` or \
         wolfden-test"
    )]
    NoLoader,
    #[error("this needs a custom witness; declare one with: witness NAME type TYPE library FILE")]
    NoCustomWitness,
    #[error("a scenario can have only one custom witness")]
    SecondCustomWitness,
    #[error(
        "this needs a cluster, and a scenario whose witness is used 'by hand' has none; remove 'by \
         hand'"
    )]
    NoCluster,
    #[error("this needs a witness that is used 'by hand'; in a cluster, write 'kill' and 'start'")]
    NotByHand,
}

/// The actual state of the cluster when a condition does not hold, or why that is not known.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Mismatch {
    #[error("there are no nodes yet")]
    NotFormed,
    #[error("no node has quorum, so the state is unknown")]
    NoQuorum,
    #[error("there is no such machine")]
    NoSuchMachine,
    #[error("it was evicted")]
    NodeEvicted,
    #[error("'{name}' no longer exists")]
    ObjectDeleted { name: String },
    #[error("network '{name}' no longer exists")]
    NetworkDeleted { name: String },
    #[error("{0}")]
    NotSettled(Pending),
    /// What a command with `--wait` is still waiting for.
    #[error("{}", .0.join("; "))]
    NotFinished(Vec<String>),
    #[error("event {id} was logged {count} time(s)")]
    EventCount { id: u32, count: usize },
    #[error(
        "simulated resources and nodes never log event {id}; run this scenario with a library or \
         with --real"
    )]
    EventNotSimulated { id: u32 },
    #[error("no node is running, so event {id} cannot be read from its Operational log")]
    NoOperationalLog { id: u32 },
    #[error("there was no step {}", .0.as_str())]
    NoArbitrationStep(ArbitrationStep),
    #[error("{node} is {state}")]
    NodeState { node: String, state: String },
    /// `failures` has the name and the last error of the resource, or of the group's resources, if
    /// they have not been online since.
    #[error("{name} is {state} on {owner}{}", describe_failures(.failures))]
    ObjectState { name: String, state: String, owner: String, failures: Vec<(String, String)> },
    #[error("the cluster still shows {name} as Online on {owner}, but it does not run there")]
    NotRunning { name: String, owner: String },
    #[error("it is {state}")]
    NetworkState { state: &'static str },
    #[error("{}", describe_votes(.nodes, *.witness))]
    Votes { nodes: Vec<String>, witness: bool },
    #[error("{}", describe_witness(.host.as_deref()))]
    WitnessHost { host: Option<String> },
    #[error("{node} has quorum")]
    NodeHasQuorum { node: String },
    #[error("{node} has no quorum")]
    NodeLacksQuorum { node: String },
    #[error("{node} runs {}", join_or(.resources, "nothing"))]
    Running { node: String, resources: Vec<String> },
    #[error("it was unavailable for {total_ms} ms")]
    Outage { total_ms: u64 },
    #[error("outages are measured from 'begin' on, for your own groups that have resources")]
    OutageNotMeasured,
    #[error("simulated resources have no files; run this scenario with a library")]
    NoFiles,
    #[error(transparent)]
    SplitBrain(#[from] crate::scenario::split_brain::SplitBrainMismatch),
    #[error("broken so far: {}", join_or(.invariants, "none"))]
    Broken { invariants: Vec<String> },
    #[error("the last write was {0}")]
    LastWrite(WriteOutcome),
    #[error("nothing has been written yet; use 'write at NODE' first")]
    NoWrite,
    #[error("it is {0}")]
    VolumeState(&'static str),
    #[error("'{name}' is not a shared volume")]
    NotAVolume { name: String },
}

impl Mismatch {
    /// Whether the condition could not be checked at all. Its negation then fails too.
    #[must_use]
    pub fn is_undecided(&self) -> bool {
        matches!(
            self,
            Mismatch::NotFormed
                | Mismatch::NoQuorum
                | Mismatch::NoSuchMachine
                | Mismatch::EventNotSimulated { .. }
                | Mismatch::NoOperationalLog { .. }
                | Mismatch::OutageNotMeasured
                | Mismatch::NoFiles
                | Mismatch::NotAVolume { .. }
        )
    }
}

fn describe_failures(failures: &[(String, String)]) -> String {
    failures.iter().map(|(name, cause)| format!("; '{name}' failed: {cause}")).collect()
}

/// Describes who has a vote, for a failure message.
fn describe_votes(nodes: &[String], witness: bool) -> String {
    let mut voters = nodes.to_vec();
    if witness {
        voters.push("witness".to_owned());
    }
    format!("the voters are {}", join_or(&voters, "nobody"))
}

/// Describes which node hosts the witness, for a failure message.
fn describe_witness(host: Option<&str>) -> String {
    host.map_or("no node hosts the witness".to_owned(), |host| {
        format!("the witness is hosted on {host}")
    })
}

fn join_or(names: &[String], if_empty: &str) -> String {
    if names.is_empty() { if_empty.to_owned() } else { names.join(", ") }
}
