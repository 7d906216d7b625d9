//! Chooses the claims of the headline, which summarizes the current state of the cluster.
//!
//! The title names the worst problem of the cluster itself and the worst problem of its roles, as
//! in `n1 is down. Web is unavailable.` The text lists the other problems, and adds context.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use wolfden_api::Guid;

use super::WITNESS;
use super::claims::{Claim, PlacedRoles, Roles};
use super::fold::HistoryState;
use super::nodes::{Evidence, NodeTrack, Votes};
use super::output::{
    Headline, HeadlineSeverity, NodeStatus, QuorumStatus, RoleStatus, Text, WitnessStatus,
};
use super::record::Process;
use super::roles::RoleTrack;
use super::text::MAX_NAMES;

/// A headline without its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HeadlineContent {
    severity: HeadlineSeverity,
    title: String,
    text: Text,
    claims: Vec<Claim>,
}

impl HeadlineContent {
    pub(super) fn at(&self, from: u64) -> Headline {
        let HeadlineContent { severity, title, text, claims } = self.clone();
        let split_brain = claims.contains(&Claim::SplitBrain);
        Headline { from, severity, title, text, split_brain, claims }
    }
}

/// Something wrong that the headline reports.
struct Problem {
    claim: Claim,
    is_serious: bool,
}

impl Problem {
    fn serious(claim: Claim) -> Problem {
        Problem { claim, is_serious: true }
    }

    fn minor(claim: Claim) -> Problem {
        Problem { claim, is_serious: false }
    }
}

/// A cluster that has lost a node is only degraded, as long as its roles serve.
fn severity_of(role_problems: &[Problem]) -> HeadlineSeverity {
    if role_problems.iter().any(|problem| problem.is_serious) {
        HeadlineSeverity::Alarm
    } else {
        HeadlineSeverity::Warning
    }
}

fn claims_of(problems: Vec<Problem>) -> impl Iterator<Item = Claim> {
    problems.into_iter().map(|problem| problem.claim)
}

/// The claims that report a completed failover.
struct Recovery {
    back: Claim,
    downtime: Claim,
}

impl HistoryState {
    pub(super) fn headline(&self) -> HeadlineContent {
        let node_problems = self.node_problems();
        let role_problems = self.role_problems();
        match self.votes.last() {
            Some(votes) if matches!(votes.status, QuorumStatus::Kept | QuorumStatus::Forced) => {
                self.headline_with_quorum(votes, node_problems, role_problems)
            }
            Some(votes) if votes.status == QuorumStatus::InGrace => {
                self.headline_in_grace(node_problems, role_problems)
            }
            votes => self.headline_without_quorum(votes, node_problems, role_problems),
        }
    }

    /// A headline that qualifies the latest one if a node that is presumed to be up does not
    /// answer. That node may have stopped a moment ago, before any other node noticed.
    pub(super) fn headline_about_missing_answers(&self) -> Option<HeadlineContent> {
        let is_presumed_up = |node: &NodeTrack| {
            node.is_not_answering() && node.evidence == Evidence::ReplicatedState
        };
        let silent = self.node_names(is_presumed_up);
        if silent.is_empty() {
            return None;
        }
        let last = self.headlines.last()?;

        let not_responding = Claim::NotResponding { nodes: silent };
        let caveat = Claim::RolesAsLastKnown;
        Some(match last.severity {
            _ if self.nodes.values().all(|node| node.current_report().is_none()) => {
                self.render(HeadlineSeverity::Unknown, vec![Claim::NoNodeResponding], vec![caveat])
            }
            HeadlineSeverity::Healthy => {
                self.render(HeadlineSeverity::Warning, vec![not_responding], vec![caveat])
            }
            HeadlineSeverity::Warning
            | HeadlineSeverity::Alarm
            | HeadlineSeverity::QuorumLost
            | HeadlineSeverity::Unknown => {
                let mut qualified = last.clone();
                for claim in [not_responding, caveat] {
                    qualified.text.add(claim.describe(&self.system_names));
                    qualified.claims.push(claim);
                }
                qualified
            }
        })
    }

    /// Puts the claims of the title and those of the text into words.
    fn render(
        &self,
        severity: HeadlineSeverity,
        title: Vec<Claim>,
        details: Vec<Claim>,
    ) -> HeadlineContent {
        let describe = |claims: &[Claim]| {
            let mut text = Text::default();
            for claim in claims {
                text.add(claim.describe(&self.system_names));
            }
            text
        };
        HeadlineContent {
            severity,
            title: describe(&title).to_string(),
            text: describe(&details),
            claims: title.into_iter().chain(details).collect(),
        }
    }

