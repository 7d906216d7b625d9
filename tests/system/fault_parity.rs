//! A fault means the same in the simulator and in a lab.
//!
//! A case is a cluster and some steps, which inject faults and undo them. After each step, the
//! cluster settles. The lab must then have the simulator's quorum, owners and states, and must have
//! logged the same event IDs. No expected value is written down here.
//!
//! The cases below cover every kind of fault once. [`sequences`] combines commands and faults at
//! random.

mod displays;
mod forecasts;
pub(crate) mod generator;
mod sequences;

use std::collections::BTreeSet;

use serde_json::Value;
use wolfden_sim::fault::{
    Behaviour, DeviceFault, Fault, NetworkPart, ServiceFault, SiteFault, StoreFault,
};
use wolfden_sim::scenario::script::{Action, StepKind};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::run_cli;
use wolfden_tests::test_dir::TestDir;

/// A step is followed by these lines. The first waits longer than failure detection takes.
const SETTLE: &str = "wait 2s\nuntil settled within 60s";
const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// Every cluster has this role.
const ROLE: &str = "set QuarantineThreshold 0 ClusterGroupWaitDelay 1
    group Web on n3 preferred n3 n2 n1 set FailoverThreshold 100
    resource App in Web set PendingTimeout 3000 DeadlockTimeout 3000 LooksAlivePollInterval 100 IsAlivePollInterval 500
    online Web";
const PLAIN: &str = "nodes 3\n{role}";
const TWO_NETWORKS: &str = "nodes 3 networks 2\n{role}";
/// The timeout is set first, because fencing waits for a longer one that has just been in force.
const SITES: &str =
    "nodes 3\nset CrossSiteDelay 250 CrossSiteThreshold 10\nsite A n1 n2\nsite B n3\n{role}";
const DISK_WITNESS: &str = "nodes 3\n{role}\n{disk}\ndisk Q\nquorum node and disk Q";
const SHARE_WITNESS: &str = "nodes 3\n{role}\n{disk}\nshare Q\nquorum node and share Q";
const CLOUD_WITNESS: &str = "nodes 3\n{role}\n{disk}\ncloud Q\nquorum node and cloud Q";
/// The example as it is. Failure detection between its sites takes 20 seconds, as on Windows.
const TWO_SITES: &str =
    concat!("setup \"", env!("CARGO_MANIFEST_DIR"), "/../examples/clusters/two-sites.toml\"");
const EXAMPLE_NODES: [&str; 4] = ["LON-SQL1", "LON-SQL2", "AMS-SQL1", "AMS-SQL2"];
const EXAMPLE_OBJECTS: [&str; 5] =
    ["Orders", "\"London IP\"", "\"Amsterdam IP\"", "\"Cluster Group\"", "\"File Share Witness\""];
/// Gives the role a disk.
const DISK: &str = "disk Data
    move Web to n1
    until settled
    cluster resource move-group Data Web
    move Web to n3
    until settled";

/// Defines a test for each row, which names the faults that its steps must contain. Together, the
/// rows must match every [`Fault`], or this file does not compile.
macro_rules! cases {
    (
        compared { $($name:ident: $cluster:expr, $steps:literal, [$($fault:pat),*];)+ }
        impossible_in_a_lab { $($line:literal: $impossible:pat,)+ }
    ) => {
        const _: fn(&Fault) = |fault| match fault {
            $($($fault => {})*)+
            $($impossible => {})+
        };

        $(#[test]
        fn $name() {
            $(assert!(faults_in($cluster, $steps).iter().any(|fault| matches!(fault, $fault)), "{}", stringify!($fault));)*
            compare($cluster, $steps);
        })+

        #[test]
        fn lab_refuses_the_faults_that_it_cannot_impose() {
            $(assert!(matches!(faults_in(CUSTOM_WITNESS, $line)[..], [$impossible]), "{}", $line);
            assert_refused($line);)+
        }
    };
}
const CUSTOM_WITNESS: &str = "nodes 3\n{role}\ndisk Data\nwitness Q type Custom";

