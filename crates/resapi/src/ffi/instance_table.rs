//! The open instances of this library, by the number that serves as their `RESID`.
//!
//! A `RESID` is a number that is never used twice, not a pointer: whatever a monitor passes in, the
//! worst that can happen is that it names no live instance.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use super::instance::Instance;

static INSTANCES: RwLock<BTreeMap<usize, Arc<Instance>>> = RwLock::new(BTreeMap::new());
static NEXT_ID: AtomicUsize = AtomicUsize::new(1);

/// Adds an instance and returns its id, which is never 0.
pub(super) fn insert(instance: Arc<Instance>) -> usize {
    let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
    INSTANCES.write().unwrap_or_else(PoisonError::into_inner).insert(id, instance);
    id
}

/// The instance with this id. The lock is released on return, so the type's code runs without it.
pub(super) fn find(id: usize) -> Option<Arc<Instance>> {
    INSTANCES.read().unwrap_or_else(PoisonError::into_inner).get(&id).cloned()
}

pub(super) fn remove(id: usize) -> Option<Arc<Instance>> {
    INSTANCES.write().unwrap_or_else(PoisonError::into_inner).remove(&id)
}
