//! Scenarios whose resources run a library's code: tests for types in any language, written as
//! lines of text.
//!
//! ```text
//! nodes 3
//! group Lights on n1 preferred n1 n2
//! resource Lamp of "My Type" in Lights
//! set private Path {dir}/lamp of Lamp
//! online Lamp
//! begin
//! fault Lamp Online fail 5 once
//! kill n1
//! until Lamp is Online on n2
//! ```
//!
//! The language is that of `cluster scenario run` (`cluster scenario forms` lists its lines). In a
//! private property of such a resource and in `expect file`, `{dir}` is an empty folder that is
//! removed at the end. Resources `of "Physical Disk"` and `of "IP Address"` need no library;
//! `{disk:NAME}` is the path of one, and `{address:NAME}` the address.
//!
//! A scenario can instead begin with `setup FILE`. The roles of that configuration file then run
//! their libraries. If the file has a client, it writes whenever time has passed and its resource is
//! online. The scenario fails if an acknowledged write is ever missing, or if a write succeeds after
//! the resource has gone offline.
//!
//! A resource that fails before `begin` fails the scenario at once, unless a line has injected that
//! failure.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use resapi::Value;
use resmon::virtual_monitor::{DEFAULT_REAL_TIME_LIMIT, REAL_TIME_LIMIT_NAME};
use wolfden_api::{Millis, NodeId, Refusal, RequestError};
use wolfden_project::cluster_file::ClusterFile;
use wolfden_sim::fault::{self, Behaviour};
use wolfden_sim::scenario::log_entry::Entry;
use wolfden_sim::scenario::script::{
    AdminCommand, AdminRequest, ClusterLoader, Condition, LoadedCluster, Moment, Script, Setup,
};
use wolfden_sim::scenario::{self, RunHistory, Runner, SimError, SimRunner};
use wolfden_view::admin_command::assignments;
use wolfden_view::admin_command::verbs::{Assign, ObjectChange};

pub use wolfden_sim::scenario::{Failure, Report, Verdict};

use crate::error::StepError;
pub use crate::library::{Library, LoadError};
use crate::project::DiskEvidence;
use crate::providers::{ADDRESS_TYPE, DISK_TYPE};
use crate::second_cluster::SecondCluster;
use crate::{Cluster, Fault, storm};

const DIR_PLACEHOLDER: &str = "{dir}";
/// Enough for every node to open a new resource.
const OPEN_TIME: Millis = Millis(100);

/// How a scenario is run.
#[derive(Clone, Debug)]
pub struct Options {
    /// See [`Cluster::real_time_limit`].
    pub real_time_limit: Duration,
    /// See [`Cluster::allow_call`].
    pub allowed_calls: Vec<String>,
    /// The seed of a [storm](Cluster::storm) to run after the last line.
    pub storm_seed: Option<u64>,
    /// The scenario's file. The path in a `setup` line starts at its folder.
    pub file: PathBuf,
    /// Whether the report has a history, which takes time.
    pub records_history: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            real_time_limit: DEFAULT_REAL_TIME_LIMIT,
            allowed_calls: Vec::new(),
            storm_seed: None,
            file: PathBuf::new(),
            records_history: false,
        }
    }
}

/// Reads the `setup` files of the scenario at this path.
#[doc(hidden)]
#[must_use]
pub fn cluster_loader(scenario: &Path) -> ClusterLoader {
    let folder = scenario.parent().unwrap_or(Path::new("")).to_owned();
    Arc::new(move |name: &str| {
        let path = folder.join(name);
        let built = ClusterFile::read(&path, None).and_then(|file| file.build());
        let cluster = built.map_err(|error| error.to_string())?;
        let conditions = cluster.conditions();
        Ok(LoadedCluster { path: path.display().to_string(), state: cluster.state, conditions })
    })
}

