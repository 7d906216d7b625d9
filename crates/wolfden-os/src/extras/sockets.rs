//! The socket tables of proc_net(5).

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use super::read_proc;
use crate::process_info;

/// How often the socket tables are searched. A read can skip a line while other sockets come and
/// go.
const LOOKUP_ATTEMPTS: usize = 4;
/// The state of an open connection in those tables. For a closed one the kernel reports user 0,
/// whoever had it.
const ESTABLISHED: &str = "01";

/// The id of the user who owns the client's end of an open TCP connection within this computer.
#[must_use]
pub fn client_user(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    let mut tables = ["net/tcp", "net/tcp6"].into_iter().cycle().take(2 * LOOKUP_ATTEMPTS);
    tables.find_map(|table| find_user(&read_proc(table)?, client, server))
}

/// Whether one of these processes is known to listen on a TCP or Unix socket.
pub fn has_listener(pids: impl Iterator<Item = i32>) -> bool {
    const TCP_LISTEN: &str = "0A";
    const ACCEPTS_CONNECTIONS: &str = "00010000";
    const STATE_COLUMN: usize = 3;

    let open: Vec<PathBuf> =
        pids.flat_map(process_info::open_files).map(|file| file.path).collect();
    let is_open = |inode: &&str| open.contains(&format!("socket:[{inode}]").into());

    let tables = [
        ("net/tcp", TCP_LISTEN, 9),
        ("net/tcp6", TCP_LISTEN, 9),
        ("net/unix", ACCEPTS_CONNECTIONS, 6),
    ];
    tables.iter().any(|(table, state, inode_column)| {
        read_proc(table).unwrap_or_default().lines().any(|row| {
            let columns: Vec<&str> = row.split_whitespace().collect();
            columns.get(STATE_COLUMN) == Some(state)
                && columns.get(*inode_column).is_some_and(is_open)
        })
    })
}

/// The owner of the open socket from `client` to `server` in the text of a socket table
/// (proc_net(5)).
fn find_user(table: &str, client: SocketAddr, server: SocketAddr) -> Option<u32> {
    table.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [_, local, remote, ESTABLISHED, _, _, _, user, _, inode, ..] = fields[..] else {
            return None;
        };
        let is_match =
            inode != "0" && parse_address(local)? == client && parse_address(remote)? == server;
        if is_match { user.parse().ok() } else { None }
    })
}

/// `ADDRESS:PORT` in hexadecimal digits, the address as 32-bit words in the byte order of this
/// machine.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (address, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..address.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(address.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }

    let ip = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(octets) => IpAddr::from(octets),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical(),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}
