//! Connected clients: how many there are, which are active, and which has been idle longest.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Instant;

use axum::Router;
use axum::body::{Body, Bytes, HttpBody};
use axum::http::{Request, Response};
use hyper::body::{Frame, Incoming, SizeHint};
use hyper_util::service::TowerToHyperService;
use tokio::sync::Notify;

/// Everybody who is connected.
pub(super) struct Guests {
    most: usize,
    present: Mutex<BTreeMap<u64, Seat>>,
    /// How many there were so far; a number is never given twice.
    entered: AtomicU64,
    left: Notify,
}

struct Seat {
    work: Arc<AtomicUsize>,
    /// Since when there was none.
    since: Instant,
    leave: Arc<Notify>,
}

/// One connection; the last copy gives the place up.
#[derive(Clone)]
pub(super) struct Guest {
    place: Arc<Slot>,
    /// Requests under way, their answers included until they are taken.
    work: Arc<AtomicUsize>,
    leave: Arc<Notify>,
}

struct Slot {
    guests: Arc<Guests>,
    number: u64,
}

impl Guests {
    pub(super) fn new(most: usize) -> Guests {
        Guests { most, present: Mutex::default(), entered: AtomicU64::new(0), left: Notify::new() }
    }

    fn present(&self) -> MutexGuard<'_, BTreeMap<u64, Seat>> {
        self.present.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A place, if need be that of somebody idle; `None` when everybody is at work.
    pub(super) fn enter(self: &Arc<Self>, has_descriptor: bool) -> Option<Guest> {
        let is_full = !has_descriptor || self.present().len() >= self.most;
        if is_full && !self.dismiss_idle() {
            return None;
        }
        let (work, leave) = (Arc::new(AtomicUsize::new(0)), Arc::new(Notify::new()));
        let number = self.entered.fetch_add(1, Ordering::Relaxed);
        let seat = Seat { work: Arc::clone(&work), since: Instant::now(), leave: Arc::clone(&leave) };
        self.present().insert(number, seat);
        Some(Guest { place: Arc::new(Slot { guests: Arc::clone(self), number }), work, leave })
    }

    /// Asks the one that has been idle for longest to leave. False when nobody is idle.
    pub(super) fn dismiss_idle(&self) -> bool {
        let mut present = self.present();
        let is_idle = |seat: &Seat| seat.work.load(Ordering::Acquire) == 0;
        let idle = present.iter().filter(|(_, seat)| is_idle(seat)).min_by_key(|(_, seat)| seat.since);
        let Some(number) = idle.map(|(number, _)| *number) else { return false };
        // It counts no more: its connection closes within a moment.
        let gone = present.remove(&number);
        gone.inspect(|seat| seat.leave.notify_one()).is_some()
    }

    /// Comes back when nobody is connected any more.
    pub(super) async fn all_gone(&self) {
        loop {
            let left = self.left.notified();
            if self.present().is_empty() {
                return;
            }
            left.await;
        }
    }
}

impl Guest {
    /// Comes back when somebody else needs the place.
    pub(super) async fn asked_to_leave(&self) {
        self.leave.notified().await;
    }

    /// Is a request of it under way, or an answer not taken yet?
    pub(super) fn is_at_work(&self) -> bool {
        self.work.load(Ordering::Acquire) > 0
    }

    fn begin(&self) -> AtWork {
        self.work.fetch_add(1, Ordering::AcqRel);
        AtWork { guest: self.clone() }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.guests.present().remove(&self.number);
        self.guests.left.notify_waiters();
    }
}

/// A request under way.
struct AtWork {
    guest: Guest,
}

impl Drop for AtWork {
    fn drop(&mut self) {
        let Slot { guests, number } = &*self.guest.place;
        if let Some(seat) = guests.present().get_mut(number) {
            seat.since = Instant::now();
        }
        self.guest.work.fetch_sub(1, Ordering::AcqRel);
    }
}

/// The routes, for one guest.
pub(super) struct Service {
    routes: TowerToHyperService<Router>,
    guest: Guest,
}

impl Service {
    pub(super) fn new(routes: Router, guest: Guest) -> Service {
        Service { routes: TowerToHyperService::new(routes), guest }
    }
}

impl hyper::service::Service<Request<Incoming>> for Service {
    type Response = Response<Answer>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Answer>, Infallible>> + Send>>;

    fn call(&self, request: Request<Incoming>) -> Self::Future {
        let at_work = self.guest.begin();
        let answering = self.routes.call(request.map(Body::new));
        Box::pin(async move {
            let response = answering.await?;
            Ok(response.map(|body| Answer { body, _at_work: at_work }))
        })
    }
}

/// The body of an answer; until it is taken, or given up, its guest is at work.
pub(super) struct Answer {
    body: Body,
    _at_work: AtWork,
}

impl HttpBody for Answer {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_one_takes_the_place_of_the_idlest_and_never_of_one_at_work() {
        let guests = Arc::new(Guests::new(2));
        let first = guests.enter(true).expect("room");
        let second = guests.enter(true).expect("room");
        let work = first.begin();
        let third = guests.enter(true).expect("the second is idle");
        assert_eq!(guests.present().len(), 2);
        drop(second);
        assert_eq!(guests.present().len(), 2, "it was not counted any more");
        let more = third.begin();
        assert!(guests.enter(true).is_none(), "everybody is at work");
        drop(more);
        assert!(guests.enter(false).is_some(), "without a descriptor somebody has to leave as well");
        drop((work, first, third));
        assert!(guests.present().is_empty());
    }
}
