//! Computes a history by applying records in chronological order. After all records of one instant,
//! it updates the incidents, the headline and the lanes (the timeline of each node and role).
//!
//! A *lineage* is one branch of the replicated state. Forcing quorum starts a new one.
//!
//! A *track* holds what is known about one node or role. An *incident* groups a cause, such as a
//! kill, with the events that follow from it. The *headline* summarizes the cluster's state.

use std::collections::{BTreeMap, BTreeSet};

use wolfden_api::{Guid, names};
use wolfden_engine::{Activity, Lineage};

use super::commands::{Command, CommandKind};
use super::connections::Ballot;
use super::cuts::Cuts;
use super::events::{Event, NodeDelay};
use super::faults::{FaultInForce, FaultSpan};
use super::headline::HeadlineContent;
use super::incidents::{ActiveCut, Incidents};
use super::nodes::{NodeTrack, Votes};
use super::output::{
    BallotSpan, Headline, History, NamedKind, NodeLane, QuorumSpan, ResourceLane, RoleStatus, Side,
    SidesSpan, WitnessSpan, WitnessStatus,
};
use super::record::{Fact, Membership, Record, Replicated, Role, Version};
use super::roles::{InjectedFault, Request, Requests, RoleCounts, RoleTrack};
use super::spans::Spans;
use super::text::{SystemNames, sort_key};

/// How many lineages are remembered. There is more than one only after a forced quorum.
const MAX_LINEAGES: usize = 8;
/// A link is taken for the cause of a lost contact only if it loses this much (5 %), or if its round
/// trip takes half of the detection time.
const HARMFUL_LOSS_PPM: u32 = 50_000;
/// How many deleted roles are remembered.
const MAX_DELETED_ROLES: usize = 200;

/// All that is known at one time, and the lanes that have led there.
#[derive(Clone, Debug, Default)]
pub(super) struct HistoryState {
    /// When the lanes begin: as soon as the cluster's nodes are known.
    pub(super) from: Option<u64>,
    pub(super) now: u64,
    pub(super) states: BTreeMap<Lineage, AgreedState>,
    /// The lineage that is shown: the newest that has quorum, or had it last.
    pub(super) lineage: Lineage,
    /// The lineage that was shown at the last update of the nodes.
    pub(super) lineage_of_nodes: Lineage,
    /// Before the first quorum the nodes replay their logs, so changes in the replicated state are
    /// not new events.
    pub(super) has_had_quorum: bool,
    pub(super) nodes: BTreeMap<String, NodeTrack>,
    pub(super) roles: BTreeMap<Guid, RoleTrack>,
    pub(super) counts: RoleCounts,
    /// Whether the cluster has roles that no record mentions.
    pub(super) has_unseen_roles: bool,
    /// Includes former names, which the steps of earlier incidents still use.
    pub(super) system_names: SystemNames,
    /// By resource: the nodes that have last reported it as not stopped.
    pub(super) activities: BTreeMap<Guid, BTreeMap<String, Activity>>,
    /// The role of each resource.
    pub(super) role_of: BTreeMap<Guid, Guid>,
    pub(super) cuts: Spans<Cuts>,
    pub(super) votes: Spans<Votes>,
    pub(super) sides: Spans<Vec<Side>>,
    pub(super) ballots: Spans<Ballot>,
    pub(super) witness: Spans<(WitnessStatus, Option<String>)>,
    pub(super) incidents: Incidents,
    pub(super) requests: Requests,
    /// When the link between each pair of sites was last changed.
    pub(super) link_changes: BTreeMap<[String; 2], u64>,
    /// By resource: the faults that were injected into it, oldest first.
    pub(super) injected: BTreeMap<Guid, Vec<InjectedFault>>,
    /// See [`Fact::SettingUp`].
    is_setting_up: bool,
    pub(super) headlines: Spans<HeadlineContent>,
    pub(super) faults: Spans<Vec<FaultInForce>>,
    /// Whether anything about nodes has changed since the last update.
    pub(super) are_nodes_dirty: bool,
    /// The roles that may have changed since the last update.
    pub(super) dirty_roles: BTreeSet<Guid>,
}

