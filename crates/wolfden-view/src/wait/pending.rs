//! The one rule for what will still change without any further command or fault.

use std::fmt;

use serde::{Deserialize, Serialize};
use wolfden_api::{Guid, Millis};
use wolfden_engine::state::{ClusterState, DrainStatus, Group, Node, NodeState, ResourceState};
use wolfden_engine::{ReachReports, StateVersion, VoteDecision, VoteStatus};

use super::Machines;
use crate::{LocalStatus, ViewContext};

/// Nodes with enough votes may still never form a cluster, and the leader may hold back a vote for as
/// long as a link is unreliable. After this long without activity, neither is expected any more.
const QUORUM_TIMEOUT: Millis = Millis(90_000);

/// What is known about a cluster at one moment.
pub struct Survey<'a> {
    /// The newest state, preferably that of a node with quorum. `None` if no service runs.
    pub state: Option<&'a ClusterState>,
    /// `state` is that of a node with quorum.
    pub has_quorum: bool,
    /// See [`LocalStatus::reach_reports`].
    pub reach_reports: &'a ReachReports,
    /// What that node knows about the leader's decision.
    pub votes: VoteStatus,
    /// `None` if the survey is that of a single node.
    pub machines: Option<Machines>,
}

/// How long the cluster must be left alone before it counts as settled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuietPeriod {
    /// For commands, starts, stops and repairs, and for faults whose effects a survey shows at once.
    None,
    /// For `--wait` after a fault that only heartbeats reveal: one and a half failure detection
    /// times since the fault.
    Fault,
    /// For `begin`, `until settled`, forecasts and studies: two failure detection times since the
    /// last activity. These also await the restart of a service that has lost quorum, and the end
    /// of ClusterGroupWaitDelay.
    Full,
}

/// Something that will still change by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pending {
    Node {
        name: String,
        activity: NodeActivity,
    },
    Group {
        id: Guid,
        name: String,
        activity: GroupActivity,
    },
    /// A resource is starting, stopping or about to restart.
    Resource {
        id: Guid,
        group: Guid,
        name: String,
        state: ResourceState,
    },
    /// The state of this network does not match its cuts yet.
    Network(String),
    /// There are enough votes, but no quorum yet.
    Quorum,
    /// There is quorum, but the votes that remain cannot keep it.
    QuorumLoss,
    /// The only node of the survey has no quorum, so it cannot tell what the others are doing.
    NoQuorumHere,
    /// The leader may still change the votes. `None` if it has not decided since the state changed.
    Votes(Option<VoteDecision>),
    /// A timeout was lowered, and leases of the old length may still be running.
    PreviousTimeouts,
    /// The [`QuietPeriod`] has lasted only this long.
    Detection(Millis),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeActivity {
    Starting,
    Joining,
    CatchingUp,
    /// It has yet to report resources that stopped with their monitor.
    Reporting,
    Draining,
    Evicting,
    Stopping,
    /// It is a member, but has stopped or lost contact.
    Missing,
    /// It is a member, but cannot reach another member.
    CutOff,
    Fencing,
    RunningWithoutQuorum,
    RegainingQuorum,
    /// Its service has stopped after losing quorum.
    Restarting,
    /// It stopped with the cluster, and the others wait for it.
    Awaited,
    /// It is on the old side of a split brain, and can reach the forced side.
    GivingWay,
    /// Its path to a disk or witness has changed, and it has not noticed.
    CheckingStorage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupActivity {
    Moving,
    Deleting,
    /// It stays with its isolated node until its ResiliencyPeriod ends.
    Isolated,
    StartDelayed,
    /// After a start of the cluster, it waits for its previous owner or its preferred node.
    AwaitingNode,
    /// It waits for a group that is not online, at most for GroupDependencyTimeout.
    Blocked,
}

impl<'a> Survey<'a> {
    /// What one node knows.
    #[must_use]
    pub fn of_node(state: &'a ClusterState, local: &'a LocalStatus) -> Survey<'a> {
        Survey {
            state: Some(state),
            has_quorum: local.quorate,
            reach_reports: &local.reach_reports,
            votes: local.votes,
            machines: None,
        }
    }

    /// Where the log stands, for [`Wait::after`](super::Wait::after); `None` without quorum.
    #[must_use]
    pub fn version(&self) -> Option<StateVersion> {
        self.state.filter(|_| self.has_quorum).map(StateVersion::of)
    }

    /// Everything that is pending, starting with causes. The cluster has settled if there is
    /// nothing. `elapsed` is the time since the fault, or for [`QuietPeriod::Full`] since the last
    /// activity.
    ///
    /// The items are computed on demand, so asking only for the first is cheap.
    pub fn pending(&self, period: QuietPeriod, elapsed: Millis) -> impl Iterator<Item = Pending> {
        let of_machines = match &self.machines {
            Some(machines) => machines.pending(self, period, elapsed),
            None if self.has_quorum => Vec::new(),
            None => vec![Pending::NoQuorumHere],
        };
        let current_state = self.state.filter(|_| self.has_quorum);
        let in_state = current_state
            .into_iter()
            .flat_map(move |state| pending_in_state(state, self.votes.decision, period));
        let detection =
            (elapsed < period.length(self.state)).then_some(Pending::Detection(elapsed));

        let is_expected = move |item: &Pending| {
            elapsed < QUORUM_TIMEOUT
                || !matches!(item, Pending::Quorum | Pending::QuorumLoss | Pending::Votes(_))
        };
        of_machines.into_iter().chain(in_state).filter(is_expected).chain(detection)
    }

    /// Whether nothing is pending, neither for a command that has just been carried out nor in the
    /// long run.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        self.pending(QuietPeriod::None, Millis(0)).next().is_none()
            && self.pending(QuietPeriod::Full, Millis(u64::MAX)).next().is_none()
    }
}

