//! Every fault has one spelling, and commands can be pasted into a scenario.

use wolfden_sim::Sabotage;
use wolfden_sim::scenario::script::{Action, StepKind};
use wolfden_sim::scenario::{self, Verdict};
use wolfden_sim::storm::{self, Kind, Settings};

const SETUP: &str = "nodes 3 networks 2\nsite A n1 n2\nsite \"Far East\" n3\nshare W\n\
    quorum node and share W\n\
    group Web on n1\nresource \"Bob's DB\" in Web\nresource App in Web\nonline Web\nbegin\n";

fn parse(line: &str) -> StepKind {
    let mut script = scenario::parse(&format!("{SETUP}{line}\n"))
        .unwrap_or_else(|failures| panic!("{line}: {failures:?}"));
    script.steps.pop().expect("a step").kind
}

#[test]
fn every_fault_is_written_as_it_is_parsed() {
    let lines = r#"
        kill n1 n2; kill service of n1; freeze n1; freeze service of n1; thaw n1; start n1; stop n1; force n1; prevent n1
        cut n1 n2; cut n1 to n2; restore n1 n2; restore n1 to n2; restore all; partition n1 n2 | n3; unplug n1; plug n1; heal
        cut network "Cluster Network 2"; cut network "Cluster Network 1" of n1; restore network "Cluster Network 1" n2 n1
        kill site "Far East"; start site A; cut site A; restore site A "Far East"; link A A latency 1ms jitter 2ms loss 0.5%
        cut storage of n1 n2; restore storage of n1; cut witness; restore witness; zone -03:30 of n1; zone +09:00 of n2
        device W fails; device W works; device W is full; device W has space; device W loses reservation
        device W loses data; device W takes 80ms
        store of n1 fails; store of n1 works; store of n1 is backed up; store of n1 is rolled back; store of n1 takes 500ms
        fail App; fail "Bob's DB" permanently; App crashes; kill monitor of App; kill monitor on n1; kill monitor on n1 core
        App fails online; App fails offline 2 times on n1; App hangs online; App fails IsAlive 1 times; App hangs LooksAlive
        App takes 5ms offline; App cannot open; App hangs Terminate; App lies online; App reports 9ms late; App reports twice
        App works on n1 n2; fault App Online fail 5 once on n1; fault App Close hang; fault App Open lie
        fault App Offline delay 7ms; arbitrate n1; arbitrate n1 until won; release n1; stall n1 for 5ms"#;
    for line in lines.trim().split([';', '\n']).map(str::trim) {
        let StepKind::Action(Action::Fault(fault)) = parse(line) else {
            panic!("{line} is not a fault")
        };
        assert_eq!(fault.to_string(), line);
    }
}

#[test]
fn commands_mean_the_same_as_their_short_verbs() {
    for (command, line) in [
        ("group move Web n2", "move Web to n2"),
        ("node pause n1 --drain --force", "drain n1 force"),
        ("lab heal", "heal"),
        ("node start n1 --fix-quorum", "force n1"),
        ("resource fault App Online fail 5 --once --node n2", "fault App Online fail 5 once on n2"),
        ("group offline Web # a comment with Bob's apostrophe", "offline Web"),
        ("node pause n1", "pause n1"),
        ("node pause n1 --drain", "pause n1 drain"),
        (r#"resource restart 'Bob'"'"'s DB'"#, "restart \"Bob's DB\""),
        ("group set Web 'Description=a #b'", "set Description \"a #b\" of Web"),
        ("quorum set --node-and-file-share-majority W", "quorum node and share W"),
        ("lab kill site 'Far East'", "kill site \"Far East\""),
        ("lab cut network 2 of n1", "cut network \"Cluster Network 2\" of n1"),
    ] {
        assert_eq!(parse(&format!("cluster {command}")), parse(line), "{command}");
    }
    let failures = scenario::parse(&format!("{SETUP}cluster resource debug App\n"))
        .expect_err("it is refused");
    assert!(failures[0].text.contains("cannot be simulated"), "{failures:?}");
}

#[test]
fn renamed_network_is_selected_by_its_new_name_or_its_number() {
    let rename = "cluster network rename 'Cluster Network 2' Backup";
    for network in ["backup", "2"] {
        let step = parse(&format!("{rename}\ncut network {network} of n3"));
        let StepKind::Action(Action::Fault(fault)) = step else { panic!("it is not a fault") };
        assert_eq!(fault.to_string(), "cut network Backup of n3");
    }
}

#[test]
fn resource_can_be_named_while_no_node_runs() {
    let report = scenario::run(&format!(
        "{SETUP}kill n1 n2 n3\nApp fails online\nstart n1 n2 n3\nuntil App is Failed within 5min\n"
    ));
    assert_eq!(report.verdict, Verdict::Passed, "{:?}", report.failures);
}

#[test]
fn storms_kill_and_freeze_both_machines_and_services() {
    let runs = (0..6).flat_map(|seed| {
        [Kind::Freezing, Kind::RollingCrashes].map(|kind| Settings::new(seed, kind))
    });
    let actions = runs.flat_map(|settings| {
        storm::run_with_actions(settings, Sabotage::default(), None, false).actions
    });
    let lines: Vec<String> = actions.map(|timed| timed.action.to_string()).collect();
    for start in ["kill n", "kill service of n", "freeze n", "freeze service of n"] {
        assert!(lines.iter().any(|line| line.starts_with(start)), "{start}");
    }
}
