//! What cmdlets print on a console: the output of `Format-List`, and their tables. People paste it,
//! prompts included.
//!
//! Each list and each row becomes an object like those of `ConvertTo-Json`, which `cmdlet_json`
//! reads. A value that the console has cut short is left out and reported.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::Value as Json;
use wolfden_api::Guid;
use wolfden_api::names::same;
use wolfden_api::rpc::Kind;
use wolfden_config::{Treatment, join_names};

use super::ImportErrorKind;
use super::cmdlet_json::{self, Object};
use super::console_table::{self, Table};
use super::line_tally::LineTally;
use super::merge::MergedInput;
use super::pasted_command::{self, Output};
use super::source::SAMPLE_LINES;

/// Headings that the console shows in place of the name of a member.
const HEADINGS: [(&str, &str); 2] = [("Object", "ClusterObject"), ("Group", "OwnerGroup")];

// Why a line is not used.
const NO_OUTPUT: &str = "this is not a command, a table or a list";
const NO_ROW: &str = "this does not fit the columns of its table; use | Format-List *";
const FOREIGN: &str = "this is not the output of a cluster cmdlet";
const NO_OBJECT: &str = "the name is incomplete, or this is no importable object; paste the command \
    too, and use | Format-List *";

/// One list, or one row of a table.
#[derive(Default)]
struct Record {
    members: Vec<(String, String)>,
    output: Output,
    /// The indexes of its lines.
    lines: Range<usize>,
    /// The indexes of its table's headings and dashes.
    heading_lines: Range<usize>,
}

/// Splits console output into records, one line at a time.
#[derive(Default)]
struct Parser {
    records: Vec<Record>,
    /// For each line, why it is not used. Those of a record are unused until it has been read.
    unused: Vec<Option<&'static str>>,
    list: Record,
    /// The column of the colons in `list`. A line that is indented beyond it continues a value.
    colon_column: usize,
    table: Option<(Table, Range<usize>)>,
    /// What the last command has printed. That ends with the first record of another shape.
    output: Output,
    shape: Option<Vec<String>>,
}

/// Whether the first lines describe a cluster object.
pub(super) fn is_cmdlet_text(text: &str) -> bool {
    let records = Parser::run(text.lines().take(SAMPLE_LINES)).records;
    records.iter().filter(|record| record.output != Output::Foreign).any(|record| {
        cmdlet_json::read_object(&record.to_object(), record.kind(), &mut MergedInput::default())
    })
}

/// Adds every cluster object in the text to `merged`. Fails if there is none.
pub(super) fn read(
    file: &str,
    text: &str,
    merged: &mut MergedInput,
) -> Result<(), ImportErrorKind> {
    let Parser { records, mut unused, .. } = Parser::run(text.lines());
    let mut has_object = false;
    let mut cut_names = Vec::new();
    let mut cut_lines = LineTally::default();
    for record in records.iter().filter(|record| record.output != Output::Foreign) {
        if cmdlet_json::collect(record.to_object(), record.kind(), merged) {
            has_object = true;
            unused[record.lines.clone()].fill(None);
            unused[record.heading_lines.clone()].fill(None);
        }

        let count = cut_names.len();
        let cut = record.members.iter().filter(|(_, value)| is_cut_short(value));
        cut_names.extend(cut.map(|(name, _)| name.clone()));
        if cut_names.len() > count {
            cut_lines.add(record.lines.start + 1);
        }
    }
    if !has_object {
        return Err(ImportErrorKind::NoClusterObject);
    }

    cut_names.sort();
    cut_names.dedup();
    if let Some(lines) = cut_lines.describe(file) {
        let reason =
            format!("the console truncated them, at {lines}; use | ConvertTo-Json -Depth 4");
        merged.findings.add(
            Treatment::LeftOut,
            format!("values of {}", join_names(&cut_names)),
            reason,
        );
    }

    let mut tallies: BTreeMap<&str, LineTally> = BTreeMap::new();
    for (number, reason) in (1..).zip(unused).filter_map(|(number, reason)| Some((number, reason?)))
    {
        tallies.entry(reason).or_default().add(number);
    }
    for (reason, tally) in tallies {
        tally.report(file, reason, &mut merged.findings);
    }
    Ok(())
}

