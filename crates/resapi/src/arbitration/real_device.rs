//! The backends of a [`super::Device`] outside the simulator.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use wolfden_api::codes::win32::ERROR_NOT_SUPPORTED;
use wolfden_api::device::{DeviceAnswer, DeviceRequest, DeviceState, Initiator, folder_name};

use super::folder_device::FolderDevice;
use crate::{Context, Error, Result};

/// One instance's connection to its device. Dropping it ends the connection.
pub(super) trait DeviceBackend: Debug + Send + Sync {
    fn initiator(&self) -> &Initiator;

    /// Answers with [`DeviceState::apply`], atomically among all nodes.
    fn request(&self, request: &DeviceRequest) -> Result<DeviceAnswer>;
}

/// Set by [`crate::testing`].
static IS_IN_MEMORY: AtomicBool = AtomicBool::new(false);

/// From now on the devices of this process are in its memory.
pub(crate) fn keep_devices_in_memory() {
    IS_IN_MEMORY.store(true, Ordering::Relaxed);
}

/// Connects an instance, at its first request, to the device that has the name of its resource.
pub(super) fn connect(context: &Context) -> Result<Arc<dyn DeviceBackend>> {
    static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(1);
    if IS_IN_MEMORY.load(Ordering::Relaxed) {
        let connection = NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed);
        let initiator = Initiator { node: context.node()?, connection };
        return Ok(Arc::new(MemoryDevice { resource: context.name().to_owned(), initiator }));
    }

    let folder =
        monitor_folder("WOLFDEN_SHARED_DIR")?.join("devices").join(folder_name(context.name()));
    let run_dir = monitor_folder("WOLFDEN_RUN_DIR")?;
    Ok(Arc::new(FolderDevice::connect(folder, monitor_variable("WOLFDEN_NODE")?, run_dir)?))
}

/// An environment variable that the Cluster service gives its monitors.
fn monitor_variable(name: &str) -> Result<String> {
    std::env::var(name).map_err(|error| {
        let text = format!(
            "only Wolfden provides this device ({name}: {error}); on other hosts, arbitrate on a \
             real device"
        );
        Error::new(ERROR_NOT_SUPPORTED, text)
    })
}

fn monitor_folder(variable: &str) -> Result<PathBuf> {
    let path = monitor_variable(variable)?;
    // Under Wine the computer's root is drive Z.
    Ok(if cfg!(windows) && path.starts_with('/') { format!("Z:{path}") } else { path }.into())
}

/// The devices of [`MemoryDevice`], by the name of the resource, each with the origin of its clock.
static DEVICES: Mutex<BTreeMap<String, (Instant, DeviceState)>> = Mutex::new(BTreeMap::new());

/// A device that the resources of one name share within this process, for [`crate::testing`].
#[derive(Debug)]
struct MemoryDevice {
    resource: String,
    initiator: Initiator,
}

impl DeviceBackend for MemoryDevice {
    fn initiator(&self) -> &Initiator {
        &self.initiator
    }

    fn request(&self, request: &DeviceRequest) -> Result<DeviceAnswer> {
        let mut devices = DEVICES.lock().unwrap_or_else(PoisonError::into_inner);
        let (origin, state) = devices
            .entry(self.resource.clone())
            .or_insert_with(|| (Instant::now(), DeviceState::default()));
        let now_ms = u64::try_from(origin.elapsed().as_millis()).unwrap_or(u64::MAX);
        Ok(state.apply(&self.initiator, request, now_ms))
    }
}

impl Drop for MemoryDevice {
    fn drop(&mut self) {
        if let Some((_, state)) =
            DEVICES.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&self.resource)
        {
            state.disconnect(&self.initiator);
        }
    }
}
