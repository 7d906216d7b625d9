//! Service incarnations: at most one at a time, and no process of an earlier one may overlap a new one.
//!
//! At startup the engine tells the cluster that nothing from its previous incarnation is running, and the cluster moves
//! groups on that basis. So it must be true, even after a `kill -9` at the worst moment:
//!
//! 1. The service holds a lock on `run/service.lock`. A second service on the same directory is refused.
//! 2. For each monitor it makes a file `run/monitor-<n>.lock`, locks it, and lets the monitor *inherit* the locked
//!    file. The lock belongs to the open file, so it is held as long as the monitor, or anything that the monitor has
//!    started (a guard, an application, a script), is alive, however the others ended.
//! 3. A new incarnation waits until it can lock every `run/monitor-*.lock`, and until [`process_files`] finds no other
//!    processes (a daemon closes the file). Anything left after a grace period is killed.
//!
//! A lab's services take a moment to exit after the lab does. The next lab waits for them ([`end_orphan`]); a service
//! not started by a lab is never touched.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{FlockOperation, flock};
use rustix::io::{Errno, FdFlags, fcntl_setfd};
use rustix::process::{Pid, Signal, kill_process};

use super::control_group;
use super::log::LogWriter;
use super::process_files::{self, LOCK_VARIABLE, NodeProcess};

/// How long monitors that lost their service may take to end by themselves: they take their resources offline first.
const GRACE: Duration = Duration::from_secs(3);
/// How long killed processes may take to be gone.
const KILL_LIMIT: Duration = Duration::from_secs(10);
/// How often a lock is tried.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);
/// How often, and how many times, it is looked whether what has closed a lock ends by itself: most of it is just ending.
const STRAY_INTERVAL: Duration = Duration::from_millis(50);
const STRAY_LOOKS: u32 = 3;
/// How long a service that is just ending may take, before the new one is refused.
const SERVICE_GRACE: Duration = Duration::from_secs(2);
/// How long a service whose lab has ended may take to stop in good order, before it is killed.
const ORPHAN_GRACE: Duration = Duration::from_secs(15);
/// The lock of the service, in the run directory. It says which process holds it, and whether for a lab.
const SERVICE_LOCK: &str = "service.lock";
/// What stands behind the number of a process that a lab has started.
const OF_A_LAB: &str = " lab";
/// An orphan is woken once in so many looks.
const WAKE_ROUNDS: u128 = 20;
/// The longest content of the lock that is read, in bytes.
const LOCK_BYTES: u64 = 40;

/// Why a new incarnation of the service cannot start.
#[derive(Debug, thiserror::Error)]
pub enum LifeError {
    /// Another service runs on the same directory.
    #[error(
        "a Cluster service (process {process_id}) runs on {directory} already; stop it first, or use another directory"
    )]
    AlreadyRunning {
        /// The run directory.
        directory: PathBuf,
        /// What its lock file says.
        process_id: String,
    },
    /// Processes of a previous run cannot be ended.
    #[error("processes {holders} of a previous run still run and hold {lock}; end them, then start the node again")]
    LeftOver {
        /// The lock file.
        lock: PathBuf,
        /// Their process ids, as far as they can be found.
        holders: String,
    },
    /// The run directory cannot be used.
    #[error("{path}: {error}; check the permissions of the directory")]
    Io { path: PathBuf, error: io::Error },
}

/// A service's exclusive lock on a directory; released on drop or when the process ends in any way.
pub struct Life {
    run_dir: PathBuf,
    /// Holds the lock.
    service: File,
    next_monitor: u64,
}

/// The lock that a monitor and everything below it hold together.
pub(super) struct MonitorLock {
    path: PathBuf,
    control_group: Option<PathBuf>,
}

impl Life {
    /// Starts a new incarnation: refuses when another service runs, and kills what is left of a previous run. `of_lab`:
    /// it ends with the lab that started it.
    ///
    /// # Errors
    /// [`LifeError`].
    pub async fn begin(run_dir: &Path, of_lab: bool, log: &LogWriter) -> Result<Life, LifeError> {
        let service = lock_service(run_dir, of_lab).await?;
        for path in monitor_locks(run_dir)? {
            let failed = |error| LifeError::Io { path: path.clone(), error };
            if !is_gone_within(&path, GRACE).await.map_err(failed)? {
                log.warning(
                    "RHS",
                    format!("killing what is left of a previous run: processes {}", list(&members(&path))),
                );
                end(run_dir, &path).await?;
            }
            remove(&path).map_err(|error| LifeError::Io { path: path.clone(), error })?;
        }
        process_files::tidy(run_dir);
        let noted = process_files::note(run_dir, "service", std::process::id());
        noted.map_err(|error| LifeError::Io { path: run_dir.to_owned(), error })?;
        Ok(Life { run_dir: run_dir.to_owned(), service, next_monitor: 1 })
    }

