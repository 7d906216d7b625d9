//! Refusal codes, checked against the reference table.

use clusreg::Error;
use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_BAD_PATHNAME, ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    ERROR_FILE_NOT_FOUND, ERROR_INVALID_DATA, ERROR_INVALID_NAME, ERROR_INVALID_PARAMETER,
    ERROR_NOT_ENOUGH_MEMORY,
};
use wolfden_api::registry::Comparison;

const TABLE: &str = include_str!("../../docs/reference/data/errors.csv");

#[test]
fn every_error_has_a_reference_code_and_a_remedy() {
    let text = || "x".to_owned();
    let expected = Comparison::Equal;
    for (error, code) in [
        (Error::LeadingBackslash { path: text() }, ERROR_BAD_PATHNAME),
        (Error::BadKeyName { path: text(), name: text() }, ERROR_INVALID_NAME),
        (Error::KeyNameTooLong { name: text(), chars: 1 }, ERROR_INVALID_PARAMETER),
        (Error::PathTooLong { path: text(), chars: 1 }, ERROR_INVALID_PARAMETER),
        (Error::TooDeep { path: text(), depth: 1 }, ERROR_INVALID_PARAMETER),
        (Error::BadValueName { name: text() }, ERROR_INVALID_NAME),
        (Error::ValueNameTooLong { name: text(), chars: 1 }, ERROR_INVALID_PARAMETER),
        (Error::ValueTooLarge { name: text(), bytes: 1 }, ERROR_INVALID_PARAMETER),
        (Error::HiveFull { bytes: 1 }, ERROR_NOT_ENOUGH_MEMORY),
        (Error::TooManyCommands { commands: 1 }, ERROR_INVALID_PARAMETER),
        (Error::BatchTooLarge { bytes: 1 }, ERROR_INVALID_PARAMETER),
        (Error::KeyMissing { path: text() }, ERROR_FILE_NOT_FOUND),
        (Error::KeyHasSubkeys { path: text(), subkeys: 1 }, ERROR_ACCESS_DENIED),
        (Error::DeletesBase { base: text() }, ERROR_INVALID_PARAMETER),
        (Error::NoCurrentKey, ERROR_INVALID_PARAMETER),
        (
            Error::KeyCondition { path: text(), expected: true },
            ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
        ),
        (
            Error::ValueCondition { path: text(), name: text(), expected },
            ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
        ),
        (
            Error::BadText { text: text(), kind: text(), remedy: "write a number" },
            ERROR_INVALID_DATA,
        ),
    ] {
        assert_eq!(error.win32(), code, "{error:?}");
        let row = format!("{},{code},", error.name());
        assert!(TABLE.lines().any(|line| line.starts_with(&row)), "{row} is not in the table");
        let (fact, remedy) = error
            .to_string()
            .split_once(';')
            .map(|(a, b)| (a.to_owned(), b.to_owned()))
            .expect("message has a problem and a remedy");
        assert!(fact.len() > 10 && remedy.len() > 5, "{error}");
    }
}
