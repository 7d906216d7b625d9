//! Snapshots of the whole state: they replace a log prefix in a store and initialize new nodes.
//!
//! Serializing a large registry takes time and must not delay heartbeats. So the engine hands out
//! the current state ([`Effect::Snapshot`]), which is free, and continues; the caller serializes it
//! in the background and returns the bytes.

use bytes::Bytes;
use wolfden_api::{Level, Witness};

use crate::Component;
use crate::consensus::replicas::Replicas;
use crate::context::Context;
use crate::event::Effect;
use crate::outbox::Outbox;
use crate::replica::ReplicaRefusal;
use crate::witness::hosted_voter::HostedWitness;

/// Ensures that only one snapshot is serialized at a time.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    is_serializing: bool,
}

impl Snapshots {
    /// Whether a snapshot is due and none is being serialized.
    pub(crate) fn is_due(&self, cx: &Context, replicas: &Replicas) -> bool {
        !self.is_serializing
            && cx.has_state()
            && (replicas.own().snapshot_due() || witness_needs_snapshot(replicas))
    }

    pub(crate) fn request_if_due(&mut self, cx: &Context, replicas: &Replicas, out: &mut Outbox) {
        if self.is_due(cx, replicas) {
            self.is_serializing = true;
            out.push(Effect::Snapshot { index: replicas.own().applied(), state: cx.snapshot() });
        }
    }

    /// Hands the serialized state as of `index` to the replicas that need a snapshot.
    pub(crate) fn on_serialized(
        &mut self,
        cx: &Context,
        replicas: &mut Replicas,
        index: u64,
        data: Bytes,
        out: &mut Outbox,
    ) {
        self.is_serializing = false;

        let witness_result = replicas
            .witness_mut()
            .filter(|hosted| hosted.kind() == Witness::Disk)
            .map(HostedWitness::replica_mut)
            .filter(|witness| witness.snapshot_due() && index <= witness.applied())
            .map(|witness| witness.take_snapshot(index, data.clone()));
        let own_result = if replicas.own().snapshot_due() {
            Some(replicas.own_mut().take_snapshot(index, data))
        } else {
            None
        };

        for error in witness_result.into_iter().chain(own_result).filter_map(Result::err) {
            // `SnapshotIndex` means that a newer snapshot has arrived from the leader meanwhile.
            if !matches!(error, ReplicaRefusal::SnapshotIndex { .. }) {
                out.log(
                    cx,
                    Level::Debug,
                    Component::Gum,
                    format!("No snapshot was taken: {error}"),
                );
            }
        }
    }
}

/// A disk witness's log is compacted with this node's state, once the witness has applied at least
/// as much.
fn witness_needs_snapshot(replicas: &Replicas) -> bool {
    let hosted = replicas
        .witness()
        .filter(|witness| witness.kind() == Witness::Disk)
        .map(HostedWitness::replica);
    let applied = replicas.own().applied();
    hosted.is_some_and(|witness| {
        witness.snapshot_due() && applied <= witness.applied() && applied > witness.snapshot().index
    })
}
