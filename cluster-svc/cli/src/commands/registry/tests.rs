//! `cluster registry`: keys with odd names, values with odd characters, exports and imports.

use expect_test::expect;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Operation};
use wolfden_engine::state::ImportOutcome;

use super::format_import;
use crate::commands::tests::check_on;
use wolfden_cluster_fixture::WEB;
use wolfden_server::fake_cluster::FakeBackend;
use wolfden_view::{ImportRowView, ImportView};

#[test]
fn dot_segments_in_key_names_are_literal() {
    check_on(
        &FakeBackend::new(),
        &[
            &["registry", "set", "keep\\..", "a", "b"],
            &["registry", "set", "keep\\.", "a", "b"],
            &["registry", "delete", "keep\\..", "--tree"],
            &["registry", "delete", "keep\\..", "--tree"],
            &["registry", "export", "keep"],
            &["group", "create", ".."],
            &["group", "show", ".."],
        ],
        expect![[r#"
            $ cluster registry set keep\.. a b
            Done.
            $ cluster registry set keep\. a b
            Done.
            $ cluster registry delete keep\.. --tree
            Done.
            $ cluster registry delete keep\.. --tree
            [2] There is no key 'keep\..' in the cluster registry. List its parent to see which keys exist. (code 2 ERROR_FILE_NOT_FOUND)
            $ cluster registry export keep
            Windows Registry Editor Version 5.00

            [HKEY_LOCAL_MACHINE\Cluster\keep]

            [HKEY_LOCAL_MACHINE\Cluster\keep\.]
            "a"="b"

            $ cluster group create ..
            [123] The name of a group cannot be '..': it has a special meaning in a URL. (code 123 ERROR_INVALID_NAME)
            $ cluster group show ..
            [2] '..' cannot be used in a URL; use the object's ID instead (shown by --json)
        "#]],
    );
}

#[test]
fn terminal_control_characters_are_escaped() {
    let fake = FakeBackend::new();
    let control_text = Value::sz("\u{1b}[2J\u{9b}31m\u{202e}txt\r\n");
    let batch = Batch::at("")
        .create_key("Odd\\\u{202e}x")
        .create_key("Odd")
        .set_value("v", control_text.clone());
    fake.must_apply(Operation::Registry { batch });
    let values = vec![("Description".to_owned(), Some(control_text))];
    fake.must_apply(Operation::SetProperties { object: Object::Group(WEB), values });
    fake.must_apply(Operation::CreateGroup {
        id: Guid(0x70),
        name: "x\u{202e}bew".to_owned(),
        group_type: None,
    });
    check_on(
        &fake,
        &[
            &["registry", "get", "Odd"],
            &["registry", "get", "Odd", "v"],
            &["registry", "get", "Odd", "v", "--json"],
            &["group", "list"],
            &["events", "--limit", "1"],
        ],
        expect![[r#"
            $ cluster registry get Odd
            Odd, changed 2026-01-31T12:00:00.000Z

            Name Type   Value
            ---- ----   -----
            v    REG_SZ \u001b[2J\u009b31m\u202etxt\u000d\n

            \u202ex\
            $ cluster registry get Odd v
            \u001b[2J\u009b31m\u202etxt\u000d\n
            $ cluster registry get Odd v --json
            {
              "Name": "v",
              "Type": "REG_SZ",
              "Value": "\u001b[2J\u009b31m\u202etxt\r\n"
            }
            $ cluster group list
            Name              OwnerNode State
            ----              --------- -----
            Available Storage n1        Offline
            Cluster Group     n1        Offline
            Web               n1        Offline
            x\u202ebew        n1        Offline
            $ cluster events --limit 1
            2026-01-31T12:00:00.000Z Information [RCM] Group 'x\u202ebew' was created on node 'n1'.
        "#]],
    );
}

#[test]
fn import_report_lists_rows_and_totals() {
    let row = |outcome, object: &str, detail: &str| {
        let [object, detail] = [object, detail].map(str::to_owned);
        ImportRowView { outcome, object, detail }
    };
    let rows = vec![
        row(ImportOutcome::Created, "resource 'Web IP'", "IP Address in group 'Web'"),
        row(ImportOutcome::Changed, "group 'Mail'", "Priority: 2000 -> 3000"),
        row(ImportOutcome::LeftOut, "node 'n1'", "Address: it is this cluster's own"),
    ];
    let import = ImportView { created: 1, changed: 4, left_out: 1, rows };
    let empty = ImportView { created: 0, changed: 0, left_out: 0, rows: Vec::new() };
    let outputs = [(&import, true), (&import, false), (&empty, false)]
        .map(|(import, dry_run)| format_import(Some(import), dry_run));
    expect![[r#"
        Outcome Object            Detail
        ------- ------            ------
        Created resource 'Web IP' IP Address in group 'Web'
        Changed group 'Mail'      Priority: 2000 -> 3000
        LeftOut node 'n1'         Address: it is this cluster's own
        ... and 3 more.

        Nothing was changed. Planned changes: 1 created, 4 changed, 1 left out.
        ---
        Outcome Object            Detail
        ------- ------            ------
        Created resource 'Web IP' IP Address in group 'Web'
        Changed group 'Mail'      Priority: 2000 -> 3000
        LeftOut node 'n1'         Address: it is this cluster's own
        ... and 3 more.

        Imported: 1 created, 4 changed, 1 left out.
        ---
        Imported: 0 created, 0 changed, 0 left out.
    "#]]
    .assert_eq(&outputs.join("---\n"));
}