/// Runs the text of a scenario file with these types, and compares the log if the file has one.
/// `real_time_limit` is that of [`Cluster::real_time_limit`].
#[must_use]
pub fn run(text: &str, libraries: &[Library], real_time_limit: Duration) -> Report {
    run_with(text, libraries, &Options { real_time_limit, ..Options::default() })
}

/// Runs a scenario with additional options. The log of a storm is not compared.
#[must_use]
pub fn run_with(text: &str, libraries: &[Library], options: &Options) -> Report {
    run_again(text, libraries, options, &DiskEvidence::new())
}

/// Runs a scenario whose earlier runs may have shown already where its data is.
pub(crate) fn run_again(
    text: &str,
    libraries: &[Library],
    options: &Options,
    evidence: &DiskEvidence,
) -> Report {
    let new_cluster = || {
        let cluster = Cluster::unformed().real_time_limit(options.real_time_limit);
        cluster.host.borrow_mut().libraries = libraries.to_vec();
        cluster.host.borrow_mut().allowed_calls.clone_from(&options.allowed_calls);
        cluster
    };
    let mut cluster = new_cluster();
    let mut parsed = Script::default();
    if options.records_history {
        cluster.runner.record_history();
    }

    let mut report = scenario::run_with(
        text,
        &scenario::Loaders {
            witness: Some(crate::arbitration::loader(libraries.to_vec())),
            cluster: Some(cluster_loader(&options.file)),
        },
        |script| {
            cluster.runner.transcript_mut().watch_setup(script);
            parsed.clone_from(script);
            LibraryRunner::new(&mut cluster)
        },
    );

    let (script_text, _) = scenario::golden::split(text);
    let last_line = script_text.lines().count().max(1);
    // Only a `by hand` scenario has a sequence diagram. It has no cluster to run a storm on.
    if let Some(seed) = options.storm_seed
        && report.verdict == Verdict::Passed
        && report.sequence.is_none()
    {
        let error = storm::run(&mut cluster, seed, &mut |_| {}).err();
        let failures =
            error.map(|error| Failure::at(last_line, error.to_string())).into_iter().collect();
        let storm = Report::from_runner(failures, &LibraryRunner::new(&mut cluster));
        report = Report { simulated_programs: report.simulated_programs, ..storm };
    }

    let mut end = cluster.shut_down();
    if report.verdict == Verdict::Passed {
        end = end.and_then(|()| cluster.finish_client());
    }
    if report.verdict == Verdict::Passed {
        let set_up = || SecondCluster::start(new_cluster(), &parsed);
        end = end.and_then(|()| Ok(cluster.judge_moved_data(evidence, set_up)?));
    }
    if let Err(error) = end {
        report.failures.push(Failure::at(last_line, format!("at the end: {error}")));
        report.verdict = Verdict::Failed;
    }
    cluster.qualify(&mut report);
    if report.verdict == Verdict::Failed {
        // A call that was left behind may be reported as a deadlock.
        let exceeded = report.log.iter().find(|line| line.contains(REAL_TIME_LIMIT_NAME));
        report.notes.extend(exceeded.map(|line| line.trim().to_owned()));
    }
    report
}

/// The simulator's runner, plus the steps that concern a library.
pub(crate) struct LibraryRunner<'a> {
    cluster: &'a mut Cluster,
}

