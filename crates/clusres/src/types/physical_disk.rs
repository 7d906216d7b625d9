//! Physical Disk: a folder that all nodes see and one node at a time owns (reference 09.2, 07.4).
//!
//! Ownership is a persistent reservation stored on the disk itself (see
//! [`wolfden_api::reservation`]). Online and Arbitrate challenge for it and then defend it every
//! `DiskArbInterval`; Offline, Release and Terminate give it up. A node that loses it involuntarily
//! fails the resource (event 1038) and, when the disk is the quorum resource, tells the Cluster
//! service.
//!
//! Programs reach the disk through its mount point (see [`crate::storage::mounts`]), which a node
//! has only while the disk is online there.
//!
//! A node takes only the folder that has the disk's signature (see [`crate::storage::signature`]).
//! A disk that hangs fails, and its resource can still be stopped and moved.
//!
//! In maintenance mode (reference 05.5) the disk stays online while its folder is unavailable. The
//! private property holds the mode, and the control codes set and read it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use std::time::Duration;

use resapi::codes::control::{
    CLUSCTL_RESOURCE_DELETE, CLUSCTL_RESOURCE_GET_CHARACTERISTICS,
    CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE, CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE,
};
use resapi::codes::{events, win32};
use resapi::{
    Context, Control, Error, Properties, QuorumLost, ResourceClass, ResourceType, Result, Worker,
};
use wolfden_api::reservation::ArbitrationTiming;
use wolfden_os::machine_entry;
use wolfden_os::timed_calls::TimedCalls;

use crate::resource_instance::Instance;
use crate::storage::device::{self, DiskSelector};
use crate::storage::disk_info::{self, DiskInfo};
use crate::storage::drive_letter;
use crate::storage::maintenance_mode::MaintenanceMode;
use crate::storage::quorum_device::QuorumDevice;
use crate::storage::reservation_store::ReservationStore;
use crate::storage::signature;
use crate::storage::volume::Volume;

/// How long the disk may take to answer.
const IO_TIMEOUT: Duration = Duration::from_secs(20);

/// CLUS_CHAR_QUORUM, CLUS_CHAR_BROADCAST_DELETE and CLUS_CHAR_MONITOR_REATTACH, as on Windows
/// Server 2012 R2.
const CHARACTERISTICS: u32 = 0x1 | 0x20 | 0x800;

/// A Physical Disk resource.
pub struct PhysicalDisk {
    instance: Instance,
    device: Arc<QuorumDevice>,
    calls: TimedCalls,
    volume: Arc<Volume>,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<PhysicalDisk>)]
pub struct Settings {
    /// The folder that is the disk. A plain name is created among the cluster's shared disks.
    #[property(default = "")]
    disk_path: String,
    #[property(default = 0)]
    signature: u32,
    #[property(default = 0)]
    disk_signature: u32,
    #[property(default = "")]
    disk_id_guid: String,
    /// How often the owner defends its reservation.
    #[property(default = 3, range = 1..=u32::MAX, unit = "s")]
    disk_arb_interval: u32,
    #[property(default = true)]
    _conditional_mount: bool,
    #[property(default = 0, range = 0..=6)]
    _disk_run_chk_dsk: u32,
    #[property(default = false)]
    _skip_chkdsk: bool,
    #[property(default = 0, range = 0..=3, immediate)]
    maintenance_mode: u32,
    #[property(default = 1000, range = 1000..=60_000)]
    _max_io_latency: u32,
    #[property(default = 5000, range = 0..=5000)]
    _disk_id_type: u32,
    #[property(default = false)]
    _disk_reload: bool,
    #[property(default = 0, range = 0..=3)]
    _csv_enforce_write_through: u32,
    _disk_info: Vec<u8>,
    _mount_volume_info: Vec<u8>,
    _disk_unique_ids: Vec<u8>,
    /// Its drive letter, such as F:.
    #[property(default = "")]
    drive: String,
    #[property(read_only)]
    _pool_id: String,
    #[property(read_only)]
    _virtual_disk_id: String,
    #[property(read_only)]
    _virtual_disk_name: String,
    #[property(read_only)]
    _virtual_disk_description: String,
    // Wolfden extension: the defence interval in milliseconds instead of DiskArbInterval, for
    // demonstrations; 0 = not set.
    /// Unless 0, it takes the place of DiskArbInterval.
    #[property(default = 0, range = 0..=600_000, unit = "ms")]
    arbitration_interval_ms: u32,
}

