//! The messages between a test and the process of one monitor.
//!
//! Each message is paired with the serial number of the resource that it concerns.
//!
//! The test sends [`Request::Open`], and then gives the resource turns. A turn is a
//! [`Request::Run`], which is answered by any number of events and one [`Report::Idle`]. Between
//! turns the monitor sends nothing but one [`Report::HasWork`].

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use resmon::protocol::{FromMonitor, ToMonitor};
use serde::{Deserialize, Serialize};
use wolfden_api::call::OpenSpec;
use wolfden_api::{EntryPointKind, Guid};

use crate::Fault;
use crate::library::Library;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Instead of `Open`: only try the library. Answered by [`Report::Checked`].
    Check {
        type_name: String,
        file: PathBuf,
    },
    Open(Box<Setup>),
    /// Handle the inputs at this virtual time, in milliseconds, and run until no code needs real
    /// time.
    Run {
        now: u64,
        inputs: Vec<Input>,
    },
    /// Forget the resource, without calling it.
    Forget,
    /// Exit normally, so that buffers and coverage data are written.
    Exit,
}

/// What a monitor hosts, and how.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Setup {
    pub(crate) library: Library,
    pub(crate) resource: Guid,
    /// The generation of the Open call.
    pub(crate) generation: u64,
    pub(crate) spec: Arc<OpenSpec>,
    pub(crate) node: String,
    pub(crate) node_dir: PathBuf,
    pub(crate) shared_dir: PathBuf,
    pub(crate) real_time_limit: Duration,
    pub(crate) uses_virtual_clock: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Input {
    /// What the Cluster service would send.
    Message(Box<ToMonitor>),
    /// Injects a fault into an entry point, or clears it with `None`. The flag limits the fault to
    /// one call.
    SetFault {
        entry: EntryPointKind,
        fault: Option<(Fault, bool)>,
    },
    LoseLease,
    /// Take the resource offline, because the service has died.
    LoseService,
    /// Terminate and close the resource.
    ShutDown,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Report {
    /// The result of [`Request::Check`].
    Checked(Result<(), String>),
    /// This entry point was called, or would have been without an injected fault.
    Called(EntryPointKind),
    /// What a monitor sends to the Cluster service.
    Sent(Box<FromMonitor>),
    /// The turn is over. `next_deadline` is the virtual time at which another is due.
    Idle { next_deadline: Option<u64>, is_closed: bool },
    /// A thread of the library has done something that calls for a turn.
    HasWork,
}
