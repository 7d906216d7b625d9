//! A node dies at each millisecond of a change of votes. Once both run again, the cluster must form.

use cluster_sim::scenario;

/// Longer than any change of votes takes on a quiet network, ms.
const WINDOW: u64 = 30;

fn sweep(witness: &str) {
    let changes = [
        "set NodeWeight 0 of n1",
        "set NodeWeight 0 of n2",
        "quorum node majority from n1",
        "quorum node majority from n2",
        "kill n2\nafter 952ms\nstart n2",
    ];
    let mut failures = Vec::new();
    for (change, victim) in changes.iter().flat_map(|change| ["n1", "n2"].map(|victim| (change, victim))) {
        for ms in 0..WINDOW {
            let script = format!(
                "nodes 2\n{witness} W\nquorum node and {witness} W\nbegin\n{change}\nafter {ms}ms\nkill {victim}\nafter 8s\n\
                 start {victim}\nuntil settled within 60s\nwrite at {victim}\nexpect acknowledged\n"
            );
            let report = scenario::run(&script);
            failures.extend(report.failures.first().map(|failure| format!("{script}{failure}\n")));
        }
    }
    assert!(failures.is_empty(), "{} failures, the first:\n{}", failures.len(), failures[0]);
}

#[test]
fn two_nodes_and_a_share_form_again() {
    sweep("share");
}

#[test]
fn two_nodes_and_a_disk_form_again() {
    sweep("disk");
}
