//! Groups steps, such as "n1 was killed" and "Web moved to n2", into numbered incidents.
//!
//! A *cause* is a fault or a request that disturbs the cluster, such as a kill or a move. A
//! *repair* undoes a cause, for example by starting a node. Causes and repairs are both called
//! *actions*, and a *consequence* is the cluster's reaction to an action.
//!
//! A consequence is added to the incident of the node or role that it concerns, however late it
//! occurs. Two actions share an incident only if they are parts of one command, or if their effects
//! overlap. An incident is *open* while one of its outages, or its loss of quorum, continues.

use std::collections::{BTreeMap, VecDeque};

use super::commands::{Command, CommandKind};
use super::cuts::Cuts;
use super::events::{Event, NodeDelay};
use super::nodes::Votes;
use super::output::{Incident, IncidentKind, IncidentPhase, Outage};
use super::record::Delay;
use super::text::SystemNames;

/// How many incidents are kept.
const MAX_INCIDENTS: usize = 100;
/// How many steps of an incident are kept. Beyond that, steps in the middle are dropped.
const MAX_STEPS: usize = 40;
/// The cluster's immediate reactions to an action are recorded within this time.
pub(super) const REACTION_MS: u64 = 3_000;
/// A lab carries out the parts of one command, such as `lab kill n1 n2`, within this time.
const SAME_COMMAND_MS: u64 = 1_000;
/// Causes of one kind that are this close together are reported in one sentence.
const SAME_STEP_MS: u64 = 200;
/// A change of the votes is attributed to a stop for this long after the incident's last step.
const VOTE_ADJUSTMENT_MS: u64 = 10_000;
/// A step keeps the reasons of at most this many of its items.
pub(super) const MAX_EXPLAINED: usize = 10;

/// The latest incidents.
#[derive(Clone, Debug, Default)]
pub(super) struct Incidents {
    list: VecDeque<Draft>,
    /// The incident in which quorum was lost, until quorum is regained.
    pub(super) quorum_incident: Option<u64>,
    /// What is cut now, oldest first.
    pub(super) active_cuts: Vec<ActiveCut>,
    /// The incident in which quorum was last forced.
    pub(super) forcing_incident: Option<u64>,
    /// The incident in which each link between two sites was given a harmful delay or loss.
    pub(super) impaired_links: BTreeMap<[String; 2], u64>,
    /// How long the cluster takes to notice the loss of a node; 0 if that is not known.
    pub(super) detection_ms: u64,
    /// The delays that may explain a step that is still to come.
    recent_delays: Vec<NodeDelay>,
}

/// The parts of one injected cut that have not been restored yet.
#[derive(Clone, Debug)]
pub(super) struct ActiveCut {
    pub(super) incident: u64,
    pub(super) since: u64,
    pub(super) cuts: Cuts,
}

impl NodeDelay {
    /// Attaches this delay to an event as its cause, if the event has no known cause, concerns this
    /// node, and happened at about this time.
    fn explain(&self, at: u64, event: &mut Event) {
        let known = match event {
            Event::Silent { node, delay, .. }
                if *node == self.node && self.delay == Delay::LateWakeUp =>
            {
                delay
            }
            // A node also loses its majority when another node is held up.
            Event::LostContact { delay, .. } => delay,
            Event::Interrupted { node, delay, .. } if *node == self.node => delay,
            _unrelated => return,
        };

        // A silence is dated from the last heartbeat before the delay.
        let from = self.until.saturating_sub(self.length_ms + REACTION_MS);
        let is_near = (from..=self.until + REACTION_MS).contains(&at);

        // A slow flush does not delay heartbeats, so a late wake-up is the likelier cause.
        let likelihood = |delay: &NodeDelay| (delay.delay == Delay::LateWakeUp, delay.length_ms);
        if is_near && known.as_ref().is_none_or(|known| likelihood(known) < likelihood(self)) {
            *known = Some(self.clone());
        }
    }
}

/// An incident before it is put into words.
#[derive(Clone, Debug, Default)]
pub(super) struct Draft {
    pub(super) number: u64,
    pub(super) steps: Vec<Step>,
    /// The time of the last thing that happened.
    pub(super) last_at: u64,
    /// The roles that are unavailable, and since when.
    pub(super) unavailable: BTreeMap<String, u64>,
    /// The longest outage of each role that has ended.
    pub(super) ended: BTreeMap<String, Outage>,
    pub(super) is_quorum_lost: bool,
    /// How long the lab's computer was stalled during this incident's outages.
    pub(super) stalled_ms: u64,
}

