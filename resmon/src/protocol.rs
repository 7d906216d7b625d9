//! The protocol between the Cluster service and a Resource Monitor.
//!
//! The service starts a monitor with `--connect ADDRESS` and a one-time token in the environment
//! variable [`TOKEN_VARIABLE`]. The monitor connects to that loopback address, sends
//! [`FromMonitor::Hello`] with the token, and receives [`ToMonitor::Welcome`]. From then on both
//! sides send frames at any time: see [`FRAMES`].
//!
//! The service requests entry point calls with [`ToMonitor::Call`] and receives the results as
//! [`FromMonitor::Status`]. Each call carries a *generation*, which its statuses echo, so stale
//! responses can be recognized. The monitor decides when a resource has failed: if an entry point
//! fails, times out or makes an invalid report, it calls Terminate and then reports
//! [`Status::Failed`] with the cause. So `Failed` always means already terminated.
//!
//! The protocol knows nothing of policy: whether a failed resource restarts or fails over is
//! decided in the service.

mod trace;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wolfden_api::call::{Arguments, EntryPoint, Status, StatusDetails, TypeSpec};
use wolfden_api::frame::FrameCodec;
use wolfden_api::{EntryPointKind, Guid, Level, Refusal};

pub use self::trace::{
    FAULT_ENTRY_POINTS, Fault, FaultChange, InjectedFault, TraceKind, TraceOutcome, TraceRecord,
};

/// The version both sides must have: a digest of these types' source.
pub const VERSION: u32 = {
    // This file and the types that it shares with the engine define the protocol, so their digest
    // is the version: a Windows monitor built from older sources than the service is rejected
    // instead of misunderstood.
    let shared =
        wolfden_api::digest(wolfden_api::call::DIGEST, include_bytes!("protocol/trace.rs"));
    wolfden_api::digest(shared, include_bytes!("protocol.rs"))
};

/// The environment variable in which the service hands the one-time token to the monitor that it
/// starts.
pub const TOKEN_VARIABLE: &str = "WOLFDEN_MONITOR_TOKEN";

/// The environment variable that tells a monitor under Wine its process id on the host.
pub const PROCESS_VARIABLE: &str = "WOLFDEN_MONITOR_PROCESS";

/// The environment variable listing where a monitor under Wine searches for bare DLL names: Windows
/// paths separated by `;`.
pub const WINDOWS_DLL_DIRS_VARIABLE: &str = "WOLFDEN_WINDOWS_DLL_DIRS";

/// The value in a resource type's key that switches the verifier on in a lab: a DWORD other than 0.
pub const VERIFIER_VALUE: &str = "Verifier";

/// Message framing. An oversized message ends the connection.
pub const FRAMES: FrameCodec = FrameCodec::with_limit(8 << 20);

/// The first frame on a port to which any process can connect. It holds a token and little else.
pub const HELLO_FRAMES: FrameCodec = FrameCodec::with_limit(1024);

/// Environment variable: if it is set, a monitor does not check a resource's required dependencies.
/// The verifier sets it, because it cannot supply dependencies of every type.
pub const NO_DEPENDENCY_CHECK_VARIABLE: &str = "WOLFDEN_NO_DEPENDENCY_CHECK";

/// How often a monitor that has work asks for its lease, in milliseconds (see
/// [`FromMonitor::LeasePing`]).
pub const LEASE_PING_MS: u64 = 100;

/// A resource control code of Wolfden's own, with read access, that the monitor answers and no
/// library ever sees. The output is all private properties, as encoded by
/// [`Description`](resapi_sys_mock::property_list::Description).
pub const DESCRIBE_PRIVATE_PROPERTIES: u32 = 0x010F_FFFD;

/// A resource control code of Wolfden's own, with write access: the monitor calls LooksAlive now,
/// and acts on the result as on that of a poll. The output is the BOOL. ERROR_RESOURCE_NOT_ONLINE
/// unless the resource is online.
pub const CALL_LOOKS_ALIVE: u32 = 0x010F_FFFA;

/// Like [`CALL_LOOKS_ALIVE`], for IsAlive.
pub const CALL_IS_ALIVE: u32 = 0x010F_FFF6;

/// Added to the code of a [`ToMonitor::Control`] or [`ToMonitor::TypeControl`] that a client has
/// sent as a user. No control code has this bit, and no library sees it.
pub const CONTROL_AS_USER: u32 = 1 << 31;

