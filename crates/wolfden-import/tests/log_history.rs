//! The history that cluster logs tell. The lines have the wordings of published excerpts (reference
//! 10.3) and invented names.

use serde_json::Value as Json;
use wolfden_config::{Treatment, build_cluster};
use wolfden_engine::{Change, Subject};
use wolfden_history::NodeStatus;
use wolfden_import::{Fact, ImportErrorKind, Imported, Membership, Source, log_history};
use wolfden_sim::scenario::{self, log_entry::EntryKind};

use crate::read;

/// A log whose lines begin with their seconds. `node`: the name and id in its head, if it has one.
pub(crate) fn log(node: Option<(&str, u32)>, lines: &[&str]) -> String {
    let head = node
        .map(|(name, id)| format!("[=== Cluster ===]\nCurrent node: name ({name}) id ({id})\n\n"));
    let lines = lines.iter().map(|line| format!("00000a10.00000b20::2030/01/01-10:00:{line}\n"));
    head.into_iter().chain(lines).collect()
}

pub(crate) fn import(texts: &[&str], rename: bool) -> Imported {
    let sources: Vec<Source<'_>> =
        texts.iter().map(|text| Source { name: "file", bytes: text.as_bytes() }).collect();
    read(&sources, rename).unwrap_or_else(|error| panic!("{error}"))
}

/// Each event as `WRITER: NAME TO`, from its JSON.
fn events(imported: &Imported) -> Vec<String> {
    let describe = |json: Json| {
        let [node, name, to] =
            ["node", "name", "to"].map(|member| json[member].as_str().unwrap_or("?").to_owned());
        format!("{node}: {name} {to}")
    };
    imported
        .history
        .iter()
        .map(|event| describe(serde_json::to_value(event).expect("an event is JSON")))
        .collect()
}

fn node_names(imported: &Imported) -> Vec<&str> {
    imported.document.nodes.iter().map(|node| node.name.as_str()).collect()
}

const LOSER: [&str; 4] = [
    "10.000 INFO  [CORE] Node 1: New View is <ViewChanged joiners=() downers=(2) newView=3(1) \
     oldView=2(1 2)/>",
    "10.000 INFO  [RCM] move of group Shop from alpha(1) to alpha(1) of type MoveType::NodeDown is \
     about to succeed",
    "10.001 ERR   Quorum lost because failed to update witness epoch after node failure (status = \
     5925)",
    "10.002 WARN  [RHS] Cluster service has terminated. Cluster.Service.Running.Event got \
     signaled.",
];
const WINNER: [&str; 3] = [
    "01.000 INFO  [CORE] Node 2: New View is <ViewChanged joiners=() downers=(1) newView=4(2) \
     oldView=2(1 2)/>",
    "01.000 INFO  [RCM] move of group Sql from beta(2) to beta(2) of type MoveType::NodeDown is \
     about to succeed",
    "07.000 INFO  [QUORUM] Node 2: quorum is arbitrated by node 2",
];

/// As at joshthecoder.com/2020/05/21/prevent-unexpected-failovers-when-patching-ags.html.
#[test]
fn the_winner_of_a_split_is_not_down_on_the_losers_word() {
    let with_heads = [log(Some(("alpha", 1)), &LOSER), log(Some(("beta", 2)), &WINNER)];
    let excerpts = [log(None, &LOSER), log(None, &WINNER)];
    let pasted = with_heads.concat();
    let inputs: [&[&str]; 4] = [
        &[&with_heads[0], &with_heads[1]],
        &[&with_heads[1], &with_heads[0]],
        &[&excerpts[0], &excerpts[1]],
        &[&pasted],
    ];
    for texts in inputs {
        let imported = import(texts, false);
        assert_eq!(
            events(&imported),
            [
                "beta: alpha Down",
                "beta: Sql beta",
                "beta: quorum arbitrated by beta",
                "alpha: beta Unreachable",
                "alpha: quorum Lost",
                "alpha: alpha Down",
            ]
        );
        assert_eq!(
            imported.history[0].fact,
            Fact::Member { node: "alpha".into(), state: Membership::CutOff }
        );
        assert_eq!(
            imported.history[1].fact,
            Fact::Owner { group: "Sql".into(), from: Some("alpha".into()), to: "beta".into() }
        );
        let history = log_history(&imported).expect("a history").history;
        let at_end: Vec<_> =
            history.nodes.iter().map(|lane| lane.spans.last().map(|span| span.state)).collect();
        assert_eq!(at_end, [Some(NodeStatus::Down), Some(NodeStatus::Up)], "alpha and beta");
        assert!(
            history.incidents.iter().all(|incident| !incident.is_quorum_lost),
            "{:?}",
            history.incidents
        );
    }
}

