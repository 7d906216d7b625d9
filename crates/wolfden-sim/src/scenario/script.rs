//! A parsed scenario: a list of steps.
//!
//! A script holds names, times and states, but not how they come about. Anything that implements
//! [`Runner`](super::Runner) can run it: the simulated world, or a lab of real processes.

use std::sync::Arc;

use wolfden_api::built_in_types::{self, BuiltInType};
use wolfden_api::{Millis, Witness};
use wolfden_engine::state::ClusterState;
use wolfden_engine::state::properties::{Profile, Timing};
use wolfden_engine::{ArbitrationStep, NetworkLayout};
use wolfden_view::admin_command::verbs::ResourceChange;
pub use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::simulation::Conditions;

use super::Failure;
use crate::arbitration::{self, Algorithm, Loader};
use crate::fault::Fault;
use crate::quorum_device::ArbitrationTiming;

/// A parsed scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Script {
    /// The comment lines at the top, without the `#`.
    pub description: Vec<String>,
    pub steps: Vec<Step>,
    /// The names that are defined at `begin`.
    pub names: super::Names,
}

/// One line of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Its line number, from 1.
    pub line: usize,
    /// As it was written, without comment.
    pub text: String,
    pub kind: StepKind,
}

/// What a line means.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepKind {
    /// Builds the cluster, before `begin`.
    Setup(Setup),
    /// The scenario's clock and log start here.
    Begin,
    /// Advances time.
    Advance(Moment),
    Action(Action),
    /// An operation that must be refused with this Win32 code.
    Refused {
        code: u32,
        operation: AdminRequest,
    },
    /// Waits until a condition holds.
    Until {
        condition: Condition,
        timeout: Millis,
    },
    /// The condition must hold now.
    Expect(Condition),
    /// The condition must not hold now.
    ExpectNot(Condition),
}

/// A cluster setup step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Setup {
    /// The cluster: `n1`, `n2` and so on.
    Nodes {
        count: u32,
        /// The random seed.
        seed: u64,
        /// The time of day, in minutes since midnight, at which the cluster is formed.
        clock: Option<u32>,
        networks: NetworkLayout,
        /// What the lines `windows` and `timing` say.
        profile: Profile,
    },
    /// The cluster of a configuration file, with its roles online.
    File {
        /// As written, or as the [`ClusterLoader`] has located it.
        path: String,
        /// The random seed.
        seed: u64,
        cluster: Box<FileCluster>,
    },
    /// A site with these nodes, which get its name as their FaultDomainId.
    Site { name: String, nodes: Vec<String> },
    /// A quorum device is located at a site, which need not have nodes.
    DeviceSite { device: String, site: String },
    /// A group, offline.
    Group {
        name: String,
        /// Its first owner.
        on: String,
        /// Preferred owners in order.
        preferred: Vec<String>,
        /// Common properties.
        values: Vec<(String, String)>,
    },
    /// A resource, offline.
    Resource {
        name: String,
        /// A type whose library the runner hosts; `None`: the resource is simulated.
        type_name: Option<String>,
        group: String,
        /// Its dependency expression; empty: none.
        depends: String,
        /// Possible owners; empty: every node.
        possible: Vec<String>,
        /// Common properties.
        values: Vec<(String, String)>,
    },
    /// A witness whose arbitration is an author's own code.
    CustomWitness(CustomWitness),
    /// A quorum device: a resource in the Cluster Group that can be arbitrated for. It is online
    /// after this step.
    Device {
        name: String,
        kind: Witness,
        /// For a disk, the owner's defence interval. For a share, how long a non-owner waits.
        /// `None`: [`default_device_interval`].
        interval: Option<Millis>,
    },
}

/// The cluster that a `setup` line names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileCluster {
    /// The encoded [`ClusterState`].
    pub state: Vec<u8>,
    pub conditions: Conditions,
    /// The name and the type of each resource.
    pub resources: Vec<(String, String)>,
    /// The name of the quorum resource.
    pub witness: Option<String>,
}

/// What a [`ClusterLoader`] has read.
#[derive(Clone, Debug)]
pub struct LoadedCluster {
    /// Where the file is.
    pub path: String,
    pub state: ClusterState,
    /// The witness's site and the links between sites.
    pub conditions: Conditions,
}

