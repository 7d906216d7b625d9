//! The switch: the process that holds the namespaces of all nodes.
//!
//! Each node has a cable to a bridge, and so has the *gateway*, which relays connections between the
//! nodes and this computer. Nodes and gateway are the bridge's *members*. Addresses remain those of
//! 127.0.0.0/8: a node's firewall marks a packet with the number of the member that has its
//! destination, and the mark selects the route. A cut is a rule that drops packets at the receiver.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `network` | keeps the members in line with the layout and with what listens |
//! | `relay`, `refusals` | the gateway's connections |
//! | `rules` | which packets go where, and which are dropped |
//! | `directory` | which node has an address or a port |
//! | `firewall`, `cables`, `listeners` | nftables, links and routes, and socket tables, over netlink |
//! | `ipv6` | connections to `::1` |
//! | `files`, `overlays` | which files are a node's own, and the mounts for that |
//! | `namespaces` | a thread in new namespaces |

mod cables;
mod directory;
mod files;
mod firewall;
mod ipv6;
mod listeners;
mod namespaces;
mod network;
mod overlays;
mod refusals;
mod relay;
mod rules;

use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify;
use wolfden_os::{machine_entry, process_info};

use self::files::Files;
use self::network::Network;
use super::protocol::{self, Folders, Notice};
use crate::print_line;

/// How often the switch looks for new listeners.
const POLL_INTERVAL: Timespec = Timespec { tv_sec: 0, tv_nsec: 50_000_000 };
/// A socket that opens while another closes is found only by a look at all of them.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
/// Thousands of addresses can move at once, and their roles need the processor.
const PAUSE_PER_ADDRESS: Duration = Duration::from_micros(100);
/// How soon a running program sees an edit of this computer's files. Each look wakes every node.
const EDIT_INTERVAL: Duration = Duration::from_millis(500);
/// If the lab is killed, its nodes still need the switch while they take their roles offline.
const MAX_LINGER: Duration = Duration::from_mins(1);
const USER_NAMESPACE_RESTRICTION: &str = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";

/// Each part has its own lock, so that a witness never waits for the network.
struct Machines {
    network: Mutex<Network>,
    files: Mutex<Files>,
    /// The process IDs of the monitors.
    monitors: Mutex<Vec<i32>>,
}

impl Machines {
    fn live_monitors(&self) -> MutexGuard<'_, Vec<i32>> {
        let mut monitors = lock(&self.monitors);
        monitors.retain(|id| process_info::start_time(*id).is_some());
        monitors
    }
}

pub(super) fn main(socket: &Path, folders: &str) -> ExitCode {
    let Err(error) = run(socket, folders) else { return ExitCode::SUCCESS };
    let is_restricted =
        fs::read_to_string(USER_NAMESPACE_RESTRICTION).is_ok_and(|value| value.trim() == "1");
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied if is_restricted => {
            "; install Wolfden's Debian package, or run `sudo sysctl \
             kernel.apparmor_restrict_unprivileged_userns=0`"
        }
        io::ErrorKind::PermissionDenied => "; a container needs `--privileged` for that",
        _ => "",
    };
    print_line!("Linux has refused to give them their own: {error}{advice}");
    ExitCode::FAILURE
}