#[test]
fn one_log_of_a_split_is_believed_only_if_its_node_kept_quorum() {
    let loser = import(&[&log(Some(("alpha", 1)), &LOSER)], false);
    assert_eq!(
        events(&loser),
        ["alpha: node-2 Unreachable", "alpha: quorum Lost", "alpha: alpha Down"]
    );
    let winner = import(&[&log(Some(("beta", 2)), &WINNER)], false);
    assert_eq!(
        winner.history[0].fact,
        Fact::Member { node: "node-1".into(), state: Membership::Removed }
    );
}

#[test]
fn a_node_whose_log_falls_silent_is_down_although_the_other_loses_quorum() {
    let crashed = log(
        Some(("beta", 2)),
        &[
            "00.000 INFO  [GUM] Node 2: Executing locally gumId: 7",
            "50.000 INFO  ---+ LOG BEGIN +---",
        ],
    );
    let imported = import(&[&log(Some(("alpha", 1)), &LOSER), &crashed], false);
    assert_eq!(
        imported.history[0].fact,
        Fact::Member { node: "beta".into(), state: Membership::Removed }
    );
}

#[test]
fn a_node_that_joins_does_not_make_the_others_join() {
    let joiner = log(
        Some(("beta", 2)),
        &[
            "01.000 INFO  [CORE] Node 2: New View is <ViewChanged joiners=(2) downers=() \
             newView=002(2) oldView=000() form=true/>",
            "01.500 INFO  [CORE] Node 2: Proposed View is <ViewChanged joiners=(1) downers=() \
             newView=11(1 2) oldView=002(2)/>",
            "02.000 INFO  [CORE] Node 2: New View is <ViewChanged joiners=(1 3) downers=() \
             newView=11(1 2 3) oldView=002(2)/>",
            "02.500 INFO  [NODE] Node 2: New join with n1: stage: 'Join Succeeded'",
        ],
    );
    assert_eq!(events(&import(&[&joiner], false)), ["beta: service Started", "beta: beta Up"]);
}

