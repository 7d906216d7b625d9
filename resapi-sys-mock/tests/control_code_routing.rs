//! The routing of each of the 310 control codes, checked against the reference table.

use wolfden_api::codes::control;
use wolfden_api::codes::routing::{Fallback, Route, route};

const CONTROL_CODES: &str = include_str!("../../docs/reference/data/control-codes.csv");

/// Name, object, value, scope, and what the reference says of libraries.
fn rows() -> Vec<(String, String, u32, String, String)> {
    const NAME: usize = 0;
    const OBJECT: usize = 1;
    const VALUE: usize = 2;
    let rows = CONTROL_CODES.lines().skip(1).map(|line| {
        let fields: Vec<&str> = line.split(',').collect();
        let value = u32::from_str_radix(fields[VALUE].trim_start_matches("0x"), 16)
            .expect("the table writes 0x");
        // The column in the middle may hold commas: the last ones are counted from the end.
        let from_end = |column: usize| fields[fields.len() - column].to_owned();
        (fields[NAME].to_owned(), fields[OBJECT].to_owned(), value, from_end(5), from_end(1))
    });
    rows.collect()
}

#[test]
fn routes_match_reference() {
    let rows = rows();
    assert_eq!(rows.len(), 310);
    let mut counts = std::collections::BTreeMap::new();
    for (name, object, code, scope, support) in &rows {
        let actual = route(*code);
        *counts.entry(format!("{actual:?}")).or_insert(0) += 1;
        let is_library_object = matches!(object.as_str(), "resource" | "resource_type");
        let check = |condition: bool| {
            assert!(condition, "{name}: {actual:?}, but the reference says {support}, {scope}")
        };
        check(is_library_object != support.starts_with("cluster-service"));
        if !is_library_object {
            check(actual == Route::Service);
        } else if scope == "internal" {
            let must_not = support == "must-not-support";
            check(actual == if must_not { Route::Unsupported } else { Route::Notification });
        } else if support == "service-only" {
            check(actual == Route::Service);
        } else if support.starts_with("use-default") {
            check(actual == Route::Library(Fallback::Service));
        } else if name.ends_with("_UNKNOWN") {
            check(actual == Route::Library(Fallback::Success));
        } else if support == "required" && !name.contains("FMTS") {
            check(actual == Route::Library(Fallback::Monitor));
        } else if name.ends_with("GET_REQUIRED_DEPENDENCIES") {
            check(actual == Route::Library(Fallback::None));
        } else if support == "must-not-support" {
            check(matches!(actual, Route::Service | Route::Library(Fallback::None)));
        } else {
            check(matches!(actual, Route::Library(_) | Route::Service));
        }
    }
    let services: usize =
        counts.iter().filter(|(route, _)| *route == "Service").map(|(_, count)| *count).sum();
    // The service handles 135 codes of objects other than resources and types, 14 that the
    // reference table marks for it, and two resource codes that no library can answer.
    assert_eq!(services, 135 + 14 + 2, "{counts:?}");
}

#[test]
fn user_defined_codes_are_routed_to_the_library() {
    for code in [0x0180_0004, 0x0280_0004, 0x0180_FFFC] {
        assert_eq!(route(code), Route::Library(Fallback::None), "{code:#x}");
    }
    for code in control::GROUP.iter().chain(control::NODE).chain(control::CLUSTER) {
        assert_eq!(route(code.1), Route::Service, "{}", code.0);
    }
}
