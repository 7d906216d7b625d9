use wolfden_sim::rng::Rng;

use super::*;

/// Parses a history of one register: `read 3`, `write 3`, `swap 2 3`, `not 2 3` (a failed swap),
/// `lost 3` (a write with an unknown outcome), `lost 2 3` (such a swap), `refused 3`; each with its
/// start and end time. 0 is an absent value.
fn parse_history(lines: &[(&str, u64, u64)]) -> Vec<Op> {
    let op = |(text, start_us, end_us): &(&str, u64, u64)| {
        let mut tokens = text.split(' ');
        let word = tokens.next().expect("a word");
        let numbers: Vec<u32> = tokens.map(|number| number.parse().expect("a number")).collect();
        let value = |number: u32| Some(number).filter(|number| *number != 0);
        let (action, outcome) = match (word, numbers.as_slice()) {
            ("read", [read_value]) => (Action::Read, OpOutcome::Value(value(*read_value))),
            ("write", [to]) => (Action::Write(*to), OpOutcome::Done),
            ("swap", [from, to]) => (Action::Swap { from: value(*from), to: *to }, OpOutcome::Done),
            ("not", [from, to]) => {
                (Action::Swap { from: value(*from), to: *to }, OpOutcome::Mismatch)
            }
            ("lost", [to]) => (Action::Write(*to), OpOutcome::Unknown("lost".into())),
            ("lost", [from, to]) => {
                (Action::Swap { from: value(*from), to: *to }, OpOutcome::Unknown("lost".into()))
            }
            ("refused", [to]) => (Action::Write(*to), OpOutcome::Refused("5925".into())),
            _ => panic!("{text}"),
        };
        let register = Register { key: 1, number: 1 };
        Op { client: "c".into(), register, action, outcome, start_us: *start_us, end_us: *end_us }
    };
    lines.iter().map(op).collect()
}

#[test]
fn accepts_linearizable_histories() {
    let check = |description: &str, lines: &[(&str, u64, u64)]| {
        assert_eq!(find_violation(&parse_history(lines)), None, "{description}");
    };
    check("nothing", &[]);
    check(
        "one after the other",
        &[("read 0", 0, 1), ("write 1", 2, 3), ("read 1", 4, 5), ("swap 1 2", 6, 7)],
    );
    check(
        "at the same time: either order",
        &[("write 1", 0, 9), ("write 2", 0, 9), ("read 2", 10, 11), ("read 2", 12, 13)],
    );
    check(
        "a read during a write sees it or does not",
        &[("write 1", 0, 9), ("read 0", 1, 2), ("read 1", 3, 4)],
    );
    check("a lost write that happened", &[("lost 1", 0, 1), ("read 0", 2, 3), ("read 1", 4, 5)]);
    check(
        "a lost write that never happened",
        &[("lost 1", 0, 1), ("read 0", 2, 3), ("write 2", 4, 5), ("read 2", 6, 7)],
    );
    check(
        "a lost write explains a condition",
        &[("write 1", 0, 1), ("lost 2", 2, 3), ("not 1 3", 4, 5)],
    );
    check(
        "a lost swap explains a condition",
        &[
            ("write 1", 0, 1),
            ("lost 1 2", 2, 3),
            ("not 1 3", 4, 5),
            ("not 2 4", 4, 5),
            ("write 5", 4, 9),
        ],
    );
    check("one winner", &[("swap 0 1", 0, 5), ("not 0 2", 0, 5), ("not 0 3", 0, 5)]);
    check("refused and never seen", &[("write 1", 0, 1), ("refused 2", 2, 3), ("read 1", 4, 5)]);
}

