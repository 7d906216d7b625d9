//! The [`History`] of an imported cluster: its events become the records that a live cluster's
//! history is made from.
//!
//! A log says less than a node's records, so this fills in five things, and leaves the rest
//! unknown:
//!
//! 1. Before its first event, an object was in the state that this event leaves. But a resource whose
//!    first event is its start after a move was online on the former owner.
//! 2. A resource that goes offline in an orderly way is still wanted online only if its role moves
//!    or fails at that time.
//! 3. When a node loses quorum and no log shows that others went on without it, nothing is known of
//!    those others.
//! 4. A node that is declared down has been silent for the detection time, or since its last event
//!    if that is later.
//! 5. A node that logs the removal of others and then loses quorum has only lost contact with them.
//!
//! The comments below refer to these as rules 1 to 5. A lane is the timeline of one node or role in
//! the history.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use wolfden_api::Guid;
use wolfden_api::codes::events::RCM_RESOURCE_FAILURE;
use wolfden_api::rpc::Kind;
use wolfden_config::CORE_GROUP_NAMES;
use wolfden_engine::state::model::dependency::Expression;
use wolfden_engine::{Activity, MembershipPhase};
use wolfden_history::{
    self as record, History, HistoryBuilder, Member, MemberState, NodeReport, Process, Record,
    Replicated, Role, RoleResource, Version,
};

use super::Imported;
use super::history::{Event, Fact, Membership, Occurrence, api_state};
use super::log_line::LineText;

/// Maximum number of events in a history; the newest are kept.
const MAX_EVENTS: usize = 20_000;
/// The history begins this long before the first event and ends this long after the last, so that
/// both show.
const MARGIN_MS: u64 = 1_000;
/// The cause of a resource's stop is logged at most this long before it.
const CAUSE_MS: u64 = 10_000;
/// A move is complete, or a split decided, this long after it has begun.
const OUTCOME_MS: u64 = 100_000;
/// The detection time of current versions of Windows (reference 7.2). It is used if the cluster's
/// own is not known.
const DEFAULT_DETECTION_MS: u64 = 20_000;
/// How many events before or after one are searched for its cause or its outcome.
const MAX_NEIGHBOURS: usize = 2_000;

/// What cluster logs record, for the dashboard and for reports. Times are ms since 1970, UTC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct LogHistory {
    pub history: History,
    /// How many older events are not in it.
    pub left_out: usize,
    /// The lines of its events, and the warnings between them; oldest first.
    pub lines: Vec<LogLine>,
}

/// A line of a cluster log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct LogLine {
    pub at: u64,
    /// The node that wrote it, if the log identifies it.
    pub node: Option<String>,
    /// `Information`, `Warning` or `Error`.
    pub level: &'static str,
    pub component: String,
    pub text: String,
    /// A few words for an event that matters and that no lane shows, such as
    /// `SQL was not failed over`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flag: Option<String>,
}

/// The history of the imported logs; `None` if no file records an event.
#[must_use]
pub fn log_history(imported: &Imported) -> Option<LogHistory> {
    let left_out = imported.history.len().saturating_sub(MAX_EVENTS);
    let events = &imported.history[left_out..];
    let first = events.first()?.at.0;
    let last = events.last()?.at.0;

    let detection_ms = detection_ms(imported);
    let first_silence = events.iter().find(|event| implies_silence(&event.fact));
    let start =
        first_silence.map_or(first, |event| first.min(event.at.0.saturating_sub(detection_ms)));

    let mut converter =
        Converter::new(imported, events, start.saturating_sub(MARGIN_MS), detection_ms);
    for index in 0..events.len() {
        converter.add(index);
    }

    let warnings =
        imported.warnings.iter().filter(|warning| left_out == 0 || warning.at.0 >= first);
    let mut lines: Vec<LogLine> =
        warnings.map(|line| LogLine::new(line.at.0, line.node.clone(), &line.text)).collect();
    lines.extend(events.iter().map(LogLine::of_event));
    lines.sort_by_key(|line| line.at);
    // One line may report several events.
    lines.dedup();

    Some(LogHistory { history: converter.builder.history(last + MARGIN_MS), left_out, lines })
}

