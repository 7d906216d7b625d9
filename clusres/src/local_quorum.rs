//! Local Quorum: the quorum resource of a single-node cluster, which needs no shared disk (reference 09.2).
//!
//! The first node to arbitrate owns it permanently. Other nodes are told who the owner is, since two nodes with
//! separate quorums would be two clusters. So it is stored in the shared directory, whereas the real one is private to
//! its node.

use std::path::PathBuf;

use resapi::codes::win32;
use resapi::{Context, Failure, Progress, Property, QuorumLost, ResourceClass, ResourceType};

use crate::instance::Instance;
use crate::ownership::Terms;
use crate::quorum::Quorum;
use crate::reservation_store::ReservationStore;
use crate::{files, place, shared_folder};

/// Where it lies when Path says nothing.
const USUAL_PATH: &str = "local-quorum";
/// The file that says whose it is.
const NODE_FILE: &str = "node";
/// How often it is defended, against a second life of the same node.
const TERMS: Terms = Terms { interval_ms: 1000, least_wait_ms: 0 };

/// A Local Quorum resource.
pub struct LocalQuorum {
    instance: Instance,
    quorum: Quorum,
}

impl ResourceType for LocalQuorum {
    const NAME: &'static str = "Local Quorum";
    const CLASS: ResourceClass = ResourceClass::Storage;
    const QUORUM_CAPABLE: bool = true;
    const PROPERTIES: &'static [Property] = &[Property::text("Path"), Property::number("Debug", 0).range(0, 1)];

    fn open(context: Context) -> Result<Self, Failure> {
        let instance = Instance::open(context)?;
        let quorum = Quorum::new(&instance.place.node, &instance.context, "the local quorum was lost");
        Ok(LocalQuorum { instance, quorum })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        self.quorum.online(&self.instance.context, &self.store()?, TERMS, progress)
    }

    fn is_alive(&self) -> Result<(), Failure> {
        self.quorum.check(&self.store()?)
    }

    fn offline(&self, _progress: &Progress) -> Result<(), Failure> {
        self.quorum.release()
    }

    fn terminate(&self) {
        self.quorum.give_up();
    }

    fn arbitrate(&self, lost: QuorumLost) -> Result<(), Failure> {
        self.quorum.arbitrate(&self.store()?, TERMS, lost)
    }

    fn release(&self) -> Result<(), Failure> {
        self.quorum.release()
    }
}

impl LocalQuorum {
    /// The reservation, on the one node that may have it.
    fn store(&self) -> Result<ReservationStore, Failure> {
        let Instance { context, place, .. } = &self.instance;
        let path = Some(context.properties().text("Path")).filter(|path| !path.is_empty());
        let path = path.unwrap_or_else(|| USUAL_PATH.to_owned());
        let folder: PathBuf = shared_folder::open(&place.shared_dir, &path)
            .map_err(|unusable| {
                let text = format!("{path} cannot hold the quorum: {unusable}; correct Path");
                Failure::new(win32::ERROR_PATH_NOT_FOUND, text)
            })?
            .join(place::file_name(self.instance.key()));
        crate::private::folder(&folder)?;
        let file = folder.join(NODE_FILE);
        if !file.exists() {
            files::publish_new(&file, place.node.as_bytes())?;
        }
        let node = std::fs::read_to_string(&file)?;
        if !cluster_api::names::same(&node, &place.node) {
            let text = format!(
                "this quorum belongs to node {node} alone; a cluster with several nodes needs a Physical Disk or a File Share Witness"
            );
            return Err(Failure::new(win32::ERROR_HOST_NODE_NOT_RESOURCE_OWNER, text));
        }
        Ok(ReservationStore::on_disk(&folder))
    }
}
