//! Status reports: the arguments and results of SetResourceStatus (reference 1.4, 2.1).

use crate::call::{Decline, Shortage};

/// The state in a status report, decoded from CLUSTER_RESOURCE_STATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportedState {
    Online,
    Offline,
    Failed,
    OnlinePending,
    OfflinePending,
    /// ClusterResourceStateUnknown, -1: the library does not know, which counts as a failure.
    Unknown,
    /// ClusterResourceCannotComeOnlineOnThisNode, 127, or
    /// ClusterResourceCannotComeOnlineOnAnyNode, 126.
    CannotComeOnline {
        on_any_node: bool,
    },
    /// A number that is not a state that a resource can report.
    Invalid(i32),
}

/// A call of SetResourceStatus.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StatusReport {
    pub state: ReportedState,
    pub checkpoint: u32,
    /// ApplicationSpecificErrorCode of the extended form, or zero.
    pub code: u32,
    /// What its flags say about a pending Offline: see [`StatusReport::decline`].
    pub decline: Option<Decline>,
    /// What the node lacks, according to a report of failure.
    pub shortage: Option<Shortage>,
}

impl StatusReport {
    /// Why this report declines a pending Offline, if it does. The resource is then taken to be
    /// online, even if the library reports Failed; the next poll checks whether it really is.
    #[must_use]
    pub fn decline(&self) -> Option<Decline> {
        self.decline.filter(|_| matches!(self.state, ReportedState::Online | ReportedState::Failed))
    }
}

/// What SetResourceStatus returns (RESOURCE_EXIT_STATE).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitState {
    /// Keep working.
    Continue,
    /// The resource was terminated, or is done: the worker should stop now.
    Terminate,
}
