//! Console sessions and excerpts of logs, with everything else that gets pasted along.

use wolfden_config::{Setting, Treatment};
use wolfden_history::{Claim, IncidentKind};
use wolfden_import::{Imported, Source, log_history};

use crate::console_output::{SESSION, TABLES};
use crate::log_history::{import, log};
use crate::read;

const RETAIL: &str = include_str!("../../../examples/exports/retail.reg");
const FAILOVER: &str = include_str!("exports/failover_cluster.log");
/// Five lines.
const NODES: &str = "PS C:\\> Get-ClusterNode\nName  State Type\n----  ----- ----\nalpha Up    Node\nbeta  Up    Node\n";

fn left_out(imported: &Imported) -> Vec<&str> {
    imported.findings.with_treatment(Treatment::LeftOut).map(|row| row.subject.as_str()).collect()
}

#[test]
fn what_follows_a_table_is_reported_and_not_imported() {
    let expected = import(&[NODES], false).document;
    let table = "\nName    Path\n----    ----\nReports E:\\R\n";
    for (rest, lines) in [
        (format!("[alpha]: PS C:\\> Get-SmbShare\n{table}"), "lines 8, 9, 10 of file"),
        (format!("\n[PS] C:\\>gsmbs\n{table}"), "lines 9, 10, 11 of file"),
        (table.to_owned(), "lines 7, 8, 9 of file"),
        (
            "PS> Get-ClusterNode | % { Get-Job }\nId Name State\n-- ---- -----\n1  Job1 Up".into(),
            "lines 7, 8, 9 of file",
        ),
        ("**********************\nWindows PowerShell transcript end".into(), "lines 6, 7 of file"),
        ("Thanks!\nThank you".into(), "lines 6, 7 of file"),
    ] {
        let imported = import(&[&format!("{NODES}{rest}")], false);
        assert_eq!(imported.document, expected, "{rest}");
        assert_eq!(left_out(&imported), [lines], "{rest}");
    }
}

#[test]
fn tabs_no_break_spaces_and_colours_change_nothing() {
    let with_tab_stops =
        |line: &str| {
            let chars = Vec::from_iter(line.chars());
            let stops = chars.chunks(8).map(String::from_iter);
            String::from_iter(stops.map(|stop| {
                if stop.ends_with("  ") { format!("{}\t", stop.trim_end()) } else { stop }
            }))
        };
    let changes: [&dyn Fn(&str) -> String; 4] = [
        &with_tab_stops,
        &|line| line.replace("  ", "\u{A0} "),
        &|line| line.replace(' ', "\u{A0}"),
        &|line| format!("\x1B[32;1m{line}\x1B[0m"),
    ];
    for text in [SESSION, TABLES, FAILOVER] {
        let expected = import(&[text], false);
        for change in changes.iter().skip(usize::from(text == FAILOVER)) {
            let changed = String::from_iter(text.lines().map(|line| change(line) + "\n"));
            assert_eq!(import(&[&changed], false), expected, "{changed}");
        }
    }

    let expected = import(
        &[
            "Name          OwnerNode State\n----          --------- -----\nCluster Group west      Online\nShop          east      Online",
        ],
        false,
    );
    let tabbed = "Name\tOwnerNode\tState\n----\t---------\t-----\nCluster Group\twest\tOnline\nShop\teast\tOnline";
    assert_eq!(import(&[tabbed], false), expected);
    let squeezed = import(&[&tabbed.replace('\t', " ")], false);
    assert_eq!(Vec::from_iter(squeezed.document.groups.iter().map(|group| &group.name)), ["Shop"]);
    assert_eq!(left_out(&squeezed), ["line 3 of file"]);
    assert_eq!(import(&[&FAILOVER.replace("-->", "–>")], false), import(&[FAILOVER], false));
}

#[test]
fn the_later_value_wins_and_is_reported() {
    let show = |threshold, node, group, state, password| {
        format!(
            "SameSubnetThreshold : {threshold}\n\nName : Till\nOwnerGroup : {group}\n\n\
             Name : Shop\nOwnerNode : {node}\nState : {state}\n\n\
             ClusterObject : Till\nName : Login\nValue : {password}\n\n"
        )
    };
    // The later output has ids, and is therefore read first.
    let later = show(40, "beta", "Shop", "Offline", "hunter3")
        .replace("OwnerNode", "Id : 5b1c8a52-8f0e-4a55-9d35-3f0d2b1f7a01\nOwnerNode");
    let imported = import(
        &[&format!("{NODES}\n{}{later}", show(10, "alpha", "Old", "Online", "hunter2"))],
        false,
    );

    let document = &imported.document;
    assert_eq!(document.cluster.properties.get("SameSubnetThreshold"), Some(&Setting::Number(40)));
    let (group, _) = document.resource("Till").expect("it was imported");
    assert_eq!((group.name.as_str(), group.owner.as_deref()), ("Shop", Some("beta")));
    assert_ne!(group.properties.get("PersistentState"), Some(&Setting::Number(1)));
    let findings = imported.findings.to_string();
    for change in [
        "alpha, and later as beta",
        "Old, and later as Shop",
        "Online, and later as Offline",
        "SameSubnetThreshold of the cluster",
        "Login of resource 'Till'",
    ] {
        assert!(findings.contains(change), "{change}\n{findings}");
    }
    assert!(!findings.contains("hunter"), "{findings}");
}