#[test]
fn lines_that_an_investigation_turns_on_are_events() {
    #[rustfmt::skip]
    let cases = [
        ("WARN  [RHS] Resource Db IsAlive has indicated failure.", "?: Db HealthCheckFailed"),
        ("ERR   [RES] SQL Server Availability Group <Db>: [hadrag] Resource Alive result 0.", "?: Db HealthCheckFailed"),
        ("ERR [RES] SQL Server Availability Group : [hadrag] Lease timeout detected, logging", "?: ? LeaseExpired"),
        ("ERR   [RHS] Online for resource Db failed.", "?: Db OnlineFailed"),
        ("WARN  [RCM] HandleMonitorReply: FAILURENOTIFICATION for 'Db', gen(0) result 1/0.", "?: Db FailureReported"),
        ("ERR   Cluster resource 'Db' of type 'SQL Server' in clustered role 'Sql' failed.", "?: Db FailureReported"),
        ("ERR   [RHS] RhsCall::DeadlockMonitor: Call ISALIVE timed out by 15 milliseconds for \
            resource 'x'.", "?: x Deadlocked"),
        ("DBG   The cluster Resource Hosting Subsystem (RHS) process was terminated and will be \
            restarted.", "?: service MonitorEnded"),
        ("INFO  [RCM] TransitionToState(SQL (A) Disk (1)) Online-->ProcessingFailure.", "?: SQL (A) Disk (1) ProcessingFailure"),
        ("INFO  [RCM] TransitionToState(Db) ProcessingFailure-->[WaitingToTerminate to Failed].", "?: Db WaitingToTerminate"),
        ("INFO  [RCM] Res Db: Offline -> OnlineCallIssued( StateUnknown )", "?: Db OnlineCallIssued"),
        (
            "INFO  Cluster resource 'Db' in clustered role 'Sql' has transitioned from state \
             Offline to state WaitingToComeOnline. Cluster resource 'Db' is waiting on the \
             following resources: Name.",
            "?: Db WaitingToComeOnline",
        ),
        ("INFO  Group 'Web' has transitioned from state 'Online' to state 'Pending'.", "?: Web Pending"),
        ("INFO  [RCM] rcm::RcmGroup::UpdateStateIfChanged: (Web, Pending --> Failed)", "?: Web Failed"),
        ("INFO  [RCM] move of group A from B from a(1) to b(2) of type MoveType::Manual is about \
            to succeed", "?: A from B b"),
        ("INFO  Clustered role 'Web' is moving from cluster node 'a' to cluster node 'b'.", "?: Web b"),
        ("WARN  [RCM] Not failing over group Sql, failoverCount 2, failover threshold \
            4294967295.", "?: Sql FailoverRefused"),
        ("ERR   Clustered role 'Sql' has exceeded its failover threshold.", "?: Sql FailoverRefused"),
        ("ERR   The Cluster service failed to bring clustered role 'Sql' completely online or \
            offline.", "?: Sql NotCompletelyOnline"),
        ("INFO  [NODE] Node 1: New join with n2: stage: 'Join Succeeded'", "node-1: node-2 Up"),
        ("WARN  [NETWORK] Lost connection to node beta", "?: beta ConnectionLost"),
        ("ERR   Cluster node 'beta' was removed from the active failover cluster membership.", "?: beta Down"),
        ("INFO  [CORE] Graceful shutdown reported by node beta, reason ServiceStopReason::Reboot", "?: beta Down"),
        ("WARN  Cluster node 'beta' has entered the isolated state.", "?: beta Isolated"),
        ("ERR   Cluster node 'beta' has been quarantined.", "?: beta Quarantined"),
        ("WARN  [RHS] Cluster service has terminated.", "?: service Ended"),
        ("INFO  [CS] Service Stopping...", "?: service Stopping"),
        ("WARN  FatalError: join/form timeout (status = 258)", "?: service NotFormed"),
        ("WARN  [QUORUM] Node 1: Lost quorum (1)", "node-1: quorum Lost"),
        ("DBG   The Cluster service is shutting down because quorum was lost.", "?: quorum Lost"),
        ("INFO  [RCM] regained quorum, restarting group distribution", "?: quorum Kept"),
        ("INFO  [QUORUM] Node 1: quorum resource owner 2 died", "node-1: node-2 Down"),
        ("INFO  [RCM] Issuing Arbitrate(Vote) to RHS.", "?: Vote ArbitrationStarted"),
        ("INFO  [QUORUM] Node 1: stopping death timer", "node-1: quorum Kept"),
        ("INFO  [QUORUM] <QuorumConfig tag='1:1:2' set='(0 1 2)' weights='(0 1)'/>", "?: votes witness, node-1"),
    ];
    for (line, expected) in cases {
        let imported = import(&[&log(None, &[&format!("00.000 {line}")])], false);
        assert_eq!(events(&imported), [expected], "{line}");
        assert!(
            log_history(&imported).is_some() && build_cluster(&imported.document).is_ok(),
            "{line}"
        );
    }
    let quiet = [
        "00.000 INFO  [GUM] Node 2: Executing locally gumId: 357",
        "00.000 ERR   [RES] App <x>: the peers Lost quorum (1)",
    ];
    assert_eq!(events(&import(&[&log(None, &quiet)], false)), [""; 0]);
}