impl ResourceType for PhysicalDisk {
    const NAME: &str = "Physical Disk";
    const CLASS: ResourceClass = ResourceClass::Storage;
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let quorum_device = QuorumDevice::new(
            &instance.env.node,
            &instance.context,
            "ownership of the disk was unexpectedly lost by this node",
        )
        .with_loss_event(events::RES_DISK_RESERVATION_LOST);
        let volume = Arc::new(Volume::new(&instance));
        let disk = PhysicalDisk {
            instance,
            device: Arc::new(quorum_device),
            calls: TimedCalls::new(),
            volume,
        };
        if machine_entry::has_own_files()
            && let Ok(settings) = disk.settings()
        {
            settings.share_folder();
        }
        Ok(disk)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result {
        let disk = self.disk_folder()?;
        let folder = disk.clone();
        let found = self.access(move || signature::read(&folder))?;
        signature::check(&self.instance, &settings.location(), &disk, found.as_deref())?;

        self.device
            .set_maintenance(MaintenanceMode::read(&self.instance.context) != MaintenanceMode::Off);
        let volume = Arc::clone(&self.volume);
        self.device.unmount_on_loss(move || volume.unmount());
        self.device.online(&self.reservation_store()?, settings.timing(), cx)?;

        if let Err(error) = fs::read_dir(&disk) {
            self.device.release_or_warn();
            let failure = Error::from(error);
            let disk = disk.display();
            let code = failure.code;
            let message = format!("the volume {disk} cannot be accessed: {}", failure.message);
            return Err(Error::new(failure.code, message)
                .with_event(events::RES_DISK_MOUNT_FAILED, &[&code]));
        }

        if MaintenanceMode::read(&self.instance.context).is_mounted()
            && let Err(failure) = self.mount(&disk)
        {
            self.terminate(cx);
            return Err(failure);
        }
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        if self.device.is_in_maintenance() {
            return Ok(());
        }

        let device = Arc::clone(&self.device);
        let volume = Arc::clone(&self.volume);
        let store = self.reservation_store()?;
        self.access(move || device.check(&store).and_then(|()| volume.check()))
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        // The monitor calls no Release for a storage resource that goes offline (reference 01.3).
        self.give_up(QuorumDevice::release)?
    }

    fn terminate(&self, _: &Context) {
        if let Err(failure) = self.give_up(QuorumDevice::release_or_warn) {
            self.instance.context.log().warning(&failure.message);
        }
    }

    fn validate_properties(&self, proposed: &Settings) -> Result {
        proposed.share_folder();
        // A mode that is already stored must not keep the quorum resource offline.
        let harmless = [MaintenanceMode::Off, MaintenanceMode::read(&self.instance.context)];
        if harmless.iter().any(|mode| *mode as u32 == proposed.maintenance_mode) {
            return Ok(());
        }
        self.check_not_quorum_resource()
    }

    fn properties_changed(&self, _: &mut (), _: Settings, _: &Context) {
        self.apply_maintenance_mode();
    }

