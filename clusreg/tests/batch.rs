//! Batches: every command and condition of reference 06.4, and what is left behind when one fails.

use clusreg::{BatchError, Change, ChangeKind, Error, FileTime, Hive};
use wolfden_api::codes::win32::{
    ERROR_ACCESS_DENIED, ERROR_BAD_PATHNAME, ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    ERROR_FILE_NOT_FOUND, ERROR_INVALID_NAME, ERROR_INVALID_PARAMETER,
};
use wolfden_api::registry::{Batch, Command, Value};

const BEFORE: FileTime = FileTime(100);
const NOW: FileTime = FileTime(200);

/// Groups\G1 {Name=SQL, Count=5, Big=5 (qword), ""=default}, Groups\G1\Parameters, Groups\G2,
/// Empty.
fn sample_hive() -> Hive {
    let mut hive = Hive::new();
    let batch = Batch::at("")
        .create_key("Groups\\G1\\Parameters")
        .create_key("Groups\\G1")
        .set_value("Name", Value::sz("SQL"))
        .set_value("Count", Value::dword(5))
        .set_value("Big", Value::qword(5))
        .set_value("", Value::sz("default"))
        .create_key("Groups\\G2")
        .create_key("Empty");
    hive.apply(&batch, BEFORE).expect("the batch is valid");
    hive
}

fn format_changes(changes: &[Change]) -> Vec<String> {
    let show = |change: &Change| match &change.kind {
        ChangeKind::KeyCreated => format!("+{}", change.path),
        ChangeKind::KeyDeleted => format!("-{}", change.path),
        ChangeKind::ValueSet { name } => format!("+{}:{name}", change.path),
        ChangeKind::ValueDeleted { name } => format!("-{}:{name}", change.path),
    };
    changes.iter().map(show).collect()
}

#[track_caller]
fn assert_changes(batch: Batch, expected: &[&str]) -> Hive {
    let mut hive = sample_hive();
    let changes = hive.apply(&batch, NOW).unwrap_or_else(|error| panic!("{batch:?}: {error}"));
    assert_eq!(format_changes(&changes), expected, "{batch:?}");
    hive
}

#[track_caller]
fn assert_refused(batch: Batch, index: Option<usize>, code: u32) -> Error {
    let mut hive = sample_hive();
    let BatchError { index: actual_index, error } =
        hive.apply(&batch, NOW).expect_err("must be refused");
    assert_eq!((actual_index, error.win32()), (index, code), "{batch:?}: {error}");
    assert_eq!(hive, sample_hive(), "{batch:?} was refused but changed the hive");
    error
}

#[test]
fn commands_have_the_documented_numbers() {
    let text = String::new;
    let value = || Value::dword(1);
    for (command, number) in [
        (Command::SetValue { name: text(), value: value() }, 1),
        (Command::CreateKey { path: text() }, 2),
        (Command::DeleteKey { path: text() }, 3),
        (Command::DeleteTree { path: text() }, 3),
        (Command::DeleteValue { name: text() }, 4),
        (Command::ValueExists { name: text() }, 11),
        (Command::ValueNotExists { name: text() }, 12),
        (Command::ValueEqual { name: text(), value: value() }, 13),
        (Command::ValueNotEqual { name: text(), value: value() }, 14),
        (Command::ValueGreater { name: text(), value: value() }, 15),
        (Command::ValueLess { name: text(), value: value() }, 16),
        (Command::KeyExists { path: text() }, 17),
        (Command::KeyNotExists { path: text() }, 18),
    ] {
        assert_eq!(command.number(), number, "{command:?}");
    }
}

#[test]
fn create_key_creates_all_levels_or_opens() {
    assert_changes(Batch::at(""), &[]);
    assert_changes(Batch::at("").create_key("New\\a\\b"), &["+New", "+New\\a", "+New\\a\\b"]);
    assert_changes(Batch::at("Groups").create_key("G3"), &["+Groups\\G3"]);
    assert_changes(Batch::at("").create_key("GROUPS\\g1"), &[]);
    let hive = assert_changes(Batch::at("gROUPS").create_key("g1\\New"), &["+Groups\\G1\\New"]);
    assert_eq!(hive.key("groups\\G1\\NEW").expect("created").path(), "Groups\\G1\\New");
}

#[test]
fn value_commands_act_on_the_current_key() {
    let set = |batch: Batch| batch.set_value("X", Value::dword(1));
    assert_changes(set(Batch::at("Groups\\G1")), &["+Groups\\G1:X"]);
    assert_changes(set(Batch::at("")), &["+:X"]);
    assert_changes(set(Batch::at("Groups").create_key("G2")), &["+Groups\\G2:X"]);
    assert_changes(set(set(Batch::at("Groups")).create_key("G2")), &["+Groups:X", "+Groups\\G2:X"]);
    assert_changes(set(Batch::at("Groups").create_key("G2").create_key("")), &["+Groups:X"]);
    assert_changes(
        set(Batch::at("Groups").create_key("G2").delete_tree("G1").create_key("G2")),
        &["-Groups\\G1\\Parameters", "-Groups\\G1", "+Groups\\G2:X"],
    );
}

