//! Reads exports of a cluster's registry (`reg export HKLM\Cluster`), tolerating two common
//! defects.
//!
//! 1. Support may load a dead cluster's hive under another name; the keys are then under that name.
//! 2. A file may be truncated or edited. Each key is parsed separately, so one bad line costs one
//!    value.

use std::collections::BTreeMap;

use clusreg::reg_text;
use wolfden_api::names::same;
use wolfden_api::registry::{Batch, Command};
use wolfden_api::rpc::Kind;
use wolfden_config::{Findings, Treatment};

use super::ImportErrorKind;
use super::line_tally::LineTally;
use super::merge::MergedInput;

/// First line of the format.
pub(super) const HEADER: &str = "Windows Registry Editor Version 5.00";
/// The long and the short prefix of machine keys.
const HKLM_PREFIXES: [&str; 2] = ["HKEY_LOCAL_MACHINE\\", "HKLM\\"];
/// The name that the hive has while the cluster runs.
const ROOT: &str = "Cluster";
/// Keys that only the hive of a cluster has.
const CLUSTER_MARKER_KEYS: [&str; 3] = ["Groups", "Resources", "ResourceTypes"];

/// Adds all keys of the cluster hive in a `.reg` export to `merged`.
pub(super) fn read(
    file: &str,
    text: &str,
    merged: &mut MergedInput,
) -> Result<(), ImportErrorKind> {
    if !text.trim_start().starts_with(HEADER) {
        return Err(ImportErrorKind::Regedit4);
    }

    let (sections, stray_lines) = split_sections(text);
    let root = find_hive_root(&sections).ok_or(ImportErrorKind::NoClusterKey)?;
    if !same(root, ROOT) {
        let reason =
            "its keys are treated as cluster keys because they contain groups or resources";
        merged.findings.add(Treatment::Guessed, format!("the hive '{root}'"), reason);
    }

    merged.has_registry = true;
    merged.listed_kinds.extend([Kind::Node, Kind::Group, Kind::Resource]);
    merged.identity().has_all_nodes = true;
    let mut foreign_lines = LineTally::default();
    for section in &sections {
        let Some(path) = relative_path(section.path, root) else {
            foreign_lines.add(section.line);
            numbered_lines(section.body, section.line + 1)
                .for_each(|(number, _)| foreign_lines.add(number));
            continue;
        };
        for batch in parse_values(file, path, section, &mut merged.findings) {
            note_identity(path, &batch, merged);
            merged.apply(&batch);
        }
    }

    foreign_lines.report(file, "this is not in the cluster's hive", &mut merged.findings);
    stray_lines.report(file, "this is not a key, or belongs to none", &mut merged.findings);
    Ok(())
}

fn note_identity(path: &str, batch: &Batch, merged: &mut MergedInput) {
    for command in &batch.commands {
        let Command::SetValue { name, value } = command else { continue };
        if path.is_empty() && same(name, "ClusterName") {
            merged.identity().cluster_name = value.as_sz();
        } else if same(name, "NodeName")
            && let Some(id) = path.strip_prefix("Nodes\\").and_then(|id| id.parse().ok())
            && let Some(node) = value.as_sz()
        {
            merged.identity().note_node(&node, Some(id));
        }
    }
}

/// A key, and the lines below it.
struct Section<'a> {
    path: &'a str,
    /// The number of the key's line.
    line: usize,
    body: &'a str,
}

/// The keys, and the lines that belong to none.
fn split_sections(text: &str) -> (Vec<Section<'_>>, LineTally) {
    let mut sections = Vec::new();
    let mut stray_lines = LineTally::default();
    for (line, part) in split_before(text, 1, |line| line.trim_start().starts_with('[')) {
        let (head, body) = part.split_once('\n').unwrap_or((part, ""));
        // A name may contain brackets, so the last `]` ends the path. A truncated line has no `]`.
        match head.trim().strip_prefix('[').and_then(|rest| rest.rsplit_once(']')) {
            Some((path, _)) => sections.push(Section { path, line, body }),
            None => numbered_lines(part, line)
                .filter(|(_, text)| *text != HEADER)
                .for_each(|(number, _)| stray_lines.add(number)),
        }
    }
    (sections, stray_lines)
}

