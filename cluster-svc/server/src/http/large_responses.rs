//! Large responses: built in the background, a few at a time, within a budget.
//!
//! A response covering the whole cluster or registry can be many megabytes, and a client may read
//! it slowly or never. So clients share one copy ([`ResponseCache`]), and the total buffered is
//! limited: further requests wait a while and are then refused. Small responses bypass all this.
//! Clients with read-only tokens have a separate budget and worker, so that they delay nobody else.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use std::time::Duration;

use axum::body::Bytes;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wolfden_api::Refusal;
use wolfden_api::codes::win32::RPC_S_SERVER_TOO_BUSY;

/// Responses estimated below this size are built inline, outside the budget.
const INLINE_BYTES: usize = 64 * 1024;
/// How many large responses are built, or documents parsed, at a time. Each occupies a CPU.
const MAX_WORKERS: usize = 2;
/// Granularity of the memory budget: one semaphore permit.
const UNIT_BYTES: usize = 16 * 1024;
/// Memory of one budget, for large responses in flight: 96 MB.
const MAX_UNITS: u32 = 6 * 1024;
/// How long a request waits for memory budget, and for a worker.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(10);

static BUDGET: LazyLock<Budget> = LazyLock::new(|| Budget::new(MAX_WORKERS));
static READER_BUDGET: LazyLock<Budget> = LazyLock::new(|| Budget::new(1));

/// What one kind of client may use at a time.
struct Budget {
    workers: Arc<Semaphore>,
    memory: Arc<Semaphore>,
}

impl Budget {
    fn new(workers: usize) -> Budget {
        Budget {
            workers: Arc::new(Semaphore::new(workers)),
            memory: Arc::new(Semaphore::new(MAX_UNITS as usize)),
        }
    }

    /// The budget of the client that this task serves.
    fn current() -> &'static Budget {
        LazyLock::force(if super::is_serving_reader() { &READER_BUDGET } else { &BUDGET })
    }
}

/// A response body that counts against the budget until its last reader is done.
struct BudgetedBuffer {
    bytes: Vec<u8>,
    _budget: Option<OwnedSemaphorePermit>,
}

/// One reader's reference to a buffer.
struct BufferRef(Arc<BudgetedBuffer>);

impl AsRef<[u8]> for BufferRef {
    fn as_ref(&self) -> &[u8] {
        &self.0.bytes
    }
}

impl BudgetedBuffer {
    fn into_bytes(self: Arc<BudgetedBuffer>) -> Bytes {
        Bytes::from_owner(BufferRef(self))
    }
}

/// Acquires a permit for CPU-heavy work. Move it to the thread that does the work, which continues
/// if the client disconnects.
///
/// # Errors
/// 1723 (`RPC_S_SERVER_TOO_BUSY`) on timeout.
pub async fn acquire_worker() -> Result<OwnedSemaphorePermit, Refusal> {
    acquire(&Budget::current().workers, 1).await
}

/// Builds a response body with `render`. `estimated_bytes` may be rough.
///
/// # Errors
/// 1723 (`RPC_S_SERVER_TOO_BUSY`) if no budget or worker becomes free in time.
pub async fn build(
    estimated_bytes: usize,
    render: impl FnOnce() -> Vec<u8> + Send + 'static,
) -> Result<Bytes, Refusal> {
    get_or_build(estimated_bytes, || None, render).await.map(BudgetedBuffer::into_bytes)
}

/// Returns the `cached` buffer, or builds one. The cache is checked again after waiting, since
/// another request may have filled it.
async fn get_or_build(
    estimated_bytes: usize,
    cached: impl Fn() -> Option<Arc<BudgetedBuffer>>,
    render: impl FnOnce() -> Vec<u8> + Send + 'static,
) -> Result<Arc<BudgetedBuffer>, Refusal> {
    if let Some(cached) = cached() {
        return Ok(cached);
    }
    if estimated_bytes < INLINE_BYTES {
        return Ok(Arc::new(BudgetedBuffer { bytes: render(), _budget: None }));
    }

    // Acquire the budget first, so that waiting for it does not occupy a worker.
    let memory = &Budget::current().memory;
    let mut budget = acquire(memory, budget_units(estimated_bytes)).await?;
    let worker = acquire_worker().await?;
    if let Some(cached) = cached() {
        return Ok(cached);
    }

    let bytes = tokio::task::spawn_blocking(render).await.map_err(|_| too_busy())?;
    drop(worker);

    let needed = budget_units(bytes.len()) as usize;
    match budget.num_permits().checked_sub(needed) {
        Some(surplus) => drop(budget.split(surplus)),
        // The estimate was too low. The buffer may exceed the budget, but is charged as far as
        // possible.
        None => {
            let missing = u32::try_from(needed - budget.num_permits()).unwrap_or(MAX_UNITS);
            if let Ok(more) = Arc::clone(memory).try_acquire_many_owned(missing) {
                budget.merge(more);
            }
        }
    }
    Ok(Arc::new(BudgetedBuffer { bytes, _budget: Some(budget) }))
}

