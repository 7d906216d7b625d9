//! Dependency expressions: parsing, formatting and errors (reference 03.1, 03.4).

use clusreg::VecMap;
use proptest::prelude::*;
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Refusal};
use wolfden_engine::state::model::dependency::{Expression, check_dependency_graph};

const NAMES: [&str; 4] = ["IP 1", "IP 2", "Disk 3", "or"];

fn resolve(name: &str) -> Result<Guid, Refusal> {
    let by_name = NAMES
        .iter()
        .position(|n| n.eq_ignore_ascii_case(name))
        .map(|index| Guid(index as u128 + 1));
    let by_id = || name.parse().ok();
    by_name.or_else(by_id).ok_or_else(|| Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, "unknown"))
}

fn resource_name(id: Guid) -> String {
    NAMES[usize::try_from(id.0).expect("fits usize") - 1].to_owned()
}

/// Asserts the normal form, with names, or the code of the refusal.
fn assert_parses_to(text: &str, expected: Result<&str, u32>) {
    let parsed =
        Expression::parse(text, resolve).map(|e| e.display(resource_name)).map_err(|r| r.code);
    assert_eq!(parsed.as_deref().map_err(|c| *c), expected, "{text}");
}

#[test]
fn valid_expressions_parse_to_the_normal_form() {
    assert_parses_to("", Ok(""));
    assert_parses_to("  \t ", Ok(""));
    assert_parses_to("[IP 1]", Ok("([IP 1])"));
    assert_parses_to("[ip 1]", Ok("([IP 1])"));
    assert_parses_to("[ IP 1 ]", Ok("([IP 1])"));
    assert_parses_to("([IP 1])", Ok("([IP 1])"));
    assert_parses_to("([IP 1] or [IP 2]) and [Disk 3]", Ok("([IP 1] or [IP 2]) and ([Disk 3])"));
    assert_parses_to("[Disk 3]and([IP 1]or[IP 2])", Ok("([Disk 3]) and ([IP 1] or [IP 2])"));
    assert_parses_to("[IP 1] AND ([IP 2] OR [Disk 3])", Ok("([IP 1]) and ([IP 2] or [Disk 3])"));
    assert_parses_to("[IP 1] or [IP 2]", Ok("([IP 1] or [IP 2])"));
    assert_parses_to(" [IP 1] OR [IP 2]or[or] ", Ok("([IP 1] or [IP 2] or [or])"));
    assert_parses_to("[or] and [IP 1]", Ok("([or]) and ([IP 1])"));
    assert_parses_to("[00000000-0000-0000-0000-000000000003]", Ok("([Disk 3])"));
}

#[test]
fn invalid_expressions_are_refused() {
    let syntax = Err(win32::ERROR_INVALID_PARAMETER);
    for text in [
        "IP 1",
        "[IP 1",
        "[IP 1] [IP 2]",
        "[IP 1] or",
        "[IP 1] or [IP 2] and [Disk 3]",
        "[Disk 3] and [IP 1] or [IP 2]",
        "([IP 1]) or [IP 2]",
        "[IP 1] or ([IP 2])",
        "[IP 1] and",
        "and [IP 1]",
        "([IP 1] or [IP 2]",
        "([IP 1] and [IP 2])",
        "()",
        "(([IP 1]))",
        "[IP 1])",
        "not [IP 1]",
        "[IP 1] andy [IP 2]",
        "[IP 1] é [IP 2]",
    ] {
        assert_parses_to(text, syntax);
    }
    assert_parses_to("[Nobody]", Err(win32::ERROR_RESOURCE_NOT_FOUND));
    assert_parses_to("[]", Err(win32::ERROR_RESOURCE_NOT_FOUND));
    assert_parses_to("[IP 1] and [ip 1]", Err(win32::ERROR_DEPENDENCY_ALREADY_EXISTS));
    assert_parses_to("([IP 1] or [IP 2]) and [IP 1]", Err(win32::ERROR_DEPENDENCY_ALREADY_EXISTS));
}

#[test]
fn syntax_error_gives_the_expected_token_and_position() {
    let refusal = Expression::parse("[IP 1] und [IP 2]", resolve).expect_err("no such keyword");
    assert!(
        refusal.message.contains("'and' was expected before 'und [IP 2]'"),
        "{}",
        refusal.message
    );
    assert_eq!(refusal.facts, [("Position".to_owned(), "7".to_owned())]);
}

