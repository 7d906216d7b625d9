//! Sweeping a cluster over every fault and every pair of faults.

use wolfden_analysis::sweep::{self, Case, Options, Source, Sweep, SweepError};
use wolfden_sim::World;
use wolfden_sim::scenario::{self, SimRunner};
use wolfden_view::states::GroupState;

const THREE_NODES: &str = "\
nodes 3
group Web on n1
resource App in Web
group Db on n2
resource Data in Db
begin
";

#[test]
fn sweep_reports_quorum_and_group_placement() {
    let script =
        format!("{}online Web\nonline Db\n", THREE_NODES.trim_end_matches("begin\n")) + "begin\n";
    let state = sweep::state_from_scenario(&script).expect("a cluster");
    let options = Options { resources: true, pairs: true, sequences: false };
    let result = Sweep::run(&Source::State(Box::new(state)), 1, options).expect("a sweep");
    // 3 kills, 3 freezes, 3 cables, 2 resources, 3 links; and all pairs of them.
    assert_eq!(result.cases.len(), 14 + 91);
    assert!(result.before.quorum && result.before.members.len() == 3);
    let case = |faults: &[&str]| {
        result.cases.iter().find(|c| c.faults == faults).expect("the case is there")
    };
    let placement = |faults: &[&str], name: &str| {
        let group =
            case(faults).after.groups.iter().find(|g| g.name == name).cloned().expect("the group");
        (group.node, group.state)
    };
    assert_eq!(placement(&["kill n3"], "Web"), (Some("n1".to_owned()), GroupState::Online));
    let (node, state) = placement(&["kill n1"], "Web");
    assert!(node.is_some_and(|n| n != "n1") && state == GroupState::Online);
    assert!(
        case(&["kill n1"]).after.quorum && case(&["kill n1"]).took_ms.is_some_and(|ms| ms > 1_000)
    );
    // Two of three at once: no majority is left.
    let lost = case(&["kill n1", "kill n2"]);
    assert!(!lost.after.quorum && lost.after.groups.iter().all(|g| g.node.is_none()), "{lost:?}");
    assert!(placement(&["fail App permanently"], "Web").1 != GroupState::Online);
    assert_eq!(placement(&["fail App permanently"], "Db").1, GroupState::Online);
    let table = result.table();
    assert!(table.lines().count() == 107 && table.contains("LOST"), "{table}");
    let json = serde_json::to_value(&result).expect("JSON");
    assert_eq!(json["Cases"][0]["Faults"][0], "kill n1");
}

#[test]
fn sweep_rejects_invalid_clusters() {
    let mut state = sweep::state_from_scenario(THREE_NODES).expect("a cluster");
    for node in state.nodes.values_mut() {
        node.state = wolfden_engine::state::NodeState::Down;
    }
    assert_eq!(
        Sweep::run(
            &Source::State(Box::new(state)),
            1,
            Options { resources: true, ..Default::default() }
        ),
        Err(SweepError::NoNodeUp)
    );
    assert!(sweep::state_from_scenario("nodes 99\nbegin\n").is_err());
}

#[test]
fn sweep_takes_the_times_of_the_version_that_is_given() {
    let version = Some(wolfden_api::WindowsVersion::Server2012R2);
    let source = Source::from_scenario(THREE_NODES, version).expect("a cluster");
    let result = Sweep::run(&source, 1, Options::default()).expect("a sweep");
    let took_ms =
        result.cases.iter().find(|case| case.faults == ["kill n1"]).and_then(|case| case.took_ms);
    // Five heartbeats of a second are missed; Windows Server 2016 would still be waiting after
    // nine.
    assert!(took_ms.is_some_and(|ms| (4_000..9_000).contains(&ms)), "{took_ms:?}");
}

fn sweep_scenario(text: &str, options: Options) -> Sweep {
    let source = Source::from_scenario(text, None).expect("a scenario");
    Sweep::run(&source, 1, options).expect("a sweep")
}

fn case<'a>(sweep: &'a Sweep, label: &str) -> &'a Case {
    sweep
        .cases
        .iter()
        .find(|case| case.label() == label)
        .unwrap_or_else(|| panic!("{label}:\n{}", sweep.table()))
}

#[test]
fn sweep_takes_the_times_of_the_witness_and_the_resources() {
    let outage_ms = |delay: &str, start: &str| {
        let text = format!(
            "nodes 2\nshare W delay {delay}\nquorum node and share W\ngroup Web on n1\n\
             resource App in Web\n\
             App takes {start} online\nonline Web\nbegin\n"
        );
        case(&sweep_scenario(&text, Options::default()), "kill n1")
            .worst_outage_ms()
            .expect("n2 takes over")
    };
    // Each of the two waits is a part of the outage, and far longer than the second that it takes
    // to miss a node.
    let quick = outage_ms("300ms", "5ms");
    assert!((750..4_000).contains(&quick), "{quick}");
    for (delay, start, wait_ms) in [("15s", "5ms", 15_000), ("300ms", "20s", 20_000)] {
        let slow = outage_ms(delay, start);
        assert!((wait_ms..wait_ms + 4_000).contains(&slow), "{delay}, {start}: {slow}");
    }
}

