//! Ownership of a shared disk or share, in real time. The owner *defends* its reservation by
//! renewing it periodically on a dedicated thread. Another node *challenges* the owner by watching
//! the reservation, and takes it only if the renewals have stopped.
//!
//! The rules are in [`wolfden_api::reservation`]; this file adds a monotonic clock, a thread and a
//! way to stop. Used by the Physical Disk and the File Share Witness. `acquire` blocks; every other
//! method may be called meanwhile, and `release` cancels it.
//!
//! In maintenance mode the owner keeps a disk that is unavailable, and reserves it again if it
//! comes back without a reservation. A reservation that another node has taken is still lost.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Error, Result};
use wolfden_api::reservation::{
    ArbitrationTiming, Challenge, ChallengeStep, Contender, DefenceTimer, Holder, logged,
};
use wolfden_os::lab_clock::Instant;

use crate::storage::reservation_store::ReservationStore;

/// How often a write is retried after another node changed the record first.
const MAX_WRITE_ATTEMPTS: u32 = 64;
/// Stack size of the defending thread.
const DEFENDER_STACK_BYTES: usize = 256 * 1024;

/// Called once, on the defending thread, when ownership is lost involuntarily; the text gives the
/// cause.
pub(crate) type OnLost = Box<dyn Fn(&str) + Send>;

/// Receives a message about each arbitration step, for the resource's log.
pub(crate) type LogFn = Box<dyn Fn(&str) + Send + Sync>;

/// Returns whether the disk is in maintenance mode now.
pub(crate) type MaintenanceCheck = Box<dyn Fn() -> bool + Send + Sync>;

/// One resource instance's claim to one disk.
pub(crate) struct Ownership {
    shared: Arc<Shared>,
    /// Held throughout `acquire`, so that only one arbitration runs at a time.
    acquiring: Mutex<()>,
}

struct Shared {
    contender: Contender,
    log: LogFn,
    maintenance_check: OnceLock<MaintenanceCheck>,
    epoch: Instant,
    state: Mutex<State>,
    changed: Condvar,
    /// Held during a defence, so that a release can wait for its end. Locked before `state`.
    defending: Mutex<()>,
}

#[derive(Default)]
struct State {
    /// Counts releases; an `acquire` that sees it change is aborted.
    releases: u64,
    tenure_count: u64,
    tenure: Option<Tenure>,
    /// The defending threads that may still run. The thread of a released tenure exits by itself.
    defenders: Vec<thread::JoinHandle<()>>,
}

/// One uninterrupted period of ownership.
struct Tenure {
    id: u64,
    store: ReservationStore,
    defence: DefenceTimer,
    on_lost: OnLost,
}

impl Ownership {
    /// Creates an instance that owns nothing. `node` is the name of this node. Each step is passed
    /// to `log`, on whichever thread takes it; defences are logged only the first time and on
    /// errors.
    pub(crate) fn new(node: &str, log: LogFn) -> Ownership {
        let contender = Contender { node: node.to_owned(), key: wolfden_os::random::u64() };
        let shared = Shared {
            contender,
            log,
            maintenance_check: OnceLock::new(),
            epoch: Instant::now(),
            state: Mutex::default(),
            changed: Condvar::new(),
            defending: Mutex::new(()),
        };
        Ownership { shared: Arc::new(shared), acquiring: Mutex::new(()) }
    }

    /// Lets the owner keep an unavailable disk whenever `check` returns true.
    pub(crate) fn with_maintenance_check(self, check: MaintenanceCheck) -> Ownership {
        self.shared.maintenance_check.get_or_init(|| check);
        self
    }

    /// Arbitrates for the disk and, on winning, defends it from then on. For the current owner only
    /// `on_lost` is replaced. `should_continue` is polled a few times per interval.
    ///
    /// # Errors
    /// `ERROR_QUORUM_OWNER_ALIVE` if the holder is alive; `ERROR_OPERATION_ABORTED` if
    /// `should_continue` returned false or `release` was called; `ERROR_BUSY` if too many nodes
    /// change the record at once; `ERROR_NOT_READY` if the storage path is cut; file system errors.
    pub(crate) fn acquire(
        &self,
        store: &ReservationStore,
        timing: ArbitrationTiming,
        on_lost: OnLost,
        should_continue: impl FnMut() -> bool,
    ) -> Result {
        let _lock = self.acquiring.lock().unwrap_or_else(PoisonError::into_inner);
        let started_ms = self.shared.now_ms();
        let releases_at_start = {
            let mut state = self.shared.state();
            if let Some(tenure) =
                state.tenure.as_mut().filter(|tenure| !tenure.defence.is_lost(started_ms))
            {
                tenure.on_lost = on_lost;
                drop(state);
                self.shared.emit_log(
                    "arbitration won at once: this node holds the reservation already and defends \
                     it",
                );
                return Ok(());
            }
            state.releases
        };

        let result = self.challenge(store, timing, on_lost, releases_at_start, should_continue);
        let took_ms = self.shared.now_ms() - started_ms;
        let message = match &result {
            Ok(()) => format!(
                "arbitration won after {took_ms} ms; the reservation is defended every {} ms from \
                 now on",
                timing.interval_ms
            ),
            Err(failure) => format!("arbitration lost after {took_ms} ms: {}", failure.message),
        };
        self.shared.emit_log(&message);
        result
    }

