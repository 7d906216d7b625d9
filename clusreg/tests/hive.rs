//! The hive as data: reading, limits, the serde form, diffs and invariants.

use clusreg::{Difference, FileTime, Hive, KeyInfo, limits};
use proptest::prelude::*;
use wolfden_api::codes::win32::{ERROR_INVALID_PARAMETER, ERROR_NOT_ENOUGH_MEMORY};
use wolfden_api::names::fold;
use wolfden_api::registry::{Batch, Value};

use crate::strategies;

const NOW: FileTime = FileTime(7);

fn hive_from(batch: Batch) -> Hive {
    let mut hive = Hive::new();
    hive.apply(&batch, NOW).expect("valid batch");
    hive
}

#[test]
fn reads_by_path_in_any_case() {
    let hive = hive_from(
        Batch::at("")
            .create_key("Resources\\{1}\\Parameters")
            .set_value("CommandLine", Value::sz("ping"))
            .set_value("Ports", Value::multi_sz(["80", "443"]))
            .create_key("Resources\\{1}")
            .set_value("Flags", Value::dword(7)),
    );
    assert_eq!(hive.sz("resources\\{1}\\PARAMETERS", "commandline").as_deref(), Some("ping"));
    assert_eq!(
        hive.multi_sz("Resources\\{1}\\Parameters", "Ports"),
        Some(vec!["80".to_owned(), "443".to_owned()])
    );
    assert_eq!(hive.dword("Resources\\{1}", "FLAGS"), Some(7));
    assert_eq!(hive.dword("Resources\\{1}", "Missing"), None);
    assert_eq!(hive.sz("Resources\\{1}", "Flags"), None);
    let key = hive.key("RESOURCES").and_then(|key| key.key("{1}")).expect("exists");
    assert_eq!((key.name(), key.path().as_str(), key.last_write()), ("{1}", "Resources\\{1}", NOW));
    assert_eq!(key.value("flags"), Some(&Value::dword(7)));
    assert_eq!(key.key("").map(|key| key.path()), Some("Resources\\{1}".to_owned()));
    assert_eq!(
        key.subkeys().map(|key| key.path()).collect::<Vec<_>>(),
        ["Resources\\{1}\\Parameters"]
    );
    let values = hive
        .key("Resources\\{1}\\Parameters")
        .expect("exists")
        .values()
        .map(|(name, _)| name)
        .collect::<Vec<_>>();
    assert_eq!(values, ["CommandLine", "Ports"]);
    for path in ["\\Resources", "Resources\\", "Nothing", "Resources\\\\{1}", "Resources\\{1}\\x"] {
        assert!(hive.key(path).is_none(), "{path}");
        assert!(hive.value(path, "Flags").is_none(), "{path}");
    }
}

#[test]
fn key_info_matches_query_info_key() {
    let hive = hive_from(
        Batch::at("")
            .create_key("k\\long name")
            .create_key("k\\é")
            .create_key("k")
            .set_value("", Value::none())
            .set_value("größe", Value::binary(vec![1; 300]))
            .set_value("x", Value::dword(1)),
    );
    let expected = KeyInfo {
        subkeys: 2,
        max_subkey_chars: 9,
        values: 3,
        max_value_name_chars: 5,
        max_value_bytes: 300,
        last_write: NOW,
    };
    assert_eq!(hive.key("k").map(|key| key.info()), Some(expected));
    let empty = KeyInfo { last_write: NOW, ..KeyInfo::default() };
    assert_eq!(hive.key("k\\é").map(|key| key.info()), Some(empty));
}

#[track_caller]
fn assert_refused(hive: &Hive, batch: &Batch, index: Option<usize>, code: u32) {
    let mut changed = hive.clone();
    let error = changed.apply(batch, NOW).expect_err("beyond a limit");
    assert_eq!((error.index, error.error.win32()), (index, code), "{error}");
    assert_eq!(&changed, hive);
}