impl Draft {
    /// The events of all steps, oldest step first.
    pub(super) fn events(&self) -> impl Iterator<Item = &Event> {
        self.steps.iter().flat_map(Step::events)
    }

    /// Removes the command whose effect `item` reports, and gives `item` what only the command knows.
    fn absorb_command(&mut self, item: &mut Item) {
        let is_replaced = |known: &Item| known.is_replaced_by(item.at, &item.event);
        let mut steps = self.steps.iter_mut().rev();
        let Some(replaced) = steps.find_map(|step| {
            let index = step.items.iter().position(is_replaced)?;
            Some(step.items.remove(index))
        }) else {
            return;
        };
        self.steps.retain(|step| !step.items.is_empty());

        match (&mut item.event, replaced.event.command().map(|command| &command.kind)) {
            (Event::Paused { is_drain, .. }, Some(CommandKind::Pause { is_drain: is_asked })) => {
                *is_drain = *is_asked;
            }
            (Event::Failed { is_requested, .. }, _) => *is_requested = true,
            (Event::OfflineAsked { is_indirect, .. }, _) => *is_indirect = false,
            _others => {}
        }
    }
}

/// Events of one kind that are reported together.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) at: u64,
    /// Never empty.
    pub(super) items: Vec<Item>,
}

impl Step {
    /// The event that determines the step's kind and wording.
    pub(super) fn first(&self) -> &Event {
        &self.items[0].event
    }

    pub(super) fn events(&self) -> impl Iterator<Item = &Event> {
        self.items.iter().map(|item| &item.event)
    }

    /// Whether one of the step's events has the same subject as `event`.
    pub(super) fn has_subject_of(&self, event: &Event) -> bool {
        self.events().any(|known| known.name() == event.name())
    }
}

/// An event, with the reasons for it.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) at: u64,
    pub(super) event: Event,
    /// The deciding reasons, one clause each.
    pub(super) reasons: Vec<String>,
    /// Everything that the cluster considered for a decision.
    pub(super) why: Vec<String>,
}

impl Item {
    pub(super) fn new(at: u64, event: Event) -> Item {
        Item { at, event, reasons: Vec::new(), why: Vec::new() }
    }

    /// A command and its direct effect are in the same log entry, and so are recorded together.
    fn is_replaced_by(&self, at: u64, event: &Event) -> bool {
        self.at == at && self.event.command().is_some_and(|command| event.reports(command))
    }

    pub(super) fn because(self, reasons: impl IntoIterator<Item = String>) -> Item {
        Item { reasons: reasons.into_iter().collect(), ..self }
    }
}

impl Incidents {
    pub(super) fn get(&self, number: u64) -> Option<&Draft> {
        self.list.iter().rfind(|draft| draft.number == number)
    }

    fn get_mut(&mut self, number: u64) -> Option<&mut Draft> {
        self.list.iter_mut().rfind(|draft| draft.number == number)
    }

    /// Whether the last thing that an incident reports about a node is that it was thawed.
    pub(super) fn ends_with_thaw(&self, number: u64, node: &str) -> bool {
        let is_about = |event: &&Event| {
            !matches!(event, Event::ShutDown { .. })
                && event.name().is_some_and(|name| name == node)
        };
        let last = self.get(number).and_then(|draft| draft.events().filter(is_about).last());
        matches!(last, Some(Event::Thawed { .. }))
    }

    /// Whether a node has discarded its store a moment ago.
    pub(super) fn has_just_discarded(&self, now: u64, node: &str) -> bool {
        let mut items =
            self.list.iter().flat_map(|draft| &draft.steps).flat_map(|step| &step.items);
        items.any(|item| {
            now <= item.at + SAME_STEP_MS
                && matches!(&item.event, Event::Discarded { node: name } if name == node)
        })
    }

    /// Whether an incident ends with an action of this kind, from which nothing has followed yet.
    pub(super) fn ends_with(&self, number: u64, kind: IncidentKind) -> bool {
        self.get(number)
            .and_then(|draft| draft.steps.last())
            .is_some_and(|step| step.first().incident_kind() == kind)
    }

    /// Whether an incident began with something that happened to this node, has let it join, or has
    /// cost quorum.
    pub(super) fn concerns(&self, number: u64, node: &String) -> bool {
        self.get(number).is_some_and(|draft| {
            let mut leading = draft.events().take_while(|event| event.is_action());
            let has_joined = draft
                .events()
                .any(|event| matches!(event, Event::Joined { node: name } if name == node));
            draft.is_quorum_lost || has_joined || leading.any(|event| event.nodes().contains(&node))
        })
    }

