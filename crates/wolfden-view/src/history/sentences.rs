//! Puts incidents into words.
//!
//! A `Draft` is an incident that has no text yet. Each of its steps is one kind of event, with an
//! item for each node, role or resource involved. A cause is a fault or a request, and a
//! consequence is the cluster's reaction to it. In `text!` templates, asterisks mark emphasis.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_engine::wording::join_list;

use super::WITNESS;
use super::incidents::{Draft, Item, SAME_INCIDENT_MS, Step, StepKind};
use super::nodes::Votes;
use super::output::{
    Incident, IncidentCause, IncidentPhase, IncidentStep, NamedKind, Outage, QuorumStatus, Text,
};
use super::record::{Cuts, Delay};
use super::text::{
    CutStatus, MAX_NAMES, SystemNames, format_duration, list, names_or_count, node, nodes, plural,
    roles, text,
};

/// A step shows at most this many deciding reasons.
const MAX_REASONS: usize = 6;

impl Draft {
    /// Builds the incident that clients display; `None` if the draft has no steps. `is_open` means
    /// that the incident has not ended yet.
    pub(super) fn describe(
        &self,
        is_open: bool,
        now: u64,
        system: &SystemNames,
    ) -> Option<Incident> {
        let steps = self.shown_steps();
        let first = steps.first()?;

        // The title has the causes up to the first consequence, one clause for each kind.
        let mut leading = vec![first.clone()];
        let is_leading = |step: &&Step| {
            step.kind.is_action()
                && step.kind.phase() == first.kind.phase()
                && step.kind != StepKind::Discarded
        };
        // `Missed` is inserted afterwards, and must not change the title.
        let later_steps = steps[1..].iter().filter(|step| step.kind != StepKind::Missed);
        for step in later_steps.take_while(is_leading) {
            match leading.iter_mut().find(|merged| merged.kind == step.kind) {
                Some(merged) => {
                    let is_new = |item: &&Item| {
                        item.cuts.is_some()
                            || merged.items.iter().all(|other| other.name != item.name)
                    };
                    merged
                        .items
                        .extend(step.items.iter().filter(is_new).cloned().collect::<Vec<_>>());
                }
                None => leading.push(step.clone()),
            }
        }

        if let [stop] = leading.as_mut_slice()
            && self.is_part_of_eviction(stop)
        {
            stop.kind = StepKind::Evicted;
        }
        if first.kind.phase() == IncidentPhase::Repair
            && leading.iter().all(|step| step.kind != StepKind::Resumed)
        {
            leading.extend(self.resume_with_failback().cloned());
        }

        let moves = self.moves();
        let is_move = first.kind == StepKind::MoveAsked && !moves.is_empty();
        let is_restarted = |role: &Item| {
            self.items(StepKind::BroughtOnline)
                .any(|item| item.name == role.name && item.is_restart)
        };
        let is_restart =
            first.kind == StepKind::OfflineAsked && leading[0].items.iter().all(is_restarted);

        let title = if is_move {
            describe_moves(&moves, system)
        } else if is_restart {
            text!(
                "{} {} restarted manually",
                leading[0].subject(system),
                leading[0].word("was", "were")
            )
        } else if let [start, resume] = leading.as_slice()
            && (start.kind, resume.kind) == (StepKind::Started, StepKind::Resumed)
            && start.subject(system) == resume.subject(system)
        {
            text!("{} and resumed", start.title(system))
        } else {
            let is_separate = |step: &&Step| !leading.iter().any(|other| step.is_part_of(other));
            list(leading.iter().filter(is_separate).map(|step| step.title(system)).collect())
        };

        let outage_lengths = self
            .ended
            .values()
            .map(|outage| outage.length(now))
            .chain(self.unavailable.values().map(|from| now - from));
        let causes = self.steps.iter().filter(|step| step.kind.phase() == IncidentPhase::Cause);
        let taken_offline = self.items(StepKind::OfflineAsked).map(|item| &item.name);
        let affected: BTreeSet<&String> =
            self.unavailable.keys().chain(self.ended.keys()).chain(taken_offline).collect();

        Some(Incident {
            number: self.number,
            from: first.at,
            to: (!is_open).then_some(self.last_at),
            kind: first.kind.incident_kind(),
            title: title.capitalized().to_string(),
            summary: self.summary(&leading, if is_move { &[] } else { &moves }, system),
            nodes: leading
                .iter()
                .flat_map(Step::nodes)
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect(),
            roles: affected.into_iter().cloned().collect(),
            longest_outage_ms: outage_lengths.max(),
            is_quorum_lost: self.is_quorum_lost,
            causes: causes.map(Step::cause).collect(),
            steps: self.describe_steps(&steps, first.at, system),
        })
    }

