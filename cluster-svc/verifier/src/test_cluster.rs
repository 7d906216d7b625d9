//! A small real cluster for a library that imports OpenCluster.
//!
//! It has the type and the resources under test, so that the Cluster API finds them and their
//! properties. It does not run them: the type is registered without its library, and the test's own
//! monitors make the calls.
//!
//! The cluster is a *lab*, which runs each node as a separate process on this computer.

use std::collections::BTreeMap;
use std::fs;
use std::sync::{Mutex, PoisonError};
use std::thread::JoinHandle;

use anyhow::{Context, Result, anyhow, bail};
use resapi_sys_mock::abi::ClusterResourceOnline;
use tokio::sync::oneshot;
use wolfden_api::built_in_types;
use wolfden_api::codes::win32::ERROR_IO_PENDING;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::{Kind, Request, Response};
use wolfden_api::{GroupRef, Guid, Operation, WindowsVersion};
use wolfden_client::session::Session;
use wolfden_engine::state::properties::Timing;
use wolfden_lab::{LabOptions, RunningLab};
use wolfden_os::lab_clock::Instant;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_project::sandbox::DISK_METADATA;
use wolfden_view::code_name;

use super::folders::{Folders, provider_disk};
use super::instrumentation::POLL_PAUSE;
use super::monitor_harness::RESPONSE_TIMEOUT;
use super::registry::provider_address;

const NODES: u32 = 2;
const GROUP_NAME: &str = "test";
const POLL_INTERVAL_MS: u32 = 60_000;

pub(super) struct TestCluster {
    pub(super) url: String,
    pub(super) session: Session,
    type_name: String,
    /// The id that the cluster chose for each resource, keyed by the test's resource number.
    ids: Mutex<BTreeMap<u128, Guid>>,
    _lab: LabThread,
    /// Holds the contents of the disks, and so must outlive the lab.
    devices: ScratchDir,
}

/// Stops the lab when dropped.
struct LabThread {
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl TestCluster {
    /// Starts the lab on a free port, and creates an empty group and the resource type. A
    /// background thread runs the lab until the result is dropped.
    pub(super) fn start(type_name: &str) -> Result<TestCluster> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let options = LabOptions {
            nodes: Some(NODES),
            port: 0,
            recover_after: None,
            announce: false,
            ..LabOptions::default()
        };
        let lab = runtime.block_on(RunningLab::new(options))?;

        let started = runtime.block_on(lab.start());
        let url = lab.url().to_owned();
        let (stop, stopped) = oneshot::channel();
        let thread = std::thread::spawn(move || {
            runtime.block_on(async {
                let _ = stopped.await;
                lab.abandon().await;
            });
            runtime.shutdown_background();
        });
        let lab = LabThread { stop: Some(stop), thread: Some(thread) };
        // Checked only now, so that a failed start drops `lab`, which stops the nodes.
        started?;

        let session =
            Session::open(&url, None).map_err(|code| anyhow!("it answers {}", code_name(code)))?;
        let devices = ScratchDir::for_programs("wolfden-disks-")?;
        let cluster = TestCluster {
            devices,
            url,
            session,
            type_name: type_name.into(),
            ids: Mutex::default(),
            _lab: lab,
        };

        // A lab's timing forms the cluster quickly, but would cost it its quorum if a node fell
        // behind by a second.
        let values = Timing::Real
            .properties(WindowsVersion::default())
            .map(|(name, value)| Ok((name.to_owned(), Some(Value::dword(value.try_into()?)))))
            .collect::<Result<_>>()?;
        cluster.execute(Operation::SetProperties { object: Object::Cluster, values })?;

        cluster.execute(Operation::CreateGroup {
            id: Guid::NIL,
            name: GROUP_NAME.into(),
            group_type: None,
        })?;
        // This fails harmlessly for a built-in type, which already exists.
        let _ = cluster.execute(Operation::CreateType {
            name: type_name.into(),
            display_name: type_name.into(),
            dll_name: "library-under-test".into(),
            looks_alive_ms: POLL_INTERVAL_MS,
            is_alive_ms: POLL_INTERVAL_MS,
        });
        Ok(cluster)
    }

    /// Creates a resource of the type. Replaces an earlier case's resource with the same number.
    pub(super) fn create_resource(&self, number: u128, name: String) -> Result<()> {
        let mut ids = self.ids.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(earlier) = ids.remove(&number) {
            // The library may have deleted the resource already.
            let _ = self.execute(Operation::DeleteResource { resource: earlier.into() });
        }
        ids.insert(number, self.create(name, &self.type_name)?);
        Ok(())
    }