/// A resource control code of Wolfden's own, with write access: the resource's registry checkpoints
/// or their keys have changed. The monitor saves them if the resource is running.
pub const SAVE_CHECKPOINTS: u32 = 0x010F_FFE2;

/// A library that has one of these exports contains Go's runtime. The verifier does not instrument
/// it: the runtime manages its own memory and threads, and may suspend a thread that holds one of
/// the verifier's locks.
pub const GO_EXPORTS: [&str; 2] = ["_cgo_dummy_export", "_cgo_topofstack"];

/// The answer to a control call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControlReply {
    /// The Win32 result after the monitor's default processing.
    pub code: u32,
    pub output: Vec<u8>,
    /// Why the library refused: the last warning or error that it logged during a call that failed
    /// without output.
    pub reason: Option<String>,
}

impl From<(u32, Vec<u8>)> for ControlReply {
    fn from((code, output): (u32, Vec<u8>)) -> ControlReply {
        ControlReply { code, output, reason: None }
    }
}

/// Identifies a request that expects a response: a service's control call or a monitor's registry
/// request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId(pub u64);

/// From the Cluster service to a monitor.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ToMonitor {
    /// The token was valid. `node` is the node's name; `shared_dir` is the directory that all nodes
    /// of the cluster see (name files, disks); `run_dir` belongs to this node alone (process files
    /// of applications).
    Welcome { node: String, node_id: u32, shared_dir: PathBuf, run_dir: PathBuf },
    /// Calls an entry point of a resource. Answered by one or more [`FromMonitor::Status`].
    Call { resource: Guid, generation: u64, entry: EntryPoint, arguments: Arguments },
    /// ResourceControl of an open resource. Answered by [`FromMonitor::ControlResponse`].
    Control { request: RequestId, resource: Guid, code: u32, input: Vec<u8> },
    /// ResourceTypeControl. Loads the library of the type when needed. Answered by
    /// [`FromMonitor::ControlResponse`].
    TypeControl { request: RequestId, resource_type: TypeSpec, code: u32, input: Vec<u8> },
    /// ResourceControl with an output buffer of exactly this size and without default processing,
    /// to test a library. Answered by [`FromMonitor::ProbeResponse`].
    Probe { request: RequestId, resource: Guid, code: u32, input: Vec<u8>, output_bytes: u32 },
    /// Like [`ToMonitor::Probe`], for ResourceTypeControl.
    ProbeType {
        request: RequestId,
        resource_type: TypeSpec,
        code: u32,
        input: Vec<u8>,
        output_bytes: u32,
    },
    /// Inspects a library: loads it and tries type names. Answered by
    /// [`FromMonitor::InspectResponse`].
    Inspect { request: RequestId, dll_name: String, candidates: Vec<String> },
    /// Switches this library's idle resources to the current file, if it has changed. The others
    /// switch at their next Online. Each reports its version again ([`FromMonitor::Library`]).
    Reload { dll_name: String },
    /// The response to a [`FromMonitor::LeasePing`]: resources of this monitor may run until
    /// `stamp + remaining_ms` of the monitor's own clock. Zero: not at all. With `outlives_service`
    /// they do so even if the connection is lost.
    Lease { stamp: u64, remaining_ms: u64, outlives_service: bool },
    /// The response to [`FromMonitor::Registry`].
    RegistryResponse { request: RequestId, response: Result<RegistryResponse, Refusal> },
    /// Take all resources offline gracefully for up to `grace_ms`, terminate the rest, close them
    /// all and exit.
    Shutdown { grace_ms: u64 },
    /// Send [`FromMonitor::Trace`] from now on. Precedes the first call.
    StartTrace,
    /// Changes the injected faults, also of a resource that is opened later.
    Faults(FaultChange),
}

