//! Files in the encodings, formats and sizes in which people save them.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use wolfden_config::{Document, Format};
use wolfden_import::{Imported, Origin, Source};

use crate::console_output::SESSION;
use crate::read;

const RETAIL: &str = include_str!("../../../examples/exports/retail.reg");
const LOG: &str = include_str!("exports/failover_cluster.log");
const JSON: &str = include_str!("exports/resources.json");

fn import(bytes: &[u8]) -> Result<Imported, String> {
    read(&[Source { name: "f", bytes }], false).map_err(|error| error.to_string())
}

/// `form` chooses among four encodings, two line endings, and whether the last line has one.
fn save(text: &str, form: u8) -> Vec<u8> {
    let text = if form & 1 == 0 { text } else { text.trim_end() };
    let text = text.replace("\r\n", "\n").replace('\n', if form & 2 == 0 { "\n" } else { "\r\n" });
    let marked = format!("\u{FEFF}{text}");
    match form >> 2 {
        0 => text.into_bytes(),
        1 => marked.into_bytes(),
        2 => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        _ => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn encoding_and_line_endings_change_nothing(sample in 0..4_usize, form in 1..16_u8, word in "[aü€–ж😀]{4}") {
        let (text, name) = [(RETAIL, "Data"), (LOG, "Print"), (JSON, "Farm"), (SESSION, "kept")][sample];
        let text = text.replace(name, &word);
        prop_assert_eq!(import(&save(&text, form)), Ok(import(text.as_bytes()).expect("it is valid")));

        let toml = format!("groups = [{{ name = '{word}' }}]\n[lab.files]\n'a.sh' = \"\"\"\na\nb\n\"\"\"\n");
        let document = Document::parse(&toml).expect("it is valid");
        for text in [toml, document.to_text(Format::Json)] {
            let decoded = wolfden_text::decode(&save(&text, form)).expect("it is text");
            prop_assert_eq!(&Document::parse(&decoded).expect("it is valid"), &document);
        }
    }
}

#[test]
fn only_a_log_goes_on_without_a_line_that_is_not_text() {
    let damage = |text: &str, byte: u8| {
        let (start, rest) = text.split_at(text.trim_end().rfind('\n').expect("lines"));
        [start.as_bytes(), b"\ncaf", &[byte], rest.as_bytes()].concat()
    };
    for byte in [0xE9, 0] {
        for text in [RETAIL, JSON, SESSION] {
            let error = import(&damage(text, byte)).expect_err("it configures something");
            let line = text.trim_end().lines().count();
            assert!(
                error.starts_with(&format!("f: line {line}: ")) && error.contains("as UTF-8"),
                "{error}"
            );
        }

        let log = LOG.replace("Print", "Büro");
        let imported = import(&damage(&log, byte)).expect("a log");
        assert_eq!(imported.document, import(log.as_bytes()).expect("a log").document);
        let findings = imported.findings.to_string();
        assert!(
            findings.contains(&format!("line {} of f: this ", log.lines().count())),
            "{findings}"
        );
    }
}

#[test]
fn other_formats_are_named() {
    for (text, expected) in [
        ("#TYPE Microsoft.FailoverClusters.PowerShell.ClusterNode\n\"Name\"\n\"a\"", "Export-Csv"),
        ("\"Name\";\"State\"\n\"a\";\"Up\"", "Export-Csv"),
        ("<Objs Version=\"1.1.0.1\">", "Export-Clixml"),
        (
            "PS C:\\> Get-ClusterNode | ConvertTo-Json\n{\n  \"Name\": \"a\"\n}",
            "JSON below other text",
        ),
        ("ElfFile\0", "an event log"),
        ("{ \"nodes\": [{ \"name\": \"a\" }] }", "a Wolfden configuration"),
        ("[{ “Name”: 1 }]", "a curly quotation mark"),
    ] {
        let error = import(text.as_bytes()).expect_err(text);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_document_with_a_mistake_is_still_a_document() {
    for (text, expected) in [
        (
            r#"{ "cluster": { "properties": { "SameSubnetThreshold": 30 } }, "ownr": 1 }"#,
            Origin::Wolfden,
        ),
        (r#"{ "Cluster": { "SameSubnetDelay": 30 } "nodes": [] }"#, Origin::Wolfden),
        ("# 1.2::2025/03/04-02:11:09.412 INFO  [IM] x\n[[nodes]]\nnam = 1", Origin::Wolfden),
        (JSON, Origin::Windows),
        ("\"Name\",\"State\"", Origin::Windows),
        ("nodes 2\nbegin", Origin::Unknown),
    ] {
        assert_eq!(Source { name: "f", bytes: text.as_bytes() }.origin(), expected, "{text}");
    }
}

#[test]
fn too_many_objects_are_refused() {
    let groups =
        (0..=8192).map(|number| format!("{{\"Name\":\"{number}\",\"OwnerNode\":\"a\"}}\n"));
    let error = import(String::from_iter(groups).as_bytes()).expect_err("one too many");
    assert_eq!(error, "f: a cluster can have at most 8192 groups");
}
