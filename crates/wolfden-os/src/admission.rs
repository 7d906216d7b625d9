//! Admission control: which connections a listener keeps. Every listener of Wolfden uses it.
//!
//! Anybody can connect, so a connection begins *unauthenticated*. There are few of those and they
//! have little time. A new one is never refused: it displaces the oldest from the address that has
//! the most, so silent connections cannot lock anybody out. Once its client has authenticated, a
//! connection moves to a [`Pool`]. Each pool has its own limit, so one kind of client cannot use up
//! the connections of another.
//!
//! [`Admission`] does no I/O. An asynchronous server closes what it is told to and watches
//! [`Permit::time_left`]; a server with threads uses [`blocking`]. How much is read before
//! authentication is for each protocol to limit.

pub mod blocking;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How many rejections are logged before only every power of two is.
const LOGGED_REJECTIONS: u64 = 16;

/// What a listener grants to clients that have not authenticated yet.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// How many connections, at least 1.
    pub connections: usize,
    /// How long each may take, counted from `accept`, whatever it sends meanwhile.
    pub timeout: Duration,
}

impl Limits {
    /// For clients that authenticate as soon as they connect. The time allows for a machine that is
    /// very busy.
    pub const DEFAULT: Limits = Limits { connections: 64, timeout: Duration::from_secs(20) };
}

/// The authenticated connections of one kind of client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pool {
    /// Who they are, in the plural, for messages.
    pub clients: &'static str,
    /// How many connections they may have together.
    pub connections: usize,
}

/// Why a connection does not get into a pool. Nothing that it asks for may be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    /// All connections of this pool are in use.
    Full(Pool),
    /// It was evicted a moment ago.
    Evicted,
}

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Refused::Full(pool) => {
                write!(f, "{} connections are in use by {}", pool.connections, pool.clients)
            }
            Refused::Evicted => f.write_str("the connection had to make room for another"),
        }
    }
}

impl std::error::Error for Refused {}

/// The open connections of one listener. Clones share them.
#[derive(Clone)]
pub struct Admission {
    limits: Limits,
    table: Arc<Mutex<Table>>,
}

#[derive(Default)]
struct Table {
    /// By id, which is the order of arrival.
    entries: BTreeMap<u64, Entry>,
    /// A logical clock that is incremented whenever a connection arrives or its idle state is set.
    sequence: u64,
    rejections: u64,
}

struct Entry {
    source: Option<IpAddr>,
    /// `None` until the client has authenticated.
    pool: Option<Pool>,
    /// The value of `sequence` when the connection became idle. `None` while it must not be evicted
    /// from its pool.
    idle_since: Option<u64>,
    close: Box<dyn FnOnce() + Send>,
}

/// The place of one connection. Dropping it frees the place.
pub struct Permit {
    admission: Admission,
    id: u64,
    deadline: Instant,
}

impl Admission {
    /// Creates the admission control for a listener that has no connections yet.
    #[must_use]
    pub fn new(limits: Limits) -> Admission {
        Admission { limits, table: Arc::default() }
    }

    /// Takes in a connection that was just accepted from `source` (`None` for a Unix socket).
    /// `close` is called if it is evicted; it must not block, and must not use this admission.
    #[must_use]
    pub fn admit(&self, source: Option<IpAddr>, close: impl FnOnce() + Send + 'static) -> Permit {
        let mut table = self.lock();
        if table.count(None) >= self.limits.connections {
            table.evict_unauthenticated();
        }

        table.sequence += 1;
        let id = table.sequence;
        table
            .entries
            .insert(id, Entry { source, pool: None, idle_since: None, close: Box::new(close) });
        Permit { admission: self.clone(), id, deadline: Instant::now() + self.limits.timeout }
    }

    /// Evicts one connection when file descriptors are short: an unauthenticated one, or else the
    /// longest idle. False if there is neither.
    pub fn evict_one(&self) -> bool {
        let mut table = self.lock();
        table.evict_unauthenticated() || table.evict_idle(|_| true)
    }

    /// How many connections are in this pool; with `None`, how many are unauthenticated.
    #[must_use]
    pub fn count(&self, pool: Option<Pool>) -> usize {
        self.lock().count(pool)
    }

