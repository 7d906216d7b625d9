//! Exports a storm as a scenario file: the same objects, and the same actions at the same times.
//! The restart and resiliency settings and the possible owners are not exported.
//!
//! Anything the scenario language cannot express (fault rates, clocks, reads) becomes a comment. A
//! scenario has different random delays, so only the storm itself, whose command is at the top, is
//! sure to reproduce the violation.

use std::fmt::Write as _;

use clusreg::VecMap;
use wolfden_api::{
    ChangeOptions, DrainMode, Failback, GroupRef, Guid, NodeId, NodeRef, Operation, ResourceRef,
    Witness,
};
use wolfden_engine::quorum::{LEGACY_SIZE, Model};
use wolfden_engine::state::Command;

use super::action::{Action, TimedAction};
use super::shrink::ShrunkStorm;
use super::{MAX_RESOURCES_PER_GROUP, Settings};
use crate::fault::Fault;

/// The names of a storm's objects by id: `G1`, `G1R1`, `Witness`.
#[must_use]
pub fn object_names(settings: &Settings, first: Guid) -> VecMap<Guid, String> {
    let mut names = VecMap::from([(first, "Witness".to_owned())]);
    let mut next = first.0 + 1;
    for g in 1..=settings.groups {
        names.insert(Guid(next), format!("G{g}"));
        for r in 1..=MAX_RESOURCES_PER_GROUP {
            names.insert(Guid(next + u128::from(r)), format!("G{g}R{r}"));
        }
        next += u128::from(MAX_RESOURCES_PER_GROUP) + 1;
    }
    names
}

/// The storm as the text of a scenario file.
#[must_use]
pub fn to_scenario(shrunk: &ShrunkStorm) -> String {
    let ShrunkStorm { settings, actions, outcome, original_action_count, .. } = shrunk;
    let mut text = String::new();
    if let Some(violation) = &outcome.violation {
        let _ = writeln!(
            text,
            "# The invariant {} is violated: {}",
            violation.invariant,
            violation.message.trim_end_matches("; ")
        );
    }

    let _ = writeln!(
        text,
        "# {} of {original_action_count} actions of the storm are left. It is replayed, and shrunk \
         again, by",
        actions.len()
    );
    let _ = writeln!(text, "#     {} --shrink", outcome.replay_command());
    for (name, value) in settings.to_pairs() {
        let _ = writeln!(text, "# {name} {value}");
    }

    let _ = writeln!(text, "\n{}", nodes_line(settings));
    for g in 1..=settings.groups {
        let _ = writeln!(text, "group G{g} on n1");
        for r in 1..=settings.resources {
            let depends =
                settings.dependencies(g, r).map(|on| format!(" depends {on}")).unwrap_or_default();
            let _ = writeln!(text, "resource G{g}R{r} in G{g}{depends} set PendingTimeout 1000");
        }
    }

    text.push_str(match settings.model {
        Model::NodeMajority => "",
        Model::NodeAndDiskMajority => "disk Witness\nquorum node and disk Witness\n",
        Model::NodeAndFileShareMajority => "share Witness\nquorum node and share Witness\n",
        Model::DiskOnly => "disk Witness\nquorum disk only Witness\n",
    });
    if settings.kind == super::Kind::SharedVolumes {
        for disk in super::VOLUME_DISKS {
            let _ = writeln!(
                text,
                "disk {disk}\ncluster resource move-group {disk} \"Available Storage\"\n\
                 cluster disk share {disk}"
            );
        }
    }

    let _ = writeln!(text, "dynamic quorum {}", if settings.dynamic_quorum { "on" } else { "off" });
    for (name, value) in settings.membership_properties() {
        let _ = writeln!(text, "set {name} {value}");
    }
    if settings.kind == super::Kind::Stretched {
        for (node, site) in (1..=settings.nodes).zip(super::SITES.iter().cycle()) {
            let _ = writeln!(text, "set FaultDomainId {site} of n{node}");
        }
    }

    for g in 1..=settings.groups {
        let _ = writeln!(text, "online G{g}");
    }
    text.push_str("after 10s\nbegin\n");

    let names = object_names(settings, super::FIRST_ID);
    let mut last = 0;
    for TimedAction { at_ms: at, action } in actions {
        if *at != last {
            let _ = writeln!(text, "at {at}ms");
            last = *at;
        }
        match action_line(action, &names) {
            Some(line) => text.push_str(&line),
            None => {
                let _ = write!(text, "# {action}");
            }
        }
        text.push('\n');
    }

    let _ = writeln!(
        text,
        "at {}ms\n# faults off: everything has to settle",
        settings.duration_ms.max(last + 1)
    );
    let _ = writeln!(text, "heal\nuntil settled within {}s", 60 * settings.time_scale());
    text
}