fn run(socket: &Path, folders: &str) -> io::Result<()> {
    let folders: Folders = serde_json::from_str(folders)?;
    let shared_dir = &folders.lab.join("shared");
    let has_own_files = !folders.private.is_empty();
    namespaces::gain_capabilities()?;
    let machines = Arc::new(Machines {
        network: Mutex::new(Network::new(socket.with_file_name(".hosts"), shared_dir)?),
        files: Mutex::new(Files::new(folders)),
        monitors: Mutex::default(),
    });
    let network = &machines.network;
    let requests = UnixListener::bind(socket)?;
    fs::set_permissions(socket, Permissions::from_mode(0o600))?;
    let claims = inotify::init(inotify::CreateFlags::NONBLOCK | inotify::CreateFlags::CLOEXEC)?;
    print_line!("{}", protocol::READY);

    if has_own_files {
        let machines = Arc::clone(&machines);
        thread::spawn(move || {
            loop {
                thread::sleep(EDIT_INTERVAL);
                lock(&machines.files).show_edits();
            }
        });
    }
    let shared = Arc::clone(&machines);
    thread::spawn(move || {
        for stream in requests.incoming().flatten() {
            // The client may be frozen with its node.
            let machines = Arc::clone(&shared);
            thread::spawn(move || answer(&machines, stream));
        }
    });
    let lab = thread::spawn(|| io::copy(&mut io::stdin(), &mut io::sink()));

    let mut lab_seen_at = Instant::now();
    let mut refreshed_at = Instant::now();
    let mut is_watching = false;
    loop {
        if !lab.is_finished() {
            lab_seen_at = Instant::now();
        } else if machines.live_monitors().is_empty() || lab_seen_at.elapsed() > MAX_LINGER {
            return Ok(());
        }

        // A role's program starts right after its address has moved, which cannot wait for the next
        // poll. The folder appears with the first address.
        let changes = inotify::WatchFlags::MODIFY
            | inotify::WatchFlags::MOVED_TO
            | inotify::WatchFlags::DELETE;
        let folder = clusres::environment::addresses_dir(shared_dir);
        let was_watching = std::mem::replace(
            &mut is_watching,
            inotify::add_watch(&claims, folder, changes).is_ok(),
        );
        let has_claim = is_watching != was_watching
            || poll(&mut [PollFd::new(&claims, PollFlags::IN)], Some(&POLL_INTERVAL)) == Ok(1);

        let result = if has_claim || refreshed_at.elapsed() > REFRESH_INTERVAL {
            while rustix::io::read(&claims, &mut [0; 4096]).is_ok() {}
            refreshed_at = Instant::now();
            lock(network).refresh()
        } else {
            lock(network).poll()
        };
        if has_claim {
            let addresses = lock(network).address_count();
            thread::sleep(PAUSE_PER_ADDRESS * addresses as u32);
        }
        if let Err(error) = result {
            Notice::NetworkProblem(format!("the nodes' network was not updated: {error}")).send();
        }
    }
}

fn answer(machines: &Machines, mut stream: UnixStream) -> io::Result<()> {
    let request = io::read_to_string(&stream)?;
    let (verb, argument) = request.split_once('\n').unwrap_or_default();
    if verb == protocol::ENTER_MONITOR {
        let peer = rustix::net::sockopt::socket_peercred(&stream)?;
        machines.live_monitors().push(peer.pid.as_raw_pid());
    }
    let answer = match carry_out(machines, verb, argument) {
        Ok(result) => format!("+{result}"),
        Err(error) => format!("-{error}"),
    };
    stream.write_all(answer.as_bytes())
}

fn carry_out(
    Machines { network, files, .. }: &Machines,
    verb: &str,
    argument: &str,
) -> io::Result<String> {
    match verb {
        protocol::LAYOUT => lock(network).set_layout(serde_json::from_str(argument)?)?,
        protocol::ENTER | protocol::ENTER_MONITOR => {
            // The program may connect to a server that has just started, such as its Cluster service.
            lock(network).refresh()?;
            let (number, namespaces) = lock(network).find(argument)?;
            lock(files).enter(number, argument, namespaces.clone())?;
            return Ok(namespaces.folder()?.display().to_string());
        }
        machine_entry::REFRESH => lock(network).refresh()?,
        machine_entry::HOST => {
            return Ok(Path::new("/proc/self/ns")
                .canonicalize()?
                .join("net")
                .display()
                .to_string());
        }
        machine_entry::FILES if argument.is_empty() => {
            let files = lock(files);
            files.show_edits();
            files.report_hidden_edits();
        }
        machine_entry::FILES => lock(files).share(Path::new(argument))?,
        _ => return Err(io::ErrorKind::InvalidInput.into()),
    }
    Ok(String::new())
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
