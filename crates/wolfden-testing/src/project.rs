//! A scenario's `setup` file: its roles run their real libraries, and its client checks them.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};

use resapi_sys_mock::property_list::Description;
use resmon::protocol::DESCRIBE_PRIVATE_PROPERTIES;
use wolfden_api::Guid;
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::names::{fold, same};
use wolfden_api::object::Object;
use wolfden_config::{AcceptedFinding, Document, Group, NewCluster, Reference, ResourceType, plan};
use wolfden_engine::state::{ClusterState, Command, ResourceState};
use wolfden_project::client::{self, ADDRESS_VARIABLE, Properties, ScenarioClient};
use wolfden_project::cluster_file::{ClusterFile, is_windows_file, write_lab_files};
use wolfden_project::data_location::{self, DataOutsideDisk};
use wolfden_project::gaps::{CutPrograms, Unchecked};
use wolfden_project::shared_computer;
use wolfden_sim::scenario::script::{FileCluster, Setup};
use wolfden_sim::scenario::{Report, Runner, Verdict};

use crate::Cluster;
use crate::error::StepError;
use crate::library::Library;
use crate::providers::{self, DISK_TYPE};
use crate::second_cluster::SecondCluster;

/// What undoing a write on the disks has left unchecked. All storms of a scenario share it.
pub(crate) type DiskEvidence = OnceCell<Option<Unchecked>>;

/// The file's client, and what it has seen.
pub(crate) struct ClientCheck {
    client: ScenarioClient,
    pub(crate) resource: Guid,
    /// The nodes on which the client has checked the resource.
    nodes: BTreeSet<String>,
    /// Whether the resource depended on a disk then.
    has_disk: bool,
    /// What is unknown about where the data is.
    of_data: Option<Unchecked>,
    /// The library's description of the resource's properties, with their defaults.
    described: Option<Vec<Description>>,
    accepted: Vec<AcceptedFinding>,
    /// The first cut between libraries that were running.
    cut: Option<CutPrograms>,
}

/// The types whose real code a scenario runs: those with a native library, and the one that the
/// client checks. The file's other types are simulated.
pub(crate) fn tested_types(file: &ClusterFile) -> Vec<&ResourceType> {
    let document = &file.document;
    let checked = document.client.as_ref().and_then(|client| document.resource(&client.resource));
    let is_tested = |item: &&ResourceType| {
        let is_checked = checked.is_some_and(|(_, resource)| same(&resource.type_name, &item.name));
        let is_native = file.library_of(item).is_some_and(|library| !is_windows_file(&library));
        is_native || (is_checked && built_in_types::find(&item.name).is_none())
    };
    document.resource_types.iter().filter(is_tested).collect()
}

impl Cluster {
    /// Creates the cluster of a `setup` line. `described` is the same cluster with simulated
    /// resources.
    pub(crate) fn set_up_file(
        &mut self,
        path: &str,
        seed: u64,
        described: &FileCluster,
    ) -> Result<(), StepError> {
        let mut file = ClusterFile::read(Path::new(path), None)?;
        self.load_libraries(&mut file)?;
        let complete = NewCluster::new(&file.resolved()?).map_err(|found| file.error(&found))?;
        let mut document = complete.document;
        let client = document.client.take();

        // The simulator takes over whatever is online in its initial state. The roles under test
        // are therefore added afterwards, so that their libraries are called from Open on.
        let mut initial = document.clone();
        for group in initial.groups.iter_mut().filter(|group| self.is_tested(group)) {
            group.resources.clear();
        }
        let state = NewCluster::new(&initial).map_err(|found| file.error(&found))?.state;
        let cluster = Box::new(FileCluster { state: state.to_bytes(), ..described.clone() });
        self.runner.setup(&Setup::File { path: path.to_owned(), seed, cluster })?;
        self.attach_host();

        let groups = document.groups.into_iter().filter(|group| self.is_tested(group)).collect();
        let mut roles = Document { groups, ..Document::default() };
        let ids = self.host_resources(&roles);
        self.fill_references(&mut roles, &ids, &document.lab.files);
        let unfilled = roles.unfilled_references("a resource test cannot provide one");
        if !unfilled.is_empty() {
            return Err(file.error(&unfilled).into());
        }
        let plan = plan(self.cluster_state(), &roles, false);
        if !plan.problems.is_empty() {
            return Err(file.error(&plan.problems).into());
        }
        if !plan.operations.is_empty() {
            self.runner.request(Command::batch(plan.operations))?.map_err(StepError::Request)?;
        }

        if let Some(command) = client
            && let Some(&resource) = ids.get(&fold(&command.resource))
            && self
                .cluster_state()
                .resources
                .get(&resource)
                .is_some_and(|found| self.host.borrow().library(&found.config.type_name).is_some())
        {
            let client = ScenarioClient::new(command);
            let accepted = document.accepted_findings;
            self.client = Some(ClientCheck {
                client,
                resource,
                nodes: BTreeSet::new(),
                has_disk: false,
                of_data: None,
                described: None,
                accepted,
                cut: None,
            });
        }
        Ok(())
    }

