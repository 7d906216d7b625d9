//! The faults of a cluster, and their repairs.
//!
//! Scenarios, forecasts, validation, studies, storms and `cluster lab` all use [`Fault`]. Its
//! `Display` writes the scenario line that is parsed back into it, and
//! [`World::inject`](crate::World::inject) applies it to a simulated cluster.

use std::fmt;

use wolfden_api::link::LinkQuality;
use wolfden_api::{EntryPointKind, Millis, Time, call};
use wolfden_view::admin_command::verbs::StartNode;
use wolfden_view::wait::{FaultWait, Goal, QuietPeriod, Wait};

use crate::scenario::quote_name;
pub use wolfden_api::monitor::poller::Poll;

/// A fault that is injected into a cluster, or its repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A fault of the services of these nodes.
    Service { kind: ServiceFault, nodes: Vec<String> },
    /// A link is cut, or repaired.
    Link {
        a: String,
        b: String,
        /// Only messages from `a` to `b`.
        one_way: bool,
        /// Cut or repaired.
        cut: bool,
    },
    /// A part of one network is cut, or repaired.
    Network { network: String, part: NetworkPart, cut: bool },
    /// All network cables of a node are pulled, or plugged in. The node notices at once.
    Cables {
        node: String,
        /// Pulled or plugged in.
        cut: bool,
    },
    /// Something happens to a site.
    Site { site: String, fault: SiteFault },
    /// All links are repaired.
    RepairLinks,
    /// Links between different sides are cut; all others are intact.
    Partition {
        /// Every node is on one side.
        sides: Vec<Vec<String>>,
    },
    /// The path to the quorum devices is cut or repaired.
    Storage {
        nodes: Vec<String>,
        /// Cut or repaired.
        cut: bool,
    },
    /// The witness becomes unreachable for every node, or reachable again.
    Witness { cut: bool },
    /// Something happens to a quorum device, whether it is the witness or not.
    Device { device: String, fault: DeviceFault },
    /// Something happens to a node's copy of the cluster database.
    Store { node: String, fault: StoreFault },
    /// All links, cables, storage paths, devices and stores are restored, and every node is started
    /// or thawed. What the cluster has given up on stays as it is.
    Heal,
    /// From now on the local time of these nodes is UTC plus this much.
    TimeZone { utc_offset_minutes: i16, nodes: Vec<String> },
    /// Something happens to the custom witness on a node.
    CustomWitness { node: String, action: crate::arbitration::Action },
    /// A running resource fails by itself.
    Fail(String),
    /// A resource fails if it is running, and its Online fails on every node from now on.
    FailPermanently(String),
    /// A resource that is online crashes its Resource Monitor during a health check.
    Crash(String),
    /// The Resource Monitor that hosts a resource on its owner is killed, while no call is in
    /// progress.
    KillMonitor(String),
    /// A node's shared Resource Monitor is killed, or the one for its core resources.
    KillNodeMonitor { node: String, is_core: bool },
    /// From now on a resource behaves like this.
    SetBehaviour {
        resource: String,
        behaviour: Behaviour,
        /// On these nodes; empty: on every node.
        nodes: Vec<String>,
    },
    /// Overrides an entry point of a resource.
    EntryPoint {
        resource: String,
        /// One of [`ENTRY_POINTS`].
        entry: EntryPointKind,
        fault: call::Fault,
        /// Only its next call on each node.
        once: bool,
        /// On these nodes; empty: on every node.
        nodes: Vec<String>,
    },
}

/// The part of a network that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NetworkPart {
    All,
    /// The cable of this node, which notices at once.
    Cable(String),
    /// The link between two nodes.
    Link(String, String),
}

impl NetworkPart {
    /// The pairs among `nodes` whose link is cut or repaired.
    #[must_use]
    pub fn links<'a>(&self, nodes: &'a [String], cut: bool) -> Vec<(&'a String, &'a String)> {
        let pairs = nodes
            .iter()
            .enumerate()
            .flat_map(|(index, a)| nodes[index + 1..].iter().map(move |b| (a, b)));
        let is_affected = |&(first, second): &(&String, &String)| match self {
            NetworkPart::All => true,
            // Pulling a cable cuts no individual links, but a repair restores the node's links too.
            NetworkPart::Cable(node) => !cut && (first == node || second == node),
            NetworkPart::Link(a, b) => (first, second) == (a, b) || (first, second) == (b, a),
        };
        pairs.filter(is_affected).collect()
    }

    /// Whether this node's cable is pulled or plugged in.
    #[must_use]
    pub fn includes_cable(&self, node: &str, cut: bool) -> bool {
        match self {
            NetworkPart::All => !cut,
            NetworkPart::Cable(cable_node) => cable_node == node,
            NetworkPart::Link(..) => false,
        }
    }
}

