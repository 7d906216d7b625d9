//! Namespaces belong to a thread, and a socket to the network namespace in which it was made. So each
//! member has a thread, which makes its sockets.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::{fs, io, thread};

use netlink_socket2::NetlinkSocket;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use rustix::process::{getegid, geteuid};

type Job = Box<dyn FnOnce(&mut NetlinkSocket) + Send>;

/// Lets an ordinary user make namespaces. The user keeps their ID, so that servers do not believe
/// that they run as root.
pub(super) fn gain_capabilities() -> io::Result<()> {
    let (user, group) = (geteuid().as_raw(), getegid().as_raw());
    if user == 0 {
        return Ok(());
    }
    unshare(CloneFlags::CLONE_NEWUSER)?;
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
    fs::write("/proc/self/gid_map", format!("{group} {group} 1"))
}

/// A thread with its own network, host name and mounts.
#[derive(Clone, Debug)]
pub(super) struct Namespaces {
    jobs: Arc<Sender<Job>>,
}

impl PartialEq for Namespaces {
    fn eq(&self, other: &Namespaces) -> bool {
        Arc::ptr_eq(&self.jobs, &other.jobs)
    }
}

impl Namespaces {
    pub(super) fn new() -> io::Result<Namespaces> {
        let (jobs, queue) = channel::<Job>();
        thread::Builder::new().spawn(move || {
            let mut netlink = NetlinkSocket::new();
            queue.into_iter().for_each(|job| job(&mut netlink));
        })?;

        let namespaces = Namespaces { jobs: Arc::new(jobs) };
        namespaces.run(|_| {
            unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWUTS | CloneFlags::CLONE_NEWNS)?;
            // This computer's mounts still arrive, and none of these leaves.
            let flags = MsFlags::MS_REC | MsFlags::MS_SLAVE;
            Ok(mount(None::<&str>, "/", None::<&str>, flags, None::<&str>)?)
        })?;
        Ok(namespaces)
    }

    /// Runs a job in the namespaces, and waits for its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut NetlinkSocket) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let (sender, result) = channel();
        // If the thread has gone, so has the sender of the result.
        let _ = self.jobs.send(Box::new(move |netlink| drop(sender.send(job(netlink)))));
        result.recv().map_err(io::Error::other)?
    }

    /// Where other processes find these namespaces.
    pub(super) fn folder(&self) -> io::Result<PathBuf> {
        self.run(|_| Path::new("/proc/thread-self/ns").canonicalize())
    }

    /// Shows `file` in place of /etc/hosts.
    pub(super) fn use_hosts_file(&self, file: PathBuf) -> io::Result<()> {
        self.run(move |_| {
            Ok(mount(Some(&file), "/etc/hosts", None::<&str>, MsFlags::MS_BIND, None::<&str>)?)
        })
    }
}
