//! Stories: tests for libraries in any language, written as lines of text.
//!
//! ```text
//! nodes 3
//! resource Lamp of "My Type" in Lights
//! set Path {dir}/lamp of Lamp
//! online Lamp
//! until Lamp is Online on n1
//! fault Lamp Online fail 5 once
//! kill n1
//! until Lamp is Online
//! expect event 1135
//! ```
//!
//! `resource`, `set` for private properties, `fault` and `repair` exist only in stories; all other lines are those of a
//! scenario after its `begin` (`cluster scenario forms` lists them). `{dir}` is an empty folder that is removed at the
//! end.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use resmon::rehearsal::Fault;

use crate::{Cluster, EntryPoint};

/// Nodes of a story that does not say how many.
const NODES: u32 = 3;
/// In a line: the folder of the story.
const DIR: &str = "{dir}";

/// A story line that failed or could not be parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Counted from 1.
    pub line: usize,
    /// The line's text.
    pub written: String,
    /// What is wrong, and the log.
    pub text: String,
}

/// Runs a story against a library's types and returns the log.
///
/// # Errors
/// The first line that failed. The calling process is not protected from the library it loads.
pub fn play(text: &str, types: &[String], library: &Path, patience: Duration) -> Result<String, Failure> {
    let folder = Folder::new().map_err(|error| Failure { line: 1, written: String::new(), text: error.to_string() })?;
    let mut cluster: Option<Cluster> = None;
    for (at, raw) in text.lines().enumerate() {
        let written = raw.trim();
        if written.is_empty() || written.starts_with('#') {
            continue;
        }
        let dir = folder.0.display().to_string();
        let words = words(written, &dir);
        let done = catch_unwind(AssertUnwindSafe(|| {
            let nodes = match words.first().map(String::as_str) {
                Some("nodes") if cluster.is_none() => words.get(1).and_then(|count| count.parse().ok()),
                Some("nodes") => panic!("'nodes' must be the first line"),
                Some(_) | None => None,
            };
            if cluster.is_none() {
                let formed = Cluster::new(nodes.unwrap_or(NODES)).patience(patience);
                cluster = Some(types.iter().fold(formed, |cluster, name| cluster.with_library(name, library)));
            }
            if let Some(cluster) = cluster.as_mut().filter(|_| nodes.is_none()) {
                step(cluster, &words, &written.replace(DIR, &dir));
            }
        }));
        if let Err(panic) = done {
            let text = panic.downcast_ref::<String>().cloned();
            let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
            let (line, written) = (at + 1, written.to_owned());
            return Err(Failure {
                line,
                written,
                text: text.unwrap_or_else(|| "it panicked without a message".into()),
            });
        }
    }
    Ok(cluster.map(|cluster| cluster.log()).unwrap_or_default())
}

fn step(cluster: &mut Cluster, words: &[String], line: &str) {
    let word = |at: usize| words.get(at).map(String::as_str).unwrap_or_default();
    match (word(0), words.len()) {
        ("resource", 6) if word(2) == "of" && word(4) == "in" => cluster.resource(word(1), word(3), word(5)),
        ("resource", _) => panic!("write: resource NAME of TYPE in GROUP"),
        ("set", 5) if word(3) == "of" && cluster.has_resource(word(4)) => set(cluster, word(4), word(1), word(2)),
        ("fault", 4..) => {
            let (fault, once) = fault(&words[3..]);
            match (entry_point(word(2)), once) {
                (entry, true) => cluster.fault_once(word(1), entry, fault),
                (entry, false) => cluster.fault(word(1), entry, fault),
            }
        }
        ("fault", _) => panic!("{FAULT}"),
        ("repair", 2) => cluster.repair(word(1)),
        // Not what is believed of a node that has just died.
        ("until", 4) if word(2) == "is" && word(3) == "Online" && cluster.has_resource(word(1)) => {
            cluster.until_online(word(1));
        }
        _ => cluster.play(line),
    }
}

const FAULT: &str =
    "write: fault RESOURCE ENTRY-POINT fail CODE | hang | lie | delay SECONDS, optionally followed by: once";

/// Numbers are tried as numbers first: a text does not say what its property wants to be.
fn set(cluster: &mut Cluster, resource: &str, name: &str, value: &str) {
    let as_number = value.parse::<u32>().ok().map(|number| cluster.try_set(resource, name, number));
    if as_number != Some(Ok(())) {
        cluster.set(resource, name, value);
    }
}

fn entry_point(word: &str) -> EntryPoint {
    let all = [
        EntryPoint::Open,
        EntryPoint::Close,
        EntryPoint::Online,
        EntryPoint::Offline,
        EntryPoint::Terminate,
        EntryPoint::LooksAlive,
        EntryPoint::IsAlive,
        EntryPoint::ResourceControl,
    ];
    let found = all.into_iter().find(|entry| entry.name() == word);
    found
        .unwrap_or_else(|| panic!("'{word}' is not an entry point; there are {}", all.map(EntryPoint::name).join(", ")))
}

fn fault(words: &[String]) -> (Fault, bool) {
    let once = words.last().is_some_and(|word| word == "once");
    let words: Vec<&str> = words.iter().map(String::as_str).take(words.len() - usize::from(once)).collect();
    let number = |text: &str| text.parse::<u32>().unwrap_or_else(|_| panic!("{text:?} is not a number. {FAULT}"));
    let fault = match words[..] {
        ["fail", code] => Fault::Fail(number(code)),
        ["hang"] => Fault::Hang,
        ["lie"] => Fault::Lie,
        ["delay", seconds] => Fault::Delay(Duration::from_secs(number(seconds).into())),
        _ => panic!("{FAULT}"),
    };
    (fault, once)
}

/// Words are apart by blanks; quotation marks keep a name together. Blanks in `dir` part nothing.
fn words(line: &str, dir: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = line.trim_start();
    while !rest.is_empty() {
        let (word, after) = match rest.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
            None => rest.split_once(char::is_whitespace).unwrap_or((rest, "")),
        };
        words.push(word.replace(DIR, dir));
        rest = after.trim_start();
    }
    words
}

/// An empty folder, removed with everything in it.
struct Folder(PathBuf);

impl Folder {
    fn new() -> std::io::Result<Folder> {
        let base = std::env::temp_dir();
        let mut number = 0;
        loop {
            let path = base.join(format!("wolfden-story-{}-{number}", std::process::id()));
            match std::fs::create_dir(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => number += 1,
                done => return done.map(|()| Folder(path)),
            }
        }
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // What a test leaves in the folder for temporary files is the system's to clean.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_and_faults_are_read() {
        let check = |text: &str, expected: &[&str]| assert_eq!(words(text, "/my tmp"), expected, "{text}");
        check(r#"resource "My lamp" of  Lamp in G"#, &["resource", "My lamp", "of", "Lamp", "in", "G"]);
        check("set Path {dir}/lamp of Lamp", &["set", "Path", "/my tmp/lamp", "of", "Lamp"]);
        let check = |text: &str, expected: (Fault, bool)| assert_eq!(fault(&words(text, "")), expected, "{text}");
        check("fail 5", (Fault::Fail(5), false));
        check("fail 5 once", (Fault::Fail(5), true));
        check("hang", (Fault::Hang, false));
        check("delay 60 once", (Fault::Delay(Duration::from_secs(60)), true));
    }
}