/// How long a node is silent before it is declared down: as Wolfden's own logs say, or else as the
/// cluster is configured.
fn detection_ms(imported: &Imported) -> u64 {
    let parse_silence_ms = |text: &str| {
        let (_, rest) = text.split_once("no heartbeat for ")?;
        let (number, _) = rest.split_once(" ms")?;
        number.parse::<u32>().ok()
    };
    let logged = imported
        .warnings
        .iter()
        .filter_map(|line| parse_silence_ms(&line.text))
        .max()
        .map(u64::from);
    let configured =
        || Some(wolfden_config::build_cluster(&imported.document).ok()?.config.detection_time().0);
    logged.or_else(configured).unwrap_or(DEFAULT_DETECTION_MS)
}

/// Whether a fact shows that heartbeats were missed. `CutOff` counts, because a node that keeps
/// logging after its removal may have been frozen until then.
fn implies_silence(fact: &Fact) -> bool {
    use Membership::{CutOff, Isolated, Quarantined, Removed};
    matches!(fact, Fact::Member { state: Removed | CutOff | Isolated | Quarantined, .. })
}

impl LogLine {
    fn new(at: u64, node: Option<String>, text: &str) -> LogLine {
        let LineText { level, component, message } = LineText::parse(text);
        let level = match level {
            "ERR" => "Error",
            "WARN" => "Warning",
            _ => "Information",
        };
        LogLine {
            at,
            node,
            level,
            component: component.to_owned(),
            text: message.to_owned(),
            flag: None,
        }
    }

    fn of_event(event: &Event) -> LogLine {
        let flag = match &event.fact {
            Fact::Occurrence { occurrence, name } if occurrence.is_flagged => {
                let subject = name.as_deref().or(event.node.as_deref()).unwrap_or("the service");
                Some(format!("{subject} {}", occurrence.phrase))
            }
            _ => None,
        };
        LogLine { flag, ..LogLine::new(event.at.0, event.node.clone(), &event.text) }
    }
}

/// Converts events to records, one at a time, and tracks the state that they lead to.
struct Converter<'a> {
    events: &'a [Event],
    builder: HistoryBuilder,
    now: u64,
    record_count: u64,
    detection_ms: u64,
    /// The role of each resource. A resource that is missing here is shown as a role by itself.
    role_of: BTreeMap<&'a str, &'a str>,
    /// Roles with a resource whose state is known. Any other role is treated as a single resource
    /// with the role's state.
    roles_with_states: BTreeSet<&'a str>,
    roles: BTreeMap<&'a str, Role>,
    membership: record::Membership,
    /// Whether a node without a line about its vote has one. False while nothing is known of votes.
    has_vote_by_default: bool,
    without_quorum: BTreeSet<&'a str>,
    /// Nodes whose service is known to have exited.
    ended: BTreeSet<&'a str>,
    /// Members of which nothing is known, by rule 3.
    unaccounted: BTreeSet<String>,
    /// Members that were removed by a node which is about to lose quorum (rule 5).
    missed: Vec<&'a str>,
}

impl<'a> Converter<'a> {
    /// Reconstructs the roles and members as they were before the first event, and records them at
    /// the time `start`.
    fn new(
        imported: &'a Imported,
        events: &'a [Event],
        start: u64,
        detection_ms: u64,
    ) -> Converter<'a> {
        let resources = imported.document.resources();
        let role_of: BTreeMap<&str, &str> = resources
            .map(|(group, resource)| (resource.name.as_str(), group.name.as_str()))
            .collect();
        let has_fact =
            |is_wanted: fn(&Fact) -> bool| events.iter().any(|event| is_wanted(&event.fact));
        let mut converter = Converter {
            events,
            builder: HistoryBuilder::default(),
            now: start,
            record_count: 0,
            detection_ms,
            role_of,
            roles_with_states: BTreeSet::new(),
            roles: BTreeMap::new(),
            membership: record::Membership::default(),
            has_vote_by_default: has_fact(|fact| matches!(fact, Fact::Vote { .. })),
            without_quorum: BTreeSet::new(),
            ended: BTreeSet::new(),
            unaccounted: BTreeSet::new(),
            missed: Vec::new(),
        };

