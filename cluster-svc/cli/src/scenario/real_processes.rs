//! A scenario runner backed by a lab of real processes.
//!
//! The lab starts as with `cluster up`, in a temporary directory. The script acts through the lab's
//! address, as a user would: kill is SIGKILL, freeze is SIGSTOP, and the lab cuts links and storage
//! paths. Resources use the `stand-in` library, which delays, fails and hangs on demand. Time is
//! real: waits take their full duration, and expectations may be met slightly late because updates
//! take time to propagate.
//!
//! | file | what it does |
//! |---|---|
//! | `mod` | the [`Runner`]: each step, and teardown |
//! | `lab_client` | requests to the lab and to its nodes |
//! | `cluster_status` | a snapshot of the nodes, and whether they have settled |
//! | `conditions` | checks and waits for conditions |
//! | `setup` | groups, resources, devices |
//! | `actions` | commands and faults |
//! | `file_client` | judges what the client of the `setup` file sees |
//! | `observations` | what really ran, from the lab's history |
//! | `notice_listener` | records the nodes' notices |
//! | `second_lab` | whether the data is on the role's disk |
//! | `single_host_invariant` | no resource on two nodes |
//! | `unsupported_steps` | what only the simulator can run |

mod actions;
mod cluster_status;
mod conditions;
mod file_client;
mod lab_client;
mod notice_listener;
mod observations;
mod second_lab;
mod setup;
mod single_host_invariant;
pub(super) mod unsupported_steps;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use wolfden_api::{Millis, RequestError, Time, Witness};
use wolfden_config::AcceptedFinding;
use wolfden_engine::NetworkLayout;
use wolfden_engine::state::properties::{Profile, Timing};
use wolfden_lab::{LabFile, LabOptions, MovedData, Overrides, RunningLab};
use wolfden_node::clock::Clock;
use wolfden_os::lab_clock::LabClock;
use wolfden_os::private_files;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_project::client::describe_unchecked;
use wolfden_project::cluster_file::ClusterFile;
use wolfden_project::data_location;
use wolfden_project::gaps::{self, CutPrograms, Unchecked};
use wolfden_project::shared_computer;
use wolfden_sim::fault::Fault;
use wolfden_sim::scenario::log_entry::Entry;
use wolfden_sim::scenario::script::{
    self, AdminRequest, Condition, Moment, Script, Setup, WriteOutcome,
};
use wolfden_sim::scenario::{Failure, Report, RunHistory, Runner, Verdict, run_script};
use wolfden_view::wait::Wait;

use self::file_client::FileClient;
use self::lab_client::LabClient;
use self::notice_listener::NoticeListener;
use self::second_lab::SecondLab;
use self::single_host_invariant::SingleHostCheck;
use crate::error::PathContext;

const DIRECTORY_PREFIX: &str = "wolfden-scenario-";
/// How much later than in the simulator an expectation may be met.
const TOLERANCE: Duration = Duration::from_secs(3);
/// Time limit for the cluster to settle after the preparations.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(90);
/// Interval of polling for a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum delay until a node's event arrives here.
const EVENT_DELAY: Duration = Duration::from_millis(300);

/// Options of a run with real processes.
#[derive(Clone, Debug)]
pub(crate) struct RealOptions {
    /// The parent of the lab's directory.
    pub(crate) folder: PathBuf,
    /// Path of the `stand-in` library.
    pub(crate) library: PathBuf,
    /// Keep the lab's directory, with the logs of the nodes.
    pub(crate) keep: bool,
    /// Added to the time limit of every `until`.
    pub(crate) slack: Duration,
    /// Takes the place of the libraries in a `setup` file, for `user_types` or else for all of its
    /// custom types.
    pub(crate) user_library: Option<PathBuf>,
    pub(crate) user_types: Vec<String>,
}

/// The result of a run with real processes.
pub(crate) struct RealReport {
    pub(crate) report: Report,
    /// The directory, when it was kept.
    pub(crate) kept_dir: Option<PathBuf>,
    /// A signal interrupted the run.
    pub(crate) is_interrupted: bool,
}

