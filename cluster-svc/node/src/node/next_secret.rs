//! This node's part in rotating the cluster secret ([`crate::secrets`]).

use cluster_engine::{Refusal, code};
use tokio::sync::oneshot;

use super::Node;
use crate::secret::Secret;
use crate::secrets;

impl Node {
    /// Takes the next secret, if it is the one that the nodes have agreed upon.
    pub(super) fn take_next_secret(&mut self, next: Secret, answer: oneshot::Sender<Result<(), Refusal>>) {
        let identity = &mut self.parts.identity;
        if identity.secret == next {
            let _ = answer.send(Ok(()));
            return;
        }
        if !secrets::is_agreed(&self.parts.engine.state().hive, &next) {
            let text = "This node has not heard yet that the cluster is to get this secret. Try again in a moment.";
            let _ = answer.send(Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text)));
            return;
        }
        identity.next_secret = Some(next);
        let (safe, is_safe) = oneshot::channel();
        self.parts.store.save_identity_for(identity.clone(), self.parts.directory.clone(), Some(safe));
        self.tell_secrets();
        tokio::spawn(async move {
            let text = "This node could not write its identity file. Check the free space on its disk, and try again.";
            let refusal = || Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text);
            let _ = answer.send(is_safe.await.unwrap_or(false).then_some(()).ok_or_else(refusal));
        });
    }

    /// Uses the next secret once the nodes have agreed on that.
    pub(super) fn follow_secret(&mut self) {
        let mut secrets = self.parts.identity.secrets();
        if !secrets.follow(&self.parts.engine.state().hive) {
            return;
        }
        let identity = &mut self.parts.identity;
        (identity.secret, identity.next_secret, identity.former_secrets) =
            (secrets.present, secrets.next, secrets.former);
        self.parts.store.save_identity(identity.clone(), self.parts.directory.clone());
        self.tell_secrets();
        self.parts.log.line("CS", "the cluster secret was rotated; the previous one is no longer accepted".into());
    }

    fn tell_secrets(&self) {
        let secrets = self.parts.identity.secrets();
        if let Some(tls) = &self.parts.tls {
            tls.follow(&secrets);
        }
        self.parts.secrets.send_replace(secrets);
    }
}
