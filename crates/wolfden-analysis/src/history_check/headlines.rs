//! Checks each claim of a headline against what really happened.
//!
//! A headline is the history's summary of the cluster's state at one time. A moment is a snapshot
//! of what was really running in the simulation.

use std::collections::BTreeSet;

use wolfden_history::{
    Claim, Headline, HeadlineSeverity, History, NodeStatus, Outage, PlacedRoles, Roles, Votes,
};

use super::cuts::CutSet;
use super::truth::{GroundTruth, Moment, Node, Role, Service, Verdict, require};

/// Checks the headline at one time.
pub(super) fn check(history: &History, truth: &GroundTruth, at: u64) -> Verdict {
    let headline = history.headline_at(at).ok_or("there is no headline")?;
    for claim in &headline.claims {
        truth.check_at(at, |moment| {
            require(is_true(claim, moment, history, at), || {
                format!("headline: {claim:?} is false; really {moment:?}")
            })
        })?;
    }

    let check = |is_true: &dyn Fn(&Moment) -> bool| {
        truth.check_at(at, |moment| {
            require(is_true(moment), || {
                format!("headline: '{} {}' hides {moment:?}", headline.title, headline.text)
            })
        })
    };
    // Outages are checked separately, because the news of a failed role can lag behind that of a
    // started node.
    let is_warning = headline.severity == HeadlineSeverity::Warning;
    check(&|moment| !is_warning || !moment.roles.iter().any(|role| role.has_outage))?;
    check(&|moment| is_complete(headline, moment))
}

/// Whether the headline has the right severity, and mentions the nodes that are lost.
fn is_complete(headline: &Headline, moment: &Moment) -> bool {
    let has = |service| moment.members().any(|node| node.service == service);
    let mentions = |status| {
        let mut claims = headline.claims.iter();
        claims
            .any(|claim| matches!(claim, Claim::Nodes { status: stated, .. } if *stated == status))
    };
    let is_severity_true = match headline.severity {
        HeadlineSeverity::Healthy => is_healthy(moment),
        HeadlineSeverity::Warning | HeadlineSeverity::Alarm => {
            moment.nodes.iter().any(|node| node.has_lease_or_grace)
        }
        HeadlineSeverity::QuorumLost => !moment.has_quorum(),
        HeadlineSeverity::Unknown => false,
    };
    is_severity_true
        && (!has(Service::Down) || mentions(NodeStatus::Down))
        && (!has(Service::Frozen) || mentions(NodeStatus::Frozen))
}

fn does_everything_run(moment: &Moment) -> bool {
    let has_service =
        |name: &String| moment.node(name).is_some_and(|node| node.service == Service::Running);
    moment
        .roles
        .iter()
        .all(|role| (role.serves() || !role.is_wanted()) && role.serves_on.iter().all(has_service))
}

fn is_healthy(moment: &Moment) -> bool {
    let are_nodes_healthy =
        moment.members().all(|node| node.is_up() && !node.is_paused() && !node.is_leaving);
    are_nodes_healthy && moment.cuts.is_empty() && does_everything_run(moment)
}

