//! Stores a node's history records, and answers requests for them.
//!
//! An incarnation is one run of a node's Cluster service, from start to exit.

use std::collections::{BTreeMap, VecDeque};

use wolfden_api::{Guid, Millis, Time};
use wolfden_engine::{Activity, Effect, Engine};

use super::observer::{NodeObserver, StateObserver};
use super::record::{
    Delay, Fact, Membership, NodeRecords, Record, RecordCursor, Replicated, Role, Version,
};

/// How many records a node keeps, by [`Record::weight`]. Older records are compacted to the latest
/// state of each object.
const MAX_RECORDS: usize = 10_000;

/// The records of one incarnation of a node's service.
#[derive(Clone, Debug)]
pub struct Recorder {
    node: String,
    incarnation: u64,
    own: NodeObserver,
    replicated: StateObserver,
    dropped: CompactedState,
    records: VecDeque<Record>,
    /// The total weight of `records`.
    weight: usize,
}

/// The state that the dropped records lead to.
#[derive(Clone, Debug, Default)]
struct CompactedState {
    count: u64,
    at: u64,
    version: Version,
    report: Option<Fact>,
    resources: BTreeMap<Guid, Activity>,
    membership: Option<Membership>,
    roles: BTreeMap<Guid, Role>,
}

impl Recorder {
    /// `is_forced` means that this start of the node's service has forced quorum.
    #[must_use]
    pub fn new(node: &str, incarnation: u64, is_forced: bool) -> Recorder {
        Recorder {
            node: node.to_owned(),
            incarnation,
            own: NodeObserver::new(node, is_forced),
            replicated: StateObserver::default(),
            dropped: CompactedState::default(),
            records: VecDeque::new(),
            weight: 0,
        }
    }

    /// Records what the engine's last step has changed. Called after every step, with its effects.
    /// The step was at `at` by the history's clock and at `now` by the engine's.
    pub fn observe(&mut self, at: Time, now: Time, engine: &Engine, effects: &[Effect]) {
        let mut records = Vec::new();
        self.replicated.observe(at, engine, effects, &mut records);
        self.own.observe(at, now, engine, effects, &mut records);
        self.append(records);
    }

    /// Records a delay of this node that ended at `at`.
    pub fn record_delay(&mut self, at: Time, delay: Delay, length: Millis) {
        let fact = Fact::Delayed { node: self.node.clone(), delay, length_ms: length.0 };
        self.append(vec![Record { at: at.0, fact }]);
    }

    /// Records something that only this node knows, such as a command that only it has received.
    pub fn record(&mut self, at: Time, fact: Fact) {
        self.append(vec![Record { at: at.0, fact }]);
    }

    pub(super) fn append(&mut self, records: Vec<Record>) {
        self.weight += records.iter().map(Record::weight).sum::<usize>();
        self.records.extend(records);

        // The records of one step are dropped together, because a subset describes a state that the
        // cluster never had.
        while let Some(first) = self.records.front()
            && (self.weight > MAX_RECORDS || self.dropped.count > 0 && first.at <= self.dropped.at)
            && let Some(record) = self.records.pop_front()
        {
            self.weight -= record.weight();
            self.dropped.add(record);
        }
    }

    /// Drops all records, so that a history that is built from now on begins at `at`.
    pub fn compact(&mut self, at: Time) {
        for record in self.records.drain(..) {
            self.dropped.add(record);
        }
        self.weight = 0;
        // `append` drops further records up to this time, and those of `at` itself are new.
        self.dropped.at = self.dropped.at.max(at.0.saturating_sub(1));
    }

    /// The records from `cursor` on. If some of those were dropped, the answer begins with the
    /// compacted state instead.
    #[must_use]
    pub fn records(&self, cursor: RecordCursor, now: Time) -> NodeRecords {
        let known = if cursor.incarnation == self.incarnation { cursor.count } else { 0 };
        let mut records = if known < self.dropped.count {
            self.dropped.to_records(&self.node)
        } else {
            Vec::new()
        };
        let skipped =
            usize::try_from(known.saturating_sub(self.dropped.count)).unwrap_or(usize::MAX);
        records.extend(self.records.iter().skip(skipped).cloned());

        let next = RecordCursor {
            incarnation: self.incarnation,
            count: self.dropped.count + self.records.len() as u64,
        };
        NodeRecords { node: self.node.clone(), now: now.0, next, records }
    }
}

