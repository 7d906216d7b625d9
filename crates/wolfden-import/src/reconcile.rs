//! Makes one history from the views of several nodes.
//!
//! Each log is what one node believed. When a cluster splits, each side logs that the other is down
//! and begins to take over its groups, and only one side is right. So:
//!
//! 1. A node's word that another is down is judged by the other's own log, and by which of the two
//!    kept quorum.
//! 2. What a node on the losing side says about owners and votes is set aside until it is back.
//! 3. What several nodes or several sections of a log report counts once.
//! 4. What changes nothing is dropped, and what a line leaves open is filled in from the events
//!    before it.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};

use wolfden_api::Time;
use wolfden_api::rpc::Kind;
use wolfden_config::{Findings, Treatment};

use super::history::{Event, Fact, LogWarning, Membership, Occurrence};

/// Maximum number of events; the newest are kept.
const MAX_EVENTS: usize = 100_000;
/// Every node logs an event by its own clock: equal reports within this time may be one event.
const DUPLICATE_WINDOW_MS: u64 = 10_000;
/// A split is decided within this time: a node that lacks one vote waits 90 s for the witness.
const SPLIT_MS: u64 = 100_000;
/// Nodes that are removed within this time were lost together.
const REGROUP_MS: u64 = 5_000;
/// A service logs its start within this time of its first line.
const STARTUP_MS: u64 = 10_000;

/// What the logs say, before it is reconciled.
#[derive(Default)]
pub(super) struct NodeViews {
    pub(super) reports: Vec<Report>,
    pub(super) warnings: Vec<LogWarning>,
    /// By node: the times of the lines that it wrote.
    pub(super) activity: BTreeMap<String, Vec<Time>>,
}

/// An event as one node reports it.
pub(super) struct Report {
    pub(super) event: Event,
    /// Identifies a chronological run of lines: the index of the file, and the run's number in that
    /// file. One sequence reports an event only once.
    pub(super) sequence: (usize, usize),
    /// It is what the cluster agreed on, and not one node's view.
    pub(super) is_agreed: bool,
    /// The node ran at the time; otherwise it learned of the event when it caught up.
    pub(super) is_first_hand: bool,
    /// Every report of this event has the same time, as with Wolfden's nodes. One with another time
    /// is another event.
    pub(super) has_exact_time: bool,
}

impl NodeViews {
    /// The history and the lines that may explain it, both in order of time.
    pub(super) fn reconcile(mut self, findings: &mut Findings) -> (Vec<Event>, Vec<LogWarning>) {
        self.reports.sort_by_key(|report| report.event.at);
        for times in self.activity.values_mut() {
            times.sort_unstable();
        }

        let evidence = Evidence::new(&self.reports, &self.activity);
        let verdicts: Vec<Option<Verdict>> =
            self.reports.iter().map(|report| evidence.judge(report)).collect();

        let mut reports = Vec::new();
        let mut warnings = self.warnings;
        let mut losers = BTreeSet::new();
        for (mut report, verdict) in self.reports.into_iter().zip(verdicts) {
            track_losers(&mut losers, &report.event, verdict);
            if is_mistaken(&report, &losers, &self.activity) {
                let Event { at, node, text, .. } = report.event;
                warnings.push(LogWarning { at, node, text });
                continue;
            }
            if let (Some(verdict), Fact::Member { node, .. }) = (verdict, &report.event.fact) {
                report.event.fact = verdict.fact(node.clone());
            }
            reports.push(report);
        }

        let mut replay = Replay::default();
        for report in without_duplicates(reports) {
            replay.apply(report);
        }

        let mut history = replay.history;
        let dropped = history.drain(..history.len().saturating_sub(MAX_EVENTS)).count();
        if dropped > 0 {
            let reason = format!("only the newest {MAX_EVENTS} are kept");
            findings.add(Treatment::LeftOut, format!("{dropped} events"), reason);
        }
        warnings.sort_by_key(|warning| warning.at);
        warnings.dedup_by(|later, earlier| later.at == earlier.at && later.text == earlier.text);
        (history, warnings)
    }
}

/// What is true of a node that another has removed from its view.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Down,
    /// The node kept running, on the losing side.
    CutOff,
    /// The reporting node was the one on the losing side.
    ReporterLost,
    /// The node kept running, and nothing shows that it left the cluster.
    Unconfirmed,
}

impl Verdict {
    fn fact(self, node: String) -> Fact {
        match self {
            Verdict::Down => Fact::Member { node, state: Membership::Removed },
            Verdict::CutOff => Fact::Member { node, state: Membership::CutOff },
            Verdict::ReporterLost | Verdict::Unconfirmed => {
                Fact::Occurrence { occurrence: Occurrence::UNREACHABLE, name: Some(node) }
            }
        }
    }
}

