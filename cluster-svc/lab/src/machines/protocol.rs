//! The requests to the switch. Each has a connection of its own, and is answered once it has taken
//! effect.

use std::io;
use std::net::{Ipv4Addr, Shutdown};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The first line of a switch that has started. Any other says why it has not.
pub(crate) const READY: &str = "ready";

/// The nodes, and the packets that they do not receive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Layout {
    pub(crate) nodes: Vec<Node>,
    pub(crate) cuts: Vec<Cut>,
    /// No node answers at these addresses unless it has claimed them.
    pub(crate) role_addresses: Vec<Ipv4Addr>,
    /// A node's 127.0.0.1 leads to other nodes for the ports that it does not use itself.
    pub(crate) shares_localhost: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Node {
    pub(crate) name: String,
    pub(crate) number: u16,
    /// One for each of its networks. The node's name resolves to the first.
    pub(crate) addresses: Vec<Ipv4Addr>,
}

/// One direction of a link, between nodes that are given by number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cut {
    /// `None` stands for the connections that this computer opens.
    pub(crate) from: Option<u16>,
    pub(crate) to: u16,
    /// The cut affects only the connections to this address.
    pub(crate) address: Option<Ipv4Addr>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Layout(Layout),
    /// Look for new listeners now.
    Refresh,
    /// Like `Refresh`. The answer is the folder with the namespaces of the node with this name.
    Enter(String),
}

pub(crate) type Answer = Result<Option<PathBuf>, String>;

impl Request {
    pub(crate) fn send(&self, socket: &Path) -> io::Result<Option<PathBuf>> {
        let mut stream = UnixStream::connect(socket)?;
        io::Write::write_all(&mut stream, &serde_json::to_vec(self)?)?;
        stream.shutdown(Shutdown::Write)?;
        serde_json::from_str::<Answer>(&io::read_to_string(stream)?)?.map_err(io::Error::other)
    }
}
