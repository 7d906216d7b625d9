//! What the API needs of a node, and nothing more.
//!
//! Handlers use a [`Backend`] rather than the driver, so tests can put a fixture behind the same routes. `node_backend`
//! implements it for a real node. Two calls wait for other nodes: [`Backend::catch_up`], until this node is up to date,
//! and [`Backend::submit`], until the change is committed.

use std::collections::BTreeMap;
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use cluster_engine::state::{Answer, ClusterState, Command, Update};
use cluster_engine::{Guid, NodeId};
use cluster_engine::{NotDone, Notice, Refusal};
use tokio::sync::{broadcast, watch};

pub use cluster_view::{Facts, Peer, Vantage};

pub use cluster_node::Gone;
use cluster_node::findings::Found;
use cluster_node::secret::Secret;
use cluster_node::vault::Vault;
use resmon::protocol::LibraryVersion;

/// A future that a backend returns.
pub type Later<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The cluster as a node sees it at one moment. It can be read at length, on any thread.
#[derive(Clone, Debug)]
pub struct Look {
    /// What the nodes agree on, as far as the node has heard of it.
    pub state: Arc<ClusterState>,
    /// How it looks from there.
    pub vantage: Vantage,
}

/// A numbered notice of this node's history. The number counts this node's notices.
pub type Numbered = (u64, Arc<Notice>);

/// A node, as the API sees it.
pub trait Backend: Send + Sync + 'static {
    /// The cluster as it looks now. [`Gone`] when the node has stopped.
    fn look(&self) -> Later<'_, Result<Look, Gone>>;
    /// Waits until a look includes everything committed before this call, through any node. False when that cannot be
    /// confirmed.
    fn catch_up(&self) -> Later<'_, bool>;
    /// Has the nodes agree on a command and waits until this node has applied it.
    fn submit(&self, command: Command) -> Later<'_, Result<Answer, NotDone>>;
    /// An index of the log that this node has applied, and that includes every command that it has answered.
    fn applied(&self) -> u64;
    /// Notices of this node, oldest first: the first `limit` after the one numbered `after`, or the newest `limit`.
    fn history(&self, after: Option<u64>, limit: usize) -> Vec<Numbered>;
    /// What the resource libraries of this node were found to do wrong.
    fn findings(&self) -> Vec<Found> {
        Vec::new()
    }
    /// Changes whenever anything that a client can see has changed, new notices included.
    fn changed(&self) -> watch::Receiver<u64>;
    /// What each command changes from now on.
    fn updates(&self) -> broadcast::Receiver<Arc<Update>>;
    /// ResourceControl on this node: the Win32 code and the output. Refused when the resource is not open here.
    fn control(&self, resource: Guid, code: u32, input: Vec<u8>) -> Later<'_, Result<(u32, Vec<u8>), NotDone>>;
    /// ResourceTypeControl on this node, with the library of that name.
    fn type_control(
        &self,
        type_name: String,
        dll_name: String,
        code: u32,
        input: Vec<u8>,
    ) -> Later<'_, Result<(u32, Vec<u8>), NotDone>>;
    /// In which version of its library each resource is open on this node. Types that are built in have none.
    fn libraries(&self) -> Later<'_, Result<clusreg::VecMap<Guid, LibraryVersion>, Gone>> {
        Box::pin(async { Ok(clusreg::VecMap::new()) })
    }
    /// Reloads the library of this name for resources that do not run on this node. Returns at once.
    fn renew(&self, _dll_name: String) {}
    /// What encrypts and decrypts for resource libraries.
    fn vault(&self) -> &Vault;
    /// Writes the next secret of the cluster so that only members can read it.
    fn seal_secret(&self, _next: &Secret) -> Vec<u8> {
        Vec::new()
    }
    /// Accepts the next secret of the cluster from a member. Durable when it returns.
    fn take_next_secret(&self, _sealed: Vec<u8>) -> Later<'_, Result<(), Refusal>> {
        Box::pin(async { Ok(()) })
    }
    /// What does not change while the service runs.
    fn facts(&self) -> Facts;
    /// The directory that all nodes see.
    fn shared_dir(&self) -> PathBuf;
    /// What the nodes told of their processes, this one included.
    fn peers(&self) -> BTreeMap<NodeId, Peer>;
    /// Ends the service in an orderly way. Returns at once.
    fn stop(&self);
    /// Ends the services of all nodes, with every group offline on its owner. Returns at once.
    fn stop_cluster(&self);
}
