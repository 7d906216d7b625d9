//! Cluster logs and JSON of cmdlets. Both texts were made by hand: no public log has its tables.

use expect_test::{expect, expect_file};
use proptest::prelude::*;
use wolfden_config::{Format, build_cluster};
use wolfden_history::{IncidentKind, NodeStatus, QuorumStatus, RoleStatus};
use wolfden_import::{Event, Fact, Imported, Source, log_history};

use crate::read;

const LOG: &str = include_str!("exports/cluster.log");
const CMDLETS: &str = include_str!("exports/resources.json");

fn history_json(history: &[Event]) -> String {
    history
        .iter()
        .map(|event| serde_json::to_string(event).expect("an event is JSON") + "\n")
        .collect()
}

#[test]
fn log_yields_objects_and_history() {
    let imported =
        read(&[Source { name: "farm1_cluster.log", bytes: LOG.as_bytes() }], false).expect("a log");
    expect![[r##"
        # A cluster configuration. 'cluster up FILE' creates this cluster as a lab.

        [cluster]
        windows = "2019"
        timing = "real"

        [quorum]
        type = "NodeMajority"

        [[nodes]]
        name = "farm1"

        [[nodes]]
        name = "farm2"

        [[resource_types]]
        name = "IP Address"
        library = "simulated.dll"

        [resource_types.properties]
        Description = "Simulated"

        [[resource_types]]
        name = "Network Name"
        library = "simulated.dll"

        [resource_types.properties]
        Description = "Simulated"

        [[groups]]
        name = "Farm"
        owner = "farm1"

        [groups.properties]
        PersistentState = 1
        Priority = 3000

        [[groups.resources]]
        name = "Farm IP"
        type = "IP Address"

        [groups.resources.properties]
        EmbeddedFailureAction = 0
        RestartAction = 1

        [[groups.resources]]
        name = "Farm Name"
        type = "Network Name"
        depends_on = "([Farm IP])"

        [groups.resources.properties]
        EmbeddedFailureAction = 0
    "##]]
    .assert_eq(&imported.document.to_text(Format::Toml));
    expect![[r#"
        LeftOut   line 15 of farm1_cluster.log: the values do not match the columns of their table
        LeftOut   3 routine lines of farm1_cluster.log: the importer finds no event there
        Guessed   the quorum: node majority without a witness; add Get-ClusterQuorum
        LeftOut   values of possibleOwners: the importer does not read these columns
        Guessed   the networks: all nodes share the same subnets; add Get-ClusterNetworkInterface
        Guessed   other settings: properties, owner lists and sites that no file shows have their defaults; add a registry export
        Guessed   the dependencies of 'Farm Name': ([Farm IP]), as is usual for this resource type
        Simulated resource type 'IP Address': its resource is simulated where a cluster does not have this type
        Simulated resource type 'Network Name': its resource is simulated where a cluster does not have this type
    "#]].assert_eq(&imported.findings.to_string());
    expect![[r#"
        {"at":1614859200000,"node":"farm1","kind":"resource","name":"Farm IP","from":"Online","to":"ProcessingFailure","text":"INFO  [RCM] TransitionToState(Farm IP) Online-->ProcessingFailure."}
        {"at":1614859201000,"node":"farm1","kind":"group","name":"Farm","from":"farm1","to":"farm2","text":"INFO  [RCM] move of group Farm from farm1(1) to farm2(2) of type MoveType::Manual is about to succeed, failoverCount=0"}
        {"at":1614859202500,"node":"farm1","kind":"cluster","name":"quorum","from":null,"to":"Lost","text":"ERR   [QUORUM] Node 1: Lost quorum (1)"}
    "#]]
    .assert_eq(&history_json(&imported.history));
    build_cluster(&imported.document).expect("a cluster");
}

#[test]
fn history_of_a_log_has_its_outages_and_incidents() {
    let history_of = |text: &str| {
        let imported =
            read(&[Source { name: "log", bytes: text.as_bytes() }], false).expect("a log");
        log_history(&imported).expect("something happened")
    };
    let log = history_of(include_str!("exports/failover_cluster.log"));
    // The dashboard is tested with the same file.
    let json = serde_json::to_string_pretty(&log).expect("JSON can be written") + "\n";
    expect_file!["exports/failover.json"].assert_eq(&json);
    let history = log.history;
    let outages = |role: &str| -> Vec<_> {
        let outages = history.role(role).expect("it has a lane").outages.iter();
        outages
            .map(|o| {
                (
                    o.to.map(|to| to - o.from),
                    o.from_node.clone(),
                    o.to_node.clone().unwrap_or_default(),
                )
            })
            .collect()
    };
    // From 09:12:00.340 to 09:12:09.450, and from 20 missed heartbeats before the view of
    // 13:40:05.180 to 13:40:09.150.
    assert_eq!(outages("SQL"), [(Some(9_110), "farm1".to_owned(), "farm1".to_owned())]);
    assert_eq!(outages("Files"), [(Some(23_970), "farm2".to_owned(), "farm1".to_owned())]);
    assert_eq!(outages("Print"), []);
    let kinds: Vec<_> = history.incidents.iter().map(|incident| incident.kind).collect();
    assert_eq!(kinds, [IncidentKind::Failed, IncidentKind::Silent, IncidentKind::Repaired]);
    let states = |node| {
        history.node(node).expect("a lane").spans.iter().map(|span| span.state).collect::<Vec<_>>()
    };
    assert_eq!(states("farm1"), [NodeStatus::Up]);
    assert_eq!(
        states("farm2"),
        [NodeStatus::Up, NodeStatus::Unknown, NodeStatus::Up],
        "the log does not say that it died"
    );
    assert!(
        history.quorum.iter().all(|span| span.state == QuorumStatus::Kept),
        "{:?}",
        history.quorum
    );

    // Without tables, objects are inferred from the log lines. Going offline by itself is no
    // outage.
    let line = "1.2::2021/03/04-10:00:05.000 INFO  Cluster resource 'App' in clustered role 'Web' \
        has transitioned from state Online to state Offline.";
    let history = history_of(line).history;
    let web = history.role("Web").expect("it has a lane");
    assert_eq!(
        (web.spans.last().map(|span| span.state), web.outages.len()),
        (Some(RoleStatus::Offline), 0)
    );
    assert_eq!(log_history(&Imported::default()), None);
}

#[test]
fn events_logged_by_two_nodes_are_deduplicated() {
    let other = LOG
        .replace("name (farm1) id (1)", "name (farm2) id (2)")
        .replace("10:00:01.000", "10:00:01.040");
    let files = [
        Source { name: "1", bytes: other.as_bytes() },
        Source { name: "2", bytes: LOG.as_bytes() },
    ];
    let both = read(&files, false).expect("two logs");
    let one = read(&files[..1], false).expect("a log");
    // Each of the two nodes has lost quorum itself.
    assert_eq!(both.history.len(), one.history.len() + 1, "{}", history_json(&both.history));
    assert_eq!(both.document, one.document);
}

#[test]
fn quickly_repeated_changes_are_not_deduplicated() {
    let line = |time: &str, change: &str| {
        format!("1.2::2021/03/04-10:00:{time} INFO  [RCM] TransitionToState(Farm Disk) {change}.\n")
    };
    let (failure, recovery) = ("Online-->ProcessingFailure", "OnlinePending-->Online");
    let changes = [
        line("10.000", failure),
        line("11.000", recovery),
        line("13.000", failure),
        line("14.000", recovery),
    ]
    .concat();
    // Another channel of the same log repeats one of these state changes.
    let channel = format!("[Operational] {}", line("11.005", recovery));
    let log = format!("{LOG}{changes}{channel}");
    // The clock of the other node is ahead.
    let other = log.replace("name (farm1) id (1)", "name (farm2) id (2)");
    let other = other.replace("10.000 INFO", "10.900 INFO").replace("13.000 INFO", "13.900 INFO");
    let files = [
        Source { name: "1", bytes: log.as_bytes() },
        Source { name: "2", bytes: other.as_bytes() },
    ];
    for files in [&files[..1], &files] {
        let imported = read(files, false).expect("logs");
        let disk: Vec<&str> = imported
            .history
            .iter()
            .filter_map(|event| match &event.fact {
                Fact::State { name, to, .. } if name == "Farm Disk" => Some(to.as_str()),
                _ => None,
            })
            .collect();
        assert_eq!(
            disk,
            ["ProcessingFailure", "Online", "ProcessingFailure", "Online"],
            "{}",
            history_json(&imported.history)
        );
    }
}

#[test]
fn outputs_of_several_cmdlets_are_merged() {
    let imported =
        read(&[Source { name: "farm.json", bytes: CMDLETS.as_bytes() }], false).expect("JSON");
    expect![[r##"
        # A cluster configuration. 'cluster up FILE' creates this cluster as a lab.

        [cluster]
        name = "FARM"
        windows = "2022"
        timing = "real"

        [cluster.properties]
        SameSubnetDelay = 2000
        SameSubnetThreshold = 10

        [quorum]
        type = "NodeMajority"

        [[nodes]]
        name = "farm1"

        [[nodes]]
        name = "farm2"

        [nodes.properties]
        NodeWeight = 0

        [[resource_types]]
        name = "IP Address"
        library = "simulated.dll"

        [resource_types.properties]
        Description = "Simulated"

        [[resource_types]]
        name = "Network Name"
        library = "simulated.dll"

        [resource_types.properties]
        Description = "Simulated"

        [[groups]]
        name = "Farm"
        owner = "farm1"
        preferred_owners = ["farm2", "farm1"]

        [groups.properties]
        PersistentState = 1
        Priority = 3000

        [[groups.resources]]
        name = "Farm IP"
        type = "IP Address"

        [groups.resources.properties]
        RestartThreshold = 2
        RetryPeriodOnFailure = 4294967295

        [groups.resources.parameters]
        Address = "10.9.0.4"
        EnableDhcp = 0

        [[groups.resources]]
        name = "Farm Name"
        type = "Network Name"
        depends_on = "([Farm IP])"
    "##]]
    .assert_eq(&imported.document.to_text(Format::Toml));
    expect![[r#"
        Guessed   the version of Windows: not specified in any file, so Windows Server 2022 is assumed; use --windows to override
        Guessed   the quorum: node majority without a witness; add Get-ClusterQuorum
        Guessed   the networks: all nodes share the same subnets; add Get-ClusterNetworkInterface
        Guessed   the dependencies of Farm IP: none; add Get-ClusterResource | Get-ClusterResourceDependency
        Guessed   other settings: properties, owner lists and sites that no file shows have their defaults; add a registry export
        Secret    resource 'Farm Name': ResourceData: not kept
        Simulated resource type 'IP Address': its resource is simulated where a cluster does not have this type
        Simulated resource type 'Network Name': its resource is simulated where a cluster does not have this type
    "#]]
    .assert_eq(&imported.findings.to_string());
    build_cluster(&imported.document).expect("a cluster");
    // The log adds only history. With anonymizing, no node name remains in either.
    let files = [
        Source { name: "farm.log", bytes: LOG.as_bytes() },
        Source { name: "farm.json", bytes: CMDLETS.as_bytes() },
    ];
    let both = read(&files, true).expect("both");
    assert!(
        !both.document.to_text(Format::Toml).contains("farm1")
            && !history_json(&both.history).contains("farm1")
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn truncated_and_corrupted_files_are_imported_or_refused(from in 0usize..400, to in 0usize..4000, is_log in any::<bool>(), noise in "[\\[\\]{}:,=\" a-z0-9\n]{0,20}") {
        let text = if is_log { LOG } else { CMDLETS };
        let (from, to) = (from.min(text.len()), to.min(text.len()));
        let text = format!("{}{noise}{}", &text[..from], text.get(from..to).unwrap_or_default());
        if let Ok(imported) = read(&[Source { name: "x", bytes: text.as_bytes() }], true) {
            let problems = imported.document.problems();
            prop_assert_eq!(&problems, &[], "{}", imported.document.to_text(Format::Toml));
            prop_assert!(build_cluster(&imported.document).is_ok());
        }
    }
}

#[test]
fn log_line_that_quotes_a_password_is_not_kept() {
    let last = LOG.lines().rfind(|line| line.contains(" INFO ")).expect("a line");
    let (head, _) = last.split_once(" INFO ").expect("a level");
    let log = format!("{LOG}{head} ERR   [RES] cannot connect with Server=db;Password=hunter2\n");
    let imported = read(&[Source { name: "farm1_cluster.log", bytes: log.as_bytes() }], false);
    let warnings = format!("{:?}", imported.expect("a log").warnings);
    assert!(warnings.contains("was not kept") && !warnings.contains("hunter2"), "{warnings}");
}