    /// Watches the reservation until this node can take it or the holder proves to be alive.
    fn challenge(
        &self,
        store: &ReservationStore,
        timing: ArbitrationTiming,
        on_lost: OnLost,
        releases_at_start: u64,
        mut should_continue: impl FnMut() -> bool,
    ) -> Result {
        let mut challenge = Challenge::new(self.shared.contender.clone(), timing);
        let mut lost_races = 0;
        let mut has_logged_holder = false;

        loop {
            let version = store.read()?;
            let now_ms = self.shared.now_ms();
            let holder = version.record.holder.as_ref();
            match challenge.observe(now_ms, &version.record) {
                ChallengeStep::Take(record) => {
                    if store.write(version.serial, &record)? {
                        self.shared.emit_log(&takeover_message(
                            &self.shared.contender,
                            holder,
                            |holder| challenge.wait_ms(holder),
                        ));
                        return self.begin_tenure(
                            store,
                            DefenceTimer::new(timing.interval_ms, now_ms),
                            on_lost,
                            releases_at_start,
                        );
                    }

                    lost_races += 1;
                    if lost_races > MAX_WRITE_ATTEMPTS {
                        return Err(Error::new(
                            win32::ERROR_BUSY,
                            "the reservation keeps changing; too many nodes are arbitrating for it",
                        ));
                    }
                }
                ChallengeStep::Wait(ms) => {
                    if !has_logged_holder && let Some(holder) = holder {
                        has_logged_holder = true;
                        self.shared.emit_log(&format!(
                            "{} {} holds the reservation and promises to defend it every {} ms; \
                             waiting {} ms to see whether it does",
                            logged::FOUND_HOLDER,
                            holder.node,
                            holder.interval_ms,
                            challenge.wait_ms(holder)
                        ));
                    }
                    self.shared.sleep_unless_released(releases_at_start, ms);
                }
                ChallengeStep::Refused(holder) => {
                    return Err(Error::new(
                        win32::ERROR_QUORUM_OWNER_ALIVE,
                        format!(
                            "node {} holds it and defends it; take it offline there first",
                            holder.node
                        ),
                    ));
                }
            }

            if self.shared.state().releases != releases_at_start || !should_continue() {
                return Err(Error::new(
                    win32::ERROR_OPERATION_ABORTED,
                    "arbitration was aborted because the resource is stopping",
                ));
            }
        }
    }

    /// Records a reservation that was just won, and starts the thread that defends it.
    fn begin_tenure(
        &self,
        store: &ReservationStore,
        defence: DefenceTimer,
        on_lost: OnLost,
        releases_at_start: u64,
    ) -> Result {
        let tenure_id = {
            let mut state = self.shared.state();
            state.tenure_count += 1;
            let tenure_id = state.tenure_count;
            state.tenure = Some(Tenure { id: tenure_id, store: store.clone(), defence, on_lost });
            tenure_id
        };

        let shared = Arc::clone(&self.shared);
        let defender =
            thread::Builder::new().name("defence".into()).stack_size(DEFENDER_STACK_BYTES);
        match defender.spawn(move || shared.defend(tenure_id)) {
            Ok(defender) => {
                let defenders = &mut self.shared.state().defenders;
                defenders.retain(|earlier| !earlier.is_finished());
                defenders.push(defender);
            }
            Err(error) => {
                let _ = self.release();
                return Err(Error::from(error));
            }
        }

        if self.shared.state().releases != releases_at_start {
            // `release` was called while the record was being written, so release what was just
            // won.
            self.release()?;
            return Err(Error::new(
                win32::ERROR_OPERATION_ABORTED,
                "arbitration was aborted because the resource is stopping",
            ));
        }
        Ok(())
    }