/// The replicated state of one lineage, each part with the log index of its record.
#[derive(Clone, Debug, Default)]
pub(super) struct AgreedState {
    pub(super) membership: Option<(u64, Membership)>,
    /// A role is `None` if it has been deleted.
    roles: BTreeMap<Guid, (u64, Option<Role>)>,
    /// A role that is not in `roles` did not exist at this index.
    complete_at: u64,
    /// The greatest index of any record.
    latest_index: u64,
}

impl AgreedState {
    pub(super) fn role(&self, id: Guid) -> Option<&Role> {
        self.roles.get(&id)?.1.as_ref()
    }

    pub(super) fn role_ids(&self) -> impl Iterator<Item = Guid> {
        self.roles.keys().copied()
    }

    /// Stores a role or, for `None`, its deletion. Returns false, and changes nothing, if the
    /// record at `index` is outdated.
    fn set_role(&mut self, id: Guid, index: u64, role: Option<Role>) -> bool {
        let is_new =
            self.roles.get(&id).map_or(index >= self.complete_at, |(known, _)| index > *known);
        if is_new {
            self.roles.insert(id, (index, role));
        }
        is_new
    }

    fn forget_deleted_roles(&mut self) {
        let deleted =
            || self.roles.values().filter(|(_, role)| role.is_none()).map(|(index, _)| *index);
        if deleted().count() > MAX_DELETED_ROLES
            && let Some(oldest) = deleted().min()
        {
            self.complete_at = self.complete_at.max(oldest);
            self.roles.retain(|_, (index, role)| role.is_some() || *index > oldest);
        }
    }
}

impl HistoryState {
    /// Applies a record. A record from the past takes effect at the current time.
    pub(super) fn apply(&mut self, record: &Record) {
        // An injected fault hits the state that was there before it, even within one millisecond.
        if record.at > self.now || matches!(record.fact, Fact::Process { .. } | Fact::Cuts(_)) {
            self.update();
            self.now = self.now.max(record.at);
        }

        match &record.fact {
            Fact::RecordsBegin { node } => self.on_records_begin(node),
            Fact::RecordsEnd { node } => self.node(node).on_records_end(),
            Fact::Node { node, report } => self.on_report(node, report),
            Fact::Resource { node, resource, activity, failure } => {
                self.on_activity(node, *resource, *activity, failure.as_deref());
            }
            Fact::LastHeard { node } => self.node(node).on_last_heard(),
            Fact::Replicated { version, object } => self.on_replicated(*version, object),
            Fact::Process { node, state } => self.on_process(node, *state),
            Fact::NodeDeleted { node } => self.on_node_deleted(node),
            Fact::Cuts(cuts) => self.on_cuts(cuts),
            Fact::Command(command) => self.on_command(command, None),
            Fact::FaultApplied { node, resource, entry_point, is_harmful } => {
                self.on_fault_applied(node, *resource, *entry_point, *is_harmful);
            }
            Fact::KilledWithStorage { node, resources } => {
                self.on_killed_with_storage(node, resources)
            }
            Fact::SettingUp(is_setting_up) => self.is_setting_up = *is_setting_up,
            Fact::Stalled { length_ms } => {
                self.incidents.add_stall(record.at.saturating_sub(*length_ms), record.at)
            }
            Fact::Delayed { node, delay, length_ms } => {
                self.incidents.add_delay(NodeDelay {
                    node: node.clone(),
                    delay: *delay,
                    length_ms: *length_ms,
                    until: record.at,
                });
            }
        }
    }

    /// Brings the lanes, the incidents and the headline up to date with the records so far.
    pub(super) fn update(&mut self) {
        if !self.are_nodes_dirty && self.dirty_roles.is_empty() {
            return;
        }

        let have_nodes_changed = std::mem::take(&mut self.are_nodes_dirty);
        if have_nodes_changed {
            self.choose_lineage();
            self.update_nodes();
        }

        if self.from.is_some() {
            for id in std::mem::take(&mut self.dirty_roles) {
                self.update_role(id);
            }
            let headline = self.headline();
            self.headlines.set(self.now, headline);
            self.update_faults(have_nodes_changed);
        }
    }