/// Runs a script with real processes. All of them have exited when this returns.
///
/// # Errors
/// The run cannot be set up.
pub(crate) fn run_real(script: &Script, options: &RealOptions) -> Result<RealReport> {
    let mut runner = RealRunner::new(options)?;
    runner.cluster.listener.with_transcript(|transcript| transcript.watch_setup(script));
    runner.has_programs = script.typed_resources().any(|(_, name)| wolfden_lab::runs_program(name));
    let mut failures = run_script(script, &mut runner);
    runner.close();

    let fail_at_end =
        |text: String| Failure::at(script.steps.last().map_or(1, |step| step.line), text);
    let mut of_data = None;
    if let Some(client) = runner.file_client.as_ref().filter(|_| failures.is_empty()) {
        match (client.finish(), &runner.moved_data) {
            (Err(error), _) => failures.push(fail_at_end(error.to_string())),
            (Ok(()), Some(MovedData::WithDisks(disks)))
                if second_lab::has_users_disk(&runner.directory, disks) =>
            {
                failures.extend(client.data_not_on_disk.clone().map(fail_at_end));
                let text =
                    "whether all data is on the role's disk, which is outside the lab's folder";
                of_data = Some(Unchecked::Note(text.to_owned()));
            }
            (Ok(()), Some(MovedData::WithDisks(_))) => {
                let set_up = || SecondLab::start(script, options, &client.command.resource);
                match data_location::judge_disks(&client.command, &runner.accepted, set_up) {
                    Ok(unchecked) => of_data = unchecked,
                    Err(finding) => failures.push(fail_at_end(format!("at the end: {finding}"))),
                }
            }
            (Ok(()), Some(MovedData::WithSharedFiles(reason))) => {
                of_data = Some(data_location::judge_shared_files(reason, &runner.accepted));
            }
            (Ok(()), None) => {}
        }
    }

    // This hears of a signal that has ended the second lab.
    runner.runtime.block_on(async { tokio::time::sleep(Duration::from_millis(1)).await });

    let mut report = Report::from_runner(failures, &runner);
    if !runner.is_separate {
        let named =
            shared_computer::data_named_after_host(wolfden_lab::disks_of(&runner.directory));
        report.notes.extend(named.map(|text| format!("warning: {text}")));
    }
    if report.verdict == Verdict::Passed {
        match &runner.file_client {
            Some(client) => report.notes.extend(client.notes(runner.is_separate)),
            None => report.notes.extend(script.has_file().then(|| describe_unchecked(None, false))),
        }
        let problems = runner.network_problems.iter();
        let problems = problems.map(|text| gaps::judge_network(text, &runner.accepted));
        let cuts = runner.cut.iter().map(|cut| cut.judge(&runner.accepted));
        for unchecked in problems.chain(cuts).chain(of_data) {
            match unchecked {
                Unchecked::Note(text) => report.notes.push(format!("Not checked: {text}.")),
                Unchecked::Gap(text) => report.add_gap(text),
            }
        }
    }
    let kept_dir = options.keep.then(|| runner.directory.clone());
    Ok(RealReport { report, kept_dir, is_interrupted: *runner.interrupt.borrow() })
}

/// Runs the steps of a scenario in a lab, blocking on its own runtime.
struct RealRunner {
    runtime: Runtime,
    interrupt: watch::Receiver<bool>,
    directory: PathBuf,
    options: RealOptions,
    /// The client of the `setup` file.
    file_client: Option<FileClient>,
    /// What the `setup` file accepts.
    accepted: Vec<AcceptedFinding>,
    /// The script has a resource that runs a program.
    has_programs: bool,
    /// A cut that should have separated programs. It is known at the end of the script.
    cut: Option<CutPrograms>,
    /// Those of the lab at the end of the script.
    network_problems: Vec<String>,
    /// It is known at the end of the script.
    moved_data: Option<MovedData>,
    is_separate: bool,
    /// False if the caller makes its own requests.
    runs_client: bool,
    /// Removes `directory`; `None` if that is to be kept.
    _scratch: Option<ScratchDir>,
    clock: Clock,
    /// The lab time of `begin`.
    began_at: Option<Duration>,
    timing: Timing,
    cluster: ScenarioCluster,
    /// The history of the lab, fetched when it is closed.
    history: Option<RunHistory>,
    /// The transcript, copied when the lab is closed.
    entries: Vec<Entry>,
    /// The arbitration invariants that the script expects to be violated (`expect broken`). `None`
    /// if the script has no custom witness.
    expected_violations: Option<Vec<String>>,
}

