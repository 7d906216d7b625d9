//! The files of a study: its rows as CSV and JSON lines, and its reports.
//!
//! A CSV file has the fields of a [`Row`] as columns. Those between `point` and `seed` are the
//! parameters, and each group has the column `outage_ms:NAME` and one for each phase. A parameter
//! that is a duration is repeated as a number in `parameter_ms:NAME`.
//!
//! A row holds the results of one run, and its `point` numbers the run's combination of parameter
//! values.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::{Context, Result, ensure};
use clusreg::VecSet;
use wolfden_analysis::report;
use wolfden_analysis::study::{GroupResult, Row, Setting, Summary};
use wolfden_api::Millis;
use wolfden_sim::world::outages::Phases;

use crate::args::StudyOutputs;
use crate::error::PathContext;

const OUTAGE_PREFIX: &str = "outage_ms:";
/// The outage of a group that never recovers. pandas and R read it as a number.
const NEVER: &str = "Inf";
/// The same in the results of 0.5.0 and earlier.
const EARLIER_NEVER: &str = "never";
const MAX_FILE_BYTES: usize = 1 << 30;
/// The number of columns before the parameters.
const LEADING_COLUMNS: usize = 4;

/// The files that were asked for. All are created at the start, so that a wrong path costs no runs.
pub(super) struct ResultFiles {
    csv: Option<(PathBuf, csv::Writer<File>)>,
    /// The names of the parameters that are durations; `None` until the header has been written.
    durations: Option<Vec<String>>,
    groups: VecSet<String>,
    jsonl: Option<(PathBuf, File)>,
    html: Option<(PathBuf, File)>,
    svg: Option<(PathBuf, File)>,
}

impl ResultFiles {
    /// Creates the files. `groups` must include every group of every row, because they determine
    /// the CSV columns.
    pub(super) fn create(outputs: &StudyOutputs, groups: VecSet<String>) -> Result<ResultFiles> {
        let create = |path: &Option<PathBuf>| {
            path.as_ref()
                .map(|path| File::create(path).with_path(path).map(|file| (path.clone(), file)))
                .transpose()
        };
        Ok(ResultFiles {
            csv: create(&outputs.csv)?.map(|(path, file)| (path, csv::Writer::from_writer(file))),
            durations: None,
            groups,
            jsonl: create(&outputs.jsonl)?,
            html: create(&outputs.html)?,
            svg: create(&outputs.svg)?,
        })
    }

    /// Appends a row, without buffering.
    pub(super) fn write_row(&mut self, row: &Row) -> Result<()> {
        if let Some((path, writer)) = &mut self.csv {
            let is_first = self.durations.is_none();
            let durations = self.durations.get_or_insert_with(|| {
                let timed =
                    row.parameters.iter().filter(|item| Millis::parse(&item.value).is_some());
                timed.map(|setting| setting.name.clone()).collect()
            });
            let columns = to_columns(row, &self.groups, durations);
            if is_first {
                writer.write_record(columns.iter().map(|(name, _)| name)).with_path(path)?;
            }
            writer.write_record(columns.iter().map(|(_, value)| value)).with_path(path)?;
            writer.flush().with_path(path)?;
        }
        if let Some((path, file)) = &mut self.jsonl {
            file.write_all((serde_json::to_string(row)? + "\n").as_bytes()).with_path(path)?;
        }
        Ok(())
    }

    pub(super) fn write_reports(self, summary: &Summary) -> Result<()> {
        if let Some((path, mut file)) = self.html {
            file.write_all(report::study::page(summary).as_bytes()).with_path(&path)?;
        }
        if let Some((path, mut file)) = self.svg {
            let first = report::study::plots(summary, report::study::PLOT_WIDTH)
                .into_iter()
                .next()
                .unwrap_or_default();
            file.write_all(first.as_bytes()).with_path(&path)?;
        }
        Ok(())
    }
}