    /// The steps, without the causes that are only a part of another one: the deaths of a site's
    /// nodes, and the stop that forcing quorum requires.
    fn shown_steps(&self) -> Vec<Step> {
        let mut shown: Vec<Step> = Vec::new();
        for step in &self.steps {
            // The first step stays, because it dates the incident.
            let may_replace = shown.len() > 1;
            match shown.last_mut() {
                Some(last) if step.kind == StepKind::Killed && step.is_part_of(last) => {
                    last.items.extend_from_slice(&step.items);
                }
                Some(last)
                    if may_replace && last.kind == StepKind::Stopped && last.is_part_of(step) =>
                {
                    last.clone_from(step);
                }
                _ => shown.push(step.clone()),
            }
        }
        shown
    }

    /// Whether a step is the stop with which the eviction of a running node begins.
    fn is_part_of_eviction(&self, stop: &Step) -> bool {
        let is_prompt_eviction = |pair: &[Step]| {
            pair[1].kind == StepKind::Evicted
                && pair[1].at <= pair[0].at + SAME_INCIDENT_MS
                && pair[1].names().eq(stop.names())
        };
        stop.kind == StepKind::Stopped && self.steps.windows(2).any(is_prompt_eviction)
    }

    /// The step in which a node was resumed, if that made roles fail back.
    fn resume_with_failback(&self) -> Option<&Step> {
        let failback = self.steps.iter().position(|step| step.kind == StepKind::FailingBack)?;
        self.steps[..failback].last().filter(|step| step.kind == StepKind::Resumed)
    }

    fn describe_steps(
        &self,
        shown: &[Step],
        began_at: u64,
        system: &SystemNames,
    ) -> Vec<IncidentStep> {
        let mut steps: Vec<IncidentStep> =
            shown.iter().map(|step| step.describe(began_at, system)).collect();
        // Other steps may lie between the first and the last return of roles that share a step.
        steps.sort_by_key(|step| step.at);

        if let Some(last) = steps.last_mut()
            && self.stalled_ms > 0
        {
            let length = format_duration(self.stalled_ms);
            last.text.add(text!(
                "The incident includes {} in which the lab's computer was stalled.",
                length
            ));
        }
        steps
    }

    /// The objects of all steps of one kind.
    pub(super) fn items(&self, kind: StepKind) -> impl Iterator<Item = &Item> {
        self.steps.iter().filter(move |step| step.kind == kind).flat_map(|step| &step.items)
    }

    /// The last assignment of each role that was given to another node. Leaves out roles that ended
    /// up on the node where their outage began, and roles that no node can host.
    fn moves(&self) -> Vec<&Item> {
        let last: BTreeMap<&String, &Item> =
            self.items(StepKind::Assigned).map(|item| (&item.name, item)).collect();
        let is_back_home = |item: &&Item| {
            self.ended.get(&item.name).is_some_and(|outage| outage.from_node == item.node)
        };
        last.into_values().filter(|item| !is_back_home(item) && !item.has_no_host).collect()
    }