/// The scenario's cluster: its nodes and objects, and the writes applied so far.
struct ScenarioCluster {
    /// `None` until the script sets up its nodes, and after the run.
    lab: Option<RunningLab>,
    client: LabClient,
    listener: NoticeListener,
    host_check: Arc<Mutex<SingleHostCheck>>,
    clock: Clock,
    /// `None` until the lab starts.
    lab_clock: Option<LabClock>,
    nodes: Vec<String>,
    /// The folder of each resource.
    resources: BTreeMap<String, PathBuf>,
    devices: BTreeMap<String, Witness>,
    writes: u32,
    /// Names of the registry values whose writes were acknowledged.
    acknowledged: Vec<String>,
    last_write: Option<WriteOutcome>,
    /// Quorum was forced, so acknowledged writes may legitimately be lost.
    is_forced: bool,
    /// What `--wait` waits for, if the last action was a fault.
    fault_wait: Option<Wait>,
    /// Why the last action has failed, if it was a command with `--wait`.
    command_failure: Option<String>,
}

impl RealRunner {
    /// Creates the lab's directory and installs the handlers for SIGINT and SIGTERM. The lab itself
    /// starts later, when the script sets up its nodes.
    fn new(options: &RealOptions) -> Result<RealRunner> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.context("cannot create an event loop")?;

        let (interrupt_sender, interrupt) = watch::channel(false);
        let install_handler = |kind| {
            let _guard = runtime.enter();
            signal(kind).context("cannot install signal handlers")
        };
        let mut sigint = install_handler(SignalKind::interrupt())?;
        let mut sigterm = install_handler(SignalKind::terminate())?;
        runtime.spawn(async move {
            tokio::select! {
                _ = sigint.recv() => {}
                _ = sigterm.recv() => {}
            }
            interrupt_sender.send_replace(true);
        });

        let (directory, scratch) = if options.keep {
            let dir = private_files::temp_dir_in(&options.folder, DIRECTORY_PREFIX)
                .with_path(&options.folder)?;
            (dir.keep(), None)
        } else {
            let scratch =
                ScratchDir::new_in(&options.folder, DIRECTORY_PREFIX).with_path(&options.folder)?;
            (scratch.path().to_owned(), Some(scratch))
        };

        let clock = Clock::start();
        let cluster = ScenarioCluster {
            lab: None,
            client: LabClient::default(),
            listener: NoticeListener::default(),
            host_check: Arc::default(),
            clock,
            lab_clock: None,
            nodes: Vec::new(),
            resources: BTreeMap::new(),
            devices: BTreeMap::new(),
            writes: 0,
            acknowledged: Vec::new(),
            last_write: None,
            is_forced: false,
            fault_wait: None,
            command_failure: None,
        };