    /// Defends the reservation at once, as in maintenance mode, so that a disk that has only just
    /// come back is not lost when the mode ends. Returns whether that succeeded.
    pub(crate) fn reclaim(&self) -> bool {
        let tenure_id = self.shared.state().tenure.as_ref().map(|tenure| tenure.id);
        tenure_id.is_some_and(|id| {
            matches!(self.shared.defend_once(id, || true), DefenceResult::Defended)
        })
    }

    /// Whether this instance owns the disk, judging by the time of its last defence.
    pub(crate) fn is_held(&self) -> bool {
        let now_ms = self.shared.now_ms();
        self.shared.state().tenure.as_ref().is_some_and(|tenure| !tenure.defence.is_lost(now_ms))
    }

    /// Whether this instance has won the disk, and has neither released it nor found it lost.
    pub(crate) fn is_defending(&self) -> bool {
        self.shared.state().tenure.is_some()
    }

    /// Reads the record and checks that it names this instance as the holder.
    ///
    /// # Errors
    /// `ERROR_QUORUM_OWNER_ALIVE` with the name of the current holder, `ERROR_INVALID_STATE` when
    /// there is none, file system errors.
    pub(crate) fn check(&self, store: &ReservationStore) -> Result {
        let record = store.read()?.record;
        if record.is_held_by(&self.shared.contender) {
            return Ok(());
        }

        match record.holder {
            Some(holder) => Err(Error::new(
                win32::ERROR_QUORUM_OWNER_ALIVE,
                format!("node {} holds the reservation now", holder.node),
            )),
            None => Err(Error::new(
                win32::ERROR_INVALID_STATE,
                "nobody holds the reservation; bring the resource online again",
            )),
        }
    }

    /// Stops defending and releases the disk; aborts a running `acquire`. Does nothing else if the
    /// disk is not owned.
    ///
    /// # Errors
    /// File system errors; the reservation then stays on the disk, undefended.
    pub(crate) fn release(&self) -> Result {
        let tenure = {
            let mut state = self.shared.state();
            state.releases += 1;
            state.tenure.take()
        };
        self.shared.changed.notify_all();

        // Wait for a defence in progress, which could otherwise write to the disk after the
        // resource is offline.
        drop(self.shared.defending.lock());
        let Some(tenure) = tenure.filter(|tenure| tenure.store.is_disk_present()) else {
            return Ok(());
        };

        for _ in 0..MAX_WRITE_ATTEMPTS {
            let version = tenure.store.read()?;
            let mut record = version.record;
            record.release(&self.shared.contender);
            if tenure.store.write(version.serial, &record)? {
                self.shared
                    .emit_log(&format!("{}; any node may take it at once", logged::RELEASED));
                return Ok(());
            }
        }
        Err(Error::new(
            win32::ERROR_BUSY,
            "the reservation keeps changing; this node no longer defends it",
        ))
    }
}

impl Drop for Ownership {
    fn drop(&mut self) {
        let _ = self.release();

        // After Close nothing may log or call back. A defender whose `on_lost` drops this cannot
        // wait for itself.
        let defenders = std::mem::take(&mut self.shared.state().defenders);
        for defender in defenders
            .into_iter()
            .filter(|defender| defender.thread().id() != thread::current().id())
        {
            let _ = defender.join();
        }
    }
}

/// The log message for a reservation that was just taken from `previous`.
fn takeover_message(
    contender: &Contender,
    previous: Option<&Holder>,
    wait_ms: impl Fn(&Holder) -> u64,
) -> String {
    match previous {
        None => format!("{}; it is taken at once", logged::TOOK_FREE),
        Some(holder) if holder.node == contender.node => {
            format!("{}, from a previous run; it is replaced at once", logged::REPLACED_OWN)
        }
        Some(holder) => format!(
            "{} {} is broken: it was not defended for {} ms (defence {} was its last)",
            logged::PREEMPTED,
            holder.node,
            wait_ms(holder),
            holder.defence
        ),
    }
}