#[test]
fn providers_can_be_added_and_removed() {
    let both = Expression::parse("([IP 1] or [IP 2])", resolve).expect("a valid expression");
    let more = both.with(Guid(3));
    assert_eq!(more.display(resource_name), "([IP 1] or [IP 2]) and ([Disk 3])");
    assert_eq!(more.without(Guid(1)).display(resource_name), "([IP 2]) and ([Disk 3])");
    assert_eq!(more.without(Guid(3)), both);
    assert_eq!(both.without(Guid(1)).without(Guid(2)), Expression::default());
    assert!(more.contains(Guid(2)) && !more.contains(Guid(4)));
}

#[test]
fn cycles_and_too_deep_trees_are_refused() {
    let depends_on = |provider: u128| Expression::default().with(Guid(provider));
    // 1 <- 2 <- 3 ... each depends on the one before it.
    let chain = |length: u128| -> VecMap<Guid, Expression> {
        (1..=length)
            .map(|n| (Guid(n), if n == 1 { Expression::default() } else { depends_on(n - 1) }))
            .collect()
    };
    let error_code = |dependent, provider, all: &VecMap<Guid, Expression>| {
        check_dependency_graph(Guid(dependent), &depends_on(provider), all).err().map(|r| r.code)
    };
    assert_eq!(error_code(1, 1, &chain(1)), Some(win32::ERROR_CIRCULAR_DEPENDENCY));
    assert_eq!(error_code(1, 2, &chain(2)), Some(win32::ERROR_CIRCULAR_DEPENDENCY));
    assert_eq!(error_code(1, 50, &chain(50)), Some(win32::ERROR_CIRCULAR_DEPENDENCY));
    assert_eq!(error_code(4, 1, &chain(3)), None);
    assert_eq!(error_code(100, 99, &chain(99)), None);
    assert_eq!(error_code(101, 100, &chain(100)), Some(win32::ERROR_DEPENDENCY_TREE_TOO_COMPLEX));
    // A diamond is not a cycle.
    let mut diamond = chain(1);
    diamond.insert(Guid(2), depends_on(1));
    diamond.insert(Guid(3), depends_on(1));
    assert!(check_dependency_graph(Guid(4), &depends_on(2).with(Guid(3)), &diamond).is_ok());
}

/// Expressions in which no provider appears twice.
fn expressions() -> impl Strategy<Value = Vec<Vec<u128>>> {
    (
        Just((1..=12_u128).collect::<Vec<_>>()).prop_shuffle(),
        prop::collection::vec(1..4_usize, 0..5),
    )
        .prop_map(|(ids, sizes)| {
            let mut ids = ids.into_iter();
            let sets = sizes.into_iter().map(|size| ids.by_ref().take(size).collect::<Vec<_>>());
            sets.filter(|set| !set.is_empty()).collect()
        })
}

fn resolve_id(text: &str) -> Result<Guid, Refusal> {
    text.parse().map_err(|_| Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, "not an id"))
}

proptest! {
    #[test]
    fn stored_form_round_trips(sets in expressions()) {
        let text: Vec<String> = sets
            .iter()
            .map(|set| format!("({})", set.iter().map(|id| format!("[{}]", Guid(*id))).collect::<Vec<_>>().join(" or ")))
            .collect();
        let text = text.join(" and ");
        let parsed = Expression::parse(&text, resolve_id).expect("well formed");
        prop_assert_eq!(parsed.to_stored(), text.clone());
        prop_assert_eq!(&Expression::from_stored(&text), &parsed);
        let expected: Vec<Vec<Guid>> = sets.iter().map(|set| set.iter().map(|id| Guid(*id)).collect()).collect();
        prop_assert_eq!(parsed.sets(), &expected[..]);
        for id in parsed.providers().collect::<Vec<_>>() {
            let without = parsed.without(id);
            prop_assert!(!without.contains(id));
            prop_assert_eq!(without.providers().count() + 1, parsed.providers().count());
            prop_assert!(without.sets().iter().all(|set| !set.is_empty()));
        }
    }

    #[test]
    fn parser_never_panics(text in "[\\[\\]() a-zA-Zé0-9\\-]{0,60}") {
        if let Ok(parsed) = Expression::parse(&text, resolve) {
            prop_assert_eq!(Expression::from_stored(&parsed.to_stored()), parsed);
        }
    }
}
