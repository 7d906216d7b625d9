//! This node's part in rotating the cluster secret ([`crate::security::secret_rotation`]).

use tokio::sync::oneshot;
use wolfden_api::Refusal;
use wolfden_api::codes::win32;

use super::Node;
use crate::security::cluster_secret::Secret;
use crate::security::secret_rotation;

impl Node {
    /// Takes the next secret, if it is the one that the nodes have agreed upon.
    pub(super) fn accept_next_secret(
        &mut self,
        next: Secret,
        reply: oneshot::Sender<Result<(), Refusal>>,
    ) {
        let identity = &mut self.parts.identity;
        if identity.secret == next {
            let _ = reply.send(Ok(()));
            return;
        }
        if !secret_rotation::is_announced(&self.parts.engine.state().hive, &next) {
            let text = "This node has not yet received the announcement of the new secret. Try \
                again in a moment.";
            let _ = reply.send(Err(Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text)));
            return;
        }

        identity.next_secret = Some(next);
        let (saved_tx, saved_rx) = oneshot::channel();
        self.parts.store.save_identity_with_ack(
            identity.clone(),
            self.parts.directory.clone(),
            Some(saved_tx),
        );
        self.publish_secrets();

        tokio::spawn(async move {
            let text = "This node could not write its identity file. Check the free space on its \
                disk, and try again.";
            let refusal = || Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_READY, text);
            let is_saved = saved_rx.await.unwrap_or(false);
            let _ = reply.send(if is_saved { Ok(()) } else { Err(refusal()) });
        });
    }

    /// Switches to the next secret once the cluster has committed the switch.
    pub(super) fn apply_secret_rotation(&mut self) {
        let mut secrets = self.parts.identity.secrets();
        if !secrets.apply_committed(&self.parts.engine.state().hive) {
            return;
        }

        let identity = &mut self.parts.identity;
        identity.secret = secrets.current;
        identity.next_secret = secrets.next;
        identity.former_secrets = secrets.previous;
        self.parts.store.save_identity(identity.clone(), self.parts.directory.clone());
        self.publish_secrets();
        self.parts.log.info(
            "CS",
            "the cluster secret was rotated; the previous one is no longer accepted".into(),
        );
    }

    fn publish_secrets(&self) {
        let secrets = self.parts.identity.secrets();
        self.parts.tls.update_secrets(&secrets);
        self.parts.secrets.send_replace(secrets);
    }
}