    pub(super) fn membership(&self) -> Option<&Membership> {
        self.states.get(&self.lineage)?.membership.as_ref().map(|(_, membership)| membership)
    }

    /// The track of a node, which is created if necessary. Marks the nodes as changed.
    pub(super) fn node(&mut self, name: &str) -> &mut NodeTrack {
        self.are_nodes_dirty = true;
        self.nodes.entry(name.to_owned()).or_default()
    }

    /// Stores a part of a lineage's replicated state, unless that part is already known at the same
    /// or a later log index. Nodes and roles are updated at once only if this lineage is the one
    /// shown.
    fn on_replicated(&mut self, Version { lineage, index }: Version, object: &Replicated) {
        let state = self.states.entry(lineage).or_default();
        let is_newest = index > state.latest_index;
        state.latest_index = state.latest_index.max(index);

        let mut changed = Vec::new();
        match object {
            // A node that starts or catches up applies commands that are long over.
            Replicated::Commands(commands) => {
                if is_newest && self.has_had_quorum && lineage == self.lineage {
                    commands.iter().for_each(|command| self.on_command(command, Some(index)));
                }
            }
            Replicated::Membership(membership) => {
                if state.membership.as_ref().is_none_or(|(known, _)| index > *known) {
                    state.membership = Some((index, membership.clone()));
                    self.are_nodes_dirty = true;
                    // Report what happened to a node before the consequences for its roles.
                    if self.from.is_some() && lineage == self.lineage {
                        self.update_nodes();
                    }
                }
            }
            Replicated::Roles(ids) => {
                state.complete_at = state.complete_at.max(index);
                changed = state.role_ids().filter(|id| !ids.contains(id)).collect();
                changed.retain(|id| state.set_role(*id, index, None));
            }
            Replicated::Role(role) => {
                if state.set_role(role.id, index, Some(role.clone())) {
                    changed.push(role.id);
                }
            }
            Replicated::RoleDeleted(id) => {
                if state.set_role(*id, index, None) {
                    changed.push(*id);
                }
                state.forget_deleted_roles();
                self.forget_deleted_lanes();
            }
        }

        if lineage == self.lineage {
            let is_old = !self.has_had_quorum;
            for id in changed {
                self.on_role_record(id, is_old);
            }
        }

        if self.states.len() > MAX_LINEAGES
            && let Some(oldest) = self.states.keys().copied().find(|other| *other != self.lineage)
        {
            self.states.remove(&oldest);
        }
    }

    /// Adds a command to an incident, to which the node or role that it concerns then attributes
    /// what follows. `index` is that of its log entry, if it has one.
    fn on_command(&mut self, command: &Command, index: Option<u64>) {
        if self.is_setting_up || self.from.is_none() {
            return;
        }

        let now = self.now;
        let event = Event::Command(Box::new(command.clone()));
        let node = match &command.subject {
            Some((NamedKind::Node, name)) => Some(name),
            _ => None,
        };
        if let CommandKind::Link { sites, .. } = &command.kind {
            self.link_changes.insert(sites.clone(), now);
        }
        let number = match (&command.kind, node) {
            (CommandKind::Link { sites, quality }, _) if quality.is_ideal() => {
                let impaired_in = self.incidents.impaired_links.remove(sites);
                let number =
                    self.incidents.add_repair(now, event, self.incidents.if_open(impaired_in));
                self.credit_repair(number, |_, node| !node.is_ended() && !node.is_up());
                number
            }
            (CommandKind::Link { sites, quality }, _) => {
                let number = self.incidents.add_cause(now, event);
                let delay_ms = quality.latency_ms + quality.jitter_ms;
                if quality.loss_ppm >= HARMFUL_LOSS_PPM
                    || 4 * delay_ms >= self.incidents.detection_ms
                {
                    self.incidents.impaired_links.insert(sites.clone(), number);
                } else {
                    self.incidents.impaired_links.remove(sites);
                }
                number
            }
            (CommandKind::Resume, Some(name)) => self.add_repair_of(name, event),
            (CommandKind::Pause { .. } | CommandKind::Stop, _) => {
                self.add_node_command(node, event)
            }
            _ => self.add_role_command(command),
        };
        self.requests.add(Request { at: now, index, role: command.role.clone(), incident: number });
    }