impl Parser {
    fn run<'a>(lines: impl Iterator<Item = &'a str>) -> Parser {
        let mut parser = Parser::default();
        let mut lines = lines.map(str::trim_end).peekable();
        while let Some(line) = lines.next() {
            let index = parser.unused.len();
            parser.unused.push(None);
            if parser.table.is_none() && parser.read_list_line(index, line) {
                continue;
            }

            parser.end_list();
            let is_heading = !line.is_empty() && !line.contains(['>', '|']);
            match lines.next_if(|next| is_heading && console_table::is_rule(next)) {
                Some(rule) => {
                    parser.unused[index] = Some(NO_OBJECT);
                    parser.unused.push(Some(NO_OBJECT));
                    parser.table = Some((Table::new(line, rule), index..index + 2));
                }
                None => parser.read_other_line(index, line),
            }
        }
        parser.end_list();
        parser
    }

    /// Returns false if the line is not part of a list.
    fn read_list_line(&mut self, index: usize, line: &str) -> bool {
        let line = console_table::expand_tabs(line);
        let indent = line.len() - line.trim_start().len();
        if indent > self.colon_column
            && let Some((_, value)) = self.list.members.last_mut()
        {
            // The console breaks a line between words, unless one word fills it.
            if value.contains(' ') || value.ends_with(',') {
                value.push(' ');
            }
            value.push_str(line.trim_start());
            self.list.lines.end = index + 1;
            return true;
        }

        let Some((name, value)) = split_member(&line) else { return false };
        if matches!(name, "WARNING" | "VERBOSE") {
            self.end_list();
            self.unused[index] = Some(NO_OUTPUT);
            return true;
        }
        // Blank lines between lists get lost in pasting, so a repeated name also starts a new list.
        if self.list.members.iter().any(|(known, _)| same(known, name)) {
            self.end_list();
        }
        if self.list.members.is_empty() {
            self.list.lines.start = index;
        }
        self.colon_column = line.find(':').unwrap_or(0);
        self.list.members.push((name.to_owned(), value.to_owned()));
        self.list.lines.end = index + 1;
        true
    }

    /// Reads a blank line, a row, a command or other text.
    fn read_other_line(&mut self, index: usize, line: &str) {
        if line.is_empty() {
            self.table = None;
            return;
        }

        let has_prompt = pasted_command::has_prompt(line);
        let output = pasted_command::output_of(line);
        // A transcript has a line of asterisks above its footer.
        let ends_table = has_prompt
            || matches!(output, Output::Cluster(_))
            || line.bytes().all(|byte| byte == b'*');
        if let Some((table, heading_lines)) = self.table.as_ref().filter(|_| !ends_table) {
            if let Some(members) = table.row(line) {
                let heading_lines = heading_lines.clone();
                self.add(Record {
                    members,
                    lines: index..index + 1,
                    heading_lines,
                    ..Record::default()
                });
                return;
            }
            if output == Output::Unknown {
                self.unused[index] = Some(NO_ROW);
                return;
            }
        }

        self.table = None;
        self.output = output;
        self.shape = None;
        self.unused[index] = (!has_prompt && output == Output::Unknown).then_some(NO_OUTPUT);
    }

    fn end_list(&mut self) {
        let list = std::mem::take(&mut self.list);
        if !list.members.is_empty() {
            self.add(list);
        }
    }

    fn add(&mut self, record: Record) {
        let names = || record.members.iter().map(|(name, _)| name);
        if !names().eq(self.shape.get_or_insert_with(|| names().cloned().collect()).iter()) {
            self.output = Output::Unknown;
        }

        let reason = if self.output == Output::Foreign { FOREIGN } else { NO_OBJECT };
        self.unused[record.lines.clone()].fill(Some(reason));
        self.unused[record.heading_lines.clone()].fill(Some(reason));
        self.records.push(Record { output: self.output, ..record });
    }
}

/// Splits `Name   : value`.
fn split_member(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(':')?;
    let name = name.trim();
    let is_name =
        !name.is_empty() && name.chars().all(|ch| ch.is_ascii_alphanumeric() || ch == '_');
    (is_name && (value.is_empty() || value.starts_with(char::is_whitespace)))
        .then(|| (name, value.trim()))
}

fn is_cut_short(value: &str) -> bool {
    let value = value.trim_end_matches('}');
    value.ends_with("...") || value.ends_with('…')
}

impl Record {
    fn kind(&self) -> Option<Kind> {
        match self.output {
            Output::Cluster(kind) => kind,
            Output::Unknown | Output::Foreign => None,
        }
    }

    fn to_object(&self) -> Object {
        let member = |(name, value): &(String, String)| {
            let name = HEADINGS
                .iter()
                .find(|(heading, _)| same(heading, name))
                .map_or(name.as_str(), |(_, name)| name);
            (name.to_owned(), to_json(value))
        };
        self.members.iter().map(member).collect()
    }
}

/// Converts a printed value. `{a, b}` is a list, but a GUID in braces is a string.
fn to_json(value: &str) -> Json {
    match value.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
        _ if value.is_empty() || is_cut_short(value) => Json::Null,
        Some(items) if items.parse::<Guid>().is_err() => {
            items.split(", ").filter(|item| !item.is_empty()).collect()
        }
        Some(_) | None => Json::from(value),
    }
}