/// From a monitor to the Cluster service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FromMonitor {
    /// The first frame.
    Hello { version: u32, token: String, process_id: u32 },
    /// Requests the lease; `stamp` is the monitor's own clock at the time, in milliseconds. If its
    /// lease expires, a monitor terminates all its resources at once, reports only what it can, and
    /// keeps asking. The lease runs from the stamp, never from the response's arrival, so a delayed
    /// response cannot extend it.
    LeasePing { stamp: u64 },
    /// A call's outcome, or a spontaneous state change.
    Status { resource: Guid, generation: u64, status: Status },
    /// The response to a control call, with the fields of a [`ControlReply`].
    ControlResponse { request: RequestId, code: u32, output: Vec<u8>, reason: Option<String> },
    /// The response to a probe: the library's raw code, the size it claims to have returned, and
    /// whether it overran the buffer.
    ProbeResponse {
        request: RequestId,
        code: u32,
        returned: u32,
        has_overrun: bool,
        output: Vec<u8>,
    },
    /// The response to [`ToMonitor::Inspect`].
    InspectResponse { request: RequestId, result: Result<LibraryInspection, Refusal> },
    /// The library version that a resource is open in. Not sent for built-in types.
    Library { resource: Guid, version: LibraryVersion },
    /// A call did not return within DeadlockTimeout. The monitor can still respond, but it should
    /// be killed: the thread inside the library cannot be ended in any other way.
    Deadlocked {
        resource: Option<Guid>,
        resource_type: String,
        dll_name: String,
        call: EntryPointKind,
        waited_ms: u64,
    },
    /// A cluster log line, from a library's LogEvent or from the monitor itself.
    Log { level: Level, component: LogComponent, resource: Option<Guid>, text: String },
    /// An entry point took longer than 300 ms (reference 01.3): a performance problem, not an
    /// error.
    Slow { resource: Guid, call: EntryPointKind, took_ms: u64 },
    /// A library called a ClusterReg function. The calling thread waits for the response.
    Registry { request: RequestId, call: RegistryCall },
    /// A quorum-capable resource lost its ownership (QuorumResourceLost).
    QuorumResourceLost { resource: Guid },
    /// The library has locked the resource, for this reason, or unlocked it
    /// (SetResourceLockedMode). An instance is unlocked before it is closed.
    Locked { resource: Guid, reason: Option<u32> },
    /// The library reports that the workload inside the resource failed (SignalFailure with
    /// FAILURE_TYPE_EMBEDDED). The resource itself keeps running.
    EmbeddedFailure { resource: Guid, code: u32 },
    /// What the library has reported about a resource with SetResourceInMemoryNodeLocalProperties
    /// and SetInternalState.
    StatusDetails { resource: Guid, details: StatusDetails },
    /// RaiseResTypeNotification.
    TypeNotification { type_name: String, payload: Vec<u8> },
    /// A library made a call that is forbidden in its context (reference 01.9). Resent each time
    /// the count doubles.
    Finding(Finding),
    /// Records for the traces of resources, oldest first. Dropped if the service does not keep up.
    Trace(Vec<TraceRecord>),
    /// An injected fault has taken effect on a call that is beginning.
    FaultApplied(InjectedFault),
}

/// Identifies one build of a library.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LibraryVersion {
    /// Content digest, so a rebuild that changes nothing is not a new version.
    pub digest: u32,
    /// When the file was written, in nanoseconds since 1970.
    pub written_ns: u64,
}

/// A library inspection's result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LibraryInspection {
    pub has_startup: bool,
    pub has_startup_ex: bool,
    /// Startup accepts names that cannot exist.
    pub accepts_any_name: bool,
    /// Its types, among the names tried.
    pub types: Vec<InspectedType>,
    /// For a Windows DLL that was loaded despite missing imports, a sentence that names them.
    pub unresolved_imports: Option<String>,
    /// The delay-loaded imports of a Windows DLL.
    pub delayed_imports: Vec<DelayedImport>,
}

/// A DLL that is loaded only when one of its functions is called.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelayedImport {
    /// As it is written in the image.
    pub dll: String,
    /// What fails when it is called; `None`: no detectable problem.
    pub warning: Option<String>,
}

/// A resource type of a library.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InspectedType {
    pub name: String,
    /// Its responses to different service version ranges.
    pub negotiated: Vec<VersionNegotiation>,
    /// It has Arbitrate and Release.
    pub is_quorum_capable: bool,
    /// Why its newest function table cannot be used.
    pub table_fault: Option<String>,
}

/// One attempt to negotiate an interface version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionNegotiation {
    /// The lowest version the service supports.
    pub min: u32,
    /// The highest.
    pub max: u32,
    /// What Startup returned.
    pub code: u32,
    /// The version of the table; 0 without one.
    pub version: u32,
    /// The size that the table states.
    pub table_bytes: u32,
}

