//! Describes and classifies scenario lines for the dashboard.
//!
//! Both are derived from the parsed action, so all spellings of a command have the same meaning.

use serde::{Deserialize, Serialize};
use wolfden_api::{Witness, call};
use wolfden_sim::fault::{
    Behaviour, DeviceFault, Fault, NetworkPart, ServiceFault, SiteFault, StoreFault,
};
use wolfden_sim::scenario::script::{Action, StepKind};
use wolfden_sim::scenario::{self, Names};
use wolfden_view::admin_command::verbs::{
    CallableEntryPoint, GroupChange, Named, NodeChange, ResourceChange, SetQuorum,
};
use wolfden_view::admin_command::{AdminCommand, CommandLine};

use self::Class::{Configuration, Dangerous, Harmless};

/// What an action does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Meaning {
    pub class: Class,
    /// A clause that can follow "What if", such as "n1 dies".
    pub description: String,
}

/// How the dashboard treats an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Class {
    /// It can interrupt a role or cost quorum, so the dashboard offers a forecast.
    Dangerous,
    /// Any other event, such as a repair.
    Harmless,
    /// It builds the cluster from which later forecasts start.
    Configuration,
}

/// The objects on the page that a line may refer to.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct PageNames {
    nodes: Vec<String>,
    groups: Vec<String>,
    resources: Vec<String>,
    networks: Vec<String>,
    sites: Vec<String>,
}

impl Meaning {
    /// `None` if the line is not a valid action.
    pub(crate) fn of_line(line: &str, names: PageNames) -> Option<Meaning> {
        let PageNames { nodes, groups, resources, networks, sites } = names;
        // The page does not know which resources can be a witness.
        let devices = resources
            .iter()
            .flat_map(|name| [(name.clone(), Witness::Disk), (name.clone(), Witness::FileShare)])
            .collect();
        let mut names = Names { nodes, groups, resources, devices, networks, ..Names::default() };
        for site in &sites {
            names.sites.add_site(site);
        }

        Meaning::of_step(&scenario::parse_steps(line, names).ok()?.first()?.kind)
    }

    /// `None` if the step is not an action.
    pub(crate) fn of_step(step: &StepKind) -> Option<Meaning> {
        let StepKind::Action(action) = step else { return None };
        match action {
            Action::Fault(fault) => Some(of_fault(fault)),
            Action::Operation(request) => Some(of_command(&request.commands.first()?.command)),
            Action::Write(node) => Some(Harmless.with(format!("a client writes at {node}"))),
        }
    }
}

impl Class {
    fn with(self, description: impl Into<String>) -> Meaning {
        Meaning { class: self, description: description.into() }
    }
}

fn of_fault(fault: &Fault) -> Meaning {
    match fault {
        Fault::Service { kind, nodes } => of_service_fault(*kind, nodes),
        Fault::Link { a, b, one_way: false, cut } => {
            of_path(&format!("{a} and {b}"), "each other", *cut)
        }
        Fault::Link { a, b, one_way: true, cut } => of_path(a, b, *cut),
        Fault::Network { network, part, cut } => match part {
            NetworkPart::All if *cut => Dangerous.with(format!("{network} fails")),
            NetworkPart::All => Harmless.with(format!("{network} is restored")),
            NetworkPart::Cable(node) => of_path(node, network, *cut),
            NetworkPart::Link(a, b) => {
                of_path(&format!("{a} and {b}"), &format!("each other on {network}"), *cut)
            }
        },
        Fault::Cables { node, cut: true } => Dangerous.with(format!("{node} is unplugged")),
        Fault::Cables { node, cut: false } => Harmless.with(format!("{node} is plugged in")),
        Fault::Site { site, fault } => of_site_fault(site, fault),
        Fault::RepairLinks => Harmless.with("all links are restored"),
        Fault::Partition { sides } => {
            let sides: Vec<String> = sides.iter().map(|side| side.join(" ")).collect();
            Dangerous.with(format!("the network splits into {}", sides.join(" | ")))
        }
        Fault::Storage { nodes, cut } => of_path(&nodes.join(" and "), "the disk", *cut),
        Fault::Witness { cut: true } => Dangerous.with("the witness becomes unreachable"),
        Fault::Witness { cut: false } => Harmless.with("the witness becomes reachable again"),
        Fault::Device { device, fault } => {
            let is_repair = matches!(fault, DeviceFault::Broken(false) | DeviceFault::Full(false));
            let class = if is_repair { Harmless } else { Dangerous };
            class.with(format!("{device} {fault}"))
        }
        Fault::Store { node, fault } => {
            let is_harmless = matches!(fault, StoreFault::Broken(false) | StoreFault::BackUp);
            let class = if is_harmless { Harmless } else { Dangerous };
            class.with(format!("the store of {node} {fault}"))
        }
        Fault::Heal => Harmless.with("all faults are cleared"),
        Fault::TimeZone { nodes, .. } => {
            Harmless.with(format!("the time zone changes{}", on(nodes)))
        }
        Fault::CustomWitness { .. } => Dangerous.with(format!("you run {fault}")),
        Fault::Fail(resource) => Dangerous.with(format!("{resource} fails")),
        Fault::FailPermanently(resource) => Dangerous.with(format!("{resource} fails permanently")),
        Fault::Crash(resource) => Dangerous.with(format!("{resource} crashes")),
        Fault::KillMonitor(resource) => {
            Dangerous.with(format!("the Resource Monitor of {resource} is killed"))
        }
        Fault::KillNodeMonitor { node, is_core } => {
            let kind = if *is_core { "core" } else { "shared" };
            Dangerous.with(format!("the {kind} Resource Monitor on {node} is killed"))
        }
        Fault::SetBehaviour { resource, behaviour, nodes } => {
            let class = if *behaviour == Behaviour::Works { Harmless } else { Dangerous };
            class.with(format!("{resource} {behaviour}{}", on(nodes)))
        }
        Fault::EntryPoint { resource, entry, fault, nodes, .. } => {
            let effect = match fault {
                call::Fault::Fail(_) => "fails",
                call::Fault::Hang => "hangs",
                call::Fault::Lie => "lies",
                call::Fault::Delay(_) => "is delayed",
            };
            Dangerous.with(format!("{resource} {effect} in {entry}{}", on(nodes)))
        }
    }
}

