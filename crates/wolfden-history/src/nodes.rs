//! What is known about each node over time.
//!
//! | Module | Job |
//! |---|---|
//! | `updates` | applies records, and reassesses every node |
//! | `actions` | adds what was done to a node, such as a kill or a start, to incidents |
//! | `membership` | adds removals, joins and quarantines |
//! | `causes` | infers which fault has cost a node its contact |
//! | `votes` | the quorum, the sides and the witness |
//!
//! An *incident* groups a cause, such as a kill, with the steps that follow from it. A *lineage* is
//! one branch of the replicated state; forcing quorum starts a new lineage. A *lab* runs the nodes'
//! processes, so it can report that a node was killed or frozen.

mod actions;
mod causes;
mod membership;
mod updates;
mod votes;

use std::collections::BTreeMap;

use wolfden_engine::{Lineage, MembershipPhase};

use super::WITNESS;
use super::cuts::Cuts;
use super::output::{Countdown, NodeLane, NodeSpan, NodeStatus, QuorumStatus};
use super::record::{Heartbeats, Member, MemberState, NodeReport, Process};
use super::spans::Spans;
use super::text::format_duration;

/// A shorter wait for fencing, as with a lab's timing, is not mentioned.
pub const NOTABLE_FENCE_WAIT_MS: u64 = 400;

/// What is known about a node.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeTrack {
    /// Kept after an eviction.
    pub(super) id: Option<u32>,
    /// `None`: no lab has reported the process state.
    pub(super) process: Option<Process>,
    coverage: Coverage,
    pub(super) report: Option<NodeReport>,
    /// Another node has stopped receiving this node's heartbeats, and has not heard it since.
    is_missed: bool,
    /// When this node noticed the silence of each node that it no longer hears, until a step
    /// reports that.
    noticed_silences: BTreeMap<String, u64>,
    /// The node's membership as of the last update; `None` if the node is not in the cluster.
    pub(super) member: Option<Member>,
    /// When the state of `member` last changed.
    member_since: u64,
    /// How long the node had been removed when it was fenced.
    fence_wait_ms: u64,
    /// The node has been in the cluster at some time.
    was_member: bool,
    /// The incident that has made the node unhealthy, or has paused it.
    pub(super) incident: Option<u64>,
    /// The incident whose repair lets the node come back, until its next fault. Its join and the
    /// failbacks to it follow from that repair.
    pub(super) repair: Option<u64>,
    /// The incident of a command that makes the node stop, until it is started again.
    pub(super) stop_request: Option<u64>,
    pub(super) evidence: Evidence,
    pub(super) spans: Spans<NodeStatus>,
    /// `Some` while the others are missing its heartbeats.
    pub(super) silences: Spans<Option<Heartbeats>>,
    /// Its service is stopping, and an incident already reports that.
    is_leaving: bool,
    /// Its present service has forced quorum.
    is_forced: bool,
    /// The lineage that it last forced. Prevents a second report when its records begin again.
    forced_lineage: Option<Lineage>,
    /// While it is on the superseded side of a split brain: the incident that reports that.
    pub(super) split_incident: Option<u64>,
    /// The lineage of its previous service, if nobody saw that one exit. Kept until the new service
    /// reports.
    previous_lineage: Option<Lineage>,
}

/// Whether a node's own records are available.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Coverage {
    /// The node has not been asked for its records, as in an imported log.
    #[default]
    None,
    /// The node has just been started, and its records have not begun yet.
    Awaited,
    Complete,
    /// The node has not answered a request for its records.
    Ended,
}

/// The source of information about which resources run on a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Evidence {
    OwnRecords,
    ReplicatedState,
    /// There is no information.
    Missing,
    /// The node's service is gone, so only resources that may run in isolation can still be
    /// running.
    ServiceGone,
    #[default]
    NothingRuns,
}

/// Quorum and votes at one time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Votes {
    pub status: QuorumStatus,
    /// How many votes count, including the witness's; 0 if that is not known.
    pub total: usize,
    /// Who has these votes. The witness is [`WITNESS`].
    pub voters: Vec<String>,
    /// The voters on the side that has quorum or, if none has, the most votes.
    pub present: Vec<String>,
}

impl Votes {
    /// The size of a majority.
    #[must_use]
    pub fn needed(&self) -> usize {
        if self.total == 0 { 0 } else { self.total / 2 + 1 }
    }

    /// Whether the witness's vote is present.
    pub(super) fn has_witness(&self) -> bool {
        self.present.iter().any(|voter| voter == WITNESS)
    }
}

impl NodeTrack {
    pub(super) fn status(&self) -> Option<NodeStatus> {
        self.spans.last().copied()
    }

    pub(super) fn site(&self) -> Option<&String> {
        self.member.as_ref()?.site.as_ref()
    }