#[test]
fn limits_are_enforced_at_their_boundaries() {
    let empty = Hive::new();
    let assert_accepted =
        |batch: &Batch| assert_eq!(Hive::new().apply(batch, NOW).map(|_| ()), Ok(()));
    let name = |chars| "k".repeat(chars);
    assert_accepted(&Batch::at("").create_key(name(limits::MAX_KEY_NAME_CHARS)));
    assert_refused(
        &empty,
        &Batch::at("").create_key(name(limits::MAX_KEY_NAME_CHARS + 1)),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    assert_accepted(&Batch::at("").set_value(name(limits::MAX_VALUE_NAME_CHARS), Value::none()));
    assert_refused(
        &empty,
        &Batch::at("").set_value(name(limits::MAX_VALUE_NAME_CHARS + 1), Value::none()),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    let deep = vec!["d"; limits::MAX_KEY_DEPTH].join("\\");
    assert_accepted(&Batch::at("").create_key(&deep));
    assert_refused(
        &empty,
        &Batch::at("").create_key(format!("{deep}\\d")),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    assert_refused(
        &hive_from(Batch::at("").create_key(&deep)),
        &Batch::at(&deep).create_key("d"),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    let long = ["p".repeat(200).as_str(); 4].join("\\");
    assert_refused(
        &hive_from(Batch::at("").create_key(&long)),
        &Batch::at(&long).create_key(name(97)),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    assert_accepted(&Batch::at("").set_value("v", Value::binary(vec![0; limits::MAX_VALUE_BYTES])));
    assert_refused(
        &empty,
        &Batch::at("").set_value("v", Value::binary(vec![0; limits::MAX_VALUE_BYTES + 1])),
        Some(0),
        ERROR_INVALID_PARAMETER,
    );
    let mut many = Batch::at("");
    many.commands = vec![
        wolfden_api::registry::Command::DeleteValue { name: String::new() };
        limits::MAX_BATCH_COMMANDS
    ];
    assert_accepted(&many);
    assert_refused(&empty, &many.delete_value(""), None, ERROR_INVALID_PARAMETER);
    let mut large = Batch::at("");
    for _ in 0..=limits::MAX_BATCH_BYTES / limits::MAX_VALUE_BYTES {
        large = large.value_not_equal("v", Value::binary(vec![0; limits::MAX_VALUE_BYTES]));
    }
    assert_refused(&empty, &large, None, ERROR_INVALID_PARAMETER);
}

#[test]
fn full_hive_refuses_growth_until_space_is_freed() {
    let mut full = Hive::new();
    let big = || Value::binary(vec![0; limits::MAX_VALUE_BYTES]);
    let name = |number: usize| format!("v{number}");
    let mut count = 0;
    while full.apply(&Batch::at("").set_value(name(count), big()), NOW).is_ok() {
        count += 1;
    }
    assert_eq!(count, limits::MAX_HIVE_BYTES / limits::MAX_VALUE_BYTES - 1);
    let before = full.bytes();
    assert_refused(
        &full,
        &Batch::at("").create_key("fits").set_value(name(count), big()),
        Some(1),
        ERROR_NOT_ENOUGH_MEMORY,
    );
    assert_eq!(full.bytes(), before);
    full.apply(&Batch::at("").set_value(name(0), big()), NOW).expect("no larger than before");
    full.apply(&Batch::at("").delete_value(name(0)).set_value(name(count), big()), NOW)
        .expect("there is room again");
}

#[test]
fn serde_form_is_compact_and_checked() {
    let hive = hive_from(
        Batch::at("").create_key("A\\B").set_value("v", Value::binary(vec![9; 3])).create_key("C"),
    );
    let bytes = postcard::to_vec(&hive).expect("writes");
    // Root, A, B with one value, C: depth, name, time, values.
    assert_eq!(
        bytes,
        [
            4, 0, 0, 7, 0, 1, 1, b'A', 7, 0, 2, 1, b'B', 7, 1, 1, b'v', 3, 3, 9, 9, 9, 1, 1, b'C',
            7, 0
        ]
    );
    assert_eq!(postcard::from_bytes::<Hive>(&bytes), Ok(hive));
}

/// A hive written by hand as (depth, name, values).
fn deserialize_keys(
    keys: &[(u32, &str, &[&str])],
) -> Result<Hive, impl std::fmt::Debug + PartialEq + use<>> {
    let values = |names: &[&str]| {
        names.iter().map(|name| (name.to_string(), Value::none())).collect::<Vec<_>>()
    };
    let list: Vec<_> =
        keys.iter().map(|(depth, name, names)| (*depth, *name, 0u64, values(names))).collect();
    postcard::from_bytes(&postcard::to_vec(&list).expect("writes"))
}

#[test]
fn malformed_serde_form_is_refused() {
    assert!(
        deserialize_keys(&[(0, "", &["a", "b"]), (1, "k", &[]), (2, "l", &[]), (1, "m", &[])])
            .is_ok()
    );
    assert_eq!(deserialize_keys(&[]), Ok(Hive::new()));
    for bad in [
        &[(0, "named", &[][..])][..],
        &[(1, "k", &[])],
        &[(0, "", &[]), (0, "", &[])],
        &[(0, "", &[]), (2, "deep", &[])],
        &[(0, "", &[]), (1, "k", &[]), (1, "K", &[])],
        &[(0, "", &["v", "V"])],
        &[(0, "", &["v\0"])],
        &[(0, "", &[]), (1, "a\\b", &[])],
        &[(0, "", &[]), (1, "", &[])],
        &[(0, "", &[]), (u32::MAX, "k", &[])],
    ] {
        assert!(deserialize_keys(bad).is_err(), "{bad:?}");
    }
}

#[test]
fn differences_are_listed_by_key() {
    let old = hive_from(
        Batch::at("").create_key("A\\B\\C").create_key("D").set_value("v", Value::none()),
    );
    let mut new = old.clone();
    let batch = Batch::at("")
        .delete_tree("a\\b")
        .create_key("E\\F")
        .create_key("d")
        .set_value("v", Value::dword(1));
    new.apply(&batch, FileTime(8)).expect("valid input");
    let put = |path: &str| Difference::Put { path: path.to_owned() };
    let removed = |path: &str| Difference::Removed { path: path.to_owned() };
    let expected =
        [put(""), put("A"), removed("A\\B"), removed("A\\B\\C"), put("D"), put("E"), put("E\\F")];
    assert_eq!(old.diff(&new), expected);
    assert_eq!(old.diff(&old.clone()), []);
    let twin = hive_from(
        Batch::at("").create_key("A\\B\\C").create_key("D").set_value("v", Value::none()),
    );
    assert_eq!(old.diff(&twin), []);
}

proptest! {
    #[test]
    fn eq_since_agrees_with_a_full_comparison(
        hive in strategies::hive(),
        common in strategies::root_batch(),
        one_sided in proptest::option::of(strategies::root_batch()),
    ) {
        let replica: Hive = postcard::from_bytes(&postcard::to_vec(&hive).expect("serializable")).expect("valid");
        let mut left = hive.clone();
        let mut right = replica.clone();
        // A refused batch changes nothing, which is a case too.
        let _ = left.apply(&common, NOW);
        for batch in [common].iter().chain(&one_sided) {
            let _ = right.apply(batch, NOW);
        }
        prop_assert_eq!(left.eq_since(&right, [&hive, &replica]), left == right);
        prop_assert_eq!(right.eq_since(&left, [&replica, &hive]), left == right);
    }

    #[test]
    fn a_refused_batch_changes_nothing_and_an_accepted_one_reports_its_changes(hive in strategies::hive(), batch in strategies::batch()) {
        let mut changed = hive.clone();
        let bytes = hive.bytes();
        match changed.apply(&batch, FileTime(1000)) {
            Err(error) => {
                prop_assert_eq!(&changed, &hive);
                prop_assert_eq!(changed.bytes(), bytes);
                prop_assert!(error.index.is_none_or(|index| index < batch.commands.len()));
            }
            Ok(changes) => {
                // Whatever differs lies at a key that was reported, or is the parent of one.
                let reported: Vec<String> = changes.iter().map(|change| fold(&change.path)).collect();
                for difference in hive.diff(&changed) {
                    let (Difference::Put { path } | Difference::Removed { path }) = difference;
                    let folded = fold(&path);
                    let child_of = |key: &String| key.rsplit_once('\\').map_or("", |(parent, _)| parent) == folded;
                    prop_assert!(reported.iter().any(|key| *key == folded || child_of(key)), "{} unreported", path);
                }
                if changes.is_empty() {
                    prop_assert_eq!(&changed, &hive);
                }
            }
        }
    }

    #[test]
    fn serde_round_trips(hive in strategies::hive()) {
        let bytes = postcard::to_vec(&hive).expect("writes");
        let read: Hive = postcard::from_bytes(&bytes).expect("reads its own form");
        prop_assert_eq!(read.bytes(), hive.bytes());
        prop_assert_eq!(postcard::to_vec(&read).expect("writes"), bytes);
        prop_assert_eq!(read, hive);
    }

    #[test]
    fn damaged_serde_forms_never_panic(hive in strategies::hive(), at in any::<prop::sample::Index>(), flip in 1u8.., cut in any::<prop::sample::Index>()) {
        let mut bytes = postcard::to_vec(&hive).expect("writes");
        let index = at.index(bytes.len());
        bytes[index] ^= flip;
        let _ = postcard::from_bytes::<Hive>(&bytes);
        let _ = postcard::from_bytes::<Hive>(&bytes[..cut.index(bytes.len())]);
    }

    #[test]
    fn replicas_agree(batches in prop::collection::vec(strategies::batch(), 0..8)) {
        let (mut one, mut two) = (Hive::new(), Hive::new());
        for (index, batch) in batches.iter().enumerate() {
            let at = FileTime(index as u64);
            // The second replica is restored from a snapshot before each batch.
            two = postcard::from_bytes(&postcard::to_vec(&two).expect("writes")).expect("reads");
            prop_assert_eq!(one.apply(batch, at), two.apply(batch, at));
            prop_assert_eq!(&one, &two);
        }
    }
}