impl CompactedState {
    /// Folds a dropped record into the state. Only node reports, resource activities and replicated
    /// objects are retained; other facts just advance the count and the time.
    fn add(&mut self, record: Record) {
        self.count += 1;
        self.at = self.at.max(record.at);

        match record.fact {
            report @ Fact::Node { .. } => self.report = Some(report),
            Fact::Resource { resource, activity: Activity::Stopped, .. } => {
                self.resources.remove(&resource);
            }
            Fact::Resource { resource, activity, .. } => {
                self.resources.insert(resource, activity);
            }
            Fact::Replicated { version, object } => {
                self.version = version;
                match object {
                    Replicated::Roles(ids) => self.roles.retain(|id, _| ids.contains(id)),
                    Replicated::Role(role) => _ = self.roles.insert(role.id, role),
                    Replicated::RoleDeleted(id) => _ = self.roles.remove(&id),
                    Replicated::Membership(membership) => self.membership = Some(membership),
                    Replicated::Commands(_) => {}
                }
            }
            Fact::RecordsBegin { .. }
            | Fact::RecordsEnd { .. }
            | Fact::LastHeard { .. }
            | Fact::Delayed { .. }
            | Fact::Stalled { .. }
            | Fact::Process { .. }
            | Fact::NodeDeleted { .. }
            | Fact::Command(_)
            | Fact::FaultApplied { .. }
            | Fact::KilledWithStorage { .. }
            | Fact::SettingUp(_)
            | Fact::Cuts(_) => {}
        }
    }

    fn to_records(&self, node: &str) -> Vec<Record> {
        let replicated = [Replicated::Roles(self.roles.keys().copied().collect())]
            .into_iter()
            .chain(self.membership.clone().map(Replicated::Membership))
            .chain(self.roles.values().cloned().map(Replicated::Role))
            .map(|object| Fact::Replicated { version: self.version, object });
        let resources = self.resources.iter().map(|(resource, activity)| Fact::Resource {
            node: node.to_owned(),
            resource: *resource,
            activity: *activity,
            failure: None,
        });

        let facts = replicated
            .chain([Fact::RecordsBegin { node: node.to_owned() }])
            .chain(self.report.clone());
        facts.chain(resources).map(|fact| Record { at: self.at, fact }).collect()
    }
}

#[cfg(test)]
mod tests {
    use wolfden_engine::{Lineage, MembershipPhase};

    use super::super::{
        HistoryBuilder, Member, NodeReport, NodeStatus, Process, RoleResource, RoleStatus,
    };
    use super::*;

    const START: u64 = 1_000_000;
    const APP: Guid = Guid(2);

    fn activity(at: u64, activity: Activity) -> Record {
        Record {
            at,
            fact: Fact::Resource { node: "n1".to_owned(), resource: APP, activity, failure: None },
        }
    }

    /// The recorder of n1, the only node, on which Web is online at [`START`].
    fn recorder() -> Recorder {
        let app = RoleResource {
            id: APP,
            name: "App".to_owned(),
            is_top_level: true,
            uses_storage: false,
            is_wanted: true,
            activity: Some(Activity::Online),
            failure: None,
            is_left_failed: false,
        };
        let role = Role {
            id: Guid(1),
            name: "Web".to_owned(),
            is_system: false,
            is_available_storage: false,
            owner: Some("n1".to_owned()),
            is_owner_preferred: false,
            moving: None,
            moving_to: None,
            reasons: Vec::new(),
            failure_decision: None,
            may_run_isolated: false,
            stop_reason: None,
            origin: None,
            waiting: Vec::new(),
            resources: vec![app],
        };
        let nodes = vec![Member { name: "n1".to_owned(), has_vote: true, ..Member::default() }];
        let report = NodeReport {
            phase: MembershipPhase::Member,
            lineage: Lineage::default(),
            is_forced: false,
            is_leaving: false,
            fatal_error: None,
            holds_witness: false,
            has_lost_arbitration: false,
            lacks_latest_database: false,
            is_cut_off_from_clients: false,
            recovery_delay_ms: None,
            is_stop_postponed: false,
            unheard: Default::default(),
        };
        let replicated = |object| Fact::Replicated {
            version: Version { index: 1, ..Version::default() },
            object,
        };
        let facts = [
            replicated(Replicated::Membership(Membership { nodes, ..Membership::default() })),
            replicated(Replicated::Role(role)),
            Fact::RecordsBegin { node: "n1".to_owned() },
            Fact::Node { node: "n1".to_owned(), report },
            activity(START, Activity::Online).fact,
        ];
        let mut recorder = Recorder::new("n1", 1, false);
        recorder.append(facts.into_iter().map(|fact| Record { at: START, fact }).collect());
        recorder
    }