    pub(super) fn lane(&self, name: &str, now: u64) -> NodeLane {
        let spans =
            self.spans.iter(now).map(|(from, to, state)| NodeSpan { from, to, state: *state });
        let countdowns = self.silences.iter(u64::MAX).filter_map(|(from, to, heartbeats)| {
            let Heartbeats { threshold, timeout_ms } = (*heartbeats)?;
            let to = (to != u64::MAX).then_some(to);
            Some(Countdown { from, to, deadline: from + timeout_ms, threshold })
        });
        NodeLane {
            id: self.id,
            name: name.to_owned(),
            site: self.site().cloned(),
            spans: spans.collect(),
            countdowns: countdowns.collect(),
        }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.member.as_ref().is_some_and(|member| member.is_paused)
    }

    pub(super) fn is_up(&self) -> bool {
        matches!(self.status(), Some(NodeStatus::Up | NodeStatus::Paused))
    }

    /// Whether a role that stops on this node stops because of the node.
    pub(super) fn is_unhealthy(&self) -> bool {
        !self.is_up() || self.is_leaving
    }

    /// The incident that has made the node unhealthy. A node in its grace period has none yet; it may
    /// only have been paused before.
    pub(super) fn fault_incident(&self) -> Option<u64> {
        let is_only_in_grace = self.status() == Some(NodeStatus::InGrace) && !self.is_leaving;
        self.incident.filter(|_| self.is_unhealthy() && !(is_only_in_grace && self.is_paused()))
    }

    pub(super) fn is_not_answering(&self) -> bool {
        self.coverage == Coverage::Ended
            && !self.is_ended()
            && self.member.as_ref().is_some_and(|m| m.state != MemberState::Left)
    }

    pub(super) fn is_ended(&self) -> bool {
        matches!(
            self.process,
            Some(
                Process::Killed
                    | Process::ServiceKilled
                    | Process::ServiceKilledAndFenced
                    | Process::Crashed
                    | Process::Stopped
            )
        )
    }

    fn is_frozen(&self) -> bool {
        matches!(self.process, Some(Process::Frozen | Process::ServiceFrozen))
    }

    /// The membership phase in the node's last report.
    pub(super) fn phase(&self) -> Option<MembershipPhase> {
        self.report.as_ref().map(|report| report.phase)
    }

    /// Its report, if that is up to date.
    pub(super) fn current_report(&self) -> Option<&NodeReport> {
        let is_current =
            self.coverage == Coverage::Complete && !self.is_ended() && !self.is_frozen();
        if is_current { self.report.as_ref() } else { None }
    }

    /// Whether its cables are pulled on all networks that clients use. A node's roles may outlive
    /// its service, which then reports nothing, so the injected `cuts` decide in that case.
    pub(super) fn is_cut_off_from_clients(&self, name: &str, cuts: Option<&Cuts>) -> bool {
        if !self.is_ended() && !self.is_frozen() {
            return self.report.as_ref().is_some_and(|report| report.is_cut_off_from_clients);
        }

        let (Some(member), Some(cuts)) = (&self.member, cuts) else { return false };
        let is_pulled =
            |network: &String| cuts.faults.cables.contains(&(name.to_owned(), network.clone()));
        !member.client_networks.is_empty() && member.client_networks.iter().all(is_pulled)
    }

    fn describe_recovery_delay(&self) -> Option<String> {
        let report = self.current_report()?;
        let delay = format_duration(report.recovery_delay_ms?);
        let exception = if report.is_stop_postponed { " unless it wins the witness" } else { "" };
        Some(format!(
            "as on Windows, a Cluster service that loses quorum stops{exception}, and restarts \
             after {delay}"
        ))
    }

    /// Explains the time between the node's removal and its fencing, if that was noticeable.
    pub(super) fn describe_fence_wait(&self) -> Option<String> {
        let wait = format_duration(self.fence_wait_ms);
        (self.fence_wait_ms >= NOTABLE_FENCE_WAIT_MS).then(|| {
            format!(
                "Wolfden waited {wait} after the removal, until the old owner was certain to have \
                 stopped; Windows does not wait"
            )
        })
    }

    /// The lineage in which it holds a lease.
    pub(super) fn quorate_lineage(&self) -> Option<Lineage> {
        let has_lease = |report: &&NodeReport| {
            matches!(report.phase, MembershipPhase::Member | MembershipPhase::Joining)
        };
        self.current_report().filter(has_lease).map(|report| report.lineage)
    }

    /// Whether its service has just restarted in place with the store of a forced cluster.
    fn has_adopted_store(&self) -> bool {
        let Some((report, previous)) = self.current_report().zip(self.previous_lineage) else {
            return false;
        };
        report.lineage > previous && !report.is_forced
    }