#[test]
fn values_keep_the_case_they_were_created_with() {
    let hive = assert_changes(
        Batch::at("Groups\\G1").set_value("NAME", Value::sz("new")),
        &["+Groups\\G1:Name"],
    );
    assert_eq!(hive.sz("groups\\g1", "nAmE").as_deref(), Some("new"));
    assert_eq!(hive.key("Groups\\G1").expect("exists").values().count(), 4);
    assert_changes(
        Batch::at("Groups\\G1").delete_value("nAME").set_value("NAME", Value::none()),
        &["-Groups\\G1:Name", "+Groups\\G1:NAME"],
    );
}

#[test]
fn delete_value_ignores_a_missing_value() {
    let hive = assert_changes(
        Batch::at("Groups\\G1").delete_value("Count").delete_value(""),
        &["-Groups\\G1:Count", "-Groups\\G1:"],
    );
    assert_eq!(hive.dword("Groups\\G1", "Count"), None);
    assert_changes(Batch::at("Groups\\G1").delete_value("Nothing"), &[]);
}

#[test]
fn delete_key_requires_an_existing_leaf_key() {
    assert_changes(Batch::at("").delete_key("Empty"), &["-Empty"]);
    assert_changes(Batch::at("Groups\\G1").delete_key("parameters"), &["-Groups\\G1\\Parameters"]);
    assert_refused(Batch::at("").delete_key("Nothing"), Some(0), ERROR_FILE_NOT_FOUND);
    let error = assert_refused(Batch::at("").delete_key("Groups"), Some(0), ERROR_ACCESS_DENIED);
    assert_eq!(error, Error::KeyHasSubkeys { path: "Groups".to_owned(), subkeys: 2 });
    assert_refused(Batch::at("").delete_key(""), Some(0), ERROR_INVALID_PARAMETER);
    assert_refused(Batch::at("Groups\\G2").delete_key(""), Some(0), ERROR_INVALID_PARAMETER);
}

#[test]
fn delete_tree_deletes_children_first_and_ignores_a_missing_key() {
    let hive = assert_changes(
        Batch::at("").delete_tree("groups"),
        &["-Groups\\G1\\Parameters", "-Groups\\G1", "-Groups\\G2", "-Groups"],
    );
    assert!(hive.key("Groups").is_none());
    assert_changes(Batch::at("").delete_tree("Nothing\\at\\all"), &[]);
    assert_refused(Batch::at("").delete_tree(""), Some(0), ERROR_INVALID_PARAMETER);
}

#[test]
fn no_value_command_between_delete_and_create() {
    let value = || Value::dword(1);
    for deleted in [
        Batch::at("").delete_key("Empty"),
        Batch::at("").delete_tree("Empty"),
        Batch::at("").delete_tree("Nothing"),
    ] {
        assert_refused(deleted.clone().set_value("X", value()), Some(1), ERROR_INVALID_PARAMETER);
        assert_refused(deleted.clone().delete_value("X"), Some(1), ERROR_INVALID_PARAMETER);
        assert_refused(deleted.clone().value_exists("X"), Some(1), ERROR_INVALID_PARAMETER);
        assert_refused(deleted.clone().value_not_exists("X"), Some(1), ERROR_INVALID_PARAMETER);
        assert_refused(
            deleted.clone().value_not_equal("X", value()),
            Some(1),
            ERROR_INVALID_PARAMETER,
        );
        let mut hive = sample_hive();
        let continued = deleted.key_exists("Groups").create_key("Groups").set_value("X", value());
        assert_eq!(hive.apply(&continued, NOW).map(|_| ()), Ok(()));
    }
}

#[test]
fn a_false_condition_refuses_the_batch() {
    let base = || Batch::at("Groups\\G1");
    let number = Value::dword;
    for (batch, holds) in [
        (base().key_exists("Parameters"), true),
        (base().key_exists(""), true),
        (base().key_exists("Nothing"), false),
        (base().key_not_exists("Nothing"), true),
        (base().key_not_exists("PARAMETERS"), false),
        (base().value_exists("name"), true),
        (base().value_exists(""), true),
        (base().value_exists("Nothing"), false),
        (base().value_not_exists("Nothing"), true),
        (base().value_not_exists("Name"), false),
        (base().value_equal("Count", number(5)), true),
        (base().value_equal("Count", number(6)), false),
        (base().value_equal("Count", Value::qword(5)), false),
        (base().value_equal("Nothing", number(5)), false),
        (base().value_equal("Name", Value::sz("SQL")), true),
        (base().value_equal("Name", Value::sz("sql")), false),
        (base().value_equal("Name", Value::expand_sz("SQL")), false),
        (base().value_not_equal("Count", number(6)), true),
        (base().value_not_equal("Count", number(5)), false),
        (base().value_not_equal("Count", Value::qword(5)), true),
        (base().value_not_equal("Nothing", number(5)), true),
        (base().value_greater("Count", number(4)), true),
        (base().value_greater("Count", number(5)), false),
        (base().value_greater("Count", number(256)), false),
        (base().value_greater("Count", Value::qword(4)), false),
        (base().value_greater("Nothing", number(4)), false),
        (base().value_less("Count", number(6)), true),
        (base().value_less("Count", number(256)), true),
        (base().value_less("Count", number(5)), false),
        (base().value_less("Nothing", number(6)), false),
        (base().value_greater("Big", Value::qword(4)), true),
        (base().value_less("Big", Value::qword(1 << 40)), true),
        (base().value_greater("Name", Value::sz("SQK")), true),
        (base().value_less("Name", Value::sz("SQLX")), true),
        (base().value_less("Name", Value::sz("SQL")), false),
    ] {
        if holds {
            assert_changes(batch, &[]);
        } else {
            assert_refused(batch, Some(0), ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED);
        }
    }
}