    fn forget_deleted_lanes(&mut self) {
        let deleted =
            || self.roles.iter().filter(|(_, track)| track.status() == Some(RoleStatus::Deleted));
        if deleted().count() > MAX_DELETED_ROLES
            && let Some(oldest) =
                deleted().min_by_key(|(_, track)| track.changed_at).map(|(id, _)| *id)
        {
            self.roles.remove(&oldest);
        }
    }

    /// Shows the newest lineage that has quorum. If none has, keeps the current lineage, or else
    /// takes the newest one whose membership is known.
    fn choose_lineage(&mut self) {
        let is_known = |lineage: &Lineage| {
            self.states.get(lineage).is_some_and(|state| state.membership.is_some())
        };
        let quorate =
            self.nodes.values().filter_map(NodeTrack::quorate_lineage).filter(is_known).max();
        let chosen = quorate
            .or(Some(self.lineage).filter(is_known))
            .or_else(|| self.states.keys().copied().rfind(is_known));

        if let Some(lineage) = chosen.filter(|lineage| *lineage != self.lineage) {
            self.lineage = lineage;
            let ids: BTreeSet<Guid> =
                self.states[&lineage].role_ids().chain(self.roles.keys().copied()).collect();
            for id in ids {
                // `true` means that the differences between the lineages are not new events.
                self.on_role_record(id, true);
            }
        }
    }

    /// Records `cuts`, which is everything that is disconnected now. Compared with the previous
    /// record, restored connections are reported as a repair, and new cuts as the cause of an
    /// incident.
    fn on_cuts(&mut self, cuts: &Cuts) {
        let before = self.cuts.last().cloned().unwrap_or_default();
        let made = cuts.without(&before);
        let restored = before.without(cuts);
        self.cuts.set(self.now, cuts.clone());
        self.are_nodes_dirty |= before != *cuts;
        let changed_cables = before.faults.cables.symmetric_difference(&cuts.faults.cables);
        self.mark_roles_on(&changed_cables.map(|(node, _)| node.clone()).collect());
        if self.from.is_none() {
            return;
        }

        if !restored.is_empty() {
            let repaired_cut = self
                .incidents
                .active_cuts
                .iter()
                .rfind(|cut| cut.cuts.without(&restored) != cut.cuts);
            let awaited_by = self.incidents.if_open(repaired_cut.map(|cut| cut.incident));
            let event = Event::Restored(self.cuts_to_report(restored.clone()));
            let number = self.incidents.add_repair(self.now, event, awaited_by);

            let reconnected = restored.nodes();
            self.credit_repair(number, |name, node| {
                let has_power_again = node.site().is_some_and(|site| restored.sites.contains(site));
                let is_outside = !node.is_up() || node.split_incident.is_some();
                has_power_again || reconnected.contains(name) && !node.is_ended() && is_outside
            });
        }

        // Reduce each active cut to the parts that are still in force.
        self.incidents.active_cuts.retain_mut(|cut| {
            let ended = cut.cuts.without(cuts);
            cut.cuts = cut.cuts.without(&ended);
            !cut.cuts.is_empty()
        });

        if !made.is_empty() {
            let event = Event::Cut(self.cuts_to_report(made.clone()));
            let incident = self.incidents.add_cause(self.now, event);
            self.incidents.active_cuts.push(ActiveCut { incident, since: self.now, cuts: made });
        }
    }

