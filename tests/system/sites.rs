//! The commands of docs/guides/sites.md: sites in a lab, and advice and validation for a file and
//! for a live cluster.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wolfden_tests::artifacts;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

/// Stands in the page for lines that are left out.
const GAP: &str = "...";

/// The code blocks of the page in this language.
fn blocks(language: &str) -> Vec<String> {
    let page = std::fs::read_to_string(artifacts::root().join("docs/guides/sites.md"))
        .expect("the page is readable");
    let blocks = page.split("```").skip(1).step_by(2);
    blocks
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .map(str::to_owned)
        .collect()
}

/// A block `console` is a command that needs no cluster, and lines of what it prints, in order.
#[test]
fn commands_for_files_print_what_the_page_shows() {
    let blocks = blocks("console");
    assert_eq!(blocks.len(), 4);
    for block in blocks {
        let (command, shown) = block.split_once('\n').expect("a command and its output");
        let args = command.strip_prefix("$ cluster ").expect("a command").split(' ');
        let output = Command::new(artifacts::cluster())
            .args(args)
            .current_dir(artifacts::root())
            .output()
            .expect("it starts");
        let text = combined_output(&output);
        assert!(output.status.success(), "{command}: {text}");
        let mut printed = text.lines();
        for line in shown.lines().filter(|line| line.trim() != GAP) {
            assert!(
                printed.any(|printed| printed == line),
                "{command} does not print '{line}':\n{text}"
            );
        }
    }
}

#[test]
fn lab_has_sites_and_its_cluster_is_advised_and_validated() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 3);
    let run = |line: &str| {
        let args: Vec<&str> =
            ["--cluster", lab.url()].into_iter().chain(line.split_whitespace()).collect();
        let output = lab::run_cli(&test_dir, &args);
        (output.status.code(), combined_output(&output))
    };
    let check = |line: &str, code: i32, part: &str| {
        let (actual, text) = run(line);
        assert!(actual == Some(code) && text.contains(part), "cluster {line}: {actual:?}\n{text}");
    };
    let [setup, faults] = &blocks("sh")[..] else {
        panic!("the page has two blocks of commands for a lab")
    };
    let commands = |block: &str| -> Vec<String> {
        block
            .lines()
            .filter_map(|line| Some(line.strip_prefix("cluster ")?.split('#').next()?.to_owned()))
            .collect()
    };
    check("properties SameSubnetThreshold=20 CrossSiteDelay=500 CrossSiteThreshold=10", 0, "");
    commands(setup).iter().for_each(|line| check(line, 0, ""));
    check(
        "lab show",
        0,
        "Site A: n1, n2.\nSite B: n3.\nSite C: the witness.\n\
         A <-> B: latency 40ms jitter 5ms loss 1%.",
    );
    check("node properties n3 FaultDomain", 0, "Site:B");
    check("lab kill site X", 2, "A, B, C");
    check("lab link A B loss 100%", 2, "cut the link");
    check("validate", 0, "Losing site A stops the cluster.");
    check("validate --witness-site A", 2, "this cluster has no witness");
    let example =
        artifacts::root().join("examples/scenarios/sites-witness-falls-with-its-site.scenario");
    let misspelt = format!("validate {} --witness-site Aa", example.display());
    check(&misspelt, 0, "site 'Aa' has no nodes, so it is treated as separate from 'A' and 'B'.");
    let (finding, page) =
        ("kill site A: the cluster loses quorum.", test_dir.path().join("report.html"));
    check(&format!("validate --html {}", page.display()), 0, &format!("Warning: {finding}"));
    assert!(
        std::fs::read_to_string(&page)
            .expect("a page")
            .contains(&format!("Warning</span> {finding}"))
    );
    let (code, json) = run("validate --details --json");
    assert!(
        code == Some(0)
            && json.contains(r#""Outcome": "Warning""#)
            && json.contains(r#""IsCurrent": true"#),
        "{json}"
    );

    check("lab link A B latency 150ms", 0, "");
    let started_at = Instant::now();
    lab.node("n3").request_ok(
        "PATCH",
        "/cluster",
        json!({ "Properties": { "Description": "from afar" } }),
    );
    assert!(
        started_at.elapsed() >= Duration::from_millis(300),
        "a change at B needs a round trip to A"
    );

    let [cut, restore, kill, start] = &commands(faults)[..] else {
        panic!("the page shows four faults")
    };
    let majority = lab.node("n1");
    let wait_for_n3 = |state: &str| {
        majority.wait_until_timeout(Duration::from_secs(120), "/nodes/n3", |node: &Value| {
            node["State"] == state
        })
    };
    check(cut, 0, "");
    wait_for_n3("Down");
    check(restore, 0, "");
    wait_for_n3("Up");
    check(kill, 0, "");
    wait_for_n3("Down");
    check("validate", 1, "Failed: n3 is Down");
    check(start, 0, "");
    wait_for_n3("Up");

    // These changes bypass the lab, and the next command must already see them.
    let set_domain = |node: &str, domain: &str| {
        majority.request_ok(
            "PATCH",
            &format!("/nodes/{node}"),
            json!({ "Properties": { "FaultDomainId": domain } }),
        );
    };
    check("lab link A B", 0, "");
    set_domain("n3", "East/Rack 1");
    check("lab restore site east", 0, "restore site East");
    check("lab site East n3", 0, "");
    check("node properties n3 FaultDomainId", 0, "East/Rack 1");
    set_domain("n2", "");
    check("lab show", 0, "Site A: n1.\nSite C: the witness.\nSite East: n3.");
    lab.shutdown();
    check_sites_after_restart(&test_dir);
}

/// A restarted lab knows the configured sites, even once all its nodes are down.
fn check_sites_after_restart(test_dir: &TestDir) {
    let lab = Lab::up(test_dir, 3);
    for fault in [["kill", "site", "A"], ["kill", "n2", "n3"], ["start", "site", "East"]] {
        let output = lab::run_cli(test_dir, &[["--cluster", lab.url(), "lab"], fault].concat());
        assert!(output.status.success(), "{fault:?}: {}", combined_output(&output));
    }
    for (node, process) in [("n1", "stopped"), ("n2", "stopped"), ("n3", "running")] {
        assert_eq!(lab.lab_node_status(node)["Process"], process, "{node}");
    }
    lab.cut_power();
}