/// Reads the configuration file that a `setup` line names. The error is a message for the user.
pub type ClusterLoader = Arc<dyn Fn(&str) -> Result<LoadedCluster, String> + Send + Sync>;

/// A witness of a quorum-capable type from a library.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CustomWitness {
    pub name: String,
    pub type_name: String,
    /// The file; `None`: the runner knows the type.
    pub library: Option<String>,
    pub mode: WitnessMode,
    /// The limit of `device_is_won`; `None`: that of a cluster.
    pub time_max: Option<Millis>,
    /// Private properties.
    pub values: Vec<(String, String)>,
    /// The type's code with those properties; `None` until it is loaded.
    pub algorithm: Option<Algorithm>,
}

impl CustomWitness {
    /// Loads the type's code.
    ///
    /// # Errors
    /// If the type cannot be loaded, refuses its properties, or escapes virtual time.
    pub fn load(&mut self, loader: &Loader) -> Result<(), arbitration::Error> {
        let algorithm = loader(&self.type_name, self.library.as_deref())?;
        let algorithm = self
            .values
            .iter()
            .fold(algorithm, |algorithm, (name, value)| algorithm.set(name, value));
        if !algorithm.is_real() {
            algorithm.calibrate()?;
        }
        self.algorithm = Some(algorithm);
        Ok(())
    }
}

/// How the cluster uses a custom witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WitnessMode {
    /// It is the cluster's witness, whose host is fenced by epochs as usual.
    Fenced,
    /// Like `Fenced`, but without the epoch check: whoever has won Arbitrate has the vote.
    Trusted,
    /// There is no cluster. The script calls the entry points.
    ByHand,
    /// Its library cannot run in virtual time, so a file share witness takes its place.
    Replaced,
}

/// The longest interval of a disk, and the longest delay of a share (reference 07.5).
pub const MAX_DEVICE_INTERVAL: Millis = Millis(60_000);
/// How long a non-owner waits in a scenario with lab timing before trying to lock the file share.
const LAB_SHARE_DELAY: Millis = Millis(350);

/// The interval of a disk or the delay of a share whose line names none (reference 07.4).
#[must_use]
pub fn default_device_interval(kind: Witness, timing: Timing) -> Millis {
    match (kind, timing) {
        (Witness::Disk, Timing::Lab) => Millis(ArbitrationTiming::DISK.interval_ms),
        (Witness::Disk, Timing::Real) => Millis(ArbitrationTiming::REAL_DISK.interval_ms),
        (Witness::FileShare | Witness::Cloud, Timing::Lab) => LAB_SHARE_DELAY,
        (Witness::FileShare | Witness::Cloud, Timing::Real) => {
            Millis(ArbitrationTiming::REAL_SHARE.min_wait_ms)
        }
    }
}

/// The seed of a scenario that names none. With this seed the nodes join, and the scenario begins,
/// without a pause. Every other seed adds random pauses, so that faults can occur at any point in
/// the heartbeat and arbitration intervals.
pub const DEFAULT_SEED: u64 = 1;

impl Script {
    /// The same script up to and including `begin`.
    #[must_use]
    pub fn preparations(&self) -> Script {
        let mut script = self.clone();
        if let Some(index) = self.steps.iter().position(|step| step.kind == StepKind::Begin) {
            script.steps.truncate(index + 1);
        }
        script
    }

    /// Replaces the seed of its cluster.
    pub fn set_seed(&mut self, new_seed: u64) {
        for step in &mut self.steps {
            if let StepKind::Setup(Setup::Nodes { seed, .. } | Setup::File { seed, .. }) =
                &mut step.kind
            {
                *seed = new_seed;
            }
        }
    }