/// What a node's log says about its own membership.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OwnEvent<'a> {
    Started,
    /// It joined, or saw another join.
    SawJoin,
    Removed(&'a str),
    WonWitness,
    GainedQuorum,
    LostQuorum,
    Stopped,
    Terminated,
}

/// The logs, arranged for judging removals.
struct Evidence<'a> {
    /// By node, in order of time.
    own_events: BTreeMap<&'a str, Vec<(Time, OwnEvent<'a>)>>,
    /// By node: the last time at which the cluster agreed that it joined.
    last_joins: BTreeMap<&'a str, Time>,
    activity: &'a BTreeMap<String, Vec<Time>>,
}

impl<'a> Evidence<'a> {
    fn new(reports: &'a [Report], activity: &'a BTreeMap<String, Vec<Time>>) -> Evidence<'a> {
        let mut evidence =
            Evidence { own_events: BTreeMap::new(), last_joins: BTreeMap::new(), activity };
        for report in reports {
            let event = &report.event;
            if report.is_agreed
                && let Fact::Member { node, state: Membership::Up } = &event.fact
            {
                evidence.last_joins.insert(node, event.at);
            }
            if report.is_first_hand
                && let Some(writer) = event.node.as_deref()
                && let Some(own_event) = OwnEvent::of(report)
            {
                evidence.own_events.entry(writer).or_default().push((event.at, own_event));
            }
        }
        evidence
    }

    /// Decides what really happened to a node that a report removes; `None` for any other report.
    fn judge(&self, report: &Report) -> Option<Verdict> {
        let Fact::Member { node, state: Membership::Removed } = &report.event.fact else {
            return None;
        };
        let at = report.event.at;
        let Some(reporter) =
            report.event.node.as_deref().filter(|reporter| !report.is_agreed && reporter != node)
        else {
            return Some(if self.keeps_logging(node, at) {
                Verdict::CutOff
            } else {
                Verdict::Down
            });
        };

        let reporter_lost_quorum = self.loses_quorum(reporter, at);
        let has_node_log = self
            .activity
            .get(node)
            .and_then(|times| times.first())
            .is_some_and(|first| *first <= at);
        let node_won_witness = self.shows(node, at, OwnEvent::WonWitness);
        let reporter_won_witness = self.shows(reporter, at, OwnEvent::WonWitness);

        // An excerpt may end early. A node that took part in the split was running all the same.
        let took_part = self.shows(node, at, OwnEvent::Removed(reporter))
            || (node_won_witness && reporter_lost_quorum);
        let is_running = self.keeps_logging(node, at) || (took_part && !self.has_ended(node, at));
        let is_confirmed = reporter_won_witness
            || [OwnEvent::LostQuorum, OwnEvent::Stopped, OwnEvent::Terminated]
                .into_iter()
                .any(|own_event| self.shows(node, at, own_event))
            || self.last_joins.get(node.as_str()).is_some_and(|joined| *joined > at);

        Some(if !is_running {
            if reporter_lost_quorum && !has_node_log {
                Verdict::ReporterLost
            } else {
                Verdict::Down
            }
        } else if reporter_lost_quorum || (node_won_witness && !reporter_won_witness) {
            Verdict::ReporterLost
        } else if is_confirmed {
            Verdict::CutOff
        } else {
            Verdict::Unconfirmed
        })
    }

    /// A node's own events up to a time, newest first, and those after it within [`SPLIT_MS`],
    /// oldest first.
    fn own_events_around(
        &self,
        node: &str,
        at: Time,
    ) -> (impl Iterator<Item = (Time, OwnEvent<'a>)>, impl Iterator<Item = (Time, OwnEvent<'a>)>)
    {
        let own_events = self.own_events.get(node).map_or(&[][..], Vec::as_slice);
        let (before, after) =
            own_events.split_at(own_events.partition_point(|(time, _)| *time <= at));
        (
            before.iter().rev().copied(),
            after.iter().copied().take_while(move |(time, _)| time.0 <= at.0 + SPLIT_MS),
        )
    }

    /// Whether the node shows this event in the split around `at`, which a join or a start bounds
    /// on either side.
    fn shows(&self, node: &str, at: Time, wanted: OwnEvent<'_>) -> bool {
        let is_in_split = |(time, own_event): &(Time, OwnEvent<'a>)| {
            !matches!(own_event, OwnEvent::Started | OwnEvent::SawJoin) && time.0 + SPLIT_MS >= at.0
        };
        let (before, after) = self.own_events_around(node, at);
        before
            .take_while(is_in_split)
            .chain(after.take_while(is_in_split))
            .any(|(_, own_event)| own_event == wanted)
    }

    /// Whether the service that was a member has exited by then, according to its own log.
    fn has_ended(&self, node: &str, at: Time) -> bool {
        let (mut before, _) = self.own_events_around(node, at);
        let last = before.find(|(_, own_event)| {
            !matches!(own_event, OwnEvent::Removed(_) | OwnEvent::LostQuorum)
        });
        matches!(last, Some((_, OwnEvent::Started | OwnEvent::Stopped | OwnEvent::Terminated)))
    }

    /// Whether the service that was a member writes a line soon after `at`.
    fn keeps_logging(&self, node: &str, at: Time) -> bool {
        let times = self.activity.get(node).map_or(&[][..], Vec::as_slice);
        let Some(next) = times.get(times.partition_point(|time| *time < at)) else { return false };

        let (_, mut after) = self.own_events_around(node, at);
        let first_event = after.find(|(_, own_event)| {
            !matches!(own_event, OwnEvent::GainedQuorum | OwnEvent::SawJoin)
        });
        let is_new_service = first_event.is_some_and(|(time, own_event)| {
            own_event == OwnEvent::Started && time.0 <= next.0 + STARTUP_MS
        });
        next.0 <= at.0 + SPLIT_MS && !is_new_service && !self.has_ended(node, at)
    }

    /// Whether the node has no quorum at `at`, or loses quorum because of the removals at that
    /// time.
    fn loses_quorum(&self, node: &str, at: Time) -> bool {
        // `None` for an event that decides nothing, so that the search continues.
        let shows_loss = |(time, own_event): (Time, OwnEvent<'a>)| match own_event {
            OwnEvent::LostQuorum | OwnEvent::Terminated => Some(true),
            OwnEvent::Started
            | OwnEvent::SawJoin
            | OwnEvent::WonWitness
            | OwnEvent::GainedQuorum
            | OwnEvent::Stopped => Some(false),
            // What follows a later removal is due to that one.
            OwnEvent::Removed(_) => (time.0 > at.0 + REGROUP_MS).then_some(false),
        };

        let (mut before, mut after) = self.own_events_around(node, at);
        before.find_map(shows_loss) == Some(true) || after.find_map(shows_loss) == Some(true)
    }
}