/// What the call guard found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The resource in whose entry point or worker it happened; `None` on a thread with no owner.
    pub resource: Option<Guid>,
    /// Its type; empty if unknown.
    pub resource_type: String,
    pub dll_name: String,
    /// The function, or the name of the control code.
    pub call: String,
    /// The table's keyword, e.g. `do-not-use`.
    pub usage: String,
    /// What to do instead.
    pub remedy: String,
    /// The entry point on whose thread it happened.
    pub entry_point: Option<EntryPointKind>,
    /// The kind of thread: `entry point`, `worker` or `other thread`.
    pub thread: String,
    /// What was done about it.
    pub mode: GuardMode,
    /// How often it happened so far in this monitor.
    pub count: u64,
}

impl Finding {
    /// Whether this forbidden call also appears in the code that Microsoft's own wizard generates.
    #[must_use]
    pub fn is_customary(&self) -> bool {
        self.call == "ClusterRegCreateKey" && self.entry_point == Some(EntryPointKind::Open)
    }
}

/// How a forbidden call is handled: the resource type's `CallGuard`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GuardMode {
    /// The call is carried out and not reported.
    Off,
    /// The call is reported, and carried out.
    Warn,
    /// The call is reported, and fails with 1131.
    Fail,
    /// The call is reported, and blocks until DeadlockTimeout, as on Windows.
    Deadlock,
}

impl GuardMode {
    pub const ALL: [GuardMode; 4] =
        [GuardMode::Off, GuardMode::Warn, GuardMode::Fail, GuardMode::Deadlock];

    /// Its stored keyword.
    pub const fn as_str(self) -> &'static str {
        match self {
            GuardMode::Off => "off",
            GuardMode::Warn => "warn",
            GuardMode::Fail => "fail",
            GuardMode::Deadlock => "deadlock",
        }
    }

    /// Parses a keyword, ignoring case.
    #[must_use]
    pub fn parse(keyword: &str) -> Option<GuardMode> {
        GuardMode::ALL.into_iter().find(|mode| wolfden_api::names::same(mode.as_str(), keyword))
    }
}

/// The component that writes a line of the cluster log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogComponent {
    /// The monitor itself (`[RHS]`).
    Rhs,
    /// A resource library (`[RES]`).
    Res,
    /// The monitor's call guard (`[RHS]` as well). Its lines describe what a
    /// [`FromMonitor::Finding`] reports.
    CallGuard,
    /// The monitor, about a status report that breaks a rule (`[RHS]` as well).
    StatusReport,
    /// The verifier in a lab (`[RHS]` as well). Its lines repeat the findings in the trace.
    Verifier,
}

impl LogComponent {
    /// The tag in brackets in a line of the cluster log.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            LogComponent::Rhs
            | LogComponent::CallGuard
            | LogComponent::StatusReport
            | LogComponent::Verifier => "RHS",
            LogComponent::Res => "RES",
        }
    }
}

/// A library's call to the cluster registry. Paths are relative to the root of the hive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegistryCall {
    /// Checks that the key exists.
    Open { path: String },
    /// Creates the key, or opens an existing one.
    Create { path: String },
    /// Reads one value.
    Query { path: String, name: String },
    /// Sets one value.
    Set { path: String, name: String, kind: u32, bytes: Vec<u8> },
    /// Deletes one value.
    Delete { path: String, name: String },
    /// Deletes a key without subkeys.
    DeleteKey { path: String },
    /// All values and subkey names of a key.
    List { path: String },
    /// Asks about the resource with this id; `""` is the one whose key is `path`. `code` is a
    /// control code that only reads, or
    /// [`DESCRIBE_RESOURCE`](resapi_sys_mock::host::DESCRIBE_RESOURCE). The output comes as a
    /// `Value`.
    QueryCluster { path: String, resource: String, code: u32, input: Vec<u8> },
}

/// A registry response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegistryResponse {
    /// Done. `created`: the key is new.
    Done {
        created: bool,
    },
    Value {
        kind: u32,
        bytes: Vec<u8>,
    },
    /// Values (name, kind, bytes) and subkey names, in order.
    Listing {
        values: Vec<(String, u32, Vec<u8>)>,
        subkeys: Vec<String>,
    },
}
