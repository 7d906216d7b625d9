//! What a headline can say, and the sentence for each claim.
//!
//! The `headline` module chooses the claims, and the simulator's checker compares them with what
//! really happened. Objects are given by name. In a `text!` template, words between asterisks are
//! emphasized.

use super::cuts::{CutStatus, Cuts};
use super::nodes::Votes;
use super::output::{NamedKind, NodeStatus, Outage, Text};
use super::sentences::{NO_AGREEMENT, describe_length, describe_missing_votes};
use super::text::{
    SystemNames, format_duration, list, names_or_count, node, nodes, plural, role, roles, text,
};

/// One sentence of a headline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    // ---- the cluster and its quorum ----
    Healthy,
    /// No reporting node has quorum, but the silent nodes may have.
    StateUnknown,
    /// The cluster is still forming.
    NoQuorumYet,
    ClusterStopped,
    QuorumLost,
    /// No node has a lease, but some are in their grace period.
    QuorumInDoubt,
    /// `nodes` is empty if none of the nodes that forced quorum is reporting.
    QuorumForced {
        nodes: Vec<String>,
    },
    /// Both a forced cluster and another side have quorum.
    SplitBrain,
    /// The largest side has too few votes.
    MissingVotes(Votes),
    /// A side has enough votes, but no quorum yet.
    NoAgreement,
    /// A file share or cloud witness records changes that these nodes have missed.
    OutdatedDatabase {
        nodes: Vec<String>,
    },
    /// Only the witness's vote is lacking, and arbitration may provide it.
    MayWinWitness(Votes),
    /// Some node still has a lease, which it will not be able to renew.
    TooFewVotes {
        present: usize,
        total: usize,
        needed: usize,
    },
    NoSpareVotes,
    WitnessFree,

    // ---- nodes and networks ----
    Nodes {
        status: NodeStatus,
        nodes: Vec<String>,
    },
    NotDrained {
        nodes: Vec<String>,
    },
    /// These nodes are in their grace period.
    KeepRolesRunning {
        nodes: Vec<String>,
    },
    MayHaveQuorum {
        nodes: Vec<String>,
    },
    MayBeDisconnected {
        nodes: Vec<String>,
    },
    /// These nodes are presumed to be up, but do not answer requests for their records.
    NotResponding {
        nodes: Vec<String>,
    },
    NoNodeResponding,
    /// All that a lab or the simulator has cut or slowed down.
    Cut(Box<Cuts>),
    NoHeartbeats {
        receiver: String,
        sender: String,
    },
    /// The nodes have agreed that these networks do not connect all of them.
    ImpairedNetworks {
        networks: Vec<String>,
    },

    // ---- roles ----
    /// Faults are injected into the entry points of these resources.
    Injected {
        resources: Vec<String>,
    },
    NoRolesDown,
    NoRolesRunning,
    NotAllRolesOnline,
    RolesAsLastKnown,
    RunningTwice(PlacedRoles),
    Starting(PlacedRoles),
    Stopping(PlacedRoles),
    Unreachable(PlacedRoles),
    /// They serve on a node whose Cluster service is dead or frozen.
    Orphaned(PlacedRoles),
    Failed(Roles),
    Unavailable(Roles),
    Unknown(Roles),
    /// They have not served yet, so they have no outage.
    Waiting(Roles),
    PartlyOnline(Roles),
    /// They serve although a resource has failed.
    WithFailedResource(Roles),
    WithoutHost(Roles),
    /// An unavailable role is owned by a paused node.
    OwnerPaused,
    /// These resources of failed roles keep serving.
    StillOnline {
        resources: Vec<String>,
    },
    /// No role has a resource. `is_empty` means that there is no role at all.
    NothingToRun {
        is_empty: bool,
    },
    /// System groups and roles without resources are not counted.
    RoleCounts {
        online: usize,
        stopped: usize,
        total: usize,
    },

    // ---- the past ----
    /// They serve again after the loss of a node.
    Back(PlacedRoles),
    /// The outage of the one role that is back.
    Downtime(Outage),
    /// The longest outage of the roles that are back.
    LongestOutage(Outage),
    LastOutage {
        role: String,
        outage: Outage,
    },
    /// An administrator took a role offline, and has brought it online again.
    WasOffline {
        role: String,
        length_ms: u64,
    },
}

/// The roles that a claim is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Roles {
    /// Never empty. May include system groups.
    Named(Vec<String>),
    /// There are too many to name. System groups are not counted.
    Counted(usize),
}