fn budget_units(bytes: usize) -> u32 {
    u32::try_from(bytes / UNIT_BYTES + 1).unwrap_or(MAX_UNITS).min(MAX_UNITS)
}

async fn acquire(semaphore: &Arc<Semaphore>, count: u32) -> Result<OwnedSemaphorePermit, Refusal> {
    let permit =
        tokio::time::timeout(ACQUIRE_TIMEOUT, Arc::clone(semaphore).acquire_many_owned(count))
            .await;
    permit.ok().and_then(Result::ok).ok_or_else(too_busy)
}

fn too_busy() -> Refusal {
    let text =
        "Too many expensive requests or large downloads are in progress. Try again in a moment.";
    Refusal::new(RPC_S_SERVER_TOO_BUSY, text)
}

/// A cached response.
struct CacheEntry {
    /// The version of the state from which the response was built.
    version: u64,
    /// The response lives only while a client is reading it.
    buffer: Weak<BudgetedBuffer>,
}

/// Responses that are being downloaded, shared with clients that ask for the same.
#[derive(Clone, Default)]
pub struct ResponseCache {
    /// By cache key.
    entries: Arc<Mutex<BTreeMap<String, CacheEntry>>>,
}

impl ResponseCache {
    /// The response for `key` at state `version`; built only if no client is still reading the same
    /// one.
    ///
    /// # Errors
    /// As [`build`].
    pub(crate) async fn get_or_build(
        &self,
        key: &str,
        version: u64,
        estimated_bytes: usize,
        render: impl FnOnce() -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes, Refusal> {
        let buffer = get_or_build(estimated_bytes, || self.find(key, version), render).await?;
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|_, entry| entry.buffer.strong_count() > 0);
        entries.insert(key.to_owned(), CacheEntry { version, buffer: Arc::downgrade(&buffer) });
        drop(entries);
        Ok(buffer.into_bytes())
    }

    fn find(&self, key: &str, version: u64) -> Option<Arc<BudgetedBuffer>> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.get(key).filter(|entry| entry.version == version)?.buffer.upgrade()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn identical_responses_are_shared_while_in_use() {
        let (cache, count) = (ResponseCache::default(), Arc::new(AtomicUsize::new(0)));
        let request = |version| {
            let count = Arc::clone(&count);
            cache.get_or_build("a", version, INLINE_BYTES, move || {
                count.fetch_add(1, Ordering::Relaxed);
                vec![7; 3 * INLINE_BYTES]
            })
        };
        let first = request(1).await.expect("within budget");
        let second = request(1).await.expect("within budget");
        assert_eq!(first.as_ptr(), second.as_ptr());
        assert_eq!(count.load(Ordering::Relaxed), 1);
        let other = request(2).await.expect("within budget");
        assert_eq!(count.load(Ordering::Relaxed), 2, "rebuilt for another version of the state");
        drop((first, second, other));
        request(2).await.expect("within budget");
        assert_eq!(count.load(Ordering::Relaxed), 3, "rebuilt after the last reader dropped it");
    }

    #[tokio::test(start_paused = true)]
    async fn response_over_the_memory_budget_is_refused_after_timeout() {
        let half = MAX_UNITS as usize / 2 * UNIT_BYTES + UNIT_BYTES;
        let first = build(half, || vec![0; INLINE_BYTES]).await.expect("within budget");
        let second = build(half, move || vec![0; half])
            .await
            .expect("the first one was smaller than estimated");
        assert_eq!(
            build(half, Vec::new).await.expect_err("over budget").code,
            RPC_S_SERVER_TOO_BUSY
        );
        assert!(build(1, || vec![1]).await.is_ok(), "small responses bypass the budget");
        drop((first, second));
        assert!(build(half, Vec::new).await.is_ok());
    }
}