fn of_service_fault(kind: ServiceFault, nodes: &[String]) -> Meaning {
    let names = nodes.join(" and ");
    let clause = |one, many| format!("{names} {}", if nodes.len() == 1 { one } else { many });
    match kind {
        ServiceFault::Kill => Dangerous.with(clause("dies", "die together")),
        ServiceFault::KillService => {
            Dangerous.with(format!("the Cluster service on {names} is killed"))
        }
        ServiceFault::Freeze => Dangerous.with(clause("freezes", "freeze")),
        ServiceFault::FreezeService => {
            Dangerous.with(format!("the Cluster service on {names} freezes"))
        }
        ServiceFault::Thaw => Harmless.with(clause("thaws", "thaw")),
        ServiceFault::Start => Harmless.with(clause("starts", "start")),
        ServiceFault::Stop => Dangerous.with(clause("is stopped", "are stopped")),
        ServiceFault::ForceQuorum => Dangerous.with(format!("quorum is forced on {names}")),
        ServiceFault::PreventQuorum => {
            Harmless.with(clause("starts", "start") + " with prevent quorum")
        }
    }
}

fn of_site_fault(site: &str, fault: &SiteFault) -> Meaning {
    match fault {
        SiteFault::Power { is_on: false } => Dangerous.with(format!("site {site} loses power")),
        SiteFault::Power { is_on: true } => {
            Harmless.with(format!("the power returns at site {site}"))
        }
        SiteFault::Cut { other: None, cut: true } => {
            Dangerous.with(format!("site {site} is cut off"))
        }
        SiteFault::Cut { other: None, cut: false } => {
            Harmless.with(format!("site {site} is reconnected"))
        }
        SiteFault::Cut { other: Some(other), cut: true } => {
            Dangerous.with(format!("the link between sites {site} and {other} is cut"))
        }
        SiteFault::Cut { other: Some(other), cut: false } => {
            Harmless.with(format!("sites {site} and {other} are reconnected"))
        }
        SiteFault::Distance { other, quality } => {
            Dangerous.with(format!("the link between sites {site} and {other} has {quality}"))
        }
    }
}

fn of_path(from: &str, to: &str, is_cut: bool) -> Meaning {
    if is_cut {
        Dangerous.with(format!("{from} cannot reach {to}"))
    } else {
        Harmless.with(format!("{from} can reach {to} again"))
    }
}