        converter.set_initial_roles(imported);
        let is_unseen =
            |role: &&str| !converter.roles.contains_key(role) && !CORE_GROUP_NAMES.contains(role);
        if converter.role_of.values().any(is_unseen) {
            converter.builder = HistoryBuilder::with_unseen_roles();
        }
        converter.set_initial_members(imported);
        converter.record_membership();
        for name in converter.roles.keys().copied().collect::<Vec<_>>() {
            converter.record_role(name);
        }
        converter
    }

    /// Reconstructs the roles as they were before the first event (rule 1).
    fn set_initial_roles(&mut self, imported: &'a Imported) {
        let listed = |kind| {
            let states = imported.state.iter().filter(move |state| state.kind == kind);
            states.map(|state| (state.name.as_str(), state.value.as_str()))
        };
        let mut resources: BTreeMap<&str, &str> = listed(Kind::Resource).collect();
        let mut owners: BTreeMap<&str, Option<&str>> =
            listed(Kind::Group).map(|(role, on)| (role, Some(on))).collect();

        let mut role_states = BTreeMap::new();
        // By role: the objects whose first event so far is a start, each with its time.
        let mut starts: BTreeMap<&str, BTreeMap<(Kind, &str), u64>> = BTreeMap::new();
        // Backwards, so that the first event of each object is the one that stays.
        for event in self.events.iter().rev() {
            if let Fact::State { kind, name, from, to } = &event.fact {
                let (states, role) = match kind {
                    Kind::Resource => (&mut resources, self.role_name(name)),
                    _group => (&mut role_states, name.as_str()),
                };
                states.insert(name.as_str(), from.as_str());

                let starts = starts.entry(role).or_default();
                if api_state(from) != "Online"
                    && matches!(api_state(to), "Online" | "OnlinePending")
                {
                    starts.insert((*kind, name), event.at.0);
                } else {
                    starts.remove(&(*kind, name.as_str()));
                }
            } else if let Fact::Owner { group, from, .. } = &event.fact {
                owners.insert(group, from.as_deref());
                let started = starts.remove(group.as_str()).into_iter().flatten();
                for ((kind, name), _) in
                    started.filter(|(_, at)| from.is_some() && *at <= event.at.0 + OUTCOME_MS)
                {
                    let states =
                        if kind == Kind::Resource { &mut resources } else { &mut role_states };
                    states.insert(name, "Online");
                }
            }
        }

        self.roles_with_states = resources.keys().map(|name| self.role_name(name)).collect();
        // One entry per resource: its role, its name and its state.
        let mut states: Vec<(&str, &str, Option<&str>)> = resources
            .into_iter()
            .map(|(name, state)| (self.role_name(name), name, Some(state)))
            .collect();

        let named_roles: BTreeSet<&str> =
            role_states.keys().chain(owners.keys()).copied().collect();
        // A role of which only the owner is known has a lane if it moves.
        let moved: BTreeSet<&str> = (self.events.iter())
            .filter_map(|event| {
                matches!(event.fact, Fact::Owner { .. }).then(|| event.fact.object().1)?
            })
            .collect();
        // If the logs report states, a role without known resources is most likely empty.
        let has_states = self.events.iter().any(|event| matches!(event.fact, Fact::State { .. }));
        let with_resources: BTreeSet<&str> = self.role_of.values().copied().collect();
        let may_run = |role: &str| !has_states || with_resources.contains(role);
        for role in named_roles.into_iter().filter(|role| !self.roles_with_states.contains(role)) {
            let state = role_states.get(role).copied();
            if state.is_some() || (moved.contains(role) && may_run(role)) {
                states.push((role, role, state));
            }
        }

        let alternatives =
            alternative_providers(imported, &states.iter().map(|(_, name, _)| *name).collect());
        for (id, (role, name, state)) in (1..).map(Guid).zip(states) {
            let role = self.roles.entry(role).or_insert_with(|| Role {
                id,
                name: role.to_owned(),
                is_system: CORE_GROUP_NAMES.contains(&role),
                is_available_storage: role == CORE_GROUP_NAMES[1],
                owner: owners
                    .get(role)
                    .copied()
                    .flatten()
                    .filter(|owner| !owner.is_empty())
                    .map(str::to_owned),
                is_owner_preferred: false,
                moving: None,
                reasons: Vec::new(),
                failure_decision: None,
                may_run_isolated: false,
                stop_reason: None,
                origin: None,
                waiting: Vec::new(),
                moving_to: None,
                resources: Vec::new(),
            });
            role.resources.push(RoleResource {
                id,
                name: name.to_owned(),
                // An excerpt may mention only a provider, so a role serves while everything that it
                // needs is online.
                uses_storage: false,
                is_top_level: !alternatives.contains(name),
                is_wanted: state != Some("Offline"),
                activity: state.map(activity_in),
                failure: state
                    .filter(|state| api_state(state) == "Failed")
                    .map(|_| "the log does not say why".to_owned()),
                is_left_failed: state == Some("Failed"),
            });
        }
    }

    /// All nodes that the logs name are members, except for those whose first event is their join.
    fn set_initial_members(&mut self, imported: &'a Imported) {
        let listed = imported.state.iter().filter(|state| state.kind == Kind::Node);
        let is_down = |value: &str| matches!(value, "Down" | "Quarantined");
        let mut states: BTreeMap<&str, Option<MemberState>> = listed
            .map(|node| {
                (
                    node.name.as_str(),
                    Some(if is_down(&node.value) { MemberState::Fenced } else { MemberState::Up }),
                )
            })
            .collect();

        // Backwards, so that each node's first event decides. `None` means that it joins later.
        for event in self.events.iter().rev() {
            for node in event.node.as_deref().into_iter().chain(named_nodes(&event.fact)) {
                states.entry(node).or_insert(Some(MemberState::Up));
            }
            if let Fact::Member { node, state } = &event.fact {
                states.insert(node, (*state != Membership::Up).then_some(MemberState::Up));
            }
        }

        let owners: Vec<String> =
            self.roles.values().filter_map(|role| role.owner.clone()).collect();
        for owner in &owners {
            states.entry(owner).or_insert(Some(MemberState::Up));
        }

        for (name, state) in states {
            if let Some(state) = state {
                self.member(name).state = state;
            }
        }
    }

    /// Converts the event at `index` to records; call this for each event in order. A group's own
    /// state changes are ignored if the state of any of its resources is known.
    fn add(&mut self, index: usize) {
        let events = self.events;
        let event = &events[index];
        self.now = event.at.0;
        let before = self.membership.clone();

        match &event.fact {
            Fact::State { kind: Kind::Group, name, .. }
                if self.roles_with_states.contains(name.as_str()) => {}
            Fact::State { kind: Kind::Group, name, from, to } => {
                self.change_state(index, name, name, from, to)
            }
            Fact::State { name, from, to, .. } => {
                self.change_state(index, self.role_name(name), name, from, to)
            }
            Fact::Owner { group, to, .. } => self.change_owner(index, group, to),
            Fact::Member { node, state } => self.change_member(index, node, *state),
            Fact::Paused { node, is_paused } => self.member(node).is_paused = *is_paused,
            Fact::Quorum { is_held } => {
                if let Some(node) = &event.node {
                    self.change_quorum(index, node, *is_held);
                }
            }
            Fact::Voters(voters) => {
                self.has_vote_by_default = false;
                for node in &mut self.membership.nodes {
                    node.has_vote = false;
                }
                if let Some(witness) = &mut self.membership.witness {
                    witness.has_vote = false;
                }

                for voter in voters {
                    self.set_vote(voter.as_deref(), true);
                }
            }
            Fact::Vote { node, has_vote } => self.set_vote(node.as_deref(), *has_vote),
            Fact::WitnessHost { node } => {
                self.membership.witness.get_or_insert_default().host = Some(node.clone())
            }
            Fact::Occurrence { occurrence, name } => {
                self.apply_occurrence(*occurrence, name.as_deref(), event.node.as_deref())
            }
        }

        if self.membership != before {
            self.record_membership();
        }
    }

    /// Records the state change of the resource `name`, using the events around `index` to infer
    /// whether the resource failed and whether it is still wanted online (rule 2). For a role that
    /// is treated as a single resource, `name` is the role's name.
    fn change_state(&mut self, index: usize, role: &'a str, name: &str, from: &str, to: &str) {
        let is_terminated = to.contains("Terminat");
        let is_failure = |event: &Event| match &event.fact {
            Fact::State { name: failed, to, .. } => failed == name && api_state(to) == "Failed",
            _ => false,
        };
        // A resource that has failed may be terminated before a line says so.
        let failure_offset = if is_terminated {
            around(self.events, index, 0, CAUSE_MS).position(is_failure)
        } else {
            None
        };
        let logged_reason = self.failure_before(index + failure_offset.unwrap_or(0), name);
        let stays_wanted = api_state(from) != "Online" || self.is_disturbed(index, role);

        let mut resources =
            self.roles.get_mut(role).into_iter().flat_map(|role| &mut role.resources);
        let Some(resource) = resources.find(|resource| resource.name == name) else { return };

        // A resource that is terminated, or stopped before it came online, counts as stopped at
        // once.
        let was_up = matches!(resource.activity, Some(Activity::Online | Activity::Stopping));
        resource.activity = Some(match activity_in(to) {
            Activity::Stopping if is_terminated || !was_up => Activity::Stopped,
            activity => activity,
        });
        resource.is_left_failed = to == "Failed" && !restarts_soon(self.events, index, name);

        match api_state(to) {
            "Online" | "OnlinePending" => {
                resource.is_wanted = true;
                resource.failure = None;
            }
            state if state == "Failed" || failure_offset.is_some() => {
                resource.is_wanted = true;
                resource.failure.get_or_insert_with(|| {
                    logged_reason.unwrap_or("the log does not say why").to_owned()
                });
            }
            _ => resource.is_wanted &= stays_wanted,
        }

        self.record_role(role);
    }

    /// The reason for a resource's failure, if one was logged shortly before the event at `index`.
    fn failure_before(&self, index: usize, resource: &str) -> Option<&'a str> {
        let mut recent = around(self.events, index, CAUSE_MS, 0);
        let reasons = [
            (Occurrence::HEALTH_CHECK_FAILED, "a health check failed"),
            (Occurrence::ONLINE_FAILED, "it did not come online"),
            (Occurrence::DEADLOCKED, "it hung or crashed"),
        ];

        recent.find_map(|event| {
            let known = reasons
                .iter()
                .find(|(occurrence, _)| event.fact.is(*occurrence))
                .map(|(_, reason)| *reason);
            let reason = match known {
                Some(reason) => reason,
                // Wolfden's own line has the reason.
                None if event.fact.is(Occurrence::RESOURCE_FAILED) => {
                    event.text.split_once("' failed: ")?.1.split(" (event ").next()?
                }
                None => return None,
            };
            (event.fact.object().1 == Some(resource)).then_some(reason)
        })
    }

    /// Whether the role moves, has a failure or loses its node around this event.
    fn is_disturbed(&self, index: usize, role: &str) -> bool {
        let owner = self.roles.get(role).and_then(|role| role.owner.as_deref());
        let is_lost =
            |node: &Member| Some(node.name.as_str()) == owner && node.state != MemberState::Up;
        let moves =
            |event: &Event| matches!(&event.fact, Fact::Owner { group, .. } if group == role);
        let is_cause = |event: &Event| match &event.fact {
            Fact::State { name, to, .. } => {
                api_state(to) == "Failed" && self.role_name(name) == role
            }
            Fact::Occurrence { occurrence, name: Some(name) } => {
                let causes = [
                    Occurrence::MOVE_STARTED,
                    Occurrence::FAILOVER_STARTED,
                    Occurrence::DEADLOCKED,
                ];
                let is_cause = causes.contains(occurrence)
                    || occurrence.event_id == Some(RCM_RESOURCE_FAILURE);
                is_cause && self.role_name(name) == role
            }
            fact => matches!(fact, Fact::Quorum { is_held: false }) || moves(event),
        };

        self.membership.nodes.iter().any(is_lost)
            || around(self.events, index, CAUSE_MS, 0).any(is_cause)
            || around(self.events, index, 0, OUTCOME_MS).any(moves)
    }

    /// Nothing runs on the new owner until a line says so. If none does, what runs there is not
    /// known.
    fn change_owner(&mut self, index: usize, name: &'a str, to: &str) {
        let is_state_logged = around(self.events, index, 0, OUTCOME_MS).any(|event| {
            matches!(
                &event.fact,
                Fact::State { name: object, .. } if self.role_name(object) == name
            )
        });

        if self.events[index].move_type() == Some("Manual") && self.roles.contains_key(name) {
            self.record(record::Fact::Command(record::Command::logged_move(name, to)));
        }

        let Some(role) = self.roles.get_mut(name) else { return };
        role.owner = Some(to.to_owned());
        for resource in role.resources.iter_mut().filter(|resource| resource.is_wanted) {
            resource.activity = is_state_logged.then_some(Activity::Stopped);
        }
        self.record_role(name);
    }

    /// Applies a change of a node's membership, and records the start or exit of its service that
    /// the change implies. A removal logged by a node that is about to lose quorum is postponed
    /// until that loss (rule 5).
    fn change_member(&mut self, index: usize, node: &'a str, state: Membership) {
        self.unaccounted.remove(node);
        if implies_silence(&self.events[index].fact) && self.member(node).state == MemberState::Up {
            self.record_silence(index, node);
            if state == Membership::Removed && loses_quorum_next(self.events, index) {
                self.missed.push(node);
                return;
            }
        }

        let member = self.member(node);
        member.is_quarantined = state == Membership::Quarantined;
        member.state = match state {
            Membership::Up => MemberState::Up,
            Membership::Stopped => MemberState::Left,
            Membership::Removed
            | Membership::CutOff
            | Membership::Terminated
            | Membership::Isolated
            | Membership::Quarantined => MemberState::Removed,
        };

        // If only the next service's start reveals that a service has exited, the exit happened at
        // an unknown earlier time.
        let is_seen_later = self
            .events
            .get(index + 1)
            .is_some_and(|next| next.fact.is(Occurrence::SERVICE_STARTED) && next.at.0 == self.now);
        match state {
            Membership::Up => {
                self.start_service(node);
                if self.without_quorum.remove(node) {
                    self.record_phase(node, MembershipPhase::Member);
                }
            }
            Membership::Stopped | Membership::Terminated if !is_seen_later => {
                // On Windows, a service that has lost quorum exits on purpose.
                let has_crashed =
                    state == Membership::Terminated && !self.without_quorum.contains(node);
                self.ended.insert(node);
                let state = if has_crashed { Process::Crashed } else { Process::Stopped };
                self.record(record::Fact::Process { node: node.to_owned(), state });
            }
            Membership::Stopped
            | Membership::Terminated
            | Membership::Removed
            | Membership::CutOff
            | Membership::Isolated
            | Membership::Quarantined => {}
        }
    }

    /// Records that `node` has gained or lost quorum. A loss applies the postponed removals (rule
    /// 5), and leaves the other members unaccounted for unless a log shows that they continued
    /// without `node` (rule 3).
    fn change_quorum(&mut self, index: usize, node: &'a str, is_held: bool) {
        if self.unaccounted.remove(node) {
            self.member(node).state = MemberState::Up;
        }

        let is_change = if is_held {
            self.without_quorum.remove(node)
        } else {
            self.without_quorum.insert(node)
        };
        if is_change {
            self.record_phase(
                node,
                if is_held { MembershipPhase::Member } else { MembershipPhase::NoQuorum },
            );
        }

        if is_held {
            // The nodes that were unaccounted for are members again, unless their removal is logged
            // next.
            for name in std::mem::take(&mut self.unaccounted) {
                let is_removed = |event: &Event| {
                    matches!(
                        &event.fact,
                        Fact::Member { node, state } if *node == name && *state != Membership::Up
                    )
                };
                if !around(self.events, index, 0, CAUSE_MS).any(is_removed) {
                    self.member(&name).state = MemberState::Up;
                }
            }
            return;
        }

        for name in std::mem::take(&mut self.missed) {
            let member = self.member(name);
            if member.state == MemberState::Up {
                member.state = MemberState::Removed;
            }
        }

        let others_continued = around(self.events, index, OUTCOME_MS, CAUSE_MS).any(|event| {
            let is_removal = |state| matches!(state, Membership::CutOff | Membership::Removed);
            matches!(
                &event.fact,
                Fact::Member { node: removed, state } if removed == node && is_removal(*state)
            )
        });
        if others_continued {
            return;
        }

        // Rule 3: nothing is known of the other members.
        let others =
            self.membership.nodes.iter_mut().filter(|other| other.state == MemberState::Up);
        for other in others.filter(|other| !self.without_quorum.contains(other.name.as_str())) {
            other.state = MemberState::Removed;
            self.unaccounted.insert(other.name.clone());
        }
    }

    /// Records when a node was last heard from, given that the event at `index` reports it missing.
    fn record_silence(&mut self, index: usize, node: &str) {
        let earliest = self.now.saturating_sub(self.detection_ms);
        let is_sign_of_life = |event: &&Event| {
            let has_joined = matches!(
                &event.fact,
                Fact::Member { node: joined, state: Membership::Up } if joined == node
            );
            let has_got_role = matches!(&event.fact, Fact::Owner { to, .. } if to == node);
            has_joined || has_got_role || event.node.as_deref() == Some(node)
        };

        let recent = self.events[..index]
            .iter()
            .rev()
            .take(MAX_NEIGHBOURS)
            .take_while(|event| event.at.0 > earliest);
        let at = recent.filter(is_sign_of_life).map(|event| event.at.0).max().unwrap_or(earliest);
        self.builder.add(Record { at, fact: record::Fact::LastHeard { node: node.to_owned() } });
    }

    fn apply_occurrence(
        &mut self,
        occurrence: Occurrence,
        name: Option<&'a str>,
        writer: Option<&'a str>,
    ) {
        match (name, writer) {
            (_, Some(writer)) if occurrence == Occurrence::SERVICE_STARTED => {
                self.start_service(writer)
            }
            (Some(name), _) if occurrence == Occurrence::EVICTED => {
                self.membership.nodes.retain(|node| node.name != name)
            }
            (Some(name), _) if occurrence == Occurrence::GROUP_DELETED => {
                if let Some(role) = self.roles.remove(name) {
                    self.record_replicated(Replicated::RoleDeleted(role.id));
                }
            }
            (Some(name), _) if occurrence == Occurrence::RESOURCE_DELETED => {
                let role = self.role_name(name);
                if let Some(role) = self.roles.get_mut(role) {
                    role.resources.retain(|other| other.name != name);
                }
                self.record_role(role);
            }
            _ => {}
        }
    }

    fn start_service(&mut self, node: &str) {
        if self.ended.remove(node) {
            self.record(record::Fact::Process { node: node.to_owned(), state: Process::Running });
        }
    }

    /// `None` is the witness.
    fn set_vote(&mut self, voter: Option<&str>, has_vote: bool) {
        match voter {
            Some(node) => self.member(node).has_vote = has_vote,
            None => self.membership.witness.get_or_insert_default().has_vote = has_vote,
        }
    }

    /// The member with this name, which is added if necessary. If the log later changes the node's
    /// vote, a new member starts with the opposite vote. Otherwise it starts with the default.
    fn member(&mut self, name: &str) -> &mut Member {
        let index =
            self.membership.nodes.iter().position(|node| node.name == name).unwrap_or_else(|| {
                let first_change = self.events.iter().find_map(|event| match &event.fact {
                    Fact::Vote { node: Some(node), has_vote } if node == name => Some(*has_vote),
                    _ => None,
                });
                let has_vote =
                    first_change.map_or(self.has_vote_by_default, |is_granted| !is_granted);
                self.membership.nodes.push(Member {
                    name: name.to_owned(),
                    has_vote,
                    ..Member::default()
                });
                self.membership.nodes.len() - 1
            });
        &mut self.membership.nodes[index]
    }

    fn role_name<'b>(&self, resource: &'b str) -> &'b str
    where
        'a: 'b,
    {
        self.role_of.get(resource).copied().unwrap_or(resource)
    }

    fn record_role(&mut self, name: &str) {
        if let Some(role) = self.roles.get(name).cloned() {
            self.record_replicated(Replicated::Role(role));
        }
    }

    fn record_membership(&mut self) {
        self.record_replicated(Replicated::Membership(self.membership.clone()));
    }

    fn record_replicated(&mut self, object: Replicated) {
        self.record_count += 1;
        self.record(record::Fact::Replicated {
            version: Version { index: self.record_count, ..Version::default() },
            object,
        });
    }

    fn record_phase(&mut self, node: &str, phase: MembershipPhase) {
        let report = NodeReport {
            phase,
            lineage: Default::default(),
            is_forced: false,
            is_leaving: false,
            fatal_error: None,
            holds_witness: false,
            has_lost_arbitration: false,
            lacks_latest_database: false,
            is_cut_off_from_clients: false,
            recovery_delay_ms: None,
            is_stop_postponed: false,
            unheard: BTreeSet::new(),
        };
        self.record(record::Fact::Node { node: node.to_owned(), report });
    }

    fn record(&mut self, fact: record::Fact) {
        self.builder.add(Record { at: self.now, fact });
    }
}

