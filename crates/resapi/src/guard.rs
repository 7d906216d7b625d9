//! Cleanup that Terminate can reach while the thread that owns it is blocked.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::ffi::catch_panic;
use crate::task::Task;
use crate::{Context, Error, Log, Result};

/// A value whose cleanup runs once: when the guard is closed or dropped, or when Terminate arrives.
///
/// `Drop` alone is not enough for Terminate, because a blocked call still holds the value. Anything
/// that must never exist on two nodes belongs in a guard. Create one with [`Context::guard`].
#[must_use = "dropping a guard runs its cleanup at once"]
pub struct Guard<T> {
    value: Arc<T>,
    cleanup: Arc<Cleanup>,
}

impl Context {
    /// Attaches a cleanup to something that has just been acquired.
    ///
    /// The cleanup may run on another thread while the value is in use, and should unblock that
    /// use. Wherever the guard is kept, its cleanup has run by the time the resource is next
    /// offline. Errors and panics are logged.
    ///
    /// ```
    /// use std::net::{Shutdown, TcpStream};
    /// use resapi::{Context, Guard, Result};
    ///
    /// fn connect(address: &str, cx: &Context) -> Result<Guard<TcpStream>> {
    ///     let stream = TcpStream::connect(address)?;
    ///     cx.guard(stream, |stream| Ok(stream.shutdown(Shutdown::Both)?))
    /// }
    /// ```
    ///
    /// # Errors
    /// [`Error::cancelled`] if Terminate has already arrived. The cleanup has then run.
    pub fn guard<T: Send + Sync + 'static>(
        &self,
        value: T,
        cleanup: impl FnOnce(&T) -> Result + Send + 'static,
    ) -> Result<Guard<T>> {
        let value = Arc::new(value);
        let shared = Arc::clone(&value);
        let action: Action = Box::new(move || cleanup(&shared));
        let cleanup = Cleanup {
            action: Mutex::new(Some(action)),
            completion: Arc::default(),
            log: self.log(),
        };

        let guard = Guard { value, cleanup: Arc::new(cleanup) };
        self.scope().register(&guard.cleanup)?;
        Ok(guard)
    }
}

impl<T> Guard<T> {
    /// Runs the cleanup and returns its error, which dropping could only log.
    pub fn close(self) -> Result {
        self.cleanup.run()
    }

    /// Discards the cleanup, because a graceful stop has made it unnecessary.
    pub fn dismiss(self) {
        if self.cleanup.take_action().is_some() {
            self.cleanup.completion.mark_finished();
        }
    }
}

impl<T> Deref for Guard<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: fmt::Debug> fmt::Debug for Guard<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Guard").field(&self.value).finish()
    }
}

impl<T> Drop for Guard<T> {
    fn drop(&mut self) {
        self.cleanup.run_and_log();
    }
}

type Action = Box<dyn FnOnce() -> Result + Send>;

struct Cleanup {
    action: Mutex<Option<Action>>,
    /// A second caller waits for this. Waiting for a lock instead would block the simulator.
    completion: Arc<Task>,
    log: Log,
}

impl Cleanup {
    fn take_action(&self) -> Option<Action> {
        self.action.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    fn run(&self) -> Result {
        let Some(action) = self.take_action() else {
            self.completion.join(None);
            return Ok(());
        };
        let result = catch_panic("a cleanup", action).flatten();
        self.completion.mark_finished();
        result
    }

    fn run_and_log(&self) {
        if let Err(error) = self.run() {
            self.log.warning(format_args!("cleanup failed: {error}"));
        }
    }
}

/// The guards and waits of one resource that the next Terminate will end.
#[derive(Debug, Default)]
pub(crate) struct Scope(Mutex<ScopeState>);

#[derive(Debug, Default)]
struct ScopeState {
    /// This task has a stop request from [`Scope::cancel`] until [`Scope::reopen`] replaces it.
    task: Arc<Task>,
    cleanups: Vec<Weak<Cleanup>>,
}

impl Scope {
    fn register(&self, cleanup: &Arc<Cleanup>) -> Result {
        let mut state = self.lock();
        if state.task.is_stop_requested() {
            return Err(Error::cancelled());
        }
        state.cleanups.retain(|cleanup| cleanup.strong_count() > 0);
        state.cleanups.push(Arc::downgrade(cleanup));
        Ok(())
    }

    /// The task through which Terminate interrupts calls that have no worker, such as health
    /// checks.
    pub(crate) fn task(&self) -> Arc<Task> {
        Arc::clone(&self.lock().task)
    }

    /// Ends the waits, and refuses new guards.
    pub(crate) fn cancel(&self) {
        self.lock().task.request_stop();
    }

    pub(crate) fn reopen(&self) {
        self.lock().task = Arc::default();
    }

    /// Runs the cleanups, newest first, and returns when all have finished.
    pub(crate) fn run_cleanups(&self) {
        // They stay in the list, because a concurrent caller has to wait for them too.
        let cleanups = self.lock().cleanups.clone();
        for cleanup in cleanups.iter().rev().filter_map(Weak::upgrade) {
            cleanup.run_and_log();
        }
    }

    fn lock(&self) -> MutexGuard<'_, ScopeState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
