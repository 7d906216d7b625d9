//! Exports of a cluster's registry (`reg export HKLM\Cluster`), as people send them.
//!
//! 1. Support may load a dead cluster's hive under another name; the keys are then under that name.
//! 2. A file may be truncated or edited. Each key is parsed separately, so one bad line costs one value.

use clusreg::{Batch, Command, VecMap, reg_text};
use cluster_api::names::same;

use super::gathered::Gathered;
use crate::findings::{Findings, Mark};

/// First line of the format.
const HEADER: &str = "Windows Registry Editor Version 5.00";
/// Where the keys stand, long and short.
const MACHINES: [&str; 2] = ["HKEY_LOCAL_MACHINE\\", "HKLM\\"];
/// The name that the hive has while the cluster runs.
const ROOT: &str = "Cluster";
/// Keys that only the hive of a cluster has.
const SIGNS: [&str; 3] = ["Groups", "Resources", "ResourceTypes"];

/// Puts all keys into what is gathered.
pub(super) fn read(text: &str, gathered: &mut Gathered) -> Result<(), String> {
    let start = text.trim_start();
    if !start.starts_with(HEADER) {
        return Err(
            "this is the format of Windows 98; export again with: reg export HKLM\\Cluster cluster.reg".to_owned()
        );
    }
    let sections = sections(start);
    let root = root(&sections).ok_or_else(|| {
        "it has no key of a cluster; on a node of the cluster run: reg export HKLM\\Cluster cluster.reg".to_owned()
    })?;
    if !same(root, ROOT) {
        let why = "its keys are taken for those of a cluster, because they have groups or resources";
        gathered.findings.add(Mark::Guessed, format!("the hive '{root}'"), why);
    }
    for section in &sections {
        let Some(path) = below(section.path, root) else { continue };
        for command in values(path, section.body, &mut gathered.findings) {
            gathered.write(&command);
        }
    }
    Ok(())
}

/// A key, and the lines below it.
struct Section<'a> {
    path: &'a str,
    body: &'a str,
}

fn sections(text: &str) -> Vec<Section<'_>> {
    let mut starts = Vec::new();
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        if line.starts_with('[') {
            starts.push((at, at + line.len()));
        }
        at += line.len();
    }
    let ends = starts.iter().skip(1).map(|(start, _)| *start).chain([text.len()]);
    let section = |((start, body), end): (&(usize, usize), usize)| {
        let line = text[*start..*body].trim_end();
        // A name may contain brackets: the last one closes. A line that was cut has none.
        let path = &line[1..line.rfind(']')?];
        Some(Section { path, body: &text[*body..end] })
    };
    starts.iter().zip(ends).filter_map(section).collect()
}

/// The name under which the hive of the cluster is loaded.
fn root<'a>(sections: &[Section<'a>]) -> Option<&'a str> {
    let mut signs: VecMap<&str, usize> = VecMap::new();
    for section in sections {
        let Some(rest) = machine(section.path) else { continue };
        let mut names = rest.split('\\');
        let (root, top) = (names.next().unwrap_or_default(), names.next().unwrap_or_default());
        let is_sign = same(root, ROOT) || SIGNS.iter().any(|sign| same(sign, top));
        *signs.entry(root).or_default() += usize::from(is_sign);
    }
    let named = signs.keys().copied().find(|root| same(root, ROOT));
    named.or_else(|| {
        signs.into_iter().filter(|(_, count)| *count > 0).max_by_key(|(_, count)| *count).map(|(root, _)| root)
    })
}

fn machine(path: &str) -> Option<&str> {
    MACHINES.iter().find_map(|machine| {
        let start = path.get(..machine.len()).filter(|start| same(start, machine))?;
        path.get(start.len()..)
    })
}

/// The path relative to the root of the hive.
fn below<'a>(path: &'a str, root: &str) -> Option<&'a str> {
    let rest = machine(path)?.strip_prefix(root)?;
    if rest.is_empty() { Some("") } else { rest.strip_prefix('\\') }
}

/// The values of one key, as batches. All at once when they can be read, else one by one.
fn values(path: &str, body: &str, findings: &mut Findings) -> Vec<Batch> {
    let read = |body: &str| {
        let batch = reg_text::import(&format!("{HEADER}\r\n\r\n[HKEY_LOCAL_MACHINE\\{}]\r\n{body}", full(path)))?;
        let is_wanted = |command: &Command| matches!(command, Command::CreateKey { .. } | Command::SetValue { .. });
        Ok::<Batch, reg_text::RegTextError>(Batch {
            commands: batch.commands.into_iter().filter(is_wanted).collect(),
            ..batch
        })
    };
    if let Ok(batch) = read(body) {
        return vec![batch];
    }
    let mut batches = Vec::new();
    for value in single_values(body) {
        match read(value) {
            Ok(batch) => batches.push(batch),
            Err(error) => {
                let name = value.split('=').next().unwrap_or_default().trim();
                findings.add(Mark::LeftOut, format!("{name} in key '{path}'"), error.problem);
            }
        }
    }
    batches
}

fn full(path: &str) -> String {
    if path.is_empty() { ROOT.to_owned() } else { format!("{ROOT}\\{path}") }
}

/// The lines of each value. A long one goes on in lines that begin with blanks.
fn single_values(body: &str) -> Vec<&str> {
    let mut starts = Vec::new();
    let mut at = 0;
    for line in body.split_inclusive('\n') {
        if line.starts_with(['"', '@']) {
            starts.push(at);
        }
        at += line.len();
    }
    let ends = starts.iter().skip(1).copied().chain([body.len()]);
    starts.iter().zip(ends).map(|(start, end)| &body[*start..end]).collect()
}
