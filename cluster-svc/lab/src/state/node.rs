//! What a lab knows about one of its nodes, and how it signals the node's processes.
//!
//! A service and its monitors share a process group; guards and applications have their own. So
//! "all processes of the node" means the service's group plus those in the PID files. A *guard* is
//! the parent process that kills an application if its Resource Monitor exits.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use tokio::process::ChildStdin;
use wolfden_api::built_in_types::Class;
use wolfden_node::process_files;
use wolfden_node::process_files::NodeProcess;
use wolfden_os::process_set::ProcessSet;
use wolfden_server::startup::ReadyLine;
use wolfden_view::lab::StartSwitches;
use wolfden_view::states::ProcessState;

use crate::error::NodeFailure;
use crate::folder::lab_dir::has_node;
use crate::folder::node_list::NodeRecord;

/// A node of a lab.
pub(crate) struct LabNode {
    /// Its directory.
    pub(crate) dir: PathBuf,
    /// As in [`NodeRecord`].
    pub(crate) number: u32,
    /// The node is no longer a member of the cluster. It is started only on request.
    pub(crate) is_evicted: bool,
    pub(crate) process: ServiceProcess,
    pub(crate) power: Power,
    /// The process group of each service of the lab's file, and the pipe whose closing kills it.
    pub(crate) services: Vec<(i32, Arc<ChildStdin>)>,
    /// When its service was last frozen, on the lab's clock.
    pub(crate) frozen_at_ms: u64,
    /// The last ready line that its service printed.
    pub(crate) ready: Option<ReadyLine>,
    /// How many times it was started again.
    pub(crate) restarts: u32,
    /// It was killed or stopped on purpose and stays down.
    pub(crate) is_down_on_purpose: bool,
    /// The lab has killed its present or last service.
    pub(crate) is_killed: bool,
    /// The process id of the last service that a client has asked the cluster to stop.
    pub(crate) stopping_service: Option<u32>,
    /// The witness, if that is reached through the network and all of the node's cables are pulled.
    pub(crate) lost_share: Option<Device>,
    /// The state of the node's path to the witness, as last reported to the arbitration observer.
    pub(crate) is_witness_cut: bool,
    pub(crate) links: LinkDelivery,
    /// The peer addresses last sent to the node.
    pub(crate) sent_addresses: BTreeMap<u32, String>,
    /// Why its service did not start, or exited by itself.
    pub(crate) failure: Option<NodeFailure>,
    /// Switches for the next start only.
    pub(crate) switches: StartSwitches,
    /// The result of the last status poll.
    pub(crate) health: Health,
    /// How new its state was at the last poll that it answered.
    pub(crate) version: LogVersion,
}

/// The state of a node's Cluster service process, with its process id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServiceProcess {
    /// The service has not printed its ready line yet.
    Starting(u32),
    Running(u32),
    Frozen(u32),
    Stopped,
}

/// The state of a node's machine, which can run without a Cluster service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Power {
    Off,
    On,
    Frozen,
}

/// A node's status at the last poll.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Health {
    pub(crate) is_responsive: bool,
    /// It has quorum.
    pub(crate) is_quorate: bool,
}

/// Orders the states of nodes from the oldest to the newest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogVersion {
    pub(crate) lineage: u64,
    pub(crate) applied: u64,
}

/// Whether a node knows which of its links are cut, and which of its cables are pulled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkDelivery {
    Outdated,
    /// The current state was sent, but the node has not confirmed it.
    Sent,
    Current,
}

/// The device of a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Device {
    pub(crate) id: String,
    pub(crate) name: String,
    pub(crate) is_witness: bool,
    /// Its library may use storage that the lab knows nothing about.
    pub(crate) is_custom: bool,
}

impl Device {
    pub(crate) fn new(id: String, name: String, resource_type: &str, is_witness: bool) -> Device {
        let class = Class::of(resource_type);
        Device {
            id,
            name,
            is_witness,
            is_custom: class.witness().is_none() && class != Class::Pool,
        }
    }
}

