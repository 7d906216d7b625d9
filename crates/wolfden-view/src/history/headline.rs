//! Writes the headline, which summarizes the current state of the cluster.
//!
//! The title names the worst problem of the cluster itself and the worst problem of its roles, as
//! in `n1 is down. Web is unavailable.` The text lists the other problems, and adds context.
//!
//! In a `text!` template, words between asterisks are emphasized.

use std::collections::BTreeSet;

use wolfden_api::Guid;

use super::WITNESS;
use super::fold::HistoryState;
use super::nodes::{Evidence, NodeTrack, Votes};
use super::output::{
    Headline, HeadlineSeverity, NamedKind, NodeStatus, QuorumStatus, RoleStatus, Text,
    WitnessStatus,
};
use super::record::Process;
use super::roles::RoleTrack;
use super::sentences::{describe_length, describe_missing_votes};
use super::text::{
    CutStatus, format_duration, list, names_or_count, node, nodes, plural, role, roles, text,
};

/// A headline without its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct HeadlineContent {
    severity: HeadlineSeverity,
    title: String,
    text: Text,
}

impl HeadlineContent {
    fn new(severity: HeadlineSeverity, title: Vec<Text>, sentences: Vec<Text>) -> HeadlineContent {
        HeadlineContent { severity, title: join(title).to_string(), text: join(sentences) }
    }

    pub(super) fn at(&self, from: u64) -> Headline {
        Headline {
            from,
            severity: self.severity,
            title: self.title.clone(),
            text: self.text.clone(),
        }
    }
}

fn join(sentences: Vec<Text>) -> Text {
    let mut text = Text::default();
    for sentence in sentences {
        text.add(sentence);
    }
    text
}

/// Something wrong that the headline reports.
struct Problem {
    sentence: Text,
    is_alarm: bool,
}

impl Problem {
    fn alarm(sentence: Text) -> Problem {
        Problem { sentence, is_alarm: true }
    }

    fn warning(sentence: Text) -> Problem {
        Problem { sentence, is_alarm: false }
    }
}

fn sentences_of(problems: Vec<Problem>) -> impl Iterator<Item = Text> {
    problems.into_iter().map(|problem| problem.sentence)
}

/// The sentences that report a completed failover.
struct Recovery {
    /// `Web is back on n2.`
    title: Text,
    /// `It was unavailable for 1.6 s.`
    downtime: Text,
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

        let sentence =
            text!("{} {} not responding.", nodes(&silent), plural(silent.len(), "is", "are"));
        let caveat = text!("Roles are shown in their last known state.");
        Some(match last.severity {
            _ if self.nodes.values().all(|node| node.current_report().is_none()) => {
                HeadlineContent::new(
                    HeadlineSeverity::Unknown,
                    vec![text!("No node is responding.")],
                    vec![caveat],
                )
            }
            HeadlineSeverity::Healthy => {
                HeadlineContent::new(HeadlineSeverity::Warning, vec![sentence], vec![caveat])
            }
            HeadlineSeverity::Warning
            | HeadlineSeverity::Alarm
            | HeadlineSeverity::QuorumLost
            | HeadlineSeverity::Unknown => HeadlineContent {
                text: join(vec![last.text.clone(), sentence, caveat]),
                ..last.clone()
            },
        })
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
        cluster_problems.sort_by_key(|problem| !problem.is_alarm);

        let severity = if cluster_problems.is_empty() && role_problems.is_empty() {
            HeadlineSeverity::Healthy
        } else if cluster_problems.iter().chain(&role_problems).any(|problem| problem.is_alarm) {
            HeadlineSeverity::Alarm
        } else {
            HeadlineSeverity::Warning
        };
        let recovery = match cluster_problems.first() {
            Some(worst) if role_problems.is_empty() => self.recovery(&worst.sentence),
            _ => None,
        };

