//! `cluster sim study`, `cluster sim availability` and `cluster sim merge`: the threads and files of a study.
//!
//! Rows are written in the order of their runs as soon as they exist, so files and output do not depend on the threads, and
//! a study that is ended keeps what it has finished.

mod row_files;
mod workers;

use std::collections::BTreeMap;
use std::io::Write;
use std::num::NonZero;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use cluster_api::Millis;
use cluster_engine::state::properties::Timing;
use cluster_sim::report;
use cluster_sim::study::availability::{Plan, Rate};
use cluster_sim::study::{Row, Seeds, Setting, Study, Summary};

use self::row_files::ResultFiles;
use self::workers::Workers;
use super::progress_bar::Progress;
use super::{EXIT_FAILED, cpu_time, load_source};
use crate::args::{self, Availability, Merge, StudyRuns};
use crate::error::{PathContext, into_usage_error, refuse_overwriting_input, usage_error};
use crate::output::write_text;
use crate::scenario::read_scenario;

/// Exit code after SIGINT or SIGTERM; a shell's for the former.
const EXIT_INTERRUPTED: u8 = 130;
/// The most runs of one process, which keeps their rows in memory.
const MAX_ROWS: u64 = 2_000_000;

/// Runs a scenario at every combination of the parameters.
pub(super) fn scenario(options: &args::Study, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    check_outputs(&options.file, &options.runs.outputs)?;
    let text = read_scenario(&options.file).with_path(&options.file)?;
    let study = Study::of_scenario(&text, &options.vary, seeds(&options.runs)).map_err(into_usage_error)?;
    let command = vec!["study".to_owned(), options.file.display().to_string()];
    let replay =
        Replay { command, setting: |Setting { name, value }| ["--vary".to_owned(), format!("{name}={value}")] };
    run(study, &replay, &options.runs, is_json, out)
}