impl OwnEvent<'_> {
    fn of(report: &Report) -> Option<OwnEvent<'_>> {
        let is_writer = |node: &String| report.event.node.as_ref() == Some(node);
        match &report.event.fact {
            Fact::Member { state: Membership::Up, .. } => Some(OwnEvent::SawJoin),
            Fact::Member { node, state: Membership::Removed } => Some(OwnEvent::Removed(node)),
            Fact::Member { node, state: Membership::Stopped } if is_writer(node) => {
                Some(OwnEvent::Stopped)
            }
            Fact::Member { node, state: Membership::Terminated } if is_writer(node) => {
                Some(OwnEvent::Terminated)
            }
            Fact::Quorum { is_held } => {
                Some(if *is_held { OwnEvent::GainedQuorum } else { OwnEvent::LostQuorum })
            }
            // Wolfden says this of every new host, with or without a split.
            Fact::WitnessHost { node } if is_writer(node) && !report.is_agreed => {
                Some(OwnEvent::WonWitness)
            }
            Fact::Occurrence { occurrence, .. } => {
                (*occurrence == Occurrence::SERVICE_STARTED).then_some(OwnEvent::Started)
            }
            Fact::Member { .. }
            | Fact::WitnessHost { .. }
            | Fact::State { .. }
            | Fact::Owner { .. }
            | Fact::Paused { .. }
            | Fact::Voters(_)
            | Fact::Vote { .. } => None,
        }
    }
}

/// Updates `losers`, the nodes that are on the losing side of a split.
fn track_losers(losers: &mut BTreeSet<String>, event: &Event, verdict: Option<Verdict>) {
    if let Fact::Member { node, state: Membership::Up } = &event.fact {
        losers.remove(node);
    }

    let Some(writer) = &event.node else { return };
    let is_back = matches!(
        event.fact,
        Fact::Quorum { is_held: true } | Fact::Member { state: Membership::Up, .. }
    );
    if verdict == Some(Verdict::ReporterLost) {
        losers.insert(writer.clone());
    } else if is_back || event.fact.is(Occurrence::SERVICE_STARTED) {
        losers.remove(writer);
    }
}

