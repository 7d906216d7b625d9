//! What only real processes do: answers that come too late, and resources that are slow to end.

use std::collections::BTreeSet;

use wolfden_api::Guid;
use wolfden_engine::Lineage;

use super::{
    Activity, Fact, History, HistoryBuilder, Member, MemberState, Membership, MembershipPhase,
    NodeRecords, NodeReport, NodeStatus, Process, QuorumStatus, Record, RecordCursor, Replicated,
    Role, RoleResource, RoleStatus, Version,
};

const START: u64 = 1_000_000;
const NODES: [&str; 3] = ["n1", "n2", "n3"];
const APP: Guid = Guid(2);

/// A lab of three nodes, in which Web is online on n1. Times are ms after [`START`].
struct Lab(HistoryBuilder);

impl Lab {
    fn new() -> Lab {
        let mut lab = Lab(HistoryBuilder::default());
        for node in NODES {
            lab.process(0, node, Process::Running);
        }
        for node in NODES {
            let own = [
                Fact::RecordsBegin { node: node.to_owned() },
                report(node, MembershipPhase::Member, &[]),
            ];
            let runs = (node == "n1").then(|| app(Activity::Online, None));
            lab.answer(node, 1, 0, own.into_iter().chain(runs).map(|fact| (0, fact)).collect());
        }
        lab.answer("n2", 1, 0, vec![(0, membership(1, MemberState::Up)), (0, web())]);
        lab
    }

    fn process(&mut self, at: u64, node: &str, state: Process) {
        self.0.add(Record { at: START + at, fact: Fact::Process { node: node.to_owned(), state } });
    }

    /// A node answers at `now` with its new records.
    fn answer(&mut self, node: &str, incarnation: u64, now: u64, facts: Vec<(u64, Fact)>) {
        let known = Some(self.0.cursor(node))
            .filter(|cursor| cursor.incarnation == incarnation)
            .unwrap_or_default();
        let next = RecordCursor { incarnation, count: known.count + facts.len() as u64 };
        let records = facts.into_iter().map(|(at, fact)| Record { at: START + at, fact }).collect();
        self.0.add_node_records(
            NodeRecords { node: node.to_owned(), now: START + now, next, records },
            START + now,
        );
    }

    /// n2 and n3 answer at `now` that they have last heard n1 at `heard_at`, and have removed it a
    /// second later.
    fn remove_n1(&mut self, heard_at: u64, now: u64) {
        for node in ["n2", "n3"] {
            let facts = vec![
                (heard_at, Fact::LastHeard { node: "n1".to_owned() }),
                (heard_at + 1_000, report(node, MembershipPhase::Member, &["n1"])),
                (heard_at + 1_000, membership(2, MemberState::Removed)),
            ];
            self.answer(node, 1, now, facts);
        }
    }

    fn history(&mut self) -> History {
        self.0.history(START + 20_000)
    }
}

fn report(node: &str, phase: MembershipPhase, unheard: &[&str]) -> Fact {
    let report = NodeReport {
        phase,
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
        unheard: unheard.iter().map(|name| (*name).to_owned()).collect::<BTreeSet<_>>(),
    };
    Fact::Node { node: node.to_owned(), report }
}

fn app(activity: Activity, failure: Option<&str>) -> Fact {
    Fact::Resource {
        node: "n1".to_owned(),
        resource: APP,
        activity,
        failure: failure.map(str::to_owned),
    }
}

fn replicated(index: u64, object: Replicated) -> Fact {
    Fact::Replicated { version: Version { index, ..Version::default() }, object }
}

fn membership(index: u64, of_n1: MemberState) -> Fact {
    let member = |name: &str| {
        let state = if name == "n1" { of_n1 } else { MemberState::Up };
        Member { name: name.to_owned(), state, has_vote: true, ..Member::default() }
    };
    let membership = Membership {
        nodes: NODES.map(member).into(),
        detection_ms: 1_000,
        grace_ms: 1_150,
        ..Membership::default()
    };
    replicated(index, Replicated::Membership(membership))
}