/// What happens to a quorum device.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceFault {
    /// Every access fails, or works again.
    Broken(bool),
    /// It runs out of space, or has space again.
    Full(bool),
    /// Its reservation is cleared from outside the cluster.
    LosesReservation,
    LosesData,
    /// Each access takes up to this long.
    Slow(Millis),
}

/// What happens to a node's copy of the cluster database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreFault {
    /// Every write fails, or works again.
    Broken(bool),
    BackUp,
    /// The service is killed, and restarts from the last backup.
    RollBack,
    /// Each write takes up to this much longer.
    Slow(Millis),
}

/// What happens to a site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SiteFault {
    /// Its nodes and devices lose their power, or get it back.
    Power { is_on: bool },
    /// Its link to another site is cut or repaired, with the paths to devices that lead over it.
    Cut {
        /// `None`: its links to everything else.
        other: Option<String>,
        cut: bool,
    },
    /// From now on its link to another site, or within itself, has this latency, jitter and loss.
    Distance { other: String, quality: LinkQuality },
}

/// The entry points that [`Fault::EntryPoint`] can override.
pub const ENTRY_POINTS: [EntryPointKind; 10] = [
    EntryPointKind::Open,
    EntryPointKind::Close,
    EntryPointKind::Online,
    EntryPointKind::Offline,
    EntryPointKind::Terminate,
    EntryPointKind::LooksAlive,
    EntryPointKind::IsAlive,
    EntryPointKind::ResourceControl,
    EntryPointKind::Arbitrate,
    EntryPointKind::Release,
];

/// What happens to a node or to its Cluster service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceFault {
    /// The machine loses power.
    Kill,
    /// Only the service is killed.
    KillService,
    /// The machine is suspended.
    Freeze,
    /// Only the service is suspended.
    FreezeService,
    /// It resumes.
    Thaw,
    Start,
    /// It is asked to stop gracefully.
    Stop,
    /// It starts with force quorum (`/FQ`).
    ForceQuorum,
    /// It starts with prevent quorum (`/PQ`).
    PreventQuorum,
}

/// How a resource behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// A call fails this often, then works.
    Fails(Call, u32),
    /// A call never reports.
    Hangs(Call),
    /// A health check fails this often, then works.
    FailsCheck(Poll, u32),
    /// A health check never returns.
    HangsInCheck(Poll),
    /// A call takes this long.
    Takes(Call, Millis),
    CannotOpen,
    HangsInTerminate,
    /// Online reports success, but nothing runs.
    LiesOnline,
    /// Its status reports arrive this much later.
    ReportsLate(Millis),
    /// Each final status report arrives twice.
    ReportsTwice,
    /// Everything works.
    Works,
}

/// A call to a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    Online,
    Offline,
}

impl From<&StartNode> for Fault {
    fn from(start: &StartNode) -> Fault {
        let kind = if start.force_quorum {
            ServiceFault::ForceQuorum
        } else if start.prevent_quorum {
            ServiceFault::PreventQuorum
        } else {
            ServiceFault::Start
        };
        Fault::of_node(kind, &start.name)
    }
}

impl Fault {
    /// A fault of one node, or of its service.
    #[must_use]
    pub fn of_node(kind: ServiceFault, node: &str) -> Fault {
        Fault::Service { kind, nodes: vec![node.to_owned()] }
    }

    /// Cuts or repairs the link between two nodes, both ways.
    #[must_use]
    pub fn of_link(a: &str, b: &str, cut: bool) -> Fault {
        Fault::Link { a: a.to_owned(), b: b.to_owned(), one_way: false, cut }
    }

    /// What undoes the loss of a node, a site, a connection or a device; `None` for any other
    /// fault.
    #[must_use]
    pub fn repair(&self) -> Option<Fault> {
        let mut repair = self.clone();
        match &mut repair {
            Fault::Service {
                kind: kind @ (ServiceFault::Kill | ServiceFault::KillService),
                ..
            } => *kind = ServiceFault::Start,
            Fault::Service {
                kind: kind @ (ServiceFault::Freeze | ServiceFault::FreezeService),
                ..
            } => *kind = ServiceFault::Thaw,
            Fault::Site { fault: SiteFault::Power { is_on }, .. } => *is_on = true,
            Fault::Device { fault: DeviceFault::Broken(is_broken), .. } => *is_broken = false,
            Fault::Link { cut, .. }
            | Fault::Network { cut, .. }
            | Fault::Cables { cut, .. }
            | Fault::Site { fault: SiteFault::Cut { cut, .. }, .. }
            | Fault::Storage { cut, .. }
            | Fault::Witness { cut } => *cut = false,
            Fault::Partition { .. } => return Some(Fault::RepairLinks),
            _ => {}
        }
        (repair != *self).then_some(repair)
    }

