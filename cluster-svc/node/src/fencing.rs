//! Ensures that only one incarnation (run) of a node's service exists at a time, and that no
//! process of an earlier incarnation overlaps a new one.
//!
//! At startup the engine tells the cluster that nothing from its previous incarnation is running,
//! and the cluster moves groups on that basis. So it must be true, even after a `kill -9` at the
//! worst moment:
//!
//! 1. The service holds a lock on `run/service.lock`. A second service on the same directory is
//!    refused.
//! 2. For each monitor it makes a file `run/monitor-<id>.lock`, locks it, and lets the monitor
//!    *inherit* the locked file. The lock belongs to the open file, so it is held as long as the
//!    monitor, or anything that the monitor has started (a guard, an application, a script), is
//!    alive, however the others ended.
//! 3. A new incarnation waits until it can lock every `run/monitor-*.lock`, and until
//!    [`process_files`] finds no other processes (a daemon closes the file). Anything left after a
//!    grace period is killed.
//!
//! A lab's services take a moment to exit after the lab does. The next lab waits for them
//! ([`terminate_orphan`]); a service not started by a lab is never touched.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use resmon::wine_session::SERVICE_LOCK;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use wolfden_os::extras::cgroup;
use wolfden_os::{private_files, process_set};

use crate::log::LogWriter;
use crate::process_files::{self, LOCK_VARIABLE};
use crate::watchdog::ProcessTree;

/// How long monitors that lost their service may take to exit by themselves: they take their
/// resources offline first.
const MONITOR_GRACE: Duration = Duration::from_secs(3);
/// How long killed processes may take to be gone.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// How often a lock is tried.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Interval and number of polls for processes that have closed the lock but still run. Most are
/// about to exit.
const STRAY_INTERVAL: Duration = Duration::from_millis(50);
const STRAY_POLLS: u32 = 3;
/// How long a service that is just ending may take, before the new one is refused.
const SERVICE_GRACE: Duration = Duration::from_secs(2);
/// How long a service whose lab has ended may take to stop gracefully, before it is killed.
const ORPHAN_GRACE: Duration = Duration::from_secs(15);
/// Follows the PID in the lock file when a lab started the service.
const LAB_SUFFIX: &str = " lab";
/// An orphan is signalled once per this many polls.
const POLLS_PER_SIGNAL: u128 = 20;
/// The longest content of the lock that is read, in bytes.
const MAX_LOCK_BYTES: u64 = 40;

/// Why a new incarnation of the service cannot start.
#[derive(Debug, thiserror::Error)]
pub enum ServiceLockError {
    /// Another service runs on the same directory.
    #[error(
        "a Cluster service (process {}) is already running in {directory}; stop it first, or use \
         another directory",
        .process_id.map_or("unknown".to_owned(), |id| id.to_string())
    )]
    AlreadyRunning {
        /// The run directory.
        directory: PathBuf,
        /// The PID in its lock file.
        process_id: Option<u32>,
    },
    /// Processes of a previous run cannot be killed.
    #[error(
        "processes {} from a previous run are still holding {lock}; stop them, then start the node \
         again",
        format_pids(.holders)
    )]
    LeftOver {
        /// The lock file.
        lock: PathBuf,
        /// Their process ids, as far as they can be found.
        holders: BTreeSet<i32>,
    },
    /// The run directory cannot be used.
    #[error("{path}: {error}; check the permissions of the directory")]
    Io { path: PathBuf, error: io::Error },
}

/// A service's exclusive lock on a directory; released on drop or when the process ends in any way.
pub struct ServiceLock {
    run_dir: PathBuf,
    /// Holds the lock.
    file: File,
    /// The PID file must last as long as the lock, or a service that is frozen just before its exit
    /// could not be found. The next service removes it.
    is_held_until_exit: bool,
}

/// A file lock shared by a monitor and all its descendants.
pub(crate) struct MonitorLock {
    path: PathBuf,
    control_group: Option<PathBuf>,
}

impl ServiceLock {
    /// Starts a new incarnation: refuses when another service runs, and kills what is left of a
    /// previous run. `is_lab_node`: a lab started this service, and it exits with that lab.
    ///
    /// # Errors
    /// [`ServiceLockError`].
    pub async fn acquire(
        run_dir: &Path,
        is_lab_node: bool,
        log: &LogWriter,
    ) -> Result<ServiceLock, ServiceLockError> {
        let service = lock_service(run_dir, is_lab_node).await?;

        for path in monitor_locks(run_dir)? {
            let io_error = |error| ServiceLockError::Io { path: path.clone(), error };
            if !is_gone_within(&path, MONITOR_GRACE).await.map_err(io_error)? {
                log.warning(
                    "RHS",
                    format!(
                        "killing what is left of a previous run: processes {}",
                        format_pids(&lock_holders(&path))
                    ),
                );
                kill_lock_holders(run_dir, &path).await?;
            }
            remove_lock(&path)
                .map_err(|error| ServiceLockError::Io { path: path.clone(), error })?;
        }

        process_files::remove_stale(run_dir);
        let recorded = process_files::record(run_dir, "service", std::process::id());
        recorded.map_err(|error| ServiceLockError::Io { path: run_dir.to_owned(), error })?;
        Ok(ServiceLock { run_dir: run_dir.to_owned(), file: service, is_held_until_exit: false })
    }

