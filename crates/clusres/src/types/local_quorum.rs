//! Local Quorum: the quorum resource of a single-node cluster, which needs no shared disk
//! (reference 09.2).
//!
//! The first node to arbitrate owns it permanently. Other nodes are told who the owner is, since
//! two nodes with separate quorums would be two clusters. So it is stored in the shared directory,
//! whereas the real one is private to its node.

use std::path::PathBuf;

use resapi::codes::win32;
use resapi::{Context, Error, Properties, QuorumLost, ResourceClass, ResourceType, Result, Worker};
use wolfden_api::reservation::ArbitrationTiming;
use wolfden_os::atomic_files;

use crate::environment;
use crate::resource_instance::Instance;
use crate::storage::quorum_device::QuorumDevice;
use crate::storage::reservation_store::ReservationStore;
use crate::storage::shared_folder;

/// The folder used when Path is empty.
const DEFAULT_PATH: &str = "local-quorum";
/// The file with the name of the owning node.
const NODE_FILE: &str = "node";
/// The reservation is defended only against another incarnation of the same node.
const TIMING: ArbitrationTiming = ArbitrationTiming { interval_ms: 1000, min_wait_ms: 0 };

/// A Local Quorum resource.
pub struct LocalQuorum {
    instance: Instance,
    device: QuorumDevice,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<LocalQuorum>)]
pub struct Settings {
    _path: Option<String>,
    #[property(default = false)]
    _debug: bool,
}

impl ResourceType for LocalQuorum {
    const NAME: &str = "Local Quorum";
    const CLASS: ResourceClass = ResourceClass::Storage;
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let quorum_device =
            QuorumDevice::new(&instance.env.node, &instance.context, "the local quorum was lost");
        Ok(LocalQuorum { instance, device: quorum_device })
    }

    fn online(&self, _: Settings, cx: &Worker) -> Result {
        self.device.online(&self.reservation_store()?, TIMING, cx)
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        self.device.check(&self.reservation_store()?)
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        self.device.release()
    }

    fn terminate(&self, _: &Context) {
        self.device.release_or_warn();
    }

    fn arbitrate(&self, _: Settings, lost: QuorumLost, _: &Context) -> Result {
        self.device.arbitrate(&self.reservation_store()?, TIMING, lost)
    }

    fn release(&self, _: &Context) -> Result {
        self.device.release()
    }
}

impl LocalQuorum {
    /// The reservation store. The first node to call this becomes its permanent owner; it fails on
    /// all others.
    fn reservation_store(&self) -> Result<ReservationStore> {
        let Instance { context, env, .. } = &self.instance;
        let path = context.property(Settings::PATH)?.unwrap_or_else(|| DEFAULT_PATH.to_owned());
        let folder: PathBuf = shared_folder::open(&env.shared_dir, &path)
            .map_err(|error| {
                let text = format!("{path} cannot hold the quorum: {error}; correct Path");
                Error::new(win32::ERROR_PATH_NOT_FOUND, text)
            })?
            .join(environment::encode_file_name(self.instance.file_key()));
        wolfden_os::private_files::create_dir(&folder)?;

        let file = folder.join(NODE_FILE);
        if !file.exists() {
            atomic_files::publish_new(&file, env.node.as_bytes())?;
        }
        let node = std::fs::read_to_string(&file)?;
        if !wolfden_api::names::same(&node, &env.node) {
            let text = format!(
                "this quorum belongs to node {node} alone; a cluster with several nodes needs a \
                 Physical Disk or a File Share Witness"
            );
            return Err(Error::new(win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER, text));
        }
        Ok(ReservationStore::on_disk(&folder))
    }
}