/// The functions for each noun return `None` for a configuration change with no wording of its own.
fn of_command(command: &AdminCommand) -> Meaning {
    let meaning = match command {
        AdminCommand::StartCluster => Some(Harmless.with("the cluster starts")),
        AdminCommand::StopCluster => Some(Dangerous.with("the cluster is stopped")),
        AdminCommand::SetQuorum(options) => of_quorum_change(options),
        AdminCommand::Node(change) => Some(of_node_change(change)),
        AdminCommand::Group(change) => of_group_change(change),
        AdminCommand::Resource(change) => of_resource_change(change),
        // The parser has turned every lab command except `add` into a fault.
        AdminCommand::Lab(_)
        | AdminCommand::UpdateFunctionalLevel
        | AdminCommand::Restype(_)
        | AdminCommand::GroupSet(_)
        | AdminCommand::AffinityRule(_)
        | AdminCommand::Network(_)
        | AdminCommand::Disk(_)
        | AdminCommand::Dependency(..)
        | AdminCommand::Object(..) => None,
    };
    meaning.unwrap_or_else(|| {
        Configuration.with(format!("you run {}", CommandLine::from(command.clone()).line()))
    })
}

fn of_quorum_change(options: &SetQuorum) -> Option<Meaning> {
    let description = match options.witness() {
        Some(disk) if options.disk_only.is_some() => format!("only {disk} votes"),
        Some(witness) => format!("the nodes and {witness} vote"),
        None if options.node_majority => "only the nodes vote".to_owned(),
        None => return None,
    };
    Some(Dangerous.with(description))
}

fn of_node_change(change: &NodeChange) -> Meaning {
    match change {
        NodeChange::Pause { name, drain: false, .. } => Dangerous.with(format!("{name} is paused")),
        NodeChange::Pause { name, .. } | NodeChange::Drain { name, .. } => {
            Dangerous.with(format!("{name} is drained"))
        }
        NodeChange::Resume { name, .. } => Harmless.with(format!("{name} is resumed")),
        NodeChange::Start(start) => of_fault(&Fault::from(start)),
        NodeChange::Stop(Named { name }) => of_fault(&Fault::of_node(ServiceFault::Stop, name)),
        NodeChange::Evict(Named { name }) => Dangerous.with(format!("{name} is evicted")),
    }
}

fn of_group_change(change: &GroupChange) -> Option<Meaning> {
    Some(match change {
        GroupChange::Online { name, .. } => Configuration.with(format!("{name} is brought online")),
        GroupChange::Offline { name, .. } => Dangerous.with(format!("{name} is taken offline")),
        GroupChange::Delete { name, .. } => Dangerous.with(format!("{name} is deleted")),
        GroupChange::Move { name, to, node, .. } => match node.as_ref().or(to.as_ref()) {
            Some(node) => Dangerous.with(format!("{name} moves to {node}")),
            None => Dangerous.with(format!("{name} is moved")),
        },
        GroupChange::Cancel(Named { name }) => {
            Harmless.with(format!("the move of {name} is cancelled"))
        }
        GroupChange::Create { .. } | GroupChange::Owners { .. } => return None,
    })
}

fn of_resource_change(change: &ResourceChange) -> Option<Meaning> {
    use CallableEntryPoint::{IsAlive, LooksAlive, Offline, Online, Terminate};
    Some(match change {
        ResourceChange::Online { name, .. }
        | ResourceChange::Call { name, entry_point: Online } => {
            Configuration.with(format!("{name} is brought online"))
        }
        ResourceChange::Offline { name, force: false, .. }
        | ResourceChange::Call { name, entry_point: Offline } => {
            Dangerous.with(format!("{name} is taken offline"))
        }
        ResourceChange::Offline { name, force: true, .. }
        | ResourceChange::Call { name, entry_point: Terminate } => {
            Dangerous.with(format!("{name} is terminated"))
        }
        ResourceChange::Call { name, entry_point: LooksAlive | IsAlive } => {
            Harmless.with(format!("{name} is checked"))
        }
        ResourceChange::Fail(Named { name }) => of_fault(&Fault::Fail(name.clone())),
        ResourceChange::Restart(Named { name }) => Dangerous.with(format!("{name} is restarted")),
        ResourceChange::Delete(Named { name }) => Dangerous.with(format!("{name} is deleted")),
        ResourceChange::Fault(_)
        | ResourceChange::Create { .. }
        | ResourceChange::Depend { .. }
        | ResourceChange::AddDependency { .. }
        | ResourceChange::RemoveDependency { .. }
        | ResourceChange::AddOwner { .. }
        | ResourceChange::RemoveOwner { .. }
        | ResourceChange::MoveGroup { .. } => return None,
    })
}

/// An empty list stands for every node.
fn on(nodes: &[String]) -> String {
    if nodes.is_empty() { String::new() } else { format!(" on {}", nodes.join(" and ")) }
}