    /// Loads the file's libraries, except those that the test has replaced with its own.
    fn load_libraries(&mut self, file: &mut ClusterFile) -> Result<(), StepError> {
        let mut host = self.host.borrow_mut();
        for library in &host.libraries {
            file.replace_library(library.type_name(), Path::new(&library.spec.dll_name));
        }
        file.resolved()?;

        for item in tested_types(file) {
            if host.library(&item.name).is_some() {
                continue;
            }
            let library = file.library_of(item).unwrap_or_else(|| item.library.clone().into());
            if is_windows_file(&library) {
                return Err(StepError::WindowsLibrary { library });
            }
            host.libraries.push(Library::load(&item.name, &library)?);
        }
        Ok(())
    }

    /// Whether a group has a resource that runs a library. The core groups are always simulated.
    fn is_tested(&self, group: &Group) -> bool {
        let host = self.host.borrow();
        let has_library = |type_name| host.library(type_name).is_some();
        !group.is_core() && group.resources.iter().any(|resource| has_library(&resource.type_name))
    }

    /// Prepares the host for the resources of `roles`, before they are created. Returns their ids
    /// by their folded names.
    fn host_resources(&mut self, roles: &Document) -> BTreeMap<String, Guid> {
        let ids = plan::resource_ids(self.cluster_state(), roles);
        for (_, resource) in roles.resources() {
            let id = ids[&fold(&resource.name)];
            let has_library = self.host.borrow().library(&resource.type_name).is_some();
            if has_library || same(&resource.type_name, DISK_TYPE) {
                self.world().set_hosted(id, true);
            } else if resource.class() == Class::Address {
                self.host.borrow_mut().mapped_addresses.insert(id, providers::new_address());
            }
        }
        ids
    }