impl Default for Survey<'_> {
    /// The survey of a cluster in which no service runs.
    fn default() -> Self {
        static NO_REPORTS: ReachReports = ReachReports::new();
        Survey {
            state: None,
            has_quorum: false,
            reach_reports: &NO_REPORTS,
            votes: VoteStatus::default(),
            machines: None,
        }
    }
}

impl<'a> From<ViewContext<'a>> for Survey<'a> {
    fn from(context: ViewContext<'a>) -> Survey<'a> {
        Survey::of_node(context.state, context.local)
    }
}

impl QuietPeriod {
    /// Its length in a cluster with this state; 0 if no service runs.
    #[must_use]
    pub fn length(self, state: Option<&ClusterState>) -> Millis {
        let detection_ms = state.map_or(0, |state| state.config.detection_time().0);
        Millis(match self {
            QuietPeriod::None => 0,
            QuietPeriod::Fault => detection_ms * 3 / 2,
            QuietPeriod::Full => detection_ms * 2,
        })
    }
}

fn pending_in_state(
    state: &ClusterState,
    votes: Option<VoteDecision>,
    period: QuietPeriod,
) -> impl Iterator<Item = Pending> {
    let nodes = state.nodes.values().filter_map(move |node| {
        let activity = node_activity(state, node, period)?;
        Some(Pending::Node { name: node.config.name.clone(), activity })
    });

    let of_group = |group: &Group, activity| Pending::Group {
        id: group.id,
        name: group.config.name.clone(),
        activity,
    };
    let groups =
        state.groups.values().filter_map(move |g| Some(of_group(g, group_activity(state, g)?)));
    let dependent_groups = state.groups_awaiting_providers().map(move |wait| {
        let activity =
            if wait.is_blocked { GroupActivity::Blocked } else { GroupActivity::StartDelayed };
        of_group(wait.group, activity)
    });

    let changing = state.resources.values();
    let changing = changing.filter(|r| is_changing(r.state) || r.early_failure.is_some());
    let resources = changing.map(|resource| Pending::Resource {
        id: resource.id,
        group: resource.group,
        name: resource.config.name.clone(),
        state: state.displayed_state(resource),
    });

    let votes = votes.is_none_or(VoteDecision::is_pending).then_some(Pending::Votes(votes));
    let timeouts = state.expirable_timeouts_index().map(|_| Pending::PreviousTimeouts);
    nodes.chain(resources).chain(groups).chain(dependent_groups).chain(votes).chain(timeouts)
}

fn node_activity(state: &ClusterState, node: &Node, period: QuietPeriod) -> Option<NodeActivity> {
    let is_awaited =
        state.shutdown.wait_until.is_some() && state.shutdown.awaited.contains(&node.id);
    Some(match node.state {
        _ if node.evicting => NodeActivity::Evicting,
        NodeState::Up if node.leaving => NodeActivity::Stopping,
        NodeState::Up if node.drain == DrainStatus::InProgress => NodeActivity::Draining,
        NodeState::Down if !node.fenced => NodeActivity::Fencing,
        NodeState::Down if is_awaited && period == QuietPeriod::Full => NodeActivity::Awaited,
        NodeState::Up | NodeState::Joining | NodeState::Down => return None,
    })
}

fn group_activity(state: &ClusterState, group: &Group) -> Option<GroupActivity> {
    let is_failback_due = group.failback_at.is_some_and(|at| at <= state.at);
    if state.is_unmonitored(group) {
        Some(GroupActivity::Isolated)
    } else if group.deleting {
        Some(GroupActivity::Deleting)
    } else if group.moving.is_some() || is_failback_due {
        Some(GroupActivity::Moving)
    } else if group.start_at.is_some() {
        Some(GroupActivity::StartDelayed)
    } else if state.is_start_delayed(group) {
        Some(GroupActivity::AwaitingNode)
    } else {
        None
    }
}

