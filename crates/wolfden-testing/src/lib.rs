//! Test your resource type against a simulated failover cluster that runs in virtual time.
//!
//! Nodes, elections, heartbeats, restarts and failover use the same code as Wolfden's Cluster
//! service. A simulated minute takes milliseconds. Your type is called through the function table
//! that its library exports. The Resource Monitor's own code handles health checks, timeouts,
//! locked mode and registry checkpoints.
//!
//! ```
//! use std::path::PathBuf;
//!
//! use resapi::{Context, Guard, Properties, ResourceType, Result, Worker};
//! use wolfden_testing::{Cluster, EntryPoint, Fault};
//!
//! /// A file that is there while the resource is online.
//! struct Flag;
//!
//! #[derive(Properties)]
//! struct Settings {
//!     path: PathBuf,
//! }
//!
//! impl ResourceType for Flag {
//!     const NAME: &str = "Flag";
//!     type Properties = Settings;
//!     type Running = Guard<PathBuf>;
//!
//!     fn open(_: &Context) -> Result<Self> {
//!         Ok(Flag)
//!     }
//!     fn online(&self, settings: Settings, cx: &Worker) -> Result<Self::Running> {
//!         std::fs::write(&settings.path, "up")?;
//!         cx.guard(settings.path, |path| Ok(std::fs::remove_file(path)?))
//!     }
//!     fn is_alive(&self, path: &mut Self::Running, _: &Context) -> Result {
//!         path.metadata()?;
//!         Ok(())
//!     }
//!     fn offline(&self, path: Self::Running, _: &Worker) -> Result {
//!         path.close()
//!     }
//! }
//!
//! # let folder = tempfile::tempdir().unwrap();
//! # let path = folder.path().join("flag");
//! let mut cluster = Cluster::new(3).with::<Flag>();
//! cluster.resource("My flag", "Flag", "Group 1");
//! cluster.set("My flag", "Path", &path);
//! cluster.online("My flag");
//! assert_eq!(cluster.owner("My flag"), "n1");
//!
//! // Somebody removes the file: IsAlive detects it, and the restart repairs it.
//! std::fs::remove_file(&path).unwrap();
//! cluster.until("the file is not there again", |_| path.exists());
//! assert_eq!(cluster.events(1069), 1);
//!
//! // The node dies. Another one takes over, although its first try fails.
//! cluster.fault_once("My flag", EntryPoint::Online, Fault::Fail(5));
//! cluster.kill("n1");
//! cluster.until_online("My flag");
//! assert_ne!(cluster.owner("My flag"), "n1");
//! ```
//!
//! You can give a role a [disk](Cluster::disk) and an [address](Cluster::address), and give the
//! cluster a [witness](Cluster::disk_witness). A [storm](Cluster::storm) generates random faults
//! from a seed. A quorum-capable type can be [the witness](Cluster::witness_of_type), and has
//! [tests of its own](arbitration).
//!
//! # How the simulation works
//! Each resource runs on each node in a process of its own, on real files and sockets. That process
//! is a new instance of the test program, so a test shares no statics with its type, and observes
//! it through files, sockets, properties and the log. [`Cluster::kill`] is a power failure: it
//! kills those processes and their children without calling any entry point. Written data survives,
//! whether or not it was flushed to the disk.
//!
//! Virtual time stops while resource code runs, and advances while it sleeps in `Worker::sleep`;
//! `std::thread::sleep` takes real time ([`Cluster::real_time_limit`]). A crash fails the test, and
//! so does a call that can deadlock a real cluster, in any entry point and on any thread
//! ([`Cluster::allow_call`]). When the cluster is dropped, its resources are terminated and closed.
//!
//! For types in C, C++ and other languages, use [`Cluster::with_library`], or a [scenario] and the
//! program `wolfden-test`. Their calls of `ClusterReg*` and `ResUtil*` work on the resource's key
//! and its subkeys. Through `OpenCluster` they can read the whole cluster, but change nothing.
//!
//! # Building
//! The Raft library generates code with `protoc`, and includes a copy for Linux, Windows and Intel
//! Macs. On other hosts, such as Apple silicon, set the environment variable `PROTOC` to the path
//! of a `protoc` from 3.1 to 3.21. Later versions are rejected. A project from
//! `cluster restype new` can avoid `protoc` with this section in `Cargo.toml`:
//!
//! ```toml
//! [patch.crates-io]
//! protobuf-build = { path = "wolfden/crates/protobuf-build" }
//! ```
#![warn(missing_docs)]

pub mod arbitration;
mod cluster;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod command_line;
mod error;
mod injected_faults;
mod library;
mod monitor_process;
mod project;
mod property_value;
mod providers;
mod resource_host;
mod role;
pub mod scenario;
mod second_cluster;
mod storm;

pub use cluster::{Cluster, WITHIN};
pub use property_value::Setting;
pub use resmon::virtual_monitor::Fault;
pub use resource_host::RecordedCall;
pub use storm::seeds;
use wolfden_api::EntryPointKind;

/// An entry point of a resource type, for [`Cluster::fault`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryPoint {
    /// Creates the instance, on every possible owner.
    Open,
    /// Destroys the instance.
    Close,
    /// Starts the resource on its owner.
    Online,
    /// Stops it gracefully.
    Offline,
    /// Stops it at once; may overlap any other call.
    Terminate,
    /// The quick health check, every `LooksAlivePollInterval`.
    LooksAlive,
    /// The thorough health check, every `IsAlivePollInterval` and after a failed `LooksAlive`.
    IsAlive,
    /// Handles a control code, such as reading or setting properties.
    ResourceControl,
    /// Wins the quorum device, if the resource is the [witness](Cluster::witness).
    Arbitrate,
    /// Gives the quorum device up.
    Release,
}

impl EntryPoint {
    /// Its name in the interface and the log.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.kind().name()
    }

    const fn kind(self) -> EntryPointKind {
        match self {
            EntryPoint::Open => EntryPointKind::Open,
            EntryPoint::Close => EntryPointKind::Close,
            EntryPoint::Online => EntryPointKind::Online,
            EntryPoint::Offline => EntryPointKind::Offline,
            EntryPoint::Terminate => EntryPointKind::Terminate,
            EntryPoint::LooksAlive => EntryPointKind::LooksAlive,
            EntryPoint::IsAlive => EntryPointKind::IsAlive,
            EntryPoint::ResourceControl => EntryPointKind::ResourceControl,
            EntryPoint::Arbitrate => EntryPointKind::Arbitrate,
            EntryPoint::Release => EntryPointKind::Release,
        }
    }
}