    /// The built-in types of which the script creates resources, in the order of their first use.
    #[must_use]
    pub fn built_in_types(&self) -> Vec<&'static BuiltInType> {
        let mut types: Vec<&'static BuiltInType> = Vec::new();
        for built_in in self.typed_resources().filter_map(|(_, name)| built_in_types::find(name)) {
            if !types.iter().any(|known| known.name == built_in.name) {
                types.push(built_in);
            }
        }
        types
    }

    /// The name and the type of each resource that the script creates with a type.
    pub fn typed_resources(&self) -> impl Iterator<Item = (&str, &str)> {
        self.steps.iter().flat_map(|step| {
            let mut resources = Vec::new();
            if let StepKind::Setup(Setup::Resource { name, type_name: Some(type_name), .. }) =
                &step.kind
            {
                resources.push((name.as_str(), type_name.as_str()));
            }
            if let StepKind::Setup(Setup::File { cluster, .. }) = &step.kind {
                let all = cluster.resources.iter();
                resources.extend(all.map(|(name, type_name)| (name.as_str(), type_name.as_str())));
            }
            if let StepKind::Action(Action::Operation(request)) = &step.kind {
                for line in &request.commands {
                    if let AdminCommand::Resource(ResourceChange::Create {
                        name,
                        resource_type,
                        ..
                    }) = &line.command
                    {
                        resources.push((name.as_str(), resource_type.as_str()));
                    }
                }
            }
            resources
        })
    }

    /// The witness that the script's `witness` line declares.
    pub fn custom_witness_mut(&mut self) -> Option<&mut CustomWitness> {
        self.steps.iter_mut().find_map(|step| {
            let StepKind::Setup(Setup::CustomWitness(witness)) = &mut step.kind else {
                return None;
            };
            Some(witness)
        })
    }

    /// Whether the script's cluster comes from a `setup` line.
    #[must_use]
    pub fn has_file(&self) -> bool {
        self.steps.iter().any(|step| matches!(step.kind, StepKind::Setup(Setup::File { .. })))
    }

    /// Whether the script has no cluster, and only calls the entry points of a custom witness.
    #[must_use]
    pub fn is_by_hand(&self) -> bool {
        self.steps.iter().any(|step| {
            let StepKind::Setup(Setup::CustomWitness(witness)) = &step.kind else { return false };
            witness.mode == WitnessMode::ByHand
        })
    }

    /// Loads the type of its `witness` line, if it has one.
    ///
    /// # Errors
    /// Those of [`CustomWitness::load`], at that line.
    pub fn load_witness(&mut self, loader: &Loader) -> Result<(), Failure> {
        for step in &mut self.steps {
            if let StepKind::Setup(Setup::CustomWitness(witness)) = &mut step.kind {
                witness
                    .load(loader)
                    .map_err(|error| Failure::at(step.line, format!("{}: {error}", step.text)))?;
            }
        }
        Ok(())
    }

    /// Like [`Script::load_witness`], but replaces a witness that cannot run in virtual time.
    ///
    /// # Errors
    /// Any other error of [`CustomWitness::load`].
    pub fn load_or_replace_witness(&mut self, loader: &Loader) -> Result<(), Failure> {
        if let Some(witness) = self.custom_witness_mut()
            && witness.mode == WitnessMode::Fenced
            && let Err(arbitration::Error::NotSimulated) =
                loader(&witness.type_name, witness.library.as_deref())
        {
            witness.mode = WitnessMode::Replaced;
            return Ok(());
        }
        self.load_witness(loader)
    }

    /// Drops the steps after `begin`.
    pub fn truncate_at_begin(&mut self) {
        if let Some(index) = self.steps.iter().position(|step| step.kind == StepKind::Begin) {
            self.steps.truncate(index + 1);
        }
    }

    /// The Windows version and timing that the script's cluster emulates; `None` without a cluster.
    pub fn profile_mut(&mut self) -> Option<&mut Profile> {
        self.steps.iter_mut().find_map(|step| {
            let StepKind::Setup(Setup::Nodes { profile, .. }) = &mut step.kind else { return None };
            Some(profile)
        })
    }
}

/// The time to advance to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// That long after `begin`.
    At(Millis),
    /// That long from now.
    After(Millis),
    /// The next time at which the clock shows this, in minutes since midnight.
    Clock(u32),
}

/// An action of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Submitted to the cluster, which can refuse it.
    Operation(AdminRequest),
    /// Injected from outside.
    Fault(Fault),
    /// A client writes to the cluster registry at this node. [`Condition::Write`] tests the result.
    Write(String),
}

