//! Records the arbitration events on a lab's nodes, so that the lab can check them. All records go
//! to one file, with one JSON object per line.
//!
//! All nodes and the lab append to it, so the order of its lines is the order of events. The lab
//! creates the file; where there is none, nothing is recorded.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// One line of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArbitrationRecord {
    /// On the monotonic clock that all processes of the computer share.
    pub at_ms: u64,
    pub node: String,
    pub event: ArbitrationEvent,
}

/// What has happened on a node. A `resource` is the id of a quorum resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ArbitrationEvent {
    /// Arbitrate was called on the resource of this `name`. `limit_ms` is QuorumArbitrationTimeMax.
    Called { resource: String, name: String, limit_ms: u64 },
    /// Arbitrate returned this Win32 code.
    Returned { resource: String, code: u32 },
    /// The library called QuorumResourceLost.
    Lost { resource: String },
    /// The node gave up the device, or its attempt to win it.
    Released { resource: String },
    /// The resource's monitor has exited.
    MonitorExited { resource: String },
    /// The node's service has exited.
    ServiceExited,
    /// The lab froze the node, or thawed it.
    Frozen(bool),
    /// The lab cut the node's storage path, or restored it.
    StorageCut(bool),
}

/// The file in a lab's shared directory.
#[must_use]
pub fn path(shared_dir: &Path) -> PathBuf {
    shared_dir.join("arbitration.jsonl")
}

/// Appends an event of `node` that happens now. Does nothing if there is no file.
///
/// # Errors
/// File system errors.
pub fn append(shared_dir: &Path, node: &str, event: ArbitrationEvent) -> io::Result<()> {
    let mut file =
        match wolfden_os::private_files::open(&path(shared_dir), OpenOptions::new().append(true)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            opened => opened?,
        };

    let record = ArbitrationRecord {
        at_ms: wolfden_os::lab_clock::system_ms(),
        node: node.to_owned(),
        event,
    };
    let mut line = serde_json::to_vec(&record)?;
    line.push(b'\n');
    // One write, so that the lines of two processes do not mix.
    file.write_all(&line)
}
