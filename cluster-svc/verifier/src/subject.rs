//! What is tested: a library, one of its types, the resources' properties and the client. They come
//! from a project's cluster file, from options, or from both.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::call::TypeSpec;
use wolfden_api::names::same;
use wolfden_config::{
    AcceptedFinding, ClientCommand, Document, Problem, Reference, Resource, Setting,
};
use wolfden_instrumentation::rules::Rule;
use wolfden_project::cluster_file::{ClusterFile, PROJECT_FILE};
use wolfden_project::services::with_absolute_paths;

use crate::author_inputs::{self, Property, Service};
use crate::runner::CASES_ACROSS_ALL;
use crate::{LibraryTest, all_cases, resolve_library_path, usage_error};

/// The library of the built-in types.
const BUILT_IN_LIBRARY: &str = "clusres.dll";

#[derive(Clone)]
pub(super) struct Subject {
    /// `dll_name` is a full path, unless the type is built in.
    pub(super) library: TypeSpec,
    pub(super) properties: Vec<Property>,
    pub(super) client: Option<ClientCommand>,
    /// The files of the `[lab]` table, if the properties refer to `[[lab folder]]`.
    pub(super) lab_files: Option<BTreeMap<String, String>>,
    /// The commands of `--service`, or else those of `[lab.services]`.
    pub(super) services: Vec<Service>,
    /// The findings that the file accepts.
    pub(super) accepted: Vec<AcceptedFinding>,
    /// The file's [`ClusterFile::warnings`].
    pub(super) warnings: Vec<String>,
    /// The resources that the tested one depends on in the file, and that the verifier lacks.
    pub(super) missing_providers: Vec<String>,
}

impl Subject {
    /// # Errors
    /// An option is invalid, or a file is missing or invalid.
    pub(super) fn new(options: &LibraryTest) -> Result<Subject> {
        let file = options.file.as_deref().unwrap_or(Path::new(PROJECT_FILE));
        let is_cluster_file = ClusterFile::has_own_extension(file);
        let type_name = options.resource_type.as_deref();
        let needs_project_file =
            options.file.is_none() || (!is_cluster_file && type_name.is_none());
        if needs_project_file && !Path::new(PROJECT_FILE).exists() {
            return Err(usage_error(format!(
                "there is no {PROJECT_FILE} in this folder; to test a library without a project, \
                 run `cluster dll test LIBRARY --type TYPE`"
            )));
        }

        let mut subject = match type_name {
            _ if is_cluster_file => Subject::from_file(file, type_name, None)?,
            None => Subject::from_file(Path::new(PROJECT_FILE), None, Some(file))?,
            Some(name) => Subject {
                library: TypeSpec { name: name.to_owned(), dll_name: dll_name(file)? },
                properties: Vec::new(),
                client: None,
                lab_files: None,
                services: Vec::new(),
                accepted: Vec::new(),
                warnings: Vec::new(),
                missing_providers: Vec::new(),
            },
        };

        let given = author_inputs::parse_properties(options)?;
        subject.properties.retain(|own| !given.iter().any(|other| same(&other.name, &own.name)));
        subject.properties.extend(given);
        if let Some(line) = options.service.clone() {
            subject.services = vec![Service { line, is_of_node: false }];
        }
        if let Some(command) = options.client.clone() {
            subject.client =
                Some(ClientCommand { command, probe: options.probe, ..ClientCommand::default() });
        }
        Ok(subject)
    }

    /// The entries of `accepted` that apply to the case with this name.
    pub(super) fn accepted_in(&self, case: &str) -> Vec<AcceptedFinding> {
        let applies =
            |entry: &&AcceptedFinding| entry.case.as_ref().is_none_or(|name| name == case);
        self.accepted.iter().filter(applies).cloned().collect()
    }

    pub(super) fn is_built_in(&self) -> bool {
        is_built_in(Path::new(&self.library.dll_name))
    }