        Ok(RealRunner {
            runtime,
            interrupt,
            directory,
            options: options.clone(),
            file_client: None,
            accepted: Vec::new(),
            has_programs: false,
            cut: None,
            network_problems: Vec::new(),
            moved_data: None,
            is_separate: false,
            runs_client: true,
            _scratch: scratch,
            clock,
            began_at: None,
            timing: Timing::default(),
            cluster,
            history: None,
            entries: Vec::new(),
            expected_violations: None,
        })
    }

    /// Runs an async step to completion unless a signal interrupts it, then checks the single-host
    /// invariant.
    fn run_step<T>(
        &mut self,
        step: impl AsyncFnOnce(&mut ScenarioCluster) -> Result<T>,
    ) -> Result<T> {
        let mut interrupt = self.interrupt.clone();
        let cluster = &mut self.cluster;
        let result = self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = interrupt.wait_for(|is_set| *is_set) => {
                    Err(anyhow!("the run was aborted by a signal"))
                }
                result = step(cluster) => result,
            }
        })?;

        match self.cluster.host_check.lock().ok().and_then(|check| check.violation.clone()) {
            Some(violation) => Err(anyhow!("the invariant one_host was violated: {violation}")),
            None => Ok(result),
        }
    }

    /// Stops the lab.
    fn close(&mut self) {
        self.entries = self.cluster.listener.entries();
        if let Some(lab) = self.cluster.lab.take() {
            let began = self.cluster.listener.with_transcript(|transcript| transcript.started_at());
            if let Some(began) = began
                && let Ok(client) = self.cluster.client.lab()
            {
                let history = self.runtime.block_on(async { client.history().await });
                self.history = history.ok().map(|history| RunHistory { began: began.0, history });
            }
            self.runtime.block_on(async {
                let is_interrupted = *self.interrupt.borrow();
                if is_interrupted { lab.abandon().await } else { lab.stop().await }
            });
        }
    }

    /// Starts the lab of a `nodes` line.
    fn start_nodes(&mut self, count: u32, layout: &NetworkLayout, profile: Profile) -> Result<()> {
        let members = |network| {
            let numbers =
                (1..=count).filter(|node| layout.networks_of(*node).any(|own| own == network));
            numbers.map(|number| format!("n{number}")).collect()
        };
        let subnets: Vec<Vec<String>> = layout.subnet_networks().map(members).collect();

        self.timing = profile.effective_timing();
        let options = LabOptions {
            nodes: Some(count),
            networks: u32::try_from(layout.networks().count() - subnets.len()).ok(),
            subnets,
            profile,
            ..LabOptions::default()
        };
        self.start_lab(options)
    }

    /// Starts the lab of a `setup` line.
    fn start_file(&mut self, path: &Path) -> Result<()> {
        let mut file = ClusterFile::read(path, None)?;
        if let Some(library) = &self.options.user_library {
            let mut types = self.options.user_types.clone();
            if types.is_empty() {
                types.extend(file.document.resource_types.iter().map(|item| item.name.clone()));
                types.retain(|name| wolfden_api::built_in_types::find(name).is_none());
            }
            for type_name in types {
                file.replace_library(&type_name, library);
            }
        }

        let file = LabFile::new(file, Overrides::default())?;
        self.file_client =
            file.document.client.clone().filter(|_| self.runs_client).map(FileClient::new);
        self.has_programs |= !file.document.lab.services.is_empty();
        self.accepted.clone_from(&file.document.accepted_findings);
        self.timing = file.document.cluster.timing.unwrap_or(Timing::Real);
        self.start_lab(LabOptions { file: Some(file), ..LabOptions::default() })?;
        let lab = self.cluster.running_lab()?;
        self.is_separate = lab.is_separate();
        if self.runs_client {
            let _context = self.runtime.enter();
            lab.start_client();
        }
        Ok(())
    }

    /// Runs a step that needs the client of the `setup` file, if there is one.
    fn with_client(
        &mut self,
        step: impl AsyncFnOnce(&mut FileClient, &ScenarioCluster) -> Result<()>,
    ) -> Result<()> {
        let Some(mut client) = self.file_client.take() else { return Ok(()) };
        let result = self.run_step(async |cluster| step(&mut client, cluster).await);
        self.file_client = Some(client);
        result
    }

    fn check_client(&mut self) -> Result<()> {
        self.with_client(async |client, cluster| client.check(cluster).await)
    }

    fn start_lab(&mut self, options: LabOptions) -> Result<()> {
        let options = LabOptions {
            dir: Some(self.directory.clone()),
            port: 0,
            recover_after: None,
            announce: false,
            ..options
        };
        let lab = self.runtime.block_on(RunningLab::new(options))?;
        // Stored before it starts, so that it is stopped whatever happens next.
        let lab = self.cluster.lab.insert(lab);
        self.cluster.lab_clock =
            Some(LabClock::open(lab.clock_path()).with_path(lab.clock_path())?);

        let mut interrupt = self.interrupt.clone();
        self.runtime.block_on(async {
            tokio::select! {
                _ = interrupt.wait_for(|is_set| *is_set) => {
                    Err(anyhow!("the run was aborted by a signal"))
                }
                started = lab.start() => started.map(drop).map_err(Into::into),
            }
        })?;

        self.cluster.nodes = lab.node_names();
        self.cluster.client = LabClient::new(lab)?;
        let library = self.options.library.clone();
        let directory = self.directory.clone();
        self.run_step(async |cluster| {
            cluster.start_observers();
            cluster.register_stand_in(&library, &directory).await
        })
    }
}