    /// What `--wait` waits for if this fault is injected `at`. `all_nodes` are the members' names.
    #[must_use]
    pub fn wait(&self, all_nodes: Vec<String>, at: Time) -> Wait {
        let nodes = match self {
            Fault::Service { nodes, .. } | Fault::Storage { nodes, .. } => nodes.clone(),
            Fault::Link { a, b, .. } | Fault::Network { part: NetworkPart::Link(a, b), .. } => {
                vec![a.clone(), b.clone()]
            }
            Fault::Cables { node, .. } | Fault::Network { part: NetworkPart::Cable(node), .. } => {
                vec![node.clone()]
            }
            // These change only how later calls end, and act on no node.
            Fault::EntryPoint { .. } | Fault::SetBehaviour { .. } => Vec::new(),
            _ => all_nodes,
        };

        let goal = match self {
            Fault::Service { kind, .. } => match kind {
                ServiceFault::Start | ServiceFault::ForceQuorum | ServiceFault::PreventQuorum => {
                    Goal::Joined
                }
                ServiceFault::Thaw => Goal::Revived,
                ServiceFault::Stop => Goal::Stopped,
                ServiceFault::Kill
                | ServiceFault::KillService
                | ServiceFault::Freeze
                | ServiceFault::FreezeService => Goal::Any,
            },
            Fault::Site { fault: SiteFault::Power { is_on: true }, .. } => Goal::Revived,
            Fault::Heal => Goal::AllJoined,
            _ => Goal::Any,
        };

        // A survey shows which processes run and which devices they reach, but not what the nodes
        // will conclude from lost heartbeats.
        let is_revealed_by_heartbeats = match self {
            Fault::Link { cut, .. }
            | Fault::Network { cut, .. }
            | Fault::Cables { cut, .. }
            | Fault::Site { fault: SiteFault::Cut { cut, .. }, .. } => *cut,
            Fault::Site { fault: SiteFault::Distance { quality, .. }, .. } => !quality.is_ideal(),
            Fault::Partition { sides } => sides.len() > 1,
            _ => false,
        };
        let quiet_period =
            if is_revealed_by_heartbeats { QuietPeriod::Fault } else { QuietPeriod::None };
        let affects_networks = matches!(
            self,
            Fault::Link { .. }
                | Fault::Network { .. }
                | Fault::Cables { .. }
                | Fault::Site { .. }
                | Fault::RepairLinks
                | Fault::Partition { .. }
        );
        let fault = FaultWait { at, quiet_period, affects_networks };
        Wait { nodes, goal, fault: Some(fault), ..Wait::default() }
    }
}