/// Reads rows from a CSV or JSON Lines file. A killed study may leave a last row that was cut off,
/// which is reported and skipped.
pub(super) fn read(path: &Path) -> Result<Vec<Row>> {
    let bytes = wolfden_text::read_bytes(path, |_| MAX_FILE_BYTES)?;
    let mut first_damage = None;
    let text = wolfden_text::decode_around_damage(&bytes, |damage| {
        first_damage = first_damage.or(Some(damage))
    });
    let last_line = text.split('\n').count();
    if let Some(damage) = first_damage.filter(|damage| damage.line < last_line || last_line == 1) {
        return Err(damage.into());
    }

    let mut rows: Vec<Result<Row>> =
        if text.trim_start().starts_with('{') { json_rows(&text) } else { csv_rows(&text)? };
    let is_cut_off = first_damage.is_some()
        || (!text.ends_with('\n')
            && rows.pop_if(|row| !row.as_ref().is_ok_and(is_whole)).is_some());
    if is_cut_off {
        eprintln!("warning: {}: line {last_line} was cut off, and is skipped", path.display());
    }
    let rows: Result<Vec<Row>> = rows.into_iter().collect();
    rows.context("this is not a study result file written with --csv or --jsonl")
}

fn json_rows(text: &str) -> Vec<Result<Row>> {
    let rows = serde_json::Deserializer::from_str(text).into_iter::<Row>();
    rows.map(|row| Ok(row?)).collect()
}

fn csv_rows(text: &str) -> Result<Vec<Result<Row>>> {
    // A spreadsheet may have saved the file with semicolons or tabs.
    let after_first_title = text.trim_start_matches(|c: char| c.is_alphabetic() || c == '"');
    let delimiter = after_first_title.bytes().next().filter(|byte| b";\t".contains(byte));
    let mut reader =
        csv::ReaderBuilder::new().delimiter(delimiter.unwrap_or(b',')).from_reader(text.as_bytes());

    let header = reader.headers()?.clone();
    let to_row = |record: csv::Result<csv::StringRecord>| {
        let record = record?;
        let line = record.position().map_or(0, csv::Position::line);
        from_columns(&header.iter().zip(&record).collect::<Vec<_>>())
            .with_context(|| format!("line {line}"))
    };
    Ok(reader.records().map(to_row).collect())
}

/// Whether a row with all its columns also has the whole of the last one. That is a phase of an
/// outage, or else a column that is not read.
fn is_whole(row: &Row) -> bool {
    row.groups.iter().all(|group| match (group.phases, group.outage_ms) {
        (Some(phases), Some(outage_ms)) => phases.to_array().iter().sum::<u64>() == outage_ms,
        _ => true,
    })
}

/// Each column's name and value.
fn to_columns(row: &Row, groups: &VecSet<String>, durations: &[String]) -> Vec<(String, String)> {
    fn column(name: &str, value: Option<impl ToString>) -> (String, String) {
        (name.to_owned(), value.map(|value| value.to_string()).unwrap_or_default())
    }

    let mut columns = vec![
        column("study", Some(&row.study)),
        column("run", Some(row.run)),
        column("total", Some(row.total)),
        column("point", Some(row.point)),
    ];
    columns
        .extend(row.parameters.iter().map(|setting| column(&setting.name, Some(&setting.value))));
    columns.extend([column("seed", Some(row.seed)), column("duration_ms", Some(row.duration_ms))]);
    for name in groups.iter() {
        let group = row.groups.iter().find(|group| group.name == *name);
        let outage =
            group.map(|group| group.outage_ms.map_or(NEVER.to_owned(), |ms| ms.to_string()));
        columns.push(column(&format!("{OUTAGE_PREFIX}{name}"), outage));
    }
    columns.extend([
        column("two_owners_ms", Some(row.two_owners_ms)),
        column("false_removals", Some(row.false_removals)),
        column("has_packet_loss", Some(row.has_packet_loss)),
        column("transitions", row.transitions),
        column("instant_outage_ms", row.instant_outage_ms),
        column("exact_availability", row.exact_availability),
        column("runs_needed", row.runs_needed),
        column("description", row.description.as_ref()),
        column("failure", row.failure.as_ref()),
        column("replay", Some(&row.replay)),
        column("version", Some(&row.version)),
        column("library_hash", row.library_hash.as_ref()),
    ]);
    for name in groups.iter() {
        let phases =
            row.groups.iter().find(|group| group.name == *name).and_then(|group| group.phases);
        for (index, phase) in Phases::NAMES.iter().enumerate() {
            columns.push(column(
                &format!("{phase}_ms:{name}"),
                phases.map(|all| all.to_array()[index]),
            ));
        }
    }
    for name in durations {
        let value = row.parameters.iter().find(|setting| setting.name == *name);
        let ms = value.and_then(|setting| Millis::parse(&setting.value)).map(|span| span.0);
        columns.push(column(&format!("parameter_ms:{name}"), ms));
    }
    columns
}

