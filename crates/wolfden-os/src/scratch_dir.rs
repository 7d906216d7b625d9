//! Temporary folders that are removed however their process ends, including by Ctrl-C and
//! `kill -9`.
//!
//! Each folder has a *cleaner*: a shell that waits for the end of a pipe, and then removes the
//! folder. This process and all that it starts hold the other end, so the cleaner acts only when
//! nothing can write to the folder any more.

use std::fs::File;
use std::io::{self, PipeWriter};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rustix::io::{FdFlags, fcntl_setfd};

use crate::{private_files, searchable_dirs};

/// Like [`private_files::remove`], this keeps a folder that contains a mount point.
const CLEANER_SCRIPT: &str =
    r#"trap '' HUP INT TERM; read -r _; grep -qsF " $1/" /proc/self/mounts || rm -rf -- "$1""#;

/// A new folder that only this user can enter. It is removed when this is dropped, or soon after
/// the process has died.
#[derive(Debug)]
pub struct ScratchDir {
    path: PathBuf,
    /// Takes over if the removal is interrupted.
    _cleaner: Cleaner,
    /// systemd-tmpfiles does not remove old files from a folder that is locked; see tmpfiles.d(5).
    _lock: File,
}

#[derive(Debug)]
struct Cleaner {
    process: Child,
    _pipe: PipeWriter,
}

impl ScratchDir {
    /// Creates a folder in the system's temporary folder. Its name is `prefix` and some random
    /// characters.
    ///
    /// # Errors
    /// The folder cannot be created, or its cleaner cannot be started.
    pub fn new(prefix: &str) -> io::Result<ScratchDir> {
        ScratchDir::new_in(&std::env::temp_dir(), prefix)
    }

    /// Like [`ScratchDir::new`], for the files of a user's programs. Other accounts can pass
    /// through the folder, and its path is safe in a script that does not quote it. If `TMPDIR`
    /// does not allow that, the folder is in `/tmp`.
    ///
    /// # Errors
    /// As [`ScratchDir::new`].
    pub fn for_programs(prefix: &str) -> io::Result<ScratchDir> {
        let configured =
            std::env::temp_dir().canonicalize().ok().filter(|parent| suits_programs(parent));
        let scratch =
            ScratchDir::new_in(&configured.unwrap_or_else(|| PathBuf::from("/tmp")), prefix)?;
        searchable_dirs::allow_search(scratch.path())?;
        Ok(scratch)
    }

    /// Like [`ScratchDir::new`], in `parent`. To keep the contents, rename the folder.
    ///
    /// # Errors
    /// As [`ScratchDir::new`].
    pub fn new_in(parent: &Path, prefix: &str) -> io::Result<ScratchDir> {
        let folder = private_files::temp_dir_in(&std::path::absolute(parent)?, prefix)?;
        let cleaner = Cleaner::start(folder.path())?;
        let lock = File::open(folder.path())?;
        // Not every file system can lock a folder.
        let _ = lock.try_lock_shared();
        Ok(ScratchDir { path: folder.keep(), _cleaner: cleaner, _lock: lock })
    }

    /// The absolute path.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for ScratchDir {
    fn drop(&mut self) {
        // What cannot be removed is left to the system's cleanup of temporary files.
        let _ = private_files::remove(&self.path);
    }
}

impl Cleaner {
    fn start(folder: &Path) -> io::Result<Cleaner> {
        let (reader, pipe) = io::pipe()?;
        let process = Command::new("/bin/sh")
            .args(["-c", CLEANER_SCRIPT, "wolfden-cleaner"])
            .arg(folder)
            .env_clear()
            .envs(std::env::var_os("PATH").map(|path| ("PATH", path)))
            .current_dir("/")
            .process_group(0)
            .stdin(reader)
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;

        // Only now may the pipe be inherited, or the cleaner would wait for itself.
        fcntl_setfd(&pipe, FdFlags::empty())?;
        Ok(Cleaner { process, _pipe: pipe })
    }
}

impl Drop for Cleaner {
    fn drop(&mut self) {
        // These fail only if it has exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Whether `parent` meets the requirements of [`ScratchDir::for_programs`].
fn suits_programs(parent: &Path) -> bool {
    let is_plain = parent
        .to_string_lossy()
        .chars()
        .all(|letter| letter.is_alphanumeric() || "/._-+@".contains(letter));
    // Only root can run programs under other accounts.
    let is_reachable = !rustix::process::geteuid().is_root()
        || searchable_dirs::private_ancestor(&parent.join("child")).is_none();
    is_plain && is_reachable
}