impl<'a> LibraryRunner<'a> {
    pub(crate) fn new(cluster: &'a mut Cluster) -> LibraryRunner<'a> {
        LibraryRunner { cluster }
    }

    /// Runs a step in the simulator, and adds what the libraries logged meanwhile. A crash or a
    /// forbidden call is reported in preference to the step's own error, which it has probably
    /// caused.
    fn simulate<R>(
        &mut self,
        step: impl FnOnce(&mut SimRunner) -> Result<R, SimError>,
    ) -> Result<R, StepError> {
        let result = step(&mut self.cluster.runner);
        self.cluster.flush_log_lines();
        self.cluster.host.borrow_mut().check()?;

        if let Err(SimError::FailedInSetup(mut failure)) = result {
            // The output is complete only when the monitors and their programs are gone.
            self.cluster.shut_down()?;
            failure.output = self.cluster.host.borrow_mut().output.finish();
            return Err(SimError::FailedInSetup(failure).into());
        }
        Ok(result?)
    }

    /// Replaces the placeholders in a path, or in the value of a private property.
    fn expand(&self, text: &str) -> Result<String, StepError> {
        let host = self.cluster.host.borrow();
        let mut text = text.replace(DIR_PLACEHOLDER, &host.subdir("files").display().to_string());
        for resource in self.cluster.cluster_state().resources.values() {
            let id = resource.id;
            let name = &resource.config.name;
            if host.disks.contains(id) {
                text = text.replace(
                    &format!("{{disk:{name}}}"),
                    &host.disks.path(id).display().to_string(),
                );
            } else if let Some(address) = self.cluster.address_of(id) {
                text = text.replace(&format!("{{address:{name}}}"), &address);
            }
        }

        for (noun, type_name) in [("disk", DISK_TYPE), ("address", ADDRESS_TYPE)] {
            if let Some(start) = text.find(&format!("{{{noun}:")) {
                let placeholder =
                    text[start..].split_inclusive('}').next().unwrap_or_default().to_owned();
                return Err(StepError::NoProvider { placeholder, noun, type_name });
            }
        }
        Ok(text)
    }

    fn check_file(&self, path: &str, should_exist: bool) -> Result<(), StepError> {
        let path = self.expand(path)?;
        // A misspelt placeholder would make `expect no file` hold for ever.
        if !std::path::Path::new(&path).is_absolute() {
            return Err(StepError::RelativePath);
        }
        match (std::fs::symlink_metadata(&path).is_ok(), should_exist) {
            (true, false) => Err(StepError::FileExists { path }),
            (false, true) => Err(StepError::FileMissing { path }),
            (true, true) | (false, false) => Ok(()),
        }
    }

    /// The nodes that a fault names; all of them if it names none.
    fn affected_nodes(&self, names: &[String]) -> Result<Vec<NodeId>, SimError> {
        if names.is_empty() {
            return Ok(self.cluster.all_nodes());
        }
        names.iter().map(|name| self.cluster.runner.find_node(name)).collect()
    }

    /// Sets private properties through the library, as a client would. The inner error is its
    /// refusal.
    fn set_private(
        &mut self,
        resource: &str,
        values: &[(String, String)],
    ) -> Result<Result<(), RequestError>, StepError> {
        for (name, text) in values {
            // A scenario does not state the type of a property, so a numeric value is tried as a
            // number first.
            if let Ok(number) = text.parse()
                && self.cluster.set_private(resource, name, Value::Dword(number))?.is_ok()
            {
                continue;
            }

            let value = Value::Sz(self.expand(text)?);
            if let Err(code) = self.cluster.set_private(resource, name, value)? {
                let refusal = Refusal::new(
                    code,
                    format!("The library of '{resource}' does not accept this {name}."),
                );
                return Ok(Err(RequestError::Refused(refusal)));
            }
        }
        Ok(Ok(()))
    }
}

impl Runner for LibraryRunner<'_> {
    type Error = StepError;

    fn setup(&mut self, step: &Setup) -> Result<(), StepError> {
        if let Setup::File { path, seed, cluster } = step {
            let result = self.cluster.set_up_file(path, *seed, cluster);
            self.simulate(|_| Ok(()))?;
            return result;
        }
        if let Setup::Resource { name, type_name: Some(type_name), .. } = step
            && self.cluster.host.borrow().library(type_name).is_none()
        {
            if !self.cluster.ensure_provider_type(type_name)? {
                return match wolfden_api::built_in_types::find(type_name) {
                    Some(_) => self.simulate(|runner| runner.setup(step)),
                    None => Err(StepError::NoLibrary { type_name: type_name.clone() }),
                };
            }
            self.simulate(|runner| runner.setup(step))?;
            self.cluster.configure_provider(name, type_name)?;
            // The simulator takes the resource over once a node has opened it.
            return self.advance(Moment::After(OPEN_TIME));
        }

        self.simulate(|runner| runner.setup(step))?;
        if matches!(step, Setup::Nodes { .. }) {
            self.cluster.attach_host();
            let libraries = self.cluster.host.borrow().libraries.clone();
            for library in &libraries {
                self.cluster.create_type(library.type_name(), &library.spec.dll_name)?;
            }
        }
        Ok(())
    }