/// Parses a CSV record, given as each column's name and value. A group whose outage column is empty
/// is left out of the row.
fn from_columns(columns: &[(&str, &str)]) -> Result<Row> {
    // A parameter may have the same name as a fixed column, so search from the end, and then look
    // up each fixed column only in its own section.
    let seed = columns
        .iter()
        .rposition(|(name, _)| *name == "seed")
        .filter(|index| *index >= LEADING_COLUMNS);
    let (front, results) = columns.split_at(seed.context("there is no column 'seed'")?);
    let (leading, parameters) = front.split_at(LEADING_COLUMNS);

    let mut groups = Vec::new();
    for (title, value) in results.iter().filter(|(_, value)| !value.is_empty()) {
        if let Some(name) = title.strip_prefix(OUTAGE_PREFIX) {
            let is_never = [NEVER, EARLIER_NEVER].contains(value);
            let outage_ms = if is_never { None } else { Some(required(results, title)?) };
            let mut phases = Vec::new();
            for phase in Phases::NAMES {
                phases.extend(optional::<u64>(results, &format!("{phase}_ms:{name}"))?);
            }
            ensure!([0, Phases::NAMES.len()].contains(&phases.len()), "'{name}' lacks a phase");
            let phases = phases.try_into().ok().map(Phases::from_array);
            groups.push(GroupResult { name: name.to_owned(), outage_ms, phases });
        }
    }

    let setting = |(name, value): &(&str, &str)| Setting {
        name: (*name).to_owned(),
        value: (*value).to_owned(),
    };
    Ok(Row {
        study: required(leading, "study")?,
        run: required(leading, "run")?,
        total: required(leading, "total")?,
        point: required(leading, "point")?,
        parameters: parameters.iter().map(setting).collect(),
        seed: required(results, "seed")?,
        duration_ms: required(results, "duration_ms")?,
        groups,
        two_owners_ms: required(results, "two_owners_ms")?,
        false_removals: required(results, "false_removals")?,
        // A spreadsheet writes TRUE and FALSE.
        has_packet_loss: required::<String>(results, "has_packet_loss")?
            .to_ascii_lowercase()
            .parse()
            .context("has_packet_loss")?,
        transitions: optional(results, "transitions")?,
        instant_outage_ms: optional(results, "instant_outage_ms")?,
        exact_availability: optional(results, "exact_availability")?,
        runs_needed: optional(results, "runs_needed")?,
        description: optional(results, "description")?,
        failure: optional(results, "failure")?,
        version: optional(results, "version")?.unwrap_or_default(),
        library_hash: optional(results, "library_hash")?,
        replay: required(results, "replay")?,
    })
}

fn optional<T: FromStr>(columns: &[(&str, &str)], name: &str) -> Result<Option<T>> {
    let column = columns.iter().find(|(title, value)| *title == name && !value.is_empty());
    let Some((_, value)) = column else { return Ok(None) };
    let parsed = value
        .parse()
        .ok()
        .with_context(|| format!("'{value}' is not a valid value for '{name}'"))?;
    Ok(Some(parsed))
}

fn required<T: FromStr>(columns: &[(&str, &str)], name: &str) -> Result<T> {
    optional(columns, name)?.with_context(|| format!("a row has no '{name}'"))
}