/// Like [`Roles`], for a claim that says where a single role is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlacedRoles {
    One { role: String, nodes: Vec<String> },
    Several(Roles),
}

impl Claim {
    /// The claim as a sentence, which may begin with a small letter.
    pub(super) fn describe(&self, system: &SystemNames) -> Text {
        match self {
            Claim::Healthy => text!("Healthy"),
            Claim::StateUnknown => text!("The state of the cluster is unknown."),
            Claim::NoQuorumYet => text!("There is no quorum."),
            Claim::ClusterStopped => text!("The cluster is stopped."),
            Claim::QuorumLost => text!("Quorum is lost."),
            Claim::QuorumInDoubt => text!("Quorum is in doubt."),
            Claim::QuorumForced { nodes } if nodes.is_empty() => text!("Quorum is forced."),
            Claim::QuorumForced { nodes: names } => text!("Quorum is forced on {}.", nodes(names)),
            Claim::SplitBrain => text!("Quorum was forced, and another side has quorum too."),
            Claim::MissingVotes(votes) => describe_missing_votes(votes),
            Claim::NoAgreement => text!(NO_AGREEMENT),
            Claim::OutdatedDatabase { nodes: names } => text!(
                "The witness records changes that are missing from the database of {}, but has no \
                 copy of them. Start a node that has the changes, or force quorum and lose them.",
                nodes(names)
            ),
            Claim::MayWinWitness(votes) => text!(
                "*{} may still win the witness* and keep quorum: {} {} votes, and {} are needed.",
                nodes(&votes.present),
                plural(votes.present.len(), "it has", "they have"),
                format!("{} of {}", votes.present.len(), votes.total),
                votes.needed().to_string()
            ),
            Claim::TooFewVotes { present, total, needed } => text!(
                "*Too few votes are present:* {}, and {} {} needed.",
                format!("{present} of {total}"),
                needed.to_string(),
                plural(*needed, "is", "are")
            ),
            Claim::NoSpareVotes => text!("*No votes to spare.*"),
            Claim::WitnessFree => text!("No node holds the witness."),

            Claim::Nodes { status, nodes: names } => {
                text!("{} {}.", nodes(names), describe_status(*status, names.len()))
            }
            Claim::NotDrained { nodes: names } => text!("{} could not be drained.", nodes(names)),
            Claim::KeepRolesRunning { nodes: names } => text!(
                "*{} {} roles running* for now, but nothing can start without a majority.",
                nodes(names),
                plural(names.len(), "keeps its", "keep their")
            ),
            Claim::MayHaveQuorum { nodes: names } => {
                text!("*{} may have quorum,* or be down.", nodes(names))
            }
            Claim::MayBeDisconnected { nodes: names } => {
                text!("{} may be down or disconnected.", nodes(names))
            }
            Claim::NotResponding { nodes: names } => {
                text!("{} {} not responding.", nodes(names), plural(names.len(), "is", "are"))
            }
            Claim::NoNodeResponding => text!("No node is responding."),
            Claim::Cut(cuts) => text!("{}.", cuts.describe(CutStatus::InForce)),
            Claim::NoHeartbeats { receiver, sender } => {
                text!("{} is not receiving heartbeats from {}.", node(receiver), node(sender))
            }
            Claim::ImpairedNetworks { networks } => {
                let names = networks.iter().map(|name| Text::from(name.as_str()));
                text!("Not all nodes are connected on {}.", list(names.collect()))
            }

            Claim::Injected { resources } => text!(
                "A fault is injected into {}.",
                names_or_count(NamedKind::Resource, "resources", resources)
            ),
            Claim::NoRolesDown => text!("No roles are down."),
            Claim::NoRolesRunning => text!("No roles are running."),
            Claim::NotAllRolesOnline => text!("Not all roles are online."),
            Claim::RolesAsLastKnown => text!("Roles are shown in their last known state."),
            Claim::RunningTwice(roles) => {
                roles.fill("{} is running on both {}.", "{} are running twice.", system)
            }
            Claim::Starting(roles) => {
                roles.fill("{} is starting on {}.", "{} are starting.", system)
            }
            Claim::Stopping(roles) => {
                roles.fill("{} is stopping on {}.", "{} are stopping.", system)
            }
            Claim::Unreachable(roles) => {
                roles.fill("{} is unreachable on {}.", "{} are unreachable.", system)
            }
            Claim::Orphaned(roles) => roles.fill(
                "{} is still running on {}.",
                "{} are still running without a Cluster service.",
                system,
            ),
            Claim::Failed(roles) => roles.fill("{} has failed.", "{} have failed.", system),
            Claim::Unavailable(roles) => {
                roles.fill("{} is unavailable.", "{} are unavailable.", system)
            }
            Claim::Unknown(roles) => text!("The state of {} is unknown.", roles.describe(system)),
            Claim::Waiting(roles) => {
                roles.fill("{} is waiting to start.", "{} are waiting to start.", system)
            }
            Claim::PartlyOnline(roles) => {
                roles.fill("{} is partly online.", "{} are partly online.", system)
            }
            Claim::WithFailedResource(roles) => {
                roles.fill("A resource of {} has failed.", "Resources of {} have failed.", system)
            }
            Claim::WithoutHost(roles) => text!("*No node can host {}.*", roles.describe(system)),
            Claim::OwnerPaused => {
                text!("*A paused node does not start roles until it is resumed.*")
            }
            Claim::StillOnline { resources } => text!(
                "*{} {} still online.*",
                names_or_count(NamedKind::Resource, "resources", resources),
                plural(resources.len(), "is", "are")
            ),
            Claim::NothingToRun { is_empty: true } => text!("The cluster has no roles."),
            Claim::NothingToRun { is_empty: false } => text!("No role has a resource yet."),
            Claim::RoleCounts { online, stopped, total } => {
                describe_counts(*online, *stopped, *total)
            }

            Claim::Back(roles) => roles.fill("{} is back on {}.", "{} are back.", system),
            Claim::Downtime(outage) => {
                text!("It was unavailable for *{}*.", describe_length(outage))
            }
            Claim::LongestOutage(outage) => {
                text!("The longest outage was *{}*.", describe_length(outage))
            }
            Claim::LastOutage { role: name, outage } => {
                text!("Last outage: *{}, {}*.", role(name), describe_length(outage))
            }
            Claim::WasOffline { role: name, length_ms } => {
                text!("*{} was offline for {}*.", role(name), format_duration(*length_ms))
            }
        }
    }
}