    /// Describes the consequences of the `leading` steps, which are the steps in the title.
    fn summary(&self, leading: &[Step], moves: &[&Item], system: &SystemNames) -> String {
        let has = |kind| self.steps.iter().skip(1).any(|step| step.kind == kind);

        let moved: BTreeSet<&String> = self.moves().into_iter().map(|item| &item.name).collect();
        // A role that was only frozen or unreachable returns without being started.
        let starts = self.items(StepKind::StartedAgain).chain(self.items(StepKind::Assigned));
        let started: BTreeSet<&String> = starts.map(|item| &item.name).collect();
        let is_restarted = |(name, outage): &(&String, &Outage)| {
            outage.to_node.as_ref() == Some(&outage.from_node)
                && started.contains(name)
                && !moved.contains(name)
                && !self.unavailable.contains_key(*name)
        };
        // A restart by the cluster is reported as such. An imported log has no dependencies, so a
        // disk that stayed online there would pass for a part of the service.
        let is_partial = |name: &&String| {
            let was_left_failed = self.items(StepKind::LeftFailed).any(|item| item.name == **name);
            let mut returns =
                self.items(StepKind::Back).filter(|item| item.name == **name).peekable();
            was_left_failed && returns.peek().is_some() && returns.all(|item| item.is_partial)
        };
        let (partly_down, restarted): (Vec<&String>, Vec<&String>) =
            self.ended.iter().filter(is_restarted).map(|(name, _)| name).partition(is_partial);
        let was_elsewhere = |name: &&String| {
            let home = &self.ended[*name].from_node;
            self.items(StepKind::Assigned)
                .any(|item| item.name == **name && item.node != *home && !item.has_no_host)
        };
        let (returned, restarted): (Vec<&String>, Vec<&String>) =
            restarted.into_iter().partition(was_elsewhere);

        let is_waiting =
            |item: &&&Item| item.is_paused && self.unavailable.contains_key(&item.name);
        let waiting: Vec<&String> =
            moves.iter().filter(is_waiting).map(|item| &item.name).collect();
        let has_no_host =
            |item: &&Item| item.has_no_host && self.unavailable.contains_key(&item.name);
        let hostless: BTreeSet<&String> =
            self.items(StepKind::Assigned).filter(has_no_host).map(|item| &item.name).collect();
        let failed: BTreeSet<&String> =
            self.items(StepKind::LeftFailed).map(|item| &item.name).collect();

        let is_detected =
            self.steps.iter().any(|step| step.kind.phase() == IncidentPhase::Detection);
        let thawed_in_time: BTreeSet<&String> = self
            .items(StepKind::Thawed)
            .filter(|item| item.is_in_time)
            .map(|item| &item.name)
            .collect();

        let clause_of = |kind| {
            self.steps.iter().skip(1).find(|step| step.kind == kind).map(|step| step.clause(system))
        };
        let clauses = [
            (!is_detected && !thawed_in_time.is_empty()).then(|| {
                text!("{} answered again before the heartbeat timeout", nodes(&thawed_in_time))
            }),
            clause_of(StepKind::DrainFailed),
            clause_of(StepKind::Quarantined),
            clause_of(StepKind::Evicted).filter(|_| leading[0].kind != StepKind::Evicted),
            self.is_quorum_lost.then(|| text!("quorum was lost")),
            (has(StepKind::Forced) && leading.iter().all(|step| step.kind != StepKind::Forced))
                .then(|| text!("quorum was forced")),
            self.steps
                .iter()
                .find(|step| step.kind == StepKind::RanTwice)
                .map(|step| text!("{} ran twice", step.subject(system))),
            (!moves.is_empty()).then(|| describe_moves(moves, system)),
            (!failed.is_empty()).then(|| {
                text!(
                    "{} {} left failed",
                    roles(&failed, system),
                    plural(failed.len(), "was", "were")
                )
            }),
            (!hostless.is_empty())
                .then(|| text!("no node could host {}", roles(&hostless, system))),
            (!waiting.is_empty())
                .then(|| text!("{} cannot start on a paused node", roles(&waiting, system))),
            (!partly_down.is_empty())
                .then(|| text!("only part of {} was down", roles(&partly_down, system))),
            (!returned.is_empty())
                .then(|| text!("{} moved away and back", roles(&returned, system))),
            (!restarted.is_empty()).then(|| {
                text!(
                    "{} {} restarted",
                    roles(&restarted, system),
                    plural(restarted.len(), "was", "were")
                )
            }),
        ];

        clauses
            .into_iter()
            .flatten()
            .map(|clause| clause.to_string())
            .collect::<Vec<_>>()
            .join("; ")
    }
}

/// `Web moved to n1 and Hello to n2`.
fn describe_moves(moves: &[&Item], system: &SystemNames) -> Text {
    let mut targets: Vec<(&String, Vec<&String>)> = Vec::new();
    for item in moves {
        match targets.iter_mut().find(|(target, _)| **target == item.node) {
            Some((_, names)) => names.push(&item.name),
            None => targets.push((&item.node, vec![&item.name])),
        }
    }

    let system_count = moves.iter().filter(|item| system.contains(&item.name)).count();
    let is_counted = system_count > MAX_NAMES || moves.len() - system_count > MAX_NAMES;
    if targets.len() > 1 && is_counted {
        return text!(
            "{} moved to {}",
            roles(moves.iter().map(|item| &item.name), system),
            nodes(targets.iter().map(|(target, _)| target).collect::<BTreeSet<_>>())
        );
    }

    // Simultaneous moves are recorded in the order of the groups' ids, which are random.
    targets.sort_by_key(|(_, names)| names.iter().copied().min());
    let clause = |(index, (target, names)): (usize, &(&String, Vec<&String>))| match index {
        0 => text!("{} moved to {}", roles(names, system), node(target)),
        _ => text!("{} to {}", roles(names, system), node(target)),
    };
    list(targets.iter().enumerate().map(clause).collect())
}

/// The length of an outage that has ended, such as `1.6 s` or `at most 1.6 s`.
pub(super) fn describe_length(outage: &Outage) -> String {
    format!(
        "{}{}",
        if outage.is_exact { "" } else { "at most " },
        format_duration(outage.length(0))
    )
}