/// The providers that are part of an `or` clause, such as the addresses of several subnets. Only
/// the dependencies of the resources in `known` are considered.
fn alternative_providers<'a>(imported: &'a Imported, known: &BTreeSet<&str>) -> BTreeSet<&'a str> {
    let mut alternatives = BTreeSet::new();
    for (group, dependent) in
        imported.document.resources().filter(|(_, resource)| known.contains(resource.name.as_str()))
    {
        let members = || (1..).map(Guid).zip(&group.resources);
        let id_of = |name: &str| {
            members().find(|(_, member)| member.name == name).map_or(Guid(0), |(id, _)| id)
        };
        let expression = dependent
            .depends_on
            .as_ref()
            .and_then(|text| Expression::parse(text, |name| Ok(id_of(name))).ok());

        for set in expression.iter().flat_map(Expression::sets).filter(|set| set.len() > 1) {
            alternatives.extend(
                members()
                    .filter(|(id, _)| set.contains(id))
                    .map(|(_, member)| member.name.as_str()),
            );
        }
    }
    alternatives
}

/// The events from `before_ms` before the one at `index` to `after_ms` after it, but no more than
/// [`MAX_NEIGHBOURS`] each way.
fn around(
    events: &[Event],
    index: usize,
    before_ms: u64,
    after_ms: u64,
) -> impl Iterator<Item = &Event> {
    let at = events[index].at.0;
    let first = events.partition_point(|event| event.at.0 < at.saturating_sub(before_ms));
    let first =
        if before_ms == 0 { index } else { first.max(index.saturating_sub(MAX_NEIGHBOURS)) };
    events[first..]
        .iter()
        .take(index - first + MAX_NEIGHBOURS)
        .take_while(move |event| event.at.0 <= at + after_ms)
}

