//! Resource calls and their results, shared by the engine and the Resource Monitor.
//!
//! The engine knows nothing of DLLs. It issues "bring this resource online, call number 7" and
//! receives the outcome of call 7. The service relays both between the engine and the monitor
//! processes.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::codes::win32::{ERROR_RESMON_INVALID_STATE, ERROR_TIMEOUT};
use crate::failure_event::FailureEvent;
use crate::{Guid, Millis};

/// The digest of these types: part of the version of every protocol that uses them.
pub const DIGEST: u32 = {
    let kinds = crate::digest(crate::DIGEST_BASIS, include_bytes!("entry_point_kind.rs"));
    crate::digest(kinds, include_bytes!("call.rs"))
};

/// An entry point that the engine calls.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryPoint {
    /// Create the instance, offline. Ends in Opened or OpenFailed.
    Open(Arc<OpenSpec>),
    /// Ends in Online or Failed.
    Online,
    /// Ends in Offline, OfflineDeclined or Failed.
    Offline,
    /// Ends in Terminated. May overlap any call.
    Terminate,
    /// Ends in Closed.
    Close,
    /// Its intervals and limits changed. Nothing is reported.
    Configure(Timing),
    /// Acquire the quorum device and start defending it. Ends in Arbitrated. Its generation counts
    /// this node's arbitrations, not calls to the resource.
    Arbitrate,
    /// Stop defending the quorum device. Ends in Released.
    Release,
    /// Abort a pending Online or Offline, if the library supports it (version 2 and later). Only
    /// the end of that call is reported. Uses that call's generation.
    Cancel,
    /// Ask whether the resource vetoes a drain. Ends in DrainAnswered. Its generation is the drain
    /// round.
    CheckDrain,
}

/// A fault injected into an entry point, overriding the type's code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    /// Skips the call and returns this error. `LooksAlive` and `IsAlive` return false.
    Fail(u32),
    /// It does not return.
    Hang,
    /// Delays its return.
    Delay(Duration),
    /// Skips the call and reports success. `Open` is still called, since it creates the resource.
    Lie,
}

/// The additional arguments of Online and Offline in interface version 2 and later (reference
/// 01.3). Empty for all other entry points.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arguments {
    /// `CLUS_RESDLL_ONLINE_*` or `CLUS_RESDLL_OFFLINE_*` bits.
    pub flags: u32,
    /// Offline: the name of the node that the group is moving to.
    pub destination: Option<String>,
    /// The property list of the client that asked for the change; empty without one.
    pub input: Vec<u8>,
}

/// What a library reports about its resource besides the state. Kept in memory for the lifetime of
/// the instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatusDetails {
    /// The common property ResourceSpecificStatus.
    pub text: Option<String>,
    /// ResourceSpecificData1.
    pub data1: u64,
    /// ResourceSpecificData2.
    pub data2: u64,
    /// `CLUSRES_STATUS_*` bits of StatusInformation.
    pub information: u32,
}

/// What the monitor must know to open a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenSpec {
    /// Display name.
    pub name: String,
    pub resource_type: TypeSpec,
    /// Resolved intervals and limits.
    pub timing: Timing,
    /// `CLUS_RESDLL_OPEN_*` bits, for a library of interface version 2 or later.
    pub flags: u32,
}

/// A resource type and the library that serves it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TypeSpec {
    /// The exact type name, as registered.
    pub name: String,
    /// The registered `DllName`. `clusres.dll` and `clusres2.dll` are the types built into the
    /// monitor, native or under Wine.
    pub dll_name: String,
}

/// Intervals and limits of a resource, resolved against its type (reference 04, resource and
/// resource_type rows).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timing {
    /// Between LooksAlive polls.
    pub looks_alive: Millis,
    /// Between IsAlive polls.
    pub is_alive: Millis,
    /// Between status reports while pending.
    pub pending_timeout: Millis,
    /// For one call.
    pub deadlock_timeout: Millis,
}

/// Which monitor process hosts a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum MonitorKey {
    /// The core group's monitor.
    Core,
    /// Shared by ordinary resources.
    Shared,
    /// Dedicated: `SeparateMonitor` = 1.
    Separate(Guid),
}