pub(super) fn is_changing(state: ResourceState) -> bool {
    match state {
        ResourceState::Online | ResourceState::Offline | ResourceState::Failed => false,
        // It waits for a provider or a timer, which is pending itself, or for an administrator.
        ResourceState::WaitingToComeOnline => false,
        ResourceState::OnlineCallIssued
        | ResourceState::OnlinePending
        | ResourceState::WaitingToGoOffline
        | ResourceState::OfflineCallIssued
        | ResourceState::OfflinePending
        | ResourceState::Terminating
        | ResourceState::DelayRestartingResource => true,
    }
}

impl Pending {
    /// Whether a group is starting, stopping or moving, or soon will be.
    pub(super) fn is_group_activity(&self) -> bool {
        match self {
            Pending::Group { activity, .. } => *activity != GroupActivity::Blocked,
            Pending::Resource { .. } => true,
            Pending::Node { activity, .. } => activity.moves_groups(),
            Pending::Network(_)
            | Pending::Quorum
            | Pending::QuorumLoss
            | Pending::NoQuorumHere
            | Pending::Votes(_)
            | Pending::PreviousTimeouts
            | Pending::Detection(_) => false,
        }
    }
}

impl NodeActivity {
    /// Whether the node is about to lose its groups.
    pub(super) fn moves_groups(self) -> bool {
        use NodeActivity::{Draining, Evicting, Fencing, Missing, Stopping};
        matches!(self, Draining | Evicting | Stopping | Missing | Fencing)
    }

    /// A phrase that follows the node's name.
    fn phrase(self) -> &'static str {
        match self {
            NodeActivity::Starting => "is not responding yet",
            NodeActivity::Joining => "has not joined yet",
            NodeActivity::CatchingUp => "has not caught up with the other nodes yet",
            NodeActivity::Reporting => "has not reported its stopped resources yet",
            NodeActivity::Draining => "is being drained",
            NodeActivity::Evicting => "is being evicted",
            NodeActivity::Stopping => "has not stopped yet",
            NodeActivity::Missing => "is not responding but has not been declared down yet",
            NodeActivity::CutOff => "cannot reach another node, and neither has been removed yet",
            NodeActivity::Fencing => "is down and not fenced yet",
            NodeActivity::RunningWithoutQuorum => "still runs resources without quorum",
            NodeActivity::RegainingQuorum => "may still regain quorum",
            NodeActivity::Restarting => "has lost quorum, and its service has not restarted yet",
            NodeActivity::Awaited => "is awaited until ClusterGroupWaitDelay ends",
            NodeActivity::GivingWay => "has not given way to the forced quorum yet",
            NodeActivity::CheckingStorage => "has not noticed a change of its storage paths yet",
        }
    }
}

impl GroupActivity {
    /// A phrase that follows the group's name.
    fn phrase(self) -> &'static str {
        match self {
            GroupActivity::Moving => "is still moving",
            GroupActivity::Deleting => "is still being deleted",
            GroupActivity::Isolated => "is still waiting for its ResiliencyPeriod to end",
            GroupActivity::StartDelayed => "is still waiting to start",
            GroupActivity::AwaitingNode => "waits for its node until ClusterGroupWaitDelay ends",
            GroupActivity::Blocked => "is still waiting for a group that it depends on",
        }
    }
}

impl fmt::Display for Pending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Pending::Node { name, activity } => write!(f, "{name} {}", activity.phrase()),
            Pending::Group { name, activity, .. } => {
                write!(f, "group '{name}' {}", activity.phrase())
            }
            Pending::Resource { name, state, .. } => {
                write!(f, "'{name}' is still {}", state.client_name())
            }
            Pending::Network(name) => write!(f, "the state of '{name}' has not been updated yet"),
            Pending::Quorum => f.write_str("there are enough votes, but no quorum yet"),
            Pending::QuorumLoss => f.write_str("the cluster is about to lose quorum"),
            Pending::NoQuorumHere => f.write_str("the responding node has no quorum"),
            Pending::Votes(None) => f.write_str("the cluster has not decided on the votes yet"),
            Pending::Votes(Some(VoteDecision::Blocked { by, .. })) => {
                write!(f, "the votes may still change, because {by}")
            }
            Pending::Votes(Some(_)) => f.write_str("the votes are still changing"),
            Pending::PreviousTimeouts => f.write_str("a lowered timeout has not taken effect yet"),
            Pending::Detection(elapsed) => {
                write!(f, "the last change was only {} ms ago", elapsed.0)
            }
        }
    }
}