    /// Holds the lock until the process ends, even if this is dropped earlier, so that the next
    /// holder finds everything released, ports included.
    ///
    /// # Errors
    /// When the handle cannot be duplicated.
    pub fn hold_until_exit(&mut self) -> io::Result<()> {
        std::mem::forget(self.file.try_clone()?);
        self.is_held_until_exit = true;
        Ok(())
    }

    /// Creates the lock for a monitor that is about to be spawned. The second value is the locked
    /// file: every process spawned while it is open inherits it, so drop it right after the spawn.
    /// Pass [`MonitorLock::env_marker`] to the process, and call [`MonitorLock::add_to_cgroup`]
    /// right after spawning it.
    pub(crate) fn create_monitor_lock(&mut self) -> io::Result<(MonitorLock, File)> {
        // The name is never reused: the watchdog of an earlier incarnation may still be running.
        let path = self.run_dir.join(format!("monitor-{:016x}.lock", wolfden_os::random::u64()));
        let file = open_lock_file(&path)?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        process_set::pass_to_children(&file)?;

        let control_group = cgroup::create();
        if let Some(group) = &control_group {
            private_files::write(
                &process_files::control_group_file(&path),
                group.as_os_str().as_bytes(),
            )?;
        }
        Ok((MonitorLock { path, control_group }, file))
    }
}

impl Drop for ServiceLock {
    fn drop(&mut self) {
        if !self.is_held_until_exit {
            process_files::remove(&self.run_dir, std::process::id());
        }
    }
}

impl MonitorLock {
    /// An environment variable that ties descendants to this lock even if they close the file.
    pub(crate) fn env_marker(&self) -> (&'static str, PathBuf) {
        (LOCK_VARIABLE, self.path.canonicalize().unwrap_or_else(|_| self.path.clone()))
    }

    /// Identifies the monitor with this process id, and its descendants, to the watchdog.
    pub(crate) fn process_tree(&self, process_id: u32) -> ProcessTree {
        ProcessTree::new(&self.path, process_id)
    }

    /// Moves the monitor into its cgroup. Call it before the monitor has spawned anything.
    pub(crate) fn add_to_cgroup(&self, process_id: u32, log: &LogWriter) {
        // To the kernel, process id 0 would mean the calling process.
        if process_id != 0
            && let Some(group) = &self.control_group
            && let Err(error) = cgroup::add_process(group, process_id)
        {
            log.info(
                "RHS",
                format!(
                    "process {process_id} was not moved into a control group of its own: {error}"
                ),
            );
        }
    }

    /// Waits until all descendants of the exited monitor are gone, killing those that outlive
    /// `grace`. Retries indefinitely.
    pub(crate) async fn wait_until_gone(self, grace: Duration, log: &LogWriter) {
        loop {
            match is_gone_within(&self.path, grace).await {
                Ok(true) => break,
                Ok(false) => {
                    let remaining = process_files::processes_of_locks([self.path.clone()]).kill();
                    log.warning(
                        "RHS",
                        format!(
                            "killing processes left by a monitor that exited: {}",
                            format_pids(&remaining)
                        ),
                    );
                }
                Err(error) => {
                    log.error("RHS", format!("{}: {error}", self.path.display()));
                    tokio::time::sleep(KILL_TIMEOUT).await;
                }
            }
        }

        // If this fails, the next incarnation removes the file.
        let _ = remove_lock(&self.path);
    }
}

async fn lock_service(run_dir: &Path, is_lab_node: bool) -> Result<File, ServiceLockError> {
    let path = run_dir.join(SERVICE_LOCK);
    let io_error = |error| ServiceLockError::Io { path: path.clone(), error };
    let mut file = open_lock_file(&path).map_err(io_error)?;

    let attempts = SERVICE_GRACE.as_millis() / POLL_INTERVAL.as_millis();
    for _ in 0..attempts {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {
                file.set_len(0).map_err(io_error)?;
                let suffix = if is_lab_node { LAB_SUFFIX } else { "" };
                write!(file, "{}{suffix}", std::process::id()).map_err(io_error)?;
                return Ok(file);
            }
            Err(Errno::WOULDBLOCK | Errno::INTR) => tokio::time::sleep(POLL_INTERVAL).await,
            Err(errno) => return Err(io_error(errno.into())),
        }
    }

    let contents = read_holder(&mut file);
    let process_id = contents.split(' ').next().and_then(|id| id.parse().ok());
    Err(ServiceLockError::AlreadyRunning { directory: run_dir.to_owned(), process_id })
}

