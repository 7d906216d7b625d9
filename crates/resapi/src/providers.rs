//! Reads a resource's *providers* (the resources that it depends on) from its registry key. This is
//! for the built-in types. Other types use [`crate::Worker::providers`], which also works in a real
//! cluster.
//!
//! The key of a resource holds `DependencyExpression`, such as `([id] or [id]) and [id]` (reference
//! 03.1, 03.4). A resource library sees nothing of other resources but what they publish
//! themselves, so a Network Name finds its addresses, and an application its network name, by
//! comparing these ids with those in the claims.

use crate::{Context, Value};

/// The value of the resource's own key that says what it depends on.
const DEPENDENCIES: &str = "DependencyExpression";

/// A resource's providers in order, as ids or names. Empty if its key cannot be read.
#[must_use]
pub fn of(context: &Context) -> Vec<String> {
    let stored = context.resource_key().and_then(|key| key.value(DEPENDENCIES).ok().flatten());
    match stored {
        Some(Value::Sz(expression) | Value::ExpandSz(expression)) => parse(&expression),
        Some(_) | None => Vec::new(),
    }
}

/// The bracketed references in a dependency expression, in order.
fn parse(expression: &str) -> Vec<String> {
    expression
        .split('[')
        .skip(1)
        .filter_map(|part| part.split_once(']'))
        .map(|(reference, _)| reference.trim().to_owned())
        .filter(|reference| !reference.is_empty())
        .collect()
}

/// Whether any reference matches the resource with this id or name.
#[must_use]
pub fn contains(references: &[String], id: &str, name: &str) -> bool {
    references
        .iter()
        .any(|reference| is_same_id(reference, id) || wolfden_api::names::same(reference, name))
}

/// Ids are written with or without braces and hyphens.
fn is_same_id(first: &str, second: &str) -> bool {
    let digits = |id: &str| id.chars().filter_map(|digit| digit.to_digit(16)).collect::<Vec<u32>>();
    let is_id = |id: &str| {
        !id.is_empty()
            && id.chars().all(|ch| ch.is_ascii_hexdigit() || matches!(ch, '-' | '{' | '}'))
    };
    is_id(first) && is_id(second) && digits(first) == digits(second)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_parsed_from_an_expression() {
        let check = |expression: &str, expected: &[&str]| {
            assert_eq!(parse(expression), expected, "{expression}")
        };
        check("", &[]);
        check("[a]", &["a"]);
        check("([6b1a] or [99c2]) and [Disk 3]", &["6b1a", "99c2", "Disk 3"]);
        check("[] and [ x ", &[]);
        check("no brackets", &[]);
    }

    #[test]
    fn ids_and_names_are_recognised() {
        let references = ["{6B1A0000-0000-0000-0000-00000000000F}".to_owned(), "Disk 3".to_owned()];
        let check = |id: &str, name: &str, expected: bool| {
            assert_eq!(contains(&references, id, name), expected, "{id} {name}")
        };
        check("6b1a000000000000000000000000000f", "x", true);
        check("6b1a0000-0000-0000-0000-00000000000f", "x", true);
        check("6b1a0000-0000-0000-0000-00000000000e", "x", false);
        check("", "disk 3", true);
        check("", "Disk 4", false);
        check("", "", false);
    }
}