    /// Holds the lock until the process ends, even if this is dropped earlier, so that the next holder finds everything
    /// released, ports included.
    ///
    /// # Errors
    /// When the handle cannot be duplicated.
    pub fn keep_until_the_process_ends(&self) -> io::Result<()> {
        std::mem::forget(self.service.try_clone()?);
        Ok(())
    }

    /// Makes the lock for a monitor that is about to be started. The second value is the locked file: everything that is
    /// started while it is open inherits it, so it must be dropped right after the monitor was started. Before that,
    /// [`MonitorLock::sign`], and right after it [`MonitorLock::enter`].
    pub(super) fn monitor_lock(&mut self) -> io::Result<(MonitorLock, File)> {
        let path = self.run_dir.join(format!("monitor-{}.lock", self.next_monitor));
        self.next_monitor += 1;
        let file = open(&path)?;
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        fcntl_setfd(&file, FdFlags::empty())?;
        let control_group = control_group::make();
        if let Some(group) = &control_group {
            fs::write(process_files::control_group_file(&path), group.as_os_str().as_bytes())?;
        }
        Ok((MonitorLock { path, control_group }, file))
    }
}

impl Drop for Life {
    fn drop(&mut self) {
        process_files::forget(&self.run_dir, std::process::id());
    }
}

impl MonitorLock {
    /// An environment variable by which what is started knows its lock, also when it closes the file.
    pub(super) fn sign(&self) -> (&'static str, PathBuf) {
        (LOCK_VARIABLE, self.path.canonicalize().unwrap_or_else(|_| self.path.clone()))
    }

    /// The process has been started; it has started nothing itself yet.
    pub(super) fn enter(&self, process_id: u32, log: &LogWriter) {
        // 0 would mean this process.
        let group = self.control_group.as_ref().filter(|_| process_id != 0);
        let entered = group.map_or(Ok(()), |group| control_group::enter(group, process_id));
        if let Err(error) = entered {
            log.line("RHS", format!("process {process_id} was not moved into a control group of its own: {error}"));
        }
    }

    /// Waits until the monitor, which has ended, and everything below it is gone. What is not gone by itself in a moment
    /// is killed. Returns only when it is certain; tries for as long as it takes.
    pub(super) async fn wait_until_gone(self, grace: Duration, log: &LogWriter) {
        loop {
            match is_gone_within(&self.path, grace).await {
                Ok(true) => break,
                Ok(false) => {
                    let left = members(&self.path);
                    log.warning(
                        "RHS",
                        format!("killing what an ended monitor has left behind: processes {}", list(&left)),
                    );
                    kill(&left);
                }
                Err(error) => {
                    log.error("RHS", format!("{}: {error}", self.path.display()));
                    tokio::time::sleep(KILL_LIMIT).await;
                }
            }
        }
        // Should it stay, the next life removes it.
        let _ = remove(&self.path);
    }
}

async fn lock_service(run_dir: &Path, of_lab: bool) -> Result<File, LifeError> {
    let path = run_dir.join(SERVICE_LOCK);
    let failed = |error| LifeError::Io { path: path.clone(), error };
    let mut file = open(&path).map_err(failed)?;
    let attempts = SERVICE_GRACE.as_millis() / LOOK_INTERVAL.as_millis();
    for _ in 0..attempts {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {
                file.set_len(0).map_err(failed)?;
                let whose = if of_lab { OF_A_LAB } else { "" };
                write!(file, "{}{whose}", std::process::id()).map_err(failed)?;
                return Ok(file);
            }
            Err(Errno::WOULDBLOCK | Errno::INTR) => tokio::time::sleep(LOOK_INTERVAL).await,
            Err(errno) => return Err(failed(errno.into())),
        }
    }
    let told = holder(&mut file);
    let process_id = told.split(' ').next().filter(|id| !id.is_empty()).unwrap_or("unknown").to_owned();
    Err(LifeError::AlreadyRunning { directory: run_dir.to_owned(), process_id })
}