    fn resource_control(
        &self,
        running: Option<&mut ()>,
        code: u32,
        input: &[u8],
        _: &Context,
    ) -> Result<Control> {
        let is_online = running.is_some();
        match code {
            CLUSCTL_RESOURCE_GET_CHARACTERISTICS => {
                Ok(Control::Done(CHARACTERISTICS.to_le_bytes().to_vec()))
            }
            CLUSCTL_RESOURCE_SET_MAINTENANCE_MODE => {
                self.set_maintenance_mode(input, is_online).map(|()| Control::done())
            }
            CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE => self
                .check_maintenance_is_possible(is_online)
                .map(|()| Control::Done(MaintenanceMode::read(&self.instance.context).to_info())),
            CLUSCTL_RESOURCE_DELETE => {
                let mounts = self.instance.env.mounts();
                let key = self.instance.file_key().to_owned();
                // Storage that hangs does not keep the resource from being deleted.
                let _ = self.calls.call_anyway(IO_TIMEOUT, move || mounts.unregister_device(&key));
                Ok(Control::Default)
            }
            _ if disk_info::HANDLED_CODES.contains(&code) => self.disk_info().and_then(|info| {
                let input = input.to_vec();
                self.access(move || info.control(code, &input))
            }),
            _ => Ok(Control::Default),
        }
    }

    fn arbitrate(&self, settings: Settings, lost: QuorumLost, _: &Context) -> Result {
        self.device.arbitrate(&self.reservation_store()?, settings.timing(), lost)
    }

    fn release(&self, _: &Context) -> Result {
        self.give_up(QuorumDevice::release)?
    }
}

/// Maintenance mode.
impl PhysicalDisk {
    /// Handles SET_MAINTENANCE_MODE.
    fn set_maintenance_mode(&self, input: &[u8], is_online: bool) -> Result {
        let mode = MaintenanceMode::parse(input)?;
        self.check_maintenance_is_possible(is_online)?;
        self.instance.context.store(Settings::MAINTENANCE_MODE, mode as u32)?;
        self.apply_maintenance_mode();
        Ok(())
    }

    fn check_maintenance_is_possible(&self, is_online: bool) -> Result {
        self.check_not_quorum_resource()?;
        if is_online {
            return Ok(());
        }
        Err(Error::new(win32::ERROR_INVALID_STATE, "the disk is not online: bring it online first"))
    }

    fn check_not_quorum_resource(&self) -> Result {
        if !self.device.is_quorum_resource() {
            return Ok(());
        }
        let text = "the quorum resource has no maintenance mode: choose another witness first";
        Err(Error::new(win32::ERROR_CLUSTER_INVALID_REQUEST, text))
    }

    /// Brings reservation and volume of an online disk in line with the mode that was just stored.
    /// A disk that is still unavailable when the mode ends fails at its next defence or health
    /// check.
    fn apply_maintenance_mode(&self) {
        if self.device.is_quorum_resource() {
            return;
        }

        let context = &self.instance.context;
        let mode = MaintenanceMode::read(context);
        context.log().info(format_args!("the maintenance mode is {mode:?} now"));

        // Maintenance lasts until the disk is reserved and mounted again: a defence or health check
        // in between would find no reservation on a disk that has only just come back.
        if mode != MaintenanceMode::Off {
            self.device.set_maintenance(true);
        }
        if !mode.is_mounted() {
            self.volume.unmount();
        } else if self.device.reclaim()
            && let Err(failure) = self.disk_folder().and_then(|disk| self.mount(&disk))
        {
            context
                .log()
                .warning(format_args!("the volume cannot be mounted: {}", failure.message));
        }
        self.device.set_maintenance(mode != MaintenanceMode::Off);
    }
}

impl PhysicalDisk {
    /// The properties in effect. Controls need them while the disk is offline too.
    fn settings(&self) -> Result<Settings> {
        Settings::load(self.instance.context.stored())
    }

    fn disk_info(&self) -> Result<DiskInfo> {
        let settings = self.settings()?;
        let letter = drive_letter::parse_letter(&settings.drive)?;
        let folder = self.disk_folder()?;
        Ok(DiskInfo {
            mount_point: self.instance.env.mounts().mount_point(&folder),
            folder,
            letter,
            shared_dir: self.instance.env.shared_dir.clone(),
        })
    }

