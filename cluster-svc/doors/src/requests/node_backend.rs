//! A real node's backend: the driver's handle.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use cluster_engine::state::{Answer, Command, Update};
use cluster_engine::{Guid, NodeId, NotDone, Refusal};
use tokio::sync::{broadcast, watch};

use super::backend::{Backend, Facts, Gone, Later, Look, Numbered, Peer, Vantage};
use cluster_node::NodeHandle;
use cluster_node::findings::Found;
use cluster_node::secret::Secret;
use cluster_node::vault::Vault;
use resmon::protocol::LibraryVersion;

impl Backend for NodeHandle {
    fn look(&self) -> Later<'_, Result<Look, Gone>> {
        let busy = self.pulse().longer().to_vec();
        Box::pin(
            self.read(move |engine, now| Look { state: engine.snapshot(), vantage: Vantage::of(engine, now, busy) }),
        )
    }

    fn catch_up(&self) -> Later<'_, bool> {
        Box::pin(NodeHandle::catch_up(self))
    }

    fn submit(&self, command: Command) -> Later<'_, Result<Answer, NotDone>> {
        Box::pin(NodeHandle::submit(self, command))
    }

    fn applied(&self) -> u64 {
        self.pulse().applied()
    }

    fn history(&self, after: Option<u64>, limit: usize) -> Vec<Numbered> {
        NodeHandle::history(self, after, limit)
    }

    fn findings(&self) -> Vec<Found> {
        NodeHandle::findings(self)
    }

    fn changed(&self) -> watch::Receiver<u64> {
        NodeHandle::changed(self)
    }

    fn updates(&self) -> broadcast::Receiver<Arc<Update>> {
        NodeHandle::updates(self)
    }

    fn control(&self, resource: Guid, code: u32, input: Vec<u8>) -> Later<'_, Result<(u32, Vec<u8>), NotDone>> {
        Box::pin(NodeHandle::control(self, resource, code, input))
    }

    fn type_control(
        &self,
        type_name: String,
        dll_name: String,
        code: u32,
        input: Vec<u8>,
    ) -> Later<'_, Result<(u32, Vec<u8>), NotDone>> {
        Box::pin(NodeHandle::type_control(self, type_name, dll_name, code, input))
    }

    fn libraries(&self) -> Later<'_, Result<clusreg::VecMap<Guid, LibraryVersion>, Gone>> {
        Box::pin(NodeHandle::libraries(self))
    }

    fn renew(&self, dll_name: String) {
        NodeHandle::renew(self, dll_name);
    }

    fn vault(&self) -> &Vault {
        NodeHandle::vault(self)
    }

    fn seal_secret(&self, next: &Secret) -> Vec<u8> {
        NodeHandle::secrets(self).borrow().seal(next)
    }

    fn take_next_secret(&self, sealed: Vec<u8>) -> Later<'_, Result<(), Refusal>> {
        Box::pin(async move { NodeHandle::take_next_secret(self, &sealed).await })
    }

    fn facts(&self) -> Facts {
        let facts = NodeHandle::facts(self);
        Facts { node: facts.node, name: facts.name, log_path: facts.log_path, lab: facts.lab }
    }

    fn shared_dir(&self) -> PathBuf {
        NodeHandle::facts(self).shared_dir
    }

    fn peers(&self) -> BTreeMap<NodeId, Peer> {
        // A node on a network says how to talk to it.
        let url = |text: String| if text.contains("://") { text } else { format!("http://{text}") };
        let known = |text: String| (!text.is_empty()).then(|| url(text));
        NodeHandle::peers(self)
            .into_iter()
            .map(|(id, facts)| {
                let peer = Peer {
                    process_id: (facts.process_id != 0).then_some(facts.process_id),
                    api_address: known(facts.api_address),
                    monitors: facts.monitors,
                };
                (id, peer)
            })
            .collect()
    }

    fn stop(&self) {
        NodeHandle::stop(self);
    }

    fn stop_cluster(&self) {
        NodeHandle::stop_cluster(self);
    }
}
