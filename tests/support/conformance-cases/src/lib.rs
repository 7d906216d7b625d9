//! The cases in `tests/conformance`: scenarios whose expectations say what a real Windows cluster
//! did.
//!
//! This crate finds the files and reads the comments in them, whose form
//! `docs/internals/testing.md` describes. The scripts are left to the simulator, on which it does
//! not depend: `cargo xtask codegen` uses this crate, and generates code that the simulator is
//! built from.
#![forbid(unsafe_code)]

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::{fs, io};

/// The folder of the cases, from the root of the workspace. It has a folder for each kind of case.
pub const FOLDER: &str = "tests/conformance";
/// The kind of the cases in which Wolfden differs from Windows on purpose.
pub const DIFFERENCES: &str = "differences";
/// Ends each `expect` line that holds on Windows and not in Wolfden.
const DIFFERS_MARK: &str = "# differs";

/// Something that a real cluster did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// The name of its folder.
    pub kind: String,
    /// The name of its file, without `.scenario`.
    pub name: String,
    /// What the real cluster did.
    pub description: String,
    /// Where that is published. There is at least one.
    pub sources: Vec<String>,
    pub confidence: Confidence,
    /// Why Wolfden differs; `None` if it agrees.
    pub reason: Option<String>,
    /// The lines, from 1, whose expectations Wolfden does not meet. Empty exactly if there is no
    /// `reason`.
    pub differing_lines: Vec<usize>,
    /// The whole file.
    pub text: String,
}

/// How sure it is that a real cluster behaves as a case says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confidence {
    /// Microsoft's documentation or specification, or real output.
    A,
    /// A single report, or a step that is inferred.
    B,
    /// No source, or the sources disagree.
    C,
}

impl FromStr for Confidence {
    type Err = Defect;

    fn from_str(text: &str) -> Result<Confidence, Defect> {
        match text {
            "A" => Ok(Confidence::A),
            "B" => Ok(Confidence::B),
            "C" => Ok(Confidence::C),
            _ => Err(Defect::Confidence),
        }
    }
}

/// Why a file is not a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Defect {
    #[error("a case is a file KIND/what-happens.scenario; move or rename it")]
    Misplaced,
    #[error("begin with a comment that says what the real cluster did")]
    NoDescription,
    #[error("add '# source: ADDRESS' to the comment at the top")]
    NoSource,
    #[error("the comment at the top needs one line '# confidence: A', B or C")]
    Confidence,
    #[error(
        "it has an expected log, which comes from the program and not from the source; delete it"
    )]
    GoldenLog,
    #[error(
        "a case in '{DIFFERENCES}', and no other, has '# differs: REASON' at the top and marks \
         lines with '{DIFFERS_MARK}'"
    )]
    IncompleteDifference,
    #[error("line {line}: only an 'expect' can be marked with '{DIFFERS_MARK}'")]
    MarkWithoutExpect { line: usize },
}

/// Why the cases cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    #[error("cannot read {}: {error}", .path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{}: {defect}", .path.display())]
    Defective { path: PathBuf, defect: Defect },
}

/// Every case of the workspace at `root`, ordered by kind and name.
///
/// # Errors
/// The first file in [`FOLDER`] that cannot be read or is not a case. None is skipped.
pub fn load_all(root: &Path) -> Result<Vec<Case>, LoadError> {
    let mut cases = Vec::new();
    for folder in sorted_entries(&root.join(FOLDER))? {
        if !folder.is_dir() {
            return Err(LoadError::Defective { path: folder, defect: Defect::Misplaced });
        }
        for file in sorted_entries(&folder)? {
            cases.push(load(&folder, file)?);
        }
    }
    Ok(cases)
}

fn sorted_entries(folder: &Path) -> Result<Vec<PathBuf>, LoadError> {
    let paths =
        fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> =
        paths.map_err(|error| LoadError::Unreadable { path: folder.to_owned(), error })?;
    paths.sort();
    Ok(paths)
}

fn load(folder: &Path, path: PathBuf) -> Result<Case, LoadError> {
    let [kind, file_name] = [folder, &path]
        .map(|path| path.file_name().unwrap_or_default().to_string_lossy().into_owned());
    let Some(name) = file_name.strip_suffix(".scenario") else {
        return Err(LoadError::Defective { path, defect: Defect::Misplaced });
    };
    let text = fs::read_to_string(&path)
        .map_err(|error| LoadError::Unreadable { path: path.clone(), error })?;
    Case::parse(&kind, name, &text).map_err(|defect| LoadError::Defective { path, defect })
}

