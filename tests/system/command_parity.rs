//! A command has the same effect in a shell, in the dashboard's search field, and in simulated and
//! real scenarios.

use serde_json::json;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

/// A command, and what must be true afterwards.
struct Case {
    command: &'static str,
    /// A REST path, one of its fields and the value.
    fact: (&'static str, &'static str, &'static str),
    /// The same as a scenario line.
    check: &'static str,
}

const SETUP: [&str; 3] = ["group create SQL", "group move SQL n1 --wait", "group owners SQL n1 n3"];

const CASES: [Case; 7] = [
    Case {
        command: "role move SQL --wait 30",
        fact: ("/groups/SQL", "OwnerNode", "n3"),
        check: "expect SQL Offline on n3",
    },
    Case {
        command: "node pause n3 --drain --wait",
        fact: ("/groups/SQL", "OwnerNode", "n1"),
        check: "expect SQL Offline on n1",
    },
    Case { command: "node resume n3", fact: ("/nodes/n3", "State", "Up"), check: "expect n3 Up" },
    Case {
        command: "group owners SQL --clear",
        fact: ("/groups/SQL", "OwnerNode", "n1"),
        check: "expect SQL Offline on n1",
    },
    // With its preferred owners, the group would go to n3.
    Case {
        command: "group move SQL --wait",
        fact: ("/groups/SQL", "OwnerNode", "n2"),
        check: "expect SQL Offline on n2",
    },
    Case {
        command: "quorum set --no-witness",
        fact: ("/quorum", "QuorumType", "NodeMajority"),
        check: "until witness nowhere",
    },
    Case {
        command: "lab kill n3",
        fact: ("/nodes/n3", "State", "Down"),
        check: "until n3 is Down",
    },
];

fn check_in_a_lab(run: impl Fn(&TestDir, &Lab, &[&str]) -> Result<(), String>) {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    let run = |command: &str| run(&test_dir, &lab, &command.split(' ').collect::<Vec<_>>());
    let witness = json!({ "DiskPath": "witness", "ArbitrationIntervalMs": 150 });
    wolfden_tests::groups::create_resource(&lab, "Cluster Group", "Q", "Physical Disk", witness);
    for command in
        ["resource online Q --wait", "quorum set --disk-witness Q --wait"].into_iter().chain(SETUP)
    {
        assert_eq!(run(command), Ok(()), "{command}");
    }
    lab.wait_until("/quorum", |quorum| quorum["QuorumType"] == "NodeAndDiskMajority");

    for Case { command, fact: (path, field, value), .. } in CASES {
        assert_eq!(run(command), Ok(()), "{command}");
        lab.wait_until(path, |object| object[field] == value);
    }
    for (mistake, suggestion) in
        [("node pause n1 --drian", "'--drain'"), ("group drain n1", "`cluster node drain`")]
    {
        let message = run(mistake).expect_err(mistake);
        assert!(message.contains(suggestion), "{message}");
    }
    lab.shutdown();
}

#[test]
fn commands_work_in_a_shell() {
    check_in_a_lab(|test_dir, _, words| {
        let output = run_cli(test_dir, words);
        if output.status.success() { Ok(()) } else { Err(combined_output(&output)) }
    });
}

#[test]
fn commands_work_through_the_route_of_the_search_field() {
    check_in_a_lab(|_, lab, words| {
        let response = lab.request("POST", "/lab/commands", json!({ "Words": words }));
        if response.is_accepted() { Ok(()) } else { Err(format!("{response:?}")) }
    });
}

#[test]
fn commands_work_in_simulated_and_real_scenarios() {
    let test_dir = TestDir::new();
    let setup = SETUP.map(|command| format!("cluster {command}\n")).concat();
    let steps = CASES.map(|case| format!("cluster {}\n{}\n", case.command, case.check)).concat();
    let file = test_dir.path().join("commands.scenario");
    let text = format!("nodes 3\ndisk Q\nquorum node and disk Q\n{setup}begin\n{steps}");
    std::fs::write(&file, text).expect("the file can be written");

    for options in [&[][..], &["--real", "--slack", "15"]] {
        let output = run_cli(
            &test_dir,
            &[&["scenario", "run", &file.display().to_string()], options].concat(),
        );
        assert!(output.status.success(), "{options:?}: {}", combined_output(&output));
    }
}