    /// The headline while quorum is kept or forced. If the cluster has a problem but its roles have
    /// none, the title may add that the roles are back after a failover, or that no roles are down.
    fn headline_with_quorum(
        &self,
        votes: &Votes,
        node_problems: Vec<Problem>,
        role_problems: Vec<Problem>,
    ) -> HeadlineContent {
        let mut cluster_problems = self.quorum_problems(votes);
        cluster_problems.extend(node_problems);
        cluster_problems.extend(self.link_problems());
        cluster_problems.extend(self.injected_faults());
        cluster_problems.sort_by_key(|problem| !problem.is_serious);

        let severity = if cluster_problems.is_empty() && role_problems.is_empty() {
            HeadlineSeverity::Healthy
        } else if cluster_problems.iter().any(|problem| problem.claim == Claim::SplitBrain) {
            HeadlineSeverity::Alarm
        } else {
            severity_of(&role_problems)
        };
        let recovery = match cluster_problems.first() {
            Some(worst) if role_problems.is_empty() => self.recovery(&worst.claim),
            _ => None,
        };

        // Both lists have their serious problems first, so the title gets the worst problem of each.
        let mut about_cluster = claims_of(cluster_problems);
        let mut about_roles = claims_of(role_problems);
        let mut title = Vec::from_iter(about_cluster.next());
        let mut details = Vec::new();
        let mut needs_counts = true;
        if let Some(worst) = about_roles.next() {
            title.push(worst);
        } else if title.is_empty() {
            title.push(Claim::Healthy);
        } else if let Some(recovery) = &recovery {
            title.push(recovery.back.clone());
            details.push(recovery.downtime.clone());
        } else if self.serving_count() > 0 && votes.present.len() >= votes.needed() {
            title.push(Claim::NoRolesDown);
            needs_counts = self.role_count(RoleStatus::Offline) > 0;
        }

        details.extend(about_cluster);
        details.extend(about_roles);
        details.extend(self.surviving_resources());
        details.extend(self.paused_owners().or_else(|| self.roles_without_host()));
        details.extend(self.unknown_nodes());
        if needs_counts && !self.has_unseen_roles {
            details.extend(self.role_counts());
        }
        details.extend(self.chance_of_witness(votes).or_else(|| spare_votes(votes)));
        if recovery.is_none() && self.counts.with_outage.is_empty() {
            details.extend(self.last_interruption());
        }

        self.render(severity, title, details)
    }

    /// The headline when no node is known to have quorum. Unless `votes` shows that quorum is lost,
    /// the title says that the state is unknown, because unreachable nodes may still have quorum.
    fn headline_without_quorum(
        &self,
        votes: Option<&Votes>,
        node_problems: Vec<Problem>,
        role_problems: Vec<Problem>,
    ) -> HeadlineContent {
        let mut details = Vec::from_iter(votes.and_then(missing_votes));

        if votes.is_none_or(|votes| votes.status != QuorumStatus::Lost) {
            let silent = self.nodes_that_are(NodeStatus::Unknown);
            details.push(Claim::MayHaveQuorum { nodes: silent });
            details.extend(claims_of(node_problems));
            details.extend(claims_of(role_problems));
            return self.render(HeadlineSeverity::Unknown, vec![Claim::StateUnknown], details);
        }

        let is_forming = self.incidents.quorum_incident.is_none()
            && self.nodes.values().all(|node| node.incident.is_none());
        let is_stopped = self.nodes.values().all(|node| node.process == Some(Process::Stopped));
        let situation = if is_forming {
            Claim::NoQuorumYet
        } else if is_stopped {
            Claim::ClusterStopped
        } else {
            Claim::QuorumLost
        };
        let mut title = vec![situation];
        let outdated = self.node_names(|node| {
            node.current_report().is_some_and(|report| report.lacks_latest_database)
        });
        if !outdated.is_empty() {
            details.push(Claim::OutdatedDatabase { nodes: outdated });
        }
        details.extend(claims_of(node_problems));

        let possibly_running = self.serving_count()
            + self.count(RoleStatus::Unknown)
            + self.count(RoleStatus::Starting);
        if possibly_running > 0 {
            details.extend(claims_of(role_problems));
        } else {
            title.push(Claim::NoRolesRunning);
        }

        details.extend(claims_of(self.link_problems()));
        details.extend(self.unknown_nodes());
        self.render(HeadlineSeverity::QuorumLost, title, details)
    }