/// The content of the service's lock file; empty if it cannot be read.
fn read_holder(lock: &mut File) -> String {
    let mut text = String::new();
    let read = lock.rewind().and_then(|()| lock.take(MAX_LOCK_BYTES).read_to_string(&mut text));
    if read.is_ok() { text } else { String::new() }
}

/// Waits for a service that outlived its lab to exit. It is thawed if frozen, and killed if too
/// slow. The caller must hold the lab's folder, which proves that no running lab owns the service.
pub async fn terminate_orphan(run_dir: &Path) {
    let Ok(mut lock) = File::open(run_dir.join(SERVICE_LOCK)) else { return };
    let grace_polls = ORPHAN_GRACE.as_millis() / POLL_INTERVAL.as_millis();
    let max_polls = grace_polls + KILL_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis();

    for poll in 0..max_polls {
        // The lock is free or cannot be probed; in the latter case the starting service reports the
        // error.
        if !matches!(
            flock(&lock, FlockOperation::NonBlockingLockExclusive),
            Err(Errno::WOULDBLOCK | Errno::INTR)
        ) {
            return;
        }
        if !read_holder(&mut lock).ends_with(LAB_SUFFIX) {
            return;
        }

        if poll % POLLS_PER_SIGNAL == 0 {
            let processes = process_files::node_processes(run_dir);
            if poll < grace_polls {
                processes.resume();
            } else {
                processes.kill();
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn monitor_locks(run_dir: &Path) -> Result<Vec<PathBuf>, ServiceLockError> {
    let io_error = |error| ServiceLockError::Io { path: run_dir.to_owned(), error };
    let mut locks = Vec::new();
    for entry in fs::read_dir(run_dir).map_err(io_error)? {
        let path = entry.map_err(io_error)?.path();
        if process_files::is_monitor_lock(&path) {
            locks.push(path);
        }
    }
    Ok(locks)
}

/// Kills the resources of an earlier incarnation until this monitor lock is free.
async fn kill_lock_holders(run_dir: &Path, path: &Path) -> Result<(), ServiceLockError> {
    let io_error = |error| ServiceLockError::Io { path: path.to_owned(), error };
    let rounds = KILL_TIMEOUT.as_millis() / MONITOR_GRACE.as_millis() + 1;
    for _ in 0..rounds {
        process_files::resource_processes(run_dir).kill();
        if is_gone_within(path, MONITOR_GRACE).await.map_err(io_error)? {
            return Ok(());
        }
    }
    Err(ServiceLockError::LeftOver { lock: path.to_owned(), holders: lock_holders(path) })
}

/// Returns true as soon as no process of the monitor is left, false on timeout.
async fn is_gone_within(path: &Path, timeout: Duration) -> io::Result<bool> {
    if !is_free_within(path, timeout).await? {
        return Ok(false);
    }
    for _ in 0..STRAY_POLLS {
        if lock_holders(path).is_empty() {
            return Ok(true);
        }
        tokio::time::sleep(STRAY_INTERVAL).await;
    }
    Ok(false)
}

/// Returns true as soon as the lock is free, false on timeout.
async fn is_free_within(path: &Path, timeout: Duration) -> io::Result<bool> {
    let file = match OpenOptions::new().read(true).write(true).open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        Err(error) => return Err(error),
    };

    let attempts = timeout.as_millis() / POLL_INTERVAL.as_millis() + 1;
    for _ in 0..attempts {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => return Ok(true),
            Err(Errno::WOULDBLOCK | Errno::INTR) => tokio::time::sleep(POLL_INTERVAL).await,
            Err(errno) => return Err(errno.into()),
        }
    }
    Ok(false)
}

fn open_lock_file(path: &Path) -> io::Result<File> {
    private_files::open(path, OpenOptions::new().read(true).write(true).create(true))
}

/// Removes a lock that has no processes left, and its cgroup.
fn remove_lock(path: &Path) -> io::Result<()> {
    if let Some(group) = process_files::control_group_of(path) {
        cgroup::remove(&group);
        fs::remove_file(process_files::control_group_file(path))?;
    }
    fs::remove_file(path)
}

fn lock_holders(path: &Path) -> BTreeSet<i32> {
    process_files::processes_of_locks([path.to_owned()]).find()
}

fn format_pids(pids: &BTreeSet<i32>) -> String {
    if pids.is_empty() {
        return "that cannot be found".into();
    }
    pids.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::{Child, Command};

    /// Runs a shell script that inherits a new monitor lock.
    fn spawn_monitor(service_lock: &mut ServiceLock, script: &str) -> (MonitorLock, Child) {
        let (lock, file) = service_lock.create_monitor_lock().expect("a lock");
        let child = Command::new("sh").args(["-c", script]).spawn().expect("sh exists");
        drop(file);
        (lock, child)
    }

    #[tokio::test]
    async fn service_lock_is_exclusive_until_dropped() {
        let folder = tempfile::tempdir().expect("temp dir");
        let log = LogWriter::silent();
        let service_lock =
            ServiceLock::acquire(folder.path(), true, &log).await.expect("a free lock is acquired");
        let error = ServiceLock::acquire(folder.path(), false, &log)
            .await
            .map(|_| ())
            .expect_err("a held lock is refused")
            .to_string();
        assert!(error.contains(&format!("process {}", std::process::id())), "{error}");
        drop(service_lock);
        ServiceLock::acquire(folder.path(), false, &log)
            .await
            .expect("a released lock is acquired");
    }

    #[tokio::test]
    async fn service_that_still_holds_its_lock_can_be_found()
    -> Result<(), Box<dyn std::error::Error>> {
        let folder = tempfile::tempdir()?;
        ServiceLock::acquire(folder.path(), true, &LogWriter::silent()).await?.hold_until_exit()?;
        assert_eq!(process_files::service_and_watchdog(folder.path()).len(), 1);
        Ok(())
    }

    // All cases that spawn processes share one test: a process spawned by a concurrent test would
    // inherit the lock too.
    #[tokio::test]
    async fn monitor_lock_holders_are_awaited_then_killed() {
        let folder = tempfile::tempdir().expect("temp dir");
        let log = LogWriter::silent();
        let mut service_lock =
            ServiceLock::acquire(folder.path(), false, &log).await.expect("lock acquired");

        let (lock, mut child) = spawn_monitor(&mut service_lock, "exit 0");
        child.wait().expect("child process");
        lock.wait_until_gone(Duration::from_millis(200), &log).await;

        // The child ends, its own child goes on and is found by the lock that it has inherited.
        let (lock, mut child) = spawn_monitor(&mut service_lock, "sleep 600 & exit 0");
        child.wait().expect("child process");
        assert!(!is_free_within(&lock.path, Duration::ZERO).await.expect("exists"));
        lock.wait_until_gone(Duration::from_millis(20), &log).await;

        let (lock, mut child) = spawn_monitor(&mut service_lock, "sleep 600 & sleep 600");
        drop(service_lock);
        let path = lock.path.clone();
        // Wait for both `sleep` processes; the shell may exec the second one.
        assert!(
            wolfden_test_support::wait::holds_within_async(Duration::from_secs(60), async || {
                lock_holders(&path).len() >= 2
            })
            .await
        );
        child.kill().expect("child process");
        child.wait().expect("child process");
        assert!(!is_free_within(&path, Duration::ZERO).await.expect("exists"));
        let _service_lock = ServiceLock::acquire(folder.path(), false, &log)
            .await
            .expect("the leftover process was killed");
        assert!(!path.exists());
        drop(_service_lock);
        check_daemons_are_found_by_environment_or_cgroup().await;
    }

    /// Daemons close the inherited lock file, and some clear their environment too.
    async fn check_daemons_are_found_by_environment_or_cgroup() {
        let folder = tempfile::tempdir().expect("temp dir");
        let log = LogWriter::silent();
        let mut service_lock =
            ServiceLock::acquire(folder.path(), false, &log).await.expect("lock acquired");
        let (lock, file) = service_lock.create_monitor_lock().expect("a lock");
        drop(file);
        let mut marked = Command::new("sleep")
            .arg("600")
            .envs([lock.env_marker()])
            .spawn()
            .expect("sleep exists");
        let mut cleared =
            Command::new("sleep").arg("600").env_clear().spawn().expect("sleep exists");
        lock.add_to_cgroup(cleared.id(), &log);
        let path = lock.path.clone();
        let group = process_files::control_group_of(&path);
        assert!(is_free_within(&path, Duration::ZERO).await.expect("exists"));
        let mut expected = vec![marked.id() as i32];
        // Not every user is permitted to create cgroups.
        expected.extend(group.as_ref().map(|_| cleared.id() as i32));
        assert_eq!(lock_holders(&path), expected.into_iter().collect());

        drop(service_lock);
        let _service_lock =
            ServiceLock::acquire(folder.path(), false, &log).await.expect("both were killed");
        assert!(!marked.wait().expect("child process").success());
        match group {
            Some(group) => assert!(!group.exists()),
            None => cleared.kill().expect("child process"),
        }
        assert!(!cleared.wait().expect("child process").success());
        assert!(!path.exists());
    }
}