/// Large clusters are swept in such copies.
#[test]
fn copy_of_a_world_keeps_its_sites_and_times() {
    let text = "nodes 2\nset CrossSiteDelay 250 CrossSiteThreshold 10\nsite A n1\nsite B n2\n\
        share W delay 15s at site B\n\
        quorum node and share W\ngroup Web on n1\nresource App in Web\nApp takes 2s online\n\
        online Web\nbegin\n";
    let world = Source::from_scenario(text, None).expect("a scenario").world(1).expect("a cluster");
    let outage_ms = |site: &str| {
        let mut copy = world.snapshot().expect("a node runs").world(1);
        copy.settle().expect("it settles");
        Case::run(copy, &[format!("kill site {site}")], false).expect("a fault").worst_outage_ms()
    };
    let takeover_ms = outage_ms("A");
    assert!(takeover_ms.is_some_and(|ms| (17_000..23_000).contains(&ms)), "{takeover_ms:?}");
    assert_eq!(outage_ms("B"), None, "the witness dies with its site");
}

#[test]
fn sweep_shows_the_outages_of_sites_and_single_links() {
    let sites = "set CrossSiteDelay 250 CrossSiteThreshold 10\nset FaultDomainId Oslo of n1\n\
        set FaultDomainId Rome of n2\n\
        set FaultDomainId Rome of n3\nonline Web\nbegin\n";
    let result = sweep_scenario(&THREE_NODES.replace("begin\n", sites), Options::default());
    let outage_ms = |label: &str| case(&result, label).worst_outage_ms();
    // Web runs in Oslo, and Rome has two of the three votes. Db was offline before, so it has no
    // outage.
    assert!(outage_ms("kill site Oslo").is_some_and(|ms| ms >= 750), "{}", result.table());
    assert!(outage_ms("cut site Rome").is_some_and(|ms| ms > 0), "{}", result.table());
    assert_eq!(case(&result, "cut site Oslo Rome").after.members, ["n2", "n3"]);
    assert_eq!(outage_ms("kill site Rome"), None);
    assert_eq!(outage_ms("cut n2 n3"), Some(0));
    assert_eq!(case(&result, "cut n2 n3").after.members.len(), 2, "members all hear each other");
    let table = result.table();
    assert!(
        table.contains("OUTAGE") && table.contains("no recovery") && table.contains(" after "),
        "{table}"
    );
}

#[test]
fn faults_in_sequence_are_survived_where_a_pair_is_not() {
    let result = sweep_scenario(
        "nodes 3\nbegin\n",
        Options { resources: false, pairs: true, sequences: true },
    );
    assert!(!case(&result, "kill n2 + kill n3").after.quorum);
    assert_eq!(case(&result, "kill n1, then kill n2").after.members, ["n3"]);
}

#[test]
fn every_fault_of_a_sweep_is_a_line_of_a_scenario() {
    let setup = "nodes 2\nsite \"New York\" n1\nsite B n2\ndisk Q\nquorum disk only Q\n\
        group Web on n1\n\
        resource \"Bob's App\" in Web\nonline Web\nbegin\n";
    let result = sweep_scenario(setup, Options { resources: true, ..Options::default() });
    assert!(!case(&result, "cut witness").after.quorum);
    for case in &result.cases {
        assert_eq!(wolfden_sim::scenario::run(&format!("{setup}{}\n", case.label())).failures, []);
    }
}

#[test]
fn copy_of_a_world_keeps_its_entry_point_faults() {
    let text = "nodes 2\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n";
    let world = Source::from_scenario(text, None).expect("a scenario").world(1).expect("a cluster");
    let mut runner = SimRunner::from_copy(world);
    let line = "cluster resource fault App Online fail 5 --node n2";
    let kind = scenario::parse_line(line, runner.names()).expect("a line");
    let steps = vec![scenario::script::Step { line: 1, text: line.to_owned(), kind }];
    let script = scenario::script::Script { steps, ..Default::default() };
    assert_eq!(scenario::run_script(&script, &mut runner), []);

    let snapshot = runner.world_ref().and_then(World::snapshot).expect("a node runs");
    let mut copy = snapshot.world(1);
    copy.settle().expect("it settles");
    let (_, conditions) = copy.conditions().expect("a node runs");
    assert_eq!(conditions.resources["App"].faults[0].nodes, ["n2"]);
}