    /// The headline while no node has a lease, but some are in their grace period. Losing a node
    /// usually causes a short election, so the title reports the fault rather than the election.
    fn headline_in_grace(
        &self,
        node_problems: Vec<Problem>,
        role_problems: Vec<Problem>,
    ) -> HeadlineContent {
        let severity = severity_of(&role_problems);
        let mut about_cluster = claims_of(node_problems).chain(claims_of(self.link_problems()));
        let mut about_roles = claims_of(role_problems);

        let mut title = Vec::from_iter(about_cluster.next());
        let mut details = Vec::new();
        if let Some(worst) = about_roles.next() {
            title.push(worst);
            details.push(Claim::QuorumInDoubt);
        } else {
            title.push(Claim::QuorumInDoubt);
        }

        details.extend(about_roles);
        details.push(Claim::KeepRolesRunning { nodes: self.nodes_that_are(NodeStatus::InGrace) });
        details.extend(about_cluster);
        self.render(severity, title, details)
    }

    fn node_names(&self, is_selected: impl Fn(&NodeTrack) -> bool) -> Vec<String> {
        let selected = self.nodes.iter().filter(|(_, node)| is_selected(node));
        selected.map(|(name, _)| name.clone()).collect()
    }

    fn nodes_that_are(&self, status: NodeStatus) -> Vec<String> {
        self.node_names(|node| node.status() == Some(status))
    }

    /// The problems of the nodes, with one claim for all nodes of the same status. The serious
    /// ones come first, after a failed drain.
    fn node_problems(&self) -> Vec<Problem> {
        // Leave out the node status that the cluster's quorum status already implies.
        let implied = match self.votes.last().map(|votes| votes.status) {
            Some(QuorumStatus::InGrace) => Some(NodeStatus::InGrace),
            Some(QuorumStatus::Lost) => Some(NodeStatus::NoQuorum),
            Some(QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::Unknown) | None => None,
        };
        let serious = [
            NodeStatus::Down,
            NodeStatus::Frozen,
            NodeStatus::Unknown,
            NodeStatus::NoQuorum,
            NodeStatus::Quarantined,
        ];
        let minor =
            [NodeStatus::InGrace, NodeStatus::Joining, NodeStatus::Leaving, NodeStatus::Paused];

        let mut problems: Vec<Problem> = Vec::new();
        for status in serious.into_iter().chain(minor) {
            let nodes = self.nodes_that_are(status);
            if !nodes.is_empty() && implied != Some(status) {
                let claim = Claim::Nodes { status, nodes };
                problems.push(Problem { claim, is_serious: serious.contains(&status) });
            }
        }

        let undrained = self.node_names(|node| {
            node.is_up() && node.member.as_ref().is_some_and(|m| m.has_drain_failed)
        });
        if !undrained.is_empty() {
            problems.insert(0, Problem::minor(Claim::NotDrained { nodes: undrained }));
        }

        let leaving = self.node_names(|node| node.is_up() && node.is_unhealthy());
        if !leaving.is_empty() {
            let claim = Claim::Nodes { status: NodeStatus::Leaving, nodes: leaving };
            problems.push(Problem::minor(claim));
        }

        problems
    }

    fn quorum_problems(&self, votes: &Votes) -> Vec<Problem> {
        let lineages: BTreeSet<_> =
            self.nodes.values().filter_map(NodeTrack::quorate_lineage).collect();
        let mut problems = Vec::new();
        if lineages.len() > 1 {
            problems.push(Problem::serious(Claim::SplitBrain));
        } else if votes.status == QuorumStatus::Forced {
            let forced = self
                .node_names(|node| node.current_report().is_some_and(|report| report.is_forced));
            problems.push(Problem::serious(Claim::QuorumForced { nodes: forced }));
        }
        problems
    }

