//! Importing a real cluster's data as a document and a cluster.

use std::fmt::Write as _;

use expect_test::{expect, expect_file};
use proptest::prelude::*;
use wolfden_analysis::sweep;
use wolfden_config::{Document, Format, Treatment, build_cluster, plan};
use wolfden_engine::state::ResourceState;
use wolfden_import::{Imported, Privacy, Source};
use wolfden_view::states::GroupState;

use crate::{read, read_as};

const RETAIL: &str = include_str!("../../../examples/exports/retail.reg");
const HEADER: &str = "Windows Registry Editor Version 5.00\r\n\r\n";

fn import(texts: &[&str], rename: bool) -> Imported {
    let sources: Vec<Source<'_>> =
        texts.iter().map(|text| Source { name: "a file", bytes: text.as_bytes() }).collect();
    read(&sources, rename).unwrap_or_else(|error| panic!("{error}"))
}

/// Asserts that an import is a valid document, from which a matching cluster can be built.
fn assert_usable(imported: &Imported) {
    let problems = imported.document.problems();
    assert_eq!(problems, [], "{}", imported.document.to_text(Format::Toml));
    let state = build_cluster(&imported.document).unwrap_or_else(|problems| {
        panic!("{problems:#?}\n{}", imported.document.to_text(Format::Toml))
    });
    let replan = plan(&state, &imported.document, false);
    assert!(replan.is_empty(), "{replan}");
}

#[test]
fn an_empty_group_set_loses_its_dependency_on_itself() {
    let id = "22222222-2222-4222-8222-222222222222";
    let utf16: Vec<String> =
        id.bytes().chain([0, 0]).map(|byte| format!("{byte:02x},00")).collect();
    let key = "HKEY_LOCAL_MACHINE\\Cluster";
    let values = format!("\"Name\"=\"A\"\n\"ProviderGroups\"=hex(7):{}\n", utf16.join(","));
    let imported =
        import(&[&format!("{HEADER}[{key}]\n\n[{key}\\GroupSets\\{id}]\n{values}")], false);
    assert_usable(&imported);
    assert!(imported.findings.to_string().contains("circular dependency"), "{}", imported.findings);
}

#[test]
fn a_registry_export_becomes_a_cluster() {
    let imported = import(&[RETAIL], false);
    expect_file!["documents/retail.toml"].assert_eq(&imported.document.to_text(Format::Toml));
    expect_file!["documents/retail.findings"].assert_eq(&imported.findings.to_string());
    let state =
        build_cluster(&imported.document).unwrap_or_else(|problems| panic!("{problems:#?}"));
    assert!(state.resources.values().all(|r| r.state == ResourceState::Online));

    let sweep = sweep::Sweep::run(
        &sweep::Source::State(Box::new(state)),
        1,
        sweep::Options { resources: true, ..Default::default() },
    )
    .expect("a cluster that can be swept");
    assert_eq!(
        sweep.cases.len(),
        3 * 3 + 3 * 2 + 3 + 1 + 17 + 3,
        "nodes killed, frozen and unplugged, client cables, storage paths, the witness, resources, links"
    );
    assert!(sweep.cases.iter().all(|case| case.after.quorum), "{}", sweep.table());
    let after = |fault: &str, group: &str| {
        let case =
            sweep.cases.iter().find(|case| case.faults == [fault]).expect("a fault of the sweep");
        let group =
            case.after.groups.iter().find(|candidate| candidate.name == group).expect("a group");
        (group.node.clone(), group.state)
    };
    let online = |node: &str| (Some(node.to_owned()), GroupState::Online);
    assert_eq!(
        after("kill RTL-SQL01", "SQL Server (STORES)"),
        online("RTL-SQL02"),
        "the other node that it prefers"
    );
    assert_eq!(after("kill RTL-SQL03", "SQL Server (STORES)"), online("RTL-SQL01"));
}

#[test]
fn export_is_read_under_another_hive_name() {
    let expected = import(&[RETAIL], false).document;
    let loaded = RETAIL.replace("HKEY_LOCAL_MACHINE\\Cluster", "HKEY_LOCAL_MACHINE\\TmpClus");
    let others = "[HKEY_LOCAL_MACHINE\\SOFTWARE\\Cluster]\n\"Name\"=\"x\"\n\n[HKEY_LOCAL_MACHINE\\Other\\Groups]\n";
    let imported = import(&[&format!("{loaded}\n{others}")], false);
    assert_eq!(imported.document, expected);
    assert!(
        imported
            .findings
            .with_treatment(Treatment::Guessed)
            .any(|row| row.subject.contains("TmpClus"))
    );
}

