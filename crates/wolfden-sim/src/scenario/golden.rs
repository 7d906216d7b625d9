//! The expected log below a scenario: locating and diffing it.

use similar::{Algorithm, ChangeTag};

/// The line that separates the script from the expected log.
pub const SEPARATOR: &str = "---";
/// Equal lines that are shown around a difference.
const CONTEXT_LINES: usize = 3;

/// The script, and the lines of the expected log, if there is one.
#[must_use]
pub fn split(text: &str) -> (&str, Option<Vec<&str>>) {
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        if line.trim_end() == SEPARATOR {
            let log =
                text[offset + line.len()..].lines().map(str::trim_end).filter(|l| !l.is_empty());
            return (&text[..offset], Some(log.collect()));
        }
        offset += line.len();
    }
    (text, None)
}

/// Whether the description names a source, as `# source: ADDRESS`. Such a scenario is judged by
/// what the source says, so a generated log is never written into it.
#[must_use]
pub fn names_a_source(text: &str) -> bool {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines
        .map_while(|line| line.strip_prefix('#'))
        .any(|comment| comment.trim_start().starts_with("source:"))
}

/// The whole file with this log in place of the old one.
#[must_use]
pub fn with_log(text: &str, log: &[String]) -> String {
    let (script, _) = split(text);
    let mut new = format!("{}\n{SEPARATOR}\n", script.trim_end());
    for line in log {
        new.push_str(line);
        new.push('\n');
    }
    new
}

/// A diff of `actual` against `expected`: `-` expected, `+` actual, with a few lines of context.
/// `None` if they are equal.
#[must_use]
pub fn diff(expected: &[&str], actual: &[String]) -> Option<String> {
    if expected.len() == actual.len() && expected.iter().zip(actual).all(|(e, p)| e == p) {
        return None;
    }

    let lines = diff_lines(expected, actual);
    let is_near_change = |index: usize| {
        let from = index.saturating_sub(CONTEXT_LINES);
        lines[from..(index + CONTEXT_LINES + 1).min(lines.len())]
            .iter()
            .any(|(mark, _)| *mark != ' ')
    };

    let mut text = String::new();
    let mut is_gap = false;
    for (index, (mark, line)) in lines.iter().enumerate() {
        if is_near_change(index) {
            text.push_str(&format!("{mark} {line}\n"));
        } else if !is_gap {
            text.push_str("  ...\n");
        }
        is_gap = !is_near_change(index);
    }
    Some(text)
}

/// Every line of both logs, marked with `-`, `+` or a blank.
fn diff_lines<'a>(expected: &[&'a str], actual: &'a [String]) -> Vec<(char, &'a str)> {
    let actual: Vec<&str> = actual.iter().map(String::as_str).collect();
    let ops = similar::capture_diff_slices(Algorithm::Myers, expected, &actual);
    let mark = |tag| match tag {
        ChangeTag::Equal => ' ',
        ChangeTag::Delete => '-',
        ChangeTag::Insert => '+',
    };
    let changes = ops.iter().flat_map(|op| op.iter_changes(expected, actual.as_slice()));
    changes.map(|change| (mark(change.tag()), change.value())).collect()
}
