//! Replicas in one process share states: one applies an entry and the others reuse the result.
//! Sweeps, large simulated clusters and the dashboard would otherwise spend most of their time and
//! memory on identical copies.
//!
//! Sharing assumes that the state machine is deterministic, and so cannot test that it is. Storms
//! and scenarios test determinism, so they run with [`ApplyMode::Traced`](crate::ApplyMode::Traced)
//! instead.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use clusreg::VecMap;

use crate::replica::Payload;
use crate::state::{Applied, ClusterState};

/// How many log indexes of results are cached for lagging replicas.
const CACHED_ENTRIES: u64 = 32;

/// State shared by the replicas in one process.
#[derive(Clone, Default)]
pub struct SharedApplyCache(Arc<Mutex<CacheInner>>);

#[derive(Default)]
struct CacheInner {
    transitions: VecMap<u64, Vec<Transition>>,
    /// The last snapshot that was encoded or decoded.
    snapshot: Option<(Bytes, Arc<ClusterState>)>,
}

/// The result of applying one entry to one state.
struct Transition {
    before: Arc<ClusterState>,
    payload: Payload,
    after: Arc<ClusterState>,
    applied: Arc<Applied>,
}

impl SharedApplyCache {
    /// Serializes a state and caches it, so that replicas starting from these bytes skip decoding.
    #[must_use]
    pub fn encode(&self, state: ClusterState) -> Bytes {
        let data = Bytes::from(state.to_bytes());
        self.lock().snapshot = Some((data.clone(), Arc::new(state)));
        data
    }

    /// Applies the entry to `state`, reusing another replica's result if there is one. `None` if
    /// the entry cannot be decoded.
    pub(crate) fn apply(
        &self,
        state: &mut Arc<ClusterState>,
        index: u64,
        payload: Payload,
    ) -> Option<Arc<Applied>> {
        let mut cache = self.lock();
        let steps = cache.transitions.entry(index).or_default();
        let is_same =
            |step: &&Transition| Arc::ptr_eq(&step.before, state) && step.payload == payload;
        if let Some(step) = steps.iter().find(is_same) {
            *state = Arc::clone(&step.after);
            return Some(Arc::clone(&step.applied));
        }

        let mut after = ClusterState::clone(state);
        let applied = Arc::new(after.apply_payload(index, &payload, false)?);
        // Share an equal state if one exists, so that the next entry is found by the pointer test
        // above.
        if let Some(step) = steps.iter().find(|step| *step.after == after) {
            *state = Arc::clone(&step.after);
            return Some(applied);
        }

        let before = std::mem::replace(state, Arc::new(after));
        steps.push(Transition {
            before,
            payload,
            after: Arc::clone(state),
            applied: Arc::clone(&applied),
        });
        cache.transitions.remove_before(&index.saturating_sub(CACHED_ENTRIES));
        Some(applied)
    }

    /// Decodes a snapshot once for all replicas, reusing an equal state that one of them reached by
    /// applying entries.
    pub(crate) fn decode(
        &self,
        data: &Bytes,
        read: impl FnOnce() -> Option<ClusterState>,
    ) -> Option<Arc<ClusterState>> {
        let mut cache = self.lock();
        if let Some((last, state)) = &cache.snapshot
            && (std::ptr::eq::<[u8]>(&**last, &**data) || last == data)
        {
            return Some(Arc::clone(state));
        }

        let state = read()?;
        let equal = cache
            .transitions
            .get(&state.applied)
            .into_iter()
            .flatten()
            .find(|step| *step.after == state);
        let state = equal.map_or_else(|| Arc::new(state), |step| Arc::clone(&step.after));
        cache.snapshot = Some((data.clone(), Arc::clone(&state)));
        Some(state)
    }

    fn lock(&self) -> MutexGuard<'_, CacheInner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for SharedApplyCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SharedApplyCache")
    }
}
