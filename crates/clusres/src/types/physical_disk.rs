//! Physical Disk: a folder that all nodes see and one node at a time owns (reference 09.2, 07.4).
//!
//! Ownership is a persistent reservation stored on the disk itself (see [`cluster_api::reservation`]). Online and Arbitrate
//! challenge for it and then defend it every `DiskArbInterval`; Offline, Release and Terminate give it up. A node that
//! loses it involuntarily fails the resource (event 1038) and, when the disk is the quorum resource, tells the Cluster
//! service.
//!
//! Programs reach the disk through its mount point (see [`crate::storage::mounts`]), which a node has only while the disk
//! is online there.
//!
//! A node takes only the folder that has the disk's signature (see [`crate::storage::signature`]). A disk that hangs
//! fails, and its resource can still be stopped and moved.
//!
//! In maintenance mode (reference 05.5) the disk stays online while its folder is away. The private property holds the
//! mode, and the control codes set and read it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster_api::Guid;
use cluster_api::reservation::ArbitrationTiming;
use resapi::codes::control::{
    CLUSCTL_RESOURCE_DELETE, CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE, CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE,
};
use resapi::codes::win32;
use resapi::{Context, Control, Failure, Progress, Property, QuorumLost, ResourceClass, ResourceType, Value};
use wolfden_os::timed_calls::TimedCalls;

use crate::resource_instance::Instance;
use crate::storage::device::{self, DiskSelector};
use crate::storage::disk_info::{self, DiskInfo};
use crate::storage::drive_letter;
use crate::storage::maintenance_mode::{self, MaintenanceMode};
use crate::storage::quorum_device::QuorumDevice;
use crate::storage::reservation_store::ReservationStore;
use crate::storage::signature;
use crate::storage::volume::Volume;

/// How long the disk may take to answer.
const IO_TIMEOUT: Duration = Duration::from_secs(20);

/// A Physical Disk resource.
pub struct PhysicalDisk {
    instance: Instance,
    device: Arc<QuorumDevice>,
    calls: TimedCalls,
    volume: Arc<Volume>,
    is_online: AtomicBool,
}