fn web() -> Fact {
    let app = RoleResource {
        id: APP,
        name: "App".to_owned(),
        uses_storage: false,
        is_top_level: true,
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
        reasons: Vec::new(),
        failure_decision: None,
        may_run_isolated: false,
        stop_reason: None,
        origin: None,
        waiting: Vec::new(),
        moving_to: None,
        resources: vec![app],
    };
    replicated(1, Replicated::Role(role))
}

fn titles(history: &History) -> Vec<&str> {
    history.incidents.iter().map(|incident| incident.title.as_str()).collect()
}

fn steps(history: &History) -> Vec<String> {
    history
        .incidents
        .iter()
        .flat_map(|incident| &incident.steps)
        .map(|step| step.text.to_string())
        .collect()
}

#[test]
fn end_without_last_records_is_reported_alike_before_and_after_the_restart() {
    let ends = [
        (Process::Killed, "n1 was killed"),
        (Process::Crashed, "The Cluster service on n1 crashed"),
    ];
    for (end, title) in ends {
        let mut lab = Lab::new();
        lab.process(5_000, "n1", end);
        lab.remove_n1(4_800, 7_000);
        let before = lab.history();
        lab.process(8_000, "n1", Process::Running);
        lab.answer("n1", 2, 9_000, vec![(8_100, Fact::RecordsBegin { node: "n1".to_owned() })]);
        for history in [before, lab.history()] {
            assert_eq!(titles(&history), [title]);
            assert_eq!(steps(&history)[0], format!("{title}. It hosted Web."));
            let outage = &history.roles[0].outages[0];
            assert_eq!((outage.from, outage.is_exact), (START + 5_000, true));
        }
    }
}

#[test]
fn node_of_a_lab_that_hangs_by_itself_is_silent() {
    let mut lab = Lab::new();
    lab.0.add_no_answer("n1");
    lab.remove_n1(4_800, 7_000);
    assert_eq!(titles(&lab.history()), ["n1 stopped responding"]);
}

#[test]
fn silence_begins_after_a_role_that_started_since_the_last_heartbeat() {
    let web_with = |index, activity| {
        let Fact::Replicated { object: Replicated::Role(mut role), .. } = web() else {
            unreachable!("it is a role")
        };
        role.resources[0].activity = Some(activity);
        replicated(index, Replicated::Role(role))
    };
    // These are separate machines, and n1 dies before anybody has asked for its records.
    let mut cluster = Lab(HistoryBuilder::default());
    for node in ["n2", "n3"] {
        let facts = vec![
            (0, Fact::RecordsBegin { node: node.to_owned() }),
            (0, report(node, MembershipPhase::Member, &[])),
            (0, membership(1, MemberState::Up)),
            (0, web_with(1, Activity::Starting)),
            (4_900, web_with(2, Activity::Online)),
            // An administrator's change is no sign of life from the owner.
            (5_300, web_with(3, Activity::Online)),
        ];
        cluster.answer(node, 1, 5_500, facts);
    }
    cluster.remove_n1(4_800, 7_000);

    let history = cluster.history();
    let outages: Vec<u64> =
        history.roles[0].outages.iter().map(|outage| outage.from - START).collect();
    assert_eq!(outages, [4_901]);
    assert!(
        steps(&history).iter().any(|step| step.contains("It hosted Web")),
        "{:#?}",
        steps(&history)
    );
}