/// A claim about nodes or roles need not mention every one to which it applies, unless the nodes
/// are down or frozen.
fn is_true(claim: &Claim, moment: &Moment, history: &History, at: u64) -> bool {
    let is_idle = |role: &Role| !role.serves();
    let is_up_but_idle = |role: &Role| role.is_up() && !role.serves();
    // An orphan is a role that still runs on a node whose Cluster service is down or frozen.
    let is_orphan = |role: &Role| {
        moment.nodes.iter().any(|node| node.service != Service::Running && role.runs_on(&node.name))
    };

    match claim {
        Claim::Healthy => is_healthy(moment),
        Claim::NoQuorumYet
        | Claim::QuorumLost
        | Claim::NoAgreement
        | Claim::OutdatedDatabase { .. } => !moment.has_quorum(),
        Claim::ClusterStopped => moment.nodes.iter().all(|node| node.service == Service::Down),
        Claim::QuorumInDoubt => moment.nodes.iter().any(|node| node.has_lease_or_grace),
        Claim::QuorumForced { .. } => moment.force_count > 0,
        Claim::SplitBrain => {
            moment.nodes.iter().any(|node| node.has_lease && !node.is_of_newest_lineage)
        }
        Claim::MissingVotes(votes) => {
            !moment.has_quorum()
                && is_total_true(votes, moment)
                && votes.present.len() < votes.needed()
        }
        Claim::MayWinWitness(votes) => {
            is_total_true(votes, moment) && votes.present.len() + 1 == votes.needed()
        }
        Claim::TooFewVotes { present, total, needed } => {
            present < needed && *total == moment.vote_count && *needed == total / 2 + 1
        }
        Claim::NoSpareVotes => moment.has_quorum(),
        Claim::WitnessFree => {
            !moment.nodes.iter().any(|node| node.hosts_witness && node.is_of_newest_lineage)
        }

        Claim::Nodes { status, nodes } => is_status_true(*status, nodes, moment),
        Claim::NotDrained { nodes } => are_nodes(nodes, moment, Node::is_paused),
        Claim::KeepRolesRunning { nodes } => {
            are_nodes(nodes, moment, |node| node.has_lease_or_grace)
        }
        Claim::Injected { resources } => {
            resources.iter().all(|resource| moment.faulty_resources.contains(resource))
        }
        Claim::Cut(cuts) => CutSet::of_history(cuts) == moment.cuts,
        // This claim reports what the nodes have agreed on. It can appear without any cut, after
        // messages were lost or a link was restored, so it is always accepted.
        Claim::ImpairedNetworks { .. } => true,
        // The simulator always knows the state of its nodes, and what it has cut.
        Claim::StateUnknown
        | Claim::MayHaveQuorum { .. }
        | Claim::MayBeDisconnected { .. }
        | Claim::NotResponding { .. }
        | Claim::NoNodeResponding
        | Claim::NoHeartbeats { .. }
        | Claim::RolesAsLastKnown => false,

        Claim::NoRolesDown => does_everything_run(moment) && moment.roles.iter().any(Role::serves),
        Claim::NoRolesRunning => moment.roles.iter().all(is_idle),
        Claim::NotAllRolesOnline => counted_roles(moment).any(is_idle),
        Claim::RunningTwice(roles) => are_up_there(roles, moment, |role| role.up_on.len() > 1),
        Claim::Starting(PlacedRoles::One { role, nodes }) => {
            moment.role(role).is_some_and(|role| {
                is_idle(role) && matches!(&nodes[..], [node] if moment.is_starting(role, node))
            })
        }
        Claim::Starting(PlacedRoles::Several(roles))
        | Claim::Unavailable(roles)
        | Claim::WithoutHost(roles) => are_roles(roles, moment, is_idle),
        Claim::Stopping(roles) | Claim::Unreachable(roles) => {
            are_up_there(roles, moment, is_up_but_idle)
        }
        Claim::Orphaned(roles) => are_up_there(roles, moment, is_orphan),
        Claim::Failed(roles) | Claim::Waiting(roles) => {
            are_roles(roles, moment, |role| is_idle(role) && role.is_wanted())
        }
        Claim::Unknown(roles) => are_roles(roles, moment, is_orphan),
        Claim::PartlyOnline(roles) => are_roles(roles, moment, |role| {
            role.serves_on.iter().any(|node| !role.is_fully_online_on(node))
        }),
        Claim::WithFailedResource(roles) => are_roles(roles, moment, Role::serves),
        Claim::OwnerPaused => moment
            .roles
            .iter()
            .any(|role| is_idle(role) && moment.node(&role.owner).is_some_and(Node::is_paused)),
        Claim::StillOnline { resources } => resources.iter().all(|name| {
            let mut all = moment.roles.iter().flat_map(|role| &role.resources);
            all.any(|resource| resource.name == *name && !resource.online_on.is_empty())
        }),
        Claim::NothingToRun { is_empty: true } => moment.roles.iter().all(|role| role.is_system),
        Claim::NothingToRun { is_empty: false } => counted_roles(moment).next().is_none(),
        Claim::RoleCounts { online, stopped, total } => {
            are_counts_true(*online, *stopped, *total, moment)
        }

        Claim::Back(roles) => are_up_there(roles, moment, Role::serves),
        Claim::Downtime(outage) | Claim::LongestOutage(outage) => {
            ended_outages(history, at).any(|ended| ended == outage)
        }
        Claim::LastOutage { outage, .. } => {
            ended_outages(history, at).any(|ended| ended == outage)
                && ended_outages(history, at).all(|ended| ended.to <= outage.to)
        }
        Claim::WasOffline { length_ms, .. } => has_been_offline(history, *length_ms, at),
    }
}