#[test]
fn import_removes_secrets_and_anonymizes_hosts() {
    let imported = import(&[RETAIL], true);
    let text = format!(
        "{}{}{}",
        imported.document.to_text(Format::Toml),
        imported.document.to_text(Format::Json),
        imported.findings
    );
    for word in ["RTL", "rtl-dc2", "contoso", "ResourceData = "] {
        assert!(!text.contains(word), "{word}: {text}");
    }
    assert_usable(&imported);
    let secrets = format!(
        "{HEADER}[HKEY_LOCAL_MACHINE\\Cluster\\Groups\\{0}]\n\"Name\"=\"A\"\n\
         \"Contains\"=hex(7):{1}\n\
         [HKEY_LOCAL_MACHINE\\Cluster\\Resources\\{0}]\n\"Name\"=\"a\"\n\"Type\"=\"X\"\n\
         [HKEY_LOCAL_MACHINE\\Cluster\\Resources\\{0}\\Parameters]\n\"Service \
         Password\"=\"hunter2\"\n\"PrimaryKey\"=\"hunter2\"\n\
         \"Connection\"=\"Server=x;Pwd=hunter2\"\n\"CommandLine\"=\"run /password:hunter2\"\n\
         \"Port\"=dword:5\n\
         [HKEY_LOCAL_MACHINE\\Cluster\\GroupSets\\22222222-2222-4222-8222-222222222222]\n\
         \"Name\"=\"Set\"\n\"Password\"=\"hunter2\"\n\
         [HKEY_LOCAL_MACHINE\\Cluster\\Resources\\{0}\\Parameters\\CryptoKeys]\n\"x\"=\"hunter2\"\n",
        "11111111-1111-4111-8111-111111111111",
        "11111111-1111-4111-8111-111111111111"
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .chain([0; 4])
            .fold(String::new(), |mut text, byte| {
                let _ = write!(text, "{}{byte:02x}", if text.is_empty() { "" } else { "," });
                text
            })
    );
    let imported = import(&[&secrets], false);
    assert_eq!(imported.document.group_sets.len(), 1);
    let text = imported.document.to_text(Format::Toml);
    assert!(!text.contains("hunter2") && text.contains("Port = 5"), "{text}");
    assert!(!imported.findings.to_string().contains("hunter2"));
}

#[test]
fn program_that_loses_private_text_is_simulated_unless_the_text_is_kept() {
    let lines = "\"Type\"=\"Generic Script\"\n[KEY\\Parameters]\n\
        \"ScriptFilepath\"=\"/opt/shop.sh\"\n\"Login\"=\"app hunter2\"\n";
    let text = small_export(1, &[("Shop", lines)]);
    for (privacy, is_kept) in [(Privacy::HarmlessOnly, false), (Privacy::KeepText, true)] {
        let source = Source { name: "a file", bytes: text.as_bytes() };
        let Imported { mut document, findings, .. } =
            read_as(&[source], privacy).expect("a good export");
        assert_eq!(document.to_text(Format::Toml).contains("hunter2"), is_kept);
        assert_eq!(findings.to_string().contains("Login: not kept"), !is_kept);

        wolfden_import::use_stand_ins(&mut document);
        let (_, shop) = document.resource("Shop").expect("it was imported");
        assert_eq!(shop.type_name == "Generic Script", is_kept);
    }
}

/// A registry export with `nodes` nodes and one group. Each resource is a name and extra lines for
/// its key.
fn small_export(nodes: usize, resources: &[(&str, &str)]) -> String {
    let id = |number: usize| format!("11111111-1111-4111-8111-{number:012}");
    let multi_sz = |texts: Vec<String>| {
        let units = texts.iter().flat_map(|text| text.encode_utf16().chain([0])).chain([0]);
        let bytes: Vec<String> =
            units.flat_map(u16::to_le_bytes).map(|byte| format!("{byte:02x}")).collect();
        format!("hex(7):{}", bytes.join(","))
    };
    let root = "HKEY_LOCAL_MACHINE\\Cluster";
    let mut text = HEADER.to_owned();
    for node in 1..=nodes {
        let _ = write!(text, "[{root}\\Nodes\\{node}]\n\"NodeName\"=\"srv{node}\"\n\n");
    }
    let members = multi_sz((1..=resources.len()).map(id).collect());
    let _ = write!(text, "[{root}\\Groups\\{}]\n\"Name\"=\"A\"\n\"Contains\"={members}\n\n", id(0));
    for (number, (name, lines)) in (1..).zip(resources) {
        let key = format!("{root}\\Resources\\{}", id(number));
        let _ = write!(
            text,
            "[{key}]\n\"Name\"=\"{name}\"\n\"Type\"=\"X\"\n{}\n\n",
            lines.replace("KEY", &key)
        );
    }
    text
}