/// What the lock of a service says of who holds it; empty when it says nothing.
fn holder(lock: &mut File) -> String {
    let mut text = String::new();
    let read = lock.rewind().and_then(|()| lock.take(LOCK_BYTES).read_to_string(&mut text));
    read.map_or_else(|_| String::new(), |_| text)
}

/// Waits for a service that outlived its lab to exit. It is thawed if frozen, and killed if too slow. The caller must
/// hold the lab's folder, which proves that no running lab owns the service.
pub async fn end_orphan(run_dir: &Path) {
    let Ok(mut lock) = File::open(run_dir.join(SERVICE_LOCK)) else { return };
    let rounds = ORPHAN_GRACE.as_millis() / LOOK_INTERVAL.as_millis();
    let last = rounds + KILL_LIMIT.as_millis() / LOOK_INTERVAL.as_millis();
    for round in 0..last {
        // Free, or not to be asked: then the service that starts will say what is wrong.
        if !matches!(flock(&lock, FlockOperation::NonBlockingLockExclusive), Err(Errno::WOULDBLOCK | Errno::INTR)) {
            return;
        }
        if !holder(&mut lock).ends_with(OF_A_LAB) {
            return;
        }
        if round % WAKE_ROUNDS == 0 {
            let signal = if round < rounds { Signal::CONT } else { Signal::KILL };
            process_files::living(run_dir).into_iter().for_each(|process| process.signal(signal));
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
    }
}

fn monitor_locks(run_dir: &Path) -> Result<Vec<PathBuf>, LifeError> {
    let failed = |error| LifeError::Io { path: run_dir.to_owned(), error };
    let mut found = Vec::new();
    for entry in fs::read_dir(run_dir).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        if process_files::is_monitor_lock(&path) {
            found.push(path);
        }
    }
    Ok(found)
}

/// Kills until the lock is free.
async fn end(run_dir: &Path, path: &Path) -> Result<(), LifeError> {
    let failed = |error| LifeError::Io { path: path.to_owned(), error };
    let rounds = KILL_LIMIT.as_millis() / GRACE.as_millis() + 1;
    for _ in 0..rounds {
        kill(&members(path));
        // Where the system does not tell what belongs to the lock, process files do.
        for process in process_files::living(run_dir) {
            match process {
                NodeProcess::Service(_) => {}
                NodeProcess::Monitor(_) | NodeProcess::Application(_) | NodeProcess::Other(_) => {
                    process.signal(Signal::KILL);
                }
            }
        }
        if is_gone_within(path, GRACE).await.map_err(failed)? {
            return Ok(());
        }
    }
    Err(LifeError::LeftOver { lock: path.to_owned(), holders: list(&members(path)) })
}

/// True as soon as nothing of the monitor is left; false when something still is at the end of the time.
async fn is_gone_within(path: &Path, limit: Duration) -> io::Result<bool> {
    if !is_free_within(path, limit).await? {
        return Ok(false);
    }
    for _ in 0..STRAY_LOOKS {
        if members(path).is_empty() {
            return Ok(true);
        }
        tokio::time::sleep(STRAY_INTERVAL).await;
    }
    Ok(false)
}

/// True as soon as nobody holds the lock; false when somebody still does at the end of the time.
async fn is_free_within(path: &Path, limit: Duration) -> io::Result<bool> {
    let file = match OpenOptions::new().read(true).write(true).open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        Err(error) => return Err(error),
    };
    let attempts = limit.as_millis() / LOOK_INTERVAL.as_millis() + 1;
    for _ in 0..attempts {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => return Ok(true),
            Err(Errno::WOULDBLOCK | Errno::INTR) => tokio::time::sleep(LOOK_INTERVAL).await,
            Err(errno) => return Err(errno.into()),
        }
    }
    Ok(false)
}

fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)
}

/// Removes a lock to which nothing belongs any more, with its control group.
fn remove(path: &Path) -> io::Result<()> {
    if let Some(group) = process_files::control_group_of(path) {
        control_group::remove(&group);
        fs::remove_file(process_files::control_group_file(path))?;
    }
    fs::remove_file(path)
}

