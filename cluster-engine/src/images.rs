//! Snapshot images of the whole state: they replace a log prefix in a store and initialize new nodes.
//!
//! Serializing a large registry takes time and must not delay heartbeats. So the engine hands out the current state
//! ([`Effect::Image`]), which is free, and continues; the caller serializes it in the background and returns the bytes.

use bytes::Bytes;

use std::sync::Arc;

use crate::engine::Engine;
use crate::event::Effect;
use crate::quorum::Witness;
use crate::replica::Refused;
use crate::{Component, Level};

impl Engine {
    /// Is an image due that is not on its way?
    pub(crate) fn needs_image(&self) -> bool {
        !self.is_imaging && self.state.is_some() && (self.replica.snapshot_due() || self.witness_needs_image())
    }

    /// The disk's copy is compacted with the state of the node's own voter, once the witness is as far.
    fn witness_needs_image(&self) -> bool {
        let hosted = self.arbiter.hosted().filter(|h| h.kind == Witness::Disk).map(|h| &h.replica);
        let applied = self.replica.applied();
        hosted.is_some_and(|w| w.snapshot_due() && applied <= w.applied() && applied > w.snapshot().index)
    }

    pub(crate) fn order_image(&mut self) {
        if let Some(state) = self.state.as_ref().filter(|_| self.needs_image()) {
            let effect = Effect::Image { index: self.replica.applied(), state: Arc::clone(state) };
            self.is_imaging = true;
            self.push(effect);
        }
    }

    /// The state after everything up to `index` is written down.
    pub(crate) fn imaged(&mut self, index: u64, data: Bytes) {
        self.is_imaging = false;
        let for_witness = self
            .arbiter
            .hosted_mut()
            .filter(|h| h.kind == Witness::Disk && h.replica.snapshot_due() && index <= h.replica.applied())
            .map(|h| h.replica.take_snapshot(index, data.clone()));
        let own = self.replica.snapshot_due().then(|| self.replica.take_snapshot(index, data));
        for refused in for_witness.into_iter().chain(own).filter_map(Result::err) {
            // Meanwhile a newer one came from the leader.
            if !matches!(refused, Refused::SnapshotIndex { .. }) {
                self.note(Level::Debug, Component::Gum, format!("No snapshot was taken: {refused}"));
            }
        }
    }
}