    /// Whether an incident has a fault or a request, and not only repairs.
    pub(super) fn has_cause(&self, number: u64) -> bool {
        self.get(number)
            .is_some_and(|draft| draft.events().any(|event| event.phase() == IncidentPhase::Cause))
    }

    /// The time of an incident's last repair.
    pub(super) fn last_repair_at(&self, number: u64) -> Option<u64> {
        let mut steps = self.get(number)?.steps.iter();
        steps.rfind(|step| step.first().phase() == IncidentPhase::Repair).map(|step| step.at)
    }

    /// `number`, if that incident has not been dropped.
    pub(super) fn if_kept(&self, number: Option<u64>) -> Option<u64> {
        number.filter(|number| self.get(*number).is_some())
    }

    /// `number`, if that incident is open.
    pub(super) fn if_open(&self, number: Option<u64>) -> Option<u64> {
        number.filter(|number| self.get(*number).is_some_and(|draft| self.is_open(draft)))
    }

    fn is_open(&self, draft: &Draft) -> bool {
        !draft.unavailable.is_empty() || self.quorum_incident == Some(draft.number)
    }

    /// Begins an incident, whose first step the caller adds.
    pub(super) fn begin(&mut self) -> u64 {
        let number = self.list.back().map_or(1, |last| last.number + 1);
        if self.list.len() == MAX_INCIDENTS {
            self.list.pop_front();
        }
        self.list.push_back(Draft { number, ..Draft::default() });
        number
    }

    /// The latest incident, if nothing has followed from its actions yet, and `event` belongs with
    /// them.
    fn simultaneous_with(&self, now: u64, event: &Event) -> Option<u64> {
        let draft = self.list.back()?;
        let belongs = |other: &Event| {
            let is_alike = other.incident_kind() == event.incident_kind()
                || other.affects_membership() && event.affects_membership();
            let is_same_command = is_alike && now <= draft.last_at + SAME_COMMAND_MS;
            // The cluster has not noticed the earlier fault yet, and will deal with both at once.
            let overlaps = event.adds_to(other) && now <= draft.last_at + self.detection_ms;
            other.is_action() && (is_same_command || overlaps)
        };
        draft.events().all(belongs).then_some(draft.number)
    }

    /// The incident of the command that was given just now, and whose effect `event` reports.
    pub(super) fn of_command(&self, now: u64, event: &Event) -> Option<u64> {
        let has_command = |draft: &&Draft| {
            let mut items = draft.steps.iter().flat_map(|step| &step.items);
            draft.last_at == now && items.any(|item| item.is_replaced_by(now, event))
        };
        self.list.iter().rfind(has_command).map(|draft| draft.number)
    }

    /// Adds a cause, and returns the number of its incident.
    pub(super) fn add_cause(&mut self, now: u64, event: Event) -> u64 {
        let number = self
            .of_command(now, &event)
            .or(self.quorum_incident)
            .or_else(|| self.simultaneous_with(now, &event))
            .unwrap_or_else(|| self.begin());
        self.add(number, now, event);
        number
    }

    /// Like [`Incidents::add_cause`], but uses `incident` if there is one.
    pub(super) fn add_cause_to(&mut self, incident: Option<u64>, now: u64, event: Event) -> u64 {
        let Some(number) = self.of_command(now, &event).or(self.if_kept(incident)) else {
            return self.add_cause(now, event);
        };
        self.add(number, now, event);
        number
    }

    /// The incident for a change of the configuration. A series of changes from which nothing has
    /// followed is one incident, so that it does not crowd out the others.
    pub(super) fn for_preparation(&mut self) -> u64 {
        let is_preparation = |event: &Event| event.command().is_some_and(Command::is_preparation);
        match self.list.back() {
            Some(draft) if draft.events().all(is_preparation) => draft.number,
            _ => self.begin(),
        }
    }

    /// Adds a delay. A node reports a delay only when it is over, so the steps that the delay
    /// explains may have been added already.
    pub(super) fn add_delay(&mut self, delay: NodeDelay) {
        for step in self.list.iter_mut().flat_map(|draft| &mut draft.steps) {
            for item in &mut step.items {
                delay.explain(step.at, &mut item.event);
            }
        }

        self.recent_delays.retain(|earlier| earlier.until + REACTION_MS >= delay.until);
        self.recent_delays.push(delay);
    }