fn members(path: &Path) -> BTreeSet<i32> {
    process_files::members(&[path.to_owned()])
}

fn kill(members: &BTreeSet<i32>) {
    for pid in members.iter().filter(|number| **number > 1).filter_map(|number| Pid::from_raw(*number)) {
        // Gone meanwhile is as good.
        let _ = kill_process(pid, Signal::KILL);
    }
}

fn list(members: &BTreeSet<i32>) -> String {
    if members.is_empty() {
        return "that cannot be found".into();
    }
    members.iter().map(i32::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::{Child, Command};

    /// Starts a program that inherits the lock of a monitor, and one below it that outlives it.
    fn monitor(life: &mut Life, script: &str) -> (MonitorLock, Child) {
        let (lock, file) = life.monitor_lock().expect("a lock");
        let child = Command::new("sh").args(["-c", script]).spawn().expect("sh exists");
        drop(file);
        (lock, child)
    }

    #[tokio::test]
    async fn a_second_service_is_refused_and_a_later_one_is_not() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = LogWriter::silent();
        let life = Life::begin(folder.path(), true, &log).await.expect("the first");
        let error = Life::begin(folder.path(), false, &log).await.map(|_| ()).expect_err("the second").to_string();
        assert!(error.contains(&format!("process {}", std::process::id())), "{error}");
        drop(life);
        Life::begin(folder.path(), false, &log).await.expect("the third");
    }

    // One test for all that starts processes: a program that another test starts meanwhile would inherit the lock too.
    #[tokio::test]
    async fn what_holds_the_lock_is_waited_for_and_killed() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = LogWriter::silent();
        let mut life = Life::begin(folder.path(), false, &log).await.expect("begun");

        let (lock, mut child) = monitor(&mut life, "exit 0");
        child.wait().expect("ours");
        lock.wait_until_gone(Duration::from_millis(200), &log).await;

        // The child ends, its own child goes on and is found by the lock that it has inherited.
        let (lock, mut child) = monitor(&mut life, "sleep 600 & exit 0");
        child.wait().expect("ours");
        assert!(!is_free_within(&lock.path, Duration::ZERO).await.expect("there"));
        lock.wait_until_gone(Duration::from_millis(20), &log).await;

        let (lock, mut child) = monitor(&mut life, "sleep 600 & sleep 600");
        drop(life);
        let path = lock.path.clone();
        // There are two, whether or not the shell became the last one.
        while members(&path).len() < 2 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        kill(&members(&path).into_iter().filter(|n| *n == child.id() as i32).collect());
        child.wait().expect("ours");
        assert!(!is_free_within(&path, Duration::ZERO).await.expect("there"));
        let _life = Life::begin(folder.path(), false, &log).await.expect("the left-over was killed");
        assert!(!path.exists());
        drop(_life);
        what_has_closed_the_lock_is_found_by_other_signs().await;
    }

    /// What a daemon does not keep: the open file. What some do not keep either: the environment.
    async fn what_has_closed_the_lock_is_found_by_other_signs() {
        let folder = tempfile::tempdir().expect("a folder");
        let log = LogWriter::silent();
        let mut life = Life::begin(folder.path(), false, &log).await.expect("begun");
        let (lock, file) = life.monitor_lock().expect("a lock");
        drop(file);
        let mut marked = Command::new("sleep").arg("600").envs([lock.sign()]).spawn().expect("sleep exists");
        let mut cleared = Command::new("sleep").arg("600").env_clear().spawn().expect("sleep exists");
        lock.enter(cleared.id(), &log);
        let path = lock.path.clone();
        let group = process_files::control_group_of(&path);
        assert!(is_free_within(&path, Duration::ZERO).await.expect("there"));
        let mut expected = vec![marked.id() as i32];
        // Not everybody may make control groups.
        expected.extend(group.as_ref().map(|_| cleared.id() as i32));
        assert_eq!(members(&path), expected.into_iter().collect());

        drop(life);
        let _life = Life::begin(folder.path(), false, &log).await.expect("both were killed");
        assert!(!marked.wait().expect("ours").success());
        match group {
            Some(group) => assert!(!group.exists()),
            None => cleared.kill().expect("ours"),
        }
        assert!(!cleared.wait().expect("ours").success());
        assert!(!path.exists());
    }
}