/// A call's outcome, or a spontaneous state change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// The instance exists, offline.
    Opened,
    /// Open refused or the library could not be loaded.
    OpenFailed {
        /// Win32 code.
        code: u32,
        message: String,
    },
    /// Online is under way and made progress.
    OnlinePending {
        /// Grows with each report.
        checkpoint: u32,
    },
    Online,
    /// Offline is under way and made progress.
    OfflinePending {
        /// Grows with each report.
        checkpoint: u32,
    },
    /// Stopped gracefully.
    Offline,
    /// Failed; the monitor terminated it already.
    Failed(Cause),
    /// Terminate returned.
    Terminated,
    /// Close returned.
    Closed,
    /// Arbitrate returned.
    Arbitrated {
        /// Win32 code; 0: the device is owned and defended.
        code: u32,
        /// A [`Cause::Explained`], if the call has failed and the library has said why.
        explanation: Option<Box<Cause>>,
    },
    /// Release returned.
    Released {
        /// Win32 code.
        code: u32,
    },
    /// The resource was asked whether its group may be drained.
    DrainAnswered {
        /// Win32 code; `ERROR_SUCCESS` and `ERROR_INVALID_FUNCTION` do not veto.
        code: u32,
    },
    /// The library has declined Offline, and the resource is still online.
    OfflineDeclined {
        reason: Decline,
        /// The library's own words; empty if it has logged none.
        message: String,
    },
    /// The resource was online and has failed, and the monitor is calling Terminate. `Failed`
    /// follows when that has returned. No policy acts on this report.
    Failing(Cause),
}

impl Status {
    /// Whether another status follows this one, as the outcome.
    #[must_use]
    pub fn is_interim(&self) -> bool {
        matches!(
            self,
            Status::OnlinePending { .. } | Status::OfflinePending { .. } | Status::Failing(_)
        )
    }

    /// Arbitrate has returned this Win32 code, without an explanation.
    #[must_use]
    pub fn arbitrated(code: u32) -> Status {
        Status::Arbitrated { code, explanation: None }
    }
}

/// Why a library of version 2 or later declines Offline (`CLUSRESDLL_STATUS_OFFLINE_*`, reference
/// 01.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decline {
    /// Busy or throttled: it wants to be asked again.
    Busy,
    /// The group must not move to this destination.
    DestinationRejected,
}

/// What a node lacks to run a resource (`CLUSRESDLL_STATUS_INSUFFICIENT_*`,
/// `_NETWORK_NOT_AVAILABLE`, reference 01.4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shortage {
    Memory,
    Processor,
    Network,
    Other,
}

impl std::fmt::Display for Shortage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Shortage::Memory => "memory",
            Shortage::Processor => "processors",
            Shortage::Network => "a network",
            Shortage::Other => "something that the resource needs",
        })
    }
}

/// Why a resource failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    /// The entry point returned an error.
    CallFailed {
        /// Entry point.
        call: String,
        /// Win32 code.
        code: u32,
        message: String,
    },
    /// No status report within PendingTimeout.
    PendingTimeout {
        /// Entry point.
        call: String,
        /// The limit, ms.
        limit_ms: u32,
    },
    /// IsAlive returned FALSE.
    IsAlive,
    /// The event handle was signalled.
    EventSignalled,
    /// The library reported Failed.
    Reported {
        /// Win32 code.
        code: u32,
    },
    /// The call raised an exception.
    Exception {
        /// Entry point.
        call: String,
        text: String,
    },
    /// The library broke a rule of the interface.
    Misbehaved {
        /// Entry point.
        call: String,
        text: String,
    },
    /// The node's lease expired.
    LeaseLost,
    /// There is no open instance: Open failed, or was never called.
    NotOpen {
        /// Win32 code of Open.
        code: u32,
        message: String,
    },
    /// A call did not return within DeadlockTimeout; the monitor was killed.
    Deadlock {
        /// Entry point.
        call: String,
        /// The resource that hung, possibly another one in the same monitor.
        culprit: String,
    },
    /// The monitor process ended.
    MonitorDied {
        /// How it ended and, if known, what caused it.
        text: String,
    },
    /// Requested through FailClusterResource.
    Simulated,
    /// Wraps another cause with the library's own error message.
    Explained {
        /// The last error that the library logged during the failed call.
        message: String,
        event: Option<FailureEvent>,
        /// The cause as detected by the monitor.
        cause: Box<Cause>,
    },
    /// The library reported Failed, and that the resource cannot run on this node.
    NotOnThisNode {
        /// Win32 code.
        code: u32,
        shortage: Shortage,
    },
    /// The library reported ClusterResourceCannotComeOnlineOnThisNode or
    /// ClusterResourceCannotComeOnlineOnAnyNode.
    CannotComeOnline {
        on_any_node: bool,
        /// Win32 code.
        code: u32,
    },
}