/// The history's own outages that ended no later than `by`. The `lanes` module checks them.
fn ended_outages(history: &History, by: u64) -> impl Iterator<Item = &Outage> {
    let outages = history.roles.iter().flat_map(|lane| &lane.outages);
    outages.filter(move |outage| outage.to.is_some_and(|to| to <= by))
}

/// Whether some role had stopped serving for exactly `length_ms`, ending no later than `by`.
pub(super) fn has_been_offline(history: &History, length_ms: u64, by: u64) -> bool {
    // A span that lasts no time is dropped from its lane.
    if length_ms == 0 {
        return true;
    }
    let mut pauses =
        history.roles.iter().flat_map(|lane| lane.spans.split(|span| span.state.is_serving()));
    pauses.any(|spans| {
        spans
            .first()
            .zip(spans.last())
            .is_some_and(|(first, last)| last.to <= by && last.to - first.from == length_ms)
    })
}

/// Checks only the total. The `lanes` module checks which voters are present.
fn is_total_true(votes: &Votes, moment: &Moment) -> bool {
    votes.total == moment.vote_count
}

fn is_status_true(status: NodeStatus, names: &[String], moment: &Moment) -> bool {
    let are_all_with = |service| {
        let nodes = moment.members().filter(|node| node.service == service);
        nodes.map(|node| &node.name).collect::<BTreeSet<_>>() == names.iter().collect()
    };
    let is_outside = |node: &Node| node.service == Service::Running && !node.is_up();

    match status {
        NodeStatus::Down => are_all_with(Service::Down),
        NodeStatus::Frozen => are_all_with(Service::Frozen),
        NodeStatus::Paused => are_nodes(names, moment, Node::is_paused),
        NodeStatus::NoQuorum => {
            are_nodes(names, moment, |node| is_outside(node) && !node.has_lease)
        }
        NodeStatus::Joining | NodeStatus::Quarantined => are_nodes(names, moment, is_outside),
        NodeStatus::InGrace => are_nodes(names, moment, |node| node.has_lease_or_grace),
        NodeStatus::Leaving => are_nodes(names, moment, |node| node.is_leaving),
        NodeStatus::Up | NodeStatus::Unknown | NodeStatus::Evicted => false,
    }
}

/// Whether all these nodes are members that meet `condition`.
fn are_nodes(names: &[String], moment: &Moment, condition: impl Fn(&Node) -> bool) -> bool {
    names.iter().all(|name| moment.members().any(|node| node.name == *name && condition(node)))
}

fn are_roles(roles: &Roles, moment: &Moment, condition: impl Fn(&Role) -> bool) -> bool {
    match roles {
        Roles::Named(names) => names.iter().all(|name| moment.role(name).is_some_and(&condition)),
        Roles::Counted(count) => {
            *count <= counted_roles(moment).filter(|role| condition(role)).count()
        }
    }
}

/// Like [`are_roles`]. A single role must also be up on exactly the stated nodes.
fn are_up_there(roles: &PlacedRoles, moment: &Moment, condition: impl Fn(&Role) -> bool) -> bool {
    match roles {
        PlacedRoles::One { role, nodes } => moment.role(role).is_some_and(|role| {
            let up_on: BTreeSet<&String> = role.up_on.iter().collect();
            condition(role) && up_on == nodes.iter().collect()
        }),
        PlacedRoles::Several(roles) => are_roles(roles, moment, condition),
    }
}

fn are_counts_true(online: usize, stopped: usize, total: usize, moment: &Moment) -> bool {
    let roles = || counted_roles(moment);
    let serving = roles().filter(|role| role.serves()).count();
    let unwanted = roles().filter(|role| !role.serves() && !role.is_wanted()).count();
    // A role is unseen if it serves on a node whose Cluster service is down. The headline need not
    // count such a role as online.
    let is_down =
        |name: &String| moment.node(name).is_some_and(|node| node.service == Service::Down);
    let unseen = roles().filter(|role| role.serves_on.iter().any(is_down)).count();

    total == roles().count()
        && (serving - unseen..=serving).contains(&online)
        && stopped <= unwanted
}

/// System groups and roles without resources are not counted.
fn counted_roles(moment: &Moment) -> impl Iterator<Item = &Role> {
    moment.roles.iter().filter(|role| !role.is_system && !role.resources.is_empty())
}
