//! Checks `docs/ways-in.md`: every command and query has a row, and each interface supports what the row says.

use std::path::Path;

use clap::Parser;
use clusreg::VecSet;
use cluster_api::rpc::{Ask, Order};
use serde_reflection::{ContainerFormat, Format, Tracer, TracerConfig};

use super::args::Cluster;
use super::{legacy, verbs_of};

fn text(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The rows of the table below a heading, without their header.
fn rows<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    let (_, rest) = page.split_once(heading).unwrap_or_else(|| panic!("there is no heading {heading}"));
    let table = rest.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    table.skip(2).map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The variants of an enum, as serde knows them.
fn variants<T: serde::de::DeserializeOwned>() -> VecSet<String> {
    let (format, registry) = {
        let mut tracer = Tracer::new(TracerConfig::default());
        (tracer.trace_simple_type::<T>().expect("it can be traced").0, tracer.registry_unchecked())
    };
    let Format::TypeName(name) = format else { panic!("{format:?} has no name") };
    let ContainerFormat::Enum(variants) = &registry[&name] else { panic!("{name} is no enum") };
    variants.values().map(|variant| variant.name.clone()).collect()
}

/// Splits a command line as a shell does with quotation marks.
pub(super) fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut is_quoted = false;
    for c in line.chars() {
        match c {
            '"' => {
                is_quoted = !is_quoted;
                word.get_or_insert_default();
            }
            ' ' if !is_quoted => words.extend(word.take()),
            c => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

#[test]
fn every_order_and_question_goes_through_every_way_in_or_says_why_not() {
    let page = text("docs/ways-in.md");
    let api: serde_json::Value = serde_json::from_str(&text("web-ui/openapi.json")).expect("JSON");
    let functions = text("docs/api-coverage.md");
    for (heading, name, variants) in
        [("## Orders", "Order", variants::<Order>()), ("## Questions", "Ask", variants::<Ask>())]
    {
        let rows = rows(&page, heading);
        let told: VecSet<String> = rows.iter().map(|row| row[0].to_owned()).collect();
        assert_eq!(told, variants, "docs/ways-in.md has one row for each {name}");
        for row in rows {
            let [what, rest, present, old, function, button] = row[..] else { panic!("a row of {heading}: {row:?}") };
            let is_reason = |cell: &str| {
                let is_mark = cell.starts_with('(') && cell.ends_with(')');
                assert!(!is_mark || page.contains(&format!("\n- {cell} ")), "{what}: {cell} is not explained");
                is_mark
            };
            if !is_reason(rest) {
                let (method, path) = rest.split_once(' ').expect("METHOD /path");
                let route = &api["paths"][format!("/api/v1{path}")][method.to_lowercase()];
                assert!(route.is_object(), "{what}: there is no {rest}");
            }
            if !is_reason(present) {
                let line = std::iter::once("cluster".to_owned()).chain(words(present));
                assert!(Cluster::try_parse_from(line).is_ok(), "{what}: cluster {present}");
            }
            if !is_reason(old) {
                let translated = legacy::translate(&words(old), verbs_of).expect("the old syntax");
                let line = std::iter::once("cluster".to_owned()).chain(translated.expect("understood").words);
                assert!(Cluster::try_parse_from(line).is_ok(), "{what}: cluster {old}");
            }
            if !is_reason(function) {
                assert!(functions.contains(&format!("| {function} | works |")), "{what}: {function} does not work");
            }
            // Whether the buttons exist is for the dashboard's own tests to say.
            is_reason(button);
        }
    }
}