impl Drop for RealRunner {
    /// Cleans up after an error or a panic.
    fn drop(&mut self) {
        if self.cluster.lab.is_some() {
            self.close();
        }
    }
}

impl Runner for RealRunner {
    type Error = anyhow::Error;

    fn setup(&mut self, setup: &Setup) -> Result<()> {
        let directory = self.directory.clone();
        match setup {
            Setup::Nodes { count, networks, profile, .. } => {
                self.start_nodes(*count, networks, *profile)
            }
            Setup::File { path, .. } => self.start_file(Path::new(path)),
            Setup::Site { name, nodes } => {
                self.run_step(async |cluster| cluster.place_at_site(name, nodes, false).await)
            }
            Setup::CustomWitness(witness) => {
                self.expected_violations = Some(Vec::new());
                self.run_step(async |cluster| {
                    cluster.create_custom_witness(&directory, witness).await
                })
            }
            Setup::DeviceSite { site, .. } => {
                self.run_step(async |cluster| cluster.place_at_site(site, &[], true).await)
            }
            Setup::Group { name, on, preferred, values } => self
                .run_step(async |cluster| cluster.create_group(name, on, preferred, values).await),
            Setup::Resource { name, type_name, group, depends, possible, values } => {
                self.run_step(async |cluster| {
                    match type_name {
                        Some(type_name) => cluster.create_built_in(name, group, type_name).await?,
                        None => cluster.create_stand_in(&directory, name, group).await?,
                    }
                    cluster.configure_resource(name, depends, possible, values).await
                })
            }
            Setup::Device { name, kind, interval } => {
                let span = interval.unwrap_or(script::default_device_interval(*kind, self.timing));
                self.run_step(async |cluster| cluster.create_device(name, *kind, span).await)
            }
        }
    }

    fn begin(&mut self) -> Result<()> {
        self.run_step(async |cluster| cluster.wait(&Condition::Settled, SETTLE_TIMEOUT).await)?;
        let now = self.clock.now();
        self.cluster.listener.with_transcript(|transcript| transcript.begin(now));
        self.began_at = Some(self.cluster.lab_time());
        self.check_client()
    }

    fn advance(&mut self, to: Moment) -> Result<()> {
        let now = self.cluster.lab_time();
        let until = match to {
            Moment::At(span) => self.began_at.unwrap_or(now) + Duration::from_millis(span.0),
            Moment::After(span) => now + Duration::from_millis(span.0),
            Moment::Clock(_) => bail!("real processes use this computer's clock"),
        };

        // Real actions take time, so a target time that has just passed is not an error in the
        // script.
        self.run_step(async |cluster| {
            while cluster.lab_time() < until {
                tokio::time::sleep(until.saturating_sub(cluster.lab_time())).await;
            }
            Ok(())
        })?;
        self.check_client()
    }

    fn execute(
        &mut self,
        operation: &AdminRequest,
        text: &str,
    ) -> Result<Result<(), RequestError>> {
        self.cluster.record_action(text);
        let response =
            self.run_step(async |cluster| cluster.send_admin_request(operation).await)?;
        if let Err(error) = &response {
            let now = self.clock.now();
            self.cluster.listener.with_transcript(|transcript| transcript.record_error(now, error));
        }
        Ok(response)
    }

    fn inject_fault(&mut self, fault: &Fault, text: &str) -> Result<()> {
        self.cluster.record_action(text);
        self.run_step(async |cluster| {
            let before = cluster.running_lab()?.version().await;
            cluster.inject_fault(fault).await?;
            let members = cluster.running_lab()?.node_names();
            cluster.fault_wait = Some(fault.wait(members, cluster.lab_now()).after(before));
            Ok(())
        })
    }