    fn begin(&mut self) -> Result<(), StepError> {
        self.simulate(Runner::begin)?;
        self.cluster.check_client()
    }

    fn advance(&mut self, to: Moment) -> Result<(), StepError> {
        self.simulate(|runner| runner.advance(to))?;
        self.cluster.check_client()
    }

    fn execute(
        &mut self,
        operation: &AdminRequest,
        text: &str,
    ) -> Result<Result<(), RequestError>, StepError> {
        if let Some(AdminCommand::Object(
            _,
            ObjectChange::Params(Assign { name: resource, values }),
        )) = operation.single_command()
            && self.cluster.hosted_id(resource).is_some()
        {
            self.cluster.log_action(text);
            return self.set_private(resource, &assignments::to_pairs(values));
        }
        self.simulate(|runner| runner.execute(operation, text))
    }

    fn inject_fault(&mut self, fault: &fault::Fault, text: &str) -> Result<(), StepError> {
        if let fault::Fault::EntryPoint { resource, entry, fault, once, nodes } = fault
            && let Some(id) = self.cluster.hosted_id(resource)
        {
            self.cluster.host.borrow_mut().set_fault(
                id,
                &self.affected_nodes(nodes)?,
                *entry,
                *fault,
                *once,
            );
        } else if let fault::Fault::SetBehaviour { resource, behaviour, nodes } = fault
            && let Some(id) = self.cluster.hosted_id(resource)
        {
            let nodes = self.affected_nodes(nodes)?;
            let mut host = self.cluster.host.borrow_mut();
            match behaviour {
                Behaviour::Works => host.clear_faults(id, &nodes),
                Behaviour::HangsInCheck(check) => {
                    host.set_fault(id, &nodes, check.entry_point(), Fault::Hang, false)
                }
                _ => return Err(StepError::NotSimulated { resource: resource.clone() }),
            }
        } else {
            self.simulate(|runner| runner.inject_fault(fault, text))?;
            self.cluster.observe_cuts();
            // Reap now, before the next line can restart a node that has lost power.
            let host = std::rc::Rc::clone(&self.cluster.host);
            host.borrow_mut().reap_dead_monitors(self.cluster.world());
            return Ok(());
        }

        self.cluster.log_action(text);
        Ok(())
    }

    fn write(&mut self, node: &str, text: &str) -> Result<(), StepError> {
        self.simulate(|runner| runner.write(node, text))
    }

    fn wait(&mut self, condition: &Condition, timeout: Millis) -> Result<(), StepError> {
        self.simulate(|runner| runner.wait(condition, timeout))?;
        self.cluster.check_client()
    }

    fn check(&mut self, condition: &Condition) -> Result<(), StepError> {
        if let Condition::File { path } = condition {
            return self.check_file(path, true);
        }
        Ok(self.cluster.runner.check(condition)?)
    }

    fn check_not(&mut self, condition: &Condition) -> Result<(), StepError> {
        if let Condition::File { path } = condition {
            return self.check_file(path, false);
        }
        Ok(self.cluster.runner.check_not(condition)?)
    }

    fn run_history(&self) -> Option<RunHistory> {
        self.cluster.runner.run_history()
    }

    fn entries(&self) -> &[Entry] {
        self.cluster.runner.entries()
    }
}