/// Splits a text before each line that `is_start`. Each part comes with the number of its first line.
fn split_before(
    text: &str,
    first_line: usize,
    mut is_start: impl FnMut(&str) -> bool,
) -> Vec<(usize, &str)> {
    let mut starts = Vec::new();
    let mut offset = 0;
    for (number, line) in (first_line..).zip(text.split_inclusive('\n')) {
        if is_start(line) || offset == 0 {
            starts.push((number, offset));
        }
        offset += line.len();
    }

    let ends = starts.iter().skip(1).map(|(_, start)| *start).chain([text.len()]);
    starts.iter().zip(ends).map(|((number, start), end)| (*number, &text[*start..end])).collect()
}

/// The lines that are neither blank nor comments.
fn numbered_lines(text: &str, first_line: usize) -> impl Iterator<Item = (usize, &str)> {
    let lines = (first_line..).zip(text.lines().map(str::trim));
    lines.filter(|(_, line)| !line.is_empty() && !line.starts_with(';'))
}

/// The name under which the hive of the cluster is loaded.
fn find_hive_root<'a>(sections: &[Section<'a>]) -> Option<&'a str> {
    let mut marker_counts: BTreeMap<&str, usize> = BTreeMap::new();
    for section in sections {
        let Some(rest) = strip_hklm(section.path) else { continue };
        let mut names = rest.split('\\');
        let root = names.next().unwrap_or_default();
        let top = names.next().unwrap_or_default();
        let is_marker =
            same(root, ROOT) || CLUSTER_MARKER_KEYS.iter().any(|marker| same(marker, top));
        let count = marker_counts.entry(root).or_default();
        if is_marker {
            *count += 1;
        }
    }

    let named = marker_counts.keys().copied().find(|root| same(root, ROOT));
    named.or_else(|| {
        marker_counts
            .into_iter()
            .filter(|(_, count)| *count > 0)
            .max_by_key(|(_, count)| *count)
            .map(|(root, _)| root)
    })
}

fn strip_hklm(path: &str) -> Option<&str> {
    HKLM_PREFIXES.iter().find_map(|prefix| {
        let start = path.get(..prefix.len()).filter(|start| same(start, prefix))?;
        path.get(start.len()..)
    })
}

/// The path relative to the root of the hive.
fn relative_path<'a>(path: &'a str, root: &str) -> Option<&'a str> {
    let (start, rest) = strip_hklm(path)?.split_at_checked(root.len())?;
    if !same(start, root) {
        return None;
    }
    if rest.is_empty() { Some("") } else { rest.strip_prefix('\\') }
}

/// Parses the values of one key: as one batch if possible, otherwise one by one, reporting those
/// that fail.
fn parse_values(
    file: &str,
    path: &str,
    section: &Section<'_>,
    findings: &mut Findings,
) -> Vec<Batch> {
    let parse = |body: &str| {
        let text = format!("{HEADER}\n\n[HKEY_LOCAL_MACHINE\\{}]\n{body}", full_path(path));
        let batch = reg_text::import(&text).map_err(|error| error.kind.to_string())?;
        let is_wanted = |command: &Command| {
            matches!(command, Command::CreateKey { .. } | Command::SetValue { .. })
        };
        if batch.commands.iter().all(is_wanted) {
            Ok(batch)
        } else {
            Err("it deletes a value".to_owned())
        }
    };

    if let Ok(batch) = parse(section.body) {
        return vec![batch];
    }

    // A long value continues after a backslash.
    let mut is_continued = false;
    let is_start =
        |line: &str| !std::mem::replace(&mut is_continued, line.trim_end().ends_with(",\\"));
    let mut batches = Vec::new();
    for (number, value) in split_before(section.body, section.line + 1, is_start) {
        match parse(value) {
            Ok(batch) => batches.push(batch),
            Err(_) if value.trim().is_empty() => {}
            Err(reason) => {
                // Without an equals sign, the text may be part of a secret value.
                let name = value.split_once('=').filter(|_| value.starts_with('"'));
                let name = name.map_or("a value", |(name, _)| name.trim());
                let subject = format!("{name} in key '{path}', at line {number} of {file}");
                findings.add(Treatment::LeftOut, subject, reason);
            }
        }
    }
    batches
}

fn full_path(path: &str) -> String {
    if path.is_empty() { ROOT.to_owned() } else { format!("{ROOT}\\{path}") }
}