impl Roles {
    fn describe(&self, system: &SystemNames) -> Text {
        match self {
            Roles::Named(names) => roles(names, system),
            Roles::Counted(count) => format!("{count} roles").into(),
        }
    }

    /// Fills the template for `one` role or for `many`.
    fn fill(&self, one: &str, many: &str, system: &SystemNames) -> Text {
        let is_one = matches!(self, Roles::Named(names) if names.len() == 1);
        text!(if is_one { one } else { many }, self.describe(system))
    }
}

impl PlacedRoles {
    /// Like [`Roles::fill`]. The second `{}` of `one` takes the role's nodes.
    fn fill(&self, one: &str, many: &str, system: &SystemNames) -> Text {
        match self {
            PlacedRoles::One { role: name, nodes: places } => text!(one, role(name), nodes(places)),
            PlacedRoles::Several(roles) => text!(many, roles.describe(system)),
        }
    }
}

/// The predicate for `count` nodes with this status.
fn describe_status(status: NodeStatus, count: usize) -> String {
    let is = plural(count, "is", "are");
    let has = plural(count, "has", "have");
    match status {
        NodeStatus::Up => format!("{is} up"),
        NodeStatus::Paused => format!("{is} paused"),
        NodeStatus::Joining => format!("{has} not joined yet"),
        NodeStatus::Leaving => format!("{is} leaving the cluster"),
        NodeStatus::Quarantined => format!("{is} quarantined"),
        NodeStatus::InGrace => format!("{has} no contact with a majority"),
        NodeStatus::NoQuorum => format!("{has} no quorum"),
        NodeStatus::Frozen => format!("{is} frozen"),
        NodeStatus::Down => format!("{is} down"),
        NodeStatus::Unknown => format!("{is} unreachable"),
        NodeStatus::Evicted => format!("{has} been evicted"),
    }
}

fn describe_counts(online: usize, stopped: usize, total: usize) -> Text {
    let counts = match total {
        1 if online == 1 => return text!("The only role is online."),
        1 if stopped == 1 => return text!("The only role is stopped."),
        2 if online == 2 => return text!("Both roles are online."),
        _ if online == total => format!("All {total} roles are online"),
        _ => format!("{online} of {total} roles {} online", plural(online, "is", "are")),
    };

    if stopped == 0 {
        return text!("{}.", counts);
    }
    text!("{}; {} {} stopped.", counts, stopped.to_string(), plural(stopped, "is", "are"))
}