// Steps are separated by semicolons, and the lines of a step by commas.
cases! {
    compared {
        kill: PLAIN, "kill n3; start n3",
            [Fault::Service { kind: ServiceFault::Kill, .. }, Fault::Service { kind: ServiceFault::Start, .. }];
        kill_service: PLAIN, "kill service of n3; start n3", [Fault::Service { kind: ServiceFault::KillService, .. }];
        kill_leader: PLAIN, "kill n1; start n1; kill service of n2; start n2", [];
        kill_witness_owner: SHARE_WITNESS, "kill n1; start n1", [];
        link_of_leader: PLAIN, "cut n1 n3; restore n1 n3", [];
        freeze: PLAIN, "freeze n3; thaw n3",
            [Fault::Service { kind: ServiceFault::Freeze, .. }, Fault::Service { kind: ServiceFault::Thaw, .. }];
        freeze_service: PLAIN, "freeze service of n3; thaw n3",
            [Fault::Service { kind: ServiceFault::FreezeService, .. }];
        stop: PLAIN, "stop n3; prevent n3",
            [Fault::Service { kind: ServiceFault::Stop, .. }, Fault::Service { kind: ServiceFault::PreventQuorum, .. }];
        force_quorum: PLAIN, "kill n2 n3; force n1; start n2", [Fault::Service { kind: ServiceFault::ForceQuorum, .. }];

        link: PLAIN, "cut n2 n3; restore n2 n3", [Fault::Link { one_way: false, .. }];
        one_way_link: PLAIN, "cut n3 to n2; restore n3 to n2", [Fault::Link { one_way: true, .. }];
        partition: PLAIN, "partition n1 n2 | n3; restore all", [Fault::Partition { .. }, Fault::RepairLinks];
        cables: SHARE_WITNESS, "unplug n3; plug n3", [Fault::Cables { .. }];
        network: TWO_NETWORKS, "cut network 2; restore network 2", [Fault::Network { part: NetworkPart::All, .. }];
        network_cable: TWO_NETWORKS, "cut network 2 of n3; restore network 2 of n3",
            [Fault::Network { part: NetworkPart::Cable(_), .. }];
        network_link: TWO_NETWORKS, "cut network 2 n2 n3; restore network 2 n2 n3; cut network 2 n2 n3; restore n2 n3",
            [Fault::Network { part: NetworkPart::Link(..), .. }];
        only_network_link: PLAIN, "cut network 1 n2 n3; restore network 1 n2 n3", [];
        only_network_cable_behind_site_cut: SITES, "cut network 1 of n3; cut site A B; restore network 1 of n3; restore site A B", [];
        partition_of_unplugged_node: PLAIN, "unplug n3; partition n1 n2 | n3; restore n1 n3, restore n2 n3; plug n3", [];

        site_power: SITES, "kill site B; start site B", [Fault::Site { fault: SiteFault::Power { .. }, .. }];
        site_link: SITES, "link A B latency 20ms; link A B; cut site B; restore site B",
            [Fault::Site { fault: SiteFault::Distance { .. }, .. }, Fault::Site { fault: SiteFault::Cut { .. }, .. }];

        // These faults are not undone. A node that returns may challenge for the witness before it
        // hears from the other site, so its events depend on the order of its connections.
        example_cable: TWO_SITES, "cut network 1 of LON-SQL1", [];
        example_site_power: TWO_SITES, "kill site London, wait 20s", [];
        example_site_link: TWO_SITES, "cut site London Amsterdam, wait 20s", [];

        storage: DISK_WITNESS, "cut storage of n3; restore storage of n3", [Fault::Storage { .. }];
        disk_witness: DISK_WITNESS, "cut witness; restore witness, online Q", [Fault::Witness { .. }];
        share_witness: SHARE_WITNESS, "cut witness; restore witness, online Q", [];
        cloud_witness: CLOUD_WITNESS, "cut witness; restore witness, online Q", [];
        device: DISK_WITNESS, "set FailoverThreshold 1 of Web, device Data fails; device Data works, online Web",
            [Fault::Device { fault: DeviceFault::Broken(_), .. }];

        heal_nodes: PLAIN, "kill n3; heal; freeze n2; heal", [Fault::Heal];
        heal_stopping_node: PLAIN, "App takes 1s offline, stop n3, heal", [];
        heal_site: SITES, "kill site B; heal", [];
        heal_witness: DISK_WITNESS, "cut witness; heal", [];

        failures: PLAIN, "fail App; set FailoverThreshold 1 of Web, fail App permanently; App works, online Web",
            [Fault::Fail(_), Fault::FailPermanently(_), Fault::SetBehaviour { behaviour: Behaviour::Works, .. }];
        monitor: PLAIN, "kill monitor of App; App crashes", [Fault::KillMonitor(_), Fault::Crash(_)];
        failing_calls: PLAIN, "App fails online 1 times, move Web to n2; App fails IsAlive 1 times",
            [
                Fault::SetBehaviour { behaviour: Behaviour::Fails(..), .. },
                Fault::SetBehaviour { behaviour: Behaviour::FailsCheck(..), .. }
            ];
        slow_calls: PLAIN, "App takes 1s online, App hangs offline, move Web to n2; App works, online Web",
            [
                Fault::SetBehaviour { behaviour: Behaviour::Takes(..), .. },
                Fault::SetBehaviour { behaviour: Behaviour::Hangs(_), .. }
            ];
        hung_check: PLAIN, "App hangs IsAlive, wait 1500ms, App works, wait 2s",
            [Fault::SetBehaviour { behaviour: Behaviour::HangsInCheck(_), .. }];
        hung_terminate: PLAIN, "App hangs Terminate on n3, fail App, wait 4s; App works",
            [Fault::SetBehaviour { behaviour: Behaviour::HangsInTerminate, .. }];
        hung_terminate_after_a_timeout: PLAIN,
            "App hangs Terminate on n2, App hangs online on n2, move Web to n2, wait 15s", [];
        false_online: PLAIN, "App lies online on n2, move Web to n2, wait 4s",
            [Fault::SetBehaviour { behaviour: Behaviour::LiesOnline, .. }];
        entry_points: PLAIN,
            "fault App IsAlive fail 1 once; fault App Online fail 5 on n2, move Web to n2; App works, \
             fault App Offline hang once, move Web to n2, wait 4s",
            [Fault::EntryPoint { .. }];
        entry_point_fault_on_each_node: PLAIN,
            "set RestartThreshold 0 of App, fault App Online fail 5 once, kill service of n1; start n1; move Web to n2", [];
        cannot_open: PLAIN, "App cannot open on n3, kill monitor of App; App works",
            [Fault::SetBehaviour { behaviour: Behaviour::CannotOpen, .. }];
    }
    impossible_in_a_lab {
        // A lab's devices and stores are ordinary folders of this computer.
        "device Data is full": Fault::Device { fault: DeviceFault::Full(_), .. },
        "device Data loses reservation": Fault::Device { fault: DeviceFault::LosesReservation, .. },
        "device Data loses data": Fault::Device { fault: DeviceFault::LosesData, .. },
        "device Data takes 1s": Fault::Device { fault: DeviceFault::Slow(_), .. },
        "store of n1 fails": Fault::Store { fault: StoreFault::Broken(_), .. },
        "store of n1 takes 1s": Fault::Store { fault: StoreFault::Slow(_), .. },
        "store of n1 is backed up": Fault::Store { fault: StoreFault::BackUp, .. },
        "store of n1 is rolled back": Fault::Store { fault: StoreFault::RollBack, .. },
        // Its nodes share this computer's clock.
        "zone +01:00": Fault::TimeZone { .. },
        "drift n1 +5%": Fault::CustomWitness { .. },
        // Its API names a monitor only by a resource that the monitor hosts.
        "kill monitor on n1": Fault::KillNodeMonitor { .. },
        // A real monitor drops such reports, so they test only the engine.
        "App reports 1s late": Fault::SetBehaviour { behaviour: Behaviour::ReportsLate(_), .. },
        "App reports twice": Fault::SetBehaviour { behaviour: Behaviour::ReportsTwice, .. },
    }
}

