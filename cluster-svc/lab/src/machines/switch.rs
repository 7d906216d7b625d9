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
//! | `relay` | the gateway's connections |
//! | `rules` | which packets go where, and which are dropped |
//! | `directory` | which node has an address or a port |
//! | `firewall`, `cables`, `listeners` | nftables, links and routes, and socket tables, over netlink |
//! | `namespaces` | a thread in new namespaces |

mod cables;
mod directory;
mod firewall;
mod listeners;
mod namespaces;
mod network;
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

use self::network::Network;
use super::protocol::{self, Answer, Request};
use crate::print_line;

/// How often the switch looks for new listeners.
const POLL_INTERVAL: Timespec = Timespec { tv_sec: 0, tv_nsec: 50_000_000 };
/// If the lab is killed, its nodes still need the switch while they take their roles offline.
const MAX_LINGER: Duration = Duration::from_mins(1);
const USER_NAMESPACE_RESTRICTION: &str = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";

pub(super) fn main(socket: &Path, shared_dir: &Path) -> ExitCode {
    let Err(error) = run(socket, shared_dir) else { return ExitCode::SUCCESS };
    let is_restricted =
        fs::read_to_string(USER_NAMESPACE_RESTRICTION).is_ok_and(|value| value.trim() == "1");
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied if is_restricted => {
            "; allow it with `sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0`"
        }
        io::ErrorKind::PermissionDenied => "; a container needs `--privileged` for that",
        _ => "",
    };
    print_line!("Linux has refused to give them their own: {error}{advice}");
    ExitCode::FAILURE
}

fn run(socket: &Path, shared_dir: &Path) -> io::Result<()> {
    namespaces::gain_capabilities()?;
    let network = Arc::new(Mutex::new(Network::new(socket.with_file_name(".hosts"), shared_dir)?));
    let requests = UnixListener::bind(socket)?;
    fs::set_permissions(socket, Permissions::from_mode(0o600))?;
    let claims = inotify::init(inotify::CreateFlags::NONBLOCK | inotify::CreateFlags::CLOEXEC)?;
    print_line!("{}", protocol::READY);

    let shared = Arc::clone(&network);
    thread::spawn(move || {
        for stream in requests.incoming().flatten() {
            // The client may be frozen with its node.
            let network = Arc::clone(&shared);
            thread::spawn(move || answer(&network, stream));
        }
    });
    let lab = thread::spawn(|| io::copy(&mut io::stdin(), &mut io::sink()));

    let mut lab_seen_at = Instant::now();
    loop {
        if !lab.is_finished() {
            lab_seen_at = Instant::now();
        } else if !lock(&network).has_connections_out() || lab_seen_at.elapsed() > MAX_LINGER {
            return Ok(());
        }

        // A role's program starts right after its address has moved, which cannot wait for the next
        // poll. The folder appears with the first address.
        let changes = inotify::WatchFlags::MODIFY
            | inotify::WatchFlags::MOVED_TO
            | inotify::WatchFlags::DELETE;
        let _ =
            inotify::add_watch(&claims, clusres::environment::addresses_dir(shared_dir), changes);
        if poll(&mut [PollFd::new(&claims, PollFlags::IN)], Some(&POLL_INTERVAL)) == Ok(1) {
            let _ = rustix::io::read(&claims, &mut [0; 4096]);
        }
        let mut network = lock(&network);
        if let Err(error) = network.refresh() {
            network.warn(format!("the nodes' network was not updated: {error}"));
        }
    }
}

fn answer(network: &Mutex<Network>, mut stream: UnixStream) -> io::Result<()> {
    let request: Request = serde_json::from_str(&io::read_to_string(&stream)?)?;
    let mut network = lock(network);
    let result = match request {
        Request::Layout(layout) => network.set_layout(layout).map(|()| None),
        Request::Refresh => network.refresh().map(|()| None),
        Request::Enter(node) => network.refresh().and_then(|()| network.folder_of(&node).map(Some)),
    };
    let answer: Answer = result.map_err(|error| error.to_string());
    stream.write_all(&serde_json::to_vec(&answer)?)
}

fn lock(network: &Mutex<Network>) -> MutexGuard<'_, Network> {
    network.lock().unwrap_or_else(PoisonError::into_inner)
}