#[test]
fn a_log_without_tables_gives_the_objects_that_its_lines_name() {
    let lines = [
        "00.000 ERR   [RES] IP Address <Sql IP>: WorkerThread: NetInterface 7 has failed.",
        "00.100 INFO  Cluster resource 'sql ip' in clustered role 'Sql' has transitioned from \
         state Online to state Failed.",
        "00.200 INFO  [RCM] TransitionToState(Loose) Online-->Offline.",
        "01.000 INFO  [RCM] move of group Sql from HOSTA(1) to HOSTB(2) of type MoveType::Manual \
         is about to succeed",
    ];
    let imported = import(&[&log(None, &lines)], false);
    assert_eq!(node_names(&imported), ["HOSTA", "HOSTB"]);
    let resources = imported
        .document
        .resources()
        .map(|(group, item)| [&group.name, &item.name, &item.type_name]);
    assert_eq!(resources.collect::<Vec<_>>(), [["Sql", "Sql IP", "IP Address"]]);
    assert!(
        imported
            .findings
            .with_treatment(Treatment::LeftOut)
            .any(|finding| finding.subject == "Loose")
    );
    build_cluster(&imported.document).expect("a cluster");
}

#[test]
fn ids_get_their_names_from_file_names_and_from_other_lines() {
    let text = log(
        None,
        &[
            "00.000 INFO  [CORE] Node 1: New View is <ViewChanged joiners=() downers=(3) \
             newView=3(1 2) oldView=2(1 2 3)/>",
            "00.050 ERR   Cluster node 'gamma' was removed from the active failover cluster \
             membership.",
        ],
    );
    let source = Source { name: "logs/alpha.corp.example_Cluster.log", bytes: text.as_bytes() };
    let imported = read(&[source], false).expect("a log");
    assert_eq!(events(&imported), ["alpha: gamma Down"]);
    assert_eq!(node_names(&imported), ["alpha", "node-2", "gamma"]);
}

#[test]
fn an_excerpt_without_dates_runs_over_midnight() {
    let text = "23:59:59.000 WARN  [RHS] Resource a IsAlive has indicated failure.\n\
                00:00:01.000 ERR   [RHS] Online for resource a failed.";
    let imported = import(&[text], false);
    assert_eq!(imported.history[1].at.0 - imported.history[0].at.0, 2_000);
}

#[test]
fn a_log_of_2003_is_refused() {
    let line =
        b"378.32c::2003/05/01-10:00:00.000 [FM] FmpRmOnlineResource: bringing resource online";
    let error =
        read(&[Source { name: "old.log", bytes: line }], false).expect_err("it has other wordings");
    assert!(matches!(error.kind, ImportErrorKind::LogTooOld), "{error}");
}