#[test]
fn files_of_two_clusters_are_not_merged_silently() {
    let merge = |first: &str, second: &str| {
        let sources = [("a", first), ("b", second)]
            .map(|(name, text)| Source { name, bytes: text.as_bytes() });
        read(&sources, false)
            .map_or_else(|error| error.to_string(), |both| both.findings.to_string())
    };
    let quiet = |name, id| log(Some((name, id)), &[]);
    for (first, second, expected) in [
        (RETAIL, FAILOVER, "b: this describes another cluster than a: it has the nodes farm1"),
        (RETAIL, SESSION, "its name is BROOK, not"),
        (&quiet("east", 1), &quiet("alpha", 1), "another cluster"),
        (NODES, TABLES, "the cluster of b: that of a, although"),
    ] {
        let outcome = merge(first, second);
        assert!(outcome.contains(expected), "{outcome}");
    }
    assert!(!merge(&quiet("east", 1), &quiet("west", 2)).contains("cluster of b"));
}

#[test]
fn unread_lines_of_logs_exports_and_json_are_counted() {
    let text = log(
        None,
        &[
            "01.000 INFO  [RCM] TransitionToState(Disk) Online--&gt;Offline.",
            "02.000 INFO  [GUM] routine\nwrapped text",
            "03.000 ERR   Cluster resource ‘A’ of type ‘T’ in clustered role ‘G’ failed.",
            "04.000 INFO  [RES] a <b> <Disk>: of no certain name",
        ],
    );
    assert_eq!(
        left_out(&import(&[&text], false)),
        ["lines 1, 4 of file", "line 3 of file", "2 routine lines of file"]
    );

    let export = "Windows Registry Editor Version 5.00\nstray\n[HKLM\\Cluster]\n“A”=\"x\"\n\"ClusterName\"=\"C\"\n[HKLM\\Other]\n\"B\"=\"x\"\n[HKLM\\Clu";
    let imported = import(&[export], false);
    assert_eq!(imported.document.cluster.name.as_deref(), Some("C"));
    assert_eq!(
        left_out(&imported),
        ["a value in key '', at line 4 of file", "lines 6, 7 of file", "lines 2, 8 of file"]
    );

    let json = "[{\"Name\": \"Shop\", \"OwnerNode\": \"a\"},\n{\"Size\":\n1}]";
    assert_eq!(left_out(&import(&[json], false)), ["lines 2, 3 of file"]);
}

#[test]
fn a_witness_gets_a_known_type_and_the_core_group() {
    for (type_name, model) in [
        ("Dateifreigabenzeuge", "NodeAndFileShareMajority"),
        ("Physischer Datenträger", "NodeAndDiskMajority"),
    ] {
        let text = format!(
            "Name : Vote\nOwnerGroup : Available Storage\nResourceType : {type_name}\n\nQuorumResource : Vote"
        );
        let Imported { document, findings, .. } = import(&[&text], false);
        assert_eq!(document.quorum.as_ref().expect("a quorum").model, model);
        assert!(document.resource("Vote").expect("it was imported").0.is_cluster_group());
        let findings = findings.to_string();
        assert!(
            findings.contains("the type of 'Vote'") && findings.contains("the group of 'Vote'"),
            "{findings}"
        );
    }
}

#[test]
fn a_move_off_a_dead_node_is_an_outage_whatever_else_the_log_shows() {
    for omitted in [&["Online-->Offline"][..], &["Online-->Offline", "downers=(2)", "joiners=(2)"]]
    {
        let lines = FAILOVER.lines().filter(|line| !omitted.iter().any(|text| line.contains(text)));
        let imported = import(&[&Vec::from_iter(lines).join("\n")], false);
        let history = log_history(&imported).expect("events").history;
        let outages = &history.role("Files").expect("it has a lane").outages;
        let [outage] = &outages[..] else { panic!("{omitted:?}: {outages:?}") };
        assert_eq!(
            (outage.from_node.as_str(), outage.to_node.as_deref()),
            ("farm2", Some("farm1"))
        );
        // From 20 s before the removal at 13:40:05 until 13:40:09.
        assert!(
            (23_000..25_000).contains(&(outage.to.expect("it ends") - outage.from)),
            "{outage:?}"
        );
    }
}

#[test]
fn a_loss_of_quorum_names_no_node_that_the_log_does_not() {
    let imported = import(&[include_str!("exports/cluster.log")], false);
    let history = log_history(&imported).expect("events").history;
    let first_line = imported.history[0].at.0;
    assert!(
        history.incidents.iter().all(|incident| incident.from >= first_line),
        "{:#?}",
        history.incidents
    );
    assert!(
        history.incidents.iter().all(|incident| incident.kind != IncidentKind::Silent),
        "{:#?}",
        history.incidents
    );
}

#[test]
fn roles_are_not_counted_if_the_log_shows_only_some_of_them() {
    let counts_roles = |files: &[&str]| {
        let history = log_history(&import(files, false)).expect("events").history;
        let mut claims = history.headlines.iter().flat_map(|headline| &headline.claims);
        claims.any(|claim| matches!(claim, Claim::RoleCounts { .. }))
    };
    let log = FAILOVER.replace("farm", "RTL-SQL0");
    assert!(counts_roles(&[&log]));
    assert!(!counts_roles(&[&log, RETAIL]));
}