    /// If the storage is at a site that loses or regains power, a lab also lists every node's path
    /// to the storage. Those paths are not a separate event, so they are left out.
    fn cuts_to_report(&self, mut cuts: Cuts) -> Box<Cuts> {
        if !cuts.sites.is_empty()
            && self.nodes.keys().all(|name| cuts.faults.storage.contains(name))
        {
            cuts.faults.storage.clear();
        }
        Box::new(cuts)
    }

    /// Builds the history from the lanes as they were last updated. Open spans end at `now`, or at
    /// the time of the latest record if that is later.
    pub(super) fn history(&self, now: u64) -> History {
        let to = now.max(self.now);

        let lanes = self.nodes.iter().map(|(name, track)| track.lane(name, to));
        let mut nodes: Vec<NodeLane> = lanes.filter(|lane| !lane.spans.is_empty()).collect();
        nodes.sort_by(|a, b| sort_key(&a.name).cmp(&sort_key(&b.name)));

        let agreed = self.states.get(&self.lineage);
        let role_lane = |(id, track): (&Guid, &RoleTrack)| {
            track.lane(*id, agreed.and_then(|state| state.role(*id)), to)
        };
        let mut roles: Vec<_> = self.roles.iter().filter_map(role_lane).collect();
        roles.sort_by(|a, b| a.name.cmp(&b.name));

        let quorum = self.votes.iter(to).map(|(from, to, votes)| QuorumSpan {
            from,
            to,
            state: votes.status,
            votes: votes.total,
            needed: votes.needed(),
            voters: votes.voters.clone(),
            present: votes.present.clone(),
        });

        let sides = self.sides.iter(to);
        let sides = sides.map(|(from, to, sides)| SidesSpan { from, to, sides: sides.clone() });

        let ballots = self.ballots.iter(to).map(|(from, to, ballot)| {
            let Ballot { witness_kind, note } = ballot.clone();
            BallotSpan { from, to, witness_kind, note }
        });

        let witness = || {
            self.witness.iter(to).map(|(from, to, (state, node))| WitnessSpan {
                from,
                to,
                state: *state,
                node: node.clone(),
            })
        };
        let has_witness = witness().any(|span| span.state != WitnessStatus::Absent);

        let cuts = self.cuts.iter(to).filter(|(_, _, cuts)| !cuts.is_empty());
        let cuts = cuts.map(|(from, to, cuts)| self.cut_span(from, to, cuts));

        let faults =
            self.faults.iter(to).map(|(from, _, all)| FaultSpan { from, in_force: all.clone() });

        let mut headlines: Vec<Headline> =
            self.headlines.iter(to).map(|(from, _, content)| content.at(from)).collect();
        headlines.extend(self.headline_about_missing_answers().map(|content| content.at(to)));
        let not_answering = self
            .nodes
            .iter()
            .filter(|(_, track)| track.is_not_answering())
            .map(|(name, _)| name.clone());

        History {
            from: self.from.unwrap_or(to),
            to,
            nodes,
            roles,
            quorum: quorum.collect(),
            sides: sides.collect(),
            ballots: ballots.collect(),
            witness: if has_witness { witness().collect() } else { Vec::new() },
            cuts: cuts.collect(),
            faults: faults.collect(),
            incidents: self.incidents.describe(to, &self.system_names, self.waits()),
            headlines,
            not_answering: not_answering.collect(),
        }
    }

    /// What each unfinished incident is waiting for.
    fn waits(&self) -> BTreeMap<u64, Vec<Event>> {
        match (self.incidents.quorum_incident, self.votes.last()) {
            (Some(number), Some(votes)) => {
                BTreeMap::from([(number, vec![Event::AwaitingQuorum(votes.clone())])])
            }
            _ => self.waiting_roles(),
        }
    }

    pub(super) fn resource_lanes(&self, role: &str, now: u64) -> Vec<ResourceLane> {
        let is_selected = |track: &&RoleTrack| {
            names::same(&track.name, role) && track.status() != Some(RoleStatus::Deleted)
        };
        self.roles
            .values()
            .find(is_selected)
            .map(|track| track.resource_lanes(now.max(self.now)))
            .unwrap_or_default()
    }
}
