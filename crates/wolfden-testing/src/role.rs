//! What a role needs beside the type under test: disks, addresses and a witness.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Guid, Operation, Witness};
use wolfden_engine::quorum::HYBRID_SIZE;
use wolfden_sim::quorum_device::Device;
use wolfden_sim::scenario::script::{
    Action, AdminCommand, CustomWitness, Setup, StepKind, WitnessMode,
};
use wolfden_sim::scenario::{Runner, parse_steps};

use crate::Cluster;
use crate::error::StepError;
use crate::providers::{self, ADDRESS_TYPE, DISK_TYPE};
use crate::scenario::LibraryRunner;

/// The private property of an IP Address.
const ADDRESS: &str = "Address";
/// The name of the resource that [`Cluster::disk_witness`] and [`Cluster::file_share_witness`]
/// create.
const WITNESS: &str = "Witness";

impl Cluster {
    /// Creates an offline Physical Disk, and returns its path. Like a drive letter, the path is the
    /// same on every node and exists only while the disk is online. One node owns the disk at a
    /// time, and `cut storage of n1` disconnects a node from it. `Worker::disk_path` gives a
    /// dependent another path, which exists only on the disk's owner.
    #[track_caller]
    pub fn disk(&mut self, name: &str, group: &str) -> PathBuf {
        self.resource(name, DISK_TYPE, group);
        self.host.borrow().disks.path(self.resource_id(name))
    }

    /// The folder that holds a disk's contents. The test can read and change it at any time.
    #[must_use]
    #[track_caller]
    pub fn disk_contents(&self, disk: &str) -> PathBuf {
        let id = self.resource_id(disk);
        if !self.host.borrow().disks.contains(id) {
            self.fail(format_args!("'{disk}' is not a disk; make one with Cluster::disk"));
        }
        self.host.borrow().disks.contents(id)
    }

    /// Creates an offline IP Address, and returns a loopback address that is unique to this test,
    /// so a fixed port is safe. On macOS the address is always 127.0.0.1, so each test needs its
    /// own port.
    #[track_caller]
    pub fn address(&mut self, name: &str, group: &str) -> Ipv4Addr {
        self.resource(name, ADDRESS_TYPE, group);
        let address = self.address_of(self.resource_id(name)).and_then(|text| text.parse().ok());
        address.unwrap_or_else(|| {
            self.fail(format_args!("the test has registered its own type '{ADDRESS_TYPE}'"))
        })
    }

    /// Gives the cluster a disk as its witness, named `Witness`. A two-node cluster then survives
    /// the loss of either node.
    #[track_caller]
    pub fn disk_witness(&mut self) {
        self.add_witness(Witness::Disk);
    }

    /// Gives the cluster a file share as its witness, named `Witness`.
    #[track_caller]
    pub fn file_share_witness(&mut self) {
        self.add_witness(Witness::FileShare);
    }

    /// Makes an online resource the witness. It must be a disk or implement Arbitrate and Release.
    /// Waits in those calls take real time here; see [`Cluster::witness_of_type`].
    #[track_caller]
    pub fn witness(&mut self, resource: &str) {
        let id = self.resource_id(resource);
        self.add_device(id);
        self.set_witness(id, Witness::Disk);
    }

    /// Creates a resource of a registered quorum-capable type, with these private properties, and
    /// makes it the witness. Its clock, device and defender are simulated, in the test's own
    /// process, and lines such as `stall n1 for 8s` apply. When the cluster is dropped, the test
    /// fails if an [invariant](crate::arbitration::Invariant) was violated without a matching
    /// `expect broken` line.
    #[track_caller]
    pub fn witness_of_type(&mut self, name: &str, type_name: &str, properties: &[(&str, &str)]) {
        let mut witness = CustomWitness {
            algorithm: None,
            name: name.to_owned(),
            type_name: type_name.to_owned(),
            library: None,
            mode: WitnessMode::Fenced,
            time_max: None,
            values: properties
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                .collect(),
        };

        let loader = crate::arbitration::loader(self.host.borrow().libraries.clone());
        if let Err(error) = witness.load(&loader) {
            self.fail(wolfden_sim::scenario::SimError::from(error));
        }
        if let Err(error) = LibraryRunner::new(self).setup(&Setup::CustomWitness(witness)) {
            self.fail(error);
        }
    }

    /// Lets a `quorum` line name a resource under test as its disk, as [`Cluster::witness`] does.
    pub(crate) fn prepare_quorum_line(&mut self, line: &str) {
        let mut names = self.runner.names();
        let hosted = names.resources.iter().filter(|name| self.hosted_id(name).is_some());
        names.devices = hosted.map(|name| (name.clone(), Witness::Disk)).collect();
        if let Ok(steps) = parse_steps(line, names)
            && let StepKind::Action(Action::Operation(operation)) = &steps[0].kind
            && let Some(AdminCommand::SetQuorum(options)) = operation.single_command()
            && let Some(name) = options.witness()
        {
            self.add_device(self.resource_id(name));
        }
    }

    #[track_caller]
    fn add_witness(&mut self, kind: Witness) {
        let created =
            self.runner.setup(&Setup::Device { name: WITNESS.to_owned(), kind, interval: None });
        created.unwrap_or_else(|error| self.fail(error));
        self.set_witness(self.resource_id(WITNESS), kind);
    }

    #[track_caller]
    fn set_witness(&mut self, id: Guid, kind: Witness) {
        let resource = Some(id.into());
        let kind = Some(kind);
        self.submit_or_fail(Operation::SetQuorum {
            resource,
            kind,
            size: HYBRID_SIZE,
            path: String::new(),
        });

        self.until("the witness has no vote", |cluster| {
            cluster
                .cluster_state()
                .quorum
                .witness
                .as_ref()
                .is_some_and(|witness| witness.host.is_some())
        });
        self.run("until settled within 600s");
    }

    /// Gives a resource a simulated device, on which the witness keeps its log, unless it has one.
    fn add_device(&mut self, id: Guid) {
        let timing = Device::for_resource(self.cluster_state(), id, Witness::Disk).timing;
        if !self.world().devices().contains_key(&id) {
            self.world().add_device(id, Witness::Disk, timing);
        }
    }

    /// Registers the simulated disk or address type if necessary. Returns whether `type_name` is
    /// such a type.
    pub(crate) fn ensure_provider_type(&mut self, type_name: &str) -> Result<bool, StepError> {
        if !providers::is_provider_type(type_name)
            || self.host.borrow().library(type_name).is_some()
        {
            return Ok(false);
        }
        if !self.cluster_state().types.contains_key(&wolfden_api::names::fold(type_name)) {
            self.create_type(type_name, "clusres.dll")?;
        }
        Ok(true)
    }

    /// Sets the `Address` of a new simulated IP Address. Other providers need no configuration.
    pub(crate) fn configure_provider(
        &mut self,
        name: &str,
        type_name: &str,
    ) -> Result<(), StepError> {
        if !wolfden_api::names::same(type_name, ADDRESS_TYPE) {
            return Ok(());
        }

        let object = Object::Resource(self.resource_id(name));
        let values =
            vec![(ADDRESS.to_owned(), Some(Value::sz(&providers::new_address().to_string())))];
        self.runner
            .request(Operation::SetPrivate { object, values })?
            .map(drop)
            .map_err(StepError::Request)
    }

    pub(crate) fn address_of(&self, id: Guid) -> Option<String> {
        let address = self.host.borrow().address_of(self.cluster_state(), id)?;
        Some(address.to_string())
    }
}
