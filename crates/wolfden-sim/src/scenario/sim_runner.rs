//! Runs scenarios in the simulated world. Every invariant is checked after every step.

mod commands;
mod conditions;
mod custom_witness;
pub(super) mod error;
mod sites;

use std::sync::Arc;

use wolfden_api::built_in_types::{
    self, CLOUD_WITNESS, SIMULATED, SIMULATED_DISK, SIMULATED_SHARE,
};
use wolfden_api::link::LinkQuality;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Millis, NodeId, Operation, RequestError, Time, Witness};
use wolfden_engine::state::properties::{Profile, Timing};
use wolfden_engine::state::{ClusterState, Command, CommandOutput};
use wolfden_engine::{EngineSabotage, NetworkLayout, Notice};
use wolfden_history::{History, ResourceLane};
use wolfden_view::admin_command::assignments;
use wolfden_view::wait::{VOTES_TIMEOUT, Wait};

use super::RunHistory;
use super::log_entry::{Entry, NoticeEntry};
use super::sim_runner::error::SimError;
use super::transcript::Transcript;

use super::parse::Names;
use super::runner::Runner;
use super::script::{
    AdminRequest, Condition, DEFAULT_SEED, Moment, Setup, WriteOutcome, default_device_interval,
};
use crate::fault::{Fault, SiteFault};
use crate::invariants::{Invariants, Violation, acknowledged_writes};
use crate::machine::Machine;
use crate::quorum_device::ArbitrationTiming;
use crate::rng::Rng;
use crate::world::{Observation, Replicas, START, TRANSFER_TIME, World};

/// The most engine steps in a scenario.
const MAX_STEPS: u64 = 20_000_000;
const RESPONSE_TIMEOUT: Millis = Millis(30_000);
const SETUP_TIMEOUT: Millis = Millis(600_000);
const DAY_MS: u64 = 86_400_000;
/// The `DllName` of a type whose resources are simulated.
const SIMULATED_LIBRARY: &str = "simulated.dll";
/// Quorum devices belong to this group.
const DEVICE_GROUP: &str = "Cluster Group";

/// A [`Runner`] for the simulated world.
#[derive(Default)]
pub struct SimRunner {
    pub(super) world: Option<World>,
    invariants: Invariants,
    violation: Option<Violation>,
    pub(super) transcript: Transcript,
    sabotage: EngineSabotage,
    replicas: Replicas,
    timing: Timing,
    guid_seed: Option<u64>,

    /// The invariants that `expect broken` has named.
    expected_violations: Vec<String>,
    /// Generates the random pauses of the setup; `None` with [`DEFAULT_SEED`].
    phases: Option<Rng>,
    /// The `link` lines before `begin`. Their packet loss starts at `begin`, so that it cannot
    /// disturb the setup.
    initial_links: Vec<(String, String, LinkQuality)>,
    replies: Vec<(u64, Result<CommandOutput, RequestError>)>,
    /// What [`Condition::Finished`] waits for.
    last_wait: Option<Wait>,
    /// A request has changed the quorum settings, and the script has not let time pass since.
    has_new_quorum_settings: bool,
    writes: u32,
    /// The outcome of the last `write`.
    pub(super) last_write: Option<WriteOutcome>,
    /// Notices collected for [`SimRunner::take_notices`]; `None` unless capturing is on.
    captured_notices: Option<Vec<CapturedNotice>>,
    /// The history is recorded from `begin` on.
    records_history: bool,
}

/// A notice from a node.
#[derive(Clone, Debug, PartialEq)]
pub struct CapturedNotice {
    /// World time.
    pub at: Time,
    /// The reporting node.
    pub node: String,
    pub notice: Arc<Notice>,
}

impl Runner for SimRunner {
    type Error = SimError;