        // Both lists have their alarms first, so the title gets the worst problem of each.
        let mut about_cluster = sentences_of(cluster_problems);
        let mut about_roles = sentences_of(role_problems);
        let mut title = Vec::from_iter(about_cluster.next());
        let mut sentences = Vec::new();
        let mut needs_counts = true;
        if let Some(worst) = about_roles.next() {
            title.push(worst);
        } else if title.is_empty() {
            title.push(text!("Healthy"));
        } else if let Some(recovery) = &recovery {
            title.push(recovery.title.clone());
            sentences.push(recovery.downtime.clone());
        } else if self.serving_count() > 0 && votes.present.len() >= votes.needed() {
            title.push(text!("No roles are down."));
            needs_counts = self.role_count(RoleStatus::Offline) > 0;
        }

        sentences.extend(about_cluster);
        sentences.extend(about_roles);
        sentences.extend(self.describe_surviving_resources());
        sentences
            .extend(self.describe_paused_owners().or_else(|| self.describe_roles_without_host()));
        sentences.extend(self.describe_unknown_nodes());
        if needs_counts {
            sentences.push(self.describe_counts());
        }
        sentences
            .extend(self.describe_chance_of_witness(votes).or_else(|| describe_spare_votes(votes)));
        if recovery.is_none() && self.counts.with_outage.is_empty() {
            sentences.extend(self.describe_last_interruption());
        }

