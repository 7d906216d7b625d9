//! Reports whether this node reaches the disks, which decides how it uses shared volumes.

use crate::consensus::proposals::PendingRequests;
use crate::context::Context;
use crate::state::{Command, NodeCommand};

#[derive(Default)]
pub(crate) struct StoragePath {
    /// What the driver has last seen.
    pub(crate) is_cut: bool,
    /// The report that is on its way.
    request: Option<u64>,
}

impl StoragePath {
    pub(crate) fn report(&mut self, cx: &Context, requests: &mut PendingRequests) {
        let state = cx.state();
        let node = cx.node();
        if state.shared_volumes().next().is_none() {
            return;
        }

        self.request.take_if(|sequence| !requests.is_pending(*sequence));
        let is_connected = !self.is_cut;
        if self.request.is_none() && state.has_disk_connectivity(node) != is_connected {
            let command = Command::Node(NodeCommand::SetDiskConnectivity { node, is_connected });
            self.request = Some(requests.add(command));
        }
    }
}
