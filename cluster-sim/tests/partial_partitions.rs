//! Every pattern of cut links ends as the rule of pruning says, whoever leads. The expected survivors are found by trying
//! every set of nodes, without the engine's search.

use std::fmt::Write as _;

use crate::leaders::play_with_leader;

/// Of the fully connected sets with quorum the largest; then the one with n1, which owns the witness; then the lowest ids.
fn survivors(nodes: u32, has_witness: bool, cuts: &[(u32, u32)]) -> Vec<u32> {
    // Of an even number of nodes without a witness the last has no vote.
    let voters = if has_witness || nodes % 2 == 1 { nodes } else { nodes - 1 };
    let sets = (0..1_u32 << nodes).map(|bits| (1..=nodes).filter(|n| (bits >> (n - 1)) & 1 == 1).collect::<Vec<_>>());
    let is_connected = |set: &Vec<u32>| !cuts.iter().any(|(a, b)| set.contains(a) && set.contains(b));
    let has_quorum = |set: &Vec<u32>| {
        2 * (set.iter().filter(|n| **n <= voters).count() + usize::from(has_witness))
            > (voters + u32::from(has_witness)) as usize
    };
    sets.filter(is_connected)
        .filter(has_quorum)
        .min_by_key(|set| (std::cmp::Reverse(set.len()), set.clone()))
        .unwrap_or_default()
}

fn check(nodes: u32, has_witness: bool, leaders: impl Fn(usize) -> Vec<u32>) {
    let mut setup = format!("nodes {nodes}\n");
    if has_witness {
        setup += "share W\nquorum node and share W\n";
    }
    for n in 1..=nodes {
        let _ = write!(setup, "group G{n} on n{n}\nresource R{n} in G{n}\nonline G{n}\n");
    }
    setup += "begin\n";
    let links: Vec<(u32, u32)> = (1..=nodes).flat_map(|a| (a + 1..=nodes).map(move |b| (a, b))).collect();
    let mut wrong = Vec::new();
    for pattern in 1..1_usize << links.len() {
        let cuts: Vec<_> =
            links.iter().enumerate().filter(|(at, _)| (pattern >> at) & 1 == 1).map(|(_, link)| *link).collect();
        let survivors = survivors(nodes, has_witness, &cuts);
        let mut story: String = cuts.iter().map(|(a, b)| format!("cut n{a} n{b}\n")).collect();
        story += "after 15s\n";
        for n in 1..=nodes {
            story += &match survivors.contains(&n) {
                true => format!("expect quorum kept at n{n}\nexpect no event 1177 at n{n}\nexpect n{n} runs R{n}\n"),
                false => format!("expect quorum lost at n{n}\nexpect n{n} runs nothing\n"),
            };
        }
        story += "mend all\n";
        story.extend(
            (1..=nodes).map(|n| format!("until quorum kept at n{n}\nuntil n{n} is Up\nuntil G{n} is Online\n")),
        );
        for leader in leaders(pattern) {
            let failures = play_with_leader(&(setup.clone() + &story), leader);
            wrong.extend(failures.first().map(|failure| format!("cuts {cuts:?}, n{leader} leads: {failure}")));
        }
    }
    assert!(wrong.is_empty(), "{} are wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn three_nodes() {
    check(3, false, |_| vec![1, 2, 3]);
}

#[test]
fn four_nodes() {
    check(4, false, |_| vec![1, 2, 3]);
}

#[test]
fn four_nodes_and_a_share() {
    check(4, true, |_| vec![1, 2, 3, 4]);
}

/// Each of the 1,023 patterns with one leader, or with all five if `WOLFDEN_ALL_LEADERS` is set, as by `--long`.
#[test]
fn five_nodes() {
    let all = std::env::var_os("WOLFDEN_ALL_LEADERS").is_some();
    check(5, false, |pattern| (1..=5).filter(|leader| all || *leader as usize == 1 + pattern % 5).collect());
}
