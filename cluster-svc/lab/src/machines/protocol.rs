//! What the lab tells the switch, and what it hears back. [`wolfden_os::machine_entry`] carries the
//! requests.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The verb whose argument is a [`Layout`].
pub(crate) const LAYOUT: &str = "layout";
/// The verb whose argument is a node's name. The answer is the folder with its namespaces.
#[cfg(target_os = "linux")]
pub(crate) const ENTER: &str = "enter";
/// Like [`ENTER`], for a process of the Cluster service. The switch outlasts it.
#[cfg(target_os = "linux")]
pub(crate) const ENTER_MONITOR: &str = "enter-monitor";
/// The folder with a node's own files, below the node's folder.
#[cfg(target_os = "linux")]
pub(crate) const FILES_FOLDER: &str = "files";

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

/// The argument of the switch.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Folders {
    pub(crate) lab: PathBuf,
    pub(crate) project: PathBuf,
    /// Each node has these for itself, except for what is `shared`.
    pub(crate) private: BTreeSet<PathBuf>,
    pub(crate) shared: BTreeSet<PathBuf>,
    /// Those of `shared` that the lab's file names.
    pub(crate) stated: BTreeSet<PathBuf>,
}

/// A line that the switch prints after [`READY`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Notice {
    /// A client may have talked to the wrong server.
    NetworkProblem(String),
    /// A folder that should have been private is not.
    SharedFolder(String),
    Remark(String),
}

#[cfg(target_os = "linux")]
impl Notice {
    /// Tells the lab, unless it has been told before.
    pub(crate) fn send(self) {
        static SENT: std::sync::Mutex<BTreeSet<Notice>> = std::sync::Mutex::new(BTreeSet::new());
        if SENT.lock().is_ok_and(|mut sent| sent.insert(self.clone())) {
            crate::print_line!("{}", serde_json::json!(self));
        }
    }
}
