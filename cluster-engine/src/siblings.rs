//! Replicas in one process share states: one applies an entry and the others reuse the result. Sweeps, large simulated
//! clusters and the dashboard would otherwise spend most of their time and memory on identical copies.
//!
//! This assumes that the state machine is deterministic, and cannot show it. Storms and scenarios, which do, run with
//! [`ApplyMode::Traced`](crate::ApplyMode::Traced) instead.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use clusreg::VecMap;

use crate::replica::Payload;
use crate::state::{Applied, ClusterState};

/// Results are kept for those who are so many entries behind.
const KEPT: u64 = 32;

/// State shared by the replicas in one process.
#[derive(Clone, Default)]
pub struct Siblings(Arc<Mutex<Known>>);

#[derive(Default)]
struct Known {
    steps: VecMap<u64, Vec<Step>>,
    /// The last state that was read from an image.
    image: Option<(Bytes, Arc<ClusterState>)>,
}

/// An entry that was applied.
struct Step {
    before: Arc<ClusterState>,
    payload: Payload,
    after: Arc<ClusterState>,
    applied: Arc<Applied>,
}

impl Siblings {
    /// Serializes a state. Siblings starting from these bytes skip decoding.
    #[must_use]
    pub fn write(&self, state: ClusterState) -> Bytes {
        let data = Bytes::from(state.to_bytes());
        self.known().image = Some((data.clone(), Arc::new(state)));
        data
    }

    /// What the entry makes of the state: another one's result, or worked out here. `None`: it cannot be read.
    pub(crate) fn apply(&self, state: &mut Arc<ClusterState>, index: u64, payload: Payload) -> Option<Arc<Applied>> {
        let mut known = self.known();
        let steps = known.steps.entry(index).or_default();
        let is_same = |step: &&Step| Arc::ptr_eq(&step.before, state) && step.payload == payload;
        if let Some(step) = steps.iter().find(is_same) {
            *state = Arc::clone(&step.after);
            return Some(Arc::clone(&step.applied));
        }
        let mut after = ClusterState::clone(state);
        let applied = Arc::new(after.advance(index, &payload, false)?);
        if let Some(step) = steps.iter().find(|step| *step.after == after) {
            *state = Arc::clone(&step.after);
            return Some(applied);
        }
        let before = std::mem::replace(state, Arc::new(after));
        steps.push(Step { before, payload, after: Arc::clone(state), applied: Arc::clone(&applied) });
        known.steps.remove_before(&index.saturating_sub(KEPT));
        Some(applied)
    }

    /// The state in an image, read once for all. One that somebody has come to by applying entries is the same.
    pub(crate) fn read(&self, data: &Bytes, read: impl FnOnce() -> Option<ClusterState>) -> Option<Arc<ClusterState>> {
        let mut known = self.known();
        if let Some((_, state)) =
            known.image.as_ref().filter(|(last, _)| std::ptr::eq::<[u8]>(&**last, &**data) || last == data)
        {
            return Some(Arc::clone(state));
        }
        let state = read()?;
        let alike = known.steps.get(&state.applied).into_iter().flatten().find(|step| *step.after == state);
        let state = alike.map_or_else(|| Arc::new(state), |step| Arc::clone(&step.after));
        known.image = Some((data.clone(), Arc::clone(&state)));
        Some(state)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Siblings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Siblings")
    }
}