/// The engine's own sentences must stay understood, whatever becomes of their wording.
#[test]
fn wolfdens_own_log_gives_the_changes_that_the_engine_reported() {
    let report = scenario::run(
        "nodes 3\nset SameSubnetDelay 1000 SameSubnetThreshold 5\n\
         group Web on n2 set FailoverThreshold 9\n\
         resource App in Web set RestartThreshold 1\nonline Web\nbegin\n\
         fail App\nafter 5s\nmove Web to n3\nafter 5s\nkill n3\nafter 30s\nstart n3\nafter 30s\n\
         pause n2\nafter 1s\nresume n2\nafter 1s\npartition n1 n3 | n2\nafter 30s\nheal\n\
         after 30s\nstop n3\nafter 30s\n",
    );
    assert!(report.failures.is_empty(), "{:?}", report.failures);
    let (mut logs, mut expected) = ([String::new(), String::new(), String::new()], Vec::new());
    for entry in &report.entries {
        let EntryKind::Notice(notice) = &entry.kind else { continue };
        // n1 runs throughout, and so has every replicated notice.
        let writer = notice.node.as_deref().filter(|_| !notice.is_replicated).unwrap_or("n1");
        let index =
            ["n1", "n2", "n3"].iter().position(|node| *node == writer).expect("one of the nodes");
        let (minute, second, ms) =
            (entry.at_ms / 60_000, entry.at_ms / 1000 % 60, entry.at_ms % 1000);
        logs[index] += &format!(
            "1.1::2030/01/01-10:{minute:02}:{second:02}.{ms:03} INFO  [{}] {}\n",
            notice.component, notice.text
        );
        let subject = match &notice.subject {
            Some(Subject::Node(name) | Subject::Group(name) | Subject::Resource(name)) => {
                name.as_str()
            }
            Some(Subject::ResourceType(_)) | None => "",
        };
        expected.extend(match &notice.change {
            Some(Change::Resource { to, .. }) => Some((subject, to.name().to_owned())),
            Some(Change::Owner { to, .. }) => Some((subject, to.clone())),
            Some(Change::Member(true)) => Some((subject, "Up".to_owned())),
            Some(Change::Member(false) | Change::Left) => Some((subject, "Down".to_owned())),
            Some(Change::Paused(is_paused)) => Some((subject, format!("paused: {is_paused}"))),
            Some(Change::Quorum(false)) => Some((writer, "without quorum".to_owned())),
            _ => None,
        });
    }
    let names = ["n1_cluster.log", "n2_cluster.log", "n3_cluster.log"];
    let sources = names.iter().zip(&logs).filter(|(_, text)| !text.is_empty());
    let sources: Vec<Source<'_>> =
        sources.map(|(name, text)| Source { name, bytes: text.as_bytes() }).collect();
    let imported = read(&sources, false).expect("logs");
    let changes = imported.history.iter().filter_map(|event| match &event.fact {
        Fact::State { name, to, .. } | Fact::Owner { group: name, to, .. } => {
            Some((name.as_str(), to.clone()))
        }
        Fact::Member { node, state } => {
            Some((node.as_str(), if *state == Membership::Up { "Up" } else { "Down" }.to_owned()))
        }
        Fact::Paused { node, is_paused } => Some((node.as_str(), format!("paused: {is_paused}"))),
        Fact::Quorum { is_held: false } => {
            Some((event.node.as_deref()?, "without quorum".to_owned()))
        }
        _ => None,
    });
    let changes: Vec<(&str, String)> = changes.collect();
    // Event 1135 precedes the agreement on it, so only the order for each object is the same.
    for object in ["Web", "App", "n1", "n2", "n3"] {
        let of_object = |all: &[(&str, String)], is_quorum: bool| -> Vec<String> {
            let own = all
                .iter()
                .filter(|(name, to)| *name == object && (to == "without quorum") == is_quorum);
            own.map(|(_, to)| to.clone()).collect()
        };
        for is_quorum in [false, true] {
            assert_eq!(
                of_object(&changes, is_quorum),
                of_object(&expected, is_quorum),
                "{object}\n{}",
                logs.concat()
            );
        }
    }
    for change in [("n3", "Down"), ("n2", "Down"), ("n2", "without quorum"), ("Web", "n3")] {
        assert!(expected.contains(&(change.0, change.1.to_owned())), "{change:?} did not happen");
    }
}