/// Whether the node that has logged the event at `index` loses quorum before the cluster decides
/// anything more.
fn loses_quorum_next(events: &[Event], index: usize) -> bool {
    let is_decision = |event: &Event| {
        let has_joined = matches!(event.fact, Fact::Member { state: Membership::Up, .. });
        has_joined
            || matches!(
                event.fact,
                Fact::Owner { .. } | Fact::Voters(_) | Fact::Vote { .. } | Fact::WitnessHost { .. }
            )
    };

    let writer = &events[index].node;
    let loss = Fact::Quorum { is_held: false };
    let mut following = around(events, index, 0, CAUSE_MS).take_while(|event| !is_decision(event));
    writer.is_some() && following.any(|event| event.node == *writer && event.fact == loss)
}

/// Whether a resource that has failed at `index` is started again at once.
fn restarts_soon(events: &[Event], index: usize, resource: &str) -> bool {
    around(events, index, 0, CAUSE_MS).any(|event| {
        matches!(
            &event.fact,
            Fact::State { name, to, .. }
                if name == resource && activity_in(to) == Activity::Starting
        )
    })
}

/// The nodes that a fact names, apart from that of a change of membership.
fn named_nodes(fact: &Fact) -> Vec<&str> {
    match fact {
        Fact::Owner { from, to, .. } => from.as_deref().into_iter().chain([to.as_str()]).collect(),
        Fact::Paused { node, .. } | Fact::WitnessHost { node } => vec![node.as_str()],
        Fact::Voters(voters) => voters.iter().flatten().map(String::as_str).collect(),
        Fact::Vote { node, .. } => node.as_deref().into_iter().collect(),
        Fact::Occurrence { occurrence, name } if occurrence.kind == Kind::Node => {
            name.as_deref().into_iter().collect()
        }
        Fact::Occurrence { .. }
        | Fact::State { .. }
        | Fact::Member { .. }
        | Fact::Quorum { .. } => Vec::new(),
    }
}

/// What a resource does in a state, by the state's internal name.
fn activity_in(state: &str) -> Activity {
    match api_state(state) {
        "Online" => Activity::Online,
        "OnlinePending" => Activity::Starting,
        "OfflinePending" => Activity::Stopping,
        _ => Activity::Stopped,
    }
}