    pub(super) fn on_records_end(&mut self) {
        if self.coverage != Coverage::Awaited {
            self.coverage = Coverage::Ended;
        }
    }

    pub(super) fn on_last_heard(&mut self) {
        // `coverage` stays as it is: the node's own records may continue for a moment, and take
        // precedence while they do.
        self.is_missed = true;
    }

    /// Decides the node's status, and which source to trust for what runs on the node.
    ///
    /// `is_vouched_for` means that the reporting nodes give no reason to doubt what the replicated
    /// state says about this node.
    fn assess(&self, is_vouched_for: bool, lineage: Lineage) -> (NodeStatus, Evidence) {
        let member = self.member.as_ref();
        let up = if self.is_paused() { NodeStatus::Paused } else { NodeStatus::Up };
        let is_quarantined = member.is_some_and(|member| member.is_quarantined);
        // The status of a node that is running but is not a member.
        let joining = if is_quarantined {
            NodeStatus::Quarantined
        } else if self.current_report().is_some_and(|report| report.is_leaving) {
            NodeStatus::Leaving
        } else {
            NodeStatus::Joining
        };

        let phase = self.phase();
        let is_removed = member.is_some_and(|member| member.state != MemberState::Up)
            && self.report.as_ref().is_some_and(|report| report.lineage == lineage);
        let (status, evidence) = match (self.process, self.coverage) {
            (Some(Process::Killed | Process::ServiceKilledAndFenced), _) => {
                (NodeStatus::Down, Evidence::NothingRuns)
            }
            (Some(Process::Crashed), _) => (NodeStatus::Down, Evidence::ServiceGone),
            (Some(Process::ServiceKilled), _) => (NodeStatus::Down, Evidence::OwnRecords),
            (Some(Process::Stopped), _) => (NodeStatus::Down, Evidence::NothingRuns),
            (Some(Process::Frozen), _) => (NodeStatus::Frozen, Evidence::NothingRuns),
            (Some(Process::ServiceFrozen), _) => (NodeStatus::Frozen, Evidence::OwnRecords),
            (Some(Process::Running) | None, Coverage::Awaited) => (joining, Evidence::NothingRuns),
            (Some(Process::Running) | None, Coverage::Complete) => match phase {
                // A node can have a lease before it learns that the others have removed it.
                Some(MembershipPhase::Member) if is_removed => (joining, Evidence::OwnRecords),
                Some(MembershipPhase::Member) => (up, Evidence::OwnRecords),
                Some(MembershipPhase::Starting | MembershipPhase::Joining) | None => {
                    (joining, Evidence::OwnRecords)
                }
                Some(MembershipPhase::InGrace) => (NodeStatus::InGrace, Evidence::OwnRecords),
                Some(MembershipPhase::NoQuorum) => (NodeStatus::NoQuorum, Evidence::OwnRecords),
            },
            (Some(Process::Running) | None, Coverage::None)
                if phase == Some(MembershipPhase::NoQuorum) =>
            {
                (NodeStatus::NoQuorum, Evidence::NothingRuns)
            }
            // The replicated state describes its previous service until this one has joined.
            (Some(Process::Running), Coverage::Ended)
                if phase == Some(MembershipPhase::Starting)
                    && member.is_some_and(|member| member.state == MemberState::Left) =>
            {
                (joining, Evidence::NothingRuns)
            }
            (Some(Process::Running) | None, Coverage::None | Coverage::Ended) => {
                let is_credible =
                    is_vouched_for && !self.is_missed && phase != Some(MembershipPhase::NoQuorum);
                match member.map(|member| member.state) {
                    Some(MemberState::Up) if is_credible => (up, Evidence::ReplicatedState),
                    Some(MemberState::Up | MemberState::Removed | MemberState::Fenced) => {
                        (NodeStatus::Unknown, Evidence::Missing)
                    }
                    Some(MemberState::Left) => (NodeStatus::Down, Evidence::NothingRuns),
                    Some(MemberState::Joining) | None => (joining, Evidence::NothingRuns),
                }
            }
        };

        let is_evicted = self.was_member && member.is_none();
        (if is_evicted { NodeStatus::Evicted } else { status }, evidence)
    }
}

/// How a node has changed in an update.
struct NodeChange {
    name: String,
    before: NodeStatus,
    after: NodeStatus,
    member_before: Option<Member>,
    /// The replicated state is being replayed or is of another lineage, so its differences are not
    /// new events.
    is_state_old: bool,
}

impl NodeChange {
    /// The new value of a flag, if the flag has just changed.
    fn changed_flag(&self, node: &NodeTrack, is_set: impl Fn(&Member) -> bool) -> Option<bool> {
        if self.is_state_old {
            return None;
        }
        let before = is_set(self.member_before.as_ref()?);
        let after = is_set(node.member.as_ref()?);
        (before != after).then_some(after)
    }
}