    /// Adds a stall of the lab's computer to the incidents whose outages it has lengthened.
    pub(super) fn add_stall(&mut self, from: u64, until: u64) {
        for draft in &mut self.list {
            let ended =
                draft.ended.values().map(|outage| (outage.from, outage.to.unwrap_or(until)));
            let outages = ended.chain(draft.unavailable.values().map(|since| (*since, until)));
            let overlaps =
                outages.map(|(start, end)| end.min(until).saturating_sub(start.max(from)));
            draft.stalled_ms += overlaps.max().unwrap_or(0);
        }
    }

    /// Adds a forced quorum, and returns the number of its incident. If `node_incident` ends with
    /// the start of this node, the forced quorum replaces that step.
    pub(super) fn add_forced(&mut self, now: u64, node: &str, node_incident: Option<u64>) -> u64 {
        let forced = Event::Forced { node: node.to_owned() };
        if let Some(draft) = node_incident.and_then(|number| self.get_mut(number))
            && let Some(step) = draft.steps.last_mut()
            && let [item] = step.items.as_mut_slice()
            && matches!(&item.event, Event::Started { node: started, .. } if started == node)
        {
            item.event = forced;
            return draft.number;
        }
        self.add_cause(now, forced)
    }

    /// Adds a repair, and returns the number of its incident. `awaited_by` is an incident that the
    /// repair may end.
    pub(super) fn add_repair(&mut self, now: u64, event: Event, awaited_by: Option<u64>) -> u64 {
        let number = self
            .of_command(now, &event)
            .or(self.quorum_incident)
            .or(self.if_kept(awaited_by))
            .or_else(|| self.simultaneous_with(now, &event))
            .unwrap_or_else(|| self.begin());
        self.add(number, now, event);
        number
    }

    /// The latest incident, if it has had a repair just now.
    pub(super) fn just_repaired(&self, now: u64) -> Option<u64> {
        let is_recent = |step: &Step| {
            let is_repair = step.first().phase() == IncidentPhase::Repair;
            is_repair && step.first().command().is_none() && now <= step.at + REACTION_MS
        };
        self.list.back().filter(|draft| draft.steps.iter().any(is_recent)).map(|draft| draft.number)
    }

    /// Adds an event that needs no reasons.
    pub(super) fn add(&mut self, number: u64, now: u64, event: Event) {
        self.add_item(number, Item::new(now, event));
    }

    /// Adds a reason to the last thing that an incident reports about a node.
    pub(super) fn add_reason(&mut self, number: u64, node: &str, reason: String) {
        let Some(draft) = self.get_mut(number) else { return };
        let mut items = draft.steps.iter_mut().flat_map(|step| &mut step.items);
        if let Some(item) = items.rfind(|item| item.event.name().is_some_and(|name| name == node)) {
            item.reasons.push(reason);
        }
    }

    /// Adds an item to an incident, if the incident is still kept. Items of the same kind that are
    /// close in time and follow the same action are merged into one step.
    pub(super) fn add_item(&mut self, number: u64, mut item: Item) {
        let now = item.at;
        for delay in &self.recent_delays {
            delay.explain(now, &mut item.event);
        }

        let Some(draft) = self.get_mut(number) else { return };
        draft.absorb_command(&mut item);
        let event = &item.event;
        draft.last_at = now;
        draft.is_quorum_lost |= matches!(event, Event::QuorumLost(_));

        let steps = &mut draft.steps;
        let merge_into = if event.is_action() {
            steps
                .last_mut()
                .filter(|step| step.first().is_same_kind(event) && now <= step.at + SAME_STEP_MS)
        } else {
            // An item must not be listed ahead of an earlier event of the same object.
            steps
                .iter_mut()
                .rev()
                .take_while(|step| !step.first().is_action() && !step.has_subject_of(event))
                .find(|step| step.first().is_same_kind(event))
                .filter(|step| now <= step.at + REACTION_MS)
        };

        let Some(step) = merge_into else {
            if steps.len() == MAX_STEPS {
                steps.remove(MAX_STEPS / 2);
            }

            // Records of the same instant come in no particular order, but a detection or a join
            // must be listed before the new owner that results from it.
            let precedes_new_owner =
                event.phase() == IncidentPhase::Detection || matches!(event, Event::Joined { .. });
            let is_later = |step: &Step| {
                precedes_new_owner && step.at == now && matches!(step.first(), Event::Assigned(_))
            };
            let index = steps.iter().position(is_later).unwrap_or(steps.len());
            steps.insert(index, Step { at: now, items: vec![item] });
            return;
        };

        if let Event::Cut(known) | Event::Restored(known) = &mut step.items[0].event
            && let Event::Cut(cuts) | Event::Restored(cuts) = event
        {
            known.extend(Cuts::clone(cuts));
            return;
        }

        if event.is_action() && event.command().is_none() && step.has_subject_of(event) {
            return;
        }
        if step.items.len() >= MAX_EXPLAINED {
            item = Item::new(now, item.event);
        }
        step.items.push(item);
    }