    fn setup(&mut self, setup: &Setup) -> Result<(), SimError> {
        match setup {
            Setup::Nodes { count, seed, clock, networks, profile } => {
                self.form_cluster(*count, *seed, *clock, networks, *profile)
            }
            Setup::File { seed, cluster, .. } => {
                let state =
                    ClusterState::from_bytes(&cluster.state).expect("the parser encoded it");
                self.timing = state.config.timing();
                self.world = Some(World::from_conditions(*seed, &state, &cluster.conditions, None));
                Ok(())
            }
            Setup::Site { name, nodes } => self.create_site(name, nodes),
            Setup::DeviceSite { device, site } => self.place_device(device, site),
            Setup::Group { name, on, preferred, values } => {
                self.create_group(name, on, preferred, values)
            }
            Setup::Resource { name, type_name, group, depends, possible, values } => {
                self.create_resource(name, type_name.as_deref(), group, depends, possible, values)
            }
            Setup::CustomWitness(witness) => self.create_custom_witness(witness),
            Setup::Device { name, kind, interval } => {
                self.create_device(name, *kind, *interval).map(drop)
            }
        }
    }

    fn begin(&mut self) -> Result<(), SimError> {
        self.wait(&Condition::Settled, SETUP_TIMEOUT)?;
        if self.phases.is_some() {
            self.world()?.choose_leader();
            let until = self.world()?.now() + TRANSFER_TIME;
            self.run_until(until)?;
        }
        self.shift_phase()?;

        self.world()?.measure_outages();
        for (site, other, quality) in std::mem::take(&mut self.initial_links) {
            self.world()?.sites_mut().set_quality(&site, &other, quality);
        }

        let now = self.world()?.now();
        self.transcript.begin(now);
        self.world()?.record_activity();
        if self.records_history {
            self.world()?.record_history();
        }
        Ok(())
    }

    fn advance(&mut self, to: Moment) -> Result<(), SimError> {
        self.has_new_quorum_settings = false;
        let now = self.world()?.now();
        let start = self.transcript.started_at().unwrap_or(now);
        let until = match to {
            Moment::At(duration) => start + duration,
            Moment::After(duration) => now + duration,
            Moment::Clock(minutes) => next_time_of_day(now, minutes),
        };

        if until < now {
            return Err(SimError::MomentHasPassed { elapsed: now.since(start) });
        }
        self.run_until(until)
    }

    fn execute(
        &mut self,
        operation: &AdminRequest,
        text: &str,
    ) -> Result<Result<(), RequestError>, SimError> {
        let now = self.world()?.now();
        self.record_action(now, text);

        let mut response = Ok(());
        for command in &operation.commands {
            if response.is_ok() {
                response = self.run_command(command, operation.from.as_deref())?;
            }
        }

        if let Err(error) = &response {
            let now = self.world()?.now();
            self.transcript.record_error(now, error);
            self.world()?.record_activity();
        }
        Ok(response)
    }

    fn inject_fault(&mut self, fault: &Fault, text: &str) -> Result<(), SimError> {
        // The setup need not wait, because `begin` does.
        if std::mem::take(&mut self.has_new_quorum_settings) && self.started_at().is_some() {
            self.wait_for_votes(VOTES_TIMEOUT)?;
        }

        let world = self.world()?;
        let now = world.now();
        self.last_wait = Some(world.begin_wait(fault.wait(world.machine_names(), now)));
        self.record_action(now, text);

        let mut fault = fault.clone();
        if let Fault::Site { site, fault: SiteFault::Distance { other, quality } } = &mut fault
            && self.started_at().is_none()
        {
            self.initial_links.push((site.clone(), other.clone(), *quality));
            quality.loss_ppm = 0;
        }

        self.world()?.inject(&fault)?;
        if fault == Fault::Heal {
            for item in self.world()?.survey().deferred() {
                self.transcript.record_response(now, &item.to_string());
            }
        }

        self.world()?.poll_custom_witness();
        self.observe()
    }

    fn wait(&mut self, condition: &Condition, timeout: Millis) -> Result<(), SimError> {
        self.has_new_quorum_settings = false;
        let limit = self.world()?.now() + timeout;
        loop {
            if self.holds(condition) {
                return match condition {
                    Condition::Settled => self.check_settled_invariants(),
                    Condition::Finished => self.report_verdict(),
                    _ => Ok(()),
                };
            }
            if self.world()?.now() >= limit
                && let Err(actual) = self.evaluate_awaited(condition)
            {
                return Err(SimError::Timeout { timeout, actual });
            }

            if !self.world()?.advance() {
                // The event queue is empty.
                self.world()?.jump_to(limit);
            }
            self.observe()?;
        }
    }

    fn check(&mut self, condition: &Condition) -> Result<(), SimError> {
        if let Condition::Broken { invariant } = condition {
            self.expected_violations.push(invariant.clone());
        }
        Ok(self.evaluate(condition)?)
    }

