//! The rules that the verifier knows. "Reference" is `docs/reference`; titles in quotes are Microsoft's pages on
//! implementing resource DLLs.

use serde::{Deserialize, Serialize};

/// Only an error fails a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Severity {
    /// Microsoft's own samples do it, or there are sound reasons to.
    Warning,
    Error,
}

impl Severity {
    pub const fn as_str(self) -> &'static str {
        match self {
            Severity::Warning => "warning",
            Severity::Error => "error",
        }
    }
}

/// A rule in words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Description {
    /// Stable, for programs.
    pub id: &'static str,
    pub rule: &'static str,
    /// Where it is published.
    pub source: &'static str,
    /// What happens on a real cluster.
    pub consequence: &'static str,
}

macro_rules! rules {
    ($($name:ident $id:literal: $rule:literal, $source:literal, $consequence:literal;)*) => {
        /// A rule of the Resource API, or of life in a process that is shared with other libraries.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Rule {
            $(#[doc = $rule] $name,)*
        }

        impl Rule {
            /// Whether a busy machine can make a correct library seem to break it.
            pub const fn depends_on_time(self) -> bool {
                matches!(self, Rule::Slow | Rule::BusyLoop | Rule::SlowStop)
            }

            pub const ALL: &[Rule] = &[$(Rule::$name),*];

            pub const fn description(self) -> Description {
                match self {
                    $(Rule::$name => Description { id: $id, rule: $rule, source: $source, consequence: $consequence },)*
                }
            }
        }
    };
}

rules! {
    Crash "crash": "A library does not end the process that hosts it.", "reference 01.7",
        "Every resource in the same monitor fails with it (event 1146).";
    Panic "panic": "A failure is returned, not raised.", "reference 01.7",
        "The call ends halfway with error 5930, and the locks that it held are poisoned.";
    MemoryError "memory": "Memory is used only within its bounds, and only until it is freed.", "reference 01.3, 01.7",
        "The monitor crashes later, often in another library.";
    Race "race": "What Terminate and workers share with other entry points is guarded by a lock.",
        "\"Implementing Terminate\"; reference 01.3", "The resource fails now and then, mostly during a failover.";
    Hang "hang": "Every entry point returns.", "reference 01.7",
        "After DeadlockTimeout, five minutes, the monitor is killed with all its resources (event 1230).";
    Slow "slow": "An entry point returns within 300 ms, and leaves longer work to a thread.", "reference 01.3",
        "The other calls for the resource wait, and so does a failover.";
    BusyLoop "busy-loop": "A thread that has nothing to do waits.", "reference 01.3",
        "Each resource takes a whole processor of its node.";
    Leak "leak": "What is acquired again and again is released again and again.", "\"Implementing Close\"; reference 01.3",
        "A monitor runs for months. It grows until it fails, with all its resources.";
    InvalidHandle "handle": "A handle or descriptor is used only while it is open, and closed once, by its owner.",
        "reference 01.2, 01.3", "Its number may belong to something else by then, which is damaged in its place.";
    Lock "lock": "A lock is released by the thread that took it, on every path.", "reference 01.3",
        "The next call that needs it never returns, and the monitor is killed (event 1230).";
    CallbackUnderLock "callback-under-lock": "SetResourceStatus is called without a lock that a poll needs.",
        "reference 01.4, 01.9", "The monitor may be polling under a lock of its own; then each waits for the other.";
    SharedProcess "shared-process": "A library leaves alone what belongs to the whole monitor and to other resources.",
        "reference 01.1", "Other resources on the node fail, for no reason that their logs show.";
    ForbiddenCall "forbidden-call": "Some functions of the Cluster API are not called from a resource library.",
        "\"Function Calls to Avoid in Resource DLLs\"; reference 01.9",
        "The Cluster service may hold the lock that the call needs; then both wait until the monitor is killed.";
    Startup "startup": "Startup returns a static table of a version that was offered, for its own types only.",
        "\"Implementing Startup\"; reference 01.2", "The monitor calls functions with the wrong arguments, or none at all.";
    Open "open": "Open returns an id of its own for an offline resource, or NULL after SetLastError.",
        "\"Implementing Open\"; reference 01.3", "The resource cannot be created, or nobody learns why it failed.";
    Lifecycle "lifecycle": "Online works after Open, Offline, Terminate, a failure and a crash, on any node.",
        "\"Implementing Online\"; reference 01.3", "A restart or a failover fails, and the role stays down.";
    StillRunning "still-running": "Nothing of a resource runs unless it is online.",
        "\"Implementing Offline\", \"Implementing Terminate\", \"Implementing Close\"; reference 01.3",
        "After a move or a failover it runs on two nodes.";
    Worker "worker": "A worker ends when it is told to, and is ended before the next one starts.", "reference 01.10",
        "Terminate waits for it, and with it the failover; or two workers act on one resource.";
    SlowStop "slow-stop": "A worker looks for the request to stop whenever it waits.", "reference 01.3, 01.10",
        "Terminate waits for the worker, and the failover waits for Terminate.";
    Status "status": "A pending call reports growing checkpoints and one final state, and nothing after that.",
        "\"Implementing Pending Operations\"; reference 01.4",
        "The cluster believes a state that is not true, or waits for PendingTimeout, three minutes.";
    Health "health": "Polls and the event handle tell whether the resource works, and do nothing else.",
        "\"Implementing IsAlive\", \"Implementing LooksAlive\"; reference 01.3",
        "A dead resource stays Online and is never failed over, or a sound one is restarted.";
    ErrorPath "error-path": "A call that fails leads to a true final state, and leaves nothing behind.",
        "\"Implementing Online\"; reference 01.3, 01.4", "A passing shortage becomes an outage, or is hidden behind Online.";
    TimeLimit "time-limit": "Online and Offline wait for a slow application, and give up on one that hangs.",
        "\"Implementing Pending Operations\"; reference 01.4",
        "A slow start fails on every node, or checkpoints keep a hung role pending and it never fails over.";
    Bystander "bystander": "A resource stops only its own processes.", "\"Implementing Terminate\"; reference 01.3",
        "An unrelated program is killed, typically one that has the process id from an old pid file.";
    PassiveNode "passive-node": "Open, Terminate and Close on one node do not touch the resource on another.",
        "reference 01.3", "Starting or stopping any node takes the role down on its owner.";
    Control "control": "A control code is answered within its buffers, with 234 if they are short, or left alone with 1.",
        "\"Implementing ResourceControl\"; reference 01.8", "Management tools fail or show nonsense for the resource.";
    Property "property": "A private property is checked, stored in the cluster registry, and read again by Online.",
        "reference 01.3, 01.8, 04.1", "The resource runs with other settings than the administrator sees, or than on another node.";
    Log "log": "LogEvent gets a format as for FormatMessage, the inserts that it names, and news only.", "reference 01.5",
        "The cluster log is useless when it is needed, or the monitor crashes while writing it.";
    MonitorWarning "monitor": "Handles, keys and events are used as the monitor has given them.", "reference 01.3, 01.4",
        "The monitor of Windows may not notice, or may crash.";
    Quorum "quorum": "One node at a time wins Arbitrate, and defends the device until Release.",
        "\"Implementing Arbitrate\"; reference 01.3, 07.4", "Both halves of a split cluster run, or neither does.";
}