    /// Adds a join. A node learns of its admission a moment after the other nodes, so the join is
    /// listed ahead of a move to it that they have begun since `admitted_at`.
    pub(super) fn add_join(&mut self, number: u64, now: u64, node: &str, admitted_at: u64) {
        let since = admitted_at.max(now.saturating_sub(REACTION_MS));
        let item = Item::new(now, Event::Joined { node: node.to_owned() });
        let is_consequence = |step: &Step| {
            let is_move_there = match step.first() {
                Event::FailingBack { .. } => true,
                other => other.assignment().is_some_and(|assignment| assignment.node == node),
            };
            is_move_there && step.at >= since
        };
        if let Some(draft) = self.get_mut(number)
            && draft.steps.len() < MAX_STEPS
            && let Some(index) = draft.steps.iter().position(is_consequence)
        {
            let at = draft.steps[index].at;
            draft.steps.insert(index, Step { at, items: vec![item] });
            draft.last_at = now;
        } else {
            self.add_item(number, item);
        }
    }

    /// Attributes adjusted votes to the latest action, if that is the recent stop of one of the
    /// nodes that have `left`.
    pub(super) fn add_adjusted_votes(&mut self, now: u64, left: &[&String], votes: &Votes) {
        if let Some(draft) = self.list.back_mut()
            && now <= draft.last_at + VOTE_ADJUSTMENT_MS
            && let Some(step) = draft.steps.iter_mut().rfind(|step| step.first().is_action())
            && step.events().filter_map(Event::name).any(|name| left.contains(&name))
            && let Event::Stopped { adjusted_votes, .. } = &mut step.items[0].event
        {
            *adjusted_votes = Some(votes.clone());
        }
    }

    /// Inserts a past step that has turned out to matter, unless it predates the incident.
    pub(super) fn insert(&mut self, number: u64, step: Step) {
        let Some(draft) = self.get_mut(number) else { return };
        let index = draft.steps.partition_point(|known| known.at <= step.at);
        if index > 0 && draft.steps.len() < MAX_STEPS {
            draft.steps.insert(index, step);
        }
    }

    pub(super) fn begin_outage(&mut self, number: u64, role: &str, now: u64) {
        if let Some(draft) = self.get_mut(number) {
            draft.unavailable.insert(role.to_owned(), now);
        }
    }

    /// Forgets an outage that had no length, or during which the role may have served all along.
    pub(super) fn cancel_outage(&mut self, number: u64, role: &str) {
        if let Some(draft) = self.get_mut(number) {
            draft.unavailable.remove(role);
        }
    }

    pub(super) fn end_outage(&mut self, role: &str, outage: &Outage) {
        let Some(draft) = self.get_mut(outage.incident) else { return };
        draft.unavailable.remove(role);
        // Both outages have ended, so `length` ignores its argument, the current time.
        if draft.ended.get(role).is_none_or(|longest| longest.length(0) < outage.length(0)) {
            draft.ended.insert(role.to_owned(), outage.clone());
        }
    }

    /// Moves a role's outages to its new name.
    pub(super) fn rename_role(&mut self, old: &str, new: &str) {
        for draft in &mut self.list {
            if let Some(since) = draft.unavailable.remove(old) {
                draft.unavailable.insert(new.to_owned(), since);
            }
            if let Some(outage) = draft.ended.remove(old) {
                draft.ended.insert(new.to_owned(), outage);
            }
        }
    }

    /// `waits` has what each unfinished incident is waiting for, which becomes its last step.
    pub(super) fn describe(
        &self,
        now: u64,
        system: &SystemNames,
        mut waits: BTreeMap<u64, Vec<Event>>,
    ) -> Vec<Incident> {
        let describe = |draft: &Draft| {
            let is_open = self.is_open(draft);
            let Some(events) = waits.remove(&draft.number) else {
                return draft.describe(is_open, now, system);
            };

            let mut draft = draft.clone();
            let at = draft.last_at;
            let items = events.into_iter().map(|event| Item::new(at, event)).collect();
            draft.steps.push(Step { at, items });
            draft.describe(is_open, now, system)
        };
        self.list.iter().filter_map(describe).collect()
    }
}