    /// The folder that backs the disk.
    fn disk_folder(&self) -> Result<PathBuf> {
        let env = &self.instance.env;
        let shared_dir = env.shared_dir.clone();
        let selector = self.settings()?.selector();
        let find = move || device::disk_folder(&shared_dir, &selector);
        let result = self.instance.storage_path().check().and_then(|()| self.access(find));
        result.map_err(|failure| {
            let text =
                format!("the disk of {} was not found: {}", self.instance.name(), failure.message);
            Error::new(failure.code, text).with_event(events::RES_DISK_MISSING, &[])
        })
    }

    /// Mounts the volume, unless the disk has been lost. Also records the disk's signature as the
    /// expected one, which accepts a disk that was replaced during maintenance.
    fn mount(&self, disk: &Path) -> Result {
        let settings = self.settings()?;
        let letter = drive_letter::parse_letter(&settings.drive)?;
        let folder = disk.to_owned();
        let found = self.access(move || signature::read_or_create(&folder))?;
        signature::record(&self.instance.context, &settings.location(), &found)?;
        self.volume.mount(disk, letter, || self.device.is_held())
    }

    /// Runs `access` on another thread, and fails after [`IO_TIMEOUT`] if the disk hangs.
    fn access<T: Send + 'static>(
        &self,
        access: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.calls.call(IO_TIMEOUT, access).map_err(|error| self.access_failure(error))?
    }

    /// Unmounts the volume and calls `release`. If the disk hangs, both finish once it responds
    /// again. Until then the disk cannot come online here, and its reservation expires.
    fn give_up<T: Send + 'static>(&self, release: fn(&QuorumDevice) -> T) -> Result<T> {
        let device = Arc::clone(&self.device);
        let volume = Arc::clone(&self.volume);
        let give_up = move || {
            volume.unmount();
            release(&device)
        };
        match self.calls.call_anyway(IO_TIMEOUT, give_up.clone()) {
            // No thread could be started, so do the work on this thread.
            Err(error) if error.kind() != io::ErrorKind::TimedOut => Ok(give_up()),
            result => result.map_err(|error| self.access_failure(error)),
        }
    }

    fn access_failure(&self, error: io::Error) -> Error {
        if error.kind() != io::ErrorKind::TimedOut {
            return error.into();
        }

        let node = &self.instance.env.node;
        let seconds = IO_TIMEOUT.as_secs();
        let text = format!(
            "the disk hangs on {node}: no answer within {seconds} s; check its file server and the \
             network"
        );
        Error::new(win32::ERROR_SEM_TIMEOUT, text)
    }

    fn reservation_store(&self) -> Result<ReservationStore> {
        Ok(ReservationStore::on_disk(&self.disk_folder()?)
            .with_storage_path(self.instance.storage_path()))
    }
}

impl Settings {
    /// What a node writes to an offline disk must not end up in the node's own files.
    fn share_folder(&self) {
        let path = self.selector().path;
        if Path::new(&path).is_absolute() {
            // Online reports a disk that is missing.
            let _ = machine_entry::share(Path::new(&path));
        }
    }

    fn selector(&self) -> DiskSelector {
        let signature = if self.signature == 0 { self.disk_signature } else { self.signature };
        DiskSelector { path: self.disk_path.clone(), signature, id: self.disk_id_guid.clone() }
    }

    /// The properties that select the disk, as the text that is recorded with its signature.
    fn location(&self) -> String {
        if self.disk_path.is_empty() {
            return format!("{}/{}{}", self.signature, self.disk_signature, self.disk_id_guid);
        }
        self.disk_path.clone()
    }

    fn timing(&self) -> ArbitrationTiming {
        let interval_ms = match self.arbitration_interval_ms {
            0 => u64::from(self.disk_arb_interval) * 1000,
            interval_ms => u64::from(interval_ms),
        };
        ArbitrationTiming { interval_ms, min_wait_ms: 0 }
    }
}
