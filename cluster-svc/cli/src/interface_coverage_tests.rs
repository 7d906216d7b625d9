//! Checks `docs/internals/interfaces.md`: every operation and query has a row, and each interface
//! supports what the row says. That a REST route submits the operation of its row is checked in the
//! server (`rest/tests/documented_operations.rs`).

use std::collections::BTreeSet;
use std::path::Path;

use clap::{CommandFactory, Parser};
use serde_reflection::{ContainerFormat, Format, Tracer, TracerConfig};
use wolfden_api::Operation;
use wolfden_api::rpc::Request;
use wolfden_sim::scenario;
use wolfden_view::admin_command::{self, CommandError, CommandLine};

use super::args::Cluster;
use super::{cluster_exe_syntax, subcommand_names};

fn read_repo_file(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The rows of the table below a heading, without their header.
fn table_rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let (_, rest) =
        page.split_once(heading).unwrap_or_else(|| panic!("there is no heading {heading}"));
    let table = rest
        .lines()
        .skip_while(|line| !line.starts_with('|'))
        .take_while(|line| line.starts_with('|'));
    table.skip(2).map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The variant names of an enum, traced through serde.
fn variant_names<T: serde::de::DeserializeOwned>() -> BTreeSet<String> {
    let (format, registry) = {
        let mut tracer = Tracer::new(TracerConfig::default());
        (tracer.trace_simple_type::<T>().expect("it can be traced").0, tracer.registry_unchecked())
    };
    let Format::TypeName(name) = format else { panic!("{format:?} has no name") };
    let ContainerFormat::Enum(variants) = &registry[&name] else { panic!("{name} is no enum") };
    variants.values().map(|variant| variant.name.clone()).collect()
}

/// Splits a command line at spaces outside of double quotes.
pub(super) fn split_args(line: &str) -> Vec<String> {
    let mut args = Vec::new();
    let mut current: Option<String> = None;
    let mut is_quoted = false;
    for c in line.chars() {
        match c {
            '"' => {
                is_quoted = !is_quoted;
                current.get_or_insert_default();
            }
            ' ' if !is_quoted => args.extend(current.take()),
            c => current.get_or_insert_default().push(c),
        }
    }
    args.extend(current);
    args
}

#[test]
fn every_operation_and_query_is_documented_for_every_interface() {
    let page = read_repo_file("docs/internals/interfaces.md");
    let api: serde_json::Value =
        serde_json::from_str(&read_repo_file("web-ui/openapi.json")).expect("JSON");
    let functions = read_repo_file("docs/reference/api-coverage.md");
    for (heading, name, variants) in [
        ("## Operations", "Operation", variant_names::<Operation>()),
        ("## Queries", "Request", variant_names::<Request>()),
    ] {
        let rows = table_rows(&page, heading);
        let documented: BTreeSet<String> = rows.iter().map(|row| row[0].to_owned()).collect();
        assert_eq!(documented, variants, "docs/internals/interfaces.md has a row for each {name}");
        for row in rows {
            let [variant, rest, current, legacy_line, function, button] = row[..] else {
                panic!("a row of {heading}: {row:?}")
            };
            let is_footnote = |cell: &str| {
                let is_marker = cell.starts_with('(') && cell.ends_with(')');
                assert!(
                    !is_marker || page.contains(&format!("\n- {cell} ")),
                    "{variant}: {cell} is not explained"
                );
                is_marker
            };
            if !is_footnote(rest) {
                let (method, path) = rest.split_once(' ').expect("METHOD /path");
                let route = &api["paths"][format!("/api/v1{path}")][method.to_lowercase()];
                assert!(route.is_object(), "{variant}: there is no {rest}");
            }
            if !is_footnote(current) {
                let line = std::iter::once("cluster".to_owned()).chain(split_args(current));
                assert!(Cluster::try_parse_from(line).is_ok(), "{variant}: cluster {current}");
            }
            if !is_footnote(legacy_line) {
                let translated =
                    cluster_exe_syntax::translate(&split_args(legacy_line), subcommand_names)
                        .expect("cluster.exe syntax");
                let line = std::iter::once("cluster".to_owned())
                    .chain(translated.expect("a supported option").args);
                assert!(Cluster::try_parse_from(line).is_ok(), "{variant}: cluster {legacy_line}");
            }
            if !is_footnote(function) {
                assert!(
                    functions.contains(&format!("| {function} | works |")),
                    "{variant}: {function} does not work"
                );
            }
            // The dashboard's own tests check that the buttons exist.
            is_footnote(button);
        }
    }
}

#[test]
fn scenarios_read_every_documented_operation_as_the_shell_does() {
    let page = read_repo_file("docs/internals/interfaces.md");
    let mut refused = BTreeSet::new();
    for row in table_rows(&page, "## Operations").iter().filter(|row| !row[2].starts_with('(')) {
        for wait in ["", " --wait", " --wait 30"] {
            let line = format!("cluster {}{wait}", row[2]);
            if let Err(failures) = scenario::parse(&format!("nodes 2\nbegin\n{line}\n")) {
                assert!(failures[0].text.contains("because"), "{line}: {}", failures[0]);
                refused.insert(row[0]);
                continue;
            }

            let words = split_args(&line);
            let shell = Cluster::try_parse_from(&words).expect("the shell accepts it");
            let shared = CommandLine::parse(&words[1..]).expect("the scenario has accepted it");
            assert_eq!(
                (shell.command, shell.common.wait),
                (shared.command.into(), shared.wait),
                "{line}"
            );
        }
    }
    let expected = [
        "AddCheckpoint",
        "CreateType",
        "DeleteCheckpoint",
        "DeleteRegistryValue",
        "Import",
        "Registry",
    ];
    assert_eq!(refused, expected.into());
}

#[test]
fn every_command_is_shared_or_refused_with_a_reason() {
    let shared = admin_command::grammar();
    for noun in Cluster::command().get_subcommands().filter(|noun| !noun.is_hide_set()) {
        for name in noun.get_all_aliases().chain([noun.get_name()]) {
            let mut lines: Vec<Vec<String>> = noun
                .get_subcommands()
                .map(|verb| vec![name.into(), verb.get_name().into()])
                .collect();
            if lines.is_empty() {
                lines.push(vec![name.into()]);
            }
            for words in lines {
                let is_shared = words
                    .iter()
                    .try_fold(&shared, |command, word| command.find_subcommand(word))
                    .is_some();
                let has_reason =
                    matches!(CommandLine::parse(&words), Err(CommandError::ShellOnly { .. }));
                assert!(
                    is_shared || has_reason,
                    "add {words:?} to the shared verbs or to SHELL_ONLY"
                );
            }
        }
    }
}

/// The search field offers these commands, and leaves parsing them to the cluster.
#[test]
fn dashboard_lists_the_shared_commands() {
    let mut grammar = admin_command::grammar();
    grammar.build();
    let names = |command: &clap::Command| -> Vec<String> {
        [command.get_name()]
            .into_iter()
            .chain(command.get_all_aliases())
            .map(str::to_owned)
            .collect()
    };

    let mut entries = Vec::new();
    for noun in grammar.get_subcommands() {
        let verbs =
            noun.get_subcommands().map(Some).chain((!noun.has_subcommands()).then_some(None));
        for verb in verbs {
            let usage = verb
                .unwrap_or(noun)
                .clone()
                .render_usage()
                .to_string()
                .replace(" [OPTIONS]", "")
                .replace(['<', '>'], "");
            let forms: Vec<&str> = usage
                .lines()
                .map(|line| line.trim_start_matches("Usage:").trim().trim_start_matches("cluster "))
                .collect();
            let words: Vec<Vec<String>> = [noun].into_iter().chain(verb).map(names).collect();
            entries.push(format!("  {}", serde_json::json!({ "Words": words, "Forms": forms })));
        }
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web-ui/commands.json");
    expect_test::expect_file![path].assert_eq(&format!("[\n{}\n]\n", entries.join(",\n")));
}