/// An administrator's request, and the node that it is submitted to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminRequest {
    /// They run in order, until one is refused. Most lines have only one.
    pub commands: Vec<CommandLine>,
    /// `None`: any responsive node, preferably one in quorum.
    pub from: Option<String>,
}

impl AdminRequest {
    /// A request whose commands do not wait.
    pub fn new(
        commands: impl IntoIterator<Item = AdminCommand>,
        from: Option<String>,
    ) -> AdminRequest {
        AdminRequest { commands: commands.into_iter().map(CommandLine::from).collect(), from }
    }

    /// The command, if there is only one.
    #[must_use]
    pub fn single_command(&self) -> Option<&AdminCommand> {
        let [line] = self.commands.as_slice() else { return None };
        Some(&line.command)
    }
}

/// The result of a client's write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    Acknowledged,
    /// It was refused, with this code if one is named.
    Refused(Option<u32>),
    /// No response in time: the outcome is unknown.
    Unanswered,
}

impl std::fmt::Display for WriteOutcome {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            WriteOutcome::Acknowledged => f.write_str("acknowledged"),
            WriteOutcome::Refused(Some(code)) => write!(f, "refused with {code}"),
            WriteOutcome::Refused(None) => f.write_str("refused"),
            WriteOutcome::Unanswered => f.write_str("unanswered"),
        }
    }
}

impl WriteOutcome {
    /// Whether this is the expected result. A refusal without a code matches any.
    #[must_use]
    pub fn matches(self, expected: WriteOutcome) -> bool {
        self == expected
            || matches!((self, expected), (WriteOutcome::Refused(_), WriteOutcome::Refused(None)))
    }
}

/// A predicate on the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// Nothing is in progress, and nothing has happened for a while.
    Settled,
    /// The last command or fault has finished. A line with `--wait` implies a wait for this, which
    /// fails if the command has.
    Finished,
    /// A group or a resource has a state.
    State {
        name: String,
        /// The state name that clients see.
        state: String,
        /// And is owned by this node.
        on: Option<String>,
    },
    /// A node has a state.
    Node {
        node: String,
        /// The state name that clients see.
        state: String,
    },
    /// A network has a state, or the interface of a node on it.
    Network {
        network: String,
        /// The node whose interface is meant.
        node: Option<String>,
        /// The state name that clients see.
        state: String,
    },
    /// An event was reported since `begin`.
    Event {
        id: u32,
        /// By this node or about it.
        at: Option<String>,
        /// The exact count; `None`: at least once.
        times: Option<usize>,
    },
    /// A step of an arbitration was reported since `begin`.
    Step {
        step: ArbitrationStep,
        /// By this node or about it.
        at: Option<String>,
    },
    /// Exactly these have a vote.
    Votes {
        /// Nodes in the order in which the script names them.
        nodes: Vec<String>,
        /// The witness too.
        witness: bool,
    },
    /// This node hosts the witness; `None`: no node does, or there is no witness.
    Witness { on: Option<String> },
    /// A node is in contact with a majority of the votes, or is not.
    Quorum { node: String, has_quorum: bool },
    /// A group's downtime since `begin` is less than, equal to or greater than `span`.
    Outage { group: String, ordering: std::cmp::Ordering, span: Millis },
    /// A group has run on both sides of a forced quorum.
    SplitBrain {
        /// `None`: any group.
        group: Option<String>,
        /// For how long, in all.
        length: Option<super::split_brain::Length>,
    },
    /// This invariant has been violated without stopping the run.
    Broken { invariant: String },
    /// A file or a folder exists. The path has the placeholders of `wolfden-test`, which alone can
    /// check it.
    File { path: String },
    /// The result of the last client write.
    Write(WriteOutcome),
    /// A resource actually runs in the monitors of a node, or nothing does, whatever the cluster
    /// state says.
    Runs {
        node: String,
        /// `None`: nothing runs.
        resource: Option<String>,
    },
    /// A shared volume has a state on a node.
    Volume { node: String, volume: String, state: String },
}