    fn check_not(&mut self, condition: &Condition) -> Result<(), SimError> {
        match self.evaluate(condition) {
            Ok(()) => {
                Err(SimError::UnexpectedlyMet(self.transcript.describe_unexpected(condition)))
            }
            Err(mismatch) if mismatch.is_undecided() => Err(mismatch.into()),
            Err(_) => Ok(()),
        }
    }

    fn write(&mut self, node: &str, text: &str) -> Result<(), SimError> {
        self.writes += 1;
        let name = format!("Write {}", self.writes);
        let batch = Batch::at("")
            .create_key(acknowledged_writes::KEY)
            .set_value(name.as_str(), Value::dword(self.writes));
        let now = self.world()?.now();
        self.record_action(now, text);

        let command = Command::Service(Operation::Registry { batch });
        let outcome = match self.submit_tracked(command, Some(node), Some(name))? {
            Ok(_) => WriteOutcome::Acknowledged,
            Err(RequestError::Refused(refusal)) => WriteOutcome::Refused(Some(refusal.code)),
            Err(RequestError::Unknown(_)) => WriteOutcome::Unanswered,
        };

        let now = self.world()?.now();
        self.transcript.record_response(now, &outcome.to_string());
        self.world()?.record_activity();
        self.last_write = Some(outcome);
        Ok(())
    }

    fn end(&mut self) -> Result<(), SimError> {
        self.check_unexpected_violations()
    }

    fn run_history(&self) -> Option<RunHistory> {
        Some(RunHistory { began: self.transcript.started_at()?.0, history: self.history()? })
    }

    fn entries(&self) -> &[Entry] {
        self.transcript.entries()
    }
}

impl SimRunner {
    /// A runner without a cluster yet. The default has [`Replicas::Independent`].
    #[must_use]
    pub fn new(replicas: Replicas) -> SimRunner {
        SimRunner { replicas, ..SimRunner::default() }
    }

    /// Gives new groups and resources random ids instead of consecutive ones. This must not change
    /// any decision.
    #[must_use]
    pub fn with_random_guids(self, seed: u64) -> SimRunner {
        SimRunner { guid_seed: Some(seed), ..self }
    }

    /// With engine rules disabled, to test that the invariants detect it.
    #[doc(hidden)]
    #[must_use]
    pub fn sabotaged(sabotage: EngineSabotage) -> SimRunner {
        SimRunner { sabotage, ..SimRunner::default() }
    }

    /// A runner that starts at `begin`, in a settled copy of a cluster. The invariants are not
    /// checked, because they need the cluster's whole history.
    #[must_use]
    pub fn from_copy(mut world: World) -> SimRunner {
        world.measure_outages();
        world.record_activity();
        let mut runner = SimRunner::default();
        runner.invariants.is_disabled = true;
        runner.transcript.begin(world.now());
        runner.world = Some(world);
        runner
    }

    /// Records the history from `begin` on, or from now on if the scenario has already begun.
    pub fn record_history(&mut self) {
        self.records_history = true;
        if self.transcript.started_at().is_some()
            && let Some(world) = &mut self.world
        {
            world.record_history();
        }
    }

    /// See [`World::history`]; `None` before `begin`, or without [`SimRunner::record_history`].
    #[must_use]
    pub fn history(&self) -> Option<History> {
        self.world.as_ref()?.history()
    }

    /// See [`World::resource_lanes`].
    #[must_use]
    pub fn resource_lanes(&self, role: &str) -> Vec<ResourceLane> {
        self.world.as_ref().map(|world| world.resource_lanes(role)).unwrap_or_default()
    }

    /// The wait for the last fault or command. Pass it to [`World::progress`].
    #[must_use]
    pub fn last_wait(&self) -> Option<&Wait> {
        self.last_wait.as_ref()
    }

    /// The log so far.
    pub fn transcript_mut(&mut self) -> &mut Transcript {
        &mut self.transcript
    }

    /// Starts collecting nodes' notices.
    pub fn capture_notices(&mut self) {
        self.captured_notices = Some(Vec::new());
    }

