//! Workers: the threads of a resource DLL (reference 01.10).
//!
//! A worker is an OS thread plus a structure that signals it to stop. The handle in the structure
//! is a number issued by this library. The caller owns the structure, which must outlive the
//! worker.

use core::ffi::c_void;
use std::collections::HashMap;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::ThreadId;
use std::time::{Duration, Instant};

use resapi_sys_mock::abi::*;
use resapi_sys_mock::call_guard::WorkerToken;
use resapi_sys_mock::export::pointers::{check_non_null, read_array, read_in, write_out};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;

/// The first thread handle, chosen not to overlap libclusapi's handles.
const FIRST_HANDLE: usize = 0x6000_0001;
/// Maximum workers per call: the limit of WaitForMultipleObjects.
const MAX_WORKERS: usize = 64;

/// Completion state of a worker thread.
struct Thread {
    has_ended: Mutex<bool>,
    ended: Condvar,
    id: Mutex<Option<ThreadId>>,
}

#[derive(Default)]
struct Threads {
    next: usize,
    by_handle: Option<HashMap<usize, Arc<Thread>>>,
}

static THREADS: Mutex<Threads> = Mutex::new(Threads { next: FIRST_HANDLE, by_handle: None });

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn find_thread(handle: HANDLE) -> Option<Arc<Thread>> {
    lock(&THREADS).by_handle.as_ref()?.get(&(handle as usize)).cloned()
}

fn remove_thread(handle: HANDLE) {
    if let Some(threads) = &mut lock(&THREADS).by_handle {
        threads.remove(&(handle as usize));
    }
}

impl Thread {
    /// Waits for the thread to exit. Returns `false` on timeout, or when called from the thread
    /// itself.
    fn wait(&self, timeout_ms: u32) -> bool {
        if *lock(&self.id) == Some(std::thread::current().id()) {
            return false;
        }

        let deadline = (timeout_ms != INFINITE)
            .then(|| Instant::now() + Duration::from_millis(u64::from(timeout_ms)));
        let mut has_ended = lock(&self.has_ended);
        while !*has_ended {
            has_ended = match deadline {
                None => self.ended.wait(has_ended).unwrap_or_else(PoisonError::into_inner),
                Some(deadline) => {
                    let remaining = deadline.saturating_duration_since(Instant::now());
                    if remaining.is_zero() {
                        return false;
                    }
                    self.ended
                        .wait_timeout(has_ended, remaining)
                        .unwrap_or_else(PoisonError::into_inner)
                        .0
                }
            };
        }
        true
    }
}

/// Marks the thread as ended when dropped, also on panic.
struct ExitGuard(Arc<Thread>);

impl Drop for ExitGuard {
    fn drop(&mut self) {
        *lock(&self.0.has_ended) = true;
        self.0.ended.notify_all();
    }
}

/// What the caller gives to the new thread.
struct StartArgs {
    routine: unsafe extern "system" fn(*mut CLUS_WORKER, *mut c_void) -> u32,
    worker: *mut CLUS_WORKER,
    parameter: *mut c_void,
}

// SAFETY: the caller of ClusWorkerCreate promised that routine, structure and parameter may be used
// on another thread; that is what the function is for.
unsafe impl Send for StartArgs {}

impl StartArgs {
    fn run(self) {
        // SAFETY: as above; the structure stays until the worker has ended.
        unsafe { (self.routine)(self.worker, self.parameter) };
    }
}

/// The worker's `Terminate` field as an atomic, since two threads access it.
///
/// # Safety
/// `worker` is not NULL, and stays valid while the returned reference is used.
unsafe fn terminate_flag<'a>(worker: *const CLUS_WORKER) -> &'a AtomicI32 {
    // SAFETY: the caller's promise; the field is a BOOL, aligned as the structure is.
    unsafe { AtomicI32::from_ptr((&raw const (*worker).Terminate).cast_mut()) }
}