    fn write(&mut self, node: &str, text: &str) -> Result<()> {
        self.cluster.record_action(text);
        self.run_step(async |cluster| cluster.write(node).await)
    }

    fn wait(&mut self, condition: &Condition, within: Millis) -> Result<()> {
        let timeout = Duration::from_millis(within.0) + self.options.slack;
        self.run_step(async |cluster| cluster.wait(condition, timeout).await)?;
        if *condition == Condition::Finished {
            self.run_step(async |cluster| cluster.report_verdict().await)?;
        }
        self.check_client()
    }

    fn check(&mut self, condition: &Condition) -> Result<()> {
        if let Condition::Broken { invariant } = condition
            && let Some(expected) = &mut self.expected_violations
        {
            expected.push(invariant.clone());
        }
        self.run_step(async |cluster| cluster.expect_holds(condition, TOLERANCE).await)
    }

    fn check_not(&mut self, condition: &Condition) -> Result<()> {
        self.run_step(async |cluster| cluster.expect_not_holds(condition, TOLERANCE).await)
    }

    fn end(&mut self) -> Result<()> {
        if let Some(expected) = self.expected_violations.take() {
            let broken = self.run_step(async |cluster| cluster.broken_invariants().await)?;
            if let Some(invariant) = broken.iter().find(|invariant| !expected.contains(invariant)) {
                bail!("the witness violated the invariant {invariant}");
            }
        }
        self.with_client(async |client, cluster| client.check_at_end(cluster).await)?;

        self.run_step(async |cluster| {
            cluster.check_acknowledged_writes().await?;
            cluster.check_single_hosts().await
        })?;

        if self.has_programs {
            let resource = self.file_client.as_ref().map(|client| client.command.resource.clone());
            self.cut = self
                .run_step(async |cluster| cluster.find_cut_programs(resource.as_deref()).await)?;
            let lab = self.run_step(async |cluster| Ok(cluster.client.lab()?.lab().await?))?;
            self.network_problems = lab.network_problems;
        }
        if let Some(client) = self.file_client.as_ref().filter(|client| !client.command.probe) {
            let (group, resource) = (client.group.clone(), client.command.resource.clone());
            self.moved_data = self.run_step(async |cluster| {
                Ok(wolfden_lab::moved_data(cluster.client.lab()?, &group, &resource, 0).await?)
            })?;
        }
        Ok(())
    }

    fn run_history(&self) -> Option<RunHistory> {
        self.history.clone()
    }

    fn entries(&self) -> &[Entry] {
        &self.entries
    }
}

impl ScenarioCluster {
    fn running_lab(&self) -> Result<&RunningLab> {
        self.lab.as_ref().context("the lab has not been started")
    }

    /// The time on the lab's clock. A script's waits use it, so that a stall of the computer does
    /// not shorten them.
    fn lab_time(&self) -> Duration {
        Duration::from_millis(self.lab_now().0)
    }

    fn lab_now(&self) -> Time {
        Time(self.lab_clock.as_ref().map_or(0, LabClock::now_ms))
    }

    /// Records a response to the script's last action in the transcript.
    fn record_response(&self, text: &str) {
        let now = self.clock.now();
        self.listener.with_transcript(|transcript| transcript.record_response(now, text));
    }

    /// Records an action of the script in the transcript.
    fn record_action(&self, text: &str) {
        let now = self.clock.now();
        self.listener.with_transcript(|transcript| transcript.record_action(now, text));
    }

    /// Starts the notice listeners and the single-host check.
    fn start_observers(&self) {
        for node in &self.nodes {
            self.listener.listen(self.client.clone(), node.clone());
        }
        tokio::spawn(single_host_invariant::run(
            Arc::clone(&self.host_check),
            self.listener.clone(),
            self.clock,
        ));
    }
}

/// The folder of the stand-in resource with this number.
fn resource_folder(directory: &Path, number: usize) -> PathBuf {
    directory.join("stage").join(number.to_string())
}
