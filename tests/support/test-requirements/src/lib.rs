//! Skips a test on a machine that lacks its tools.
//!
//! Rust's test harness cannot skip a test once it has started, and a test that returns early counts
//! as passed. So the decision is made at compile time. `build.rs` lists the requirements and checks
//! them.

use proc_macro::{TokenStream, TokenTree};

struct Requirement {
    name: &'static str,
    description: &'static str,
    is_met: bool,
}

const REQUIREMENTS: &[Requirement] = include!(concat!(env!("OUT_DIR"), "/requirements.rs"));

/// Marks a test as ignored, with the reason, unless this machine meets all the named requirements.
/// If the variable `CI` is set, the test is never ignored.
///
/// ```text
/// #[requires(wine, mingw)]
/// #[test]
/// fn dll_fails_over() {}
/// ```
///
/// # Panics
/// At compile time, if a name is unknown or the attribute is not above `#[test]`, where it would
/// have no effect.
#[proc_macro_attribute]
pub fn requires(names: TokenStream, test: TokenStream) -> TokenStream {
    let is_test_attribute =
        |token| matches!(token, TokenTree::Group(group) if group.to_string() == "[test]");
    assert!(test.clone().into_iter().any(is_test_attribute), "put #[requires] above #[test]");

    let Some(reason) = reason_to_skip(&names.to_string(), REQUIREMENTS) else { return test };
    let mut ignored: TokenStream =
        format!("#[ignore = {reason:?}]").parse().expect("a valid attribute");
    ignored.extend(test);
    ignored
}

/// Expands to an `Option<&str>` with the reason why [`macro@requires`] would skip a test. The
/// benchmark uses it.
///
/// # Panics
/// At compile time, if a name is unknown.
#[proc_macro]
pub fn unmet(names: TokenStream) -> TokenStream {
    let reason = reason_to_skip(&names.to_string(), REQUIREMENTS);
    format!("Option::<&str>::{reason:?}").parse().expect("a valid expression")
}

/// Describes the unmet requirements among the comma-separated `names`, if there are any.
fn reason_to_skip(names: &str, requirements: &[Requirement]) -> Option<String> {
    let mut missing = Vec::new();
    for name in names.split(',').map(str::trim) {
        let Some(requirement) = requirements.iter().find(|requirement| requirement.name == name)
        else {
            panic!(
                "unknown requirement `{name}`; add it to tests/support/test-requirements/build.rs"
            );
        };
        if !requirement.is_met {
            missing.push(requirement.description);
        }
    }
    if missing.is_empty() {
        return None;
    }
    Some(format!("needs {}", missing.join(" and ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: [Requirement; 3] = [
        Requirement { name: "curl", description: "curl", is_met: true },
        Requirement { name: "root", description: "root", is_met: false },
        Requirement { name: "wine", description: "Wine", is_met: false },
    ];

    #[test]
    fn reason_names_only_the_missing_requirements() {
        assert_eq!(reason_to_skip("curl", &MACHINE), None);
        assert_eq!(
            reason_to_skip("wine, curl, root", &MACHINE).as_deref(),
            Some("needs Wine and root")
        );
    }

    #[test]
    #[should_panic(expected = "unknown requirement `whine`")]
    fn misspelled_requirement_is_an_error() {
        reason_to_skip("whine", &MACHINE);
    }
}