impl ResourceType for PhysicalDisk {
    const NAME: &'static str = "Physical Disk";
    const CLASS: ResourceClass = ResourceClass::Storage;
    const QUORUM_CAPABLE: bool = true;
    const PROPERTIES: &'static [Property] = &[
        Property::text("DiskPath")
            .help("The folder that is the disk. A plain name is created among the cluster's shared disks."),
        Property::number("Signature", 0),
        Property::number("DiskSignature", 0),
        Property::text("DiskIdGuid"),
        Property::number("DiskArbInterval", 3)
            .range(1, u32::MAX)
            .unit("s")
            .help("How often the owner defends its reservation."),
        Property::number("ConditionalMount", 1).range(0, 1),
        Property::number("DiskRunChkDsk", 0).range(0, 6),
        Property::number("SkipChkdsk", 0).range(0, 1),
        Property::number(maintenance_mode::PROPERTY, 0).range(0, 3).immediate(),
        Property::number("MaxIoLatency", 1000).range(1000, 60_000),
        Property::number("DiskIdType", 5000).range(0, 5000),
        Property::number("DiskReload", 0).range(0, 1),
        Property::number("CsvEnforceWriteThrough", 0).range(0, 3),
        Property::bytes("DiskInfo"),
        Property::bytes("MountVolumeInfo"),
        Property::bytes("DiskUniqueIds"),
        Property::text("Drive").help("Its drive letter, such as F:."),
        Property::text("PoolId").read_only(),
        Property::text("VirtualDiskId").read_only(),
        Property::text("VirtualDiskName").read_only(),
        Property::text("VirtualDiskDescription").read_only(),
        // Wolfden extension: the defence interval in milliseconds instead of DiskArbInterval, for demonstrations; 0 =
        // not set.
        Property::number("ArbitrationIntervalMs", 0)
            .range(0, 600_000)
            .unit("ms")
            .help("Unless 0, it takes the place of DiskArbInterval."),
    ];

    fn open(context: Context) -> Result<Self, Failure> {
        let instance = Instance::open(context)?;
        let quorum_device = QuorumDevice::new(
            &instance.env.node,
            &instance.context,
            "ownership of the disk was unexpectedly lost by this node (event 1038)",
        );
        let volume = Arc::new(Volume::new(&instance));
        Ok(PhysicalDisk {
            instance,
            device: Arc::new(quorum_device),
            calls: TimedCalls::new(),
            volume,
            is_online: AtomicBool::new(false),
        })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        let disk = self.disk_folder()?;
        let folder = disk.clone();
        signature::check(&self.instance, &disk, self.access(move || signature::read(&folder))?.as_deref())?;
        self.device.set_maintenance(MaintenanceMode::read(&self.instance.context) != MaintenanceMode::Off);
        let volume = Arc::clone(&self.volume);
        self.device.unmount_on_loss(move || volume.unmount());
        self.device.online(&self.instance.context, &self.reservation_store()?, self.timing(), progress)?;
        if let Err(error) = fs::read_dir(&disk) {
            self.device.release_or_warn();
            let failure = Failure::from(error);
            let (disk, code) = (disk.display(), failure.code);
            let message = format!("the volume {disk} cannot be accessed (event 1035: {code}): {}", failure.message);
            return Err(Failure::new(failure.code, message));
        }
        if MaintenanceMode::read(&self.instance.context).is_mounted()
            && let Err(failure) = self.mount(&disk, || !progress.is_stop_requested())
        {
            self.terminate();
            return Err(failure);
        }
        self.is_online.store(true, Ordering::SeqCst);
        Ok(())
    }

    fn is_alive(&self) -> Result<(), Failure> {
        if self.device.is_in_maintenance() {
            return Ok(());
        }
        let (device, volume, store) = (Arc::clone(&self.device), Arc::clone(&self.volume), self.reservation_store()?);
        self.access(move || device.check(&store).and_then(|()| volume.check()))
    }

    fn offline(&self, _progress: &Progress) -> Result<(), Failure> {
        self.is_online.store(false, Ordering::SeqCst);
        // The monitor calls no Release for a storage resource that goes offline (reference 01.3).
        self.give_up(QuorumDevice::release)?
    }

    fn terminate(&self) {
        self.is_online.store(false, Ordering::SeqCst);
        if let Err(failure) = self.give_up(QuorumDevice::release_or_warn) {
            self.instance.context.log().warning(&failure.message);
        }
    }

    fn validate_property(&self, name: &str, value: &Value) -> Result<(), Failure> {
        if name == maintenance_mode::PROPERTY && *value != Value::Dword(MaintenanceMode::Off as u32) {
            self.check_not_quorum_resource()?;
        }
        if name == "DiskIdGuid" && matches!(value, Value::Sz(id) if !id.is_empty() && id.parse::<Guid>().is_err()) {
            let text = "DiskIdGuid is a GUID: write the Id that `cluster disk list` shows";
            return Err(Failure::new(win32::ERROR_INVALID_PARAMETER, text));
        }
        super::check_syntax(Self::NAME, name, value)
    }

    fn property_changed(&self, name: &str) {
        if name == maintenance_mode::PROPERTY {
            self.apply_maintenance_mode();
        }
    }

    fn control(&self, code: u32, input: &[u8]) -> Control {
        let result = match code {
            CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE => self.set_maintenance_mode(input).map(|()| Control::done()),
            CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE => self
                .check_maintenance_is_possible()
                .map(|()| Control::Done(MaintenanceMode::read(&self.instance.context).to_info())),
            CLUSCTL_RESOURCE_DELETE => {
                let (mounts, key) = (self.instance.env.mounts(), self.instance.file_key().to_owned());
                // Storage that hangs does not keep the resource from being deleted.
                let _ = self.calls.call_anyway(IO_TIMEOUT, move || mounts.unregister_device(&key));
                Ok(Control::Default)
            }
            _ if disk_info::HANDLED_CODES.contains(&code) => self.disk_info().and_then(|info| {
                let input = input.to_vec();
                self.access(move || Ok(info.control(code, &input)))
            }),
            _ => Ok(Control::Default),
        };
        result.unwrap_or_else(Control::Refused)
    }

    fn arbitrate(&self, lost: QuorumLost) -> Result<(), Failure> {
        self.device.arbitrate(&self.reservation_store()?, self.timing(), lost)
    }

    fn release(&self) -> Result<(), Failure> {
        self.give_up(QuorumDevice::release)?
    }
}

/// Maintenance mode.
impl PhysicalDisk {
    /// The mode can be ended in any state, since it outlasts an offline.
    fn set_maintenance_mode(&self, input: &[u8]) -> Result<(), Failure> {
        let mode = MaintenanceMode::parse(input)?;
        if mode != MaintenanceMode::Off {
            self.check_maintenance_is_possible()?;
        }
        self.instance.context.properties().store(maintenance_mode::PROPERTY, Value::Dword(mode as u32))?;
        self.apply_maintenance_mode();
        Ok(())
    }

    fn check_maintenance_is_possible(&self) -> Result<(), Failure> {
        self.check_not_quorum_resource()?;
        if self.is_online.load(Ordering::SeqCst) {
            return Ok(());
        }
        Err(Failure::new(win32::ERROR_INVALID_STATE, "the disk is not online: bring it online first"))
    }

    fn check_not_quorum_resource(&self) -> Result<(), Failure> {
        if !self.device.is_quorum_resource() {
            return Ok(());
        }
        let text = "the quorum resource has no maintenance mode: choose another witness first";
        Err(Failure::new(win32::ERROR_CLUSTER_INVALID_REQUEST, text))
    }