    /// Problems with the network and the witness. A lab knows what it has cut. Without a lab, only
    /// the symptoms that the nodes report are known.
    fn link_problems(&self) -> Vec<Problem> {
        let mut claims = Vec::new();
        let is_up = |name: &&String| self.nodes.get(*name).is_some_and(NodeTrack::is_up);
        let up_without_lab =
            self.nodes.iter().filter(|(_, node)| node.is_up() && node.process.is_none());
        let mut unheard = up_without_lab.filter_map(|(name, node)| {
            Some((name, node.current_report()?.unheard.iter().find(is_up)?))
        });
        let impaired_networks =
            self.membership().map_or(&[][..], |membership| &membership.impaired_networks);

        if let Some(cuts) =
            self.cuts.last().filter(|cuts| !cuts.is_empty() || !cuts.slow_links.is_empty())
        {
            claims.push(Claim::Cut(Box::new(cuts.clone())));
        } else if let Some((receiver, sender)) = unheard.next() {
            claims.push(Claim::NoHeartbeats { receiver: receiver.clone(), sender: sender.clone() });
        } else if !impaired_networks.is_empty() {
            claims.push(Claim::ImpairedNetworks { networks: impaired_networks.to_vec() });
        }

        if self.witness.last().is_some_and(|(status, _)| *status == WitnessStatus::Free) {
            claims.push(Claim::WitnessFree);
        }

        claims.into_iter().map(Problem::minor).collect()
    }

    fn injected_faults(&self) -> Option<Problem> {
        let resources: Vec<String> =
            self.resources_with_faults().map(|(_, name)| name.clone()).collect();
        (!resources.is_empty()).then(|| Problem::minor(Claim::Injected { resources }))
    }

    fn chance_of_witness(&self, votes: &Votes) -> Option<Claim> {
        let (status, _) = self.witness.last()?;
        let may_win = *status == WitnessStatus::Free
            && votes.voters.iter().any(|voter| voter == WITNESS)
            && votes.present.len() + 1 == votes.needed()
            && !self.is_witness_cut_off(votes);
        may_win.then(|| Claim::MayWinWitness(votes.clone()))
    }

    fn paused_owners(&self) -> Option<Claim> {
        let mut owners =
            self.with_status(RoleStatus::Unavailable).filter_map(|id| self.roles.get(id)?.node());
        let is_paused = |name: &String| {
            self.nodes.get(name).and_then(NodeTrack::status) == Some(NodeStatus::Paused)
        };
        owners.any(is_paused).then_some(Claim::OwnerPaused)
    }

    /// As on Windows, one failed resource makes its role fail, although others may keep serving.
    fn surviving_resources(&self) -> Option<Claim> {
        let failed = self.with_status(RoleStatus::Failed).filter_map(|id| self.roles.get(id));
        let resources: Vec<String> =
            failed.flat_map(RoleTrack::serving_resources).cloned().collect();
        (!resources.is_empty()).then_some(Claim::StillOnline { resources })
    }

    fn roles_without_host(&self) -> Option<Claim> {
        let ids = self
            .with_status(RoleStatus::Unavailable)
            .filter(|id| self.roles.get(*id).is_some_and(RoleTrack::has_no_host));
        self.name_roles(ids).map(Claim::WithoutHost)
    }

    fn unknown_nodes(&self) -> Option<Claim> {
        let nodes = self.nodes_that_are(NodeStatus::Unknown);
        (!nodes.is_empty()).then_some(Claim::MayBeDisconnected { nodes })
    }

    // ---- roles ----

    fn with_status(&self, status: RoleStatus) -> impl Iterator<Item = &Guid> {
        self.counts.by_status.get(&status).into_iter().flatten()
    }

    fn count(&self, status: RoleStatus) -> usize {
        self.counts.by_status.get(&status).map_or(0, BTreeSet::len)
    }

    fn is_role(&self, id: &Guid) -> bool {
        !self.counts.system.contains(id)
    }

    /// Like `count`, without the system groups.
    fn role_count(&self, status: RoleStatus) -> usize {
        let Some(ids) = self.counts.by_status.get(&status) else { return 0 };
        ids.len() - ids.intersection(&self.counts.system).count()
    }

    fn serving_count(&self) -> usize {
        self.count(RoleStatus::Online) + self.count(RoleStatus::Partial)
    }