    /// Counts a rejected client. Returns the total so far if this rejection should be logged. The
    /// first few are logged, then ever fewer, so that nobody can fill the log.
    #[must_use]
    pub fn count_rejection(&self) -> Option<u64> {
        let mut table = self.lock();
        table.rejections += 1;
        let count = table.rejections;
        (count <= LOGGED_REJECTIONS || count.is_power_of_two()).then_some(count)
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Permit {
    /// Moves the connection to `pool`, because its client has authenticated; it may move again
    /// later. In a full pool it displaces the longest idle connection.
    ///
    /// # Errors
    /// [`Refused`]; the connection stays where it was.
    pub fn assign(&self, pool: Pool) -> Result<(), Refused> {
        let mut table = self.admission.lock();
        if table.entries.get(&self.id).ok_or(Refused::Evicted)?.pool == Some(pool) {
            return Ok(());
        }
        if table.count(Some(pool)) >= pool.connections
            && !table.evict_idle(|entry| entry.pool == Some(pool))
        {
            return Err(Refused::Full(pool));
        }

        table.entries.entry(self.id).and_modify(|entry| entry.pool = Some(pool));
        Ok(())
    }

    /// The pool of the connection; `None` before authentication and after eviction.
    #[must_use]
    pub fn pool(&self) -> Option<Pool> {
        self.admission.lock().entries.get(&self.id)?.pool
    }

    /// How long the client may still take to authenticate; `None` while it is in a pool.
    #[must_use]
    pub fn time_left(&self) -> Option<Duration> {
        self.pool().is_none().then(|| self.deadline.saturating_duration_since(Instant::now()))
    }

    /// Marks the connection as idle, which means that closing it now would cost the client nothing.
    /// A new connection is not idle.
    pub fn set_idle(&self, is_idle: bool) {
        let mut table = self.admission.lock();
        table.sequence += 1;
        let idle_since = is_idle.then_some(table.sequence);
        table.entries.entry(self.id).and_modify(|entry| entry.idle_since = idle_since);
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.admission.lock().entries.remove(&self.id);
    }
}

impl Table {
    fn count(&self, pool: Option<Pool>) -> usize {
        self.entries.values().filter(|entry| entry.pool == pool).count()
    }

    /// Evicts the oldest unauthenticated connection of the address that has the most. Returns false
    /// if there is none.
    fn evict_unauthenticated(&mut self) -> bool {
        // Each address's count and oldest id. `Reverse` makes the older connection win a tie.
        let mut by_source: BTreeMap<Option<IpAddr>, (usize, Reverse<u64>)> = BTreeMap::new();
        for (id, entry) in self.entries.iter().filter(|(_, entry)| entry.pool.is_none()) {
            let (count, _oldest) = by_source.entry(entry.source).or_insert((0, Reverse(*id)));
            *count += 1;
        }
        self.evict(by_source.into_values().max().map(|(_, Reverse(oldest))| oldest))
    }

    fn evict_idle(&mut self, is_candidate: impl Fn(&Entry) -> bool) -> bool {
        let candidates = self.entries.iter().filter(|(_, entry)| is_candidate(entry));
        let longest = candidates.filter_map(|(id, entry)| Some((entry.idle_since?, *id))).min();
        self.evict(longest.map(|(_, id)| id))
    }

    fn evict(&mut self, id: Option<u64>) -> bool {
        let Some(entry) = id.and_then(|id| self.entries.remove(&id)) else { return false };
        (entry.close)();
        true
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const OWNERS: Pool = Pool { clients: "owners", connections: 1 };
    const READERS: Pool = Pool { clients: "readers", connections: 2 };

    /// An admission of three unauthenticated connections, which have names.
    struct Listener {
        admission: Admission,
        closed: (mpsc::Sender<&'static str>, mpsc::Receiver<&'static str>),
    }

    impl Listener {
        fn new() -> Listener {
            Listener {
                admission: Admission::new(Limits { connections: 3, ..Limits::DEFAULT }),
                closed: mpsc::channel(),
            }
        }

        fn connect(&self, name: &'static str, host: u8) -> Permit {
            let closed = self.closed.0.clone();
            self.admission.admit(Some([10, 0, 0, host].into()), move || {
                closed.send(name).expect("the test listens")
            })
        }

        fn closed(&self) -> Vec<&'static str> {
            self.closed.1.try_iter().collect()
        }
    }

    #[test]
    fn flood_from_one_address_displaces_only_its_own_connections() {
        let listener = Listener::new();
        let owner = listener.connect("owner", 1);
        let flood = ["a", "b", "c", "d"].map(|name| listener.connect(name, 2));
        assert_eq!(listener.closed(), ["a", "b"]);
        assert_eq!(flood[0].assign(READERS), Err(Refused::Evicted));
        assert!(owner.time_left().is_some());
        assert_eq!((owner.assign(OWNERS), owner.time_left()), (Ok(()), None));
        drop(flood);
        assert_eq!(
            (listener.admission.count(None), listener.admission.count(Some(OWNERS))),
            (0, 1)
        );
    }

    #[test]
    fn full_pool_displaces_its_longest_idle_connection_and_no_other() {
        let listener = Listener::new();
        let [first, second, third] =
            ["first", "second", "third"].map(|name| listener.connect(name, 1));
        assert_eq!(
            [&first, &second, &third].map(|reader| reader.assign(READERS).is_ok()),
            [true, true, false]
        );
        let owner = listener.connect("owner", 1);
        assert_eq!(owner.assign(OWNERS), Ok(()));
        owner.set_idle(true);
        assert_eq!(third.assign(READERS), Err(Refused::Full(READERS)));
        second.set_idle(true);
        first.set_idle(true);
        assert_eq!((third.assign(READERS), listener.closed()), (Ok(()), vec!["second"]));
    }

    #[test]
    fn shortage_of_descriptors_takes_the_unauthenticated_first_and_never_a_busy_connection() {
        let listener = Listener::new();
        let [busy, idle, _silent] =
            ["busy", "idle", "silent"].map(|name| listener.connect(name, 1));
        assert_eq!((busy.assign(OWNERS), idle.assign(READERS)), (Ok(()), Ok(())));
        idle.set_idle(true);
        while listener.admission.evict_one() {}
        assert_eq!(listener.closed(), ["silent", "idle"]);
    }

    #[test]
    fn ever_fewer_rejections_are_logged() {
        let admission = Admission::new(Limits::DEFAULT);
        let logged: Vec<u64> = (0..200).filter_map(|_| admission.count_rejection()).collect();
        assert_eq!(logged, (1..=16).chain([32, 64, 128]).collect::<Vec<u64>>());
    }
}