impl Cause {
    /// Arbitrate has returned this Win32 error.
    #[must_use]
    pub fn failed_arbitration(code: u32) -> Cause {
        let message = "the quorum device was not won".to_owned();
        Cause::CallFailed { call: "Arbitrate".to_owned(), code, message }
    }

    /// The Win32 code, where there is one.
    #[must_use]
    pub fn code(&self) -> Option<u32> {
        match self {
            Cause::CallFailed { code, .. }
            | Cause::Reported { code }
            | Cause::NotOpen { code, .. }
            | Cause::NotOnThisNode { code, .. }
            | Cause::CannotComeOnline { code, .. } => Some(*code),
            Cause::Explained { cause, .. } => cause.code(),
            Cause::PendingTimeout { .. } => Some(ERROR_TIMEOUT),
            Cause::IsAlive
            | Cause::EventSignalled
            | Cause::Exception { .. }
            | Cause::Misbehaved { .. }
            | Cause::LeaseLost
            | Cause::Deadlock { .. }
            | Cause::MonitorDied { .. }
            | Cause::Simulated => None,
        }
    }

    /// What the node lacks, if the library has said that the resource cannot run there.
    #[must_use]
    pub fn shortage(&self) -> Option<Shortage> {
        if let Cause::NotOnThisNode { shortage, .. } = self.detected() {
            Some(*shortage)
        } else {
            None
        }
    }

    /// The cause as the monitor detected it, without the library's explanation.
    #[must_use]
    pub fn detected(&self) -> &Cause {
        if let Cause::Explained { cause, .. } = self { cause.detected() } else { self }
    }

    /// The cause a monitor reports for a resource that is not open.
    #[must_use]
    pub fn not_open() -> Cause {
        Cause::NotOpen {
            code: ERROR_RESMON_INVALID_STATE,
            message: "the monitor has no open instance of the resource".into(),
        }
    }
}

impl std::fmt::Display for Cause {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Cause::CallFailed { call, code, message } => {
                write!(f, "{call} failed with {code}: {message}")
            }
            Cause::PendingTimeout { call, limit_ms } => {
                write!(f, "{call} made no progress for {limit_ms} ms (PendingTimeout)")
            }
            Cause::IsAlive => f.write_str("IsAlive has indicated failure"),
            Cause::EventSignalled => {
                f.write_str("its event handle was signalled and IsAlive confirmed it")
            }
            Cause::Reported { code } => write!(f, "the resource DLL reported failure, code {code}"),
            Cause::Exception { call, text } => write!(f, "exception in {call}: {text}"),
            Cause::Misbehaved { call, text } => {
                write!(f, "the resource DLL broke a rule in {call}: {text}")
            }
            Cause::LeaseLost => f.write_str("the node lost contact with the quorate cluster"),
            Cause::NotOpen { code, message } => write!(f, "Open failed with {code}: {message}"),
            Cause::Deadlock { call, culprit } => {
                write!(
                    f,
                    "{call} of '{culprit}' did not return within DeadlockTimeout; its Resource \
                     Monitor was terminated"
                )
            }
            Cause::MonitorDied { text } => write!(f, "its Resource Monitor ended: {text}"),
            Cause::Simulated => f.write_str("failure was requested (FailClusterResource)"),
            Cause::Explained { message, .. } => f.write_str(message),
            Cause::NotOnThisNode { code, shortage } => {
                write!(f, "the resource DLL reported that the node lacks {shortage}, code {code}")
            }
            Cause::CannotComeOnline { on_any_node, code } => {
                let node = if *on_any_node { "any" } else { "this" };
                write!(
                    f,
                    "the resource DLL reported that it cannot come online on {node} node, code \
                     {code}"
                )
            }
        }
    }
}