fn nodes_line(settings: &Settings) -> String {
    let mut line = format!("nodes {}", settings.nodes);
    if settings.networks > 1 {
        let _ = write!(line, " networks {}", settings.networks);
    }
    for (index, subnet) in settings.subnet_members().iter().enumerate() {
        line.push_str(if index == 0 { " subnets" } else { " |" });
        line.extend(subnet.iter().map(|node| format!(" n{node}")));
    }
    let _ = write!(line, " seed {}", settings.seed);
    if let Some(version) = settings.windows {
        let timing = if settings.time_scale() > 1 { "real" } else { "lab" };
        let _ = write!(line, " windows {} timing {timing}", version.name());
    }
    line
}

/// An action in the scenario language; `None` if it cannot be expressed.
fn action_line(action: &Action, names: &VecMap<Guid, String>) -> Option<String> {
    match action {
        // Failing a resource that is not running is ignored in a storm, but is an error in a
        // scenario.
        Action::Faults(faults) if matches!(faults[..], [Fault::Fail(_)]) => None,
        Action::Faults(_) | Action::AddAgain(_) => Some(action.to_string()),
        Action::Client(node, command) => request_line(node, command, names),
        Action::Write(node, count) => {
            Some(vec![format!("write at n{node}"); usize::try_from(*count).unwrap_or(1)].join("\n"))
        }
        Action::Read(..) | Action::CopyWitness => None,
    }
}

/// A client's command as a scenario line; `None` if it cannot be expressed or storms do not
/// generate it.
fn request_line(node: &NodeId, command: &Command, names: &VecMap<Guid, String>) -> Option<String> {
    let Command::Client(operation) = command else { return None };
    let group_name =
        |group: &GroupRef| if let GroupRef::Id(id) = group { names.get(id) } else { None };
    let resource_name = |resource: &ResourceRef| {
        if let ResourceRef::Id(id) = resource { names.get(id) } else { None }
    };
    let node_clause = |word: &str, node: &Option<NodeRef>| match node {
        None => String::new(),
        Some(NodeRef::Id(id)) => format!(" {word} n{id}"),
        Some(NodeRef::Name(name)) => format!(" {word} {name}"),
    };

    let text = match operation {
        Operation::MoveGroup { group, to, options } if *options == ChangeOptions::default() => {
            format!("move {}{}", group_name(group)?, node_clause("to", to))
        }
        Operation::OfflineGroup { group, options } if *options == ChangeOptions::default() => {
            format!("offline {}", group_name(group)?)
        }
        Operation::OnlineGroup { group, node, options } if *options == ChangeOptions::default() => {
            format!("online {}{}", group_name(group)?, node_clause("on", node))
        }
        Operation::OfflineResource { resource, force, options }
            if *options == ChangeOptions::default() =>
        {
            format!("offline {}{}", resource_name(resource)?, if *force { " force" } else { "" })
        }
        Operation::OnlineResource { resource, options } if *options == ChangeOptions::default() => {
            format!("online {}", resource_name(resource)?)
        }
        Operation::PauseNode { node: NodeRef::Id(node), drain, target: None } => match drain {
            DrainMode::None => format!("pause n{node}"),
            DrainMode::Normal => format!("pause n{node} drain"),
            DrainMode::Forced => format!("pause n{node} drain force"),
        },
        Operation::ResumeNode { node: NodeRef::Id(node), failback: Failback::Immediate } => {
            format!("resume n{node} failback")
        }
        Operation::EvictNode { node: NodeRef::Id(node) } => format!("evict n{node}"),
        Operation::SetQuorum { path, .. } if !path.is_empty() => return None,
        Operation::SetQuorum { resource: None, .. } => "quorum node majority".to_owned(),
        Operation::SetQuorum { kind: Some(Witness::Disk), size: LEGACY_SIZE, .. } => {
            "quorum disk only Witness".to_owned()
        }
        Operation::SetQuorum { kind: Some(Witness::Disk), .. } => {
            "quorum node and disk Witness".to_owned()
        }
        Operation::SetQuorum { kind: Some(Witness::FileShare), .. } => {
            "quorum node and share Witness".to_owned()
        }
        _ => return None,
    };
    Some(format!("{text} from n{node}"))
}
