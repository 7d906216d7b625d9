//! Replaces this process with a program that runs in a node's namespaces.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::{env, io};

use nix::sched::{CloneFlags, setns};
use rustix::io::{FdFlags, fcntl_setfd};
use wolfden_os::{lab_clock, machine_entry};

use super::protocol::{ENTER, ENTER_MONITOR};

/// Returns only if it fails.
pub(super) fn run(
    socket: &Path,
    node: &str,
    program: &OsStr,
    arguments: &[OsString],
) -> io::Result<()> {
    let mut command = Command::new(program);
    // Entering a mount namespace changes the working folder.
    command.args(arguments).current_dir(env::current_dir()?).env(machine_entry::VARIABLE, "");

    // The clock is an open file of a process outside, and a user namespace hides those.
    let clock = env::var_os(lab_clock::VARIABLE).and_then(|path| File::open(path).ok());
    if let Some(clock) = &clock {
        fcntl_setfd(clock, FdFlags::empty())?;
        let descriptors = Path::new("/proc/self/fd").canonicalize()?;
        command.env(lab_clock::VARIABLE, descriptors.join(clock.as_raw_fd().to_string()));
    }

    enter(socket, node)
        .map_err(|error| io::Error::other(format!("cannot enter the node {node}: {error}")))?;
    // This drops the capabilities that the user namespace has given.
    let error = command.exec();
    Err(io::Error::other(format!("cannot run {}: {error}", program.display())))
}

fn enter(socket: &Path, node: &str) -> io::Result<()> {
    let verb = if machine_entry::is_separate() { ENTER_MONITOR } else { ENTER };
    let folder = machine_entry::ask(socket, verb, node)?;
    let mut namespaces: Vec<File> = Vec::new();
    for kind in ["user", "net", "uts", "mnt"] {
        let path = Path::new(&folder).join(kind);
        // A lab of root has no user namespace of its own.
        if fs::read_link(&path)? != fs::read_link(Path::new("/proc/self/ns").join(kind))? {
            namespaces.push(File::open(path)?);
        }
    }
    // Entering a mount namespace leaves a chroot.
    let root = File::open(Path::new(&folder).with_file_name("root"))?;
    namespaces.iter().try_for_each(|namespace| setns(namespace, CloneFlags::empty()))?;
    rustix::process::fchdir(root)?;
    std::os::unix::fs::chroot(".")
}