#[test]
fn conditions_are_tested_in_order_with_the_commands() {
    let count = |number| Value::dword(number);
    assert_changes(
        Batch::at("")
            .create_key("New")
            .key_exists("New")
            .set_value("A", count(1))
            .value_equal("A", count(1)),
        &["+New", "+New:A"],
    );
    assert_refused(
        Batch::at("").key_exists("Groups").create_key("New").key_not_exists("new"),
        Some(2),
        ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    );
    assert_refused(
        Batch::at("Groups\\G1").delete_value("Count").value_exists("Count"),
        Some(1),
        ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    );
    let error = assert_refused(
        Batch::at("Groups").create_key("G1").value_less("Count", count(1)),
        Some(1),
        ERROR_CLUSTER_DATABASE_UPDATE_CONDITION_FAILED,
    );
    assert_eq!(
        error.to_string(),
        "the value \"Count\" of \"Groups\\G1\" was expected to be less than the given one; \
         read the registry again and retry"
    );
}

#[test]
fn invalid_base_fails_before_the_first_command() {
    assert_refused(Batch::at("Nothing").create_key("x"), None, ERROR_FILE_NOT_FOUND);
    assert_refused(Batch::at("\\Groups"), None, ERROR_BAD_PATHNAME);
    assert_refused(Batch::at("Groups\\"), None, ERROR_INVALID_NAME);
    let mut hive = sample_hive();
    let error = hive.apply(&Batch::at("Nothing"), NOW).expect_err("the base key does not exist");
    assert_eq!(error.failed_command(), -1);
    assert_eq!(
        hive.apply(&Batch::at("").key_exists("x"), NOW)
            .expect_err("key x does not exist")
            .failed_command(),
        0
    );
}

#[test]
fn bad_names_are_refused_at_their_command() {
    for (path, code) in [
        ("\\x", ERROR_BAD_PATHNAME),
        ("x\\", ERROR_INVALID_NAME),
        ("x\\\\y", ERROR_INVALID_NAME),
        ("a\0", ERROR_INVALID_NAME),
    ] {
        let start = || Batch::at("Groups").create_key("ok");
        assert_refused(start().create_key(path), Some(1), code);
        assert_refused(start().delete_key(path), Some(1), code);
        assert_refused(start().delete_tree(path), Some(1), code);
        assert_refused(start().key_exists(path), Some(1), code);
        assert_refused(start().key_not_exists(path), Some(1), code);
    }
    let start = || Batch::at("Groups");
    assert_refused(start().set_value("a\nb", Value::none()), Some(0), ERROR_INVALID_NAME);
    assert_refused(start().delete_value("a\0b"), Some(0), ERROR_INVALID_NAME);
    assert_refused(start().value_exists("a\0b"), Some(0), ERROR_INVALID_NAME);
}

#[test]
fn last_write_time_follows_value_and_subkey_changes() {
    let time = |hive: &Hive, path: &str| hive.key(path).expect("exists").last_write();
    let hive =
        assert_changes(Batch::at("Groups\\G1").set_value("X", Value::none()), &["+Groups\\G1:X"]);
    assert_eq!(time(&hive, "Groups\\G1"), NOW);
    assert_eq!(time(&hive, "Groups"), BEFORE);
    let hive = assert_changes(Batch::at("Groups").create_key("G3"), &["+Groups\\G3"]);
    assert_eq!(
        (time(&hive, "Groups"), time(&hive, "Groups\\G3"), time(&hive, "")),
        (NOW, NOW, BEFORE)
    );
    let hive = assert_changes(Batch::at("Groups").delete_key("G2"), &["-Groups\\G2"]);
    assert_eq!((time(&hive, "Groups"), time(&hive, "Groups\\G1")), (NOW, BEFORE));
    let hive = assert_changes(Batch::at("Groups").create_key("G1").delete_value("Nothing"), &[]);
    assert_eq!((time(&hive, "Groups"), time(&hive, "Groups\\G1")), (BEFORE, BEFORE));
}