    /// Names or counts these roles; `None` if there are none.
    fn name_roles<'a>(&self, ids: impl Iterator<Item = &'a Guid>) -> Option<Roles> {
        let ids: Vec<&Guid> = ids.collect();
        let role_count = ids.iter().filter(|id| self.is_role(id)).count();
        if role_count > MAX_NAMES {
            return Some(Roles::Counted(role_count));
        }

        let tracks = ids.into_iter().filter_map(|id| self.roles.get(id));
        let mut names: Vec<String> = tracks.map(|track| track.name.clone()).collect();
        names.sort();
        (!names.is_empty()).then_some(Roles::Named(names))
    }

    /// Like `name_roles`, with the nodes of a single role.
    fn place_roles<'a>(&self, ids: impl Iterator<Item = &'a Guid>) -> Option<PlacedRoles> {
        let ids: Vec<&Guid> = ids.collect();
        let [only] = ids[..] else {
            return self.name_roles(ids.into_iter()).map(PlacedRoles::Several);
        };

        let track = self.roles.get(only)?;
        let placement = track.spans.last()?;
        let nodes = placement.node.iter().chain(&placement.also_on).cloned().collect();
        Some(PlacedRoles::One { role: track.name.clone(), nodes })
    }

    /// The roles that serve on a node whose service is dead or frozen, as they can until their
    /// lease ends.
    fn orphaned_roles(&self) -> impl Iterator<Item = &Guid> {
        let lost = self.node_names(|node| {
            matches!(node.status(), Some(NodeStatus::Down | NodeStatus::Frozen))
        });
        // Avoid scanning all roles in the usual case, in which no node is lost.
        let candidates = (!lost.is_empty()).then_some(&self.roles).into_iter().flatten();
        let is_orphaned = move |(_, track): &(&Guid, &RoleTrack)| {
            track.status().is_some_and(RoleStatus::is_serving)
                && track.node().is_some_and(|node| lost.contains(node))
        };
        candidates.filter(is_orphaned).map(|(id, _)| id)
    }

    /// The problems of the roles, with the serious ones first.
    fn role_problems(&self) -> Vec<Problem> {
        let has_outage = |id: &&Guid| self.counts.with_outage.contains(id);
        let unavailable = || self.with_status(RoleStatus::Unavailable);
        let starting = || self.with_status(RoleStatus::Starting);
        let stopping = || self.with_status(RoleStatus::Stopping);
        let in_outage = || unavailable().chain(starting()).chain(stopping()).filter(has_outage);

        // The roles of one failover recover one by one. A summary keeps the title from changing for
        // each of them.
        let is_one_of_several = |id: &Guid| {
            let incident = self
                .roles
                .get(id)
                .and_then(RoleTrack::open_outage)
                .and_then(|outage| self.incidents.get(outage.incident));
            incident.is_some_and(|incident| {
                incident
                    .unavailable
                    .keys()
                    .chain(incident.ended.keys())
                    .any(|name| *name != self.roles[id].name)
            })
        };

        let serious = [
            self.place_roles(self.counts.running_twice.iter()).map(Claim::RunningTwice),
            self.name_roles(self.with_status(RoleStatus::Failed)).map(Claim::Failed),
            in_outage()
                .any(|id| self.is_role(id) && is_one_of_several(id))
                .then_some(Claim::NotAllRolesOnline),
            self.name_roles(in_outage()).map(Claim::Unavailable),
            self.place_roles(starting().filter(has_outage)).map(Claim::Starting),
            self.place_roles(stopping().filter(has_outage)).map(Claim::Stopping),
            self.place_roles(self.with_status(RoleStatus::Unreachable)).map(Claim::Unreachable),
            self.name_roles(self.with_status(RoleStatus::Unknown)).map(Claim::Unknown),
        ];

        let minor = [
            self.place_roles(self.orphaned_roles()).map(Claim::Orphaned),
            self.name_roles(self.counts.with_failed_resource.iter()).map(Claim::WithFailedResource),
            self.place_roles(stopping().filter(|id| !has_outage(id))).map(Claim::Stopping),
            self.place_roles(starting().filter(|id| !has_outage(id))).map(Claim::Starting),
            self.name_roles(unavailable().filter(|id| !has_outage(id))).map(Claim::Waiting),
            self.name_roles(self.with_status(RoleStatus::Partial)).map(Claim::PartlyOnline),
        ];

        let serious = serious.into_iter().flatten().map(Problem::serious);
        serious.chain(minor.into_iter().flatten().map(Problem::minor)).collect()
    }

    /// Reports that the roles are back, if the last outage was caused by a node that is still
    /// unhealthy. The report follows `problem` in the title, so the result is `None` if `problem`
    /// is about another fault.
    fn recovery(&self, problem: &Claim) -> Option<Recovery> {
        let (_, last_outage) =
            self.counts.last_outage.as_ref().filter(|(_, outage)| outage.to_node.is_some())?;
        let is_cause = |node: &NodeTrack| node.incident == Some(last_outage.incident);
        let is_cause_in_cluster = self
            .nodes
            .values()
            .any(|node| is_cause(node) && node.status() != Some(NodeStatus::Evicted));
        if !is_cause_in_cluster {
            return None;
        }

        let named: Vec<&String> = match problem {
            Claim::Nodes { nodes, .. }
            | Claim::NotDrained { nodes }
            | Claim::QuorumForced { nodes } => nodes.iter().collect(),
            Claim::Cut(cuts) => cuts.nodes().into_iter().collect(),
            _without_unhealthy_nodes => Vec::new(),
        };
        let problem_nodes = || named.iter().filter_map(|name| self.nodes.get(*name));
        if problem_nodes().any(NodeTrack::is_unhealthy) && !problem_nodes().any(is_cause) {
            return None;
        }

        let ended = &self.incidents.get(last_outage.incident)?.ended;
        let is_still_there = |track: &RoleTrack| {
            track.status().is_some_and(RoleStatus::is_serving)
                && (ended.len() > 1 || track.node() == last_outage.to_node.as_ref())
        };
        let mut back: Vec<&Guid> = self
            .roles
            .iter()
            .filter(|(_, track)| ended.contains_key(&track.name) && is_still_there(track))
            .map(|(id, _)| id)
            .collect();
        if back.len() != ended.len() {
            return None;
        }

        if back.iter().any(|id| self.is_role(id)) {
            back.retain(|id| self.is_role(id));
        }
        let outages = back.iter().map(|id| &ended[&self.roles[id].name]);
        // These outages have ended, so `length` ignores its argument, the current time.
        let longest = outages.max_by_key(|outage| outage.length(0))?.clone();

        Some(match back[..] {
            [only] => {
                let track = &self.roles[only];
                let nodes = vec![track.node()?.clone()];
                let back = Claim::Back(PlacedRoles::One { role: track.name.clone(), nodes });
                Recovery { back, downtime: Claim::Downtime(longest) }
            }
            _ => {
                let back = Claim::Back(PlacedRoles::Several(self.name_roles(back.into_iter())?));
                Recovery { back, downtime: Claim::LongestOutage(longest) }
            }
        })
    }

    fn last_interruption(&self) -> Option<Claim> {
        if let Some((role, length_ms)) = self.counts.last_offline.clone() {
            return Some(Claim::WasOffline { role, length_ms });
        }
        let (role, outage) = self.counts.last_outage.clone()?;
        Some(Claim::LastOutage { role, outage })
    }

    /// `None` if the other claims already say everything that the counts would.
    fn role_counts(&self) -> Option<Claim> {
        let online = self.role_count(RoleStatus::Online) + self.role_count(RoleStatus::Partial);
        let stopped = self.role_count(RoleStatus::Offline);
        let others = [
            RoleStatus::Stopping,
            RoleStatus::Unreachable,
            RoleStatus::Starting,
            RoleStatus::Unavailable,
            RoleStatus::Failed,
            RoleStatus::Unknown,
        ];
        let total = online
            + stopped
            + others.into_iter().map(|status| self.role_count(status)).sum::<usize>();

        match total {
            0 => Some(Claim::NothingToRun { is_empty: self.role_count(RoleStatus::Empty) == 0 }),
            1 if online + stopped == 0 => None,
            _ if online == total && self.role_count(RoleStatus::Partial) > 0 => None,
            _ => Some(Claim::RoleCounts { online, stopped, total }),
        }
    }
}

/// Why the largest side has no quorum; `None` if the number of votes is not known.
fn missing_votes(votes: &Votes) -> Option<Claim> {
    if votes.total == 0 {
        None
    } else if votes.present.len() >= votes.needed() {
        Some(Claim::NoAgreement)
    } else {
        Some(Claim::MissingVotes(votes.clone()))
    }
}

/// Votes alone do not determine which faults a cluster survives, so this returns a claim only if
/// there is no vote to spare.
fn spare_votes(votes: &Votes) -> Option<Claim> {
    let present = votes.present.len();
    let needed = votes.needed();
    match present.cmp(&needed) {
        Ordering::Less => Some(Claim::TooFewVotes { present, total: votes.total, needed }),
        Ordering::Equal if needed > 0 => Some(Claim::NoSpareVotes),
        Ordering::Equal | Ordering::Greater => None,
    }
}