#[test]
fn resource_that_hangs_when_the_lease_ends_is_no_further_fault() {
    let hang = Some("Terminate did not return");
    for phase in [MembershipPhase::InGrace, MembershipPhase::NoQuorum] {
        let mut lab = Lab::new();
        for node in ["n2", "n3"] {
            lab.answer(node, 1, 1_000, Vec::new());
            lab.process(1_000, node, Process::Killed);
        }
        let facts = vec![
            (2_000, report("n1", phase, &["n2", "n3"])),
            (2_000, app(Activity::Stopping, None)),
            (3_500, app(Activity::Stopped, hang)),
            (3_560, report("n1", MembershipPhase::NoQuorum, &["n2", "n3"])),
        ];
        lab.answer("n1", 1, 4_000, facts);
        let history = lab.history();
        assert_eq!(titles(&history), ["n2 and n3 were killed"], "{phase:?}");
        assert_eq!(history.incidents[0].causes.len(), 1, "{:#?}", steps(&history));
        let lane = &history.roles[0];
        let spans: Vec<_> = lane.spans.iter().map(|span| (span.from - START, span.state)).collect();
        assert_eq!(
            spans,
            [
                (0, RoleStatus::Online),
                (2_000, RoleStatus::Stopping),
                (3_500, RoleStatus::Unavailable)
            ]
        );
        assert_eq!((lane.outages[0].to, lane.outages[0].incident), (None, 1));
    }
}

#[test]
fn role_that_stops_with_its_lease_is_reported_with_its_node() {
    let mut lab = Lab::new();
    let facts = vec![
        (2_000, report("n1", MembershipPhase::InGrace, &["n2", "n3"])),
        (2_100, app(Activity::Stopped, None)),
        (2_160, report("n1", MembershipPhase::NoQuorum, &["n2", "n3"])),
    ];
    lab.answer("n1", 1, 4_000, facts);
    let history = lab.history();
    assert_eq!(titles(&history), ["n1 lost contact"]);
    assert_eq!(history.incidents[0].roles, ["Web"]);
}

#[test]
fn thawed_node_that_is_slow_to_catch_up_makes_one_incident() {
    let mut lab = Lab::new();
    lab.answer("n1", 1, 5_000, Vec::new());
    lab.process(5_000, "n1", Process::Frozen);
    lab.remove_n1(4_800, 7_000);
    lab.answer("n2", 1, 7_000, vec![(6_000, membership(3, MemberState::Fenced))]);
    lab.0.add_no_answer("n1");
    lab.process(12_000, "n1", Process::Running);
    let unanswered = lab.history();
    let facts = vec![
        (12_300, report("n1", MembershipPhase::NoQuorum, &["n2", "n3"])),
        (12_300, app(Activity::Stopped, Some("its process has exited"))),
        (12_600, report("n1", MembershipPhase::Joining, &[])),
        (12_700, membership(4, MemberState::Up)),
        (12_700, report("n1", MembershipPhase::Member, &[])),
    ];
    lab.answer("n1", 1, 13_000, facts);
    let history = lab.history();
    assert_eq!(titles(&unanswered), ["n1 was frozen"]);
    let told = steps(&history);
    assert_eq!(told[2..], ["n1 was thawed.", "n1 joined the cluster."], "{told:#?}");
}

#[test]
fn thawed_node_has_no_lease_from_before_its_freeze() {
    let mut lab = Lab::new();
    for node in NODES {
        lab.answer(node, 1, 1_000, Vec::new());
        lab.process(1_000, node, Process::Frozen);
    }
    lab.process(9_000, "n1", Process::Running);
    let facts = vec![
        (9_050, report("n1", MembershipPhase::NoQuorum, &["n2", "n3"])),
        (9_050, app(Activity::Stopped, None)),
    ];
    lab.answer("n1", 1, 10_000, facts);
    let history = lab.history();
    assert_eq!(
        steps(&history)[2..],
        ["n1 was thawed.", "The cluster is waiting for quorum. n2 and n3 are missing."],
        "{:#?}",
        steps(&history)
    );
    assert_eq!(history.roles[0].outages.len(), 1);
}

#[test]
fn node_that_is_thawed_within_its_grace_still_runs_its_roles() {
    let mut lab = Lab::new();
    lab.answer("n1", 1, 1_000, Vec::new());
    lab.process(1_000, "n1", Process::Frozen);
    lab.process(2_120, "n1", Process::Running);
    lab.answer(
        "n1",
        1,
        3_000,
        vec![
            (2_121, report("n1", MembershipPhase::InGrace, &[])),
            (2_130, report("n1", MembershipPhase::Member, &[])),
        ],
    );
    assert_eq!(
        lab.history().roles[0].spans.last().map(|span| span.state),
        Some(RoleStatus::Online)
    );
}