/// The address of the subnet that a role has left stays offline, and is not missed.
#[test]
fn role_with_an_address_in_each_subnet_is_back_after_a_move() {
    let group = "5b1c8a52-8f0e-4a55-9d35-3f0d2b1f7a11";
    let resources = [
        ("East IP", "IP Address", "Offline"),
        ("West IP", "IP Address", "Online"),
        ("Shop Name", "Network Name", "Online"),
    ];
    let row = |(number, (name, kind, state)): (usize, &(&str, &str, &str))| {
        format!("3f1c8a52-8f0e-4a55-9d35-3f0d2b1f7a1{number},{name},{kind},{group},{state},\n")
    };
    let tables = format!(
        "[=== Resources ===]\n_id,_name,_type,_group,_state,\n{}\n\
         [=== Groups ===]\n_id,_name,_state,_ownerNode,\n{group},Shop,Online,2,\n\n\
         [=== Nodes ===]\n_nodeId,_nodeName,_state,\n1,alpha,Up,\n2,beta,Up,\n\n\
         [=== Cluster Logs ===]\n",
        resources.iter().enumerate().map(row).collect::<String>()
    );
    let lines = [
        "01.000 INFO  [RCM] TransitionToState(Shop Name) Online-->Offline.",
        "01.100 INFO  [RCM] TransitionToState(East IP) Online-->Offline.",
        "01.200 INFO  [RCM] move of group Shop from alpha(1) to beta(2) of type MoveType::Manual \
         is about to succeed",
        "01.300 INFO  [RCM] TransitionToState(West IP) Offline-->OnlinePending.",
        "02.000 INFO  [RCM] TransitionToState(West IP) OnlinePending-->Online.",
        "02.100 INFO  [RCM] TransitionToState(Shop Name) Offline-->OnlinePending.",
        "04.000 INFO  [RCM] TransitionToState(Shop Name) OnlinePending-->Online.",
    ];
    let text = [log(Some(("alpha", 1)), &[]), tables, log(None, &lines)].concat();
    let history = log_history(&import(&[&text], false)).expect("a history").history;
    let lane = history.role("Shop").expect("it has a lane");
    let outages: Vec<_> = lane
        .outages
        .iter()
        .map(|outage| (outage.length(history.to), outage.to_node.as_deref()))
        .collect();
    assert_eq!(outages, [(3_000, Some("beta"))], "{lane:?}");
    assert_eq!(lane.spans.last().map(|span| span.state), Some(wolfden_history::RoleStatus::Online));
}

/// The lines are Wolfden's own.
#[test]
fn outages_begin_with_the_silence_and_with_the_termination() {
    let lines = [
        "01.000 INFO  [RCM] TransitionToState(App) Online-->Terminating.",
        "01.010 ERR   [RCM] Cluster resource 'App' of type 'Generic Application' in clustered role \
         'Web' failed: it exited. (event 1069)",
        "01.010 INFO  [RCM] TransitionToState(App) Terminating-->Failed.",
        "01.500 INFO  [RCM] TransitionToState(App) Offline-->OnlineCallIssued.",
        "01.600 INFO  [RCM] TransitionToState(App) OnlineCallIssued-->Online.",
        "11.000 ERR   [RGP] Cluster node 'alpha' was removed from the active failover cluster \
         membership. (event 1135)",
        "11.000 ERR   [RGP] ... no heartbeat for 1000 ms (SameSubnetDelay 250 ms x \
         SameSubnetThreshold 4)",
        "11.200 INFO  [RCM] move of group Web from alpha(1) to beta(2) of type MoveType::NodeDown \
         is about to succeed",
        "11.200 INFO  [RCM] TransitionToState(App) Offline-->OnlineCallIssued.",
        "11.300 INFO  [RCM] TransitionToState(App) OnlineCallIssued-->Online.",
    ];
    let history =
        log_history(&import(&[&log(Some(("beta", 2)), &lines)], false)).expect("a history").history;
    let outages = history.role("Web").expect("it has a lane").outages.iter();
    let outages: Vec<_> =
        outages.map(|outage| (outage.length(history.to), outage.is_exact)).collect();
    assert_eq!(outages, [(600, true), (1_300, false)], "{history:#?}");
    assert!(history.incidents[0].steps[0].text.to_string().ends_with("it exited."), "{history:#?}");
}