impl LabNode {
    pub(crate) fn new(lab_dir: &Path, record: &NodeRecord) -> LabNode {
        LabNode {
            frozen_at_ms: 0,
            dir: lab_dir.join(&record.name),
            number: record.number,
            is_evicted: record.is_evicted,
            process: ServiceProcess::Stopped,
            power: Power::Off,
            services: Vec::new(),
            ready: None,
            restarts: 0,
            is_down_on_purpose: false,
            is_killed: false,
            stopping_service: None,
            lost_share: None,
            is_witness_cut: false,
            links: LinkDelivery::Current,
            sent_addresses: BTreeMap::new(),
            failure: None,
            switches: StartSwitches::default(),
            health: Health::default(),
            version: LogVersion::default(),
        }
    }

    /// Whether the node has never been a member. The history omits such a node, because its join
    /// may be refused and the node deleted.
    pub(crate) fn has_never_joined(&self) -> bool {
        self.is_evicted && !has_node(&self.dir)
    }

    /// Whether its service has been asked to stop, and still runs.
    pub(crate) fn is_stopping(&self) -> bool {
        let Some(service) = self.process_id() else { return false };
        self.is_down_on_purpose || self.stopping_service == Some(service)
    }

    pub(crate) fn is_fenced_while_frozen(&self) -> bool {
        self.power == Power::Frozen && self.process == ServiceProcess::Stopped
    }

    /// The folder of its process files.
    pub(crate) fn run_dir(&self) -> PathBuf {
        self.dir.join("run")
    }

    pub(crate) fn process_id(&self) -> Option<u32> {
        match self.process {
            ServiceProcess::Starting(id)
            | ServiceProcess::Running(id)
            | ServiceProcess::Frozen(id) => Some(id),
            ServiceProcess::Stopped => None,
        }
    }

    /// The process state as the API shows it.
    pub(crate) fn process_state(&self) -> ProcessState {
        match self.process {
            ServiceProcess::Starting(_) | ServiceProcess::Running(_) => ProcessState::Running,
            ServiceProcess::Frozen(_) => ProcessState::Frozen,
            ServiceProcess::Stopped => ProcessState::Stopped,
        }
    }

    /// Its API address, if it is running and not frozen.
    pub(crate) fn api(&self) -> Option<&str> {
        match self.process {
            ServiceProcess::Running(_) => self.ready.as_ref().map(|ready| ready.api.as_str()),
            ServiceProcess::Starting(_) | ServiceProcess::Frozen(_) | ServiceProcess::Stopped => {
                None
            }
        }
    }

    /// Every process of the node. A service that is starting has no PID file yet.
    pub(crate) fn processes(&self) -> ProcessSet {
        let mut processes = process_files::node_processes(&self.run_dir());
        processes.process_groups.extend(self.process_id().map(u32::cast_signed));
        processes
    }

    /// Stops every process of the node except its watchdog, which has the role of hardware.
    pub(crate) fn freeze(&self) {
        let recorded = process_files::service_and_watchdog(&self.run_dir());
        self.processes().stop_if(|pid| !recorded.contains(&NodeProcess::Watchdog(pid)));
    }

    /// Signals the service alone.
    pub(crate) fn signal_service(&self, signal: Signal) {
        if let Some(pid) = self.process_id().and_then(to_pid) {
            // It may have exited already.
            let _ = kill_process(pid, signal);
        }
    }

    /// Signals the service, and the processes that are in its group.
    pub(crate) fn signal_process_group(&self, signal: Signal) {
        if let Some(group) = self.process_id().and_then(to_pid) {
            // The process group exists until the service is reaped. If it is gone by now, the error
            // is ignored.
            let _ = kill_process_group(group, signal);
        }
    }
}

/// Rejects 0 and 1: as process groups, they would signal the lab's own group or every process.
pub(crate) fn to_pid(process_id: u32) -> Option<Pid> {
    i32::try_from(process_id).ok().filter(|number| *number > 1).and_then(Pid::from_raw)
}
