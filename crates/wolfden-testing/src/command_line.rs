//! What `wolfden-test` and `cluster scenario run` have in common: the options for libraries, and
//! running a scenario with them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use wolfden_api::built_in_types;
use wolfden_api::names::same;
use wolfden_project::cluster_file::ClusterFile;
use wolfden_sim::fault::Fault;
use wolfden_sim::scenario::parse_file_with;
use wolfden_sim::scenario::script::{Action, Script, Setup, Step, StepKind};

use crate::project::{DiskEvidence, tested_types};
use crate::scenario::{self, Library, LoadError, Report, Verdict, cluster_loader};

/// The options for scenarios whose resources run a library.
#[derive(clap::Args, Clone, Debug, Default, PartialEq)]
pub struct LibraryOptions {
    /// Run the scenario's custom types with this library, instead of the one in its `setup` file
    #[arg(long, value_name = "FILE")]
    pub library: Option<PathBuf>,
    /// Use --library only for this resource type; may be repeated
    #[arg(long = "type", value_name = "TYPE", requires = "library")]
    pub types: Vec<String>,
    /// How much real time an entry point may take before the cluster continues without it
    /// [default: 90000]
    #[arg(long = "real-time-limit", value_name = "MS")]
    pub real_time_limit_ms: Option<u64>,
    /// Log this forbidden call instead of failing the scenario; may be repeated
    #[arg(long = "allow-call", value_name = "FUNCTION")]
    pub allowed_calls: Vec<String>,
    /// Run each scenario this many times, following each run with a storm of random faults. Seeds
    /// start at 1
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    pub storms: Option<u64>,
    /// Follow each scenario with the storm generated from this seed
    #[arg(long, value_name = "NUMBER", conflicts_with = "storms")]
    pub seed: Option<u64>,
}

/// A scenario with its libraries, ready to run.
pub struct LibraryScenario {
    libraries: Vec<Library>,
    options: scenario::Options,
    /// The types that run real code.
    types: BTreeSet<String>,
    /// The scenario asks for real code: it has a client, a `fault` line or a library from an option.
    pub needs_libraries: bool,
    /// The resource of the file's client, if it is only simulated, so that the client is not run.
    unchecked_resource: Option<String>,
    evidence: DiskEvidence,
}

impl LibraryOptions {
    /// The seed of the storm after each run. There is one run without a storm by default.
    #[must_use]
    pub fn storm_seeds(&self) -> Vec<Option<u64>> {
        self.storms.map_or(vec![self.seed], |count| (1..=count).map(Some).collect())
    }

    /// Loads the library for the scenario in `file`, whose content is `text`.
    ///
    /// # Errors
    /// The library cannot be loaded.
    pub fn prepare(&self, file: &Path, text: &str) -> Result<LibraryScenario, LoadError> {
        // Running the scenario reports its mistakes.
        let script = parse_file_with(text, Some(&cluster_loader(file))).unwrap_or_default();
        let setup_file = setup_file(&script);

        let mut types = BTreeSet::from_iter(self.types.iter().cloned());
        let mut libraries = Vec::new();
        if let Some(library) = &self.library {
            if types.is_empty() {
                let used = script.typed_resources().map(|(_, type_name)| type_name);
                types.extend(
                    used.filter(|name| built_in_types::find(name).is_none()).map(str::to_owned),
                );
            }
            for type_name in &types {
                libraries.push(Library::load(type_name, library)?);
            }
        }
        types.extend(setup_file.iter().flat_map(tested_types).map(|item| item.name.clone()));

        let document = setup_file.as_ref().map(|file| &file.document);
        let checked =
            document.and_then(|document| document.resource(&document.client.as_ref()?.resource));
        let is_client_run = checked.is_some_and(|(group, resource)| {
            !group.is_core() && types.iter().any(|name| same(name, &resource.type_name))
        });
        let unchecked_resource =
            checked.filter(|_| !is_client_run).map(|(_, resource)| resource.name.clone());
        let is_entry_point_fault = |step: &Step| {
            matches!(step.kind, StepKind::Action(Action::Fault(Fault::EntryPoint { .. })))
        };
        let needs_libraries = !types.is_empty()
            && (is_client_run
                || self.library.is_some()
                || script.steps.iter().any(is_entry_point_fault));

        let defaults = scenario::Options::default();
        let options = scenario::Options {
            real_time_limit: self
                .real_time_limit_ms
                .map_or(defaults.real_time_limit, Duration::from_millis),
            allowed_calls: self.allowed_calls.clone(),
            file: file.to_owned(),
            ..defaults
        };
        Ok(LibraryScenario {
            libraries,
            options,
            types,
            needs_libraries,
            unchecked_resource,
            evidence: DiskEvidence::new(),
        })
    }
}

impl LibraryScenario {
    /// Runs `text`, and then the storm with this seed.
    #[must_use]
    pub fn run(&self, text: &str, storm_seed: Option<u64>, records_history: bool) -> Report {
        let options = scenario::Options { storm_seed, records_history, ..self.options.clone() };
        let mut report = scenario::run_again(text, &self.libraries, &options, &self.evidence);

        if report.verdict <= Verdict::Unjudged {
            if let Some(resource) = &self.unchecked_resource {
                let note =
                    format!("the client was not run, because '{resource}' is only simulated");
                report.notes.insert(0, note);
            }
            if self.types.is_empty() {
                report.notes.insert(0, "no library was run; all resources were simulated".into());
            }
        }
        report
    }
}

/// The warnings about the `setup` file of the scenario in `file`, whose content is `text`.
#[must_use]
pub fn setup_warnings(file: &Path, text: &str) -> Vec<String> {
    let script = parse_file_with(text, Some(&cluster_loader(file))).unwrap_or_default();
    setup_file(&script).map(|file| file.warnings()).unwrap_or_default()
}

/// Whether the client of the scenario's `setup` file tests a program, which only a lab can run.
#[must_use]
pub fn tests_a_program(file: &Path, text: &str) -> bool {
    let script = parse_file_with(text, Some(&cluster_loader(file))).unwrap_or_default();
    let Some(ClusterFile { document, .. }) = &setup_file(&script) else { return false };
    let checked = document.client.as_ref().and_then(|client| document.resource(&client.resource));
    checked.is_some_and(|(group, resource)| {
        let mut resources = group.providers_of(resource).into_iter().chain([resource]);
        !document.lab.services.is_empty()
            || resources.any(|resource| built_in_types::is_generic(&resource.type_name))
    })
}

fn setup_file(script: &Script) -> Option<ClusterFile> {
    script.steps.iter().find_map(|step| {
        let StepKind::Setup(Setup::File { path, .. }) = &step.kind else { return None };
        ClusterFile::read(Path::new(path), None).ok()
    })
}