    /// `files` are those of the `[lab]` table.
    fn fill_references(
        &self,
        roles: &mut Document,
        ids: &BTreeMap<String, Guid>,
        files: &BTreeMap<String, String>,
    ) {
        let host = self.host.borrow();
        write_lab_files(&host.subdir("files"), files)
            .expect("a test needs a writable temporary directory");

        for group in &mut roles.groups {
            // As in a lab, a role has one port for each port that it asks for.
            let mut ports = BTreeMap::new();
            let mut value_of = |reference: Reference<'_>| match reference {
                Reference::LabFolder => Some(host.subdir("files").display().to_string()),
                Reference::FreePort(wanted) => {
                    Some(ports.entry(wanted).or_insert_with(free_port).to_string())
                }
                Reference::Disk(name) => {
                    Some(host.disks.path(*ids.get(&fold(name))?).display().to_string())
                }
                Reference::Address(name) => {
                    Some(host.mapped_addresses.get(ids.get(&fold(name))?)?.to_string())
                }
                Reference::LibraryFolder
                | Reference::ClusterProgram
                | Reference::ExampleLibrary => None,
            };
            for resource in &mut group.resources {
                for (name, value) in &mut resource.parameters {
                    value.fill_references(name, &mut value_of);
                }
            }
        }
    }

    /// Runs the file's client, if its resource is online or has gone offline.
    pub(crate) fn check_client(&mut self) -> Result<(), StepError> {
        self.observe_cuts();
        // Time may pass during the check, which must not start another check.
        let Some(mut check) = self.client.take() else { return Ok(()) };
        let result = self.run_client(&mut check);
        self.client = Some(check);
        result
    }

    /// Remembers a cut between two machines on which libraries run, if there is a client that could be
    /// misled by it.
    pub(crate) fn observe_cuts(&mut self) {
        let Some(check) = self.client.as_ref().filter(|check| check.cut.is_none()) else { return };
        let Some(world) = self.runner.world_ref() else { return };
        let Some(state) = world.newest_state() else { return };

        let host = self.host.borrow();
        let mut running = Vec::new();
        for machine in world.machines().values() {
            let served = machine.instances.keys().filter(|id| machine.serves(**id));
            let mut resources = served.filter_map(|id| state.resources.get(id));
            let found = resources.find(|item| host.library(&item.config.type_name).is_some());
            let group = found.and_then(|resource| state.groups.get(&resource.group));
            running.extend(group.filter(|group| group.is_role()).map(|group| (machine, group)));
        }
        let mut pairs = running.iter().flat_map(|a| running.iter().map(move |b| [a, b]));
        let cut = pairs.find(|[(a, _), (b, _)]| a.id != b.id && !world.is_connected(a.id, b.id));
        let cut = cut.map(|pair| CutPrograms {
            roles: pair.map(|(_, group)| group.config.name.clone()),
            nodes: pair.map(|(machine, _)| machine.name.clone()),
            is_on_disk: providers_of(state, check.resource)
                .iter()
                .any(|id| host.disks.contains(*id)),
        });
        drop(host);
        if let Some(check) = &mut self.client {
            check.cut = cut;
        }
    }

    /// Adds to a scenario's report what the run has left unchecked.
    pub(crate) fn qualify(&self, report: &mut Report) {
        let has_passed = report.verdict == Verdict::Passed;
        report.notes = self.notes(has_passed);
        let Some(check) = self.client.as_ref().filter(|_| has_passed) else { return };
        if check.client.has_written_while_offline() {
            report.notes.push(client::OUTSIDE_SERVER.to_owned());
        }
        let cut = check.cut.as_ref().map(|cut| cut.judge(&check.accepted));
        for unchecked in cut.into_iter().chain(check.of_data.clone()) {
            match unchecked {
                Unchecked::Note(text) => report.notes.push(format!("Not checked: {text}.")),
                Unchecked::Gap(text) => report.add_gap(text),
            }
        }
    }

    /// Judges why the client's data has survived on another node, if it has. This cluster must have
    /// been shut down.
    pub(crate) fn judge_moved_data(
        &mut self,
        evidence: &DiskEvidence,
        set_up: impl FnOnce() -> Result<SecondCluster, String>,
    ) -> Result<(), DataOutsideDisk> {
        let Some(check) = self.client.as_mut() else { return Ok(()) };
        if check.nodes.len() < 2 || check.client.command.probe {
            return Ok(());
        }
        check.of_data = if let Some(known) = evidence.get() {
            known.clone()
        } else if check.has_disk {
            let found = data_location::judge_disks(&check.client.command, &check.accepted, set_up)?;
            evidence.get_or_init(|| found).clone()
        } else {
            let reason = "the nodes share this computer's files in virtual time";
            Some(data_location::judge_shared_files(reason, &check.accepted))
        };
        Ok(())
    }

    fn notes(&self, has_passed: bool) -> Vec<String> {
        let host = self.host.borrow();
        let mut notes = Vec::new();
        let Some(state) = self.runner.cluster_state() else { return notes };

        let has_library = |id: &Guid| host.library(&state.resources[id].config.type_name).is_some();
        for id in state.resources.keys().filter(|id| has_library(id)) {
            for provider in providers_of(&state, *id).iter().filter(|id| !has_library(id)) {
                let name = state.resource_name(*provider);
                let type_name = &state.resources[provider].config.type_name;
                if !providers::is_provider_type(type_name) {
                    notes.push(format!(
                        "'{}' depends on '{name}' ({type_name}), which is only simulated here; \
                         `cluster scenario run --real` runs it",
                        state.resource_name(*id)
                    ));
                }
            }
        }

        let named = shared_computer::data_named_after_host(host.disks.all_contents());
        notes.extend(named.map(|text| format!("warning: {text}")));
        if has_passed && state.resources.keys().any(has_library) {
            let check = self.client.as_ref().filter(|check| check.client.has_run());
            let command = check.map(|check| &check.client.command);
            notes.push(client::describe_unchecked(command, false));
        }
        notes
    }

    /// Gives the client's verdict. The cluster must have been shut down.
    pub(crate) fn finish_client(&mut self) -> Result<(), StepError> {
        let Some(check) = &mut self.client else { return Ok(()) };
        let resource = check.client.command.resource.clone();
        check.client.finish().map_err(|error| StepError::ClientUnsatisfied { resource, error })
    }

    fn run_client(&mut self, check: &mut ClientCheck) -> Result<(), StepError> {
        let id = check.resource;
        let is_online = |machine: &&wolfden_sim::machine::Machine| {
            machine.engine.is_some()
                && machine.instances.get(&id).is_some_and(|found| found.is_online)
        };
        let owner = self.world().machines().values().find(is_online);
        let Some(node) = owner.map(|machine| machine.name.clone()) else {
            if self.is_offline_with_its_programs(id) {
                check.client.check_offline();
            }
            return Ok(());
        };
        let resource = self.cluster_state().resource_name(id);

        let properties = self.client_properties(check)?;
        check.nodes.insert(node.clone());
        check.has_disk = !self.disks_of(id).is_empty();
        check.client.check(&properties).map_err(|error| StepError::Client { resource, node, error })
    }

    /// Whether a resource and the libraries that it depends on have finished going offline on every
    /// node.
    fn is_offline_with_its_programs(&self, id: Guid) -> bool {
        let Some(world) = self.runner.world_ref() else { return false };
        let Some(state) = world.quorate_state() else { return false };
        let host = self.host.borrow();
        let has_library = |id: &Guid| {
            let resource = state.resources.get(id);
            resource.is_some_and(|found| host.library(&found.config.type_name).is_some())
        };

        let mut instances = world.machines().values().flat_map(|machine| &machine.instances);
        let providers = providers_of(state, id);
        let is_anything_running = instances.any(|(other, instance)| {
            instance.is_running && has_library(other) && (*other == id || providers.contains(other))
        });
        let resource = state.resources.get(&id);
        resource.is_some_and(|found| found.state == ResourceState::Offline) && !is_anything_running
    }

    pub(crate) fn client_properties(
        &mut self,
        check: &mut ClientCheck,
    ) -> Result<Properties, StepError> {
        let id = check.resource;
        if check.described.is_none() {
            let resource = self.cluster_state().resource_name(id);
            let (_, output) = self.try_control(&resource, DESCRIBE_PRIVATE_PROPERTIES, &[])?;
            check.described = Some(Description::decode(&output));
        }
        let described = check.described.as_deref().unwrap_or_default();

        let state = self.cluster_state();
        let key = state.hive.key(&Object::Resource(id).parameters_key());
        let values = key.iter().flat_map(|key| key.values());
        let stored =
            values.map(|(name, value)| (name.to_owned(), value.kind.0, value.data.clone()));
        let mut properties = client::properties_of(described, stored);

        let host = self.host.borrow();
        let is_online = |provider: &Guid| state.resources[provider].state.client_name() == "Online";
        let mut providers = providers_of(state, id).into_iter().filter(is_online);
        if let Some(address) = providers.find_map(|provider| host.mapped_addresses.get(&provider)) {
            properties.insert(ADDRESS_VARIABLE.to_owned(), address.to_string().into());
        }
        Ok(properties)
    }

    /// The folders of the disks that a resource depends on.
    pub(crate) fn disks_of(&self, id: Guid) -> Vec<PathBuf> {
        let disks = &self.host.borrow().disks;
        let providers = providers_of(self.cluster_state(), id).into_iter();
        providers.filter(|id| disks.contains(*id)).map(|id| disks.contents(id)).collect()
    }
}

/// The resources that a resource depends on, directly or indirectly, the nearest first.
fn providers_of(state: &ClusterState, id: Guid) -> Vec<Guid> {
    let resources = &state.resources;
    let mut found = vec![id];
    let mut next = 0;
    while let Some(resource) = found.get(next).and_then(|id| resources.get(id)) {
        for provider in resource.config.dependencies.providers() {
            if !found.contains(&provider) {
                found.push(provider);
            }
        }
        next += 1;
    }
    found.split_off(1)
}

fn free_port() -> u16 {
    let address =
        TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|socket| socket.local_addr());
    address.expect("a test needs a free port").port()
}