#[requires(namespaces, ip)]
#[test]
fn demo_does_what_the_forecast_says_and_reports_what_it_cannot_do() {
    crate::platforms::run(&[r#"
        cluster demo --dir lab --detach
        cluster group online Ledger --wait
        shows 'Not interrupted: .*Ledger' cluster what-if cut witness
        cluster lab cut witness
        eventually shows '1205' cluster events
        shows 'Cluster Disk 1 is cut off' cluster what-if kill n3
        if shows "resource 'Ledger .* failed" cluster log; then exit 1; fi
        shows 'Cluster Disk 1 is still failed.*cluster resource online' cluster lab heal
        cluster resource online 'Cluster Disk 1' --wait

        shows 'servers on this computer' cluster lab unplug n3
        shows 'servers on this computer' cluster events --why
        shows Healed cluster lab heal --wait

        cluster resource fault 'Sample Script' Offline delay 3s
        cluster node stop n2
        cluster lab heal --wait
        shows '^n2 +running .* 1$' cluster lab show
        cluster down"#]);
}

#[requires(namespaces, ip)]
#[test]
fn node_without_quorum_stops_and_then_presents_nothing_old_as_current() {
    crate::platforms::run(&[r#"
        cluster up --nodes 3 --windows 2012R2 --dir lab --port 0 --detach
        cluster group create Once
        cluster lab kill n2 n3
        eventually shows '^n1 +[0-9] +Down' cluster node
        eventually shows 'restarts after' cluster events --why
        cluster node start n1
        shows '^n1 +[0-9] +Joining' cluster node
        shows '^n2 +[0-9] +Down' cluster node

        cluster lab kill n1
        cluster lab start n1
        shows '^n1 +[0-9] +Joining' cluster node
        shows 'event 1177' cluster events --level Critical
        cluster lab heal --wait
        cluster down
        test "$(grep -c "Group 'Once' was created" lab/n1/log/cluster.log)" = 1"#]);
}

#[test]
fn simulated_cloud_witness_has_the_type_of_a_real_one() {
    let log = run(&TestDir::new(), &script(CLOUD_WITNESS, "cut witness", ""), &[]).log.join("\n");
    assert!(log.contains("'Q' of type 'Cloud Witness'"), "{log}");
}

fn compare(cluster: &str, steps: &str) {
    let test_dir = TestDir::new();
    let expectations: String =
        possible_facts(cluster).iter().map(|fact| format!("expect {fact}\n")).collect();
    let mut lines: Vec<String> =
        script(cluster, steps, &expectations).lines().map(str::to_owned).collect();

    // Expectations that fail in the simulator are dropped. Those that remain describe its state.
    let simulated = run(&test_dir, &lines.join("\n"), &[]);
    assert!(!simulated.log.is_empty(), "the scenario has not run: {:?}", simulated.failures);
    for (line, text) in &simulated.failures {
        assert!(lines[line - 1].starts_with("expect "), "in the simulator: {text}");
        lines[line - 1].clear();
    }
    let real = run(&test_dir, &lines.join("\n"), &["--real", "--slack", "15"]);

    let mut differences: Vec<String> =
        real.failures.iter().map(|(line, text)| format!("line {line}: {text}")).collect();
    let in_simulator = simulated.events(steps);
    let in_lab = real.events(steps);
    differences.extend(
        in_simulator.difference(&in_lab).map(|event| format!("only in the simulator: {event}")),
    );
    differences
        .extend(in_lab.difference(&in_simulator).map(|event| format!("only in the lab: {event}")));
    assert!(
        differences.is_empty(),
        "{}\n\nsimulator:\n{}\n\nlab:\n{}",
        differences.join("\n"),
        simulated.log.join("\n"),
        real.log.join("\n")
    );
}

fn assert_refused(line: &str) {
    let outcome = run(&TestDir::new(), &script(CUSTOM_WITNESS, line, ""), &["--real"]);
    let is_explained = |text: &str| text.starts_with(line) && text.contains("run the scenario");
    assert!(
        matches!(&outcome.failures[..], [(_, text)] if is_explained(text)),
        "{line}: {:?}",
        outcome.failures
    );
}

/// Everything that can be true of a settled cluster, as conditions of the scenario language.
fn possible_facts(cluster: &str) -> Vec<String> {
    let (nodes, objects): (&[&str], &[&str]) = if cluster == TWO_SITES {
        (&EXAMPLE_NODES, &EXAMPLE_OBJECTS)
    } else if cluster.contains("{disk}") {
        (&NODES, &["Web", "App", "Data"])
    } else {
        (&NODES, &["Web", "App"])
    };

    let mut facts = Vec::new();
    let states = ["Online", "Offline", "Failed"];
    for node in nodes {
        facts.extend(["kept", "lost"].map(|state| format!("quorum {state} at {node}")));
        facts.extend(["Up", "Down", "Joining"].map(|state| format!("{node} {state}")));
        // Only the stand-in library reports where it runs.
        if objects.contains(&"App") {
            facts.extend(["App", "nothing"].map(|what| format!("{node} runs {what}")));
        }
        for object in objects {
            facts.extend(states.map(|state| format!("{object} {state} on {node}")));
        }
    }
    for subset in 1..1 << nodes.len() {
        let members = (0..nodes.len()).filter(|index| subset >> index & 1 == 1);
        let voters = members.map(|index| nodes[index]).collect::<Vec<_>>().join(" ");
        facts.extend([format!("votes {voters}"), format!("votes {voters} witness")]);
    }
    if cluster.contains("\nquorum") {
        facts.extend(states.map(|state| format!("Q {state}")));
        facts.extend(NODES.map(|node| format!("Q Online on {node}")));
    }
    if cluster == TWO_NETWORKS {
        facts.extend(["Up", "Partitioned", "Down"].map(|state| format!("network 2 {state}")));
        facts.extend(
            ["Up", "Unreachable", "Failed"].map(|state| format!("network 2 of n3 {state}")),
        );
    }
    facts
}

fn script(cluster: &str, steps: &str, after_each_step: &str) -> String {
    let mut script =
        format!("{}\nbegin\n", cluster.replace("{role}", ROLE).replace("{disk}", DISK));
    for step in steps.split("; ") {
        script += &format!("{}\n{SETTLE}\n{after_each_step}", step.replace(", ", "\n"));
    }
    script
}

fn faults_in(cluster: &str, steps: &str) -> Vec<Fault> {
    let script =
        wolfden_sim::scenario::parse(&script(cluster, steps, "")).expect("a valid scenario");
    let fault =
        |kind| if let StepKind::Action(Action::Fault(fault)) = kind { Some(fault) } else { None };
    script.steps.into_iter().filter_map(|step| fault(step.kind)).collect()
}

struct Outcome {
    /// Each with its line number.
    failures: Vec<(usize, String)>,
    log: Vec<String>,
}

fn run(test_dir: &TestDir, script: &str, options: &[&str]) -> Outcome {
    let file = test_dir.path().join("case.scenario").display().to_string();
    std::fs::write(&file, script).expect("the file can be written");
    let output = run_cli(test_dir, &[&["scenario", "run", "--json", &file], options].concat());
    let stdout = String::from_utf8_lossy(&output.stdout);
    let report: Value =
        stdout.lines().find_map(|line| serde_json::from_str(line).ok()).expect("a report");

    let text = |value: &Value| value.as_str().expect("text").to_owned();
    let failure = |failure: &Value| {
        (failure["Line"].as_u64().expect("a number") as usize, text(&failure["Text"]))
    };
    Outcome {
        failures: report["Failures"].as_array().expect("a list").iter().map(failure).collect(),
        log: report["Log"].as_array().expect("a list").iter().map(text).collect(),
    }
}

impl Outcome {
    /// The event IDs that each step has caused, and what `heal` has reported.
    fn events(&self, steps: &str) -> BTreeSet<String> {
        let mut remaining = steps.split("; ").zip(1..).peekable();
        let (mut step, mut number) = ("", 0);
        let mut events = BTreeSet::new();
        for line in self.log.iter().filter(|line| line.starts_with('+')) {
            match &line.split_whitespace().collect::<Vec<_>>()[1..] {
                [">", action @ ..] => {
                    if let Some(next) =
                        remaining.next_if(|(step, _)| step.starts_with(&action.join(" ")))
                    {
                        (step, number) = next;
                    }
                }
                ["<", response @ ..] if step.ends_with("heal") => {
                    events.insert(format!("'{}' in step {number}", response.join(" ")));
                }
                [_component, id, ..] if id.parse::<u32>().is_ok() => {
                    events.insert(format!("event {id} in step {number} ({step})"));
                }
                _ => {}
            }
        }
        events
    }
}