    /// `library` takes the place of the one that the file names.
    fn from_file(path: &Path, type_name: Option<&str>, library: Option<&Path>) -> Result<Subject> {
        let mut file = ClusterFile::read(path, None)?;
        let chosen = choose_resource(&file.document, type_name).filter(|resource| {
            library.is_none() || built_in_types::find(&resource.type_name).is_none()
        });
        let Some(resource) = chosen else {
            let wanted =
                type_name.map_or("a custom type".to_owned(), |name| format!("type '{name}'"));
            return Err(usage_error(format!("{} has no resource of {wanted}", path.display())));
        };
        let name = resource.name.clone();
        let type_name = resource.type_name.clone();
        if let Some(library) = library {
            file.replace_library(&type_name, Path::new(&dll_name(library)?));
        }

        let document = file.resolved()?;
        let (group, resource) = document.resource(&name).expect("it was chosen from this document");
        let item = document.resource_types.iter().find(|item| same(&item.name, &type_name));
        let library = item.map(|item| item.library.as_str()).filter(|library| !library.is_empty());
        let library = PathBuf::from(library.unwrap_or(BUILT_IN_LIBRARY));

        let mut disks = group.resources.iter();
        let main_disk = disks.find(|disk| same(&disk.type_name, built_in_types::PHYSICAL_DISK));
        let property = |(name, value): (&String, _)| {
            Property::from_file(name, value, main_disk.map(|disk| disk.name.as_str()))
        };
        let mut references = resource.parameters.values().flat_map(Setting::references);
        let uses_lab_folder = references.any(|reference| reference == Reference::LabFolder);
        let is_supplied = |class| matches!(class, Class::Disk | Class::Address | Class::Name);
        let providers = group.providers_of(resource).into_iter();
        let providers = providers.filter(|provider| !is_supplied(provider.class()));

        let project = std::path::absolute(path)?.parent().map(Path::to_owned).unwrap_or_default();
        let service =
            |line: &String| Service { line: with_absolute_paths(line, &project), is_of_node: true };
        let problems: Vec<_> = document.accepted_findings.iter().filter_map(check_names).collect();
        if !problems.is_empty() {
            return Err(file.error(&problems).into());
        }
        Ok(Subject {
            library: TypeSpec { name: type_name, dll_name: dll_name(&library)? },
            properties: resource.parameters.iter().map(property).collect(),
            client: document.client.clone().filter(|client| same(&client.resource, &name)),
            lab_files: uses_lab_folder.then(|| document.lab.files.clone()),
            services: document.lab.services.values().map(service).collect(),
            accepted: document.accepted_findings.clone(),
            warnings: file.warnings(),
            missing_providers: providers.map(|provider| provider.name.clone()).collect(),
        })
    }
}

/// Returns a problem if the entry names a rule or a case that does not exist.
fn check_names(entry: &AcceptedFinding) -> Option<Problem> {
    let rules = Rule::ALL.iter().map(|rule| rule.description().id);
    let rules: Vec<&str> = rules.chain(wolfden_project::gaps::RULES).collect();
    let cases: Vec<&str> = all_cases().map(|(_, case)| case.name).chain(CASES_ACROSS_ALL).collect();
    let reason = if !rules.contains(&entry.rule.as_str()) {
        format!("there is no rule '{}'; the rules are: {}", entry.rule, rules.join(", "))
    } else {
        let case = entry.case.as_deref().filter(|case| !cases.contains(case))?;
        format!("there is no case '{case}'; the cases are: {}", cases.join(", "))
    };
    Some(Problem::other("accepted_findings", reason))
}

/// The first resource of the type with this name, or else of a custom type. The client's resource
/// counts as the first, and is also chosen in a file that has no custom type.
fn choose_resource<'a>(document: &'a Document, type_name: Option<&str>) -> Option<&'a Resource> {
    let checked = document.client.as_ref().and_then(|client| document.resource(&client.resource));
    let mut resources = checked.into_iter().chain(document.resources()).map(|(_, item)| item);
    match type_name {
        Some(name) => resources.find(|resource| same(&resource.type_name, name)),
        None => resources
            .find(|resource| built_in_types::find(&resource.type_name).is_none())
            .or(checked.map(|(_, resource)| resource)),
    }
}

fn is_built_in(library: &Path) -> bool {
    library.to_str().is_some_and(clusres::is_built_in_dll) && !library.exists()
}

fn dll_name(library: &Path) -> Result<String> {
    let path = if is_built_in(library) {
        library.to_owned()
    } else {
        resolve_library_path(library).with_context(|| library.display().to_string())?
    };
    let name = path.into_os_string().into_string();
    name.map_err(|_| usage_error("the library's path is not valid Unicode"))
}