/// Why one side of a partition has no quorum, as a sentence.
pub(super) fn describe_missing_votes(votes: &Votes) -> Text {
    let present = votes.present.len();
    let needed = votes.needed();
    let voters: Vec<&String> = votes.present.iter().filter(|voter| *voter != WITNESS).collect();
    let share = format!("{present} of {} {}", votes.total, plural(votes.total, "vote", "votes"));
    let needed_votes = format!("{needed} {} needed", plural(needed, "is", "are"));

    match voters.len() {
        _ if votes.total == 0 => Text::default(),
        _ if present >= needed => {
            text!("Enough votes are present, but the nodes have not agreed on a membership.")
        }
        0 if votes.status == QuorumStatus::Unknown => {
            text!("The number of votes present is unknown.")
        }
        0 => {
            // "0 of 1 vote" takes the singular.
            let verb = if votes.total == 1 { "is" } else { plural(present, "is", "are") };
            text!("*{}* {} present; {}.", share, verb, needed_votes)
        }
        count => text!(
            "{} {} *{}*{}; {}.",
            nodes(&voters),
            plural(count, "has", "have"),
            share,
            if votes.has_witness() { ", including the witness's" } else { "" },
            needed_votes
        ),
    }
}

impl Step {
    fn names(&self) -> impl Iterator<Item = &String> {
        self.items.iter().map(|item| &item.name).filter(|name| !name.is_empty())
    }

    fn cuts(&self) -> Cuts {
        let mut all = Cuts::default();
        for cuts in self.items.iter().filter_map(|item| item.cuts.clone()) {
            all.extend(*cuts);
        }
        all
    }

    /// Whether the action `whole` implies this one.
    fn is_part_of(&self, whole: &Step) -> bool {
        if self.at.abs_diff(whole.at) > SAME_INCIDENT_MS {
            return false;
        }
        match (self.kind, whole.kind) {
            (StepKind::Killed, StepKind::Cut) | (StepKind::Started, StepKind::Restored) => {
                let sites = whole.cuts().sites;
                let is_there =
                    |item: &Item| item.site.as_ref().is_some_and(|site| sites.contains(site));
                whole.at <= self.at && self.items.iter().all(is_there)
            }
            (StepKind::Stopped, StepKind::Forced) => {
                self.roles().is_empty() && self.names().eq(whole.names())
            }
            _unrelated => false,
        }
    }

    /// The kind of object that the step's items name.
    fn subject_kind(&self) -> NamedKind {
        use StepKind::{
            Assigned, Back, FailingBack, Interrupted, LeftFailed, MoveAsked, StartedAgain,
            TakenOffline,
        };
        match self.kind {
            StepKind::Failed => NamedKind::Resource,
            StepKind::RanTwice
            | StepKind::StoppedByPolicy
            | StepKind::OfflineAsked
            | StepKind::BroughtOnline => NamedKind::Role,
            MoveAsked | FailingBack | Interrupted | Assigned | StartedAgain | LeftFailed | Back
            | TakenOffline => NamedKind::Role,
            _about_nodes => NamedKind::Node,
        }
    }

    fn subject(&self, system: &SystemNames) -> Text {
        match self.subject_kind() {
            NamedKind::Node => nodes(self.names()),
            NamedKind::Role => roles(self.names(), system),
            NamedKind::Resource => names_or_count(NamedKind::Resource, "resources", self.names()),
        }
    }

    /// The nodes that the step is about, or the nodes that host its roles or resources.
    fn nodes(&self) -> Vec<String> {
        let cuts = self.cuts();
        let mut names: BTreeSet<&String> = cuts.nodes();
        match self.subject_kind() {
            NamedKind::Node => names.extend(self.names()),
            NamedKind::Role | NamedKind::Resource => {
                names.extend(self.items.iter().map(|item| &item.node))
            }
        }
        names.into_iter().cloned().collect()
    }

    fn cause(&self) -> IncidentCause {
        let cuts = self.cuts();
        let names = self.names().cloned().collect();
        let (roles, resources) = match self.subject_kind() {
            NamedKind::Node => (Vec::new(), Vec::new()),
            NamedKind::Role => (names, Vec::new()),
            NamedKind::Resource => (self.roles().into_iter().cloned().collect(), names),
        };
        let mut other_cuts = cuts;
        let storage = std::mem::take(&mut other_cuts.faults.storage);
        let is_storage = !storage.is_empty() && other_cuts.is_empty();

        IncidentCause {
            at: self.at,
            kind: self.kind.incident_kind(),
            nodes: self.nodes(),
            roles,
            resources,
            is_storage,
        }
    }

    fn roles(&self) -> BTreeSet<&String> {
        self.items.iter().flat_map(|item| &item.roles).collect()
    }

