//! Puts incidents into words.
//!
//! A `Draft` is an incident that has no text yet. Each of its steps has one kind of event, once
//! for each node, role or resource involved. A cause is a fault or a request, and a
//! consequence is the cluster's reaction to it. In `text!` templates, asterisks mark emphasis.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_engine::wording::join_list;

use super::WITNESS;
use super::commands::{Command, CommandKind};
use super::cuts::{CutStatus, Cuts};
use super::events::{Assignment, Event, TimedEvent};
use super::incidents::{Draft, Item, REACTION_MS, Step};
use super::nodes::Votes;
use super::output::{
    Incident, IncidentCause, IncidentKind, IncidentPhase, IncidentStep, NamedKind, Outage,
    QuorumStatus, Text,
};
use super::record::{Delay, StopReason};
use super::text::{
    MAX_NAMES, SystemNames, format_duration, list, names_or_count, node, nodes, plural, roles, text,
};

/// A step shows at most this many deciding reasons.
const MAX_REASONS: usize = 6;
/// The most commands that the details of one step list.
const MAX_LISTED_COMMANDS: usize = 50;
pub(super) const NO_AGREEMENT: &str =
    "Enough votes are present, but the nodes have not agreed on a membership.";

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

        let leading = self.leading_steps(first, &steps[1..]);
        let moves = self.moves();
        let is_move = first.first().incident_kind() == IncidentKind::Moved
            && first.first().is_deliberate()
            && !moves.is_empty();
        let title =
            if is_move { describe_moves(&moves, system) } else { self.title(&leading, system) };

        let outage_lengths = self
            .ended
            .values()
            .map(|outage| outage.length(now))
            .chain(self.unavailable.values().map(|from| now - from));
        let causes = self.steps.iter().filter(|step| step.first().phase() == IncidentPhase::Cause);
        let taken_offline = self.subjects(|event| matches!(event, Event::OfflineAsked { .. }));
        let mut affected: BTreeSet<&String> =
            self.unavailable.keys().chain(self.ended.keys()).chain(taken_offline).collect();
        affected.extend(self.events().filter_map(|event| event.command()?.role.as_ref()));

        Some(Incident {
            number: self.number,
            from: first.at,
            to: (!is_open).then_some(self.last_at),
            kind: first.first().incident_kind(),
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
            stalled_ms: (self.stalled_ms > 0).then_some(self.stalled_ms),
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
            let is_kill = matches!(step.first(), Event::Killed { .. });
            match shown.last_mut() {
                Some(last) if is_kill && step.is_part_of(last) => {
                    last.items.extend_from_slice(&step.items);
                }
                Some(last)
                    if may_replace
                        && matches!(last.first(), Event::Stopped { .. })
                        && last.is_part_of(step) =>
                {
                    last.clone_from(step);
                }
                _ => shown.push(step.clone()),
            }
        }
        shown
    }

    /// The steps that the title reports: the actions up to the first consequence, merged into one
    /// step for each kind.
    fn leading_steps(&self, first: &Step, later: &[Step]) -> Vec<Step> {
        if first.first().command().is_some_and(Command::is_preparation) {
            return vec![self.decisive_preparations(first.at)];
        }

        // The stop of a running node, and what goes offline with a resource, are parts of the command.
        let eviction = self.steps.iter().find(|step| matches!(step.first(), Event::Evicted { .. }));
        match (first.first().command(), eviction) {
            (Some(command), Some(eviction)) if eviction.first().reports(command) => {
                return vec![eviction.clone()];
            }
            (Some(command), _) if !matches!(command.kind, CommandKind::Link { .. }) => {
                return vec![first.clone()];
            }
            _ => {}
        }

        let phase = first.first().phase();
        let mut leading = vec![first.clone()];
        for step in later {
            let event = step.first();
            // `Missed` is inserted afterwards, and must not change the title.
            if matches!(event, Event::Missed { .. }) {
                continue;
            }
            let is_discard = matches!(event, Event::Discarded { .. });
            if !event.is_action() || event.phase() != phase || is_discard {
                break;
            }

            let Some(merged) = leading.iter_mut().find(|other| other.first().is_same_kind(event))
            else {
                leading.push(step.clone());
                continue;
            };
            for item in &step.items {
                let is_cut = matches!(item.event, Event::Cut(_) | Event::Restored(_));
                if is_cut || !merged.has_subject_of(&item.event) {
                    merged.items.push(item.clone());
                }
            }
        }
        leading
    }

    /// Of the changes with which the incident begins, the one that has had consequences: the fault
    /// that was injected into a failed resource, the last change of an affected role, or else the last
    /// of all. Without consequences, all changes.
    fn decisive_preparations(&self, at: u64) -> Step {
        let items = || self.steps.iter().flat_map(|step| &step.items);
        let is_preparation =
            |item: &&Item| item.event.command().is_some_and(Command::is_preparation);
        let mut changes: Vec<Item> = items().take_while(is_preparation).cloned().collect();

        if let Some(consequence) = items().nth(changes.len()) {
            let event = &consequence.event;
            let is_affected =
                |role: &String| event.name() == Some(role) || event.roles().contains(role);
            let of_role = changes.iter().rfind(|item| item.event.roles().iter().any(is_affected));
            let injected = changes.iter().rfind(|item| {
                let kind = item.event.command().map(|command| &command.kind);
                matches!(kind, Some(CommandKind::InjectFault { .. }))
                    && item.event.subject() == event.subject()
            });
            let decisive =
                injected.or(of_role).or(changes.last()).and_then(|item| item.event.command());
            let text = decisive.map(|command| command.text.clone());
            changes
                .retain(|item| item.event.command().map(|command| &command.text) == text.as_ref());
        }
        Step { at, items: changes }
    }

    /// Describes the `leading` steps, of which there is at least one.
    fn title(&self, leading: &[Step], system: &SystemNames) -> Text {
        if let [changes] = leading
            && let Some(first) = changes.first().command().filter(|first| first.is_preparation())
            && changes.events().filter_map(Event::command).any(|other| other.text != first.text)
        {
            return text!("the configuration was changed");
        }

        let is_separate = |step: &&Step| !leading.iter().any(|other| step.is_part_of(other));
        list(leading.iter().filter(is_separate).map(|step| step.clause(system)).collect())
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

    /// The names of the objects to which the selected events happened.
    fn subjects(&self, is_selected: impl Fn(&Event) -> bool) -> BTreeSet<&String> {
        self.events().filter(|event| is_selected(event)).filter_map(Event::name).collect()
    }

    fn assignments(&self) -> impl Iterator<Item = &Assignment> {
        self.events().filter_map(Event::assignment)
    }

    /// The last assignment of each role that was given to another node. Leaves out roles that ended
    /// up on the node where their outage began, and roles that no node can host.
    fn moves(&self) -> Vec<&Assignment> {
        let last: BTreeMap<&String, &Assignment> =
            self.assignments().map(|assignment| (&assignment.role, assignment)).collect();
        let is_move = |assignment: &&Assignment| {
            let outage = self.ended.get(&assignment.role);
            let is_back_home = outage.is_some_and(|outage| outage.from_node == assignment.node);
            !is_back_home && !assignment.lacks_host
        };
        last.into_values().filter(is_move).collect()
    }

    /// Describes the consequences of the `leading` steps, which are the steps in the title.
    fn summary(&self, leading: &[Step], moves: &[&Assignment], system: &SystemNames) -> String {
        let moved: BTreeSet<&String> = self.moves().into_iter().map(|last| &last.role).collect();
        // A role that was only frozen or unreachable returns without being started.
        let mut started =
            self.subjects(|event| matches!(event, Event::StartedAgain { .. } | Event::Assigned(_)));
        let starts = self.events().filter_map(Event::command);
        let starts = starts.filter(|command| command.kind == CommandKind::Online);
        started.extend(starts.filter_map(|command| command.role.as_ref()));
        let is_restarted = |(name, outage): &(&String, &Outage)| {
            outage.to_node.as_ref() == Some(&outage.from_node)
                && started.contains(name)
                && !moved.contains(name)
                && !self.unavailable.contains_key(*name)
        };

        // A restart by the cluster is reported as such. An imported log has no dependencies, so a
        // disk that stayed online there would pass for a part of the service.
        let failed = self.subjects(|event| matches!(event, Event::LeftFailed { .. }));
        let partly_back =
            self.subjects(|event| matches!(event, Event::Back { is_partial: true, .. }));
        let wholly_back =
            self.subjects(|event| matches!(event, Event::Back { is_partial: false, .. }));
        let is_partial = |name: &&String| {
            failed.contains(name) && partly_back.contains(name) && !wholly_back.contains(name)
        };
        let (partly_down, restarted): (Vec<&String>, Vec<&String>) =
            self.ended.iter().filter(is_restarted).map(|(name, _)| name).partition(is_partial);

        let was_elsewhere = |name: &&String| {
            self.assignments().any(|Assignment { role, node, lacks_host, .. }| {
                role == *name && *node != self.ended[role].from_node && !lacks_host
            })
        };
        let (returned, restarted): (Vec<&String>, Vec<&String>) =
            restarted.into_iter().partition(was_elsewhere);

        // Where a part of a role has stayed online, only its other resources were restarted.
        let whole = self.subjects(|event| match event {
            Event::StartedAgain { resources, .. } => resources.is_empty(),
            others => others.assignment().is_some(),
        });
        let (restarted, partly_restarted): (BTreeSet<&String>, BTreeSet<&String>) =
            restarted.into_iter().partition(|role| whole.contains(role));
        let mut restarted_resources = BTreeSet::new();
        for event in self.events() {
            if let Event::StartedAgain { role, resources, .. } = event
                && partly_restarted.contains(&role)
            {
                restarted_resources.extend(resources);
            }
        }

        let mut waiting = self.subjects(|event| matches!(event, Event::Waiting { .. }));
        waiting.retain(|role| !failed.contains(role));
        let last: BTreeMap<&String, &Assignment> =
            self.assignments().map(|assignment| (&assignment.role, assignment)).collect();
        let lacks_host = |role: &&String| last.get(role).is_some_and(|last| last.lacks_host);
        let (hostless, waiting): (BTreeSet<&String>, BTreeSet<&String>) =
            waiting.into_iter().partition(lacks_host);

        let is_detected =
            self.steps.iter().any(|step| step.first().phase() == IncidentPhase::Detection);
        let thawed_in_time =
            self.subjects(|event| matches!(event, Event::Thawed { is_in_time: true, .. }));

        let later_step = |is_selected: fn(&Event) -> bool| {
            let is_in_title = leading.iter().any(|step| is_selected(step.first()));
            self.steps.iter().skip(1).find(|step| is_selected(step.first()) && !is_in_title)
        };
        let failed_drain = later_step(|event| matches!(event, Event::DrainFailed { .. }));
        let quarantine = later_step(|event| matches!(event, Event::Quarantined { .. }));
        let eviction = later_step(|event| matches!(event, Event::Evicted { .. }));
        let forcing = later_step(|event| matches!(event, Event::Forced { .. }));
        let split = later_step(|event| matches!(event, Event::SplitOff { .. }));
        let discarding = later_step(|event| matches!(event, Event::Discarded { .. }));
        let double_run = later_step(|event| matches!(event, Event::RanTwice { .. }));

        let clauses = [
            (!is_detected && !thawed_in_time.is_empty()).then(|| {
                text!("{} answered again before the heartbeat timeout", nodes(&thawed_in_time))
            }),
            failed_drain.map(|step| step.clause(system)),
            quarantine.map(|step| step.clause(system)),
            eviction.map(|step| step.clause(system)),
            self.is_quorum_lost.then(|| {
                let is_regained = self.events().any(|event| *event == Event::QuorumBack);
                text!("quorum was lost{}", if is_regained { " and regained" } else { "" })
            }),
            forcing.map(|_| text!("quorum was forced")),
            split.map(|_| text!("there was a split brain")),
            double_run.map(|step| text!("{} ran twice", step.subject(system))),
            // After an ordinary forced quorum, this is routine.
            discarding.filter(|_| forcing.is_none() || split.is_some()).map(|_| {
                let names = self.subjects(|event| matches!(event, Event::Discarded { .. }));
                let databases = plural(names.len(), "its database", "their databases");
                text!("{} discarded {}", nodes(&names), databases)
            }),
            (!moves.is_empty()).then(|| describe_moves(moves, system)),
            (!failed.is_empty()).then(|| {
                text!(
                    "{} {} left failed",
                    roles(&failed, system),
                    plural(failed.len(), "was", "were")
                )
            }),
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
            (!restarted_resources.is_empty()).then(|| describe_restart(&restarted_resources)),
            (!hostless.is_empty())
                .then(|| text!("no node could host {}", roles(&hostless, system))),
            (!waiting.is_empty()).then(|| describe_wait(&waiting, system)),
        ];

        clauses
            .into_iter()
            .flatten()
            .map(|clause| clause.to_string())
            .collect::<Vec<_>>()
            .join("; ")
    }
}