/// The lines are Wolfden's own. A node logs event 1135 for those that it misses, also when it then
/// has no quorum.
#[test]
fn node_that_loses_the_majority_removes_nobody() {
    let removal = |time: &str, node: &str| {
        format!(
            "{time} ERR   [RGP] Cluster node '{node}' was removed from the active failover cluster \
             membership. (event 1135)"
        )
    };
    let (beta, gamma, gamma_later) =
        (removal("11.000", "beta"), removal("11.000", "gamma"), removal("50.000", "gamma"));
    let loss = |time: &str| {
        format!(
            "{time} ERR   [QUORUM] Quorum was lost: no contact with a majority of the cluster. \
             (event 1177)"
        )
    };
    let removals = |lines: &[&str]| -> Vec<String> {
        let restart =
            ["00.000 INFO  [GUM] Executing locally gumId: 7", "59.000 INFO  ---+ LOG BEGIN +---"];
        let logs = [
            log(Some(("alpha", 1)), lines),
            log(Some(("beta", 2)), &restart),
            log(Some(("gamma", 3)), &restart),
        ];
        let history = log_history(&import(&logs.each_ref().map(String::as_str), false))
            .expect("a history")
            .history;
        let steps = history.incidents.iter().flat_map(|incident| &incident.steps);
        let steps: Vec<String> = steps.map(|step| step.text.to_string()).collect();
        assert!(steps.contains(&"alpha lost quorum.".to_owned()), "{steps:#?}");
        steps.into_iter().filter(|step| step.contains("removed")).collect()
    };
    assert_eq!(removals(&[&beta, &gamma, &loss("11.000")]), [""; 0]);
    assert_eq!(removals(&[&beta, &gamma, &loss("17.000")]), [""; 0], "the arbitration was lost");
    assert_eq!(
        removals(&[&beta, &gamma_later, &loss("50.000")]),
        ["The remaining nodes removed beta."]
    );
}

/// The lines are Wolfden's own. Alpha was frozen, and notices its removal six seconds late.
#[test]
fn outage_of_a_frozen_node_begins_with_its_silence() {
    let frozen = [
        "00.000 INFO  [GUM] Executing locally gumId: 7",
        "17.000 ERR   [QUORUM] Quorum was lost: no contact with a majority of the cluster. (event \
         1177)",
    ];
    let other = [
        "11.000 ERR   [RGP] Cluster node 'alpha' was removed from the active failover cluster \
         membership. (event 1135)",
        "11.000 ERR   [RGP] ... no heartbeat for 1000 ms (SameSubnetDelay 250 ms x \
         SameSubnetThreshold 4)",
        "11.200 INFO  [RCM] Cluster resource 'App' in clustered role 'Web' has transitioned from \
         state Online to state Offline.",
        "11.200 INFO  [RCM] move of group Web from alpha(1) to beta(2) of type MoveType::NodeDown \
         is about to succeed",
        "11.200 INFO  [RCM] TransitionToState(App) Offline-->OnlineCallIssued.",
        "11.300 INFO  [RCM] TransitionToState(App) OnlineCallIssued-->Online.",
    ];
    let imported =
        import(&[&log(Some(("alpha", 1)), &frozen), &log(Some(("beta", 2)), &other)], false);
    assert_eq!(
        imported.history[0].fact,
        Fact::Member { node: "alpha".into(), state: Membership::CutOff }
    );
    let history = log_history(&imported).expect("a history").history;
    let outages = history.role("Web").expect("it has a lane").outages.iter();
    let outages: Vec<_> =
        outages.map(|outage| (outage.length(history.to), outage.is_exact)).collect();
    assert_eq!(outages, [(1_300, false)], "{history:#?}");
}

/// The lines are Wolfden's own. After its restart alpha repeats the entries since its snapshot,
/// which lack beta's first join.
#[test]
fn second_join_within_seconds_is_not_taken_for_the_first() {
    let lines = [
        "00.000 INFO  [CS] Starting the Cluster service: node 1 'alpha', incarnation 1",
        "01.000 INFO  [NODE] Node 'beta' is up (Join Succeeded).",
        "02.000 INFO  [RCM] TransitionToState(App) OnlineCallIssued-->Online.",
        "05.000 ERR   [RGP] Cluster node 'beta' was removed from the active failover cluster \
         membership. (event 1135)",
        "07.000 INFO  [CS] Starting the Cluster service: node 1 'alpha', incarnation 2",
        "02.000 INFO  [RCM] TransitionToState(App) OnlineCallIssued-->Online.",
        "08.000 INFO  [NODE] Node 'beta' is up (Join Succeeded).",
    ];
    let mut events = events(&import(&[&log(None, &lines)], false));
    events.retain(|event| event.contains("beta") || event.contains("App"));
    assert_eq!(
        events,
        ["alpha: beta Up", "alpha: App Online", "alpha: beta Down", "alpha: beta Up"]
    );
}
