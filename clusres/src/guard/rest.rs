//! Processes that outlive a program.
//!
//! On Linux the guard is a *subreaper*: orphaned descendants are reparented to it, whatever their session, process
//! group or open files. So all remaining processes descend from the guard, and the OS reports when none is left.
//! Elsewhere orphans go to init, and only the program's process group is known.

use std::thread;
use std::time::{Duration, Instant};

use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, getpgid, getpgrp, getpid, kill_process, kill_process_group,
    test_kill_process_group, wait, waitid,
};

use crate::processes;

/// How long what was killed may take to disappear.
const END_LIMIT: Duration = Duration::from_secs(1);
/// How often it is looked at meanwhile.
const LOOK_INTERVAL: Duration = Duration::from_millis(2);
/// How often it is looked whether a process group that is kept has ended.
const GROUP_LOOK_INTERVAL: Duration = Duration::from_millis(100);

/// The rest of one program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rest {
    /// The children of this process.
    Children,
    /// Those that are still in the process group of the program.
    Group(Pid),
}

/// From now on orphans below this process become its children. False: this system does not do that.
pub(super) fn adopt_orphans() -> bool {
    #[cfg(target_os = "linux")]
    return rustix::process::set_child_subreaper(Some(getpid())).is_ok();
    #[cfg(not(target_os = "linux"))]
    return false;
}

/// Waits until a child has ended, without collecting it. False: there is no child.
pub(super) fn wait_for_an_end() -> bool {
    loop {
        match waitid(WaitId::All, WaitIdOptions::EXITED | WaitIdOptions::NOWAIT) {
            Err(Errno::INTR) => {}
            ended => return ended.is_ok(),
        }
    }
}

impl Rest {
    /// Kills until nobody is left: who loses its parent by that is found in the next round. What cannot be killed is given up.
    pub(super) fn end(self) {
        let begun = Instant::now();
        while self.collect() && begun.elapsed() < END_LIMIT {
            self.signal(Signal::KILL);
            thread::sleep(LOOK_INTERVAL);
        }
    }

    /// Signals all of it; of children those that are known now, each with its process group.
    pub(super) fn signal(self, signal: Signal) {
        match self {
            Rest::Group(group) => {
                let _ = kill_process_group(group, signal);
            }
            Rest::Children => {
                let own_group = getpgrp();
                for child in processes::children(getpid().as_raw_nonzero().get()).into_iter().filter_map(Pid::from_raw)
                {
                    // Gone meanwhile is as good: it is a child, so its number means nobody else.
                    let _ = match getpgid(Some(child)) {
                        Ok(group) if group != own_group => kill_process_group(group, signal),
                        Ok(_) | Err(_) => kill_process(child, signal),
                    };
                }
            }
        }
    }

    /// Waits until one of it has ended, or a moment. False: nobody is left.
    pub(super) fn wait(self) -> bool {
        match self {
            Rest::Group(_) => {
                thread::sleep(GROUP_LOOK_INTERVAL);
                self.collect()
            }
            Rest::Children => wait_for_an_end(),
        }
    }

    /// Collects those that have ended. False: nobody is left.
    pub(super) fn collect(self) -> bool {
        match self {
            Rest::Group(group) => test_kill_process_group(group).is_ok(),
            Rest::Children => loop {
                match wait(WaitOptions::NOHANG) {
                    Ok(Some(_)) | Err(Errno::INTR) => {}
                    Ok(None) => return true,
                    Err(_) => return false,
                }
            },
        }
    }
}