fn describe_restart(resources: &BTreeSet<&String>) -> Text {
    let names = names_or_count(NamedKind::Resource, "resources", resources);
    text!("{} {} restarted", names, plural(resources.len(), "was", "were"))
}

fn describe_wait(waiting: &BTreeSet<&String>, system: &SystemNames) -> Text {
    text!("{} {} still unavailable", roles(waiting, system), plural(waiting.len(), "is", "are"))
}

/// `Web moved to n1 and Hello to n2`.
fn describe_moves(moves: &[&Assignment], system: &SystemNames) -> Text {
    let mut targets: Vec<(&String, Vec<&String>)> = Vec::new();
    for Assignment { role, node, .. } in moves {
        match targets.iter_mut().find(|(target, _)| *target == node) {
            Some((_, names)) => names.push(role),
            None => targets.push((node, vec![role])),
        }
    }

    let system_count = moves.iter().filter(|moved| system.contains(&moved.role)).count();
    let is_counted = system_count > MAX_NAMES || moves.len() - system_count > MAX_NAMES;
    if targets.len() > 1 && is_counted {
        return text!(
            "{} moved to {}",
            roles(moves.iter().map(|moved| &moved.role), system),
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
            text!(NO_AGREEMENT)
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

/// Why a resource failed, a service shut down or the cluster stopped a role, as a clause.
fn describe_reason(event: &Event) -> Option<String> {
    Some(match event {
        Event::Failed { reason, .. } | Event::ShutDown { error: reason, .. } => reason.clone(),
        Event::Waiting { reason, .. } => reason.clone(),
        Event::StoppedByPolicy { reason, .. } => match reason {
            Some(StopReason::Preempted { by }) => {
                format!("{by} has a higher priority and needs the memory")
            }
            Some(StopReason::NoProvider { dependent, providers }) => {
                let which = if providers.len() == 1 { "which" } else { "all of which" };
                format!(
                    "{dependent} depends on {}, {which} an administrator has set offline",
                    providers.join(" or ")
                )
            }
            Some(StopReason::NoHost) => "no node can host it".to_owned(),
            None => "a move to another node had begun".to_owned(),
        },
        _others => return None,
    })
}

/// Whether a kill or a freeze has hit only the Cluster service, and not the node's resources.
fn is_service_only(event: &Event) -> bool {
    matches!(
        event,
        Event::Killed { is_service_only: true, .. } | Event::Frozen { is_service_only: true, .. }
    )
}

fn is_drain(event: &Event) -> bool {
    matches!(event, Event::Paused { is_drain: true, .. })
}

/// How long a role that was brought online had been offline.
fn describe_offline_time(event: &Event) -> Option<String> {
    let Event::BroughtOnline { offline_ms, .. } = event else { return None };
    Some(format_duration(*offline_ms))
}

impl Step {
    fn names(&self) -> impl Iterator<Item = &String> {
        self.events().filter_map(Event::name)
    }

    /// The resources without which its roles serve.
    fn missing(&self) -> impl Iterator<Item = &String> {
        self.events().flat_map(Event::missing)
    }

    fn cuts(&self) -> Cuts {
        let mut all = Cuts::default();
        for event in self.events() {
            if let Event::Cut(cuts) | Event::Restored(cuts) = event {
                all.extend(Cuts::clone(cuts));
            }
        }
        all
    }

    fn assignments(&self) -> impl Iterator<Item = &Assignment> {
        self.events().filter_map(Event::assignment)
    }

    /// The outages that end with this step.
    fn outages(&self) -> impl Iterator<Item = &Outage> {
        self.events().filter_map(|event| match event {
            Event::Back { outage, .. } => Some(outage),
            _others => None,
        })
    }

    /// Whether the action `whole` implies this one.
    fn is_part_of(&self, whole: &Step) -> bool {
        if self.at.abs_diff(whole.at) > REACTION_MS {
            return false;
        }
        match (self.first(), whole.first()) {
            (Event::Killed { .. }, Event::Cut(_)) | (Event::Started { .. }, Event::Restored(_)) => {
                let sites = whole.cuts().sites;
                let is_there = |event: &Event| match event {
                    Event::Killed { site: Some(site), .. }
                    | Event::Started { site: Some(site), .. } => sites.contains(site),
                    _without_site => false,
                };
                whole.at <= self.at && self.events().all(is_there)
            }
            (Event::Stopped { .. }, Event::Forced { .. }) => {
                self.roles().is_empty() && self.names().eq(whole.names())
            }
            _unrelated => false,
        }
    }

    /// The kind of object that the step's events happened to.
    fn subject_kind(&self) -> NamedKind {
        self.first().subject().map_or(NamedKind::Node, |(kind, _)| kind)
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
        let names: BTreeSet<&String> = self.events().flat_map(Event::nodes).collect();
        names.into_iter().cloned().collect()
    }

    fn cause(&self) -> IncidentCause {
        // A series of commands can have subjects of several kinds, and the same one several times.
        let mut roles = Vec::new();
        let mut resources = Vec::new();
        let add = |names: &mut Vec<String>, name: &String| {
            if !names.contains(name) {
                names.push(name.clone());
            }
        };
        for event in self.events() {
            match event.subject() {
                Some((NamedKind::Role, name)) => add(&mut roles, name),
                Some((NamedKind::Resource, name)) => {
                    add(&mut resources, name);
                    for role in event.roles() {
                        add(&mut roles, role);
                    }
                }
                Some((NamedKind::Node, _)) | None => {}
            }
        }

        let mut other_cuts = self.cuts();
        let storage = std::mem::take(&mut other_cuts.faults.storage);
        let is_storage = !storage.is_empty() && other_cuts.is_empty();

        IncidentCause {
            at: self.at,
            kind: self.first().incident_kind(),
            nodes: self.nodes(),
            roles,
            resources,
            is_storage,
        }
    }

    fn roles(&self) -> BTreeSet<&String> {
        self.events().flat_map(Event::roles).collect()
    }

    /// What `describe` says about the step's events, if that is the same for all of them.
    fn common(&self, describe: fn(&Event) -> Option<String>) -> Option<String> {
        let first = describe(self.first())?;
        self.events().all(|event| describe(event).as_ref() == Some(&first)).then_some(first)
    }

    /// The singular or the plural of a word, according to the number of items.
    fn word(&self, one: &'static str, many: &'static str) -> &'static str {
        plural(self.items.len(), one, many)
    }

    /// One clause for each command. A command that several nodes have received is listed once.
    fn commands(&self) -> Vec<Text> {
        let mut commands: Vec<(&Text, BTreeSet<&String>)> = Vec::new();
        let mut positions: BTreeMap<String, usize> = BTreeMap::new();
        for command in self.events().filter_map(Event::command) {
            let position = *positions.entry(command.text.to_string()).or_insert(commands.len());
            if position == commands.len() {
                commands.push((&command.text, BTreeSet::new()));
            }
            commands[position].1.extend(&command.node);
        }

        let describe = |(text, places): (&Text, BTreeSet<&String>)| {
            if places.is_empty() {
                text.clone()
            } else {
                text!("{} on {}", text.clone(), nodes(places))
            }
        };
        commands.into_iter().map(describe).collect()
    }

    /// The resources of roles that are restarted only in part.
    fn restarted_resources(&self) -> BTreeSet<&String> {
        let mut all = BTreeSet::new();
        for event in self.events() {
            match event {
                Event::StartedAgain { resources, .. } if !resources.is_empty() => {
                    all.extend(resources)
                }
                _whole_role => return BTreeSet::new(),
            }
        }
        all
    }

    /// The gist, without a full stop.
    fn clause(&self, system: &SystemNames) -> Text {
        let subject = self.subject(system);
        let was = self.word("was", "were");
        match self.first() {
            Event::Command(_) => {
                let mut commands = self.commands();
                if commands.len() > MAX_NAMES {
                    let left_out = commands.split_off(MAX_NAMES - 1).len();
                    commands.push(format!("{left_out} more changes were made").into());
                }
                list(commands)
            }
            Event::Killed { .. } if self.events().all(is_service_only) => {
                text!("the Cluster service on {} was killed", subject)
            }
            Event::Killed { .. } => text!("{} {} killed", subject, was),
            Event::Crashed { .. } => text!("the Cluster service on {} crashed", subject),
            Event::Restarted { .. } => text!("the Cluster service on {} restarted", subject),
            Event::Frozen { .. } => text!("{} {} frozen", subject, was),
            Event::Stopped { .. } => text!("{} {} stopped", subject, was),
            Event::ShutDown { .. } => text!("the Cluster service on {} shut itself down", subject),
            Event::Silent { .. } => text!("{} stopped responding", subject),
            Event::LostContact { .. } if subject.0.is_empty() => text!("the nodes lost contact"),
            Event::LostContact { .. } => text!("{} lost contact", subject),
            Event::Cut(_) => self.cuts().describe(CutStatus::Made),
            Event::Failed { .. } => text!("{} failed", subject),
            Event::Paused { .. } if self.events().all(is_drain) => {
                text!("{} {} paused to drain {} roles", subject, was, self.word("its", "their"))
            }
            Event::Paused { .. } => text!("{} {} paused", subject, was),
            Event::MoveAsked { .. } => text!("{} began to move", subject),
            Event::FailingBack { .. } => text!("{} began to fail back", subject),
            Event::OfflineAsked { .. } => text!("{} {} taken offline", subject, was),
            Event::DrainFailed { .. } => text!("{} could not be drained", subject),
            Event::Evicted { .. } => text!("{} {} evicted", subject, was),
            Event::Quarantined { .. } => text!("{} {} quarantined", subject, was),
            Event::LeftQuarantine { .. } => text!("{} left quarantine", subject),
            Event::StoppedByPolicy { .. } => text!("the cluster stopped {}", subject),
            Event::Interrupted { .. } => text!("{} stopped", subject),
            Event::Forced { .. } => text!("quorum was forced on {}", subject),
            Event::Missed { listener, .. } => {
                text!("{} had received no heartbeat from {}", node(listener), subject)
            }
            Event::Isolated { .. } => text!("{} lost quorum", subject),
            Event::Removed { .. } => text!("removed {}", subject),
            Event::LeftOut { .. } => text!("continued without {}", subject),
            Event::QuorumLost(_) => text!("quorum was lost"),
            Event::WitnessWon { .. } => text!("{} won the witness", subject),
            Event::ChallengeLost { .. } => text!("{} challenged for the witness", subject),
            Event::Assigned(_) if self.assignments().all(|each| each.lacks_host) => {
                let they = self.word("it", "they");
                text!(
                    "no node could host {}, so {} {} parked offline on {}",
                    subject,
                    they,
                    was,
                    nodes(self.nodes())
                )
            }
            Event::Assigned(_) => describe_moves(&self.assignments().collect::<Vec<_>>(), system),
            Event::StartedAgain { .. } if self.restarted_resources().is_empty() => {
                text!("{} {} restarted", subject, was)
            }
            Event::StartedAgain { .. } => describe_restart(&self.restarted_resources()),
            Event::Waiting { .. } => describe_wait(&self.names().collect(), system),
            Event::AwaitingQuorum(_) => text!("the cluster is waiting for quorum"),
            Event::LeftFailed { .. } => text!("{} {} left failed", subject, was),
            Event::SplitOff { .. } => text!("{} had quorum outside the forced cluster", subject),
            Event::RanTwice { .. } => text!("{} began running twice", subject),
            Event::Started { .. } => text!("{} {} started", subject, was),
            Event::Thawed { .. } => text!("{} {} thawed", subject, was),
            Event::Discarded { .. } => {
                text!(
                    "{} discarded {} database to adopt the forced cluster's copy",
                    subject,
                    self.word("its", "their")
                )
            }
            Event::Resumed { .. } => text!("{} {} resumed", subject, was),
            Event::Restored(_) => self.cuts().describe(CutStatus::Restored),
            Event::Joined { .. } => text!("{} joined the cluster", subject),
            Event::QuorumBack => text!("quorum was regained"),
            Event::Back { .. } | Event::BroughtOnline { .. } if self.missing().next().is_some() => {
                let missing = names_or_count(NamedKind::Resource, "resources", self.missing());
                let is_all = self.events().all(|event| !event.missing().is_empty());
                let extent = if is_all { "partly online" } else { "online" };
                text!("{} {} {}, without {}", subject, was, extent, missing)
            }
            Event::BroughtOnline { .. } => text!("{} came online", subject),
            Event::Back { .. } => text!("{} {} online again", subject, was),
            Event::TakenOffline { .. } => {
                text!("{} {} taken offline before recovering", subject, was)
            }
        }
    }

    /// The gist, as a sentence. It leaves out the system groups if it names a role.
    fn summary(&self, system: &SystemNames) -> String {
        let mut step = self.clone();
        let is_system = |item: &Item| matches!(item.event.subject(), Some((NamedKind::Role, name)) if system.contains(name));
        if !step.items.iter().all(is_system) {
            step.items.retain(|item| !is_system(item));
        }

        let was = step.word("was", "were");
        // The clauses of these events follow the nodes that have decided.
        let clause = match step.first() {
            Event::Removed { .. } => text!("{} {} removed", step.subject(system), was),
            Event::LeftOut { .. } => text!("{} {} left out", step.subject(system), was),
            _others => step.clause(system),
        };
        format!("{}.", clause.capitalized())
    }

    /// A few words that mark the step on a time axis, such as `n1 killed`.
    fn label(&self) -> String {
        let about = |words: &str| match self.first().name() {
            Some(name) if self.items.len() == 1 => format!("{name} {words}"),
            Some(_) | None => words.to_owned(),
        };
        match self.first() {
            Event::Command(command) => match command.kind {
                CommandKind::Configure => about("changed"),
                CommandKind::Online => about("started"),
                CommandKind::Offline => about("offline"),
                CommandKind::Move => "move".to_owned(),
                CommandKind::Fail => about("failed"),
                CommandKind::Restart => about("restarts"),
                CommandKind::Pause { .. } => about("paused"),
                CommandKind::Resume => about("resumed"),
                CommandKind::Stop => about("stops"),
                CommandKind::InjectFault { .. } => "fault injected".to_owned(),
                CommandKind::ClearFaults => "faults cleared".to_owned(),
                CommandKind::Link { .. } => "link changed".to_owned(),
            },
            Event::Waiting { .. } | Event::AwaitingQuorum(_) => "waiting".to_owned(),
            Event::Killed { .. } => about("killed"),
            Event::Crashed { .. } => about("crashed"),
            Event::Restarted { .. } | Event::StartedAgain { .. } => about("restarts"),
            Event::Frozen { .. } => about("frozen"),
            Event::Stopped { .. } | Event::StoppedByPolicy { .. } | Event::Interrupted { .. } => {
                about("stopped")
            }
            Event::ShutDown { .. } => about("shuts down"),
            Event::Silent { .. } => about("not responding"),
            Event::LostContact { .. } | Event::Isolated { .. } => about("lost contact"),
            Event::Cut(cuts) if !cuts.sites.is_empty() => "power failure".to_owned(),
            Event::Cut(_) => "cut".to_owned(),
            Event::Failed { .. } => about("failed"),
            Event::Paused { .. } => about("paused"),
            Event::MoveAsked { .. } => "move".to_owned(),
            Event::FailingBack { .. } => "failback".to_owned(),
            Event::Forced { .. } => "quorum forced".to_owned(),
            Event::Missed { .. } => "no heartbeat".to_owned(),
            Event::Removed { .. } => "removed".to_owned(),
            Event::LeftOut { .. } => "left out".to_owned(),
            Event::QuorumLost(_) => "quorum lost".to_owned(),
            Event::WitnessWon { .. } => "witness won".to_owned(),
            Event::ChallengeLost { .. } => "witness defended".to_owned(),
            Event::Assigned(_) => "new owner".to_owned(),
            Event::LeftFailed { .. } => "left failed".to_owned(),
            Event::SplitOff { .. } => "split brain".to_owned(),
            Event::RanTwice { .. } => "runs twice".to_owned(),
            Event::Started { .. } => about("started"),
            Event::Thawed { .. } => about("thawed"),
            Event::Discarded { .. } => about("starts over"),
            Event::Resumed { .. } => about("resumed"),
            Event::Restored(_) => "restored".to_owned(),
            Event::Joined { .. } => about("joined"),
            Event::QuorumBack => "quorum regained".to_owned(),
            Event::Back { .. } | Event::BroughtOnline { .. } if self.missing().next().is_some() => {
                about("partly online")
            }
            Event::Back { .. } => {
                format!("{} is back", self.names().last().map_or("", String::as_str))
            }
            Event::OfflineAsked { .. } | Event::TakenOffline { .. } => about("offline"),
            Event::BroughtOnline { .. } => about("online"),
            Event::DrainFailed { .. } => "drain failed".to_owned(),
            Event::Evicted { .. } => about("evicted"),
            Event::Quarantined { .. } => about("quarantined"),
            Event::LeftQuarantine { .. } => "quarantine over".to_owned(),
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
        if self.items.len() > 1 {
            for event in self.events() {
                if let Event::Waiting { role, reason } = event {
                    reasons.push(format!("{role}: {reason}"));
                }
            }
        }
        reasons.dedup();
        reasons.truncate(MAX_REASONS);
        reasons.extend(self.explain_votes());
        if matches!(self.first(), Event::Isolated { .. }) && !self.roles().is_empty() {
            let they = self.word("it", "they");
            let stopped = roles(self.roles(), system);
            let rule = "only the side with quorum may run roles";
            reasons.insert(0, format!("{they} stopped {stopped}, because {rule}"));
        }

        // "A and B were online again" is true only when the last of the roles has returned.
        let at = self.outages().filter_map(|outage| outage.to).max().unwrap_or(self.at);
        let events =
            self.items.iter().map(|item| TimedEvent { at: item.at, event: item.event.clone() });

        IncidentStep {
            at,
            phase: self.first().phase(),
            is_deliberate: self.events().any(Event::is_deliberate),
            label: self.label(),
            summary: self.summary(system),
            text,
            reasons,
            why: self.explain_decisions(system),
            events: events.collect(),
        }
    }

    /// Uses the first item, because dynamic quorum changes the votes after each node has left.
    fn explain_votes(&self) -> Option<String> {
        let total =
            |votes: &Votes| format!("{} {}", votes.total, plural(votes.total, "vote", "votes"));
        match self.first() {
            Event::Removed { votes: Some(votes), .. } => {
                let total = total(votes);
                let present = votes.present.len();
                let witness = if votes.has_witness() { ", including the witness's" } else { "" };
                Some(format!("the remaining nodes had quorum with {present} of {total}{witness}"))
            }
            Event::Stopped { adjusted_votes: Some(votes), .. } => {
                let total = total(votes);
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

    /// Why each role went to its node, or the commands of a series. Roles with the same reasons are
    /// explained together.
    fn explain_decisions(&self, system: &SystemNames) -> Vec<String> {
        if let [only] = self.items.as_slice() {
            return only.why.clone();
        }

        // The step's text only counts the last commands of a long series.
        let commands = self.commands();
        if commands.len() > MAX_NAMES {
            return commands.iter().take(MAX_LISTED_COMMANDS).map(Text::to_string).collect();
        }

        // Groups of equal priority are placed in this order, so the numbers of roles add up.
        let explained = self.items.iter().filter(|item| !item.why.is_empty());
        let mut decisions: Vec<(&String, &[String])> =
            explained.filter_map(|item| Some((item.event.name()?, &item.why[..]))).collect();
        decisions.sort_by_key(|(name, _)| (!system.contains(*name), name.to_lowercase()));

        let mut lines = Vec::new();
        for alike in decisions.chunk_by(|(_, a), (_, b)| a == b) {
            let names: Vec<String> = alike.iter().map(|(name, _)| String::clone(name)).collect();
            let (_, why) = alike[0];
            lines.push(format!("{}: {}", join_list(&names, "and"), why.join("; ")));
        }

        let left_out = self.items.len().saturating_sub(super::incidents::MAX_EXPLAINED);
        if left_out > 0 && !lines.is_empty() {
            lines.push(format!("run `cluster events --reasons` to see {left_out} more"));
        }
        lines
    }

    /// The sentence about the longest delay that explains this step, or `unknown` if there is none.
    fn delay_or(&self, unknown: Text) -> Text {
        let delays = self.events().filter_map(|event| match event {
            Event::Silent { delay, .. }
            | Event::LostContact { delay, .. }
            | Event::Interrupted { delay, .. } => delay.as_ref(),
            _known_cause => None,
        });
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
        if let Event::Assigned(_) = self.first() {
            let lacks_host =
                |item: &Item| item.event.assignment().is_some_and(|each| each.lacks_host);
            let (stranded, moved): (Vec<Item>, Vec<Item>) =
                self.items.iter().cloned().partition(lacks_host);
            let parts = [moved, stranded].into_iter().filter(|items| !items.is_empty());
            return parts.map(|items| Step { at: self.at, items }).collect();
        }

        let is_whole = self.subject_kind() == NamedKind::Node
            || matches!(
                self.first(),
                Event::Command(_) | Event::Back { .. } | Event::Waiting { .. }
            );
        if is_whole || self.items.len() > MAX_NAMES {
            return vec![self.clone()];
        }

        let mut places: BTreeMap<_, Vec<Item>> = BTreeMap::new();
        for item in &self.items {
            let event = &item.event;
            let key = (
                event.nodes(),
                event.roles(),
                describe_reason(event),
                describe_offline_time(event),
                matches!(event, Event::StartedAgain { resources, .. } if resources.is_empty()),
            );
            places.entry(key).or_default().push(item.clone());
        }
        places.into_values().map(|items| Step { at: self.at, items }).collect()
    }

    /// The step's full text: what happened, followed by details such as the roles that a node
    /// hosted. A reason is included only if all items have the same one.
    fn sentences(&self, began_at: u64, system: &SystemNames) -> Vec<Text> {
        let clause = self.clause(system);
        let they = self.word("It", "They");
        let places = || nodes(self.nodes());

        let reason = match self.common(describe_reason) {
            Some(reason) => format!(": {}", reason.trim_end_matches('.')),
            None => String::new(),
        };
        let hosted = if self.roles().is_empty() {
            text!("{} {} running no roles.", they, self.word("was", "were"))
        } else {
            text!("{} hosted {}.", they, roles(self.roles(), system))
        };

        match self.first() {
            Event::Frozen { .. }
                if self.events().all(is_service_only) && !self.roles().is_empty() =>
            {
                let extent = text!(
                    "Only the Cluster service was suspended, so resources may run until its lease \
                     ends."
                );
                vec![text!("*{}.*", clause), hosted, extent]
            }
            Event::Killed { .. }
            | Event::Crashed { .. }
            | Event::Restarted { .. }
            | Event::Frozen { .. }
            | Event::Stopped { .. }
            | Event::Paused { .. } => {
                vec![text!("*{}.*", clause), hosted]
            }
            Event::Silent { .. } => {
                vec![
                    text!("*{}.*", clause),
                    hosted,
                    self.delay_or(text!("{} may have crashed or been disconnected.", they)),
                ]
            }
            Event::LostContact { .. } => {
                vec![text!("*{}.*", clause), self.delay_or(text!("The cause was not recorded."))]
            }
            Event::Interrupted { .. } => {
                vec![
                    text!("*{}* on {}.", clause, places()),
                    self.delay_or(text!("The cause was not recorded.")),
                ]
            }
            Event::ShutDown { .. } => vec![text!("*{}*{}.", clause, reason)],
            Event::StoppedByPolicy { .. } => vec![text!("*{}* on {}{}.", clause, places(), reason)],
            Event::Failed { .. } => {
                vec![text!(
                    "*{}* in {}, on {}{}.",
                    clause,
                    roles(self.roles(), system),
                    places(),
                    reason
                )]
            }
            Event::MoveAsked { .. } | Event::FailingBack { .. } => {
                vec![text!("*{}* from {}.", clause, places())]
            }
            Event::Forced { .. } => {
                vec![
                    text!("*{}.*", clause),
                    text!("Its copy of the cluster database is now authoritative."),
                ]
            }
            Event::LeftOut { .. } => vec![text!("The forced cluster *{}*.", clause)],
            Event::Missed { silent_ms, .. } => {
                vec![text!("*{}* for {}.", clause, format_duration(*silent_ms))]
            }
            Event::Removed { silence: None, .. } => {
                vec![text!("The remaining nodes *{}*.", clause)]
            }
            Event::Removed { silence: Some(silence), .. } => {
                let bound = if silence.is_lower_bound { "more than " } else { "" };
                let length = format!("{bound}{}", format_duration(silence.length_ms));
                let them = self.word("it", "them");
                vec![text!(
                    "The other nodes received no heartbeat from {} for {}, so they *removed {}*.",
                    self.subject(system),
                    length,
                    them
                )]
            }
            Event::QuorumLost(votes) => vec![text!("*{}.*", clause), describe_missing_votes(votes)],
            Event::WitnessWon { .. } => vec![text!("*{}* by arbitration.", clause)],
            Event::ChallengeLost { holder, .. } => {
                vec![text!("*{}* and lost to {}.", clause, node(holder))]
            }
            Event::Assigned(_) => vec![self.describe_assignment(clause)],
            Event::Waiting { .. } if self.items.len() == 1 => {
                vec![text!("*{}*{}.", clause, reason)]
            }
            Event::AwaitingQuorum(votes) => {
                let mut sentences = vec![text!("*{}.*", clause)];
                let is_missing =
                    |voter: &&String| *voter != WITNESS && !votes.present.contains(voter);
                let missing: Vec<&String> = votes.voters.iter().filter(is_missing).collect();
                if !missing.is_empty() {
                    let verb = plural(missing.len(), "is", "are");
                    sentences.push(text!("{} {} missing.", nodes(missing), verb));
                }
                sentences
            }
            Event::OfflineAsked { is_indirect: true, .. } => {
                vec![text!("As a result, *{} went offline* on {}.", self.subject(system), places())]
            }
            Event::OfflineAsked { .. } | Event::StartedAgain { .. } | Event::LeftFailed { .. } => {
                vec![text!("*{}* on {}.", clause, places())]
            }
            Event::BroughtOnline { .. } => {
                let mut sentences = vec![text!("*{}* on {}.", clause, places())];
                if let Some(length) = self.common(describe_offline_time) {
                    sentences.push(text!("{} had been offline for {}.", they, length));
                }
                sentences
            }
            Event::DrainFailed { .. } => {
                let mut sentences = vec![text!("*{}.*", clause)];
                if !self.roles().is_empty() {
                    sentences.push(text!("{} stayed there.", roles(self.roles(), system)));
                }
                sentences
            }
            Event::SplitOff { .. } => vec![
                text!("*{}.*", clause),
                text!("This is a split brain: both sides may run the same roles."),
            ],
            Event::RanTwice { .. } => vec![text!("*{}*, on {}.", clause, places())],
            Event::Back { .. } => self.describe_recovery(clause, began_at),
            Event::Cut(_) => {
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
            Event::Command(_)
            | Event::Waiting { .. }
            | Event::Isolated { .. }
            | Event::Evicted { .. }
            | Event::Quarantined { .. }
            | Event::LeftQuarantine { .. }
            | Event::Started { .. }
            | Event::Thawed { .. }
            | Event::Discarded { .. }
            | Event::Resumed { .. }
            | Event::Restored(_)
            | Event::Joined { .. }
            | Event::QuorumBack
            | Event::TakenOffline { .. } => vec![text!("*{}.*", clause)],
        }
    }

    fn describe_assignment(&self, clause: Text) -> Text {
        let is_preferred =
            self.items.len() == 1 && self.assignments().all(|only| only.is_preferred);
        let preference = if is_preferred { ", a preferred owner" } else { "" };

        let fenced: Option<BTreeSet<&String>> =
            self.assignments().map(|assignment| assignment.fenced.as_ref()).collect();
        match fenced {
            Some(fenced) => text!("With {} fenced, *{}*{}.", nodes(fenced), clause, preference),
            None => text!("*{}*{}.", clause, preference),
        }
    }

    /// Which roles are back, and how long they were unavailable.
    fn describe_recovery(&self, clause: Text, began_at: u64) -> Vec<Text> {
        let mut sentences = match self.nodes().as_slice() {
            [only] => vec![text!("*{}* on {}.", clause, node(only))],
            _ => vec![text!("*{}.*", clause)],
        };

        let Some(longest) = self.outages().max_by_key(|outage| outage.length(0)) else {
            return sentences;
        };
        let is_shown_by_step_time = longest.from == began_at && longest.is_exact;
        if self.items.len() > 1 {
            sentences.push(text!("The longest outage lasted {}.", describe_length(longest)));
        } else if !is_shown_by_step_time {
            sentences.push(text!("The outage lasted {}.", describe_length(longest)));
        }
        sentences
    }
}