/// The result of one defence.
enum DefenceResult {
    Defended,
    TenureEnded,
    Lost(String),
    Failed(Error),
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn emit_log(&self, text: &str) {
        (self.log)(text);
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn is_in_maintenance(&self) -> bool {
        self.maintenance_check.get().is_some_and(|check| check())
    }

    /// Sleeps for `ms`, or until a release.
    fn sleep_unless_released(&self, releases_at_start: u64, ms: u64) {
        let state = self.state();
        let waiting = self.changed.wait_timeout_while(state, Duration::from_millis(ms), |state| {
            state.releases == releases_at_start
        });
        drop(waiting);
    }

    /// The defending thread of one tenure.
    fn defend(&self, tenure_id: u64) {
        let mut failed_at_ms: Option<u64> = None;
        let mut is_first = true;
        while self.wait_until_due(tenure_id, failed_at_ms) {
            // A defence that begins during maintenance follows the maintenance rules, even if
            // maintenance ends before its result is evaluated.
            let began_in_maintenance = self.is_in_maintenance();
            let is_in_maintenance = || began_in_maintenance || self.is_in_maintenance();
            match self.defend_once(tenure_id, is_in_maintenance) {
                DefenceResult::Defended => {
                    if std::mem::take(&mut is_first) {
                        self.emit_log(&format!("{} since taking ownership", logged::DEFENDED));
                    } else if failed_at_ms.is_some() {
                        self.emit_log("renewing the reservation works again");
                    }
                    failed_at_ms = None;
                }
                DefenceResult::TenureEnded => return,
                DefenceResult::Lost(text) => {
                    self.report_loss(tenure_id, &text);
                    return;
                }
                DefenceResult::Failed(failure) => {
                    let now_ms = self.now_ms();
                    let lost = self
                        .state()
                        .tenure
                        .as_ref()
                        .is_some_and(|tenure| tenure.defence.is_lost(now_ms));
                    if lost && !is_in_maintenance() {
                        let text = format!("it could not be defended in time: {}", failure.message);
                        self.report_loss(tenure_id, &text);
                        return;
                    }

                    if failed_at_ms.is_none() {
                        self.emit_log(&format!(
                            "renewing the reservation failed and will be retried: {}",
                            failure.message
                        ));
                    }
                    failed_at_ms = Some(now_ms);
                }
            }
        }
    }

    /// Waits until the next defence is due, or after a failure for a fraction of the interval.
    /// Returns false if the tenure has ended.
    fn wait_until_due(&self, tenure_id: u64, failed_at_ms: Option<u64>) -> bool {
        let mut state = self.state();
        loop {
            let Some(tenure) = state.tenure.as_ref().filter(|tenure| tenure.id == tenure_id) else {
                return false;
            };
            let due_ms = match failed_at_ms {
                Some(failure_ms) => failure_ms + tenure.defence.retry_ms(),
                None => tenure.defence.due_ms(),
            };
            let remaining_ms = due_ms.saturating_sub(self.now_ms());
            if remaining_ms == 0 {
                return true;
            }

            state = self
                .changed
                .wait_timeout(state, Duration::from_millis(remaining_ms))
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }

    /// Renews the reservation. If nobody holds it, `may_reserve_again` decides whether it is lost.
    fn defend_once(&self, tenure_id: u64, may_reserve_again: impl Fn() -> bool) -> DefenceResult {
        let _lock = self.defending.lock().unwrap_or_else(PoisonError::into_inner);
        let started_ms = self.now_ms();
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let (store, interval_ms) =
                match self.state().tenure.as_ref().filter(|tenure| tenure.id == tenure_id) {
                    Some(tenure) => (tenure.store.clone(), tenure.defence.interval_ms()),
                    None => return DefenceResult::TenureEnded,
                };

            let version = match store.read() {
                Ok(version) => version,
                Err(failure) => return DefenceResult::Failed(failure),
            };
            let mut record = version.record;
            if record.holder.is_none() && may_reserve_again() {
                record.register(&self.contender);
                record
                    .reserve(&self.contender, interval_ms)
                    .expect("it is registered, and nobody holds the reservation");
            }

            if record.defend(&self.contender).is_err() {
                let text = match &record.holder {
                    Some(holder) => format!("node {} has taken the reservation", holder.node),
                    None => "the reservation was removed externally".to_owned(),
                };
                return DefenceResult::Lost(text);
            }

            match store.write(version.serial, &record) {
                Ok(true) => {
                    if let Some(tenure) =
                        self.state().tenure.as_mut().filter(|tenure| tenure.id == tenure_id)
                    {
                        tenure.defence.record_defence(started_ms);
                    }
                    return DefenceResult::Defended;
                }
                Ok(false) => {}
                Err(failure) => return DefenceResult::Failed(failure),
            }
        }
        DefenceResult::Failed(Error::new(win32::ERROR_BUSY, "the reservation keeps changing"))
    }

    fn report_loss(&self, tenure_id: u64, text: &str) {
        let tenure = self.state().tenure.take_if(|tenure| tenure.id == tenure_id);
        if let Some(tenure) = tenure {
            (tenure.on_lost)(text);
        }
    }
}

#[cfg(test)]
mod tests;