#[test]
fn anonymizing_drops_unknown_values_and_keys() {
    let lines = "\n[KEY\\Parameters]\n\"Port of srv1\"=dword:5\n\"Cache\"=hex:68,00,6f,00\n\n\
        [KEY\\Parameters\\Peers\\srv2]\n\"srv1\"=\"x\"\n\"Blob\"=hex(3):01\n";
    let imported = import(&[&small_export(2, &[("a", lines)])], true);
    assert_usable(&imported);
    let (_, resource) = imported.document.resources().next().expect("the resource");
    assert!(resource.parameters.is_empty() && resource.keys.is_empty(), "{resource:?}");
    let findings = imported.findings.to_string();
    assert!(
        findings.contains("4 values: they may contain names") && !findings.contains("srv"),
        "{findings}"
    );
}

#[test]
fn anonymizing_keeps_each_node_at_its_site() {
    let mut text = small_export(3, &[("a", "")]);
    for (node, domain) in
        [("srv1", "Oslo/R1"), ("srv2", "Oslo/R2"), ("srv3", "22222222-2222-4222-8222-222222222222")]
    {
        text = text.replace(
            &format!("\"{node}\"\n"),
            &format!("\"{node}\"\n\"FaultDomainId\"=\"{domain}\"\n"),
        );
    }
    let nodes = format!("{:?}", import(&[&text], true).document.nodes);
    assert!(
        nodes.contains("Site1/Rack1") && nodes.contains("Site1/Rack2") && !nodes.contains("Site2"),
        "{nodes}"
    );
}

#[test]
fn only_the_dependency_that_closes_a_cycle_is_dropped() {
    let ids = ["1", "2", "3"].map(|number| format!("11111111-1111-4111-8111-{number:0>12}"));
    let depends = |providers: &[&String]| {
        let references: Vec<String> = providers.iter().map(|id| format!("[{id}]")).collect();
        format!("\"DependencyExpression\"=\"{}\"", references.join(" and "))
    };
    let (b, c) = (depends(&[&ids[2]]), depends(&[&ids[0], &ids[1]]));
    let imported = import(&[&small_export(1, &[("a", ""), ("b", &b), ("c", &c)])], false);
    assert_usable(&imported);
    let texts: Vec<_> =
        imported.document.resources().map(|(_, resource)| resource.depends_on.as_deref()).collect();
    assert_eq!(texts, [None, Some("([c])"), Some("([a])")], "{}", imported.findings);
}

#[test]
fn more_nodes_than_a_cluster_can_have_are_left_out() {
    let imported = import(&[&small_export(70, &[])], false);
    assert_usable(&imported);
    assert_eq!(imported.document.nodes.len(), 64);
    assert!(imported.findings.with_treatment(Treatment::LeftOut).any(|row| row.subject == "nodes"));
}