    /// Takes the notices captured since the last call.
    pub fn take_notices(&mut self) -> Vec<CapturedNotice> {
        self.captured_notices.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// The world; `None` before the nodes exist.
    #[must_use]
    pub fn world_ref(&self) -> Option<&World> {
        self.world.as_ref()
    }

    /// The world, for callers that continue without the invariants; `None` before the nodes exist.
    #[must_use]
    pub fn into_world(self) -> Option<World> {
        self.world
    }

    /// The names that a further line can use. While no node runs there are only nodes.
    #[must_use]
    pub fn names(&self) -> Names {
        let Some(world) = &self.world else { return Names::default() };
        let nodes = world.machine_names();
        let sites = sites::named_sites(world);
        let Some(state) = world.newest_state() else {
            return Names { nodes, sites, ..Names::default() };
        };

        let networks = state.networks_by_number();
        let resources = || state.resources.values();
        Names {
            nodes,
            sites,
            groups: state.groups.values().map(|group| group.config.name.clone()).collect(),
            resources: resources().map(|resource| resource.config.name.clone()).collect(),
            devices: resources()
                .filter_map(|resource| {
                    Some((resource.config.name.clone(), world.devices().get(&resource.id)?.kind))
                })
                .collect(),
            networks: networks.iter().map(|network| network.name.clone()).collect(),
        }
    }

    /// The world, for changes that the scenario language cannot express.
    pub fn world_mut(&mut self) -> Option<&mut World> {
        self.world.as_mut()
    }

    /// Submits any command to the cluster and waits for the response.
    ///
    /// # Errors
    /// The inner error is the refusal; the outer is a violated invariant.
    pub fn request(
        &mut self,
        command: impl Into<Command>,
    ) -> Result<Result<CommandOutput, RequestError>, SimError> {
        self.submit(command.into(), None)
    }

    /// Logs an action. The cluster does not count as settled until its effects have had time to
    /// show.
    pub fn record_action(&mut self, at: Time, text: &str) {
        if let Some(world) = &mut self.world {
            world.record_activity();
        }
        self.transcript.record_action(at, text);
    }

    /// Logs a notice that does not come from a node.
    pub fn record_notice(&mut self, at: Time, notice: NoticeEntry) {
        self.transcript.record_notice_entry(at, None, notice, Vec::new());
    }

    /// When `begin` was reached.
    #[must_use]
    pub fn started_at(&self) -> Option<Time> {
        self.transcript.started_at()
    }

    /// The cluster's state, for callers that continue from it.
    #[must_use]
    pub fn cluster_state(&self) -> Option<ClusterState> {
        self.world.as_ref()?.newest_state().cloned()
    }

    pub(super) fn world(&mut self) -> Result<&mut World, SimError> {
        self.world.as_mut().ok_or(SimError::NotFormed)
    }

    // ---- setup ----

    /// Forms the cluster on `n1`, then joins the other nodes one at a time and waits until each is
    /// up. `clock` is the time of day at which the setup starts, in minutes since midnight.
    fn form_cluster(
        &mut self,
        count: u32,
        seed: u64,
        clock: Option<u32>,
        networks: &NetworkLayout,
        profile: Profile,
    ) -> Result<(), SimError> {
        self.timing = profile.effective_timing();
        let mut world = World::form_with_networks(
            seed,
            self.sabotage,
            networks.clone(),
            self.replicas,
            profile,
        );
        if let Some(seed) = self.guid_seed {
            world.randomize_guids(seed);
        }
        if let Some(minutes) = clock {
            world.jump_to(next_time_of_day(START, minutes));
        }
        self.world = Some(world);
        self.phases = (seed != DEFAULT_SEED).then(|| Rng::new(seed).fork());

        self.wait_node_up("n1")?;
        self.wait_for_interfaces(1, networks)?;
        for number in 2..=count {
            let name = format!("n{number}");
            self.shift_phase()?;
            self.world()?.join(&name).map_err(SimError::Setup)?;
            self.wait_node_up(&name)?;
            self.wait_for_interfaces(number, networks)?;
        }
        Ok(())
    }

    /// Pauses for a random part of the failure detection time, which is a multiple of every
    /// heartbeat interval.
    fn shift_phase(&mut self) -> Result<(), SimError> {
        let world = self.world.as_ref().ok_or(SimError::NotFormed)?;
        let Some(phases) = &mut self.phases else { return Ok(()) };
        let Some(state) = world.newest_state() else { return Ok(()) };
        let until = world.now() + Millis(phases.between(1, state.config.detection_time().0));
        self.run_until(until)
    }

    /// Waits until a node has reported its subnets, so that the networks are numbered as the layout
    /// has them.
    fn wait_for_interfaces(&mut self, node: u32, layout: &NetworkLayout) -> Result<(), SimError> {
        if !layout.has_subnets() {
            return Ok(());
        }

        for network in layout.networks_of(node) {
            let network = NetworkLayout::name(network);
            let node = Some(format!("n{node}"));
            self.wait(
                &Condition::Network { network, node, state: "Up".to_owned() },
                SETUP_TIMEOUT,
            )?;
        }
        Ok(())
    }

    fn wait_node_up(&mut self, name: &str) -> Result<(), SimError> {
        self.wait(&Condition::Node { node: name.to_owned(), state: "Up".to_owned() }, SETUP_TIMEOUT)
    }

    fn create_group(
        &mut self,
        name: &str,
        on: &str,
        preferred: &[String],
        values: &[(String, String)],
    ) -> Result<(), SimError> {
        let id = self.world()?.next_guid();
        // A new group is owned by the node that receives the request.
        self.submit_setup(
            Operation::CreateGroup { id, name: name.to_owned(), group_type: None },
            Some(on),
        )?;

        if !preferred.is_empty() {
            let nodes = preferred
                .iter()
                .map(|n| self.find_node(n).map(Into::into))
                .collect::<Result<_, _>>()?;
            self.submit_setup(Operation::SetPreferredOwners { group: id.into(), nodes }, None)?;
        }
        self.set_properties(Object::Group(id), values)
    }

    /// Creates a resource, which runs a real library if `type_name` has one and is simulated
    /// otherwise. `depends` is a dependency expression, and `possible` lists the possible owners;
    /// an empty list allows every node.
    fn create_resource(
        &mut self,
        name: &str,
        type_name: Option<&str>,
        group: &str,
        depends: &str,
        possible: &[String],
        values: &[(String, String)],
    ) -> Result<(), SimError> {
        let id = self.world()?.next_guid();
        let group = self.find_group(group)?;
        if let Some(type_name) = type_name
            && !self.simulate_built_in_type(type_name)?
        {
            if !self.world()?.has_host() {
                return Err(SimError::NoLibraryHost);
            }
            self.world()?.set_hosted(id, true);
        }

        if type_name.is_none() {
            self.register_missing_type(SIMULATED)?;
        }

        let name = name.to_owned();
        let group = group.into();
        let type_name = type_name.unwrap_or(SIMULATED).to_owned().into();
        self.submit_setup(
            Operation::CreateResource { id, group, name, type_name, separate_monitor: false },
            None,
        )?;

        if !depends.is_empty() {
            self.submit_setup(
                Operation::SetDependencies { dependent: id.into(), expression: depends.to_owned() },
                None,
            )?;
        }

        if !possible.is_empty() {
            let possible_ids: Vec<NodeId> =
                possible.iter().map(|n| self.find_node(n)).collect::<Result<_, _>>()?;
            let all: Vec<NodeId> = self.world()?.machines().keys().copied().collect();
            for node in all.into_iter().filter(|n| !possible_ids.contains(n)) {
                self.submit_setup(
                    Operation::RemovePossibleOwner { resource: id.into(), node: node.into() },
                    None,
                )?;
            }
        }

        self.set_properties(Object::Resource(id), values)
    }

    /// Creates a quorum device and waits until it is online.
    fn create_device(
        &mut self,
        name: &str,
        kind: Witness,
        interval: Option<Millis>,
    ) -> Result<wolfden_api::Guid, SimError> {
        let span = interval.unwrap_or(default_device_interval(kind, self.timing));
        let (type_name, timing) = match kind {
            Witness::Disk => (SIMULATED_DISK, ArbitrationTiming::disk(span.0)),
            Witness::Cloud => (CLOUD_WITNESS, ArbitrationTiming::share(span.0)),
            Witness::FileShare => (SIMULATED_SHARE, ArbitrationTiming::share(span.0)),
        };

        self.register_missing_type(type_name)?;

        let id = self.world()?.next_guid();
        let group = self.find_group(DEVICE_GROUP)?;
        self.world()?.add_device(id, kind, timing);
        let name = name.to_owned();
        let type_name = type_name.to_owned();
        let create = Operation::CreateResource {
            id,
            group: group.into(),
            name: name.clone(),
            type_name: type_name.into(),
            separate_monitor: false,
        };
        self.submit_setup(create, None)?;

        if let Some(delay) = interval.filter(|_| kind != Witness::Disk) {
            // The cluster allows for this delay when it limits an arbitration.
            let values =
                vec![("ArbitrationDelayMs".to_owned(), Some(Value::dword(delay.to_u32())))];
            self.submit_setup(
                Operation::SetPrivate { object: Object::Resource(id), values },
                None,
            )?;
        }

        self.submit_setup(
            Operation::OnlineResource { resource: id.into(), options: Default::default() },
            None,
        )?;
        let online = Condition::State { name, state: "Online".to_owned(), on: None };
        self.wait(&online, SETUP_TIMEOUT).map(|()| id)
    }

    /// Registers a built-in type as a simulated one, unless the cluster has it already. Returns
    /// whether this is a built-in type without a library.
    fn simulate_built_in_type(&mut self, type_name: &str) -> Result<bool, SimError> {
        let Some(built_in) = built_in_types::find(type_name) else { return Ok(false) };
        let world = self.world()?;
        let has_host = world.has_host();
        let Ok(state) = world.current_state() else { return Ok(false) };
        if let Ok(registered) = state.find_type(type_name) {
            return Ok(!has_host || registered.config.dll_name == SIMULATED_LIBRARY);
        }

        // If this version of Windows lacks the type, the cluster refuses the resource.
        if built_in.since <= state.config.windows {
            self.register_missing_type(built_in.name)?;
        }
        Ok(true)
    }

    /// A new cluster lacks the type of a cloud witness, and the copy of a real cluster lacks the
    /// simulator's own types.
    fn register_missing_type(&mut self, type_name: &str) -> Result<(), SimError> {
        if !self.world()?.current_state()?.types.contains_key(&wolfden_api::names::fold(type_name))
        {
            let register = Operation::CreateType {
                name: type_name.to_owned(),
                display_name: type_name.to_owned(),
                dll_name: SIMULATED_LIBRARY.to_owned(),
                looks_alive_ms: 5_000,
                is_alive_ms: 60_000,
            };
            self.submit_setup(register, None)?;
        }
        Ok(())
    }

    fn set_properties(
        &mut self,
        object: Object,
        values: &[(String, String)],
    ) -> Result<(), SimError> {
        if values.is_empty() {
            return Ok(());
        }
        let operation = assignments::set_common(object, &assignments::from_pairs(values))
            .map_err(|refusal| SimError::Setup(refusal.into()))?;
        self.submit_setup(operation, None)
    }

    /// Submits a setup command; a refusal is an error.
    fn submit_setup(&mut self, command: Operation, from: Option<&str>) -> Result<(), SimError> {
        let response = self.submit(command.into(), from)?;
        response.map(|_| ()).map_err(SimError::Setup)
    }

    // ---- requests ----

    /// Submits a command to a node and waits for the response.
    fn submit(
        &mut self,
        command: Command,
        from: Option<&str>,
    ) -> Result<Result<CommandOutput, RequestError>, SimError> {
        self.submit_tracked(command, from, None)
    }

    /// Like `submit`, but the invariants also track the registry value `value_name`, which the
    /// command writes.
    fn submit_tracked(
        &mut self,
        command: Command,
        from: Option<&str>,
        value_name: Option<String>,
    ) -> Result<Result<CommandOutput, RequestError>, SimError> {
        let node = match from {
            Some(name) => Some(self.find_node(name)?),
            None => self.world()?.responsive_node(),
        };
        let Some(node) = node else {
            return Ok(Err(RequestError::unknown(
                "No node is running to handle the request.".to_owned(),
            )));
        };
        if !self.world()?.machines().get(&node).is_some_and(Machine::is_responsive) {
            let node_label = from.unwrap_or("The node");
            return Ok(Err(RequestError::unknown(format!(
                "{node_label} is not running, so it cannot respond."
            ))));
        }

        let ticket = self.world()?.submit(node, command);
        if let Some(name) = value_name {
            self.invariants.on_write(ticket, name);
        }

        let limit = self.world()?.now() + RESPONSE_TIMEOUT;
        loop {
            self.observe()?;
            if let Some(index) = self.replies.iter().position(|(t, _)| *t == ticket) {
                return Ok(self.replies.swap_remove(index).1);
            }
            if self.world()?.now() > limit || !self.world()?.advance() {
                return Ok(Err(RequestError::unknown("The request timed out.")));
            }
        }
    }

    // ---- time ----

    fn run_until(&mut self, until: Time) -> Result<(), SimError> {
        let world = self.world.as_mut().ok_or(SimError::NotFormed)?;
        let invariants = &mut self.invariants;
        let violation = &mut self.violation;
        let mut timestamps = Vec::new();
        world.run_until(until, |world| {
            if violation.is_none() {
                *violation = invariants.check(world).err();
            }
            timestamps.resize(world.output().observations.len(), world.now());
        });

        self.drain_observations(&timestamps);
        self.observe()
    }

    /// Checks the invariants after a step and collects the observations.
    fn observe(&mut self) -> Result<(), SimError> {
        let Some(world) = &mut self.world else { return Ok(()) };
        if self.violation.is_none() {
            self.violation = self.invariants.check(world).err();
        }
        self.drain_observations(&[]);

        let Some(world) = &self.world else { return Ok(()) };
        if let Some(violation) = &self.violation {
            return Err(SimError::Violated(violation.clone()));
        }
        if let Some(failure) = self.transcript.setup_failure() {
            return Err(SimError::FailedInSetup(failure.clone()));
        }
        world.custom_witness_result().map_err(Clone::clone)?;
        if world.output().steps > MAX_STEPS {
            return Err(SimError::TooManySteps);
        }
        Ok(())
    }

    /// Moves notices to the log and replies to `replies`. `timestamps` gives each observation's
    /// time; the rest get the current time.
    fn drain_observations(&mut self, timestamps: &[Time]) {
        let Some(world) = &mut self.world else { return };
        // The invariants must see the observations before they are taken.
        if self.violation.is_none() {
            self.violation = self.invariants.check(world).err();
        }

        for (index, observation) in world.take_observations().into_iter().enumerate() {
            match observation {
                Observation::Notice { node, notice } => {
                    let name = world.machines().get(&node).map_or("", |m| m.name.as_str());
                    let at = timestamps.get(index).copied().unwrap_or(world.now());
                    self.transcript.record_notice(at, name, &notice);
                    if let Some(captured) = &mut self.captured_notices {
                        captured.push(CapturedNotice { at, node: name.to_owned(), notice });
                    }
                }
                Observation::Reply { ticket, result, .. } => {
                    self.replies.push((ticket, result));
                }
                Observation::Action(_) | Observation::Read { .. } => {}
            }
        }

        for (at, groups) in self.invariants.forced_sides.take_changes() {
            self.transcript.record_split_groups(at, &groups);
        }
    }

    /// Once settled with every node connected and quorate, checks the invariants of a settled
    /// cluster.
    fn check_settled_invariants(&mut self) -> Result<(), SimError> {
        let Some(world) = &self.world else { return Ok(()) };
        let is_healthy = world.is_fully_connected()
            && world.machines().values().all(|m| m.is_quorate(world.now()));
        if is_healthy {
            self.invariants.check_settled(world).map_err(SimError::Violated)?;
        }
        Ok(())
    }

    // ---- names ----

    /// The id of the node with this name.
    ///
    /// # Errors
    /// If there is no such node.
    pub fn find_node(&self, name: &str) -> Result<NodeId, SimError> {
        self.world.as_ref().ok_or(SimError::NotFormed)?.find_node(name)
    }

    fn newest_state(&self) -> Result<&ClusterState, SimError> {
        self.world.as_ref().ok_or(SimError::NotFormed)?.current_state()
    }

    pub(super) fn find_group(&self, name: &str) -> Result<Guid, SimError> {
        self.newest_state()?
            .find_group(name)
            .map(|g| g.id)
            .ok_or_else(|| SimError::NotFound { noun: "group", name: name.to_owned() })
    }
}

/// The next time after `now` at which the clock shows these minutes since midnight.
fn next_time_of_day(now: Time, minutes: u32) -> Time {
    let today = now.0 - now.0 % DAY_MS + u64::from(minutes) * 60_000;
    Time(if today > now.0 { today } else { today + DAY_MS })
}