    /// Changes the name by which the Cluster API finds the resource with this number.
    pub(super) fn rename_resource(&self, number: u128, name: String) -> Result<()> {
        self.execute(Operation::Rename { object: Object::Resource(self.ids()[&number]), name })
    }

    fn create(&self, name: String, type_name: &str) -> Result<Guid> {
        let group = GroupRef::Name(GROUP_NAME.into());
        let create = Operation::CreateResource {
            id: Guid::NIL,
            group,
            name,
            type_name: type_name.into(),
            separate_monitor: false,
        };
        match self.session.execute(create, String::new()) {
            Ok(Response::Object(created)) => created
                .id
                .id
                .parse()
                .ok()
                .context("the test's cluster has made a resource without an id"),
            other => bail!("the resource cannot be created in the test's cluster: {other:?}"),
        }
    }

    /// Gives a new case the disk of the resource with this number, without the files of earlier
    /// cases.
    pub(super) fn lend_disk(&self, number: u128, folders: &Folders) -> Result<()> {
        let name = provider_disk(number);
        let device = self.devices.path().join(&name);
        if folders.application_folders().contains(&device) {
            return Ok(());
        }

        for entry in fs::read_dir(&device).into_iter().flatten().flatten() {
            if DISK_METADATA.iter().any(|name| entry.file_name() == *name) {
                continue;
            }
            if entry.file_type()?.is_dir() {
                fs::remove_dir_all(entry.path())?;
            } else {
                fs::remove_file(entry.path())?;
            }
        }

        Ok(folders.add_disk(&name, device)?)
    }

    /// Makes a resource depend on a disk, an address and a name. These are real, and stay online
    /// for later cases.
    pub(super) fn add_providers(&self, number: u128, folders: &Folders) -> Result<()> {
        self.lend_disk(number, folders)?;
        let device = self.devices.path().join(provider_disk(number));
        let [disk, address, name] =
            ["disk", "address", "name"].map(|kind| format!("test {kind} {number}"));
        let providers = [
            (
                &disk,
                built_in_types::PHYSICAL_DISK,
                "DiskPath",
                device.display().to_string(),
                String::new(),
            ),
            (
                &address,
                built_in_types::IP_ADDRESS,
                "Address",
                provider_address(number).to_string(),
                String::new(),
            ),
            (
                &name,
                built_in_types::NETWORK_NAME,
                "Name",
                format!("TEST{number}"),
                format!("[{address}]"),
            ),
        ];

        for (name, type_name, property, value, expression) in providers {
            if self.state(name).is_none() {
                let id = self.create(name.clone(), type_name)?;
                self.execute(Operation::SetPrivate {
                    object: Object::Resource(id),
                    values: vec![(property.into(), Some(Value::sz(&value)))],
                })?;
                self.execute(Operation::SetDependencies { dependent: id.into(), expression })?;
                self.execute(Operation::OnlineResource {
                    resource: id.into(),
                    options: Default::default(),
                })?;
            }

            let deadline = Instant::now() + RESPONSE_TIMEOUT;
            while self.state(name) != Some(ClusterResourceOnline) {
                if Instant::now() >= deadline {
                    bail!("'{name}' does not come online in the test's cluster");
                }
                std::thread::sleep(POLL_PAUSE);
            }
        }

        let expression = format!("[{disk}] and [{address}] and [{name}]");
        self.execute(Operation::SetDependencies {
            dependent: self.ids()[&number].into(),
            expression,
        })
    }

    /// `None` if there is no such resource.
    fn state(&self, resource: &str) -> Option<i32> {
        match self.session.request(&Request::Find { kind: Kind::Resource, name: resource.into() }) {
            Ok(Response::Object(found)) => Some(found.state),
            _ => None,
        }
    }

    pub(super) fn ids(&self) -> BTreeMap<u128, Guid> {
        self.ids.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn execute(&self, operation: Operation) -> Result<()> {
        match self.session.execute(operation, String::new()) {
            Ok(_) | Err(ERROR_IO_PENDING) => Ok(()),
            Err(code) => Err(anyhow!("the test's cluster answers {}", code_name(code))),
        }
    }
}

impl Drop for LabThread {
    fn drop(&mut self) {
        self.stop.take();
        // If the thread has panicked, the message has already been printed.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}