#[test]
fn zero_weights_are_dropped_if_no_node_would_have_a_vote() {
    let imported =
        import(&[r#"[{ "Name": "a", "NodeWeight": 0 }, { "Name": "b", "NodeWeight": 0 }]"#], false);
    assert_usable(&imported);
    let findings = imported.findings.to_string();
    assert!(findings.contains("NodeWeight 0 of a, b"), "{findings}");
}

#[test]
fn unrecognized_input_is_refused_with_advice() {
    let mut output = String::new();
    for text in [
        "",
        "hello",
        "REGEDIT4\n",
        HEADER,
        "Windows Registry Editor Version 5.00\n[HKEY_LOCAL_MACHINE\\SOFTWARE]",
        "{}",
        "[{\"Name\": 2",
        "[[groups]]",
        "[{\"Name\": \"x\"}]",
    ] {
        let error =
            read(&[Source { name: "x.reg", bytes: text.as_bytes() }], false).expect_err(text);
        output.push_str(&format!("{error}\n"));
    }
    expect![[r#"
        x.reg: this is not a registry export, a cluster log or cmdlet output. To export the whole configuration, run 'reg export HKLM\Cluster cluster.reg' on a cluster node
        x.reg: this is not a registry export, a cluster log or cmdlet output. To export the whole configuration, run 'reg export HKLM\Cluster cluster.reg' on a cluster node
        x.reg: this file is in Windows 98 format; export again with: reg export HKLM\Cluster cluster.reg
        x.reg: it contains no cluster keys; on a cluster node, run: reg export HKLM\Cluster cluster.reg
        x.reg: it contains no cluster keys; on a cluster node, run: reg export HKLM\Cluster cluster.reg
        x.reg: it contains no cluster object; run, for example: Get-ClusterGroup | ConvertTo-Json -Depth 4
        x.reg: EOF while parsing an object at line 1 column 11; export it again with: | ConvertTo-Json -Depth 4
        x.reg: this is a Wolfden configuration; use it with `cluster up` or `cluster apply`
        x.reg: it contains no cluster object; run, for example: Get-ClusterGroup | ConvertTo-Json -Depth 4
    "#]].assert_eq(&output);
}

/// Random `.reg` sections with values of every kind, drawn from few names and ids so that they
/// refer to each other.
fn random_sections() -> impl Strategy<Value = String> {
    let ids = [
        "11111111-1111-4111-8111-111111111111",
        "22222222-2222-4222-8222-222222222222",
        "33333333-3333-4333-8333-333333333333",
        "1",
        "2",
        "x[1]",
    ];
    let id = || prop::sample::select(ids.to_vec());
    let tops = [
        "Groups",
        "Groups",
        "Resources",
        "Resources",
        "Nodes",
        "Networks",
        "ResourceTypes",
        "GroupSets",
        "AffinityRules",
        "Dependencies",
        "Checkpoints",
        "Quorum",
    ];
    let list = prop::collection::vec(id(), 0..3).prop_map(|ids| {
        let bytes = ids
            .iter()
            .flat_map(|id| id.encode_utf16().chain([0]))
            .chain([0])
            .flat_map(u16::to_le_bytes);
        format!("hex(7):{}", bytes.map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(","))
    });
    let names = [
        "Name",
        "Name",
        "Name",
        "NodeName",
        "Type",
        "Type",
        "Contains",
        "Contains",
        "PreferredOwners",
        "PossibleOwners",
        "DependsOn",
        "DependencyExpression",
        "ProviderGroups",
        "Groups",
        "GroupType",
        "PersistentState",
        "Priority",
        "Resource",
        "MaxQuorumLogSize",
        "RuleType",
        "Provider",
        "Dependent",
        "NodeWeight",
        "ClusterName",
        "DefaultOwner",
        "DllName",
        "MaintenanceMode",
        "SeparateMonitor",
        "RetryPeriodOnFailure",
        "StartupDelay",
    ];
    let text = prop_oneof![
        Just("a".to_owned()),
        Just("A".to_owned()),
        Just("x[1]\\\\".to_owned()),
        Just("..".to_owned()),
        Just("n 1".to_owned()),
        id().prop_map(str::to_owned),
        "[ -!#-\\[\\]-~ä]{0,6}"
    ];
    let value = prop_oneof![
        4 => text.prop_map(|text| format!("\"{text}\"")),
        3 => list,
        2 => prop::sample::select(vec![0u32, 1, 2, 3, 1024, 4_194_304, u32::MAX]).prop_map(|n| format!("dword:{n:08x}")),
        1 => (id(), id()).prop_map(|(one, other)| format!("\"([{one}] or [{other}])\"")),
        1 => Just("hex(4):01".to_owned()),
        1 => Just("dword:zz".to_owned()),
    ];
    let key =
        (prop::sample::select(tops.to_vec()), id(), any::<bool>()).prop_map(|(top, id, below)| {
            format!(
                "[HKEY_LOCAL_MACHINE\\Cluster\\{top}\\{id}{}]",
                if below { "\\Parameters" } else { "" }
            )
        });
    let section = (key, prop::collection::vec((prop::sample::select(names.to_vec()), value), 0..8));
    let section = section.prop_map(|(key, values)| {
        let values: String =
            values.into_iter().map(|(name, value)| format!("\"{name}\"={value}\n")).collect();
        format!("{key}\n{values}\n")
    });
    prop::collection::vec(section, 0..16).prop_map(|all| all.concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn truncated_export_becomes_a_cluster(end in 100..RETAIL.len(), rename in any::<bool>()) {
        let end = (0..=end).rev().find(|end| RETAIL.is_char_boundary(*end)).unwrap_or(0);
        assert_usable(&import(&[&RETAIL[..end]], rename));
    }

    #[test]
    fn any_export_becomes_a_cluster(lines in random_sections(), rename in any::<bool>(), has_more in any::<bool>()) {
        let start = if has_more { RETAIL } else { "Windows Registry Editor Version 5.00\n\n[HKEY_LOCAL_MACHINE\\Cluster]\n" };
        let imported = import(&[&format!("{start}\n{lines}")], rename);
        assert_usable(&imported);
        prop_assert_eq!(Document::parse(&imported.document.to_text(Format::Toml))?, imported.document);
    }
}