/// Whether a report is only the view of the losing side. Its resource states count if no other log
/// covers the time.
fn is_mistaken(
    report: &Report,
    losers: &BTreeSet<String>,
    activity: &BTreeMap<String, Vec<Time>>,
) -> bool {
    let Event { at, node, fact, .. } = &report.event;
    if report.is_agreed || !node.as_ref().is_some_and(|node| losers.contains(node)) {
        return false;
    }

    let covers =
        |times: &[Time]| times.first().is_some_and(|first| first <= at) && times.last() >= Some(at);
    let has_better_log =
        || activity.iter().any(|(other, times)| !losers.contains(other) && covers(times));
    matches!(fact, Fact::Owner { .. } | Fact::Voters(_))
        || (matches!(fact, Fact::State { .. }) && has_better_log())
}

/// An object's kind and name, and the reporting node if the report is local to that node.
type Topic = (Kind, Option<String>, Option<String>);

/// Drops reports that repeat another.
///
/// The sequences of lines are aligned for each object: a report is matched with an equal one that
/// its own sequence has not passed yet. So a resource that fails twice in a second has two
/// failures, however many nodes report them.
fn without_duplicates(reports: Vec<Report>) -> Vec<Report> {
    let mut kept: Vec<Report> = Vec::new();
    // Indexes into `kept`, in ascending order.
    let mut by_topic: BTreeMap<Topic, Vec<usize>> = BTreeMap::new();
    let mut last_of_object: BTreeMap<(Kind, Option<String>), usize> = BTreeMap::new();
    // For each topic and sequence, and each kind of fact: the index that the sequence has reached.
    let mut reached: BTreeMap<(Topic, (usize, usize)), Positions> = BTreeMap::new();

    for report in reports {
        let event = &report.event;
        let topic = topic_of(&report);
        let object = (topic.0, topic.1.clone());
        let positions = reached.entry((topic.clone(), report.sequence)).or_default();
        let position = positions
            .iter()
            .rfind(|(kind, _)| *kind == discriminant(&event.fact))
            .map(|(_, index)| *index);

        let earlier = by_topic.entry(topic).or_default();
        let window_ms = if report.has_exact_time { 0 } else { DUPLICATE_WINDOW_MS };
        let is_recent = |index: &usize| kept[*index].event.at.0 + window_ms >= event.at.0;
        let equal: Vec<usize> = earlier
            .iter()
            .rev()
            .copied()
            .take_while(is_recent)
            .filter(|index| kept[*index].event.fact == event.fact)
            .collect();

        // An excerpt may not show that its times are exact, so a match at the same time counts
        // before the oldest.
        let unmatched = || equal.iter().rev().copied().filter(|index| Some(*index) > position);
        let from_other_sequence = unmatched()
            .find(|index| kept[*index].event.at == event.at)
            .or_else(|| unmatched().next());
        // One node has several wordings for one event.
        let reworded = last_of_object.get(&object).copied().filter(|last| equal.contains(last));
        let index = from_other_sequence.or(reworded).unwrap_or(kept.len());

        positions.retain(|(kind, _)| *kind != discriminant(&event.fact));
        positions.push((discriminant(&event.fact), index));
        if index == kept.len() {
            earlier.push(index);
            last_of_object.insert(object, index);
            kept.push(report);
        }
    }
    kept
}

/// For each kind of fact, the index of the kept report that a sequence last matched.
type Positions = Vec<(Discriminant<Fact>, usize)>;

fn topic_of(report: &Report) -> Topic {
    let (kind, name) = report.event.fact.object();
    let is_occurrence = matches!(report.event.fact, Fact::Occurrence { .. });
    let is_local = matches!(report.event.fact, Fact::Quorum { .. })
        || (is_occurrence && (kind == Kind::Cluster || !report.is_agreed));
    let node = if is_local { report.event.node.clone() } else { None };
    (kind, name.map(str::to_owned), node)
}

/// The history so far, and the state that it has led to.
#[derive(Default)]
struct Replay {
    history: Vec<Event>,
    members: BTreeMap<String, Membership>,
    /// Nodes whose service has started and has not joined yet.
    joining: BTreeSet<String>,
    /// When each node last joined.
    joined_at: BTreeMap<String, Time>,
    stopping: BTreeSet<String>,
    quorum: BTreeMap<Option<String>, bool>,
    /// By group: its owner, and since when.
    owners: BTreeMap<String, (String, Time)>,
    voters: Option<Vec<Option<String>>>,
}

