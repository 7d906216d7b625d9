//! The messages that the simulator exchanges with a library made with `resapi`, to run a
//! quorum-capable type in virtual time.
//!
//! The simulator sends a [`Command`]. The library runs the instance's threads, one at a time, until
//! each has ended or waits, and replies with a list of [`Report`]s. Both are encoded as
//! [`Fields`](crate::fields::Fields).

use std::collections::BTreeMap;

use crate::device::{DeviceAnswer, DeviceRequest, Initiator};
use crate::fields::{for_enum, for_struct};

/// Raised with every change to the types here or in [`crate::device`]. A library does not reply to
/// another version.
pub const VERSION: u32 = 6;

/// A command, with the version of its sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    pub version: u32,
    pub command: Command,
}

/// What the simulator asks. `now_ms` is the time by the clock of the instance's node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Answered by a [`Report::Type`] for each type of the library.
    ListTypes,
    /// Answered by [`Report::Opened`] or [`Report::Refused`]. `is_watched` asks for
    /// [`Report::Blocked`].
    Open {
        type_name: String,
        initiator: Initiator,
        properties: BTreeMap<String, String>,
        now_ms: u64,
        is_watched: bool,
    },
    /// Calls an entry point on a new thread.
    Call { instance: u64, entry: Entry, now_ms: u64 },
    /// Wakes the thread whose wait has the id `wait`. Does nothing if that wait is already over.
    Wake { instance: u64, wait: u64, outcome: Outcome, now_ms: u64 },
    /// Terminates and closes the instance, whose requests no longer reach the device.
    Destroy { instance: u64 },
}

/// The entry points that concern a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry {
    Arbitrate,
    Release,
    Online,
    Offline,
    Terminate,
    /// LooksAlive and then IsAlive, whose answer counts.
    IsAlive,
    /// LooksAlive, and IsAlive only if that fails.
    LooksAlive,
}

/// How a wait ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The time of a sleep is over.
    Elapsed,
    Answered {
        answer: DeviceAnswer,
    },
    /// The request has not reached the device.
    Unreachable,
    /// No answer has come.
    TimedOut,
}

/// What the library's code has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Report {
    Type {
        name: String,
        is_quorum_capable: bool,
        /// Its resource class is storage.
        is_storage: bool,
        /// Its answer to `CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT`, in seconds; 0 if it gives none.
        arbitration_timeout_s: u32,
    },
    Opened {
        instance: u64,
    },
    /// Why there is no instance.
    Refused {
        text: String,
    },
    /// A thread waits for this long, by its node's clock.
    Sleeps {
        wait: u64,
        ms: u64,
    },
    /// A thread waits for the device. `location` is that of the call in the type's source, as
    /// `FILE:LINE`.
    Requests {
        wait: u64,
        request: DeviceRequest,
        location: String,
    },
    /// `code` is a Win32 code; `is_defending`: a defender runs.
    Returned {
        entry: Entry,
        code: u32,
        is_defending: bool,
    },
    /// The instance has reported the loss of the quorum.
    Lost,
    /// Its defender has failed the resource.
    Failed,
    Logged {
        text: String,
    },
    Panicked {
        text: String,
    },
    /// A thread seems to have waited in real time. A busy machine can cause this too, but not each
    /// time.
    Blocked,
    /// The code has certainly left virtual time, in the way that `text` describes.
    Escaped {
        text: String,
    },
}

for_struct!(Message { version, command });
for_enum!(Command {
    ListTypes {},
    Open { type_name, initiator, properties, now_ms, is_watched },
    Call { instance, entry, now_ms },
    Wake { instance, wait, outcome, now_ms },
    Destroy { instance },
});
for_enum!(Entry {
    Arbitrate {},
    Release {},
    Online {},
    Offline {},
    Terminate {},
    IsAlive {},
    LooksAlive {},
});
for_enum!(Outcome { Elapsed {}, Answered { answer }, Unreachable {}, TimedOut {} });
for_enum!(Report {
    Type { name, is_quorum_capable, is_storage, arbitration_timeout_s },
    Opened { instance },
    Refused { text },
    Sleeps { wait, ms },
    Requests { wait, request, location },
    Returned { entry, code, is_defending },
    Lost {},
    Failed {},
    Logged { text },
    Panicked { text },
    Blocked {},
    Escaped { text },
});