/// Signals a worker to terminate (unless `wait_only`) and waits for it.
///
/// # Safety
/// `worker` is NULL, or points to a structure that is zeroed or was filled by ClusWorkerCreate.
unsafe fn terminate(
    worker: *const CLUS_WORKER,
    timeout_ms: u32,
    wait_only: bool,
) -> Result<(), u32> {
    // SAFETY: the caller's promise.
    let handle = unsafe { read_in(worker) }?.hThread;
    // As on Windows, there is nothing to do if the structure is zeroed or the worker has ended.
    let Some(thread) = find_thread(handle) else { return Ok(()) };

    if !wait_only {
        // SAFETY: the caller's promise.
        unsafe { terminate_flag(worker) }.store(1, Ordering::SeqCst);
    }
    if !thread.wait(timeout_ms) {
        return Err(WAIT_TIMEOUT);
    }
    remove_thread(handle);
    Ok(())
}

exports! {
    EXPORTS;

    fn ClusWorkerCreate(
        worker: *mut CLUS_WORKER,
        routine: PWORKER_START_ROUTINE,
        parameter: *mut c_void,
    ) -> Code {
        check_non_null(worker)?;
        let routine = routine.ok_or(ERROR_INVALID_PARAMETER)?;

        let thread = Arc::new(Thread {
            has_ended: Mutex::new(false),
            ended: Condvar::new(),
            id: Mutex::new(None),
        });
        let handle = {
            let mut threads = lock(&THREADS);
            let handle = threads.next;
            threads.next += 4;
            threads.by_handle.get_or_insert_default().insert(handle, Arc::clone(&thread));
            handle
        };

        // The new thread may look at its structure at once.
        write_out(worker, CLUS_WORKER { hThread: handle as HANDLE, Terminate: 0 });
        let start = StartArgs { routine, worker, parameter };
        let token = WorkerToken::current();
        let spawn_result =
            std::thread::Builder::new().name("clus-worker".into()).spawn(move || {
                *lock(&thread.id) = Some(std::thread::current().id());
                let _exit_guard = ExitGuard(Arc::clone(&thread));
                token.run(|| start.run());
            });

        if spawn_result.is_err() {
            remove_thread(handle as HANDLE);
            write_out(worker, CLUS_WORKER { hThread: std::ptr::null_mut(), Terminate: 0 });
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }
        Ok(())
    }

    fn ClusWorkerCheckTerminate(worker: *mut CLUS_WORKER) -> Bool {
        check_non_null(worker)?;
        Ok(terminate_flag(worker).load(Ordering::SeqCst) != 0)
    }

    fn ClusWorkerTerminate(worker: *const CLUS_WORKER) -> Void {
        terminate(worker, INFINITE, false)
    }

    fn ClusWorkerTerminateEx(worker: *mut CLUS_WORKER, timeout_ms: DWORD, wait_only: BOOL) -> Code {
        terminate(worker, timeout_ms, wait_only != 0)
    }

    fn ClusWorkersTerminate(
        workers: *mut *mut CLUS_WORKER,
        count: usize,
        timeout_ms: DWORD,
        wait_only: BOOL,
    ) -> Code {
        if count == 0 || count > MAX_WORKERS {
            return Err(ERROR_INVALID_PARAMETER);
        }
        let workers = read_array(workers.cast_const(), count as u32)?;
        if workers.iter().any(|worker| worker.is_null()) {
            return Err(ERROR_INVALID_PARAMETER);
        }

        if wait_only == 0 {
            // Signal all workers before waiting for any.
            for worker in &workers {
                terminate_flag(*worker).store(1, Ordering::SeqCst);
            }
        }

        let started_at = Instant::now();
        for worker in workers {
            let remaining = match timeout_ms {
                INFINITE => INFINITE,
                limit => limit.saturating_sub(
                    u32::try_from(started_at.elapsed().as_millis()).unwrap_or(u32::MAX),
                ),
            };
            terminate(worker, remaining, true)?;
        }
        Ok(())
    }
}