impl Replay {
    /// Adds an event to the history unless it changes nothing, and fills in what it omits (rule 4).
    fn apply(&mut self, Report { mut event, is_agreed, .. }: Report) {
        if let Some(writer) = event.node.clone() {
            self.follow_service(&writer, &event, is_agreed);
            // A joining node logs all existing members as joining too.
            if let Fact::Member { node, state: Membership::Up } = &event.fact
                && !is_agreed
                && self.has_just_joined(&writer, event.at)
                && !self.members.contains_key(node)
            {
                self.members.insert(node.clone(), Membership::Up);
            }
        }

        // An excerpt may begin after the removal that a move follows from.
        if let Fact::Owner { from: Some(node), .. } = &event.fact
            && event.move_type() == Some("NodeDown")
            && !self.members.contains_key(node)
        {
            self.set_member(node.clone(), Membership::Removed, &event);
        }

        let is_change = match &mut event.fact {
            Fact::Member { node, state } => {
                let node = node.clone();
                let state = *state;
                self.set_member(node, state, &event);
                return;
            }
            Fact::Owner { group, from, to } => {
                let before = self.owners.insert(group.clone(), (to.clone(), event.at));
                let is_change = before.as_ref().is_none_or(|(owner, since)| {
                    owner != to || since.0 + DUPLICATE_WINDOW_MS < event.at.0
                });
                let before = before.map(|(owner, _)| owner);
                if from.is_none() {
                    *from = before.or_else(|| self.only_lost_node());
                }
                if from.as_deref() == Some(to.as_str()) {
                    *from = None;
                }
                is_change
            }
            Fact::Quorum { is_held } => {
                self.quorum.insert(event.node.clone(), *is_held) != Some(*is_held)
            }
            Fact::Voters(voters) => self.voters.replace(voters.clone()).as_ref() != Some(&*voters),
            Fact::State { .. }
            | Fact::Paused { .. }
            | Fact::Vote { .. }
            | Fact::WitnessHost { .. }
            | Fact::Occurrence { .. } => true,
        };
        if is_change {
            self.history.push(event);
        }
    }

    /// Follows the start, the join and the stop of the writer's service.
    fn follow_service(&mut self, writer: &str, event: &Event, is_agreed: bool) {
        if event.fact.is(Occurrence::SERVICE_STARTED) {
            // The previous service exited, and no log says when. By another node's clock, the join
            // may precede the start.
            let was_member =
                matches!(self.members.get(writer), Some(Membership::Up | Membership::CutOff));
            if was_member && !self.has_just_joined(writer, event.at) {
                self.set_member(writer.to_owned(), Membership::Terminated, event);
            }
            self.joining.insert(writer.to_owned());
            self.stopping.remove(writer);
            self.quorum.remove(&event.node);
        } else if event.fact.is(Occurrence::SERVICE_STOPPING) {
            self.stopping.insert(writer.to_owned());
        }

        let is_member = matches!(
            event.fact,
            Fact::Member { state: Membership::Up, .. }
                | Fact::Quorum { is_held: true }
                | Fact::WitnessHost { .. }
        );
        let is_absent = self.members.get(writer).is_some_and(|state| *state != Membership::Up);
        if is_member && !is_agreed && (self.joining.remove(writer) || is_absent) {
            self.set_member(writer.to_owned(), Membership::Up, event);
        }
    }

    fn has_just_joined(&self, node: &str, now: Time) -> bool {
        self.joined_at.get(node).is_some_and(|at| at.0 + STARTUP_MS >= now.0)
    }

    /// Records the membership that `event` shows, unless nothing has changed.
    fn set_member(&mut self, node: String, state: Membership, event: &Event) {
        use Membership::{CutOff, Isolated, Quarantined, Removed, Stopped, Terminated, Up};

        let state = if matches!(state, Removed | Terminated) && self.stopping.contains(&node) {
            Stopped
        } else {
            state
        };
        let is_change = self.members.get(&node).is_none_or(|before| match state {
            Up | Isolated | Quarantined => *before != state,
            Removed | CutOff => matches!(before, Up | Isolated),
            Stopped | Terminated => matches!(before, Up | Isolated | CutOff),
        });
        if !is_change {
            return;
        }

        if state == Up {
            self.stopping.remove(&node);
            self.joined_at.insert(node.clone(), event.at);
        }
        self.members.insert(node.clone(), state);
        self.history.push(Event { fact: Fact::Member { node, state }, ..event.clone() });
    }

    /// The node whose groups are being taken over, if exactly one node is lost.
    fn only_lost_node(&self) -> Option<String> {
        let is_lost = |state| {
            matches!(state, Membership::Removed | Membership::CutOff | Membership::Terminated)
        };
        let mut lost =
            self.members.iter().filter(|(_, state)| is_lost(**state)).map(|(node, _)| node);
        let first = lost.next()?;
        lost.next().is_none().then(|| first.clone())
    }
}