/// Runs a given cluster, or one of each size and quorum model, under random failures.
pub(super) fn availability(options: &Availability, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    if let Some(file) = &options.file {
        check_outputs(file, &options.runs.outputs)?;
    }
    let mut command = vec!["availability".to_owned()];
    command.extend(options.file.iter().map(|file| file.display().to_string()));
    command.extend(["--minutes".to_owned(), options.minutes.to_string()]);
    let rates = [("--node", &options.node), ("--link", &options.link), ("--storage", &options.storage)];
    let [node, link, storage] = rates.map(|(flag, pair)| {
        let rate = if let [mtbf_s, mttr_s] = pair[..] { Rate { mtbf_s, mttr_s } } else { Rate::default() };
        command.extend([flag.to_owned(), rate.mtbf_s.to_string(), rate.mttr_s.to_string()]);
        rate
    });
    let timing = options.timing.unwrap_or(Timing::Real);
    let switches =
        [("--no-dynamic", options.no_dynamic), ("--no-skip", options.no_skip), ("--timing=lab", timing == Timing::Lab)];
    command.extend(switches.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    let duration = Millis(options.minutes * 60_000);
    let plan = Plan {
        duration,
        node,
        link,
        storage,
        has_static_votes: options.no_dynamic,
        skips_quiet_time: !options.no_skip,
    };
    let models: Vec<_> = options.model.iter().map(|model| (*model).into()).collect();
    let study = match &options.file {
        Some(file) => Study::of_cluster(plan, load_source(file, None)?, seeds(&options.runs)),
        None => Study::of_models(plan, &options.nodes, &models, timing, seeds(&options.runs)),
    };
    let replay = Replay { command, setting: |Setting { name, value }| [format!("--{name}"), value.clone()] };
    run(study.map_err(into_usage_error)?, &replay, &options.runs, is_json, out)
}

/// Joins the rows of shards into the results of the whole study.
pub(super) fn merge(options: &Merge, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let mut by_run: BTreeMap<u64, Row> = BTreeMap::new();
    for file in &options.files {
        check_outputs(file, &options.outputs)?;
        for row in row_files::read(file).with_path(file)? {
            if by_run.values().next().is_some_and(|first| first.study != row.study) {
                return Err(usage_error(format!(
                    "{} has rows of another study; shards must have the same file, parameters, --runs and --seed, \
                     and the same version of Wolfden",
                    file.display()
                )));
            }
            by_run.insert(row.run, row);
        }
    }
    let rows: Vec<Row> = by_run.into_values().collect();
    if rows.is_empty() {
        return Err(usage_error("these files have no rows; name those that --csv or --jsonl has written"));
    }
    let groups = rows.iter().flat_map(|row| &row.groups).map(|group| group.name.clone()).collect();
    let mut files = ResultFiles::create(&options.outputs, groups)?;
    rows.iter().try_for_each(|row| files.write_row(row))?;
    finish(&rows, files, is_json, out)?;
    let is_complete = rows.len() as u64 == rows[0].total;
    Ok(if is_complete { exit_code(&rows) } else { EXIT_FAILED })
}

fn check_outputs(input: &std::path::Path, outputs: &args::StudyOutputs) -> Result<()> {
    refuse_overwriting_input(input, &[&outputs.csv, &outputs.jsonl, &outputs.html, &outputs.svg])
}

fn seeds(options: &StudyRuns) -> Seeds {
    Seeds { first: options.seed, count: options.runs }
}

/// How to write the command that repeats a run.
struct Replay {
    /// The words after `cluster sim` that all runs share.
    command: Vec<String>,
    /// The words that give a parameter its value.
    setting: fn(&Setting) -> [String; 2],
}

impl Replay {
    fn command_for(&self, row: &Row) -> Result<String> {
        let mut words = self.command.clone();
        words.extend(row.parameters.iter().flat_map(self.setting));
        let words = shlex::try_join(words.iter().map(String::as_str))?;
        Ok(format!("cluster sim {words} --seed {} --runs 1 --log", row.seed))
    }
}

fn run(study: Study, replay: &Replay, options: &StudyRuns, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let runs = options.shard.runs(study.total());
    let count = runs.end - runs.start;
    let cores = || std::thread::available_parallelism().map_or(1, NonZero::get) as u64;
    let threads = options.threads.unwrap_or_else(cores).min(count);
    check_size(&study, count, threads, options.max_hours)?;
    let mut files = ResultFiles::create(&options.outputs, study.groups())?;
    let mut workers = Workers::start(Arc::new(study), options.shard, threads)?;
    let mut bar = Progress::new(count, "runs");
    let mut rows = Vec::new();
    while let Some((mut row, log)) = workers.next_result() {
        row.replay = replay.command_for(&row)?;
        files.write_row(&row)?;
        if options.log && !is_json {
            bar.suspend(|| write_text(out, &format!("{}\n{}\n\n", row.replay, log.join("\n"))))?;
        }
        rows.push(row);
        bar.increment();
    }
    bar.finish();
    if rows.is_empty() && workers.is_interrupted() {
        return Ok(EXIT_INTERRUPTED);
    }
    finish(&rows, files, is_json, out)?;
    if workers.is_interrupted() {
        return Ok(EXIT_INTERRUPTED);
    }
    if (rows.len() as u64) < count {
        bail!("the simulator panicked in a run, which is a bug in Wolfden; the rows that were finished are kept");
    }
    Ok(exit_code(&rows))
}

fn exit_code(rows: &[Row]) -> u8 {
    if rows.iter().any(|row| row.failure.is_some()) { EXIT_FAILED } else { 0 }
}

/// Refuses a study that is too large.
fn check_size(study: &Study, count: u64, threads: u64, max_hours: u64) -> Result<()> {
    if count == 0 {
        return Err(usage_error(format!("the study has only {} run(s), so this shard has none", study.total())));
    }
    let before = cpu_time();
    let factor = study.trial();
    let run_s = cpu_time().saturating_sub(before).as_secs_f64() * factor;
    let hours = run_s * count as f64 / threads as f64 / 3_600.0;
    if hours > max_hours as f64 {
        let time = if hours < 48.0 { format!("{hours:.1} hours") } else { format!("{:.0} days", hours / 24.0) };
        return Err(usage_error(format!(
            "{count} runs would take about {time} on {threads} thread(s). Take fewer --runs or values, spread them \
                 over machines with --shard, or allow it with --max-hours {:.0}",
            (hours * 2.0).ceil()
        )));
    }
    if count > MAX_ROWS {
        return Err(usage_error(format!("one process makes at most {MAX_ROWS} runs, not {count}; use --shard")));
    }
    Ok(())
}

/// Writes the reports and prints the summary.
fn finish(rows: &[Row], files: ResultFiles, is_json: bool, out: &mut dyn Write) -> Result<()> {
    let summary = Summary::new(rows);
    files.write_reports(&summary)?;
    let text = match is_json {
        true => serde_json::to_string(&summary).context("cannot serialize the summary")? + "\n",
        false => report::study::table(&summary),
    };
    write_text(out, &text)
}