impl Fault {
    /// Its scenario line as arguments in a shell, as after `cluster lab`.
    #[must_use]
    pub fn shell_words(&self) -> String {
        wolfden_api::shell::join(
            crate::scenario::split_words(&self.to_string()).unwrap_or_default(),
        )
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = |cut: &bool| if *cut { "cut" } else { "restore" };
        let name = |name: &String| quote_name(name);
        let names = |names: &[String]| names.iter().map(name).collect::<Vec<_>>().join(" ");
        let on = |nodes: &[String]| {
            if nodes.is_empty() { String::new() } else { format!(" on {}", names(nodes)) }
        };

        match self {
            Fault::Service { kind, nodes } => write!(f, "{kind} {}", names(nodes)),
            Fault::Link { a, b, one_way: false, cut } => {
                write!(f, "{} {} {}", verb(cut), name(a), name(b))
            }
            Fault::Link { a, b, one_way: true, cut } => {
                write!(f, "{} {} to {}", verb(cut), name(a), name(b))
            }
            Fault::Network { network, part, cut } => {
                write!(f, "{} network {}", verb(cut), name(network))?;
                match part {
                    NetworkPart::All => Ok(()),
                    NetworkPart::Cable(node) => write!(f, " of {}", name(node)),
                    NetworkPart::Link(a, b) => write!(f, " {} {}", name(a), name(b)),
                }
            }
            Fault::Cables { node, cut: true } => write!(f, "unplug {}", name(node)),
            Fault::Cables { node, cut: false } => write!(f, "plug {}", name(node)),
            Fault::Site { site, fault } => {
                let site = name(site);
                match fault {
                    SiteFault::Power { is_on: false } => write!(f, "kill site {site}"),
                    SiteFault::Power { is_on: true } => write!(f, "start site {site}"),
                    SiteFault::Cut { other: None, cut } => write!(f, "{} site {site}", verb(cut)),
                    SiteFault::Cut { other: Some(other), cut } => {
                        write!(f, "{} site {site} {}", verb(cut), name(other))
                    }
                    SiteFault::Distance { other, quality } => {
                        write!(f, "link {site} {} {quality}", name(other))
                    }
                }
            }
            Fault::RepairLinks => f.write_str("restore all"),
            Fault::Partition { sides } => {
                write!(
                    f,
                    "partition {}",
                    sides.iter().map(|side| names(side)).collect::<Vec<_>>().join(" | ")
                )
            }
            Fault::Storage { nodes, cut } => write!(f, "{} storage of {}", verb(cut), names(nodes)),
            Fault::Witness { cut } => write!(f, "{} witness", verb(cut)),
            Fault::Device { device, fault } => write!(f, "device {} {fault}", name(device)),
            Fault::Store { node, fault } => write!(f, "store of {} {fault}", name(node)),
            Fault::Heal => f.write_str("heal"),
            Fault::TimeZone { utc_offset_minutes, nodes } => {
                let sign = if *utc_offset_minutes < 0 { '-' } else { '+' };
                let minutes = utc_offset_minutes.unsigned_abs();
                write!(f, "zone {sign}{:02}:{:02} of {}", minutes / 60, minutes % 60, names(nodes))
            }
            Fault::CustomWitness { node, action } => {
                f.write_str(&action.scenario_line(&name(node)))
            }
            Fault::Fail(resource) => write!(f, "fail {}", name(resource)),
            Fault::FailPermanently(resource) => write!(f, "fail {} permanently", name(resource)),
            Fault::Crash(resource) => write!(f, "{} crashes", name(resource)),
            Fault::KillMonitor(resource) => write!(f, "kill monitor of {}", name(resource)),
            Fault::KillNodeMonitor { node, is_core } => {
                write!(f, "kill monitor on {}{}", name(node), if *is_core { " core" } else { "" })
            }
            Fault::SetBehaviour { resource, behaviour, nodes } => {
                write!(f, "{} {behaviour}{}", name(resource), on(nodes))
            }
            Fault::EntryPoint { resource, entry, fault, once, nodes } => {
                let fault = match fault {
                    call::Fault::Fail(code) => format!("fail {code}"),
                    call::Fault::Hang => "hang".to_owned(),
                    call::Fault::Lie => "lie".to_owned(),
                    call::Fault::Delay(span) => format!("delay {}ms", span.as_millis()),
                };
                write!(
                    f,
                    "fault {} {entry} {fault}{}{}",
                    name(resource),
                    if *once { " once" } else { "" },
                    on(nodes)
                )
            }
        }
    }
}

impl fmt::Display for ServiceFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ServiceFault::Kill => "kill",
            ServiceFault::KillService => "kill service of",
            ServiceFault::Freeze => "freeze",
            ServiceFault::FreezeService => "freeze service of",
            ServiceFault::Thaw => "thaw",
            ServiceFault::Start => "start",
            ServiceFault::Stop => "stop",
            ServiceFault::ForceQuorum => "force",
            ServiceFault::PreventQuorum => "prevent",
        })
    }
}

impl fmt::Display for DeviceFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DeviceFault::Broken(true) => "fails",
            DeviceFault::Broken(false) => "works",
            DeviceFault::Full(true) => "is full",
            DeviceFault::Full(false) => "has space",
            DeviceFault::LosesReservation => "loses reservation",
            DeviceFault::LosesData => "loses data",
            DeviceFault::Slow(span) => return write!(f, "takes {}ms", span.0),
        })
    }
}

impl fmt::Display for StoreFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StoreFault::Broken(true) => "fails",
            StoreFault::Broken(false) => "works",
            StoreFault::BackUp => "is backed up",
            StoreFault::RollBack => "is rolled back",
            StoreFault::Slow(span) => return write!(f, "takes {}ms", span.0),
        })
    }
}

impl fmt::Display for Behaviour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |call: Call| if call == Call::Online { "online" } else { "offline" };
        let times =
            |count: u32| if count == u32::MAX { String::new() } else { format!(" {count} times") };
        match *self {
            Behaviour::Fails(call, count) => write!(f, "fails {}{}", word(call), times(count)),
            Behaviour::Hangs(call) => write!(f, "hangs {}", word(call)),
            Behaviour::FailsCheck(check, count) => {
                write!(f, "fails {}{}", check.entry_point(), times(count))
            }
            Behaviour::HangsInCheck(check) => write!(f, "hangs {}", check.entry_point()),
            Behaviour::Takes(call, span) => write!(f, "takes {}ms {}", span.0, word(call)),
            Behaviour::CannotOpen => f.write_str("cannot open"),
            Behaviour::HangsInTerminate => f.write_str("hangs Terminate"),
            Behaviour::LiesOnline => f.write_str("lies online"),
            Behaviour::ReportsLate(span) => write!(f, "reports {}ms late", span.0),
            Behaviour::ReportsTwice => f.write_str("reports twice"),
            Behaviour::Works => f.write_str("works"),
        }
    }
}