/// The membership in which n1 has this state, or is evicted.
fn membership_after_eviction(index: u64, of_n1: Option<MemberState>) -> Fact {
    let mut fact = membership(index, of_n1.unwrap_or_default());
    if let Fact::Replicated { object: Replicated::Membership(membership), .. } = &mut fact {
        membership.nodes.retain(|member| member.name != "n1" || of_n1.is_some());
    }
    fact
}

#[test]
fn node_that_joins_under_the_name_of_a_deleted_one_has_not_died() {
    let mut lab = Lab::new();
    lab.answer("n1", 1, 1_000, Vec::new());
    lab.process(1_000, "n1", Process::Killed);
    lab.remove_n1(900, 3_000);
    lab.answer("n2", 1, 5_000, vec![(5_000, membership_after_eviction(3, None))]);
    lab.0.add(Record { at: START + 6_000, fact: Fact::NodeDeleted { node: "n1".to_owned() } });
    let joining = (9_000, membership_after_eviction(4, Some(MemberState::Joining)));
    lab.answer("n2", 1, 10_000, vec![joining, (9_500, membership(5, MemberState::Up))]);
    let own = vec![
        (9_200, Fact::RecordsBegin { node: "n1".to_owned() }),
        (9_500, report("n1", MembershipPhase::Member, &[])),
    ];
    lab.answer("n1", 2, 10_000, own);
    let history = lab.history();
    assert_eq!(
        steps(&history)[2..],
        ["n1 was evicted.", "n1 joined the cluster."],
        "{:#?}",
        steps(&history)
    );
    let states: Vec<NodeStatus> = history.nodes[0].spans.iter().map(|span| span.state).collect();
    assert_eq!(
        states[2..],
        [NodeStatus::Evicted, NodeStatus::Joining, NodeStatus::Up],
        "{states:?}"
    );
}

#[test]
fn last_report_of_an_evicted_node_keeps_no_quorum() {
    let mut builder = HistoryBuilder::default();
    let mut add = |at, fact| builder.add(Record { at: START + at, fact });
    for node in NODES {
        add(0, Fact::RecordsBegin { node: node.to_owned() });
        add(0, report(node, MembershipPhase::Member, &[]));
    }
    add(0, membership(1, MemberState::Up));
    add(1_000, membership_after_eviction(2, None));
    add(5_000, report("n2", MembershipPhase::NoQuorum, &["n3"]));
    add(5_000, report("n3", MembershipPhase::NoQuorum, &["n2"]));
    assert_eq!(
        builder.history(START + 9_000).quorum.last().map(|span| span.state),
        Some(QuorumStatus::Lost)
    );
}

/// Quorum was forced between the eviction and the return, so the node's last report is superseded.
#[test]
fn evicted_node_that_is_added_again_discards_no_database() {
    let mut lab = Lab::new();
    let mut without_n3 = membership(2, MemberState::Up);
    if let Fact::Replicated { object: Replicated::Membership(membership), .. } = &mut without_n3 {
        membership.nodes.retain(|member| member.name != "n3");
    }
    lab.answer("n2", 1, 2_000, vec![(2_000, without_n3)]);
    lab.process(2_500, "n3", Process::Stopped);

    let mut forced = report("n1", MembershipPhase::Member, &[]);
    if let Fact::Node { report, .. } = &mut forced {
        report.lineage = Lineage { number: 1, tie_breaker: 0 };
    }
    lab.answer("n1", 1, 4_000, vec![(4_000, forced)]);
    lab.answer("n2", 1, 6_000, vec![(6_000, membership(3, MemberState::Up))]);

    let steps = steps(&lab.history());
    assert!(steps.iter().any(|step| step == "n3 was evicted."), "{steps:#?}");
    assert!(!steps.iter().any(|step| step.contains("discarded")), "{steps:#?}");
}