impl Case {
    /// Reads the text of a file.
    ///
    /// # Errors
    /// The first thing that is missing or forbidden.
    pub fn parse(kind: &str, name: &str, text: &str) -> Result<Case, Defect> {
        let Head { description, sources, confidences, reasons } = Head::parse(text);
        if description.is_empty() {
            return Err(Defect::NoDescription);
        }
        if sources.is_empty() {
            return Err(Defect::NoSource);
        }
        let [confidence] = confidences[..] else { return Err(Defect::Confidence) };
        if text.lines().any(|line| line.trim_end() == "---") {
            return Err(Defect::GoldenLog);
        }
        let differing_lines = marked_lines(text)?;
        let is_difference = kind == DIFFERENCES;
        if reasons.is_empty() == is_difference || differing_lines.is_empty() == is_difference {
            return Err(Defect::IncompleteDifference);
        }
        Ok(Case {
            kind: kind.to_owned(),
            name: name.to_owned(),
            description: description.join(" "),
            sources: sources.into_iter().map(str::to_owned).collect(),
            confidence: confidence.parse()?,
            reason: is_difference.then(|| reasons.join(" ")),
            differing_lines,
            text: text.to_owned(),
        })
    }

    /// Its path from the root of the workspace.
    #[must_use]
    pub fn path(&self) -> String {
        format!("{FOLDER}/{}/{}.scenario", self.kind, self.name)
    }
}

/// The comment lines at the top of a file, sorted by their labels.
#[derive(Default)]
struct Head<'a> {
    description: Vec<&'a str>,
    sources: Vec<&'a str>,
    confidences: Vec<&'a str>,
    reasons: Vec<&'a str>,
}

impl Head<'_> {
    fn parse(text: &str) -> Head<'_> {
        let mut head = Head::default();
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
        for comment in lines.map_while(|line| line.strip_prefix('#')).map(str::trim) {
            let (list, value) = match comment.split_once(':') {
                Some(("source", value)) => (&mut head.sources, value.trim()),
                Some(("confidence", value)) => (&mut head.confidences, value.trim()),
                Some(("differs", value)) => (&mut head.reasons, value.trim()),
                _ => (&mut head.description, comment),
            };
            if !value.is_empty() {
                list.push(value);
            }
        }
        head
    }
}

/// Only `expect` may be marked: any other step that fails ends the scenario, and would hide what
/// follows it.
fn marked_lines(text: &str) -> Result<Vec<usize>, Defect> {
    let marked =
        (1..).zip(text.lines().map(str::trim)).filter(|(_, step)| step.ends_with(DIFFERS_MARK));
    marked
        .map(|(line, step)| {
            step.starts_with("expect ").then_some(line).ok_or(Defect::MarkWithoutExpect { line })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CASE: &str = "# It did: this,\n# and that.\n# source: https://example.org/a\n\
        # confidence: B\nnodes 1\nbegin\nexpect n1 Up\n";

    #[test]
    fn head_is_read() {
        let case = Case::parse("policy", "a", CASE).expect("a case");
        assert_eq!(case.description, "It did: this, and that.");
        assert_eq!(case.sources, ["https://example.org/a"]);
        assert_eq!((case.confidence, case.reason), (Confidence::B, None));
    }

    #[test]
    fn difference_has_a_reason_and_marked_lines() {
        let text =
            format!("# differs: Because\n# differs: of this.\n{CASE}expect n1 Down  # differs\n");
        let case = Case::parse(DIFFERENCES, "a", &text).expect("a case");
        assert_eq!(
            (case.reason.as_deref(), case.differing_lines),
            (Some("Because of this."), vec![10])
        );
    }

    #[test]
    fn defects_are_found() {
        for (kind, text, defect) in [
            ("policy", CASE.replace("# It did: this,\n# and that.\n", ""), Defect::NoDescription),
            ("policy", CASE.replace("https://example.org/a", ""), Defect::NoSource),
            ("policy", CASE.replace("# confidence: B\n", ""), Defect::Confidence),
            ("policy", CASE.replace("confidence: B", "confidence: high"), Defect::Confidence),
            ("policy", format!("# confidence: A\n{CASE}"), Defect::Confidence),
            ("policy", format!("{CASE}---\n"), Defect::GoldenLog),
            ("policy", format!("{CASE}expect n1 Down # differs\n"), Defect::IncompleteDifference),
            ("policy", format!("# differs: Because.\n{CASE}"), Defect::IncompleteDifference),
            (
                DIFFERENCES,
                format!("{CASE}expect n1 Down # differs\n"),
                Defect::IncompleteDifference,
            ),
            (DIFFERENCES, format!("# differs: Because.\n{CASE}"), Defect::IncompleteDifference),
            (
                DIFFERENCES,
                format!("{CASE}until n1 is Down # differs\n"),
                Defect::MarkWithoutExpect { line: 8 },
            ),
        ] {
            assert_eq!(Case::parse(kind, "a", &text), Err(defect), "{text}");
        }
    }
}