    /// The singular or the plural of a word, according to the number of items.
    fn word(&self, one: &'static str, many: &'static str) -> &'static str {
        plural(self.items.len(), one, many)
    }

    /// The step's clause in an incident's title. If roles stopped because an administrator took
    /// their providers offline, the title names that request.
    fn title(&self, system: &SystemNames) -> Text {
        if self.items.iter().any(|item| item.offline_providers.is_empty()) {
            return self.clause(system);
        }

        let names: Vec<&String> =
            self.items.iter().flat_map(|item| &item.offline_providers).collect();
        let providers = names_or_count(NamedKind::Resource, "resources", &names);
        text!("{} {} taken offline", providers, plural(names.len(), "was", "were"))
    }

    /// The gist, without a full stop.
    fn clause(&self, system: &SystemNames) -> Text {
        let subject = self.subject(system);
        let was = self.word("was", "were");
        match self.kind {
            StepKind::Killed => text!("{} {} killed", subject, was),
            StepKind::Crashed => text!("the Cluster service on {} crashed", subject),
            StepKind::Restarted => text!("the Cluster service on {} restarted", subject),
            StepKind::Frozen => text!("{} {} frozen", subject, was),
            StepKind::Stopped => text!("{} {} stopped", subject, was),
            StepKind::ShutDown => text!("the Cluster service on {} shut itself down", subject),
            StepKind::Silent => text!("{} stopped responding", subject),
            StepKind::LostContact if subject.0.is_empty() => text!("the nodes lost contact"),
            StepKind::LostContact => text!("{} lost contact", subject),
            StepKind::Cut => self.cuts().describe(CutStatus::Made),
            StepKind::Failed => text!("{} failed", subject),
            StepKind::Paused => text!("{} {} paused", subject, was),
            StepKind::MoveAsked => text!("{} began to move", subject),
            StepKind::FailingBack => text!("{} began to fail back", subject),
            StepKind::OfflineAsked => text!("{} {} taken offline", subject, was),
            StepKind::BroughtOnline => text!("{} {} brought online", subject, was),
            StepKind::DrainFailed => text!("{} could not be drained", subject),
            StepKind::Evicted => text!("{} {} evicted", subject, was),
            StepKind::Quarantined => text!("{} {} quarantined", subject, was),
            StepKind::LeftQuarantine => text!("{} left quarantine", subject),
            StepKind::StoppedByPolicy => text!("the cluster stopped {}", subject),
            StepKind::Interrupted => text!("{} stopped", subject),
            StepKind::Forced => text!("quorum was forced on {}", subject),
            StepKind::Missed => {
                text!("{} had received no heartbeat from {}", node(&self.items[0].node), subject)
            }
            StepKind::Isolated => text!("{} lost quorum", subject),
            StepKind::Removed => text!("removed {}", subject),
            StepKind::LeftOut => text!("continued without {}", subject),
            StepKind::QuorumLost => text!("quorum was lost"),
            StepKind::WitnessWon => text!("{} won the witness", subject),
            StepKind::ChallengeLost => text!("{} challenged for the witness", subject),
            StepKind::Assigned => describe_moves(&self.items.iter().collect::<Vec<_>>(), system),
            StepKind::StartedAgain => text!("{} {} restarted", subject, was),
            StepKind::LeftFailed => text!("{} {} left failed", subject, was),
            StepKind::RanTwice => text!("{} began running twice", subject),
            StepKind::Started => text!("{} {} started", subject, was),
            StepKind::Thawed => text!("{} {} thawed", subject, was),
            StepKind::Discarded => {
                text!(
                    "{} discarded {} database to adopt the forced cluster's copy",
                    subject,
                    self.word("its", "their")
                )
            }
            StepKind::Resumed => text!("{} {} resumed", subject, was),
            StepKind::Restored => self.cuts().describe(CutStatus::Restored),
            StepKind::Joined => text!("{} rejoined the cluster", subject),
            StepKind::QuorumBack => text!("quorum was regained"),
            StepKind::Back => text!("{} {} online again", subject, was),
            StepKind::TakenOffline => text!("{} {} taken offline before recovering", subject, was),
        }
    }

    /// A few words that mark the step on a time axis, such as `n1 killed`.
    fn label(&self) -> String {
        let subject =
            if self.items.len() == 1 { format!("{} ", self.items[0].name) } else { String::new() };
        let about = |words: &str| format!("{subject}{words}").trim_start().to_owned();
        match self.kind {
            StepKind::Killed => about("killed"),
            StepKind::Crashed => about("crashed"),
            StepKind::Restarted | StepKind::StartedAgain => about("restarts"),
            StepKind::Frozen => about("frozen"),
            StepKind::Stopped | StepKind::StoppedByPolicy | StepKind::Interrupted => {
                about("stopped")
            }
            StepKind::ShutDown => about("shuts down"),
            StepKind::Silent => about("not responding"),
            StepKind::LostContact | StepKind::Isolated => about("lost contact"),
            StepKind::Cut => "cut".to_owned(),
            StepKind::Failed => about("failed"),
            StepKind::Paused => about("paused"),
            StepKind::MoveAsked => "move".to_owned(),
            StepKind::FailingBack => "failback".to_owned(),
            StepKind::Forced => "quorum forced".to_owned(),
            StepKind::Missed => "no heartbeat".to_owned(),
            StepKind::Removed => "removed".to_owned(),
            StepKind::LeftOut => "left out".to_owned(),
            StepKind::QuorumLost => "quorum lost".to_owned(),
            StepKind::WitnessWon => "witness won".to_owned(),
            StepKind::ChallengeLost => "witness defended".to_owned(),
            StepKind::Assigned => "new owner".to_owned(),
            StepKind::LeftFailed => "left failed".to_owned(),
            StepKind::RanTwice => "runs twice".to_owned(),
            StepKind::Started => about("started"),
            StepKind::Thawed => about("thawed"),
            StepKind::Discarded => about("starts over"),
            StepKind::Resumed => about("resumed"),
            StepKind::Restored => "restored".to_owned(),
            StepKind::Joined => about("joined"),
            StepKind::QuorumBack => "quorum regained".to_owned(),
            StepKind::Back => format!("{} is back", self.items[self.items.len() - 1].name),
            StepKind::OfflineAsked | StepKind::TakenOffline => about("offline"),
            StepKind::BroughtOnline => about("online"),
            StepKind::DrainFailed => "drain failed".to_owned(),
            StepKind::Evicted => about("evicted"),
            StepKind::Quarantined => about("quarantined"),
            StepKind::LeftQuarantine => "quarantine over".to_owned(),
        }
    }

    /// `began_at` is the start of the incident.
    fn describe(&self, began_at: u64, system: &SystemNames) -> IncidentStep {
        let mut text = Text::default();
        for sentence in self.by_place().iter().flat_map(|step| step.sentences(began_at, system)) {
            text.add(sentence);
        }

        let mut reasons: Vec<String> =
            self.items.iter().flat_map(|item| item.reasons.clone()).collect();
        reasons.dedup();
        reasons.truncate(MAX_REASONS);
        reasons.extend(self.explain_votes());
        if self.kind == StepKind::Isolated && !self.roles().is_empty() {
            let they = self.word("it", "they");
            let stopped = roles(self.roles(), system);
            let rule = "only the side with quorum may run roles";
            reasons.insert(0, format!("{they} stopped {stopped}, because {rule}"));
        }

        // "A and B were online again" is true only when the last of the roles has returned.
        let outage_ends = self.items.iter().filter_map(|item| item.outage.as_ref()?.to);
        let at = if self.kind == StepKind::Back {
            outage_ends.max().unwrap_or(self.at)
        } else {
            self.at
        };

        IncidentStep {
            at,
            phase: self.kind.phase(),
            label: self.label(),
            text,
            reasons,
            why: self.explain_decisions(system),
        }
    }

    /// Uses the first item, because dynamic quorum changes the votes after each node has left.
    fn explain_votes(&self) -> Option<String> {
        let votes = self.items[0].votes.as_ref()?;
        let total = format!("{} {}", votes.total, plural(votes.total, "vote", "votes"));
        match self.kind {
            StepKind::Removed => {
                let present = votes.present.len();
                let witness = if votes.has_witness() { ", including the witness's" } else { "" };
                Some(format!("the remaining nodes had quorum with {present} of {total}{witness}"))
            }
            StepKind::Stopped => {
                let voters = nodes(votes.voters.iter().filter(|voter| *voter != WITNESS));
                let has_witness = votes.voters.iter().any(|voter| voter == WITNESS);
                let witness = if has_witness { ", plus the witness" } else { "" };
                Some(format!(
                    "dynamic quorum then adjusted the total to {total}: {voters}{witness}"
                ))
            }
            _others => None,
        }
    }

    /// Why each role went to its node. Roles with the same reasons are explained together.
    fn explain_decisions(&self, system: &SystemNames) -> Vec<String> {
        if let [only] = self.items.as_slice() {
            return only.why.clone();
        }

        // Groups of equal priority are placed in this order, so the numbers of roles add up.
        let mut items: Vec<&Item> = self.items.iter().filter(|item| !item.why.is_empty()).collect();
        items.sort_by_key(|item| (!system.contains(&item.name), item.name.to_lowercase()));

        let mut lines = Vec::new();
        for alike in items.chunk_by(|a, b| a.why == b.why) {
            let names: Vec<String> = alike.iter().map(|item| item.name.clone()).collect();
            lines.push(format!("{}: {}", join_list(&names, "and"), alike[0].why.join("; ")));
        }

        let left_out = self.items.len().saturating_sub(super::incidents::MAX_EXPLAINED);
        if left_out > 0 && !lines.is_empty() {
            lines.push(format!("run `cluster events --reasons` to see {left_out} more"));
        }
        lines
    }

    /// The sentence about the longest delay that explains this step, or `unknown` if there is none.
    fn delay_or(&self, unknown: Text) -> Text {
        let delays = self.items.iter().filter_map(|item| item.delay.as_deref());
        let Some(longest) = delays.max_by_key(|delay| delay.length_ms) else { return unknown };
        let length = format_duration(longest.length_ms);
        match longest.delay {
            Delay::LateWakeUp => {
                text!("The Cluster service on {} was stalled for {}.", node(&longest.node), length)
            }
            Delay::SlowFlush => {
                text!("The disk of {} took {} to flush a write.", node(&longest.node), length)
            }
        }
    }

    /// Splits the step into one step per place, because two lists in a sentence would be read as
    /// pairs.
    fn by_place(&self) -> Vec<Step> {
        let is_whole = self.subject_kind() == NamedKind::Node
            || matches!(self.kind, StepKind::Assigned | StepKind::Back);
        if is_whole || self.items.len() > MAX_NAMES {
            return vec![self.clone()];
        }

        let mut places: BTreeMap<_, Vec<Item>> = BTreeMap::new();
        for item in &self.items {
            places.entry((&item.node, &item.roles, &item.detail)).or_default().push(item.clone());
        }
        places.into_values().map(|items| Step { at: self.at, kind: self.kind, items }).collect()
    }

    /// The step's full text: what happened, followed by details such as the roles that a node
    /// hosted. A reason is included only if all items have the same one.
    fn sentences(&self, began_at: u64, system: &SystemNames) -> Vec<Text> {
        let clause = self.clause(system);
        let first = &self.items[0];
        let they = self.word("It", "They");
        let places = || nodes(self.nodes());

        let has_same_detail = self.items.iter().all(|item| item.detail == first.detail);
        let reason = if has_same_detail {
            format!(": {}", first.detail.trim_end_matches('.'))
        } else {
            String::new()
        };
        let hosted = if self.roles().is_empty() {
            text!("{} hosted no roles.", they)
        } else {
            text!("{} hosted {}.", they, roles(self.roles(), system))
        };

        match self.kind {
            StepKind::Frozen
                if has_same_detail && !first.detail.is_empty() && !self.roles().is_empty() =>
            {
                let extent = text!(
                    "Only {} was suspended, so resources may run until its lease ends.",
                    first.detail.as_str()
                );
                vec![text!("*{}.*", clause), hosted, extent]
            }
            StepKind::Killed
            | StepKind::Crashed
            | StepKind::Restarted
            | StepKind::Frozen
            | StepKind::Stopped
            | StepKind::Paused => {
                vec![text!("*{}.*", clause), hosted]
            }
            StepKind::Silent => {
                vec![
                    text!("*{}.*", clause),
                    hosted,
                    self.delay_or(text!("{} may have crashed or been disconnected.", they)),
                ]
            }
            StepKind::LostContact => {
                vec![text!("*{}.*", clause), self.delay_or(text!("The cause was not recorded."))]
            }
            StepKind::Interrupted => {
                vec![
                    text!("*{}* on {}.", clause, places()),
                    self.delay_or(text!("The cause was not recorded.")),
                ]
            }
            StepKind::ShutDown => vec![text!("*{}*{}.", clause, reason)],
            StepKind::StoppedByPolicy => vec![text!("*{}* on {}{}.", clause, places(), reason)],
            StepKind::Failed => {
                vec![text!(
                    "*{}* in {}, on {}{}.",
                    clause,
                    roles(self.roles(), system),
                    places(),
                    reason
                )]
            }
            StepKind::MoveAsked | StepKind::FailingBack => {
                vec![text!("*{}* from {}.", clause, places())]
            }
            StepKind::Forced => {
                vec![
                    text!("*{}.*", clause),
                    text!("Its copy of the cluster database is now authoritative."),
                ]
            }
            StepKind::LeftOut => vec![text!("The forced cluster *{}*.", clause)],
            StepKind::Missed => vec![text!("*{}* for {}.", clause, first.detail.as_str())],
            StepKind::Removed if first.detail.is_empty() => {
                vec![text!("The remaining nodes *{}*.", clause)]
            }
            StepKind::Removed => {
                let detail = first.detail.as_str();
                let them = self.word("it", "them");
                vec![text!(
                    "The other nodes received no heartbeat from {} for {}, so they *removed {}*.",
                    self.subject(system),
                    detail,
                    them
                )]
            }
            StepKind::QuorumLost => {
                let mut sentences = vec![text!("*{}.*", clause)];
                sentences.extend(first.votes.as_ref().map(describe_missing_votes));
                sentences
            }
            StepKind::WitnessWon => vec![text!("*{}* by arbitration.", clause)],
            StepKind::ChallengeLost => {
                vec![text!("*{}* and lost to {}.", clause, node(&first.node))]
            }
            StepKind::Assigned => {
                let mut sentences = vec![self.describe_assignment(clause)];
                sentences.extend(self.describe_obstacles(system));
                sentences
            }
            StepKind::OfflineAsked => vec![text!("*{}* on {}.", clause, places())],
            StepKind::BroughtOnline => {
                let mut sentences = vec![text!("*{}* on {}.", clause, places())];
                if has_same_detail {
                    sentences.push(text!(
                        "{} had been offline for {}.",
                        they,
                        first.detail.as_str()
                    ));
                }
                sentences
            }
            StepKind::DrainFailed => {
                let mut sentences = vec![text!("*{}.*", clause)];
                if !self.roles().is_empty() {
                    sentences.push(text!("{} stayed there.", roles(self.roles(), system)));
                }
                sentences
            }
            StepKind::StartedAgain => vec![text!("*{}* on {}.", clause, places())],
            StepKind::LeftFailed => {
                vec![text!("*{}* on {}.", clause, places())]
            }
            StepKind::RanTwice => {
                let both: BTreeSet<&String> =
                    self.items.iter().flat_map(|item| [&item.node, &item.detail]).collect();
                vec![text!("*{}*, on {}.", clause, nodes(both))]
            }
            StepKind::Back => self.describe_recovery(clause, began_at),
            StepKind::Cut => {
                let limitations =
                    self.cuts().limitations.into_iter().map(|sentence| text!("{}", sentence));
                let mut sentences = vec![text!("*{}.*", clause)];
                if !self.roles().is_empty() {
                    sentences
                        .push(text!("The nodes there hosted {}.", roles(self.roles(), system)));
                }
                sentences.extend(limitations);
                sentences
            }
            StepKind::Isolated
            | StepKind::Evicted
            | StepKind::Quarantined
            | StepKind::LeftQuarantine
            | StepKind::Started
            | StepKind::Thawed
            | StepKind::Discarded
            | StepKind::Resumed
            | StepKind::Restored
            | StepKind::Joined
            | StepKind::QuorumBack
            | StepKind::TakenOffline => vec![text!("*{}.*", clause)],
        }
    }

    fn describe_assignment(&self, clause: Text) -> Text {
        let preference = if self.items.len() == 1 && self.items[0].is_preferred {
            ", a preferred owner"
        } else {
            ""
        };
        if self.items.iter().any(|item| item.detail.is_empty()) {
            return text!("*{}*{}.", clause, preference);
        }

        let fenced: BTreeSet<&String> = self.items.iter().map(|item| &item.detail).collect();
        text!("With {} fenced, *{}*{}.", nodes(fenced), clause, preference)
    }

    /// Why roles do not start on the nodes that they were given to.
    fn describe_obstacles(&self, system: &SystemNames) -> Vec<Text> {
        let paused: BTreeSet<&String> =
            self.items.iter().filter(|item| item.is_paused).map(|item| &item.node).collect();
        let hostless: Vec<&String> =
            self.items.iter().filter(|item| item.has_no_host).map(|item| &item.name).collect();

        let mut sentences = Vec::new();
        if !paused.is_empty() {
            sentences.push(text!("Roles cannot start on {} during the pause.", nodes(&paused)));
        }
        if !hostless.is_empty() {
            sentences.push(text!("No node can host {}.", roles(&hostless, system)));
        }
        sentences
    }

    /// Which roles are back, and how long they were unavailable.
    fn describe_recovery(&self, clause: Text, began_at: u64) -> Vec<Text> {
        let mut sentences = match self.nodes().as_slice() {
            [only] => vec![text!("*{}* on {}.", clause, node(only))],
            _ => vec![text!("*{}.*", clause)],
        };

        let outages = self.items.iter().filter_map(|item| item.outage.as_ref());
        let Some(longest) = outages.max_by_key(|outage| outage.length(0)) else { return sentences };
        let is_shown_by_step_time = longest.from == began_at && longest.is_exact;
        if self.items.len() > 1 {
            sentences.push(text!("The longest outage lasted {}.", describe_length(longest)));
        } else if !is_shown_by_step_time {
            sentences.push(text!("The outage lasted {}.", describe_length(longest)));
        }
        sentences
    }
}