        HeadlineContent::new(severity, title, sentences)
    }

    /// The headline when no node is known to have quorum. Unless `votes` shows that quorum is lost,
    /// the title says that the state is unknown, because unreachable nodes may still have quorum.
    fn headline_without_quorum(
        &self,
        votes: Option<&Votes>,
        node_problems: Vec<Problem>,
        role_problems: Vec<Problem>,
    ) -> HeadlineContent {
        let mut sentences = vec![votes.map(describe_missing_votes).unwrap_or_default()];

        if votes.is_none_or(|votes| votes.status != QuorumStatus::Lost) {
            let silent = self.nodes_that_are(NodeStatus::Unknown);
            let title = text!("The state of the cluster is unknown.");
            sentences.push(text!("*{} may have quorum,* or be down.", nodes(&silent)));
            sentences.extend(sentences_of(node_problems));
            sentences.extend(sentences_of(role_problems));
            return HeadlineContent::new(HeadlineSeverity::Unknown, vec![title], sentences);
        }

        let is_forming = self.incidents.quorum_incident.is_none()
            && self.nodes.values().all(|node| node.incident.is_none());
        let is_stopped = self.nodes.values().all(|node| node.process == Some(Process::Stopped));
        let situation = if is_forming {
            "There is no quorum."
        } else if is_stopped {
            "The cluster is stopped."
        } else {
            "Quorum is lost."
        };
        let mut title = vec![text!(situation)];
        sentences.extend(sentences_of(node_problems));

        let possibly_running = self.serving_count()
            + self.count(RoleStatus::Unknown)
            + self.count(RoleStatus::Starting);
        if possibly_running > 0 {
            sentences.extend(sentences_of(role_problems));
        } else {
            title.push(text!("No roles are running."));
        }

        sentences.extend(sentences_of(self.link_problems()));
        sentences.extend(self.describe_unknown_nodes());
        HeadlineContent::new(HeadlineSeverity::QuorumLost, title, sentences)
    }

    /// The headline while no node has a lease, but some are in their grace period. Losing a node
    /// usually causes a short election, so the title reports the fault rather than the election.
    fn headline_in_grace(
        &self,
        node_problems: Vec<Problem>,
        role_problems: Vec<Problem>,
    ) -> HeadlineContent {
        let mut about_cluster =
            sentences_of(node_problems).chain(sentences_of(self.link_problems()));
        let mut about_roles = sentences_of(role_problems);

        let mut title = Vec::from_iter(about_cluster.next());
        let mut sentences = Vec::new();
        let in_doubt = text!("Quorum is in doubt.");
        if let Some(worst) = about_roles.next() {
            title.push(worst);
            sentences.push(in_doubt);
        } else {
            title.push(in_doubt);
        }

        let in_grace = self.nodes_that_are(NodeStatus::InGrace);
        let keep = plural(in_grace.len(), "keeps its", "keep their");
        let explanation = text!(
            "*{} {} roles running* for now, but nothing can start without a majority.",
            nodes(&in_grace),
            keep
        );

        sentences.extend(about_roles);
        sentences.push(explanation);
        sentences.extend(about_cluster);
        HeadlineContent::new(HeadlineSeverity::Alarm, title, sentences)
    }

    fn node_names(&self, is_selected: impl Fn(&NodeTrack) -> bool) -> Vec<&String> {
        self.nodes.iter().filter(|(_, node)| is_selected(node)).map(|(name, _)| name).collect()
    }

    fn nodes_that_are(&self, status: NodeStatus) -> Vec<&String> {
        self.node_names(|node| node.status() == Some(status))
    }

    /// The problems of the nodes, with one sentence for all nodes of the same status. Alarms come
    /// before warnings, except that the warning about a failed drain is first.
    fn node_problems(&self) -> Vec<Problem> {
        // Leave out the node status that the cluster's quorum status already implies.
        let implied = match self.votes.last().map(|votes| votes.status) {
            Some(QuorumStatus::InGrace) => Some(NodeStatus::InGrace),
            Some(QuorumStatus::Lost) => Some(NodeStatus::NoQuorum),
            Some(QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::Unknown) | None => None,
        };
        // The status, its wording for one node and for many, and whether it is an alarm.
        let kinds = [
            (NodeStatus::Down, "is down", "are down", true),
            (NodeStatus::Frozen, "is frozen", "are frozen", true),
            (NodeStatus::Unknown, "is unreachable", "are unreachable", true),
            (NodeStatus::NoQuorum, "has no quorum", "have no quorum", true),
            (NodeStatus::Quarantined, "is quarantined", "are quarantined", true),
            (
                NodeStatus::InGrace,
                "has no contact with a majority",
                "have no contact with a majority",
                false,
            ),
            (NodeStatus::Joining, "has not joined yet", "have not joined yet", false),
            (NodeStatus::Leaving, "is leaving the cluster", "are leaving the cluster", false),
            (NodeStatus::Paused, "is paused", "are paused", false),
        ];

        let mut problems: Vec<Problem> = Vec::new();
        for (status, one, many, is_alarm) in kinds {
            let names = self.nodes_that_are(status);
            if !names.is_empty() && implied != Some(status) {
                let sentence = text!("{} {}.", nodes(&names), plural(names.len(), one, many));
                problems.push(Problem { sentence, is_alarm });
            }
        }

        let undrained = self.node_names(|node| {
            node.is_up() && node.member.as_ref().is_some_and(|m| m.has_drain_failed)
        });
        if !undrained.is_empty() {
            problems
                .insert(0, Problem::warning(text!("{} could not be drained.", nodes(&undrained))));
        }

        let leaving = self.node_names(|node| node.is_up() && node.is_unhealthy());
        if !leaving.is_empty() {
            let verb = plural(leaving.len(), "is", "are");
            let sentence = text!("{} {} leaving the cluster.", nodes(&leaving), verb);
            problems.push(Problem::warning(sentence));
        }

        problems
    }

    fn quorum_problems(&self, votes: &Votes) -> Vec<Problem> {
        let lineages: BTreeSet<_> =
            self.nodes.values().filter_map(NodeTrack::quorate_lineage).collect();
        let mut problems = Vec::new();
        if lineages.len() > 1 {
            problems
                .push(Problem::alarm(text!("Quorum was forced, and another side has quorum too.")));
        } else if votes.status == QuorumStatus::Forced {
            let forced = self
                .node_names(|node| node.current_report().is_some_and(|report| report.is_forced));
            let sentence = if forced.is_empty() {
                text!("Quorum is forced.")
            } else {
                text!("Quorum is forced on {}.", nodes(&forced))
            };
            problems.push(Problem::alarm(sentence));
        }
        problems
    }

    /// Problems with the network and the witness. A lab knows what it has cut. Without a lab, only
    /// the symptoms that the nodes report are known.
    fn link_problems(&self) -> Vec<Problem> {
        let mut sentences = Vec::new();
        let is_up = |name: &&String| self.nodes.get(*name).is_some_and(NodeTrack::is_up);
        let up_without_lab =
            self.nodes.iter().filter(|(_, node)| node.is_up() && node.process.is_none());
        let mut unheard = up_without_lab.filter_map(|(name, node)| {
            Some((name, node.current_report()?.unheard.iter().find(is_up)?))
        });
        let impaired_networks =
            self.membership().map_or(&[][..], |membership| &membership.impaired_networks);

        if let Some(cuts) = self.cuts.last().filter(|cuts| !cuts.is_empty()) {
            sentences.push(text!("{}.", cuts.describe(CutStatus::InForce)));
        } else if let Some((receiver, sender)) = unheard.next() {
            sentences.push(text!(
                "{} is not receiving heartbeats from {}.",
                node(receiver),
                node(sender)
            ));
        } else if !impaired_networks.is_empty() {
            let names =
                list(impaired_networks.iter().map(|name| Text::from(name.as_str())).collect());
            sentences.push(text!("Not all nodes are connected on {}.", names));
        }

        if self.witness.last().is_some_and(|(status, _)| *status == WitnessStatus::Free) {
            sentences.push(text!("No node holds the witness."));
        }

        sentences.into_iter().map(Problem::warning).collect()
    }

    /// Returns a sentence if only the witness's vote is lacking, and arbitration may provide it.
    fn describe_chance_of_witness(&self, votes: &Votes) -> Option<Text> {
        let (status, _) = self.witness.last()?;
        let present = votes.present.len();
        let may_win = *status == WitnessStatus::Free
            && votes.voters.iter().any(|voter| voter == WITNESS)
            && present + 1 == votes.needed()
            && !self.is_witness_cut_off(votes);
        may_win.then(|| {
            text!(
                "*{} may still win the witness* and keep quorum: {} {} votes, and {} are needed.",
                nodes(&votes.present),
                plural(present, "it has", "they have"),
                format!("{present} of {}", votes.total),
                votes.needed().to_string()
            )
        })
    }

    fn describe_paused_owners(&self) -> Option<Text> {
        let mut owners =
            self.with_status(RoleStatus::Unavailable).filter_map(|id| self.roles.get(id)?.node());
        let is_paused = |name: &String| {
            self.nodes.get(name).and_then(NodeTrack::status) == Some(NodeStatus::Paused)
        };
        owners
            .any(is_paused)
            .then(|| text!("*A paused node does not start roles until it is resumed.*"))
    }

    /// As on Windows, one failed resource makes its role fail, although others may keep serving.
    fn describe_surviving_resources(&self) -> Option<Text> {
        let failed = self.with_status(RoleStatus::Failed).filter_map(|id| self.roles.get(id));
        let names: Vec<&String> = failed.flat_map(RoleTrack::serving_resources).collect();
        if names.is_empty() {
            return None;
        }

        let resources = names_or_count(NamedKind::Resource, "resources", &names);
        Some(text!("*{} {} still online.*", resources, plural(names.len(), "is", "are")))
    }

    fn describe_roles_without_host(&self) -> Option<Text> {
        let ids = self
            .with_status(RoleStatus::Unavailable)
            .filter(|id| self.roles.get(*id).is_some_and(RoleTrack::has_no_host));
        self.describe_roles(ids, "*No node can host {}.*", "*No node can host {}.*")
    }

    fn describe_unknown_nodes(&self) -> Option<Text> {
        let silent = self.nodes_that_are(NodeStatus::Unknown);

        (!silent.is_empty()).then(|| text!("{} may be down or disconnected.", nodes(&silent)))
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

    /// Fills the template for `one` role or for `many`; `None` if there are no roles. The first
    /// `{}` takes the names of the roles. A second `{}` takes the nodes of the first role.
    fn describe_roles<'a>(
        &self,
        ids: impl Iterator<Item = &'a Guid>,
        one: &'static str,
        many: &'static str,
    ) -> Option<Text> {
        let mut ids: Vec<&Guid> = ids.collect();
        let role_count = ids.iter().filter(|id| self.is_role(id)).count();
        if role_count > super::text::MAX_NAMES {
            return Some(text!(many, format!("{role_count} roles")));
        }

        ids.retain(|id| self.roles.contains_key(id));
        let mut tracks: Vec<&RoleTrack> = ids.into_iter().map(|id| &self.roles[id]).collect();
        tracks.sort_by_key(|track| &track.name);
        let placement = tracks.first()?.spans.last()?;
        let places = nodes(placement.node.iter().chain(&placement.also_on));
        Some(text!(
            plural(tracks.len(), one, many),
            roles(tracks.iter().map(|track| &track.name), &self.system_names),
            places
        ))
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
                && track.node().is_some_and(|node| lost.contains(&node))
        };
        candidates.filter(is_orphaned).map(|(id, _)| id)
    }

    /// The problems of the roles, with the alarms first.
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

        let alarms = [
            self.describe_roles(
                self.counts.running_twice.iter(),
                "{} is running on both {}.",
                "{} are running twice.",
            ),
            self.describe_roles(
                self.with_status(RoleStatus::Failed),
                "{} has failed.",
                "{} have failed.",
            ),
            in_outage()
                .any(|id| self.is_role(id) && is_one_of_several(id))
                .then(|| text!("Not all roles are online.")),
            self.describe_roles(in_outage(), "{} is unavailable.", "{} are unavailable."),
            self.describe_roles(
                starting().filter(has_outage),
                "{} is starting on {}.",
                "{} are starting.",
            ),
            self.describe_roles(
                stopping().filter(has_outage),
                "{} is stopping on {}.",
                "{} are stopping.",
            ),
            self.describe_roles(
                self.with_status(RoleStatus::Unreachable),
                "{} is unreachable on {}.",
                "{} are unreachable.",
            ),
            self.describe_roles(
                self.with_status(RoleStatus::Unknown),
                "The state of {} is unknown.",
                "The state of {} is unknown.",
            ),
        ];

        let warnings = [
            self.describe_roles(
                self.orphaned_roles(),
                "{} is still running on {}.",
                "{} are still running without a Cluster service.",
            ),
            self.describe_roles(
                self.counts.with_failed_resource.iter(),
                "A resource of {} has failed.",
                "Resources of {} have failed.",
            ),
            self.describe_roles(
                stopping().filter(|id| !has_outage(id)),
                "{} is stopping on {}.",
                "{} are stopping.",
            ),
            self.describe_roles(
                starting().filter(|id| !has_outage(id)),
                "{} is starting on {}.",
                "{} are starting.",
            ),
            self.describe_roles(
                unavailable().filter(|id| !has_outage(id)),
                "{} is waiting to start.",
                "{} are waiting to start.",
            ),
            self.describe_roles(
                self.with_status(RoleStatus::Partial),
                "{} is partly online.",
                "{} are partly online.",
            ),
        ];

        let alarms = alarms.into_iter().flatten().map(Problem::alarm);
        alarms.chain(warnings.into_iter().flatten().map(Problem::warning)).collect()
    }

    /// Reports that the roles are back, if the last outage was caused by a node that is still
    /// unhealthy. The report follows `problem` in the title, so the result is `None` if `problem`
    /// is about another fault.
    fn recovery(&self, problem: &Text) -> Option<Recovery> {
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

        let problem_nodes = || {
            problem
                .0
                .iter()
                .filter(|part| part.names.is_some())
                .filter_map(|part| self.nodes.get(&part.text))
        };
        if problem_nodes().any(NodeTrack::is_unhealthy) && !problem_nodes().any(is_cause) {
            return None;
        }

        let ended = &self.incidents.get(last_outage.incident)?.ended;
        let is_still_there = |track: &RoleTrack| {
            track.status().is_some_and(RoleStatus::is_serving)
                && (ended.len() > 1 || track.node() == last_outage.to_node.as_ref())
        };
        let mut back: Vec<&RoleTrack> = self
            .roles
            .values()
            .filter(|track| ended.contains_key(&track.name) && is_still_there(track))
            .collect();
        if back.len() != ended.len() {
            return None;
        }

        let is_role = |track: &&RoleTrack| !self.system_names.contains(&track.name);
        if back.iter().any(is_role) {
            back.retain(is_role);
        }
        let names = || back.iter().map(|track| &track.name);
        // These outages have ended, so `length` ignores its argument, the current time.
        let longest = names().map(|name| &ended[name]).max_by_key(|outage| outage.length(0))?;

        Some(match back.as_slice() {
            [only] => Recovery {
                title: text!("{} is back on {}.", role(&only.name), node(only.node()?)),
                downtime: text!("It was unavailable for *{}*.", describe_length(longest)),
            },
            _ => Recovery {
                title: text!("{} are back.", roles(names(), &self.system_names)),
                downtime: text!("The longest outage was *{}*.", describe_length(longest)),
            },
        })
    }

    fn describe_last_interruption(&self) -> Option<Text> {
        if let Some((name, ms)) = &self.counts.last_offline {
            return Some(text!("*{} was offline for {}*.", role(name), format_duration(*ms)));
        }
        let (name, outage) = self.counts.last_outage.as_ref()?;
        Some(text!("Last outage: *{}, {}*.", role(name), describe_length(outage)))
    }

    fn describe_counts(&self) -> Text {
        let online = self.role_count(RoleStatus::Online) + self.role_count(RoleStatus::Partial);
        let offline = self.role_count(RoleStatus::Offline);
        let others = [
            RoleStatus::Stopping,
            RoleStatus::Unreachable,
            RoleStatus::Starting,
            RoleStatus::Unavailable,
            RoleStatus::Failed,
            RoleStatus::Unknown,
        ];
        let total = online
            + offline
            + others.into_iter().map(|status| self.role_count(status)).sum::<usize>();

        let counts = match total {
            0 if self.role_count(RoleStatus::Empty) == 0 => {
                return text!("The cluster has no roles.");
            }
            0 => return text!("No role has a resource yet."),
            // Another sentence already names the roles that are partly online.
            _ if online == total && self.role_count(RoleStatus::Partial) > 0 => {
                return Text::default();
            }
            1 if online == 1 => return text!("The only role is online."),
            1 if offline == 1 => return text!("The only role is stopped."),
            1 => return Text::default(),
            2 if online == 2 => return text!("Both roles are online."),
            _ if online == total => format!("All {total} roles are online"),
            _ => format!("{online} of {total} roles {} online", plural(online, "is", "are")),
        };

        let stopped = format!("; {offline} {} stopped", plural(offline, "is", "are"));
        text!("{}{}.", counts, if offline > 0 { stopped.as_str() } else { "" })
    }
}

/// Votes alone do not determine which faults a cluster survives, so this returns a sentence only
/// if there is no vote to spare.
fn describe_spare_votes(votes: &Votes) -> Option<Text> {
    let present = votes.present.len();
    let needed = votes.needed();
    let share = format!("{present} of {}", votes.total);
    match present.cmp(&needed) {
        std::cmp::Ordering::Less => Some(text!(
            "*Too few votes are present:* {}, and {} {} needed.",
            share,
            needed.to_string(),
            plural(needed, "is", "are")
        )),
        std::cmp::Ordering::Equal if needed > 0 => Some(text!("*No votes to spare.*")),
        std::cmp::Ordering::Equal | std::cmp::Ordering::Greater => None,
    }
}