#[test]
fn finds_and_minimizes_violations() {
    let check = |description: &str, lines: &[(&str, u64, u64)], minimal: &[&str]| {
        // Unrelated operations at a later time.
        let mut ops_with_noise = parse_history(&[
            ("write 901", 1000, 1001),
            ("read 901", 1002, 1003),
            ("swap 901 902", 1004, 1005),
        ]);
        ops_with_noise.extend(parse_history(lines));
        let violation = find_violation(&ops_with_noise)
            .unwrap_or_else(|| panic!("{description}: nothing was found"));
        let numbers =
            |ops: &[Op]| ops.iter().map(|op| (op.action, op.outcome.clone())).collect::<Vec<_>>();
        let expected =
            lines.iter().filter(|(text, ..)| minimal.contains(text)).copied().collect::<Vec<_>>();
        assert_eq!(numbers(&violation), numbers(&parse_history(&expected)), "{description}");
    };
    check(
        "a stale read",
        &[("write 1", 0, 1), ("write 2", 2, 3), ("read 2", 4, 5), ("read 1", 6, 7)],
        &["write 1", "write 2", "read 1"],
    );
    check(
        "a lost write",
        &[("write 1", 0, 1), ("read 1", 2, 3), ("read 0", 4, 5)],
        &["write 1", "read 0"],
    );
    check(
        "an overwritten value reappears",
        &[("write 1", 0, 1), ("write 2", 2, 9), ("read 2", 4, 5), ("read 1", 6, 7)],
        &["write 1", "write 2", "read 2", "read 1"],
    );
    check(
        "two winners",
        &[("swap 0 1", 0, 5), ("swap 0 2", 0, 5), ("not 0 3", 0, 5)],
        &["swap 0 1", "swap 0 2"],
    );
    check(
        "a refused write that took effect",
        &[("write 1", 0, 1), ("refused 2", 2, 3), ("read 1", 4, 5), ("read 2", 6, 7)],
        &["refused 2", "read 2"],
    );
    check(
        "a lost write that happened twice",
        &[("lost 1", 0, 1), ("read 1", 2, 3), ("write 2", 4, 5), ("read 1", 6, 7)],
        &["lost 1", "write 2", "read 1"],
    );
    check(
        "a failed comparison that should have succeeded",
        &[("write 1", 0, 1), ("not 1 2", 2, 3)],
        &["write 1", "not 1 2"],
    );
}

/// Checks linearizability by trying every order and every subset of the unknown outcomes.
fn brute_force(remaining: &[Op], value: Value) -> bool {
    if remaining.iter().all(|op| matches!(op.outcome, OpOutcome::Unknown(_))) {
        return true;
    }
    let latest = remaining
        .iter()
        .filter(|op| !matches!(op.outcome, OpOutcome::Unknown(_)))
        .map(|op| op.end_us)
        .min();
    (0..remaining.len()).any(|index| {
        let mut rest = remaining.to_vec();
        let op = rest.remove(index);
        let next = match (&op.action, &op.outcome) {
            (_, OpOutcome::Value(read_value)) => (*read_value == value).then_some(value),
            (Action::Write(to), _) => Some(Some(*to)),
            (Action::Swap { from, .. }, OpOutcome::Mismatch) => (*from != value).then_some(value),
            (Action::Swap { from, to }, _) => (*from == value).then_some(Some(*to)),
            (Action::Read, _) => None,
        };
        latest.is_some_and(|latest| op.start_us <= latest)
            && next.is_some_and(|next| brute_force(&rest, next))
    })
}

#[test]
fn search_agrees_with_brute_force() {
    let mut rng = Rng::new(7);
    let mut counts = [0_u32; 2];
    for _ in 0..20_000 {
        let count = rng.between(2, 6);
        let mut lines = Vec::new();
        for number in 1..=count {
            let other = rng.between(0, count);
            let text = match rng.between(0, 6) {
                0 | 1 => format!("read {other}"),
                2 => format!("write {number}"),
                3 => format!("swap {other} {number}"),
                4 => format!("not {other} {number}"),
                5 => format!("lost {number}"),
                _ => format!("lost {other} {number}"),
            };
            let start_us = rng.between(0, 11);
            lines.push((text, start_us, start_us + rng.between(0, 5)));
        }
        let lines: Vec<(&str, u64, u64)> =
            lines.iter().map(|(text, from, to)| (text.as_str(), *from, *to)).collect();
        let ops = parse_history(&lines);
        let is_valid = brute_force(&ops, None);
        assert_eq!(is_linearizable(&ops), is_valid, "{lines:?}");
        if !is_valid {
            let part = find_violation(&ops).expect("the history is not linearizable");
            assert!(!brute_force(&part, None), "{lines:?}: {part:?}");
        }
        counts[usize::from(is_valid)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 2000), "{counts:?}");
}