    fn ask(builder: &mut HistoryBuilder, recorder: &Recorder, now: u64) {
        builder.add_node_records(recorder.records(builder.cursor("n1"), Time(now)), now);
    }

    #[test]
    fn repeated_answer_counts_once() {
        let (mut recorder, mut builder) = (recorder(), HistoryBuilder::default());
        ask(&mut builder, &recorder, START);
        recorder.append(vec![
            activity(START + 100, Activity::Stopped),
            activity(START + 300, Activity::Online),
        ]);
        let answer = recorder.records(builder.cursor("n1"), Time(START + 400));
        assert_eq!(answer.records.len(), 2);
        builder.add_node_records(answer.clone(), START + 400);
        builder.add_node_records(answer, START + 400);
        assert_eq!(builder.records().count(), 7);
        let outages = &builder.history(START + 500).roles[0].outages;
        assert_eq!(outages.iter().map(|outage| outage.length(0)).collect::<Vec<_>>(), [200]);
    }

    #[test]
    fn records_are_bounded_and_begin_with_a_whole_state() {
        let (mut recorder, mut builder) = (recorder(), HistoryBuilder::default());
        let end = START + 2 * MAX_RECORDS as u64;
        for at in (START + 1..end).step_by(2) {
            recorder
                .append(vec![activity(at, Activity::Stopped), activity(at + 1, Activity::Online)]);
        }
        assert_eq!(recorder.records.len(), MAX_RECORDS);
        ask(&mut builder, &recorder, end);
        let history = builder.history(end);
        assert_eq!(history.from, end - MAX_RECORDS as u64);
        assert_eq!(
            history.nodes[0].spans.iter().map(|span| span.state).collect::<Vec<_>>(),
            [NodeStatus::Up]
        );
        assert_eq!(history.roles[0].spans.last().map(|span| span.state), Some(RoleStatus::Online));
    }

    fn process(at: u64, state: Process) -> Record {
        Record { at, fact: Fact::Process { node: "n1".to_owned(), state } }
    }

    #[test]
    fn what_a_lab_later_does_to_a_halted_node_does_not_change_the_past() {
        for (halt, later) in
            [(Process::Killed, Process::Stopped), (Process::Frozen, Process::Killed)]
        {
            let mut builder = HistoryBuilder::default();
            ask(&mut builder, &recorder(), START + 1_000);
            builder.add(process(START + 1_020, halt));
            builder.add(process(START + 15_000, later));
            let history = builder.history(START + 15_000);
            let outage = &history.roles[0].outages[0];
            assert_eq!((outage.from, outage.is_exact), (START + 1_020, true), "{halt:?}");
            assert!(
                history.incidents[0].steps[0].text.to_string().ends_with("It hosted Web."),
                "{history:?}"
            );
        }
    }

    #[test]
    fn clock_that_is_far_off_is_corrected() {
        let (recorder, mut builder) = (recorder(), HistoryBuilder::default());
        let now = START + 3_600_000;
        builder.add_node_records(recorder.records(RecordCursor::default(), Time(START + 50)), now);
        assert_eq!(builder.history(now).from, now - 50);
    }

    #[test]
    fn missing_answer_is_said_and_leaves_no_trace_once_it_comes() {
        let (recorder, mut builder) = (recorder(), HistoryBuilder::default());
        ask(&mut builder, &recorder, START + 100);
        let before = builder.history(START + 900);
        builder.add_no_answer("n1");
        let history = builder.history(START + 900);
        assert_eq!(history.not_answering, ["n1"]);
        assert_eq!(
            history.headlines.last().map(|headline| headline.title.as_str()),
            Some("No node is responding.")
        );
        ask(&mut builder, &recorder, START + 900);
        assert_eq!(builder.history(START + 900), before);
    }
}