    /// Brings reservation and volume of an online disk in line with the mode that was just stored. A disk that is
    /// still away when the mode ends fails at its next defence or health check.
    fn apply_maintenance_mode(&self) {
        if self.check_maintenance_is_possible().is_err() {
            return;
        }
        let context = &self.instance.context;
        let mode = MaintenanceMode::read(context);
        context.log().info(format_args!("the maintenance mode is {mode:?} now"));
        // Maintenance lasts until the disk is reserved and mounted again: a defence or health check in between would
        // find no reservation on a disk that has only just come back.
        if mode != MaintenanceMode::Off {
            self.device.set_maintenance(true);
        }
        if !mode.is_mounted() {
            self.volume.unmount();
        } else if self.device.reclaim()
            && let Err(failure) =
                self.disk_folder().and_then(|disk| self.mount(&disk, || self.is_online.load(Ordering::SeqCst)))
        {
            context.log().warning(format_args!("the volume cannot be mounted: {}", failure.message));
        }
        self.device.set_maintenance(mode != MaintenanceMode::Off);
    }
}

impl PhysicalDisk {
    fn disk_info(&self) -> Result<DiskInfo, Failure> {
        let properties = self.instance.context.properties();
        let letter = drive_letter::parse_letter(&properties.text("Drive"))?;
        let folder = self.disk_folder()?;
        Ok(DiskInfo {
            mount_point: Some(self.instance.env.mounts().mount_point(&folder)),
            folder,
            signature: self.selector().signature,
            letter,
            shared_dir: self.instance.env.shared_dir.clone(),
        })
    }

    fn selector(&self) -> DiskSelector {
        let properties = self.instance.context.properties();
        DiskSelector::read(|name| properties.text(name), |name| properties.number(name))
    }

    /// The folder that backs the disk.
    fn disk_folder(&self) -> Result<PathBuf, Failure> {
        let env = &self.instance.env;
        let (shared_dir, selector) = (env.shared_dir.clone(), self.selector());
        let find = move || device::disk_folder(&shared_dir, &selector);
        let result = env.storage_path().check().and_then(|()| self.access(find));
        result.map_err(|failure| {
            let text = format!("the disk of {} was not found (event 1034): {}", self.instance.name(), failure.message);
            Failure::new(failure.code, text)
        })
    }

    /// Mounts the volume, unless the disk has been lost or `is_wanted` says no. From then on it is the
    /// resource's disk, also if it was replaced during maintenance.
    fn mount(&self, disk: &Path, is_wanted: impl FnOnce() -> bool) -> Result<(), Failure> {
        let letter = drive_letter::parse_letter(&self.instance.context.properties().text("Drive"))?;
        let folder = disk.to_owned();
        signature::record(&self.instance.context, &self.access(move || signature::read_or_create(&folder))?)?;
        self.volume.mount(disk, letter, || is_wanted() && self.device.is_held())
    }

    /// Uses the disk, but does not wait for one that hangs.
    fn access<T: Send + 'static>(
        &self,
        access: impl FnOnce() -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.calls.call(IO_TIMEOUT, access).map_err(|error| self.access_failure(error))?
    }

    /// Unmounts the volume and calls `release`. On a disk that hangs both finish when it answers again, and until then it
    /// does not come online here; its reservation runs out meanwhile.
    fn give_up<T: Send + 'static>(&self, release: fn(&QuorumDevice) -> T) -> Result<T, Failure> {
        let (device, volume) = (Arc::clone(&self.device), Arc::clone(&self.volume));
        let give_up = move || {
            volume.unmount();
            release(&device)
        };
        match self.calls.call_anyway(IO_TIMEOUT, give_up.clone()) {
            // No thread could be started.
            Err(error) if error.kind() != io::ErrorKind::TimedOut => Ok(give_up()),
            result => result.map_err(|error| self.access_failure(error)),
        }
    }

    fn access_failure(&self, error: io::Error) -> Failure {
        if error.kind() != io::ErrorKind::TimedOut {
            return error.into();
        }
        let (node, seconds) = (&self.instance.env.node, IO_TIMEOUT.as_secs());
        let text =
            format!("the disk hangs on {node}: no answer within {seconds} s; check its file server and the way there");
        Failure::new(win32::ERROR_SEM_TIMEOUT, text)
    }

    fn reservation_store(&self) -> Result<ReservationStore, Failure> {
        Ok(ReservationStore::on_disk(&self.disk_folder()?).with_storage_path(self.instance.env.storage_path()))
    }

    fn timing(&self) -> ArbitrationTiming {
        let properties = self.instance.context.properties();
        let interval_ms = match properties.number("ArbitrationIntervalMs") {
            0 => u64::from(properties.number("DiskArbInterval")) * 1000,
            interval_ms => u64::from(interval_ms),
        };
        ArbitrationTiming { interval_ms, min_wait_ms: 0 }
    }
}
