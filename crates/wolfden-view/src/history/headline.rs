//! The headline: the current state of the cluster, and what it means.

use std::collections::BTreeSet;

use wolfden_api::Guid;

use super::fold::HistoryState;
use super::nodes::{Evidence, NodeTrack, Votes};
use super::output::{
    Headline, HeadlineSeverity, NodeStatus, QuorumStatus, RoleStatus, Text, WitnessStatus,
};
use super::record::Process;
use super::roles::RoleTrack;
use super::sentences::{describe_length, describe_missing_votes};
use super::text::{CutStatus, format_duration, list, node, nodes, plural, role, roles, text};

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

/// Something that is not as it should be, as a sentence, and whether it is an alarm.
type Problem = (Text, bool);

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
            votes => {
                let problems = node_problems
                    .into_iter()
                    .chain(role_problems)
                    .map(|(sentence, _)| sentence)
                    .collect();
                self.headline_without_quorum(votes, problems)
            }
        }
    }

    /// A node that does not answer now may have stopped a moment ago, before any other node
    /// noticed.
    pub(super) fn headline_about_missing_answers(&self) -> Option<HeadlineContent> {
        let is_presumed = |node: &NodeTrack| {
            node.is_not_answering() && node.evidence == Evidence::ReplicatedState
        };
        let presumed = self.node_names(is_presumed);
        if presumed.is_empty() {
            return None;
        }
        let last = self.headlines.last()?;

        let sentence =
            text!("{} {} not responding.", nodes(&presumed), plural(presumed.len(), "is", "are"));
        let source = text!("Roles are shown in their last known state.");
        Some(match last.severity {
            _ if self.nodes.values().all(|node| node.current_report().is_none()) => {
                HeadlineContent::new(
                    HeadlineSeverity::Unknown,
                    vec![text!("No node is responding.")],
                    vec![source],
                )
            }
            HeadlineSeverity::Healthy => {
                HeadlineContent::new(HeadlineSeverity::Warning, vec![sentence], vec![source])
            }
            HeadlineSeverity::Warning
            | HeadlineSeverity::Alarm
            | HeadlineSeverity::QuorumLost
            | HeadlineSeverity::Unknown => HeadlineContent {
                text: join(vec![last.text.clone(), sentence, source]),
                ..last.clone()
            },
        })
    }

    fn headline_with_quorum(
        &self,
        votes: &Votes,
        of_nodes: Vec<Problem>,
        of_roles: Vec<Problem>,
    ) -> HeadlineContent {
        let mut general = self.quorum_problems(votes);
        general.extend(of_nodes);
        general.extend(self.link_problems());
        let severity = match general.iter().chain(&of_roles).map(|(_, is_alarm)| *is_alarm).max() {
            None => HeadlineSeverity::Healthy,
            Some(false) => HeadlineSeverity::Warning,
            Some(true) => HeadlineSeverity::Alarm,
        };

        // The title has the worst about the cluster and the worst about its roles.
        general.sort_by_key(|(_, is_alarm)| !is_alarm);
        let recovery = match general.first() {
            Some((first, _)) if of_roles.is_empty() => self.recovery(first),
            _ => None,
        };
        let mut general = general.into_iter().map(|(sentence, _)| sentence);
        let mut of_roles = of_roles.into_iter().map(|(sentence, _)| sentence);

        let lacks_votes = votes.present.len() < votes.needed();
        let (recovered, length) = recovery.unzip();
        let all_run =
            (self.serving_count() > 0 && !lacks_votes).then(|| text!("No roles are down."));
        let title = match (general.next(), of_roles.next()) {
            (None, None) => vec![text!("Healthy")],
            (Some(first), None) => [first].into_iter().chain(recovered.or(all_run)).collect(),
            (first, second) => first.into_iter().chain(second).collect(),
        };

        let mut sentences: Vec<Text> =
            length.clone().into_iter().chain(general).chain(of_roles).collect();
        sentences
            .extend(self.describe_paused_owners().or_else(|| self.describe_roles_without_host()));
        sentences.extend(self.describe_unknown_nodes());
        sentences.push(self.describe_counts());
        sentences.extend(describe_spare_votes(votes));
        if length.is_none() && self.counts.with_outage.is_empty() {
            sentences.extend(self.describe_last_interruption());
        }

        HeadlineContent::new(severity, title, sentences)
    }

    fn headline_without_quorum(
        &self,
        votes: Option<&Votes>,
        mut problems: Vec<Text>,
    ) -> HeadlineContent {
        let may_run = self.serving_count()
            + self.count(RoleStatus::Unknown)
            + self.count(RoleStatus::Starting)
            > 0;
        let cuts = self.link_problems().into_iter().map(|(sentence, _)| sentence);
        let missing_votes = votes.map(describe_missing_votes).unwrap_or_default();

        match votes.map(|votes| votes.status) {
            Some(QuorumStatus::Lost) => {
                let is_forming = self.incidents.of_quorum.is_none()
                    && self.nodes.values().all(|node| node.incident.is_none());
                let is_stopped =
                    self.nodes.values().all(|node| node.process == Some(Process::Stopped));
                let mut title = vec![text!(match (is_forming, is_stopped) {
                    (true, _) => "There is no quorum.",
                    (false, true) => "The cluster is stopped.",
                    (false, false) => "Quorum is lost.",
                })];
                if !may_run {
                    title.push(text!("No roles are running."));
                    problems.truncate(self.node_problems().len());
                }

                let sentences = [missing_votes]
                    .into_iter()
                    .chain(problems)
                    .chain(cuts)
                    .chain(self.describe_unknown_nodes());
                HeadlineContent::new(HeadlineSeverity::QuorumLost, title, sentences.collect())
            }
            Some(
                QuorumStatus::Kept
                | QuorumStatus::Forced
                | QuorumStatus::InGrace
                | QuorumStatus::Unknown,
            )
            | None => {
                let silent = self.nodes_that_are(NodeStatus::Unknown);
                let title = text!("The state of the cluster is unknown.");
                let caveat = text!("*{} may have quorum,* or be down.", nodes(&silent));
                let sentences = [missing_votes, caveat].into_iter().chain(problems).collect();
                HeadlineContent::new(HeadlineSeverity::Unknown, vec![title], sentences)
            }
        }
    }

    /// Most losses of a node bring a short election, so the title stays with what has happened.
    fn headline_in_grace(&self, of_nodes: Vec<Problem>, of_roles: Vec<Problem>) -> HeadlineContent {
        let mut general =
            of_nodes.into_iter().chain(self.link_problems()).map(|(sentence, _)| sentence);
        let mut rest = of_roles.into_iter().map(|(sentence, _)| sentence).collect::<Vec<_>>();
        rest.insert(rest.len().min(1), text!("Quorum is in doubt."));
        let title = general.next().into_iter().chain([rest.remove(0)]).collect();

        let in_grace = self.nodes_that_are(NodeStatus::InGrace);
        let keep = plural(in_grace.len(), "keeps its", "keep their");
        let explanation = text!(
            "*{} {} roles running* for now, but nothing can start without a majority.",
            nodes(&in_grace),
            keep
        );

        let sentences = rest.into_iter().chain([explanation]).chain(general).collect();
        HeadlineContent::new(HeadlineSeverity::Alarm, title, sentences)
    }

    fn node_names(&self, is_selected: impl Fn(&NodeTrack) -> bool) -> Vec<&String> {
        self.nodes.iter().filter(|(_, node)| is_selected(node)).map(|(name, _)| name).collect()
    }

    fn nodes_that_are(&self, status: NodeStatus) -> Vec<&String> {
        self.node_names(|node| node.status() == Some(status))
    }

    fn node_problems(&self) -> Vec<Problem> {
        // What is said of the whole cluster need not be said of its nodes.
        let implied = match self.votes.last().map(|votes| votes.status) {
            Some(QuorumStatus::InGrace) => Some(NodeStatus::InGrace),
            Some(QuorumStatus::Lost) => Some(NodeStatus::NoQuorum),
            Some(QuorumStatus::Kept | QuorumStatus::Forced | QuorumStatus::Unknown) | None => None,
        };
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
                problems.push((sentence, is_alarm));
            }
        }

        let undrained = self.node_names(|node| {
            node.is_up() && node.member.as_ref().is_some_and(|m| m.has_drain_failed)
        });
        if !undrained.is_empty() {
            problems.insert(0, (text!("{} could not be drained.", nodes(&undrained)), false));
        }

        let leaving = self.node_names(|node| node.is_up() && node.is_unhealthy());
        if !leaving.is_empty() {
            problems.push((
                text!(
                    "{} {} leaving the cluster.",
                    nodes(&leaving),
                    plural(leaving.len(), "is", "are")
                ),
                false,
            ));
        }

        problems
    }

    fn quorum_problems(&self, votes: &Votes) -> Vec<Problem> {
        let lineages: BTreeSet<_> =
            self.nodes.values().filter_map(NodeTrack::quorate_lineage).collect();
        let mut problems = Vec::new();
        if lineages.len() > 1 {
            problems.push((text!("Quorum was forced, and another side has quorum too."), true));
        } else if votes.status == QuorumStatus::Forced {
            let forced = self
                .node_names(|node| node.current_report().is_some_and(|report| report.is_forced));
            let sentence = if forced.is_empty() {
                text!("Quorum is forced.")
            } else {
                text!("Quorum is forced on {}.", nodes(&forced))
            };
            problems.push((sentence, true));
        }
        problems
    }

    /// What is cut or, without a lab, what the nodes notice of that.
    fn link_problems(&self) -> Vec<Problem> {
        let mut sentences = Vec::new();
        let is_up = |name: &&String| self.nodes.get(*name).is_some_and(NodeTrack::is_up);
        let up = self.nodes.iter().filter(|(_, node)| node.is_up() && node.process.is_none());
        let mut unheard = up.filter_map(|(name, node)| {
            Some((name, node.current_report()?.unheard.iter().find(is_up)?))
        });
        let networks =
            self.membership().map_or(&[][..], |membership| &membership.impaired_networks);

        if let Some(cuts) = self.cuts.last().filter(|cuts| !cuts.is_empty()) {
            sentences.push(text!("{}.", cuts.describe(CutStatus::InForce)));
        } else if let Some((deaf, other)) = unheard.next() {
            sentences.push(text!(
                "{} is not receiving heartbeats from {}.",
                node(deaf),
                node(other)
            ));
        } else if !networks.is_empty() {
            let names = list(networks.iter().map(|name| Text::from(name.as_str())).collect());
            sentences.push(text!("Not all nodes are connected on {}.", names));
        }

        if self.witness.last().is_some_and(|(status, _)| *status == WitnessStatus::Free) {
            sentences.push(text!("No node holds the witness."));
        }

        sentences.into_iter().map(|sentence| (sentence, false)).collect()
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

    fn describe_roles_without_host(&self) -> Option<Text> {
        let ids = self
            .with_status(RoleStatus::Unavailable)
            .filter(|id| self.roles.get(*id).is_some_and(RoleTrack::has_no_host));
        self.about(ids, "*No node can host {}.*", "*No node can host {}.*")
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

    fn serving_count(&self) -> usize {
        self.count(RoleStatus::Online) + self.count(RoleStatus::Partial)
    }

    /// A sentence about some roles, if there are any.
    fn about<'a>(
        &self,
        ids: impl Iterator<Item = &'a Guid>,
        one: &'static str,
        many: &'static str,
    ) -> Option<Text> {
        let mut ids: Vec<&Guid> = ids.collect();
        if ids.len() > super::text::MAX_NAMES {
            return Some(text!(many, format!("{} roles", ids.len())));
        }

        ids.retain(|id| self.roles.contains_key(id));
        let mut tracks: Vec<&RoleTrack> = ids.into_iter().map(|id| &self.roles[id]).collect();
        tracks.sort_by_key(|track| &track.name);
        let last = tracks.first()?.spans.last()?;
        let places = nodes(last.node.iter().chain(&last.also_on));
        Some(text!(
            plural(tracks.len(), one, many),
            roles(tracks.iter().map(|track| &track.name)),
            places
        ))
    }

    /// The roles that serve on a node whose service is dead or frozen, as they can until their
    /// lease ends.
    fn orphaned_roles(&self) -> impl Iterator<Item = &Guid> {
        let lost = self.node_names(|node| {
            matches!(node.status(), Some(NodeStatus::Down | NodeStatus::Frozen))
        });
        let candidates = (!lost.is_empty()).then_some(&self.roles).into_iter().flatten();
        let is_orphaned = move |(_, track): &(&Guid, &RoleTrack)| {
            track.status().is_some_and(RoleStatus::is_serving)
                && track.node().is_some_and(|node| lost.contains(&node))
        };
        candidates.filter(is_orphaned).map(|(id, _)| id)
    }

    fn role_problems(&self) -> Vec<Problem> {
        let has_outage = |id: &&Guid| self.counts.with_outage.contains(id);
        let away = || self.with_status(RoleStatus::Unavailable);
        let starting = || self.with_status(RoleStatus::Starting);
        let stopping = || self.with_status(RoleStatus::Stopping);
        let unavailable = || away().chain(starting()).chain(stopping()).filter(has_outage);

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
            self.about(
                self.counts.running_twice.iter(),
                "{} is running on both {}.",
                "{} are running twice.",
            ),
            self.about(self.with_status(RoleStatus::Failed), "{} has failed.", "{} have failed."),
            unavailable().any(is_one_of_several).then(|| text!("Not all roles are online.")),
            self.about(unavailable(), "{} is unavailable.", "{} are unavailable."),
            self.about(starting().filter(has_outage), "{} is starting on {}.", "{} are starting."),
            self.about(stopping().filter(has_outage), "{} is stopping on {}.", "{} are stopping."),
            self.about(
                self.with_status(RoleStatus::Unreachable),
                "{} is unreachable on {}.",
                "{} are unreachable.",
            ),
            self.about(
                self.with_status(RoleStatus::Unknown),
                "The state of {} is unknown.",
                "The state of {} is unknown.",
            ),
        ];

        let warnings = [
            self.about(
                self.orphaned_roles(),
                "{} is still running on {}.",
                "{} are still running without a Cluster service.",
            ),
            self.about(
                self.counts.with_failed_resource.iter(),
                "A resource of {} has failed.",
                "Resources of {} have failed.",
            ),
            self.about(
                stopping().filter(|id| !has_outage(id)),
                "{} is stopping on {}.",
                "{} are stopping.",
            ),
            self.about(
                starting().filter(|id| !has_outage(id)),
                "{} is starting on {}.",
                "{} are starting.",
            ),
            self.about(
                away().filter(|id| !has_outage(id)),
                "{} is waiting to start.",
                "{} are waiting to start.",
            ),
            self.about(
                self.with_status(RoleStatus::Partial),
                "{} is partly online.",
                "{} are partly online.",
            ),
        ];

        let alarms = alarms.into_iter().flatten().map(|sentence| (sentence, true));
        alarms.chain(warnings.into_iter().flatten().map(|sentence| (sentence, false))).collect()
    }

    /// If the last outage was caused by a node that is still unhealthy, returns two sentences: that
    /// its roles are back, and how long the outage was. The first follows `problem` in the title,
    /// so the result is `None` if `problem` is about another fault.
    fn recovery(&self, problem: &Text) -> Option<(Text, Text)> {
        let (last_name, last) =
            self.counts.last_outage.as_ref().filter(|(_, outage)| outage.to_node.is_some())?;
        let is_cause = |node: &NodeTrack| node.incident == Some(last.incident);
        let is_cause_in_cluster = self
            .nodes
            .values()
            .any(|node| is_cause(node) && node.status() != Some(NodeStatus::Evicted));
        if !is_cause_in_cluster {
            return None;
        }

        let named = || {
            problem
                .0
                .iter()
                .filter(|part| part.names.is_some())
                .filter_map(|part| self.nodes.get(&part.text))
        };
        if named().any(NodeTrack::is_unhealthy) && !named().any(is_cause) {
            return None;
        }

        let ended = &self.incidents.get(last.incident)?.ended;
        let longest = ended.values().max_by_key(|outage| outage.length(0))?;
        let is_still_there = |track: &RoleTrack| {
            track.status().is_some_and(RoleStatus::is_serving)
                && (ended.len() > 1 || track.node() == last.to_node.as_ref())
        };
        let back = self
            .roles
            .values()
            .filter(|track| ended.contains_key(&track.name) && is_still_there(track));
        if back.count() != ended.len() {
            return None;
        }

        Some(match (ended.len(), &last.to_node) {
            (1, Some(to)) => (
                text!("{} is back on {}.", role(last_name), node(to)),
                text!("It was unavailable for *{}*.", describe_length(longest)),
            ),
            _ => (
                text!("{} are back.", roles(ended.keys())),
                text!("The longest outage was *{}*.", describe_length(longest)),
            ),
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
        let online = self.serving_count();
        let offline = self.count(RoleStatus::Offline);
        let others = [
            RoleStatus::Stopping,
            RoleStatus::Unreachable,
            RoleStatus::Starting,
            RoleStatus::Unavailable,
            RoleStatus::Failed,
            RoleStatus::Unknown,
        ];
        let total =
            online + offline + others.into_iter().map(|status| self.count(status)).sum::<usize>();

        let extent = if self.count(RoleStatus::Partial) > 0 { ", at least in part" } else { "" };
        let counts = match total {
            0 => return text!("No role has a resource yet."),
            1 if online == 1 => return text!("The only role is online{}.", extent),
            1 if offline == 1 => return text!("The only role is stopped."),
            1 => return Text::default(),
            2 if online == 2 => return text!("Both roles are online{}.", extent),
            _ if online == total => format!("All {total} roles are online{extent}"),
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
