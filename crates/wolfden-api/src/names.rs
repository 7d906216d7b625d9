//! Name comparison. Names of nodes, groups, resources, types, properties, keys and values are
//! case-preserving and case-insensitive. This is the single definition, used by the cluster
//! registry, the engine, every client interface and resource libraries.
//!
//! Two names are the same when their **folded** forms are equal. Folding follows Windows, which
//! maps one UTF-16 unit to one: each character becomes its upper-case form if that form is a single
//! character. So `ß` stays `ß` (its upper case would be two letters), characters beyond U+FFFF stay
//! as they are, and no non-ASCII letter ever becomes an ASCII one (`ı` stays `ı`). For that reason
//! ASCII words can be compared here as well. The upper-case table comes from Rust's standard
//! library; ASCII and the alphabets in use are the same in every version of it.
//!
//! ```
//! assert!(wolfden_api::names::same("Änne", "änne"));
//! assert!(!wolfden_api::names::same("Straße", "STRASSE"));
//! ```

use std::cmp::Ordering;

/// The environment variable that gives a program its client-facing name: the Network Name that its
/// resource depends on (reference 09.2).
pub const NETWORK_NAME_VARIABLE: &str = "_CLUSTER_NETWORK_NAME_";

/// All environment variables that are set to the client-facing name.
pub const NETWORK_NAME_VARIABLES: [&str; 4] =
    ["COMPUTERNAME", NETWORK_NAME_VARIABLE, "_CLUSTER_NETWORK_HOSTNAME_", "_CLUSTER_NETWORK_FQDN_"];

/// The environment variables that tell a Resource Monitor and its programs which node they run on.
#[must_use]
pub fn node_variables(node: &str) -> [(&'static str, &str); 2] {
    [("WOLFDEN_NODE", node), ("COMPUTERNAME", node)]
}

/// The folded form of a name or path, used for comparison, for ordering and as a lookup key.
#[must_use]
pub fn fold(name: &str) -> String {
    if name.is_ascii() { name.to_ascii_uppercase() } else { name.chars().map(fold_char).collect() }
}

/// Runs a lookup with the folded form of a name. Most names are short and ASCII, and need no
/// allocation.
pub fn with_folded<T>(name: &str, look_up: impl FnOnce(&str) -> T) -> T {
    let mut buffer = [0; 64];
    if name.is_ascii()
        && let Some(copy) = buffer.get_mut(..name.len())
    {
        copy.copy_from_slice(name.as_bytes());
        copy.make_ascii_uppercase();
        return look_up(std::str::from_utf8(copy).expect("it is ASCII"));
    }
    look_up(&fold(name))
}

/// Returns a function that compares a folded name with `name`. Suited to many short names that
/// differ early.
pub fn comparator(name: &str) -> impl Fn(&str) -> Ordering {
    let folded = (!name.is_ascii()).then(|| fold(name));
    move |other| match &folded {
        Some(folded) => other.cmp(folded),
        None => other.bytes().cmp(name.bytes().map(|byte| byte.to_ascii_uppercase())),
    }
}

/// Whether two names are the same.
#[must_use]
pub fn same(left: &str, right: &str) -> bool {
    // Fast path: only ASCII letters fold to ASCII, and most names differ in the last byte (many end
    // in a number).
    if let (Some(left_last), Some(right_last)) = (left.as_bytes().last(), right.as_bytes().last())
        && left_last.is_ascii()
        && right_last.is_ascii()
        && !left_last.eq_ignore_ascii_case(right_last)
    {
        return false;
    }

    if left.eq_ignore_ascii_case(right) {
        return true;
    }
    !(left.is_ascii() && right.is_ascii())
        && left.chars().map(fold_char).eq(right.chars().map(fold_char))
}

/// Finds `name` in `items`: an exact match, or else the first case-insensitive one. Names that
/// differ only in case may remain from before names were compared this way.
pub fn find<T>(
    items: impl IntoIterator<Item = T>,
    name: &str,
    name_of: impl Fn(&T) -> &str,
) -> Option<T> {
    let mut case_insensitive_match = None;
    for item in items {
        if name_of(&item) == name {
            return Some(item);
        }
        if case_insensitive_match.is_none() && same(name_of(&item), name) {
            case_insensitive_match = Some(item);
        }
    }
    case_insensitive_match
}

fn fold_char(c: char) -> char {
    if c.is_ascii() {
        return c.to_ascii_uppercase();
    }
    let mut upper = c.to_uppercase();
    match (upper.next(), upper.next()) {
        (Some(folded), None) if !folded.is_ascii() && c <= '\u{FFFF}' && folded <= '\u{FFFF}' => {
            folded
        }
        _ => c,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn folds_like_windows() {
        for (name, folded) in [
            ("Groups", "GROUPS"),
            ("Straße", "STRAßE"),
            ("été", "ÉTÉ"),
            ("ναι", "ΝΑΙ"),
            ("ıſ", "ıſ"),
            ("ŉ", "ŉ"),
            ("𐐨", "𐐨"),
            ("", ""),
        ] {
            assert_eq!(fold(name), folded);
            assert!(same(name, folded));
        }
        assert!(!same("a", "ab") && !same("Ä", "Äa") && !same("ſ", "S") && !same("K", "\u{212A}"));
    }

    #[test]
    fn find_prefers_exact_match() {
        let names = ["Anne", "änne", "Änne"];
        let found = |name| find(names.iter(), name, |candidate| candidate).copied();
        assert_eq!(found("Änne"), Some("Änne"));
        assert_eq!(found("änne"), Some("änne"));
        assert_eq!(found("ÄNNE"), Some("änne"));
        assert_eq!(found("anne"), Some("Anne"));
        assert_eq!(found("Anni"), None);
    }

    proptest! {
        #[test]
        fn fold_is_idempotent_and_preserves_length(name in any::<String>()) {
            let once = fold(&name);
            prop_assert_eq!(fold(&once), once.clone());
            prop_assert_eq!(once.encode_utf16().count(), name.encode_utf16().count());
            prop_assert!(same(&once, &name));
        }

        #[test]
        fn lookup_helpers_agree_with_fold(one in "[aAäÄßsS]{0,3}|[a-z]{63,65}", other in "[aAäÄßsS]{0,3}") {
            prop_assert_eq!(with_folded(&one, str::to_owned), fold(&one));
            prop_assert_eq!(comparator(&one)(&fold(&other)), fold(&other).cmp(&fold(&one)));
        }

        #[test]
        fn same_agrees_with_fold(one in "[aAäÄßsS]{0,3}", other in "[aAäÄßsS]{0,3}") {
            prop_assert_eq!(same(&one, &other), fold(&one) == fold(&other));
        }
    }
}
