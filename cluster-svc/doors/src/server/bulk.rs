//! Large responses: built in the background, a few at a time, within a budget.
//!
//! A response covering the whole cluster or registry can be many megabytes, and a client may read it slowly or never.
//! So clients share one copy ([`Shelf`]), and the total buffered is limited: further requests wait a while and are then
//! refused. Small responses bypass all this.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use std::time::Duration;

use axum::body::Bytes;
use cluster_engine::Refusal;
use resapi_sys_mock::codes::win32::RPC_S_SERVER_TOO_BUSY;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// What is likely to be smaller than this, in bytes, is made on the spot.
const SMALL: usize = 64 * 1024;
/// How many big answers are made, and documents read, at a time. Each takes a processor.
const MAX_MAKERS: usize = 2;
/// The budget is counted in units of so many bytes.
const UNIT: usize = 16 * 1024;
/// How many units of big answers may be on their way in this process: 96 MB.
const MAX_UNITS: u32 = 6 * 1024;
/// How long a client waits for room, and for its turn.
const PATIENCE: Duration = Duration::from_secs(10);

static MAKERS: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(MAX_MAKERS)));
static ROOM: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(MAX_UNITS as usize)));

/// Bytes that count until the last of those who take them has them, or is gone.
struct Held {
    bytes: Vec<u8>,
    _room: Option<OwnedSemaphorePermit>,
}

/// One of those who take them.
struct Share(Arc<Held>);

impl AsRef<[u8]> for Share {
    fn as_ref(&self) -> &[u8] {
        &self.0.bytes
    }
}

impl Held {
    fn share(self: Arc<Held>) -> Bytes {
        Bytes::from_owner(Share(self))
    }
}

/// A turn for heavy work, which lasts until it is dropped. Work on another thread keeps it there, because it goes on when its
/// client has hung up.
///
/// # Errors
/// 1723 when there is none in time.
pub async fn turn() -> Result<OwnedSemaphorePermit, Refusal> {
    take(&MAKERS, 1).await
}

/// Makes an answer of `about` so many bytes; a guess will do.
///
/// # Errors
/// 1723 when there is no room and no turn in time.
pub async fn make(about: usize, make: impl FnOnce() -> Vec<u8> + Send + 'static) -> Result<Bytes, Refusal> {
    held(about, || None, make).await.map(Held::share)
}

/// `known` is asked when it would have to be made: somebody else may have made it meanwhile.
async fn held(
    about: usize,
    known: impl Fn() -> Option<Arc<Held>>,
    make: impl FnOnce() -> Vec<u8> + Send + 'static,
) -> Result<Arc<Held>, Refusal> {
    if let Some(known) = known() {
        return Ok(known);
    }
    if about < SMALL {
        return Ok(Arc::new(Held { bytes: make(), _room: None }));
    }
    // Room first: who waits for it does not keep others from making theirs.
    let mut room = take(&ROOM, units(about)).await?;
    let turn = turn().await?;
    if let Some(known) = known() {
        return Ok(known);
    }
    let bytes = tokio::task::spawn_blocking(make).await.map_err(|_| busy())?;
    drop(turn);
    let needed = units(bytes.len()) as usize;
    match room.num_permits().checked_sub(needed) {
        Some(surplus) => drop(room.split(surplus)),
        // The guess was too low. What is there may go over the budget once, but counts as far as there is room.
        None => {
            let missing = u32::try_from(needed - room.num_permits()).unwrap_or(MAX_UNITS);
            if let Ok(more) = Arc::clone(&ROOM).try_acquire_many_owned(missing) {
                room.merge(more);
            }
        }
    }
    Ok(Arc::new(Held { bytes, _room: Some(room) }))
}

fn units(bytes: usize) -> u32 {
    u32::try_from(bytes / UNIT + 1).unwrap_or(MAX_UNITS).min(MAX_UNITS)
}

async fn take(from: &Arc<Semaphore>, count: u32) -> Result<OwnedSemaphorePermit, Refusal> {
    let taken = tokio::time::timeout(PATIENCE, Arc::clone(from).acquire_many_owned(count)).await;
    taken.ok().and_then(Result::ok).ok_or_else(busy)
}

fn busy() -> Refusal {
    let text = "Too many expensive requests or large downloads are in progress. Try again in a moment.";
    Refusal::new(RPC_S_SERVER_TOO_BUSY, text)
}

/// An answer, with the number of the state that it was made from. It is there for as long as somebody takes it.
type Shelved = (u64, Weak<Held>);

/// Responses that are being downloaded, shared with clients that ask for the same.
#[derive(Clone, Default)]
pub struct Shelf {
    /// By what they are about.
    answers: Arc<Mutex<BTreeMap<String, Shelved>>>,
}

impl Shelf {
    /// The answer about `subject` from the state number `version`; made unless somebody still takes the same one.
    ///
    /// # Errors
    /// As [`make`].
    pub(crate) async fn share(
        &self,
        subject: &str,
        version: u64,
        about: usize,
        make: impl FnOnce() -> Vec<u8> + Send + 'static,
    ) -> Result<Bytes, Refusal> {
        let held = held(about, || self.find(subject, version), make).await?;
        let mut answers = self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        answers.retain(|_, (_, held)| held.strong_count() > 0);
        answers.insert(subject.to_owned(), (version, Arc::downgrade(&held)));
        drop(answers);
        Ok(held.share())
    }

    fn find(&self, subject: &str, version: u64) -> Option<Arc<Held>> {
        let answers = self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        answers.get(subject).filter(|(known, _)| *known == version)?.1.upgrade()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn those_who_ask_for_the_same_share_it_as_long_as_somebody_takes_it() {
        let (shelf, count) = (Shelf::default(), Arc::new(AtomicUsize::new(0)));
        let ask = |version| {
            let count = Arc::clone(&count);
            shelf.share("a", version, SMALL, move || {
                count.fetch_add(1, Ordering::Relaxed);
                vec![7; 3 * SMALL]
            })
        };
        let first = ask(1).await.expect("room");
        let second = ask(1).await.expect("room");
        assert_eq!(first.as_ptr(), second.as_ptr());
        assert_eq!(count.load(Ordering::Relaxed), 1);
        let other = ask(2).await.expect("room");
        assert_eq!(count.load(Ordering::Relaxed), 2, "another state");
        drop((first, second, other));
        ask(2).await.expect("room");
        assert_eq!(count.load(Ordering::Relaxed), 3, "nobody took it any more");
    }

    #[tokio::test(start_paused = true)]
    async fn who_wants_more_than_there_is_room_for_is_refused_in_the_end() {
        let half = MAX_UNITS as usize / 2 * UNIT + UNIT;
        let taken = make(half, || vec![0; SMALL]).await.expect("room");
        let more = make(half, move || vec![0; half]).await.expect("the first one was smaller than thought");
        assert_eq!(make(half, Vec::new).await.expect_err("no room").code, RPC_S_SERVER_TOO_BUSY);
        assert!(make(1, || vec![1]).await.is_ok(), "small answers need none");
        drop((taken, more));
        assert!(make(half, Vec::new).await.is_ok());
    }
}
