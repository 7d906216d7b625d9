//! Large clusters in scenarios and sweeps.

use std::fmt::Write as _;

use cluster_sim::{scenario, sweep};

/// Groups of five resources, spread over the nodes from the last one down.
fn cluster(nodes: u32, groups: u32) -> String {
    let mut script = format!("nodes {nodes}\n");
    for group in 0..groups {
        writeln!(script, "group G{group} on n{}", nodes - group % nodes).expect("a string takes it");
        (0..5).for_each(|one| writeln!(script, "resource R{group}x{one} in G{group}").expect("a string takes it"));
        writeln!(script, "online G{group}").expect("a string takes it");
    }
    script + "begin\n"
}

#[test]
fn a_scenario_has_64_nodes_or_10_000_resources() {
    for (nodes, groups) in [(64, 64), (3, 2_000)] {
        let story = format!("kill n{nodes}\nuntil settled\nexpect n{nodes} Down\nexpect G0 Online\n");
        assert_eq!(scenario::run(&(cluster(nodes, groups) + &story)).failures, [], "{nodes} nodes, {groups} groups");
    }
}

#[test]
fn a_sweep_of_64_nodes_names_who_is_missing() {
    let state = sweep::state_of_scenario(&cluster(64, 0)).expect("a cluster");
    let table = sweep::sweep(&state, 1, false, &mut |_, _| {}).expect("a sweep").table();
    let rows: Vec<&str> = table.lines().skip(1).collect();
    assert!(rows.len() == 1 + 2 * 64 && rows.iter().all(|row| row.contains("kept")), "{table}");
    assert!(rows[0].ends_with("all 64") && rows[2 * 64].ends_with("all but n64"), "{table}");
}
